//! Remembers a move of the queues a little beyond its end.
//!
//! A move ends when its jobs have arrived. The app may add the schedules of its tenants to the new server only later.

use std::time::Duration;

use cabloy_model::role_move::{MovedData, RoleMove};
use jiff::Timestamp;
use tokio::time::Instant;

/// Time after a move in which the app starts its tenants on the new server.
const REMEMBERED_FOR: Duration = Duration::from_mins(3);

/// Start of the last move, and the time at which it was last seen open.
#[derive(Default)]
pub(super) struct RecentMove(Option<(Timestamp, Instant)>);

impl RecentMove {
    /// Notes the newest of the open `moves` that concerns the queues, which have `role`.
    pub(super) fn observe(&mut self, moves: &[RoleMove], role: &str) {
        // Match any move of jobs too. If an edit has removed the role of the queues, the move names another role than
        // the one that an old pod knows.
        let newest = moves
            .iter()
            .filter(|open| open.role == role || matches!(open.data, MovedData::Jobs { .. }))
            .map(|open| open.id)
            .max();
        // The ID of a move is the time of its start.
        if let Some(start) = newest.and_then(|id| Timestamp::from_second(id.try_into().ok()?).ok())
        {
            self.0 = Some((start, Instant::now()));
        }
    }

    /// Returns the start of the move if it is open, or has just ended.
    pub(super) fn start(&self) -> Option<Timestamp> {
        let (start, seen) = self.0?;
        (seen.elapsed() < REMEMBERED_FOR).then_some(start)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_move_counts_for_three_minutes_after_its_end() {
        let server = json!({"host": "redis", "port": 6379, "db": 0});
        let data = json!({"jobs": {"prefix": "bull_shop:queue"}});
        let open = json!({"id": 7, "role": "default", "data": data, "from": server, "to": server});
        let mut recent = RecentMove::default();
        assert_eq!(recent.start(), None);

        recent.observe(&[serde_json::from_value(open).unwrap()], "queue");
        for (seconds, start) in [(179, Timestamp::from_second(7).ok()), (1, None)] {
            tokio::time::advance(Duration::from_secs(seconds)).await;
            recent.observe(&[], "queue");
            assert_eq!(recent.start(), start);
        }
    }
}
