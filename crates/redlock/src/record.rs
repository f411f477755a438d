//! Records of runs, and how copies from several nodes are merged (PROTOCOL 2, 4).
//!
//! A write may reach only some nodes, so their copies of a record can differ. A merge must find the newest attempt and
//! lose no result. This module also encodes a record as the nodes store it.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io::Write as _;
use std::sync::Arc;

use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::former;
use crate::rule::{Rule, Rules};

/// Number of bytes that are enough for most records. Growing a buffer takes longer than writing the JSON into it.
const USUAL_SIZE: usize = 768;

/// Data of the engine as JSON text. This crate does not read it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Data(Box<str>);

impl Data {
    /// Converts a value to JSON.
    #[must_use]
    pub fn new(value: &impl Serialize) -> Self {
        let mut json = Vec::with_capacity(USUAL_SIZE);
        // Serializing fails only for a map whose keys are not strings, and records contain no such map.
        let written = serde_json::to_writer(&mut json, value).ok();
        let text = written.and_then(|()| str::from_utf8(&json).ok());
        Self(text.unwrap_or("null").into())
    }

    /// Parses the JSON.
    ///
    /// # Errors
    /// Fails if the data is not a `T`.
    pub fn parse<T: DeserializeOwned>(&self) -> serde_json::Result<T> {
        serde_json::from_str(&self.0)
    }
}

impl From<Value> for Data {
    fn from(value: Value) -> Self {
        Self::new(&value)
    }
}

/// Everything that the nodes know about a run: its current attempt and all results.
///
/// Writes are ordered by `(token, seq)`. A new leader rewrites all records with its own token. So the token belongs to
/// the last writer, not to the leader that started the run.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Record {
    /// Id of the run. Each run has one record.
    pub id: String,
    /// Number of the current attempt, from 1.
    pub attempt: u32,
    /// Token of the last writer.
    pub token: u64,
    /// Sequence number of the last write within that term.
    pub seq: u64,
    /// Name of the current attempt. Its result is recorded under this name, even if another agent leads by then.
    pub nonce: String,
    /// Data of the engine.
    pub data: Data,
    /// Results of the current and earlier attempts. They are never removed (PROTOCOL 4).
    pub results: Vec<RunResult>,
}

/// Result of an attempt.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct RunResult {
    /// Name of the attempt.
    pub nonce: String,
    /// Whether the run is done, so that no other attempt may start (PROTOCOL 5). It is `false` if the attempt failed
    /// and can be retried.
    pub done: bool,
    /// Data of the engine.
    pub data: Data,
}

impl Record {
    /// Returns the result of the attempt `nonce`.
    #[must_use]
    pub fn result(&self, nonce: &str) -> Option<&RunResult> {
        self.results.iter().find(|result| result.nonce == nonce)
    }

    /// Returns a result that forbids the attempt `nonce` to start (PROTOCOL 5).
    #[must_use]
    pub fn done_by_other(&self, nonce: &str) -> Option<&RunResult> {
        self.results
            .iter()
            .find(|result| result.done && result.nonce != nonce)
    }

    /// Adds a result. An attempt keeps its first result, but "done" replaces "not done" (PROTOCOL 4): one agent may
    /// abandon an attempt that another agent then sees succeed.
    pub fn add_result(&mut self, result: RunResult) {
        match self
            .results
            .binary_search_by(|known| known.nonce.cmp(&result.nonce))
        {
            Ok(at) if result.done && !self.results[at].done => self.results[at] = result,
            Ok(_) => {}
            Err(at) => self.results.insert(at, result),
        }
    }

    /// Merges two copies: the attempt with the highest `(token, seq)`, and the union of the results (PROTOCOL 4).
    #[must_use]
    pub fn merge(mut self, mut other: Self) -> Self {
        if (other.token, other.seq) > (self.token, self.seq) {
            std::mem::swap(&mut self, &mut other);
        }

        for result in other.results {
            self.add_result(result);
        }
        self
    }
}

/// Id of the record that closes a ledger. Its data is the epoch of the set of nodes where the ledger continues.
pub const NEXT: &str = "next";

/// Id of the record in which agents name the last term when they offer their copies (PROTOCOL 8).
pub const LAST_TERM: &str = "last-term";

/// What an agent's copy has of the last term that it knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TermCopy {
    /// The agent has followed, and has only its own attempts.
    Partial,
    /// The agent has led, and has all records.
    Whole,
}

impl Record {
    /// Returns the record [`LAST_TERM`]. A merge keeps that of the newest term, and its leader's before the others.
    #[must_use]
    pub fn last_term(token: u64, copy: TermCopy) -> Self {
        // No other write reaches these numbers, so this record wins over a stored copy that was seeded like any other.
        let seq = match copy {
            TermCopy::Partial => u32::MAX - 1,
            TermCopy::Whole => u32::MAX,
        };
        Self {
            id: LAST_TERM.to_owned(),
            attempt: 0,
            token,
            seq: seq.into(),
            nonce: LAST_TERM.to_owned(),
            data: Data::new(&token),
            results: Vec::new(),
        }
    }
}

/// Records by id.
pub type Records = BTreeMap<String, Arc<Record>>;

