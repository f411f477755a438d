//! HTTP/1.1 client for the app beside the agent.
//!
//! The agent starts a run by a request to its app, and must know afterwards whether the app has received it. Calls
//! reuse connections. Health checks and warm-up requests use new ones, so that they reach all worker processes.
//!
//! * `call` has calls and outcomes for all targets. `call_headers` and `transport` send them.
//! * `response_outcome` interprets one response, and `call_progress` decides whether another request follows.
//! * `user_headers` reads the headers that the user has configured.
//! * [`health`] checks the app, and [`processes`] receives the results of its startups.
//! * [`signing`] signs calls, which use the connections of [`connection_pool`].
//! * [`warm_up`] sends the first requests to the worker processes of `CabloyJS` 4.

mod address;
mod body;
mod call;
mod call_headers;
mod call_progress;
pub mod connection_pool;
pub mod health;
mod listening_ports;
pub(crate) mod node_options;
pub mod processes;
mod response_outcome;
pub mod signing;
mod tenant_failures;
pub mod trace_context;
mod transport;
pub(crate) mod user_headers;
pub mod warm_up;

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use cabloy_model::enums::{Framework, Method};
use cabloy_model::files::agent_config::target::{Header, HttpTarget};
use cabloy_model::files::agent_config::{self, Health};
use cabloy_model::names::ECHO_PATH;
use cabloy_model::reports::agent_status::AppFailure;
use cabloy_model::syntax::request_path;
use http::header::{self, HeaderMap, HeaderValue};
use http::{Request, StatusCode};
use http_body_util::Full;
use hyper::body::Bytes;
use hyper_util::rt::TokioIo;
use jiff::Timestamp;
use tokio::net::TcpStream;
use tokio::sync::watch;

pub use self::body::Body;
pub(crate) use self::call::{
    CONNECTION_BROKE, MISSING_SECRET, NO_CONNECTION, STARTUP, UNAVAILABLE, not_started, outcome_now,
};
pub use self::call::{Call, CallResult};
use self::call_headers::{add_call_headers, add_headers};
use self::call_progress::{CallProgress, failed};
use self::health::Listener;
pub use self::response_outcome::{RequestKind, Response, ResponseAction, interpret_response};
pub use self::transport::CallError;
use self::transport::{exchange, is_read_at_once};
use crate::app::connection_pool::{AppConnection, ConnectionPool};
use crate::app::signing::SigningKeys;
use cabloy_engine::runs::{Outcome, OutcomeKind};

/// Timeout of a health check.
const HEALTH_TIMEOUT: Duration = Duration::from_secs(2);

/// Maximum time in which a process that ends closes all its sockets.
const EXIT_DELAY: Duration = Duration::from_millis(50);

/// Client for the app beside the agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AppClient {
    framework: Framework,
    host: Option<String>,
    port: u16,
    fallback_port: Option<u16>,
    /// Whether the app has answered on this port in some pod.
    is_port_confirmed: bool,
    listener: Listener,
    health: Health,
    conflict_means_running: bool,
    headers: Vec<Header>,
}

/// A failed health check.
#[derive(Debug, thiserror::Error)]
pub enum Unhealthy {
    /// The app does not respond.
    #[error(transparent)]
    Call(#[from] CallError),
    /// The status of the response is not 2xx.
    #[error("the health check is answered by {0}")]
    Status(StatusCode),
    /// The app lacks the route that each app of `CabloyJS` 4 has.
    #[error(
        "the health check {ECHO_PATH} is answered by 404: if the app is no CabloyJS 4, set \
         app.framework to generic or vona"
    )]
    OtherFramework,
    /// The app did not respond in time.
    #[error("the health check is not answered within {} s", HEALTH_TIMEOUT.as_secs())]
    Timeout,
}

impl Unhealthy {
    /// Returns the category that `/status` shows.
    #[must_use]
    pub fn kind(&self) -> AppFailure {
        match self {
            Self::Call(CallError::Connect { .. }) => AppFailure::Down,
            Self::Call(_) | Self::Timeout => AppFailure::NoAnswer,
            Self::Status(_) | Self::OtherFramework => AppFailure::BadAnswer,
        }
    }
}

