//! An app that has run before gets its resource. A client whose data is elsewhere than the resource says stays there.

use anyhow::Context as _;
use cabloy_testkit::cabloy::{BOOT, merge, post};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::wait::try_until;
use cabloy_tests::shop::connection;

use super::*;

/// Start of the keys of the module's queue `mail`.
const MAILS: &str = "bull_shop:queue:-||shop-release.queue.mail";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn vona_queues_with_their_own_database_stay_there_in_an_edit_of_another_role() {
    cabloy_testkit::require!(cabloy_testkit::cabloy::available());
    Box::pin(adopt_edit_cache_and_follow_advice())
        .await
        .unwrap();
}

async fn adopt_edit_cache_and_follow_advice() -> Result<()> {
    let own = json!({"redis": {"clients": {"queue": {"db": 3}}}});
    let app = RealApp::vona_with(&own)?;
    let port = app.redis.addr().port().to_string();
    let shop = &mut Shop::apply(app, &json!({}))?;
    shop.spec["app"] = json!({"name": "shop", "framework": "vona"});
    shop.deploy(&Release::new("1").env("REDIS_DEFAULT_PORT", port));

    // Jobs wait in a paused queue, so their number shows where each pod adds its own.
    let meta = format!("{MAILS}:meta");
    let _: u32 = in_own_database(shop, &["HSET", &meta, "paused", "1"]);
    let () = shop.app.redis.run(&["SET", "cache_shop:ann", "signed in"]);
    let plain_pod = shop.start_pod_before_resource("web")?;
    add_mail(shop, plain_pod.port, 1).await?;

    shop.roll_out().await?;
    drop(plain_pod);
    add_mail(shop, shop.pods[0].port, 2).await?;
    let expected = json!({"redis": {"roles": {"queue": {"db": 3}}}});
    assert_eq!(until_advice(shop).await?, expected);

    let cache = Redis::start();
    shop.spec["redis"]["roles"]["cache"] = connection(&cache);
    shop.roll_out().await?;
    shop.until("the switchover of the cache", |shop| {
        let has_ended = shop.file()?.switchovers.open.is_empty();
        (has_ended && cache.run::<bool>(&["EXISTS", "cache_shop:ann"])).then_some(())
    })
    .await?;
    add_mail(shop, shop.pods[0].port, 3).await?;
    let lines = until_advice(shop).await?;
    assert_eq!(lines, expected);

    merge(&mut shop.spec, &lines);
    shop.roll_out().await?;
    shop.until("the end of the advice", |shop| {
        shop.adoption_advice.is_none()
    })
    .await?;
    add_mail(shop, shop.pods[0].port, 4).await?;
    assert_no_job_has_moved(shop);

    let [paused, wait] = ["paused", "wait"].map(|list| format!("{MAILS}:{list}"));
    let _: u32 = in_own_database(shop, &["HDEL", &meta, "paused"]);
    let () = in_own_database(shop, &["RENAME", &paused, &wait]);
    shop.until("all mails", |shop| shop.app.work("mail").len() == 4)
        .await
}

/// Sends a command to the database that only the app's own configuration names.
fn in_own_database<T: redis::FromRedisValue>(shop: &Shop, command: &[&str]) -> T {
    let script = "redis.call('SELECT', 3) return redis.call(unpack(ARGV))";
    let words = [&["EVAL", script, "0"], command].concat();
    shop.app.redis.run(&words)
}

/// Lets the app on this port add a job, and waits until its own database has `total` of them.
async fn add_mail(shop: &Shop, port: u16, total: u32) -> Result<()> {
    let json = [("content-type", "application/json")];
    try_until("the app to take a mail", BOOT, async || {
        let answer = post(port, "/api/shop/release/work/push", &json, "{}").await?;
        anyhow::ensure!(answer.status == 200, "{answer:?}");
        Ok(())
    })
    .await?;
    let paused = format!("{MAILS}:paused");
    try_until(&format!("{total} mails in database 3"), BOOT, async || {
        let found: u32 = in_own_database(shop, &["LLEN", &paused]);
        (found == total).then_some(()).ok_or(found)
    })
    .await
    .with_context(|| shop.describe())
}

/// Waits until the status names `queue`, and returns the lines that it gives for the spec.
async fn until_advice(shop: &mut Shop) -> Result<Value> {
    let message = shop
        .until("OtherDatabase", |shop| shop.adoption_advice.clone())
        .await?;
    let parts = message.split_once("write under spec: ");
    let (cause, lines) = parts.with_context(|| format!("no lines to write: {message}"))?;
    assert!(cause.contains("queue"), "{message}");
    Ok(serde_yaml::from_str(lines)?)
}

fn assert_no_job_has_moved(shop: &Shop) {
    let is_about_jobs = |reason: &str| ["MovingJobs", "JobsMoved"].contains(&reason);
    let events = &shop.events;
    assert!(
        !events.iter().any(|(reason, _)| is_about_jobs(reason)),
        "{events:?}"
    );
    let in_database_0: Vec<String> = shop.app.redis.run(&["KEYS", &format!("{MAILS}:*")]);
    assert!(in_database_0.is_empty(), "{in_database_0:?}");
}
