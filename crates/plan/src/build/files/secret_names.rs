//! Names Secrets in the files that pods of all revisions share.
//!
//! A pod mounts a password under the name of its connection, such as `default/password`. After an edit to a server with
//! its own Secret, that path has one password in old pods and another in new ones. An agent would then send a password
//! to the wrong server. So shared files have the path that names the Secret itself, and each agent finds out where its
//! pod has mounted that Secret.
//!
//! Some pods have a Secret only under the path of its connection. So the files keep that path unless some pod has the
//! Secret of another server there.

use std::collections::BTreeMap;

use cabloy_model::{names::REDLOCK_ROLE, redis_client::RedisClient};

use crate::{
    boot::Boot,
    observed::{ObservedState, UsedBoot},
    validate::{ResolvedRole, ValidatedCluster},
};

/// The path that names each Secret, by its path in a pod.
type NamedPaths = BTreeMap<String, String>;

/// Secrets of the resource, and of the pods that exist or will be created.
pub(crate) struct SecretNames<'a> {
    wanted: NamedPaths,
    pods: Vec<UsedBoot<'a>>,
}

impl<'a> SecretNames<'a> {
    pub(crate) fn of(validated: &ValidatedCluster, observed: &'a ObservedState) -> Self {
        let mut pods = observed.used_settings();
        // The login of a pod that has been ready is known to work, so those come first.
        pods.sort_by_key(|pod| !pod.was_ready);

        let roles = validated.roles.iter();
        Self {
            wanted: roles.flat_map(ResolvedRole::named_paths).collect(),
            pods,
        }
    }

    /// Returns a client of the resource with paths that lead to a Secret of its server in each pod, or to no file.
    pub(super) fn shared(&self, client: &RedisClient) -> RedisClient {
        if self.pods.iter().any(|pod| self.misleads(client, pod.boot)) {
            client.with_paths(&self.wanted)
        } else {
            client.clone()
        }
    }

    /// Works like [`Self::shared`], for a master from before an edit. The resource no longer says which Secrets its
    /// paths stand for, so they come from the boot `ConfigMap` of a pod that still has this master.
    pub(super) fn former_master(&self, master: &RedisClient) -> RedisClient {
        let known = self
            .pods
            .iter()
            .flat_map(|pod| &pod.boot.connections)
            .find(|known| known.role == REDLOCK_ROLE && known.client.server() == master.server());
        match known {
            Some(known) if known.client != master.with_paths(&self.wanted) => known.client.clone(),
            Some(_) | None => self.shared(master),
        }
    }

    /// Returns whether new pods have this file of a Secret anyway.
    pub(super) fn is_wanted(&self, named_path: &str) -> bool {
        self.wanted.values().any(|wanted| wanted == named_path)
    }

    /// Returns whether a pod has the Secret of another server under one of the client's paths.
    fn misleads(&self, client: &RedisClient, pod: &Boot) -> bool {
        let own = pod.connections.iter().map(|own| &own.client);
        let of_same_server: Vec<_> = own
            .filter(|own| own.server() == client.server())
            .flat_map(RedisClient::files)
            .collect();
        client.files().iter().any(|path| {
            pod.paths.get(path).is_some_and(|named| {
                self.wanted.get(path) != Some(named) && !of_same_server.contains(named)
            })
        })
    }
}
