//! Renders the tables and explanations of `cabloy status`. This module does no I/O.

use std::fmt::Write as _;

use cabloy_crds::resource::status::StartupStatus;
use cabloy_diagnosis::finding::{Finding, shown};
use cabloy_diagnosis::schedule_state::Health;
use cabloy_diagnosis::schedule_view::ScheduleView;
use cabloy_diagnosis::texts::{EN, fill};
use cabloy_model::finished_run::{FinishedRun, Verdict};
use cabloy_model::message::Suggestion;
use cabloy_model::problem::{ProblemKind, Source};
use cabloy_model::remedy::{Place, Remedy};
use cabloy_model::reports::agent_status::{MAX_RESULTS, ReceiverStatus, StartupState};
use cabloy_model::task_id::TaskId;
use jiff::Timestamp;
use jiff::tz::TimeZone;

use crate::cluster::ClusterArgs;
use crate::format::{self, in_zone, span, zoned};
use crate::model::app::{App, AppState, MoveBar};
use crate::model::schedule::{Past, Schedule};
use crate::next_command::next_command;
use crate::status_entries::{StatusEntry, Topic, status_entries};
use crate::terminal::{self, Styled, cells};

/// Returns the output of `cabloy status`. `command` returns another command for the same app.
pub fn status(app: &App, zone: &TimeZone, cluster: &ClusterArgs) -> Styled {
    let mut text = headline(app);
    if let Some(steps) = app.edit_steps(&EN) {
        let _ = writeln!(text, "{steps}");
    }
    for line in app.recent_switchovers(&EN) {
        let _ = writeln!(text, "{line}");
    }
    let entries = status_entries(app, &EN, zone, cluster);
    text.push(app_problems(&entries));
    if !app.schedules.is_empty() {
        text.push(schedules(&app.schedules, app.read_at));
    }
    if !app.startups.is_empty() {
        let mut rows = vec![cells(["STARTUP TASK", "RESULT"])];
        rows.extend(app.startups.iter().map(startup));
        text.push(paragraph(&rows));
    }
    if !app.receivers.is_empty() {
        let mut rows = vec![cells(["RECEIVER", "TYPE", "LAST DELIVERY"])];
        rows.extend(
            app.receivers
                .iter()
                .map(|status| receiver(status, app.read_at)),
        );
        text.push(paragraph(&rows));
    }
    let bars = app.move_bars();
    if !bars.is_empty() {
        let mut rows = vec![cells(["MOVE", "PROGRESS", "JOBS", "TIME LEFT"])];
        rows.extend(bars.iter().map(|bar| move_row(bar, app.read_at)));
        text.push(paragraph(&rows));
    }
    let mut below: Vec<_> = app
        .schedules
        .iter()
        .flat_map(|schedule| details(app, schedule, zone, cluster))
        .collect();
    below.extend(rows_of(&entries, Section::BelowTables));
    text.then(paragraph(&below))
        .then(paragraph(&rows_of(&entries, Section::End)))
}

/// Returns a table after an empty line, or nothing if it has no rows.
fn paragraph(rows: &[Vec<Styled>]) -> Styled {
    if rows.is_empty() {
        return Styled::default();
    }
    Styled::from("\n").then(Styled::table(rows))
}

/// Returns the entries that concern more than one schedule. They come before all tables, because they
/// often explain the states of the schedules.
fn app_problems(entries: &[StatusEntry]) -> Styled {
    let mut text = Styled::default();
    for entry in entries
        .iter()
        .filter(|entry| entry.topic == Topic::DetailsMissing)
    {
        let _ = writeln!(text, "{} {}", entry.title, entry.text);
    }
    for entry in entries
        .iter()
        .filter(|entry| entry.topic == Topic::NotReady)
    {
        let _ = writeln!(text, "{}", entry.text);
    }
    text.then(paragraph(&rows_of(entries, Section::AboveTables)))
}

