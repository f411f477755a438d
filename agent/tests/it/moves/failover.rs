//! After `SENTINEL FAILOVER`, the old master takes writes for ten seconds, and then drops them.

use std::time::Duration;

use cabloy_testkit::proxy::Proxy;
use cabloy_testkit::redis::{Redis, Sentinels};
use cabloy_testkit::wait;
use serde_json::json;

use super::{FRAMEWORKS, MANY, World, client, jobs};
use crate::harness::{SOON, schedule};
use crate::targets::{App, queue_of};

/// Makes `server` the replica of a new master with the same data. A failover gives it its place back.
pub(super) fn demote(server: &Redis, master: Redis) -> (Sentinels, Redis) {
    master.replicate(server);
    let () = master.run(&["REPLICAOF", "NO", "ONE"]);
    server.replicate(&master);
    (Sentinels::start(&master), master)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_planned_failover_of_the_new_server_loses_no_job_of_a_move() {
    const JOBS: u64 = 3_000;
    let (framework, queue) = FRAMEWORKS[1];
    let world = World::new(framework, jobs());
    let mut app = App::start(framework, &world.old).await;
    app.tell(json!({"stop": null})).await;
    app.tell(json!({ "fill": JOBS })).await;
    drop(app);
    let (sentinels, former) = demote(&world.new, Redis::start());
    // The move must last longer than the sentinels need to promote the replica.
    let slow = Proxy::start(world.old.addr(), Duration::from_millis(100)).await;
    world.edit_between(&client(slow.addr().port()), &sentinels.client(), false);
    let agent = world.stage.agent("a").start();
    let waiting = |server: &Redis| server.run::<u64>(&["LLEN", &format!("{queue}:wait")]);
    wait::until("the first jobs", SOON, async || waiting(&former) > 0).await;

    sentinels.fail_over();
    wait::until("the end of the move", MANY, async || {
        agent
            .status()
            .await
            .moves
            .iter()
            .any(|progress| progress.done)
    })
    .await;
    assert_eq!((waiting(&world.old), waiting(&world.new)), (0, JOBS));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn each_finished_run_of_a_queue_target_has_its_job_after_a_planned_failover() {
    let (framework, queue) = FRAMEWORKS[0];
    let world = World::new(framework, jobs());
    let (sentinels, former) = demote(&world.new, Redis::start());
    let mut render = schedule("render", 100);
    render["target"] = queue_of(framework);
    world.stage.files.role("queue", &sentinels.client());
    world
        .stage
        .files
        .edit(|file| file["schedules"] = json!([render]));
    let agent = world.stage.agent("a").start();
    let waiting = |server: &Redis| server.run::<u64>(&["LLEN", &format!("{queue}:wait")]);
    wait::until("the first job", SOON, async || waiting(&former) > 0).await;

    sentinels.fail_over();
    wait::until("the promotion", MANY, async || world.new.is_master()).await;
    let before = agent.status().await.schedules[0].done;
    let status = agent
        .until("further runs", |status| {
            status.schedules[0].done > before + 20
        })
        .await;
    let report = &status.schedules[0];
    assert!(
        report.failed == 0 && waiting(&world.new) >= report.done,
        "{report:?}"
    );
}
