//! Moves jobs of `BullMQ`. Completed jobs stay, and so do native schedules, which the app adds again itself.
//!
//! A script on the old server takes a batch of jobs out of their queue into a hash. A script on the new server adds
//! them and remembers each of them. When its sentinels confirm that it is the master, and its replicas have the jobs
//! too, the agent deletes them from the hash. If it ends before that, the next agent repeats the second step, which
//! adds only jobs that are missing. So each job is always on exactly one server.

mod duplicate_ids;

use cabloy_model::enums::Framework;
use cabloy_model::redis_client::RedisClient;
use cabloy_model::role_move::Ownership;
use futures::future::OptionFuture;
use tokio::time::Instant;

use super::audit::{Audit, Subject};
use super::big_keys::{BigCopy, comparison_key};
use super::ownership::OwnershipCheck;
use super::queues::{Fields, Queue, Queues, STATES};
use super::{Mover, POLL_INTERVAL, Round};
use crate::bullmq::scan::escape;
use crate::roles::transfer::checks::{Capacity, check_commands, check_receiver, write_marker};
use crate::roles::transfer::keys::is_agents;
use crate::roles::transfer::reserve::Reserve;
use crate::roles::transfer::server::{Error, OpenServer, command, script};
use crate::roles::transfer::{AGENT_INFIX, millis};

/// Maximum number of queues whose jobs travel together. Most tenants have only a few jobs.
const QUEUES_PER_BATCH: usize = 100;

/// Both servers, and the queues on the old one.
pub(super) struct Route {
    from: OpenServer,
    to: OpenServer,
    queues: Queues,
    /// Value of the marker key on the new server. `None` until the servers have passed their checks.
    marker: Option<String>,
    /// Whether the ownership check allows jobs to move. If it passed only because there was no job, it must run again
    /// when jobs appear.
    may_take_jobs: bool,
}

/// Result of `take.lua`: the numbers of queues and of jobs to skip, whether it is the last one, and its [`Batch`].
type Taken = (
    usize,
    u64,
    bool,
    Fields,
    Vec<Vec<u8>>,
    Vec<(Vec<u8>, Vec<u8>)>,
);

/// Jobs that `take.lua` has taken.
struct Batch {
    jobs: Fields,
    /// Keys of these jobs that are too big for a script.
    pieces: Vec<Vec<u8>>,
    /// Hashes of those jobs that have too much data for a script, each with the key that the job has in its queue.
    big_jobs: Vec<(Vec<u8>, Vec<u8>)>,
}

impl Route {
    /// Returns the two hashes of jobs in transit. The second has failed, repeatable and big jobs.
    fn hashes(&self) -> [String; 2] {
        ["moving", "moving:3"].map(|name| format!("{}{AGENT_INFIX}{name}", self.queues.root))
    }
}

impl Mover {
    pub(super) fn route(&self, from: &OpenServer, to: &OpenServer, prefix: &str) -> Route {
        let loaded = self.pod.loaded();
        let framework = loaded.map_or(Framework::Generic, |loaded| loaded.file.app.framework);
        Route {
            from: from.clone(),
            to: to.clone(),
            queues: Queues::new(prefix, framework),
            marker: None,
            may_take_jobs: false,
        }
    }

    /// Checks the servers, and moves the jobs that can move now. If there are none, audits the old server.
    pub(super) async fn move_jobs(&mut self, route: &mut Route) -> Result<Round, Error> {
        let from = route.from.clone();
        let to = route.to.clone();
        let is_rolling = self.spec.rolling;
        if route.marker.is_none() {
            let Some(marker) = write_marker(&from, &to, &self.key("mark")).await? else {
                // Both addresses lead to one server. Only jobs in transit have to return to their queues.
                self.drain(route, &to, None).await?;
                return Ok(if is_rolling { Round::Idle } else { Round::Done });
            };
            let queues = Some(&mut route.queues);
            let ownership = self.check_ownership(&from, &to, queues).await?;
            if let OwnershipCheck::NothingToMove(round) = ownership {
                return self.end_round(&from, &to, round).await;
            }
            route.may_take_jobs = matches!(ownership, OwnershipCheck::Passed);
            for server in [&to, &from] {
                check_commands(server, &self.key("scratch")).await?;
            }
            check_receiver(&to, &route.queues.root).await?;
            route.marker = Some(marker);
        }
        let queues = self.read_queues(&from, &mut route.queues).await?;
        self.progress.left = queues.iter().map(|queue| queue.left).sum();
        if self.progress.left > 0 && !route.may_take_jobs {
            route.marker = None;
            return Ok(Round::Idle);
        }
        let capacity = Capacity::read(&to).await?;
        let mut needed = 0;
        if capacity.has_limit() {
            needed = self.needed_memory(&from, &route.queues, &queues).await?;
        }
        self.warn(capacity.check(needed)?);
        self.prepare((&from, &to), &mut route.queues, &queues)
            .await?;
        // Jobs move only when no pod uses the old server any more. They also wait for the keys that they may read,
        // because a worker takes jobs although its pod is not ready.
        if is_rolling || self.pod.awaited_copy().is_some() {
            return Ok(Round::Idle);
        }
        if self.drain_all_states(route, &queues).await? {
            return Ok(Round::Moved);
        }

        let Queues { root, version, .. } = &route.queues;
        let subject = Subject::Jobs(root, *version);
        let mut audit = self
            .audit((&from, &to), &[escape(root) + "*"], subject)
            .await?;
        route
            .queues
            .finder
            .extend(std::mem::take(&mut audit.queues));
        if self.move_other_keys((&from, &to), &audit).await? {
            return Ok(Round::Moved);
        }
        let round = self.conclude(&audit, &from)?;
        self.end_round(&from, &to, round).await
    }

