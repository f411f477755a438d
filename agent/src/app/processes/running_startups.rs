//! Tells an app that runs its startups from one that is down.
//!
//! The frameworks migrate the database at boot, and answer no health check meanwhile. That can take minutes, in which
//! nobody should restart the pod. So the status names the startup instead of the failed check.

use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::{
    problem::ProblemKind,
    reports::{agent_problem::Problem, agent_status::AgentStatus},
    syntax::{foreign_text::ForeignText, one_line::one_line},
};
use jiff::{SignedDuration, Timestamp};
use serde::Deserialize;

use super::Processes;
use super::startup_failures::is_migration;

/// Duration from which a startup is reported. Each boot has many shorter ones, which should cause no Events.
const REPORT_AFTER: SignedDuration = SignedDuration::from_secs(3);

/// Duration from which a startup may hang, so that the app counts as unhealthy. Receivers get a message five minutes
/// later, which is the default of a Deployment's `progressDeadlineSeconds`.
const UNHEALTHY_AFTER: SignedDuration = SignedDuration::from_mins(5);

/// Time in which the health check notices that the last startup has finished.
const HEALTH_CHECK_GRACE: SignedDuration = SignedDuration::from_secs(5);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
enum Phase {
    AwaitingLock,
    /// An unknown phase counts as this, so that no restart cuts it off.
    #[serde(other)]
    Running,
}

/// Unfinished startup of a process, as `preload/running-startups.cjs` reports it.
#[derive(Clone, Debug, Deserialize)]
pub(super) struct RunningStartup {
    startup: ForeignText,
    /// Absent for a startup of the whole app.
    tenant: Option<ForeignText>,
    phase: Phase,
    /// Start of the phase.
    since: Timestamp,
}

impl RunningStartup {
    fn name(&self) -> Message {
        let tenant = match self.tenant.as_deref() {
            None => Message::default(),
            Some("") => " of the default tenant".into(),
            Some(tenant) => message![" of tenant ", Message::tenant(one_line(tenant))],
        };
        let purpose = if is_migration(&self.startup) {
            " (migrations by fileVersion)"
        } else {
            ""
        };
        message!["startup ", one_line(&self.startup), tenant, purpose]
    }

    fn age(&self, now: Timestamp) -> SignedDuration {
        SignedDuration::from_secs(now.duration_since(self.since).as_secs().max(0))
    }

    fn progress(&self, now: Timestamp) -> Message {
        let (name, age) = (self.name(), self.age(now));
        match self.phase {
            Phase::Running => message!["the app has been running ", name, " for {age:#}"],
            // Without a duration, all waiting pods share one line of the resource's status.
            Phase::AwaitingLock => message!["the app waits for the lock of ", name],
        }
    }
}

impl Processes {
    /// Returns the start of the newest migration that a process runs. One that only waits for the lock may be stopped.
    pub(crate) fn migrating_since(&self) -> Option<Timestamp> {
        self.reports
            .values()
            .filter_map(|report| report.running.as_ref())
            .filter(|startup| startup.phase == Phase::Running && is_migration(&startup.startup))
            .map(|startup| startup.since)
            .max()
    }

    /// Adds the startup that the app runs to a status, in place of its symptoms.
    pub(crate) fn report_running_startup(&self, status: &mut AgentStatus, now: Timestamp) {
        if !self.are_watched {
            return;
        }
        let running = self
            .reports
            .values()
            .filter_map(|report| report.running.as_ref())
            .min_by_key(|startup| (startup.phase != Phase::Running, startup.since));
        let is_serving = status.ready && status.app.was_healthy;

        if let Some(startup) = running
            && startup.age(now) >= REPORT_AFTER
        {
            status.problems.push(Problem {
                reason: if is_serving {
                    ProblemKind::TenantStarting
                } else {
                    ProblemKind::NativeStartupRunning
                },
                message: startup.progress(now),
                path: None,
            });
        }

        // An error stays visible while the app tries that startup again.
        let has_failed = self.failures().iter().any(|failure| !failure.optional);
        if is_serving || has_failed {
            return;
        }
        let is_recent = |at| now.duration_since(at) < HEALTH_CHECK_GRACE;
        if let Some(startup) = running {
            replace_symptoms(status, startup, now);
        } else if !self.reports.is_empty() && self.startup_seen_at.is_some_and(is_recent) {
            remove_symptoms(status);
        }
    }
}

fn replace_symptoms(status: &mut AgentStatus, startup: &RunningStartup, now: Timestamp) {
    if !status.app.healthy {
        status.app.message = Some(startup.progress(now));
    }
    if startup.age(now) < UNHEALTHY_AFTER {
        remove_symptoms(status);
        return;
    }
    for problem in &mut status.problems {
        if problem.reason == ProblemKind::AppUnhealthy {
            // The operator copies this message into the agents' file, so it must not change each second.
            problem.message = message![
                startup.name(),
                " has not finished within {UNHEALTHY_AFTER:#}"
            ];
        }
    }
}

