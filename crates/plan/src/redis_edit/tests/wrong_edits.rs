//! Tests of the test before a switch.

use cabloy_model::{
    problem::ProblemKind,
    redis_edit::{Blocks, EditStep, TestFailure},
    reports::{agent_problem::Problem, agent_status::ConnectionTest},
    switchover::Stage,
};

use super::*;

impl World {
    /// Returns an app on server `a` whose agent can test, just after an edit to `host`.
    fn edited(host: &str) -> Self {
        let mut world = Self::new("a");
        world.tests_edits = true;
        world.answer(false, None);
        world.edit(host);
        world.reconcile();
        world
    }

    /// Lets the first pod report one result for all connections.
    fn answer(&mut self, partial: bool, error: Option<&str>) {
        let error = error.map(|text| Problem {
            reason: ProblemKind::Unreachable,
            message: text.into(),
            path: None,
        });
        let tests = self.file().unverified.iter().map(|entry| {
            (
                entry.connection.id(),
                ConnectionTest {
                    partial,
                    error: error.clone(),
                    is_empty: false,
                },
            )
        });
        let mut status = AgentStatus {
            connection_tests: tests.collect(),
            ..AgentStatus::default()
        };
        status.config.hash = Some("loaded".to_owned());
        self.observed.reports = [("1".to_owned(), PollResult::Answered(Arc::new(status)))].into();
        self.reconcile();
    }

    /// Lets the agent of this app test each later edit.
    pub(super) fn with_tests(mut self) -> Self {
        self.tests_edits = true;
        self.answer(false, None);
        self
    }

    /// Changes the last answer of the first pod, and reconciles.
    fn change_answer(&mut self, change: impl Fn(&mut AgentStatus)) {
        let mut status = self.observed.reports["1"].status().unwrap().clone();
        change(&mut status);
        self.observed.reports = [("1".to_owned(), PollResult::Answered(Arc::new(status)))].into();
        self.reconcile();
    }

    fn failure(&self) -> Option<&TestFailure> {
        let test = self.file().operator_state.redis.test.as_ref()?;
        test.failure.as_ref()
    }

    fn file(&self) -> &AgentFile {
        self.observed.agent_file.as_ref().unwrap()
    }

    fn has_switched(&self) -> bool {
        self.observed
            .workloads
            .values()
            .flatten()
            .next()
            .unwrap()
            .boot()
            != self.observed.pods[0].boot_config_map.as_deref()
    }
}

#[test]
fn a_failed_edit_changes_nothing_even_if_agents_fall_silent_and_its_revert_leaves_nothing() {
    let mut world = World::edited("typo");
    world.answer(false, Some("no such host"));
    world.observed.reports.clear();
    world.observed.at += SignedDuration::from_hours(1);
    world.reconcile();
    assert_eq!(
        (
            world.step,
            world.has_switched(),
            world.file().election.sets.len()
        ),
        (Some(EditStep::Test), false, 1)
    );
    let failure = world
        .file()
        .operator_state
        .redis
        .test
        .clone()
        .unwrap()
        .failure
        .unwrap();
    assert!(
        failure
            .message
            .ends_with("queue, redlock cannot use typo:6379/0: no such host"),
        "{failure:?}"
    );
    world.edit("a");
    world.reconcile();
    assert_eq!(
        (world.step, world.has_switched(), world.reasons()),
        (None, false, vec![])
    );
    assert_eq!(world.file().unverified, []);
}

#[test]
fn an_edit_continues_when_its_server_appears_and_ends_with_evidence() {
    let mut world = World::edited("b");
    world.answer(false, Some("refused"));
    assert!(!world.has_switched());
    world.answer(false, None);
    assert_eq!(
        (world.step, world.has_switched()),
        (Some(EditStep::Switch), true)
    );
    world.roll();
    world.reconcile();
    assert_eq!(world.step, Some(EditStep::Move));
    world.report();
    world.reconcile();
    let end = |role: &str| {
        world
            .file()
            .operator_state
            .former_servers
            .iter()
            .find(|server| server.role == role)
            .unwrap()
            .end
    };
    assert_eq!(
        (end("queue"), end("limiter")),
        (MoveEnd::Verified, MoveEnd::NotWanted)
    );
}

#[test]
fn pods_with_an_untried_secret_stay_unready_after_the_revert_and_leave_no_move() {
    let mut world = World::edited("b");
    world.answer(true, None);
    assert!(world.has_switched());
    world.start();
    world.edit("a");
    world.reconcile();
    let entry = &world.file().unverified[0];
    assert_eq!(
        (entry.blocks, entry.withdrawn, world.has_switched()),
        (Blocks::Pods, true, false)
    );
    assert_eq!(world.file().moves, []);
}

