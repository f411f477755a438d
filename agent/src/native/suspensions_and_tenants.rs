//! Tells the preload in the app's processes which native schedules are suspended or taken over, and which tenants to
//! start. It runs in each pod.
//!
//! BullMQ hands native ticks straight to the app's workers, so the agent cannot stop one. It only sends a
//! [`DesiredState`], and **`preload/workers.cjs` skips the ticks**. The pod's heartbeat then tells
//! the leader that the pod has acknowledged the suspension.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use cabloy_model::enums::Framework;
use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::files::agent_config::target::Target;
use serde_json::json;
use tokio::sync::watch;
use tokio::time::timeout;

use super::heartbeat::Reply;
use super::queues::TenantReader;
use super::releases::Release;
use crate::app::processes::{self, Counts, DesiredState};
use crate::circuit_breaker::OptionalTask;
use crate::pod::Pod;

/// Interval between two checks whether this agent leads, and whether the tenants may have changed.
const INTERVAL: Duration = Duration::from_secs(2);

/// Publishes the desired state to all processes. It is `None` until the files are loaded.
type DesiredStateSender = watch::Sender<Option<DesiredState>>;

/// Serves the app's processes forever. `replies` are those to the pod's heartbeats.
pub(crate) async fn serve_processes(
    pod: Arc<Pod>,
    state_dir: PathBuf,
    replies: watch::Receiver<Reply>,
) {
    let desired = watch::Sender::new(None);
    match processes::listen(&state_dir) {
        Ok(listener) => {
            tokio::join!(
                processes::serve(listener, &pod.processes, &desired),
                follow_files(&pod, &desired, replies.clone()),
                follow_redis(&pod, &desired, &replies),
                update_metrics(&pod)
            );
        }
        Err(error) => tracing::warn!(%error, "the app's processes cannot report their startups"),
    }
    // The agent stops if one of its tasks ends.
    std::future::pending::<()>().await;
}

/// Edits the desired state, and sends it only if it has changed.
fn update(desired: &DesiredStateSender, edit: impl FnOnce(&mut DesiredState)) {
    desired.send_if_modified(|desired| {
        let before = desired.clone();
        let after = desired.get_or_insert_default();
        edit(after);
        if before.as_ref() == Some(after) {
            return false;
        }
        tracing::debug!(
            watches = after.watches,
            ready = after.ready,
            outdated = after.outdated,
            leads = after.leads,
            suspended = ?after.suspended,
            tenants = after.tenants.len(),
            taken_over = ?after.taken_over,
            "the app's processes get a new desired state"
        );
        true
    });
}

/// Sets the parts of the desired state that need no command of their own in Redis.
async fn follow_files(
    pod: &Pod,
    desired: &DesiredStateSender,
    mut replies: watch::Receiver<Reply>,
) {
    let mut config = pod.config.clone();
    let mut gate = pod.gate.subscribe();
    let mut processes = pod.processes.subscribe();
    loop {
        if let Some(loaded) = pod.loaded() {
            apply_file(pod, &loaded.file, desired);
            let changed_at = replies.borrow().releases_changed_at;
            update(desired, |desired| desired.releases_changed_at = changed_at);
        }
        tokio::select! {
            Ok(()) = config.changed() => {}
            Ok(()) = gate.changed() => {}
            Ok(()) = replies.changed() => {}
            Ok(()) = processes.changed() => {}
        }
    }
}

fn apply_file(pod: &Pod, file: &AgentFile, desired: &DesiredStateSender) {
    let watches = file.preload_reports();
    pod.processes.send_if_modified(|processes| {
        let has_changed = processes.are_watched != watches;
        processes.are_watched = watches;
        has_changed
    });

    let ready = pod.is_ready();
    let outdated = pod.is_outdated();
    let suspended = file.guard.as_ref().map(|guard| &guard.requests.suspended);
    let taken_over = file
        .schedules
        .iter()
        .filter_map(|schedule| schedule.takes_over.clone());
    update(desired, |desired| {
        desired.watches = watches;
        desired.ready = ready;
        desired.outdated = outdated;
        desired.release = json!(Release::new(&pod.identity, file, None));
        desired
            .optional_startups
            .clone_from(&file.app.optional_startups);
        desired.suspended = suspended.cloned().unwrap_or_default();
        desired.taken_over = taken_over.collect();
    });
}

/// Sets in the desired state whether this agent leads, and the tenants, which come from Redis.
async fn follow_redis(pod: &Pod, desired: &DesiredStateSender, replies: &watch::Receiver<Reply>) {
    let mut changes = desired.subscribe();
    let mut tenants = TenantReader::default();
    loop {
        let watches = matches!(&*changes.borrow(), Some(current) if current.watches);
        let pause = if watches { INTERVAL } else { Duration::MAX };
        // A change and the end of the pause both start a round.
        _ = timeout(pause, changes.changed()).await;

        let Some((loaded, current)) = pod.loaded().zip(changes.borrow_and_update().clone()) else {
            continue;
        };
        if loaded.file.guard.is_none() {
            continue;
        }
        let leads = pod.leadership().token().is_some();
        update(desired, |desired| desired.leads = leads);

        let has_processes = !pod.processes.borrow().reports.is_empty();
        let _running = pod.breakers.start(OptionalTask::PodReports).await;
        if has_processes && current.ready && starts_tenants(&loaded.file) {
            let entry_count = replies.borrow().listed_queues;
            let read = tenants.read_if_changed(&pod.connections, &loaded, entry_count);
            if let Some(names) = read.await {
                update(desired, |desired| desired.tenants = names);
            }
        }
    }
}

/// Keeps the pod's counters equal to what its processes have reported.
async fn update_metrics(pod: &Pod) {
    let mut processes = pod.processes.subscribe();
    while processes.changed().await.is_ok() {
        let Counts {
            restored_schedules,
            removed_schedules,
            removed_flags,
        } = processes.borrow().totals;
        for (counter, total) in [
            (&pod.metrics.native_restored, restored_schedules),
            (&pod.metrics.native_removed, removed_schedules),
            (&pod.metrics.startup_flags_removed, removed_flags),
        ] {
            counter.inc_by(total.saturating_sub(counter.get()));
        }
    }
}

/// Returns whether the resource lets the agent start tenants.
fn starts_tenants(file: &AgentFile) -> bool {
    file.app.framework == Framework::Vona
        || file
            .startups
            .iter()
            .any(|task| matches!(task.target, Target::WarmUp(_)))
}
