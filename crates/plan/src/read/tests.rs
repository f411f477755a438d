use kube_core::{ObjectList, WatchEvent};

use super::*;

fn shop(spec: &Value) -> Value {
    let mut shop = json!({
        "apiVersion": "cabloy.io/v1alpha1", "kind": "CabloyCluster", "metadata": { "name": "shop" },
        "spec": { "app": { "framework": "generic" }, "workloads": [{ "name": "web" }], "redis": { "host": "redis" } },
    });
    shop["spec"]
        .as_object_mut()
        .unwrap()
        .extend(spec.as_object().unwrap().clone());
    shop
}

fn schedule(fields: &Value) -> Value {
    let mut schedule =
        json!({ "name": "job", "every": "1h", "target": { "http": { "path": "/" } } });
    schedule
        .as_object_mut()
        .unwrap()
        .extend(fields.as_object().unwrap().clone());
    shop(&json!({ "schedules": [schedule] }))
}

fn errors(object: &Value) -> String {
    let errors = read_file(&object.to_string()).err().unwrap_or_default();
    errors
        .iter()
        .map(ToString::to_string)
        .collect::<Vec<_>>()
        .join("\n")
}

#[test]
fn a_message_names_the_field_and_what_to_write() {
    let cron = |text: &str| json!({ "every": null, "cron": text });
    for (fields, said) in [
        (
            json!({ "every": 90 }),
            "every: must be a duration: numbers with the units",
        ),
        (
            json!({ "timeout": "2d" }),
            "timeout: must be between 1s and 24h",
        ),
        (
            json!({ "every": "365d1s" }),
            "every: must be between 1s and 8760h",
        ),
        (
            json!({ "retry": 3 }),
            "retry: must be an object with some of the fields factor, initialDelay, limit",
        ),
        (
            json!({ "retry": { "limit": -1 } }),
            "retry.limit: must be between 0 and 100",
        ),
        (
            json!({ "evry": "1s" }),
            "evry: there is no such field; did you mean every?",
        ),
        (
            json!({ "limit": 1 }),
            "limit: belongs into retry: indent it",
        ),
        (
            json!({ "overlap": "skip" }),
            "overlap: must be one of Skip, ",
        ),
        (
            json!({ "suspend": "true" }),
            "suspend: must be true or false, without quotes",
        ),
        (
            json!({ "target": null }),
            "target: is missing: write an object",
        ),
        (
            json!({ "timeZone": "UTC" }),
            "timeZone: timeZone goes with cron",
        ),
        (
            json!({ "calendar": 2027 }),
            "calendar: is read as 2027, but must be text: write it in quotes",
        ),
        (cron("@every 5m"), "cron: has no @every"),
        (
            cron("0 0 3 * * ? *"),
            "cron: has 7 fields: remove the last one, the year",
        ),
        (cron("CRON_TZ=UTC 0 0 3 * * *"), "cron: has no time zone"),
    ] {
        let errors = errors(&schedule(&fields));
        assert!(
            errors.starts_with(&format!("schedules[job].{said}")),
            "{errors}"
        );
        assert_eq!(errors.lines().count(), 1, "{errors}");
    }
}

#[test]
fn a_rule_about_all_items_names_the_one_that_breaks_it() {
    let of = |name: &str, calendar: &str| json!({ "name": name, "cron": "@daily", "calendar": calendar, "target": { "http": { "path": "/" } } });
    let spec =
        json!({ "calendars": [{ "name": "cn" }], "schedules": [of("a", "cn"), of("b", "de")] });
    assert!(errors(&shop(&spec)).starts_with("schedules[b].calendar: "));
    let spec =
        json!({ "redis": { "host": "r", "roles": { "cache": {}, "io": { "connection": "x" } } } });
    assert!(errors(&shop(&spec)).starts_with("redis.roles.io.connection: "));
}

#[test]
fn forms_with_one_meaning_are_accepted() {
    let secret = json!({ "name": "redis", "key": "password" });
    let redis = json!({ "host": "redis.prod.", "port": 6380, "db": 2, "passwordSecretRef": secret, "tls": {}, "roles": { "io": null } });
    let read = read_file(&shop(&json!({ "redis": redis, "startups": null })).to_string()).unwrap();
    assert_eq!(
        json!(read.spec.redis.expand()),
        json!({ "connections": { "default": { "host": "redis.prod.", "port": 6380, "db": 2, "passwordSecretRef": secret, "tls": {} } } })
    );
    let days = schedule(&json!({ "every": "364d24h", "timeout": "1d" }));
    let every = read_file(&days.to_string()).unwrap().spec.schedules[0].every;
    assert_eq!(every.unwrap().to_string(), "8760h");
}

