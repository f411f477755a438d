//! Says from the status and the Events of a pod why it does not work, in the words of Kubernetes.
//!
//! An agent sees only that its app does not answer, and a pod that cannot start has no agent at all. So the status of
//! the resource, `cabloy` and the leader's messages all quote [`find`].

mod events;

use cabloy_model::message::{Message, Suggestion};
use cabloy_model::names::AGENT_CONTAINER;
use cabloy_model::object_names::{BOOT_VOLUME, CONFIG_VOLUME};
use cabloy_model::remedy::{LogLines, Place, Remedy};
use cabloy_model::reports::agent_status::AgentStatus;
use cabloy_model::syntax::foreign_text::ForeignText;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{
    ContainerStateTerminated, ContainerStateWaiting, ContainerStatus, Pod, PodCondition, Volume,
};
use k8s_openapi::api::events::v1::Event;
use kube_core::ResourceExt as _;

use crate::pod_fields::{app_container, revision, was_ready};

/// Time in which kubelet normally repeats a probe. Until then, a failed one may be older than the app's readiness.
const PROBE_TIME: SignedDuration = SignedDuration::from_secs(45);

/// Time for which a pod may stay unready without a failed probe, for an initial delay or a readiness gate.
const READINESS_TIME: SignedDuration = SignedDuration::from_mins(3);

/// Maximum number of characters of a quoted message.
const MAX_QUOTE: usize = 160;

/// Time in which kubelet has tried a mount several times.
const MOUNT_TIME: SignedDuration = SignedDuration::from_secs(20);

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

/// Exit code with which `preload/runner/hold.cjs` restarts its container, to reset the startup probe in a long wait.
const HOLD_RESTART_EXIT_CODE: i32 = 119;

/// Exit codes of a container that kubelet stops: it handles SIGTERM, dies of it, or gets SIGKILL.
const STOP_CODES: [i32; 3] = [0, SIGNAL_BASE + 15, SIGNAL_BASE + 9];

/// Why a pod does not work.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PodFault {
    /// Name of the pod.
    pub pod: String,
    /// Kubernetes' word for the fault, such as `CrashLoopBackOff`.
    pub reason: String,
    /// What is wrong, with that word.
    pub cause: String,
    /// The same cause for a view that shows the reason beside it.
    short_cause: String,
    /// What shows more.
    pub more: Suggestion,
}

impl PodFault {
    fn new(pod: &Pod, reason: Option<&str>, cause: String) -> Self {
        Self {
            pod: pod.name_any(),
            reason: reason.unwrap_or("NotReady").to_owned(),
            short_cause: cause.clone(),
            cause,
            more: Suggestion {
                purpose: "more".to_owned(),
                remedy: Remedy::DescribePod {
                    pod: pod.name_any(),
                },
            },
        }
    }

    /// Creates a fault of which Kubernetes' reason and message say all.
    fn quoted(pod: &Pod, reason: Option<&str>, message: Option<&str>) -> Self {
        let mut fault = Self::new(pod, reason, quote(reason, message));
        if message.is_some() {
            fault.short_cause = quote(None, message);
        }
        fault
    }

    /// Returns the fault for a view that shows reason and command beside it.
    #[must_use]
    pub fn line(&self) -> String {
        format!("pod {}: {}", self.pod, self.short_cause)
    }

    /// Returns the fault with its reason and its remedy.
    #[must_use]
    pub fn message(&self) -> Message {
        let Suggestion { purpose, remedy } = self.more.clone();
        Message::from(format!("pod {}: {}", self.pod, self.cause)).suggesting(purpose, remedy)
    }
}

/// Returns why a pod does not work. `None` if it works, starts or ends normally.
///
/// `events` may be those of several pods. `agent` is the answer of this pod's agent.
#[must_use]
pub fn find(
    pod: &Pod,
    events: &[Event],
    agent: Option<&AgentStatus>,
    now: Timestamp,
) -> Option<PodFault> {
    if pod.metadata.deletion_timestamp.is_some() {
        return None;
    }
    eviction(pod)
        .map(|cause| PodFault::new(pod, Some("Evicted"), cause))
        .or_else(|| unschedulable(pod, now))
        .or_else(|| {
            containers(pod).find_map(|container| container_fault(pod, container, events, now))
        })
        .or_else(|| missing_sandbox(pod, events, now))
        .or_else(|| unready(pod, events, agent?, now))
}

/// Returns the fault that the status of the pod shows by itself, in one text.
#[must_use]
pub fn describe(pod: &Pod, now: Timestamp) -> Option<String> {
    let message = find(pod, &[], None, now)?.message();
    let place = Place::of_app(&pod.namespace().unwrap_or_default(), "");
    Some(message.written_for(&place).to_string())
}

