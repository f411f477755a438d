//! Replaces or deletes the keys that the app has left on a server, when it returns there without a switchover.
//!
//! New pods use that server during the copy, so a key is outdated only while it has the value that the app left. The
//! list of [`super::left_keys`] says which value that was. If the [`LineageMarker`]s agree, the move treats the listed
//! keys as copies that it has made itself. It then updates or deletes them with their originals, like all copies.
//!
//! A generic app may ignore an edit, and keep working on the old server. So its keys are listed when it leaves. A
//! framework always follows an edit, often by a switchover, so its keys are listed when it returns.
//!
//! Roles without a prefix can share a database. If one of them moves, the copy takes the keys of all, so each server
//! then has outdated keys of the role on the other server. The list also serves when an edit puts those roles into one
//! database again. But the user may have deleted such leftovers by hand. So a key that is missing on one server is
//! deleted on the other only if it has a time to live. If a key without one is missing, the edit fails its test.
//!
//! If nothing shows whether a key is outdated, the key stays, and only a person can end the move.

use cabloy_model::enums::Framework;
use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::{message, message::Message};

use super::Mover;
use super::left_keys::{Listing, list_key};
use super::records::{RecordScan, Records};
use crate::roles::transfer::keys::{Keys, has_prefix, printable};
use crate::roles::transfer::lineage_marker::{LineageMarker, OF_MOVE, Presence};
use crate::roles::transfer::queue_keys::has_other_keys;
use crate::roles::transfer::server::{Error, OpenServer, command, read_owners, script};
use crate::roles::transfer::{RETENTION, millis};

/// Records listed keys as copies, unless they have a record.
///
/// If the role has a database of its own, a listed key that no longer exists gets no record. With a record, it would
/// count as deleted by the app, and never be copied. `ARGV[2]` is 1 if the database is shared.
const RECORD_AS_COPIES: &str = "for i = 3, #ARGV, 2 do
  if ARGV[2] == '1' or redis.call('EXISTS', ARGV[i]) == 1 then
    redis.call('HSETNX', KEYS[1], ARGV[i], ARGV[i + 1])
  end
end
redis.call('PEXPIRE', KEYS[1], ARGV[1])";

/// List of keys that a copy may meet on one of its servers.
struct KnownList<'a> {
    /// Server that the app has left before, and that may have the list.
    left: &'a OpenServer,
    other: &'a OpenServer,
    /// Whether each server has keys of a role that uses the other one.
    is_shared: bool,
}

impl<'a> KnownList<'a> {
    fn all(
        (from, to): (&'a OpenServer, &'a OpenServer),
        prefix: &str,
        other_prefixes: &[String],
    ) -> Vec<Self> {
        let mut lists = vec![Self {
            left: to,
            other: from,
            is_shared: other_prefixes.iter().any(String::is_empty),
        }];
        if prefix.is_empty() {
            // Another role may have taken a copy of this database to the new server before.
            lists.push(Self {
                left: from,
                other: to,
                is_shared: true,
            });
        }
        lists
    }
}

impl Mover {
    /// If the app has left the new server earlier, lists the keys that it left there, and marks the server as returned
    /// to.
    ///
    /// This must not wait for the old server, because each key that a new pod writes before the list is made counts as
    /// outdated.
    pub(super) async fn note_return(&mut self, to: &OpenServer) -> Result<(), Error> {
        let loaded = self.loaded()?;
        for prefix in self.spec.copied_prefixes() {
            let left = LineageMarker::id_if(to, &prefix, Presence::Left).await?;
            if left.is_none() {
                continue;
            }
            let owners = read_owners(to, &prefix, &loaded.file).await?;
            if owners.other_owner().is_some() {
                tracing::debug!(
                    prefix,
                    "keeps the keys, because another installation uses them"
                );
                to.query::<()>(&command("UNLINK", list_key(&prefix)))
                    .await?;
            } else if self.list_on_return(to, &prefix).await? == Listing::Missing {
                self.note_missing_list(to, &prefix).await?;
            }
            LineageMarker::mark_as_returned(to, &prefix).await?;
        }
        Ok(())
    }

    async fn list_on_return(&mut self, to: &OpenServer, prefix: &str) -> Result<Listing, Error> {
        if !may_ignore_edit(&self.loaded()?.file) {
            self.list_keys(to, prefix).await
        } else if to.query(&command("EXISTS", list_key(prefix))).await? {
            Ok(Listing::Whole)
        } else if self.spec.is_followed && !self.spec.copies_database() {
            // The list has expired, or the server had no room for it. But the app's manifests follow the edits, so the
            // app has not used this server since it left. List the keys now, as for a framework.
            self.list_keys(to, prefix).await
        } else {
            Ok(Listing::Missing)
        }
    }

