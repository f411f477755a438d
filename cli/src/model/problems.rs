//! Collects the problems of an app from the status and from the agents. This module does no I/O.
//!
//! The status has the operator's diagnosis, which may be seconds old, or hours if the operator is down. So the answers
//! of agents replace the parts of it that they know better.

use cabloy_crds::resource::status::{CabloyClusterStatus, RequestStatus};
use cabloy_diagnosis::finding::reported::{self, Report};
use cabloy_diagnosis::finding::{Finding, diagnose};
use cabloy_diagnosis::schedule_state::Health;
use cabloy_diagnosis::schedule_view::ScheduleView;
use cabloy_diagnosis::texts::{EN, fill};
use cabloy_model::condition::{ConditionStatus, ConditionType};
use cabloy_model::failed_ticks::FailedTicks;
use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::problem::{ProblemKind, Source, Trait};
use cabloy_model::remedy::Remedy;
use cabloy_model::reports::agent_status::AgentStatus;
use cabloy_model::task_id::{TaskId, is_native};
use cabloy_plan::pod_fault::PodFault;

use crate::model::pod::Pod;
use crate::model::schedule::Schedule;

/// What is known about the operator.
#[derive(Debug)]
pub enum Operator {
    /// Nothing shows that it is down.
    Present,
    /// It is down, as the message says. So its status may be old.
    Down(Message),
    /// The agents run on this computer, without an operator.
    Absent,
}

/// Everything that a command has read about an app.
pub struct Observations<'a> {
    pub operator: &'a Operator,
    pub status: &'a CabloyClusterStatus,
    pub agents: &'a [&'a AgentStatus],
    pub leader: Option<&'a AgentStatus>,
    pub schedules: &'a [Schedule],
    pub pods: &'a [Pod],
    /// Hints about native schedules that no leader reports.
    pub not_watched: &'a [String],
}

