//! Gives native schedules a state and a history, although the app itself runs them.
//!
//! BullMQ knows only single jobs, in one queue for each tenant. The leader reads their events (`jobs`) and next ticks
//! (`next_ticks`, `next_jobs`), finds those that are `overdue`, and combines them for each schedule
//! (`schedule_state`). It also starts `manual_runs`, and reads the `old_servers` of a move.
//! A suspension is only reported here: the preload carries it out, see
//! [`suspensions_and_tenants`](crate::native::suspensions_and_tenants).

mod coverage;
mod jobs;
mod manual_runs;
mod next_jobs;
mod next_ticks;
mod old_servers;
mod overdue;
mod schedule_state;
mod tenant_ticks;
mod wake_worker;

use std::collections::{BTreeMap, BTreeSet};

use cabloy_crds::agent_config::AgentFile;
use cabloy_crds::agent_status::{Problem, ScheduleStatus};
use cabloy_crds::native_requests::{NativeRequests, suspends};
use cabloy_crds::problem::ProblemKind;
use cabloy_crds::role_move::MovedData;
use cabloy_crds::task_id::{is_native, native_name};
use cabloy_redlock::ErrorKind;
use jiff::Timestamp;
use redis::RedisResult;
use serde_json::json;

use self::jobs::{Cursor, FinishedJob, JobReader};
use self::next_ticks::{TenantQueue, time};
use self::old_servers::OldServers;
use self::schedule_state::{Observed, ScheduleRecord, Suspension};
pub(super) use self::wake_worker::WAKE_AFTER_MS;
use self::wake_worker::wake_idle_worker;
use super::pod_reports::{LossCause, PodReports};
use super::releases::Releases;
use super::schedules::saved_hash::SavedHash;
use super::schedules::state::{GuardState, Revisions, Snapshot};
use super::schedules::store::Keys;
use crate::app::processes::ProcessReport;
use crate::bullmq::version::tenant_of;
use crate::config::files::AppRedis;
use crate::log::OrLog as _;
use crate::native::stored_json;
use crate::pod::duty::Round;
use crate::pod::history::HistoryLog;
use crate::redis::Server;
use crate::redis::dial::Connection;
use crate::redis::error::classify;

/// Maximum number of schedules in the status.
const MAX_SCHEDULES: usize = 500;

/// Longest time from the loss of a schedule to the end of the warning about it, in milliseconds.
const MAX_LOSS_AGE_MS: i64 = 7 * 60_000;

/// Inputs from the current poll of the guard.
pub(super) struct PollContext<'a> {
    pub file: &'a AgentFile,
    pub app_redis: &'a AppRedis,
    /// Server on which the app in the leader's pod has its queues.
    pub server: &'a Server,
    pub requests: &'a NativeRequests,
    pub keys: &'a Keys,
    pub snapshot: &'a Snapshot,
    pub state: &'a GuardState,
    pub revisions: &'a Revisions,
    /// Report of one process of the app in the leader's pod.
    pub process: Option<ProcessReport>,
    pub history: &'a HistoryLog,
}

impl PollContext<'_> {
    /// Returns the queues of the tenants that the app serves.
    fn queues(&self) -> impl Iterator<Item = TenantQueue<'_>> {
        self.snapshot.queues.iter().filter_map(|(name, queue)| {
            let tenant = tenant_of(name)?;
            if let Some(process) = &self.process
                && process.unserved_tenants.contains(tenant)
            {
                return None;
            }
            Some(TenantQueue {
                name,
                tenant,
                version: self.keys.version(),
                ticks: &queue.schedules,
                state: self.state.queues.get(name)?,
                move_start: self.move_start(),
            })
        })
    }

    /// Returns those of the queues that have schedules.
    fn scheduled_queues(&self) -> impl Iterator<Item = TenantQueue<'_>> {
        self.queues().filter(|queue| !queue.ticks.is_empty())
    }

    /// Returns the start of the open move of the queues. Its ID is that time.
    pub(super) fn move_start(&self) -> Option<Timestamp> {
        let role = &self.file.guard.as_ref()?.role;
        // After the removal of a role, the move has another name for it than an old pod.
        let id = self
            .file
            .moves
            .iter()
            .filter(|open| open.role == *role || matches!(open.data, MovedData::Jobs { .. }))
            .map(|open| open.id)
            .max()?;
        Timestamp::from_second(id.try_into().ok()?).ok()
    }

    /// Returns the names of the schedules that the app in the leader's pod declares, if its preload reports them.
    fn declared(&self) -> Option<BTreeSet<String>> {
        let names = self.process.as_ref()?.schedules.as_ref()?;
        Some(names.iter().map(|name| native_name(name)).collect())
    }
}

