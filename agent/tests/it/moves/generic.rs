//! A generic app: the proof that it has moved, keys without a prefix, and queues that its resource does not name.

use cabloy_model::problem::ProblemKind;
use cabloy_model::redis_edit::RoleConnection;
use cabloy_model::reports::agent_status::ConnectionTest;
use cabloy_model::role_move::Doubt;
use cabloy_testkit::{proxy::Proxy, release::Release, require};

use super::wrong_edits::install;
use super::*;
use crate::harness::Pod;

fn set(server: &Redis, key: &str, value: &str) {
    let () = server.run(&["SET", key, value]);
}

fn keys(server: &Redis) -> Vec<String> {
    let mut keys: Vec<String> = server.run(&["KEYS", "*"]);
    keys.retain(|key| !key.contains("cabloy-agent:"));
    keys.sort();
    keys
}

/// Adds a queue whose only job is in this state, as Bull writes it. That has no key `meta`.
fn add_queue(server: &Redis, queue: &str, state: &str) {
    set(server, &format!("{queue}:id"), "1");
    set(server, &format!("{queue}:stalled-check"), "1");
    let _: u8 = server.run(&["HSET", &format!("{queue}:1"), "data", "{}"]);
    let _: u8 = server.run(&["ZADD", &format!("{queue}:{state}"), "1", "1"]);
}

fn edit_move(world: &World, field: &str, value: &Value) {
    let files = &world.stage.files;
    files.edit(|file| file["moves"][0][field] = value.clone());
}

