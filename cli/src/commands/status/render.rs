//! Renders the tables and explanations of `cabloy status`. This module does no I/O.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use cabloy_crds::agent_status::{FinishedRun, MAX_RESULTS, ReceiverStatus, StartupState, Verdict};
use cabloy_crds::diagnosis::{Finding, log_arguments, shown};
use cabloy_crds::problem::{ProblemKind, Source};
use cabloy_crds::resource::StartupStatus;
use cabloy_crds::schedule_state::Health;
use cabloy_crds::schedule_view::ScheduleView;
use cabloy_crds::task_id::TaskId;
use cabloy_crds::texts::{EN, fill};
use jiff::Timestamp;
use jiff::tz::TimeZone;

use crate::cluster::ClusterArgs;
use crate::format::{self, span, zoned};
use crate::model::app::{App, AppState, MoveBar};
use crate::model::own_times::OwnTimes;
use crate::model::queue_cells;
use crate::model::schedule::{Past, Schedule};
use crate::next_command::{next_command, text_of, with_context};
use crate::terminal::{self, Styled, cells, quoted};

/// Returns the output of `cabloy status`. `command` returns another command for the same app.
pub fn status(app: &App, zone: &TimeZone, cluster: &ClusterArgs) -> Styled {
    let mut text = headline(app);
    if let Some(steps) = app.edit_steps(&EN) {
        let _ = writeln!(text, "{steps}");
    }
    for line in app.recent_switchovers(&EN) {
        let _ = writeln!(text, "{line}");
    }
    if let Some(why) = &app.summary_only {
        let _ = writeln!(text, "Details are missing: {why}");
    }
    text.push(app_problems(app, zone, cluster));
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
    text.push(paragraph(&app_details(app, zone, cluster)));
    let recent: Vec<_> = last_hour(app, cluster).iter().map(cells).collect();
    text.then(paragraph(&recent))
}

/// Returns a table after an empty line, or nothing if it has no rows.
fn paragraph(rows: &[Vec<Styled>]) -> Styled {
    if rows.is_empty() {
        return Styled::default();
    }
    Styled::from("\n").then(Styled::table(rows))
}

/// Returns the exits of pods and the failures of jobs. They are no problems, but they often explain a complaint.
fn last_hour(app: &App, cluster: &ClusterArgs) -> Vec<Vec<String>> {
    let mut rows = Vec::new();
    for exit in app.pods.iter().flat_map(|pod| &pod.last_exit) {
        let text = format!("{} ago: {}", span(exit.at, app.read_at), exit.message);
        rows.push(vec![exit.pod.clone(), text]);
    }
    for queue in &app.queues_with_failures {
        let Some(failure) = &queue.last_failure else {
            continue;
        };
        let count = fill(
            EN.failed_in_hour,
            &[&queue_cells::failed(queue), &span(failure.at, app.read_at)],
        );
        rows.push(vec![
            queue.name.clone(),
            format!("{count}: {}", EN.job_error(failure)),
        ]);
        if queue.failed > 0 {
            let list = cluster.command(&format!("queues {} --failed", quoted(&queue.name)));
            rows.push(vec![String::new(), format!("list them: {list}")]);
        }
    }
    rows
}

/// Returns the problems that concern more than one schedule. They come before all tables, because they often explain
/// those of the schedules.
fn app_problems(app: &App, zone: &TimeZone, cluster: &ClusterArgs) -> Styled {
    let mut text = Styled::default();
    let mut findings = app.problems.iter().chain(&app.diagnosis);
    let is_explained = findings
        .any(|finding| !finding.message.is_empty() && app.message.contains(&finding.message));
    if app.state == AppState::NotReady && !is_explained {
        let _ = writeln!(text, "{}", app.message);
    }
    let mut rows = Vec::new();
    // One end can interrupt many runs. The rows below the tables have them all.
    let mut named_pods = BTreeSet::new();
    for finding in shown(&app.diagnosis) {
        if let Some(fault) = app.fault_of(finding) {
            if named_pods.insert(Some(fault.pod.clone())) {
                let (reason, line) = app.problem_line(finding, &EN);
                rows.push(vec![reason.to_owned(), line]);
                rows.push(vec![
                    String::new(),
                    format!(
                        "{}: {}",
                        fault.purpose,
                        with_context(&fault.command, cluster)
                    ),
                ]);
            }
            continue;
        }
        let line = if is_of_app(app, finding) {
            OwnTimes::of_finding(app, finding).convert(&text_of(finding, cluster), zone)
        } else if let Some(fault) = as_pod_fault(app, finding)
            && named_pods.insert(fault.pod.clone())
        {
            text_of(&fault, cluster)
        } else {
            continue;
        };
        rows.push(vec![finding.reason.clone(), line]);
        rows.extend(
            next_command(app, finding, cluster).map(|command| vec![String::new(), command]),
        );
    }
    let rows: Vec<_> = rows.iter().map(cells).collect();
    text.then(paragraph(&rows))
}

