//! The leader gives attempts to other pods, and follows them there.

use cabloy_model::enums::RunOn;
use cabloy_model::finished_run::Verdict;

use super::*;
use crate::any_pod::{Envelope, Message};

/// Returns a term one second before the tick of these schedules. They run on any pod of `workloads`.
fn spread(names: &[&str], workloads: &[&str], limit: u32) -> Term {
    let mut term = hourly(|file| {
        let schedule_of = |name: &&str| Schedule {
            name: (*name).to_owned(),
            run_on: RunOn::AnyPod,
            workloads: workloads.iter().map(ToString::to_string).collect(),
            ..file.schedules[0].clone()
        };
        file.schedules = names.iter().map(schedule_of).collect();
        file.app.max_concurrent_calls = limit;
    });
    term.pass(HOUR - 1_000);
    term
}

/// Returns the schedule and the delegate of each start.
fn starts(sent: &[(String, Message)]) -> Vec<(&str, &str)> {
    sent.iter()
        .filter_map(|(to, message)| match message {
            Message::Start(start) => Some((RecordId::schedule_of_run(&start.id)?, to.as_str())),
            _ => None,
        })
        .collect()
}

impl Term {
    fn withdraw(&mut self, uid: &str) {
        let uid = uid.to_owned();
        self.step(Event::Message(Box::new(Message::Unavailable { uid })));
    }
}

#[test]
fn a_delegate_may_start_within_five_seconds_of_the_claim_minus_the_drift_of_clocks() {
    let mut term = spread(&["a"], &["worker"], 1);
    let sent = term.with_delegates(&[("w", "h")]);
    let [(_, Message::Start(start))] = &sent[..] else {
        panic!("{sent:?}")
    };
    // The ticket is one second old at the claim.
    assert_eq!(
        (start.within_ms, start.claimed, start.token),
        (5_940, at(HOUR), 7)
    );
}

#[test]
fn the_last_lines_of_a_failed_command_of_a_delegate_reach_the_history() {
    let mut term = on_workers();
    term.report(RUN, OutcomeKind::Rejected, "CommandFailed");
    let rows = term.core.take_rows();
    assert_eq!(rows[0].1.log.as_deref(), Some("no ink"));
}

#[test]
fn the_result_of_a_delegate_counts_once_and_names_its_pod() {
    let mut term = on_workers();
    term.now += 300;
    term.report(RUN, OutcomeKind::Done, "");
    term.report(RUN, OutcomeKind::Done, "");
    let status = term.status();
    assert_eq!(
        (status.done, status.results[0].pod.as_deref()),
        (1, Some("a"))
    );

    let rows = term.core.take_rows();
    let [(_, row)] = &rows[..] else {
        panic!("{rows:?}")
    };
    assert_eq!((row.result, row.duration_ms), (Verdict::Done, Some(300)));
    assert_eq!(row.output.as_deref(), Some("42 rows"));
}

#[test]
fn an_open_attempt_is_checked_at_doubling_ages_while_its_ticket_is_remembered() {
    let mut term = on_workers();
    let is_checked = |_: &i64| matches!(term.with_delegates(&[])[..], [(_, Message::Check { .. })]);
    let ages: Vec<_> = (1..=130).filter(is_checked).collect();
    assert_eq!(ages, [1, 2, 4, 8, 16, 32]);
}

#[test]
fn the_leader_repeats_a_cancellation_and_records_it_itself_only_after_six_seconds() {
    for (age, is_recorded) in [(5_999, false), (6_000, true)] {
        let mut term = on_workers();
        term.now += age;
        term.cancel();
        let is_sent = |action: &Action| {
            matches!(
                action,
                Action::Send(Envelope {
                    message: Message::Cancel { .. },
                    ..
                })
            )
        };
        assert!(term.others.iter().any(is_sent));
        let records = |action: &Action| matches!(action, Action::Cancel { .. });
        assert_eq!(term.others.iter().any(records), is_recorded, "{age}");

        term.others.clear();
        assert!(
            matches!(&term.with_delegates(&[])[..], [(to, Message::Cancel { .. })] if to == "a")
        );
    }
}

