//! Names of the objects, labels and annotations that the operator writes or reads.

use crate::names::GROUP;

/// Field manager of the operator's server-side applies.
pub const FIELD_MANAGER: &str = "cabloy-operator";

/// Label of all objects that the operator creates. Its value is [`FIELD_MANAGER`].
pub const MANAGED_BY: &str = "app.kubernetes.io/managed-by";

/// Label with the name of the resource. Workloads have it as an annotation.
pub const CLUSTER_LABEL: &str = "cabloy.io/cluster";

/// Annotation of the resource: `"true"` pauses the reconciliation.
pub const PAUSED: &str = "cabloy.io/paused";

/// Annotation of the resource: runs schedules once. Comma-separated list of `<schedule>/<id>`.
pub const TRIGGER: &str = "cabloy.io/trigger";

/// Annotation of the resource: runs past ticks. Comma-separated list of `<schedule>/<id>/<from>/<to>`.
pub const BACKFILL: &str = "cabloy.io/backfill";

/// Annotation of the resource: runs startup tasks again. Comma-separated list of `<task>/<id>`.
pub const RERUN: &str = "cabloy.io/rerun";

/// Annotation of the resource: suspends schedules. Comma-separated list of names, or `*` for all.
pub const SUSPEND: &str = "cabloy.io/suspend";

/// Annotation in which `cabloy suspend` records the person, the time and the reason, as JSON.
pub const SUSPENDED_BY: &str = "cabloy.io/suspended-by";

/// Annotation of the resource: cancels the runs that began up to a time. Comma-separated list of `<schedule>/<time>`
/// or `<schedule>/<time>/<person>`.
pub const CANCEL: &str = "cabloy.io/cancel";

/// Annotation of the resource: dismisses the ticks of a schedule that failed or were missed up to a time, as
/// `<schedule>/<time>`.
pub const DISMISS: &str = "cabloy.io/dismiss";

/// Annotation of the resource: sets schedules back whose state is ahead of the clock. Each id counts once.
pub const REWIND: &str = "cabloy.io/rewind";

/// Annotation that retries failed jobs of a queue.
pub const RETRY: &str = "cabloy.io/retry";

/// Annotation that removes failed jobs of a queue.
pub const REMOVE: &str = "cabloy.io/remove";

/// Annotation that lets `BullMQ` fail a job that keeps stalling.
pub const CANCEL_JOB: &str = "cabloy.io/cancel-job";

/// Annotation that sends a test message to each receiver.
pub const TEST_NOTIFICATIONS: &str = "cabloy.io/test-notifications";

/// Options of each `kubectl annotate` that we print. Flux removes what kubectl's own field manager has written.
pub const ANNOTATE_OPTIONS: &str = "--field-manager=cabloy --overwrite";

/// Annotation of the resource: abandons moves of data to other Redis servers. Comma-separated list of `<role>/<id>`.
pub const ABANDON_MOVE: &str = "cabloy.io/abandon-move";

/// Annotation of the resource: moves data although others may use it. Comma-separated list of `<role>/<id>`.
pub const CONFIRM_MOVE: &str = "cabloy.io/confirm-move";

/// Annotation of the resource: applies the edit of Redis with this id without a test.
pub const SKIP_REDIS_TEST: &str = "cabloy.io/skip-redis-test";

/// Label of a workload: UID of the resource that has claimed it.
///
/// `kubectl rollout undo` restores annotations, but not labels. So a reverted deletion does not restore the claim.
pub const CLAIMED_BY: &str = "cabloy.io/claimed-by";

/// Annotation of a workload: `"false"` forbids resources to change it.
pub const INJECT: &str = "cabloy.io/inject";

/// Annotation of a Deployment that waits for the injected fields. Each new time makes Kubernetes try again.
pub const RETRIED_AT: &str = "cabloy.io/retried-at";

/// Annotation of a workload: the `deletionPolicy` that its resource has written, or that the resource is paused.
pub const ON_DELETION: &str = "cabloy.io/on-deletion";

/// Annotation of a workload that has lost its agent and kept its Redis settings. It says what to do.
pub const KEPT_SETTINGS: &str = "cabloy.io/kept-settings";

/// Annotation of a pod template: name of the boot `ConfigMap`.
pub const BOOT_CONFIG_MAP: &str = "cabloy.io/boot";

/// Volume of a pod with the boot `ConfigMap`. Only the containers of app and agent mount it.
pub const BOOT_VOLUME: &str = "cabloy-boot";

