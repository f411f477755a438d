//! Tests of jobs and broadcasts that the agent sends. The real queues and broadcasts of `CabloyJS` 4 and Vona receive
//! them, each with its own version of `BullMQ` and of the Redis client.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Child, ChildStdin, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::harness::{Agent, Answer, SOON, Stage, schedule};
use cabloy_agent::app::Call;
use cabloy_agent::app::signing::SigningKeys;
use cabloy_agent::config::files::{self, LoadedConfig};
use cabloy_agent::redis::role_connections::RoleConnections;
use cabloy_agent::runs::targets::dispatch::{CallLimit, Transports, dispatch};
use cabloy_engine::runs::{Outcome, OutcomeKind};
use cabloy_testkit::npm;
use cabloy_testkit::process::{child_command, spawn};
use cabloy_testkit::redis::{Redis, Version};
use cabloy_testkit::stalls::StallMonitor;
use cabloy_testkit::{require, wait};
use jiff::Timestamp;
use redis::Value as RedisValue;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::sync::watch;

/// Interval at which `BullMQ`'s workers poll for jobs if nothing wakes them.
const POLL: Duration = Duration::from_secs(5);

/// ID of the run in most tests, and the ID of its job.
const RUN: &str = "prod/shop/nightly@2026-11-23T03:00:00Z";
const ID: &str = "prod/shop/nightly@2026-11-23T03%3A00%3A00Z";

const FRAMEWORKS: [&str; 2] = ["cabloy4", "vona"];

/// A process of the app, with its queues and broadcasts.
pub struct App {
    process: Child,
    input: ChildStdin,
    lines: watch::Receiver<Vec<Value>>,
}

impl App {
    pub async fn start(framework: &str, server: &Redis) -> Self {
        Self::start_with(framework, server, &[]).await
    }

