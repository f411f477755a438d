mod edited_tasks;
mod images;
mod objects;
mod startups;

use std::{fmt::Write as _, path::Path, sync::Arc};

use cabloy_model::{
    files::agent_config::{AgentFile, LeaderFile},
    redis_client::RoleFile,
    reports::agent_status::{AgentStatus, ElectionStatus, StartupState, StartupStatus},
};
use serde_json::{Value, json};

use cabloy_model::names::CLIENT_FILE;

use super::*;
use crate::{
    observed::{ObservedRevision, PollResult},
    pod::AgentPod,
    scripts::PRELOAD,
    validate::tests::sound,
    workload::LiveWorkload,
};

/// Runs the steps from the applied Redis settings to the rendered objects.
pub(crate) fn build(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    settings: &Settings,
) -> Result<Prepared, BuildError> {
    super::build(
        validated,
        crate::plan_edit(validated, observed),
        observed,
        settings,
    )
}

pub(crate) fn settings() -> Settings {
    Settings {
        dashboard_url: None,
        agent_image: "repo/agent".into(),
        agent_version: "1.0.0".into(),
        agent_pull_policy: "IfNotPresent".into(),
        agent_resources: serde_json::from_value(json!({
            "requests": { "cpu": "10m", "memory": "16Mi" }, "limits": { "memory": "64Mi" },
        }))
        .unwrap(),
    }
}

fn web() -> (WorkloadRef, Option<LiveWorkload>) {
    let reference = WorkloadRef {
        kind: cabloy_crds::resource::workload::WorkloadKind::Deployment,
        name: "web".into(),
    };
    let live = json!({
        "metadata": { "name": "web", "uid": "uid-of-web", "resourceVersion": "1" },
        "spec": { "template": { "spec": { "containers": [{ "name": "app", "image": "shop:2" }] } } },
    });
    (reference, Some(LiveWorkload(live)))
}

fn revision(hash: &str, number: u64, image: &str) -> ObservedRevision {
    ObservedRevision {
        owner: "uid-of-web".into(),
        hash: hash.into(),
        number,
        containers: vec![("app".into(), image.into())],
        ..ObservedRevision::default()
    }
}

fn observed() -> ObservedState {
    ObservedState {
        workloads: [web()].into(),
        revisions: vec![revision("old", 1, "shop:1"), revision("new", 2, "shop:2")],
        ..ObservedState::default()
    }
}

pub(crate) fn agent_file(prepared: &Prepared) -> AgentFile {
    let map = prepared
        .config_maps
        .iter()
        .find(|map| map.metadata.name.as_deref() == Some("mall-agent"))
        .unwrap();
    let data = map.data.as_ref().unwrap();
    let file: AgentFile = serde_json::from_str(&data[AGENT_FILE]).unwrap();
    file.join(serde_json::from_str(&data[LEADER_FILE]).unwrap())
}

