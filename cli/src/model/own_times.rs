//! Shows the times in messages of the operator and the agents in the reader's zone.
//!
//! Those messages have times in UTC. Many also quote the app or the user, whose text must stay as
//! it is. So a time is converted only if the message quotes nobody, or if a field says that the
//! time is ours. This module does no I/O.

use cabloy_crds::agent_status::{AgentStatus, ScheduleStatus};
use cabloy_crds::problem::{ProblemKind, Trait};
use cabloy_crds::resource::StartupStatus;
use cabloy_crds::schedule_state::Evaluation;
use cabloy_crds::task_id::is_native;
use jiff::Timestamp;
use jiff::tz::TimeZone;

use crate::format::{in_zone, zoned};

/// The times in a message that we have written ourselves.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OwnTimes {
    /// The message quotes nobody.
    All,
    /// The message names each of these once. A quotation after it may repeat it.
    These(Vec<Timestamp>),
}

impl OwnTimes {
    pub fn of_startups(tasks: &[StartupStatus]) -> Self {
        let times = tasks
            .iter()
            .filter_map(|task| task.until.as_ref()?.parse().ok());
        Self::These(times.collect())
    }

    pub fn of_agent(agent: &AgentStatus) -> Self {
        Self::These(
            agent
                .startups
                .iter()
                .filter_map(|task| task.until)
                .collect(),
        )
    }

    pub fn of_evaluation(name: &str, evaluation: &Evaluation, status: &ScheduleStatus) -> Self {
        let times = match evaluation.problem {
            Some(kind) if kind.has(Trait::OwnTimes) => return Self::All,
            // No call of ours precedes a native run, so the cause has no answer of the app.
            Some(ProblemKind::TickOverdue) if is_native(name) => return Self::All,
            Some(ProblemKind::TickOverdue) => status
                .delayed
                .as_ref()
                .map(|delayed| delayed.due)
                .into_iter()
                .chain(status.next)
                .collect(),
            Some(_) => {
                let failed = status.results.iter().find(|run| run.has_failed());
                Vec::from_iter(evaluation.tick.or(failed.map(|run| run.tick)))
            }
            None => Vec::from_iter(status.retry_at),
        };
        Self::These(times)
    }

    pub fn convert(&self, message: &str, zone: &TimeZone) -> String {
        let Self::These(times) = self else {
            return in_zone(message, zone);
        };
        let mut message = message.to_owned();
        for (index, time) in times.iter().enumerate() {
            if times[..index].contains(time) {
                continue;
            }
            // Some messages leave out the fraction of a second.
            let forms = [time.to_string(), format!("{time:.0}")];
            if let Some(form) = forms.iter().find(|form| message.contains(*form)) {
                message = message.replacen(form, &zoned(*time, zone), 1);
            }
        }
        message
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use cabloy_crds::diagnosis::Finding;
    use serde_json::json;

    use super::*;
    use crate::fixtures::{leader, now, pods, shop, state, zone};

    use crate::model::app::App;

    const TICK: &str = "2026-12-16T19:00:00Z";

    fn app_of(leader: AgentStatus) -> App {
        let agents = BTreeMap::from([(leader.pod.clone(), leader)]);
        crate::model::app::app(&shop(&json!({})), Some(&pods()), &agents, now())
    }

    #[test]
    fn the_tick_of_a_failure_is_converted_and_the_same_time_in_its_error_is_not() {
        let mut leader = leader();
        leader.schedules[0].results[0].message = format!("no rows at {TICK}");
        let app = app_of(leader);
        let finding = app
            .diagnosis
            .iter()
            .find(|finding| finding.kind() == ProblemKind::TickFailed)
            .unwrap();
        assert_eq!(
            app.own_times(finding).convert(&finding.message, &zone()),
            format!(
                "nightly-report at 2026-12-17 03:00 Asia/Shanghai: ServerError: no rows at {TICK}"
            )
        );
    }

    #[test]
    fn the_time_of_a_retry_is_converted_and_one_in_its_error_is_not() {
        let mut leader = leader();
        leader.schedules[0].retry = Some(format!("down since {TICK}; 2026-12-17T02:16:00Z"));
        leader.schedules[0].retry_at = "2026-12-17T02:16:00Z".parse().ok();
        assert_eq!(
            app_of(leader).schedules[0].retry_in(&zone()).unwrap(),
            format!("down since {TICK}; 2026-12-17 10:16 Asia/Shanghai")
        );
    }

    #[test]
    fn a_problem_that_quotes_the_user_or_the_app_keeps_its_times() {
        let mut app = state(&json!({}));
        app.startups[0].until = Some(TICK.to_owned());
        for (kind, expected) in [
            (ProblemKind::StateLost, "2026-12-17 03:00 Asia/Shanghai"),
            (
                ProblemKind::StartupPending,
                "2026-12-17 03:00 Asia/Shanghai",
            ),
            (
                ProblemKind::StartupBypassed,
                "2026-12-17 03:00 Asia/Shanghai",
            ),
            (
                ProblemKind::SuspensionLost,
                "2026-12-17 03:00 Asia/Shanghai",
            ),
            (ProblemKind::StartupFailed, TICK),
            (ProblemKind::JobsFailing, TICK),
            (ProblemKind::BadTrigger, TICK),
        ] {
            let times = app.own_times(&Finding::new(kind, TICK));
            assert_eq!(times.convert(TICK, &zone()), expected, "{kind}");
        }
    }
}
