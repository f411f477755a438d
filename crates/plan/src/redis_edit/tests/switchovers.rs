//! Tests of the operator's part of a switchover.

use cabloy_model::redis_edit::EditStep;
use cabloy_model::switchover::{
    Commit, Outage, OutageCause, Stage, Switchover, SwitchoverProgress,
};

use super::*;
use crate::Obstacle;

impl World {
    /// Returns a running app with these fields in its spec, on server `a` unless they name another.
    pub(super) fn running(fields: &Value) -> Self {
        let mut spec = json!({ "redis": { "host": "a" } });
        let all = spec.as_object_mut().unwrap();
        all.extend(fields.as_object().unwrap().clone());
        let mut world = Self::with(spec);
        world.reconcile();
        world
    }

    /// Returns an app that may commit its switchover from `a` to `b`.
    pub(super) fn permitted() -> Self {
        let mut world = Self::running(&json!({}));
        world.edit_field("/redis/host", json!("b"));
        world.roll();
        world.reconcile();
        world.agents_see(|_| {});
        assert_eq!(world.open().stage, Stage::Permitted("one".into()));
        world
    }

    pub(super) fn edit_field(&mut self, pointer: &str, value: Value) {
        let (parent, name) = pointer.rsplit_once('/').unwrap();
        self.spec.pointer_mut(parent).unwrap()[name] = value;
        self.reconcile();
    }

    pub(super) fn all_open(&self) -> &[Switchover] {
        &self.planned.switchovers.state.open
    }

    pub(super) fn open(&self) -> &Switchover {
        let [open] = self.all_open() else {
            panic!("{:?}", self.all_open());
        };
        open
    }

    pub(super) fn active(&self, client: &str) -> Option<String> {
        let active = self.planned.switchovers.state.active.get(client)?;
        Some(active.location.server.replace(":6379", ""))
    }

    /// Lets one agent report on each open switchover, and reconciles.
    pub(super) fn agents_see(&mut self, edit: impl Fn(&mut SwitchoverProgress)) {
        self.observed.reports.clear();
        self.agent_sees("agent", edit);
    }

    pub(super) fn agent_sees(&mut self, agent: &str, edit: impl Fn(&mut SwitchoverProgress)) {
        let report = |open: &Switchover| {
            let mut progress = SwitchoverProgress {
                id: open.id,
                incarnation: Some("one".into()),
                ..SwitchoverProgress::default()
            };
            edit(&mut progress);
            progress
        };
        let status = AgentStatus {
            switchovers: self.all_open().iter().map(report).collect(),
            ..AgentStatus::default()
        };
        let answer = PollResult::Answered(Arc::new(status));
        self.observed.reports.insert(agent.to_owned(), answer);
        self.reconcile();
    }

    /// Returns for each client what happens to its keys.
    fn keys(&self) -> Vec<String> {
        let mut keys: Vec<_> = self
            .all_open()
            .iter()
            .flat_map(|open| &open.clients)
            .map(|client| {
                let copied = client.copied.iter().map(|prefix| format!(" +{prefix}"));
                let emptied = client.emptied.iter().map(|prefix| format!(" -{prefix}"));
                let in_use = client.copies_changes && client.copied.is_none();
                let parts = copied.chain(emptied).chain(in_use.then(|| " used".into()));
                client.name.clone() + &parts.collect::<String>()
            })
            .collect();
        keys.sort();
        keys
    }

    pub(super) fn inexact(&self, role: &str) -> Option<&Obstacle> {
        self.planned.switchovers.inexact.get(role)
    }
}

pub(super) fn committed(progress: &mut SwitchoverProgress) {
    progress.commit = Some(Commit {
        pause_ms: Some(93),
        copied: 12,
        ..Commit::default()
    });
}

pub(super) fn outage(seconds: u64) -> Outage {
    Outage {
        seconds,
        cause: OutageCause::Unavailable,
        error: "no connection".into(),
    }
}

