//! Continues the results of native schedules across a move of the queues.
//!
//! The records are stored beside the queues, and old pods run ticks on the old server until the rollout ends. So while
//! a move is open, a leader on the new server merges the records from the old one, and reads its events too.
//! It only reads there. So each term repeats this, and skips the events that the records have counted already.

use std::collections::BTreeMap;
use std::time::Duration;

use cabloy_crds::role_move::{MovedData, Ownership, RoleMove};
use jiff::Timestamp;
use redis::{RedisError, RedisResult};
use tokio::time::Instant;

use super::jobs::{Cursor, FinishedJob, JobReader};
use super::schedule_state::{NativeJob, ScheduleRecord};
use super::{PollContext, ResultWatch};
use crate::log::OrLog as _;
use crate::native::schedules::saved_hash::SavedHash;
use crate::redis::dial::Connection;
use crate::redis::error::{NodeError, classify};
use crate::redis::keyspace_owners::Owners;
use crate::redis::role_connections::connect_to_read;

/// Interval between attempts to open an old server. One that does not answer delays the guard by each attempt.
const RETRY_INTERVAL: Duration = Duration::from_secs(30);

/// Reason why an old server is not read.
#[derive(Debug, thiserror::Error)]
enum Error {
    #[error("{0}")]
    NoLogin(String),
    #[error("{0}")]
    Redis(NodeError),
    #[error("its results may be those of {0}")]
    OtherOwner(String),
}

impl From<RedisError> for Error {
    fn from(error: RedisError) -> Self {
        Self::Redis(classify(&error))
    }
}

/// For each schedule, the time up to which a record has counted the jobs.
#[derive(Default)]
struct CountedUntil(BTreeMap<String, Timestamp>);

impl CountedUntil {
    fn of(records: &BTreeMap<String, ScheduleRecord>, limit: Timestamp) -> Self {
        let times = records
            .iter()
            .filter_map(|(name, record)| Some((name.clone(), record.last_activity()?.min(limit))));
        Self(times.collect())
    }

    fn covers(&self, finished: &FinishedJob) -> bool {
        let until = self.0.get(&finished.job.schedule);
        until.is_some_and(|until| finished.at <= *until)
    }
}

/// Old server whose records are merged.
struct OldServer {
    connection: Connection,
    cursors: BTreeMap<String, Cursor>,
    /// Applies to the events of this server, which earlier leaders on the new one have read.
    old_counted: CountedUntil,
    /// Applies to the events of the new server. If the app returns to it, it has some from the last move.
    new_counted: CountedUntil,
}

impl OldServer {
    /// Merges its records into `records`. Returns `None` if both addresses may lead to the same server.
    async fn open(
        role_move: &RoleMove,
        own: &mut Connection,
        context: &PollContext<'_>,
        records: &mut BTreeMap<String, ScheduleRecord>,
    ) -> Result<Option<Self>, Error> {
        let server = context.app_redis.server(&role_move.from, &role_move.role);
        let server = server.map_err(|problem| Error::NoLogin(problem.message))?;
        let mut connection = connect_to_read(&server).await.map_err(Error::Redis)?;
        if role_move.ownership != Ownership::Confirmed {
            let owners = Owners::read(&mut connection, &context.keys.root(), context.file).await?;
            if let Some(other) = owners.other_owner() {
                return Err(Error::OtherOwner(other.to_string()));
            }
        }

        // A term writes to one server only, so two servers have different tokens.
        let hash = SavedHash::new(ResultWatch::key(context.keys));
        if hash.token(&mut connection).await? == hash.token(own).await? {
            tracing::debug!("the old server has no other results than the new one");
            return Ok(None);
        }

        let old = ResultWatch::load(&mut connection, context.keys).await?;
        tracing::debug!(
            from = server.address(),
            schedules = old.records.len(),
            "merges the results of native schedules"
        );
        let old_counted = CountedUntil::of(records, Timestamp::MAX);
        let new_counted = CountedUntil::of(&old.records, context.move_start().unwrap_or_default());
        for (name, record) in old.records {
            match records.get_mut(&name) {
                Some(own) => own.merge(record),
                None => _ = records.insert(name, record),
            }
        }
        Ok(Some(Self {
            connection,
            cursors: old.cursors,
            old_counted,
            new_counted,
        }))
    }

    async fn read(
        &mut self,
        context: &PollContext<'_>,
        active: &mut Vec<NativeJob>,
        finished: &mut Vec<FinishedJob>,
    ) -> RedisResult<()> {
        for queue in context.scheduled_queues() {
            let mut reader =
                JobReader::new(&mut self.connection, context, &queue, &mut self.cursors);
            active.extend(reader.read(finished).await?);
        }
        Ok(())
    }
}

/// Old servers of the open moves, by the IDs of the moves.
#[derive(Default)]
pub(super) struct OldServers {
    open: BTreeMap<u64, OldServer>,
    last_attempts: BTreeMap<u64, Instant>,
}

impl OldServers {
    /// Merges the records of each old server that is not open yet.
    pub(super) async fn merge_records(
        &mut self,
        own: &mut Connection,
        context: &PollContext<'_>,
        records: &mut BTreeMap<String, ScheduleRecord>,
    ) {
        for role_move in moves_to_own_server(context) {
            let last_attempt = self.last_attempts.get(&role_move.id);
            let is_due = last_attempt.is_none_or(|at| at.elapsed() >= RETRY_INTERVAL);
            if self.open.contains_key(&role_move.id) || !is_due {
                continue;
            }
            let opened = Box::pin(OldServer::open(role_move, own, context, records)).await;
            self.last_attempts.insert(role_move.id, Instant::now());
            if let Some(Some(server)) = opened.or_log("read the results on the old server") {
                self.open.insert(role_move.id, server);
            }
        }
    }

    /// Adds their finished jobs to those of the new server, and returns their active ones. A server whose move has
    /// ended is read a last time.
    pub(super) async fn read_jobs(
        &mut self,
        context: &PollContext<'_>,
        finished: &mut Vec<FinishedJob>,
    ) -> Vec<NativeJob> {
        for server in self.open.values() {
            finished.retain(|job| !server.new_counted.covers(job));
        }

        let mut active = Vec::new();
        for (id, mut server) in std::mem::take(&mut self.open) {
            let mut old = Vec::new();
            let read = server.read(context, &mut active, &mut old).await;
            old.retain(|job| !server.old_counted.covers(job));
            finished.append(&mut old);

            let read = read.map_err(|error| classify(&error));
            let has_answered = read.or_log("read the jobs on the old server").is_some();
            if has_answered && moves_to_own_server(context).any(|open| open.id == id) {
                self.open.insert(id, server);
            }
        }
        active
    }
}

/// Returns the moves of jobs if the app in this pod has their new server. An old pod may lack its password.
fn moves_to_own_server<'a>(context: &'a PollContext<'_>) -> impl Iterator<Item = &'a RoleMove> {
    let is_own = |role_move: &&RoleMove| {
        let to = context.app_redis.server(&role_move.to, &role_move.role);
        to.is_ok_and(|to| to.same_address(context.server))
    };
    let moves = context.file.moves.iter();
    moves
        .filter(|open| matches!(open.data, MovedData::Jobs { .. }) && !open.unused)
        .filter(is_own)
}
