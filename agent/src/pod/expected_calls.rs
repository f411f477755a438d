//! Decides whether the app in this pod needs a port: only if the agent may have to send it a request. No I/O.
//!
//! If work waits for a request to this very pod, a closed port is the cause that people must see.

use std::collections::BTreeSet;
use std::time::Duration;

use cabloy_engine::startup::{StartupPlan, Task};
use cabloy_model::enums::{Framework, StartupRun};
use cabloy_model::files::agent_config::{AgentFile, Schedule};
use cabloy_model::task_id::TaskId;

use super::Identity;
use crate::app::health::Listener;
use crate::config::files::LoadedConfig;

/// Time for which an app without a port must run to count as started. A broken release mostly ends sooner.
const MIN_UPTIME: Duration = Duration::from_secs(3);

/// The same time if its manifest declares a port, which it will probably open.
const MIN_UPTIME_WITH_DECLARED_PORT: Duration = Duration::from_secs(20);

/// Returns whether the app of this pod must listen.
pub(super) fn listener(loaded: &LoadedConfig, pod: &Identity) -> Listener {
    let file = &loaded.file;
    if StartupPlan::new(file, &pod.environment).is_err() || first_request(file, pod).is_some() {
        return Listener::Required;
    }
    let has_preload = file.app.framework != Framework::Generic && loaded.app_redis.is_injected();
    match file.unprobed_ports.get(&pod.workload) {
        Some(_) if has_preload => Listener::Optional,
        Some(port) if port.is_declared => Listener::OptionalAfter(MIN_UPTIME_WITH_DECLARED_PORT),
        Some(_) => Listener::OptionalAfter(MIN_UPTIME),
        None => Listener::Optional,
    }
}

/// Returns whether the pod would have to send requests to its own app if it led.
pub(crate) fn leader_needs_port(file: &AgentFile, pod: &Identity) -> bool {
    requests(file, pod).next().is_some()
}

/// Returns a schedule or a startup task whose request no other workload takes from this pod.
pub(crate) fn first_request(file: &AgentFile, pod: &Identity) -> Option<String> {
    let is_left_to_others = |schedule: &&Schedule| {
        file.lacks_port(&pod.workload)
            && file.workloads.iter().any(|(name, workload)| {
                serves(schedule, name, workload.elect) && !file.lacks_port(name)
            })
    };
    match requests(file, pod).find(|schedule| !is_left_to_others(schedule)) {
        Some(schedule) => Some(schedule.name.clone()),
        None => own_task(file, pod),
    }
}

/// Returns the schedules that this pod may run by a request to its app.
fn requests<'a>(file: &'a AgentFile, pod: &'a Identity) -> impl Iterator<Item = &'a Schedule> {
    file.schedules
        .iter()
        .filter(|schedule| schedule.target.needs_port())
        .filter(|schedule| serves(schedule, &pod.workload, pod.elect))
}

fn serves(schedule: &Schedule, workload: &String, may_lead: bool) -> bool {
    schedule.workloads.contains(workload) || (schedule.workloads.is_empty() && may_lead)
}

/// Returns a startup task with a request that no other workload does for this pod.
fn own_task(file: &AgentFile, pod: &Identity) -> Option<String> {
    // An unknown revision is reported as a problem of its own.
    let plan = StartupPlan::new(file, &pod.environment).ok()?;
    let done: BTreeSet<_> = plan.done_in_operator_state(file).collect();
    let task = plan
        .tasks
        .iter()
        .filter(|task| task.startup.target.needs_port())
        .find(|task| match task.startup.run {
            StartupRun::OncePerPod => true,
            StartupRun::OncePerRevision => {
                !done.contains(&task.id()) && !is_shared_with_listeners(file, pod, task)
            }
        })?;
    Some(TaskId::Startup(&task.startup.name).to_string())
}

/// Returns whether a workload that is more likely to listen has the same revision of the task.
fn is_shared_with_listeners(file: &AgentFile, pod: &Identity, task: &Task) -> bool {
    file.revisions
        .values()
        .filter(|revision| !revision.outdated)
        .filter(|revision| revision.startups.get(&task.startup.name) == Some(&task.revision))
        .filter_map(|revision| {
            file.workloads
                .get_key_value(&revision.position.as_ref()?.workload)
        })
        .any(|(name, workload)| {
            let has_only_port = file.lacks_port(&pod.workload) && !file.lacks_port(name);
            has_only_port || (workload.elect && !pod.elect)
        })
}

#[cfg(test)]
mod tests {
    use cabloy_engine::startup::RuntimeEnvironment;
    use serde_json::{Value, json};

    use super::*;

    fn file(target: &Value, workloads: &Value, unprobed_ports: &Value) -> AgentFile {
        serde_json::from_value(json!({
            "cluster": "prod/shop",
            "app": {"name": "shop", "framework": "generic", "port": 1, "health": {"tcp": {}}},
            "election": {"ttlMs": 10_000},
            "schedules": [{
                "name": "report", "everyMs": 1_000, "timeZone": "UTC", "overlap": "Skip", "jitterMs": 0,
                "timeoutMs": 1_000, "onTimeout": "Fail", "suspend": false, "workloads": workloads,
                "retry": {"limit": 0, "initialDelayMs": 1, "factor": 1.0, "maxDelayMs": 1},
                "target": target,
            }],
            "revisions": {"h": {}},
            "workloads": {"web": {"elect": true}, "worker": {"elect": true}},
            "unprobedPorts": unprobed_ports,
        }))
        .unwrap()
    }

    #[test]
    fn a_worker_needs_a_port_only_for_a_request_that_no_other_workload_takes() {
        let route = json!({"http": {"path": "/", "method": "POST"}});
        let command = json!({"command": {"argv": ["report"]}});
        let [none, declared] = [false, true].map(|declared| json!({"declared": declared}));
        let soon = Listener::OptionalAfter(MIN_UPTIME);
        let later = Listener::OptionalAfter(MIN_UPTIME_WITH_DECLARED_PORT);
        let worker = Identity {
            pod: "a".into(),
            uid: "u".into(),
            node: String::new(),
            environment: RuntimeEnvironment::Pod("h".into()),
            elect: true,
            workload: "worker".into(),
        };
        for (target, workloads, unprobed, expected, may_lead) in [
            (&command, json!([]), json!({"worker": none}), soon, true),
            (
                &command,
                json!([]),
                json!({"worker": declared}),
                later,
                true,
            ),
            (&command, json!([]), json!({}), Listener::Optional, true),
            (&route, json!([]), json!({"worker": none}), soon, false),
            (&route, json!(["web"]), json!({"worker": none}), soon, true),
            (
                &route,
                json!(["worker"]),
                json!({"worker": none}),
                Listener::Required,
                false,
            ),
            (
                &route,
                json!([]),
                json!({"worker": declared}),
                Listener::Required,
                false,
            ),
            (
                &route,
                json!([]),
                json!({"worker": none, "web": none}),
                Listener::Required,
                false,
            ),
        ] {
            let file = file(target, &workloads, &unprobed);
            let case = format!("{target} {workloads} {unprobed}");
            assert_eq!(!leader_needs_port(&file, &worker), may_lead, "{case}");
            assert_eq!(
                listener(&LoadedConfig::from_file(file), &worker),
                expected,
                "{case}"
            );
        }
    }
}
