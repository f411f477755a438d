//! Situations in which an app of the last release works. Each plays with the programs of one version.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use cabloy_model::finished_run::Verdict;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::history::Row;
use cabloy_testkit::cabloy::BOOT;
use cabloy_testkit::vona::full_app;
use cabloy_testkit::wait::try_until;
use cabloy_testkit::{npm, redis::Redis};
use jiff::Timestamp;
use serde_json::{Value, json};

use super::trial::{Version, output, plan, save};
use crate::harness::{Agent, Answer, SOON, Stage};
use crate::native_data::problem;

#[derive(Clone, Copy)]
pub enum Story {
    OwnClient,
    SuspendWithoutLeader,
    HistoryWithoutInfo,
    SharedPrefix,
    FailingStartup,
}

impl Story {
    pub const ALL: [(&str, Self); 5] = [
        ("a client whose host is in redis.default", Self::OwnClient),
        (
            "suspend and resume while the app is down",
            Self::SuspendWithoutLeader,
        ),
        (
            "stored history and a user without INFO",
            Self::HistoryWithoutInfo,
        ),
        ("two resources with one prefix", Self::SharedPrefix),
        ("a startup of Vona that fails", Self::FailingStartup),
    ];

    pub async fn works(self, version: &Version) -> Result<(), String> {
        let stage = Stage::new(1);
        match self {
            Self::OwnClient => own_client_keeps_its_server(version, stage.dir()).await,
            Self::SuspendWithoutLeader => suspend_needs_no_leader(version, &stage).await,
            Self::HistoryWithoutInfo => stored_rows_stay(version, &stage).await,
            Self::SharedPrefix => shared_queues_are_trimmed(version, &stage).await,
            Self::FailingStartup => pod_works_without_a_startup(version, &stage).await,
        }
    }
}

fn resource(name: &str, redis: &Redis, mut spec: Value) -> Value {
    spec["workloads"] = json!([{"name": name}]);
    spec["redis"] = json!({"host": "127.0.0.1", "port": redis.addr().port()});
    json!({
        "apiVersion": "cabloy.io/v1alpha1", "kind": "CabloyCluster",
        "metadata": {"name": name, "namespace": "prod"}, "spec": spec,
    })
}

/// Plans a resource, and starts its agent.
async fn start(version: &Version, stage: &Stage, name: &str, spec: Value) -> Result<Agent, String> {
    let manifest = resource(name, &stage.redis[0], spec).to_string();
    let config = plan(version, &stage.dir().join(name), &manifest).await?;
    let pod = stage.agent_again(name, 0).config(&config);
    Ok(pod.program(&version.programs.join("cabloy-agent")).start())
}

async fn own_client_keeps_its_server(version: &Version, dir: &Path) -> Result<(), String> {
    let fixture = npm::fixture("preload");
    npm::copy(&fixture.join("app"), &dir.join("app")).unwrap();
    fs::copy(fixture.join("load.js"), dir.join("load.js")).unwrap();
    symlink(npm::modules("preload"), dir.join("node_modules")).unwrap();
    let boot =
        json!({"app": "shop", "framework": "cabloy4", "roles": ["queue"], "defaultRole": "queue"});
    save(&dir.join("boot/boot.json"), &boot.to_string());
    save(
        &dir.join("boot/queue.json"),
        r#"{"host": "main", "port": 6379, "db": 2}"#,
    );
    let carts = json!({"keyPrefix": "carts:"});
    let config = json!({"redis": {"default": {"host": "carts-redis", "db": 5}, "clients": {"carts": carts}}});
    let mut node = Command::new("node");
    node.arg("--require").arg(version.preload());
    node.args(["../load.js", "worker", "egg-core"])
        .current_dir(dir.join("app"));
    node.env("CABLOY_BOOT_DIR", dir.join("boot"))
        .env("EGG_APP_CONFIG", config.to_string());
    let printed = output(node.env("EGG_SERVER_ENV", "prod").env("HOME", dir)).await?;
    let facts = printed.lines().find_map(|line| line.strip_prefix("FACTS "));
    let clients = &serde_json::from_str::<Value>(facts.ok_or(&printed)?).unwrap()["redis"];
    let is_right = clients["carts"] == carts && clients["queue"]["host"] == "main";
    is_right.then_some(()).ok_or_else(|| clients.to_string())
}

/// The agent is real, and its app is down. A stand-in answers for the API server, and has the operator's confirmation.
async fn suspend_needs_no_leader(version: &Version, stage: &Stage) -> Result<(), String> {
    let schedules = json!([{"name": "job", "every": "1s", "target": {"http": {"path": "/job"}}}]);
    let spec = json!({"app": {"framework": "generic", "port": 1}, "schedules": schedules});
    let agent = start(version, stage, "shop", spec.clone()).await?;
    let mut stored = resource("shop", &stage.redis[0], spec);
    stored["metadata"]["annotations"] = json!({"cabloy.io/suspend": "*"});
    let pod = json!({"metadata": {"name": "web"}, "status": {"podIP": "127.0.0.1"}});
    let list = |item: &Value| json!({"metadata": {}, "items": [item]});
    let resources = "/apis/cabloy.io/v1alpha1/namespaces/prod/cabloyclusters";
    for (path, body) in [
        ("/api/v1/namespaces/prod/pods", list(&pod)),
        (
            "/api/v1/namespaces/prod/pods/web:7070/proxy/status",
            agent.status_json().await,
        ),
    ] {
        stage.answer(path, Answer::Body(body));
    }
    let kubeconfig = json!({
        "current-context": "here",
        "clusters": [{"name": "here", "cluster": {"server": format!("http://127.0.0.1:{}", stage.app("api", 0))}}],
        "contexts": [{"name": "here", "context": {"cluster": "here", "user": "me", "namespace": "prod"}}],
        "users": [{"name": "me", "user": {}}],
    });
    let file = stage.dir().join("kubeconfig");
    save(&file, &kubeconfig.to_string());
    for (name, accepted) in [
        ("suspend", json!(["cabloy.io/suspend=*"])),
        ("resume", json!([])),
    ] {
        stored["status"] = json!({"acceptedRequests": accepted, "workloads": [{"kind": "Deployment", "name": "web", "state": "Applied", "replicas": 1}]});
        stage.answer(resources, Answer::Body(list(&stored)));
        stage.answer(&format!("{resources}/shop"), Answer::Body(stored.clone()));
        let mut command = Command::new(version.programs.join("cabloy"));
        command.args([name, "--all"]).env_clear();
        output(command.env("KUBECONFIG", &file)).await?;
    }
    Ok(())
}

