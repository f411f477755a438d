//! Reads the native schedules from the Redis server of the app's queues, and saves what the leader has learnt.
//!
//! The queues have the format of `BullMQ`. Beside them, with the same key prefix, lie the heartbeats of the pods and
//! the saved state. An app may have thousands of tenants, so the store reads in pages, within a memory budget.

use std::collections::{BTreeMap, BTreeSet};

use cabloy_model::enums::Framework;
use cabloy_model::files::agent_config::Guard;
use parking_lot::Mutex;
use redis::AsyncCommands as _;
use redis::{Pipeline, RedisResult};
use serde::{Deserialize, Serialize};

use super::memory_budget::Budget;
use super::saved_hash::SavedHash;
use super::state::{QueueSnapshot, QueueState, Snapshot, WatchState};
use crate::bullmq::finder::QueueFinder;
use crate::bullmq::registry;
use crate::bullmq::schedule::{ScheduleJob, split_id};
use crate::bullmq::trim::trim_all;
use crate::bullmq::version::{BullMqVersion, name_of};
use crate::log::OrLog as _;
use crate::native::stored_json;
use crate::redis::concurrently;
use crate::redis::dial::Connection;

/// Maximum number of queues whose schedules one reply lists.
const QUEUES_PER_READ: usize = 1_000;

/// Maximum number of jobs in one reply.
const JOBS_PER_READ: usize = 100;

/// Maximum number of ids of delayed jobs in one reply.
const DELAYED_PER_READ: isize = 10_000;

/// Maximum number of a queue's delayed jobs among which the leader searches for the next job of a schedule.
const MAX_DELAYED: isize = 1_000_000;

/// Maximum number of a queue's newest completed jobs, and of its newest failed ones, among which the leader searches
/// for the last job of a schedule.
const MAX_FINISHED: isize = 100;

/// Larger changes of the state are saved in several writes, because the client makes several copies of a command.
const BATCH_BYTES: usize = 256 << 10;

// Fields of the hash with the saved state.
const RESTORE_LOG_FIELD: &str = "journal";
const QUEUE_FIELD_PREFIX: &str = "queue ";

/// Members of a sorted set with their scores.
type Scores = Vec<(String, i64)>;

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

    fn state_key(&self) -> String {
        self.agent_key("guard")
    }

    pub(in crate::native) fn registry_key(&self) -> String {
        registry::key(&self.root())
    }

    pub(crate) fn queue_key(&self, queue: &str, name: &str) -> String {
        format!("{}:{queue}:{name}", self.prefix)
    }
}

