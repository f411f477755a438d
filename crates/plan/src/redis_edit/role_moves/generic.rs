//! Finds out whether a generic app follows an edit.
//!
//! A generic app has no preload. It changes to the new server only if its manifests read the role's `ConfigMap`.

use cabloy_model::{
    enums::Framework,
    names::{DEFAULT_CONNECTION, QUEUE_ROLE, REDLOCK_ROLE},
    object_names::role_config_map,
    redis_client::RedisClient,
    redis_edit::RoleConnection,
};

use crate::{
    containers,
    flat_keys::leads_to,
    observed::ObservedState,
    redis_edit::placement::Placements,
    validate::{ValidatedCluster, Workload},
    workload_revisions::is_newest,
};

/// Returns for each workload whether its manifest leads it from one server to the other, through one of these roles.
fn followers(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    roles: &[&str],
    servers: (&RedisClient, &RedisClient),
) -> Vec<bool> {
    let follows = |workload: &Workload| {
        let live = observed.live(&workload.reference)?;
        let app = containers::of_app(live, workload.container.as_deref(), &validated.spec.app)?;
        let name_of = |role: &&str| role_config_map(&validated.identity.name, role);
        roles
            .iter()
            .map(name_of)
            // Somebody else may have created a `ConfigMap` with that name.
            .filter(|name| observed.config_maps.contains_key(name))
            .find(|name| leads_to((live, app.name), name, servers))
    };
    let workloads = validated.workloads.iter();
    workloads
        .map(|workload| follows(workload).is_some())
        .collect()
}

/// Returns whether the manifests lead a role from one server to the other.
///
/// For the queues, all workloads must follow, because the operator does not know which of them runs the workers. For
/// any other role one workload is enough, because only some may use the role, such as those with sessions.
pub(super) fn is_followed(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    role: &str,
    servers: (&RedisClient, &RedisClient),
) -> bool {
    if role != QUEUE_ROLE {
        return followers(validated, observed, &[role], servers).contains(&true);
    }
    let file_of = |role| validated.role(role).map(|role| &role.file);
    let mut roles = vec![QUEUE_ROLE];
    if file_of(QUEUE_ROLE).is_none_or(|file| Some(file) == file_of(DEFAULT_CONNECTION)) {
        roles.push(DEFAULT_CONNECTION);
    }
    !followers(validated, observed, &roles, servers).contains(&false)
}

/// Returns whether pods run with an older manifest, which may have had the app's own Redis settings.
pub(super) fn has_outdated_pods(validated: &ValidatedCluster, observed: &ObservedState) -> bool {
    let is_replacing = validated.workloads.iter().any(|workload| {
        let live = observed.live(&workload.reference);
        live.is_some_and(|live| !live.is_observed() || live.is_rolling(workload.reference.kind))
    });
    // The status of a workload does not count the pods that are ending.
    let mut older = observed
        .revisions
        .iter()
        .filter(|revision| !is_newest(observed, revision));
    is_replacing
        || older.any(|revision| {
            let mut pods = observed.pods.iter();
            pods.any(|pod| !pod.is_lost && pod.revision == revision.hash)
        })
}

/// Returns the roles whose new server the manifests of a generic app do not read.
#[must_use]
pub fn unfollowed_roles(validated: &ValidatedCluster, observed: &ObservedState) -> Vec<String> {
    if validated.app.framework != Framework::Generic {
        return Vec::new();
    }
    let placements = Placements::derive(validated, observed);
    let mut unfollowed = Vec::new();
    let mut follows_any = false;
    for RoleConnection { role, client: to } in validated.connections() {
        let has_queues = role == QUEUE_ROLE
            || validated
                .queues
                .as_ref()
                .is_some_and(|queues| queues.role == role);
        let mut left = placements.used(&role).to_vec();
        left.retain(|used| used.client.server() != to.server());
        if role == REDLOCK_ROLE || left.is_empty() {
            continue;
        }
        let read = if has_queues { QUEUE_ROLE } else { &role };
        let mut left = left.iter();
        let follows = left.all(|used| is_followed(validated, observed, read, (&used.client, &to)));
        follows_any |= follows;
        if !follows {
            unfollowed.push((role, has_queues));
        }
    }
    // An app that reads its other roles may have no use for `default`.
    unfollowed
        .retain(|(role, has_queues)| role != DEFAULT_CONNECTION || *has_queues || !follows_any);
    unfollowed.into_iter().map(|(role, _)| role).collect()
}
