//! Restores the ledger when the masters have lost their data (PROTOCOL 8). Each running agent keeps what it knows of
//! the ledger, and offers that to them. The masters merge offers as they merge any copies of a record, so an empty
//! master becomes like one that was restored from a recent backup.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use cabloy_model::files::agent_config::AgentFile;
use cabloy_redlock::record::{Data, NEXT, Record, Records, RunResult, TermCopy};
use jiff::Timestamp;

use crate::any_pod::Member;
use crate::call::CallRequest;
use crate::record_id::RecordId;
use crate::runs::{Attempt, ClaimData};
use crate::safeguards::{Rule, Rules};
use crate::schedule::lost_state;

/// Number of offers in one lease, while no agent leads. Masters without data rest for one lease.
pub const OFFERS_PER_LEASE: u32 = 8;
/// Maximum number of finished attempts that an agent keeps.
const MAX_FINISHED: usize = 64;

/// An agent's part of the ledger.
#[derive(Debug, Default)]
pub struct LedgerCopy {
    /// Records of the agent's last term, until another agent leads.
    records: Records,
    /// This agent's open attempts, by nonce.
    claims: BTreeMap<String, Claim>,
    /// This agent's last attempts that have finished their runs. The leader may not have read their results yet.
    finished: VecDeque<Claim>,
    /// End of the last known term of any agent.
    led_until: Option<Timestamp>,
    /// Token of that term, and whether `records` are its own.
    last_term: Option<(u64, TermCopy)>,
}

#[derive(Debug)]
struct Claim {
    id: String,
    attempt: Attempt,
    at: Timestamp,
    token: u64,
    result: Option<RunResult>,
}

impl Claim {
    fn to_record(&self, member: &Member) -> Record {
        let Self {
            id,
            attempt,
            at,
            token,
            result,
        } = self;
        Record {
            id: id.clone(),
            attempt: attempt.number,
            token: *token,
            seq: 0,
            nonce: attempt.nonce.clone(),
            data: Data::new(&ClaimData::new(member, *at, attempt.deadline)),
            results: Vec::from_iter(result.clone()),
        }
    }
}

impl LedgerCopy {
    /// Records that a term has lasted until `now`. The term of another agent has no records.
    pub fn saw_term(&mut self, records: Records, now: Timestamp) {
        self.records = records;
        self.led_until = Some(now);
    }

    /// Records the token of the term in [`LedgerCopy::saw_term`].
    pub fn set_last_term(&mut self, last_term: Option<(u64, TermCopy)>) {
        self.last_term = last_term;
    }

    /// Records that a call starts.
    pub fn open(&mut self, call: &CallRequest, token: u64) {
        let claim = Claim {
            id: call.id.clone(),
            attempt: call.attempt.clone(),
            at: call.claimed,
            token,
            result: None,
        };
        self.claims.insert(call.attempt.nonce.clone(), claim);
    }

    /// Keeps a result that a majority has stored.
    pub fn recorded(&mut self, id: &str, result: &RunResult) {
        if let Some(record) = self.records.get_mut(id) {
            Arc::make_mut(record).add_result(result.clone());
        }
        let claim = self.claims.remove(&result.nonce);
        if let Some(claim) = claim
            && result.done
        {
            self.finished.truncate(MAX_FINISHED - 1);
            self.finished.push_front(Claim {
                result: Some(result.clone()),
                ..claim
            });
        }
    }

    /// Records that a call has ended.
    pub fn close(&mut self, nonce: &str) {
        self.claims.remove(nonce);
    }

    /// Returns the nonces of the open calls.
    pub fn open_calls(&self) -> impl Iterator<Item = &String> {
        self.claims.keys()
    }

    /// Returns the records to offer. Those that the agent builds itself have `seq` 0, so they count as older than
    /// the leader's own versions.
    #[must_use]
    pub fn offer(
        &self,
        file: &AgentFile,
        member: &Member,
        rules: Rules,
        now: Timestamp,
    ) -> Arc<[Arc<Record>]> {
        let mut offered = Vec::new();

        if rules.enforce(Rule::OfferRecords) {
            offered.extend(
                self.records
                    .values()
                    .filter(|record| record.id != NEXT)
                    .cloned(),
            );
        }

        if let Some((token, copy)) = self.last_term {
            offered.push(Arc::new(Record::last_term(token, copy)));
        }

        if rules.enforce(Rule::OfferClaims) {
            for claim in self.claims.values().chain(&self.finished) {
                offered.push(Arc::new(claim.to_record(member)));
            }
        }

        // This agent has no states, but knows when the last term ended. If nobody offers the real state, a placeholder
        // lets the next leader report the ticks since then as unknown.
        if let Some(led_until) = self.led_until
            && self.records.is_empty()
            && rules.enforce(Rule::ReportGap)
        {
            for schedule in &file.schedules {
                offered.push(Arc::new(Record {
                    data: Data::new(&lost_state(schedule, led_until, now)),
                    id: RecordId::State(&schedule.name).to_string(),
                    attempt: 0,
                    token: 0,
                    seq: 0,
                    nonce: "m".to_owned(),
                    results: Vec::new(),
                }));
            }
        }

        offered.into()
    }
}

#[cfg(test)]
mod tests;
