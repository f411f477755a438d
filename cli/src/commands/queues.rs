//! `cabloy queues`: shows the jobs in the queues of an app.

mod failed;

use std::fmt::Write as _;

use cabloy_crds::native_requests::JobSelector;
use cabloy_crds::queue_report::QueueReport;
use cabloy_crds::texts::EN;
use clap::Args;
use jiff::Timestamp;

use crate::cluster::ClusterArgs;
use crate::cluster::queues::read;
use crate::exit_code::Failure;
use crate::format::{self, number};
use crate::model::queue_cells::{failed, limits, oldest};
use crate::terminal::{self, Output};

/// Options of `cabloy queues`.
#[derive(Debug, Args)]
pub struct QueuesArgs {
    /// Name of a queue. Default: all
    name: Option<String>,
    /// Id of a failed job. Shows its stack, and its data if you may exec into the pods
    #[arg(requires = "failed")]
    job: Option<String>,
    /// List the last failed jobs of that queue, with their reasons
    #[arg(long, requires = "name")]
    failed: bool,
    /// Only failed jobs of this tenant. The default tenant is -
    #[arg(long, requires = "failed")]
    tenant: Option<String>,
    /// Show each tenant in its own row
    #[arg(long)]
    tenants: bool,
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Output format. Later versions only add fields
    #[arg(short, long)]
    output: Option<Output>,
}

pub async fn run(args: QueuesArgs) -> Result<(), Failure> {
    let cluster = args.cluster.connect().await?;
    let app = cluster.read(&cluster.resource().await?, 1).await?;
    let report = read(&cluster, &app, args.name.as_deref(), args.tenants).await?;
    if args.failed
        && let Some(queue) = args.name
    {
        let jobs = JobSelector {
            queue,
            tenant: args.tenant,
            id: args.job,
        };
        return failed::show(&cluster, &app, &jobs, &args.cluster, args.output).await;
    }
    if let Some(output) = args.output {
        return output.print(&report);
    }
    terminal::print(&table(&report, Timestamp::now()));
    Ok(())
}

fn table(report: &QueueReport, now: Timestamp) -> String {
    let titles = [
        "QUEUE",
        "WAITING",
        "OLDEST",
        "ACTIVE",
        "DELAYED",
        "FAILED 1h",
        "KEPT",
        "NOTE",
    ];
    let mut rows = vec![titles.map(str::to_owned).to_vec()];
    let mut after = String::new();
    for queue in &report.queues {
        let tenant = queue.tenant.as_ref().filter(|tenant| *tenant != "-");
        let name = tenant.map_or_else(
            || queue.name.clone(),
            |tenant| format!("{} ({tenant})", queue.name),
        );
        let notes = [
            (!queue.stuck.is_empty()).then(|| match queue.stuck.join(", ").as_str() {
                "-" | "~" => "STUCK".to_owned(),
                tenants => format!("STUCK: tenant {tenants}"),
            }),
            queue.paused.then(|| "paused".to_owned()),
            queue
                .serial
                .then(|| "one at a time: more pods do not help".to_owned()),
            Some(limits(queue, &EN).join("; ").to_lowercase()).filter(|note| !note.is_empty()),
        ];
        if let Some(failure) = &queue.last_failure {
            let _ = writeln!(
                after,
                "{name} failed {} ago: {}",
                format::span(failure.at, now),
                EN.job_error(failure)
            );
        }
        let mut row = vec![name, number(queue.waiting), oldest(queue)];
        row.extend([number(queue.active), number(queue.delayed), failed(queue)]);
        row.push(number(queue.completed + queue.failed));
        row.push(notes.into_iter().flatten().collect::<Vec<_>>().join("; "));
        rows.push(row);
    }
    if let Some(problem) = &report.problem {
        let _ = writeln!(after, "There may be more jobs: {problem}");
    }
    match (report.queues.is_empty(), after.is_empty()) {
        (true, _) => format!("The app has not used a queue yet.\n{after}"),
        (false, true) => terminal::table(&rows),
        (false, false) => format!("{}\n{after}", terminal::table(&rows)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{golden, now, queues};

    #[test]
    fn the_table_says_which_queue_is_stuck_and_where_more_pods_do_not_help() {
        golden("queues.txt", &table(&queues(), now()));
    }
}
