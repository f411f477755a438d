//! Finds the Redis clients that a framework makes of the roles.
//!
//! A switchover concerns clients, not roles: role `redlock` has one for each master, and the only connection of a Vona
//! app serves both its queues, which never borrow a server, and its sign-ins, which must.

use cabloy_model::{
    enums::Framework,
    files::agent_config::BootFile,
    framework_keys::usual_prefix,
    names::{DEFAULT_CONNECTION, QUEUE_ROLE, REDLOCK_ROLE},
    redis_client::RedisClient,
    redis_edit::RoleConnection,
    role_contents::VONA_ROLES,
    switchover::{Location, NamedClient, NamedClients},
};

/// Returns the clients of a pod that can take part in a switchover. Jobs move after the rollout, so `queue` cannot.
pub(crate) fn named_clients(boot: &BootFile, connections: &[RoleConnection]) -> NamedClients {
    let mut clients = framework_clients(boot, connections);
    clients.remove(QUEUE_ROLE);
    clients
}

/// Returns all clients of a pod with these settings. The preload gives them the same names.
pub(crate) fn framework_clients(boot: &BootFile, connections: &[RoleConnection]) -> NamedClients {
    match boot.framework {
        Framework::Cabloy4 => of_cabloy4(boot, connections),
        Framework::Vona => of_vona(boot, connections),
        Framework::Generic => NamedClients::new(),
    }
}

fn of_cabloy4(boot: &BootFile, connections: &[RoleConnection]) -> NamedClients {
    let mut clients = NamedClients::new();
    let mut masters = 0;
    for RoleConnection { role, client } in connections {
        let mut name = role.clone();
        if role == REDLOCK_ROLE {
            masters += 1;
            if masters > 1 {
                name = format!("{role}{masters}");
            }
        }
        let named = NamedClient {
            role: role.clone(),
            location: Location::of(client),
            prefix: prefix(boot, role, client.key_prefix.as_deref()),
        };
        clients.insert(name, named);
    }

    // This one stands for all clients that the resource does not list, such as `summer`.
    let default = boot.default_role.as_ref();
    if let Some(client) = default.and_then(|role| first_client(connections, role)) {
        let unlisted = NamedClient {
            role: DEFAULT_CONNECTION.to_owned(),
            location: Location::of(client),
            prefix: None,
        };
        clients
            .entry(DEFAULT_CONNECTION.to_owned())
            .or_insert(unlisted);
    }
    clients
}

fn of_vona(boot: &BootFile, connections: &[RoleConnection]) -> NamedClients {
    let mut default = first_client(connections, DEFAULT_CONNECTION);
    if !boot.config_merge {
        default = default.or(first_client(connections, REDLOCK_ROLE));
    }

    let listed = connections.iter().map(|listed| listed.role.as_str());
    let mut clients = NamedClients::new();
    for name in VONA_ROLES.iter().copied().chain(listed) {
        // Vona's locks use only the first master.
        let own = first_client(connections, name);
        let Some(client) = own.or(default) else {
            continue;
        };
        // The locks select database 0 in their scripts, unless the preload merges another one into their settings.
        let has_lock_database = boot.config_merge && own.is_some();
        let location = if name == REDLOCK_ROLE && !has_lock_database {
            Location::in_first_database(client)
        } else {
            Location::of(client)
        };
        let named = NamedClient {
            role: own.map_or(DEFAULT_CONNECTION, |_| name).to_owned(),
            location,
            prefix: prefix(boot, name, own.and_then(|own| own.key_prefix.as_deref())),
        };
        clients.insert(name.to_owned(), named);
    }
    clients
}

fn first_client<'a>(connections: &'a [RoleConnection], role: &str) -> Option<&'a RedisClient> {
    let connection = connections.iter().find(|listed| listed.role == role);
    connection.map(|connection| &connection.client)
}

/// Returns the start of all keys of a client. `written` is the `keyPrefix` in the resource.
fn prefix(boot: &BootFile, name: &str, written: Option<&str>) -> Option<String> {
    let usual = usual_prefix(boot.framework, &boot.app, name);
    match written {
        None => usual,
        // The framework puts this prefix into the name of each lock, and ioredis adds the written one.
        Some(written) if name == REDLOCK_ROLE => usual.map(|usual| format!("{written}{usual}")),
        Some("") => None,
        Some(written) => Some(written.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{boot::Boot, validate::tests::sound};

    #[test]
    fn without_a_default_connection_only_the_listed_roles_have_clients() {
        let on_one = json!({ "connection": "one" });
        let roles = json!({ "cache": on_one, "redlock": on_one });
        let redis = json!({ "connections": { "one": { "host": "one" } }, "roles": roles });
        for app in [
            json!({ "framework": "cabloy4" }),
            json!({ "framework": "vona", "configMerge": true }),
        ] {
            let clients = Boot::wanted(&sound(&json!({ "app": app, "redis": redis }))).clients;
            assert_eq!(
                clients.keys().collect::<Vec<_>>(),
                ["cache", "redlock"],
                "{app}"
            );
        }
    }

    #[test]
    fn a_written_prefix_replaces_the_usual_one_except_in_the_names_of_locks() {
        let boot = json!({ "app": "shop", "framework": "cabloy4", "roles": [] });
        let boot = serde_json::from_value(boot).unwrap();
        for (name, written, expected) in [
            ("cache", None, Some("cache_shop:")),
            ("cache", Some("own:"), Some("own:")),
            ("cache", Some(""), None),
            ("redlock", Some("own:"), Some("own:redlock_shop:")),
        ] {
            assert_eq!(
                prefix(&boot, name, written).as_deref(),
                expected,
                "{name} {written:?}"
            );
        }
    }
}
