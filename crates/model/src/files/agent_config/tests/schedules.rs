//! What agents conclude from the schedules in their file.

use serde_json::{Value, json};

use super::*;

/// Returns a schedule with an HTTP target and these fields.
fn schedule(fields: &Value) -> Schedule {
    let mut json = json!({
        "name": "pay", "timeZone": "UTC", "overlap": "Skip", "jitterMs": 0, "timeoutMs": 1_000,
        "onTimeout": "Fail", "retry": Retry::SCHEDULE, "suspend": false,
        "target": {"http": {"path": "/", "method": "POST"}},
    });
    let fields = fields.as_object().unwrap().clone();
    json.as_object_mut().unwrap().extend(fields);
    serde_json::from_value(json).unwrap()
}

fn file(workloads: &[&str]) -> AgentFile {
    let json = json!({
        "cluster": "a/b", "election": {"ttlMs": 1_000},
        "app": {"name": "b", "framework": "vona", "port": 1, "health": {"tcp": {}}},
    });
    let workload = |name: &&str| ((*name).to_owned(), Workload { elect: true });
    AgentFile {
        workloads: workloads.iter().map(workload).collect(),
        ..serde_json::from_value(json).unwrap()
    }
}

fn queue() -> Value {
    json!({"queue": {
        "role": "queue", "prefix": "", "queue": "", "module": "", "queueName": "", "subdomain": "",
    }})
}

#[test]
fn a_schedule_is_rare_if_it_ticks_at_most_once_an_hour() {
    for (fields, expected) in [
        (json!({"everyMs": 3_600_000}), true),
        (json!({"everyMs": 3_599_999}), false),
        (json!({"cron": "30 * * * *"}), true),
        (json!({"cron": "0 30 3 * * *"}), true),
        (json!({"cron": "@hourly"}), true),
        (json!({"cron": "0,30 3 * * *"}), false),
        (json!({"cron": "* 30 3 * * *"}), false),
        (json!({"cron": "@minutely"}), false),
        (json!({"cron": "@secondly"}), false),
        (json!({"cron": " @minutely "}), false),
    ] {
        assert_eq!(schedule(&fields).is_rare(), expected, "{fields}");
    }
}

#[test]
fn a_call_of_the_app_repeats_after_a_deploy_if_it_is_long_with_retries_or_asks_for_it() {
    let retry = Retry {
        limit: 1,
        ..Retry::SCHEDULE
    };
    for (fields, expected) in [
        (json!({"timeoutMs": 60_000, "retry": retry}), true),
        (json!({"timeoutMs": 59_999, "retry": retry}), false),
        (json!({"timeoutMs": 60_000}), false),
        (json!({"onInterrupt": "Retry"}), true),
        (json!({"onInterrupt": "Retry", "target": queue()}), false),
    ] {
        let repeats = schedule(&fields).repeats_after_deploy();
        assert_eq!(repeats, expected, "{fields}");
    }
}

#[test]
fn another_pod_may_call_the_app_with_any_pod_or_with_several_workloads() {
    let files = [file(&[]), file(&["web", "worker"])];
    for (fields, expected) in [
        (json!({}), [false, true]),
        (json!({"runOn": "AnyPod"}), [true, true]),
        (
            json!({"runOn": "AnyPod", "target": queue()}),
            [false, false],
        ),
    ] {
        let schedule = schedule(&fields);
        let may_assign = files.each_ref().map(|file| file.may_assign(&schedule));
        assert_eq!(may_assign, expected, "{fields}");
    }
}

#[test]
fn only_a_pod_of_a_workload_can_leave_a_route_to_another_workload() {
    assert!(file(&["web", "worker"]).has_other_workloads("web"));
    assert!(!file(&["web"]).has_other_workloads("web"));
    assert!(!file(&["web", "worker"]).has_other_workloads(""));
}

#[test]
fn without_its_requests_a_schedule_keeps_only_the_suspension_of_the_spec() {
    let at = Timestamp::UNIX_EPOCH;
    let period = |id| json!([{"id": id, "from": at, "to": at}]);
    for by_request in [false, true] {
        let mut requested = schedule(&json!({
            "suspend": true, "suspendedByRequest": by_request, "triggers": [{"id": "a"}],
            "backfills": period("b"), "repairs": period("c"), "rewind": "d",
            "cancel": {"at": at}, "dismiss": at,
        }));
        let ids: Vec<_> = requested.periods().map(|period| &period.id).collect();
        assert_eq!(ids, ["b", "c"]);

        requested.clear_requests();
        assert_eq!(requested, schedule(&json!({"suspend": !by_request})));
    }
}

#[test]
fn a_file_has_the_headers_of_the_app_and_of_all_targets() {
    let headers = |name| json!([{"name": name, "value": ""}]);
    let target = |name| json!({"http": {"path": "/", "method": "GET", "headers": headers(name)}});
    let mut file = file(&[]);
    file.app.headers = serde_json::from_value(headers("app")).unwrap();
    file.schedules = vec![
        schedule(&json!({"target": queue()})),
        schedule(&json!({"target": target("schedule")})),
    ];
    let startups = json!([{
        "name": "seed", "run": "OncePerPod", "gate": "Ready", "timeoutMs": 1,
        "retry": Retry::STARTUP, "target": target("startup"),
    }]);
    file.startups = serde_json::from_value(startups).unwrap();

    let names: Vec<_> = file.headers().map(|header| &header.name).collect();
    assert_eq!(names, ["app", "schedule", "startup"]);
}

#[test]
fn what_changes_while_the_app_runs_is_only_in_the_file_of_the_leader() {
    let mut whole = file(&[]);
    whole.operator_state.token = 7;
    whole.ended.insert("uid".into(), Timestamp::UNIX_EPOCH);
    whole.switchovers.last_id = 3;

    let (agent, leader) = whole.clone().split();
    assert_eq!(agent, file(&[]));
    assert_eq!(agent.join(leader), whole);
}

#[test]
fn defaults_that_earlier_agents_do_not_know_are_left_out() {
    let mut app = file(&[]).app;
    assert_eq!(app.max_concurrent_calls, 50);
    assert_eq!(json!(app).get("maxConcurrentCalls"), None);
    app.max_concurrent_calls = 51;
    assert_eq!(json!(app)["maxConcurrentCalls"], 51);
}
