//! Tests of copies of unusual keys, and from unusual servers.

mod streams;

use std::collections::BTreeMap;

use cabloy_testkit::redis::{Redis, Version};
use cabloy_testkit::{require, wait};
use serde_json::{Value, json};

use super::{World, reported};
use crate::harness::SOON;

/// Number of elements of a big key. Each type then needs several pieces, up to the largest.
const BIG: u32 = 1_400;

/// Commands that add an element `i` to a key of each type, in Lua.
const TYPES: [&str; 5] = [
    "'HSET', key, i, string.rep('x', 100)",
    "'SADD', key, 'member ' .. i",
    "'ZADD', key, i / 10, 'member ' .. i",
    "'RPUSH', key, i",
    "'APPEND', key, string.rep(i % 10, 200)",
];

/// Returns the contents of all keys of the app in one order, with whether they expire.
const CONTENTS: &str = "local all = {}
for _, key in ipairs(redis.call('KEYS', 'auth_shop:[0-9]*')) do
  local kind = redis.call('TYPE', key).ok
  local parts = kind == 'string' and {redis.call('GET', key)} or kind == 'list' and redis.call('LRANGE', key, 0, -1)
    or kind == 'zset' and redis.call('ZRANGE', key, 0, -1) or redis.call(kind == 'set' and 'SMEMBERS' or 'HGETALL', key)
  if kind == 'set' or kind == 'hash' then table.sort(parts) end
  table.insert(all, key .. ' ' .. redis.sha1hex(table.concat(parts, ',')) .. tostring(redis.call('PTTL', key) > 0))
end
table.sort(all)
return all";

fn keys() -> Value {
    json!({"keys": {"patterns": ["auth_shop:*"]}})
}

/// Adds elements to the keys `auth_shop:<type>:<name>`.
fn add(server: &Redis, name: &str, first: u32, last: u32) {
    for (index, command) in TYPES.iter().enumerate() {
        let script =
            format!("local key = KEYS[1] for i = {first}, {last} do redis.call({command}) end");
        let () = server.run(&["EVAL", &script, "1", &format!("auth_shop:{index}:{name}")]);
    }
}

fn contents(server: &Redis) -> Vec<String> {
    server.run(&["EVAL", CONTENTS, "0"])
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn copies_of_each_type_and_size_follow_their_originals_to_another_version() {
    let new = Redis::builder().binary(require!(Version::V8.program()));
    let world = World::with("cabloy4", keys(), Redis::start(), new.start());
    let old = &world.old;
    let new = &world.new;
    for (name, size) in [
        ("small", 12),
        ("grows", 12),
        ("big", BIG),
        ("gone", 12),
        ("big gone", BIG),
    ] {
        add(old, name, 1, size);
    }
    let _: i64 = old.run(&["EXPIRE", "auth_shop:0:big", "600"]);
    let user = world.user(new, new.addr().port(), &[]);
    let from = world.user(old, old.addr().port(), &[]);
    world.edit_between(&from, &user, true);
    let agent = world.stage.agent("a").start();
    reported(&agent, |progress| progress.moved == 25).await;
    assert_eq!(contents(old), contents(new));

    add(old, "small", 13, 13);
    add(old, "grows", 13, BIG);
    add(old, "big", BIG + 1, BIG + 1);
    for key in old.run::<Vec<String>>(&["KEYS", "*gone"]) {
        let _: i64 = old.run(&["DEL", &key]);
    }
    wait::until("the copies to follow", SOON, async || {
        contents(old) == contents(new)
    })
    .await;

    // The app changes a big copy, so it stops following.
    let _: i64 = new.run(&["HSET", "auth_shop:0:big", "own", "1"]);
    let _: i64 = old.run(&["HSET", "auth_shop:0:big", "late", "1"]);
    world.edit_between(&from, &user, false);
    assert_eq!(world.done(&agent).await.moved, 25);
    let fields: (bool, bool) = new.run(&["HMGET", "auth_shop:0:big", "own", "late"]);
    assert_eq!(fields, (true, false));
}

/// Adds twelve elements of 100 kB to a key of each type with elements. The scores have each form of `MessagePack`.
const ADD_LARGE: &str =
    "local scores = {0, 7, -7, 300, -70000, '1800000000000', '-1800000000000', 0.5, 0.1, 'inf',
  '9223372036854775808', '1e30'}
