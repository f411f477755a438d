//! A person repeats or dismisses failed ticks.

use super::*;

/// Returns a schedule whose tick at 60 s has failed.
fn failed(schedule: Schedule) -> ActiveSchedule {
    let mut active = active(schedule, 500);
    drive(&mut active, 60_000);
    end(&mut active, 60_000, OutcomeKind::Failed);
    drive(&mut active, 60_000);
    active
}

fn first_minute(id: &str) -> Vec<Backfill> {
    vec![Backfill {
        id: id.to_owned(),
        from: at(60_000),
        to: at(60_001),
        accepted_at: None,
    }]
}

fn repaired(schedule: Schedule) -> Schedule {
    Schedule {
        repairs: first_minute("fix"),
        ..schedule
    }
}

#[test]
fn a_repair_ends_a_pause_and_continues_the_failed_run_unless_its_target_is_a_queue() {
    let queue = json!({"queue": {
        "role": "queue", "prefix": "p", "queue": "q", "module": "m", "queueName": "q", "subdomain": "",
    }});
    for (target, key, attempt) in [
        (every(1).target, Some("1970-01-01T00:01:00Z"), 2),
        (serde_json::from_value(queue).unwrap(), None, 1),
    ] {
        let schedule = Schedule {
            target,
            pause_on_failure: true,
            ..every(60_000)
        };
        let mut active = failed(schedule.clone());
        assert!(active.status().paused);
        active.update(repaired(schedule), at(61_000)).unwrap();
        claims(&mut active, 61_000);
        let run = open(&active).unwrap();
        assert_eq!(run.repairs().map(String::as_str), key);
        assert_eq!(run.attempt().unwrap().number, attempt);
        assert!(!active.status().paused);
    }
}

#[test]
fn a_failed_backfill_of_a_failed_tick_is_the_run_that_a_repair_continues() {
    let mut active = failed(every(60_000));
    let backfilled = Schedule {
        backfills: first_minute("b"),
        ..every(60_000)
    };
    active.update(backfilled.clone(), at(61_000)).unwrap();
    claims(&mut active, 61_000);
    end(&mut active, 61_000, OutcomeKind::Failed);
    active.update(repaired(backfilled), at(61_000)).unwrap();
    claims(&mut active, 61_000);
    assert_eq!(
        open(&active).unwrap().repairs().unwrap(),
        "1970-01-01T00:01:00Z~b"
    );
}

#[test]
fn an_unclaimed_repair_is_dropped_only_if_another_run_has_done_its_tick() {
    for (done, is_claimed, is_dropped) in [
        (60_000, false, true),
        (60_000, true, false),
        (120_000, false, false),
    ] {
        let mut active = failed(every(60_000));
        active.update(repaired(every(60_000)), at(61_000)).unwrap();
        if is_claimed {
            claims(&mut active, 61_000);
        } else {
            active.step(at(61_000));
        }
        active.update_failed_ticks(&FinishedRun::done(at(done)), IfCancelled::Ignore);
        assert_eq!(open(&active).is_none(), is_dropped, "{done} {is_claimed}");
    }
}

#[test]
fn a_dismissal_keeps_the_ticks_that_have_failed_after_it() {
    let dismissed = |ms| Schedule {
        dismiss: Some(at(ms)),
        ..every(60_000)
    };
    for (ms, listed, updated) in [(59_999, 1, Some(at(60_000))), (60_000, 0, None)] {
        let mut active = failed(every(60_000));
        active.update(dismissed(ms), at(61_000)).unwrap();
        drive(&mut active, 61_000);
        let list = active.status().failed_ticks;
        assert_eq!((list.count(), list.updated), (listed, updated));
    }

    let list = failed(dismissed(400)).status().failed_ticks;
    assert_eq!(list.count(), 1, "the dismissal found no list");
}

#[test]
fn the_list_holds_32_ranges_and_counts_the_older_ticks() {
    let mut active = active(every(1_000), 500);
    for second in 1..=68 {
        let kind = if second % 2 == 0 {
            OutcomeKind::Failed
        } else {
            OutcomeKind::Done
        };
        drive(&mut active, second * 1_000);
        end(&mut active, second * 1_000, kind);
        drive(&mut active, second * 1_000);
    }
    let list = active.status().failed_ticks;
    assert_eq!((list.ranges.len(), list.unlisted), (32, 2));
    assert_eq!(list.ranges[0].first, at(6_000));
}
