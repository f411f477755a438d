mod contents;
mod problems;
mod schedules;

use std::assert_matches;

use crate::runs::{Attempt, Outcome, OutcomeKind, Run};
use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::remedy::{Place, Remedy};
use cabloy_model::reports::agent_status::{AgentStatus, MissedTicks, ScheduleStatus};
use serde_json::{Value, json};

use super::*;
use crate::alerts::{Problems, of_schedules, of_startups};
use crate::startup::StartupRuns;

fn at(second: i64) -> Timestamp {
    Timestamp::from_second(1_800_000_000 + second).unwrap()
}

/// Leader with schedules `s0`, `s1`, …, and one receiver.
struct World {
    file: AgentFile,
    reports: Vec<ScheduleStatus>,
    runs: StartupRuns,
    status: AgentStatus,
    problems: Problems,
    receiver: Receiver,
    log: NotificationLog,
}

impl World {
    fn new(schedules: usize) -> Self {
        let retry = json!({"limit": 0, "initialDelayMs": 1, "factor": 1.0, "maxDelayMs": 1});
        let target = json!({"http": {"path": "/", "method": "POST"}});
        let schedule = |number| {
            json!({"name": format!("s{number}"), "everyMs": 1000, "timeZone": "UTC", "overlap": "Skip", "jitterMs": 0,
                "timeoutMs": 1, "onTimeout": "Fail", "retry": retry, "suspend": false, "target": target})
        };
        let file: AgentFile = serde_json::from_value(json!({
            "cluster": "prod/shop", "election": {"ttlMs": 1000},
            "app": {"name": "shop", "framework": "generic", "port": 1, "health": {"tcp": {}}},
            "schedules": (0..schedules).map(schedule).collect::<Vec<_>>(),
            "startups": [{"name": "migrate", "run": "OncePerRevision", "gate": "Ready", "timeoutMs": 1,
                "retry": retry, "target": target}],
        }))
        .unwrap();
        let report = |name: &String| ScheduleStatus {
            name: name.clone(),
            next: Some(Timestamp::MAX),
            ..ScheduleStatus::default()
        };
        let mut world = Self {
            reports: file
                .schedules
                .iter()
                .map(|schedule| report(&schedule.name))
                .collect(),
            file,
            runs: StartupRuns::new(),
            status: AgentStatus::default(),
            problems: Problems::since(at(0)),
            receiver: serde_json::from_value(json!({"name": "ops", "type": "Slack"})).unwrap(),
            log: NotificationLog::default(),
        };
        assert_matches!(world.lines(0)[..], []);
        world
    }

    fn finish(&mut self, schedule: usize, second: i64, verdict: &str, more: &Value) {
        let mut result =
            json!({"tick": at(second), "at": at(second), "verdict": verdict, "attempts": 1});
        result
            .as_object_mut()
            .unwrap()
            .extend(more.as_object().cloned().unwrap_or_default());
        let report = &mut self.reports[schedule];
        report
            .results
            .insert(0, serde_json::from_value(result).unwrap());
        report.results.truncate(10);
        *(if verdict == "Done" {
            &mut report.done
        } else {
            &mut report.failed
        }) += 1;
    }

    fn migrate(&mut self, revision: &str, second: i64, kind: OutcomeKind) {
        let mut run = Run::new(format!("u/migrate/{revision}"));
        run.mark_claiming(Attempt {
            number: 1,
            nonce: "n".to_owned(),
            deadline: at(second),
        });
        run.set_origin(at(second), "pod");
        run.finish_attempt(
            "n",
            Outcome {
                kind,
                ..Outcome::not_started(at(second))
            },
        );
        self.runs.insert(run.id.clone(), run);
    }

    fn items(&mut self, second: i64) -> Vec<AlertEntry> {
        let now = at(second);
        self.status.schedules.clone_from(&self.reports);
        let mut all = of_schedules(&self.file, &self.status, now);
        all.extend(of_startups(&self.file, &self.runs, now));
        all.extend(self.problems.subjects(&self.file, &self.status, now));
        let (items, log) = pending_alerts(
            &self.receiver,
            &self.log,
            &all,
            self.problems.watched_since(),
            now,
        );
        // The next leader reads it from the ledger.
        self.log = serde_json::from_value(json!(log)).unwrap();
        items
    }

    fn lines(&mut self, second: i64) -> Vec<String> {
        self.items(second)
            .iter()
            .map(|item| format!("{} {}", json!(item.state).as_str().unwrap(), item.name))
            .collect()
    }
}

const DAY: i64 = 86_400;

