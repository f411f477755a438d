//! Tests of the fields that the operator adds to workloads, beside the fields of users and other managers.

use cabloy_testkit::wait::until;
use serde_json::{Value, json};

use crate::harness::{
    Operator, SOON, Stage, agent, deployment, env, manifest, resource, shop, text, workload,
};

#[tokio::test(flavor = "multi_thread")]
async fn a_workload_gets_its_agent_and_nothing_of_it_is_lost() {
    let stage = Stage::set("sidecar").await;
    let mut user = deployment("web");
    user["spec"]["template"]["spec"]["initContainers"] =
        json!([{ "name": "init", "image": "init:1" }]);
    user["spec"]["template"]["spec"]["securityContext"] = json!({ "runAsUser": 0 });
    stage.apply(&user).await;
    let before = stage.get("deployment", "web").await;
    stage
        .apply(&resource(
            "shop",
            &json!([{ "name": "web", "elect": false, "nodeOptions": "--trace-warnings" }]),
            &json!({}),
        ))
        .await;
    let after = stage.await_agent("deployment", "web").await;
    let agent = agent(&after).expect("it was waited for");
    assert_eq!(agent["image"], "localhost/cabloy-agent:1.0.0");
    assert_eq!(agent["restartPolicy"], "Always");
    assert_eq!(
        agent["securityContext"]["runAsUser"], 65532,
        "the pod's own user is root"
    );
    let elect = agent["env"]
        .as_array()
        .into_iter()
        .flatten()
        .find(|env| env["name"] == "CABLOY_ELECT");
    assert_eq!(elect.expect("it is always there")["value"], "false");
    assert_eq!(
        env(&after, "NODE_OPTIONS"),
        "--require /etc/cabloy/boot/preload.cjs --trace-warnings"
    );
    assert_eq!(env(&after, "TZ"), "UTC");
    assert_eq!(
        after["metadata"]["annotations"]["cabloy.io/cluster"],
        "shop"
    );
    let init = |workload: &Value| workload["spec"]["template"]["spec"]["initContainers"][0].clone();
    assert_eq!(
        init(&after),
        init(&before),
        "the user's own container is as it was"
    );
    // The API server accepts the pods.
    let pod = until("a pod with the agent", SOON, async || {
        stage
            .list("pod")
            .await
            .into_iter()
            .find(|pod| pod["metadata"]["labels"]["cabloy.io/cluster"] == "shop")
    })
    .await;
    assert_eq!(
        pod["spec"]["volumes"]
            .as_array()
            .into_iter()
            .flatten()
            .filter(|volume| text(&volume["name"]).starts_with("kube-api-access"))
            .count(),
        1
    );
    let mounts = pod["spec"]["initContainers"]
        .as_array()
        .and_then(|containers| containers.last())
        .map_or_default(|agent| agent["volumeMounts"].clone());
    let token = mounts
        .as_array()
        .into_iter()
        .flatten()
        .find(|mount| mount["mountPath"] == "/var/run/secrets/kubernetes.io/serviceaccount");
    assert_eq!(token.expect("it is covered")["name"], "cabloy-config");
    // The operator reports the new revision to the agents. It also annotates the pods, so that kubelet updates their
    // files at once.
    let hash = text(&pod["metadata"]["labels"]["pod-template-hash"]);
    until("the revision in agent.json", SOON, async || {
        let file: Value = serde_json::from_str(&text(
            &stage.get("configmap", "shop-agent").await["data"]["agent.json"],
        ))
        .unwrap_or_default();
        file["revisions"][&hash].is_object()
    })
    .await;
    until("the pod to be touched", SOON, async || {
        let pod = stage.get("pod", &text(&pod["metadata"]["name"])).await;
        pod["metadata"]["annotations"]["cabloy.io/config-synced"].is_string()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn unchanged_objects_are_not_rewritten() {
    let mut stage = Stage::set("quiet").await;
    stage.apply(&deployment("web")).await;
    stage
        .apply(&shop(
            &json!({ "schedules": [{ "name": "tick", "every": "30s", "target": { "http": { "path": "/tick" } } }] }),
        ))
        .await;
    stage.await_agent("deployment", "web").await;
    stage.settle("shop").await;
    let writes = stage
        .operator
        .metric("cabloy_operator_writes_total{kind=\"objects\"}")
        .await;
    for _ in 0..3 {
        stage.reconcile("shop").await;
    }
    assert_eq!(
        stage
            .operator
            .metric("cabloy_operator_writes_total{kind=\"objects\"}")
            .await,
        writes
    );

    stage.await_progress().await;
    let before = stage.versions().await;
    let operator = Operator::start(stage.cluster, &stage.namespace, "1.0.0").await;
    std::mem::replace(&mut stage.operator, operator)
        .stop()
        .await;
    until("the new operator to reconcile", SOON, async || {
        stage
            .operator
            .metric("cabloy_operator_reconciles_total")
            .await
            > 0
    })
    .await;
    assert_eq!(
        stage.versions().await,
        before,
        "a new operator has nothing to write"
    );
    stage.settle("shop").await;

    // After an upgrade, the operator restarts no pods, and the status reports that. Scale down first, because these pods
    // never become ready and would block a rollout.
    stage
        .kubectl(&["scale", "deployment/web", "--replicas=0"])
        .await;
    until("the pods to be gone", SOON, async || {
        stage.get("deployment", "web").await["status"]["replicas"].is_null()
    })
    .await;
    let operator = Operator::start(stage.cluster, &stage.namespace, "2.0.0").await;
    std::mem::replace(&mut stage.operator, operator)
        .stop()
        .await;
    let message = stage
        .await_condition("shop", "WorkloadsApplied", "True", "UpdateAvailable")
        .await;
    assert!(
        message.contains("1.0.0") && message.contains("2.0.0"),
        "{message}"
    );
    assert_eq!(
        agent(&stage.get("deployment", "web").await).expect("it stays")["image"],
        "localhost/cabloy-agent:1.0.0"
    );
    // The next rollout brings the new version.
    stage
        .kubectl(&["scale", "deployment/web", "--replicas=1"])
        .await;
    until("a pod", SOON, async || {
        stage.get("deployment", "web").await["status"]["replicas"] == 1
    })
    .await;
    stage
        .kubectl(&["rollout", "restart", "deployment/web"])
        .await;
    stage
        .await_condition("shop", "WorkloadsApplied", "True", "Applied")
        .await;
    assert_eq!(
        agent(&stage.get("deployment", "web").await).expect("it stays")["image"],
        "localhost/cabloy-agent:2.0.0"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn users_go_on_working_on_their_workload() {
    let stage = Stage::set("users").await;
    let mut user = deployment("web");
    stage.apply(&user).await;
    stage.apply(&shop(&json!({}))).await;
    let ours = stage.await_agent("deployment", "web").await;

    user["spec"]["template"]["spec"]["containers"][0]["image"] = json!("shop:2");
    stage.apply(&user).await;
    let applied = stage.get("deployment", "web").await;
    assert_eq!(
        applied["spec"]["template"]["spec"]["containers"][0]["image"],
        "shop:2"
    );
    assert_eq!(agent(&applied), agent(&ours), "kubectl apply leaves ours");

    user["spec"]["template"]["spec"]["containers"][0]["image"] = json!("shop:3");
    stage
        .write(&["apply", "--server-side", "--force-conflicts"], &user)
        .await;
    let applied = stage.get("deployment", "web").await;
    assert_eq!(
        applied["spec"]["template"]["spec"]["containers"][0]["image"],
        "shop:3"
    );
    assert_eq!(
        agent(&applied),
        agent(&ours),
        "so does their server-side apply"
    );

    stage
        .kubectl(&["rollout", "restart", "deployment/web"])
        .await;
    let restarted = stage.get("deployment", "web").await;
    assert_eq!(agent(&restarted), agent(&ours), "and a restart");
    assert!(restarted["spec"]["template"]["metadata"]["annotations"]["kubectl.kubernetes.io/restartedAt"].is_string());

    user["spec"]["template"]["spec"]["containers"][0]["image"] = json!("shop:4");
    stage.replace(&user).await;
    let replaced = stage.await_agent("deployment", "web").await;
    assert_eq!(
        agent(&replaced),
        agent(&ours),
        "what kubectl replace takes away is restored"
    );
    assert_eq!(
        replaced["spec"]["template"]["spec"]["containers"][0]["image"],
        "shop:4"
    );
    stage.settle("shop").await;

    // Roll back to the revision before the agent was injected. The old image returns, and the agent stays.
    stage
        .kubectl(&["rollout", "undo", "deployment/web", "--to-revision=1"])
        .await;
    until("the agent after the undo", SOON, async || {
        let web = stage.get("deployment", "web").await;
        agent(&web).is_some()
            && web["spec"]["template"]["spec"]["containers"][0]["image"] == "shop:1"
    })
    .await;
    stage.settle("shop").await;
    stage
        .kubectl(&["set", "image", "deployment/web", "app=shop:5"])
        .await;
    stage.settle("shop").await;
    stage.kubectl(&["rollout", "undo", "deployment/web"]).await;
    stage.settle("shop").await;
    let reverted = stage.get("deployment", "web").await;
    assert_eq!(
        reverted["spec"]["template"]["spec"]["containers"][0]["image"],
        "shop:1"
    );
    assert_eq!(agent(&reverted), agent(&ours));
    stage
        .await_condition("shop", "WorkloadsApplied", "True", "Applied")
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_helm_upgrade_of_the_users_chart_leaves_the_agent() {
    let stage = Stage::set("helm").await;
    let chart = tempfile::tempdir().expect("a folder for the user's chart");
    let write = |name: &str, text: &str| {
        std::fs::write(chart.path().join(name), text).expect("a file of the chart");
    };
    std::fs::create_dir(chart.path().join("templates")).expect("a folder of the chart");
    write("Chart.yaml", "apiVersion: v2\nname: shop\nversion: 1.0.0\n");
    write("values.yaml", "tag: '1'\n");
    let manifest = deployment("web")
        .to_string()
        .replace("shop:1", "shop:{{ .Values.tag }}");
    write("templates/web.yaml", &manifest);
    let folder = chart.path().to_string_lossy().into_owned();
    let helm = async |args: &[&str]| {
        let _ = stage
            .cluster
            .helm(&[args, &["--namespace", &stage.namespace]].concat())
            .await
            .success();
    };

    helm(&["install", "shop", &folder]).await;
    stage.apply(&shop(&json!({}))).await;
    let ours = stage.await_agent("deployment", "web").await;
    helm(&["upgrade", "shop", &folder, "--set-string", "tag=2"]).await;
    let upgraded = stage.get("deployment", "web").await;
    assert_eq!(
        upgraded["spec"]["template"]["spec"]["containers"][0]["image"], "shop:2",
        "theirs is theirs"
    );
    assert_eq!(agent(&upgraded), agent(&ours), "and ours is ours");
    helm(&["rollback", "shop", "1"]).await;
    let back = stage.get("deployment", "web").await;
    assert_eq!(
        back["spec"]["template"]["spec"]["containers"][0]["image"],
        "shop:1"
    );
    assert_eq!(agent(&back), agent(&ours));
    stage
        .await_condition("shop", "WorkloadsApplied", "True", "Applied")
        .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn fields_restored_by_another_manager_are_removed() {
    let stage = Stage::set("written-back").await;
    let user = deployment("web");
    stage.apply(&user).await;
    let before = stage.get("deployment", "web").await["spec"].clone();
    stage.apply(&shop(&json!({}))).await;
    stage.await_agent("deployment", "web").await;
    stage.settle("shop").await;
    stage
        .kubectl(&["annotate", "cabloycluster", "shop", "cabloy.io/paused=true"])
        .await;
    stage.await_condition("shop", "Ready", "", "Paused").await;
    // Somebody restores a full copy of the Deployment. Now kubectl owns the injected fields.
    let mut copy = stage.get("deployment", "web").await;
    for field in [
        "resourceVersion",
        "uid",
        "managedFields",
        "generation",
        "creationTimestamp",
    ] {
        copy["metadata"]
            .as_object_mut()
            .expect("an object has metadata")
            .remove(field);
    }
    stage.replace(&user).await;
    assert!(
        agent(&stage.get("deployment", "web").await).is_none(),
        "nobody puts it back while paused"
    );
    stage.replace(&copy).await;
    stage
        .kubectl(&["annotate", "cabloycluster", "shop", "cabloy.io/paused-"])
        .await;
    stage
        .await_condition("shop", "WorkloadsApplied", "True", "Applied")
        .await;
    stage.settle("shop").await;
    stage.delete("shop").await;
    stage.remove_kept_settings("deployment", "web").await;
    let left = stage.get("deployment", "web").await;
    assert_eq!(left["spec"], before, "{left:#}");
    // kubectl stores the copy in an annotation of its own. The test ignores that text.
    let annotations = left["metadata"]["annotations"]
        .as_object()
        .cloned()
        .unwrap_or_default();
    assert!(
        !annotations.keys().any(|key| key.starts_with("cabloy.io/")),
        "{annotations:#?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_workload_belongs_to_one_resource() {
    let stage = Stage::set("claims").await;
    stage.apply(&deployment("web")).await;
    stage.apply(&shop(&json!({}))).await;
    let ours = stage.await_agent("deployment", "web").await;
    stage
        .apply(&resource("second", &json!([{ "name": "web" }]), &json!({})))
        .await;
    let message = stage
        .await_condition("second", "WorkloadsApplied", "False", "AlreadyClaimed")
        .await;
    assert!(message.contains("shop"), "{message}");
    assert_eq!(stage.condition("second", "Stalled").await["status"], "True");
    assert_eq!(
        manifest(&stage.get("deployment", "web").await),
        manifest(&ours)
    );
    // When the first resource releases the workload, the second one claims it.
    stage.apply(&deployment("other")).await;
    stage
        .apply(&resource("shop", &json!([{ "name": "other" }]), &json!({})))
        .await;
    stage
        .await_condition("second", "WorkloadsApplied", "True", "Applied")
        .await;
    assert_eq!(
        stage.get("deployment", "web").await["metadata"]["annotations"]["cabloy.io/cluster"],
        "second"
    );
    assert!(agent(&stage.await_agent("deployment", "other").await).is_some());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_owner_of_a_workload_can_forbid_changes() {
    let stage = Stage::set("forbidden").await;
    stage.apply(&deployment("web")).await;
    let before = stage.get("deployment", "web").await["spec"].clone();
    stage.apply(&shop(&json!({}))).await;
    stage.await_agent("deployment", "web").await;

    let annotate = ["annotate", "deployment", "web"];
    stage
        .kubectl(&[&annotate[..], &["cabloy.io/inject=false"]].concat())
        .await;
    let message = stage
        .await_condition("shop", "WorkloadsApplied", "False", "WorkloadRefused")
        .await;
    assert!(message.contains("remove the annotation"), "{message}");
    until("the spec as before", SOON, async || {
        stage.get("deployment", "web").await["spec"] == before
    })
    .await;
    stage
        .kubectl(&[&annotate[..], &["cabloy.io/inject-"]].concat())
        .await;
    stage.await_agent("deployment", "web").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_workload_that_is_created_later_is_injected() {
    let stage = Stage::set("later").await;
    stage.apply(&shop(&json!({}))).await;
    let message = stage
        .await_condition("shop", "WorkloadsApplied", "False", "WorkloadNotFound")
        .await;
    assert!(message.contains("Deployment web"), "{message}");
    assert_eq!(
        stage.condition("shop", "Ready").await["reason"],
        "WorkloadNotFound"
    );
    stage.apply(&deployment("web")).await;
    stage.await_agent("deployment", "web").await;
    stage
        .await_condition("shop", "WorkloadsApplied", "True", "Applied")
        .await;
    let events = stage
        .kubectl(&[
            "get",
            "events.events.k8s.io",
            "--output=jsonpath={.items[*].reason}",
        ])
        .await;
    assert_eq!(
        events
            .split(' ')
            .filter(|reason| *reason == "WorkloadNotFound")
            .count(),
        1,
        "{events}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn node_options_of_the_users_own_are_not_fought_over() {
    let stage = Stage::set("node-options").await;
    let mut user = deployment("web");
    user["spec"]["template"]["spec"]["containers"][0]["env"] =
        json!([{ "name": "NODE_OPTIONS", "value": "--max-old-space-size=512" }]);
    stage.apply(&user).await;
    let before = stage.get("deployment", "web").await;
    stage.apply(&shop(&json!({}))).await;
    let message = stage
        .await_condition("shop", "WorkloadsApplied", "False", "NodeOptionsConflict")
        .await;
    assert!(message.contains("workloads[].nodeOptions"), "{message}");
    assert_eq!(stage.get("deployment", "web").await["spec"], before["spec"]);
    stage.apply(&deployment("web")).await;
    let web = stage.await_agent("deployment", "web").await;
    assert_eq!(
        env(&web, "NODE_OPTIONS"),
        "--require /etc/cabloy/boot/preload.cjs"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn the_pause_before_sigterm_gives_way_to_a_hook_of_the_users_own() {
    let stage = Stage::set("pause").await;
    let lifecycle = async || {
        stage.get("deployment", "web").await["spec"]["template"]["spec"]["containers"][0]["lifecycle"].clone()
    };
    let lifecycle_is = async |expected: &Value| {
        until("the hook of the app's container", SOON, async || {
            let now = lifecycle().await;
            if now == *expected {
                Ok(())
            } else {
                Err(now.to_string())
            }
        })
        .await;
    };
    let with = |pause: &str| {
        shop(
            &json!({ "app": { "name": "shop", "framework": "cabloy4", "drain": { "pause": pause } } }),
        )
    };
    let sleep = |seconds: i64| json!({ "preStop": { "sleep": { "seconds": seconds } } });
    stage.apply(&deployment("web")).await;
    stage.apply(&shop(&json!({}))).await;
    lifecycle_is(&sleep(5)).await;
    stage.apply(&with("8s")).await;
    lifecycle_is(&sleep(8)).await;

    // The API server refuses a preStop hook of another type. A pause of 0s is the workaround.
    let mut user = deployment("web");
    let own = json!({ "preStop": { "exec": { "command": ["sh", "-c", "sleep 3"] } } });
    user["spec"]["template"]["spec"]["containers"][0]["lifecycle"] = own.clone();
    let args = ["--namespace", &*stage.namespace, "apply", "-f", "-"];
    let output = stage.cluster.kubectl_with(&args, &user.to_string()).await;
    assert!(
        output
            .stderr
            .contains("may not specify more than 1 handler type"),
        "{output:?}"
    );
    stage.apply(&with("0s")).await;
    lifecycle_is(&Value::Null).await;
    stage.apply(&user).await;
    stage.apply(&shop(&json!({}))).await;
    stage.settle("shop").await;
    assert_eq!(lifecycle().await, own);

    // The operator does not change the grace period of pods. The pause uses at most half of it.
    user["spec"]["template"]["spec"]["containers"][0]["lifecycle"] = Value::Null;
    user["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] = json!(4);
    stage.apply(&user).await;
    stage.apply(&with("5s")).await;
    lifecycle_is(&sleep(2)).await;
    let message = stage
        .await_condition("shop", "WorkloadsApplied", "True", "GracePeriodTooShort")
        .await;
    assert!(
        message.contains("terminationGracePeriodSeconds: 10"),
        "{message}"
    );

    // A pause that the user wrote is accepted.
    user["spec"]["template"]["spec"]["containers"][0]["lifecycle"] = sleep(1);
    stage.apply(&user).await;
    stage.settle("shop").await;
    stage
        .await_condition("shop", "WorkloadsApplied", "True", "Applied")
        .await;
    stage.delete("shop").await;
    assert_eq!(lifecycle().await, sleep(1));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn all_kinds_of_workloads_run_the_app() {
    let stage = Stage::set("kinds").await;
    stage.apply(&workload("StatefulSet", "db")).await;
    stage.apply(&workload("DaemonSet", "edge")).await;
    let workloads =
        json!([{ "kind": "StatefulSet", "name": "db" }, { "kind": "DaemonSet", "name": "edge" }]);
    stage
        .apply(&resource(
            "shop",
            &workloads,
            &json!({ "startups": [{ "name": "migrate", "target": { "http": { "path": "/migrate" } } }] }),
        ))
        .await;
    for (kind, name) in [("statefulset", "db"), ("daemonset", "edge")] {
        let workload = stage.await_agent(kind, name).await;
        let hash = agent(&workload)
            .and_then(|agent| {
                agent["env"]
                    .as_array()?
                    .iter()
                    .find(|env| env["name"] == "CABLOY_POD_HASH")
                    .cloned()
            })
            .expect("it is always there");
        assert_eq!(
            hash["valueFrom"]["fieldRef"]["fieldPath"],
            "metadata.labels['controller-revision-hash']"
        );
    }
    stage.settle("shop").await;
    // Controllers do not replace a pod that never becomes ready, so delete it.
    stage
        .kubectl(&["delete", "pods", "--all", "--grace-period=0", "--force"])
        .await;
    // The label `controller-revision-hash` holds the revision's name in pods of a StatefulSet, and its hash in pods of
    // a DaemonSet.
    let pod = stage.await_pod().await;
    let hash = text(&pod["metadata"]["labels"]["controller-revision-hash"]);
    let file = until("the revisions in agent.json", SOON, async || {
        let file: Value = serde_json::from_str(&text(
            &stage.get("configmap", "shop-agent").await["data"]["agent.json"],
        ))
        .unwrap_or_default();
        let known = file["revisions"].get(&hash).is_some()
            && file["revisions"]
                .as_object()
                .is_some_and(|all| all.len() == 2);
        known.then_some(file)
    })
    .await;
    let revisions: Vec<_> = file["revisions"]
        .as_object()
        .into_iter()
        .flatten()
        .map(|(_, revision)| text(&revision["startups"]["migrate"]))
        .collect();
    assert_eq!(revisions[0], revisions[1], "the same image and task");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_workload_that_keeps_losing_the_agent_is_finally_skipped() {
    let stage = Stage::set("removed").await;
    let user = deployment("web");
    stage.apply(&user).await;
    stage.apply(&shop(&json!({}))).await;
    for _ in 0..2 {
        stage.await_agent("deployment", "web").await;
        stage.settle("shop").await;
        stage.replace(&user).await;
    }
    stage.await_agent("deployment", "web").await;
    stage.settle("shop").await;
    stage.replace(&user).await;
    stage
        .await_condition("shop", "WorkloadsApplied", "False", "RepeatedlyRemoved")
        .await;
    assert!(agent(&stage.get("deployment", "web").await).is_none());
    // After an edit of the resource, the operator tries again.
    stage
        .apply(&shop(
            &json!({ "redis": { "connections": { "default": { "host": "redis-new" } } } }),
        ))
        .await;
    stage.await_agent("deployment", "web").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn names_that_the_manifest_uses_are_reported_and_left_alone() {
    let stage = Stage::set("names").await;
    let mut user = deployment("web");
    user["spec"]["template"]["spec"]["volumes"] =
        json!([{ "name": "cabloy-boot", "emptyDir": {} }]);
    user["spec"]["template"]["metadata"]["labels"]["cabloy.io/cluster"] = json!("theirs");
    stage.apply(&user).await;
    let before = manifest(&stage.get("deployment", "web").await);
    stage.apply(&shop(&json!({}))).await;
    let message = stage
        .await_condition("shop", "WorkloadsApplied", "False", "NameConflict")
        .await;
    assert!(
        message.contains("volumes[cabloy-boot]") && message.contains("labels[cabloy.io/cluster]"),
        "{message}"
    );
    assert_eq!(manifest(&stage.get("deployment", "web").await), before);
    stage.apply(&deployment("web")).await;
    stage.await_agent("deployment", "web").await;
}

#[tokio::test]
#[ignore = "e2e"]
async fn the_record_survives_the_loss_of_annotations_and_of_its_config_map() {
    let stage = Stage::set("record").await;
    stage.apply(&deployment("web")).await;
    stage.apply(&shop(&json!({}))).await;
    stage.await_agent("deployment", "web").await;
    stage.settle("shop").await;
    let before = stage.get("deployment", "web").await;
    let template = &before["spec"]["template"];
    let boot = text(&template["metadata"]["annotations"]["cabloy.io/boot"]);

    stage.kubectl(&["delete", "configmap", &boot]).await;
    stage.settle("shop").await;
    assert!(stage.config_maps().await.contains_key(&boot));
    let after = stage.get("deployment", "web").await;
    assert_eq!(
        after["metadata"]["generation"],
        before["metadata"]["generation"]
    );

    // kubectl and Helm 3 send this for a manifest with an empty `annotations:`.
    let patch = r#"--patch={"spec":{"template":{"metadata":{"annotations":null}}}}"#;
    stage.kubectl(&["patch", "deployment", "web", patch]).await;
    stage.settle("shop").await;
    let after = stage.get("deployment", "web").await["spec"]["template"].take();
    assert_eq!(after["spec"], template["spec"]);
    assert_eq!(after["metadata"]["annotations"]["cabloy.io/boot"], boot);
    assert_eq!(
        stage.condition("shop", "WorkloadsApplied").await["status"],
        "True"
    );
}

/// docs/operate/alerts.md gives these commands.
#[tokio::test(flavor = "multi_thread")]
async fn a_person_can_turn_the_debug_log_of_the_agent_on_and_off() {
    let stage = Stage::set("debug-log").await;
    stage.apply(&deployment("web")).await;
    stage.apply(&shop(&json!({}))).await;
    let before = stage.await_agent("deployment", "web").await;
    let set_env = async |change| {
        let command = [
            "set",
            "env",
            "deployment/web",
            "--containers",
            "cabloy-agent",
            change,
        ];
        stage.kubectl(&command).await;
        stage.settle("shop").await;
        stage.get("deployment", "web").await
    };

    let debugged = set_env("RUST_LOG=debug").await;
    let variables = agent(&debugged).unwrap()["env"].as_array().unwrap();
    assert!(
        variables.contains(&json!({"name": "RUST_LOG", "value": "debug"})),
        "{variables:?}"
    );

    let after = set_env("RUST_LOG-").await;
    assert_eq!(agent(&after), agent(&before));
}
