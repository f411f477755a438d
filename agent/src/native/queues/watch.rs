//! The leader's duty for the queues: it finds them, handles requests for failed jobs, and removes old jobs.
//!
//! One count cannot show that a queue is stuck or keeps failing. So the leader also records since when each of these
//! conditions holds, and warns after some minutes.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use cabloy_model::job_request::JobReceipt;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::queue_report::{QueueCounts, QueueReport, StallingJob};
use cabloy_redlock::ErrorKind;
use jiff::Timestamp;

use super::CountError;
use super::backlog::stuck_and_failing::{failing_warnings, stuck_warning};
use super::backlog::{self, Queue};
use super::count_limit::Coverage;
use super::endpoint::QueueCache;
use super::job_requests::JobRequests;
use super::job_retention::remove_old_jobs;
use super::serial_locks::locked_queues;
use super::store::{EMPTY, Purpose, QueueStore, SEARCHED};
use crate::bullmq::finder::QueueFinder;
use crate::bullmq::queue_state::EventSummaries;
use crate::circuit_breaker::OptionalTask;
use crate::config::files::LoadedConfig;
use crate::limits;
use crate::native::role_client::RoleError;
use crate::native::takeovers;
use crate::pod::Pod;
use crate::pod::duty::{Duty, Next, Report, Round};
use crate::redis::role_connections::RoleConnections;

/// Interval between two rounds while the queues are not known, or a request has jobs left.
const SHORT_INTERVAL: Duration = Duration::from_secs(1);

/// Maximum number of warnings about stuck or failing queues.
const MAX_WARNINGS: usize = 20;

/// Duty that watches the queues.
pub(crate) struct QueueWatch {
    connections: Arc<RoleConnections>,
    event_summaries: Arc<EventSummaries>,
}

impl QueueWatch {
    pub(crate) fn new(pod: &Pod, cache: &QueueCache) -> Self {
        Self {
            connections: Arc::clone(&pod.connections),
            event_summaries: Arc::clone(&cache.event_summaries),
        }
    }
}

/// What the leader shows about the queues.
#[derive(Clone, Debug, Default)]
pub(crate) struct QueueOutput {
    /// `None` while the queues are unknown.
    pub counts: Option<Arc<[QueueCounts]>>,
    pub job_receipts: Vec<JobReceipt>,
}

impl QueueOutput {
    /// Returns the jobs that keep stalling, by the path of their problem.
    pub(crate) fn stalling_jobs(&self) -> BTreeMap<String, StallingJob> {
        self.counts
            .iter()
            .flat_map(|counts| counts.iter())
            .filter_map(|queue| Some((queue.path(), queue.stalling.clone()?)))
            .take(MAX_WARNINGS)
            .collect()
    }

    /// Returns the queues in which jobs or attempts have failed in the last hour, the newest failure first.
    pub(crate) fn with_failures(&self) -> Vec<QueueCounts> {
        let mut queues: Vec<_> = self
            .counts
            .iter()
            .flat_map(|counts| counts.iter())
            .filter(|queue| queue.last_failure.is_some())
            .collect();
        queues.sort_by_key(|queue| Reverse(&queue.last_failure));
        queues.into_iter().take(MAX_WARNINGS).cloned().collect()
    }
}

/// What the duty remembers between its rounds.
#[derive(Debug, Default)]
pub(crate) struct WatchState {
    /// Address of the server and prefix of the keys that `finder` searches.
    keyspace: Option<(String, String)>,
    finder: QueueFinder,
    last_round_failed: bool,
    requests: JobRequests,
}

impl Duty for QueueWatch {
    const TASK: OptionalTask = OptionalTask::Queues;
    const INTERVAL: Duration = Duration::from_secs(10);
    type Output = QueueOutput;
    type TermState = WatchState;

    async fn round(
        &mut self,
        state: &mut Self::TermState,
        round: Round<'_>,
    ) -> Report<QueueOutput> {
        let last_round_failed = std::mem::take(&mut state.last_round_failed);
        match poll(self, round.loaded, state, round.term.time()).await {
            Ok(report) => report,
            Err(CountError::NotWatched) => Next::AfterEdit.into(),
            Err(CountError::NotSearched) => Next::Within(SHORT_INTERVAL).into(),
            Err(error) => {
                state.last_round_failed = true;
                let mut report = Report::default();
                // A single error may be a failover, or an edit of the role.
                if last_round_failed {
                    let problem = queue_problem(round.loaded, "counted", &error);
                    report.problems.push(problem);
                } else {
                    tracing::debug!(%error, "cannot count the jobs; a second failure is reported");
                }
                report
            }
        }
    }
}

