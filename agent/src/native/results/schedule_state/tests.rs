use cabloy_diagnosis::schedule_state::{Health, ScheduleHealth, evaluate_report};

use super::*;

fn at(second: i64) -> Timestamp {
    Timestamp::from_second(second).unwrap()
}

fn finish(record: &mut ScheduleRecord, tenant: &str, outcome: JobOutcome, second: i64) {
    record.finish(
        NativeJob {
            tenant: tenant.into(),
            tick: Some(at(second)),
            ..NativeJob::default()
        },
        outcome,
        at(second),
        &Observed::default(),
    );
}

/// Evaluates the record as a new leader does.
fn evaluated(record: &mut ScheduleRecord, now: i64, next: i64) -> ScheduleHealth {
    *record = serde_json::from_value(serde_json::json!(record)).unwrap();
    let observed = Observed {
        tenants: ["", "acme"].map(|tenant| (tenant.into(), None)).into(),
        next: Some(at(next)),
        ..Observed::default()
    };
    record.observe(&observed, at(now));
    evaluate_report(&record.status(&observed, at(now)), at(now))
}

#[test]
fn the_record_that_a_release_has_stored_opens_whole() {
    cabloy_testkit::release::assert_bad_days_open::<ScheduleRecord>("nativeSchedule");
}

#[test]
fn a_record_starts_a_manual_run_once_and_none_that_is_older_than_itself() {
    let mut record = ScheduleRecord::new("app/shop.bill", 1, at(10));
    assert!(!record.is_pending_trigger("before-the-record", at(9)));
    assert!(record.is_pending_trigger("once", at(10)));
    record.start_manual("once", at(10), [String::new()].into(), at(11));
    assert!(!record.is_pending_trigger("once", at(10)));
}

#[test]
fn a_success_of_one_tenant_hides_no_failure_of_another() {
    let mut record = ScheduleRecord::new("app/shop.bill", 2, at(0));
    finish(&mut record, "acme", JobOutcome::Failed("no ink".into()), 10);
    assert!(
        evaluated(&mut record, 11, 500)
            .message
            .ends_with("1 of 2 tenants failed (acme): no ink")
    );
    evaluated(&mut record, 100, 500);
    finish(&mut record, "", JobOutcome::Done, 500);
    assert_eq!(evaluated(&mut record, 600, 900).health, Health::Failed);
    finish(&mut record, "acme", JobOutcome::Done, 900);
    finish(&mut record, "", JobOutcome::Done, 900);
    assert_eq!(evaluated(&mut record, 901, 2_000).health, Health::Ok);
}

#[test]
fn neither_silence_nor_a_skipped_tick_is_a_success() {
    for (outcome, health) in [
        (None, Health::Unknown),
        (Some(JobOutcome::Skipped), Health::Failed),
        (Some(JobOutcome::NotWanted), Health::NotRunYet),
    ] {
        let mut record = ScheduleRecord::new("app/shop.bill", 2, at(0));
        evaluated(&mut record, 0, 100);
        if let Some(outcome) = outcome {
            finish(&mut record, "", outcome, 100);
        }
        assert_eq!(evaluated(&mut record, 200, 900).health, health);
    }
}

#[test]
fn a_schedule_is_suspended_only_while_no_pod_runs_it() {
    let mut record = ScheduleRecord::new("app/shop.bill", 2, at(0));
    for (suspension, is_suspended) in [
        (Suspension::Requested, false),
        (Suspension::Acknowledged, true),
        (Suspension::Requested, true),
    ] {
        record.apply_requests(None, suspension, at(1));
        assert_eq!(
            evaluated(&mut record, 1, 5).health == Health::Suspended,
            is_suspended
        );
    }
    finish(&mut record, "", JobOutcome::Done, 5);
    assert_ne!(evaluated(&mut record, 6, 10).health, Health::Suspended);
}

/// Returns an observation of two tenants, each with its first and its next tick.
fn two_tenants(timetable: Option<NativeTimetable>, ticks: [(i64, i64); 2]) -> Observed {
    let ticks = ticks.map(|(first, next)| TenantTicks {
        first: at(first),
        next: at(next),
    });
    Observed {
        timetable,
        next: ticks.iter().map(|ticks| ticks.next).min(),
        tenants: ["", "acme"]
            .map(String::from)
            .into_iter()
            .zip(ticks.map(Some))
            .collect(),
        ..Observed::default()
    }
}

