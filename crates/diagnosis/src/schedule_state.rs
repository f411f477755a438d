//! Decides the state of a schedule. Agent, operator and `cabloy` all show what [`evaluate`] says.
//!
//! A schedule that stops ticking reports no failure, so the absence of errors does not show that it works. A schedule
//! is ok only if its last run succeeded, and no later tick is missed or overdue.

pub mod overdue;
pub mod slow_runs;

use std::collections::BTreeMap;
use std::fmt::Write as _;

use jiff::Timestamp;

use self::overdue::{overdue, timing_problem};
use self::slow_runs::slow_run;
use cabloy_model::failed_ticks::FailedTicks;
use cabloy_model::finished_run::{FinishedRun, Verdict};
use cabloy_model::lost_pod::LostPod;
use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::problem::ProblemKind;
use cabloy_model::remedy::Remedy;
use cabloy_model::reports::agent_status::{MAX_RESULTS, ScheduleStatus};
use cabloy_model::task_id::is_native;

/// Purpose of the remedy for a failed run.
const RUN_AGAIN: &str = "run it again";

/// State of a schedule, as people see it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
pub enum Health {
    /// The last run succeeded.
    Ok,
    /// The last run failed.
    Failed,
    /// The last run has no known result, or no leader reports on the schedule.
    Unknown,
    /// A tick did not run, and no run has succeeded since.
    Missed,
    /// A tick is due, and nothing shows that it has started. Or a run is slow, or the state is ahead of the clock.
    Overdue,
    /// The workloads have no pod.
    NoPod,
    /// A failure has paused the schedule, as `pauseOnFailure` asks.
    Paused,
    /// The app wants no further ticks.
    Disabled,
    /// A person has stopped the schedule.
    Suspended,
    /// The first run is open, or a run is being retried.
    Running,
    /// Each run so far was cancelled.
    Cancelled,
    /// No tick was due so far.
    NotRunYet,
    /// A native schedule has reached its `limit` or its `endDate`.
    Ended,
}

impl Health {
    /// All states, with their name in the status and in metrics. `texts` has their words for people.
    const NAMES: [(Self, &'static str); 13] = [
        (Self::Ok, "Ok"),
        (Self::Failed, "Failed"),
        (Self::Unknown, "Unknown"),
        (Self::Missed, "Missed"),
        (Self::Overdue, "Overdue"),
        (Self::NoPod, "NoPod"),
        (Self::Paused, "Paused"),
        (Self::Disabled, "Disabled"),
        (Self::Suspended, "Suspended"),
        (Self::Running, "Running"),
        (Self::Cancelled, "Cancelled"),
        (Self::NotRunYet, "NotRunYet"),
        (Self::Ended, "Ended"),
    ];

    /// Returns the name in the status and in metrics, such as `NoPod`.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        Self::NAMES[self as usize].1
    }

    /// Returns the state with this name, if this version knows it.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        let (health, _) = Self::NAMES.iter().find(|(_, known)| *known == name)?;
        Some(*health)
    }
}

/// State of a schedule, with its cause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScheduleHealth {
    /// State of the schedule.
    pub health: Health,
    /// Kind of the problem. `None` if the schedule needs no attention.
    pub problem: Option<ProblemKind>,
    /// Description of the problem, or of a retry.
    pub message: Message,
    /// Tick that was missed or has failed. A manual run has none.
    pub tick: Option<Timestamp>,
    /// Pod of a silent run.
    pub lost_pod: Option<LostPod>,
}

impl ScheduleHealth {
    /// Creates an evaluation without a problem.
    #[must_use]
    pub fn plain(health: Health) -> Self {
        Self {
            health,
            problem: None,
            message: Message::default(),
            tick: None,
            lost_pod: None,
        }
    }

    fn problem(health: Health, kind: ProblemKind, message: impl Into<Message>) -> Self {
        Self {
            problem: Some(kind),
            message: message.into(),
            ..Self::plain(health)
        }
    }

    /// Returns whether a person should look at the schedule.
    #[must_use]
    pub fn needs_attention(&self) -> bool {
        self.problem.is_some()
    }
}

/// What the status of the resource says about a schedule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stored {
    /// Last evaluation by the operator.
    pub evaluation: ScheduleHealth,
    /// Next tick at that time.
    pub next: Option<Timestamp>,
}

/// Everything that an observer knows about a schedule.
#[derive(Clone, Debug)]
pub struct Evidence<'a> {
    /// Name of the schedule.
    pub name: &'a str,
    /// Whether the resource or its annotation suspends the schedule.
    pub is_suspended: bool,
    /// Whether the workloads have a pod.
    pub has_pod: bool,
    /// Whether an agent leads, as far as the observer knows. It may be unable to reach that agent.
    pub has_leader: bool,
    /// Current report of the leader.
    pub report: Option<&'a ScheduleStatus>,
    /// Status of the resource.
    pub stored: Option<Stored>,
}

