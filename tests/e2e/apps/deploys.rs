//! A pod that is not ready changes nothing for the pods that are.

use std::assert_matches;
use std::collections::BTreeSet;

use cabloy_model::problem::Severity;
use cabloy_testkit::cabloy::post;
use cabloy_testkit::events::{Event, tick_of};

use super::*;

const TENANTS: [&str; 2] = ["", "north"];

/// Timetables that have no tick in common.
pub const EVEN: &str = "*/2 * * * * *";
pub const ODD: &str = "1-59/2 * * * * *";

/// Number of jobs that the old pod adds while the new one is not ready.
const MAILS: usize = 20;

stories! {
    a_deploy_harms_neither_jobs_nor_schedules: cabloy4, nightly_vona;
}

async fn a_deploy_harms_neither_jobs_nor_schedules(framework: Framework) -> Result<()> {
    let project = Project {
        tenants: &["north"],
        ..Project::default()
    };
    let app = RealApp::new(framework, project).await?;
    app.add_disabled_tenant("gone");
    let migrate = json!({
        "name": "migrate", "retry": {"limit": 100, "initialDelay": "100ms", "maxDelay": "1s"},
        "target": {"http": {"path": "/api/shop/release/work/migrate"}},
    });
    let shop = &mut Shop::apply(app.with_known_tenants(), &json!({"startups": [migrate]}))?;
    shop.quick_duties = &["queues"];

    // No other pod can run the jobs for which the startups of the first one wait.
    let old = deploy(shop, "r1", &[("stock", EVEN), ("prices", "*/3 * * * * *")]).await?;
    runs_on(shop, "stock", "r1", EVEN).await?;

    shop.app.fail(&["migrate"])?;
    let new = deploy(shop, "r2", &[("stock", ODD), ("extra", EVEN)]).await?;
    an_unready_release_changes_nothing(shop, &old).await?;
    shop.app.fail(&[])?;
    runs_on(shop, "stock", "r1", ODD).await?;
    until_problem(shop, ProblemKind::ScheduleWaiting, "extra").await?;
    assert!(shop.app.runs("extra").is_empty());

    shop.undo("web")?;
    runs_on(shop, "stock", "r2", EVEN).await?;
    shop.undo("web")?;
    runs_on(shop, "stock", "r1", ODD).await?;
    assert!(shop.app.is_stored("prices"), "the old pod declares it");
    assert_nothing_has_failed(shop, &old);

    shop.terminate(&old).await?;
    runs_on(shop, "extra", "r2", EVEN).await?;
    shop.until("the schedules of the release", |shop| {
        let schedules = shop.status(&new)?.all_schedules();
        let names: BTreeSet<_> = schedules.map(|schedule| &schedule.name).collect();
        let is_complete = names.contains(&native("extra"))
            && !names.contains(&native("prices"))
            && !shop.app.is_stored("prices")
            && !has_problem(shop, ProblemKind::ScheduleWaiting, "extra");
        is_complete.then_some(())
    })
    .await?;
    assert_nothing_has_failed(shop, &new);

    shop.terminate(&new).await?;
    a_start_keeps_the_due_ticks(shop).await?;
    an_aborted_release_changes_nothing(shop).await?;
    assert_no_tick_twice(shop);
    match framework {
        // The framework itself runs the schedules of a disabled tenant.
        Framework::Cabloy4 => assert_matches!(shop.app.ticks("stock", "gone")[..], [_, ..]),
        Framework::Vona => {
            let runs = shop.app.runs("rare").len();
            assert_eq!(runs, TENANTS.len(), "only the first start runs it");
            an_invalid_pattern_keeps_its_pod_unready(shop).await?;
        }
    }
    Ok(())
}

async fn an_unready_release_changes_nothing(shop: &mut Shop, old: &str) -> Result<()> {
    until_migration(shop, "r2").await?;
    for _ in 0..MAILS {
        let json = [("content-type", "application/json")];
        let answer = post(
            shop.pod(old)?.port,
            "/api/shop/release/work/push",
            &json,
            "{}",
        );
        assert_eq!(answer.await?.status, 200);
    }
    shop.until("the jobs", |shop| shop.app.work("mail").len() == MAILS)
        .await?;
    assert_eq!(shop.app.count("mail", old), MAILS);

    runs_on(shop, "stock", "r1", EVEN).await?;
    let before = shop.app.runs("prices").len();
    shop.until("the schedule that the release removes", |shop| {
        shop.app.runs("prices").len() > before
    })
    .await?;
    assert!(of_release(shop.app.runs("stock"), "r2").is_empty());
    Ok(())
}

