//! Decides which keys of a client are copied, and which caches are emptied on the new server.
//!
//! A move of keys does what a switchover would have done, as far as a prefix is known. It leaves out locks and the
//! counters of limiters, because a copy that lags behind would block the app.

use cabloy_crds::resource::redis::DataMove;
use cabloy_model::{
    enums::Framework,
    framework_keys::usual_prefix,
    names::DEFAULT_CONNECTION,
    redis_client::RedisClient,
    role_contents::{RoleContents, SUMMER_ROLE, Transfer},
    switchover::{NamedClient, SwitchedClient},
};

use super::{
    DataAt, generic,
    used_servers::{PodServers, UsedServer},
};
use crate::{observed::ObservedState, validate::ValidatedCluster};

/// What a move does with the keys of one client.
#[derive(Clone, Debug)]
pub(crate) struct ClientKeys {
    /// Role that configures the client.
    pub role: String,
    /// Server in the resource.
    pub to: RedisClient,
    /// In a generic app, the empty prefix stands for all keys that belong to nothing else.
    pub prefix: String,
    pub is_copied: bool,
    pub is_emptied: bool,
    /// Field `move` of its role.
    pub written: Option<DataMove>,
    /// Servers that have these keys, or that pods will use for them.
    pub sources: Vec<UsedServer>,
}

impl ClientKeys {
    pub(crate) fn comes_from(&self, server: &str) -> bool {
        self.sources
            .iter()
            .any(|used| used.client.server() == server)
    }

    pub(crate) fn is_changed(&self) -> bool {
        self.is_copied || self.is_emptied
    }
}

/// Returns what a switchover does with the keys of a client.
pub(super) fn in_switchover(
    validated: &ValidatedCluster,
    name: &str,
    client: &NamedClient,
    data: DataAt,
) -> SwitchedClient {
    let mut switched = SwitchedClient {
        name: name.to_owned(),
        role: client.role.clone(),
        copied: None,
        emptied: None,
        copies_changes: false,
    };
    let role = validated.spec.redis.roles.get(&client.role);
    let written = role.and_then(|role| role.data_move);
    if written == Some(DataMove::None) || data.stays() {
        return switched;
    }

    let app = &validated.app;
    let is_copied = match switched.contents(app.framework).transfer() {
        Transfer::Copy | Transfer::CopyInUse => true,
        Transfer::Empty => {
            switched.emptied.clone_from(&client.prefix);
            written == Some(DataMove::Copy)
        }
        Transfer::Nothing | Transfer::MoveJobs => false,
    };
    if is_copied {
        switched.copied.clone_from(&client.prefix);
        switched.copies_changes = true;
    }

    // In CabloyJS 4, `summer` is one of the clients that the resource need not list.
    let has_summer = name == DEFAULT_CONNECTION && validated.role(SUMMER_ROLE).is_none();
    if app.framework == Framework::Cabloy4 && has_summer {
        switched.emptied = usual_prefix(app.framework, &app.name, SUMMER_ROLE);
    }
    switched
}

/// Returns what a move does with the keys of a client, or `None` if no prefix distinguishes them from other keys.
pub(super) fn in_move(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    pods: &PodServers<'_>,
    client: &NamedClient,
    switched: &SwitchedClient,
) -> Option<ClientKeys> {
    let app = &validated.app;
    let name = switched.name.as_str();
    let is_generic = app.framework == Framework::Generic;
    let written = if is_generic {
        generic::written_move(validated, observed, &client.role)
    } else {
        let role = validated.spec.redis.roles.get(&client.role);
        role.and_then(|role| role.data_move)
    };
    let prefix = match client.prefix.clone().or(switched.emptied.clone()) {
        Some(prefix) => prefix,
        None if is_generic && generic::allows_copy(name) => String::new(),
        None => return None,
    };
    let contents = switched.contents(app.framework);
    let role = validated.role(&client.role);
    let to = match role.and_then(|role| role.clients().first()) {
        Some(own) if contents != RoleContents::Locks => own.clone(),
        Some(_) | None => client.location.client.clone(),
    };

    let stands_for_summer = app.framework == Framework::Cabloy4
        && name == DEFAULT_CONNECTION
        && client.prefix.is_none();
    let known_as = if stands_for_summer { SUMMER_ROLE } else { name };
    let is_copied = if prefix.is_empty() {
        written == Some(DataMove::Copy)
    } else {
        switched.copied.is_some()
            && written != Some(DataMove::None)
            && !matches!(contents, RoleContents::Locks | RoleContents::Counters)
    };
    let mut sources = pods.of_client(known_as);
    // A copy does not rename keys. So if the edit also changes `keyPrefix`, nothing is copied from a server on which
    // the keys have the old prefix.
    sources.retain(|used| {
        let written = used.client.key_prefix.clone();
        let before = written.or_else(|| usual_prefix(app.framework, &app.name, name));
        let is_renamed = used.client.key_prefix != to.key_prefix
            && before.is_some_and(|before| before != prefix);
        !(is_copied && is_renamed) || prefix.is_empty()
    });
    Some(ClientKeys {
        role: client.role.clone(),
        to,
        prefix,
        is_copied,
        is_emptied: switched.emptied.is_some(),
        written,
        sources,
    })
}