/// State of the native schedules, and the problems of the app's own work.
pub(super) struct Results {
    pub schedules: Vec<ScheduleStatus>,
    pub problems: Vec<Problem>,
}

/// Reads the results of the schedules. If Redis refuses that, they are a problem, and the guard continues.
pub(super) async fn watch(
    slot: &mut Option<ResultWatch>,
    connection: &mut Connection,
    context: &PollContext<'_>,
    round: Round<'_>,
) -> RedisResult<Results> {
    let error = match poll_and_save(slot, connection, context, round).await {
        Ok(results) => return Ok(results),
        Err(error) => error,
    };
    let refusal = classify(&error);
    if !matches!(refusal.kind, ErrorKind::NoPermission | ErrorKind::Protocol) {
        return Err(error);
    }
    Ok(Results {
        schedules: Vec::new(),
        problems: vec![Problem {
            reason: ProblemKind::NotWatched,
            message: format!("the results of native schedules are not watched: {refusal}"),
            path: None,
        }],
    })
}

/// An error leaves `slot` empty, so that the next call starts from the saved records and cursors.
async fn poll_and_save(
    slot: &mut Option<ResultWatch>,
    connection: &mut Connection,
    context: &PollContext<'_>,
    round: Round<'_>,
) -> RedisResult<Results> {
    let mut watch = match slot.take() {
        Some(watch) => watch,
        None => ResultWatch::load(connection, context.keys).await?,
    };
    let results = watch.poll(connection, context).await?;
    let watch = slot.insert(watch);

    // A full server still shows results. The next round saves them.
    let saved = watch
        .save(connection, round.term.token())
        .await
        .map_err(|error| classify(&error));
    if let Some(Some(higher_token)) = saved.or_log("save the results of native schedules") {
        tracing::debug!(
            higher_token,
            "the results are not saved: a newer leader has written"
        );
        round.elector.raise_min_token(higher_token);
    }
    Ok(results)
}

async fn loss_cause(
    connection: &mut Connection,
    context: &PollContext<'_>,
) -> RedisResult<LossCause> {
    let snapshot = context.snapshot;
    let recent: Vec<_> = snapshot
        .last_heartbeats
        .keys()
        .filter(|hash| snapshot.is_alive(hash, snapshot.now - MAX_LOSS_AGE_MS))
        .collect();
    if Releases::read(connection, context.keys)
        .await?
        .agree(&recent)
    {
        Ok(LossCause::Redis)
    } else {
        Ok(LossCause::Unknown)
    }
}

/// Records and cursors. One write saves both, so each result counts once, also after a change of the leader.
#[derive(Default)]
pub(super) struct ResultWatch {
    /// By the name of the schedule.
    records: BTreeMap<String, ScheduleRecord>,
    /// By the name of the queue.
    cursors: BTreeMap<String, Cursor>,
    saved: SavedHash,
    old_servers: OldServers,
}

impl ResultWatch {
    fn key(keys: &Keys) -> String {
        keys.agent_key("results")
    }

