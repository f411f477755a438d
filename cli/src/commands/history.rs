//! `cabloy history`: lists the past runs of one schedule or startup task, or of all.

use cabloy_diagnosis::texts::{EN, fill};
use cabloy_model::finished_run::Verdict;
use cabloy_model::reports::activity::{NamedRow, Query};
use cabloy_model::reports::history::Row;
use cabloy_model::syntax::one_line::one_line;
use clap::Args;
use jiff::tz::TimeZone;
use jiff::{Span, Timestamp};

use crate::cluster::ClusterArgs;
use crate::exit_code::Failure;
use crate::format::{self, duration, zone_name};
use crate::model::app::App;
use crate::model::history::activity;
use crate::terminal::{self, Output, Styled};

/// Options of `cabloy history`.
#[derive(Debug, Args)]
pub struct HistoryArgs {
    /// Name of a schedule, or startup/NAME for a startup task. Default: all
    name: Option<String>,
    /// Only runs since this time, such as 2026-12-15 or 2026-12-15T03:00, or of the last 12h or 7d
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
    /// Only runs that failed or have no known result, and missed ticks
    #[arg(long)]
    failed: bool,
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Output format. Later versions only add fields
    #[arg(short, long)]
    output: Option<Output>,
}

pub async fn run(args: HistoryArgs) -> Result<(), Failure> {
    let HistoryArgs {
        name,
        since,
        failed,
        cluster,
        output,
    } = args;
    let zone = format::local_zone();
    let since = since
        .map(|text| parse_since(&text, Timestamp::now(), &zone))
        .transpose()?;

    let cluster = cluster.connect().await?;
    let resource = cluster.resource().await?;
    let app = cluster.read(&resource, 1).await?;
    let problem = if let Some(name) = name {
        let mut history = cluster.whole_history(&resource, &app, &name).await?;
        history
            .rows
            .retain(|row| since <= Some(row.end) && (!failed || row.result.is_failure()));
        if let Some(output) = output {
            return output.print(&history);
        }
        table(&history.rows, &app.zone_of(&name, &zone), &zone).print();
        history.problem
    } else {
        let query = Query {
            since: since.unwrap_or(Timestamp::UNIX_EPOCH),
            until: app.read_at,
            only_failed: failed,
            name: String::new(),
        };
        let all = activity(&app, &query, cluster.activity(&app, &query).await);
        if let Some(output) = output {
            return output.print(&serde_json::json!({
                "rows": all.rows, "omitted": all.omitted, "problem": all.problem,
            }));
        }
        table_of_all(&app, &all.rows, &zone).print();
        if all.omitted > 0 {
            let omitted = fill(EN.older_runs, &[&all.omitted]);
            eprintln!("{omitted} To see them, add --failed or the name of a schedule.");
        }
        all.problem
    };
    if let Some(problem) = problem {
        eprintln!(
            "warning: runs may be missing: {}",
            terminal::sanitize(&problem)
        );
    }
    Ok(())
}

fn parse_since(text: &str, now: Timestamp, zone: &TimeZone) -> Result<Timestamp, Failure> {
    let ago = || {
        let span = text.parse::<Span>().ok()?.abs();
        Some(
            now.to_zoned(zone.clone())
                .checked_sub(span)
                .ok()?
                .timestamp(),
        )
    };
    format::parse_time(text, zone).or_else(ago).ok_or_else(|| {
        Failure::Usage(format!(
            "{text:?} is no time: write one such as 2026-12-15, 2026-12-15T03:00, 12h or 7d"
        ))
    })
}

const TITLES: [&str; 6] = ["START", "DURATION", "ATTEMPTS", "POD", "RESULT", "REASON"];

/// Returns the runs of all schedules, each in the zone of its schedule.
fn table_of_all(app: &App, rows: &[NamedRow], local: &TimeZone) -> Styled {
    if rows.is_empty() {
        return format!("{}\n", EN.no_such_run).into();
    }
    let titles = ["NAME", "ZONE", "TICK"].into_iter().chain(TITLES);
    let mut lines = vec![terminal::cells(titles)];
    for NamedRow { name, row } in rows {
        let zone = app.zone_of(name, local);
        let subject = terminal::cells([name.as_str(), zone_name(&zone)]);
        lines.push([subject, cells(row, &zone, local)].concat());
    }
    Styled::table(&lines)
}

