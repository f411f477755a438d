//! Moves the ledger from one set of nodes to another while agents run.
//!
//! The agent's file lists sets of nodes, the oldest first. Each set has an epoch, its own keys and its own [`Core`], so
//! the protocol holds in each set by itself. The old ledger names the set where the ledger continues, in the record
//! [`NEXT`]:
//!
//! 1. The leader continues its work until every node of the newest set accepts writes (M3).
//! 2. It stops making claims, waits for its writes in flight, and puts [`NEXT`]. From then on, the nodes accept no
//!    results (M3, M4).
//! 3. It reads all records once more and starts the next set with them (M5, M6).
//!
//! If the leader dies, the next leader of the old set finds [`NEXT`] and repeats step 3. This is safe because the old
//! ledger no longer changes. During the move, the leader keeps the lock of the old set, so that no other agent repeats
//! the step needlessly. `docs/internals/protocol.md` lists the rules M1 to M10.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;

use crate::clock::Instant;
use crate::core::{Action, Config, Core, ElectionUpdate, Event, InitialState, TRANSFER};
use crate::ledger::{Put, PutError};
use crate::record::{Data, NEXT, Record};
use crate::rule::Rule;
use crate::{AgentId, Candidacy};

/// Number of a set of nodes. A newer set has a higher epoch.
pub type Epoch = u64;

/// Actions that the driver must execute, each with its set.
pub type Actions = Vec<(Epoch, Action)>;

/// The sets of nodes that an agent's file lists.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct NodeList {
    /// Number of nodes in each set.
    pub sets: BTreeMap<Epoch, usize>,
    /// Whether the only listed set must not start empty yet. Some agents may still use an older set.
    pub awaits_agents: bool,
}

/// Progress of this agent in moving the ledger.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Transfer {
    /// Does not move the ledger.
    Idle,
    /// Leads, but makes no more claims, and waits for its writes in flight.
    AwaitingWrites(Epoch),
    /// Puts [`NEXT`].
    Closing,
    /// Reads all records. [`NEXT`] is stored, so they no longer change.
    Reading(Epoch),
    /// Has read all records.
    Read(Epoch, Vec<Record>),
    /// Starts the current set with these records.
    Carrying,
    /// Waits for a newer file: the ledger continues in a set that the agent's file does not list (M4).
    AwaitingFile,
}

/// One agent in the elections of all sets of nodes that its file lists. It is a candidate in one of them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct NodeSets {
    /// Configuration of each [`Core`], except for its process name and its number of nodes.
    config: Config,
    cores_made: u64,
    list: NodeList,
    current: Epoch,
    /// State machine of the current set.
    core: Core,
    /// State machines of the other listed sets.
    others: BTreeMap<Epoch, Core>,
    /// What the agent wants. During a move, the candidacy of `core` can differ from it.
    candidacy: Candidacy,
    transfer: Transfer,
}

impl NodeSets {
    /// Creates an agent that is no candidate and knows no sets. `config.nodes` is ignored.
    #[must_use]
    pub fn new(config: Config) -> Self {
        let core = Core::new(Config {
            nodes: 0,
            ..config.clone()
        });
        Self {
            config,
            cores_made: 0,
            list: NodeList::default(),
            current: 0,
            core,
            others: BTreeMap::new(),
            candidacy: Candidacy::default(),
            transfer: Transfer::Idle,
        }
    }

    /// Returns the epoch of the set in which the agent is a candidate.
    #[must_use]
    pub fn current(&self) -> Epoch {
        self.current
    }

    /// Returns the sets that the agent's file lists.
    #[must_use]
    pub fn list(&self) -> &NodeList {
        &self.list
    }

    /// Returns the state machine of the current set.
    #[must_use]
    pub fn core(&self) -> &Core {
        &self.core
    }

    /// Returns the epoch of the newest set, if the ledger has not moved there yet.
    #[must_use]
    pub fn next(&self) -> Option<Epoch> {
        self.list
            .sets
            .keys()
            .next_back()
            .copied()
            .filter(|newest| *newest > self.current)
    }

