//! A restart waits for a migration, and manifests that weaken a migration get a notice.

use jiff::Timestamp;

use super::*;

fn at(second: i64) -> Timestamp {
    Timestamp::from_second(second).unwrap()
}

/// Returns a workload with one pod, whose agent has these further fields in its status.
fn with_report(fields: &Value) -> World {
    let mut world = World::with_app(&json!({}));
    world.reconcile(&sound(&json!({})));
    let mut status = json!(AgentStatus {
        pod: "web-1".to_owned(),
        ..AgentStatus::default()
    });
    for (name, value) in fields.as_object().unwrap() {
        status[name] = value.clone();
    }
    let status = Arc::new(serde_json::from_value(status).unwrap());
    world.observed.reports = [(String::new(), PollResult::Answered(status))].into();
    world.observed.revisions = vec![ObservedRevision {
        owner: "uid-of-web".into(),
        ..ObservedRevision::default()
    }];
    world.observed.pods = vec![AgentPod {
        name: "web-1".into(),
        agent_runs: true,
        ..AgentPod::default()
    }];
    world
}

/// Edits the resource at a second. Returns the second until which the restart waits.
fn awaited_until(mut world: World, second: i64) -> Option<i64> {
    let before = world.template().clone();
    world.observed.at = at(second);
    let notes = world.reconcile(&with_pause("7s"));
    let deadline = notes.iter().find_map(|notice| match notice {
        WorkloadNotice::AwaitsMigration(migration) => Some(migration.deadline.as_second()),
        _ => None,
    });
    assert_eq!(*world.template() == before, deadline.is_some());
    deadline
}

#[test]
fn a_restart_waits_for_the_pod_that_migrates_until_a_deadline() {
    let task = |state: &str, pod: &str, revision: &str| {
        let task = json!({
            "name": "migrate", "revision": revision, "state": state, "attempt": 1, "pod": pod, "deadline": at(900),
        });
        json!({"startups": [task]})
    };
    for (report, expected) in [
        (json!({}), None),
        (json!({"migratingSince": at(10)}), Some(610)),
        (task("Running", "web-1", "r1"), Some(900)),
        (task("Running", "worker-1", "r1"), None),
        (task("Running", "web-1", ""), None),
        (task("Failed", "web-1", "r1"), None),
    ] {
        assert_eq!(
            awaited_until(with_report(&report), 20),
            expected,
            "{report}"
        );
        assert_eq!(
            awaited_until(with_report(&report), expected.unwrap_or(20)),
            None
        );
    }
}

#[test]
fn the_wait_follows_the_progress_deadline_and_ends_when_the_pod_is_deleted() {
    let mut world = with_report(&json!({"migratingSince": at(10)}));
    world.live.0["spec"]["progressDeadlineSeconds"] = json!(3_600);
    assert_eq!(awaited_until(world.clone(), 20), Some(3_610));
    assert_eq!(
        world.reconcile(&sound(&json!({}))),
        [],
        "nothing was edited"
    );
    world.observed.pods[0].terminating = true;
    assert_eq!(awaited_until(world, 20), None);
}

/// Returns a workload with this spec, whose first pod of a new image has started at second 10.
fn with_starting_pod(spec: &Value, report: &Value) -> World {
    let mut world = with_report(report);
    let pods = std::mem::take(&mut world.observed.pods);
    world.reconcile(&sound(spec));
    world.observed.pods = pods;

    world.observed.revisions = [1, 2]
        .map(|version| ObservedRevision {
            owner: "uid-of-web".into(),
            hash: version.to_string(),
            number: version,
            containers: vec![("app".into(), format!("shop:{version}"))],
            ..ObservedRevision::default()
        })
        .into();
    let pod = &mut world.observed.pods[0];
    pod.revision = "2".into();
    pod.boot_config_map = world.live.boot().map(str::to_owned);
    pod.container_starts = [("app".into(), at(10))].into();
    world
}