pub(super) fn masters(names: &[&str]) -> Value {
    let connections = ["a", "b", "c", "d"].map(|host| (host, json!({ "host": host })));
    let mut connections = BTreeMap::from(connections);
    connections.insert("default", json!({ "host": "main" }));
    json!({ "connections": connections, "roles": { "redlock": { "connections": names } } })
}

#[test]
fn the_commit_is_permitted_one_step_after_the_last_old_pod_and_makes_the_new_server_active() {
    let mut world = World::running(&json!({}));
    world.edit_field("/redis/host", json!("b"));
    world.start();
    world.agents_see(|_| {});
    assert_eq!(world.open().stage, Stage::Borrowing);
    assert_eq!(
        world.moves("broadcast"),
        [""; 0],
        "a relay would repeat messages"
    );
    assert_eq!(world.moves("queue"), ["a b rolling"]);
    assert_eq!(world.planned.switchovers.inexact, BTreeMap::new());

    world.stop_oldest();
    world.reconcile();
    assert_eq!(world.open().stage, Stage::Announced);
    world.reconcile();
    assert_eq!(world.open().stage, Stage::Permitted("one".into()));
    assert_eq!(world.active("auth").unwrap(), "a/0");
    assert_eq!(world.step, Some(EditStep::Move));

    let template = world.observed.workloads.clone();
    world.agents_see(committed);
    assert_eq!(world.all_open(), []);
    assert_eq!(world.active("auth").unwrap(), "b/0");
    assert_eq!(world.observed.workloads, template, "no pod restarts");
    assert_eq!(world.planned.former, []);
    assert_eq!(
        world.reasons(),
        ["CopyingKeys", "MovingJobs", "KeysCopied", "SwitchedOver"]
    );
    assert!(world.notices[3].note.contains("a pause of 93 ms"));
}

#[test]
fn each_client_of_each_framework_gets_what_its_contents_need() {
    let keys = |fields: Value| {
        let mut world = World::running(&fields);
        world.edit_field("/redis/host", json!("b"));
        world.keys()
    };
    let cabloy4 = [
        "auth +auth_shop:",
        "broadcast",
        "cache +cache_shop:",
        "default -summer_shop: used",
        "io +io_shop:",
        "limiter used",
        "redlock +redlock_shop:",
    ];
    assert_eq!(keys(json!({})), cabloy4);
    let vona = [
        "broadcast",
        "cache +cache_shop:",
        "default +default_shop:",
        "io +io_shop:",
        "limiter used",
        "model -model_shop:",
        "redlock +redlock_shop:",
        "summer -summer_shop:",
        "worker +worker_shop:",
    ];
    for merges in [false, true] {
        let app = json!({ "name": "shop", "framework": "vona", "configMerge": merges });
        assert_eq!(keys(json!({ "app": app })), vona);
    }

    let roles = json!({
        "auth": { "move": "None" },
        "summer": { "move": "Copy", "keyPrefix": "s:" },
        "own": { "keyPrefix": "own:" },
    });
    let written = keys(json!({ "redis": { "host": "a", "roles": roles } }));
    for expected in ["auth", "default used", "own +own:", "summer +s: -s:"] {
        assert!(written.iter().any(|keys| keys == expected), "{written:?}");
    }
}

#[test]
fn the_locks_of_vona_are_in_database_0_until_its_configuration_is_merged() {
    let app = json!({ "name": "shop", "framework": "vona" });
    let mut world = World::running(&json!({ "app": app, "redis": { "host": "a", "db": 3 } }));
    assert_eq!(world.active("redlock").unwrap(), "a/0");
    assert_eq!(world.active("cache").unwrap(), "a/3");

    world.edit_field("/app/configMerge", json!(true));
    assert_eq!(world.keys(), ["redlock +redlock_shop:"]);
    assert_eq!(world.open().to.server, "a:6379/3");
}

