//! Tasks that the leader runs once for all pods of a revision.

use cabloy_model::enums::Gate;

use super::*;

const DUE: &str = "it waits for earlier tasks, or for a new pod whose app answers";

#[test]
fn a_pod_asks_for_the_lease_only_when_the_ledger_shows_that_its_task_is_due() {
    let mut pod = Pod::of("new", &[migrate()]);
    pod.step(0);
    assert_eq!(pod.gate.runs_to_read(at(0)), [NEW]);
    assert_eq!(pod.candidacy(), Candidacy::Candidate);
    pod.assert_shows(StartupState::Pending, DUE);
    assert_eq!(pod.read(1, &[]), NO_IDS, "only a leader calls");
    assert_eq!(pod.candidacy(), Candidacy::NeedsLease);
}

#[test]
fn a_pod_follows_the_attempt_of_another_pod_and_is_ready_after_its_success() {
    let mut pod = Pod::of("new", &[migrate()]);
    pod.read(15, &[claimed(NEW, "web-2")]);
    pod.assert_shows(
        StartupState::Running,
        "another agent's attempt has until 1970-01-01T00:01:10Z",
    );
    assert_eq!(pod.status().deadline, Some(at(70)));
    assert_eq!(pod.awaited_pods(), ["web-2"]);
    assert_eq!(
        (pod.gate.is_open(), pod.candidacy()),
        (false, Candidacy::Withdrawn)
    );

    pod.read(25, &[done(NEW)]);
    let status = pod.status();
    assert_eq!((status.state, status.attempt), (StartupState::Done, 1));
    assert_eq!(
        (&*status.revision, status.pod.as_deref()),
        ("r2", Some("web-2"))
    );
    assert_eq!(
        (pod.gate.is_open(), pod.candidacy()),
        (true, Candidacy::Candidate)
    );
    assert_eq!(pod.gate.runs_to_read(at(25)), NO_IDS);
}

#[test]
fn a_task_that_the_operator_reports_as_done_needs_no_ledger() {
    let mut pod = Pod::of("new", &[migrate()]);
    pod.read(15, &[claimed(NEW, "web-2")]);
    pod.file.operator_state.startups = [("migrate".to_owned(), vec!["r2".to_owned()])].into();
    pod.step(40);
    assert!(pod.gate.is_open());
    assert_eq!(pod.awaited_pods(), NO_IDS);

    let mut heartbeats = HeartbeatMonitor::default();
    pod.gate.watch(&mut heartbeats, at(40));
    assert_eq!(heartbeats.to_read(at(40)), NO_IDS);
}

#[test]
fn after_the_deadline_of_another_pod_the_ledger_is_read_before_the_retry() {
    let ledger = [claimed(NEW, "web-2")];
    let mut pod = Pod::of("new", &[migrate()]);
    pod.read(69, &ledger);
    pod.step(70);
    pod.assert_shows(
        StartupState::Running,
        "the deadline of another agent's attempt has passed",
    );
    assert_eq!(pod.candidacy(), Candidacy::Candidate);
    pod.read(70, &ledger);
    assert_eq!(pod.candidacy(), Candidacy::NeedsLease);
}

#[test]
fn the_retry_is_due_as_soon_as_the_operator_reports_the_end_of_the_pod() {
    let mut pod = Pod::of("new", &[migrate()]);
    pod.file.ended.insert("web-2".to_owned(), at(12));
    pod.read(15, &[claimed(NEW, "web-2")]);
    assert_eq!(pod.candidacy(), Candidacy::NeedsLease);
    assert_eq!(pod.awaited_pods(), NO_IDS);
}

#[test]
fn a_claim_that_no_majority_has_stored_is_forgotten() {
    let mut pod = Pod::of("new", &[migrate()]);
    pod.read(15, &[claimed(NEW, "web-2")]);
    pod.read(16, &[]);
    assert_eq!(
        (pod.status().attempt, pod.candidacy()),
        (0, Candidacy::NeedsLease)
    );
}

