//! Page with one job, and the links and buttons that select jobs. This module does no I/O.

use std::collections::BTreeMap;

use askama::Template;
use cabloy_model::enums::Framework;
use cabloy_model::job_request::{JobAction, JobSelector};
use cabloy_model::reports::job_report::{Job, JobState};
use cabloy_model::reports::queue_report::JobData;
use cabloy_model::syntax::job_pattern::PatternError;
use jiff::tz::TimeZone;

use super::action::{Action, Actions};
use super::layout::Page;
use super::widgets::query;
use crate::model::jobs::{
    actions_for, facts, remark_on_data, remark_on_stalls, request_invocation, selector_of, stack_of,
};

/// Depth beyond which data is not indented further, so that the page stays small.
const MAX_INDENT: usize = 12;

/// Reads from a query or a form which jobs it means.
pub fn selected_jobs(fields: &BTreeMap<String, String>) -> Result<JobSelector, PatternError> {
    let field = |name: &str| fields.get(name).filter(|value| !value.is_empty()).cloned();
    Ok(JobSelector {
        queue: field("name").unwrap_or_default(),
        tenant: field("tenant"),
        id: field("job"),
        pattern: field("match").map(|text| text.parse()).transpose()?,
    })
}

/// Returns the fields that [`selected_jobs`] reads.
pub fn fields_of(jobs: &JobSelector) -> BTreeMap<String, String> {
    let JobSelector {
        queue,
        tenant,
        id,
        pattern,
    } = jobs.clone();
    [
        ("name", Some(queue)),
        ("tenant", tenant),
        ("job", id),
        ("match", pattern.map(|pattern| pattern.to_string())),
    ]
    .into_iter()
    .filter_map(|(name, value)| Some((name.to_owned(), value?)))
    .collect()
}

/// Returns the link to a job, or to a queue with its open jobs.
pub fn jobs_link(jobs: &JobSelector) -> String {
    format!("jobs{}", query(&fields_of(jobs)))
}

/// Returns the link to a list of failed jobs.
pub fn failed_link(jobs: &JobSelector) -> String {
    format!("failed{}", query(&fields_of(jobs)))
}

/// Offers these requests for the jobs.
pub fn actions(page: &Page, jobs: &JobSelector, order: &[JobAction]) -> Actions {
    let selector = fields_of(jobs);
    let offer = |action: &JobAction| {
        let label = match (action, &jobs.id) {
            (JobAction::Retry, Some(_)) => page.w.retry,
            (JobAction::Retry, None) if jobs.pattern.is_some() => page.w.retry_these,
            (JobAction::Retry, None) => page.w.retry_all,
            (JobAction::Remove, Some(_)) => page.w.remove,
            (JobAction::Remove, None) if jobs.pattern.is_some() => page.w.remove_these,
            (JobAction::Remove, None) => page.w.remove_all,
            (JobAction::Cancel, _) => page.w.cancel_job,
        };
        let mut fields = vec![("do", action.verb())];
        fields.extend(
            selector
                .iter()
                .map(|(name, value)| (name.as_str(), value.as_str())),
        );
        Action::new(page, label, &fields, &request_invocation(*action, jobs))
    };
    Actions::new(page, order.iter().map(offer))
}

/// Returns the colour of a job's state.
pub fn class_of(job: &Job) -> &'static str {
    match job.state {
        JobState::Failed => "failed",
        JobState::Completed => "done",
        _ if job.stalls > 1 => "failed",
        _ if job.stalls > 0 || job.failure.is_some() => "warn",
        _ => "none",
    }
}

