//! HTTP endpoints through which kubelet, the operator, Prometheus and autoscalers poll the agent.
//!
//! They are read-only, and answer any client, so the handlers limit the load on Redis and the memory of their
//! responses. Only a client with the token gets the app's texts.

use std::sync::Arc;

use axum::extract::{Path, RawQuery, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Extension, Router};
use cabloy_model::names::STARTED_PATH;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::activity::Query;
use cabloy_model::reports::agent_status::AgentStatus;
use cabloy_model::reports::redaction::Redact;
use cabloy_model::reports::termination::explain_row;
use jiff::Timestamp;
use tokio::net::TcpListener;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

use super::audience::Audience;
use super::bounded_response::bounded_response;
use super::overview::Overview;
use crate::app::health::takes_calls;
use crate::circuit_breaker::{OptionalTask, Running};
use crate::config::files::LoadedConfig;
use crate::http::server::Client;
use crate::http::server::serve;
use crate::native::queues::{self, CountError, JobQuery, report};

/// Limits the reads of the history, which load Redis.
static EXPENSIVE_READS: Semaphore = Semaphore::const_new(1);

/// Limits the lists of jobs. The server of the queues may be slow while that of the history is not.
static LISTS: Semaphore = Semaphore::const_new(1);

/// Limits the searches through all failed jobs of a queue.
static SEARCHES: Semaphore = Semaphore::const_new(1);

/// Serves the endpoints until `stop`.
pub(crate) async fn serve_status(
    listener: TcpListener,
    overview: Arc<Overview>,
    stop: CancellationToken,
) {
    let router = Router::new()
        .route("/healthz", get(|| async { "ok\n" }))
        .route("/readyz", get(readyz))
        .route(STARTED_PATH, get(started))
        .route("/status", get(status))
        .route("/leader", get(leader))
        .route("/history", get(activity))
        .route("/history/{*name}", get(history))
        .route("/queues", get(queues))
        .route("/queues/failed", get(failed_jobs))
        .route("/queues/jobs", get(jobs))
        .route("/metrics", get(metrics))
        .with_state(overview);
    serve(listener, router, stop).await;
}

async fn readyz(State(overview): State<Arc<Overview>>, audience: Audience) -> Response {
    let Err(reason) = overview.pod.readiness() else {
        return "ok\n".into_response();
    };
    tracing::debug!(%reason, "the pod is not ready");
    (
        StatusCode::SERVICE_UNAVAILABLE,
        not_ready_reasons(&shown_status(&overview, audience)),
    )
        .into_response()
}

/// Answers the startup probe that keeps the liveness probe away from a migration. After the migration, the app has the
/// `delay` of its liveness probe for its start, in seconds. A further container gets all of its `fullDelay`, because the
/// agent cannot see when it is up.
async fn started(State(overview): State<Arc<Overview>>, RawQuery(query): RawQuery) -> Response {
    let query = query.unwrap_or_default();
    let (parameter, seconds) = query.split_once('=').unwrap_or_default();
    let delay = std::time::Duration::from_secs(seconds.parse().unwrap_or_default());
    let pod = &overview.pod;
    let is_up = parameter == "delay" && takes_calls(&pod.app.borrow());
    match pod.commands.time_since_release() {
        Some(time) if time >= delay || is_up => "ok\n".into_response(),
        Some(_) => (StatusCode::SERVICE_UNAVAILABLE, "the app starts\n").into_response(),
        None => (
            StatusCode::SERVICE_UNAVAILABLE,
            "the app waits for its startup tasks\n",
        )
            .into_response(),
    }
}

/// Returns the status for a client, with the commands in its messages.
fn shown_status(overview: &Overview, audience: Audience) -> AgentStatus {
    let mut status = audience.view(overview.status());
    let place = overview.place(overview.pod.loaded().as_deref());
    let problems = status
        .problems
        .iter_mut()
        .map(|problem| &mut problem.message);
    for message in problems.chain(status.startups.iter_mut().map(|task| &mut task.message)) {
        *message = std::mem::take(message).written_for(&place);
    }
    status
}