    /// Starts the app with additional settings for its connection to Redis.
    async fn start_with(framework: &str, server: &Redis, settings: &[&str]) -> Self {
        let mut node = child_command("node");
        node.arg(npm::fixture("libraries/cabloyjs").join("app.mjs"))
            .args([framework, &server.addr().port().to_string()]);
        node.args(settings);
        node.env("NODE_PATH", npm::modules("libraries/cabloyjs"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped());
        let mut process = spawn(node).unwrap();
        let input = process.stdin.take().unwrap();
        let output = process.stdout.take().unwrap();
        let (sender, lines) = watch::channel(Vec::new());
        std::thread::spawn(move || {
            for line in BufReader::new(output).lines().map_while(Result::ok) {
                sender.send_modify(|lines: &mut Vec<Value>| {
                    lines.push(serde_json::from_str(&line).unwrap());
                });
            }
        });
        let app = Self {
            process,
            input,
            lines,
        };
        app.until("it is ready", |line| line["ready"].is_string())
            .await;
        app
    }

    /// Returns all lines that the app has printed.
    pub fn said(&self) -> Vec<Value> {
        self.lines.borrow().clone()
    }

    /// Waits until the app has printed a matching line, and returns all lines.
    pub async fn until(&self, what: &str, wanted: impl Fn(&Value) -> bool) -> Vec<Value> {
        let mut lines = self.lines.clone();
        if let Ok(lines) =
            tokio::time::timeout(SOON, lines.wait_for(|lines| lines.iter().any(&wanted))).await
        {
            return lines.unwrap().clone();
        }
        panic!(
            "waited {SOON:?} until {what}, and it said {:#?}",
            self.said()
        )
    }

    pub async fn tell(&mut self, command: Value) -> Value {
        let answers = |lines: &[Value]| {
            lines
                .iter()
                .filter(|line| line.get("answer").is_some())
                .count()
        };
        let before = answers(&self.said());
        writeln!(self.input, "{command}").unwrap();
        let mut lines = self.lines.clone();
        let said = tokio::time::timeout(SOON, lines.wait_for(|lines| answers(lines) > before))
            .await
            .unwrap()
            .unwrap();
        let answer = said
            .iter()
            .rfind(|line| line.get("answer").is_some())
            .unwrap();
        assert!(answer.get("error").is_none(), "{command}: {answer}");
        answer["answer"].clone()
    }

    /// Returns the IDs of the jobs that the app started, in order.
    pub fn did(&self) -> Vec<String> {
        self.said()
            .iter()
            .filter_map(|line| line["did"].as_str().map(str::to_owned))
            .collect()
    }

    async fn until_completed(&self, id: &str) -> Vec<Value> {
        self.until(id, |line| line["event"] == "completed" && line["job"] == id)
            .await
    }

    /// Measures how long this process, the app and its server cannot run.
    fn watch_stalls(&self, server: &Redis) -> StallMonitor {
        StallMonitor::watch([std::process::id(), self.process.id(), server.pid()])
    }

    /// Waits until all jobs that were added before have finished.
    async fn settle(&mut self) {
        let last = format!("last-{}", self.said().len());
        self.tell(json!({ "add": ["last", { "jobId": last }] }))
            .await;
        self.until_completed(&last).await;
    }
}

impl Drop for App {
    fn drop(&mut self) {
        // Both calls fail only if the process has already ended.
        _ = self.process.kill();
        _ = self.process.wait();
    }
}

/// The parts of an agent that call targets, without its election.
struct Sender {
    loaded: LoadedConfig,
    roles: RoleConnections,
    signing: watch::Receiver<SigningKeys>,
    _dir: TempDir,
}

pub fn queue_of(framework: &str) -> Value {
    let (role, name) = match framework {
        "cabloy4" => ("queue", "-||shop-report||render"),
        _ => ("default", "-||shop-report.queue.render"),
    };
    json!({ "queue": {
        "role": role, "prefix": "bull_shop:queue", "queue": name, "module": "shop-report", "queueName": "render",
        "subdomain": "", "data": {"pages": 2},
    } })
}

fn broadcast_of(framework: &str) -> Value {
    let role = if framework == "cabloy4" {
        "broadcast"
    } else {
        "default"
    };
    json!({ "broadcast": {
        "role": role, "channel": "broadcast_shop:", "module": "shop-report", "broadcastName": "refresh",
        "subdomain": "", "data": {"pages": 2},
    } })
}

fn with(mut target: Value, kind: &str, fields: &Value) -> Value {
    target[kind]
        .as_object_mut()
        .unwrap()
        .extend(fields.as_object().unwrap().clone());
    target
}

fn client(server: &Redis) -> Value {
    json!({ "host": "127.0.0.1", "port": server.addr().port(), "db": 0 })
}

impl Sender {
    fn new(framework: &str, target: &Value, server: &Value) -> Self {
        let dir = TempDir::new().unwrap();
        let mut nightly = schedule("nightly", 60_000);
        nightly["target"] = target.clone();
        let file = json!({
            "cluster": "prod/shop",
            "app": {"name": "shop", "framework": framework, "port": 1, "health": {"tcp": {}}},
            "election": {"ttlMs": 10_000},
            "schedules": [nightly],
        });
        std::fs::write(dir.path().join("agent.json"), file.to_string()).unwrap();
        let (_, fields) = target.as_object().unwrap().iter().next().unwrap();
        for (role, client) in [
            ("redlock", json!([server])),
            (fields["role"].as_str().unwrap(), server.clone()),
        ] {
            std::fs::create_dir_all(dir.path().join("redis").join(role)).unwrap();
            std::fs::write(
                dir.path().join("redis").join(role).join("client.json"),
                client.to_string(),
            )
            .unwrap();
        }
        let (loaded, _) = files::load(dir.path()).unwrap();
        Self {
            loaded,
            roles: RoleConnections::default(),
            signing: watch::channel(SigningKeys::default()).1,
            _dir: dir,
        }
    }

    async fn call(&self) -> Outcome {
        self.started(1, "2026-11-23T03:00:00Z").await
    }

    /// Makes an attempt, and repeats it while there is no connection.
    async fn started(&self, attempt: u32, run: &str) -> Outcome {
        wait::until("a connection", SOON, async || {
            let outcome = self.attempt(attempt, run).await;
            if outcome.kind == OutcomeKind::NotStarted {
                Err(outcome.message.to_string())
            } else {
                Ok(outcome)
            }
        })
        .await
    }

