//! The leader runs a migration, after earlier terms and beside other releases.

use std::assert_matches;

use super::*;

const MIGRATION: &str = "u/migrate/r1";

/// Returns a term that has called the migration. The pod of later terms is newer: it is created at time 0.
fn migrating(tasks: &[&str]) -> Term {
    let mut term = Term::start(file(tasks), Records::new(), -5_000);
    term.core.config.pod_created = at(-9_000);
    term.take();
    term
}

fn next_release() -> Arc<AgentFile> {
    let mut file = Arc::unwrap_or_clone(file(&["migrate"]));
    let revision = file.revisions.get_mut("h").unwrap();
    revision
        .startups
        .insert("migrate".to_owned(), "r2".to_owned());
    Arc::new(file)
}

/// Returns a result that ends the run.
fn final_result(nonce: &str, kind: &str) -> RunResult {
    RunResult {
        nonce: nonce.to_owned(),
        done: true,
        data: json!({"kind": kind, "at": at(-4_000)}).into(),
    }
}

#[test]
fn a_new_pod_starts_one_round_with_all_retries_and_its_attempts_count_on() {
    let mut first = migrating(&["migrate"]);
    first.answer(OutcomeKind::Rejected);
    let mut term = Term::start(file(&["migrate"]), first.records, 1_000);
    term.take();
    let mut attempts = Vec::new();
    while let Some(call) = term.calls.pop() {
        term.end(&call, OutcomeKind::Failed);
        term.pass(term.now + 100);
        attempts.push(call.attempt.number);
    }
    assert_eq!(attempts, [2, 3, 4, 5]);
    assert!(!term.says_done(MIGRATION));
    assert_eq!(
        Term::start(file(&["migrate"]), term.records, 9_000).written(),
        [""; 0]
    );
}

#[test]
fn a_new_round_waits_for_the_tasks_before_it() {
    let mut first = migrating(&["migrate", "seed"]);
    first.answer(OutcomeKind::Done);
    first.answer(OutcomeKind::Rejected);
    first.records.remove(MIGRATION);
    let term = Term::start(file(&["migrate", "seed"]), first.records, 1_000);
    assert_eq!(term.written(), [MIGRATION]);
}

#[test]
fn a_final_failure_of_an_older_agent_is_deleted_before_a_new_round() {
    let mut first = migrating(&["migrate"]);
    first.record(
        MIGRATION,
        final_result(&first.calls[0].attempt.nonce, "Rejected"),
    );
    let mut term = Term::start(file(&["migrate"]), first.records, 1_000);
    term.pass(1_250);
    assert_eq!(
        term.others,
        vec![Action::DeleteRecords(vec![MIGRATION.to_owned()]); 2]
    );
    assert_eq!(term.calls, []);

    term.records.remove(MIGRATION);
    term.pass(1_500);
    assert_eq!(term.calls[0].attempt.number, 2);
}

#[test]
fn a_claim_that_the_ledger_refuses_takes_the_result_of_the_other_attempt() {
    let deletion = vec![Action::DeleteRecords(vec![MIGRATION.to_owned()])];
    for (kind, is_done, actions) in [("Done", true, vec![]), ("Rejected", false, deletion)] {
        let mut term = Term::start(file(&["migrate"]), Records::new(), 0);
        let (op, _) = term.puts.remove(0);
        let results = vec![Err(PutError::AlreadyDone(final_result("other", kind)))];
        term.step(Event::Put { op, results });
        assert_eq!((term.says_done(MIGRATION), term.calls.len()), (is_done, 0));
        assert_eq!(term.others, actions);
    }
}

#[test]
fn a_migration_starts_only_when_the_attempt_of_another_release_has_ended() {
    let first = migrating(&["migrate"]);
    let mut term = Term::start(next_release(), first.records.clone(), 1_000);
    term.pass(1_250);
    assert_eq!(term.others, [Action::Read(vec![MIGRATION.to_owned()])]);
    assert_eq!(term.calls, []);

    term.record(
        MIGRATION,
        final_result(&first.calls[0].attempt.nonce, "Done"),
    );
    term.read(MIGRATION, Ok(()));
    term.take();
    assert_eq!(term.calls[0].run, "r2");
}

#[test]
fn a_retry_after_a_late_success_is_read_until_it_ends_and_the_success_is_not_confirmed_again() {
    let mut first = migrating(&["migrate"]);
    first.record(MIGRATION, final_result("earlier", "Done"));
    let mut term = Term::start(next_release(), first.records.clone(), 1_000);
    term.record(
        MIGRATION,
        final_result(&first.calls[0].attempt.nonce, "Done"),
    );
    term.pass(1_250);
    assert_eq!(term.calls, []);

    term.reply_to_read();
    assert_eq!(term.others, []);
    assert_eq!(term.calls[0].run, "r2");
}

