//! Attempts that were stopped or given up, and pods whose build the operator does not know yet.

use super::*;
use crate::runs::{COMMAND_TIMED_OUT, CONNECTION_BROKE};

fn with_target(target: Value) -> Value {
    let mut task = migrate();
    task["target"] = target;
    task["hasDefaultRetry"] = json!(true);
    task["blockKey"] = json!("key");
    task
}

fn command() -> Value {
    with_target(json!({"command": {"argv": ["knex"], "beforeBoot": true}}))
}

fn route(idempotent: bool) -> Value {
    with_target(json!({"http": {"path": "/", "method": "POST", "idempotent": idempotent}}))
}

/// Returns an attempt that has no result at its deadline.
fn given_up(id: &str, second: i64) -> Record {
    let record = claimed(id, "web-2");
    let mut claim: Value = record.data.parse().unwrap();
    claim["block_key"] = json!("key");
    claim["at"] = json!(at(second));
    Record {
        data: claim.into(),
        ..record
    }
}

fn stopped(id: &str, reason: &str) -> Record {
    ended(given_up(id, 10), "Failed", reason)
}

/// Returns a pod of the new release that has led, and so knows these records.
fn knowing(task: Value, records: &[Record]) -> Pod {
    let mut pod = Pod::of("new", &[task]);
    for record in records {
        pod.gate.copy_runs([&Run::from_record(record)]);
    }
    pod.step(500);
    pod.read(500, records);
    pod
}

fn waits(pod: &Pod) -> bool {
    let status = pod.status();
    assert_eq!(status.is_blocked, pod.candidacy() == Candidacy::Withdrawn);
    assert_eq!(status.is_blocked, status.state == StartupState::Failed);
    status.is_blocked
}

#[test]
fn a_stopped_attempt_blocks_each_release_and_target_until_a_person_runs_the_task() {
    for id in [NEW, OLD] {
        for (task, record) in [
            (command(), stopped(id, COMMAND_TIMED_OUT)),
            (command(), stopped(id, CONNECTION_BROKE)),
            (route(false), stopped(id, CONNECTION_BROKE)),
            (route(false), given_up(id, 10)),
        ] {
            let mut pod = knowing(task, &[record]);
            assert!(waits(&pod), "{id}");
            let commands = pod
                .status()
                .message
                .commands(&cabloy_model::remedy::Place::Dev);
            assert_eq!(commands, ["run: type r startup/migrate"]);

            pod.file.startups[0].block_key = Some("after cabloy run".to_owned());
            pod.step(501);
            assert!(!waits(&pod), "{id}");
        }
    }
}

#[test]
fn a_written_retry_continues_and_an_idempotent_route_only_in_its_release() {
    let mut written = command();
    written["hasDefaultRetry"] = json!(false);
    let mut never = written.clone();
    never["retry"]["limit"] = json!(0);
    for (task, id, expected) in [
        (never, OLD, true),
        (written.clone(), NEW, false),
        (written, OLD, false),
        (route(true), NEW, false),
        (route(true), OLD, true),
    ] {
        assert_eq!(waits(&knowing(task, &[given_up(id, 10)])), expected, "{id}");
    }
}

#[test]
fn an_attempt_whose_agent_was_killed_blocks_whatever_retry_says_and_also_without_a_ready_pod() {
    let mut written = route(false);
    written["hasDefaultRetry"] = json!(false);
    for id in [NEW, OLD] {
        for task in [route(false), written.clone()] {
            let orphaned = ended(given_up(id, 10), "Unknown", CONNECTION_BROKE);
            let mut pod = knowing(task, &[orphaned]);
            assert!(waits(&pod), "{id}");
            pod.file.has_no_ready_pod = true;
            pod.step(501);
            assert!(waits(&pod), "{id}");

            pod.file.startups[0].block_key = Some("after cabloy run".to_owned());
            pod.step(502);
            assert!(!pod.status().is_blocked, "{id}");
        }
    }
}

#[test]
fn a_failure_blocks_nothing_and_nor_does_a_stop_before_a_later_claim() {
    assert!(!waits(&knowing(
        command(),
        &[stopped(OLD, "CommandFailed")]
    )));
    let later = ended(given_up("u/migrate/between", 15), "Done", "");
    let records = [stopped(OLD, CONNECTION_BROKE), later];
    assert!(!waits(&knowing(command(), &records)));
}

#[test]
fn while_no_pod_serves_only_an_attempt_whose_pod_has_ended_is_retried() {
    for id in [NEW, OLD] {
        for (reason, expected) in [(CONNECTION_BROKE, false), (COMMAND_TIMED_OUT, true)] {
            let mut pod = knowing(command(), &[stopped(id, reason)]);
            pod.file.has_no_ready_pod = true;
            pod.step(501);
            assert_eq!(waits(&pod), expected, "{id} {reason}");
        }
    }
}

#[test]
fn a_release_that_has_succeeded_never_waits_but_reports_the_block() {
    let mut pod = Pod::of("old", &[command()]);
    pod.gate.mark_done([OLD.to_owned()]);
    pod.gate.copy_runs([&Run::from_record(&given_up(NEW, 10))]);
    pod.step(15);
    assert!(pod.gate.is_open() && !pod.status().is_blocked);
    assert_eq!(pod.gate.runs_to_read(pod.now), [NEW]);

    pod.read(21, &[stopped(NEW, CONNECTION_BROKE)]);
    let status = pod.status();
    assert!(pod.gate.is_open() && status.is_blocked && status.state == StartupState::Done);
    assert!(status.message.contains("pod web-2 of another release"));
    assert_eq!(pod.gate.runs_to_read(pod.now), NO_IDS);
}

#[test]
fn a_success_of_the_same_tag_counts_only_30_s_after_the_pull_unless_the_operator_confirms_it() {
    for is_confirmed in [true, false] {
        let mut pod = Pod::of("new", &[command()]);
        pod.gate = StartupGate::new(Member::default(), RuntimeEnvironment::Pod("new".to_owned()));
        pod.gate.mark_done([NEW.to_owned()]);
        pod.file.revisions.get_mut("new").unwrap().awaits_image = true;
        pod.capabilities = Capabilities::default();
        pod.step(0);
        pod.step(600);
        pod.capabilities = Capabilities::ALL;
        pod.step(601);
        pod.file.revisions.get_mut("new").unwrap().awaits_image = !is_confirmed;
        pod.step(630);
        assert_eq!(pod.gate.may_boot(), is_confirmed);
        pod.step(631);
        assert!(pod.gate.is_open());
    }
}
