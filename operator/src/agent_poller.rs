//! Polls `/status` of some agents.
//!
//! Reconciliations use the last answers. If an answer changes in more than its ticks, the poller triggers a
//! reconciliation at once.

mod poll_queue;

use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::Arc,
    time::{Duration, Instant},
};

use cabloy_model::{
    agent_token::{AgentToken, TOKEN_HEADER},
    files::agent_config::AgentFile,
    problem::Source,
    reports::agent_status::{AgentStatus, MAX_RESULTS, ScheduleStatus},
    switchover::{Delay, SwitchoverProgress},
    syntax::foreign_text::ForeignText,
};
use cabloy_plan::{AgentPod, PollResult, StoredCluster};
use futures::StreamExt as _;
use http_body_util::{BodyExt as _, Empty, Limited};
use hyper::{Request, StatusCode, body::Bytes};
use hyper_util::{client::legacy::Client, rt::TokioExecutor};
use k8s_openapi::api::core::v1::Pod;
use kube::runtime::reflector::{ObjectRef, Store};
use parking_lot::Mutex;
use rand::RngExt as _;
use tokio::{
    sync::{Notify, Semaphore},
    task::JoinSet,
};
use tracing::{Instrument as _, Span};

use self::poll_queue::{PollQueue, leading_token};
use crate::{logging, permits::Permits, poll_target::Target, watches::PackedStore};

const POLL_TIMEOUT: Duration = Duration::from_secs(1);

/// Maximum number of concurrent polls.
const MAX_CONCURRENT_POLLS: usize = 32;

/// Maximum number of concurrent polls in one namespace, so that no namespace delays the others.
const MAX_CONCURRENT_POLLS_PER_NAMESPACE: usize = 8;

/// Interval between two checks for due polls.
const DUE_CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// Minimum interval between two selections of the agents to poll. Each selection sorts all pods.
const MIN_SELECT_INTERVAL: Duration = Duration::from_secs(1);

/// Maximum interval between two selections, because an answer may name a new leader.
const MAX_SELECT_INTERVAL: Duration = Duration::from_secs(5);

/// Interval between two selections for each pod, so that large fleets take little CPU time.
const SELECT_INTERVAL_PER_POD: Duration = Duration::from_micros(500);

/// Maximum length of an answer.
const MAX_RESPONSE_BYTES: usize = 64 << 10;

/// Maximum length of the leader's answer. 500 schedules with 10 results each need about 1 MiB.
const MAX_LEADER_RESPONSE_BYTES: usize = 4 << 20;

/// Maximum length of a stored answer. 500 schedules that fail with long Chinese messages need about 800 KiB.
const MAX_SUMMARY_BYTES: usize = 1 << 20;

/// Limits how many long answers are read at the same time.
static LONG_RESPONSES: Semaphore = Semaphore::const_new(2);

/// Maximum length of a text in a stored answer.
const MAX_TEXT: usize = 1_000;

/// Maximum length of a list in a stored answer. A resource has at most 500 schedules.
const MAX_ITEMS: usize = 500;

/// Polls agents, and stores their last answers.
#[derive(Clone, Default)]
pub struct AgentPoller {
    queue: Arc<Mutex<PollQueue>>,
    pods_changed: Arc<Notify>,
}

impl AgentPoller {
    /// Returns the last results of the polled agents in `pods`, by UID of the pod.
    #[must_use]
    pub fn results(&self, pods: &[AgentPod]) -> BTreeMap<String, PollResult> {
        let queue = self.queue.lock();
        let result = |pod: &AgentPod| Some((pod.uid.clone(), queue.result(&pod.uid)?));
        pods.iter().filter_map(result).collect()
    }

    /// Returns the last answer of the agent that leads a resource.
    #[must_use]
    pub fn leader(&self, namespace: &str, cluster: &str) -> Option<Arc<AgentStatus>> {
        self.queue
            .lock()
            .leader(&(namespace.to_owned(), cluster.to_owned()))
    }

