//! Tells the leader and the other pods that this pod runs, and the state of its app.
//!
//! Only the pods that take their ticks from one server must agree on its schedules. So each pod writes a heartbeat with
//! its revision to the Redis of the queues (`announcer`).

mod announcer;

use std::sync::Arc;
use std::time::{Duration, Instant};

use cabloy_model::files::agent_config::Guard as GuardConfig;
use tokio::sync::watch;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

pub(crate) use self::announcer::Reply;
use self::announcer::{Announcement, Announcer};
use crate::circuit_breaker::OptionalTask;
use crate::config::files::LoadedConfig;
use crate::log::OrLog as _;
use crate::native::pod_reports::PodReport;
use crate::native::releases::Release;
use crate::pod::Pod;

/// Interval in which a pod checks whether a heartbeat is due.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(1);

/// Sends heartbeats until `stop`, and publishes their `replies`.
pub(crate) async fn send_heartbeats(
    pod: Arc<Pod>,
    replies: watch::Sender<Reply>,
    stop: CancellationToken,
) {
    let mut config = pod.config.clone();
    let mut app = pod.app.clone();
    let mut announcer = Announcer::default();
    loop {
        config.mark_unchanged();
        app.mark_unchanged();

        let mut pause = Duration::MAX;
        if let Some(loaded) = pod.loaded()
            && let Some(guard) = &loaded.file.guard
        {
            pause = HEARTBEAT_INTERVAL;
            if pod.breakers.problem(OptionalTask::Heartbeat).is_none() {
                let announcement = announcement(&pod, &loaded, guard);
                let heartbeat = announcer.announce(&pod, &loaded, guard, announcement);
                let sent = pod.breakers.run(OptionalTask::Heartbeat, heartbeat).await;
                if let Some(reply) = sent.or_log("send a heartbeat")
                    && *replies.borrow() != reply
                {
                    tracing::debug!(?reply, "the heartbeat has another reply");
                    replies.send_replace(reply);
                }
            }
        }

        tokio::select! {
            () = stop.cancelled() => break,
            changed = config.changed() => if changed.is_err() { break },
            changed = app.changed() => if changed.is_err() { break },
            () = sleep(pause) => {}
        }
    }

    if let Some(loaded) = pod.loaded()
        && let Some(guard) = &loaded.file.guard
    {
        // The previous heartbeat may be dated up to a minute ahead. Send one with the present time, so that the leader
        // does not count this pod as running for that long.
        let last = Announcement {
            is_starting: false,
            is_steady: false,
            ..announcement(&pod, &loaded, guard)
        };
        let sent = announcer.announce(&pod, &loaded, guard, last).await;
        sent.or_log("send the last heartbeat");
    }
}

/// Returns what the leader must know of this pod now.
fn announcement(pod: &Pod, loaded: &LoadedConfig, guard: &GuardConfig) -> Announcement {
    let is_healthy = pod.app.borrow().healthy;
    let is_starting = !is_healthy && pod.app.borrow().failure.is_some();
    let is_draining = *pod.draining.borrow();
    let is_steady = is_healthy && !is_draining && !pod.is_outdated();

    let release = release(pod, loaded);
    let processes = pod.processes.borrow();
    let suspended = guard.requests.suspended.clone();
    let mut report = PodReport::new(&pod.identity.pod, &processes, suspended, is_healthy);
    if !is_draining {
        report.add_problems(&processes, Instant::now());
    }
    // Only a pod whose processes get the desired state can acknowledge it.
    let has_report = processes.are_watched && !report.is_empty();
    Announcement {
        is_starting,
        is_steady,
        report: if has_report {
            serde_json::json!(report).to_string()
        } else {
            String::new()
        },
        queues: processes.queues(),
        protects_schedules: processes.protect_schedules(),
        release,
    }
}

/// Returns the release to list for this pod. Returns `None` if the pod is ready and takes ticks, but no process has
/// reported its schedules.
fn release(pod: &Pod, loaded: &LoadedConfig) -> Option<Release> {
    let is_healthy = pod.app.borrow().healthy;
    let is_ready = pod.is_ready() && !*pod.draining.borrow();
    let processes = pod.processes.borrow();
    let schedules = if is_ready && (processes.have_started() || is_healthy) {
        Some(
            processes
                .reports
                .values()
                .find_map(|report| report.schedule_digests.clone())?,
        )
    } else {
        None
    };
    Some(Release::new(&pod.identity, &loaded.file, schedules))
}
