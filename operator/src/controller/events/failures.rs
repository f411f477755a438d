//! Events about failed schedules and startup tasks.
//!
//! This is a pure computation: it compares the counts in the status with those that were already reported. So each
//! failure is reported once, and many failures are combined into one Event.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use cabloy_crds::resource::status::{CabloyClusterStatus, ScheduleStatus, StartupStatus};
use cabloy_model::finished_run::ReportedVerdict;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_status::{AgentStatus, StartupState};
use jiff::Timestamp;

/// Minimum interval between two reports for a resource. Failures in between are combined.
pub const MIN_INTERVAL: Duration = Duration::from_secs(30);

/// Minimum number of schedules with the same kind of failure that one Event combines.
const AGGREGATION_THRESHOLD: usize = 10;

/// Event about a failure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailureEvent {
    /// Reason of the Event: the kind of failure.
    pub reason: &'static str,
    /// Action of the Event. Events with the same reason and action form a series.
    pub action: String,
    /// Description for people.
    pub note: String,
}

/// Reported counts of a schedule.
#[derive(Clone, Copy, Debug, Default)]
struct ReportedCounts {
    failed: i64,
    missed: i64,
    paused: bool,
}

impl ReportedCounts {
    /// Returns the counts to treat as already reported, for a schedule that appears for the first time. Counts have no
    /// times, so all may be older than `since`. Only a failed last run whose tick is at or after `since` counts as new.
    fn before(schedule: &ScheduleStatus, since: Timestamp) -> Self {
        let mut counts = Self::of(schedule);
        let tick = schedule.last_tick.as_deref().map(str::parse::<Timestamp>);
        let is_recent = matches!(tick, Some(Ok(tick)) if tick >= since);
        let has_failed = matches!(
            schedule.last_result,
            Some(ReportedVerdict::Failed | ReportedVerdict::Unknown)
        );
        if is_recent && has_failed && counts.failed > 0 {
            counts.failed -= 1;
            counts.paused = false;
        }
        counts
    }

    fn of(schedule: &ScheduleStatus) -> Self {
        Self {
            failed: schedule.failed.unwrap_or_default(),
            missed: schedule.missed.unwrap_or_default(),
            paused: schedule.paused.unwrap_or_default(),
        }
    }
}

/// Reported failures of a resource.
#[derive(Debug)]
pub struct ReportedFailures {
    schedules: BTreeMap<String, ReportedCounts>,
    /// Failed startup tasks, with their revision.
    startups: BTreeMap<String, Option<String>>,
    /// Start of the reports. Redis may have counts from before, for example after a restore.
    since: Timestamp,
    last: Option<Instant>,
}

impl ReportedFailures {
    /// Treats all failures in the status as reported, because a former process of the operator may have reported them.
    #[must_use]
    pub fn new(before: Option<&CabloyClusterStatus>, since: Timestamp) -> Self {
        let schedules = before.into_iter().flat_map(|status| &status.schedules);
        let startups = before.into_iter().flat_map(|status| &status.startups);
        Self {
            schedules: schedules
                .filter(|schedule| schedule.failed.is_some())
                .map(|schedule| (schedule.name.clone(), ReportedCounts::of(schedule)))
                .collect(),
            startups: startups
                .filter(|task| has_failed(task))
                .map(|task| (task.name.clone(), task.revision.clone()))
                .collect(),
            since,
            last: None,
        }
    }

    /// Returns the new failures at `now`, and marks them as reported.
    ///
    /// Returns none if the last report was less than [`MIN_INTERVAL`] ago.
    pub fn new_failures(
        &mut self,
        status: &CabloyClusterStatus,
        now: Instant,
    ) -> Vec<FailureEvent> {
        let CabloyClusterStatus {
            schedules,
            startups,
            ..
        } = status;
        if self
            .last
            .is_some_and(|last| now.duration_since(last) < MIN_INTERVAL)
        {
            return Vec::new();
        }
        let mut all = self.schedule_failures(schedules);
        all.extend(self.startup_failures(startups));
        if !all.is_empty() {
            self.last = Some(now);
        }
        all
    }

