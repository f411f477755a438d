//! Start states and bounds for the model checker.

use cabloy_redlock::core::Timer;
use cabloy_redlock::rule::Rules;

use super::model_state::{Bounds, Loss, ModelInvariant, ModelState, Step};

/// A start state, and how much may happen from there.
#[derive(Clone, Debug)]
pub struct Scenario {
    /// Short name.
    pub name: &'static str,
    /// Highest token that each agent knows.
    pub floors: &'static [u64],
    /// Whether there is only one node, which hides its run id.
    pub hides_run_id: bool,
    /// Rules that must hold.
    pub invariants: &'static [ModelInvariant],
    /// Builds the start state.
    pub start: fn(&mut ModelState),
    /// Limits for the exploration.
    pub bounds: Bounds,
    /// States that the checker must reach. Otherwise the scenario proves little.
    pub goals: &'static [Goal],
}

impl Scenario {
    /// Returns the same scenario with more turns, late replies, timeouts, duplicates and timers.
    #[must_use]
    pub fn larger(&self, by: u8) -> Self {
        let Bounds {
            turns,
            late,
            timeouts,
            duplicates,
            timers,
            ..
        } = self.bounds;
        let bounds = Bounds {
            turns: turns.saturating_add(by),
            late: late.saturating_add(by),
            timeouts: timeouts.saturating_add(by),
            duplicates: duplicates.saturating_add(by),
            timers: timers.saturating_add(by),
            ..self.bounds
        };
        Self {
            bounds,
            ..self.clone()
        }
    }

    /// Returns the start state.
    #[must_use]
    pub fn begin(&self, rules: Rules) -> ModelState {
        let mut world = ModelState::new(self.floors, self.hides_run_id, rules);
        world.left = Bounds {
            turns: u8::MAX,
            tries: [u8::MAX; 3],
            ..Bounds::default()
        };
        (self.start)(&mut world);
        world.save();
        world.left = self.bounds;
        world
    }
}

/// A kind of state that the checker must reach.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Goal {
    /// An agent leads.
    Led,
    /// There were two terms.
    TwoTerms,
    /// Two agents believe that they lead.
    TwoLead,
    /// An attempt started.
    Started,
    /// A second attempt started.
    StartedAgain,
    /// An attempt is recorded as done.
    Done,
    /// A node refused a claim because another attempt is done.
    Refused,
    /// A node that had lost its data was seeded.
    Seeded,
}

impl Goal {
    /// Short description.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Led => "somebody leads",
            Self::TwoTerms => "two have led",
            Self::TwoLead => "two lead at once by their own view",
            Self::Started => "an attempt is started",
            Self::StartedAgain => "a second attempt is started",
            Self::Done => "an attempt is recorded as done",
            Self::Refused => "a claim is refused",
            Self::Seeded => "a node gets its data back",
        }
    }

    /// Returns the condition for a state.
    pub(super) fn reached<M>(self) -> fn(&M, &ModelState) -> bool {
        match self {
            Self::Led => |_, world| !world.history.terms.is_empty(),
            Self::TwoTerms => |_, world| world.history.terms.len() > 1,
            Self::TwoLead => |_, world| {
                world
                    .agents
                    .iter()
                    .filter(|agent| agent.core.term_token().is_some())
                    .count()
                    > 1
            },
            Self::Started => |_, world| !world.history.started.is_empty(),
            Self::StartedAgain => |_, world| world.history.started.len() > 1,
            Self::Done => |_, world| !world.history.done.is_empty(),
            Self::Refused => |_, world| world.history.refused,
            Self::Seeded => |_, world| world.nodes.iter().any(|node| node.was_given_back()),
        }
    }
}

impl ModelInvariant {
    /// Short description.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::TokenOnce => "no token leads twice",
            Self::KnowsAttempts => "a leader knows every attempt that started under a lower token",
            Self::KnowsResults => "a leader knows every result recorded before it began to read",
            Self::KnowsReadings => {
                "a leader knows every attempt that one with a lower token has read"
            }
            Self::DoneIsDone => "no attempt starts after another was done",
            Self::AmnesiacsSilent => "a node without data has no vote",
        }
    }
}

const ALL: &[usize] = &[0, 1, 2];

/// Agent 0 leads.
fn led(world: &mut ModelState) {
    world.remember();
    world.take_step(Step::BecomeCandidate(0));
    world.settle(0, ALL);
}

/// Agent 0 leads, and its claim is on the way to all nodes.
fn claiming(world: &mut ModelState) {
    led(world);
    world.take_step(Step::Claim(0));
}

/// Agent 0 leads, and has started an attempt on A and B.
fn started(world: &mut ModelState) {
    claiming(world);
    world.settle(0, &[0, 1]);
}

/// Agent 0 leads, and C has lost its data.
fn forgotten(world: &mut ModelState) {
    led(world);
    world.lose(2, Loss::Empty);
}

/// A and B have lost their data.
fn one_remembers(world: &mut ModelState) {
    world.remember();
    world.lose(0, Loss::Nothing);
    world.lose(1, Loss::Empty);
}

