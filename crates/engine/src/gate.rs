//! The gate of a pod keeps it unready until its startup tasks are done.
//!
//! The gate runs the tasks that each pod runs for itself, and follows the tasks that the leader runs once for all pods.
//! Once open, it stays open, even if Redis fails or the files change.
//!
//! Like [`crate::core`], this is a pure state machine. The driver reports events and makes the calls.

mod candidacy;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use cabloy_model::enums::{Gate, StartupRun};
use cabloy_model::files::agent_config::{AgentFile, Schedule};
use cabloy_model::finished_run::FinishedRun;
use cabloy_model::reports::agent_status::{AwaitedPod, StartupStatus};
use cabloy_model::reports::history::Row;
use cabloy_redlock::record::Record;
use jiff::Timestamp;

use crate::core::{CallRequest, Kind};
use crate::history;
use crate::member::Member;
use crate::runs::{Attempt, NextStep, Outcome, Run, elapsed, saturating_add, truncate_to_ms};
use crate::safeguards::{Rule, Rules};
use crate::silent_runs::HeartbeatMonitor;
use crate::startup::{
    Capabilities, OtherWorkloads, RuntimeEnvironment, StartupPlan, StartupRuns, Task, TaskPod,
    TaskStep, is_outdated,
};

/// Maximum wait for the operator to compare the build of a container that runs.
const IMAGE_TIMEOUT: Duration = Duration::from_secs(30);

impl StartupPlan {
    /// Returns whether the gate can open when the tasks in `done` are done. A task with `gate: None` holds no pod back.
    #[must_use]
    pub fn is_open(&self, done: &BTreeSet<String>) -> bool {
        if !self.rules.enforce(Rule::GateWaits) {
            return true;
        }
        self.tasks
            .iter()
            .filter(|task| task.startup.gate == Gate::Ready)
            .all(|task| done.contains(&task.id()))
    }
}

/// Startup tasks of one pod, and the state of its gate.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each is a fact of its own")]
pub struct StartupGate {
    member: Member,
    environment: RuntimeEnvironment,
    /// Creation of the pod. Until the driver knows it, the pod counts as older than any failure.
    pod_created: Timestamp,
    capabilities: Capabilities,
    plan: StartupPlan,
    /// Whether `plan` comes from a file that has the pod's revision.
    is_planned: bool,
    /// First time at which the pod could have run a task, while the operator did not know its build.
    container_started: Option<Timestamp>,
    /// Runs by id. Those with `OncePerRevision` are copies from the ledger, and include other revisions.
    runs: StartupRuns,
    done: BTreeSet<String>,
    /// Tasks in `done` whose route this pod lacks, with the workload that has done them.
    done_by_others: BTreeMap<String, String>,
    /// Attempts of this pod after which no workload was left to ask, and which the history has.
    reported_attempts: BTreeSet<String>,
    open: bool,
    /// Whether newer pods get the lease first, so that they make the retries of runs that the rollout interrupts.
    is_reserve: bool,
    /// Whether anybody gets alerts.
    has_receivers: bool,
    rules: Rules,
}

impl StartupGate {
    /// Creates a closed gate for the pod of an agent.
    #[must_use]
    pub fn new(member: Member, environment: RuntimeEnvironment) -> Self {
        Self::with_rules(member, environment, Rules::default())
    }

    /// Works like [`StartupGate::new`], but follows `rules`.
    #[must_use]
    pub fn with_rules(member: Member, environment: RuntimeEnvironment, rules: Rules) -> Self {
        Self {
            member,
            environment,
            pod_created: Timestamp::MIN,
            capabilities: Capabilities::default(),
            plan: StartupPlan::default(),
            is_planned: false,
            container_started: None,
            runs: StartupRuns::new(),
            done_by_others: BTreeMap::new(),
            reported_attempts: BTreeSet::new(),
            done: BTreeSet::new(),
            open: false,
            is_reserve: false,
            has_receivers: false,
            rules,
        }
    }

    /// Records when the pod was created, by the clock of the masters.
    pub fn set_pod_created(&mut self, created: Timestamp) {
        self.pod_created = created;
    }

    /// Returns whether the startup tasks allow the pod to become ready.
    #[must_use]
    pub fn is_open(&self) -> bool {
        self.open
    }