    /// After the last job, moves the keys that a plugin or another library keeps under the queues' prefix, if a person
    /// has confirmed the move. Returns whether it has moved any.
    async fn move_other_keys(
        &mut self,
        (from, to): (&OpenServer, &OpenServer),
        audit: &Audit,
    ) -> Result<bool, Error> {
        let has_jobs = audit.blocking_keys() > audit.unknown.count();
        if self.spec.ownership != Ownership::Confirmed || has_jobs || audit.unknown.count() == 0 {
            return Ok(false);
        }
        let mut copied = Vec::new();
        let mut uncopyable = None;
        for key in audit.unknown.names.iter().filter(|key| !is_agents(key)) {
            self.renew_lease().await?;
            // Such a key may hold work. If the new server has the same key with another value, leave both as they are.
            if to.query(&command("EXISTS", key)).await? {
                let here = self.digest_if_readable(to, key).await?;
                if here.is_none() || here != self.digest_if_readable(from, key).await? {
                    continue;
                }
            }
            match self.copy_big((from, to), key, Reserve(None)).await? {
                BigCopy::UpToDate => copied.push(key),
                BigCopy::LacksMemory => {}
                BigCopy::Impossible(text) => _ = uncopyable.get_or_insert(text),
            }
        }
        // Delete the originals once replicas have the copies. Such a key may hold work, which would run again if the
        // app returned to the old server.
        let warning = Capacity::read(to).await?.await_replicas(to).await?;
        self.warn(warning);
        for key in &copied {
            self.renew_lease().await?;
            if to
                .query(&command("HEXISTS", (self.key("copied"), key)))
                .await?
            {
                from.query::<()>(&command("UNLINK", key)).await?;
            }
        }
        uncopyable.map_or(Ok(!copied.is_empty()), |text| Err(Error::CheckFailed(text)))
    }

    /// Moves all jobs, except for those that have to wait for a worker or for their parent. Returns whether there were
    /// any.
    async fn drain_all_states(&mut self, route: &Route, queues: &[Queue]) -> Result<bool, Error> {
        self.pace = (Instant::now(), self.progress.left);
        // First deliver the jobs that are in transit on either server. The new server can have some too, from an
        // earlier move in the opposite direction.
        let mut found = self.drain(route, &route.to, None).await?;
        found |= self.drain(route, &route.from, None).await?;
        for (index, (state, _)) in STATES.iter().enumerate() {
            let filled: Vec<_> = queues
                .iter()
                .filter(|queue| queue.counts[index] > 0)
                .collect();
            loop {
                let mut moved_any = false;
                for group in filled.chunks(QUEUES_PER_BATCH) {
                    moved_any |= self.drain(route, &route.from, Some((state, group))).await?;
                }
                found |= moved_any;
                // A child job of a flow can move only after its parent, so each pass moves one more level of parents.
                // Move all parents before the other states, so that their children keep their places among the other
                // jobs.
                if !moved_any || *state != "waiting-children" {
                    break;
                }
            }
        }
        self.details.seconds_left = None;
        Ok(found)
    }