    /// Returns whether no release is in flight.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        self.core.is_idle() && self.others.values().all(Core::is_idle)
    }

    /// Returns whether several sets are listed, this agent is a candidate, and no leader can make claims. This is
    /// normal for a short time. If it lasts, the move is stuck.
    #[must_use]
    pub fn is_stuck(&self) -> bool {
        let claims_are_stopped = match self.transfer {
            Transfer::Idle => self.core.leader().is_none(),
            Transfer::AwaitingFile => false,
            _ => true,
        };
        claims_are_stopped && self.candidacy.is_candidate() && self.list.sets.len() > 1
    }

    fn holds(&self, rule: Rule) -> bool {
        self.config.rules.enforce(rule)
    }

    fn cores(&self) -> impl Iterator<Item = (Epoch, &Core)> {
        self.others
            .iter()
            .map(|(epoch, core)| (*epoch, core))
            .chain([(self.current, &self.core)])
    }

    fn core_mut(&mut self, epoch: Epoch) -> Option<&mut Core> {
        if epoch == self.current {
            Some(&mut self.core)
        } else {
            self.others.get_mut(&epoch)
        }
    }

    fn make_core(&mut self, nodes: usize) -> Core {
        self.cores_made += 1;
        // Each core counts its tokens and marks by itself. So each needs its own process name.
        let process = format!("{}.{}", self.config.agent.process, self.cores_made);
        let agent = AgentId {
            process,
            ..self.config.agent.clone()
        };
        let promised = if self.holds(Rule::CarryToken) {
            self.core.highest_token()
        } else {
            0
        };
        let min_token = self.config.min_token.max(promised);
        Core::new(Config {
            agent,
            nodes,
            min_token,
            ..self.config.clone()
        })
    }

    /// Removes sets that the agent's file no longer lists, or lists with other nodes.
    #[must_use]
    pub fn close(&mut self, now: Instant, sets: &BTreeSet<Epoch>) -> Actions {
        let mut actions = Actions::new();
        for epoch in sets {
            let Some(core) = self.core_mut(*epoch) else {
                continue;
            };
            let mut last_actions = core.step(now, Event::SetCandidacy(Candidacy::Withdrawn));
            last_actions.extend(core.end_operations());
            // The agent follows only the election of the current set.
            if *epoch != self.current {
                last_actions.retain(|action| !matches!(action, Action::Notify(_)));
            }
            actions.extend(last_actions.into_iter().map(|action| (*epoch, action)));
            self.others.remove(epoch);
            self.list.sets.remove(epoch);
        }
        actions
    }

    /// Applies a new version of the agent's file. The caller has already closed the removed sets.
    #[must_use]
    pub fn set_list(&mut self, now: Instant, list: NodeList) -> Actions {
        let before = mem::replace(&mut self.list, list);
        let mut events = Vec::new();
        for (epoch, nodes) in self.list.sets.clone() {
            if !before.sets.contains_key(&epoch) {
                let core = self.make_core(nodes);
                self.others.insert(epoch, core);
            }
        }

        // If the current set was closed, or there was none yet, the agent continues in the oldest listed one.
        if !before.sets.contains_key(&self.current)
            && let Some((epoch, core)) = self.others.pop_first()
        {
            // The former set may have had leaders since the new one was listed.
            if self.core.led_before() && self.holds(Rule::CarryToken) {
                events.push((epoch, Event::MinToken(self.core.highest_token())));
            }
            (self.current, self.core) = (epoch, core);
            self.transfer = Transfer::Idle;
        } else if self.transfer == Transfer::AwaitingFile {
            // M4: this file may list the set where the ledger continues, so the agent tries again.
            self.transfer = Transfer::Idle;
        }
        // M6: the list decides whether a set may start empty. A set that this agent is starting keeps its carried
        // ledger.
        let state = self.initial_state();
        let epochs: Vec<_> = self.cores().map(|(epoch, _)| epoch).collect();
        let is_carrying = self.transfer == Transfer::Carrying;
        events.extend(
            epochs
                .into_iter()
                .filter(|epoch| !(is_carrying && *epoch == self.current))
                .map(|epoch| (epoch, Event::SetInitialState(state.clone()))),
        );
        events.push((self.current, Event::SetCandidacy(self.candidacy)));
        let mut actions = Actions::new();
        self.run(now, events, &mut actions);
        actions
    }

    /// Returns what a set without state starts with, unless this agent carries the ledger there (M6).
    fn initial_state(&self) -> InitialState {
        let ledger_is_elsewhere = self.list.sets.len() > 1 || self.list.awaits_agents;
        if ledger_is_elsewhere && self.holds(Rule::BringLedger) {
            InitialState::Awaited
        } else {
            InitialState::Empty
        }
    }

    /// Handles an event of one set, such as a reply or a timer.
    #[must_use]
    pub fn step(&mut self, now: Instant, epoch: Epoch, event: Event) -> Actions {
        let mut events = vec![(epoch, event)];
        // M2 and M3 depend on whether the nodes have state, so the agent queries a node as soon as it connects.
        if let Event::NodeConnected { node, .. } = events[0].1
            && self.list.sets.len() > 1
        {
            events.push((epoch, self.inspect(epoch, Some(node))));
        }

        let mut actions = Actions::new();
        self.run(now, events, &mut actions);
        actions
    }

    /// Handles an event that belongs to no single set: a request of the agent, or a clock anomaly.
    #[must_use]
    pub fn request(&mut self, now: Instant, event: Event) -> Actions {
        let is_moving = matches!(
            self.transfer,
            Transfer::AwaitingWrites(_) | Transfer::Closing | Transfer::Reading(_)
        ) && self.holds(Rule::StopClaims);
        let goes_to_all_sets = match &event {
            Event::SetCandidacy(candidacy) => {
                self.candidacy = *candidacy;
                if candidacy.is_candidate() && self.transfer == Transfer::AwaitingFile {
                    return Actions::new();
                }
                !candidacy.is_candidate()
            }
            // M3: the leader claims nothing more. The agent was already notified that its term has ended.
            Event::Put { op, puts, .. } if is_moving => {
                let results = puts.iter().map(|_| Err(PutError::TermLost)).collect();
                return vec![(self.current, Action::ReportPut { op: *op, results })];
            }
            Event::DeleteRecords { op, .. } if is_moving => {
                return vec![(
                    self.current,
                    Action::ReportDelete {
                        op: *op,
                        result: Err(PutError::TermLost),
                    },
                )];
            }
            Event::SetTiming(timing) => {
                // Sets that are listed later need the new timing too.
                self.config.timing = *timing;
                true
            }
            Event::MinToken(_) => true,
            _ => false,
        };
        let mut events = Vec::new();
        if goes_to_all_sets {
            events.extend(self.others.keys().map(|epoch| (*epoch, event.clone())));
        }
        events.push((self.current, event));
        let mut actions = Actions::new();
        self.run(now, events, &mut actions);
        actions
    }

    /// Queries whether the nodes have state, while several sets are listed. The driver calls this every second.
    #[must_use]
    pub fn inspect_all(&mut self, now: Instant) -> Actions {
        let mut actions = Actions::new();
        if self.list.sets.len() > 1 {
            let events = self
                .cores()
                .map(|(epoch, _)| (epoch, self.inspect(epoch, None)))
                .collect();
            self.run(now, events, &mut actions);
        }
        actions
    }

    /// Returns the event that queries the nodes of a set. Only a leader lets those of the newest set prepare for a
    /// seed. A follower could replace the mark of an agent that is carrying the ledger, whose seed would then fail.
    fn inspect(&self, epoch: Epoch, node: Option<usize>) -> Event {
        Event::Inspect {
            node,
            prepare: self.core.term_token().is_some() && self.next() == Some(epoch),
        }
    }

    /// Handles the events, and then each step of the move that becomes possible.
    fn run(&mut self, now: Instant, mut events: Vec<(Epoch, Event)>, out: &mut Actions) {
        while !events.is_empty() {
            for (epoch, event) in events {
                self.step_core(now, epoch, event, out);
            }
            events = self.advance(out);
        }
    }

    /// Passes an event to the core of a set. The outcomes of the move's own operations do not reach the driver.
    fn step_core(&mut self, now: Instant, epoch: Epoch, event: Event, out: &mut Actions) {
        let stops_when_closed = self.holds(Rule::StopWhenClosed);
        let Some(core) = self.core_mut(epoch) else {
            return;
        };
        for action in core.step(now, event) {
            match action {
                // The agent follows only the election of the current set. It does not lead in a closed ledger (M4).
                Action::Notify(_) if epoch != self.current => {}
                Action::Notify(ElectionUpdate::Leading { records, .. })
                    if records.contains_key(NEXT) && stops_when_closed => {}
                // If the put of `NEXT` succeeded, `advance` finds that record, and continues with the read.
                Action::ReportPut { op: TRANSFER, .. } => self.transfer = Transfer::Idle,
                Action::ReportRead {
                    op: TRANSFER,
                    result,
                } => {
                    self.transfer = match (mem::replace(&mut self.transfer, Transfer::Idle), result)
                    {
                        (Transfer::Reading(next), Ok(records)) => Transfer::Read(next, records),
                        _ => Transfer::Idle,
                    };
                }
                action => out.push((epoch, action)),
            }
        }
    }

    /// Takes the next step of the move, if possible, and returns the events that it needs. The transfer becomes `Idle`
    /// unless an arm sets it.
    fn advance(&mut self, out: &mut Actions) -> Vec<(Epoch, Event)> {
        let current = self.current;
        let term = self.core.term_token();
        match (mem::replace(&mut self.transfer, Transfer::Idle), term) {
            // M5: this agent leads in a closed ledger, so it reads all records once more. If its file does not list the
            // next set, it waits for a newer file instead (M4).
            (Transfer::Idle, Some(_)) if self.successor().is_some() => {
                let next = self.successor().unwrap_or_default();
                if self.list.sets.contains_key(&next) {
                    if !self.holds(Rule::ReadAfterNext) {
                        let records = self
                            .core
                            .records()
                            .into_iter()
                            .flat_map(BTreeMap::values)
                            .map(|record| Record::clone(record))
                            .collect();
                        self.transfer = Transfer::Read(next, records);
                        return self.advance(out);
                    }
                    self.transfer = Transfer::Reading(next);
                    return vec![(
                        current,
                        Event::ReadRecords {
                            op: TRANSFER,
                            ids: None,
                        },
                    )];
                }
                self.transfer = Transfer::AwaitingFile;
                vec![(current, Event::SetCandidacy(Candidacy::Withdrawn))]
            }
            // M3: this agent leads in an open ledger, until every node of the newest set is ready for data.
            (Transfer::Idle, Some(_)) => {
                let accepts = |epoch: &Epoch| {
                    self.others.get(epoch).is_some_and(Core::accepts_state)
                        || !self.holds(Rule::NewNodesFirst)
                };
                if let Some(next) = self.next().filter(accepts) {
                    // The agent is notified that its term has ended, so it makes no more claims. The core keeps the
                    // lease, which it needs to put `NEXT`.
                    self.core.close_ledger();
                    self.transfer = Transfer::AwaitingWrites(next);
                    if self.holds(Rule::StopClaims) {
                        let update = ElectionUpdate::Following { leader: None };
                        out.push((current, Action::Notify(update)));
                    }
                    return self.advance(out);
                }
                self.adjust_candidacy()
            }
            // M2: an agent that does not lead takes part in the election of the newest set that has data.
            (Transfer::Idle, None) => {
                let newest = self
                    .cores()
                    .filter(|(_, core)| core.has_state() || !self.holds(Rule::FollowData))
                    .map(|(epoch, _)| epoch)
                    .max();
                // If no set has state, the agent waits in the oldest one, as after its start. Only there can it report
                // that the move is stuck.
                let newest = newest.or_else(|| self.list.sets.keys().next().copied());
                match newest.filter(|newest| *newest != current) {
                    Some(newest) => {
                        let mut events = vec![(current, Event::SetCandidacy(Candidacy::Withdrawn))];
                        events.extend(self.switch(newest, out));
                        events
                    }
                    None => self.adjust_candidacy(),
                }
            }
            // M3: the writes in flight have ended, so the leader closes the ledger.
            (Transfer::AwaitingWrites(next), Some(token))
                if !self.core.is_writing() || !self.holds(Rule::StopClaims) =>
            {
                self.put_next(next, token)
            }
            // M5, M6: the next set starts with the records, except for the one that would close it.
            (Transfer::Read(next, records), _) if self.others.contains_key(&next) => {
                let ledger = records
                    .into_iter()
                    .filter(|record| record.id != NEXT)
                    .map(|record| (record.id.clone(), record.into()))
                    .collect();
                self.transfer = Transfer::Carrying;
                let mut events = self.switch(next, out);
                events.insert(
                    0,
                    (next, Event::SetInitialState(InitialState::Ledger(ledger))),
                );
                events
            }
            // The term has ended, or the file no longer lists the next set.
            (Transfer::AwaitingWrites(_), None) | (Transfer::Read(..), _) => self.advance(out),
            // The new set has data. The carried records will be out of date soon, so they must not seed it again.
            (Transfer::Carrying, term) if term.is_some() || self.core.has_state() => {
                vec![(current, Event::SetInitialState(self.initial_state()))]
            }
            (transfer, _) => {
                self.transfer = transfer;
                Vec::new()
            }
        }
    }

    /// Closes the ledger by putting the record [`NEXT`] with the epoch `next`, in the term `token` (M3).
    fn put_next(&mut self, next: Epoch, token: u64) -> Vec<(Epoch, Event)> {
        let current = self.current;
        self.transfer = Transfer::Closing;
        let put = Put {
            id: NEXT.to_owned(),
            attempt: 0,
            nonce: next.to_string(),
            data: Data::new(&next),
        };
        let put = Event::Put {
            op: TRANSFER,
            token,
            puts: vec![put],
        };
        let mut events = vec![(current, put)];
        if !self.holds(Rule::NextMajority) {
            self.transfer = Transfer::Reading(next);
            let op = TRANSFER;
            let ids = None;
            events.push((current, Event::ReadRecords { op, ids }));
        }
        events
    }

    /// Returns the set where the ledger continues, if this agent leads in a closed ledger.
    fn successor(&self) -> Option<Epoch> {
        let next = self.core.next_epoch()?;
        let stops_when_closed =
            self.holds(Rule::StopWhenClosed) || self.list.sets.contains_key(&next);
        stops_when_closed.then_some(next)
    }

    /// Makes a candidate ask for the lease when the ledger must move (M7). The leader may still have an older file.
    fn adjust_candidacy(&self) -> Vec<(Epoch, Event)> {
        let next = self.next().and_then(|epoch| self.others.get(&epoch));
        let wanted = match self.candidacy {
            Candidacy::Candidate | Candidacy::Reserve
                if next.is_some_and(Core::reaches_all) && self.holds(Rule::AskToMove) =>
            {
                Candidacy::NeedsLease
            }
            candidacy => candidacy,
        };
        if self.core.candidacy() == wanted {
            return Vec::new();
        }
        vec![(self.current, Event::SetCandidacy(wanted))]
    }

    /// Makes another listed set the current one. If this agent holds the lock of the former set, it keeps it.
    fn switch(&mut self, to: Epoch, out: &mut Actions) -> Vec<(Epoch, Event)> {
        let Some(core) = self.others.remove(&to) else {
            return Vec::new();
        };
        let mut former = mem::replace(&mut self.core, core);
        let from = mem::replace(&mut self.current, to);
        out.extend(
            former
                .end_operations()
                .into_iter()
                .map(|action| (from, action)),
        );
        let token = former.highest_token();
        self.others.insert(from, former);
        out.push((
            to,
            Action::Notify(ElectionUpdate::Following {
                leader: self.core.leader(),
            }),
        ));
        let mut events = vec![(to, Event::SetCandidacy(self.candidacy))];
        // M5: tokens continue above the old ones. The core must learn this before it campaigns.
        if self.holds(Rule::CarryToken) {
            events.insert(0, (to, Event::MinToken(token)));
        }
        events
    }
}

#[cfg(test)]
mod tests;
