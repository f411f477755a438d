//! Tests how an agent warms up a real `CabloyJS` 4 backend.

use cabloy_model::problem::ProblemKind;
use cabloy_testkit::cabloy::{self, APP, BOOT, HEALTH, Project};
use cabloy_testkit::process::signal;
use cabloy_testkit::redis::Redis;
use cabloy_testkit::{require, wait};
use rustix::process::Signal;
use serde_json::json;

use crate::harness::Stage;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn every_worker_takes_jobs_of_every_tenant_before_the_pod_is_ready() {
    require!(cabloy::available());
    let project = Project::new();
    let redis = Redis::start();
    let stage = Stage::new(1);
    let database = cabloy::database().await;
    let instances = json!([{"subdomain": ""}, {"subdomain": "acme"}, {"subdomain": "b.c"}]);
    let mut pod = project
        .pod("warm", &database, redis.addr())
        .workers(2)
        .config(&json!({"instances": instances}))
        .preload(&json!({}))
        .spawn()
        .unwrap();
    stage.files.edit(|file| {
        file["app"] = json!({"name": APP, "framework": "cabloy4", "health": {"http": {"method": "POST", "path": HEALTH}}});
        file["startups"] = json!([{
            "name": "warm-up", "run": "OncePerPod", "after": [], "gate": "Ready", "timeoutMs": 120_000,
            "retry": {"limit": 1_000, "initialDelayMs": 100, "factor": 2.0, "maxDelayMs": 1_000},
            "target": {"warmUp": {"tenants": ["", "acme", "b.c", "nobody"]}},
        }]);
    });
    let agent = stage.agent_beside("a", pod.port()).start();

    wait::until("the agent to be ready", BOOT, async || {
        match agent.get("/readyz").await {
            (200, _) => Ok(()),
            (_, reasons) => Err(format!("{reasons}\n{}", pod.log_tail(30))),
        }
    })
    .await;
    // No visitor has come, so only the warm-up can have started the tenants.
    let events = pod.events();
    let started = events.iter().filter(|event| event.kind == "startup.inst");
    assert!(started.count() >= 3, "{events:?}");
    let consumers = || cabloy::consumers(&redis.run::<String>(&["CLIENT", "LIST"]));
    // `BullMQ` names its connections a moment after they are open.
    let warm = wait::until("two workers for each queue", BOOT, async || {
        let warm = consumers();
        let of = |instance: &str| {
            warm.keys()
                .filter(|queue| queue.starts_with(&format!("{instance}||")))
                .count()
        };
        let is_complete = of("-") > 5 && of("-") == of("acme") && of("-") == of("b.c");
        if is_complete && warm.values().all(|count| *count == 2) {
            Ok(warm)
        } else {
            Err(format!("{warm:?}"))
        }
    })
    .await;
    let locked = |problem: &cabloy_model::reports::agent_problem::Problem| {
        problem.reason == ProblemKind::InstanceLocked
            && problem.message.contains("nobody")
            && !problem.message.contains("acme")
    };
    wait::until("the locked instance to be told", BOOT, async || {
        let problems = agent.status().await.problems;
        if problems.iter().any(locked) {
            Ok(())
        } else {
            Err(format!("{problems:?}"))
        }
    })
    .await;

    // If a process dies, its replacement needs a warm-up too.
    let born = |events: &[cabloy::Event]| -> Vec<u32> {
        events
            .iter()
            .filter(|event| event.kind == "startup.each")
            .map(|event| event.pid)
            .collect()
    };
    signal(born(&pod.events())[0], Signal::KILL);
    wait::until("another worker process", BOOT, async || {
        let born = born(&pod.events());
        if born.len() == 3 {
            Ok(())
        } else {
            Err(format!("{born:?}"))
        }
    })
    .await;
    wait::until("all queues to have two workers again", BOOT, async || {
        let now = consumers();
        if now == warm {
            Ok(())
        } else {
            Err(format!("{now:?}"))
        }
    })
    .await;

    let remembered = database.query(&format!(
        "select name, config from {APP}.aInstance order by name"
    ));
    assert!(
        !remembered.contains("\"host\""),
        "a warm-up changes nothing that the app remembers: {remembered}"
    );
    pod.terminate();
    pod.exit().await;
}
