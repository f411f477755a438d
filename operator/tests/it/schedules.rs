//! Tests of schedules: manual runs, takeovers, and the Events of failed runs.

use std::collections::BTreeMap;
use std::time::Duration;

use cabloy_testkit::pod::{Answer, Apps};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::wait::until;
use serde_json::{Value, json};

use crate::harness::{SOON, Stage, boot, deployment, shop, text};
use crate::kubelet::RunningPod;

#[tokio::test(flavor = "multi_thread")]
async fn annotations_trigger_runs_and_invalid_ones_are_reported() {
    let stage = Stage::set("by-hand").await;
    stage.apply(&deployment("web")).await;
    let nightly =
        json!({ "name": "nightly", "cron": "0 3 * * *", "target": { "http": { "path": "/x" } } });
    stage.apply(&shop(&json!({ "schedules": [nightly] }))).await;
    stage.await_agent("deployment", "web").await;
    let week = "2026-01-01T00:00:00Z/2026-01-08T00:00:00Z";
    let trigger = "cabloy.io/trigger=nightly/a,other/b";
    let backfill = format!("cabloy.io/backfill=nightly/c/{week},nightly/d");
    stage
        .kubectl(&["annotate", "cabloycluster", "shop", trigger, &backfill])
        .await;
    let printed = stage
        .await_condition("shop", "SchedulesHealthy", "False", "BadTrigger")
        .await;
    assert!(
        printed.contains("no schedule \"other\"")
            && printed.contains("\"nightly/d\": write <schedule>"),
        "{printed}"
    );
    let schedule = async || {
        let file = text(&stage.get("configmap", "shop-agent").await["data"]["agent.json"]);
        serde_json::from_str::<Value>(&file).expect("the file is JSON")["schedules"][0].clone()
    };
    let requested = schedule().await;
    assert_eq!(requested["triggers"], json!([{ "id": "a" }]));
    let expected =
        json!([{ "id": "c", "from": "2026-01-01T00:00:00Z", "to": "2026-01-08T00:00:00Z" }]);
    assert_eq!(requested["backfills"], expected);
    stage
        .kubectl(&[
            "annotate",
            "cabloycluster",
            "shop",
            "cabloy.io/trigger-",
            "cabloy.io/backfill-",
        ])
        .await;
    until("nothing to be requested", SOON, async || {
        let requested = schedule().await;
        requested["triggers"]
            .is_null()
            .then_some(())
            .ok_or_else(|| requested.to_string())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_schedule_takes_over_at_once_and_new_pods_disable_the_native_one() {
    let stage = Stage::set("takeover").await;
    stage.apply(&deployment("web")).await;
    stage.apply(&shop(&json!({}))).await;
    let before = boot(&stage.await_agent("deployment", "web").await);
    stage.settle("shop").await;

    let nightly = json!({
        "name": "nightly", "cron": "0 3 * * *", "takesOver": "shop-report.nightly", "target": { "http": { "path": "/x" } },
    });
    let manual = json!({ "schedules": [nightly], "rollout": { "onRedisChange": "Manual" } });
    stage.apply(&shop(&manual)).await;
    stage
        .await_condition("shop", "RolledOut", "False", "RolloutPending")
        .await;
    let file = text(&stage.get("configmap", "shop-agent").await["data"]["agent.json"]);
    let file: Value = serde_json::from_str(&file).expect("the file is JSON");
    assert_eq!(
        file["schedules"][0]["takesOver"], "shop-report.nightly",
        "agents do not wait for the rollout"
    );

    stage.apply(&shop(&json!({ "schedules": [nightly] }))).await;
    let now = until("the pods to be rolled", SOON, async || {
        let now = boot(&stage.get("deployment", "web").await);
        (now != before).then_some(now)
    })
    .await;
    let file: Value = serde_json::from_str(&text(&stage.config_maps().await[&now]["boot.json"]))
        .expect("it is JSON");
    assert_eq!(file["takesOver"], json!(["shop-report.nightly"]));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn failures_become_aggregated_events() {
    let stage = Stage::set("failing").await;
    let redis = Redis::start();
    stage.apply(&deployment("web")).await;
    let target = json!({ "http": { "path": "/x" } });
    stage
        .apply(&shop(&json!({
            "app": { "name": "shop", "framework": "generic" },
            "redis": { "connections": { "default": { "host": "127.0.0.1", "port": redis.addr().port() } } },
            "agent": { "election": { "ttl": "2s" } },
            "rollout": { "onRedisChange": "Manual" },
            "schedules": [
                { "name": "often", "every": "1s", "target": target },
                { "name": "once", "every": "1s", "pauseOnFailure": true, "target": target },
            ],
            "startups": [
                { "name": "seed", "gate": "None", "retry": { "limit": 0 }, "target": target },
            ],
        })))
        .await;
    stage.await_agent("deployment", "web").await;
    let apps = Apps::answering(Answer::Text(500, "Duplicate entry mei@example.com".into()));
    let pod = RunningPod::start(&stage, &apps).await;
    let expected = [
        ("RunSchedule/often", "TickFailed"),
        ("RunSchedule/once", "TickFailed"),
        ("RunSchedule/once", "SchedulePaused"),
        ("RunStartup/seed", "StartupFailed"),
    ];
    let all = until(
        "an Event of each kind, and a second one of the series",
        Duration::from_secs(100),
        async || {
            let all = events(&stage).await;
            let kinds = expected
                .iter()
                .all(|(action, reason)| all.contains_key(&((*action).into(), (*reason).into())));
            let again = all
                .get(&("RunSchedule/often".into(), "TickFailed".into()))
                .is_some_and(|(count, _)| *count > 1);
            if kinds && again {
                Ok(all)
            } else {
                Err(format!("{all:?}\n{}", pod.agent.process.log_tail(5)))
            }
        },
    )
    .await;
    for (key, (count, note)) in &all {
        assert!(*count <= 4, "{key:?} {count}: one in half a minute at most");
        assert!(
            note.starts_with(key.0.split('/').nth(1).expect("it is of one")),
            "{note}"
        );
    }
    assert!(
        all[&("RunSchedule/once".into(), "TickFailed".into())]
            .1
            .contains("ServerError"),
        "{all:?}"
    );
    assert!(
        all[&("RunStartup/seed".into(), "StartupFailed".into())]
            .1
            .contains("ServerError"),
        "{all:?}"
    );
    let [all, shop] = [
        json!(stage.list("event").await),
        stage.get("cabloycluster", "shop").await,
    ];
    assert!(shop["status"].to_string().contains("mei@"), "{shop}");
    assert!(!all.to_string().contains("mei@"), "{all}");
    // The status follows half a minute later at most.
    until(
        "the status to count many failures",
        Duration::from_mins(1),
        async || {
            let shop = stage.get("cabloycluster", "shop").await;
            let often = shop["status"]["schedules"]
                .as_array()
                .cloned()
                .into_iter()
                .flatten()
                .into_iter()
                .find(|schedule| schedule["name"] == "often");
            let failed = often.and_then(|schedule| schedule["failed"].as_u64());
            (failed > Some(10))
                .then_some(())
                .ok_or_else(|| format!("{failed:?}"))
        },
    )
    .await;
}

/// Returns count and note of the Events about runs, by action and reason.
async fn events(stage: &Stage) -> BTreeMap<(String, String), (u64, String)> {
    let events = stage.list("event").await;
    let about_work = events
        .into_iter()
        .filter(|event| text(&event["action"]).starts_with("Run"));
    about_work
        .map(|event| {
            assert_eq!(
                (text(&event["type"]), text(&event["regarding"]["name"])),
                ("Warning".into(), "shop".into())
            );
            let count = event["series"]["count"].as_u64().unwrap_or(1);
            (
                (text(&event["action"]), text(&event["reason"])),
                (count, text(&event["note"])),
            )
        })
        .collect()
}