    fn schedule_failures(&mut self, schedules: &[ScheduleStatus]) -> Vec<FailureEvent> {
        // A schedule has counts only after a leader has reported on it.
        let schedules: Vec<_> = schedules
            .iter()
            .filter(|schedule| schedule.failed.is_some())
            .collect();
        if schedules.is_empty() {
            return Vec::new();
        }
        let mut by_reason: BTreeMap<&'static str, Vec<(&str, String)>> = BTreeMap::new();
        for schedule in &schedules {
            let name = schedule.name.as_str();
            let counts = ReportedCounts::of(schedule);
            let reported = match self.schedules.get(name) {
                Some(reported) => *reported,
                None => ReportedCounts::before(schedule, self.since),
            };
            if counts.failed > reported.failed {
                let (kind, last) = match schedule.last_result {
                    Some(ReportedVerdict::Unknown) => {
                        (ProblemKind::TickUnknown, "no result in time")
                    }
                    _ => (
                        ProblemKind::TickFailed,
                        schedule.message.as_deref().unwrap_or("done"),
                    ),
                };
                let runs = pluralize(counts.failed - reported.failed, "run");
                let tick = schedule.last_tick.as_deref().unwrap_or_default();
                let note = format!("{runs} failed or had no result; the last is of {tick}: {last}");
                by_reason
                    .entry(kind.as_str())
                    .or_default()
                    .push((name, note));
            }
            if counts.missed > reported.missed {
                let ticks = pluralize(counts.missed - reported.missed, "tick");
                by_reason
                    .entry(ProblemKind::TicksMissed.as_str())
                    .or_default()
                    .push((
                        name,
                        format!("{ticks} missed: no agent could start the run in time"),
                    ));
            }
            if counts.paused && !reported.paused {
                let note = "paused after a failure, because pauseOnFailure is set; edit or \
                            trigger it to resume it";
                by_reason
                    .entry(ProblemKind::SchedulePaused.as_str())
                    .or_default()
                    .push((name, note.to_owned()));
            }
        }

        // A removed schedule may return with the same name. Then it counts as new.
        self.schedules = schedules
            .iter()
            .map(|schedule| (schedule.name.clone(), ReportedCounts::of(schedule)))
            .collect();
        by_reason
            .into_iter()
            .flat_map(|(reason, failures)| aggregate(reason, "RunSchedule", &failures))
            .collect()
    }

    fn startup_failures(&mut self, startups: &[StartupStatus]) -> Vec<FailureEvent> {
        // Without agents, the status of the startup tasks is unknown.
        if startups.is_empty() {
            return Vec::new();
        }
        let failed: BTreeMap<_, _> = startups
            .iter()
            .filter(|task| has_failed(task))
            .map(|task| (task.name.clone(), task))
            .collect();
        let new: Vec<(&str, String)> = failed
            .values()
            .filter(|task| self.startups.get(&task.name) != Some(&task.revision))
            .map(|task| {
                let message = task.message.as_str();
                (
                    task.name.as_str(),
                    format!("all attempts failed; the last with {message}"),
                )
            })
            .collect();
        let new = aggregate(ProblemKind::StartupFailed.as_str(), "RunStartup", &new);
        self.startups = failed
            .into_iter()
            .map(|(name, task)| (name, task.revision.clone()))
            .collect();
        new
    }
}

/// Returns the schedules and startup tasks of a status, for [`ReportedFailures::new_failures`].
///
/// The status has the error of a run as plain text. Only the leader's report says which part the app has written.
#[must_use]
pub fn without_app_text(
    status: &CabloyClusterStatus,
    leader: Option<&AgentStatus>,
) -> CabloyClusterStatus {
    let mut schedules = status.schedules.clone();
    for schedule in schedules.iter_mut().filter(|known| known.message.is_some()) {
        let last = leader
            .into_iter()
            .flat_map(AgentStatus::all_schedules)
            .find(|report| report.name == schedule.name)
            .and_then(|report| report.results.first());
        schedule.message = Some(match last {
            Some(run) => run.failure().for_event().to_string(),
            None => "see the status".to_owned(),
        });
    }
    let mut startups = status.startups.clone();
    for task in &mut startups {
        task.message = task.message.for_event();
    }
    CabloyClusterStatus {
        schedules,
        startups,
        ..CabloyClusterStatus::default()
    }
}

