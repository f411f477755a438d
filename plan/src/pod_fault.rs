//! Says from the status of a pod why it does not work, in the words of Kubernetes.
//!
//! An agent sees only that its app does not answer, and a pod that cannot start has no agent at all. So the status of
//! the resource, `cabloy` and the leader's messages all quote [`describe`].

use cabloy_crds::foreign_text::ForeignText;
use cabloy_crds::names::AGENT_CONTAINER;
use cabloy_crds::object_names::{BOOT_VOLUME, CONFIG_VOLUME};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{
    ContainerStateTerminated, ContainerStateWaiting, ContainerStatus, Pod, PodCondition, Volume,
};
use kube_core::ResourceExt as _;

use crate::pod_fields::{app_container, revision};

/// Time in which kubelet normally mounts the volumes of a pod, and gives it a network.
const SANDBOX_TIME: SignedDuration = SignedDuration::from_mins(1);

/// Time in which the scheduler normally finds a node, also if an old pod must leave it first.
const SCHEDULING_TIME: SignedDuration = SignedDuration::from_secs(15);

/// Time after the end of an app in which it may still be restarting. Kubelet waits for up to five minutes.
pub const MAX_BACKOFF: SignedDuration = SignedDuration::from_mins(7);

/// Uptime after which kubelet no longer counts a crash as part of a loop.
const STABLE_UPTIME: SignedDuration = SignedDuration::from_mins(10);

/// Reasons for which each container waits in a normal start.
const NORMAL_WAITS: [&str; 2] = ["ContainerCreating", "PodInitializing"];

/// A runtime reports the end by a signal as this exit code plus the signal's number.
const SIGNAL_BASE: i32 = 128;

/// Returns why a pod does not work, with the command that shows more. `None` if it works, starts or ends normally.
#[must_use]
pub fn describe(pod: &Pod, now: Timestamp) -> Option<String> {
    if pod.metadata.deletion_timestamp.is_some() {
        return None;
    }
    let status = pod.status.as_ref()?;
    let init_containers = status.init_container_statuses.iter();
    let mut containers = init_containers.chain(&status.container_statuses).flatten();
    let fault = eviction(pod)
        .map(|cause| format!("{cause}; {}", describe_command(pod)))
        .or_else(|| unschedulable(pod, now))
        .or_else(|| containers.find_map(|container| container_fault(pod, container, now)))
        .or_else(|| missing_sandbox(pod, now))?;
    Some(format!("pod {}: {fault}", pod.name_any()))
}

/// Describes the eviction of a pod by its kubelet.
fn eviction(pod: &Pod) -> Option<String> {
    let status = pod.status.as_ref()?;
    let reason = status.reason.as_deref();
    let cause = quote(reason, status.message.as_deref());
    if reason == Some("Evicted") {
        return Some(format!("the pod was {cause}"));
    }
    // Only the pod of a Job ends by itself. Kubelet often loses its reason if the app exits cleanly.
    if !has_ended(pod) || revision(pod).is_empty() || pod.metadata.deletion_timestamp.is_some() {
        return None;
    }
    Some(match reason {
        Some(_) => format!("kubelet has stopped the pod: {cause}"),
        None => "kubelet has stopped the pod, as in an eviction: its Events say why".to_owned(),
    })
}

/// Returns time and description of an eviction.
pub(crate) fn dated_eviction(pod: &Pod) -> Option<(Timestamp, String)> {
    let status = pod.status.as_ref()?;
    let cause = eviction(pod)?;
    // Kubelet may have removed the containers before it could record their end.
    let mut conditions = status.conditions.iter().flatten();
    let ready = conditions.find(|condition| condition.type_ == "Ready")?;
    let at = ready.last_transition_time.as_ref()?.0;
    Some((at, cause))
}

/// Returns whether no container of the pod will run again.
#[must_use]
pub fn has_ended(pod: &Pod) -> bool {
    let phase = pod
        .status
        .as_ref()
        .and_then(|status| status.phase.as_deref());
    matches!(phase, Some("Succeeded" | "Failed"))
}

fn unschedulable(pod: &Pod, now: Timestamp) -> Option<String> {
    let scheduled = false_condition(pod, "PodScheduled")?;
    // A gate holds a pod back on purpose.
    if scheduled.reason.as_deref() == Some("SchedulingGated")
        || now.duration_since(scheduled.last_transition_time.as_ref()?.0) < SCHEDULING_TIME
    {
        return None;
    }
    let cause = quote(scheduled.reason.as_deref(), scheduled.message.as_deref());
    Some(format!("{cause}; {}", describe_command(pod)))
}

/// Returns whether a pod has waited unusually long, perhaps for a volume.
#[must_use]
pub fn may_lack_volume(pod: &Pod, now: Timestamp) -> bool {
    pod.metadata.deletion_timestamp.is_none() && missing_sandbox(pod, now).is_some()
}

