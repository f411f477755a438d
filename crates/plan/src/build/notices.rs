//! Reasons why a workload is not changed, and notices about one that is.

use cabloy_model::{
    message,
    message::Message,
    names::{AGENT_CONTAINER, AGENT_PORT},
    object_names::INJECT,
    problem::ProblemKind,
};

use super::injection::OpenMigration;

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
        "its annotation {INJECT} is \"false\": remove the annotation, or remove the workload \
         from this resource"
    )]
    InjectionForbidden,
    /// The workload does not have the app's container.
    #[error(
        "it has no container {wanted}; its containers are {existing}: correct workloads[].container"
    )]
    ContainerNotFound {
        /// Container that the resource names.
        wanted: String,
        /// Containers of the workload.
        existing: String,
    },
    /// The workload's manifest sets `NODE_OPTIONS`.
    #[error(
        "its container {container} sets NODE_OPTIONS itself, so new pods would lack the \
         operator's scripts: move its flags to workloads[].nodeOptions, and remove it from the \
         manifest"
    )]
    NodeOptionsConflict {
        /// Container that sets it.
        container: String,
    },
    /// The user's startup probe could end a migration.
    #[error(
        "its startupProbe restarts the app after {seconds} s, but the commands before the app's \
         start may need {needed} s: write failureThreshold: {failure_threshold} in that probe, or \
         a shorter timeout in startups, or afterBoot: true if the app can start before them"
    )]
    StartupProbeTooShort {
        /// Time that the probe allows.
        seconds: i64,
        /// Time that it must allow.
        needed: i64,
        /// Lowest threshold that does.
        failure_threshold: i64,
    },
    /// Something keeps removing the injected fields.
    #[error(
        "a tool removed the agent three times in ten minutes, so the operator stopped adding \
         it: deploy without kubectl replace, helm --force, Replace=true of Argo CD and empty \
         keys such as initContainers, and then edit this resource"
    )]
    RepeatedlyRemoved,
    /// The workload's manifest uses names that the agent needs.
    #[error("its manifest uses names that the agent needs: {0}; rename them there")]
    NameConflict(String),
    /// This container of the workload declares the agent's port.
    #[error(
        "its container {0} declares port {AGENT_PORT}, which the agent needs: give the \
         container another port, or remove the declaration if it does not listen there"
    )]
    PortConflict(String),
    /// The pods need a `ConfigMap`, but somebody else has created one with this name.
    #[error(
        "its pods need ConfigMap {0}, but somebody else has created one with this name: \
         rename it, or this CabloyCluster"
    )]
    ConfigMapConflict(String),
    /// The API server, a policy or a quota rejects the workload with the injected fields.
    #[error("the API server refuses to add the agent: {0}{hint}", hint = refusal_hint(.0))]
    WorkloadRefused(String),
    /// The API server, a policy or a quota would reject the pods with the injected fields, and admits the current ones.
    #[error("the API server would refuse its pods with the injected fields, so they stay as \
             they are: {0}{hint}", hint = refusal_hint(.0))]
    PodsRefused(String),
    /// The API server, a policy or a quota rejects the workload without the injected fields.
    #[error(
        "it is no longer one of the workloads, and the API server refuses to remove the agent \
         from it: {0}"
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
            Self::StartupProbeTooShort { .. } => ProblemKind::StartupProbeTooShort,
            Self::RepeatedlyRemoved => ProblemKind::RepeatedlyRemoved,
            Self::NameConflict(_) | Self::PortConflict(_) => ProblemKind::NameConflict,
            Self::ConfigMapConflict(_) => ProblemKind::ConfigMapConflict,
            Self::InjectionForbidden
            | Self::WorkloadRefused(_)
            | Self::PodsRefused(_)
            | Self::RemovalRefused(_) => ProblemKind::WorkloadRefused,
        }
    }
}

/// Returns advice to append to the API server's refusal of the injected fields. It is empty if no setting helps.
#[must_use]
pub fn refusal_hint(message: &str) -> &'static str {
    let is_unspecified = message.contains("must specify") && message.contains(AGENT_CONTAINER);
    if message.contains("lifecycle.preStop") {
        "; write app.drain.pause: 0s"
    } else if is_unspecified || message.contains(" per Container is ") {
        "; write what the namespace asks for in agent.resources"
    } else if message.contains("spec.resources") {
        "; raise the resources of the whole pod by those of the agent"
    } else {
        ""
    }
}