/// Place of an entry in the output.
#[derive(Clone, Copy, PartialEq)]
enum Section {
    Headline,
    AboveTables,
    /// [`details`] explains it, with the runs of its schedule.
    Schedules,
    BelowTables,
    End,
}

fn section(topic: Topic) -> Section {
    match topic {
        Topic::NotReady | Topic::DetailsMissing => Section::Headline,
        Topic::Problem | Topic::PodFault => Section::AboveTables,
        Topic::Schedule => Section::Schedules,
        Topic::Detail => Section::BelowTables,
        Topic::Recent => Section::End,
    }
}

/// Returns a row for each entry of a section, and one for its command.
fn rows_of(entries: &[StatusEntry], wanted: Section) -> Vec<Vec<Styled>> {
    let entries: Vec<_> = entries
        .iter()
        .filter(|entry| section(entry.topic) == wanted)
        .collect();
    let mut rows = Vec::new();
    for (index, entry) in entries.iter().enumerate() {
        rows.push(cells([&entry.title, &entry.text]));
        rows.extend(entry.remedies.iter().map(|remedy| cells(["", remedy])));
        // Neighbours with the same command share it.
        let next = entries
            .get(index + 1)
            .and_then(|next| next.command.as_ref());
        if let Some(command) = entry
            .command
            .as_ref()
            .filter(|command| Some(*command) != next)
        {
            rows.push(cells(["", command]));
        }
    }
    rows
}

/// Returns the output of `cabloy status NAME`.
pub fn schedule(app: &App, schedule: &Schedule, zone: &TimeZone, cluster: &ClusterArgs) -> Styled {
    let name = &schedule.name;
    let now = app.read_at;
    let own = schedule.zone(zone);
    let mut text = headline(app)
        .then(app_problems(&status_entries(app, &EN, zone, cluster)))
        .then(schedules(std::slice::from_ref(schedule), now))
        .then("\n");
    for line in schedule
        .description
        .iter()
        .chain([&format!("Calls {}", schedule.target)])
    {
        let _ = writeln!(text, "{line}");
    }
    if !schedule.runs.is_empty() {
        let titles = ["OPEN RUN", "START", "ATTEMPT", "POD", "DEADLINE"];
        let mut rows = vec![cells(titles)];
        let clock = |at: Timestamp| at.to_zoned(own.clone()).strftime("%T").to_string();
        rows.extend(schedule.runs.iter().map(|run| {
            let start = run
                .start
                .map(|at| format!("{} ({} ago)", clock(at), span(at, now)));
            cells([
                run.trigger
                    .clone()
                    .unwrap_or_else(|| format::tick(run.tick, &own, zone)),
                start.unwrap_or_else(|| "-".to_owned()),
                run.attempt.to_string(),
                app.pod_of(run).to_owned(),
                run.deadline.map_or_else(
                    || "-".to_owned(),
                    |at| format!("{} (in {})", clock(at), span(now, at)),
                ),
            ])
        }));
        let times_in = fill(EN.times_in, &[&format::zone_name(&own)]);
        text.push(paragraph(&rows).then(times_in).then("\n"));
    }
    let mut lines: Vec<_> = details(app, schedule, zone, cluster)
        .into_iter()
        .filter_map(|row| row.last().map(ToString::to_string))
        .collect();
    let place = cluster.place(app);
    let task = name.clone();
    let history = Suggestion::new("past runs", Remedy::History { task: task.clone() });
    lines.push(match &app.summary_only {
        _ if schedule.is_open() && cabloy_model::task_id::is_native(name) => {
            "Only the end of its pod stops a native run.".to_owned()
        }
        _ if schedule.is_open() => Suggestion::new("cancel", Remedy::Cancel { task })
            .line(&place)
            .unwrap_or_default(),
        _ if app.leader_has_answered() => "No run is open.".to_owned(),
        why => format!(
            "Open runs are unknown: {}",
            why.as_deref().unwrap_or("no pod leads")
        ),
    });
    lines.extend(history.line(&place));
    text.then(format!("\n{}\n", lines.join("\n")))
}

