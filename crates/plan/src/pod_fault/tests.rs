//! The operator's tests read the usual faults from its stored pods. These cover the rare ones, and the limits.

use serde_json::{Value, json};

use super::*;
use crate::AgentPod;
use crate::terminations::termination_of;

const NOW: Timestamp = Timestamp::constant(1_800_000_000, 0);
const MORE: &str = "more: kubectl describe pod web-0 --namespace prod";

fn ago(seconds: i64) -> Timestamp {
    NOW - SignedDuration::from_secs(seconds)
}

fn pod(status: &Value) -> Pod {
    let app = json!({"name": "app", "volumeMounts": [{"name": BOOT_VOLUME}]});
    serde_json::from_value(json!({
        "metadata": {"name": "web-0", "namespace": "prod", "labels": {"pod-template-hash": "7d"}},
        "spec": {"nodeName": "n2", "containers": [app]},
        "status": status,
    }))
    .unwrap()
}

fn with_container(container: &Value) -> Pod {
    pod(&json!({"containerStatuses": [container]}))
}

fn with_unmet_condition(phase: &str, type_: &str, reason: &str, age: i64) -> Pod {
    pod(&json!({"phase": phase, "conditions": [
        {"type": "Initialized", "status": "False"},
        {"type": type_, "status": "False", "reason": reason, "lastTransitionTime": ago(age)},
    ]}))
}

fn deleted(mut pod: Pod) -> Pod {
    pod.metadata.deletion_timestamp = Some(ago(60).into());
    pod
}

/// Returns the cause of a pod's fault, without the advice.
fn cause(pod: &Pod) -> Option<String> {
    let fault = describe(pod, NOW)?;
    let fault = fault.strip_prefix("pod web-0: ").unwrap();
    Some(fault.split_once("; ").unwrap().0.to_owned())
}

fn written(message: Message) -> String {
    message
        .written_for(&Place::of_app("prod", "shop"))
        .to_string()
}

#[test]
fn a_pod_without_a_node_has_a_fault_after_15_seconds_unless_a_gate_holds_it() {
    for (reason, age, expected) in [
        ("Unschedulable", 14, None),
        ("Unschedulable", 15, Some("Unschedulable")),
        ("SchedulingGated", 3_600, None),
    ] {
        let pod = with_unmet_condition("Pending", "PodScheduled", reason, age);
        assert_eq!(cause(&pod).as_deref(), expected, "{reason}, {age} s");
    }
}

#[test]
fn only_a_pod_that_is_pending_for_a_minute_may_lack_a_volume() {
    for (phase, age, reads_events, is_fault) in [
        ("Pending", 19, false, false),
        ("Pending", 59, true, false),
        ("Pending", 60, true, true),
        ("Running", 60, false, false),
    ] {
        let pod = with_unmet_condition(phase, "PodReadyToStartContainers", "", age);
        let found = (needs_events(&pod, None, NOW, NOW), cause(&pod).is_some());
        assert_eq!(found, (reads_events, is_fault), "{phase}, {age} s");
        assert!(!needs_events(&deleted(pod), None, NOW, NOW));
    }
}

#[test]
fn only_the_required_volumes_of_the_user_are_named() {
    let mut pod = with_unmet_condition("Pending", "PodReadyToStartContainers", "", 60);
    pod.spec.as_mut().unwrap().volumes = serde_json::from_value(json!([
        {"name": BOOT_VOLUME, "configMap": {"name": "shop-boot"}},
        {"name": "kube-api-access-x", "configMap": {"name": "kube-root-ca.crt"}},
        {"name": "data", "persistentVolumeClaim": {"claimName": "uploads"}},
        {"name": "all", "projected": {"sources": [
            {"secret": {"name": "tls"}},
            {"configMap": {"name": "extra", "optional": true}},
        ]}},
    ]))
    .unwrap();
    let cause = cause(&pod).unwrap();
    let volumes = "a volume (PersistentVolumeClaim uploads, Secret tls),";
    assert!(cause.contains(volumes), "{cause}");
}

