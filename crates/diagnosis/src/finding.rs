//! Sorts the problems of an app so that the cause comes first.
//!
//! One fault shows in many places: an app that is down also has no leader, and none of its schedules reports. A person
//! who reads these in any order looks at the wrong one first. [`diagnose`] sorts them by layer, and lets a cause stand
//! for its symptoms. The operator stores the result in the status. `cabloy` adds what it learns from the agents, and
//! calls the same function. This module does no I/O.

pub mod reported;

use std::cmp::Reverse;
use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::texts::{Texts, fill};
use cabloy_model::condition::ConditionType;
use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::problem::{Advice, Layer, ProblemKind, Severity, Trait};
use cabloy_model::remedy::{Place, Remedy};
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::agent_status::{AgentStatus, ElectionStatus};
use cabloy_model::task_id::TaskId;

/// Problem or hint of an app.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Finding {
    /// Kind of the problem, such as `AppUnhealthy`.
    pub reason: String,
    /// Description of the problem.
    #[serde(flatten)]
    pub message: Message,
    /// Schedule or startup task that has the problem.
    pub task: Option<String>,
    /// Pod whose status in Kubernetes the message quotes.
    pub pod: Option<String>,
    /// Location of the problem, such as a file or the address of a server. The message has it too.
    pub path: Option<String>,
    /// Command of `kubectl` that shows more about the pod. The message has it too.
    pub command: Option<String>,
    /// Reason of the problem that causes this one.
    pub caused_by: Option<String>,
    /// Number of schedules that cannot run because of this problem.
    pub stopped_schedules: Option<i64>,
}

impl Finding {
    /// Creates a problem of the whole app.
    pub fn new(kind: ProblemKind, message: impl Into<Message>) -> Self {
        Self {
            reason: kind.to_string(),
            message: message.into(),
            ..Self::default()
        }
    }

    /// Creates a problem of a schedule or startup task.
    pub fn of_task(kind: ProblemKind, task: &str, message: impl Into<Message>) -> Self {
        Self {
            task: Some(task.to_owned()),
            ..Self::new(kind, message)
        }
    }

    /// Creates a problem whose message begins with what Kubernetes says about a pod.
    pub fn of_pod(kind: ProblemKind, pod: &str, message: impl Into<Message>) -> Self {
        Self {
            pod: Some(pod.to_owned()),
            ..Self::new(kind, message)
        }
    }

    /// Returns the finding with its commands in the message, for `kubectl` and scripts.
    #[must_use]
    pub fn written_for(self, place: &Place) -> Self {
        let first = self.message.suggestions().first();
        let command = match (&self.pod, first) {
            (Some(_), Some(suggestion)) => suggestion.remedy.command(place),
            _ => self.command,
        };
        Self {
            command,
            message: self.message.written_for(place),
            ..self
        }
    }

    /// Returns the kind. One that only a newer version knows is `Other`.
    #[must_use]
    pub fn kind(&self) -> ProblemKind {
        ProblemKind::named(&self.reason).unwrap_or(ProblemKind::Other)
    }

    /// Returns whether it is only information.
    #[must_use]
    pub fn is_hint(&self) -> bool {
        self.kind().severity() == Severity::Hint
    }

    /// Returns whether it is a step that needs no action. A rollout with a pod that does not work is none.
    #[must_use]
    pub fn is_progress(&self) -> bool {
        self.kind().has(Trait::Progress) && self.pod.is_none()
    }

    /// Returns the message, with the symptoms that it stands for.
    #[must_use]
    pub fn text(&self, texts: &Texts) -> Message {
        match self.stopped_schedules {
            Some(count) => {
                let sentence = texts.stops_schedules[usize::from(count != 1)];
                self.message.clone().then(fill(sentence, &[&count]))
            }
            None => self.message.clone(),
        }
    }

    /// Returns the remedy that prints the log of the failed run.
    #[must_use]
    pub fn run_log(&self) -> Option<Remedy> {
        match (self.kind().advice(), self.task.clone()) {
            (Advice::RunLog, Some(task)) => Some(Remedy::RunLog { task }),
            _ => None,
        }
    }
}

