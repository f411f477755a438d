//! `cabloy queues NAME JOB`: shows one job, in any state.

use anyhow::anyhow;
use cabloy_diagnosis::texts::EN;
use cabloy_model::enums::Framework;
use cabloy_model::job_request::{JobAction, JobSelector};
use cabloy_model::reports::job_report::{Job, Jobs};
use cabloy_model::reports::queue_report::JobData;
use jiff::tz::TimeZone;
use serde::Serialize;

use super::Context;
use crate::cluster::ClusterArgs;
use crate::exit_code::Failure;
use crate::format;
use crate::model::jobs::{
    actions_for, facts, only_job, remark_on_data, remark_on_stalls, request_invocation,
    selector_of, stack_of, why_not_failed,
};
use crate::terminal::{self, escaped, table};

/// One job, for scripts.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct JobReport<'a> {
    queue: &'a str,
    #[serde(flatten)]
    job: &'a Job,
    #[serde(flatten)]
    data: Option<&'a JobData>,
    /// Reason why the data is missing.
    #[serde(skip_serializing_if = "Option::is_none")]
    data_problem: Option<&'a String>,
}

pub(super) async fn show(context: &Context<'_>, selector: &JobSelector) -> Result<(), Failure> {
    let found = context.cluster.jobs(context.app, selector).await;
    print(context, selector, &found.map_err(Failure::Cluster)?).await
}

/// Shows the job only if it has failed.
pub(super) async fn show_failed(
    context: &Context<'_>,
    selector: &JobSelector,
) -> Result<(), Failure> {
    let Context { cluster, app, .. } = context;
    let failed = cluster
        .failed_jobs(app, selector, None)
        .await
        .map_err(Failure::Cluster)?;
    if failed.jobs.is_empty() && failed.problem.is_none() {
        let found = cluster.jobs(app, selector).await;
        return Err(anyhow!(why_not_failed(found.ok().as_ref(), &EN)).into());
    }
    print(context, selector, &failed.into()).await
}

async fn print(context: &Context<'_>, selector: &JobSelector, found: &Jobs) -> Result<(), Failure> {
    let Context {
        cluster, app, args, ..
    } = context;
    let job = only_job(found, &EN)?;
    let data = cluster
        .job_data(app, &selector_of(&selector.queue, job))
        .await;
    if let Some(output) = context.output {
        return output.print(&JobReport {
            queue: &selector.queue,
            job,
            data: data.as_ref().ok(),
            data_problem: data.as_ref().err(),
        });
    }
    let zone = format::local_zone();
    terminal::print(&details(selector, job, &data, app.framework, &zone, args));
    Ok(())
}

fn details(
    selector: &JobSelector,
    job: &Job,
    data: &Result<JobData, String>,
    framework: Framework,
    zone: &TimeZone,
    args: &ClusterArgs,
) -> String {
    let mut rows = vec![(EN.job, job.id.clone())];
    rows.extend(facts(&selector.queue, job, framework, &EN, zone));
    rows.extend(
        job.failure
            .iter()
            .map(|failure| (EN.error, EN.job_error(failure))),
    );
    let rows: Vec<_> = rows
        .iter()
        .map(|(name, value)| vec![format!("{name}:"), escaped(value)])
        .collect();
    let mut parts = vec![table(&rows).trim_end().to_owned()];

    if let Some(Ok(stack) | Err(stack)) = stack_of(job, &EN) {
        parts.push(stack.lines().map(escaped).collect::<Vec<_>>().join("\n"));
    }
    if let Ok(JobData { data, .. }) = data
        && !data.is_empty()
    {
        parts.push(format!("{}:\n{}", EN.data, escaped(data)));
    }
    parts.extend(remark_on_data(data, &EN).as_deref().map(escaped));
    parts.extend(remark_on_stalls(job, &EN).map(str::to_owned));
    let commands: Vec<_> = actions_for(job)
        .iter()
        .map(|action| {
            let label = match action {
                JobAction::Retry => EN.retry,
                JobAction::Remove => EN.remove,
                JobAction::Cancel => EN.cancel_job,
            };
            let command = args.command(&request_invocation(*action, selector));
            format!("{label} with: {}", escaped(&command))
        })
        .collect();
    if !commands.is_empty() {
        parts.push(commands.join("\n"));
    }
    parts.join("\n\n") + "\n"
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::fixtures::{failed_jobs, golden, job, zone};

    fn text(job: &Job, data: &Result<JobData, String>) -> String {
        let selector = selector_of("shop.mail", job);
        details(
            &selector,
            job,
            data,
            Framework::Vona,
            &zone(),
            &ClusterArgs::default(),
        )
    }

    #[test]
    fn a_job_has_its_stack_and_data_as_text_or_the_missing_right() {
        let job = &Jobs::from(failed_jobs(["no ink".to_owned()])).jobs[0];
        let data = JobData {
            data: "{\"at\":\"2026-12-17T02:00:00Z\",\"to\":\"\u{9b}2J".to_owned(),
            data_is_cut: true,
        };
        let shown = text(job, &Ok(data));
        assert!(!shown.contains(['\u{1b}', '\u{9b}']), "{shown}");
        golden("failed-job.txt", &shown);
        let hidden = text(job, &Err("you lack the right".to_owned()));
        assert!(
            hidden.contains("invoice.js:12") && hidden.contains("not shown: you lack the right"),
            "{hidden}"
        );
    }

    #[test]
    fn a_job_that_keeps_stalling_has_the_command_that_ends_it() {
        let job = job(&json!({"state": "active", "stalls": 3}));
        golden("stalling-job.txt", &text(&job, &Ok(JobData::default())));
    }
}