    /// Loads what earlier leaders have saved. Unreadable parts are ignored.
    async fn load(connection: &mut Connection, keys: &Keys) -> RedisResult<Self> {
        let mut watch = Self {
            saved: SavedHash::new(Self::key(keys)),
            ..Self::default()
        };
        let parse = |field: String, text: &str| {
            if is_native(&field) {
                if let Some(record) = stored_json::parse(text).or_log("read a schedule's results") {
                    watch.records.insert(field, record);
                }
            } else if let Some(cursor) = stored_json::parse(text).or_log("read a queue's cursor") {
                watch.cursors.insert(field, cursor);
            }
        };
        watch.saved.load(connection, parse).await?;
        Ok(watch)
    }

    /// Saves the changes. Returns the token of another leader if it is higher.
    async fn save(&mut self, connection: &mut Connection, token: u64) -> RedisResult<Option<u64>> {
        let records = self
            .records
            .iter()
            .map(|(name, record)| (name.clone(), json!(record).to_string()));
        let cursors = self
            .cursors
            .iter()
            .filter(|(_, cursor)| cursor.after.is_some())
            .map(|(queue, cursor)| (queue.clone(), json!(cursor).to_string()));
        self.saved
            .save(connection, token, &mut records.chain(cursors), usize::MAX)
            .await
    }

    /// Reads the new results, and updates the records. After an error, the watch must be loaded again.
    async fn poll(
        &mut self,
        connection: &mut Connection,
        context: &PollContext<'_>,
    ) -> RedisResult<Results> {
        let now = time(context.snapshot.now);
        let pod_reports = PodReports::read(connection, context.keys, context.snapshot.now).await?;
        self.old_servers
            .merge_records(connection, context, &mut self.records)
            .await;
        manual_runs::start(connection, context, &mut self.records).await?;
        let (mut observations, finished) = self.read_queues(connection, context).await?;

        // A schedule that is taken over has its state in the ledger.
        for schedule in &context.file.schedules {
            if let Some(native) = &schedule.takes_over {
                let name = native_name(native);
                observations.remove(&name);
                self.records.remove(&name);
            }
        }
        self.drop_removed_schedules(connection, context, &mut observations)
            .await?;
        self.add_and_remove_records(context, &observations, now);
        self.record_finished_jobs(finished, &observations);
        let schedules = self.update_records(context, &observations, &pod_reports, now);

        let mut problems = pod_reports.problems();
        if pod_reports.has_restored() {
            problems.push(pod_reports.restored(loss_cause(connection, context).await?));
        }
        problems.extend(coverage::problems(context, &schedules, observations.len()));
        Ok(Results {
            schedules,
            problems,
        })
    }

    /// Returns what the queues show of each schedule, and the jobs that have finished since the last call.
    async fn read_queues(
        &mut self,
        connection: &mut Connection,
        context: &PollContext<'_>,
    ) -> RedisResult<(BTreeMap<String, Observed>, Vec<FinishedJob>)> {
        let snapshot = context.snapshot;
        self.cursors
            .retain(|name, _| snapshot.queues.contains_key(name));

        let mut observations = BTreeMap::<_, Observed>::new();
        let mut finished = Vec::new();
        for queue in context.scheduled_queues() {
            let mut reader = JobReader::new(connection, context, &queue, &mut self.cursors);
            let active = reader.read(&mut finished).await?;

            let next_jobs = next_jobs::read(connection, context.keys, &queue, snapshot.now).await?;
            for (name, key) in queue.keys(context.revisions.newest.iter()) {
                let observed = observations.entry(name.clone()).or_default();
                let next_job = next_jobs.get(key.as_str()).copied().unwrap_or_default();
                queue.add_to(observed, (&name, key), next_job, &active, snapshot.now);
            }

            if active.is_empty() {
                wake_idle_worker(connection, context.keys, &queue, snapshot.now).await?;
            }
        }

        for job in self.old_servers.read_jobs(context, &mut finished).await {
            if let Some(observed) = observations.get_mut(&job.schedule) {
                observed.active.push(job);
            }
        }
        Ok((observations, finished))
    }