impl From<&Problem> for Finding {
    fn from(problem: &Problem) -> Self {
        let Some(path) = &problem.path else {
            return Self::new(problem.reason, &problem.message);
        };
        Self {
            task: TaskId::from_path(path).map(|task| task.to_string()),
            path: Some(path.clone()),
            ..Self::new(problem.reason, message!["{path}: ", &problem.message])
        }
    }
}

/// Returns the findings in the order in which a person should read them, each symptom marked with its cause.
///
/// `agents` are those that have answered, and `schedules` is the number of schedules that need a leader. Without an
/// answer, the causes that the findings already name stay.
#[must_use]
pub fn diagnose(
    mut findings: Vec<Finding>,
    agents: &[&AgentStatus],
    schedules: usize,
) -> Vec<Finding> {
    let mut seen = BTreeSet::new();
    findings.retain(|finding| {
        let Finding {
            reason,
            message,
            task,
            ..
        } = finding.clone();
        seen.insert((reason, message, task))
    });
    findings.sort_by_key(|finding| {
        let kind = finding.kind();
        let severity = Reverse(kind.severity());
        // `false` sorts first.
        let rank = (
            finding.is_hint(),
            finding.is_progress(),
            !kind.has(Trait::EndsPods),
            kind.layer(),
        );
        (
            rank,
            !kind.has(Trait::Blocks),
            severity,
            finding.pod.is_none(),
        )
    });

    if !agents.is_empty() {
        for finding in &mut findings {
            finding.caused_by = None;
            finding.stopped_schedules = None;
        }
    }
    explain_no_pod(&mut findings);
    explain_block(&mut findings);
    let is_no_leader = |finding: &Finding| finding.kind() == ProblemKind::NoLeader;
    let Some(no_leader) = findings.iter().position(is_no_leader) else {
        return findings;
    };

    if let Some(index) = cause_of_no_leader(&findings, agents) {
        findings[no_leader].caused_by = Some(findings[index].reason.clone());
        if schedules > 0 {
            findings[index].stopped_schedules = i64::try_from(schedules).ok();
        }
    }
    let Finding {
        reason, caused_by, ..
    } = findings[no_leader].clone();
    let cause = caused_by.unwrap_or(reason);
    for finding in &mut findings {
        if finding.kind().has(Trait::Symptom) && !is_no_leader(finding) {
            finding.caused_by = Some(cause.clone());
        }
    }
    findings
}

/// A workload that is missing or refused has no pod with an agent. Scaling it up would not help.
fn explain_no_pod(findings: &mut [Finding]) {
    let cause = findings.iter().map(Finding::kind).find(|kind| {
        kind.condition() == ConditionType::WorkloadsApplied && kind.severity() == Severity::Error
    });
    for finding in findings {
        if finding.kind() == ProblemKind::NoPod {
            finding.caused_by = cause.map(|kind| kind.to_string());
        }
    }
}

/// The pods of a release whose migration was stopped report a failure, and those of the other releases its block.
fn explain_block(findings: &mut [Finding]) {
    let failed: Vec<_> = findings
        .iter()
        .filter(|finding| finding.kind() == ProblemKind::StartupFailed)
        .filter_map(|finding| finding.task.clone())
        .collect();
    for finding in findings {
        if finding.kind() == ProblemKind::StartupBlocked {
            let has_failed = finding
                .task
                .as_ref()
                .is_some_and(|task| failed.contains(task));
            finding.caused_by = has_failed.then(|| ProblemKind::StartupFailed.to_string());
        }
    }
}

/// Returns the position of the first finding that keeps all pods from leading.
fn cause_of_no_leader(findings: &[Finding], agents: &[&AgentStatus]) -> Option<usize> {
    let elections = || agents.iter().filter_map(|agent| agent.election.as_ref());
    // If an agent knows a leader, schedules run, and only the reader cannot reach that leader.
    if agents.is_empty() || elections().any(|election| election.leader.is_some()) {
        return None;
    }
    let has_quorum = elections().any(has_quorum);
    findings.iter().position(|finding| {
        let kind = finding.kind();
        let is_tolerated = has_quorum && kind.layer() == Layer::Redis;
        kind.has(Trait::Blocks) && !is_tolerated
    })
}

