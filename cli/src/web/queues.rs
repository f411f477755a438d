//! Page with the queues of an app. This module does no I/O.

use askama::Template;
use cabloy_crds::queue_report::QueueReport;
use jiff::Timestamp;

use super::layout::Page;
use super::widgets::query;
use crate::format::number;
use crate::model::queue_cells::{failed, limits, oldest};

/// Page with the jobs of each queue.
#[derive(Template)]
#[template(path = "queues.html")]
pub struct QueuesPage {
    pub page: Page,
    /// Counts, or the reason why there are none.
    pub report: Result<QueueReport, String>,
    pub has_tenants: bool,
    pub by_tenant: bool,
    pub now: Timestamp,
}

pub(super) fn failed_link(queue: &str) -> String {
    format!(
        "failed{}",
        query(&[("name".to_owned(), queue.to_owned())].into())
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{now, queues};
    use crate::web::pages::tests::page;

    #[test]
    fn the_page_shows_stuck_queues_and_never_an_empty_table_for_an_error() {
        let html = |report| {
            QueuesPage {
                page: page(),
                report,
                has_tenants: true,
                by_tenant: false,
                now: now(),
            }
            .render()
            .unwrap()
        };
        let shown = html(Ok(queues()));
        assert_eq!(shown.matches("No worker takes its jobs").count(), 1);
        for part in [
            "1,204",
            "No worker takes its jobs: acme",
            "more pods do not help",
            "connect ETIMEDOUT",
        ] {
            assert!(shown.contains(part), "{part}");
        }
        let failed = html(Err("Redis is down".to_owned()));
        assert!(failed.contains("Redis is down") && !failed.contains("<table"));
    }
}
