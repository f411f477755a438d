//! Checks the health of the app beside the agent.
//!
//! An agent should not lead or call while its app is down, but one slow response should not cost it the lease. So a
//! closed port counts at once, and any other failure only after several checks in a row. An app that gets no
//! requests may have no port. Then the reports of its processes decide, or the time for which it has run.

use std::time::{Duration, Instant};

use cabloy_model::reports::agent_status::{AppFailure, AppStatus};
use tokio::sync::watch;

use super::processes::Processes;
use crate::app::{AppClient, Worker};

/// Interval of checks while the last check failed.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Interval of checks while the app is healthy.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Number of consecutive failed checks that make the app unhealthy. If nothing listens on its port, one is enough.
const FAILURE_THRESHOLD: u32 = 3;

const PORT_HINT: &str = "if the app listens on another port, write it in app.port";

/// Time after which an app that has never answered is searched on other ports. Most are only starting.
const SEARCH_AFTER: Duration = Duration::from_secs(20);

/// Whether the app must open its port to be healthy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Listener {
    /// The agent may have to call the app.
    Required,
    /// It gets no requests, and also counts as started when its preload says so.
    Optional,
    /// The same, or when it has run for this time.
    OptionalAfter(Duration),
}

impl Listener {
    /// Returns whether an app that has never listened works anyway.
    fn accepts(self, processes: &Processes, uptime: Option<Duration>) -> bool {
        match self {
            Self::Required => false,
            Self::Optional => processes.have_started(),
            Self::OptionalAfter(time) => processes.have_started() || uptime >= Some(time),
        }
    }
}

/// Returns whether the app is healthy and listens.
pub(crate) fn takes_calls(app: &AppStatus) -> bool {
    app.healthy && app.failure != Some(AppFailure::Down)
}

/// Returns the advice for an app that has never answered.
fn port_hint(started: Instant) -> String {
    if started.elapsed() < SEARCH_AFTER {
        return PORT_HINT.to_owned();
    }
    match super::listening_ports::of_others() {
        Some(ports) => format!("a process listens on {ports}; {PORT_HINT}"),
        None => PORT_HINT.to_owned(),
    }
}

/// Returns the status after a check, and the number of consecutive failed checks.
fn next_status(
    status: &AppStatus,
    failures: u32,
    check: Result<(), (AppFailure, String)>,
) -> (AppStatus, u32) {
    match check {
        Ok(()) => (
            AppStatus {
                healthy: true,
                was_healthy: true,
                ..AppStatus::default()
            },
            0,
        ),
        Err((failure, message)) => {
            let failures = failures.saturating_add(1);
            // If nothing listens, another check would give the same result.
            let healthy =
                status.healthy && failure != AppFailure::Down && failures < FAILURE_THRESHOLD;
            (
                AppStatus {
                    healthy,
                    message: Some(message.into()),
                    failure: Some(failure),
                    was_healthy: status.was_healthy,
                    port: None,
                },
                failures,
            )
        }
    }
}

/// Checks the current app forever. Publishes changes of its status, and the worker process that answered. `uptime`
/// returns the time for which the app has run.
pub async fn watch_app(
    mut app: watch::Receiver<Option<AppClient>>,
    status: watch::Sender<AppStatus>,
    worker: watch::Sender<Option<Worker>>,
    mut processes: watch::Receiver<Processes>,
    uptime: impl Fn() -> Option<Duration>,
) {
    let mut failures = 0;
    let started = Instant::now();
    // The last configuration with which a connection to the app has worked.
    let mut reached = None;
    let mut has_listened = false;
    loop {
        let current_app = app.borrow_and_update().clone();
        // A failed startup that makes the app unhealthy, even if the app answers the check.
        let mut blocker = processes.borrow().blocker();
        let pause = match current_app {
            None => Duration::MAX,
            Some(app) => {
                let check = app.check().await;
                let is_down = matches!(&check, Err(error) if error.kind() == AppFailure::Down);
                if !is_down {
                    reached = Some(app.clone());
                }
                let check = match check {
                    Ok(answered) => {
                        has_listened = true;
                        worker.send_replace(answered);
                        Ok(())
                    }
                    // A port that has answered before is the right one, and the app has ended or still starts.
                    Err(error) if app.is_port_confirmed || reached.as_ref() == Some(&app) => {
                        Err((error.kind(), error.to_string()))
                    }
                    Err(error) => Err((error.kind(), format!("{error}; {}", port_hint(started)))),
                };
                let before = status.borrow().clone();
                let (mut next, failed) = next_status(&before, failures, check);
                blocker = processes.borrow().blocker();
                // An app that has closed its port is ending, even if its processes still report.
                let works_without_port =
                    is_down && !has_listened && app.listener.accepts(&processes.borrow(), uptime());
                if blocker.is_some() {
                    next = AppStatus {
                        healthy: false,
                        message: blocker.clone(),
                        failure: next.failure.or(Some(AppFailure::BadAnswer)),
                        was_healthy: before.was_healthy,
                        port: None,
                    };
                } else if works_without_port {
                    next.healthy = true;
                    next.was_healthy = true;
                    next.message = None;
                }
                if next.failure.is_none() {
                    next.port = Some(app.port);
                }
                failures = failed;
                if next.healthy != before.healthy {
                    let message = next.message.as_deref().unwrap_or_default();
                    tracing::info!(
                        healthy = next.healthy,
                        message,
                        "health of the app has changed"
                    );
                } else if next != before {
                    tracing::debug!(
                        healthy = next.healthy,
                        failures,
                        reason = next.message.as_deref(),
                        "result of the health check has changed"
                    );
                }
                if next != before {
                    status.send_replace(next);
                }

                // Each check makes `CabloyJS` 4 repeat a failed startup, so a blocked app is not checked more often.
                if failures == 0 || blocker.is_some() {
                    CHECK_INTERVAL
                } else {
                    RETRY_INTERVAL
                }
            }
        };
        let blocker_changed = async {
            processes
                .wait_for(|all| all.blocker().is_some() != blocker.is_some())
                .await
                .is_ok()
        };
        tokio::select! {
            changed = app.changed() => if changed.is_err() { return },
            () = tokio::time::sleep(pause) => {}
            true = blocker_changed => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_app_is_down_at_once_and_slow_only_after_some_checks() {
        let mut status = AppStatus::default();
        let mut failures = 0;
        let down = AppFailure::Down;
        let slow = AppFailure::NoAnswer;
        let mut check = |result: Result<(), AppFailure>| {
            (status, failures) = next_status(
                &status,
                failures,
                result.map_err(|failure| (failure, String::new())),
            );
            status.healthy
        };
        assert!(!check(Err(slow)), "not healthy before the first good check");
        assert!(check(Ok(())));
        assert!(check(Err(slow)) && check(Err(slow)));
        assert!(!check(Err(slow)));
        assert!(!check(Err(slow)));
        assert!(check(Ok(())));
        assert!(!check(Err(down)));
    }
}
