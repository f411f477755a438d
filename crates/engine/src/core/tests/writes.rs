//! Tests of how writes are collected, and of how a saved state records a success.

use std::assert_matches;

use super::*;

/// Returns a term whose `count` schedules have been called at 1,000 ms.
fn calling(count: usize) -> Term {
    let mut file = Arc::unwrap_or_clone(file(&[]));
    let named = |index| Schedule {
        name: format!("s{index:03}"),
        ..file.schedules[0].clone()
    };
    file.schedules = (0..count).map(named).collect();
    file.app.max_concurrent_calls = 1_000;
    let mut term = Term::start(Arc::new(file), Records::new(), 500);
    term.step(Event::GateOpen);
    term.take();
    term.wake(1_000);
    term.take();
    assert_eq!(term.calls.len(), count);
    term.calls.sort_by(|a, b| a.id.cmp(&b.id));
    term
}

impl Term {
    fn succeed(&mut self, call: usize, now: i64) {
        self.now = now;
        let CallRequest { id, attempt, .. } = self.calls[call].clone();
        let outcome = Outcome {
            kind: OutcomeKind::Done,
            ..Outcome::not_started(at(now))
        };
        self.step(Event::CallSucceeded(Box::new(Success {
            id,
            attempt,
            outcome,
        })));
    }

    /// Returns the schedules whose success is recorded by nonce.
    fn recorded_by_nonce(&self) -> Vec<&str> {
        self.others
            .iter()
            .filter_map(|action| match action {
                Action::RecordSuccess(success) => RecordId::schedule_of_run(&success.id),
                _ => None,
            })
            .collect::<BTreeSet<_>>()
            .into_iter()
            .collect()
    }
}

#[test]
fn a_saved_state_records_a_success_for_the_next_leader() {
    let mut term = calling(1);
    term.succeed(0, 1_001);
    assert_eq!(
        term.written(),
        ["m/s000"],
        "a lone success waits for nothing"
    );
    let is_saved = |term: &Term| {
        term.updates
            .iter()
            .any(|update| matches!(update, EngineUpdate::SuccessSaved(_)))
    };
    assert!(!is_saved(&term));
    term.take();
    term.step(Event::StopClaiming);
    assert!(is_saved(&term) && term.recorded_by_nonce().is_empty());

    let run = term.calls[0].id.clone();
    assert_matches!(term.records[&run].results[..], []);
    let mut next = Term::start(Arc::clone(&term.core.file), term.records, 1_100);
    next.step(Event::GateOpen);
    let status = next.core.schedules().next().unwrap();
    assert_eq!((status.done, status.running), (1, None));
    assert_eq!(next.others, [Action::DeleteRecords(vec![run])]);
}

#[test]
fn a_success_that_no_saved_state_will_cover_is_recorded_by_nonce() {
    // The first state is on its way, and the second waits.
    let unsaved = || {
        let mut term = calling(3);
        term.succeed(0, 1_001);
        term.succeed(1, 1_002);
        assert_matches!(term.recorded_by_nonce()[..], []);
        term
    };
    let mut term = unsaved();
    term.step(Event::StopClaiming);
    assert_eq!(term.recorded_by_nonce(), ["s000", "s001"]);
    term.succeed(2, 1_003);
    assert_eq!(term.recorded_by_nonce(), ["s000", "s001", "s002"]);

    let mut term = unsaved();
    term.lose();
    assert_eq!(term.recorded_by_nonce(), ["s000"]);

    let mut term = unsaved();
    term.may_claim = false;
    term.succeed(2, 1_003);
    assert_eq!(term.recorded_by_nonce(), ["s002"]);

    let mut term = unsaved();
    let mut fewer = AgentFile::clone(&term.core.file);
    fewer.schedules.truncate(1);
    term.step(Event::Files(Arc::new(fewer)));
    term.succeed(2, 1_003);
    assert_eq!(term.recorded_by_nonce(), ["s001", "s002"]);
}

#[test]
fn states_wait_until_25_ms_have_passed_or_100_are_unsaved() {
    let mut term = calling(103);
    term.succeed(0, 1_001);
    term.take();
    term.succeed(1, 1_002);
    term.succeed(2, 1_025);
    assert_eq!(
        (term.written().len(), term.core.wake()),
        (0, Some(at(1_026)))
    );
    term.wake(1_026);
    assert_eq!(term.written().len(), 2);
    term.take();
    (3..102).for_each(|call| term.succeed(call, 1_027));
    assert_matches!(term.written()[..], []);
    term.succeed(102, 1_027);
    assert_eq!(term.written().len(), 100);
}