/// Notice for the user about a workload with the injected fields.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WorkloadNotice {
    /// The pods use an older configuration or older passwords until the workload is rolled out.
    RolloutPending,
    /// The pods restart when this migration has ended.
    AwaitsMigration(OpenMigration),
    /// This further container has the app's image, and does not wait for startup tasks.
    ContainerNotGated(String),
    /// The old pods end before a new one runs its startup tasks.
    RecreateStrategy,
    /// The workload is being rolled out, because passwords have changed since its pods started.
    SecretsChanged,
    /// The workload is being rolled out, because a Secret names another server now. No data moves.
    SecretAddressChanged,
    /// The agents have another version than the one that the operator would inject now.
    UpdateAvailable {
        /// Image of the current agents.
        current: String,
        /// Image that the operator would inject now.
        available: String,
    },
    /// This container has the configuration, but nothing shows that it runs the app.
    ContainerUnclear(String),
    /// The app's container declares several ports, and nothing shows on which one the app listens.
    PortUnclear,
    /// The last deploy removed the injected items of this list, and kept the other fields.
    ListEmptied(String),
    /// The pods would be Guaranteed without the agent, and are Burstable with it.
    NotGuaranteed,
    /// A dry run could not show that the new pods are admitted. This is the answer of the API server.
    PodsNotChecked(String),
    /// The operator has just added a revision. The release before the current one has this number.
    EarlierRelease(u64),
    /// `envFrom` may set `NODE_OPTIONS`. The operator cannot read its sources, and the pods do not report them.
    EnvFrom,
    /// Pods get the preload for the first time. It replaces `NODE_OPTIONS` of the image.
    ImageNodeOptions,
    /// The pause before SIGTERM is shorter than requested, because the termination grace period is short.
    PauseShortened {
        /// Requested pause in seconds.
        requested: i64,
        /// Termination grace period in seconds.
        grace: i64,
    },
}

impl WorkloadNotice {
    /// Returns the message of a notice about migrations. The status and `cabloy plan` both show it.
    #[must_use]
    pub fn migration_message(&self) -> Option<Message> {
        match self {
            Self::AwaitsMigration(OpenMigration {
                pod,
                has_begun,
                deadline,
            }) => {
                let activity = if *has_begun {
                    "migrates"
                } else {
                    "starts and may migrate"
                };
                Some(message![
                    "its restart waits while pod {pod} {activity}, at most until ",
                    Message::second(*deadline)
                ])
            }
            Self::ContainerNotGated(container) => Some(message!(
                "its container {container} has the app's image, but does not wait for startup \
                 tasks: if it takes jobs or uses the database, move it to a Deployment of its own, \
                 and add that to workloads"
            )),
            Self::RecreateStrategy => Some(
                "its strategy Recreate ends the old pods first, so a failed migration leaves no \
                 pod: write RollingUpdate if two releases can run side by side"
                    .into(),
            ),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_names_the_setting_that_helps() {
        let of_agent = "; write what the namespace asks for in agent.resources";
        let of_pod = "; raise the resources of the whole pod by those of the agent";
        for (message, hint) in [
            ("must specify limits.cpu for: cabloy-agent", of_agent),
            ("minimum memory usage per Container is 128Mi", of_agent),
            ("spec.resources.requests[memory]: Invalid value", of_pod),
            ("must specify limits.cpu for: nginx", ""),
            ("the image of cabloy-agent is not signed", ""),
        ] {
            assert_eq!(refusal_hint(message), hint, "{message}");
        }
    }

    #[test]
    fn a_skipped_workload_has_the_state_that_the_reference_names() {
        let text = String::new;
        for (blocked, state) in [
            (Blocked::AlreadyClaimed(text()), "AlreadyClaimed"),
            (Blocked::PortConflict(text()), "NameConflict"),
            (Blocked::InjectionForbidden, "WorkloadRefused"),
            (Blocked::PodsRefused(text()), "WorkloadRefused"),
        ] {
            assert_eq!(blocked.kind().as_str(), state);
        }
    }
}
