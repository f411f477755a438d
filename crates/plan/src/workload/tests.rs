use super::*;

#[test]
fn a_deployment_is_rolled_out_when_its_rollout_is() {
    let web = WorkloadRef {
        kind: WorkloadKind::Deployment,
        name: "web".into(),
    };
    for (observed, updated, is_done) in [("2", 3, true), ("1", 3, false), ("2", 2, false)] {
        let mut live = LiveWorkload(json!({
            "metadata": { "generation": 2 }, "spec": { "replicas": 0 }, "status": { "observedGeneration": 2 },
        }));
        let status = json!({
            "workloadObservedGeneration": observed, "replicas": 3, "updatedReplicas": updated, "availableReplicas": 3,
        });
        live.add_rollouts(
            &web,
            &[(
                web.clone(),
                json!({ "spec": { "replicas": 3 }, "status": status }),
            )],
        );
        assert_eq!(
            (live.replicas(web.kind), live.is_rolled_out(web.kind)),
            (3, is_done)
        );
    }
}

const KINDS: [WorkloadKind; 3] = [
    WorkloadKind::Deployment,
    WorkloadKind::StatefulSet,
    WorkloadKind::DaemonSet,
];

fn web(kind: WorkloadKind) -> WorkloadRef {
    let name = "web".to_owned();
    WorkloadRef { kind, name }
}

fn with_status(replicas: i64, status: &Value) -> LiveWorkload {
    LiveWorkload(json!({ "spec": { "replicas": replicas }, "status": status }))
}

fn with_owned_fields(manager: &str, operation: &str, pod: &Value) -> LiveWorkload {
    let fields = json!({ "f:spec": { "f:template": { "f:spec": pod } } });
    let entry = json!({ "manager": manager, "operation": operation, "fieldsV1": fields });
    LiveWorkload(json!({ "metadata": { "managedFields": [entry] } }))
}

#[test]
fn each_kind_has_its_own_path_in_the_api() {
    let plurals = KINDS.map(|kind| web(kind).api_resource().plural);
    assert_eq!(plurals, ["deployments", "statefulsets", "daemonsets"]);
}

#[test]
fn each_kind_counts_its_pods_in_fields_of_its_own() {
    let status = json!({
        "updatedReplicas": 2, "availableReplicas": 3, "readyReplicas": 4, "replicas": 5,
        "desiredNumberScheduled": 6, "updatedNumberScheduled": 7, "numberAvailable": 8, "currentNumberScheduled": 9,
    });
    let live = with_status(10, &status);
    let counts = KINDS.map(|kind| {
        let progress = live.progress(kind);
        [
            live.replicas(kind),
            progress.updated,
            progress.available,
            progress.total,
        ]
    });
    assert_eq!(counts, [[10, 2, 3, 5], [10, 2, 4, 5], [6, 7, 8, 9]]);
}

#[test]
fn a_rollout_ends_when_all_wanted_pods_are_new_and_available_and_no_old_one_is_left() {
    let kind = WorkloadKind::Deployment;
    for (updated, available, total, is_rolling, is_rolled_out) in [
        (2, 2, 2, false, true),
        (3, 3, 3, false, true),
        (2, 1, 2, false, false),
        (1, 2, 2, true, false),
        (2, 2, 3, true, false),
    ] {
        let status = json!({ "updatedReplicas": updated, "availableReplicas": available, "replicas": total });
        let live = with_status(2, &status);
        assert_eq!(live.is_rolling(kind), is_rolling, "{status}");
        assert_eq!(live.is_rolled_out(kind), is_rolled_out, "{status}");
    }
}

#[test]
fn a_workload_is_down_if_it_should_have_pods_and_none_is_ready() {
    let [deployment, _, daemon_set] = KINDS;
    for (kind, replicas, status, is_down) in [
        (deployment, 1, json!({}), true),
        (deployment, 0, json!({}), false),
        (deployment, 2, json!({ "readyReplicas": 1 }), false),
        (daemon_set, 0, json!({ "desiredNumberScheduled": 2 }), true),
        (
            daemon_set,
            0,
            json!({ "desiredNumberScheduled": 2, "numberReady": 1 }),
            false,
        ),
    ] {
        let mut live = with_status(replicas, &status);
        assert_eq!(live.is_down(kind), is_down, "{replicas} {status}");
        live.0["metadata"]["generation"] = json!(1);
        assert!(!live.is_down(kind), "its controller has not seen it yet");
    }
}

#[test]
fn rejected_pods_explain_a_stuck_rollout_before_its_deadline_does() {
    for (rejected, progressing, expected) in [
        ("True", "False", Some("quota")),
        ("True", "True", Some("quota")),
        ("False", "False", Some("deadline")),
        ("False", "True", None),
    ] {
        let conditions = json!([
            { "type": "Progressing", "status": progressing, "message": "deadline" },
            { "type": "ReplicaFailure", "status": rejected, "message": "quota" },
        ]);
        let live = with_status(1, &json!({ "conditions": conditions }));
        assert_eq!(live.rollout_failure(), expected, "{conditions}");
    }
}

