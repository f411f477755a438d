//! Tests that a schedule is never called ok without evidence.

use cabloy_diagnosis::schedule_state::{Evidence, Health, ScheduleHealth, evaluate};
use cabloy_model::finished_run::{FinishedRun, Verdict};
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_status::{AgentStatus, ScheduleStatus};
use cabloy_testkit::redis::{Redis, clock};
use cabloy_testkit::{require, wait};
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::harness::{Agent, Answer, Call, SOON, Stage, TTL_MS, schedule, startup};
use crate::startup_tasks::revisions;

const DAY_MS: i64 = 86_400_000;

fn with_schedule(stage: &Stage, schedule: Value) {
    stage.files.edit(|file| {
        file["app"]["framework"] = json!("cabloy4");
        file["election"]["ttlMs"] = json!(TTL_MS);
        file["schedules"] = Value::Array(vec![schedule]);
    });
}

/// Waits for a report of the first schedule.
async fn report(agent: &Agent, what: &str, is: impl Fn(&ScheduleStatus) -> bool) -> ScheduleStatus {
    let enough = |status: &AgentStatus| status.schedules.first().is_some_and(&is);
    agent.until(what, enough).await.schedules.remove(0)
}

async fn first_result(agent: &Agent) -> FinishedRun {
    let mut report = report(agent, "a result", |schedule| !schedule.results.is_empty()).await;
    report.results.pop().unwrap()
}

