//! Tests of the command `cabloy` with a real API server and a real operator.

use std::path::Path;
use std::process::Stdio;

use cabloy_testkit::process::program;
use cabloy_testkit::wait::until;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::harness::{SOON, Stage, deployment, make_ready, shop, text};

/// Exit code and output of `cabloy`.
#[derive(Debug)]
pub struct Answer {
    pub code: Option<i32>,
    pub text: String,
    pub error: String,
}

pub async fn cabloy(kubeconfig: &Path, namespace: &str, args: &[&str], stdin: &str) -> Answer {
    use tokio::io::AsyncWriteExt as _;
    let mut process = tokio::process::Command::new(program("cabloy").unwrap())
        .args(args)
        .args(["--namespace", namespace])
        .env("KUBECONFIG", kubeconfig)
        .env("TZ", "Asia/Shanghai")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    // A command that reads no input may have ended already.
    let _ = process
        .stdin
        .take()
        .unwrap()
        .write_all(stdin.as_bytes())
        .await;
    let output = process.wait_with_output().await.unwrap();
    Answer {
        code: output.status.code(),
        text: String::from_utf8(output.stdout).unwrap(),
        error: String::from_utf8(output.stderr).unwrap(),
    }
}

fn schedules(cron: &str) -> Value {
    let target = json!({ "http": { "path": "/x" } });
    json!([
        { "name": "nightly", "cron": cron, "timeZone": "Asia/Shanghai", "target": target },
        { "name": "often", "every": "30s", "target": target },
    ])
}

impl Stage {
    pub async fn cabloy(&self, args: &[&str]) -> Answer {
        cabloy(self.cluster.kubeconfig(), &self.namespace, args, "").await
    }

    async fn plan(&self, resource: &Value) -> Answer {
        let kubeconfig = self.cluster.kubeconfig();
        let file = resource.to_string();
        cabloy(kubeconfig, &self.namespace, &["plan", "-"], &file).await
    }