/// Worker process of the app. The preload adds this information to responses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Worker {
    /// Unique ID among all processes that the app has had.
    pub id: String,
    /// Expected number of worker processes.
    pub total: u32,
}

/// Response to an echo request.
#[derive(Clone, Debug)]
pub struct Echo {
    /// HTTP status.
    pub status: StatusCode,
    /// Meaning of the response.
    pub outcome: Outcome,
    /// Worker process that answered, if the response names it.
    pub worker: Option<Worker>,
}

impl AppClient {
    /// Creates a client for the field `app` of `agent.json`. It does not connect yet.
    #[must_use]
    pub fn new(app: &agent_config::App) -> Self {
        Self {
            framework: app.framework,
            host: app.host.clone(),
            port: app.port,
            fallback_port: app.fallback_port,
            is_port_confirmed: false,
            listener: Listener::Required,
            health: app.health.clone(),
            conflict_means_running: app.conflict_means_running,
            headers: app.headers.clone(),
        }
    }

    /// Creates a client for the app of a file, which also says on which ports it has answered.
    pub(crate) fn of_file(file: &agent_config::AgentFile, listener: Listener) -> Self {
        Self {
            is_port_confirmed: file.operator_state.answered_ports.contains(&file.app.port),
            listener,
            ..Self::new(&file.app)
        }
    }

    /// Checks the health of the app. Returns the worker process that answered, if the response names it.
    ///
    /// # Errors
    /// Returns an error if the app is unhealthy or does not respond in time.
    pub async fn check(&self) -> Result<Option<Worker>, Unhealthy> {
        let check = async {
            match &self.health {
                Health::Tcp {} => {
                    self.connect(Ipv4Addr::LOCALHOST).await?;
                    Ok(None)
                }
                Health::Http { method, path } => {
                    let mut request = Self::request(*method, path)
                        .body(Full::default())
                        .map_err(CallError::from)?;
                    request
                        .headers_mut()
                        .extend(user_headers::available(&self.headers));
                    let response = self.send(request, Ipv4Addr::LOCALHOST).await?;
                    if response.status.is_success() {
                        Ok(response.worker())
                    } else if response.status == StatusCode::NOT_FOUND && path == ECHO_PATH {
                        Err(Unhealthy::OtherFramework)
                    } else {
                        Err(Unhealthy::Status(response.status))
                    }
                }
            }
        };
        tokio::time::timeout(HEALTH_TIMEOUT, check)
            .await
            .unwrap_or(Err(Unhealthy::Timeout))
    }

    /// Returns whether the port of the app is closed. A process closes its connections a moment before or after that.
    pub(crate) async fn has_ended(&self) -> bool {
        tokio::time::sleep(EXIT_DELAY).await;
        let connected =
            tokio::time::timeout(HEALTH_TIMEOUT, self.connect(Ipv4Addr::LOCALHOST)).await;
        matches!(connected, Ok(Err(error)) if error.is_refused())
    }

    /// Sends an echo request to an app of `CabloyJS` 4. `host` selects the tenant. `from` is the local address of the
    /// connection.
    ///
    /// # Errors
    /// Returns an error if the app does not respond.
    pub async fn echo(&self, host: &str, from: Ipv4Addr) -> Result<Echo, Outcome> {
        let echo = async {
            let mut request = Self::request(Method::Post, ECHO_PATH)
                .header(header::HOST, host)
                .body(Full::default())?;
            let mut configured = user_headers::available(&self.headers);
            // A configured `Host` would select another tenant.
            configured.remove(header::HOST);
            request.headers_mut().extend(configured.clone());
            let mut response = self.send(request, from).await?;
            user_headers::hide_secrets(&mut response, &configured);
            Ok(response)
        };
        let response = echo.await.map_err(|error| failed(&error))?;
        let now = Timestamp::now();
        let action = interpret_response(self.framework, &response, RequestKind::Plain, now);
        let outcome = match action {
            ResponseAction::Finished(outcome) | ResponseAction::StaleToken { outcome, .. } => {
                outcome
            }
            ResponseAction::InProgress(_) | ResponseAction::Accepted { .. } => {
                outcome_now(OutcomeKind::Failed, "Refused", response.status.to_string())
            }
        };
        Ok(Echo {
            status: response.status,
            outcome,
            worker: response.worker(),
        })
    }

