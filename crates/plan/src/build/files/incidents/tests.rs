use serde_json::json;

use super::*;
use crate::{
    build::tests::{agent_file, build, settings},
    ungated::tests::{Change, World, at},
    validate::tests::sound,
};

/// Writes the agents' file, and returns the number of its incidents.
fn reconcile(world: &mut World) -> usize {
    world.observed.ungated = [(world.reference.clone(), vec![world.first.clone()])].into();
    let file = agent_file(&build(&world.validated, &world.observed, &settings()).unwrap());
    let count = file.operator_state.incidents.recent.len();
    world.observed.agent_file = Some(file);
    count
}

fn migrate(world: &mut World) {
    reconcile(world);
    let file = world.observed.agent_file.as_mut().unwrap();
    let revision = file.revisions[""].startups["migrate"].clone();
    file.operator_state.startups = [("migrate".into(), vec![revision])].into();
}

#[test]
fn a_ready_pod_is_an_incident_only_if_its_release_should_have_waited() {
    let cases: [(&str, Change, usize); 9] = [
        ("created again", |_| {}, 1),
        (
            "not injected yet",
            |world| world.observed.revisions.clear(),
            1,
        ),
        (
            "the resource comes last",
            |world| world.validated.identity.created = Some(at(1_002)),
            1,
        ),
        (
            "ready before the resource",
            |world| world.validated.identity.created = Some(at(1_020)),
            0,
        ),
        (
            "a new pod of an old release",
            |world| world.first.created = at(-61),
            0,
        ),
        (
            "listed just now",
            |world| world.validated.identity.generation = 2,
            0,
        ),
        ("migrated", migrate, 0),
        (
            "another release is migrated",
            |world| {
                migrate(world);
                world.first.revision.containers[0].1 = "shop:3".into();
            },
            1,
        ),
        (
            "the file of a deleted resource",
            |world| {
                reconcile(world);
                world.validated.identity.created = Some(at(1_090));
            },
            0,
        ),
    ];
    for (name, change, expected) in cases {
        let mut world = World::new();
        change(&mut world);
        world.first.pods[0].ready_at = Some(at(1_020));
        world.observed.at = at(1_100);
        assert_eq!(reconcile(&mut world), expected, "{name}");
    }
}

#[test]
fn an_incident_is_recorded_once_and_outlasts_its_pod() {
    let mut world = World::new();
    assert_eq!(reconcile(&mut world), 0);
    world.first.pods[0].ready_at = Some(at(1_020));
    assert_eq!([reconcile(&mut world), reconcile(&mut world)], [1, 1]);
    world.first.pods.clear();
    assert_eq!(reconcile(&mut world), 1);
    world.observed.at += RETENTION;
    assert_eq!(reconcile(&mut world), 0);
}

#[test]
fn a_suspension_is_lost_only_if_it_ends_with_its_resource() {
    let suspensions: [Change; 2] = [
        |world| world.validated.requests.native_suspensions = ["app/shop.pay".into()].into(),
        |world| {
            world.validated.schedules[0].suspend = true;
            world.validated.schedules[0].suspended_by_request = true;
        },
    ];
    let schedule = json!({"name": "pay", "cron": "0 3 * * *", "target": {"http": {"path": "/"}}});
    let spec = json!({"nativeSchedules": "Guard", "schedules": [schedule]});
    for suspend in suspensions {
        for (uid, ends, expected) in [
            ("new", true, 1),
            ("new", false, 0),
            ("uid-of-mall", true, 0),
        ] {
            let mut world = World::new();
            world.validated = sound(&spec);
            suspend(&mut world);
            reconcile(&mut world);
            if ends {
                world.validated = sound(&spec);
            }
            world.validated.identity.uid = uid.into();
            assert_eq!(reconcile(&mut world), expected, "{uid} {ends}");
        }
    }
}
