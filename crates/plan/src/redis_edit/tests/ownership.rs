//! Tests of how agents learn that the jobs on a server are those of the app.

use super::*;

fn generic_app_after_an_edit() -> World {
    let redis = json!({ "host": "a", "roles": { "queue": {} } });
    let mut world = World::running(&json!({ "app": { "framework": "generic" }, "redis": redis }));
    world.edit_field("/redis/host", json!("b"));
    world
}

#[test]
fn the_jobs_of_a_generic_app_are_guessed_until_the_resource_names_their_prefix() {
    let jobs = |world: &World| {
        let [open] = &world.planned.open[..] else {
            panic!("{:?}", world.planned.open);
        };
        let MovedData::Jobs { prefix, .. } = &open.data else {
            panic!("{open:?}");
        };
        (format!("{} {prefix}", open.role), open.ownership)
    };
    let mut world = generic_app_after_an_edit();
    assert_eq!(jobs(&world), ("queue bull".into(), Ownership::Guessed));
    world.edit_field("/queues", json!({ "prefix": "shop:" }));
    assert_eq!(jobs(&world), ("queue shop".into(), Ownership::Declared));
}

#[test]
fn a_confirmation_counts_only_for_the_move_with_its_id() {
    let world = generic_app_after_an_edit();
    let id = world.planned.open[0].id;
    for (named, ownership) in [(id, Ownership::Confirmed), (id - 1, Ownership::Guessed)] {
        let mut validated = sound(&world.spec);
        validated.requests.confirmed_moves = [("queue".into(), named)].into();
        let planned = plan(&validated, &world.observed, Switchovers::default());
        assert_eq!(planned.open[0].ownership, ownership);
    }
}
