//! Reads and writes the Redis server of the app's queues for the guard.
//!
//! The queues have the format of `BullMQ`. Beside them, with the same key prefix, lie the heartbeats of the pods and
//! the state of the guard. An app may have thousands of tenants, so the store reads in pages, within a memory budget.

use std::collections::{BTreeMap, BTreeSet};

use cabloy_model::enums::Framework;
use cabloy_model::files::agent_config::Guard;
use cabloy_model::reports::agent_status::RestoredScheduleStatus;
use futures::TryStreamExt as _;
use parking_lot::Mutex;
use redis::AsyncCommands as _;
use redis::{FromRedisValue, ParsingError, Pipeline, RedisResult, Script, Value};
use serde::{Deserialize, Serialize};

use super::memory_budget::Budget;
use super::saved_hash::SavedHash;
use super::state::{Added, GuardState, QueueSnapshot, QueueState, Snapshot};
use crate::bullmq::finder::QueueFinder;
use crate::bullmq::schedule::{Job, JobTemplate, ScheduleJob, split_id};
use crate::bullmq::trim::trim_all;
use crate::bullmq::version::{BullMqVersion, name_of};
use crate::bullmq::{events, registry};
use crate::log::OrLog as _;
use crate::native::stored_json;
use crate::redis::dial::Connection;
use crate::redis::side_by_side;

/// Maximum number of events in one read.
const EVENTS_PER_READ: usize = 1_000;

/// Maximum number of reads per queue in one poll. `BullMQ` keeps ten thousand events.
const MAX_EVENT_READS: usize = 20;

/// Maximum number of queues whose schedules one reply lists.
const QUEUES_PER_READ: usize = 1_000;

/// Maximum number of jobs in one reply.
const JOBS_PER_READ: usize = 100;

/// Maximum number of ids of delayed jobs in one reply.
const DELAYED_PER_READ: isize = 10_000;

/// Maximum number of a queue's delayed jobs among which the guard searches for the next job of a schedule.
const MAX_DELAYED: isize = 1_000_000;

/// Larger changes of the state are saved in several writes, because the client makes several copies of a command.
const BATCH_BYTES: usize = 256 << 10;

// Fields of the hash with the saved state.
const REVISIONS_FIELD: &str = "revisions";
const RESTORE_LOG_FIELD: &str = "journal";
const QUEUE_FIELD_PREFIX: &str = "queue ";

/// Members of a sorted set with their scores.
type Scores = Vec<(String, i64)>;

/// Log of restored schedules.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoreLog {
    /// Number of restored schedules.
    #[serde(rename = "put_back")]
    pub restored: u64,
    /// Last restored schedules, newest first.
    pub last: Vec<RestoredScheduleStatus>,
}

/// Builds the names of the queues' keys, and of the agents' keys beside them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Keys {
    /// Prefix of the keys of all queues.
    prefix: String,
    /// Name of the schedule queues without their tenant.
    queue: String,
    /// Version of `BullMQ`.
    version: BullMqVersion,
}

impl Keys {
    /// Creates the keys for the queues in the configuration.
    #[must_use]
    pub fn new(guard: &Guard, framework: Framework) -> Self {
        Self {
            prefix: guard.prefix.clone(),
            queue: guard.queue.clone(),
            version: BullMqVersion::of(framework),
        }
    }

    /// Returns the version of `BullMQ` whose layout the queues have.
    #[must_use]
    pub fn version(&self) -> BullMqVersion {
        self.version
    }

    /// Returns the start of all keys.
    pub(in crate::native) fn root(&self) -> String {
        format!("{}:", self.prefix)
    }

    pub(crate) fn agent_key(&self, name: &str) -> String {
        format!("{}:cabloy-agent:{name}", self.prefix)
    }

    pub(in crate::native) fn registry_key(&self) -> String {
        registry::key(&self.root())
    }

    pub(crate) fn queue_key(&self, queue: &str, name: &str) -> String {
        format!("{}:{queue}:{name}", self.prefix)
    }
}

/// Result of restoring a schedule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Restore {
    /// The schedule was restored.
    Done,
    /// The schedule already existed.
    Exists,
    /// The job of this tick exists or has existed.
    TickTaken,
    /// A leader with a higher token has written.
    Fenced(u64),
    /// A key has an unexpected type.
    NoQueue {
        /// Name of the key.
        key: String,
        /// Type of the key.
        found: String,
    },
}