    /// Delivers the jobs that are in transit on `source`, because an agent has ended during a batch. Then delivers
    /// those in `state`, which names one of the [`STATES`] and some queues. Returns whether there were any.
    async fn drain(
        &mut self,
        route: &Route,
        source: &OpenServer,
        state: Option<(&str, &[&Queue])>,
    ) -> Result<bool, Error> {
        let [moving, more] = route.hashes();
        let keys = [moving, more, self.key("mark")];
        let mut take = script(include_str!("take.lua"), &keys);
        // Store the target's address with the jobs in transit. If this agent dies, the next one must deliver them to
        // the same server, even after another edit.
        take.arg(&route.queues.root).arg(route.to.address());
        take.arg(self.spec.id)
            .arg(route.marker.as_deref().unwrap_or_default());
        let version = route.queues.version;
        let take = async |position: (usize, u64, u64), in_flight: usize| {
            let mut take = take.clone();
            if let Some((state, queues)) = state {
                take.arg(state).arg(position).arg(in_flight);
                for Queue { name, .. } in queues {
                    let native = version.native_key_infix(name);
                    take.arg((name, native.is_some(), native.unwrap_or_default()));
                }
            }
            source.query::<Taken>(&take).await
        };

        let mut position = (0, 0, 0);
        let mut taken_ahead = None;
        let mut found = false;
        loop {
            self.renew_lease().await?;
            let (drained, skipped, is_last, jobs, pieces, big_jobs) = match taken_ahead.take() {
                Some(taken) => taken,
                None => take(position, 0).await?,
            };
            position = (drained, skipped, position.2 + 1);
            if let Some((field, _)) = jobs.first() {
                // Each field begins with the address of the server for which its job was taken.
                let address = field.split(|byte| *byte == b' ').next().unwrap_or_default();
                let target = self
                    .server_at(&String::from_utf8_lossy(address), route)
                    .await?;
                // Take the next batch from the source while the target adds this one. Do not take ahead if this batch
                // has big jobs, because the next batch would wait long in transit.
                let may_take_ahead =
                    state.is_some() && !is_last && pieces.is_empty() && big_jobs.is_empty();
                let ahead = OptionFuture::from(may_take_ahead.then(|| take(position, jobs.len())));
                let batch = Batch {
                    jobs,
                    pieces,
                    big_jobs,
                };
                let (ahead, delivered) =
                    tokio::join!(ahead, self.deliver(route, source, &target, batch));
                delivered?;
                taken_ahead = ahead.transpose()?;
                found = true;
            }
            if is_last {
                return Ok(found);
            }
        }
    }

    /// Returns the server with this address. If no move names it any more, returns the new server.
    async fn server_at(&self, address: &str, route: &Route) -> Result<OpenServer, Error> {
        let loaded = self.pod.loaded();
        let mut clients = loaded
            .iter()
            .flat_map(|loaded| &loaded.file.moves)
            .flat_map(|open| [&open.from, &open.to]);
        let is_at = |client: &&RedisClient| {
            self.server(client)
                .is_ok_and(|server| server.address() == address)
        };
        if address != route.to.address()
            && let Some(client) = clients.find(is_at)
        {
            return self.connect(client).await;
        }
        Ok(route.to.clone())
    }

    /// Adds jobs to their queues on `target`, and then deletes them from `source`.
    async fn deliver(
        &mut self,
        route: &Route,
        source: &OpenServer,
        target: &OpenServer,
        batch: Batch,
    ) -> Result<(), Error> {
        let Batch {
            jobs,
            mut pieces,
            big_jobs,
        } = batch;
        let capacity = Capacity::read(target).await?;
        if source.address() != target.address() && route.marker.is_some() {
            capacity.check(0)?;
        }
        // Two agents may deliver the same jobs, so each has its own copies.
        let suffix = format!(":{}", self.pod.process);
        let copy = |piece: &Vec<u8>| [piece, suffix.as_bytes()].concat();
        for piece in &pieces {
            if !self
                .copy_in_pieces((source, piece), (target, &copy(piece)))
                .await?
            {
                let reason = "it has lost a part of a big job".to_owned();
                return Err(Error::Refused(target.address(), reason));
            }
        }
        let mut copies: Vec<_> = pieces.iter().map(copy).collect();
        for (hash, job_key) in big_jobs {
            let copy = copy(&hash);
            self.copy_big_job((source, &hash), (target, &copy), &job_key)
                .await?;
            copies.extend([comparison_key(&copy), copy]);
            pieces.push(hash);
        }
        let fields = self.put_jobs(route, target, jobs, &suffix).await?;
        let warning = capacity.await_replicas(target).await?;
        self.warn(warning);

        let mut delete = redis::pipe();
        if !pieces.is_empty() {
            target.query::<()>(&command("UNLINK", copies)).await?;
            delete.cmd("UNLINK").arg(pieces);
        }
        for hash in route.hashes() {
            delete.cmd("HDEL").arg(hash).arg(&fields);
        }
        source.query_all::<()>(&delete).await?;
        self.report_progress();
        Ok(())
    }

    /// Records the totals of `put.lua`, and estimates the time that is left.
    fn record_totals(&mut self, (moved, duplicates, renamed): (u64, u64, u64)) {
        let handled =
            (moved + duplicates).saturating_sub(self.progress.moved + self.details.duplicates);
        self.record_moved(moved);
        self.details.duplicates = duplicates;
        self.details.renamed = renamed;
        let left = self.progress.left.saturating_sub(handled);
        self.progress.left = left;
        let (round_start, left_at_start) = self.pace;
        let elapsed = round_start.elapsed();
        self.details.seconds_left = if elapsed < POLL_INTERVAL {
            None
        } else {
            let done = left_at_start.saturating_sub(left);
            let millis_left = (millis(elapsed) * left).checked_div(done);
            millis_left.map(|ms| ms.div_ceil(1_000))
        };
    }
}
