//! Renders the fields that are injected into the pod template of one workload: variables such as `NODE_OPTIONS`,
//! volumes and mounts. [`super::agent_sidecar`] renders the agent's container.

use super::{commands::Commands, other_containers::WaitingContainer};
use crate::{
    boot::has_preload,
    build::{
        BootConfig, Settings,
        files::{boot_config_map::can_borrow, old_secrets},
    },
    injected_fields::ENV_FROM_FLAGS,
    validate::{Secret, ValidatedCluster, Workload},
};
use cabloy_crds::resource::{app::Drain, redis::Role};
use cabloy_model::{
    names::{
        AGENT_FILE, APP_CONFIG_DIR, BOOT_DIR, CLIENT_FILE, CONFIG_DIR, FORMER_SECRETS_DIR,
        HEADER_SECRETS_DIR, HOLD_FILE, LEADER_FILE, NOTIFY_DIR, PRELOAD_FILE, REDLOCK_ROLE,
        REPLACED_NODE_OPTIONS, SECRETS_DIR, SIGNING_DIR, SIGNING_KEY, STATE_DIR, WAIT_DIR,
        WAIT_FILE, role_file,
    },
    object_names::{
        APP_CONFIG_VOLUME, BOOT_CONFIG_MAP, BOOT_VOLUME, CLUSTER_LABEL, CONFIG_VOLUME,
        CONTAINER_INPUTS, FORMER_SECRETS_VOLUME, HEADER_SECRET_VOLUME, NOTIFY_VOLUME, REDIS_INPUTS,
        SECRETS_CHANGED_AT, SECRETS_VOLUME, SIGNING_VOLUME, STATE_VOLUME, WAIT_VOLUME,
        WORKLOAD_INPUTS, agent_config_map, role_config_map, signing_secret,
    },
    syntax::digest::hex,
};
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// Workload to inject into, with everything that determines the injected fields.
pub(super) struct Target<'a> {
    pub validated: &'a ValidatedCluster,
    pub workload: &'a Workload,
    pub settings: &'a Settings,
    /// Name of the app's container.
    pub container: &'a str,
    pub runs_as_root: bool,
    /// The `seccompProfile` of the app's container. Without one, the agent inherits that of the pod, as the app does.
    pub seccomp_profile: Option<&'a Value>,
    /// Seconds for which the app continues to serve before SIGTERM. `None` if the operator adds no `preStop` hook.
    pub pre_stop: Option<i64>,
    /// `None` if the resource has no command.
    pub commands: Option<Commands>,
    /// Further containers that wait for the migrations.
    pub waiting: Vec<WaitingContainer>,
    /// Containers whose `envFrom` sets `NODE_OPTIONS`.
    pub with_env_flags: BTreeSet<String>,
    pub secrets_changed_at: Option<String>,
    /// Files of servers that roles have left, as `<secret>/<key>`.
    pub former_files: BTreeSet<String>,
}

/// Secret that only the agent's container mounts.
pub(super) struct AgentSecret<'a> {
    name: &'a str,
    pub volume: String,
    pub dir: String,
}

