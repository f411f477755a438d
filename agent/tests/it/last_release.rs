//! Tests of agents of the last release beside new ones. Pods keep their agent until the next deploy.

use cabloy_testkit::{release, require};
use serde_json::json;

use crate::harness::{Call, Stage, schedule, skipped, startup};
use crate::leadership::{PERIOD_MS, assert_none_lost_or_doubled};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn old_and_new_agents_take_over_from_each_other() {
    let old = require!(release::last_agent());
    let stage = Stage::new(3);
    stage.files.edit(|file| {
        file["schedules"] = json!([schedule("a", PERIOD_MS)]);
        file["startups"] = json!([startup("migrate")]);
        file["revisions"] = json!({"a": {"startups": {"migrate": "1"}}});
    });
    let mut agents = Vec::new();
    for (name, is_old) in [("a", true), ("b", false), ("c", true), ("d", false)] {
        let agent = stage.agent(name).pod("a");
        let agent = if is_old { agent.program(&old) } else { agent };
        agents.push(agent.start());
        let [.., before, next] = &agents[..] else {
            continue;
        };
        next.until_ready().await;
        before.drain();
        let is_next = |call: &&Call| call.agent == name && call.path == "/a";
        stage
            .calls_until(&format!("ticks of {name}"), |calls| {
                calls.iter().filter(is_next).count() >= 10
            })
            .await;
    }
    let skipped = skipped(&agents).await;
    let (migrations, ticks): (Vec<_>, Vec<_>) = stage
        .calls()
        .into_iter()
        .partition(|call| call.path == "/migrate");
    assert_eq!(migrations.len(), 1, "{migrations:#?}");
    assert_none_lost_or_doubled(&ticks, skipped);
}
