//! Tests of an app that has run before its resource, or with the preload of 0.6.0.

use cabloy_model::{
    adoption::{ClientState, ClientsReport},
    names::BOOT_FILE,
    switchover::Stage,
};

use super::*;
use crate::adoption_advice;

const CABLOY4: [&str; 7] = [
    "auth",
    "broadcast",
    "cache",
    "io",
    "limiter",
    "queue",
    "redlock",
];

const VONA: [&str; 9] = [
    "broadcast",
    "cache",
    "default",
    "io",
    "limiter",
    "model",
    "queue",
    "summer",
    "worker",
];

impl World {
    pub(super) fn live(&mut self) -> &mut Value {
        &mut self
            .observed
            .workloads
            .values_mut()
            .flatten()
            .next()
            .unwrap()
            .0
    }

    /// Returns an app whose workload has served for `age` seconds when it gets its resource.
    pub(super) fn adopted(spec: &Value, age: i64, status: &Value) -> Self {
        let mut world = Self::with(json!({}));
        world.spec = spec.clone();
        let created = world.observed.at - SignedDuration::from_secs(age);
        world.created = Some(world.observed.at);
        world.observed.pods.clear();
        world.observed.config_maps.clear();
        world.observed.agent_file = None;
        let live = world.live();
        live["spec"]["template"]["metadata"] = json!({});
        live["metadata"]["creationTimestamp"] = json!(created);
        live["status"] = status.clone();
        world.reconcile();
        world
    }

    /// Returns an adopted app whose first pod has sent this report.
    fn serving(spec: &Value, report: &Value) -> Self {
        let mut world = Self::adopted(spec, 3_600, &json!({ "availableReplicas": 1 }));
        world.roll();
        world.preload_reports(report);
        world
    }

    /// Returns a Vona app with one connection whose pod has the files of 0.6.0.
    fn upgraded() -> Self {
        let mut world = Self::running(&json!({ "app": { "name": "shop", "framework": "vona" } }));
        let boot = world.observed.pods[0].boot_config_map.clone().unwrap();
        let mut map = world.observed.config_maps.remove(&boot).unwrap();
        let text = map.data.as_mut().unwrap().get_mut(BOOT_FILE).unwrap();
        *text = text.replace("\"adoption\"", "\"absent\"");
        world.observed.config_maps.insert(boot, map);
        world
    }

    /// Lets the newest pod report, and reconciles.
    pub(super) fn preload_reports(&mut self, report: &Value) {
        let status = AgentStatus {
            redis_clients: Some(serde_json::from_value::<ClientsReport>(report.clone()).unwrap()),
            ..AgentStatus::default()
        };
        let pod = self.observed.pods.last().unwrap().uid.clone();
        self.observed.reports = [(pod, PollResult::Answered(Arc::new(status)))].into();
        self.reconcile();
    }

    /// Returns the clients that new pods compare.
    pub(super) fn compared(&mut self) -> Value {
        let boot = LiveWorkload(self.live().clone()).boot().unwrap().to_owned();
        let file = self.observed.config_maps.boot(&boot).unwrap().file.clone();
        json!(file.adoption.unwrap().clients)
    }

    fn state(&self, client: &str) -> Option<ClientState> {
        let file = self.observed.agent_file.as_ref().unwrap();
        file.operator_state.adoption.get(client)
    }

    /// Returns the lines that the status asks for.
    fn advised(&self) -> Option<String> {
        let advice = adoption_advice(&sound(&self.spec), &self.observed)?;
        Some(
            advice
                .split_once("write under spec: ")
                .unwrap()
                .1
                .to_owned(),
        )
    }

    fn assert_nothing_moves(&self) {
        let planned = &self.planned;
        assert_eq!((&planned.open, &planned.former), (&vec![], &vec![]));
        assert_eq!(self.all_open(), []);
        assert_eq!(planned.switchovers.inexact, BTreeMap::new());
    }
}

