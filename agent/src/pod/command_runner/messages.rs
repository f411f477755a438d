//! The lines of JSON between agent and runner, and what the end of a command means for its attempt. No I/O.

use std::time::Duration;

use cabloy_crds::agent_config::CommandsFile;
use cabloy_crds::task_id::TaskId;
use cabloy_engine::runs::{
    COMMAND_TIMED_OUT, Outcome, OutcomeKind, missing_route::NOT_IN_THIS_VERSION,
};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::app::{CONNECTION_BROKE, Call, not_started, outcome_now};

/// Reason of an attempt in a pod that cannot run its command.
pub(super) const NO_RUNNER: &str = "NoRunner";

pub(super) const HOW_TO_GET_A_RUNNER: &str = "the pod has no runner of commands: the app must be a \
    Node.js process that keeps the variable NODE_OPTIONS";

/// Delay before the next attempt if the runner has deferred one. It may wait for a restart of the container.
const DEFERRED_MS: u64 = 5_000;

/// What the agent sends. The reply has the same number.
#[derive(Debug, Serialize)]
#[serde(tag = "order", rename_all = "camelCase")]
pub(super) enum Order {
    Start {
        number: u64,
        call: RunnerCall,
    },
    /// Waits for an attempt that was started through an earlier connection.
    Query {
        number: u64,
        call: RunnerCall,
    },
    Cancel {
        number: u64,
    },
}

/// One attempt. It has no program and no argument.
#[serde_with::skip_serializing_none]
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct RunnerCall {
    /// Key in `commands.json`.
    command: String,
    name: String,
    id: String,
    time: Timestamp,
    attempt: u32,
    deadline: Timestamp,
    /// Time until the deadline. That is by the clock of Redis, which the runner does not have.
    left_ms: u128,
    /// As text, because JavaScript would round it.
    token: Option<String>,
    shard: Option<u32>,
    shards: Option<u32>,
    traceparent: String,
}

impl RunnerCall {
    pub(super) fn new(call: &Call, left: Duration) -> Self {
        let task = call.task();
        Self {
            command: CommandsFile::key(task),
            name: task.to_string(),
            id: call.id(),
            time: call.time,
            attempt: call.attempt,
            deadline: call.deadline,
            left_ms: left.as_millis(),
            token: call.token.map(|token| token.to_string()),
            shard: task.shard().map(|shard| shard.index),
            shards: task.shard().map(|shard| shard.total),
            traceparent: call.context.traceparent(),
        }
    }
}

#[derive(Debug, Deserialize)]
pub(super) struct Reply {
    pub number: u64,
    #[serde(flatten)]
    pub ending: Ending,
}

/// How an attempt has ended. `line` is the last line of the command's output.
#[derive(Debug, Deserialize)]
#[serde(tag = "end", rename_all = "camelCase")]
pub(super) enum Ending {
    Exited {
        code: i32,
        line: String,
    },
    Killed {
        signal: String,
        line: String,
    },
    /// The runner has ended it.
    Stopped {
        cause: StopCause,
        line: String,
    },
    CannotStart {
        error: String,
    },
    /// The runner has not started it, but may do that later.
    Deferred {
        why: String,
    },
    /// The pod has started before the resource got this command.
    UnknownCommand,
    /// The runner is newer than the attempt, and has ended all that was left of it.
    UnknownRun,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum StopCause {
    Timeout,
    Cancel,
    Shutdown,
}

impl Ending {
    pub(super) fn outcome(self, call: &Call) -> Outcome {
        let failed = |reason, how: &str, line: &str| {
            let message = if line.is_empty() {
                how.to_owned()
            } else {
                format!("{how}: {line}")
            };
            outcome_now(OutcomeKind::Failed, reason, &message)
        };
        let deferred = |reason, why: &str| Outcome {
            retry_after_ms: Some(DEFERRED_MS),
            ..not_started(reason, why)
        };
        match self {
            Self::Exited { code: 0, line } => Outcome {
                output: (call.keeps_output && !line.is_empty()).then(|| line.into()),
                ..outcome_now(OutcomeKind::Done, "", "")
            },
            Self::Exited { code, line } => {
                failed("CommandFailed", &format!("exit code {code}"), &line)
            }
            Self::Killed { signal, line } => {
                failed("CommandFailed", &format!("killed by {signal}"), &line)
            }
            Self::Stopped {
                cause: StopCause::Timeout,
                line,
            } => failed(COMMAND_TIMED_OUT, "ended after its timeout", &line),
            Self::Stopped {
                cause: StopCause::Cancel,
                line,
            } => failed(CONNECTION_BROKE, "ended with its agent", &line),
            Self::Stopped {
                cause: StopCause::Shutdown,
                line,
            } => failed(CONNECTION_BROKE, "ended with its pod", &line),
            Self::UnknownRun => failed(
                CONNECTION_BROKE,
                "ended with the app's container or with its runner",
                "",
            ),
            Self::CannotStart { error } if error.ends_with("ENOENT") => {
                let message =
                    format!("{error}: the image has no such program, or its PATH lacks it");
                outcome_now(OutcomeKind::Rejected, "CommandNotFound", &message)
            }
            Self::CannotStart { error } => failed("CommandFailed", &error, ""),
            Self::Deferred { why } => deferred("Busy", &why),
            Self::UnknownCommand => {
                let message = "this pod has started without the command, and only new pods get it";
                match call.task() {
                    // A newer pod with the same code will claim it.
                    TaskId::Startup(_) => deferred(NO_RUNNER, message),
                    _ => outcome_now(OutcomeKind::Rejected, NOT_IN_THIS_VERSION, message),
                }
            }
        }
    }
}
