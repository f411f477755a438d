//! `cabloy queues NAME`: shows the counts of a queue, its active jobs, and the next waiting and delayed ones.

use cabloy_diagnosis::texts::EN;
use cabloy_model::job_request::JobSelector;
use cabloy_model::reports::job_report::{Job, JobState, Jobs};
use cabloy_model::reports::queue_report::QueueReport;
use jiff::Timestamp;
use serde::Serialize;

use super::Context;
use crate::cluster::ClusterArgs;
use crate::exit_code::Failure;
use crate::format::span;
use crate::model::jobs::{named_tenant, own_name, time_of_state};
use crate::terminal::{self, escaped};

/// One queue, for scripts.
#[serde_with::skip_serializing_none]
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Report<'a> {
    #[serde(flatten)]
    counts: &'a QueueReport,
    jobs: Option<&'a Vec<Job>>,
    /// Reason why the jobs are missing.
    jobs_problem: Option<&'a String>,
}

pub(super) async fn show(context: &Context<'_>, selector: &JobSelector) -> Result<(), Failure> {
    let open = context.cluster.jobs(context.app, selector).await;
    if let Some(output) = context.output {
        return output.print(&Report {
            counts: context.report,
            jobs: open.as_ref().ok().map(|open| &open.jobs),
            jobs_problem: open.as_ref().err(),
        });
    }
    let now = Timestamp::now();
    let mut text = super::table(context.report, context.app, context.args, now);
    match open {
        Ok(open) => text.push(list(selector, &open, context.args, now)),
        Err(why) => text.push(format!("\nIts jobs are not shown: {why}\n")),
    }
    if context.report.queues.iter().any(|queue| queue.failed > 0) {
        let failed = context
            .args
            .command(&selector.invocation("queues").with(["--failed"]));
        text.push(format!("List the failed jobs with: {failed}\n"));
    }
    text.print();
    Ok(())
}

fn list(selector: &JobSelector, open: &Jobs, args: &ClusterArgs, now: Timestamp) -> String {
    if open.jobs.is_empty() {
        return format!("\n{}\n", EN.no_open_jobs);
    }
    let titles = [
        "JOB",
        "TENANT",
        "NAME",
        "STATE",
        "ATTEMPTS",
        "STALLS",
        "LAST ERROR",
    ];
    let mut rows = vec![titles.map(str::to_owned).to_vec()];
    for job in &open.jobs {
        let state = EN.state_of_job(job.state).to_lowercase();
        let state = match time_of_state(job) {
            Some(due) if job.state == JobState::Delayed && due > now => {
                format!("{state}, due in {}", span(now, due))
            }
            Some(_) if job.state == JobState::Delayed => format!("{state}, due"),
            Some(start) if job.state == JobState::Active => {
                format!("{state} for {}", span(start, now))
            }
            Some(added) => format!("{state}, added {} ago", span(added, now)),
            None => state,
        };
        rows.push(vec![
            escaped(&job.id),
            escaped(job.tenant.as_deref().unwrap_or_default()),
            own_name(&job.id, &job.details).unwrap_or("-").to_owned(),
            state,
            job.details.attempts.unwrap_or_default().to_string(),
            job.stalls.to_string(),
            job.failure
                .as_ref()
                .map_or_default(|failure| EN.job_error(failure)),
        ]);
    }
    if !open
        .jobs
        .iter()
        .any(|job| named_tenant(job.tenant.as_deref()).is_some())
    {
        for row in &mut rows {
            row.remove(1);
        }
    }
    let show = args.command(&selector.invocation("queues"));
    format!(
        "\n{}:\n{}\nShow one with: {show} JOB\n",
        EN.open_jobs,
        terminal::table(&rows)
    )
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::fixtures::{golden, job, now};

    #[test]
    fn each_open_job_has_its_age_its_stalls_and_its_last_error() {
        let jobs = [
            json!({"id": "6fbf48cf", "name": "6fbf48cf", "state": "active", "stalls": 3}),
            json!({"id": "42", "state": "waiting"}),
            json!({"state": "delayed", "dueAt": "2026-12-17T03:00:00Z", "attempts": 4, "message": "HTTP 401"}),
        ];
        let open = Jobs {
            jobs: jobs.iter().map(job).collect(),
            problem: None,
        };
        let selector = JobSelector {
            queue: "export".into(),
            ..JobSelector::default()
        };
        golden(
            "open-jobs.txt",
            &list(&selector, &open, &ClusterArgs::default(), now()),
        );
    }
}