    /// Drops the schedules that a release has removed. Redis keeps each of them until its next tick.
    async fn drop_removed_schedules(
        &mut self,
        connection: &mut Connection,
        context: &PollContext<'_>,
        observations: &mut BTreeMap<String, Observed>,
    ) -> RedisResult<()> {
        let Some(mut declared) = context.declared() else {
            return Ok(());
        };
        if observations
            .keys()
            .chain(self.records.keys())
            .all(|name| declared.contains(name))
        {
            return Ok(());
        }

        let running: Vec<_> = context.snapshot.running_revisions().collect();
        let mut has_unknown_code = false;
        if running.len() > 1 {
            let releases = Releases::read(connection, context.keys).await?;
            declared.extend(releases.names().into_iter().map(|name| native_name(name)));
            has_unknown_code = !running.iter().all(|hash| releases.has_revision(hash));
        }
        let has_several_workloads = context.revisions.newest.len() > 1;
        observations.retain(|name, _| {
            let may_still_run = has_several_workloads || self.records.contains_key(name);
            declared.contains(name) || (has_unknown_code && may_still_run)
        });
        self.records
            .retain(|name, _| declared.contains(name) || observations.contains_key(name));
        Ok(())
    }

    fn add_and_remove_records(
        &mut self,
        context: &PollContext<'_>,
        observations: &BTreeMap<String, Observed>,
        now: Timestamp,
    ) {
        // The new server of a move lacks the schedules until an app has started there.
        if context.move_start().is_none() {
            self.records.retain(|name, record| {
                observations.contains_key(name) || record.in_grace_period(now)
            });
        }
        for (name, observed) in observations.iter().take(MAX_SCHEDULES) {
            self.records
                .entry(name.clone())
                .or_insert_with(|| ScheduleRecord::new(name, observed.tenants.len(), now));
        }
    }

    fn record_finished_jobs(
        &mut self,
        mut finished: Vec<FinishedJob>,
        observations: &BTreeMap<String, Observed>,
    ) {
        let absent = Observed::default();
        // The jobs were read queue by queue, but a record combines the queues of all tenants.
        finished.sort_by_key(|finished| finished.at);
        for FinishedJob { job, outcome, at } in finished {
            if let Some(record) = self.records.get_mut(&job.schedule) {
                tracing::debug!(
                    schedule = job.schedule,
                    tenant = job.tenant,
                    outcome = outcome.name(),
                    "a job of a native schedule has finished"
                );
                let observed = observations.get(&job.schedule).unwrap_or(&absent);
                record.finish(job, outcome, at, observed);
            }
        }
    }

    /// Applies requests and observations to each record, and passes its finished runs to the history.
    fn update_records(
        &mut self,
        context: &PollContext<'_>,
        observations: &BTreeMap<String, Observed>,
        pod_reports: &PodReports,
        now: Timestamp,
    ) -> Vec<ScheduleStatus> {
        let PollContext {
            file,
            requests,
            history,
            ..
        } = context;
        let absent = Observed::default();
        let mut schedules = Vec::new();
        for (name, record) in &mut self.records {
            let suspension = if !suspends(&requests.suspended, name) {
                Suspension::NotRequested
            } else if pod_reports.all_acknowledged_suspension(name) {
                Suspension::Acknowledged
            } else {
                Suspension::Requested
            };
            record.apply_requests(requests.triggers.get(name), suspension, now);
            if let Some(start) = context.move_start() {
                record.forget_tick_before(start);
            }

            let observed = observations.get(name);
            if let Some(observed) = observed {
                record.observe(observed, now);
            }

            for row in std::mem::take(&mut record.rows) {
                history.add(file.history, name.as_str().into(), &row);
            }
            schedules.push(record.status(observed.unwrap_or(&absent), now));
        }
        history.set_native(self.records.keys().cloned().collect());
        schedules
    }
}
