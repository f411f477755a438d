//! Elections and terms: waits, campaigns, leads and resigns (PROTOCOL 1, 2).
//!
//! A lock alone does not tell a new leader which runs have started. So a campaign has three stages: a majority grants
//! the token, the candidate reads the records from those nodes, and it writes the merged records back. Only then does
//! the term start. It lasts while a majority renews the lock.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::sync::Arc;
use std::time::Duration;

use super::seed::Seeding;
use super::{
    Action, Call, Core, ElectionUpdate, LastUpdate, MAX_JITTER, NodeId, Phase, Purpose, Timer,
};
use crate::clock::Instant;
use crate::message::{Body, Entry, Incarnation, PutVerdict, Reply, Request};
use crate::record::{self, NEXT, Record, Records};
use crate::rule::Rule;
use crate::{Candidacy, Owner, Timing};

/// Random delay after the first failed campaign. It doubles with each further failure.
const BACKOFF: Duration = Duration::from_millis(5);
/// Maximum random delay after a failed campaign.
const BACKOFF_LIMIT: Duration = Duration::from_secs(1);
/// Number of failed campaigns after which a candidate leads although a node has a higher promise. A rival that is
/// nearer to that node could outbid it for ever.
const MAX_REPEATED_CAMPAIGNS: u32 = 4;
/// Delay after the first release of a leader's lock. The other nodes release it within this time.
const RELEASE_SETTLE: Duration = Duration::from_millis(2);
/// Random delay after a release, for each waiting agent. It spreads the campaigns of many agents.
const WAITER_STAGGER: Duration = Duration::from_millis(2);
/// Lua compares only numbers below this exactly.
pub(super) const TOKEN_LIMIT: u64 = 1 << 53;
/// Maximum distance of a token from elsewhere to the highest known one. A wrong value must not use up all tokens.
const MAX_TOKEN_JUMP: u64 = 1 << 32;

/// A campaign: an attempt to become leader with one token.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Campaign {
    token: u64,
    owner: Owner,
    /// Nodes that have not replied yet.
    pending: BTreeSet<NodeId>,
    /// Nodes that may hold this agent's lock: all except those that refused it.
    possible_holders: BTreeSet<NodeId>,
    /// Nodes that granted the token, with their incarnation (PROTOCOL 2).
    granted: BTreeMap<NodeId, Incarnation>,
    stage: Stage,
    /// Whether a node refused only because of a higher promise, or because of a lock that can be taken over. Then the
    /// next token may succeed at once.
    outbid: bool,
}

/// What a campaign waits for.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Stage {
    /// Grants from a majority.
    Granting,
    /// Records from a majority of the nodes. Only those that granted before the round count.
    Reading(Round),
    /// A majority that has stored the merged records.
    WritingBack(Round, Records),
}

/// One request to all nodes that have granted.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Round {
    id: u64,
    /// Nodes that have not replied yet.
    pending: BTreeSet<NodeId>,
    /// Nodes that replied successfully.
    done: BTreeSet<NodeId>,
    /// Merged records of these nodes.
    merged: Records,
}

/// The term of this agent as leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Term {
    pub(super) token: u64,
    owner: Owner,
    /// Sequence number of the last write.
    pub(super) seq: u64,
    /// All records that the leader has read or written.
    pub(super) records: Records,
    /// End of the time for claims: the end of the lease minus the margin.
    claim_until: Instant,
    /// Time at which the last renewals were sent.
    renewed: Instant,
    /// Whether the ledger is about to continue in another set of nodes.
    pub(super) is_closing: bool,
    /// Amnesiac nodes that are being seeded.
    pub(super) seeding: BTreeMap<NodeId, Seeding>,
}

impl Term {
    /// Returns the value of this term's lock keys.
    pub(super) fn owner(&self) -> &Owner {
        &self.owner
    }

    pub(super) fn next_seq(&mut self) -> u64 {
        self.seq += 1;
        self.seq
    }
}

impl Core {
    /// Returns whether this agent wants to lead.
    #[must_use]
    pub fn candidacy(&self) -> Candidacy {
        self.candidacy
    }