#[test]
fn a_clock_that_is_set_back_delays_no_save() {
    let mut term = calling(2);
    term.succeed(0, 1_001);
    term.take();
    term.succeed(1, 900);
    assert_eq!(term.written(), ["m/s001"]);
}

#[test]
fn claims_wait_for_the_round_before_them_but_only_for_5_ms() {
    for is_answered in [true, false] {
        let mut file = Arc::unwrap_or_clone(file(&[]));
        let later = |every| Schedule {
            name: format!("s{every}"),
            every_ms: Some(every),
            ..file.schedules[0].clone()
        };
        file.schedules = [1_000, 1_001, 1_002].map(later).into();
        let mut term = Term::start(Arc::new(file), Records::new(), 500);
        term.step(Event::GateOpen);
        term.take();
        (1_000..1_005).for_each(|now| term.wake(now));
        assert_eq!(
            (term.written().len(), term.core.wake()),
            (1, Some(at(1_005)))
        );
        let (op, _) = term.puts.remove(0);
        if is_answered {
            term.step(Event::Put {
                op,
                results: vec![Ok(())],
            });
        } else {
            term.wake(1_005);
        }
        assert_eq!((term.puts.len(), term.written().len()), (1, 2));
    }
}

#[test]
fn a_save_has_at_most_128_states_and_the_others_follow_in_turn() {
    let mut term = calling(300);
    (0..300).for_each(|call| term.succeed(call, 1_100));
    let mut saves = Vec::new();
    while let Some((op, puts)) = term.puts.pop() {
        saves.push((puts[0].id.clone(), puts.len()));
        term.now += 25;
        term.step(Event::Put {
            op,
            results: vec![Ok(()); puts.len()],
        });
    }
    let expected = [
        ("m/s000", 1),
        ("m/s001", 128),
        ("m/s129", 128),
        ("m/s257", 43),
    ];
    assert_eq!(saves, expected.map(|(id, count)| (id.to_owned(), count)));
}

#[test]
fn ticks_that_are_skipped_while_throttled_are_saved_within_a_second() {
    let mut file = Arc::unwrap_or_clone(file(&[]));
    file.schedules[0].every_ms = Some(300);
    file.schedules.push(Schedule {
        name: "b".to_owned(),
        ..file.schedules[0].clone()
    });
    file.app.max_concurrent_calls = 1;
    let mut term = Term::start(Arc::new(file), Records::new(), 500);
    term.step(Event::GateOpen);
    let mut saved = Vec::new();
    for now in (500..=2_000).step_by(50) {
        term.take();
        term.wake(now);
        let states = term
            .written()
            .into_iter()
            .filter_map(|id| id.strip_prefix("m/"));
        saved.extend(states.map(|name| format!("{name} {now}")));
    }
    // The call of `a` takes all capacity, so its skipped ticks are saved at once. The tick of `b` has waited since 600.
    assert_eq!(saved, ["a 900", "a 1200", "a 1500", "b 1600", "a 1800"]);
}

#[test]
fn only_a_success_of_the_leaders_own_call_for_a_schedule_is_saved_with_the_state() {
    let own = calling(1).calls.remove(0);
    assert!(own.is_saved_with_state(OutcomeKind::Done));
    assert!(!own.is_saved_with_state(OutcomeKind::Failed));

    let of_task = CallRequest {
        kind: Kind::Startup,
        ..own.clone()
    };
    let mut of_delegate = own;
    of_delegate.attempt.nonce = any_pod::nonce("delegate", 1, "x");
    for call in [of_task, of_delegate] {
        assert!(!call.is_saved_with_state(OutcomeKind::Done), "{call:?}");
    }
}

#[test]
fn a_save_that_fails_is_repeated_unless_its_schedule_was_removed() {
    let mut term = calling(2);
    term.succeed(0, 1_001);
    term.lose();
    term.wake(1_026);
    assert_eq!(term.written(), ["m/s000"]);

    let mut fewer = AgentFile::clone(&term.core.file);
    fewer.schedules.remove(0);
    term.step(Event::Files(Arc::new(fewer)));
    term.lose();
    term.wake(1_100);
    assert_eq!(term.written(), [""; 0]);
}

#[test]
fn the_waiting_state_of_a_removed_schedule_is_not_saved() {
    let mut term = calling(3);
    for call in 0..3 {
        term.succeed(call, 1_001);
    }
    term.edit(|file| _ = file.schedules.remove(1));
    term.wake(1_026);
    assert_eq!(term.written(), ["m/s002"]);
}

#[test]
fn a_second_report_of_a_finished_call_changes_nothing() {
    let mut term = calling(1);
    term.succeed(0, 1_001);
    term.end(&term.calls[0].clone(), OutcomeKind::Failed);
    assert_eq!((term.status().done, term.status().failed), (1, 0));
}
