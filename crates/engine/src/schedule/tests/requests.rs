//! What a schedule remembers of triggers and backfills.

use super::*;
use crate::schedule::manual::is_not_requested;
use crate::schedule::state::backfill_name;

/// Returns a schedule with a trigger and a backfill, which both have the id `known`.
fn asked(accepted_at: i64) -> Schedule {
    let accepted_at = Some(at(accepted_at));
    let id = "known".to_owned();
    Schedule {
        triggers: vec![Trigger {
            accepted_at,
            id: id.clone(),
        }],
        backfills: vec![Backfill {
            accepted_at,
            id,
            from: at(0),
            to: at(3_000),
        }],
        ..every(1_000)
    }
}

fn backfill(id: &str, ms: i64) -> RunKey {
    RunKey::Backfill {
        tick: at(ms),
        id: id.to_owned(),
    }
}

#[test]
fn a_state_starts_only_requests_that_the_file_has_and_that_are_younger_than_itself() {
    let state = active(every(1_000), 5_000).state;
    for (id, accepted_at, is_wanted) in [
        ("known", 6_000, true),
        ("known", 4_000, false),
        ("other", 6_000, false),
    ] {
        for run in [RunKey::Trigger(id.to_owned()), backfill(id, 0)] {
            let is_refused = is_not_requested(&run, &asked(accepted_at), &state);
            assert_eq!(!is_refused, is_wanted, "{run:?} accepted at {accepted_at}");
        }
    }
}

#[test]
fn a_backfill_counts_its_finished_runs_and_their_successes() {
    let mut active = active(asked(6_000), 5_000);
    for (ms, verdict) in [
        (0, Verdict::Done),
        (1_000, Verdict::Failed),
        (2_000, Verdict::Done),
    ] {
        active.finish_manual_run(&backfill("known", ms), verdict);
    }
    let counts = &active.state.backfill_counts[0];
    assert_eq!((counts.finished, counts.done), (3, 2));
}

#[test]
fn a_finished_backfill_of_the_file_is_remembered_while_others_are_forgotten() {
    let mut active = active(asked(6_000), 5_000);
    active.mark_handled(backfill_name("known"));
    for number in 0..500 {
        active.mark_handled(backfill_name(&number.to_string()));
    }
    assert!(active.state.handled.contains(&backfill_name("known")));
    assert!(!active.state.handled.contains(&backfill_name("0")));
}

#[test]
fn a_period_includes_its_start_but_not_its_end() {
    let timetable = Timetable::new(&every(1_000)).unwrap();
    let ticks: Vec<_> = timetable.ticks(at(1_000), at(3_000)).take(5).collect();
    assert_eq!(ticks, [at(1_000), at(2_000)]);
}

#[test]
fn at_most_a_hundred_triggers_run_at_once() {
    let ids: Vec<_> = (100..=200).map(|id: u32| id.to_string()).collect();
    let ids: Vec<_> = ids.iter().map(String::as_str).collect();
    let mut active = active(triggers(every(60_000), &ids), 500);
    assert_eq!(claims(&mut active, 600).len(), 100);
    end(&mut active, 700, OutcomeKind::Done);
    assert_eq!(claims(&mut active, 700), ["200"]);
}

#[test]
fn a_claimed_trigger_is_not_repeated_by_a_leader_without_its_request_and_with_a_later_state() {
    let done = RunResult {
        nonce: "n".to_owned(),
        done: true,
        data: Data::new(&outcome(1, OutcomeKind::Done)),
    };
    for results in [vec![done], vec![]] {
        let run_key = RunKey::Trigger("once".to_owned());
        let record = Record {
            id: run_key.record_id("a"),
            attempt: 1,
            token: 1,
            seq: 1,
            nonce: "n".to_owned(),
            data: Data::new(&ClaimData::default()),
            results,
        };
        let records = [(run_key, record)].into();
        let (mut first, _) =
            ActiveSchedule::new(every(60_000), None, BTreeMap::new(), at(1)).unwrap();
        let state = first.take_unsaved().cloned();
        let (mut active, _) = ActiveSchedule::new(every(60_000), state, records, at(2)).unwrap();
        assert!(active.is_unsaved(), "the next leader must know it too");
        let mut requested = every(60_000);
        requested.triggers.push(Trigger {
            id: "once".to_owned(),
            accepted_at: None,
        });
        active.update(requested, at(3)).unwrap();
        assert_eq!(claims(&mut active, 3), [""; 0]);
    }
}
