//! Edits the Redis of an app that checks its own locks, sign-ins, caches, counters and messages meanwhile.

mod failures;
mod keys;
mod load;
mod old_servers;
mod preload;

use std::assert_matches;

use anyhow::Result;
use cabloy_model::switchover::{Commit, Delay, Stage};
use cabloy_testkit::certs::Authority;
use cabloy_testkit::redis::{Redis, Sentinels};
use cabloy_tests::shop::{AppMode, CheckingApp, connection as at};
use serde_json::{Value, json};

type Shop = cabloy_tests::shop::Shop<CheckingApp>;

/// Starts two pods.
async fn start(shop: &mut Shop) -> Result<()> {
    shop.add_pod(AppMode::Checking).await?;
    shop.add_pod(AppMode::Checking).await?;
    shop.await_rounds().await
}

/// Returns an app whose pods were all replaced after an edit from `old` to `new`.
async fn rolled_out(old: &Redis, new: &Redis) -> Result<Shop> {
    let mut shop = Shop::new(&at(old))?;
    start(&mut shop).await?;
    shop.spec["redis"] = at(new);
    shop.roll().await?;
    Ok(shop)
}

/// Replaces the only pod by an idle one with this field `redis`, and returns the commit.
async fn switch_idle_app(shop: &mut Shop, redis: Value) -> Result<Commit> {
    shop.spec["redis"] = redis;
    shop.add_pod(AppMode::Idle).await?;
    shop.stop_pod(0).await?;
    shop.until("the commit", |shop| shop.open().is_none())
        .await?;
    Ok(shop.state().finished.pop().unwrap().commit)
}

fn has_event(shop: &Shop, reason: &str, text: &str) -> bool {
    shop.events
        .iter()
        .any(|event| event.0 == reason && event.1.contains(text))
}

fn get(server: &Redis, key: &str) -> Option<String> {
    server.run(&["GET", key])
}

fn set(server: &Redis, key: &str, value: &str) {
    let () = server.run(&["SET", key, value]);
}

/// Gives a server the marker that a backup of the app has.
fn mark_as_backup(server: &Redis) {
    let id = cabloy_model::syntax::digest::hex(&[b"shop"], 8);
    let owner = json!({"cluster": "prod/shop", "id": id, "pod": "web", "since": 1, "at": 1});
    let owners = "cache_shop:cabloy-agent:users";
    let field = format!("prod/shop {id}");
    let () = server.run(&["HSET", owners, &field, &owner.to_string()]);
}

fn is_permitted(shop: &Shop) -> bool {
    let open = shop.open();
    open.is_some_and(|open| matches!(open.stage, Stage::Permitted(_)))
}

/// Returns whether an agent reports a delay whose message contains `text`.
fn is_delayed_by(shop: &Shop, text: &str) -> bool {
    shop.reports()
        .into_iter()
        .filter_map(|report| report.delay.clone())
        .any(|mut delay: Delay| delay.message_mut().contains(text))
}

/// Asserts that the app has seen no wrong result, and that it writes to `server` now.
async fn assert_exact_on(shop: &mut Shop, server: &Redis) -> Result<()> {
    let before = get(server, "io_shop:count");
    shop.await_rounds().await?;
    assert_eq!(shop.wrong(), [""; 0], "{}", shop.describe());
    assert_ne!(get(server, "io_shop:count"), before);
    Ok(())
}

