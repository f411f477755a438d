//! The page of one schedule.

use askama::Template;
use cabloy_diagnosis::schedule_state::Health;
use cabloy_diagnosis::texts::fill;
use cabloy_model::problem::ProblemKind;
use cabloy_model::syntax::invocation::Invocation;
use cabloy_model::task_id::is_native;
use jiff::Timestamp;
use jiff::tz::TimeZone;

use super::{Row, View, cause, past_ticks, row};
use crate::dashboard::action::{Action, Actions};
use crate::dashboard::history::PastRuns;
use crate::dashboard::language::Words;
use crate::dashboard::layout::Page;
use crate::dashboard::widgets::{started_by, times};
use crate::format::zone_name;
use crate::model::app::App;
use crate::model::failed_ticks::Repair;
use crate::model::schedule::{Schedule, Settings};

#[derive(Template)]
#[template(path = "schedule.html")]
pub struct SchedulePage {
    page: Page,
    row: Row,
    shards: Vec<Row>,
    failure: Option<String>,
    actions: Actions,
    failed_ticks: Vec<String>,
    /// Says how many failed ticks the list has dropped.
    unlisted: Option<String>,
    is_native: bool,
    coming: Vec<String>,
    /// Names the zone of all times.
    times_in: String,
    open: Vec<OpenRun>,
    /// Progress of a run that waits for its next attempt.
    retry: Option<String>,
    past: PastRuns,
    target: String,
    settings: Option<Settings>,
    counts: String,
}

struct OpenRun {
    due: String,
    start: String,
    attempt: u32,
    pod: String,
    deadline: String,
    by: Option<String>,
}

impl SchedulePage {
    pub fn new(
        page: Page,
        app: &App,
        view: &View<'_>,
        mut past: PastRuns,
        zone: &TimeZone,
    ) -> Self {
        let w = page.w;
        let schedule = view.worst;
        let is_outage = page.outage.is_some()
            && matches!(
                schedule.evaluation.problem,
                Some(ProblemKind::NoPod | ProblemKind::NotReported)
            );
        let failure = if is_outage {
            None
        } else {
            cause(w, schedule, zone, &page.cli.place(app))
        };
        // The error at the top of the page is not repeated below.
        let quoted = schedule.failed_run();
        let repair = Repair::of(view.shards);
        if let Some(quoted) = quoted {
            let error = w.explain(&quoted.reason, &quoted.message);
            for run in past.runs.iter_mut().filter(|run| run.message == error) {
                run.message.clear();
            }
        }
        let sum = |count: fn(&Schedule) -> u64| view.shards.iter().map(count).sum::<u64>();
        let shards = view
            .shards
            .chunks(1)
            .flat_map(View::all)
            .filter(|shard| shard.name != view.name);
        let counts = [
            (w.done, sum(|shard| shard.done)),
            (w.failed, sum(|shard| shard.failed)),
            (w.cancelled, sum(|shard| shard.cancelled)),
            (w.skipped, sum(|shard| shard.skipped)),
            (w.missed, sum(|shard| shard.missed)),
        ]
        .map(|(name, count)| format!("{name} {count}"));
        Self {
            row: row(w, view, app.read_at, zone),
            shards: shards
                .map(|shard| row(w, &shard, app.read_at, zone))
                .collect(),
            actions: actions(&page, view, zone),
            failure,
            failed_ticks: repair.lines_without(quoted, w, zone),
            unlisted: w.unlisted_ticks(repair.unlisted),
            is_native: is_native(view.name),
            coming: times(schedule.next.iter().copied(), zone),
            times_in: fill(w.times_in, &[&zone_name(zone)]),
            open: view
                .shards
                .iter()
                .flat_map(|shard| open_runs(w, app, shard, zone))
                .collect(),
            retry: if schedule.runs.is_empty() {
                schedule.retry_in(zone)
            } else {
                None
            },
            past,
            target: schedule.target.clone(),
            settings: schedule.settings.clone(),
            // Only the leader counts all kinds of results.
            counts: if view.shards.iter().all(|shard| shard.is_reported) {
                counts.join(w.comma)
            } else {
                w.unknown_state.to_owned()
            },
            page,
        }
    }

    fn command(&self, verb: &str) -> String {
        self.page
            .cli
            .command(&Invocation::new(verb, &[&self.row.name]))
    }
}

