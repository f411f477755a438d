//! Tests of which keys an edit without a switchover copies, and which its test asks for.

use super::*;

fn app(framework: &str, roles: &Value) -> World {
    let app = json!({ "name": "shop", "framework": framework, "sharedWith": ["other"] });
    World::running(&json!({ "app": app, "redis": { "host": "a", "roles": roles } }))
}

impl World {
    /// Returns each move of keys with its prefixes: `+` is copied, `-` is emptied, and `!` is other data.
    pub(super) fn moved_keys(&self) -> Vec<String> {
        let describe = |open: &RoleMove| {
            let mut words = vec![open.role.clone()];
            for (sign, prefixes) in [
                ('+', &open.copied_prefixes()),
                ('-', &open.emptied),
                ('!', &open.other_prefixes),
            ] {
                words.extend(prefixes.iter().map(|prefix| format!("{sign}{prefix}")));
            }
            words.join(" ")
        };
        let open = self.planned.open.iter();
        open.filter(|open| matches!(open.data, MovedData::Keys { .. }))
            .map(describe)
            .collect()
    }

    fn end_of(&self, role: &str) -> Option<MoveEnd> {
        let mut former = self.planned.former.iter();
        Some(former.find(|server| server.role == role)?.end)
    }
}

#[test]
fn an_edit_without_a_switchover_copies_each_known_prefix_and_empties_the_caches() {
    let sessions = json!({ "auth": { "keyPrefix": "sess:" }, "carts": {} });
    let written =
        json!({ "auth": { "move": "None" }, "io": { "host": "c" }, "summer": { "move": "Copy" } });
    for (framework, roles, expected) in [
        ("generic", sessions, &["auth +sess:"][..]),
        (
            "cabloy4",
            json!({}),
            &[
                "auth +auth_shop:",
                "cache +cache_shop:",
                "default -summer_shop:",
                "io +io_shop:",
            ],
        ),
        (
            "cabloy4",
            written,
            &["cache +cache_shop:", "summer +summer_shop: -summer_shop:"],
        ),
        (
            "vona",
            json!({}),
            &[
                "default +cache_shop: +default_shop: +io_shop: +worker_shop: -model_shop: -summer_shop:",
            ],
        ),
    ] {
        let mut world = app(framework, &roles);
        world.edit_field("/redis/host", json!("b"));
        assert_eq!(world.moved_keys(), expected, "{framework} {roles}");
        world.roll();
        world.reconcile();
        assert_eq!(world.moved_keys(), expected, "after the rollout");
    }
}

#[test]
fn a_cache_is_not_emptied_if_another_role_uses_its_prefix_there() {
    for (host, expected) in [("b", &[][..]), ("c", &["summer -app:"])] {
        let shared = |host| json!({ "host": host, "keyPrefix": "app:" });
        let roles = json!({ "auth": shared("b"), "summer": shared("a") });
        let mut world = app("cabloy4", &roles);
        world.edit_field("/redis/roles/summer/host", json!(host));
        assert_eq!(world.moved_keys(), expected);
    }
}

#[test]
fn a_move_knows_the_jobs_and_the_roles_that_share_its_prefix() {
    let roles = json!({
        "auth": { "keyPrefix": "app:" },
        "carts": { "keyPrefix": "app:carts:", "move": "None" },
        "there": { "keyPrefix": "app", "host": "b" },
        "elsewhere": { "keyPrefix": "a", "host": "c" },
    });
    let mut world = app("generic", &roles);
    world.edit_field("/queues", json!({ "prefix": "app:bull" }));
    world.edit_field("/redis/host", json!("b"));
    assert_eq!(
        world.moved_keys(),
        ["auth +app: !app:carts: !app !app:bull:"]
    );
}

#[test]
fn keys_stay_behind_if_their_prefix_is_unknown_or_changes() {
    let roles = json!({ "auth": {}, "carts": {}, "io": { "keyPrefix": "old:" } });
    let mut world = app("generic", &roles);
    let roles =
        json!({ "auth": { "keyPrefix": "sess:" }, "carts": {}, "io": { "keyPrefix": "new:" } });
    world.edit_field("/redis", json!({ "host": "b", "roles": roles }));
    assert_eq!(world.moved_keys(), ["auth +sess:"]);
    assert_eq!(world.end_of("carts"), Some(MoveEnd::NotWanted));
}

#[test]
fn jobs_that_move_later_do_not_hide_that_the_keys_of_their_role_have_stayed() {
    let mut world = app("vona", &json!({}));
    world.edit_field("/redis/host", json!("b"));
    world.roll();
    let mut open = world.planned.open.iter();
    let keys = open.find(|open| open.is_optional).unwrap();
    world.abandoned.insert((keys.role.clone(), keys.id));
    world.reconcile();
    world.report();
    world.reconcile();
    assert_eq!(world.planned.open, []);
    assert_eq!(world.end_of("default"), Some(MoveEnd::Abandoned));
}

#[test]
fn the_test_of_an_edit_asks_for_the_keys_and_jobs_that_come_to_another_database() {
    let none = json!({ "move": "None" });
    let stay = json!({ "host": "b", "roles": { "auth": none, "queue": none } });
    for (framework, redis, expected) in [
        (
            "cabloy4",
            json!({ "host": "b" }),
            "auth_shop: summer_shop: cache_shop: io_shop: bull_shop:queue:",
        ),
        ("cabloy4", stay, "summer_shop: cache_shop: io_shop:"),
        ("cabloy4", json!({ "host": "a", "tls": {} }), ""),
        (
            "vona",
            json!({ "host": "b" }),
            "cache_shop: default_shop: io_shop: model_shop: summer_shop: worker_shop: bull_shop:queue:",
        ),
    ] {
        let app = json!({ "name": "shop", "framework": framework });
        let mut world = World::running(&json!({ "app": app })).with_tests();
        world.edit_field("/redis", redis);
        let entries = &world.observed.agent_file.as_ref().unwrap().unverified;
        assert_ne!(entries.as_slice(), []);
        let incoming: Vec<_> = entries.iter().flat_map(|entry| &entry.incoming).collect();
        let prefixes: Vec<_> = incoming.iter().map(|keys| keys.prefix.as_str()).collect();
        assert_eq!(prefixes.join(" "), expected);
        assert!(incoming.iter().all(|keys| keys.from.server() == "a:6379/0"));
    }
}

#[test]
fn the_old_server_is_called_needless_only_if_no_wanted_keys_stay_there() {
    for (default, read, is_needless) in [
        (json!({}), "auth", false),
        (json!({ "move": "None" }), "auth", true),
        (json!({ "move": "None" }), "other", false),
    ] {
        let roles = json!({ "auth": { "keyPrefix": "sess:" }, "default": default, "redlock": { "host": "c" } });
        let mut world = app("generic", &roles);
        world.read(read, &["host"]);
        world.edit_field("/redis/host", json!("b"));
        world.roll();
        for _ in 0..3 {
            world.reconcile();
            world.report();
        }
        let note = &world.notices.last().unwrap().note;
        assert_eq!(note.contains("does not need"), is_needless, "{note}");
    }
}
