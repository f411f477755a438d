//! Pages with the queues of an app, and with one of them. This module does no I/O.

use askama::Template;
use cabloy_diagnosis::texts::fill;
use cabloy_model::framework_keys::{DEFAULT_TENANT, NO_TENANT};
use cabloy_model::job_request::JobSelector;
use cabloy_model::reports::job_report::{Job, Jobs};
use cabloy_model::reports::queue_report::{QueueCounts, QueueReport};
use jiff::Timestamp;

use super::job::{class_of, failed_link, jobs_link};
use super::language::Words;
use super::layout::Page;
use crate::format::number;
use crate::model::jobs::{named_tenant, own_name, selector_of, time_of_state};
use crate::model::queue_cells::{
    Attention, age, attention, failed, limits, oldest, stalls, worst_first,
};

/// Width of a bar, in the units of its picture.
const BAR: u64 = 100;

/// Width of the smallest part of a bar. One failed job must show beside a million waiting ones.
const MIN_PART: u64 = 4;

/// Page with the jobs of each queue.
#[derive(Template)]
#[template(path = "queues.html")]
pub struct QueuesPage {
    pub page: Page,
    /// Counts, or the reason why there are none.
    pub report: Result<QueueReport, String>,
    /// Text in place of the rows.
    pub if_empty: String,
    pub filter: String,
    pub has_tenants: bool,
    pub by_tenant: bool,
    pub now: Timestamp,
}

impl QueuesPage {
    fn rows<'a>(&self, report: &'a QueueReport) -> Vec<&'a QueueCounts> {
        let filter = self.filter.trim().to_lowercase();
        let mut queues = worst_first(report);
        queues.retain(|queue| queue.name.to_lowercase().contains(&filter));
        queues
    }
}

/// Page with the counts of one queue, and its open jobs.
#[derive(Template)]
#[template(path = "queue.html")]
pub struct QueuePage {
    pub page: Page,
    pub queue: QueueCounts,
    pub open: Result<Jobs, String>,
    pub now: Timestamp,
}

impl QueuePage {
    fn link(&self, job: &Job) -> String {
        jobs_link(&selector_of(&self.queue.name, job))
    }
}

/// Remark about a queue.
struct Note {
    class: &'static str,
    text: String,
    link: Option<String>,
}

/// Part of the bar of a queue.
struct Part {
    class: &'static str,
    title: String,
    x: u64,
    width: u64,
}

fn all_jobs(queue: &QueueCounts) -> JobSelector {
    JobSelector {
        queue: queue.name.clone(),
        tenant: queue.tenant.clone(),
        ..JobSelector::default()
    }
}

fn class_of_queue(queue: &QueueCounts) -> &'static str {
    match attention(queue) {
        Attention::Stalling | Attention::Failing => "failed",
        Attention::Suspect => "warn",
        Attention::None => "none",
    }
}

/// Returns the remarks about a queue, the worst first.
fn notes(queue: &QueueCounts, w: &Words, now: &Timestamp) -> Vec<Note> {
    let mut notes = Vec::new();
    let mut add = |class, text: String, link| notes.push(Note { class, text, link });
    if let Some(job) = &queue.stalling {
        let link = jobs_link(&queue.job(&job.id, job.tenant.as_deref()));
        add("failed", stalls(job, w), Some(link));
    }
    match queue.stuck.join(", ").as_str() {
        "" => {}
        DEFAULT_TENANT | NO_TENANT => add("failed", w.stuck.to_owned(), None),
        tenants => add("failed", [w.stuck, tenants].join(w.colon), None),
    }
    if let Some(failure) = &queue.last_failure {
        let mut text = format!(
            "{} {}{}{}",
            w.failed,
            w.relative(failure.at, *now),
            w.colon,
            w.job_error(failure)
        );
        if queue.failing {
            text = [w.queue_failing, &text].join(w.full_stop);
        }
        add(if queue.failing { "failed" } else { "warn" }, text, None);
    }
    if let Some(job) = &queue.long_job {
        let link = jobs_link(&queue.job(&job.id, job.tenant.as_deref()));
        let age = w.duration(&age(job.seconds));
        add("warn", fill(w.job_is_long, &[&job.id, &age]), Some(link));
    }
    if queue.paused {
        add("warn", w.suspended.to_owned(), None);
    }
    if queue.serial {
        add("none", w.serial.to_owned(), None);
    }
    for text in limits(queue, w) {
        add("none", text, None);
    }
    notes
}

