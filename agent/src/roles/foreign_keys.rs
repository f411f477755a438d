//! Finds keys on a new server that are not provably this installation's, so that no copy overwrites them.
//!
//! All environments of an app have the same prefixes, and an environment without a resource has no entry among the
//! [`Owners`]. So keys count as ours only if the server also has one of our markers. A replica, a backup and a former
//! server of the app have such a marker.
//!
//! New pods write keys and markers to the new server too, and nothing distinguishes those from keys that were there
//! before. So the first agent that examines a prefix stores its finding on that server, as [`PriorKeys`]. All later
//! checks use the stored finding.

use std::time::Duration;

use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::redis_edit::{ConnectionCheck, IncomingKeys};
use cabloy_model::role_contents::RoleContents;
use cabloy_model::role_move::RoleMove;
use cabloy_model::switchover::Switchover;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::transfer::keys::{has_prefix, is_agents, printable};
use super::transfer::lineage_marker::LineageMarker;
use super::transfer::server::{Error, OpenServer, command, read_owners};
use super::transfer::{AGENT_INFIX, RETENTION, millis};
use crate::bullmq::scan::{Scan, escape};
use crate::config::files::LoadedConfig;
use crate::log::OrLog as _;

/// Time to live of the [`PriorKeys`] that the test of an edit stores. It is short, because the user may revert the
/// edit, and another environment may then start to use the server.
const PREVIEW_RETENTION: Duration = Duration::from_mins(30);

/// What a prefix had before the app arrived.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum PriorKeys {
    /// No key.
    Empty,
    /// Keys with our marker or a partner's, or keys that a person has confirmed.
    Own,
    /// Other keys, such as `key`. `id` is random, so only a replica or a backup has the same id.
    Foreign { key: String, id: String },
}

/// Prefixes that an edit brings to one database.
pub(super) struct Arrival<'a> {
    file: &'a AgentFile,
    prefixes: Vec<String>,
    /// Prefixes of the app's other data. Their keys do not count.
    other_prefixes: &'a [String],
    /// All prefixes that the edit brings to this database. Only some prefixes get a marker, so a marker under any of
    /// them proves that the keys of all are ours.
    marked: Vec<String>,
}

impl<'a> Arrival<'a> {
    pub(super) fn of_test(
        entry: &ConnectionCheck,
        keys: &'a IncomingKeys,
        file: &'a AgentFile,
    ) -> Self {
        let server = entry.connection.client.server();
        let marked = file
            .unverified
            .iter()
            .filter(|other| other.connection.client.server() == server)
            .flat_map(|other| &other.incoming)
            .map(|incoming| incoming.prefix.clone());
        Self {
            file,
            prefixes: vec![keys.prefix.clone()],
            other_prefixes: &keys.other_prefixes,
            marked: marked.collect(),
        }
    }

    pub(super) fn of_move(open: &'a RoleMove, file: &'a AgentFile) -> Self {
        Self {
            file,
            prefixes: open.prefixes(),
            other_prefixes: &open.other_prefixes,
            marked: prefixes_coming_to(&open.to.server(), file),
        }
    }

    /// `copied` may add prefixes that only the app's processes know.
    pub(super) fn of_switchover(open: &Switchover, copied: &[String], file: &'a AgentFile) -> Self {
        let is_known = |prefix: &&String| {
            let mut clients = open.clients.iter();
            clients.any(|client| client.copied.as_ref() == Some(prefix))
        };
        let mut prefixes = prefixes_of(open, file);
        prefixes.extend(copied.iter().filter(|prefix| !is_known(prefix)).cloned());
        Self {
            file,
            prefixes,
            other_prefixes: &[],
            marked: prefixes_coming_to(&open.to.server, file),
        }
    }

    /// Returns the arrivals of all open moves and switchovers at the database with this address.
    pub(super) fn all_at(address: &str, loaded: &'a LoadedConfig) -> Vec<Self> {
        let LoadedConfig {
            file, app_redis, ..
        } = loaded;
        let mut arrivals = Vec::new();
        for open in &file.moves {
            let server = app_redis.server(&open.to, &open.role);
            if server.is_ok_and(|server| server.address() == address) {
                arrivals.push(Self::of_move(open, file));
            }
        }
        for open in &file.switchovers.open {
            let server = app_redis.server_at(&open.to);
            if server.is_ok_and(|server| server.address() == address) {
                arrivals.push(Self::of_switchover(open, &[], file));
            }
        }
        arrivals
    }