fn schedules(schedules: &[Schedule], now: Timestamp) -> Styled {
    let last = format!("LAST {MAX_RESULTS}");
    let titles = ["SCHEDULE", "RUNS", "LAST", "RESULT", "NEXT", &last];
    let mut rows = vec![cells(titles)];
    rows.extend(ScheduleView::all(schedules).map(|view| row_of_shards(&view, now)));
    paragraph(&rows)
}

/// Returns one row for all shards of a schedule. It counts those that are ok, and shows the worst one.
fn row_of_shards(view: &ScheduleView<'_, Schedule>, now: Timestamp) -> Vec<Styled> {
    let mut cells = row(view.worst, now);
    if let Some((ok, all)) = view.count(Health::Ok) {
        cells[0] = view.name.into();
        let open = view.shards.iter().filter(|shard| shard.is_open()).count();
        cells[3] = match (view.worst.evaluation.health, open) {
            (Health::Ok, 0) => format!("{ok}/{ok} ok").into(),
            (Health::Ok, _) => format!("{ok}/{ok} ok, {open} open").into(),
            _ => Styled::from(format!("{ok}/{all} ok, ")).then(cells[3].clone()),
        };
    }
    cells
}

/// Returns the output of `cabloy status NAME` for a schedule with shards.
pub fn shards(app: &App, shards: &[Schedule], zone: &TimeZone, cluster: &ClusterArgs) -> Styled {
    let last = format!("LAST {MAX_RESULTS}");
    let titles = ["SHARD", "RUNS", "LAST", "RESULT", "NEXT", &last, "POD"];
    let mut rows = vec![cells(titles)];
    for shard in shards {
        let pod = shard.pod().unwrap_or("-").into();
        rows.push([row(shard, app.read_at), vec![pod]].concat());
    }
    let details: Vec<_> = shards
        .iter()
        .flat_map(|shard| details(app, shard, zone, cluster))
        .collect();
    headline(app)
        .then(app_problems(&status_entries(app, &EN, zone, cluster)))
        .then(paragraph(&rows))
        .then(paragraph(&details))
}

/// Returns the last delivery to a receiver. The problems of the app have its error.
fn receiver(receiver: &ReceiverStatus, now: Timestamp) -> Vec<Styled> {
    let last = receiver
        .delivered_at
        .map(|at| format!("{} ago", span(at, now)));
    let mut last = Styled::from(last.as_deref().unwrap_or("none yet"));
    if receiver.error.is_some() {
        last = last.then("; ").then(Styled::alarm("failed")).then(" since");
    }
    vec![
        receiver.name.as_str().into(),
        receiver.kind.as_str().into(),
        last,
    ]
}

fn move_row(bar: &MoveBar, now: Timestamp) -> Vec<Styled> {
    cells([
        bar.role.clone(),
        terminal::bar(bar.moved.unsigned_abs(), bar.all.unsigned_abs()),
        format!("{}/{}", bar.moved, bar.all),
        bar.end.map_or_else(|| "-".to_owned(), |end| span(now, end)),
    ])
}

pub fn app_state(app: &App) -> Styled {
    match app.state {
        AppState::Ok => EN.ok.to_lowercase().into(),
        AppState::Attention => Styled::alarm(EN.attention),
        AppState::NotReady => Styled::alarm(EN.not_ready),
    }
}

fn headline(app: &App) -> Styled {
    let state = app_state(app);
    let (ready, all) = app.ready_pods();
    let without_agent = match app.pods_without_agent {
        0 => String::new(),
        count => format!(", {count} without the agent"),
    };
    let leader = match &app.leader {
        None => "no leader".to_owned(),
        Some(leader) => {
            let since = leader
                .since
                .map(|since| span(since, app.read_at))
                .map(|since| format!(" for {since}"));
            format!("leader {}{}", leader.pod, since.unwrap_or_default())
        }
    };
    let context = app
        .context
        .as_ref()
        .map(|context| format!("context {context}, "));
    let rest = format!(
        "   {ready} of {all} pods ready{without_agent}   {leader}   ({}namespace {})\n",
        context.unwrap_or_default(),
        app.namespace
    );
    Styled::from(format!("{}   ", app.name))
        .then(state)
        .then(rest)
}