#[tokio::test]
async fn an_edit_gives_no_wrong_result_and_copies_only_the_keys_of_the_app() -> Result<()> {
    let (old, new) = (Redis::start(), Redis::start());
    let () = old.run(&["SET", "cache_shop:ann", "token", "PX", "600000"]);
    let () = old.run(&["ZADD", "io_shop:sockets", "1.5", "a", "-2", "b"]);
    let () = old.run(&["XADD", "default_shop:stream", "1-1", "field", "value"]);
    set(&old, "default_shop:long", &"x".repeat(600_000));
    set(&old, "model_shop:other-row", "old");
    set(&old, "cache_blog:bob", "token");
    for key in ["cache_shop:restored", "summer_shop:row", "cache_blog:eve"] {
        set(&new, key, "from before");
    }
    mark_as_backup(&new);

    let mut shop = rolled_out(&old, &new).await?;
    assert_eq!(get(&new, "io_shop:count"), None, "new pods borrow");
    let commit = shop.await_commit().await?;
    let last_on_old = get(&old, "io_shop:count");
    assert_exact_on(&mut shop, &new).await?;
    assert_eq!(get(&old, "io_shop:count"), last_on_old);
    assert!(commit.pause_ms.is_some());
    assert_eq!((commit.existing, commit.deleted, commit.emptied), (1, 0, 1));

    let ttl: i64 = new.run(&["PTTL", "cache_shop:ann"]);
    assert!((1..600_000).contains(&ttl), "{ttl}");
    assert_eq!(new.run::<i64>(&["PTTL", "default_shop:long"]), -1);
    assert_eq!(new.run::<usize>(&["STRLEN", "default_shop:long"]), 600_000);
    assert_eq!(new.run::<usize>(&["XLEN", "default_shop:stream"]), 1);
    assert_eq!(
        new.run::<String>(&["ZSCORE", "io_shop:sockets", "a"]),
        "1.5"
    );
    for key in ["summer_shop:row", "model_shop:other-row", "cache_blog:bob"] {
        assert_eq!(get(&new, key), None, "{key}");
    }
    assert!(get(&new, "cache_blog:eve").is_some());
    assert!(get(&new, "cache_shop:restored").is_some());
    assert!(get(&old, "cache_shop:ann").is_some());
    let reasons: Vec<_> = shop.events.iter().map(|(reason, _)| *reason).collect();
    assert!(reasons.contains(&"SwitchedOver"), "{reasons:?}");
    Ok(())
}

#[tokio::test]
#[ignore = "e2e"]
async fn without_a_switchover_the_same_edit_gives_wrong_results() -> Result<()> {
    let (old, new) = (Redis::start(), Redis::start());
    set(&new, "cache_shop:from-before", "token");
    mark_as_backup(&new);
    let mut shop = Shop::new(&at(&old))?;
    shop.spec["app"]["sharedWith"] = json!(["other"]);
    start(&mut shop).await?;
    shop.spec["redis"] = at(&new);
    shop.roll().await?;

    let wrong = shop.wrong().join("\n");
    for kind in ["sign-in", "counter", "limiter"] {
        assert!(wrong.contains(kind), "{kind}: {wrong}");
    }
    assert_eq!(shop.open(), None);
    assert!(get(&new, "cache_shop:from-before").is_some());
    Ok(())
}

#[tokio::test]
#[ignore = "e2e"]
async fn an_edit_of_the_database_is_exact_with_ioredis_4() -> Result<()> {
    let server = Redis::start();
    let mut shop = Shop::new(&at(&server))?;
    shop.app.ioredis = "ioredis-4";
    shop.spec["redis"]["db"] = json!(3);
    start(&mut shop).await?;
    shop.spec["redis"]["db"] = json!(0);
    shop.roll().await?;
    shop.await_commit().await?;
    assert_exact_on(&mut shop, &server).await
}

#[tokio::test]
#[ignore = "e2e"]
async fn an_edit_from_password_and_tls_to_sentinel_is_exact_with_ioredis_4() -> Result<()> {
    let authority = Authority::new()?;
    let old = Redis::builder().password("secret").tls(&authority, false);
    let (old, new) = (old.start(), Redis::start());
    let replica = Redis::start();
    replica.replicate(&new);
    let sentinels = Sentinels::start(&new);
    let mut redis = at(&old);
    redis["passwordSecretRef"] = json!({"name": "old", "key": "password"});
    redis["tls"] = json!({"caSecretRef": {"name": "old", "key": "ca"}});
    let mut shop = Shop::new(&json!({"connections": {"default": redis}}))?;
    shop.app.ioredis = "ioredis-4";
    shop.secrets.insert("old/password".into(), "secret".into());
    shop.secrets.insert("old/ca".into(), authority.pem.clone());
    start(&mut shop).await?;

    let client = sentinels.client();
    let sentinel = json!({"masterName": client["name"], "nodes": client["sentinels"]});
    shop.spec["redis"] = json!({"connections": {"default": {"sentinel": sentinel}}});
    shop.roll().await?;
    shop.await_commit().await?;
    assert_exact_on(&mut shop, &new).await
}

