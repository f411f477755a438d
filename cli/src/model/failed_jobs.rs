//! Describes failed jobs, for the terminal and the dashboard. This module does no I/O.

use std::cmp::Reverse;

use cabloy_crds::enums::Framework;
use cabloy_crds::native_requests::{JobAction, JobSelector};
use cabloy_crds::queue_report::{FailedJob, FailedJobs, JobData, MAX_JOB_DATA};
use cabloy_crds::texts::{Texts, fill};
use jiff::{SignedDuration, Timestamp, tz::TimeZone};

use crate::exit_code::Failure;
use crate::format::{self, number};
use crate::terminal::quoted;

/// Number of jobs from which on the views count them by error.
const MANY_JOBS: usize = 10;

/// Number of different errors up to which each keeps its own row.
const FEW_ERRORS: usize = 5;

/// Maximum number of counted errors that a view shows.
const MAX_ERRORS: usize = 10;

/// The listed jobs, counted by their errors.
#[derive(Debug, PartialEq, Eq)]
pub struct ErrorCounts {
    /// Says which jobs are counted.
    pub title: String,
    /// Errors with their numbers of jobs, the most frequent first.
    pub rows: Vec<(String, usize)>,
}

/// Counts the jobs by their errors, if they are many.
pub fn error_counts(failed: &FailedJobs, texts: &Texts) -> Option<ErrorCounts> {
    let listed = failed.jobs.len();
    if listed < MANY_JOBS {
        return None;
    }
    let errors: Vec<_> = failed
        .jobs
        .iter()
        .map(|job| texts.job_error(&job.failure))
        .collect();
    let mut rows = count_by(&errors, str::to_owned);
    // Errors often name an order or an address, although they have one cause.
    if rows.len() > FEW_ERRORS {
        rows = count_by(&errors, without_values);
    }
    rows.truncate(MAX_ERRORS);
    let title = if failed.total > listed as u64 {
        fill(texts.errors_of_newest, &[&listed, &number(failed.total)])
    } else {
        fill(texts.errors_of_all, &[&listed])
    };
    Some(ErrorCounts { title, rows })
}

/// Counts the errors that have the same pattern. A row has the error itself, unless its errors differ.
fn count_by(errors: &[String], pattern_of: impl Fn(&str) -> String) -> Vec<(String, usize)> {
    let mut sorted: Vec<_> = errors
        .iter()
        .map(|error| (pattern_of(error), error))
        .collect();
    sorted.sort();
    let groups = sorted.chunk_by(|one, other| one.0 == other.0);
    let mut rows: Vec<_> = groups
        .map(|group| {
            let (pattern, error) = &group[0];
            let are_equal = group.iter().all(|(_, other)| other == error);
            (if are_equal { error } else { pattern }.clone(), group.len())
        })
        .collect();
    rows.sort_by_key(|(_, count)| Reverse(*count));
    rows
}

/// Replaces each word that has a digit or an `@` by `*`.
fn without_values(error: &str) -> String {
    let is_value = |word: &str| word.contains(|char: char| char.is_ascii_digit() || char == '@');
    // Chinese has no spaces, so only ASCII forms a word.
    let chars: Vec<_> = error.chars().collect();
    let words = chars.chunk_by(|one, other| one.is_ascii_graphic() == other.is_ascii_graphic());
    words
        .map(String::from_iter)
        .map(|word| {
            if is_value(&word) {
                "*".to_owned()
            } else {
                word
            }
        })
        .collect()
}

/// Returns the tenant of a job, unless it is the default tenant or none.
pub fn named_tenant(job: &FailedJob) -> Option<&str> {
    job.tenant
        .as_deref()
        .filter(|tenant| !["-", "~"].contains(tenant))
}

pub fn has_tenants(failed: &FailedJobs) -> bool {
    failed.jobs.iter().any(|job| named_tenant(job).is_some())
}

pub fn has_stalled_job(failed: &FailedJobs) -> bool {
    failed.jobs.iter().any(|job| job.failure.is_stalled())
}