    /// Makes a call and waits until the run has finished. Returns `None` if this is a query and the app does not know
    /// the run. Each request is signed with the current keys.
    pub async fn call(
        &self,
        call: &Call,
        target: &HttpTarget,
        signing: &watch::Receiver<SigningKeys>,
        connections: &Arc<ConnectionPool>,
    ) -> Option<CallResult> {
        let route_kind = if target.idempotent || self.conflict_means_running {
            RequestKind::Idempotent
        } else {
            RequestKind::Plain
        };
        let mut progress = CallProgress::new(call, self.framework, route_kind);
        let mut configured = HeaderMap::new();
        loop {
            let answer = async {
                configured = user_headers::for_call(&self.headers, &target.headers)?;
                let mut response = match &progress.location {
                    None => {
                        self.send_call(call, target, &configured, signing, connections)
                            .await?
                    }
                    Some(location) => {
                        self.poll(location, call, &configured, signing, connections)
                            .await?
                    }
                };
                user_headers::hide_secrets(&mut response, &configured);
                Ok(response)
            };
            let (output, action) = match answer.await {
                Ok(response) => (
                    progress.output(&response),
                    progress.after_response(&response)?,
                ),
                Err(error) => (None, progress.after_error(&error)),
            };

            match action {
                ResponseAction::Finished(outcome) => {
                    // The message may quote the address of a poll, which the agent needs with its secrets.
                    let message = user_headers::without_secrets(&outcome.message, &configured);
                    let outcome = Outcome {
                        message,
                        output: output.map(Box::new),
                        ..outcome
                    };
                    return Some(CallResult {
                        outcome,
                        higher_token: None,
                        app_restarted: progress.app_restarted,
                    });
                }
                ResponseAction::StaleToken { highest, outcome } => {
                    let stale = match (highest, call.token) {
                        (Some(highest), Some(token)) if highest > token => Some(highest),
                        _ => None,
                    };
                    return Some(CallResult {
                        outcome,
                        higher_token: stale,
                        app_restarted: progress.app_restarted,
                    });
                }
                ResponseAction::InProgress(after) => {
                    tracing::trace!(id = call.id(), ?after, "the run has no result yet");
                    tokio::time::sleep(after).await;
                }
                ResponseAction::Accepted { location, after } => {
                    // The location stays out of the log, because it may contain a secret.
                    if progress.location.is_none() {
                        tracing::debug!(id = call.id(), "polling, as the app has accepted the run");
                    }
                    progress.location = Some(location);
                    tokio::time::sleep(after).await;
                }
            }
        }
    }

    async fn send_call(
        &self,
        call: &Call,
        target: &HttpTarget,
        configured: &HeaderMap,
        signing: &watch::Receiver<SigningKeys>,
        connections: &Arc<ConnectionPool>,
    ) -> Result<Response, CallError> {
        let id = call.id();
        let build = || {
            let body = target
                .body
                .as_ref()
                .map_or_default(|body| body.as_str().to_owned());
            let signature = signing
                .borrow()
                .headers(&id, Timestamp::now(), body.as_bytes());
            let mut request = Self::request(target.method, &target.path).body(Full::from(body))?;
            add_call_headers(request.headers_mut(), call, &id, target)?;
            add_headers(request.headers_mut(), signature)?;
            request.headers_mut().extend(configured.clone());
            Ok(request)
        };
        self.send_reusing(build, connections).await
    }

    async fn poll(
        &self,
        location: &str,
        call: &Call,
        configured: &HeaderMap,
        signing: &watch::Receiver<SigningKeys>,
        connections: &Arc<ConnectionPool>,
    ) -> Result<Response, CallError> {
        let build = || {
            let signature = signing.borrow().headers(&call.id(), Timestamp::now(), b"");
            let mut request = Self::request(Method::Get, location).body(Full::default())?;
            add_headers(request.headers_mut(), signature)?;
            request.headers_mut().extend(configured.clone());
            Ok(request)
        };
        self.send_reusing(build, connections).await
    }

    fn request(method: Method, path: &str) -> http::request::Builder {
        Request::builder()
            .method(method.as_str())
            .uri(request_path::encode(path))
            .header(header::ACCEPT, HeaderValue::from_static("application/json"))
            .header(
                header::USER_AGENT,
                HeaderValue::from_static(concat!("cabloy-agent/", env!("CARGO_PKG_VERSION"))),
            )
    }