impl FromRedisValue for Restore {
    fn from_redis_value(value: Value) -> Result<Self, ParsingError> {
        let parts: Vec<Value> = redis::from_redis_value(value)?;
        let mut parts = parts.into_iter();
        let mut next = || parts.next().unwrap_or(Value::Nil);
        Ok(match redis::from_redis_value::<u8>(next())? {
            1 => Self::Done,
            0 => Self::Exists,
            2 => Self::TickTaken,
            3 => Self::Fenced(redis::from_redis_value(next())?),
            _ => Self::NoQueue {
                key: redis::from_redis_value(next())?,
                found: redis::from_redis_value(next())?,
            },
        })
    }
}

/// Keeps only the first and the last job of each schedule, because the others add no information. A new leader reads
/// all jobs since the start of a rollout, which would not fit in its memory.
fn first_and_last(mut added: Vec<Added>) -> Vec<Added> {
    let mut seen = BTreeSet::new();
    added.reverse();
    added.retain(|Added { id, found, .. }| {
        let id_prefix = split_id(id).map(|(id_prefix, _)| id_prefix.to_owned());
        // In the reversed list, the last job of a schedule comes first.
        let is_last = seen.insert((id_prefix, found.as_ref().map(|job| job.key.clone())));
        is_last || found.as_ref().is_some_and(|job| job.count == 1)
    });
    added.reverse();
    added.shrink_to_fit();
    added
}

fn saved_state(keys: &Keys) -> SavedHash {
    SavedHash::new(keys.agent_key("guard"))
}

/// Name of each schedule's jobs, by the prefix of their IDs.
pub type JobNames = BTreeMap<Box<str>, String>;

/// Loads only the names from the saved state of each queue. A second whole state might not fit into memory.
///
/// # Errors
/// Returns an error if the Redis server does not answer, or answers with an error.
pub async fn load_job_names(
    connection: &mut Connection,
    keys: &Keys,
) -> RedisResult<BTreeMap<String, JobNames>> {
    let mut queues = BTreeMap::new();
    let parse = |field: String, text: &str| {
        if let Some(name) = field.strip_prefix(QUEUE_FIELD_PREFIX)
            && let Some(QueueState { templates, .. }) = from_json(text)
        {
            let names = templates
                .values()
                .map(|template| (template.id_prefix.clone(), template.name()));
            queues.insert(name.to_owned(), names.collect());
        }
    };
    saved_state(keys).load(connection, parse).await?;
    Ok(queues)
}

/// Access to the queues of one app during one term.
#[derive(Debug)]
pub struct Store {
    keys: Keys,
    token: u64,
    queues: QueueFinder,
    /// Position up to which the events of each queue have been read.
    event_cursors: BTreeMap<String, String>,
    saved: SavedHash,
}

impl Store {
    /// Creates a store that has not read anything yet.
    #[must_use]
    pub fn new(keys: Keys, token: u64) -> Self {
        let queues = match keys.version {
            BullMqVersion::V2 => QueueFinder::of_tenants(&keys.prefix, &keys.queue),
            BullMqVersion::V5 => QueueFinder::with_schedules(&keys.prefix, &keys.queue),
        };
        Self {
            saved: saved_state(&keys),
            keys,
            token,
            queues,
            event_cursors: BTreeMap::new(),
        }
    }

    /// Loads the state that earlier leaders saved. Unreadable parts are ignored.
    ///
    /// # Errors
    /// Returns an error if the Redis server does not answer, or answers with an error.
    pub async fn load(
        &mut self,
        connection: &mut Connection,
    ) -> RedisResult<(GuardState, RestoreLog)> {
        let mut state = GuardState::default();
        let mut log = RestoreLog::default();
        let parse = |field: String, text: &str| {
            if field == REVISIONS_FIELD {
                state.revisions = from_json(text).unwrap_or_default();
            } else if field == RESTORE_LOG_FIELD {
                log = from_json(text).unwrap_or_default();
            } else if let Some(name) = field.strip_prefix(QUEUE_FIELD_PREFIX)
                && let Some(queue) = from_json(text)
            {
                state.queues.insert(name.to_owned(), queue);
            }
        };
        self.saved.load(connection, parse).await?;
        self.queues.extend(state.queues.keys().cloned());
        Ok((state, log))
    }