async fn stored_rows_stay(version: &Version, stage: &Stage) -> Result<(), String> {
    const RUNS: &str = "cabloy:{prod/shop}:history:job:runs";
    let redis = &stage.redis[0];
    for age in (1..=100).rev() {
        let end = Timestamp::now() - Duration::from_mins(age);
        let row = json!(Row {
            tick: Some(end),
            ..Row::new(Verdict::Done, end)
        });
        let () = redis.run(&["LPUSH", RUNS, &format!("{} {row}", end.as_millisecond())]);
    }
    let () = redis.run(&["ACL", "SETUSER", "default", "-@dangerous"]);
    let schedules = json!([{"name": "job", "every": "1s", "target": {"http": {"path": "/job"}}}]);
    let app = json!({"framework": "generic", "port": stage.app("shop", 0)});
    let _agent = start(
        version,
        stage,
        "shop",
        json!({"app": app, "schedules": schedules}),
    )
    .await?;
    stage.calls_until("runs", |calls| calls.len() > 3).await;
    let rows: u64 = redis.run(&["LLEN", RUNS]);
    (rows >= 100)
        .then_some(())
        .ok_or(format!("{rows} of 100 rows are left"))
}

async fn shared_queues_are_trimmed(version: &Version, stage: &Stage) -> Result<(), String> {
    let redis = &stage.redis[0];
    let mut agents = Vec::new();
    for (count, [name, partner]) in [(1, ["web", "workers"]), (2, ["workers", "prod/web"])] {
        let app = json!({"name": "shop", "framework": "vona", "port": stage.app(name, 0), "sharedWith": [partner]});
        agents.push(
            start(
                version,
                stage,
                name,
                json!({"app": app, "queues": {"history": {"completed": 5}}}),
            )
            .await?,
        );
        let marks =
            async || redis.run::<u64>(&["HLEN", "bull_shop:queue:cabloy-agent:users"]) == count;
        try_until("its mark", SOON, marks)
            .await
            .map_err(|error| error.to_string())?;
    }
    let queue = "bull_shop:queue:-||shop.queue.mail";
    let () = redis.run(&["SET", &format!("{queue}:id"), "50"]);
    for id in (1..=50).map(|id| id.to_string()) {
        let () = redis.run(&["ZADD", &format!("{queue}:completed"), &id, &id]);
    }
    let works = try_until("five jobs and one guard", SOON, async || {
        let jobs: u64 = redis.run(&["ZCARD", &format!("{queue}:completed")]);
        let statuses = [agents[0].status().await, agents[1].status().await];
        let guards = statuses
            .iter()
            .filter(|status| status.guard.is_some())
            .count();
        let kinds = [ProblemKind::KeyspaceShared, ProblemKind::NotGuarded];
        let warning = statuses
            .iter()
            .find_map(|status| kinds.into_iter().find_map(|kind| problem(status, kind)));
        (jobs == 5 && guards == 1 && warning.is_none())
            .then_some(())
            .ok_or(format!("{jobs} jobs, {guards} guards, {warning:?}"))
    });
    works.await.map_err(|error| error.to_string())
}

async fn pod_works_without_a_startup(version: &Version, stage: &Stage) -> Result<(), String> {
    let app = |port: u16| json!({"framework": "vona", "port": port, "optionalStartups": ["fx-probe:tenant"]});
    let report = json!({"enable": true, "repeat": {"pattern": "* * * * * *"}});
    let onions = json!({"startup": {"fx-probe:tenant": {"after": true}}, "schedule": {"fx-probe:report": report}});
    let mut project = full_app::Project::new(&json!({"onions": onions}));
    save(&stage.dir().join("broken"), "");
    project.env = [
        ("CABLOY_STATE_DIR", "state-shop"),
        ("FX_STARTUP_FAIL", "broken"),
    ]
    .map(|(name, file)| (name, stage.dir().join(file).display().to_string()))
    .into();
    let boot = json!({"app": "shop", "framework": "vona", "roles": []});
    let database = full_app::database();
    let pod = project
        .spawn("web", 1, &database, stage.redis[0].addr(), Some(&boot))
        .unwrap();
    let agent = start(version, stage, "shop", json!({"app": app(pod.port())})).await?;
    let works = try_until("a ready pod with a tick and a warning", BOOT, async || {
        let status = agent.status().await;
        let has_ticked = pod.events().iter().any(|event| event.kind == "report");
        let warning = problem(&status, ProblemKind::NativeStartupFailed);
        let is_reported =
            warning.is_some_and(|warning| warning.message.contains("works without it"));
        (status.ready && status.guard.is_some() && has_ticked && is_reported)
            .then_some(())
            .ok_or_else(|| format!("{status:?}\n{}", pod.log_tail(20)))
    });
    works.await.map_err(|error| error.to_string())
}
