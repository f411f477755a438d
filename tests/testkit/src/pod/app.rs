//! Stand-ins for the apps of all pods of a test. They record each call, and answer as the test says.
#![expect(
    clippy::missing_panics_doc,
    reason = "a call that the app cannot read fails the test"
)]

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use futures::{StreamExt as _, stream};
use jiff::Timestamp;
use parking_lot::Mutex;
use serde_json::Value;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::SOON;

/// A call that an app received.
#[derive(Clone, Debug)]
pub struct Call {
    /// Agent of that app.
    pub agent: String,
    /// Path, without the query.
    pub path: String,
    /// `Idempotency-Key` header.
    pub key: String,
    /// `Attempt` header, or 0.
    pub attempt: u32,
    /// `Fencing-Token` header.
    pub token: Option<u64>,
    /// Time of its arrival.
    pub at: Timestamp,
    /// All headers, with names in lower case.
    pub headers: BTreeMap<String, String>,
    /// Body of the request.
    pub body: Bytes,
}

impl Call {
    fn new(agent: &str, uri: &Uri, headers: &HeaderMap, body: Bytes) -> Self {
        let headers: BTreeMap<String, String> = headers
            .iter()
            .map(|(name, value)| (name.to_string(), value.to_str().expect("ASCII").to_owned()))
            .collect();
        let attempt = headers.get("attempt");
        let token = headers.get("fencing-token");
        Self {
            agent: agent.to_owned(),
            path: uri.path().to_owned(),
            key: headers.get("idempotency-key").cloned().unwrap_or_default(),
            attempt: attempt.map_or(0, |text| text.parse().expect("a number")),
            token: token.map(|text| text.parse().expect("a number")),
            at: Timestamp::now(),
            headers,
            body,
        }
    }

    /// Returns the tick of its run.
    #[must_use]
    pub fn tick(&self) -> Timestamp {
        self.headers["ce-time"].parse().expect("a time")
    }

    /// Returns the deadline of its attempt.
    #[must_use]
    pub fn deadline(&self) -> Timestamp {
        self.headers["deadline"].parse().expect("a time")
    }
}

/// Response of an app to a path.
#[derive(Clone, Debug)]
pub enum Answer {
    /// This status, without a body.
    Status(u16),
    /// Status 200 with this body.
    Body(Value),
    /// This status, with this text as body.
    Text(u16, String),
    /// Status 503 with this `Retry-After`.
    RetryAfter(u64),
    /// Status 200 with this start of a body. The body ends when the path gets another answer.
    Stream(String),
    /// Status 202 with this URL to poll.
    Location(String),
    /// No response until the path gets another answer.
    Hang,
    /// One answer after another. The last one repeats.
    Script(Vec<Answer>),
}

/// Answers by agent and path. Without an agent, an answer applies to all apps.
type Answers = BTreeMap<(Option<String>, String), Answer>;

/// The apps of a test. They end when this is dropped.
#[derive(Debug)]
pub struct Apps {
    shared: Arc<Shared>,
    servers: Mutex<JoinSet<()>>,
}

#[derive(Debug)]
struct Shared {
    calls: watch::Sender<Vec<Call>>,
    answers: watch::Sender<Answers>,
    default_answer: Answer,
    /// Keys of calls that the agent aborted, with the time.
    hung_up: Mutex<BTreeMap<String, Timestamp>>,
}

impl Default for Apps {
    fn default() -> Self {
        Self::answering(Answer::Status(200))
    }
}

impl Apps {
    /// Returns apps that give this answer to each path that has no other.
    #[must_use]
    pub fn answering(default_answer: Answer) -> Self {
        let shared = Shared {
            calls: watch::Sender::default(),
            answers: watch::Sender::default(),
            default_answer,
            hung_up: Mutex::default(),
        };
        Self {
            shared: Arc::new(shared),
            servers: Mutex::default(),
        }
    }

