//! Which keys a switchover copies, keeps and deletes.

use cabloy_model::object_names::CONFIRM_MOVE;
use cabloy_model::switchover::SwitchoverProgress;
use cabloy_testkit::redis::Version;
use cabloy_testkit::require;

use super::*;

fn count(server: &Redis, pattern: &str) -> usize {
    server.run::<Vec<String>>(&["KEYS", pattern]).len()
}

/// Asserts that the switchover waits because of this key. Then follows the advice of the status, and awaits the commit.
async fn confirm_when_named(shop: &mut Shop, key: &str) -> Result<()> {
    let names_key = |report: &SwitchoverProgress| matches!(&report.delay, Some(Delay::Stuck(cause)) if cause.contains(key));
    shop.until("the name of the key", |shop| {
        shop.open().is_none() || shop.reports().into_iter().any(names_key)
    })
    .await?;
    let open = shop.open().expect("the switchover waits");
    assert!(shop.reports().iter().any(|report| report.can_skip_keys));

    let request = format!("{}/{}", open.roles()[0], open.skip_id.unwrap_or(open.id));
    shop.annotations.insert(CONFIRM_MOVE.into(), request);
    shop.until("the commit", |shop| shop.open().is_none()).await
}

/// Asserts that the last switchover lists a key as incomplete. Its Event must warn without the key's name.
fn assert_only_status_names(shop: &Shop, key: &str) {
    let incomplete = shop.state().finished.pop().unwrap().commit.incomplete;
    assert!(
        incomplete.iter().any(|entry| entry.starts_with(key)),
        "{incomplete:?}"
    );
    assert!(has_event(shop, "SwitchedOver", "could not take some keys"));
    assert!(!has_event(shop, "SwitchedOver", key), "{:?}", shop.events);
}