/// Returns whether the Events of a pod may explain its fault, or the end of a container after `since`.
#[must_use]
pub fn needs_events(
    pod: &Pod,
    agent: Option<&AgentStatus>,
    since: Timestamp,
    now: Timestamp,
) -> bool {
    let mut ends = containers(pod)
        .filter_map(last_end)
        .filter(|end| !is_oom_kill(end));
    let has_restarted = containers(pod)
        .any(|container| container.restart_count > 0 || !container.ready)
        && ends.any(|end| end.finished_at.as_ref().is_some_and(|at| at.0 > since));
    let is_unready = agent.and_then(|agent| unready_for(pod, agent, now)) >= Some(PROBE_TIME);
    pod.metadata.deletion_timestamp.is_none()
        && (has_restarted || is_unready || time_without_sandbox(pod, now) >= Some(MOUNT_TIME))
}

/// Returns the statuses of all containers, init containers first.
pub(crate) fn containers(pod: &Pod) -> impl Iterator<Item = &ContainerStatus> {
    pod.status
        .iter()
        .flat_map(|status| [&status.init_container_statuses, &status.container_statuses])
        .flatten()
        .flatten()
}

/// Returns for how long a pod has been unready although its agent is ready. Before that, the app may still migrate.
fn unready_for(pod: &Pod, agent: &AgentStatus, now: Timestamp) -> Option<SignedDuration> {
    let unready_since = false_condition(pod, "Ready")?
        .last_transition_time
        .as_ref()?
        .0;
    let since = unready_since.max(agent.ready_since.unwrap_or_default());
    agent.ready.then(|| now.duration_since(since))
}

/// Describes a pod that only a probe or a readiness gate keeps out of service.
fn unready(pod: &Pod, events: &[Event], agent: &AgentStatus, now: Timestamp) -> Option<PodFault> {
    let duration = unready_for(pod, agent, now)?;
    let mut unready = containers(pod).filter(|container| !container.ready);
    if let Some(warning) =
        unready.find_map(|container| events::warning_about(events, pod, container))
        && duration >= PROBE_TIME
    {
        let mut cause = quote(None, warning.note.as_deref());
        // The rest would be the output of the probe's command, or the body of a redirect. Both may have secrets.
        if (has_exec_probe(pod) || warning.reason.as_deref() == Some("ProbeWarning"))
            && let Some(end) = cause.find(':')
        {
            cause.truncate(end);
        }
        return Some(PodFault::new(pod, warning.reason.as_deref(), cause));
    }
    if duration < READINESS_TIME || pod.status.as_ref().is_some_and(was_ready) {
        return None;
    }
    let cause = "its agent is ready, but the pod is not: check its readiness probe";
    Some(PodFault::new(pod, None, cause.to_owned()))
}

