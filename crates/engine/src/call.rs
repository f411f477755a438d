//! Describes a call of the app. Leaders, delegates, gates and restarted agents all make calls, but this crate does no
//! I/O. So each of them returns a [`CallRequest`], and the agent sends it.

use std::sync::Arc;
use std::time::Duration;

use cabloy_model::files::agent_config::Schedule;
use cabloy_model::files::agent_config::target::Target;
use jiff::Timestamp;

use crate::record_id::RecordId;
use crate::runs::{Attempt, Run};

/// A call of the app. Its claim is stored.
#[derive(Clone, Debug, PartialEq)]
pub struct CallRequest {
    /// Id of the run.
    pub id: String,
    /// Whether the run belongs to a schedule or a startup task.
    pub kind: Kind,
    /// Name of the schedule or task.
    pub name: Arc<str>,
    /// Distinguishes runs of the same name: the tick in RFC 3339, the id of a manual run, or the revision.
    pub run: String,
    /// The tick, or the start of the attempt if there is no tick.
    pub time: Timestamp,
    /// The attempt, with its deadline.
    pub attempt: Attempt,
    /// Time of the attempt's claim.
    pub claimed: Timestamp,
    /// Delay of the first attempt after its tick was due.
    pub lateness: Option<Duration>,
    /// Whether a former process of the agent has already made this call. Then the app returns what it knows about the
    /// run, but starts nothing.
    pub is_query: bool,
    /// Whether the schedule ticks at most once an hour, so that the app can remember its runs for days.
    pub is_rare: bool,
    /// Run of a startup task with `OncePerRevision`. The call can outlive the term, so the caller needs the run to know
    /// whether this was its last attempt.
    pub startup_run: Option<Box<Run>>,
    /// Where the call goes.
    pub target: Target,
}

impl CallRequest {
    /// Returns the call for an attempt at the run `id` of `schedule`.
    pub(crate) fn of_schedule(
        id: &str,
        schedule: &Schedule,
        attempt: Attempt,
        claimed: Timestamp,
        repairs: Option<String>,
    ) -> Option<Self> {
        let run_key = RecordId::parse_run(id)?.1;
        Some(Self {
            id: id.to_owned(),
            kind: Kind::Schedule,
            name: schedule.name.as_str().into(),
            run: repairs.unwrap_or_else(|| run_key.name()),
            is_rare: schedule.is_rare(),
            time: run_key.time(claimed),
            attempt,
            claimed,
            lateness: None,
            is_query: false,
            startup_run: None,
            target: schedule.target.clone(),
        })
    }
}

/// What a run belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A schedule.
    Schedule,
    /// A startup task.
    Startup,
}
