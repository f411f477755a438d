//! Commands that time out or have no runner, and tasks that fail while the app has no ready pod.

use super::*;
use crate::command_slots::CommandSlots;
use crate::runs::{COMMAND_OUT_OF_MEMORY, COMMAND_TIMED_OUT};

fn command(has_default_retry: bool) -> Value {
    let mut task = migrate();
    task["target"] = json!({"command": {"argv": ["knex"], "beforeBoot": true}});
    task["hasDefaultRetry"] = json!(has_default_retry);
    task
}

fn timed_out(id: &str) -> Record {
    ended(claimed(id, "web-2"), "Failed", COMMAND_TIMED_OUT)
}

/// Returns a run whose last retry has failed at second 20.
fn exhausted() -> Record {
    let mut record = ended(claimed(NEW, "web-2"), "Failed", "CommandFailed");
    record.attempt = 2;
    record
}

#[test]
fn a_command_that_has_timed_out_waits_for_a_person_also_in_a_new_pod_and_in_an_outage() {
    let without_result = claimed(NEW, "web-2");
    for record in [timed_out(NEW), without_result] {
        let mut pod = Pod::of("new", &[command(true)]);
        pod.file.has_no_ready_pod = true;
        pod.gate.set_pod_created(at(100));
        pod.read(500, &[record]);
        let status = pod.status();
        assert_eq!(pod.candidacy(), Candidacy::Withdrawn);
        assert_eq!(
            (status.state, status.is_blocked),
            (StartupState::Failed, true)
        );
        let message = status
            .message
            .written_for(&cabloy_model::remedy::Place::of_app("prod", "shop"));
        for part in ["database may still work", "cabloy run startup/migrate"] {
            assert!(message.contains(part), "{message:?}");
        }

        let tasks = &mut pod.file.revisions.get_mut("new").unwrap().startups;
        tasks.insert("migrate".to_owned(), "r2~again".to_owned());
        pod.step(501);
        pod.read(501, &[]);
        assert_eq!(pod.candidacy(), Candidacy::NeedsLease);
    }
}

#[test]
fn a_task_without_retry_keeps_trying_only_while_no_pod_is_ready() {
    for (has_default_retry, has_no_ready_pod, expected) in [
        (true, true, Candidacy::NeedsLease),
        (true, false, Candidacy::Withdrawn),
        (false, true, Candidacy::Withdrawn),
    ] {
        let mut pod = Pod::of("new", &[command(has_default_retry)]);
        pod.file.has_no_ready_pod = has_no_ready_pod;
        pod.read(49, &[exhausted()]);
        assert_eq!(pod.candidacy(), Candidacy::Withdrawn);
        pod.step(50);
        assert_eq!(pod.candidacy(), expected);
        let status = pod.status();
        assert_eq!(status.state, StartupState::Failed);
        assert_eq!(
            status.message.contains("tries again every 30 s"),
            expected == Candidacy::NeedsLease
        );
        assert_eq!(status.until.is_some(), expected == Candidacy::NeedsLease);
    }
}

#[test]
fn a_task_of_each_pod_keeps_trying_too_but_not_after_a_timeout() {
    let mut warm = task("warm", "OncePerPod", &[]);
    warm["hasDefaultRetry"] = json!(true);
    let mut pod = Pod::of("new", &[warm]);
    pod.file.has_no_ready_pod = true;
    assert_eq!(pod.step(1), ["warm#1"]);
    let refused = Some(outcome("Rejected", "BadRequest", 2));
    assert!(
        pod.gate
            .on_call_finished("i/warm", "1", refused, at(2))
            .is_some()
    );
    assert_eq!(pod.gate.wake(at(2)), Some(at(32)));
    assert_eq!(pod.step(31), NO_IDS);
    assert_eq!(pod.step(32), ["warm#2"]);
    assert!(
        pod.gate
            .on_call_finished("i/warm", "2", None, at(92))
            .is_some()
    );
    assert_eq!(pod.step(500), NO_IDS);
}

#[test]
fn without_a_ready_pod_a_failed_pod_leads_for_a_moment_each_minute_to_send_the_alert() {
    let mut pod = Pod::of("new", &[command(true)]);
    pod.file.notifications = serde_json::from_value(json!({"receivers": []})).unwrap();
    pod.read(21, &[timed_out(NEW)]);
    assert_eq!(pod.candidacy(), Candidacy::Withdrawn, "an old pod sends it");

    pod.file.has_no_ready_pod = true;
    for (second, candidacy, next_change) in [
        (21, Candidacy::Reserve, 35),
        (35, Candidacy::Withdrawn, 80),
        (80, Candidacy::Reserve, 95),
    ] {
        pod.step(second);
        assert_eq!(pod.candidacy(), candidacy, "{second}");
        assert_eq!(pod.gate.wake(at(second)), Some(at(next_change)));
    }
}

#[test]
fn a_pod_claims_only_a_target_that_it_can_run() {
    let mut after_boot = command(true);
    after_boot["target"]["command"]["beforeBoot"] = json!(false);
    for (task, [takes_calls, has_booted, has_runner], claims) in [
        (command(true), [true, true, false], false),
        (command(true), [false, false, true], true),
        (after_boot.clone(), [true, false, true], false),
        (after_boot.clone(), [true, true, false], false),
        (after_boot, [false, true, true], true),
        (migrate(), [false, true, true], false),
        (migrate(), [true, false, false], true),
    ] {
        let mut pod = Pod::of("new", &[task]);
        pod.capabilities = Capabilities {
            takes_calls,
            has_booted,
            has_runner,
            command_slots: None,
        };
        pod.read(1, &[]);
        assert_eq!(
            pod.candidacy().is_candidate(),
            claims,
            "{:?}",
            pod.capabilities
        );
    }
}

#[test]
fn a_pod_claims_a_command_only_if_its_container_has_room() {
    for (used, claims) in [(0, true), (1, false)] {
        let mut pod = Pod::of("new", &[command(true)]);
        pod.capabilities.command_slots = Some(CommandSlots { total: 1, used });
        pod.read(1, &[]);
        assert_eq!(pod.candidacy().is_candidate(), claims);
    }
}

#[test]
fn a_command_that_was_killed_for_its_memory_waits_for_a_person() {
    let mut pod = Pod::of("new", &[command(true)]);
    pod.read(
        100,
        &[ended(
            claimed(NEW, "web-2"),
            "Failed",
            COMMAND_OUT_OF_MEMORY,
        )],
    );
    let status = &pod.gate.tasks(pod.now)[0];
    assert!(status.is_blocked && !pod.candidacy().is_candidate());
    assert!(
        status.message.contains("raise the memory limit, and allow"),
        "{:?}",
        status.message
    );
}