fn kept(names: &[&str], client: &Value) -> Value {
    let place = json!({ "client": client, "isSameServer": client["host"] == "a" });
    json!({ "kept": names.iter().map(|name| (*name, place.clone())).collect::<Value>() })
}

fn on_a(db: u32) -> Value {
    json!({ "host": "a", "port": 6379, "db": db })
}

#[test]
fn only_a_workload_that_has_run_without_the_resource_is_compared() {
    let spec = json!({ "redis": { "host": "a" } });
    for (age, available, has_run) in [
        (0, 0, false),
        (0, 1, false),
        (5, 0, false),
        (5, 1, true),
        (61, 0, true),
    ] {
        let mut world = World::adopted(&spec, age, &json!({ "availableReplicas": available }));
        assert_eq!(
            world.compared()["queue"] == "own",
            has_run,
            "{age} {available}"
        );
    }

    let starts_empty =
        json!({ "redis": { "host": "a", "roles": { "cache": { "move": "None" } } } });
    let compared = World::adopted(&starts_empty, 61, &json!({})).compared();
    assert_eq!(
        (&compared["cache"], &compared["auth"]),
        (&Value::Null, &json!("own"))
    );
}

#[test]
fn writing_the_lines_moves_nothing_and_the_next_edit_moves_everything() {
    for (framework, clients) in [("cabloy4", &CABLOY4[..]), ("vona", &VONA[..])] {
        let spec = json!({ "app": { "framework": framework }, "redis": { "host": "a" } });
        let mut world = World::serving(&spec, &kept(clients, &on_a(3)));
        assert_eq!(world.advised().unwrap(), "redis: {db: 3}");

        world.edit_field("/redis/db", json!(3));
        world.assert_nothing_moves();
        assert_eq!(world.advised(), None);
        world.start();
        world.preload_reports(&json!({}));
        world.assert_nothing_moves();
        let states = &world
            .observed
            .agent_file
            .as_ref()
            .unwrap()
            .operator_state
            .adoption;
        assert_eq!(json!(states)["stays"]["queue"]["client"], on_a(3));
        world.roll();
        for _ in 0..2 {
            world.preload_reports(&json!({}));
            world.assert_nothing_moves();
        }
        assert_eq!(world.state("queue"), Some(ClientState::Follows));

        world.edit_field("/redis/host", json!("b"));
        assert_eq!(world.compared(), json!({}));
        assert_eq!(world.all_open()[0].from.server, "a:6379/3");
        assert!(
            world
                .planned
                .open
                .iter()
                .any(|open| matches!(open.data, MovedData::Jobs { .. }))
        );
    }
}

#[test]
fn an_app_that_follows_keeps_its_pods() {
    let mut world = World::adopted(&json!({ "redis": { "host": "a" } }), 61, &json!({}));
    let first = world.observed.config_maps.len();
    world.roll();
    world.preload_reports(&json!({}));
    world.reconcile();
    assert_eq!(world.state("cache"), Some(ClientState::Follows));
    let boot = world.observed.pods[0].boot_config_map.clone();
    let rendered = build(&sound(&world.spec), &world.observed, &settings()).unwrap();
    assert!(
        rendered
            .config_maps
            .iter()
            .any(|map| map.metadata.name == boot)
    );
    assert_eq!(world.observed.config_maps.len(), first);
}

#[test]
fn the_edit_of_another_role_keeps_comparing_a_client_that_stays() {
    let spec = json!({ "app": { "framework": "vona" }, "redis": { "host": "a" } });
    let mut world = World::serving(&spec, &kept(&["queue"], &on_a(3)));
    assert_eq!(world.advised().unwrap(), "redis: {roles: {queue: {db: 3}}}");
    world.edit_field("/redis/roles", json!({ "cache": { "host": "b" } }));
    let compared = world.compared();
    assert_eq!(
        (&compared["queue"], &compared["cache"]),
        (&json!("own"), &Value::Null)
    );
    assert!(world.open().has_client("cache"));

    world.edit_field("/redis/host", json!("c"));
    assert_eq!(world.moves("queue"), [""; 0]);
}

