//! State of one schedule, for the terminal, the dashboard and JSON. This module does no I/O.

use cabloy_crds::resource::{self, target::Target};
use cabloy_diagnosis::{
    schedule_state::{Evidence, Health, ScheduleHealth, evaluate},
    schedule_view::Evaluated,
    texts::{Texts, fill},
};
use cabloy_engine::schedule::Timetable;
use cabloy_model::{
    enums::Overlap,
    failed_ticks::FailedTicks,
    files::agent_config::Schedule as Plan,
    finished_run::{FinishedRun, Verdict},
    message::Message,
    problem::{Advice, ProblemKind},
    reports::agent_status::{
        BackfillCounts, MAX_RESULTS, MissedTicks, NativeTimetable, RunStatus, ScheduleStatus,
    },
    suspension::Suspension,
    syntax::{duration::Duration, one_line::one_line},
    task_id::is_native,
};
use jiff::{Timestamp, tz::TimeZone};
use serde::Serialize;

use crate::format::{in_zone, zoned};

/// Number of coming ticks that are shown.
const NEXT_TICKS: usize = 5;

/// Schedule with its last runs.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Schedule {
    pub name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub description: Option<String>,
    /// Cron expression, or an interval such as `every 30s`.
    pub when: String,
    /// That interval, if the schedule has no cron expression.
    #[serde(skip)]
    pub every: Option<String>,
    /// Time zone of the cron expression.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time_zone: Option<String>,
    /// Calendar whose working days it keeps.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub calendar: Option<String>,
    pub target: String,
    /// Absent if the operator refuses the resource.
    #[serde(flatten)]
    pub settings: Option<Settings>,
    /// State for scripts.
    state: &'static str,
    #[serde(flatten, serialize_with = "serialize_problem")]
    pub evaluation: ScheduleHealth,
    /// Who has suspended it, if that was done with `cabloy` or the dashboard.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub suspension: Option<Suspension>,
    /// Whether its manifest has `suspend: true`, which no request can end.
    #[serde(skip)]
    pub is_suspended_by_manifest: bool,
    /// Coming ticks. Empty while the schedule does not run.
    pub next: Vec<Timestamp>,
    pub runs: Vec<RunStatus>,
    /// Progress of an open run whose first attempt did not succeed.
    #[serde(
        skip_serializing_if = "Option::is_none",
        serialize_with = "serialize_sentence"
    )]
    pub retry: Option<Message>,
    /// Number of ticks that wait for a run to finish.
    pub waiting: u64,
    /// Last results, newest first.
    pub results: Vec<FinishedRun>,
    /// Missed ticks between these results, newest first.
    pub missed_ticks: Vec<MissedTicks>,
    /// Ticks that `cabloy run --failed` would repeat.
    #[serde(rename = "undone", skip_serializing_if = "FailedTicks::is_empty")]
    pub failed_ticks: FailedTicks,
    pub done: u64,
    pub failed: u64,
    #[serde(skip_serializing_if = "cabloy_model::syntax::is_default")]
    pub cancelled: u64,
    pub skipped: u64,
    pub missed: u64,
    #[serde(skip)]
    pub backfills: Vec<BackfillCounts>,
    /// Whether the leader itself has reported this state.
    #[serde(skip)]
    pub is_reported: bool,
}

/// Settings of a schedule, with their defaults.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Settings {
    /// Maximum number of retries after a failed attempt.
    pub retries: u32,
    /// Timeout of an attempt.
    pub timeout: Duration,
    /// What happens to a tick while an earlier run is open.
    pub overlap: Overlap,
}

/// Entry among the last runs.
#[derive(Clone, Copy, Debug)]
pub enum Past<'a> {
    Run(&'a FinishedRun),
    Missed(&'a MissedTicks),
}

impl Past<'_> {
    pub fn verdict(self) -> Verdict {
        match self {
            Self::Run(run) => run.verdict,
            Self::Missed(_) => Verdict::Missed,
        }
    }

    pub fn tick(self) -> Timestamp {
        match self {
            Self::Run(result) => result.tick,
            Self::Missed(missed) => missed.last,
        }
    }
}