    /// Saves changes of the state. Returns the token of another leader if it is higher.
    ///
    /// # Errors
    /// Returns an error if the Redis server does not answer, or answers with an error.
    pub async fn save(
        &mut self,
        connection: &mut Connection,
        state: &GuardState,
        log: &RestoreLog,
    ) -> RedisResult<Option<u64>> {
        let queues = state
            .queues
            .iter()
            .map(|(name, queue)| (format!("{QUEUE_FIELD_PREFIX}{name}"), to_json(queue)));
        // The phases come last. If the agent dies before, the next leader reads the events of the rollout again.
        let mut fields = queues.chain([
            (RESTORE_LOG_FIELD.to_owned(), to_json(log)),
            (REVISIONS_FIELD.to_owned(), to_json(&state.revisions)),
        ]);
        self.saved
            .save(connection, self.token, &mut fields, BATCH_BYTES)
            .await
    }

    /// Observes all pods and queues. Reads the jobs that were added since `since`, if it is set.
    ///
    /// # Errors
    /// Returns an error if the Redis server does not answer, or answers with an error.
    pub async fn observe(
        &mut self,
        connection: &mut Connection,
        state: &GuardState,
        since: Option<i64>,
    ) -> RedisResult<Snapshot> {
        // A new pod may add a queue, whose schedules an old one deletes at their next tick.
        if since.is_some() && self.queues.lacks_registry() {
            self.queues.hurry();
        }
        self.queues.search(connection).await?;

        // Heartbeats and ticks are compared with the clock of Redis.
        let mut pipe = redis::pipe();
        pipe.cmd("TIME")
            .cmd("ZRANGE")
            .arg(self.keys.agent_key("pods"))
            .arg(0)
            .arg(-1)
            .arg("WITHSCORES");
        pipe.cmd("HGETALL").arg(self.keys.agent_key("since"));
        let ([seconds, micros], pods, first_heartbeats): ([i64; 2], Scores, BTreeMap<String, i64>) =
            pipe.query_async(connection).await?;
        let now = seconds * 1_000 + micros / 1_000;

        let mut last_heartbeats = BTreeMap::new();
        // The pods are sorted by time, so the last one of a revision has the latest heartbeat.
        for (pod, at) in &pods {
            if let Some((hash, _)) = pod.split_once(' ') {
                last_heartbeats.insert(hash.to_owned(), *at);
            }
        }

        let queues = self.observe_queues(connection, state, since).await?;
        Ok(Snapshot {
            now,
            last_heartbeats,
            first_heartbeats,
            protected: BTreeSet::new(),
            queues,
            is_complete: self.queues.is_complete(),
            read_since: since,
        })
    }

    async fn observe_queues(
        &mut self,
        connection: &mut Connection,
        state: &GuardState,
        since: Option<i64>,
    ) -> RedisResult<BTreeMap<String, QueueSnapshot>> {
        let mut budget = Budget::new();
        budget.add_queues(self.queues.names().len())?;
        budget.add_templates(
            state
                .queues
                .values()
                .flat_map(|queue| queue.templates.values()),
        )?;
        let names: Vec<_> = self.queues.names().iter().cloned().collect();
        let mut queues: BTreeMap<_, _> = names
            .iter()
            .map(|name| (name.clone(), QueueSnapshot::default()))
            .collect();

        // Events come first. A schedule that is added after the list would otherwise count as missing.
        match since {
            Some(since) => {
                let mut cursors = std::mem::take(&mut self.event_cursors);
                let (store, left) = (&*self, budget);
                let mut reads =
                    side_by_side::each(connection, &mut queues, |connection, (name, queue)| {
                        let after = cursors.remove(name).unwrap_or_else(|| since.to_string());
                        async move {
                            let (added, after) =
                                store.read_added(connection, name, after, left).await?;
                            queue.added = added;
                            Ok((name, &queue.added, after))
                        }
                    });
                let mut advanced = BTreeMap::new();
                while let Some((name, added, after)) = reads.try_next().await? {
                    let jobs = added.iter().filter_map(|added| added.found.as_ref());
                    budget.add_templates(jobs.map(|job| &job.template))?;
                    advanced.insert(name.clone(), after);
                }
                drop(reads);
                self.event_cursors = advanced;
            }
            None => self.event_cursors.clear(),
        }

        for names in names.chunks(QUEUES_PER_READ) {
            let lists = self.list_schedules(connection, names, &mut budget).await?;
            for (name, schedules) in names.iter().zip(lists) {
                queues.entry(name.clone()).or_default().schedules = schedules;
            }
        }

        // The guard can restore a schedule only if it has read one of its jobs before the deletion.
        let (store, budget) = (&*self, &Mutex::new(budget));
        side_by_side::all(
            connection,
            &mut queues,
            |mut connection, (name, queue)| async move {
                let ticks: BTreeSet<_> = queue
                    .schedules
                    .iter()
                    .filter(|(key, _)| {
                        !state.has_template(name, key)
                            || state.is_shifted(name, key, store.keys.version)
                    })
                    .map(|(_, tick)| *tick)
                    .collect();
                if !ticks.is_empty() {
                    queue.found = store
                        .next_jobs(&mut connection, name, &ticks, budget)
                        .await?;
                }
                Ok(())
            },
        )
        .await?;
        Ok(queues)
    }