#[test]
fn one_stored_resource_never_fails_a_list_or_a_watch() {
    let deep = format!("{}1{}", r#"{"a":"#.repeat(500), "}".repeat(500));
    let mut bad = schedule(&json!({ "target": { "http": { "path": "/", "body": "DEEP" } } }));
    bad["metadata"]["managedFields"] = json!([{ "fieldsV1": "DEEP" }]);
    bad["status"] = json!({ "conditions": 1 });
    let bad = bad.to_string().replace(r#""DEEP""#, &deep);
    let list = format!(
        r#"{{"metadata":{{}},"items":[{bad},{}]}}"#,
        shop(&json!({}))
    );
    let items = serde_json::from_str::<ObjectList<StoredCluster>>(&list)
        .unwrap()
        .items;
    let error = items[0].spec().unwrap_err().to_string();
    assert!(
        error.starts_with("schedules[job].target.http.body: has 500 levels"),
        "{error}"
    );
    assert_eq!(items[0].workloads, items[1].workloads);
    assert!(items[1].spec().is_ok());
    let event = format!(r#"{{"type":"ADDED","object":{bad}}}"#);
    assert!(serde_json::from_str::<WatchEvent<StoredCluster>>(&event).is_ok());
}

#[test]
fn a_stored_resource_may_have_newer_fields_but_must_keep_the_rules() {
    let errors = |fields| {
        let stored: StoredCluster = serde_json::from_str(&schedule(&fields).to_string()).unwrap();
        stored.schema_errors().len()
    };
    assert_eq!(
        [json!({ "newer": 1 }), json!({ "timeout": "48h" })].map(errors),
        [0, 1]
    );
}

#[test]
fn a_mistake_beside_the_spec_names_its_place() {
    let deep = (0..126).fold(json!(1), |inner, _| json!([inner]));
    for (field, value, start) in [
        (
            "apiVersion",
            json!("cabloy.io/v1"),
            "apiVersion: write cabloy.io/v1alpha1",
        ),
        ("metadata", Value::Null, "metadata.name: is missing"),
        (
            "metadata",
            json!({ "name": "shop", "generation": "x" }),
            "metadata: has a field that",
        ),
        ("metadata", deep, "metadata: is too large or too deep"),
        ("schedules", json!([]), "schedules: belongs into spec"),
        (
            "conditions",
            json!([]),
            "conditions: there is no such field beside spec",
        ),
    ] {
        let mut object = shop(&json!({}));
        object[field] = value;
        let errors = errors(&object);
        assert!(errors.starts_with(start), "{start}: {errors}");
    }
}

#[test]
fn keys_and_values_of_all_annotations_have_at_most_256_kib() {
    let with_size = |size: usize| {
        let mut object = shop(&json!({}));
        object["metadata"]["annotations"] = json!({ "a": "xy", "note": "x".repeat(size - 7) });
        errors(&object)
    };
    assert_eq!(with_size(262_144), "");
    assert_eq!(
        with_size(262_145),
        "metadata.annotations: have 262145 bytes, and Kubernetes allows 262144: remove some"
    );
}

#[test]
fn a_value_of_another_type_is_answered_with_the_form_to_write() {
    for (object, start) in [
        (
            shop(&json!({ "schedules": {} })),
            "schedules: must be a list",
        ),
        (
            shop(&json!({ "redis": { "roles": 1 } })),
            "redis.roles: must be names with values",
        ),
        (
            schedule(&json!({ "cron": [] })),
            "schedules[job].cron: must be text",
        ),
        (
            schedule(&json!({ "shards": "2" })),
            "schedules[job].shards: must be a whole number",
        ),
        (
            schedule(&json!({ "overlap": false })),
            "schedules[job].overlap: must be one of Skip",
        ),
    ] {
        let errors = errors(&object);
        assert!(errors.starts_with(start), "{start}: {errors}");
    }
}

#[test]
fn an_item_is_named_by_its_index_unless_its_name_is_a_plain_word() {
    let longest = "a".repeat(63);
    for (name, shown) in [
        (json!("job-2"), "job-2"),
        (json!(longest), &longest),
        (json!("a".repeat(64)), "0"),
        (json!("2nd"), "0"),
        (json!("a.b"), "0"),
        (Value::Null, "0"),
    ] {
        let errors = errors(&schedule(&json!({ "name": name, "timeout": "2d" })));
        assert!(
            errors.contains(&format!("schedules[{shown}].timeout: ")),
            "{errors}"
        );
    }
}

#[test]
fn a_key_of_digits_is_not_shown_as_an_index() {
    let errors = errors(&shop(
        &json!({ "redis": { "host": "redis", "roles": { "1": {} } } }),
    ));
    assert!(
        errors.starts_with("redis.roles.1: names of roles"),
        "{errors}"
    );
}

#[test]
fn at_most_50_errors_are_reported() {
    let unknown: Value = (0..60).map(|index| (format!("x{index}"), index)).collect();
    let job = schedule(&json!({}))["spec"]["schedules"][0].take();
    for spec in [
        unknown,
        json!({ "schedules": vec![1; 60] }),
        json!({ "schedules": vec![job; 60] }),
    ] {
        assert_eq!(errors(&shop(&spec)).lines().count(), 50);
    }
}

#[test]
fn a_stored_resource_has_the_path_and_the_metadata_of_a_cabloy_cluster() {
    assert_eq!(StoredCluster::kind(&()), "CabloyCluster");
    assert_eq!(
        StoredCluster::url_path(&(), Some("prod")),
        "/apis/cabloy.io/v1alpha1/namespaces/prod/cabloyclusters"
    );
    let stored: StoredCluster = serde_json::from_str(&shop(&json!({})).to_string()).unwrap();
    assert_eq!(stored.meta().name.as_deref(), Some("shop"));
}

#[test]
fn a_file_whose_body_is_too_deep_is_refused_with_that_field() {
    let body = (0..121).fold(json!(1), |inner, _| json!([inner]));
    let errors = errors(&schedule(
        &json!({ "target": { "http": { "path": "/", "body": body } } }),
    ));
    assert!(
        errors.starts_with("schedules[job].target.http.body: has 121 levels"),
        "{errors}"
    );
}