fn row(schedule: &Schedule, now: Timestamp) -> Vec<Styled> {
    let last = schedule.results.first();
    let health = schedule.evaluation.health;
    let evaluation = &schedule.evaluation;
    let result = match schedule.results.iter().find(|run| run.has_failed()) {
        Some(run)
            if matches!(
                evaluation.problem,
                Some(ProblemKind::TickFailed | ProblemKind::TickUnknown)
            ) =>
        {
            Styled::alarm(&health.words()).then(format!(" {}", run.reason))
        }
        _ if evaluation.needs_attention() => Styled::alarm(&health.words()),
        _ if health == Health::Suspended => health.words().to_uppercase().into(),
        _ => health.words().into(),
    };
    let running = if schedule.runs.is_empty() || health == Health::Running {
        ""
    } else {
        ", runs now"
    };
    let waiting = match schedule.waiting {
        0 => String::new(),
        ticks => format!(", {ticks} wait"),
    };
    let dash = || "-".to_owned();
    let zone = schedule.time_zone.as_ref().map(|zone| format!(" ({zone})"));
    let symbols: String = schedule.last_outcomes().into_iter().map(symbol).collect();
    vec![
        schedule.name.as_str().into(),
        format!("{}{}", schedule.when, zone.unwrap_or_default()).into(),
        last.map_or_else(dash, |last| format!("{} ago", span(last.at, now)))
            .into(),
        result.then(running).then(waiting),
        schedule
            .next
            .first()
            .map_or_else(dash, |next| format!("in {}", span(now, *next)))
            .into(),
        symbols.into(),
    ]
}

/// Returns the name that `cabloy run` accepts, and the state.
fn startup(task: &StartupStatus) -> Vec<Styled> {
    let word = EN.startup(task.state);
    let state = match task.state {
        StartupState::Failed => Styled::alarm(word),
        _ => word.to_lowercase().into(),
    };
    vec![TaskId::Startup(&task.name).to_string().into(), state]
}

/// Returns the output of `cabloy status startup/NAME`.
pub fn task(task: &StartupStatus, zone: &TimeZone, place: &Place) -> Styled {
    let mut row = startup(task);
    if !task.message.is_empty() {
        row.push(in_zone(&task.message, zone).into());
    }
    let mut message = task.message.clone();
    if task.state == StartupState::Failed {
        let task = TaskId::Startup(&task.name).to_string();
        message = message.suggesting(EN.to_read_log, Remedy::RunLog { task });
    }
    let mut text = Styled::table(&[row]);
    for command in message.commands(place) {
        let _ = writeln!(text, "{command}");
    }
    text
}

/// Returns one character for a run or a missed tick.
fn symbol(past: Past<'_>) -> char {
    match past.verdict() {
        Verdict::Missed => '!',
        Verdict::Done => '.',
        Verdict::Unknown => '?',
        Verdict::Failed => 'x',
        Verdict::Cancelled => '-',
    }
}

fn describe_failure(run: &FinishedRun, zone: &TimeZone) -> String {
    let attempts = match run.attempts {
        0 => String::new(),
        1 => ", 1 attempt".to_owned(),
        attempts => format!(", {attempts} attempts"),
    };
    let tick = zoned(run.tick, zone);
    let message = run.message.replace('\n', " ");
    let pod = run.pod.as_ref().map(|pod| format!(", pod {pod}"));
    format!(
        "{tick}{attempts}{}: {}: {message}",
        pod.unwrap_or_default(),
        run.reason
    )
}

