//! Describes each schedule and startup task as a [`Subject`]: what is wrong with it now, what failed last, and which
//! command helps. A subject does not depend on the receiver. `deduplication` decides which receiver gets an alert about
//! it.

use std::collections::{BTreeMap, BTreeSet};

use crate::record_id::RecordId;
use crate::runs::NextStep;
use crate::startup::{Blocks, StartupRuns};
use cabloy_diagnosis::{
    schedule_state::{
        Health, ScheduleHealth, describe_silence, evaluate_report, slow_runs::describe_slow_startup,
    },
    schedule_view::Evaluated,
};
use cabloy_model::{
    enums::StartupRun,
    failed_ticks::FailedTicks,
    files::agent_config::{AgentFile, Startup},
    finished_run::{FinishedRun, Verdict},
    lost_pod::LostPod,
    message::Message,
    problem::ProblemKind,
    remedy::Remedy,
    reports::{
        agent_status::{AgentStatus, NativeTimetable, RemovedRun, ScheduleStatus},
        termination,
    },
    task_id::{TaskId, is_native},
};
use jiff::{SignedDuration, Timestamp};
use serde::{Serialize, Serializer};

/// Time for which a problem must last before it is reported. Its end must last as long.
pub(super) const SETTLE_TIME: SignedDuration = SignedDuration::from_mins(5);

/// Minimum interval between two ticks whose failures each get a message.
const RARE: SignedDuration = SignedDuration::from_hours(6);

/// Time in which the operator reports why an app has ended.
const CAUSE_DELAY: SignedDuration = SignedDuration::from_secs(10);

/// Kind of a subject.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Kind {
    /// A schedule or shard.
    #[default]
    Schedule,
    /// A startup task.
    Startup,
    /// Any other problem.
    Problem,
    /// The receiver of the message.
    Receiver,
}

/// First word of a line.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub enum State {
    /// A problem lasts.
    #[default]
    Warning,
    /// The receiver gets messages.
    Connected,
    /// A person has asked for this message.
    Test,
    /// State of a schedule or task.
    #[serde(untagged)]
    Of(Health),
}

/// One line of a message. Receivers of type `Webhook` get it as JSON.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct AlertEntry {
    /// Kind of its subject.
    pub kind: Kind,
    /// Name of its subject.
    pub name: String,
    /// First word.
    pub state: State,
    /// Purpose of the schedule.
    pub description: Option<String>,
    /// Tick that failed or was missed.
    pub tick: Option<Timestamp>,
    /// Number of missed ticks.
    pub ticks: Option<u64>,
    /// All ticks of the schedule that failed or were missed, and have not been repaired.
    #[serde(skip_serializing_if = "FailedTicks::is_empty")]
    #[serde(rename = "undone")]
    pub failed_ticks: FailedTicks,
    /// Number of attempts of the failed run.
    pub attempts: Option<u32>,
    /// Kind of the failure.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub reason: String,
    /// What has happened.
    #[serde(skip_serializing_if = "str::is_empty", serialize_with = "sentence")]
    pub message: Message,
    /// Pod of a silent run, with its node.
    pub lost_pod: Option<LostPod>,
    /// Command that helps.
    #[serde(skip)]
    pub command: Option<Remedy>,
    /// Time zone of the tick.
    #[serde(skip)]
    pub zone: String,
}

fn sentence<S: Serializer>(message: &Message, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(message.sentence())
}

impl AlertEntry {
    /// Returns whether the line is about a run that the app has got, and that has ended badly.
    #[must_use]
    pub fn is_failed_run(&self) -> bool {
        let has_failed = matches!(
            self.state,
            State::Of(Health::Failed | Health::Unknown | Health::Paused | Health::Disabled)
        );
        // A silent run is still open, so it is not the last failed one.
        let silent = [ProblemKind::RunSilent, ProblemKind::StartupSilent];
        has_failed && silent.iter().all(|kind| kind.as_str() != self.reason)
    }

    /// Returns the key of its [`Subject`].
    pub(super) fn key(&self) -> String {
        let prefix = if self.kind == Kind::Problem {
            PROBLEM_PREFIX
        } else {
            ""
        };
        format!("{prefix}{}", self.name)
    }
}

impl Evaluated for AlertEntry {
    fn name(&self) -> &str {
        &self.name
    }

    fn health(&self) -> Health {
        match self.state {
            State::Of(health) => health,
            State::Warning | State::Connected | State::Test => Health::Unknown,
        }
    }
}

