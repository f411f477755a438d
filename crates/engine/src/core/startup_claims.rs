//! Runs the startup tasks with `OncePerRevision` on the leader. A task such as a migration must run once for all pods,
//! on the code that it belongs to. So the leader claims only the tasks of its own revision, in their order.
//!
//! Only a leader claims, and it has read all records. So it also knows each open attempt of another revision, and
//! waits for it.

use std::sync::Arc;
use std::time::Duration;

use cabloy_model::enums::StartupRun;
use cabloy_model::finished_run::Verdict;
use jiff::Timestamp;

use super::ledger_polling::PollUrgency;
use super::{Action, Core, EngineUpdate, StepContext, WakeKey};
use crate::runs::{ClaimData, NextStep, Run, saturating_add};
use crate::startup::{StartupPlan, Task, TaskPod, TaskStep};

/// Interval at which the leader checks whether a deletion, or the attempt of another revision, has ended.
const RECHECK_INTERVAL: Duration = Duration::from_millis(250);

impl Core {
    pub(super) fn load_startups(&mut self, context: StepContext<'_>) {
        // If the file does not contain the pod's revision, the agent is no candidate. So its term ends soon.
        let rules = self.config.rules;
        let Ok(plan) = StartupPlan::with_rules(rules, &self.file, &self.config.environment) else {
            return;
        };
        let tasks = || plan.tasks_with(StartupRun::OncePerRevision);
        let is_needed = |id: &str| tasks().any(|task| task.has_run(id));

        self.startup_runs.retain(|id, _| is_needed(id));
        for (id, record) in context.records.iter().filter(|(id, _)| is_needed(id)) {
            self.startup_runs
                .entry(id.clone())
                .or_insert_with(|| Run::from_record(record).with_rules(rules));
        }
        for id in tasks().map(Task::id) {
            self.startup_runs
                .entry(id.clone())
                .or_insert_with(|| Run::new(id).with_rules(rules));
        }
        self.plan = plan;
        self.step_startups(context.now);
    }

    /// Returns the task with this name, if it runs once per revision.
    pub(super) fn task(&self, name: &str) -> Option<&Task> {
        self.plan
            .tasks_with(StartupRun::OncePerRevision)
            .find(|task| task.startup.name == name)
    }

    /// Handles all tasks. Repeats this when a task is done, because other tasks may have waited for it.
    pub(super) fn step_startups(&mut self, now: Timestamp) {
        let tasks = self.plan.tasks_with(StartupRun::OncePerRevision);
        let names: Vec<Arc<str>> = tasks
            .map(|task| task.startup.name.as_str().into())
            .collect();
        loop {
            let done = self.done.len();
            for name in &names {
                self.step_task(name, now);
            }
            if self.done.len() == done {
                return;
            }
        }
    }

    pub(super) fn step_startup(&mut self, name: &Arc<str>, now: Timestamp) {
        let done = self.done.len();
        self.step_task(name, now);
        if self.done.len() > done {
            self.step_startups(now);
        }
    }

    /// Starts the round that has waited for the deletion of a sealed run, if the ledger no longer has its record.
    pub(super) fn follow_deletion(&mut self, name: &str, context: StepContext<'_>) {
        if let Some(id) = self.task(name).map(Task::id)
            && !context.records.contains_key(&id)
            && let Some(run) = self.startup_runs.get_mut(&id)
            && run.is_sealed()
        {
            run.start_round(self.config.pod_created);
        }
    }

    /// Returns whether a claim of the run `id` must not lead to a call any more: the task is done, or an edit has given
    /// it another revision.
    pub(super) fn is_obsolete(&self, name: &str, id: &str) -> bool {
        self.task(name).is_none_or(|task| task.id() != id)
            || self.done.contains(id)
            || self
                .plan
                .done_in_operator_state(&self.file)
                .any(|done| done == id)
    }

