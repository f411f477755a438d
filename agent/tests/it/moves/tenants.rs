//! The jobs of many tenants move together, so a distant server costs few round trips.

use std::time::Duration;

use cabloy_testkit::proxy::Proxy;
use cabloy_testkit::redis::Redis;

use super::{World, client, jobs};

/// ID, time, duration, arguments, and the client's address and name.
type SlowCommand = (u64, u64, u64, Vec<Vec<u8>>, String, String);

fn queue(tenant: u32) -> String {
    format!("bull_shop:queue:t{tenant}||shop.queue.mail")
}

/// Adds waiting jobs with the IDs from 1 to `count`.
fn fill(server: &Redis, tenant: u32, count: u32) {
    let script = "for id = 1, tonumber(ARGV[2]) do
        redis.call('HSET', ARGV[1] .. ':' .. id, 'name', 'mail', 'data', '{}', 'opts', '{}', 'timestamp', 1)
        redis.call('LPUSH', ARGV[1] .. ':wait', id)
        redis.call('INCR', ARGV[1] .. ':id')
      end";
    let () = server.run(&["EVAL", script, "0", &queue(tenant), &count.to_string()]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_move_takes_fewer_round_trips_than_the_app_has_tenants_and_keeps_each_order() {
    const TENANTS: u32 = 400;
    // One batch has 200 jobs. So batches end inside queues and between them, and one queue needs several.
    let count_of = |tenant| if tenant == 17 { 450 } else { tenant % 4 + 1 };
    let world = World::new("vona", jobs());
    for tenant in 0..TENANTS {
        fill(&world.old, tenant, count_of(tenant));
    }
    // With a limit, the move estimates the size of each queue.
    let () = world.new.run(&["CONFIG", "SET", "maxmemory", "1gb"]);
    let old = Proxy::start(world.old.addr(), Duration::from_millis(30)).await;
    let new = Proxy::start(world.new.addr(), Duration::from_millis(30)).await;
    world.edit_between(
        &client(old.addr().port()),
        &client(new.addr().port()),
        false,
    );

    let agent = world.stage.agent("a").start();
    let progress = world.done(&agent).await;
    let round_trips = old.round_trips() + new.round_trips();
    assert!(round_trips < u64::from(TENANTS), "{round_trips}");
    let total: u32 = (0..TENANTS).map(count_of).sum();
    assert_eq!((progress.moved, progress.left), (total.into(), 0));
    for tenant in 0..TENANTS {
        let wait = format!("{}:wait", queue(tenant));
        let ids: Vec<u32> = world.new.run(&["LRANGE", &wait, "0", "-1"]);
        assert!(ids.into_iter().eq((1..=count_of(tenant)).rev()), "{wait}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_with_much_data_keeps_its_place_and_passes_through_no_script() {
    let world = World::new("vona", jobs());
    fill(&world.old, 1, 5);
    let data = "x".repeat(7_000_000);
    let key = |id: u32| format!("{}:{id}", queue(1));
    for id in [2, 3, 4] {
        let _: i64 = world.old.run(&["HSET", &key(id), "data", &data]);
    }
    // The new server has job 3 already. Its job 4 differs in one byte, so the old one needs a new ID.
    for (id, data) in [(3, data.clone()), (4, data.replacen('x', "y", 1))] {
        let fields = ["name", "mail", "timestamp", "1", "data", &data];
        let _: i64 = world.new.run(&[&["HSET", &key(id)], &fields[..]].concat());
    }
    let () = world
        .new
        .run(&["CONFIG", "SET", "slowlog-log-slower-than", "0"]);
    let () = world
        .new
        .run(&["CONFIG", "SET", "slowlog-max-len", "100000"]);
    let () = world.new.run(&["SLOWLOG", "RESET"]);
    world.edit(false);
    world.done(&world.stage.agent("a").start()).await;
    let log: Vec<SlowCommand> = world.new.run(&["SLOWLOG", "GET", "100000"]);

    let ids: Vec<u32> = world
        .new
        .run(&["LRANGE", &format!("{}:wait", queue(1)), "0", "-1"]);
    assert_eq!((ids.len(), &ids[2..]), (4, &[2, 1][..]));
    for id in [2, ids[1]] {
        let moved: String = world.new.run(&["HGET", &key(id), "data"]);
        assert!(moved == data, "job {id} has other data");
    }
    assert_eq!(world.new.run::<i64>(&["PTTL", &key(2)]), -1);
    for server in [&world.old, &world.new] {
        assert_eq!(server.run::<Vec<String>>(&["KEYS", "*:piece:*"]), [""; 0]);
    }

    // The log keeps 128 bytes of an argument, and ends the data with `... (6999872 more bytes)`.
    let is_big = |argument: &Vec<u8>| {
        let text = String::from_utf8_lossy(argument);
        text.contains("(699") && text.ends_with(" more bytes)")
    };
    let carriers: Vec<_> = log
        .iter()
        .filter(|(_, _, _, arguments, ..)| arguments.iter().any(is_big))
        .map(|(_, _, _, arguments, ..)| String::from_utf8_lossy(&arguments[0]))
        .collect();
    assert_eq!(carriers, ["HSET"; 3]);
    // The log has the commands of scripts too. Only the agent has read data, that of jobs 3 and 4.
    let reads_data = |arguments: &[Vec<u8>]| arguments[0] == b"HGET" && arguments[2] == b"data";
    let readers: Vec<_> = log
        .iter()
        .filter(|command| reads_data(&command.3))
        .collect();
    assert_eq!(readers.len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn each_queue_of_a_batch_has_its_own_native_schedules() {
    let world = World::new("cabloy4", jobs());
    let queues = ["a-base||schedule", "shop||mail"];
    let roots =
        ["t1", "t2"].map(|tenant| queues.map(|name| format!("bull_shop:queue:{tenant}||{name}")));
    for root in roots.as_flattened() {
        let _: i64 = world.old.run(&["INCR", &format!("{root}:id")]);
        let _: i64 = world
            .old
            .run(&["ZADD", &format!("{root}:repeat"), "1", "sync::::1000"]);
    }
    world.edit(false);
    world.done(&world.stage.agent("a").start()).await;

    let mut moved: Vec<String> = world.new.run(&["KEYS", "*:repeat"]);
    moved.sort();
    assert_eq!(moved, roots.map(|[_, mail]| format!("{mail}:repeat")));
}
