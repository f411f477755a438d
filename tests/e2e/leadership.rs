//! Tests of the leader on a real Kubernetes node: one leads, the next one follows, and no tick is lost.

use std::collections::BTreeSet;
use std::time::Duration;

use cabloy_model::finished_run::Verdict;
use cabloy_model::reports::agent_status::AgentStatus;
use cabloy_testkit::wait::until;
use cabloy_tests::require_node;
use cabloy_tests::testbed::{Call, OPERATOR, POD, SERVERS, Testbed, shop_manifest};
use serde_json::json;

use crate::ticks::{assert_each_second_once, more_ticks, ticking, ticks};

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_a_resource_becomes_roles_agents_one_leader_and_ticks() {
    let cluster = require_node!();
    let stage = Testbed::new(cluster, "main", &[&SERVERS[..], &["redis-other"]].concat()).await;
    stage.app(3, "1").await;
    stage.rolled_out("deployment/shop-web").await;
    // Such a lease outlasts a stall of the machine, so the leader stays.
    let spec = json!({"schedules": ticking(), "agent": {"election": {"ttl": "30s"}}});
    stage.apply(&shop_manifest(&spec)).await;

    stage.condition("Ready", "True", "", POD).await;
    let (leader, token) = until("the leader in the status", OPERATOR, async || {
        let (leader, token) = stage.leader(OPERATOR).await;
        let seen = stage.shop().await.status.unwrap_or_default().leader;
        (seen
            .as_ref()
            .is_some_and(|l| l.pod == leader && l.token == i64::try_from(token).unwrap()))
        .then_some((leader, token))
        .ok_or_else(|| format!("{seen:?}"))
    })
    .await;
    more_ticks(&stage, "/tick", 5).await;
    let calls = assert_each_second_once(&stage, "/tick").await;
    assert!(
        calls
            .iter()
            .all(|call| call.host.as_deref() == Some("127.0.0.1:7002")),
        "{calls:?}"
    );
    assert!(calls.iter().all(|call| call.signed), "{calls:?}");
    stage
        .condition("AgentsHealthy", "True", "Healthy", OPERATOR)
        .await;
    // The first rollout may have had other leaders, each with a lower token.
    let owners: BTreeSet<_> = calls
        .iter()
        .map(|call| (call.token.unwrap(), &call.pod))
        .collect();
    let tokens: BTreeSet<_> = owners.iter().map(|(token, _)| token).collect();
    assert_eq!(
        tokens.len(),
        owners.len(),
        "each token has one pod: {owners:?}"
    );
    let is_leader = |call: &&Call| call.token == Some(token) && call.pod == leader;
    let since: Vec<_> = calls
        .iter()
        .filter(|call| call.event == "start")
        .skip_while(|call| !is_leader(call))
        .collect();
    assert!(
        since.len() >= 5 && since.iter().all(is_leader),
        "only the leader calls: {calls:?}"
    );
    assert!(
        calls.iter().all(|call| call.key
            == Some(format!(
                "\"{}/shop/tick@{}\"",
                stage.namespace,
                call.tick.clone().unwrap()
            ))),
        "{:?}",
        calls.first()
    );
}