#[test]
fn a_register_is_named_after_its_clients_and_is_never_used_twice() {
    let mut world = World::running(&json!({}));
    let number = world.planned.switchovers.state.active["io"].number;
    let on_b = json!({ "io": { "host": "b" }, "limiter": { "host": "b" } });
    world.edit_field("/redis/roles", on_b.clone());
    let first = world.open().register.clone();
    assert_eq!(
        first,
        format!("io_shop:cabloy-agent:switchover:io@{number},limiter@{number}")
    );

    for roles in [json!({}), on_b] {
        world.roll();
        world.agents_see(committed);
        world.edit_field("/redis/roles", roles);
    }
    assert_ne!(world.open().register, first);
}

#[test]
fn another_edit_waits_for_the_withdrawal_or_the_commit() {
    for (has_committed, from) in [(false, "a:6379/0"), (true, "b:6379/0")] {
        let mut world = World::permitted();
        world.edit_field("/redis/host", json!("c"));
        // A late report of another incarnation says nothing about this permit.
        world.agents_see(|progress| progress.incarnation = Some("zero".into()));
        assert_eq!(world.open().stage, Stage::Withdrawing("one".into()));
        let borrowed: Vec<_> = world
            .planned
            .switchovers
            .borrowed
            .iter()
            .map(RedisClient::server)
            .collect();
        assert_eq!(borrowed, ["a:6379/0", "b:6379/0"]);

        world.agents_see(|progress| {
            if has_committed {
                committed(progress);
            } else {
                progress.void_permit = Some("one".into());
            }
        });
        let open = world.open();
        assert_eq!((&*open.from.server, &*open.to.server), (from, "c:6379/0"));
        assert_eq!(open.stage, Stage::Borrowing);
    }
}

#[test]
fn a_withdrawal_without_an_answer_ends_when_the_new_server_is_dead_or_abandoned() {
    for is_abandoned in [false, true] {
        let mut world = World::permitted();
        let dropped = world.open().register.clone();
        world.edit_field("/redis/host", json!("a"));
        world.agents_see(|progress| progress.new_server_outage = Some(outage(59)));
        if is_abandoned {
            world.abandoned.insert(("io".into(), world.open().id));
            world.reconcile();
        } else {
            assert_eq!(world.all_open().len(), 1);
            world.agents_see(|progress| progress.new_server_outage = Some(outage(60)));
        }
        assert_eq!(world.all_open(), []);
        assert_eq!(world.active("auth").unwrap(), "a/0");

        world.roll();
        world.reconcile();
        world.edit_field("/redis/host", json!("b"));
        assert_ne!(world.open().register, dropped, "it may hold a commit");
    }
}

#[test]
fn a_new_role_and_a_new_prefix_are_named_as_not_exact() {
    let mut world = World::running(&json!({}));
    let roles = json!({ "summer": { "host": "b" }, "io": { "keyPrefix": "ws:" } });
    world.edit_field("/redis/roles", roles);
    let inexact = [("io", Obstacle::OtherPrefix), ("summer", Obstacle::NewRole)]
        .map(|(role, obstacle)| (role.to_owned(), obstacle));
    assert_eq!(world.planned.switchovers.inexact, inexact.into());
}

#[test]
fn a_switchover_that_was_given_up_does_not_start_again_while_no_pod_restarts() {
    let mut world = World::running(&json!({ "rollout": { "onRedisChange": "Manual" } }));
    world.edit_field("/redis/roles", json!({ "io": { "host": "b" } }));
    world.agents_see(|progress| progress.obstacle = Some("no scripts".into()));
    world.reconcile();
    assert_eq!(world.all_open(), []);
    assert_eq!(world.moves("io"), ["a b rolling"]);
    assert_eq!(
        world.reasons(),
        ["CopyingKeys", "SwitchoverGivenUp", "CopyingKeys"]
    );
}

#[test]
fn a_finished_switchover_forgets_a_role_that_has_left_its_server() {
    let mut world = World::permitted();
    world.agents_see(committed);
    world.edit_field("/redis/roles", json!({ "auth": { "host": "c" } }));
    world.roll();
    world.agents_see(committed);
    let finished = &world.planned.switchovers.state.finished;
    assert!(!finished[0].roles.contains(&"auth".to_owned()));
    assert_eq!(finished[1].roles, ["auth"]);
}