/// Schedule, startup task or problem, with what is known about it.
#[derive(Clone, Debug, Default)]
pub struct Subject {
    /// Name in the saved state of a receiver.
    pub key: String,
    /// Line that names the subject, without a state.
    pub base_item: AlertEntry,
    /// What is wrong now, and its cause. Another cause raises another alert.
    pub firing: Option<(AlertEntry, String)>,
    /// Whether there is evidence that it works.
    pub is_healthy: bool,
    /// Whether a person has made it work. That person waits for an answer.
    pub was_fixed: bool,
    /// Whether each further failed tick raises an alert: ticks are rare, or a person has asked for the run.
    pub notifies_each_tick: bool,
    /// Last failed run, with its end. A success may have followed.
    pub last_failure: Option<(AlertEntry, Timestamp)>,
    /// Number of all missed ticks, and the last of them.
    pub missed: Option<(u64, Option<Timestamp>)>,
    /// Last time at which something was wrong.
    pub last_problem_at: Option<Timestamp>,
}

/// Returns all schedules of the file, and those that have failed after they left it. One without a report keeps its
/// state at the receivers.
#[must_use]
pub fn of_schedules(file: &AgentFile, status: &AgentStatus, now: Timestamp) -> Vec<Subject> {
    let reports: BTreeMap<_, _> = status
        .schedules
        .iter()
        .map(|report| (&report.name, report))
        .collect();
    let mut subjects = Vec::new();
    for schedule in &file.schedules {
        subjects.push(match reports.get(&schedule.name) {
            Some(report) if !awaits_cause(file, report, now) => of_schedule(
                schedule.description.clone(),
                &schedule.time_zone,
                report,
                now,
            ),
            _ => named(Kind::Schedule, &schedule.name),
        });
    }
    for report in status.native_schedules.iter().flatten() {
        let zone = match &report.timetable {
            Some(NativeTimetable::Cron {
                time_zone: Some(zone),
                ..
            }) => zone,
            _ => "UTC",
        };
        subjects.push(of_schedule(None, zone, report, now));
    }
    subjects.extend(
        file.unusable_schedules
            .iter()
            .map(|name| named(Kind::Schedule, name)),
    );
    for RemovedRun { schedule, result } in &status.removed_runs {
        if result.has_failed() && subjects.iter().all(|known| known.key != *schedule) {
            let mut subject = named(Kind::Schedule, schedule);
            let failure = AlertEntry {
                command: None,
                zone: "UTC".to_owned(),
                ..of_result(&subject.base_item, result)
            };
            subject.last_failure = Some((failure, result.at));
            subjects.push(subject);
        }
    }
    subjects
}

/// Returns whether a schedule has just begun to fail, perhaps because its app has ended. The operator needs a moment
/// to report the cause, and a receiver gets only one message.
fn awaits_cause(file: &AgentFile, report: &ScheduleStatus, now: Timestamp) -> bool {
    let reports_causes = file.operator_state.config_version > 0;
    let mut failures = report.results.iter().take_while(|run| run.has_failed());
    match (failures.next(), failures.next()) {
        (Some(first), None) => {
            reports_causes
                && termination::may_cause(&first.reason)
                && now.duration_since(first.at).abs() < CAUSE_DELAY
        }
        _ => false,
    }
}

pub(super) fn named(kind: Kind, name: &str) -> Subject {
    Subject {
        key: name.to_owned(),
        base_item: AlertEntry {
            kind,
            name: name.to_owned(),
            ..AlertEntry::default()
        },
        ..Subject::default()
    }
}

fn of_schedule(
    description: Option<String>,
    zone: &str,
    report: &ScheduleStatus,
    now: Timestamp,
) -> Subject {
    let name = &report.name;
    let evaluation = evaluate_report(report, now);
    let base_item = AlertEntry {
        description,
        zone: zone.to_owned(),
        failed_ticks: report.failed_ticks.clone(),
        command: (!report.failed_ticks.ranges.is_empty())
            .then(|| Remedy::RunFailed { task: name.clone() }),
        ..named(Kind::Schedule, name).base_item
    };
    let failed = report.results.iter().find(|result| result.has_failed());
    let failure = failed.map(|result| of_result(&base_item, result));
    let firing = schedule_alert(report, &evaluation, &base_item, failure.clone());
    let newest = report
        .failed_ticks
        .ranges
        .iter()
        .max_by_key(|range| range.at);
    let is_rare = newest
        .zip(report.next)
        .is_some_and(|(range, next)| next.duration_since(range.last) >= RARE);
    let last_missed = report.missed_ticks.first().map(|missed| missed.last);
    let was_fixed = report.last_result().is_some_and(FinishedRun::is_manual);
    Subject {
        key: name.clone(),
        firing,
        notifies_each_tick: is_rare || failed.is_some_and(FinishedRun::is_manual),
        is_healthy: matches!(evaluation.health, Health::Ok | Health::Ended),
        was_fixed,
        last_failure: failure.zip(failed.map(|result| result.at)),
        missed: Some((report.missed, last_missed)),
        last_problem_at: failed.map(|result| result.at).max(last_missed),
        base_item,
    }
}

