//! Warnings about a resource that comes near a limit.

use super::*;

fn warnings_of(over: &Value) -> Vec<String> {
    let requests = Requests {
        annotations: &BTreeMap::new(),
        accepted: &[],
    };
    let validated = validate(
        &identity(),
        &spec(over).unwrap(),
        requests,
        Timestamp::UNIX_EPOCH,
    );
    validated.unwrap().warnings
}

fn with_body(body: &Value) -> Value {
    let http = json!({ "path": "/", "body": body });
    schedule(&json!({ "cron": null, "every": "1h", "target": { "http": http } }))
}

/// Returns a text with this size as JSON.
fn text(bytes: usize) -> Value {
    "x".repeat(bytes - 2).into()
}

#[test]
fn a_body_above_64_kib_is_a_warning() {
    assert_eq!(warnings_of(&with_body(&text(65_536))), [""; 0]);
    let warning = "schedules[s].target.http.body: has 65 KiB, which each agent keeps in memory: \
                   write at most 64 KiB";
    assert_eq!(warnings_of(&with_body(&text(65_537))), [warning]);
}

#[test]
fn a_body_above_32_levels_is_a_warning() {
    let nested = |depth| (0..depth).fold(json!(1), |inner, _| json!([inner]));
    assert_eq!(warnings_of(&with_body(&nested(32))), [""; 0]);
    let warning =
        "schedules[s].target.http.body: has 33 levels, which some apps refuse: write at most 32";
    assert_eq!(warnings_of(&with_body(&nested(33))), [warning]);
}

#[test]
fn the_shards_of_a_schedule_share_their_warnings() {
    let bean = json!({ "module": "m", "name": "n", "data": { "text": text(70_000) } });
    let over =
        schedule(&json!({ "shards": 3, "timeZone": "Etc/GMT+8", "target": { "bean": bean } }));
    let warnings = warnings_of(&over);
    let fields: Vec<_> = warnings
        .iter()
        .filter_map(|warning| warning.split(':').next())
        .collect();
    assert_eq!(
        fields,
        ["schedules[s].timeZone", "schedules[s].target.bean.data"]
    );
}

#[test]
fn schedules_and_startup_tasks_above_768_kib_together_are_a_warning() {
    for (kib, is_near) in [(367, false), (368, true)] {
        let mut over = with_body(&text(400 << 10));
        let http = json!({ "path": "/", "body": text(kib << 10) });
        over["startups"] = json!([{ "name": "a", "target": { "http": http } }]);
        let start = "schedules[s].target.http.body: is the largest part of the app's files, 400 of";
        let warning = warnings_of(&over).remove(0);
        assert_eq!(warning.starts_with(start), is_near, "{warning}");
    }
}

#[test]
fn the_tenants_of_a_schedule_count_once_for_each_shard() {
    let tenants: Vec<_> = (0..250).map(|index| format!("{index:0>100}")).collect();
    let bean = json!({ "bean": { "module": "m", "name": "n" } });
    let warnings = warnings_of(&schedule(
        &json!({ "shards": 32, "tenants": tenants, "target": bean }),
    ));
    let start = "schedules[s].tenants: is the largest part of the app's files, 805 of";
    assert!(warnings[0].starts_with(start), "{warnings:?}");
}

#[test]
fn headers_may_name_16_secrets() {
    let with_secret = |number| {
        let from = json!({ "secretKeyRef": { "name": format!("s{number}"), "key": "k" } });
        let http = json!({ "path": "/", "headers": [{ "name": "A", "valueFrom": from }] });
        json!({ "name": format!("a{number}"), "every": "5s", "target": { "http": http } })
    };
    let schedules: Value = (0..16).map(with_secret).collect();
    assert_eq!(warnings_of(&json!({ "schedules": schedules })), [""; 0]);
}
