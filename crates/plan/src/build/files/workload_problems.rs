//! Tells the leader about workloads whose pods do not work.
//!
//! The leader sends the messages, but it is usually an old, healthy pod, which sees nothing of a broken release. It
//! reports these problems like its own ones, when they have lasted five minutes.

use std::collections::BTreeSet;

use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::problem::ProblemKind;
use cabloy_model::remedy::Remedy;
use cabloy_model::reports::agent_problem::Problem;
use jiff::SignedDuration;

use crate::{AgentPod, LiveWorkload, ObservedState};

/// Time in which most pods start. Reporting them earlier would change the agents' file for each pod of a deploy.
const USUAL_START: SignedDuration = SignedDuration::from_mins(1);

/// Time for which a new pod may wait or start, if its revision works in other pods.
const PROGRESS_TIME: SignedDuration = SignedDuration::from_mins(5);

/// Returns at most one problem for each workload. Its kind is always the same, so that a crash loop, whose symptoms
/// alternate, is one lasting problem.
pub(crate) fn workload_problems(observed: &ObservedState) -> Vec<Problem> {
    let mut problems = Vec::new();
    for reference in &observed.claimed {
        if let Some(live) = observed.live(reference)
            // A pod in a crash loop is ready between two crashes, and so is the replacement of an evicted pod. So also
            // check for faults if the rollout is complete.
            && (!live.is_rolled_out(reference.kind) || has_faulty_pod(live, observed))
            && let Some(message) = cause(live, observed)
        {
            problems.push(Problem {
                reason: ProblemKind::RolloutFailed,
                message,
                path: Some(reference.to_string()),
            });
        }
    }
    problems
}

fn has_faulty_pod(live: &LiveWorkload, observed: &ObservedState) -> bool {
    observed.pods_of(live).iter().any(|pod| pod.fault.is_some())
}

fn cause(live: &LiveWorkload, observed: &ObservedState) -> Option<Message> {
    let mut pods = observed.pods_of(live);
    // Ignore young pods that are not ready yet if their revision works in other pods. In a long rollout, some pod is
    // always starting or waiting for a node, and together they would look like one lasting problem.
    let is_young = |pod: &AgentPod| observed.at.duration_since(pod.created) < PROGRESS_TIME;
    let working: BTreeSet<_> = pods
        .iter()
        .filter(|pod| pod.was_ready)
        .map(|pod| &pod.revision)
        .collect();
    pods.retain(|pod| pod.was_ready || !is_young(pod) || !working.contains(&pod.revision));

    if let Some(fault) = pods.iter().find_map(|pod| pod.fault.clone()) {
        return Some(fault);
    }
    if let Some(symptom) = pods.iter().find_map(|pod| symptom(pod, observed)) {
        return Some(symptom);
    }
    // Until the controller has seen the newest template, a failure is that of an earlier rollout.
    if !live.is_observed() {
        return None;
    }
    live.rollout_failure().map(Message::from)
}

