//! A node in memory, for simulators, model checkers and laptops without Redis.
//!
//! Half of the protocol runs on the nodes, in the agent's Lua scripts. This module implements the same rules in Rust,
//! and a test compares both. It can also lose data and break single rules on request.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::clock::Instant;
use crate::message::{Body, Entry, Incarnation, NodeMessage, PutVerdict, Reply, Request};
use crate::record::{NEXT, Record, RunResult, is_before};
use crate::rule::{Rule, Rules};
use crate::{AgentId, Owner};

/// Redis server with the data of one election.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ModelNode {
    run: Arc<str>,
    state: NodeState,
    rules: Rules,
    /// Whether the server hides its run id from scripts.
    pub hides_run_id: bool,
    /// Number of subscribers of the wake channel.
    pub listeners: u32,
}

/// Data of a server. After a restart it can be complete, lost or out of date.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct NodeState {
    /// Incarnation that was seeded with this data.
    seeded: Option<Incarnation>,
    /// Incarnation that is being prepared for a seed.
    marked: Option<Incarnation>,
    promised: u64,
    led: bool,
    lock: Option<Lock>,
    records: BTreeMap<String, Record>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Lock {
    value: String,
    until: Instant,
    /// Time to live with which the lock was taken. `None` for the lock of another client.
    ttl: Option<Duration>,
}

impl NodeState {
    /// Returns the record of a run.
    #[must_use]
    pub fn record(&self, id: &str) -> Option<&Record> {
        self.records.get(id)
    }
}

impl ModelNode {
    /// Creates an empty server.
    #[must_use]
    pub fn new(run: &str, rules: Rules) -> Self {
        Self {
            run: run.into(),
            state: NodeState::default(),
            rules,
            hides_run_id: false,
            listeners: 2,
        }
    }

    /// Returns the data as it is now. A simulator can keep a copy, and [restart](Self::restart) the server with it.
    #[must_use]
    pub fn state(&self) -> &NodeState {
        &self.state
    }

    /// Restarts the server, or replaces it, with the given data.
    pub fn restart(&mut self, run: &str, state: NodeState) {
        self.run = run.into();
        self.state = state;
    }

    /// Deletes all data, like `FLUSHALL`.
    pub fn flush(&mut self) {
        self.state = NodeState::default();
    }

    /// Evicts the records. The node is then no longer intact, but keeps its promise and lock.
    pub fn evict_records(&mut self) {
        self.state.seeded = None;
        self.state.records.clear();
    }

    /// Returns the run id as the scripts see it. If the server hides it, they assume that it is unchanged since the
    /// seed.
    fn run(&self) -> Arc<str> {
        if !self.hides_run_id {
            return self.run.clone();
        }

        self.state
            .seeded
            .as_ref()
            .map_or_else(|| "-".into(), |incarnation| incarnation.run.clone())
    }

    /// Returns whether the data was written under the current run id of the server.
    #[must_use]
    pub fn intact(&self) -> bool {
        self.state
            .seeded
            .as_ref()
            .is_some_and(|incarnation| incarnation.run == self.run())
            || !self.rules.enforce(Rule::AmnesiacsAreSilent)
    }

    /// Returns the incarnation that replies name.
    #[must_use]
    pub fn incarnation(&self) -> Incarnation {
        let NodeState { seeded, marked, .. } = &self.state;
        let incarnation = if self.intact() { seeded } else { marked };
        let mark = incarnation
            .as_ref()
            .filter(|incarnation| incarnation.run == self.run())
            .map(|incarnation| incarnation.mark.clone());
        Incarnation {
            run: self.run(),
            mark: mark.unwrap_or_default(),
        }
    }

    /// Expires the lock at any time. This simulates clocks that cannot be trusted.
    pub fn expire(&mut self) {
        self.state.lock = None;
    }

    /// Takes the lock like another Redlock client: `SET lock value NX PX ttl`. Returns `false` if it is already taken.
    pub fn lock(&mut self, now: Instant, value: &str, ttl: Duration) -> bool {
        let free = self.owner(now).is_none();
        if free {
            self.state.lock = Some(Lock {
                value: value.to_owned(),
                until: now + ttl,
                ttl: None,
            });
        }
        free
    }

    /// Limits the rest of the lock's time to its `ttl`. It can be longer if the node's clock was ahead when the lock
    /// was taken, and was corrected later. The owner relies on no more than the `ttl`.
    fn limit_lock(&mut self, now: Instant) {
        if !self.rules.enforce(Rule::LockEndsAtTtl) {
            return;
        }
        if let Some(Lock {
            until,
            ttl: Some(ttl),
            ..
        }) = &mut self.state.lock
        {
            *until = (*until).min(now + *ttl);
        }
    }