/// Returns the alert about what is wrong with a schedule now, and its cause. `failure` describes its last failed run.
fn schedule_alert(
    report: &ScheduleStatus,
    evaluation: &ScheduleHealth,
    base_item: &AlertEntry,
    failure: Option<AlertEntry>,
) -> Option<(AlertEntry, String)> {
    let problem = evaluation.problem?;
    let state = State::Of(evaluation.health);
    let command = first_remedy(&evaluation.message);
    let evaluated = AlertEntry {
        state,
        reason: problem.to_string(),
        message: evaluation.message.clone(),
        lost_pod: evaluation.lost_pod.clone(),
        command: command.clone(),
        ..base_item.clone()
    };

    let alert = match (problem, failure) {
        (ProblemKind::TickFailed | ProblemKind::TickUnknown, Some(failure))
            if failure.tick == evaluation.tick || is_native(&report.name) =>
        {
            with_cause(failure)
        }
        (ProblemKind::SchedulePaused, Some(failure)) => with_cause(AlertEntry {
            state,
            command,
            ..failure
        }),
        (ProblemKind::TicksMissed, _) => {
            let ticks = report.missed_ticks.first().map_or(1, |last| last.ticks);
            with_cause(missed(base_item, ticks, evaluation.tick))
        }
        (ProblemKind::ClockAhead, _) => (evaluated, problem.to_string()),
        (ProblemKind::RunSilent, _) => {
            // The cause names the attempt, so that each silent attempt raises its own alert.
            let silent_run = report.runs.iter().find(|run| run.silent);
            let start = silent_run.and_then(|run| run.start).unwrap_or_default();
            (evaluated, format!("{problem} {start}"))
        }
        (ProblemKind::RunSlow, _) => {
            let start = report.runs.iter().filter_map(|run| run.start).min();
            let cause = format!("{problem} {}", start.unwrap_or_default());
            (evaluated, cause)
        }
        _ => with_cause(evaluated),
    };
    Some(alert)
}

/// Returns the most useful remedy of a message that works on Kubernetes.
fn first_remedy(message: &Message) -> Option<Remedy> {
    message
        .suggestions()
        .iter()
        .map(|suggestion| &suggestion.remedy)
        .find(|remedy| !matches!(remedy, Remedy::Abandon { .. } | Remedy::DescribePod { .. }))
        .cloned()
}

/// Pairs an alert with its usual cause: its health, such as `Failed` or `Missed`.
pub(super) fn with_cause(item: AlertEntry) -> (AlertEntry, String) {
    let cause = item.health().as_str().to_owned();
    (item, cause)
}

fn of_result(base_item: &AlertEntry, result: &FinishedRun) -> AlertEntry {
    let tick = result.trigger.is_none().then_some(result.tick);
    let health = match result.verdict {
        Verdict::Unknown => Health::Unknown,
        _ => Health::Failed,
    };
    AlertEntry {
        state: State::Of(health),
        tick,
        attempts: Some(result.attempts),
        reason: result.reason.clone(),
        message: result.message.clone(),
        command: Some(result.remedy(&base_item.name, &base_item.failed_ticks)),
        ..base_item.clone()
    }
}

/// Returns the line about the missed ticks up to `last`.
pub(super) fn missed(base_item: &AlertEntry, ticks: u64, last: Option<Timestamp>) -> AlertEntry {
    AlertEntry {
        state: State::Of(Health::Missed),
        tick: last,
        ticks: Some(ticks),
        command: Some(Remedy::repeat(
            &base_item.name,
            &base_item.failed_ticks,
            last,
        )),
        ..base_item.clone()
    }
}