impl Observations<'_> {
    /// Returns all problems and hints, the cause first.
    pub fn diagnosis(&self) -> Vec<Finding> {
        let mut findings = Vec::new();
        if let Operator::Down(message) = self.operator {
            findings.push(Finding::new(ProblemKind::OperatorDown, message));
        }

        findings.extend(
            stored(self.status)
                .into_iter()
                .filter(|finding| self.relies_on_status(finding.kind())),
        );
        self.add_reported(&mut findings);
        self.add_pod_fault(&mut findings);
        findings.extend(self.no_leader(&findings));

        let views: Vec<_> = ScheduleView::all(self.schedules).collect();
        findings.extend(self.schedules.iter().filter_map(of_schedule));
        let is_suspended = |schedule: &Schedule| schedule.evaluation.health == Health::Suspended;
        let wanted: Vec<_> = views
            .iter()
            .filter(|view| !view.shards.iter().all(is_suspended))
            .map(|view| &view.worst.name)
            .collect();
        if wanted.is_empty() && !views.is_empty() {
            let message = "no schedule runs, because all are suspended";
            findings.push(Finding::new(ProblemKind::AllSuspended, message));
        }

        findings.extend(
            self.not_watched
                .iter()
                .map(|hint| Finding::new(ProblemKind::NotWatched, hint)),
        );
        let abandoned = self.status.requests.iter().filter_map(RequestStatus::hint);
        findings.extend(abandoned.map(|hint| Finding::new(ProblemKind::RequestAbandoned, hint)));
        let need_leader = wanted.iter().filter(|name| !is_native(name));
        diagnose(findings, self.agents, need_leader.count())
    }

    /// Adds what the agents know better than the status. That includes the fault of a pod whose app is unhealthy, which
    /// the operator quotes up to a minute later.
    fn add_reported(&self, findings: &mut Vec<Finding>) {
        let reports: Vec<_> = self.agents.iter().map(|agent| self.report(agent)).collect();
        for finding in reported::findings(&reports) {
            if finding.pod.is_some() && !self.names_faulty_pod(findings) {
                findings.retain(|known| known.kind() != finding.kind() || known.pod.is_some());
                findings.push(finding);
            } else if self.relies_on_agents(finding.kind()) {
                findings.push(finding);
            }
        }
    }

    fn report<'a>(&'a self, status: &'a AgentStatus) -> Report<'a> {
        let pod = self.pods.iter().find(|pod| pod.name == status.pod);
        let is_replaced =
            pod.is_some_and(|pod| !pod.newest) && self.pods.iter().any(|pod| pod.newest);
        Report {
            pod: &status.pod,
            status,
            fault: pod
                .and_then(|pod| pod.fault.as_ref())
                .map(PodFault::message),
            // The last exit of each pod is a fact of its own.
            termination: None,
            may_be_restarting: false,
            has_old_revision: is_replaced,
            has_old_configuration: is_replaced,
        }
    }

    fn faults(&self) -> impl Iterator<Item = (&Pod, &PodFault)> {
        // The pod of a Job has no revision.
        self.pods
            .iter()
            .filter(|pod| !pod.revision.is_empty())
            .filter_map(|pod| Some((pod, pod.fault.as_ref()?)))
    }

    fn names_faulty_pod(&self, findings: &[Finding]) -> bool {
        findings
            .iter()
            .filter_map(|finding| finding.pod.as_ref())
            .any(|name| self.faults().any(|(pod, _)| pod.name == *name))
    }

    /// Quotes the fault of one pod whose agent reports none, unless the status has it already.
    fn add_pod_fault(&self, findings: &mut Vec<Finding>) {
        if self.names_faulty_pod(findings) {
            return;
        }
        let Some((pod, fault)) = self
            .faults()
            .min_by_key(|(pod, _)| (!pod.newest, &pod.name))
        else {
            return;
        };
        let agent = self.agents.iter().find(|agent| agent.pod == pod.name);
        // Otherwise its agent does not run yet, or only a probe fails.
        let kind = if agent.is_some_and(|agent| pod.ready || !agent.ready) {
            ProblemKind::AppUnhealthy
        } else {
            ProblemKind::RollingOut
        };
        findings.push(Finding::of_pod(kind, &pod.name, fault.message()));
    }

    fn relies_on_agents(&self, kind: ProblemKind) -> bool {
        match kind.source() {
            Source::Leader => self.leader.is_some(),
            // Its message has a duration, which is old in the status. Commands query the unready pods first.
            Source::Agent if kind == ProblemKind::NativeStartupRunning => !self.agents.is_empty(),
            // The operator asks all pods, and knows which of their problems are expected during a rollout.
            Source::Agent => !matches!(self.operator, Operator::Present) && !self.agents.is_empty(),
            Source::Operator | Source::Schedule => false,
        }
    }

    fn relies_on_status(&self, kind: ProblemKind) -> bool {
        if kind == ProblemKind::NoLeader && !matches!(self.operator, Operator::Present) {
            return self.agents.is_empty();
        }
        kind.source() != Source::Schedule && !self.relies_on_agents(kind)
    }

    /// Returns the lack of a leader if the operator has not reported it, and it explains the states of schedules.
    fn no_leader(&self, findings: &[Finding]) -> Option<Finding> {
        let is_reported = findings
            .iter()
            .any(|finding| finding.kind() == ProblemKind::NoLeader);
        if is_reported || self.leader.is_some() {
            return None;
        }
        let has_symptom = self
            .schedules
            .iter()
            .filter_map(|schedule| schedule.evaluation.problem)
            .any(|kind| kind.has(Trait::Symptom));
        let is_missed = match self.operator {
            Operator::Absent => {
                let message = "no agent leads: is the app running?";
                return Some(Finding::new(ProblemKind::NoLeader, message));
            }
            Operator::Present => has_symptom && self.status.leader.is_none(),
            Operator::Down(_) => has_symptom && !self.agents.is_empty(),
        };
        is_missed.then(|| reported::no_leader(self.agents, &[]))
    }
}

/// Returns the problems in the status. An operator that cannot read the resource writes only conditions.
fn stored(status: &CabloyClusterStatus) -> Vec<Finding> {
    let mut findings = status.problems.clone();
    for condition in &status.conditions {
        let is_known = ConditionType::ALL
            .iter()
            .any(|type_| type_.as_str() == condition.type_);
        let is_listed = findings
            .iter()
            .any(|finding| finding.reason == condition.reason);
        let finding = Finding {
            reason: condition.reason.clone(),
            message: condition.message.as_str().into(),
            ..Finding::default()
        };
        let is_hint = condition.status == ConditionStatus::True && finding.is_hint();
        if is_known && !is_listed && (condition.status == ConditionStatus::False || is_hint) {
            findings.push(finding);
        }
    }
    findings
}

fn of_schedule(schedule: &Schedule) -> Option<Finding> {
    let Schedule {
        name, evaluation, ..
    } = schedule;
    match evaluation.problem {
        // It has one message for all schedules.
        Some(kind @ ProblemKind::NoPod) => Some(Finding::new(kind, &evaluation.message)),
        Some(kind) => Some(Finding::of_task(kind, name, &evaluation.message)),
        None => {
            let message = message!["{name}: ", not_repeated(name, &schedule.failed_ticks)?];
            Some(Finding::of_task(
                ProblemKind::TicksNotRepeated,
                name,
                message,
            ))
        }
    }
}