fn saved_state(keys: &Keys) -> SavedHash {
    SavedHash::new(keys.state_key())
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
        }
    }

    /// Loads the state that earlier leaders saved. Unreadable parts are ignored.
    ///
    /// # Errors
    /// Returns an error if the Redis server does not answer, or answers with an error.
    pub async fn load(&mut self, connection: &mut Connection) -> RedisResult<WatchState> {
        let mut state = WatchState::default();
        let parse = |field: String, text: &str| {
            if let Some(name) = field.strip_prefix(QUEUE_FIELD_PREFIX)
                && let Some(queue) = from_json(text)
            {
                state.queues.insert(name.to_owned(), queue);
            }
        };
        self.saved.load(connection, parse).await?;
        self.saved.disown(RESTORE_LOG_FIELD);
        self.queues.extend(state.queues.keys().cloned());
        Ok(state)
    }

    /// Saves changes of the state. Returns the token of another leader if it is higher.
    ///
    /// # Errors
    /// Returns an error if the Redis server does not answer, or answers with an error.
    pub async fn save(
        &mut self,
        connection: &mut Connection,
        state: &WatchState,
    ) -> RedisResult<Option<u64>> {
        let mut fields = state
            .queues
            .iter()
            .map(|(name, queue)| (format!("{QUEUE_FIELD_PREFIX}{name}"), to_json(queue)));
        self.saved
            .save(connection, self.token, &mut fields, BATCH_BYTES)
            .await
    }

    /// Observes all pods and queues.
    ///
    /// # Errors
    /// Returns an error if the Redis server does not answer, or answers with an error.
    pub async fn observe(
        &mut self,
        connection: &mut Connection,
        state: &WatchState,
    ) -> RedisResult<Snapshot> {
        self.queues.search(connection).await?;

        // Heartbeats and ticks are compared with the clock of Redis.
        let mut pipe = redis::pipe();
        pipe.cmd("TIME")
            .cmd("ZRANGE")
            .arg(self.keys.agent_key("pods"))
            .arg(0)
            .arg(-1)
            .arg("WITHSCORES");
        pipe.hget(self.keys.state_key(), RESTORE_LOG_FIELD);
        let ([seconds, micros], pods, restore_log): ([i64; 2], Scores, Option<String>) =
            pipe.query_async(connection).await?;
        let now = seconds * 1_000 + micros / 1_000;

        let mut last_heartbeats = BTreeMap::new();
        // The pods are sorted by time, so the last one of a revision has the latest heartbeat.
        for (pod, at) in &pods {
            if let Some((hash, _)) = pod.split_once(' ') {
                last_heartbeats.insert(hash.to_owned(), *at);
            }
        }

        let queues = self.observe_queues(connection, state).await?;
        Ok(Snapshot {
            now,
            last_heartbeats,
            queues,
            is_complete: self.queues.is_complete(),
            restore_log: restore_log
                .and_then(|text| from_json(&text))
                .unwrap_or_default(),
        })
    }

    async fn observe_queues(
        &mut self,
        connection: &mut Connection,
        state: &WatchState,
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
        let mut queues = BTreeMap::new();
        for names in names.chunks(QUEUES_PER_READ) {
            let lists = self.list_schedules(connection, names, &mut budget).await?;
            for (name, schedules) in names.iter().zip(lists) {
                let found = Vec::new();
                queues.insert(name.clone(), QueueSnapshot { schedules, found });
            }
        }

        let (store, budget) = (&*self, &Mutex::new(budget));
        concurrently::all(
            connection,
            &mut queues,
            |mut connection, (name, queue)| async move {
                let ticks: BTreeSet<_> = queue
                    .schedules
                    .iter()
                    .filter(|(key, _)| state.needs_job(name, key, store.keys.version))
                    .map(|(_, tick)| *tick)
                    .collect();
                if !ticks.is_empty() {
                    queue.found = store
                        .jobs_of_ticks(&mut connection, name, &ticks, budget)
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

    /// Returns the jobs of schedules for these ticks. The queue may also have many other delayed jobs.
    async fn jobs_of_ticks(
        &self,
        connection: &mut Connection,
        queue: &str,
        ticks: &BTreeSet<i64>,
        budget: &Mutex<Budget>,
    ) -> RedisResult<Vec<ScheduleJob>> {
        let delayed = self.keys.queue_key(queue, "delayed");
        let tick_of = |id: &String| {
            let (_, tick) = split_id(id)?;
            ticks.contains(&tick).then_some(tick)
        };
        let mut ids = Vec::new();
        for first in (0..MAX_DELAYED).step_by(DELAYED_PER_READ.unsigned_abs()) {
            let page: Vec<String> = connection
                .zrange(&delayed, first, first + DELAYED_PER_READ - 1)
                .await?;
            let is_last = page.len() < DELAYED_PER_READ.unsigned_abs();
            ids.extend(page.into_iter().filter(|id| tick_of(id).is_some()));
            if is_last || ids.len() > budget.lock().too_many_schedules() {
                break;
            }
        }

        // A schedule with a `limit` may have ended before the leader first saw it, and then has no delayed job.
        // `BullMQ` 2 stores the limit only in the jobs, so also search the finished ones.
        let delayed_ticks: BTreeSet<_> = ids.iter().filter_map(tick_of).collect();
        if self.keys.version == BullMqVersion::V2 && delayed_ticks != *ticks {
            for state in ["completed", "failed"] {
                let finished = self.keys.queue_key(queue, state);
                let newest: Vec<String> = connection.zrange(finished, -MAX_FINISHED, -1).await?;
                ids.extend(newest.into_iter().filter(|id| tick_of(id).is_some()));
            }
        }
        self.read_jobs(connection, queue, &ids, budget).await
    }

    /// Returns the jobs with these IDs, unless they are gone or belong to no schedule.
    async fn read_jobs(
        &self,
        connection: &mut Connection,
        queue: &str,
        ids: &[String],
        budget: &Mutex<Budget>,
    ) -> RedisResult<Vec<ScheduleJob>> {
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
                jobs.extend(job);
            }
        }
        Ok(jobs)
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
    stored_json::parse(text).or_log("read a part of the saved state of native schedules")
}

/// Serializes a value. This cannot fail for these types. If it did, the value would be ignored when loading.
fn to_json<T: Serialize>(value: &T) -> String {
    serde_json::to_string(value).unwrap_or_default()
}
