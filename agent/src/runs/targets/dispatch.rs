//! Sends calls to their targets: to the app beside the agent, or through Redis to all processes of the app.
//!
//! Each target fails in its own ways, but the engine needs one [`Outcome`] that says whether the work may have started.
//! This module maps the errors to that, and limits how many calls run at once.

use std::sync::Arc;
use std::time::{Duration, Instant};

use cabloy_engine::runs::{Outcome, OutcomeKind};
use cabloy_model::files::agent_config::target::{BroadcastTarget, HttpTarget, QueueTarget, Target};
use cabloy_redlock::ErrorKind;
use jiff::Timestamp;
use parking_lot::Mutex;
use redis::AsyncCommands as _;
use redis::RedisError;
use tokio::sync::{Semaphore, watch};
use tokio::time::timeout;

use crate::app::connection_pool::ConnectionPool;
use crate::app::signing::SigningKeys;
use crate::app::warm_up::warm_up;
use crate::app::{AppClient, Call, CallResult, not_started, outcome_now};
use crate::bullmq::add_job::{Added, Job};
use crate::config::files::LoadedConfig;
use crate::pod::command_runner::CommandRunner;
use crate::redis::Server;
use crate::redis::error::{NodeError, classify, needs_reconnect, reason};
use crate::redis::role_connections::RoleConnections;
use crate::runs::targets::bean;
use crate::runs::targets::broadcast;

/// Delay that each attempt adds to the pause while Redis refuses commands. So 60 attempts last about eight minutes.
const REFUSED_PAUSE_STEP_MS: u64 = 500;

/// Maximum pause between two such attempts.
const MAX_REFUSED_PAUSE_MS: u64 = 10_000;

/// Limits the number of calls that run at the same time. Further ones wait.
///
/// The engine claims only as many ticks as it has capacity for. This limit also counts startup tasks and calls of
/// earlier terms.
#[derive(Debug)]
pub struct CallLimit {
    permits: Semaphore,
    size: Mutex<LimitSize>,
}

#[derive(Debug, Default)]
struct LimitSize {
    /// Limit in the configuration.
    wanted: usize,
    /// Limit in effect. After `wanted` was lowered, it follows as the running calls end.
    current: usize,
}

impl Default for CallLimit {
    fn default() -> Self {
        Self {
            permits: Semaphore::new(0),
            size: Mutex::default(),
        }
    }
}

impl CallLimit {
    /// Makes a call when fewer than `limit` others run. If this takes more than half of the time `left` before the
    /// deadline, the attempt counts as not started.
    async fn call<T, F: Future<Output = T>>(
        &self,
        limit: u32,
        left: Duration,
        call: impl FnOnce() -> F,
    ) -> Result<T, Outcome> {
        self.resize(usize::try_from(limit).unwrap_or(Semaphore::MAX_PERMITS));
        let Ok(Ok(permit)) = timeout(left / 2, self.permits.acquire()).await else {
            let message = format!(
                "{limit} other calls run: a higher agent.maxConcurrentCalls lets more run at \
                 the same time"
            );
            return Err(not_started("Busy", &message));
        };
        // Many calls may wait. Only running ones need the memory of a request.
        let done = Box::pin(call()).await;
        let mut size = self.size.lock();
        if size.current > size.wanted {
            size.current -= 1;
            permit.forget();
        }
        Ok(done)
    }

    fn resize(&self, limit: usize) {
        let mut size = self.size.lock();
        size.wanted = limit;
        if limit > size.current {
            self.permits.add_permits(limit - size.current);
            size.current = limit;
        } else if limit < size.current {
            size.current -= self.permits.forget_permits(size.current - limit);
        }
    }
}

/// Everything that a call needs to reach its target.
#[derive(Debug)]
pub struct Transports<'a> {
    /// Configuration.
    pub loaded: &'a LoadedConfig,
    /// Connections to Redis.
    pub roles: &'a RoleConnections,
    /// Keys that sign calls to the app.
    pub signing: &'a watch::Receiver<SigningKeys>,
    /// Idle connections to the app.
    pub connections: &'a Arc<ConnectionPool>,
    /// Limit of calls to the app beside the agent.
    pub app_limit: &'a CallLimit,
    /// Limit of calls through Redis, which take no time of the app.
    pub redis_limit: &'a CallLimit,
    /// Runner of commands in the app's container.
    pub commands: &'a CommandRunner,
}

