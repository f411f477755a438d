//! The history of real agents on real Redis.

use std::time::Duration;

use cabloy_model::finished_run::Verdict;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::activity::{Activity, Query};
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::history::{History, Row};
use cabloy_testkit::proxy::Proxy;
use cabloy_testkit::redis::{Redis, Version};
use cabloy_testkit::{require, wait};
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use crate::harness::{Agent, Answer, RARELY_MS, SOON, Stage, TTL_MS, leader, schedule, startup};

const FAILURES: &str = "cabloy:{prod/shop}:history:report:failures";
const RUNS: &str = "cabloy:{prod/shop}:history:report:runs";

/// Waits until `enough` accepts the rows of a history, and returns it.
async fn history(agent: &Agent, name: &str, enough: impl Fn(&[Row]) -> bool) -> History {
    wait::until(&format!("the history of {name}"), SOON, async || {
        let (_, text) = agent.get(&format!("/history/{name}")).await;
        let history = serde_json::from_str::<History>(&text).ok();
        history.filter(|history| enough(&history.rows)).ok_or(text)
    })
    .await
}

fn failure(rows: &[Row]) -> Option<&Row> {
    rows.iter().find(|row| row.result == Verdict::Failed)
}

async fn until_stored(redis: &Redis) {
    wait::until("the failure on a master", SOON, async || {
        redis.run::<u64>(&["LLEN", FAILURES]) == 1
    })
    .await;
}