/// Finishes these jobs at their ticks, and returns the messages of all results at second `now`, newest first.
fn results(observed: &Observed, jobs: &[(&str, i64, JobOutcome)], now: i64) -> Vec<String> {
    let mut record = ScheduleRecord::new("app/shop.bill", 2, at(0));
    record.status.timetable.clone_from(&observed.timetable);
    for (tenant, second, outcome) in jobs {
        let job = NativeJob {
            tenant: (*tenant).into(),
            tick: Some(at(*second)),
            ..NativeJob::default()
        };
        record.finish(job, outcome.clone(), at(*second), observed);
        record = serde_json::from_value(serde_json::json!(record)).unwrap();
    }
    record.observe(observed, at(now));
    record
        .status
        .results
        .iter()
        .map(|run| {
            format!("{:?} {}", run.verdict, run.message.as_str())
                .trim()
                .to_owned()
        })
        .collect()
}

const LACKS_DEFAULT: &str = "Unknown 1 of 2 tenants have no result (default)";

#[test]
fn a_run_that_lacks_a_tenant_is_not_ok_and_names_it() {
    let observed = two_tenants(None, [(1_000, 9_000), (1_000, 9_000)]);
    let jobs = [("acme", 1_000, JobOutcome::Done)];
    assert_eq!(results(&observed, &jobs, 1_030), [""; 0]);
    assert_eq!(results(&observed, &jobs, 1_100), [LACKS_DEFAULT]);
}

#[test]
fn a_run_stays_open_while_the_job_of_a_tenant_waits() {
    let observed = two_tenants(None, [(1_000, 1_000), (1_000, 9_000)]);
    let jobs = [("acme", 1_000, JobOutcome::Done)];
    assert_eq!(results(&observed, &jobs, 2_000), [""; 0]);
}

#[test]
fn a_tenant_that_was_not_due_is_not_missed() {
    let done = ("acme", 1_000, JobOutcome::Done);
    let is_new = two_tenants(None, [(9_000, 9_000), (1_000, 9_000)]);
    assert_eq!(
        results(&is_new, std::slice::from_ref(&done), 1_100),
        ["Done"]
    );

    let both = two_tenants(None, [(1_000, 9_000), (1_000, 9_000)]);
    let not_wanted = ("", 1_000, JobOutcome::NotWanted);
    assert_eq!(
        results(&both, &[not_wanted.clone(), done.clone()], 1_100),
        ["Done"]
    );
    assert_eq!(results(&both, &[done, not_wanted], 1_100), ["Done"]);
}

#[test]
fn tenants_share_a_run_only_if_their_intervals_start_together() {
    let every = Some(NativeTimetable::Every(8_000_000));
    for (first, expected) in [(995, LACKS_DEFAULT), (1_005, LACKS_DEFAULT), (500, "Done")] {
        let observed = two_tenants(every.clone(), [(first, first + 8_000), (1_000, 9_000)]);
        let jobs = [("acme", 1_000, JobOutcome::Done)];
        assert_eq!(results(&observed, &jobs, 1_100), [expected], "{first}");
    }
}

#[test]
fn a_frequent_schedule_waits_for_a_slow_tenant() {
    let mut observed = two_tenants(None, [(1_000, 1_100), (1_000, 1_100)]);
    let done = |tenant, second| (tenant, second, JobOutcome::Done);
    let late = [done("acme", 1_000), done("acme", 1_070), done("", 1_000)];
    assert_eq!(results(&observed, &late, 1_080), ["Done"]);
    assert_eq!(results(&observed, &late[..2], 1_080), [LACKS_DEFAULT]);
    observed.active.push(NativeJob::default());
    assert_eq!(results(&observed, &late[..2], 1_080), [""; 0]);
}

#[test]
fn a_late_result_does_not_miss_the_tenants_that_were_in_time() {
    let observed = two_tenants(None, [(1_000, 9_000), (1_000, 9_000)]);
    let mut record = ScheduleRecord::new("app/shop.bill", 2, at(0));
    for (tenant, end) in [("acme", 1_000), ("", 1_300)] {
        let job = NativeJob {
            tenant: tenant.into(),
            tick: Some(at(1_000)),
            ..NativeJob::default()
        };
        record.finish(job, JobOutcome::Done, at(end), &observed);
        record.observe(&observed, at(end + 100));
    }
    let verdicts = record.status.results.iter().map(|run| run.verdict);
    assert_eq!(
        verdicts.collect::<Vec<_>>(),
        [Verdict::Done, Verdict::Unknown]
    );
}

