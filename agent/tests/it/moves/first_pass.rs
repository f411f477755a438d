//! New pods wait until a copy has made its first pass through all keys.

use cabloy_model::reports::agent_status::AgentStatus;

use super::*;

const SESSION: &str = "auth_shop:ann";

fn world() -> World {
    let data = json!({"keys": {"patterns": ["auth_shop:*"]}});
    let old = Redis::builder().durable().start();
    let world = World::with("generic", data, old, Redis::start());
    let () = world.old.run(&["SET", SESSION, "token"]);
    world
}

fn has_error(status: &AgentStatus) -> bool {
    status.moves.iter().any(|progress| progress.error.is_some())
}

#[tokio::test(flavor = "multi_thread")]
async fn new_pods_outwait_a_restart_of_the_old_server_and_then_find_their_keys() {
    for is_rolling in [true, false] {
        let world = world();
        world.old.kill();
        world.edit(is_rolling);
        let agents = ["a", "b"].map(|name| world.stage.agent(name).uid(name).start());
        for agent in &agents {
            let has_started = |status: &AgentStatus| has_error(status) && status.app.healthy;
            let status = agent.until("the silent server", has_started).await;
            assert!(!status.ready, "{is_rolling}");
        }

        world.old.restart();
        for agent in &agents {
            agent.until("a ready pod", |status| status.ready).await;
            assert!(world.new.run::<bool>(&["EXISTS", SESSION]), "{is_rolling}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_that_needs_a_person_keeps_no_pod_waiting() {
    let world = world();
    let () = world.old.run(&["ACL", "SETUSER", "default", "-scan"]);
    world.edit(true);
    let agents = ["a", "b"].map(|name| world.stage.agent(name).uid(name).start());
    for agent in &agents {
        let is_ready = |status: &AgentStatus| has_error(status) && status.ready;
        agent.until("a ready pod", is_ready).await;
    }
    assert!(!world.new.run::<bool>(&["EXISTS", SESSION]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pod_that_serves_stays_ready_and_jobs_wait_for_the_keys() {
    let world = world();
    let queues = Redis::start();
    let mut app = App::start("vona", &queues).await;
    app.tell(json!({"add": ["later", {"delay": 3_600_000}]}))
        .await;
    drop(app);
    let agent = world.stage.agent("a").start();
    agent.until("a ready pod", |status| status.ready).await;

    world.old.kill();
    let [old, queues, new] =
        [&world.old, &queues, &world.new].map(|server| client(server.addr().port()));
    let moves = json!([
        {"id": 1, "role": "auth", "data": world.data, "from": old, "to": new},
        {"id": 2, "role": "queue", "data": jobs(), "from": queues, "to": new},
    ]);
    world.stage.files.edit(|file| file["moves"] = moves);
    let waiting = reported(&agent, |progress| progress.id == 2 && progress.left == 1).await;
    assert_eq!(waiting.moved, 0);
    assert!(agent.until("the silent server", has_error).await.ready);

    world.old.restart();
    reported(&agent, |progress| progress.id == 2 && progress.moved == 1).await;
    assert!(world.new.run::<bool>(&["EXISTS", SESSION]));
}