#[tokio::test]
async fn the_keys_of_another_environment_are_overwritten_only_after_a_confirmation() -> Result<()> {
    const COUNTER: &str = "default_shop:invoice-number";
    let (staging, production) = (Redis::start(), Redis::start());
    set(&staging, COUNTER, "7");
    set(&production, COUNTER, "9000");
    let mut shop = Shop::new(&at(&staging))?;
    shop.add_pod(AppMode::Idle).await?;
    shop.spec["redis"] = at(&production);
    shop.add_pod(AppMode::Idle).await?;
    shop.stop_pod(0).await?;
    shop.until("the name of the key", |shop| {
        shop.open().is_none() || is_delayed_by(shop, COUNTER)
    })
    .await?;
    assert_eq!(get(&production, COUNTER).unwrap(), "9000");

    let request = format!("default/{}", shop.open().unwrap().id);
    shop.annotations.insert(CONFIRM_MOVE.into(), request);
    shop.until("the commit", |shop| shop.open().is_none())
        .await?;
    assert_eq!(get(&production, COUNTER).unwrap(), "7");
    Ok(())
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_sign_out_survives_a_return_whichever_of_the_two_edits_has_a_switchover() -> Result<()> {
    let (first, second) = (Redis::start(), Redis::start());
    for user in ["ann", "bob", "eve"] {
        set(&first, &format!("cache_shop:user:{user}"), "token");
    }
    let mut shop = Shop::new(&at(&first))?;
    shop.add_pod(AppMode::Idle).await?;
    switch_idle_app(&mut shop, at(&second)).await?;

    let _: u8 = second.run(&["DEL", "cache_shop:user:ann"]);
    shop.spec["app"]["sharedWith"] = json!(["other"]);
    shop.spec["redis"] = at(&first);
    shop.add_pod(AppMode::Idle).await?;
    shop.stop_pod(0).await?;
    shop.until("the end of the copy", |shop| {
        let mut moves = shop.file().into_iter().flat_map(|file| &file.moves);
        !moves.any(|open| open.is_optional)
    })
    .await?;
    assert_eq!(count(&first, "cache_shop:user:*"), 2);

    let _: u8 = first.run(&["DEL", "cache_shop:user:bob"]);
    shop.spec["app"]["sharedWith"] = json!([]);
    shop.add_pod(AppMode::Idle).await?;
    shop.stop_pod(0).await?;
    shop.until("an active server", |shop| !shop.state().active.is_empty())
        .await?;
    switch_idle_app(&mut shop, at(&second)).await?;
    assert_eq!(count(&second, "cache_shop:user:*"), 1);
    Ok(())
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_restored_backup_stays_whole_although_the_app_writes_to_the_emptied_old_server()
-> Result<()> {
    let (old, new) = (Redis::start(), Redis::start());
    let restore = "for i = 1, 1000 do redis.call('SET', 'cache_shop:user:' .. i, 'restored') end";
    let () = new.run(&["EVAL", restore, "0"]);
    mark_as_backup(&new);
    set(&old, "cache_shop:user:1", "newer");

    let mut shop = rolled_out(&old, &new).await?;
    assert_eq!(shop.await_commit().await?.kept, ["cache_shop:"]);
    assert_eq!(count(&new, "cache_shop:user:*"), 1000);
    assert_eq!(get(&new, "cache_shop:user:1").unwrap(), "newer");
    assert!(has_event(&shop, "SwitchedOver", "1000 keys cache_shop:*"));
    assert_exact_on(&mut shop, &new).await
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_server_that_the_app_has_left_keeps_its_keys_if_the_present_one_has_lost_its_data()
-> Result<()> {
    let (first, second) = (Redis::start(), Redis::start());
    set(&first, "cache_shop:ann", "token");
    let mut shop = Shop::new(&at(&first))?;
    shop.add_pod(AppMode::Idle).await?;
    switch_idle_app(&mut shop, at(&second)).await?;

    second.flush();
    set(&second, "cache_shop:bob", "token");
    let commit = switch_idle_app(&mut shop, at(&first)).await?;
    assert_eq!((commit.existing, commit.deleted), (1, 0));
    assert_eq!(count(&first, "cache_shop:???"), 2);
    Ok(())
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_copied_limiter_inherits_no_running_job_from_the_new_server() -> Result<()> {
    let (old, new) = (Redis::start(), Redis::start());
    let add_limiter = |server: &Redis, id: &str, jobs: &[&str]| {
        let script = "local name = 'default_shop:b_' .. ARGV[1]
            redis.call('HSET', name .. '_settings', 'running', #ARGV - 1, 'maxConcurrent', 1)
            for i = 2, #ARGV do
                redis.call('HSET', name .. '_job_weights', ARGV[i], 1)
                redis.call('HSET', name .. '_job_clients', ARGV[i], 'client')
                redis.call('ZADD', name .. '_job_expirations', 1, ARGV[i])
            end";
        let () = server.run(&[&["EVAL", script, "0", id], jobs].concat());
    };
    add_limiter(&old, "idle", &[]);
    add_limiter(&old, "busy", &["present"]);
    for id in ["idle", "busy", "restored"] {
        add_limiter(&new, id, &["former"]);
    }
    // These keys only have the names of a limiter.
    let () = old.run(&["HSET", "default_shop:b_ann_settings", "theme", "dark"]);
    set(&old, "default_shop:b_bob_settings", "dark");
    set(&new, "default_shop:b_ann_job_clients", "restored");
    mark_as_backup(&new);

    let mut shop = Shop::new(&at(&old))?;
    shop.add_pod(AppMode::Idle).await?;
    switch_idle_app(&mut shop, at(&new)).await?;
    for (id, keys) in [("idle", 0), ("busy", 3), ("restored", 3), ("ann", 1)] {
        assert_eq!(count(&new, &format!("*:b_{id}_job_*")), keys, "{id}");
    }
    let jobs: Vec<String> = new.run(&["HKEYS", "default_shop:b_busy_job_weights"]);
    assert_eq!(jobs, ["present"]);
    Ok(())
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_backup_of_the_present_server_keeps_the_keys_that_were_deleted_there() -> Result<()> {
    let (first, second, backup) = (Redis::start(), Redis::start(), Redis::start());
    set(&first, "cache_shop:ann", "token");
    let mut shop = Shop::new(&at(&first))?;
    shop.add_pod(AppMode::Idle).await?;
    switch_idle_app(&mut shop, at(&second)).await?;

    backup.replicate(&second);
    let () = backup.run(&["REPLICAOF", "NO", "ONE"]);
    assert_eq!(second.run::<u8>(&["DEL", "cache_shop:ann"]), 1);
    assert_eq!(switch_idle_app(&mut shop, at(&backup)).await?.deleted, 0);
    assert!(get(&backup, "cache_shop:ann").is_some());
    Ok(())
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_client_with_its_own_prefix_keeps_its_keys_and_neither_blpop_nor_watch_prevents_that()
-> Result<()> {
    let (old, new) = (Redis::start(), Redis::start());
    set(&old, "cart:ann", "3 books");
    for server in [&old, &new] {
        set(server, "cart:bob", "replicated");
    }
    set(&new, "cart:eve", "restored");
    mark_as_backup(&new);
    let mut shop = Shop::new(&at(&old))?;
    shop.add_pod(AppMode::Idle).await?;
    shop.spec["redis"] = at(&new);
    for _ in 0..3 {
        shop.add_pod(AppMode::Waiting).await?;
    }
    shop.stop_pod(0).await?;
    shop.until("the commit", |shop| shop.open().is_none())
        .await?;

    let () = new.run(&["RPUSH", "default_shop:mails", "invoice"]);
    shop.until("the mail", |shop| !shop.mails().is_empty())
        .await?;
    assert_eq!(shop.mails(), ["invoice for 3 books"]);
    assert_eq!(get(&new, "cart:bob"), None, "the app has deleted it");
    assert!(get(&new, "cart:eve").is_some());
    Ok(())
}

#[tokio::test]
#[ignore = "e2e"]
async fn fields_keep_their_expiry_and_a_key_that_an_older_server_cannot_take_is_named() {
    let program = require!(Version::V8.program());
    let [old, new] = [(); 2].map(|()| Redis::builder().binary(&program).start());
    let older = Redis::builder()
        .binary(require!(Version::V6_2.program()))
        .start();
    let fill = "for i = 1, ARGV[1] do redis.call('HSET', KEYS[1], i, 'code') end
        redis.call('HEXPIRE', KEYS[1], 600, 'FIELDS', 1, 2)";
    let hashes = [("default_shop:small", "3"), ("default_shop:big", "3000")];
    for (key, fields) in hashes {
        let () = old.run(&["EVAL", fill, "1", key, fields]);
    }
    let () = old.run(&["XADD", "default_shop:stream", "1-1", "field", "value"]);

    let mut shop = Shop::new(&at(&old)).unwrap();
    shop.add_pod(AppMode::Idle).await.unwrap();
    let commit = switch_idle_app(&mut shop, at(&new)).await.unwrap();
    assert_eq!(commit.incomplete, [""; 0]);
    for (key, _) in hashes {
        let ttls: Vec<i64> = new.run(&["HTTL", key, "FIELDS", "2", "1", "2"]);
        assert!(matches!(ttls[..], [-1, 1..=601]), "{key}: {ttls:?}");
    }

    shop.spec["redis"] = at(&older);
    shop.add_pod(AppMode::Idle).await.unwrap();
    shop.stop_pod(0).await.unwrap();
    confirm_when_named(&mut shop, "default_shop:small")
        .await
        .unwrap();
    for text in [
        "default_shop:small (its fields no longer expire)",
        "default_shop:big (its fields no longer expire)",
    ] {
        assert_only_status_names(&shop, text);
    }
    assert_eq!(older.run::<u8>(&["XLEN", "default_shop:stream"]), 1);

    switch_idle_app(&mut shop, at(&new)).await.unwrap();
    assert_eq!(new.run::<u8>(&["XLEN", "default_shop:stream"]), 1);
}

#[tokio::test]
#[ignore = "e2e"]
async fn big_keys_neither_fill_the_new_server_nor_keep_the_switchover_open() -> Result<()> {
    let old = Redis::builder().setting("rdbcompression", "no").start();
    let new = Redis::builder().setting("maxmemory", "12mb").start();
    let fill = "local text = string.rep('x', 100000) for i = 1, 200 do
        redis.call('HSET', 'default_shop:hash', i, text)
        redis.call('XADD', 'default_shop:stream', '*', 'field', text) end
        redis.call('XGROUP', 'CREATE', 'default_shop:stream', 'mail', 0)
        redis.call('XREADGROUP', 'GROUP', 'mail', 'ann', 'COUNT', 7, 'STREAMS', 'default_shop:stream', '>')
        redis.call('EXPIRE', 'default_shop:stream', 600)";
    let () = old.run(&["EVAL", fill, "0"]);
    let mut shop = Shop::new(&at(&old))?;
    shop.add_pod(AppMode::Idle).await?;
    shop.spec["redis"] = at(&new);
    shop.add_pod(AppMode::Idle).await?;
    shop.stop_pod(0).await?;
    shop.until("the cause", |shop| {
        is_delayed_by(shop, "raise its maxmemory")
    })
    .await?;
    assert_eq!(count(&new, "*:piece:*"), 0);

    let () = new.run(&["CONFIG", "SET", "maxmemory", "0"]);
    shop.until("the commit", |shop| shop.open().is_none())
        .await?;
    assert_eq!(new.run::<u8>(&["HLEN", "default_shop:hash"]), 200);
    assert_eq!(new.run::<u8>(&["XLEN", "default_shop:stream"]), 200);
    let groups =
        |server: &Redis| server.run::<redis::Value>(&["XINFO", "GROUPS", "default_shop:stream"]);
    assert_eq!(groups(&new), groups(&old));
    assert!(new.run::<i64>(&["PTTL", "default_shop:stream"]) > 0);
    Ok(())
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_key_that_cannot_be_copied_stays_behind_only_after_a_confirmation() -> Result<()> {
    let old = Redis::builder().setting("rdbcompression", "no").start();
    let new = Redis::start();
    let fill = "redis.call('XADD', 'default_shop:huge', '*', 'field', string.rep('x', 20000000))";
    let () = old.run(&["EVAL", fill, "0"]);
    set(&old, "cache_shop:ann", "token");
    let mut shop = Shop::new(&at(&old))?;
    shop.add_pod(AppMode::Idle).await?;
    shop.spec["redis"] = at(&new);
    shop.add_pod(AppMode::Idle).await?;
    shop.stop_pod(0).await?;

    confirm_when_named(&mut shop, "default_shop:huge").await?;
    assert_only_status_names(&shop, "default_shop:huge (not copied");
    assert!(get(&new, "cache_shop:ann").is_some());
    assert_eq!(count(&new, "*:huge") + count(&new, "*:piece:*"), 0);
    assert_eq!(count(&old, "*:huge"), 1);
    Ok(())
}

#[tokio::test]
#[ignore = "e2e"]
async fn a_changing_key_that_is_too_big_for_the_pause_stays_behind_after_a_confirmation()
-> Result<()> {
    let (old, new) = (Redis::start(), Redis::start());
    let mut shop = rolled_out(&old, &new).await?;
    // The app writes to this hash in each round.
    let fill = "for i = 1, 200000 do redis.call('HSET', 'io_shop:big', 'more ' .. i, i) end";
    let () = old.run(&["EVAL", fill, "0"]);

    confirm_when_named(&mut shop, "io_shop:big").await?;
    assert_only_status_names(&shop, "io_shop:big (not copied");
    assert!(!new.run::<bool>(&["HEXISTS", "io_shop:big", "more 1"]));
    assert!(get(&new, "io_shop:count").is_some());
    Ok(())
}
