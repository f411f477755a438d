//! A test environment of Redis servers and agent processes. Each agent has its own test app.
#![allow(dead_code, reason = "each test program uses a part")]

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use cabloy_crds::agent_status::{AgentStatus, ElectionStatus};
use cabloy_testkit::port::free_port;
use cabloy_testkit::process::{Process, child_command, signal};
use cabloy_testkit::redis::{Redis, clock};
use cabloy_testkit::wait;
use futures::{StreamExt as _, stream};
use jiff::Timestamp;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;

/// Timeout for steps that take milliseconds, or one lease, on an idle machine.
pub const SOON: Duration = Duration::from_secs(30);

/// Duration of a lease, in tests that wait until it expires.
pub const TTL_MS: u64 = 1_500;

/// Interval of a schedule that must not tick during a test. An hourly one would tick at the full hour.
pub const RARELY_MS: i64 = 20 * 86_400_000;

/// Returns a schedule that calls `/<name>` at an interval.
pub fn schedule(name: &str, every_ms: i64) -> Value {
    json!({
        "name": name, "everyMs": every_ms, "timeZone": "UTC", "overlap": "Skip", "jitterMs": 0, "timeoutMs": 20_000,
        "onTimeout": "Fail", "retry": {"limit": 0, "initialDelayMs": 50, "factor": 2.0, "maxDelayMs": 1_000},
        "suspend": false, "target": {"http": {"path": format!("/{name}"), "method": "POST", "body": {"name": name}}}
    })
}

/// Returns a startup task that calls `/<name>` once per revision, and keeps pods unready until then.
pub fn startup(name: &str) -> Value {
    json!({
        "name": name, "run": "OncePerRevision", "after": [], "gate": "Ready", "timeoutMs": 60_000,
        "retry": {"limit": 0, "initialDelayMs": 50, "factor": 2.0, "maxDelayMs": 1_000},
        "target": {"http": {"path": format!("/{name}"), "method": "POST"}}
    })
}

/// A call that an app received.
#[derive(Clone, Debug)]
pub struct Call {
    /// Agent of that app.
    pub agent: String,
    pub path: String,
    /// `Idempotency-Key` header.
    pub key: String,
    pub attempt: u32,
    pub token: Option<u64>,
    pub at: Timestamp,
    pub headers: BTreeMap<String, String>,
}

impl Call {
    pub fn tick(&self) -> Timestamp {
        self.headers["ce-time"].parse().unwrap()
    }

    pub fn deadline(&self) -> Timestamp {
        self.headers["deadline"].parse().unwrap()
    }
}

/// Returns the ticks of these calls, in milliseconds.
pub fn ticks(calls: &[Call]) -> BTreeSet<i64> {
    calls
        .iter()
        .map(|call| call.tick().as_millisecond())
        .collect()
}

