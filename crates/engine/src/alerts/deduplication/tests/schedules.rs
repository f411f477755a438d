//! Listed ticks, native schedules and removed ones.

use cabloy_model::failed_ticks::FailedTickRange;
use cabloy_model::reports::agent_status::NativeTimetable;

use super::*;

impl World {
    /// Lists a tick of the first schedule as failed.
    fn list(&mut self, second: i64, superseded: bool) {
        let list = &mut self.reports[0].failed_ticks;
        list.updated = Some(at(second));
        list.ranges.push(FailedTickRange {
            first: at(second),
            last: at(second),
            ticks: 1,
            at: at(second),
            superseded,
            ..FailedTickRange::default()
        });
    }
}

#[test]
fn each_failed_tick_is_reported_only_if_ticks_are_at_least_six_hours_apart() {
    for (period, alerts) in [(21_600, 1), (21_599, 0)] {
        let mut world = World::new(1);
        let mut fail = |second| {
            world.finish(0, second, "Failed", &Value::Null);
            world.list(second, false);
            world.reports[0].next = Some(at(second + period));
            [1, 2].map(|later| world.items(second + later).len())
        };
        assert_eq!(fail(10), [1, 0]);
        assert_eq!(fail(10 + period), [alerts, 0], "{period}");
    }
}

#[test]
fn a_listed_tick_is_reported_once_although_its_result_is_gone() {
    for superseded in [false, true] {
        let mut world = World::new(1);
        world.finish(0, 20, "Done", &Value::Null);
        world.list(10, superseded);
        let item = world.items(25).remove(0);
        assert_eq!(item.state, State::Of(Health::Failed));
        assert_eq!(item.tick, superseded.then_some(at(10)));
        let command = "cabloy run s0 --failed --namespace prod --app shop";
        assert_eq!(command_of(&item).unwrap(), command);
        assert_eq!(world.items(30), []);
    }
}

#[test]
fn an_older_listed_tick_is_not_described_by_the_failure_of_another_run() {
    let mut world = World::new(1);
    world.finish(0, 15, "Failed", &json!({"message": "since repaired"}));
    world.finish(0, 20, "Done", &Value::Null);
    world.list(10, false);
    let message = format!(
        "s0 at {} failed or was missed, and has not run again",
        at(10)
    );
    assert_eq!(world.items(25)[0].message, message);
}

#[test]
fn the_alert_of_a_native_schedule_stays_open_for_a_day_while_no_leader_reports_on_it() {
    for (absent_until, open) in [(DAY + 10, 1), (DAY + 11, 0)] {
        let mut world = World::new(1);
        world.finish(0, 10, "Failed", &json!({"message": "no database"}));
        let mut report = world.reports.remove(0);
        report.name = "app/shop.mail".to_owned();
        report.timetable = Some(NativeTimetable::Cron {
            pattern: "0 * * * *".to_owned(),
            time_zone: Some("Asia/Shanghai".to_owned()),
        });
        world.status.native_schedules = Some(vec![report]);
        let item = world.items(11).remove(0);
        assert_eq!(
            (&*item.zone, &*item.message),
            ("Asia/Shanghai", "no database")
        );
        assert_eq!(world.items(12), []);

        world.status.native_schedules = None;
        assert_eq!(world.items(absent_until), []);
        assert_eq!(world.log.open.len(), open, "{absent_until}");
    }
}

#[test]
fn only_the_newest_failure_of_a_removed_schedule_is_reported() {
    let removed = |schedule, verdict| {
        let result = json!({"tick": at(1), "at": at(9), "verdict": verdict, "attempts": 1});
        json!({"schedule": schedule, "result": result})
    };
    let runs = [
        removed("a", "Done"),
        removed("b", "Unknown"),
        removed("b", "Failed"),
    ];
    let mut world = World::new(0);
    world.status.removed_runs = serde_json::from_value(json!(runs)).unwrap();
    assert_eq!(world.lines(10), ["Unknown b"]);
}

#[test]
fn only_a_first_failure_that_the_end_of_an_app_may_explain_waits_for_its_cause() {
    for (reasons, second, alerts) in [
        (&["ConnectionBroke"][..], 10, 0),
        (&["ConnectionBroke"], 11, 1),
        (&["ConnectionBroke", "ConnectionBroke"], 2, 1),
        (&["ServerError"], 2, 1),
    ] {
        let mut world = World::new(1);
        world.file.operator_state.config_version = 1;
        for reason in reasons {
            world.finish(0, 1, "Failed", &json!({"reason": reason}));
        }
        assert_eq!(world.items(second).len(), alerts, "{reasons:?} {second}");
    }
}

#[test]
fn a_failure_without_an_attempt_advises_a_run_for_the_present() {
    let mut world = World::new(1);
    world.finish(0, 1, "Unknown", &json!({"attempts": 0}));
    assert_eq!(
        world.items(5)[0].command,
        Some(Remedy::Run { task: "s0".into() })
    );
}

#[test]
fn a_line_names_the_log_only_of_a_finished_run_that_the_app_has_got() {
    for (health, reason, has_log) in [
        (Health::Failed, "ServerError", true),
        (Health::Unknown, "RunSilent", false),
        (Health::Unknown, "StartupSilent", false),
        (Health::Missed, "", false),
    ] {
        let item = AlertEntry {
            state: State::Of(health),
            reason: reason.to_owned(),
            ..AlertEntry::default()
        };
        assert_eq!(item.is_failed_run(), has_log, "{reason}");
    }
}

#[test]
fn a_list_that_a_repair_has_emptied_raises_no_alert() {
    let mut world = World::new(1);
    world.list(10, true);
    world.reports[0].failed_ticks.ranges.clear();
    assert_eq!(world.items(25), []);
}

#[test]
fn a_reminder_that_did_not_fit_comes_with_the_next_message() {
    let mut world = World::new(1);
    world.finish(0, 1, "Failed", &Value::Null);
    world.items(5);
    let before = world.log.clone();
    let items = world.items(DAY + 5);
    world.log.requeue(&items, &before);
    assert_eq!(world.lines(DAY + 10), ["Failed s0"]);
}

#[test]
fn the_alert_of_a_schedule_that_this_agent_cannot_use_stays_open() {
    let mut world = World::new(1);
    world.finish(0, 1, "Failed", &Value::Null);
    world.items(5);
    let unusable = world.file.schedules.remove(0);
    world.file.unusable_schedules.extend([unusable.name]);
    assert_eq!(world.items(3_600), []);
    assert_eq!(world.log.open.keys().collect::<Vec<_>>(), ["s0"]);
}
