//! Tests of workloads that take their variables from the `ConfigMaps` of roles.

use cabloy_testkit::wait::until;
use serde_json::{Value, json};

use crate::harness::{SOON, Stage, deployment, shop};

/// Returns a Deployment that reads the host of a role. It has no pods, so its rollouts end at once.
fn reader(name: &str, role: &str) -> Value {
    let mut reader = deployment(name);
    let source = json!({ "name": format!("shop-redis-{role}"), "key": "host" });
    let variable = json!({ "name": "REDIS_HOST", "valueFrom": { "configMapKeyRef": source } });
    reader["spec"]["replicas"] = json!(0);
    reader["spec"]["template"]["spec"]["containers"][0]["env"] = json!([variable]);
    reader
}

fn generic(redis: &Value) -> Value {
    shop(&json!({ "app": { "framework": "generic" }, "redis": redis }))
}

async fn await_host(stage: &Stage, role: &str, host: Option<&str>) {
    until("a ConfigMap", SOON, async || {
        let map = stage.get("configmap", &format!("shop-redis-{role}")).await;
        (map["data"]["host"].as_str() == host)
            .then_some(())
            .ok_or(map.to_string())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_config_map_of_a_removed_role_stays_until_no_workload_names_it() {
    let stage = Stage::set("removed-role").await;
    stage.apply(&reader("web", "cache")).await;
    stage.apply(&reader("unlisted", "model")).await;
    let mut template = reader("nightly", "limiter")["spec"]["template"].take();
    template["spec"]["restartPolicy"] = json!("Never");
    let job = json!({ "spec": { "template": template } });
    let cron_job = json!({
        "apiVersion": "batch/v1", "kind": "CronJob", "metadata": { "name": "nightly" },
        "spec": { "schedule": "@daily", "suspend": true, "jobTemplate": job },
    });
    stage.apply(&cron_job).await;
    let own = json!({ "host": "own" });
    let roles = json!({ "cache": own, "limiter": own, "model": own, "summer": own });
    stage
        .apply(&generic(&json!({ "host": "a", "roles": roles })))
        .await;
    await_host(&stage, "summer", Some("own")).await;

    stage.apply(&generic(&json!({ "host": "a" }))).await;
    await_host(&stage, "summer", None).await;
    stage.settle("shop").await;
    for role in ["cache", "limiter", "model"] {
        await_host(&stage, role, Some("a")).await;
    }

    stage.apply(&reader("web", "default")).await;
    await_host(&stage, "cache", None).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_edit_that_drops_a_named_key_waits_for_the_manifest() {
    let stage = Stage::set("dropped-key").await;
    stage.apply(&reader("web", "default")).await;
    stage.apply(&generic(&json!({ "host": "a" }))).await;
    await_host(&stage, "default", Some("a")).await;

    let secret = json!({ "name": "redis", "keys": { "url": "url" } });
    stage.apply(&generic(&json!({ "secretRef": secret }))).await;
    stage
        .await_event("Invalid", "would lose its key host")
        .await;
    await_host(&stage, "default", Some("a")).await;

    stage.apply(&deployment("web")).await;
    await_host(&stage, "default", None).await;
}
