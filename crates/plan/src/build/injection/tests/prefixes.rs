//! A Vona app keeps the prefixes of its keys, whichever release has run it.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use super::*;
use crate::SCRIPT_SINCE_0_5;

#[derive(Clone, Copy)]
enum Release {
    V0_4,
    V0_5,
}

/// What is left of the pods of a boot `ConfigMap`.
#[derive(Clone, Copy)]
enum Pods {
    Gone,
    NeverReady,
    Ready,
}

/// Returns a resource in which only `role` has sentinels.
fn sentinels_for(role: &str) -> ValidatedCluster {
    let sentinel = json!({ "masterName": "main", "nodes": [{ "host": "sentinel" }] });
    let connections = json!({ "default": { "host": "redis" }, "safe": { "sentinel": sentinel } });
    let redis = json!({ "connections": connections, "roles": { role: { "connection": "safe" } } });
    sound(&json!({ "app": { "framework": "vona" }, "redis": redis }))
}

fn rendered_boot(world: &World, validated: &ValidatedCluster) -> ConfigMap {
    let (_, config_maps) = world.plan(validated);
    let is_boot = |map: &ConfigMap| map.immutable == Some(true);
    config_maps.into_iter().find(is_boot).unwrap()
}

fn boot_file(boot: &ConfigMap) -> Value {
    serde_json::from_str(&boot.data.as_ref().unwrap()["boot.json"]).unwrap()
}

/// Returns a new workload beside these boot `ConfigMaps`, oldest first. In each of them, role `cache` has sentinels.
fn after(history: &[(Release, Pods)]) -> World {
    let mut world = World::with_app(&json!({}));
    let current = rendered_boot(&world, &sentinels_for("cache"));
    for (second, (release, pods)) in (0..).zip(history) {
        let mut boot = current.clone();
        let mut file = boot_file(&boot);
        file.as_object_mut().unwrap().remove("fixedPrefixes");
        let files = boot.data.as_mut().unwrap();
        files.insert("boot.json".into(), file.to_string());
        if let Release::V0_4 = release {
            files.remove(SCRIPT_SINCE_0_5);
        }
        boot.metadata.creation_timestamp = Some(Time(jiff::Timestamp::constant(second, 0)));

        let name = format!("boot-{}", 9 - second);
        if !matches!(pods, Pods::Gone) {
            world.observed.pods.push(AgentPod {
                boot_config_map: Some(name.clone()),
                was_ready: matches!(pods, Pods::Ready),
                ..AgentPod::default()
            });
        }
        world.observed.config_maps.insert(name, boot);
    }
    world
}

#[test]
fn the_release_with_which_the_app_has_worked_last_decides() {
    use {Pods::*, Release::*};
    let histories: [(&[_], &[&str]); 8] = [
        (&[], &[]),
        (&[(V0_4, Ready)], &["cache"]),
        (&[(V0_4, Gone)], &["cache"]),
        (&[(V0_4, Gone), (V0_5, Gone)], &[]),
        (&[(V0_4, Ready), (V0_5, Ready)], &[]),
        (&[(V0_4, Ready), (V0_5, NeverReady)], &["cache"]),
        (&[(V0_4, NeverReady), (V0_5, Gone)], &["cache"]),
        (&[(V0_5, Ready), (V0_4, Gone)], &[]),
    ];
    for (row, (history, expected)) in histories.into_iter().enumerate() {
        let boot = rendered_boot(&after(history), &sentinels_for("cache"));
        assert_eq!(boot_file(&boot)["fixedPrefixes"], json!(expected), "{row}");
    }
}

#[test]
fn an_edit_of_the_servers_changes_no_prefix() {
    let mut world = after(&[(Release::V0_4, Pods::Gone)]);
    world.reconcile(&sentinels_for("cache"));
    world.observed.config_maps.remove("boot-9");
    let boot = rendered_boot(&world, &sentinels_for("io"));
    assert_eq!(boot_file(&boot)["fixedPrefixes"], json!(["cache"]));
}

#[test]
fn the_last_record_of_fixed_prefixes_stays_without_a_workload() {
    let world = after(&[(Release::V0_4, Pods::Gone), (Release::V0_4, Pods::Gone)]);
    let prepared = build(&sentinels_for("cache"), &world.observed, &world.settings).unwrap();
    assert_eq!(prepared.unneeded, ["boot-9"]);
}
