//! `cabloy queues`: shows the jobs in the queues of an app.

mod failed;
mod job;
mod open;

use std::fmt::Write as _;

use cabloy_diagnosis::texts::{EN, fill};
use cabloy_model::framework_keys::{DEFAULT_TENANT, NO_TENANT};
use cabloy_model::reports::queue_report::{Cursor, QueueCounts, QueueReport};
use cabloy_model::syntax::job_pattern::JobPattern;
use clap::Args;
use jiff::Timestamp;

use super::job_args::JobArgs;
use crate::cluster::ClusterArgs;
use crate::cluster::queues::read;
use crate::exit_code::Failure;
use crate::format::{self, number};
use crate::model::app::App;
use crate::model::queue_cells::{age, failed, limits, no_queues, oldest, stalls, worst_first};
use crate::terminal::{Output, Styled, cells, escaped};

/// Options of `cabloy queues`.
#[derive(Debug, Args)]
pub struct QueuesArgs {
    /// Name of a queue. Also lists its active jobs, and the next waiting and delayed ones. Default: all queues
    name: Option<String>,
    #[command(flatten)]
    job: JobArgs,
    /// List the last failed jobs of that queue, and count the causes of all
    #[arg(long, requires = "name")]
    failed: bool,
    /// Only failed jobs whose error has this text, or with this name, or of a listed cause:ID. * stands for any text
    #[arg(
        long = "match",
        value_name = "TEXT",
        requires = "failed",
        conflicts_with = "one_job"
    )]
    pattern: Option<JobPattern>,
    /// Continue the list of failed jobs. Each page prints the place of the next one
    #[arg(
        long,
        value_name = "PLACE",
        requires = "failed",
        conflicts_with = "one_job"
    )]
    after: Option<Cursor>,
    /// Show each tenant in its own row
    #[arg(long)]
    tenants: bool,
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Output format. Later versions only add fields
    #[arg(short, long)]
    output: Option<Output>,
}

/// What each view of one queue gets.
struct Context<'a> {
    cluster: &'a crate::cluster::Cluster,
    app: &'a App,
    report: &'a QueueReport,
    args: &'a ClusterArgs,
    output: Option<Output>,
}

pub async fn run(args: QueuesArgs) -> Result<(), Failure> {
    let cluster = args.cluster.connect().await?;
    let app = cluster.read(&cluster.resource().await?, 1).await?;
    let report = read(&cluster, &app, args.name.as_deref(), args.tenants).await?;
    let Some(queue) = args.name else {
        if let Some(output) = args.output {
            return output.print(&report);
        }
        table(&report, &app, &args.cluster, Timestamp::now()).print();
        return Ok(());
    };

    let context = Context {
        cluster: &cluster,
        app: &app,
        report: &report,
        args: &args.cluster,
        output: args.output,
    };
    let jobs = args.job.selector(queue, args.pattern);
    match (&jobs.id, args.failed) {
        (Some(_), true) => job::show_failed(&context, &jobs).await,
        (Some(_), false) => job::show(&context, &jobs).await,
        (None, true) => failed::show(&context, &jobs, args.after).await,
        (None, false) => open::show(&context, &jobs).await,
    }
}

fn table(report: &QueueReport, app: &App, args: &ClusterArgs, now: Timestamp) -> Styled {
    let mut rows = vec![cells([
        "QUEUE",
        "WAITING",
        "OLDEST",
        "ACTIVE",
        "DELAYED",
        "FAILED 1h",
        "KEPT",
        "NOTE",
    ])];
    let mut after = String::new();
    for queue in worst_first(report) {
        let tenant = queue.tenant.as_ref().filter(|tenant| *tenant != "-");
        let name = tenant.map_or_else(
            || queue.name.clone(),
            |tenant| format!("{} ({tenant})", queue.name),
        );
        for line in lines_about(queue, args, now) {
            let _ = writeln!(after, "{name}{line}");
        }
        let mut row = cells([
            name,
            number(queue.waiting),
            oldest(queue),
            number(queue.active),
            number(queue.delayed),
            failed(queue),
            number(queue.completed + queue.failed),
        ]);
        row.push(notes(queue));
        rows.push(row);
    }
    if let Some(problem) = &report.problem {
        let _ = writeln!(after, "There may be more jobs: {problem}");
    }
    match (report.queues.is_empty(), after.is_empty()) {
        (true, _) => format!("{}\n{after}", no_queues(report, app, &EN)).into(),
        (false, true) => Styled::table(&rows),
        (false, false) => Styled::table(&rows).then("\n").then(after),
    }
}

