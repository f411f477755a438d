//! Tests of edits of a generic app that takes its variables from the `ConfigMaps` of its roles.

use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::agent_status::ConnectionTest;

use super::*;
use crate::build::Prepared;

/// What a search finds on an old server.
#[derive(Clone, Copy, Debug)]
enum Found {
    Keys,
    Nothing,
    Silence,
}

fn app(redis: &Value) -> World {
    let app = json!({ "framework": "generic" });
    let spec = json!({ "app": app, "redis": redis, "queues": { "prefix": "bull" } });
    let mut world = World::running(&spec);
    // This records the settings as applied.
    world.tests_edits = true;
    world.reconcile();
    world.tests_edits = false;
    world
}

fn in_secret() -> Value {
    json!({ "secretRef": { "name": "redis", "keys": { "url": "url" } } })
}

impl World {
    /// Lets the manifest read these keys of a role.
    pub(super) fn read(&mut self, role: &str, keys: &[&str]) {
        let variable = |key| {
            let source = json!({ "name": format!("mall-redis-{role}"), "key": key });
            json!({ "name": key, "valueFrom": { "configMapKeyRef": source } })
        };
        let live = self.observed.workloads.values_mut().flatten().next();
        let env = keys.iter().map(variable).collect();
        live.unwrap().0["spec"]["template"]["spec"]["containers"][0]["env"] = env;
    }

    fn key(&self, role: &str, key: &str) -> Option<&str> {
        let data = &self.observed.config_maps[&format!("mall-redis-{role}")].data;
        data.as_ref()?.get(key).map(String::as_str)
    }

    fn built(&self) -> Result<Prepared, String> {
        build(&sound(&self.spec), &self.observed, &settings()).map_err(|error| error.to_string())
    }

    /// Edits Redis, and lets an agent pass the new connections. Returns the roles about which the operator asks.
    fn edit_and_search(&mut self, redis: &Value, found: Found) -> Vec<String> {
        self.tests_edits = true;
        self.spec["redis"] = redis.clone();
        for _ in 0..3 {
            let mut status = AgentStatus::default();
            status.config.hash = Some("loaded".to_owned());
            for entry in &self.observed.agent_file.as_ref().unwrap().unverified {
                let mut test = ConnectionTest::default();
                match entry.search.as_ref().map(|_| found) {
                    Some(Found::Nothing) => test.is_empty = true,
                    Some(Found::Silence) => {
                        test.error = Some(Problem {
                            reason: ProblemKind::Timeout,
                            message: "no answer".into(),
                            path: None,
                        });
                    }
                    Some(Found::Keys) | None => {}
                }
                status.connection_tests.insert(entry.connection.id(), test);
            }
            let pod = self.observed.pods[0].uid.clone();
            self.observed.reports = [(pod, PollResult::Answered(Arc::new(status)))].into();
            self.reconcile();
        }
        self.undecided()
    }

    fn undecided(&self) -> Vec<String> {
        let state = &self.observed.agent_file.as_ref().unwrap().operator_state;
        let tests = state.redis.test.iter();
        tests
            .flat_map(|test| test.undecided.keys().cloned())
            .collect()
    }
}

#[test]
fn a_config_map_has_only_the_keys_that_the_operator_knows() {
    let world = app(&json!({ "host": "a", "db": 2 }));
    let keys = ["host", "port", "db"].map(|key| world.key("queue", key));
    assert_eq!(keys, [Some("a"), Some("6379"), Some("2")]);

    let mut redis = in_secret();
    redis["roles"] = json!({ "session": { "db": 3 } });
    let world = app(&redis);
    assert_eq!(["host", "db"].map(|key| world.key("queue", key)), [None; 2]);
    assert_eq!(world.key("session", "db"), Some("3"));
}

#[test]
fn the_config_maps_wait_with_the_pods() {
    let mut world = app(&json!({ "host": "a", "roles": { "cache": { "host": "c" } } }));
    world.spec["rollout"] = json!({ "onRedisChange": "Manual" });
    world.edit_field(
        "/redis",
        json!({ "host": "b", "roles": { "session": { "host": "s" } } }),
    );
    let hosts = |world: &World| {
        let roles = ["default", "queue", "session", "cache"];
        roles.map(|role| world.key(role, "host").unwrap()).concat()
    };
    assert_eq!(hosts(&world), "aaac");
    assert!(
        !world
            .key("default", "client.json")
            .unwrap()
            .contains("\"b\"")
    );

    world.edit_field("/rollout/onRedisChange", json!("Restart"));
    assert_eq!(hosts(&world), "bbsb");
}