    /// Returns whether the app may run its first line. Only a command can hold it back.
    #[must_use]
    pub fn may_boot(&self) -> bool {
        let are_commands_done = self
            .plan
            .tasks
            .iter()
            .filter(|task| task.startup.target.runs_before_boot())
            .all(|task| self.done.contains(&task.id()));
        self.open || (self.is_planned && are_commands_done)
    }

    /// Opens the gate, even if tasks are not done.
    pub fn open(&mut self) {
        self.open = true;
    }

    /// Returns the ids of the tasks that are known to be done.
    #[must_use]
    pub fn done(&self) -> &BTreeSet<String> {
        &self.done
    }

    /// Applies the agent's file, and returns the calls that are due.
    #[must_use]
    pub fn step(
        &mut self,
        file: &AgentFile,
        capabilities: Capabilities,
        now: Timestamp,
    ) -> Vec<CallRequest> {
        self.capabilities = capabilities;
        // The file does not contain the pod's revision yet, so the tasks are unknown.
        let Ok(plan) = StartupPlan::with_rules(self.rules, file, &self.environment) else {
            return Vec::new();
        };
        if self.awaits_image(file, &plan, now) {
            return Vec::new();
        }
        self.done.extend(plan.done_in_operator_state(file));
        self.is_reserve = is_outdated(file, &self.environment)
            && file.schedules.iter().any(Schedule::repeats_after_deploy);
        self.has_receivers = file.notifications.is_some();
        for run in self.runs.values_mut() {
            run.apply_terminated_pods(&file.ended);
        }
        self.record_finished_tasks(&plan, now);
        self.open_per_pod_runs(&plan);

        let calls = self.start_per_pod_tasks(&plan, now);
        self.open =
            plan.is_open(&self.done) || (self.open && self.rules.enforce(Rule::GateStaysOpen));
        self.plan = plan;
        self.is_planned = true;
        calls
    }

    /// Returns whether the tasks of the pod may still change. A success of the same tag must not open the gate before the
    /// operator has compared the builds. A pull may take any time, so the wait counts from the start of the container.
    fn awaits_image(&mut self, file: &AgentFile, plan: &StartupPlan, now: Timestamp) -> bool {
        let revision = file.revisions.get(self.environment.hash());
        if self.is_planned || !revision.is_some_and(|revision| revision.awaits_image) {
            return false;
        }
        let mut tasks = plan.tasks_with(StartupRun::OncePerRevision);
        if tasks.any(|task| self.capabilities.can_run(&task.startup.target)) {
            self.container_started.get_or_insert(now);
        }
        self.container_started
            .is_none_or(|started| elapsed(started, now) < IMAGE_TIMEOUT)
    }

    fn record_finished_tasks(&mut self, plan: &StartupPlan, now: Timestamp) {
        for task in &plan.tasks {
            let id = task.id();
            if self.done.contains(&id) {
                continue;
            }
            if self.runs.get(&id).is_some_and(Run::is_done) {
                self.done.insert(id);
            } else if let Some(TaskStep::LeftToOthers(OtherWorkloads::Done(workload))) =
                self.step_in(plan, task, now)
            {
                self.done_by_others.insert(id.clone(), workload.to_owned());
                self.done.insert(id);
            }
        }
    }

    /// Gives each unfinished task with `OncePerPod` a run.
    fn open_per_pod_runs(&mut self, plan: &StartupPlan) {
        for id in plan.tasks_with(StartupRun::OncePerPod).map(Task::id) {
            if !self.done.contains(&id) {
                self.runs.entry(id.clone()).or_insert_with(|| Run::new(id));
            }
        }
    }

    /// Starts the attempts of tasks with `OncePerPod` that are due. They need no claim in the ledger.
    fn start_per_pod_tasks(&mut self, plan: &StartupPlan, now: Timestamp) -> Vec<CallRequest> {
        let mut calls = Vec::new();
        for task in plan.tasks_with(StartupRun::OncePerPod) {
            let can_run = self.capabilities.can_run(&task.startup.target);
            if !can_run || self.done.contains(&task.id()) || !plan.may_start(task, &self.done) {
                continue;
            }
            let Some(run) = self.runs.get_mut(&task.id()) else {
                continue;
            };
            let policy = task.policy();
            let Some(number) = task.own_step(run, now).due_attempt(now) else {
                continue;
            };

            let attempt = Attempt {
                number,
                nonce: number.to_string(),
                deadline: truncate_to_ms(saturating_add(now, policy.timeout)),
            };
            run.mark_claiming(attempt.clone());
            run.start_local();
            run.set_origin(now, "");
            calls.push(call_request(task, &self.member.uid, attempt, now));
        }
        calls
    }