#[test]
fn a_pod_with_other_settings_withdraws_the_permit_and_a_lost_one_does_not() {
    let mut world = World::permitted();
    let old = world
        .observed
        .config_maps
        .keys()
        .filter(|name| name.contains("-boot-"))
        .find(|name| Some(*name) != world.observed.pods[0].boot_config_map.as_ref());
    world.observed.pods.push(AgentPod {
        boot_config_map: old.cloned(),
        is_lost: true,
        ..AgentPod::default()
    });
    world.reconcile();
    assert_eq!(world.open().stage, Stage::Permitted("one".into()));
    world.observed.pods[1].is_lost = false;
    world.reconcile();
    assert_eq!(world.open().stage, Stage::Withdrawing("one".into()));
}

#[test]
fn a_revert_after_a_forced_commit_empties_nothing_while_old_pods_use_their_server() {
    let redis = json!({ "host": "a", "roles": { "auth": { "move": "Copy" } } });
    let mut world = World::running(&json!({ "redis": redis }));
    world.edit_field("/redis/host", json!("b"));
    world.start();
    world.agents_see(|progress| progress.commit = Some(Commit::default()));
    assert_eq!(world.reasons().last(), Some(&"MoveAbandoned"));
    assert_eq!(
        world.moves("auth"),
        [""; 0],
        "nothing waits for the dead server"
    );

    world.become_ready();
    world.edit_field("/redis/host", json!("a"));
    assert_eq!(world.all_open(), []);
    assert_eq!(world.inexact("auth"), Some(&Obstacle::NoActiveServer));
}

#[test]
fn an_edit_that_cannot_be_exact_names_the_reason_and_moves_as_before() {
    let generic = json!({ "app": { "name": "shop", "framework": "generic" } });
    let shared =
        json!({ "app": { "name": "shop", "framework": "cabloy4", "sharedWith": ["other"] } });
    let no_agents = json!({ "agent": { "enabled": false } });
    for (fields, obstacle) in [
        (generic, Obstacle::GenericApp),
        (shared, Obstacle::SharedKeys),
        (no_agents, Obstacle::NoAgents),
    ] {
        let mut world = World::running(&json!({}));
        let all = world.spec.as_object_mut().unwrap();
        all.extend(fields.as_object().unwrap().clone());
        world.edit_field("/redis/host", json!("b"));
        assert_eq!(world.all_open(), []);
        assert_eq!(world.active("redlock"), None);
        assert_eq!(world.inexact("redlock"), Some(&obstacle));
        if obstacle == Obstacle::SharedKeys {
            assert_eq!(world.moves("broadcast"), ["a b rolling"]);
        }
    }
}

#[test]
fn only_a_master_that_is_replaced_in_its_position_switches() {
    for (names, keys) in [
        (&["a", "d", "c"][..], &["redlock2 +redlock_shop:"][..]),
        (&["b", "c", "d"], &[]),
        (&["a"], &[]),
    ] {
        let mut world = World::running(&json!({ "redis": masters(&["a", "b", "c"]) }));
        world.edit_field("/redis", masters(names));
        assert_eq!(world.keys(), keys, "{names:?}");
        let obstacle = keys.is_empty().then_some(&Obstacle::OtherMasters);
        assert_eq!(world.inexact("redlock"), obstacle, "{names:?}");
        assert_eq!(world.active("auth").unwrap(), "main/0");
    }
}

#[test]
fn a_prefix_that_another_role_uses_on_the_new_server_is_never_emptied() {
    for (prefix, other) in [("cache_", "cache"), ("bull_shop:x", "queue")] {
        let roles = json!({ "auth": { "host": "b", "keyPrefix": prefix } });
        let mut world = World::running(&json!({ "redis": { "host": "a", "roles": roles } }));
        world.edit_field("/redis/roles/auth/host", json!("a"));
        assert_eq!(world.all_open(), []);
        let obstacle = Obstacle::SharedPrefix(other.into());
        assert_eq!(world.inexact("auth"), Some(&obstacle));
    }
}

