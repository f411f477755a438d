//! Native schedules and startups in deploys. Without the guard they are lost, and with it they stay.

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
    a_new_revision_of_a_workload_runs_a_debounced_startup_once: cabloy4, vona;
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
    until_all_run_twice(shop, 1).await?;
    for number in 2..2 + rounds() {
        until_rolled_out(shop).await?;
        let new = start(shop, number).await?;
        restart(shop, &old, 2).await?;
        shop.terminate(&old).await?;
        until_all_run_twice(shop, number).await?;
        until_rolled_out(shop).await?;
        until_only_its_schedules_are_stored(shop, number).await?;
        shop.app.check_no_job_ran_twice()?;
        old = new;
    }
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
    restart(shop, &old, 2).await?;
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

/// No flag expires in this story, so only a pod that removes it runs the startups.
async fn a_new_revision_of_a_workload_runs_a_debounced_startup_once(
    framework: Framework,
) -> Result<()> {
    let project = Project {
        debounce_ms: 600_000,
        ..Project::default()
    };
    let app = RealApp::new(framework, project).await?;
    let shop = &mut Shop::apply(
        app,
        &json!({"workloads": [{"name": "web"}, {"name": "worker"}]}),
    )?;
    shop.deploy(&Release::new("1"));
    let old = shop.add_ready_pod("web").await?;
    until_started(shop, &old, 1).await?;
    let worker = shop.add_ready_pod("worker").await?;
    until_started(shop, &worker, 1).await?;
    restart(shop, &old, 2).await?;

    shop.deploy_to("web", &Release::new("2"))?;
    let new = shop.add_ready_pod("web").await?;
    until_started(shop, &new, 1).await?;
    restart(shop, &old, 3).await?;
    restart(shop, &worker, 2).await?;
    restart(shop, &new, 2).await?;
    for pod in [&old, &worker, &new] {
        assert_eq!(debounced_startups(shop, pod), [1, 1], "{pod}");
    }

    let removed = async |pod: &str| {
        let agent = shop.pod(pod).unwrap().agent().unwrap();
        let count = agent.metric("cabloy_agent_startup_flags_removed_total");
        count.await.parse::<u64>().unwrap()
    };
    assert_eq!(removed(&old).await, 0);
    assert!(removed(&new).await >= 2);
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
    shop.deploy(&release);
    let pod = shop.add_ready_pod("web").await?;
    until_started(shop, &pod, 1).await?;
    Ok(pod)
}

/// Restarts the app of a pod, and waits until it has started so many `times`.
async fn restart(shop: &mut Shop, pod: &str, times: usize) -> Result<()> {
    shop.signal_app(pod)?;
    shop.restart_app(pod).await?;
    until_started(shop, pod, times).await
}

/// Vona listens before the startups of its tenants have run.
async fn until_started(shop: &mut Shop, pod: &str, times: usize) -> Result<()> {
    shop.until("the last startup of each tenant and process", |shop| {
        shop.app.count("prepared", pod) >= times * shop.app.tenants_in_all_workers()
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
