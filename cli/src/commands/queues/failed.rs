//! `cabloy queues NAME --failed`: lists the failed jobs of a queue, below the count of their causes.

use std::fmt::Write as _;

use cabloy_diagnosis::texts::{EN, fill};
use cabloy_model::job_request::JobSelector;
use cabloy_model::reports::queue_report::{Cursor, FailedJobs};
use jiff::tz::TimeZone;

use super::Context;
use crate::cluster::ClusterArgs;
use crate::exit_code::Failure;
use crate::format::{self, number};
use crate::model::failed_jobs::{error_counts, has_stalled_job, has_tenants, why_none_is_kept};
use crate::model::jobs::own_name;
use crate::terminal::{self, escaped, quoted, table};

pub(super) async fn show(
    context: &Context<'_>,
    jobs: &JobSelector,
    after: Option<Cursor>,
) -> Result<(), Failure> {
    let failed = context
        .cluster
        .failed_jobs(context.app, jobs, after)
        .await
        .map_err(Failure::Cluster)?;
    if let Some(output) = context.output {
        return output.print(&failed);
    }
    let mut text = list(jobs, &failed, &format::local_zone(), context.args);
    if failed.total == 0 {
        let queues = context.report.queues.iter();
        text.extend(queues.filter_map(|queue| Some(why_none_is_kept(queue, &EN)? + "\n")));
    }
    terminal::print(&text);
    Ok(())
}

fn list(jobs: &JobSelector, failed: &FailedJobs, zone: &TimeZone, args: &ClusterArgs) -> String {
    let mut text = String::new();
    if let Some(problem) = &failed.problem {
        let _ = writeln!(text, "There may be more jobs: {problem}");
    }
    if failed.jobs.is_empty() {
        return format!("{text}{}\n", EN.no_failed_jobs);
    }
    let counts = error_counts(failed, &EN);
    if let Some(counts) = &counts {
        let rows: Vec<_> = counts
            .rows
            .iter()
            .map(|cause| {
                let mut row = vec![format!("{:>7}", number(cause.jobs))];
                row.extend(cause.pattern.iter().map(|pattern| quoted(pattern.as_str())));
                row.push(cause.error.to_string());
                row
            })
            .collect();
        let _ = writeln!(text, "{}:\n{}", counts.title, table(&rows));
    }
    let listed = fill(EN.listed_jobs, &[&failed.jobs.len(), &number(failed.total)]);
    let _ = writeln!(text, "{}\n{listed}.", table(&rows(failed, zone)));
    if has_stalled_job(failed) {
        let _ = writeln!(text, "{}", EN.explain_stalled);
    }

    let command = |verb: &str, options: &[&str]| {
        args.command(&jobs.invocation(verb).with(options.iter().copied()))
    };
    if let Some(next) = failed.next {
        let _ = writeln!(
            text,
            "Older jobs: {}",
            command("queues", &["--failed", "--after", &next.to_string()])
        );
    }
    if jobs.pattern.is_some() {
        let _ = writeln!(text, "Retry these with: {}", command("retry", &["--all"]));
        let _ = writeln!(text, "Remove these with: {}", command("remove", &["--all"]));
        return text;
    }
    if let Some([first, _, ..]) = counts.as_ref().map(|counts| &counts.rows[..])
        && let Some(pattern) = &first.pattern
    {
        let cause = format!("--match={}", pattern.as_str());
        let list = command("queues", &["--failed", &cause]);
        let _ = writeln!(text, "List one cause with: {list}");
    }
    let _ = writeln!(text, "Show one with: {} JOB", command("queues", &[]));
    let _ = writeln!(
        text,
        "Retry one, or --all, with: {} JOB",
        command("retry", &[])
    );
    let _ = writeln!(
        text,
        "Remove one, or --all, with: {} JOB",
        command("remove", &[])
    );
    text
}

fn rows(failed: &FailedJobs, zone: &TimeZone) -> Vec<Vec<String>> {
    let time = format!("TIME ({})", format::zone_name(zone));
    let titles = ["JOB", "TENANT", "NAME", "ATTEMPTS", &time, "REASON"];
    let mut rows = vec![titles.map(str::to_owned).to_vec()];
    rows.extend(failed.jobs.iter().map(|job| {
        vec![
            escaped(&job.id),
            escaped(job.tenant.as_deref().unwrap_or_default()),
            own_name(&job.id, &job.details).unwrap_or("-").to_owned(),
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
    rows
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{failed_jobs, golden, zone};

    const STALLED: &str = "job stalled more than allowable limit";

    fn text(pattern: &str, failed: &FailedJobs) -> String {
        let jobs = JobSelector {
            queue: "shop.mail".into(),
            pattern: pattern.parse().ok(),
            ..JobSelector::default()
        };
        list(&jobs, failed, &zone(), &ClusterArgs::default())
    }

    #[test]
    fn many_jobs_are_first_counted_by_error_and_a_poison_job_is_named() {
        let errors = (0..10).map(|job| if job == 0 { STALLED } else { "no ink" }.to_owned());
        let sample: Vec<_> = errors.clone().map(Into::into).collect();
        let failed = FailedJobs {
            total: 10_000,
            causes: Some(cabloy_model::reports::job_causes::Causes::of(
                &sample, 10_000,
            )),
            next: "1000.2".parse().ok(),
            ..failed_jobs(errors)
        };
        golden("failed-jobs.txt", &text("", &failed));
    }

    #[test]
    fn each_command_below_the_jobs_of_one_cause_keeps_the_pattern() {
        let failed = FailedJobs {
            next: "1000.2".parse().ok(),
            ..failed_jobs(["no ink".to_owned()])
        };
        let text = text("no *", &failed);
        let commands: Vec<_> = text
            .lines()
            .filter(|line| line.contains("shop.mail"))
            .collect();
        assert_eq!(commands.len(), 3, "{text}");
        assert!(
            commands.iter().all(|line| line.contains("--match='no *'")),
            "{text}"
        );
    }
}
