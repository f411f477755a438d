//! Distinguishes a distant master from one that has stalled.
//!
//! Both miss the timeout of a command, but only the distant one needs a change of the configuration. So after a
//! timeout, the agent measures the round trip, and reports it if the lease is too short for it.

use std::time::Duration;

use cabloy_redlock::{ErrorKind, Timing};
use tokio::time::Instant;

use crate::log::OrLog as _;
use crate::redis::dial::Connection;
use crate::redis::error::{NodeError, classify};

/// Returns the quicker of two pings, because the first may wait for the end of a stall. `None` if one fails.
pub(super) async fn measure(connection: &Connection) -> Option<Duration> {
    let ping = async || {
        let sent = Instant::now();
        let answer = redis::cmd("PING")
            .exec_async(&mut connection.clone())
            .await
            .map_err(|error| classify(&error));
        answer.or_log("measure the round trip to a master")?;
        Some(sent.elapsed())
    };
    Some(ping().await?.min(ping().await?))
}

/// Returns the round trip to report. A small change keeps the known one, or each poll would write the status.
pub(super) fn smooth(known: Option<Duration>, measured: Duration) -> Duration {
    match known {
        Some(known) if known.abs_diff(measured) < known / 5 => known,
        _ => measured,
    }
}

/// Returns an error if this round trip exceeds the timeout that follows from the lease.
pub(super) fn error_if_too_slow(round_trip: Duration, timeout: Duration) -> Option<NodeError> {
    let fix = if round_trip < Timing::MAX_NODE_TIMEOUT {
        "write agent.election.ttl: 10s, or give role redlock a nearer server"
    } else {
        "no agent.election.ttl allows that, so give role redlock a nearer server"
    };
    let measured = round_trip.as_millis();
    let limit = timeout.as_millis();
    (measured >= limit).then(|| {
        NodeError::new(
            ErrorKind::Timeout,
            format!("a round trip takes {measured} ms, and the lease allows {limit} ms: {fix}"),
        )
    })
}
