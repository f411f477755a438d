//! The state of native schedules follows the queues to their new server.

use cabloy_model::finished_run::FinishedRun;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_status::{AgentStatus, ScheduleStatus};
use jiff::Timestamp;

use super::*;
use crate::harness::TTL_MS;
use crate::native_data::{self, QUEUE, TASK, add_schedules, fail_tick, failures, problem};

const RESULTS: &str = "bull_shop:queue:cabloy-agent:results";

/// Returns a world whose app has one native schedule on both servers. Its agents use the old one.
fn world() -> World {
    let world = World::new("vona", jobs());
    native_data::guard(&world.stage);
    let short_lease = |file: &mut Value| file["election"]["ttlMs"] = json!(TTL_MS);
    world.stage.files.edit(short_lease);
    let old = client(world.old.addr().port());
    world.stage.files.role("queue", &old);
    for server in [&world.old, &world.new] {
        add_schedules(server, 1, 1, 0);
    }
    world
}

fn schedule(status: &AgentStatus) -> &ScheduleStatus {
    let mut schedules = status.all_schedules();
    schedules.find(|schedule| schedule.name == TASK).unwrap()
}

/// Waits until the last run has failed with this error, and returns the errors of all runs, newest first.
async fn errors(agent: &Agent, last: &str) -> Vec<String> {
    let has_error = |status: &AgentStatus| {
        let mut results = status
            .all_schedules()
            .filter_map(|schedule| schedule.results.first());
        results.any(|run| run.message.ends_with(last))
    };
    let status = agent.until(last, has_error).await;
    let results = &schedule(&status).results;
    assert_eq!(failures(&status), results.len() as u64);
    let error = |run: &FinishedRun| run.message.replace("1 of 1 tenants failed (t0): ", "");
    results.iter().map(error).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn each_result_counts_once_through_a_move_and_a_return() {
    let world = world();
    let [old, new] =
        [&world.old, &world.new].map(|server| world.user(server, server.addr().port(), &[]));
    let before = world.stage.agent("before").start();
    fail_tick(&world.old, 1, "last night", 1);
    errors(&before, "last night").await;
    let created = schedule(&before.status().await).created;
    before.kill();

    // Old pods still run ticks, and no leader is among them.
    fail_tick(&world.old, 2, "without a leader", 1);
    native_data::start_move(&world.stage, &old, &new);
    let first = world.stage.agent("first").start();
    errors(&first, "without a leader").await;
    assert_eq!(schedule(&first.status().await).created, created);
    fail_tick(&world.old, 3, "in an old pod", 1);
    errors(&first, "in an old pod").await;
    fail_tick(&world.new, 4, "in a new pod", 1);
    errors(&first, "in a new pod").await;
    first.kill();

    let second = world.stage.agent("second").start();
    fail_tick(&world.new, 5, "after a handover", 1);
    errors(&second, "after a handover").await;
    fail_tick(&world.old, 6, "at the last moment", 1);
    world.stage.files.edit(|file| file["moves"] = json!([]));
    errors(&second, "at the last moment").await;
    second.kill();

    // A move has the time of its edit in whole seconds.
    let ended = Timestamp::now().as_second();
    wait::until("the next second", SOON, async || {
        Timestamp::now().as_second() > ended
    })
    .await;
    native_data::start_move(&world.stage, &new, &old);
    let back = world.stage.agent("back").start();
    fail_tick(&world.old, 7, "after the return", 1);
    assert_eq!(
        errors(&back, "after the return").await,
        [
            "after the return",
            "at the last moment",
            "after a handover",
            "in a new pod",
            "in an old pod",
            "without a leader",
            "last night"
        ]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_that_runs_on_the_old_server_is_shown_until_it_ends() {
    let world = world();
    let before = world.stage.agent("before").start();
    fail_tick(&world.old, 1, "last night", 1);
    errors(&before, "last night").await;
    before.kill();

    let id = "repeat:t0.shop-report.schedule.task1:2";
    let active = format!("{QUEUE}active");
    let () = world.old.run(&["LPUSH", &active, id]);
    let [old, new] = [&world.old, &world.new].map(|server| client(server.addr().port()));
    native_data::start_move(&world.stage, &old, &new);
    let agent = world.stage.agent("after").start();
    let is_running = |status: &AgentStatus| status.all_schedules().any(|one| one.running.is_some());
    agent.until("the run", is_running).await;

    let () = world.old.run(&["DEL", &active]);
    fail_tick(&world.old, 2, "tonight", 1);
    assert_eq!(errors(&agent, "tonight").await, ["tonight", "last night"]);
    assert!(!is_running(&agent.status().await));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_old_server_is_read_before_the_app_has_started_on_the_new_one() {
    let world = world();
    let () = world.new.run(&["FLUSHALL"]);
    let before = world.stage.agent("before").start();
    fail_tick(&world.old, 1, "last night", 1);
    errors(&before, "last night").await;
    before.kill();

    fail_tick(&world.old, 2, "in the last pod", 1);
    let [old, new] = [&world.old, &world.new].map(|server| client(server.addr().port()));
    native_data::start_move(&world.stage, &old, &new);
    let agent = world.stage.agent("after").start();
    assert_eq!(
        errors(&agent, "in the last pod").await,
        ["in the last pod", "last night"]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_in_an_old_pod_sees_the_failures_of_new_pods() {
    let world = world();
    let [old, new] = [&world.old, &world.new].map(|server| client(server.addr().port()));
    // A pod keeps the server with which it has started.
    let boot = json!({"app": "shop", "framework": "vona", "roles": ["queue"]});
    for (name, json) in [("boot.json", &boot), ("queue.json", &old)] {
        std::fs::write(world.stage.dir().join(name), json.to_string()).unwrap();
    }
    let before = world.stage.agent("before").boot_dir(world.stage.dir());
    let before = before.start();
    fail_tick(&world.old, 1, "last night", 1);
    errors(&before, "last night").await;
    native_data::start_move(&world.stage, &old, &new);
    fail_tick(&world.new, 2, "in a new pod", 1);
    errors(&before, "in a new pod").await;
    before.kill();

    let after = world.stage.agent("after").start();
    fail_tick(&world.new, 3, "after the rollout", 1);
    assert_eq!(
        errors(&after, "after the rollout").await,
        ["after the rollout", "in a new pod", "last night"]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn after_a_second_edit_a_leader_on_the_server_in_between_takes_the_state() {
    let world = world();
    let before = world.stage.agent("before").start();
    fail_tick(&world.old, 1, "last night", 1);
    errors(&before, "last night").await;
    before.kill();

    let third = Redis::start();
    let [old, new, last] =
        [&world.old, &world.new, &third].map(|server| client(server.addr().port()));
    native_data::start_move(&world.stage, &old, &new);
    world.stage.files.edit(|file| {
        let mut second = file["moves"][0].clone();
        second["id"] = json!(second["id"].as_u64().unwrap() + 1);
        (second["from"], second["to"]) = (new.clone(), last.clone());
        let mut first = file["moves"][0].clone();
        first["to"] = last.clone();
        file["moves"] = json!([first, second]);
    });
    let agent = world.stage.agent("between").start();
    fail_tick(&world.old, 2, "in the first pod", 1);
    assert_eq!(
        errors(&agent, "in the first pod").await,
        ["in the first pod", "last night"]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revert_finds_the_failures_that_no_leader_has_read() {
    let world = world();
    let agent = world.stage.agent("a").start();
    fail_tick(&world.old, 1, "last night", 1);
    errors(&agent, "last night").await;
    fail_tick(&world.new, 2, "in a new pod", 1);
    let failed = Timestamp::now().as_millisecond();
    wait::until("a later time", SOON, async || {
        Timestamp::now().as_millisecond() > failed
    })
    .await;
    fail_tick(&world.old, 3, "in an old pod", 1);
    errors(&agent, "in an old pod").await;

    let [old, new] = [&world.old, &world.new].map(|server| client(server.addr().port()));
    native_data::start_move(&world.stage, &new, &old);
    let has_all = |status: &AgentStatus| failures(status) == 3;
    agent.until("the unread failure", has_all).await;
    assert_eq!(
        errors(&agent, "in an old pod").await,
        ["in an old pod", "in a new pod", "last night"]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_promoted_replica_gets_the_results_since_its_promotion() {
    let world = world();
    let before = world.stage.agent("before").start();
    fail_tick(&world.old, 1, "last night", 1);
    errors(&before, "last night").await;
    let saved = async |error: &str| {
        let has_error = async || {
            let record: Option<String> = world.old.run(&["HGET", RESULTS, TASK]);
            record.is_some_and(|record| record.contains(error))
        };
        wait::until("the saved result", SOON, has_error).await;
    };
    saved("last night").await;
    let fields: Vec<String> = world.old.run(&["HGETALL", RESULTS]);
    for pair in fields.chunks(2) {
        let () = world.new.run(&["HSET", RESULTS, &pair[0], &pair[1]]);
    }
    fail_tick(&world.old, 2, "after the promotion", 1);
    saved("after the promotion").await;
    before.kill();

    let [old, new] = [&world.old, &world.new].map(|server| client(server.addr().port()));
    native_data::start_move(&world.stage, &old, &new);
    let agent = world.stage.agent("after").start();
    let first = agent.until("the schedule", |status| failures(status) > 0);
    assert_eq!(failures(&first.await), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn another_address_of_the_same_server_repeats_no_result() {
    let world = world();
    let before = world.stage.agent("before").start();
    fail_tick(&world.old, 1, "first", 1);
    errors(&before, "first").await;
    before.kill();

    let port = world.old.addr().port();
    let alias = json!({"host": "localhost", "port": port, "db": 0});
    native_data::start_move(&world.stage, &alias, &client(port));
    let agent = world.stage.agent("after").start();
    errors(&agent, "first").await;
    fail_tick(&world.old, 2, "second", 1);
    assert_eq!(errors(&agent, "second").await, ["second", "first"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_old_server_that_is_down_until_the_move_ends_stops_nothing_and_is_read_then() {
    let world = world();
    let before = world.stage.agent("before").start();
    fail_tick(&world.old, 1, "last night", 1);
    errors(&before, "last night").await;
    before.kill();

    let [old, new] = [&world.old, &world.new].map(|server| client(server.addr().port()));
    world.old.pause();
    native_data::start_move(&world.stage, &old, &new);
    let agent = world.stage.agent("a").start();
    fail_tick(&world.new, 2, "no paper", 1);
    assert_eq!(errors(&agent, "no paper").await, ["no paper"]);
    let status = agent.status().await;
    assert_eq!(problem(&status, ProblemKind::NotGuarded), None);

    world.old.resume();
    world.stage.files.edit(|file| file["moves"] = json!([]));
    let has_both = |status: &AgentStatus| schedule(status).results.len() == 2;
    agent.until("the earlier result", has_both).await;
    assert_eq!(errors(&agent, "no paper").await, ["no paper", "last night"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_results_of_another_installation_are_not_taken() {
    let world = world();
    let production = Stage::new(1);
    native_data::guard(&production);
    super::wrong_edits::install(&production, "live", &world.old);
    let live = production.agent("live").start();
    fail_tick(&world.old, 1, "in production", 1);
    errors(&live, "in production").await;
    wait::until("the owner and the results", SOON, async || {
        let owners = "bull_shop:queue:cabloy-agent:users";
        world.old.run::<u8>(&["EXISTS", owners, RESULTS]) == 2
    })
    .await;

    super::wrong_edits::install(&world.stage, "copy", &world.new);
    let [old, new] = [&world.old, &world.new].map(|server| client(server.addr().port()));
    native_data::start_move(&world.stage, &old, &new);
    let copy = world.stage.agent("copy").start();
    fail_tick(&world.new, 2, "in staging", 1);
    assert_eq!(errors(&copy, "in staging").await, ["in staging"]);
}

fn request_run(world: &World, trigger: &str) {
    let now = json!(Timestamp::now());
    world
        .stage
        .files
        .edit(|file| file["guard"]["requests"]["triggers"][TASK][trigger] = now.clone());
}

fn manual_id(trigger: &str) -> String {
    format!("cabloy~{TASK}~{trigger}")
}

fn has_manual_job(server: &Redis, trigger: &str) -> bool {
    server.run(&["EXISTS", &format!("{QUEUE}{}", manual_id(trigger))])
}

/// Returns a world in which each server has a record of the schedule, and the old one has the manual run `once`.
async fn world_with_manual_run() -> World {
    let world = world();
    let lead_on = async |name: &str, server: &Redis| {
        let queue = client(server.addr().port());
        world.stage.files.role("queue", &queue);
        let agent = world.stage.agent(name).start();
        let is_saved = async || server.run::<bool>(&["HEXISTS", RESULTS, TASK]);
        wait::until("the record", SOON, is_saved).await;
        agent
    };
    lead_on("new", &world.new).await.kill();
    let agent = lead_on("old", &world.old).await;
    request_run(&world, "once");
    let has_started = async || has_manual_job(&world.old, "once");
    wait::until("the manual run", SOON, has_started).await;
    agent.kill();
    world
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_that_cannot_read_the_other_server_starts_only_manual_runs_of_its_own_term() {
    let world = world_with_manual_run().await;
    let [mut old, new] = [&world.old, &world.new].map(|server| client(server.addr().port()));
    old["password"] = json!({"$file": world.stage.dir().join("missing")});
    native_data::start_move(&world.stage, &old, &new);
    let agent = world.stage.agent("after").start();
    let has_decided = |status: &AgentStatus| {
        let mut messages = status.problems.iter().map(|problem| &problem.message);
        messages.any(|message| message.contains("the manual run once"))
            || has_manual_job(&world.new, "once")
    };
    agent.until("the run to wait", has_decided).await;

    request_run(&world, "again");
    let has_started = async || has_manual_job(&world.new, "again");
    wait::until("the next run", SOON, has_started).await;
    assert!(!has_manual_job(&world.new, "once"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_manual_run_that_its_leader_has_not_saved_does_not_repeat_on_the_other_server() {
    let world = world_with_manual_run().await;
    let id = manual_id("once");
    let () = world.old.run(&["DEL", RESULTS, &format!("{QUEUE}{id}")]);
    let [old, new] =
        [&world.old, &world.new].map(|server| world.user(server, server.addr().port(), &[]));
    native_data::start_move(&world.stage, &old, &new);
    let agent = world.stage.agent("after").start();
    wait::until("the record of the run", SOON, async || {
        let record: String = world.new.run(&["HGET", RESULTS, TASK]);
        record.contains("\"once\"")
    })
    .await;
    assert!(!has_manual_job(&world.new, "once"));

    let events = format!("{QUEUE}events");
    let () = world
        .old
        .run(&["XADD", &events, "*", "event", "completed", "jobId", &id]);
    let is_done = |status: &AgentStatus| status.all_schedules().any(|one| one.done == 1);
    agent.until("its result", is_done).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn another_address_of_the_same_server_holds_no_manual_run_back() {
    let world = world_with_manual_run().await;
    request_run(&world, "again");
    let port = world.old.addr().port();
    let alias = json!({"host": "localhost", "port": port, "db": 0});
    native_data::start_move(&world.stage, &alias, &client(port));
    let _agent = world.stage.agent("after").start();
    let has_started = async || has_manual_job(&world.old, "again");
    wait::until("the run", SOON, has_started).await;
}
