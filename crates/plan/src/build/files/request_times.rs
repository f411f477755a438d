//! Records when a person has last acted on each schedule. While no agent leads, only the operator sees that. The next
//! leader must not make up for a tick that a person has suspended or run, nor hide one that was due before a suspension.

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
        // During a suspension, the time says when it has begun.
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
