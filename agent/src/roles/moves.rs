//! Moves the data of roles to other Redis servers, after somebody has edited the servers in the resource.
//!
//! One agent carries out each move: the one that has the lease, which is a key on the new server. The others report its
//! progress. Agents of older revisions take no part, because they may lack the passwords of the new server. Jobs and
//! keys stay correct if two agents work at the same time. So an agent may also end at any point.
//!
//! Jobs always move in this way. Keys and messages do so only where there can be no switchover.
//!
//! * [`jobs`] moves jobs of `BullMQ`, which [`queues`] finds. [`keys`] copies keys, and [`big_keys`] those that need
//!   several commands. [`messages`] relays messages between the servers.
//! * [`records`] show on which server the app has changed a key. [`left_keys`] lists those that it leaves on a server,
//!   and [`outdated_keys`] replaces them when it returns.
//! * [`ownership`] examines the servers before a move, and [`audit`] the old one after it.
//! * [`lease`] shares the progress with other agents.
//! * [`replicas`] waits until replicas confirm the writes. [`wait_reason`] logs why a move waits.

mod audit;
mod big_keys;
mod digests;
mod jobs;
mod keys;
mod lease;
mod left_keys;
mod messages;
mod outdated_keys;
mod ownership;
mod progress;
mod queues;
mod records;
mod replicas;
mod wait_reason;

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use cabloy_model::problem::ProblemKind;
use cabloy_model::redis_client::RedisClient;
use cabloy_model::role_move::{Doubt, MoveDetails, MovedData, RoleMove, RoleMoveProgress};
use cabloy_model::switchover::{DEAD_AFTER, refusal_timeout};
use cabloy_redlock::ErrorKind;
use jiff::{SignedDuration, Timestamp};
use tokio::time::{Instant, sleep};
use tokio_util::task::AbortOnDropHandle;
use tracing::Instrument as _;

use super::foreign_keys::Arrival;
use super::transfer::server::{self, Error, OpenServer};
use super::transfer::wait_reason::WaitReason;
use super::transfer::{AGENT_INFIX, checks};
use crate::circuit_breaker::OptionalTask;
use crate::config::files::LoadedConfig;
use crate::pod::Pod;
use crate::redis::Server;
use crate::redis::error::problem_kind;
use crate::redis::role_connections::RoleConnections;
use audit::Audit;
pub(crate) use outdated_keys::objection_to_return;
pub(crate) use progress::ProgressBoard;

/// Maximum pause between two rounds of a move.
const MAX_PAUSE: Duration = Duration::from_secs(15);

/// Interval between polls and between renewals of the lease.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Carries out the moves in the configuration forever.
pub(crate) async fn carry_out_moves(pod: Arc<Pod>, board: ProgressBoard) {
    let mut config = pod.config.clone();
    let mut running: Vec<(RoleMove, AbortOnDropHandle<()>)> = Vec::new();
    loop {
        config.mark_unchanged();
        let loaded = pod.loaded();
        let moves: Vec<_> = loaded
            .iter()
            .flat_map(|loaded| &loaded.file.moves)
            .collect();
        running.retain(|(known, _)| moves.contains(&known));
        for spec in moves {
            if !running.iter().any(|(known, _)| known == spec) {
                let work = Mover::new(Arc::clone(&pod), board.clone(), spec.clone()).run();
                let span = tracing::info_span!("move", role = spec.role, id = spec.id);
                let task = AbortOnDropHandle::new(tokio::spawn(work.instrument(span)));
                running.push((spec.clone(), task));
            }
        }
        if config.changed().await.is_err() {
            return;
        }
    }
}

/// Result of one pass through the data of a move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Round {
    /// Data has moved, so more may be able to follow at once.
    Moved,
    /// The move waits for pods or workers.
    Idle,
    Done,
}

