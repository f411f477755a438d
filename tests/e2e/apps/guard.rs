//! Native schedules in pods whose framework writes them itself. Without the guard they are lost, and with it they stay.

use std::collections::BTreeSet;
use std::time::Duration;

use cabloy_testkit::redis::{Redis, Version};
use cabloy_tests::shop::{StoredSchedule, connection};

use super::*;

/// Schedules of all releases. Their interval changes with each release.
const CHANGED: [&str; 3] = ["x", "y", "z"];

/// Letters of the schedules that each release adds. Whether an old pod deletes a schedule is a separate race for each.
const ADDED: [&str; 5] = ["a", "b", "c", "d", "e"];

/// A debounce with which no start skips a startup.
const NO_DEBOUNCE: u64 = 1;

/// A debounce that outlasts the replacement of a pod.
const LONG_DEBOUNCE: u64 = 120_000;

stories! {
    no_schedule_is_lost_in_rolling_updates: nightly_cabloy4, vona;
    without_the_guard_a_rolling_update_loses_schedules: nightly_cabloy4, nightly_vona;
    no_schedule_or_startup_is_lost_in_quick_replacements: nightly_cabloy4, vona;
    without_the_guard_a_quick_replacement_loses_both: nightly_cabloy4, nightly_vona;
}

/// In the middle of each update, the old app starts again and tries to restore the old state.
async fn no_schedule_is_lost_in_rolling_updates(framework: Framework) -> Result<()> {
    let project = Project {
        tenants: &["acme"],
        workers: 2,
        debounce_ms: match framework {
            Framework::Cabloy4 => Project::default().debounce_ms,
            Framework::Vona => NO_DEBOUNCE,
        },
    };
    let app = RealApp::new(framework, project).await?;
    // The night gives the queues and the ledger an older Redis than the caches of Vona can use.
    let caches = Redis::builder().binary(Version::V7_0.program()?).start();
    let own = connection(&app.redis);
    let spec = json!({
        "redis": {"connections": {"default": connection(&caches)}, "roles": {"queue": own, "redlock": own}},
        "nativeScheduleHistory": {"completed": 50, "failed": 50},
    });
    let shop = &mut Shop::apply(app.with_known_tenants(), &spec)?;
    let mut old = start(shop, 1).await?;
    // Vona deletes each schedule before it adds it. The guard learns those of the old release only from a later poll.
    until_all_run_twice(shop, 1).await?;
    for number in 2..2 + rounds() {
        until_rolled_out(shop).await?;
        let new = start(shop, number).await?;
        delete_until_restored(shop, &format!("r{number}a")).await?;
        restart(shop, &old).await?;
        shop.terminate(&old).await?;
        until_all_run_twice(shop, number).await?;
        until_rolled_out(shop).await?;
        until_only_its_schedules_are_stored(shop, number).await?;
        shop.app.check_no_job_ran_twice()?;
        old = new;
    }
    let agent = shop.pod(&old)?.agent()?;
    let restored = agent.metric("cabloy_agent_native_schedules_put_back_total");
    restored.await.parse::<f64>()?;
    Ok(())
}

async fn without_the_guard_a_rolling_update_loses_schedules(framework: Framework) -> Result<()> {
    let shop = &mut apply(framework, "Ignore", NO_DEBOUNCE).await?;
    let old = start(shop, 1).await?;
    until_all_run_twice(shop, 1).await?;
    start(shop, 2).await?;
    let has_lost = |shop: &Shop| !wanted(shop, 2).is_subset(&shop.app.stored_schedules());
    shop.until_within(soon(shop), "a schedule to be lost", has_lost)
        .await?;
    restart(shop, &old).await?;
    shop.terminate(&old).await?;
    assert!(has_lost(shop), "{:?}", shop.app.stored_schedules());
    if framework == Framework::Vona {
        let mut changed = wanted(shop, 1);
        changed.retain(|schedule| CHANGED.contains(&&*schedule.name));
        let is_as_before = changed.is_subset(&shop.app.stored_schedules());
        assert!(is_as_before, "the old code has written its intervals again");
    }
    Ok(())
}

/// Each pod is replaced as soon as it is ready, while the flags of its startups still exist.
async fn no_schedule_or_startup_is_lost_in_quick_replacements(framework: Framework) -> Result<()> {
    let shop = &mut apply(framework, "Guard", LONG_DEBOUNCE).await?;
    let mut old = start(shop, 1).await?;
    for number in 2..2 + rounds() {
        shop.terminate(&old).await?;
        let new = start(shop, number).await?;
        until_only_its_schedules_are_stored(shop, number).await?;
        until_all_run_twice(shop, number).await?;
        assert_eq!(debounced_startups(shop, &new), [1, 1], "release {number}");
        assert_eq!(shop.app.stored_schedules(), wanted(shop, number));
        shop.app.check_no_job_ran_twice()?;
        old = new;
    }
    Ok(())
}

async fn without_the_guard_a_quick_replacement_loses_both(framework: Framework) -> Result<()> {
    let shop = &mut apply(framework, "Ignore", LONG_DEBOUNCE).await?;
    let old = start(shop, 1).await?;
    until_all_run_twice(shop, 1).await?;
    shop.terminate(&old).await?;
    let new = start(shop, 2).await?;
    // Vona keeps a schedule with another interval, but skips its ticks.
    let is_kept = |name: &str| framework == Framework::Vona && CHANGED.contains(&name);
    shop.until_within(soon(shop), "the old schedules to go", |shop| {
        shop.app
            .stored_schedules()
            .into_iter()
            .all(|schedule| is_kept(&schedule.name))
    })
    .await?;
    assert!(shop.app.stored_schedules().is_disjoint(&wanted(shop, 2)));
    assert_eq!(debounced_startups(shop, &new), [0, 0]);
    Ok(())
}

