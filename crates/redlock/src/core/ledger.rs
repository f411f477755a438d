//! Ledger operations in flight: writes, results, reads and deletions (PROTOCOL 3 to 6).
//!
//! An operation counts only when a majority has acknowledged it, but commands get lost and nodes restart. So each
//! operation remembers which incarnations have acknowledged, and is sent again to the others. Writes and deletions end
//! with the term. Results and reads need no term, and end at a deadline.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::sync::Arc;

use super::{Action, Core, ElectionUpdate, Node, NodeId, OpId, Phase, Purpose, TRANSFER, Timer};
use crate::clock::Instant;
use crate::ledger::{FinishError, Put, PutError, ReadError};
use crate::message::{Body, Entry, Incarnation, PutVerdict, Reply, Request};
use crate::record::{self, NEXT, Record, Records, RunResult};
use crate::rule::{Rule, Rules};

/// Ledger operation whose outcome is not known yet.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Operation {
    Put(Vec<PutItem>),
    Finish(Finish),
    Read(RecordRead),
    Delete(RecordDelete),
}

/// Part of an operation that a command carries.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum OperationPart {
    /// These items of a put, each with the sequence number that was sent.
    Items(Arc<[(usize, u64)]>),
    /// This round of recording a result.
    Round(u64),
    /// The whole operation: a read or a deletion.
    Single,
}

/// One record to store.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct PutItem {
    record: Arc<Record>,
    claim: bool,
    acks: Acks,
    /// Result that a node returned when it refused the claim. The record is then written with it (PROTOCOL 5).
    refused: Option<RunResult>,
    outcome: Option<Result<(), PutError>>,
}

/// A result to record.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Finish {
    id: Arc<str>,
    result: Arc<RunResult>,
    round: u64,
    /// Incarnations that acknowledged the first round. `None` until the second round starts.
    first_round_acks: Option<Acks>,
    acks: Acks,
    /// Intact nodes on which this attempt is not the current one.
    refused: BTreeSet<NodeId>,
    deadline: Instant,
}

