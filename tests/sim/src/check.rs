//! A model checker: explores every state that the protocol can reach within bounds. It runs the same core as the agent.
//!
//! * `world`: a state, and the steps to other states;
//! * `scenario`: where the checker starts, and how much may happen;
//! * `control`: removes rules, to prove that the checker notices.
//!
//! Safety must not depend on clocks. So time is paused here: no lease ends from its holder's view, locks at nodes
//! disappear at once, and the rules about clocks are off. Wake messages, releases and renewals by timer are left out.
//!
//! Messages arrive in any order, late or never. `model_state::Bounds` limits faults, timeouts, duplicates and the changes
//! between agents. Reads that are still in flight are dropped when their round has ended. This keeps the number of
//! states small.

mod cached;
pub mod control;
pub mod model_state;
pub mod scenario;

use std::fmt;
use std::time::{Duration, Instant};

use cabloy_redlock::rule::Rules;
use stateright::{Checker, HasDiscoveries, Model, Property};

use self::model_state::{ModelInvariant, ModelState, Step};
use self::scenario::{Goal, Scenario};

/// The model that `stateright` explores.
struct Exploration {
    scenario: Scenario,
    rules: Rules,
}

impl Model for Exploration {
    type State = ModelState;
    type Action = Step;

    fn init_states(&self) -> Vec<ModelState> {
        vec![self.scenario.begin(self.rules)]
    }

    fn actions(&self, world: &ModelState, steps: &mut Vec<Step>) {
        world.steps(steps);
    }

    fn next_state(&self, world: &ModelState, step: Step) -> Option<ModelState> {
        let mut next = world.clone();
        next.take_step(step).then_some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let invariants = self
            .scenario
            .invariants
            .iter()
            .map(|invariant| match invariant {
                ModelInvariant::TokenOnce => {
                    Property::always(invariant.name(), |_: &Self, world: &ModelState| {
                        world.keeps(ModelInvariant::TokenOnce)
                    })
                }
                ModelInvariant::KnowsAttempts => {
                    Property::always(invariant.name(), |_: &Self, world: &ModelState| {
                        world.keeps(ModelInvariant::KnowsAttempts)
                    })
                }
                ModelInvariant::KnowsResults => {
                    Property::always(invariant.name(), |_: &Self, world: &ModelState| {
                        world.keeps(ModelInvariant::KnowsResults)
                    })
                }
                ModelInvariant::KnowsReadings => {
                    Property::always(invariant.name(), |_: &Self, world: &ModelState| {
                        world.keeps(ModelInvariant::KnowsReadings)
                    })
                }
                ModelInvariant::DoneIsDone => {
                    Property::always(invariant.name(), |_: &Self, world: &ModelState| {
                        world.keeps(ModelInvariant::DoneIsDone)
                    })
                }
                ModelInvariant::AmnesiacsSilent => {
                    Property::always(invariant.name(), |_: &Self, world: &ModelState| {
                        world.keeps(ModelInvariant::AmnesiacsSilent)
                    })
                }
            });
        let goals = self
            .scenario
            .goals
            .iter()
            .map(|goal| Property::sometimes(goal.name(), goal.reached()));
        invariants.chain(goals).collect()
    }
}

/// Result of exploring a scenario.
#[derive(Clone, Debug)]
pub struct Report {
    /// Name of the scenario.
    pub scenario: &'static str,
    /// Number of different states.
    pub states: usize,
    /// Number of steps.
    pub steps: usize,
    /// Number of steps to the farthest state.
    pub depth: usize,
    /// True if the whole scenario was explored before the time limit.
    pub ended: bool,
    /// Duration.
    pub took: Duration,
    /// The first broken invariant, and the steps to it.
    pub broken: Option<(ModelInvariant, Vec<String>)>,
    /// Goals that were not reached, although the whole scenario was explored.
    pub missed: Vec<Goal>,
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            scenario,
            states,
            steps,
            depth,
            took,
            ..
        } = self;
        write!(
            f,
            "{scenario}: {states} states, {steps} steps, depth {depth}, {:.1} s",
            took.as_secs_f32()
        )?;
        if !self.ended {
            f.write_str(", not explored to its end")?;
        }
        for goal in &self.missed {
            write!(f, "\n  never: {}", goal.name())?;
        }
        if let Some((invariant, path)) = &self.broken {
            write!(f, "\n  broken: {}", invariant.name())?;
            for (number, step) in (1..).zip(path) {
                write!(f, "\n  {number:3}. {step}")?;
            }
        }
        Ok(())
    }
}

/// Order in which states are explored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SearchOrder {
    /// Nearest states first. Finds the shortest path to a failure, but keeps a whole level of states in memory.
    BreadthFirst,
    /// Farthest states first. Needs little memory: only the hashes of the visited states.
    DepthFirst,
}

/// Explores a scenario until an invariant fails, or until `limit`. If `invariant` is given, only this invariant counts.
#[must_use]
pub fn explore(
    scenario: &Scenario,
    rules: Rules,
    invariant: Option<ModelInvariant>,
    first: SearchOrder,
    limit: Duration,
) -> Report {
    let began = Instant::now();
    let exploration = Exploration {
        scenario: scenario.clone(),
        rules,
    };
    let until = match invariant {
        Some(invariant) => HasDiscoveries::AllOf([invariant.name()].into()),
        None => HasDiscoveries::AnyFailures,
    };
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let checker = exploration
        .checker()
        .threads(threads)
        .finish_when(until)
        .timeout(limit);
    match first {
        SearchOrder::BreadthFirst => report(
            scenario,
            invariant,
            began,
            limit,
            &checker.spawn_bfs().join(),
        ),
        SearchOrder::DepthFirst => report(
            scenario,
            invariant,
            began,
            limit,
            &checker.spawn_dfs().join(),
        ),
    }
}

fn report(
    scenario: &Scenario,
    invariant: Option<ModelInvariant>,
    began: Instant,
    limit: Duration,
    checker: &impl Checker<Exploration>,
) -> Report {
    let found = checker.discoveries();
    let broken = ModelInvariant::ALL
        .into_iter()
        .filter(|broken| invariant.is_none_or(|invariant| invariant == *broken))
        .find_map(|invariant| {
            let path = found.get(invariant.name())?.clone().into_vec();
            Some((
                invariant,
                path.into_iter()
                    .filter_map(|(world, step)| Some(world.describe(step?)))
                    .collect(),
            ))
        });
    let ended = broken.is_some() || began.elapsed() < limit;
    let missed = |goal: &Goal| ended && !found.contains_key(goal.name());
    Report {
        scenario: scenario.name,
        steps: checker.state_count(),
        states: checker.unique_state_count(),
        depth: checker.max_depth(),
        ended,
        took: began.elapsed(),
        broken,
        missed: scenario.goals.iter().copied().filter(missed).collect(),
    }
}
