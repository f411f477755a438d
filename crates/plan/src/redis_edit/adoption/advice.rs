//! Writes the lines with which the resource names the places where the app's clients have stayed.

use std::collections::BTreeMap;

use cabloy_model::{
    adoption::KeptClient,
    enums::Framework,
    names::{DEFAULT_CONNECTION, REDLOCK_ROLE},
    redis_client::{ClientEndpoint, Endpoint, OrFile},
};
use serde_json::{Map, Value, json};

use crate::{observed::ObservedState, validate::ValidatedCluster};

/// Returns the message of the problem, if a client does not follow the resource. It ends with a merge patch in YAML.
#[must_use]
pub fn adoption_advice(validated: &ValidatedCluster, observed: &ObservedState) -> Option<String> {
    // Use only the reports of pods with the present settings. Older pods cannot show whether the last edit has solved
    // the problem.
    let wanted = validated.connections();
    let mut boots = observed.connections(observed.used_boots().into_keys());
    boots.retain(|_, connections| *connections == wanted);
    let pods = observed.pods.iter().filter(|pod| {
        let boot = pod.boot_config_map.as_deref();
        boot.is_some_and(|boot| boots.contains_key(boot))
    });
    let kept: BTreeMap<&str, &KeptClient> = observed
        .client_reports(pods)
        .flat_map(|report| &report.kept)
        .map(|(name, kept)| (name.as_str(), kept))
        .collect();
    if kept.is_empty() || validated.redis_edit.is_held() {
        return None;
    }

    let mut places = BTreeMap::<_, Vec<_>>::new();
    for (name, kept) in &kept {
        places.entry(kept.client.server()).or_default().push(*name);
    }
    let places: Vec<_> = places
        .iter()
        .map(|(server, names)| format!("{} on {server}", names.join(", ")))
        .collect();
    let needs_secret = |kept: &&KeptClient| kept.has_password && !kept.is_same_server;
    let secret = if kept.values().any(needs_secret) {
        "store the password in a Secret, and "
    } else {
        ""
    };
    Some(format!(
        "the app has its data in another place than the resource names, so these clients stay \
         there: {}; {secret}write under spec: redis: {}",
        places.join("; "),
        flow(&patch(validated, kept))
    ))
}

fn patch(validated: &ValidatedCluster, mut kept: BTreeMap<&str, &KeptClient>) -> Value {
    let redis = &validated.spec.redis;
    let mut patch = json!({});
    let common = common_place(validated, &kept);
    if let Some(common) = common {
        let is_sentinel = matches!(
            common.client.endpoint,
            ClientEndpoint::Known(Endpoint::Sentinel { .. })
        );
        let stored = redis
            .clone()
            .expand()
            .connections
            .remove(DEFAULT_CONNECTION);
        if !redis.has_short_form() {
            patch["connections"][DEFAULT_CONNECTION] = replacing(&json!(stored), common);
        } else if is_sentinel && !common.is_same_server {
            // The short form has no sentinels.
            patch = nulls(&json!(stored));
            patch["connections"][DEFAULT_CONNECTION] = connection(common);
        } else {
            patch = replacing(&json!(stored), common);
        }
        kept.retain(|name, kept| {
            let is_elsewhere = kept.client.server() != common.client.server();
            is_elsewhere || kept.client.key_prefix.is_some() || !uses_default(validated, name)
        });
    }

    let has_new_default = common.is_some_and(|common| !common.is_same_server);
    for (name, kept) in kept {
        let mut role = json!({ "db": kept.client.db });
        if !kept.is_same_server || (has_new_default && uses_default(validated, name)) {
            let own = format!("own-{}", name.to_lowercase());
            role = nulls(&json!(redis.roles.get(name)));
            role["connection"] = json!(own);
            patch["connections"][own] = connection(kept);
        } else if redis
            .roles
            .get(name)
            .is_some_and(|role| role.connections.is_some())
        {
            // A list of masters takes its databases from their connections.
            role = json!({});
            let masters = redis.roles[name].connections.iter().flatten();
            for master in masters.take(1) {
                if master == DEFAULT_CONNECTION && redis.has_short_form() {
                    patch["db"] = json!(kept.client.db);
                } else {
                    patch["connections"][master]["db"] = json!(kept.client.db);
                }
            }
        }
        if let Some(prefix) = &kept.client.key_prefix {
            role["keyPrefix"] = json!(prefix);
        }
        if role != json!({}) {
            patch["roles"][name] = role;
        }
    }
    patch
}