/// Returns the reasons why a pod is not ready, one per line.
fn not_ready_reasons(status: &AgentStatus) -> String {
    let problems = status
        .problems
        .iter()
        .filter(|problem| {
            problem.is_fault_of_pod() || problem.reason == ProblemKind::RedisTestFailed
        })
        .map(|problem| format!("{}: {}\n", problem.reason, problem.message.as_str()));
    let startups = status.startups.iter().map(|task| {
        format!(
            "startup task {}: {:?} {}\n",
            task.name,
            task.state,
            task.message.as_str()
        )
    });
    problems.chain(startups).collect()
}

async fn leader(State(overview): State<Arc<Overview>>) -> Response {
    match overview.pod.leadership().token() {
        Some(token) => format!("{token}\n").into_response(),
        None => (StatusCode::SERVICE_UNAVAILABLE, "this pod does not lead\n").into_response(),
    }
}

async fn status(
    State(overview): State<Arc<Overview>>,
    Extension(client): Extension<Client>,
    audience: Audience,
) -> Response {
    bounded_response(client, "application/json", || {
        serde_json::to_string(&shown_status(&overview, audience))
    })
    .await
}

/// Starts the work for a request, unless its task is paused. An autoscaler repeats its request after each crash.
async fn start_unless_paused(
    overview: &Overview,
    task: OptionalTask,
) -> Result<Running<'_>, (StatusCode, String)> {
    match overview.pod.breakers.problem(task) {
        Some(problem) => Err((StatusCode::SERVICE_UNAVAILABLE, problem.message.to_string())),
        None => Ok(overview.pod.breakers.start(task).await),
    }
}

async fn history(
    State(overview): State<Arc<Overview>>,
    Extension(client): Extension<Client>,
    audience: Audience,
    Path(name): Path<String>,
) -> Response {
    let _running = match start_unless_paused(&overview, OptionalTask::History).await {
        Ok(running) => running,
        Err(refusal) => return refusal.into_response(),
    };
    // The semaphore is never closed.
    let _permit = EXPENSIVE_READS.acquire().await;
    let read = match overview.pod.loaded() {
        Some(loaded) => {
            let pod = &overview.pod;
            let mut read = pod.history.read(&loaded, name.into(), pod.time()).await;
            for row in read.iter_mut().flat_map(|history| &mut history.rows) {
                explain_row(&loaded.file.operator_state.terminations, row);
            }
            read
        }
        None => Err("the agent has no configuration".to_owned()),
    };
    match read {
        Ok(history) => {
            bounded_response(client, "application/json", || {
                serde_json::to_string(&audience.view(history))
            })
            .await
        }
        Err(message) => (StatusCode::BAD_GATEWAY, message).into_response(),
    }
}

/// Reads the query of `/history`. Without `since`, it asks for all runs.
fn parse_query(text: &str, now: Timestamp) -> Option<Query> {
    let mut query = Query {
        since: Timestamp::UNIX_EPOCH,
        until: now,
        only_failed: false,
        name: String::new(),
    };
    for (field, value) in url::form_urlencoded::parse(text.as_bytes()) {
        match &*field {
            "since" => query.since = value.parse().ok()?,
            "until" => query.until = value.parse().ok()?,
            "failed" => query.only_failed = value.parse().ok()?,
            "name" => query.name = value.into_owned(),
            _ => return None,
        }
    }
    Some(query)
}

async fn activity(
    State(overview): State<Arc<Overview>>,
    Extension(client): Extension<Client>,
    audience: Audience,
    RawQuery(query): RawQuery,
) -> Response {
    let pod = &overview.pod;
    let Some(query) = parse_query(&query.unwrap_or_default(), pod.time()) else {
        let usage = "write since=TIME, until=TIME, failed=true or name=TEXT";
        return (StatusCode::BAD_REQUEST, usage).into_response();
    };
    let _running = match start_unless_paused(&overview, OptionalTask::History).await {
        Ok(running) => running,
        Err(refusal) => return refusal.into_response(),
    };
    let _permit = EXPENSIVE_READS.acquire().await;
    let Some(loaded) = pod.loaded() else {
        return (StatusCode::BAD_GATEWAY, "the agent has no configuration").into_response();
    };
    match pod.history.read_all(&loaded, &query, pod.time()).await {
        Ok(mut activity) => {
            for named in &mut activity.rows {
                explain_row(&loaded.file.operator_state.terminations, &mut named.row);
            }
            bounded_response(client, "application/json", || {
                serde_json::to_string(&audience.view(activity))
            })
            .await
        }
        Err(message) => (StatusCode::BAD_GATEWAY, message).into_response(),
    }
}