/// As [`started`]. Then agent 1 became leader, and knows the attempt.
fn superseded(world: &mut ModelState) {
    started(world);
    world.take_step(Step::BecomeCandidate(1));
    world.settle(1, ALL);
}

/// As [`superseded`], but the write-back of agent 1 has not reached C.
fn succeeded_on_two(world: &mut ModelState) {
    started(world);
    world.take_step(Step::BecomeCandidate(1));
    world.settle(1, &[1, 2]);
}

/// Agent 0 has started an attempt and resigned. Agent 1 leads, and knows the attempt. Only A stored its result, and has
/// lost it. Agent 1 is about to seed A.
fn half_recorded(world: &mut ModelState) {
    started(world);
    world.take_step(Step::Resign(0));
    world.settle(0, ALL);
    world.take_step(Step::BecomeCandidate(1));
    world.settle(1, ALL);
    world.take_step(Step::Finish(0, 1));
    world.deliver(0, 0);
    world.lose(0, Loss::Empty);
    world.take_step(Step::Fire(1, Timer::Renew));
    world.settle(1, &[1, 2]);
    world.deliver(1, 0);
}

/// Only A stored the claim of agent 0, and has lost it. Agent 0 is about to seed A.
fn half_claimed(world: &mut ModelState) {
    claiming(world);
    world.deliver(0, 0);
    world.lose(0, Loss::Empty);
    world.take_step(Step::Fire(0, Timer::Renew));
    world.deliver(0, 0);
}

/// Only A stored the claim of agent 0. A and B are electing agent 1.
fn half_read(world: &mut ModelState) {
    claiming(world);
    world.deliver(0, 0);
    world.take_step(Step::BecomeCandidate(1));
    world.deliver(1, 0);
    world.deliver(1, 1);
}

/// C had lost its data and received the seed of agent 0. The same seed will arrive a second time.
fn seeding(world: &mut ModelState) {
    forgotten(world);
    world.take_step(Step::Fire(0, Timer::Renew));
    world.settle(0, &[2]);
    world.settle(0, &[0, 1]);
    world.left.duplicates = 1;
    world.take_step(Step::Duplicate(0));
    // The reply to the first seed.
    world.take_step(Step::Answer(1));
}

/// Both agents have found the nodes empty. Agent 0 has prepared A and B, and is paused. Agent 1 leads since.
fn paused_bootstrap(world: &mut ModelState) {
    for agent in 0..2 {
        world.take_step(Step::BecomeCandidate(agent));
        world.settle(agent, ALL);
        world.take_step(Step::Fire(agent, Timer::Retry));
    }
    world.settle(0, &[0, 1]);
    world.settle(1, ALL);
    world.take_step(Step::Claim(1));
    world.settle(1, &[0, 2]);
}

/// Both agents have found the nodes empty, and wait.
fn both_found_nothing(world: &mut ModelState) {
    for agent in 0..2 {
        world.take_step(Step::BecomeCandidate(agent));
        world.settle(agent, ALL);
    }
}