/// Returns a move of one job that waits, because no worker is connected anywhere.
async fn waiting_move() -> (World, Agent) {
    let world = World::new("generic", jobs());
    let mut app = App::start("vona", &world.old).await;
    app.tell(json!({"add": ["later", {"delay": 3_600_000}]}))
        .await;
    drop(app);
    install(&world.stage, "own", &world.new);
    world.edit(false);
    let agent = world.stage.agent("a").start();
    let progress = refused(&agent, "nothing shows that the app").await;
    assert_eq!(progress.moved, 0);
    assert_eq!(progress.details.unwrap().doubt, Some(Doubt::NotFollowed));
    (world, agent)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_worker_on_the_new_server_proves_that_the_app_has_moved() {
    let (world, agent) = waiting_move().await;
    let _app = App::start("vona", &world.new).await;
    assert_eq!(world.done(&agent).await.moved, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_manifest_or_a_confirmation_proves_it_unless_a_worker_is_on_the_old_server() {
    for (field, value) in [
        ("isFollowed", json!(true)),
        ("ownership", json!("Confirmed")),
    ] {
        let (world, agent) = waiting_move().await;
        let app = App::start("vona", &world.old).await;
        refused(&agent, "still take jobs").await;
        agent.kill();
        edit_move(&world, field, &value);
        let agent = world.stage.agent("b").start();
        let is_new = |error: &String| error.starts_with("workers still take jobs");
        let progress = reported(&agent, |report| {
            report.done || report.error.as_ref().is_some_and(is_new)
        })
        .await;
        assert_eq!(progress.moved, 0, "{field}");
        drop(app);
        assert_eq!(world.done(&agent).await.moved, 1, "{field}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn without_jobs_nothing_waits_and_the_open_jobs_of_other_prefixes_are_named() {
    let world = World::new("generic", jobs());
    add_queue(&world.old, "Events:bus:orders", "delayed");
    add_queue(&world.old, "bull:finished", "completed");
    set(&world.old, "user:1:id", "1");
    set(&world.old, "user:1:active", "yes");
    install(&world.stage, "own", &world.new);
    world.edit(false);
    let agent = world.stage.agent("a").start();
    let details = world.done(&agent).await.details.unwrap();
    assert_eq!(Vec::from_iter(details.other_queues), ["Events:bus:orders"]);
}

fn database_copy() -> World {
    World::new("generic", json!({"keys": {"patterns": ["*"]}}))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_continues_until_a_manifest_or_a_confirmation_proves_that_the_app_has_moved() {
    for (field, value) in [
        ("isFollowed", json!(true)),
        ("ownership", json!("Confirmed")),
    ] {
        let world = database_copy();
        set(&world.old, "sess:ann", "1");
        install(&world.stage, "own", &world.new);
        world.edit(false);
        let agent = world.stage.agent("a").start();
        let progress = refused(&agent, "nothing shows that the app has left").await;
        assert_eq!(progress.details.unwrap().doubt, Some(Doubt::NotFollowed));

        set(&world.old, "sess:bob", "1");
        edit_move(&world, field, &value);
        world.done(&agent).await;
        assert_eq!(keys(&world.new), ["sess:ann", "sess:bob"], "{field}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_of_a_database_leaves_out_each_queue_and_the_prefixes_of_other_data() {
    assert_copies_only_own_keys(|pod| pod).await;
}

/// Release 0.7.0 has written such a copy into a list of its own. Its agents must also understand one in `moves`.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn an_agent_of_the_last_release_copies_a_database_in_the_same_way() {
    let old = require!(Release::last()).agent();
    assert_copies_only_own_keys(|pod| pod.program(&old)).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_copy_that_the_last_release_has_begun_ends_with_all_later_changes() {
    let program = require!(Release::last()).agent();
    let world = database_copy();
    let World { old, new, .. } = &world;
    for key in ["changed", "deleted", "persisted", "shortened", "signed out"] {
        let () = old.run(&["SET", key, "first", "EX", "3600"]);
    }
    world.edit(true);
    let agent = world.stage.agent("a").uid("same").program(&program).start();
    reported(&agent, |progress| progress.moved == 5).await;
    agent.kill();

    set(old, "changed", "second");
    let _: u8 = old.run(&["DEL", "deleted"]);
    let _: u8 = old.run(&["PERSIST", "persisted"]);
    let _: u8 = old.run(&["EXPIRE", "shortened", "600"]);
    let _: u8 = new.run(&["DEL", "signed out"]);
    world.edit(false);
    world
        .done(&world.stage.agent("b").uid("same").start())
        .await;
    assert_eq!(keys(new), ["changed", "persisted", "shortened"]);
    assert_eq!(new.run::<String>(&["GET", "changed"]), "second");
    let [persisted, shortened] =
        ["persisted", "shortened"].map(|key| new.run::<i64>(&["TTL", key]));
    assert!(persisted == -1 && (1..=600).contains(&shortened));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_pause_of_bull_that_the_last_release_has_half_copied_loses_no_job() {
    let program = require!(Release::last()).agent();
    let world = World::new("generic", json!({"jobs": {"prefix": "bull"}}));
    let World { old, new, .. } = &world;
    set(old, "bull:mail:id", "1");
    set(old, "bull:mail:meta-paused", "1");
    let _: u8 = old.run(&["HSET", "bull:mail:meta", "paused", "1"]);
    let _: u8 = old.run(&["HSET", "bull:mail:1", "data", "{}"]);
    let _: u8 = old.run(&["LPUSH", "bull:mail:paused", "1"]);
    world.edit(false);
    let agent = world.stage.agent("a").uid("same").program(&program).start();
    refused(&agent, "meta-paused").await;
    agent.kill();

    // Bull does not see the pause, and adds its next job to the wrong list.
    let _: u8 = new.run(&["LPUSH", "bull:mail:wait", "2"]);
    world
        .done(&world.stage.agent("b").uid("same").start())
        .await;
    let paused: Vec<String> = new.run(&["LRANGE", "bull:mail:paused", "0", "-1"]);
    assert_eq!(paused, ["2", "1"]);
    assert!(new.run::<bool>(&["EXISTS", "bull:mail:meta-paused"]));
}

async fn assert_copies_only_own_keys(with_program: impl FnOnce(Pod) -> Pod) {
    let world = database_copy();
    let mut app = App::start("vona", &world.old).await;
    app.tell(json!({"add": ["later", {"delay": 3_600_000}]}))
        .await;
    drop(app);
    add_queue(&world.old, "bull:mails", "delayed");
    let own = [
        "9f3a",
        "sess:ann",
        "user:1:events",
        "user:1:id",
        "user:1:meta",
    ];
    for key in own.into_iter().chain(["cabloy:leader", "tag:red"]) {
        set(&world.old, key, "1");
    }
    install(&world.stage, "own", &world.new);
    world.edit(false);
    edit_move(&world, "isFollowed", &json!(true));
    edit_move(&world, "otherPrefixes", &json!(["tag:", "cabloy:", ""]));
    let agent = with_program(world.stage.agent("a")).start();
    world.done(&agent).await;
    assert_eq!(keys(&world.new), own);
}

#[tokio::test(flavor = "multi_thread")]
async fn roles_that_have_shared_a_database_meet_again_with_the_changes_of_both() {
    for (is_return, loses_lasting_keys) in
        [(true, true), (false, true), (true, false), (false, false)]
    {
        let case = format!("{is_return} {loses_lasting_keys}");
        let world = database_copy();
        let World { old, new, .. } = &world;
        for key in ["ann", "bob", "token"] {
            let () = old.run(&["SET", key, "first", "EX", "3600"]);
        }
        for key in ["cart", "counter", "stock"] {
            set(old, key, "1");
        }
        world.edit(false);
        let agent = world.stage.agent("a").start();
        agent
            .until("the copy", |status| {
                // The role that stays is busy meanwhile.
                let _: u64 = old.run(&["INCR", "counter"]);
                status.moves.iter().any(|progress| progress.done)
            })
            .await;

        // Each role works on its own server.
        let _: u8 = new.run(&["DEL", "ann"]);
        set(new, "bob", "second");
        let _: u8 = old.run(&["DEL", "token"]);
        set(old, "counter", "second");
        if loses_lasting_keys {
            // Either the app has done this, or a person who deletes the keys of the other role.
            let _: u8 = new.run(&["DEL", "stock"]);
            let _: u8 = old.run(&["DEL", "cart"]);
        }

        let [from, to] = if is_return { [new, old] } else { [old, new] };
        let [from_client, to_client] = [from, to].map(|server| client(server.addr().port()));
        let incoming = json!([{"from": from_client, "prefix": "", "otherPrefixes": [""]}]);
        let entry = json!({"client": to_client, "incoming": incoming});
        let error = test(&world.stage, &agent, "session", entry).await.error;
        let is_refused = error.is_some_and(|error| error.message.contains("can come back"));
        assert_eq!(is_refused, loses_lasting_keys, "{case}");

        // An edit can apply without its test.
        let second = json!({
            "id": 8, "role": "own", "data": world.data, "otherPrefixes": [""],
            "from": from_client, "to": to_client,
        });
        let files = &world.stage.files;
        files.edit(|file| file["moves"] = json!([second]));
        if loses_lasting_keys {
            refused(&agent, "deleted keys can come back").await;
        } else {
            reported(&agent, |progress| progress.id == 8 && progress.done).await;
        }
        assert_eq!(keys(to), ["bob", "cart", "counter", "stock"], "{case}");
        let values: Vec<String> = to.run(&["MGET", "bob", "counter"]);
        assert_eq!(values, ["second"; 2], "{case}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_return_to_keys_without_their_list_fails_its_test_until_they_are_deleted() {
    let world = database_copy();
    let World { old, new, .. } = &world;
    set(old, "sess:ann", "1");
    world.edit(false);
    let agent = world.stage.agent("a").start();
    world.done(&agent).await;
    let [from, to] = [new, old].map(|server| client(server.addr().port()));
    let entry = json!({"client": to, "incoming": [{"from": from, "prefix": ""}]});
    let error_of = async |role| test(&world.stage, &agent, role, entry.clone()).await.error;
    assert_eq!(error_of("listed").await, None);

    let expired: u8 = old.run(&["DEL", "cabloy-agent:left"]);
    assert_eq!(expired, 1);
    let error = error_of("unlisted").await.unwrap();
    assert!(error.message.contains("delete those keys"), "{error:?}");

    let _: u8 = old.run(&["DEL", "sess:ann"]);
    assert_eq!(error_of("emptied").await, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_of_a_database_ends_while_a_role_that_stays_adds_keys() {
    let world = database_copy();
    set(&world.old, "sess:ann", "1");
    // A slow link leaves time for a new key between each pass and its audit.
    let link = Proxy::start(world.old.addr(), Duration::from_millis(50)).await;
    let [from, to] = [link.addr(), world.new.addr()].map(|address| client(address.port()));
    world.edit_between(&from, &to, false);
    let agent = world.stage.agent("a").start();
    let add_keys = async {
        for number in 0..u32::MAX {
            set(&world.old, &format!("cache:{number}"), "1");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::select! {
        _ = world.done(&agent) => {}
        () = add_keys => unreachable!(),
    }
    assert!(world.new.run::<bool>(&["EXISTS", "sess:ann"]));
}

/// Returns the result for this entry. Each role is tested only once.
async fn test(stage: &Stage, agent: &Agent, role: &str, mut entry: Value) -> ConnectionTest {
    entry["connection"] = json!({"role": role, "client": entry["client"].take()});
    entry["blocks"] = json!("Edit");
    let connection: RoleConnection = serde_json::from_value(entry["connection"].clone()).unwrap();
    stage.files.edit(|file| file["unproved"] = json!([entry]));
    let id = connection.id();
    let status = agent
        .until(role, |status| status.connection_tests.contains_key(&id))
        .await;
    status.connection_tests[&id].clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_search_finds_only_keys_that_a_copy_would_take() {
    let World { stage, old, .. } = database_copy();
    let agent = stage.agent("a").start();
    let search = async |role, port| {
        let search = json!({"otherPrefixes": ["tag:"]});
        let entry = json!({"client": client(port), "isBorrowed": true, "search": search});
        let test = test(&stage, &agent, role, entry).await;
        (test.is_verified(), test.is_empty)
    };
    let port = old.addr().port();
    add_queue(&old, "bull:mails", "delayed");
    set(&old, "tag:red", "1");
    set(&old, "cabloy-agent:lineage", "1");
    assert_eq!(search("empty", port).await, (true, true));
    assert_eq!(search("silent", free_port().unwrap()).await, (false, false));

    let () = old.run(&["ACL", "SETUSER", "default", "-scan"]);
    assert_eq!(search("hidden", port).await, (true, false));
    let () = old.run(&["ACL", "SETUSER", "default", "+scan"]);
    set(&old, "9f3a", "1");
    assert_eq!(search("session", port).await, (true, false));
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_role_that_may_be_lost_gets_a_new_server_that_evicts() {
    let World {
        stage, old, new, ..
    } = database_copy();
    stage.files.role("default", &client(old.addr().port()));
    for server in [&old, &new] {
        let () = server.run(&["CONFIG", "SET", "maxmemory-policy", "allkeys-lru"]);
    }
    let agent = stage.agent("a").start();
    for (role, server, passes) in [
        ("session", &new, false),
        ("default", &new, false),
        ("cache", &new, true),
        ("limiter", &new, true),
        ("broadcast", &new, true),
        ("carts", &old, true),
    ] {
        let entry = json!({"client": client(server.addr().port())});
        let test = test(&stage, &agent, role, entry).await;
        assert_eq!(test.is_verified(), passes, "{role}: {test:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wrong_password_names_the_line_break_that_the_agent_ignores() {
    let World { stage, old, .. } = database_copy();
    let () = old.run(&["CONFIG", "SET", "requirepass", "secret\n"]);
    let agent = stage.agent("a").start();
    for (role, text, is_named) in [("padded", "secret\n", true), ("wrong", "other", false)] {
        let file = stage.dir().join(role);
        std::fs::write(&file, text).unwrap();
        let mut client = client(old.addr().port());
        client["password"] = json!({"$file": file});
        let test = test(&stage, &agent, role, json!({"client": client})).await;
        let error = test.error.unwrap();
        assert_eq!(error.reason, ProblemKind::WrongPassword);
        assert_eq!(error.message.contains("line break"), is_named, "{error:?}");
    }
}
