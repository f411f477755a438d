//! Finds what people may have to hear of. This module does no I/O.

use std::collections::BTreeMap;

use cabloy_crds::agent_config::AgentFile;
use cabloy_crds::agent_status::{AgentStatus, FinishedRun, RemovedRun, ScheduleStatus, Verdict};
use cabloy_crds::enums::StartupRun;
use cabloy_crds::judge::{Health, is_judged, judge_own};
use cabloy_crds::problem::{ProblemKind, Severity};
use cabloy_crds::schedule_view::Judged;
use cabloy_crds::task_id::TaskId;
use cabloy_crds::{agent_status::NativeTimetable, task_id::is_native};
use cabloy_engine::record_id::RecordId;
use cabloy_engine::runs::{NextStep, Run};
use cabloy_engine::startup::Task;
use jiff::{SignedDuration, Timestamp};
use serde::Serialize;

/// Time for which a problem must last before it is reported, and be over before its end is.
pub(super) const SETTLED: SignedDuration = SignedDuration::from_mins(5);

/// Problems that are reported at once, because they are results and no passing states.
const URGENT: [ProblemKind; 3] = [
    ProblemKind::NativeStartupFailed,
    ProblemKind::SchedulesRestored,
    ProblemKind::JobsFailing,
];

/// Runs of startup tasks by the id of their record.
pub(super) type StartupRuns = BTreeMap<String, Run>;

/// Kind of a subject.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Kind {
    #[default]
    Schedule,
    Startup,
    Problem,
    Receiver,
}

/// First word of a line.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub(super) enum State {
    #[default]
    Warning,
    Connected,
    #[serde(untagged)]
    Of(Health),
}

/// One line of a message. Receivers of type `Webhook` get it as JSON.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Item {
    pub kind: Kind,
    pub name: String,
    pub state: State,
    pub description: Option<String>,
    pub tick: Option<Timestamp>,
    /// Number of missed ticks.
    pub ticks: Option<u64>,
    pub attempts: Option<u32>,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub reason: String,
    /// Text that may come from the app or from Redis.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub message: String,
    /// Arguments of the `cabloy` command that helps.
    #[serde(skip)]
    pub command: Option<String>,
    /// Time zone of the tick.
    #[serde(skip)]
    pub zone: String,
}

impl Judged for Item {
    fn name(&self) -> &str {
        &self.name
    }

    fn health(&self) -> Health {
        match self.state {
            State::Of(health) => health,
            State::Warning | State::Connected => Health::Unknown,
        }
    }
}

/// Schedule, startup task or problem, with what is known about it.
#[derive(Clone, Debug, Default)]
pub(super) struct Subject {
    /// Name in the saved state of a receiver.
    pub key: String,
    /// Line that names the subject, without a state.
    pub plain: Item,
    /// What is wrong now, and its cause. Another cause is news.
    pub trouble: Option<(Item, String)>,
    /// Whether there is evidence that it works.
    pub works: bool,
    /// Whether a person has made it work. That person waits for an answer.
    pub was_fixed: bool,
    /// Last failed run, with its end. A success may have followed.
    pub last_failure: Option<(Item, Timestamp)>,
    /// Number of all missed ticks, and the last of them.
    pub missed: Option<(u64, Option<Timestamp>)>,
    /// Last time at which something was wrong.
    pub wrong_at: Option<Timestamp>,
}