#[test]
fn the_config_map_of_a_removed_role_follows_default_while_a_workload_names_it() {
    let mut world = app(&json!({ "host": "a", "roles": { "cacheA": { "host": "c" } } }));
    world.read("cachea", &["host"]);
    for host in ["a", "b"] {
        world.edit_field("/redis", json!({ "host": host }));
        assert_eq!(world.key("cachea", "host"), Some(host));
    }
    let is_unneeded = |world: &World| {
        let unneeded = world.built().unwrap().unneeded;
        unneeded.contains(&"mall-redis-cachea".to_owned())
    };
    assert!(!is_unneeded(&world));
    world.read("default", &["host"]);
    assert!(is_unneeded(&world));
}

#[test]
fn an_edit_that_drops_a_named_key_is_refused_until_the_manifest_lets_go() {
    for key in ["host", "port", "db"] {
        let mut world = app(&json!({ "host": "a" }));
        world.read("queue", &[key]);
        world.spec["redis"] = in_secret();
        let error = world.built().unwrap_err();
        let cause =
            format!("mall-redis-queue would lose its key {key}, and no pod of Deployment web");
        assert!(error.contains(&cause), "{error}");

        world.read("queue", &[]);
        world.reconcile();
        assert_eq!(world.key("queue", key), None);
    }
}

#[test]
fn a_stored_guess_of_the_database_stays_with_a_warning_while_it_is_named() {
    let mut world = app(&in_secret());
    world.read("default", &["db"]);
    let stored = world.observed.config_maps.get_mut("mall-redis-default");
    let data = stored.unwrap().data.as_mut().unwrap();
    data.insert("db".into(), "0".into());
    world.reconcile();
    assert_eq!(world.key("default", "db"), Some("0"));
    let warnings = world.built().unwrap().warnings.concat();
    assert!(warnings.contains("may be wrong"), "{warnings}");

    world.spec["redis"]["secretRef"]["name"] = json!("other");
    assert!(world.built().unwrap_err().contains("its key db"));

    world.read("default", &[]);
    world.reconcile();
    assert_eq!(world.key("default", "db"), None);
}

#[test]
fn a_manifest_proves_a_move_only_if_it_reads_all_that_changes() {
    let own = |role: Value| json!({ "host": "a", "roles": { "queue": role } });
    for (role, keys, redis, expected) in [
        ("queue", &["host"][..], own(json!({ "host": "b" })), true),
        ("queue", &["host"], own(json!({ "db": 1 })), false),
        (
            "queue",
            &["host"],
            own(json!({ "host": "b", "port": 1 })),
            false,
        ),
        ("queue", &["db"], own(json!({ "db": 1 })), true),
        ("queue", &["client.json"], own(json!({ "db": 1 })), true),
        ("queue", &[], own(json!({ "host": "b" })), false),
        ("default", &["host"], own(json!({ "host": "b" })), false),
        ("default", &["host"], json!({ "host": "b" }), true),
        ("queue", &["host"], json!({ "host": "b" }), true),
    ] {
        let mut world = app(&json!({ "host": "a" }));
        world.read(role, keys);
        world.edit_field("/redis", redis.clone());
        let case = format!("{role} {keys:?} {redis}");
        assert_eq!(world.planned.open[0].is_followed, expected, "{case}");
        let warned = unfollowed_roles(&sound(&world.spec), &world.observed);
        assert_eq!(warned.is_empty(), expected, "{case}");
    }
}

#[test]
fn a_copy_waits_for_the_pods_from_before_the_manifest_that_follows() {
    let with = |host| json!({ "host": host, "roles": { "default": { "move": "Copy" } } });
    let mut world = app(&with("a"));
    world.edit_field("/redis", with("b"));
    world.start();
    world.become_ready();
    world.stop_oldest();
    let copy = |world: &mut World| {
        world.reconcile();
        let mut open = world.planned.open.iter();
        let copy = open.find(|open| open.copies_database()).unwrap();
        (copy.is_followed, copy.rolling)
    };
    assert_eq!(copy(&mut world), (false, false));

    world.read("default", &["host"]);
    let revision = |number: u64| crate::observed::ObservedRevision {
        hash: number.to_string(),
        number,
        ..Default::default()
    };
    world.observed.revisions = vec![revision(1), revision(2)];
    world.observed.pods[0].revision = "1".to_owned();
    assert_eq!(copy(&mut world), (true, true));
    world.observed.pods[0].revision = "2".to_owned();
    assert_eq!(copy(&mut world), (true, false));
}