    /// Selects the agents to poll again soon, because pods have changed.
    pub fn wake(&self) {
        self.pods_changed.notify_one();
    }

    /// Polls the agents of all these pods at once.
    pub async fn poll_now(
        &self,
        pods: &[AgentPod],
        file: Option<&AgentFile>,
    ) -> BTreeMap<String, PollResult> {
        let token = file.and_then(|file| file.agent_token.as_ref());
        let polls: Vec<_> = pods
            .iter()
            .filter_map(|pod| {
                Some((
                    pod.uid.clone(),
                    pod.address()?,
                    tracing::info_span!("poll", pod = pod.name),
                ))
            })
            .collect();
        let polls = polls.into_iter().map(|(uid, address, span)| {
            async move {
                let result = match poll(address, token).await {
                    Ok(status) => PollResult::Answered(Arc::new(status)),
                    Err(error) => {
                        if logging::is_new((&uid, &error)) {
                            let text: ForeignText = ForeignText::new(&error);
                            tracing::debug!(error = %text, "the poll has failed");
                        }
                        PollResult::Failed(error)
                    }
                };
                (uid, result)
            }
            .instrument(span)
        });
        futures::stream::iter(polls)
            .buffer_unordered(MAX_CONCURRENT_POLLS)
            .collect()
            .await
    }

    /// Polls forever.
    ///
    /// Calls `on_change` with namespace and name of each resource whose agents report a relevant change.
    pub async fn run(
        self,
        pods: PackedStore<Pod, Target>,
        resources: Store<StoredCluster>,
        on_change: impl Fn(&str, &str) + Send + Sync + 'static,
    ) {
        let on_change = Arc::new(on_change);
        let permits = Arc::new(Permits::new(
            MAX_CONCURRENT_POLLS,
            MAX_CONCURRENT_POLLS_PER_NAMESPACE,
        ));
        let mut polls = JoinSet::new();
        let mut clock = tokio::time::interval(DUE_CHECK_INTERVAL);
        clock.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        let mut selected_at: Option<Instant> = None;
        let mut pods_changed = true;
        loop {
            tokio::select! {
                _ = clock.tick() => {}
                () = self.pods_changed.notified(), if !pods_changed => pods_changed = true,
            }
            while let Some(finished) = polls.try_join_next() {
                if let Err(error) = finished {
                    tracing::warn!(%error, "a poll has panicked");
                }
            }

            let wait = if pods_changed {
                let count = u32::try_from(pods.count()).unwrap_or(u32::MAX);
                (SELECT_INTERVAL_PER_POD * count).clamp(MIN_SELECT_INTERVAL, MAX_SELECT_INTERVAL)
            } else {
                MAX_SELECT_INTERVAL
            };
            if selected_at.is_none_or(|selected_at| selected_at.elapsed() >= wait) {
                let targets = pods.summaries();
                self.queue.lock().select(targets, Instant::now());
                selected_at = Some(Instant::now());
                pods_changed = false;
            }

            let now = Instant::now();
            let (lost, due) = {
                let mut queue = self.queue.lock();
                (queue.expire_leaders(now), queue.take_due(now))
            };
            for (namespace, cluster) in lost {
                tracing::debug!(
                    namespace,
                    cluster,
                    "no agent reports that it leads any more"
                );
                on_change(&namespace, &cluster);
            }
            for target in due {
                let agents = self.clone();
                let on_change = on_change.clone();
                let span = poll_span(&target);
                let token = token_of(&target, &resources);
                let permits = Arc::clone(&permits);
                let task = async move {
                    // Thousands of polls may wait, so each takes its memory only when it starts.
                    let work = async { Box::pin(poll(target.address, token.as_ref())).await };
                    let answer = permits.run(&target.cluster.0, work).await;
                    let jitter = rand::rng().random_range(0.8..1.2);
                    let now = Instant::now();
                    let has_changed = agents.queue.lock().record(&target, answer, now, jitter);
                    if has_changed {
                        let (namespace, cluster) = &target.cluster;
                        on_change(namespace, cluster);
                    }
                };
                polls.spawn(task.instrument(span));
            }
        }
    }
}

