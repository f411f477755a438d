//! Draws the parameters of a simulation from its seed. Most simulations have only some kinds of faults, but many of
//! them. This is called swarm testing.

use std::time::Duration;

use crate::rng::Rng;

/// Reliability of the clocks. The invariants depend on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Clocks {
    /// All clocks run within the drift bound. Two agents never lead at once.
    Kept,
    /// Clocks of nodes jump, and machines are paused without noticing it. Two agents may lead until the next reply
    /// shows the error.
    Jump,
    /// Clocks drift beyond the bound, and locks may vanish at any time. Only tokens protect the records.
    Loose,
}

/// Data that nodes may lose.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DataLoss {
    /// None. No node restarts.
    None,
    /// Restarted nodes have every write that they acknowledged.
    Durable,
    /// Only a minority of the nodes are amnesiac at a time. All invariants hold.
    Minority,
    /// Any number of nodes. Records may be lost, but an agent must report it.
    Any,
}

/// Scripts of rare events. Each has a file in `simulation/script/`, which says what the script tests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ScriptKind {
    FinishTwice,
    SeedFence,
    SeedInFlight,
    HalfRead,
    HalfDone,
    HalfSeen,
    LateClaim,
    OldReading,
}

impl ScriptKind {
    /// Scripts for the election and the ledger.
    pub(crate) const OF_ELECTION: [Self; 4] = [
        Self::FinishTwice,
        Self::SeedFence,
        Self::SeedInFlight,
        Self::HalfRead,
    ];
    /// Scripts for the engine.
    pub(crate) const OF_ENGINES: [Self; 4] = [
        Self::HalfDone,
        Self::HalfSeen,
        Self::LateClaim,
        Self::OldReading,
    ];
}

/// Kinds of faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// No messages pass between an agent and a node.
    Cut,
    /// Messages between an agent and a node are lost in one direction.
    CutOneWay,
    /// No agent can reach a node.
    Isolate,
    /// A node restarts with its data.
    RestartKept,
    /// A node restarts empty.
    RestartEmpty,
    /// A node restarts with older data.
    RestartOld,
    /// A replica with possibly older data replaces a node at once.
    Promote,
    /// A node is wiped with FLUSHALL.
    Flush,
    /// A node is blocked for a while, and then answers everything.
    Stall,
    /// A node's clock jumps.
    Jump,
    /// A lock disappears too early.
    Expire,
    /// An agent's process is paused. Its clock continues.
    PauseProcess,
    /// An agent's machine is paused, with its clock.
    PauseMachine,
    /// An agent restarts in its pod.
    RestartAgent,
    /// An agent is killed and does not return.
    KillAgent,
    /// An agent becomes a candidate, or withdraws.
    Candidacy,
    /// An agent needs the lease and asks for it, or needs it no longer.
    NeedLease,
    /// An agent gets another `ttl`.
    SetTiming,
    /// An agent learns a higher token.
    RaiseToken,
    /// An agent reconnects to a node.
    Reconnect,
    /// Another Redlock client takes the lock.
    OtherClient,
    /// Most messages are lost for a short time.
    Storm,
    /// A node reaches its `maxmemory`, or gets room again. Only worlds with [`FullNodes`] have it.
    Fill,
}

/// Whom a node without free memory refuses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FullNodes {
    /// Nobody, because our scripts work there. Nodes stay full after the faults end.
    RefuseNobody,
    /// All pods, for good. This is the negative control.
    RefuseAll,
}

/// All kinds.
pub const FAULTS: [Fault; 23] = [
    Fault::Cut,
    Fault::CutOneWay,
    Fault::Isolate,
    Fault::RestartKept,
    Fault::RestartEmpty,
    Fault::RestartOld,
    Fault::Promote,
    Fault::Flush,
    Fault::Stall,
    Fault::Jump,
    Fault::Expire,
    Fault::PauseProcess,
    Fault::PauseMachine,
    Fault::RestartAgent,
    Fault::KillAgent,
    Fault::Candidacy,
    Fault::NeedLease,
    Fault::SetTiming,
    Fault::RaiseToken,
    Fault::Reconnect,
    Fault::OtherClient,
    Fault::Storm,
    Fault::Fill,
];

/// Number of profiles. `seed % PROFILES` selects one:
///
/// * 0: agents restart;
/// * 1 to 4: nodes lose data. 3 also repeats messages, and 4 affects majorities;
/// * 5: a script;
/// * 6: locks disappear;
/// * 7: agents are paused;
/// * 8: leaders are cut off, and clocks jump;
/// * 9: all data is lost, while clocks keep pace;
/// * 10: a person edits the masters;
/// * from 11 on: random parameters.
pub const PROFILES: u64 = 20;

