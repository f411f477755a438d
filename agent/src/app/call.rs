//! Calls and their outcomes, for all targets.
//!
//! A run can reach the app as an HTTP request, a job or a broadcast. All of them use these types and reasons, so that
//! the caller treats their results alike.

use crate::app::trace_context::Context;
pub(crate) use cabloy_engine::runs::CONNECTION_BROKE;
use cabloy_engine::runs::{Outcome, OutcomeKind};
use cabloy_model::files::agent_config::target::Target;
use cabloy_model::message::Message;
use cabloy_model::task_id::TaskId;
use jiff::Timestamp;
use std::time::Duration;

/// Maximum length of a message from a response, in characters.
pub(super) const MESSAGE_LIMIT: usize = 200;

/// Delay before the next attempt if a call did not reach the app.
const NOT_REACHED_PAUSE: Duration = Duration::from_millis(500);

/// Reason of an attempt that lacks the value of a header.
pub(crate) const MISSING_SECRET: &str = "MissingSecret";

/// Reason of an attempt that could not connect to the app.
pub(crate) const NO_CONNECTION: &str = "NoConnection";
/// Reason of an attempt that the app answered with 503.
pub(crate) const UNAVAILABLE: &str = "Unavailable";

/// [`Call::kind`] of a startup task.
pub(crate) const STARTUP: &str = "startup";

/// One attempt at a run, as the app receives it.
#[derive(Clone, Debug)]
pub struct Call {
    /// `<namespace>/<cluster>`.
    pub cluster: String,
    /// `schedule` or `startup`: end of the `CloudEvents` type.
    pub kind: &'static str,
    /// Name of the schedule or task.
    pub name: String,
    /// Distinguishes runs with the same name: the tick in RFC 3339, or the revision. It is also the fencing scope.
    pub run: String,
    /// The tick, or the start of the attempt.
    pub time: Timestamp,
    /// Fencing token. `None` for a task that every pod runs.
    pub token: Option<u64>,
    /// Number of the attempt, starting at 1.
    pub attempt: u32,
    /// Time at which the agent stops waiting.
    pub deadline: Timestamp,
    /// An earlier process of the agent made this call. The app only returns its result, and starts nothing.
    pub is_query: bool,
    /// Whether the app should remember the run for days, so that a repair leaves out its finished parts.
    pub is_rare: bool,
    /// Time that the attempt must get, in milliseconds, if a startup probe may end it before its deadline.
    pub min_timeout_ms: Option<u64>,
    /// Whether the outcome has the start of the app's answer.
    pub keeps_output: bool,
    /// Position in the trace of the run.
    pub context: Context,
    /// Target of the call.
    pub target: Target,
}

impl Call {
    /// Returns the ID of the run. All its attempts share it.
    #[must_use]
    pub fn id(&self) -> String {
        let Self {
            cluster, name, run, ..
        } = self;
        [cluster, "/", name, "@", run].concat()
    }

    /// Returns the schedule, shard or startup task of the run.
    #[must_use]
    pub fn task(&self) -> TaskId<'_> {
        if self.kind == STARTUP {
            TaskId::Startup(&self.name)
        } else {
            TaskId::parse(&self.name)
        }
    }
}

/// Result of a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CallResult {
    /// Outcome of the attempt.
    pub outcome: Outcome,
    /// Higher token that the app has seen, if any.
    pub higher_token: Option<u64>,
    /// Whether the port of the app was closed between two polls of the run.
    pub app_restarted: bool,
}

impl CallResult {
    /// Creates a result that reports no stale token.
    #[must_use]
    pub fn from_outcome(outcome: Outcome) -> Self {
        Self {
            outcome,
            higher_token: None,
            app_restarted: false,
        }
    }
}

/// Returns the outcome of an attempt that the target has not received. The next attempt follows soon.
pub(crate) fn not_started(reason: &str, message: impl Into<Message>) -> Outcome {
    let pause = u64::try_from(NOT_REACHED_PAUSE.as_millis()).ok();
    Outcome {
        retry_after_ms: pause,
        ..outcome_now(OutcomeKind::NotStarted, reason, message)
    }
}

/// Returns an outcome with the current time.
pub(crate) fn outcome_now(kind: OutcomeKind, reason: &str, message: impl Into<Message>) -> Outcome {
    Outcome {
        kind,
        reason: reason.to_owned(),
        message: shortened(&message.into()),
        retry_after_ms: None,
        at: Timestamp::now(),
        output: None,
        log: None,
    }
}

/// Returns the start of a message that may quote the app or Redis.
pub(super) fn shortened(message: &Message) -> Message {
    message.filtered(MESSAGE_LIMIT)
}
