//! Continues the results of native schedules across a move of the queues.
//!
//! The records are stored beside the queues. During a move, pods run ticks on both servers, and a pod of either one may
//! lead. So the leader merges the records of each other server into its own, and reads its events too.
//! It only reads there. So each term repeats this, and skips the events that earlier leaders have counted.
//!
//! If the new server has a new Secret, old pods cannot read it, so failures in new pods appear only when one of them
//! leads. If the old server is dead, or with `move: None`, nothing is merged. Until its next run, a schedule then has
//! no state, or the last one that it had on the new server. The history has the later results.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use cabloy_model::redis_client::RedisClient;
use cabloy_model::role_move::{MovedData, Ownership};
use jiff::Timestamp;
use redis::{AsyncCommands as _, RedisError, RedisResult};
use tokio::time::Instant;

use super::PollContext;
use super::jobs::{self, Cursor, FinishedJob};
use super::saved_results::SavedResults;
use super::schedule_state::NativeJob;
use crate::log::OrLog as _;
use crate::native::schedules::saved_hash::SavedHash;
use crate::native::schedules::store::{JobNames, load_job_names};
use crate::redis::concurrently;
use crate::redis::dial::Connection;
use crate::redis::error::{NodeError, classify};
use crate::redis::keyspace_owners::Owners;
use crate::redis::role_connections::connect_to_read;

/// Interval between attempts to open a server. One that does not answer delays the poll by each attempt.
const RETRY_INTERVAL: Duration = Duration::from_secs(30);

/// Reason why the other server is not read.
#[derive(Debug, thiserror::Error)]
enum Error {
    /// An old pod may lack the password of the new server.
    #[error("{0}")]
    NoLogin(String),
    #[error("{0}")]
    Redis(NodeError),
    #[error("its results may be those of {0}")]
    OtherOwner(String),
    #[error("it is the leader's own server under another address")]
    Alias,
}

impl From<RedisError> for Error {
    fn from(error: RedisError) -> Self {
        Self::Redis(classify(&error))
    }
}

/// Old or new server of an open move of jobs.
struct MoveEnd {
    client: RedisClient,
    role: String,
    ownership: Ownership,
}

impl MoveEnd {
    /// Returns whether the app in the leader's pod uses this server.
    fn is_own(&self, context: &PollContext<'_>) -> bool {
        let server = context.app_redis.server(&self.client, &self.role);
        server.is_ok_and(|server| server.same_address(context.server))
    }
}

/// Returns the servers of all open moves of jobs, by their names. After a second edit, there are three.
fn move_ends(context: &PollContext<'_>) -> BTreeMap<String, MoveEnd> {
    let mut ends = BTreeMap::new();
    for role_move in &context.file.moves {
        if !matches!(role_move.data, MovedData::Jobs { .. }) || role_move.unused {
            continue;
        }
        for client in [&role_move.from, &role_move.to] {
            let end = MoveEnd {
                client: client.clone(),
                role: role_move.role.clone(),
                ownership: role_move.ownership,
            };
            ends.insert(client.server(), end);
        }
    }
    ends
}

/// Server whose records are merged.
struct OtherServer {
    connection: Connection,
    cursors: BTreeMap<String, Cursor>,
    /// By the name of the queue. The leader's server lacks a queue until the app has started there.
    job_names: BTreeMap<String, JobNames>,
}

impl OtherServer {
    /// Merges its results into `results`.
    async fn open(
        end: &MoveEnd,
        own: &mut Connection,
        context: &PollContext<'_>,
        results: &mut SavedResults,
    ) -> Result<Self, Error> {
        let server = context.app_redis.server(&end.client, &end.role);
        let server = server.map_err(|problem| Error::NoLogin(problem.message.to_string()))?;
        let mut connection = connect_to_read(&server).await.map_err(Error::Redis)?;
        if end.ownership != Ownership::Confirmed {
            let owners = Owners::read(&mut connection, &context.keys.root(), context.file).await?;
            if let Some(other) = owners.other_owner() {
                return Err(Error::OtherOwner(other.to_string()));
            }
        }

        // Two addresses may be one server, but a promoted replica has the same token too. So write our token to the
        // first: if the second shows it as well, skip that one.
        let hash = &mut results.hash;
        if has_same_token(hash, own, &mut connection).await? {
            hash.write_token(own, context.token).await?;
            if has_same_token(hash, own, &mut connection).await? {
                return Err(Error::Alias);
            }
        }

        let job_names = load_job_names(&mut connection, context.keys).await?;
        let mut other = SavedResults::load(&mut connection, context.keys).await?;
        tracing::debug!(
            from = server.address(),
            schedules = other.records.len(),
            "merges the results of native schedules"
        );
        let cursors = std::mem::take(&mut other.cursors);
        results.merge(other);
        Ok(Self {
            connection,
            cursors,
            job_names,
        })
    }