/// Explains why a schedule is not ok, and what to do.
fn details(
    app: &App,
    schedule: &Schedule,
    zone: &TimeZone,
    cluster: &ClusterArgs,
) -> Vec<Vec<Styled>> {
    let name = &schedule.name;
    let own = schedule.zone(zone);
    let mut findings =
        shown(&app.diagnosis).filter(|finding| finding.kind().source() == Source::Schedule);
    let finding = findings.find(|finding| finding.task.as_ref() == Some(name));
    let evaluation = &schedule.evaluation;
    let place = cluster.place(app);
    let message = schedule.sentence(zone).replace('\n', " ");
    let failed = schedule.results.iter().find(|run| run.has_failed());
    let failure = failed.map_or_else(|| message.clone(), |run| describe_failure(run, &own));

    let mut lines = match finding.map(Finding::kind) {
        Some(ProblemKind::TickFailed | ProblemKind::TickUnknown) => vec![failure],
        Some(ProblemKind::SchedulePaused) => vec![failure, "paused after the failure".to_owned()],
        Some(ProblemKind::ScheduleDisabled) => vec![
            failure,
            "the app wants no further runs (410); edit the schedule to start it again".to_owned(),
        ],
        Some(ProblemKind::TicksNotRepeated) => Vec::from_iter(schedule.not_repeated(&EN, zone)),
        Some(_) => vec![message],
        // If it has a problem, `app_problems` has the cause.
        None => Vec::new(),
    };
    lines.extend(
        finding
            .iter()
            .flat_map(|finding| finding.message.commands(&place)),
    );
    if !evaluation.needs_attention() && !evaluation.message.is_empty() {
        lines.insert(0, schedule.sentence(zone));
    }
    lines.extend(schedule.suspended_by(&EN, zone));
    lines.extend(finding.and_then(|finding| next_command(app, finding, &place)));
    std::iter::once(name.clone())
        .chain(std::iter::repeat(String::new()))
        .zip(lines)
        .map(|(name, line)| cells([name, line]))
        .collect()
}

#[cfg(test)]
mod tests {
    use askama::Template as _;
    use serde_json::json;

    use super::*;
    use crate::dashboard::pages::{Filter, SchedulesPage, tests::page};
    use crate::fixtures::{self, golden, shop, state, zone};

    #[test]
    fn a_missed_run_has_its_symbol_and_the_command_that_runs_it() {
        let mut leader = fixtures::leader();
        let nightly = &mut leader.schedules[0];
        nightly.results.remove(0);
        nightly.missed_ticks = serde_json::from_value(json!([
            { "last": "2026-12-16T19:00:00Z", "ticks": 1, "done": 40, "failed": 1 },
            { "last": "2026-12-13T19:00:00Z", "ticks": 2, "done": 38, "failed": 1 },
        ]))
        .unwrap();
        let agents = [(leader.pod.clone(), leader)].into();
        let pods = fixtures::pods();
        let app =
            crate::model::app::build::app(&shop(&json!({})), Some(&pods), &agents, fixtures::now());
        golden(
            "missed.txt",
            &status(&app, &zone(), &ClusterArgs::default()),
        );
        assert_eq!(json!(app)["schedules"][0]["state"], "Missed");
    }

    #[test]
    fn the_status_says_which_schedule_failed_and_how_to_run_it_again() {
        let app = App {
            context: Some("prod".into()),
            ..state(&json!({ "cabloy.io/suspend": "cleanup" }))
        };
        golden(
            "status.txt",
            &status(&app, &zone(), &ClusterArgs::default()),
        );
    }

    #[test]
    fn the_summary_of_the_operator_is_shown_without_an_agent() {
        let app = App {
            summary_only: Some("you lack the right to get pods/proxy".into()),
            ..crate::model::app::build::app(
                &shop(&json!({})),
                Some(&fixtures::pods()),
                &std::collections::BTreeMap::new(),
                fixtures::now(),
            )
        };
        golden(
            "summary.txt",
            &status(&app, &zone(), &ClusterArgs::default()),
        );
    }

    #[test]
    fn an_app_that_no_operator_has_seen_is_not_ready() {
        let mut cluster = shop(&json!({}));
        cluster.status = None;
        let agents = std::collections::BTreeMap::new();
        let app = crate::model::app::build::app(&cluster, Some(&[]), &agents, fixtures::now());
        golden(
            "unseen.txt",
            &status(&app, &zone(), &ClusterArgs::default()),
        );
    }