/// Profile that runs a script. Simulations with engines have it too.
const SCRIPTS: u64 = 5;

/// Profile in which the ledger moves to other masters. Simulations with engines have it too.
pub const MOVES: u64 = 10;

/// Parameters of a simulation.
#[expect(clippy::struct_excessive_bools, reason = "each is a choice of its own")]
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    pub(crate) nodes: usize,
    pub(crate) agents: usize,
    pub(crate) ttl: Duration,
    pub(crate) clocks: Clocks,
    pub(crate) data_loss: DataLoss,
    /// Probabilities of faults, in the order of [`FAULTS`].
    pub(crate) weights: [u64; FAULTS.len()],
    /// Number of steps of the cores with faults.
    pub(crate) steps: u64,
    /// Lost messages, in a thousand.
    pub(crate) loss: u64,
    /// Repeated messages, in a thousand.
    pub(crate) duplicates: u64,
    /// Slow messages, in a thousand.
    pub(crate) slow: u64,
    /// Maximum delay of a message, in microseconds.
    pub(crate) delay: u64,
    /// Maximum delay of a slow message, in microseconds.
    pub(crate) slow_delay: u64,
    /// True if the messages of a connection keep their order.
    pub(crate) in_order: bool,
    /// True if the nodes are seeded from the start.
    pub(crate) seeded: bool,
    /// Node whose clock is far from the others.
    pub(crate) skewed_node: Option<usize>,
    /// Mean time between two faults, in thousandths of the ttl.
    pub(crate) fault_interval: u64,
    /// Mean time between two requests to the ledger, in thousandths of the ttl.
    pub(crate) request_interval: u64,
    /// Number of runs that are in use at a time.
    pub(crate) runs: usize,
    /// Seed amnesiac nodes without a quarantine. The quarantine only protects leases, so it is useless if clocks are
    /// loose. Without it, seeds come sooner.
    pub(crate) no_quarantine: bool,
    /// Script to run.
    pub(crate) script: Option<ScriptKind>,
    /// True if a person edits the masters.
    pub(crate) moves: bool,
    /// Mean time between two edits of the masters, in thousandths of the ttl.
    pub(crate) edit_interval: u64,
}

impl Plan {
    /// Draws the parameters. The remainder of the seed by [`PROFILES`] selects the profile.
    pub(crate) fn draw(seed: u64, rng: &mut Rng) -> Self {
        let nodes = rng.one_of(&[1, 3, 3, 3, 3, 5]);
        let agents = rng.one_of(&[2, 2, 3, 3, 4, 5]);
        let ttl = Duration::from_millis(rng.one_of(&[1000, 3000, 10_000]));
        let clocks = rng.one_of(&[Clocks::Kept, Clocks::Kept, Clocks::Jump, Clocks::Loose]);
        let data_loss = match nodes {
            1 => rng.one_of(&[DataLoss::None, DataLoss::Durable, DataLoss::Any]),
            _ => rng.one_of(&[
                DataLoss::None,
                DataLoss::Durable,
                DataLoss::Minority,
                DataLoss::Minority,
                DataLoss::Minority,
                DataLoss::Any,
            ]),
        };
        let mut weights = [0; FAULTS.len()];
        for (fault, weight) in FAULTS.iter().zip(&mut weights) {
            if possible(*fault, clocks, data_loss) && rng.chance(500) {
                *weight = rng.between(1, 8);
            }
        }
        // If another node lost its data too, no agent could lead.
        let far =
            (nodes > 1 && data_loss == DataLoss::None && rng.chance(200)).then(|| rng.index(nodes));
        let ttl_us = u64::try_from(ttl.as_micros()).unwrap_or(u64::MAX);
        let plan = Self {
            nodes,
            agents,
            ttl,
            clocks,
            data_loss,
            weights,
            steps: rng.between(200, 600),
            loss: rng.one_of(&[0, 0, 10, 50, 200]),
            duplicates: rng.one_of(&[0, 0, 20, 100]),
            slow: rng.one_of(&[0, 0, 10, 100, 300]),
            delay: rng.one_of(&[200, 2000, 2000, 20_000]),
            slow_delay: rng.one_of(&[ttl_us / 20, ttl_us / 5, ttl_us, 3 * ttl_us]),
            in_order: rng.chance(500),
            seeded: far.is_some() || rng.chance(600),
            skewed_node: far,
            fault_interval: rng.one_of(&[30, 100, 300, 1000]),
            request_interval: rng.one_of(&[5, 20, 100, 300]),
            runs: rng.one_of(&[1, 1, 2, 4]),
            no_quarantine: clocks == Clocks::Loose && rng.chance(500),
            script: None,
            moves: false,
            edit_interval: 0,
        };
        plan.apply_profile(seed % PROFILES, rng)
    }

