//! The leader's duty for the native schedules, which are repeatable jobs of `BullMQ`.
//!
//! Nobody sees whether such a schedule fails. So each poll reads the schedules of all tenants, and updates their
//! `results`. It also removes old jobs, because `CabloyJS` keeps all of them. The resource and `/status` call this duty
//! the guard.
//!
//! `event_wait` delays the next poll until something happens, except during a `recent_move` of the queues.

mod event_wait;
mod recent_move;
mod session;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use cabloy_engine::startup::RuntimeEnvironment;
use cabloy_model::files::agent_config::{AgentFile, Guard as GuardConfig};
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::agent_status::{GuardStatus, ScheduleStatus};
use jiff::{SignedDuration, Timestamp};
use prometheus_client::metrics::counter::Counter;
use tokio::time::Instant;

use self::recent_move::RecentMove;
use self::session::WatchSession;
use super::results::{self, PollContext};
use super::role_client::RoleClient;
use super::schedule_error::{QueueError, ScheduleError};
use super::schedules::store::Keys;
use super::takeovers;
use crate::app::processes::Processes;
use crate::circuit_breaker::OptionalTask;
use crate::pod::Pod;
use crate::pod::duty::{Duty, Next, Report, Round};
use crate::pod::history::HistoryLog;
use crate::redis::keyspace_owners::Owners;
use crate::redis::role_connections::RoleConnections;

/// Each schedule of each tenant adds this to the pause between polls. It limits the load on Redis.
const INTERVAL_PER_SCHEDULE: Duration = Duration::from_millis(1);

/// Maximum interval between polls.
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(15);

/// Time after a tick during which [`next_tick`] reports it unchanged. The next poll usually comes within this time.
const USUAL_POLL_AGE: SignedDuration = SignedDuration::from_secs(5);

/// Maximum age of a poll that [`next_tick`] makes up for. An older poll is no evidence that ticks still run.
const MAX_POLL_AGE: Duration = Duration::from_mins(5);

/// Delay after a poll has found more than fits into memory. Each such poll reads up to the limit.
const TOO_LARGE_PAUSE: Duration = Duration::from_mins(1);

/// What the watch shows in `/status`. Each part is `None` while it is unknown.
#[derive(Clone, Debug, Default)]
pub(crate) struct WatchOutput {
    pub status: Option<GuardStatus>,
    /// With the start of the poll that has read them.
    schedules: Option<(Instant, Arc<[ScheduleStatus]>)>,
}

impl WatchOutput {
    /// Returns the native schedules as they are reported at `now`.
    pub(crate) fn schedules(&self, now: Timestamp) -> Option<Vec<ScheduleStatus>> {
        let (read_at, schedules) = self.schedules.as_ref()?;
        let mut schedules = schedules.to_vec();
        for schedule in &mut schedules {
            schedule.next = schedule
                .next
                .map(|next| next_tick(next, read_at.elapsed(), now));
        }
        Some(schedules)
    }
}

/// Returns the `next` tick to report, given the `age` of the poll that has read it.
///
/// Readers of the status call a schedule overdue if its next tick is long past. But a tick that has passed since the
/// last poll has probably run. So this moves the tick forward by the age of the poll. If the tick really waits, the
/// next poll shows that.
fn next_tick(next: Timestamp, age: Duration, now: Timestamp) -> Timestamp {
    if now.duration_since(next) < USUAL_POLL_AGE {
        return next;
    }
    let shifted = next.checked_add(age.min(MAX_POLL_AGE));
    shifted.map_or(next, |shifted| shifted.min(now))
}

/// Duty that watches the native schedules.
pub(crate) struct ScheduleWatch {
    connections: Arc<RoleConnections>,
    environment: RuntimeEnvironment,
    trimmed: Counter,
    history: Arc<HistoryLog>,
    processes: tokio::sync::watch::Receiver<Processes>,
    recent_move: RecentMove,
}

impl Duty for ScheduleWatch {
    const TASK: OptionalTask = OptionalTask::Watch;
    const INTERVAL: Duration = Duration::from_secs(1);
    const NEEDS_READY_POD: bool = false;
    type Output = WatchOutput;
    type TermState = Option<WatchSession>;

    async fn round(
        &mut self,
        session: &mut Self::TermState,
        round: Round<'_>,
    ) -> Report<WatchOutput> {
        let Some(config) = &round.loaded.file.guard else {
            *session = None;
            return Next::AfterEdit.into();
        };
        self.recent_move
            .observe(&round.loaded.file.moves, &config.role);
        match self.connect_and_poll(config, session, round).await {
            Ok(report) => report,
            Err(error) => {
                tracing::warn!(reason = error.reason(), %error, "native schedules are not watched");
                // The state may be out of date when the server is available again.
                *session = None;
                not_watched(&error)
            }
        }
    }

    async fn wait_for_work(session: &mut Self::TermState) {
        if let Some(session) = session {
            Box::pin(session.events.wait()).await;
        }
    }
}

impl ScheduleWatch {
    pub(crate) fn new(pod: &Pod) -> Self {
        Self {
            connections: Arc::clone(&pod.connections),
            environment: pod.identity.environment.clone(),
            trimmed: pod.metrics.native_trimmed.clone(),
            history: Arc::clone(&pod.history),
            processes: pod.processes.subscribe(),
            recent_move: RecentMove::default(),
        }
    }

    async fn connect_and_poll(
        &self,
        config: &GuardConfig,
        slot: &mut Option<WatchSession>,
        round: Round<'_>,
    ) -> Result<Report<WatchOutput>, ScheduleError> {
        let mut client = RoleClient::open(&self.connections, round.loaded, &config.role).await?;
        let polled = self.poll(&mut client, config, slot, round).await;
        polled.map_err(|error| error.with_server(&client))
    }