#[tokio::test]
#[ignore = "e2e"]
async fn another_name_of_the_same_server_touches_no_key() -> Result<()> {
    let server = Redis::start();
    set(&server, "model_shop:other-row", "cached");
    let mut shop = Shop::new(&at(&server))?;
    start(&mut shop).await?;
    shop.spec["redis"]["host"] = json!("localhost");
    shop.roll().await?;
    assert_eq!(shop.await_commit().await?.copied, 0);
    assert!(get(&server, "model_shop:other-row").is_some());
    assert_exact_on(&mut shop, &server).await
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_revert_after_the_commit_removes_what_is_outdated_even_if_no_key_is_left() -> Result<()> {
    let (old, new) = (Redis::start(), Redis::start());
    set(&old, "worker_shop:signed-in", "token");
    set(&old, "summer_shop:price", "1");
    let mut shop = rolled_out(&old, &new).await?;
    shop.await_commit().await?;
    assert_eq!(new.run::<u8>(&["DEL", "worker_shop:signed-in"]), 1);

    shop.spec["redis"] = at(&old);
    shop.roll().await?;
    assert_matches!(shop.await_commit().await?.kept[..], []);
    assert!(has_event(
        &shop,
        "SwitchedOver",
        "outdated keys were deleted"
    ));
    assert_eq!(get(&old, "worker_shop:signed-in"), None);
    assert_eq!(get(&old, "summer_shop:price"), None);
    assert_exact_on(&mut shop, &old).await
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_second_edit_and_a_revert_withdraw_the_permit() -> Result<()> {
    let (old, new, third) = (Redis::start(), Redis::start(), Redis::start());
    let mut shop = rolled_out(&old, &new).await?;
    // It keeps each switchover from its commit, however slow this test is.
    shop.add_pod(AppMode::Blocked).await?;
    shop.until("the permit", is_permitted).await?;

    shop.spec["redis"] = at(&old);
    shop.until("the withdrawal", |shop| shop.open().is_none())
        .await?;
    shop.add_pod(AppMode::Checking).await?;
    assert_exact_on(&mut shop, &old).await?;

    shop.spec["redis"] = at(&third);
    drop(shop.pods.remove(2));
    shop.roll().await?;
    shop.await_commit().await?;
    assert_eq!(shop.state().finished.len(), 1);
    assert_exact_on(&mut shop, &third).await
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_pod_of_the_old_revision_waits_for_the_withdrawal_and_borrows_after_the_commit()
-> Result<()> {
    let (old, new) = (Redis::start(), Redis::start());
    let mut shop = Shop::new(&at(&old))?;
    start(&mut shop).await?;
    let before = shop.newest_revision("web")?;
    shop.spec["redis"] = at(&new);
    shop.roll().await?;
    shop.add_pod(AppMode::Blocked).await?;
    shop.until("the permit", is_permitted).await?;

    let name = shop.create_pod(before.clone(), AppMode::Checking)?;
    cabloy_testkit::wait::until("the app to wait", cabloy_testkit::pod::SOON, async || {
        shop.pods[3].logs().contains("waits with its start")
    })
    .await;
    assert!(!shop.started().contains(&name));
    shop.until("the app to start", |shop| shop.started().contains(&name))
        .await?;
    assert_eq!(shop.open().unwrap().stage, Stage::Borrowing);
    assert_exact_on(&mut shop, &old).await?;

    shop.stop_pod(3).await?;
    let () = old.run(&["RPUSH", "io_shop:unblock", "now"]);
    shop.await_commit().await?;
    let name = shop.create_pod(before, AppMode::Checking)?;
    shop.until("the app to start", |shop| shop.started().contains(&name))
        .await?;
    assert_exact_on(&mut shop, &new).await
}
