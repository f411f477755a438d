//! Reduces a pod to what reconciliations need. A cluster has thousands of them, so only a pod that has a fault, or may
//! have one, keeps the fields that describe it.

use cabloy_model::names::AGENT_CONTAINER;
use cabloy_model::object_names::{RESTARTED_AT, prefix};
use cabloy_plan::app_container;
use cabloy_plan::pod_fault::last_end;
use cabloy_plan::terminations::is_taint_eviction;
use k8s_openapi::api::core::v1::{Container, ContainerStatus, Pod, PodSpec, PodStatus};
use kube::ResourceExt as _;

use crate::watches::parse::Watched;

impl Watched for Pod {
    fn prune(&mut self) {
        let prefix = prefix();
        self.annotations_mut()
            .retain(|name, _| name.starts_with(&prefix) || name == RESTARTED_AT);
        self.spec = pruned_spec(self);
        self.status = self.status.take().map(pruned_status);
    }
}

fn pruned_spec(pod: &Pod) -> Option<PodSpec> {
    let spec = pod.spec.as_ref()?;
    let mut init_containers = spec.init_containers.iter().flatten();
    let agent = init_containers.find(|container| container.name == AGENT_CONTAINER);
    let mut pruned = PodSpec {
        node_name: spec.node_name.clone(),
        init_containers: agent.map(|agent| {
            vec![Container {
                name: agent.name.clone(),
                image: agent.image.clone(),
                ..Container::default()
            }]
        }),
        ..PodSpec::default()
    };
    let Some(status) = &pod.status else {
        return Some(pruned);
    };

    if status
        .container_statuses
        .iter()
        .flatten()
        .any(|container| !container.ready || last_end(container).is_some())
        && let Some(app) = app_container(pod)
    {
        pruned.containers = vec![Container {
            name: app.name.clone(),
            resources: app.resources.clone(),
            volume_mounts: app.volume_mounts.clone(),
            ..Container::default()
        }];
    }
    if status.phase.as_deref() == Some("Pending") && status.start_time.is_some() {
        pruned.volumes.clone_from(&spec.volumes);
    }
    Some(pruned)
}

fn pruned_status(status: PodStatus) -> PodStatus {
    PodStatus {
        phase: status.phase,
        reason: status.reason,
        message: status.message,
        pod_ip: status.pod_ip,
        start_time: status.start_time,
        conditions: status.conditions.map(|mut conditions| {
            conditions.retain(|condition| {
                condition.type_ == "Ready"
                    || condition.status == "False"
                    || is_taint_eviction(condition)
            });
            conditions
        }),
        init_container_statuses: status.init_container_statuses.map(|mut containers| {
            containers.retain(|container| container.name == AGENT_CONTAINER || !container.ready);
            pruned_containers(containers)
        }),
        container_statuses: status.container_statuses.map(pruned_containers),
        ..PodStatus::default()
    }
}

