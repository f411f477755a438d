//! Injects the Redis configuration and the agent into a workload.
//!
//! The injected fields are rendered from the resource and the workload. The boot `ConfigMap` that the pod template
//! names stores them. The operator applies the stored fields again until somebody edits the resource or the workload,
//! or replaces the pods anyway. So a new version of the operator restarts no pods, even if it renders different fields.

use std::collections::BTreeSet;

use cabloy_crds::{
    digest::hex,
    names::{
        AGENT_CONTAINER, AGENT_FILE, AGENT_PORT, APP_CONFIG_DIR, BOOT_DIR, CLIENT_FILE, CONFIG_DIR,
        FORMER_SECRETS_DIR, LEADER_FILE, PRELOAD_FILE, REDLOCK_ROLE, SECRETS_DIR, SIGNING_DIR,
        SIGNING_KEY, STATE_DIR, role_file,
    },
    object_names::{
        BOOT_CONFIG_MAP, BOOT_VOLUME, CLAIMED_BY, CLUSTER_LABEL, INJECT, ON_DELETION, REDIS_INPUTS,
        SECRETS_CHANGED_AT, SECRETS_VOLUME, WORKLOAD_INPUTS, agent_config_map, role_config_map,
        signing_secret,
    },
    problem::ProblemKind,
    resource::{AgentUpdate, DeletionPolicy, Drain, OnRedisChange, Role, WorkloadKind},
    role_move::RoleMove,
};
use k8s_openapi::api::core::v1::ConfigMap;
use kube_core::ResourceExt as _;
use serde_json::{Value, json};

use super::{
    BootConfig, Settings, WorkloadPlan, agent_resources,
    boot::has_preload,
    containers,
    former_secrets::{self, FORMER_SECRETS_VOLUME},
    pre_stop, probes, secrets,
};
use crate::{
    injected_fields::InjectedFields,
    observed::ObservedState,
    validate::{AgentSettings, Secret, ValidatedCluster, Workload},
    workload::{LiveWorkload, has_name},
};

const APP_CONFIG_VOLUME: &str = "cabloy-app-config-";
const SIGNING_VOLUME: &str = "cabloy-signing";
const STATE_VOLUME: &str = "cabloy-state";
const CONFIG_VOLUME: &str = "cabloy-config";

/// Mount path of the service account's credentials.
const SERVICE_ACCOUNT_DIR: &str = "/var/run/secrets/kubernetes.io/serviceaccount";

/// User of the agent if the pod runs as root.
const AGENT_USER: i64 = 65532;

const NODE_OPTIONS: &str = "NODE_OPTIONS";

/// Reason why a workload is not changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Blocked {
    /// The workload does not exist.
    #[error("it does not exist: create it, or correct workloads[].name")]
    WorkloadNotFound,
    /// The workload belongs to another resource.
    #[error("it belongs to CabloyCluster {0}: remove it from the workloads of one of the two")]
    AlreadyClaimed(String),
    /// The owner of the workload forbids the injected fields.
    #[error(
        "its annotation {INJECT} is \"false\": remove the annotation, or remove the workload from this resource"
    )]
    InjectionForbidden,
    /// The workload does not have the app's container.
    #[error(
        "it has no container {wanted}; its containers are {present}: correct workloads[].container"
    )]
    ContainerNotFound {
        /// Container that the resource names.
        wanted: String,
        /// Containers of the workload.
        present: String,
    },
    /// The workload's manifest sets `NODE_OPTIONS`.
    #[error(
        "its container {container} sets NODE_OPTIONS itself, so new pods start without the preload and use the Redis \
         of the image: move its flags to workloads[].nodeOptions, and remove it from the manifest"
    )]
    NodeOptionsConflict {
        /// Container that sets it.
        container: String,
    },
    /// Something keeps removing the injected fields.
    #[error(
        "a tool removed the agent three times in ten minutes, so the operator stopped adding it: deploy without \
         kubectl replace, helm --force and Replace=true of Argo CD, and then edit this resource"
    )]
    RepeatedlyRemoved,
    /// The workload's manifest uses names that the agent needs.
    #[error("its manifest uses names that the agent needs: {0}; rename them there")]
    NameConflict(String),
    /// This container of the workload declares the agent's port.
    #[error(
        "its container {0} declares port {AGENT_PORT}, which the agent needs: give the container another port, or \
         remove the declaration if it does not listen there"
    )]
    PortConflict(String),
    /// The pods need a `ConfigMap`, but somebody else has created one with this name.
    #[error(
        "its pods need ConfigMap {0}, but somebody else has created one with this name: rename it, or this CabloyCluster"
    )]
    ConfigMapConflict(String),
    /// The API server, a policy or a quota rejects the workload with the injected fields.
    #[error("the API server refuses to add the agent: {0}{hint}", hint = refusal_hint(.0))]
    WorkloadRefused(String),
    /// The API server, a policy or a quota rejects the workload without the injected fields.
    #[error(
        "it is no longer one of the workloads, and the API server refuses to remove the agent from it: {0}"
    )]
    RemovalRefused(String),
}