/// Describes such a pod with the message of its Event `FailedMount`.
#[must_use]
pub fn describe_failed_mount(pod: &Pod, message: &str) -> String {
    let cause = quote(Some("FailedMount"), Some(message));
    format!("pod {}: {cause}; {}", pod.name_any(), describe_command(pod))
}

/// Kubelet names a volume that it cannot mount only in an Event. So this lists those that can be missing.
fn missing_sandbox(pod: &Pod, now: Timestamp) -> Option<String> {
    let sandbox = false_condition(pod, "PodReadyToStartContainers")?;
    let is_pending = pod.status.as_ref()?.phase.as_deref() == Some("Pending");
    if !is_pending || now.duration_since(sandbox.last_transition_time.as_ref()?.0) < SANDBOX_TIME {
        return None;
    }
    let volumes = pod.spec.as_ref()?.volumes.iter().flatten();
    let sources: Vec<_> = volumes.flat_map(required_sources).collect();
    let volume = if sources.is_empty() {
        "a volume".to_owned()
    } else {
        format!("a volume ({})", sources.join(", "))
    };
    Some(format!(
        "no container has started, because kubelet waits for {volume}, the network or an image; {}",
        describe_command(pod)
    ))
}

/// Returns the user's objects without which kubelet cannot mount a volume.
fn required_sources(volume: &Volume) -> Vec<String> {
    let mut sources = Vec::new();
    // The operator and Kubernetes provide the sources of these volumes.
    if [BOOT_VOLUME, CONFIG_VOLUME].contains(&&*volume.name)
        || volume.name.starts_with("kube-api-access-")
    {
        return sources;
    }
    let mut add = |kind: &str, name: &str, optional: Option<bool>| {
        if optional != Some(true) {
            sources.push(format!("{kind} {name}"));
        }
    };
    if let Some(secret) = &volume.secret
        && let Some(name) = &secret.secret_name
    {
        add("Secret", name, secret.optional);
    }
    if let Some(map) = &volume.config_map {
        add("ConfigMap", &map.name, map.optional);
    }
    if let Some(claim) = &volume.persistent_volume_claim {
        add("PersistentVolumeClaim", &claim.claim_name, None);
    }
    for projection in volume
        .projected
        .iter()
        .flat_map(|projected| &projected.sources)
        .flatten()
    {
        if let Some(secret) = &projection.secret {
            add("Secret", &secret.name, secret.optional);
        }
        if let Some(map) = &projection.config_map {
            add("ConfigMap", &map.name, map.optional);
        }
    }
    sources
}

fn container_fault(pod: &Pod, container: &ContainerStatus, now: Timestamp) -> Option<String> {
    let is_app = app_container(pod).is_some_and(|app| app.name == container.name);
    let may_crash_again = is_app && is_between_crashes(container, now);
    // An init container that has completed is ready too.
    if container.ready && !may_crash_again {
        return None;
    }
    let state = container.state.as_ref()?;
    if let Some(waiting) = &state.waiting {
        match waiting.reason.as_deref()? {
            "CrashLoopBackOff" => {}
            reason if NORMAL_WAITS.contains(&reason) => return None,
            _ => return Some(cannot_start(pod, container, waiting)),
        }
    }

    let end = last_end(container)?;
    let is_running = state.running.is_some();
    let is_looping = state.waiting.is_some() || container.restart_count > 1;
    // A container in a crash loop runs for a moment after each pause. Any other one has recovered.
    let is_old = end
        .finished_at
        .as_ref()
        .is_some_and(|at| now.duration_since(at.0) > MAX_BACKOFF);
    let has_recovered = is_running && !container.ready && (!is_looping || is_old);
    let has_completed = end.exit_code == 0 && !is_looping;
    if has_recovered || has_completed {
        return None;
    }

    let prefix = if state.waiting.is_some() {
        "CrashLoopBackOff: "
    } else if container.ready {
        "restarts repeatedly: "
    } else {
        ""
    };
    let command = if is_sigkill(end) {
        describe_command(pod)
    } else {
        // While a container does not run, kubelet serves its last log.
        let previous = if is_running { " --previous" } else { "" };
        format!(
            "its log: kubectl logs {} --container {}{previous} --namespace {}",
            pod.name_any(),
            container.name,
            pod.namespace().unwrap_or_default()
        )
    };
    Some(format!(
        "{prefix}{}; {command}",
        describe_end(pod, container, end)
    ))
}

/// Returns whether a container has restarted repeatedly, and has not yet run twice as long as the
/// last time. So an app that only crashed at its start, without its database, recovers at once.
fn is_between_crashes(container: &ContainerStatus, now: Timestamp) -> bool {
    let Some((last, current)) = uptimes(container, now) else {
        return false;
    };
    container.restart_count > 1 && last < STABLE_UPTIME && current < STABLE_UPTIME.min(last * 2)
}