/// Response of an app to a path.
#[derive(Clone, Debug)]
pub enum Answer {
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

type Answers = BTreeMap<(Option<String>, String), Answer>;

/// State that all apps share.
#[derive(Debug)]
struct Apps {
    calls: watch::Sender<Vec<Call>>,
    /// Answers by agent and path. Without an agent, an answer applies to all apps. Default: status 200.
    answers: watch::Sender<Answers>,
    /// Keys of calls that the agent aborted, with the time.
    hung_up: Mutex<BTreeMap<String, Timestamp>>,
}

/// A call that the app is handling. If it is dropped early, the agent has aborted the call.
struct Working(Arc<Apps>, Option<String>);

impl Drop for Working {
    fn drop(&mut self) {
        if let Some(key) = self.1.take() {
            self.0.hung_up.lock().unwrap().insert(key, Timestamp::now());
        }
    }
}

impl Apps {
    fn answer(&self, agent: &str, path: &str) -> Answer {
        let mut answer = Answer::Status(200);
        self.answers.send_modify(|answers| {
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
        });
        answer
    }
}

async fn app(State((apps, agent)): State<(Arc<Apps>, String)>, request: Request) -> Response {
    let path = request.uri().path().to_owned();
    let headers: BTreeMap<String, String> = request
        .headers()
        .iter()
        .map(|(name, value)| (name.to_string(), value.to_str().unwrap().to_owned()))
        .collect();
    // Health checks are not recorded.
    let key = headers.get("idempotency-key").cloned();
    let mut working = Working(Arc::clone(&apps), key.clone());
    if path != "/health" {
        let call = Call {
            agent: agent.clone(),
            path: path.clone(),
            key: key.unwrap_or_default(),
            attempt: headers.get("attempt").map_or(0, |it| it.parse().unwrap()),
            token: headers.get("fencing-token").map(|it| it.parse().unwrap()),
            at: Timestamp::now(),
            headers,
        };
        apps.calls.send_modify(|calls| calls.push(call));
    }
    // The question whether a run is known has its own answer, with a question mark before the path.
    let path = if request.headers().contains_key("only-if-known") {
        format!("?{path}")
    } else {
        path
    };
    let mut changes = apps.answers.subscribe();
    loop {
        changes.mark_unchanged();
        let status = match apps.answer(&agent, &path) {
            Answer::Status(status) => status,
            Answer::Body(body) => {
                working.1 = None;
                return axum::Json(body).into_response();
            }
            Answer::Text(status, text) => {
                working.1 = None;
                return (StatusCode::from_u16(status).unwrap(), text).into_response();
            }
            Answer::Location(location) => {
                working.1 = None;
                return Response::builder()
                    .status(202)
                    .header("location", location)
                    .body(Body::empty())
                    .unwrap();
            }
            Answer::RetryAfter(seconds) => {
                working.1 = None;
                let header = [("retry-after", seconds.to_string())];
                return (StatusCode::SERVICE_UNAVAILABLE, header).into_response();
            }
            Answer::Stream(start) => {
                working.1 = None;
                let end = async move {
                    let is_over = |answers: &Answers| {
                        !matches!(answers[&(None, path.clone())], Answer::Stream(_))
                    };
                    changes.wait_for(is_over).await.map(|_| String::new())
                };
                let parts = stream::once(async { Ok(start) }).chain(stream::once(end));
                return Body::from_stream(parts).into_response();
            }
            Answer::Hang | Answer::Script(_) => {
                changes.changed().await.unwrap();
                continue;
            }
        };
        working.1 = None;
        return StatusCode::from_u16(status).unwrap().into_response();
    }
}

/// Configuration files of all agents. Each agent has a folder with the layout of a projected volume.
#[derive(Debug)]
pub struct Files(Mutex<State_>);

#[derive(Debug)]
struct State_ {
    root: PathBuf,
    file: Value,
    masters: Value,
    /// `client.json` of the other roles.
    roles: BTreeMap<String, Value>,
    /// Configuration folder and app port of each agent.
    agents: Vec<(PathBuf, u16)>,
    version: u32,
}

impl Files {
    /// Changes `agent.json` for all agents, including those that start later.
    pub fn edit(&self, edit: impl FnOnce(&mut Value)) {
        let mut state = self.0.lock().unwrap();
        edit(&mut state.file);
        state.write();
    }

    /// Sets the file that contains the password of all masters.
    pub fn password(&self, file: &Path) {
        let mut state = self.0.lock().unwrap();
        for master in state.masters.as_array_mut().unwrap() {
            master["password"] = json!({"$file": file});
        }
        state.write();
    }

    /// Sets the Redis client of a role.
    pub fn role(&self, role: &str, client: &Value) {
        let mut state = self.0.lock().unwrap();
        state.roles.insert(role.to_owned(), client.clone());
        state.write();
    }

    fn dir(&self, name: &str) -> PathBuf {
        self.0.lock().unwrap().root.join(name)
    }

    fn add(&self, name: &str, port: u16) -> PathBuf {
        let dir = self.dir(name);
        let mut state = self.0.lock().unwrap();
        state.agents.push((dir.clone(), port));
        state.write();
        dir
    }
}

impl State_ {
    /// Writes the files as kubelet does: into a new folder, which one rename activates.
    fn write(&mut self) {
        self.version += 1;
        for (dir, port) in &self.agents {
            let version = format!("..v{}", self.version);
            for (role, client) in self
                .roles
                .iter()
                .chain([(&"redlock".to_owned(), &self.masters)])
            {
                let role = dir.join(&version).join("redis").join(role);
                std::fs::create_dir_all(&role).unwrap();
                std::fs::write(role.join("client.json"), client.to_string()).unwrap();
            }
            let mut file = self.file.clone();
            file["app"]["port"] = json!(port);
            std::fs::write(dir.join(&version).join("agent.json"), file.to_string()).unwrap();
            let (link, data) = (dir.join("..data_tmp"), dir.join("..data"));
            let old = std::fs::read_link(&data).ok();
            symlink(&version, &link).unwrap();
            std::fs::rename(&link, &data).unwrap();
            match old {
                Some(old) => std::fs::remove_dir_all(dir.join(old)).unwrap(),
                None => {
                    for name in ["agent.json", "redis"] {
                        symlink(Path::new("..data").join(name), dir.join(name)).unwrap();
                    }
                }
            }
        }
    }
}

/// Redis servers, agents and apps of a test.
#[derive(Debug)]
pub struct Stage {
    pub redis: Vec<Redis>,
    pub files: Files,
    apps: Arc<Apps>,
    servers: Mutex<JoinSet<()>>,
    dir: TempDir,
}

impl Stage {
    pub fn new(masters: usize) -> Self {
        Self::with((0..masters).map(|_| Redis::start()).collect())
    }

