//! Simulates the election and ledger protocol, and the schedule engine on top of it.
//!
//! A seed decides everything that happens: how many agents and nodes there are, how their clocks run, and which faults
//! hit them. The same seed always gives the same history.
//!
//! The agents run the same cores as the real agent. The nodes are [`cabloy_redlock::model`]; a test compares them with
//! the Lua scripts. The simulator checks each [`Invariant`] after each step that could break it.
//!
//! * `profile`: what a seed decides;
//! * `simulation`: the events and their order, with a module for each part;
//! * `invariants`: what must always hold;
//! * [`batch`]: many seeds on all cores.
//!
//! [`check`] is a model checker. It explores every state within bounds, without clocks. [`switchover`] does so for
//! the change of a role to another Redis server.

pub mod batch;
pub mod check;
mod clock;
mod invariants;
mod profile;
mod rng;
mod simulation;
pub mod switchover;
mod trace;

pub use invariants::{Invariant, Violation};
pub use profile::{Clocks, DataLoss, FAULTS, Fault, FullNodes, MOVES, PROFILES};
pub use simulation::engine::{EVENTS, Event};
pub use simulation::liveness::{HANDS_OVER_WITHIN, SETTLES_WITHIN};
pub use simulation::{Check, Outcome, RuleSets, Scenario, Stats, run};

/// Simulations spend a fifth of their time in the allocator of glibc.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
