//! Pages of the dashboard. This module does no I/O.

mod schedule;
mod summary;

use std::collections::BTreeSet;

use askama::Template;
use cabloy_crds::resource::status::StartupStatus;
use cabloy_diagnosis::finding::shown;
use cabloy_diagnosis::schedule_state::Health;
use cabloy_diagnosis::schedule_view::ScheduleView;
use cabloy_diagnosis::texts::fill;
use cabloy_model::problem::ProblemKind;
use cabloy_model::remedy::Place;
use cabloy_model::reports::agent_status::{MAX_RESULTS, ReceiverStatus, StartupState};
use cabloy_model::reports::history::History;
use cabloy_model::task_id::TaskId;
use jiff::Timestamp;
use jiff::tz::TimeZone;

pub use self::schedule::SchedulePage;
pub use self::summary::outage;
use self::summary::{Summary, app_state, summary};
use super::language::Words;
use super::layout::Page;
use super::widgets::{Choice, result_style, run_link, times};
use crate::format::zoned;
use crate::model::app::{App, AppState, MoveBar};
use crate::model::schedule::{Past, Schedule};

type View<'a> = ScheduleView<'a, Schedule>;

/// Number of schedules from which on the page has a filter.
const MANY_SCHEDULES: usize = 6;

/// Schedules that the user wants to see.
#[derive(Default)]
pub struct Filter<'a> {
    /// Text in their name or description.
    pub text: &'a str,
    /// Key of a [`Choice`] of states.
    pub state: &'a str,
}

#[derive(Template)]
#[template(path = "schedules.html")]
pub struct SchedulesPage {
    page: Page,
    summary: Summary,
    /// Moves of jobs, each with its text.
    moves: Vec<(MoveBar, String)>,
    edit_steps: Option<&'static str>,
    switchovers: Vec<String>,
    rows: Vec<Row>,
    /// Text of the filter. `None`: the app has few schedules.
    filter: Option<String>,
    states: Vec<Choice>,
    /// Key of the chosen state.
    state: &'static str,
    has_schedules: bool,
    /// Whether the filter leaves out all schedules.
    no_match: bool,
    all_suspended: bool,
    startups: Vec<Task>,
    /// Receivers of messages, each with its last delivery.
    receivers: Vec<(ReceiverStatus, String)>,
}

/// Schedule in one line.
struct Row {
    name: String,
    description: Option<String>,
    /// Whether the filter leaves it out.
    is_hidden: bool,
    /// Schedule in words.
    when: String,
    /// Cron expression.
    cron: Option<String>,
    last: Outcome,
    next: Option<String>,
    /// Time of the next run, if it is not soon.
    next_at: Option<String>,
    /// Classes of ten marks for the last runs, oldest first.
    marks: Vec<&'static str>,
    series: String,
}

struct Outcome {
    class: &'static str,
    text: &'static str,
    detail: String,
}

struct Task {
    name: String,
    class: &'static str,
    state: &'static str,
    /// Time and release of its last run.
    detail: String,
    /// Page of that run.
    link: Option<String>,
    is_finished: bool,
    message: String,
    can_repeat: bool,
}

/// Page with pods and Redis servers.
#[derive(Template)]
#[template(path = "pods.html")]
pub struct PodsPage {
    pub page: Page,
    pub app: App,
    /// Whether pods of several revisions exist.
    pub is_rolling: bool,
    pub is_laptop: bool,
}

