//! What is noticed and repaired when Redis or the framework is not as the app expects it.

use std::cell::Cell;
use std::time::Duration;

use cabloy_testkit::process;
use cabloy_testkit::redis::Redis;
use rustix::process::Signal;

use super::*;

stories! {
    schedules_end_at_their_limit_or_date: nightly_cabloy4, nightly_vona;
    a_worker_that_keeps_losing_its_connection_is_woken: nightly_cabloy4;
    a_schedule_that_cannot_be_added_holds_back_no_other: nightly_vona;
    a_worker_process_that_stays_dead_is_a_problem: nightly_vona;
    a_renamed_private_name_is_reported_and_a_deploy_still_waits_for_jobs: nightly_vona;
}

async fn start(framework: Framework, schedules: &Value) -> Result<(Shop, Redis)> {
    let app = RealApp::new(framework, Project::default()).await?;
    native_work::start(app, Release::new("1").schedules(schedules)).await
}

/// Returns the members of the default tenant's set `repeat` or `delayed` that are not due in the next minute.
fn distant(shop: &Shop, set: &str) -> Vec<String> {
    // The score of a delayed job has 12 more bits, for the order of jobs with the same time.
    let scale = if set == "delayed" { 4096 } else { 1 };
    let after = ((Timestamp::now().as_millisecond() + 60_000) * scale).to_string();
    let command = ["ZRANGEBYSCORE", &key_of(shop, set), &after, "+inf"];
    let mut members: Vec<String> = shop.app.redis.run(&command);
    // Vona's own schedule has an interval, so it gets another tick whenever it is added.
    members.retain(|member| !member.contains(".a-orm."));
    members
}

/// Returns the key of a set or a job in the default tenant's queue of schedules.
fn key_of(shop: &Shop, name: &str) -> String {
    shop.app.repeat_key("").replace("repeat", name)
}

pub async fn a_removed_schedule_or_job_returns(shop: &mut Shop) -> Result<()> {
    let stored = |shop: &Shop| ["repeat", "delayed"].map(|set| distant(shop, set));
    let only_one =
        |shop: &Shop| Some(stored(shop)).filter(|sets| sets.iter().all(|set| set.len() == 1));
    let before = shop
        .until("one rare schedule with its job", only_one)
        .await?;
    let (schedule, job) = (&before[0][0], &before[1][0]);
    for (removes_job, removes_schedule) in [(true, false), (false, true), (true, true)] {
        let redis = &shop.app.redis;
        if removes_job {
            let _: u32 = redis.run(&["ZREM", &key_of(shop, "delayed"), job]);
            let _: u32 = redis.run(&["DEL", &key_of(shop, job)]);
        }
        if removes_schedule {
            let _: u32 = redis.run(&["ZREM", &key_of(shop, "repeat"), schedule]);
        }
        shop.until("the schedule and its next job", |shop| {
            stored(shop) == before
        })
        .await?;
    }
    until_problem(shop, ProblemKind::SchedulesRestored, &native("rare")).await
}

async fn schedules_end_at_their_limit_or_date(framework: Framework) -> Result<()> {
    // That is some ticks after the start of the app.
    let end = (Timestamp::now() + Duration::from_secs(40)).as_millisecond();
    let schedules = json!({
        "report": {"pattern": "* * * * * *", "limit": 2},
        "tally": {"pattern": "*/2 * * * * *", "endDate": end},
    });
    let (shop, _ledger) = &mut start(framework, &schedules).await?;
    until_report(shop, "report", Health::Ended, |_| true).await?;
    shop.until("the end date", |shop| {
        shop.leader()?
            .all_schedules()
            .position(|schedule| schedule.name == native("tally") && schedule.ended)
    })
    .await?;
    assert_eq!(shop.app.runs("report").len(), 2);
    assert_eq!(shop.problems().next(), None);
    Ok(())
}

