mod advice;
mod commands;
mod forecast;
mod migrations;
mod notices;
mod patches;
mod prefixes;

use std::{collections::BTreeMap, sync::Arc};

use cabloy_model::{
    object_names::INJECTED_FIELDS,
    reports::agent_status::{AgentStatus, ConfigStatus, RevisionStatus},
};
use k8s_openapi::api::core::v1::ResourceRequirements;
use kube_core::ResourceExt as _;
use proptest::prelude::*;
use serde_json::{Value, json};

use super::*;
use crate::{
    build::tests::build,
    observed::{ObservedRevision, PollResult},
    pod::AgentPod,
    validate::{ValidatedCluster, tests::sound},
    workload::WorkloadRef,
};
use cabloy_crds::resource::workload::WorkloadKind;
use cabloy_model::{
    names::{AGENT_FILE, FORMER_SECRETS_DIR},
    problem::ProblemKind,
};

/// Workload with the operator that manages it.
#[derive(Clone)]
struct World {
    live: LiveWorkload,
    observed: ObservedState,
    settings: Settings,
}

impl World {
    fn new(pod: &Value) -> Self {
        let live = json!({
            "apiVersion": "apps/v1", "kind": "Deployment",
            "metadata": { "name": "web", "namespace": "prod", "uid": "uid-of-web", "resourceVersion": "1", "generation": 1 },
            "spec": { "replicas": 2, "template": { "metadata": { "labels": { "app": "web" } }, "spec": pod } },
        });
        Self {
            live: LiveWorkload(live),
            observed: ObservedState::default(),
            settings: Settings {
                dashboard_url: None,
                agent_image: "repo/agent".into(),
                agent_version: "1.0.0".into(),
                agent_pull_policy: "IfNotPresent".into(),
                agent_resources: ResourceRequirements::default(),
            },
        }
    }

    fn with_app(container: &Value) -> Self {
        let mut app = json!({ "name": "app", "image": "shop:1" });
        for (key, value) in container.as_object().into_iter().flatten() {
            app[key] = value.clone();
        }
        Self::new(&json!({ "containers": [app] }))
    }

    fn plan(&self, validated: &ValidatedCluster) -> (WorkloadPlan, Vec<ConfigMap>) {
        let reference = WorkloadRef {
            kind: WorkloadKind::Deployment,
            name: "web".into(),
        };
        let observed = ObservedState {
            workloads: BTreeMap::from([(reference, Some(self.live.clone()))]),
            ..self.observed.clone()
        };
        let mut prepared = build(validated, &observed, &self.settings).unwrap();
        (prepared.workloads.remove(0).1, prepared.config_maps)
    }

    fn blocked(&self, validated: &ValidatedCluster) -> Blocked {
        match self.plan(validated).0 {
            WorkloadPlan::Skip(blocked) => blocked,
            WorkloadPlan::Apply { patch, .. } => panic!("{patch:#}"),
        }
    }

    /// Applies the plan like the API server: removes fields that an earlier patch had and this one does not.
    fn reconcile(&mut self, validated: &ValidatedCluster) -> Vec<WorkloadNotice> {
        let (
            WorkloadPlan::Apply {
                patch,
                template,
                notes,
            },
            config_maps,
        ) = self.plan(validated)
        else {
            panic!("{}", self.blocked(validated));
        };
        self.withdraw();
        merge(&mut self.live.0["spec"], &patch["spec"]);
        assert!(template.is_none_or(|planned| planned == *self.template()));
        let named = config_maps.into_iter().map(|map| (map.name_any(), map));
        self.observed.config_maps.extend(named);
        let mut notes = notes;
        notes.retain(|notice| *notice != WorkloadNotice::ImageNodeOptions);
        notes
    }

    fn record(&self) -> Option<InjectedFields> {
        InjectedFields::read(self.observed.config_maps.get(self.live.boot()?)?)
    }

    fn withdraw(&mut self) {
        if let Some(fields) = self.record() {
            fields.remove_from(&mut self.live.0);
        }
    }

    fn template(&self) -> &Value {
        &self.live.0["spec"]["template"]
    }

    fn app(&self) -> &Value {
        &self.template()["spec"]["containers"][0]
    }

    fn agent(&self) -> &Value {
        &self.template()["spec"]["initContainers"][0]
    }
}

/// Merges like a server-side apply: maps by key, and lists by the key of their items.
fn merge(object: &mut Value, patch: &Value) {
    match (object, patch) {
        (Value::Object(object), Value::Object(patch)) => {
            for (key, value) in patch {
                merge(object.entry(key).or_insert(Value::Null), value);
            }
        }
        (Value::Array(items), Value::Array(patch))
            if patch.iter().all(|item| key(item).is_some()) =>
        {
            for item in patch {
                match items.iter_mut().find(|present| key(present) == key(item)) {
                    Some(present) => merge(present, item),
                    None => items.push(item.clone()),
                }
            }
        }
        (object, patch) => *object = patch.clone(),
    }
}

