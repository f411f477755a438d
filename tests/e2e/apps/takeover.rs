//! A schedule of the resource takes over a native one while the app runs, for two tenants.

use std::collections::BTreeSet;
use std::time::Duration;

use cabloy_testkit::pod::Agent;

use super::*;

/// Interval between two ticks, in milliseconds.
const EVERY: i64 = 2_000;

/// Timeout for several ticks. On a busy machine, agents lose leases and the app responds slowly.
const TICKS: Duration = Duration::from_mins(5);

const TENANTS: [&str; 2] = ["", "south"];

stories! {
    a_takeover_puts_one_tick_at_risk: cabloy4, vona;
}

async fn a_takeover_puts_one_tick_at_risk(framework: Framework) -> Result<()> {
    let project = Project {
        tenants: &["south"],
        // With the default, the second pod would skip adding its schedules.
        debounce_ms: 1,
        ..Project::default()
    };
    let app = RealApp::new(framework, project).await?.with_known_tenants();
    // So the framework itself writes its schedules at each start.
    let shop = &mut Shop::apply(app, &json!({"nativeSchedules": "Ignore"}))?;
    let rare = json!({"every": RARELY_MS});
    // The intervals of Vona count from the time at which they were added, so their ticks would be other ones.
    let night = match framework {
        Framework::Cabloy4 => json!({"every": EVERY}),
        Framework::Vona => json!({"pattern": "*/2 * * * * *"}),
    };
    shop.deploy(&Release::new("1").schedules(&json!({"night": night})));
    let old = shop.add_ready_pod("web").await?;
    let mut first_revision = shop.newest_revision("web")?;
    until_more_ticks(shop, 2, |shop, tenant| shop.app.ticks("night", tenant)).await?;

    let takes_over = |name: &str, native: &str| {
        let bean = json!({"module": "shop-release", "name": "schedule.night"});
        json!({
            "name": name, "takesOver": native, "every": "2s", "overlap": "BufferAll", "tenants": "All",
            "suspend": name != "night", "target": {"bean": bean},
        })
    };
    shop.spec["schedules"] = json!([
        takes_over("night", "shop-release.night"),
        takes_over("unknown-name", "shop-release.nowhere"),
        takes_over("unknown-module", "nowhere.night"),
    ]);
    until_more_ticks(shop, 3, called_ticks).await?;
    assert!(!shop.app.is_stored("night"));
    for tenant in TENANTS {
        // The app may have missed earlier ticks. All ticks since its last one must exist.
        let own = shop.app.ticks("night", tenant);
        let ran = [vec![*own.iter().max().unwrap()], called_ticks(shop, tenant)].concat();
        let once: BTreeSet<_> = ran.iter().copied().collect();
        let due = usize::try_from((once.last().unwrap() - once.first().unwrap()) / EVERY)? + 1;
        let (missing, repeated) = (due - once.len(), ran.len() - once.len());
        assert!(missing + repeated <= 1, "{tenant:?}: {own:?} {ran:?}");
    }

    // New pods add their other schedules, but not this one. The agent would remove it at once, so only BullMQ's events
    // can show that.
    let events = shop.app.repeat_key("").replace("repeat", "events");
    let since = Timestamp::now().as_millisecond().to_string();
    let is_added = |shop: &Shop, name: &str| {
        let entries: Vec<(String, Vec<String>)> =
            shop.app.redis.run(&["XRANGE", &events, &since, "+"]);
        entries
            .iter()
            .map(|(_, fields)| fields.join(" "))
            .any(|entry| entry.starts_with("event added") && entry.ends_with(name))
    };
    shop.deploy(&Release::new("2").schedules(&json!({"night": night, "other": rare})));
    let new = shop.add_ready_pod("web").await?;
    shop.until("the last schedule", |shop| is_added(shop, ".other"))
        .await?;
    assert!(!is_added(shop, ".night") && !shop.app.is_stored("night"));
    shop.terminate(&old).await?;
    let leads = |shop: &Shop| shop.leader().is_some_and(|leader| leader.pod == new);
    shop.until("the new pod to lead", leads).await?;

    // An old pod adds it again, and the agent removes it. At a tick, the new pod would remove it too, perhaps sooner.
    first_revision.release = Release::new("1").schedules(&json!({"night": rare}));
    let reverted = shop.start_pod_of(first_revision)?;
    shop.until_ready(&reverted).await?;
    // On a busy machine, the lease can pass to the other agent.
    let agents = [shop.pod(&new)?.agent()?, shop.pod(&reverted)?.agent()?];
    cabloy_testkit::wait::until("the removal", cabloy_testkit::pod::SOON, async || {
        removed(agents[0]).await + removed(agents[1]).await >= 1.0 && !shop.app.is_stored("night")
    })
    .await;
    until_more_ticks(shop, 2, called_ticks).await?;
    assert!(!shop.app.is_stored("night"));
    Ok(())
}

async fn removed(agent: &Agent) -> f64 {
    let removed = agent.metric("cabloy_agent_native_schedules_removed_total");
    removed.await.parse().unwrap()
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
