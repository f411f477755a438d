//! What the operator writes, and what it gives up, in the less usual cases.

use super::*;

fn prepared(spec: &Value, observed: &ObservedState) -> Prepared {
    build(&sound(spec), observed, &settings()).unwrap()
}

#[test]
fn a_claimed_workload_is_released_when_the_resource_no_longer_lists_it() {
    let (reference, _) = web();
    let mut observed = observed();
    observed.claimed.insert(reference.clone());
    assert_eq!(prepared(&json!({}), &observed).released_workloads, []);
    let other = json!({ "workloads": [{ "name": "worker" }] });
    assert_eq!(prepared(&other, &observed).released_workloads, [reference]);
}

#[test]
fn a_role_behind_sentinels_has_no_host_for_other_programs() {
    let sentinel = json!({ "masterName": "m", "nodes": [{ "host": "s" }] });
    let spec = json!({ "redis": { "connections": { "default": { "sentinel": sentinel } } } });
    let maps = prepared(&spec, &observed()).config_maps;
    let cache = maps
        .into_iter()
        .find(|map| map.name_any() == "mall-redis-cache");
    let keys: Vec<_> = cache.unwrap().data.unwrap().into_keys().collect();
    assert_eq!(keys, [CLIENT_FILE, "db"]);
}

#[test]
fn a_resource_that_shares_the_keys_is_in_the_same_namespace_unless_it_names_one() {
    let app = json!({ "framework": "cabloy4", "sharedWith": ["admin", "jobs/worker"] });
    let file = json!(agent_file(&prepared(&json!({ "app": app }), &observed()))).to_string();
    assert!(file.contains(r#"["prod/admin","jobs/worker"]"#), "{file}");
}

#[test]
fn a_request_changes_no_file_that_would_then_be_too_large() {
    let requests = Requests {
        annotations: &[("cabloy.io/suspend".into(), "*".into())].into(),
        accepted: &[],
    };
    let identity = crate::validate::tests::identity();
    for (padding, is_written) in [(MAX_FILES / 2, true), (MAX_FILES, false)] {
        let mut observed = observed();
        let mut file = agent_file(&prepared(&everything(), &observed));
        file.app.name = "x".repeat(padding);
        observed.agent_file = Some(file);
        assert_eq!(
            build_requests(&identity, requests, &observed).is_some(),
            is_written
        );
    }
}
