//! Decides what a pod does about a task that runs once per revision. The gate asks for the lease exactly if the leader
//! would then claim an attempt, so both use this one function.
//!
//! The run of the pod's own revision is not enough to decide. Another release may be migrating the same database, a
//! newer one may have done it already, and the pod's app may not have the route at all.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use cabloy_model::finished_run::{FinishedRun, Verdict};
use cabloy_model::task_id::TaskRevision;
use jiff::Timestamp;

use super::{StartupPlan, Task};
use crate::record_id::RecordId;
use crate::runs::{NextStep, Run, Stop, saturating_add};
use crate::safeguards::Rule;

/// Delay between the attempts that follow the last retry while the app has no ready pod.
pub(super) const OUTAGE_RETRY_DELAY: Duration = Duration::from_secs(30);

/// Known runs of startup tasks in all revisions, by id.
pub type StartupRuns = BTreeMap<String, Run>;

/// The pod that decides.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TaskPod<'a> {
    /// Name of its workload. It is empty outside Kubernetes.
    pub workload: &'a str,
    /// Its creation, by the clock of the masters.
    pub created: Timestamp,
}

/// Next step of a pod for one task.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum TaskStep<'a> {
    /// The run of the pod's own revision takes this step.
    Own(NextStep),
    /// The run has failed before this pod was created. The pod claims the first attempt of a new round.
    StartRound,
    /// The retries are used up, but the app has no ready pod. So a further attempt is due at this time.
    RetryAt(Timestamp, FinishedRun),
    /// An attempt is due, but this run of another revision is open.
    WaitFor(&'a Run),
    /// An attempt is due, but this run of another revision was stopped.
    BlockedBy(&'a Run),
    /// An attempt is due, but a newer revision has succeeded.
    Superseded,
    /// The pod's app lacks the route.
    LeftToOthers(OtherWorkloads<'a>),
}

impl TaskStep<'_> {
    /// Returns the number of the attempt that is due now, unless that starts a round.
    pub(crate) fn due_attempt(&self, now: Timestamp) -> Option<u32> {
        match self {
            Self::Own(NextStep::Claim(number)) => Some(*number),
            Self::RetryAt(time, failure) if *time <= now => Some(failure.attempts + 1),
            _ => None,
        }
    }

    /// Returns how the run has ended, if its retries are over.
    pub(crate) fn into_result(self) -> Option<FinishedRun> {
        match self {
            Self::Own(NextStep::Finished(summary)) | Self::RetryAt(_, summary) => Some(summary),
            _ => None,
        }
    }
}

/// State of a task that a pod leaves to other workloads.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum OtherWorkloads<'a> {
    /// These workloads may have the route, and none of them has succeeded yet.
    Pending(Vec<&'a str>),
    /// This workload has succeeded with another revision of the task.
    Done(&'a str),
    /// No workload has the route.
    Failed(FinishedRun),
}

impl StartupPlan {
    /// Returns the next step for `task`, or `None` if `runs` lacks the run of the pod's own revision.
    pub(crate) fn next_step<'a>(
        &self,
        task: &'a Task,
        runs: &'a StartupRuns,
        pod: TaskPod<'_>,
        now: Timestamp,
    ) -> Option<TaskStep<'a>> {
        let own = runs.get(&task.id())?;
        let next = task.blocks().next(own, now);
        let is_under_way = own.is_open(now) && !matches!(next, NextStep::Claim(_));
        if own.is_done() || is_under_way || task.blocks().blocks_itself(own, now) {
            return Some(TaskStep::Own(next));
        }

        let is_new_pod = task.has_rounds() && own.allows_round_for(pod.created);
        let other_workloads = if self.rules.enforce(Rule::RememberMissingRoute) {
            task.other_workloads(runs, pod.workload, now)
        } else {
            None
        };
        let due = match (other_workloads, next) {
            (Some(OtherWorkloads::Failed(_)), _) | (None, NextStep::Finished(_)) if is_new_pod => {
                TaskStep::StartRound
            }
            // The workload with the route shares this run, and has failed.
            (Some(OtherWorkloads::Pending(_)), next @ NextStep::Finished(_)) => {
                return Some(TaskStep::Own(next));
            }
            (Some(other_workloads), _) => return Some(TaskStep::LeftToOthers(other_workloads)),
            // An attempt that did not reach the app is no failure.
            (None, NextStep::Claim(_)) if is_new_pod && !own.is_not_started() => {
                TaskStep::StartRound
            }
            (None, _) => {
                let step = task.own_step(own, now);
                if step.due_attempt(now).is_none() {
                    return Some(step);
                }
                step
            }
        };

        if self.is_superseded(task, runs) {
            return Some(TaskStep::Superseded);
        }
        if let Some(stopped) = task.blocking_run(runs, now) {
            return Some(TaskStep::BlockedBy(stopped));
        }
        match task.open_runs_of_others(runs, now).next() {
            Some(open) if self.rules.enforce(Rule::OneRevisionAtATime) => {
                Some(TaskStep::WaitFor(open))
            }
            _ => Some(due),
        }
    }

    /// Returns whether a revision that has replaced the pod's own has done the task.
    fn is_superseded(&self, task: &Task, runs: &StartupRuns) -> bool {
        let others = &task.others;
        let by_file = others.newer.iter().any(|id| task.has_succeeded(id, runs));

        // The pod's file may not have the newer revision yet, but the claim of that revision has its number.
        let by_ledger = others.owner.as_ref().is_some_and(|owner| {
            let own_number = others.numbers.get(owner).copied();
            task.runs_of_others(runs)
                .any(|run| run.is_done() && run.revision_number(owner) > own_number)
        });
        (by_file && self.rules.enforce(Rule::NewerRevisionInFile))
            || (by_ledger && self.rules.enforce(Rule::NewerRevisionInLedger))
    }
}