/// Describes a pod whose containers run, but whose app does not answer. Startup tasks have their own messages.
fn symptom(pod: &AgentPod, observed: &ObservedState) -> Option<Message> {
    if observed.at.duration_since(pod.created) < USUAL_START {
        return None;
    }
    let name = &pod.name;
    let symptom = observed
        .problem(pod, ProblemKind::PreloadMissing)
        .or_else(|| observed.problem(pod, ProblemKind::NoRunner))
        .or_else(|| observed.app_problem(pod))?;
    Some(
        message!["pod {name}: ", symptom]
            .suggesting("more", Remedy::DescribePod { pod: name.clone() }),
    )
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use cabloy_crds::resource::workload::WorkloadKind;
    use cabloy_model::reports::agent_status::AgentStatus;
    use serde_json::json;

    use super::*;
    use crate::{ObservedRevision, PollResult, WorkloadRef};

    /// Returns a workload with one new pod that is not ready.
    fn rolling_out() -> ObservedState {
        let web = WorkloadRef {
            kind: WorkloadKind::Deployment,
            name: "web".into(),
        };
        let live = LiveWorkload(json!({"metadata": {"uid": "w"}, "spec": {"replicas": 1}}));
        ObservedState {
            claimed: [web.clone()].into(),
            workloads: [(web, Some(live))].into(),
            revisions: vec![ObservedRevision {
                owner: "w".into(),
                ..ObservedRevision::default()
            }],
            pods: vec![AgentPod {
                name: "web-0".into(),
                agent_runs: true,
                ..AgentPod::default()
            }],
            ..ObservedState::default()
        }
    }

    #[test]
    fn a_waiting_pod_is_no_problem_while_others_of_its_revision_become_ready() {
        let mut observed = rolling_out();
        observed.pods[0].fault = Some("Unschedulable".into());
        observed.pods.push(AgentPod {
            was_ready: true,
            ..AgentPod::default()
        });
        assert_eq!(workload_problems(&observed), []);
        observed.at += PROGRESS_TIME;
        assert_eq!(workload_problems(&observed).len(), 1);
    }

    #[test]
    fn a_crash_loop_stays_a_problem_while_its_pod_is_ready() {
        let mut observed = rolling_out();
        let live = observed.workloads.values_mut().flatten().next().unwrap();
        live.0["status"] = json!({"replicas": 1, "updatedReplicas": 1, "readyReplicas": 1, "availableReplicas": 1});
        assert!(live.is_rolled_out(WorkloadKind::Deployment));
        observed.pods[0].was_ready = true;
        assert_eq!(workload_problems(&observed), []);
        observed.pods[0].fault = Some("restarts repeatedly".into());
        assert_eq!(workload_problems(&observed).len(), 1);
    }

    #[test]
    fn a_fault_belongs_only_to_the_workload_of_its_pod() {
        let mut observed = rolling_out();
        assert_eq!(workload_problems(&observed), []);
        observed.pods[0].fault = Some("Unschedulable".into());
        assert_eq!(workload_problems(&observed)[0].message, "Unschedulable");
        observed.revisions[0].owner = "worker".into();
        assert_eq!(workload_problems(&observed), []);
    }

    #[test]
    fn a_pod_that_runs_counts_after_the_usual_start_unless_it_only_waits_for_a_task() {
        let unhealthy = Problem {
            reason: ProblemKind::AppUnhealthy,
            message: "refused".into(),
            path: None,
        };
        for (problems, expected) in [(vec![unhealthy], 1), (vec![], 0)] {
            let mut observed = rolling_out();
            let status = AgentStatus {
                problems,
                ..AgentStatus::default()
            };
            observed
                .reports
                .insert(String::new(), PollResult::Answered(Arc::new(status)));
            assert_eq!(workload_problems(&observed), []);
            observed.at += USUAL_START;
            assert_eq!(workload_problems(&observed).len(), expected);
        }
    }

    #[test]
    fn the_failure_of_a_rollout_counts_only_after_the_controller_has_seen_the_newest_template() {
        for (generation, expected) in [(1, &["quota"][..]), (2, &[])] {
            let mut observed = rolling_out();
            let live = observed.workloads.values_mut().flatten().next().unwrap();
            let failure = json!({"type": "ReplicaFailure", "status": "True", "message": "quota"});
            live.0["metadata"]["generation"] = json!(generation);
            live.0["status"] = json!({"observedGeneration": 1, "conditions": [failure]});
            let problems = workload_problems(&observed);
            let messages: Vec<_> = problems
                .iter()
                .map(|problem| problem.message.as_str())
                .collect();
            assert_eq!(messages, expected);
        }
    }

    #[test]
    fn a_workload_or_a_pod_that_is_deleted_has_no_problem() {
        let mut observed = rolling_out();
        observed.pods[0].fault = Some("Unschedulable".into());
        let mut without_workload = observed.clone();
        without_workload.workloads.clear();
        assert_eq!(workload_problems(&without_workload), []);
        observed.pods[0].terminating = true;
        assert_eq!(workload_problems(&observed), []);
    }

    #[test]
    fn a_pod_that_was_ready_counts_only_while_a_running_agent_finds_its_app_unhealthy() {
        let unhealthy = Problem {
            reason: ProblemKind::AppUnhealthy,
            message: "refused".into(),
            path: None,
        };
        for (agent_runs, problems, expected) in [
            (true, vec![unhealthy.clone()], 1),
            (false, vec![unhealthy], 0),
            (true, vec![], 0),
        ] {
            let mut observed = rolling_out();
            observed.at += USUAL_START;
            observed.pods[0].was_ready = true;
            observed.pods[0].agent_runs = agent_runs;
            let status = AgentStatus {
                ready: true,
                problems,
                ..AgentStatus::default()
            };
            observed.reports = [(String::new(), PollResult::Answered(Arc::new(status)))].into();
            assert_eq!(workload_problems(&observed).len(), expected);
        }
    }
}
