//! Tests of edits that leave a server which is dead, full, read-only or locked.

use cabloy_model::problem::ProblemKind;
use cabloy_model::redis_edit::{ConnectionCheck, EditStep};
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::agent_status::ConnectionTest;
use cabloy_model::switchover::{Commit, Outage, OutageCause, Stage};

use super::{switchovers::outage, *};
use crate::Obstacle;

impl World {
    /// Returns an app after an edit from `a` to `b`, with one new pod.
    pub(super) fn borrowing() -> Self {
        let mut world = Self::running(&json!({}));
        world.edit_field("/redis/host", json!("b"));
        world.start();
        world
    }

    /// Returns an app whose edit from `a` to `b` waits for its test.
    fn testing() -> Self {
        let mut world = Self::running(&json!({}));
        world.tests_edits = true;
        world.reconcile();
        world.old_server_answers(None);
        world.edit_field("/redis/host", json!("b"));
        assert_eq!(world.step, Some(EditStep::Test));
        world
    }

    /// Lets the agent report that all connections work, except that the old server may have this problem.
    fn old_server_answers(&mut self, reason: Option<ProblemKind>) {
        let test = |entry: &ConnectionCheck| {
            let error = reason.filter(|_| entry.is_left).map(|reason| Problem {
                reason,
                message: "refused".into(),
                path: None,
            });
            let partial = false;
            (
                entry.connection.id(),
                ConnectionTest {
                    is_empty: false,
                    partial,
                    error,
                },
            )
        };
        let file = self.observed.agent_file.as_ref().unwrap();
        let mut status = AgentStatus {
            connection_tests: file.unverified.iter().map(test).collect(),
            ..AgentStatus::default()
        };
        status.config.hash = Some("loaded".to_owned());
        self.observed.reports = [("1".to_owned(), PollResult::Answered(Arc::new(status)))].into();
        self.reconcile();
    }

    fn old_server_is_silent_for(&mut self, seconds: u64) {
        self.agents_see(|progress| progress.old_server_outage = Some(outage(seconds)));
    }

    pub(super) fn old_server_is_lost_in(&mut self, seconds: i64) {
        self.details = Some(MoveDetails {
            old_server_lost_at: Some(self.observed.at + SignedDuration::from_secs(seconds)),
            ..MoveDetails::default()
        });
        self.report();
        self.reconcile();
    }

    fn is_forced(&self) -> bool {
        matches!(self.open().stage, Stage::Forced(_))
    }

    /// Lets time pass, in addition to the second of each reconcile.
    fn wait(&mut self, seconds: i64) {
        self.observed.at += SignedDuration::from_secs(seconds);
    }
}

#[test]
fn an_old_server_is_dead_60_s_after_the_last_contact_even_if_new_agents_have_just_started() {
    let mut world = World::borrowing();
    world.old_server_is_silent_for(10);
    world.wait(48);
    world.old_server_is_silent_for(2);
    assert!(!world.is_forced(), "59 s have passed");
    world.old_server_is_silent_for(3);
    assert!(world.is_forced());
}

#[test]
fn an_old_server_that_died_long_before_the_edit_waits_only_for_a_new_pod() {
    let mut world = World::running(&json!({}));
    world.edit_field("/redis/host", json!("b"));
    world.old_server_is_silent_for(300);
    assert!(!world.is_forced());
    world.start();
    world.old_server_is_silent_for(1);
    assert!(world.is_forced());
}

#[test]
fn the_agent_with_the_latest_contact_decides_since_when_the_old_server_is_silent() {
    let mut world = World::borrowing();
    world.agent_sees("near", |_| {});
    world.agent_sees("cut off", |progress| {
        progress.old_server_outage = Some(outage(300));
    });
    assert!(!world.is_forced(), "one agent reaches it");
    world.agent_sees("near", |progress| {
        progress.old_server_outage = Some(outage(1));
    });
    assert!(!world.is_forced(), "it restarts");

    world.agents_see(|_| {});
    world.wait(600);
    world.old_server_is_silent_for(1);
    assert!(!world.is_forced(), "it has answered between two outages");
}

#[test]
fn an_old_server_that_answers_with_an_error_is_never_dead() {
    for cause in [OutageCause::Refused, OutageCause::MissingSecret] {
        let mut world = World::borrowing();
        let refusal = |seconds| Outage {
            cause,
            ..outage(seconds)
        };
        world.agents_see(|progress| progress.old_server_outage = Some(refusal(59)));
        assert_eq!(world.open().stage, Stage::Borrowing);
        world.agents_see(|progress| progress.old_server_outage = Some(refusal(60)));
        assert_eq!(world.all_open(), []);
        assert!(world.reasons().contains(&"SwitchoverGivenUp"));
        assert!(!world.reasons().contains(&"MoveAbandoned"));
    }
}

#[test]
fn an_old_server_that_refuses_new_pods_in_the_test_gives_a_plain_rollout() {
    for (reason, seconds, cause) in [
        (ProblemKind::OutOfMemory, 0, "it is full"),
        (ProblemKind::WrongPassword, 10, "refused"),
        (ProblemKind::MissingSecret, 10, "its Secret is gone"),
        (ProblemKind::ReadOnlyMaster, 30, "refused"),
    ] {
        let mut world = World::testing();
        for _ in 0..seconds {
            world.old_server_answers(Some(reason));
            assert_eq!(world.step, Some(EditStep::Test), "{reason}");
        }
        world.old_server_answers(Some(reason));
        assert_eq!(world.step, Some(EditStep::Switch), "{reason}");
        assert_eq!(world.all_open(), []);
        let refusal = format!("new pods cannot use a:6379/0: {cause}");
        let given_up = &world.planned.switchovers.state.given_up;
        assert!(given_up[0].summary.contains(&refusal), "{given_up:?}");
        let obstacle = Obstacle::OldServerRefuses(refusal);
        assert_eq!(world.inexact("auth"), Some(&obstacle));
        assert_eq!(world.moves("auth"), ["a b rolling"]);
    }
}

