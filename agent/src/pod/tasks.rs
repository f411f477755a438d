//! Drives the tasks that run until the agent ends. Each gets a name, a span in the log, and an end at shutdown.
//!
//! If one of them ends early, the agent would do only a part of its work and still look healthy. So the agent exits,
//! and kubelet restarts it. The gate of its pod stays open meanwhile.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::{BoxFuture, FutureExt as _};
use tokio::task::{JoinError, JoinSet};
use tokio_util::sync::CancellationToken;
use tracing::Instrument as _;

use super::duty::{Duty, LastReport};
use super::leadership_view::LeadershipView;

/// Error: a task ended before the agent.
#[derive(Debug, thiserror::Error)]
#[error("task {name} of the agent has stopped")]
pub struct TaskEnded {
    name: &'static str,
    /// Panic that ended the task, if any.
    source: Option<JoinError>,
}

#[derive(Debug)]
pub(crate) struct Tasks {
    running: JoinSet<TaskEnded>,
    end: CancellationToken,
    leadership: LeadershipView,
    /// Other intervals for duties, by name. Only tests set them.
    duty_intervals: BTreeMap<String, Duration>,
}

impl Tasks {
    pub(crate) fn new(
        leadership: LeadershipView,
        duty_intervals: BTreeMap<String, Duration>,
    ) -> Self {
        Self {
            running: JoinSet::new(),
            end: CancellationToken::new(),
            leadership,
            duty_intervals,
        }
    }

    /// Returns the signal on which graceful tasks finish.
    pub(crate) fn end(&self) -> CancellationToken {
        self.end.clone()
    }

    /// Starts a task that the shutdown simply drops.
    pub(crate) fn spawn(&mut self, name: &'static str, task: impl Future + Send + 'static) {
        // Without the box, each wrapper of the future would hold a copy of its state.
        let task = self.end().run_until_cancelled_owned(task.map(drop).boxed());
        self.spawn_graceful(name, task.map(drop));
    }

    /// Starts a task that has last work to do, such as a flush. It must return soon after [`Self::end`].
    pub(crate) fn spawn_graceful(
        &mut self,
        name: &'static str,
        task: impl Future<Output = ()> + Send + 'static,
    ) {
        self.start(name, task.boxed());
    }

    /// All tasks have one type here, so the program contains Tokio's code for them only once.
    fn start(&mut self, name: &'static str, task: BoxFuture<'static, ()>) {
        let span = tracing::info_span!("task", task = name);
        let task = tokio::spawn(task.instrument(span));
        self.running.spawn(async move {
            let source = task.await.err();
            TaskEnded { name, source }
        });
    }

    /// Starts a task that may finish before the agent.
    pub(crate) fn spawn_once(
        &mut self,
        name: &'static str,
        task: impl Future<Output = ()> + Send + 'static,
    ) {
        self.spawn(name, async {
            task.await;
            std::future::pending::<()>().await;
        });
    }

    /// Starts a task that works in rounds while this agent leads.
    pub(crate) fn spawn_duty<D: Duty>(&mut self, duty: D, last_report: &LastReport<D::Output>) {
        let name = D::TASK.name();
        let interval = self.duty_intervals.remove(name).unwrap_or(D::INTERVAL);
        self.spawn(
            name,
            self.leadership
                .clone()
                .drive(duty, interval, last_report.clone()),
        );
    }

    /// Returns when the first task has ended.
    pub(crate) async fn first_end(&mut self) -> TaskEnded {
        match self.running.join_next().await {
            Some(Ok(ended)) => ended,
            Some(Err(_)) | None => std::future::pending().await,
        }
    }

    /// Ends all tasks. Returns whether they have stopped in time.
    pub(crate) async fn stop_within(mut self, limit: Duration) -> bool {
        self.end.cancel();
        let all_ended = async { while self.running.join_next().await.is_some() {} };
        tokio::time::timeout(limit, all_ended).await.is_ok()
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;
    use std::sync::Arc;

    use tokio::sync::watch;

    use super::*;
    use crate::config::reload::ConfigState;

    #[tokio::test]
    async fn a_task_that_ends_or_panics_is_named() {
        let leadership = LeadershipView {
            config: watch::channel(ConfigState::default()).1,
            elector: watch::channel(None).1,
            gate: watch::channel(false).1,
            breakers: Arc::default(),
        };
        let mut tasks = Tasks::new(leadership, BTreeMap::new());
        tasks.spawn("guard", pending::<()>());
        tasks.spawn_once("recovery", async {});
        tasks.spawn("gate", async {});
        let ended = tasks.first_end().await;
        assert_eq!(ended.to_string(), "task gate of the agent has stopped");
        assert!(ended.source.is_none());

        tasks.spawn("leadership", async { panic!("for the test") });
        let ended = tasks.first_end().await;
        assert_eq!(ended.name, "leadership");
        assert!(ended.source.unwrap().is_panic());
    }
}