/// Agent's part in one move.
struct Mover {
    pod: Arc<Pod>,
    board: ProgressBoard,
    spec: RoleMove,
    connections: RoleConnections,
    /// New server and the last renewal, while this agent has the lease.
    lease: Option<(OpenServer, Instant)>,
    /// Progress of all agents together, without the details.
    progress: RoleMoveProgress,
    details: MoveDetails,
    /// For the estimate of the remaining time: start of this round, and the number of jobs that were left then.
    pace: (Instant, u64),
    /// Whether the last audit found something on the old server, and nothing has moved since.
    has_findings: bool,
    /// Keys of a database that the last audit has found without a copy.
    uncopied_keys: Option<BTreeSet<Vec<u8>>>,
    /// Prefixes of the caches that this agent has yet to empty.
    caches: Vec<String>,
    /// Whether the old server is a replica, which takes no marker.
    is_old_server_read_only: bool,
    /// Start of the search for other workers, in milliseconds by the clock of the old server.
    watched_since: Option<u64>,
    /// Reason that the log has last shown. `None` while data moves.
    wait_reason: Option<WaitReason>,
    started: Timestamp,
}

/// Returns the details of a move on which no agent has worked yet.
fn initial_details(spec: &RoleMove) -> MoveDetails {
    MoveDetails {
        is_first_pass: spec.delays_pods(),
        ..MoveDetails::default()
    }
}

impl Mover {
    fn new(pod: Arc<Pod>, board: ProgressBoard, spec: RoleMove) -> Self {
        Self {
            pod,
            board,
            progress: RoleMoveProgress {
                id: spec.id,
                role: spec.role.clone(),
                ..RoleMoveProgress::default()
            },
            caches: spec.emptied.clone(),
            details: initial_details(&spec),
            spec,
            connections: RoleConnections::default(),
            lease: None,
            pace: (Instant::now(), 0),
            has_findings: false,
            uncopied_keys: None,
            is_old_server_read_only: false,
            watched_since: None,
            wait_reason: None,
            started: Timestamp::now(),
        }
    }

    async fn run(mut self) {
        let mut draining = self.pod.draining.subscribe();
        loop {
            let Err(error) = tokio::select! {
                _ = draining.wait_for(|draining| *draining) => {
                    Err(Error::Unable(WaitReason::Draining))
                }
                ended = Box::pin(self.work()) => ended,
            };
            // Each attempt makes the old server copy the large job again.
            let pause = match error {
                Error::TooLarge(..) => MAX_PAUSE,
                _ => POLL_INTERVAL,
            };
            self.log_wait(error.wait_reason());
            match error {
                Error::Unable(_) => {
                    self.board.remove(&self.spec);
                    self.pod.stop_waiting_for(&self.spec);
                }
                Error::LeaseTaken => {}
                error => self.report_error(&error),
            }
            self.release_lease().await;
            sleep(pause).await;
        }
    }

    /// Works on the move until an error occurs, or until this agent must leave the move to another one.
    async fn work(&mut self) -> Result<Infallible, Error> {
        if self.pod.breakers.problem(OptionalTask::Moves).is_some() {
            self.log_wait(WaitReason::Paused);
            self.pod.stop_waiting_for(&self.spec);
        }
        // This agent holds no lease while it is paused, so another agent can continue the move.
        self.pod.breakers.until_resumed(OptionalTask::Moves).await;
        let to = self.connect(&self.spec.to).await?;
        // Record which keys the new server has before waiting for the lease, because the app in this pod is about to
        // write its own keys there.
        let loaded = self.loaded()?;
        let mut foreign_key = None;
        if !self.progress.done {
            foreign_key = Arrival::of_move(&self.spec, &loaded.file)
                .record(&to)
                .await?;
        }
        let held = self.acquire_lease(&to, 0).await;
        self.name_missing_permissions(held, &[&to]).await?;
        if !self.progress.done {
            let role = self.spec.role.clone();
            let id = self.spec.id;
            // Prepare the new server before connecting to the old one, so that these steps also happen if the old
            // server refuses the agent.
            if !self.spec.unused {
                self.note_return(&to).await?;
                if foreign_key.is_none() {
                    self.empty_caches(&to).await?;
                }
            }
            let from = self.connect_to_old_server().await;
            if !self.spec.unused && from.as_ref().is_err_and(Error::is_silence) {
                self.empty_caches(&to).await?;
            }
            let from = from?;
            if self.progress.error.is_none() {
                let from = from.address();
                let to = to.address();
                tracing::info!(role, id, from, to, "moves the data of a role");
                self.publish();
            }
            let breakers = Arc::clone(&self.pod.breakers);
            let moved = breakers
                .run(OptionalTask::Moves, self.transfer(&from, &to))
                .await;
            // An optional move ends if the old server keeps refusing it. `old_server_timeout` recognizes that by the
            // kind of the error, so do not turn that server's refusal into advice about permissions.
            let repairable: &[_] = if self.spec.is_optional {
                &[&to]
            } else {
                &[&to, &from]
            };
            self.name_missing_permissions(moved, repairable).await?;
            self.confirm_end(&from, &to).await?;
            if !self.spec.unused {
                let arrival = Arrival::of_move(&self.spec, &loaded.file);
                arrival.allow_return(&from).await;
            }
            self.finish(&from, &to).await?;
            tracing::info!(
                role,
                id,
                moved = self.progress.moved,
                "moved the data of a role"
            );
        }
        loop {
            self.report_progress();
            self.pause(Duration::ZERO).await?;
        }
    }