/// Describes a failed run as a fault of its pod, if Kubernetes knows that its app has ended.
fn as_pod_fault(app: &App, finding: &Finding) -> Option<Finding> {
    let kind = finding.kind();
    if !matches!(
        kind,
        ProblemKind::TickFailed | ProblemKind::TickUnknown | ProblemKind::SchedulePaused
    ) {
        return None;
    }
    let name = finding.task.as_ref()?;
    let schedule = app.schedule(name).ok()?;
    let run = schedule.results.iter().find(|run| run.has_failed())?;
    if !run.terminated {
        return None;
    }
    let pod = run.pod.as_ref()?;
    // The run's own message also has a command and the symptom. The rows below the tables show it.
    let mut exits = app.pods.iter().flat_map(|known| &known.last_exit);
    let exit = exits.find(|exit| exit.pod == *pod && run.message.starts_with(&exit.message));
    let cause = exit
        .map_or(&run.message, |exit| &exit.message)
        .replace('\n', " ");
    Some(Finding {
        pod: Some(pod.clone()),
        ..Finding::new(kind, format!("pod {pod}, during {name}: {cause}"))
    })
}

fn is_of_app(app: &App, finding: &Finding) -> bool {
    let task = finding.task.as_ref();
    finding.kind().source() != Source::Schedule
        || task.is_none_or(|task| app.schedule(task).is_err())
}

/// Returns the rows below the tables, which explain the states of schedules and pods.
fn app_details(app: &App, zone: &TimeZone, cluster: &ClusterArgs) -> Vec<Vec<Styled>> {
    let mut details: Vec<_> = app
        .schedules
        .iter()
        .flat_map(|schedule| details(app, schedule, zone, cluster))
        .collect();
    details.extend(app.removed_runs.iter().map(|run| {
        let tick = zoned(run.result.tick, zone);
        let result = match run.result.verdict {
            Verdict::Done => "ok".to_owned(),
            Verdict::Cancelled => "cancelled".to_owned(),
            _ => format!("FAILED {}: {}", run.result.reason, run.result.message),
        };
        let text = format!("{tick}, renamed or removed during the run: {result}");
        cells([run.schedule.clone(), text.replace('\n', " ")])
    }));
    let is_new = |text: &str| {
        app.diagnosis
            .iter()
            .all(|finding| !finding.message.contains(text))
    };
    for pod in app.pods.iter().filter(|pod| !pod.draining) {
        if let Some(error) = pod.app_error.as_ref().filter(|error| is_new(error)) {
            details.push(cells([
                pod.name.clone(),
                format!("the app is unhealthy: {error}"),
            ]));
        }
        // The problems of the app include those of ready pods.
        if !pod.ready {
            for problem in pod.problems.iter().filter(|problem| is_new(problem)) {
                let mut findings = app.diagnosis.iter();
                let is_quoted = pod
                    .fault
                    .as_ref()
                    .is_some_and(|fault| fault.to_string() == *problem)
                    && findings.any(|finding| finding.pod.as_ref() == Some(&pod.name));
                if !is_quoted {
                    details.push(cells([&pod.name, &pod.own_times.convert(problem, zone)]));
                }
            }
        }
    }
    details
}

