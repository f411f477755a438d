//! Ticks that were due in an outage: their order, and those of a schedule that was edited meanwhile.

use std::assert_matches;

use cabloy_model::files::agent_config::Resource;

use super::*;

const MINUTE: i64 = 60_000;

/// End of the outage. It is one minute before the tick of `report`.
const BACK: i64 = 4 * HOUR - MINUTE;

impl Term {
    /// Returns the next term, on masters that have kept their data.
    fn intact_successor(&self, now: i64) -> Self {
        let mut next = Self::start(self.core.file.clone(), self.records.clone(), now);
        next.core.config.intact_since = Some(at(0));
        next.step(Event::GateOpen);
        next.pass(now + 100);
        next
    }

    fn status_of(&self, name: &str) -> ScheduleStatus {
        let mut all = self.core.schedules();
        all.find(|status| status.name == name).unwrap()
    }
}

/// Returns the first term after an outage in which `close` was due at 01:00, `count` at 02:00, and `open` and `greet`
/// at 03:00.
fn after_outage() -> Term {
    let before = hourly(|file| {
        let daily = |(name, hour): (&str, u8)| Schedule {
            name: name.to_owned(),
            cron: Some(format!("0 {hour} * * *")),
            every_ms: None,
            runs_latest: true,
            ..file.schedules[0].clone()
        };
        let hours = [
            ("open", 3),
            ("greet", 3),
            ("count", 2),
            ("close", 1),
            ("report", 4),
        ];
        file.schedules = hours.map(daily).into();
        file.resource = Some(Resource {
            uid: "u".to_owned(),
            since: at(0),
            has_predecessor: false,
        });
    });
    before.intact_successor(BACK)
}

#[test]
fn late_ticks_start_oldest_first_each_after_the_one_before_whatever_its_result() {
    let mut term = after_outage();
    assert_eq!(term.called(), ["close"]);
    let wait = term.status_of("open").retry.unwrap();
    assert!(wait.contains("the older one of close"), "{wait:?}");

    term.answer(OutcomeKind::Rejected);
    assert_eq!(term.called(), ["count"]);
    term.answer(OutcomeKind::Done);
    let mut together = term.called();
    together.sort_unstable();
    assert_eq!(together, ["greet", "open"]);
}

#[test]
fn a_tick_on_time_overtakes_late_ones_and_these_wait_at_most_five_minutes() {
    let mut term = after_outage();
    term.pass(4 * HOUR);
    term.pass(BACK + 5 * MINUTE - 1);
    assert_eq!(term.called(), ["close", "report"]);
    term.pass(BACK + 5 * MINUTE);
    assert_eq!(term.calls.len(), 5);
}

#[test]
fn the_next_leader_keeps_the_order_of_late_ticks() {
    let first = after_outage();
    let mut next = first.intact_successor(BACK + 1_000);
    assert_matches!(next.calls[..], []);

    let close = &first.calls[0];
    next.record_result(close, OutcomeKind::Done);
    next.pass(BACK + 10_000);
    next.read(&close.id, Ok(()));
    next.pass(BACK + 10_100);
    assert_eq!(next.called(), ["count"]);
}

#[test]
fn a_waiting_late_tick_is_missed_if_the_next_leader_has_no_proof() {
    let next = after_outage().successor(BACK + 10_000);
    assert_matches!(next.calls[..], []);
    assert_eq!(next.status_of("open").missed, 1);
}

#[test]
fn a_late_tick_that_is_suspended_removed_or_run_by_hand_neither_starts_nor_holds_up_others() {
    let edits: [fn(&mut AgentFile); 3] = [
        |file| file.schedules[2].suspend = true,
        |file| _ = file.schedules.remove(2),
        |file| file.schedules[2].requested_at = Some(at(BACK)),
    ];
    for edit in edits {
        let mut term = after_outage();
        term.edit(edit);
        term.answer(OutcomeKind::Done);
        let mut called = term.called();
        called.sort_unstable();
        assert_eq!(called, ["greet", "open"]);
    }
}

/// Returns the term at 04:30, after an edit at 01:30 that no leader has seen.
fn after_edit_without_leader(before: &Term, edit: fn(&mut Schedule)) -> Term {
    let mut file = AgentFile::clone(&before.core.file);
    edit(&mut file.schedules[0]);
    file.schedules[0].edited_at = Some(at(HOUR + 30 * MINUTE));
    let mut term = Term::start(
        Arc::new(file),
        before.records.clone(),
        4 * HOUR + 30 * MINUTE,
    );
    term.step(Event::GateOpen);
    term.pass(term.now + 100);
    term
}

#[test]
fn the_ticks_since_an_edit_without_a_leader_are_listed_as_missed_once() {
    let check = |is_suspended: bool, edit: fn(&mut Schedule), missed: u64| {
        let before = hourly(|file| file.schedules[0].suspend = is_suspended);
        let term = after_edit_without_leader(&before, edit);
        assert_matches!(term.calls[..], []);
        assert_eq!(term.status().missed, missed);
        assert_eq!(term.status().failed_ticks.is_empty(), missed == 0);
        assert_eq!(term.successor(term.now + 1_000).status().missed, missed);
    };
    check(false, |schedule| schedule.every_ms = Some(7_200_000), 2);
    check(false, |schedule| schedule.name = "added".to_owned(), 3);
    check(true, |schedule| schedule.suspend = false, 3);
    check(true, |schedule| schedule.every_ms = Some(7_200_000), 0);
}

#[test]
fn a_schedule_that_is_added_while_an_agent_leads_misses_no_tick() {
    let mut term = hourly(|file| file.schedules[0].every_ms = Some(86_400_000));
    term.pass(HOUR + MINUTE);
    term.edit(|file| {
        let schedule = &mut file.schedules[0];
        schedule.name = "added".to_owned();
        schedule.every_ms = Some(3_600_000);
        schedule.edited_at = Some(at(HOUR - 1));
    });
    assert_eq!(term.status().missed, 0);
}