    /// Returns the term if this agent leads.
    pub(super) fn term(&mut self) -> Option<&mut Term> {
        match &mut self.phase {
            Phase::Leading(term) => Some(term),
            _ => None,
        }
    }

    /// Returns the token of the term if this agent leads.
    #[must_use]
    pub fn term_token(&self) -> Option<u64> {
        match &self.phase {
            Phase::Leading(term) => Some(term.token),
            _ => None,
        }
    }

    /// Returns all records that the leader has read or written, if this agent leads.
    #[must_use]
    pub fn records(&self) -> Option<&Records> {
        match &self.phase {
            Phase::Leading(term) => Some(&term.records),
            _ => None,
        }
    }

    /// Returns the epoch of the set of nodes where the ledger continues, if this agent leads and a majority has stored
    /// it.
    #[must_use]
    pub fn next_epoch(&self) -> Option<u64> {
        self.records()?.get(NEXT)?.data.parse().ok()
    }

    /// Returns the agent or client that holds the lock on a majority of the nodes, if known.
    #[must_use]
    pub fn leader(&self) -> Option<Owner> {
        match &self.phase {
            Phase::Leading(term) => Some(term.owner.clone()),
            _ => self.foreign_leader().map(|(owner, _)| owner),
        }
    }

    pub(super) fn set_candidacy(&mut self, candidacy: Candidacy) {
        let before = mem::replace(&mut self.candidacy, candidacy);
        // The agent may set the same candidacy again after a failed campaign. If that ended the backoff, two rivals
        // would collide again at once.
        if before.is_candidate() != candidacy.is_candidate() {
            self.is_backing_off = false;
            if !candidacy.is_candidate() {
                self.resign();
            }
        }
    }

    /// Changes the duration of leases. It ends the term or campaign, because a lease must not outlast locks that were
    /// taken with a shorter `ttl`.
    pub(super) fn set_timing(&mut self, timing: Timing) {
        if timing != self.timing {
            self.resign();
        }
        self.timing = timing;
        self.longest_ttl = self.longest_ttl.max(timing.ttl);
    }

    /// Accepts a token from an untrusted source, unless it is too far above the known ones.
    pub(super) fn on_token_seen(&mut self, token: u64) {
        if token.saturating_sub(self.highest_token) > MAX_TOKEN_JUMP {
            return;
        }
        self.raise_min_token(token);
    }

    /// Makes all further tokens higher than `token`. A leader with a lower token resigns, to campaign with a higher
    /// one.
    pub(super) fn raise_min_token(&mut self, token: u64) {
        self.highest_token = self.highest_token.max(token);
        self.led_before |= token > 0;
        if self
            .term_token()
            .is_some_and(|term_token| term_token < token)
        {
            self.resign();
        }
    }

    /// Sends a node at once what it may have missed: the renewal, and the operations in flight.
    pub(super) fn on_node_connected(&mut self, id: NodeId) {
        self.nodes[id].connected = true;
        if let Phase::Leading(term) = &self.phase {
            let token = term.token;
            let owner = term.owner.clone();
            self.renew_on(id, token, owner);
        }
        if !self.operations.is_empty() {
            self.set_timer(Timer::Resend, self.now, Duration::ZERO);
        }
    }

    /// Returns the other owner that holds the lock on a majority of the nodes, and the latest time at which its lease
    /// ends.
    pub(super) fn foreign_leader(&self) -> Option<(Owner, Instant)> {
        let locks = || {
            self.nodes
                .iter()
                .filter_map(|node| node.foreign_lock.as_ref())
        };
        if !self.rules.enforce(Rule::WaitForMajority) {
            let longest = locks()
                .filter(|lock| lock.until > self.now)
                .max_by_key(|lock| lock.until);
            return longest.map(|lock| (lock.owner.clone(), lock.until));
        }
        locks().find_map(|lock| {
            let expiries = locks()
                .filter(|other| other.owner == lock.owner)
                .map(|other| other.until);
            self.majority_until(expiries)
                .map(|until| (lock.owner.clone(), until))
        })
    }

