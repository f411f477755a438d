//! Records when a schedule was added, resumed or given other times while no agent ran schedules, as at zero replicas.
//!
//! A leader applies an edit from the moment at which it sees it. With the time of the edit, the next leader can list
//! the ticks in between as missed. The time goes when a leader has the schedule: after a loss of the ledger, it would
//! make ticks that have run look missed.

use std::collections::BTreeMap;

use cabloy_model::files::agent_config::{AgentFile, Schedule};
use cabloy_model::reports::agent_status::AgentStatus;

use crate::observed::ObservedState;

/// Sets [`Schedule::edited_at`] in `file`, whose requests are settled.
pub(crate) fn record(file: &mut AgentFile, observed: &ObservedState) {
    // The schedules of a new resource begin with its first leader. Until then, another scheduler may run the jobs.
    let stored_file = observed.agent_file.as_ref();
    let Some(stored_file) = stored_file.filter(|stored| stored.resource == file.resource) else {
        return;
    };
    let stored: BTreeMap<_, _> = stored_file
        .schedules
        .iter()
        .map(|schedule| (&schedule.name, schedule))
        .collect();
    let leader = observed.leader.as_deref();
    let has_ready_leader = leader.is_some_and(|leader| leader.ready);
    let reports = leader.map_or_default(AgentStatus::schedules_by_name);

    for schedule in &mut file.schedules {
        schedule.edited_at = match stored.get(&schedule.name) {
            _ if reports.contains_key(schedule.name.as_str()) => None,
            Some(before) if has_same_ticks(before, schedule) => before.edited_at,
            _ if has_ready_leader => None,
            _ => Some(observed.at),
        };
    }
}

fn has_same_ticks(before: &Schedule, after: &Schedule) -> bool {
    before.cron == after.cron
        && before.every_ms == after.every_ms
        && before.time_zone == after.time_zone
        && before.workdays == after.workdays
        && before.suspend == after.suspend
}
