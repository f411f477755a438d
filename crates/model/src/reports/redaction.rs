//! Leaves the app's texts out of an agent's answers, for a client without the [token](crate::agent_token).
//!
//! These are its errors, stacks and answers, the ids and names of its jobs and keys, and the names of its tenants. Any of
//! them may name a customer. Counts, states, times, and the names of schedules and queues stay.

use super::activity::Activity;
use super::agent_status::{AgentStatus, MasterStatus, ScheduleStatus};
use super::history::{History, Row};
use super::job_report::Jobs;
use super::queue_report::{FailedJobs, JobDetails, JobFailure, QueueCounts, QueueReport};
use crate::agent_token::LEFT_OUT;
use crate::framework_keys::is_named_tenant;
use crate::message::Message;
use crate::role_move::RoleMoveProgress;
use crate::switchover::SwitchoverProgress;
use crate::syntax::foreign_text::ForeignText;

/// Answer that may have texts of the app.
pub trait Redact {
    /// Replaces each of them by [`LEFT_OUT`].
    fn redact(&mut self);
}

impl Redact for Message {
    fn redact(&mut self) {
        *self = self.redacted(LEFT_OUT).without_tenants(LEFT_OUT);
    }
}

impl Redact for String {
    fn redact(&mut self) {
        LEFT_OUT.clone_into(self);
    }
}

impl<const MAX: usize> Redact for ForeignText<MAX> {
    fn redact(&mut self) {
        *self = LEFT_OUT.into();
    }
}

impl<T: Redact> Redact for Option<T> {
    fn redact(&mut self) {
        self.iter_mut().for_each(T::redact);
    }
}

impl<T: Redact> Redact for Vec<T> {
    fn redact(&mut self) {
        self.iter_mut().for_each(T::redact);
    }
}

/// Keeps the signs for the default tenant and for none.
fn redact_tenants<'a>(tenants: impl IntoIterator<Item = &'a mut String>) {
    let named = tenants.into_iter().filter(|name| is_named_tenant(name));
    named.for_each(String::redact);
}

impl Redact for AgentStatus {
    fn redact(&mut self) {
        // Without `..`, so that the author of a new field decides whether it is private.
        let Self {
            app,
            problems,
            election,
            schedules,
            native_schedules,
            removed_runs,
            startups,
            queues_with_failures,
            stalling_jobs,
            job_receipts,
            receivers,
            moves,
            switchovers,
            connection_tests,
            guard,
            version: _,
            cluster: _,
            pod: _,
            ready: _,
            ready_since: _,
            draining: _,
            revision: _,
            config: _,
            signing: _,
            migrating_since: _,
            boot: _,
            redis_clients: _,
            awaits: _,
            counted_queues: _,
            redis_servers: _,
        } = self;

        app.message.redact();
        let tests = connection_tests
            .values_mut()
            .flat_map(|test| &mut test.error);
        for problem in problems.iter_mut().chain(tests) {
            problem.message.redact();
        }
        if let Some(election) = election {
            election.masters.redact();
        }
        schedules.redact();
        native_schedules.redact();
        for run in removed_runs {
            run.result.message.redact();
        }
        for task in startups {
            task.message.redact();
        }
        queues_with_failures.redact();
        for job in stalling_jobs.values_mut() {
            job.id.redact();
            redact_tenants(&mut job.tenant);
        }
        // A receipt repeats its request, with the id, the error or the tenant that has selected the jobs.
        job_receipts.retain(|receipt| !receipt.request.jobs.is_search());
        // Both begin with the tenant.
        for restored in guard.iter_mut().flat_map(|guard| &mut guard.last) {
            restored.queue.redact();
            restored.key.redact();
        }
        // A service may repeat the message that it refuses.
        for receiver in receivers {
            receiver.error.redact();
        }
        moves.redact();
        switchovers.redact();
    }
}

impl Redact for MasterStatus {
    fn redact(&mut self) {
        if let Some(problem) = &mut self.problem {
            problem.message.redact();
        }
    }
}

impl Redact for ScheduleStatus {
    fn redact(&mut self) {
        self.retry.redact();
        if let Some(delayed) = &mut self.delayed {
            delayed.cause.redact();
        }
        for run in &mut self.results {
            run.message.redact();
        }
    }
}

/// Its texts name keys and jobs.
impl Redact for RoleMoveProgress {
    fn redact(&mut self) {
        self.error.redact();
        if let Some(details) = &mut self.details {
            details.awaited.redact();
            details.warning.redact();
        }
    }
}

/// Its texts name keys.
impl Redact for SwitchoverProgress {
    fn redact(&mut self) {
        self.obstacle.redact();
        if let Some(delay) = &mut self.delay {
            delay.message_mut().redact();
        }
        if let Some(commit) = &mut self.commit {
            commit.kept.redact();
            commit.incomplete.redact();
        }
    }
}

impl Redact for Row {
    fn redact(&mut self) {
        self.message.redact();
        self.output.redact();
        self.log.redact();
    }
}

impl Redact for History {
    fn redact(&mut self) {
        self.rows.redact();
    }
}

impl Redact for Activity {
    fn redact(&mut self) {
        for named in &mut self.rows {
            named.row.redact();
        }
    }
}

impl Redact for QueueReport {
    fn redact(&mut self) {
        self.queues.redact();
    }
}

impl Redact for QueueCounts {
    fn redact(&mut self) {
        redact_tenants(self.tenant.iter_mut().chain(&mut self.stuck));
        self.last_failure.redact();
        if let Some(job) = &mut self.stalling {
            job.id.redact();
            redact_tenants(&mut job.tenant);
        }
        if let Some(job) = &mut self.long_job {
            job.id.redact();
            redact_tenants(&mut job.tenant);
        }
    }
}

impl Redact for JobFailure {
    fn redact(&mut self) {
        self.message.redact();
    }
}

impl Redact for JobDetails {
    fn redact(&mut self) {
        let Self {
            name,
            stack,
            attempts: _,
            added_at: _,
            started_at: _,
        } = self;
        name.redact();
        stack.redact();
    }
}

impl Redact for FailedJobs {
    fn redact(&mut self) {
        // A cause is identified by its error.
        self.causes = None;
        for job in &mut self.jobs {
            job.id.redact();
            redact_tenants(&mut job.tenant);
            job.failure.redact();
            job.details.redact();
        }
    }
}

impl Redact for Jobs {
    fn redact(&mut self) {
        for job in &mut self.jobs {
            job.id.redact();
            redact_tenants(&mut job.tenant);
            job.failure.redact();
            job.details.redact();
        }
    }
}