    async fn read(
        &mut self,
        context: &PollContext<'_>,
        active: &mut Vec<NativeJob>,
        finished: &mut Vec<FinishedJob>,
    ) -> RedisResult<()> {
        let own = context.scheduled_queues().map(|queue| queue.name);
        let names: BTreeSet<_> = own
            .chain(self.job_names.keys().map(String::as_str))
            .collect();
        let queues: Vec<_> = names
            .into_iter()
            .filter_map(|name| context.queue(name))
            .collect();
        let read = jobs::read_all(
            &self.connection,
            context,
            &queues,
            &mut self.cursors,
            &self.job_names,
            finished,
        );
        active.extend(read.await?.into_iter().flatten());
        Ok(())
    }
}

async fn has_same_token(
    hash: &SavedHash,
    own: &mut Connection,
    other: &mut Connection,
) -> RedisResult<bool> {
    Ok(hash.token(own).await? == hash.token(other).await?)
}

/// Server whose records are not merged.
struct UnreadServer {
    end: MoveEnd,
    next_attempt: Instant,
    /// Whether the last attempt has found that it is the leader's own server.
    is_alias: bool,
}

/// Which of some keys another server has.
pub(super) enum Lookup {
    Found(BTreeSet<String>),
    /// This server cannot be read.
    Unknown(String),
}

/// Other servers of the open moves, by their names.
#[derive(Default)]
pub(super) struct OtherServers {
    open: BTreeMap<String, OtherServer>,
    unread: BTreeMap<String, UnreadServer>,
    /// Name of the leader's own server in the moves.
    own: Option<String>,
    /// [`SavedResults::counted`] at the last merge. Jobs that ended up to these times are dropped as already counted.
    /// Later jobs need no such check, because the cursors read each event once.
    counted_before: BTreeMap<String, Timestamp>,
}

impl OtherServers {
    /// Merges the results of each server that is not open yet. One whose move has ended gets a last attempt.
    pub(super) async fn merge_results(
        &mut self,
        own: &mut Connection,
        context: &PollContext<'_>,
        results: &mut SavedResults,
    ) {
        let now = Instant::now();
        let ends = move_ends(context);
        let moving: BTreeSet<_> = ends.keys().cloned().collect();
        for (name, end) in ends {
            if end.is_own(context) {
                self.own = Some(name);
            } else if !self.open.contains_key(&name) {
                let last = self.unread.get(&name);
                let server = UnreadServer {
                    end,
                    next_attempt: last.map_or(now, |last| last.next_attempt),
                    is_alias: last.is_some_and(|last| last.is_alias),
                };
                self.unread.insert(name, server);
            }
        }

        let due = self.unread.extract_if(.., |name, server| {
            server.next_attempt <= now || !moving.contains(name)
        });
        for (name, UnreadServer { end, .. }) in due.collect::<Vec<_>>() {
            let opened = Box::pin(OtherServer::open(&end, own, context, results)).await;
            let is_alias = matches!(opened, Err(Error::Alias));
            if let Some(server) = opened.or_log("read the results on another server of a move") {
                self.open.insert(name, server);
                self.counted_before.clone_from(&results.counted);
            } else if moving.contains(&name) {
                let server = UnreadServer {
                    end,
                    next_attempt: now + RETRY_INTERVAL,
                    is_alias,
                };
                self.unread.insert(name, server);
            }
        }
    }

    /// Looks for keys on each of the other servers.
    pub(super) async fn find(&self, keys: &[&str]) -> Lookup {
        if let Some((name, _)) = self.unread.iter().find(|(_, server)| !server.is_alias) {
            return Lookup::Unknown(name.clone());
        }
        let mut found = BTreeSet::new();
        for (name, server) in &self.open {
            let existing =
                concurrently::all(&server.connection, keys, |mut connection, key| async move {
                    let exists: bool = connection.exists(key).await?;
                    Ok(exists.then(|| (*key).to_owned()))
                });
            let existing = existing.await.map_err(|error| classify(&error));
            match existing.or_log("look for keys on another server of a move") {
                Some(existing) => found.extend(existing.into_iter().flatten()),
                None => return Lookup::Unknown(name.clone()),
            }
        }
        Lookup::Found(found)
    }

    /// Adds their finished jobs to those of the leader's server, and returns their active ones. A server whose move has
    /// ended is read a last time.
    pub(super) async fn read_jobs(
        &mut self,
        context: &PollContext<'_>,
        counted: &mut BTreeMap<String, Timestamp>,
        finished: &mut Vec<FinishedJob>,
    ) -> Vec<NativeJob> {
        if context.move_start.is_some()
            && let Some(own) = &self.own
        {
            self.drop_counted(own, finished);
        }

        let ends = move_ends(context);
        let mut active = Vec::new();
        for (name, mut server) in std::mem::take(&mut self.open) {
            let mut other = Vec::new();
            let read = server.read(context, &mut active, &mut other).await;
            self.drop_counted(&name, &mut other);
            if let Some(newest) = other.iter().map(|job| job.at).max() {
                counted.insert(name.clone(), newest);
            }
            finished.append(&mut other);

            let read = read.map_err(|error| classify(&error));
            let read = read.or_log("read the jobs on another server of a move");
            if read.is_some() && ends.contains_key(&name) {
                self.open.insert(name, server);
            }
        }
        active
    }

    fn drop_counted(&self, server: &str, finished: &mut Vec<FinishedJob>) {
        if let Some(until) = self.counted_before.get(server) {
            finished.retain(|job| job.at > *until);
        }
    }
}
