//! Tests of how a real `CabloyJS` 4 backend shuts down, with and without an agent. It finishes its work and starts
//! nothing new.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::time::Duration;

use cabloy_testkit::cabloy::{self, APP, BOOT, HEALTH, Pod, Project};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::{require, wait};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::harness::Stage;

const PING: &str = "/api/fx/probe/probe/ping";
const PUSH: &str = "/api/fx/probe/probe/push";

/// Timeout of the blocking Redis command with which a `BullMQ` worker waits for a job.
const QUESTION: Duration = Duration::from_secs(5);

/// A persistent connection of a client.
struct Connection(TcpStream);

impl Connection {
    async fn open(port: u16) -> Self {
        Self(TcpStream::connect(("127.0.0.1", port)).await.unwrap())
    }

    /// Sends a request. Returns the headers after the complete response has arrived.
    async fn post(&mut self, path: &str, body: &Value) -> String {
        let body = body.to_string();
        let head = format!(
            "POST {path} HTTP/1.1\r\nhost: 127.0.0.1\r\ncontent-type: application/json\r\n"
        );
        let request = format!("{head}content-length: {}\r\n\r\n{body}", body.len());
        self.0.write_all(request.as_bytes()).await.unwrap();
        let mut answer = Vec::new();
        loop {
            let text = String::from_utf8_lossy(&answer).to_ascii_lowercase();
            if let Some((head, body)) = text.split_once("\r\n\r\n") {
                let length = head
                    .split("content-length: ")
                    .nth(1)
                    .and_then(|rest| rest.lines().next())
                    .unwrap();
                if body.len() >= length.parse().unwrap() {
                    return head.to_owned();
                }
            }
            assert!(
                self.0.read_buf(&mut answer).await.unwrap() > 0,
                "cut off after {text:?}"
            );
        }
    }
}

/// Returns the numbers of the jobs that have started or finished.
fn jobs(pod: &Pod, kind: &str) -> Vec<u64> {
    pod.events()
        .iter()
        .filter(|event| event.kind == kind)
        .map(|event| event.more["data"]["n"].as_u64().unwrap())
        .collect()
}

/// Adds a job that takes `ms` milliseconds.
async fn push(pod: &Pod, n: u64, ms: u64) {
    let body = json!({"queue": "busy", "data": {"n": n, "ms": ms}}).to_string();
    let answer = pod
        .post(PUSH, &[("content-type", "application/json")], &body)
        .await
        .unwrap();
    assert_eq!(answer.status, 200, "{answer:?}");
}

/// Returns the number of active and waiting jobs.
fn left(redis: &Redis) -> (usize, usize) {
    let length = |list: &str| {
        redis.run(&[
            "LLEN",
            &format!("bull_{APP}:queue:-||fx-probe||busy:{list}"),
        ])
    };
    (length("active"), length("wait"))
}

/// Tests an app with two worker processes, an agent, and a queue that both workers consume.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_draining_app_finishes_its_work_and_starts_none() {
    require!(cabloy::available());
    let project = Project::new();
    let redis = Redis::start();
    let stage = Stage::new(1);
    let database = cabloy::database().await;
    let boot = stage.dir().join("boot");
    let marks = stage.dir().join("state");

    fs::create_dir(&marks).unwrap();
    let preload = boot.join("preload.cjs");
    cabloy_testkit::npm::copy(
        &Path::new(env!("CARGO_MANIFEST_DIR")).join("../preload"),
        &boot,
    )
    .unwrap();
    fs::write(
        boot.join("boot.json"),
        json!({"app": APP, "framework": "cabloy4", "roles": []}).to_string(),
    )
    .unwrap();
    let mut pod = project
        .pod("a", &database, redis.addr())
        .workers(2)
        .env("CABLOY_BOOT_DIR", boot.to_str().unwrap())
        .env("CABLOY_STATE_DIR", marks.to_str().unwrap())
        .env("NODE_OPTIONS", format!("--require {}", preload.display()))
        .spawn()
        .unwrap();
    stage.files.edit(|file| {
        file["app"] = json!({"name": APP, "framework": "cabloy4", "health": {"http": {"method": "POST", "path": HEALTH}}});
        file["startups"] = json!([{
            "name": "warm-up", "run": "OncePerPod", "after": [], "gate": "Ready", "timeoutMs": 120_000,
            "retry": {"limit": 1_000, "initialDelayMs": 100, "factor": 2.0, "maxDelayMs": 1_000},
            "target": {"warmUp": {"tenants": [""]}},
        }]);
    });
    let agent = stage
        .agent_beside("a", pod.port())
        .state_dir(&marks)
        .start();
    wait::until("the agent to be ready", BOOT, async || {
        agent.is_ready().await
    })
    .await;
    let done = async |n: u64| {
        wait::until("a job to be done", crate::harness::SOON, async || {
            let done = jobs(&pod, "queue.done");
            if done.contains(&n) {
                Ok(())
            } else {
                Err(format!("{done:?}"))
            }
        })
        .await;
    };
    push(&pod, 0, 0).await;
    done(0).await;

    // An agent that drains and then restarts cancels the shutdown.
    let agent = drain_and_restart(&stage, agent, &marks).await;
    push(&pod, 1, 0).await;
    done(1).await;

    // Now the pod shuts down. Jobs and a request that take longer than egg's own timeout must finish. New jobs must
    // stay in the queue for other pods. The request takes longest, and one of the processes has none.
    let long = u64::try_from(QUESTION.as_millis()).unwrap() * 5 / 2;
    push(&pod, 2, long).await;
    push(&pod, 3, long).await;
    wait::until(
        "both processes to be at work",
        crate::harness::SOON,
        async || jobs(&pod, "queue.start").len() == 4,
    )
    .await;
    agent.drain();
    let told = tokio::time::Instant::now();
    push(&pod, 4, 0).await;
    let slow = async {
        let mut connection = Connection::open(pod.port()).await;
        connection.post(PING, &json!({"ms": long * 5 / 4})).await
    };
    let end = async {
        tokio::time::sleep_until(told + QUESTION).await;
        pod.terminate();
    };
    let (head, ()) = tokio::join!(slow, end);
    assert!(
        head.starts_with("http/1.1 200") && head.contains("connection: close"),
        "{head}"
    );
    let said = || format!("{:?}\n{}", pod.events(), pod.log_tail(30));
    wait::until("the jobs to be done", crate::harness::SOON, async || {
        let mut done = jobs(&pod, "queue.done");
        done.sort_unstable();
        if done == [0, 1, 2, 3] {
            Ok(())
        } else {
            Err(said())
        }
    })
    .await;
    pod.exit().await;
    assert_eq!(left(&redis), (0, 1), "{:?}", pod.events());
    let refused = TcpStream::connect(("127.0.0.1", pod.port())).await;
    assert!(refused.is_err());
}

