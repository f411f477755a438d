//! Rules that the schema cannot express, so that the API server stores a resource which breaks them.

use super::*;

/// Checks that one error of a spec starts with these words.
#[track_caller]
fn assert_error(over: &Value, start: &str) {
    let errors: Vec<_> = refusals(over).iter().map(ToString::to_string).collect();
    assert!(
        errors.iter().any(|error| error.starts_with(start)),
        "{errors:?}"
    );
}

fn only_role(name: &str) -> Value {
    json!({ "connections": { "one": { "host": "one" } }, "roles": { name: { "connection": "one" } } })
}

fn vona_without_merge() -> Value {
    json!({ "framework": "vona", "configMerge": false })
}

fn for_tenants(tenants: &[String]) -> Value {
    let bean = json!({ "bean": { "module": "m", "name": "n" } });
    schedule(&json!({ "tenants": tenants, "target": bean }))
}

#[test]
fn the_identity_of_a_resource_is_in_its_metadata() {
    let metadata = json!({
        "namespace": "prod", "name": "mall", "uid": "uid-of-mall", "generation": 7,
        "creationTimestamp": "1970-01-01T00:00:00Z",
    });
    let expected = ClusterRef {
        created: Some(Timestamp::UNIX_EPOCH),
        ..identity()
    };
    assert_eq!(
        ClusterRef::of(&serde_json::from_value(metadata).unwrap()),
        expected
    );
}

#[test]
fn the_name_of_a_resource_has_no_dot() {
    let dotted = ClusterRef {
        name: "mall.cn".into(),
        ..identity()
    };
    let errors = resolve(&dotted, &spec(&json!({})).unwrap()).unwrap_err();
    assert!(
        errors[0]
            .to_string()
            .starts_with("metadata.name: must be lower-case")
    );
}

#[test]
fn a_resource_with_former_names_keeps_a_role_that_looks_misspelled() {
    let redis = json!({ "host": "redis", "roles": { "queues": {} } });
    let validated =
        sound(&json!({ "app": { "name": "shop", "generation": "v4" }, "redis": redis }));
    assert!(validated.role("queues").is_some());
}

#[test]
fn a_resource_with_former_names_cannot_have_the_port_of_the_agent() {
    let app = json!({ "name": "shop", "generation": "v4", "port": 7070 });
    assert_error(&json!({ "app": app }), "app.port: is the port of the agent");
}

#[test]
fn a_host_with_a_port_does_not_pass_as_an_ipv6_address() {
    assert_error(
        &json!({ "redis": { "host": "db:6379" } }),
        "redis.host: must be only a host name",
    );
}

#[test]
fn a_collector_of_traces_has_a_port_that_exists() {
    let agent = json!({ "tracing": { "endpoint": "http://otel:99999" } });
    assert_error(
        &json!({ "agent": agent }),
        "agent.tracing.endpoint: must be http://",
    );
}

#[test]
fn a_server_is_only_one_master_even_with_another_database_or_a_final_dot() {
    for again in [json!({ "host": "a", "db": 1 }), json!({ "host": "a." })] {
        let connections = json!({ "a": { "host": "a" }, "b": { "host": "b" }, "c": again });
        let roles = json!({ "redlock": { "connections": ["a", "b", "c"] } });
        let over = json!({ "redis": { "connections": connections, "roles": roles } });
        assert_error(&over, "redis.roles.redlock: a:6379 is named twice");
    }
}

#[test]
fn notifications_need_a_leader_and_mentions_that_their_service_knows() {
    let notify = |kind: &str| {
        let receiver = json!({ "name": "ops", "type": kind, "mentions": ["@mei"] });
        json!({ "notifications": { "secretRef": { "name": "n" }, "receivers": [receiver] } })
    };
    assert_error(
        &notify("Slack"),
        "notifications.receivers[ops].mentions: Slack cannot mention",
    );

    let mut webhook = notify("Webhook");
    assert!(sound(&webhook).needs_leader);
    webhook["redis"] = only_role("cache");
    assert_error(
        &webhook,
        "redis.roles.redlock: notifications needs a leader",
    );
}