fn key(item: &Value) -> Option<&Value> {
    item.get("mountPath")
        .or_else(|| item.get("name"))
        .or_else(|| item.get("containerPort"))
}

prop_compose! {
    fn containers()(
        names in proptest::collection::btree_set("(cabloy-)?[a-z]{1,4}", 1..4),
        env in proptest::collection::btree_map("(CABLOY_)?[A-Z]{1,4}", "[ -~]{0,8}", 0..3),
        mounts in proptest::collection::btree_set("(/etc/cabloy)?/[a-z]{1,3}", 0..3),
    ) -> Vec<Value> {
        let env: Vec<_> = env.iter().map(|(name, value)| json!({ "name": name, "value": value })).collect();
        let mounts: Vec<_> = mounts.iter().map(|path| json!({ "name": "cabloy-own", "mountPath": path })).collect();
        names.iter().map(|name| {
            let mut container = json!({ "name": name, "image": "any:1", "unknownField": { "of": "a later API" } });
            if !env.is_empty() {
                container["env"] = json!(env);
            }
            if !mounts.is_empty() {
                container["volumeMounts"] = json!(mounts);
            }
            container
        }).collect()
    }
}

prop_compose! {
    fn pods()(
        containers in containers(),
        init in proptest::option::of(containers()),
        user in proptest::option::of(0_i64..3),
    ) -> Value {
        let mut pod = json!({ "containers": containers, "volumes": [{ "name": "cabloy-own", "emptyDir": {} }] });
        if let Some(init) = init {
            pod["initContainers"] = json!(init);
        }
        if let Some(user) = user {
            pod["securityContext"] = json!({ "runAsUser": user });
        }
        pod
    }
}

proptest! {
    // These cases are slow without optimization. `make e2e-unit` runs four times as many.
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn injection_is_idempotent_and_removal_restores_the_manifest(pod in pods(), agent in any::<bool>()) {
        let secret = json!({ "host": "redis", "passwordSecretRef": { "name": "s", "key": "k" } });
        let validated = sound(&json!({ "redis": { "connections": { "default": secret } }, "agent": { "enabled": agent } }));
        let before = World::new(&pod);
        let mut world = before.clone();
        let notes = match before.live.containers() {
            [first, _, ..] => vec![WorkloadNotice::ContainerUnclear(first["name"].as_str().unwrap().into())],
            _ => vec![],
        };
        prop_assert_eq!(&world.reconcile(&validated), &notes);
        prop_assert!(world.template() != before.template());
        let injected = world.clone();
        prop_assert_eq!(world.reconcile(&validated), notes);
        prop_assert_eq!(&world.live, &injected.live);
        world.withdraw();
        prop_assert_eq!(&world.live, &before.live);
    }

    #[test]
    fn no_workload_makes_it_panic(text in "[a-z\\[\\]{}:,\"0-9 ]{0,60}") {
        let any: Value = serde_json::from_str(&text).unwrap_or(Value::Null);
        let validated = sound(&json!({}));
        let mut world = World::new(&any);
        drop(world.plan(&validated));
        world.live = LiveWorkload(any.clone());
        drop(world.plan(&validated));
        InjectedFields(any.clone()).remove_from(&mut World::with_app(&json!({})).live.0);
        World::with_app(&json!({})).reconcile(&validated);
    }
}

#[test]
fn a_new_operator_restarts_no_pods() {
    let validated = sound(&json!({}));
    let mut world = World::with_app(&json!({}));
    world.reconcile(&validated);
    // An older operator has rendered and stored other fields.
    let name = world.live.boot().unwrap().to_owned();
    let record = world.observed.config_maps.get_mut(&name).unwrap();
    let text = record
        .data
        .as_mut()
        .unwrap()
        .get_mut(INJECTED_FIELDS)
        .unwrap();
    *text = text
        .replace("CABLOY_POD_IP", "CABLOY_OLD")
        .replace("/healthz", "/old");
    let fields = world.record().unwrap();
    world.live.0["spec"]["template"]["spec"]["initContainers"] =
        fields.0["spec"]["initContainers"].clone();
    let before = world.clone();

    world.settings.agent_version = "2.0.0".into();
    world.settings.agent_pull_policy = "Always".into();
    let update = [WorkloadNotice::UpdateAvailable {
        current: "repo/agent:1.0.0".into(),
        available: "repo/agent:2.0.0".into(),
    }];
    assert_eq!(world.reconcile(&validated), update);
    assert_eq!(world.live, before.live);

    // A deploy must stay the newest revision, so that an undo goes back. A restart brings the new agent.
    world.live.0["status"] =
        json!({ "observedGeneration": 1, "replicas": 3, "updatedReplicas": 1, "readyReplicas": 2 });
    world.observed.pods = vec![AgentPod {
        boot_config_map: Some(name),
        ..AgentPod::default()
    }];
    assert_eq!(world.reconcile(&validated), update);
    let mut down = world.clone();
    down.live.0["status"]["readyReplicas"] = json!(0);
    assert_eq!(down.reconcile(&validated), []);
    let restart = json!({ "kubectl.kubernetes.io/restartedAt": "2026-11-27T18:00:00+08:00" });
    merge(
        &mut world.live.0["spec"]["template"]["metadata"]["annotations"],
        &restart,
    );
    let mut restarted = world.clone();
    restarted.observed.pods[0].restarted_at = STARTED.parse().ok();
    assert_eq!(
        restarted.reconcile(&validated),
        update,
        "that restart is over"
    );
    let manual = sound(&json!({ "agent": { "update": "Manual" } }));
    assert_eq!(world.reconcile(&manual), update);
    assert_eq!(world.agent()["image"], "repo/agent:1.0.0");
    assert_eq!(world.reconcile(&validated), []);
    assert_eq!(world.agent()["image"], "repo/agent:2.0.0");
    assert!(!world.template().to_string().contains("CABLOY_OLD"));
    let mut world = before;
    world.settings.agent_version = "2.0.0".into();
    let other = json!({ "redis": { "connections": { "default": { "host": "other" } } } });
    assert_eq!(world.reconcile(&sound(&other)), []);
    assert_eq!(world.agent()["image"], "repo/agent:2.0.0");
}

