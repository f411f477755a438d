//! Decides which Redis clients the preload compares with their earlier settings, and follows the results.
//!
//! A resource that names the wrong database must not take an app away from its data. But after a move, the app's own
//! settings are outdated. So a client is compared from its takeover until all pods have followed the resource, and never
//! again. Until then its data does not move, because it may not be where the resource says.
//!
//! The tests are in `tests/adoption.rs`, because they follow an app through its edits.

mod advice;

use std::collections::{BTreeMap, BTreeSet};

use cabloy_crds::resource::redis::DataMove;
use cabloy_model::{
    adoption::{ClientState, ClientStates, ClientsReport, EarlierSettings, KeptClient},
    enums::Framework,
    names::{DEFAULT_CONNECTION, QUEUE_ROLE},
    redis_client::RedisClient,
    role_contents::VONA_ROLES,
    role_move::MovedData,
};
use jiff::SignedDuration;
use k8s_openapi::api::core::v1::ConfigMap;
use kube_core::ResourceExt as _;

pub use self::advice::adoption_advice;
use super::adopted_clients::AdoptedClients;
use crate::{
    boot::{Boot, has_preload},
    observed::ObservedState,
    validate::{ResolvedRole, ValidatedCluster, Workload},
    workload::LiveWorkload,
};

/// Time in which one install creates all its objects.
const INSTALL_TIME: SignedDuration = SignedDuration::from_mins(1);

impl Boot {
    fn has_one_connection(&self) -> bool {
        self.file.framework == Framework::Vona && !self.file.config_merge
    }

    /// Returns the connection of clients without a role.
    fn default_connection(&self) -> Option<&RedisClient> {
        if self.has_one_connection() {
            return self.connections.first().map(|first| &first.client);
        }
        self.role(
            self.file
                .default_role
                .as_deref()
                .unwrap_or(DEFAULT_CONNECTION),
        )
    }

    /// Returns the connection of each client that the resource configures.
    fn configured_clients(&self) -> BTreeMap<&str, &RedisClient> {
        let implied = VONA_ROLES.iter().filter(|_| self.has_one_connection());
        let implied = implied.filter_map(|name| Some((*name, self.default_connection()?)));
        let listed = self.file.roles.iter();
        let listed = listed.filter_map(|name| Some((name.as_str(), self.role(name)?)));
        implied.chain(listed).collect()
    }

    /// Returns the settings with which the preload must compare a client's role, for a client that has run with this
    /// boot `ConfigMap`. Returns `None` if the client is known to have used its role, and so needs no comparison.
    fn earlier_settings(&self, name: &str) -> Option<EarlierSettings> {
        let adoption = self.file.adoption.as_ref();
        if let Some(earlier) = adoption.and_then(|adoption| adoption.clients.get(name)) {
            return Some(earlier.with_paths(&self.paths));
        }
        let over_default = || {
            let default = self.default_connection().cloned();
            default.map_or(EarlierSettings::Own, EarlierSettings::OwnOver)
        };
        match self.configured_clients().get(name) {
            None => Some(over_default()),
            // Up to 0.6.0, the preload set only variables, which a client can ignore.
            Some(_) if adoption.is_none() && self.has_one_connection() => Some(over_default()),
            Some(&client) if self.is_left_over => Some(EarlierSettings::Connection(client.clone())),
            Some(_) => None,
        }
    }
}