    /// Returns the runs whose result the leader needs: its own, and the open ones of other revisions. Those
    /// may block the next release, even if its own is done.
    pub(super) fn awaited_startup_runs(&self, now: Timestamp) -> impl Iterator<Item = &Run> {
        let tasks = self.plan.tasks_with(StartupRun::OncePerRevision);
        tasks.flat_map(move |task| {
            let others = task.open_runs_of_others(&self.startup_runs, now);
            others.chain(self.startup_runs.get(&task.id()))
        })
    }

    /// Adds to the claim of a startup task what other revisions must know about it.
    pub(super) fn describe_task(&self, key: &WakeKey, claim: &mut ClaimData) {
        if let WakeKey::Startup(name) = key
            && let Some(task) = self.task(name)
        {
            claim.revision_numbers.clone_from(&task.others.numbers);
            claim.block_key.clone_from(&task.startup.block_key);
        }
    }

    fn step_task(&mut self, name: &Arc<str>, now: Timestamp) {
        if self.claims_stopped {
            return;
        }
        let Some(task) = self.task(name).cloned() else {
            return;
        };
        let id = task.id();
        for run in self.startup_runs.values_mut() {
            run.apply_terminated_pods(&self.file.ended);
        }

        let wake = if self.done.contains(&id) {
            None
        } else {
            self.take_step(name, &task, now)
        };
        self.timers.set(WakeKey::Startup(Arc::clone(name)), wake);

        let awaited = self.awaited_startup_runs(now);
        let urgency = awaited
            .filter_map(|run| PollUrgency::of_run(run, now))
            .max();
        self.schedule_poll(urgency, now);

        // The gate decides whether the pod keeps the lease, so it must know the same runs.
        let others = task.runs_of_others(&self.startup_runs);
        let runs: Vec<_> = others.chain(self.startup_runs.get(&id)).cloned().collect();
        self.notify(EngineUpdate::StartupChanged(runs));
    }

    /// Executes the next step of a task. Returns the time at which the step after it is due.
    fn take_step(&mut self, name: &Arc<str>, task: &Task, now: Timestamp) -> Option<Timestamp> {
        let id = task.id();
        let pod = TaskPod {
            workload: &self.config.member.workload,
            created: self.config.pod_created,
        };
        let may_start = self.plan.may_start(task, &self.done)
            && self.config.capabilities.can_run(&task.startup.target);
        let step = self.plan.next_step(task, &self.startup_runs, pod, now)?;
        if may_start && let Some(attempt) = step.due_attempt(now) {
            let key = WakeKey::Startup(Arc::clone(name));
            self.claim(key, id, attempt, task.policy().timeout, None, now);
            self.notify(EngineUpdate::StartupStarted {
                task: Arc::clone(name),
                attempt,
            });
            return None;
        }

        match step {
            TaskStep::StartRound if may_start => {
                let run = self.startup_runs.get_mut(&id)?;
                if run.is_sealed() {
                    self.actions.push(Action::DeleteRecords(vec![id]));
                    return Some(saturating_add(now, RECHECK_INTERVAL));
                }
                run.start_round(self.config.pod_created);
                self.take_step(name, task, now)
            }
            TaskStep::Own(NextStep::Wait(until)) => Some(until),
            TaskStep::RetryAt(time, _) if now < time => Some(time),
            TaskStep::Own(NextStep::Finished(summary)) if summary.verdict == Verdict::Done => {
                self.done.insert(id.clone());
                self.notify(EngineUpdate::StartupDone(id));
                None
            }
            // The wait can end without any event: by a deadline, or by silence.
            TaskStep::WaitFor(_) => Some(saturating_add(now, RECHECK_INTERVAL)),
            // A result, a poll or new files cause the next step. The gate follows a task of another workload.
            TaskStep::Own(_)
            | TaskStep::StartRound
            | TaskStep::RetryAt(..)
            | TaskStep::BlockedBy(_)
            | TaskStep::Superseded
            | TaskStep::LeftToOthers(_) => None,
        }
    }
}