/// All scenarios.
pub const SCENARIOS: &[Scenario] = &[
    Scenario {
        name: "first start, one agent",
        floors: &[0],
        start: |_| {},
        bounds: Bounds {
            tries: [3, 0, 0],
            claims: 1,
            ..NONE
        },
        goals: &[Goal::Led, Goal::Started],
        ..BASE
    },
    Scenario {
        name: "first start, two agents",
        floors: &[0, 0],
        start: both_found_nothing,
        bounds: Bounds {
            turns: 1,
            tries: [1, 2, 0],
            ..NONE
        },
        goals: &[Goal::Led],
        ..BASE
    },
    Scenario {
        name: "paused bootstrap",
        // Above all tokens that a bootstrap gives.
        floors: &[0, 0, 1 << 21],
        start: paused_bootstrap,
        bounds: Bounds {
            turns: 1,
            tries: [0, 0, 1],
            losses: 1,
            kinds: EVERY_LOSS,
            ..NONE
        },
        goals: &[Goal::TwoLead],
        ..BASE
    },
    Scenario {
        name: "contest",
        floors: &[0, 0],
        start: ModelState::remember,
        bounds: Bounds {
            turns: 2,
            tries: [1, 2, 0],
            late: 1,
            ..NONE
        },
        goals: &[Goal::TwoLead],
        ..BASE
    },
    Scenario {
        name: "claim and election",
        floors: &[0, 1],
        start: claiming,
        bounds: Bounds {
            turns: 1,
            tries: [0, 1, 0],
            claims: 1,
            late: 1,
            ..NONE
        },
        goals: &[Goal::TwoLead, Goal::StartedAgain],
        ..BASE
    },
    Scenario {
        name: "second attempt",
        floors: &[0, 1],
        start: started,
        bounds: Bounds {
            turns: 1,
            tries: [0, 1, 0],
            claims: 1,
            duplicates: 1,
            ..NONE
        },
        goals: &[Goal::StartedAgain],
        ..BASE
    },
    Scenario {
        name: "result and election",
        floors: &[0, 1],
        start: started,
        bounds: Bounds {
            turns: 1,
            tries: [0, 1, 0],
            finishes: 1,
            timeouts: 1,
            ..NONE
        },
        goals: &[Goal::TwoLead, Goal::Done],
        ..BASE
    },
    Scenario {
        name: "result and claim",
        floors: &[0, 1],
        start: superseded,
        bounds: Bounds {
            turns: 1,
            claims: 1,
            finishes: 1,
            late: 1,
            ..NONE
        },
        goals: &[Goal::Done, Goal::Refused],
        ..BASE
    },
    Scenario {
        name: "result between elections",
        floors: &[0, 1, 2],
        start: succeeded_on_two,
        bounds: Bounds {
            turns: 2,
            tries: [0, 0, 1],
            finishes: 1,
            ..NONE
        },
        goals: &[Goal::Done],
        ..BASE
    },
    Scenario {
        name: "result and loss",
        floors: &[0, 1, 2],
        start: half_recorded,
        bounds: Bounds {
            turns: 2,
            tries: [0, 0, 1],
            ..NONE
        },
        goals: &[Goal::TwoLead, Goal::Seeded],
        ..BASE
    },
    Scenario {
        name: "loss",
        floors: &[0, 1],
        start: forgotten,
        bounds: Bounds {
            turns: 2,
            tries: [0, 1, 0],
            claims: 1,
            timers: 1,
            ..NONE
        },
        goals: &[Goal::TwoLead, Goal::Seeded],
        ..BASE
    },
    Scenario {
        name: "claim and loss",
        floors: &[0, 1],
        start: claiming,
        bounds: Bounds {
            turns: 1,
            tries: [0, 1, 0],
            losses: 1,
            timers: 1,
            kinds: &[Loss::Snapshot, Loss::Flush],
            ..NONE
        },
        goals: &[Goal::TwoLead, Goal::Seeded],
        ..BASE
    },
    Scenario {
        name: "half a claim",
        floors: &[0, 1],
        start: half_claimed,
        bounds: Bounds {
            turns: 1,
            tries: [0, 1, 0],
            ..NONE
        },
        goals: &[Goal::TwoLead, Goal::Seeded, Goal::Started],
        ..BASE
    },
    Scenario {
        name: "half a claim, read",
        floors: &[0, 1, 2],
        start: half_read,
        bounds: Bounds {
            turns: 1,
            tries: [0, 0, 1],
            losses: 1,
            kinds: &[Loss::Empty],
            ..NONE
        },
        goals: &[Goal::TwoLead],
        ..BASE
    },
    Scenario {
        name: "seed twice",
        floors: &[0, 1],
        start: seeding,
        bounds: Bounds {
            turns: 1,
            tries: [0, 1, 0],
            claims: 1,
            losses: 1,
            kinds: &[Loss::Empty],
            ..NONE
        },
        goals: &[Goal::TwoLead, Goal::Seeded, Goal::Started],
        ..BASE
    },
    Scenario {
        name: "one remembers",
        floors: &[0, 1],
        start: one_remembers,
        bounds: Bounds {
            tries: [4, 0, 0],
            claims: 1,
            ..NONE
        },
        goals: &[Goal::Led, Goal::Seeded],
        ..BASE
    },
    Scenario {
        name: "hidden restart",
        floors: &[0, 1],
        hides_run_id: true,
        start: claiming,
        bounds: Bounds {
            turns: 2,
            tries: [0, 1, 0],
            claims: 1,
            finishes: 1,
            losses: 1,
            kinds: &[Loss::Nothing],
            ..NONE
        },
        goals: &[Goal::TwoLead, Goal::StartedAgain, Goal::Done],
        ..BASE
    },
    // Runs may repeat here, but no token does.
    Scenario {
        name: "hidden restart with older data",
        floors: &[0, 0],
        hides_run_id: true,
        invariants: &[ModelInvariant::TokenOnce],
        start: ModelState::remember,
        bounds: Bounds {
            turns: 3,
            tries: [1, 2, 0],
            claims: 2,
            resigns: 1,
            losses: 1,
            kinds: &[Loss::Snapshot],
            ..NONE
        },
        goals: &[Goal::TwoLead, Goal::StartedAgain],
    },
];

/// Three nodes that keep all rules.
const BASE: Scenario = Scenario {
    name: "",
    floors: &[],
    hides_run_id: false,
    invariants: &ModelInvariant::ALL,
    start: |_| {},
    bounds: NONE,
    goals: &[],
};

const EVERY_LOSS: &[Loss] = &[Loss::Empty, Loss::Snapshot, Loss::Nothing, Loss::Flush];

const NONE: Bounds = Bounds {
    turns: 0,
    tries: [0; 3],
    claims: 0,
    finishes: 0,
    resigns: 0,
    late: 0,
    timeouts: 0,
    duplicates: 0,
    timers: 0,
    losses: 0,
    kinds: &[],
};