fn command_of(item: &AlertEntry) -> Option<String> {
    item.command
        .as_ref()?
        .command(&Place::of_app("prod", "shop"))
}

#[test]
fn a_failure_is_reported_once_a_day_and_its_end_after_five_quiet_minutes() {
    let mut world = World::new(2);
    world.finish(0, 10, "Failed", &Value::Null);
    world.finish(1, 10, "Done", &Value::Null);
    assert_eq!(world.lines(11), ["Failed s0"]);
    world.finish(0, 3_600, "Failed", &Value::Null);
    assert_matches!(world.lines(DAY)[..], []);
    assert_eq!(world.lines(DAY + 11), ["Failed s0"]);
    world.finish(0, DAY + 100, "Failed", &Value::Null);
    world.finish(0, DAY + 200, "Done", &Value::Null);
    assert_matches!(world.lines(DAY + 399)[..], []);
    assert_eq!(world.lines(DAY + 400), ["Ok s0"]);
    assert_matches!(world.lines(3 * DAY)[..], []);
}

#[test]
fn five_hundred_failures_at_once_are_one_list() {
    let mut world = World::new(500);
    (0..500).for_each(|index| world.finish(index, 10, "Failed", &Value::Null));
    assert_eq!(world.lines(11).len(), 500);
    assert_matches!(world.lines(16)[..], []);
}

#[test]
fn a_flapping_schedule_gives_at_most_two_messages_in_five_minutes() {
    for period in [10, 60, 295, 305, 310, 620] {
        let mut world = World::new(1);
        let mut times = Vec::new();
        for second in (5..7_200).step_by(5) {
            world.finish(
                0,
                second,
                if second % period == 0 {
                    "Failed"
                } else {
                    "Done"
                },
                &Value::Null,
            );
            times.extend(world.lines(second).iter().map(|_| second));
        }
        assert_matches!(times[..], [_, ..]);
        assert!(
            times.windows(3).all(|window| window[2] - window[0] >= 300),
            "{period}: {times:?}"
        );
    }
}

#[test]
fn a_failure_that_a_success_has_followed_is_reported_but_not_to_a_new_receiver() {
    let mut world = World::new(1);
    world.finish(0, 1, "Failed", &Value::Null);
    world.finish(0, 2, "Done", &Value::Null);
    assert_eq!(world.lines(5), ["Failed s0"]);
    world.log = NotificationLog::default();
    assert_matches!(world.lines(10)[..], []);
}

#[test]
fn a_manual_run_that_succeeds_ends_the_failure_at_once() {
    let mut world = World::new(1);
    world.finish(0, 1, "Failed", &Value::Null);
    let command = command_of(&world.items(5)[0]);
    let expected = format!("cabloy run s0 --tick {} --namespace prod --app shop", at(1));
    assert_eq!(command, Some(expected));
    world.finish(0, 20, "Done", &json!({"backfill": "mei"}));
    assert_eq!(world.lines(25), ["Ok s0"]);
}

#[test]
fn a_cancelled_run_is_no_failure_and_ends_none() {
    let mut world = World::new(1);
    let cancelled = json!({"reason": "Cancelled"});
    world.finish(0, 1, "Failed", &cancelled);
    assert_matches!(world.lines(5)[..], []);
    world.finish(0, 6, "Failed", &Value::Null);
    assert_eq!(world.lines(10), ["Failed s0"]);
    world.finish(0, 11, "Failed", &cancelled);
    assert_matches!(world.lines(3_600)[..], []);
}

#[test]
fn missed_ticks_are_reported_also_if_a_later_tick_has_run() {
    let mut world = World::new(1);
    world.reports[0].missed = 4;
    world.reports[0].missed_ticks = vec![MissedTicks {
        cancelled: 0,
        last: at(1),
        ticks: 4,
        done: 0,
        failed: 0,
    }];
    world.finish(0, 2, "Done", &Value::Null);
    let items = world.items(5);
    assert_eq!(
        (items[0].state, items[0].ticks, items[0].tick),
        (State::Of(Health::Missed), Some(4), Some(at(1)))
    );
    assert_eq!(world.lines(305), ["Ok s0"]);
    assert_matches!(world.lines(310)[..], []);
}

#[test]
fn a_pause_is_reported_although_the_failure_is_known() {
    let mut world = World::new(1);
    world.finish(0, 1, "Failed", &Value::Null);
    assert_eq!(world.lines(5), ["Failed s0"]);
    world.reports[0].paused = true;
    let items = world.items(10);
    assert_eq!(
        (items[0].state, items[0].command.clone()),
        (
            State::Of(Health::Paused),
            Some(Remedy::Run { task: "s0".into() })
        )
    );
    assert_matches!(world.lines(15)[..], []);
}