/// What is known about a schedule, beside its spec.
pub struct Sources<'a> {
    /// Settings with defaults. `None` if the operator refuses the resource.
    pub plan: Option<&'a Plan>,
    pub report: Option<&'a ScheduleStatus>,
    pub stored: Option<&'a resource::status::ScheduleStatus>,
    pub has_pod: bool,
    pub has_leader: bool,
}

impl Evaluated for Schedule {
    fn name(&self) -> &str {
        &self.name
    }

    fn health(&self) -> Health {
        self.evaluation.health
    }
}

impl Schedule {
    /// Describes the schedule `spec`, or its shard called `name`.
    pub fn new(
        name: &str,
        spec: &resource::schedule::Schedule,
        sources: &Sources<'_>,
        now: Timestamp,
    ) -> Self {
        Self {
            description: spec
                .description
                .as_deref()
                .map(one_line)
                .filter(|text| !text.is_empty()),
            when: match (&spec.cron, &spec.every) {
                (Some(cron), _) => cron.trim().to_owned(),
                (None, Some(every)) => format!("every {every}"),
                (None, None) => String::new(),
            },
            every: spec
                .every
                .as_ref()
                .filter(|_| spec.cron.is_none())
                .map(ToString::to_string),
            time_zone: spec
                .cron
                .as_ref()
                .map(|_| spec.time_zone.clone().unwrap_or_else(|| "UTC".to_owned())),
            calendar: spec.calendar.clone(),
            target: target(&spec.target),
            is_suspended_by_manifest: spec.suspend == Some(true),
            ..Self::reported(name, sources, now)
        }
    }

    /// Returns the message of its evaluation, with the times in its zone.
    pub fn sentence(&self, local: &TimeZone) -> String {
        in_zone(&self.evaluation.message, &self.zone(local))
    }

    /// Describes the progress of a run that waits for its next attempt.
    pub fn retry_in(&self, local: &TimeZone) -> Option<String> {
        Some(in_zone(self.retry.as_ref()?, &self.zone(local)))
    }

    /// Returns the run whose failure is the problem of the schedule.
    pub fn failed_run(&self) -> Option<&FinishedRun> {
        if self.evaluation.problem?.advice() != Advice::RunLog {
            return None;
        }
        self.results.iter().find(|run| run.has_failed())
    }

    /// Counts the failed or missed ticks that have not run again.
    pub fn not_repeated(&self, texts: &Texts, local: &TimeZone) -> Option<String> {
        let unlisted = texts.unlisted_ticks(self.failed_ticks.unlisted);
        let Some(last) = self.failed_ticks.ranges.last() else {
            return unlisted;
        };
        let ticks = texts.ticks(self.failed_ticks.count());
        let last = zoned(last.last, &self.zone(local));
        let mut sentences = vec![fill(texts.not_repeated, &[&ticks, &last])];
        sentences.extend(unlisted);
        Some(sentences.join(texts.full_stop))
    }