#[test]
fn a_pod_that_has_ended_was_stopped_by_kubelet_unless_it_is_deleted_or_of_a_job() {
    let mut stopped = with_unmet_condition("Failed", "Ready", "", 30);
    stopped.status.as_mut().unwrap().reason = Some("Terminated".into());
    let end = termination_of(&stopped, &[], NOW).unwrap();
    assert_eq!(end.at, ago(30));
    assert_eq!(end.message, "kubelet has stopped the pod: Terminated");

    let mut of_job = stopped.clone();
    of_job.labels_mut().clear();
    let running = with_unmet_condition("Running", "Ready", "", 30);
    for pod in [deleted(stopped), of_job, running] {
        assert_eq!(termination_of(&pod, &[], NOW), None);
    }
}

#[test]
fn a_stopped_pod_explains_its_workload_for_two_minutes() {
    for (age, expected) in [(119, Some("7d")), (120, None)] {
        let stopped = with_unmet_condition("Failed", "Ready", "", age);
        let revision = AgentPod::recently_evicted(&stopped, NOW).map(|pod| pod.revision);
        assert_eq!(revision.as_deref(), expected, "{age} s");
    }
}

#[test]
fn a_node_is_lost_only_if_its_taint_evicts_a_pod_that_does_not_end() {
    let evicted = |reason: &str| {
        pod(&json!({"conditions": [
            {"type": "DisruptionTarget", "status": "True", "reason": reason, "lastTransitionTime": ago(90)},
        ]}))
    };
    let tainted = evicted("DeletionByTaintManager");
    assert_eq!(termination_of(&tainted, &[], NOW), None);
    let end = termination_of(&deleted(tainted), &[], NOW).unwrap();
    assert_eq!(end.message, "node n2 was lost");
    let drained = deleted(evicted("EvictionByEvictionAPI"));
    assert_eq!(termination_of(&drained, &[], NOW), None);
}

#[test]
fn each_end_of_a_container_has_a_description_and_a_command() {
    for (name, reason, code, expected) in [
        ("app", "Error", 1, "the app exited with code 1; its log"),
        ("app", "Error", 139, "signal 11 (exit code 139); its log"),
        ("app", "StartError", 128, "cannot start: StartError;"),
        ("app", "Unknown", 255, "the app has ended: Unknown;"),
        ("app", "OOMKilled", 137, "so its node was full; more"),
        ("nginx", "OOMKilled", 137, "nginx was OOMKilled: give it"),
        (AGENT_CONTAINER, "OOMKilled", 137, "raise agent.resources"),
    ] {
        let state = json!({"terminated": {"reason": reason, "exitCode": code}});
        let fault = describe(&with_container(&json!({"name": name, "state": state})), NOW).unwrap();
        assert!(fault.contains(expected), "{fault}");
    }
    let completed = json!({"name": "seed", "state": {"terminated": {"exitCode": 0}}});
    assert_eq!(cause(&with_container(&completed)), None);
}

#[test]
fn only_a_missing_image_of_the_agent_gets_the_advice_to_push_it() {
    for (name, reason, expected) in [
        (AGENT_CONTAINER, "ImagePullBackOff", Some(true)),
        (AGENT_CONTAINER, "CreateContainerError", Some(false)),
        ("app", "ImagePullBackOff", Some(false)),
        ("app", "ContainerCreating", None),
    ] {
        let pod = with_container(&json!({"name": name, "state": {"waiting": {"reason": reason}}}));
        let has_advice = describe(&pod, NOW).map(|fault| fault.contains("push the agent's image"));
        assert_eq!(has_advice, expected, "{name}: {reason}");
    }
}

/// Returns the status of an app that ran for `last` seconds, crashed, and has run for `current` seconds since.
fn restarted(restarts: i32, last: i64, current: i64) -> Value {
    json!({
        "name": "app",
        "restartCount": restarts,
        "state": {"running": {"startedAt": ago(current)}},
        "lastState": {"terminated": {"exitCode": 1, "startedAt": ago(last + current), "finishedAt": ago(current)}},
    })
}