    /// Decides after each event whether to wait, to campaign or to seed nodes.
    pub(super) fn evaluate(&mut self) {
        match &self.phase {
            Phase::Campaigning(_) | Phase::Bootstrapping(_) => return,
            Phase::Leading(_) => return self.seed_amnesiac_nodes(),
            Phase::Waiting => {}
        }

        // Notify the agent only if the leader has changed.
        let foreign_leader = self.foreign_leader();
        let leader = foreign_leader.as_ref().map(|(owner, _)| owner.clone());
        let last_update = mem::replace(&mut self.last_update, LastUpdate::Follows(leader.clone()));
        if last_update != self.last_update {
            if let Some(leader) = &leader {
                self.hand_over.on_lock_owner(leader);
            } else if self.candidacy == Candidacy::Reserve {
                self.let_others_go_first();
            }
            self.actions
                .push(Action::Notify(ElectionUpdate::Following { leader }));
        }

        let stepped_down_until = self.hand_over.stepped_down_until;
        if let Some((_, until)) = foreign_leader {
            // Wait until that lease ends. The leader's renewals arrive as messages, and move this time.
            self.is_backing_off = false;
            let retry_at = match self.candidacy {
                Candidacy::NeedsLease => self.request_lease().min(until),
                Candidacy::Candidate | Candidacy::Reserve | Candidacy::Withdrawn => until,
            };
            self.set_timer(Timer::Retry, retry_at, self.jitter());
        } else if !self.candidacy.is_candidate() || self.highest_token + 1 >= TOKEN_LIMIT {
            // The agent may not campaign, and waiting does not change that. So it sets no timer.
        } else if self.now < stepped_down_until {
            self.set_timer(Timer::Retry, stepped_down_until, self.jitter());
        } else if !self.is_backing_off
            && self.nodes.iter().filter(|node| node.connected).count() >= self.majority()
        {
            if self.nodes_with_state() >= self.majority() {
                if self.may_have_forgotten_token() && self.time_offset().is_none() {
                    // PROTOCOL 2: the token will be the time of day, which the agent does not know yet.
                    self.read_time();
                } else {
                    self.start_campaign();
                }
            } else {
                // PROTOCOL 8: amnesiac nodes grant nothing, so a campaign cannot succeed before they are seeded.
                self.bootstrap();
            }
        }
    }

    /// Returns [`MAX_JITTER`], or less if the lease is short.
    pub(super) fn jitter(&self) -> Duration {
        MAX_JITTER.min(self.timing.ttl / 20)
    }

    /// Schedules a campaign after a lock was released. `was_leader` says whether a majority had this lock.
    ///
    /// If the lock was released on one node, the other nodes follow soon. A short delay lets them do so: two candidates
    /// cannot both fail when all nodes are free. With more waiting agents the random delay is longer, so that the first
    /// one can finish before most others start.
    ///
    /// After a failed campaign, the agent ignores releases of other failed candidates and keeps its backoff. Otherwise
    /// two candidates could wake each other forever.
    pub(super) fn on_lock_released(&mut self, owner: &Owner, listeners: u32, was_leader: bool) {
        let keeps_backoff = self.failed_campaigns > 0 && self.is_backing_off && !was_leader;
        if matches!(self.phase, Phase::Waiting) && !keeps_backoff {
            let held = self.nodes.iter().any(|node| {
                node.foreign_lock
                    .as_ref()
                    .is_some_and(|seen| seen.owner == *owner)
            });
            let min_delay = if held { RELEASE_SETTLE } else { Duration::ZERO };
            // The agent that released the lock is a listener too. So with two listeners, only this one waits for the
            // lock, and it needs no delay against a rival.
            let spread = (WAITER_STAGGER * listeners.saturating_sub(2)).min(self.timing.ttl / 10);
            self.is_backing_off = !(min_delay + spread).is_zero();
            if self.is_backing_off {
                self.set_timer(Timer::Retry, self.now + min_delay, spread);
            }
        }
    }

    /// Returns whether a node may have forgotten the highest token, because it hides its restarts.
    fn may_have_forgotten_token(&self) -> bool {
        self.nodes.iter().any(|node| node.hides_restarts)
    }