#[test]
fn a_schedule_without_a_report_or_a_removed_one_is_not_called_ok() {
    let mut world = World::new(2);
    (0..2).for_each(|index| world.finish(index, 1, "Failed", &Value::Null));
    assert_eq!(world.lines(5).len(), 2);
    world.reports.clear();
    world.file.schedules.pop();
    assert_matches!(world.lines(3_600)[..], []);
    assert_eq!(world.log.open.keys().collect::<Vec<_>>(), ["s0"]);
}

#[test]
fn a_receiver_with_schedules_gets_alerts_only_for_these() {
    let mut world = World::new(2);
    world.receiver.schedules = vec!["s1".to_owned()];
    (0..2).for_each(|index| world.finish(index, 1, "Failed", &Value::Null));
    world.migrate("v1", 1, OutcomeKind::Rejected);
    assert_eq!(world.lines(5), ["Failed s1"]);
}

#[test]
fn each_revision_whose_startup_task_fails_is_reported_until_it_is_replaced() {
    let mut world = World::new(0);
    world.migrate("v1", 1, OutcomeKind::Done);
    world.migrate("v2", 2, OutcomeKind::Rejected);
    assert_eq!(world.lines(5), ["Failed startup/migrate"]);
    assert_matches!(world.lines(10)[..], []);
    world.migrate("v3", 11, OutcomeKind::Rejected);
    assert_eq!(world.lines(15), ["Failed startup/migrate"]);
    let revision = |task, outdated| json!({"outdated": outdated, "startups": {"migrate": task}});
    let rolled_back =
        json!({"a": revision("v1", false), "b": revision("v2", true), "c": revision("v3", true)});
    world.file.revisions = serde_json::from_value(rolled_back).unwrap();
    assert_eq!(world.lines(20), ["Ok startup/migrate"]);
}

#[test]
fn another_problem_is_reported_after_five_minutes_and_a_new_leader_does_not_end_it() {
    let mut world = World::new(0);
    let problems = json!([{"reason": "Unreachable", "path": "redis:6379", "message": "refused"},
        {"reason": "HistoryNotSaved", "message": "a hint"}]);
    world.status.problems = serde_json::from_value(problems).unwrap();
    let first = (0..400)
        .step_by(5)
        .find(|second| !world.lines(*second).is_empty());
    assert_eq!(first, Some(300));
    assert_eq!(
        world.log.open.keys().collect::<Vec<_>>(),
        ["problem/Unreachable redis:6379"]
    );
    world.problems = Problems::since(at(1_000));
    world.status.problems.clear();
    assert_matches!(world.lines(1_299)[..], []);
    assert_eq!(world.lines(1_300), ["Ok Unreachable redis:6379"]);
}

#[test]
fn warnings_about_queues_and_redis_servers_are_reported_with_their_advice() {
    use cabloy_model::problem::ProblemKind;
    use cabloy_model::problem::ProblemKind::{QueueStuck, QueuesUnknown};
    for kind in ProblemKind::ALL
        .iter()
        .copied()
        .filter(|kind| kind.advice() == cabloy_model::problem::Advice::Load)
        .chain([QueueStuck, QueuesUnknown])
    {
        let mut world = World::new(0);
        let problems = json!([{"reason": kind, "path": "place", "message": "the advice"}]);
        world.status.problems = serde_json::from_value(problems).unwrap();
        assert_matches!(world.lines(0)[..], []);
        assert_matches!(world.lines(150)[..], []);
        assert_eq!(world.lines(300), [format!("Warning {kind} place")]);
        let subjects = world.problems.subjects(&world.file, &world.status, at(300));
        assert_eq!(subjects[0].firing.as_ref().unwrap().0.message, "the advice");
    }
}

#[test]
fn a_problem_of_redis_comes_before_one_of_the_app() {
    let mut world = World::new(0);
    let problems = ["QueueStuck", "RedisFull"].map(|kind| json!({"reason": kind, "message": ""}));
    world.status.problems = serde_json::from_value(json!(problems)).unwrap();
    assert_matches!(world.lines(0)[..], []);
    assert_eq!(
        world.lines(300),
        ["Warning RedisFull", "Warning QueueStuck"]
    );
}