#[test]
fn a_helper_in_the_pod_proves_nothing() {
    let source = json!({ "name": "mall-redis-queue", "key": "host" });
    let env = json!([{ "name": "HOST", "valueFrom": { "configMapKeyRef": source } }]);
    let app_container = json!({ "name": "app", "image": "shop" });
    let beside = |image| json!([app_container, { "name": "other", "image": image, "env": env }]);
    let env_from = json!([{ "name": "app", "envFrom": [{ "configMapRef": source }] }]);
    for (pod, expected) in [
        (json!({ "containers": beside("shop") }), true),
        (json!({ "containers": beside("exporter") }), false),
        (
            json!({ "containers": [app_container], "initContainers": beside("shop") }),
            false,
        ),
        (json!({ "containers": env_from }), false),
    ] {
        let mut world = app(&json!({ "host": "a" }));
        let live = world.observed.workloads.values_mut().flatten().next();
        live.unwrap().0["spec"]["template"]["spec"] = pod.clone();
        world.edit_field("/redis/host", json!("b"));
        assert_eq!(world.planned.open[0].is_followed, expected, "{pod}");
    }
}

#[test]
fn an_edit_asks_only_about_keys_that_would_stay_behind() {
    let role = |name: &str, mut role: Value| {
        role["host"] = json!("b");
        json!({ "host": "a", "roles": { name: role } })
    };
    let both = json!({ "host": "b", "roles": { "session": { "move": "Copy" } } });
    for (redis, found, expected) in [
        (role("session", json!({})), Found::Keys, &["session"][..]),
        (json!({ "host": "b" }), Found::Keys, &["default"]),
        (role("session", json!({})), Found::Nothing, &[]),
        (role("session", json!({})), Found::Silence, &[]),
        (role("session", json!({ "move": "None" })), Found::Keys, &[]),
        (role("session", json!({ "move": "Copy" })), Found::Keys, &[]),
        (
            role("session", json!({ "keyPrefix": "s:" })),
            Found::Keys,
            &[],
        ),
        (role("queue", json!({})), Found::Keys, &[]),
        (role("cache", json!({})), Found::Keys, &[]),
        (role("limiter", json!({})), Found::Keys, &[]),
        (both, Found::Keys, &[]),
    ] {
        let mut world = app(&json!({ "host": "a" }));
        assert_eq!(world.edit_and_search(&redis, found), expected, "{redis}");
        let live = world.observed.workloads.values().flatten().next().unwrap();
        let is_held = live.boot() == world.observed.pods[0].boot_config_map.as_deref();
        assert_eq!(is_held, !expected.is_empty(), "{redis}");
    }
}

#[test]
fn a_question_outlasts_the_silence_of_the_agents_and_ends_with_its_answer() {
    let mut world = app(&json!({ "host": "a" }));
    world.edit_and_search(&json!({ "host": "b" }), Found::Keys);
    world.observed.reports.clear();
    world.observed.at += SignedDuration::from_hours(1);
    world.reconcile();
    assert_eq!(world.undecided(), ["default"]);
    assert_eq!(world.key("default", "host"), Some("a"));
    let tested = &world.observed.agent_file.as_ref().unwrap().unverified;
    let mut incoming = tested.iter().flat_map(|entry| &entry.incoming);
    assert!(incoming.any(|keys| keys.prefix.is_empty()));

    let answer = json!({ "host": "b", "roles": { "default": { "move": "Copy" } } });
    assert_eq!(world.edit_and_search(&answer, Found::Keys), [""; 0]);
    assert_eq!(world.moved_keys(), ["default + !bull: !cabloy:"]);
    assert_eq!(world.key("default", "host"), Some("b"));
}

#[test]
fn a_question_outlasts_another_target_during_an_outage_of_the_old_server() {
    let mut world = app(&json!({ "host": "a" }));
    world.edit_and_search(&json!({ "host": "b" }), Found::Keys);
    let asked = world.edit_and_search(&json!({ "host": "c" }), Found::Silence);
    assert_eq!(asked, ["default"]);
    assert_eq!(world.key("default", "host"), Some("a"));
}

#[test]
fn a_question_outlasts_an_outage_of_the_old_server_and_ends_when_that_is_empty() {
    let mut world = app(&json!({ "host": "a" }));
    let redis = json!({ "host": "b" });
    for (found, expected) in [
        (Found::Keys, &["default"][..]),
        (Found::Silence, &["default"]),
        (Found::Nothing, &[]),
    ] {
        assert_eq!(world.edit_and_search(&redis, found), expected, "{found:?}");
    }
}