#[test]
fn an_edit_without_an_effect_changes_no_running_workload() {
    let mut world = World::with_app(&json!({}));
    world.reconcile(&sound(&json!({})));
    let before = world.clone();
    let explicit = sound(
        &json!({ "redis": { "connections": { "default": { "host": "redis", "port": 6379 } } } }),
    );
    assert_eq!(world.reconcile(&explicit), []);
    assert_eq!(world.live, before.live);
    // The next version of the operator does not change this either.
    world.settings.agent_version = "2.0.0".into();
    world.reconcile(&explicit);
    assert_eq!(world.live, before.live);
}

#[test]
fn new_pods_read_the_secrets_of_the_old_server_until_their_next_change() {
    let on = |host: &str, pause: &str| {
        sound(&json!({
            "app": { "name": "shop", "framework": "cabloy4", "drain": { "pause": pause } },
            "redis": { "connections": { "default": {
                "host": host, "passwordSecretRef": { "name": host, "key": "password" },
                "tls": { "caSecretRef": { "name": "ca", "key": "ca.crt" } },
            } } },
        }))
    };
    let files = |world: &World| {
        let fields = world.record().unwrap();
        crate::build::files::old_secrets::mounted_files(&fields).collect::<Vec<_>>()
    };
    let mut world = World::with_app(&json!({}));
    world.reconcile(&on("a", "5s"));
    assert_eq!(files(&world), [""; 0]);
    world.reconcile(&on("b", "5s"));
    assert_eq!(files(&world), ["a/password", "ca/ca.crt"]);
    let mounts = world.agent()["volumeMounts"].to_string();
    assert!(mounts.contains(FORMER_SECRETS_DIR), "{mounts}");
    // The app borrows the old server.
    assert!(world.app().to_string().contains(FORMER_SECRETS_DIR));
    // No pod uses the old server any more, and no move is open.
    let before = world.live.clone();
    world.reconcile(&on("b", "5s"));
    assert_eq!(world.live, before, "the end of a move restarts no pods");
    world.reconcile(&on("b", "6s"));
    assert_eq!(files(&world), [""; 0]);
}

#[test]
fn whether_data_moves_does_not_concern_running_pods() {
    let roles = |roles: &Value| sound(&json!({ "redis": { "host": "redis", "roles": roles } }));
    let mut world = World::with_app(&json!({}));
    world.reconcile(&roles(&json!({ "cache": {}, "io": { "db": 1 } })));
    let before = world.live.clone();
    // Another version of the operator renders other fields, but keeps those of an equal resource.
    world.settings.agent_version = "2.0.0".into();
    let moved =
        json!({ "auth": { "move": "Copy" }, "cache": {}, "io": { "db": 1, "move": "None" } });
    world.reconcile(&roles(&moved));
    assert_eq!(world.live, before);
}

#[test]
fn a_lost_boot_config_map_is_written_again() {
    let validated = sound(&json!({}));
    let mut world = World::with_app(&json!({}));
    world.reconcile(&validated);
    world.observed.config_maps.clear();
    let (plan, config_maps) = world.plan(&validated);
    assert!(matches!(plan, WorkloadPlan::Apply { .. }), "{plan:?}");
    assert!(
        config_maps
            .iter()
            .any(|map| map.name_any().contains("-boot-"))
    );
}

fn with_pause(pause: &str) -> ValidatedCluster {
    sound(
        &json!({ "app": { "name": "shop", "framework": "cabloy4", "drain": { "pause": pause } } }),
    )
}

