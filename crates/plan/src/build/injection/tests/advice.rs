//! A manifest causes a problem, the test does what its message says, and the problem ends.

use super::*;

/// Returns the reason why a workload with this container is blocked, or else its notices.
fn outcome(container: &Value, spec: &Value) -> Result<Vec<WorkloadNotice>, Blocked> {
    match World::with_app(container).plan(&sound(spec)).0 {
        WorkloadPlan::Apply { mut notes, .. } => {
            notes.retain(|notice| *notice != WorkloadNotice::ImageNodeOptions);
            Ok(notes)
        }
        WorkloadPlan::Skip(blocked) => Err(blocked),
    }
}

/// Returns an app of each framework, with a command.
fn apps() -> [Value; 3] {
    ["cabloy4", "vona", "generic"].map(|framework| {
        let report = json!({"name": "report", "every": "1h", "target": {"command": ["report"]}});
        json!({"app": {"framework": framework}, "schedules": [report]})
    })
}

#[test]
fn a_missing_container_is_found_under_the_name_that_the_message_lists() {
    for mut spec in apps() {
        spec["workloads"] = json!([{"name": "web", "container": "web"}]);
        let Err(Blocked::ContainerNotFound { existing, .. }) = outcome(&json!({}), &spec) else {
            panic!("{spec}")
        };
        spec["workloads"][0]["container"] = json!(existing);
        assert_eq!(outcome(&json!({}), &spec), Ok(vec![]), "{spec}");
    }
}

#[test]
fn flags_that_move_from_the_manifest_to_the_resource_reach_the_app() {
    let flags = "--max-old-space-size=512";
    let with_flags = json!({"env": [{"name": "NODE_OPTIONS", "value": flags}]});
    for mut spec in apps() {
        let blocked = outcome(&with_flags, &spec).unwrap_err();
        assert_eq!(blocked.kind(), ProblemKind::NodeOptionsConflict);

        spec["workloads"] = json!([{"name": "web", "nodeOptions": flags}]);
        let mut world = World::with_app(&json!({}));
        assert_eq!(world.reconcile(&sound(&spec)), [], "{spec}");
        let options = crate::items_of(&world.app()["env"])
            .find(|variable| variable["name"] == "NODE_OPTIONS")
            .and_then(|variable| variable["value"].as_str());
        assert!(options.unwrap().ends_with(flags), "{options:?}");
    }
}

#[test]
fn an_unclear_port_is_settled_by_the_port_in_the_resource() {
    let two_ports = json!({"ports": [{"containerPort": 3000}, {"containerPort": 4000}]});
    for mut spec in apps() {
        let unclear = vec![WorkloadNotice::PortUnclear];
        assert_eq!(outcome(&two_ports, &spec), Ok(unclear), "{spec}");
        spec["app"]["port"] = json!(4000);
        assert_eq!(outcome(&two_ports, &spec), Ok(vec![]), "{spec}");
    }
}

#[test]
fn a_shortened_pause_ends_with_twice_its_time_as_grace_period_or_with_a_shorter_pause() {
    let notices = |grace: i64, pause: &str| {
        let app = json!({"name": "app", "image": "shop:1"});
        let pod = json!({"containers": [app], "terminationGracePeriodSeconds": grace});
        let app = json!({"framework": "cabloy4", "drain": {"pause": pause}});
        World::new(&pod).reconcile(&sound(&json!({"app": app})))
    };
    let [WorkloadNotice::PauseShortened { requested, grace }] = notices(4, "5s")[..] else {
        panic!("no hint")
    };
    assert_eq!(notices(2 * requested, "5s"), []);
    assert_eq!(notices(grace, "2s"), []);
}
