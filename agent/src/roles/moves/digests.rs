//! Digests of keys, by which a move sees whether the app has changed an original or its copy.
//!
//! A digest has one of two forms. A key with few elements has the digest that `value.lua` computes, and any other key
//! has the sum of the digests of its entries. The form must not depend on the key's memory usage, which differs between
//! servers. So if few but large elements would block a script for too long, the agent computes the digest of
//! `value.lua` itself.

use std::collections::BTreeSet;

use rmp::encode::{self, ByteBuf};
use sha1_smol::Sha1;
use sha2::{Digest as _, Sha256};

use super::Mover;
use crate::roles::transfer::big_keys::{Kind, Reader};
use crate::roles::transfer::server::{Error, OpenServer, script};

/// Returns the digest if the key is small enough for a script. Otherwise returns the number of its elements if that is
/// at most `MAX_ELEMENTS`.
const TRY_DIGEST: &str = "local value = read(KEYS[1])
if value and value[2] then return {digest(value), false} end
local count = value and value[1] ~= 'string' and SIZE[value[1]]
local size = count and redis.call(count, KEYS[1])
return {false, size and size <= MAX_ELEMENTS and size or false}";

impl Mover {
    /// Returns a digest of a key of any size that is the same on all servers, or `None` if there is no such key.
    pub(super) async fn digest(
        &mut self,
        server: &OpenServer,
        key: &[u8],
    ) -> Result<Option<String>, Error> {
        let (digest, few_elements): (Option<String>, Option<u32>) =
            server.query(&script(TRY_DIGEST, &[key])).await?;
        if digest.is_some() {
            return Ok(digest);
        }
        let Some(mut reader) = Reader::open(server, key).await? else {
            return Ok(None);
        };
        let mut digest = Digest::new(reader.kind, few_elements);
        while let Some(piece) = reader.next().await? {
            self.renew_lease().await?;
            let has_pairs = matches!(reader.kind, Kind::Hash | Kind::SortedSet);
            for entry in piece.chunks(if has_pairs { 2 } else { 1 }) {
                digest.add(reader.kind, entry);
            }
        }
        Ok(Some(digest.finish()))
    }

    /// Does [`Self::digest`], and also returns `None` for a key that no move can read.
    pub(super) async fn digest_if_readable(
        &mut self,
        server: &OpenServer,
        key: &[u8],
    ) -> Result<Option<String>, Error> {
        match self.digest(server, key).await {
            Err(error) if error.why_uncopyable().is_some() => Ok(None),
            digest => digest,
        }
    }
}

/// Digest of the entries so far. An entry is an element, or a field with its value.
enum Digest {
    /// Short list, packed as one value.
    List(Sha1),
    /// Short set or hash: the name of its type, and the digests of its packed entries.
    Unordered(&'static str, BTreeSet<String>),
    /// A sum does not depend on the order in which a server scans a set or a hash.
    Sum { sum: u128, position: u64 },
}

impl Digest {
    fn new(kind: Kind, few_elements: Option<u32>) -> Self {
        match (kind, few_elements) {
            (Kind::List, Some(length)) => {
                let mut head = ByteBuf::new();
                _ = encode::write_array_len(&mut head, 2);
                _ = encode::write_str(&mut head, "list");
                _ = encode::write_array_len(&mut head, length);
                Self::List(Sha1::from(head))
            }
            (Kind::Set, Some(_)) => Self::Unordered("set", BTreeSet::new()),
            (Kind::Hash, Some(_)) => Self::Unordered("hash", BTreeSet::new()),
            (Kind::SortedSet, Some(_)) => Self::Unordered("zset", BTreeSet::new()),
            (Kind::String | Kind::Stream | Kind::Dump, Some(_)) | (_, None) => Self::Sum {
                sum: 0,
                position: 0,
            },
        }
    }

    fn add(&mut self, kind: Kind, entry: &[Vec<u8>]) {
        match self {
            Self::List(hash) => hash.update(pack(kind, entry).as_slice()),
            Self::Unordered(_, entries) => {
                entries.insert(Sha1::from(pack(kind, entry)).digest().to_string());
            }
            Self::Sum { sum, position } => {
                *sum = sum.wrapping_add(entry_digest(kind, *position, entry));
                *position += 1;
            }
        }
    }

    fn finish(self) -> String {
        match self {
            Self::List(hash) => hash.digest().to_string(),
            Self::Unordered(name, entries) => {
                let text = name.to_owned() + &String::from_iter(entries);
                Sha1::from(text).digest().to_string()
            }
            Self::Sum { sum, .. } => format!("{sum:032x}"),
        }
    }
}

/// Packs an entry as `cmsgpack` does in a script. A write to memory cannot fail.
fn pack(kind: Kind, entry: &[Vec<u8>]) -> ByteBuf {
    let mut packed = ByteBuf::new();
    for (index, part) in entry.iter().enumerate() {
        if kind == Kind::SortedSet && index == 1 {
            pack_number(&mut packed, score_of(part));
        } else {
            _ = encode::write_str_len(&mut packed, u32::try_from(part.len()).unwrap_or(u32::MAX));
            packed.as_mut_vec().extend_from_slice(part);
        }
    }
    if kind == Kind::Set {
        _ = encode::write_bool(&mut packed, false);
    }
    packed
}

/// Uses the shortest type that has the exact number.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_precision_loss,
    clippy::float_cmp,
    reason = "the comparisons ask whether the cast is exact"
)]
fn pack_number(packed: &mut ByteBuf, number: f64) {
    let (integer, single) = (number as i64, number as f32);
    if integer as f64 == number && integer != i64::MAX {
        _ = encode::write_sint(packed, integer);
    } else if f64::from(single) == number {
        _ = encode::write_f32(packed, single);
    } else {
        _ = encode::write_f64(packed, number);
    }
}

/// Parses a score. Digests use the number, because Redis versions print the same score with different digits.
fn score_of(text: &[u8]) -> f64 {
    String::from_utf8_lossy(text).parse().unwrap_or(f64::NAN)
}

/// Returns the part of an entry in a sum. Only strings, lists and streams have an order.
fn entry_digest(kind: Kind, position: u64, entry: &[Vec<u8>]) -> u128 {
    let mut hash = Sha256::new_with_prefix([kind as u8]);
    match (kind, entry) {
        (Kind::String | Kind::List | Kind::Stream, _) => hash.update(position.to_le_bytes()),
        (Kind::SortedSet, [_, score]) => hash.update(score_of(score).to_le_bytes()),
        (_, [_, value]) => hash.update(Sha256::digest(value)),
        _ => {}
    }
    hash.update(entry.first().map_or(&[][..], Vec::as_slice));
    hash.finalize()
        .into_iter()
        .take(16)
        .fold(0, |number, byte| number << 8 | u128::from(byte))
}