/// Returns all schedules of the file, and those that have failed after they left it. One without a report keeps its
/// state at the receivers.
pub(super) fn of_schedules(file: &AgentFile, status: &AgentStatus, now: Timestamp) -> Vec<Subject> {
    let reports = status.schedules.iter().map(|report| (&report.name, report));
    let (reports, mut subjects) = (reports.collect::<BTreeMap<_, _>>(), Vec::new());
    for schedule in &file.schedules {
        subjects.push(match reports.get(&schedule.name) {
            Some(report) => of_schedule(
                schedule.description.clone(),
                &schedule.time_zone,
                report,
                now,
            ),
            None => named(Kind::Schedule, &schedule.name),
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
    let unusable = file.unusable_schedules.iter();
    subjects.extend(unusable.map(|name| named(Kind::Schedule, name)));
    for RemovedRun { schedule, result } in &status.removed_runs {
        if result.has_failed() && subjects.iter().all(|known| known.key != *schedule) {
            let mut subject = named(Kind::Schedule, schedule);
            let failure = Item {
                command: None,
                zone: "UTC".to_owned(),
                ..of_result(&subject.plain, result)
            };
            subject.last_failure = Some((failure, result.at));
            subjects.push(subject);
        }
    }
    subjects
}

fn named(kind: Kind, name: &str) -> Subject {
    Subject {
        key: name.to_owned(),
        plain: Item {
            kind,
            name: name.to_owned(),
            ..Item::default()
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
    let (name, judgement) = (&report.name, judge_own(report, now));
    let plain = Item {
        description,
        zone: zone.to_owned(),
        ..named(Kind::Schedule, name).plain
    };
    let failed = report.results.iter().find(|it| it.has_failed());
    let failure = failed.map(|it| of_result(&plain, it));
    let trouble = judgement.problem.map(|problem| {
        let (state, cause) = (State::Of(judgement.health), judgement.health.as_str());
        let judged = Item {
            state,
            reason: problem.to_string(),
            message: judgement.message.clone(),
            ..plain.clone()
        };
        let run = Some(format!("run {name}"));
        match (problem, failure.clone()) {
            (ProblemKind::TickFailed | ProblemKind::TickUnknown, Some(failure)) => (failure, ""),
            // Only a run without a tick ends the pause.
            (ProblemKind::SchedulePaused, Some(failure)) => (
                Item {
                    state,
                    command: run,
                    ..failure
                },
                cause,
            ),
            (ProblemKind::SchedulePaused | ProblemKind::ScheduleDisabled, _) => (judged, cause),
            (ProblemKind::TicksMissed, _) => {
                let ticks = report.missed_ticks.first().map_or(1, |it| it.ticks);
                (missed(&plain, ticks, judgement.tick), "")
            }
            (ProblemKind::ClockAhead, _) => (
                Item {
                    command: Some("rewind".to_owned()),
                    ..judged
                },
                "",
            ),
            _ => (judged, ""),
        }
    });
    let last_missed = report.missed_ticks.first().map(|it| it.last);
    let was_fixed = report.last_result().is_some_and(FinishedRun::is_manual);
    Subject {
        key: name.clone(),
        trouble: trouble.map(|(item, cause)| (item, cause.to_owned())),
        works: judgement.health == Health::Ok,
        was_fixed,
        last_failure: failure.zip(failed.map(|it| it.at)),
        missed: Some((report.missed, last_missed)),
        wrong_at: failed.map(|it| it.at).max(last_missed),
        plain,
    }
}

fn of_result(plain: &Item, result: &FinishedRun) -> Item {
    let tick = result.trigger.is_none().then_some(result.tick);
    let health = match result.verdict {
        Verdict::Unknown => Health::Unknown,
        _ => Health::Failed,
    };
    Item {
        state: State::Of(health),
        tick,
        attempts: Some(result.attempts),
        reason: result.reason.clone(),
        message: result.message.clone(),
        command: Some(run_again(&plain.name, tick.filter(|_| result.attempts > 0))),
        ..plain.clone()
    }
}

/// Returns the line about the missed ticks up to `last`.
pub(super) fn missed(plain: &Item, ticks: u64, last: Option<Timestamp>) -> Item {
    Item {
        state: State::Of(Health::Missed),
        tick: last,
        ticks: Some(ticks),
        command: Some(run_again(&plain.name, last)),
        ..plain.clone()
    }
}

fn run_again(name: &str, tick: Option<Timestamp>) -> String {
    let tick = tick
        .filter(|_| !is_native(name))
        .map(|it| format!(" --tick {it}"));
    format!("run {name}{}", tick.unwrap_or_default())
}

/// Returns the tasks that run once per revision, each with its newest run. Replaced revisions do not count.
pub(super) fn of_startups(file: &AgentFile, runs: &StartupRuns, now: Timestamp) -> Vec<Subject> {
    let tasks = file
        .startups
        .iter()
        .filter(|it| it.run == StartupRun::OncePerRevision);
    let subjects = tasks.map(|startup| {
        let name = TaskId::Startup(&startup.name).to_string();
        let mut subject = named(Kind::Startup, &name);
        let is_replaced = |revision: &str| {
            let users = file.revisions.values();
            let users = users.filter(|it| {
                it.startups
                    .get(&startup.name)
                    .is_some_and(|it| it == revision)
            });
            users.map(|it| it.outdated).min() == Some(true)
        };
        let own = runs
            .values()
            .filter_map(|run| match RecordId::parse(&run.id)? {
                RecordId::Startup(task, revision) if task == startup.name => Some((revision, run)),
                _ => None,
            });
        let newest = own
            .filter(|(revision, _)| !is_replaced(revision))
            .max_by_key(|(_, run)| run.origin());
        let Some((revision, run)) = newest else {
            return subject;
        };
        let task = Task {
            startup: startup.clone(),
            revision: revision.to_owned(),
        };
        let mut run = run.clone();
        run.apply_terminated_pods(&file.ended);
        match run.next(&task.policy(), now) {
            NextStep::Finished(it) if it.verdict == Verdict::Done => {
                (subject.works, subject.was_fixed) = (true, true);
            }
            NextStep::Finished(it) => {
                let item = Item {
                    state: State::Of(Health::Failed),
                    attempts: Some(it.attempts),
                    reason: it.reason,
                    message: it.message,
                    command: Some(run_again(&name, None)),
                    ..subject.plain.clone()
                };
                subject.trouble = Some((item, task.revision));
            }
            NextStep::Claim(_) | NextStep::Wait(_) | NextStep::ReadLedger | NextStep::InFlight => {}
        }
        subject
    });
    subjects.collect()
}

/// Other problems of the leader, with the times at which they were seen.
#[derive(Debug)]
pub(crate) struct Problems {
    since: Timestamp,
    /// First and last time of each problem, by its key.
    seen: BTreeMap<String, (Timestamp, Timestamp)>,
}

/// Start of the key of a problem. The name of a schedule has no slash.
pub(super) const PROBLEM_PREFIX: &str = "problem/";

impl Problems {
    pub(super) fn since(since: Timestamp) -> Self {
        Self {
            since,
            seen: BTreeMap::new(),
        }
    }

    /// Returns the time since which a problem without a subject has been absent, at least.
    pub(super) fn watched_since(&self) -> Timestamp {
        self.since
    }

    /// Returns the present problems, and those that ended a short time ago.
    pub(super) fn subjects(
        &mut self,
        file: &AgentFile,
        status: &AgentStatus,
        now: Timestamp,
    ) -> Vec<Subject> {
        let has_subject = |path: &str| {
            let mut tasks = file
                .startups
                .iter()
                .filter(|it| it.run == StartupRun::OncePerRevision);
            tasks.any(|it| TaskId::from_path(path) == Some(TaskId::Startup(&it.name)))
        };
        let mut present = BTreeMap::new();
        for it in status.problems.iter().chain(&status.more_problems) {
            let path = it.path.as_deref().unwrap_or_default();
            if it.reason.severity() > Severity::Hint && !is_judged(it.reason) && !has_subject(path)
            {
                let key = format!("{PROBLEM_PREFIX}{} {path}", it.reason);
                present.insert(key.trim_end().to_owned(), it);
            }
        }
        self.seen
            .retain(|_, (_, last)| now.duration_since(*last) < SETTLED);
        for (key, (first, _)) in &mut self.seen {
            if !present.contains_key(key) {
                *first = now;
            }
        }
        for key in present.keys() {
            self.seen.entry(key.clone()).or_insert((now, now)).1 = now;
        }
        let subjects = self.seen.iter().map(|(key, (first, _))| {
            let mut subject = of_problem(key);
            let lasting = present.get(key).filter(|problem| {
                URGENT.contains(&problem.reason) || now.duration_since(*first) >= SETTLED
            });
            subject.trouble = lasting.map(|it| {
                let item = Item {
                    state: State::Warning,
                    message: it.message.clone(),
                    ..subject.plain.clone()
                };
                (item, String::new())
            });
            subject
        });
        subjects.collect()
    }
}

/// Returns the problem with this key, without a state.
pub(super) fn of_problem(key: &str) -> Subject {
    let name = key.trim_start_matches(PROBLEM_PREFIX);
    Subject {
        key: key.to_owned(),
        ..named(Kind::Problem, name)
    }
}