    /// Stores the [`PriorKeys`] of each prefix that lacks them. Returns an example of a foreign key, if any prefix has
    /// one.
    pub(super) async fn record(&self, to: &OpenServer) -> Result<Option<String>, Error> {
        let mut foreign = None;
        for prefix in &self.prefixes {
            let prior_keys = match self.stored(to, prefix).await? {
                Some(stored) => Some(stored),
                None => match self.examine(to, prefix).await? {
                    Some(found) => self.store_first(to, prefix, &found).await?.or(Some(found)),
                    None => None,
                },
            };
            match prior_keys {
                Some(PriorKeys::Foreign { key, .. }) => _ = foreign.get_or_insert(key),
                Some(PriorKeys::Empty | PriorKeys::Own) => {
                    self.retain(to, prefix, RETENTION).await?;
                }
                None => {}
            }
        }
        Ok(foreign)
    }

    /// Works like [`Self::record`], for the test of an edit that no pod has yet. It writes nothing to a server that has
    /// foreign keys.
    pub(super) async fn preview(&self, to: &OpenServer) -> Result<Option<String>, Error> {
        let mut new = Vec::new();
        for prefix in &self.prefixes {
            match self.stored(to, prefix).await? {
                Some(PriorKeys::Foreign { key, .. }) => return Ok(Some(key)),
                Some(PriorKeys::Empty | PriorKeys::Own) => {}
                None => match self.examine(to, prefix).await? {
                    Some(PriorKeys::Foreign { key, .. }) => return Ok(Some(key)),
                    Some(found) => new.push((prefix, found)),
                    None => {}
                },
            }
        }
        for (prefix, found) in new {
            if self.store_first(to, prefix, &found).await? == Some(PriorKeys::Empty) {
                self.retain(to, prefix, PREVIEW_RETENTION).await?;
            }
        }
        Ok(None)
    }

    /// Returns why a mover must not write to the new server without a confirmation.
    pub(super) async fn objection(
        &self,
        from: &OpenServer,
        to: &OpenServer,
    ) -> Result<Option<String>, Error> {
        let Some(key) = self.record(to).await? else {
            return Ok(None);
        };
        if self.is_related(from, to).await? {
            self.accept(to).await?;
            return Ok(None);
        }
        Ok(Some(format!(
            "{} {}",
            to.address(),
            describe(&key).as_str()
        )))
    }