    /// Returns the next step of a task, or `None` if this pod knows no run of it.
    fn next_step<'a>(&'a self, task: &'a Task, now: Timestamp) -> Option<TaskStep<'a>> {
        self.step_in(&self.plan, task, now)
    }

    fn step_in<'a>(
        &'a self,
        plan: &StartupPlan,
        task: &'a Task,
        now: Timestamp,
    ) -> Option<TaskStep<'a>> {
        let workload = &self.member.workload;
        if task.startup.run == StartupRun::OncePerRevision {
            let pod = TaskPod {
                workload,
                created: self.pod_created,
            };
            return plan.next_step(task, &self.runs, pod, now);
        }

        // No other pod can do this pod's work. But if only other workloads have ever had the route, the task is meant
        // for them. Without that evidence, the path may be a typo.
        let run = self.runs.get(&task.id())?;
        let succeeded_in = &task.others.succeeded_in;
        if run.missing_route().is_some()
            && !succeeded_in.contains(workload)
            && let Some(other) = succeeded_in.first()
        {
            return Some(TaskStep::LeftToOthers(OtherWorkloads::Done(other)));
        }
        Some(task.own_step(run, now))
    }

    /// Returns the next time at which [`StartupGate::step`] has something to do.
    #[must_use]
    pub fn wake(&self, now: Timestamp) -> Option<Timestamp> {
        let tasks = self.plan.tasks_with(StartupRun::OncePerPod);
        let times = tasks.filter_map(|task| match self.next_step(task, now)? {
            TaskStep::Own(NextStep::Wait(until)) => Some(until),
            TaskStep::RetryAt(time, _) if now < time => Some(time),
            _ => None,
        });
        times.chain(self.next_alert_window_change(now)).min()
    }

    /// Records that tasks are done, according to another source.
    pub fn mark_done(&mut self, ids: impl IntoIterator<Item = String>) {
        self.done.extend(ids);
    }

    /// Records the result of a call for a task that runs once per pod. `outcome` is `None` if there was no response
    /// before the deadline. Returns the summary if no further attempt follows.
    pub fn on_call_finished(
        &mut self,
        id: &str,
        nonce: &str,
        outcome: Option<Outcome>,
        now: Timestamp,
    ) -> Option<(FinishedRun, Row)> {
        let run = self.runs.get_mut(id)?;
        match outcome {
            Some(outcome) => run.finish_attempt(nonce, outcome),
            None => run.mark_unanswered(nonce),
        }
        let task = self.plan.tasks.iter().find(|task| task.id() == id)?;
        let summary = self.next_step(task, now)?.into_result()?;
        let row = history::of_startup(self.runs.get(id)?, "", &summary);
        Some((summary, row))
    }

    /// Returns the names of the tasks that have failed since the last call because no workload has the route, with
    /// their results. Only the pod that was asked last returns a task.
    pub fn take_routeless_tasks(&mut self, now: Timestamp) -> Vec<(String, FinishedRun, Row)> {
        let mut routeless = Vec::new();
        for task in self.plan.tasks_with(StartupRun::OncePerRevision) {
            if let Some(TaskStep::LeftToOthers(OtherWorkloads::Failed(summary))) =
                self.next_step(task, now)
                && let Some(run) = self.runs.get(&task.id())
                && run.origin().is_some_and(|(_, pod)| pod == self.member.pod)
                && let Some(attempt) = run.attempt()
                && self.reported_attempts.insert(attempt.nonce.clone())
            {
                let row = history::of_startup(run, &task.revision, &summary);
                routeless.push((task.startup.name.clone(), summary, row));
            }
        }
        routeless
    }

    /// Returns the ids of the leader's runs that this pod must read from the ledger.
    #[must_use]
    pub fn runs_to_read(&self, now: Timestamp) -> Vec<String> {
        let is_done = |task: &Task| self.done.contains(&task.id());
        let is_finished = |task: &Task| {
            matches!(
                self.next_step(task, now),
                Some(
                    TaskStep::Own(NextStep::Finished(_))
                        | TaskStep::Superseded
                        | TaskStep::LeftToOthers(OtherWorkloads::Failed(_))
                )
            )
        };
        let has_per_pod_work = !self.plan.tasks_with(StartupRun::OncePerPod).all(is_done);
        let is_waiting = !self.plan.is_open(&self.done) || has_per_pod_work;

        // A pod that waits for nothing stops reading a run that has failed.
        let mut ids = BTreeSet::new();
        for task in self.plan.tasks_with(StartupRun::OncePerRevision) {
            if !is_done(task) && (is_waiting || !is_finished(task)) {
                ids.insert(task.id());
                ids.extend(task.related_ids(&self.runs, &self.member.workload, now));
            } else if is_done(task) {
                // After a rollback, no other pod is left to report that such a run was stopped.
                let others = task.open_runs_of_others(&self.runs, now);
                ids.extend(others.map(|run| run.id.clone()));
            }
        }
        Vec::from_iter(ids)
    }

    /// Applies records that were read from the ledger. The read started at `read_started`.
    pub fn read(&mut self, ids: &[String], records: &[Record], read_started: Timestamp) {
        for id in ids {
            let run = self
                .runs
                .entry(id.clone())
                .or_insert_with(|| Run::new(id.clone()).with_rules(self.rules));
            match records.iter().find(|record| record.id == *id) {
                Some(record) => run.read(record),
                // No majority has stored a claim of this run.
                None => *run = Run::new(id.clone()).with_rules(self.rules),
            }
            run.ledger_read(read_started);
        }
    }

    /// Registers the tasks' attempts with the monitor, and records whose heartbeats are missing.
    pub fn watch(&mut self, heartbeats: &mut HeartbeatMonitor, now: Timestamp) {
        for run in self
            .runs
            .values_mut()
            .filter(|run| !self.done.contains(&run.id) && run.is_open(now))
        {
            run.watch(heartbeats, now);
        }
    }

    /// Copies the runs of this pod's own engine while it leads.
    pub fn copy_runs<'a>(&mut self, runs: impl IntoIterator<Item = &'a Run>) {
        for run in runs {
            self.runs.insert(run.id.clone(), run.clone().observed());
        }
    }

    /// Returns for each task the pod whose attempt this pod waits for. This concerns tasks that run once per revision.
    pub fn awaited_pods(
        &self,
        now: Timestamp,
    ) -> impl Iterator<Item = (String, BTreeSet<AwaitedPod>)> {
        self.plan.tasks.iter().map(move |task| {
            let id = task.id();
            let own = self.runs.get(&id).filter(|_| !self.done.contains(&id));
            let pods = task
                .open_runs_of_others(&self.runs, now)
                .chain(own)
                .filter_map(Run::awaited_pod)
                .cloned()
                .collect();
            (id, pods)
        })
    }

    /// Returns the status of the tasks of the pod's revision, in the order of the file.
    #[must_use]
    pub fn tasks(&self, now: Timestamp) -> Vec<StartupStatus> {
        let status = |task: &Task| {
            let id = task.id();
            let unknown = Run::new(task.id());
            let run = self.runs.get(&id).unwrap_or(&unknown);
            let step = if let Some(workload) = self.done_by_others.get(&id) {
                TaskStep::LeftToOthers(OtherWorkloads::Done(workload))
            } else if self.done.contains(&id) {
                return match task.blocking_run(&self.runs, now) {
                    Some(other) => task.blocked_status(run, other, now),
                    None => task.done_status(run),
                };
            } else {
                self.next_step(task, now)
                    .unwrap_or(TaskStep::Own(NextStep::Claim(1)))
            };
            task.status(run, &step, now)
        };
        self.plan.tasks.iter().map(status).collect()
    }
}

fn call_request(task: &Task, uid: &str, attempt: Attempt, now: Timestamp) -> CallRequest {
    CallRequest {
        id: task.id(),
        kind: Kind::Startup,
        name: Arc::from(task.startup.name.as_str()),
        // A restart of the pod is a new run. A restart of the agent alone is not.
        run: uid.to_owned(),
        time: now,
        attempt,
        claimed: now,
        lateness: None,
        is_rare: false,
        // A restarted agent calls the app again with the same key, because it no longer knows the result.
        is_query: false,
        startup_run: None,
        target: task.startup.target.clone(),
    }
}

#[cfg(test)]
mod tests;