fn everything() -> Value {
    json!({
        "app": { "name": "shop", "framework": "cabloy4", "port": 7100, "configFrom": [{ "secretRef": { "name": "shop-config" } }] },
        "workloads": [{ "name": "web", "container": "app", "nodeOptions": "--max-old-space-size=512" }],
        "redis": {
            "connections": {
                "default": { "host": "redis-main", "username": "shop", "passwordSecretRef": { "name": "redis-main", "key": "password" } },
                "lock-a": { "host": "lock-a" },
                "lock-b": { "host": "lock-b", "passwordSecretRef": { "name": "locks", "key": "b" } },
                "lock-c": { "host": "lock-c" },
            },
            "roles": {
                "redlock": { "connections": ["lock-a", "lock-b", "lock-c"] },
                "limiter": { "db": 2 },
                "broadcast": { "host": "redis-bus", "passwordSecretRef": { "name": "bus", "key": "password" } },
                "io": { "db": 4, "keyPrefix": "io_shop:" },
            },
        },
        "nativeSchedules": "Guard",
        "nativeScheduleHistory": { "completed": 100, "failed": 50 },
        "agent": { "tracing": { "endpoint": "http://otel-collector.observability:4318", "sampleRatio": 0.25 } },
        "schedules": [{
            "name": "nightly-report", "cron": "0 3 * * *", "timeZone": "Asia/Shanghai", "jitter": "5s", "timeout": "10m",
            "retry": { "limit": 3 },
            "target": { "http": { "path": "/api/shop/report/nightly", "body": { "full": true }, "idempotent": true } },
        }, {
            "name": "render", "every": "1h",
            "target": { "queue": {
                "module": "shop-report", "queueName": "render", "queueNameSub": "pdf", "jobName": "hourly", "data": { "pages": 2 },
                "jobOptions": { "attempts": 3, "backoff": { "delay": "5s" }, "removeOnComplete": true },
            } },
        }, {
            "name": "refresh", "every": "30s",
            "target": { "broadcast": { "module": "shop-report", "broadcastName": "refresh", "subdomain": "t1" } },
        }, {
            "name": "sync", "every": "1m", "tenants": ["", "north"], "takesOver": "shop-report.sync",
            "target": { "bean": { "module": "shop-report", "name": "schedule.sync", "data": { "limit": 10 } } },
        }],
        "startups": [
            { "name": "migrate", "target": { "http": { "path": "/api/shop/migrate" } } },
            { "name": "warm", "run": "OncePerPod", "after": ["migrate"], "gate": "None", "target": { "http": { "path": "/", "method": "GET" } } },
        ],
    })
}

/// Compares `text` with the file in `golden`. Writes the file if `UPDATE_GOLDEN` is set.
fn golden(name: &str, text: &str) {
    let file = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("src/build/golden")
        .join(name);
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(&file, text).unwrap();
    }
    let expected = std::fs::read_to_string(&file).unwrap_or_default();
    assert!(
        expected == text,
        "{} differs; run the tests with UPDATE_GOLDEN=1 and look at the change:\n{text}",
        file.display()
    );
}

fn render(spec: &Value) -> String {
    let prepared = build(&sound(spec), &observed(), &settings()).unwrap();
    let mut text = String::new();
    let mut boot = String::new();
    for map in &prepared.config_maps {
        if let Some(fields) = InjectedFields::read(map) {
            boot = map.name_any();
            let WorkloadPlan::Apply { patch, .. } = &prepared.workloads[0].1 else {
                panic!("{:?}", prepared.workloads)
            };
            assert_eq!(fields.0, patch["spec"]["template"]);
        }
        let mut map = serde_json::to_value(map).unwrap();
        if let Some(fields) = map.pointer_mut("/data/injected-fields") {
            *fields = json!("the fields of the pod template\n");
        }
        // The script has its own tests, so the golden files do not contain it.
        for (name, _) in PRELOAD {
            if let Some(script) = map["data"].get_mut(name) {
                *script = json!("the preload script\n");
            }
        }
        writeln!(
            text,
            "---\n{}",
            serde_yaml::to_string(&map).unwrap().trim_end()
        )
        .unwrap();
    }
    for (_, plan) in &prepared.workloads {
        let WorkloadPlan::Apply { patch, .. } = plan else {
            panic!("{plan:?}")
        };
        writeln!(
            text,
            "---\n{}",
            serde_yaml::to_string(patch).unwrap().trim_end()
        )
        .unwrap();
    }
    text.replace(&boot, "mall-boot-HASH")
}