for i, score in ipairs(scores) do
  local element = string.rep(string.char(200 + i), i == 1 and 200 or 100000)
  redis.call('HSET', 'auth_shop:0', i, element)
  redis.call('SADD', 'auth_shop:1', element)
  redis.call('ZADD', 'auth_shop:2', score, element)
  redis.call('RPUSH', 'auth_shop:3', element)
end";

/// Moves the keys of [`ADD_LARGE`] during a rollout, and returns the digests that the move has stored.
async fn digests_of_large_elements(world: &World) -> BTreeMap<String, String> {
    let () = world.old.run(&["EVAL", ADD_LARGE, "0"]);
    world.edit(true);
    let agent = world.stage.agent("a").start();
    reported(&agent, |progress| progress.moved == 4).await;
    assert_eq!(contents(&world.old), contents(&world.new));
    let copied: Vec<String> = world.new.run(&["KEYS", "*:copied"]);
    world.new.run(&["HGETALL", &copied[0]])
}

#[tokio::test(flavor = "multi_thread")]
async fn few_large_elements_are_read_in_pieces_and_have_the_digest_of_a_script() {
    let world = World::new("cabloy4", keys());
    let in_pieces = digests_of_large_elements(&world).await;
    let statistics: String = world.old.run(&["INFO", "commandstats"]);
    for command in ["hscan", "sscan", "zscan"] {
        assert!(statistics.contains(command), "{command}: {statistics}");
    }

    // A script reads the whole key on a server that does not tell its size.
    let without_sizes = || Redis::builder().without(&["MEMORY"]);
    let (old, new) = (without_sizes().start(), without_sizes().start());
    let world = World::with("cabloy4", keys(), old, new);
    assert_eq!(in_pieces, digests_of_large_elements(&world).await);
    let statistics: String = world.old.run(&["INFO", "commandstats"]);
    assert!(!statistics.contains("sscan"), "{statistics}");
}

/// A compact encoding has only one bucket. In a hash table, chance decides which elements share one.
#[tokio::test(flavor = "multi_thread")]
async fn elements_that_one_scan_returns_need_not_fit_into_the_agent_together() {
    let old = Redis::builder()
        .setting("hash-max-ziplist-value", "2000000")
        .setting("zset-max-ziplist-value", "2000000");
    let world = World::with("cabloy4", keys(), old.start(), Redis::start());
    let fill = "for i = 1, 5 do
        redis.call('HSET', 'auth_shop:0', i, string.rep(i, 1000000))
        redis.call('ZADD', 'auth_shop:1', i, string.rep(i, 1000000)) end";
    let () = world.old.run(&["EVAL", fill, "0"]);
    world.edit(false);
    let agent = world.stage.agent("a").start();
    assert_eq!(world.done(&agent).await.moved, 2);
    assert_eq!(contents(&world.old), contents(&world.new));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_full_server_gives_its_keys_and_its_streams() {
    let world = World::new("cabloy4", keys());
    let binary = r"return redis.call(ARGV[1], 'auth_shop:\255\254', unpack(ARGV, 2))";
    let () = world.old.run(&["EVAL", binary, "0", "SET", "token"]);
    let _: String = world.old.run(&["XADD", "auth_shop:log", "*", "a", "b"]);
    let () = world.old.run(&["CONFIG", "SET", "maxmemory", "1"]);
    world.edit(false);
    let agent = world.stage.agent("a").start();
    assert_eq!(world.done(&agent).await.moved, 2);
    assert_eq!(world.new.run::<u8>(&["XLEN", "auth_shop:log"]), 1);
    assert_eq!(
        world.new.run::<String>(&["EVAL", binary, "0", "GET"]),
        "token"
    );
}