#[test]
fn a_claim_is_not_called_if_an_edit_has_replaced_or_removed_its_task() {
    for (edited, is_dropped) in [(next_release(), false), (file(&[]), true)] {
        let mut term = Term::start(file(&["migrate"]), Records::new(), 0);
        term.step(Event::Files(edited));
        term.take();
        assert_eq!(term.calls, []);
        assert!(matches!(&*term.others, [Action::RecordNotStarted { id, .. }] if id == MIGRATION));
        let dropped = EngineUpdate::ClaimDropped(MIGRATION.to_owned());
        assert_eq!(term.updates.contains(&dropped), is_dropped);
    }
}

#[test]
fn a_task_that_was_removed_gets_no_retry() {
    let mut waiting = migrating(&["migrate"]);
    waiting.end(&waiting.calls[0].clone(), OutcomeKind::Failed);
    waiting.step(Event::Files(file(&[])));
    waiting.wake(0);
    assert_eq!(waiting.written(), [""; 0]);

    let mut calling = migrating(&["migrate"]);
    calling.step(Event::Files(file(&[])));
    calling.answer(OutcomeKind::Failed);
    assert_eq!(calling.calls, []);
}

#[test]
fn a_leader_whose_revision_is_not_in_the_file_claims_no_task() {
    let mut file = Arc::unwrap_or_clone(file(&["migrate"]));
    file.revisions.clear();
    let term = Term::start(Arc::new(file), Records::new(), 0);
    assert_eq!(term.written(), [""; 0]);
}

#[test]
fn the_record_of_a_release_that_has_left_the_file_stays_while_its_attempt_is_open() {
    let mut slow = Arc::unwrap_or_clone(file(&["migrate"]));
    slow.startups[0].timeout_ms = 100_000;
    for is_own_call in [true, false] {
        let mut term = Term::start(Arc::new(slow.clone()), Records::new(), 0);
        term.take();
        let call = term.calls[0].clone();
        if is_own_call {
            term.step(Event::Files(next_release()));
        } else {
            term = Term::start(next_release(), term.records, 0);
        }
        for now in [30_000, 60_000, 90_000] {
            term.pass(now);
        }
        if is_own_call {
            term.end(&call, OutcomeKind::Done);
        }
        term.pass(120_000);
        assert_eq!(term.deleted(), [""; 0], "{is_own_call}");
        term.pass(150_000);
        assert_eq!(term.deleted(), [MIGRATION], "{is_own_call}");
    }
}

#[test]
fn a_finished_task_stays_finished_if_the_file_has_no_revisions() {
    let mut term = migrating(&["migrate"]);
    term.answer(OutcomeKind::Done);
    term.edit(|file| file.revisions.clear());
    term.pass(30_000);
    term.pass(60_000);
    assert_eq!(term.deleted(), [""; 0]);
}

#[test]
fn the_finished_run_of_a_release_that_has_left_the_file_is_deleted() {
    let mut first = migrating(&["migrate"]);
    first.answer(OutcomeKind::Done);
    let mut term = Term::start(file(&[]), first.records, 0);
    term.pass(30_000);
    term.pass(60_000);
    assert_eq!(term.deleted(), [MIGRATION]);
}

#[test]
fn replies_about_a_task_that_was_removed_meanwhile_change_nothing() {
    for was_read in [false, true] {
        let first = migrating(&["migrate"]);
        let mut term = Term::start(file(&["migrate"]), first.records.clone(), 1_000);
        term.pass(1_250);
        term.record_result(&first.calls[0], OutcomeKind::Done);
        if was_read {
            term.reply_to_read();
        }
        term.step(Event::Files(file(&[])));
        term.reply_to_read();
        term.step(Event::Confirmed {
            id: MIGRATION.to_owned(),
            answer: Ok(()),
        });
        assert_eq!((term.says_done(MIGRATION), term.others.len()), (false, 0));
    }
}

#[test]
fn an_abandoned_claim_of_a_removed_task_is_never_called() {
    let mut term = Term::start(file(&["migrate"]), Records::new(), 0);
    term.step(Event::Files(file(&[])));
    term.step(Event::AbandonClaims);
    assert!(term.core.is_settled());
    term.step(Event::StopClaiming);
    term.take();
    assert_eq!(term.calls, []);
}

#[test]
fn a_leader_claims_a_task_only_when_its_pod_can_run_it() {
    let mut term = migrating(&["migrate", "seed"]);
    term.step(Event::Capabilities(Capabilities::default()));
    term.answer(OutcomeKind::Done);
    term.take();
    assert_matches!(term.calls[..], []);
    term.step(Event::Capabilities(Capabilities::ALL));
    term.take();
    assert_eq!(term.calls.len(), 1);
}

#[test]
fn a_leader_goes_on_after_the_last_retry_while_the_app_has_no_ready_pod() {
    let mut term = migrating(&["migrate"]);
    term.edit(|file| {
        file.has_no_ready_pod = true;
        file.startups[0].has_default_retry = true;
    });
    let failed_at = term.now;
    term.answer(OutcomeKind::Rejected);
    term.pass(failed_at + 29_999);
    assert_matches!(term.calls[..], []);
    term.pass(term.now + 1);
    assert_eq!(term.calls[0].attempt.number, 2);
}