#[test]
fn everything_is_written_as_documented() {
    golden("cabloy4.yaml", &render(&everything()));
    golden("least.yaml", &render(&json!({ "nativeSchedules": null })));
    golden(
        "vona.yaml",
        &render(&json!({ "app": { "name": "shop", "framework": "vona" } })),
    );
    golden(
        "vona-roles.yaml",
        &render(&json!({
            "app": { "name": "shop", "framework": "vona", "configMerge": true, "configFrom": [{ "secretRef": { "name": "shop-config" } }] },
            "redis": { "connections": { "a": { "host": "a" }, "b": { "host": "b" } }, "roles": { "default": { "connection": "a" }, "queue": { "connection": "b" } } },
        })),
    );
    golden(
        "generic.yaml",
        &render(
            &json!({ "app": { "name": "shop", "framework": "generic", "healthPath": "/healthz" }, "agent": { "enabled": false } }),
        ),
    );
}

#[test]
fn a_move_is_written_as_documented() {
    let on = |host: &str| {
        let connection =
            json!({ "host": host, "passwordSecretRef": { "name": host, "key": "password" } });
        let auth = json!({ "auth": { "move": "Copy" } });
        sound(&json!({ "redis": { "connections": { "default": connection }, "roles": auth } }))
    };
    let mut observed = observed();
    let before = build(&on("redis-old"), &observed, &settings()).unwrap();
    let WorkloadPlan::Apply { patch, .. } = &before.workloads[0].1 else {
        panic!("{:?}", before.workloads);
    };
    let live = observed.workloads.values_mut().flatten().next().unwrap();
    live.0["spec"]["template"]["metadata"] = patch["spec"]["template"]["metadata"].clone();
    observed.pods = vec![AgentPod {
        boot_config_map: live.boot().map(str::to_owned),
        was_ready: true,
        ..AgentPod::default()
    }];
    observed.agent_file = Some(agent_file(&before));
    let maps = before.config_maps.into_iter();
    observed.config_maps = maps.map(|map| (map.name_any(), map)).collect();
    observed.at = "2026-01-01T00:00:00Z".parse().unwrap();
    let after = build(&on("redis-new"), &observed, &settings()).unwrap();
    let map = after
        .config_maps
        .iter()
        .find(|map| map.name_any() == "mall-agent");
    let data = map.and_then(|map| map.data.as_ref()).unwrap();
    golden("leader.json", &data[LEADER_FILE]);
}

fn pod_with(status: AgentStatus, observed: ObservedState) -> ObservedState {
    let pod = AgentPod {
        name: "web-0".into(),
        uid: "u".into(),
        cluster: "mall".into(),
        namespace: "prod".into(),
        scheduled: true,
        was_ready: true,
        agent_runs: true,
        ..AgentPod::default()
    };
    ObservedState {
        pods: vec![pod],
        reports: [("u".to_owned(), PollResult::Answered(Arc::new(status)))].into(),
        ..observed
    }
}

fn with_token(token: u64) -> AgentStatus {
    AgentStatus {
        election: Some(ElectionStatus {
            leading: true,
            token: Some(token),
            ..Default::default()
        }),
        ..Default::default()
    }
}

#[test]
fn the_token_is_mirrored_in_coarse_steps() {
    let validated = sound(&everything());
    let mut observed = observed();
    observed.agent_file = Some(agent_file(
        &build(&validated, &observed, &settings()).unwrap(),
    ));
    let token = |observed: &ObservedState, token: u64| {
        let observed = pod_with(with_token(token), observed.clone());
        agent_file(&build(&validated, &observed, &settings()).unwrap())
            .operator_state
            .token
    };
    assert_eq!(token(&observed, 99), 0);
    assert_eq!(token(&observed, 100), 100);
    observed.revisions.push(revision("newer", 3, "shop:3"));
    assert_eq!(token(&observed, 5), 5, "with any other write");
}