#[test]
fn an_app_without_a_hook_of_its_own_gets_a_pause_that_leaves_it_time_to_end() {
    let world = |grace: Option<i64>, lifecycle: &Value| {
        let mut world = World::with_app(&json!({ "lifecycle": lifecycle }));
        if let Some(grace) = grace {
            world.live.0["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] =
                json!(grace);
        }
        world
    };
    let sleep = |seconds: i64| json!({ "sleep": { "seconds": seconds } });
    let exec = json!({ "exec": { "command": ["true"] } });
    let short =
        |requested: i64, grace: i64| vec![WorkloadNotice::PauseShortened { requested, grace }];
    let default = || sound(&json!({}));
    for (validated, mut world, hook, notes) in vec![
        (default(), world(None, &Value::Null), sleep(5), vec![]),
        (default(), world(Some(10), &Value::Null), sleep(5), vec![]),
        (
            default(),
            world(Some(7), &Value::Null),
            sleep(3),
            short(5, 7),
        ),
        (
            default(),
            world(Some(1), &Value::Null),
            Value::Null,
            short(5, 1),
        ),
        (
            with_pause("20s"),
            world(Some(60), &Value::Null),
            sleep(20),
            vec![],
        ),
        (
            with_pause("0s"),
            world(Some(1), &Value::Null),
            Value::Null,
            vec![],
        ),
        (
            default(),
            world(None, &json!({ "preStop": exec })),
            exec.clone(),
            vec![],
        ),
        (
            default(),
            world(None, &json!({ "preStop": sleep(7) })),
            sleep(7),
            vec![],
        ),
        (
            default(),
            world(None, &json!({ "postStart": exec })),
            sleep(5),
            vec![],
        ),
    ] {
        assert_eq!(world.reconcile(&validated), notes, "{:?}", world.live);
        assert_eq!(
            world.app()["lifecycle"]["preStop"],
            hook,
            "{:?}",
            world.live
        );
        let before = world.live.clone();
        world.reconcile(&validated);
        assert_eq!(world.live, before);
    }
}

#[test]
fn a_pause_changes_with_the_resource_until_somebody_else_writes_one() {
    let mut world = World::with_app(&json!({}));
    world.reconcile(&sound(&json!({})));
    world.reconcile(&with_pause("8s"));
    assert_eq!(world.app()["lifecycle"]["preStop"]["sleep"]["seconds"], 8);
    let own = json!({ "preStop": { "sleep": { "seconds": 9 } } });
    world.live.0["spec"]["template"]["spec"]["containers"][0]["lifecycle"] = own.clone();
    world.reconcile(&with_pause("8s"));
    assert_eq!(world.app()["lifecycle"], own);
    world.withdraw();
    assert_eq!(world.app()["lifecycle"], own);
}

/// Returns a pod of the workload's only revision, with the report of its agent.
///
/// The arguments are the start of the app, the time of the last password update, and the time in the pod template.
fn pod_of(
    name: &str,
    started: &str,
    brought: &str,
    template: Option<&str>,
) -> (AgentPod, (String, PollResult)) {
    let pod = AgentPod {
        name: name.into(),
        uid: name.into(),
        cluster: "mall".into(),
        namespace: "prod".into(),
        scheduled: true,
        was_ready: true,
        agent_runs: true,
        secrets_changed_at: template.map(str::to_owned),
        container_starts: BTreeMap::from([("app".to_owned(), started.parse().unwrap())]),
        ..AgentPod::default()
    };
    let status = AgentStatus {
        revision: RevisionStatus { hash: "new".into() },
        config: ConfigStatus {
            secrets_at: Some(brought.parse().unwrap()),
            ..Default::default()
        },
        ..Default::default()
    };
    (
        pod,
        (name.to_owned(), PollResult::Answered(Arc::new(status))),
    )
}

fn observed_with(
    pods: impl IntoIterator<Item = (AgentPod, (String, PollResult))>,
) -> ObservedState {
    let (pods, reports): (Vec<_>, _) = pods.into_iter().unzip();
    let revision = |hash: &str, number| ObservedRevision {
        owner: "uid-of-web".into(),
        hash: hash.into(),
        number,
        ..ObservedRevision::default()
    };
    ObservedState {
        pods,
        reports,
        revisions: vec![revision("old", 1), revision("new", 2)],
        ..ObservedState::default()
    }
}

const STARTED: &str = "2026-11-27T10:00:00Z";
const LATER: &str = "2026-11-27T10:00:01.5Z";
const LATEST: &str = "2026-11-27T10:00:02.5Z";

#[test]
fn changed_passwords_roll_the_pods_that_started_before_and_once() {
    let validated = sound(&json!({}));
    let mut before = World::with_app(&json!({}));
    let reconcile = |world: &World, observed: ObservedState| {
        let config_maps = world.observed.config_maps.clone();
        let mut world = World {
            observed: ObservedState {
                config_maps,
                ..observed
            },
            ..world.clone()
        };
        let notes = world.reconcile(&validated);
        let is_rolled = notes.contains(&WorkloadNotice::SecretsChanged);
        (
            world.live.secrets_changed_at().map(str::to_owned),
            is_rolled,
            world,
        )
    };
    let (since, is_rolled, world) = reconcile(&before, observed_with([]));
    assert_eq!((since, is_rolled), (None, false));
    before = world;

    let sound_pod = || pod_of("a", STARTED, "2026-11-27T10:00:00.9Z", None);
    assert!(
        !reconcile(&before, observed_with([sound_pod()])).1,
        "kubelet reports a start in whole seconds"
    );
    let stale = || pod_of("b", STARTED, LATER, None);
    let (since, is_rolled, after) = reconcile(&before, observed_with([sound_pod(), stale()]));
    assert_eq!((since.as_deref(), is_rolled), (Some(LATER), true));

    let without = |change: fn(&mut AgentPod)| {
        let (mut pod, report) = stale();
        change(&mut pod);
        reconcile(&before, observed_with([(pod, report)])).1
    };
    assert!(!without(|pod| pod.terminating = true));
    assert!(!without(|pod| pod.container_starts = BTreeMap::from([(
        "other".to_owned(),
        STARTED.parse().unwrap()
    )])));
    let mut replaced = observed_with([stale()]);
    replaced.revisions[0].number = 3;
    assert!(
        !reconcile(&before, replaced).1,
        "pods of an older revision are being replaced"
    );
    let mut foreign = observed_with([stale()]);
    foreign.revisions[1].owner = "uid-of-other".into();
    assert!(!reconcile(&before, foreign).1, "it is of another workload");

    // The new revision is not there yet, and terminating pods see another change.
    let older = pod_of("b", STARTED, LATEST, None);
    let newer = || pod_of("c", "2026-11-27T10:00:02Z", LATER, Some(LATER));
    let (since, is_rolled, after) = reconcile(&after, observed_with([stale(), older, newer()]));
    assert_eq!(
        (since.as_deref(), is_rolled),
        (Some(LATER), false),
        "they are rolled once, and new ones are not"
    );
    let again = pod_of("c", "2026-11-27T10:00:01Z", LATEST, Some(LATER));
    let (since, is_rolled, _) = reconcile(&after, observed_with([newer(), again]));
    assert_eq!((since.as_deref(), is_rolled), (Some(LATEST), true));
}

#[test]
fn with_manual_a_change_of_redis_is_reported_and_rolls_nothing() {
    let manual = |host: &str| {
        sound(&json!({
            "rollout": { "onRedisChange": "Manual" },
            "redis": { "connections": { "default": { "host": host } } },
        }))
    };
    let mut world = World::with_app(&json!({}));
    assert_eq!(world.reconcile(&manual("a")), []);
    let before = world.live.clone();
    assert_eq!(
        world.reconcile(&manual("b")),
        [WorkloadNotice::RolloutPending]
    );
    assert_eq!(world.live, before);
    let observed = observed_with([pod_of("a", STARTED, LATER, None)]);
    let config_maps = std::mem::take(&mut world.observed.config_maps);
    world.observed = ObservedState {
        config_maps,
        ..observed
    };
    for host in ["a", "b"] {
        assert_eq!(
            world.reconcile(&manual(host)),
            [WorkloadNotice::RolloutPending]
        );
        assert_eq!(world.live, before);
    }
}

#[test]
fn conflicts_are_named() {
    let validated = sound(&json!({}));
    let own = World::with_app(&json!({ "env": [{ "name": "NODE_OPTIONS", "valueFrom": {} }] }));
    assert_eq!(
        own.blocked(&validated).kind(),
        ProblemKind::NodeOptionsConflict
    );
    let generic = sound(&json!({ "app": { "name": "shop", "framework": "generic" } }));
    let mut world = own.clone();
    world.reconcile(&generic);
    assert_eq!(
        world.app()["env"][0],
        own.app()["env"][0],
        "a generic app has no preload"
    );

    let mut own = World::with_app(&json!({
        "env": [{ "name": "CABLOY_BOOT_DIR", "value": "/boot" }],
        "volumeMounts": [{ "name": "cabloy-boot", "mountPath": "/etc/cabloy/state" }],
    }));
    own.live.0["spec"]["template"]["spec"]["volumes"] =
        json!([{ "name": "cabloy-boot", "emptyDir": {} }]);
    assert_eq!(
        own.blocked(&validated),
        Blocked::NameConflict(
            "volumes[cabloy-boot], env[CABLOY_BOOT_DIR], volumeMounts[/etc/cabloy/state]".into()
        )
    );

    let other = sound(&json!({ "workloads": [{ "name": "web", "container": "shop" }] }));
    let missing = World::with_app(&json!({})).blocked(&other).to_string();
    assert!(
        missing.contains("no container shop; its containers are app"),
        "{missing}"
    );

    let mut claimed = World::with_app(&json!({}));
    claimed.live.0["metadata"]["labels"] = json!({ "cabloy.io/claimed-by": "uid-of-other" });
    let WorkloadPlan::Apply { patch, .. } = claimed.plan(&validated).0 else {
        panic!("the other resource is gone");
    };
    assert_eq!(
        patch["metadata"]["resourceVersion"], "1",
        "only one of two resources may take it over"
    );
    claimed.observed.claimants = BTreeMap::from([("uid-of-other".to_owned(), "other".to_owned())]);
    assert_eq!(
        claimed.blocked(&validated),
        Blocked::AlreadyClaimed("other".into())
    );
}

#[test]
fn the_owner_of_a_workload_can_forbid_the_injected_fields() {
    let validated = sound(&json!({}));
    let mut world = World::with_app(&json!({}));
    world.reconcile(&validated);
    world.live.0["metadata"]["annotations"] = json!({ "cabloy.io/inject": "false" });
    assert_eq!(world.blocked(&validated), Blocked::InjectionForbidden);

    let web = validated.workloads[0].reference.clone();
    world.observed.claimed = [web.clone()].into();
    world.observed.workloads = [(web.clone(), Some(world.live.clone()))].into();
    let prepared = build(&validated, &world.observed, &world.settings).unwrap();
    assert_eq!(
        prepared.released_workloads,
        [web],
        "the present fields are removed"
    );
}

#[test]
fn the_resource_overrides_the_resources_of_the_installation() {
    let mut world = World::with_app(&json!({}));
    let defaults =
        json!({ "requests": { "cpu": "10m", "memory": "16Mi" }, "limits": { "memory": "64Mi" } });
    world.settings.agent_resources = serde_json::from_value(defaults).unwrap();
    let requested = json!({ "requests": { "cpu": 1 }, "limits": { "cpu": "2" } });
    world.reconcile(&sound(&json!({ "agent": { "resources": requested } })));
    assert_eq!(
        world.agent()["resources"],
        json!({ "requests": { "cpu": "1", "memory": "16Mi" }, "limits": { "cpu": "2", "memory": "64Mi" } })
    );
}

#[test]
fn a_default_never_puts_a_request_above_its_limit() {
    for (side, requested, request, limit) in [
        ("requests", "128Mi", "128Mi", "128Mi"),
        ("requests", "0.5G", "0.5G", "0.5G"),
        ("requests", "65M", "65M", "64Mi"),
        ("limits", "8Mi", "8Mi", "8Mi"),
    ] {
        let mut world = World::with_app(&json!({}));
        let memory = |request, limit| json!({ "requests": { "memory": request }, "limits": { "memory": limit } });
        world.settings.agent_resources = serde_json::from_value(memory("16Mi", "64Mi")).unwrap();
        let resources = json!({ side: { "memory": requested } });
        world.reconcile(&sound(&json!({ "agent": { "resources": resources } })));
        assert_eq!(world.agent()["resources"], memory(request, limit));
    }
}

#[test]
fn deleted_annotations_return_as_they_were() {
    let validated = sound(&json!({}));
    let mut world = World::with_app(&json!({}));
    world.reconcile(&validated);
    let before = world.live.clone();
    world.settings.agent_version = "2.0.0".into();
    world.live.0["spec"]["template"]["metadata"]["annotations"] = Value::Null;
    world.reconcile(&validated);
    assert_eq!(world.live, before);
}

/// Returns the container with the configuration, and whether the user is asked to name it.
fn configured(world: &mut World) -> (String, bool) {
    let notes = world.reconcile(&sound(&json!({})));
    let mut all = world.live.containers().iter();
    let name = all.find(|container| container["env"].is_array()).unwrap()["name"].as_str();
    assert!(all.all(|container| container["env"].is_null()));
    let name = name.unwrap().to_owned();
    let is_unclear = notes.contains(&WorkloadNotice::ContainerUnclear(name.clone()));
    (name, is_unclear)
}

#[test]
fn the_app_is_found_behind_a_proxy() {
    let behind_proxy = |app| World::new(&json!({ "containers": [{ "name": "proxy" }, app] }));
    let mut world = behind_proxy(json!({ "name": "app", "ports": [{ "containerPort": 7002 }] }));
    assert_eq!(configured(&mut world), ("app".into(), false));

    let mut world = behind_proxy(json!({ "name": "app" }));
    let mut unclear = world.clone();
    let default = json!({ "kubectl.kubernetes.io/default-container": "app" });
    world.live.0["spec"]["template"]["metadata"]["annotations"] = default.clone();
    assert_eq!(configured(&mut world), ("app".into(), false));

    assert_eq!(configured(&mut unclear), ("proxy".into(), true));
    merge(
        &mut unclear.live.0["spec"]["template"]["metadata"]["annotations"],
        &default,
    );
    assert_eq!(configured(&mut unclear), ("proxy".into(), true));
}

#[test]
fn a_proxy_that_is_added_in_front_does_not_take_the_configuration() {
    let validated =
        sound(&json!({ "startups": [{ "name": "m", "target": { "http": { "path": "/" } } }] }));
    let revisions = |world: &mut World| {
        let containers = world.live.containers().iter();
        let text = |value: &Value| value.as_str().unwrap().to_owned();
        world.observed.revisions = vec![ObservedRevision {
            owner: world.live.uid().into(),
            hash: "h".into(),
            containers: containers
                .map(|container| (text(&container["name"]), text(&container["image"])))
                .collect(),
            ..ObservedRevision::default()
        }];
        let file = world
            .plan(&validated)
            .1
            .into_iter()
            .filter_map(|map| map.data)
            .find_map(|mut data| data.remove(AGENT_FILE))
            .unwrap();
        serde_json::from_str::<Value>(&file).unwrap()["revisions"]["h"]["startups"]["m"].clone()
    };
    let mut world = World::with_app(&json!({}));
    assert_eq!(configured(&mut world), ("app".into(), false));
    let before = revisions(&mut world);
    let all = &mut world.live.0["spec"]["template"]["spec"]["containers"];
    all.as_array_mut()
        .unwrap()
        .insert(0, json!({ "name": "proxy", "image": "proxy:1" }));
    assert_eq!(configured(&mut world), ("app".into(), true));
    assert!(before.is_string());
    assert_eq!(revisions(&mut world), before, "no migration runs again");
}

#[test]
fn no_agent_is_added_beside_a_container_with_its_port() {
    let on = |protocol| {
        World::with_app(&json!({ "ports": [{ "containerPort": 7070, "protocol": protocol }] }))
    };
    let validated = sound(&json!({}));
    assert_eq!(
        on("TCP").blocked(&validated),
        Blocked::PortConflict("app".into())
    );
    on("UDP").reconcile(&validated);
    on("TCP").reconcile(&sound(&json!({ "agent": { "enabled": false } })));
}

#[test]
fn flags_that_the_image_may_lose_are_reported() {
    let notices = |spec: &Value| match World::with_app(&json!({})).plan(&sound(spec)).0 {
        WorkloadPlan::Apply { notes, .. } => notes,
        WorkloadPlan::Skip(blocked) => panic!("{blocked}"),
    };
    assert_eq!(notices(&json!({})), [WorkloadNotice::ImageNodeOptions]);
    let flags = json!([{ "name": "web", "nodeOptions": "--trace-warnings" }]);
    assert_eq!(notices(&json!({ "workloads": flags })), []);
    let generic = json!({ "app": { "name": "shop", "framework": "generic" } });
    assert_eq!(notices(&generic), []);
}

#[test]
fn a_refused_pause_names_the_field_that_removes_it() {
    let refused = |message: &str| Blocked::WorkloadRefused(message.to_owned()).to_string();
    let message = "spec.template.spec.containers[0].lifecycle.preStop: Required value: must \
                   specify a handler type";
    assert!(refused(message).ends_with("; write app.drain.pause: 0s"));
    assert!(refused("exceeded quota").ends_with("exceeded quota"));
}

#[test]
fn a_rollback_without_a_ready_pod_keeps_its_agent() {
    // Each revision has its number, the second of its creation, and whether it has the present fields.
    for (revisions, image) in [
        ([(1, 10, true), (2, 20, true)], "repo/agent:2.0.0"),
        ([(3, 10, true), (2, 20, true)], "repo/agent:1.0.0"),
        ([(1, 10, true), (2, 20, false)], "repo/agent:1.0.0"),
    ] {
        let validated = sound(&json!({}));
        let mut world = World::with_app(&json!({}));
        world.reconcile(&validated);
        world.settings.agent_version = "2.0.0".into();
        world.live.0["status"] = json!({ "observedGeneration": 1, "readyReplicas": 0 });
        let boot = world.live.boot().unwrap().to_owned();
        let revision = |(number, second, is_present): (u64, i64, bool)| crate::ObservedRevision {
            owner: world.live.uid().to_owned(),
            hash: format!("of-{second}"),
            number,
            created: jiff::Timestamp::from_second(second).ok(),
            boot: Some(if is_present { &boot } else { "later" }.to_owned()),
            ..crate::ObservedRevision::default()
        };
        world.observed.revisions = revisions.map(revision).into();
        world.reconcile(&validated);
        assert_eq!(world.agent()["image"], image, "{revisions:?}");
    }
}

#[test]
fn a_former_agent_version_restarts_no_pod() {
    let asks_for = |version| sound(&json!({ "agent": { "version": version } }));
    let mut world = World::with_app(&json!({}));
    world.reconcile(&asks_for("1.0.0"));
    world.settings.agent_version = "2.0.0".into();
    world.reconcile(&asks_for("2.0.0"));
    assert_eq!(world.agent()["image"], "repo/agent:1.0.0");
}

/// Returns the port in the agents' file, and that of each revision. The operator has then written that file.
fn ports(
    world: &mut World,
    validated: &ValidatedCluster,
    declared: u16,
) -> (u16, Vec<Option<u16>>) {
    world.live.0["spec"]["template"]["spec"]["containers"][0]["ports"] =
        json!([{ "containerPort": declared }]);
    let number = world.observed.revisions.len() as u64;
    world.observed.revisions.push(ObservedRevision {
        owner: world.live.uid().into(),
        hash: number.to_string(),
        number,
        ..ObservedRevision::default()
    });
    let file = world
        .plan(validated)
        .1
        .into_iter()
        .filter_map(|map| map.data)
        .find_map(|mut data| data.remove(AGENT_FILE))
        .unwrap();
    let file = world
        .observed
        .agent_file
        .insert(serde_json::from_str(&file).unwrap());
    (
        file.app.port,
        file.revisions
            .values()
            .map(|revision| revision.port)
            .collect(),
    )
}

#[test]
fn each_revision_has_the_port_of_its_manifest() {
    let mut world = World::with_app(&json!({}));
    let validated = sound(&json!({}));
    assert_eq!(
        ports(&mut world, &validated, 7002),
        (7002, vec![Some(7002)])
    );
    assert_eq!(
        ports(&mut world, &validated, 3000),
        (3000, vec![Some(7002), Some(3000)])
    );
    let named = sound(&json!({ "app": { "name": "shop", "framework": "cabloy4", "port": 80 } }));
    assert_eq!(ports(&mut world, &named, 3000), (80, vec![None; 3]));
    assert_eq!(
        ports(&mut world, &validated, 3000),
        (3000, vec![Some(80), Some(80), Some(80), Some(3000)])
    );
}

#[test]
fn an_app_that_is_called_on_the_former_default_port_keeps_it() {
    let vona = |port: Option<u16>| {
        sound(&json!({ "app": { "name": "shop", "framework": "vona", "port": port } }))
    };
    let mut world = World::with_app(&json!({}));
    // A stored file of 0.1.0-alpha.2 has this port if the resource had none.
    assert_eq!(
        ports(&mut world, &vona(Some(7002)), 9000),
        (7002, vec![None])
    );
    assert_eq!(ports(&mut world, &vona(None), 9000), (7002, vec![None; 2]));
}

#[test]
fn ambiguous_manifests_get_a_notice_that_a_field_ends() {
    let limits =
        json!({ "limits": { "cpu": "1", "memory": "1Gi" }, "requests": { "cpu": "1000m" } });
    let vona = json!({ "name": "shop", "framework": "vona" });
    for (container, notice, cure) in [
        (
            json!({ "ports": [{ "containerPort": 80 }, { "containerPort": 81 }] }),
            WorkloadNotice::PortUnclear,
            json!({ "app": { "name": "shop", "framework": "vona", "port": 81 } }),
        ),
        (
            json!({ "resources": limits }),
            WorkloadNotice::NotGuaranteed,
            json!({ "app": vona, "agent": { "resources": limits } }),
        ),
    ] {
        let mut world = World::with_app(&container);
        assert_eq!(
            world.reconcile(&sound(
                &json!({ "app": vona, "redis": { "host": "redis" } })
            )),
            [notice]
        );
        assert_eq!(world.reconcile(&sound(&cure)), []);
    }
}

#[test]
fn an_unclear_container_does_not_change_the_port() {
    let validated = sound(&json!({}));
    let add_container = |world: &mut World| {
        let all = &mut world.live.0["spec"]["template"]["spec"]["containers"];
        all.as_array_mut().unwrap().push(json!({ "name": "other" }));
    };
    let mut world = World::with_app(&json!({}));
    let mut behind_proxy = world.clone();
    add_container(&mut behind_proxy);
    assert_eq!(ports(&mut behind_proxy, &validated, 8080).0, 7002);
    assert_eq!(ports(&mut world, &validated, 3000).0, 3000);
    add_container(&mut world);
    assert_eq!(
        ports(&mut world, &validated, 3000),
        (3000, vec![Some(3000); 2])
    );
}

#[test]
fn only_a_new_secret_of_headers_or_notifications_rolls_the_pods_and_only_the_agent_mounts_it() {
    let spec = |secret: &str, key: &str, receiver: &str| {
        let headers = json!([{ "name": key, "valueFrom": { "secretKeyRef": { "name": secret, "key": key } } }]);
        sound(&json!({
            "schedules": [{ "name": "a", "every": "5s", "target": { "http": { "path": "/", "headers": headers } } }],
            "notifications": { "secretRef": { "name": "notify" }, "receivers": [{ "name": receiver, "type": "Slack" }] },
        }))
    };
    let mut world = World::with_app(&json!({}));
    let mut rolls = |validated: &ValidatedCluster| {
        let before = world.template().clone();
        world.reconcile(validated);
        before != *world.template()
    };
    assert!(rolls(&sound(&json!({}))));
    assert!(!rolls(&sound(&json!({ "history": { "output": true } }))));
    assert!(rolls(&spec("jobs", "token", "ops")));
    assert!(!rolls(&spec("jobs", "other", "finance")));
    assert!(rolls(&spec("more", "token", "ops")));
    for dir in ["/etc/cabloy/header-secrets/more", "/etc/cabloy/notify"] {
        assert!(world.agent().to_string().contains(dir) && !world.app().to_string().contains(dir));
    }
}