fn has_failed(startup: &StartupStatus) -> bool {
    startup.state == StartupState::Failed
}

fn pluralize(count: i64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Returns one Event for each name, or one for all if there are many.
fn aggregate(reason: &'static str, action: &str, failures: &[(&str, String)]) -> Vec<FailureEvent> {
    if failures.len() >= AGGREGATION_THRESHOLD {
        let all: Vec<_> = failures
            .iter()
            .map(|(name, note)| format!("{name}: {note}"))
            .collect();
        return vec![FailureEvent {
            reason,
            action: format!("{action}s"),
            note: all.join("; "),
        }];
    }
    let one = |(name, note): &(&str, String)| FailureEvent {
        reason,
        action: format!("{action}/{name}"),
        note: format!("{name}: {note}"),
    };
    failures.iter().map(one).collect()
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;
    use crate::controller::events::{MAX_NOTE, truncate_note};

    /// Returns a schedule whose last run is done, has no result, or failed with the message `last`.
    fn schedule(name: &str, failed: i64, missed: i64, last: &str) -> ScheduleStatus {
        let result = match last {
            "Done" => ReportedVerdict::Done,
            "Unknown" => ReportedVerdict::Unknown,
            _ => ReportedVerdict::Failed,
        };
        ScheduleStatus {
            name: name.into(),
            failed: Some(failed),
            missed: Some(missed),
            last_tick: Some("2026-11-23T03:00:00Z".into()),
            last_result: Some(result),
            message: Some(last.into()),
            ..ScheduleStatus::default()
        }
    }

    fn status(schedules: &[ScheduleStatus]) -> CabloyClusterStatus {
        CabloyClusterStatus {
            schedules: schedules.to_vec(),
            ..CabloyClusterStatus::default()
        }
    }

    fn reasons(all: &[FailureEvent]) -> Vec<(&str, &str)> {
        all.iter()
            .map(|event| (event.reason, event.action.as_str()))
            .collect()
    }

    #[test]
    fn each_failure_is_reported_once_and_not_too_often() {
        let mut reported = ReportedFailures::new(None, Timestamp::MIN);
        let start = Instant::now();
        assert_matches!(
            reported.new_failures(
                &status(&[schedule("a", 0, 0, "Done"), schedule("b", 0, 0, "Done")]),
                start
            )[..],
            []
        );
        let first = reported.new_failures(
            &status(&[schedule("a", 1, 0, "Gone"), schedule("b", 0, 3, "Done")]),
            start,
        );
        assert_eq!(
            reasons(&first),
            [
                ("TickFailed", "RunSchedule/a"),
                ("TicksMissed", "RunSchedule/b")
            ]
        );
        assert!(
            first[0].note.contains("1 run ") && first[0].note.contains("Gone"),
            "{}",
            first[0].note
        );
        assert!(first[1].note.contains("3 ticks"), "{}", first[1].note);
        let next = status(&[schedule("a", 4, 0, "Unknown"), schedule("b", 0, 3, "Done")]);
        assert!(
            reported
                .new_failures(&next, start + MIN_INTERVAL / 2)
                .is_empty(),
            "it gathers"
        );
        let second = reported.new_failures(&next, start + MIN_INTERVAL);
        assert_eq!(reasons(&second), [("TickUnknown", "RunSchedule/a")]);
        assert!(second[0].note.contains("3 runs "), "{}", second[0].note);
        assert_matches!(
            reported.new_failures(&next, start + 3 * MIN_INTERVAL)[..],
            []
        );
    }

    #[test]
    fn failures_are_not_reported_twice_without_a_leader_or_after_a_restart() {
        let known = status(&[schedule("a", 7, 2, "Gone")]);
        let mut reported = ReportedFailures::new(Some(&known), Timestamp::MAX);
        let now = Instant::now();
        assert_matches!(reported.new_failures(&known, now)[..], []);
        assert_matches!(reported.new_failures(&status(&[]), now)[..], []);
        assert!(
            reported.new_failures(&known, now).is_empty(),
            "a leader is back"
        );
        assert!(
            reported
                .new_failures(&status(&[schedule("a", 1, 0, "Done")]), now)
                .is_empty(),
            "the masters have forgotten"
        );
        assert_eq!(
            reported
                .new_failures(&status(&[schedule("a", 2, 0, "Gone")]), now)
                .len(),
            1
        );
        let mut leaderless = ReportedFailures::new(Some(&status(&[])), Timestamp::MAX);
        assert!(
            leaderless.new_failures(&known, now).is_empty(),
            "it may have been reported"
        );
        assert_eq!(
            leaderless
                .new_failures(&status(&[schedule("a", 8, 2, "Gone")]), now)
                .len(),
            1
        );
    }

    #[test]
    fn a_restored_resource_reports_no_old_failure() {
        for (last, since) in [("Done", Timestamp::MIN), ("Gone", Timestamp::MAX)] {
            let mut reported = ReportedFailures::new(None, since);
            // The leader reports the native schedules later than the others.
            let schedules = [schedule("a", 4, 2, last), schedule("app/b", 4, 2, last)];
            for known in [&schedules[..1], &schedules[..]] {
                assert_eq!(reported.new_failures(&status(known), Instant::now()), []);
            }
        }
    }

    #[test]
    fn many_failures_share_one_event_of_limited_length() {
        let many: Vec<_> = (0..100)
            .map(|index| schedule(&format!("ü{index}"), 1, 0, "Gone"))
            .collect();
        let all = ReportedFailures::new(None, Timestamp::MIN)
            .new_failures(&status(&many), Instant::now());
        assert_eq!(reasons(&all), [("TickFailed", "RunSchedules")]);
        let note = truncate_note(all[0].note.clone());
        assert!(
            (1_000..=MAX_NOTE).contains(&note.len()) && note.ends_with('…'),
            "{}",
            note.len()
        );
        assert_eq!(truncate_note("short".into()), "short");
    }

    #[test]
    fn pauses_and_failed_startups_are_reported_once() {
        let startup = |state: StartupState, revision: &str| StartupStatus {
            name: "migrate".into(),
            revision: Some(revision.into()),
            state,
            message: "ServerError: 500".into(),
            ..StartupStatus::default()
        };
        let with = |paused: bool, task: StartupStatus| CabloyClusterStatus {
            schedules: vec![ScheduleStatus {
                paused: paused.then_some(true),
                ..schedule("a", 0, 0, "Done")
            }],
            startups: vec![task],
            ..CabloyClusterStatus::default()
        };
        let mut reported = ReportedFailures::new(None, Timestamp::MIN);
        let now = Instant::now();
        assert_eq!(
            reported.new_failures(&with(false, startup(StartupState::Running, "r1")), now),
            []
        );
        let first = reported.new_failures(&with(true, startup(StartupState::Failed, "r1")), now);
        assert_eq!(
            reasons(&first),
            [
                ("SchedulePaused", "RunSchedule/a"),
                ("StartupFailed", "RunStartup/migrate")
            ]
        );
        assert!(
            first[1].note.contains("ServerError: 500"),
            "{}",
            first[1].note
        );
        assert_matches!(
            reported.new_failures(
                &with(true, startup(StartupState::Failed, "r1")),
                now + MIN_INTERVAL
            )[..],
            []
        );
        assert_matches!(
            reported.new_failures(
                &with(false, startup(StartupState::Running, "r2")),
                now + MIN_INTERVAL
            )[..],
            []
        );
        assert_eq!(
            reported
                .new_failures(
                    &with(true, startup(StartupState::Failed, "r2")),
                    now + MIN_INTERVAL
                )
                .len(),
            2
        );
    }
}
