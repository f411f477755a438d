//! Tests of a worker whose app opens no port, as Vona does with `SERVER_LISTEN_DISABLE`.

use std::io::Write as _;
use std::os::unix::net::UnixStream;

use cabloy_model::names::APP_SOCKET;
use cabloy_testkit::wait::until;
use serde_json::{Value, json};
use tokio::net::TcpSocket;

use crate::harness::{Agent, SOON, Stage, schedule, startup};

/// An agent beside a process that has reported its start, and whose port refuses connections.
struct Worker {
    agent: Agent,
    process: UnixStream,
    _closed_port: TcpSocket,
}

/// Gives web and worker the same migration.
fn deploy_both(file: &mut Value) {
    let revision = |workload: &str| {
        let position = json!({"workload": workload, "owner": workload, "number": 1});
        json!({"startups": {"migrate": "r1"}, "position": position})
    };
    file["schedules"] = json!([]);
    file["startups"] = json!([startup("migrate")]);
    file["revisions"] = json!({"web-1": revision("web"), "worker-1": revision("worker")});
    file["workloads"] = json!({"web": {"elect": true}, "worker": {"elect": false}});
}

async fn start_worker(stage: &Stage) -> Worker {
    stage.files.edit(deploy_both);
    let closed_port = TcpSocket::new_v4().unwrap();
    closed_port.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let pod = stage.agent_beside("worker", closed_port.local_addr().unwrap().port());
    let agent = pod
        .workload("worker")
        .revision("worker-1")
        .elect(false)
        .start();

    let socket = stage.dir().join("state-worker").join(APP_SOCKET);
    let mut process = until("the socket", SOON, async || UnixStream::connect(&socket)).await;
    writeln!(process, "{}", json!({"started": true})).unwrap();
    agent.until("health", |status| status.app.healthy).await;
    Worker {
        agent,
        process,
        _closed_port: closed_port,
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_worker_is_healthy_while_its_process_lives_and_leaves_the_migration_to_web() {
    let stage = Stage::new(1);
    let worker = start_worker(&stage).await;
    let status = worker.agent.status().await;
    assert!(!status.ready && !status.election.unwrap().is_candidate);

    let _web = stage.agent("web").workload("web").revision("web-1").start();
    worker.agent.until_ready().await;

    drop(worker.process);
    let agent = &worker.agent;
    agent.until("its end", |status| !status.app.healthy).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_worker_is_unhealthy_while_work_needs_a_call_to_it() {
    let stage = Stage::new(1);
    let worker = start_worker(&stage).await;
    let mut report = schedule("report", 1_000);
    report["runOn"] = json!("AnyPod");
    report["workloads"] = json!(["worker"]);
    for (path, value) in [
        ("/schedules", json!([report])),
        ("/startups/0/run", json!("OncePerPod")),
        ("/revisions/web-1/startups/migrate", json!("other-image")),
    ] {
        stage
            .files
            .edit(|file| *file.pointer_mut(path).unwrap() = value);
        worker.agent.until(path, |status| !status.app.healthy).await;
        stage.files.edit(deploy_both);
        worker
            .agent
            .until("health", |status| status.app.healthy)
            .await;
    }
}