#[test]
fn role_queue_without_a_prefix_asks_about_its_keys_and_never_counts_as_verified() {
    let with = |queue: Value| json!({ "host": "a", "roles": { "queue": queue } });
    for (queue, found, expected) in [
        (json!({ "host": "b" }), Found::Keys, &["queue"][..]),
        (json!({ "host": "b", "move": "None" }), Found::Keys, &[]),
        (json!({ "host": "b" }), Found::Nothing, &[]),
        (json!({ "host": "b" }), Found::Silence, &[]),
    ] {
        let spec = json!({ "app": { "framework": "generic" }, "redis": with(json!({})) });
        let mut world = World::running(&spec);
        world.tests_edits = true;
        world.reconcile();
        let redis = with(queue);
        assert_eq!(world.edit_and_search(&redis, found), expected, "{redis}");
        if expected.is_empty() {
            world.roll();
            world.reconcile();
            world.report();
            world.reconcile();
            let ends: Vec<_> = world.planned.former.iter().map(|left| left.end).collect();
            assert_eq!(ends, [MoveEnd::NotWanted], "{redis}");
        }
    }
}

#[test]
fn a_second_edit_passes_the_keys_on_until_the_server_in_between_is_given_up() {
    let with =
        |host| json!({ "host": "a", "roles": { "tags": { "host": host, "keyPrefix": "t:" } } });
    let mut world = app(&with("a"));
    world.edit_field("/redis", with("b"));
    world.roll();
    world.edit_field("/redis", with("c"));
    world.roll();
    world.reconcile();
    assert_eq!(world.moves("tags"), ["a b", "b c rolling"]);

    let open = &world.planned.open;
    world.abandoned = [("tags".to_owned(), open[1].id)].into();
    world.reconcile();
    assert_eq!(world.moves("tags"), ["a c"]);
}

#[test]
fn a_return_to_the_start_of_unfinished_copies_goes_back_along_them() {
    let with =
        |host| json!({ "host": "a", "roles": { "tags": { "host": host, "keyPrefix": "t:" } } });
    let mut world = app(&with("a"));
    for host in ["b", "c", "a"] {
        world.edit_field("/redis", with(host));
        world.roll();
    }
    world.reconcile();
    assert_eq!(world.moves("tags"), ["b a rolling", "c b"]);
}

#[test]
fn a_shared_database_is_copied_once_and_listed_with_the_other_moves() {
    let copy = json!({ "move": "Copy" });
    let roles = json!({ "carts": copy, "session": copy, "tags": { "keyPrefix": "tag:" } });
    let mut world = app(&json!({ "host": "a", "roles": roles }));
    world.edit_field("/redis/host", json!("b"));
    let expected = ["carts + !tag: !bull: !cabloy:", "tags +tag:"];
    assert_eq!(world.moved_keys(), expected);
    assert_eq!(world.planned.former, []);

    let text = &world.observed.config_maps["mall-agent"]
        .data
        .as_ref()
        .unwrap()["leader.json"];
    let file: Value = serde_json::from_str(text).unwrap();
    assert!(file["moves"].to_string().contains("carts"), "{text}");
    world.roll();
    world.reconcile();
    assert_eq!(world.moved_keys(), expected);
}

#[test]
fn the_keys_of_a_removed_role_return_if_it_had_copy() {
    let with = |role: Value| app(&json!({ "host": "a", "roles": { "session": role } }));
    let reverted = json!({ "host": "a" });
    let mut world = with(json!({ "host": "b" }));
    assert_eq!(world.edit_and_search(&reverted, Found::Keys), ["session"]);

    let mut world = with(json!({ "host": "b", "move": "Copy" }));
    assert_eq!(world.edit_and_search(&reverted, Found::Keys), [""; 0]);
    world.roll();
    world.reconcile();
    assert_eq!(world.moves("session"), ["b a"]);
}

#[test]
fn the_queues_that_a_search_has_found_stay_on_record() {
    let mut world = app(&json!({ "host": "a" }));
    world.edit_field("/redis/roles", json!({ "queue": { "host": "b" } }));
    world.roll();
    world.reconcile();
    world.details.as_mut().unwrap().other_queues = ["Events:events".to_owned()].into();
    world.report();
    world.reconcile();
    world.observed.reports.clear();
    world.reconcile();
    assert!(
        world.planned.former[0]
            .other_queues
            .contains("Events:events")
    );
    let notice = world.notices.last().unwrap();
    assert!(notice.is_warning && notice.note.ends_with("Events:events"));
}