/// Returns the job that a selector with an id has found.
///
/// # Errors
/// There is no such job, or there are several.
pub fn only_job<'a>(failed: &'a FailedJobs, texts: &Texts) -> Result<&'a FailedJob, Failure> {
    match (&failed.jobs[..], &failed.problem) {
        ([job], _) => Ok(job),
        ([], None) => Err(anyhow::anyhow!(texts.no_such_job).into()),
        ([], Some(problem)) => Err(anyhow::anyhow!("the job may exist: {problem}").into()),
        _ => Err(Failure::Usage(
            "several tenants have a job with this id: write --tenant".into(),
        )),
    }
}

/// Returns the selector of exactly this job.
pub fn selector_of(queue: &str, job: &FailedJob) -> JobSelector {
    JobSelector {
        queue: queue.to_owned(),
        tenant: job.tenant.clone(),
        id: Some(job.id.clone()),
    }
}

/// Returns the time up to which a request covers failures.
///
/// A removal that has skipped a job may succeed later, so it must differ from the earlier one, which has a receipt.
/// Redis knows only milliseconds, so a fraction of one tells them apart.
pub fn request_time(action: JobAction, newest_failure: Timestamp, now: Timestamp) -> Timestamp {
    let fraction = SignedDuration::from_nanos(now.as_microsecond() % 1_000_000);
    match action {
        JobAction::Retry => newest_failure,
        JobAction::Remove => newest_failure
            .checked_add(fraction)
            .unwrap_or(newest_failure),
    }
}

/// Returns the arguments with which the command retries or removes these jobs.
pub fn request_arguments(action: JobAction, jobs: &JobSelector) -> String {
    let job = jobs.id.as_deref().map_or("--all".to_owned(), quoted);
    let tenant = jobs
        .tenant
        .as_deref()
        .map(|tenant| format!(" --tenant={}", quoted(tenant)));
    format!(
        "{} {} {job}{}",
        action.verb(),
        quoted(&jobs.queue),
        tenant.unwrap_or_default()
    )
}

/// Returns the names and values of what is known about a job, other than its error, stack and data.
pub fn facts(
    queue: &str,
    job: &FailedJob,
    framework: Framework,
    texts: &Texts,
    zone: &TimeZone,
) -> Vec<(&'static str, String)> {
    let (module, queue) = match queue.split_once('.') {
        Some((module, name)) if framework != Framework::Generic => (Some(module), name),
        _ => (None, queue),
    };
    let time = |at: Timestamp| format::time(at, zone);
    let details = &job.details;
    let facts = [
        (texts.module, module.map(str::to_owned)),
        (texts.queue, Some(queue.to_owned())),
        (texts.tenant, named_tenant(job).map(str::to_owned)),
        (texts.job_name, details.name.clone().map(String::from)),
        (
            texts.attempts,
            details.attempts.map(|count| count.to_string()),
        ),
        (texts.added, details.added_at.map(time)),
        (texts.last_attempt, details.started_at.map(time)),
        (texts.failed, Some(time(job.failure.at))),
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
    use cabloy_crds::texts::EN;

    use super::*;
    use crate::fixtures::failed_jobs;

    fn counts(error_of: impl Fn(usize) -> String, total: u64) -> ErrorCounts {
        let failed = FailedJobs {
            total,
            ..failed_jobs((0..100).map(error_of))
        };
        error_counts(&failed, &EN).unwrap()
    }

    #[test]
    fn errors_that_differ_only_in_values_count_as_one_cause() {
        let counted = counts(
            |job| match job % 10 {
                0 => "HTTP 503".to_owned(),
                1..4 => format!("订单{job}不存在"),
                _ => format!("no mailbox for user{job}@example.com in order A-{job}"),
            },
            10_000,
        );
        assert_eq!(counted.title, "Errors of the newest 100 of 10,000 jobs");
        let expected = [
            ("no mailbox for * in order *", 60),
            ("订单*不存在", 30),
            ("HTTP 503", 10),
        ];
        assert_eq!(
            counted.rows,
            expected.map(|(error, count)| (error.to_owned(), count))
        );
    }

    #[test]
    fn a_few_errors_keep_their_numbers() {
        let counted = counts(
            |job| format!("HTTP {}", if job < 70 { 503 } else { 404 }),
            100,
        );
        assert_eq!(counted.title, "Errors of all 100 jobs");
        assert_eq!(
            counted.rows,
            [("HTTP 503".to_owned(), 70), ("HTTP 404".to_owned(), 30)]
        );
        assert_eq!(error_counts(&failed_jobs(["a".to_owned()]), &EN), None);
    }
}