#[test]
fn the_lines_name_another_server_with_what_it_needs() {
    let old = json!({ "host": "old", "port": 6380, "db": 1, "tls": {} });
    let password = json!({ "name": "redis", "key": "password" });
    for (redis, clients, expected) in [
        (
            json!({ "host": "a", "passwordSecretRef": password }),
            &CABLOY4[..],
            r#"redis: {db: 1, host: "old", passwordSecretRef: null, port: 6380, tls: {}}"#,
        ),
        (
            json!({ "host": "a", "roles": { "io": { "host": "b" } } }),
            &["io"][..],
            r#"redis: {connections: {own-io: {db: 1, host: "old", port: 6380, tls: {}}}, roles: {io: {connection: "own-io", host: null}}}"#,
        ),
    ] {
        let world = World::serving(&json!({ "redis": redis }), &kept(clients, &old));
        assert_eq!(world.advised().unwrap(), expected);
    }
}

#[test]
fn writing_the_lines_for_pods_of_0_6_0_moves_nothing() {
    let mut world = World::upgraded();
    world.edit_field(
        "/redis/roles",
        json!({ "cache": { "db": 3 }, "queue": { "db": 3 } }),
    );
    assert_eq!(world.compared()["cache"], json!({ "ownOver": on_a(0) }));

    // With `Recreate`, the old pod is gone before a new one has reported.
    world.start();
    world.stop_oldest();
    world.reconcile();
    world.agents_see(|_| {});
    assert_eq!(world.open().stage, Stage::Borrowing);
    assert_eq!(world.moves("queue"), ["a a:6379/3 rolling"]);

    world.become_ready();
    world.preload_reports(&json!({ "unmoved": ["cache", "queue"] }));
    world.assert_nothing_moves();
    world.reconcile();
    world.assert_nothing_moves();
    assert_eq!(world.state("cache"), Some(ClientState::Follows));
}

#[test]
fn the_first_move_after_an_upgrade_leaves_out_only_a_client_that_is_elsewhere() {
    let mut world = World::upgraded();
    world.edit_field("/redis/host", json!("b"));
    world.roll();
    let mut report = kept(&["cache"], &on_a(3));
    report["unmoved"] = json!(["cache"]);
    world.preload_reports(&report);
    let copied: Vec<_> = world
        .open()
        .clients
        .iter()
        .filter_map(|client| client.copied.as_deref())
        .collect();
    assert!(
        copied.contains(&"default_shop:") && !copied.contains(&"cache_shop:"),
        "{copied:?}"
    );
    assert_eq!(world.moves("default"), ["a b"]);
}

#[test]
fn neither_lost_files_nor_the_lack_of_agents_return_an_app_to_its_own_settings() {
    let mut world = World::serving(&json!({ "redis": { "host": "a" } }), &json!({}));
    world.observed.config_maps.clear();
    world.observed.agent_file = None;
    world.reconcile();
    assert_eq!(world.compared(), json!({}));

    let alone = json!({ "redis": { "host": "a" }, "agent": { "enabled": false }, "nativeSchedules": "Ignore" });
    let mut world = World::adopted(&alone, 61, &json!({}));
    world.reconcile();
    assert_eq!(world.compared()["cache"], "own");
    world.edit_field("/redis/host", json!("b"));
    assert_eq!(world.compared(), json!({}));
}

#[test]
fn only_a_client_that_has_followed_switches_with_the_lines() {
    let app = json!({ "framework": "vona", "configMerge": true });
    let spec = json!({ "app": app, "redis": { "host": "a" } });
    let mut world = World::serving(&spec, &kept(&VONA, &on_a(3)));
    world.edit_field("/redis/db", json!(3));
    world.reconcile();
    assert_eq!(world.open().roles(), ["redlock"]);
}