    #[test]
    fn a_switchover_is_shown_with_its_pause_for_a_day() {
        let text = status(&crate::fixtures::moving(), &zone(), &ClusterArgs::default());
        let lines: Vec<_> = text
            .lines()
            .filter(|line| line.contains("switched"))
            .collect();
        assert_eq!(
            lines,
            ["Role auth switched from a to b in a pause of 93 ms, with 12 copied keys"]
        );
    }

    #[test]
    fn a_move_has_a_bar_and_the_time_left() {
        let text = status(&crate::fixtures::moving(), &zone(), &ClusterArgs::default());
        let expected = "\
MOVE    PROGRESS                     JOBS           TIME LEFT
queue   [#####---------------] 25%   50000/200000   12s
";
        assert!(text.contains(expected), "{text}");
    }

    #[test]
    fn shards_share_one_row_that_shows_the_worst_and_each_has_its_own_on_request() {
        let (_, app) = crate::fixtures::sharded(Some("Done"));
        let text = status(&app, &TimeZone::UTC, &ClusterArgs::default());
        let rows: Vec<_> = text
            .lines()
            .filter(|line| line.starts_with("cleanup"))
            .collect();
        assert!(
            rows[0].starts_with("cleanup ") && rows[0].contains("2/3 ok, FAILED ServerError"),
            "{text}"
        );
        assert!(
            rows[1].starts_with("cleanup.1of3") && rows[1].contains("pod pod-1"),
            "{text}"
        );
        assert_eq!(rows.len(), 2, "{text}");
        let text = shards(
            &app,
            &app.schedules,
            &TimeZone::UTC,
            &ClusterArgs::default(),
        );
        assert!(
            text.lines()
                .any(|line| line.starts_with("cleanup.2of3") && line.ends_with("pod-2")),
            "{text}"
        );
    }

    #[test]
    fn page_and_terminal_show_the_step_of_an_edit() {
        let app = crate::fixtures::moving();
        let html = SchedulesPage::new(page(), &app, &Filter::default(), false, &zone())
            .render()
            .unwrap();
        assert!(
            html.contains("[move]")
                && status(&app, &zone(), &ClusterArgs::default()).contains("rollout > [move]")
        );
    }

    #[test]
    fn native_schedules_are_listed_or_said_to_be_missing() {
        use crate::fixtures::{leader, now, shop};
        let mut report = leader()
            .schedules
            .into_iter()
            .find(|report| report.failed > 0)
            .unwrap();
        report.name = "app/shop.bill".into();
        report.timetable = Some(cabloy_model::reports::agent_status::NativeTimetable::Every(
            7_000,
        ));
        for (native, on_page, in_terminal) in [
            (
                Some(vec![report]),
                "every 7s",
                "run it again: cabloy run app/shop.bill --namespace shop --app shop\n",
            ),
            (None, "no suspension stops them", "NotWatched"),
        ] {
            let mut leader = leader();
            leader.native_schedules = native;
            let app = crate::model::app::build::app(
                &shop(&serde_json::json!({})),
                None,
                &[(leader.pod.clone(), leader)].into(),
                now(),
            );
            let html = SchedulesPage::new(page(), &app, &Filter::default(), false, &zone())
                .render()
                .unwrap();
            let text = status(&app, &zone(), &ClusterArgs::default());
            assert!(
                html.contains(on_page) && text.contains(in_terminal),
                "{text}"
            );
        }
    }

    #[test]
    fn a_run_whose_container_was_killed_is_named_before_the_tables() {
        let cause = "the app was killed by signal 9 [more: kubectl describe pod web-0]";
        let mut app = state(&json!({}));
        app.diagnosis.retain(|finding| finding.task.is_some());
        let run = &mut app.schedules[0].results[0];
        run.pod = Some("web-0".into());
        run.message = cause.into();
        run.terminated = true;
        let text = status(&app, &zone(), &ClusterArgs::default());
        let expected = format!("TickFailed   pod web-0, during nightly-report: {cause}");
        assert_eq!(text.lines().nth(2), Some(expected.as_str()), "{text}");
    }

    #[test]
    fn the_command_of_a_schedule_is_shown_as_the_user_wrote_it() {
        let command = "node export.js --since 2026-12-01T00:00:00Z --state NOT_FAILED";
        let mut app = state(&json!({}));
        app.schedules[0].target = command.into();
        let text = schedule(&app, &app.schedules[0], &zone(), &ClusterArgs::default());
        let printed = text.with_colours();
        assert!(printed.contains(&format!("Calls {command}\n")), "{printed}");
        assert!(printed.contains("\x1b[31mFAILED\x1b[0m ServerError"));
    }

    #[test]
    fn terminal_and_page_show_each_entry_with_its_command_and_its_link() {
        let mut app = state(&json!({}));
        let failure = json!({ "at": app.read_at, "message": "no ink" });
        let queue = json!({ "name": "a&b", "failed": 3, "failedLastHour": 3,
            "lastFailure": failure });
        app.queues_with_failures = vec![serde_json::from_value(queue).unwrap()];
        app.diagnosis.push(Finding {
            path: Some("queues.mails".into()),
            ..Finding::new(ProblemKind::JobsFailing, "too large")
        });
        app.pods[1].app_error = Some("it answers 503".into());
        let exit = json!({ "at": app.read_at, "pod": "", "message": "it was OOMKilled" });
        app.pods[0].last_exit = serde_json::from_value(exit).unwrap();

        let text = status(&app, &zone(), &ClusterArgs::default());
        let html = SchedulesPage::new(page(), &app, &Filter::default(), false, &zone())
            .render()
            .unwrap();
        for (cause, command, link) in [
            (
                "no ink",
                "cabloy queues 'a&b' --failed",
                "/failed?name=a%26b",
            ),
            ("too large", "cabloy queues mails", "/jobs?name=mails"),
            (
                "it answers 503",
                "kubectl describe pod shop-web-7d9c6-m8r1t",
                "/pods",
            ),
            (
                "it was OOMKilled",
                "kubectl describe pod shop-web-7d9c6-k2xq4",
                "/pods",
            ),
            (
                "ECONNREFUSED",
                "cabloy run nightly-report",
                "/schedules/nightly-report",
            ),
        ] {
            let mut lines = text.lines().skip_while(|line| !line.contains(cause));
            assert!(lines.nth(1).unwrap().contains(command), "{cause}: {text}");
            let line = html.lines().find(|line| line.contains(cause)).unwrap();
            assert!(line.contains(&format!("href=\"{link}\"")), "{line}");
        }
    }

    #[test]
    fn the_headline_counts_no_terminating_pod() {
        let agents = std::collections::BTreeMap::new();
        let pods = fixtures::pods();
        let resource = shop(&json!({}));
        let mut app =
            crate::model::app::build::app(&resource, Some(&pods), &agents, fixtures::now());
        assert!(headline(&app).contains("  1 of 2 pods ready  "));
        app.pods[0].draining = true;
        assert!(headline(&app).contains("  0 of 1 pods ready  "));
    }

    #[test]
    fn the_headline_counts_the_pods_that_serve_without_the_agent() {
        let mut resource = shop(&json!({}));
        let workloads = json!([{ "kind": "Deployment", "name": "web", "state": "Applied",
            "readyWithoutAgent": 2 }]);
        resource.status.as_mut().unwrap().workloads = serde_json::from_value(workloads).unwrap();
        let agents = std::collections::BTreeMap::new();
        let unready = &fixtures::pods()[1..];
        let app = crate::model::app::build::app(&resource, Some(unready), &agents, fixtures::now());
        let line = headline(&app);
        assert!(
            line.contains("  2 of 3 pods ready, 2 without the agent  "),
            "{line}"
        );
    }
}