    /// Reads the queues, removes old jobs, and reads the results.
    async fn poll(
        &self,
        client: &mut RoleClient<'_>,
        config: &GuardConfig,
        slot: &mut Option<WatchSession>,
        round: Round<'_>,
    ) -> Result<Report<WatchOutput>, QueueError> {
        let file = &round.loaded.file;
        let connection = &mut client.connection;
        let keys = Keys::new(config, file.app.framework);

        // If two installations use the same queues, only the older one watches them. Their two leaders would otherwise
        // overwrite each other's state, and end each other's terms with their fencing tokens.
        let owners = Owners::read(connection, &keys.root(), file).await?;
        if let Some(other) = owners.active().find(|other| owners.is_older(other)) {
            return Err(QueueError::Shared(other.to_string()));
        }
        if let Some(partner) = owners.guarding_partner() {
            *slot = None;
            return Ok(guarded_by_partner(&partner.cluster));
        }

        let newest = &newest_revisions(file, &self.environment);
        // A session with other keys is freed before the new one loads, because both may be large.
        let current = slot.take().filter(|session| session.keys == keys);
        let session = match current {
            Some(session) => session,
            None => WatchSession::load(connection, keys, round.term.token()).await?,
        };
        let session = slot.insert(session);
        session.events.cancel();

        let read_at = Instant::now();
        let snapshot = &session.observe(connection).await?;
        if let Some(higher_token) = session.save(connection).await? {
            tracing::debug!(
                higher_token,
                "the state is not saved: a newer leader has written"
            );
            round.elector.raise_min_token(higher_token);
            return Ok(Next::InNextTerm.into());
        }

        if let Some(history) = config.history {
            if let Some(other) = owners.any_active() {
                tracing::trace!(%other, "keeps old jobs: they may belong to another installation");
            } else {
                session
                    .trim_if_due(connection, history, &self.trimmed)
                    .await?;
            }
        }

        let status = session.status(snapshot, newest);
        let process = self.processes.borrow().reports.values().next().cloned();
        let context = PollContext {
            file,
            app_redis: &round.loaded.app_redis,
            server: client.server,
            requests: &config.requests,
            keys: &session.keys,
            snapshot,
            state: &session.state,
            has_several_workloads: newest.len() > 1,
            process,
            history: &self.history,
            token: round.term.token(),
            move_start: self.recent_move.start(),
        };
        let results = results::watch(&mut session.results, connection, &context, round);
        let results = Box::pin(results).await?;
        // Wait for events only outside a rollout and a move. The end of an old pod, and an event on the other server of
        // a move, add nothing to the streams that would end the wait.
        if !status.rolling && context.move_start.is_none() {
            session
                .events
                .plan(client.server, &session.keys, snapshot, &results.schedules);
        }

        let mut problems = results.problems;
        // If the queues are watched, their duty reports these problems, because it also runs without the guard.
        if file.queues.is_none() {
            problems.extend(takeovers::problems(&file.schedules, snapshot.queues.keys()));
        }
        Ok(Report {
            next: next_poll(&status),
            problems,
            output: WatchOutput {
                status: Some(status),
                schedules: Some((read_at, results.schedules.into())),
            },
        })
    }
}

/// Returns the newest revision of each workload.
fn newest_revisions(file: &AgentFile, environment: &RuntimeEnvironment) -> BTreeSet<String> {
    let mut newest: BTreeSet<_> = file
        .revisions
        .iter()
        .filter(|(_, revision)| !revision.outdated)
        .map(|(hash, _)| hash.clone())
        .collect();
    if newest.is_empty() {
        // Outside Kubernetes, the configuration does not describe revisions.
        newest.insert(environment.hash().to_owned());
    }
    newest
}

fn next_poll(status: &GuardStatus) -> Next {
    let schedules = u32::try_from(status.schedules).unwrap_or(u32::MAX);
    Next::NotBefore((INTERVAL_PER_SCHEDULE * schedules).min(MAX_POLL_INTERVAL))
}

fn guarded_by_partner(partner: &str) -> Report<WatchOutput> {
    Report {
        problems: vec![Problem {
            reason: ProblemKind::NotWatched,
            message: format!(
                "CabloyCluster {partner} guards the native schedules, which both share"
            )
            .into(),
            path: None,
        }],
        ..Report::default()
    }
}

fn not_watched(error: &ScheduleError) -> Report<WatchOutput> {
    let next = match error {
        ScheduleError::TooLarge(_) => Next::NotBefore(TOO_LARGE_PAUSE),
        _ => Next::AfterInterval,
    };
    Report {
        next,
        problems: vec![Problem {
            reason: ProblemKind::NotGuarded,
            message: format!("native schedules are not watched: {error}").into(),
            path: None,
        }],
        ..Report::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_age_of_a_poll_is_no_delay_of_a_tick() {
        let now = Timestamp::from_second(10_000).unwrap();
        for (late, age, reported, case) in [
            (-20, 50, -20, "the tick is ahead"),
            (2, 3, 2, "the usual poll"),
            (45, 60, 0, "a slow poll"),
            (100, 10, 90, "the clock of Redis is behind"),
            (400, 400, 100, "the watch hangs"),
        ] {
            let next = now - SignedDuration::from_secs(late);
            let next = next_tick(next, Duration::from_secs(age), now);
            assert_eq!(now.duration_since(next).as_secs(), reported, "{case}");
        }
    }
}
