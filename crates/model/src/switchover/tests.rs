use serde_json::Value;

use super::*;

fn client(mut fields: Value, db: u32) -> RedisClient {
    fields["db"] = json!(db);
    fields["port"] = json!(6379);
    serde_json::from_value(fields).unwrap()
}

fn switched(name: &str, role: &str) -> SwitchedClient {
    serde_json::from_value(json!({"name": name, "role": role, "copiesChanges": true})).unwrap()
}

fn summary(commit: Value) -> String {
    let finished = FinishedSwitchover {
        roles: vec!["auth".into(), "io".into()],
        shown_as: Vec::new(),
        from: "old".into(),
        to: "new".into(),
        at: Timestamp::UNIX_EPOCH,
        commit: serde_json::from_value(commit).unwrap(),
    };
    finished.summary().to_string()
}

#[test]
fn an_edit_waits_for_an_old_server_that_refuses_as_long_as_the_refusal_may_pass() {
    for (kind, seconds) in [
        (ProblemKind::OutOfMemory, Some(0)),
        (ProblemKind::WrongPassword, Some(10)),
        (ProblemKind::ReadOnlyMaster, Some(30)),
        (ProblemKind::Loading, None),
    ] {
        let expected = seconds.map(SignedDuration::from_secs);
        assert_eq!(refusal_timeout(kind), expected, "{kind}");
    }
}

#[test]
fn a_refusal_names_the_server_and_the_cause() {
    for (kind, cause) in [
        (ProblemKind::OutOfMemory, "it is full"),
        (ProblemKind::MissingSecret, "its Secret is gone"),
        (ProblemKind::WrongPassword, "error of Redis"),
    ] {
        assert_eq!(
            describe_refusal("old", kind, "error of Redis"),
            format!("new pods cannot use old: {cause}")
        );
    }
}

#[test]
fn the_login_belongs_to_a_location_and_the_prefix_does_not() {
    let location = |fields| Location::of(&client(fields, 2));
    let plain = location(json!({"host": "a"}));
    assert_eq!(plain.server, "a:6379/2");
    assert_eq!(location(json!({"host": "a", "keyPrefix": "io:"})), plain);
    assert_ne!(location(json!({"host": "a", "username": "b"})).id, plain.id);
}

#[test]
fn the_first_database_of_a_server_in_a_secret_ignores_the_one_in_its_url() {
    for (host, is_in_secret) in [(json!("a"), false), (json!({"$file": "/s/a/url"}), true)] {
        let client = |db| client(json!({"host": host}), db);
        let first = Location::in_first_database(&client(2));
        assert_eq!((first.client.db, first.ignores_url_db), (0, is_in_secret));
        assert_eq!(first.id != Location::of(&client(0)).id, is_in_secret);
    }
}

#[test]
fn a_switchover_lists_each_role_of_its_clients_once() {
    let location = Location::of(&client(json!({"host": "a"}), 0));
    let clients = [
        switched("redlock", "redlock"),
        switched("io", "io"),
        switched("redlock2", "redlock"),
    ];
    let json = json!({
        "id": 1, "register": "", "from": location, "to": location, "clients": clients,
        "stage": Stage::Borrowing,
    });
    let switchover: Switchover = serde_json::from_value(json).unwrap();
    assert_eq!(switchover.roles(), ["io", "redlock"]);
    assert!(switchover.has_client("redlock2"));
    assert!(!switchover.has_client("cache"));
}

#[test]
fn the_name_of_a_client_decides_what_it_stores_but_each_master_has_locks() {
    let contents = |name, role| switched(name, role).contents(Framework::Vona);
    assert_eq!(contents("redlock2", "redlock"), RoleContents::Locks);
    assert_eq!(contents("cache", "default"), RoleContents::SignIns);
}

#[test]
fn an_agent_may_still_commit_while_its_permit_is_being_withdrawn() {
    for (stage, permit) in [
        (Stage::Borrowing, None),
        (Stage::Announced, None),
        (Stage::Permitted("a".into()), Some("a")),
        (Stage::Forced("a".into()), Some("a")),
        (Stage::Withdrawing("a".into()), Some("a")),
    ] {
        assert_eq!(stage.permit(), permit, "{stage:?}");
    }
}

#[test]
fn the_summary_says_whether_the_keys_were_copied() {
    assert_eq!(
        summary(json!({"pauseMs": 40, "copied": 7})),
        "role auth, io: all pods switched from old to new in a pause of 40 ms, with 7 copied keys"
    );
    assert_eq!(
        summary(json!({})),
        "role auth, io: the app has switched to new without the keys on old, because that server \
         did not answer or was abandoned"
    );
}

#[test]
fn the_summary_adds_what_happened_to_keys_on_the_new_server() {
    for (commit, addition) in [
        (
            json!({"kept": ["a:", "b:"], "existing": 3}),
            "3 keys a:*, b:* on new were there before, and were kept unless the copy overwrote them",
        ),
        (
            json!({"kept": ["a:"]}),
            "the keys a:* on new were kept, because old had none",
        ),
        (
            json!({"incomplete": ["a", "b"]}),
            "new could not take some keys as they are: a, b",
        ),
        (json!({"deleted": 2}), "2 outdated keys were deleted on new"),
        (
            json!({"emptied": 2}),
            "2 keys of caches were deleted on new",
        ),
    ] {
        assert_eq!(
            summary(commit),
            format!("{}; {addition}", summary(json!({})))
        );
    }
}