    /// Connects to the app. Also returns the port that was open.
    async fn connect(&self, from: Ipv4Addr) -> Result<(TcpStream, u16), CallError> {
        let connect = async |port: u16| {
            let stream = match &self.host {
                Some(host) => TcpStream::connect((host.as_str(), port)).await,
                None => address::connect_in_pod(from, port, *address::POD_IP).await,
            };
            stream.map(|stream| (stream, port))
        };
        let (first, second) = address::in_order(self.port, self.fallback_port);
        let connected = match (connect(first).await, second) {
            (Err(error), Some(second)) if error.kind() == std::io::ErrorKind::ConnectionRefused => {
                tracing::trace!(
                    first,
                    second,
                    "trying the second port, as the first is closed"
                );
                connect(second).await
            }
            (connected, _) => connected,
        };
        let (stream, port) = connected.map_err(|source| {
            let host = self.host.as_deref().unwrap_or("127.0.0.1");
            let address = format!("{host}:{}", self.port);
            CallError::Connect { address, source }
        })?;
        // Without this option, a small request may wait for an earlier acknowledgement. An error costs only that delay.
        let _ = stream.set_nodelay(true);
        Ok((stream, port))
    }

    async fn open(&self, from: Ipv4Addr) -> Result<AppConnection, CallError> {
        let (stream, port) = self.connect(from).await?;
        let stream = TokioIo::new(stream);
        // Requests are small, and a plain write costs less than a vectored one.
        let (sender, driver) = hyper::client::conn::http1::Builder::new()
            .writev(false)
            .handshake(stream)
            .await?;
        Ok(AppConnection {
            sender,
            driver,
            port,
        })
    }

    /// Sends a request on a connection of its own.
    async fn send(
        &self,
        mut request: Request<Full<Bytes>>,
        from: Ipv4Addr,
    ) -> Result<Response, CallError> {
        let close = HeaderValue::from_static("close");
        request.headers_mut().insert(header::CONNECTION, close);
        let (response, _) = exchange(self.open(from).await?, request).await?;
        Ok(response)
    }

    /// Sends a request on an idle connection, or on a new one.
    async fn send_reusing(
        &self,
        build: impl Fn() -> Result<Request<Full<Bytes>>, http::Error>,
        connections: &Arc<ConnectionPool>,
    ) -> Result<Response, CallError> {
        let mut request = build()?;
        // Only for a small request can the agent tell that the app has not read it, and so send it again safely.
        while is_read_at_once(&request)
            && let Some(connection) = connections.take(self.port).await
        {
            match exchange(connection, request).await {
                // The app closed the idle connection at the same moment.
                Err(CallError::Unread(error)) => {
                    tracing::debug!(%error, "sending again, as the app closed an idle connection");
                    request = build()?;
                }
                done => return Ok(self.return_to_pool(done?, connections)),
            }
        }
        let connection = self.open(Ipv4Addr::LOCALHOST).await?;
        Ok(self.return_to_pool(exchange(connection, request).await?, connections))
    }

    fn return_to_pool(
        &self,
        (response, connection): (Response, Option<AppConnection>),
        connections: &Arc<ConnectionPool>,
    ) -> Response {
        if let Some(connection) = connection {
            connections.put(self.port, connection);
        }
        response
    }
}

#[cfg(test)]
mod tests {
    use cabloy_model::files::agent_config::target::Target;
    use http::HeaderMap;
    use serde_json::json;
    use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;
    use crate::app::trace_context::Context;

    fn now() -> Timestamp {
        "2026-11-23T10:00:00Z".parse().unwrap()
    }

    fn header_map(call: &Call, target: &HttpTarget) -> Result<HeaderMap, http::Error> {
        let mut map = HeaderMap::new();
        add_call_headers(&mut map, call, &call.id(), target).map(|()| map)
    }