    /// Returns the value of the lock key, unless it has expired.
    fn owner(&self, now: Instant) -> Option<&str> {
        self.state
            .lock
            .as_ref()
            .filter(|lock| lock.until > now)
            .map(|lock| lock.value.as_str())
    }

    /// Executes a request at the time `now` of the node's clock. Returns the reply and the published messages.
    #[expect(
        clippy::too_many_lines,
        reason = "one arm for each script that it imitates"
    )]
    pub fn apply(&mut self, now: Instant, request: &Request) -> (Reply, Vec<NodeMessage>) {
        self.limit_lock(now);
        let mut messages = Vec::new();
        let led_before = self.state.led;
        // `None` means that the node refuses the request.
        let body = match request {
            Request::Release { owner, publish } => (self.owner(now) == Some(&owner.to_string()))
                .then(|| {
                    self.state.lock = None;
                    messages.extend(publish.then(|| NodeMessage::LockReleased {
                        owner: owner.clone(),
                        listeners: self.listeners,
                    }));
                    Body::Empty
                }),
            Request::AskForLease { agent } => {
                messages.push(NodeMessage::LeaseWanted {
                    by: agent.to_string(),
                });
                Some(Body::Empty)
            }
            Request::PrepareSeed { mark } => (!self.intact()).then(|| {
                self.state.marked = Some(Incarnation {
                    run: self.run(),
                    mark: mark.clone(),
                });
                Body::Empty
            }),
            Request::ReadStale { incarnation } => (!self.intact() && self.is_prepared(incarnation))
                .then(|| Body::Records(self.state.records.values().cloned().collect())),
            Request::Seed {
                incarnation,
                promised,
                led,
                records,
            } => self.may_seed(incarnation).then(|| {
                self.state = NodeState {
                    seeded: Some(Incarnation {
                        run: self.run(),
                        mark: incarnation.mark.clone(),
                    }),
                    marked: None,
                    promised: *promised,
                    led: *led,
                    lock: self.state.lock.take(),
                    records: records
                        .iter()
                        .map(|record| (record.id.clone(), Record::clone(record)))
                        .collect(),
                };
                Body::Empty
            }),
            Request::Offer { records } => (!self.intact()).then(|| {
                for offered in records.iter() {
                    let known = self
                        .state
                        .records
                        .remove(&offered.id)
                        .unwrap_or_else(|| Record::clone(offered));
                    self.state
                        .records
                        .insert(offered.id.clone(), known.merge(Record::clone(offered)));
                }
                Body::Empty
            }),
            // An amnesiac node may have forgotten a promise or a record, so it refuses all the following requests.
            _ if !self.intact() => None,
            Request::Grant {
                token,
                agent,
                ttl,
                former,
            } => {
                let refused = !self.may_grant(now, *token, agent, former.as_ref());
                (!refused).then(|| {
                    let owner = Owner::Agent {
                        agent: agent.clone(),
                        token: *token,
                    };
                    self.state.promised = *token;
                    self.state.lock = Some(Lock {
                        value: owner.to_string(),
                        until: now + *ttl,
                        ttl: Some(*ttl),
                    });
                    messages.push(NodeMessage::LockTaken { owner, ttl: *ttl });
                    Body::Empty
                })
            }
            Request::Renew { token, owner, ttl } => {
                let value = owner.to_string();
                // PROTOCOL 1: the promise decides. A free lock is taken again, as after a seed, which contains no lock.
                let may_renew = self.state.promised == *token
                    && self.owner(now).is_none_or(|held| held == value);
                may_renew.then(|| {
                    self.state.led = true;
                    self.state.lock = Some(Lock {
                        value,
                        until: now + *ttl,
                        ttl: Some(*ttl),
                    });
                    messages.push(NodeMessage::LockTaken {
                        owner: owner.clone(),
                        ttl: *ttl,
                    });
                    Body::Empty
                })
            }
            Request::Read { token } => (self.state.promised == *token
                || !self.rules.enforce(Rule::FencedRead))
            .then(|| Body::Records(self.state.records.values().cloned().collect())),
            Request::Put { token, entries } => {
                (self.state.promised == *token || !self.rules.enforce(Rule::FencedPut)).then(|| {
                    self.state.led = true;
                    Body::Verdicts(
                        entries
                            .iter()
                            .map(|entry| self.put(*token, entry))
                            .collect(),
                    )
                })
            }
            // M4: the ledger is closed, so the agent must record the result in the next set.
            Request::Finish { .. }
                if self.state.records.contains_key(NEXT)
                    && self.rules.enforce(Rule::RefuseResults) =>
            {
                Some(Body::Closed)
            }
            Request::Finish { id, result } => self.finish(id, result).then_some(Body::Empty),
            Request::Peek { ids: Some(ids) } => Some(Body::Records(
                ids.iter()
                    .filter_map(|id| self.state.records.get(id))
                    .cloned()
                    .collect(),
            )),
            Request::Peek { ids: None } => Some(Body::Records(
                self.state.records.values().cloned().collect(),
            )),
            Request::Delete { token, seq, ids } => (self.state.promised == *token).then(|| {
                for id in ids.iter() {
                    if self
                        .state
                        .records
                        .get(id)
                        .is_some_and(|known| (known.token, known.seq) <= (*token, *seq))
                    {
                        self.state.records.remove(id);
                    }
                }
                Body::Empty
            }),
        };
        if self.state.led && !led_before && !matches!(request, Request::Seed { .. }) {
            messages.insert(0, NodeMessage::FirstLeader);
        }

        let remaining = |until: Instant| until.since(now);
        let reply = Reply {
            incarnation: self.incarnation(),
            intact: self.intact(),
            // A time in the state would multiply the states that a model checker visits.
            intact_for: None,
            promised: self.state.promised,
            led: self.state.led,
            owner: self.owner(now).map(|value| {
                (
                    Owner::parse(value),
                    self.state.lock.as_ref().map(|lock| remaining(lock.until)),
                )
            }),
            is_full: false,
            time: now.as_nanos() / 1000,
            accepted: body.as_ref().is_some_and(|body| *body != Body::Closed),
            body: body.unwrap_or(Body::Empty),
        };
        (reply, messages)
    }

    /// Returns whether the node still has the run id and the mark of this incarnation (PROTOCOL 7d).
    fn is_prepared(&self, incarnation: &Incarnation) -> bool {
        incarnation.run == self.run() && self.state.marked.as_ref() == Some(incarnation)
    }

    /// Returns whether the node grants the token (PROTOCOL 1).
    fn may_grant(&self, now: Instant, token: u64, agent: &AgentId, former: Option<&Owner>) -> bool {
        let owner = self.owner(now);
        let may_take_lock = owner.is_some_and(|value| {
            let former = former.is_some_and(|former| former.to_string() == value);
            let same_process = value.starts_with(&format!("{agent}:"));
            let same_pod = !self.rules.enforce(Rule::OnlySeenPredecessor)
                && value.starts_with(&agent.pod_prefix());
            same_process || former || same_pod
        });
        let stale = if self.rules.enforce(Rule::StrictPromise) {
            token <= self.state.promised
        } else {
            token < self.state.promised
        };
        let foreign = owner.is_some() && !may_take_lock;
        !foreign && !stale
    }

    /// Returns whether the node accepts a seed (PROTOCOL 7d).
    fn may_seed(&self, incarnation: &Incarnation) -> bool {
        let is_repeated = !self.rules.enforce(Rule::SeedAmnesiacOnly)
            && self.state.seeded.as_ref() == Some(incarnation);
        let is_marked_amnesiac = !self.intact()
            && (self.is_prepared(incarnation) || !self.rules.enforce(Rule::SeedOneIncarnation));
        is_marked_amnesiac || is_repeated
    }

    /// Stores one record (PROTOCOL 3 to 5). The caller has checked the promise.
    fn put(&mut self, token: u64, Entry { record, claim }: &Entry) -> PutVerdict {
        let mut record = Record::clone(record);
        if let Some(known) = self.state.records.get(&record.id) {
            if *claim
                && known.done_by_other(&record.nonce).is_some()
                && self.rules.enforce(Rule::ClaimRefusal)
            {
                return PutVerdict::Done(known.clone());
            }
            let is_older = is_before((token, record.seq), (known.token, known.seq), self.rules);
            if is_older && self.rules.enforce(Rule::PutOrder) {
                return PutVerdict::Superseded;
            }
            if self.rules.enforce(Rule::StickyResults) {
                // Stored results take precedence over those in the request.
                let requested = std::mem::replace(&mut record.results, known.results.clone());
                for result in requested {
                    record.add_result(result);
                }
            }
        }
        self.state.records.insert(record.id.clone(), record);
        PutVerdict::Stored
    }

    /// Stores a result if its attempt is the current one (PROTOCOL 6). Returns whether the node acknowledges it.
    fn finish(&mut self, id: &str, result: &RunResult) -> bool {
        let Some(known) = self.state.records.get_mut(id) else {
            return false;
        };

        // An attempt keeps its first result, unless "done" replaces "not done" (PROTOCOL 4). The node acknowledges the
        // repetition, even if a later attempt has started since.
        if known
            .result(&result.nonce)
            .is_some_and(|known| known.done || !result.done)
        {
            return true;
        }

        let current = known.nonce == result.nonce;
        if current {
            known.add_result(result.clone());
        }
        current
    }
}

#[cfg(test)]
mod tests;
