//! Reads the hash in which the leader lists the app's queues, and counts their jobs.
//!
//! A search for queues may read all keys of the server, so only the leader does it. The hash gives its result to the
//! other agents. Each field is the name of a queue, and its value has the queue's [`Conditions`].

use std::collections::BTreeMap;

use cabloy_model::enums::Framework;
use cabloy_model::files::agent_config::{Guard, History, Queues};
use cabloy_model::role_move::MovedData;
use redis::{AsyncCommands as _, Pipeline, RedisError};

use super::CountError;
use super::backlog::{Conditions, Queue, split_name};
use super::candidates::candidates;
use super::count_limit::{self, Coverage};
use crate::bullmq::finder::{MAX_NAME, QueueFinder};
use crate::bullmq::queue_state::{self, EventSummaries};
use crate::config::files::LoadedConfig;
use crate::limits;
use crate::log::OrLog as _;
use crate::native::role_client::RoleClient;
use crate::native::stored_json;
use crate::redis::role_connections::RoleConnections;

/// Field of the hash that exists once a search has seen all keys. No name of a queue begins with a colon.
pub(super) const SEARCHED: &str = ":searched";

/// Value of a new field. While the queues do not fit into the leader's memory, the field [`SEARCHED`] has an error
/// message instead of this value.
pub(super) const EMPTY: &str = "{}";

pub(super) const JOBS_ARE_MOVING: &str =
    "jobs are moving to this server, and those on the old one are not counted";

/// Returns the key of the hash. A move of the role leaves it behind, like all keys of agents.
pub(crate) fn list_key(prefix: &str) -> String {
    format!("{prefix}:cabloy-agent:queues")
}

/// Reason for a count.
#[derive(Clone, Copy, Debug)]
pub(super) enum Purpose {
    /// Somebody has asked for it, so it reads the events of all queues.
    Request,
    /// The leader repeats it all day, so it skips the events that the guard reads.
    Watch,
}

/// Queues of the app on their server.
pub(super) struct QueueStore<'a> {
    pub config: &'a Queues,
    pub client: RoleClient<'a>,
    guard: Option<&'a Guard>,
    pub framework: Framework,
    /// Whether jobs are still moving to this server.
    pub is_moving: bool,
}

impl<'a> QueueStore<'a> {
    pub(super) async fn open(
        connections: &RoleConnections,
        loaded: &'a LoadedConfig,
    ) -> Result<Self, CountError> {
        let config = loaded.file.queues.as_ref().ok_or(CountError::NotWatched)?;
        let client = RoleClient::open(connections, loaded, &config.role).await;
        let is_moving = loaded.file.moves.iter().any(|role_move| {
            matches!(&role_move.data, MovedData::Jobs { prefix } if *prefix == config.prefix)
        });
        Ok(Self {
            is_moving,
            config,
            client: client.map_err(CountError::Role)?,
            guard: loaded.file.guard.as_ref(),
            framework: loaded.file.app.framework,
        })
    }

    /// Returns whether this is the queue of a tenant's native schedules, and the guard is on.
    pub(super) fn is_schedule_queue(&self, queue: &str) -> bool {
        self.guard
            .is_some_and(|guard| queue.ends_with(&guard.queue))
    }

    /// Returns the guard's limits for finished jobs, if they apply to this queue.
    pub(super) fn native_history(&self, queue: &str) -> Option<History> {
        if self.is_schedule_queue(queue) {
            self.guard?.history
        } else {
            None
        }
    }

    /// Returns the start of the keys of a queue.
    pub(super) fn root(&self, queue: &str) -> String {
        format!("{}:{queue}:", self.config.prefix)
    }

    pub(super) fn key(&self) -> String {
        list_key(&self.config.prefix)
    }

    pub(super) fn error(&self, error: &RedisError) -> CountError {
        CountError::Role(self.client.error(error))
    }

    /// Returns the fields of the hash with their values.
    pub(super) async fn entries(&mut self) -> Result<BTreeMap<String, String>, CountError> {
        let key = self.key();
        let entries = self.client.connection.hgetall(key).await;
        entries.map_err(|error| self.error(&error))
    }