impl Blocked {
    /// Returns the kind of the problem. Its name is the state of the workload.
    #[must_use]
    pub fn kind(&self) -> ProblemKind {
        match self {
            Self::WorkloadNotFound => ProblemKind::WorkloadNotFound,
            Self::AlreadyClaimed(_) => ProblemKind::AlreadyClaimed,
            Self::ContainerNotFound { .. } => ProblemKind::ContainerNotFound,
            Self::NodeOptionsConflict { .. } => ProblemKind::NodeOptionsConflict,
            Self::RepeatedlyRemoved => ProblemKind::RepeatedlyRemoved,
            Self::NameConflict(_) | Self::PortConflict(_) => ProblemKind::NameConflict,
            Self::ConfigMapConflict(_) => ProblemKind::ConfigMapConflict,
            Self::InjectionForbidden | Self::WorkloadRefused(_) | Self::RemovalRefused(_) => {
                ProblemKind::WorkloadRefused
            }
        }
    }
}

/// Returns a hint for API servers that do not support `preStop` hooks with `sleep`.
fn refusal_hint(message: &str) -> &'static str {
    if message.contains("lifecycle.preStop") {
        "; write app.drain.pause: 0s"
    } else {
        ""
    }
}

/// Notice for the user about a workload with the injected fields.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WorkloadNotice {
    /// The pods use an older configuration or older passwords until the workload is rolled out.
    RolloutPending,
    /// The workload is being rolled out, because passwords have changed since its pods started.
    SecretsChanged,
    /// The agents have another version than the one that the operator would inject now.
    UpdateAvailable {
        /// Image of the present agents.
        present: String,
        /// Image that the operator would inject now.
        available: String,
    },
    /// This container has the configuration, but nothing shows that it runs the app.
    ContainerUnclear(String),
    /// `envFrom` may set `NODE_OPTIONS`. The operator cannot read its sources.
    EnvFrom,
    /// Pods get the preload for the first time. It replaces `NODE_OPTIONS` of the image.
    ImageNodeOptions,
    /// The pause before SIGTERM is shorter than requested, because the termination grace period is short.
    PauseShortened {
        /// Requested pause in seconds.
        asked: i64,
        /// Termination grace period in seconds.
        grace: i64,
    },
}

/// Plans the change of a workload. Also returns the boot `ConfigMap` if it must be written.
pub(super) fn plan(
    validated: &ValidatedCluster,
    workload: &Workload,
    boot: &BootConfig,
    moves: &[RoleMove],
    found: &ObservedState,
    settings: &Settings,
) -> (WorkloadPlan, Option<ConfigMap>) {
    match injection(validated, workload, boot, moves, found, settings) {
        Ok((patch, notes, config_map)) => (WorkloadPlan::Apply { patch, notes }, config_map),
        Err(blocked) => (WorkloadPlan::Skip(blocked), None),
    }
}

type Injection = (Value, Vec<WorkloadNotice>, Option<ConfigMap>);

