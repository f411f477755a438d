//! Tests of copies of streams, and of keys that cannot be copied.

use std::collections::HashMap;

use cabloy_testkit::redis::{Redis, Version};
use cabloy_testkit::{require, wait};
use redis::Value;

use super::keys;
use crate::harness::SOON;
use crate::moves::{World, refused, reported};

const STREAM: &str = "auth_shop:log";

/// Permissions that access control lists of earlier releases lack.
const WITHOUT_STREAMS: [&str; 6] = [
    "-xinfo",
    "-xpending",
    "-xgroup",
    "-xreadgroup",
    "-xclaim",
    "-xsetid",
];

/// Returns all that a copy must keep of a stream, without the times and what only some versions show.
const DESCRIBE: &str = "local key, all = KEYS[1], {}
if redis.call('EXISTS', key) == 0 then return all end
local function field(row, name) for i = 1, #row, 2 do if row[i] == name then return row[i + 1] end end end
local function say(...) table.insert(all, table.concat({...}, ' ')) end
say(field(redis.call('XINFO', 'STREAM', key), 'last-generated-id'), tostring(redis.call('PTTL', key) > 0))
say(redis.sha1hex(cmsgpack.pack(redis.call('XRANGE', key, '-', '+'))))
for _, group in ipairs(redis.call('XINFO', 'GROUPS', key)) do
  local name = field(group, 'name')
  say(name, field(group, 'last-delivered-id'))
  for _, consumer in ipairs(redis.call('XINFO', 'CONSUMERS', key, name)) do say(field(consumer, 'name')) end
  for _, entry in ipairs(redis.call('XPENDING', key, name, '-', '+', 1000)) do
    say(entry[1], entry[2], entry[4], tostring(entry[3] >= 3600000))
  end
end
return all";

fn describe(server: &Redis, key: &str) -> Vec<String> {
    server.run(&["EVAL", DESCRIBE, "1", key])
}

fn run(server: &Redis, line: &str) {
    let _: Value = server.run(&line.split(' ').collect::<Vec<_>>());
}

/// Writes a stream whose pending entries include trimmed and deleted ones, and whose last entry is deleted.
fn fill(server: &Redis) {
    let add = "for i = 1, 300 do redis.call('XADD', KEYS[1], '7-' .. i, 'n', i, 'n', '\\255') end";
    let () = server.run(&["EVAL", add, "1", STREAM]);
    for line in [
        "XGROUP CREATE KEY mail 0",
        "XGROUP CREATE KEY audit 0",
        "XGROUP CREATE KEY unused $",
        "XREADGROUP GROUP mail ann COUNT 40 STREAMS KEY >",
        "XREADGROUP GROUP mail bob COUNT 40 STREAMS KEY >",
        "XREADGROUP GROUP audit ann COUNT 30 STREAMS KEY >",
        "XREADGROUP GROUP audit idle STREAMS KEY 0",
        "XACK KEY mail 7-2 7-50",
        "XCLAIM KEY mail bob 0 7-20 IDLE 3600000 RETRYCOUNT 5",
        "XTRIM KEY MAXLEN 290",
        "XDEL KEY 7-25 7-300",
        "EXPIRE KEY 600",
        "XADD KEY:empty MAXLEN 0 5-5 a b",
    ] {
        run(server, &line.replace("KEY", STREAM));
    }
}

