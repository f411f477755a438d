//! Shows which installations use a keyspace, so that none of them removes or moves the data of another.
//!
//! All environments of an app have the same keys, because its code names them. If staging points at the Redis of
//! production, nothing else shows it. So a hash among these keys has one entry for each installation, which that
//! installation's leader renews.

use std::collections::BTreeMap;
use std::fmt;

use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::syntax::is_default;
use redis::{AsyncCommands as _, RedisResult};
use serde::{Deserialize, Serialize};

use super::dial::Connection;
use super::error::classify;
use crate::log::OrLog as _;

/// Time after its last renewal for which an owner counts as active, in milliseconds.
const ACTIVE_MS: u64 = 45_000;

/// Maximum age of an entry, in milliseconds.
const RETENTION_MS: u64 = 7 * 24 * 3_600_000;

/// Interval in which a renewal also extends the life of the hash, in milliseconds.
const EXTEND_EVERY_MS: u64 = 3_600_000;

/// Entry of an installation that uses a keyspace. Times are in milliseconds by the clock of Redis.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Owner {
    /// Namespace and name of its resource.
    pub cluster: String,
    id: String,
    pod: String,
    /// Time of its first entry.
    since: u64,
    /// Time of its last renewal.
    at: u64,
    /// Whether it leaves native schedules alone.
    #[serde(default, skip_serializing_if = "is_default")]
    unguarded: bool,
}

impl Owner {
    fn field(&self) -> String {
        format!("{} {}", self.cluster, self.id)
    }
}

impl fmt::Display for Owner {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "CabloyCluster {} (installation {}, pod {})",
            self.cluster, self.id, self.pod
        )
    }
}

fn key(prefix: &str) -> String {
    format!("{prefix}cabloy-agent:users")
}

/// Returns the time of the server in milliseconds, or `None` if its user may not read it.
pub(crate) async fn server_time(connection: &mut Connection) -> RedisResult<Option<u64>> {
    let time = unless_refused(redis::cmd("TIME").query_async(connection).await)?;
    Ok(time.map(|(seconds, micros): (u64, u64)| seconds * 1_000 + micros / 1_000))
}

fn unless_refused<T>(reply: RedisResult<T>) -> RedisResult<Option<T>> {
    match reply {
        Err(error) if matches!(error.code(), Some("NOPERM" | "ERR")) => {
            let error = classify(&error);
            tracing::debug!(%error, "assumes that a keyspace has no owners");
            Ok(None)
        }
        reply => reply.map(Some),
    }
}

/// Installations that have an entry in a keyspace.
#[derive(Debug, Default)]
pub(crate) struct Owners {
    own: Option<Owner>,
    /// Installations that share the keys on purpose, by `app.sharedWith`.
    partners: Vec<Owner>,
    others: Vec<Owner>,
    /// Time of the server when the entries were read. 0 if they were not.
    now: u64,
}

impl Owners {
    /// Reads the entries. There are none for files without an identity, and for a Redis user who may not read them.
    pub(crate) async fn read(
        connection: &mut Connection,
        prefix: &str,
        file: &AgentFile,
    ) -> RedisResult<Self> {
        if file.installation.is_none() {
            return Ok(Self::default());
        }
        match server_time(connection).await? {
            Some(now) => Self::read_at(connection, prefix, file, now).await,
            None => Ok(Self::default()),
        }
    }

    /// `now` is the [`server_time`].
    async fn read_at(
        connection: &mut Connection,
        prefix: &str,
        file: &AgentFile,
        now: u64,
    ) -> RedisResult<Self> {
        let Some(installation) = &file.installation else {
            return Ok(Self::default());
        };
        let reply: RedisResult<BTreeMap<String, String>> = connection.hgetall(key(prefix)).await;
        let Some(fields) = unless_refused(reply)? else {
            return Ok(Self::default());
        };
        let mut owners = Self {
            now,
            ..Self::default()
        };
        for json in fields.values() {
            let owner = serde_json::from_str::<Owner>(json);
            let Some(owner) = owner.or_log("parse an owner of a keyspace") else {
                continue;
            };
            if owner.id == installation.id && owner.cluster == file.cluster {
                owners.own = Some(owner);
            } else if installation.shared_with.contains(&owner.cluster) {
                owners.partners.push(owner);
            } else {
                owners.others.push(owner);
            }
        }
        Ok(owners)
    }