#[test]
fn only_a_pod_that_was_created_after_a_failure_asks_for_the_lease_again() {
    for (created, expected) in [(20, Candidacy::Withdrawn), (21, Candidacy::NeedsLease)] {
        let mut pod = Pod::of("new", &[migrate()]);
        pod.gate.set_pod_created(at(created));
        pod.read(30, &[rejected(NEW)]);
        assert_eq!(pod.candidacy(), expected, "{created}");
    }
}

#[test]
fn a_pod_asks_for_no_lease_for_a_task_that_waits_for_another() {
    let mut pod = Pod::of(
        "new",
        &[migrate(), task("seed", "OncePerRevision", &["migrate"])],
    );
    pod.read(15, &[claimed(NEW, "web-2")]);
    assert_eq!(pod.candidacy(), Candidacy::Withdrawn);
    pod.read(25, &[done(NEW)]);
    assert_eq!(pod.candidacy(), Candidacy::NeedsLease);
}

#[test]
fn a_task_that_this_agent_cannot_use_holds_the_pod_back_until_another_agent_has_done_it() {
    let mut pod = Pod::of("new", &[migrate()]);
    pod.file.startups[0].unusable = Some("unknown target".to_owned());
    pod.read(1, &[]);
    pod.assert_shows(
        StartupState::Failed,
        "this agent cannot run the task: unknown target",
    );
    assert_eq!(
        (pod.gate.is_open(), pod.candidacy()),
        (false, Candidacy::Withdrawn)
    );
    pod.read(25, &[done(NEW)]);
    assert!(pod.gate.is_open());
}

#[test]
fn only_a_pod_that_waits_for_nothing_stops_reading_a_failed_run() {
    let with_own_task = [migrate(), task("warm", "OncePerPod", &["migrate"])];
    for (gate, tasks, record, is_read) in [
        (Gate::None, 1, rejected(NEW), false),
        (Gate::None, 1, claimed(NEW, "web-2"), true),
        (Gate::None, 2, rejected(NEW), true),
        (Gate::Ready, 1, rejected(NEW), true),
    ] {
        let mut pod = Pod::of("new", &with_own_task[..tasks]);
        for startup in &mut pod.file.startups {
            startup.gate = gate;
        }
        pod.read(25, &[record]);
        assert_eq!(
            pod.gate.runs_to_read(at(25)) == [NEW],
            is_read,
            "{gate:?} {tasks}"
        );
    }
}

#[test]
fn an_attempt_is_silent_only_after_the_lifetime_of_a_heartbeat() {
    for (second, is_silent) in [(29, false), (30, true)] {
        let mut pod = Pod::of("new", &[migrate()]);
        pod.read(second, &[claimed(NEW, "web-2")]);
        pod.miss_heartbeats();
        let status = pod.status();
        assert_eq!(status.silent, is_silent, "{second}");
        assert_eq!(
            status.lost_pod.map(|lost| lost.node).as_deref(),
            is_silent.then_some("n1")
        );
        assert_eq!(
            pod.candidacy(),
            Candidacy::Withdrawn,
            "silence starts no attempt"
        );
    }
}

#[test]
fn the_gate_of_a_leader_waits_for_the_leaders_call_as_for_any_other() {
    let mut run = Run::new(NEW.to_owned());
    let mut pod = Pod::of("new", &[migrate()]);
    pod.step(0);
    pod.gate.copy_runs([&run]);
    assert_eq!(pod.candidacy(), Candidacy::NeedsLease);

    run.mark_claiming(Attempt {
        number: 1,
        nonce: "n".to_owned(),
        deadline: at(70),
    });
    pod.gate.copy_runs([&run]);
    assert_eq!(pod.candidacy(), Candidacy::Withdrawn);

    // The term has ended, so only the ledger has the result.
    pod.read(25, &[done(NEW)]);
    assert!(pod.gate.is_open());
}

#[test]
fn the_gate_of_a_leader_opens_with_the_leaders_success() {
    let mut pod = Pod::of("new", &[migrate()]);
    pod.gate.copy_runs([&Run::from_record(&done(NEW))]);
    pod.step(25);
    assert!(pod.gate.is_open());
}
