//! Holds a new pod back while its app has a Redis connection that nobody has verified.
//!
//! If no agent could test an edit beforehand, the first pod that gets it tests it. That pod stays unready until the
//! test passes, so a typo stops the rollout and the old pods keep serving. `roles` runs the tests, and `runs` has the
//! gate.

use std::collections::BTreeMap;

use cabloy_model::redis_edit::{Blocks, RoleConnection};
use cabloy_model::reports::agent_status::ConnectionTest;

use crate::config::files::LoadedConfig;

/// Results by the ID of the connection.
pub(crate) type Tests = BTreeMap<String, ConnectionTest>;

/// Returns whether the app has a connection that no pod has used yet, and that must work before the pod is ready.
pub(crate) fn awaits_verification(loaded: &LoadedConfig, tests: &Tests) -> bool {
    unverified_connections(loaded, tests).next().is_some()
}

/// Returns the connections that hold this pod back.
pub(crate) fn unverified_connections<'a>(
    loaded: &'a LoadedConfig,
    tests: &'a Tests,
) -> impl Iterator<Item = &'a RoleConnection> {
    loaded
        .file
        .unverified
        .iter()
        .filter(|entry| entry.blocks == Blocks::Pods)
        .map(|entry| &entry.connection)
        .filter(|connection| loaded.app_redis.has(connection))
        .filter(|connection| {
            !tests
                .get(&connection.id())
                .is_some_and(ConnectionTest::is_verified)
        })
}