#[test]
fn the_version_rises_only_with_a_change_for_all_agents() {
    let file_of = |spec: &Value, observed: &ObservedState| {
        agent_file(&build(&sound(spec), observed, &settings()).unwrap())
    };
    let mut observed = observed();
    let first = file_of(&everything(), &observed);
    let version = first.operator_state.config_version;
    assert!(version > 0);
    observed.agent_file = Some(first);

    let with_leader = file_of(&everything(), &pod_with(with_token(100), observed.clone()));
    assert_eq!(with_leader.operator_state.token, 100);
    assert_eq!(with_leader.operator_state.config_version, version);

    let mut edited = everything();
    edited["schedules"][0]["suspend"] = json!(true);
    let same_second = file_of(&edited, &observed);
    assert_eq!(same_second.operator_state.config_version, version + 1);

    observed.agent_file = None;
    observed.at += jiff::SignedDuration::from_secs(10);
    let recreated = file_of(&edited, &observed);
    assert!(recreated.operator_state.config_version > version + 1);
}

#[test]
fn done_startup_tasks_are_mirrored_and_stay() {
    let validated = sound(&everything());
    let task = |state| StartupStatus {
        silent: false,
        lost_pod: None,
        delegated: false,
        is_blocked: false,
        until: None,
        reason: None,
        name: "migrate".into(),
        revision: "r1".into(),
        state,
        attempt: 1,
        pod: None,
        start: None,
        deadline: None,
        message: "".into(),
    };
    let file = |state, observed: ObservedState| {
        let observed = pod_with(
            AgentStatus {
                startups: vec![task(state)],
                ..Default::default()
            },
            observed,
        );
        agent_file(&build(&validated, &observed, &settings()).unwrap())
    };
    assert!(
        file(StartupState::Running, observed())
            .operator_state
            .startups
            .is_empty()
    );
    let done = file(StartupState::Done, observed());
    assert_eq!(done.operator_state.startups["migrate"], ["r1"]);
    let observed = ObservedState {
        agent_file: Some(done),
        ..observed()
    };
    assert_eq!(
        file(StartupState::Done, observed.clone())
            .operator_state
            .startups["migrate"],
        ["r1"],
        "once"
    );
    assert_eq!(
        file(StartupState::Pending, observed)
            .operator_state
            .startups["migrate"],
        ["r1"]
    );
}

#[test]
fn a_task_is_done_for_the_image_and_its_target() {
    let of = |spec: &Value, observed: &ObservedState| {
        agent_file(&build(&sound(spec), observed, &settings()).unwrap()).revisions
    };
    let revisions = of(&everything(), &observed());
    assert_ne!(
        revisions["old"].startups["migrate"], revisions["new"].startups["migrate"],
        "another image"
    );
    assert!(
        !revisions["new"].startups.contains_key("warm"),
        "a task that runs once per pod has no revision"
    );

    let mut edited = everything();
    edited["startups"][0]["target"]["http"]["path"] = json!("/other");
    let after = ObservedState {
        agent_file: Some(agent_file(
            &build(&sound(&everything()), &observed(), &settings()).unwrap(),
        )),
        ..observed()
    };
    let again = of(&edited, &after);
    assert_ne!(
        again["new"].startups, revisions["new"].startups,
        "another target is another task"
    );
    assert_eq!(
        again["old"].startups, revisions["old"].startups,
        "older pods are not gated anew"
    );

    let mut said = everything();
    said["startups"][0]["revision"] = json!("v42");
    let said = of(&said, &after);
    assert_eq!(said["new"].startups["migrate"], "v42");
    assert_eq!(said["old"].startups, revisions["old"].startups);
}

