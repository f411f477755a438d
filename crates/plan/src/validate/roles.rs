//! Resolves the Redis server of each role.

use std::collections::BTreeMap;

use cabloy_crds::{
    former::Former,
    resource::{
        CabloyClusterSpec,
        app::App,
        redis::{Connection, Redis, Role},
    },
};
use cabloy_model::{
    enums::Framework,
    names::{DEFAULT_CONNECTION, QUEUE_ROLE, REDLOCK_ROLE},
    redis_client::{ClientEndpoint, Endpoint, RedisClient, RoleFile},
    redis_edit::{RoleConnection, named_path},
    role_contents::{CABLOY4_ROLES, VONA_ROLES},
};

use super::{
    ValidationError,
    connection_secrets::{Secret, check_hosts, redis_client},
};

/// Number of databases that Vona supports for locks.
const VONA_LOCK_DATABASES: u32 = 16;

/// Roles of all other apps.
const OTHER_ROLES: &[&str] = &[DEFAULT_CONNECTION, REDLOCK_ROLE];

/// Role with its Redis configuration.
#[derive(Clone, Debug, PartialEq)]
pub struct ResolvedRole {
    /// Name of the role.
    pub name: String,
    /// Contents of `client.json`.
    pub file: RoleFile,
    /// Secrets that the file refers to.
    pub secrets: Vec<Secret>,
}

impl ResolvedRole {
    /// Returns the Redis servers of the role.
    #[must_use]
    pub fn clients(&self) -> &[RedisClient] {
        self.file.clients()
    }

    /// Returns the path that names each Secret, by its path in the pod.
    pub(crate) fn named_paths(&self) -> BTreeMap<String, String> {
        self.secrets
            .iter()
            .map(|secret| (secret.path(), named_path(&secret.key.name, &secret.key.key)))
            .collect()
    }

    pub(crate) fn connections(&self) -> impl Iterator<Item = RoleConnection> {
        let paths = self.named_paths();
        self.clients().iter().map(move |client| RoleConnection {
            role: self.name.clone(),
            client: client.with_paths(&paths),
        })
    }
}

/// Returns whether the app supports only one connection, through the variables `REDIS_DEFAULT_*`.
pub(super) fn has_one_connection(app: &App) -> bool {
    app.framework == Framework::Vona && !app.config_merge()
}

/// Resolves all roles that the app knows or the resource lists, sorted by name.
pub(super) fn resolve(
    app: &App,
    redis: &Redis,
    former: &Former,
    errors: &mut Vec<ValidationError>,
    warnings: &mut Vec<String>,
) -> Vec<ResolvedRole> {
    check_hosts(redis, errors);
    let redis = &redis.clone().expand();
    let known = match app.framework {
        Framework::Cabloy4 => CABLOY4_ROLES,
        Framework::Vona if app.config_merge() => VONA_ROLES,
        Framework::Vona | Framework::Generic => OTHER_ROLES,
    };
    // Roles that the resource does not list use connection `default`. Without this connection, the image's
    // configuration stays.
    let left_out = Role::default();
    let mut wanted: BTreeMap<&str, &Role> = BTreeMap::new();
    if redis.default_connection().is_some() {
        let implied = known.iter().filter(|name| former.implies_role(name));
        wanted.extend(implied.map(|name| (*name, &left_out)));
    }
    wanted.extend(redis.roles.iter().map(|(name, role)| (name.as_str(), role)));

    let mut roles = Vec::new();
    for (name, role) in wanted {
        // A custom client has its own keys, so it may be called `cache2`. But `Cache` would get the ConfigMap of `cache`.
        let is_custom =
            |meant: &str| role.key_prefix.is_some() && !name.eq_ignore_ascii_case(meant);
        if !former.allows_similar_roles()
            && let Some(meant) = misspelled(name, known)
            && !is_custom(meant)
        {
            errors.push(ValidationError::invalid(
                format!("redis.roles.{name}"),
                if name.eq_ignore_ascii_case(meant) {
                    format!("there is no such role: did you mean {meant}?")
                } else {
                    format!(
                        "there is no such role: did you mean {meant}? If it is a custom client of \
                         the app, write its keyPrefix"
                    )
                },
            ));
            continue;
        }
        // Stored resources may have such a role, so it is no error.
        if app.framework == Framework::Generic
            && !redis.roles.contains_key(QUEUE_ROLE)
            && misspelled(name, &[QUEUE_ROLE]).is_some()
            && !is_custom(QUEUE_ROLE)
        {
            warnings.push(format!(
                "redis.roles.{name}: agents watch and move the jobs of role {QUEUE_ROLE}, and not \
                 those of this one: if it has the app's queues, rename it to {QUEUE_ROLE}"
            ));
        }
        if has_one_connection(app) && !OTHER_ROLES.contains(&name) {
            errors.push(ValidationError::invalid(
                format!("redis.roles.{name}"),
                "Vona takes one connection for all it does: remove the role, and write its \
                 server at redis.connections.default, or set app.configMerge",
            ));
        }
        let resolved = match &role.connections {
            Some(connections) => masters(redis, connections),
            None => client(redis, name, role, errors).map(|(client, secrets)| {
                let file = if name == REDLOCK_ROLE {
                    RoleFile::Masters(vec![client])
                } else {
                    RoleFile::Client(client)
                };
                (file, secrets)
            }),
        };
        if let Some((file, secrets)) = resolved {
            roles.push(ResolvedRole {
                name: name.to_owned(),
                file,
                secrets,
            });
        }
    }
    if let Some(redlock) = roles.iter().find(|role| role.name == REDLOCK_ROLE) {
        check_redlock(redlock, errors, warnings);
    }
    if has_one_connection(app) {
        check_one_connection(&roles, errors);
    } else if app.framework == Framework::Vona {
        check_vona_locks(&roles, errors, warnings);
    }
    roles
}