/// Returns a stage whose schedule `report` fails once, in two attempts, and then succeeds.
fn failing_once(stage: Stage) -> Stage {
    let mut report = schedule("report", 100);
    report["retry"]["limit"] = json!(1);
    stage.files.edit(|file| {
        file["election"]["ttlMs"] = json!(TTL_MS);
        file["history"] = json!({"runs": 5, "output": true});
        file["schedules"] = json!([report]);
    });
    let failed = Answer::Text(500, "no database".to_owned());
    let long = Answer::Text(200, "库".repeat(999));
    stage.answer(
        "/report",
        Answer::Script(vec![failed.clone(), failed, long]),
    );
    stage
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_list_has_a_lifetime_before_its_first_trim() {
    let stage = failing_once(Stage::new(3));
    let _agent = stage.agent("a").start();
    for master in &stage.redis {
        until_stored(master).await;
        let lists: Vec<String> = master.run(&["KEYS", "*:history:*:failures"]);
        assert!(master.run::<i64>(&["PTTL", &lists[0]]) > 0);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn one_request_lists_the_failures_of_all_schedules() {
    let stage = failing_once(Stage::new(1));
    stage.files.edit(|file| {
        let schedules = file["schedules"].as_array_mut().unwrap();
        schedules.push(schedule("restock", 100));
    });
    let agent = stage.agent("a").start();
    // A reader misses a row while it is on its way to Redis.
    until_stored(&stage.redis[0]).await;
    wait::until("a run of restock on the master", SOON, async || {
        stage.redis[0].run::<u64>(&["LLEN", &RUNS.replace("report", "restock")]) > 0
    })
    .await;
    let read = async |query: &str| {
        let (_, text) = agent.get(&format!("/history?{query}")).await;
        serde_json::from_str::<Activity>(&text).unwrap()
    };

    let mut failed = read("failed=true").await;
    // A busy machine may miss ticks too.
    failed
        .rows
        .retain(|named| named.row.result != Verdict::Missed);
    let names: Vec<_> = failed.rows.iter().map(|named| &named.name).collect();
    assert_eq!(names, ["report"]);
    assert_eq!(
        failed.lanes.keys().collect::<Vec<_>>(),
        ["report", "restock"]
    );
    assert_eq!(
        read("name=STOCK").await.lanes.keys().collect::<Vec<_>>(),
        ["restock"]
    );
    assert_eq!(
        read("since=2999-01-01T00:00:00Z").await,
        Activity::default()
    );
    assert_eq!(agent.get("/history?since=yesterday").await.0, 400);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_failure_outlives_successes_its_pod_and_each_master_in_turn() {
    let stage = failing_once(Stage::new(3));
    let first = stage.agent("a").start();
    first
        .until("many runs", |status| {
            status.schedules.iter().any(|schedule| schedule.done > 20)
        })
        .await;
    let rows = history(&first, "report", |rows| rows.len() == 6).await.rows;
    let failed = failure(&rows).unwrap().clone();
    let calls = stage.calls();
    assert_eq!(
        (failed.attempts, failed.pod.as_deref(), &*failed.reason),
        (2, Some("a"), "ServerError")
    );
    assert_eq!(failed.tick, Some(calls[0].tick()));
    assert!(
        failed.start > failed.tick && failed.duration_ms.is_some(),
        "{failed:?}"
    );
    assert_eq!(rows[0].output, Some("库".repeat(341)));
    assert_eq!(stage.redis[0].run::<u64>(&["LLEN", RUNS]), 5);

    let agent = stage.agent("b").start();
    first.kill();
    for redis in &stage.redis {
        redis.restart_empty();
        until_stored(redis).await;
    }
    stage.redis[0].kill();
    let read = history(&agent, "report", |rows| failure(rows).is_some()).await;
    assert_eq!(failure(&read.rows), Some(&failed));
    assert!(
        read.problem
            .unwrap()
            .contains(&stage.redis[0].addr().to_string())
    );
    stage.redis[1..].iter().for_each(Redis::kill);
    assert_eq!(
        agent.get("/history/report").await.0,
        502,
        "no answer is no empty history"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn the_history_follows_a_move_also_if_another_agent_leads_afterwards() {
    let old = Redis::start();
    let new = Redis::start();
    let set = |epoch: u64, redis: &Redis| json!({"epoch": epoch, "masters": [{"host": "127.0.0.1", "port": redis.addr().port(), "db": 0}]});
    let stage = failing_once(Stage::new(0));
    let list = |sets: Value| stage.files.edit(|file| file["election"]["sets"] = sets);
    list(json!([set(0, &old)]));
    let mut agents = Vec::from(["a", "b"].map(|name| stage.agent(name).start()));
    until_stored(&old).await;
    // The copy is only possible after the operator has dropped the old set, and the leader has gone.
    let () = new.run(&["ACL", "SETUSER", "default", "-lpush"]);
    list(json!([set(0, &old), set(1, &new)]));
    for agent in &agents {
        agent
            .until("the new set", |status| {
                status
                    .election
                    .as_ref()
                    .is_some_and(|election| election.epoch == 1)
            })
            .await;
    }
    list(json!([set(1, &new)]));
    let name = leader(&agents).await.name().to_owned();
    agents.remove(usize::from(name == "b")).kill();
    let () = new.run(&["ACL", "SETUSER", "default", "+lpush"]);
    until_stored(&new).await;
    old.kill();
    assert_eq!(
        history(&agents[0], "report", |rows| failure(rows).is_some())
            .await
            .problem,
        None
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_missing_permission_or_a_nearly_full_master_gives_a_hint_and_loses_nothing() {
    for (cause, fix) in [
        ("ltrim", "+ltrim"),
        ("lpush", "+lpush"),
        ("memory", "raise maxmemory"),
    ] {
        let stage = failing_once(Stage::new(1));
        let redis = &stage.redis[0];
        if cause == "memory" {
            let () = redis.run(&["SETRANGE", "app", "60000000", "x"]);
            let info: redis::InfoDict = redis.run(&["INFO", "memory"]);
            let limit = info.get::<u64>("used_memory").unwrap() / 94 * 100;
            let () = redis.run(&["CONFIG", "SET", "maxmemory", &limit.to_string()]);
        } else {
            let () = redis.run(&["ACL", "SETUSER", "default", &format!("-{cause}")]);
        }
        let agent = stage.agent("a").start();
        let is_hint = |problem: &&Problem| problem.reason == ProblemKind::HistoryNotSaved;
        let has_hint = |problems: &[Problem]| problems.iter().any(|problem| is_hint(&problem));
        let status = agent
            .until("a hint", |status| {
                has_hint(&status.problems) && status.schedules[0].done > 10
            })
            .await;
        let (hints, others): (Vec<_>, Vec<_>) = status.problems.iter().partition(is_hint);
        assert!(hints[0].message.contains(fix), "{hints:?}");
        assert!(
            others
                .iter()
                .all(|problem| problem.reason == ProblemKind::RedisConfiguration),
            "{status:#?}"
        );
        assert_eq!(redis.run::<u64>(&["EXISTS", RUNS, FAILURES]), 0);
        let () = redis.run(&["ACL", "SETUSER", "default", "+@all"]);
        let () = redis.run(&["DEL", "app"]);
        until_stored(redis).await;
        agent
            .until("no hint", |status| !has_hint(&status.problems))
            .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn startup_tasks_have_a_history_and_zero_runs_switch_it_off() {
    let stage = Stage::new(1);
    let mut own = startup("cache");
    let mut slow = startup("slow");
    own["run"] = json!("OncePerPod");
    (slow["timeoutMs"], slow["gate"]) = (json!(300), json!("None"));
    stage.answer("/slow", Answer::Hang);
    stage.files.edit(|file| {
        file["startups"] = json!([startup("migrate"), own, slow]);
        file["revisions"] = json!({"a": {"startups": {"migrate": "v1", "slow": "v1"}}});
    });
    let agent = stage.agent("a").revision("a").start();
    for (name, revision, result) in [
        ("migrate", Some("v1"), Verdict::Done),
        ("cache", None, Verdict::Done),
        ("slow", Some("v1"), Verdict::Unknown),
    ] {
        let rows = history(&agent, &format!("startup/{name}"), |rows| !rows.is_empty())
            .await
            .rows;
        let [row] = &rows[..] else { panic!("{rows:?}") };
        assert_eq!(
            (row.revision.as_deref(), row.pod.as_deref(), row.result),
            (revision, Some("a"), result)
        );
        assert!(row.duration_ms.is_some() && row.output.is_none(), "{row:?}");
    }
    stage.files.edit(|file| {
        file["history"] = json!({"runs": 0});
        file["schedules"] = json!([schedule("report", 100)]);
    });
    agent
        .until("runs", |status| {
            status.schedules.iter().any(|schedule| schedule.done > 10)
        })
        .await;
    assert_eq!(stage.redis[0].run::<u64>(&["EXISTS", RUNS]), 0);
    assert!(
        history(&agent, "report", |_| true)
            .await
            .problem
            .unwrap()
            .contains("switched off")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_beyond_their_age_leave_redis() {
    let stage = failing_once(Stage::new(1));
    stage
        .files
        .edit(|file| file["history"] = json!({"maxAgeMs": 1_500}));
    let agent = stage.agent("a").start();
    agent
        .until("many runs", |status| {
            status.schedules.iter().any(|schedule| schedule.done > 40)
        })
        .await;
    assert!(stage.redis[0].run::<u64>(&["LLEN", RUNS]) < 30);
    assert_eq!(stage.redis[0].run::<u64>(&["EXISTS", FAILURES]), 0);
}

/// Returns a stage whose schedule `report` does not tick. It has 40 rows of 20 kB, a week apart or a second.
fn with_rows(is_weekly: bool) -> Stage {
    let stage = Stage::new(1);
    let step = if is_weekly { 7 * 86_400 } else { 1 };
    for age in (1..=40).rev() {
        let end = Timestamp::now() - SignedDuration::from_secs(age * step);
        let row = Row {
            tick: Some(end),
            output: Some("x".repeat(20_000)),
            ..Row::new(Verdict::Done, end)
        };
        let () = stage.redis[0].run(&[
            "LPUSH",
            RUNS,
            &format!("{} {}", end.as_millisecond(), json!(row)),
        ]);
    }
    let () = stage.redis[0].run(&["EXPIRE", RUNS, "3600"]);
    stage
        .files
        .edit(|file| file["schedules"] = json!([schedule("report", RARELY_MS)]));
    stage
}

async fn until_rows(redis: &Redis, count: u64) {
    wait::until(&format!("{count} rows"), SOON, async || {
        let stored: u64 = redis.run(&["LLEN", RUNS]);
        (stored == count).then_some(()).ok_or(stored)
    })
    .await;
}

/// Sets `maxmemory` so that this share of it is used.
fn fill(redis: &Redis, percent: u64) {
    let info: redis::InfoDict = redis.run(&["INFO", "memory"]);
    let limit = info.get::<u64>("used_memory").unwrap() * 100 / percent;
    let () = redis.run(&["CONFIG", "SET", "maxmemory", &limit.to_string()]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lower_limit_trims_without_a_run_also_the_rows_of_a_removed_schedule() {
    let stage = with_rows(false);
    let agent = stage.agent("a").start();
    agent.until_standing().await;
    for (name, runs) in [("report", 30), ("renamed", 3), ("renamed", 0)] {
        stage.files.edit(|file| {
            file["history"] = json!({"runs": runs});
            file["schedules"][0]["name"] = json!(name);
        });
        until_rows(&stage.redis[0], runs).await;
    }
    wait::until("no key of the history", SOON, async || {
        stage.redis[0]
            .run::<Vec<String>>(&["KEYS", "*history*"])
            .is_empty()
    })
    .await;
}

/// The master is distant, so the edit arrives during the first command of a write.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn no_row_of_a_frequent_schedule_stays_after_the_history_is_switched_off() {
    let stage = Stage::new(1);
    let redis = &stage.redis[0];
    let link = Proxy::start(redis.addr(), Duration::from_millis(200)).await;
    stage.files.role(
        "redlock",
        &json!([{"host": "127.0.0.1", "port": link.addr().port(), "db": 0}]),
    );
    stage
        .files
        .edit(|file| file["schedules"] = json!([schedule("report", 1_000)]));
    let agent = stage.agent("a").start();
    let runs = async || agent.status().await.schedules[0].done;
    let has_rows = || redis.run::<bool>(&["EXISTS", RUNS]);
    // A write begins with INFO, and ends with a script.
    let has_sent_info = || {
        redis
            .run::<String>(&["CLIENT", "LIST"])
            .contains("cmd=info")
    };
    for _ in 0..3 {
        stage
            .files
            .edit(|file| file["history"] = json!({"runs": 50}));
        wait::until("a row", SOON, async || has_rows()).await;
        wait::until("the end of its write", SOON, async || !has_sent_info()).await;
        wait::until("the next write", SOON, async || has_sent_info()).await;
        stage
            .files
            .edit(|file| file["history"] = json!({"runs": 0}));
        let before = runs().await;
        wait::until("further runs and no row", SOON, async || {
            runs().await > before + 2 && !has_rows()
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn the_last_ten_rows_stay_at_any_age_until_max_age_is_written_or_the_schedule_goes() {
    for (field, value) in [
        ("history", json!({"maxAgeMs": 720 * 3_600_000_u64})),
        ("schedules", json!([schedule("other", RARELY_MS)])),
    ] {
        let stage = with_rows(true);
        let agent = stage.agent("a").start();
        let redis = &stage.redis[0];
        let days_left = || redis.run::<i64>(&["TTL", RUNS]) / 86_400;
        until_rows(redis, 10).await;
        assert_eq!(history(&agent, "report", |_| true).await.rows.len(), 10);
        assert!(days_left() > 366);
        stage.files.edit(|file| file[field] = value);
        until_rows(redis, 4).await;
        assert_eq!(days_left(), 22);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn the_history_gives_way_as_the_app_fills_redis() {
    let stage = with_rows(false);
    let agent = stage.agent("a").start();
    let redis = &stage.redis[0];
    let () = redis.run(&["SETRANGE", "app", "30000000", "x"]);
    agent.until_standing().await;
    for (percent, rows) in [(93, 10), (101, 0)] {
        fill(redis, percent);
        until_rows(redis, rows).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_history_keeps_its_length_if_the_memory_is_unknown_and_gives_way_also_without_a_leader()
{
    let stage = with_rows(false);
    let redis = &stage.redis[0];
    let () = redis.run(&["ACL", "SETUSER", "default", "-@dangerous", "+config|set"]);
    let stored: u64 = redis.run(&["LLEN", RUNS]);
    stage
        .files
        .edit(|file| file["schedules"] = json!([schedule("report", 100), schedule("new", 100)]));
    let agent = stage.agent("a").start();
    let status = agent
        .until("many runs", |status| {
            status.schedules.iter().any(|report| report.done > 30)
        })
        .await;
    let lengths =
        [RUNS, &RUNS.replace("report", "new")].map(|list| redis.run::<u64>(&["LLEN", list]));
    assert_eq!(lengths, [stored, 10]);
    let hint = status
        .problems
        .iter()
        .find(|problem| problem.reason == ProblemKind::HistoryNotSaved);
    assert!(
        hint.is_some_and(|hint| hint.message.contains("allow +info")),
        "{status:#?}"
    );
    agent.kill();
    let () = redis.run(&["CONFIG", "SET", "maxmemory", "1"]);
    let _next = stage.agent("b").start();
    until_rows(redis, 0).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn readers_do_not_wait_in_turn_for_a_silent_master() {
    let stage = failing_once(Stage::new(3));
    let agent = stage.agent("a").start();
    history(&agent, "report", |rows| !rows.is_empty()).await;
    stage.redis[2].pause();
    let reads = (0..48).map(|_| history(&agent, "report", |rows| !rows.is_empty()));
    let reads = tokio::time::timeout(SOON, futures::future::join_all(reads));
    for read in reads.await.unwrap() {
        assert!(
            read.problem
                .unwrap()
                .contains(&stage.redis[2].addr().to_string())
        );
    }
}

/// Returns a run that has ended `age` seconds before `now`.
fn past_run(result: Verdict, now: Timestamp, age: i64) -> Row {
    let end = now - SignedDuration::from_secs(age);
    Row {
        tick: Some(end),
        start: Some(end),
        ..Row::new(result, end)
    }
}

/// Writes rows to a history, in this order.
fn store(redis: &Redis, name: &str, rows: &[Row]) {
    for (list, of_failures) in [(RUNS, false), (FAILURES, true)] {
        let key = list.replace("report", name);
        let texts: Vec<_> = rows
            .iter()
            .filter(|row| row.result.is_failure() == of_failures)
            .map(|row| format!("{} {}", row.end.as_millisecond(), json!(row)))
            .collect();
        if !texts.is_empty() {
            let mut command = vec!["LPUSH", key.as_str()];
            command.extend(texts.iter().map(String::as_str));
            let () = redis.run(&command);
        }
    }
}

/// Starts an agent that knows these schedules, and neither runs them nor repairs their histories.
async fn reader(stage: &Stage, names: &[String]) -> Agent {
    let schedules: Vec<_> = names.iter().map(|name| schedule(name, RARELY_MS)).collect();
    stage
        .files
        .edit(|file| file["schedules"] = json!(schedules));
    let agent = stage.agent("a").elect(false).start();
    history(&agent, &names[0], |rows| !rows.is_empty()).await;
    agent
}

async fn activity(agent: &Agent, query: &Query) -> Activity {
    let path = format!(
        "/history?since={}&until={}&failed={}",
        query.since, query.until, query.only_failed
    );
    let (_, text) = agent.get(&path).await;
    serde_json::from_str(&text).expect(&text)
}

fn period(since: Timestamp, until: Timestamp) -> Query {
    Query {
        since,
        until,
        only_failed: false,
        name: String::new(),
    }
}

/// Compares the list of all runs with the one that results from each whole history.
async fn selection_equals_a_whole_read(stage: Stage) {
    let now = Timestamp::now();
    let names: Vec<_> = (0..8).map(|index| format!("job-{index}")).collect();
    for (offset, name) in (0..).zip(&names) {
        let run = |result, minutes: i64| past_run(result, now, minutes * 60 + offset);
        let mut rows = vec![run(Verdict::Failed, 60_000)];
        rows.extend((10..190).rev().map(|age| run(Verdict::Done, age)));
        rows.extend([run(Verdict::Failed, 5), run(Verdict::Cancelled, 4)]);
        // A second leader writes a run again, and other rows arrive late.
        rows.push(Row {
            end: now,
            ..run(Verdict::Unknown, 10)
        });
        rows.push(run(Verdict::Done, 200));
        rows.extend((300..330).map(|age| run(Verdict::Missed, age)));
        rows.push(Row {
            period_ms: Some(22 * 60_000),
            ..run(Verdict::Missed, 340)
        });
        store(&stage.redis[0], name, &rows);
        for behind in &stage.redis[1..] {
            store(behind, name, &rows[..100]);
        }
    }

    let agent = reader(&stage, &names).await;
    for hours in [1, 6, 9_000] {
        for only_failed in [false, true] {
            let query = Query {
                only_failed,
                ..period(now - SignedDuration::from_hours(hours), now)
            };
            let mut expected = Activity::default();
            for name in &names {
                expected.add(&query, name, history(&agent, name, |_| true).await.rows);
            }
            assert_eq!(activity(&agent, &query).await, expected, "{query:?}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_list_of_all_runs_is_exact_with_late_double_and_expired_rows() {
    selection_equals_a_whole_read(Stage::new(3)).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn redis_5_gives_the_same_list_of_all_runs() {
    let redis = Redis::builder().binary(require!(Version::V5_0.program()));
    selection_equals_a_whole_read(Stage::with(vec![redis.start()])).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_timeline_says_where_a_full_history_ends() {
    let stage = Stage::new(1);
    let now = Timestamp::now();
    // The oldest lists get no row into the answer, so only the script sees them.
    let names: Vec<_> = (0..8).map(|index| format!("job-{index}")).collect();
    let mut expected = Vec::new();
    for (index, name) in (0_i64..).zip(&names) {
        let count = if index == 3 { 199 } else { 200 };
        let run = |age: i64| past_run(Verdict::Done, now, index * 300 + age);
        let rows: Vec<_> = (0..count).rev().map(run).collect();
        store(&stage.redis[0], name, &rows);
        expected.push((count == 200).then_some(rows[0].end));
    }

    let agent = reader(&stage, &names).await;
    let read = activity(&agent, &period(now - SignedDuration::from_hours(1), now)).await;
    let ends: Vec<_> = read
        .lanes
        .values()
        .map(|lane| lane.complete_since)
        .collect();
    assert_eq!(ends, expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_list_of_all_runs_reads_only_its_rows_and_in_few_calls() {
    let stage = Stage::new(1);
    let redis = &stage.redis[0];
    let now = Timestamp::now();
    let names: Vec<_> = (0..200).map(|index| format!("job-{index}")).collect();
    for (offset, name) in (0..).zip(&names) {
        let run = |hours: i64| past_run(Verdict::Done, now, hours * 3_600 + offset);
        let rows: Vec<_> = (2..102).rev().map(run).collect();
        store(redis, name, &rows);
    }
    store(redis, "job-199", &[past_run(Verdict::Done, now, 0)]);

    let agent = reader(&stage, &names).await;
    // The lists have 3 MB.
    for (since, rows, omitted, max_bytes) in [
        (now - SignedDuration::from_hours(1), 1, 0, 50_000),
        (Timestamp::UNIX_EPOCH, 1_000, 19_001, 400_000),
    ] {
        let () = redis.run(&["CONFIG", "RESETSTAT"]);
        let read = activity(&agent, &period(since, now)).await;
        assert_eq!((read.rows.len(), read.omitted), (rows, omitted));
        let info: redis::InfoDict = redis.run(&["INFO", "all"]);
        let bytes: u64 = info.get("total_net_output_bytes").unwrap();
        assert!(bytes < max_bytes, "{bytes} bytes for {rows} rows");
        let scripts: String = info.get("cmdstat_evalsha").unwrap();
        let calls: u64 = scripts.split(['=', ',']).nth(1).unwrap().parse().unwrap();
        assert!(calls < 50, "{scripts}");
    }
}