    pub fn with(redis: Vec<Redis>) -> Self {
        let dir = TempDir::with_prefix("cabloy-agent-").unwrap();
        let masters = redis
            .iter()
            .map(|redis| json!({"host": "127.0.0.1", "port": redis.addr().port(), "db": 0}))
            .collect();
        let file = json!({
            "cluster": "prod/shop",
            "app": {"name": "shop", "framework": "generic", "port": 1, "health": {"tcp": {}}},
            // Such a lease outlasts a stall of the machine.
            "election": {"ttlMs": 10_000},
        });
        let root = dir.path().join("config");
        let files = State_ {
            root,
            file,
            masters,
            roles: BTreeMap::new(),
            agents: vec![],
            version: 0,
        };
        let files = Files(Mutex::new(files));
        let apps = Apps {
            calls: watch::Sender::default(),
            answers: watch::Sender::default(),
            hung_up: Mutex::default(),
        };
        Self {
            redis,
            files,
            apps: Arc::new(apps),
            servers: Mutex::default(),
            dir,
        }
    }

    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// Sets how all apps answer `path`. With a question mark before the path, it sets the answer to the question
    /// whether a run is known.
    pub fn answer(&self, path: &str, answer: Answer) {
        self.apps
            .answers
            .send_modify(|answers| _ = answers.insert((None, path.to_owned()), answer));
    }

    /// Sets how the app of `agent` answers `path`.
    pub fn answer_of(&self, agent: &str, path: &str, answer: Answer) {
        self.apps.answers.send_modify(|answers| {
            _ = answers.insert((Some(agent.to_owned()), path.to_owned()), answer);
        });
    }

    /// Returns when the agent aborted the call with this key.
    pub fn hung_up(&self, key: &str) -> Option<Timestamp> {
        self.apps.hung_up.lock().unwrap().get(key).copied()
    }

    /// Returns all calls so far, in order.
    pub fn calls(&self) -> Vec<Call> {
        self.apps.calls.borrow().clone()
    }

    /// Waits until `enough` accepts the calls, and returns them.
    pub async fn calls_until(
        &self,
        what: &str,
        mut enough: impl FnMut(&[Call]) -> bool,
    ) -> Vec<Call> {
        let mut calls = self.apps.calls.subscribe();
        if let Ok(calls) = tokio::time::timeout(SOON, calls.wait_for(|calls| enough(calls))).await {
            return calls.unwrap().clone();
        }
        panic!("waited {SOON:?} for {what}, and saw {:#?}", self.calls())
    }

    /// Prepares an agent with a new test app.
    pub fn agent(&self, name: &str) -> Start<'_> {
        self.agent_beside(name, self.app(name, 0))
    }

    /// Starts the test app of agent `name`, and returns its port. Port 0 selects a free one.
    pub fn app(&self, name: &str, port: u16) -> u16 {
        let listener = std::net::TcpListener::bind(("127.0.0.1", port)).unwrap();
        listener.set_nonblocking(true).unwrap();
        let port = listener.local_addr().unwrap().port();
        let router = axum::Router::new()
            .fallback(app)
            .with_state((Arc::clone(&self.apps), name.to_owned()));
        let listener = TcpListener::from_std(listener).unwrap();
        self.servers
            .lock()
            .unwrap()
            .spawn(async move { axum::serve(listener, router).await.unwrap() });
        port
    }

