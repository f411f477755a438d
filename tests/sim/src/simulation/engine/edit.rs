//! Edits of schedules while they run.

use cabloy_model::files::agent_config::AgentFile;

use super::workload;
use crate::simulation::Simulation;

/// Maximum number of schedules.
const MAX_SCHEDULES: usize = 4;

impl Simulation {
    /// Edits, suspends, resumes, removes or adds a schedule. Each edit gives a new interval, so the time of a tick
    /// identifies its timetable.
    pub(super) fn edit(&mut self) {
        let mut file = AgentFile::clone(&self.file);
        let ttl_ms = file.election.ttl_ms;
        self.edits += 1;
        let every = workload::every(ttl_ms, &mut self.rng) + self.edits;
        let at = self.rng.index(file.schedules.len());
        let (what, name) = match self.rng.below(5) {
            0 if file.schedules.len() < MAX_SCHEDULES => {
                let new = workload::schedule(self.edits + 10, ttl_ms, &mut self.rng);
                let mut schedule = self.taken_out.pop().unwrap_or(new);
                schedule.every_ms = Some(every);
                let name = schedule.name.clone();
                file.schedules.push(schedule);
                ("puts in", name)
            }
            1 if file.schedules.len() > 1 => {
                let mut schedule = file.schedules.remove(at);
                // Nobody remembers the manual runs of a schedule that is in no file.
                schedule.triggers.clear();
                let name = schedule.name.clone();
                self.taken_out.push(schedule);
                self.run_oracle.taken_out(&name);
                ("takes out", name)
            }
            kind => {
                let schedule = &mut file.schedules[at];
                schedule.every_ms = Some(every);
                schedule.suspend = kind < 3 && !schedule.suspend;
                (
                    if schedule.suspend {
                        "suspends"
                    } else {
                        "edits"
                    },
                    schedule.name.clone(),
                )
            }
        };
        self.log_event(|| format!("somebody {what} {name}"));
        let since = self.now_by_median();
        let schedule = file.schedules.iter().find(|schedule| schedule.name == name);
        let every = schedule
            .filter(|schedule| !schedule.suspend)
            .and_then(|schedule| schedule.every_ms);
        self.run_oracle.edited(&name, since, every);
        self.publish(file);
    }
}
