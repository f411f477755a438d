//! Tests of the advice for a move that waits.

use super::*;

/// Returns the status while the jobs of a generic app wait, and its pod at 10.0.0.7 reports `details`.
fn waiting(rolling: bool, details: &Value) -> (CabloyClusterStatus, Vec<ConditionChange>) {
    let client = |host: &str| json!({ "host": host, "port": 6379, "db": 0 });
    let open = json!({
        "id": 7, "role": "queue", "data": { "jobs": { "prefix": "bull" } },
        "from": client("old"), "to": client("new"), "rolling": rolling,
    });
    let mut applied = rolled_out();
    applied.moves.open = vec![serde_json::from_value(open).unwrap()];
    let progress = json!({
        "id": 7, "role": "queue", "done": false, "moved": 0, "left": 4,
        "error": "the cause", "details": details,
    });
    let agent = AgentStatus {
        moves: vec![serde_json::from_value(progress).unwrap()],
        ..leader("web-0")
    };
    let mut observed = observed(vec![agent]);
    observed.pods[0].ip = Some([10, 0, 0, 7].into());
    let spec = json!({ "app": { "framework": "generic" } });
    compute_from(&spec, &observed, &applied, None)
}

fn advice(rolling: bool, details: &Value) -> String {
    let (status, _) = waiting(rolling, details);
    assert_eq!(condition(&status, "DataMoved"), "False:DataNotMoved");
    message(&status, "DataMoved").to_string()
}

#[test]
fn each_cause_of_a_waiting_move_has_its_own_advice() {
    let doubt = |kind: &str| json!({ "doubt": { "kind": kind } });
    let workers =
        |address: &str| json!({ "doubt": { "kind": "ActiveWorkers", "addresses": [address] } });
    for (details, text, offers_confirmation) in [
        (workers("10.0.0.7"), "in pod web-0, and would not", false),
        (workers("10.0.0.7"), "mall-redis-queue, or revert", false),
        (workers("10.9.9.9"), "the edit; otherwise stop them", false),
        (doubt("UndeclaredPrefix"), "write that field", false),
        (doubt("NotFollowed"), "ConfigMap mall-redis-queue", true),
        (doubt("UnusedServer"), "this app's, confirm", true),
        (doubt("SharedOldServer"), "would take its data too", true),
        (doubt("SharedNewServer"), "name another server", true),
        (doubt("OfALaterRelease"), "none of its workers", true),
        (json!({}), "the cause; or, to leave them", false),
    ] {
        let message = advice(false, &details);
        assert!(message.contains(text), "{message}");
        let offers = message.contains("confirm-move=queue/7");
        assert_eq!(offers, offers_confirmation, "{message}");

        let during_rollout = advice(true, &details);
        assert!(!during_rollout.contains("confirm"), "{during_rollout}");
    }
}

#[test]
fn the_event_of_a_waiting_move_lacks_the_agents_error_because_it_may_name_keys() {
    let (status, changes) = waiting(false, &json!({}));
    assert!(message(&status, "DataMoved").contains("the cause"));
    let event = changes.iter().find(|change| change.type_ == "DataMoved");
    let note = &event.unwrap().message;
    assert!(
        note.contains("4 left): (see the status); or, to leave them"),
        "{note}"
    );
}

#[test]
fn keys_that_the_app_has_written_before_their_copy_count_as_left_behind() {
    let former =
        json!({ "role": "cart", "from": "old", "to": "new", "end": "Verified", "overtaken": 19 });
    let mut applied = rolled_out();
    applied.moves.former = vec![serde_json::from_value(former).unwrap()];
    let status = status_of(&json!({}), &observed(vec![leader("web-0")]), &applied);
    assert_eq!(condition(&status, "DataMoved"), "True:DataLeftBehind");
    assert!(message(&status, "DataMoved").contains("19 keys were not copied"));
}
