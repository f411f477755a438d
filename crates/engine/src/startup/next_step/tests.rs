use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::reports::agent_status::StartupStatus;
use cabloy_redlock::record::{Data, Record, RunResult};
use serde_json::{Value, json};

use super::*;
use crate::runs::deciding_result;
use crate::startup::RuntimeEnvironment;

const NOW: i64 = 100;

fn at(second: i64) -> Timestamp {
    Timestamp::from_second(second).unwrap()
}

/// Returns a file with these revisions: hash, workload, number and revision of the task.
fn file(revisions: &[(&str, &str, u64, &str)]) -> AgentFile {
    let described = revisions.iter().map(|(hash, workload, number, task)| {
        let is_replaced = |other: &(_, &str, u64, _)| other.1 == *workload && other.2 > *number;
        let revision = json!({
            "outdated": revisions.iter().any(is_replaced),
            "startups": {"migrate": task},
            "position": {"workload": workload, "owner": workload, "number": number},
        });
        ((*hash).to_owned(), revision)
    });
    serde_json::from_value(json!({
        "cluster": "prod/shop",
        "app": {"name": "shop", "framework": "generic", "port": 1, "health": {"tcp": {}}},
        "election": {"ttlMs": 10_000},
        "startups": [{
            "name": "migrate", "run": "OncePerRevision", "gate": "Ready", "timeoutMs": 1000,
            "retry": {"limit": 1, "initialDelayMs": 1, "factor": 1.0, "maxDelayMs": 1},
            "target": {"http": {"path": "/", "method": "POST"}},
        }],
        "workloads": {"web": {"elect": true}, "worker": {"elect": true}},
        "revisions": described.collect::<serde_json::Map<_, _>>(),
    }))
    .unwrap()
}

/// Returns the record of a second attempt by `workload`. `result` is its kind and reason, at second 50.
fn record(revision: &str, workload: &str, result: Option<(&str, &str)>, more: &Value) -> Record {
    let mut claim = json!({
        "at": at(40), "deadline": at(600), "pod": "p", "uid": "u",
        "routing": {"callee": {"workload": workload, "revision": "h"}},
    });
    let fields = more.as_object().cloned().unwrap_or_default();
    claim.as_object_mut().unwrap().extend(fields);
    let results = result.map(|(kind, reason)| RunResult {
        nonce: "n".to_owned(),
        done: kind == "Done",
        data: json!({"kind": kind, "reason": reason, "message": "m", "at": at(50)}).into(),
    });
    Record {
        id: format!("u/migrate/{revision}"),
        attempt: 2,
        token: 1,
        seq: 1,
        nonce: "n".to_owned(),
        data: Data::new(&claim),
        results: Vec::from_iter(results),
    }
}

fn done(revision: &str) -> Record {
    record(revision, "web", Some(("Done", "")), &Value::Null)
}

fn failed(revision: &str) -> Record {
    record(
        revision,
        "web",
        Some(("Failed", "ServerError")),
        &Value::Null,
    )
}

fn not_found(revision: &str, workload: &str) -> Record {
    let result = Some(("NotStarted", "NotInThisVersion"));
    record(revision, workload, result, &Value::Null)
}

/// Describes the next step of a pod of revision `hash` that was created at this second.
fn step(file: &AgentFile, hash: &str, created: i64, records: &[Record]) -> String {
    let plan = StartupPlan::new(file, &RuntimeEnvironment::Pod(hash.into())).unwrap();
    let task = &plan.tasks[0];
    let mut runs = StartupRuns::from([(task.id(), Run::new(task.id()))]);
    runs.extend(
        records
            .iter()
            .map(|record| (record.id.clone(), Run::from_record(record))),
    );
    let pod = TaskPod {
        workload: &file.revisions[hash].position.as_ref().unwrap().workload,
        created: at(created),
    };
    match plan.next_step(task, &runs, pod, at(NOW)).unwrap() {
        TaskStep::Own(NextStep::Finished(summary)) => format!("{:?}", summary.verdict),
        TaskStep::WaitFor(run) => format!("WaitFor({})", run.id),
        TaskStep::LeftToOthers(OtherWorkloads::Failed(summary)) => summary.message.to_string(),
        other => format!("{other:?}"),
    }
}

#[test]
fn a_task_waits_for_an_open_attempt_of_any_other_revision() {
    let file = file(&[("a", "web", 1, "r1")]);
    let open = record("gone", "worker", None, &Value::Null);
    assert_eq!(step(&file, "a", 0, &[open]), "WaitFor(u/migrate/gone)");
    assert_eq!(step(&file, "a", 0, &[failed("gone")]), "Own(Claim(1))");
}

