//! Part of the guard that runs in each pod. The leader must know which revisions have running pods, so each pod writes
//! a heartbeat with its revision to the Redis of the queues (`announcer`). When the app starts, it also removes old
//! [`startup_flags`].
//!
//! The flags that exist when the first pod of a revision starts come from the previous code. They would keep the new
//! code from running its startups, including the one that adds its schedules.

mod announcer;

use std::sync::Arc;
use std::time::{Duration, Instant};

use cabloy_engine::startup::{RuntimeEnvironment, is_outdated};
use cabloy_model::files::agent_config::{Guard as GuardConfig, StartupFlags};
use redis::{AsyncCommands as _, RedisResult};
use tokio::sync::watch;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

pub(crate) use self::announcer::Reply;
use self::announcer::{Announcement, Announcer};
use super::startup_flags::{self, AppPhase, Search};
use crate::circuit_breaker::OptionalTask;
use crate::config::files::LoadedConfig;
use crate::log::OrLog as _;
use crate::native::pod_reports::PodReport;
use crate::native::releases::Release;
use crate::native::role_client::{RoleClient, RoleError};
use crate::native::schedules::store::Keys;
use crate::pod::{Identity, Pod};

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
    let mut sender = HeartbeatSender {
        pod: &pod,
        announcer: Announcer::default(),
        replies,
        is_first_pod: None,
        search: Search::new(AppPhase::Unknown, Instant::now()),
    };
    loop {
        config.mark_unchanged();
        app.mark_unchanged();

        let pause = if let Some(loaded) = pod.loaded()
            && let Some(guard) = &loaded.file.guard
        {
            let mut pause = HEARTBEAT_INTERVAL;
            if pod.breakers.problem(OptionalTask::Heartbeat).is_none() {
                let heartbeat = sender.send(&loaded, guard);
                let sent = pod.breakers.run(OptionalTask::Heartbeat, heartbeat).await;
                pause = sent.or_log("send a heartbeat").unwrap_or(pause);
            }
            pause
        } else {
            Duration::MAX
        };

        tokio::select! {
            () = stop.cancelled() => break,
            changed = config.changed() => if changed.is_err() { break },
            // The health of the app decides whether flags are removed.
            changed = app.changed() => if changed.is_err() { break },
            () = sleep(pause) => {}
        }
    }

    if let Some(loaded) = pod.loaded()
        && let Some(guard) = &loaded.file.guard
    {
        // An agent ends after its app. So report that the app is not starting, and others need not wait for it.
        let last = Announcement {
            is_starting: false,
            is_steady: false,
            ..announcement(&pod, &loaded, guard)
        };
        let sent = sender.announcer.announce(&pod, &loaded, guard, last).await;
        sent.or_log("send the last heartbeat");
    }
}