fn remove_symptoms(status: &mut AgentStatus) {
    let symptoms = [ProblemKind::AppUnhealthy, ProblemKind::NotWarm];
    status
        .problems
        .retain(|problem| !symptoms.contains(&problem.reason));
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    const REFUSED: &str = "AppUnhealthy: refused";
    const START: Timestamp = Timestamp::UNIX_EPOCH;

    fn report(phase: &str) -> Value {
        json!({"running": {"startup": "shop:seed", "phase": phase, "since": START}})
    }

    fn processes(reports: &[Value]) -> Processes {
        let mut processes = Processes {
            are_watched: true,
            ..Processes::default()
        };
        for (id, report) in (0..).zip(reports) {
            processes.record_report(id, serde_json::from_value(report.clone()).unwrap());
        }
        processes
    }

    #[test]
    fn an_app_has_booted_when_it_answers_and_its_startups_have_finished() {
        use cabloy_model::reports::agent_status::BootState::{Done, Failed, Starting};

        let started = [json!({"started": true})];
        let starts = [json!({"started": false})];
        let failure = json!({"startup": "shop:seed", "message": "no", "blocks": true});
        for (reports, is_healthy, expected) in [
            (&[][..], false, Starting),
            (&[], true, Done),
            (&starts, true, Starting),
            (&started, false, Starting),
            (&started, true, Done),
            (&[json!({"failures": [failure]})], false, Failed),
        ] {
            let state = processes(reports).boot_state(is_healthy);
            assert_eq!(state, expected, "{reports:?} {is_healthy}");
        }
    }

    fn unhealthy() -> AgentStatus {
        let problems = json!([{"reason": "AppUnhealthy", "message": "refused"}]);
        AgentStatus {
            problems: serde_json::from_value(problems).unwrap(),
            ..AgentStatus::default()
        }
    }

    fn lines(processes: &Processes, mut status: AgentStatus, now: Timestamp) -> Vec<String> {
        processes.report_running_startup(&mut status, now);
        status
            .problems
            .iter()
            .map(|problem| format!("{}: {}", problem.reason, problem.message.as_str()))
            .collect()
    }

    #[test]
    fn a_startup_explains_a_failed_check_unless_it_has_failed_or_hangs() {
        let runs = |time| {
            format!("NativeStartupRunning: the app has been running startup shop:seed for {time}")
        };
        let waits = "NativeStartupRunning: the app waits for the lock of startup shop:seed";
        let hangs = "AppUnhealthy: startup shop:seed has not finished within 5m";
        let mut retry = report("running");
        retry["failures"] = json!([{"startup": "shop:seed", "message": "no", "blocks": true}]);
        let two_workers = vec![report("awaitingLock"), report("running")];
        for (reports, seconds, expected) in [
            (vec![json!({})], 60, vec![REFUSED.to_owned()]),
            (vec![report("running")], 2, vec![]),
            (vec![report("running")], 125, vec![runs("2m 5s")]),
            (vec![report("awaitingLock")], 125, vec![waits.to_owned()]),
            (two_workers, 9, vec![runs("9s")]),
            (vec![retry], 9, vec![REFUSED.to_owned(), runs("9s")]),
            (
                vec![report("running")],
                300,
                vec![hangs.to_owned(), runs("5m")],
            ),
        ] {
            let now = START + SignedDuration::from_secs(seconds);
            assert_eq!(lines(&processes(&reports), unhealthy(), now), expected);
        }
    }

    #[test]
    fn a_tenant_that_starts_in_a_serving_pod_is_a_hint_and_hides_no_fault() {
        let mut report = report("running");
        report["running"]["tenant"] = "north".into();
        let mut status = unhealthy();
        status.ready = true;
        status.app.was_healthy = true;
        let hint =
            "TenantStarting: the app has been running startup shop:seed of tenant north for 3s";
        let lines = lines(&processes(&[report]), status, START + REPORT_AFTER);
        assert_eq!(lines, [REFUSED, hint]);
    }

    #[test]
    fn after_the_last_startup_only_a_running_app_gets_time_for_its_check() {
        let now = Timestamp::now();
        let mut processes = processes(&[report("running")]);
        processes.record_report(0, super::super::ProcessReport::default());
        assert_eq!(lines(&processes, unhealthy(), now), [""; 0]);
        let later = Timestamp::now() + HEALTH_CHECK_GRACE;
        assert_eq!(lines(&processes, unhealthy(), later), [REFUSED]);
        processes.record_exit(0);
        assert_eq!(lines(&processes, unhealthy(), now), [REFUSED]);
    }
}
