//! An app of `NestJS` on a real node: `TypeORM`, `PostgreSQL` and `BullMQ`, through pnpm under tini, without root, with
//! a read-only root and a memory limit. It has a web Deployment, and a worker without a port.

mod variables;

use std::fs;

use cabloy_model::reports::agent_status::{AgentStatus, ScheduleStatus};
use cabloy_testkit::{process::program, wait::until};
use cabloy_tests::images::{nest, postgres};
use cabloy_tests::testbed::{POD, Testbed};
use cabloy_tests::{load, require_node};
use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};

use crate::cli::User;
use crate::getting_started::blocks;

const HEAP: &str = "--max-old-space-size=2048";
const WEB: &str = "shop-web";
const WORKER: &str = "shop-worker";

/// Returns a Deployment whose container has these further fields.
fn deployment(name: &str, replicas: u32, more: &Value) -> Value {
    let mut container = json!({
        "name": "app", "image": "nest-app:1",
        "resources": {"limits": {"memory": "350Mi"}},
        "securityContext": {"runAsNonRoot": true, "readOnlyRootFilesystem": true},
        "volumeMounts": [{"name": "tmp", "mountPath": "/tmp"}],
    });
    for (field, value) in more.as_object().unwrap() {
        container[field] = value.clone();
    }
    let pod = json!({
        "terminationGracePeriodSeconds": 300,
        "containers": [container],
        "volumes": [{"name": "tmp", "emptyDir": {}}],
    });
    json!({
        "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name},
        "spec": {
            "replicas": replicas,
            "selector": {"matchLabels": {"app": name}},
            "template": {"metadata": {"labels": {"app": name}}, "spec": pod},
        },
    })
}

fn worker(more: &Value) -> String {
    let mut fields = more.clone();
    fields["envFrom"] =
        json!([{"configMapRef": {"name": "settings"}}, {"configMapRef": {"name": "own-redis"}}]);
    deployment(WORKER, 1, &fields).to_string()
}

/// Deploys the app as it runs without the operator.
async fn deploy(stage: &Testbed) {
    for image in [nest::app(), postgres::image()] {
        stage.cluster.import_image(&image.unwrap()).await;
    }
    let probe = |port: u16| json!({"tcpSocket": {"port": port}, "periodSeconds": 1});
    let service = |name: &str, port: u16, target: u16| {
        let spec =
            json!({"selector": {"app": name}, "ports": [{"port": port, "targetPort": target}]});
        json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": spec})
    };
    let mut database = deployment(
        "db",
        1,
        &json!({"image": postgres::NAME, "readinessProbe": probe(5432)}),
    );
    database["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] = json!(1);
    let settings = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "settings"}, "data": {"NODE_OPTIONS": HEAP}});
    let own_redis = json!({
        "apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "own-redis"},
        "data": {"REDIS_HOST": "redis", "REDIS_PORT": "6379", "REDIS_DB": "0", "SESSION_URL": "redis://redis"},
    });
    let items = [
        own_redis,
        database,
        service("db", 5432, 5432),
        service(WEB, 7002, 3000),
        settings,
    ];
    stage
        .apply(&json!({"apiVersion": "v1", "kind": "List", "items": items}).to_string())
        .await;
    stage.rolled_out("deployment/db").await;

    let web = json!({
        "args": ["pnpm", "start"], "env": [{"name": "NODE_OPTIONS", "value": HEAP}],
        "envFrom": [{"configMapRef": {"name": "own-redis"}}],
        "ports": [{"containerPort": 3000}], "readinessProbe": probe(3000),
    });
    stage.apply(&deployment(WEB, 2, &web).to_string()).await;
    stage
        .apply(&worker(&json!({"args": ["pnpm", "run", "worker"]})))
        .await;
    stage.rolled_out("deployment/shop-web").await;
}