/// Returns what the leader must know of this pod now.
fn announcement(pod: &Pod, loaded: &LoadedConfig, guard: &GuardConfig) -> Announcement {
    let phase = AppPhase::of(&pod.app.borrow());
    let is_healthy = phase == AppPhase::Healthy;
    let is_draining = *pod.draining.borrow();
    let is_steady = is_healthy && !is_draining && !pod.is_outdated();

    let release = release(pod, loaded, phase);
    let processes = pod.processes.borrow();
    let suspended = guard.requests.suspended.clone();
    let mut report = PodReport::new(&pod.identity.pod, &processes, suspended, is_healthy);
    if !is_draining {
        report.add_problems(&processes, Instant::now());
    }
    // Only a pod whose processes get the desired state can acknowledge it.
    let has_report = processes.are_watched && !report.is_empty();
    Announcement {
        is_starting: phase.may_be_starting(),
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

/// Returns `None` if the app takes ticks without saying which schedules it has.
fn release(pod: &Pod, loaded: &LoadedConfig, phase: AppPhase) -> Option<Release> {
    let is_ready = pod.is_ready() && !*pod.draining.borrow();
    let processes = pod.processes.borrow();
    let schedules = if is_ready && (processes.have_started() || phase == AppPhase::Healthy) {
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

struct HeartbeatSender<'a> {
    pod: &'a Pod,
    announcer: Announcer,
    replies: watch::Sender<Reply>,
    /// Whether this is the first pod of its revision, and has yet to remove the old flags. `None` until known.
    is_first_pod: Option<bool>,
    /// Search for startup flags.
    search: Search,
}

impl HeartbeatSender<'_> {
    /// Writes a heartbeat if one is due, and removes the startup flags if they are stale. Returns the pause until the
    /// next call. After an error, that call tries again.
    async fn send(
        &mut self,
        loaded: &Arc<LoadedConfig>,
        guard: &GuardConfig,
    ) -> Result<Duration, RoleError> {
        let phase = AppPhase::of(&self.pod.app.borrow());
        let announcement = announcement(self.pod, loaded, guard);
        let reply = self
            .announcer
            .announce(self.pod, loaded, guard, announcement)
            .await?;
        if *self.replies.borrow() != reply {
            tracing::debug!(?reply, "the heartbeat has another reply");
            self.replies.send_replace(reply);
        }

        let is_first_pod = match self.is_first_pod {
            Some(is_first_pod) => is_first_pod,
            None => self.is_new_revision(loaded, guard).await?,
        };
        self.is_first_pod = Some(is_first_pod);

        let framework = loaded.file.app.framework;
        let are_stale =
            startup_flags::are_stale(framework, phase, is_first_pod, reply.other_starting_pods);
        if !are_stale || self.search.phase != phase {
            self.search = Search::new(phase, Instant::now());
        }
        // The first pod repeats its search only after an error.
        let is_due = is_first_pod || self.search.is_due(Instant::now());
        if !are_stale || !is_due {
            return Ok(HEARTBEAT_INTERVAL);
        }
        let is_complete = self.remove_flags(loaded, guard).await?;
        if !is_complete {
            // The app starts soon.
            return Ok(Duration::ZERO);
        }

        if is_first_pod {
            self.record_started_revision(loaded, guard).await?;
            self.is_first_pod = Some(false);
        }
        Ok(HEARTBEAT_INTERVAL)
    }

    /// Continues the search for flags, and removes them. Returns whether the search has reached the last key.
    async fn remove_flags(
        &mut self,
        loaded: &LoadedConfig,
        guard: &GuardConfig,
    ) -> Result<bool, RoleError> {
        let StartupFlags {
            role,
            keys: pattern,
        } = &guard.startups;
        let connections = &self.pod.connections;
        let name = startup_flags::client_name(loaded.file.app.framework);
        let mut client = match loaded.borrowed.get(name) {
            Some(active) => RoleClient::open_at(connections, name, active).await?,
            None => RoleClient::open(connections, loaded, role).await?,
        };
        let removed = self.search.step(&mut client.connection, pattern).await;
        let (count, is_complete) = removed.map_err(|error| client.error(&error))?;

        if count > 0 {
            tracing::info!(
                count,
                "removed startup flags of another revision or a failed start"
            );
            self.pod.metrics.startup_flags_removed.inc_by(count);
        }
        Ok(is_complete)
    }

    /// Returns whether this pod has the newest revision, and its workload has last started another one.
    async fn is_new_revision(
        &self,
        loaded: &LoadedConfig,
        guard: &GuardConfig,
    ) -> Result<bool, RoleError> {
        let Identity {
            pod, environment, ..
        } = &self.pod.identity;
        if is_outdated(&loaded.file, environment) {
            tracing::debug!("this pod is not the first of a new revision: it is outdated");
            return Ok(false);
        }

        let mut client = RoleClient::open(&self.pod.connections, loaded, &guard.role).await?;
        let key = started_revisions_key(loaded, guard);
        let workload = workload_of(pod, environment);
        let read: RedisResult<Option<String>> = client.connection.hget(key, workload).await;
        let last_started = read.map_err(|error| client.error(&error))?;
        let is_first_pod = last_started.as_deref() != Some(environment.hash());
        tracing::debug!(
            is_first_pod,
            last_started,
            "read the revision that last started"
        );
        Ok(is_first_pod)
    }

    async fn record_started_revision(
        &self,
        loaded: &LoadedConfig,
        guard: &GuardConfig,
    ) -> Result<(), RoleError> {
        let Identity {
            pod, environment, ..
        } = &self.pod.identity;
        let mut client = RoleClient::open(&self.pod.connections, loaded, &guard.role).await?;
        let key = started_revisions_key(loaded, guard);
        let workload = workload_of(pod, environment);
        let written = client.connection.hset(key, workload, environment.hash());
        written.await.map_err(|error| client.error(&error))
    }
}

/// Returns the key of the hash that has, for each workload, the revision that it last started.
fn started_revisions_key(loaded: &LoadedConfig, guard: &GuardConfig) -> String {
    Keys::new(guard, loaded.file.app.framework).agent_key("started")
}

/// Returns a name that only the pods of one workload share: the pod's name without its revision and random suffix.
fn workload_of(pod: &str, environment: &RuntimeEnvironment) -> String {
    let RuntimeEnvironment::Pod(hash) = environment else {
        return String::new();
    };
    let stem = pod.rsplit_once('-').map_or(pod, |(stem, _)| stem);
    stem.strip_suffix(hash.as_str())
        .and_then(|stem| stem.strip_suffix('-'))
        .unwrap_or(stem)
        .to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pods_of_a_workload_share_a_name() {
        let of = |pod: &str, hash: &str| workload_of(pod, &RuntimeEnvironment::Pod(hash.into()));
        assert_eq!(of("shop-web-5d9c7b8f6d-x2x4z", "5d9c7b8f6d"), "shop-web");
        assert_eq!(
            of("shop-db-0", "shop-db-7c9d8f"),
            "shop-db",
            "a StatefulSet"
        );
        assert_eq!(of("shop-node-x2x4z", "7c9d8f"), "shop-node", "a DaemonSet");
        assert_eq!(
            workload_of(
                "host-17",
                &RuntimeEnvironment::OutsideKubernetes("a".into())
            ),
            ""
        );
    }
}