    /// Reads the time of day from the nodes, unless such a request is in flight.
    fn read_time(&mut self) {
        let is_reading = |call: &Call| matches!(call.purpose, Purpose::Observe);
        if !self.calls.values().any(is_reading) {
            self.inspect(None, false);
        }
    }

    /// Returns the next token, and the lock's owner with this token (PROTOCOL 2). The token is the highest known one
    /// plus one. If a node may have forgotten a higher one, it is the time of day in milliseconds, if that is higher.
    pub(super) fn propose(&mut self) -> (u64, Owner) {
        let time_token = if self.may_have_forgotten_token() {
            self.time_token()
        } else {
            None
        };
        let token = time_token.unwrap_or(self.highest_token + 1);
        // No token is proposed twice. Otherwise a grant of the earlier campaign, which was already released, could
        // count for the later one.
        if self.rules.enforce(Rule::FreshToken) {
            self.highest_token = token;
        }
        (
            token,
            Owner::Agent {
                agent: self.agent.clone(),
                token,
            },
        )
    }

    /// Requests the lock on all nodes.
    fn start_campaign(&mut self) {
        let (token, owner) = self.propose();
        self.phase = Phase::Campaigning(Campaign {
            token,
            owner,
            pending: (0..self.nodes.len()).collect(),
            possible_holders: (0..self.nodes.len()).collect(),
            granted: BTreeMap::new(),
            stage: Stage::Granting,
            outbid: false,
        });
        for node in 0..self.nodes.len() {
            self.nodes[node].lease = None;
            self.request_grant(node, token);
        }
    }

    fn request_grant(&mut self, node: NodeId, token: u64) {
        self.send(node, self.grant_command(node, token), Purpose::Grant(token));
    }

    /// Returns the command that requests the lock on a node.
    pub(super) fn grant_command(&self, node: NodeId, token: u64) -> Request {
        Request::Grant {
            token,
            agent: self.agent.clone(),
            ttl: self.timing.ttl,
            former: self.nodes[node].previous_process_lock.clone(),
        }
    }

    /// Handles the reply to a grant: in a campaign, or from a node that joins the term late.
    pub(super) fn on_grant_reply(
        &mut self,
        id: NodeId,
        sent: Instant,
        token: u64,
        reply: Option<Reply>,
    ) {
        let lease = self.lease_from(id, sent);
        match &mut self.phase {
            Phase::Campaigning(campaign) if campaign.token == token => {
                campaign.pending.remove(&id);
                match reply {
                    Some(reply) if reply.accepted => {
                        self.nodes[id].lease = lease;
                        campaign.granted.insert(id, reply.incarnation);
                        if let Stage::Reading(round) = &mut campaign.stage
                            && !self.rules.enforce(Rule::LateGrant)
                        {
                            round.done.insert(id);
                        }
                    }
                    Some(reply) => {
                        campaign.possible_holders.remove(&id);
                        let lock_is_available =
                            reply.owner.is_none() || self.nodes[id].previous_process_lock.is_some();
                        campaign.outbid |=
                            reply.intact && reply.promised >= token && lock_is_available;
                    }
                    None => {}
                }
                // A grant that arrives during a round has no part in it. If the round fails, the next one includes it.
                if matches!(campaign.stage, Stage::Granting) {
                    self.start_read();
                }
            }
            Phase::Leading(term) if term.token == token => {
                self.nodes[id].grant_pending = false;
                if reply.is_some_and(|reply| reply.accepted) {
                    self.nodes[id].lease = lease;
                    self.send_records(id);
                    self.update_lease();
                }
            }
            // The leader has asked a node with a higher promise for a new token.
            Phase::Leading(term) if term.token < token => {
                self.nodes[id].grant_pending = false;
                if reply.is_some_and(|reply| reply.accepted) {
                    self.campaign_again(id);
                }
            }
            // The campaign has ended. If the node granted, the release that follows on the same connection frees it.
            _ => {}
        }
    }

