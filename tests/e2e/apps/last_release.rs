//! Pods with the agent and the preload of the last release share their native schedules with new ones.

use cabloy_testkit::{process, release};

use super::deploys::EVEN;
use super::*;

stories! {
    an_upgrade_and_its_rollback_run_each_native_tick_once: cabloy4, vona;
}

/// In each rollout, the old pod leads beside the new one, which then takes over.
async fn an_upgrade_and_its_rollback_run_each_native_tick_once(framework: Framework) -> Result<()> {
    let last = release::Release::last()?;
    let project = Project {
        tenants: &["north"],
        ..Project::default()
    };
    let app = RealApp::new(framework, project).await?.with_known_tenants();
    let bean = json!({"module": "shop-release", "name": "schedule.night"});
    let night = json!({
        "name": "night", "takesOver": "shop-release.night", "every": "2s", "tenants": "All", "target": {"bean": bean},
    });
    let shop = &mut Shop::apply(app, &json!({"schedules": [night]}))?;

    let mut restored = 0;
    let mut old: Option<String> = None;
    for (tag, is_last_release) in [("1", true), ("2", false), ("3", true)] {
        if is_last_release {
            shop.agent_program = last.agent();
            shop.other_preload = Some(last.source.join("preload"));
        } else {
            shop.agent_program = process::program("cabloy-agent")?;
            shop.other_preload = None;
        }
        let rare = json!({"pattern": "0 3 29 2 *"});
        let schedules =
            json!({"stock": {"pattern": EVEN}, "night": {"pattern": EVEN}, "rare": rare});
        let release = Release::new(tag).schedules(&schedules);
        shop.deploy(&release.env("CABLOY_RECONCILE_MS", "2000"));
        let new = shop.add_ready_pod("web").await?;
        until_more_ticks(shop).await?;
        if let Some(old) = old.replace(new.clone()) {
            shop.terminate(&old).await?;
        }
        until_more_ticks(shop).await?;

        if !is_last_release {
            restored += 1;
            lose_the_rare_schedule(shop);
        }
        until_status_is_true(shop, &new, restored).await?;
    }

    for tenant in shop.app.tenants() {
        let ticks = shop.app.ticks("stock", tenant);
        let has_each_once = ticks.array_windows().all(|[one, next]| next - one == 2_000);
        assert!(has_each_once, "{tenant:?}: {ticks:?}");
        assert_eq!(shop.app.ticks("night", tenant), [0; 0]);
    }
    Ok(())
}

fn lose_the_rare_schedule(shop: &Shop) {
    let (redis, key) = (&shop.app.redis, shop.app.repeat_key("north"));
    let members: Vec<String> = redis.run(&["ZRANGE", &key, "0", "-1"]);
    let member = members.iter().find(|member| member.contains("rare"));
    let () = redis.run(&["ZREM", &key, member.unwrap()]);
}

async fn until_more_ticks(shop: &mut Shop) -> Result<()> {
    let since = Timestamp::now().as_millisecond();
    shop.until("three ticks of each tenant", |shop| {
        shop.app.tenants().all(|tenant| {
            let ticks = shop.app.ticks("stock", tenant);
            ticks.iter().filter(|tick| **tick > since).count() >= 3
        })
    })
    .await
}

/// Waits until this pod leads, and has counted each run, also those that earlier leaders have seen.
async fn until_status_is_true(shop: &mut Shop, pod: &str, restored: u64) -> Result<()> {
    let ticks = u64::try_from(shop.app.ticks("stock", "").len())?;
    let report = until_report(shop, "stock", Health::Ok, |report| report.done >= ticks).await?;
    let ticks = u64::try_from(shop.app.ticks("stock", "").len())?;
    assert!(
        report.done <= ticks && report.failed == 0,
        "{ticks} ticks: {report:?}"
    );

    shop.until("the count of restored schedules", |shop| {
        let guard = shop
            .leader()
            .filter(|leader| leader.pod == pod)?
            .guard
            .as_ref()?;
        let has_last = guard
            .last
            .iter()
            .all(|last| last.key.contains("rare") && last.next > last.at);
        (guard.restored == restored && has_last).then_some(())
    })
    .await
}