#[test]
fn a_rerun_task_stays_done_after_its_request_is_removed() {
    let again = |observed: &ObservedState| {
        let mut validated = sound(&everything());
        validated.requests.runs.push((
            cabloy_model::request::Request::Rerun("migrate".into(), "a".into()),
            false,
        ));
        agent_file(&build(&validated, observed, &settings()).unwrap())
    };
    let plain =
        agent_file(&build(&sound(&everything()), &observed(), &settings()).unwrap()).revisions;
    let file = again(&observed());
    let revision = format!("{}~a", plain["new"].startups["migrate"]);
    assert_eq!(file.revisions["new"].startups["migrate"], revision);
    assert_eq!(
        file.revisions["old"].startups, plain["old"].startups,
        "older code does not do it again"
    );

    let status = StartupStatus {
        silent: false,
        lost_pod: None,
        delegated: false,
        is_blocked: false,
        until: None,
        reason: None,
        name: "migrate".into(),
        revision: revision.clone(),
        state: StartupState::Done,
        attempt: 1,
        pod: None,
        start: None,
        deadline: None,
        message: "".into(),
    };
    let done = pod_with(
        AgentStatus {
            startups: vec![status],
            ..Default::default()
        },
        observed(),
    );
    let finished = again(&done).operator_state.startups;
    assert_eq!(
        BTreeSet::from_iter(&finished["migrate"]),
        BTreeSet::from([&plain["new"].startups["migrate"], &revision])
    );
}

#[test]
fn revisions_of_different_workloads_are_not_compared() {
    let mut observed = observed();
    observed.revisions.push(ObservedRevision {
        owner: "uid-of-worker".into(),
        ..revision("worker", 1, "worker:1")
    });
    let file = agent_file(&build(&sound(&json!({})), &observed, &settings()).unwrap());
    let outdated: Vec<_> = file
        .revisions
        .iter()
        .filter(|(_, revision)| revision.outdated)
        .map(|(hash, _)| hash.as_str())
        .collect();
    assert_eq!(outdated, ["old"]);
}

#[test]
fn maps_that_nobody_needs_are_named() {
    let map = |name: &str| {
        (
            name.to_owned(),
            config_map(
                &crate::validate::tests::identity(),
                name.to_owned(),
                BTreeMap::new(),
            ),
        )
    };
    let mut observed = observed();
    observed.config_maps = [
        "mall-redis-gone",
        "mall-redis-cache",
        "mall-boot-old",
        "mall-boot-used",
    ]
    .map(map)
    .into_iter()
    .collect();
    observed.revisions[0].boot = Some("mall-boot-used".into());
    let prepared = build(&sound(&json!({})), &observed, &settings()).unwrap();
    assert_eq!(prepared.unneeded, ["mall-boot-old", "mall-redis-gone"]);
}

#[test]
fn the_agents_file_stays_while_an_older_revision_needs_it() {
    let with_agent = build(&sound(&json!({})), &observed(), &settings()).unwrap();
    let without_agent = sound(&json!({ "agent": { "enabled": false } }));
    let mut observed = observed();
    for map in with_agent.config_maps {
        observed.config_maps.insert(map.name_any(), map);
    }
    let boot = |name: &&String| name.starts_with("mall-boot-");
    let boot = observed.config_maps.keys().find(boot).cloned();
    observed.revisions[0].boot.clone_from(&boot);
    let unneeded = |observed: &ObservedState| {
        build(&without_agent, observed, &settings())
            .unwrap()
            .unneeded
    };
    assert_eq!(unneeded(&observed), Vec::<String>::new());
    observed.revisions[0].boot = None;
    assert_eq!(
        unneeded(&observed),
        ["mall-agent".to_owned(), boot.unwrap()]
    );
}

/// Adds a field to each object that has a fixed schema.
fn add_unknown_fields(key: &str, value: &mut Value) {
    match value {
        Value::Array(items) => items
            .iter_mut()
            .for_each(|item| add_unknown_fields("", item)),
        Value::Object(fields) if !matches!(key, "data" | "body") => {
            for (key, value) in fields.iter_mut() {
                add_unknown_fields(key, value);
            }
            if !matches!(
                key,
                "revisions"
                    | "startups"
                    | "startupDigests"
                    | "migrate"
                    | "prefixes"
                    | "unprobedPorts"
                    | "target"
                    | "health"
            ) {
                fields.insert("fromTheFuture".into(), json!({ "a": 1 }));
            }
        }
        _ => {}
    }
}

