//! Workloads with different code share their schedules for long: a paused worker, and a canary.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::apps::deploys::{EVEN, ODD, assert_nothing_has_failed, runs_on};
use crate::apps::*;

stories! {
    the_ready_pods_of_all_workloads_decide_the_schedules: cabloy4, vona;
    each_rollout_runs_a_schedule_with_immediately_in_its_own_code: cabloy4, vona;
    a_schedule_that_changes_its_queue_leaves_the_old_one: vona;
}

fn release(tag: &str, patterns: &[(&str, &str)]) -> Release {
    let mut schedules = json!({"rates": {"pattern": "0 3 29 2 *", "immediately": true}});
    for (name, pattern) in patterns {
        schedules[name] = json!({"pattern": pattern});
    }
    Release::new(tag).schedules(&schedules)
}

async fn the_ready_pods_of_all_workloads_decide_the_schedules(framework: Framework) -> Result<()> {
    let project = Project {
        tenants: &["north"],
        ..Project::default()
    };
    let app = RealApp::new(framework, project).await?.with_known_tenants();
    let workloads =
        json!([{"name": "web"}, {"name": "worker", "elect": false}, {"name": "canary"}]);
    let shop = &mut Shop::apply(app, &json!({"workloads": workloads}))?;
    shop.quick_duties = &["queues"];
    shop.scale("canary", 0)?;
    shop.deploy(&release("1", &[("stock", EVEN), ("prices", EVEN)]));
    shop.roll_out().await?;
    runs_on(shop, "stock", "1", EVEN).await?;
    assert_rollouts(shop, &["1"]);

    a_paused_worker_loses_no_tick(shop).await?;
    assert_rollouts(shop, &["1", "2"]);
    a_withdrawn_canary_leaves_nothing_behind(shop).await?;
    assert_rollouts(shop, &["1", "2", "3"]);
    assert_nothing_has_failed(shop, &shop.leader().unwrap().pod);
    shop.app.check_no_job_ran_twice()?;

    // The canary may have done this just before its end. But only Redis itself loses the agents' keys too.
    let _: u32 = shop.app.redis.run(&["DEL", &shop.app.repeat_key("north")]);
    until_problem(
        shop,
        ProblemKind::SchedulesRestored,
        "a pod with other code",
    )
    .await?;
    shop.app.redis.flush();
    until_problem(shop, ProblemKind::SchedulesRestored, "Redis had lost").await
}

/// Checks which releases have run the schedule with `immediately`.
fn assert_rollouts(shop: &Shop, tags: &[&str]) {
    let runs = shop.app.runs("rates");
    for tenant in shop.app.tenants() {
        let releases: Vec<_> = runs
            .iter()
            .filter(|run| run.more["tenant"] == tenant)
            .map(|run| run.more["release"].as_str().unwrap())
            .collect();
        assert_eq!(releases, tags, "{tenant:?}");
    }
}

async fn each_rollout_runs_a_schedule_with_immediately_in_its_own_code(
    framework: Framework,
) -> Result<()> {
    let project = Project {
        tenants: &["north"],
        ..Project::default()
    };
    let app = RealApp::new(framework, project).await?.with_known_tenants();
    let shop = &mut Shop::apply(app, &json!({}))?;
    shop.scale("web", 1)?;
    let mut tags = Vec::new();
    // With another pattern, BullMQ itself adds the run.
    for (tag, pattern) in [
        ("1", "0 3 29 2 *"),
        ("2", "0 3 29 2 *"),
        ("3", "0 4 29 2 *"),
    ] {
        let schedules = json!({"rates": {"pattern": pattern, "immediately": true}});
        shop.deploy(&Release::new(tag).schedules(&schedules));
        shop.add_ready_pod("web").await?;
        tags.push(tag);
        shop.until("the run of each tenant", |shop| {
            shop.app.runs("rates").len() >= tags.len() * shop.app.tenants().count()
        })
        .await?;
        shop.roll_out().await?;
        assert_rollouts(shop, &tags);
    }
    Ok(())
}