/// Returns the output of `cabloy status NAME`.
pub fn schedule(app: &App, schedule: &Schedule, zone: &TimeZone, cluster: &ClusterArgs) -> Styled {
    let name = &schedule.name;
    let now = app.read_at;
    let own = schedule.zone(zone);
    let mut text = headline(app)
        .then(app_problems(app, zone, cluster))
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
    lines.push(match &app.summary_only {
        _ if schedule.is_open() && cabloy_crds::task_id::is_native(name) => {
            "Only the end of its pod stops a native run.".to_owned()
        }
        _ if schedule.is_open() => {
            format!("cancel: {} {}", cluster.command("cancel"), quoted(name))
        }
        _ if app.leader_has_answered() => "No run is open.".to_owned(),
        why => format!(
            "Open runs are unknown: {}",
            why.as_deref().unwrap_or("no pod leads")
        ),
    });
    lines.push(format!(
        "past runs: {} {}",
        cluster.command("history"),
        quoted(name)
    ));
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
        .then(app_problems(app, zone, cluster))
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
    let ready = app.pods.iter().filter(|pod| pod.ready).count();
    let leader = match &app.leader {
        None => "no leader".to_owned(),
        Some(leader) => {
            let since = leader.since.map(|since| span(since, app.read_at));
            let since = since.map(|since| format!(" for {since}"));
            format!("leader {}{}", leader.pod, since.unwrap_or_default())
        }
    };
    let context = app.context.as_ref();
    let context = context.map(|context| format!("context {context}, "));
    let rest = format!(
        "   {ready} of {} pods ready   {leader}   ({}namespace {})\n",
        app.pods.len(),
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
    let zone = schedule.time_zone.as_ref();
    let zone = zone.map(|zone| format!(" ({zone})"));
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
pub fn task(task: &StartupStatus, zone: &TimeZone, cluster: &ClusterArgs) -> Styled {
    let mut row = startup(task);
    if let Some(message) = &task.message {
        let times = OwnTimes::of_startups(std::slice::from_ref(task));
        row.push(times.convert(message, zone).into());
    }
    let mut text = Styled::table(&[row]);
    if task.state == StartupState::Failed {
        let arguments = log_arguments(&TaskId::Startup(&task.name).to_string());
        let _ = writeln!(text, "{}: {}", EN.to_read_log, cluster.command(&arguments));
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
    let run = cluster.command("run");
    let message = schedule.in_zone(&evaluation.message.replace('\n', " "), zone);
    let failed = schedule.results.iter().find(|run| run.has_failed());
    let failure = failed.map_or_else(|| message.clone(), |run| describe_failure(run, &own));

    let has_failed_ticks = !schedule.failed_ticks.is_empty();
    let again = if has_failed_ticks {
        let whole = TaskId::parse(name).whole().to_string();
        format!("{run} {} --failed", quoted(&whole))
    } else if let Some(tick) = evaluation.tick {
        format!(
            "{run} {} --tick {}",
            quoted(name),
            format::tick(tick, &own, zone)
        )
    } else {
        format!("{run} {}", quoted(name))
    };

    let mut lines = match finding.map(Finding::kind) {
        Some(ProblemKind::TickFailed | ProblemKind::TickUnknown) => {
            vec![failure, format!("run it again: {again}")]
        }
        Some(ProblemKind::SchedulePaused) => vec![
            failure,
            format!(
                "paused after the failure; a manual run ends the pause: {run} {name}{}",
                if has_failed_ticks { " --failed" } else { "" }
            ),
        ],
        Some(ProblemKind::ScheduleDisabled) => vec![
            failure,
            "the app wants no further runs (410); edit the schedule to start it again".to_owned(),
        ],
        Some(ProblemKind::TicksMissed) => vec![message, format!("run it now: {again}")],
        Some(ProblemKind::ClockAhead) => {
            vec![
                message,
                format!("when the clock is right: {}", cluster.command("rewind")),
            ]
        }
        Some(ProblemKind::RunSilent) => {
            let advice = evaluation
                .lost_pod
                .as_ref()
                .map(|pod| pod.advice(&schedule.namespace) + &cluster.connection_options());
            [message].into_iter().chain(advice).collect()
        }
        Some(ProblemKind::TicksNotRepeated) => {
            let text = schedule.not_repeated(&EN, zone).unwrap_or_default();
            vec![format!("{text}; {}: {again}", EN.to_repair)]
        }
        Some(_) => vec![message],
        // If it has a problem, `app_problems` has the cause.
        None => Vec::new(),
    };
    if !evaluation.needs_attention() && !evaluation.message.is_empty() {
        lines.insert(0, schedule.in_zone(&evaluation.message, zone));
    }
    lines.extend(schedule.suspended_by(&EN, zone));
    lines.extend(finding.and_then(|finding| next_command(app, finding, cluster)));
    let names = std::iter::once(name.clone()).chain(std::iter::repeat(String::new()));
    names
        .zip(lines)
        .map(|(name, line)| cells([name, line]))
        .collect()
}

#[cfg(test)]
mod tests {
    use askama::Template as _;
    use serde_json::json;

    use super::*;
    use crate::fixtures::{self, golden, shop, state, zone};
    use crate::web::pages::{Filter, SchedulesPage, tests::page};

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
        let app = crate::model::app::app(&shop(&json!({})), Some(&pods), &agents, fixtures::now());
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
            ..crate::model::app::app(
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
        let app = crate::model::app::app(&cluster, Some(&[]), &agents, fixtures::now());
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
            ["Role auth switched to b in a pause of 93 ms, with 12 copied keys"]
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
        report.timetable = Some(cabloy_crds::agent_status::NativeTimetable::Every(7_000));
        for (native, on_page, in_terminal) in [
            (
                Some(vec![report]),
                "every 7s",
                "run it again: cabloy run app/shop.bill\n",
            ),
            (None, "no suspension stops them", "NotWatched"),
        ] {
            let mut leader = leader();
            leader.native_schedules = native;
            let app = crate::model::app::app(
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
}
