//! Tests of the checks before a move of jobs, and of the search after it.

use std::time::Duration;

use cabloy_model::role_move::Doubt;
use cabloy_testkit::proxy::Proxy;
use cabloy_testkit::redis::Redis;
use cabloy_testkit::wait;
use serde_json::json;

use super::{FRAMEWORKS, World, client, jobs, refused, reported};
use crate::harness::{RARELY_MS, SOON};
use crate::targets::App;

const QUEUE: &str = FRAMEWORKS[1].1;

/// Returns a Vona app's servers, with waiting jobs on the old one. `count` is a multiple of 100.
async fn filled(count: u64, new: Redis) -> World {
    let world = World::with("vona", jobs(), Redis::start(), new);
    let mut app = App::start("vona", &world.old).await;
    app.tell(json!({"stop": null})).await;
    app.tell(json!({ "fill": count })).await;
    world
}

fn waiting(server: &Redis) -> u64 {
    server.run(&["LLEN", &format!("{QUEUE}:wait")])
}

fn delete(server: &Redis, pattern: &str) {
    for key in server.run::<Vec<String>>(&["KEYS", pattern]) {
        let _: i64 = server.run(&["DEL", &key]);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_timer_that_the_app_added_at_run_time_moves_and_continues() {
    for (framework, queue) in FRAMEWORKS {
        let world = World::new(framework, jobs());
        let mut before = App::start(framework, &world.old).await;
        before.tell(json!({"stop": null})).await;
        for (name, every) in [("often", 200), ("rarely", RARELY_MS)] {
            before
                .tell(json!({"add": [name, {"repeat": {"every": every}}]}))
                .await;
        }
        drop(before);
        let after = App::start(framework, &world.new).await;
        world.edit(false);
        assert_eq!(world.done(&world.stage.agent("a").start()).await.moved, 2);
        let timers = |server: &Redis| -> u64 { server.run(&["ZCARD", &format!("{queue}:repeat")]) };
        assert_eq!(
            (timers(&world.old), timers(&world.new)),
            (0, 2),
            "{framework}"
        );
        wait::until("three ticks", SOON, async || after.did().len() >= 3).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn jobs_move_from_a_queue_without_settings_or_counter() {
    for missing in ["meta", "[im]*"] {
        let world = filled(100, Redis::start()).await;
        delete(&world.old, &format!("{QUEUE}:{missing}"));
        world.edit(false);
        assert_eq!(world.done(&world.stage.agent("a").start()).await.moved, 100);
        assert_eq!((waiting(&world.old), waiting(&world.new)), (0, 100));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_parent_with_results_of_its_children_is_no_duplicate() {
    let world = World::new("vona", jobs());
    for (server, name) in [(&world.old, "parent"), (&world.new, "other")] {
        let mut app = App::start("vona", server).await;
        app.tell(json!({"stop": null})).await;
        app.tell(json!({"add": [name, {"jobId": "same"}]})).await;
    }
    let results = format!("{QUEUE}:same:processed");
    let _: i64 = world.old.run(&["HSET", &results, "child", "1"]);
    world.edit(false);
    let progress = world.done(&world.stage.agent("a").start()).await;
    assert_eq!(
        (progress.details.unwrap().renamed, waiting(&world.new)),
        (1, 2)
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_move_from_a_server_without_queues_ends() {
    let world = World::new("vona", jobs());
    world.edit(false);
    assert_eq!(world.done(&world.stage.agent("a").start()).await.moved, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_slow_move_to_another_name_of_the_same_server_deletes_nothing() {
    let world = filled(500, Redis::start()).await;
    let alias = Proxy::start(world.old.addr(), Duration::from_millis(200)).await;
    let from = alias.addr().port();
    let to = world.old.addr().port();
    world.edit_between(&client(from), &client(to), false);
    let agent = world.stage.agent("a").start();
    // The lease has always expired when an answer of the old server arrives.
    let expire = wait::until("the test to end", SOON * 2, async || {
        delete(&world.old, "*:lease");
        false
    });
    let progress = tokio::select! {
        progress = world.done(&agent) => progress,
        () = expire => unreachable!(),
    };
    assert_eq!((progress.moved, waiting(&world.old)), (0, 500));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn no_job_moves_to_a_server_that_evicts_or_lacks_memory() {
    let new = Redis::builder()
        .setting("maxmemory-policy", "allkeys-lru")
        .start();
    let world = filled(3_000, new).await;
    world.edit(false);
    let agent = world.stage.agent("a").uid("a").start();
    refused(&agent, "allkeys-lru: set it to noeviction").await;
    // The operator may ask any agent.
    refused(&world.stage.agent("b").uid("b").start(), "allkeys-lru").await;

    let memory: String = world.new.run(&["INFO", "memory"]);
    let used: u64 = redis::InfoDict::new(&memory).get("used_memory").unwrap();
    let limit = (used + 1_000_000).to_string();
    let () = world.new.run(&[
        "CONFIG",
        "SET",
        "maxmemory",
        &limit,
        "maxmemory-policy",
        "noeviction",
    ]);
    let progress = refused(&agent, "of free memory, and the jobs need about").await;
    assert_eq!(
        (progress.moved, progress.left, waiting(&world.old)),
        (0, 3_000, 3_000)
    );

    let () = world.new.run(&["CONFIG", "SET", "maxmemory", "0"]);
    assert_eq!(world.done(&agent).await.moved, 3_000);
    assert_eq!(waiting(&world.new), 3_000);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_job_beyond_the_limit_of_a_reply_stays_on_the_old_server() {
    let world = filled(100, Redis::start()).await;
    let first: String = world.old.run(&["LINDEX", &format!("{QUEUE}:wait"), "-1"]);
    let enlarge = "redis.call('HSET', KEYS[1], 'data', string.rep('x', 20000000))";
    let () = world
        .old
        .run(&["EVAL", enlarge, "1", &format!("{QUEUE}:{first}")]);
    world.edit(false);
    let agent = world.stage.agent("a").start();
    refused(&agent, "raise agent.resources.limits.memory").await;
    let taken: u64 = world
        .old
        .run(&["HLEN", "bull_shop:queue:cabloy-agent:moving:3"]);
    assert_eq!((waiting(&world.old) + taken, waiting(&world.new)), (100, 0));
    let kept: Vec<String> = world.old.run(&["KEYS", "*:cabloy-agent:piece:*"]);
    assert_eq!(
        world.old.run::<u64>(&["HSTRLEN", &kept[0], "data"]),
        20_000_000
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_command_is_named_before_a_job_moves() {
    let world = filled(100, Redis::start()).await;
    let user = |server: &Redis, more| world.user(server, server.addr().port(), more);
    let from = user(&world.old, &["-lrem"]);
    let to = user(&world.new, &["-lpush", "-hincrby"]);
    world.edit_between(&from, &to, false);
    let agent = world.stage.agent("a").start();
    for (server, missing) in [(&world.new, "+hincrby +lpush"), (&world.old, "+lrem")] {
        let port = server.addr().port();
        refused(
            &agent,
            &format!("{port}/0 refuses what the move needs: allow {missing}"),
        )
        .await;
        assert_eq!(waiting(&world.old), 100);
        user(server, &[]);
    }
    assert_eq!(world.done(&agent).await.moved, 100);
    assert_eq!(waiting(&world.new), 100);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_script_that_fails_half_way_loses_no_job() {
    let world = filled(100, Redis::start()).await;
    let to = world.user(&world.new, world.new.addr().port(), &[]);
    // A running job keeps the move open after its checks.
    let id: String = world.old.run(&[
        "RPOPLPUSH",
        &format!("{QUEUE}:wait"),
        &format!("{QUEUE}:active"),
    ]);
    let lock = format!("{QUEUE}:{id}:lock");
    let () = world.old.run(&["SET", &lock, "worker"]);
    world.edit_between(&client(world.old.addr().port()), &to, false);
    let agent = world.stage.agent("a").start();
    let progress = reported(&agent, |progress| {
        progress
            .details
            .iter()
            .any(|detail| detail.awaited.is_some())
    })
    .await;
    assert_eq!(
        (progress.moved, progress.left, progress.error),
        (99, 1, None)
    );
    assert!(
        progress
            .details
            .unwrap()
            .awaited
            .unwrap()
            .ends_with(&format!("{QUEUE}:{id}"))
    );

    let () = world.new.run(&["ACL", "SETUSER", "shop", "-rpush"]);
    let _: i64 = world.old.run(&["DEL", &lock]);
    refused(&agent, "+rpush").await;
    let () = world.new.run(&["ACL", "SETUSER", "shop", "+rpush"]);
    assert_eq!(world.done(&agent).await.moved, 100);
    assert_eq!(waiting(&world.new), 100);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_that_hides_its_policy_gets_the_jobs_with_a_warning() {
    let world = filled(100, Redis::builder().without(&["INFO"]).start()).await;
    world.edit(false);
    let progress = world.done(&world.stage.agent("a").start()).await;
    let warning = progress.details.unwrap().warning.unwrap();
    assert!(warning.contains("hides its maxmemory-policy"), "{warning}");
    assert_eq!(waiting(&world.new), 100);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn jobs_leave_the_old_server_only_when_the_replica_has_them() {
    let new = Redis::builder()
        .setting("repl-diskless-sync-delay", "0")
        .start();
    let world = filled(100, new).await;
    let replica = Redis::start();
    let () = replica.run(&[
        "REPLICAOF",
        "127.0.0.1",
        &world.new.addr().port().to_string(),
    ]);
    wait::until("the replica", SOON, async || {
        let replication: String = world.new.run(&["INFO", "replication"]);
        replication.contains("state=online")
    })
    .await;
    replica.pause();
    world.edit(false);
    let agent = world.stage.agent("a").start();
    refused(&agent, "only 0 of the 1 replicas").await;
    let kept: u64 = world
        .old
        .run(&["HLEN", "bull_shop:queue:cabloy-agent:moving"]);
    assert_eq!(kept, 100);
    replica.resume();
    assert_eq!(world.done(&agent).await.moved, 100);
    assert_eq!(waiting(&replica), 100);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn unknown_keys_and_lost_jobs_keep_the_move_open() {
    let world = filled(100, Redis::start()).await;
    let lost: String = world.old.run(&["RPOP", &format!("{QUEUE}:wait")]);
    let lost = format!("{QUEUE}:{lost}");
    let unknown = format!("{QUEUE}:groups");
    let _: i64 = world.old.run(&["ZADD", &unknown, "1", "a"]);
    world.edit(false);
    let agent = world.stage.agent("a").start();
    for (what, key) in [("is in none", lost), ("belong to no job", unknown)] {
        let progress = refused(&agent, &format!("{what}: {key}")).await;
        assert_eq!((progress.moved, progress.left), (99, 1));
        assert_eq!(world.old.run::<i64>(&["DEL", &key]), 1);
    }
    world.done(&agent).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn jobs_under_a_prefix_with_a_further_colon_do_not_pass_for_bookkeeping() {
    let world = filled(100, Redis::start()).await;
    let rename = "for _, key in ipairs(redis.call('KEYS', ARGV[1] .. ':*')) do
        redis.call('RENAME', key, 'bull_shop:queue::mail' .. string.sub(key, #ARGV[1] + 1)) end";
    let () = world.old.run(&["EVAL", rename, "0", QUEUE]);
    world.edit(false);
    let agent = world.stage.agent("a").start();
    let progress = reported(&agent, |progress| progress.done || progress.error.is_some()).await;
    assert_eq!(progress.done, progress.moved == 100, "{progress:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_confirmation_moves_the_keys_of_a_plugin_unless_both_servers_have_them() {
    let world = filled(100, Redis::start()).await;
    let [pending, index] = ["pending", "index"].map(|name| format!("{QUEUE}:{name}"));
    for (server, key, member) in [
        (&world.old, &pending, "update"),
        (&world.old, &index, "old"),
        (&world.new, &index, "new"),
    ] {
        let _: u8 = server.run(&["SADD", key, member]);
    }
    // These belong to an earlier move of a deleted queue, to the limiter of Bull, and to the relay of BullMQ.
    let note = "bull_shop:queue:gone:cabloy-agent:settings";
    let () = world.old.run(&["SET", note, "1"]);
    let _: u8 = world
        .old
        .run(&["SADD", &format!("{QUEUE}:limiter:limited"), "1"]);
    let () = world.old.run(&["SET", "bull_shop:queue::relay:id", "1"]);
    world.edit(false);
    let agent = world.stage.agent("a").start();
    let progress = refused(&agent, "belong to no job").await;
    assert_eq!((progress.moved, progress.left), (100, 2));
    assert_eq!(progress.details.unwrap().doubt, Some(Doubt::OtherKeys));

    let files = &world.stage.files;
    files.edit(|file| file["moves"][0]["ownership"] = json!("Confirmed"));
    let names_only_index = |error: &String| error.ends_with(&format!("no job: {index}"));
    reported(&agent, |progress| {
        progress.error.iter().any(names_only_index)
    })
    .await;
    let members = |key: &str| -> Vec<String> { world.new.run(&["SMEMBERS", key]) };
    assert_eq!([members(&pending), members(&index)], [["update"], ["new"]]);
    assert!(!world.old.run::<bool>(&["EXISTS", &pending]));
    let _: u8 = world.old.run(&["DEL", &index]);
    assert_eq!(world.done(&agent).await.moved, 100);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn what_workers_write_after_a_loss_of_data_keeps_no_move_open() {
    let world = filled(100, Redis::start()).await;
    for queue in [QUEUE.to_owned(), format!("{QUEUE}-emptied")] {
        let job = format!("{queue}:deleted");
        let _: i64 = world.old.run(&[
            "HSET",
            &job,
            "failedReason",
            "Missing key for job",
            "stacktrace",
            "[]",
        ]);
        let () = world
            .old
            .run(&["SET", &format!("{queue}:stalled-check"), "1"]);
    }
    world.edit(false);
    let agent = world.stage.agent("a").start();
    assert_eq!(world.done(&agent).await.moved, 100);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_pause_through_an_old_pod_during_the_rollout_follows() {
    let world = filled(100, Redis::start()).await;
    let mut before = App::start("vona", &world.old).await;
    before.tell(json!({"stop": null})).await;
    world.edit(true);
    let agent = world.stage.agent("a").start();
    reported(&agent, |progress| progress.left > 0).await;
    for (command, is_paused) in [("pause", true), ("resume", false), ("pause", true)] {
        before.tell(json!({ command: null })).await;
        wait::until(command, SOON, async || {
            is_paused
                == world
                    .new
                    .run::<bool>(&["HEXISTS", &format!("{QUEUE}:meta"), "paused"])
        })
        .await;
    }
}