    /// Returns whether the keys on the new server are related to ours: an installation in `app.sharedWith` uses them,
    /// or both servers have the same [`PriorKeys`] or lineage ID, as a replica or a backup does.
    pub(super) async fn is_related(
        &self,
        from: &OpenServer,
        to: &OpenServer,
    ) -> Result<bool, Error> {
        for prefix in self.prefixes.iter().chain(&self.marked) {
            if read_owners(to, prefix, self.file).await?.has_partner() {
                return Ok(true);
            }
            // The old server can have a `Foreign` finding too: the app may have moved there in spite of foreign keys,
            // because its previous server was dead. If the new server has the same finding, it is a replica or a backup
            // of the old one.
            let prior_keys = self.stored(to, prefix).await?;
            if matches!(prior_keys, Some(PriorKeys::Foreign { .. }))
                && prior_keys == self.stored(from, prefix).await?
            {
                return Ok(true);
            }
            // Our entry among the owners expires. The lineage marker does not, so it also identifies an old backup.
            let Some(found) = LineageMarker::read(to, prefix).await? else {
                continue;
            };
            let own = LineageMarker::read(from, prefix).await?;
            if own.is_some_and(|own| own.id == found.id) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Takes the keys on the new server as ours from now on.
    pub(super) async fn accept(&self, to: &OpenServer) -> Result<(), Error> {
        for prefix in &self.prefixes {
            if let Some(PriorKeys::Foreign { .. }) = self.stored(to, prefix).await?
                && let Some(write) = self.write(prefix, &PriorKeys::Own)
            {
                to.query::<()>(&write).await?;
            }
        }
        Ok(())
    }

    /// Records the keys on the old server as ours, so that a revert does not take them for foreign keys, even if no
    /// leader has written a marker there. An earlier finding, such as `Foreign`, stays.
    pub(super) async fn allow_return(&self, from: &OpenServer) {
        for prefix in &self.prefixes {
            let stored = self.store_first(from, prefix, &PriorKeys::Own).await;
            stored.or_log("mark the keys on the old server as ours");
        }
    }

    /// Searches the new server for keys under `prefix`. Returns `None` if the agent's file names no installation, or if
    /// the Redis user may not scan. Without that permission, no move can overwrite a key either.
    async fn examine(&self, to: &OpenServer, prefix: &str) -> Result<Option<PriorKeys>, Error> {
        if self.file.installation.is_none() {
            return Ok(None);
        }
        if self.has_marker(to).await? {
            return Ok(Some(PriorKeys::Own));
        }
        let pattern = escape(prefix) + "*";
        let mut scan = Scan::default();
        loop {
            let page = scan.next_bytes(&mut to.connection.clone(), &pattern).await;
            let Some((keys, is_last)) = to.unless_denied(page)? else {
                return Ok(None);
            };
            let is_foreign =
                |key: &&Vec<u8>| !is_agents(key) && !has_prefix(key, self.other_prefixes);
            if let Some(key) = keys.iter().find(is_foreign) {
                return Ok(Some(PriorKeys::Foreign {
                    key: example(key, prefix),
                    id: uuid::Uuid::new_v4().simple().to_string(),
                }));
            }
            if is_last {
                return Ok(Some(PriorKeys::Empty));
            }
        }
    }

    async fn has_marker(&self, to: &OpenServer) -> Result<bool, Error> {
        for prefix in self.prefixes.iter().chain(&self.marked) {
            let owners = read_owners(to, prefix, self.file).await?;
            if !owners.has_contained_self() && !owners.has_partner() {
                continue;
            }
            // If the stored finding is `Empty` or `Foreign`, the new pods have added this owner entry since. It then
            // proves nothing about the keys that were there before.
            if matches!(self.stored(to, prefix).await?, None | Some(PriorKeys::Own)) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn stored(&self, to: &OpenServer, prefix: &str) -> Result<Option<PriorKeys>, Error> {
        let Some(key) = self.key(prefix) else {
            return Ok(None);
        };
        let text: Option<String> = to.query_if_allowed(&command("GET", key)).await?.flatten();
        Ok(text.and_then(|text| {
            serde_json::from_str(&text).or_log("parse the prior keys of a prefix")
        }))
    }

    /// Stores the finding unless another agent has stored one first. Returns the finding that the server has now.
    async fn store_first(
        &self,
        to: &OpenServer,
        prefix: &str,
        prior_keys: &PriorKeys,
    ) -> Result<Option<PriorKeys>, Error> {
        if let Some(mut write) = self.write(prefix, prior_keys) {
            tracing::debug!(prefix, ?prior_keys, "has examined a prefix on a new server");
            to.query_if_allowed::<()>(write.arg("NX")).await?;
        }
        self.stored(to, prefix).await
    }

    async fn retain(&self, to: &OpenServer, prefix: &str, time: Duration) -> Result<(), Error> {
        if let Some(key) = self.key(prefix) {
            to.query_if_allowed::<()>(command("PEXPIRE", key).arg(millis(time)))
                .await?;
        }
        Ok(())
    }

    fn write(&self, prefix: &str, prior_keys: &PriorKeys) -> Option<redis::Cmd> {
        let mut write = command("SET", self.key(prefix)?);
        write.arg(json!(prior_keys).to_string());
        // A `Foreign` finding never expires, because the move may wait for the user's confirmation for any length of
        // time.
        if !matches!(prior_keys, PriorKeys::Foreign { .. }) {
            write.arg("PX").arg(millis(RETENTION));
        }
        Some(write)
    }

    fn key(&self, prefix: &str) -> Option<String> {
        let id = &self.file.installation.as_ref()?.id;
        Some(format!("{prefix}{AGENT_INFIX}arrival:{id}"))
    }
}

/// Names a key for a message. In a whole database it may be a session, whose name is a secret.
fn example(key: &[u8], prefix: &str) -> String {
    match key.iter().position(|byte| *byte == b':') {
        _ if !prefix.is_empty() => printable(key),
        Some(colon) => printable(&key[..=colon]) + "*",
        None => "one without a prefix".to_owned(),
    }
}

/// Describes foreign keys, as the rest of a sentence about their server.
pub(super) fn describe(key: &str) -> Message {
    message![
        "has keys without this app's marker, such as ",
        Message::quote(key),
        ", which may belong to another environment"
    ]
}

/// Returns the prefixes that a switchover copies or empties, except those of locks. Vona keeps the locks of all
/// environments in database 0, and locks expire soon, so they are no sign of another environment's data.
fn prefixes_of(open: &Switchover, file: &AgentFile) -> Vec<String> {
    open.clients
        .iter()
        .filter(|client| client.contents(file.app.framework) != RoleContents::Locks)
        .flat_map(|client| client.copied.iter().chain(&client.emptied))
        .cloned()
        .collect()
}

fn prefixes_coming_to(server: &str, file: &AgentFile) -> Vec<String> {
    let moved = file
        .moves
        .iter()
        .filter(|open| open.to.server() == server)
        .flat_map(RoleMove::prefixes);
    let switched = file
        .switchovers
        .open
        .iter()
        .filter(|open| open.to.server == server)
        .flat_map(|open| prefixes_of(open, file));
    moved.chain(switched).collect()
}