#[test]
fn an_app_leaves_its_crash_loop_when_it_has_run_long_enough() {
    for (is_ready, restarts, last, current, is_looping) in [
        (true, 2, 30, 59, true),
        (true, 2, 30, 60, false),
        (true, 1, 30, 1, false),
        (true, 2, 599, 599, true),
        (true, 2, 599, 600, false),
        (true, 2, 600, 1, false),
        (false, 2, 1, 420, true),
        (false, 2, 1, 421, false),
        (false, 1, 1, 1, false),
    ] {
        let mut app = restarted(restarts, last, current);
        app["ready"] = json!(is_ready);
        assert_eq!(cause(&with_container(&app)).is_some(), is_looping, "{app}");
    }
}

#[test]
fn the_output_of_a_hook_is_not_quoted() {
    let waiting = json!({"reason": "PostStartHookError", "message": "no row for mei@example.com"});
    let pod = with_container(&json!({"name": "app", "state": {"waiting": waiting}}));
    let fault = describe(&pod, NOW).unwrap();
    assert!(
        fault.contains("PostStartHookError") && !fault.contains("mei"),
        "{fault}"
    );
}

#[test]
fn a_crash_explains_a_run_unless_it_is_part_of_a_quick_loop_or_a_deploy() {
    let crash = format!("the app exited with code 1; {MORE}");
    for (restarts, lifetime, is_kept) in [(3, 1, true), (4, 59, false), (4, 60, true)] {
        let pod = with_container(&restarted(restarts, lifetime, 1));
        let message = termination_of(&pod, &[], NOW).map(|end| written(end.message));
        assert_eq!(message.as_ref(), is_kept.then_some(&crash));
        assert_eq!(termination_of(&deleted(pod), &[], NOW), None);
    }
}

#[test]
fn an_evicted_pod_quotes_its_kubelet() {
    let evicted = pod(&json!({"reason": "Evicted", "message": "The node was low on memory."}));
    let expected = "the pod was Evicted: The node was low on memory";
    assert_eq!(cause(&evicted).as_deref(), Some(expected));
}

#[test]
fn a_secret_or_config_map_that_is_a_volume_of_its_own_is_named_too() {
    let mut pod = with_unmet_condition("Pending", "PodReadyToStartContainers", "", 60);
    pod.spec.as_mut().unwrap().volumes = serde_json::from_value(json!([
        {"name": "a", "secret": {"secretName": "tls"}},
        {"name": "b", "secret": {"secretName": "extra", "optional": true}},
        {"name": "c", "secret": {}},
        {"name": "d", "configMap": {"name": "nginx"}},
    ]))
    .unwrap();
    let cause = cause(&pod).unwrap();
    assert!(
        cause.contains("a volume (Secret tls, ConfigMap nginx),"),
        "{cause}"
    );
}

#[test]
fn a_container_that_waits_for_its_restart_is_in_a_crash_loop_with_any_exit_code() {
    for code in [0, 1] {
        let pod = with_container(&json!({
            "name": "app",
            "state": {"waiting": {"reason": "CrashLoopBackOff"}},
            "lastState": {"terminated": {"exitCode": code}},
        }));
        let expected = format!(
            "pod web-0: CrashLoopBackOff: the app exited with code {code}; its log: kubectl logs \
             web-0 --container app --namespace prod"
        );
        assert_eq!(describe(&pod, NOW), Some(expected));
    }
}

#[test]
fn a_lack_of_memory_explains_a_run_even_in_a_quick_loop_and_names_the_limit() {
    let mut app = restarted(9, 1, 1);
    app["lastState"]["terminated"]["reason"] = json!("OOMKilled");
    let mut pod = with_container(&app);
    pod.spec.as_mut().unwrap().containers[0].resources =
        serde_json::from_value(json!({"limits": {"memory": "256Mi"}})).unwrap();
    assert_eq!(
        termination_of(&pod, &[], NOW).unwrap().message,
        "the app was OOMKilled: raise its memory limit of 256Mi, or let it use less"
    );
}

