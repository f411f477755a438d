//! Tests of schedules: responses of the app, overlapping ticks, manual runs and pauses.

use std::assert_matches;
use std::collections::{BTreeMap, BTreeSet};

use cabloy_model::finished_run::Verdict;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_status::{AgentStatus, ScheduleStatus};
use cabloy_testkit::wait;
use jiff::Timestamp;
use serde_json::json;

use crate::harness::{Answer, Call, SOON, Stage, schedule};

#[tokio::test(flavor = "multi_thread")]
async fn answers_mean_what_they_say() {
    let stage = Stage::new(1);
    let names = [
        "retried", "refused", "running", "accepted", "gone", "failing", "slow",
    ];
    stage.files.edit(|file| {
        let schedules = names.iter().map(|name| {
            let mut schedule = schedule(name, 1_000);
            schedule["retry"]["limit"] = json!(2);
            schedule
        });
        file["schedules"] = schedules.collect();
        file["app"]["framework"] = json!("cabloy4");
        file["schedules"][2]["target"]["http"]["idempotent"] = json!(true);
        file["schedules"][6]["timeoutMs"] = json!(2_000);
    });
    stage.answer(
        "/retried",
        Answer::Script(vec![
            Answer::Status(500),
            Answer::Status(503),
            Answer::Status(200),
        ]),
    );
    stage.answer("/refused", Answer::Status(404));
    stage.answer(
        "/running",
        Answer::Script(vec![Answer::Status(409), Answer::Status(200)]),
    );
    stage.answer("/accepted", Answer::Location("/jobs/1".into()));
    stage.answer(
        "/jobs/1",
        Answer::Script(vec![Answer::Status(202), Answer::Status(200)]),
    );
    stage.answer("/gone", Answer::Status(410));
    stage.answer(
        "/failing",
        Answer::Body(json!({"code": 1001, "message": "no"})),
    );
    stage.answer("/slow", Answer::Hang);
    let agent = stage.agent("a").start();
    let all = |status: &AgentStatus| {
        status.schedules.len() == 7
            && status
                .schedules
                .iter()
                .all(|schedule| !schedule.results.is_empty())
    };
    let status = agent.until("a result of each", all).await;
    let first: BTreeMap<_, _> = status
        .schedules
        .iter()
        .map(|schedule| {
            (
                schedule.name.as_str(),
                schedule.results.last().unwrap().clone(),
            )
        })
        .collect();
    let seen = |name: &str| {
        (
            first[name].verdict,
            first[name].reason.as_str(),
            first[name].attempts,
        )
    };
    assert_eq!(seen("retried"), (Verdict::Done, "", 3));
    assert_eq!(seen("refused"), (Verdict::Failed, "NotInThisVersion", 1));
    assert_eq!(seen("running"), (Verdict::Done, "", 1));
    assert_eq!(seen("accepted"), (Verdict::Done, "", 1));
    assert_eq!(seen("gone"), (Verdict::Failed, "Gone", 1));
    assert_eq!(seen("failing"), (Verdict::Failed, "AppFailed", 3));
    assert_eq!(seen("slow"), (Verdict::Unknown, "DeadlineExceeded", 1));
    let calls = stage.calls();
    let running: Vec<_> = calls
        .iter()
        .filter(|call| call.path == "/running")
        .take(2)
        .map(|call| (&call.key, call.attempt))
        .collect();
    assert_eq!(
        running[0], running[1],
        "a 409 is asked again with the same key"
    );
    assert!(calls.iter().any(|call| call.path == "/jobs/1"));
    stage
        .calls_until("a tick after status 410", |calls| {
            calls.iter().filter(|call| call.path == "/gone").count() > 1
        })
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn many_ticks_at_once_reach_the_app_in_parts() {
    const SCHEDULES: usize = 40;
    let stage = Stage::new(1);
    let names = || (0..SCHEDULES).map(|number| format!("job-{number}"));
    let schedules = names().map(|name| {
        let mut schedule = schedule(&name, 1_000);
        // No run gives up its place in the queue during the test.
        schedule["timeoutMs"] = json!(600_000);
        schedule
    });
    stage.files.edit(|file| {
        file["app"]["maxConcurrentCalls"] = json!(5);
        file["schedules"] = schedules.collect();
    });
    names().for_each(|name| stage.answer(&format!("/{name}"), Answer::Hang));
    let agent = stage.agent("a").start();
    let all_are_due = |status: &AgentStatus| {
        let is_due =
            |schedule: &&ScheduleStatus| schedule.running.is_some() || schedule.delayed.is_some();
        status.schedules.iter().filter(is_due).count() == SCHEDULES
    };
    agent.until("a tick of each schedule", all_are_due).await;
    let calls = stage.calls_until("the first calls", |calls| calls.len() >= 5);
    assert_eq!(calls.await.len(), 5);

    names().for_each(|name| stage.answer(&format!("/{name}"), Answer::Status(200)));
    let each = |calls: &[Call]| {
        let called: BTreeSet<_> = calls.iter().map(|call| &call.path).collect();
        called.len() == SCHEDULES
    };
    stage.calls_until("a call of each schedule", each).await;
}

/// Returns the calls of a path.
fn calls_to<'a>(calls: &'a [Call], path: &str) -> Vec<&'a Call> {
    calls.iter().filter(|call| call.path == path).collect()
}