fn injection(
    validated: &ValidatedCluster,
    workload: &Workload,
    boot: &BootConfig,
    moves: &[RoleMove],
    found: &ObservedState,
    settings: &Settings,
) -> Result<Injection, Blocked> {
    let live = found
        .live(&workload.reference)
        .filter(|live| !live.deleted())
        .ok_or(Blocked::WorkloadNotFound)?;
    if let Some(other) = live.claimed_by().and_then(|uid| found.others.get(uid)) {
        return Err(Blocked::AlreadyClaimed(other.clone()));
    }
    if live.refuses_injection() {
        return Err(Blocked::InjectionForbidden);
    }
    if found.over_removal_limit.contains(&workload.reference) {
        return Err(Blocked::RepeatedlyRemoved);
    }

    let present = live.boot().and_then(|name| found.config_maps.get(name));
    let injected = InjectedFields::of(live, present);
    // The boot ConfigMap was deleted, so the injected fields are unknown here. They would look like conflicts. The API
    // server still knows who owns them.
    let is_record_lost = live.boot().is_some() && injected.is_none();
    let mut own = live.clone();
    if let Some(injected) = &injected {
        injected.remove_from(&mut own.0);
    }
    let mut notes = Vec::new();
    let container_name = app_container(validated, workload, live, &mut notes)?;
    let mut container = (own.containers().iter())
        .find(|it| has_name(it, container_name))
        .map_or(Value::Null, Value::clone);
    if is_record_lost && live.has_our_hook(container_name) {
        container["lifecycle"] = Value::Null;
    }
    let recorded = injected.as_ref().map(|it| &it.0["metadata"]["annotations"]);
    let last_change = live
        .secrets()
        .or_else(|| recorded?[SECRETS_CHANGED_AT].as_str());
    let mut target = Target {
        validated,
        workload,
        settings,
        container: container_name,
        runs_as_root: own.run_as_user() == Some(0),
        pre_stop: pre_stop::seconds(validated.pause, &own, &container, &mut notes),
        secrets_changed_at: secrets_changed_at(validated, live, container_name, found, &mut notes)
            .or(last_change.map(str::to_owned)),
        former_files: former_secrets::needed_files(moves),
    };
    let [is_same_redis, is_same_workload] = target.inputs().map(|(name, digest)| {
        present.is_some_and(|it| it.annotations().get(&name) == Some(&digest))
    });
    if let Some(injected) = injected
        .as_ref()
        .filter(|_| is_same_redis && is_same_workload)
    {
        // The end of a move does not restart pods.
        let mounted = former_secrets::mounted_files(injected);
        target.former_files.extend(mounted);
    }
    let rendered = target.config_map(boot);
    let is_kept = live.boot() != Some(&rendered.name_any())
        && is_same_workload
        && (is_same_redis || validated.on_redis_change == OnRedisChange::Manual)
        && !(is_same_redis && target.updates_now(live));
    let (fields, config_map) = match injected.filter(|_| is_kept) {
        Some(injected) => (injected, None),
        None => (
            InjectedFields(target.fields(&rendered.name_any())),
            Some(rendered),
        ),
    };
    if config_map.is_none() && !is_same_redis && !notes.contains(&WorkloadNotice::RolloutPending) {
        notes.push(WorkloadNotice::RolloutPending);
    }

    if !is_record_lost {
        let conflicts = fields.conflicts(&own.0["spec"]["template"]);
        if conflicts.iter().any(|name| name == "env[NODE_OPTIONS]") {
            return Err(Blocked::NodeOptionsConflict {
                container: container_name.to_owned(),
            });
        }
        if !conflicts.is_empty() {
            return Err(Blocked::NameConflict(conflicts.join(", ")));
        }
    }
    if has_preload(validated.app.framework) {
        let sources = container["envFrom"].as_array();
        if sources.is_some_and(|sources| !sources.is_empty()) {
            notes.push(WorkloadNotice::EnvFrom);
        } else if workload.node_options.is_empty() && is_first_injection(workload, live, found) {
            notes.push(WorkloadNotice::ImageNodeOptions);
        }
    }
    let available = target.agent_image();
    if let Some(present) = fields.agent().and_then(|agent| agent["image"].as_str())
        && present != available
    {
        notes.push(WorkloadNotice::UpdateAvailable {
            present: present.to_owned(),
            available,
        });
    }
    Ok((patch(validated, workload, live, &fields), notes, config_map))
}

