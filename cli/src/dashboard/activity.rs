//! The page with a timeline of all schedules and startup tasks, and the list of their runs. This module does no I/O.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use askama::Template;
use cabloy_diagnosis::texts::fill;
use cabloy_model::reports::activity::{self, Activity, NamedRow, Query, SLOTS};
use cabloy_model::task_id::TaskId;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};

use super::history::{self, Run};
use super::language::Words;
use super::layout::Page;
use super::widgets::{result_style, run_link, times};
use crate::format::{zone_name, zoned};
use crate::model::app::App;

/// Maximum number of runs in the list.
const LISTED_RUNS: usize = 100;

/// Periods that the user can choose, with their keys. The second is the default, because it has the last night.
const PERIODS: [(&str, SignedDuration); 3] = [
    ("hour", SignedDuration::from_hours(1)),
    ("day", SignedDuration::from_hours(24)),
    ("week", SignedDuration::from_hours(7 * 24)),
];

/// What the user wants to see, as the fields of the address say.
#[derive(Clone, Copy)]
pub struct Selection<'a> {
    pub period: &'a str,
    /// `failed`, or anything else for all runs.
    pub show: &'a str,
    /// Text in the name.
    pub name: &'a str,
}

impl Selection<'_> {
    fn period(&self) -> (&'static str, SignedDuration) {
        let chosen = PERIODS.into_iter().find(|(key, _)| *key == self.period);
        chosen.unwrap_or(PERIODS[1])
    }

    pub fn query(&self, now: Timestamp) -> Query {
        Query {
            since: now.checked_sub(self.period().1).unwrap_or(now),
            until: now,
            only_failed: self.show == "failed",
            name: self.name.to_owned(),
        }
    }

    fn link(&self) -> String {
        let fields = [
            ("q", self.name),
            ("period", self.period().0),
            ("show", self.show),
        ];
        let mut query = form_urlencoded::Serializer::new(String::new());
        format!("?{}", query.extend_pairs(fields).finish())
    }
}

#[derive(Template)]
#[template(path = "activity.html")]
pub struct ActivityPage {
    page: Page,
    periods: Vec<Alternative>,
    results: Vec<Alternative>,
    period: &'static str,
    show: String,
    filter: String,
    slots: u8,
    /// Lanes with a failure come first.
    lanes: Vec<Lane>,
    changes: Vec<Change>,
    from: String,
    to: String,
    times_in: String,
    runs: Vec<ListedRun>,
    omitted: String,
    problem: Option<String>,
}

/// Link that changes the selection.
struct Alternative {
    name: &'static str,
    link: String,
    is_current: bool,
}

struct Lane {
    name: String,
    link: String,
    /// Path of all slots with a success. One element for them keeps a page with 500 lanes small.
    succeeded: String,
    marks: Vec<Mark>,
    cut: Option<Cut>,
}

/// Start of a lane for which the history may lack runs.
struct Cut {
    /// First slot that has a kept run.
    slot: u8,
    title: String,
}

/// Run that has not succeeded.
struct Mark {
    slot: u8,
    class: &'static str,
    title: String,
    link: String,
}

/// Deploy or edit of Redis.
struct Change {
    /// Its number in the timeline and in the list below it.
    number: usize,
    /// Place in percent from the left.
    x: String,
    class: &'static str,
    title: String,
    time: String,
    to: String,
}

struct ListedRun {
    name: String,
    link: String,
    zone: String,
    run: Run,
}

impl ActivityPage {
    pub fn new(
        page: Page,
        app: &App,
        selection: Selection<'_>,
        mut activity: Activity,
        local: &TimeZone,
    ) -> Self {
        let w = page.w;
        let query = selection.query(app.read_at);
        let (period, _) = selection.period();
        let periods = PERIODS
            .iter()
            .zip([w.last_hour, w.last_day, w.last_week])
            .map(|((key, _), name)| Alternative {
                name,
                link: Selection {
                    period: key,
                    ..selection
                }
                .link(),
                is_current: *key == period,
            });
        let results = [("", w.all), ("failed", w.failures)].map(|(show, name)| Alternative {
            name,
            link: Selection { show, ..selection }.link(),
            is_current: query.only_failed == (show == "failed"),
        });

        let lanes = names(app, &query, &activity)
            .into_iter()
            .map(|name| Lane {
                link: Selection {
                    name: &name,
                    ..selection
                }
                .link(),
                ..lane(
                    &page,
                    &query,
                    &name,
                    activity.lanes.get(&name),
                    &app.zone_of(&name, local),
                )
            })
            .collect();

        activity.truncate(LISTED_RUNS);
        let due = |named: &NamedRow| named.row.tick.or(named.row.start).unwrap_or(named.row.end);
        let runs = activity
            .rows
            .iter()
            .map(|named| {
                let zone = app.zone_of(&named.name, local);
                let due = times(std::iter::once(due(named)), &zone).concat();
                ListedRun {
                    name: named.name.clone(),
                    link: run_link(&page.base, &named.name, named.row.end),
                    zone: zone_name(&zone).to_owned(),
                    run: history::run(w, &named.row, due, &zone),
                }
            })
            .collect();

        let [from, to] = [query.since, query.until]
            .map(|at| at.to_zoned(local.clone()).strftime("%F %R").to_string());
        Self {
            periods: periods.collect(),
            results: results.into(),
            period,
            show: selection.show.to_owned(),
            filter: selection.name.to_owned(),
            slots: SLOTS,
            lanes,
            changes: changes(w, app, &query, local),
            from,
            to,
            times_in: fill(w.times_in, &[&zone_name(local)]),
            runs,
            omitted: match activity.omitted {
                0 => String::new(),
                count => fill(w.older_runs, &[&count]),
            },
            problem: activity.problem,
            page,
        }
    }

