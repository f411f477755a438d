//! Switchovers during which the app changes: its number of pods, its release, or a big key.

use std::time::Duration;

use cabloy_testkit::redis::Version;
use cabloy_testkit::require;

use super::*;

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_pods_come_and_go_during_a_copy_from_redis_6_2_to_valkey() {
    let [old, new] = [Version::V6_2, Version::Valkey9_1].map(Version::program);
    let old = Redis::builder().binary(require!(old)).start();
    let new = Redis::builder().binary(require!(new)).start();
    set(&old, "cache_shop:ann", "token");
    let mut shop = rolled_out(&old, &new).await.unwrap();
    // It keeps the switchover from its commit, however slow this test is.
    shop.add_pod(AppMode::Blocked).await.unwrap();
    let has_copied = |_: &Shop| get(&new, "cache_shop:ann").is_some();
    shop.until("the copy", has_copied).await.unwrap();

    // An autoscaler adds a pod and removes it, and a deploy replaces the first two.
    shop.add_pod(AppMode::Checking).await.unwrap();
    shop.await_rounds().await.unwrap();
    shop.stop_pod(3).await.unwrap();
    for _ in 0..2 {
        shop.add_pod(AppMode::Checking).await.unwrap();
        shop.await_rounds().await.unwrap();
        shop.stop_pod(0).await.unwrap();
    }
    drop(shop.pods.remove(0));
    let commit = shop.await_commit().await.unwrap();
    assert!(commit.pause_ms.is_some());
    assert_exact_on(&mut shop, &new).await.unwrap();
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_a_big_sorted_set_that_changes_all_the_time_is_named_and_arrives_whole()
-> Result<()> {
    const KEY: &str = "default_shop:ranking";
    let (old, new) = (Redis::start(), Redis::start());
    let fill = "for i = 1, 200000 do redis.call('ZADD', KEYS[1], i, 'player ' .. i) end";
    let () = old.run(&["EVAL", fill, "1", KEY]);
    let mut shop = rolled_out(&old, &new).await?;

    // The test writes in place of the app, and reports the key as a process does.
    let changed = format!("{}:changed", shop.open().unwrap().register);
    let write = async {
        let mut pace = tokio::time::interval(Duration::from_millis(5));
        loop {
            pace.tick().await;
            let () = old.run(&["ZINCRBY", KEY, "1", "player 1"]);
            let () = new.run(&["ZADD", &changed, "0", KEY]);
        }
    };
    let is_named = |shop: &Shop| is_delayed_by(shop, KEY);
    tokio::select! {
        waited = shop.until("the delay", is_named) => waited?,
        () = write => {}
    }

    shop.await_commit().await?;
    assert_eq!(new.run::<u32>(&["ZCARD", KEY]), 200_000);
    let [before, after] =
        [&old, &new].map(|server| server.run::<String>(&["ZSCORE", KEY, "player 1"]));
    assert_eq!(after, before);
    assert_exact_on(&mut shop, &new).await
}
