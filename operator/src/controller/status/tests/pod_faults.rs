use cabloy_model::message::Message;
use cabloy_model::remedy::Remedy;
use cabloy_plan::ObservedRevision;

use super::*;

#[test]
fn the_fault_of_a_pod_comes_first_and_once_with_or_without_a_problem_of_its_agent() {
    let fault = "pod web-1: ImagePullBackOff";
    let unhealthy = Problem {
        reason: ProblemKind::AppUnhealthy,
        message: "connection refused".into(),
        path: None,
    };
    for (problems, reason) in [(vec![], "RollingOut"), (vec![unhealthy], "AppUnhealthy")] {
        // No pod leads, which is a problem too.
        let mut observed = observed(vec![AgentStatus {
            problems,
            ..agent("web-1")
        }]);
        observed.pods[0].fault = Some(Message::from(fault).suggesting(
            "more",
            Remedy::DescribePod {
                pod: "web-1".into(),
            },
        ));
        observed.revisions = vec![ObservedRevision {
            owner: "w".into(),
            ..ObservedRevision::default()
        }];
        let rolling = applied(WorkloadOutcome::Applied {
            live: live(1),
            notes: Vec::new(),
        });
        let status = status_of(&json!({}), &observed, &rolling);

        assert_eq!(status.problems[0].reason, reason);
        let command = status.problems[0].command.as_deref().unwrap();
        assert!(
            command.starts_with("kubectl describe pod web-1 --namespace "),
            "{command}"
        );
        assert!(status.problems[0].message.ends_with(command));
        assert!(status.problems[0].message.starts_with(fault));
        let ready = message(&status, "Ready");
        assert_eq!(ready.rfind(fault), Some(0), "{ready}");
    }
}

#[test]
fn a_rollout_has_one_warning_event_when_its_pod_turns_out_to_be_broken() {
    let mut observed = observed(vec![leader("web-1")]);
    observed.revisions = vec![ObservedRevision {
        owner: "w".into(),
        ..ObservedRevision::default()
    }];
    let rolling = applied(WorkloadOutcome::Applied {
        live: live(1),
        notes: Vec::new(),
    });
    let mut before = None;
    for (fault, is_warning) in [
        (None, Some(false)),
        (Some("ErrImagePull"), Some(true)),
        (Some("ImagePullBackOff"), None),
    ] {
        observed.pods[0].fault = fault.map(Message::from);
        let (status, changes) = compute_from(&json!({}), &observed, &rolling, before.as_ref());
        let event = changes.iter().find(|change| change.type_ == "RolledOut");
        assert_eq!(event.map(|event| event.is_warning), is_warning, "{fault:?}");
        before = Some(status);
    }
}

#[test]
fn a_crash_loop_is_a_problem_between_crashes_and_leaves_the_resource_ready() {
    let fault = "pod web-1: restarts repeatedly";
    let mut observed = observed(vec![leader("web-1")]);
    observed.pods[0].revision = "7d".into();
    observed.pods[0].fault = Some(fault.into());
    let status = status_of(&json!({}), &observed, &rolled_out());

    assert_eq!(status.problems[0].message, fault);
    assert_eq!(condition(&status, "Ready"), "True:Ready");
    assert_eq!(message(&status, "Ready"), fault);
}

#[test]
fn a_recent_eviction_is_a_problem_until_another_release_has_replaced_its_pods() {
    let fault = "pod web-0: evicted";
    let mut observed = observed(vec![leader("web-1")]);
    observed.pods[0].revision = "7d".into();
    observed.evicted_pods.push(cabloy_plan::AgentPod {
        name: "web-0".into(),
        revision: "7d".into(),
        fault: Some(fault.into()),
        ..Default::default()
    });
    let status = status_of(&json!({}), &observed, &rolled_out());
    assert_eq!(message(&status, "Ready"), fault);
    assert_eq!(condition(&status, "Ready"), "True:Ready");

    observed.pods[0].revision = "8e".into();
    let status = status_of(&json!({}), &observed, &rolled_out());
    assert_eq!(status.problems, []);
}