#[test]
fn a_shard_that_fails_after_an_edit_of_shards_is_reported_once() {
    let mut world = World::new(1);
    let result = json!({"tick": at(1), "at": at(9), "verdict": "Failed", "attempts": 1});
    world.status.removed_runs =
        serde_json::from_value(json!([{"schedule": "s0.1of2", "result": result}])).unwrap();
    assert_eq!(world.lines(10), ["Failed s0.1of2"]);
    assert_matches!(world.lines(100)[..], []);
}

#[test]
fn each_kind_of_failure_is_reported_once() {
    let mut world = World::new(1);
    world.reports[0].next = Some(at(0));
    assert_eq!(world.lines(40), ["Overdue s0"]);
    world.reports[0].next = Some(Timestamp::MAX);
    for (second, verdict, lines) in [
        (50, "Failed", 1),
        (60, "Unknown", 1),
        (70, "Failed", 0),
        (80, "Unknown", 0),
    ] {
        world.finish(0, second, verdict, &Value::Null);
        assert_eq!(world.lines(second + 1).len(), lines, "{second}");
    }
}

#[test]
fn a_line_that_did_not_fit_comes_with_the_next_message() {
    let mut world = World::new(3);
    (0..3).for_each(|schedule| world.finish(schedule, 1, "Failed", &Value::Null));
    world.finish(2, 2, "Done", &Value::Null);
    let before = world.log.clone();
    let items = world.items(5);
    world.log.requeue(&items[1..], &before);
    assert_eq!(world.lines(65), ["Failed s1", "Failed s2"]);
    assert_matches!(world.lines(125)[..], []);
}

#[test]
fn a_change_of_the_leader_restarts_no_waiting_time() {
    let mut world = World::new(0);
    let mut notified = Vec::new();
    let problems: Vec<_> =
        serde_json::from_value(json!([{"reason": "RedisFull", "message": "full"}])).unwrap();
    for second in (5..1_000).step_by(5) {
        world.status.problems.clone_from(&problems);
        if second % 130 == 0 {
            world.problems.seen =
                std::mem::replace(&mut world.problems, Problems::since(at(second))).seen;
        }
        // A new leader needs a moment to find the problem again.
        if second % 130 == 0 || second >= 500 {
            world.status.problems.clear();
        }
        notified.extend(
            world
                .lines(second)
                .into_iter()
                .map(|line| format!("{second} {line}")),
        );
    }
    assert_eq!(notified, ["305 Warning RedisFull", "800 Ok RedisFull"]);
}

#[test]
fn a_command_quotes_the_name_of_a_native_schedule() {
    let item = AlertEntry {
        name: "app/shop.a $(b)".to_owned(),
        command: Some(Remedy::Run {
            task: "app/shop.a $(b)".into(),
        }),
        ..AlertEntry::default()
    };
    assert_eq!(
        command_of(&item).unwrap(),
        "cabloy run 'app/shop.a $(b)' --namespace prod --app shop"
    );
}

#[test]
fn the_alert_about_a_broken_call_waits_a_moment_for_the_cause() {
    let mut world = World::new(1);
    world.file.operator_state.config_version = 1;
    world.finish(0, 1, "Failed", &json!({"reason": "ConnectionBroke"}));
    assert_eq!(world.lines(5), [""; 0]);
    assert_eq!(world.lines(15), ["Failed s0"]);
}

#[test]
fn the_alert_about_a_silent_run_has_the_command_that_deletes_its_pod() {
    let mut world = World::new(1);
    let run = json!({"tick": at(1), "attempt": 1, "pod": "web-0", "node": "n2", "silent": true});
    world.reports[0].runs = vec![serde_json::from_value(run).unwrap()];
    let item = &world.items(5)[0];
    assert!(item.message.contains("pod web-0 on node n2"), "{item:?}");
    assert_eq!(
        command_of(item).unwrap(),
        "kubectl delete pod web-0 --force --namespace prod"
    );
}

#[test]
fn a_release_that_stays_broken_is_reported_once_although_its_symptoms_change() {
    let mut world = World::new(0);
    let mut sent = Vec::new();
    for second in (0..900).step_by(5) {
        let problems =
            json!([{"reason": "RolloutFailed", "path": "web", "message": second.to_string()}]);
        world.file.operator_state.workload_problems = serde_json::from_value(problems).unwrap();
        // The app works for a while after each restart.
        if second % 100 >= 50 {
            world.file.operator_state.workload_problems.clear();
        }
        sent.extend(world.lines(second).into_iter().map(|line| (second, line)));
    }
    assert_eq!(sent, [(300, "Warning RolloutFailed web".to_owned())]);
}
