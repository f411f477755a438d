//! Takes over a native schedule of a real `CabloyJS` 4 app on a real Kubernetes node. An edit of the resource starts
//! it, and the operator rolls out the pods.

use std::collections::BTreeSet;
use std::path::Path;

use cabloy_testkit::{cabloy, events::ticks, require, wait::until};
use cabloy_tests::{images::cabloy_v4, require_node, testbed::Testbed};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::cabloy_v4::{
    ROLLOUT, app_manifest, await_injection, events, shop_manifest, start_database,
};

/// Interval between two ticks, in milliseconds.
const EVERY: i64 = 2_000;

/// Name of the native schedule.
const NATIVE: &str = "fx-probe.night";

/// Returns the configuration of an app with a native schedule.
fn config() -> Value {
    let mut config = cabloy_v4::config();
    config["modules"] = json!({
        "fx-probe": {"schedules": {"night": {"bean": "report", "repeat": {"every": EVERY}}}},
    });
    // With the default debounce, the second pod would skip adding its schedules.
    config["queue"] = json!({"startup": {"debounce": 1}});
    config
}

/// Returns the ticks that the app ran by itself, and those that an agent started.
fn ran(folder: &Path) -> (Vec<i64>, Vec<i64>) {
    let (own, called) = ticks(&events(folder));
    let times = |ticks: Vec<_>| ticks.into_iter().map(|(tick, _)| tick).collect();
    (times(own), times(called))
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_a_schedule_takes_the_place_of_a_native_one_with_one_tick_at_risk() {
    let cluster = require_node!();
    require!(cabloy::available());
    let stage = Testbed::new(cluster, "takeover", &["redis"]).await;
    let folder = TempDir::with_prefix("cabloy-takeover-").unwrap();
    let folder = folder.path();
    start_database(&stage).await;
    stage.apply(&app_manifest(&config(), folder)).await;
    let spec = json!({
        "agent": {"election": {"ttl": "5s"}},
        "rollout": {"onRedisChange": "Restart"},
    });
    stage.apply(&shop_manifest(&spec)).await;
    await_injection(&stage, "cabloy-boot").await;
    stage
        .kubectl(&["scale", "deployment/shop-web", "--replicas=2"])
        .await;
    stage.condition("Ready", "True", "", ROLLOUT).await;
    until("the app to run its schedule", ROLLOUT, async || {
        let (own, _) = ran(folder);
        if own.len() >= 3 {
            Ok(())
        } else {
            Err(format!("{own:?}"))
        }
    })
    .await;

    let user = crate::cli::User {
        kubeconfig: &cluster.info().kubeconfig,
        namespace: stage.namespace(),
    };
    let name = &format!("app/{NATIVE}");
    user.await_answer(&["history", name], 0, &[" ok"]).await;
    user.await_answer(&["logs", name], 0, &[", pod shop-web-"])
        .await;
    user.await_answer(&["suspend", "app/fx-probe.tick"], 0, &["is suspended"])
        .await;
    user.expect(&["run", "app/fx-probe.tick"], 0, "ok").await;
    user.expect(&["resume", "--all"], 0, "no longer").await;
    user.expect(&["cancel", name], 2, "takesOver").await;

    let taking = json!({"schedules": [{
        "name": "night", "every": "2s", "tenants": "All", "takesOver": NATIVE,
        "target": {"bean": {"module": "fx-probe", "name": "schedule.report"}},
    }]});
    stage.edit(&taking).await;
    stage
        .condition("SchedulesHealthy", "True", "Healthy", ROLLOUT)
        .await;

    // Wait until no pod remains that adds the native schedule again.
    let (own, called) = until(
        "three ticks in a row that the agents alone have run",
        ROLLOUT,
        async || {
            let (own, called) = ran(folder);
            let last = own.last().copied().unwrap_or_default();
            if called.iter().filter(|tick| **tick > last).count() >= 3 {
                Ok((own, called))
            } else {
                Err(format!("{own:?} {called:?}"))
            }
        },
    )
    .await;
    stage.condition("RolledOut", "True", "", ROLLOUT).await;
    println!(
        "{} ticks run by the app, {} by the agents",
        own.len(),
        called.len()
    );
    let once: BTreeSet<_> = own.iter().chain(&called).copied().collect();
    let twice = own.len() + called.len() - once.len();
    let first = *once.first().unwrap();
    let newest = *once.last().unwrap();
    let lost: Vec<_> = (0..=(newest - first) / EVERY)
        .map(|index| first + index * EVERY)
        .filter(|tick| !once.contains(tick))
        .collect();
    // Two ticks may be lost or doubled: one at the moment of the takeover, and one if a pod with the old configuration
    // starts then.
    assert!(
        twice + lost.len() <= 2,
        "lost: {lost:?}; twice: {twice}; {own:?} {called:?}"
    );
    let schedules = stage.schedules().await;
    assert!(
        schedules
            .iter()
            .all(|schedule| (schedule.failed, schedule.missed) == (0, 0)),
        "{schedules:?}"
    );
}