/// Returns the clients to compare, and what the pods have reported of them. `wanted` has the settings of new pods.
pub(super) fn adopted_clients(
    validated: &ValidatedCluster,
    wanted: &Boot,
    observed: &ObservedState,
) -> AdoptedClients {
    if !has_preload(validated.app.framework) {
        return AdoptedClients::default();
    }

    let before = working_boot(validated, observed);
    let known = known_states(before, observed);
    let has_run = |workload| has_run(workload, validated, observed);
    let is_first_install = before.is_none() && !validated.workloads.iter().any(has_run);

    let paths = validated.roles.iter().flat_map(ResolvedRole::named_paths);
    let mounted = paths.map(|(mounted, named)| (named, mounted)).collect();

    let mut adopted = AdoptedClients::default();
    for (name, client) in wanted.configured_clients() {
        let earlier = match before {
            Some(before) => before.earlier_settings(name),
            None if is_first_install => None,
            None => Some(EarlierSettings::Own),
        };
        let Some(earlier) = earlier else { continue };

        let earlier_role = before.and_then(|before| before.configured_clients().remove(name));
        let is_edited = earlier_role.is_some_and(|role| role != client);
        let role = wanted.role(name).map_or(DEFAULT_CONNECTION, |_| name);
        if is_waived(validated, role, &earlier, is_edited) {
            continue;
        }

        let state = next_state(name, &earlier, known.get(name), validated, observed);
        match state {
            Some(ClientState::Follows) => _ = adopted.states.follows.insert(name.to_owned()),
            Some(ClientState::Stays) => {
                let place = known.stays.get(name).cloned().flatten();
                let place = place.or_else(|| common_place(name, validated, observed));
                adopted.states.stays.insert(name.to_owned(), place);
            }
            None => {}
        }
        // Removing a client from this list changes `boot.json`, which replaces the pods. So a client that follows the
        // resource stays listed until an edit of its role replaces the pods anyway.
        if !is_edited || state != Some(ClientState::Follows) || known.get(name) != state {
            adopted
                .earlier
                .insert(name.to_owned(), earlier.with_paths(&mounted));
        }
    }
    adopted
}

/// Returns whether the client takes the server of its role without a comparison, as when the user writes `move: None`.
fn is_waived(
    validated: &ValidatedCluster,
    role: &str,
    earlier: &EarlierSettings,
    is_edited: bool,
) -> bool {
    let written = validated.spec.redis.roles.get(role);
    let starts_empty = written.is_some_and(|role| role.data_move == Some(DataMove::None));
    match earlier {
        // The user may have written `move: None` for role `default` before an upgrade of the operator. It does not
        // waive the comparison, because an upgrade must not lead a client to another server.
        EarlierSettings::OwnOver(_) => starts_empty && role != DEFAULT_CONNECTION,
        // Without agents, no report ever ends the comparison, and the app would follow no edit.
        EarlierSettings::Own | EarlierSettings::Connection(_) => {
            starts_empty || (is_edited && validated.agent.is_none())
        }
    }
}

/// Returns the settings with which the app works. Pods that have been ready count first, and among equals the newest.
fn working_boot<'a>(validated: &ValidatedCluster, observed: &'a ObservedState) -> Option<&'a Boot> {
    let used = observed.used_boots();
    // After `kubectl replace`, no pod and no template may name a boot `ConfigMap` any more. So if the app has worked,
    // also consider the unused boot `ConfigMaps` that were created since the resource.
    let file = observed.agent_file.as_ref();
    let has_worked = file.is_some_and(|file| !file.switchovers.active.is_empty());
    let is_of_this_resource = |map: &ConfigMap| {
        has_worked && map.creation_timestamp().map(|time| time.0) >= validated.identity.created
    };
    observed
        .config_maps
        .boots()
        .filter(|(name, map, _)| used.contains_key(name) || is_of_this_resource(map))
        .max_by_key(|(name, map, boot)| {
            // Creation times have whole seconds, so two can be equal. Then the `ConfigMap` that a removal has left in
            // the workload is the newer one, because a reconcile writes it after all others.
            let created = (&map.metadata.creation_timestamp, boot.is_left_over);
            (used.get(name), created)
        })
        .map(|(_, _, boot)| boot)
}

/// Returns the stored states of the clients.
///
/// Without a working boot `ConfigMap` (`before`), the app has last run on its own settings. The states in `leader.json`
/// may then come from an earlier resource, so they are ignored.
fn known_states(before: Option<&Boot>, observed: &ObservedState) -> ClientStates {
    match (before, &observed.agent_file) {
        (Some(before), _) if before.is_left_over => {
            before.file.adoption.clone().unwrap_or_default().states
        }
        (Some(_), Some(file)) => file.operator_state.adoption.clone(),
        _ => ClientStates::default(),
    }
}

