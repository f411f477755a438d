//! Identity of an installation, and the keys that its app uses.

use serde::{Deserialize, Serialize};

/// One resource in one Kubernetes cluster. Others may have the same namespace, name and Redis.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Installation {
    /// Hash of the resource's first UID. A restored resource keeps it with its `ConfigMaps`.
    pub id: String,
    /// Keyspaces for which the leader records this installation as an owner.
    #[serde(default)]
    pub keyspaces: Vec<Keyspace>,
    /// Resources that use the same keys on purpose, as `<namespace>/<name>`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shared_with: Vec<String>,
}

/// Keys with one prefix in the database of a role.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keyspace {
    /// Name of the role.
    pub role: String,
    /// Start of the keys.
    pub prefix: String,
}
