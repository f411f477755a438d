//! Tests of switchovers that a person forces, that run side by side, or that earlier pods prevent.

use cabloy_model::names::BOOT_FILE;
use cabloy_model::redis_edit::EditStep;
use cabloy_model::switchover::{Delay, Outage, OutageCause, Stage};

use super::{
    switchovers::{committed, masters, outage},
    *,
};
use crate::Obstacle;

impl World {
    fn abandon(&mut self) {
        self.abandoned.insert(("auth".into(), self.open().id));
        self.agents_see(|_| {});
    }

    /// Returns an app on server `a`, just after role `io` got server `b`.
    fn with_io_on_b() -> Self {
        let mut world = Self::running(&json!({}));
        world.edit_field("/redis/roles", json!({ "io": { "host": "b" } }));
        world
    }

    /// Gives the newest pod the settings of a release whose pods cannot borrow a server.
    fn downgrade_newest_pod(&mut self) {
        let pod = self.observed.pods.last().unwrap();
        let boot = self
            .observed
            .config_maps
            .get_mut(pod.boot_config_map.as_ref().unwrap());
        let text = boot
            .unwrap()
            .data
            .as_mut()
            .unwrap()
            .get_mut(BOOT_FILE)
            .unwrap();
        let mut file: Value = serde_json::from_str(text).unwrap();
        file.as_object_mut().unwrap().remove("borrowing").unwrap();
        *text = file.to_string();
        self.reconcile();
    }
}

#[test]
fn an_abandoned_switchover_is_forced_and_stays_so_without_the_annotation() {
    for mut world in [World::borrowing(), World::permitted()] {
        world.abandon();
        assert_eq!(world.open().stage, Stage::Forced("one".into()));
        world.abandoned.clear();
        world.reconcile();
        assert_eq!(world.open().stage, Stage::Forced("one".into()));
    }
}

#[test]
fn an_obstacle_is_named_while_its_switchover_is_still_being_withdrawn() {
    let mut world = World::borrowing();
    world.abandon();
    world.abandoned.clear();
    world.agents_see(|progress| progress.obstacle = Some("no scripts".into()));
    assert_eq!(world.open().stage, Stage::Withdrawing("one".into()));
    assert_eq!(
        world.inexact("auth"),
        Some(&Obstacle::Reported("no scripts".into()))
    );
}

#[test]
fn a_withdrawal_ends_when_the_new_server_has_refused_the_agents_for_60_s() {
    let mut world = World::permitted();
    world.edit_field("/redis/host", json!("a"));
    for (seconds, open) in [(59, 1), (60, 0)] {
        world.agents_see(|progress| {
            progress.new_server_outage = Some(Outage {
                cause: OutageCause::Refused,
                ..outage(seconds)
            });
        });
        assert_eq!(world.all_open().len(), open, "{seconds} s");
    }
}

#[test]
fn a_switchover_is_a_warning_only_if_the_new_server_could_not_take_some_keys() {
    for (kept, incomplete, is_warning) in [(0, 0, false), (1, 0, false), (0, 1, true)] {
        let mut world = World::permitted();
        world.agents_see(|progress| {
            committed(progress);
            let commit = progress.commit.as_mut().unwrap();
            commit.kept = vec!["auth_shop:".into(); kept];
            commit.incomplete = vec!["auth_shop:".into(); incomplete];
        });
        let notice = world.notices.last().unwrap();
        assert_eq!(
            (notice.reason, notice.is_warning),
            ("SwitchedOver", is_warning)
        );
    }
}

#[test]
fn roles_that_leave_for_different_servers_switch_independently() {
    let mut world = World::with_io_on_b();
    let of_io = world.open().id;
    world.edit_field("/redis/roles/cache", json!({ "host": "c" }));
    assert_eq!(world.all_open().len(), 2);
    world.roll();
    world.agents_see(|progress| {
        if progress.id == of_io {
            committed(progress);
        }
    });
    assert_eq!(world.active("io").unwrap(), "b/0");
    assert_eq!(world.active("cache").unwrap(), "a/0");
    assert_eq!(world.open().roles(), ["cache"]);
}

#[test]
fn an_edit_without_jobs_moves_until_its_switchover_has_ended() {
    let mut world = World::with_io_on_b();
    world.roll();
    world.reconcile();
    assert_eq!(world.step, Some(EditStep::Move));
    world.agents_see(committed);
    assert_eq!(world.step, None);
}

#[test]
fn the_server_of_a_removed_role_is_forgotten_with_its_last_pod() {
    let redis = json!({ "host": "a", "roles": { "own": { "host": "b" } } });
    let mut world = World::running(&json!({ "redis": redis }));
    world.edit_field("/redis/roles", json!({}));
    assert_eq!(world.active("own").unwrap(), "b/0");
    world.roll();
    world.reconcile();
    assert_eq!(world.active("own"), None);
}