    /// Fails if a failover has happened, because the last round may then have read from or written to a former master.
    async fn confirm_end(&mut self, from: &OpenServer, to: &OpenServer) -> Result<(), Error> {
        from.confirm_master().await?;
        if to.master.has_sentinels() {
            let warning = checks::Capacity::read(to).await?.await_replicas(to).await?;
            self.warn(warning);
        }
        Ok(())
    }

    /// Moves the data, in as many rounds as it takes.
    async fn transfer(&mut self, from: &OpenServer, to: &OpenServer) -> Result<(), Error> {
        let data = self.spec.data.clone();
        let mut route = None;
        loop {
            let started = Instant::now();
            let round = match &data {
                MovedData::Jobs { prefix } => {
                    let route = route.get_or_insert_with(|| self.route(from, to, prefix));
                    self.move_jobs(route).await
                }
                MovedData::Keys { patterns } => self.copy_keys(from, to, patterns).await,
                MovedData::Messages { channel } => return self.relay(from, to, channel).await,
            };
            match round {
                Ok(Round::Done) => return Ok(()),
                Ok(Round::Moved) => {
                    self.wait_reason = None;
                    continue;
                }
                Ok(Round::Idle) => {
                    self.log_wait(self.idle_reason());
                    self.progress.error = None;
                    self.publish();
                }
                // Keep the lease: each other agent would fail at the same check.
                Err(error @ (Error::CheckFailed(_) | Error::OwnershipUnclear(..))) => {
                    self.log_wait(WaitReason::CheckFailed);
                    self.report_error(&error);
                }
                Err(error) => return Err(error),
            }
            self.pause(started.elapsed()).await?;
        }
    }

    /// Decides from an audit whether the move is done. Also updates the status: the completed jobs and native schedules
    /// that stay behind, the running jobs that the move waits for, and the number of jobs or keys that are left.
    ///
    /// * Returns `Done` if the audit has found no work on the old server.
    /// * Returns `Idle` if jobs still run there, or if this is the first audit with output since the last progress.
    /// * Fails otherwise: two audits with no progress between them have found keys, and no worker will finish those.
    fn conclude(&mut self, audit: &Audit, from: &OpenServer) -> Result<Round, Error> {
        let from = from.address();
        self.details.completed = audit.completed;
        self.details.native_schedules = audit.native_schedules;
        let running = audit.running.text();
        self.details.awaited = running.map(|jobs| format!("jobs that still run on {from}: {jobs}"));
        if audit.blocking_keys() == 0 {
            return Ok(Round::Done);
        }
        // People read `left` as a number of jobs, so unknown keys are not added to jobs. Without jobs they do count,
        // because the operator takes 0 to mean that the old server has no data. A move of keys finds only unknown keys.
        let jobs = audit.running.count() + audit.unfinished.count();
        self.progress.left = if jobs > 0 {
            jobs
        } else {
            audit.unknown.count()
        };
        // The next round may still move what an audit finds, such as a job that has just stalled.
        let is_first_finding = !self.has_findings;
        self.has_findings = true;
        if is_first_finding || audit.running.count() > 0 {
            return Ok(Round::Idle);
        }

        if let Some(keys) = audit.unfinished.text() {
            return Err(Error::CheckFailed(format!(
                "{from} has unfinished jobs that are in no list of their queue, or whose parent is \
                 in none: {keys}; copy them yourself if you need them, and delete them there"
            )));
        }
        let keys = audit.unknown.text().unwrap_or_default();
        Err(if matches!(self.spec.data, MovedData::Jobs { .. }) {
            let reason = format!("{from} still has keys that belong to no job: {keys}");
            Error::OwnershipUnclear(Doubt::OtherKeys, reason)
        } else {
            Error::CheckFailed(format!(
                "{from} has keys without a copy: {keys}; copy them yourself if you need them, and \
                 delete them there"
            ))
        })
    }

