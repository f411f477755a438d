//! Reads from a pod why its app has ended: its container has ended, it was `Evicted`, or its node is lost.
//!
//! Only Kubernetes knows that, and only as long as the pod exists. So the agents' file keeps the last ends, with which
//! agents [explain their runs](cabloy_model::reports::termination).

use std::collections::BTreeSet;

use cabloy_model::message::Message;
use cabloy_model::remedy::Remedy;
use cabloy_model::reports::termination::Termination;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{ContainerStateTerminated, ContainerStatus, Pod, PodCondition};
use k8s_openapi::api::events::v1::Event;
use kube_core::ResourceExt as _;

use crate::pod::is_overdue;
use crate::pod_fault::{containers, dated_eviction, describe_end, is_oom_kill, last_end};
use crate::pod_fields::app_container;

/// Number of ends that the file keeps.
const MAX_KEPT: usize = 20;

/// A container is in a crash loop if it has more restarts than these, and ends within this time.
const CRASH_LOOP_RESTARTS: i32 = 3;
const CRASH_LOOP_LIFETIME: SignedDuration = SignedDuration::from_mins(1);

/// Returns whether the condition says that Kubernetes evicts the pod for a taint, such as that of a lost node.
#[must_use]
pub fn is_taint_eviction(condition: &PodCondition) -> bool {
    condition.reason.as_deref() == Some("DeletionByTaintManager")
}

/// Returns the last end of the pod's app, if Kubernetes knows its cause.
#[must_use]
pub fn termination_of(pod: &Pod, events: &[Event], now: Timestamp) -> Option<Termination> {
    let (at, message) = lost_node(pod, now)
        .or_else(|| dated_eviction(pod))
        .map(|(at, cause)| (at, cause.into()))
        .or_else(|| container_end(pod, events))?;
    Some(Termination {
        at,
        pod: pod.name_any(),
        message,
    })
}

/// Returns the last unplanned end of any container of the pod, also in a crash loop.
#[must_use]
pub fn last_exit(pod: &Pod, events: &[Event]) -> Option<Termination> {
    if pod.metadata.deletion_timestamp.is_some() {
        return None;
    }
    let exits = containers(pod).filter_map(|container| {
        let end = last_end(container)?;
        // An init container that has done its work.
        if container.ready && container.state.as_ref()?.terminated.is_some() {
            return None;
        }
        Some(Termination {
            at: end.finished_at.as_ref()?.0,
            pod: pod.name_any(),
            message: describe_end(pod, container, end, events).into(),
        })
    });
    exits.max()
}

fn lost_node(pod: &Pod, now: Timestamp) -> Option<(Timestamp, String)> {
    let evicted = pod
        .status
        .as_ref()?
        .conditions
        .iter()
        .flatten()
        .find(|condition| is_taint_eviction(condition))?;
    // A working kubelet would have ended the pod by now.
    if !is_overdue(pod, now) {
        return None;
    }
    let node = pod.spec.as_ref()?.node_name.as_ref()?;
    let at = evicted.last_transition_time.as_ref()?.0;
    Some((at, format!("node {node} was lost")))
}

fn container_end(pod: &Pod, events: &[Event]) -> Option<(Timestamp, Message)> {
    let app = app_container(pod)?;
    let status = pod.status.as_ref()?;
    let container = status
        .container_statuses
        .iter()
        .flatten()
        .find(|container| container.name == app.name)?;
    let end = last_end(container)?;
    let at = end.finished_at.as_ref()?.0;
    let cause = Message::from(describe_end(pod, container, end, events));
    if is_oom_kill(end) {
        return Some((at, cause));
    }

    // Deploys, Jobs and crash loops would soon push the ends that explain a run out of the file.
    let is_planned =
        pod.metadata.deletion_timestamp.is_some() || status.phase.as_deref() == Some("Succeeded");
    if is_planned || is_crash_loop(container, end, at) {
        return None;
    }
    let pod = pod.name_any();
    Some((at, cause.suggesting("more", Remedy::DescribePod { pod })))
}

fn is_crash_loop(
    container: &ContainerStatus,
    end: &ContainerStateTerminated,
    at: Timestamp,
) -> bool {
    let started = end.started_at.as_ref();
    container.restart_count > CRASH_LOOP_RESTARTS
        && started.is_none_or(|started| at.duration_since(started.0) < CRASH_LOOP_LIFETIME)
}

/// Returns the last ends of both lists, oldest first. A kept end keeps its cause, because its Events expire.
pub(crate) fn most_recent(kept: &[Termination], observed: &[Termination]) -> Vec<Termination> {
    let is_new = |end: &&Termination| {
        !kept
            .iter()
            .any(|known| known.at == end.at && known.pod == end.pod)
    };
    let all: BTreeSet<_> = kept.iter().chain(observed.iter().filter(is_new)).collect();
    let surplus = all.len().saturating_sub(MAX_KEPT);
    all.into_iter().skip(surplus).cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_end_stays_after_its_pod_is_gone_until_newer_ones_replace_it() {
        let end = |second| Termination {
            at: Timestamp::from_second(second).unwrap(),
            pod: "web-0".into(),
            message: "".into(),
        };
        assert_eq!(most_recent(&[end(1), end(2)], &[end(2)]), [end(1), end(2)]);
        let full: Vec<_> = (1..=20).map(end).collect();
        assert_eq!(
            most_recent(&full, &[end(0)]),
            full,
            "an old pod changes no file"
        );
        assert_eq!(
            most_recent(&full, &[end(21)]),
            (2..=21).map(end).collect::<Vec<_>>()
        );
    }
}
