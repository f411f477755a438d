//! A schedule of the resource takes over a native one while the app runs, for two tenants.

use std::collections::BTreeSet;
use std::time::Duration;

use super::*;

/// Interval between two ticks, in milliseconds.
const EVERY: i64 = 2_000;

/// Timeout for several ticks. On a busy machine, agents lose leases and the app responds slowly.
const TICKS: Duration = Duration::from_mins(5);

const TENANTS: [&str; 2] = ["", "south"];

stories! {
    a_takeover_puts_one_tick_at_risk: cabloy4, vona;
    a_takeover_without_the_guard_does_too: cabloy4, vona;
    a_takeover_without_the_preload_is_reported: vona;
}

async fn a_takeover_puts_one_tick_at_risk(framework: Framework) -> Result<()> {
    take_over(framework, "Guard").await
}

/// Here the framework itself writes its schedules at each start.
async fn a_takeover_without_the_guard_does_too(framework: Framework) -> Result<()> {
    take_over(framework, "Ignore").await
}

/// The worker never leads, so only its heartbeat can tell the leader.
async fn a_takeover_without_the_preload_is_reported(framework: Framework) -> Result<()> {
    let app = RealApp::new(framework, Project::default()).await?;
    let workloads = json!([{"name": "web"}, {"name": "worker", "elect": false}]);
    let shop = &mut Shop::apply(app, &json!({"workloads": workloads}))?;
    let release = Release::new("1").schedules(&json!({"night": {"every": RARELY_MS}}));
    shop.deploy(&release);
    shop.deploy_to("worker", &release.clone().without_link_to_agent())?;
    shop.add_ready_pod("web").await?;
    let worker = shop.add_ready_pod("worker").await?;
    let cause = format!("the preload does not report in pod {worker},");
    until_problem(shop, ProblemKind::NotWatched, &cause).await?;
    shop.spec["schedules"] = json!([takes_over("night", "shop-release.night")]);
    until_problem(shop, ProblemKind::NotTakenOver, &cause).await?;

    shop.deploy_to("worker", &release)?;
    shop.add_ready_pod("worker").await?;
    shop.terminate(&worker).await?;
    shop.until("the warning to end", |shop| {
        !has_problem(shop, ProblemKind::NotTakenOver, "")
    })
    .await
}

fn takes_over(name: &str, native: &str) -> Value {
    let bean = json!({"module": "shop-release", "name": "schedule.night"});
    json!({
        "name": name, "takesOver": native, "every": "2s", "overlap": "BufferAll", "tenants": "All",
        "suspend": name != "night", "target": {"bean": bean},
    })
}

async fn take_over(framework: Framework, native_schedules: &str) -> Result<()> {
    let project = Project {
        tenants: &["south"],
        // With the default, the second pod would skip adding its schedules.
        debounce_ms: 1,
        ..Project::default()
    };
    let app = RealApp::new(framework, project).await?.with_known_tenants();
    let shop = &mut Shop::apply(app, &json!({"nativeSchedules": native_schedules}))?;
    shop.quick_duties = &["queues"];
    let rare = json!({"every": RARELY_MS});
    // The intervals of Vona count from the time at which they were added, so their ticks would be other ones.
    let night = match framework {
        Framework::Cabloy4 => json!({"every": EVERY}),
        Framework::Vona => json!({"pattern": "*/2 * * * * *"}),
    };
    shop.deploy(&Release::new("1").schedules(&json!({"night": night})));
    let old = shop.add_ready_pod("web").await?;
    let first_revision = shop.newest_revision("web")?;
    until_more_ticks(shop, 2, |shop, tenant| shop.app.ticks("night", tenant)).await?;

    shop.spec["schedules"] = json!([
        takes_over("night", "shop-release.night"),
        takes_over("unknown-name", "shop-release.nowhere"),
        takes_over("unknown-module", "nowhere.night"),
    ]);
    until_more_ticks(shop, 3, called_ticks).await?;
    let native_runs = TENANTS.map(|tenant| shop.app.ticks("night", tenant));
    for tenant in TENANTS {
        // The app may have missed earlier ticks. All ticks since its last one must exist.
        let own = shop.app.ticks("night", tenant);
        let ran = [vec![*own.iter().max().unwrap()], called_ticks(shop, tenant)].concat();
        let once: BTreeSet<_> = ran.iter().copied().collect();
        let due = usize::try_from((once.last().unwrap() - once.first().unwrap()) / EVERY)? + 1;
        let (missing, repeated) = (due - once.len(), ran.len() - once.len());
        assert!(missing + repeated <= 1, "{tenant:?}: {own:?} {ran:?}");
    }

    // Without `tenants`, the new schedule runs only for the default tenant.
    let is_partial = |shop: &Shop| has_problem(shop, ProblemKind::TakeoverPartial, "");
    assert!(!is_partial(shop));
    shop.spec["schedules"][0]["tenants"] = json!("Default");
    until_problem(
        shop,
        ProblemKind::TakeoverPartial,
        "does not run for south: ",
    )
    .await?;
    shop.spec["schedules"][0]["tenants"] = json!("All");
    shop.until("the hint to end", |shop| !is_partial(shop))
        .await?;

    // New pods add their other schedules, and delete this one at its next tick.
    shop.deploy(&Release::new("2").schedules(&json!({"night": night, "other": rare})));
    let new = shop.add_ready_pod("web").await?;
    shop.terminate(&old).await?;
    until_only_the_other_is_stored(shop).await?;
    let agent = shop.pod(&new)?.agent()?;
    cabloy_testkit::wait::until("the count", cabloy_testkit::pod::SOON, async || {
        let removed = agent.metric("cabloy_agent_native_schedules_removed_total");
        removed.await.parse::<usize>().unwrap() >= TENANTS.len()
    })
    .await;

    // Without the guard, a pod of the old configuration adds it again. None of its ticks may run.
    let reverted = shop.start_pod_of(first_revision)?;
    shop.until_ready(&reverted).await?;
    until_more_ticks(shop, 3, called_ticks).await?;
    shop.terminate(&reverted).await?;
    until_only_the_other_is_stored(shop).await?;
    assert_eq!(
        TENANTS.map(|tenant| shop.app.ticks("night", tenant)),
        native_runs
    );
    Ok(())
}

async fn until_only_the_other_is_stored(shop: &mut Shop) -> Result<()> {
    shop.until_within(TICKS, "the native schedule to go", |shop| {
        shop.app.is_stored("other") && !shop.app.is_stored("night")
    })
    .await
}

/// Returns the ticks that agents have called for a tenant.
fn called_ticks(shop: &Shop, tenant: &str) -> Vec<i64> {
    shop.app
        .runs("night")
        .into_iter()
        .filter(|run| run.more["tenant"] == tenant)
        .filter_map(|run| {
            let (_, tick) = run.more.get("key")?.as_str()?.rsplit_once('@')?;
            Some(tick.parse::<Timestamp>().unwrap().as_millisecond())
        })
        .collect()
}

async fn until_more_ticks(
    shop: &mut Shop,
    count: usize,
    ticks: fn(&Shop, &str) -> Vec<i64>,
) -> Result<()> {
    let counts = |shop: &Shop| TENANTS.map(|tenant| ticks(shop, tenant).len());
    let before = counts(shop);
    shop.until_within(TICKS, "more ticks of each tenant", |shop| {
        counts(shop)
            .into_iter()
            .zip(before)
            .all(|(now, before)| now >= before + count)
    })
    .await
}
