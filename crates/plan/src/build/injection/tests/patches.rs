//! What the patch of a workload contains, and when there is none.

use super::*;

impl World {
    /// Returns the patch for the first workload of the spec, whatever its kind is.
    fn patch(&self, spec: &Value) -> Value {
        let validated = sound(spec);
        let reference = validated.workloads[0].reference.clone();
        let mut observed = self.observed.clone();
        observed
            .workloads
            .insert(reference, Some(self.live.clone()));
        let mut prepared = build(&validated, &observed, &self.settings).unwrap();
        match prepared.workloads.remove(0).1 {
            WorkloadPlan::Apply { patch, .. } => patch,
            WorkloadPlan::Skip(blocked) => panic!("{blocked}"),
        }
    }
}

#[test]
fn only_the_patch_that_claims_a_workload_depends_on_its_version() {
    let mut world = World::with_app(&json!({}));
    let claim = world.patch(&json!({}));
    assert_eq!(claim["metadata"]["resourceVersion"], "1");
    merge(&mut world.live.0["metadata"], &claim["metadata"]);
    assert_eq!(
        world.patch(&json!({}))["metadata"]["resourceVersion"],
        Value::Null
    );
}

#[test]
fn a_workload_records_that_it_keeps_its_fields_after_the_resource_is_deleted() {
    let world = World::with_app(&json!({}));
    for (policy, recorded) in [
        (Some("Orphan"), json!("Orphan")),
        (Some("Withdraw"), json!("Withdraw")),
        (None, Value::Null),
    ] {
        let patch = world.patch(&json!({ "deletionPolicy": policy }));
        assert_eq!(patch["metadata"]["annotations"][ON_DELETION], recorded);
    }
}

#[test]
fn the_agent_reads_its_revision_from_the_labels_that_the_controllers_of_its_kind_write() {
    for (kind, expected) in [
        (
            "Deployment",
            &["pod-template-hash", "rollouts-pod-template-hash"][..],
        ),
        ("StatefulSet", &["controller-revision-hash"]),
        ("DaemonSet", &["controller-revision-hash"]),
    ] {
        let spec = json!({ "workloads": [{ "name": "web", "kind": kind }] });
        let patch = World::with_app(&json!({})).patch(&spec);
        let env = &patch["spec"]["template"]["spec"]["initContainers"][0]["env"];
        let labels: Vec<_> = crate::items_of(env)
            .filter_map(|variable| variable["valueFrom"]["fieldRef"]["fieldPath"].as_str())
            .filter_map(|path| path.strip_prefix("metadata.labels['")?.strip_suffix("']"))
            .collect();
        assert_eq!(labels, expected, "{kind}");
    }
}

#[test]
fn a_workload_that_is_being_deleted_or_keeps_losing_its_fields_is_left_alone() {
    let validated = sound(&json!({}));
    let mut world = World::with_app(&json!({}));
    world.observed.over_removal_limit = [validated.workloads[0].reference.clone()].into();
    assert_eq!(
        world.blocked(&validated).kind(),
        ProblemKind::RepeatedlyRemoved
    );
    world.live.0["metadata"]["deletionTimestamp"] = json!(STARTED);
    assert_eq!(
        world.blocked(&validated).kind(),
        ProblemKind::WorkloadNotFound
    );
}

#[test]
fn a_restart_brings_no_new_agent_if_its_last_old_pod_is_terminating_already() {
    for (terminating, image) in [(false, "repo/agent:2.0.0"), (true, "repo/agent:1.0.0")] {
        let validated = sound(&json!({}));
        let mut world = World::with_app(&json!({}));
        world.reconcile(&validated);
        world.settings.agent_version = "2.0.0".into();
        world.live.0["spec"]["template"]["metadata"]["annotations"]["kubectl.kubernetes.io/restartedAt"] =
            json!(STARTED);
        world.observed.pods = vec![AgentPod {
            boot_config_map: world.live.boot().map(str::to_owned),
            terminating,
            ..AgentPod::default()
        }];
        world.reconcile(&validated);
        assert_eq!(world.agent()["image"], image);
    }
}

