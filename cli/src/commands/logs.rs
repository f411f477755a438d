//! `cabloy logs`: prints the app's log for the time of a run.

mod printer;

use std::time::Instant;

use anyhow::anyhow;
use cabloy_crds::resource::CabloyCluster;
use cabloy_model::finished_run::Verdict;
use cabloy_model::object_names::CLUSTER_LABEL;
use cabloy_model::reports::history::Row;
use cabloy_model::syntax::invocation::Invocation;
use cabloy_model::syntax::one_line::one_line;
use cabloy_model::task_id::TaskId;
use clap::Args;
use jiff::Timestamp;
use jiff::tz::TimeZone;

use self::printer::Printer;
use crate::cluster::{Cluster, ClusterArgs, MAX_AGENTS};
use crate::exit_code::Failure;
use crate::format::{self, zoned};
use crate::leader_wait::{MAX_READ_OUTAGE, MAX_WAIT, POLL_INTERVAL};
use crate::model::app::App;
use crate::model::open_log::{RunKey, RunState, expects_attempt, open_attempt, run_state};
use crate::model::run_log::Excerpt;
use crate::terminal;

/// Options of `cabloy logs`.
#[derive(Debug, Args)]
pub struct LogsArgs {
    /// Name of a schedule, or startup/NAME for a startup task
    name: String,
    /// Take the last run that failed or has no known result. Default: the open run, or else the last one
    #[arg(long)]
    failed: bool,
    /// Take the run of this tick, such as 2026-12-17T03:00
    #[arg(long, value_name = "TIME")]
    tick: Option<String>,
    /// Print new lines until the open run has ended
    #[arg(short, long, conflicts_with = "failed")]
    follow: bool,
    /// Print only this many of the last lines. Default: all, as with -1
    #[arg(long, value_name = "LINES", allow_negative_numbers = true)]
    #[arg(value_parser = clap::value_parser!(i64).range(-1..))]
    tail: Option<i64>,
    #[command(flatten)]
    cluster: ClusterArgs,
}

pub async fn run(args: LogsArgs) -> Result<(), Failure> {
    let local = format::local_zone();
    let tick = args
        .tick
        .as_deref()
        .map(|text| {
            format::parse_time(text, &local).ok_or_else(|| {
                Failure::Usage(format!(
                    "{text:?} is no time: write one such as 2026-12-17T03:00"
                ))
            })
        })
        .transpose()?;
    if tick.is_some() && matches!(TaskId::parse(&args.name), TaskId::Startup(_)) {
        return Err(Failure::Usage(
            "a startup task has no ticks: remove --tick".to_owned(),
        ));
    }

    let cluster = args.cluster.connect().await?;
    let (resource, app) = read(&cluster, &args.name).await?;
    let tail = args.tail.and_then(|lines| usize::try_from(lines).ok());
    let mut printer = Printer::new(app.zone_of(&args.name, &local), tail);
    let wanted = tick.map(RunKey::Tick);

    if !args.failed
        && let Some((key, excerpt)) = open_attempt(&app, &args.name, wanted.as_ref())
    {
        printer.remark(&format!("{} runs now", args.name));
        printer.print(&cluster, &app.name, &excerpt).await?;
        if args.follow {
            follow(&cluster, &args.name, &key, excerpt, &mut printer).await?;
        }
    } else {
        let history = cluster.whole_history(&resource, &app, &args.name).await;
        let mut history =
            history.map_err(|failure| suggest_kubectl(failure, &app, &args.cluster))?;
        if args.failed {
            history.rows.retain(|row| row.result.is_failure());
        }
        let Some(row) = last_run(&history.rows, tick) else {
            let list = args
                .cluster
                .command(&Invocation::new("history", &[&args.name]));
            let why = history.problem.map_or_default(|why| format!(" ({why})"));
            return Err(anyhow!(
                "no such run is in the history{why}. A missed tick has no log; to list all: {list}"
            )
            .into());
        };
        if row.result == Verdict::Missed {
            return Err(anyhow!("this tick was missed, so the app has no log of it").into());
        }
        printer.remark(&headline(&args.name, row, &printer.zone));
        printer.print_run(&cluster, &app.name, row).await?;
    }
    printer.finish(&app)
}

async fn read(cluster: &Cluster, name: &str) -> Result<(CabloyCluster, App), Failure> {
    // Each agent reports the startup tasks of its own revision, so the leader may not know the open one.
    let is_startup = matches!(TaskId::parse(name), TaskId::Startup(_));
    let agents = if is_startup { MAX_AGENTS } else { 1 };
    let resource = cluster.resource().await?;
    let app = cluster.read(&resource, agents).await?;
    Ok((resource, app))
}

/// Only agents know pod and time of a run. A user who cannot reach them may still read the whole log.
fn suggest_kubectl(failure: Failure, app: &App, cluster: &ClusterArgs) -> Failure {
    match failure {
        Failure::Cluster(why) if !app.pods.is_empty() => Failure::Cluster(format!(
            "{why}\nTo read the whole log of each pod: kubectl logs --selector \
             {CLUSTER_LABEL}={} --prefix --timestamps --tail=-1{}",
            app.name,
            cluster.kubectl_options()
        )),
        other => other,
    }
}