/// Page that says what a request will do.
#[derive(Template)]
#[template(path = "ask.html")]
pub struct ConfirmationPage {
    pub page: Page,
    pub explanation: &'static str,
    /// Number of the things that the request affects, and lines that name them.
    pub affected: Option<String>,
    /// What the user should know first, such as that a run is open.
    pub remarks: Vec<String>,
    pub verb: &'static str,
    /// Whether the user may say why.
    pub takes_reason: bool,
    /// Time zone of the ticks.
    pub zone: String,
    pub fields: Vec<(&'static str, String)>,
    pub ticks: Vec<Tick>,
    pub command: Option<String>,
    pub back: String,
    pub is_laptop: bool,
}

/// Past tick that can run again.
pub struct Tick {
    pub value: Timestamp,
    /// Whether it is the one that the user most likely means: the newest that failed or was missed.
    pub is_chosen: bool,
    pub text: String,
    pub class: &'static str,
    pub result: &'static str,
}

#[derive(Template)]
#[template(path = "apps.html")]
pub struct AppsPage {
    page: Page,
    apps: Vec<AppRow>,
}

/// App in one line.
struct AppRow {
    key: String,
    namespace: String,
    name: String,
    class: &'static str,
    state: &'static str,
    message: String,
}

/// Page with an error.
#[derive(Template)]
#[template(path = "message.html")]
pub struct MessagePage {
    pub page: Page,
    pub message: String,
    /// List from which the user has most likely come.
    pub back: String,
}

impl AppsPage {
    pub fn new(page: Page, zone: &TimeZone, apps: Vec<App>, key: impl Fn(&App) -> String) -> Self {
        let w = page.w;
        let row = |app: App| {
            let (class, state) = app_state(w, &app);
            AppRow {
                key: key(&app),
                class,
                state,
                message: match shown(&app.diagnosis).next() {
                    Some(finding) => w.advised(
                        &finding.reason,
                        &app.sentence(finding, &finding.text(w), zone),
                    ),
                    None if app.state == AppState::NotReady => app.message.clone(),
                    None => String::new(),
                },
                name: app.name,
                namespace: app.namespace,
            }
        };
        Self {
            apps: apps.into_iter().map(row).collect(),
            page,
        }
    }
}

impl SchedulesPage {
    pub fn new(
        page: Page,
        app: &App,
        filter: &Filter<'_>,
        is_laptop: bool,
        zone: &TimeZone,
    ) -> Self {
        let w = page.w;
        let wanted = filter.text.trim().to_lowercase();
        let mut schedules: Vec<_> = View::all(&app.schedules).collect();
        let has_many = schedules.len() >= MANY_SCHEDULES;
        let states = states(w, &schedules, filter.state);
        let state = states
            .iter()
            .find(|choice| choice.is_current)
            .map_or("", |choice| choice.key);
        schedules.retain(|view| has_state(view, state));
        schedules.sort_by_key(|view| !view.worst.evaluation.needs_attention());
        let has_text = |schedule: &Schedule| {
            schedule
                .description
                .iter()
                .chain([&schedule.name])
                .any(|text| text.to_lowercase().contains(&wanted))
        };
        let rows: Vec<_> = schedules
            .iter()
            .map(|view| Row {
                is_hidden: !has_text(view.worst),
                ..row(w, view, app.read_at, zone)
            })
            .collect();
        let with_delivery = |receiver: &ReceiverStatus| {
            let last = receiver.delivered_at.map(|at| w.relative(at, app.read_at));
            (
                receiver.clone(),
                last.unwrap_or_else(|| w.none_yet.to_owned()),
            )
        };
        let with_text = |bar: MoveBar| {
            let text = w.jobs_moved(&bar, app.read_at);
            (bar, text)
        };
        Self {
            edit_steps: app.edit_steps(w),
            switchovers: app.recent_switchovers(w),
            moves: app.move_bars().into_iter().map(with_text).collect(),
            summary: summary(&page, app, is_laptop, zone),
            no_match: rows.iter().all(|row| row.is_hidden),
            rows,
            filter: has_many.then(|| filter.text.to_owned()),
            states,
            state,
            has_schedules: !app.schedules.is_empty(),
            all_suspended: app
                .schedules
                .iter()
                .all(|schedule| schedule.evaluation.health == Health::Suspended),
            startups: app
                .startups
                .iter()
                .map(|startup| task(w, startup, zone))
                .collect(),
            receivers: app.receivers.iter().map(with_delivery).collect(),
            // The summary has it among the other problems.
            page: Page {
                outage: None,
                ..page
            },
        }
    }

    /// Returns the names of the startup tasks whose last run belongs into their row, as `startup/<name>`.
    pub fn finished_tasks(&self) -> Vec<String> {
        self.startups
            .iter()
            .filter(|task| task.is_finished)
            .map(|task| TaskId::Startup(&task.name).to_string())
            .collect()
    }