impl Task {
    /// Returns the step that the pod's own run asks for.
    ///
    /// An app without a ready pod must not wait for a person, because Kubernetes would restart a plain pod until its
    /// database is up. That does not hold after a timeout, at which the work may continue.
    pub(crate) fn own_step(&self, own: &Run, now: Timestamp) -> TaskStep<'static> {
        let keeps_trying = self.has_no_ready_pod && self.startup.has_default_retry;
        let may_retry = keeps_trying && own.stop(now) != Some(Stop::Limit) && !own.is_sealed();
        match (self.blocks().next(own, now), own.outcome()) {
            (NextStep::Finished(failure), Some(outcome))
                if may_retry && failure.verdict == Verdict::Failed =>
            {
                TaskStep::RetryAt(saturating_add(outcome.at, OUTAGE_RETRY_DELAY), failure)
            }
            (next, _) => TaskStep::Own(next),
        }
    }

    /// Returns the run of another revision that was stopped, and blocks the task.
    pub(crate) fn blocking_run<'a>(
        &self,
        runs: &'a StartupRuns,
        now: Timestamp,
    ) -> Option<&'a Run> {
        let stopped = self.blocks().blocking(runs.values(), now);
        stopped.filter(|run| run.id != self.id())
    }

    /// Returns whether new pods try again after a failure. A task without retries must not run on what its first
    /// attempt has left behind.
    pub(crate) fn has_rounds(&self) -> bool {
        self.startup.retry.limit > 0
    }

    /// Returns whether `id` is a run of this task in any revision.
    pub(crate) fn has_run(&self, id: &str) -> bool {
        matches!(RecordId::parse(id), Some(RecordId::Startup(name, _)) if name == self.startup.name)
    }

    /// Returns the runs of this task in other revisions.
    pub(crate) fn runs_of_others<'a>(
        &'a self,
        runs: &'a StartupRuns,
    ) -> impl Iterator<Item = &'a Run> {
        let own_id = self.id();
        runs.values()
            .filter(move |run| run.id != own_id && self.has_run(&run.id))
    }

    /// Returns the runs of other revisions that this task must wait for.
    pub(crate) fn open_runs_of_others<'a>(
        &'a self,
        runs: &'a StartupRuns,
        now: Timestamp,
    ) -> impl Iterator<Item = &'a Run> {
        // A person who asks for a rerun says that the work of a silent attempt has stopped.
        let is_rerun = TaskRevision::parse(&self.revision).rerun.is_some();
        self.runs_of_others(runs)
            .filter(move |run| run.is_open(now) && !(is_rerun && run.is_silent()))
    }

    /// Returns the ids of the runs in other revisions whose progress may change the next step.
    pub(crate) fn related_ids(
        &self,
        runs: &StartupRuns,
        workload: &str,
        now: Timestamp,
    ) -> BTreeSet<String> {
        let mut ids = self.others.newer.clone();
        if self.lacks_route(runs, workload) {
            ids.extend(
                self.others
                    .workloads
                    .values()
                    .map(|workload_runs| workload_runs.current.clone()),
            );
        }
        ids.retain(|id| !self.has_succeeded(id, runs));
        // A run that was given up may still report its result.
        ids.extend(
            self.open_runs_of_others(runs, now)
                .chain(self.blocking_run(runs, now))
                .map(|run| run.id.clone()),
        );
        ids
    }

    fn has_succeeded(&self, id: &str, runs: &StartupRuns) -> bool {
        self.others.done.contains(id) || runs.get(id).is_some_and(Run::is_done)
    }

    /// Returns whether the app of `workload` has answered the pod's own revision of the task with 404.
    fn lacks_route(&self, runs: &StartupRuns, workload: &str) -> bool {
        runs.get(&self.id())
            .is_some_and(|own| has_answered_404(own, workload))
    }

    /// Returns how far the other workloads are with this task, or `None` if it is for `own_workload` to try.
    fn other_workloads<'a>(
        &'a self,
        runs: &StartupRuns,
        own_workload: &str,
        now: Timestamp,
    ) -> Option<OtherWorkloads<'a>> {
        if !self.lacks_route(runs, own_workload) {
            return None;
        }
        let own = runs.get(&self.id())?;
        let workloads = &self.others.workloads;
        let mut asked = BTreeSet::from([own_workload]);
        let mut pending = Vec::new();
        for (name, other) in workloads.iter().filter(|(name, _)| *name != own_workload) {
            // Both workloads get the same images, and the other one does not have this one yet. Its success is that of
            // the former release.
            let is_behind = other.current != own.id
                && workloads
                    .get(own_workload)
                    .is_some_and(|own_runs| own_runs.all.contains(&other.current));
            let run = runs.get(&other.current);
            if is_behind {
                pending.push(name.as_str());
            } else if run.is_some_and(|run| has_answered_404(run, name)) {
                asked.insert(name);
            } else if self.has_succeeded(&other.current, runs) {
                return Some(OtherWorkloads::Done(name));
            } else {
                pending.push(name.as_str());
            }
        }

        if !pending.is_empty() {
            return Some(OtherWorkloads::Pending(pending));
        }

        // If the latest attempt had another result, its workload has left since. Then this one is asked again.
        let mut failed = own.clone();
        let has_failed = failed.fail_for_missing_route(&asked);
        match failed.next(&self.policy(), now) {
            NextStep::Finished(summary) if has_failed => Some(OtherWorkloads::Failed(summary)),
            _ => None,
        }
    }
}

fn has_answered_404(run: &Run, workload: &str) -> bool {
    run.lacking_route()
        .any(|callee| callee.workload == workload)
}

#[cfg(test)]
mod tests;