/// Returns the newest row, or that of a tick. A missed tick has no log, so it counts only if the user has named it.
fn last_run(rows: &[Row], tick: Option<Timestamp>) -> Option<&Row> {
    // The history prints whole seconds, but a manual run starts between them.
    let second = |row: &Row| row.tick.map(Timestamp::as_second);
    let newest = match tick {
        Some(tick) => rows
            .iter()
            .find(|row| second(row) == Some(tick.as_second()))?,
        None => rows.iter().find(|row| row.result != Verdict::Missed)?,
    };
    // A shard that has succeeded must not hide one that has failed for the same tick.
    match rows
        .iter()
        .filter(|row| row.tick == newest.tick && row.shard != newest.shard)
        .find(|row| row.result.is_failure())
    {
        Some(failed) if !newest.result.is_failure() => Some(failed),
        _ => Some(newest),
    }
}

fn headline(name: &str, row: &Row, zone: &TimeZone) -> String {
    let name = row.shard.as_deref().unwrap_or(name);
    let mut parts = vec![format!(
        "{name} at {}",
        zoned(row.tick.or(row.start).unwrap_or(row.end), zone)
    )];
    parts.extend(row.pod.as_ref().map(|pod| format!("pod {pod}")));
    if row.attempts > 1 {
        parts.push(format!("{} attempts", row.attempts));
    }
    let mut result = vec![terminal::verdict(row.result).to_string()];
    if row.result.is_failure() {
        result.extend([row.reason.clone(), one_line(&row.message)]);
    }
    format!("{}: {}", parts.join(", "), result.join(": "))
}

/// Prints new lines until a run has ended. It asks again and again, because a retry may run in another pod, and
/// because a silent stream would time out.
async fn follow(
    cluster: &Cluster,
    name: &str,
    key: &RunKey,
    mut excerpt: Excerpt,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let mut last_read = Instant::now();
    let mut last_report = last_read;
    let (resource, app) = loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let (resource, app) = match read(cluster, name).await {
            Ok(state) => state,
            Err(_) if last_read.elapsed() < MAX_READ_OUTAGE => continue,
            Err(failure) => return Err(failure),
        };
        last_read = Instant::now();
        let state = run_state(&app, name, key, excerpt.from);
        if state == RunState::Ended {
            break (resource, app);
        }

        // The node of this attempt may be lost, while the next attempt runs on another one.
        if let Err(failure) = printer.print(cluster, &app.name, &excerpt).await {
            printer.remark(&failure.to_string());
        }
        if state != RunState::Waiting || expects_attempt(&app, name, key) {
            last_report = last_read;
        } else if last_report.elapsed() > MAX_WAIT {
            let seconds = MAX_WAIT.as_secs();
            return Err(Failure::No(anyhow!(
                "no agent has reported on this run for {seconds} s, so its log may be incomplete: \
                 look for its result in the history"
            )));
        }
        match state {
            RunState::Running(next) if next.pod != excerpt.pod => {
                remark_on_pod(&next, printer);
                excerpt = next;
            }
            RunState::Waiting => printer.remark("waits for the next attempt, or for the result"),
            RunState::Running(_) | RunState::Ended => {}
        }
    };

    let mut outcome = printer.print(cluster, &app.name, &excerpt).await;
    // A short last attempt can start and end between two polls.
    match cluster.whole_history(&resource, &app, name).await {
        Ok(history) => {
            let row = history.rows.iter().find(|row| key.matches(row));
            if let Some(row) = row
                && row.end > excerpt.from
                && row.pod.is_some()
                && row.pod != excerpt.pod
            {
                let last = Excerpt::of_row(row);
                remark_on_pod(&last, printer);
                outcome = printer.print(cluster, &app.name, &last).await;
            }
        }
        Err(failure) => printer.remark(&failure.to_string()),
    }
    printer.remark("the run has ended");
    outcome
}

fn remark_on_pod(attempt: &Excerpt, printer: &mut Printer) {
    if let Some(pod) = &attempt.pod {
        printer.remark(&format!("the run continues in pod {pod}"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::history;

    #[test]
    fn a_missed_tick_is_chosen_only_by_its_time() {
        let mut rows = history().rows;
        // A missed tick becomes the newest row.
        rows.rotate_right(1);
        let chosen = |tick: Option<&str>| {
            let tick = tick.map(|tick| tick.parse().unwrap());
            last_run(&rows, tick).map(|row| row.result)
        };
        assert_eq!(chosen(None), Some(Verdict::Failed));
        assert_eq!(
            chosen(Some("2026-12-14T19:00:00Z")),
            Some(Verdict::Cancelled)
        );
        assert_eq!(chosen(Some("2026-12-08T19:00:00Z")), Some(Verdict::Missed));
        assert_eq!(chosen(Some("2026-12-14T19:00:01Z")), None);
    }
}
