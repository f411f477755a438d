//! The lines of JSON between agent and runner, and what the end of a command means for its attempt. No I/O.

use std::time::Duration;

use cabloy_engine::runs::{
    COMMAND_OUT_OF_MEMORY, COMMAND_TIMED_OUT, LogTail, Outcome, OutcomeKind, UNREADABLE_RESULT,
    missing_route::NOT_IN_THIS_VERSION,
};
use cabloy_model::files::agent_config::commands::CommandsFile;
use cabloy_model::message::Message;
use cabloy_model::reports::history::MAX_LOG;
use cabloy_model::syntax::foreign_text::ForeignText;
use cabloy_model::task_id::TaskId;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::app::{CONNECTION_BROKE, Call, not_started, outcome_now};

/// Reason of an attempt in a pod that cannot run its command.
pub(super) const NO_RUNNER: &str = "NoRunner";

pub(super) const HOW_TO_GET_A_RUNNER: &str = "the pod has no runner of commands: the image has no \
    Node.js, or the app is no Node.js process that keeps the variable NODE_OPTIONS";

/// Delay before the next attempt if the runner has deferred one. It may wait for a restart of the container.
const DEFERRED_MS: u64 = 5_000;

/// Number of characters for the lines that a failure quotes. Its message must stay below 500.
const QUOTE_LENGTH: usize = 420;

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
    /// Part of that time which the attempt must get. A startup probe may cut the rest.
    #[serde(skip_serializing_if = "Option::is_none")]
    min_left_ms: Option<u64>,
    /// As text, because JavaScript would round it.
    token: Option<String>,
    shard: Option<u32>,
    shards: Option<u32>,
    traceparent: String,
    /// Files in the state folder for the standard output and error.
    fifos: Vec<String>,
}

impl RunnerCall {
    pub(super) fn new(call: &Call, left: Duration, fifos: Vec<String>) -> Self {
        let task = call.task();
        Self {
            command: CommandsFile::key(task),
            name: task.to_string(),
            id: call.id(),
            time: call.time,
            attempt: call.attempt,
            deadline: call.deadline,
            left_ms: left.as_millis(),
            min_left_ms: call.min_timeout_ms,
            token: call.token.map(|token| token.to_string()),
            shard: task.shard().map(|shard| shard.index),
            shards: task.shard().map(|shard| shard.total),
            traceparent: call.context.traceparent(),
            fifos,
        }
    }
}

#[derive(Debug, Deserialize)]
pub(super) struct Reply {
    pub number: u64,
    #[serde(flatten)]
    pub ending: Ending,
}

/// How an attempt has ended.
#[derive(Debug, Deserialize)]
#[serde(tag = "end", rename_all = "camelCase")]
pub(super) enum Ending {
    Exited {
        code: i32,
        #[serde(flatten)]
        output: LastLines,
    },
    Killed {
        signal: String,
        /// Present if the runner has sent the signal.
        memory: Option<Shortage>,
        #[serde(flatten)]
        output: LastLines,
    },
    /// The runner has ended it.
    Stopped {
        cause: StopCause,
        #[serde(flatten)]
        output: LastLines,
    },
    CannotStart {
        error: String,
        /// Whether the program is missing.
        #[serde(rename = "notFound", default)]
        not_found: bool,
    },
    /// The runner has not started it, but may do that later.
    Deferred { why: String },
    /// The pod has started before the resource got this command.
    UnknownCommand,
    /// The runner is newer than the attempt, and has ended all that was left of it.
    UnknownRun,
    /// An end that only newer runners know.
    #[serde(other)]
    Unknown,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum StopCause {
    Timeout,
    Cancel,
    Shutdown,
    #[serde(other)]
    Unknown,
}

/// Memory in bytes, when a command was killed because its container neared the limit.
#[derive(Debug, Deserialize)]
pub(super) struct Shortage {
    command: u64,
    /// All other memory of the container, apart from other commands.
    app: u64,
    /// Files in volumes with `medium: Memory`. They outlast the command.
    files: u64,
    limit: u64,
}

impl Shortage {
    fn describe(&self) -> String {
        let [command, app, files, limit] =
            [self.command, self.app, self.files, self.limit].map(|bytes| bytes >> 20);
        let users = if files > 0 {
            format!("{command} MiB, the app {app} MiB and files in memory {files} MiB")
        } else {
            format!("{command} MiB and the app {app} MiB")
        };
        format!(
            "killed to keep the app alive: the command used {users} of the container's limit of \
             {limit} MiB; raise that limit, or let them use less"
        )
    }
}

/// The end of a command's output, without stacks.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct LastLines {
    #[serde(default)]
    earlier_lines: Vec<String>,
    line: String,
    /// The last 50 lines as they were written, with stacks. Empty after a success.
    #[serde(default)]
    log: String,
}

impl LastLines {
    /// Returns the last whole lines of the log that fit into a row of the history.
    fn log_tail(&self) -> Option<Box<LogTail>> {
        // Hiding a password can make a line longer, so the filter comes first.
        let filtered = ForeignText::<{ 4 * MAX_LOG }>::new(&self.log);
        let mut tail: &str = &filtered;
        while tail.len() > MAX_LOG {
            tail = tail.split_once('\n')?.1;
        }
        (!tail.is_empty()).then(|| Box::new(LogTail::new(tail)))
    }

