//! Lists the keys that the app leaves on a server, so that [`super::outdated_keys`] can replace them at a return.
//!
//! The list has the form of the records of a copy, and needs about as much memory as small keys do. A full server is a
//! common reason for a move, so a list that reaches the [`Reserve`] is deleted again.

use super::Mover;
use super::records::{self, BATCH, RecordScan, script_with_records};
use crate::roles::transfer::AGENT_INFIX;
use crate::roles::transfer::keys::Keys;
use crate::roles::transfer::reserve::Reserve;
use crate::roles::transfer::server::{Error, OpenServer, command};

/// Adds keys to the list in the first one. An argument is the digest of a big key. Returns how many keys it has handled,
/// and those that are too big.
const LIST: &str = "local big, spent, count = {}, 0, 0
while count < #KEYS - 1 and spent < BUDGET do
  count = count + 1
  local key = KEYS[count + 1]
  local value = read(key)
  if value and (ARGV[1] or value[2]) then
    spent = spent + cost(value)
    write_record(key, ARGV[1] or digest(value), redis.call('PTTL', key))
  elseif value then
    table.insert(big, key)
  end
end
return {count, big}";

/// Whether a server has the list of its keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Listing {
    Whole,
    Missing,
}

pub(super) fn list_key(prefix: &str) -> String {
    format!("{prefix}{AGENT_INFIX}left")
}

impl Mover {
    /// Lists the keys of a database as they were copied. Another role may stay there, and change them at any moment.
    pub(super) async fn list_copies(
        &mut self,
        from: &OpenServer,
        to: &OpenServer,
    ) -> Result<Listing, Error> {
        let list = list_key("");
        let Some(reserve) = start(from, &list).await? else {
            return Ok(Listing::Missing);
        };
        let mut scan = RecordScan::new(to, self.key("copied"));
        while let Some(copied) = scan.next().await? {
            self.renew_lease().await?;
            records::add(from, &list, copied).await?;
            if reserve.is_reached(from).await? {
                return discard(from, &list).await;
            }
        }
        Ok(Listing::Whole)
    }

    /// Lists the keys of a prefix as they are now.
    pub(super) async fn list_keys(
        &mut self,
        server: &OpenServer,
        prefix: &str,
    ) -> Result<Listing, Error> {
        let list = list_key(prefix);
        let Some(reserve) = start(server, &list).await? else {
            return Ok(Listing::Missing);
        };
        let mut found = Keys::new(server, prefix);
        while let Some(mut keys) = found.next().await? {
            while !keys.is_empty() {
                self.renew_lease().await?;
                let mut batch = vec![list.as_bytes()];
                batch.extend(keys.iter().take(BATCH).map(Vec::as_slice));
                let call = script_with_records(LIST, &batch);
                let (count, big): (usize, Vec<Vec<u8>>) = server.query(&call).await?;
                keys.drain(..count.clamp(1, keys.len()));
                for key in big {
                    // Do not list a key that the agent cannot read. No move has copied such a key, so a return must not
                    // delete it as outdated.
                    if let Some(digest) = self.digest_if_readable(server, &key).await? {
                        let mut call = script_with_records(LIST, &[list.as_bytes(), &key]);
                        server.query::<redis::Value>(call.arg(digest)).await?;
                    }
                }
                if reserve.is_reached(server).await? {
                    return discard(server, &list).await;
                }
            }
        }
        Ok(Listing::Whole)
    }
}

/// Starts a list that expires, and returns the memory that it must leave free. Returns `None` if the server is full.
async fn start(server: &OpenServer, list: &str) -> Result<Option<Reserve>, Error> {
    discard(server, list).await?;
    let reserve = Reserve::of(server).await?;
    if reserve.is_reached(server).await? {
        return Ok(None);
    }
    // Redis deletes an empty hash, but an empty list must differ from a missing list. So add the list's own name as a
    // placeholder, which readers skip like all keys of agents.
    let first = (list.as_bytes().to_vec(), "none 1".to_owned());
    records::add(server, list, vec![first]).await?;
    Ok(Some(reserve))
}

async fn discard(server: &OpenServer, list: &str) -> Result<Listing, Error> {
    server.query::<()>(&command("UNLINK", list)).await?;
    Ok(Listing::Missing)
}