/// Returns the name of the container that gets the configuration.
fn app_container<'a>(
    validated: &ValidatedCluster,
    workload: &Workload,
    live: &'a LiveWorkload,
    notes: &mut Vec<WorkloadNotice>,
) -> Result<&'a str, Blocked> {
    // If the agent is there already, the port may be declared for it.
    let gets_agent = validated.agent.is_some() && !live.is_injected();
    if let Some(container) = containers::with_agent_port(live).filter(|_| gets_agent) {
        return Err(Blocked::PortConflict(container.to_owned()));
    }
    let named = workload.container.as_deref();
    let app = containers::of_app(live, named, validated.app.port).ok_or_else(|| {
        Blocked::ContainerNotFound {
            wanted: named.unwrap_or_default().to_owned(),
            present: names(live.containers()),
        }
    })?;
    if !app.is_evident {
        notes.push(WorkloadNotice::ContainerUnclear(app.name.to_owned()));
    }
    Ok(app.name)
}

/// Returns whether the first rollout with the injected fields is still to finish.
fn is_first_injection(workload: &Workload, live: &LiveWorkload, found: &ObservedState) -> bool {
    let revisions = found.revisions.iter();
    let injected = revisions.filter(|it| it.owner == live.uid() && it.boot.is_some());
    match injected.count() {
        0 => true,
        1 => !live.is_rolled_out(workload.reference.kind),
        _ => false,
    }
}

/// Renders the server-side apply that adds the fields to a workload.
fn patch(
    validated: &ValidatedCluster,
    workload: &Workload,
    live: &LiveWorkload,
    fields: &InjectedFields,
) -> Value {
    let identity = &validated.identity;
    let mut metadata = json!({
        "name": workload.reference.name,
        "namespace": identity.namespace,
        // Prevents the patch from creating a workload that was deleted in the meantime.
        "uid": live.uid(),
        "labels": { CLAIMED_BY: identity.uid },
        "annotations": { CLUSTER_LABEL: identity.name },
    });
    if live.claimed_by() != Some(&identity.uid) {
        // If two resources claim a workload at the same time, only one succeeds.
        metadata["resourceVersion"] = json!(live.resource_version());
    }
    if validated.deletion_policy == DeletionPolicy::Orphan {
        metadata["annotations"][ON_DELETION] = json!("Orphan");
    }
    json!({
        "apiVersion": "apps/v1",
        "kind": workload.reference.kind.as_str(),
        "metadata": metadata,
        "spec": { "template": fields.0 },
    })
}

fn names(items: &[Value]) -> String {
    items
        .iter()
        .filter_map(|item| item["name"].as_str())
        .collect::<Vec<_>>()
        .join(", ")
}

/// Returns the time of a password change, if the pods must be rolled out for it now.
fn secrets_changed_at(
    validated: &ValidatedCluster,
    live: &LiveWorkload,
    container: &str,
    found: &ObservedState,
    notes: &mut Vec<WorkloadNotice>,
) -> Option<String> {
    let changed = secrets::secrets_changed_since_start(live, container, found);
    match (validated.on_redis_change, changed) {
        (OnRedisChange::Restart, Some(since)) => {
            notes.push(WorkloadNotice::SecretsChanged);
            Some(since.to_string())
        }
        (OnRedisChange::Manual, Some(_)) => {
            notes.push(WorkloadNotice::RolloutPending);
            None
        }
        (_, None) => None,
    }
}

/// Workload to inject into, with everything that determines the injected fields.
struct Target<'a> {
    validated: &'a ValidatedCluster,
    workload: &'a Workload,
    settings: &'a Settings,
    /// Name of the app's container.
    container: &'a str,
    runs_as_root: bool,
    /// Seconds for which the app continues to serve before SIGTERM. `None` if the operator adds no `preStop` hook.
    pre_stop: Option<i64>,
    secrets_changed_at: Option<String>,
    /// Files of servers that roles have left, as `<secret>/<key>`.
    former_files: BTreeSet<String>,
}