impl Target<'_> {
    /// Renders the boot `ConfigMap`. Its name contains a hash of its contents.
    pub(super) fn config_map(&self, boot: &BootConfig) -> ConfigMap {
        let with_commands = self
            .commands
            .as_ref()
            .map(|commands| boot.with_commands(&commands.file));
        let boot = with_commands.as_ref().unwrap_or(boot);
        let identity = &self.validated.identity;
        let reference = self.workload.reference.to_string();
        let fields = self.fields("").to_string();
        let name = boot.name(identity, &[&reference, &fields]);
        let fields = format!("{:#}\n", self.fields(&name));
        let containers = (CONTAINER_INPUTS.to_owned(), self.container_inputs());
        let annotations = self.inputs().into_iter().chain([containers]);
        boot.config_map(identity, name, fields, annotations)
    }

    /// Returns the digest of what the fields take from the containers, beyond [`Self::inputs`].
    pub(super) fn container_inputs(&self) -> String {
        let with_flags = |name: &str| self.with_env_flags.contains(name);
        let waiting: Vec<_> = self
            .waiting
            .iter()
            .map(|other| {
                json!([
                    other.name,
                    other.startup_probe.is_some(),
                    with_flags(&other.name)
                ])
            })
            .collect();
        let mut inputs = vec![json!(with_flags(self.container)), json!(waiting)];
        if self.validated.agent.is_some() {
            inputs.extend(self.seccomp_profile.cloned());
        }
        digest(&Value::Array(inputs))
    }

    /// Returns the annotations of the boot `ConfigMap`, which show whether the user has changed a setting.
    pub(super) fn inputs(&self) -> [(String, String); 2] {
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
        let takes_over: BTreeSet<_> = spec
            .schedules
            .iter()
            .filter_map(|schedule| schedule.takes_over.as_ref())
            .collect();
        let mut redis = spec.redis.clone().expand();
        // `move` does not change how the app connects, so an edit of it must restart no pod. Remove the field, and also
        // a role that has no other field.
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
        let is_pause_as_requested =
            self.pre_stop == Some(pause.unwrap_or(Drain::DEFAULT_PAUSE_SECS));
        let mut inputs = json!({
            "container": self.container,
            "elect": self.workload.elect,
            "nodeOptions": self.workload.node_options,
            "agent": agent.map(|agent| json!({ "resources": agent.resources })),
            "runsAsRoot": self.runs_as_root,
            "pause": pause,
            "otherPause": (!is_pause_as_requested).then(|| self.pre_stop.unwrap_or_default()),
        });
        if let Some(commands) = &self.commands {
            inputs["commands"] = json!([commands.file, commands.startup_probe.is_some()]);
        }
        let secrets = self.agent_secrets();
        if !secrets.is_empty() {
            inputs["agentSecrets"] = secrets
                .iter()
                .map(|secret| json!([secret.name, secret.dir]))
                .collect();
        }
        inputs
    }

    /// Returns the Secrets that only the agent reads. Each is mounted whole, so that a new key restarts no pod.
    pub(super) fn agent_secrets(&self) -> Vec<AgentSecret<'_>> {
        let validated = self.validated;
        if validated.agent.is_none() {
            return Vec::new();
        }

        let headers = validated
            .header_secrets()
            .into_iter()
            .enumerate()
            .map(|(index, name)| AgentSecret {
                name,
                volume: format!("{HEADER_SECRET_VOLUME}{index}"),
                dir: format!("{HEADER_SECRETS_DIR}/{name}"),
            });
        let notify = validated
            .notifications
            .iter()
            .flat_map(|notifications| &notifications.secret)
            .map(|name| AgentSecret {
                name,
                volume: NOTIFY_VOLUME.to_owned(),
                dir: NOTIFY_DIR.to_owned(),
            });
        headers.chain(notify).collect()
    }

    /// Returns the scripts that the app's processes must load.
    fn scripts(&self) -> Vec<&'static str> {
        let hold = self.commands.as_ref().map(|_| HOLD_FILE);
        let preload = has_preload(self.validated.app.framework).then_some(PRELOAD_FILE);
        hold.into_iter().chain(preload).collect()
    }

    /// Returns the value of `NODE_OPTIONS`, if the app gets a script or a flag.
    pub(super) fn node_options(&self) -> Option<String> {
        let flags: Vec<_> = self
            .scripts()
            .iter()
            .map(|script| format!("--require {BOOT_DIR}/{script}"))
            .collect();
        let has_flags = !flags.is_empty() || !self.workload.node_options.trim().is_empty();
        has_flags.then(|| self.with_user_flags(self.container, &flags.join(" ")))
    }

    /// Adds the flags of `nodeOptions` to `ours`, and those of the container's `envFrom`.
    fn with_user_flags(&self, container: &str, ours: &str) -> String {
        let written = format!("{ours} {}", self.workload.node_options);
        if self.with_env_flags.contains(container) {
            format!("{} {}", written.trim(), ENV_FROM_FLAGS)
        } else {
            written.trim().to_owned()
        }
    }

    /// Returns the variables of the app's container.
    fn variables(&self) -> Vec<Value> {
        let mut env = vec![json!({ "name": "CABLOY_BOOT_DIR", "value": BOOT_DIR })];
        // This variable precedes our `NODE_OPTIONS`, so kubelet expands it to the `NODE_OPTIONS` that `envFrom` has
        // set. A script then reports those flags to the agent, because the operator cannot read flags in a Secret.
        if self.validated.agent.is_some() && !self.scripts().is_empty() {
            env.push(json!({ "name": REPLACED_NODE_OPTIONS, "value": ENV_FROM_FLAGS }));
        }
        if let Some(flags) = self.node_options() {
            env.push(json!({ "name": "NODE_OPTIONS", "value": flags }));
        }
        env
    }

    /// Renders the fields of the pod template.
    pub(super) fn fields(&self, boot_config_map: &str) -> Value {
        let cluster = &self.validated.identity.name;
        let mut annotations = json!({ BOOT_CONFIG_MAP: boot_config_map });
        if let Some(since) = &self.secrets_changed_at {
            annotations[SECRETS_CHANGED_AT] = json!(since);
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
            volumes.push(secret_volume(&volume, secret));
        }
        let mut pod = json!({});
        let has_former_files = !self.former_files.is_empty();
        let mut former_volume = has_former_files.then(|| old_secrets::volume(&self.former_files));
        if let Some(agent) = &self.validated.agent {
            volumes.push(signing_volume(cluster));
            mounts.push(mount(SIGNING_VOLUME, SIGNING_DIR));
            // In memory, because the Cluster Autoscaler does not remove Kubernetes nodes with pods that use local
            // storage.
            let memory = json!({ "medium": "Memory", "sizeLimit": "1Mi" });
            volumes.push(json!({ "name": STATE_VOLUME, "emptyDir": memory }));
            mounts.push(mount(STATE_VOLUME, STATE_DIR));
            volumes.push(config_volume(self.validated));
            volumes.extend(former_volume.take());
            let secrets = self.agent_secrets();
            volumes.extend(
                secrets
                    .iter()
                    .map(|secret| secret_volume(&secret.volume, secret.name)),
            );
            pod["initContainers"] = json!([self.agent_container(agent, has_secrets)]);
        }
        // The preload reads which server is active, and logs in there.
        if can_borrow(self.validated) {
            mounts.push(mount(CONFIG_VOLUME, CONFIG_DIR));
        }
        if has_former_files && has_preload(self.validated.app.framework) {
            volumes.extend(former_volume);
            mounts.push(mount(FORMER_SECRETS_VOLUME, FORMER_SECRETS_DIR));
        }
        let mut app =
            json!({ "name": self.container, "env": self.variables(), "volumeMounts": mounts });
        if let Some(seconds) = self.pre_stop {
            app["lifecycle"] = json!({ "preStop": { "sleep": { "seconds": seconds } } });
        }
        if let Some(Commands {
            startup_probe: Some(probe),
            ..
        }) = &self.commands
        {
            app["startupProbe"] = probe.clone();
        }
        // Add the volume even if no further container waits yet. It tells the admission policy that a container which a
        // later deploy adds must wait for the migrations.
        if self
            .commands
            .as_ref()
            .is_some_and(|commands| !commands.file.before_boot.is_empty())
        {
            volumes.push(json!({ "name": WAIT_VOLUME, "configMap": { "name": boot_config_map } }));
        }
        let waiting = self.waiting.iter().map(|other| self.waiting_fields(other));
        pod["containers"] = [app].into_iter().chain(waiting).collect();
        pod["volumes"] = Value::Array(volumes);
        json!({
            "metadata": { "labels": { CLUSTER_LABEL: cluster }, "annotations": annotations },
            "spec": pod,
        })
    }

    /// Renders the injected fields of a further container.
    fn waiting_fields(&self, other: &WaitingContainer) -> Value {
        let flags = self.with_user_flags(&other.name, &format!("--require {WAIT_DIR}/{WAIT_FILE}"));
        let mut container = json!({
            "name": other.name,
            "env": [{ "name": "NODE_OPTIONS", "value": flags }],
            "volumeMounts": [mount(WAIT_VOLUME, WAIT_DIR), mount(STATE_VOLUME, STATE_DIR)],
        });
        if let Some(probe) = &other.startup_probe {
            container["startupProbe"] = probe.clone();
        }
        container
    }
}

fn digest(inputs: &Value) -> String {
    hex(&[inputs.to_string().as_bytes()], 10)
}

fn secret_volume(volume: &str, secret: &str) -> Value {
    json!({ "name": volume, "secret": { "secretName": secret, "optional": true } })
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

pub(super) fn mount(volume: &str, path: &str) -> Value {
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
