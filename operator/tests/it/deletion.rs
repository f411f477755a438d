//! Tests of what remains of a resource after its deletion.

use cabloy_testkit::wait::until;
use cabloy_tests::cluster::{Cluster, Shape};
use serde_json::{Value, json};

use crate::harness::{
    COLLECTED, Operator, SOON, Stage, agent, crd, deployment, install, manifest, owners, resource,
    shop, workload,
};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_deletion_by_mistake_can_be_rolled_back() {
    let stage = Stage::set("delete").await;
    stage.apply(&deployment("web")).await;
    stage.apply(&shop(&json!({}))).await;
    stage.await_agent("deployment", "web").await;
    stage.settle("shop").await;
    let injected = stage.get("deployment", "web").await["spec"].clone();
    let config_maps = stage.config_maps().await;
    stage.delete("shop").await;
    assert!(agent(&stage.get("deployment", "web").await).is_none());
    assert_eq!(stage.config_maps().await, config_maps);
    let undo = async || {
        until("the controller to see the last change", SOON, async || {
            let web = stage.get("deployment", "web").await;
            web["status"]["observedGeneration"] == web["metadata"]["generation"]
        })
        .await;
        stage.kubectl(&["rollout", "undo", "deployment/web"]).await;
    };
    undo().await;
    assert_eq!(stage.get("deployment", "web").await["spec"], injected);

    // The other ConfigMaps and the key are deleted with the last revision that needs them.
    undo().await;
    stage
        .kubectl(&[
            "patch",
            "deployment",
            "web",
            "--patch",
            // Old revisions go when a rollout is complete. Without a kubelet, only one without pods is.
            r#"{"spec":{"replicas":0,"revisionHistoryLimit":0}}"#,
        ])
        .await;
    let mut of_roles = config_maps;
    of_roles.retain(|name, _| name.starts_with("shop-redis-"));
    until(
        "only the ConfigMaps of roles to stay",
        COLLECTED,
        async || {
            let left = stage.config_maps().await;
            (left == of_roles)
                .then_some(())
                .ok_or_else(|| format!("{left:?}"))
        },
    )
    .await;
    until("the key to go", COLLECTED, async || {
        stage.get("secret", "shop-signing").await.is_null()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn deletion_does_not_wait_for_an_operator() {
    let stage = Stage::set("uninstall").await;
    stage.apply(&deployment("web")).await;
    let before = manifest(&stage.get("deployment", "web").await);
    stage
        .apply(&shop(&json!({ "deletionPolicy": "Withdraw" })))
        .await;
    stage.await_agent("deployment", "web").await;
    stage.settle("shop").await;
    let injected = manifest(&stage.get("deployment", "web").await);
    let Stage {
        cluster,
        namespace,
        operator,
        ..
    } = stage;
    operator.stop().await;
    let delete = [
        "--namespace",
        &*namespace,
        "delete",
        "cabloycluster",
        "shop",
    ];
    let delete = [&delete[..], &["--timeout=10s"]].concat();
    let _ = cluster.kubectl(&delete).await.success();

    let operator = Operator::start(cluster, &namespace, "1.0.0").await;
    let stage = Stage::new(cluster, namespace, operator).await;
    assert_ne!(before, injected);
    until("the manifest to be restored", SOON, async || {
        let now = manifest(&stage.get("deployment", "web").await);
        if now == before {
            Ok(())
        } else {
            Err(format!("{now:#}"))
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn deletion_of_a_paused_resource_changes_no_pod() {
    let stage = Stage::set("paused").await;
    stage.apply(&deployment("web")).await;
    stage.apply(&shop(&json!({}))).await;
    stage.await_agent("deployment", "web").await;
    stage.settle("shop").await;
    let before = stage.get("deployment", "web").await["spec"].clone();
    stage
        .kubectl(&["annotate", "cabloycluster", "shop", "cabloy.io/paused=true"])
        .await;
    stage.delete("shop").await;
    assert_eq!(stage.get("deployment", "web").await["spec"], before);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_paused_resource_that_is_deleted_without_an_operator_changes_no_pod() {
    let mut stage = Stage::set("paused-alone").await;
    stage.apply(&deployment("web")).await;
    stage.apply(&shop(&json!({}))).await;
    let before = stage.await_agent("deployment", "web").await["spec"].take();
    for (edit, is_paused) in [("=true", true), ("-", false), ("=true", true)] {
        let edit = format!("cabloy.io/paused{edit}");
        stage
            .kubectl(&["annotate", "cabloycluster", "shop", &edit])
            .await;
        until(
            &format!("the workload to record {edit}"),
            SOON,
            async || {
                let web = stage.get("deployment", "web").await;
                web["metadata"]["annotations"]["cabloy.io/on-deletion"].is_string() == is_paused
            },
        )
        .await;
    }
    stage.operator.process.kill();
    stage.kubectl(&["delete", "cabloycluster", "shop"]).await;
    stage.operator = Operator::start(stage.cluster, &stage.namespace, "1.0.0").await;
    let after = until("the workload to be released", SOON, async || {
        let web = stage.get("deployment", "web").await;
        let claim = &web["metadata"]["labels"]["cabloy.io/claimed-by"];
        claim.is_null().then_some(web)
    })
    .await;
    assert_eq!(after["spec"], before);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_orphaned_workload_stays_as_it_is() {
    let stage = Stage::set("orphan").await;
    stage.apply(&deployment("web")).await;
    stage
        .apply(&shop(&json!({ "deletionPolicy": "Orphan" })))
        .await;
    stage.await_agent("deployment", "web").await;
    stage.settle("shop").await;
    let maps = stage.config_maps().await;
    let before = stage.get("deployment", "web").await;
    stage.delete("shop").await;
    let after = stage.get("deployment", "web").await;
    assert_eq!(after["spec"], before["spec"]);
    assert!(
        after["metadata"]["labels"]["cabloy.io/claimed-by"].is_null(),
        "somebody else may take it"
    );
    assert_eq!(stage.config_maps().await, maps);
    until(
        "the signing key to be left to its ConfigMap",
        COLLECTED,
        async || {
            let owners = owners(&stage.get("secret", "shop-signing").await);
            (owners == ["ConfigMap"])
                .then_some(())
                .ok_or_else(|| format!("{owners:?}"))
        },
    )
    .await;
    // A new resource can claim the workload again.
    stage.apply(&shop(&json!({}))).await;
    stage
        .await_condition("shop", "WorkloadsApplied", "True", "Applied")
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn deletion_restores_the_manifest_with_names_like_ours_in_it() {
    let stage = Stage::set("names").await;
    let mut user = deployment("web");
    user["spec"]["template"]["spec"] = json!({
        "containers": [{
            "name": "cabloy-web", "image": "shop:1",
            "env": [{ "name": "CABLOY_APP_CONFIG", "value": "{}" }],
            "volumeMounts": [{ "name": "cabloy-uploads", "mountPath": "/etc/cabloy/uploads" }],
        }],
        "volumes": [{ "name": "cabloy-uploads", "persistentVolumeClaim": { "claimName": "uploads" } }],
    });
    stage.apply(&user).await;
    stage.apply(&workload("StatefulSet", "db")).await;
    let manifests = async || {
        let web = stage.get("deployment", "web").await;
        [
            manifest(&web),
            manifest(&stage.get("statefulset", "db").await),
        ]
    };
    let before = manifests().await;
    let workloads = json!([{ "name": "web" }, { "kind": "StatefulSet", "name": "db" }]);
    let secret = json!({ "configFrom": [{ "secretRef": { "name": "x" } }], "name": "shop", "framework": "cabloy4" });
    stage
        .apply(&resource("shop", &workloads, &json!({ "app": secret })))
        .await;
    stage.await_agent("deployment", "web").await;
    stage.await_agent("statefulset", "db").await;
    stage.settle("shop").await;
    stage.delete("shop").await;
    stage.remove_kept_settings("deployment", "web").await;
    stage.remove_kept_settings("statefulset", "db").await;
    assert_eq!(manifests().await, before);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_namespace_that_goes_takes_its_resources_along() {
    let stage = Stage::set("going").await;
    stage.apply(&deployment("web")).await;
    stage.apply(&shop(&json!({}))).await;
    stage.await_agent("deployment", "web").await;
    stage
        .kubectl(&["annotate", "cabloycluster", "shop", "cabloy.io/paused=true"])
        .await;
    let delete = ["delete", "namespace", &*stage.namespace, "--timeout=60s"];
    let _ = stage.cluster.kubectl(&delete).await.success();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn an_event_names_the_policy_that_keeps_the_agent_in_a_workload() {
    let stage = Stage::set("locked").await;
    stage.apply(&deployment("web")).await;
    stage.apply(&shop(&json!({}))).await;
    stage.await_agent("deployment", "web").await;
    stage.deny_changes("web", "no changes today").await;
    stage
        .kubectl(&["delete", "cabloycluster", "shop", "--timeout=10s"])
        .await;
    until("an Event of the workload", SOON, async || {
        let described = stage.kubectl(&["describe", "deployment", "web"]).await;
        let is_named =
            described.contains("CleanupFailed") && described.contains("no changes today");
        is_named.then_some(()).ok_or(described)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn the_definition_can_be_deleted_before_everything_else() {
    // Other tests need the definition in the shared cluster.
    let cluster = Cluster::start(Shape::ControlPlane).unwrap();
    install(&cluster, &crd()).await;
    let namespace = cluster.namespace("definition").await;
    let _operator = Operator::start(&cluster, &namespace, "1.0.0").await;
    let apply = async |object: &Value| {
        let args = ["--namespace", &*namespace, "apply", "--filename=-"];
        let applied = cluster.kubectl_with(&args, &object.to_string()).await;
        let _ = applied.success();
    };
    let web = async || {
        let get = ["get", "deployment", "web", "--output=json"];
        let args = [&["--namespace", &*namespace][..], &get[..]].concat();
        let web = cluster.kubectl(&args).await.success();
        manifest(&serde_json::from_str(&web).unwrap())
    };
    apply(&deployment("web")).await;
    let before = web().await;
    apply(&shop(&json!({ "deletionPolicy": "Withdraw" }))).await;
    until("the agent", SOON, async || agent(&web().await).is_some()).await;
    let delete = ["delete", "crd", "cabloyclusters.cabloy.io", "--timeout=30s"];
    let _ = cluster.kubectl(&delete).await.success();
    until("the manifest to be restored", SOON, async || {
        let now = web().await;
        (now == before).then_some(()).ok_or(now)
    })
    .await;
}