#[test]
fn the_annotation_skips_the_test_of_one_edit() {
    let mut world = World::edited("b");
    world.skipped = Some(crate::edit_id(&sound(&world.spec)));
    world.reconcile();
    assert!(world.has_switched() && world.file().unverified.is_empty());
    world.edit("c");
    world.reconcile();
    assert_eq!(world.step, Some(EditStep::Test));
}

#[test]
fn a_revert_writes_the_template_of_the_working_pods_even_after_an_upgrade_of_the_operator() {
    let mut world = World::edited("b");
    let boot = world.observed.pods[0].boot_config_map.clone();
    world.observed.revisions.push(crate::ObservedRevision {
        owner: "w".into(),
        boot: boot.clone(),
        ..Default::default()
    });
    world.answer(true, None);
    world.edit("a");
    let upgraded = crate::Settings {
        agent_version: "next".into(),
        ..settings()
    };
    let plan = build(&sound(&world.spec), &world.observed, &upgraded)
        .unwrap()
        .workloads
        .remove(0)
        .1;
    let WorkloadPlan::Apply {
        template: Some(template),
        ..
    } = plan
    else {
        panic!("{plan:?}")
    };
    assert_eq!(
        template["metadata"]["annotations"]["cabloy.io/boot"],
        json!(boot)
    );
}

fn with_password(host: &str) -> Value {
    json!({ "host": host, "passwordSecretRef": { "name": "login", "key": "password" } })
}

fn about_password(reason: ProblemKind) -> Problem {
    Problem {
        reason,
        message: "it fails".into(),
        path: Some("/etc/cabloy/secrets/default/password".into()),
    }
}

#[test]
fn without_agents_an_edit_applies_at_once() {
    let mut world = World::edited("b");
    assert!(!world.has_switched());
    world.edit_field("/agent", json!({ "enabled": false }));
    assert_eq!(world.step, Some(EditStep::Switch));
}

#[test]
fn an_edit_waits_one_minute_for_running_agents_that_the_operator_has_not_polled_yet() {
    let mut world = World::new("a").with_tests();
    world.observed.reports.clear();
    world.observed.pods[0].agent_runs = true;
    world.observed.pods[0].ip = Some([10, 0, 0, 7].into());
    world.edit_field("/redis/host", json!("b"));
    world.observed.at += SignedDuration::from_secs(58);
    world.reconcile();
    assert!(!world.has_switched(), "59 s have passed");
    world.reconcile();
    assert!(world.has_switched());
    assert_eq!(world.file().unverified[0].blocks, Blocks::Pods);
}

#[test]
fn a_failure_stays_while_a_restarted_agent_has_no_result() {
    let mut world = World::edited("typo");
    world.answer(false, Some("no such host"));
    let failure = world.failure().cloned().unwrap();
    world.observed.at += SignedDuration::from_hours(1);
    world.change_answer(|status| status.connection_tests.clear());
    assert_eq!(world.failure(), Some(&failure));
    assert!(!world.has_switched());
}

#[test]
fn a_failure_names_a_missing_secret_and_whether_it_may_pass() {
    let advice = "create Secret login with a value for key password (kubelet may need a minute or \
                  two to mount it), or correct its name";
    for (reason, end, is_transient) in [
        (ProblemKind::MissingSecret, advice, false),
        (ProblemKind::WrongPassword, "it fails", false),
        (ProblemKind::Loading, "it fails", true),
    ] {
        let mut world = World::new("a").with_tests();
        world.edit_field("/redis", with_password("b"));
        world.answer(false, Some("refused"));
        world.change_answer(|status| {
            for test in status.connection_tests.values_mut() {
                test.error = Some(about_password(reason));
            }
        });
        let failure = world.failure().unwrap();
        assert!(failure.message.ends_with(end), "{failure:?}");
        assert_eq!(failure.is_transient, is_transient, "{reason}");
    }
}

#[test]
fn a_key_in_a_failure_stays_private_also_when_the_failure_is_stored() {
    let mut world = World::edited("b");
    world.answer(false, Some("refused"));
    world.change_answer(|status| {
        let tests = status.connection_tests.values_mut();
        for error in tests.filter_map(|test| test.error.as_mut()) {
            error.message = cabloy_model::message!["it has keys"].quoting("sess:mei");
        }
    });
    let message = &world.failure().unwrap().message;
    assert!(message.ends_with("it has keys: sess:mei"), "{message:?}");
    assert!(!message.for_event().contains("mei"), "{message:?}");
}

#[test]
fn a_new_agent_that_loads_nothing_without_its_secret_fails_the_test() {
    let mut world = World::new("a").with_tests();
    world.edit_field("/redis", with_password("b"));
    world.answer(true, None);
    world.start();
    world.stop_oldest();
    world.observed.pods[0].uid = "1".into();
    world.change_answer(|status| {
        status.connection_tests.clear();
        status.config.hash = None;
        status.problems = vec![about_password(ProblemKind::MissingSecret)];
    });
    let failure = world.failure().unwrap();
    assert!(
        failure.message.contains("create Secret login"),
        "{failure:?}"
    );
}

