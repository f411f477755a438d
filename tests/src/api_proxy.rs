//! A proxy with faults between one of our programs and a real API server.

use std::collections::HashSet;
use std::convert::Infallible;
use std::future::pending;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use axum::body::{Body, Bytes, to_bytes};
use axum::extract::{Request, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use axum::{Json, Router};
use futures::{StreamExt as _, stream};
use serde_json::{Value, json};
use tempfile::NamedTempFile;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::cluster::Cluster;

/// What happens to a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// It gets 429, as from a limit on the rate.
    Throttled,
    /// It neither reaches the API server nor gets an answer.
    Silence,
    /// The API server executes it, and the answer stops halfway.
    HalfAnswer,
    /// It gets 503, as from a load balancer without a server.
    Unavailable,
}

/// The requests that a fault concerns.
#[derive(Clone, Debug)]
pub enum Scope {
    /// All of them.
    All,
    /// Those whose path has this part, such as a kind or a namespace.
    Path(String),
    /// Those that change an object by a patch.
    Patches,
}

impl Scope {
    fn covers(&self, request: &Request) -> bool {
        match self {
            Self::All => true,
            Self::Path(part) => request.uri().path().contains(part),
            Self::Patches => request.method() == "PATCH",
        }
    }
}

#[derive(Default)]
struct Faults {
    current: Option<(Fault, Scope)>,
    /// Number of requests that the current fault has concerned.
    hits: usize,
    /// Paths that have been listed since the last restart. A watch of any other path has an outdated position.
    listed: HashSet<String>,
}

struct Shared {
    client: kube::Client,
    faults: Mutex<Faults>,
    restarts: watch::Sender<()>,
}

impl Shared {
    fn faults(&self) -> MutexGuard<'_, Faults> {
        self.faults.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A proxy on the loopback interface, with the rights of the administrator. It ends when it is dropped.
pub struct ApiProxy {
    shared: Arc<Shared>,
    kubeconfig: NamedTempFile,
    _server: JoinSet<std::io::Result<()>>,
}

impl std::fmt::Debug for ApiProxy {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "ApiProxy({:?})", self.shared.faults().current)
    }
}

impl ApiProxy {
    /// Starts a proxy without a fault.
    ///
    /// # Errors
    /// It cannot listen, or cannot write its kubeconfig.
    pub async fn start(cluster: &Cluster) -> anyhow::Result<Self> {
        let shared = Arc::new(Shared {
            client: cluster.client().await,
            faults: Mutex::default(),
            restarts: watch::Sender::new(()),
        });
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let server = format!("http://{}", listener.local_addr()?);
        let config = json!({
            "apiVersion": "v1", "kind": "Config", "current-context": "proxy",
            "clusters": [{"name": "proxy", "cluster": {"server": server}}],
            "users": [{"name": "proxy", "user": {}}],
            "contexts": [{"name": "proxy", "context": {"cluster": "proxy", "user": "proxy"}}],
        });
        let kubeconfig = NamedTempFile::new()?;
        std::fs::write(&kubeconfig, config.to_string())?;

        let router = Router::new().fallback(answer).with_state(shared.clone());
        let mut server = JoinSet::new();
        server.spawn(axum::serve(listener, router).into_future());
        Ok(Self {
            shared,
            kubeconfig,
            _server: server,
        })
    }

    /// Returns the kubeconfig that leads to the proxy.
    #[must_use]
    pub fn kubeconfig(&self) -> &Path {
        self.kubeconfig.path()
    }

    /// Gives a fault to all later requests of a scope.
    pub fn inject(&self, fault: Fault, scope: Scope) {
        let mut faults = self.shared.faults();
        faults.current = Some((fault, scope));
        faults.hits = 0;
    }

    /// Lets later requests pass. Those that hang stay without an answer.
    pub fn heal(&self) {
        self.shared.faults().current = None;
    }

    /// Returns the number of requests that the last fault has concerned.
    #[must_use]
    pub fn hits(&self) -> usize {
        self.shared.faults().hits
    }

    /// Ends all watches, as a restart of the API server does. They get `410 Gone` until their kind is listed again.
    pub fn lose_watches(&self) {
        self.shared.faults().listed.clear();
        self.shared.restarts.send_replace(());
    }
}

async fn answer(State(shared): State<Arc<Shared>>, request: Request) -> Response {
    let query = request.uri().query().unwrap_or_default();
    let is_watch = query.split('&').any(|part| part == "watch=true");
    let mut restarts = shared.restarts.subscribe();
    let (fault, is_outdated) = {
        let mut faults = shared.faults();
        let fault = match &faults.current {
            Some((fault, scope)) if scope.covers(&request) => Some(*fault),
            _ => None,
        };
        let path = request.uri().path();
        if fault.is_some() {
            faults.hits += 1;
        } else if !is_watch && request.method() == "GET" {
            faults.listed.insert(path.to_owned());
        }
        (fault, is_watch && !faults.listed.contains(path))
    };

    let refusal = |code| (code, Json(failure(code))).into_response();
    match fault {
        Some(Fault::Throttled) => return refusal(StatusCode::TOO_MANY_REQUESTS),
        Some(Fault::Unavailable) => return refusal(StatusCode::SERVICE_UNAVAILABLE),
        Some(Fault::Silence) => return pending().await,
        Some(Fault::HalfAnswer) | None => {}
    }
    if is_outdated {
        let event = json!({"type": "ERROR", "object": failure(StatusCode::GONE)});
        return format!("{event}\n").into_response();
    }

    let Ok(response) = forward(&shared.client, request).await else {
        return refusal(StatusCode::BAD_GATEWAY);
    };
    let (head, body) = response.into_parts();
    let body = if fault.is_some() {
        let start = Ok::<_, Infallible>(Bytes::from_static(br#"{"kind":"#));
        Body::from_stream(stream::iter([start]).chain(stream::pending()))
    } else if is_watch {
        let restart = async move { restarts.changed().await };
        Body::from_stream(body.into_data_stream().take_until(restart))
    } else {
        body
    };
    Response::from_parts(head, body)
}

async fn forward(client: &kube::Client, request: Request) -> anyhow::Result<Response> {
    let (mut head, body) = request.into_parts();
    head.headers.remove(header::HOST);
    let body = kube::client::Body::from(to_bytes(body, usize::MAX).await?);
    let response = client.send(Request::from_parts(head, body)).await?;
    Ok(response.map(Body::new))
}

fn failure(code: StatusCode) -> Value {
    let reason = code.canonical_reason();
    json!({
        "apiVersion": "v1", "kind": "Status", "status": "Failure",
        "code": code.as_u16(), "reason": reason, "message": reason,
    })
}
