//! An edit names a server on which another environment of the app runs without a resource.

use cabloy_model::reports::agent_status::ConnectionTest;
use cabloy_model::role_move::Doubt;

use super::wrong_edits::install;
use super::*;

const COUNTER: &str = "default_shop:invoice-number";
const OWNERS: &str = "default_shop:cabloy-agent:users";
const LINEAGE: &str = "default_shop:cabloy-agent:lineage";

fn set(server: &Redis, key: &str, value: &str) {
    let () = server.run(&["SET", key, value]);
}

fn add_owner(server: &Redis, cluster: &str, id: &str) {
    let owner = json!({"cluster": cluster, "id": id, "pod": "web", "since": 1, "at": 1});
    let () = server.run(&["HSET", OWNERS, id, &owner.to_string()]);
}

fn confirm(world: &World) {
    let files = &world.stage.files;
    files.edit(|file| file["moves"][0]["ownership"] = json!("Confirmed"));
}

/// Returns the result for an edit that brings these keys to `to`. Each role is tested only once.
async fn test_edit(
    stage: &Stage,
    agent: &Agent,
    (role, to): (&str, &Value),
    incoming: Value,
) -> ConnectionTest {
    let connection = json!({"role": role, "client": to});
    let entry = json!({"connection": connection, "blocks": "Edit", "incoming": incoming});
    stage.files.edit(|file| file["unproved"] = json!([entry]));
    let connection: cabloy_model::redis_edit::RoleConnection =
        serde_json::from_value(connection).unwrap();
    let id = connection.id();
    let status = agent
        .until(role, |status| status.connection_tests.contains_key(&id))
        .await;
    status.connection_tests[&id].clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn an_edit_fails_its_test_at_keys_that_are_not_provably_ours() {
    let World {
        stage, old, new, ..
    } = World::new("vona", jobs());
    let mut cluster = String::new();
    stage.files.edit(|file| {
        file["installation"] = json!({"id": "own", "sharedWith": ["prod/partner"]});
        file["cluster"].as_str().unwrap().clone_into(&mut cluster);
    });
    let agent = stage.agent("a").start();
    let [from, to] = [&old, &new].map(|server| client(server.addr().port()));
    let dead = client(free_port().unwrap());
    let mut other_name = to.clone();
    other_name["host"] = json!("localhost");
    set(&old, LINEAGE, "1:aa");

    let nothing = || {};
    let cases: [(&str, &Value, &dyn Fn(), bool); 8] = [
        ("production", &from, &nothing, false),
        ("former", &from, &|| add_owner(&new, "a/b", "other"), false),
        ("unrelated", &from, &|| set(&new, LINEAGE, "1:bb"), false),
        ("backup", &from, &|| add_owner(&new, &cluster, "own"), true),
        ("left", &from, &|| set(&new, LINEAGE, "1:aa a:1/0"), true),
        (
            "partner",
            &from,
            &|| add_owner(&new, "prod/partner", "other"),
            true,
        ),
        ("dead", &dead, &nothing, true),
        ("renamed", &other_name, &nothing, true),
    ];
    for (case, from, prepare, passes) in cases {
        // The test of the case before must not see the keys of this one.
        stage.files.edit(|file| file["unproved"] = json!([]));
        agent
            .until("no test", |status| status.connection_tests.is_empty())
            .await;
        new.flush();
        set(&new, COUNTER, "9000");
        prepare();
        let incoming = json!([{"from": from, "prefix": "default_shop:"}]);
        let error = test_edit(&stage, &agent, (case, &to), incoming).await.error;
        assert_eq!(error.is_none(), passes, "{case}: {error:?}");
        let Some(error) = error else { continue };
        assert!(error.message.contains(COUNTER), "{error:?}");
        assert!(error.message.contains("move: None"), "{error:?}");
        assert_eq!(new.run::<Vec<String>>(&["KEYS", "*:arrival:*"]), [""; 0]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_wait_for_a_confirmation_although_the_leader_has_marked_the_new_server_since() {
    let world = World::new("vona", json!({"keys": {"patterns": ["default_shop:*"]}}));
    let World {
        stage, old, new, ..
    } = &world;
    set(old, "default_shop:cart", "staging");
    set(new, COUNTER, "9000");
    set(new, "model_shop:row", "cached");
    stage.files.role("own", &client(new.addr().port()));
    world.edit(false);
    stage.files.edit(|file| {
        let keyspaces = json!([{"role": "own", "prefix": "default_shop:"}]);
        file["installation"] = json!({"id": "own", "keyspaces": keyspaces});
        file["moves"][0]["emptied"] = json!(["model_shop:"]);
    });
    let first = stage.agent("a").hasten("keyspaces").start();
    wait::until("the marker", SOON, async || {
        new.run::<bool>(&["EXISTS", OWNERS])
    })
    .await;
    first.kill();
    let _: u8 = new.run(&["DEL", "default_shop:cabloy-agent:move:7:state"]);

    let agent = stage.agent("b").start();
    let details = refused(&agent, COUNTER).await.details.unwrap();
    assert_eq!(details.doubt, Some(Doubt::SharedNewServer));
    let exists = |key| new.run::<bool>(&["EXISTS", key]);
    assert!(!exists("default_shop:cart") && exists("model_shop:row"));

    confirm(&world);
    world.done(&agent).await;
    assert!(exists("default_shop:cart") && !exists("model_shop:row"));
}

#[tokio::test(flavor = "multi_thread")]
async fn jobs_enter_the_queue_of_another_environment_only_after_a_confirmation() {
    for (framework, _) in FRAMEWORKS {
        let world = World::new(framework, jobs());
        let mut staging = App::start(framework, &world.old).await;
        staging.tell(json!({"stop": null})).await;
        staging.tell(json!({"add": ["test-mail", {}]})).await;
        drop(staging);
        let mut production = App::start(framework, &world.new).await;
        production.tell(json!({"add": ["invoice", {}]})).await;
        world.edit(false);
        install(&world.stage, "staging", &world.new);
        let agent = world.stage.agent("a").start();
        let progress = refused(&agent, "without this app's marker").await;
        assert_eq!((progress.moved, progress.left), (0, 1));

        confirm(&world);
        assert_eq!(world.done(&agent).await.moved, 1);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_queues_that_new_pods_create_after_the_test_are_not_foreign() {
    let world = World::new("vona", jobs());
    install(&world.stage, "own", &world.old);
    let agent = world.stage.agent("a").start();
    let [from, to] = [&world.old, &world.new].map(|server| client(server.addr().port()));
    let incoming = json!([{"from": from, "prefix": "bull_shop:queue:"}]);
    let test = test_edit(&world.stage, &agent, ("queue", &to), incoming).await;
    assert!(test.is_verified(), "{test:?}");

    let mut app = App::start("vona", &world.new).await;
    app.tell(json!({"add": ["new", {}]})).await;
    world.edit(false);
    world.done(&agent).await;
}
