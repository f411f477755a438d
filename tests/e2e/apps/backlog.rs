//! A deploy while a queue has a backlog. The `total` of a ledger must wait for all its older entries.

use cabloy_testkit::cabloy::post;

use super::*;

/// While they are held, these take longer than a pod needs to start.
const ENTRIES: usize = 400;

/// These take twice the time after which a queue counts as standing still.
const ENTRIES_WHILE_THE_TOTAL_WAITS: usize = 20;

stories! {
    a_job_of_a_starting_or_stopping_pod_overtakes_no_older_job: cabloy4, vona;
}

async fn a_job_of_a_starting_or_stopping_pod_overtakes_no_older_job(
    framework: Framework,
) -> Result<()> {
    let app = RealApp::new(framework, Project::default()).await?;
    let shop = &mut Shop::apply(app, &json!({}))?;
    shop.deploy(&Release::new("1"));
    let old = shop.add_ready_pod("web").await?;
    let port = shop.pod(&old)?.port;

    fill(shop, port).await?;
    shop.deploy(&Release::new("2").env("FX_TOTAL", "1"));
    let new = shop.start_pod("web").await?;
    assert_eq!(entries_before_total(shop, 1).await?, ENTRIES, "starting");
    shop.until_ready(&new).await?;

    fill(shop, port).await?;
    shop.drain(&old)?;
    let ((), entries) = tokio::try_join!(call(port, "total"), entries_before_total(shop, 2))?;
    assert_eq!(entries, 2 * ENTRIES, "stopping");
    Ok(())
}

async fn call(port: u16, action: &str) -> Result<()> {
    let path = format!("/api/shop/release/work/{action}");
    let json = [("content-type", "application/json")];
    let answer = post(port, &path, &json, &json!({"count": ENTRIES}).to_string()).await?;
    assert_eq!(answer.status, 200, "{answer:?}");
    Ok(())
}

fn added_jobs(shop: &Shop) -> usize {
    let counters: Vec<String> = shop.app.redis.run(&["KEYS", "*ledger:id"]);
    let read = |counter: &String| shop.app.redis.run::<usize>(&["GET", counter]);
    counters.iter().map(read).sum()
}

async fn fill(shop: &mut Shop, port: u16) -> Result<()> {
    shop.app.hold(&["entry"])?;
    let wanted = added_jobs(shop) + ENTRIES;
    call(port, "fill").await?;
    shop.until("the backlog", |shop| added_jobs(shop) == wanted)
        .await
}

/// Returns how many entries have left the queue before the total of this round. Two workers that have each taken a job
/// compete for the framework's lock, so the starts of their jobs have no order.
async fn entries_before_total(shop: &mut Shop, round: usize) -> Result<usize> {
    let jobs = round * (ENTRIES + 1);
    shop.until("a pod to add the total", |shop| added_jobs(shop) == jobs)
        .await?;
    let wanted = shop.app.work("entry").len() + ENTRIES_WHILE_THE_TOTAL_WAITS;
    shop.until("the queue to move on", |shop| {
        shop.app.work("entry").len() >= wanted
    })
    .await?;

    shop.app.hold(&[])?;
    shop.until("all jobs", |shop| {
        shop.app.work("entry").len() + shop.app.work("total").len() == jobs
    })
    .await?;
    let taken = |kind| {
        shop.app
            .work(kind)
            .into_iter()
            .map(|run| run.more["taken"].as_i64().unwrap())
    };
    let total = taken("total").next_back().unwrap();
    Ok(taken("entry").filter(|entry| *entry <= total).count())
}
