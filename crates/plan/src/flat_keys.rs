//! Lists the keys of a role's `ConfigMap` from which a manifest can take its variables.

use std::collections::BTreeMap;

use cabloy_model::{
    names::CLIENT_FILE,
    redis_client::{ClientEndpoint, Endpoint, HostPort, RedisClient, RoleFile},
};

use crate::{
    config_map_refs::Reader,
    workload::{LiveWorkload, has_name},
};

/// Keys beside `client.json`. Each role has only some of them.
pub const FLAT_KEYS: [&str; 5] = ["masters", "host", "port", "db", "keyPrefix"];

/// Returns the keys for variables. It leaves out what the operator cannot know.
pub(crate) fn flat_keys(file: &RoleFile) -> BTreeMap<String, String> {
    let mut keys = BTreeMap::new();
    match file {
        RoleFile::Masters(masters) => {
            let masters: Vec<_> = masters
                .iter()
                .map(|master| master.endpoint.to_string())
                .collect();
            keys.insert("masters".into(), masters.join(","));
        }
        RoleFile::Client(client) => {
            if let ClientEndpoint::Known(Endpoint::Server(HostPort { host, port })) =
                &client.endpoint
            {
                keys.insert("host".into(), host.clone());
                keys.insert("port".into(), port.to_string());
            }
            // Each address in a Secret may be a URL, whose database counts unless the resource names one.
            if client.db != 0 || !client.endpoint.is_in_secret() {
                keys.insert("db".into(), client.db.to_string());
            }
            if let Some(prefix) = &client.key_prefix {
                keys.insert("keyPrefix".into(), prefix.clone());
            }
        }
    }
    keys
}

/// Returns whether the app in this container takes from the `ConfigMap` with this name all in which two servers differ.
pub(crate) fn leads_to(
    (live, container): (&LiveWorkload, &str),
    name: &str,
    (from, to): (&RedisClient, &RedisClient),
) -> bool {
    let [before, after] = [from, to].map(|client| flat_keys(&RoleFile::Client(client.clone())));
    let mut changed = vec!["host", "port", "db"];
    changed.retain(|key| before.get(*key) != after.get(*key));
    if from.endpoint != to.endpoint && !after.contains_key("host") {
        // Only `client.json` has the new address.
        changed = vec![CLIENT_FILE];
    }

    let mut refs = live.config_map_refs();
    let app = live
        .containers()
        .iter()
        .find(|candidate| has_name(candidate, container));
    refs.retain(|reference| {
        let is_of_app = match reference.reader {
            // A worker may run in a second container.
            Reader::Variable(image) => app.is_some_and(|app| app["image"] == *image),
            Reader::Volume => true,
            Reader::Other => false,
        };
        reference.name == name && is_of_app
    });
    let is_read = |key: &&str| {
        let mut keys = refs.iter().map(|reference| reference.key);
        keys.any(|named| named.is_none_or(|named| [*key, CLIENT_FILE].contains(&named)))
    };
    !refs.is_empty() && changed.iter().all(is_read)
}