/// Makes a call and waits until it has finished. Returns `None` after the deadline, which is `left` from now, or if
/// this is a query and the app does not know the run.
pub async fn dispatch(
    transports: &Transports<'_>,
    call: &Call,
    left: Duration,
) -> Option<CallResult> {
    let limit = transports.loaded.file.app.max_concurrent_calls;
    let by =
        |done: Result<Outcome, Outcome>| CallResult::from_outcome(done.unwrap_or_else(|busy| busy));
    let called = async {
        Some(match &call.target {
            Target::Http(http) => call_app(transports, call, http, left).await?,
            Target::Bean(bean) => {
                let result = call_app(transports, call, &bean::request(bean), left).await?;
                bean::explain_missing_module(result, bean)
            }
            Target::Queue(queue) => {
                let add = || add_job(transports, call, queue, left);
                by(transports.redis_limit.call(limit, left, add).await)
            }
            Target::Broadcast(broadcast) => {
                let publish = || publish(transports, call, broadcast);
                by(transports.redis_limit.call(limit, left, publish).await)
            }
            Target::Command(_) => {
                let deadline = Instant::now() + left;
                let run = || transports.commands.call(call, deadline);
                by(transports.app_limit.call(limit, left, run).await)
            }
            Target::WarmUp(target) => {
                let warmed = Box::pin(warm_up(
                    &AppClient::new(&transports.loaded.file.app),
                    target,
                ))
                .await;
                CallResult::from_outcome(match warmed {
                    Ok(_) => outcome_now(OutcomeKind::Done, "", ""),
                    Err(outcome) => outcome,
                })
            }
        })
    };
    timeout(left, called).await.ok().flatten()
}

async fn call_app(
    transports: &Transports<'_>,
    call: &Call,
    target: &HttpTarget,
    left: Duration,
) -> Option<CallResult> {
    let app = AppClient::new(&transports.loaded.file.app);
    let limit = transports.loaded.file.app.max_concurrent_calls;
    let called = || app.call(call, target, transports.signing, transports.connections);
    transports
        .app_limit
        .call(limit, left, called)
        .await
        .unwrap_or_else(|outcome| Some(CallResult::from_outcome(outcome)))
}

async fn add_job(
    transports: &Transports<'_>,
    call: &Call,
    target: &QueueTarget,
    left: Duration,
) -> Outcome {
    let QueueTarget { role, queue, .. } = target;
    let Some(server) = transports.loaded.servers.get(role) else {
        return no_server(role);
    };
    let job = match Job::new(target, transports.loaded.file.app.framework, &call.id()) {
        Ok(job) => job,
        Err(error) => return outcome_now(OutcomeKind::Rejected, "BadRequest", error.to_string()),
    };
    let mut connection = match transports.roles.connection(role, server).await {
        Ok(connection) => connection,
        Err(error) => return not_connected(call, role, server, &error),
    };
    let now = Timestamp::now().as_millisecond();
    match job.add(&mut connection, now, left).await {
        Ok(added @ (Added::New | Added::AlreadyAdded)) => {
            tracing::debug!(queue, id = job.id, ?added, "job added");
            outcome_now(OutcomeKind::Done, "", "")
        }
        Ok(Added::WrongType { key, found }) => {
            let message = format!(
                "{key} of role {role} at {} is a {found}: that is no queue of BullMQ",
                server.name
            );
            outcome_now(OutcomeKind::Rejected, "NoQueue", &message)
        }
        // The job may have been added. Adding it again is safe, so this does not count as an attempt.
        Err(error) if needs_reconnect(&error) => {
            let (reason, message) = broken(role, server, &error);
            not_started(reason, &message)
        }
        Err(error) => refused(call, role, server, &classify(&error)),
    }
}

