//! Names and paths that several parts of the product share.

/// API group of the resource, and prefix of the product's annotations and labels.
pub const GROUP: &str = "cabloy.io";

/// Name of the agent's container in the app's pods.
pub const AGENT_CONTAINER: &str = "cabloy-agent";

/// Default repository of the agent's image.
pub const DEFAULT_AGENT_IMAGE: &str = "localhost/cabloy-agent";

/// Default CPU and memory of the agent, as JSON. A test keeps the values of the Helm chart equal to it.
pub const DEFAULT_AGENT_RESOURCES: &str =
    r#"{"requests":{"cpu":"10m","memory":"16Mi"},"limits":{"memory":"64Mi"}}"#;

/// TCP port of the agent's read-only endpoints `/status`, `/metrics`, `/healthz` and `/readyz`.
pub const AGENT_PORT: u16 = 7070;

/// Default TCP port of the app. The project template of `CabloyJS` uses it.
pub const DEFAULT_APP_PORT: u16 = 7002;

/// Default TCP port of a Vona app.
pub const DEFAULT_VONA_PORT: u16 = 7102;

/// Default route of the integration module in the app.
pub const DEFAULT_BEAN_PATH: &str = "/api/cabloy/agent/run";

/// Start of all keys and channels of the election and the ledger.
pub const KEY_PREFIX: &str = "cabloy:";

/// Role whose masters elect the leader and hold the ledger.
pub const REDLOCK_ROLE: &str = "redlock";

/// Role of the Redis server with the app's `BullMQ` queues.
pub const QUEUE_ROLE: &str = "queue";

/// Role of the Redis server that transmits the app's broadcasts.
pub const BROADCAST_ROLE: &str = "broadcast";

/// Role of the Redis server with the app's caches. `CabloyJS` 4 also stores its startup flags there.
pub const CACHE_ROLE: &str = "cache";

/// Role of the Redis server where Vona stores its startup flags and the heartbeats of its processes.
pub const WORKER_ROLE: &str = "worker";

/// Connection of a role that names none.
pub const DEFAULT_CONNECTION: &str = "default";

/// Startup task that warms up each pod of a `CabloyJS` 4 app.
pub const WARM_UP: &str = "warm-up";

/// Route that answers a POST request on every installation of `CabloyJS` 4. It needs no user and changes nothing.
pub const ECHO_PATH: &str = "/api/a/base/auth/echo";

/// File with the Redis configuration of a role.
pub const CLIENT_FILE: &str = "client.json";

/// File with the agent's configuration.
pub const AGENT_FILE: &str = "agent.json";

/// File with the part of the configuration that only the leader needs.
pub const LEADER_FILE: &str = "leader.json";

/// File that tells the preload script which other files the boot `ConfigMap` contains.
pub const BOOT_FILE: &str = "boot.json";

/// File with the preload script, in the boot `ConfigMap`.
pub const PRELOAD_FILE: &str = "preload.cjs";

/// File in the boot folder with the commands that the pod may run. It exists only if there are some.
pub const COMMANDS_FILE: &str = "commands.json";

/// Variable of the app that has the value which `envFrom` gives `NODE_OPTIONS`.
pub const REPLACED_NODE_OPTIONS: &str = "CABLOY_REPLACED_NODE_OPTIONS";

/// Script in the boot `ConfigMap` that starts the runner of commands, and holds the app during a migration.
pub const HOLD_FILE: &str = "hold.cjs";

/// Folder with the boot files in a further container of the app's image. Its name tells that container from the app's.
pub const WAIT_DIR: &str = "/etc/cabloy/wait";

/// Script that holds such a container until the migrations are done.
pub const WAIT_FILE: &str = "wait.cjs";

/// Path on which the agent answers the startup probe that the operator adds for a migration.
pub const STARTED_PATH: &str = "/started";

/// Folder of the agent's configuration, in which the preload reads `leader.json`. Outside Kubernetes, a flag of the
/// agent sets another one.
pub const CONFIG_DIR: &str = "/etc/cabloy/config";

/// Folder of the boot `ConfigMap` in both containers.
pub const BOOT_DIR: &str = "/etc/cabloy/boot";

/// Folder of passwords and certificates in both containers, with one folder for each connection.
pub const SECRETS_DIR: &str = "/etc/cabloy/secrets";

/// Folder with passwords and certificates of servers that roles have left. Each Secret has a folder, and each key a
/// file.
pub const FORMER_SECRETS_DIR: &str = "/etc/cabloy/former-secrets";

/// Folder in the agent's container with values of headers. Each Secret has a folder, and each key a file.
pub const HEADER_SECRETS_DIR: &str = "/etc/cabloy/header-secrets";

/// Folder in the agent's container with the addresses and keys of the receivers of messages.
pub const NOTIFY_DIR: &str = "/etc/cabloy/notify";

/// Folder of the signing key in both containers.
pub const SIGNING_DIR: &str = "/etc/cabloy/signing";

/// Key in the Secret of the signing key, and name of the mounted file.
pub const SIGNING_KEY: &str = "key";

/// Folder in both containers where the agent tells the app's processes whether the pod is draining.
pub const STATE_DIR: &str = "/etc/cabloy/state";

/// File in [`STATE_DIR`] that exists while the pod is draining.
pub const DRAINING_FILE: &str = "draining";

/// Folder of the Secrets from `app.configFrom` in the app's container, with one numbered folder for each.
pub const APP_CONFIG_DIR: &str = "/etc/cabloy/app-config";

/// Returns the path of a role's configuration in [`CONFIG_DIR`].
#[must_use]
pub fn role_file(role: &str) -> String {
    format!("redis/{role}/{CLIENT_FILE}")
}

/// Socket in [`STATE_DIR`] on which the app's processes report to the agent.
pub const APP_SOCKET: &str = "app.sock";

/// Socket in [`STATE_DIR`] on which the preload reports that the app has loaded it.
pub const PRELOAD_SOCKET: &str = "preload.sock";

/// Maximum size of the name of the person who cancels a run or removes jobs, in bytes.
pub const MAX_PERSON: usize = 128;