#[test]
fn a_failover_or_a_restart_of_the_old_server_in_the_test_keeps_the_switchover() {
    for last in [ProblemKind::Unreachable, ProblemKind::Loading] {
        let mut world = World::testing();
        world.old_server_answers(Some(ProblemKind::ReadOnlyMaster));
        assert_eq!(world.step, Some(EditStep::Test));
        world.old_server_answers(Some(last));
        assert_eq!(world.open().stage, Stage::Borrowing);
    }
}

#[test]
fn the_copy_in_place_of_a_switchover_ends_early_only_when_the_old_server_is_lost() {
    let mut world = World::borrowing();
    world.agents_see(|progress| progress.old_server_refusal = Some("it is full".into()));
    assert_eq!(world.all_open(), []);
    world.with_jobs.clear();
    world.report();
    world.reconcile();
    assert_eq!(world.moves("auth"), ["a b rolling"]);
    assert_eq!(world.moves("cache"), ["a b rolling"]);

    world.roll();
    world.report();
    world.reconcile();
    assert_eq!(world.moves("auth"), ["a b"], "the error has another cause");

    world.old_server_is_lost_in(30);
    assert_eq!(world.moves("auth"), ["a b"], "it may only restart");
    world.old_server_is_lost_in(0);
    assert_eq!(world.moves("auth"), [""; 0]);
    assert_eq!(world.moves("queue"), ["a b"], "jobs wait for a person");
    assert_eq!(world.reasons().last(), Some(&"MoveAbandoned"));
}

#[test]
fn only_a_switchover_with_a_copy_continues_the_lineage_of_the_data() {
    for (pause_ms, continues) in [(Some(50), true), (None, false)] {
        let mut world = World::borrowing();
        let first = world.open().data_since;
        world.roll();
        let commit = Commit {
            pause_ms,
            ..Commit::default()
        };
        world.agents_see(|progress| progress.commit = Some(commit.clone()));
        world.edit_field("/redis/host", json!("a"));
        assert_eq!(world.open().data_since == first, continues);
    }
}

#[test]
fn sign_ins_with_move_none_stay_behind_in_a_plain_rollout_too() {
    let redis = json!({ "host": "a", "roles": { "auth": { "move": "None" } } });
    let mut world = World::running(&json!({ "redis": redis }));
    world.edit_field("/redis/host", json!("b"));
    world.agents_see(|progress| progress.old_server_refusal = Some("it is full".into()));
    assert_eq!(world.all_open(), []);
    assert_eq!(world.moves("auth"), [""; 0]);
}

#[test]
fn a_switchover_that_was_given_up_is_forgotten_when_no_role_wants_its_server() {
    let mut world = World::testing();
    world.old_server_answers(Some(ProblemKind::OutOfMemory));
    world.tests_edits = false;
    world.roll();
    assert_eq!(world.planned.switchovers.state.given_up.len(), 1);
    world.edit_field("/redis/host", json!("c"));
    assert_eq!(world.planned.switchovers.state.given_up, []);
}

#[test]
fn sign_ins_with_move_copy_wait_for_a_person_in_a_plain_rollout() {
    let redis = json!({ "host": "a", "roles": { "auth": { "move": "Copy" } } });
    let mut world = World::running(&json!({ "redis": redis }));
    world.edit_field("/redis/host", json!("b"));
    world.agents_see(|progress| progress.old_server_refusal = Some("it is full".into()));
    world.roll();
    world.with_jobs.clear();
    world.old_server_is_lost_in(0);
    assert_eq!(world.moves("auth"), ["a b"]);
}

#[test]
fn the_copy_of_sign_ins_in_a_plain_rollout_empties_the_caches_and_reports_its_keys() {
    let redis = json!({ "host": "a", "roles": { "queue": { "host": "jobs" } } });
    let mut world = World::running(&json!({ "redis": redis }));
    // Only such a server answers in a report.
    world.with_jobs.insert("a:6379/0".into());
    world.edit_field("/redis/host", json!("b"));
    world.agents_see(|progress| progress.old_server_refusal = Some("it is full".into()));
    let open = world
        .planned
        .open
        .iter()
        .filter(|open| !open.emptied.is_empty());
    let emptied: Vec<_> = open
        .map(|open| format!("{} {}", open.role, open.emptied.join(" ")))
        .collect();
    assert_eq!(emptied, ["default summer_shop:"]);

    world.roll();
    world.reconcile();
    world.report();
    world.reconcile();
    let copied = world
        .notices
        .iter()
        .find(|notice| notice.reason == "KeysCopied");
    assert_eq!(
        copied.unwrap().note,
        "role auth: 12 keys were copied from a:6379/0 to b:6379/0"
    );
}

#[test]
fn a_switchover_that_was_given_up_is_remembered_until_another_one_goes_to_its_server() {
    let mut world = World::running(&json!({}));
    world.edit_field("/redis/roles", json!({ "io": { "host": "b" } }));
    world.agents_see(|progress| progress.old_server_refusal = Some("it is full".into()));
    world.edit_field("/redis/roles/cache", json!({ "host": "c" }));
    assert_eq!(world.planned.switchovers.state.given_up.len(), 1);
    world.edit_field("/redis/roles/cache/host", json!("b"));
    assert_eq!(world.open().to.server, "b:6379/0");
    assert_eq!(world.planned.switchovers.state.given_up, []);
}
