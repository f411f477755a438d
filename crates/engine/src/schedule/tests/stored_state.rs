//! A leader continues from states of other releases, and from states that lag behind the records.

use super::*;

fn restored(schedule: Schedule, state: &serde_json::Value, now: i64) -> ActiveSchedule {
    let state = ScheduleState::read(&Data::new(state)).unwrap();
    ActiveSchedule::new(schedule, Some(state), BTreeMap::new(), at(now))
        .unwrap()
        .0
}

#[test]
fn a_state_of_format_1_keeps_its_results_and_misses_the_ticks_that_some_tenants_have_run() {
    let state = json!({
        "created": at(500), "lowWater": at(3_000), "settled": at(1_000), "rule": "every 1000 ms",
        "done": 1, "results": [FinishedRun::done(at(1_000))],
        "waiting": [at(2_000), at(3_000)],
        "owed": {"1970-01-01T00:00:01Z": ["a"], "1970-01-01T00:00:02Z": ["a"], "1970-01-01T00:00:03Z": []},
    });
    let mut active = restored(every(1_000), &state, 3_500);
    assert_eq!(drive(&mut active, 3_500), [3_000]);
    let status = active.status();
    assert_eq!(status.results, [FinishedRun::done(at(1_000))]);
    assert_eq!((status.missed, status.missed_ticks[0].last), (1, at(2_000)));
}

#[test]
fn a_state_without_a_list_gets_one_from_its_results_and_raises_no_second_alert() {
    let state = json!({
        "created": at(500), "lowWater": at(4_000), "rule": "every 1000 ms", "failed": 2,
        "results": [
            {"tick": 4_000, "took": 1, "verdict": "Unknown", "attempts": 0},
            {"tick": 2_000, "took": 1, "verdict": "Failed"},
        ],
    });
    let list = restored(every(1_000), &state, 4_500).status().failed_ticks;
    assert_eq!(
        (list.count(), list.ranges[0].first, list.updated),
        (1, at(2_000), None)
    );
}

#[test]
fn ticks_before_a_newer_record_run_only_if_the_saved_state_has_the_same_timetable() {
    let records = [record(3_000, 9_000, vec![])];
    for (former_period, expected) in [(1_000, vec![1_000, 2_000]), (700, vec![])] {
        let mut former = active(every(former_period), 500);
        let mut active = take_over(with(Overlap::AllowAll), &mut former, &records, 3_100);
        assert_eq!(drive(&mut active, 3_100), expected);
    }
}

#[test]
fn the_record_of_a_trigger_that_is_older_than_the_state_and_left_the_file_is_deleted() {
    let run_key = RunKey::Trigger("x".to_owned());
    for (claimed, deadline, requested, is_deleted) in [
        (4_999, 5_000, "y", true),
        (5_000, 5_000, "y", false),
        (4_999, 5_000, "x", false),
        // It may still run, and this leader may only have older files.
        (4_999, 5_001, "y", false),
    ] {
        let stored = Record {
            id: run_key.record_id("a"),
            ..record(claimed, deadline, vec![])
        };
        let records = [(run_key.clone(), stored)].into();
        let schedule = triggers(every(60_000), &[requested]);
        let (_, actions) = ActiveSchedule::new(schedule, None, records, at(5_000)).unwrap();
        let deletion = Action::DeleteRecord(run_key.record_id("a"));
        assert_eq!(
            actions.contains(&deletion),
            is_deleted,
            "{claimed} {deadline} {requested}"
        );
    }
}

#[test]
fn a_tick_with_a_record_is_not_lost_with_its_state() {
    let schedule = every(60_000);
    let state = lost_state(&schedule, at(100_000), at(125_000));
    let records = [(tick(120_000), record(120_000, 130_000, vec![]))].into();
    let (active, _) = ActiveSchedule::new(schedule, Some(state), records, at(125_000)).unwrap();
    let status = active.status();
    assert_eq!((status.running, status.failed), (Some(at(120_000)), 0));
}

#[test]
fn the_newest_late_tick_runs_although_no_tick_is_on_time() {
    let schedule = Schedule {
        every_ms: Some(60_000),
        ..catching_up(600_000, CatchUpPolicy::Latest)
    };
    let mut active = take_over(schedule.clone(), &mut active(schedule, 500), &[], 150_000);
    assert_eq!(drive(&mut active, 150_000), [120_000]);
    assert_eq!(active.status().missed, 1);
}

#[test]
fn ticks_of_a_time_without_a_leader_fill_the_queue_up_to_twice_its_limit() {
    let schedule = Schedule {
        every_ms: Some(4),
        ..with(Overlap::BufferAll)
    };
    let mut active = take_over(schedule.clone(), &mut active(schedule, 0), &[], 8_012);
    assert_eq!(drive(&mut active, 8_012), [4]);
    assert_eq!(
        (active.status().waiting, active.status().skipped),
        (1_999, 3)
    );
}

#[test]
fn a_tick_that_is_skipped_behind_a_throttled_one_is_saved_a_second_later() {
    let mut active = active(every(10_000), 500);
    for now in [10_000, 11_000] {
        active.step(at(now));
    }
    assert_eq!(active.take_unsaved().unwrap().accepted, [at(10_000)].into());
    for (now, is_saved) in [(20_000, false), (20_999, false), (21_000, true)] {
        active.step(at(now));
        assert_eq!(active.take_unsaved().is_some(), is_saved, "{now}");
    }
}
