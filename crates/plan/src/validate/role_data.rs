//! Resolves which data moves when the server of a role changes.

use cabloy_crds::resource::{CabloyClusterSpec, app::App, redis::DataMove};
use cabloy_model::{
    enums::Framework,
    files::agent_config::installation::Keyspace,
    framework_keys::{self, broadcast_channel, usual_prefix},
    names::{BROADCAST_ROLE, CACHE_ROLE, DEFAULT_CONNECTION, KEY_PREFIX, QUEUE_ROLE, REDLOCK_ROLE},
    role_move::{MovedData, Ownership},
};

use super::{ResolvedRole, ValidationError, roles::has_one_connection};

/// Data that moves with a role.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoleData {
    /// Name of the role.
    pub role: String,
    /// Data of the role.
    pub data: MovedData,
    /// Source of the knowledge that the data is the app's.
    pub ownership: Ownership,
}

/// Returns the jobs and messages that move when somebody edits the server of a role. Keys belong to clients, and
/// `redis_edit/placement/keys.rs` finds them.
pub(super) fn resolve(
    spec: &CabloyClusterSpec,
    app_name: &str,
    roles: &[ResolvedRole],
    errors: &mut Vec<ValidationError>,
) -> Vec<RoleData> {
    let app = &spec.app;
    let redis = &spec.redis;
    let mut moved = Vec::new();
    for role in roles {
        let name = role.name.as_str();
        let wanted = redis.roles.get(name).and_then(|role| role.data_move);
        let entry = |data, ownership| RoleData {
            role: name.to_owned(),
            data,
            ownership,
        };
        if let Some((prefix, ownership)) = queue_prefix(spec, app_name, roles, name)
            && wanted != Some(DataMove::None)
        {
            moved.push(entry(MovedData::Jobs { prefix }, ownership));
        }
        if serves_as(app, name, BROADCAST_ROLE) {
            let channel = broadcast_channel(app_name);
            moved.push(entry(MovedData::Messages { channel }, Ownership::Declared));
        }
        // The clients of a framework share their database, and some of them have no role.
        let needs_prefix = wanted == Some(DataMove::Copy) && app.framework != Framework::Generic;
        if needs_prefix && key_prefix(app, app_name, role).is_none() {
            errors.push(ValidationError::invalid(
                format!("redis.roles.{name}.move"),
                "Copy needs keyPrefix, which tells the keys of this role from others: add it, or \
                 remove move",
            ));
        }
    }
    moved
}

/// Returns the keyspaces of the app, as far as the resource names them. `cluster` is `<namespace>/<name>`.
pub(super) fn keyspaces(
    spec: &CabloyClusterSpec,
    app_name: &str,
    roles: &[ResolvedRole],
    cluster: &str,
) -> Vec<Keyspace> {
    let keyspaces = roles.iter().flat_map(|role| {
        let mut prefixes = Vec::new();
        if let Some((prefix, Ownership::Declared)) = queue_prefix(spec, app_name, roles, &role.name)
        {
            prefixes.push(prefix + ":");
        }
        if role.name == REDLOCK_ROLE {
            prefixes.push(format!("{KEY_PREFIX}{{{cluster}}}:"));
        } else {
            prefixes.extend(key_prefix(&spec.app, app_name, role));
        }
        prefixes.into_iter().map(|prefix| Keyspace {
            role: role.name.clone(),
            prefix,
        })
    });
    keyspaces.collect()
}

/// Returns whether role `name` does the framework's work of `role`.
///
/// A Vona app with one connection uses `default` for everything.
fn serves_as(app: &App, name: &str, role: &str) -> bool {
    app.framework != Framework::Generic
        && (name == role || (has_one_connection(app) && name == DEFAULT_CONNECTION))
}

/// Returns the prefix of the app's queues if they are in role `name`.
pub(super) fn queue_prefix(
    spec: &CabloyClusterSpec,
    app_name: &str,
    roles: &[ResolvedRole],
    name: &str,
) -> Option<(String, Ownership)> {
    if spec.app.framework != Framework::Generic {
        return serves_as(&spec.app, name, QUEUE_ROLE)
            .then(|| (framework_keys::queue_prefix(app_name), Ownership::Declared));
    }
    let replaces_queue_role =
        name == DEFAULT_CONNECTION && roles.iter().all(|role| role.name != QUEUE_ROLE);
    match spec
        .queues
        .as_ref()
        .and_then(|queues| queues.prefix.as_ref())
    {
        Some(prefix) => (name == QUEUE_ROLE || replaces_queue_role)
            .then(|| (prefix.trim_end_matches(':').to_owned(), Ownership::Declared)),
        None => (name == QUEUE_ROLE).then(|| ("bull".to_owned(), Ownership::Guessed)),
    }
}

/// Returns the prefix of a role's keys. For the only connection of Vona, that of the sign-ins stands for all.
fn key_prefix(app: &App, app_name: &str, role: &ResolvedRole) -> Option<String> {
    let mut clients = role.clients().iter();
    match clients.find_map(|client| client.key_prefix.clone()) {
        Some(written) => Some(written).filter(|written| !written.is_empty()),
        None if has_one_connection(app) => usual_prefix(app.framework, app_name, CACHE_ROLE),
        None => usual_prefix(app.framework, app_name, &role.name),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::validate::tests::{refused, sound};

    fn data(spec: &Value) -> Vec<(String, String)> {
        let text = |data: MovedData| match data {
            MovedData::Jobs { prefix } => prefix,
            MovedData::Messages { channel } => channel,
            MovedData::Keys { patterns } => patterns.join(" "),
        };
        sound(spec)
            .role_data
            .into_iter()
            .map(|entry| (entry.role, text(entry.data)))
            .collect()
    }

    fn pairs(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
        let owned = |(role, data): &(&str, &str)| ((*role).to_owned(), (*data).to_owned());
        pairs.iter().map(owned).collect()
    }

    fn with_roles(roles: &Value) -> Value {
        json!({ "redis": { "host": "redis", "roles": roles } })
    }

    #[test]
    fn jobs_move_unless_the_resource_says_otherwise() {
        let messages = ("broadcast", "broadcast_shop:");
        let jobs = ("queue", "bull_shop:queue");
        assert_eq!(data(&json!({})), pairs(&[messages, jobs]));
        let stay = json!({ "queue": { "move": "None" } });
        assert_eq!(data(&with_roles(&stay)), pairs(&[messages]));
        let generic = json!({ "app": { "name": "shop", "framework": "generic" } });
        assert_eq!(data(&generic), pairs(&[]));
    }

    #[test]
    fn the_only_connection_of_vona_has_all_data() {
        let vona = json!({
            "app": { "name": "shop", "framework": "vona" },
            "redis": { "host": "redis", "roles": { "default": { "move": "Copy" } } },
        });
        let all = ["bull_shop:queue", "broadcast_shop:"].map(|data| ("default", data));
        assert_eq!(data(&vona), pairs(&all));
    }

    #[test]
    fn keys_that_cannot_be_told_apart_are_not_copied() {
        for (role, settings) in [
            ("limiter", json!({ "move": "Copy" })),
            ("queue", json!({ "move": "Copy" })),
            ("redlock", json!({ "move": "None" })),
            ("sessions", json!({ "move": "Copy" })),
            ("auth", json!({ "move": "Copy", "keyPrefix": "" })),
        ] {
            let errors = refused(&with_roles(&json!({ role: settings })));
            let message = errors[0].to_string();
            let field = format!("redis.roles.{role}.move: ");
            assert!(
                errors.len() == 1 && message.starts_with(&field),
                "{errors:?}"
            );
        }
    }
}
