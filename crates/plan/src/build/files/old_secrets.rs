//! Keeps passwords and certificates of Redis servers that roles have left.
//!
//! The resource does not name these Secrets any more, but the boot `ConfigMap` of older pods does. New pods mount them
//! under paths with the names of Secret and key. So the client in `leader.json` names the files to mount.

use cabloy_model::object_names::FORMER_SECRETS_VOLUME;
use std::collections::BTreeSet;

use cabloy_model::{
    files::agent_config::AgentFile,
    names::FORMER_SECRETS_DIR,
    redis_client::RedisClient,
    redis_edit::{Blocks, secret_sources},
};

use serde_json::{Value, json};

use super::secret_names::SecretNames;
use crate::{
    injected_fields::InjectedFields,
    redis_edit::{AdoptedClients, RoleMoves},
};

/// Returns the files that pods need for these moves, switchovers and adoptions, and for the former masters in `file`.
/// Each is `<secret>/<key>`.
pub(crate) fn needed_files(
    moves: &RoleMoves,
    adopted: &AdoptedClients,
    file: Option<&AgentFile>,
    names: &SecretNames<'_>,
) -> BTreeSet<String> {
    let left = moves
        .open
        .iter()
        .map(|open| &open.from)
        .chain(&moves.switchovers.borrowed)
        .chain(adopted.connections());
    let of_masters = file.into_iter().flat_map(files_of_masters);
    left.flat_map(RedisClient::files)
        .chain(of_masters.filter(|path| !names.is_wanted(path)))
        .filter_map(|path| {
            let relative = path.strip_prefix(FORMER_SECRETS_DIR)?.strip_prefix('/');
            relative.map(str::to_owned)
        })
        .collect()
}

/// Returns the Secret files of all sets of masters.
///
/// Leaves out a master that was applied, but has never passed its test. It has no ledger, and mounting its Secret would
/// restart the pods after a revert.
fn files_of_masters(file: &AgentFile) -> Vec<String> {
    let has_worked = |master: &&RedisClient| {
        !file
            .unverified
            .iter()
            .any(|entry| entry.blocks != Blocks::Edit && entry.connection.client == **master)
    };
    file.election
        .sets
        .iter()
        .flat_map(|set| &set.masters)
        .filter(has_worked)
        .flat_map(RedisClient::files)
        .collect()
}

/// Returns the files that the pod template already mounts, as `<secret>/<key>`.
pub(crate) fn mounted_files(fields: &InjectedFields) -> impl Iterator<Item = String> + '_ {
    secret_sources(&fields.0, FORMER_SECRETS_VOLUME)
        .filter_map(|secret| Some(secret["items"][0]["path"].as_str()?.to_owned()))
}

/// Returns the volume with these files. They are optional, because users delete old Secrets.
pub(crate) fn volume(files: &BTreeSet<String>) -> Value {
    let sources: Vec<_> = files
        .iter()
        .filter_map(|path| {
            let (name, key) = path.split_once('/')?;
            let items = [json!({ "key": key, "path": path })];
            Some(json!({ "secret": { "name": name, "items": items, "optional": true } }))
        })
        .collect();
    json!({ "name": FORMER_SECRETS_VOLUME, "projected": { "sources": sources } })
}
