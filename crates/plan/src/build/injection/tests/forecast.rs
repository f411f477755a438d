//! Which startup tasks `cabloy plan` announces for an edit.

use super::*;
use crate::build::tests::agent_file;
use crate::build::{Deploy, DueStartup, Overlay, assume_deploy, due_startups};

fn with_task(fields: &Value) -> Value {
    let mut task = json!({"name": "migrate", "target": {"command": ["knex"]}});
    merge(&mut task, fields);
    json!({"startups": [task]})
}

impl World {
    /// Returns an app whose pods have the resource's fields, and wait for its startup tasks.
    fn deployed(image: &str, spec: &Value) -> Self {
        let mut world = Self::with_app(&json!({"image": image}));
        let validated = sound(spec);
        world.reconcile(&validated);
        world.live.0["status"]["observedGeneration"] = json!(world.live.generation());
        let reference = validated.workloads[0].reference.clone();
        world.observed.workloads = [(reference, Some(world.live.clone()))].into();
        world.observed.revisions.push(ObservedRevision {
            owner: world.live.uid().to_owned(),
            hash: "running".into(),
            boot: world.live.boot().map(str::to_owned),
            containers: vec![("app".into(), image.into())],
            ..ObservedRevision::default()
        });
        let prepared = build(&validated, &world.observed, &world.settings).unwrap();
        world.observed.agent_file = Some(agent_file(&prepared));
        world
    }

    fn finish_tasks(mut self) -> Self {
        let file = self.observed.agent_file.as_mut().unwrap();
        for (task, revision) in file.revisions["running"].startups.clone() {
            file.operator_state.startups.insert(task, vec![revision]);
        }
        self
    }

    fn due(&self, spec: &Value) -> Option<DueStartup> {
        let validated = sound(spec);
        let prepared = build(&validated, &self.observed, &self.settings).unwrap();
        let due = due_startups(&validated, &self.observed, &prepared, &self.settings).unwrap();
        assert!(due.iter().all(|(name, _)| *name == "migrate"), "{due:?}");
        due.first().map(|(_, reason)| *reason)
    }
}

fn with_restart(mut spec: Value) -> Value {
    spec["workloads"] = json!([{"name": "web", "nodeOptions": "--no-warnings"}]);
    spec
}

#[test]
fn a_new_task_is_due_with_and_without_a_workload() {
    let running = World::deployed("shop:1", &json!({}));
    for world in [running, World::with_app(&json!({}))] {
        assert_eq!(world.due(&with_task(&json!({}))), Some(DueStartup::First));
        assert_eq!(world.due(&json!({})), None);
    }
}

#[test]
fn a_finished_task_is_due_for_another_target_or_revision() {
    let task = with_task(&json!({}));
    let again = Some(DueStartup::Again);
    for (image, edited, expected) in [
        ("shop:1", task.clone(), None),
        ("shop:1", with_task(&json!({"timeout": "1m"})), None),
        ("shop:1", with_restart(task.clone()), None),
        ("shop:1", with_task(&json!({"revision": "v2"})), again),
        (
            "shop:1",
            with_task(&json!({"target": {"command": ["fill"]}})),
            again,
        ),
        ("shop:latest", with_restart(task.clone()), None),
    ] {
        let world = World::deployed(image, &task).finish_tasks();
        assert_eq!(world.due(&edited), expected, "{image}: {edited}");
    }
}

#[test]
fn a_task_for_which_pods_wait_already_is_unfinished() {
    let task = with_task(&json!({}));
    let world = World::deployed("shop:1", &task);
    assert_eq!(world.due(&task), Some(DueStartup::Unfinished));
}

#[test]
fn a_task_of_each_pod_is_due_if_it_is_new_or_pods_restart() {
    let task = with_task(&json!({"run": "OncePerPod"}));
    let in_each_pod = Some(DueStartup::InEachPod);
    let world = World::deployed("shop:1", &task);
    assert_eq!(world.due(&task), None);
    assert_eq!(world.due(&with_restart(task.clone())), in_each_pod);
    assert_eq!(World::with_app(&json!({})).due(&task), in_each_pod);
}

#[test]
fn the_workload_in_a_file_decides_about_the_restart_the_task_and_the_hook() {
    let spec = with_task(&json!({}));
    let hook = json!({"preStop": {"exec": {"command": ["true"]}}});
    let again = Some(DueStartup::Again);
    for (field, value, expected, due, collides) in [
        ("image", json!("shop:1"), Deploy::KeepsPods, None, false),
        ("image", json!("shop:2"), Deploy::Restarts, again, false),
        ("args", json!(["--fast"]), Deploy::Restarts, None, false),
        ("lifecycle", hook, Deploy::Restarts, None, true),
    ] {
        let mut world = World::deployed("shop:1", &spec).finish_tasks();
        let mut written = World::with_app(&json!({"image": "shop:1"})).live.0;
        written["spec"]["template"]["spec"]["containers"][0][field] = value;
        let overlay = Overlay::new(&written, &world.live, &world.observed);
        assert_eq!(overlay.colliding_hook.is_some(), collides, "{field}");

        let reference = sound(&spec).workloads[0].reference.clone();
        let deploy = assume_deploy(&mut world.observed, &reference, &written, overlay.template);
        assert_eq!((deploy, world.due(&spec)), (expected, due), "{field}");
    }
}
