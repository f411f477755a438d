//! Which report ends which request.

use super::*;

impl World {
    /// Returns an operator that has bound a rerun of `migrate`, and the revision of that task without the rerun.
    fn with_rerun() -> (Self, String) {
        let mut world = Self::with_request(RERUN, "");
        let code = world.deploy("first");
        world.annotations.insert(RERUN.into(), "migrate/a".into());
        world.reconcile();
        (world, code)
    }

    fn report_task(&mut self, name: &str, revision: &str, state: &str) {
        let task = json!({"name": name, "revision": revision, "state": state, "attempt": 1});
        let status = AgentStatus {
            startups: vec![serde_json::from_value(task).unwrap()],
            ..AgentStatus::default()
        };
        self.observed.reports = [("pod".into(), PollResult::Answered(Arc::new(status)))].into();
        self.reconcile();
    }
}

#[test]
fn a_request_that_is_added_later_runs_unless_it_is_more_than_a_day_old() {
    for (id, state) in [
        ("mei.20261216T120000Z", Open),
        ("mei.20261216T115959Z", Abandoned),
    ] {
        let mut world = World::with_request(TRIGGER, "");
        world.identity.created = Some(world.observed.at);
        world.reconcile();
        world
            .annotations
            .insert(TRIGGER.into(), format!("pay/{id}"));
        world.reconcile();
        assert_eq!(world.state(), state, "{id}");
    }
}

#[test]
fn a_request_for_one_shard_ends_with_that_shard() {
    let mut world = World::with_request(TRIGGER, "pay.1of2/a");
    world.spec["schedules"][0]["shards"] = json!(2);
    assert_eq!(world.reconcile(), ["pay.1of2"]);
    world.report(&[report("pay.0of2", false), report("pay.1of2", true)]);
    assert_eq!(world.reconcile(), NOBODY);
    assert_eq!(world.state(), Finished);
}

#[test]
fn the_end_of_a_request_leaves_the_others_of_its_schedule() {
    let mut world = World::with_request(TRIGGER, "pay/a,pay/b");
    world.report(&[report("pay", true)]);
    world.reconcile();
    let triggers = &world.file().schedules[0].triggers;
    let ids: Vec<_> = triggers.iter().map(|trigger| &trigger.id).collect();
    assert_eq!(ids, ["b"]);
}

#[test]
fn agents_get_a_backfill_of_failed_ticks_until_it_has_finished() {
    let part = "pay/a/2026-12-01T00:00:00Z/2026-12-03T00:00:00Z/failed";
    let mut world = World::with_request(BACKFILL, part);
    for (has_finished, repairs, state) in [(false, 1, Open), (true, 0, Finished)] {
        world.report(&[report("pay", has_finished)]);
        world.reconcile();
        assert_eq!(world.file().schedules[0].repairs.len(), repairs);
        assert_eq!(world.state(), state);
    }
}

#[test]
fn a_trigger_of_a_native_schedule_waits_until_a_leader_has_read_those() {
    let mut world = World::with_request(TRIGGER, "app/shop.bill/a");
    world.spec["nativeSchedules"] = json!("Guard");
    world.report(&[]);
    world.reconcile();
    assert_eq!(world.state(), Open);
    let guard = world.file().guard.clone().unwrap();
    assert_eq!(guard.requests.triggers, BTreeMap::new());
}

#[test]
fn a_rerun_finishes_with_any_result_of_its_own() {
    for (task, suffix, result, state) in [
        ("migrate", "~a", "Done", Finished),
        ("migrate", "~a", "Failed", Finished),
        ("migrate", "~a", "Running", Open),
        ("migrate", "", "Done", Open),
        ("seed", "~a", "Done", Open),
    ] {
        let (mut world, code) = World::with_rerun();
        world.report_task(task, &format!("{code}{suffix}"), result);
        assert_eq!(world.state(), state, "{task}{suffix} {result}");
    }
}

#[test]
fn a_finished_rerun_applies_to_no_other_task_and_no_later_revision() {
    let (mut world, code) = World::with_rerun();
    let rerun = format!("{code}~a");
    world.report_task("migrate", &rerun, "Done");

    let seed = json!({"name": "seed", "revision": code, "target": {"http": {"path": "/"}}});
    world.spec["startups"].as_array_mut().unwrap().push(seed);
    assert_eq!(world.deploy("first"), rerun);
    assert_eq!(world.file().revisions["first"].startups["seed"], code);
    assert!(!world.deploy("second").contains('~'));
}