#[test]
fn a_switchover_that_an_agent_finds_impossible_is_withdrawn_and_then_becomes_a_move() {
    let mut world = World::permitted();
    world.edit_field("/redis/roles", json!({ "auth": { "move": "Copy" } }));
    world.agents_see(|progress| progress.obstacle = Some("no scripts".into()));
    assert_eq!(world.open().stage, Stage::Withdrawing("one".into()));
    assert_eq!(world.active("auth").unwrap(), "a/0");

    world.agents_see(|progress| {
        progress.obstacle = Some("no scripts".into());
        progress.void_permit = Some("one".into());
    });
    assert_eq!((world.all_open(), world.active("auth")), (&[][..], None));
    assert!(world.reasons().contains(&"SwitchoverGivenUp"));
    world.reconcile();
    assert_eq!(world.moves("auth").len(), 1);
}

#[test]
fn no_server_is_active_before_a_pod_has_worked_with_it() {
    let mut world = World::with(json!({ "redis": { "host": "typo" } }));
    world.observed.pods[0].was_ready = false;
    world.edit_field("/redis/host", json!("a"));
    assert_eq!((world.all_open(), world.active("auth")), (&[][..], None));
    world.roll();
    world.reconcile();
    assert_eq!(world.active("auth"), None, "its keys still move");
    world.old_server_is_lost_in(0);
    world.reconcile();
    assert_eq!(world.active("auth").unwrap(), "a/0");
}

#[test]
fn the_app_gets_the_secret_of_the_server_that_it_borrows() {
    let redis = |host: &str| {
        let secret = json!({ "name": host, "key": "password" });
        json!({ "host": host, "passwordSecretRef": secret })
    };
    let mut world = World::running(&json!({ "redis": redis("a") }));
    world.edit_field("/redis", redis("b"));
    let live = world.observed.workloads.values().flatten().next().unwrap();
    let boot = &world.observed.config_maps[live.boot().unwrap()];
    let fields = crate::InjectedFields::read(boot).unwrap();
    let mounts = fields.0["spec"]["containers"][0]["volumeMounts"].to_string();
    for folder in ["/etc/cabloy/config", "/etc/cabloy/former-secrets"] {
        assert!(mounts.contains(folder), "{mounts}");
    }
    let password = world.open().from.client.password.as_ref().unwrap();
    assert_eq!(password.file, "/etc/cabloy/former-secrets/a/password");
}

#[test]
fn roles_of_vona_that_return_to_one_connection_leave_no_data_behind() {
    let redis = json!({ "host": "a", "roles": { "queue": { "host": "q" } } });
    let mut world = World::running(&json!({ "app": { "framework": "vona" }, "redis": redis }));
    world.edit_field("/redis", json!({ "host": "b" }));
    assert_eq!(world.moves("default"), ["q b rolling"]);
    assert_eq!(world.planned.former, []);
}

#[test]
fn messages_name_the_roles_that_the_only_connection_of_vona_serves() {
    let app = json!({ "name": "shop", "framework": "vona" });
    let mut world = World::running(&json!({ "app": app }));
    world.edit_field("/redis/host", json!("b"));
    assert_eq!(world.planned.former, []);
    world.roll();
    world.reconcile();
    world.agents_see(|_| {});
    world.agents_see(committed);
    world.report();
    world.reconcile();

    let summary = world.planned.switchovers.state.finished[0].summary();
    assert!(summary.contains("cache, "), "{summary:?}");
    assert_eq!(world.job_reasons(), ["MovingJobs", "JobsMoved"]);
    for notice in &world.notices {
        assert!(!notice.note.contains("role default"), "{notice:?}");
    }
}

#[test]
fn the_event_of_a_switchover_names_no_key() {
    let mut world = World::permitted();
    world.agents_see(|progress| {
        committed(progress);
        progress.commit.as_mut().unwrap().incomplete = vec!["cart:mei".into()];
    });
    let event = world.notices.last().unwrap();
    assert!(event.note.ends_with("are: (see the status)"), "{event:?}");
    let summary = world.planned.switchovers.state.finished[0].summary();
    assert!(summary.ends_with("as they are: cart:mei"), "{summary:?}");
}
