//! Finds the log of an open run, and follows the run from one attempt to the next. This module does no I/O.

use cabloy_model::reports::agent_status::StartupState;
use cabloy_model::reports::history::Row;
use cabloy_model::task_id::{TaskId, is_native};
use jiff::Timestamp;

use crate::model::app::App;
use crate::model::run_log::Excerpt;

/// Identifies a run of a schedule or startup task across its attempts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RunKey {
    Tick(Timestamp),
    /// Revision of the task, or the pod if it runs once per pod.
    Startup(String),
}

impl RunKey {
    pub fn matches(&self, row: &Row) -> bool {
        match self {
            Self::Tick(tick) => row.tick == Some(*tick),
            Self::Startup(run) => row.revision.as_ref().or(row.pod.as_ref()) == Some(run),
        }
    }
}

/// State of a run that was open.
#[derive(Debug, PartialEq, Eq)]
pub enum RunState {
    Running(Excerpt),
    /// It waits for a retry, or no agent reports on it.
    Waiting,
    Ended,
}

/// Returns the newest open attempt of any run, or of the `wanted` one.
pub fn open_attempt(app: &App, name: &str, wanted: Option<&RunKey>) -> Option<(RunKey, Excerpt)> {
    let mut attempts = Vec::new();
    if let TaskId::Startup(task) = TaskId::parse(name) {
        for report in &app.startup_reports {
            if report.name == task && report.state == StartupState::Running {
                let excerpt = Excerpt::of_startup(report, app.read_at);
                attempts.push((RunKey::Startup(report.run.clone()), excerpt));
            }
        }
    } else {
        let leader = app.leader.as_ref().map(|leader| leader.pod.as_str());
        let shards = app.shards(name).ok()?;
        for run in shards.iter().flat_map(|shard| &shard.runs) {
            attempts.push((RunKey::Tick(run.tick), Excerpt::of_open(run, leader)));
        }
    }
    attempts
        .into_iter()
        .filter(|(key, _)| wanted.is_none_or(|wanted| wanted == key))
        .max_by_key(|(_, excerpt)| (excerpt.from, excerpt.pod.is_some()))
}

/// Returns the state of a run. Its end needs evidence, because no agent reports a run while the leader changes.
///
/// The run was open at `since`, so an older result belongs to an earlier run of the same tick.
pub fn run_state(app: &App, name: &str, key: &RunKey, since: Timestamp) -> RunState {
    if let Some((_, excerpt)) = open_attempt(app, name, Some(key)) {
        return RunState::Running(excerpt);
    }
    let has_ended = match key {
        RunKey::Tick(tick) => tick_has_ended(app, name, *tick, since),
        RunKey::Startup(run) => startup_has_ended(app, TaskId::parse(name).name(), run),
    };
    if has_ended {
        RunState::Ended
    } else {
        RunState::Waiting
    }
}

/// Returns whether an agent reports that a run which waits may get another attempt.
pub fn expects_attempt(app: &App, name: &str, key: &RunKey) -> bool {
    match key {
        RunKey::Tick(_) => {
            let shards = app.shards(name).unwrap_or_default();
            shards
                .iter()
                .any(|shard| shard.is_reported && shard.retry.is_some())
        }
        RunKey::Startup(run) => {
            let task = TaskId::parse(name);
            app.startup_reports
                .iter()
                .any(|report| report.name == task.name() && report.run == *run)
        }
    }
}

fn tick_has_ended(app: &App, name: &str, tick: Timestamp, since: Timestamp) -> bool {
    let Ok(shards) = app.shards(name) else {
        // The schedule was removed.
        return app.leader_has_answered();
    };
    for shard in &shards {
        // A retry does not name its tick. If this run has its result, it is that of another one.
        let has_result = shard
            .results
            .iter()
            .any(|result| result.tick == tick && result.at >= since);
        let may_retry = shard.retry.is_some() && !has_result;
        if !shard.is_reported || may_retry {
            return false;
        }
    }
    // The leader keeps only the last results, and BullMQ may remove a job without one.
    let mut results = shards.iter().flat_map(|shard| &shard.results);
    is_native(name) || results.any(|result| result.tick >= tick)
}