fn table(rows: &[Row], zone: &TimeZone, local: &TimeZone) -> Styled {
    if rows.is_empty() {
        return format!("{}\n", EN.no_such_run).into();
    }
    let first = if rows.iter().any(|row| row.tick.is_some()) {
        "TICK"
    } else {
        "REVISION"
    };
    let titles = [first].into_iter().chain(TITLES);
    let mut lines = vec![terminal::cells(titles)];
    lines.extend(rows.iter().map(|row| cells(row, zone, local)));
    if rows.iter().any(|row| row.shard.is_some()) {
        let shards = rows.iter().map(|row| row.shard.as_deref().unwrap_or("-"));
        for (line, shard) in lines.iter_mut().zip(std::iter::once("SHARD").chain(shards)) {
            line.insert(1, shard.into());
        }
    }
    let times_in = fill(EN.times_in, &[&zone_name(zone)]);
    Styled::table(&lines).then(times_in).then("\n")
}

fn cells(row: &Row, zone: &TimeZone, local: &TimeZone) -> Vec<Styled> {
    let or_dash = |text: Option<String>| Styled::from(text.as_deref().unwrap_or("-"));
    let reason = match row.result {
        Verdict::Done => None,
        Verdict::Missed => Some(match row.ticks {
            Some(ticks) => {
                let from = row
                    .first_missed()
                    .map_or_default(|first| format!(" from {}", format::tick(first, zone, local)));
                format!("{ticks} ticks{from} up to this one: no agent could start them in time")
            }
            None => row.message.to_string(),
        }),
        Verdict::Cancelled => Some(row.message.to_string()),
        Verdict::Failed | Verdict::Unknown => {
            Some(format!("{}: {}", row.reason, row.message.as_str()))
        }
    };
    // The message of a failure has the start of the answer already.
    let output = if row.result == Verdict::Done {
        row.output.as_ref()
    } else {
        None
    };
    let manual = row
        .trigger
        .as_ref()
        .or(row.backfill.as_ref())
        .map(|id| format!("(manual run {id})"));
    let notes = [
        reason,
        output.map(|output| format!("answer: {output}")),
        manual,
    ];
    vec![
        or_dash(
            row.tick
                .map(|tick| format::tick(tick, zone, local))
                .or(row.revision.clone()),
        ),
        or_dash(
            row.start
                .map(|start| start.to_zoned(zone.clone()).strftime("%F %T").to_string()),
        ),
        or_dash(row.duration_ms.map(duration)),
        or_dash((row.attempts > 0).then(|| row.attempts.to_string())),
        or_dash(row.pod.clone()),
        terminal::verdict(row.result),
        one_line(&notes.into_iter().flatten().collect::<Vec<_>>().join(" ")).into(),
    ]
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::fixtures::{self, golden, now, state, zone};
    use crate::model::history::complete;

    #[test]
    fn the_history_has_runs_and_missed_ticks_and_the_last_results_that_have_no_row() {
        let history = complete(
            &state(&json!({})),
            "nightly-report",
            Ok(fixtures::history()),
        );
        golden("history.txt", &table(&history.rows, &zone(), &zone()));
        assert_eq!(history.problem, None);
    }

    #[test]
    fn without_an_agent_that_lists_all_runs_the_last_results_show_each_in_its_zone() {
        let app = state(&json!({}));
        let query = Query {
            since: "2026-12-16T00:00:00Z".parse().unwrap(),
            until: now(),
            only_failed: true,
            name: String::new(),
        };
        let all = activity(&app, &query, Err("404".to_owned()));
        golden(
            "history-of-all.txt",
            &table_of_all(&app, &all.rows, &TimeZone::UTC),
        );
        assert!(all.problem.unwrap().contains("only the last results"));
    }

    #[test]
    fn since_is_a_day_a_time_or_a_span() {
        for (text, time) in [
            ("2026-12-15", "2026-12-14T16:00:00Z"),
            ("2026-12-15T03:00", "2026-12-14T19:00:00Z"),
            ("2026-12-15T03:00:00Z", "2026-12-15T03:00:00Z"),
            ("90m", "2026-12-17T00:45:00Z"),
            ("7d", "2026-12-10T02:15:00Z"),
        ] {
            assert_eq!(parse_since(text, now(), &zone()).unwrap().to_string(), time);
        }
        for text in ["", "7", "tuesday", "99999999999d"] {
            assert!(
                matches!(parse_since(text, now(), &zone()), Err(Failure::Usage(_))),
                "{text}"
            );
        }
    }
}
