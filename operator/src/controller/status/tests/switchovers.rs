//! Tests of the status during and after switchovers.

use super::*;

/// Returns the status while role `auth` switches in this stage, and the only agent reports `progress`.
fn switching(stage: &Value, mut progress: Value) -> CabloyClusterStatus {
    let location = |host: &str| {
        let client = json!({ "host": host, "port": 6379, "db": 0 });
        json!({ "server": host, "id": host, "client": client })
    };
    let open = json!({
        "id": 7, "register": "r", "from": location("old"), "to": location("new"), "stage": stage,
        "clients": [{ "name": "auth", "role": "auth", "copiesChanges": true }],
    });
    let mut applied = rolled_out();
    applied.moves.switchovers.state.open = vec![serde_json::from_value(open).unwrap()];
    progress["id"] = json!(7);
    let agent = AgentStatus {
        switchovers: vec![serde_json::from_value(progress).unwrap()],
        ..leader("web-0")
    };
    status_of(&json!({}), &observed(vec![agent]), &applied)
}

#[test]
fn an_open_switchover_keeps_data_moved_false_and_says_what_it_waits_for() {
    let borrowing = json!({ "name": "Borrowing" });
    let permitted = json!({ "name": "Permitted", "permit": "one" });
    let outage = |seconds: u64| json!({ "seconds": seconds, "cause": "Unavailable", "error": "no connection" });
    let delay = |kind: &str| json!({ "delay": { "kind": kind, "message": "pod web-3 is late" } });
    for (stage, progress, reason, text) in [
        (&borrowing, json!({}), "MovingData", "old server: web-0"),
        (&permitted, json!({ "copied": 12 }), "MovingData", "12 keys"),
        (&permitted, delay("Retrying"), "MovingData", "web-3"),
        (
            &permitted,
            delay("Stuck"),
            "DataNotMoved",
            "web-3 is late; the app works on old",
        ),
        (
            &permitted,
            json!({ "delay": { "kind": "Stuck", "message": "a key" }, "canSkipKeys": true }),
            "DataNotMoved",
            "confirm-move=auth/7",
        ),
        (
            &permitted,
            delay("OwnershipUnclear"),
            "DataNotMoved",
            "confirm-move=auth/7",
        ),
        (
            &borrowing,
            json!({ "oldServerOutage": outage(9) }),
            "MovingData",
            "web-0",
        ),
        (
            &borrowing,
            json!({ "oldServerOutage": outage(10) }),
            "DataNotMoved",
            "abandon-move=auth/7",
        ),
        (
            &borrowing,
            json!({ "newServerOutage": outage(10) }),
            "DataNotMoved",
            "revert the edit",
        ),
    ] {
        let status = switching(stage, progress);
        assert_eq!(condition(&status, "DataMoved"), format!("False:{reason}"));
        assert_eq!(condition(&status, "Ready"), "True:Ready");
        let message = message(&status, "DataMoved");
        assert!(message.contains(text), "{message}");
        assert_eq!(status.moves[0].role, "auth");
    }
}

#[test]
fn a_finished_switchover_shows_its_pause() {
    let finished = json!({
        "roles": ["auth", "io"], "from": "old", "to": "new", "at": "2026-01-02T03:04:05.678Z",
        "commit": { "pauseMs": 93, "copied": 12 },
    });
    let mut applied = rolled_out();
    applied.moves.switchovers.state.finished = vec![serde_json::from_value(finished).unwrap()];
    let status = status_of(&json!({}), &observed(vec![leader("web-0")]), &applied);
    assert_eq!(condition(&status, "DataMoved"), "True:Moved");
    assert_eq!(
        message(&status, "DataMoved"),
        "role auth, io: all pods switched from old to new in a pause of 93 ms, with 12 copied keys"
    );
    assert_eq!(status.switchovers[0].pause_milliseconds, Some(93));
    assert_eq!(status.switchovers[0].time, "2026-01-02T03:04:05Z");
}

#[test]
fn data_that_has_stayed_behind_is_not_reported_as_moved() {
    let switched = |commit: Value| {
        let finished = json!({
            "roles": ["auth"], "from": "old", "to": "new", "at": "2026-01-02T03:04:05Z", "commit": commit,
        });
        json!({ "finished": [finished] })
    };
    let whole = switched(json!({ "pauseMs": 9 }));
    let without_key = switched(json!({ "pauseMs": 9, "incomplete": ["log (not copied)"] }));
    let forced = switched(json!({}));
    let given_up = json!({ "givenUp": [{ "to": "new", "summary": "old is full" }] });
    let plain = json!({});
    let no_move = json!({ "redis": { "roles": { "auth": { "move": "None" } } } });
    for (spec, switchovers, end, reason) in [
        (&plain, &whole, "Verified", "Moved"),
        (&plain, &whole, "NeverUsed", "Moved"),
        (&plain, &whole, "Abandoned", "DataLeftBehind"),
        (&plain, &whole, "NotWanted", "DataLeftBehind"),
        (&plain, &without_key, "Verified", "DataLeftBehind"),
        (&plain, &forced, "Verified", "DataLeftBehind"),
        (&plain, &given_up, "Verified", "DataLeftBehind"),
        (&no_move, &whole, "Verified", "DataLeftBehind"),
    ] {
        let former = json!({ "role": "queue", "from": "old", "to": "new", "end": end });
        let mut applied = rolled_out();
        applied.moves.former = vec![serde_json::from_value(former).unwrap()];
        applied.moves.switchovers.state = serde_json::from_value(switchovers.clone()).unwrap();
        let status = status_of(spec, &observed(vec![leader("web-0")]), &applied);
        assert_eq!(
            condition(&status, "DataMoved"),
            format!("True:{reason}"),
            "{spec} {switchovers} {end}"
        );
    }
}

#[test]
fn a_broken_old_pod_that_no_rollout_replaces_is_named_with_the_command_that_ends_it() {
    let mut observed = observed(vec![leader("web-0")]);
    observed.at = now();
    let web = WorkloadRef {
        kind: WorkloadKind::Deployment,
        name: "web".into(),
    };
    observed.workloads = [(web, Some(live(0)))].into();
    observed.revisions = vec![cabloy_plan::ObservedRevision {
        owner: "w".into(),
        hash: "5d8f".into(),
        ..Default::default()
    }];
    let broken = AgentPod {
        revision: "5d8f".into(),
        boot_config_map: Some("before-the-edit".into()),
        was_ready: false,
        ..pod("web-9")
    };
    let edited_at = |seconds_ago: u64| now().as_second().unsigned_abs() - seconds_ago;
    let advice = |pod: &AgentPod, seconds_ago| {
        stuck_rollout::stuck_pod(&[pod], edited_at(seconds_ago), &observed)
    };

    let message = advice(&broken, 120).unwrap();
    assert!(message.starts_with("pod web-9 "), "{message:?}");
    let written = message.written_for(&cabloy_model::remedy::Place::of_app("prod", "mall"));
    assert!(written.ends_with("kubectl scale replicaset web-5d8f --replicas=0 --namespace prod"));
    assert_eq!(advice(&broken, 119), None);
    let working = AgentPod {
        was_ready: true,
        ..broken.clone()
    };
    assert_eq!(advice(&working, 120), None);
    let beside_working = stuck_rollout::stuck_pod(&[&broken, &working], edited_at(120), &observed);
    assert_eq!(beside_working, None);
}
