//! The page of one run. This module does no I/O.

use std::collections::VecDeque;

use askama::Template;
use cabloy_diagnosis::texts::fill;
use cabloy_model::reports::history::Row;
use cabloy_model::syntax::invocation::Invocation;
use cabloy_model::task_id::TaskId;
use jiff::Timestamp;
use jiff::tz::TimeZone;

use super::action::{Action, Actions};
use super::history::{self, Run};
use super::language::Words;
use super::layout::Page;
use super::widgets::path_of;
use crate::cluster::logs::Entry;
use crate::format::zone_name;
use crate::model::app::App;
use crate::model::run_log::{Coverage, Excerpt};

/// Maximum number of lines on the page. The error is usually among the last ones.
const MAX_LINES: usize = 500;

#[derive(Template)]
#[template(path = "run.html")]
pub struct RunPage {
    page: Page,
    run: Run,
    schedule_link: Option<String>,
    /// Request that repeats the run.
    again: Actions,
    times_in: String,
    facts: Vec<(&'static str, String)>,
    /// `None` for a missed tick.
    log: Option<Log>,
}

/// End of the log of a run.
#[derive(Default)]
pub struct Log {
    pub remarks: Vec<String>,
    lines: VecDeque<String>,
    omitted: usize,
    /// Command that prints all lines.
    pub command: Option<String>,
}

impl Log {
    pub fn unavailable(why: String) -> Self {
        Self {
            remarks: vec![why],
            ..Self::default()
        }
    }

    pub fn add(&mut self, excerpt: &Excerpt, entry: Entry, zone: &TimeZone) {
        match entry {
            Entry::Remark(text) => self.remarks.push(crate::format::in_zone(&text, zone)),
            Entry::Line { text, .. } if excerpt.pod.is_some() => self.lines.push_back(text),
            Entry::Line { pod, text } => self.lines.push_back(format!("[{pod}] {text}")),
        }
        if self.lines.len() > MAX_LINES {
            self.lines.pop_front();
            self.omitted += 1;
        }
    }

    /// Says what is missing, after the last entry. Adds the lines that the history has kept in their place.
    pub fn finish(&mut self, w: &Words, app: &App, row: &Row, coverage: Coverage) {
        if let Some(kept) = coverage.kept_lines(row, !self.lines.is_empty()) {
            self.remarks.push(w.kept_log.to_owned());
            self.lines.extend(kept.lines().map(str::to_owned));
        }
        if self.omitted > 0 {
            self.remarks.push(fill(w.earlier_lines, &[&self.omitted]));
        } else if self.lines.is_empty() {
            let remarks = coverage.explain_no_lines(app.framework, w);
            self.remarks.extend(remarks.into_iter().map(str::to_owned));
        }
    }
}

impl RunPage {
    /// Creates the page. Its title is the name of the schedule or startup task.
    pub fn new(page: Page, app: &App, row: &Row, log: Option<Log>, zone: &TimeZone) -> Self {
        let w = page.w;
        let name = &page.title;
        let time = |at: Timestamp| at.to_zoned(zone.clone()).strftime("%F %T").to_string();
        let run = history::run(w, row, String::new(), zone);
        let release = row.pod.as_deref().and_then(|pod| app.release_of(pod));
        let facts = [
            (w.due, row.tick.map(time)),
            (w.started_by, run.by.clone()),
            (w.attempts, Some(run.attempts.clone())),
            (
                if row.attempts > 1 {
                    w.last_attempt
                } else {
                    w.start
                },
                row.start.map(time),
            ),
            (w.took, Some(run.duration.clone())),
            (w.pod, row.pod.clone()),
            (w.release, release.map(|deploy| deploy.to.clone())),
            (w.answer, run.output.clone()),
        ]
        .into_iter()
        .filter_map(|(name, value)| Some((name, value?)));
        Self {
            facts: facts.filter(|(_, value)| !value.is_empty()).collect(),
            schedule_link: app
                .schedule(name)
                .ok()
                .map(|_| path_of(&page.base, "schedules", name)),
            again: Actions::new(&page, repetition(&page, app, row)),
            times_in: fill(w.times_in, &[&zone_name(zone)]),
            run,
            log,
            page,
        }
    }
}

/// Returns the run that a link means. A page knows its `end`. A message knows only its `tick`, or that it has failed.
pub fn find<'a>(rows: &'a [Row], end: &str, tick: &str) -> Option<&'a Row> {
    let is_at =
        |time: Timestamp, millisecond: &str| time.as_millisecond().to_string() == millisecond;
    if !end.is_empty() {
        return rows.iter().find(|row| is_at(row.end, end));
    }
    let of_tick = rows
        .iter()
        .filter(|row| tick.is_empty() || row.tick.is_some_and(|at| is_at(at, tick)));
    of_tick.max_by_key(|row| (row.result.is_failure(), row.end))
}

