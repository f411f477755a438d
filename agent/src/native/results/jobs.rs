//! Reads the active and finished jobs of native schedules from the queue of each tenant.
//!
//! The app may remove a job as soon as it has finished. So the results come from the queue's stream of events, and a
//! saved cursor lets the next leader continue there.

use std::collections::BTreeMap;

use cabloy_model::syntax::foreign_text::ForeignText;
use jiff::Timestamp;
use parking_lot::Mutex;
use redis::{AsyncCommands as _, RedisResult};
use serde::{Deserialize, Serialize};

use super::PollContext;
use super::next_ticks::{TenantQueue, time};
use super::schedule_state::{JobOutcome, NativeJob};
use crate::bullmq::events::{self, Event};
use crate::bullmq::schedule::split_id;
use crate::native::schedules::store::{JobNames, Keys};
use crate::redis::concurrently;
use crate::redis::dial::Connection;

const EVENTS_PER_READ: usize = 500;

/// Maximum number of reads of a queue in one round. `BullMQ` keeps ten thousand events.
const MAX_READS: usize = 24;

/// Once a round has read this many results, the remaining events wait for the next round.
const MAX_RESULTS_PER_ROUND: usize = 20_000;

/// With more queues than this, a newly found queue is read only from now on, or from the start of an open move.
const MAX_QUEUES_WITH_PAST_EVENTS: usize = 10;

/// Maximum number of active jobs that are read or remembered for a queue.
const MAX_ACTIVE: u8 = 100;

/// Start of the id of a manual run's job.
const MANUAL_ID_PREFIX: &str = "cabloy~";

/// Event with which `preload/workers.cjs` names the pod of a job.
const POD_EVENT: &str = "cabloy:pod";

/// Event with which `preload/bullmq.cjs` returns a job that its pod has not started.
const REQUEUED_EVENT: &str = "cabloy:requeued";

pub(super) struct FinishedJob {
    pub job: NativeJob,
    pub outcome: JobOutcome,
    pub at: Timestamp,
}

pub(super) fn manual_id(schedule: &str, trigger: &str) -> String {
    format!("{MANUAL_ID_PREFIX}{schedule}~{trigger}")
}

/// Position in the events of a queue.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Cursor {
    /// Id of the last event that was read.
    pub after: Option<String>,
    /// Last start and number of attempts of the jobs that have not ended.
    started: BTreeMap<String, (Timestamp, u32)>,
    /// Pods of those jobs.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pods: BTreeMap<String, String>,
}

impl Cursor {
    fn record_start(&mut self, job_id: String, at: Timestamp) {
        let (start, attempts) = self.started.entry(job_id).or_default();
        *start = at;
        *attempts += 1;
    }
}

/// Returns the outcome if this event finishes a job. `preload/workers.cjs` sets the results with `cabloy:`.
fn outcome_of(event: &Event) -> Option<JobOutcome> {
    // A result is JSON, so a string has quotes.
    match (&*event.kind, event.text.trim_matches('"')) {
        ("failed", _) => Some(JobOutcome::Failed(ForeignText::line(&event.text))),
        ("completed", "cabloy:skipped") => Some(JobOutcome::Skipped),
        ("completed", "cabloy:suspended" | "cabloy:retired" | "cabloy:duplicate") => {
            Some(JobOutcome::NotWanted)
        }
        ("completed", _) => Some(JobOutcome::Done),
        _ => None,
    }
}

/// Returns the active jobs of each queue, and adds those that have ended since the last call to `finished`.
///
/// `cursors` belong to the server of `connection`. If that is the other server of a move, `names` has the names of the
/// schedules' jobs, as a leader has saved them there. For the leader's own server, `names` is empty.
pub(super) async fn read_all(
    connection: &Connection,
    context: &PollContext<'_>,
    queues: &[TenantQueue<'_>],
    cursors: &mut BTreeMap<String, Cursor>,
    names: &BTreeMap<String, JobNames>,
    finished: &mut Vec<FinishedJob>,
) -> RedisResult<Vec<Vec<NativeJob>>> {
    let snapshot = context.snapshot;
    for queue in queues {
        let cursor = cursors.entry(queue.name.to_owned()).or_default();
        if snapshot.queues.len() > MAX_QUEUES_WITH_PAST_EVENTS {
            let start = queue.move_start.map_or(i64::MAX, Timestamp::as_millisecond);
            cursor
                .after
                .get_or_insert_with(|| start.min(snapshot.now).to_string());
        }
    }
    let mut cursors: BTreeMap<_, _> = cursors
        .iter_mut()
        .map(|(name, cursor)| (name.as_str(), cursor))
        .collect();
    let queues: Vec<_> = queues
        .iter()
        .filter_map(|queue| Some((queue, cursors.remove(queue.name)?)))
        .collect();

    let finished = &Mutex::new(finished);
    concurrently::all(
        connection,
        queues,
        |connection, (queue, cursor)| async move {
            let mut reader = JobReader {
                connection,
                keys: context.keys,
                queue,
                cursor,
                names: names.get(queue.name),
            };
            // Read the active jobs before the events, so that a job which finishes in between is not overlooked.
            let active = reader.read_active().await?;
            reader.read_finished(finished).await?;
            Ok(active)
        },
    )
    .await
}

/// Reader of one queue.
struct JobReader<'a> {
    connection: Connection,
    keys: &'a Keys,
    queue: &'a TenantQueue<'a>,
    cursor: &'a mut Cursor,
    names: Option<&'a JobNames>,
}

