//! What the status says about a run that has not succeeded yet.

use super::*;

fn retried() -> ActiveSchedule {
    let retry = Retry {
        limit: 1,
        initial_delay_ms: 2_000,
        factor: 1.0,
        max_delay_ms: 2_000,
    };
    active(
        Schedule {
            retry,
            ..every(60_000)
        },
        500,
    )
}

#[test]
fn the_status_follows_a_retry() {
    let mut active = retried();
    drive(&mut active, 60_000);
    assert_eq!(active.status().retry, None);

    end(&mut active, 60_000, OutcomeKind::Failed);
    let status = active.status();
    let waits = "attempt 1: R: m; the next one is at 1970-01-01T00:01:02Z";
    assert_eq!(
        (status.retry.as_deref(), status.delayed),
        (Some(waits), None)
    );
    let local = active
        .status()
        .retry
        .unwrap()
        .sentence_with(|_| "08:01".into());
    assert_eq!(local, "attempt 1: R: m; the next one is at 08:01");

    drive(&mut active, 62_000);
    assert_eq!(active.status().retry.as_deref(), Some("attempt 2 runs"));
}

#[test]
fn a_tick_that_has_not_reached_the_app_is_delayed_with_the_cause() {
    let mut active = retried();
    drive(&mut active, 60_000);
    end(&mut active, 60_000, OutcomeKind::NotStarted);
    let delayed = active.status().delayed.unwrap();
    assert_eq!((delayed.due, &*delayed.cause), (at(60_000), "m"));
}

#[test]
fn the_status_names_the_finished_requests() {
    let mut active = active(triggers(every(60_000), &["x", "y"]), 500);
    claims(&mut active, 600);
    end(&mut active, 700, OutcomeKind::Failed);
    claims(&mut active, 700);
    assert_eq!(active.status().requests.unwrap().finished_triggers, ["x"]);
}