    fn is_active(&self, owner: &Owner) -> bool {
        owner.at.abs_diff(self.now) < ACTIVE_MS
    }

    /// Returns whether this installation uses the keyspace now.
    pub(crate) fn contains_self(&self) -> bool {
        self.own.as_ref().is_some_and(|own| self.is_active(own))
    }

    /// Returns whether this installation has used the keyspace.
    pub(crate) fn has_contained_self(&self) -> bool {
        self.own.is_some()
    }

    /// Returns whether a partner has used the keyspace.
    pub(crate) fn has_partner(&self) -> bool {
        !self.partners.is_empty()
    }

    /// Returns the other installations that use the keyspace now, except for partners and predecessors.
    pub(crate) fn active(&self) -> impl Iterator<Item = &Owner> {
        self.others
            .iter()
            .filter(|other| self.is_active(other) && !self.is_predecessor(other))
    }

    /// Returns whether `other` is this app before it was installed again: it has our name, and ended before we started.
    fn is_predecessor(&self, other: &Owner) -> bool {
        self.own
            .as_ref()
            .is_some_and(|own| own.cluster == other.cluster && other.at < own.since)
    }

    /// Returns whether an installation was there before this one.
    pub(crate) fn is_older(&self, other: &Owner) -> bool {
        self.own.as_ref().is_none_or(|own| other.since < own.since)
    }

    /// Returns the partner that guards the native schedules for both, because it was there first.
    pub(crate) fn guarding_partner(&self) -> Option<&Owner> {
        self.partners
            .iter()
            .filter(|partner| !partner.unguarded)
            .find(|partner| {
                self.is_active(partner) && self.is_older(partner) && !self.is_predecessor(partner)
            })
    }

    /// Returns any other active installation, even a predecessor. Steps that destroy data use this stricter test, which
    /// leaves out only partners.
    pub(crate) fn any_active(&self) -> Option<&Owner> {
        self.others.iter().find(|other| self.is_active(other))
    }

    /// Returns an installation that may own the data. One that was there first may only be down for a while.
    pub(crate) fn other_owner(&self) -> Option<&Owner> {
        // A move would take the jobs away from the workers of a partner that has not moved yet.
        let partner = self.partners.iter().find(|partner| self.is_active(partner));
        let older = self
            .others
            .iter()
            .find(|other| self.is_older(other) && !self.is_predecessor(other));
        self.any_active().or(partner).or(older)
    }

    /// Renews the entry of this installation, and returns all owners. `None` if Redis does not answer. `now` is the
    /// [`server_time`].
    pub(crate) async fn renew(
        connection: &mut Connection,
        prefix: &str,
        file: &AgentFile,
        pod: &str,
        now: u64,
    ) -> Option<Self> {
        let mut owners = Self::read_at(connection, prefix, file, now)
            .await
            .map_err(|error| classify(&error))
            .or_log("read the owners of a keyspace")?;
        let at = owners.now;
        if at == 0 {
            return None;
        }

        let key = key(prefix);
        let own = Owner {
            cluster: file.cluster.clone(),
            id: file.installation.as_ref()?.id.clone(),
            pod: pod.to_owned(),
            since: owners.own.as_ref().map_or(at, |own| own.since.min(at)),
            at,
            unguarded: file.guard.is_none(),
        };
        let mut update = redis::pipe();
        update.hset(&key, own.field(), serde_json::json!(own).to_string());
        let last_period = owners.own.as_ref().map(|own| own.at / EXTEND_EVERY_MS);
        if last_period != Some(at / EXTEND_EVERY_MS) {
            update.cmd("PEXPIRE").arg(&key).arg(RETENTION_MS);
        }
        for expired in owners
            .others
            .iter()
            .chain(&owners.partners)
            .filter(|other| other.at.abs_diff(at) > RETENTION_MS)
        {
            update.hdel(&key, expired.field());
        }
        update
            .exec_async(connection)
            .await
            .map_err(|error| classify(&error))
            .or_log("mark a keyspace");
        owners.own = Some(own);
        Some(owners)
    }
}
