//! A person cancels open runs.

use super::*;

#[test]
fn a_person_cancels_the_runs_that_began_up_to_a_time_and_no_later_one() {
    let mut active = active(pausing(), 500);
    assert_eq!(drive(&mut active, 1_000), [1_000]);
    active.update(cancel(pausing(), 1_000), at(1_100)).unwrap();
    let id = tick(1_000).record_id("a");
    assert_eq!(active.step(at(1_100)), [Action::Cancel(id)]);
    end(&mut active, 1_200, OutcomeKind::Cancelled);
    assert_eq!(drive(&mut active, 2_000), [2_000]);
    assert_eq!(active.status().results[0].message, "cancelled by mei");
    assert_eq!(active.step(at(2_100)), []);
}

#[test]
fn a_run_that_waits_for_its_retry_is_cancelled_too() {
    let mut schedule = every(1_000);
    (
        schedule.retry.limit,
        schedule.retry.initial_delay_ms,
        schedule.retry.max_delay_ms,
    ) = (3, 500, 500);
    let mut active = active(schedule.clone(), 500);
    drive(&mut active, 1_000);
    end(&mut active, 1_100, OutcomeKind::Failed);
    active.update(cancel(schedule, 1_200), at(1_200)).unwrap();
    assert_eq!(drive(&mut active, 1_700), NOTHING);
    assert!(active.status().results[0].is_cancelled() && open(&active).is_none());
}