fn startup_has_ended(app: &App, task: &str, run: &str) -> bool {
    let states: Vec<_> = app
        .startup_reports
        .iter()
        .filter(|report| report.name == task && report.run == run)
        .map(|report| report.state)
        .collect();
    if states.is_empty() {
        // No pod needs this run any more, as after a rollback.
        let has_answer = app.pods.iter().any(|pod| pod.agent_version.is_some());
        return has_answer && app.pods.iter().all(|pod| pod.ready);
    }
    states.contains(&StartupState::Done) || states.contains(&StartupState::Failed)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde_json::{Value, json};

    use super::*;
    use crate::fixtures::{leader, now, pods, shop, state};
    use crate::model::app::build::app;

    const MIGRATE: &str = "startup/migrate";

    fn with_task(state: &str, mut task: Value) -> App {
        task["name"] = json!("migrate");
        task["state"] = json!(state);
        task["attempt"] = json!(1);
        let mut agent = leader();
        agent.startups = vec![serde_json::from_value(task).unwrap()];
        let mut resource = shop(&json!({}));
        resource.spec.startups[0].timeout = serde_json::from_value(json!("1m")).unwrap();
        let agents = BTreeMap::from([("own".to_owned(), agent)]);
        app(&resource, Some(&pods()), &agents, now())
    }

    #[test]
    fn a_startup_task_has_the_pod_and_the_start_of_its_attempt() {
        let start = "2026-12-17T02:10:01Z";
        for (task, pod) in [
            (
                json!({ "revision": "r", "pod": "b", "start": start }),
                Some("b"),
            ),
            (json!({ "pod": "", "start": start }), Some("own")),
            (json!({ "revision": "r", "start": start }), None),
        ] {
            let (_, excerpt) = open_attempt(&with_task("Running", task), MIGRATE, None).unwrap();
            assert_eq!(excerpt.pod.as_deref(), pod);
            assert_eq!(excerpt.from.to_string(), "2026-12-17T02:10:00Z");
        }
    }

    #[test]
    fn a_startup_task_has_not_ended_between_two_attempts() {
        let key = RunKey::Startup("r".to_owned());
        for (state, expected) in [
            ("Pending", RunState::Waiting),
            ("Done", RunState::Ended),
            ("Failed", RunState::Ended),
        ] {
            let app = with_task(state, json!({ "revision": "r" }));
            assert_eq!(run_state(&app, MIGRATE, &key, now()), expected);
        }
    }

    #[test]
    fn a_run_has_ended_only_when_a_leader_reports_a_result() {
        let mut app = state(&json!({}));
        let (key, _) = open_attempt(&app, "restock", None).unwrap();
        let run = app.schedules[1].runs.remove(0);
        assert_eq!(run_state(&app, "restock", &key, now()), RunState::Waiting);
        app.schedules[1].results[0].tick = run.tick;
        assert_eq!(run_state(&app, "restock", &key, now()), RunState::Ended);
        app.schedules[1].is_reported = false;
        assert_eq!(run_state(&app, "restock", &key, now()), RunState::Waiting);
    }

    #[test]
    fn the_retry_of_another_tick_does_not_keep_a_run_open() {
        let mut app = state(&json!({}));
        let key = RunKey::Tick(app.schedules[1].results[0].tick);
        let end = app.schedules[1].results[0].at;
        app.schedules[1].retry = Some("attempt 1".into());
        assert_eq!(run_state(&app, "restock", &key, end), RunState::Ended);
        assert_eq!(run_state(&app, "restock", &key, now()), RunState::Waiting);
    }

    #[test]
    fn only_a_run_that_an_agent_reports_expects_another_attempt() {
        let mut app = with_task("Pending", json!({ "revision": "r" }));
        assert!(expects_attempt(&app, MIGRATE, &RunKey::Startup("r".into())));
        assert!(!expects_attempt(
            &app,
            MIGRATE,
            &RunKey::Startup("s".into())
        ));
        assert!(!expects_attempt(&app, "restock", &RunKey::Tick(now())));
        app.schedules[1].retry = Some("attempt 1".into());
        assert!(expects_attempt(&app, "restock", &RunKey::Tick(now())));
    }
}