/// Returns the request that repeats a run. A task that runs once per pod has none.
fn repetition(page: &Page, app: &App, row: &Row) -> Option<Action> {
    let name = page.title.as_str();
    let run = Invocation::new("run", &[name]);
    let offer = |fields: &[(&str, &str)], invocation: &Invocation| {
        Action::new(page, page.w.run_again, fields, invocation)
    };
    Some(match (TaskId::parse(name), row.tick) {
        (TaskId::Startup(task), _) => {
            row.revision.as_ref()?;
            offer(&[("do", "startup"), ("name", task)], &run)
        }
        _ if app.schedule(name).is_err() => return None,
        (TaskId::Schedule(_) | TaskId::Shard(..), Some(tick)) if row.trigger.is_none() => {
            let ranges = &app.schedule(name).ok()?.failed_ticks.ranges;
            let start = tick.to_string();
            // A repair leaves out the tenants that had succeeded.
            if ranges
                .iter()
                .any(|range| (range.first..=range.last).contains(&tick))
            {
                let fields = [("do", "failed"), ("name", name), ("tick", &start)];
                let invocation = run.with(["--failed", "--tick", &start]);
                Action::new(page, page.w.run_failed_tick, &fields, &invocation)
            } else {
                offer(
                    &[("do", "tick"), ("name", name), ("tick", &start)],
                    &run.with(["--tick", &start]),
                )
            }
        }
        _ => offer(&[("do", "run"), ("name", name)], &run),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::dashboard::pages::tests::page;
    use crate::fixtures::{history, state, zone};

    #[test]
    fn the_kept_lines_of_a_command_show_only_if_kubernetes_has_lost_its_log() {
        let mut row = history().rows.remove(0);
        row.log = Some("no ink".to_owned());
        for (served, coverage, expected) in [
            (None, Coverage::Missing, "no ink"),
            (None, Coverage::Uncertain, "no ink"),
            (Some("whole"), Coverage::Complete, "whole"),
        ] {
            let mut log = Log::default();
            log.lines.extend(served.map(str::to_owned));
            log.finish(page().w, &state(&json!({})), &row, coverage);
            assert_eq!(log.lines, [expected]);
        }
    }

    #[test]
    fn a_run_shows_its_release_the_end_of_its_log_and_repeats_its_own_tick() {
        let mut app = state(&json!({}));
        app.changes = serde_json::from_value(json!([
            { "time": "", "workload": "web", "revision": "7d9c6", "to": "shop:41" },
            { "time": "", "workload": "web", "revision": "5f8b2", "to": "shop:42" },
        ]))
        .unwrap();
        let row = &history().rows[0];
        let mut log = Log::default();
        for number in 0..502 {
            let text = format!("<line {number}>");
            log.add(
                &Excerpt::of_row(row),
                Entry::Line {
                    pod: String::new(),
                    text,
                },
                &TimeZone::UTC,
            );
        }
        log.finish(page().w, &app, row, Coverage::Complete);
        let page = Page {
            title: "nightly-report".to_owned(),
            ..page()
        };
        let html = RunPage::new(page, &app, row, Some(log), &zone())
            .render()
            .unwrap();
        for part in [
            "shop:41",
            "2 earlier lines",
            "line 501",
            "tick=2026-12-16T19%3A00%3A00Z",
            "2026-12-17 03:00:01",
        ] {
            assert!(html.contains(part), "{part}: {html}");
        }
        assert!(!html.contains("<line"), "the log is escaped");
    }
}