    /// Waits until `matches` is true for a schedule in the agents' file.
    async fn await_schedule(&self, what: &str, name: &str, matches: impl Fn(&Value) -> bool) {
        until(what, SOON, async || {
            let file = text(&self.get("configmap", "shop-agent").await["data"]["agent.json"]);
            let file: Value = serde_json::from_str(&file).unwrap_or_default();
            let schedule = file["schedules"]
                .as_array()
                .into_iter()
                .flatten()
                .find(|schedule| schedule["name"] == name);
            schedule
                .filter(|schedule| matches(schedule))
                .map(drop)
                .ok_or(file)
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_command_shows_and_controls_schedules() {
    let stage = Stage::set("cabloy").await;
    let missing = stage.cabloy(&["status"]).await;
    assert_eq!(missing.code, Some(2), "{missing:?}");
    assert!(
        missing.error.contains("has no CabloyCluster"),
        "{missing:?}"
    );

    stage.apply(&deployment("web")).await;
    let spec = json!({ "schedules": schedules("0 3 * * *") });
    stage.apply(&shop(&spec)).await;
    stage.await_agent("deployment", "web").await;
    let status = stage.cabloy(&["status"]).await;
    assert_eq!(status.code, Some(0), "{status:?}");
    assert!(
        status.text.contains("0 3 * * * (Asia/Shanghai)"),
        "{status:?}"
    );
    let json = stage.cabloy(&["status", "--output=json"]).await.text;
    let json: Value = serde_json::from_str(&json).unwrap();
    assert_eq!(json["schedules"][1]["state"], "New");

    let run = stage.cabloy(&["run", "nightly", "--no-wait"]).await;
    assert_eq!(run.code, Some(0), "{run:?}");
    stage
        .await_schedule("a run", "nightly", |schedule| {
            schedule["triggers"][0]["id"].is_string()
        })
        .await;
    let tick = ["run", "nightly", "--tick=2026-01-02T03:00", "--no-wait"];
    assert_eq!(stage.cabloy(&tick).await.code, Some(0));
    stage
        .await_schedule("the tick", "nightly", |schedule| {
            schedule["backfills"][0]["from"] == "2026-01-01T19:00:00Z"
        })
        .await;

    assert_eq!(stage.cabloy(&["suspend", "--all"]).await.code, Some(0));
    stage
        .await_schedule("a suspension", "often", |schedule| {
            schedule["suspend"] == true
        })
        .await;
    assert_eq!(stage.cabloy(&["resume", "often"]).await.code, Some(0));
    stage
        .await_schedule("its end", "often", |schedule| schedule["suspend"] == false)
        .await;
    stage
        .await_schedule("the other one", "nightly", |schedule| {
            schedule["suspend"] == true
        })
        .await;
    let retry = stage.cabloy(&["retry", "nightly"]).await;
    assert_eq!(retry.code, Some(2), "{retry:?}");
    assert!(retry.error.contains("run nightly --failed"), "{retry:?}");
    let unknown = stage.cabloy(&["suspend", "daily"]).await;
    assert_eq!(unknown.code, Some(2), "{unknown:?}");
    assert!(
        unknown.error.contains("write one of nightly, often"),
        "{unknown:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_user_without_the_right_to_edit_may_read_but_not_act() {
    let stage = Stage::set("viewer").await;
    stage
        .apply(&shop(&json!({ "schedules": schedules("0 3 * * *") })))
        .await;
    for create in [
        &["create", "serviceaccount", "viewer"][..],
        &[
            "create",
            "role",
            "view",
            "--verb=get,list",
            "--resource=cabloyclusters,pods",
        ],
        &[
            "create",
            "rolebinding",
            "view",
            "--role=view",
            &format!("--serviceaccount={}:viewer", &*stage.namespace),
        ],
    ] {
        stage.kubectl(create).await;
    }
    let config = stage
        .cluster
        .kubeconfig_of(&stage.namespace, "viewer")
        .await;
    let dir = TempDir::with_prefix("cabloy-viewer-").unwrap();
    let file = dir.path().join("kubeconfig");
    std::fs::write(&file, serde_yaml::to_string(&config).unwrap()).unwrap();
    until("the role to count", SOON, async || {
        let status = cabloy(&file, &stage.namespace, &["status"], "").await;
        (status.code == Some(0)).then_some(()).ok_or(status.error)
    })
    .await;
    let suspend = cabloy(&file, &stage.namespace, &["suspend", "--all"], "").await;
    assert_eq!(suspend.code, Some(3), "{suspend:?}");
    assert!(
        suspend.error.contains("cannot patch resource"),
        "{suspend:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plan_reports_which_pods_restart_and_changes_nothing() {
    let stage = Stage::set("plan").await;
    stage.apply(&deployment("web")).await;
    let spec = |cron: &str, db: u32| {
        shop(&json!({
            "redis": { "connections": { "default": { "host": "redis-main" } }, "roles": { "limiter": { "db": db } } },
            "schedules": schedules(cron),
        }))
    };
    stage.apply(&spec("0 3 * * *", 2)).await;
    stage.await_agent("deployment", "web").await;
    stage.settle("shop").await;
    stage.await_progress().await;
    let before = stage.versions().await;

    let edit = stage.plan(&spec("30 3 * * *", 2)).await;
    assert_eq!(edit.code, Some(0), "{edit:?}");
    assert!(
        edit.text.contains("03:30") && edit.text.contains("no restart"),
        "{edit:?}"
    );
    let edit = stage.plan(&spec("0 3 * * *", 3)).await.text;
    assert!(
        edit.contains("redis-main:6379/2 -> redis-main:6379/3"),
        "{edit}"
    );
    assert!(edit.contains("1 pod restarts"), "{edit}");
    let refused = stage.plan(&spec("0 3 * *", 2)).await;
    assert_eq!(refused.code, Some(1), "{refused:?}");
    assert!(refused.error.contains("cron expression"), "{refused:?}");

    let mut new = spec("0 3 * * *", 2);
    new["metadata"]["name"] = json!("other");
    new["spec"]["workloads"] = json!([{ "name": "later" }]);
    let new = stage.plan(&new).await;
    assert!(new.text.contains("it does not exist"), "{new:?}");
    assert_eq!(stage.versions().await, before);
}

impl Answer {
    /// Asserts exit code 0, and a line that starts with these words.
    fn assert_row(&self, start: &str) {
        let has_row = self.text.lines().any(|line| {
            let words: Vec<_> = line.split_whitespace().collect();
            words.join(" ").starts_with(start)
        });
        assert!(has_row && self.code == Some(0), "{start}: {self:#?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plan_names_all_that_a_first_apply_does_and_all_its_errors() {
    let stage = Stage::set("first-plan").await;
    let spec = |port: u16| {
        let password = json!({ "name": "redis", "key": "password" });
        shop(&json!({
            "app": { "framework": "generic", "port": port },
            "redis": { "host": "redis", "passwordSecretRef": password },
            "startups": [{ "name": "migrate", "target": { "command": ["knex"] } }],
        }))
    };
    let plan = stage.plan(&spec(80)).await;
    plan.assert_row("Errors Deployment web it does not exist");
    plan.assert_row("Secret redis it does not exist: create it with key password");
    plan.assert_row("Nothing was changed. Fix the errors");

    let mut web = deployment("web");
    web["spec"]["template"]["spec"]["containers"][0]["ports"] = json!([{ "containerPort": 3000 }]);
    stage.apply(&web).await;
    let secret = "create secret generic redis --from-literal=password=x";
    stage.kubectl(&secret.split(' ').collect::<Vec<_>>()).await;
    let plan = stage.plan(&spec(80)).await;
    plan.assert_row("Warnings Deployment web app.port is 80, but its container declares 3000.");

    let plan = stage.plan(&spec(3000)).await;
    plan.assert_row("Redis default redis:6379/0 (ConfigMap shop-redis-default)");
    plan.assert_row("Startup tasks migrate runs");
    plan.assert_row("Containers Deployment web gets container cabloy-agent");
    plan.assert_row("Pods Deployment web 1 pod restarts");
    plan.assert_row("Nothing was changed. The plan has found no error.");
    assert!(!plan.text.contains("Warnings"), "{plan:#?}");

    stage.apply(&spec(3000)).await;
    stage.await_agent("deployment", "web").await;
    stage.settle("shop").await;
    assert!(stage.config_maps().await.contains_key("shop-redis-default"));
    let plan = stage.plan(&spec(3000)).await;
    plan.assert_row("Startup tasks migrate has not finished yet");
    assert!(!plan.text.contains("Containers"), "{plan:#?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pipeline_waits_for_the_present_deploy_and_fails_with_the_cause() {
    let stage = Stage::set("wait").await;
    let wait = async |timeout: &str| {
        let args = ["status", "--wait", "--timeout", timeout];
        stage.cabloy(&args).await
    };
    let spec = json!({ "agent": { "enabled": false } });
    stage.apply(&shop(&spec)).await;
    let missing = wait("2m").await;
    assert_eq!(missing.code, Some(1), "{missing:?}");
    assert!(missing.error.contains("create it"), "{missing:?}");

    stage.apply(&deployment("web")).await;
    stage
        .await_condition("shop", "WorkloadsApplied", "True", "Applied")
        .await;
    make_ready(stage.cluster, &stage.namespace).await;
    let ready = wait("2m").await;
    assert_eq!(ready.code, Some(0), "{ready:?}");

    // The status is still that of the ready release, and nothing makes the new pod ready.
    let deploy = ["set", "image", "deployment/web", "app=shop:2"];
    stage.kubectl(&deploy).await;
    let open = wait("3s").await;
    assert_eq!(open.code, Some(4), "{open:?}");
    make_ready(stage.cluster, &stage.namespace).await;
    let ready = wait("2m").await;
    assert_eq!(ready.code, Some(0), "{ready:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plan_evaluates_the_workloads_of_a_chart_and_its_advice_ends_each_error() {
    let stage = Stage::set("chart-plan").await;
    let resource = |pause: &str| {
        shop(&json!({
            "app": { "framework": "generic", "drain": { "pause": pause } },
            "startups": [{ "name": "migrate", "target": { "command": ["knex"] } }],
        }))
    };
    let web = |failures: u32, lifecycle: &Value| {
        let mut web = deployment("web");
        let app = &mut web["spec"]["template"]["spec"]["containers"][0];
        app["startupProbe"] =
            json!({ "tcpSocket": { "port": 3000 }, "failureThreshold": failures });
        if lifecycle.is_object() {
            app["lifecycle"] = lifecycle.clone();
        }
        web
    };
    let plan = async |pause: &str, web: Value| {
        let chart = json!({ "kind": "List", "items": [web, resource(pause)] });
        stage.plan(&chart).await
    };
    let no_hook = Value::Null;
    let no_error = "Nothing was changed. The plan has found no error.";
    let too_short = "Errors Deployment web its startupProbe restarts the app";

    plan("5s", web(3, &no_hook)).await.assert_row(too_short);
    let first = plan("5s", web(200, &no_hook)).await;
    first.assert_row("Pods Deployment web the file creates it");
    stage.apply(&web(3, &no_hook)).await;
    plan("5s", web(3, &no_hook)).await.assert_row(too_short);
    let corrected = plan("5s", web(200, &no_hook)).await;
    corrected.assert_row(no_error);
    assert!(!corrected.text.contains("kubectl apply"), "{corrected:#?}");

    stage.apply(&web(200, &no_hook)).await;
    stage.apply(&resource("5s")).await;
    stage.await_agent("deployment", "web").await;
    stage.settle("shop").await;
    let same = plan("5s", web(200, &no_hook)).await;
    same.assert_row("Pods Deployment web no restart");
    let hook = json!({ "preStop": { "exec": { "command": ["true"] } } });
    for pause in ["5s", "0s"] {
        let collision = plan(pause, web(200, &hook)).await;
        collision.assert_row("Errors Deployment web its container app has the operator's preStop");
    }

    stage.apply(&resource("0s")).await;
    until("the end of the operator's hook", SOON, async || {
        let live = stage.get("deployment", "web").await;
        live["spec"]["template"]["spec"]["containers"][0]["lifecycle"]["preStop"].is_null()
    })
    .await;
    let with_hook = plan("0s", web(200, &hook)).await;
    with_hook.assert_row("Pods Deployment web 1 pod restarts");
    with_hook.assert_row(no_error);
    stage.apply(&web(200, &hook)).await;
}