    /// Adds the time, the release and the link of the newest run to the row of such a task.
    pub fn add_last_run(&mut self, app: &App, name: &str, history: &History) {
        let w = self.page.w;
        let task = self
            .startups
            .iter_mut()
            .find(|task| task.name == TaskId::parse(name).name());
        let (Some(task), Some(run)) = (task, history.rows.iter().max_by_key(|run| run.end)) else {
            return;
        };
        let mut parts = vec![w.relative(run.end, app.read_at)];
        let release = run.pod.as_deref().and_then(|pod| app.release_of(pod));
        parts.extend(release.map(|deploy| deploy.to.clone()));
        task.detail = parts.join(w.comma);
        task.link = Some(run_link(&self.page.base, name, run.end));
    }
}

/// Returns the past ticks of a schedule, newest first. Manual runs have none.
pub fn past_ticks(w: &'static Words, schedule: &Schedule, zone: &TimeZone) -> Vec<Tick> {
    let past = schedule.past().into_iter();
    let ticks = past.filter(|past| !matches!(past, Past::Run(run) if run.is_manual()));
    let texts = times(ticks.clone().map(Past::tick), zone);
    let is_bad = |past: &Past<'_>| match past {
        Past::Run(run) => run.has_failed(),
        Past::Missed(_) => true,
    };
    let chosen = ticks
        .clone()
        .find(is_bad)
        .or_else(|| ticks.clone().next())
        .map(Past::tick);
    let tick = |(past, text): (Past<'_>, String)| {
        let (class, result, _) = result_style(w, past.verdict());
        Tick {
            value: past.tick(),
            is_chosen: chosen == Some(past.tick()),
            text,
            class,
            result,
        }
    };
    ticks.zip(texts).map(tick).collect()
}

/// Returns the class and the word for the state of a schedule.
fn state(w: &'static Words, health: Health) -> (&'static str, &'static str) {
    let class = match health {
        Health::Ok => "done",
        Health::Unknown | Health::Suspended => "warn",
        Health::Running | Health::Cancelled | Health::NotRunYet | Health::Ended => "none",
        _ => "failed",
    };
    (class, w.health(health))
}

/// Returns the state of a schedule that needs attention, with its cause. Otherwise it counts the failed ticks.
fn why(w: &'static Words, schedule: &Schedule, local: &TimeZone, place: &Place) -> String {
    if !schedule.evaluation.needs_attention() {
        return schedule.not_repeated(w, local).unwrap_or_default();
    }
    let (_, state) = state(w, schedule.evaluation.health);
    let cause = cause(w, schedule, local, place).map(|cause| format!("{}{cause}", w.colon));
    format!("{state}{}", cause.unwrap_or_default())
}

/// Explains why a schedule needs attention, or why its run is retried.
fn cause(w: &Words, schedule: &Schedule, local: &TimeZone, place: &Place) -> Option<String> {
    let evaluation = &schedule.evaluation;
    let message = if let Some(failed) = schedule.failed_run() {
        w.explain(&failed.reason, &failed.message)
    } else {
        [
            vec![schedule.sentence(local)],
            evaluation.message.commands(place),
        ]
        .concat()
        .join("\n")
    };
    Some(w.advised(evaluation.problem.map_or("", ProblemKind::as_str), &message))
        .filter(|text| !text.is_empty())
}

/// Returns the age of the run that decides the state. A later one that was cancelled follows it.
fn last_times(w: &Words, schedule: &Schedule, now: Timestamp) -> Vec<String> {
    let Some(newest) = schedule.results.first() else {
        return Vec::new();
    };
    let age = w.relative(newest.at, now);
    match schedule.results.iter().find(|run| !run.is_cancelled()) {
        Some(earlier) if newest.is_cancelled() => vec![
            w.relative(earlier.at, now),
            format!("{}{} {age}", w.then, w.cancelled.to_lowercase()),
        ],
        _ => vec![age],
    }
}