/// `BullMQ` 2 starts its whole wait again on each new connection, so here it would never see that a tick is due.
async fn a_worker_that_keeps_losing_its_connection_is_woken(framework: Framework) -> Result<()> {
    let schedules = json!({"report": {"pattern": "*/5 * * * * *"}});
    // With the link, the preload's own repair could hide the fault.
    let release = Release::new("1")
        .schedules(&schedules)
        .without_link_to_agent();
    let app = RealApp::new(framework, Project::default()).await?;
    let (shop, _ledger) = &mut native_work::start(app, release).await?;
    until_report(shop, "report", Health::Ok, |_| true).await?;

    let before = shop.app.runs("report").len();
    let drops = Cell::new(0);
    shop.until("two more runs", |shop| {
        let clients: String = shop.app.redis.run(&["CLIENT", "LIST"]);
        let is_waiting =
            |client: &&str| client.contains("cmd=brpoplpush") && client.contains(" flags=b ");
        for waiter in clients.lines().filter(is_waiting) {
            let id = waiter.split([' ', '=']).nth(1).unwrap();
            drops.set(drops.get() + shop.app.redis.run::<u32>(&["CLIENT", "KILL", "ID", id]));
        }
        shop.app.runs("report").len() >= before + 2
    })
    .await?;
    assert!(drops.get() >= 2);
    Ok(())
}

async fn a_schedule_that_cannot_be_added_holds_back_no_other(framework: Framework) -> Result<()> {
    let yearly = json!({"pattern": "0 0 1 1 *"});
    let (shop, _ledger) =
        &mut start(framework, &json!({"report": yearly, "tally": yearly})).await?;
    until_report(shop, "report", Health::NotRunYet, |_| true).await?;
    until_rolled_out(shop).await?;
    let jobs = distant(shop, "delayed");
    let job = jobs.iter().find(|id| id.contains("report")).unwrap();
    // BullMQ adds no job whose key is taken. The other schedule keeps its next job.
    let _: u32 = shop.app.redis.run(&["ZREM", &key_of(shop, "delayed"), job]);
    let _: u32 = shop.app.redis.run(&["DEL", &key_of(shop, "repeat")]);

    until_problem(shop, ProblemKind::ScheduleMissing, "already exists").await?;
    until_problem(shop, ProblemKind::SchedulesRestored, &native("tally")).await?;
    let _: u32 = shop.app.redis.run(&["DEL", &key_of(shop, job)]);
    until_problem(shop, ProblemKind::SchedulesRestored, &native("report")).await
}

/// `CabloyJS` 4 replaces such a process, but Vona does not.
async fn a_worker_process_that_stays_dead_is_a_problem(framework: Framework) -> Result<()> {
    let project = Project {
        workers: 2,
        ..Project::default()
    };
    let app = RealApp::new(framework, project).await?;
    let (shop, _ledger) = &mut native_work::start(app, Release::new("1")).await?;
    shop.until_ready("web-1").await?;
    process::signal(shop.app.work("startup.each")[0].pid, Signal::KILL);
    until_problem(
        shop,
        ProblemKind::WorkerDied,
        "only 1 of 2 worker processes",
    )
    .await
}

/// With `FX_RENAME`, the code of Vona and `BullMQ` has another private name.
async fn a_renamed_private_name_is_reported_and_a_deploy_still_waits_for_jobs(
    framework: Framework,
) -> Result<()> {
    for (name, loss) in [
        ("__app__", "a failed startup does not keep its pod unready"),
        ("monkeyModule", "native schedules cannot be suspended"),
        ("_getNextJob", "a pod that is not ready takes jobs"),
    ] {
        let app = RealApp::new(framework, Project::default()).await?;
        let release = Release::new("1").schedules(&json!({"report": {"pattern": "* * * * * *"}}));
        let (shop, _ledger) = &mut native_work::start(app, release.env("FX_RENAME", name)).await?;
        for words in [loss, "The tested versions are Vona 5."] {
            until_problem(shop, ProblemKind::FrameworkUnsupported, words).await?;
        }
        until_report(shop, "report", Health::Ok, |_| true).await?;
        native_work::a_long_job_outlasts_the_signal(shop).await?;
    }
    Ok(())
}
