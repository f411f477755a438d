//! Runs that have ended, and their results.

use jiff::Timestamp;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::failed_ticks::FailedTicks;
use super::message::Message;
use super::remedy::Remedy;

/// Reason of a cancelled run. [`ReportedVerdict`] has no such value, so readers recognize the run by this reason.
pub const CANCELLED: &str = "Cancelled";

/// Run of a schedule or startup task that has ended.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", remote = "Self")]
pub struct FinishedRun {
    /// Tick of the run. Other runs have the time at which they were opened.
    pub tick: Timestamp,
    /// Id of the trigger that requested the run.
    pub trigger: Option<String>,
    /// Id of the backfill that requested the run.
    pub backfill: Option<String>,
    /// Whether the run succeeded.
    #[serde(serialize_with = "serialize_reported")]
    pub verdict: Verdict,
    /// Kind of the failure in `CamelCase`. Empty if the run succeeded.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub reason: String,
    /// How it has failed, with the start of the app's error.
    #[serde(flatten, skip_serializing_if = "str::is_empty")]
    pub message: Message,
    /// Number of attempts.
    pub attempts: u32,
    /// Time at which the run finished.
    pub at: Timestamp,
    /// Pod of the last attempt, if the schedule has `runOn: AnyPod`, or if the end of that pod may be the cause.
    pub pod: Option<String>,
    /// Whether `message` begins with a [termination](crate::reports::termination) of the app. Only reports have this field.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub terminated: bool,
}

impl FinishedRun {
    /// Creates a run that was due and has succeeded at `at`, with its first attempt.
    #[must_use]
    pub fn done(at: Timestamp) -> Self {
        Self {
            tick: at,
            trigger: None,
            backfill: None,
            verdict: Verdict::Done,
            reason: String::new(),
            message: Message::default(),
            attempts: 1,
            at,
            pod: None,
            terminated: false,
        }
    }

    /// Returns whether a person or the overlap policy has cancelled the run. This is neither success nor failure.
    #[must_use]
    pub fn is_cancelled(&self) -> bool {
        self.verdict == Verdict::Cancelled
    }

    /// Returns whether the run failed or has no known result.
    #[must_use]
    pub fn has_failed(&self) -> bool {
        self.verdict.is_failure()
    }

    /// Returns the reason of the failure, and then its message.
    #[must_use]
    pub fn failure(&self) -> Message {
        crate::message![&self.reason, ": ", &self.message]
    }

    /// Returns what makes up for this failed run of `task`. A trigger has no tick, and neither has a run that was
    /// never tried.
    #[must_use]
    pub fn remedy(&self, task: &str, failed: &FailedTicks) -> Remedy {
        let has_tick = self.trigger.is_none() && self.attempts > 0;
        Remedy::repeat(task, failed, has_tick.then_some(self.tick))
    }

    /// Returns whether a person asked for the run.
    #[must_use]
    pub fn is_manual(&self) -> bool {
        self.trigger.is_some() || self.backfill.is_some()
    }
}

/// Result of a run, or of a tick that had none.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
pub enum Verdict {
    /// The run succeeded.
    Done,
    /// All attempts failed.
    Failed,
    /// A person or a later tick cancelled the run.
    Cancelled,
    /// The tick did not run.
    Missed,
    /// The run has no known result, or one that only newer versions know.
    #[serde(other)]
    Unknown,
}

impl Verdict {
    /// Returns whether the work may still be missing. A cancelled run is no failure.
    #[must_use]
    pub fn is_failure(self) -> bool {
        !matches!(self, Self::Done | Self::Cancelled)
    }

    /// Returns the name in metrics and traces.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// Returns the form for `/status`, the ledger and the resource. The CRD refuses other values.
    #[must_use]
    pub fn reported(self) -> ReportedVerdict {
        match self {
            Self::Done => ReportedVerdict::Done,
            Self::Failed | Self::Cancelled => ReportedVerdict::Failed,
            Self::Missed | Self::Unknown => ReportedVerdict::Unknown,
        }
    }
}

/// Result of a run. `Done`: it succeeded. `Failed`: all attempts failed. `Unknown`: there is no result, for
/// example because its deadline passed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum ReportedVerdict {
    /// The run succeeded.
    Done,
    /// All attempts failed.
    Failed,
    /// There is no result, for example because the deadline passed.
    #[serde(other)]
    Unknown,
}

impl ReportedVerdict {
    /// Returns the result of a run that was reported with this reason.
    #[must_use]
    pub fn with_reason(self, reason: &str) -> Verdict {
        match self {
            Self::Done => Verdict::Done,
            Self::Failed if reason == CANCELLED => Verdict::Cancelled,
            Self::Failed => Verdict::Failed,
            Self::Unknown => Verdict::Unknown,
        }
    }
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde needs it")]
fn serialize_reported<S: Serializer>(verdict: &Verdict, serializer: S) -> Result<S::Ok, S::Error> {
    verdict.reported().serialize(serializer)
}

// With `remote = "Self"`, serde derives inherent functions, which these two traits call. Reading restores
// `Verdict::Cancelled`, which is written as `Failed` with the reason `Cancelled`.
impl Serialize for FinishedRun {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Self::serialize(self, serializer)
    }
}

impl<'de> Deserialize<'de> for FinishedRun {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let run = Self::deserialize(deserializer)?;
        let verdict = run.verdict.reported().with_reason(&run.reason);
        Ok(Self { verdict, ..run })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cancelled_run_is_written_as_released_and_read_as_cancelled() {
        let released = r#"{"tick":"1970-01-01T00:00:00Z","verdict":"Failed","reason":"Cancelled","attempts":1,"at":"1970-01-01T00:00:00Z"}"#;
        let run: FinishedRun = serde_json::from_str(released).unwrap();
        assert_eq!(run.verdict, Verdict::Cancelled);
        assert_eq!(serde_json::to_string(&run).unwrap(), released);
    }

    #[test]
    fn each_verdict_is_written_as_one_that_released_readers_know() {
        for (verdict, written) in [
            (Verdict::Done, "Done"),
            (Verdict::Failed, "Failed"),
            (Verdict::Missed, "Unknown"),
            (Verdict::Unknown, "Unknown"),
        ] {
            let json = serde_json::json!(FinishedRun {
                verdict,
                ..FinishedRun::done(Timestamp::UNIX_EPOCH)
            });
            assert_eq!(json["verdict"], written);
            let run: FinishedRun = serde_json::from_value(json).unwrap();
            assert_eq!(run.verdict.as_str(), written);
        }
    }

    #[test]
    fn a_run_of_a_trigger_or_of_a_backfill_is_manual() {
        for (trigger, backfill, expected) in [
            (None, None, false),
            (Some("a"), None, true),
            (None, Some("a"), true),
        ] {
            let run = FinishedRun {
                trigger: trigger.map(str::to_owned),
                backfill: backfill.map(str::to_owned),
                ..FinishedRun::done(Timestamp::UNIX_EPOCH)
            };
            assert_eq!(run.is_manual(), expected, "{run:?}");
        }
    }
}