#[test]
fn only_a_revert_brings_back_the_fields_of_the_working_pods() {
    let on = |host: &str| sound(&json!({ "redis": { "host": host } }));
    for (host, is_restored) in [("a", true), ("b", false)] {
        let mut world = World::with_app(&json!({}));
        world.reconcile(&on("a"));
        let working = world.live.boot().map(str::to_owned);
        world.observed.revisions.push(ObservedRevision {
            owner: "uid-of-web".into(),
            boot: working.clone(),
            ..ObservedRevision::default()
        });
        world.observed.pods.push(AgentPod {
            boot_config_map: working.clone(),
            was_ready: true,
            ..AgentPod::default()
        });
        world.reconcile(&on("typo"));
        world.settings.agent_version = "2.0.0".into();
        world.reconcile(&on(host));
        assert_eq!(
            world.live.boot() == working.as_deref(),
            is_restored,
            "{host}"
        );
    }
}

#[test]
fn the_agent_has_a_seccomp_profile_only_while_the_container_of_the_app_has_it() {
    let mut world = World::with_app(&json!({}));
    let local = json!({"type": "Localhost", "localhostProfile": "shop.json"});
    for profile in [
        None,
        Some(json!({"type": "RuntimeDefault"})),
        Some(local),
        None,
    ] {
        let security = profile
            .as_ref()
            .map_or(json!({}), |profile| json!({ "seccompProfile": profile }));
        world.live.0["spec"]["template"]["spec"]["containers"][0]["securityContext"] = security;
        world.reconcile(&sound(&json!({})));
        let of_agent = world.agent()["securityContext"].get("seccompProfile");
        assert_eq!(of_agent, profile.as_ref());
    }
}

/// That version gave each agent a profile, and stored no digest of the containers.
#[test]
fn an_agent_of_0_6_0_keeps_its_seccomp_profile_so_that_no_pod_restarts() {
    let security = json!({"seccompProfile": {"type": "RuntimeDefault"}});
    for of_app in [json!({}), security.clone()] {
        let mut world = World::with_app(&json!({ "securityContext": security }));
        world.reconcile(&sound(&json!({})));
        world.live.0["spec"]["template"]["spec"]["containers"][0]["securityContext"] = of_app;
        for map in world.observed.config_maps.values_mut() {
            map.annotations_mut()
                .remove(cabloy_model::object_names::CONTAINER_INPUTS);
        }

        let before = world.template().clone();
        world.reconcile(&sound(&json!({})));
        assert_eq!(world.template(), &before);
    }
}

#[test]
fn the_agent_gets_a_user_of_its_own_only_in_a_pod_that_runs_as_root() {
    for (of_pod, of_agent) in [(Some(0), Some(65_532)), (Some(1_000), None), (None, None)] {
        let mut world = World::with_app(&json!({}));
        world.live.0["spec"]["template"]["spec"]["securityContext"] =
            json!({ "runAsUser": of_pod });
        world.reconcile(&sound(&json!({})));
        assert_eq!(
            world.agent()["securityContext"]["runAsUser"].as_i64(),
            of_agent
        );
    }
}

#[test]
fn a_container_keeps_the_configuration_if_a_deploy_empties_one_of_its_lists() {
    for list in ["env", "volumeMounts"] {
        let mut world = World::with_app(&json!({}));
        world.reconcile(&sound(&json!({})));
        let containers = &mut world.live.0["spec"]["template"]["spec"]["containers"];
        containers[0][list].take();
        containers
            .as_array_mut()
            .unwrap()
            .insert(0, json!({ "name": "proxy" }));
        assert_eq!(configured(&mut world).0, "app", "{list}");
    }
}
