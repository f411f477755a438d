//! Tests of what the status and the Events say about a move.

use cabloy_model::redis_edit::EditStep;

use super::*;
use crate::redis_edit::role_moves::notices;

impl World {
    /// Returns an app on server `a`, just after one of its roles got server `b`.
    fn with_moved_role(role: &str) -> Self {
        let mut world = Self::new("a");
        world.spec["redis"]["roles"] = json!({ role: { "host": "b" } });
        world.reconcile();
        world
    }

    fn open_move(&self) -> RoleMove {
        self.observed.agent_file.as_ref().unwrap().moves[0].clone()
    }

    fn unfinished(&self, left: u64) -> RoleMoveProgress {
        RoleMoveProgress {
            id: self.open_move().id,
            role: "queue".to_owned(),
            done: false,
            moved: 12,
            left,
            error: None,
            details: Some(MoveDetails::default()),
        }
    }
}

#[test]
fn a_move_waits_for_the_pods_on_the_old_server_and_for_no_other() {
    let mut world = World::with_moved_role("queue");
    world.start();
    let awaited = pods_on_old_server(&sound(&world.spec), &world.observed, &world.open_move());
    let uids: Vec<_> = awaited.iter().map(|pod| &pod.uid).collect();
    assert_eq!(uids, ["1"]);
}

#[test]
fn an_edit_moves_while_jobs_are_left_and_then_verifies() {
    let mut world = World::with_moved_role("queue");
    world.roll();
    for (left, step) in [(5, EditStep::Move), (0, EditStep::Verify)] {
        let status = AgentStatus {
            moves: vec![world.unfinished(left)],
            ..AgentStatus::default()
        };
        world.observed.reports =
            [("agent".to_owned(), PollResult::Answered(Arc::new(status)))].into();
        world.reconcile();
        assert_eq!(world.step, Some(step), "{left} jobs are left");
    }
}

#[test]
fn an_edit_of_the_masters_is_open_while_the_election_has_two_sets() {
    let mut world = World::with_moved_role("redlock");
    world.roll();
    world.reconcile();
    assert_eq!(world.step, Some(EditStep::Move));
}

#[test]
fn an_abandoned_move_reports_how_many_jobs_stay_if_that_is_known() {
    let world = World::with_moved_role("queue");
    let note = |left| {
        notices::end_notice(&world.open_move(), Some(&world.unfinished(left)), false)
            .unwrap()
            .note
    };
    assert_eq!(note(5), "role queue: 5 jobs stay on a:6379/0");
    assert_eq!(note(0), "role queue: jobs stay on a:6379/0");
}

#[test]
fn a_finished_move_does_not_claim_that_no_job_stays_if_some_do() {
    for (completed, native_schedules) in [(3, 0), (3, 3)] {
        let mut world = World::with_moved_role("queue");
        world.details = Some(MoveDetails {
            completed,
            native_schedules,
            ..MoveDetails::default()
        });
        world.roll();
        world.reconcile();
        world.report();
        world.reconcile();
        let note = &world.notices.last().unwrap().note;
        assert!(
            note.contains("3 jobs stay") && !note.contains("none stays"),
            "{note}"
        );
    }
}

#[test]
fn a_finished_move_frees_a_server_that_no_role_needs_unless_an_agent_warns() {
    for (warning, end) in [
        (None, "; the app does not need the old server any more"),
        (Some("2 keys stay"), "; none stays; 2 keys stay"),
    ] {
        let redis = json!({ "host": "main", "roles": { "queue": { "host": "a" } } });
        let mut world = World::running(&json!({ "redis": redis }));
        world.details.as_mut().unwrap().warning = warning.map(str::to_owned);
        world.edit_field("/redis/roles/queue/host", json!("b"));
        world.roll();
        world.reconcile();
        world.report();
        world.reconcile();
        let notice = world.notices.last().unwrap();
        assert!(notice.note.ends_with(end), "{notice:?}");
        assert_eq!(notice.is_warning, warning.is_some());
    }
}

#[test]
fn a_move_from_a_server_that_no_pod_has_worked_with_ends_when_an_agent_finds_nothing_there() {
    for (error, left, end) in [
        (None, 0, None),
        (Some("no connection"), 5, None),
        (Some("no connection"), 0, Some(MoveEnd::NeverUsed)),
    ] {
        let mut world = World::with_moved_role("queue");
        world.start();
        world.edit_field("/redis/roles/queue/host", json!("c"));
        world.roll();
        let from_b = RoleMoveProgress {
            id: world.planned.open[1].id,
            moved: 0,
            error: error.map(str::to_owned),
            ..world.unfinished(left)
        };
        world.observed.leader = Some(Arc::new(AgentStatus {
            moves: vec![from_b],
            ..AgentStatus::default()
        }));
        world.reconcile();
        assert_eq!(
            world.planned.former.first().map(|server| server.end),
            end,
            "{error:?} {left}"
        );
    }
}