    /// Replaces the term after the leader has locked a node that refused its token (PROTOCOL 2). It keeps all locks, so
    /// no rival can raise a promise before the campaign arrives.
    fn campaign_again(&mut self, node: NodeId) {
        self.end_term();
        self.last_update = LastUpdate::Follows(None);
        self.actions.extend([
            Action::Notify(ElectionUpdate::Outbid { node }),
            Action::Notify(ElectionUpdate::Following { leader: None }),
        ]);
        self.start_campaign();
    }

    /// Returns the time until which this agent's lock counts on a node that has just replied, or `None` if the clocks
    /// did not keep pace.
    fn lease_from(&self, id: NodeId, sent: Instant) -> Option<Instant> {
        let from = if self.rules.enforce(Rule::LeaseFromSending) {
            sent
        } else {
            self.now
        };
        let validity = if self.rules.enforce(Rule::Drift) {
            self.timing.validity()
        } else {
            self.timing.ttl
        };
        self.nodes[id].clock.trusted(sent).then(|| from + validity)
    }

    /// Reads the records from all nodes that have granted, when they are a majority (PROTOCOL 2). Ends the campaign if
    /// a majority is no longer possible.
    fn start_read(&mut self) {
        let majority = self.majority();
        let round = self.next_round();
        let Phase::Campaigning(campaign) = &mut self.phase else {
            return;
        };
        if campaign.granted.len() < majority {
            campaign.stage = Stage::Granting;
            if campaign.granted.len() + campaign.pending.len() < majority {
                self.abort_campaign();
            }
            return;
        }
        if !self.rules.enforce(Rule::ReadRound) {
            return self.start_term(Records::new(), &BTreeSet::new());
        }

        // Each of these nodes refuses the writes of older terms from its grant on. So their records together contain
        // every claim that a majority has acknowledged.
        let token = campaign.token;
        let pending: BTreeSet<_> = campaign.granted.keys().copied().collect();
        let nodes = pending.clone();
        campaign.stage = Stage::Reading(Round {
            id: round,
            pending,
            done: BTreeSet::new(),
            merged: Records::new(),
        });
        for node in nodes {
            self.send(node, Request::Read { token }, Purpose::Read(round));
        }
    }

    pub(super) fn next_round(&mut self) -> u64 {
        self.last_round += 1;
        self.last_round
    }

    pub(super) fn on_read_reply(&mut self, id: NodeId, round: u64, reply: Option<Reply>) {
        let majority = self.majority();
        let Phase::Campaigning(campaign) = &mut self.phase else {
            return;
        };
        let Stage::Reading(reading) = &mut campaign.stage else {
            return;
        };
        if reading.id != round || !reading.pending.remove(&id) {
            return;
        }

        // PROTOCOL 2: the promise must still equal the token, in the incarnation that granted it.
        match reply {
            Some(Reply {
                accepted: true,
                incarnation,
                body: Body::Records(records),
                ..
            }) if campaign.granted.get(&id) == Some(&incarnation) => {
                reading.done.insert(id);
                record::merge_into(&mut reading.merged, records, self.rules);
                if reading.done.len() >= majority {
                    let merged = mem::take(&mut reading.merged);
                    self.write_back(merged);
                }
            }
            _ => self.drop_grant(id),
        }
    }

    /// Writes the merged records to a majority before the term starts (PROTOCOL 2). Until then, only a minority may
    /// have a record that the leader relies on. Skips the round if there are no records.
    fn write_back(&mut self, merged: Records) {
        let round = self.next_round();
        let Phase::Campaigning(campaign) = &mut self.phase else {
            return;
        };
        let token = campaign.token;
        // With the new token, each record replaces all copies of older terms (PROTOCOL 3).
        let records: Records = (1..)
            .zip(merged)
            .map(|(seq, (id, record))| {
                (
                    id,
                    Arc::new(Record {
                        token,
                        seq,
                        ..Arc::unwrap_or_clone(record)
                    }),
                )
            })
            .collect();
        if records.is_empty() || !self.rules.enforce(Rule::WriteBack) {
            return self.start_term(records, &BTreeSet::new());
        }

        let pending: BTreeSet<_> = campaign.granted.keys().copied().collect();
        let nodes = pending.clone();
        let writing = Round {
            id: round,
            pending,
            done: BTreeSet::new(),
            merged: Records::new(),
        };
        let entries = entries(&records);
        campaign.stage = Stage::WritingBack(writing, records);
        for node in nodes {
            self.send(
                node,
                Request::Put {
                    token,
                    entries: entries.clone(),
                },
                Purpose::WriteBack(round),
            );
        }
    }