impl Target<'_> {
    /// Renders the boot `ConfigMap`. Its name contains a hash of its contents.
    fn config_map(&self, boot: &BootConfig) -> ConfigMap {
        let identity = &self.validated.identity;
        let reference = self.workload.reference.to_string();
        let fields = self.fields("").to_string();
        let name = boot.name(identity, &[&reference, &fields]);
        let fields = format!("{:#}\n", self.fields(&name));
        boot.config_map(identity, name, fields, self.inputs())
    }

    /// Returns the annotations of the boot `ConfigMap`, which tell whether the user has changed a setting.
    fn inputs(&self) -> [(String, String); 2] {
        [
            (REDIS_INPUTS.to_owned(), digest(&self.redis_inputs())),
            (WORKLOAD_INPUTS.to_owned(), digest(&self.workload_inputs())),
        ]
    }

    /// Returns the user's settings that determine how the app connects to Redis.
    ///
    /// If the result changes, all pods restart. So a new field must be absent unless the user has set it.
    fn redis_inputs(&self) -> Value {
        let spec = &self.validated.spec;
        let schedules = spec.schedules.iter();
        let takes_over: BTreeSet<_> = schedules
            .filter_map(|schedule| schedule.takes_over.as_ref())
            .collect();
        let mut redis = spec.redis.clone().expand();
        // `move` does not concern the app.
        redis.roles.retain(|_, role| {
            let is_moved = role.data_move.take().is_some();
            !is_moved || *role != Role::default()
        });
        json!({
            "app": self.validated.app.name,
            "framework": spec.app.framework,
            "configFrom": spec.app.config_from,
            "configMerge": spec.app.config_merge,
            "redis": redis,
            "nativeSchedules": spec.native_schedules,
            "takesOver": takes_over,
            "secretsChangedAt": self.secrets_changed_at,
        })
    }

    /// Returns the user's other settings that determine the injected fields.
    ///
    /// A change has the same effect as in [`Self::redis_inputs`].
    fn workload_inputs(&self) -> Value {
        let agent = self.validated.agent.as_ref();
        let pause = self.validated.pause;
        let is_pause_as_asked = self.pre_stop == Some(pause.unwrap_or(Drain::DEFAULT_PAUSE_SECS));
        json!({
            "container": self.container,
            "elect": self.workload.elect,
            "nodeOptions": self.workload.node_options,
            "agent": agent.map(|agent| json!({ "resources": agent.resources })),
            "runsAsRoot": self.runs_as_root,
            "pause": pause,
            "otherPause": (!is_pause_as_asked).then(|| self.pre_stop.unwrap_or_default()),
        })
    }

    /// Renders the fields of the pod template.
    fn fields(&self, boot_config_map: &str) -> Value {
        let cluster = &self.validated.identity.name;
        let mut annotations = json!({ BOOT_CONFIG_MAP: boot_config_map });
        if let Some(since) = &self.secrets_changed_at {
            annotations[SECRETS_CHANGED_AT] = json!(since);
        }
        let mut env = vec![json!({ "name": "CABLOY_BOOT_DIR", "value": BOOT_DIR })];
        if has_preload(self.validated.app.framework) {
            let flags = format!(
                "--require {BOOT_DIR}/{PRELOAD_FILE} {}",
                self.workload.node_options
            );
            env.push(json!({ "name": NODE_OPTIONS, "value": flags.trim_end() }));
        }
        let mut volumes =
            vec![json!({ "name": BOOT_VOLUME, "configMap": { "name": boot_config_map } })];
        let mut mounts = vec![mount(BOOT_VOLUME, BOOT_DIR)];
        let secrets: BTreeSet<_> = self
            .validated
            .roles
            .iter()
            .flat_map(|role| &role.secrets)
            .collect();
        let has_secrets = !secrets.is_empty();
        if has_secrets {
            // The volume is optional: agent and preload report missing Secrets better than a pod that does not start.
            let sources: Vec<_> = secrets.into_iter().map(secret_source).collect();
            volumes.push(json!({ "name": SECRETS_VOLUME, "projected": { "sources": sources } }));
            mounts.push(mount(SECRETS_VOLUME, SECRETS_DIR));
        }
        for (index, secret) in self.validated.config_from.iter().enumerate() {
            let volume = format!("{APP_CONFIG_VOLUME}{index}");
            mounts.push(mount(&volume, &format!("{APP_CONFIG_DIR}/{index}")));
            volumes.push(
                json!({ "name": volume, "secret": { "secretName": secret, "optional": true } }),
            );
        }
        let mut pod = json!({});
        if let Some(agent) = &self.validated.agent {
            volumes.push(signing_volume(cluster));
            mounts.push(mount(SIGNING_VOLUME, SIGNING_DIR));
            // In memory, because the Cluster Autoscaler does not remove Kubernetes nodes with pods that use local
            // storage.
            let memory = json!({ "medium": "Memory", "sizeLimit": "1Mi" });
            volumes.push(json!({ "name": STATE_VOLUME, "emptyDir": memory }));
            mounts.push(mount(STATE_VOLUME, STATE_DIR));
            volumes.push(config_volume(self.validated));
            if !self.former_files.is_empty() {
                volumes.push(former_secrets::volume(&self.former_files));
            }
            pod["initContainers"] = json!([self.agent_container(agent, has_secrets)]);
        }
        let mut app = json!({ "name": self.container, "env": env, "volumeMounts": mounts });
        if let Some(seconds) = self.pre_stop {
            app["lifecycle"] = json!({ "preStop": { "sleep": { "seconds": seconds } } });
        }
        pod["containers"] = json!([app]);
        pod["volumes"] = Value::Array(volumes);
        json!({
            "metadata": { "labels": { CLUSTER_LABEL: cluster }, "annotations": annotations },
            "spec": pod,
        })
    }

    /// Returns whether the user asks for the new agent, or a rollout is running that may include it without a further
    /// restart.
    fn updates_now(&self, live: &LiveWorkload) -> bool {
        let update = self.validated.agent.as_ref().map(|agent| agent.update);
        let asked = self.validated.spec.former.agent_version.as_ref();
        let is_other = live
            .agent_image()
            .is_some_and(|it| it != self.agent_image());
        update == Some(AgentUpdate::WithRollout) && live.is_rolling(self.workload.reference.kind)
            || asked == Some(&self.settings.agent_version) && is_other
    }

    /// Returns the image of a newly injected agent.
    fn agent_image(&self) -> String {
        format!(
            "{}:{}",
            self.settings.agent_image, self.settings.agent_version
        )
    }

    fn agent_container(&self, agent: &AgentSettings, has_secrets: bool) -> Value {
        let hash_label = match self.workload.reference.kind {
            WorkloadKind::Deployment => "pod-template-hash",
            WorkloadKind::StatefulSet | WorkloadKind::DaemonSet => "controller-revision-hash",
        };
        let value = |name: &str, value: &str| json!({ "name": name, "value": value });
        let field = |name: &str, path: &str| json!({ "name": name, "valueFrom": { "fieldRef": { "fieldPath": path } } });
        let mut mounts = vec![
            mount(CONFIG_VOLUME, CONFIG_DIR),
            // Hides the credentials of the pod's service account, because the agent does not need them.
            mount(CONFIG_VOLUME, SERVICE_ACCOUNT_DIR),
            json!({ "name": STATE_VOLUME, "mountPath": STATE_DIR }),
            mount(SIGNING_VOLUME, SIGNING_DIR),
        ];
        if has_secrets {
            mounts.push(mount(SECRETS_VOLUME, SECRETS_DIR));
        }
        if !self.former_files.is_empty() {
            mounts.push(mount(FORMER_SECRETS_VOLUME, FORMER_SECRETS_DIR));
        }
        let mut security = json!({
            "allowPrivilegeEscalation": false,
            "capabilities": { "drop": ["ALL"] },
            "readOnlyRootFilesystem": true,
            "runAsNonRoot": true,
            "seccompProfile": { "type": "RuntimeDefault" },
        });
        if self.runs_as_root {
            security["runAsUser"] = json!(AGENT_USER);
        }
        json!({
            "name": AGENT_CONTAINER,
            "image": self.agent_image(),
            "imagePullPolicy": self.settings.agent_pull_policy,
            "restartPolicy": "Always",
            "args": ["run"],
            "env": [
                value("CABLOY_CONFIG_DIR", CONFIG_DIR),
                field("CABLOY_POD_NAME", "metadata.name"),
                field("CABLOY_POD_NAMESPACE", "metadata.namespace"),
                field("CABLOY_POD_UID", "metadata.uid"),
                field("CABLOY_POD_IP", "status.podIP"),
                field("CABLOY_POD_HASH", &format!("metadata.labels['{hash_label}']")),
                value("CABLOY_ELECT", if self.workload.elect { "true" } else { "false" }),
                value("CABLOY_STATE_DIR", STATE_DIR),
                value("CABLOY_SIGNING_KEY_FILE", &format!("{SIGNING_DIR}/{SIGNING_KEY}")),
            ],
            "ports": [{ "name": AGENT_CONTAINER, "containerPort": AGENT_PORT, "protocol": "TCP" }],
            "startupProbe": probes::startup(),
            "livenessProbe": probes::liveness(),
            "readinessProbe": probes::readiness(),
            // Kubernetes runs this hook as soon as the pod terminates, long before the app stops.
            "lifecycle": { "preStop": { "exec": { "command": ["/cabloy-agent", "drain"] } } },
            "resources": agent_resources::with_defaults(&agent.resources, &self.settings.agent_resources),
            "securityContext": security,
            "terminationMessagePolicy": "FallbackToLogsOnError",
            "volumeMounts": mounts,
        })
    }
}

