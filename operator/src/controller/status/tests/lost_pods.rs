use cabloy_model::reports::agent_status::AwaitedPod;
use cabloy_model::reports::termination::Termination;

use super::*;

/// Returns the state of these agents, and of the evicted pod `web-9`, which does not answer.
fn with_evicted_pod(agents: Vec<AgentStatus>) -> ObservedState {
    let mut observed = observed(agents);
    observed.pods.push(AgentPod {
        node: "n2".into(),
        terminating: true,
        is_overdue: true,
        ..pod("web-9")
    });
    let failed = PollResult::Failed("no answer".into());
    observed.reports.insert("uid-of-web-9".into(), failed);
    observed
}

#[test]
fn an_evicted_pod_is_a_problem_of_ready_while_it_may_work() {
    let mut follower = agent("web-0");
    follower.election.as_mut().unwrap().leader = Some("web-9".into());
    let mut waiting = leader("web-0");
    waiting.awaits.insert(AwaitedPod {
        pod: "web-9".into(),
        uid: "uid-of-web-9".into(),
        since: now(),
        node: String::new(),
    });
    for (agents, work) in [
        (vec![follower], "it still leads"),
        (vec![waiting], "it still has an open run"),
        (vec![], "it may still run schedules"),
    ] {
        let status = status_of(&json!({}), &with_evicted_pod(agents), &rolled_out());
        assert_eq!(condition(&status, "Ready"), "False:PodLost", "{work}");
        let message = message(&status, "Ready");
        let command = "kubectl delete pod web-9 --force --namespace prod";
        assert!(message.starts_with("pod web-9 on node n2 "), "{message}");
        assert!(
            message.contains(work) && message.ends_with(command),
            "{message}"
        );
    }
}

#[test]
fn an_evicted_pod_without_work_and_a_leader_within_its_grace_period_are_no_problem() {
    let idle = with_evicted_pod(vec![leader("web-0")]);
    let mut leading = leader("web-0");
    leading.election.as_mut().unwrap().leader = Some("web-0".into());
    let mut ending = observed(vec![leading, agent("web-1")]);
    ending.pods[0].terminating = true;
    for observed in [idle, ending] {
        let status = status_of(&json!({}), &observed, &rolled_out());
        assert_eq!(condition(&status, "Ready"), "True:Ready");
    }
}

#[test]
fn an_unhealthy_app_has_the_cause_of_its_recent_end() {
    let mut unhealthy = agent("web-1");
    unhealthy.problems.push(Problem {
        reason: ProblemKind::AppUnhealthy,
        message: "connection refused".into(),
        path: None,
    });
    let mut observed = observed(vec![leader("web-0"), unhealthy]);
    observed.at = now();
    for (pod, age, is_named) in [
        ("web-1", 1, true),
        ("web-0", 1, false),
        ("web-1", 60, false),
    ] {
        observed.terminations = vec![Termination {
            at: now() - Duration::from_mins(age),
            pod: pod.into(),
            message: "the app was OOMKilled".into(),
        }];
        let message =
            message(&status_of(&json!({}), &observed, &rolled_out()), "Ready").to_string();
        assert_eq!(
            message.starts_with("the app was OOMKilled; connection"),
            is_named,
            "{message}"
        );
    }
}

#[test]
fn the_reason_of_a_failed_task_decides_whether_the_end_of_its_app_explains_it() {
    for (reason, text, is_named) in [
        (Some("ConnectionBroke"), "in any words", true),
        (
            Some("ServerError"),
            "migrate: ConnectionBroke: in the app",
            false,
        ),
        (None, "migrate: ConnectionBroke: only in the text", false),
    ] {
        let mut failing = leader("web-0");
        failing.startups.push(agent_status::StartupStatus {
            name: "migrate".into(),
            state: StartupState::Failed,
            reason: reason.map(str::to_owned),
            ..warm()
        });
        failing.problems.push(Problem {
            reason: ProblemKind::StartupFailed,
            message: text.into(),
            path: Some("startups.migrate".into()),
        });
        let mut observed = observed(vec![failing]);
        observed.terminations = vec![Termination {
            at: now(),
            pod: "web-0".into(),
            message: "the app was OOMKilled".into(),
        }];
        let status = status_of(&json!({}), &observed, &rolled_out());
        let message = message(&status, "Ready");
        assert_eq!(message.contains("OOMKilled"), is_named, "{message}");
    }
}