/// Returns the agent token from the status of the pod's resource. The status is stored, so the token is known even for
/// the first poll after a restart of the operator.
fn token_of(target: &Target, resources: &Store<StoredCluster>) -> Option<AgentToken> {
    let (namespace, cluster) = &target.cluster;
    let resource = resources.get(&ObjectRef::new(cluster).within(namespace))?;
    resource.status.as_ref()?.agent_token.clone()
}

fn poll_span(target: &Target) -> Span {
    let (namespace, cluster) = &target.cluster;
    tracing::info_span!("poll", namespace, cluster, pod = target.name)
}

/// Reason why an agent did not answer.
#[derive(Debug, thiserror::Error)]
enum PollError {
    #[error("no connection: {0}")]
    Connect(String),
    #[error("no HTTP: {0}")]
    Http(String),
    #[error("no request: {0}")]
    Request(#[from] hyper::http::Error),
    #[error("it answers {0}")]
    Answer(StatusCode),
    #[error("its answer cannot be read: {0}")]
    Body(Box<dyn std::error::Error + Send + Sync>),
    #[error("its answer is too long")]
    TooLong,
    #[error("its answer is not understood: {0}")]
    Json(#[from] serde_json::Error),
}

impl From<hyper_util::client::legacy::Error> for PollError {
    fn from(error: hyper_util::client::legacy::Error) -> Self {
        let is_connect = error.is_connect();
        let cause = anyhow::Error::from(error).root_cause().to_string();
        if is_connect {
            Self::Connect(cause)
        } else {
            Self::Http(cause)
        }
    }
}

async fn poll(address: SocketAddr, token: Option<&AgentToken>) -> Result<AgentStatus, String> {
    let status = Box::pin(read_status(address, token)).await?;
    summary(status).map_err(|error| error.to_string())
}

/// Reads the whole status of an agent.
///
/// # Errors
/// Returns a message if the agent does not answer in time.
pub async fn read_status(
    address: SocketAddr,
    token: Option<&AgentToken>,
) -> Result<AgentStatus, String> {
    match tokio::time::timeout(POLL_TIMEOUT, fetch(address, token)).await {
        Ok(answer) => answer.map_err(|error| error.to_string()),
        Err(_) => Err(format!("no answer within {} s", POLL_TIMEOUT.as_secs())),
    }
}

async fn fetch(address: SocketAddr, token: Option<&AgentToken>) -> Result<AgentStatus, PollError> {
    let mut request = Request::get(format!("http://{address}/status"));
    if let Some(token) = token {
        request = request.header(TOKEN_HEADER, token.expose());
    }
    let client = Client::builder(TokioExecutor::new()).build_http();
    let response = client.request(request.body(Empty::<Bytes>::new())?).await?;
    if response.status() != StatusCode::OK {
        return Err(PollError::Answer(response.status()));
    }
    read(response.into_body()).await
}

/// Reads an answer.
///
/// Any pod can claim to have an agent. So only a leader may send a long answer.
async fn read<B>(body: B) -> Result<AgentStatus, PollError>
where
    B: hyper::body::Body<Data = Bytes>,
    B::Error: Into<Box<dyn std::error::Error + Send + Sync>>,
{
    let is_long = body
        .size_hint()
        .exact()
        .is_some_and(|length| length > MAX_RESPONSE_BYTES as u64);
    // The semaphore is never closed.
    let (_permit, limit) = if is_long {
        (
            LONG_RESPONSES.acquire().await.ok(),
            MAX_LEADER_RESPONSE_BYTES,
        )
    } else {
        (None, MAX_RESPONSE_BYTES)
    };
    let body = Limited::new(body, limit)
        .collect()
        .await
        .map_err(PollError::Body)?;
    let status: AgentStatus = serde_json::from_slice(&body.to_bytes())?;
    if is_long && leading_token(&status).is_none() {
        return Err(PollError::TooLong);
    }
    Ok(status)
}

/// Returns the part of an answer that the operator uses and stores.
///
/// # Errors
/// This part is too long. No agent sends such an answer, but any pod can claim to lead.
fn summary(mut status: AgentStatus) -> Result<AgentStatus, PollError> {
    status.config.roles.clear();
    status.redis_servers.clear();
    status.schedules.truncate(MAX_ITEMS);
    status
        .native_schedules
        .iter_mut()
        .for_each(|native| native.truncate(MAX_ITEMS));
    status.all_schedules_mut().for_each(summarize_schedule);
    status.removed_runs.truncate(MAX_RESULTS);
    status.startups.truncate(MAX_ITEMS);
    status
        .startups
        .iter_mut()
        .for_each(|task| task.message = task.message.shortened(MAX_TEXT));
    // Failing schedules must not push out the other problems, which the operator learns only from this list.
    status
        .problems
        .sort_by_key(|problem| problem.reason.source() == Source::Schedule);
    status.problems.truncate(MAX_ITEMS);
    for problem in &mut status.problems {
        problem.message = problem.message.shortened(MAX_TEXT);
    }
    status.receivers.truncate(MAX_ITEMS);
    status
        .receivers
        .iter_mut()
        .filter_map(|receiver| receiver.error.as_mut())
        .for_each(shorten);
    if let Some(guard) = &mut status.guard {
        guard.last.truncate(1);
    }
    status
        .connection_tests
        .values_mut()
        .filter_map(|test| test.error.as_mut())
        .for_each(|error| error.message = error.message.shortened(MAX_TEXT));
    // Reconciliations do not use these lists. If they were kept, each failed job would change the answer and trigger a
    // reconciliation.
    status.queues_with_failures.clear();
    status.stalling_jobs.clear();
    status.job_receipts.truncate(MAX_ITEMS);
    status.moves.truncate(MAX_ITEMS);
    for progress in &mut status.moves {
        let details = progress.details.iter_mut();
        details
            .flat_map(|details| [&mut details.awaited, &mut details.warning])
            .chain([&mut progress.error])
            .flatten()
            .for_each(shorten);
    }
    status.switchovers.truncate(MAX_ITEMS);
    status.switchovers.iter_mut().for_each(summarize_switchover);
    if leading_token(&status).is_some() && serde_json::to_vec(&status)?.len() > MAX_SUMMARY_BYTES {
        return Err(PollError::TooLong);
    }
    Ok(status)
}

fn summarize_switchover(progress: &mut SwitchoverProgress) {
    let outages = [
        &mut progress.old_server_outage,
        &mut progress.new_server_outage,
    ];
    let errors = outages
        .into_iter()
        .flatten()
        .map(|outage| &mut outage.error);
    let kept = progress.commit.iter_mut().flat_map(|commit| {
        commit.kept.truncate(MAX_ITEMS);
        commit.incomplete.truncate(MAX_ITEMS);
        commit.kept.iter_mut().chain(&mut commit.incomplete)
    });
    errors
        .chain(kept)
        .chain(progress.delay.as_mut().map(Delay::message_mut))
        .chain(&mut progress.incarnation)
        .chain(&mut progress.void_permit)
        .chain(&mut progress.obstacle)
        .chain(&mut progress.old_server_refusal)
        .for_each(shorten);
}

/// Keeps only the runs, ticks and results that decide the state of a schedule.
fn summarize_schedule(schedule: &mut ScheduleStatus) {
    // Keeps one run: a silent one if there is any.
    let runs = &mut schedule.runs;
    runs.sort_by_key(|run| !run.silent);
    runs.truncate(1);
    schedule.missed_ticks.truncate(1);
    schedule.failed_ticks.ranges =
        Vec::from_iter(schedule.failed_ticks.latest_unsuperseded().cloned());

    // A cancelled run does not show whether the app works, so the newest result that was not cancelled stays too.
    let results = &mut schedule.results;
    let cancelled = results.iter().take_while(|run| run.is_cancelled()).count();
    results.truncate(MAX_RESULTS.min(cancelled + 1));

    for result in results {
        result.message = result.message.shortened(MAX_TEXT);
        result.pod = None;
    }
}

fn shorten(text: &mut String) {
    text.truncate(text.floor_char_boundary(MAX_TEXT));
}

#[cfg(test)]
mod tests {
    use cabloy_model::{
        finished_run::{FinishedRun, Verdict},
        reports::agent_status::ElectionStatus,
    };
    use http_body_util::Full;
    use serde_json::json;

    use super::*;

    /// Returns an answer with `count` results of a schedule.
    fn answer(leading: bool, count: usize) -> Full<Bytes> {
        let tick = FinishedRun {
            pod: None,
            terminated: false,
            tick: jiff::Timestamp::UNIX_EPOCH,
            trigger: None,
            backfill: None,
            verdict: Verdict::Done,
            reason: String::new(),
            message: "".into(),
            attempts: 1,
            at: jiff::Timestamp::UNIX_EPOCH,
        };
        let schedule = json!({
            "name": "tick", "created": "2026-01-01T00:00:00Z", "results": vec![tick; count],
            "done": 0, "failed": 0, "skipped": 0, "missed": 0,
        });
        let election = ElectionStatus {
            leading,
            ..ElectionStatus::default()
        };
        let schedules = vec![serde_json::from_value(schedule).unwrap()];
        let status = AgentStatus {
            election: Some(election),
            schedules,
            ..AgentStatus::default()
        };
        Full::new(serde_json::to_vec(&status).unwrap().into())
    }

    #[tokio::test]
    async fn only_a_leader_may_answer_at_length_and_a_summary_is_kept() {
        let status = summary(read(answer(true, 1_000)).await.unwrap()).unwrap();
        assert_eq!(status.schedules[0].results.len(), 1);
        let padded = AgentStatus {
            pod: "x".repeat(MAX_SUMMARY_BYTES),
            ..status
        };
        assert!(matches!(summary(padded), Err(PollError::TooLong)));
        assert!(matches!(
            read(answer(false, 1_000)).await,
            Err(PollError::TooLong)
        ));
        assert!(read(answer(false, 10)).await.is_ok());
        assert!(matches!(
            read(answer(true, 100_000)).await,
            Err(PollError::Body(_))
        ));
    }

    #[test]
    fn many_failing_schedules_hide_no_other_problem() {
        let problem = |reason| serde_json::from_value(json!({"reason": reason, "message": ""}));
        let mut problems = vec![problem("TickFailed").unwrap(); MAX_ITEMS];
        problems.push(problem("QueueStuck").unwrap());
        let status = AgentStatus {
            problems,
            ..AgentStatus::default()
        };
        let kept = summary(status).unwrap().problems;
        assert_eq!(
            (kept.len(), kept[0].reason.as_str()),
            (MAX_ITEMS, "QueueStuck")
        );
    }

    #[test]
    fn long_texts_are_not_kept() {
        let long = "库".repeat(MAX_TEXT);
        let problem = json!({"reason": "NotDelivered", "message": long});
        let receiver = json!({"name": "ops", "type": "Slack", "error": long});
        let kept = summary(AgentStatus {
            problems: vec![serde_json::from_value(problem).unwrap()],
            receivers: vec![serde_json::from_value(receiver).unwrap()],
            ..AgentStatus::default()
        })
        .unwrap();
        let shortened = "库".repeat(MAX_TEXT / 3);
        assert_eq!(
            kept.problems[0].message,
            "库".repeat(MAX_TEXT / 3 - 1) + "…"
        );
        assert_eq!(kept.receivers[0].error, Some(shortened));
    }
}
