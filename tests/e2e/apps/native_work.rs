//! Each promise about the app's own schedules, startups and queues.

use std::time::Duration;

use cabloy_model::object_names::{RETRY, SUSPEND, TRIGGER};
use cabloy_model::reports::queue_report::FailedJobs;
use cabloy_testkit::cabloy::BOOT;
use cabloy_testkit::redis::Redis;
use cabloy_testkit::wait::until;
use cabloy_tests::shop::connection;

use super::*;

/// The only pod.
const POD: &str = "web-1";

stories! {
    the_work_of_an_app_is_seen_healed_and_controlled: nightly_cabloy4, vona;
}

/// Creates an app that compares its schedules with Redis each second, and starts its pod. The ledger has another server.
pub async fn start(app: RealApp, release: Release) -> Result<(Shop, Redis)> {
    let ledger = Redis::start();
    let roles = json!({"redlock": connection(&ledger)});
    let mut shop = Shop::apply(app, &json!({"redis": {"roles": roles}}))?;
    shop.quick_duties = &["queues"];
    shop.deploy(&release.env("CABLOY_RECONCILE_MS", "1000"));
    assert_eq!(shop.start_pod("web").await?, POD);
    Ok((shop, ledger))
}

async fn the_work_of_an_app_is_seen_healed_and_controlled(framework: Framework) -> Result<()> {
    // Vona gives a schedule with an interval another tick whenever it is added.
    let (workers, rare) = match framework {
        Framework::Cabloy4 => (1, json!({"every": RARELY_MS})),
        Framework::Vona => (2, json!({"pattern": "0 0 1 1 *"})),
    };
    // The database lacks the second tenant, as at a first deploy.
    let project = Project {
        tenants: &["north"],
        workers,
        ..Project::default()
    };
    let app = RealApp::new(framework, project).await?;
    app.fail(&["startup.tenant"])?;
    let report = json!({"pattern": "* * * * * *", "removeOnComplete": true});
    // Only a failed job that is kept can be listed and retried.
    let release = Release::new("1")
        .schedules(&json!({"report": report, "rare": rare}))
        .keeping_finished_jobs();
    let (shop, _ledger) = &mut start(app, release).await?;

    a_failed_startup_keeps_the_pod_unready(shop).await?;
    the_queues_of_both_tenants_are_registered(shop).await?;
    a_failure_names_its_tenant(shop).await?;
    only_requests_run_a_suspended_schedule(shop).await?;
    failed_jobs_are_listed_and_retried(shop).await?;
    schedules_return_to_an_empty_redis(shop).await?;
    repairs::a_removed_schedule_or_job_returns(shop).await?;
    another_name_in_the_build_is_reported(shop).await?;
    a_long_job_outlasts_the_signal(shop).await
}

async fn until_both_tenants_run(shop: &mut Shop) -> Result<()> {
    let before = shop.app.runs("report").len();
    shop.until("runs of both tenants", |shop| {
        let runs = shop.app.runs("report").split_off(before);
        shop.app
            .tenants()
            .all(|tenant| runs.iter().any(|run| run.more["tenant"] == tenant))
    })
    .await
}

async fn a_failed_startup_keeps_the_pod_unready(shop: &mut Shop) -> Result<()> {
    const WORDS: &str = "startup shop-release:tenant failed: ";
    shop.until("the error", |shop| {
        shop.status(POD)?
            .problems
            .iter()
            .position(|problem| problem.message.contains(WORDS))
    })
    .await?;
    let status = shop.status(POD).unwrap();
    assert!(!status.ready && shop.app.runs("report").is_empty());
    let way_out = "is told to fail; if the app works without it, add shop-release:tenant to \
                   app.optionalStartups";
    assert!(status.app.message.as_ref().unwrap().ends_with(way_out));
    assert!(shop.pod(POD)?.app_log().contains(WORDS));

    shop.app.fail(&[])?;
    until_both_tenants_run(shop).await?;
    let report = until_report(shop, "report", Health::Ok, |_| true).await?;
    assert_eq!(report.failed, 0);
    let is_watched = !has_problem(shop, ProblemKind::NotWatched, "");
    assert!(
        shop.status(POD).unwrap().ready && is_watched,
        "{}",
        shop.describe()
    );
    Ok(())
}

/// A scan adds names too, but only to a registry that the preload's report has created.
async fn the_queues_of_both_tenants_are_registered(shop: &mut Shop) -> Result<()> {
    shop.until("the registry", |shop| {
        let keys: Vec<String> = shop.app.redis.run(&["KEYS", "*:cabloy-agent:registry"]);
        let names: Vec<String> = shop.app.redis.run(&["HKEYS", keys.first()?]);
        let has_queue = |tenant: &&str| names.iter().any(|name| name.starts_with(tenant));
        ["-||", "north||"].iter().all(has_queue).then_some(())
    })
    .await
}