/// Returns an Event about the container `app`, which was repeated between two times.
fn event(type_: &str, reason: &str, note: &str, [first, last]: [i64; 2]) -> Event {
    serde_json::from_value(json!({
        "regarding": {"fieldPath": "spec.containers{app}"}, "type": type_, "reason": reason, "note": note,
        "deprecatedFirstTimestamp": ago(first), "deprecatedLastTimestamp": ago(last),
    }))
    .unwrap()
}

#[test]
fn an_end_that_kubelet_has_caused_names_the_probe() {
    let ended =
        json!({"exitCode": 0, "reason": "Completed", "startedAt": ago(100), "finishedAt": ago(10)});
    let pod = with_container(&json!({"name": "app", "state": {"terminated": ended}}));
    let note = "Container app failed liveness probe, will be restarted";
    for (times, expected) in [
        (
            [20, 20],
            "kubelet stopped the app: Container app failed liveness probe",
        ),
        ([500, 20], "kubelet stopped the app"),
        (
            [500, 200],
            "the app exited with code 0, and kubelet has stopped it before: Container app failed",
        ),
        ([100, 100], "the app exited with code 0, and"),
        ([5, 5], "the app exited with code 0"),
    ] {
        let events = [event("Normal", "Killing", note, times)];
        let end = termination_of(&pod, &events, NOW).unwrap();
        assert!(
            end.message.starts_with(expected),
            "{times:?}: {}",
            end.message.as_str()
        );
        assert_eq!(
            find(&pod, &events, None, NOW).is_some(),
            expected.starts_with("kubelet")
        );
    }
    assert!(needs_events(&pod, None, ago(60), NOW) && !needs_events(&pod, None, ago(5), NOW));
}

#[test]
fn a_pod_without_containers_quotes_its_newest_warning_whatever_it_says() {
    let mut pod = with_unmet_condition("Pending", "PodReadyToStartContainers", "", 90);
    pod.status.as_mut().unwrap().start_time = Some(serde_json::from_value(json!(ago(90))).unwrap());
    let mut events = vec![event("Warning", "FailedScheduling", "no node", [200, 100])];
    assert_eq!(find(&pod, &events, None, NOW).unwrap().reason, "Pending");
    events.push(event(
        "Warning",
        "FailedMount",
        "/srv/files is not a directory",
        [80, 5],
    ));
    events.push(event("Normal", "Pulling", "an image", [1, 1]));
    let fault = find(&pod, &events, None, NOW).unwrap();
    assert_eq!(
        written(fault.message()),
        format!("pod web-0: FailedMount: /srv/files is not a directory; {MORE}")
    );
    assert_eq!(
        (&*fault.reason, &*fault.line()),
        ("FailedMount", "pod web-0: /srv/files is not a directory")
    );
}

#[test]
fn a_failed_probe_counts_only_some_time_after_the_agent_became_ready() {
    let pod = pod(&json!({
        "conditions": [{"type": "Ready", "status": "False", "lastTransitionTime": ago(600)}],
        "containerStatuses": [{"name": "app", "state": {"running": {"startedAt": ago(590)}}}],
    }));
    let failed = [event(
        "Warning",
        "Unhealthy",
        "Readiness probe failed: 404",
        [580, 300],
    )];
    for (ready_for, events, expected) in [
        (None, &failed[..], None),
        (Some(10), &failed, None),
        (
            Some(45),
            &failed,
            Some("pod web-0: Readiness probe failed: 404"),
        ),
        (Some(100), &[], None),
        (
            Some(180),
            &[],
            Some("pod web-0: its agent is ready, but the pod is not: check its readiness probe"),
        ),
    ] {
        let agent = AgentStatus {
            ready: ready_for.is_some(),
            ready_since: ready_for.map(ago),
            ..AgentStatus::default()
        };
        let line = find(&pod, events, Some(&agent), NOW).map(|fault| fault.line());
        assert_eq!(line.as_deref(), expected, "{ready_for:?}");
        assert_eq!(
            needs_events(&pod, Some(&agent), NOW, NOW),
            ready_for >= Some(45)
        );
    }
}