fn row(w: &'static Words, view: &View<'_>, now: Timestamp, zone: &TimeZone) -> Row {
    let schedule = view.worst;
    let (class, text) = state(w, schedule.evaluation.health);
    let mut details = last_times(w, schedule, now);
    let shards = view.count(Health::Ok);
    details.extend(shards.map(|(ok, all)| fill(w.shards_ok, &[&ok, &all])));
    if view.shards.iter().any(|shard| !shard.runs.is_empty()) {
        details.push(w.now_running.to_owned());
    }
    if shards.is_none()
        && let Some(pod) = schedule.pod()
    {
        details.push(pod.to_owned());
    }
    details.extend(schedule.suspended_by(w, zone));
    if schedule.waiting > 0 {
        details.push(fill(w.ticks_wait, &[&schedule.waiting]));
    }
    let when = match &schedule.time_zone {
        Some(zone) => format!("{} ({zone})", w.cron(schedule)),
        None => w.when(schedule),
    };
    let marks = schedule.last_outcomes().into_iter();
    let results: Vec<_> = marks.map(|past| result_style(w, past.verdict())).collect();
    let runs: Vec<_> = results
        .chunk_by(|one, other| one == other)
        .map(|runs| (runs.len(), runs[0].1))
        .collect();
    let next = schedule.next.first();
    Row {
        name: view.name.to_owned(),
        description: schedule.description.clone(),
        is_hidden: false,
        when,
        cron: schedule.time_zone.as_ref().map(|_| schedule.when.clone()),
        last: Outcome {
            class,
            text,
            detail: details.join(w.comma),
        },
        next: next.map(|next| w.relative(*next, now)),
        next_at: next
            .filter(|next| next.duration_since(now).as_hours() >= 1)
            .map(|next| zoned(*next, &schedule.zone(zone))),
        marks: std::iter::repeat_n("", MAX_RESULTS.saturating_sub(results.len()))
            .chain(results.iter().map(|(class, ..)| *class))
            .collect(),
        series: if runs.is_empty() {
            w.never.to_owned()
        } else {
            w.series(&runs)
        },
    }
}

/// Returns the links that filter by state. The usual ones are always there, so that they keep their place.
fn states(w: &'static Words, views: &[View<'_>], chosen: &str) -> Vec<Choice> {
    let usual = [
        ("", w.all),
        ("attention", w.attention),
        ("Running", w.running),
        ("Ok", w.ok),
    ];
    let others: BTreeSet<_> = views
        .iter()
        .map(|view| view.worst.evaluation.health)
        .chain(Health::named(chosen))
        .filter(|health| ![Health::Running, Health::Ok].contains(health))
        .collect();
    let others = others
        .into_iter()
        .map(|health| (health.as_str(), state(w, health).1));
    let mut choices: Vec<_> = usual
        .into_iter()
        .chain(others)
        .map(|(key, name)| Choice {
            key,
            name,
            count: views.iter().filter(|view| has_state(view, key)).count(),
            is_current: key == chosen,
        })
        .collect();
    if !choices.iter().any(|choice| choice.is_current) {
        choices[0].is_current = true;
    }
    choices
}

fn has_state(view: &View<'_>, key: &str) -> bool {
    let schedule = view.worst;
    match key {
        "" => true,
        "attention" => schedule.evaluation.needs_attention(),
        "Running" => view.shards.iter().any(Schedule::is_open),
        _ => schedule.evaluation.health.as_str() == key,
    }
}

fn task(w: &'static Words, task: &StartupStatus, zone: &TimeZone) -> Task {
    let class = match task.state {
        StartupState::Pending | StartupState::Running => "none",
        StartupState::Done => "done",
        StartupState::Failed => "failed",
    };
    Task {
        name: task.name.clone(),
        class,
        state: w.startup(task.state),
        detail: String::new(),
        link: None,
        is_finished: matches!(task.state, StartupState::Done | StartupState::Failed),
        message: crate::format::in_zone(&task.message, zone),
        // A task that runs once per pod has no revision.
        can_repeat: task
            .revision
            .as_deref()
            .is_some_and(|revision| !revision.is_empty()),
    }
}

#[cfg(test)]
pub mod tests {
    use super::*;
    use crate::fixtures::zone;

    /// Returns the HTML of the main button, up to the end of its label.
    pub fn main_button(html: &str) -> &str {
        let (_, rest) = html.split_once("button first").unwrap();
        rest.split_once("</a>").unwrap().0
    }

    #[test]
    fn all_times_of_a_column_have_seconds_or_none() {
        let texts = |given: [&str; 2]| {
            let given = given.map(|time| time.parse().unwrap());
            times(given.into_iter(), &zone())
        };
        assert_eq!(
            texts(["2026-12-16T19:00:00Z", "2026-12-17T02:14:00Z"]),
            ["2026-12-17 03:00", "2026-12-17 10:14"]
        );
        assert_eq!(
            texts(["2026-12-16T19:00:00Z", "2026-12-17T02:14:30Z"]),
            ["2026-12-17 03:00:00", "2026-12-17 10:14:30"]
        );
    }

