//! What a line of a message says, and which command it advises.

use cabloy_model::failed_ticks::FailedTickRange;
use cabloy_model::reports::agent_status::StartupState;
use cabloy_redlock::record::{Data, Record};

use super::*;
use crate::alerts::subjects::{State, of_startups};
use crate::runs::ClaimData;
use crate::silent_runs::HeartbeatMonitor;
use crate::startup::{RuntimeEnvironment, StartupPlan, TaskStep};

#[test]
fn a_failure_names_its_attempts_and_the_message_of_the_app() {
    let mut world = World::new(1);
    world.finish(
        0,
        10,
        "Failed",
        &json!({"attempts": 3, "message": "no database"}),
    );
    let item = world.items(11).remove(0);
    assert_eq!((item.attempts, &*item.message), (Some(3), "no database"));
    assert_eq!(
        item.command,
        Some(Remedy::RunTick {
            task: "s0".into(),
            tick: at(10)
        })
    );
}

#[test]
fn missed_ticks_are_counted_and_the_last_one_can_be_repeated() {
    let mut world = World::new(1);
    world.reports[0].missed = 2;
    world.reports[0].missed_ticks = vec![MissedTicks {
        last: at(10),
        ticks: 2,
        done: 0,
        failed: 0,
        cancelled: 0,
    }];
    let item = world.items(11).remove(0);
    assert_eq!(
        (item.ticks, item.command),
        (
            Some(2),
            Some(Remedy::RunTick {
                task: "s0".into(),
                tick: at(10)
            })
        )
    );
}

#[test]
fn a_schedule_that_is_ahead_of_the_clock_advises_a_rewind() {
    let mut world = World::new(1);
    world.reports[0].handled_until = Some(at(DAY));
    assert_eq!(world.items(11)[0].command, Some(Remedy::Rewind));
}

#[test]
fn a_migration_whose_agent_is_silent_shows_in_a_message_and_in_the_status() {
    let claim = ClaimData {
        at: at(0),
        deadline: at(600),
        pod: "web-1".to_owned(),
        sends_heartbeats: true,
        ..ClaimData::default()
    };
    let mut run = Run::from_record(&Record {
        id: "u/migrate/r1".to_owned(),
        attempt: 1,
        token: 1,
        seq: 1,
        nonce: "n".to_owned(),
        data: Data::new(&claim),
        results: Vec::new(),
    });
    let mut world = World::new(0);
    let outside = RuntimeEnvironment::OutsideKubernetes(String::new());
    let task = StartupPlan::new(&world.file, &outside)
        .unwrap()
        .tasks
        .remove(0);
    let status_at = |run: &Run, now| {
        let step = TaskStep::Own(run.next(&task.policy(), now));
        task.status(run, &step, now)
    };
    let mut heartbeats = HeartbeatMonitor::default();
    run.watch(&mut heartbeats, at(30));
    let status = status_at(&run, at(30));
    assert_eq!(
        (status.state, status.silent),
        (StartupState::Running, false)
    );
    assert!(!status.message.contains("no heartbeat"), "{status:?}");

    for _ in 0..3 {
        heartbeats.read(Some(&["n".to_owned()].into()));
    }
    run.watch(&mut heartbeats, at(45));
    let status = status_at(&run, at(45));
    assert!(
        status.silent && status.message.contains("pod web-1"),
        "{status:?}"
    );
    world.runs.insert(run.id.clone(), run);
    let item = world.items(45).remove(0);
    assert_eq!(
        (&*item.reason, item.command),
        (
            "StartupSilent",
            Some(Remedy::ForceDeletePod {
                pod: "web-1".into()
            })
        )
    );
}

#[test]
fn a_failure_has_the_description_and_zone_of_its_schedule_and_advises_to_repeat_listed_ticks() {
    let mut world = World::new(1);
    world.file.schedules[0].description = Some("Sends the invoices".to_owned());
    world.file.schedules[0].time_zone = "Asia/Shanghai".to_owned();
    world.finish(0, 10, "Failed", &json!({"reason": "ServerError"}));
    world.reports[0].failed_ticks.ranges.push(FailedTickRange {
        first: at(10),
        last: at(10),
        ticks: 1,
        ..FailedTickRange::default()
    });
    let item = world.items(11).remove(0);
    assert_eq!(item.description.as_deref(), Some("Sends the invoices"));
    assert_eq!(
        (&*item.zone, &*item.reason),
        ("Asia/Shanghai", "ServerError")
    );
    assert_eq!(
        (item.failed_ticks.count(), item.command),
        (1, Some(Remedy::RunFailed { task: "s0".into() }))
    );
}