    /// If the move is done, finds the queues that stay behind, and removes the marker key from the new server.
    ///
    /// Callers skip this if both addresses lead to one server. Nothing stays behind then, and another agent may be
    /// about to read the marker.
    async fn end_round(
        &mut self,
        from: &OpenServer,
        to: &OpenServer,
        round: Round,
    ) -> Result<Round, Error> {
        if round == Round::Done {
            self.find_other_queues(from).await?;
            to.query::<()>(&server::command("UNLINK", self.key("mark")))
                .await?;
        }
        Ok(round)
    }

    /// If one of `servers` has refused a command without naming it, as Redis 7.0 does in a script, returns an error
    /// that lists the missing permissions, such as `+lpush`. Otherwise returns `result`.
    async fn name_missing_permissions(
        &self,
        result: Result<(), Error>,
        servers: &[&OpenServer],
    ) -> Result<(), Error> {
        if let Err(Error::Refused(address, _)) = &result
            && let Some(server) = servers.iter().find(|server| server.address() == *address)
        {
            checks::check_commands(server, &self.key("scratch")).await?;
        }
        result
    }

    fn loaded(&self) -> Result<Arc<LoadedConfig>, Error> {
        self.pod
            .loaded()
            .ok_or(Error::Unable(WaitReason::NoConfiguration))
    }

    fn server(&self, client: &RedisClient) -> Result<Server, Error> {
        let loaded = self.loaded()?;
        // Only pods of the newest revision have the passwords of both servers.
        let server = loaded.app_redis.server(client, &self.spec.role);
        server.map_err(|problem| {
            Error::Unable(WaitReason::MissingSecret(problem.message.to_string()))
        })
    }

    async fn connect(&self, client: &RedisClient) -> Result<OpenServer, Error> {
        OpenServer::connect(self.server(client)?, &self.connections).await
    }

    async fn connect_to_old_server(&mut self) -> Result<OpenServer, Error> {
        self.is_old_server_read_only = false;
        let from = &self.spec.from;
        match self.connect(from).await {
            // After the rollout, only new pods are left. If this pod lacks the Secret of the old server, no other pod
            // has it either.
            Err(Error::Unable(WaitReason::MissingSecret(problem))) if !self.spec.rolling => {
                let from = from.server();
                Err(Error::CheckFailed(format!(
                    "a Secret of {from} is gone ({problem}): restore it"
                )))
            }
            Err(Error::NoConnection(_, error))
                if self.spec.is_optional && error.kind == ErrorKind::ReadOnly =>
            {
                self.is_old_server_read_only = true;
                OpenServer::connect_to_read(self.server(from)?).await
            }
            connected => connected,
        }
    }

    /// Waits four times as long as the `work` took, within limits, to leave most of the servers' time to the app.
    async fn pause(&mut self, work: Duration) -> Result<(), Error> {
        let end = Instant::now() + (work * 4).clamp(POLL_INTERVAL, MAX_PAUSE);
        while Instant::now() < end {
            sleep(POLL_INTERVAL).await;
            self.renew_lease().await?;
        }
        Ok(())
    }

