//! Which code counts as a new release, and what agents learn about several workloads.

use super::*;

fn file(spec: &Value, observed: &ObservedState) -> AgentFile {
    agent_file(&build(&sound(spec), observed, &settings()).unwrap())
}

/// Returns the state after a restart: two revisions with the same image.
fn restarted(image: &str) -> ObservedState {
    ObservedState {
        revisions: vec![revision("old", 1, image), revision("new", 2, image)],
        ..observed()
    }
}

fn migration<'a>(file: &'a AgentFile, hash: &str) -> &'a str {
    &file.revisions[hash].startups["migrate"]
}

#[test]
fn with_latest_a_rollback_runs_nothing_and_a_named_revision_stays() {
    let before = file(&everything(), &restarted("shop"));
    let mut rolled_back = restarted("shop");
    rolled_back.revisions[0].number = 3;
    rolled_back.agent_file = Some(before.clone());
    let after = file(&everything(), &rolled_back);
    assert_eq!(migration(&after, "old"), migration(&before, "old"));

    let mut named = everything();
    named["startups"][0]["revision"] = json!("v42");
    assert_eq!(migration(&file(&named, &restarted("shop")), "new"), "v42");
}

#[test]
fn an_upgrade_of_the_operator_repeats_no_migration_of_latest() {
    let validated = sound(&everything());
    let text = serde_json::to_string(&validated.tasks.get("migrate")).unwrap();
    let released = hex(&[b"shop:latest", text.as_bytes()], 12);
    let mut observed = restarted("shop:latest");
    let mut before = file(&everything(), &observed);
    for revision in before.revisions.values_mut() {
        revision.startups.insert("migrate".into(), released.clone());
    }
    before.resource = None;
    observed.agent_file = Some(before);
    let upgraded = file(&everything(), &observed);
    assert_eq!(migration(&upgraded, "new"), released);

    observed.agent_file = Some(upgraded);
    observed.revisions.push(revision("next", 3, "shop:latest"));
    assert_eq!(migration(&file(&everything(), &observed), "next"), released);
}

#[test]
fn a_replaced_revision_does_not_get_a_task_that_is_added_later() {
    let mut without = everything();
    without["startups"] = json!([]);
    let mut observed = observed();
    observed.agent_file = Some(file(&without, &observed));
    let file = file(&everything(), &observed);
    assert!(file.revisions["old"].startups.is_empty());
    assert!(file.revisions["new"].startups.contains_key("migrate"));
}

/// Returns the resource and the state of an app with a worker.
fn with_worker(replicas: u32) -> (Value, ObservedState) {
    let mut spec = everything();
    spec["workloads"] = json!([{"name": "web"}, {"name": "worker", "elect": false}]);
    let (mut reference, live) = web();
    reference.name = "worker".into();
    let mut live = live.unwrap();
    live.0["metadata"]["uid"] = json!("uid-of-worker");
    live.0["spec"]["replicas"] = json!(replicas);

    let mut observed = observed();
    observed.workloads.insert(reference, Some(live));
    observed.revisions.push(ObservedRevision {
        owner: "uid-of-worker".into(),
        ..revision("worker", 1, "worker:1")
    });
    (spec, observed)
}

#[test]
fn a_revision_is_as_old_as_the_first_one_with_its_image_also_after_that_is_deleted() {
    let (spec, mut observed) = with_worker(1);
    observed.revisions[2].containers[0].1 = "shop:1".into();
    for (revision, second) in observed.revisions.iter_mut().zip([10, 20, 30]) {
        revision.created = jiff::Timestamp::from_second(second).ok();
    }
    let ages =
        |file: &AgentFile| json!(["new", "worker"].map(|hash| file.revisions[hash].first_seen));
    let expected = json!([{"image": 20, "revision": 20}, {"image": 10, "revision": 30}]);
    let first = file(&spec, &observed);
    assert_eq!(ages(&first), expected);

    observed.agent_file = Some(first);
    observed.revisions.remove(0);
    assert_eq!(ages(&file(&spec, &observed)), expected);
}

#[test]
fn agents_learn_of_a_second_workload_only_while_it_has_replicas() {
    let workloads = |replicas| {
        let (spec, observed) = with_worker(replicas);
        json!(file(&spec, &observed).workloads)
    };
    assert_eq!(
        workloads(1),
        json!({"web": {"elect": true}, "worker": {"elect": false}})
    );
    assert_eq!(workloads(0), json!({}));
}

#[test]
fn a_task_that_a_pod_has_left_to_another_workload_is_no_success_of_its_own() {
    let state = |delegated| {
        let done = |name: &str, revision: &str| StartupStatus {
            name: name.into(),
            revision: revision.into(),
            state: StartupState::Done,
            attempt: 1,
            pod: None,
            start: None,
            deadline: None,
            silent: false,
            lost_pod: None,
            delegated,
            is_blocked: false,
            until: None,
            reason: None,
            message: "".into(),
        };
        let mut status = AgentStatus {
            startups: vec![done("migrate", "r1"), done("warm", "")],
            ..AgentStatus::default()
        };
        status.revision.hash = "worker".into();
        let (spec, observed) = with_worker(1);
        let state = file(&spec, &pod_with(status, observed)).operator_state;
        json!([state.startups, state.pod_startups])
    };
    assert_eq!(
        state(false),
        json!([{"migrate": ["r1"]}, {"warm": ["worker"]}])
    );
    assert_eq!(state(true), json!([{}, {}]));
}

