//! Tests of what a workload keeps when it loses its resource.

use cabloy_crds::resource::DeletionPolicy;
use cabloy_model::switchover::Stage;

use super::{switchovers::committed, *};
use crate::{KeptSettings, ObservedRevision, Removal, build_withdrawal, plan_removal};

impl World {
    fn removal(&mut self, policy: Option<DeletionPolicy>) -> Removal {
        let ours = json!([{ "manager": "cabloy-operator", "time": self.observed.at }]);
        self.live()["metadata"]["managedFields"] = ours;
        self.observed.revisions = vec![ObservedRevision {
            owner: "w".into(),
            ..ObservedRevision::default()
        }];
        let (reference, live) = self.observed.workloads.iter().next().unwrap();
        let live = live.as_ref().unwrap();
        let boot = self.observed.config_maps.get(live.boot().unwrap());
        let identity = sound(&self.spec).identity;
        plan_removal(&identity, (reference, live), boot, policy, &self.observed).unwrap()
    }

    fn kept(&mut self) -> KeptSettings {
        match self.removal(None) {
            Removal::Agent(kept) => *kept,
            other => panic!("{other:?}"),
        }
    }
}

fn file(kept: &KeptSettings, name: &str) -> Value {
    serde_json::from_str(&kept.config_map.data.as_ref().unwrap()[name]).unwrap()
}

fn hosts(kept: &KeptSettings) -> [Value; 2] {
    ["cache.json", "queue.json"].map(|name| file(kept, name)["host"].clone())
}

#[test]
fn everything_goes_only_if_the_app_is_known_to_need_nothing() {
    let mut world = World::running(&json!({}));
    assert!(
        world
            .kept()
            .advice
            .contains("Redis a:6379/0. Then run kubectl annotate deployment/web")
    );
    assert_eq!(
        world.removal(Some(DeletionPolicy::Withdraw)),
        Removal::Everything
    );
    world.preload_reports(&json!({ "hasOwnSettings": true }));
    assert_eq!(world.removal(None), Removal::Everything);

    let config = json!({ "framework": "vona", "configFrom": [{ "secretRef": { "name": "db" } }] });
    let mut world = World::running(&json!({ "app": config }));
    world.preload_reports(&json!({ "hasOwnSettings": true }));
    assert!(
        world
            .kept()
            .advice
            .contains("then: the settings of Secret db.")
    );

    let mut generic = World::running(&json!({ "app": { "framework": "generic" } }));
    assert_eq!(generic.removal(None), Removal::Everything);
}

#[test]
fn a_resource_with_which_no_pod_has_worked_leaves_nothing() {
    let serving = json!({ "replicas": 2, "updatedReplicas": 1, "availableReplicas": 1 });
    let mut world = World::adopted(&json!({ "redis": { "host": "typo" } }), 61, &serving);
    world.start();
    assert_eq!(world.removal(None), Removal::Everything);
}

#[test]
fn neither_the_takeover_nor_the_hold_stays() {
    let migrate = json!({ "name": "migrate", "target": { "command": ["true"] } });
    let report = json!({
        "name": "report", "every": "1h", "takesOver": "shop-report.daily",
        "target": { "http": { "path": "/report" } },
    });
    let kept = World::running(&json!({ "startups": [migrate], "schedules": [report] })).kept();
    assert_eq!(file(&kept, "boot.json").get("takesOver"), None);
    assert_eq!(kept.config_map.metadata.labels, None);
    let name = kept.config_map.name_any();
    let env = json!([
        { "name": "CABLOY_BOOT_DIR", "value": "/etc/cabloy/boot" },
        { "name": "NODE_OPTIONS", "value": "--require /etc/cabloy/boot/preload.cjs" },
    ]);
    let mount = json!({ "name": "cabloy-boot", "mountPath": "/etc/cabloy/boot", "readOnly": true });
    let expected = json!({
        "containers": [{ "name": "app", "env": env, "volumeMounts": [mount] }],
        "volumes": [{ "name": "cabloy-boot", "configMap": { "name": name } }],
    });
    assert_eq!(kept.fields.0["spec"], expected);
}

#[test]
fn during_a_switchover_the_active_server_stays() {
    for framework in ["cabloy4", "vona"] {
        let mut world = World::running(&json!({ "app": { "framework": framework } }));
        world.edit_field("/redis/host", json!("b"));
        world.start();
        world.preload_reports(&json!({ "hasOwnSettings": true }));
        let kept = world.kept();
        assert_eq!(hosts(&kept), ["a", "a"]);
        assert_eq!(file(&kept, "redlock.json")[0]["host"], "a");
        assert!(kept.advice.contains("keep b:6379/0, which may have jobs"));
    }
}

#[test]
fn a_permit_is_withdrawn_and_its_outcome_decides() {
    for (has_committed, expected) in [(true, "b"), (false, "a")] {
        let mut world = World::permitted();
        assert_eq!(world.removal(None), Removal::AwaitsSwitchover);
        let identity = sound(&world.spec).identity;
        let file = agent_file(&build_withdrawal(&identity, &world.observed).unwrap());
        assert_eq!(
            file.switchovers.open[0].stage,
            Stage::Withdrawing("one".into())
        );

        world.agents_see(|progress| {
            if has_committed {
                committed(progress);
            } else {
                progress.void_permit = Some("one".into());
            }
        });
        // No operator has recorded the outcome.
        world.observed.agent_file = Some(file);
        assert_eq!(hosts(&world.kept()), [expected, "b"]);
    }
}

#[test]
fn a_new_resource_compares_with_the_settings_that_have_stayed() {
    let mut world = World::running(&json!({}));
    let kept = world.kept();
    world.live()["spec"]["template"]["metadata"] = kept.fields.0["metadata"].clone();
    world
        .observed
        .config_maps
        .insert(kept.config_map.name_any(), kept.config_map);
    world.observed.pods.clear();
    world.edit_field("/redis/host", json!("outdated"));
    assert_eq!(world.compared()["auth"]["connection"]["host"], "a");
    assert_eq!(world.all_open(), []);
    assert_eq!(world.planned.open, []);
}

#[test]
fn the_advice_names_the_place_of_a_client_that_has_never_followed() {
    let mut world = World::running(&json!({}));
    let client = json!({ "host": "a", "port": 6379, "db": 3 });
    world.preload_reports(&json!({ "kept": { "queue": { "client": client } } }));
    assert!(world.kept().advice.contains("Redis a:6379/3 for queue."));
}

#[test]
fn the_own_places_are_kept_and_an_opt_out_warns_also_after_a_deploy() {
    let mut world = World::running(&json!({}));
    let places = json!({ "cache": "image:6379/0" });
    world.preload_reports(&json!({ "ownPlaces": places }));
    let kept = world.kept();
    assert_eq!(file(&kept, "boot.json")["adoption"]["ownPlaces"], places);

    let warning = Removal::EverythingDespiteData("Redis a:6379/0".to_owned());
    world.live()["metadata"]["annotations"] = json!({ "cabloy.io/inject": "false" });
    assert_eq!(world.removal(None), warning);

    // The workload now has the kept settings, and no agent.
    world.observed.reports.clear();
    let maps = &mut world.observed.config_maps;
    maps.insert(kept.config_map.name_any(), kept.config_map.clone());
    kept.fields.add_to(&mut world.live()["spec"]["template"]);
    assert_eq!(world.removal(None), warning);
    world.live()["spec"]["template"]["spec"]["containers"][0]["image"] = json!("shop:2");
    assert_eq!(world.removal(None), warning);
}
