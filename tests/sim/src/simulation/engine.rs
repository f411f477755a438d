//! Runs the schedule engine on top of the election. Each pod has an agent and a simulated app. The leader runs the core
//! of `cabloy-engine`.
//!
//! * `workload`: schedules, startup tasks and the behaviour of apps, drawn from the seed;
//! * `agent_host`: drives the engine and the gate, as the real agent does;
//! * `app`: the simulated app; `call_recovery`: queries about calls after an agent's restart;
//! * `delegates`: runs on other pods, and their messages;
//! * `events`: crashes, rolling updates and the operator; `edit`: edits of schedules;
//! * `oracle`: records what really ran, and checks the invariants;
//! * `nights`: worlds with rare and long jobs; `books`: accounts for each of their ticks;
//! * `releases`: worlds with overlapping releases, rollbacks and a second workload;
//! * `cut_nodes`: worlds in which no file reaches some pods;
//! * `recovery`: what must hold after the last fault.

mod agent_host;
mod app;
mod books;
mod call_recovery;
mod cut_nodes;
mod delegates;
mod edit;
mod events;
mod late_ticks;
mod nights;
mod oracle;
mod recovery;
mod releases;
mod workload;

pub(crate) use self::agent_host::AgentHost;
pub(crate) use self::books::Books;
pub(crate) use self::cut_nodes::CutNodes;
pub(crate) use self::events::ScheduledEvent;
pub(crate) use self::oracle::{RunOracle, time};
pub(crate) use self::releases::Releases;
pub(crate) use self::workload::Workload;
pub use self::workload::{EVENTS, Event};