    /// Prepares an agent that replaces an ended one, with the same files and the same app.
    pub fn agent_again(&self, name: &str, app_port: u16) -> Start<'_> {
        let config = self.files.dir(name);
        Start {
            stage: self,
            program: env!("CARGO_BIN_EXE_cabloy-agent").into(),
            name: name.to_owned(),
            app_port,
            config,
            state_dir: self.dir().join(format!("state-{name}")),
            clock: None,
            args: vec![],
        }
    }

    /// Prepares an agent for an app that already listens on `app_port`.
    pub fn agent_beside(&self, name: &str, app_port: u16) -> Start<'_> {
        let config = self.files.add(name, app_port);
        Start {
            stage: self,
            program: env!("CARGO_BIN_EXE_cabloy-agent").into(),
            name: name.to_owned(),
            app_port,
            config,
            state_dir: self.dir().join(format!("state-{name}")),
            clock: None,
            args: vec![],
        }
    }
}

/// Builder for an agent process.
pub struct Start<'a> {
    stage: &'a Stage,
    program: PathBuf,
    name: String,
    app_port: u16,
    config: PathBuf,
    state_dir: PathBuf,
    clock: Option<PathBuf>,
    args: Vec<String>,
}

impl Start<'_> {
    /// Starts another version of the agent.
    pub fn program(mut self, program: &Path) -> Self {
        program.clone_into(&mut self.program);
        self
    }

    /// Uses other files than those of the stage.
    pub fn config(mut self, dir: &Path) -> Self {
        dir.clone_into(&mut self.config);
        self
    }

    /// Runs the agent in a pod of the revision with this hash.
    pub fn pod(mut self, hash: &str) -> Self {
        self.args.extend([
            "--pod-name".into(),
            self.name.clone(),
            "--pod-hash".into(),
            hash.into(),
        ]);
        self
    }

    /// Runs the agent in the pod with this UID.
    pub fn uid(mut self, uid: &str) -> Self {
        self.args.extend(["--pod-uid".into(), uid.into()]);
        self
    }

    pub fn control_port(mut self, port: u16) -> Self {
        self.args.push(format!("--control-port={port}"));
        self
    }

    /// Lets a duty of the leader run five rounds a second.
    pub fn hasten(mut self, duty: &str) -> Self {
        self.args.push(format!("--duty-interval={duty}=200"));
        self
    }

    pub fn workload(mut self, name: &str) -> Self {
        self.args.extend(["--workload".into(), name.to_owned()]);
        self
    }

    pub fn elect(mut self, elect: bool) -> Self {
        self.args.extend(["--elect".into(), elect.to_string()]);
        self
    }

    pub fn signing_key(mut self, file: &Path) -> Self {
        self.args.extend([
            "--signing-key-file".into(),
            file.to_str().unwrap().to_owned(),
        ]);
        self
    }

    /// Sets the folder of the passwords that the app also uses.
    pub fn secrets(mut self, dir: &Path) -> Self {
        self.args
            .extend(["--secrets-dir".into(), dir.to_str().unwrap().to_owned()]);
        self
    }

    /// Sets the folder with the Redis settings of the app.
    pub fn boot_dir(mut self, dir: &Path) -> Self {
        self.args.push(format!("--boot-dir={}", dir.display()));
        self
    }

    /// Sets the folder with the addresses of receivers.
    pub fn notify_dir(mut self, dir: &Path) -> Self {
        self.args.push(format!("--notify-dir={}", dir.display()));
        self
    }

    /// Sets the folder in which the agent tells the app that the pod drains.
    pub fn state_dir(mut self, dir: &Path) -> Self {
        dir.clone_into(&mut self.state_dir);
        self
    }

    /// Gives the agent a wall clock that [`clock::shift`] can change.
    pub fn movable_clock(mut self, library: &Path) -> Self {
        self.clock = Some(library.to_owned());
        self
    }

    pub fn start(mut self) -> Agent {
        if self.args.iter().all(|arg| arg != "--pod-name") {
            self.args.extend(["--name".into(), self.name.clone()]);
        }
        let port = free_port().unwrap();
        std::fs::create_dir_all(&self.state_dir).unwrap();
        let mut command = child_command(&self.program);
        command
            .arg("run")
            .arg("--config-dir")
            .arg(&self.config)
            .args(&self.args);
        command
            .arg(format!("--listen=127.0.0.1:{port}"))
            .arg("--state-dir")
            .arg(&self.state_dir);
        if let Some(library) = &self.clock {
            clock::lend(&mut command, library, &self.state_dir).unwrap();
        }
        let log = self.stage.dir().join(format!("{}.log", self.name));
        let process = Process::spawn(&self.name, command, &log).unwrap();
        Agent {
            process,
            log,
            port,
            state_dir: self.state_dir,
            app_port: self.app_port,
        }
    }
}

/// A running agent process.
#[derive(Debug)]
pub struct Agent {
    process: Process,
    log: PathBuf,
    port: u16,
    state_dir: PathBuf,
    app_port: u16,
}