fn assert_consecutive(calls: &[&Call], period: i64) {
    let ticks: Vec<_> = calls
        .iter()
        .map(|call| call.tick().as_millisecond())
        .collect::<BTreeSet<_>>()
        .into_iter()
        .collect();
    assert!(
        ticks.windows(2).all(|pair| pair[1] - pair[0] == period),
        "{ticks:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn ticks_wait_run_together_or_take_each_other_s_place() {
    const PERIOD: i64 = 500;
    let stage = Stage::new(3);
    stage.files.edit(|file| {
        file["schedules"] = one_of_each_overlap(PERIOD);
    });
    for path in ["/one", "/buffer", "/all", "/other"] {
        stage.answer(path, Answer::Hang);
    }
    let agent = stage.agent("a").start();
    let calls = stage
        .calls_until("four at a time", |calls| calls_to(calls, "/all").len() >= 4)
        .await;
    assert_consecutive(&calls_to(&calls, "/all"), PERIOD);
    let schedules = |status: &AgentStatus| -> BTreeMap<_, _> {
        status
            .schedules
            .iter()
            .map(|schedule| (schedule.name.clone(), schedule.clone()))
            .collect()
    };
    let skipped = |status: &AgentStatus, count: u64| {
        let one = schedules(status).remove("one");
        one.is_some_and(|schedule| schedule.skipped >= count)
    };
    let full = agent.until("one skips", |status| skipped(status, 1)).await;
    // If its run started late, more than one tick may wait.
    let full = &schedules(&full)["one"];
    let waiting = |status: &AgentStatus| {
        let schedules = schedules(status);
        skipped(status, full.skipped + 1)
            && schedules["buffer"].waiting >= 3
            && !schedules["other"].results.is_empty()
    };
    let status = schedules(&agent.until("three wait", waiting).await);
    assert!(status["all"].runs.len() >= 4, "{:?}", status["all"]);
    assert_eq!(
        (
            status["one"].waiting,
            status["buffer"].skipped,
            status["buffer"].missed
        ),
        (full.waiting, 0, 0)
    );
    let calls = stage
        .calls_until("four, one after another", |calls| {
            calls_to(calls, "/other").len() >= 4
        })
        .await;
    assert_eq!(
        (
            calls_to(&calls, "/one").len(),
            calls_to(&calls, "/buffer").len()
        ),
        (1, 1)
    );

    // Each run replaces the previous one, whose connection the agent closes. The app notices that a moment later.
    let others = calls_to(&calls, "/other");
    assert!(others.is_sorted_by_key(|call| call.tick()));
    for call in &others[..others.len() - 1] {
        wait::until("the agent hangs up", SOON, async || {
            stage.hung_up(&call.key)
        })
        .await;
    }
    assert!(
        calls_to(&calls, "/all")
            .iter()
            .all(|call| stage.hung_up(&call.key).is_none())
    );
    let given_up = &status["other"].results[0];
    assert_eq!(
        (given_up.verdict, given_up.reason.as_str()),
        (Verdict::Cancelled, "Cancelled")
    );

    for path in ["/one", "/buffer", "/all", "/other"] {
        stage.answer(path, Answer::Status(200));
    }
    let calls = stage
        .calls_until("what waited", |calls| calls_to(calls, "/buffer").len() >= 6)
        .await;
    assert_consecutive(&calls_to(&calls, "/buffer"), PERIOD);
    let idle = |status: &AgentStatus| {
        status
            .schedules
            .iter()
            .all(|schedule| schedule.waiting == 0 && schedule.done >= 1)
    };
    let status = agent.until("nothing waits", idle).await;
    assert!(
        !status
            .problems
            .iter()
            .any(|problem| problem.reason == ProblemKind::TickFailed),
        "{:?}",
        status.problems
    );
    let calls = stage.calls();
    let keys: BTreeSet<_> = calls.iter().map(|call| &call.key).collect();
    assert_eq!(keys.len(), calls.len(), "none is called twice");
}

fn one_of_each_overlap(period: i64) -> serde_json::Value {
    let overlapping = [
        ("one", "BufferOne"),
        ("buffer", "BufferAll"),
        ("all", "AllowAll"),
        ("other", "CancelOther"),
    ];
    let schedules = overlapping.map(|(name, overlap)| {
        let mut schedule = schedule(name, period);
        schedule["overlap"] = json!(overlap);
        schedule
    });
    json!(schedules)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_trigger_runs_once_even_after_a_failover() {
    let stage = Stage::new(3);
    let asked = |ids: &[&str]| {
        let ids: Vec<_> = ids.iter().map(|id| json!({"id": id})).collect();
        stage
            .files
            .edit(|file| file["schedules"][0]["triggers"] = json!(ids));
    };
    stage.files.edit(|file| {
        file["schedules"] = json!([schedule("a", 200)]);
        file["schedules"][0]["suspend"] = json!(true);
    });
    let mut agents = vec![
        stage.agent("a").start(),
        stage.agent("b").start(),
        stage.agent("c").start(),
    ];
    asked(&["x"]);
    let calls = stage
        .calls_until("the run", |calls| !calls.is_empty())
        .await;
    assert_eq!(calls[0].key, "\"prod/shop/a@x\"");
    assert_eq!(calls[0].headers["fencing-scope"], "prod/shop/a@x");
    assert!(
        calls[0].at.duration_since(calls[0].tick()).unsigned_abs() < SOON,
        "{:?}",
        calls[0]
    );
    let done = |status: &AgentStatus| {
        status
            .schedules
            .first()
            .and_then(|schedule| schedule.results.first())
            .is_some_and(|result| result.trigger.as_deref() == Some("x"))
    };
    let leader = crate::harness::leader(&agents).await;
    leader.until("it is done", done).await;
    // The status shows a success a moment before it is saved. Its record is deleted after that.
    cabloy_testkit::wait::until("the success is saved", SOON, async || {
        stage.redis.iter().all(|master| {
            let ids: Vec<String> = master.run(&["HKEYS", "cabloy:{prod/shop}:records"]);
            ids.iter().all(|id| id == "m/a" || id == "seed")
        })
    })
    .await;
    let name = leader.name().to_owned();
    let index = agents
        .iter()
        .position(|agent| agent.name() == name)
        .unwrap();
    agents.remove(index).kill();

    // The next leader gets a request for another run, which is still in progress when this leader drains.
    stage.answer("/a", Answer::Hang);
    asked(&["x", "y"]);
    stage
        .calls_until("the other run", |calls| {
            calls.iter().any(|call| call.key == "\"prod/shop/a@y\"")
        })
        .await;
    let leader = crate::harness::leader(&agents).await;
    leader.drain();
    let name = leader.name().to_owned();
    let last = agents.iter().find(|agent| agent.name() != name).unwrap();
    let open = |status: &AgentStatus| {
        status.schedules.first().is_some_and(|schedule| {
            schedule
                .runs
                .iter()
                .any(|run| run.trigger.as_deref() == Some("y"))
        })
    };
    last.until("it waits for the run of the other", open).await;
    asked(&[]);
    stage.answer("/a", Answer::Status(200));
    last.until("it is done", |status| {
        status
            .schedules
            .first()
            .is_some_and(|schedule| schedule.done == 2)
    })
    .await;

    // The same requests again, and a new one.
    asked(&["x", "y", "z"]);
    stage
        .calls_until("the new one", |calls| {
            calls.iter().any(|call| call.key == "\"prod/shop/a@z\"")
        })
        .await;
    last.until("it is done", |status| {
        status
            .schedules
            .first()
            .is_some_and(|schedule| schedule.done == 3)
    })
    .await;
    let keys: Vec<_> = stage.calls().into_iter().map(|call| call.key).collect();
    assert_eq!(
        keys,
        ["x", "y", "z"].map(|id| format!("\"prod/shop/a@{id}\"")),
        "once each"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backfill_runs_tick_by_tick_even_after_a_failover() {
    let stage = Stage::new(3);
    stage.files.edit(|file| {
        let mut hourly = schedule("hourly", 3_600_000);
        // Otherwise, a regular tick would run at the full hour.
        hourly["suspend"] = json!(true);
        hourly["backfills"] =
            json!([{"id": "b", "from": "2026-01-01T00:00:00Z", "to": "2026-01-01T03:00:00Z"}]);
        file["schedules"] = json!([hourly]);
    });
    stage.answer(
        "/hourly",
        Answer::Script(vec![Answer::Status(500), Answer::Hang]),
    );
    let agents = [stage.agent("a").start(), stage.agent("b").start()];
    let calls = stage
        .calls_until("the second tick", |calls| calls.len() >= 2)
        .await;
    let leader = crate::harness::leader(&agents).await;
    leader.drain();
    let next = agents
        .iter()
        .find(|agent| agent.name() != leader.name())
        .unwrap();
    let open = |status: &AgentStatus| {
        status.schedules.first().is_some_and(|schedule| {
            schedule
                .runs
                .iter()
                .any(|run| run.backfill.as_deref() == Some("b"))
        })
    };
    next.until("it waits for the run of the other", open).await;
    assert_eq!(stage.calls().len(), calls.len());
    stage.answer("/hourly", Answer::Status(200));
    let over = |status: &AgentStatus| {
        status
            .schedules
            .first()
            .is_some_and(|schedule| (schedule.done, schedule.failed) == (2, 1))
    };
    let status = next.until("all are over", over).await;
    assert_matches!(status.schedules[0].runs[..], []);
    let calls = stage.calls();
    let keys: Vec<_> = calls.iter().map(|call| call.key.as_str()).collect();
    assert_eq!(
        keys,
        [0, 1, 2].map(|hour| format!("\"prod/shop/hourly@2026-01-01T0{hour}:00:00Z~b\""))
    );
    assert!(
        calls
            .iter()
            .all(|call| call.key.contains(&call.headers["ce-time"])),
        "ce-time is the tick"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failure_pauses_a_schedule_until_it_is_triggered() {
    let stage = Stage::new(1);
    stage.files.edit(|file| {
        file["schedules"] = json!([schedule("a", 200)]);
        file["schedules"][0]["pauseOnFailure"] = json!(true);
    });
    stage.answer(
        "/a",
        Answer::Script(vec![
            Answer::Status(200),
            Answer::Status(200),
            Answer::Status(500),
        ]),
    );
    let agent = stage.agent("a").start();
    let paused = |status: &AgentStatus| {
        status
            .problems
            .iter()
            .any(|problem| problem.reason == ProblemKind::SchedulePaused)
    };
    let status = agent.until("it is paused", paused).await;
    assert!(status.schedules[0].paused && status.schedules[0].next.is_none());
    let said = &status
        .problems
        .iter()
        .find(|problem| problem.reason == ProblemKind::SchedulePaused)
        .unwrap()
        .message;
    assert!(
        said.contains("ServerError") && said.contains("a manual run ends the pause"),
        "{said:?}"
    );
    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    assert_eq!(stage.calls().len(), 3);

    stage.answer("/a", Answer::Status(200));
    let triggered = Timestamp::now();
    stage
        .files
        .edit(|file| file["schedules"][0]["triggers"] = json!([{"id": "again"}]));
    let calls = stage.calls_until("ticks", |calls| calls.len() >= 7).await;
    // The pause ends when the manual run starts. So the next tick can reach the app first.
    let (manual, ticks): (Vec<_>, Vec<_>) = calls[3..]
        .iter()
        .partition(|call| call.key == "\"prod/shop/a@again\"");
    assert_eq!(manual.len(), 1);
    assert!(
        ticks.iter().all(|call| call.tick() >= triggered),
        "what fell due meanwhile is not caught up"
    );
    agent
        .until("nothing is wrong", |status| {
            let schedule = status.schedules.first();
            status.problems.is_empty() && schedule.is_some_and(|schedule| !schedule.paused)
        })
        .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_newer_tick_replaces_the_run_of_another_agent() {
    let stage = Stage::new(3);
    stage.files.edit(|file| {
        file["schedules"] = json!([schedule("a", 3_000)]);
        file["schedules"][0]["overlap"] = json!("CancelOther");
        file["schedules"][0]["timeoutMs"] = json!(600_000);
    });
    stage.answer_of("a", "/a", Answer::Hang);
    let first = stage.agent("a").start();
    first
        .until("it leads", |status| {
            status
                .election
                .as_ref()
                .is_some_and(|election| election.leading)
        })
        .await;
    let second = stage.agent("b").start();
    second.until_standing().await;
    stage.calls_until("a tick", |calls| !calls.is_empty()).await;
    first.drain();
    let calls = stage
        .calls_until("a tick of the other", |calls| {
            calls.iter().any(|call| call.agent == "b")
        })
        .await;
    let by = |agent: &'static str| calls.iter().filter(move |call| call.agent == agent);
    let old = by("a").next_back().unwrap();
    let new = by("b").next().unwrap();
    assert!(new.tick() > old.tick() && new.at < old.deadline());
    assert!(
        stage.hung_up(&old.key).is_none(),
        "what another agent calls is not cut short"
    );
    let given_up = |status: &AgentStatus| {
        let results = status
            .schedules
            .first()
            .map_or_default(|schedule| schedule.results.clone());
        results
            .iter()
            .any(|result| result.tick == old.tick() && result.reason == "Cancelled")
    };
    second
        .until("the run of the other is given up", given_up)
        .await;
    stage.answer_of("a", "/a", Answer::Status(200));
    let status = second
        .until("some more", |status| {
            status
                .schedules
                .first()
                .is_some_and(|schedule| schedule.done >= 2)
        })
        .await;
    assert_eq!(
        status.schedules[0]
            .results
            .iter()
            .filter(|result| result.tick == old.tick())
            .count(),
        1
    );
}