#[test]
fn the_history_of_native_schedules_needs_a_guard_even_if_that_is_off_only_by_default() {
    let over = json!({ "nativeSchedules": null, "nativeScheduleHistory": {}, "redis": only_role("cache") });
    assert_error(&over, "nativeScheduleHistory: ");
}

#[test]
fn queues_are_not_watched_on_a_role_with_a_key_prefix() {
    let with_prefix = |prefix: &str| {
        let redis = json!({ "host": "redis", "roles": { "default": { "keyPrefix": prefix } } });
        json!({ "app": { "framework": "generic" }, "queues": { "prefix": "bull" }, "redis": redis })
    };
    assert_error(
        &with_prefix("own:"),
        "queues: BullMQ cannot use a role with keyPrefix",
    );
    assert!(sound(&with_prefix("")).queues.is_some());
}

#[test]
fn the_names_of_roles_say_nothing_about_the_keys_of_a_generic_app() {
    let redis = json!({ "host": "redis", "roles": { "limiter": {}, "queue": {} } });
    let validated = sound(&json!({ "app": { "framework": "generic" }, "redis": redis }));
    let prefixes = validated.redis_load.unwrap().prefixes;
    assert_eq!(
        json!([prefixes["limiter"], prefixes["queue"]]),
        json!([[], []])
    );
}

#[test]
fn vona_without_a_merge_takes_no_key_prefix() {
    let redis = json!({ "host": "redis", "roles": { "default": { "keyPrefix": "own:" } } });
    let over = json!({ "app": vona_without_merge(), "redis": redis });
    assert_error(
        &over,
        "redis.roles.default: Vona supports a key prefix only if",
    );
}

#[test]
fn vona_without_a_merge_needs_a_default_connection_only_for_a_target_in_redis() {
    let unused = json!({ "connections": { "one": { "host": "one" } } });
    assert_eq!(
        endpoints(&json!({ "app": vona_without_merge(), "redis": unused })),
        []
    );

    let mut over = schedule(&json!({ "target": { "queue": { "module": "m", "queueName": "n" } } }));
    over["app"] = vona_without_merge();
    over["redis"] = only_role("redlock");
    assert_error(&over, "schedules[s].target.queue: needs the app's Redis");
}

#[test]
fn a_jitter_may_be_just_shorter_than_the_interval() {
    let over = schedule(&json!({ "cron": null, "every": "5s", "jitter": "4999ms" }));
    assert_eq!(sound(&over).schedules[0].jitter_ms, 4_999);
}

#[test]
fn the_longest_delay_of_a_startup_task_is_not_below_its_first() {
    let retry = json!({ "initialDelay": "2m", "maxDelay": "1m" });
    let task = json!({ "name": "a", "retry": retry, "target": { "http": { "path": "/" } } });
    assert_error(
        &json!({ "startups": [task] }),
        "startups[a].retry.maxDelay: ",
    );
}

#[test]
fn a_schedule_names_at_most_256_tenants() {
    let tenants: Vec<_> = (0..257).map(|index| format!("t{index}")).collect();
    assert_eq!(sound(&for_tenants(&tenants[1..])).schedules.len(), 1);
    assert_error(
        &for_tenants(&tenants),
        "schedules[s].tenants: must name 1 to 256",
    );
}

#[test]
fn the_name_of_a_tenant_starts_with_a_letter_or_digit_and_has_at_most_128() {
    assert_eq!(
        sound(&for_tenants(&["a".repeat(128), "1.a_b-c".into()]))
            .schedules
            .len(),
        1
    );
    for name in ["a".repeat(129), "-a".into()] {
        assert_error(
            &for_tenants(&[name]),
            "schedules[s].tenants[0]: must be the name of a tenant",
        );
    }
}