/// Merges the records of one more node into `all`.
pub fn merge_into(all: &mut Records, records: impl IntoIterator<Item = Record>, rules: Rules) {
    for record in records {
        match all.get_mut(&record.id) {
            Some(known) if !rules.enforce(Rule::UnionOfResults) => {
                if (record.token, record.seq) > (known.token, known.seq) {
                    *known = Arc::new(record);
                }
            }
            Some(known) => *known = Arc::new(merge(Record::clone(known), record, rules)),
            None => _ = all.insert(record.id.clone(), Arc::new(record)),
        }
    }
}

/// Returns whether the write `one` is older than `other`. Both are `(token, seq)`.
pub(crate) fn is_before(one: (u64, u64), other: (u64, u64), rules: Rules) -> bool {
    if rules.enforce(Rule::BallotOrder) {
        return one < other;
    }
    // Without the rule, the simulator imitates a bug: it compares the numbers as text, so that 10 is before 9.
    let text = |(token, seq): (u64, u64)| (token.to_string(), seq.to_string());
    text(one) < text(other)
}

/// Works like [`Record::merge`], unless a simulator has removed [`Rule::BallotOrder`].
fn merge(mut one: Record, mut other: Record, rules: Rules) -> Record {
    if rules.enforce(Rule::BallotOrder) {
        return one.merge(other);
    }
    if is_before((one.token, one.seq), (other.token, other.seq), rules) {
        std::mem::swap(&mut one, &mut other);
    }
    // `merge` compares numbers. The highest ones make it treat `one` as the newer record.
    let ballot = (one.token, one.seq);
    (one.token, one.seq) = (u64::MAX, u64::MAX);
    Record {
        token: ballot.0,
        seq: ballot.1,
        ..one.merge(other)
    }
}

/// The JSON part of a stored record. `data` is text because the JSON library of Redis rounds numbers, and does not
/// distinguish `{}` from `[]`.
#[derive(Serialize, Deserialize)]
struct Stored<'a> {
    #[serde(rename = "a")]
    attempt: u32,
    #[serde(rename = "n")]
    nonce: Cow<'a, str>,
    #[serde(rename = "d")]
    data: Cow<'a, str>,
    /// Results by nonce: `1` if done, else `0`, followed by the data.
    #[serde(rename = "r")]
    results: BTreeMap<Cow<'a, str>, String>,
}

/// A stored record that cannot be parsed.
#[derive(Debug, thiserror::Error)]
#[error("record {id:?} cannot be read")]
pub struct InvalidRecord {
    id: String,
    source: serde_json::Error,
}

impl Record {
    /// Encodes the record as a node stores it: token, sequence number, `1` if it has results, and JSON. The numbers
    /// come first, so that the scripts seldom need to parse the JSON.
    #[must_use]
    pub fn encode(&self) -> String {
        let Self {
            id: _,
            attempt,
            token,
            seq,
            nonce,
            data: Data(data),
            results,
        } = self;
        let encoded = results
            .iter()
            .map(|result| (Cow::from(&result.nonce), result.encode()));
        let stored = Stored {
            attempt: *attempt,
            nonce: nonce.into(),
            data: Cow::from(&**data),
            results: encoded.collect(),
        };
        let mut text = Vec::with_capacity(USUAL_SIZE);
        // Texts and numbers can always be written to memory.
        _ = write!(text, "{token} {seq} {} ", u8::from(!results.is_empty()));
        _ = serde_json::to_writer(&mut text, &stored);
        String::from_utf8(text).unwrap_or_default()
    }

    /// Decodes a stored record.
    ///
    /// # Errors
    /// Fails if the text was not written by [`Record::encode`] or by the scripts.
    pub fn decode(id: &str, stored: &str) -> Result<Self, InvalidRecord> {
        let decode = || {
            let translated = former::record(stored).transpose()?;
            let mut parts = translated.as_deref().unwrap_or(stored).splitn(4, ' ');
            let mut number = || {
                let number = parts.next().and_then(|part| part.parse().ok());
                number.ok_or_else(|| serde_json::Error::custom("a number is missing"))
            };
            let token: u64 = number()?;
            let seq = number()?;
            let _has_results = number()?;
            let Stored {
                attempt,
                nonce,
                data,
                results,
            } = serde_json::from_str(parts.next().unwrap_or_default())?;
            let results = results
                .into_iter()
                .map(|(nonce, stored)| RunResult::decode(nonce.into_owned(), &stored));
            Ok(Self {
                id: id.to_owned(),
                attempt,
                token,
                seq,
                nonce: nonce.into_owned(),
                data: Data(data.into()),
                results: results.collect::<Result<_, _>>()?,
            })
        };
        decode().map_err(|source| InvalidRecord {
            id: id.to_owned(),
            source,
        })
    }
}

impl RunResult {
    /// Encodes the result as a node stores it. The nonce is the key.
    #[must_use]
    pub fn encode(&self) -> String {
        format!("{}{}", u8::from(self.done), self.data.0)
    }

    fn decode(nonce: String, stored: &str) -> Result<Self, serde_json::Error> {
        let (done, data) = match stored.split_at_checked(1) {
            Some(("1", data)) => (true, data),
            Some(("0", data)) => (false, data),
            _ => return Err(serde_json::Error::custom("a result without a mark")),
        };
        Ok(Self {
            nonce,
            done,
            data: Data(data.into()),
        })
    }
}

#[cfg(test)]
mod tests;