    /// Describes a schedule without its spec. A native schedule has none.
    pub fn reported(name: &str, sources: &Sources<'_>, now: Timestamp) -> Self {
        let Sources {
            plan,
            report,
            stored,
            has_pod,
            has_leader,
        } = *sources;
        let was_suspended = stored.and_then(|stored| Health::named(stored.state.as_ref()?))
            == Some(Health::Suspended);
        let evidence = Evidence {
            name,
            is_suspended: plan.map_or(was_suspended, |plan| plan.suspend),
            has_pod,
            has_leader,
            report,
            stored: stored.and_then(resource::status::ScheduleStatus::stored),
        };
        let evaluation = evaluate(evidence, now);
        let mut status = report
            .cloned()
            .or_else(|| stored.map(from_stored))
            .unwrap_or_default();
        if evaluation.health == Health::Missed
            && status.missed_ticks.is_empty()
            && let Some(last) = evaluation.tick
        {
            // A stored status names only the latest one.
            status.missed_ticks.push(MissedTicks {
                last,
                ticks: 1,
                done: status.done,
                failed: status.failed,
                cancelled: status.cancelled,
            });
        }
        let is_stopped = [
            Health::Suspended,
            Health::Paused,
            Health::Disabled,
            Health::Ended,
            Health::NoPod,
        ]
        .contains(&evaluation.health)
            || !has_leader
            || evaluation.problem == Some(ProblemKind::ClockAhead);
        let (when, every, time_zone) = match status.timetable {
            Some(NativeTimetable::Cron { pattern, time_zone }) => (pattern, None, time_zone),
            Some(NativeTimetable::Every(interval)) => {
                let every = Duration::from_millis(interval).to_string();
                (format!("every {every}"), Some(every), None)
            }
            Some(NativeTimetable::Unknown(_)) | None => (String::new(), None, None),
        };
        Self {
            name: name.to_owned(),
            description: None,
            when,
            every,
            time_zone,
            calendar: None,
            target: "its bean, for each tenant".to_owned(),
            settings: plan.map(|plan| Settings {
                retries: plan.retry.limit,
                timeout: Duration::from_millis(
                    plan.default_timeout_ms.unwrap_or(plan.timeout_ms) - plan.target.grace_ms(),
                ),
                overlap: plan.overlap,
            }),
            state: state_name(&evaluation, !status.results.is_empty()),
            evaluation,
            suspension: None,
            is_suspended_by_manifest: false,
            next: match plan {
                _ if is_stopped => Vec::new(),
                Some(plan) => next_ticks(plan, now, NEXT_TICKS),
                None if is_native(name) => Vec::from_iter(status.next),
                None => Vec::new(),
            },
            runs: status.runs,
            retry: status.retry,
            waiting: status.waiting,
            results: status.results,
            missed_ticks: status.missed_ticks,
            failed_ticks: status.failed_ticks,
            done: status.done,
            failed: status.failed,
            cancelled: status.cancelled,
            skipped: status.skipped,
            missed: status.missed,
            backfills: status.requests.unwrap_or_default().backfills,
            is_reported: report.is_some(),
        }
    }

    /// Returns the zone in which views show its times: that of its cron expression, or else `local`.
    pub fn zone(&self, local: &TimeZone) -> TimeZone {
        let named = self.time_zone.as_deref().map(TimeZone::get);
        match named {
            Some(Ok(zone)) => zone,
            // The operator refuses an unknown zone, and says so.
            Some(Err(_)) | None => local.clone(),
        }
    }

    /// Says who has suspended the schedule, when, and why.
    pub fn suspended_by(&self, texts: &Texts, local: &TimeZone) -> Option<String> {
        let Suspension { by, at, reason } = self.suspension.as_ref()?;
        let who = fill(texts.suspended_by, &[by, &zoned(*at, &self.zone(local))]);
        Some(match reason {
            Some(reason) => format!("{who}{}{reason}", texts.colon),
            None => who,
        })
    }