#[test]
fn the_output_of_a_probe_s_command_is_not_quoted() {
    let mut pod = pod(&json!({
        "conditions": [{"type": "Ready", "status": "False", "lastTransitionTime": ago(600)}],
        "containerStatuses": [{"name": "app", "state": {"running": {"startedAt": ago(590)}}}],
    }));
    let probe = serde_json::from_value(json!({"exec": {"command": ["check"]}})).unwrap();
    pod.spec.as_mut().unwrap().containers[0].readiness_probe = probe;
    let failed = event(
        "Warning",
        "Unhealthy",
        "Readiness probe failed: mei:s3cret",
        [580, 5],
    );
    let agent = AgentStatus {
        ready: true,
        ready_since: Some(ago(500)),
        ..AgentStatus::default()
    };
    let fault = find(&pod, &[failed], Some(&agent), NOW).unwrap();
    assert_eq!(fault.line(), "pod web-0: Readiness probe failed");
}

#[test]
fn a_mount_that_has_failed_again_is_named_within_half_a_minute() {
    let mut pod = with_unmet_condition("Pending", "PodReadyToStartContainers", "", 25);
    pod.status.as_mut().unwrap().start_time = Some(serde_json::from_value(json!(ago(25))).unwrap());
    assert!(needs_events(&pod, None, NOW, NOW));
    for (times, is_fault) in [([24, 24], false), ([24, 9], true)] {
        let events = [event("Warning", "FailedMount", "not found", times)];
        assert_eq!(
            find(&pod, &events, None, NOW).is_some(),
            is_fault,
            "{times:?}"
        );
    }
}

#[test]
fn a_long_chain_of_errors_keeps_what_failed_and_why() {
    let middle = "failed to resolve reference \"registry.example.com/shop/web:1.2.3\": ".repeat(4);
    let message =
        format!("Back-off pulling image \"web:1.2.3\": {middle}pull access denied: not found");
    let short = shortened(&message);
    assert!(
        short.starts_with("Back-off pulling image \"web:1.2.3\": ...: "),
        "{short}"
    );
    assert!(
        short.ends_with("pull access denied: not found") && short.len() <= MAX_QUOTE,
        "{short}"
    );
    assert_eq!(shortened("a: b: c"), "a: b: c");
}

#[test]
fn the_short_line_is_a_whole_sentence_also_if_the_reason_stands_in_its_middle() {
    let mut app = restarted(2, 30, 1);
    app["ready"] = json!(true);
    app["lastState"]["terminated"]["reason"] = json!("OOMKilled");
    let evicted = json!({"phase": "Failed", "reason": "Evicted", "message": "low on memory"});
    let waiting = json!({"name": "app",
        "state": {"waiting": {"reason": "ErrImagePull", "message": "denied"}}});
    for (pod, expected) in [
        (
            with_container(&app),
            "restarts repeatedly: the app was OOMKilled: it has no memory limit, so its node was \
             full",
        ),
        (pod(&evicted), "the pod was Evicted: low on memory"),
        (with_container(&waiting), "the app cannot start: denied"),
    ] {
        let fault = find(&pod, &[], None, NOW).unwrap();
        assert_eq!(fault.line(), format!("pod web-0: {expected}"));
    }
}

#[test]
fn a_restart_by_the_hold_is_no_fault_of_the_app() {
    let constant = format!("RESTART_EXIT_CODE = {HOLD_RESTART_EXIT_CODE};");
    assert!(include_str!("../../../../preload/runner/hold.cjs").contains(&constant));
    for (code, is_fault) in [(HOLD_RESTART_EXIT_CODE, false), (1, true)] {
        let end = json!({"exitCode": code, "startedAt": ago(70), "finishedAt": ago(10)});
        let running = json!({"running": {"startedAt": ago(5)}});
        for state in [running, json!({"waiting": {"reason": "CrashLoopBackOff"}})] {
            let pod = with_container(&json!({
                "name": "app", "ready": state["running"].is_object(), "restartCount": 2,
                "state": state, "lastState": {"terminated": end},
            }));
            assert_eq!(cause(&pod).is_some(), is_fault, "{code} {state}");
            assert_eq!(termination_of(&pod, &[], NOW).is_some(), is_fault);
        }
    }
}
