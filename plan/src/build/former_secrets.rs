//! Keeps passwords and certificates of Redis servers that roles have left.
//!
//! The resource does not name these Secrets any more, but the boot `ConfigMap` of older pods does. New pods mount them
//! under paths with the names of Secret and key. So the client in `leader.json` says what to mount.

use cabloy_crds::object_names::FORMER_SECRETS_VOLUME;
use std::collections::BTreeSet;

use cabloy_crds::{
    agent_config::RedisClient,
    names::{FORMER_SECRETS_DIR, SECRETS_DIR},
    object_names::SECRETS_VOLUME,
    role_move::RoleMove,
};
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::{Value, json};

use crate::{injected_fields::InjectedFields, workload::has_name};

/// Returns the Redis server that pods with this boot `ConfigMap` use for a role.
pub(super) fn former_client(boot: &ConfigMap, role: &str) -> Option<RedisClient> {
    let text = boot.data.as_ref()?.get(&format!("{role}.json"))?;
    let mut client: RedisClient = serde_json::from_str(text).ok()?;
    let fields = InjectedFields::read(boot);
    let sources = fields
        .iter()
        .flat_map(|fields| sources(fields, SECRETS_VOLUME));
    let sources: Vec<_> = sources.collect();
    for file in client.files_mut() {
        let is_source = |secret: &&&Value| {
            let path = secret["items"][0]["path"].as_str().unwrap_or_default();
            file.file == format!("{SECRETS_DIR}/{path}")
        };
        if let Some(secret) = sources.iter().find(is_source)
            && let Some(name) = secret["name"].as_str()
            && let Some(key) = secret["items"][0]["key"].as_str()
        {
            file.file = format!("{FORMER_SECRETS_DIR}/{name}/{key}");
        }
    }
    Some(client)
}

/// Returns the Secrets in a projected volume.
fn sources<'a>(fields: &'a InjectedFields, volume: &str) -> impl Iterator<Item = &'a Value> {
    let volumes = fields.0.pointer("/spec/volumes").and_then(Value::as_array);
    let volume = volumes
        .into_iter()
        .flatten()
        .find(|it| has_name(it, volume))
        .and_then(|it| it.pointer("/projected/sources")?.as_array());
    volume
        .into_iter()
        .flatten()
        .filter_map(|source| source.get("secret"))
}

/// Returns the files that agents need for these moves, as `<secret>/<key>`.
pub(super) fn needed_files(moves: &[RoleMove]) -> BTreeSet<String> {
    let mut files = BTreeSet::new();
    for RoleMove { from, .. } in moves {
        for file in from.clone().files_mut() {
            let path = file.file.strip_prefix(FORMER_SECRETS_DIR);
            files.extend(
                path.and_then(|path| path.strip_prefix('/'))
                    .map(str::to_owned),
            );
        }
    }
    files
}

/// Returns the files that the pod template already mounts, as `<secret>/<key>`.
pub(super) fn mounted_files(fields: &InjectedFields) -> impl Iterator<Item = String> + '_ {
    sources(fields, FORMER_SECRETS_VOLUME)
        .filter_map(|secret| Some(secret["items"][0]["path"].as_str()?.to_owned()))
}

/// Returns the volume with these files. They are optional, because users delete old Secrets.
pub(super) fn volume(files: &BTreeSet<String>) -> Value {
    let sources = files.iter().filter_map(|path| {
        let (name, key) = path.split_once('/')?;
        let items = [json!({ "key": key, "path": path })];
        Some(json!({ "secret": { "name": name, "items": items, "optional": true } }))
    });
    let sources: Vec<_> = sources.collect();
    json!({ "name": FORMER_SECRETS_VOLUME, "projected": { "sources": sources } })
}
