//! Long jobs meet deploys, full pods and repairs.

use cabloy_diagnosis::schedule_state::Health;
use cabloy_model::enums::OnInterrupt;
use cabloy_model::files::agent_config::Schedule;
use cabloy_model::request::Backfill;

use super::*;
use crate::any_pod::Message;

fn period(id: &str, from: i64, to: i64) -> Backfill {
    Backfill {
        id: id.to_owned(),
        from: at(from),
        to: at(to),
        accepted_at: None,
    }
}

#[test]
fn a_repair_runs_the_failed_and_missed_ticks_with_their_keys() {
    let mut term = hourly(|_| {});
    for (hour, kind) in [
        (1, OutcomeKind::Failed),
        (2, OutcomeKind::Done),
        (6, OutcomeKind::Done),
    ] {
        term.pass(hour * HOUR);
        term.answer(kind);
    }
    term.edit(|file| {
        file.schedules[0]
            .backfills
            .push(period("one", 4 * HOUR, 5 * HOUR));
    });
    term.answer(OutcomeKind::Done);
    let mut term = term.successor(term.now + 1);
    term.edit(|file| file.schedules[0].repairs.push(period("fix", 0, 7 * HOUR)));
    let runs =
        [OutcomeKind::Failed, OutcomeKind::Done, OutcomeKind::Done].map(|kind| term.answer(kind));
    assert_eq!(runs, ["01:00:00Z#2", "03:00:00Z#1", "05:00:00Z#1"]);
    assert_eq!((term.calls.len(), term.health()), (0, vec![Health::Failed]));
    term.edit(|file| file.schedules[0].repairs.push(period("again", 0, 7 * HOUR)));
    assert_eq!(term.answer(OutcomeKind::Done), "01:00:00Z#3");
    assert_eq!((term.calls.len(), term.health()), (0, vec![Health::Ok]));
}

#[test]
fn the_last_day_of_a_backfill_hides_no_failed_one() {
    let mut term = hourly(|file| {
        file.schedules[0]
            .backfills
            .push(period("b", HOUR, 3 * HOUR));
    });
    term.answer(OutcomeKind::Failed);
    term.answer(OutcomeKind::Done);
    assert_eq!(term.health(), [Health::Failed]);
    term.edit(|file| file.schedules[0].repairs.push(period("fix", 0, 3 * HOUR)));
    assert_eq!(term.answer(OutcomeKind::Done), "01:00:00Z~b#2");
    assert_eq!(term.health(), [Health::Ok]);
}

#[test]
fn an_interrupted_run_is_repeated_three_times_and_only_on_request() {
    for (policy, attempts) in [(OnInterrupt::Fail, 1), (OnInterrupt::Retry, 4)] {
        let mut term = hourly(|file| file.schedules[0].on_interrupt = policy);
        term.pass(HOUR);
        for _ in 0..attempts {
            assert_eq!(term.calls.len(), 1);
            let now = term.now + 1_000;
            term = term.successor(now);
            term.edit(|file| _ = file.ended.insert("u".to_owned(), at(now)));
        }
        assert_eq!(
            (term.calls.len(), term.health()),
            (0, vec![Health::Unknown])
        );
    }
}

#[test]
fn an_outdated_leader_steps_down_before_it_makes_a_retry() {
    let mut term = hourly(|file| {
        file.schedules[0].on_interrupt = OnInterrupt::Retry;
        file.revisions.get_mut("h").unwrap().outdated = true;
    });
    term.pass(HOUR);
    let mut term = term.successor(HOUR + 1_000);
    term.pass(HOUR + 30_000);
    term.edit(|file| _ = file.ended.insert("u".to_owned(), at(HOUR)));
    assert!(term.calls.is_empty() && term.updates.contains(&EngineUpdate::NewerPodWanted));
    assert_eq!(
        term.successor(HOUR + 30_200).calls.len(),
        1,
        "no newer pod was ready"
    );
}

#[test]
fn a_retry_goes_to_a_delegate_of_the_newest_revision() {
    let mut term = on_workers();
    let delegates = [("b", "old"), ("c", "h"), ("d", "old")];
    term.with_delegates(&delegates);
    term.edit(|file| _ = file.ended.insert("a".to_owned(), at(HOUR)));
    assert!(matches!(&term.with_delegates(&delegates)[0], (to, Message::Start(_)) if to == "c"));
}

#[test]
fn a_lost_start_is_checked_after_its_schedule_was_removed() {
    let mut term = on_workers();
    term.edit(|file| file.schedules.clear());
    assert!(matches!(
        term.with_delegates(&[])[..],
        [(_, Message::Check { .. })]
    ));
}

#[test]
fn shards_leave_capacity_raise_no_alarm_and_stay_accepted() {
    let mut term = hourly(|file| {
        let whole = file.schedules[0].clone();
        file.schedules[0].every_ms = Some(3_660_000);
        file.schedules.extend((0..4).map(|index| Schedule {
            name: format!("s.{index}of4"),
            ..whole.clone()
        }));
        file.app.max_concurrent_calls = 4;
    });
    term.pass(HOUR);
    assert_eq!(term.calls.len(), 3);
    term.pass(HOUR + 60_000);
    assert_eq!(
        (&*term.calls[3].name, term.health()),
        ("a", vec![Health::Running; 5])
    );
    assert_eq!(&*term.successor(HOUR + 600_000).calls[0].name, "s.3of4");
}

#[test]
fn a_shard_may_take_the_last_slot_if_no_other_shard_runs() {
    let mut term = hourly(|file| {
        let whole = file.schedules[0].clone();
        let named = |name: &str| Schedule {
            name: name.to_owned(),
            ..whole.clone()
        };
        file.schedules = ["a", "s.0of2", "s.1of2"].map(named).into();
        file.app.max_concurrent_calls = 2;
    });
    term.pass(HOUR);
    assert_eq!(term.called(), ["a", "s.0of2"]);
    term.answer(OutcomeKind::Done);
    assert_eq!(term.called(), ["a", "s.1of2"]);
}

#[test]
fn the_status_has_the_longest_success_of_a_week_also_under_the_next_leader() {
    let mut term = hourly(|_| {});
    for (hour, seconds, kind, expected) in [
        (1, 1, OutcomeKind::Done, None),
        (2, 90, OutcomeKind::Done, Some(90)),
        (3, 20, OutcomeKind::Done, Some(90)),
        (4, 900, OutcomeKind::Rejected, Some(90)),
        (200, 20, OutcomeKind::Done, Some(20)),
    ] {
        term.pass(hour * HOUR);
        term.pass(hour * HOUR + seconds * 1_000);
        term.answer(kind);
        assert_eq!(term.status().longest_run_seconds, expected, "{hour}");
    }
    let next = term.successor(term.now + 1_000);
    assert_eq!(next.status().longest_run_seconds, Some(20));
}
