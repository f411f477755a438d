//! Replaces the masters of the election while schedules run.

use std::collections::BTreeSet;

use cabloy_testkit::wait::until;
use cabloy_tests::{
    require_node,
    testbed::{OPERATOR, POD, Testbed, shop_manifest},
};
use kube::ResourceExt;
use serde_json::{Map, json};

use crate::ticks::{assert_each_second_once, more_ticks, ticking, ticks};

async fn pod_names(stage: &Testbed) -> BTreeSet<String> {
    stage
        .pods()
        .await
        .iter()
        .map(ResourceExt::name_any)
        .collect()
}

/// Returns the resource with these masters for role redlock. Edits do not restart its pods.
fn with_masters(names: &[&str]) -> String {
    let connections: Map<_, _> = names
        .iter()
        .map(|name| (*name, *name))
        .chain([("default", "redis-main")])
        .map(|(name, host)| (name.to_owned(), json!({"host": host})))
        .collect();
    shop_manifest(&json!({
        "redis": {"connections": connections, "roles": {"redlock": {"connections": names}}},
        "rollout": {"onRedisChange": "Manual"},
        "schedules": ticking(),
    }))
}

/// Waits until an agent leads on exactly these masters, and the move has finished.
async fn moved(stage: &Testbed, names: &[&str]) {
    until(&format!("a leader on {names:?}"), POD, async || {
        let status = stage.shop().await.status.unwrap_or_default();
        let agents = stage.agents().await;
        let leads = agents
            .iter()
            .filter_map(|agent| agent.election.as_ref())
            .any(|election| {
                let places = election.masters.iter().map(|master| master.address.clone());
                let wanted = names.iter().map(|name| format!("{name}:6379/0"));
                election.leading && places.eq(wanted)
            });
        if leads && status.redlock_move.is_none() {
            Ok(())
        } else {
            Err(format!("{:?} {agents:#?}", status.redlock_move))
        }
    })
    .await;
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_the_masters_of_the_election_can_be_replaced_in_every_way() {
    let cluster = require_node!();
    let redis = ["redis-main", "a", "b", "c", "d", "e", "f", "g"];
    let stage = Testbed::new(cluster, "moves", &redis).await;
    stage.app(2, "1").await;
    stage.apply(&with_masters(&["a"])).await;
    stage.condition("Ready", "True", "", POD).await;
    more_ticks(&stage, "/tick", 2).await;
    let pods = pod_names(&stage).await;
    let stop = async |names: &[&str]| {
        for name in names {
            let scale = ["scale", &format!("deployment/{name}"), "--replicas=0"];
            stage.kubectl(&scale).await;
        }
    };

    for (case, names) in [
        ("one to another", &["b"][..]),
        ("one to three", &["a", "c", "d"]),
        ("three to three others", &["e", "f", "g"]),
    ] {
        println!("{case}");
        stage.apply(&with_masters(names)).await;
        moved(&stage, names).await;
        more_ticks(&stage, "/tick", 2).await;
    }
    println!("one dead master replaced");
    stop(&["g"]).await;
    stage.apply(&with_masters(&["e", "f", "a"])).await;
    moved(&stage, &["e", "f", "a"]).await;
    println!("an edit in the middle of an edit");
    stage.apply(&with_masters(&["mistyped"])).await;
    until(
        "the status to say what it waits for",
        OPERATOR,
        async || {
            let status = stage.shop().await.status.unwrap_or_default();
            let message = status
                .redlock_move
                .map_or_default(|redlock_move| redlock_move.message.to_string());
            let seen = message.contains("mistyped:6379/0");
            seen.then_some(()).ok_or(message)
        },
    )
    .await;
    more_ticks(&stage, "/tick", 3).await;
    stage.apply(&with_masters(&["b", "c", "d"])).await;
    moved(&stage, &["b", "c", "d"]).await;
    more_ticks(&stage, "/tick", 3).await;
    assert_each_second_once(&stage, "/tick").await;
    let events = stage.kubectl(&["describe", "cabloycluster", "shop"]).await;
    for masters in ["b:6379/0", "b:6379/0, c:6379/0, d:6379/0"] {
        let note = format!("the election has moved to {masters}");
        assert!(events.contains(&note), "{events}");
    }

    println!("all old ones dead");
    stop(&["b", "c", "d"]).await;
    stage.apply(&with_masters(&["a"])).await;
    moved(&stage, &["a"]).await;
    more_ticks(&stage, "/tick", 3).await;
    let calls = stage.calls().await;
    let doubled = ticks(&calls, "/tick").into_values().any(|count| count > 1);
    assert!(!doubled, "{calls:#?}");
    assert_eq!(pod_names(&stage).await, pods, "no pod restarts");
}
