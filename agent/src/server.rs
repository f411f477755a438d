//! HTTP endpoints of the agent. They are read-only and need no authentication.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use cabloy_crds::agent_status::AgentStatus;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use crate::state::AgentState;

/// Error: the agent cannot listen on its port.
#[derive(Debug, thiserror::Error)]
#[error("cannot listen on {address}")]
pub struct ListenError {
    address: SocketAddr,
    source: std::io::Error,
}

/// Listens on a port.
///
/// # Errors
/// Returns an error if the port is not available.
pub async fn listen(address: SocketAddr) -> Result<TcpListener, ListenError> {
    TcpListener::bind(address)
        .await
        .map_err(|source| ListenError { address, source })
}

/// Serves the endpoints until `stop`.
pub async fn serve_status(listener: TcpListener, shared: Arc<AgentState>, stop: CancellationToken) {
    let router = Router::new()
        .route("/healthz", get(|| async { "ok\n" }))
        .route("/readyz", get(readyz))
        .route(
            "/status",
            get(async |State(shared): State<Arc<AgentState>>| axum::Json(shared.status())),
        )
        .route("/leader", get(leader))
        .route("/metrics", get(metrics))
        .with_state(shared);
    serve(listener, router, stop).await;
}

/// Serves routes until `stop`.
pub(crate) async fn serve(listener: TcpListener, router: Router, stop: CancellationToken) {
    let served = axum::serve(listener, router)
        .with_graceful_shutdown(stop.cancelled_owned())
        .await;
    if let Err(error) = served {
        tracing::error!(%error, "the endpoints stopped unexpectedly");
    }
}

async fn readyz(State(shared): State<Arc<AgentState>>) -> Response {
    if shared.is_ready() {
        return "ok\n".into_response();
    }
    (StatusCode::SERVICE_UNAVAILABLE, not_ready(&shared.status())).into_response()
}

/// Returns the reasons why a pod is not ready, one per line.
fn not_ready(status: &AgentStatus) -> String {
    let problems = status
        .problems
        .iter()
        .map(|it| format!("{}: {}\n", it.reason, it.message));
    let startups = status
        .startups
        .iter()
        .map(|it| format!("startup task {}: {:?} {}\n", it.name, it.state, it.message));
    problems.chain(startups).collect()
}

async fn leader(State(shared): State<Arc<AgentState>>) -> Response {
    match shared.leading_token() {
        Some(token) => format!("{token}\n").into_response(),
        None => (StatusCode::SERVICE_UNAVAILABLE, "this pod does not lead\n").into_response(),
    }
}

async fn metrics(State(shared): State<Arc<AgentState>>) -> Response {
    match shared.encode_metrics() {
        Ok(text) => {
            let kind = "application/openmetrics-text; version=1.0.0; charset=utf-8";
            ([(header::CONTENT_TYPE, kind)], text).into_response()
        }
        Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()).into_response(),
    }
}