    #[test]
    fn the_headers_are_as_documented() {
        let target = HttpTarget {
            path: "/run".into(),
            method: Method::Post,
            body: Some(json!({"a": 1}).into()),
            idempotent: false,
            headers: Vec::new(),
        };
        let call = Call {
            min_timeout_ms: None,
            cluster: "prod/shop".into(),
            kind: "schedule",
            name: "nightly".into(),
            run: "2026-11-23T03:00:00Z".into(),
            time: "2026-11-23T03:00:00Z".parse().unwrap(),
            token: Some(7),
            attempt: 2,
            deadline: "2026-11-23T03:05:00Z".parse().unwrap(),
            is_query: false,
            keeps_output: false,
            is_rare: false,
            context: Context {
                trace: 0x0123_4567_89ab_cdef_0123_4567_89ab_cdef,
                span: 0xab,
                sampled: true,
            },
            target: Target::Http(target.clone()),
        };
        let headers = header_map(&call, &target).unwrap();
        for (name, value) in [
            (
                "idempotency-key",
                "\"prod/shop/nightly@2026-11-23T03:00:00Z\"",
            ),
            ("ce-id", "prod/shop/nightly@2026-11-23T03:00:00Z#2"),
            ("ce-time", "2026-11-23T03:00:00Z"),
            ("fencing-token", "7"),
            ("fencing-scope", "prod/shop/nightly@2026-11-23T03:00:00Z"),
            ("attempt", "2"),
            ("deadline", "2026-11-23T03:05:00Z"),
            (
                "traceparent",
                "00-0123456789abcdef0123456789abcdef-00000000000000ab-01",
            ),
            ("content-type", "application/json"),
        ] {
            assert_eq!(headers.get(name).unwrap(), value, "{name}");
        }
        assert_eq!(headers.get("only-if-known"), None);
        let query = header_map(
            &Call {
                is_query: true,
                keeps_output: false,
                is_rare: false,
                ..call
            },
            &target,
        )
        .unwrap();
        assert_eq!(query.get("only-if-known").unwrap(), "?1");
        assert_eq!(query.len(), headers.len() + 1, "and the rest as it was");
    }

    async fn called(port: u16) -> Outcome {
        called_through(port, &Arc::default()).await
    }

    async fn called_through(port: u16, connections: &Arc<ConnectionPool>) -> Outcome {
        let app = AppClient {
            conflict_means_running: false,
            fallback_port: None,
            is_port_confirmed: false,
            listener: Listener::Required,
            headers: Vec::new(),
            framework: Framework::Generic,
            host: None,
            port,
            health: Health::Tcp {},
        };
        let target = HttpTarget {
            path: "/tick".into(),
            method: Method::Post,
            body: None,
            idempotent: true,
            headers: Vec::new(),
        };
        let call = Call {
            min_timeout_ms: None,
            cluster: "prod/shop".into(),
            kind: "schedule",
            name: "tick".into(),
            run: "2026-11-23T10:00:00Z".into(),
            time: now(),
            token: Some(1),
            attempt: 1,
            deadline: cabloy_engine::runs::saturating_add(
                Timestamp::now(),
                Duration::from_secs(20),
            ),
            is_query: false,
            keeps_output: false,
            is_rare: false,
            context: Context {
                trace: 1,
                span: 1,
                sampled: false,
            },
            target: Target::Http(target.clone()),
        };
        let signing = watch::channel(SigningKeys::default()).1;
        app.call(&call, &target, &signing, connections)
            .await
            .unwrap()
            .outcome
    }

    #[tokio::test]
    async fn only_requests_closed_unread_count_as_not_started() {
        /// Behavior of the app when it receives a call.
        #[derive(Debug, Clone, Copy)]
        enum Behavior {
            /// Closes the connection before a request arrives.
            ClosesAtOnce,
            /// Closes the connection with an unread request.
            ClosesUnread,
            /// Reads the request, and then exits.
            Reads,
        }
        for behavior in [
            Behavior::ClosesAtOnce,
            Behavior::ClosesUnread,
            Behavior::Reads,
        ] {
            let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
            let port = listener.local_addr().unwrap().port();
            let app = async move {
                match behavior {
                    Behavior::ClosesAtOnce => drop(listener.accept().await.unwrap()),
                    Behavior::ClosesUnread => {
                        listener.accept().await.unwrap().0.readable().await.unwrap();
                    }
                    Behavior::Reads => {
                        let (mut stream, _) = listener.accept().await.unwrap();
                        assert!(stream.read(&mut [0; 16 * 1024]).await.unwrap() > 0);
                    }
                }
            };
            let (outcome, ()) = tokio::join!(called(port), app);
            let expected = match behavior {
                Behavior::Reads => (OutcomeKind::Failed, "ConnectionBroke"),
                _ => (OutcomeKind::NotStarted, "NoConnection"),
            };
            assert_eq!(
                (outcome.kind, &*outcome.reason),
                expected,
                "{behavior:?}: {}",
                outcome.message.as_str()
            );
        }
    }

