//! Gives native schedules a state and a history, although the app itself runs them.
//!
//! BullMQ knows only single jobs, in one queue for each tenant. The leader reads their events (`jobs`) and next ticks
//! (`next_ticks`, `next_jobs`), finds those that are `overdue`, and combines them for each schedule
//! (`schedule_state`). It also starts `manual_runs`, and reads the `other_servers` of a move.
//! The next leader continues from the `saved_results`.
//! A suspension is only reported here: the preload carries it out, see
//! [`suspensions_and_tenants`](crate::native::suspensions_and_tenants).

mod coverage;
mod jobs;
mod manual_runs;
mod next_jobs;
mod next_ticks;
mod other_servers;
mod overdue;
mod saved_results;
mod schedule_state;
mod tenant_ticks;
mod wake_worker;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::native_requests::{NativeRequests, suspends};
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::agent_status::ScheduleStatus;
use cabloy_model::task_id::native_name;
use cabloy_redlock::ErrorKind;
use futures::TryStreamExt as _;
use jiff::Timestamp;
use redis::RedisResult;
use tokio::time::Instant;

use self::jobs::FinishedJob;
use self::next_ticks::{TenantQueue, time};
use self::other_servers::OtherServers;
use self::saved_results::SavedResults;
use self::schedule_state::{Observed, ScheduleRecord, Suspension};
pub(super) use self::wake_worker::WAKE_AFTER_MS;
use self::wake_worker::wake_idle_worker;
use super::pod_reports::{LossCause, PodReports};
use super::releases::Releases;
use super::schedules::state::{QueueState, Snapshot, WatchState};
use super::schedules::store::Keys;
use crate::app::processes::ProcessReport;
use crate::bullmq::version::tenant_of;
use crate::config::files::AppRedis;
use crate::log::OrLog as _;
use crate::pod::duty::Round;
use crate::pod::history::HistoryLog;
use crate::redis::Server;
use crate::redis::concurrently;
use crate::redis::dial::Connection;
use crate::redis::error::classify;

/// Maximum number of schedules in the status.
const MAX_SCHEDULES: usize = 500;

/// Longest time from the loss of a schedule to the end of the warning about it, in milliseconds.
const MAX_LOSS_AGE_MS: i64 = 7 * 60_000;

/// Inputs from the current poll of the watch.
pub(super) struct PollContext<'a> {
    pub file: &'a AgentFile,
    pub app_redis: &'a AppRedis,
    /// Server on which the app in the leader's pod has its queues.
    pub server: &'a Server,
    pub requests: &'a NativeRequests,
    pub keys: &'a Keys,
    pub snapshot: &'a Snapshot,
    pub state: &'a WatchState,
    pub has_several_workloads: bool,
    /// Report of one process of the app in the leader's pod.
    pub process: Option<ProcessReport>,
    pub history: &'a HistoryLog,
    /// Fencing token of the term.
    pub token: u64,
    /// Start of a move of the queues that is open, or has just ended.
    pub move_start: Option<Timestamp>,
}

impl PollContext<'_> {
    /// Returns a queue if the app serves its tenant. It is empty if only the other server of a move has it.
    fn queue<'a>(&'a self, name: &'a str) -> Option<TenantQueue<'a>> {
        static NO_TICKS: BTreeMap<String, i64> = BTreeMap::new();
        static NO_STATE: LazyLock<QueueState> = LazyLock::new(QueueState::default);

        let tenant = tenant_of(name)?;
        if let Some(process) = &self.process
            && process.unserved_tenants.contains(tenant)
        {
            return None;
        }
        let snapshot = self.snapshot.queues.get(name);
        Some(TenantQueue {
            name,
            tenant,
            version: self.keys.version(),
            ticks: snapshot.map_or(&NO_TICKS, |queue| &queue.schedules),
            state: self.state.queues.get(name).unwrap_or(&NO_STATE),
            move_start: self.move_start,
        })
    }

    /// Returns the queues of the tenants that the app serves.
    fn queues(&self) -> impl Iterator<Item = TenantQueue<'_>> {
        let names = self.snapshot.queues.keys();
        names
            .filter(|name| self.state.queues.contains_key(*name))
            .filter_map(|name| self.queue(name))
    }

    /// Returns those of the queues that have schedules.
    fn scheduled_queues(&self) -> impl Iterator<Item = TenantQueue<'_>> {
        self.queues().filter(|queue| !queue.ticks.is_empty())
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

/// Reads the results of the schedules. If Redis refuses that, they are a problem, and the watch continues.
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
            message: format!("the results of native schedules are not watched: {refusal}").into(),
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
        None => ResultWatch {
            saved: SavedResults::load(connection, context.keys).await?,
            other_servers: OtherServers::default(),
            began: Instant::now(),
            first_poll: time(context.snapshot.now),
        },
    };
    let results = watch.poll(connection, context).await?;
    let watch = slot.insert(watch);

    // A full server still shows results. The next round saves them.
    let saved = watch
        .saved
        .save(connection, context.token)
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