    /// Returns `how` and the lines. Any of them may have the cause, so a long one leaves room for the later ones.
    fn after(&self, how: &str) -> Message {
        if self.line.is_empty() {
            return how.into();
        }
        let lines: Vec<_> = self.earlier_lines.iter().chain([&self.line]).collect();
        let share = QUOTE_LENGTH / lines.len();
        let is_long = |line: &&&String| line.chars().count() > share;
        let of_short: usize = lines
            .iter()
            .filter(|line| !is_long(line))
            .map(|line| line.chars().count())
            .sum();
        let limit = (QUOTE_LENGTH - of_short) / lines.iter().filter(is_long).count().max(1);
        let quoted: Vec<_> = lines
            .iter()
            .map(|line| ForeignText::<QUOTE_LENGTH>::with_limit(line, limit.max(share)).to_string())
            .collect();
        Message::from(how).quoting(&quoted.join(" | "))
    }
}

impl Ending {
    pub(super) fn outcome(self, call: &Call) -> Outcome {
        let log = match &self {
            Self::Exited { output, .. }
            | Self::Killed { output, .. }
            | Self::Stopped { output, .. } => output.log_tail(),
            _ => None,
        };
        Outcome {
            log,
            ..self.outcome_without_log(call)
        }
    }

    fn outcome_without_log(self, call: &Call) -> Outcome {
        let failed = |reason, message: Message| outcome_now(OutcomeKind::Failed, reason, message);
        let deferred = |reason, why: &str| Outcome {
            retry_after_ms: Some(DEFERRED_MS),
            ..not_started(reason, why)
        };
        match self {
            Self::Exited {
                code: 0,
                output: LastLines { line, .. },
            } => Outcome {
                output: (call.keeps_output && !line.is_empty()).then(|| Box::new(line.into())),
                ..outcome_now(OutcomeKind::Done, "", "")
            },
            Self::Exited { code, output } => {
                failed("CommandFailed", output.after(&format!("exit code {code}")))
            }
            Self::Killed {
                memory: Some(shortage),
                ..
            } => failed(COMMAND_OUT_OF_MEMORY, shortage.describe().into()),
            Self::Killed { signal, output, .. } => failed(
                "CommandFailed",
                output.after(&format!("killed by {signal}")),
            ),
            Self::Stopped { cause, output } => {
                let (reason, how) = match cause {
                    StopCause::Timeout => (COMMAND_TIMED_OUT, "ended after its timeout"),
                    StopCause::Cancel => (CONNECTION_BROKE, "ended with its agent"),
                    StopCause::Shutdown => (CONNECTION_BROKE, "ended with its pod"),
                    StopCause::Unknown => ("CommandFailed", "ended by its runner"),
                };
                failed(reason, output.after(how))
            }
            Self::UnknownRun => failed(
                CONNECTION_BROKE,
                "ended with the app's container or with its runner".into(),
            ),
            Self::CannotStart {
                error,
                not_found: true,
            } => {
                let message =
                    format!("{error}: the image has no such program, or its PATH lacks it");
                outcome_now(OutcomeKind::Rejected, "CommandNotFound", &message)
            }
            Self::CannotStart { error, .. } => failed("CommandFailed", error.into()),
            Self::Unknown => {
                let message = "the runner reports an end that this agent does not know";
                outcome_now(OutcomeKind::Rejected, UNREADABLE_RESULT, message)
            }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_line_leaves_room_for_the_others_and_shows_no_password() {
        let url = format!("postgres://shop:{}@db/shop", "secret".repeat(100));
        let output = LastLines {
            earlier_lines: vec![url, "x".repeat(2_000)],
            line: "no ink".to_owned(),
            log: String::new(),
        };
        let message = output.after("exit code 1");
        assert!(
            message.starts_with("exit code 1: postgres://***@db/shop | xxx"),
            "{message:?}"
        );
        assert!(
            message.contains("x … x")
                && message.ends_with("x | no ink")
                && message.chars().count() < 500,
            "{message:?}"
        );
    }

    #[test]
    fn the_kept_log_has_whole_last_lines_within_its_size_and_no_password() {
        let long = format!("{}\n", "库".repeat(100)).repeat(40);
        let output = LastLines {
            log: format!("{long}postgres://shop:secret@db/shop\n    at run"),
            ..LastLines::default()
        };
        let tail = output.log_tail().unwrap();
        assert!(tail.len() <= MAX_LOG && tail.len() > MAX_LOG - 301);
        assert!(tail.starts_with(&"库".repeat(100)), "{tail}");
        assert!(
            tail.ends_with("postgres://***@db/shop\n    at run"),
            "{tail}"
        );
        assert_eq!(LastLines::default().log_tail(), None);
    }

    #[test]
    fn the_runner_says_in_a_field_whether_the_program_is_missing() {
        for (fields, expected) in [
            (r#""error": "in any words", "notFound": true"#, true),
            (r#""error": "a pipe: ENOENT", "notFound": false"#, false),
            (r#""error": "spawn knex ENOENT""#, false),
        ] {
            let json = format!(r#"{{"end": "cannotStart", {fields}}}"#);
            let ending: Ending = serde_json::from_str(&json).unwrap();
            let lacks_program = matches!(
                ending,
                Ending::CannotStart {
                    not_found: true,
                    ..
                }
            );
            assert_eq!(lacks_program, expected, "{json}");
        }
    }
}