    pub(super) fn on_write_back_reply(&mut self, id: NodeId, round: u64, reply: Option<Reply>) {
        let majority = self.majority();
        let Phase::Campaigning(campaign) = &mut self.phase else {
            return;
        };
        let Stage::WritingBack(writing, records) = &mut campaign.stage else {
            return;
        };
        if writing.id != round || !writing.pending.remove(&id) {
            return;
        }

        let stored = |verdicts: &[PutVerdict]| {
            verdicts
                .iter()
                .all(|verdict| *verdict == PutVerdict::Stored)
        };
        match reply {
            Some(Reply {
                accepted: true,
                incarnation,
                body: Body::Verdicts(verdicts),
                ..
            }) if campaign.granted.get(&id) == Some(&incarnation) && stored(&verdicts) => {
                writing.done.insert(id);
                if writing.done.len() >= majority {
                    let records = mem::take(records);
                    let done = mem::take(&mut writing.done);
                    self.start_term(records, &done);
                }
            }
            _ => self.drop_grant(id),
        }
    }

    /// Removes the grant of a node that failed a round. If the round cannot succeed without the node, a new one starts
    /// with all nodes that have granted by now.
    fn drop_grant(&mut self, id: NodeId) {
        let majority = self.majority();
        let Phase::Campaigning(campaign) = &mut self.phase else {
            return;
        };
        campaign.granted.remove(&id);
        self.nodes[id].lease = None;
        let (Stage::Reading(round) | Stage::WritingBack(round, _)) = &mut campaign.stage else {
            return;
        };
        round.pending.remove(&id);
        round.done.remove(&id);
        if round.done.len() + round.pending.len() < majority {
            self.start_read();
        }
    }

    /// Discards all grants and acknowledgements of a node's old incarnation (PROTOCOL 2, 9).
    pub(super) fn discard_incarnation(&mut self, id: NodeId) {
        self.nodes[id].lease = None;
        self.drop_grant(id);
        self.update_lease();
    }

    /// Ends a failed campaign and releases its locks. Notifies other agents only if they may be waiting for it.
    fn abort_campaign(&mut self) {
        let Phase::Campaigning(campaign) = mem::replace(&mut self.phase, Phase::Waiting) else {
            return;
        };

        // If a majority may hold this lock, other agents may treat its owner as the leader and wait for the release.
        let publish = campaign.possible_holders.len() >= self.majority();
        for node in campaign.possible_holders {
            self.nodes[node].lease = None;
            if self.rules.enforce(Rule::ReleasePartial) {
                let owner = campaign.owner.clone();
                self.send(node, Request::Release { owner, publish }, Purpose::Release);
            }
        }

        // After the first refusal because of a higher promise, the agent knows a token that can succeed. So it tries
        // again at once.
        let at_once = campaign.outbid && self.failed_campaigns == 0;
        self.back_off();
        self.is_backing_off &= !at_once;
    }

    /// Delays the next campaign by a random time, which grows with each failure.
    pub(super) fn back_off(&mut self) {
        self.failed_campaigns += 1;
        self.is_backing_off = true;
        // The exponent is limited so that the shift cannot overflow.
        let doubled = BACKOFF.saturating_mul(1 << (self.failed_campaigns - 1).min(16));
        let window = doubled.min(BACKOFF_LIMIT).min(self.timing.ttl / 4);
        // The minimum delay prevents a tight loop. The random part decides which candidate is first.
        self.set_timer(Timer::Retry, self.now + window / 8, window);
    }

