//! Tasks that each pod runs for itself.

use super::*;

fn warm() -> Value {
    task("warm", "OncePerPod", &[])
}

impl Pod {
    /// Ends an attempt of the task `warm`, without a response if there is no outcome.
    fn answer(&mut self, attempt: u32, outcome: Option<Outcome>) -> Option<(FinishedRun, Row)> {
        let nonce = attempt.to_string();
        self.gate
            .on_call_finished("i/warm", &nonce, outcome, self.now)
    }
}

#[test]
fn a_pod_runs_its_own_task_once_when_its_app_is_healthy_and_is_then_ready() {
    let mut pod = Pod::of("new", &[warm()]);
    let call = pod.gate.step(&pod.file, Capabilities::ALL, at(5)).remove(0);
    assert_eq!((&*call.id, &*call.run), ("i/warm", "uid-1"));
    assert_eq!(call.attempt.deadline, at(65));
    assert_eq!(pod.step(8), NO_IDS);
    pod.assert_shows(
        StartupState::Running,
        "the attempt has until 1970-01-01T00:01:05Z",
    );
    assert!(!pod.gate.is_open());
    assert_eq!(pod.candidacy(), Candidacy::Withdrawn, "it needs no claim");

    let (summary, row) = pod.answer(1, Some(outcome("Done", "", 8))).unwrap();
    assert_eq!((summary.verdict, summary.attempts), (Verdict::Done, 1));
    assert_eq!((row.start, row.duration_ms), (Some(at(5)), Some(3_000)));
    assert_eq!((row.tick, row.revision), (None, None));
    assert_eq!(pod.step(8), NO_IDS);
    pod.assert_shows(StartupState::Done, "");
    assert!(pod.gate.is_open());
    assert_eq!(Vec::from_iter(pod.gate.done()), ["i/warm"]);
}

#[test]
fn a_failed_task_is_retried_after_its_delay_and_then_keeps_the_pod_unready() {
    let mut pod = Pod::of("new", &[warm()]);
    assert_eq!(pod.step(0), ["warm#1"]);
    assert_eq!(pod.gate.wake(at(0)), None);
    assert_eq!(
        pod.answer(1, Some(outcome("Failed", "ServerError", 0))),
        None
    );
    assert_eq!(pod.gate.wake(at(0)), Some(at(10)));
    let message = "the next attempt is at 1970-01-01T00:00:10Z; ServerError: m";
    pod.assert_shows(StartupState::Pending, message);

    assert_eq!(pod.step(9), NO_IDS);
    assert_eq!(pod.step(10), ["warm#2"]);
    let (summary, _) = pod
        .answer(2, Some(outcome("Failed", "ServerError", 10)))
        .unwrap();
    assert_eq!((summary.verdict, summary.attempts), (Verdict::Failed, 2));
    assert_eq!(pod.step(600), NO_IDS);
    pod.assert_shows(StartupState::Failed, "ServerError: m");
    assert!(!pod.gate.is_open());
}

#[test]
fn a_task_without_a_response_is_retried_at_its_deadline() {
    let mut pod = Pod::of("new", &[warm()]);
    pod.step(0);
    assert_eq!(pod.step(60), NO_IDS);
    assert_eq!(pod.answer(1, None), None);
    assert_eq!(pod.step(60), ["warm#2"]);

    pod.step(125);
    let (summary, row) = pod.answer(2, None).unwrap();
    assert_eq!(
        (summary.verdict, &*summary.reason),
        (Verdict::Unknown, "DeadlineExceeded")
    );
    assert_eq!((row.duration_ms, row.end), (Some(60_000), at(125)));
}

#[test]
fn the_failure_of_a_pods_own_task_names_no_command() {
    let mut pod = Pod::of("new", &[warm()]);
    pod.file.startups[0].retry.limit = 0;
    pod.step(0);
    pod.answer(1, Some(outcome("Failed", "ServerError", 0)));
    pod.assert_shows(StartupState::Failed, "ServerError: m");
}

#[test]
fn a_pods_own_task_waits_for_the_migration_before_it() {
    let mut pod = Pod::of(
        "new",
        &[migrate(), task("warm", "OncePerPod", &["migrate"])],
    );
    assert_eq!(pod.read(15, &[claimed(NEW, "web-2")]), NO_IDS);
    assert_eq!(pod.read(25, &[done(NEW)]), ["warm#1"]);
}

#[test]
fn after_a_404_a_pod_skips_a_task_that_has_succeeded_only_in_other_workloads() {
    for (reason, succeeded_in, is_skipped) in [
        ("NotInThisVersion", json!(["worker"]), true),
        ("NotInThisVersion", json!(["web", "worker"]), false),
        ("NotInThisVersion", json!([]), false),
        ("BadRequest", json!(["worker"]), false),
    ] {
        let mut pod = Pod::of("new", &[warm()]);
        let workloads = json!({"warm": succeeded_in});
        pod.file.operator_state.pod_startups = serde_json::from_value(workloads).unwrap();
        pod.step(0);
        let failure = pod.answer(1, Some(outcome("Rejected", reason, 0)));
        pod.step(1);
        assert_eq!(pod.gate.is_open(), is_skipped, "{reason} {succeeded_in}");
        assert_eq!(failure.is_none(), is_skipped);
        assert_eq!(pod.status().delegated, is_skipped);
    }
}

#[test]
fn a_task_that_the_file_assigns_to_some_revisions_runs_only_in_their_pods() {
    for (revision, calls) in [("new", 1), ("old", 0)] {
        let mut pod = Pod::of(revision, &[warm()]);
        let newest = pod.file.revisions.get_mut("new").unwrap();
        newest.startups.insert("warm".to_owned(), String::new());
        assert_eq!(pod.step(0).len(), calls, "{revision}");
    }
}
