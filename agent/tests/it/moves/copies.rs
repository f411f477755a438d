//! Tests of copies of unusual keys, and from unusual servers.

mod broken_links;
mod memory;
mod streams;

use std::collections::BTreeMap;
use std::time::Duration;

use cabloy_testkit::redis::{Redis, Version};
use cabloy_testkit::{require, wait};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;

use super::{World, client, refused, reported};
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

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_key_that_cannot_be_copied_whole_stops_only_itself_and_is_named() {
    let old = Redis::builder().binary(require!(Version::V8.program()));
    let new = Redis::builder().binary(require!(Version::V7_0.program()));
    let world = World::with("cabloy4", keys(), old.start(), new.start());
    let run = |line: &str| -> redis::Value { world.old.run(&Vec::from_iter(line.split(' '))) };
    run("SET auth_shop:ann token");
    run("HSET auth_shop:codes first 1");
    run("HEXPIRE auth_shop:codes 600 FIELDS 1 first");
    world.edit(false);
    let agent = world.stage.agent("a").start();
    refused(&agent, "auth_shop:codes (its fields expire").await;

    // A script cannot pass on such a number of deliveries. `XNACK … FATAL` sets it.
    run("XADD auth_shop:log 1-1 a b");
    run("XGROUP CREATE auth_shop:log mail 0");
    run("XCLAIM auth_shop:log mail ann 0 1-1 FORCE RETRYCOUNT 9223372036854775807");
    run("HPERSIST auth_shop:codes FIELDS 1 first");
    let progress = refused(&agent, "auth_shop:log (the agent cannot read").await;
    assert_eq!(progress.details.unwrap().old_server_lost_at, None);

    run("DEL auth_shop:log");
    assert_eq!(world.done(&agent).await.moved, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_that_the_app_writes_before_their_copy_are_counted() {
    let world = World::new("cabloy4", keys());
    let () = world.old.run(&["SET", "auth_shop:first", "1"]);
    world.edit(true);
    let agent = world.stage.agent("a").start();
    reported(&agent, |progress| progress.moved == 1).await;

    // The new server comes first, so that no pass can copy these keys.
    add(&world.new, "small", 3, 3);
    add(&world.new, "big", 1, 1);
    add(&world.old, "small", 1, 2);
    add(&world.old, "big", 1, BIG);
    world.edit(false);
    let details = world.done(&agent).await.details.unwrap();
    assert_eq!(details.overtaken, 10);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_audit_that_outlasts_a_renewal_of_its_lease_needs_no_second_pass() {
    let world = World::new("cabloy4", keys());
    // Such names fill the socket, so most steps of the audit wait for a place in the connection's queue.
    let fill =
        "for i = 1, 520 do redis.call('SET', 'auth_shop:' .. i .. string.rep('x', 24000), 1) end";
    let () = world.old.run(&["EVAL", fill, "0"]);
    let link = slow_down_first_audit(&world.new).await;
    world.edit_between(&client(world.old.addr().port()), &client(link), false);
    let agent = world.stage.agent("a").start();
    let progress = reported(&agent, |progress| progress.done || progress.error.is_some()).await;
    assert_eq!((progress.moved, progress.error), (520, None));
}

/// Returns the port of a link that stands still for longer than the interval of renewals, when an audit begins.
async fn slow_down_first_audit(server: &Redis) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (port, target) = (listener.local_addr().unwrap().port(), server.addr());
    let relay = async move |near: TcpStream| -> std::io::Result<()> {
        let (mut requests, mut answers) = near.into_split();
        let (mut replies, mut far) = TcpStream::connect(target).await?.into_split();
        tokio::spawn(async move { tokio::io::copy(&mut replies, &mut answers).await });
        let mut buffer = vec![0; 65_536];
        let mut has_waited = false;
        while let count @ 1.. = requests.read(&mut buffer).await? {
            let is_audit = buffer[..count]
                .windows(11)
                .any(|part| part == b"$7\r\nHEXISTS");
            let is_first = is_audit && !has_waited;
            has_waited |= is_audit;
            if is_first {
                sleep(Duration::from_millis(1_200)).await;
            }
            far.write_all(&buffer[..count]).await?;
            if is_first {
                sleep(Duration::from_millis(500)).await;
            }
        }
        Ok(())
    };
    tokio::spawn(async move {
        while let Ok((near, _)) = listener.accept().await {
            tokio::spawn(async move { relay(near).await });
        }
    });
    port
}

#[tokio::test(flavor = "multi_thread")]
async fn an_equal_key_from_a_backup_lives_as_long_as_its_original() {
    let world = World::new("cabloy4", keys());
    for (server, seconds) in [(&world.old, "3600"), (&world.new, "600")] {
        let () = server.run(&["SET", "auth_shop:ann", "token", "EX", seconds]);
    }
    world.edit(false);
    world.done(&world.stage.agent("a").start()).await;
    assert!(world.new.run::<i64>(&["TTL", "auth_shop:ann"]) > 600);
}