    /// Starts the term, unless the lease is about to end. The nodes in `written` have acknowledged the write-back.
    fn start_term(&mut self, records: Records, written: &BTreeSet<NodeId>) {
        let claim_until = self.held_until() - self.timing.margin();
        if claim_until <= self.now {
            return self.abort_campaign();
        }

        let Phase::Campaigning(campaign) = mem::replace(&mut self.phase, Phase::Waiting) else {
            return;
        };
        let token = campaign.token;
        // PROTOCOL 2: such a node would refuse every write of the term. The candidate keeps its locks meanwhile.
        let is_outbid = (0..self.nodes.len()).any(|id| self.is_outbid_on(id, token));
        if is_outbid && self.failed_campaigns < MAX_REPEATED_CAMPAIGNS {
            self.failed_campaigns += 1;
            return self.start_campaign();
        }

        let owner = campaign.owner;
        self.failed_campaigns = 0;
        self.last_update = LastUpdate::Nothing;
        // The write-back has numbered the records from 1.
        let seq = u64::try_from(records.len()).unwrap_or(u64::MAX);
        let announced = records.clone();
        let seeding = BTreeMap::new();
        self.phase = Phase::Leading(Term {
            token,
            owner,
            seq,
            records,
            claim_until,
            renewed: self.now,
            is_closing: false,
            seeding,
        });
        for (id, node) in self.nodes.iter_mut().enumerate() {
            node.grant_pending = campaign.pending.contains(&id);
        }
        self.actions.push(Action::Notify(ElectionUpdate::Leading {
            token,
            claim_until,
            records: announced,
        }));
        self.set_timer(Timer::LeaseEnd, claim_until, Duration::ZERO);
        self.set_renewal_timer();
        // Nodes that granted late, or have not acknowledged the write-back yet, may lack the records.
        for id in campaign
            .granted
            .into_keys()
            .filter(|id| !written.contains(id))
        {
            self.send_records(id);
        }
    }

    /// Returns the time until which a majority of the nodes holds this agent's lock, by the agent's clock. Returns a
    /// time in the past if no majority does.
    fn held_until(&self) -> Instant {
        let leases = self.nodes.iter().filter_map(|node| node.lease);
        if !self.rules.enforce(Rule::LeaseMajority) {
            let mut held: Vec<_> = leases.filter(|until| *until > self.now).collect();
            held.sort_unstable_by(|a, b| b.cmp(a));
            return held.get(held.len() / 2).copied().unwrap_or_default();
        }
        self.majority_until(leases).unwrap_or_default()
    }

    /// Sends all records to a node that joined the term late, so that it can replace another one in a majority.
    fn send_records(&mut self, id: NodeId) {
        let Some(term) = self.term() else { return };
        if !term.records.is_empty() {
            let token = term.token;
            let entries = entries(&term.records);
            self.send(id, Request::Put { token, entries }, Purpose::Observe);
        }
    }

    fn set_renewal_timer(&mut self) {
        let interval = self.timing.renewal();
        self.set_timer(Timer::Renew, self.now + interval * 9 / 10, interval / 10);
    }

    pub(super) fn renew(&mut self) {
        let now = self.now;
        let Some(term) = self.term() else { return };
        term.renewed = now;
        let token = term.token;
        let owner = term.owner.clone();
        for node in 0..self.nodes.len() {
            self.renew_on(node, token, owner.clone());
        }
        self.set_renewal_timer();
    }

    pub(super) fn renew_on(&mut self, node: NodeId, token: u64, owner: Owner) {
        self.send(
            node,
            Request::Renew {
                token,
                owner,
                ttl: self.timing.ttl,
            },
            Purpose::Renew(token),
        );
    }

    pub(super) fn on_renew_reply(
        &mut self,
        id: NodeId,
        sent: Instant,
        token: u64,
        reply: Option<Reply>,
    ) {
        let validity = self.timing.validity();
        if self.term_token() != Some(token) {
            return;
        }

        match reply {
            Some(reply) if reply.accepted => {
                self.nodes[id].lease = self.nodes[id].lease.max(self.lease_from(id, sent));
                self.update_lease();
            }
            Some(reply) => {
                self.nodes[id].lease = None;
                // PROTOCOL 1: renewing needs a promise equal to the token, so this node must grant it first.
                if reply.intact && reply.promised != token {
                    self.request_grant_in_term(id, token);
                }
                self.update_lease();
                self.resign_if_outvoted();
            }
            None => {}
        }

        let is_renewal = |call: &super::Call| matches!(call.purpose, Purpose::Renew(_));
        let held_until = self.held_until();
        let timeout = self.timing.node_timeout();
        let renewal_in_flight = self.calls.values().any(is_renewal);
        // If the last renewal did not extend the lease on a majority, the agent repeats it soon after its last reply.
        let missed_majority = self
            .term()
            .is_some_and(|term| held_until < term.renewed + validity);
        if missed_majority && !renewal_in_flight {
            self.set_timer(Timer::Renew, self.now + timeout / 2, timeout / 2);
        }
    }

