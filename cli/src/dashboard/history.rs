//! History on the page of a schedule: a plot of durations, and a table. This module does no I/O.

use cabloy_diagnosis::texts::fill;
use cabloy_model::finished_run::Verdict;
use cabloy_model::reports::history::{History, Row};
use cabloy_model::syntax::one_line::one_line;
use jiff::tz::TimeZone;

use super::language::Words;
use super::widgets::{Choice, result_style, started_by, times};
use crate::format::{duration, zoned};

/// Number of rows that the table has at first.
const LATEST_ROWS: usize = 20;

/// History as the page shows it.
pub struct PastRuns {
    /// Links that choose the rows.
    pub choices: Vec<Choice>,
    pub runs: Vec<Run>,
    pub plot: Option<Plot>,
    /// Reason why runs may be missing.
    pub problem: Option<String>,
}

/// Row of the table.
pub struct Run {
    /// End in milliseconds, which identifies the run in links.
    pub id: i64,
    pub due: String,
    pub shard: Option<String>,
    pub class: &'static str,
    pub result: &'static str,
    pub message: String,
    pub output: Option<String>,
    pub start: String,
    pub duration: String,
    pub attempts: String,
    pub pod: String,
    /// Person who asked for the run.
    pub by: Option<String>,
}

/// Durations over time.
pub struct Plot {
    /// Failures come last, so that nothing covers them.
    pub points: Vec<Point>,
    pub longest: String,
    pub from: String,
    pub to: String,
}

/// Run in the plot. Its place is in percent from the top left.
pub struct Point {
    pub x: String,
    pub y: String,
    pub class: &'static str,
    /// Shape that tells the result without colour. A success is a dot.
    pub sign: Option<&'static str>,
    pub title: String,
}

impl PastRuns {
    /// Creates the view. `show` is `all`, `failed`, or anything else for the latest rows.
    pub fn new(w: &'static Words, history: &History, show: &str, zone: &TimeZone) -> Self {
        let all = history.rows.iter();
        let failures = all.clone().filter(|row| row.result.is_failure());
        let show = ["all", "failed"]
            .into_iter()
            .find(|key| *key == show)
            .unwrap_or_default();
        let rows: Vec<_> = match show {
            "all" => all.collect(),
            "failed" => failures.clone().collect(),
            _ => all.take(LATEST_ROWS).collect(),
        };
        let choices = [
            ("", w.latest, history.rows.len().min(LATEST_ROWS)),
            ("failed", w.failures, failures.count()),
            ("all", w.all, history.rows.len()),
        ];
        let due = times(rows.iter().map(|row| row.tick.unwrap_or(row.end)), zone);
        Self {
            choices: choices
                .map(|(key, name, count)| Choice {
                    key,
                    name,
                    count,
                    is_current: key == show,
                })
                .into(),
            runs: rows
                .into_iter()
                .zip(due)
                .map(|(row, due)| run(w, row, due, zone))
                .collect(),
            plot: plot(w, &history.rows, zone),
            problem: history.problem.clone(),
        }
    }
}

pub fn run(w: &'static Words, row: &Row, due: String, zone: &TimeZone) -> Run {
    let (class, result, _) = result_style(w, row.result);
    Run {
        id: row.end.as_millisecond(),
        due,
        shard: row.shard.clone(),
        class,
        result,
        message: match row.result {
            Verdict::Missed => {
                let ticks = w.ticks(row.ticks.unwrap_or(1));
                match row.first_missed() {
                    Some(first) => fill(w.missed_since, &[&ticks, &zoned(first, zone)]),
                    None => ticks,
                }
            }
            Verdict::Cancelled => row.message.to_string(),
            Verdict::Done | Verdict::Failed | Verdict::Unknown => {
                w.explain(&row.reason, &one_line(&row.message))
            }
        },
        // The message of a failure has the start of the answer already.
        output: if row.result == Verdict::Done {
            row.output.as_deref().map(one_line)
        } else {
            None
        },
        start: row
            .start
            .map_or_default(|start| start.to_zoned(zone.clone()).strftime("%T").to_string()),
        duration: row.duration_ms.map_or_default(duration),
        attempts: if row.attempts > 0 {
            row.attempts.to_string()
        } else {
            String::new()
        },
        pod: row.pod.clone().unwrap_or_default(),
        by: started_by(row.trigger.as_ref().or(row.backfill.as_ref())),
    }
}

fn plot(w: &'static Words, rows: &[Row], zone: &TimeZone) -> Option<Plot> {
    let time = |row: &Row| row.start.unwrap_or(row.end);
    let from = rows.iter().map(time).min()?;
    let to = rows.iter().map(time).max()?;
    if from == to {
        return None;
    }
    let longest = rows.iter().filter_map(|row| row.duration_ms).max()?;
    // Returns a part of the whole in percent, with a margin for the signs.
    let place = |part: u128, whole: u128, margin: u128| {
        let tenths = margin * 10 + part * (100 - 2 * margin) * 10 / whole.max(1);
        format!("{}.{}%", tenths / 10, tenths % 10)
    };
    let since_start = |at: jiff::Timestamp| at.duration_since(from).as_millis().unsigned_abs();
    let text = |at: jiff::Timestamp| at.to_zoned(zone.clone()).strftime("%F %T").to_string();
    let mut rows: Vec<_> = rows.iter().collect();
    rows.sort_by_key(|row| row.result.is_failure());
    let points = rows.into_iter().map(|row| {
        let (class, result, sign) = result_style(w, row.result);
        let took = row.duration_ms.unwrap_or(0);
        let longest = longest.max(1);
        Point {
            x: place(since_start(time(row)), since_start(to), 2),
            y: place((longest - took).into(), longest.into(), 8),
            class,
            sign,
            title: format!(
                "{} {result} {}",
                text(time(row)),
                row.duration_ms.map_or_default(duration)
            ),
        }
    });
    Some(Plot {
        points: points.collect(),
        longest: duration(longest),
        from: text(from),
        to: text(to),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dashboard::language::EN;
    use crate::fixtures::{history, zone};

    #[test]
    fn the_plot_places_runs_by_time_and_duration_and_marks_failures() {
        let plot = PastRuns::new(&EN, &history(), "", &zone()).plot.unwrap();
        let points: Vec<_> = plot
            .points
            .iter()
            .map(|point| (&*point.x, &*point.y, point.sign))
            .collect();
        assert_eq!(
            points[2..],
            [
                ("14.0%", "8.0%", None),
                ("98.0%", "91.9%", Some("×")),
                ("13.9%", "92.0%", Some("!")),
                ("2.0%", "92.0%", Some("!")),
            ]
        );
        assert_eq!(
            (&*plot.longest, &*plot.from),
            ("1h02m", "2026-12-09 03:00:00")
        );
    }

    #[test]
    fn the_table_can_show_only_failures_and_has_error_pages_as_one_line() {
        let runs = PastRuns::new(&EN, &history(), "failed", &zone()).runs;
        let messages: Vec<_> = runs.iter().map(|run| &run.message).collect();
        assert_eq!(
            messages,
            [
                "ServerError: 502 Bad Gateway: upstream down",
                "1 tick",
                "12 ticks"
            ]
        );
    }
}