/// Returns whether a workload may have stored data under its own settings.
///
/// The pods of a first install can start before the operator has changed them. Their image may name the Redis of
/// another environment, where they must not stay.
fn has_run(workload: &Workload, validated: &ValidatedCluster, observed: &ObservedState) -> bool {
    let Some(live) = observed.live(&workload.reference) else {
        return false;
    };
    let Some(created) = live.created() else {
        return false;
    };
    // The workload has our fields, but its boot `ConfigMap` is lost. An edit may have moved the data since the app last
    // used its own settings, so the clients must not return to those settings.
    if live.is_injected() {
        return false;
    }
    let is_older = Some(created) < validated.identity.created;
    let is_installed = observed.at.duration_since(created) > INSTALL_TIME;
    if live.progress(workload.reference.kind).available > 0 {
        return is_older || is_installed;
    }
    let has_had_pods = live.replicas(workload.reference.kind) > 0 || live.generation() > 1;
    is_older && is_installed && has_had_pods
}

fn next_state(
    name: &str,
    earlier: &EarlierSettings,
    known: Option<ClientState>,
    validated: &ValidatedCluster,
    observed: &ObservedState,
) -> Option<ClientState> {
    let reports: Vec<&ClientsReport> = observed.client_reports(&observed.pods).collect();
    if reports.iter().any(|report| report.kept.contains_key(name)) {
        return Some(ClientState::Stays);
    }
    if known == Some(ClientState::Follows) || !have_all_reported(validated, observed) {
        return known;
    }

    let is_unmoved = reports.iter().any(|report| report.unmoved.contains(name));
    let has_followed =
        matches!(earlier, EarlierSettings::OwnOver(_)) && known.is_none() && !is_unmoved;
    if has_followed || is_at_rest(name, observed) {
        Some(ClientState::Follows)
    } else if is_unmoved {
        Some(ClientState::Stays)
    } else {
        known
    }
}

/// Returns the place at which all workloads have kept a client.
fn common_place(
    name: &str,
    validated: &ValidatedCluster,
    observed: &ObservedState,
) -> Option<KeptClient> {
    let mut places = observed
        .client_reports(&observed.pods)
        .map(|report| report.kept.get(name));
    let first = places.next()??;
    let is_common =
        places.all(|place| place == Some(first)) && have_all_reported(validated, observed);
    is_common.then(|| first.clone())
}

/// Returns whether any pod has reported on its clients, and so has a pod of each workload with ready pods. One report
/// is not enough, because each workload's manifest can give the app other Redis settings.
fn have_all_reported(validated: &ValidatedCluster, observed: &ObservedState) -> bool {
    let has_report = |live: &LiveWorkload| {
        let pods = observed.pods_of(live);
        observed.client_reports(pods).next().is_some()
    };
    observed.client_reports(&observed.pods).next().is_some()
        && validated
            .workloads
            .iter()
            .filter_map(|workload| observed.live(&workload.reference))
            .all(|live| !live.has_ready_pod() || has_report(live))
}

/// Returns whether all pods have the same server for a client, and no move or switchover of its data is open. If the
/// client counted as following the resource before that, its data would move from a server that it may never have used.
fn is_at_rest(name: &str, observed: &ObservedState) -> bool {
    let servers: BTreeSet<_> = observed
        .used_settings()
        .iter()
        .filter_map(|used| Some(used.boot.configured_clients().get(name)?.server()))
        .collect();
    let is_moving = observed.agent_file.as_ref().is_some_and(|file| {
        let has_jobs = |data: &MovedData| matches!(data, MovedData::Jobs { .. });
        let moves_jobs = file.moves.iter().any(|open| has_jobs(&open.data));
        file.switchovers
            .open
            .iter()
            .any(|open| open.has_client(name))
            || (name == QUEUE_ROLE && moves_jobs)
    });
    servers.len() == 1 && !is_moving
}