/// Does one round. Returns the counts of all queues, summed over their tenants, and their problems.
async fn poll(
    watch: &QueueWatch,
    loaded: &LoadedConfig,
    state: &mut WatchState,
    now: Timestamp,
) -> Result<Report<QueueOutput>, CountError> {
    let framework = loaded.file.app.framework;
    let connections = &watch.connections;
    let mut store = QueueStore::open(connections, loaded).await?;

    // Handle an error of the search later. A full server refuses to store new names, but the known queues can still be
    // counted.
    let searched = continue_search(state, &mut store, loaded).await;
    let (mut queues, coverage) = match store.count(Purpose::Watch, &watch.event_summaries).await {
        Ok(counted) => counted,
        Err(error) => {
            // A failed search comes first, because it may be why the hash has no names.
            searched?;
            return Err(error);
        }
    };

    let locked = locked_queues(connections, loaded, &queues).await;
    let saved = update_conditions(&mut store, &mut queues, &locked, now).await;
    let by_tenant = false;
    let totals = QueueReport::new(backlog::evaluate(&queues, framework, now), by_tenant).queues;
    let mut problems = warnings(&store, &queues, &totals, now);
    problems.extend(takeovers::problems(
        &loaded.file.schedules,
        state.finder.names().iter(),
    ));

    let requested = state.requests.carry_out(&mut store, now).await;
    let removed = remove_old_jobs(&mut store, state.finder.names(), &queues, loaded).await;

    if coverage != Coverage::All {
        let error = CountError::TooMany(limits::counted_queues());
        problems.push(queue_problem(loaded, "counted", &error));
    }
    for (verb, result) in [
        ("watched", searched.and(saved)),
        ("retried, removed or cancelled", requested),
        ("removed", removed),
    ] {
        if let Err(error) = result {
            problems.push(queue_problem(loaded, verb, &error));
        }
    }
    // The operator's receipts stay in the status, where `cabloy remove` reads its result.
    let stored = loaded.file.operator_state.job_receipts.iter().cloned();
    Ok(Report {
        output: QueueOutput {
            counts: Some(totals.into()),
            job_receipts: state.requests.receipts().chain(stored).collect(),
        },
        problems,
        next: if state.requests.has_jobs_left() {
            Next::Within(SHORT_INTERVAL)
        } else {
            Next::AfterInterval
        },
    })
}

/// Continues the search for queues, and brings their names in the hash up to date.
async fn continue_search(
    state: &mut WatchState,
    store: &mut QueueStore<'_>,
    loaded: &LoadedConfig,
) -> Result<(), CountError> {
    let prefix = &store.config.prefix;
    let keyspace = Some((store.client.server.address(), prefix.clone()));
    if state.keyspace != keyspace {
        tracing::debug!(
            server = store.client.server.name,
            prefix,
            "searching for queues"
        );
        state.finder = QueueFinder::of_all(prefix).dropping_gone();
        state.keyspace = keyspace;
    }
    let finder = &mut state.finder;
    // Search faster during a move, because it brings queues of tenants that no process has started on this server.
    if !loaded.file.moves.is_empty() {
        finder.hurry();
    }
    let searched = finder.search(&mut store.client.connection).await;
    if let Err(error) = searched {
        let failure = store.error(&error);
        // Store the error in the hash, so that other agents do not take its names for a complete list of the queues.
        if limits::is_exceeded(&error) {
            let mut mark = redis::pipe();
            mark.hset(store.key(), SEARCHED, failure.to_string());
            store.write(&mark).await?;
        }
        return Err(failure);
    }

    let mut stored = store.entries().await?;
    let mut changes = redis::pipe();
    for name in finder.names() {
        if stored.remove(name).is_none() {
            changes.hset(store.key(), name, EMPTY).ignore();
        }
    }
    // Only a complete search shows that the remaining queues are gone.
    if finder.is_complete() {
        if stored.remove(SEARCHED).as_deref() != Some(EMPTY) {
            changes.hset(store.key(), SEARCHED, EMPTY).ignore();
        }
        for gone in stored.keys() {
            changes.hdel(store.key(), gone).ignore();
        }
    }
    store.write(&changes).await
}

/// Updates the conditions of each queue, and saves those that have changed.
async fn update_conditions(
    store: &mut QueueStore<'_>,
    queues: &mut [Queue],
    locked: &BTreeSet<String>,
    now: Timestamp,
) -> Result<(), CountError> {
    let mut changes = redis::pipe();
    for queue in queues {
        let is_locked = locked.contains(&queue.name);
        let conditions = queue.next_conditions(is_locked, now);
        if conditions != queue.conditions {
            let text = serde_json::json!(conditions).to_string();
            changes.hset(store.key(), &queue.name, text).ignore();
            queue.conditions = conditions;
        }
    }
    store.write(&changes).await
}

/// Returns the problems of queues and of single jobs. `totals` has their counts, summed over the tenants.
fn warnings(
    store: &QueueStore<'_>,
    queues: &[Queue],
    totals: &[QueueCounts],
    now: Timestamp,
) -> Vec<Problem> {
    let framework = store.framework;
    let stuck = totals
        .iter()
        .filter_map(|queue| stuck_warning(queue, framework));
    // Native schedules have their own states, which show their failures.
    let job_queues = queues
        .iter()
        .filter(|queue| !store.is_schedule_queue(&queue.name));
    let failing = failing_warnings(job_queues, framework, now);
    let stalling = totals.iter().filter_map(QueueCounts::stalling_warning);
    let long = totals.iter().filter_map(QueueCounts::long_job_hint);

    let mut warnings: Vec<_> = stalling
        .chain(stuck)
        .chain(failing)
        .chain(long)
        .take(MAX_WARNINGS)
        .collect();
    warnings.sort();
    warnings
}

/// Returns the problem "the jobs cannot be {verb}".
fn queue_problem(loaded: &LoadedConfig, verb: &str, error: &CountError) -> Problem {
    let kind = match error {
        CountError::Role(RoleError::Redis { error, .. }) => Some(error.kind),
        _ => None,
    };
    let is_refused = matches!(kind, Some(ErrorKind::NoPermission | ErrorKind::Protocol));
    let is_optional = matches!(&loaded.file.queues, Some(queues) if queues.optional);
    let fix = if kind == Some(ErrorKind::NoPermission) {
        ": allow it for the Redis user, or write queues: {watch: false}"
    } else {
        ""
    };
    Problem {
        reason: if is_refused && is_optional {
            ProblemKind::QueuesNotCounted
        } else {
            ProblemKind::QueuesUnknown
        },
        message: format!("the jobs cannot be {verb}: {error}{fix}").into(),
        path: Some("queues".to_owned()),
    }
}
