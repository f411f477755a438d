//! Finds the open runs that a request to cancel is about.

use cabloy_model::task_id::TaskId;
use jiff::Timestamp;

use crate::exit_code::{Failure, needs_takeover};
use crate::model::app::App;
use crate::model::schedule::Schedule;

/// Returns the time up to which the open runs of a schedule started. `None` if no run is open.
///
/// It is a time of the leader if possible. So a wrong clock of this computer cancels no later run.
///
/// # Errors
/// There is no such schedule, or no leader has answered.
pub fn open_until(app: &App, name: &str) -> Result<Option<Timestamp>, Failure> {
    if let TaskId::Startup(_) = TaskId::parse(name) {
        let message =
            "a startup task cannot be cancelled: deploy a fixed release, or delete its pod";
        return Err(Failure::Usage(message.to_owned()));
    }
    if let TaskId::Native(_) = TaskId::parse(name) {
        return Err(needs_takeover("be cancelled"));
    }
    let shards = app.shards(name)?;
    if !app.leader_has_answered() {
        let why = app.summary_only.as_deref().unwrap_or("no pod leads");
        return Err(Failure::Cluster(format!(
            "the open runs cannot be read: {why}"
        )));
    }
    let started = |shard: &Schedule| {
        let last = shard.runs.iter().filter_map(|run| run.start).max();
        match last {
            Some(start) => Some(start),
            // The leader reports no start, for example between two attempts.
            None if shard.is_open() => Some(app.read_at),
            None => None,
        }
    };
    Ok(shards.into_iter().filter_map(started).max())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{now, state};
    use serde_json::json;

    fn app() -> App {
        state(&json!({}))
    }

    #[test]
    fn the_request_has_the_start_of_the_open_run_and_not_the_time_of_this_computer() {
        let mut app = app();
        let start = "2026-12-17T02:14:59.5Z".parse().unwrap();
        app.schedules[1].runs[0].start = Some(start);
        assert_eq!(open_until(&app, "restock").unwrap(), Some(start));
        assert_eq!(open_until(&app, "cleanup").unwrap(), None);
        app.schedules[2].retry = Some("attempt 1 failed".into());
        assert_eq!(open_until(&app, "cleanup").unwrap(), Some(now()));
    }

    #[test]
    fn without_a_leader_no_run_is_said_to_be_open_or_not() {
        let error = |app: &App, name| open_until(app, name).unwrap_err().to_string();
        assert!(
            error(
                &App {
                    leader: None,
                    ..app()
                },
                "cleanup"
            )
            .contains("no pod leads")
        );
        assert!(error(&app(), "restok").contains("did you mean restock"));
        assert!(error(&app(), "startup/migrate").contains("deploy a fixed release"));
    }
}