/// Volume with the same files, for further containers that only wait for the migrations.
pub const WAIT_VOLUME: &str = "cabloy-wait";

/// Volume of a pod with the passwords and certificates of the current Redis servers.
pub const SECRETS_VOLUME: &str = "cabloy-secrets";

/// Volume of a pod with the passwords and certificates of servers that roles have left.
///
/// It is not part of [`SECRETS_VOLUME`], because pods restart when a Secret of that volume changes or disappears.
pub const FORMER_SECRETS_VOLUME: &str = "cabloy-former-secrets";

/// Prefix of the volumes with the Secrets of `app.configFrom`.
pub const APP_CONFIG_VOLUME: &str = "cabloy-app-config-";

/// Prefix of the volumes with the Secrets that headers name.
pub const HEADER_SECRET_VOLUME: &str = "cabloy-header-secret-";

/// Volume of a pod with the Secret of `notifications`.
pub const NOTIFY_VOLUME: &str = "cabloy-notify";

/// Volume of a pod with the signing key.
pub const SIGNING_VOLUME: &str = "cabloy-signing";

/// Volume of a pod that agent and app share.
pub const STATE_VOLUME: &str = "cabloy-state";

/// Volume of a pod with the agent's files.
pub const CONFIG_VOLUME: &str = "cabloy-config";

/// Label of a pod of Argo Rollouts: hash of its revision.
pub const ROLLOUT_HASH: &str = "rollouts-pod-template-hash";

/// Annotation of a pod template that `kubectl rollout restart` writes.
pub const RESTARTED_AT: &str = "kubectl.kubernetes.io/restartedAt";

/// Annotation of a pod template: time of the password change for which the pods were last rolled out.
pub const SECRETS_CHANGED_AT: &str = "cabloy.io/secrets";

/// Annotation of a boot `ConfigMap`: hash of the user's settings for Redis and the app.
pub const REDIS_INPUTS: &str = "cabloy.io/redis-inputs";

/// Annotation of a boot `ConfigMap`: hash of the user's settings for the workload and its agent.
pub const WORKLOAD_INPUTS: &str = "cabloy.io/workload-inputs";

/// Annotation of a boot `ConfigMap`: hash of the containers that wait, and of those whose `envFrom` sets flags.
pub const CONTAINER_INPUTS: &str = "cabloy.io/container-inputs";

/// Annotation that keeps Reloader from restarting pods when a `ConfigMap` changes.
pub const RELOADER_IGNORE: &str = "reloader.stakater.com/ignore";

/// Key of a boot `ConfigMap` with the injected fields. Other keys have a file extension.
pub const INJECTED_FIELDS: &str = "injected-fields";

/// Annotation of a pod: hash of the agents' files. A change of the annotation makes kubelet update the mounted files.
pub const CONFIG_SYNCED: &str = "cabloy.io/config-synced";

/// Maximum length of an object's name.
pub const MAX_NAME: usize = 253;

/// Returns the prefix of the product's annotations and labels.
#[must_use]
pub fn prefix() -> String {
    format!("{GROUP}/")
}

/// Returns the name of a role's `ConfigMap`.
///
/// Roles may contain upper-case letters, but names of objects may not.
#[must_use]
pub fn role_config_map(cluster: &str, role: &str) -> String {
    format!("{cluster}-redis-{}", role.to_ascii_lowercase())
}

/// Returns the name of the agents' `ConfigMap`.
#[must_use]
pub fn agent_config_map(cluster: &str) -> String {
    format!("{cluster}-agent")
}

/// Returns the name of the Secret with the signing key.
#[must_use]
pub fn signing_secret(cluster: &str) -> String {
    format!("{cluster}-signing")
}

/// Returns the prefix of the names of a resource's boot `ConfigMaps`.
#[must_use]
pub fn boot_prefix(cluster: &str) -> String {
    format!("{cluster}-boot-")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_config_maps_are_lower_case() {
        assert_eq!(role_config_map("shop", "cacheA"), "shop-redis-cachea");
    }

    #[test]
    fn objects_of_a_resource_keep_their_released_names() {
        assert_eq!(agent_config_map("shop"), "shop-agent");
        assert_eq!(signing_secret("shop"), "shop-signing");
        assert_eq!(boot_prefix("shop"), "shop-boot-");
        assert_eq!(prefix(), "cabloy.io/");
    }
}