fn notes(queue: &QueueCounts) -> Styled {
    let mut notes = Vec::new();
    match queue.stuck.join(", ").as_str() {
        "" => {}
        DEFAULT_TENANT | NO_TENANT => notes.push(Styled::alarm("stuck")),
        tenants => notes.push(Styled::alarm("stuck").then(format!(": tenant {tenants}"))),
    }
    if queue.stalling.is_some() {
        notes.push(Styled::alarm("stalling"));
    }
    if queue.failing {
        notes.push(Styled::alarm("failing"));
    }
    if queue.failed > 0 {
        notes.push(format!("{} failed", number(queue.failed)).into());
    }
    if queue.paused {
        notes.push("paused".into());
    }
    if queue.serial {
        notes.push("one at a time: more pods do not help".into());
    }
    notes.extend(
        limits(queue, &EN)
            .iter()
            .map(|note| lower_first(note).into()),
    );
    notes
        .into_iter()
        .reduce(|all, note| all.then("; ").then(note))
        .unwrap_or_default()
}

/// Returns the lines below the table, each without the name of the queue at its start.
fn lines_about(queue: &QueueCounts, args: &ClusterArgs, now: Timestamp) -> Vec<String> {
    let command = |verb: &str, id: &str, tenant: Option<&str>| {
        args.command(&queue.job(id, tenant).invocation(verb))
    };
    let mut lines = Vec::new();
    if let Some(job) = &queue.stalling {
        let fact = lower_first(&escaped(&stalls(job, &EN)));
        let cancel = command("cancel", &job.id, job.tenant.as_deref());
        lines.push(format!(": {fact}. Let this job fail with: {cancel}"));
    }
    if let Some(job) = &queue.long_job {
        let fact = lower_first(&fill(
            EN.job_is_long,
            &[&escaped(&job.id), &age(job.seconds)],
        ));
        let show = command("queues", &job.id, job.tenant.as_deref());
        lines.push(format!(": {fact}. Show it with: {show}"));
    }
    if let Some(failure) = &queue.last_failure {
        let age = format::span(failure.at, now);
        lines.push(format!(" failed {age} ago: {}", EN.job_error(failure)));
    }
    lines
}

/// The pages begin a note with a capital, and the terminal does not.
fn lower_first(text: &str) -> String {
    let (first, rest) = text.split_at(text.ceil_char_boundary(1));
    first.to_lowercase() + rest
}

#[cfg(test)]
mod tests {
    use cabloy_model::reports::queue_report::Keyspace;
    use serde_json::json;

    use super::*;
    use crate::fixtures::{golden, now, queues, state};

    fn text(report: &QueueReport) -> String {
        table(report, &state(&json!({})), &ClusterArgs::default(), now()).to_string()
    }

    #[test]
    fn the_table_says_which_queue_is_stuck_and_where_more_pods_do_not_help() {
        golden("queues.txt", &text(&queues()));
    }

    #[test]
    fn a_failing_queue_comes_first_and_its_worst_jobs_have_their_commands() {
        let queues = json!([
            {"name": "busy", "waiting": 900},
            {"name": "exports", "waiting": 40, "active": 2, "longJob": {"id": "42", "seconds": 720}},
            {"name": "images", "active": 1, "stalling": {"id": "6fbf48cf", "stalls": 3}},
            {"name": "legacy", "failed": 2, "lacksEvents": true},
        ]);
        let report = QueueReport::new(serde_json::from_value::<Vec<_>>(queues).unwrap(), false);
        golden("queues-with-jobs.txt", &text(&report));
    }

    #[test]
    fn without_a_queue_the_answer_names_the_prefix_and_the_server() {
        let mut app = state(&json!({}));
        let role = json!({"name": "queue", "configMap": "", "endpoints": ["redis:6379/0"]});
        app.roles = vec![serde_json::from_value(role).unwrap()];
        let report = QueueReport {
            searched: Some(Keyspace {
                role: "queue".into(),
                prefix: "shop-jobs".into(),
            }),
            ..QueueReport::default()
        };
        let shown = table(&report, &app, &ClusterArgs::default(), now());
        assert!(
            shown.starts_with("No queue has the prefix shop-jobs on redis:6379/0."),
            "{shown}"
        );
    }
}