fn evaluated(report: &ScheduleStatus) -> ScheduleHealth {
    let evidence = Evidence {
        name: &report.name,
        is_suspended: false,
        has_pod: true,
        has_leader: true,
        report: Some(report),
        stored: None,
    };
    evaluate(evidence, Timestamp::now())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_run_at_night_that_never_happened_is_missed_until_it_is_run() {
    let library = require!(clock::library());
    let stage = Stage::with(vec![Redis::builder().movable_clock(library).start()]);
    // The only tick of the last day was an hour ago.
    let hour_ago = Timestamp::now().as_second() - 3_600;
    let mut nightly = schedule("nightly", 0);
    nightly["everyMs"] = Value::Null;
    nightly["cron"] = json!(format!("0 {} * * *", hour_ago / 3_600 % 24));
    with_schedule(&stage, nightly);
    stage.redis[0].shift_clock(-DAY_MS / 2);
    let mut before = stage.agent("a").start();
    report(&before, "the next tick", |schedule| schedule.next.is_some()).await;
    before.terminate();
    before.exit().await;

    stage.redis[0].shift_clock(0);
    let agent = stage.agent("b").start();
    let missed =
        evaluated(&report(&agent, "the missed tick", |schedule| schedule.missed == 1).await);
    let tick = Timestamp::from_second(hour_ago / 3_600 * 3_600).unwrap();
    assert_eq!((missed.health, missed.tick), (Health::Missed, Some(tick)));
    assert!(stage.calls().is_empty());
    let metric = r#"cabloy_agent_schedule_state{schedule="nightly",state="Missed"}"#;
    assert_eq!(agent.metric(metric).await, "1");

    let trigger = |file: &mut Value| file["schedules"][0]["triggers"] = json!([{"id": "again"}]);
    stage.files.edit(trigger);
    report(&agent, "ok", |schedule| {
        evaluated(schedule).health == Health::Ok
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failure_with_an_answer_of_70_kb_is_a_failure() {
    let stage = Stage::new(1);
    with_schedule(&stage, schedule("a", 1_000));
    let failure = json!({"a_stack": "x".repeat(70_000), "code": 500, "message": "no"});
    stage.answer("/a", Answer::Body(failure));
    let result = first_result(&stage.agent("a").start()).await;
    assert_eq!(
        (result.verdict, &*result.reason),
        (Verdict::Failed, "AppFailed")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_run_that_streams_progress_is_open_until_its_answer_ends() {
    let stage = Stage::new(1);
    with_schedule(&stage, schedule("a", 200));
    stage.answer("/a", Answer::Stream("progress\n".repeat(20_000)));
    let agent = stage.agent("a").start();
    let open = report(&agent, "skipped ticks", |schedule| schedule.skipped >= 5).await;
    assert_eq!((open.results.len(), stage.calls().len()), (0, 1));
    stage.answer("/a", Answer::Status(200));
    assert_eq!(first_result(&agent).await.verdict, Verdict::Done);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_that_fails_behind_a_relative_location_is_a_failure() {
    let stage = Stage::new(1);
    with_schedule(&stage, schedule("a", 1_000));
    stage.answer("/a", Answer::Location("jobs/1".into()));
    let polls = vec![Answer::Status(202), Answer::Body(json!({"code": 500}))];
    stage.answer("/jobs/1", Answer::Script(polls));
    let result = first_result(&stage.agent("a").start()).await;
    assert_eq!(
        (result.verdict, &*result.reason),
        (Verdict::Failed, "AppFailed")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_quote_in_one_path_stops_neither_schedules_nor_the_migration() {
    let stage = Stage::new(1);
    let mut quoted = schedule("quoted", 200);
    quoted["target"]["http"]["path"] = json!(r#"/quoted?where={"a":"б"}"#);
    let mut unusable = schedule("unusable", 200);
    unusable["overlap"] = json!("OfALaterRelease");
    stage.files.edit(|file| {
        file["schedules"] = json!([quoted, unusable, schedule("plain", 200)]);
        file["startups"] = json!([startup("migrate")]);
        file["revisions"] = revisions("r1");
    });
    let agent = stage.agent("a").revision("new").start();
    let has = |calls: &[Call], path: &str| calls.iter().any(|call| call.path == path);
    let both = |calls: &[Call]| has(calls, "/quoted") && has(calls, "/plain");
    let calls = stage.calls_until("both schedules", both).await;
    assert_eq!(calls[0].path, "/migrate");
    assert!(!has(&calls, "/unusable"));
    let problems = agent.status().await.problems;
    assert!(
        problems
            .iter()
            .any(|problem| problem.message.contains("unusable")),
        "{problems:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pod_that_cannot_run_its_gating_task_is_not_ready_and_says_why() {
    let stage = Stage::new(1);
    let mut migrate = startup("migrate");
    migrate["target"] = json!({"ofALaterRelease": {}});
    stage.files.edit(|file| {
        file["startups"] = json!([migrate]);
        file["revisions"] = revisions("r1");
    });
    let agent = stage.agent("a").revision("new").start();
    let names_it = |status: &AgentStatus| {
        status
            .problems
            .iter()
            .any(|problem| problem.message.contains("migrate"))
    };
    agent.until("the reason", names_it).await;
    let (code, said) = agent.get("/readyz").await;
    assert!(code == 503 && said.contains("migrate"), "{code} {said}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_clock_of_redis_that_was_ahead_is_reported_until_the_schedule_is_rewound() {
    let library = require!(clock::library());
    let stage = Stage::with(vec![Redis::builder().movable_clock(library).start()]);
    with_schedule(&stage, schedule("a", 1_000));
    stage.redis[0].shift_clock(DAY_MS);
    let agent = stage.agent("a").start();
    first_result(&agent).await;
    stage.redis[0].shift_clock(0);
    let is_ahead =
        |schedule: &ScheduleStatus| evaluated(schedule).problem == Some(ProblemKind::ClockAhead);
    report(&agent, "the problem", is_ahead).await;
    let names_the_way_out = |status: &AgentStatus| {
        status
            .problems
            .iter()
            .any(|problem| problem.message.contains("type rewind"))
    };
    agent.until("the way out", names_the_way_out).await;
    let is_timely = |call: &Call| call.tick() <= call.at;
    assert!(!stage.calls().iter().any(is_timely));

    wait::until("the agent to follow the clock", SOON, async || {
        // A request has no effect while the leader still counts by the wrong clock.
        let id = Timestamp::now().as_second().to_string();
        stage
            .files
            .edit(|file| file["schedules"][0]["rewind"] = json!(id));
        stage.calls().iter().any(is_timely)
    })
    .await;
    report(&agent, "ok", |schedule| {
        evaluated(schedule).health == Health::Ok
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_huge_retry_after_does_not_stop_the_schedule() {
    let stage = Stage::new(1);
    let mut retried = schedule("a", 1_000);
    retried["retry"]["limit"] = json!(1);
    with_schedule(&stage, retried);
    let answers = vec![Answer::RetryAfter(4_000_000_000), Answer::Status(200)];
    stage.answer("/a", Answer::Script(answers));
    let result = first_result(&stage.agent("a").start()).await;
    assert_eq!((result.verdict, result.attempts), (Verdict::Done, 2));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_open_run_of_a_renamed_schedule_reports_its_result() {
    let stage = Stage::new(1);
    with_schedule(&stage, schedule("old", 1_000));
    stage.answer("/old", Answer::Hang);
    let agent = stage.agent("a").start();
    stage
        .calls_until("the run", |calls| !calls.is_empty())
        .await;
    with_schedule(&stage, schedule("new", 1_000));
    report(&agent, "the new name", |schedule| schedule.name == "new").await;
    stage.answer("/old", Answer::Status(500));
    let status = agent.until("its result", |status| !status.removed_runs.is_empty());
    let run = status.await.removed_runs.remove(0);
    assert_eq!(
        (&*run.schedule, run.result.verdict),
        ("old", Verdict::Failed)
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_log_has_a_line_for_each_run_and_none_of_the_file_watcher() {
    let stage = Stage::new(1);
    with_schedule(&stage, schedule("a", 200));
    let agent = stage.agent("a").start();
    first_result(&agent).await;
    with_schedule(&stage, schedule("b", 200));
    let done = report(&agent, "runs", |schedule| {
        schedule.name == "b" && schedule.done >= 3
    })
    .await
    .done;
    wait::until("a line for each run", SOON, async || {
        u64::try_from(agent.log().matches("run done").count()).unwrap() > done
    })
    .await;
    assert!(!agent.log().contains("notify"), "{}", agent.log());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_master_that_closes_idle_connections_causes_no_warning() {
    let master = cabloy_testkit::redis::Redis::builder().setting("timeout", "2");
    let stage = Stage::with(vec![master.start()]);
    stage
        .files
        .edit(|file| file["election"]["ttlMs"] = json!(60_000));
    let agent = stage.agent("a").start();
    agent.until_standing().await;
    let loads = || {
        let stats: String = stage.redis[0].run(&["INFO", "commandstats"]);
        let calls = stats.split("cmdstat_script|load:calls=").nth(1)?;
        calls.split(',').next()?.parse::<u64>().ok()
    };
    let before =
        cabloy_testkit::wait::until("the scripts", crate::harness::SOON, async || loads()).await;
    let reconnected = async || loads() > Some(before * 2);
    cabloy_testkit::wait::until("new connections", crate::harness::SOON, reconnected).await;
    assert!(!agent.log().contains("disconnected"), "{}", agent.log());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_master_that_is_too_distant_is_reported_with_its_round_trip_and_a_fix_that_works() {
    let stage = Stage::new(0);
    let redis = cabloy_testkit::redis::Redis::start();
    let link =
        cabloy_testkit::proxy::Proxy::start(redis.addr(), std::time::Duration::from_millis(200))
            .await;
    let masters = json!([{"host": "127.0.0.1", "port": link.addr().port(), "db": 0}]);
    stage.files.edit(|file| {
        file["election"] = json!({"ttlMs": 1_000, "sets": [{"epoch": 0, "masters": masters}]});
        file["schedules"] = json!([schedule("a", 1_000)]);
    });
    let agent = stage.agent("a").start();
    let parts = [
        "a round trip takes 2",
        "allows 125 ms: write agent.election.ttl: 10s",
    ];
    agent
        .until("the round trip", |status| {
            status
                .problems
                .iter()
                .any(|problem| parts.iter().all(|part| problem.message.contains(part)))
        })
        .await;
    stage
        .files
        .edit(|file| file["election"]["ttlMs"] = json!(10_000));
    agent
        .until("a run, and no timeout", |status| {
            status.schedules.iter().any(|report| report.done > 0)
                && status
                    .problems
                    .iter()
                    .all(|problem| !problem.message.contains("in time"))
        })
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_database_in_the_query_of_a_url_gives_a_hint_unless_the_resource_agrees() {
    let stage = Stage::new(1);
    let url = stage.dir().join("url");
    std::fs::write(&url, format!("redis://{}?db=3", stage.redis[0].addr())).unwrap();
    let agent = stage.agent("a").start();
    for (db, has_hint) in [(0, true), (3, false)] {
        stage
            .files
            .role("cache", &json!({"host": {"$file": url}, "db": db}));
        agent
            .until("the hint to come or go", |status| {
                status
                    .problems
                    .iter()
                    .any(|hint| hint.message.contains("database 0 is used"))
                    == has_hint
            })
            .await;
    }
}