impl JobReader<'_> {
    async fn read_finished(&mut self, finished: &Mutex<&mut Vec<FinishedJob>>) -> RedisResult<()> {
        let stream = self.keys.queue_key(self.queue.name, "events");
        let mut events = events::Reader::new(stream, EVENTS_PER_READ);
        for _ in 0..MAX_READS {
            if finished.lock().len() >= MAX_RESULTS_PER_ROUND {
                break;
            }
            let after = self.cursor.after.as_deref().unwrap_or("0");
            let page = events.next(&mut self.connection, after).await?;
            for event in page.events {
                let at = time(event.at());
                if event.kind == "active" {
                    self.cursor.record_start(event.job_id, at);
                } else if event.kind == REQUEUED_EVENT {
                    if let Some((_, attempts)) = self.cursor.started.get_mut(&event.job_id) {
                        *attempts = attempts.saturating_sub(1);
                    }
                } else if event.kind == POD_EVENT {
                    self.cursor.pods.insert(event.job_id, event.text);
                } else if let Some(outcome) = outcome_of(&event) {
                    if let Some(job) = self.job(&event.job_id).await? {
                        finished.lock().push(FinishedJob { job, outcome, at });
                    }
                    self.cursor.started.remove(&event.job_id);
                    self.cursor.pods.remove(&event.job_id);
                }
                self.cursor.after = Some(event.position);
            }
            if !page.has_more {
                break;
            }
        }
        Ok(())
    }

    /// Returns the jobs that workers have taken, the oldest first.
    async fn read_active(&mut self) -> RedisResult<Vec<NativeJob>> {
        // The oldest jobs are at the end of the list.
        let list = self.keys.queue_key(self.queue.name, "active");
        let ids: Vec<String> = self
            .connection
            .lrange(list, -isize::from(MAX_ACTIVE), -1)
            .await?;
        if self.cursor.started.len() > MAX_ACTIVE.into() {
            self.cursor.started.retain(|id, _| ids.contains(id));
        }

        let Cursor { started, pods, .. } = &mut *self.cursor;
        pods.retain(|id, _| started.contains_key(id));

        let mut active = Vec::new();
        for id in ids.iter().rev() {
            active.extend(self.job(id).await?);
        }
        Ok(active)
    }

    /// Returns the job with this id, if it belongs to a native schedule.
    async fn job(&mut self, id: &str) -> RedisResult<Option<NativeJob>> {
        let (start, attempts) = self.cursor.started.get(id).copied().unzip();
        let job = NativeJob {
            tenant: self.queue.tenant.to_owned(),
            start,
            pod: self.cursor.pods.get(id).cloned(),
            attempts: attempts.unwrap_or(1),
            ..NativeJob::default()
        };

        if let Some((schedule, trigger)) = id
            .strip_prefix(MANUAL_ID_PREFIX)
            .and_then(|rest| rest.rsplit_once('~'))
        {
            return Ok(Some(NativeJob {
                schedule: schedule.to_owned(),
                trigger: Some(trigger.to_owned()),
                ..job
            }));
        }

        let Some((id_prefix, tick)) = split_id(id) else {
            return Ok(None);
        };
        let mut templates = self.queue.state.templates.values();
        let name = if let Some(template) = templates.find(|known| *known.id_prefix == *id_prefix) {
            Some(template.name())
        } else if let Some(name) = self.names.and_then(|names| names.get(id_prefix)) {
            Some(name.clone())
        } else {
            let key = self.keys.queue_key(self.queue.name, id);
            self.connection.hget(key, "name").await?
        };
        let schedule = name.and_then(|name| self.queue.schedule_of(&name));
        Ok(schedule.map(|schedule| NativeJob {
            schedule,
            tick: Some(time(tick)),
            ..job
        }))
    }
}
