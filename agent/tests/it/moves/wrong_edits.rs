//! Agents test new connections, and take nothing from another installation.

use std::net::Ipv4Addr;

use cabloy_model::problem::ProblemKind;
use cabloy_model::role_move::Doubt;

use super::*;

pub(super) fn install(stage: &Stage, id: &str, queue: &Redis) {
    stage.files.role("queue", &client(queue.addr().port()));
    stage.files.edit(|file| {
        file["installation"] =
            json!({"id": id, "keyspaces": [{"role": "queue", "prefix": "bull_shop:queue:"}]});
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn each_kind_of_wrong_connection_is_named_and_keeps_its_pod_unready_until_it_works() {
    let stage = Stage::new(1);
    let locked = Redis::builder().password("right").start();
    let replica = Redis::start();
    let closed = free_port().unwrap();
    let () = replica.run(&["REPLICAOF", "127.0.0.1", &closed.to_string()]);
    let password = stage.dir().join("password");
    std::fs::write(&password, "hunter2").unwrap();
    let with = |server: &Redis, field: &str, value| {
        let mut client = client(server.addr().port());
        client[field] = value;
        client
    };
    let cases = [
        (
            "cache",
            with(&locked, "password", json!({"$file": password})),
            "WRONGPASS invalid username-password",
        ),
        (
            "db",
            with(&stage.redis[0], "db", json!(99)),
            "DB index is out of range",
        ),
        ("replica", client(replica.addr().port()), "READONLY"),
        ("port", client(closed), "refused"),
    ];
    let entries = cases.iter().map(|(role, client, _)| json!({"connection": {"role": role, "client": client}, "blocks": "Pods"}));
    stage
        .files
        .edit(|file| file["unproved"] = entries.collect());
    let boot = json!({"app": "shop", "framework": "generic", "roles": ["cache"]});
    for (name, json) in [("boot.json", &boot), ("cache.json", &cases[0].1)] {
        std::fs::write(stage.dir().join(name), json.to_string()).unwrap();
    }
    let old = stage.agent("old").start();
    let new = stage.agent("new").boot_dir(stage.dir()).start();
    new.until("results", |status| {
        status.connection_tests.len() == cases.len()
    })
    .await;
    old.until_ready().await;
    let (code, text) = new.get("/readyz").await;
    assert_eq!(code, 503);
    for (role, _, words) in cases {
        assert!(
            text.lines()
                .any(|line| line.contains(&format!("role {role}")) && line.contains(words)),
            "{role}: {text}"
        );
    }
    assert!(!text.contains("hunter2"));
    std::fs::write(&password, "right").unwrap();
    new.until_ready().await;
    assert_eq!(locked.run::<u64>(&["DBSIZE"]), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn two_users_of_a_keyspace_name_each_other_and_its_jobs_move_only_after_a_confirmation() {
    let world = World::new("generic", jobs());
    let production = Stage::new(1);
    let mut app = App::start("vona", &world.old).await;
    app.tell(json!({"stop": null})).await;
    app.tell(json!({"add": ["urgent", {"priority": 1}]})).await;
    install(&production, "live", &world.old);
    install(&world.stage, "copy", &world.old);
    let [live, copy] =
        [&production, &world.stage].map(|stage| stage.agent("a").hasten("keyspaces").start());
    for (agent, other) in [(&live, "installation copy"), (&copy, "installation live")] {
        agent
            .until("a warning", |status| {
                status.problems.iter().any(|problem| {
                    problem.reason == ProblemKind::KeyspaceShared && problem.message.contains(other)
                })
            })
            .await;
    }
    world.edit(false);
    let progress = refused(&copy, "installation live").await;
    assert_eq!(
        (
            progress.moved,
            progress.left,
            progress.details.unwrap().doubt
        ),
        (0, 1, Some(Doubt::SharedOldServer))
    );
    world
        .stage
        .files
        .edit(|file| file["moves"][0]["ownership"] = json!("Confirmed"));
    assert_eq!(world.done(&copy).await.moved, 1);
    assert_eq!(
        world
            .new
            .run::<u64>(&["ZCARD", &format!("{}:prioritized", FRAMEWORKS[1].1)]),
        1
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_move_waits_until_workers_without_an_agent_have_left() {
    for (framework, _) in FRAMEWORKS {
        let world = World::new(framework, jobs());
        let mut foreign = App::start(framework, &world.old).await;
        foreign
            .tell(json!({"add": ["later", {"delay": 3_600_000}]}))
            .await;
        install(&world.stage, "own", &world.new);
        world.edit(false);
        let agent = world.stage.agent("a").start();
        assert_eq!(refused(&agent, "still take jobs").await.moved, 0);
        drop(foreign);
        assert_eq!(world.done(&agent).await.moved, 1);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn jobs_wait_without_an_offer_to_confirm_until_the_apps_workers_follow_the_edit() {
    let world = World::new("generic", jobs());
    let mut app = App::start("vona", &world.old).await;
    app.tell(json!({"add": ["later", {"delay": 3_600_000}]}))
        .await;
    install(&world.stage, "own", &world.new);
    let set_ownership = |ownership: &str| {
        let files = &world.stage.files;
        files.edit(|file| file["moves"][0]["ownership"] = json!(ownership));
    };
    world.edit(false);
    set_ownership("Guessed");
    let agent = world.stage.agent("a").start();

    let details = refused(&agent, "still take jobs").await.details.unwrap();
    let addresses = [Ipv4Addr::LOCALHOST.into()].into();
    assert_eq!(details.doubt, Some(Doubt::ActiveWorkers { addresses }));

    // The user follows the advice: the app reads the operator's files, and the resource names the prefix.
    drop(app);
    let mut app = App::start("vona", &world.new).await;
    reported(&agent, |progress| {
        let details = progress.details.as_ref();
        details.is_some_and(|details| details.doubt == Some(Doubt::UndeclaredPrefix))
    })
    .await;
    set_ownership("Declared");
    assert_eq!(world.done(&agent).await.moved, 1);
    assert_eq!(app.tell(json!({"counts": null})).await["delayed"], 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn two_installations_with_one_name_keep_their_runs_and_histories_apart() {
    let live = Stage::new(1);
    let copy = Stage::new(1);
    let mut agents = Vec::new();
    for (stage, id, epoch) in [(&live, "live", 1), (&copy, "copy", 2)] {
        install(stage, id, &live.redis[0]);
        let mut schedule = crate::harness::schedule("tick", 200);
        schedule["runOn"] = json!("AnyPod");
        stage.files.edit(|file| {
            file["election"]["sets"] =
                json!([{"epoch": epoch, "masters": [client(live.redis[0].addr().port())]}]);
            file["schedules"] = json!([schedule]);
        });
        agents.push(stage.agent(id).start());
    }
    for agent in &agents {
        agent
            .until("runs", |status| {
                status.schedules.iter().any(|tick| tick.done >= 10)
            })
            .await;
        let history: cabloy_model::reports::history::History =
            serde_json::from_str(&agent.get("/history/tick").await.1).unwrap();
        let mut pods: Vec<_> = history.rows.into_iter().filter_map(|row| row.pod).collect();
        pods.dedup();
        assert_eq!(pods, [agent.name()]);
    }
}
