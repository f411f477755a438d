//! Runs a real `CabloyJS` 4 app on a real Kubernetes node: the app's image with the integration module, `MariaDB`, and
//! a Redis server for each role.

use std::assert_matches;
use std::collections::BTreeSet;

use cabloy_model::finished_run::ReportedVerdict;
use cabloy_model::reports::agent_status::StartupState;
use cabloy_testkit::cabloy::{self, APP};
use cabloy_testkit::require;
use cabloy_testkit::wait::until;
use cabloy_tests::cluster::Cluster;
use cabloy_tests::require_node;
use cabloy_tests::testbed::{POD, Testbed};
use serde_json::{Value, json};

use crate::cabloy_v4::{ROLLOUT, await_injection, await_rollout, start_database};
use crate::roles::checks::{
    Places, addresses, assert_beans, assert_places, assert_warm, events, exec, keys, pod_names,
    post, remembered,
};
use crate::roles::manifests::{
    EVERYWHERE, HERE, MIGRATE, REDLOCK_TOO, ROLES, SPARE, TENANTS, app_manifest, cluster_manifest,
    servers, servers_manifest,
};
use crate::roles::passwords::{assert_hidden, go_on, rotate};

mod checks;
mod manifests;
mod passwords;

/// Route of the integration module.
const BEANS: &str = "/api/cabloy/agent/run";

/// Sends a POST request to port 7002 with a given `Host` header, and prints the status.
const ASK: &str = r#"
const [host, path, as] = process.argv.slice(1);
require("http").request({ host, port: 7002, path, method: "POST", headers: { host: as } }, it => console.log(it.statusCode)).end();
"#;

/// Starts the app with this number of pods, which receive no requests. Returns when each is ready and warm.
async fn start_app(cluster: &'static Cluster, replicas: usize) -> (Testbed, Places) {
    let stage = Testbed::new(cluster, "cabloy4", &[]).await;
    stage.apply(&servers_manifest()).await;
    start_database(&stage).await;
    stage.apply(&app_manifest(0)).await;
    for server in servers() {
        stage.rolled_out(&format!("deployment/r-{server}")).await;
    }
    stage.apply(&cluster_manifest()).await;
    await_injection(&stage, "cabloy-boot").await;

    let places: Places = ROLES
        .iter()
        .map(|(role, db, _)| (*role, (*role, *db, *role)))
        .collect();
    stage
        .kubectl(&[
            "scale",
            "deployment/shop-web",
            &format!("--replicas={replicas}"),
        ])
        .await;
    await_rollout(&stage).await;
    stage.condition("Ready", "True", "", ROLLOUT).await;
    assert_warm(&stage, replicas, "queue").await;
    assert_places(&stage, replicas, &places).await;
    (stage, places)
}