/// Returns what the page of a schedule offers. After a failure, a new run would leave the failed tick as it is.
fn actions(page: &Page, view: &View<'_>, zone: &TimeZone) -> Actions {
    let w = page.w;
    let call = |subcommand| Invocation::new(subcommand, &[view.name]);
    let offer = |label, verb: &str, invocation: Invocation| {
        Action::new(
            page,
            label,
            &[("do", verb), ("name", view.name)],
            &invocation,
        )
    };
    let mut all = Vec::new();
    if Repair::of(view.shards).runs() > 0 {
        all.push(offer(
            w.run_failed,
            "failed",
            call("run").with(["--failed"]),
        ));
    }
    all.push(offer(w.run_now, "run", call("run")));
    let ticks = past_ticks(w, view.worst, zone);
    if let Some(tick) = ticks
        .iter()
        .find(|tick| tick.is_chosen && !is_native(view.name))
    {
        all.push(offer(
            w.run_past_tick,
            "tick",
            call("run").with(["--tick", &tick.value.to_string()]),
        ));
    }
    all.push(if view.worst.evaluation.health == Health::Suspended {
        offer(w.resume, "resume", call("resume"))
    } else {
        offer(w.suspend, "suspend", call("suspend"))
    });
    Actions::new(page, all)
}

fn open_runs(w: &'static Words, app: &App, schedule: &Schedule, zone: &TimeZone) -> Vec<OpenRun> {
    let clock = |at: Timestamp| {
        let time = at.to_zoned(zone.clone()).strftime("%T");
        format!("{time} ({})", w.relative(at, app.read_at))
    };
    let due = times(schedule.runs.iter().map(|run| run.tick), zone);
    schedule
        .runs
        .iter()
        .zip(due)
        .map(|(run, due)| OpenRun {
            due,
            start: run.start.map_or_default(clock),
            attempt: run.attempt,
            pod: app.pod_of(run).to_owned(),
            deadline: run.deadline.map_or_else(|| "-".to_owned(), clock),
            by: started_by(run.trigger.as_ref().or(run.backfill.as_ref())),
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use cabloy_model::reports::history::History;

    use super::*;
    use crate::dashboard::pages::tests::{main_button, page};
    use crate::fixtures::zone;

    #[test]
    fn an_open_run_is_shown_with_start_pod_deadline_and_a_button() {
        let mut app = crate::fixtures::state(&serde_json::json!({}));
        app.schedules[1].runs[0].start = Some("2026-12-17T02:14:40Z".parse().unwrap());
        let html = |index: usize| {
            let past = PastRuns::new(page().w, &crate::fixtures::history(), "", &zone());
            let view = View::all(&app.schedules).nth(index).unwrap();
            SchedulePage::new(page(), &app, &view, past, &zone())
                .render()
                .unwrap()
        };
        for part in [
            "10:14:40 (20 s ago)",
            "shop-web-7d9c6-k2xq4",
            "10:20:00 (in 5 min)",
            "do=cancel",
        ] {
            assert!(html(1).contains(part), "{part}");
        }
        assert!(!html(0).contains("do=cancel"));
    }

    #[test]
    fn after_a_failure_the_main_action_repeats_it_and_the_error_stands_once() {
        let mut app = crate::fixtures::state(&serde_json::json!({}));
        let failed = app.schedules[0].results[0].clone();
        let range = serde_json::json!({"first": failed.tick, "last": failed.tick, "ticks": 1});
        app.schedules[0].failed_ticks.ranges = vec![serde_json::from_value(range).unwrap()];
        let html = |page: Page| {
            let history =
                crate::model::history::complete(&app, "nightly-report", Ok(History::default()));
            let past = PastRuns::new(page.w, &history, "", &zone());
            let view = View::all(&app.schedules).next().unwrap();
            SchedulePage::new(page, &app, &view, past, &zone())
                .render()
                .unwrap()
        };
        let shown = html(page());
        let main = main_button(&shown);
        assert!(main.ends_with("Repeat what failed"), "{main}");
        assert_eq!(shown.matches(&*failed.message).count(), 1, "{shown}");

        let read_only = html(Page {
            may_act: false,
            ..page()
        });
        assert!(
            read_only.contains("run nightly-report --failed") && !read_only.contains("/ask"),
            "{read_only}"
        );
    }
}