    /// Returns the last runs and the missed ticks between them, newest first.
    pub fn past(&self) -> Vec<Past<'_>> {
        let mut past: Vec<_> = self.results.iter().map(Past::Run).collect();
        for missed in self.missed_ticks.iter().rev() {
            let runs_since =
                (self.done + self.failed + self.cancelled).saturating_sub(missed.runs_before());
            let index = usize::try_from(runs_since).map_or(past.len(), |runs| runs.min(past.len()));
            past.insert(index, Past::Missed(missed));
        }
        past
    }

    /// Returns one entry for each of the last ten runs and missed ticks, oldest first.
    pub fn last_outcomes(&self) -> Vec<Past<'_>> {
        let each = self.past().into_iter().flat_map(|entry| {
            let count = match entry {
                Past::Run(_) => 1,
                Past::Missed(missed) => usize::try_from(missed.ticks).unwrap_or(MAX_RESULTS),
            };
            std::iter::repeat_n(entry, count)
        });
        let mut last_outcomes: Vec<_> = each.take(MAX_RESULTS).collect();
        last_outcomes.reverse();
        last_outcomes
    }

    /// Returns the pod of the open run, or else of the last one, if the schedule runs on any pod.
    pub fn pod(&self) -> Option<&str> {
        self.runs
            .first()
            .map(|run| &run.pod)
            .or(self.results.first().map(|run| &run.pod))?
            .as_deref()
    }

    /// Returns whether a run is open. Between two attempts it is not among `runs`.
    pub fn is_open(&self) -> bool {
        !self.runs.is_empty() || self.retry.is_some()
    }

    /// Returns a warning for a person who starts another run while one is open.
    pub fn open_run_warning(&self) -> Option<String> {
        let run = self.runs.first()?;
        if is_native(&self.name) {
            return Some(format!(
                "warning: the run of {} is still open; a manual run waits for it",
                run.tick
            ));
        }
        let pod = run.pod.as_ref().map(|pod| format!(" in pod {pod}"));
        Some(format!(
            "warning: the run of {} is still open{}; a manual run starts beside it, whatever \
             `overlap` says",
            run.tick,
            pod.unwrap_or_default()
        ))
    }
}

/// Returns the state for scripts, which expect `New` before the first result, and `Failed` for a run without a result.
fn state_name(evaluation: &ScheduleHealth, has_results: bool) -> &'static str {
    match (evaluation.health, evaluation.problem) {
        (Health::Unknown, Some(ProblemKind::TickUnknown)) => "Failed",
        (Health::NotRunYet | Health::Cancelled, _) => "New",
        (Health::Running | Health::Unknown | Health::NoPod, _) if !has_results => "New",
        (health, _) => health.as_str(),
    }
}

#[expect(clippy::ref_option, reason = "serde needs it")]
fn serialize_sentence<S: serde::Serializer>(
    message: &Option<Message>,
    to: S,
) -> Result<S::Ok, S::Error> {
    message.as_ref().map(Message::sentence).serialize(to)
}

/// Writes the field `problem`, if there is one.
fn serialize_problem<S: serde::Serializer>(
    evaluation: &ScheduleHealth,
    to: S,
) -> Result<S::Ok, S::Error> {
    let mut fields = serde_json::json!({});
    if let Some(reason) = evaluation.problem {
        fields["problem"] = serde_json::json!({
            "reason": reason,
            "message": evaluation.message.sentence(),
            "tick": evaluation.tick,
        });
    }
    fields.serialize(to)
}

/// Returns the first `count` ticks after `time`.
pub fn next_ticks(schedule: &Plan, time: Timestamp, count: usize) -> Vec<Timestamp> {
    let Ok(table) = Timetable::new(schedule) else {
        return Vec::new();
    };
    std::iter::successors(table.next_after(time), |tick| table.next_after(*tick))
        .take(count)
        .collect()
}

/// Converts the operator's summary of a schedule. It contains only the last result.
fn from_stored(stored: &resource::status::ScheduleStatus) -> ScheduleStatus {
    ScheduleStatus {
        results: stored.result().into_iter().collect(),
        failed: stored.failed.map_or(0, i64::unsigned_abs),
        missed: stored.missed.map_or(0, i64::unsigned_abs),
        ..ScheduleStatus::default()
    }
}

fn target(target: &Target) -> String {
    let Target {
        http,
        bean,
        queue,
        broadcast,
        command,
    } = target;
    if let Some(http) = http {
        format!("{} {}", http.method.unwrap_or_default().as_str(), http.path)
    } else if let Some(argv) = command {
        crate::format::command_line(argv)
    } else if let Some(bean) = bean {
        format!("bean {}.{}", bean.module, bean.name)
    } else if let Some(queue) = queue {
        format!("queue {}.{}", queue.module, queue.queue_name)
    } else if let Some(broadcast) = broadcast {
        format!(
            "broadcast {}.{}",
            broadcast.module, broadcast.broadcast_name
        )
    } else {
        String::new()
    }
}