async fn publish(transports: &Transports<'_>, call: &Call, target: &BroadcastTarget) -> Outcome {
    let BroadcastTarget { role, channel, .. } = target;
    let Some(server) = transports.loaded.broadcast_server(role) else {
        return no_server(role);
    };
    let message = match broadcast::message(target, transports.loaded.file.app.framework, &call.id())
    {
        Ok(message) => message,
        Err(error) => return outcome_now(OutcomeKind::Rejected, "BadRequest", error.to_string()),
    };
    let mut connection = match transports.roles.connection(role, server).await {
        Ok(connection) => connection,
        Err(error) => return not_connected(call, role, server, &error),
    };
    let at = &server.name;
    match connection.publish::<_, _, u64>(channel, &message).await {
        Ok(0) => {
            let message = format!(
                "nobody listens to {channel} at {at}, role {role}: the app uses another \
                 Redis, or another name"
            );
            outcome_now(OutcomeKind::Failed, "NobodyListens", &message)
        }
        Ok(listeners) => {
            tracing::debug!(channel, listeners, "broadcast sent");
            outcome_now(OutcomeKind::Done, "", "")
        }
        // The message may have been delivered.
        Err(error) if needs_reconnect(&error) => {
            let (reason, message) = broken(role, server, &error);
            outcome_now(OutcomeKind::Failed, reason, &message)
        }
        Err(error) => refused(call, role, server, &classify(&error)),
    }
}

/// Returns reason and message for a command that the server may have executed.
fn broken(role: &str, server: &Server, error: &RedisError) -> (&'static str, String) {
    let reason = if error.is_timeout() {
        "Timeout"
    } else {
        "ConnectionBroke"
    };
    let message = format!("role {role} at {}: {}", server.name, classify(error));
    (reason, message)
}

/// Returns the outcome for a role whose file or Secret the agent cannot use.
fn no_server(role: &str) -> Outcome {
    outcome_now(
        OutcomeKind::Failed,
        "MissingFile",
        format!("there is no Redis for role {role}: the condition AgentsHealthy says why"),
    )
}

fn not_connected(call: &Call, role: &str, server: &Server, error: &NodeError) -> Outcome {
    match error.kind {
        ErrorKind::Unreachable | ErrorKind::Timeout | ErrorKind::ReadOnly => not_started(
            "NoConnection",
            format!("no connection to role {role} at {}: {error}", server.name),
        ),
        _ => refused(call, role, server, error),
    }
}

/// Returns the outcome for an error response of the server.
fn refused(call: &Call, role: &str, server: &Server, error: &NodeError) -> Outcome {
    let message = format!("role {role} at {}: {error}", server.name);
    if !error.is_temporary_refusal() {
        return outcome_now(OutcomeKind::Failed, reason(error.kind), &message);
    }
    let pause = REFUSED_PAUSE_STEP_MS * u64::from(call.attempt);
    Outcome {
        retry_after_ms: Some(pause.min(MAX_REFUSED_PAUSE_MS)),
        ..not_started(reason(error.kind), &message)
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::future::pending;

    use futures::future::join_all;

    use super::*;

    const LONG: Duration = Duration::from_hours(1);

    /// Makes 200 calls at once. Returns the highest number that ran at the same time.
    async fn most_at_once(limit: &CallLimit, size: u32) -> u32 {
        let busy = &Cell::new(0);
        let most = &Cell::new(0);
        let call = || async move {
            busy.set(busy.get() + 1);
            most.set(most.get().max(busy.get()));
            tokio::task::yield_now().await;
            busy.set(busy.get() - 1);
        };
        let calls = (0..200).map(|_| limit.call(size, LONG, call));
        assert!(join_all(calls).await.iter().all(Result::is_ok));
        most.get()
    }

    #[tokio::test]
    async fn no_more_calls_run_at_once_than_the_configuration_allows() {
        let limit = CallLimit::default();
        for size in [20, 50, 3] {
            assert_eq!(most_at_once(&limit, size).await, size);
        }
    }

    #[tokio::test]
    async fn a_lowered_limit_counts_calls_that_run_already() {
        let limit = CallLimit::default();
        let end = &Semaphore::new(0);
        let long = || async move { drop(end.acquire().await) };
        let running = join_all((0..5).map(|_| limit.call(5, LONG, long)));
        let later = async {
            let refused = limit.call(2, Duration::ZERO, async || {}).await;
            assert_eq!(refused.unwrap_err().kind, OutcomeKind::NotStarted);
            end.add_permits(1);
        };
        tokio::join!(running, later);
        assert_eq!(most_at_once(&limit, 2).await, 2);
    }

    #[tokio::test]
    async fn a_throttled_call_has_not_started() {
        let limit = CallLimit::default();
        let late = limit.call(1, Duration::ZERO, async || {});
        let result = tokio::select! {
            biased;
            _ = limit.call(1, LONG, pending::<()>) => unreachable!(),
            result = late => result,
        };
        assert_eq!(result.unwrap_err().kind, OutcomeKind::NotStarted);
    }
}
