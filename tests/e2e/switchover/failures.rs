//! Switchovers while agents, processes, servers and the operator fail.

use cabloy_model::object_names::ABANDON_MOVE;
use cabloy_testkit::pod::SOON;
use cabloy_testkit::{process, wait};
use rustix::process::Signal;

use super::*;

/// Returns a field of the open switchover's register.
fn field(shop: &Shop, server: &Redis, name: &str) -> Option<String> {
    server.run(&["HGET", &shop.open()?.register, name])
}

#[tokio::test]
#[ignore = "e2e"]
async fn the_app_switches_although_the_mover_dies_and_the_operator_is_down() -> Result<()> {
    let (old, new) = (Redis::start(), Redis::start());
    set(&old, "cache_shop:signs-out", "token");
    let mut shop = rolled_out(&old, &new).await?;
    shop.add_pod(AppMode::Blocked).await?;
    shop.until("a hold", |shop| field(shop, &new, "hold").is_some())
        .await?;
    for pod in &mut shop.pods {
        pod.agent = None;
    }
    // Only a new copy can notice these, because no process reports them.
    assert!(get(&new, "cache_shop:signs-out").is_some());
    assert_eq!(old.run::<u8>(&["DEL", "cache_shop:signs-out"]), 1);
    set(&old, "cache_shop:meanwhile", "token");
    assert_exact_on(&mut shop, &old).await?;

    // From here on, nothing reconciles. A pod starts all the same.
    let () = old.run(&["RPUSH", "io_shop:unblock", "now"]);
    shop.create_pod(shop.newest_revision("web")?, AppMode::Checking)?;
    let has_switched = async || field(&shop, &new, "committed").is_some();
    wait::until("the commit", 3 * SOON, has_switched).await;
    shop.pods[3].agent = None;
    let name = shop.create_pod(shop.newest_revision("web")?, AppMode::Checking)?;
    let count = get(&new, "io_shop:count");
    wait::until("the app to use the new server", SOON, async || {
        shop.started().contains(&name) && get(&new, "io_shop:count") != count
    })
    .await;
    assert!(get(&new, "cache_shop:meanwhile").is_some());
    assert_eq!(get(&new, "cache_shop:signs-out"), None);
    assert_exact_on(&mut shop, &new).await
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_blocked_process_is_named_and_the_app_stays_on_the_old_server() -> Result<()> {
    let (old, new) = (Redis::start(), Redis::start());
    let mut shop = rolled_out(&old, &new).await?;
    shop.add_pod(AppMode::Blocked).await?;
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname")?;
    let host = host.trim();
    let cause = format!("a process in pod {host} does not pause in time");
    shop.until("the cause", |shop| is_delayed_by(shop, &cause))
        .await?;
    assert_exact_on(&mut shop, &old).await?;

    let () = old.run(&["RPUSH", "io_shop:unblock", "now"]);
    shop.await_commit().await?;
    assert_exact_on(&mut shop, &new).await
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_frozen_process_is_left_behind_and_wakes_up_on_the_new_server() -> Result<()> {
    let (old, new) = (Redis::start(), Redis::start());
    let mut shop = Shop::new(&at(&old))?;
    start(&mut shop).await?;
    shop.spec["redis"] = at(&new);
    shop.add_pod(AppMode::Idle).await?;
    shop.add_pod(AppMode::Blocked).await?;
    shop.add_pod(AppMode::Checking).await?;
    shop.stop_pod(0).await?;
    shop.stop_pod(0).await?;
    shop.until("a hold", |shop| field(shop, &new, "hold").is_some())
        .await?;

    let first_mover = field(&shop, &new, "mover");
    let frozen = shop.pods[0].app.as_ref().unwrap().leader().pid();
    process::freeze(frozen);
    drop(shop.pods.remove(1));
    shop.until("a new attempt", |shop| {
        field(shop, &new, "mover").is_some_and(|mover| Some(mover) != first_mover)
    })
    .await?;
    shop.await_commit().await?;
    process::signal(frozen, Signal::CONT);
    shop.until("the process to switch", |shop| {
        shop.pods[0].logs().contains(" now: ")
    })
    .await?;
    assert_exact_on(&mut shop, &new).await
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_new_server_that_loses_its_data_or_connections_gets_another_copy() -> Result<()> {
    let (old, new) = (Redis::start(), Redis::start());
    set(&old, "cache_shop:ann", "token");
    let mut shop = rolled_out(&old, &new).await?;
    shop.add_pod(AppMode::Blocked).await?;
    shop.until("the copy", |_| get(&new, "cache_shop:ann").is_some())
        .await?;

    new.flush();
    let _: u64 = new.run(&["CLIENT", "KILL", "TYPE", "normal"]);
    let () = old.run(&["RPUSH", "io_shop:unblock", "now"]);
    shop.await_commit().await?;
    assert!(get(&new, "cache_shop:ann").is_some());
    assert_exact_on(&mut shop, &new).await
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_dead_old_server_blocks_nothing_and_its_replica_keeps_all_but_the_caches() -> Result<()> {
    let (old, new) = (Redis::start(), Redis::start());
    let mut shop = Shop::new(&at(&old))?;
    shop.add_pod(AppMode::Idle).await?;
    set(&new, "cache_shop:ann", "token");
    set(&new, "summer_shop:price", "1");
    old.kill();

    shop.spec["redis"] = at(&new);
    shop.add_pod(AppMode::Checking).await?;
    assert_eq!(shop.await_commit().await?.pause_ms, None);
    assert!(get(&new, "cache_shop:ann").is_some());
    assert_eq!(get(&new, "summer_shop:price"), None);
    assert!(has_event(&shop, "MoveAbandoned", "without the keys"));
    assert_exact_on(&mut shop, &new).await
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_small_new_server_stops_only_the_switchover_until_it_is_abandoned() -> Result<()> {
    let old = Redis::start();
    let new = Redis::builder().setting("maxmemory", "8mb").start();
    let fill =
        "for i = 1, 20000 do redis.call('SET', 'cache_shop:' .. i, string.rep('x', 1000)) end";
    let () = old.run(&["EVAL", fill, "0"]);
    let mut shop = rolled_out(&old, &new).await?;
    shop.until("the cause", |shop| {
        is_delayed_by(shop, "raise its maxmemory")
    })
    .await?;
    assert_eq!(new.run::<Vec<String>>(&["KEYS", "cache_shop:1*"]), [""; 0]);
    assert_exact_on(&mut shop, &old).await?;

    let request = format!("cache/{}", shop.open().unwrap().id);
    shop.annotations.insert(ABANDON_MOVE.into(), request);
    assert_eq!(shop.await_commit().await?.pause_ms, None);
    assert!(get(&new, "io_shop:count").is_some());
    Ok(())
}

#[tokio::test]
#[ignore = "e2e"]
async fn clients_without_a_mark_end_the_switchover_before_a_key_is_removed() -> Result<()> {
    let (old, new) = (Redis::start(), Redis::start());
    let mut shop = Shop::new(&at(&old))?;
    shop.add_pod(AppMode::Unmarked).await?;
    shop.spec["redis"] = at(&new);
    shop.add_pod(AppMode::Unmarked).await?;
    set(&old, "cache_shop:ann", "token");
    set(&new, "cache_shop:bob", "token");
    shop.stop_pod(0).await?;

    shop.until("the end", |shop| shop.open().is_none()).await?;
    assert!(has_event(&shop, "SwitchoverGivenUp", "does not recognize"));
    assert!(get(&new, "cache_shop:bob").is_some());
    Ok(())
}

#[tokio::test]
#[ignore = "e2e"]
async fn pods_use_a_new_server_at_once_if_it_allows_no_scripts() -> Result<()> {
    let old = Redis::start();
    let new = Redis::builder().without(&["eval"]).start();
    let mut shop = Shop::new(&at(&old))?;
    shop.add_pod(AppMode::Idle).await?;
    shop.spec["redis"]["roles"] = json!({"broadcast": at(&new)});
    shop.add_pod(AppMode::Checking).await?;
    assert!(has_event(&shop, "SwitchoverGivenUp", "+eval"));
    assert_exact_on(&mut shop, &old).await
}