fn with_late_success(mut retry: Record) -> Record {
    retry.add_result(RunResult {
        nonce: "first".to_owned(),
        done: true,
        data: json!({"kind": "Done", "at": at(10)}).into(),
    });
    retry
}

#[test]
fn a_late_success_of_another_revision_does_not_end_the_wait_for_its_retry() {
    let file = file(&[("a", "web", 1, "r1")]);
    let open = |revision| record(revision, "web", None, &Value::Null);
    for (retry, expected) in [
        (open("r0"), "WaitFor(u/migrate/r0)"),
        (failed("r0"), "Own(Claim(1))"),
        (done("r0"), "Own(Claim(1))"),
        (open("r1"), "Done"),
    ] {
        assert_eq!(step(&file, "a", 0, &[with_late_success(retry)]), expected);
    }
}

#[test]
fn a_retry_after_a_late_success_ends_with_its_pod_or_its_deadline_and_the_success_stays() {
    let retry = with_late_success(record("r0", "web", None, &Value::Null));
    for (pod_ended, read, is_open) in [(39, 599, true), (40, 599, false), (39, 600, false)] {
        let mut run = Run::from_record(&retry);
        run.apply_terminated_pods(&BTreeMap::from([("u".to_owned(), at(pod_ended))]));
        run.ledger_read(at(read));
        assert_eq!(run.is_open(at(read)), is_open, "{pod_ended} {read}");
        assert_eq!(run.runs_elsewhere(), is_open);
        assert!(run.is_done());
    }
}

#[test]
fn an_older_release_starts_after_a_newer_success_only_after_a_rollback() {
    let forward = file(&[("a", "web", 1, "r1"), ("b", "web", 2, "r2")]);
    assert_eq!(step(&forward, "a", 0, &[done("r2")]), "Superseded");
    assert_eq!(step(&forward, "a", 0, &[failed("r2")]), "Own(Claim(1))");
    let back = file(&[("a", "web", 3, "r1"), ("b", "web", 2, "r2")]);
    assert_eq!(step(&back, "a", 0, &[done("r2")]), "Own(Claim(1))");
    assert_eq!(step(&back, "a", 0, &[done("r1"), done("r2")]), "Done");
    let beside = file(&[("a", "web", 1, "r1"), ("b", "worker", 2, "r2")]);
    assert_eq!(step(&beside, "a", 0, &[done("r2")]), "Own(Claim(1))");
}

#[test]
fn the_claim_of_a_newer_release_stops_a_pod_whose_file_lacks_that_release() {
    let stale = file(&[("a", "web", 5, "r1")]);
    for (numbers, expected) in [
        (json!({"web": 6}), "Superseded"),
        (json!({"web": 4}), "Own(Claim(1))"),
        (
            json!({"a former workload of the same name": 6}),
            "Own(Claim(1))",
        ),
    ] {
        let more = json!({"revision_numbers": numbers});
        let other = record("r2", "web", Some(("Done", "")), &more);
        assert_eq!(step(&stale, "a", 0, &[other]), expected, "{numbers}");
    }
}

#[test]
fn only_a_pod_that_was_created_after_the_failure_starts_a_round_and_only_one() {
    let file = file(&[("a", "web", 1, "r1")]);
    assert_eq!(step(&file, "a", 49, &[failed("r1")]), "Failed");
    assert_eq!(step(&file, "a", 51, &[failed("r1")]), "StartRound");

    // The clock was set back during the round of this pod.
    let round = json!({"round": {"earlier_attempts": 0, "pod_created": at(51)}});
    let again = record("r1", "web", Some(("Failed", "ServerError")), &round);
    assert_eq!(step(&file, "a", 51, &[again]), "Failed");
}

#[test]
fn a_worker_without_the_route_follows_the_release_of_web() {
    let waits = r#"LeftToOthers(Pending(["web"]))"#;
    let worker = not_found("r2", "worker");
    let shared = file(&[("a", "web", 2, "r2"), ("w", "worker", 2, "r2")]);
    assert_eq!(step(&shared, "w", 0, std::slice::from_ref(&worker)), waits);
    assert_eq!(
        step(&shared, "a", 0, std::slice::from_ref(&worker)),
        "Own(Claim(3))"
    );

    let records = [worker, done("r1")];
    let own_image = file(&[("a", "web", 1, "r1"), ("w", "worker", 1, "r2")]);
    assert_eq!(step(&own_image, "w", 0, &records[..1]), waits);
    assert_eq!(
        step(&own_image, "w", 0, &records),
        r#"LeftToOthers(Done("web"))"#
    );

    let ahead = file(&[
        ("a", "web", 1, "r1"),
        ("v", "worker", 1, "r1"),
        ("w", "worker", 2, "r2"),
    ]);
    assert_eq!(
        step(&ahead, "w", 0, &records),
        waits,
        "web has only the former release"
    );
}