    /// Reads a request from the connection and answers it.
    async fn answer(stream: &mut tokio::io::BufReader<TcpStream>, answer: &[u8]) {
        let mut line = String::new();
        while line != "\r\n" {
            line.clear();
            assert!(stream.read_line(&mut line).await.unwrap() > 0, "closed");
        }
        stream.write_all(answer).await.unwrap();
    }

    #[tokio::test]
    async fn a_flood_of_interim_responses_leaves_turns_to_other_tasks() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let app = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            assert!(std::io::Read::read(&mut stream, &mut [0; 16 * 1024]).unwrap() > 0);
            let flood = "HTTP/1.1 102 Processing\r\n\r\n".repeat(200_000);
            let answers = flood + "HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n";
            std::io::Write::write_all(&mut stream, answers.as_bytes()).unwrap();
        });
        let mut call = std::pin::pin!(called(port));
        let mut turns = 0;
        let outcome = std::future::poll_fn(|context| {
            turns += 1;
            call.as_mut().poll(context)
        })
        .await;
        app.join().unwrap();
        assert_eq!(outcome.kind, OutcomeKind::Done);
        // These are 5 MB, and one read has at most 400 kB.
        assert!(turns > 12, "{turns}");
    }

    #[tokio::test]
    async fn calls_reuse_a_connection_until_the_app_closes_it() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let app = async {
            for _ in 0..2 {
                let (stream, _) = listener.accept().await.unwrap();
                let mut stream = tokio::io::BufReader::new(stream);
                for _ in 0..3 {
                    answer(
                        &mut stream,
                        b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok",
                    )
                    .await;
                }
            }
        };
        let connections = Arc::default();
        let calls = async {
            for _ in 0..6 {
                let outcome = called_through(port, &connections).await;
                assert_eq!(
                    outcome.kind,
                    OutcomeKind::Done,
                    "{}",
                    outcome.message.as_str()
                );
            }
        };
        tokio::join!(calls, app);
    }

    #[tokio::test]
    async fn only_requests_that_never_reached_the_app_count_as_not_started() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        // The app reports that the run is in progress, and is gone at the next poll.
        let app = async {
            let (stream, _) = listener.accept().await.unwrap();
            drop(listener);
            let mut stream = tokio::io::BufReader::new(stream);
            let conflict =
                b"HTTP/1.1 409 Conflict\r\ncontent-length: 0\r\nconnection: close\r\n\r\n";
            answer(&mut stream, conflict).await;
        };
        let (outcome, ()) = tokio::join!(called(port), app);
        assert_eq!(
            (outcome.kind, &*outcome.reason),
            (OutcomeKind::Failed, "NoConnection"),
            "it had begun"
        );

        let outcome = called(port).await;
        assert_eq!(
            (outcome.kind, &*outcome.reason),
            (OutcomeKind::NotStarted, "NoConnection")
        );
        assert_eq!(outcome.retry_after_ms, Some(500));
        assert!(!outcome.is_final());
    }

    #[tokio::test]
    async fn an_app_without_the_echo_route_is_reported_as_another_framework() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let client = AppClient {
            framework: Framework::Cabloy4,
            host: None,
            port: listener.local_addr().unwrap().port(),
            health: Health::Http {
                method: Method::Post,
                path: ECHO_PATH.into(),
            },
            conflict_means_running: false,
            fallback_port: None,
            is_port_confirmed: false,
            listener: Listener::Required,
            headers: Vec::new(),
        };
        tokio::spawn(async { axum::serve(listener, axum::Router::new()).await });
        let error = client.check().await.unwrap_err().to_string();
        assert!(error.contains("set app.framework to generic"), "{error}");
    }
}
