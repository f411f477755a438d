//! A leader whose files no longer arrive, as on a node without the API server.

use std::time::Duration;

use cabloy_engine::config_version::MAX_LAG;
use cabloy_testkit::{pod::Files, wait::until};
use serde_json::json;

use crate::harness::{Pod, Stage, leader, schedule};

/// Gives one pod a version of the configuration, whose only schedule has this name.
fn deliver(stage: &Stage, pod: &Pod, app_port: u16, version: u64, name: &str) {
    let file = json!({
        "cluster": "prod/shop",
        "app": {"name": "shop", "framework": "generic", "port": app_port, "health": {"tcp": {}}},
        "election": {"ttlMs": 10_000},
        "schedules": [schedule(name, 500)],
    });
    let files = Files::new(&file, &json!([stage.redis[0].client()])).with(
        "leader.json",
        json!({"floor": {"configVersion": version}}).to_string(),
    );
    files.mount(pod.config_dir()).unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn an_outdated_leader_hands_over_and_leads_again_only_when_it_is_alone() {
    let stage = Stage::new(1);
    let start = |name: &str, version, schedule| {
        let port = stage.app(name, 0);
        let pod = stage.agent_again(name, port);
        deliver(&stage, &pod, port, version, schedule);
        pod.start()
    };
    let cut_off = start("cut-off", 1, "old");
    leader(std::slice::from_ref(&cut_off)).await;
    let since = std::time::Instant::now();
    let current = start("current", 2, "new");

    let limit = MAX_LAG + Duration::from_mins(1);
    until("a tick of the new schedule", limit, async || {
        !stage.calls_of("/new").is_empty()
    })
    .await;
    assert!(since.elapsed() >= MAX_LAG, "kubelet gets its time");
    assert!(
        cut_off
            .log()
            .contains("other agents have a newer configuration")
    );
    let old_ticks = stage.calls_of("/old").len();
    until("more ticks", limit, async || {
        stage.calls_of("/new").len() >= 10
    })
    .await;
    assert_eq!(stage.calls_of("/old").len(), old_ticks);

    current.kill();
    until("the only candidate to lead", limit, async || {
        stage.calls_of("/old").len() > old_ticks
    })
    .await;
}