    /// Requests a grant from a node whose promise is not this term's token. A node with a higher promise can only
    /// grant a new token.
    pub(super) fn request_grant_in_term(&mut self, id: NodeId, term_token: u64) {
        let node = &self.nodes[id];
        if node.grant_pending {
            return;
        }

        let token = if !self.is_outbid_on(id, term_token) {
            term_token
        } else if node.foreign_lock.is_some() {
            // Another candidate still has its lock on this node, so the node would refuse a higher token too. Asking
            // at each renewal would use up a token each time.
            return;
        } else {
            self.propose().0
        };
        self.nodes[id].grant_pending = true;
        self.request_grant(id, token);
    }

    /// Returns whether a node has promised more than `token`, and could grant a still higher one. A leader needs two
    /// further tokens for that: one for the node's lock, and one for its campaign.
    fn is_outbid_on(&self, id: NodeId, token: u64) -> bool {
        let node = &self.nodes[id];
        node.connected && node.promised > token && self.highest_token + 2 < TOKEN_LIMIT
    }

    /// Updates the end of the term: it lasts as long as a majority holds the lock.
    pub(super) fn update_lease(&mut self) {
        let claim_until = self.held_until() - self.timing.margin();
        let Some(term) = self.term() else { return };
        if claim_until != term.claim_until {
            term.claim_until = claim_until;
            self.actions
                .push(Action::Notify(ElectionUpdate::LeaseExtended {
                    claim_until,
                }));
            self.set_timer(Timer::LeaseEnd, claim_until, Duration::ZERO);
        }
    }

    /// Resigns if a majority has promised a higher token. The leader can write nothing any more.
    pub(super) fn resign_if_outvoted(&mut self) {
        let Some(token) = self.term_token() else {
            return;
        };
        if self
            .nodes
            .iter()
            .filter(|node| node.promised > token)
            .count()
            >= self.majority()
        {
            self.resign();
        }
    }

    /// Ends the term when the time for claims has passed, even if renewals are still in flight.
    pub(super) fn end_term_if_due(&mut self) {
        let now = self.now;
        if self.term().is_some_and(|term| now >= term.claim_until) {
            self.end_term();
        }
    }

    /// Ends the term or the campaign, releases the lock, and notifies waiting agents.
    pub(super) fn resign(&mut self) {
        match self.phase {
            Phase::Campaigning(_) => return self.abort_campaign(),
            Phase::Bootstrapping(_) => return self.abort_bootstrap(),
            Phase::Waiting | Phase::Leading(_) => {}
        }
        if let Some(owner) = self.end_term() {
            for node in 0..self.nodes.len() {
                self.nodes[node].lease = None;
                self.send(
                    node,
                    Request::Release {
                        owner: owner.clone(),
                        publish: true,
                    },
                    Purpose::Release,
                );
            }
        }
    }

    /// Ends the term and its writes, but releases no lock. Returns the owner of the locks if this agent was leading.
    fn end_term(&mut self) -> Option<Owner> {
        let Phase::Leading(term) = mem::replace(&mut self.phase, Phase::Waiting) else {
            return None;
        };
        self.is_backing_off = false;
        self.end_writes();
        Some(term.owner)
    }
}

/// Returns all records as entries of a put. None is a claim.
fn entries(records: &Records) -> Arc<[Entry]> {
    records
        .values()
        .map(|record| Entry {
            record: record.clone(),
            claim: false,
        })
        .collect()
}