    /// Draws the parameters for a simulation with engines. They send the requests to the ledger.
    pub(crate) fn draw_for_engines(seed: u64, rng: &mut Rng) -> Self {
        let mut plan = Self {
            steps: rng.between(600, 1500),
            no_quarantine: false,
            ..Self::draw(PROFILES - 1, rng)
        };
        // Here the engines decide who needs the lease, and pods are replaced together with their revisions.
        for fault in [Fault::NeedLease, Fault::OtherClient, Fault::KillAgent] {
            plan.weights[fault as usize] = 0;
        }
        plan.fault_interval = rng.one_of(&[100, 300, 1000, 3000]);
        if seed % PROFILES == SCRIPTS {
            plan.use_script(&ScriptKind::OF_ENGINES, rng);
            plan.no_quarantine = false;
        }
        if seed % PROFILES == MOVES {
            plan.edit_masters(rng);
        }
        plan
    }

    /// Draws the parameters for nodes that lose data, although the first one hides it.
    pub(crate) fn draw_for_hidden_run_ids(nodes: usize, rng: &mut Rng) -> Self {
        let mut plan = Self::draw(PROFILES - 1, rng);
        (plan.nodes, plan.clocks, plan.skewed_node) = (nodes, Clocks::Kept, None);
        plan.data_loss = if nodes == 1 {
            DataLoss::Any
        } else {
            DataLoss::Minority
        };
        plan.expect(&[
            (Fault::RestartOld, 8),
            (Fault::RestartEmpty, 2),
            (Fault::Promote, 2),
            (Fault::Cut, 4),
            (Fault::RestartAgent, 2),
            (Fault::Candidacy, 2),
        ]);
        plan.no_quarantine = false;
        plan
    }

    /// Selects one of these scripts, and disables most faults.
    fn use_script(&mut self, kinds: &[ScriptKind], rng: &mut Rng) {
        (self.nodes, self.clocks, self.data_loss, self.skewed_node) =
            (3, Clocks::Loose, DataLoss::Minority, None);
        (self.agents, self.no_quarantine, self.seeded) = (self.agents.max(3), true, true);
        self.script = Some(rng.one_of(kinds));
        self.expect(&[(Fault::Cut, 1)]);
        (self.loss, self.duplicates, self.slow, self.delay) = (0, 0, 0, self.delay.min(2000));
        (self.fault_interval, self.request_interval) = (1000, 100);
    }

    /// Lets a person edit the masters. Each set keeps its data, except where all its nodes are gone.
    fn edit_masters(&mut self, rng: &mut Rng) {
        (self.moves, self.no_quarantine, self.skewed_node) = (true, false, None);
        if self.clocks == Clocks::Jump {
            self.clocks = Clocks::Kept;
        }
        if self.data_loss == DataLoss::Any {
            self.data_loss = DataLoss::Minority;
        }
        for fault in [Fault::Jump, Fault::PauseMachine, Fault::OtherClient] {
            self.weights[fault as usize] = 0;
        }
        self.steps = rng.between(500, 1500);
        self.edit_interval = rng.one_of(&[300, 2000, 5000]);
        self.request_interval = rng.one_of(&[50, 100, 300]);
        self.fault_interval = rng.one_of(&[300, 1000, 3000]);
    }

