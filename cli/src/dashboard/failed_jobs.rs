//! Page with the failed jobs of a queue. This module does no I/O.

use askama::Template;
use cabloy_diagnosis::texts::fill;
use cabloy_model::job_request::{JobAction, JobSelector};
use cabloy_model::reports::job_causes::Cause;
use cabloy_model::reports::queue_report::{FailedJob, FailedJobs};
use jiff::Timestamp;

use super::action::Actions;
use super::job::{actions, failed_link, jobs_link};
use super::layout::Page;
use crate::format::number;
use crate::model::failed_jobs::{ErrorCounts, error_counts, has_stalled_job};
use crate::model::jobs::{named_tenant, own_name};

/// Page with the causes of the failed jobs of a queue, and some of these jobs.
#[derive(Template)]
#[template(path = "failed.html")]
pub struct FailedPage {
    page: Page,
    jobs: JobSelector,
    actions: Actions,
    counts: Option<ErrorCounts>,
    caption: String,
    failed: FailedJobs,
    remarks: Vec<String>,
    now: Timestamp,
}

impl FailedPage {
    pub fn new(
        page: Page,
        jobs: JobSelector,
        failed: FailedJobs,
        remarks: Vec<String>,
        now: Timestamp,
    ) -> Self {
        // A retry of a job that has stalled can end a pod again. But one such job must not invite the removal of all.
        let order = if failed.jobs.iter().all(|job| job.failure.is_stalled()) {
            [JobAction::Remove, JobAction::Retry]
        } else {
            [JobAction::Retry, JobAction::Remove]
        };
        let actions = if failed.jobs.is_empty() {
            Actions::new(&page, [])
        } else {
            actions(&page, &jobs, &order)
        };
        Self {
            actions,
            counts: error_counts(&failed, page.w),
            caption: fill(
                page.w.listed_jobs,
                &[&failed.jobs.len(), &number(failed.total)],
            ),
            jobs,
            failed,
            remarks,
            now,
            page,
        }
    }

    fn all_jobs(&self) -> JobSelector {
        JobSelector {
            pattern: None,
            ..self.jobs.clone()
        }
    }

    fn link(&self, job: &FailedJob) -> String {
        jobs_link(&JobSelector {
            tenant: job.tenant.clone(),
            id: Some(job.id.clone()),
            ..self.all_jobs()
        })
    }

    /// Returns the link to the jobs of a cause, if a pattern selects them.
    fn link_of_cause(&self, cause: &Cause) -> Option<String> {
        Some(failed_link(&JobSelector {
            pattern: Some(cause.pattern.clone()?),
            ..self.all_jobs()
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dashboard::pages::tests::page;
    use crate::fixtures::{failed_jobs, now};

    fn html(pattern: &str, failed: &FailedJobs) -> String {
        let jobs = JobSelector {
            queue: "mails".into(),
            pattern: pattern.parse().ok(),
            ..JobSelector::default()
        };
        FailedPage::new(page(), jobs, failed.clone(), Vec::new(), now())
            .render()
            .unwrap()
    }

    #[test]
    fn the_list_counts_errors_and_names_only_real_tenants() {
        let mut failed = failed_jobs((0..12).map(|_| "no ink".to_owned()));
        let shown = html("", &failed);
        assert!(shown.contains("Errors of all 12 jobs") && !shown.contains("Tenant"));
        assert!(shown.contains(r#"href="failed?match=cause%3A"#), "{shown}");
        failed.jobs[3].tenant = Some("acme".into());
        assert!(html("", &failed).contains("Tenant acme"));
    }

    #[test]
    fn the_buttons_and_the_next_page_keep_the_pattern() {
        let failed = FailedJobs {
            next: "1000.2".parse().ok(),
            ..failed_jobs(["no ink".to_owned()])
        };
        let shown = html("ink", &failed);
        for start in [
            "do=retry&#38;match=ink",
            "do=remove&#38;match=ink",
            "match=ink&#38;name=mails&amp;after=1000.2",
        ] {
            assert!(shown.contains(start), "{start}: {shown}");
        }
        assert!(!shown.contains("Remove all"), "{shown}");
    }
}
