//! A failure pauses a schedule, and one that is stored as disabled stays so.

use super::*;
use crate::schedule::pause::digest;

#[test]
fn a_schedule_that_is_stored_as_disabled_stays_so_until_an_edit() {
    let mut former = active(every(1_000), 500);
    former.set_stops(StopReasons {
        paused: false,
        disabled: true,
    });
    let mut active = take_over(every(1_000), &mut former, &[], 1_100);
    assert_eq!(drive(&mut active, 1_100), NOTHING);
    assert!(active.stops().disabled && active.wake().is_none());
    active.update(every(1_000), at(5_500)).unwrap();
    assert!(active.stops().disabled, "the same text is no edit");
    active
        .update(
            Schedule {
                timeout_ms: 2_000,
                ..every(1_000)
            },
            at(5_500),
        )
        .unwrap();
    assert_eq!(drive(&mut active, 6_000), [6_000]);
}

#[test]
fn a_failure_pauses_until_an_edit_or_a_trigger() {
    let mut active = active(pausing(), 500);
    assert_eq!(drive(&mut active, 1_000), [1_000]);
    end(&mut active, 1_100, OutcomeKind::Failed);
    assert_eq!(drive(&mut active, 1_100), NOTHING);
    assert!(active.stops().paused && active.status().paused && active.wake().is_none());
    let mut active = take_over(pausing(), &mut active, &[], 5_500);
    assert_eq!(drive(&mut active, 5_500), NOTHING, "for another leader too");
    assert!(active.stops().paused);
    active
        .update(
            Schedule {
                timeout_ms: 900,
                ..pausing()
            },
            at(5_600),
        )
        .unwrap();
    assert!(!active.stops().paused);
    assert_eq!(
        drive(&mut active, 6_000),
        [6_000],
        "and what fell due meanwhile is not caught up"
    );
    assert_eq!(
        drive(&mut active, 6_900),
        NOTHING,
        "without a result it pauses too"
    );
    assert!(active.stops().paused);

    let triggered = Schedule {
        timeout_ms: 900,
        ..triggers(pausing(), &["x"])
    };
    active.update(triggered, at(8_500)).unwrap();
    assert!(active.stops().paused, "a trigger is no edit");
    assert_eq!(claims(&mut active, 8_500), ["x"]);
    assert!(!active.stops().paused);
    assert_eq!(drive(&mut active, 9_000), [9_000]);
}

#[test]
fn to_be_cancelled_is_no_failure_that_pauses() {
    let mut active = active(
        Schedule {
            pause_on_failure: true,
            ..with(Overlap::CancelOther)
        },
        500,
    );
    drive(&mut active, 1_000);
    drive(&mut active, 2_000);
    end(&mut active, 2_100, OutcomeKind::Cancelled);
    assert_eq!(drive(&mut active, 2_100), [2_000]);
    assert!(!active.stops().paused);
}

#[test]
fn fields_that_0_6_0_lacks_do_not_change_the_digest() {
    let mut schedule = json!(cancel(pausing(), 1));
    schedule["description"] = json!("Sales of yesterday");
    schedule["target"]["http"]["headers"] = json!([{"name": "Host", "value": "shop"}]);
    assert_eq!(
        digest(&serde_json::from_value(schedule).unwrap()),
        digest(&pausing())
    );
}