/// Counts the failed or missed ticks that have not run again. Only the history still has the unlisted ones.
fn not_repeated(name: &str, failed: &FailedTicks) -> Option<Message> {
    let task = TaskId::parse(name).whole().to_string();
    let listed = failed.ranges.last().map(|range| {
        let count = failed.count();
        let ticks = fill(EN.ticks[usize::from(count != 1)], &[&count]);
        message!["{ticks} failed or missed, up to ", range.last]
            .suggesting(EN.to_repair, Remedy::RunFailed { task: task.clone() })
    });
    let unlisted = EN
        .unlisted_ticks(failed.unlisted)
        .map(|text| Message::from(text).suggesting("past runs", Remedy::History { task }));
    (!failed.is_empty()).then(|| Message::join(listed.into_iter().chain(unlisted), "; "))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use cabloy_diagnosis::finding::shown;
    use serde_json::json;

    use super::*;
    use crate::fixtures::{leader, now, pods, shop};
    use crate::model::app::build::app_with;

    fn reasons(
        stored: &[ProblemKind],
        agent: Option<AgentStatus>,
        operator: &Operator,
    ) -> Vec<String> {
        let mut resource = shop(&json!({}));
        let status = resource.status.as_mut().unwrap();
        status.conditions.truncate(2);
        status.problems = stored
            .iter()
            .map(|kind| Finding::new(*kind, "stored"))
            .collect();
        let agents = BTreeMap::from_iter(agent.map(|agent| (agent.pod.clone(), agent)));
        let app = app_with(&resource, Some(&pods()), &[], &agents, operator, now());
        shown(&app.diagnosis)
            .map(|finding| finding.reason.clone())
            .collect()
    }

    #[test]
    fn a_running_startup_has_its_pod_and_the_current_duration() {
        let kind = ProblemKind::NativeStartupRunning;
        let mut resource = shop(&json!({}));
        resource.status.as_mut().unwrap().problems = vec![Finding::new(kind, "for 5s")];
        let mut agent = leader();
        let problems = json!([{ "reason": kind, "message": "for 14s" }]);
        agent.problems = serde_json::from_value(problems).unwrap();
        let expected = Finding::new(
            kind,
            message![Message::quote("for 14s"), " (pod ", &agent.pod, ")"],
        );
        let agents = BTreeMap::from([(agent.pod.clone(), agent)]);
        for operator in [Operator::Present, Operator::Down(Message::default())] {
            let app = app_with(&resource, Some(&pods()), &[], &agents, &operator, now());
            let running = shown(&app.diagnosis).filter(|finding| finding.kind() == kind);
            assert_eq!(running.collect::<Vec<_>>(), [&expected]);
        }
    }

    #[test]
    fn a_tenant_that_starts_shows_although_it_is_a_hint() {
        let reasons = reasons(&[ProblemKind::TenantStarting], None, &Operator::Present);
        assert!(reasons.iter().any(|reason| reason == "TenantStarting"));
    }

    #[test]
    fn two_warnings_of_one_condition_both_show() {
        let stored = [ProblemKind::RedisFull, ProblemKind::KeyspaceShared];
        assert_eq!(
            reasons(&stored, None, &Operator::Present)[..2],
            ["RedisFull", "KeyspaceShared"]
        );
    }

    #[test]
    fn while_the_operator_is_down_the_agents_replace_its_old_problems() {
        let mut agent = leader();
        agent.schedules.clear();
        agent.election = Some(cabloy_model::reports::agent_status::ElectionStatus::default());
        agent.problems =
            serde_json::from_value(json!([{ "reason": "AppUnhealthy", "message": "" }])).unwrap();
        let stored = [ProblemKind::WrongPassword];
        assert_eq!(
            reasons(&stored, Some(agent), &Operator::Down(Message::default())),
            ["OperatorDown", "AppUnhealthy", "TickFailed"]
        );
    }

    #[test]
    fn while_the_operator_is_down_the_fault_of_a_pod_comes_before_the_error_of_its_agent() {
        let mut agent = leader();
        let problems = json!([{ "reason": "AppUnhealthy", "message": "refused" }]);
        agent.problems = serde_json::from_value(problems).unwrap();
        let container = json!({ "name": "app", "state": { "terminated": { "exitCode": 1 } } });
        let mut pods = pods();
        pods[0].status =
            serde_json::from_value(json!({ "containerStatuses": [container] })).unwrap();
        let agents = BTreeMap::from([(agent.pod.clone(), agent)]);
        let down = Operator::Down(Message::default());
        let mut app = app_with(&shop(&json!({})), Some(&pods), &[], &agents, &down, now());

        app.diagnosis
            .retain(|finding| finding.kind() == ProblemKind::AppUnhealthy);
        let fault = app.pods[0].fault.as_ref().unwrap();
        assert_eq!(app.diagnosis.len(), 1);
        let expected = message![
            fault.message(),
            "; ",
            Message::quote("refused"),
            " (pod ",
            &fault.pod,
            ")"
        ];
        assert_eq!(app.diagnosis[0].message, expected);
    }
}
