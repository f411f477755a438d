//! The marker that tells outdated keys of this app from keys of unknown origin.
//!
//! After a revert, the new server has what the app left there, such as the session of a user who has signed out since.
//! Those keys must go. But after a restore from a backup, the keys on the new server may be the only copy. Counting
//! keys cannot tell the two apart, so each prefix has a marker:
//!
//! * On the server that the app uses, the marker is a random ID. It follows the data through each complete copy. A
//!   server that loses its data loses the marker too, and gets another ID.
//! * On a server that the app has left, the marker is that ID and the server's address. A backup or a replica of the
//!   server in use lacks the address.
//! * When the app returns there without a switchover, the server has new keys before any copy. So the marker gets
//!   [`RETURNED`] in place of the address.

use super::AGENT_INFIX;
use super::server::{Error, OpenServer, command, script};

/// Start of the lineage IDs that moves create. The IDs of switchovers start with `data_since`, a time that the operator
/// does not keep for moves.
pub(crate) const OF_MOVE: &str = "move";

const RETURNED: &str = "returned";

/// Returns the lineage ID of the server in use, and creates one if necessary.
///
/// The stored ID is kept only if it starts with `ARGV[1]` or `ARGV[3]`. So a server to which the app has come without a
/// copy gets a new ID: its earlier marker says nothing about the servers that the app has used since.
///
/// `UNLINK` comes first so that this works on a full server: once a script has made a write that needs no memory, Redis
/// also allows its other writes.
const READ_OR_CREATE: &str = "local id = redis.call('GET', KEYS[1])
local start = id and string.match(id, '^(%w+):%x+$')
if start == ARGV[1] or start == ARGV[3] then return id end
id = ARGV[1] .. ':' .. ARGV[2]
redis.call('UNLINK', KEYS[1]) redis.call('SET', KEYS[1], id) return id";

const REPLACE: &str = "redis.call('UNLINK', KEYS[1]) redis.call('SET', KEYS[1], ARGV[1])";

/// Marker of one prefix on one server.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct LineageMarker {
    pub id: String,
    pub presence: Presence,
}

/// Where the app is, as a marker says it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Presence {
    InUse,
    Left,
    Returned,
    /// The server is a backup of one that the app has left, or has another address now.
    Unknown,
}

impl LineageMarker {
    pub(crate) fn key(prefix: &str) -> String {
        format!("{prefix}{AGENT_INFIX}lineage")
    }

    pub(crate) async fn read(server: &OpenServer, prefix: &str) -> Result<Option<Self>, Error> {
        let read = command("GET", Self::key(prefix));
        let text: Option<String> = server.query_if_allowed(&read).await?.flatten();
        Ok(text.map(|text| {
            let (id, presence) = match text.split_once(' ') {
                None => (text.as_str(), Presence::InUse),
                Some((id, RETURNED)) => (id, Presence::Returned),
                Some((id, address)) if address == server.address() => (id, Presence::Left),
                Some((id, _)) => (id, Presence::Unknown),
            };
            Self {
                id: id.to_owned(),
                presence,
            }
        }))
    }

    /// Returns the ID of the marker if it has this presence.
    pub(crate) async fn id_if(
        server: &OpenServer,
        prefix: &str,
        presence: Presence,
    ) -> Result<Option<String>, Error> {
        let marker = Self::read(server, prefix).await?;
        let marker = marker.filter(|marker| marker.presence == presence);
        Ok(marker.map(|marker| marker.id))
    }

    /// Returns the ID of the server in use. A new one begins with `start`.
    pub(crate) async fn read_or_create(
        server: &OpenServer,
        prefix: &str,
        start: &str,
    ) -> Result<String, Error> {
        let mut read = script(READ_OR_CREATE, &[Self::key(prefix)]);
        read.arg(start);
        read.arg(uuid::Uuid::new_v4().simple().to_string());
        server.query(read.arg(OF_MOVE)).await
    }

    pub(crate) async fn mark_as_in_use(
        server: &OpenServer,
        prefix: &str,
        id: &str,
    ) -> Result<(), Error> {
        replace(server, prefix, id).await
    }

    pub(crate) async fn mark_as_left(
        server: &OpenServer,
        prefix: &str,
        id: &str,
    ) -> Result<(), Error> {
        replace(server, prefix, &format!("{id} {}", server.address())).await
    }

    /// Records that the app uses a server again, if it is marked as left.
    pub(crate) async fn mark_as_returned(server: &OpenServer, prefix: &str) -> Result<(), Error> {
        match Self::id_if(server, prefix, Presence::Left).await? {
            Some(id) => replace(server, prefix, &format!("{id} {RETURNED}")).await,
            None => Ok(()),
        }
    }
}

async fn replace(server: &OpenServer, prefix: &str, text: &str) -> Result<(), Error> {
    let mut write = script(REPLACE, &[LineageMarker::key(prefix)]);
    server.query(write.arg(text)).await
}
