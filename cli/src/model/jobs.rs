//! Describes a single job and the requests for jobs, for the terminal and the dashboard. This module does no I/O.

use cabloy_diagnosis::texts::{Texts, fill};
use cabloy_model::enums::Framework;
use cabloy_model::framework_keys::is_named_tenant;
use cabloy_model::job_request::{JobAction, JobSelector};
use cabloy_model::reports::job_report::{Job, JobState, Jobs};
use cabloy_model::reports::queue_report::{JobData, JobDetails, MAX_JOB_DATA};
use cabloy_model::syntax::invocation::Invocation;
use jiff::{SignedDuration, Timestamp, tz::TimeZone};

use crate::exit_code::Failure;
use crate::format;

/// Returns the tenant of a job, unless it is the default tenant or none.
pub fn named_tenant(tenant: Option<&str>) -> Option<&str> {
    tenant.filter(|tenant| is_named_tenant(tenant))
}

/// Returns the name of a job, unless it only repeats the id, as with Vona.
pub fn own_name<'a>(id: &str, details: &'a JobDetails) -> Option<&'a str> {
    details.name.as_deref().filter(|name| *name != id)
}

/// Returns the job that a selector with an id has found.
///
/// # Errors
/// There is no such job, or there are several.
pub fn only_job<'a>(found: &'a Jobs, texts: &Texts) -> Result<&'a Job, Failure> {
    match (&found.jobs[..], &found.problem) {
        ([job], _) => Ok(job),
        ([], None) => Err(anyhow::anyhow!(texts.no_such_job).into()),
        ([], Some(problem)) => Err(anyhow::anyhow!("the job may exist: {problem}").into()),
        _ => Err(Failure::Usage(
            "several tenants have a job with this id: write --tenant".into(),
        )),
    }
}

/// Says why a selector has found no failed job. `found` has its jobs in any state.
pub fn why_not_failed(found: Option<&Jobs>, texts: &Texts) -> String {
    match found.and_then(|found| found.jobs.first()) {
        Some(job) => {
            let state = texts.state_of_job(job.state).to_lowercase();
            fill(texts.job_has_not_failed, &[&state])
        }
        None => texts.no_failed_jobs.to_owned(),
    }
}

/// Returns the selector of exactly this job.
pub fn selector_of(queue: &str, job: &Job) -> JobSelector {
    JobSelector {
        queue: queue.to_owned(),
        tenant: job.tenant.clone(),
        id: Some(job.id.clone()),
        pattern: None,
    }
}

/// Returns the time since which a job has its state, or the time at which a delayed one is due.
pub fn time_of_state(job: &Job) -> Option<Timestamp> {
    match job.state {
        JobState::Active | JobState::Completed => job.details.started_at,
        JobState::Waiting | JobState::WaitingChildren => job.details.added_at,
        JobState::Delayed => job.due_at,
        JobState::Failed => job.failure.as_ref().map(|failure| failure.at),
        JobState::Unknown => None,
    }
}

/// Returns why `BullMQ` would not fail this job after a cancellation.
pub fn obstacle_to_cancel(job: &Job, texts: &Texts) -> Option<&'static str> {
    if job.has_ended() {
        Some(texts.job_has_ended)
    } else if job.stalls == 0 && !job.fails_at_next_stall {
        Some(texts.job_has_not_stalled)
    } else {
        None
    }
}

/// Returns the requests that help with a job, the main one first.
pub fn actions_for(job: &Job) -> &'static [JobAction] {
    match &job.failure {
        // A retry can end a pod again.
        Some(failure) if job.state == JobState::Failed && failure.is_stalled() => {
            &[JobAction::Remove, JobAction::Retry]
        }
        _ if job.state == JobState::Failed => &[JobAction::Retry, JobAction::Remove],
        _ if job.stalls > 0 && !job.has_ended() => &[JobAction::Cancel],
        _ => &[],
    }
}

/// Returns what the stalls of a job mean.
pub fn remark_on_stalls(job: &Job, texts: &Texts) -> Option<&'static str> {
    match &job.failure {
        Some(failure) if job.state == JobState::Failed && failure.is_stalled() => {
            Some(texts.explain_stalled)
        }
        _ if job.has_ended() => None,
        _ if job.stalls > 1 => Some(texts.keeps_stalling),
        _ if job.fails_at_next_stall => Some(texts.fails_at_next_stall),
        _ => None,
    }
}

/// Returns the stack of a job, or why there is none. `None` if no attempt has failed.
pub fn stack_of<'a>(job: &'a Job, texts: &Texts) -> Option<Result<&'a str, &'static str>> {
    job.failure.as_ref()?;
    Some(job.details.stack.as_deref().ok_or(texts.no_stack))
}

