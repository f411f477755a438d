//! Commands wait for memory, and a pod without a port gets only commands.

use std::assert_matches;

use cabloy_model::enums::RunOn;
use cabloy_model::files::agent_config::target::{CommandTarget, Target};

use super::*;
use crate::any_pod::{Envelope, Message};
use crate::command_slots::CommandSlots;

/// Returns a term one second before the tick of the commands `a`, `b` and `c`, and of the route `d`.
fn commands(run_on: RunOn, workloads: &[&str]) -> Term {
    let mut term = hourly(|file| {
        let route = Schedule {
            name: "d".to_owned(),
            run_on,
            workloads: workloads.iter().map(ToString::to_string).collect(),
            ..file.schedules[0].clone()
        };
        let command = |name: &str| Schedule {
            name: name.to_owned(),
            target: Target::Command(CommandTarget {
                argv: vec!["report".to_owned()],
                before_boot: false,
            }),
            ..route.clone()
        };
        file.schedules = vec![command("a"), command("b"), command("c"), route.clone()];
    });
    term.pass(HOUR - 1_000);
    term
}

fn with_slots(total: u32, used: u32) -> Capabilities {
    Capabilities {
        command_slots: Some(CommandSlots { total, used }),
        ..Capabilities::ALL
    }
}

impl Term {
    /// Returns the schedules whose status says that they wait for memory.
    fn without_memory(&self) -> Vec<String> {
        let names_memory = |status: &ScheduleStatus| {
            let cause = status.delayed.as_ref().map(|delayed| &delayed.cause);
            cause.is_some_and(|cause| cause.contains("memory limit"))
                && cause == status.retry.as_ref()
        };
        self.core
            .schedules()
            .filter(names_memory)
            .map(|status| status.name)
            .collect()
    }

    /// Lets a delegate answer for a second, and returns the schedules that it is asked to start.
    fn assigned_to(&mut self, capabilities: Capabilities) -> Vec<String> {
        self.offer_with("w", "h", capabilities);
        self.pass(self.now + 1_000);
        let schedule_of = |action| match action {
            Action::Send(Envelope {
                message: Message::Start(start),
                ..
            }) => RecordId::schedule_of_run(&start.id).map(str::to_owned),
            _ => None,
        };
        self.others.drain(..).filter_map(schedule_of).collect()
    }
}

#[test]
fn without_a_limit_all_commands_start_together() {
    let mut term = commands(RunOn::Leader, &[]);
    term.pass(HOUR);
    assert_eq!(term.called(), ["a", "b", "c", "d"]);
}

#[test]
fn commands_take_turns_at_their_first_attempt_and_hold_back_no_route() {
    let mut term = commands(RunOn::Leader, &[]);
    term.step(Event::Capabilities(with_slots(1, 0)));
    term.pass(HOUR);
    assert_eq!(term.called(), ["a", "d"]);
    assert_eq!(term.without_memory(), ["b", "c"]);
    term.answer(OutcomeKind::Done);
    assert_eq!(term.called(), ["a"]);

    term.pass(HOUR + 600_000);
    for next in ["b", "c"] {
        assert_eq!(term.answer(OutcomeKind::Done), "01:00:00Z#1");
        assert_eq!(term.called(), [next]);
    }
    assert_matches!(term.without_memory()[..], []);
}

#[test]
fn a_command_of_another_term_takes_a_slot_until_the_delegate_reports_its_end() {
    let mut term = commands(RunOn::Leader, &[]);
    term.step(Event::Capabilities(with_slots(2, 2)));
    term.pass(HOUR);
    assert_eq!(term.called(), ["d"]);

    term.step(Event::Capabilities(with_slots(2, 0)));
    term.pass(HOUR + 100);
    assert_eq!(term.called(), ["d", "a", "b"]);
}

#[test]
fn another_pod_gets_as_many_commands_as_it_has_slots_and_no_route_without_a_port() {
    let worker = |used| Capabilities {
        takes_calls: false,
        ..with_slots(2, used)
    };
    let mut term = commands(RunOn::AnyPod, &["worker"]);
    assert_eq!(term.assigned_to(worker(0)), ["a", "b"]);
    assert_matches!(term.assigned_to(worker(2))[..], []);
    assert_eq!(term.without_memory(), ["c"]);

    term.report(RUN, OutcomeKind::Done, "");
    term.now += 1;
    assert_eq!(term.assigned_to(worker(1)), ["c"]);
    let route = term.core.schedules().last().unwrap();
    assert!(
        route
            .delayed
            .unwrap()
            .cause
            .contains("no pod of worker listens")
    );
}

#[test]
fn a_waiting_command_names_the_one_in_its_way_and_starts_when_that_has_stayed_small() {
    let mut term = commands(RunOn::Leader, &[]);
    term.step(Event::Capabilities(with_slots(1, 0)));
    term.pass(HOUR);
    let cause = |term: &Term| term.core.schedules().nth(2).unwrap().retry.unwrap();
    assert!(cause(&term).contains("another command (a),"));

    term.step(Event::Capabilities(with_slots(2, 1)));
    term.pass(HOUR + 15_000);
    assert_eq!(term.called(), ["a", "d", "b"]);
    assert!(cause(&term).contains("another command (a, b),"));
}