/// Page with one job.
#[derive(Template)]
#[template(path = "job.html")]
pub struct JobPage {
    page: Page,
    list_link: String,
    queue: String,
    job: Job,
    actions: Actions,
    facts: Vec<(&'static str, String)>,
    data: String,
    remark: Option<String>,
}

impl JobPage {
    pub fn new(
        page: Page,
        queue: String,
        job: Job,
        data: Result<JobData, String>,
        framework: Framework,
        zone: &TimeZone,
    ) -> Self {
        let list = JobSelector {
            queue: queue.clone(),
            ..JobSelector::default()
        };
        let list_link = match job.state {
            JobState::Failed => failed_link(&list),
            _ => jobs_link(&list),
        };
        let selector = selector_of(&queue, &job);
        Self {
            list_link,
            actions: actions(&page, &selector, actions_for(&job)),
            facts: facts(&queue, &job, framework, page.w, zone),
            remark: remark_on_data(&data, page.w),
            data: indented(&data.unwrap_or_default().data),
            queue,
            job,
            page,
        }
    }
}

/// Indents JSON without parsing it, because its end may be cut, and a parser would round long numbers.
fn indented(json: &str) -> String {
    let line = |depth: usize| format!("\n{}", "  ".repeat(depth.min(MAX_INDENT)));
    let mut text = String::new();
    let mut depth = 0;
    let mut is_in_string = false;
    let mut chars = json.chars().peekable();
    while let Some(char) = chars.next() {
        if !is_in_string && matches!(char, '}' | ']') {
            depth -= usize::from(depth > 0);
            text.push_str(&line(depth));
        }
        text.push(char);
        match char {
            '\\' => text.extend(chars.next()),
            '"' => is_in_string = !is_in_string,
            _ if is_in_string => {}
            '{' | '[' if matches!(chars.peek(), Some('}' | ']')) => text.extend(chars.next()),
            '{' | '[' => {
                depth += 1;
                text.push_str(&line(depth));
            }
            ',' => text.push_str(&line(depth)),
            ':' => text.push(' '),
            _ => {}
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::dashboard::pages::tests::{main_button, page};
    use crate::fixtures::{job, zone};

    fn failed(error: &str) -> Job {
        let stack = "TypeError: <b>\n    at render (/app/invoice.js:12:7)";
        job(&json!({"state": "failed", "message": error, "stack": stack}))
    }

    fn job_page(page: Page, job: Job, data: &str) -> String {
        let data = Ok(JobData {
            data: data.to_owned(),
            data_is_cut: false,
        });
        JobPage::new(
            page,
            "shop.mail".into(),
            job,
            data,
            Framework::Vona,
            &zone(),
        )
        .render()
        .unwrap()
    }

    #[test]
    fn stack_and_data_stay_text() {
        let html = job_page(
            page(),
            failed("no ink"),
            r#"{"to":"</pre><script>x</script>"}"#,
        );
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
    fn data_is_indented_and_keeps_its_values_also_if_it_is_cut() {
        assert_eq!(
            indented(r#"{"n":12345678901234567890123,"a":[],"s":"\",{:\\","b":[1,{"c":"x,"#),
            r#"{
  "n": 12345678901234567890123,
  "a": [],
  "s": "\",{:\\",
  "b": [
    1,
    {
      "c": "x,"#
        );
        assert_eq!(indented("[[1]]"), "[\n  [\n    1\n  ]\n]");
    }

    #[test]
    fn the_main_button_of_a_poison_job_is_not_the_retry() {
        for (job, main, remark) in [
            (failed("no ink"), "Retry", None),
            (
                failed("job stalled more than allowable limit"),
                "Remove",
                Some("may have ended its process"),
            ),
            (
                job(&json!({"state": "active", "stalls": 2})),
                "Cancel",
                Some("keeps vanishing"),
            ),
        ] {
            let html = job_page(page(), job, "");
            let button = main_button(&html);
            assert!(button.ends_with(main), "{button}");
            assert_eq!(html.contains("problem warn"), remark.is_some(), "{html}");
            assert!(html.contains(remark.unwrap_or_default()), "{html}");
        }
    }

    #[test]
    fn a_user_who_may_not_act_gets_the_commands() {
        let page = Page {
            may_act: false,
            ..page()
        };
        let html = job_page(page, failed("no ink"), "");
        assert!(
            html.contains("remove shop.mail 41") && !html.contains("/ask"),
            "{html}"
        );
    }

    #[test]
    fn a_form_whose_pattern_would_select_every_job_selects_none() {
        let fields = |pattern: &str| [("match".to_owned(), pattern.to_owned())].into();
        assert!(selected_jobs(&fields("*")).is_err());
        let jobs = selected_jobs(&fields("no *")).unwrap();
        assert_eq!(selected_jobs(&fields_of(&jobs)), Ok(jobs));
    }
}