/// Starts a release after a time without pods. It changes one schedule, and leaves another as it is.
async fn a_start_keeps_the_due_ticks(shop: &mut Shop) -> Result<()> {
    let due_ticks = |shop: &Shop| {
        let mut due = Vec::new();
        for tenant in TENANTS {
            let (key, now) = (
                shop.app.repeat_key(tenant),
                Timestamp::now().as_millisecond(),
            );
            let command = ["ZRANGEBYSCORE", &key, "0", &now.to_string(), "WITHSCORES"];
            let ticks: Vec<(String, i64)> = shop.app.redis.run(&command);
            for name in ["stock", "extra"] {
                let (_, tick) = ticks.iter().find(|(key, _)| key.contains(name))?;
                due.push((name, tenant, *tick));
            }
        }
        Some(due)
    };
    let mut due = shop.until("ticks to be due", due_ticks).await?;

    // A server that role `queue` has left lists schedules without a job.
    let redis = &shop.app.redis;
    let key_of = |name: &str| shop.app.repeat_key("north").replace("repeat", name);
    for id in redis.run::<Vec<String>>(&["ZRANGE", &key_of("delayed"), "0", "-1"]) {
        let name: String = redis.run(&["HGET", &key_of(&id), "name"]);
        if name.contains("extra") {
            let _: u32 = redis.run(&["ZREM", &key_of("delayed"), &id]);
            let _: u32 = redis.run(&["DEL", &key_of(&id)]);
        }
    }
    due.retain(|(name, tenant, _)| (*name, *tenant) != ("extra", "north"));

    deploy(shop, "r3", &[("stock", EVEN), ("extra", EVEN)]).await?;
    runs_on(shop, "stock", "r3", EVEN).await?;
    runs_on(shop, "extra", "r3", EVEN).await?;
    for (name, tenant, tick) in due {
        let ticks = shop.app.ticks(name, tenant);
        assert!(ticks.contains(&tick), "{name} of {tenant:?} at {tick}");
    }
    Ok(())
}

/// Kubelet updates no file of a terminating pod, so this one still takes its release for the newest.
async fn an_aborted_release_changes_nothing(shop: &mut Shop) -> Result<()> {
    shop.app.hold(&["migrate"])?;
    let aborted = deploy(shop, "aborted", &[("stock", ODD), ("extra", EVEN)]).await?;
    until_migration(shop, "aborted").await?;

    shop.drain(&aborted)?;
    shop.app.hold(&[])?;
    shop.until_ready(&aborted).await?;
    runs_on(shop, "stock", "r3", EVEN).await?;
    shop.terminate(&aborted).await?;
    runs_on(shop, "stock", "r3", EVEN).await
}

async fn an_invalid_pattern_keeps_its_pod_unready(shop: &mut Shop) -> Result<()> {
    let invalid = deploy(shop, "r4", &[("stock", "61 * * * *")]).await?;
    shop.until("the error", |shop| {
        let message = shop.status(&invalid)?.app.message.as_deref()?;
        message.find("schedule shop-release:stock is invalid")
    })
    .await?;
    assert!(!shop.status(&invalid).unwrap().ready);
    runs_on(shop, "stock", "r3", EVEN).await
}

/// Deploys a release with these cron patterns by name, and starts its first pod.
async fn deploy(shop: &mut Shop, tag: &str, patterns: &[(&str, &str)]) -> Result<String> {
    let mut schedules = json!({"rare": {"every": RARELY_MS, "removeOnComplete": {"count": 5}}});
    for (name, pattern) in patterns {
        schedules[name] = json!({"pattern": pattern});
    }
    let release = Release::new(tag)
        .schedules(&schedules)
        .env("FX_OWN_JOBS", "1");
    // The comparison with Redis must not repair what a start has overlooked.
    shop.deploy(&release.env("CABLOY_RECONCILE_MS", "3600000"));
    shop.start_pod("web").await
}

fn of_release(mut events: Vec<Event>, tag: &str) -> Vec<Event> {
    events.retain(|event| event.more["release"] == tag);
    events
}

async fn until_migration(shop: &mut Shop, tag: &str) -> Result<()> {
    let has_started = |shop: &Shop| !of_release(shop.app.work("migrate"), tag).is_empty();
    shop.until("the migration", has_started).await
}

/// Waits until the last two ticks of each tenant are new and follow `timetable`, and the release has run such a tick.
pub async fn runs_on(shop: &mut Shop, name: &str, tag: &str, timetable: &str) -> Result<()> {
    let since = Timestamp::now().as_millisecond();
    let fits = |tick: i64| tick > since && (tick % 2_000 == 0) == (timetable == EVEN);
    shop.until(&format!("{name} to run in {tag} at {timetable}"), |shop| {
        let ticks = TENANTS.map(|tenant| shop.app.ticks(name, tenant));
        let follow = ticks.iter().all(|ticks| {
            let last = ticks.last_chunk::<2>();
            last.is_some_and(|last| last.iter().all(|tick| fits(*tick)))
        });
        let has_run = of_release(shop.app.runs(name), tag)
            .into_iter()
            .any(|run| fits(tick_of(run.more["job"].as_str().unwrap())));
        (follow && has_run).then_some(()).ok_or(json!(ticks))
    })
    .await
}

pub fn assert_nothing_has_failed(shop: &Shop, pod: &str) {
    let status = shop.status(pod).unwrap();
    let has_only_hints = status
        .problems
        .iter()
        .all(|problem| problem.reason.severity() == Severity::Hint);
    let has_no_failure = status.all_schedules().all(|schedule| schedule.failed == 0);
    assert!(has_only_hints && has_no_failure, "{}", json!(status));
    assert_eq!(status.guard.as_ref().map_or(0, |guard| guard.restored), 0);
}

fn assert_no_tick_twice(shop: &Shop) {
    for name in ["stock", "prices", "extra"] {
        for tenant in TENANTS {
            let ticks = shop.app.ticks(name, tenant);
            let distinct: BTreeSet<_> = ticks.iter().collect();
            assert_eq!(
                ticks.len(),
                distinct.len(),
                "{name} of {tenant:?}: {ticks:?}"
            );
        }
    }
}