    /// Starts the app of an agent, and returns its port. Port 0 selects a free one.
    pub fn start(&self, agent: &str, port: u16) -> u16 {
        let listener = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, port)).expect("a port");
        listener.set_nonblocking(true).expect("it can be polled");
        let listener = TcpListener::from_std(listener).expect("a runtime");
        let port = listener.local_addr().expect("it is bound").port();
        let router = axum::Router::new()
            .fallback(handle)
            .with_state((Arc::clone(&self.shared), agent.to_owned()));
        let serve = async move { axum::serve(listener, router).await.expect("it serves") };
        self.servers.lock().spawn(serve);
        port
    }

    /// Sets how all apps answer `path`. With a question mark before the path, it sets the answer to the question
    /// whether a run is known.
    pub fn answer(&self, path: &str, answer: Answer) {
        self.set_answer(None, path, answer);
    }

    /// Sets how the app of `agent` answers `path`.
    pub fn answer_of(&self, agent: &str, path: &str, answer: Answer) {
        self.set_answer(Some(agent.to_owned()), path, answer);
    }

    fn set_answer(&self, agent: Option<String>, path: &str, answer: Answer) {
        self.shared.answers.send_modify(|answers| {
            answers.insert((agent, path.to_owned()), answer);
        });
    }

    /// Returns when the agent aborted the call with this key.
    #[must_use]
    pub fn hung_up(&self, key: &str) -> Option<Timestamp> {
        self.shared.hung_up.lock().get(key).copied()
    }

    /// Returns all calls so far, in order.
    #[must_use]
    pub fn calls(&self) -> Vec<Call> {
        self.shared.calls.borrow().clone()
    }

    /// Returns the calls of one path so far, in order.
    #[must_use]
    pub fn calls_of(&self, path: &str) -> Vec<Call> {
        let mut calls = self.calls();
        calls.retain(|call| call.path == path);
        calls
    }

    /// Waits until `enough` accepts the calls, and returns them.
    pub async fn calls_until(
        &self,
        what: &str,
        mut enough: impl FnMut(&[Call]) -> bool,
    ) -> Vec<Call> {
        let mut calls = self.shared.calls.subscribe();
        if let Ok(calls) = tokio::time::timeout(SOON, calls.wait_for(|calls| enough(calls))).await {
            return calls.expect("the apps exist").clone();
        }
        panic!("waited {SOON:?} for {what}, and saw {:#?}", self.calls())
    }
}

impl Shared {
    fn next_answer(&self, agent: &str, path: &str) -> Answer {
        let mut answer = self.default_answer.clone();
        // A script that advances is no new answer for the calls that hang, so they are not woken.
        self.answers.send_if_modified(|answers| {
            let own = (Some(agent.to_owned()), path.to_owned());
            let key = if answers.contains_key(&own) {
                own
            } else {
                (None, path.to_owned())
            };
            match answers.get_mut(&key) {
                Some(Answer::Script(script)) if script.len() > 1 => answer = script.remove(0),
                Some(Answer::Script(script)) => answer = script[0].clone(),
                Some(other) => answer = other.clone(),
                None => {}
            }
            false
        });
        answer
    }
}

/// A call that the app is handling. If it is dropped with its key, the agent has aborted the call.
struct OpenCall {
    shared: Arc<Shared>,
    key: Option<String>,
}

impl Drop for OpenCall {
    fn drop(&mut self) {
        if let Some(key) = self.key.take() {
            self.shared.hung_up.lock().insert(key, Timestamp::now());
        }
    }
}

async fn handle(
    State((shared, agent)): State<(Arc<Shared>, String)>,
    uri: Uri,
    headers: HeaderMap,
    body: Bytes,
) -> Response {
    let call = Call::new(&agent, &uri, &headers, body);
    let mut open = OpenCall {
        shared: Arc::clone(&shared),
        key: call.headers.get("idempotency-key").cloned(),
    };
    let path = if headers.contains_key("only-if-known") {
        format!("?{}", call.path)
    } else {
        call.path.clone()
    };
    if call.path != "/health" {
        shared.calls.send_modify(|calls| calls.push(call));
    }
    let status = |code| StatusCode::from_u16(code).expect("a status");
    let mut changes = shared.answers.subscribe();
    let response = loop {
        changes.mark_unchanged();
        match shared.next_answer(&agent, &path) {
            Answer::Status(code) => break status(code).into_response(),
            Answer::Body(body) => break axum::Json(body).into_response(),
            Answer::Text(code, text) => break (status(code), text).into_response(),
            Answer::Location(location) => {
                break (StatusCode::ACCEPTED, [("location", location)]).into_response();
            }
            Answer::RetryAfter(seconds) => {
                let header = [("retry-after", seconds.to_string())];
                break (StatusCode::SERVICE_UNAVAILABLE, header).into_response();
            }
            Answer::Stream(start) => {
                let end = async move {
                    let has_ended = |answers: &Answers| {
                        !matches!(answers[&(None, path.clone())], Answer::Stream(_))
                    };
                    changes.wait_for(has_ended).await.map(|_| String::new())
                };
                let parts = stream::once(async { Ok(start) }).chain(stream::once(end));
                break Body::from_stream(parts).into_response();
            }
            Answer::Hang | Answer::Script(_) => changes.changed().await.expect("the apps exist"),
        }
    };
    open.key = None;
    response
}