fn digest(inputs: &Value) -> String {
    hex(&[inputs.to_string().as_bytes()], 10)
}

fn secret_source(secret: &Secret) -> Value {
    let path = format!("{}/{}", secret.folder, secret.file);
    json!({ "secret": {
        "name": secret.key.name,
        "items": [{ "key": secret.key.key, "path": path }],
        "optional": true,
    } })
}

/// Returns the volume with the signing key, for the agent and for apps that verify calls.
///
/// The volume is optional: without the Secret, pods start and calls are not signed.
fn signing_volume(cluster: &str) -> Value {
    json!({ "name": SIGNING_VOLUME, "secret": {
        "secretName": signing_secret(cluster),
        "items": [{ "key": SIGNING_KEY, "path": SIGNING_KEY }],
        "optional": true,
    } })
}

fn mount(volume: &str, path: &str) -> Value {
    json!({ "name": volume, "mountPath": path, "readOnly": true })
}

/// Returns the volume with the agent's files.
///
/// It is a single volume, so kubelet updates all files at once. It always includes role `redlock`, so that adding or
/// removing this role does not change the pod template.
fn config_volume(validated: &ValidatedCluster) -> Value {
    let cluster = &validated.identity.name;
    let roles: BTreeSet<&str> = validated
        .roles
        .iter()
        .map(|role| role.name.as_str())
        .chain([REDLOCK_ROLE])
        .collect();
    let items = [AGENT_FILE, LEADER_FILE].map(|file| json!({ "key": file, "path": file }));
    let mut sources = vec![json!({ "configMap": {
        "name": agent_config_map(cluster),
        "items": items,
        "optional": true,
    } })];
    sources.extend(roles.into_iter().map(|role| {
        json!({ "configMap": {
            "name": role_config_map(cluster, role),
            "items": [{ "key": CLIENT_FILE, "path": role_file(role) }],
            "optional": true,
        } })
    }));
    json!({ "name": CONFIG_VOLUME, "projected": { "sources": sources } })
}

#[cfg(test)]
mod tests;