/// Decides the state of a schedule. `now` comes from the observer's own clock.
#[must_use]
pub fn evaluate(evidence: Evidence<'_>, now: Timestamp) -> ScheduleHealth {
    let Evidence {
        name,
        is_suspended,
        has_pod,
        has_leader,
        report,
        stored,
    } = evidence;

    // If a leader reports, the schedule counts as suspended only after that leader has stopped it.
    let is_stopped = match report {
        None => is_suspended,
        Some(report) => report.is_suspended(),
    };
    if is_stopped {
        return ScheduleHealth::plain(Health::Suspended);
    }
    if !has_pod {
        let message = "no schedule runs, because the workloads have no pod: scale one up";
        return ScheduleHealth::problem(Health::NoPod, ProblemKind::NoPod, message.to_owned());
    }

    if let Some(report) = report {
        return evaluate_with_report(name, report, now);
    }
    let Some(stored) = stored else {
        return not_reported(name);
    };
    let evaluation = evaluate_stored(name, stored, now);
    // A known problem stays true without a leader. A success says nothing of the next tick.
    if has_leader || evaluation.needs_attention() {
        evaluation
    } else {
        not_reported(name)
    }
}

/// Decides the state of a schedule by the leader's report alone.
#[must_use]
pub fn evaluate_report(report: &ScheduleStatus, now: Timestamp) -> ScheduleHealth {
    if report.is_suspended() {
        return ScheduleHealth::plain(Health::Suspended);
    }
    evaluate_with_report(&report.name, report, now)
}

/// Describes an attempt of a task whose agent has stopped sending heartbeats.
#[must_use]
pub fn describe_silence(task: &str, pod: Option<&LostPod>, deadline: Option<Timestamp>) -> Message {
    let name = pod.map_or_else(|| "its pod".to_owned(), ToString::to_string);
    let until = deadline.map_or_else(|| "its deadline".into(), Message::second);
    let message = message![
        "the agent in {name} has sent no heartbeat for 30 s, and the run stays open until ",
        until
    ]
    .suggesting(
        "if its work has stopped",
        Remedy::Abandon {
            task: task.to_owned(),
        },
    );
    match pod {
        Some(pod) => pod.suggest_deletion(message),
        None => message,
    }
}

fn not_reported(name: &str) -> ScheduleHealth {
    let message = format!("no leader reports on {name} yet");
    ScheduleHealth::problem(Health::Unknown, ProblemKind::NotReported, message)
}

/// Evaluates a schedule on which no leader reports, from the status of the resource.
fn evaluate_stored(name: &str, stored: Stored, now: Timestamp) -> ScheduleHealth {
    if let Some(next) = stored.next
        && stored.overdue_in(now).is_none()
    {
        // The app runs a native schedule also without a leader.
        if is_native(name) {
            return not_reported(name);
        }
        return overdue(name, next, "no leader has reported a run");
    }

    match stored.evaluation.health {
        // `evaluate` has ruled out both states, so they are outdated. They do not show how the last run ended.
        Health::Suspended | Health::NoPod => not_reported(name),
        _ => stored.evaluation,
    }
}

/// Evaluates the leader's report. The first problem that applies decides the state.
fn evaluate_with_report(name: &str, report: &ScheduleStatus, now: Timestamp) -> ScheduleHealth {
    if let Some(run) = report.runs.iter().find(|run| run.silent) {
        let lost_pod = run.lost_pod();
        let silence = describe_silence(name, lost_pod.as_ref(), run.deadline);
        let message = message!["{name} at ", run.tick, ": ", silence];
        return ScheduleHealth {
            lost_pod,
            ..ScheduleHealth::problem(Health::Unknown, ProblemKind::RunSilent, message)
        };
    }

    // Such a schedule has no ticks, so none of them can be late or missed.
    if report.paused || report.disabled {
        return evaluate_results(name, report);
    }

    if let Some(evaluation) = timing_problem(name, report, now) {
        return evaluation;
    }
    // Only the app can end the run of a native schedule.
    if !is_native(name)
        && let Some(evaluation) = slow_run(name, report, now)
    {
        return evaluation;
    }
    if let Some(tick) = missed_tick(report).filter(|tick| *tick <= now) {
        let message = message![
            "{name} missed its tick of ",
            tick,
            ": no agent could start it in time"
        ]
        .suggesting(
            "run it now",
            Remedy::repeat(name, &report.failed_ticks, Some(tick)),
        );
        return ScheduleHealth {
            tick: Some(tick),
            ..ScheduleHealth::problem(Health::Missed, ProblemKind::TicksMissed, message)
        };
    }
    evaluate_results(name, report)
}