/// Results that the leader records by puts, many in one round.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct ResultQueue {
    /// Results that wait until the put in flight ends.
    waiting: Vec<(OpId, Finish)>,
    /// Results of the put in flight, in the order of its items.
    sent: Vec<(OpId, Finish)>,
    /// Id of the put in flight.
    put: Option<OpId>,
    /// Number of puts so far. Their ids count down from the highest one, and the driver's own ids start at 1. Each put
    /// needs its own id, because replies to an earlier one may still arrive.
    puts: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct RecordRead {
    ids: Option<Arc<[String]>>,
    /// Whether to ignore nodes that hold [`NEXT`] (M4).
    skips_closed: bool,
    acks: Acks,
    found: BTreeMap<NodeId, Vec<Record>>,
    deadline: Instant,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct RecordDelete {
    ids: Arc<[String]>,
    seq: u64,
    acks: Acks,
}

/// Nodes that acknowledged an operation, with their incarnations.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Acks(Vec<(NodeId, Incarnation)>);

impl Acks {
    fn add(&mut self, node: NodeId, incarnation: Incarnation) {
        self.0.retain(|(acked_node, _)| *acked_node != node);
        self.0.push((node, incarnation));
    }

    fn contains(&self, node: NodeId, incarnation: &Incarnation) -> bool {
        self.0.iter().any(|(acked_node, acked_incarnation)| {
            *acked_node == node && acked_incarnation == incarnation
        })
    }

    /// Returns whether the node's current incarnation has acknowledged. Old incarnations do not count (PROTOCOL 9).
    fn has(&self, id: NodeId, node: &Node) -> bool {
        node.incarnation
            .as_ref()
            .is_some_and(|incarnation| self.contains(id, incarnation))
    }

    fn count(&self, nodes: &[Node], rules: Rules) -> usize {
        if !rules.enforce(Rule::IgnoreOldIncarnations) {
            return self.0.len();
        }
        nodes
            .iter()
            .enumerate()
            .filter(|(id, node)| self.has(*id, node))
            .count()
    }
}

impl Core {
    /// Starts to write records in the term `token` (PROTOCOL 3, 5).
    pub(super) fn put(&mut self, op: OpId, token: u64, puts: Vec<Put>) {
        let Some(term) = self.term().filter(|term| term.token == token) else {
            let results = puts.iter().map(|_| Err(PutError::TermLost)).collect();
            return self.actions.push(Action::ReportPut { op, results });
        };
        let items = puts.into_iter().map(
            |Put {
                 id,
                 attempt,
                 nonce,
                 data,
             }| {
                let known = term.records.get(&id).cloned();
                let claim = known.as_ref().is_none_or(|known| known.nonce != nonce);
                // PROTOCOL 5: if the leader knows that another attempt is done, the item fails without being sent.
                let done = known
                    .as_ref()
                    .and_then(|known| known.done_by_other(&nonce))
                    .cloned();
                let results = known.map_or_default(|known| known.results.clone());
                let seq = term.next_seq();
                PutItem {
                    record: Arc::new(Record {
                        id,
                        attempt,
                        token,
                        seq,
                        nonce,
                        data,
                        results,
                    }),
                    claim,
                    acks: Acks::default(),
                    refused: None,
                    outcome: done.map(|done| Err(PutError::AlreadyDone(done))),
                }
            },
        );
        let mut items: Vec<_> = items.collect();
        // PROTOCOL 3: if the put names a record twice, only its last item is written.
        let mut ids = BTreeSet::new();
        for item in items
            .iter_mut()
            .rev()
            .filter(|item| !ids.insert(item.record.id.clone()))
        {
            item.outcome = Some(Err(PutError::Overtaken));
        }
        self.supersede(op, &items);
        self.start_operation(op, Operation::Put(items));
    }

    /// Ends earlier writes of the same records, so that each record has at most one write in flight. Otherwise the
    /// correction of a refused claim could undo a later claim that a majority has stored.
    fn supersede(&mut self, op: OpId, items: &[PutItem]) {
        let ids = items.iter().map(|item| &item.record.id);
        // Registers this put as the writer of each record, and collects the puts that it replaces.
        let earlier: Vec<_> = ids
            .filter_map(|id| Some((id, self.writing.insert(id.clone(), op)?)))
            .filter(|(_, earlier)| *earlier != op)
            .collect();
        if !self.rules.enforce(Rule::OneWrite) {
            return;
        }

        for (id, earlier) in earlier {
            let Some(Operation::Put(items)) = self.operations.get_mut(&earlier) else {
                continue;
            };
            let same = |other: &&mut PutItem| other.record.id == *id && other.outcome.is_none();
            for item in items.iter_mut().filter(same) {
                item.outcome = Some(Err(PutError::Overtaken));
            }
            self.advance_operation(earlier);
        }
    }

    /// Starts to record a result (PROTOCOL 6): by a put if possible, which takes one round, or else by nonce in two.
    pub(super) fn finish(&mut self, op: OpId, id: String, result: RunResult) {
        self.last_round += 1;
        let finish = Finish {
            id: id.into(),
            result: Arc::new(result),
            round: self.last_round,
            first_round_acks: None,
            acks: Acks::default(),
            refused: BTreeSet::new(),
            deadline: self.now + self.timing.ttl,
        };
        if self.can_put(&finish) {
            self.results.waiting.push((op, finish));
            self.put_results();
        } else {
            self.start_operation(op, Operation::Finish(finish));
        }
    }

    /// Returns whether this agent leads and can record a result by a put: the result is of the current attempt, and no
    /// other write of the record is in flight.
    fn can_put(&self, finish: &Finish) -> bool {
        let Phase::Leading(term) = &self.phase else {
            return false;
        };
        let known = term.records.get(&*finish.id);
        known.is_some_and(|known| known.nonce == finish.result.nonce)
            && !self.writing.contains_key(&*finish.id)
            && !term.is_closing
            && !term.records.contains_key(NEXT)
    }

    /// Records all waiting results in one put (PROTOCOL 6). Only one such put is in flight, so the next one carries
    /// everything that arrives in the meantime.
    fn put_results(&mut self) {
        if self.results.put.is_some() {
            return;
        }
        self.results.puts += 1;
        let put = OpId::MAX - self.results.puts;
        let mut items = Vec::new();
        for (op, finish) in mem::take(&mut self.results.waiting) {
            // The term or the record may have changed while the result waited. Then it is recorded by nonce.
            let can_put = self.can_put(&finish);
            let known = self.term().and_then(|term| {
                if !can_put {
                    return None;
                }
                let known = term.records.get(&*finish.id)?;
                Some((Record::clone(known), term.token, term.next_seq()))
            });
            let Some((mut record, token, seq)) = known else {
                self.start_operation(op, Operation::Finish(finish));
                continue;
            };
            record.add_result(RunResult::clone(&finish.result));
            (record.token, record.seq) = (token, seq);
            self.writing.insert(record.id.clone(), put);
            items.push(PutItem {
                record: Arc::new(record),
                claim: false,
                acks: Acks::default(),
                refused: None,
                outcome: None,
            });
            self.results.sent.push((op, finish));
        }
        if !items.is_empty() {
            self.results.put = Some(put);
            self.start_operation(put, Operation::Put(items));
        }
    }

    /// Reports the results that a put has stored. The others are recorded by nonce, because a newer write or the end of
    /// the term does not invalidate them.
    fn on_results_put(&mut self, outcomes: Vec<Result<(), PutError>>) {
        self.results.put = None;
        for ((op, finish), outcome) in mem::take(&mut self.results.sent).into_iter().zip(outcomes) {
            match outcome {
                Ok(()) => self
                    .actions
                    .push(Action::ReportFinish { op, result: Ok(()) }),
                Err(_) => self.start_operation(op, Operation::Finish(finish)),
            }
        }
        self.put_results();
    }

    /// Makes the leader record further results only by nonce (M3). A put could arrive after the last read of the
    /// ledger, and the next set of nodes would lack its result.
    pub fn close_ledger(&mut self) {
        if let Some(term) = self.term() {
            term.is_closing = true;
        }
    }

    pub(super) fn read_records(&mut self, op: OpId, ids: Option<Vec<String>>) {
        let deadline = self.now + self.timing.ledger_timeout();
        // M4: a closed ledger counts only for the read that carries it to the next set. Each other read also requests
        // `NEXT`, to recognize such a node.
        let skips_closed = op != TRANSFER && self.rules.enforce(Rule::IgnoreClosedReads);
        let next = skips_closed.then(|| NEXT.to_owned());
        let read = RecordRead {
            ids: ids.map(|ids| ids.into_iter().chain(next).collect()),
            skips_closed,
            acks: Acks::default(),
            found: BTreeMap::new(),
            deadline,
        };
        self.start_operation(op, Operation::Read(read));
    }

    pub(super) fn delete_records(&mut self, op: OpId, token: u64, ids: Vec<String>) {
        let Some(term) = self.term().filter(|term| term.token == token) else {
            return self.actions.push(Action::ReportDelete {
                op,
                result: Err(PutError::TermLost),
            });
        };
        let seq = term.next_seq();
        self.start_operation(
            op,
            Operation::Delete(RecordDelete {
                ids: ids.into(),
                seq,
                acks: Acks::default(),
            }),
        );
    }

    fn start_operation(&mut self, op: OpId, operation: Operation) {
        if self.operations.is_empty() {
            self.set_resend_timer();
        }
        self.operations.insert(op, operation);
        // No node has acknowledged anything yet, so all get the same request.
        if !self.nodes.is_empty()
            && let Some((request, part)) = self.next_request(op, 0)
        {
            for node in 0..self.nodes.len() {
                let purpose = Purpose::Operation(op, part.clone());
                self.send(node, request.clone(), purpose);
            }
        }
        self.advance_operation(op);
    }

    fn set_resend_timer(&mut self) {
        let timeout = self.timing.node_timeout();
        self.set_timer(Timer::Resend, self.now + timeout / 2, timeout / 2);
    }

    /// Sends operations again to nodes that have not acknowledged them and have no command in flight.
    pub(super) fn resend(&mut self) {
        let mut pending = BTreeSet::new();
        for call in self.calls.values() {
            if let Purpose::Operation(op, _) = call.purpose {
                pending.insert((op, call.node));
            }
        }

        let ops: Vec<_> = self.operations.keys().copied().collect();
        for op in ops {
            let none_in_flight = (0..self.nodes.len()).all(|node| !pending.contains(&(op, node)));
            if self.expire(op) {
                continue;
            }
            if let Some(Operation::Finish(finish)) = self.operations.get_mut(&op)
                && none_in_flight
                && finish.first_round_acks.is_some()
            {
                // The second round can no longer complete, so both rounds start again.
                self.last_round += 1;
                finish.round = self.last_round;
                finish.first_round_acks = None;
                finish.acks = Acks::default();
            }
            for node in 0..self.nodes.len() {
                if !pending.contains(&(op, node)) {
                    self.send_operation(op, node);
                }
            }
        }
        if !self.operations.is_empty() {
            self.set_resend_timer();
        }
    }

    /// Ends a read or a finish after its deadline, and returns whether it did. The driver can repeat the operation.
    fn expire(&mut self, op: OpId) -> bool {
        match self.operations.get(&op) {
            Some(Operation::Finish(finish)) if self.now >= finish.deadline => {
                self.end_finish(op, Err(FinishError::Unreachable));
            }
            Some(Operation::Read(read)) if self.now >= read.deadline => {
                self.operations.remove(&op);
                self.actions.push(Action::ReportRead {
                    op,
                    result: Err(ReadError::Unreachable),
                });
            }
            _ => return false,
        }
        true
    }

    /// Sends a node the part of an operation that it has not acknowledged.
    fn send_operation(&mut self, op: OpId, id: NodeId) {
        if let Some((request, part)) = self.next_request(op, id) {
            self.send(id, request, Purpose::Operation(op, part));
        }
    }

    /// Returns the request for the part of an operation that a node has not acknowledged.
    fn next_request(&self, op: OpId, id: NodeId) -> Option<(Request, OperationPart)> {
        let node = &self.nodes[id];
        match self.operations.get(&op)? {
            Operation::Put(items) => {
                let token = self.term_token()?;
                let needs_ack = |item: &PutItem| item.outcome.is_none() && !item.acks.has(id, node);
                let unacked = || items.iter().enumerate().filter(|(_, item)| needs_ack(item));
                let entries: Arc<[_]> = unacked()
                    .map(|(_, item)| Entry {
                        record: item.record.clone(),
                        claim: item.claim,
                    })
                    .collect();
                let sent = unacked().map(|(index, item)| (index, item.record.seq));
                let part = OperationPart::Items(sent.collect());
                (!entries.is_empty()).then_some((Request::Put { token, entries }, part))
            }
            Operation::Finish(finish) => {
                // PROTOCOL 6: the second round goes only to nodes that acknowledged the first one.
                let is_in_round = finish
                    .first_round_acks
                    .as_ref()
                    .is_none_or(|first| first.has(id, node));
                let request = Request::Finish {
                    id: finish.id.clone(),
                    result: finish.result.clone(),
                };
                (is_in_round && !finish.acks.has(id, node))
                    .then_some((request, OperationPart::Round(finish.round)))
            }
            Operation::Read(read) => {
                let request = Request::Peek {
                    ids: read.ids.clone(),
                };
                (!read.acks.has(id, node)).then_some((request, OperationPart::Single))
            }
            Operation::Delete(delete) => {
                let request = Request::Delete {
                    token: self.term_token()?,
                    seq: delete.seq,
                    ids: delete.ids.clone(),
                };
                (!delete.acks.has(id, node)).then_some((request, OperationPart::Single))
            }
        }
    }

    pub(super) fn on_operation_reply(
        &mut self,
        op: OpId,
        part: OperationPart,
        id: NodeId,
        reply: Option<Reply>,
    ) {
        let Some(reply) = reply else { return };
        match (self.operations.get_mut(&op), part) {
            // PROTOCOL 3: the node has not promised this term's token. It can still grant this token or a new
            // one. If a majority has a higher one, the term ends.
            (Some(Operation::Put(_) | Operation::Delete(_)), _) if !reply.accepted => {
                if reply.intact
                    && let Some(token) = self.term_token().filter(|token| reply.promised != *token)
                {
                    self.request_grant_in_term(id, token);
                }
                self.resign_if_outvoted();
            }
            (Some(Operation::Put(_)), OperationPart::Items(sent)) => {
                let Body::Verdicts(verdicts) = reply.body else {
                    return;
                };
                for ((index, seq), verdict) in sent.iter().zip(verdicts) {
                    self.on_item_reply(op, *index, *seq, id, &reply.incarnation, verdict);
                }
            }
            // M4: the ledger continues in another set of nodes. The agent records the result there.
            (Some(Operation::Finish(_)), _) if reply.body == Body::Closed => {}
            (Some(Operation::Finish(finish)), OperationPart::Round(round))
                if finish.round == round =>
            {
                // PROTOCOL 6: the second round counts only for incarnations that acknowledged the first one.
                let counts = finish
                    .first_round_acks
                    .as_ref()
                    .is_none_or(|first| first.contains(id, &reply.incarnation));
                if reply.accepted && counts {
                    finish.refused.remove(&id);
                    finish.acks.add(id, reply.incarnation);
                } else if !reply.accepted && reply.intact {
                    finish.refused.insert(id);
                }
            }
            (Some(Operation::Read(read)), OperationPart::Single) => {
                let Body::Records(records) = reply.body else {
                    return;
                };
                // M4: the next set may have claims that this node will never see.
                if read.skips_closed && records.iter().any(|record| record.id == NEXT) {
                    return;
                }
                read.acks.add(id, reply.incarnation);
                read.found.insert(id, records);
            }
            (Some(Operation::Delete(delete)), OperationPart::Single) => {
                delete.acks.add(id, reply.incarnation);
            }
            _ => {}
        }
        self.advance_operation(op);
    }

    /// Handles a node's verdict on the item `index` of a put, which was sent with the sequence number `seq`.
    fn on_item_reply(
        &mut self,
        op: OpId,
        index: usize,
        seq: u64,
        node: NodeId,
        incarnation: &Incarnation,
        verdict: PutVerdict,
    ) {
        let Some(Operation::Put(items)) = self.operations.get_mut(&op) else {
            return;
        };
        let item = &mut items[index];
        // Ignore replies to an earlier version of this item.
        if item.outcome.is_some() || item.record.seq != seq {
            return;
        }

        match verdict {
            PutVerdict::Stored => item.acks.add(node, incarnation.clone()),
            PutVerdict::Superseded => item.outcome = Some(Err(PutError::Overtaken)),
            PutVerdict::Done(stored) => {
                let Some(result) = stored.done_by_other(&item.record.nonce).cloned() else {
                    return;
                };
                let Phase::Leading(term) = &mut self.phase else {
                    return;
                };
                // PROTOCOL 5: the leader drops the claim, and writes the record with the result instead. The higher
                // sequence number replaces copies of the claim that other nodes have stored.
                let known = term
                    .records
                    .get(&stored.id)
                    .map(|known| Record::clone(known));
                let token = term.token;
                let seq = term.next_seq();
                let merged = match known {
                    Some(known) => known.merge(stored),
                    None => stored,
                };
                item.record = Arc::new(Record {
                    token,
                    seq,
                    ..merged
                });
                item.claim = false;
                item.acks = Acks::default();
                item.refused = Some(result);
                let correction = item.record.clone();
                for node in 0..self.nodes.len() {
                    let entry = Entry {
                        record: correction.clone(),
                        claim: false,
                    };
                    let part = OperationPart::Items(Arc::new([(index, seq)]));
                    self.send(
                        node,
                        Request::Put {
                            token,
                            entries: Arc::new([entry]),
                        },
                        Purpose::Operation(op, part),
                    );
                }
            }
        }
    }

    /// Ends an operation, or starts its next round, if enough nodes have acknowledged.
    fn advance_operation(&mut self, op: OpId) {
        let majority = self.majority();
        match self.operations.get_mut(&op) {
            Some(Operation::Put(items)) => {
                let mut stored = Vec::new();
                let needed = if self.rules.enforce(Rule::ClaimMajority) {
                    majority
                } else {
                    1
                };
                for item in items.iter_mut().filter(|item| item.outcome.is_none()) {
                    if item.acks.count(&self.nodes, self.rules) >= needed {
                        // PROTOCOL 5: after a refusal, the majority has stored the other attempt's result, and not the
                        // claim. So the claim fails.
                        item.outcome = Some(
                            item.refused
                                .take()
                                .map_or(Ok(()), |done| Err(PutError::AlreadyDone(done))),
                        );
                        stored.push(item.record.clone());
                    }
                }
                let decided = items.iter().all(|item| item.outcome.is_some());
                self.update_records(stored);
                if decided && let Some(Operation::Put(items)) = self.operations.remove(&op) {
                    for item in &items {
                        if self.writing.get(&item.record.id) == Some(&op) {
                            self.writing.remove(&item.record.id);
                        }
                    }
                    let results = items.into_iter().filter_map(|item| item.outcome).collect();
                    self.end_put(op, results);
                }
            }
            Some(Operation::Finish(finish)) => {
                if finish.acks.count(&self.nodes, self.rules) >= majority {
                    if finish.first_round_acks.is_some() || !self.rules.enforce(Rule::FinishTwice) {
                        return self.end_finish(op, Ok(()));
                    }
                    // PROTOCOL 6: the second round starts after the first majority, and goes to the same incarnations.
                    // One round is not enough: a node may have acknowledged, crashed, and been seeded without the
                    // result before the last acknowledgement arrived.
                    self.last_round += 1;
                    finish.round = self.last_round;
                    finish.first_round_acks = Some(mem::take(&mut finish.acks));
                    for node in 0..self.nodes.len() {
                        self.send_operation(op, node);
                    }
                } else if finish.refused.len() >= majority {
                    self.end_finish(op, Err(FinishError::NotCurrent));
                }
            }
            Some(Operation::Read(read)) if read.acks.count(&self.nodes, self.rules) >= majority => {
                let mut merged = Records::new();
                let is_current_incarnation = |id: &NodeId| read.acks.has(*id, &self.nodes[*id]);
                for (_, records) in mem::take(&mut read.found)
                    .into_iter()
                    .filter(|(id, _)| is_current_incarnation(id))
                {
                    record::merge_into(&mut merged, records, self.rules);
                }
                self.operations.remove(&op);
                let records = merged.into_values().map(Arc::unwrap_or_clone).collect();
                self.actions.push(Action::ReportRead {
                    op,
                    result: Ok(records),
                });
            }
            Some(Operation::Delete(delete))
                if delete.acks.count(&self.nodes, self.rules) >= majority =>
            {
                let ids = delete.ids.clone();
                self.operations.remove(&op);
                if let Some(term) = self.term() {
                    for id in &*ids {
                        term.records.remove(id);
                    }
                }
                self.actions
                    .push(Action::Notify(ElectionUpdate::RecordsDeleted(ids)));
                self.actions
                    .push(Action::ReportDelete { op, result: Ok(()) });
            }
            _ => {}
        }
    }

    fn end_put(&mut self, op: OpId, results: Vec<Result<(), PutError>>) {
        if self.results.put == Some(op) {
            self.on_results_put(results);
        } else {
            self.actions.push(Action::ReportPut { op, results });
        }
    }

    fn end_finish(&mut self, op: OpId, result: Result<(), FinishError>) {
        let Some(Operation::Finish(finish)) = self.operations.remove(&op) else {
            return;
        };
        if result.is_ok()
            && let Some(term) = self.term()
            && let Some(known) = term.records.get(&*finish.id)
        {
            let mut record = Record::clone(known);
            record.add_result(RunResult::clone(&finish.result));
            self.update_records(vec![Arc::new(record)]);
        }
        self.actions.push(Action::ReportFinish { op, result });
    }

    /// Updates the leader's records after a majority has stored them.
    fn update_records(&mut self, stored: Vec<Arc<Record>>) {
        let Some(term) = self.term() else { return };
        if stored.is_empty() {
            return;
        }

        let stored: Vec<_> = stored
            .into_iter()
            .map(|record| match term.records.get(&record.id) {
                // PROTOCOL 4: a merge keeps known results and a newer known write. If there is neither, the stored
                // record simply replaces the known one.
                Some(known)
                    if !known.results.is_empty()
                        || (known.token, known.seq) > (record.token, record.seq) =>
                {
                    Arc::new(Record::clone(known).merge(Arc::unwrap_or_clone(record)))
                }
                _ => record,
            })
            .collect();
        term.records.extend(
            stored
                .iter()
                .map(|record| (record.id.clone(), record.clone())),
        );
        self.actions
            .push(Action::Notify(ElectionUpdate::RecordsChanged(stored)));
    }

    /// Returns whether a write of this term is in flight.
    #[must_use]
    pub fn is_writing(&self) -> bool {
        self.operations
            .values()
            .any(|operation| matches!(operation, Operation::Put(_) | Operation::Delete(_)))
    }

    /// Returns the records of all writes in flight.
    pub(super) fn in_flight(&self) -> Vec<Record> {
        let puts = self
            .operations
            .values()
            .filter_map(|operation| match operation {
                Operation::Put(items) => Some(items),
                _ => None,
            });
        puts.flatten()
            .filter(|item| item.outcome.is_none())
            .map(|item| Record::clone(&item.record))
            .collect()
    }

    /// Ends the writes of a term. Their outcome stays unknown. Results do not depend on the term, so they continue.
    pub(super) fn end_writes(&mut self) {
        self.writing.clear();
        for (op, operation) in mem::take(&mut self.operations) {
            match operation {
                Operation::Put(items) => {
                    let outcome = |item: PutItem| item.outcome.unwrap_or(Err(PutError::TermLost));
                    let results = items.into_iter().map(outcome).collect();
                    self.end_put(op, results);
                }
                Operation::Delete(_) => self.actions.push(Action::ReportDelete {
                    op,
                    result: Err(PutError::TermLost),
                }),
                Operation::Finish(_) | Operation::Read(_) => {
                    _ = self.operations.insert(op, operation);
                }
            }
        }
    }

    /// Ends all operations in flight, before another core replaces this one.
    #[must_use]
    pub fn end_operations(&mut self) -> Vec<Action> {
        self.close_ledger();
        self.end_writes();
        for (op, operation) in mem::take(&mut self.operations) {
            match operation {
                Operation::Read(_) => self.actions.push(Action::ReportRead {
                    op,
                    result: Err(ReadError::Unreachable),
                }),
                Operation::Finish(_) => {
                    self.actions.push(Action::ReportFinish {
                        op,
                        result: Err(FinishError::Unreachable),
                    });
                }
                Operation::Put(_) | Operation::Delete(_) => {}
            }
        }
        mem::take(&mut self.actions)
    }
}
