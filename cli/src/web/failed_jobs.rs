//! Pages with the failed jobs of a queue, and with one of them. This module does no I/O.

use std::collections::BTreeMap;

use askama::Template;
use cabloy_crds::enums::Framework;
use cabloy_crds::native_requests::{JobAction, JobSelector};
use cabloy_crds::queue_report::{FailedJob, FailedJobs, JobData};
use cabloy_crds::texts::fill;
use jiff::Timestamp;
use jiff::tz::TimeZone;

use super::action::{Action, Actions};
use super::layout::Page;
use super::widgets::query;
use crate::format::number;
use crate::model::failed_jobs::{
    ErrorCounts, error_counts, facts, has_stalled_job, named_tenant, remark_on_data,
    request_arguments, selector_of,
};

/// Reads from a query or a form which jobs it means.
pub fn selected_jobs(fields: &BTreeMap<String, String>) -> JobSelector {
    let field = |name: &str| fields.get(name).filter(|value| !value.is_empty()).cloned();
    JobSelector {
        queue: field("name").unwrap_or_default(),
        tenant: field("tenant"),
        id: field("job"),
    }
}

/// Page with the last failed jobs of a queue.
#[derive(Template)]
#[template(path = "failed.html")]
pub struct FailedPage {
    page: Page,
    queue: String,
    actions: Actions,
    counts: Option<ErrorCounts>,
    caption: String,
    failed: FailedJobs,
    /// Whether the last removal has skipped jobs of this queue.
    pub has_skipped: bool,
    now: Timestamp,
}

impl FailedPage {
    pub fn new(page: Page, jobs: JobSelector, failed: FailedJobs, now: Timestamp) -> Self {
        let actions = match failed.jobs.first() {
            Some(newest) => actions(
                &page,
                &jobs,
                newest.failure.at,
                // One poison job must not invite the removal of all others.
                first_choice(failed.jobs.iter().all(|job| job.failure.is_stalled())),
            ),
            None => Actions::new(&page, []),
        };
        Self {
            actions,
            has_skipped: false,
            counts: error_counts(&failed, page.w),
            caption: fill(
                page.w.newest_jobs,
                &[&failed.jobs.len(), &number(failed.total)],
            ),
            queue: jobs.queue,
            failed,
            now,
            page,
        }
    }

    fn link(&self, job: &FailedJob) -> String {
        let mut fields = vec![("name", self.queue.clone()), ("job", job.id.clone())];
        fields.extend(job.tenant.clone().map(|tenant| ("tenant", tenant)));
        let fields = fields
            .into_iter()
            .map(|(name, value)| (name.to_owned(), value));
        format!("failed{}", query(&fields.collect()))
    }
}

/// Page with one failed job.
#[derive(Template)]
#[template(path = "job.html")]
pub struct JobPage {
    page: Page,
    list_link: String,
    queue: String,
    job: FailedJob,
    actions: Actions,
    facts: Vec<(&'static str, String)>,
    data: String,
    remark: Option<String>,
}

impl JobPage {
    pub fn new(
        page: Page,
        queue: String,
        job: FailedJob,
        data: Result<JobData, String>,
        framework: Framework,
        zone: &TimeZone,
    ) -> Self {
        let first = first_choice(job.failure.is_stalled());
        Self {
            list_link: super::queues::failed_link(&queue),
            actions: actions(&page, &selector_of(&queue, &job), job.failure.at, first),
            facts: facts(&queue, &job, framework, page.w, zone),
            remark: remark_on_data(&data, page.w),
            data: data.unwrap_or_default().data,
            queue,
            job,
            page,
        }
    }
}

/// The retry of a job that has stalled can end a pod again, so it is not the main button then.
fn first_choice(has_stalled: bool) -> [JobAction; 2] {
    if has_stalled {
        [JobAction::Remove, JobAction::Retry]
    } else {
        [JobAction::Retry, JobAction::Remove]
    }
}

/// Offers these requests for the jobs that had failed by `until`.
fn actions(page: &Page, jobs: &JobSelector, until: Timestamp, order: [JobAction; 2]) -> Actions {
    let until = until.to_string();
    let offer = |action: JobAction| {
        let label = match (action, &jobs.id) {
            (JobAction::Retry, Some(_)) => page.w.retry,
            (JobAction::Retry, None) => page.w.retry_all,
            (JobAction::Remove, Some(_)) => page.w.remove,
            (JobAction::Remove, None) => page.w.remove_all,
        };
        let fields = [
            ("do", action.verb()),
            ("name", &jobs.queue),
            ("at", &until),
            ("job", jobs.id.as_deref().unwrap_or_default()),
            ("tenant", jobs.tenant.as_deref().unwrap_or_default()),
        ];
        Action::new(page, label, &fields, &request_arguments(action, jobs))
    };
    Actions::new(page, order.map(offer))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{failed_jobs, now, zone};
    use crate::web::pages::tests::{main_button, page};

    fn job_page(page: Page, error: &str, data: &str) -> String {
        let job = failed_jobs([error.to_owned()]).jobs.remove(0);
        let data = Ok(JobData {
            data: data.to_owned(),
            data_is_cut: false,
        });
        let page = JobPage::new(
            page,
            "shop.mail".into(),
            job,
            data,
            Framework::Vona,
            &zone(),
        );
        page.render().unwrap()
    }

    #[test]
    fn stack_and_data_stay_text() {
        let html = job_page(page(), "no ink", r#"{"to":"</pre><script>x</script>"}"#);
        assert!(
            html.contains("invoice.js:12:7") && html.contains("script&#62;x"),
            "{html}"
        );
        assert!(
            !html.contains("<script>x") && !html.contains("<b>"),
            "{html}"
        );
    }

    #[test]
    fn the_main_button_of_a_poison_job_is_not_the_retry() {
        for (error, main) in [
            ("no ink", "Retry"),
            ("job stalled more than allowable limit", "Remove"),
        ] {
            let html = job_page(page(), error, "");
            let button = main_button(&html);
            assert!(button.ends_with(main), "{button}");
            assert_eq!(
                html.contains("may have ended its process"),
                main == "Remove"
            );
        }
    }

    #[test]
    fn a_user_who_may_not_act_gets_the_commands() {
        let html = job_page(
            Page {
                may_act: false,
                ..page()
            },
            "no ink",
            "",
        );
        assert!(
            html.contains("remove shop.mail 41") && !html.contains("/ask"),
            "{html}"
        );
    }

    #[test]
    fn the_list_counts_errors_and_names_only_real_tenants() {
        let mut failed = failed_jobs((0..12).map(|_| "no ink".to_owned()));
        let html = |failed: &FailedJobs| {
            FailedPage::new(page(), JobSelector::default(), failed.clone(), now())
                .render()
                .unwrap()
        };
        assert!(
            html(&failed).contains("Errors of all 12 jobs") && !html(&failed).contains("Tenant")
        );
        failed.jobs[3].tenant = Some("acme".into());
        assert!(html(&failed).contains("Tenant acme"));
    }
}