/// Returns the tasks that run once per revision, each with its newest run. Replaced revisions do not count.
#[must_use]
pub fn of_startups(file: &AgentFile, runs: &StartupRuns, now: Timestamp) -> Vec<Subject> {
    file.startups
        .iter()
        .filter(|startup| startup.run == StartupRun::OncePerRevision)
        .map(|startup| of_startup(file, startup, runs, now))
        .collect()
}

fn of_startup(file: &AgentFile, startup: &Startup, runs: &StartupRuns, now: Timestamp) -> Subject {
    let name = TaskId::Startup(&startup.name).to_string();
    let mut subject = named(Kind::Startup, &name);

    let blocks = Blocks::new(file, startup);
    // A stopped run needs a person, even if a deploy or a rollback has replaced its revision.
    let blocking = blocks.blocking(runs.values(), now).map(|run| &run.id);
    let current: Vec<_> = runs
        .values()
        .filter_map(|run| match RecordId::parse(&run.id)? {
            RecordId::Startup(task, revision) if task == startup.name => Some((revision, run)),
            _ => None,
        })
        .filter(|(revision, run)| {
            Some(&run.id) == blocking || !is_replaced(file, &startup.name, revision)
        })
        .collect();
    // A workload that lacks the route must not hide the result of the one that has it.
    let newest = current
        .iter()
        .max_by_key(|(_, run)| (run.missing_route().is_none(), run.origin()));
    let Some((revision, run)) = newest.copied() else {
        return subject;
    };

    let is_done = file
        .operator_state
        .startups
        .get(&startup.name)
        .is_some_and(|done| done.iter().any(|finished| finished == revision));
    let mut run = run.clone();
    run.apply_terminated_pods(&file.ended);

    let asked: BTreeSet<_> = current
        .iter()
        .flat_map(|(_, run)| run.lacking_route())
        .map(|callee| callee.workload.as_str())
        .collect();
    if !asked.is_empty() && file.workloads.keys().all(|name| asked.contains(&**name)) {
        run.fail_for_missing_route(&asked);
    }

    match blocks.next(&run, now) {
        NextStep::Finished(summary) if summary.verdict == Verdict::Done => {
            subject.is_healthy = true;
            subject.was_fixed = true;
        }
        NextStep::Finished(mut summary) => {
            if let Some((start, pod)) = run.origin() {
                summary.tick = start;
                summary.pod = Some(pod.to_owned());
            }
            summary.at = run.outcome().map_or(now, |outcome| outcome.at);
            termination::explain_run(&file.operator_state.terminations, &mut summary);
            let item = AlertEntry {
                state: State::Of(Health::Failed),
                attempts: Some(summary.attempts),
                reason: summary.reason,
                message: summary.message,
                command: Some(Remedy::Run { task: name }),
                ..subject.base_item.clone()
            };
            subject.firing = Some((item, revision.to_owned()));
        }
        NextStep::Wait(deadline) if run.is_silent() && !is_done => {
            let message = describe_silence(&name, run.lost_pod().as_ref(), Some(deadline));
            let item = AlertEntry {
                state: State::Of(Health::Unknown),
                reason: ProblemKind::StartupSilent.to_string(),
                command: first_remedy(&message),
                message,
                lost_pod: run.lost_pod(),
                ..subject.base_item.clone()
            };
            subject.firing = Some((item, format!("{revision} {deadline}")));
        }
        NextStep::Wait(_) | NextStep::InFlight
            if !is_done
                && run.running().is_some()
                && let Some((start, pod)) = run.origin()
                && let Some(message) = describe_slow_startup(start, pod, now) =>
        {
            let item = AlertEntry {
                state: State::Of(Health::Overdue),
                reason: ProblemKind::StartupSlow.to_string(),
                command: first_remedy(&message),
                message,
                ..subject.base_item.clone()
            };
            subject.firing = Some((item, format!("{revision} {start}")));
        }
        NextStep::Claim(_) | NextStep::Wait(_) | NextStep::ReadLedger | NextStep::InFlight => {}
    }
    subject
}

/// Returns whether only outdated revisions of the app have this revision of a task.
fn is_replaced(file: &AgentFile, task: &str, task_revision: &str) -> bool {
    let revisions: Vec<_> = file
        .revisions
        .values()
        .filter(|revision| revision.startups.get(task).map(String::as_str) == Some(task_revision))
        .collect();
    !revisions.is_empty() && revisions.iter().all(|revision| revision.outdated)
}

/// Start of the key of a problem. The name of a schedule has no slash.
pub(super) const PROBLEM_PREFIX: &str = "problem/";