/// Waits for a leader with a higher fencing token.
async fn next_leader(stage: &Testbed, before: &str, token: u64) {
    until(
        &format!("a leader after {before}"),
        Duration::from_secs(20),
        async || {
            let leads = |agent: AgentStatus| {
                agent
                    .election
                    .filter(|e| e.leading && e.token > Some(token))
            };
            stage.agents().await.into_iter().find_map(leads)
        },
    )
    .await;
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_a_killed_and_a_drained_leader_are_followed_and_no_tick_is_lost() {
    let cluster = require_node!();
    let stage = Testbed::new(cluster, "leader", &SERVERS).await;
    stage.app(3, "1").await;
    stage
        .apply(&shop_manifest(&json!({"schedules": ticking()})))
        .await;
    stage.condition("Ready", "True", "", POD).await;
    let (first, token) = stage.leader(OPERATOR).await;
    more_ticks(&stage, "/tick", 2).await;
    stage.kill(&first).await;
    next_leader(&stage, &first, token).await;
    more_ticks(&stage, "/tick", 3).await;
    stage.rolled_out("deployment/shop-web").await;

    // On a normal deletion, kubelet calls the agent's preStop hook. The agent resigns long before the app ends.
    let (second, token) = stage.leader(OPERATOR).await;
    stage
        .kubectl(&["delete", "pod", &second, "--wait=false"])
        .await;
    next_leader(&stage, &second, token).await;
    more_ticks(&stage, "/tick", 3).await;
    assert_each_second_once(&stage, "/tick").await;
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_a_run_that_went_with_its_pod_is_not_waited_for() {
    let cluster = require_node!();
    let stage = Testbed::new(cluster, "gone", &SERVERS).await;
    stage.app(2, "1").await;
    // The default timeout of a run is five minutes.
    let endless =
        json!([{"name": "long", "every": "1s", "target": {"http": {"path": "/long?ms=600000"}}}]);
    stage
        .apply(&shop_manifest(&json!({"schedules": endless})))
        .await;
    let begun = async |count: usize| {
        until(
            &format!("run {count}"),
            Duration::from_mins(1),
            async || {
                let calls: Vec<_> = stage
                    .calls()
                    .await
                    .into_iter()
                    .filter(|call| call.event == "start")
                    .collect();
                (calls.len() >= count)
                    .then(|| calls.clone())
                    .ok_or_else(|| format!("{calls:?}"))
            },
        )
        .await
    };
    let first = begun(1).await.swap_remove(0);
    // App and agent die together, so no agent can record that the connection broke.
    stage.kill(&first.pod).await;
    stage
        .kubectl(&["delete", "pod", &first.pod, "--force", "--grace-period=0"])
        .await;
    let second = begun(2).await.swap_remove(1);
    assert_ne!((&second.tick, &second.pod), (&first.tick, &first.pod));
    let over = until("the result of the first run", OPERATOR, async || {
        stage
            .schedules()
            .await
            .into_iter()
            .flat_map(|schedule| schedule.results)
            .find(|result| Some(result.tick.to_string()) == first.tick)
    })
    .await;
    assert_eq!(
        (over.verdict, &*over.reason),
        (Verdict::Unknown, "PodEnded")
    );
}

#[tokio::test]
#[ignore = "e2e"]
async fn one_lost_redis_changes_nothing_and_two_stop_the_schedules_but_no_pod() {
    let cluster = require_node!();
    let stage = Testbed::new(cluster, "losses", &SERVERS).await;
    stage.app(3, "1").await;
    stage
        .apply(&shop_manifest(&json!({"schedules": ticking()})))
        .await;
    stage.condition("Ready", "True", "", POD).await;

    // A busy machine may change the leader at the same time. Then the next loss counts.
    let (_, token) = until("the loss of one to change nothing", 2 * POD, async || {
        let before = stage.leader(OPERATOR).await;
        stage
            .kubectl(&["scale", "deployment/lock-a", "--replicas=0"])
            .await;
        more_ticks(&stage, "/tick", 5).await;
        let after = stage.leader(OPERATOR).await;
        if before == after {
            return Ok(before);
        }
        stage
            .kubectl(&["scale", "deployment/lock-a", "--replicas=1"])
            .await;
        stage.rolled_out("deployment/lock-a").await;
        Err(format!("{before:?}, then {after:?}"))
    })
    .await;
    let message = stage.condition("RedisHealthy", "False", "", OPERATOR).await;
    assert!(message.contains("lock-a"), "{message}");

    stage
        .kubectl(&["scale", "deployment/lock-b", "--replicas=0"])
        .await;
    until("nobody to lead", Duration::from_secs(20), async || {
        let agents = stage.agents().await;
        agents.len() == 3
            && agents
                .iter()
                .all(|a| a.election.as_ref().is_some_and(|e| !e.leading))
    })
    .await;
    let stopped = stage.calls().await.len();
    stage
        .condition("LeaderElected", "False", "", OPERATOR)
        .await;
    assert_eq!(
        stage.calls().await.len(),
        stopped,
        "nobody leads, nobody runs"
    );
    for pod in stage.pods().await {
        let ready = pod
            .status
            .unwrap()
            .conditions
            .unwrap()
            .iter()
            .any(|c| c.type_ == "Ready" && c.status == "True");
        assert!(ready, "a Redis outage takes no pod out of service");
    }

    stage
        .kubectl(&[
            "scale",
            "deployment/lock-a",
            "deployment/lock-b",
            "--replicas=1",
        ])
        .await;
    let (_, later) = stage.leader(POD).await;
    assert!(later > token, "{later} after {token}");
    more_ticks(&stage, "/tick", 3).await;
    stage.condition("Ready", "True", "", POD).await;
    assert!(
        ticks(&stage.calls().await, "/tick")
            .values()
            .all(|count| *count == 1),
        "no tick is doubled"
    );
}