async fn streams_follow_their_originals(old: Redis, new: Redis) -> World {
    let world = World::with("cabloy4", keys(), old, new);
    let (old, new) = (&world.old, &world.new);
    fill(old);
    world.edit(true);
    let agent = world.stage.agent("a").start();
    reported(&agent, |progress| progress.moved == 2).await;
    for key in [STREAM, "auth_shop:log:empty"] {
        assert_eq!(describe(new, key), describe(old, key));
    }

    run(old, "XACK auth_shop:log mail 7-30");
    wait::until("the copy to follow", SOON, async || {
        describe(new, STREAM) == describe(old, STREAM)
    })
    .await;
    // The original is unchanged since its copy, so nothing stays behind.
    run(new, "XADD auth_shop:log 8-1 a b");
    world.edit(false);
    world.done(&agent).await;
    world
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stream_keeps_its_groups_consumers_pending_entries_last_id_and_expiry() {
    let world = streams_follow_their_originals(Redis::start(), Redis::start()).await;
    run(&world.old, "XADD auth_shop:log 8-1 a b");
    let groups = |server: &Redis| server.run::<Value>(&["XINFO", "GROUPS", STREAM]);
    assert_eq!(groups(&world.new), groups(&world.old));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_stream_moves_between_the_oldest_and_the_newest_version() {
    let oldest = require!(Version::V5_0.program());
    let newest = require!(Version::V8.program());
    for programs in [[&oldest, &newest], [&newest, &oldest]] {
        let [old, new] = programs.map(|program| Redis::builder().binary(program).start());
        streams_follow_their_originals(old, new).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_stream_keeps_its_released_messages_and_what_it_knows_of_producers() {
    let newest = require!(Version::V8.program());
    let [old, new] = [(); 2].map(|()| Redis::builder().binary(&newest).start());
    let world = World::with("cabloy4", keys(), old, new);
    let add = "XADD auth_shop:orders IDMP shop order-1 * order 1";
    for line in [
        "XADD auth_shop:log 1-1 a b",
        "XADD auth_shop:quiet 1-1 a b",
        "XCFGSET auth_shop:quiet IDMP-DURATION 3600",
        "XGROUP CREATE auth_shop:log mail 0",
        "XREADGROUP GROUP mail ann STREAMS auth_shop:log >",
        "XNACK auth_shop:log mail FAIL IDS 1 1-1",
        add,
    ] {
        run(&world.old, line);
    }
    world.edit(false);
    world.done(&world.stage.agent("a").start()).await;

    run(&world.new, add);
    assert_eq!(world.new.run::<u32>(&["XLEN", "auth_shop:orders"]), 1);
    let claim = ["XCLAIM", STREAM, "mail", "bob", "600000", "1-1", "JUSTID"];
    assert_eq!(world.new.run::<Vec<String>>(&claim), ["1-1"]);
    let info: HashMap<String, Value> = world.new.run(&["XINFO", "STREAM", "auth_shop:quiet"]);
    assert_eq!(info["idmp-duration"], Value::Int(3_600));
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_big_stream_needs_the_permissions_for_streams() {
    let old = Redis::builder().setting("rdbcompression", "no").start();
    let world = World::with("cabloy4", keys(), old, Redis::start());
    let (old, new) = (&world.old, &world.new);
    fill(old);
    let add = "for i = 1, 50 do redis.call('XADD', KEYS[1], '*', 'a', string.rep('x', 100000)) end";
    let () = old.run(&["EVAL", add, "1", "auth_shop:big"]);
    let user = |server: &Redis, more: &[&str]| world.user(server, server.addr().port(), more);
    let (from, to) = (user(old, &WITHOUT_STREAMS), user(new, &WITHOUT_STREAMS));
    world.edit_between(&from, &to, false);
    let agent = world.stage.agent("a").start();

    refused(&agent, "cannot be copied: auth_shop:big").await;
    for server in [old, new] {
        let advice = format!(
            "(allow +xinfo +xpending +xgroup +xreadgroup +xclaim +xsetid on {}",
            server.addr()
        );
        refused(&agent, &advice).await;
        assert_eq!(describe(new, STREAM), describe(old, STREAM));
        user(server, &[]);
    }
    world.done(&agent).await;
    assert_eq!(new.run::<u8>(&["XLEN", "auth_shop:big"]), 50);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stream_that_has_changed_on_both_servers_keeps_the_move_open() {
    let world = World::new("cabloy4", keys());
    run(&world.old, "XADD auth_shop:log 1-1 from old");
    run(&world.new, "XADD auth_shop:log 2-1 from new");
    world.edit(false);
    let agent = world.stage.agent("a").start();
    refused(&agent, "auth_shop:log (this stream has changed on both").await;
    run(&world.old, "DEL auth_shop:log");
    world.done(&agent).await;
    assert_eq!(world.new.run::<u8>(&["XLEN", STREAM]), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn big_elements_are_read_one_by_one_and_a_too_large_one_is_named() {
    let world = World::new("cabloy4", keys());
    let fill = "for i = 1, 340 do redis.call('RPUSH', 'auth_shop:list', i) end
        for i = 1, 9 do redis.call('RPUSH', 'auth_shop:list', string.rep('x', 2000000)) end
        redis.call('HSET', 'auth_shop:huge', 'field', string.rep('x', 15000000))";
    let () = world.old.run(&["EVAL", fill, "0"]);
    world.edit(false);
    let agent = world.stage.agent("a").start();
    refused(&agent, "auth_shop:huge (a part of it is too large").await;
    assert_eq!(world.new.run::<u16>(&["LLEN", "auth_shop:list"]), 349);
}