async fn a_schedule_that_changes_its_queue_leaves_the_old_one(framework: Framework) -> Result<()> {
    let project = Project {
        tenants: &["north"],
        ..Project::default()
    };
    let app = RealApp::new(framework, project).await?.with_known_tenants();
    let shop = &mut Shop::apply(app, &json!({}))?;
    shop.scale("web", 1)?;
    shop.quick_duties = &["queues"];
    for (tag, pattern, rare, queue) in [
        ("1", EVEN, "0 3 29 2 *", None),
        ("2", ODD, "0 4 29 2 *", Some("shop-release:own")),
        ("3", EVEN, "0 5 29 2 *", None),
    ] {
        let mut schedules = json!({"stock": {"pattern": pattern}, "rates": {"pattern": rare}});
        if let Some(queue) = queue {
            schedules["stock"]["queue"] = json!(queue);
            schedules["rates"]["queue"] = json!(queue);
        }
        shop.deploy(&Release::new(tag).schedules(&schedules));
        shop.roll_out().await?;
        shop.until("only the new timetables", |shop| {
            let timetables: BTreeSet<_> = shop
                .app
                .stored_schedules()
                .into_iter()
                .map(|schedule| schedule.timetable)
                .collect();
            let is_clean = timetables == [pattern, rare].map(str::to_owned).into();
            is_clean.then_some(()).ok_or(json!(timetables))
        })
        .await?;
        runs_on(shop, "stock", tag, pattern).await?;
        until_report(shop, "stock", Health::Ok, |report| {
            json!(report.timetable).to_string().contains(pattern)
        })
        .await?;
    }
    assert_nothing_has_failed(shop, &shop.leader().unwrap().pod);
    shop.app.check_no_job_ran_twice()
}

async fn a_paused_worker_loses_no_tick(shop: &mut Shop) -> Result<()> {
    shop.pause("worker")?;
    shop.deploy(&release("2", &[("stock", ODD), ("extra", EVEN)]));
    shop.roll_out().await?;
    runs_on(shop, "extra", "2", EVEN).await?;

    let since = Timestamp::now().as_millisecond();
    for (name, offset) in [("extra", 0), ("prices", 0), ("stock", 1_000)] {
        for tenant in shop.app.tenants() {
            let ticks = shop
                .until("six ticks", |shop| {
                    let mut ticks = shop.app.ticks(name, tenant);
                    ticks.retain(|tick| *tick > since);
                    ticks.first_chunk::<6>().copied()
                })
                .await?;
            let found = (ticks[0] % 2_000, ticks[5] - ticks[0]);
            assert_eq!(found, (offset, 10_000), "{name}: {ticks:?}");
        }
        let report = until_report(shop, name, Health::Ok, |_| true).await?;
        assert!(report.results.iter().all(|result| result.attempts == 1));
    }

    shop.scale("worker", 0)?;
    shop.roll_out().await?;
    until_gone(shop, "prices").await
}

async fn a_withdrawn_canary_leaves_nothing_behind(shop: &mut Shop) -> Result<()> {
    let patterns = [("stock", EVEN), ("extra", EVEN), ("trial", EVEN)];
    shop.deploy_to("canary", &release("3", &patterns))?;
    let canary = shop.add_ready_pod("canary").await?;
    runs_on(shop, "stock", "2", EVEN).await?;
    runs_on(shop, "trial", "3", EVEN).await?;

    shop.kill(&canary)?;
    until_gone(shop, "trial").await?;
    runs_on(shop, "stock", "2", ODD).await
}

async fn until_gone(shop: &mut Shop, name: &str) -> Result<()> {
    shop.until_within(Duration::from_mins(1), &format!("{name} to go"), |shop| {
        let is_shown = shop
            .leader()?
            .all_schedules()
            .any(|row| row.name == native(name));
        (!is_shown && !shop.app.is_stored(name)).then_some(())
    })
    .await
}