#[test]
fn the_operator_watches_the_pod_of_a_delegate_only_when_it_stops_answering() {
    let mut term = on_workers();
    term.with_delegates(&[("a", "old")]);
    assert_eq!(term.core.awaited_pods().count(), 0);
    term.with_delegates(&[]);
    let pods: Vec<_> = term.core.awaited_pods().map(|pod| &pod.uid).collect();
    assert_eq!(pods, ["a"]);
}

#[test]
fn a_pod_that_has_withdrawn_gets_no_run_although_a_copy_of_its_answer_arrives() {
    let mut term = spread(&["a", "b"], &["worker"], 9);
    term.offer("v", "h");
    term.withdraw("v");
    term.withdraw("unknown");
    let sent = term.with_delegates(&[("v", "h"), ("w", "h")]);
    assert_eq!(starts(&sent), [("a", "w"), ("b", "w")]);
}

#[test]
fn ready_pods_are_counted_for_two_seconds_and_only_if_a_schedule_runs_on_any_pod() {
    let term = on_workers();
    let delegates = |now| json!(term.core.delegates(at(now)));
    assert_eq!(delegates(HOUR + 999), json!({"web": 1, "worker": 1}));
    assert_eq!(delegates(HOUR + 1_000), json!({"web": 1}));
    assert_eq!(hourly(|_| {}).core.delegates(at(HOUR)), BTreeMap::new());
}

#[test]
fn schedules_wait_for_a_full_delegate_and_get_its_capacity_in_turn() {
    let mut term = spread(&["a", "b", "c", "d"], &["worker"], 2);
    let delegates = [("w", "h")];
    assert_eq!(
        starts(&term.with_delegates(&delegates)),
        [("a", "w"), ("b", "w")]
    );
    assert_eq!(starts(&term.with_delegates(&delegates)), []);
    term.offer("w", "h");
    term.report(RUN, OutcomeKind::Done, "");
    assert_eq!(starts(&term.with_delegates(&delegates)), [("c", "w")]);
}

#[test]
fn a_waiting_schedule_follows_an_edit_of_run_on_or_its_removal() {
    let mut term = spread(&["a", "b", "c"], &["worker"], 1);
    term.with_delegates(&[("w", "h")]);
    term.edit(|file| {
        file.schedules.remove(1);
        file.schedules[1].run_on = RunOn::Leader;
    });
    assert_eq!(term.called(), ["c"]);
}

#[test]
fn the_leader_makes_calls_itself_up_to_its_limit() {
    let mut term = spread(&["a", "b"], &[], 1);
    term.pass(HOUR);
    term.pass(HOUR + 1_000);
    assert_eq!(term.called(), ["a"]);
    term.answer(OutcomeKind::Done);
    assert_eq!(term.called(), ["b"]);
}

#[test]
fn runs_spread_over_the_leader_and_a_delegate_unless_the_leaders_app_fails() {
    for (is_failing, on_leader) in [(false, 2), (true, 0)] {
        let mut term = spread(&["a", "b", "c", "d"], &["web", "worker"], 9);
        term.core.set_failing(is_failing);
        let sent = term.with_delegates(&[("w", "h")]);
        assert_eq!(
            (term.calls.len(), starts(&sent).len()),
            (on_leader, 4 - on_leader)
        );
    }
}

#[test]
fn a_run_without_a_ready_pod_names_the_workload_and_is_tried_again_after_five_seconds() {
    let mut term = spread(&["a"], &["worker"], 1);
    term.pass(HOUR);
    term.pass(HOUR + 1_000);
    let cause = "no pod of worker is ready: scale it above 0";
    assert_eq!(term.status().delayed.unwrap().cause, cause);

    let started = [(); 5].map(|()| starts(&term.with_delegates(&[("w", "h")])).len());
    assert_eq!(started, [0, 0, 0, 0, 1]);
}

#[test]
fn a_run_that_finds_no_pod_over_a_full_master_names_that_master() {
    let mut term = spread(&["a"], &["worker"], 1);
    term.core.set_full_master(Some("redis:6379".into()));
    term.pass(HOUR);
    term.pass(HOUR + 1_000);
    let cause = "Redis at redis:6379 is out of memory, so the leader may not reach other pods: \
                 raise maxmemory, or free some memory";
    assert_eq!(term.status().delayed.unwrap().cause, cause);
}
