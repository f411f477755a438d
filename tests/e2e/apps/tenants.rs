//! An app with many tenants and a distant Redis is deployed, and moves its queues.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context as _, anyhow};
use cabloy_model::problem::Severity;
use cabloy_testkit::cabloy::post;
use cabloy_testkit::events::tick_of;
use cabloy_testkit::proxy::Proxy;
use cabloy_testkit::redis::Redis;

use super::*;

/// Number of tenants, with the default one.
const TENANTS: usize = 200;

const ROUND_TRIP: Duration = Duration::from_millis(30);

/// Timetable of each tenant, and its interval.
const PATTERN: &str = "*/30 * * * * *";
const INTERVAL_MS: i64 = 30_000;

/// Timeout for a step of all tenants.
const TIMEOUT: Duration = Duration::from_mins(5);

/// Header with which a request selects its tenant.
const TENANT_HEADER: &str = "x-tenant";

stories! {
    many_tenants_lose_no_job_and_raise_no_alarm: nightly_vona;
}

async fn many_tenants_lose_no_job_and_raise_no_alarm(_: Framework) -> Result<()> {
    let instances: Value = tenants().map(|name| (name, json!({}))).collect();
    let config = json!({"instance": {"instances": instances, "headerField": TENANT_HEADER}});
    let app = RealApp::vona_with(&config)?;
    let [ledger, new] = [Redis::start(), Redis::start()];
    let to_old = Proxy::start(app.redis.addr(), ROUND_TRIP).await;
    let to_ledger = Proxy::start(ledger.addr(), ROUND_TRIP).await;
    let to_new = Proxy::start(new.addr(), ROUND_TRIP).await;
    let redis = json!({
        "connections": {"default": through(&to_old)},
        "roles": {"redlock": through(&to_ledger)},
    });
    let shop = &mut Shop::apply(app, &json!({"redis": redis}))?;

    let schedules = json!({"stock": {"pattern": PATTERN}});
    shop.deploy(&Release::new("1").schedules(&schedules));
    let first = add_ready_pod(shop).await?;
    until_each_tenant_ticks(shop).await?;

    shop.deploy(&Release::new("2").schedules(&schedules));
    let second = replace(shop, &first).await?;
    until_without_alarm(shop, "the jobs of the deploy", |shop| {
        shop.app.count("mail", &second) >= TENANTS
    })
    .await?;
    until_each_tenant_ticks(shop).await?;

    shop.spec["redis"]["roles"]["queue"] = through(&to_new);
    let third = replace(shop, &second).await?;
    until_without_alarm(shop, "the end of the move, and its jobs", |shop| {
        let has_ended = shop.file().is_some_and(|file| file.moves.is_empty());
        has_ended && shop.app.count("mail", &third) >= TENANTS
    })
    .await?;
    until_each_tenant_ticks(shop).await?;

    assert_eq!(shop.app.work("mail").len(), 2 * TENANTS);
    for (tenant, ticks) in ticks_by_tenant(shop) {
        let has_each_once = ticks.is_sorted_by(|tick, next| next - tick == INTERVAL_MS);
        assert!(has_each_once, "tenant {tenant:?} has run {ticks:?}");
    }
    super::deploys::assert_nothing_has_failed(shop, &third);
    Ok(())
}

fn tenants() -> impl Iterator<Item = String> {
    let named = (1..TENANTS).map(|number| format!("t{number}"));
    [String::new()].into_iter().chain(named)
}

fn through(proxy: &Proxy) -> Value {
    json!({"host": "127.0.0.1", "port": proxy.addr().port()})
}

async fn add_ready_pod(shop: &mut Shop) -> Result<String> {
    let pod = shop.start_pod("web").await?;
    until_without_alarm(shop, "the new pod to be ready", |shop| {
        shop.status(&pod).is_some_and(|agent| agent.ready)
    })
    .await?;
    Ok(pod)
}

/// Replaces a pod, and returns the new one. The old one leaves a job of each tenant on the first server.
async fn replace(shop: &mut Shop, old: &str) -> Result<String> {
    let new = add_ready_pod(shop).await?;
    shop.drain(old)?;
    // The app notices the drain a moment later, and would take the first jobs itself.
    until_each_tenant_ticks(shop).await?;

    let wanted = added_mails(shop) + TENANTS;
    let port = shop.pod(old)?.port;
    for tenant in tenants() {
        let mut headers = vec![("content-type", "application/json")];
        if !tenant.is_empty() {
            headers.push((TENANT_HEADER, tenant.as_str()));
        }
        let answer = post(port, "/api/shop/release/work/push", &headers, "{}").await?;
        assert_eq!(answer.status, 200, "{tenant}: {answer:?}");
    }
    // Vona answers before Redis has the job.
    until_without_alarm(shop, "Redis to have the jobs", |shop| {
        added_mails(shop) >= wanted
    })
    .await?;
    shop.terminate(old).await?;
    Ok(new)
}

fn added_mails(shop: &Shop) -> usize {
    let counters: Vec<String> = shop.app.redis.run(&["KEYS", "*mail:id"]);
    let read = |counter: &String| shop.app.redis.run::<usize>(&["GET", counter]);
    counters.iter().map(read).sum()
}

/// Returns the ticks that each tenant has run, in ascending order.
fn ticks_by_tenant(shop: &Shop) -> BTreeMap<String, Vec<i64>> {
    let mut all: BTreeMap<String, Vec<i64>> = BTreeMap::new();
    for run in shop.app.runs("stock") {
        let tenant = run.more["tenant"].as_str().unwrap().to_owned();
        let tick = tick_of(run.more["job"].as_str().unwrap());
        all.entry(tenant).or_default().push(tick);
    }
    for ticks in all.values_mut() {
        ticks.sort_unstable();
    }
    all
}

async fn until_each_tenant_ticks(shop: &mut Shop) -> Result<()> {
    let now = Timestamp::now().as_millisecond();
    until_without_alarm(shop, "a further tick of each tenant", |shop| {
        let all = ticks_by_tenant(shop);
        let ticked = all.values().filter(|ticks| ticks.last() > Some(&now));
        ticked.count() == TENANTS
    })
    .await
}

/// Waits for a condition, and fails at the first alarm meanwhile.
async fn until_without_alarm(
    shop: &mut Shop,
    what: &str,
    is_done: impl Fn(&Shop) -> bool,
) -> Result<()> {
    let outcome = |shop: &Shop| match alarm(shop) {
        Some(alarm) => Some(Err(anyhow!("an alarm while waiting for {what}: {alarm}"))),
        None => is_done(shop).then_some(Ok(())),
    };
    let outcome = shop.until_within(TIMEOUT, what, outcome).await?;
    outcome.with_context(|| shop.describe())
}

/// Returns a problem or a schedule that needs attention. Each pod has transient problems while it starts.
fn alarm(shop: &Shop) -> Option<Value> {
    let problem = shop.problems().find(|problem| {
        matches!(
            problem.reason.severity(),
            Severity::Warning | Severity::Error
        )
    });
    if let Some(problem) = problem {
        return Some(json!(problem));
    }
    let schedule = shop.leader()?.all_schedules().find(|report| {
        let health = evaluate_report(report, Timestamp::now()).health;
        !matches!(health, Health::Ok | Health::Running | Health::NotRunYet)
    })?;
    Some(json!(schedule))
}