/// Drains an agent, and replaces it. The app closes its connections in between, and keeps them afterwards.
async fn drain_and_restart(
    stage: &Stage,
    agent: crate::harness::Agent,
    marks: &Path,
) -> crate::harness::Agent {
    let port = agent.app_port();
    let mut kept = [Connection::open(port).await, Connection::open(port).await];
    agent.drain();
    for connection in &mut kept {
        wait::until(
            "the connection to be let go",
            crate::harness::SOON,
            async || {
                let head = connection.post(PING, &json!({})).await;
                if head.contains("connection: close") {
                    Ok(())
                } else {
                    Err(head)
                }
            },
        )
        .await;
    }
    agent.kill();
    let agent = stage.agent_beside("b", port).state_dir(marks).start();
    agent.until_ready().await;
    let mut kept = Connection::open(port).await;
    wait::until(
        "connections to be kept again",
        crate::harness::SOON,
        async || {
            let head = kept.post(PING, &json!({})).await;
            if head.contains("connection: close") {
                kept = Connection::open(port).await;
                return Err(head);
            }
            Ok(())
        },
    )
    .await;
    agent
}

/// Tests an app with `agent.enabled: false`. Its first sign of the shutdown is SIGTERM.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "nightly"]
async fn nightly_an_app_without_an_agent_finishes_its_work_after_sigterm_and_starts_none() {
    require!(cabloy::available());
    let project = Project::new();
    let redis = Redis::start();
    let database = cabloy::database().await;
    let mut pod = project
        .pod("a", &database, redis.addr())
        .workers(2)
        .preload(&json!({}))
        .start()
        .await;
    // A process consumes jobs only after its first request.
    wait::until("both processes to have had a request", BOOT, async || {
        pod.post(PING, &[], "")
            .await
            .map_err(|error| error.to_string())?;
        let events = pod.events();
        let pids: BTreeSet<_> = events
            .iter()
            .filter(|event| event.kind == "ping")
            .map(|event| event.pid)
            .collect();
        if pids.len() == 2 {
            Ok(())
        } else {
            Err(format!("{pids:?}"))
        }
    })
    .await;

    // Longer than egg's own timeout.
    let long = u64::try_from(QUESTION.as_millis()).unwrap() * 3 / 2;
    let slow = async {
        let mut connection = Connection::open(pod.port()).await;
        connection.post(PING, &json!({"ms": long * 2})).await
    };
    let end = async {
        push(&pod, 0, long).await;
        push(&pod, 1, long).await;
        wait::until(
            "both processes to be at work",
            crate::harness::SOON,
            async || jobs(&pod, "queue.start").len() == 2,
        )
        .await;
        push(&pod, 2, 0).await;
        pod.terminate();
    };
    let (head, ()) = tokio::join!(slow, end);
    assert!(
        head.starts_with("http/1.1 200") && head.contains("connection: close"),
        "{head}"
    );
    pod.exit().await;
    let mut done = jobs(&pod, "queue.done");
    done.sort_unstable();
    assert_eq!(done, [0, 1], "{:?}\n{}", pod.events(), pod.log_tail(30));
    assert_eq!(left(&redis), (0, 1), "{:?}", pod.events());
}