#[test]
fn after_a_return_to_a_server_only_a_tick_since_the_move_needs_a_result() {
    for (move_start, health) in [(150, Health::NotRunYet), (50, Health::Unknown)] {
        let mut record = ScheduleRecord::new("app/shop.bill", 2, at(0));
        evaluated(&mut record, 0, 100);
        record.forget_tick_before(at(move_start));
        assert_eq!(evaluated(&mut record, 200, 900).health, health);
    }
}

#[test]
fn after_a_return_to_a_server_a_run_from_before_the_move_misses_no_tenant() {
    let observed = two_tenants(None, [(1_000, 9_000), (1_000, 9_000)]);
    for (move_start, verdict) in [(2_000, Verdict::Done), (500, Verdict::Unknown)] {
        let mut record = ScheduleRecord::new("app/shop.bill", 2, at(0));
        let job = NativeJob {
            tick: Some(at(1_000)),
            ..NativeJob::default()
        };
        record.finish(job, JobOutcome::Done, at(1_000), &observed);
        record.forget_tick_before(at(move_start));
        record.observe(&observed, at(2_100));
        assert_eq!(record.status.results[0].verdict, verdict);
    }
}

/// Returns a new server on which only the default tenant has started.
fn half_moved() -> Observed {
    Observed {
        tenants: [(String::new(), None)].into(),
        is_moving: true,
        ..Observed::default()
    }
}

fn verdicts(record: &ScheduleRecord) -> Vec<Verdict> {
    let results = record.status.results.iter();
    results.map(|result| result.verdict).collect()
}

#[test]
fn a_merge_continues_the_newer_record_with_the_results_of_both() {
    let mut older = ScheduleRecord::new("app/shop.bill", 1, at(0));
    finish(&mut older, "", JobOutcome::Failed("no ink".into()), 10);
    older.observe(&half_moved(), at(11));
    let mut newer = ScheduleRecord::new("app/shop.bill", 1, at(15));
    finish(&mut newer, "", JobOutcome::Done, 20);
    newer.observe(&half_moved(), at(21));

    for (mut record, other) in [(older.clone(), &newer), (newer.clone(), &older)] {
        record.merge(other.clone());
        record.merge(other.clone());
        assert_eq!(verdicts(&record), [Verdict::Done, Verdict::Failed]);
        assert_eq!((record.status.done, record.status.failed), (1, 1));
        assert_eq!((record.status.created, record.failing.len()), (at(15), 0));
    }
}

#[test]
fn a_manual_run_that_has_started_on_the_old_server_does_not_start_again() {
    let mut record = ScheduleRecord::new("app/shop.bill", 1, at(0));
    let mut old = record.clone();
    old.start_manual("once", at(10), [String::new()].into(), at(11));
    record.merge(old);
    assert!(!record.is_pending_trigger("once", at(10)));
}

#[test]
fn a_finished_manual_run_does_not_start_again_for_a_leader_with_older_files() {
    let mut record = ScheduleRecord::new("app/shop.bill", 1, at(0));
    for accepted in 1..=9 {
        record.start_manual("again", at(accepted), BTreeSet::new(), at(10));
    }
    record.observe(&half_moved(), at(11));
    record.apply_requests(None, Suspension::NotRequested, at(12));
    evaluated(&mut record, 13, 500);

    let pending = [1, 2, 9, 20].map(|accepted| record.is_pending_trigger("again", at(accepted)));
    assert_eq!(pending, [true, false, false, true]);
}

#[test]
fn an_earlier_result_from_the_other_server_does_not_become_the_last_one() {
    let mut record = ScheduleRecord::new("app/shop.bill", 1, at(0));
    let failed = JobOutcome::Failed("no ink".into());
    for (outcome, second) in [(JobOutcome::Done, 20), (failed, 30), (JobOutcome::Done, 10)] {
        finish(&mut record, "", outcome, second);
        record.observe(&half_moved(), at(31));
    }
    assert_eq!(verdicts(&record)[0], Verdict::Failed);
    assert_eq!(record.status.last_success, Some(at(20)));
}

#[test]
fn a_tenant_that_has_not_started_on_the_new_server_still_counts() {
    let mut record = ScheduleRecord::new("app/shop.bill", 2, at(0));
    record.start_manual("once", at(4), ["acme".to_owned()].into(), at(5));
    finish(&mut record, "acme", JobOutcome::Failed("no ink".into()), 10);
    finish(&mut record, "", JobOutcome::Done, 10);
    record.observe(&half_moved(), at(11));
    assert_eq!(verdicts(&record), [Verdict::Failed]);
    let message = &record.status.results[0].message;
    assert_eq!(message, "1 of 2 tenants failed (acme): no ink");
    assert!(record.finished_triggers.is_empty());
}