    /// Returns for each of these queues the next tick of each schedule, by key.
    async fn list_schedules(
        &self,
        connection: &mut Connection,
        queues: &[String],
        budget: &mut Budget,
    ) -> RedisResult<Vec<BTreeMap<String, i64>>> {
        let version = self.keys.version;
        let mut pipe = redis::pipe();
        for queue in queues {
            let repeat = self.keys.queue_key(queue, "repeat");
            pipe.add_command(version.list(&repeat, budget.too_many_schedules()));
        }
        let lists: Vec<Vec<(String, f64)>> = pipe.query_async(connection).await?;

        let mut all = Vec::with_capacity(lists.len());
        for list in lists {
            budget.add_schedules(list.len())?;
            let schedules = list
                .into_iter()
                .filter(|(key, _)| version.is_schedule(name_of(key)))
                .map(|(key, tick)| (key, to_millis(tick)));
            all.push(schedules.collect());
        }
        Ok(all)
    }

    /// Returns the jobs of schedules that were added to a queue after a position of its events, and the new position.
    /// Most of them are dropped, so `budget` only stops the read early.
    async fn read_added(
        &self,
        mut connection: Connection,
        queue: &str,
        mut after: String,
        budget: Budget,
    ) -> RedisResult<(Vec<Added>, String)> {
        let mut events = events::Reader::new(self.keys.queue_key(queue, "events"), EVENTS_PER_READ);
        let mut added = Vec::new();
        for _ in 0..MAX_EVENT_READS {
            let page = events.next(&mut connection, &after).await?;
            for event in page.events {
                if event.kind == "added" && split_id(&event.job_id).is_some() {
                    added.push(Added {
                        at: event.at(),
                        id: event.job_id,
                        found: None,
                    });
                }
                after = event.position;
            }
            if !page.has_more {
                break;
            }
        }

        let ids: Vec<_> = added.iter().map(|added| added.id.clone()).collect();
        let jobs = self
            .read_jobs(&mut connection, queue, &ids, &Mutex::new(budget))
            .await?;
        for (added, job) in added.iter_mut().zip(jobs) {
            added.found = job;
        }
        Ok((first_and_last(added), after))
    }

    /// Returns the jobs of schedules that wait for these ticks. The queue may also have many other delayed jobs.
    async fn next_jobs(
        &self,
        connection: &mut Connection,
        queue: &str,
        ticks: &BTreeSet<i64>,
        budget: &Mutex<Budget>,
    ) -> RedisResult<Vec<ScheduleJob>> {
        let delayed = self.keys.queue_key(queue, "delayed");
        let mut ids = Vec::new();
        for first in (0..MAX_DELAYED).step_by(DELAYED_PER_READ.unsigned_abs()) {
            let page: Vec<String> = connection
                .zrange(&delayed, first, first + DELAYED_PER_READ - 1)
                .await?;
            let is_last = page.len() < DELAYED_PER_READ.unsigned_abs();
            ids.extend(
                page.into_iter()
                    .filter(|id| split_id(id).is_some_and(|(_, tick)| ticks.contains(&tick))),
            );
            if is_last || ids.len() > budget.lock().too_many_schedules() {
                break;
            }
        }
        let jobs = self.read_jobs(connection, queue, &ids, budget).await?;
        Ok(jobs.into_iter().flatten().collect())
    }

