//! Startups with `debounce` that fail, or whose process dies. Without the guard, the next start skips them.
//!
//! The frameworks differ here: `CabloyJS` 4 stays up and answers nothing, and Vona exits.

mod file_version;

use cabloy_testkit::cabloy::{APP, HEALTH, post};
use cabloy_testkit::wait::until;

use super::*;

stories! {
    a_startup_that_failed_or_died_runs_again_and_no_other: cabloy4;
    without_the_guard_a_startup_that_failed_or_died_is_skipped: nightly_cabloy4;
    a_startup_that_ended_its_process_runs_again: vona;
    without_the_guard_a_startup_that_ended_its_process_is_skipped: nightly_vona;
}

async fn a_startup_that_failed_or_died_runs_again_and_no_other(framework: Framework) -> Result<()> {
    fail_and_die(&mut apply(framework, "Guard").await?).await
}

async fn without_the_guard_a_startup_that_failed_or_died_is_skipped(
    framework: Framework,
) -> Result<()> {
    fail_and_die(&mut apply(framework, "Ignore").await?).await
}

async fn a_startup_that_ended_its_process_runs_again(framework: Framework) -> Result<()> {
    assert_eq!(
        fail_and_restart(&mut apply(framework, "Guard").await?).await?,
        2
    );
    Ok(())
}

async fn without_the_guard_a_startup_that_ended_its_process_is_skipped(
    framework: Framework,
) -> Result<()> {
    assert_eq!(
        fail_and_restart(&mut apply(framework, "Ignore").await?).await?,
        1
    );
    Ok(())
}

/// The flags of the startups last longer than the test.
async fn apply(framework: Framework, native_schedules: &str) -> Result<Shop> {
    let project = Project {
        debounce_ms: 600_000,
        ..Project::default()
    };
    let app = RealApp::new(framework, project).await?;
    let mut shop = Shop::apply(app, &json!({"nativeSchedules": native_schedules}))?;
    let release = Release::new("1").schedules(&json!({"tick": {"every": 2_000}}));
    shop.deploy(&release);
    Ok(shop)
}

fn is_guarded(shop: &Shop) -> bool {
    shop.spec["nativeSchedules"] == "Guard"
}

fn runs(shop: &Shop, pod: &str, startup: &str) -> usize {
    shop.app.count(&format!("startup.{startup}"), pod)
}

async fn fail_and_die(shop: &mut Shop) -> Result<()> {
    let again = usize::from(is_guarded(shop));
    let flag =
        |startup: &str| format!("cache_{APP}:0:a-base:startupDebounce:shop-release:{startup}");
    let exists = |shop: &Shop, key: &str| shop.app.redis.run::<bool>(&["EXISTS", key]);

    // A startup of the whole app fails.
    shop.app.fail(&["startup.once"])?;
    let first = shop.start_pod("web").await?;
    let lock = format!("redlock_{APP}:~:startup.shop-release:once");
    shop.until("a startup to fail", |shop| {
        runs(shop, &first, "once") == 1 && !exists(shop, &lock)
    })
    .await?;

    // The next pod runs this startup, but not those that have succeeded.
    shop.app.fail(&["startup.tenant"])?;
    let second = shop.start_pod("web").await?;
    let port = shop.pod(&second)?.port;
    let request = async || post(port, HEALTH, &[], "").await;
    let answer = until("an answer", cabloy_testkit::cabloy::BOOT, request).await;
    let of_app = ["early", "once"].map(|startup| runs(shop, &second, startup));
    assert_eq!(of_app, [0, again]);
    // A startup of a tenant fails. The request starts the tenant, and so does a native schedule. Without the guard,
    // the later of the two skips the startup, so the request can succeed.
    assert!(runs(shop, &second, "tenant") > 0, "{answer:?}");
    if is_guarded(shop) {
        assert_eq!(answer.status, 500, "{answer:?}");
    }
    let failures = runs(shop, &second, "tenant");
    shop.app.fail(&[])?;
    shop.until_ready(&second).await?;
    let has_repeated = runs(shop, &second, "tenant") > if is_guarded(shop) { failures } else { 1 };
    assert_eq!(has_repeated, is_guarded(shop), "another attempt");

    // A process dies during a startup, while another pod waits for that startup.
    let _: u64 = shop.app.redis.run(&["DEL", &flag("once")]);
    shop.app.hold(&["startup.once"])?;
    let third = shop.start_pod("web").await?;
    shop.until("a startup to begin", |shop| runs(shop, &third, "once") == 1)
        .await?;
    shop.app.hold(&[&format!("startup.once in {third}")])?;
    let fourth = shop.start_pod("web").await?;
    shop.until("another pod to wait for it", |shop| {
        let log = shop.pod(&fourth).ok()?.app_log();
        log.find("---- startup: shop-release:once")
    })
    .await?;
    shop.kill(&third)?;
    shop.until_ready(&fourth).await?;
    let all = ["early", "once", "tenant"].map(|startup| runs(shop, &fourth, startup));
    assert_eq!(all, [0, again, 0]);
    for startup in ["early", "once"] {
        assert!(exists(shop, &flag(startup)), "{startup} is forgotten");
    }
    Ok(())
}

/// Returns how often the startup has run.
async fn fail_and_restart(shop: &mut Shop) -> Result<usize> {
    shop.app.fail(&["startup.once"])?;
    let pod = shop.start_pod("web").await?;
    shop.until_app_ends(&pod).await?;
    assert_eq!(runs(shop, &pod, "once"), 1);
    shop.app.fail(&[])?;
    shop.restart_app(&pod).await?;
    shop.until("a tick", |shop| !shop.app.runs("tick").is_empty())
        .await?;
    Ok(runs(shop, &pod, "once"))
}
