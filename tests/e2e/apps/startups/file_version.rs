//! Migrations by `fileVersion`, which the frameworks run at boot.

use std::time::{Duration, Instant};

use cabloy_model::problem::ProblemKind::{AppUnhealthy, NativeStartupFailed, NativeStartupRunning};
use cabloy_model::reports::agent_status::BootState;
use cabloy_testkit::{npm, process::child_command};
use cabloy_tests::shop::App as _;
use rustix::process::Signal;

use super::*;

const RUNS: &str = "running startup a-version:databaseInit (migrations by fileVersion) for ";
const WAITS: &str = "waits for the lock of startup a-version:databaseInit";

#[test]
fn the_preload_keeps_its_rules_for_flags_and_errors() -> Result<()> {
    let output = child_command(npm::node(npm::INSTALLED_NODE))
        .arg(npm::fixture("apps/fixtures").join("startups.js"))
        .output()?;
    assert!(output.status.success(), "{output:?}");
    Ok(())
}

stories! {
    a_migration_succeeds_once_despite_a_failure_and_a_kill: cabloy4, vona;
    neither_an_edit_nor_the_end_of_its_pod_cuts_a_step_off: cabloy4, vona;
}

async fn neither_an_edit_nor_the_end_of_its_pod_cuts_a_step_off(
    framework: Framework,
) -> Result<()> {
    let app = RealApp::new(framework, Project::default()).await?;
    let shop = &mut Shop::apply(app, &json!({}))?;
    // Neither framework handles the second signal.
    for (step, signal) in [(1, shop.app.stop_signal()), (2, Signal::HUP)] {
        let part = format!("update {step}");
        shop.app.hold(&[&part])?;
        shop.deploy(&release(&step.to_string(), step));
        let pod = shop.start_pod("web").await?;
        shop.until("the step", |shop| shop.app.count(&part, &pod) == 1)
            .await?;
        assert_step_runs_for(shop, &pod, Duration::from_secs(1)).await?;

        let revision = shop.newest_revision("web")?.hash;
        shop.spec["app"]["drain"] = json!({"pause": format!("{step}s")});
        shop.reconcile().await?;
        assert_eq!(shop.newest_revision("web")?.hash, revision);

        shop.drain(&pod)?;
        assert_step_runs_for(shop, &pod, Duration::from_secs(1)).await?;
        assert_ne!(shop.newest_revision("web")?.hash, revision);
        shop.pod(&pod)?.signal_app(signal);
        // The frameworks end their processes five seconds after a signal.
        assert_step_runs_for(shop, &pod, Duration::from_secs(7)).await?;
        shop.app.hold(&[])?;
        shop.until_app_ends(&pod).await?;
        shop.kill(&pod)?;

        let next = shop.add_ready_pod("web").await?;
        assert_eq!(shop.app.work(&part).len(), 1);
        assert_eq!(shop.app.work(&format!("init {step} of ")).len(), 1);
        shop.terminate(&next).await?;
    }
    Ok(())
}

/// Waits until the pod reports its migration after this time has passed. It never does if that was cut off.
async fn assert_step_runs_for(shop: &mut Shop, pod: &str, time: Duration) -> Result<()> {
    let end = Instant::now() + time;
    shop.until("the step to go on", |shop| {
        let is_migrating = shop.status(pod).is_some_and(|status| {
            status.migrating_since.is_some() && status.boot == Some(BootState::Starting)
        });
        Instant::now() > end && is_migrating
    })
    .await
}

async fn a_migration_succeeds_once_despite_a_failure_and_a_kill(
    framework: Framework,
) -> Result<()> {
    // No flag expires during the test, so a pod that trusts a wrong one skips the migration.
    let project = Project {
        tenants: &["north"],
        debounce_ms: 600_000,
        ..Project::default()
    };
    let app = RealApp::new(framework, project).await?.with_known_tenants();
    let shop = &mut Shop::apply(app, &json!({}))?;
    shop.deploy(&release("1", 1));
    let old = shop.add_ready_pod("web").await?;
    until_old_pod_works(shop, &old).await?;

    a_failure_shows_its_error(shop).await?;
    one_waiting_pod_takes_over_from_a_killed_one(shop, &old).await?;
    an_old_image_is_named(shop, &old).await
}

fn release(tag: &str, file_version: u32) -> Release {
    let schedules = json!({"report": {"every": 1_000}});
    Release::new(tag)
        .schedules(&schedules)
        .file_version(file_version)
}

fn reports(shop: &Shop, pod: &str, reason: ProblemKind, words: &str) -> bool {
    shop.status(pod).is_some_and(|status| {
        status
            .problems
            .iter()
            .any(|problem| problem.reason == reason && problem.message.contains(words))
    })
}

