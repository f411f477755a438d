//! Tests that neither a copy nor its records fill a server.

use cabloy_testkit::redis::Redis;
use cabloy_testkit::wait;
use serde_json::{Value, json};

use crate::harness::SOON;
use crate::moves::{World, client, refused, reported};

const SESSIONS: u64 = 10_000;

const RECORDS: &str = "cabloy-agent:move:7:copied";

fn database() -> Value {
    json!({"keys": {"patterns": ["*"]}})
}

fn add_sessions(server: &Redis, prefix: &str) {
    let add = format!("for i = 1, {SESSIONS} do redis.call('SET', '{prefix}' .. i, 'token') end");
    let () = server.run(&["EVAL", &add, "0"]);
}

/// Leaves a server this much free memory. The records of all sessions need more than a megabyte.
fn leave_free(server: &Redis, bytes: u64) {
    let memory: redis::InfoDict = server.run(&["INFO", "memory"]);
    let limit = memory.get::<u64>("used_memory").unwrap() + bytes;
    let () = server.run(&["CONFIG", "SET", "maxmemory", &limit.to_string()]);
}

fn is_writable(server: &Redis) -> bool {
    let written = server.try_run::<()>(&["SET", "cabloy-agent:probe", &"x".repeat(1_000)]);
    written.is_ok()
}

#[tokio::test(flavor = "multi_thread")]
async fn records_end_with_their_keys_and_the_list_on_the_old_server_expires() {
    let world = World::new("generic", database());
    add_sessions(&world.old, "limit:");
    world.edit(true);
    let agent = world.stage.agent("a").start();
    reported(&agent, |progress| progress.moved == SESSIONS).await;
    let delete = format!("for i = 2, {SESSIONS} do redis.call('DEL', 'limit:' .. i) end");
    let () = world.old.run(&["EVAL", &delete, "0"]);
    wait::until("one record to be left", SOON, async || {
        world.new.run::<u64>(&["HLEN", RECORDS]) == 1
    })
    .await;

    world.edit(false);
    assert_eq!(world.done(&agent).await.details.unwrap().warning, None);
    assert!(world.old.run::<i64>(&["PTTL", "cabloy-agent:left"]) > 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_nearly_full_old_server_gets_no_list_and_a_return_does_not_pass_for_exact() {
    for prefix in ["", "sess:"] {
        let data = json!({"keys": {"patterns": [format!("{prefix}*")]}});
        let world = World::new("generic", data);
        let World { old, new, .. } = &world;
        add_sessions(old, "sess:");
        leave_free(old, 700_000);
        world.edit(false);
        let agent = world.stage.agent("a").start();
        let warning = world.done(&agent).await.details.unwrap().warning.unwrap();
        assert!(warning.contains("no room for the list"), "{warning}");
        let list = format!("{prefix}cabloy-agent:left");
        assert!(is_writable(old) && !old.run::<bool>(&["EXISTS", &list]));

        let _: u8 = new.run(&["DEL", "sess:1"]);
        let () = old.run(&["CONFIG", "SET", "maxmemory", "0"]);
        let [from, to] = [new, old].map(|server| client(server.addr().port()));
        let back = json!({"id": 8, "role": "own", "data": world.data, "from": from, "to": to, "isFollowed": true});
        world.stage.files.edit(|file| file["moves"] = json!([back]));
        if prefix.is_empty() {
            // The database may have keys of others, so it cannot be listed afterwards.
            refused(&agent, "their list has expired or had no room").await;
        } else {
            reported(&agent, |progress| progress.id == 8 && progress.done).await;
            assert!(!old.run::<bool>(&["EXISTS", "sess:1"]));
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_waits_before_the_new_server_is_full_and_still_passes_deletions_on() {
    let world = World::new("generic", database());
    let World { old, new, .. } = &world;
    add_sessions(old, "sess:");
    leave_free(new, 1_500_000);
    world.edit(false);
    let agent = world.stage.agent("a").start();
    refused(&agent, "is nearly full").await;
    assert!(is_writable(new));

    let copied: Vec<String> = new.run(&["KEYS", "sess:*"]);
    let _: u8 = old.run(&["DEL", &copied[0]]);
    let is_deleted = async || !new.run::<bool>(&["EXISTS", &copied[0]]);
    wait::until("the sign-out to follow", SOON, is_deleted).await;
    let () = new.run(&["CONFIG", "SET", "maxmemory", "0"]);
    assert_eq!(world.done(&agent).await.moved, SESSIONS);
}