/// Returns the roles whose work role `default` does, with its settings.
pub(super) fn implied(spec: &CabloyClusterSpec, roles: &[ResolvedRole]) -> Vec<ResolvedRole> {
    let named = |name: &str| roles.iter().find(|role| role.name == name);
    let Some(default) = named(DEFAULT_CONNECTION) else {
        return Vec::new();
    };
    let implied: &[&str] = if has_one_connection(&spec.app) {
        VONA_ROLES
    } else if spec.app.framework == Framework::Generic && spec.queues.is_some() {
        &[QUEUE_ROLE]
    } else {
        &[]
    };
    implied
        .iter()
        .filter(|name| {
            // Such roles would share a `ConfigMap`.
            let mut listed = roles.iter();
            !listed.any(|role| role.name.eq_ignore_ascii_case(name))
        })
        .map(|name| ResolvedRole {
            name: (*name).to_owned(),
            ..default.clone()
        })
        .collect()
}

/// Returns the known role that `name` probably means. `None` if `name` is a known role or resembles none.
fn misspelled(name: &str, known: &[&'static str]) -> Option<&'static str> {
    if known.contains(&name) {
        return None;
    }
    let name = name.to_lowercase();
    known.iter().copied().find(|role| {
        let longest = name.len().max(role.len());
        strsim::damerau_levenshtein(&name, role) <= longest / 3
    })
}

type Resolved = (RoleFile, Vec<Secret>);

fn masters(redis: &Redis, connections: &[String]) -> Option<Resolved> {
    let mut clients = Vec::new();
    let mut secrets = Vec::new();
    for name in connections {
        let connection = redis.connections.get(name)?;
        let (client, client_secrets) =
            redis_client(name, connection, REDLOCK_ROLE, &Role::default())?;
        clients.push(client);
        secrets.extend(client_secrets);
    }
    Some((RoleFile::Masters(clients), secrets))
}

fn client(
    redis: &Redis,
    name: &str,
    role: &Role,
    errors: &mut Vec<ValidationError>,
) -> Option<(RedisClient, Vec<Secret>)> {
    // A role with its own host inherits nothing, so that no password reaches the wrong server.
    let standalone = Connection {
        host: role.host.clone(),
        ..Connection::default()
    };
    let connection_name = role.connection.as_deref().unwrap_or(DEFAULT_CONNECTION);
    let connection = match role.host {
        Some(_) => &standalone,
        None => redis.connections.get(connection_name)?,
    };
    if role.port.is_some() && connection.sentinel.is_some() {
        errors.push(ValidationError::invalid(
            format!("redis.roles.{name}.port"),
            format!("the sentinels of connection {connection_name} name the port: remove it"),
        ));
    }
    redis_client(connection_name, connection, name, role)
}

fn has_sentinels(client: &RedisClient) -> bool {
    matches!(
        client.endpoint,
        ClientEndpoint::Known(Endpoint::Sentinel { .. })
    )
}

fn check_redlock(
    redlock: &ResolvedRole,
    errors: &mut Vec<ValidationError>,
    warnings: &mut Vec<String>,
) {
    let masters = redlock.clients();
    // A host with a final dot is usually the same server.
    let endpoint = |master: &RedisClient| master.endpoint.to_string().replace(".:", ":");
    let endpoints: Vec<_> = masters.iter().map(endpoint).collect();
    for (index, endpoint) in endpoints.iter().enumerate() {
        if endpoints[..index].contains(endpoint) {
            errors.push(ValidationError::invalid(
                "redis.roles.redlock",
                format!(
                    "{endpoint} is named twice, and a master that counts twice is no majority: \
                     name independent servers"
                ),
            ));
        }
    }
    let count = endpoints.len();
    if count > 1
        && let Some(master) = masters.iter().find(|master| has_sentinels(master))
    {
        errors.push(ValidationError::invalid(
            "redis.roles.redlock.connections",
            format!(
                "{} is behind Sentinel: a replica that replaces it can lack its last votes, \
                 so that two pods lead; name servers without replication, or this one alone",
                master.endpoint
            ),
        ));
    }
    if count > 1 && count.is_multiple_of(2) {
        warnings.push(format!(
            "redis.roles.redlock: {count} masters survive no more failures than {}: use an \
             odd number",
            count - 1
        ));
    }
}

/// Checks the master that Vona uses for its locks.
///
/// Vona locks only on the first master, and supports only some databases; see the preload.
fn check_vona_locks(
    roles: &[ResolvedRole],
    errors: &mut Vec<ValidationError>,
    warnings: &mut Vec<String>,
) {
    let Some(redlock) = roles.iter().find(|role| role.name == REDLOCK_ROLE) else {
        return;
    };
    let [first, others @ ..] = redlock.clients() else {
        return;
    };
    if first.db >= VONA_LOCK_DATABASES {
        errors.push(ValidationError::invalid(
            "redis.roles.redlock",
            format!(
                "locks of Vona cannot be in database {}: write a db from 0 to 15 for its \
                 first master",
                first.db
            ),
        ));
    }
    if !others.is_empty() {
        warnings.push(format!(
            "redis.roles.redlock: agents use all masters, but Vona's own locks use only the \
             first one, {}",
            first.endpoint
        ));
    }
}

/// Checks that all roles use the same server.
///
/// The environment variables of Vona describe only one; see the preload.
fn check_one_connection(roles: &[ResolvedRole], errors: &mut Vec<ValidationError>) {
    let mut clients = roles.iter().flat_map(|role| {
        role.clients()
            .iter()
            .map(move |client| (&role.name, client))
    });
    let Some((first_name, first)) = clients.next() else {
        return;
    };
    for (name, client) in std::iter::once((first_name, first)).chain(clients) {
        let refused = if client.username.is_some() {
            Some(
                "Vona supports a user name only if it merges its configuration: use a server \
                 where the default user has the password, or set app.configMerge"
                    .to_owned(),
            )
        } else if has_sentinels(client) {
            Some(
                "Vona supports Sentinel only if it merges its configuration: set \
                 app.configMerge, or write host and port of a server"
                    .to_owned(),
            )
        } else if client.key_prefix.is_some() {
            Some(
                "Vona supports a key prefix only if it merges its configuration: remove it, \
                 or set app.configMerge"
                    .to_owned(),
            )
        } else if client != first {
            Some(format!(
                "Vona takes one connection, and this is not the one of role {first_name}: let \
                 both use the same server, db and password, or set app.configMerge"
            ))
        } else {
            None
        };
        if let Some(message) = refused {
            errors.push(ValidationError::invalid(
                format!("redis.roles.{name}"),
                message,
            ));
        }
    }
}