/// Waits until the pod has answered a request, and has run its job and a tick of each tenant.
async fn until_old_pod_works(shop: &mut Shop, old: &str) -> Result<()> {
    let ticks = shop.app.runs("report").len();
    let mails = shop.app.count("mail", old);
    let json = [("content-type", "application/json")];
    let path = "/api/shop/release/work/push";
    assert_eq!(
        post(shop.pod(old)?.port, path, &json, "{}").await?.status,
        200
    );
    shop.until("jobs in the old pod", |shop| {
        let runs = shop.app.runs("report").split_off(ticks);
        let has_run = |tenant| runs.iter().any(|run| run.more["tenant"] == tenant);
        shop.app.tenants().all(has_run) && shop.app.count("mail", old) > mails
    })
    .await?;
    assert!(
        shop.app
            .runs("report")
            .iter()
            .all(|run| run.more["pod"] == old)
    );
    Ok(())
}

async fn a_failure_shows_its_error(shop: &mut Shop) -> Result<()> {
    shop.app.fail(&["update 2"])?;
    shop.deploy(&release("2", 2));
    let pod = shop.start_pod("web").await?;
    let error = "no_such_table' doesn't exist";
    until_problem(shop, NativeStartupFailed, error).await?;
    assert!(has_problem(
        shop,
        NativeStartupFailed,
        "keeps each fileVersion"
    ));
    assert!(!shop.status(&pod).unwrap().ready);
    shop.kill(&pod)?;
    shop.app.fail(&[])
}

async fn one_waiting_pod_takes_over_from_a_killed_one(shop: &mut Shop, old: &str) -> Result<()> {
    shop.app.hold(&["update 2"])?;
    shop.deploy(&release("2-fixed", 2));
    let mut pods = Vec::new();
    for _ in 0..3 {
        pods.push(shop.start_pod("web").await?);
    }
    let first = until_one_migrates(shop, &pods).await?;
    until_old_pod_works(shop, old).await?;

    shop.kill(&first)?;
    pods.retain(|pod| *pod != first);
    let second = until_one_migrates(shop, &pods).await?;

    shop.app.hold(&["init 2 of north"])?;
    shop.until("the migration of a tenant to show", |shop| {
        let words = "running startup a-version:instanceInit of tenant north";
        shop.problems()
            .any(|problem| problem.message.contains(words))
    })
    .await?;
    shop.app.hold(&[])?;
    for pod in &pods {
        shop.until("both tenants", |shop| shop.app.count("prepared", pod) >= 2)
            .await?;
        shop.until_ready(pod).await?;
        assert_eq!(shop.app.count("update 2", pod), usize::from(*pod == second));
    }
    for tenant in shop.app.tenants() {
        assert_eq!(shop.app.work(&format!("init 2 of {tenant}")).len(), 1);
    }
    assert!(!has_problem(shop, NativeStartupRunning, "a-version"));
    Ok(())
}

/// Waits until one of the pods reports the migration, and the others wait for it. Returns that pod.
async fn until_one_migrates(shop: &mut Shop, pods: &[String]) -> Result<String> {
    let migrating = shop
        .until("one pod to migrate", |shop| {
            let waits = |pod: &&String| reports(shop, pod, NativeStartupRunning, WAITS);
            let others: Vec<_> = pods.iter().filter(|pod| !waits(pod)).collect();
            let [pod] = others[..] else { return None };
            let has_begun = shop.app.count("update 2", pod) > 0;
            (has_begun && reports(shop, pod, NativeStartupRunning, RUNS)).then(|| pod.clone())
        })
        .await?;
    for pod in pods {
        assert_eq!(
            shop.app.count("update 2", pod),
            usize::from(*pod == migrating)
        );
        assert!(!shop.status(pod).unwrap().ready);
        assert!(!reports(shop, pod, AppUnhealthy, ""), "{}", shop.describe());
    }
    Ok(migrating)
}

async fn an_old_image_is_named(shop: &mut Shop, old: &str) -> Result<()> {
    let revision = shop.pod(old)?.revision.clone();
    let pod = shop.start_pod_of(revision)?;
    for words in [
        "the image is older than the database",
        "deploy the newer image again, or restore the database",
    ] {
        until_problem(shop, NativeStartupFailed, words).await?;
        // After an undo, no pod may be left to lead.
        shop.until(words, |shop| reports(shop, &pod, AppUnhealthy, words))
            .await?;
    }
    assert!(!shop.status(&pod).unwrap().ready);
    Ok(())
}