/// Returns how long a container ran before its last end, and how long it has run since.
fn uptimes(
    container: &ContainerStatus,
    now: Timestamp,
) -> Option<(SignedDuration, SignedDuration)> {
    let running = container.state.as_ref()?.running.as_ref()?;
    let end = last_end(container)?;
    let ended_at = end.finished_at.as_ref()?.0;
    let last = ended_at.duration_since(end.started_at.as_ref()?.0);
    Some((last, now.duration_since(running.started_at.as_ref()?.0)))
}

fn cannot_start(pod: &Pod, container: &ContainerStatus, waiting: &ContainerStateWaiting) -> String {
    // ErrImagePull, ImagePullBackOff, ErrImageNeverPull and InvalidImageName.
    let lacks_image = waiting
        .reason
        .as_ref()
        .is_some_and(|reason| reason.contains("Image"));
    let advice = if lacks_image && container.name == AGENT_CONTAINER {
        "; push the agent's image to that registry, or add imagePullSecrets to the pods"
    } else {
        ""
    };
    format!(
        "{} cannot start: {}{advice}; {}",
        subject(pod, container),
        quote(waiting.reason.as_deref(), waiting.message.as_deref()),
        describe_command(pod)
    )
}

/// Returns the last end of a container.
#[must_use]
pub fn last_end(container: &ContainerStatus) -> Option<&ContainerStateTerminated> {
    let mut states = container.state.iter().chain(&container.last_state);
    states.find_map(|state| state.terminated.as_ref())
}

pub(crate) fn is_oom_kill(end: &ContainerStateTerminated) -> bool {
    end.reason.as_deref() == Some("OOMKilled")
}

/// Returns whether the container could not log its end. Only the Events of its pod say that a probe has failed.
fn is_sigkill(end: &ContainerStateTerminated) -> bool {
    end.exit_code == SIGNAL_BASE + 9
}

/// Describes how a container has ended.
pub(crate) fn describe_end(
    pod: &Pod,
    container: &ContainerStatus,
    end: &ContainerStateTerminated,
) -> String {
    let subject = subject(pod, container);
    let code = end.exit_code;
    if is_oom_kill(end) {
        return format!("{subject} was OOMKilled: {}", memory_advice(pod, container));
    }
    // Any other message is text of the app, which may have secrets.
    if end.reason.as_deref() == Some("StartError") {
        let cause = quote(end.reason.as_deref(), end.message.as_deref());
        return format!("{subject} cannot start: {cause}");
    }
    // Kubelet and the runtime invent a code for a container that they have lost.
    if let Some(reason) = end.reason.as_deref()
        && !matches!(reason, "Error" | "Completed")
    {
        return format!("{subject} has ended: {reason}");
    }
    match code.saturating_sub(SIGNAL_BASE) {
        signal @ 1..32 => format!("{subject} was killed by signal {signal} (exit code {code})"),
        _ => format!("{subject} exited with code {code}"),
    }
}

fn memory_advice(pod: &Pod, container: &ContainerStatus) -> String {
    if container.name == AGENT_CONTAINER {
        return "raise agent.resources.limits.memory".to_owned();
    }
    let Some(app) = app_container(pod).filter(|app| app.name == container.name) else {
        return "give it more memory".to_owned();
    };
    let limits = app.resources.as_ref().and_then(|all| all.limits.as_ref());
    match limits.and_then(|limits| limits.get("memory")) {
        Some(limit) => format!("raise its memory limit of {}, or let it use less", limit.0),
        None => "it has no memory limit, so its node was full".to_owned(),
    }
}

fn subject(pod: &Pod, container: &ContainerStatus) -> String {
    if app_container(pod).is_some_and(|app| app.name == container.name) {
        "the app".to_owned()
    } else {
        format!("container {}", container.name)
    }
}

pub(crate) fn describe_command(pod: &Pod) -> String {
    let namespace = pod.namespace().unwrap_or_default();
    format!(
        "more: kubectl describe pod {} --namespace {namespace}",
        pod.name_any()
    )
}

fn false_condition<'a>(pod: &'a Pod, type_: &str) -> Option<&'a PodCondition> {
    let mut conditions = pod.status.as_ref()?.conditions.iter().flatten();
    conditions.find(|condition| condition.type_ == type_ && condition.status == "False")
}

fn quote(reason: Option<&str>, message: Option<&str>) -> String {
    let message = message.map(ForeignText::<300>::line);
    let message = message
        .as_deref()
        .map(|text| text.trim().trim_end_matches('.'));
    reason
        .into_iter()
        .chain(message)
        .collect::<Vec<_>>()
        .join(": ")
}

#[cfg(test)]
mod tests;
