//! Lets the watch sleep until something happens in a queue or in a pod.
//!
//! Between two ticks, each poll would read the same. So the leader blocks in `XREAD` on the events of the queues, and on
//! a stream to which a pod adds an entry when it has changed. The entries only end the wait: the next poll reads all.

use std::time::Duration;

use cabloy_model::reports::agent_status::ScheduleStatus;
use cabloy_redlock::ErrorKind;
use tokio::time::{Instant, timeout};

use crate::native::results::WAKE_AFTER_MS;
use crate::native::schedules::state::Snapshot;
use crate::native::schedules::store::Keys;
use crate::redis::Server;
use crate::redis::dial::{self, Connection};
use crate::redis::error::NodeError;

/// Longest wait. Some changes have no entry, such as the report of a pod whose user may not add one.
const MAX_WAIT: Duration = Duration::from_secs(30);

/// Time for which the reply may be later than the end of the wait.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);

/// Reader of the streams.
#[derive(Debug, Default)]
pub(super) struct EventWait {
    /// `None` if the next poll must not wait.
    next: Option<Wait>,
    /// A blocked connection serves no other command, so this one is not shared.
    connection: Option<(Server, Connection)>,
    /// Whether the server refuses `XREAD`, for example because the user's existing access control list does not allow
    /// it. The guard then polls each second, and so sends more commands.
    is_refused: bool,
}

#[derive(Debug)]
struct Wait {
    server: Server,
    streams: Vec<String>,
    /// Start of the last poll, in milliseconds since the Unix epoch by the clock of Redis.
    since: i64,
    until: Instant,
}

impl EventWait {
    /// Plans the wait after a poll outside a rollout.
    pub(super) fn plan(
        &mut self,
        server: &Server,
        keys: &Keys,
        snapshot: &Snapshot,
        schedules: &[ScheduleStatus],
    ) {
        if self.is_refused || !snapshot.is_complete {
            return;
        }
        let events = snapshot
            .queues
            .keys()
            .map(|queue| keys.queue_key(queue, "events"));
        self.next = Some(Wait {
            server: server.clone(),
            streams: events.chain([keys.agent_key("changes")]).collect(),
            since: snapshot.now,
            until: Instant::now() + quiet_time(schedules, snapshot.now),
        });
    }

    /// Drops a planned wait that has not begun.
    pub(super) fn cancel(&mut self) {
        self.next = None;
    }

    /// Returns after the first entry since the last poll, at the end of the planned time, or after an error.
    pub(super) async fn wait(&mut self) {
        let Some(wait) = self.next.take() else {
            return;
        };
        let left = wait.until.saturating_duration_since(Instant::now());
        // Redis would block for ever with a timeout of 0.
        if left.as_millis() == 0 {
            return;
        }
        match timeout(left + RESPONSE_TIMEOUT, self.read(wait, left)).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => {
                self.is_refused =
                    matches!(error.kind, ErrorKind::NoPermission | ErrorKind::Protocol)
                        && !error.is_temporary_refusal();
                tracing::debug!(%error, self.is_refused, "polls: cannot wait for events");
            }
            Err(_elapsed) => tracing::debug!("polls: the wait for events got no reply"),
        }
    }

    /// Keeps the connection only after a reply, because it may still be blocked otherwise.
    async fn read(&mut self, wait: Wait, left: Duration) -> Result<(), NodeError> {
        let Wait {
            server,
            streams,
            since,
            ..
        } = wait;
        let open = self
            .connection
            .take()
            .filter(|(known, _)| known.same_address(&server) && known.same_credentials(&server));
        let mut connection = if let Some((_, connection)) = open {
            connection
        } else {
            let connected = Box::pin(dial::connect(&server, None));
            dial::with_connect_timeout(&server, connected).await?
        };

        let mut read = redis::cmd("XREAD");
        // Read only one entry, which is enough to end the wait. The first event of a job is short, but a later one may
        // have an error of many megabytes.
        read.arg("COUNT").arg(1);
        read.arg("BLOCK").arg(left.as_millis().to_string());
        read.arg("STREAMS").arg(&streams);
        // `XREAD` returns the entries after the given ID. Start one millisecond before the poll, which may have missed
        // an entry that was added in its own millisecond.
        read.arg(vec![since - 1; streams.len()]);
        read.exec_async(&mut connection).await?;
        self.connection = Some((server, connection));
        Ok(())
    }
}

/// Returns the time in which the state of the schedules changes only with an event.
fn quiet_time(schedules: &[ScheduleStatus], now: i64) -> Duration {
    if schedules.iter().any(|schedule| !schedule.runs.is_empty()) {
        return Duration::ZERO;
    }
    // A tick that no worker takes causes no event, so end the wait shortly after the next tick.
    let next_ticks = schedules.iter().filter_map(|schedule| schedule.next);
    let Some(next_tick) = next_ticks.min() else {
        return MAX_WAIT;
    };
    let until_overdue = next_tick.as_millisecond() + WAKE_AFTER_MS - now;
    Duration::from_millis(until_overdue.try_into().unwrap_or(0)).min(MAX_WAIT)
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;

    use super::*;

    #[test]
    fn the_wait_ends_when_the_earliest_tick_is_overdue() {
        for (ticks, seconds) in [
            (vec![], 30),
            (vec![None, Some(900)], 30),
            (vec![Some(900), Some(105), None], 7),
            (vec![Some(99)], 1),
            (vec![Some(50), Some(900)], 0),
        ] {
            let schedule = |next: &Option<i64>| ScheduleStatus {
                next: next.map(|second| Timestamp::from_second(second).unwrap()),
                ..ScheduleStatus::default()
            };
            let schedules: Vec<_> = ticks.iter().map(schedule).collect();
            assert_eq!(
                quiet_time(&schedules, 100_000),
                Duration::from_secs(seconds),
                "{ticks:?}"
            );
        }
    }
}