#[test]
fn a_restart_waits_two_minutes_for_the_first_pod_of_an_image_to_begin_its_migration() {
    let starting = || with_starting_pod(&json!({}), &json!({}));
    assert_eq!(awaited_until(starting(), 20), Some(130));
    assert_eq!(awaited_until(starting(), 130), None);

    let mut silent = starting();
    silent.observed.reports.clear();
    assert_eq!(awaited_until(silent, 20), Some(130));

    let changes: [fn(&mut ObservedState); 5] = [
        |observed| observed.pods[0].was_ready = true,
        |observed| observed.pods[0].agent_runs = false,
        |observed| observed.pods[0].fault = Some("it crashes".into()),
        |observed| observed.revisions[0].containers[0].1 = "shop:2".into(),
        |observed| drop(observed.revisions.remove(0)),
    ];
    for (index, change) in changes.into_iter().enumerate() {
        let mut world = starting();
        change(&mut world.observed);
        assert_eq!(awaited_until(world, 20), None, "change {index}");
    }

    let failed = json!({"boot": "Failed"});
    assert_eq!(
        awaited_until(with_starting_pod(&json!({}), &failed), 20),
        None
    );
}

#[test]
fn an_image_is_new_until_a_pod_has_served_with_it_whatever_revisions_lie_between() {
    let mut world = with_starting_pod(&json!({}), &json!({}));
    let revisions = &mut world.observed.revisions;
    revisions.push(ObservedRevision {
        hash: "3".into(),
        number: 3,
        ..revisions[1].clone()
    });
    world.observed.pods[0].revision = "3".into();
    for (served, expected) in [("1", Some(130)), ("2", None)] {
        let mut world = world.clone();
        world.observed.pods.push(AgentPod {
            revision: served.into(),
            was_ready: true,
            ..AgentPod::default()
        });
        assert_eq!(awaited_until(world, 20), expected, "{served}");
    }

    // An Argo Rollout has its own history.
    let mut world = with_starting_pod(&json!({}), &json!({}));
    world.observed.revisions[0].rollout = Some("uid-of-rollout".into());
    assert_eq!(awaited_until(world, 20), None);
}

#[test]
fn a_restart_waits_only_for_a_start_that_can_reach_a_wanted_migration() {
    let tasks = |names: &str| -> Value {
        let command = |name: &str, program: &str, after_boot: bool| json!({"name": name, "afterBoot": after_boot, "target": {"command": [program]}});
        let route = json!({"http": {"path": "/fill"}});
        names
            .split_whitespace()
            .map(|name| match name {
                "knex" | "typeorm" => command("migrate", name, false),
                "late-knex" | "late-typeorm" => command("migrate", name, true),
                "seed" => command("seed", name, false),
                "route" => json!({"name": "fill", "target": route}),
                _ => json!({"name": "fill", "after": ["migrate"], "target": route}),
            })
            .collect()
    };
    let report = |state: &str, boot: Option<&str>, is_healthy: bool| {
        let task = json!({"name": "migrate", "state": state, "attempt": 0});
        json!({"startups": [task], "boot": boot, "app": {"healthy": is_healthy}})
    };
    let pending = report("Pending", Some("Starting"), false);
    let done = report("Done", Some("Starting"), false);
    let starts_tenants = report("Pending", Some("Starting"), true);
    let booted = report("Pending", Some("Done"), true);
    for (framework, before, after, report, waits) in [
        ("generic", "", "", &pending, false),
        ("generic", "knex", "knex", &pending, true),
        ("generic", "knex", "typeorm", &pending, false),
        ("generic", "", "knex", &pending, false),
        ("generic", "knex", "knex seed", &pending, true),
        ("generic", "knex", "knex seed", &done, false),
        ("generic", "knex route", "typeorm route", &pending, false),
        ("generic", "knex route", "typeorm route", &done, true),
        (
            "generic",
            "late-knex next",
            "late-typeorm next",
            &booted,
            false,
        ),
        ("vona", "late-knex", "late-knex", &booted, true),
        ("vona", "knex", "typeorm", &pending, false),
        ("vona", "knex", "typeorm", &done, true),
        ("vona", "late-knex", "late-typeorm", &pending, true),
        ("vona", "", "late-knex", &starts_tenants, true),
        ("vona", "", "late-knex", &booted, false),
    ] {
        let spec = |names: &str, pause: &str| {
            let app = json!({"name": "shop", "framework": framework, "drain": {"pause": pause}});
            json!({"app": app, "startups": tasks(names)})
        };
        let mut world = with_starting_pod(&spec(before, "5s"), report);
        let template = world.template().clone();
        world.reconcile(&sound(&spec(after, "7s")));
        assert_eq!(
            *world.template() == template,
            waits,
            "{framework}: {before} becomes {after}, {report}"
        );
    }
}

