//! Deletes the records of schedules and startup tasks that have left the agent's file. Otherwise the ledger would grow
//! with each removed schedule and each revision.

use std::collections::BTreeSet;
use std::time::Duration;

use cabloy_model::files::agent_config::AgentFile;

use super::{Action, Core, StepContext, WakeKey};
use crate::record_id::RecordId;
use crate::runs::{Run, saturating_add};
use crate::startup::Blocks;

/// Interval between two searches for orphaned records. A record that is found twice in a row is deleted.
pub(super) const SWEEP_INTERVAL: Duration = Duration::from_secs(30);

impl Core {
    /// Deletes records whose schedule or revision is missing in the files, if this was also true at the last sweep.
    /// Pods receive new files within seconds of each other. A leader with old files must not delete what another agent
    /// has just started.
    pub(super) fn sweep(&mut self, context: StepContext<'_>) {
        self.removed.forget_old_results(context.now);
        let has_open_run = |id: &str| match RecordId::parse(id) {
            // The record of an open attempt is what makes the other revisions of its task wait.
            Some(RecordId::Startup(..)) => match self.startup_runs.get(id) {
                Some(run) if !run.runs_elsewhere() => run.is_open(context.now),
                _ => context.records.get(id).is_some_and(|record| {
                    let run = Run::from_record(record);
                    // No read follows for this copy, so it would stay open after its deadline.
                    run.is_open(context.now) && !run.needs_ledger_read(context.now)
                }),
            },
            Some(record_id) => self.removed.is_open(record_id.name()),
            None => false,
        };
        let for_blocks = self.records_for_blocks(context);
        let ids = context.records.keys().map(String::as_str);
        let unused = ids.filter(|id| !has_open_run(id) && !for_blocks.contains(*id));
        let orphaned = orphaned_records(&self.file, unused);
        let ids: Vec<_> = orphaned
            .intersection(&self.orphaned_records)
            .cloned()
            .collect();
        // This cannot wait for other deletions: the next files may need the same ids again.
        if context.may_claim && !ids.is_empty() {
            let is_own = |id: &str| self.plan.tasks.iter().any(|task| task.id() == id);
            self.startup_runs
                .retain(|id, _| is_own(id) || !ids.contains(id));
            self.actions.push(Action::DeleteRecords(ids));
        }
        self.orphaned_records = orphaned;
        self.timers.set(
            WakeKey::Sweep,
            Some(saturating_add(context.now, SWEEP_INTERVAL)),
        );
    }

    /// Returns the latest run of each task that has a stopped one. It blocks the task, or shows that nothing does.
    fn records_for_blocks(&self, context: StepContext<'_>) -> BTreeSet<String> {
        let runs: Vec<_> = context
            .records
            .values()
            .filter(|record| RecordId::is_startup(&record.id))
            .map(|record| match self.startup_runs.get(&record.id) {
                Some(run) => run.clone(),
                None => Run::from_record(record),
            })
            .collect();
        let may_be_stopped = |run: &Run| run.runs_elsewhere() || run.stop(context.now).is_some();
        let tasks = self.file.startups.iter();
        tasks
            .filter_map(|startup| {
                let blocks = Blocks::new(&self.file, startup);
                runs.iter()
                    .find(|run| blocks.has_current_key(run) && may_be_stopped(run))?;
                Some(blocks.latest(&runs)?.id.clone())
            })
            .collect()
    }
}

/// Returns the records whose schedule or task is missing in the files.
fn orphaned_records<'a>(file: &AgentFile, ids: impl Iterator<Item = &'a str>) -> BTreeSet<String> {
    let schedules: BTreeSet<&str> = file
        .schedules
        .iter()
        .map(|schedule| schedule.name.as_str())
        .collect();
    let tasks: BTreeSet<String> = file
        .revisions
        .values()
        .flat_map(|revision| &revision.startups)
        .map(|(task, revision)| RecordId::Startup(task, revision).to_string())
        .collect();
    let is_orphaned = |id: &&str| match RecordId::parse(id) {
        Some(RecordId::Run(name, _) | RecordId::State(name)) => {
            !schedules.contains(name) && !file.unusable_schedules.contains(name)
        }
        // Outside Kubernetes the file may contain no revisions. Then finished tasks stay finished.
        Some(RecordId::Startup(..)) => !file.revisions.is_empty() && !tasks.contains(*id),
        _ => false,
    };
    ids.filter(is_orphaned).map(str::to_owned).collect()
}