#[test]
fn an_untried_connection_is_listed_until_an_agent_has_used_it() {
    let mut world = World::edited("b");
    world.answer(true, None);
    assert_eq!(world.step, Some(EditStep::Test));
    world.answer(false, None);
    assert_eq!(world.file().unverified, []);
    assert_eq!(world.step, Some(EditStep::Switch));
}

#[test]
fn a_reverted_connection_is_forgotten_when_no_pod_or_revision_has_it() {
    let mut world = World::edited("b");
    world.answer(true, None);
    world.edit_field("/redis/host", json!("a"));
    assert!(world.file().unverified[0].withdrawn);
    world.reconcile();
    assert_eq!(world.file().unverified, []);
}

#[test]
fn without_a_ready_pod_an_edit_blocks_nothing_and_its_server_counts_as_unused() {
    let mut world = World::new("a").with_tests();
    world.observed.pods.clear();
    world.edit_field("/redis/host", json!("typo"));
    assert_eq!(world.file().unverified[0].blocks, Blocks::Nothing);
    assert_eq!(world.step, Some(EditStep::Switch));

    world.start();
    world.reconcile();
    world.edit_field("/redis/host", json!("b"));
    let unused: Vec<_> = world
        .planned
        .open
        .iter()
        .filter(|open| open.role == "queue")
        .map(|open| (open.from.server(), open.unused))
        .collect();
    assert_eq!(
        unused,
        [("a:6379/0".into(), false), ("typo:6379/0".into(), true)]
    );
}

#[test]
fn an_edit_that_other_fields_need_is_not_held_but_keeps_its_pods_unready() {
    let redis = json!({ "connections": { "a": { "host": "a" } }, "roles": { "cache": { "connection": "a" } } });
    let mut world = World::running(&json!({ "redis": redis })).with_tests();
    world.spec["nativeSchedules"] = json!("Guard");
    world.edit_field("/redis", json!({ "host": "a" }));
    assert!(world.has_switched());
    assert_eq!(world.file().unverified[0].blocks, Blocks::Pods);
}

#[test]
fn a_held_edit_does_not_bring_vona_the_merge_that_only_it_needs() {
    let mut world = World::running(&json!({ "app": { "framework": "vona" } })).with_tests();
    world.edit_field("/redis/roles", json!({ "queue": { "host": "typo" } }));
    world.answer(false, Some("no such host"));
    assert_eq!(world.step, Some(EditStep::Test));
    assert!(!world.has_switched());
}

#[test]
fn agents_test_only_the_old_servers_that_a_role_leaves() {
    let redis = json!({ "host": "main", "roles": { "io": { "host": "a" } } });
    let mut world = World::running(&json!({ "redis": redis })).with_tests();
    world.edit_field("/redis/roles/io/host", json!("b"));
    let tested: Vec<_> = world
        .file()
        .unverified
        .iter()
        .map(|entry| (entry.connection.client.server(), entry.is_left))
        .collect();
    assert_eq!(
        tested,
        [("b:6379/0".into(), false), ("a:6379/0".into(), true)]
    );
}

#[test]
fn a_switchover_waits_for_its_own_untried_connection_but_not_for_a_held_edit() {
    let mut world = World::running(&json!({})).with_tests();
    world.edit_field("/redis/host", json!("b"));
    world.answer(true, None);
    world.answer(true, None);
    assert!(world.has_switched());
    world.start();
    world.stop_oldest();
    world.reconcile();
    assert_eq!(world.open().stage, Stage::Borrowing);

    world.become_ready();
    world.observed.pods[0].uid = "1".into();
    world.answer(false, None);
    world.edit_field("/redis/host", json!("c"));
    assert_eq!(world.step, Some(EditStep::Test));
    assert_eq!(world.open().to.server, "b:6379/0");
    assert_eq!(world.open().stage, Stage::Announced);
}

#[test]
fn other_edits_wait_for_the_first_result_of_a_test_but_not_for_one_that_fails() {
    let mut world = World::edited("typo");
    world.edit_field(
        "/workloads",
        json!([{ "name": "web", "nodeOptions": "--trace-warnings" }]),
    );
    assert!(!world.has_switched());
    world.answer(false, Some("no such host"));
    assert!(
        world.has_switched(),
        "the pods restart with their old server"
    );
    assert_eq!(world.file().moves, []);
}

#[test]
fn the_revert_of_an_untried_secret_restarts_no_working_pod() {
    let mut world = World::new("a").with_tests();
    world.edit_field("/redis", with_password("b"));
    world.answer(true, None);
    world.start();
    world.edit_field("/redis", json!({ "host": "a" }));
    assert!(!world.has_switched());
}