/// Returns whether an agent can use enough masters to be elected.
#[must_use]
pub fn has_quorum(election: &ElectionStatus) -> bool {
    let usable = election.masters.iter().filter(|master| {
        let problem = master.problem.as_ref();
        master.reachable && problem.is_none_or(|problem| !problem.reason.has(Trait::Blocks))
    });
    2 * usable.count() > election.masters.len()
}

/// Returns the findings that views print. A cause stands for its symptoms. Hints about the setup are left to
/// `cabloy doctor`, unless they may explain a problem or cost data.
pub fn shown(findings: &[Finding]) -> impl Iterator<Item = &Finding> {
    let needs_explanation = findings
        .iter()
        .map(Finding::kind)
        .any(|kind| kind.has(Trait::LikelyEffect));
    findings.iter().filter(move |finding| {
        let kind = finding.kind();
        let is_relevant = !finding.is_hint()
            || kind.layer() == Layer::Schedules
            || kind.has(Trait::Progress)
            || kind.has(Trait::Caution)
            || (needs_explanation && kind.has(Trait::LikelyCause));
        finding.caused_by.is_none() && is_relevant
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::texts::EN;
    use ProblemKind::{
        AppUnhealthy, KeyspaceShared, NoLeader, NotGuaranteed, NotReported, OperatorDown,
        PortUnclear, RedisFull, RollingOut, TickFailed, TickOverdue, Unreachable,
    };

    fn agent(masters: &[bool], leader: Option<&str>) -> AgentStatus {
        let masters = masters
            .iter()
            .map(|reachable| json!({ "address": "r", "reachable": reachable }));
        serde_json::from_value(json!({
            "version": "", "pod": "a", "ready": false, "draining": false,
            "revision": { "hash": "" }, "config": {}, "app": { "healthy": false },
            "election": { "standing": false, "leading": false, "leader": leader,
                "masters": masters.collect::<Vec<_>>() },
        }))
        .unwrap()
    }

    fn diagnosed(kinds: &[ProblemKind], agent: &AgentStatus) -> Vec<Finding> {
        let findings = kinds.iter().map(|kind| Finding::new(*kind, kind.as_str()));
        diagnose(findings.collect(), &[agent], 100)
    }

    #[test]
    fn a_job_that_ends_pods_comes_before_their_faults() {
        let kinds = [
            AppUnhealthy,
            ProblemKind::RolloutFailed,
            ProblemKind::JobStalling,
        ];
        let findings = diagnosed(&kinds, &agent(&[true], Some("a")));
        assert_eq!(findings[0].kind(), ProblemKind::JobStalling);
    }

    fn lines(findings: &[Finding]) -> Vec<String> {
        shown(findings)
            .map(|finding| finding.text(&EN).to_string())
            .collect()
    }

    #[test]
    fn problems_follow_their_layers_and_none_hides_another() {
        let kinds = [
            NotGuaranteed,
            RollingOut,
            TickFailed,
            AppUnhealthy,
            RedisFull,
            KeyspaceShared,
            PortUnclear,
            OperatorDown,
        ];
        let expected = [
            OperatorDown,
            RedisFull,
            KeyspaceShared,
            AppUnhealthy,
            TickFailed,
            RollingOut,
            PortUnclear,
        ];
        assert_eq!(
            lines(&diagnosed(&kinds, &agent(&[true], Some("b")))),
            expected.map(ProblemKind::as_str)
        );
    }

    #[test]
    fn a_hint_that_can_cost_data_shows_without_a_problem() {
        let kinds = [ProblemKind::ContainerNotGated, PortUnclear];
        let findings = diagnosed(&kinds, &agent(&[true], Some("b")));
        assert_eq!(lines(&findings), ["ContainerNotGated"]);
    }

    #[test]
    fn a_cause_stands_for_its_symptoms_also_for_a_reader_without_agents() {
        let kinds = [NotReported, NoLeader, AppUnhealthy];
        let mut stored = diagnosed(&kinds, &agent(&[true], None));
        let expected = ["AppUnhealthy. Because of this, 100 schedules cannot run"];
        assert_eq!(lines(&stored), expected);

        stored.push(Finding::of_task(TickOverdue, "report", "late"));
        assert_eq!(lines(&diagnose(stored, &[], 100)), expected);
    }

    #[test]
    fn a_mistyped_workload_stands_for_the_lack_of_pods() {
        let kinds = [ProblemKind::NoPod, ProblemKind::WorkloadNotFound];
        let findings = kinds.map(|kind| Finding::new(kind, kind.as_str()));
        assert_eq!(lines(&diagnose(findings[..1].into(), &[], 1)), ["NoPod"]);
        assert_eq!(
            lines(&diagnose(findings.into(), &[], 1)),
            ["WorkloadNotFound"]
        );
    }

    #[test]
    fn redis_is_the_cause_only_without_a_majority_of_its_masters() {
        let kinds = [NoLeader, AppUnhealthy, Unreachable];
        for (masters, cause) in [
            (&[true, true, false][..], AppUnhealthy),
            (&[true, false, false], Unreachable),
            (&[true, false], Unreachable),
        ] {
            let findings = diagnosed(&kinds, &agent(masters, None));
            assert_eq!(findings[2].caused_by.as_deref(), Some(cause.as_str()));
        }
    }

    #[test]
    fn no_schedule_is_said_to_stop_while_an_agent_knows_a_leader() {
        let kinds = [NotReported, NoLeader, AppUnhealthy];
        let findings = diagnosed(&kinds, &agent(&[true], Some("b")));
        assert_eq!(lines(&findings), ["AppUnhealthy", "NoLeader"]);
    }

    #[test]
    fn a_master_that_answers_counts_for_the_majority_unless_its_problem_blocks() {
        for (reason, cause) in [
            (ProblemKind::RedisConfiguration, AppUnhealthy),
            (ProblemKind::ReadOnlyMaster, Unreachable),
        ] {
            let mut agent = agent(&[true, true, false], None);
            agent.election.as_mut().unwrap().masters[0].problem = Some(Problem {
                reason,
                message: "".into(),
                path: None,
            });
            let findings = diagnosed(&[NoLeader, AppUnhealthy, Unreachable], &agent);
            assert_eq!(findings[2].caused_by.as_deref(), Some(cause.as_str()));
        }
    }

    #[test]
    fn a_cause_says_how_many_schedules_it_stops_if_there_are_any() {
        for (schedules, expected) in [
            (0, "down"),
            (1, "down. Because of this, 1 schedule cannot run"),
            (2, "down. Because of this, 2 schedules cannot run"),
        ] {
            let findings = [NoLeader, AppUnhealthy].map(|kind| Finding::new(kind, "down"));
            let findings = diagnose(findings.into(), &[&agent(&[true], None)], schedules);
            assert_eq!(lines(&findings), [expected]);
        }
    }

    #[test]
    fn a_problem_that_lets_pods_lead_does_not_explain_the_lack_of_a_leader() {
        let kinds = [NotReported, NoLeader, OperatorDown];
        let findings = diagnosed(&kinds, &agent(&[true], None));
        assert_eq!(lines(&findings), ["OperatorDown", "NoLeader"]);
    }

    #[test]
    fn an_answer_of_an_agent_replaces_the_stored_cause() {
        let stored = diagnosed(&[NoLeader, AppUnhealthy], &agent(&[true], None));
        let findings = diagnose(stored, &[&agent(&[true], Some("b"))], 100);
        assert_eq!(lines(&findings), ["AppUnhealthy", "NoLeader"]);
    }

    #[test]
    fn only_an_error_of_a_workload_stands_for_the_lack_of_pods() {
        for other in [OperatorDown, ProblemKind::DataNotMoved] {
            let findings = diagnosed(&[ProblemKind::NoPod, other], &agent(&[true], None));
            assert_eq!(lines(&findings), [other.as_str(), "NoPod"]);
        }
    }

    #[test]
    fn a_hint_shows_if_it_is_about_schedules_or_may_explain_a_problem() {
        let hints = [NotGuaranteed, PortUnclear, ProblemKind::Suspended];
        for (problem, expected) in [
            (TickFailed, &["TickFailed", "Suspended"][..]),
            (RollingOut, &["RollingOut", "PortUnclear", "Suspended"]),
        ] {
            let kinds = [&hints[..], &[problem]].concat();
            let findings = diagnosed(&kinds, &agent(&[true], Some("b")));
            assert_eq!(lines(&findings), expected);
        }
    }

    #[test]
    fn in_one_layer_a_problem_that_blocks_comes_before_a_more_severe_one() {
        let kinds = [RedisFull, ProblemKind::RedisTestFailed, Unreachable];
        let findings = diagnosed(&kinds, &agent(&[true], Some("b")));
        assert_eq!(
            lines(&findings),
            ["Unreachable", "RedisTestFailed", "RedisFull"]
        );
    }

    #[test]
    fn a_rollout_with_a_pod_that_does_not_work_is_a_problem_and_no_progress() {
        let stuck = Finding {
            pod: Some("web-0".into()),
            ..Finding::new(RollingOut, "web-0 crashes")
        };
        let findings = vec![
            Finding::new(RollingOut, "1 of 2 pods"),
            Finding::new(TickFailed, "failed"),
            stuck,
        ];
        assert_eq!(
            lines(&diagnose(findings, &[], 1)),
            ["web-0 crashes", "failed", "1 of 2 pods"]
        );
    }

    #[test]
    fn a_problem_that_several_agents_report_shows_once_for_each_task() {
        let failed = |task| Finding::of_task(TickFailed, task, "failed");
        let findings = diagnose(vec![failed("a"), failed("b"), failed("a")], &[], 2);
        assert_eq!(findings, [failed("a"), failed("b")]);
    }

    #[test]
    fn a_problem_of_an_agent_names_its_place_and_the_task_in_it() {
        for (path, message, task) in [
            (None, "bad", None),
            (Some("redis:6379"), "redis:6379: bad", None),
            (Some("schedules.pay"), "schedules.pay: bad", Some("pay")),
            (
                Some("startups.seed"),
                "startups.seed: bad",
                Some("startup/seed"),
            ),
        ] {
            let finding = Finding::from(&Problem {
                reason: TickFailed,
                message: "bad".into(),
                path: path.map(str::to_owned),
            });
            assert_eq!(finding.kind(), TickFailed);
            assert_eq!(finding.message, message);
            assert_eq!(finding.path.as_deref(), path);
            assert_eq!(finding.task.as_deref(), task);
        }
    }

    #[test]
    fn only_a_failed_run_of_a_task_has_a_log_to_read() {
        let log = |kind| Finding::of_task(kind, "pay", "").run_log();
        assert_eq!(log(TickFailed), Some(Remedy::RunLog { task: "pay".into() }));
        assert_eq!(log(TickOverdue), None);
        assert_eq!(Finding::new(TickFailed, "").run_log(), None);
    }

    #[test]
    fn a_failed_migration_stands_for_its_own_block() {
        let findings = [
            (ProblemKind::StartupFailed, "startup/a"),
            (ProblemKind::StartupBlocked, "startup/a"),
            (ProblemKind::StartupBlocked, "startup/b"),
        ];
        let findings = findings.map(|(kind, task)| Finding::of_task(kind, task, task));
        let diagnosed = diagnose(findings.to_vec(), &[], 0);
        let visible: Vec<_> = shown(&diagnosed).collect();
        assert_eq!(visible, [&findings[0], &findings[2]]);
    }
}