/// Applies the page for generic apps, with the commands of this app, and with what its notes say about workers and flags.
async fn follow_the_page(stage: &Testbed) {
    let folder = tempfile::tempdir().unwrap();
    let [(_, resource), (_, commands)] = &blocks("start/generic-app.md", "## Next steps")[..]
    else {
        panic!("the page has other blocks");
    };
    let workloads = format!("[{{name: shop-web, nodeOptions: {HEAP}}}, {{name: shop-worker}}]");
    let resource = resource
        .replace(r#"[npx, knex, "migrate:latest"]"#, "[pnpm, run, migrate]")
        .replace("[npm, run, report]", "[pnpm, run, report]")
        .replace("[{name: shop-web}]", &workloads);
    fs::write(folder.path().join("shop.yaml"), resource).unwrap();
    let script = format!(
        "cd {folder}; cp $KUBECONFIG config; export KUBECONFIG=$PWD/config PATH={bin}:$PATH
        kubectl config set-context --current --namespace {namespace}
        kubectl set env deployment/shop-web NODE_OPTIONS-
        {commands}",
        folder = folder.path().display(),
        bin = program("cabloy").unwrap().parent().unwrap().display(),
        namespace = stage.namespace(),
    );
    let output = stage.cluster.shell(&script).await.success();
    assert!(output.contains("report counts 0 orders"), "{output}");
}

/// Gives the worker its flags, and adds the schedules that the stories need.
async fn add_schedules(stage: &Testbed) {
    let schedule = |name: &str, command: &[&str]| {
        let target = json!({"command": command});
        json!({"name": name, "cron": "0 3 1 1 *", "onInterrupt": "Retry", "target": target})
    };
    let script = ["node", "dist/report.js"];
    let mut schedules = vec![
        schedule("export", &script),
        schedule("rows", &script),
        schedule("typo", &["pnpm", "run", "report"]),
        schedule("backup", &["sh", "-c", "echo backs up > /dev/stderr"]),
    ];
    let mut in_worker = schedule("long", &script);
    in_worker["runOn"] = json!("AnyPod");
    in_worker["workloads"] = json!([WORKER]);
    schedules.push(in_worker);
    schedules.extend((1..=4).map(|number| schedule(&format!("at-once-{number}"), &script)));
    let workloads = json!([{"name": WEB, "nodeOptions": HEAP}, {"name": WORKER}]);
    stage
        .edit(&json!({"schedules": schedules, "workloads": workloads}))
        .await;
    until_ready(stage).await;
}

async fn until_ready(stage: &Testbed) {
    // It also waits until the operator has seen the last edit.
    stage
        .kubectl(&[
            "wait",
            "cabloycluster/shop",
            "--for=condition=Ready",
            "--timeout=3m",
        ])
        .await;
    until("the end of the old pods", POD, async || {
        let pods = stage.kubectl(&["get", "pods"]).await;
        (!pods.contains("Terminating")).then_some(()).ok_or(pods)
    })
    .await;
}

async fn until_status_has(user: &User<'_>, text: &str) -> String {
    until(text, POD, async || {
        let (_, status) = user.cabloy(&["status"]).await;
        if status.contains(text) {
            Ok(status)
        } else {
            Err(status)
        }
    })
    .await
}

async fn until_logged(stage: &Testbed, pod: &str, text: &str) {
    until(text, POD, async || {
        let log = stage.kubectl(&["logs", pod, "--container=app"]).await;
        log.contains(text).then_some(()).ok_or(log)
    })
    .await;
}

/// Returns the pods of both workloads, because the worker may lead too.
async fn pods(stage: &Testbed) -> Vec<Pod> {
    let list = stage
        .kubectl(&[
            "get",
            "pods",
            "--selector=cabloy.io/cluster=shop",
            "--output=json",
        ])
        .await;
    let list: Value = serde_json::from_str(&list).unwrap();
    serde_json::from_value(list["items"].clone()).unwrap()
}

async fn agents(stage: &Testbed) -> Vec<AgentStatus> {
    let mut agents = Vec::new();
    for pod in pods(stage).await {
        agents.extend(stage.agent(&pod).await);
    }
    agents
}

/// Returns what the leader reports about the schedules.
async fn reports(stage: &Testbed) -> Vec<ScheduleStatus> {
    let agents = agents(stage).await;
    agents
        .into_iter()
        .flat_map(|agent| agent.schedules)
        .collect()
}

fn assert_no_run_was_repeated(schedules: &[ScheduleStatus]) {
    let is_each_first = schedules
        .iter()
        .flat_map(|schedule| &schedule.results)
        .all(|run| run.attempts == 1);
    assert!(is_each_first, "{schedules:?}");
}

async fn until_all_are_done(stage: &Testbed, prefix: &str) {
    until(prefix, POD, async || {
        let mut schedules = reports(stage).await;
        schedules.retain(|schedule| schedule.name.starts_with(prefix));
        assert!(
            schedules.iter().all(|schedule| schedule.failed == 0),
            "{schedules:?}"
        );
        let is_done = !schedules.is_empty() && schedules.iter().all(|schedule| schedule.done > 0);
        assert_no_run_was_repeated(&schedules);
        is_done.then_some(()).ok_or(format!("{schedules:?}"))
    })
    .await;
}

#[tokio::test]
#[ignore = "e2e"]
async fn commands_never_harm_an_app_of_nestjs() {
    let stage = &Testbed::new(require_node!(), "nest", &["redis"]).await;
    let mei = &User {
        kubeconfig: stage.cluster.kubeconfig(),
        namespace: stage.namespace(),
    };
    deploy(stage).await;
    follow_the_page(stage).await;

    add_schedules(stage).await;
    stage.condition("AgentsHealthy", "True", "", POD).await;

    mei.expect(&["run", "backup"], 0, "").await;
    mei.expect(&["run", "typo"], 1, r#"relation "ordres" does not exist"#)
        .await;
    the_app_survives_its_commands(stage, mei).await;
    a_command_outlasts_the_shutdown_of_a_worker(stage, mei).await;

    stage
        .kubectl(&["scale", "deployment/shop-web", "--replicas=0"])
        .await;
    until_status_has(mei, "leader shop-worker").await;
    mei.expect(&["run", "backup"], 0, "").await;
    commands_run_as_the_app_does_after_a_helper(stage, mei).await;
}

async fn the_app_survives_its_commands(stage: &Testbed, mei: &User<'_>) {
    load::start_on(stage, "/order").await;
    let names: Vec<_> = (1..=4).map(|number| format!("at-once-{number}")).collect();
    for name in &names {
        let _: () = stage
            .ask("redis", &["SET", &format!("hold:{name}"), "1"])
            .await;
    }
    let mut schedules = serde_json::to_value(stage.shop().await.spec.schedules).unwrap();
    let tick = jiff::Timestamp::now() + jiff::SignedDuration::from_secs(15);
    for schedule in schedules.as_array_mut().unwrap() {
        if names.iter().any(|name| schedule["name"] == **name) {
            schedule["cron"] = json!(tick.strftime("%-S %-M * * * *").to_string());
        }
    }
    stage.edit(&json!({"schedules": schedules})).await;
    until_status_has(mei, "memory limit has no room").await;
    let (_, said) = mei.cabloy(&["run", "backup", "--timeout=20s"]).await;
    assert!(
        said.contains("waits: it waits for another command"),
        "{said}"
    );
    for name in &names {
        let _: () = stage.ask("redis", &["DEL", &format!("hold:{name}")]).await;
    }
    until_all_are_done(stage, "at-once").await;

    for name in ["export", "rows"] {
        let said = mei.expect(&["run", name], 1, "CommandOutOfMemory").await;
        assert!(
            said.contains("of the container's limit of 350 MiB"),
            "{said}"
        );
    }
    assert_no_run_was_repeated(&reports(stage).await);

    let seen = load::seen(stage).await;
    assert!(seen.requests > 50 && seen.failures.is_empty(), "{seen:?}");
    for pod in pods(stage).await {
        let containers = pod.status.unwrap().container_statuses.unwrap();
        assert_eq!(containers[0].restart_count, 0, "{containers:?}");
    }
    stage
        .kubectl(&["delete", "pod", "load", "--wait=false"])
        .await;
}

async fn a_command_outlasts_the_shutdown_of_a_worker(stage: &Testbed, mei: &User<'_>) {
    let pod = stage
        .kubectl(&["get", "pods", "--selector=app=shop-worker", "--output=name"])
        .await;
    let pod = pod.trim();
    let _: () = stage.ask("redis", &["SET", "hold:long", "1"]).await;
    mei.expect(&["run", "long", "--no-wait"], 0, "").await;
    until_logged(
        stage,
        pod,
        &format!("as user 1000 in undefined, with {HEAP}"),
    )
    .await;

    stage.kubectl(&["delete", pod, "--wait=false"]).await;
    // pnpm prints this at its stop signal, just before it would end the container.
    until_logged(stage, pod, "ELIFECYCLE").await;
    let _: () = stage.ask("redis", &["DEL", "hold:long"]).await;
    until_all_are_done(stage, "long").await;
    until_ready(stage).await;
}

async fn commands_run_as_the_app_does_after_a_helper(stage: &Testbed, mei: &User<'_>) {
    let deploy = async |exemption: &str| {
        let script = format!(
            "{exemption} wait-on tcp:db:5432 && export REGION=north && exec gosu node pnpm run worker"
        );
        let as_root = json!({"runAsUser": 0, "readOnlyRootFilesystem": true});
        stage
            .apply(&worker(
                &json!({"args": ["sh", "-c", script], "securityContext": as_root}),
            ))
            .await;
        stage.rolled_out("deployment/shop-worker").await;
        until_ready(stage).await;
    };
    deploy("").await;
    let status = until_status_has(mei, "startup commands run as user 0 (root)").await;
    assert!(
        status.contains("write NODE_OPTIONS= before wait-on"),
        "{status}"
    );
    mei.expect(&["run", "long"], 0, "").await;
    mei.expect(&["logs", "long"], 0, "as user 1000 in north")
        .await;

    deploy("NODE_OPTIONS=").await;
    mei.expect(&["run", "long"], 0, "").await;
    mei.expect(&["logs", "long"], 0, "as user 1000 in north")
        .await;
    // Earlier steps have let schedules fail on purpose.
    let mut problems = agents(stage).await.remove(0).problems;
    problems.retain(|problem| problem.reason.source() != cabloy_model::problem::Source::Schedule);
    assert_eq!(problems, []);
}
