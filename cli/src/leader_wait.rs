//! How long and how often a command polls until the leader has carried out its request.

use std::time::Duration;

use crate::cluster::Cluster;
use crate::exit_code::Failure;
use crate::model::{app::App, failed_ticks::Repair};
use crate::terminal;

/// Minimum interval between two reads of the result of a request.
const MIN_POLL_INTERVAL: Duration = Duration::from_millis(40);
/// Maximum interval between two reads of the result of a request.
pub const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Maximum time until a leader has acted. Kubelet may take a minute to update its files.
pub const MAX_WAIT: Duration = Duration::from_secs(90);

/// Time for which reads may fail. Until then, another pod may lead.
pub const MAX_READ_OUTAGE: Duration = Duration::from_secs(30);

/// Waits before the next read of a result. Quick results show at once, and long runs cost the API server little.
pub async fn wait_before_poll(requested_at: std::time::Instant) {
    tokio::time::sleep((requested_at.elapsed() / 25).clamp(MIN_POLL_INTERVAL, POLL_INTERVAL)).await;
}

/// Reads the app until a leader reports on a schedule. Just after a rollout, the status names a pod that has ended.
///
/// # Errors
/// The resource cannot be read.
pub async fn read_with_leader(cluster: &Cluster, schedule: &str) -> Result<App, Failure> {
    let started = std::time::Instant::now();
    loop {
        let app = cluster.read(&cluster.resource().await?, 1).await?;
        if !Repair::awaits_leader(&app, schedule) || started.elapsed() >= MAX_READ_OUTAGE {
            return Ok(app);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Says why a request has no effect yet. Only the operator hands it to the agents.
///
/// An outage is no failure: the request stays, so a script that repeats the command would make a second one.
pub async fn warn_if_operator_is_down(cluster: &Cluster) {
    if let Some(outage) = cluster.operator_outage().await {
        let message = outage.message.written_for(&cluster.place(""));
        eprintln!("warning: {}", terminal::sanitize(&message));
    }
}
