//! The leader's app lacks the route of a schedule.

use cabloy_model::files::agent_config::Workload;

use super::*;
use crate::runs::missing_route::NOT_IN_THIS_VERSION;

fn hourly_in_two_workloads() -> Arc<AgentFile> {
    let mut file = Arc::unwrap_or_clone(file(&[]));
    file.schedules[0].every_ms = Some(3_600_000);
    for name in ["web", "admin"] {
        file.workloads
            .insert(name.to_owned(), Workload { elect: true });
    }
    Arc::new(file)
}

fn lead(records: Records, now: i64) -> Term {
    let mut term = Term::start(hourly_in_two_workloads(), records, now);
    term.step(Event::GateOpen);
    term.take();
    term
}

#[test]
fn a_run_fails_if_the_only_other_workload_has_no_pod() {
    let mut term = lead(Records::new(), 500);
    term.wake(HOUR);
    term.take();
    let call = term.calls[0].clone();
    term.end_with_reason(&call, OutcomeKind::NotStarted, NOT_IN_THIS_VERSION);

    for second in 1..=900 {
        term.wake(HOUR + second * 1_000);
        term.take();
    }

    let finished = term.updates.iter().find_map(|update| match update {
        EngineUpdate::RunFinished { id, result, .. } => Some((id.as_str(), result.reason.as_str())),
        _ => None,
    });
    assert_eq!(finished, Some((RUN, "NoPod")));
}

/// Returns a term whose app has just answered the first tick with 404. The workload `worker` may not lead.
fn after_a_404(workloads: &[&str]) -> Term {
    let mut term = hourly(|file| {
        file.workloads
            .insert("web".to_owned(), Workload { elect: true });
        file.workloads
            .insert("worker".to_owned(), Workload { elect: false });
        file.schedules[0].workloads = workloads.iter().map(ToString::to_string).collect();
    });
    term.pass(HOUR);
    let call = term.calls.remove(0);
    term.end_with_reason(&call, OutcomeKind::NotStarted, NOT_IN_THIS_VERSION);
    term
}

#[test]
fn a_404_is_final_if_no_other_workload_may_run_the_schedule() {
    for workloads in [&[][..], &["web"]] {
        let result = after_a_404(workloads).status().results.remove(0);
        assert_eq!(result.message, "no workload has the route (asked: web): ");
    }
}

#[test]
fn a_run_fails_when_all_workloads_answer_404_and_the_next_one_asks_all_again() {
    let mut term = after_a_404(&["web", "worker"]);
    term.with_delegates(&[("w", "h")]);
    term.report(RUN, OutcomeKind::NotStarted, NOT_IN_THIS_VERSION);
    let result = term.status().results.remove(0);
    assert_eq!(result.reason, NOT_IN_THIS_VERSION);
    assert_eq!(
        result.message,
        "no workload has the route (asked: web, worker): m"
    );
    term.pass(2 * HOUR);
    assert_eq!(term.called(), ["a"]);
}

/// Returns a term whose first tick has succeeded on a worker, after a 404 of the leader's app.
fn done_by_a_worker() -> Term {
    let mut term = after_a_404(&["web", "worker"]);
    term.with_delegates(&[("w", "h")]);
    term.report(RUN, OutcomeKind::Done, "");
    assert_eq!(term.status().results[0].pod.as_deref(), Some("w"));
    term
}

#[test]
fn the_leader_remembers_a_404_until_the_target_is_edited_or_the_revision_is_gone() {
    let calls_after = |edit: fn(&mut AgentFile)| {
        let mut term = done_by_a_worker();
        term.edit(edit);
        term.pass(2 * HOUR);
        term.calls.len()
    };
    assert_eq!(calls_after(|file| file.schedules[0].timeout_ms = 9_000), 0);
    assert_eq!(calls_after(|file| file.revisions.clear()), 1);
    let edit_target = |file: &mut AgentFile| {
        let other = Schedule {
            name: "b".to_owned(),
            suspend: true,
            ..file.schedules[0].clone()
        };
        file.schedules.push(other);
        let target = json!({"http": {"path": "/new", "method": "POST"}});
        file.schedules[0].target = serde_json::from_value(target).unwrap();
    };
    assert_eq!(calls_after(edit_target), 1);
}
