//! `cabloy queues NAME --failed`: lists the failed jobs of a queue, or shows one of them.

use std::fmt::Write as _;

use cabloy_crds::enums::Framework;
use cabloy_crds::native_requests::{JobAction, JobSelector};
use cabloy_crds::queue_report::{FailedJob, FailedJobs, JobData};
use cabloy_crds::texts::EN;
use jiff::tz::TimeZone;
use serde::Serialize;

use crate::cluster::{Cluster, ClusterArgs};
use crate::exit_code::Failure;
use crate::format::{self, number};
use crate::model::app::App;
use crate::model::failed_jobs::{
    error_counts, facts, has_stalled_job, has_tenants, only_job, remark_on_data, request_arguments,
    selector_of,
};
use crate::terminal::{self, Output, escaped, quoted, table};

/// One job, for scripts.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct JobReport<'a> {
    queue: &'a str,
    #[serde(flatten)]
    job: &'a FailedJob,
    #[serde(flatten)]
    data: Option<&'a JobData>,
    /// Reason why the data is missing.
    #[serde(skip_serializing_if = "Option::is_none")]
    data_problem: Option<&'a String>,
}

pub(super) async fn show(
    cluster: &Cluster,
    app: &App,
    jobs: &JobSelector,
    args: &ClusterArgs,
    output: Option<Output>,
) -> Result<(), Failure> {
    let failed = cluster
        .failed_jobs(app, jobs)
        .await
        .map_err(Failure::Cluster)?;
    let zone = format::local_zone();
    if jobs.id.is_none() {
        if let Some(output) = output {
            return output.print(&failed);
        }
        // An id may look like a time, and must stay as it is.
        let text = list(&jobs.queue, &failed, &zone, args);
        terminal::print_plain(terminal::sanitize(&text).trim_end());
        return Ok(());
    }

    let job = only_job(&failed, &EN)?;
    let data = cluster.job_data(app, &selector_of(&jobs.queue, job)).await;
    if let Some(output) = output {
        return output.print(&JobReport {
            queue: &jobs.queue,
            job,
            data: data.as_ref().ok(),
            data_problem: data.as_ref().err(),
        });
    }
    // `print` would rewrite the times and colour the words in the data.
    terminal::print_plain(&details(jobs, job, &data, app.framework, &zone, args));
    Ok(())
}

fn list(queue: &str, failed: &FailedJobs, zone: &TimeZone, args: &ClusterArgs) -> String {
    let mut text = String::new();
    if let Some(problem) = &failed.problem {
        let _ = writeln!(text, "There may be more jobs: {problem}");
    }
    if failed.jobs.is_empty() {
        return format!("{text}{}\n", EN.no_failed_jobs);
    }
    if let Some(counts) = error_counts(failed, &EN) {
        let rows = counts
            .rows
            .into_iter()
            .map(|(error, count)| vec![format!("{count:>5}"), error]);
        let _ = writeln!(
            text,
            "{}:\n{}",
            counts.title,
            table(&rows.collect::<Vec<_>>())
        );
    }

    let mut rows = vec![
        ["JOB", "TENANT", "NAME", "ATTEMPTS", "TIME", "REASON"]
            .map(str::to_owned)
            .to_vec(),
    ];
    rows.extend(failed.jobs.iter().map(|job| {
        vec![
            escaped(&job.id),
            escaped(job.tenant.as_deref().unwrap_or_default()),
            job.details.name.as_deref().unwrap_or("-").to_owned(),
            job.details
                .attempts
                .map_or("-".to_owned(), |count| count.to_string()),
            format::time(job.failure.at, zone),
            EN.job_error(&job.failure),
        ]
    }));
    if !has_tenants(failed) {
        for row in &mut rows {
            row.remove(1);
        }
    }
    let _ = writeln!(
        text,
        "{}\n{} of {} failed jobs.",
        table(&rows),
        failed.jobs.len(),
        number(failed.total)
    );
    if has_stalled_job(failed) {
        let _ = writeln!(text, "{}", EN.explain_stalled);
    }
    let command = |verb: &str| format!("{} {}", args.command(verb), quoted(queue));
    let _ = writeln!(text, "Show one with: {} --failed JOB", command("queues"));
    let _ = writeln!(text, "Retry with: {} JOB, or --all", command("retry"));
    let _ = writeln!(text, "Remove with: {} JOB, or --all", command("remove"));
    text
}

fn details(
    selector: &JobSelector,
    job: &FailedJob,
    data: &Result<JobData, String>,
    framework: Framework,
    zone: &TimeZone,
    args: &ClusterArgs,
) -> String {
    let mut rows = vec![(EN.job, job.id.clone())];
    rows.extend(facts(&selector.queue, job, framework, &EN, zone));
    rows.push((EN.error, EN.job_error(&job.failure)));
    let rows: Vec<_> = rows
        .iter()
        .map(|(name, value)| vec![format!("{name}:"), escaped(value)])
        .collect();
    let mut parts = vec![table(&rows).trim_end().to_owned()];

    let stack = job.details.stack.as_deref().unwrap_or(EN.no_stack);
    parts.push(stack.lines().map(escaped).collect::<Vec<_>>().join("\n"));
    if let Ok(JobData { data, .. }) = data
        && !data.is_empty()
    {
        parts.push(format!("{}:\n{}", EN.data, escaped(data)));
    }
    parts.extend(remark_on_data(data, &EN).as_deref().map(escaped));
    if job.failure.is_stalled() {
        parts.push(EN.explain_stalled.to_owned());
    }
    let command = |action| escaped(&args.command(&request_arguments(action, selector)));
    parts.push(format!(
        "Retry with: {}\nRemove with: {}",
        command(JobAction::Retry),
        command(JobAction::Remove)
    ));
    parts.join("\n\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{failed_jobs, golden, zone};

    const STALLED: &str = "job stalled more than allowable limit";

    #[test]
    fn many_jobs_are_first_counted_by_error_and_a_poison_job_is_named() {
        let errors = (0..10).map(|job| if job == 0 { STALLED } else { "no ink" }.to_owned());
        let failed = FailedJobs {
            total: 10_000,
            ..failed_jobs(errors)
        };
        golden(
            "failed-jobs.txt",
            &list("shop.mail", &failed, &zone(), &ClusterArgs::default()),
        );
    }

    #[test]
    fn a_job_has_its_stack_and_data_as_text_or_the_missing_right() {
        let failed = failed_jobs(["no ink".to_owned()]);
        let job = &failed.jobs[0];
        let text = |data| {
            let selector = selector_of("shop.mail", job);
            details(
                &selector,
                job,
                &data,
                Framework::Vona,
                &zone(),
                &ClusterArgs::default(),
            )
        };
        let data = JobData {
            data: "{\"at\":\"2026-12-17T02:00:00Z\",\"to\":\"\u{9b}2J".to_owned(),
            data_is_cut: true,
        };
        let shown = text(Ok(data));
        assert!(!shown.contains(['\u{1b}', '\u{9b}']), "{shown}");
        golden("failed-job.txt", &shown);
        let hidden = text(Err("you lack the right".to_owned()));
        assert!(
            hidden.contains("invoice.js:12") && hidden.contains("not shown: you lack the right"),
            "{hidden}"
        );
    }
}