#[test]
fn a_deployment_counts_its_own_pods_and_those_of_its_argo_rollouts() {
    let [deployment, other, _] = KINDS.map(web);
    let stuck = json!({ "type": "Progressing", "status": "False", "message": "deadline" });
    let rollout =
        json!({ "spec": { "replicas": 3 }, "status": { "replicas": 4, "conditions": [stuck] } });
    let mut live = with_status(2, &json!({ "replicas": 1 }));
    live.add_rollouts(
        &deployment,
        &[(deployment.clone(), rollout), (other, json!({}))],
    );
    assert_eq!(live.replicas(deployment.kind), 5);
    assert_eq!(live.progress(deployment.kind).total, 5);
    assert_eq!(live.rollout_failure(), Some("deadline"));
}

#[test]
fn a_hook_is_ours_only_in_the_container_in_which_the_operator_owns_it() {
    let hook = json!({ "f:lifecycle": { "f:preStop": {} } });
    let pod = json!({ "f:containers": { r#"k:{"name":"app"}"#: hook } });
    for (manager, container, is_ours) in [
        (FIELD_MANAGER, "app", true),
        (FIELD_MANAGER, "proxy", false),
        ("helm", "app", false),
    ] {
        let live = with_owned_fields(manager, "Apply", &pod);
        assert_eq!(
            live.has_our_hook(container),
            is_ours,
            "{manager} {container}"
        );
    }
}

#[test]
fn injected_fields_are_shared_if_anything_but_the_apply_of_the_operator_owns_one() {
    for (manager, operation, list, name, is_shared) in [
        (FIELD_MANAGER, "Apply", "f:volumes", BOOT_VOLUME, false),
        (FIELD_MANAGER, "Update", "f:volumes", BOOT_VOLUME, true),
        ("kubectl", "Apply", "f:volumes", BOOT_VOLUME, true),
        (
            "kubectl",
            "Apply",
            "f:initContainers",
            AGENT_CONTAINER,
            true,
        ),
        ("kubectl", "Apply", "f:volumes", "uploads", false),
    ] {
        let key = format!("k:{}", json!({ "name": name }));
        let live = with_owned_fields(manager, operation, &json!({ list: { key: {} } }));
        assert_eq!(live.shares_injected_fields(), is_shared, "{live:?}");
    }
}

#[test]
fn an_emptied_list_is_named_while_the_pod_has_the_injected_volumes() {
    let app = json!({ "env": [{ "name": "CABLOY_BOOT_DIR" }], "volumeMounts": [{ "name": BOOT_VOLUME }] });
    let injected = json!({
        "volumes": [{ "name": BOOT_VOLUME }, { "name": CONFIG_VOLUME }],
        "initContainers": [{ "name": AGENT_CONTAINER }],
        "containers": [{ "name": "proxy" }, app],
    });
    for (removed, expected) in [
        (&[][..], None),
        (&["/initContainers"], Some("initContainers")),
        (&["/containers/1/volumeMounts"], Some("volumeMounts")),
        (&["/containers/1/env"], Some("env")),
        // A pod without an agent has no volume for its files.
        (&["/initContainers", "/volumes/1"], None),
        (&["/containers/1/env", "/volumes"], None),
    ] {
        let mut pod = injected.clone();
        for pointer in removed {
            pod.pointer_mut(pointer).unwrap().take();
        }
        assert_eq!(emptied_list(&pod), expected, "{removed:?}");
    }
}

#[test]
fn a_workload_is_injected_if_it_has_the_agent_or_names_a_boot_config_map() {
    let volume =
        |map: &str| json!({ "volumes": [{ "name": BOOT_VOLUME, "configMap": { "name": map } }] });
    for (pod, is_injected) in [
        (
            json!({ "initContainers": [{ "name": AGENT_CONTAINER }] }),
            true,
        ),
        (json!({ "initContainers": [{ "name": "seed" }] }), false),
        (volume("shop-boot-1a"), true),
        (volume("settings"), false),
    ] {
        let live = LiveWorkload(json!({ "spec": { "template": { "spec": pod } } }));
        assert_eq!(live.is_injected(), is_injected, "{pod}");
    }
}

#[test]
fn the_claim_of_an_earlier_release_counts_until_a_label_replaces_it() {
    let mut live =
        LiveWorkload(json!({ "metadata": { "annotations": { CLAIMED_BY: "earlier" } } }));
    assert_eq!(live.claimed_by(), Some("earlier"));
    live.0["metadata"]["labels"] = json!({ CLAIMED_BY: "later" });
    assert_eq!(live.claimed_by(), Some("later"));
}