async fn queues(
    State(overview): State<Arc<Overview>>,
    Extension(client): Extension<Client>,
    audience: Audience,
    RawQuery(query): RawQuery,
) -> Response {
    let mut names = Vec::new();
    let mut by_tenant = false;
    for (field, value) in url::form_urlencoded::parse(query.unwrap_or_default().as_bytes()) {
        match &*field {
            "name" => names.push(value.into_owned()),
            "tenants" => by_tenant = value != "false",
            // A mistyped filter would let workers scale by the jobs of all queues.
            _ => {
                return (StatusCode::BAD_REQUEST, "write name=QUEUE or tenants=true")
                    .into_response();
            }
        }
    }
    let _running = match start_unless_paused(&overview, OptionalTask::Queues).await {
        Ok(running) => running,
        Err(refusal) => return refusal.into_response(),
    };
    let counted = overview.native.queue_cache.count(
        &overview.pod.connections,
        overview.pod.loaded(),
        &names,
        overview.pod.time(),
    );
    match report(counted.await, &names, by_tenant) {
        Ok(report) => {
            bounded_response(client, "application/json", || {
                serde_json::to_string(&audience.view(report))
            })
            .await
        }
        Err(error) => error.into_response(),
    }
}

async fn failed_jobs(
    State(overview): State<Arc<Overview>>,
    Extension(client): Extension<Client>,
    audience: Audience,
    RawQuery(query): RawQuery,
) -> Response {
    let list = async |loaded: &LoadedConfig, query: JobQuery| {
        let connections = &overview.pod.connections;
        queues::failed_jobs::list(connections, loaded, &query.jobs, query.after).await
    };
    answer_with_jobs(&overview, client, audience, query, list).await
}

async fn jobs(
    State(overview): State<Arc<Overview>>,
    Extension(client): Extension<Client>,
    audience: Audience,
    RawQuery(query): RawQuery,
) -> Response {
    let list = async |loaded: &LoadedConfig, query: JobQuery| {
        queues::jobs::list(&overview.pod.connections, loaded, &query.jobs).await
    };
    answer_with_jobs(&overview, client, audience, query, list).await
}

async fn answer_with_jobs<T: serde::Serialize + Redact>(
    overview: &Overview,
    client: Client,
    audience: Audience,
    query: Option<String>,
    list: impl AsyncFnOnce(&LoadedConfig, JobQuery) -> Result<T, CountError>,
) -> Response {
    let query = match query.unwrap_or_default().parse::<JobQuery>() {
        Ok(query) => query,
        Err(error) => return (StatusCode::BAD_REQUEST, error.to_string()).into_response(),
    };
    // The number of results would confirm a guess, letter by letter.
    if audience == Audience::Anybody && query.jobs.is_search() {
        let refusal = "a search by id, error or tenant needs the header Cabloy-Token";
        return (StatusCode::FORBIDDEN, refusal).into_response();
    }
    let _running = match start_unless_paused(overview, OptionalTask::Queues).await {
        Ok(running) => running,
        Err(refusal) => return refusal.into_response(),
    };
    let listed = {
        // A search takes seconds and holds little memory, so other lists need not wait for it.
        let _permit = match query.jobs.pattern {
            Some(_) => SEARCHES.acquire().await,
            None => LISTS.acquire().await,
        };
        match overview.pod.loaded() {
            Some(loaded) => list(&loaded, query).await,
            None => Err(CountError::NotWatched),
        }
    };
    match listed {
        Ok(jobs) => {
            bounded_response(client, "application/json", || {
                serde_json::to_string(&audience.view(jobs))
            })
            .await
        }
        Err(error) => (StatusCode::SERVICE_UNAVAILABLE, error.to_string()).into_response(),
    }
}

async fn metrics(
    State(overview): State<Arc<Overview>>,
    Extension(client): Extension<Client>,
) -> Response {
    let content_type = "application/openmetrics-text; version=1.0.0; charset=utf-8";
    bounded_response(client, content_type, || overview.encode_metrics()).await
}
