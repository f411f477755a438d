//! Renders the container `cabloy-agent`.
//!
//! The agent must start before the app, and stop after it. So it is a native sidecar: an init container with
//! `restartPolicy: Always`. [`Target::fields`] adds it to the pod template, with the volumes that it mounts.

use cabloy_crds::resource::workload::WorkloadKind;
use cabloy_model::{
    names::{
        AGENT_CONTAINER, AGENT_PORT, BOOT_DIR, CONFIG_DIR, FORMER_SECRETS_DIR, SECRETS_DIR,
        SIGNING_DIR, SIGNING_KEY, STATE_DIR,
    },
    object_names::{
        BOOT_VOLUME, CONFIG_VOLUME, FORMER_SECRETS_VOLUME, ROLLOUT_HASH, SECRETS_VOLUME,
        SIGNING_VOLUME, STATE_VOLUME,
    },
};
use serde_json::{Value, json};

use super::{
    agent_resources,
    pod_template::{Target, mount},
    probes,
};
use crate::validate::AgentSettings;

/// Mount path of the service account's credentials.
const SERVICE_ACCOUNT_DIR: &str = "/var/run/secrets/kubernetes.io/serviceaccount";

/// User of the agent if the pod runs as root.
const AGENT_USER: i64 = 65532;

impl Target<'_> {
    /// Returns the image of a newly injected agent.
    pub(super) fn agent_image(&self) -> String {
        format!(
            "{}:{}",
            self.settings.agent_image, self.settings.agent_version
        )
    }

    pub(super) fn agent_container(&self, agent: &AgentSettings, has_secrets: bool) -> Value {
        let hash_label = match self.workload.reference.kind {
            WorkloadKind::Deployment => "pod-template-hash",
            WorkloadKind::StatefulSet | WorkloadKind::DaemonSet => "controller-revision-hash",
        };
        let value = |name: &str, value: &str| json!({ "name": name, "value": value });
        let field = |name: &str, path: &str| {
            let source = json!({ "fieldRef": { "fieldPath": path } });
            json!({ "name": name, "valueFrom": source })
        };

        let mut mounts = vec![
            mount(CONFIG_VOLUME, CONFIG_DIR),
            // Hides the credentials of the pod's service account, because the agent does not need them.
            mount(CONFIG_VOLUME, SERVICE_ACCOUNT_DIR),
            json!({ "name": STATE_VOLUME, "mountPath": STATE_DIR }),
            mount(SIGNING_VOLUME, SIGNING_DIR),
            mount(BOOT_VOLUME, BOOT_DIR),
        ];
        if has_secrets {
            mounts.push(mount(SECRETS_VOLUME, SECRETS_DIR));
        }
        if !self.former_files.is_empty() {
            mounts.push(mount(FORMER_SECRETS_VOLUME, FORMER_SECRETS_DIR));
        }
        let secrets = self.agent_secrets();
        mounts.extend(
            secrets
                .iter()
                .map(|secret| mount(&secret.volume, &secret.dir)),
        );
        let mut security = json!({
            "allowPrivilegeEscalation": false,
            "capabilities": { "drop": ["ALL"] },
            "readOnlyRootFilesystem": true,
            "runAsNonRoot": true,
        });
        // Copy the profile of the app's container, which the cluster's policy is known to admit. No fixed value would
        // do: OpenShift's `anyuid` allows no profile, and `restricted` requires one.
        if let Some(profile) = self.seccomp_profile {
            security["seccompProfile"] = profile.clone();
        }
        if self.runs_as_root {
            security["runAsUser"] = json!(AGENT_USER);
        }

        let resources =
            agent_resources::with_defaults(&agent.resources, &self.settings.agent_resources);
        let mut container = json!({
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
                field("CABLOY_NODE_NAME", "spec.nodeName"),
                field("CABLOY_POD_IP", "status.podIP"),
                field("CABLOY_POD_HASH", &format!("metadata.labels['{hash_label}']")),
                value("CABLOY_ELECT", if self.workload.elect { "true" } else { "false" }),
                value("CABLOY_WORKLOAD", &self.workload.reference.name),
                value("CABLOY_STATE_DIR", STATE_DIR),
                value("CABLOY_SIGNING_KEY_FILE", &format!("{SIGNING_DIR}/{SIGNING_KEY}")),
            ],
            "ports": [{ "name": AGENT_CONTAINER, "containerPort": AGENT_PORT, "protocol": "TCP" }],
            "livenessProbe": probes::liveness(),
            "readinessProbe": probes::readiness(),
            // Kubernetes runs this hook as soon as the pod terminates, long before the app stops.
            "lifecycle": { "preStop": { "exec": { "command": ["/cabloy-agent", "drain"] } } },
            "resources": resources,
            "securityContext": security,
            "terminationMessagePolicy": "FallbackToLogsOnError",
            "volumeMounts": mounts,
        });
        if self.workload.reference.kind == WorkloadKind::Deployment
            && let Some(env) = container["env"].as_array_mut()
        {
            // An Argo Rollout may adopt the template of a Deployment at any time, and labels its pods with a hash of
            // its own. So the agent of each Deployment gets that label too.
            env.push(field(
                "CABLOY_ROLLOUT_HASH",
                &format!("metadata.labels['{ROLLOUT_HASH}']"),
            ));
        }
        container
    }
}