#[test]
fn ok_after_a_manual_run_lists_the_failed_tick_and_advises_no_command() {
    let mut world = World::new(1);
    world.finish(0, 10, "Failed", &json!({}));
    world.reports[0].failed_ticks.ranges.push(FailedTickRange {
        first: at(10),
        last: at(10),
        ticks: 1,
        ..FailedTickRange::default()
    });
    assert_eq!(
        world.items(11)[0].command,
        Some(Remedy::RunFailed { task: "s0".into() })
    );

    world.finish(0, 20, "Done", &json!({"trigger": "by-hand"}));
    world.reports[0].failed_ticks.ranges[0].superseded = true;
    let item = world.items(21).remove(0);
    assert_eq!(item.state, State::Of(Health::Ok));
    assert_eq!((item.failed_ticks.count(), item.command), (1, None));
}

#[test]
fn a_missing_route_raises_an_alert_only_if_all_workloads_lack_it() {
    let mut world = World::new(0);
    let workloads = json!({"web": {"elect": true}, "worker": {"elect": true}});
    world.file.workloads = serde_json::from_value(workloads).unwrap();
    let mut answer_404 = |workload: &str, second| {
        let routing = json!({"callee": {"workload": workload, "revision": workload}});
        let outcome = json!({"kind": "NotStarted", "reason": "NotInThisVersion", "at": at(second)});
        let run = Run::from_record(&Record {
            id: format!("u/migrate/{workload}"),
            attempt: 1,
            token: 1,
            seq: 1,
            nonce: "n".to_owned(),
            data: json!({"at": at(second), "deadline": at(600), "pod": "p", "routing": routing})
                .into(),
            results: vec![cabloy_redlock::record::RunResult {
                nonce: "n".to_owned(),
                done: false,
                data: outcome.into(),
            }],
        });
        world.runs.insert(run.id.clone(), run);
        world.items(second)
    };
    assert_eq!(answer_404("worker", 1), []);
    let message = answer_404("web", 2).remove(0).message;
    assert!(message.contains("asked: web, worker"), "{message:?}");
}

#[test]
fn a_migration_is_not_reported_for_the_failure_of_another_task() {
    let mut world = World::new(0);
    world.migrate("v1", 1, OutcomeKind::Rejected);
    world.file.startups[0].name = "seed".to_owned();
    assert_eq!(world.items(5), []);
}

#[test]
fn an_open_migration_raises_an_alert_only_if_it_is_silent_and_not_known_to_be_done() {
    for (misses, done, alerts) in [(3, "r0", 1), (2, "r0", 0), (3, "r1", 0)] {
        let mut run = Run::new("u/migrate/r1".to_owned());
        let attempt = Attempt {
            number: 1,
            nonce: "n".to_owned(),
            deadline: at(86_400),
        };
        run.claim(
            attempt,
            ClaimData {
                at: at(0),
                sends_heartbeats: true,
                ..ClaimData::default()
            },
        );
        let mut run = run.observed();
        let mut heartbeats = HeartbeatMonitor::default();
        run.watch(&mut heartbeats, at(30));
        for _ in 0..misses {
            heartbeats.read(Some(&["n".to_owned()].into()));
        }
        run.watch(&mut heartbeats, at(45));

        let mut world = World::new(0);
        world.runs.insert(run.id.clone(), run);
        world.file.operator_state.startups = [("migrate".to_owned(), vec![done.to_owned()])].into();
        assert_eq!(world.items(45).len(), alerts, "{misses} {done}");
        if misses == 2 {
            let file = &world.file;
            let [subject] = &of_startups(file, &world.runs, at(601))[..] else {
                panic!()
            };
            assert_eq!(subject.firing.as_ref().unwrap().0.reason, "StartupSlow");
        }
    }
}

#[test]
fn a_failed_migration_is_reported_although_its_claim_cannot_be_read() {
    let mut run = Run::new("u/migrate/r1".to_owned());
    run.read(&Record {
        id: run.id.clone(),
        attempt: 3,
        token: 1,
        seq: 1,
        nonce: "n".to_owned(),
        data: json!("text").into(),
        results: Vec::new(),
    });
    run.ledger_read(at(5));
    let mut world = World::new(0);
    world.runs.insert(run.id.clone(), run);
    let item = world.items(5).remove(0);
    assert_eq!(
        (&*item.reason, item.attempts),
        ("DeadlineExceeded", Some(3))
    );
    let command = "cabloy run startup/migrate --namespace prod --app shop";
    assert_eq!(command_of(&item).unwrap(), command);
}