/// Results during one term.
pub(super) struct ResultWatch {
    saved: SavedResults,
    other_servers: OtherServers,
    began: Instant,
    /// Start of the term, like `began`, but by the clock of Redis. No earlier leader can have seen a request that was
    /// accepted after this time.
    first_poll: Timestamp,
}

impl ResultWatch {
    /// Reads the new results, and updates the records. After an error, the watch must be loaded again.
    async fn poll(
        &mut self,
        connection: &mut Connection,
        context: &PollContext<'_>,
    ) -> RedisResult<Results> {
        let now = time(context.snapshot.now);
        let pod_reports = PodReports::read(connection, context.keys, context.snapshot.now).await?;
        self.other_servers
            .merge_results(connection, context, &mut self.saved)
            .await;
        let waiting_runs = self.start_manual_runs(connection, context).await?;
        let (mut observations, finished) = self.read_queues(connection, context).await?;

        // A schedule that is taken over has its state in the ledger.
        let mut problems = Vec::new();
        for schedule in &context.file.schedules {
            if let Some(native) = &schedule.takes_over {
                let name = native_name(native);
                if observations.remove(&name).is_some() {
                    problems.extend(coverage::unskipped_ticks(&pod_reports, native));
                }
                self.saved.records.remove(&name);
            }
        }
        self.drop_removed_schedules(connection, context, &mut observations)
            .await?;
        self.add_and_remove_records(context, &observations, now);
        self.record_finished_jobs(finished, &observations);
        let schedules = self.update_records(context, &observations, &pod_reports, now);

        problems.extend(pod_reports.problems());
        if pod_reports.has_restored() {
            problems.push(pod_reports.restored(loss_cause(connection, context).await?));
        }
        problems.extend(waiting_runs);
        problems.extend(coverage::problems(
            context,
            &pod_reports,
            &schedules,
            observations.len(),
        ));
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
        self.saved
            .cursors
            .retain(|name, _| snapshot.queues.contains_key(name));

        let mut observations = BTreeMap::<_, Observed>::new();
        let mut finished = Vec::new();
        let queues: Vec<_> = context.scheduled_queues().collect();
        let cursors = &mut self.saved.cursors;
        let names = BTreeMap::new();
        let active = jobs::read_all(connection, context, &queues, cursors, &names, &mut finished);
        let active = active.await?;

        let queues = queues.iter().zip(&active);
        let mut reads = concurrently::each(
            connection,
            queues,
            |mut connection, (queue, active)| async move {
                let next_jobs =
                    next_jobs::read(&mut connection, context.keys, queue, snapshot.now).await?;
                if active.is_empty() {
                    wake_idle_worker(&mut connection, context.keys, queue, snapshot.now).await?;
                }
                Ok((queue, active, next_jobs))
            },
        );
        while let Some((queue, active, next_jobs)) = reads.try_next().await? {
            for (name, key) in queue.keys() {
                let observed = observations.entry(name.clone()).or_default();
                let next_job = next_jobs.get(key.as_str()).copied().unwrap_or_default();
                queue.add_to(observed, (&name, key), next_job, active, snapshot.now);
            }
        }

        if let Some(start) = context.move_start {
            for observed in observations.values_mut() {
                observed.excuse_tick_before(start, self.began.elapsed());
            }
        }

        let counted = &mut self.saved.counted;
        let others = self
            .other_servers
            .read_jobs(context, counted, &mut finished);
        for job in others.await {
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
            .chain(self.saved.records.keys())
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
        observations.retain(|name, _| {
            let may_still_run =
                context.has_several_workloads || self.saved.records.contains_key(name);
            declared.contains(name) || (has_unknown_code && may_still_run)
        });
        self.saved
            .records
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
        if context.move_start.is_none() {
            self.saved.records.retain(|name, record| {
                observations.contains_key(name) || record.in_grace_period(now)
            });
        }
        for (name, observed) in observations.iter().take(MAX_SCHEDULES) {
            self.saved
                .records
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
            if let Some(record) = self.saved.records.get_mut(&job.schedule) {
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
        for (name, record) in &mut self.saved.records {
            let suspension = if !suspends(&requests.suspended, name) {
                Suspension::NotRequested
            } else if pod_reports.all_acknowledged_suspension(name) {
                Suspension::Acknowledged
            } else {
                Suspension::Requested
            };
            record.apply_requests(requests.triggers.get(name), suspension, now);
            if let Some(start) = context.move_start {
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
        history.set_native(self.saved.records.keys().cloned().collect());
        schedules
    }
}