/// Returns the report of an agent in a pod of revision `hash` about one task.
fn reporting(hash: &str, task: &str, revision: &str, state: &str) -> AgentStatus {
    let task = json!({"name": task, "revision": revision, "state": state, "attempt": 1});
    let mut status = AgentStatus {
        startups: vec![serde_json::from_value(task).unwrap()],
        ..AgentStatus::default()
    };
    status.revision.hash = hash.into();
    status
}

#[test]
fn a_task_that_agents_have_started_under_the_hash_of_their_pods_keeps_that_revision() {
    let after = |task, state| {
        let status = reporting("new", task, "new", state);
        file(&everything(), &pod_with(status, observed()))
    };
    assert_eq!(migration(&after("migrate", "Running"), "new"), "new");
    assert_ne!(migration(&after("migrate", "Running"), "old"), "old");
    assert_ne!(migration(&after("warm", "Running"), "new"), "new");

    let mut silent = observed();
    silent.agent_file = Some(after("migrate", "Done"));
    assert_eq!(migration(&file(&everything(), &silent), "new"), "new");
}

#[test]
fn a_task_of_each_pod_has_succeeded_in_a_workload_only_when_a_pod_of_it_is_done() {
    for (hash, state, expected) in [
        ("new", "Done", json!({"warm": ["web"]})),
        ("new", "Running", json!({})),
        ("unknown", "Done", json!({})),
    ] {
        let (spec, observed) = with_worker(1);
        let observed = pod_with(reporting(hash, "warm", "", state), observed);
        let succeeded = file(&spec, &observed).operator_state.pod_startups;
        assert_eq!(json!(succeeded), expected, "{hash} {state}");
    }
}

#[test]
fn agents_learn_of_a_workload_without_replicas_if_an_argo_rollout_runs_its_template() {
    for (index, count) in [(0, 0), (1, 2)] {
        let (spec, mut observed) = with_worker(0);
        let reference = sound(&spec).workloads[index].reference.clone();
        observed.rollouts.push((reference, json!({})));
        assert_eq!(file(&spec, &observed).workloads.len(), count);
    }
}

#[test]
fn the_file_lists_the_last_32_finished_revisions_of_a_task() {
    let revisions: Vec<_> = (0..33).map(|number| format!("r{number}")).collect();
    let mut before = file(&everything(), &observed());
    before.operator_state.startups = [("migrate".into(), revisions[..32].to_vec())].into();
    let mut observed = pod_with(reporting("new", "migrate", "r32", "Done"), observed());
    observed.agent_file = Some(before);
    let finished = file(&everything(), &observed).operator_state.startups;
    assert_eq!(finished["migrate"], revisions[1..]);
}

#[test]
fn a_new_or_edited_command_is_not_for_pods_that_have_served_without_it() {
    let spec = |program: &str| json!({"startups": [{"name": "migrate", "target": {"command": [program]}}]});
    let mut observed = ObservedState {
        revisions: vec![revision("old", 1, "shop:1")],
        ..observed()
    };
    observed.revisions[0].boot = Some("boot".into());
    observed.config_maps.insert(
        "boot".into(),
        k8s_openapi::api::core::v1::ConfigMap::default(),
    );
    observed.pods = vec![crate::AgentPod {
        revision: "old".into(),
        was_ready: true,
        ..crate::AgentPod::default()
    }];
    assert!(
        file(&spec("knexx"), &observed).revisions["old"]
            .startups
            .is_empty()
    );

    // A pod that waits must not start unmigrated because its task was edited.
    observed.pods[0].was_ready = false;
    let before = file(&spec("knexx"), &observed);
    observed.agent_file = Some(before.clone());
    assert_eq!(
        migration(&file(&spec("knex"), &observed), "old"),
        migration(&before, "old")
    );
}

#[test]
fn a_generic_app_gets_the_host_of_its_probe_which_repeats_no_task() {
    for (framework, expected) in [("generic", Some("shop.example")), ("cabloy4", None)] {
        let spec = json!({
            "app": {"name": "shop", "framework": framework},
            "startups": [{"name": "migrate", "target": {"http": {"path": "/migrate"}}}],
        });
        let mut observed = observed();
        let before = file(&spec, &observed);
        observed.agent_file = Some(before.clone());
        let live = observed.workloads.values_mut().flatten().next().unwrap();
        live.0["spec"]["template"]["spec"]["containers"][0]["readinessProbe"] =
            json!({"httpGet": {"httpHeaders": [{"name": "host", "value": "shop.example"}]}});

        let after = file(&spec, &observed);
        assert_eq!(after.revisions["new"].host_header.as_deref(), expected);
        assert_eq!(after.revisions["old"].host_header, None);
        assert_eq!(migration(&after, "new"), migration(&before, "new"));
        assert_eq!(
            after.operator_state.startup_digests,
            before.operator_state.startup_digests
        );
    }
}