fn has_exec_probe(pod: &Pod) -> bool {
    pod.spec
        .iter()
        .flat_map(|spec| &spec.containers)
        .flat_map(|container| {
            [
                &container.readiness_probe,
                &container.startup_probe,
                &container.liveness_probe,
            ]
        })
        .any(|probe| probe.as_ref().is_some_and(|probe| probe.exec.is_some()))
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
    let ready = status
        .conditions
        .iter()
        .flatten()
        .find(|condition| condition.type_ == "Ready")?;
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

fn unschedulable(pod: &Pod, now: Timestamp) -> Option<PodFault> {
    let scheduled = false_condition(pod, "PodScheduled")?;
    // A gate holds a pod back on purpose.
    if scheduled.reason.as_deref() == Some("SchedulingGated")
        || now.duration_since(scheduled.last_transition_time.as_ref()?.0) < SCHEDULING_TIME
    {
        return None;
    }
    Some(PodFault::quoted(
        pod,
        scheduled.reason.as_deref(),
        scheduled.message.as_deref(),
    ))
}

fn time_without_sandbox(pod: &Pod, now: Timestamp) -> Option<SignedDuration> {
    let sandbox = false_condition(pod, "PodReadyToStartContainers")?;
    let is_pending = pod.status.as_ref()?.phase.as_deref() == Some("Pending");
    let since = sandbox.last_transition_time.as_ref()?.0;
    is_pending.then(|| now.duration_since(since))
}

/// Kubelet names a volume that it cannot mount only in an Event. Without one, this lists those that can be missing.
fn missing_sandbox(pod: &Pod, events: &[Event], now: Timestamp) -> Option<PodFault> {
    let waited = time_without_sandbox(pod, now).filter(|waited| *waited >= MOUNT_TIME)?;
    // Many pods fail to mount a new ConfigMap once, so at first only a warning that kubelet has repeated counts.
    let delay = if waited < SANDBOX_TIME {
        MOUNT_TIME / 2
    } else {
        SignedDuration::ZERO
    };
    if let Some(warning) = events::newest_warning(events, pod, delay) {
        let reason = warning.reason.as_deref();
        return Some(PodFault::quoted(pod, reason, warning.note.as_deref()));
    }
    if waited < SANDBOX_TIME {
        return None;
    }
    let sources: Vec<_> = pod
        .spec
        .as_ref()?
        .volumes
        .iter()
        .flatten()
        .flat_map(required_sources)
        .collect();
    let volume = if sources.is_empty() {
        "a volume".to_owned()
    } else {
        format!("a volume ({})", sources.join(", "))
    };
    let cause = format!(
        "no container has started, because kubelet waits for {volume}, the network or an image"
    );
    Some(PodFault::new(pod, Some("Pending"), cause))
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

fn container_fault(
    pod: &Pod,
    container: &ContainerStatus,
    events: &[Event],
    now: Timestamp,
) -> Option<PodFault> {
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
    let is_killed = events::kill(events, pod, container, end).is_some();
    let has_completed = end.exit_code == 0 && !is_looping && !is_killed;
    if has_recovered || has_completed {
        return None;
    }

    let reason = if state.waiting.is_some() {
        Some("CrashLoopBackOff")
    } else if is_killed {
        Some("Unhealthy")
    } else {
        end.reason.as_deref()
    };
    let how = describe_end(pod, container, end, events);
    let mut fault = if state.waiting.is_some() {
        PodFault {
            cause: format!("CrashLoopBackOff: {how}"),
            ..PodFault::new(pod, reason, how)
        }
    } else if container.ready {
        PodFault::new(pod, reason, format!("restarts repeatedly: {how}"))
    } else {
        PodFault::new(pod, reason, how)
    };
    if !is_sigkill(end) && !is_killed {
        // While a container does not run, kubelet serves its last log.
        let lines = if is_running {
            LogLines::Previous
        } else {
            LogLines::All
        };
        fault.more = Suggestion {
            purpose: "its log".to_owned(),
            remedy: Remedy::PodLog {
                pod: pod.name_any(),
                container: container.name.clone(),
                lines,
            },
        };
    }
    Some(fault)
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

fn cannot_start(
    pod: &Pod,
    container: &ContainerStatus,
    waiting: &ContainerStateWaiting,
) -> PodFault {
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
    let reason = waiting.reason.as_deref();
    // That message has the output of the app's hook, which must not reach a chat.
    let message = waiting
        .message
        .as_deref()
        .filter(|_| reason != Some("PostStartHookError"));
    let quoted = PodFault::quoted(pod, reason, message);
    let sentence = |why: &str| format!("{} cannot start: {why}{advice}", subject(pod, container));
    PodFault {
        cause: sentence(&quoted.cause),
        short_cause: sentence(&quoted.short_cause),
        ..quoted
    }
}

/// Returns the last end of a container, unless our hold has ended it before the app started.
#[must_use]
pub fn last_end(container: &ContainerStatus) -> Option<&ContainerStateTerminated> {
    container
        .state
        .iter()
        .chain(&container.last_state)
        .find_map(|state| state.terminated.as_ref())
        .filter(|end| end.exit_code != HOLD_RESTART_EXIT_CODE)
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
    events: &[Event],
) -> String {
    let subject = subject(pod, container);
    let code = end.exit_code;
    if is_oom_kill(end) {
        return format!("{subject} was OOMKilled: {}", memory_advice(pod, container));
    }
    if let Some(kill) = events::kill(events, pod, container, end) {
        return format!(
            "kubelet stopped {subject}: {}",
            quote(None, kill.note.as_deref())
        );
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
    let how = match code.saturating_sub(SIGNAL_BASE) {
        signal @ 1..32 => format!("{subject} was killed by signal {signal} (exit code {code})"),
        _ => format!("{subject} exited with code {code}"),
    };
    match events::earlier_kill(events, pod, container, end) {
        Some(kill) if STOP_CODES.contains(&code) => {
            format!(
                "{how}, and kubelet has stopped it before: {}",
                quote(None, kill.note.as_deref())
            )
        }
        _ => how,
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

fn false_condition<'a>(pod: &'a Pod, type_: &str) -> Option<&'a PodCondition> {
    let mut conditions = pod.status.as_ref()?.conditions.iter().flatten();
    conditions.find(|condition| condition.type_ == type_ && condition.status == "False")
}

fn quote(reason: Option<&str>, message: Option<&str>) -> String {
    let message = message.map(|text| shortened(&ForeignText::<2_000>::line(text)));
    let message = message
        .as_deref()
        .map(|text| text.trim().trim_end_matches('.'));
    reason
        .into_iter()
        .chain(message)
        .collect::<Vec<_>>()
        .join(": ")
}

/// Shortens a chain of errors such as `a: b: c: d` to `a: ...: d`. Its first link says what failed, and its last why.
fn shortened(message: &str) -> String {
    let is_short = |text: &String| text.chars().count() <= MAX_QUOTE;
    let Some((first, rest)) = message.split_once(": ") else {
        return ForeignText::<300>::new(message).into();
    };
    let cuts = rest
        .match_indices(": ")
        .map(|(at, _)| format!("{first}: ...{}", &rest[at..]));
    std::iter::once(message.to_owned())
        .chain(cuts)
        .find(is_short)
        .unwrap_or_else(|| ForeignText::<300>::new(message).into())
}

#[cfg(test)]
mod tests;