#[test]
fn agents_ignore_fields_of_a_newer_operator() {
    fn assert_ignored<T: PartialEq + std::fmt::Debug + serde::de::DeserializeOwned>(text: &str) {
        let mut newer = serde_json::from_str(text).unwrap();
        add_unknown_fields("", &mut newer);
        let newer: T = serde_json::from_value(newer).unwrap();
        assert_eq!(newer, serde_json::from_str(text).unwrap());
    }
    let prepared = build(&sound(&everything()), &observed(), &settings()).unwrap();
    for data in prepared
        .config_maps
        .iter()
        .filter_map(|map| map.data.as_ref())
    {
        if let Some(text) = data.get(AGENT_FILE) {
            assert_ignored::<AgentFile>(text);
        }
        if let Some(text) = data.get(LEADER_FILE) {
            assert_ignored::<LeaderFile>(text);
        }
        if let Some(text) = data.get(CLIENT_FILE) {
            assert_ignored::<RoleFile>(text);
        }
    }
}

#[test]
fn agents_and_operator_hash_the_files_alike() {
    let prepared = build(&sound(&everything()), &observed(), &settings()).unwrap();
    let data = |name: &str, file: &str| {
        let map = prepared
            .config_maps
            .iter()
            .find(|map| map.metadata.name.as_deref() == Some(name))
            .unwrap();
        map.data.as_ref().unwrap()[file].clone()
    };
    let mut texts = data("mall-agent", AGENT_FILE);
    for role in &sound(&everything()).roles {
        write!(
            texts,
            "\0{}\0{}",
            role.name,
            data(
                &cabloy_model::object_names::role_config_map("mall", &role.name),
                CLIENT_FILE
            )
        )
        .unwrap();
    }
    assert_eq!(
        prepared.agent_files_hash.unwrap(),
        hex(&[texts.as_bytes()], 16)
    );
}

#[test]
fn files_above_1_mib_are_refused_with_their_largest_part() {
    let rendered = |days: i32, body: usize| {
        let day = |index| jiff::civil::date(2027, 1, 1) + jiff::Span::new().days(index);
        let days = (0..days)
            .map(|index| day(index).to_string())
            .collect::<Value>();
        let mut schedules = (0..500).map(|index| {
            json!({ "name": format!("s{index}"), "cron": "@daily", "calendar": "c", "target": { "http": { "path": "/" } } })
        }).collect::<Value>();
        schedules[7]["target"]["http"]["body"] = "x".repeat(body).into();
        let calendar = json!({ "name": "c", "holidays": days, "workdays": days });
        let validated = sound(&json!({ "calendars": [calendar], "schedules": schedules }));
        let built = build(&validated, &ObservedState::default(), &settings());
        built.err().map_or_default(|error| error.to_string())
    };
    assert_eq!(rendered(50, 0), "", "without spaces, it fits");
    assert!(
        rendered(100, 0)
            .starts_with("calendars[c]: is the largest part of the app's files, 1283 of")
    );
    assert!(
        rendered(1, 1 << 20).starts_with("schedules[s7].target.http.body: is the largest part")
    );
}

#[test]
fn the_former_port_of_vona_is_not_tried_if_another_container_declares_it() {
    let spec = json!({ "app": { "framework": "vona" }, "workloads": [{ "name": "web", "container": "app" }] });
    for (declared, fallback) in [(9000, Some(7002)), (7002, None)] {
        let mut observed = observed();
        let live = observed.workloads.values_mut().flatten().next().unwrap();
        let containers = live.0["spec"]["template"]["spec"]["containers"].as_array_mut();
        containers
            .unwrap()
            .push(json!({ "name": "proxy", "ports": [{ "containerPort": declared }] }));
        let file = agent_file(&build(&sound(&spec), &observed, &settings()).unwrap());
        assert_eq!(
            file.app.fallback_port, fallback,
            "the proxy declares {declared}"
        );
    }
}