fn bar(queue: &QueueCounts, w: &Words) -> Vec<Part> {
    let mut states = vec![
        ("failed", w.failed, queue.failed),
        ("active", w.active, queue.active),
        ("waiting", w.pending, queue.waiting),
        ("delayed", w.delayed, queue.delayed),
        ("completed", w.completed, queue.completed),
    ];
    states.retain(|(_, _, jobs)| *jobs > 0);
    let total: u64 = states.iter().map(|(_, _, jobs)| jobs).sum();
    let shared = BAR - MIN_PART * states.len() as u64;
    let mut parts = Vec::new();
    let mut x = 0;
    for (class, name, jobs) in states {
        let width = MIN_PART + shared * jobs / total;
        let title = [name, &number(jobs)].join(w.colon);
        parts.push(Part {
            class,
            title,
            x,
            width,
        });
        x += width;
    }
    parts
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::dashboard::language::EN;
    use crate::dashboard::pages::tests::page;
    use crate::fixtures::{job, now, queues};

    fn html(report: Result<QueueReport, String>, filter: &str) -> String {
        let page = QueuesPage {
            page: page(),
            report,
            if_empty: "nothing".into(),
            filter: filter.into(),
            has_tenants: true,
            by_tenant: false,
            now: now(),
        };
        page.render().unwrap()
    }

    #[test]
    fn the_page_shows_stuck_queues_and_never_an_empty_table_for_an_error() {
        let shown = html(Ok(queues()), "");
        assert_eq!(shown.matches("No worker takes its jobs").count(), 1);
        for part in [
            "1,204",
            "No worker takes its jobs: acme",
            "more pods do not help",
            "connect ETIMEDOUT",
            r#"href="jobs?name=shop-report.render""#,
            r#"href="failed?name=shop-report.render""#,
        ] {
            assert!(shown.contains(part), "{part}");
        }
        let failed = html(Err("Redis is down".to_owned()), "");
        assert!(failed.contains("Redis is down") && !failed.contains("<table"));
    }

    #[test]
    fn a_failing_queue_comes_before_busier_ones_and_the_filter_hides_the_others() {
        let queues =
            json!([{"name": "busy", "waiting": 900}, {"name": "Receipts", "failing": true}]);
        let report = QueueReport::new(serde_json::from_value::<Vec<_>>(queues).unwrap(), false);
        let shown = html(Ok(report.clone()), "");
        assert!(shown.find("Receipts").unwrap() < shown.find("busy").unwrap());
        let filtered = html(Ok(report), "rec");
        assert!(filtered.contains("Receipts") && !filtered.contains("busy"));
    }

    #[test]
    fn one_failed_job_shows_in_the_bar_beside_a_million_waiting_ones() {
        let queue = json!({"failed": 1, "waiting": 1_000_000});
        let parts: Vec<_> = bar(&serde_json::from_value(queue).unwrap(), &EN)
            .iter()
            .map(|part| (part.class, part.x, part.width))
            .collect();
        assert_eq!(parts, [("failed", 0, 4), ("waiting", 4, 95)]);
        assert!(bar(&QueueCounts::default(), &EN).is_empty());
    }

    #[test]
    fn the_page_of_a_queue_leads_to_its_stalling_job_and_shows_failed_attempts() {
        let queue = json!({"name": "images", "stalling": {"id": "6fb", "stalls": 3}});
        let page = QueuePage {
            page: page(),
            queue: serde_json::from_value(queue).unwrap(),
            open: Ok(Jobs {
                jobs: vec![job(&json!({"state": "delayed", "message": "HTTP 401"}))],
                problem: None,
            }),
            now: now(),
        };
        let shown = page.render().unwrap();
        for part in [
            "jobs?job=6fb&#38;name=images",
            "has stalled 3 times",
            "jobs?job=41",
            "HTTP 401",
        ] {
            assert!(shown.contains(part), "{part}: {shown}");
        }
    }
}
