//! Other releases and workloads share the database of a migration.

use super::*;

/// Returns a pod of the new release, whose own leader has seen the open migration of the old one.
fn behind_the_old_release() -> Pod {
    let mut pod = Pod::of("new", &[migrate()]);
    pod.gate
        .copy_runs([&Run::from_record(&claimed(OLD, "web-0"))]);
    pod.read(40, &[claimed(OLD, "web-0")]);
    pod
}

#[test]
fn a_pod_waits_for_the_open_attempt_of_another_release_and_reads_it_after_its_deadline() {
    let mut pod = behind_the_old_release();
    let message = "it waits for pod web-0, which runs revision r1 of the task until \
                   1970-01-01T00:01:10Z at the latest";
    pod.assert_shows(StartupState::Pending, message);
    assert_eq!(pod.status().deadline, Some(at(70)));
    assert_eq!(pod.awaited_pods(), ["web-0"]);
    assert_eq!(pod.candidacy(), Candidacy::Withdrawn);

    pod.step(70);
    assert_eq!(pod.candidacy(), Candidacy::Candidate);
    pod.read(70, &[claimed(OLD, "web-0")]);
    assert_eq!(pod.candidacy(), Candidacy::NeedsLease);
    assert_eq!(pod.gate.runs_to_read(at(70)), [NEW]);
}

#[test]
fn a_silent_attempt_of_another_release_is_awaited_until_a_person_asks_for_a_rerun() {
    let mut pod = behind_the_old_release();
    pod.miss_heartbeats();
    let message = "it waits for revision r1 of the task: the agent in pod web-0 on node n1 has \
                   sent no heartbeat for 30 s, and the run stays open until 1970-01-01T00:01:10Z";
    pod.assert_shows(StartupState::Pending, message);
    assert!(pod.status().silent);

    pod.ask_for_rerun();
    assert_eq!(pod.candidacy(), Candidacy::NeedsLease);
}

#[test]
fn a_rerun_waits_for_an_attempt_that_still_sends_heartbeats() {
    let mut pod = behind_the_old_release();
    pod.ask_for_rerun();
    assert_eq!(pod.candidacy(), Candidacy::Withdrawn);
}

#[test]
fn an_old_pod_does_not_migrate_after_the_success_of_a_newer_release() {
    let mut by_ledger = Pod::of("old", &[migrate()]);
    assert_eq!(by_ledger.gate.runs_to_read(at(0)), [OLD, NEW]);
    by_ledger.read(25, &[done(NEW)]);

    let mut by_file = Pod::of("old", &[migrate()]);
    by_file.file.operator_state.startups = [("migrate".to_owned(), vec!["r2".to_owned()])].into();
    by_file.read(25, &[]);

    for pod in [by_ledger, by_file] {
        assert_eq!(
            (pod.gate.is_open(), pod.candidacy()),
            (false, Candidacy::Withdrawn)
        );
        assert!(
            pod.status()
                .message
                .starts_with("a newer release has run the task")
        );
        assert_eq!(pod.gate.runs_to_read(at(25)), [OLD]);
    }
}

/// The migration of the workload `worker`, which has its own image.
const OF_WORKER: &str = "u/migrate/w1";

fn beside_a_worker() -> Pod {
    let mut pod = Pod::of("new", &[migrate()]);
    let workloads = json!({"web": {"elect": true}, "worker": {"elect": true}});
    pod.file.workloads = serde_json::from_value(workloads).unwrap();
    let position = json!({"workload": "worker", "owner": "worker", "number": 1});
    let revision = json!({"startups": {"migrate": "w1"}, "position": position});
    pod.file
        .revisions
        .insert("w".to_owned(), serde_json::from_value(revision).unwrap());
    pod.step(0);
    pod
}

fn not_found(id: &str, pod: &str) -> Record {
    ended(claimed(id, pod), "NotStarted", "NotInThisVersion")
}

#[test]
fn a_pod_whose_app_lacks_the_route_is_ready_when_another_workload_has_run_the_task() {
    let mut pod = beside_a_worker();
    assert_eq!(pod.gate.runs_to_read(at(0)), [NEW]);
    pod.read(25, &[not_found(NEW, "web-1")]);
    let message = "this app lacks the route, so it waits until workload worker has run the task \
                   for this release";
    pod.assert_shows(StartupState::Pending, message);
    assert_eq!(
        (pod.gate.is_open(), pod.candidacy()),
        (false, Candidacy::Withdrawn)
    );
    assert_eq!(pod.gate.take_routeless_tasks(at(25)), []);

    pod.read(26, &[not_found(NEW, "web-1"), done(OF_WORKER)]);
    let message = "this app lacks the route, and workload worker has run the task";
    pod.assert_shows(StartupState::Done, message);
    assert!(pod.gate.is_open());
}

#[test]
fn only_the_pod_that_was_asked_reports_that_no_workload_has_the_route_and_only_once() {
    for (asked, reports) in [("web-1", 1), ("web-2", 0)] {
        let ledger = [not_found(NEW, asked), not_found(OF_WORKER, "worker-1")];
        let mut pod = beside_a_worker();
        pod.read(25, &ledger);
        pod.read(26, &ledger);
        let message = "NotInThisVersion: no workload has the route (asked: web, worker): m";
        pod.assert_shows(StartupState::Failed, message);

        let routeless = pod.gate.take_routeless_tasks(at(26));
        assert_eq!(routeless.len(), reports, "{asked}");
        for (name, summary, row) in routeless {
            assert_eq!((&*name, summary.verdict), ("migrate", Verdict::Failed));
            assert_eq!(row.revision.as_deref(), Some("r2"));
        }
        assert_eq!(pod.gate.take_routeless_tasks(at(27)), []);
    }
}

impl Pod {
    /// Does what `cabloy run startup/migrate` does to the file.
    fn ask_for_rerun(&mut self) {
        let newest = self.file.revisions.get_mut("new").unwrap();
        newest
            .startups
            .insert("migrate".to_owned(), "r2~mei".to_owned());
        self.step(41);
        self.read(41, &[claimed(OLD, "web-0")]);
    }
}