    pub(super) async fn write(&mut self, changes: &Pipeline) -> Result<(), CountError> {
        if changes.is_empty() {
            return Ok(());
        }
        let written = changes.query_async(&mut self.client.connection).await;
        written.map_err(|error| self.error(&error))
    }

    /// Counts the jobs of the queues in the hash, as far as the limit allows.
    pub(super) async fn count(
        &mut self,
        purpose: Purpose,
        summaries: &EventSummaries,
    ) -> Result<(Vec<Queue>, Coverage), CountError> {
        let mut entries = self.entries().await?;
        let mark = entries.remove(SEARCHED).ok_or(CountError::NotSearched)?;
        let connection = &self.client.connection;
        let limited = count_limit::apply(connection, &self.config.prefix, &mut entries);
        let mut coverage = limited.await.map_err(|error| self.error(&error))?;
        if mark != EMPTY {
            coverage = Coverage::Part;
        }
        Ok((
            self.count_entries(entries, purpose, summaries).await?,
            coverage,
        ))
    }

    /// Counts the jobs of the queues that people know under `name`, and of no others.
    pub(super) async fn count_named(
        &mut self,
        name: &str,
        summaries: &EventSummaries,
    ) -> Result<Vec<Queue>, CountError> {
        let entries = self.entries().await?;
        if !entries.contains_key(SEARCHED) {
            return Err(CountError::NotSearched);
        }
        let named = self.named(name, entries).await?;
        if named.len() > limits::counted_queues() {
            return Err(self.error(&limits::exceeded("the number of tenants is").into()));
        }
        self.count_entries(named, Purpose::Request, summaries).await
    }

    /// Returns those of the `entries` that people know under `name`, and such queues that the hash lacks so far.
    pub(super) async fn named(
        &mut self,
        name: &str,
        mut entries: BTreeMap<String, String>,
    ) -> Result<BTreeMap<String, String>, CountError> {
        if let Some(error) = entries.remove(SEARCHED).filter(|mark| mark != EMPTY) {
            return Err(CountError::Incomplete(error));
        }
        if name.len() > MAX_NAME {
            return Ok(BTreeMap::new());
        }
        let listed: Vec<_> = entries.keys().cloned().collect();
        let names = candidates(name, &listed, self.framework);
        let finder = QueueFinder::of_all(&self.config.prefix);
        let unlisted = finder.existing(&mut self.client.connection, names).await;
        let unlisted = unlisted.map_err(|error| self.error(&error))?;

        entries.retain(|queue, _| split_name(queue, self.framework).1 == name);
        entries.extend(unlisted.into_iter().map(|queue| (queue, EMPTY.to_owned())));
        Ok(entries)
    }

    async fn count_entries(
        &mut self,
        entries: BTreeMap<String, String>,
        purpose: Purpose,
        summaries: &EventSummaries,
    ) -> Result<Vec<Queue>, CountError> {
        let names: Vec<_> = entries.keys().map(String::as_str).collect();
        let reads_events = |queue: &str| match purpose {
            Purpose::Request => true,
            // The guard reads the events of native schedules.
            Purpose::Watch => !self.is_schedule_queue(queue),
        };
        let connection = &self.client.connection;
        let counted = queue_state::count(
            connection,
            &self.config.prefix,
            &names,
            reads_events,
            summaries,
        )
        .await;
        let counted = counted.map_err(|error| self.error(&error))?;

        let mut queues = Vec::with_capacity(counted.len());
        for ((name, text), counted) in entries.into_iter().zip(counted) {
            let history = self.native_history(&name).or(self.config.history);
            let conditions = stored_json::parse::<Conditions>(&text)
                .or_log("read the conditions of a queue")
                .unwrap_or_default();
            queues.push(Queue {
                name,
                conditions,
                counted,
                kept_failures: history.and_then(|history| history.failed),
            });
        }
        Ok(queues)
    }
}
