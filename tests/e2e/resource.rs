//! Tests of edits, conditions and the deletion of a resource on a real Kubernetes node.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, SystemTime};

use cabloy_model::reports::agent_status::AgentStatus;
use cabloy_testkit::stalls::StallMonitor;
use cabloy_testkit::wait::until;
use cabloy_tests::require_node;
use cabloy_tests::testbed::{OPERATOR, POD, SERVERS, Testbed, app_manifest, shop_manifest};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::ListParams;
use kube::{Api, ResourceExt};
use serde_json::{Value, json};

use crate::ticks::{more_ticks, ticking};

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_an_edited_role_reaches_agents_at_once_and_rolls_only_what_must() {
    let cluster = require_node!();
    let stage = Testbed::new(cluster, "edit", &[&SERVERS[..], &["redis-other"]].concat()).await;
    stage.app(2, "1").await;
    let manual = json!({"schedules": ticking(), "rollout": {"onRedisChange": "Manual"}});
    stage.apply(&shop_manifest(&manual)).await;
    stage.condition("Ready", "True", "", POD).await;

    let maps = Api::<ConfigMap>::namespaced(stage.client.clone(), &stage.namespace);
    let versions = async || -> BTreeMap<String, Option<String>> {
        let list = maps
            .list(&ListParams::default().labels("cabloy.io/cluster=shop"))
            .await
            .unwrap();
        list.items
            .iter()
            .map(|map| (map.name_any(), map.resource_version()))
            .collect()
    };
    let names = async || {
        stage
            .pods()
            .await
            .iter()
            .map(ResourceExt::name_any)
            .collect::<BTreeSet<_>>()
    };
    let before = versions().await;
    let pods = names().await;

    assert_edits_arrive(&stage).await;

    let after = versions().await;
    let changed: BTreeSet<_> = before
        .iter()
        .filter(|(name, version)| after.get(*name) != Some(version))
        .map(|(name, _)| name.as_str())
        .collect();
    assert_eq!(
        changed,
        BTreeSet::from(["shop-agent", "shop-redis-cache"]),
        "no other role's ConfigMap; that of the agents carries the test"
    );

    // With Manual, no pod is replaced. A new pod of the old ReplicaSet starts with the old endpoints too.
    stage
        .condition("RolledOut", "False", "RolloutPending", OPERATOR)
        .await;
    assert_eq!(names().await, pods);
    let gone = pods.first().unwrap();
    stage.kubectl(&["delete", "pod", gone]).await;
    stage.rolled_out("deployment/shop-web").await;
    let new = names()
        .await
        .into_iter()
        .find(|name| !pods.contains(name))
        .unwrap();
    let boots_on = async |pod: &str| {
        stage
            .kubectl(&[
                "exec",
                pod,
                "--container=app",
                "--",
                "cat",
                "/etc/cabloy/boot/cache.json",
            ])
            .await
    };
    assert!(
        boots_on(&new).await.contains(r#""host": "redis-main""#),
        "as its ReplicaSet does"
    );

    // With Restart, pods are replaced and use the new endpoints.
    stage
        .edit(&json!({"rollout": {"onRedisChange": "Restart"}}))
        .await;
    stage
        .condition("RolledOut", "False", "RollingOut", OPERATOR)
        .await;
    stage.condition("Ready", "True", "", POD).await;
    let pods = names().await;
    for pod in &pods {
        assert!(boots_on(pod).await.contains(r#""host": "redis-other""#));
    }

    // Only the agents need to know a schedule, so no pod is replaced.
    let tock = json!({"name": "tock", "every": "1s", "target": {"http": {"path": "/tock"}}});
    stage.edit(&json!({"schedules": [tock]})).await;
    more_ticks(&stage, "/tock", 2).await;
    assert_eq!(names().await, pods);
}

/// Edits role `cache` three times, and checks the times that docs/reference/problems.md states.
async fn assert_edits_arrive(stage: &Testbed) {
    // Kubelet updates files once a minute by itself. The fastest of several edits counts, because the machine may be
    // busy with other tests.
    let mut quickest = Duration::MAX;
    for db in 1..=3 {
        let server = format!("redis-other:6379/{db}");
        let stalls = StallMonitor::watch([]);
        let edited = SystemTime::now();
        let cache = json!({"host": "redis-other", "db": db});
        stage
            .edit(&json!({"redis": {"roles": {"cache": cache}}}))
            .await;
        let loaded = until(
            &format!("{server} at all agents"),
            Duration::from_secs(30),
            async || {
                let agents = stage.agents().await;
                let told =
                    |agent: &AgentStatus| {
                        agent.config.roles.get("cache").is_some_and(|servers| {
                            servers.as_slice() == std::slice::from_ref(&server)
                        })
                    };
                (agents.len() == 2 && agents.iter().all(told))
                    .then(|| {
                        agents
                            .iter()
                            .filter_map(|agent| agent.config.loaded_at)
                            .max()
                    })
                    .flatten()
            },
        )
        .await;
        let loaded = SystemTime::from(loaded);
        let stalled = stalls.between(edited, loaded);
        let took = loaded.duration_since(edited).unwrap_or_default();
        println!("an edit took {took:?}, {stalled:?} of it the machine stood still");
        quickest = quickest.min(took.saturating_sub(stalled));
    }
    assert!(
        quickest < Duration::from_secs(10),
        "the quickest edit was at all agents after {quickest:?}"
    );
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_a_workload_that_is_not_there_or_taken_is_a_condition_and_heals() {
    let cluster = require_node!();
    let stage = Testbed::new(cluster, "workloads", &SERVERS).await;
    stage.app(1, "1").await;
    let both =
        json!({"workloads": [{"name": "shop-web"}, {"name": "shop-late"}], "schedules": ticking()});
    stage.apply(&shop_manifest(&both)).await;
    let message = stage
        .condition("WorkloadsApplied", "False", "WorkloadNotFound", OPERATOR)
        .await;
    assert!(
        message.contains("Deployment shop-late") && message.contains("create it"),
        "{message}"
    );
    more_ticks(&stage, "/tick", 1).await;
    stage.apply(&app_manifest("shop-late", 1, "1")).await;
    stage.condition("Ready", "True", "", POD).await;

    // A second resource for the same workloads waits until the first one is deleted.
    let twin = shop_manifest(&both).replace(r#"{"name":"shop"}"#, r#"{"name":"twin"}"#);
    stage.apply(&twin).await;
    let reason = r#"--for=jsonpath={.status.conditions[?(@.type=="WorkloadsApplied")].reason}=AlreadyClaimed"#;
    stage
        .kubectl(&["wait", "cabloycluster/twin", reason, "--timeout=40s"])
        .await;
    let said = stage.kubectl(&["describe", "cabloycluster", "twin"]).await;
    assert!(said.contains("it belongs to CabloyCluster shop"), "{said}");
    stage
        .kubectl(&["delete", "cabloycluster", "shop", "--timeout=120s"])
        .await;
    stage
        .kubectl(&[
            "wait",
            "cabloycluster/twin",
            "--for=condition=Ready",
            "--timeout=120s",
        ])
        .await;
}

/// Checks that a `ConfigMap` of the user survives a resource that needs its name.
async fn leaves_config_maps_alone(stage: &Testbed, shop: &str) {
    let own = "shop-redis-cache";
    stage
        .kubectl(&["create", "configmap", own, "--from-literal=host=theirs"])
        .await;
    let data = async || {
        stage
            .kubectl(&["get", "configmap", own, "--output=jsonpath={.data}"])
            .await
    };
    let before = data().await;
    stage.apply(shop).await;
    let message = stage
        .condition("WorkloadsApplied", "False", "ConfigMapConflict", OPERATOR)
        .await;
    assert!(message.contains(own), "{message}");
    stage
        .kubectl(&["delete", "cabloycluster", "shop", "--timeout=120s"])
        .await;
    assert_eq!(data().await, before);
    stage.kubectl(&["delete", "configmap", own]).await;
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_a_deleted_resource_leaves_the_workload_as_the_user_wrote_it_and_strands_no_pod() {
    let cluster = require_node!();
    for cascade in ["background", "foreground"] {
        let stage = Testbed::new(cluster, cascade, &SERVERS).await;
        stage.app(2, "1").await;
        // The user's own names begin like the operator's.
        let theirs = json!({"spec": {"template": {"spec": {
            "containers": [{
                "name": "app",
                "env": [{"name": "CABLOY_APP_CONFIG", "value": "{}"}],
                "volumeMounts": [{"name": "cabloy-uploads", "mountPath": "/uploads"}],
            }],
            "volumes": [{"name": "cabloy-uploads", "emptyDir": {}}],
        }}}});
        let patch = ["patch", "deployment", "shop-web", "--patch"];
        stage
            .kubectl(&[&patch[..], &[&theirs.to_string()]].concat())
            .await;
        stage.rolled_out("deployment/shop-web").await;
        let manifest = async || {
            let output = "--output=jsonpath={.metadata.labels}{.spec}";
            stage
                .kubectl(&["get", "deployment", "shop-web", output])
                .await
        };
        let written = manifest().await;
        let shop = shop_manifest(&json!({"schedules": ticking()}));
        if cascade == "background" {
            leaves_config_maps_alone(&stage, &shop).await;
            assert_eq!(manifest().await, written);
        }
        stage.apply(&shop).await;
        stage.condition("Ready", "True", "", POD).await;
        assert_ne!(manifest().await, written);

        stage
            .kubectl(&[
                "delete",
                "cabloycluster",
                "shop",
                &format!("--cascade={cascade}"),
                "--timeout=120s",
            ])
            .await;
        until("the workload to be as it was written", POD, async || {
            manifest().await == written
        })
        .await;
        stage.rolled_out("deployment/shop-web").await;
        until("pods without an agent only", POD, async || {
            let pods = stage.pods().await;
            pods.len() == 2
                && pods.iter().all(|pod| {
                    pod.spec
                        .as_ref()
                        .is_some_and(|spec| spec.init_containers.as_ref().is_none_or(Vec::is_empty))
                })
        })
        .await;
        let no_history = r#"{"spec":{"revisionHistoryLimit":0}}"#;
        stage
            .kubectl(&["patch", "deployment", "shop-web", "--patch", no_history])
            .await;
        until("ConfigMaps to go with the last revision", POD, async || {
            let left = stage
                .kubectl(&[
                    "get",
                    "configmaps",
                    "--selector=cabloy.io/cluster=shop",
                    "--output=name",
                ])
                .await;
            if left.is_empty() { Ok(()) } else { Err(left) }
        })
        .await;
    }
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_a_job_with_the_agent_completes() {
    let cluster = require_node!();
    let stage = Testbed::new(cluster, "job", &SERVERS).await;
    stage.app(1, "1").await;
    stage
        .apply(&shop_manifest(&json!({"schedules": ticking()})))
        .await;
    stage.condition("Ready", "True", "", POD).await;
    // Run the pod template of the Deployment, including the agent, as a Job.
    let template = stage
        .kubectl(&["get", "deployment", "shop-web", "--output=json"])
        .await;
    let template: Value = serde_json::from_str(&template).unwrap();
    let mut pod = template["spec"]["template"]["spec"].clone();
    pod["restartPolicy"] = json!("Never");
    pod["containers"][0]["command"] = json!(["sleep", "3"]);
    pod["containers"][0]
        .as_object_mut()
        .unwrap()
        .remove("readinessProbe");
    let job = json!({"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "once"},
        "spec": {"template": {"metadata": {"labels": {"app": "once"}}, "spec": pod}}});
    stage.apply(&job.to_string()).await;
    stage
        .kubectl(&[
            "wait",
            "--for=condition=Complete",
            "job/once",
            "--timeout=60s",
        ])
        .await;
    let (leader, _) = stage.leader(OPERATOR).await;
    assert!(
        leader.starts_with("shop-web-"),
        "a Job's pod does not stand: {leader}"
    );
}