async fn apply(framework: Framework, native_schedules: &str, debounce_ms: u64) -> Result<Shop> {
    let project = Project {
        debounce_ms,
        ..Project::default()
    };
    let app = RealApp::new(framework, project).await?;
    Shop::apply(app, &json!({"nativeSchedules": native_schedules}))
}

/// Returns the schedules of a release, with their intervals in milliseconds.
fn intervals(number: u64) -> impl Iterator<Item = (String, u64)> {
    let changed = CHANGED.map(|name| (name.to_owned(), 3_000 - number % 2 * 1_000));
    let added = ADDED.map(|letter| (format!("r{number}{letter}"), 2_000));
    changed.into_iter().chain(added)
}

/// Returns what Redis must have for a release.
fn wanted(shop: &Shop, number: u64) -> BTreeSet<StoredSchedule> {
    let of_tenant = |tenant: &'static str| {
        intervals(number).map(move |(name, every)| StoredSchedule {
            tenant: tenant.to_owned(),
            name,
            timetable: every.to_string(),
        })
    };
    shop.app.tenants().flat_map(of_tenant).collect()
}

/// Deploys a release, and waits until its first pod is ready. In Vona, two of its schedules have a queue of their own.
async fn start(shop: &mut Shop, number: u64) -> Result<String> {
    let mut schedules = json!({});
    for (name, every) in intervals(number) {
        let queue = name.ends_with(['d', 'e']).then_some("shop-release:own");
        schedules[name] = json!({"every": every, "queue": queue.unwrap_or("a-schedule:schedule")});
    }
    let release = Release::new(&number.to_string()).schedules(&schedules);
    // The guard learns a schedule from its first job, which Vona runs at once. It cannot restore one whose job is gone.
    shop.deploy(&release.without_link_to_agent().keeping_finished_jobs());
    let pod = shop.add_ready_pod("web").await?;
    until_started(shop, &pod, 1).await?;
    Ok(pod)
}

async fn restart(shop: &mut Shop, pod: &str) -> Result<()> {
    shop.signal_app(pod)?;
    shop.restart_app(pod).await?;
    until_started(shop, pod, 2).await
}

/// Vona listens before the startups of its tenants have written the schedules. The guard knows only the time of a write,
/// so it would take a late one for that of the next release.
async fn until_started(shop: &mut Shop, pod: &str, times: usize) -> Result<()> {
    shop.until("the last startup of each tenant and process", |shop| {
        shop.app.count("prepared", pod) >= times * shop.app.tenants_in_all_workers()
    })
    .await
}

/// Deletes a schedule of the new release, as old pods do, until the guard has restored one.
async fn delete_until_restored(shop: &mut Shop, name: &str) -> Result<()> {
    // Either agent may lead.
    let restored = |shop: &Shop| {
        shop.agents()
            .filter_map(|agent| agent.guard.as_ref())
            .map(|guard| guard.restored)
            .max()
            .unwrap_or_default()
    };
    let before = restored(shop);
    shop.until("a deleted schedule to be restored", |shop| {
        if restored(shop) > before {
            return true;
        }
        let (redis, key) = (&shop.app.redis, shop.app.repeat_key(""));
        let members: Vec<String> = redis.run(&["ZRANGE", &key, "0", "-1"]);
        for member in members.iter().filter(|member| member.contains(name)) {
            let _: u32 = redis.run(&["ZREM", &key, member]);
            let _: u32 = redis.run(&["DEL", &format!("{key}:{member}")]);
        }
        false
    })
    .await
}

/// Returns the timeout for a step that takes a few ticks.
fn soon(shop: &Shop) -> Duration {
    match shop.app.framework() {
        Framework::Cabloy4 => Duration::from_mins(2),
        Framework::Vona => Duration::from_mins(1),
    }
}

/// Waits until exactly the schedules of a release have run twice more.
async fn until_all_run_twice(shop: &mut Shop, number: u64) -> Result<()> {
    let wanted: BTreeSet<_> = wanted(shop, number)
        .into_iter()
        .map(|one| json!([one.tenant, one.name]).to_string())
        .collect();
    let before = shop.app.work("tick").len();
    shop.until_within(soon(shop), "all schedules to run twice", |shop| {
        let (mut once, mut twice) = (BTreeSet::new(), BTreeSet::new());
        for run in &shop.app.work("tick")[before..] {
            let schedule = json!([run.more["tenant"], run.more["schedule"]]).to_string();
            if !once.insert(schedule.clone()) {
                twice.insert(schedule);
            }
        }
        let stored = shop.app.stored_schedules();
        (twice == wanted)
            .then_some(())
            .ok_or(format!("{twice:?} of {stored:?}"))
    })
    .await
}

/// A worker deletes a schedule of the old code only when its next tick comes.
async fn until_only_its_schedules_are_stored(shop: &mut Shop, number: u64) -> Result<()> {
    shop.until_within(soon(shop), "the old schedules to go", |shop| {
        let stored = shop.app.stored_schedules();
        let is_exact = stored == wanted(shop, number);
        is_exact.then_some(()).ok_or(format!("{stored:?}"))
    })
    .await
}

/// Returns how often a pod has run a debounced startup of the whole app, and one of the tenant.
fn debounced_startups(shop: &Shop, pod: &str) -> [usize; 2] {
    ["startup.once", "startup.tenant"].map(|startup| shop.app.count(startup, pod))
}

/// Returns the number of rounds: 2, or `ROUNDS`. Set it after a change of the guard.
fn rounds() -> u64 {
    std::env::var("ROUNDS").map_or(2, |rounds| rounds.parse().unwrap())
}