fn pruned_containers(containers: Vec<ContainerStatus>) -> Vec<ContainerStatus> {
    containers
        .into_iter()
        .map(|container| ContainerStatus {
            name: container.name,
            ready: container.ready,
            restart_count: container.restart_count,
            image_id: container.image_id,
            state: container.state,
            last_state: container.last_state,
            ..ContainerStatus::default()
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use cabloy_plan::pod_fault::describe;
    use cabloy_plan::terminations::termination_of;
    use serde_json::{Value, json};

    use super::*;

    const END: &str = "2026-01-01T00:00:00Z";
    const NOW: &str = "2026-01-01T00:01:00Z";
    const MORE: &str = "more: kubectl describe pod web-0 --namespace prod";

    fn stored(metadata: &Value, status: &Value) -> Pod {
        let boot = json!([{"name": "cabloy-boot", "mountPath": "/boot"}]);
        let app = json!({"name": "app", "volumeMounts": boot, "resources": {"limits": {"memory": "200Mi"}}});
        let volumes = json!([
            {"name": "tls", "secret": {"secretName": "tls"}},
            {"name": "extra", "configMap": {"name": "extra", "optional": true}},
        ]);
        let spec =
            json!({"nodeName": "n2", "volumes": volumes, "containers": [{"name": "nginx"}, app]});
        let pod = json!({"metadata": metadata, "spec": spec, "status": status});
        let mut pod: Pod = serde_json::from_value(pod).unwrap();
        pod.metadata.name = Some("web-0".into());
        pod.metadata.namespace = Some("prod".into());
        pod.prune();
        pod
    }

    /// Returns the cause that the operator reads from a stored pod, a minute after its end.
    fn cause(metadata: &Value, status: &Value) -> Option<String> {
        let end = termination_of(&stored(metadata, status), &[], NOW.parse().unwrap())?;
        assert_eq!(end.at.to_string(), END);
        let place = cabloy_model::remedy::Place::of_app("prod", "shop");
        Some(end.message.written_for(&place).to_string())
    }

    #[test]
    fn a_stored_pod_still_says_why_its_app_has_ended() {
        let ended = |name: &str, state: &str, reason: &str| {
            let end = json!({"terminated": {"exitCode": 137, "reason": reason, "finishedAt": END}});
            let container = json!({"name": name, "image": "", "imageID": "", "ready": false, "restartCount": 1, state: end});
            cause(&json!({}), &json!({"containerStatuses": [container]}))
        };
        let killed = "the app was OOMKilled: raise its memory limit of 200Mi, or let it use less";
        assert_eq!(ended("app", "state", "OOMKilled").unwrap(), killed);
        assert_eq!(ended("app", "lastState", "OOMKilled").unwrap(), killed);
        assert_eq!(
            ended("app", "lastState", "Error").unwrap(),
            format!("the app was killed by signal 9 (exit code 137); {MORE}")
        );
        assert!(
            ended("app", "state", "Unknown")
                .unwrap()
                .starts_with("the app has ended: Unknown")
        );
        assert_eq!(ended("nginx", "lastState", "OOMKilled"), None);

        let ready = json!({"type": "Ready", "status": "False", "lastTransitionTime": END});
        let stopped = json!({"phase": "Succeeded", "conditions": [ready]});
        let of_workload = json!({"labels": {"pod-template-hash": "7d"}});
        assert!(
            cause(&of_workload, &stopped)
                .unwrap()
                .starts_with("kubelet has stopped the pod")
        );
        assert_eq!(cause(&json!({}), &stopped), None, "a Job has completed");
        let evicted =
            json!({"reason": "Evicted", "message": "The disk is full. ", "conditions": [ready]});
        assert_eq!(
            cause(&json!({}), &evicted).unwrap(),
            "the pod was Evicted: The disk is full"
        );
        let evicted = stored(&json!({}), &evicted);
        let at =
            |time: &str| cabloy_plan::AgentPod::recently_evicted(&evicted, time.parse().unwrap());
        assert_eq!(
            at(NOW)
                .unwrap()
                .fault
                .unwrap()
                .written_for(&cabloy_model::remedy::Place::of_app("prod", "shop")),
            format!("pod web-0: the pod was Evicted: The disk is full; {MORE}")
        );
        assert_eq!(at("2026-01-01T01:00:00Z"), None);

        let tainted = json!({"conditions": [
            {"type": "DisruptionTarget", "status": "True", "reason": "DeletionByTaintManager", "lastTransitionTime": END},
        ]});
        let deleted = |at: &str| cause(&json!({"deletionTimestamp": at}), &tainted);
        assert_eq!(deleted("2026-01-01T00:00:30Z").unwrap(), "node n2 was lost");
        assert_eq!(
            deleted("2026-01-01T00:05:00Z"),
            None,
            "kubelet may still end it"
        );
    }

    fn exit(code: i32) -> Value {
        json!({"terminated": {"exitCode": code, "finishedAt": END, "message": "a secret"}})
    }

    fn waiting(reason: &str) -> Value {
        json!({"waiting": {"reason": reason, "message": "Its message."}})
    }

    fn app(state: &Value, last_state: &Value, restarts: u32) -> Value {
        json!({"containerStatuses": [{"name": "app", "state": state, "lastState": last_state, "restartCount": restarts}]})
    }

    fn unmet(type_: &str, since: &str) -> Value {
        json!({"phase": "Pending", "startTime": since, "conditions": [
            {"type": type_, "status": "False", "reason": "Unschedulable", "message": "No CPU.", "lastTransitionTime": since},
        ]})
    }

    fn fault(status: &Value) -> Option<String> {
        describe(&stored(&json!({}), status), NOW.parse().unwrap())
    }

    #[test]
    fn a_stored_pod_still_says_why_it_does_not_work() {
        let none = json!({});
        let log = "its log: kubectl logs web-0 --container app --namespace prod";
        let previous = "its log: kubectl logs web-0 --container app --previous --namespace prod";
        let init = |name, state| json!({"initContainerStatuses": [{"name": name, "state": state}]});
        for (status, cause, command) in [
            (
                app(&waiting("CrashLoopBackOff"), &exit(1), 1),
                "CrashLoopBackOff: the app exited with code 1",
                log,
            ),
            (
                app(&exit(0), &exit(0), 2),
                "the app exited with code 0",
                log,
            ),
            (
                app(&exit(255), &none, 0),
                "the app exited with code 255",
                log,
            ),
            (
                app(&json!({"running": {}}), &exit(1), 2),
                "the app exited with code 1",
                previous,
            ),
            (
                app(&waiting("CreateContainerConfigError"), &exit(1), 1),
                "the app cannot start: CreateContainerConfigError: Its message",
                MORE,
            ),
            (
                init(AGENT_CONTAINER, waiting("ErrImagePull")),
                "container cabloy-agent cannot start: ErrImagePull: Its message; push the \
                 agent's image to that registry, or add imagePullSecrets to the pods",
                MORE,
            ),
            (
                init("seed", exit(137)),
                "container seed was killed by signal 9 (exit code 137)",
                MORE,
            ),
            (unmet("PodScheduled", END), "Unschedulable: No CPU", MORE),
            (
                unmet("PodReadyToStartContainers", END),
                "no container has started, because kubelet waits for a volume (Secret tls), the \
                 network or an image",
                MORE,
            ),
        ] {
            assert_eq!(
                fault(&status),
                Some(format!("pod web-0: {cause}; {command}"))
            );
        }
    }

    #[test]
    fn a_pod_that_starts_has_recovered_or_ends_has_no_fault() {
        for status in [
            app(&waiting("PodInitializing"), &json!({}), 0),
            app(&json!({"running": {}}), &exit(1), 1),
            app(&exit(0), &json!({}), 0),
            unmet("PodReadyToStartContainers", NOW),
            unmet("PodScheduled", NOW),
        ] {
            assert_eq!(fault(&status), None, "{status}");
        }
        let deleted = stored(
            &json!({"deletionTimestamp": END}),
            &app(&exit(143), &json!({}), 0),
        );
        assert_eq!(describe(&deleted, NOW.parse().unwrap()), None);
    }

    #[test]
    fn the_ends_of_a_deploy_or_a_crash_loop_are_not_kept() {
        let deleted = json!({"deletionTimestamp": END});
        assert_eq!(cause(&deleted, &app(&exit(143), &json!({}), 0)), None);
        assert_eq!(cause(&json!({}), &app(&exit(1), &exit(1), 4)), None);
    }

    #[test]
    fn a_ready_app_is_in_a_crash_loop_until_it_has_run_twice_as_long_as_before() {
        for (restarts, last_start, is_looping) in [
            (2, "2025-12-31T23:59:15Z", true),
            (1, "2025-12-31T23:59:15Z", false),
            (2, "2025-12-31T23:59:45Z", false),
            (2, "2025-12-31T20:00:00Z", false),
        ] {
            let mut end = exit(1);
            end["terminated"]["startedAt"] = json!(last_start);
            let mut status = app(&json!({"running": {"startedAt": END}}), &end, restarts);
            status["containerStatuses"][0]["ready"] = json!(true);
            assert_eq!(fault(&status).is_some(), is_looping, "{status}");
        }
    }
}