#[tokio::test]
#[ignore = "e2e"]
#[expect(
    clippy::too_many_lines,
    reason = "the app takes minutes to start, so all steps share one"
)]
async fn a_real_app_has_each_role_where_the_resource_says_and_works_without_a_visitor() {
    let cluster = require_node!();
    require!(cabloy::available());
    let (stage, places) = start_app(cluster, 2).await;
    let tasks = stage.shop().await.status.unwrap().startups;
    let done = |name: &str| {
        tasks
            .iter()
            .filter(|task| task.name == name && task.state == StartupState::Done)
            .count()
    };
    assert_eq!((done("warm-up"), done(MIGRATE)), (1, 1), "{tasks:?}");
    until(
        "jobs of the default instance and of a tenant to be done",
        POD,
        async || {
            let events = events(&stage).await;
            let done: BTreeSet<_> = events
                .iter()
                .filter(|event| event["kind"] == "queue.done")
                .filter_map(|event| event["data"]["for"].as_str())
                .collect();
            if done.len() == 2 {
                Ok(())
            } else {
                Err(format!("{done:?}"))
            }
        },
    )
    .await;

    // The agents sign their calls with the operator's key. The app rejects calls without a signature.
    assert_beans(&stage).await;
    stage
        .condition("AgentsHealthy", "True", "Healthy", POD)
        .await;
    let names = pod_names(&stage).await;
    let target = addresses(&stage)
        .await
        .into_iter()
        .next()
        .unwrap()
        .to_string();
    for name in &names {
        let answer = exec(
            &stage,
            name,
            &["node", "-e", ASK, &target, BEANS, "127.0.0.1"],
        )
        .await;
        assert_eq!(answer.trim(), "401", "a call without a signature");
    }
    assert_hidden(&stage).await;

    // Passwords change while locks and queues are in use.
    rotate(&stage, &[("redlock", "redlock"), ("queue", "queue")]).await;
    go_on(&stage, &places).await;

    // A third pod connects with the new passwords only.
    stage
        .kubectl(&["scale", "deployment/shop-web", "--replicas=3"])
        .await;
    await_rollout(&stage).await;
    assert_warm(&stage, 3, "queue").await;
    assert_places(&stage, 3, &places).await;

    // The app uses the configured databases and key prefixes.
    let pod = addresses(&stage).await.into_iter().next().unwrap();
    let touched = post(&stage, pod, "/api/fx/probe/probe/touch", &json!({})).await;
    assert_eq!(touched.status, 200, "{touched:?}");
    for (role, db, prefix) in ROLES
        .iter()
        .filter(|(role, ..)| ["cache", "io", "auth", "limiter"].contains(role))
    {
        let key = format!("{}fx-touch", prefix.unwrap_or_default());
        assert_eq!(keys(&stage, role, *db, "*fx-touch").await, [key], "{role}");
    }
    assert_matches!(
        keys(&stage, "queue", 1, &format!("bull_{APP}:queue:*")).await[..],
        [_, ..]
    );
    let (held, locks) = tokio::join!(
        async {
            post(
                &stage,
                pod,
                "/api/fx/probe/probe/lock",
                &json!({"data": {"ms": 3000}}),
            )
            .await
        },
        until("the app's own lock", POD, async || {
            let keys = keys(
                &stage,
                "redlock",
                0,
                &format!("redlock_{APP}:-:fx-probe.fx"),
            )
            .await;
            if keys.is_empty() {
                Err("no key")
            } else {
                Ok(keys)
            }
        })
    );
    assert_eq!((held.status, locks.len()), (200, 1));

    until("the status to tell of beans", POD, async || {
        let schedules = stage.shop().await.status.unwrap().schedules;
        let done = |name: &str| {
            schedules.iter().any(|schedule| {
                schedule.name == name && schedule.last_result == Some(ReportedVerdict::Done)
            })
        };
        if done(HERE) && done(EVERYWHERE) {
            Ok(())
        } else {
            Err(format!("{schedules:?}"))
        }
    })
    .await;
    until("kubelet to have asked the app", POD, async || {
        let asked = |event: &Value| event["kind"] == "alive" && event["host"] == "127.0.0.1";
        events(&stage).await.iter().any(asked).then_some(())
    })
    .await;

    // Probes, warm-up and beans do not change the stored tenants. A request with a new host name does.
    let known = remembered(&stage).await;
    assert_eq!(known.lines().count(), 1 + TENANTS.len(), "{known}");
    assert!(!known.contains("\"host\""), "{known}");
    let name = &pod_names(&stage).await[0];
    let answer = exec(
        &stage,
        name,
        &[
            "node",
            "-e",
            ASK,
            "127.0.0.1",
            "/api/fx/probe/probe/ping",
            "10.1.2.3:7002",
        ],
    )
    .await;
    assert_eq!(answer.trim(), "200");
    until("the app to have learnt the name", POD, async || {
        remembered(&stage).await.contains("10.1.2.3:7002")
    })
    .await;
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_an_edit_of_one_role_moves_only_that_role() {
    let cluster = require_node!();
    require!(cabloy::available());
    let (stage, mut places) = start_app(cluster, 1).await;
    for (db, role) in (8..).zip(["queue", "broadcast", "cache", "limiter", "io", "auth"]) {
        stage
            .edit(&json!({"redis": {"roles": {role: {"connection": SPARE, "db": db}}}}))
            .await;
        places.insert(role, (SPARE, db, SPARE));
        assert_places(&stage, 1, &places).await;
    }
    // Role redlock moves too, and then returns with another user.
    for (connection, server) in [(SPARE, SPARE), (REDLOCK_TOO, "redlock")] {
        stage
            .edit(&json!({"redis": {"roles": {"redlock": {"connection": connection}}}}))
            .await;
        places.insert("redlock", (server, 0, connection));
        assert_places(&stage, 1, &places).await;
    }
    stage.condition("Ready", "True", "", ROLLOUT).await;
    assert_warm(&stage, 1, SPARE).await;
}