impl Agent {
    pub fn name(&self) -> &str {
        self.process.name()
    }

    pub fn pid(&self) -> u32 {
        self.process.pid()
    }

    pub fn port(&self) -> u16 {
        self.port
    }

    pub fn app_port(&self) -> u16 {
        self.app_port
    }

    pub fn log(&self) -> String {
        std::fs::read_to_string(&self.log).unwrap()
    }

    pub fn kill(mut self) {
        self.process.kill();
    }

    pub fn terminate(&self) {
        signal(self.process.pid(), rustix::process::Signal::TERM);
    }

    pub async fn exit(&mut self) -> ExitStatus {
        let process = &mut self.process;
        wait::until("the agent to end", SOON, async || process.exited()).await
    }

    /// Changes the agent's wall clock. Needs `movable_clock`.
    pub fn shift_clock(&self, ms: i64) {
        clock::shift(&self.state_dir, ms).unwrap();
    }

    /// Runs the command of the preStop hook.
    pub fn drain(&self) {
        assert!(self.try_drain());
    }

    pub fn try_drain(&self) -> bool {
        self.drain_command().status().unwrap().success()
    }

    pub fn drain_command(&self) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_cabloy-agent"));
        command.arg("drain").arg("--state-dir").arg(&self.state_dir);
        command
    }

    /// Returns the status and the body of a response.
    pub async fn get(&self, path: &str) -> (u16, String) {
        wait::until(&format!("{path} of {}", self.name()), SOON, async || {
            get(self.port, path).await
        })
        .await
    }

    pub async fn status(&self) -> AgentStatus {
        serde_json::from_str(&self.get("/status").await.1).unwrap()
    }

    pub async fn is_ready(&self) -> bool {
        self.get("/readyz").await.0 == 200
    }

    pub async fn until_ready(&self) {
        wait::until(
            &format!("{} to be ready", self.name()),
            SOON,
            async || match self.get("/readyz").await {
                (200, _) => Ok(()),
                (_, said) => Err(said),
            },
        )
        .await;
    }

    /// Waits until `enough` accepts the agent's status, and returns it.
    pub async fn until(&self, what: &str, enough: impl Fn(&AgentStatus) -> bool) -> AgentStatus {
        wait::until(&format!("{}: {what}", self.name()), SOON, async || {
            let status = self.status().await;
            if enough(&status) {
                Ok(status)
            } else {
                Err(format!("{status:#?}\n{}", self.process.log_tail(20)))
            }
        })
        .await
    }

    /// Waits until the agent is a candidate and knows the leader.
    pub async fn until_standing(&self) -> AgentStatus {
        let stands = |it: &ElectionStatus| it.standing && it.leader.is_some();
        self.until("it stands", |status| {
            status.election.as_ref().is_some_and(stands)
        })
        .await
    }

    pub async fn metric(&self, name: &str) -> String {
        let (_, text) = self.get("/metrics").await;
        let line = text
            .lines()
            .find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        line.unwrap_or_else(|| panic!("{name} is not in {text}"))
            .to_owned()
    }
}

/// Sends a GET request to a local port. Returns the status and the body.
pub async fn get(port: u16, path: &str) -> std::io::Result<(u16, String)> {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).await?;
    stream
        .write_all(format!("GET {path} HTTP/1.0\r\n\r\n").as_bytes())
        .await?;
    let mut text = String::new();
    stream.read_to_string(&mut text).await?;
    let (head, body) = text
        .split_once("\r\n\r\n")
        .ok_or_else(|| std::io::Error::other(text.clone()))?;
    let status = head
        .split(' ')
        .nth(1)
        .and_then(|it| it.parse().ok())
        .ok_or_else(|| std::io::Error::other(text.clone()))?;
    Ok((status, body.to_owned()))
}

/// Waits until one of the agents leads, and returns it.
pub async fn leader(agents: &[Agent]) -> &Agent {
    wait::until("a leader", SOON, async || {
        for agent in agents {
            if agent.status().await.election.is_some_and(|it| it.leading) {
                return Some(agent);
            }
        }
        None
    })
    .await
}

/// Waits until the leader has loaded the first schedule, and returns the number of its skipped ticks.
pub async fn skipped(agents: &[Agent]) -> u64 {
    wait::until("a leader with a schedule", SOON, async || {
        let status = leader(agents).await.status().await;
        status.schedules.first().map(|it| it.skipped)
    })
    .await
}
