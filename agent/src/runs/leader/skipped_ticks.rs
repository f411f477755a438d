//! Explains at DEBUG why ticks were skipped.
//!
//! The engine reports only the schedule and the number of ticks. A person also needs to know which run was open, and
//! which overlap policy applied. The status of the engine and the configuration have those.

use std::collections::BTreeMap;

use cabloy_engine::core::{Action, Core, EngineUpdate};
use cabloy_model::files::agent_config::AgentFile;

/// Logs one line for each schedule that has skipped ticks in these actions.
pub(super) fn explain(actions: &[Action], core: &Core, file: &AgentFile) {
    let mut skipped: BTreeMap<&str, u64> = BTreeMap::new();
    for action in actions {
        if let Action::Notify(EngineUpdate::Skipped { schedule, ticks }) = action {
            *skipped.entry(schedule).or_default() += ticks;
        }
    }
    // The status of all schedules is expensive, so one pass serves all skips of a step.
    if skipped.is_empty() {
        return;
    }

    for status in core.schedules() {
        let Some(ticks) = skipped.remove(status.name.as_str()) else {
            continue;
        };
        let schedule = file
            .schedules
            .iter()
            .find(|schedule| schedule.name == status.name);
        let open_run = status.runs.first();
        tracing::debug!(
            schedule = status.name,
            ticks,
            overlap = schedule.map(|schedule| tracing::field::debug(schedule.overlap)),
            open_runs = status.runs.len(),
            open_tick = open_run.map(|run| tracing::field::display(run.tick)),
            open_attempt = open_run.map(|run| run.attempt),
            open_pod = open_run.and_then(|run| run.pod.as_deref()),
            waiting = status.waiting,
            "the overlap policy lets no further tick start or wait"
        );
        if skipped.is_empty() {
            break;
        }
    }
}