/// Evaluates a report without regard to the time.
fn evaluate_results(name: &str, report: &ScheduleStatus) -> ScheduleHealth {
    if let Some(stopped) = stopped(name, report) {
        return stopped;
    }

    let is_open = report.running.is_some() || !report.runs.is_empty();
    match (report.last_result(), &report.retry) {
        (Some(last), _) if last.has_failed() && Some(last.at) > report.dismissed => {
            failed(name, last, &report.failed_ticks)
        }
        _ if report.ended => ScheduleHealth::plain(Health::Ended),
        _ if report.next.is_none() => {
            let message = format!("the leader has no next tick for {name}");
            ScheduleHealth::problem(Health::Unknown, ProblemKind::NotReported, message)
        }
        (None, _) if report.results.len() >= MAX_RESULTS => {
            let message = format!(
                "no run of {name} finishes: a later tick or a person has cancelled each of \
                 the last {MAX_RESULTS}"
            );
            ScheduleHealth::problem(Health::Unknown, ProblemKind::TickUnknown, message)
        }
        (_, Some(retry)) => ScheduleHealth {
            message: retry.clone(),
            ..ScheduleHealth::plain(Health::Running)
        },
        (_, None) if let Some(range) = report.failed_ticks.latest_unsuperseded() => {
            let message = message![
                "{name} at ",
                range.last,
                " failed or was missed, and has not run again"
            ]
            .suggesting(RUN_AGAIN, Remedy::repeat(name, &report.failed_ticks, None));
            ScheduleHealth {
                tick: range.trigger.is_none().then_some(range.last),
                ..ScheduleHealth::problem(Health::Failed, ProblemKind::TickFailed, message)
            }
        }
        (Some(_), None) => ScheduleHealth::plain(Health::Ok),
        (None, None) if is_open => ScheduleHealth::plain(Health::Running),
        (None, None) if !report.results.is_empty() => ScheduleHealth::plain(Health::Cancelled),
        (None, None) => ScheduleHealth::plain(Health::NotRunYet),
    }
}

/// Evaluates a schedule that a failure or the app has stopped.
fn stopped(name: &str, report: &ScheduleStatus) -> Option<ScheduleHealth> {
    if report.disabled {
        let message = format!(
            "the app wants no further ticks of {name} (410); edit the schedule to start it again"
        );
        let kind = ProblemKind::ScheduleDisabled;
        return Some(ScheduleHealth::problem(Health::Disabled, kind, message));
    }
    if !report.paused {
        return None;
    }

    let last = report.results.iter().find(|run| run.has_failed());
    let cause =
        last.map(|run| message![" (", &run.reason, " at ", run.tick, ": ", &run.message, ")"]);
    // A backfill of one past tick would not end the pause.
    let remedy = Remedy::repeat(name, &report.failed_ticks, None);
    let message = message![
        "{name} is paused after a failure",
        cause.unwrap_or_default(),
        ", because pauseOnFailure is set"
    ]
    .suggesting("an edit or a manual run ends the pause", remedy);
    let kind = ProblemKind::SchedulePaused;
    Some(ScheduleHealth::problem(Health::Paused, kind, message))
}

/// Returns the latest missed tick, unless a run has succeeded or failed since.
fn missed_tick(report: &ScheduleStatus) -> Option<Timestamp> {
    let missed = report.missed_ticks.first()?;
    let has_failed = report.last_result().is_some_and(FinishedRun::has_failed);
    // The counts show what came later. Times cannot, because a clock may have been wrong.
    let has_failed_since = has_failed && report.failed > missed.failed;
    let has_succeeded_since = report.done != missed.done;
    let is_dismissed = Some(missed.last) <= report.dismissed;
    if has_succeeded_since || has_failed_since || is_dismissed {
        return None;
    }
    Some(missed.last)
}

/// Evaluates a schedule whose last run did not succeed.
fn failed(name: &str, last: &FinishedRun, failed_ticks: &FailedTicks) -> ScheduleHealth {
    let (health, kind) = match last.verdict {
        Verdict::Unknown => (Health::Unknown, ProblemKind::TickUnknown),
        _ => (Health::Failed, ProblemKind::TickFailed),
    };
    let message = message!["{name} at ", last.tick, ": ", last.failure()]
        .suggesting(RUN_AGAIN, last.remedy(name, failed_ticks));
    ScheduleHealth {
        // A native schedule cannot run a past tick.
        tick: (last.trigger.is_none() && !is_native(name)).then_some(last.tick),
        ..ScheduleHealth::problem(health, kind, message)
    }
}

/// Returns the column `SCHEDULES`, such as `10/12 ok, 1 missed, 1 suspended`. `None` if there is no schedule.
pub fn summary(states: impl IntoIterator<Item = Health>) -> Option<String> {
    let mut counts = BTreeMap::<_, usize>::new();
    for health in states {
        *counts.entry(health).or_default() += 1;
    }
    let all: usize = counts.values().sum();
    let mut text = format!("{}/{all} ok", counts.remove(&Health::Ok).unwrap_or(0));
    for (health, count) in counts {
        // Writing to a string does not fail.
        _ = write!(text, ", {count} {}", health.words());
    }
    (all > 0).then_some(text)
}

#[cfg(test)]
mod tests;
