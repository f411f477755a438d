//! What a pod gets for commands, and that a pod without one gets nothing.

use cabloy_model::files::agent_config::commands::CommandsFile;

use super::*;
use crate::boot::stored_commands;

fn generic(more: &Value) -> ValidatedCluster {
    let mut spec = more.clone();
    spec["app"] = json!({"framework": "generic"});
    sound(&spec)
}

fn migration(program: &str) -> Value {
    json!({"startups": [{"name": "migrate", "timeout": "60s", "target": {"command": [program]}}]})
}

impl World {
    fn commands(&self) -> Option<CommandsFile> {
        stored_commands(&self.observed.config_maps[self.live.boot()?])
    }
}

#[test]
fn a_generic_app_loads_a_script_only_while_it_has_a_command() {
    let mut world = World::with_app(&json!({"livenessProbe": {"tcpSocket": {"port": 3000}}}));
    world.reconcile(&generic(&json!({})));
    let plain = world.template().clone();
    assert!(!plain.to_string().contains("NODE_OPTIONS") && world.commands().is_none());

    let (WorkloadPlan::Apply { notes, .. }, _) = world.plan(&generic(&migration("knexx"))) else {
        panic!()
    };
    assert_eq!(notes, [WorkloadNotice::ImageNodeOptions]);
    for program in ["knexx", "knex"] {
        world.reconcile(&generic(&migration(program)));
        assert_eq!(
            world.commands().unwrap().commands["startup/migrate"],
            [program]
        );
        assert_eq!(
            world.app()["env"][2]["value"],
            "--require /etc/cabloy/boot/hold.cjs"
        );
    }

    world.reconcile(&generic(&json!({})));
    assert_eq!(*world.template(), plain);
}

#[test]
fn a_generic_app_has_its_flags_with_and_without_a_command() {
    let mut world = World::with_app(&json!({}));
    let workloads = json!([{"name": "web", "nodeOptions": "--max-old-space-size=512"}]);
    let mut spec = migration("knex");
    spec["workloads"] = workloads.clone();
    world.reconcile(&generic(&spec));
    assert_eq!(world.app()["env"][1]["value"], "$(NODE_OPTIONS)");
    assert_eq!(
        world.app()["env"][2]["value"],
        "--require /etc/cabloy/boot/hold.cjs --max-old-space-size=512"
    );

    world.reconcile(&generic(&json!({"workloads": workloads})));
    let flags = json!({"name": "NODE_OPTIONS", "value": "--max-old-space-size=512"});
    assert_eq!(world.app()["env"][1], flags);
}

#[test]
fn no_combination_of_probes_ends_a_migration() {
    let probe = json!({"tcpSocket": {"port": 3000}, "initialDelaySeconds": 7});
    let long = json!({"tcpSocket": {"port": 3000}, "periodSeconds": 5, "failureThreshold": 21});
    for bits in 0..8 {
        let [has_startup, has_liveness, has_readiness] = [1, 2, 4].map(|bit| bits & bit != 0);
        let probes = [
            has_startup.then_some(("startupProbe", long.clone())),
            has_liveness.then_some(("livenessProbe", probe.clone())),
            has_readiness.then_some(("readinessProbe", probe.clone())),
        ];
        let mut world = World::with_app(&probes.into_iter().flatten().collect());
        world.reconcile(&generic(&migration("knex")));
        let template = world.template().clone();
        world.reconcile(&generic(&migration("knex")));
        assert_eq!(*world.template(), template);

        let startup = &world.app()["startupProbe"];
        if has_startup {
            assert_eq!(*startup, long);
        } else if has_liveness {
            assert_eq!(
                startup["httpGet"],
                json!({"path": "/started?delay=7", "port": 7070})
            );
        } else {
            assert!(startup.is_null());
        }
        assert_eq!(
            world.commands().unwrap().startup_seconds,
            has_startup.then_some(100)
        );
    }
}

#[test]
fn a_short_startup_probe_is_refused_with_the_number_that_works_unless_the_app_does_not_wait() {
    let world = |failures: i64| {
        World::with_app(
            &json!({"startupProbe": {"periodSeconds": 7, "initialDelaySeconds": 3, "failureThreshold": failures}}),
        )
    };
    let validated = generic(&migration("knex"));
    let refusal = world(14).blocked(&validated).to_string();
    assert!(
        refusal.contains("after 94 s") && refusal.contains("failureThreshold: 15 "),
        "{refusal}"
    );
    world(15).reconcile(&validated);
    let mut after_boot = migration("knex");
    after_boot["startups"][0]["afterBoot"] = json!(true);
    world(1).reconcile(&generic(&after_boot));

    let report = json!({"schedules": [{"name": "report", "every": "1h", "target": {"command": ["report"]}}]});
    world(1).reconcile(&generic(&report));
}

#[test]
fn the_flags_of_a_config_map_stay_only_while_its_key_exists() {
    let sources = json!([{"configMapRef": {"name": "other"}}, {"configMapRef": {"name": "env"}, "prefix": "NODE_"}]);
    let mut world = World::with_app(&json!({"envFrom": sources}));
    world
        .observed
        .env_keys
        .insert("other".to_owned(), ["OPTIONS".to_owned()].into());
    for (key, appended) in [
        (Some("ENV"), ""),
        (Some("OPTIONS"), " $(NODE_OPTIONS)"),
        (None, " $(NODE_OPTIONS)"),
        (Some("NODE_OPTIONS"), ""),
    ] {
        world.observed.env_keys.remove("env");
        let keys = key.map(|key| ("env".to_owned(), [key.to_owned()].into()));
        world.observed.env_keys.extend(keys);
        world.reconcile(&generic(&migration("knex")));
        let expected = format!("--require /etc/cabloy/boot/hold.cjs{appended}");
        assert_eq!(world.app()["env"][2]["value"], expected, "{key:?}");
    }
}
