//! How long and how often a command polls until the leader has carried out its request.

use std::time::Duration;

use anyhow::anyhow;

use crate::cluster::Cluster;
use crate::cluster::operator::Outage;
use crate::exit_code::Failure;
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

/// Checks the operator before a command waits for it. Only the operator hands a request to the agents.
///
/// # Errors
/// The operator is down, and will not be back soon.
pub async fn check_operator(cluster: &Cluster) -> Result<(), Failure> {
    match cluster.operator_outage().await {
        None => Ok(()),
        Some(outage) if outage.may_end_soon => {
            warn_of(&outage);
            Ok(())
        }
        Some(outage) => Err(Failure::No(anyhow!(
            "{}\nThe request is stored, and takes effect when the operator is back.",
            outage.message
        ))),
    }
}

/// Says why a request has no effect yet.
pub fn warn_of(outage: &Outage) {
    eprintln!("warning: {}", terminal::sanitize(&outage.message));
}