    #[test]
    fn a_cancelled_run_does_not_lend_its_time_to_the_state() {
        let mut schedule = crate::fixtures::state(&serde_json::json!({}))
            .schedules
            .remove(1);
        let mut cancelled = schedule.results[0].clone();
        cancelled.verdict = cabloy_model::finished_run::Verdict::Cancelled;
        cancelled.at += jiff::SignedDuration::from_secs(20);
        let now = cancelled.at + jiff::SignedDuration::from_secs(2);
        schedule.results.insert(0, cancelled);
        let times = |schedule: &Schedule| last_times(page().w, schedule, now);
        assert_eq!(times(&schedule), ["22 s ago", "then cancelled 2 s ago"]);
        schedule.results.truncate(1);
        assert_eq!(times(&schedule), ["2 s ago"]);
    }

    #[test]
    fn a_move_has_a_bar_and_the_time_left() {
        let page = SchedulesPage::new(
            page(),
            &crate::fixtures::moving(),
            &Filter::default(),
            false,
            &zone(),
        );
        let html = page.render().unwrap();
        assert!(
            html.contains(r#"<progress value="50000" max="200000""#),
            "{html}"
        );
        assert!(
            html.contains("auth switched from a to b in a pause of 93 ms"),
            "{html}"
        );
        assert!(
            html.contains("50000 of 200000 jobs moved, done in 12 s"),
            "{html}"
        );
    }

    pub fn page() -> Page {
        Page {
            w: Words::by_key("en").unwrap(),
            title: String::new(),
            base: String::new(),
            cli: crate::cluster::ClusterArgs::default(),
            name: String::new(),
            place: Vec::new(),
            language_link: String::new(),
            tabs: Vec::new(),
            every: None,
            may_act: true,
            is_shared: false,
            root: String::new(),
            receipt: None,
            outage: None,
            updated: None,
            error: None,
        }
    }

    #[test]
    fn schedules_that_need_attention_come_first_and_filters_choose_by_state_and_text() {
        let mut app = crate::fixtures::state(&serde_json::json!({}));
        app.schedules.reverse();
        app.schedules[0].description = Some("Deletes old Carts".to_owned());
        for (state, text, names) in [
            ("", "", &["nightly-report", "cleanup", "restock"][..]),
            ("unheard-of", "carts", &["cleanup"]),
            ("attention", "", &["nightly-report"]),
            ("Running", "", &["restock"]),
            ("Ok", "stock", &["restock"]),
            ("Paused", "", &[]),
        ] {
            let page = SchedulesPage::new(page(), &app, &Filter { text, state }, false, &zone());
            let shown = page.rows.iter().filter(|row| !row.is_hidden);
            assert_eq!(
                shown.map(|row| &row.name).collect::<Vec<_>>(),
                names,
                "{state} {text}"
            );
            assert!(!page.render().unwrap().contains("has no schedules"));
        }
    }

    #[test]
    fn the_row_of_a_migration_has_its_time_and_the_link_to_its_run() {
        let app = crate::fixtures::state(&serde_json::json!({}));
        let mut page = SchedulesPage::new(page(), &app, &Filter::default(), false, &zone());
        assert_eq!(page.finished_tasks(), ["startup/migrate"]);
        page.add_last_run(&app, "startup/migrate", &crate::fixtures::history());
        assert!(page.startups[0].detail.contains(" ago"));
        assert!(
            page.render()
                .unwrap()
                .contains("/runs/startup/migrate?end=")
        );
    }

    #[test]
    fn the_page_of_redis_shows_the_load_and_the_edit_or_why_they_are_unknown() {
        let html = |app| {
            let page = PodsPage {
                page: page(),
                app,
                is_rolling: false,
                is_laptop: false,
            };
            page.render().unwrap()
        };
        let shown = html(crate::fixtures::loaded());
        for part in [
            "1.7 GB / 2.0 GB",
            "queue 75%",
            "scripts 65%",
            "<code>redis: {roles",
            "connection refused",
        ] {
            assert!(shown.contains(part), "{part}");
        }
        let unknown = html(crate::fixtures::state(&serde_json::json!({})));
        assert!(
            unknown.contains("has not reported it yet") && !unknown.contains("Eviction policy")
        );
    }

    #[test]
    fn a_schedule_with_shards_counts_once_with_its_worst_state() {
        let (_, app) = crate::fixtures::sharded(Some("Done"));
        let list = SchedulesPage::new(page(), &app, &Filter::default(), false, &zone());
        let rows: Vec<_> = list
            .rows
            .iter()
            .map(|row| (&*row.name, row.last.class))
            .collect();
        assert_eq!(rows, [("cleanup", "failed")]);
        assert!(
            list.summary.text.contains("1 of 1"),
            "{}",
            list.summary.text
        );
    }
}