/// Returns the time of a request for the jobs as they were at `seen`.
///
/// A request must differ from an earlier one for the same jobs, which has its receipt already. Redis knows only
/// milliseconds, so a fraction of one tells them apart.
pub fn request_time(seen: Timestamp, now: Timestamp) -> Timestamp {
    let fraction = SignedDuration::from_nanos(now.as_microsecond() % 1_000_000);
    seen.checked_add(fraction).unwrap_or(seen)
}

/// Returns the command that makes this request.
pub fn request_invocation(action: JobAction, jobs: &JobSelector) -> Invocation {
    jobs.invocation(action.verb())
        .with(jobs.id.is_none().then_some("--all"))
}

/// Returns the names and values of what is known about a job, other than its error, stack and data.
pub fn facts(
    queue: &str,
    job: &Job,
    framework: Framework,
    texts: &Texts,
    zone: &TimeZone,
) -> Vec<(&'static str, String)> {
    let (module, queue) = match queue.split_once('.') {
        Some((module, name)) if framework != Framework::Generic => (Some(module), name),
        _ => (None, queue),
    };
    let time = |at: Timestamp| format::zoned(at, zone);
    let details = &job.details;
    let failed_at = time_of_state(job).filter(|_| job.state == JobState::Failed);
    let facts = [
        (
            texts.job_state,
            Some(texts.state_of_job(job.state).to_owned()),
        ),
        (texts.module, module.map(str::to_owned)),
        (texts.queue, Some(queue.to_owned())),
        (
            texts.tenant,
            named_tenant(job.tenant.as_deref()).map(str::to_owned),
        ),
        (
            texts.job_name,
            own_name(&job.id, details).map(str::to_owned),
        ),
        (
            texts.attempts,
            details.attempts.map(|count| count.to_string()),
        ),
        (
            texts.stalls,
            (job.stalls > 0).then(|| job.stalls.to_string()),
        ),
        (texts.added, details.added_at.map(time)),
        (texts.last_attempt, details.started_at.map(time)),
        (texts.due, job.due_at.map(time)),
        (texts.failed, failed_at.map(time)),
    ];
    facts
        .into_iter()
        .filter_map(|(name, value)| Some((name, value?)))
        .collect()
}

/// Returns what a reader must know about the data: that it is missing, empty or cut.
pub fn remark_on_data(data: &Result<JobData, String>, texts: &Texts) -> Option<String> {
    match data {
        Err(why) => Some(format!("{}{}{why}", texts.data_is_missing, texts.colon)),
        Ok(data) if data.data_is_cut => Some(fill(texts.data_is_cut, &[&(MAX_JOB_DATA >> 10)])),
        Ok(data) if data.data.is_empty() => Some(texts.no_data.to_owned()),
        Ok(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use cabloy_diagnosis::texts::EN;
    use serde_json::json;

    use super::*;
    use crate::fixtures::job;

    #[test]
    fn a_job_is_offered_only_the_requests_that_its_state_allows() {
        let stalled = "job stalled more than allowable limit";
        for (fields, verbs, obstacle) in [
            (json!({"state": "active"}), "", Some(EN.job_has_not_stalled)),
            (json!({"state": "active", "stalls": 1}), "cancel", None),
            (
                json!({"state": "waiting", "failsAtNextStall": true}),
                "",
                None,
            ),
            (
                json!({"state": "completed", "stalls": 2}),
                "",
                Some(EN.job_has_ended),
            ),
            (
                json!({"state": "failed", "message": "no ink"}),
                "retry remove",
                Some(EN.job_has_ended),
            ),
            (
                json!({"state": "failed", "message": stalled}),
                "remove retry",
                Some(EN.job_has_ended),
            ),
        ] {
            let job = job(&fields);
            let offered: Vec<_> = actions_for(&job)
                .iter()
                .map(|action| action.verb())
                .collect();
            assert_eq!(offered.join(" "), verbs, "{fields}");
            assert_eq!(obstacle_to_cancel(&job, &EN), obstacle, "{fields}");
        }
    }

    #[test]
    fn a_job_that_has_not_failed_is_named_by_its_state() {
        let found = Jobs {
            jobs: vec![job(&json!({"state": "delayed"}))],
            problem: None,
        };
        assert!(why_not_failed(Some(&found), &EN).ends_with("Its state: delayed."));
        assert_eq!(why_not_failed(None, &EN), EN.no_failed_jobs);
    }

    #[test]
    fn a_failed_job_without_a_stack_says_so() {
        let job = job(&json!({"state": "failed", "message": "no ink"}));
        assert_eq!(stack_of(&job, &EN), Some(Err(EN.no_stack)));
    }
}
