//! Tests of the status: what agents report, and what Kubernetes refuses.

use cabloy_testkit::pod::Apps;
use cabloy_testkit::redis::Redis;
use cabloy_testkit::wait::until;
use serde_json::{Value, json};

use crate::harness::{COLLECTED, SOON, Stage, agent, deployment, resource, shop, text};
use crate::kubelet::RunningPod;

#[tokio::test(flavor = "multi_thread")]
async fn describe_names_the_quota_that_refuses_pods() {
    let stage = Stage::set("quota").await;
    stage
        .kubectl(&["create", "quota", "cpu", "--hard=limits.cpu=4"])
        .await;
    until("the quota to be in force", SOON, async || {
        stage.get("resourcequota", "cpu").await["status"]["hard"].is_object()
    })
    .await;
    let mut user = deployment("web");
    // A rolling update would keep the refused ReplicaSet, because no pod gets ready here.
    user["spec"]["strategy"] = json!({ "type": "Recreate" });
    user["spec"]["template"]["spec"]["containers"][0]["resources"] =
        json!({ "limits": { "cpu": "1" } });
    // Without pods there is no dry run, and the workload gets the agent.
    user["spec"]["replicas"] = json!(0);
    stage.apply(&user).await;
    stage.apply(&shop(&json!({}))).await;
    stage.await_agent("deployment", "web").await;
    stage
        .kubectl(&["scale", "deployment/web", "--replicas=1"])
        .await;
    // The API server may first refuse pods because it has not yet counted what the quota covers.
    until("the quota in the condition", SOON, async || {
        let condition = stage.condition("shop", "RolledOut").await;
        let message = text(&condition["message"]);
        (condition["reason"] == "RolloutFailed"
            && message.contains("must specify limits.cpu for: cabloy-agent"))
        .then_some(())
        .ok_or(message)
    })
    .await;
    let described = stage.kubectl(&["describe", "cabloycluster", "shop"]).await;
    assert!(described.contains("must specify limits.cpu"), "{described}");
    let limits = json!({ "resources": { "limits": { "cpu": "1" } } });
    stage.apply(&shop(&json!({ "agent": limits }))).await;
    until("the rollout to go on", SOON, async || {
        let condition = stage.condition("shop", "RolledOut").await;
        let reason = text(&condition["reason"]);
        (reason == "RollingOut").then_some(()).ok_or(reason)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn describe_names_the_policy_that_refuses_a_workload_and_others_get_their_agent() {
    let stage = Stage::set("policy").await;
    stage.apply(&deployment("web")).await;
    stage.apply(&deployment("worker")).await;
    stage.deny_changes("web", "no sidecars in web").await;
    let workloads = json!([{ "name": "web" }, { "name": "worker" }]);
    stage.apply(&resource("shop", &workloads, &json!({}))).await;
    let message = stage
        .await_condition("shop", "WorkloadsApplied", "False", "WorkloadRefused")
        .await;
    assert!(message.contains("no sidecars in web"), "{message}");
    let described = stage.kubectl(&["describe", "cabloycluster", "shop"]).await;
    assert!(described.contains("no sidecars in web"), "{described}");
    stage.await_agent("deployment", "worker").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn agent_reports_appear_in_the_status_and_the_election_moves_to_other_masters() {
    let stage = Stage::set("agents").await;
    let redis = Redis::start();
    stage.apply(&deployment("web")).await;
    let spec = |port: u16| {
        shop(&json!({
            "app": { "name": "shop", "framework": "generic" },
            "redis": { "connections": { "default": { "host": "127.0.0.1", "port": port } } },
            "agent": { "election": { "ttl": "2s" } },
            // Keep the pod. Without kubelet, a new one would not start.
            "rollout": { "onRedisChange": "Manual" },
            "schedules": [{ "name": "yearly", "cron": "@yearly", "target": { "http": { "path": "/x" } } }],
        }))
    };
    let port = redis.addr().port();
    stage.apply(&spec(port)).await;
    stage.await_agent("deployment", "web").await;
    stage
        .await_condition("shop", "AgentsHealthy", "Unknown", "NoAgents")
        .await;
    let apps = Apps::default();
    let mut pod = RunningPod::start(&stage, &apps).await;
    stage
        .await_condition("shop", "LeaderElected", "True", "Elected")
        .await;
    stage
        .await_condition("shop", "RedisHealthy", "True", "Healthy")
        .await;
    // An agent leads shortly before it reports the schedules.
    let status = until("the schedule in the status", SOON, async || {
        let status = stage.get("cabloycluster", "shop").await["status"].clone();
        let is_there = status["leader"].is_object() && status["schedules"][0]["name"] == "yearly";
        if is_there { Ok(status) } else { Err(status) }
    })
    .await;
    assert_eq!(
        status["leader"]["pod"],
        pod.name.as_str(),
        "{}",
        pod.agent.process.log_tail(20)
    );
    assert!(status["leader"]["token"].as_i64() > Some(0));

    let edit = async |port: u16| {
        stage
            .edit(&json!({ "redis": { "connections": { "default": { "port": port } } } }))
            .await;
    };
    let moved_to = async |redis: &Redis| {
        let address = format!("127.0.0.1:{}/0", redis.addr().port());
        until("a move to the other Redis", SOON, async || {
            let status = stage.get("cabloycluster", "shop").await["status"].clone();
            (status["redlockMove"]["to"] == json!([address]))
                .then_some(())
                .ok_or(status)
        })
        .await;
        until("the end of the move", COLLECTED, async || {
            pod.sync(&stage).await;
            let status = stage.get("cabloycluster", "shop").await["status"].clone();
            let is_over = status["redlockMove"].is_null() && status["leader"]["pod"].is_string();
            is_over.then_some(()).ok_or(status)
        })
        .await;
    };
    let other = Redis::start();
    edit(other.addr().port()).await;
    moved_to(&other).await;
    redis.kill();
    stage
        .await_condition("shop", "RedisHealthy", "True", "Healthy")
        .await;

    // Masters that never return are abandoned.
    other.kill();
    stage
        .await_condition("shop", "RedisHealthy", "False", "Unreachable")
        .await;
    stage
        .await_condition("shop", "LeaderElected", "False", "NoLeader")
        .await;
    let third = Redis::start();
    edit(third.addr().port()).await;
    moved_to(&third).await;
    stage
        .await_condition("shop", "RedisHealthy", "False", "StateLost")
        .await;

    // The condition names an agent that does not respond.
    pod.agent.process.kill();
    let message = stage
        .await_condition("shop", "AgentsHealthy", "False", "NoAnswer")
        .await;
    assert!(message.contains(&pod.name), "{message}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_quota_that_refuses_config_maps_is_shown_in_the_status_and_in_an_event() {
    let stage = Stage::set("failure").await;
    // Kubernetes itself creates one ConfigMap in each namespace.
    let quota = |count: u8| {
        json!({
            "apiVersion": "v1", "kind": "ResourceQuota", "metadata": { "name": "team" },
            "spec": { "hard": { "count/configmaps": count.to_string() } },
        })
    };
    until("the namespace's own ConfigMap", SOON, async || {
        !stage.get("configmap", "kube-root-ca.crt").await.is_null()
    })
    .await;
    stage.apply(&quota(1)).await;
    until("the quota to be in force", SOON, async || {
        stage.get("resourcequota", "team").await["status"]["used"]["count/configmaps"] == "1"
    })
    .await;
    stage.apply(&deployment("web")).await;
    stage.apply(&shop(&json!({}))).await;
    let message = stage
        .await_condition("shop", "WorkloadsApplied", "False", "WorkloadRefused")
        .await;
    assert!(message.contains("exceeded quota: team"), "{message}");
    until("an Event", SOON, async || {
        let described = stage.kubectl(&["describe", "cabloycluster", "shop"]).await;
        let (_, events) = described.split_once("Events:").unwrap_or_default();
        events.contains("WorkloadRefused") && events.contains("exceeded quota: team")
    })
    .await;

    stage.apply(&quota(50)).await;
    // The operator itself may retry only after two minutes.
    until("the agent", SOON, async || {
        stage.reconcile("shop").await;
        agent(&stage.get("deployment", "web").await).is_some()
    })
    .await;
    stage
        .await_condition("shop", "WorkloadsApplied", "True", "Applied")
        .await;
}

/// Runs the health check from the documentation. Redis has the same version of Lua as Argo CD.
#[test]
fn argo_cd_reads_the_conditions() {
    let docs = include_str!("../../../docs/operate/deploys.md");
    let (_, check) = docs
        .split_once("health.cabloy.io_CabloyCluster: |\n")
        .unwrap();
    let (check, _) = check.split_once("```").unwrap();
    let script = format!(
        "local function check(obj)\n{check}\nend\nreturn check(cjson.decode(ARGV[1])).status"
    );
    let redis = Redis::start();
    let health = |observed: i64, conditions: &[(&str, &str)]| -> String {
        let condition = |(type_, status): &(&str, &str)| json!({ "type": type_, "status": status });
        let conditions: Vec<Value> = conditions.iter().map(condition).collect();
        let resource = json!({
            "metadata": { "generation": 2 },
            "status": { "observedGeneration": observed, "conditions": conditions },
        });
        redis.run(&["EVAL", &script, "0", &resource.to_string()])
    };
    assert_eq!(health(2, &[("Ready", "True")]), "Healthy");
    assert_eq!(health(1, &[("Ready", "True")]), "Progressing");
    let reconciling = [("Ready", "False"), ("Reconciling", "True")];
    assert_eq!(health(2, &reconciling), "Progressing");
    let stalled = [("Ready", "False"), ("Stalled", "True")];
    assert_eq!(health(2, &stalled), "Degraded");
}