#[test]
fn a_pod_that_cannot_borrow_prevents_a_switchover_only_if_it_has_the_new_server() {
    let mut world = World::with_io_on_b();
    world.downgrade_newest_pod();
    assert_eq!(world.open().stage, Stage::Borrowing);
    world.start();
    world.downgrade_newest_pod();
    assert_eq!(world.all_open(), []);
    assert_eq!(world.inexact("io"), Some(&Obstacle::PodsCannotBorrow));
}

#[test]
fn added_masters_are_not_exact_because_their_number_changes() {
    let mut world = World::running(&json!({ "redis": masters(&["a"]) }));
    world.edit_field("/redis", masters(&["a", "b", "c"]));
    assert_eq!(world.inexact("redlock"), Some(&Obstacle::OtherMasters));
}

#[test]
fn the_reports_give_the_furthest_copy_and_the_longest_outage_of_any_agent() {
    let mut world = World::borrowing();
    for (agent, copied, seconds) in [("a", 0, Some(9)), ("b", 12, None), ("c", 3, Some(2))] {
        world.agent_sees(agent, |progress| {
            progress.copied = copied;
            progress.old_server_outage = seconds.map(outage);
        });
    }
    let reports = crate::SwitchoverReports::of(&world.observed, world.open());
    assert_eq!(reports.copied(), Some(12));
    assert_eq!(reports.longest_old_server_outage(), Some(&outage(9)));
    assert_eq!(reports.old_server_outage(), None, "one agent reaches it");
}

#[test]
fn a_confirmation_ends_the_doubt_about_the_switchover_with_its_role_and_id() {
    let mut world = World::with_io_on_b();
    let doubt = Delay::OwnershipUnclear("prod/other uses the same keys".into());
    world.agents_see(|progress| progress.delay = Some(doubt.clone()));
    let reports = crate::SwitchoverReports::of(&world.observed, world.open());
    assert_eq!(reports.delay(), Some(&doubt));

    let id = world.open().id;
    for (role, named, is_confirmed) in
        [("io", id, true), ("io", id - 1, false), ("auth", id, false)]
    {
        let mut validated = sound(&world.spec);
        validated.requests.confirmed_moves = [(role.into(), named)].into();
        let moves = build(&validated, &world.observed, &settings())
            .unwrap()
            .moves;
        assert_eq!(
            moves.switchovers.state.open[0].is_confirmed, is_confirmed,
            "{role}/{named}"
        );
    }
}

#[test]
fn only_a_confirmation_after_keys_were_named_leaves_them_behind() {
    for was_confirmed in [false, true] {
        let mut world = World::with_io_on_b();
        let id = world.open().id;
        // Stores the result, as the operator does.
        let confirm = |world: &mut World, id: u64| {
            let mut validated = sound(&world.spec);
            validated.requests.confirmed_moves = [("io".into(), id)].into();
            let built = build(&validated, &world.observed, &settings()).unwrap();
            let file = world.observed.agent_file.as_mut().unwrap();
            file.switchovers = built.moves.switchovers.state;
            file.switchovers.open[0].clone()
        };
        world.agents_see(|progress| progress.can_skip_keys = true);
        let named = world.observed.reports.clone();
        world.agents_see(|progress| progress.can_skip_keys = false);
        let unnamed = world.observed.reports.clone();
        if was_confirmed {
            assert!(!confirm(&mut world, id).skips_keys);
        }

        world.observed.reports = named;
        let open = confirm(&mut world, id);
        assert_eq!(open.skips_keys, !was_confirmed);
        let asked = open.skip_id.unwrap_or(id);
        assert_eq!(asked != id, was_confirmed);
        assert!(confirm(&mut world, asked).skips_keys);

        // The next attempt removes the delay.
        world.observed.reports = unnamed;
        let open = confirm(&mut world, asked);
        assert!(open.skips_keys && open.is_confirmed);
    }
}

#[test]
fn switchovers_and_moves_of_one_edit_have_different_ids() {
    let mut world = World::running(&json!({}));
    let roles =
        json!({ "io": { "host": "b" }, "cache": { "host": "c" }, "queue": { "host": "d" } });
    world.edit_field("/redis/roles", roles);
    let of_switchovers = world.all_open().iter().map(|open| open.id);
    let of_moves = world.planned.open.iter().map(|open| open.id);
    let ids: BTreeSet<_> = of_switchovers.chain(of_moves).collect();
    assert_eq!(ids.len(), 3, "{ids:?}");
}

#[test]
fn clients_that_a_pod_switches_together_are_given_up_together() {
    let mut world = World::running(&json!({}));
    let on_b = json!({ "host": "b" });
    world.edit_field("/redis/roles", json!({ "io": on_b, "limiter": on_b }));
    world.start();
    world.edit_field("/redis/roles/limiter/host", json!("c"));
    let of_io = world
        .all_open()
        .iter()
        .find(|open| open.has_client("io"))
        .unwrap()
        .id;
    world.agents_see(|progress| {
        if progress.id == of_io {
            progress.obstacle = Some("no scripts".into());
        }
    });
    assert_eq!(world.all_open(), []);
    assert_eq!(
        world.inexact("limiter"),
        Some(&Obstacle::Reported("no scripts".into()))
    );
}
