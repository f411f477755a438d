//! `cabloy queues`: shows the jobs in the queues of an app.

use std::fmt::Write as _;

use cabloy_crds::queue_report::{QueueCounts, QueueLimit, QueueReport};
use cabloy_crds::texts::{EN, Texts};
use clap::Args;
use jiff::{SignedDuration, Timestamp};

use crate::cluster::ClusterArgs;
use crate::failure::Failure;
use crate::text::{self, Output};

/// Options of `cabloy queues`.
#[derive(Debug, Args)]
pub struct QueuesArgs {
    /// Show each tenant in its own row
    #[arg(long)]
    tenants: bool,
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Output format. Later versions only add fields
    #[arg(short, long)]
    output: Option<Output>,
}

/// Runs the command.
pub async fn run(args: QueuesArgs) -> Result<(), Failure> {
    let cluster = args.cluster.connect().await?;
    let app = cluster.read(&cluster.resource().await?, 1).await?;
    if !app.has_queues {
        return Err(Failure::Usage(format!(
            "the queues of {} are not watched: they need the roles queue and redlock, and queues.prefix for framework generic",
            app.name
        )));
    }
    let report = cluster.queues(&app, args.tenants).await;
    let report =
        report.map_err(|why| Failure::Cluster(format!("the queues cannot be read: {why}")))?;
    if let Some(Output::Json) = args.output {
        return text::print_json(&report);
    }
    text::print(&table(&report, Timestamp::now()));
    Ok(())
}

/// Returns a number with commas between its thousands.
pub fn number(value: u64) -> String {
    match value {
        0..1_000 => value.to_string(),
        _ => format!("{},{:03}", number(value / 1_000), value % 1_000),
    }
}

/// Returns the time for which the next job has waited.
pub fn oldest(queue: &QueueCounts) -> String {
    let seconds = queue.oldest_seconds.and_then(|it| i64::try_from(it).ok());
    let end = seconds.and_then(|it| {
        Timestamp::UNIX_EPOCH
            .checked_add(SignedDuration::from_secs(it))
            .ok()
    });
    end.map_or_else(
        || "-".to_owned(),
        |end| text::span(Timestamp::UNIX_EPOCH, end),
    )
}

/// Returns the number of failures of the last hour, with `+` if some may have been removed.
pub fn failed(queue: &QueueCounts) -> String {
    number(queue.failed_last_hour) + if queue.more_failed { "+" } else { "" }
}

/// Returns what holds jobs back, other than a lack of workers.
pub fn limits(queue: &QueueCounts, texts: &Texts) -> Vec<String> {
    let mut notes = Vec::from_iter(queue.limit.map(|limit| match limit {
        QueueLimit::RateLimit => texts.rate_limit.to_owned(),
        QueueLimit::PossibleRateLimit => texts.possible_rate_limit.to_owned(),
        QueueLimit::Concurrency => texts.concurrency_limit.to_owned(),
    }));
    if queue.waiting_children > 0 {
        notes.push([texts.parents_wait, &number(queue.waiting_children)].join(texts.colon));
    }
    notes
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
    for it in &report.queues {
        let tenant = it.tenant.as_ref().filter(|it| *it != "-");
        let name = tenant.map_or_else(
            || it.name.clone(),
            |tenant| format!("{} ({tenant})", it.name),
        );
        let notes = [
            (!it.stuck.is_empty()).then(|| match it.stuck.join(", ").as_str() {
                "-" | "~" => "STUCK".to_owned(),
                tenants => format!("STUCK: tenant {tenants}"),
            }),
            it.paused.then(|| "paused".to_owned()),
            it.serial
                .then(|| "one at a time: more pods do not help".to_owned()),
            Some(limits(it, &EN).join("; ").to_lowercase()).filter(|note| !note.is_empty()),
        ];
        if let Some(failure) = &it.last_failure {
            let _ = writeln!(
                after,
                "{name} failed {} ago: {}",
                text::span(failure.at, now),
                failure.message
            );
        }
        let mut row = vec![name, number(it.waiting), oldest(it)];
        row.extend([number(it.active), number(it.delayed), failed(it)]);
        row.push(number(it.completed + it.failed));
        row.push(notes.into_iter().flatten().collect::<Vec<_>>().join("; "));
        rows.push(row);
    }
    if let Some(problem) = &report.problem {
        let _ = writeln!(after, "There may be more jobs: {problem}");
    }
    match (report.queues.is_empty(), after.is_empty()) {
        (true, _) => format!("The app has not used a queue yet.\n{after}"),
        (false, true) => text::table(&rows),
        (false, false) => format!("{}\n{after}", text::table(&rows)),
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