    fn has_cut_lane(&self) -> bool {
        self.lanes.iter().any(|lane| lane.cut.is_some())
    }
}

/// Returns the names of all lanes, those with a failure first. A schedule without a run has a lane too.
fn names(app: &App, query: &Query, activity: &Activity) -> Vec<String> {
    let schedules = app.schedules.iter().map(|schedule| schedule.name.clone());
    let tasks = app
        .startups
        .iter()
        .map(|task| TaskId::Startup(&task.name).to_string());
    let all: BTreeSet<_> = schedules
        .chain(tasks)
        .chain(activity.lanes.keys().cloned())
        .collect();
    let mut names: Vec<_> = all.into_iter().filter(|name| query.matches(name)).collect();
    let has_failure =
        |lane: &activity::Lane| lane.others.values().any(|(result, _)| result.is_failure());
    // `false` sorts first.
    names.sort_by_key(|name| !activity.lanes.get(name).is_some_and(has_failure));
    names
}

fn lane(
    page: &Page,
    query: &Query,
    name: &str,
    lane: Option<&activity::Lane>,
    zone: &TimeZone,
) -> Lane {
    let empty = activity::Lane::default();
    let activity::Lane {
        succeeded,
        others,
        complete_since,
    } = lane.unwrap_or(&empty);
    let mut path = String::new();
    for slot in (0..SLOTS).filter(|slot| succeeded & (1 << slot) != 0) {
        // Lower than a failure, so that the two differ without colours too.
        _ = write!(path, "M{slot} .3h.9v.4h-.9z");
    }
    let marks = others.iter().map(|(slot, (result, end))| {
        let (class, word, _) = result_style(page.w, *result);
        Mark {
            slot: *slot,
            class,
            title: format!("{word}{}{}", page.w.comma, zoned(*end, zone)),
            link: run_link(&page.base, name, *end),
        }
    });
    Lane {
        name: name.to_owned(),
        link: String::new(),
        succeeded: path,
        marks: marks.collect(),
        cut: complete_since.map(|since| Cut {
            slot: query.slot(since),
            title: fill(page.w.complete_since, &[&zoned(since, zone)]),
        }),
    }
}

fn changes(w: &Words, app: &App, query: &Query, zone: &TimeZone) -> Vec<Change> {
    let period = query.until.duration_since(query.since).as_secs_f64();
    let mut changes = Vec::new();
    for change in &app.changes {
        let at = match change.time.parse::<Timestamp>() {
            Ok(at) if at >= query.since => at,
            _ => continue,
        };
        let (class, title) = match &change.workload {
            Some(workload) => ("deploy", format!("{}{}{workload}", w.deploy, w.colon)),
            None => ("edit", w.redis_edit.to_owned()),
        };
        // The line of a change that has just begun must still be inside the picture.
        let percent = (100.0 * at.duration_since(query.since).as_secs_f64() / period).min(98.8);
        changes.push(Change {
            number: changes.len() + 1,
            x: format!("{percent:.1}%"),
            class,
            title,
            time: zoned(at, zone),
            to: change.to.clone(),
        });
    }
    changes
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::dashboard::pages::tests::page;
    use crate::fixtures::{history, now, state, zone};

    #[test]
    fn a_failure_leads_the_lanes_and_a_deploy_stands_at_its_time() {
        let mut app = state(&json!({}));
        app.changes = serde_json::from_value(json!([
            { "time": "2026-12-15T00:00:00Z", "workload": "Deployment web", "to": "shop:1" },
            { "time": "2026-12-16T14:15:00Z", "workload": "Deployment web", "to": "shop:2" },
            { "time": "2026-12-16T20:15:00Z", "to": "queue on b" },
        ]))
        .unwrap();
        let selection = Selection {
            period: "",
            show: "",
            name: "",
        };
        let mut activity = Activity::default();
        activity.add(&selection.query(now()), "nightly-report", history().rows);
        let page = ActivityPage::new(page(), &app, selection, activity, &zone());

        let lanes: Vec<_> = page
            .lanes
            .iter()
            .map(|lane| (&*lane.name, lane.marks.len()))
            .collect();
        assert_eq!(
            lanes,
            [
                ("nightly-report", 1),
                ("cleanup", 0),
                ("restock", 0),
                ("startup/migrate", 0)
            ]
        );
        assert_eq!(page.lanes[0].marks[0].slot, 34);
        let changes: Vec<_> = page
            .changes
            .iter()
            .map(|change| (&*change.x, change.class))
            .collect();
        assert_eq!(changes, [("50.0%", "deploy"), ("75.0%", "edit")]);
        assert!(
            page.render()
                .unwrap()
                .contains("/runs/nightly-report?end=1797449400000")
        );
    }
}