    /// Keeps the move open if the new server has keys, which may then be outdated.
    async fn note_missing_list(&self, to: &OpenServer, prefix: &str) -> Result<(), Error> {
        let has_keys = if prefix.is_empty() {
            has_other_keys(to, &self.skipped_prefixes()).await?
        } else {
            Keys::new(to, prefix).next().await?.is_some()
        };
        if has_keys {
            let reason = format!(
                "{} still has keys from an earlier move, and their list has expired or had no \
                 room, so those that the app has changed or deleted since are outdated there",
                to.address()
            );
            self.note_outdated_keys(to, &reason).await?;
        }
        Ok(())
    }

    async fn note_outdated_keys(&self, to: &OpenServer, reason: &str) -> Result<(), Error> {
        let note = (self.key("outdated"), reason, "PX", millis(RETENTION));
        to.query(&command("SET", note)).await
    }

    /// Returns why the new server may have keys that the app has deleted or changed elsewhere.
    pub(super) async fn why_outdated(&self, to: &OpenServer) -> Result<Option<String>, Error> {
        let reason: Option<String> = to.query(&command("GET", self.key("outdated"))).await?;
        Ok(reason.map(|reason| format!("the copy cannot be exact, because {reason}")))
    }

    /// Marks the old server as returned to, if its marker still says that the app has left it. Otherwise a revert would
    /// take its present keys for outdated ones.
    ///
    /// The marker can say so in two cases. The app has come back to that server with `move: None`. Or another role has
    /// left the same database, and has taken a copy of this role's keys along.
    pub(super) async fn note_use(&self, from: &OpenServer, to: &OpenServer) -> Result<(), Error> {
        for prefix in self.spec.copied_prefixes() {
            if self.spec.copies_database()
                && are_related((from, Presence::Left), to, &prefix).await?
                && !from
                    .query::<bool>(&command("EXISTS", list_key(&prefix)))
                    .await?
            {
                self.note_missing_list(to, &prefix).await?;
            }
            LineageMarker::mark_as_returned(from, &prefix).await?;
        }
        Ok(())
    }

    /// Records the keys that the app has left on a server as copies, so that the move updates or deletes them. It does
    /// so only if the lineage markers show that the other server has had all data since. Returns whether it has used a
    /// list.
    pub(super) async fn record_outdated_keys(
        &mut self,
        from: &OpenServer,
        to: &OpenServer,
    ) -> Result<bool, Error> {
        let mut has_outdated_keys = false;
        for prefix in self.spec.copied_prefixes() {
            let key = list_key(&prefix);
            for list in KnownList::all((from, to), &prefix, &self.spec.other_prefixes) {
                if !list.left.query::<bool>(&command("EXISTS", &key)).await? {
                    continue;
                }
                // While an earlier copy still fills the old server, the lineage is on the source of that copy.
                let origin = self.origin_of(list.other).await?;
                if are_related((list.left, Presence::Returned), &origin, &prefix).await? {
                    tracing::info!(prefix, "replaces the keys that the app has left");
                    let scan = RecordScan::new(list.left, key.clone());
                    self.record_as_copies(scan, (from, to), list.is_shared)
                        .await?;
                    has_outdated_keys = true;
                }
                list.left.query::<()>(&command("UNLINK", &key)).await?;
            }
        }
        Ok(has_outdated_keys)
    }

    /// Returns the server from which open moves bring the role's keys to the old one, or else `server` itself.
    async fn origin_of(&self, server: &OpenServer) -> Result<OpenServer, Error> {
        let loaded = self.loaded()?;
        let mut earlier = loaded.file.moves.clone();
        earlier.retain(|open| open.role == self.spec.role && open.data == self.spec.data);
        let mut first = None;
        let mut source = self.spec.from.server();
        while let Some(at) = earlier.iter().position(|open| open.to.server() == source) {
            let open = earlier.swap_remove(at);
            source = open.from.server();
            first = Some(open.from);
        }
        match first {
            Some(first) if server.address() == self.server(&self.spec.from)?.address() => {
                self.connect(&first).await
            }
            Some(_) | None => Ok(server.clone()),
        }
    }

    async fn record_as_copies(
        &mut self,
        mut list: RecordScan<'_>,
        (from, to): (&OpenServer, &OpenServer),
        is_shared: bool,
    ) -> Result<(), Error> {
        while let Some(mut listed) = list.next().await? {
            self.renew_lease().await?;
            drop_other_prefixes(&mut listed, &self.spec.other_prefixes);
            if is_shared {
                let deleted = deleted_on_one_server((from, to), &listed).await?;
                if let Some(key) = deleted.first() {
                    self.note_outdated_keys(to, &describe_deleted(key)).await?;
                }
                // Change the record to say that the key has expired. A changed original can then still replace its
                // copy, but the move deletes the key on neither server.
                for (_, record) in listed.iter_mut().filter(|(key, _)| deleted.contains(key)) {
                    record.replace_range(record.len() - 1.., "1");
                }
            }
            let mut call = script(RECORD_AS_COPIES, &[self.key("copied")]);
            to.query::<()>(call.arg(millis(RETENTION)).arg(is_shared).arg(listed))
                .await?;
        }
        Ok(())
    }