    /// Sets the parameters of a profile: one kind of fault, and the conditions under which it does harm.
    fn apply_profile(mut self, kind: u64, rng: &mut Rng) -> Self {
        match kind {
            // Agents restart while their earlier messages are still in flight.
            0 => {
                (
                    self.clocks,
                    self.data_loss,
                    self.no_quarantine,
                    self.in_order,
                ) = (Clocks::Kept, DataLoss::None, false, false);
                self.expect(&[
                    (Fault::RestartAgent, 8),
                    (Fault::Stall, 4),
                    (Fault::CutOneWay, 2),
                    (Fault::PauseProcess, 2),
                ]);
                (self.slow, self.slow_delay, self.fault_interval) =
                    (300, self.slow_delay.max(200_000), 100);
            }
            // Nodes often lose their data and are seeded again, and leaders change.
            1..5 => {
                self.nodes = rng.one_of(&[3, 3, 3, 5]);
                self.data_loss = if kind == 4 {
                    DataLoss::Any
                } else {
                    DataLoss::Minority
                };
                (self.clocks, self.no_quarantine, self.skewed_node) = (Clocks::Loose, true, None);
                let restarts = [
                    Fault::RestartEmpty,
                    Fault::RestartOld,
                    Fault::Promote,
                    Fault::Flush,
                    Fault::RestartKept,
                ];
                self.expect(&restarts.map(|fault| (fault, 2)));
                let others = [
                    Fault::Cut,
                    Fault::CutOneWay,
                    Fault::Isolate,
                    Fault::Candidacy,
                    Fault::Expire,
                    Fault::Stall,
                ];
                for fault in others {
                    self.weights[fault as usize] = rng.below(6);
                }
                self.fault_interval = rng.one_of(&[10, 30, 60]);
                self.request_interval = rng.one_of(&[5, 10, 30]);
                if kind == 3 {
                    // Messages for one incarnation arrive in the next one.
                    (
                        self.loss,
                        self.duplicates,
                        self.slow,
                        self.in_order,
                        self.fault_interval,
                    ) = (0, 300, 20, false, 30);
                    self.slow_delay =
                        u64::try_from((self.ttl / 20).as_micros()).unwrap_or(u64::MAX);
                }
            }
            // A script, with few other faults.
            SCRIPTS => self.use_script(&ScriptKind::OF_ELECTION, rng),
            // Locks disappear during elections, and there is nothing to write back.
            6 => {
                (self.nodes, self.clocks, self.data_loss, self.skewed_node) =
                    (3, Clocks::Loose, DataLoss::None, None);
                self.expect(&[(Fault::Expire, 8), (Fault::Candidacy, 2)]);
                (
                    self.seeded,
                    self.no_quarantine,
                    self.fault_interval,
                    self.request_interval,
                ) = (true, false, rng.between(1, 10), 10_000);
                (self.slow, self.slow_delay) = (200, self.delay + 20_000);
            }
            // Replies wait for paused agents. After them, no further reply arrives for a while.
            7 => {
                (self.nodes, self.clocks, self.data_loss, self.skewed_node) =
                    (1, Clocks::Kept, DataLoss::None, None);
                self.expect(&[(Fault::PauseProcess, 8), (Fault::Cut, 8)]);
                (self.no_quarantine, self.fault_interval) = (false, 300);
                (self.slow, self.slow_delay) = (800, self.delay + 30_000);
            }
            // Leaders can reach only some nodes, and clocks jump.
            8 => {
                (self.nodes, self.clocks, self.data_loss, self.skewed_node) =
                    (3, Clocks::Jump, DataLoss::None, None);
                self.expect(&[(Fault::Cut, 8), (Fault::Jump, 2), (Fault::PauseMachine, 1)]);
                (self.seeded, self.no_quarantine, self.request_interval) = (true, false, 20);
                (self.loss, self.slow, self.fault_interval) = (0, 0, 100);
            }
            // All data is lost while a leader does not notice it.
            9 => {
                (self.nodes, self.clocks, self.data_loss) =
                    (rng.one_of(&[1, 3]), Clocks::Kept, DataLoss::Any);
                self.expect(&[
                    (Fault::RestartEmpty, 4),
                    (Fault::Promote, 4),
                    (Fault::Cut, 8),
                ]);
                (self.no_quarantine, self.skewed_node, self.fault_interval) =
                    (false, None, rng.one_of(&[100, 300]));
            }
            MOVES => self.edit_masters(rng),
            _ => {}
        }
        self
    }

    /// Enables only these faults, with their weights.
    fn expect(&mut self, faults: &[(Fault, u64)]) {
        self.weights = [0; FAULTS.len()];
        for (fault, weight) in faults {
            self.weights[*fault as usize] = *weight;
        }
    }

    pub(crate) fn majority(&self) -> usize {
        self.nodes / 2 + 1
    }
}

/// Returns whether the protocol must survive this fault under these conditions.
fn possible(fault: Fault, clocks: Clocks, data_loss: DataLoss) -> bool {
    match fault {
        // An agent that missed an earlier loss takes its next token from the time of day. So the clocks must not have
        // gone back.
        Fault::Jump => clocks != Clocks::Kept && data_loss != DataLoss::Any,
        Fault::PauseMachine => clocks != Clocks::Kept,
        Fault::Expire => clocks == Clocks::Loose,
        Fault::RestartKept => data_loss != DataLoss::None,
        Fault::RestartEmpty | Fault::RestartOld | Fault::Promote | Fault::Flush => {
            matches!(data_loss, DataLoss::Minority | DataLoss::Any)
        }
        // Other Redlock clients do not wait for the quarantine of a restarted node. So they are safe only without
        // restarts.
        Fault::OtherClient => data_loss == DataLoss::None,
        Fault::Fill => false,
        _ => true,
    }
}