    async fn attempt(&self, attempt: u32, run: &str) -> Outcome {
        let limit = CallLimit::default();
        let ways = Transports {
            commands: &cabloy_agent::pod::command_runner::CommandRunner::default(),
            loaded: &self.loaded,
            roles: &self.roles,
            signing: &self.signing,
            connections: &Arc::default(),
            app_limit: &limit,
            redis_limit: &limit,
        };
        let call = Call {
            min_timeout_ms: None,
            cluster: "prod/shop".into(),
            kind: "schedule",
            name: "nightly".into(),
            run: run.into(),
            time: run.parse().unwrap(),
            token: Some(1),
            attempt,
            deadline: Timestamp::now(),
            is_query: false,
            keeps_output: false,
            is_rare: false,
            context: cabloy_agent::app::trace_context::Context {
                trace: 1,
                span: 1,
                sampled: false,
            },
            target: self.loaded.file.schedules[0].target.clone(),
        };
        let called = dispatch(&ways, &call, SOON).await.unwrap();
        assert_eq!(called.higher_token, None);
        called.outcome
    }

    async fn done(&self) {
        let outcome = self.call().await;
        assert_eq!(outcome.kind, OutcomeKind::Done, "{outcome:?}");
    }
}

/// Returns the hash of a job in Redis, without its ID and times.
fn stored(server: &Redis, queue: &str, id: &str) -> BTreeMap<String, Value> {
    let hash: BTreeMap<String, String> = server.run(&["HGETALL", &format!("{queue}:{id}")]);
    let value = |text: &str| serde_json::from_str(text).unwrap_or_else(|_| json!(text));
    let without_id = |text: &str| {
        text.replace(&id.replace('/', "\\/"), "ID")
            .replace(id, "ID")
    };
    let mut job: BTreeMap<_, _> = hash
        .iter()
        .map(|(field, text)| (field.clone(), value(&without_id(text))))
        .collect();
    for field in ["timestamp", "processedOn", "finishedOn"] {
        assert!(
            job.remove(field).is_some_and(|time| time.is_u64()),
            "{field} of {hash:?}"
        );
    }
    job
}

/// Returns the events of a job, in order.
fn events(server: &Redis, queue: &str, id: &str) -> Vec<BTreeMap<String, String>> {
    let stream: Vec<(String, BTreeMap<String, String>)> =
        server.run(&["XRANGE", &format!("{queue}:events"), "-", "+"]);
    let ours = stream
        .into_iter()
        .map(|(_, event)| event)
        .filter(|event| event.get("jobId").is_some_and(|job_id| job_id == id));
    let without_id = |(field, text): (String, String)| (field, text.replace(id, "ID"));
    ours.map(|event| event.into_iter().map(without_id).collect())
        .collect()
}

fn queue_key(framework: &str) -> String {
    let target = queue_of(framework);
    format!(
        "{}:{}",
        target["queue"]["prefix"].as_str().unwrap(),
        target["queue"]["queue"].as_str().unwrap()
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_is_as_the_app_itself_adds_it() {
    for framework in FRAMEWORKS {
        let server = Redis::start();
        let mut app = App::start(framework, &server).await;
        let more = json!({
            "queueNameSub": "pdf", "jobName": "hourly",
            "options": {"attempts": 3, "backoff": {"type": "fixed", "delay": 10}, "removeOnFail": true},
        });
        let sender = Sender::new(
            framework,
            &with(queue_of(framework), "queue", &more),
            &client(&server),
        );
        let before = Timestamp::now().as_millisecond();
        sender.done().await;
        app.until_completed(ID).await;
        let options = json!({
            "jobId": "theirs", "attempts": 3, "backoff": {"type": "fixed", "delay": 10}, "removeOnFail": true,
        });
        let info = json!({ "data": {"pages": 2}, "queueNameSub": "pdf", "jobName": "hourly", "jobOptions": options.clone() });
        app.tell(json!({ "push": info })).await;
        let said = app.until_completed("theirs").await;

        let queue = queue_key(framework);
        assert_eq!(
            stored(&server, &queue, ID),
            stored(&server, &queue, "theirs"),
            "{framework}"
        );
        assert_eq!(
            events(&server, &queue, ID),
            events(&server, &queue, "theirs"),
            "{framework}"
        );
        // The app's worker must handle both jobs in the same way.
        let did = |id: &str| {
            let mut done = said.iter().find(|line| line["did"] == id).unwrap().clone();
            done["did"] = json!("ID");
            done
        };
        assert_eq!(did(ID), did("theirs"));
        assert_eq!(
            (&did(ID)["name"], &did(ID)["data"]),
            (&json!("hourly"), &json!({"pages": 2}))
        );
        // The app must also find the job by its ID.
        let job = app.tell(json!({ "job": ID })).await;
        assert_eq!((&job["id"], &job["name"]), (&json!(ID), &json!("hourly")));
        assert_eq!(
            (&job["opts"]["jobId"], &job["opts"]["attempts"]),
            (&json!(ID), &json!(3))
        );
        assert_eq!(job["returnvalue"], json!({ "rendered": ID }));
        let added = job["timestamp"].as_i64().unwrap();
        assert!(
            (before..=Timestamp::now().as_millisecond()).contains(&added),
            "{added}"
        );

        // The agent must leave only one key of its own.
        let keys: BTreeSet<String> = server.run(&["KEYS", "*"]);
        let strange: Vec<_> = keys
            .iter()
            .filter(|key| key.contains("cabloy-agent"))
            .collect();
        assert_eq!(strange, [&format!("{queue}:cabloy-agent:{ID}")]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_idle_worker_takes_it_at_once() {
    for framework in FRAMEWORKS {
        let server = Redis::start();
        let mut app = App::start(framework, &server).await;
        app.settle().await;
        tokio::time::sleep(Duration::from_millis(500)).await;
        let sender = Sender::new(framework, &queue_of(framework), &client(&server));
        let stalls = app.watch_stalls(&server);
        let began = Instant::now();
        sender.done().await;
        app.until_completed(ID).await;
        let took = began.elapsed();
        let stalled = stalls.finish();
        println!("{framework}: done after {took:?}");
        assert!(
            took < POLL / 2 + stalled,
            "{framework}: it was found, and nothing told of it: {took:?}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_run_is_done_once_whatever_its_attempts() {
    for (framework, removed) in [
        ("cabloy4", false),
        ("cabloy4", true),
        ("vona", false),
        ("vona", true),
    ] {
        let server = Redis::start();
        let mut apps = [
            App::start(framework, &server).await,
            App::start(framework, &server).await,
        ];
        let options = if removed {
            json!({ "removeOnComplete": true })
        } else {
            json!({})
        };
        let target = with(queue_of(framework), "queue", &json!({ "options": options }));
        // Two agents, each with half of the attempts.
        let senders = [0, 1].map(|_| Sender::new(framework, &target, &client(&server)));
        let attempt =
            |number: u32| senders[number as usize % 2].started(number, "2026-11-23T03:00:00Z");
        let outcomes = futures::future::join_all((1..=16).map(attempt)).await;
        assert!(
            outcomes
                .iter()
                .all(|outcome| outcome.kind == OutcomeKind::Done),
            "{outcomes:?}"
        );
        // Only one of the two apps runs the job, but both receive its event.
        for app in &apps {
            app.until_completed(ID).await;
        }
        let kept = apps[0].tell(json!({ "job": ID })).await;
        assert_eq!(kept.is_null(), removed);
        // The agent still knows the run after the job has finished.
        assert_eq!(attempt(17).await.kind, OutcomeKind::Done);
        assert_eq!(
            senders[0].started(1, "2026-11-23T04:00:00Z").await.kind,
            OutcomeKind::Done
        );
        // Either app may run the job, and must have finished it before its last one.
        let second = ID.replace("T03", "T04");
        for app in &apps {
            app.until_completed(&second).await;
        }
        for app in &mut apps {
            app.settle().await;
        }
        let did: Vec<_> = apps
            .iter()
            .flat_map(App::did)
            .filter(|id| !id.starts_with("last-"))
            .collect();
        let times = |id: &str| did.iter().filter(|done_id| *done_id == id).count();
        assert_eq!(
            (times(ID), times(&second)),
            (1, 1),
            "{framework}, removed {removed}: {did:?}"
        );
        let known: i64 = server.run(&[
            "PTTL",
            &format!("{}:cabloy-agent:{ID}", queue_key(framework)),
        ]);
        // The key expires an hour after the deadline. Otherwise, a schedule that ticks each second would fill Redis.
        assert!((3_500_000..=3_630_000).contains(&known), "{known}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn in_a_paused_queue_it_waits() {
    for framework in FRAMEWORKS {
        let server = Redis::start();
        let mut app = App::start(framework, &server).await;
        app.settle().await;
        app.tell(json!({ "pause": null })).await;
        let sender = Sender::new(framework, &queue_of(framework), &client(&server));
        sender.done().await;
        let counts = app.tell(json!({ "counts": null })).await;
        assert_eq!(
            (&counts["paused"], &counts["active"]),
            (&json!(1), &json!(0)),
            "{framework}: {counts}"
        );
        tokio::time::sleep(Duration::from_millis(500)).await;
        assert!(
            !app.did().contains(&ID.to_owned()),
            "{framework}: {:?}",
            app.did()
        );
        let stalls = app.watch_stalls(&server);
        let began = Instant::now();
        app.tell(json!({ "resume": null })).await;
        app.until_completed(ID).await;
        let took = began.elapsed();
        let stalled = stalls.finish();
        assert!(took < POLL / 2 + stalled, "{framework}: {took:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn beside_delayed_and_prioritised_jobs_it_comes_in_turn() {
    for framework in FRAMEWORKS {
        let server = Redis::start();
        let mut app = App::start(framework, &server).await;
        app.tell(json!({ "add": ["later", { "jobId": "later", "delay": 5_000 }] }))
            .await;
        let sender = Sender::new(framework, &queue_of(framework), &client(&server));
        sender.done().await;
        app.until_completed(ID).await;
        assert_eq!(
            app.did(),
            [ID],
            "{framework}: the delayed one is not due yet"
        );
        app.until_completed("later").await;

        app.tell(json!({ "pause": null })).await;
        for (id, options) in [
            ("low", json!({ "priority": 9 })),
            ("plain", json!({})),
            ("high", json!({ "priority": 1 })),
        ] {
            let mut options = options;
            options["jobId"] = json!(id);
            app.tell(json!({ "add": [id, options] })).await;
        }
        let second = "2026-11-23T04:00:00Z";
        assert_eq!(sender.started(1, second).await.kind, OutcomeKind::Done);
        app.tell(json!({ "resume": null })).await;
        let ours = ID.replace("T03", "T04");
        for id in ["low", "plain", "high", &ours] {
            app.until_completed(id).await;
        }
        let did = app.did();
        let place = |id: &str| did.iter().position(|done_id| done_id == id).unwrap();
        assert!(
            place("plain") < place(&ours),
            "{framework}: jobs without priority go in order: {did:?}"
        );
        if framework == "vona" {
            assert!(
                place(&ours) < place("high") && place("high") < place("low"),
                "{did:?}"
            );
        }
        assert_eq!(
            did.iter().collect::<BTreeSet<_>>().len(),
            did.len(),
            "{framework}: one ran twice: {did:?}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_that_fails_is_tried_again_by_the_worker() {
    for framework in FRAMEWORKS {
        let server = Redis::start();
        let app = App::start(framework, &server).await;
        let options = json!({ "data": {"fails": 2}, "options": {"attempts": 3, "backoff": {"type": "fixed", "delay": 10}} });
        let sender = Sender::new(
            framework,
            &with(queue_of(framework), "queue", &options),
            &client(&server),
        );
        sender.done().await;
        app.until_completed(ID).await;
        assert_eq!(app.did(), [ID; 3], "{framework}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn it_is_done_on_older_and_newer_servers() {
    for version in [Version::V6_2, Version::V8, Version::Valkey9_1] {
        let program = require!(version.program());
        for framework in FRAMEWORKS {
            let server = Redis::builder().binary(&program).start();
            let mut app = App::start(framework, &server).await;
            let sender = Sender::new(framework, &queue_of(framework), &client(&server));
            sender.done().await;
            app.until_completed(ID).await;
            sender.done().await;
            app.settle().await;
            assert_eq!(
                app.did().iter().filter(|id| *id == ID).count(),
                1,
                "{framework}"
            );
        }
    }
}

#[tokio::test]
async fn a_queue_at_its_concurrency_limit_wakes_no_worker() {
    let server = Redis::start();
    let key = |name: &str| format!("{}:{name}", queue_key("vona"));
    let _: RedisValue = server.run(&["HSET", &key("meta"), "concurrency", "1"]);
    let _: RedisValue = server.run(&["LPUSH", &key("active"), "one"]);
    let sender = Sender::new("vona", &queue_of("vona"), &client(&server));
    let woken = || server.run::<bool>(&["EXISTS", &key("marker")]);
    sender.done().await;
    assert!(!woken());
    let _: RedisValue = server.run(&["LPOP", &key("active")]);
    assert_eq!(
        sender.started(1, "2026-11-23T04:00:00Z").await.kind,
        OutcomeKind::Done
    );
    assert!(woken());
    let waiting: Vec<String> = server.run(&["LRANGE", &key("wait"), "0", "-1"]);
    assert_eq!(waiting, [ID.replace("T03", "T04"), ID.to_owned()]);
}

#[tokio::test]
async fn keys_of_another_type_are_left_alone() {
    for (key, command) in [
        ("wait", ["SET", "text"]),
        ("events", ["SADD", "set"]),
        ("meta", ["RPUSH", "list"]),
    ] {
        let server = Redis::start();
        let key = format!("{}:{key}", queue_key("vona"));
        let _: RedisValue = server.run(&[command[0], &key, command[1]]);
        let sender = Sender::new("vona", &queue_of("vona"), &client(&server));
        let outcome = sender.call().await;
        assert_eq!(
            (outcome.kind, &*outcome.reason),
            (OutcomeKind::Rejected, "NoQueue")
        );
        assert!(outcome.message.contains(&key), "{:?}", outcome.message);
        assert_eq!(server.run::<Vec<String>>(&["KEYS", "*"]), [key]);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn an_unreachable_server_starts_no_run() {
    for target in [queue_of("cabloy4"), broadcast_of("cabloy4")] {
        let server = Redis::builder().durable().start();
        let _app = App::start("cabloy4", &server).await;
        let sender = Sender::new("cabloy4", &target, &client(&server));
        sender.done().await;
        server.pause();
        let outcome = sender.attempt(1, "2026-11-23T04:00:00Z").await;
        assert_eq!(
            (outcome.kind, &*outcome.reason),
            (OutcomeKind::NotStarted, "NoConnection"),
            "{outcome:?}"
        );
        // If several attempts wait for a connection, only one of them connects.
        let began = Instant::now();
        let many = (0..20).map(|_| sender.attempt(1, "2026-11-23T04:00:00Z"));
        let outcomes = futures::future::join_all(many).await;
        assert!(
            outcomes
                .iter()
                .all(|outcome| outcome.kind == OutcomeKind::NotStarted),
            "{outcomes:?}"
        );
        assert!(
            began.elapsed() < Duration::from_secs(15),
            "{:?}",
            began.elapsed()
        );
        server.resume();
        assert_eq!(
            sender.started(1, "2026-11-23T04:00:00Z").await.kind,
            OutcomeKind::Done
        );
        server.kill();
        let outcome = sender.attempt(1, "2026-11-23T05:00:00Z").await;
        assert_eq!(
            (outcome.kind, outcome.retry_after_ms),
            (OutcomeKind::NotStarted, Some(500)),
            "{outcome:?}"
        );
    }
}

#[tokio::test]
async fn a_job_waits_while_the_server_is_out_of_memory() {
    let server = Redis::start();
    let sender = Sender::new("cabloy4", &queue_of("cabloy4"), &client(&server));
    let _: RedisValue = server.run(&["CONFIG", "SET", "maxmemory", "1"]);
    wait::until("the cause to be named", SOON, async || {
        let outcome = sender.attempt(1, "2026-11-23T03:00:00Z").await;
        assert_eq!(outcome.kind, OutcomeKind::NotStarted, "{outcome:?}");
        outcome.message.contains("OOM")
    })
    .await;
    let _: RedisValue = server.run(&["CONFIG", "SET", "maxmemory", "0"]);
    sender.done().await;
}

#[tokio::test]
async fn an_error_of_the_server_is_a_failure() {
    let dir = TempDir::new().unwrap();
    let secret = dir.path().join("password");
    std::fs::write(&secret, "not-s3cret\n").unwrap();
    let server = Redis::builder().password("s3cret").start();
    let with_password = |server: &Redis| {
        let mut client = client(server);
        client["password"] = json!({ "$file": secret });
        client
    };
    for target in [queue_of("cabloy4"), broadcast_of("cabloy4")] {
        let sender = Sender::new("cabloy4", &target, &with_password(&server));
        let outcome = sender.call().await;
        assert_eq!(
            (outcome.kind, &*outcome.reason),
            (OutcomeKind::Failed, "WrongPassword")
        );
        assert!(!outcome.message.contains("s3cret"), "{:?}", outcome.message);
    }
    std::fs::write(&secret, "s3cret\n").unwrap();
    let sender = Sender::new("cabloy4", &queue_of("cabloy4"), &with_password(&server));
    sender.done().await;
    let _: RedisValue = server.run(&["REPLICAOF", "127.0.0.1", "1"]);
    wait::until("the role to be named", SOON, async || {
        let outcome = sender.attempt(1, "2026-11-23T04:00:00Z").await;
        assert_eq!(
            (outcome.kind, &*outcome.reason),
            (OutcomeKind::NotStarted, "NoConnection"),
            "{outcome:?}"
        );
        outcome.message.contains("replica")
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn apps_receive_a_broadcast_like_their_own() {
    for framework in FRAMEWORKS {
        let server = Redis::start();
        let sender = Sender::new(framework, &broadcast_of(framework), &client(&server));
        let outcome = sender.call().await;
        assert_eq!(
            (outcome.kind, &*outcome.reason),
            (OutcomeKind::Failed, "NobodyListens")
        );
        assert!(
            outcome.message.contains("broadcast_shop:"),
            "{:?}",
            outcome.message
        );

        let mut apps = [
            App::start(framework, &server).await,
            App::start(framework, &server).await,
        ];
        sender.done().await;
        apps[0].tell(json!({ "emit": {"pages": 2} })).await;
        for app in &apps {
            let two = |what: &'static str| {
                let mut lines = app.lines.clone();
                async move {
                    let of = |lines: &[Value]| -> Vec<Value> {
                        lines
                            .iter()
                            .filter_map(|line| line.get(what))
                            .cloned()
                            .collect()
                    };
                    let said =
                        tokio::time::timeout(SOON, lines.wait_for(|lines| of(lines).len() == 2))
                            .await;
                    of(&said.unwrap_or_else(|_| panic!("two of {what}")).unwrap())
                }
            };
            let texts: Vec<_> = two("text")
                .await
                .iter()
                .map(|text| text.as_str().unwrap().to_owned())
                .collect();
            assert_eq!(
                texts[0],
                texts[1].replace("one-of-the-app", RUN),
                "{framework}: to the letter"
            );
            let received = two("heard").await;
            let own = if framework == "cabloy4" {
                "sameAsCaller"
            } else {
                "isEmitter"
            };
            assert_ne!(
                received[0].get(own),
                Some(&json!(true)),
                "{framework}: no process takes it for its own"
            );
            assert_eq!(received[0]["data"], json!({"pages": 2}));
            let place = if framework == "cabloy4" {
                "subdomain"
            } else {
                "instanceName"
            };
            assert_eq!(received[0][place], json!(""));
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn each_tick_of_a_schedule_is_one_job_though_the_leader_is_killed() {
    const PERIOD_MS: i64 = 200;
    let dir = TempDir::new().unwrap();
    let secret = dir.path().join("password");
    std::fs::write(&secret, "s3cret\n").unwrap();
    let queues = Redis::builder().password("s3cret").start();
    let mut role = client(&queues);
    role["password"] = json!({ "$file": secret });
    role["db"] = json!(3);
    let stage = Stage::new(3);
    stage.files.role("queue", &role);
    stage.files.edit(|file| {
        let mut nightly = schedule("nightly", PERIOD_MS);
        nightly["target"] = queue_of("cabloy4");
        nightly["onTimeout"] = json!("Retry");
        nightly["retry"]["limit"] = json!(1);
        nightly["timeoutMs"] = json!(2_000);
        file["schedules"] = json!([nightly]);
        file["app"]["framework"] = json!("cabloy4");
        file["election"]["ttlMs"] = json!(1_500);
    });
    let mut agents: Vec<Agent> = ["a", "b", "c"].map(|name| stage.agent(name).start()).into();
    let app = App::start_with("cabloy4", &queues, &["password=s3cret", "db=3"]).await;
    let did = async |count: usize| {
        let mut lines = app.lines.clone();
        let enough = |lines: &Vec<Value>| {
            lines.iter().filter(|line| line["did"].is_string()).count() >= count
        };
        tokio::time::timeout(SOON, lines.wait_for(enough))
            .await
            .unwrap_or_else(|_| panic!("{count} jobs"))
            .unwrap();
    };
    did(10).await;
    let name = crate::harness::leader(&agents).await.name().to_owned();
    let index = agents
        .iter()
        .position(|agent| agent.name() == name)
        .unwrap();
    agents.remove(index).kill();
    did(30).await;
    let jobs = app.did();
    let ticks: BTreeSet<i64> = jobs
        .iter()
        .map(|id| {
            let tick = id
                .strip_prefix("prod/shop/nightly@")
                .unwrap()
                .replace("%3A", ":");
            tick.parse::<Timestamp>().unwrap().as_millisecond()
        })
        .collect();
    assert_eq!(ticks.len(), jobs.len(), "one was done twice: {jobs:?}");
    let span = (ticks.last().unwrap() - ticks.first().unwrap()) / PERIOD_MS + 1;
    let skipped = crate::harness::skipped(&agents).await;
    let absent = u64::try_from(span).unwrap() - ticks.len() as u64;
    assert!(
        absent <= skipped,
        "{absent} of {span} ticks are missing, and {skipped} were skipped: {jobs:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn jobs_that_are_added_hide_no_app_that_fails() {
    let queues = Redis::start();
    let stage = Stage::new(1);
    stage.files.role("queue", &client(&queues));
    stage.files.edit(|file| {
        let mut jobs = schedule("jobs", 100);
        jobs["target"] = queue_of("cabloy4");
        file["schedules"] = json!([schedule("a", 300), jobs]);
        file["app"]["framework"] = json!("cabloy4");
    });
    let agents = [stage.agent("a").start(), stage.agent("b").start()];
    let name = crate::harness::leader(&agents).await.name().to_owned();
    stage.calls_until("a tick", |calls| !calls.is_empty()).await;
    let other = agents.iter().find(|agent| agent.name() != name).unwrap();
    other.until_standing().await;
    stage.answer_of(&name, "/a", Answer::Status(500));
    stage
        .calls_until("the other calls", |calls| {
            calls.iter().any(|call| call.agent != name)
        })
        .await;
    let added: Vec<String> = queues.run(&[
        "LRANGE",
        &format!("{}:wait", queue_key("cabloy4")),
        "0",
        "-1",
    ]);
    assert_eq!(added.iter().collect::<BTreeSet<_>>().len(), added.len());
}