    /// Passes the lineage on to the new server, and marks the old one as left. Call it only after a complete copy.
    pub(super) async fn leave(&mut self, from: &OpenServer, to: &OpenServer) -> Result<(), Error> {
        let loaded = self.loaded()?;
        for prefix in self.spec.copied_prefixes() {
            let id = LineageMarker::read_or_create(from, &prefix, OF_MOVE).await?;
            LineageMarker::mark_as_in_use(to, &prefix, &id).await?;
            let listing = if self.spec.copies_database() {
                self.list_copies(from, to).await?
            } else if may_ignore_edit(&loaded.file) {
                self.list_keys(from, &prefix).await?
            } else {
                Listing::Whole
            };
            if listing == Listing::Missing {
                self.warn(Some(format!(
                    "{} has no room for the list of the keys that stay there: delete those keys \
                     before the role returns to it",
                    from.address()
                )));
            }
            LineageMarker::mark_as_left(from, &prefix, &id).await?;
        }
        Ok(())
    }
}

/// For the test of an edit that leads a role without a prefix to a database that the app has used before: returns the
/// cause and the advice if deleted keys could come back.
pub(crate) async fn objection_to_return(
    servers @ (_, to): (&OpenServer, &OpenServer),
    other_prefixes: &[String],
    file: &AgentFile,
) -> Result<Option<Message>, Error> {
    for list in KnownList::all(servers, "", other_prefixes) {
        if !are_related((list.left, Presence::Left), list.other, "").await? {
            continue;
        }
        let has_list: bool = list.left.query(&command("EXISTS", list_key(""))).await?;
        if !has_list && may_ignore_edit(file) {
            if has_other_keys(to, &without_empty(other_prefixes)).await? {
                return Ok(Some(message![
                    "deleted keys can come back, because it still has keys from an earlier move, \
                     and their list has expired or had no room; give the role an empty database, \
                     or delete those keys if no other role uses them"
                ]));
            }
        } else if list.is_shared
            && let Some(key) = first_deleted(&list, other_prefixes).await?
        {
            return Ok(Some(message![
                describe_deleted(&key),
                "; give the role a database of its own, or delete such keys on both servers"
            ]));
        }
    }
    Ok(None)
}

/// Returns a listed key without a time to live that only one of the servers still has.
async fn first_deleted(
    list: &KnownList<'_>,
    other_prefixes: &[String],
) -> Result<Option<Vec<u8>>, Error> {
    let mut scan = RecordScan::new(list.left, list_key(""));
    while let Some(mut listed) = scan.next().await? {
        drop_other_prefixes(&mut listed, other_prefixes);
        let deleted = deleted_on_one_server((list.left, list.other), &listed).await?;
        if let Some(key) = deleted.into_iter().next() {
            return Ok(Some(key));
        }
    }
    Ok(None)
}

/// Leaves out the empty prefix of another role, which would match each key.
fn without_empty(prefixes: &[String]) -> Vec<String> {
    let mut prefixes = prefixes.to_vec();
    prefixes.retain(|prefix| !prefix.is_empty());
    prefixes
}

fn drop_other_prefixes(listed: &mut Records, other_prefixes: &[String]) {
    // The keys of another role without a prefix stay listed. That is safe, because the move never replaces a key that
    // has changed since it was listed.
    let others = without_empty(other_prefixes);
    listed.retain(|(key, _)| !has_prefix(key, &others));
}

/// Returns the listed keys without a time to live that only one of the servers still has.
async fn deleted_on_one_server(
    (one, other): (&OpenServer, &OpenServer),
    listed: &Records,
) -> Result<Vec<Vec<u8>>, Error> {
    let lasting = listed.iter().filter(|(_, record)| record.ends_with(" 0"));
    let keys: Vec<_> = lasting.map(|(key, _)| key).collect();
    if keys.is_empty() {
        return Ok(Vec::new());
    }
    let mut exist = redis::pipe();
    for key in &keys {
        exist.exists(key);
    }
    let on_one: Vec<bool> = one.query_all(&exist).await?;
    let on_other: Vec<bool> = other.query_all(&exist).await?;
    let differing = (0..keys.len()).filter(|index| on_one.get(*index) != on_other.get(*index));
    Ok(differing.map(|index| keys[index].clone()).collect())
}

fn describe_deleted(key: &[u8]) -> Message {
    message![
        "deleted keys can come back, because the two databases have each other's keys from an \
         earlier copy"
    ]
    .quoting(&printable(key))
}

/// Returns whether `other` has had all data of `left` since the app has left that server.
async fn are_related(
    (left, presence): (&OpenServer, Presence),
    other: &OpenServer,
    prefix: &str,
) -> Result<bool, Error> {
    let id = LineageMarker::id_if(left, prefix, presence).await?;
    Ok(id.is_some() && id == LineageMarker::id_if(other, prefix, Presence::InUse).await?)
}

fn may_ignore_edit(file: &AgentFile) -> bool {
    file.app.framework == Framework::Generic
}
