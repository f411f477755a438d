//! Describes the counts of a queue, for the terminal and the dashboard.

use std::cmp::Reverse;

use cabloy_diagnosis::texts::{Texts, fill};
use cabloy_model::reports::queue_report::{QueueCounts, QueueLimit, QueueReport, StallingJob};
use jiff::{SignedDuration, Timestamp};

use super::app::App;
use crate::format::{self, number};

/// How much a queue needs a person. The worst comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Attention {
    /// One of its jobs may end the app's processes.
    Stalling,
    /// Its work is not done.
    Failing,
    /// A job has failed in the last hour, or holds others up.
    Suspect,
    None,
}

pub fn attention(queue: &QueueCounts) -> Attention {
    if queue.stalling.is_some() {
        Attention::Stalling
    } else if queue.failing || !queue.stuck.is_empty() {
        Attention::Failing
    } else if queue.last_failure.is_some() || queue.long_job.is_some() {
        Attention::Suspect
    } else {
        Attention::None
    }
}

/// Returns the queues in the order of the views. That of the report stays for scripts.
pub fn worst_first(report: &QueueReport) -> Vec<&QueueCounts> {
    let mut queues: Vec<_> = report.queues.iter().collect();
    queues.sort_by_key(|queue| (attention(queue), Reverse(queue.failed > 0)));
    queues
}

/// Describes the job of a queue that has stalled most often. It may have stalled only with another one.
pub fn stalls(job: &StallingJob, texts: &Texts) -> String {
    let text = if job.others == 0 {
        texts.job_stalls
    } else {
        texts.jobs_stall
    };
    fill(text, &[&job.id, &job.stalls, &job.others])
}

/// Says that the app has no queue, and where the agent has searched.
pub fn no_queues(report: &QueueReport, app: &App, texts: &Texts) -> String {
    let Some(searched) = &report.searched else {
        return texts.no_queues.to_owned();
    };
    let role = app.roles.iter().find(|role| role.name == searched.role);
    let server = role.map_or_else(|| "Redis".to_owned(), |role| role.endpoints.join(", "));
    fill(
        texts.no_queues_at,
        &[&searched.prefix, &server, &searched.role],
    )
}

/// Returns the time for which the next job has waited.
pub fn oldest(queue: &QueueCounts) -> String {
    queue.oldest_seconds.map_or_else(|| "-".to_owned(), age)
}

pub fn age(seconds: u64) -> String {
    let seconds = SignedDuration::from_secs(i64::try_from(seconds).unwrap_or(i64::MAX));
    let end = Timestamp::UNIX_EPOCH
        .checked_add(seconds)
        .unwrap_or(Timestamp::MAX);
    format::span(Timestamp::UNIX_EPOCH, end)
}

/// Returns the number of failures of the last hour, with `+` if some may have been removed.
pub fn failed(queue: &QueueCounts) -> String {
    number(queue.failed_last_hour) + if queue.more_failed { "+" } else { "" }
}

/// Returns what holds jobs back, other than a lack of workers, and what the counts leave out.
pub fn limits(queue: &QueueCounts, texts: &Texts) -> Vec<String> {
    let mut notes = Vec::from_iter(queue.limit.map(|limit| match limit {
        QueueLimit::RateLimit => texts.rate_limit.to_owned(),
        QueueLimit::PossibleRateLimit => texts.possible_rate_limit.to_owned(),
        QueueLimit::Concurrency => texts.concurrency_limit.to_owned(),
        QueueLimit::Unknown => texts.unknown_limit.to_owned(),
    }));
    if queue.waiting_children > 0 {
        notes.push([texts.parents_wait, &number(queue.waiting_children)].join(texts.colon));
    }
    if queue.lacks_events {
        notes.push(texts.lacks_events.to_owned());
    }
    notes
}