    /// Records how many jobs or keys the move has moved so far.
    fn record_moved(&mut self, moved: u64) {
        let new = moved.saturating_sub(self.progress.moved);
        self.pod.metrics.moved.inc_by(new);
        self.progress.moved = moved;
        if new > 0 {
            self.report_progress();
        }
    }

    /// Clears whatever has stopped the move before, and publishes its progress.
    fn report_progress(&mut self) {
        self.progress.error = None;
        self.details.awaited = None;
        self.has_findings = false;
        self.publish();
    }

    fn report_error(&mut self, error: &Error) {
        self.details.doubt = match error {
            Error::OwnershipUnclear(doubt, _) => Some(doubt.clone()),
            _ => None,
        };
        let known = self.details.old_server_lost_at;
        let known = known.filter(|_| self.progress.error.is_some());
        self.details.old_server_lost_at = self
            .old_server_timeout(error)
            .and_then(|timeout| known.or(Timestamp::now().checked_add(timeout).ok()));

        // New pods outwait a restart of a server, as a switchover does. Other errors may need a person, and the app
        // must not stay down until then.
        let dead_at = self
            .details
            .old_server_lost_at
            .unwrap_or(self.started + DEAD_AFTER);
        if !error.may_be_restart() || Timestamp::now() >= dead_at {
            self.details.is_first_pass = false;
        }

        let error = error.to_string();
        if self.progress.error.as_ref() != Some(&error) {
            let RoleMove { role, id, .. } = &self.spec;
            tracing::warn!(role, id, error, "cannot move the data of a role");
        }
        self.progress.error = Some(error);
        self.details.seconds_left = None;
        self.publish();
    }

    /// Returns how long this error may last before the old server counts as lost. `None` if it has another cause.
    fn old_server_timeout(&self, error: &Error) -> Option<SignedDuration> {
        let old = match self.server(&self.spec.from) {
            Ok(old) => old.address(),
            Err(Error::Unable(WaitReason::MissingSecret(_))) if !self.spec.rolling => {
                return refusal_timeout(ProblemKind::MissingSecret);
            }
            Err(_) => return None,
        };
        match error {
            Error::NoConnection(address, error) if *address == old => {
                Some(refusal_timeout(problem_kind(error.kind)).unwrap_or(DEAD_AFTER))
            }
            Error::Refused(address, _) | Error::CommandDenied(address, _) if *address == old => {
                Some(DEAD_AFTER)
            }
            _ => None,
        }
    }

    /// Keeps a warning until the move ends, because it concerns the jobs that have moved in the meantime.
    fn warn(&mut self, warning: Option<String>) {
        if warning.is_some() && self.details.warning.is_none() {
            let RoleMove { role, id, .. } = &self.spec;
            tracing::warn!(role, id, warning, "moves the data of a role with a warning");
            self.details.warning = warning;
        }
    }

    fn report(&self) -> RoleMoveProgress {
        RoleMoveProgress {
            details: Some(self.details.clone()),
            ..self.progress.clone()
        }
    }

    fn publish(&self) {
        self.board.publish(self.report());
        if self.progress.done || !self.details.is_first_pass {
            self.pod.stop_waiting_for(&self.spec);
        }
    }

    /// Returns a key of this move.
    fn key(&self, name: &str) -> String {
        self.key_of_move(self.spec.id, name)
    }

    fn key_of_move(&self, id: u64, name: &str) -> String {
        format!("{}{AGENT_INFIX}move:{id}:{name}", self.key_start())
    }

    /// Returns the prefix of the app's keys. The move's own keys start with it too, because an access control list may
    /// allow no other keys.
    fn key_start(&self) -> String {
        match &self.spec.data {
            MovedData::Jobs { prefix } => format!("{prefix}:"),
            MovedData::Keys { patterns } => {
                let first = patterns.first().or(self.spec.emptied.first());
                let pattern = first.map_or("", String::as_str);
                pattern
                    .split(['*', '?', '[', '\\'])
                    .next()
                    .unwrap_or_default()
                    .to_owned()
            }
            MovedData::Messages { channel } => channel.clone(),
        }
    }
}