async fn a_failure_names_its_tenant(shop: &mut Shop) -> Result<()> {
    const WORDS: &str = "1 of 2 tenants failed (north): the report has no paper";
    shop.app.fail(&["tick of north"])?;
    until_report(shop, "report", Health::Failed, |report| {
        report.failed >= 3 && report.results[0].message == WORDS
    })
    .await?;
    let (agent, name) = (shop.pod(POD)?.agent()?, native("report"));
    let metric = format!("cabloy_agent_schedule_failing{{schedule=\"{name}\"}}");
    assert_eq!(agent.metric(&metric).await, "1");
    until("the history", BOOT, async || {
        let (_, rows) = agent.get(&format!("/history/{name}")).await;
        let is_complete = rows.contains(WORDS) && rows.contains("\"pod\":");
        is_complete.then_some(()).ok_or(rows)
    })
    .await;
    shop.app.fail(&[])?;
    until_report(shop, "report", Health::Ok, |_| true).await?;
    Ok(())
}

async fn only_requests_run_a_suspended_schedule(shop: &mut Shop) -> Result<()> {
    shop.annotations.insert(SUSPEND.into(), "app/*".into());
    until_report(shop, "report", Health::Suspended, |report| {
        report.runs.is_empty()
    })
    .await?;
    let before = shop.app.runs("report").len();
    let trigger = format!("{}/once", native("report"));
    shop.annotations.insert(TRIGGER.into(), trigger);
    let report = until_report(shop, "report", Health::Suspended, |report| {
        report.requests.as_ref().unwrap().finished_triggers == ["once"]
    })
    .await?;
    assert!(!report.results[0].has_failed());
    assert_eq!(shop.app.runs("report").len(), before + 2);

    shop.annotations.clear();
    until_both_tenants_run(shop).await
}

async fn failed_jobs_are_listed_and_retried(shop: &mut Shop) -> Result<()> {
    let queue = match shop.app.framework() {
        Framework::Cabloy4 => "a-base.schedule",
        Framework::Vona => "a-schedule.schedule",
    };
    let failed = async |shop: &Shop| {
        let agent = shop.pod(POD).unwrap().agent().unwrap();
        let (_, list) = agent.get(&format!("/queues/failed?name={queue}")).await;
        serde_json::from_str::<FailedJobs>(&list).unwrap()
    };
    let FailedJobs { total, jobs, .. } = failed(shop).await;
    let job = &jobs[0];
    assert_eq!(job.tenant.as_deref(), Some("north"));
    assert_eq!(&*job.failure.message, "the report has no paper");

    let all = format!("{queue}/{}", job.failure.at);
    for (request, left) in [(format!("{all}/north/{}", job.id), total - 1), (all, 0)] {
        shop.annotations.insert(RETRY.into(), request);
        shop.reconcile().await?;
        until("the retry", BOOT, async || failed(shop).await.total == left).await;
    }
    shop.until("second attempts", |shop| {
        let runs = shop.app.runs("report");
        let attempts = |id: &str| runs.iter().filter(|run| run.more["job"] == id).count();
        jobs.iter().all(|job| attempts(&job.id) == 2)
    })
    .await
}

async fn schedules_return_to_an_empty_redis(shop: &mut Shop) -> Result<()> {
    until_rolled_out(shop).await?;
    shop.app.redis.flush();
    until_problem(shop, ProblemKind::SchedulesRestored, "").await?;
    until_both_tenants_run(shop).await
}

async fn another_name_in_the_build_is_reported(shop: &mut Shop) -> Result<()> {
    let name = std::mem::replace(&mut shop.spec["app"]["name"], json!("typo"));
    shop.until("a warning", |shop| {
        shop.problems()
            .any(|problem| problem.message.contains("again with that name in app.name"))
    })
    .await?;
    shop.spec["app"]["name"] = name;
    Ok(())
}

pub async fn a_long_job_outlasts_the_signal(shop: &mut Shop) -> Result<()> {
    shop.app.hold(&["tick of ", "tick of north"])?;
    let settled = Timestamp::now() + Duration::from_secs(3);
    until_report(shop, "report", Health::Ok, |report| {
        !report.runs.is_empty() && report.next > Some(settled)
    })
    .await?;
    shop.signal_app(POD)?;
    // Both frameworks end their process five seconds after the signal.
    let limit = Timestamp::now() + Duration::from_secs(6);
    shop.until("the limit of the framework", |_| Timestamp::now() > limit)
        .await?;
    shop.app.hold(&[])?;
    shop.until_app_ends(POD).await?;
    let locks: Vec<String> = shop.app.redis.run(&["KEYS", "*schedule:repeat:*:lock"]);
    assert_eq!(locks, [""; 0]);
    Ok(())
}