    /// Returns the job of each ID, or `None` if it is gone or belongs to no schedule.
    async fn read_jobs(
        &self,
        connection: &mut Connection,
        queue: &str,
        ids: &[String],
        budget: &Mutex<Budget>,
    ) -> RedisResult<Vec<Option<ScheduleJob>>> {
        let mut jobs = Vec::with_capacity(ids.len());
        for ids in ids.chunks(JOBS_PER_READ) {
            let mut pipe = Pipeline::new();
            for id in ids {
                pipe.cmd("HMGET")
                    .arg(self.keys.queue_key(queue, id))
                    .arg(&["name", "data", "opts", "rjk"]);
            }
            let fields: Vec<[Option<String>; 4]> = pipe.query_async(connection).await?;
            for ([name, data, options, key], id) in fields.into_iter().zip(ids) {
                let job =
                    ScheduleJob::new(self.keys.version, id, name, data, options.as_deref(), key);
                budget
                    .lock()
                    .add_templates(job.iter().map(|job| &job.template))?;
                jobs.push(job);
            }
        }
        Ok(jobs)
    }

    /// Adds a missing schedule with its next job.
    ///
    /// # Errors
    /// Returns an error if the Redis server does not answer, or answers with an error.
    pub async fn restore(
        &self,
        connection: &mut Connection,
        queue: &str,
        key: &str,
        template: &JobTemplate,
        job: &Job,
        now: i64,
    ) -> RedisResult<Restore> {
        let version = self.keys.version;
        let script = Script::new(version.restore_script());
        let member = version.repeat_member(key);
        let mut call = script.prepare_invoke();
        let schedule = format!("repeat:{member}");
        for name in [
            "repeat", "delayed", "events", "meta", "id", "wait", "paused", "marker", &schedule,
            &job.id,
        ] {
            call.key(self.keys.queue_key(queue, name));
        }
        call.key(self.keys.agent_key("guard"));
        call.arg(self.token)
            .arg(member)
            .arg(job.tick)
            .arg(&job.id)
            .arg(template.name())
            .arg(template.data());
        call.arg(&job.options).arg(now).arg(job.delay);
        for (field, value) in template.fields(version, job) {
            call.arg(field).arg(value);
        }
        call.invoke_async(connection).await
    }

    /// Removes old jobs from all queues that contain only schedules.
    ///
    /// `state` is `completed` or `failed`. Keeps the last `keep` jobs of each queue. Large numbers of jobs need several
    /// calls. Returns the number of removed jobs.
    ///
    /// # Errors
    /// Returns an error if the Redis server does not answer, or answers with an error.
    pub async fn trim(
        &self,
        connection: &mut Connection,
        state: &str,
        keep: u32,
    ) -> RedisResult<u64> {
        let names = self.queues.names().iter();
        let sets = names
            .filter(|queue| queue.ends_with(&self.keys.queue))
            .map(|queue| (self.keys.queue_key(queue, ""), state, keep))
            .collect();
        trim_all(connection, sets).await
    }

    /// Returns the revisions whose preload protects the schedules.
    ///
    /// # Errors
    /// Returns an error if the Redis server does not answer, or answers with an error.
    pub async fn protected_revisions(
        &self,
        connection: &mut Connection,
    ) -> RedisResult<BTreeSet<String>> {
        let fields: BTreeMap<String, u8> =
            connection.hgetall(self.keys.agent_key("protected")).await?;
        Ok(fields.into_keys().collect())
    }

    /// Deletes what the heartbeats have recorded about revisions that no longer have pods.
    ///
    /// # Errors
    /// Returns an error if the Redis server does not answer, or answers with an error.
    pub async fn delete_revisions(
        &self,
        connection: &mut Connection,
        hashes: &[&String],
    ) -> RedisResult<()> {
        redis::pipe()
            .hdel(self.keys.agent_key("protected"), hashes)
            .hdel(self.keys.agent_key("since"), hashes)
            .exec_async(connection)
            .await
    }
}

/// Converts a score to milliseconds since the Unix epoch. A double represents them exactly.
#[expect(
    clippy::cast_possible_truncation,
    reason = "a score of BullMQ is a time in milliseconds"
)]
fn to_millis(score: f64) -> i64 {
    score as i64
}

fn from_json<T: for<'a> Deserialize<'a>>(text: &str) -> Option<T> {
    stored_json::parse(text).or_log("read a part of the guard's saved state")
}

/// Serializes a value. This cannot fail for these types. If it did, the value would be ignored when loading.
fn to_json<T: Serialize>(value: &T) -> String {
    serde_json::to_string(value).unwrap_or_default()
}
