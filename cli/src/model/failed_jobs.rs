//! Describes a list of failed jobs, for the terminal and the dashboard. This module does no I/O.

use cabloy_diagnosis::texts::{Texts, fill};
use cabloy_model::reports::job_causes::Cause;
use cabloy_model::reports::queue_report::{FailedJobs, QueueCounts};
use jiff::Timestamp;

use super::jobs::{named_tenant, request_time};
use crate::format::number;

/// Number of jobs from which on the views count them by error.
const MANY_JOBS: u64 = 10;

/// The jobs, counted by their errors.
#[derive(Debug, PartialEq, Eq)]
pub struct ErrorCounts {
    /// Says which jobs are counted.
    pub title: String,
    /// The most frequent cause comes first.
    pub rows: Vec<Cause>,
}

/// Counts the jobs by their errors, if they are many.
pub fn error_counts(failed: &FailedJobs, texts: &Texts) -> Option<ErrorCounts> {
    if failed.total < MANY_JOBS {
        return None;
    }
    let causes = failed.causes.as_ref()?;
    let title = if causes.sampled < failed.total {
        texts.errors_of_sample
    } else {
        texts.errors_of_all
    };
    Some(ErrorCounts {
        title: fill(title, &[&causes.sampled, &number(failed.total)]),
        rows: causes.rows.clone(),
    })
}

/// Returns the time of the request for exactly the jobs that the first page of a list counts. It leaves a job alone
/// that fails later, or again.
///
/// # Errors
/// Such a request would cover more jobs than `total`.
pub fn request_until(failed: &FailedJobs, now: Timestamp) -> Result<Timestamp, &'static str> {
    if failed.uncounted {
        return Err(
            "the search has not read the jobs of all tenants in time, so the number of jobs is \
             unknown: select one tenant",
        );
    }
    let newest = failed.jobs.iter().map(|job| job.failure.at).max();
    Ok(request_time(newest.unwrap_or_default(), now))
}

/// Says why a queue with a failure in the last hour has no failed job.
pub fn why_none_is_kept(queue: &QueueCounts, texts: &Texts) -> Option<String> {
    let failure = queue.last_failure.as_ref().filter(|_| queue.failed == 0)?;
    let reason = if queue.failed_last_hour > 0 {
        texts.failures_not_kept
    } else {
        texts.attempts_fail
    };
    Some([reason, &texts.job_error(failure)].join(texts.colon))
}

pub fn has_tenants(failed: &FailedJobs) -> bool {
    failed
        .jobs
        .iter()
        .any(|job| named_tenant(job.tenant.as_deref()).is_some())
}

pub fn has_stalled_job(failed: &FailedJobs) -> bool {
    failed.jobs.iter().any(|job| job.failure.is_stalled())
}

#[cfg(test)]
mod tests {
    use cabloy_diagnosis::texts::EN;
    use cabloy_model::reports::job_causes::Causes;

    use super::*;
    use crate::fixtures::{failed_jobs, queues};

    #[test]
    fn the_title_says_which_jobs_are_counted() {
        let listed = failed_jobs((0..100).map(|_| "no ink".to_owned()));
        let of_all = Causes::of(&vec!["no ink".into(); 100], 100);
        let of_sample = Causes::of(&vec!["timeout".into(); 200], 10_000);
        for (total, causes, title, first) in [
            (100, Some(of_all), "Errors of all 100 jobs", "100 no ink"),
            (
                10_000,
                Some(of_sample),
                "Errors of all 10,000 jobs, estimated from 200",
                "10000 timeout",
            ),
        ] {
            let failed = FailedJobs {
                total,
                causes,
                ..listed.clone()
            };
            let counted = error_counts(&failed, &EN).unwrap();
            assert_eq!(counted.title, title);
            assert_eq!(
                format!("{} {}", counted.rows[0].jobs, counted.rows[0].error),
                first
            );
        }
        assert_eq!(error_counts(&failed_jobs(["a".to_owned()]), &EN), None);
    }

    #[test]
    fn a_request_ends_with_the_newest_counted_job_and_needs_their_number() {
        let mut failed = failed_jobs(["no ink".to_owned()]);
        let until = request_until(&failed, Timestamp::now()).unwrap();
        let newest = failed.jobs[0].failure.at;
        assert_eq!(until.as_millisecond(), newest.as_millisecond());
        failed.uncounted = true;
        assert!(request_until(&failed, Timestamp::now()).is_err());
    }

    #[test]
    fn an_empty_list_says_why_it_lacks_the_failures_of_the_queue() {
        let mut queue = queues().queues.remove(1);
        assert_eq!(why_none_is_kept(&queue, &EN), None);
        queue.failed = 0;
        assert!(
            why_none_is_kept(&queue, &EN)
                .unwrap()
                .contains("removeOnFail")
        );
        queue.failed_last_hour = 0;
        assert_eq!(
            why_none_is_kept(&queue, &EN).unwrap(),
            "Jobs wait for their next attempt. The last error: connect ETIMEDOUT 10.0.0.9:443"
        );
    }
}