/// Returns whether a client has the server and the database of the connection `default`.
fn uses_default(validated: &ValidatedCluster, client: &str) -> bool {
    validated.spec.redis.roles.get(client).is_none_or(|role| {
        let names_server = role.host.is_some() || role.port.is_some() || role.connections.is_some();
        let connection = role.connection.as_deref().unwrap_or(DEFAULT_CONNECTION);
        !names_server && role.db.is_none() && connection == DEFAULT_CONNECTION
    })
}

/// Returns the server and database to advise for the connection `default`: the place where most of its clients have
/// stayed. Returns `None` if any client of that connection follows the resource, and so needs the connection as it is.
fn common_place<'a>(
    validated: &ValidatedCluster,
    kept: &BTreeMap<&str, &'a KeptClient>,
) -> Option<&'a KeptClient> {
    // Vona's locks do not depend on the database of their connection.
    let is_vona = validated.app.framework == Framework::Vona;
    let has_other_server = kept.values().any(|kept| !kept.is_same_server);
    let places: Option<Vec<_>> = validated
        .all_roles()
        .map(|role| role.name.as_str())
        .filter(|name| uses_default(validated, name))
        .filter(|name| !is_vona || has_other_server || *name != REDLOCK_ROLE)
        .map(|name| kept.get(name).copied())
        .collect();
    let places = places?;
    let count = |kept: &&KeptClient| {
        let is_there = |other: &&&KeptClient| other.client.server() == kept.client.server();
        places.iter().filter(is_there).count()
    };
    places.iter().copied().max_by_key(count)
}

/// Returns the patch that turns a stored connection into that of a client.
fn replacing(stored: &Value, kept: &KeptClient) -> Value {
    if kept.is_same_server {
        return json!({ "db": kept.client.db });
    }
    let mut patch = nulls(stored);
    for (field, value) in connection(kept).as_object().into_iter().flatten() {
        patch[field] = value.clone();
    }
    patch
}

/// Returns the patch that removes the fields about a server.
fn nulls(stored: &Value) -> Value {
    let fields = stored.as_object().into_iter().flatten();
    let removed: Map<_, _> = fields
        .filter(|(field, value)| {
            !value.is_null() && !["keyPrefix", "move"].contains(&field.as_str())
        })
        .map(|(field, _)| (field.clone(), Value::Null))
        .collect();
    Value::Object(removed)
}

fn connection(
    KeptClient {
        client,
        has_password,
        ..
    }: &KeptClient,
) -> Value {
    let mut connection = match &client.endpoint {
        ClientEndpoint::Known(Endpoint::Sentinel {
            sentinels, name, ..
        }) => {
            json!({ "sentinel": { "masterName": name, "nodes": sentinels } })
        }
        endpoint => json!(endpoint),
    };
    connection["db"] = json!(client.db);
    if let Some(OrFile::Value(username)) = &client.username {
        connection["username"] = json!(username);
    }
    if *has_password {
        connection["passwordSecretRef"] = json!({ "name": "SECRET", "key": "KEY" });
    }
    if client.tls.is_some() {
        connection["tls"] = json!({});
    }
    connection
}

/// Returns YAML in flow style. Strings come from the app and may have any character, so they are quoted as in JSON.
fn flow(value: &Value) -> String {
    let Value::Object(fields) = value else {
        return value.to_string();
    };
    let fields: Vec<_> = fields
        .iter()
        .map(|(name, value)| format!("{name}: {}", flow(value)))
        .collect();
    format!("{{{}}}", fields.join(", "))
}
