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
    let file = agent_file(&prepared(&json!({ "app": app }), &observed()));
    assert_eq!(
        file.installation.unwrap().shared_with,
        ["prod/admin", "jobs/worker"]
    );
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

#[test]
fn files_that_are_too_large_make_the_resource_invalid() {
    let mut spec = everything();
    spec["schedules"][0]["target"]["http"]["body"] = "x".repeat(MAX_FILES).into();
    let error = build(&sound(&spec), &observed(), &settings()).unwrap_err();
    assert_eq!(error.reason(), "Invalid");
}

#[test]
fn the_agents_files_are_written_only_over_the_version_that_was_read() {
    let mut observed = observed();
    observed.agent_file_version = Some("7".into());
    let maps = prepared(&json!({}), &observed).config_maps;
    let versions = maps
        .iter()
        .filter_map(|map| Some((map.name_any(), map.resource_version()?)));
    assert_eq!(
        versions.collect::<Vec<_>>(),
        [("mall-agent".into(), "7".into())]
    );
}

#[test]
fn the_revisions_of_an_argo_rollout_have_numbers_of_their_own() {
    let mut observed = observed();
    observed.revisions.push(ObservedRevision {
        rollout: Some("uid-of-rollout".into()),
        ..revision("canary", 1, "shop:2")
    });
    let file = agent_file(&prepared(&everything(), &observed));
    for (hash, owner, number) in [("new", "uid-of-web", 2), ("canary", "uid-of-rollout", 1)] {
        let listed = &file.revisions[hash];
        let position = listed.position.as_ref().unwrap();
        assert_eq!((&*position.owner, position.number), (owner, number));
        assert!(!listed.outdated, "{hash}");
    }
}

#[test]
fn two_installations_that_start_in_the_same_second_have_different_epochs_in_the_past() {
    let mut observed = observed();
    observed.at = "2026-01-01T00:00:00Z".parse().unwrap();
    let [one, other] = ["one", "other"].map(|uid| {
        let mut validated = sound(&json!({}));
        validated.identity.uid = uid.into();
        let prepared = build(&validated, &observed, &settings()).unwrap();
        agent_file(&prepared).election.sets[0].epoch
    });
    assert_ne!(one, other);
    let now = observed.at.as_second().unsigned_abs();
    let last_year = now - 365 * 86_400..=now;
    assert!(
        last_year.contains(&one) && last_year.contains(&other),
        "{one} {other}"
    );
}