#[test]
fn a_second_container_of_the_app_and_recreate_get_notices_only_with_a_migration() {
    let container = |name: &str, image: &str| json!({"name": name, "image": image});
    let mut world = World::new(&json!({
        "containers": [container("app", "shop:1"), container("worker", "shop:1"), container("proxy", "nginx")],
        "initContainers": [container("assets", "shop:1"), {"name": "mails", "image": "shop:1", "restartPolicy": "Always"}],
    }));
    world.live.0["spec"]["strategy"] = json!({"type": "Recreate"});
    let mut spec = json!({"workloads": [{"name": "web", "container": "app"}]});
    assert_eq!(world.reconcile(&sound(&spec)), []);

    spec["startups"] = json!([{"name": "migrate", "target": {"command": ["knex"]}}]);
    let not_gated = |name: &str| WorkloadNotice::ContainerNotGated(name.to_owned());
    let expected = [not_gated("mails"), WorkloadNotice::RecreateStrategy];
    assert_eq!(world.reconcile(&sound(&spec)), expected);
}

fn with_worker(worker: &Value) -> (World, ValidatedCluster) {
    let mut second = json!({"name": "worker", "image": "shop:1"});
    merge(&mut second, worker);
    let world = World::new(&json!({"containers": [second, {"name": "app", "image": "shop:1"}]}));
    let validated = sound(&json!({
        "workloads": [{"name": "web", "container": "app"}],
        "startups": [{"name": "migrate", "target": {"command": ["knex"]}}],
    }));
    (world, validated)
}

#[test]
fn a_second_container_of_the_app_only_waits() {
    let liveness = json!({"tcpSocket": {"port": 4000}, "initialDelaySeconds": 20});
    let (mut world, validated) = with_worker(&json!({"livenessProbe": liveness}));
    let manifest = world.template().clone();
    assert_eq!(world.reconcile(&validated), []);
    let worker = &world.template()["spec"]["containers"][0];
    let flags = json!([{"name": "NODE_OPTIONS", "value": "--require /etc/cabloy/wait/wait.cjs"}]);
    assert_eq!(worker["env"], flags);
    let path = worker["startupProbe"]["httpGet"]["path"].as_str().unwrap();
    assert!(path.ends_with("?fullDelay=20"), "{path}");

    let by_names = InjectedFields::by_names(world.template(), |_| true);
    assert_eq!(
        by_names.0["spec"]["containers"],
        world.record().unwrap().0["spec"]["containers"]
    );
    world.withdraw();
    assert_eq!(*world.template(), manifest);
}

#[test]
fn a_second_container_with_flags_of_its_own_gets_a_notice() {
    let (mut world, validated) =
        with_worker(&json!({"env": [{"name": "NODE_OPTIONS", "value": "--x"}]}));
    let expected = [WorkloadNotice::ContainerNotGated("worker".to_owned())];
    assert_eq!(world.reconcile(&validated), expected);
}

#[test]
fn the_fields_follow_the_containers_unless_0_6_0_has_stored_them() {
    for is_former in [false, true] {
        let (mut world, validated) = with_worker(&json!({"image": "nginx"}));
        world.reconcile(&validated);
        if is_former {
            for map in world.observed.config_maps.values_mut() {
                map.annotations_mut()
                    .remove(cabloy_model::object_names::CONTAINER_INPUTS);
            }
        }
        for image in ["shop:1", "shop:2"] {
            world.live.0["spec"]["template"]["spec"]["containers"][0]["image"] = json!(image);
            world.reconcile(&validated);
            assert_eq!(world.record().unwrap().holds("worker"), !is_former);
        }

        let containers = &mut world.live.0["spec"]["template"]["spec"]["containers"];
        containers.as_array_mut().unwrap().remove(0);
        world.reconcile(&validated);
        assert_eq!(
            world.template()["spec"]["containers"]
                .as_array()
                .unwrap()
                .len(),
            1
        );
    }
}

#[test]
fn a_second_container_with_a_secret_of_its_own_gets_a_notice() {
    let (mut world, validated) = with_worker(&json!({"envFrom": [{"secretRef": {"name": "a"}}]}));
    assert_eq!(world.reconcile(&validated), [WorkloadNotice::EnvFrom]);
}
