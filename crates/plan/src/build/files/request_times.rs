//! Records when a person has last suspended, resumed or run each schedule.
//!
//! While no agent leads, only the operator sees these requests. The next leader needs the time: it must not catch up on
//! a tick that a person has suspended or has already run by hand, and it must still report a tick that was missed
//! before a suspension.

use std::collections::BTreeMap;

use cabloy_model::files::agent_config::{AgentFile, Schedule};

use crate::observed::ObservedState;

/// Sets [`Schedule::requested_at`] in `file`, whose requests are settled.
pub(crate) fn record(file: &mut AgentFile, observed: &ObservedState) {
    let stored: BTreeMap<_, _> = observed
        .agent_file
        .iter()
        .flat_map(|before| &before.schedules)
        .map(|schedule| (&schedule.name, schedule))
        .collect();
    for schedule in &mut file.schedules {
        let Some(before) = stored.get(&schedule.name) else {
            continue;
        };
        // A manual run during a suspension does not change the time, which must keep saying when the suspension began.
        let has_acted = schedule.suspend != before.suspend
            || (!schedule.suspend && has_new_run(before, schedule));
        schedule.requested_at = if has_acted {
            Some(observed.at)
        } else {
            before.requested_at
        };
    }
}

fn has_new_run(before: &Schedule, after: &Schedule) -> bool {
    run_ids(after).any(|id| run_ids(before).all(|known| known != id))
}

fn run_ids(schedule: &Schedule) -> impl Iterator<Item = &String> {
    let triggers = schedule.triggers.iter().map(|trigger| &trigger.id);
    triggers.chain(schedule.periods().map(|period| &period.id))
}
