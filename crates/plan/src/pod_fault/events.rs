//! Selects the Events that explain a pod. Only they say that a probe or a mount has failed.

use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{ContainerStateTerminated, ContainerStatus, Pod};
use k8s_openapi::api::events::v1::Event;

/// Returns the newest warning that came at least `delay` after the pod has got its node.
pub(super) fn newest_warning<'a>(
    events: &'a [Event],
    pod: &Pod,
    delay: SignedDuration,
) -> Option<&'a Event> {
    let start = pod
        .status
        .as_ref()?
        .start_time
        .as_ref()
        .map(|at| at.0 + delay);
    newest(of_pod(events, pod), start)
}

/// Returns the newest warning about a running container since its start.
pub(super) fn warning_about<'a>(
    events: &'a [Event],
    pod: &Pod,
    container: &ContainerStatus,
) -> Option<&'a Event> {
    let start = container
        .state
        .as_ref()?
        .running
        .as_ref()?
        .started_at
        .as_ref()?
        .0;
    newest(
        of_pod(events, pod).filter(|event| is_about(event, container)),
        Some(start),
    )
}

/// Returns the Event with which kubelet has caused this end. In a pod that stays, a probe or a hook has failed then.
pub(super) fn kill<'a>(
    events: &'a [Event],
    pod: &Pod,
    container: &ContainerStatus,
    end: &ContainerStateTerminated,
) -> Option<&'a Event> {
    let started = end.started_at.as_ref()?.0;
    let finished = end.finished_at.as_ref()?.0;
    // Times have whole seconds, and kubelet can start a container in the second in which it stopped the one before.
    let is_in_life = |at: Timestamp| at > started || at == finished;
    kills(events, pod, container).find(|event| {
        first_time(event) <= Some(finished) && last_time(event).is_some_and(is_in_life)
    })
}

/// Returns an Event with which kubelet has caused an earlier end. After some restarts, it drops most Events of a pod.
pub(super) fn earlier_kill<'a>(
    events: &'a [Event],
    pod: &Pod,
    container: &ContainerStatus,
    end: &ContainerStateTerminated,
) -> Option<&'a Event> {
    let started = end.started_at.as_ref()?.0;
    kills(events, pod, container).find(|event| first_time(event) <= Some(started))
}

fn kills<'a>(
    events: &'a [Event],
    pod: &Pod,
    container: &ContainerStatus,
) -> impl Iterator<Item = &'a Event> {
    of_pod(events, pod)
        .filter(|event| event.reason.as_deref() == Some("Killing") && is_about(event, container))
}

fn of_pod<'a>(events: &'a [Event], pod: &Pod) -> impl Iterator<Item = &'a Event> {
    let is_of_pod = |event: &&Event| {
        event
            .regarding
            .as_ref()
            .is_some_and(|object| object.uid == pod.metadata.uid)
    };
    events.iter().filter(is_of_pod)
}

/// Kubelet names the container as `spec.containers{app}` or `spec.initContainers{app}`.
fn is_about(event: &Event, container: &ContainerStatus) -> bool {
    let path = event
        .regarding
        .as_ref()
        .and_then(|object| object.field_path.as_ref());
    path.is_some_and(|path| path.ends_with(&format!("{{{}}}", container.name)))
}

fn newest<'a>(
    events: impl Iterator<Item = &'a Event>,
    since: Option<Timestamp>,
) -> Option<&'a Event> {
    events
        .filter(|event| event.type_.as_deref() == Some("Warning"))
        .filter(|event| last_time(event).is_none_or(|at| Some(at) >= since))
        .max_by_key(|event| last_time(event))
}

fn first_time(event: &Event) -> Option<Timestamp> {
    event
        .deprecated_first_timestamp
        .as_ref()
        .map(|time| time.0)
        .or(event.event_time.as_ref().map(|time| time.0))
}

fn last_time(event: &Event) -> Option<Timestamp> {
    let of_series = event
        .series
        .as_ref()
        .map(|series| series.last_observed_time.0);
    let last = event.deprecated_last_timestamp.as_ref().map(|time| time.0);
    of_series.or(last).or(first_time(event))
}