#[test]
fn a_task_fails_when_all_workloads_lack_its_route_until_a_new_pod_asks_again() {
    let file = file(&[("a", "web", 1, "r1"), ("w", "worker", 1, "r2")]);
    let records = [not_found("r1", "web"), not_found("r2", "worker")];
    for hash in ["a", "w"] {
        let message = "no workload has the route (asked: web, worker): m";
        assert_eq!(step(&file, hash, 0, &records), message);
        assert_eq!(step(&file, hash, 51, &records), "StartRound");
    }
}

#[test]
fn a_final_failure_that_returns_after_its_deletion_hides_no_success() {
    let mut record = done("r1");
    record.add_result(RunResult {
        nonce: "a".to_owned(),
        done: true,
        data: json!({"kind": "Rejected", "at": at(10)}).into(),
    });
    assert_eq!(deciding_result(&record).unwrap().nonce, "n");
}

#[test]
fn a_task_without_retries_gives_a_new_pod_no_round() {
    let mut file = file(&[("a", "web", 1, "r1")]);
    assert_eq!(step(&file, "a", 60, &[failed("r1")]), "StartRound");
    file.startups[0].retry.limit = 0;
    assert_eq!(step(&file, "a", 60, &[failed("r1")]), "Failed");
}

/// Returns the status in a pod of revision `a` whose own run has this record.
fn status(file: &AgentFile, record: &Record) -> StartupStatus {
    let plan = StartupPlan::new(file, &RuntimeEnvironment::Pod("a".into())).unwrap();
    let task = &plan.tasks[0];
    let runs = StartupRuns::from([(task.id(), Run::from_record(record))]);
    let pod = TaskPod {
        workload: "web",
        created: at(0),
    };
    let step = plan.next_step(task, &runs, pod, at(NOW)).unwrap();
    task.status(&runs[&task.id()], &step, at(NOW))
}

#[test]
fn only_a_failed_task_without_retries_names_the_command_that_tries_again() {
    let mut file = file(&[("a", "web", 1, "r1")]);
    assert_eq!(status(&file, &failed("r1")).message, "ServerError: m");
    file.startups[0].retry.limit = 0;
    let message = status(&file, &failed("r1")).message;
    let commands = message.commands(&cabloy_model::remedy::Place::Dev);
    assert_eq!(
        commands,
        ["retry.limit is 0, so only this tries again: type r startup/migrate"]
    );
}

#[test]
fn the_time_and_the_reason_in_the_message_of_a_task_are_fields_too() {
    let file = file(&[("a", "web", 1, "r1")]);
    let open = status(&file, &record("r1", "web", None, &Value::Null));
    assert!(open.message.ends_with(&open.until.unwrap().to_string()));
    assert_eq!(open.reason, None);

    let failed = status(&file, &failed("r1"));
    assert_eq!(
        (failed.until, failed.reason.as_deref()),
        (None, Some("ServerError"))
    );
}

#[test]
fn a_task_has_a_start_only_while_it_runs() {
    let file = file(&[("a", "web", 1, "r1")]);
    let open = record("r1", "web", None, &Value::Null);
    assert_eq!(status(&file, &open).start, Some(at(40)));
    assert_eq!(status(&file, &failed("r1")).start, None);
}

#[test]
fn a_new_pod_starts_a_round_instead_of_a_retry_unless_the_app_never_got_the_attempt() {
    let mut file = file(&[("a", "web", 1, "r1")]);
    file.startups[0].retry.limit = 5;
    assert_eq!(step(&file, "a", 50, &[failed("r1")]), "Own(Claim(3))");
    assert_eq!(step(&file, "a", 51, &[failed("r1")]), "StartRound");
    let unsent = record(
        "r1",
        "web",
        Some(("NotStarted", "NoConnection")),
        &Value::Null,
    );
    assert_eq!(step(&file, "a", 51, &[unsent]), "Own(Claim(3))");
}

#[test]
fn a_worker_without_the_route_shows_the_failure_of_web_and_is_asked_again_if_web_leaves() {
    let mut file = file(&[("a", "web", 1, "r1"), ("w", "worker", 1, "r1")]);
    let routing = json!({"routing": {
        "callee": {"workload": "web", "revision": "a"},
        "lacking": [{"workload": "worker", "revision": "w"}],
    }});
    let records = [record(
        "r1",
        "web",
        Some(("Failed", "ServerError")),
        &routing,
    )];
    assert_eq!(step(&file, "w", 51, &records), "Failed");
    file.workloads.remove("web");
    assert_eq!(step(&file, "w", 51, &records), "StartRound");
}
