//! Requests that people write into annotations of the resource, such as `cabloy.io/trigger: nightly/again`.
//!
//! An annotation is a comma-separated list of requests, which this module calls *parts*. No other file splits or joins
//! them. "The command" is `cabloy`, which writes ids of the form `<user>.<time>`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use jiff::{SignedDuration, Timestamp, civil::DateTime, tz::TimeZone};
use serde::{Deserialize, Serialize};

use super::job_request::{JobAction, JobRequest};
use super::object_names::{
    ABANDON_MOVE, BACKFILL, CANCEL, CANCEL_JOB, CONFIRM_MOVE, DISMISS, REMOVE, RERUN, RETRY,
    REWIND, SKIP_REDIS_TEST, SUSPEND, TEST_NOTIFICATIONS, TRIGGER,
};
use super::task_id::{TaskId, is_native, native_name};
use crate::syntax::is_default;

/// Annotations with requests.
pub const ANNOTATIONS: [&str; 14] = [
    TRIGGER,
    BACKFILL,
    RERUN,
    SUSPEND,
    CANCEL,
    DISMISS,
    REWIND,
    ABANDON_MOVE,
    CONFIRM_MOVE,
    SKIP_REDIS_TEST,
    RETRY,
    REMOVE,
    CANCEL_JOB,
    TEST_NOTIFICATIONS,
];

/// Name by which a suspension means all schedules of the resource.
pub const ALL: &str = "*";

/// Maximum number of requests in one annotation, other than suspensions.
pub const MAX_PARTS: usize = 100;

/// Maximum age of a request of the command that still counts as new.
pub const MAX_AGE: SignedDuration = SignedDuration::from_hours(24);

/// Format of the time in an id of the command.
const ID_TIME: &str = "%Y%m%dT%H%M%SZ";

/// Maximum length of the user's name in such an id.
const MAX_USER: usize = 40;

/// Request of a person. The name of a schedule means all its shards, and `settle.3of8` means one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// `nightly/<id>` runs a schedule once.
    Trigger(String, String),
    /// `nightly/<id>/<from>/<to>` runs its ticks of a period again.
    Backfill(String, Backfill),
    /// `nightly/<id>/<from>/<to>/failed` repeats only the failed or missed ticks of a period, each with its former key.
    Repair(String, Backfill),
    /// `migrate/<id>` runs a startup task again.
    Rerun(String, String),
    /// `nightly` suspends a schedule, and [`ALL`] each of them.
    Suspend(String),
    /// `nightly/<time>/<person>` cancels the runs that began up to that time.
    Cancel(String, Cancel),
    /// `nightly/<time>` dismisses the ticks that failed or were missed up to that time.
    Dismiss(String, Timestamp),
    /// `<id>` sets schedules back whose state is ahead of the clock.
    Rewind(String),
    /// `queue/<id>` abandons what is left on the old server of a role.
    AbandonMove(String, u64),
    /// `queue/<id>` moves the data of a role although others may use it.
    ConfirmMove(String, u64),
    /// `<id>` applies an edit of Redis without a test.
    SkipRedisTest(String),
    /// `shop.mail/<time>` retries or removes the jobs of a queue that failed up to that time, or cancels
    /// one that stalls.
    FailedJobs(JobRequest),
    /// `<time>` sends a test message to each receiver.
    TestNotifications(Timestamp),
}

impl Request {
    /// Reads a part of an annotation.
    ///
    /// # Errors
    /// Returns what to write instead.
    pub fn parse(annotation: &str, part: &str) -> Result<Self, String> {
        // The last field of a cancellation is a person's name, which may contain slashes.
        let max_fields = if annotation == CANCEL { 3 } else { 5 };
        let fields: Vec<_> = part.splitn(max_fields, '/').collect();

        let request = match (annotation, &fields[..]) {
            (TRIGGER, &[name, id]) => Self::Trigger(name.into(), checked_id(id)?),
            // The name of a native schedule has a slash itself: `app/shop.nightly/<id>`.
            (TRIGGER, &[_, name, id]) if is_native(part) => {
                Self::Trigger(native_name(name), checked_id(id)?)
            }
            (RETRY, _) if let Some(request) = JobRequest::parse(JobAction::Retry, part) => {
                Self::FailedJobs(request)
            }
            (REMOVE, _) if let Some(request) = JobRequest::parse(JobAction::Remove, part) => {
                Self::FailedJobs(request)
            }
            (CANCEL_JOB, _) if let Some(request) = JobRequest::parse(JobAction::Cancel, part) => {
                Self::FailedJobs(request)
            }
            (RERUN, &[name, id]) => Self::Rerun(name.into(), checked_id(id)?),
            (BACKFILL, &[name, id, from, to]) => {
                Self::backfill(name.into(), checked_id(id)?, time(from)?, time(to)?)
            }
            (BACKFILL, &[name, id, from, to, "failed"]) => {
                Self::repair(name.into(), checked_id(id)?, time(from)?, time(to)?)
            }
            (CANCEL, &[name, at, ref person @ ..]) => {
                let by = Some(person.concat()).filter(|person| !person.is_empty());
                Self::Cancel(name.into(), Cancel { at: time(at)?, by })
            }
            (DISMISS, &[name, until]) => Self::Dismiss(name.into(), time(until)?),
            (ABANDON_MOVE, &[role, id]) if let Ok(id) = id.parse() => {
                Self::AbandonMove(role.into(), id)
            }
            (CONFIRM_MOVE, &[role, id]) if let Ok(id) = id.parse() => {
                Self::ConfirmMove(role.into(), id)
            }
            (SKIP_REDIS_TEST, _) if part.chars().all(|char| char.is_ascii_hexdigit()) => {
                Self::SkipRedisTest(part.into())
            }
            (SUSPEND, _) => Self::Suspend(part.into()),
            (TEST_NOTIFICATIONS, _) => Self::TestNotifications(time(part)?),
            (REWIND, _) => Self::Rewind(checked_id(part)?),
            _ => return Err(format!("write {}", expected_form(annotation))),
        };
        Ok(request)
    }

    /// Creates the request to run the ticks from `from` until just before `to`.
    #[must_use]
    pub fn backfill(schedule: String, id: String, from: Timestamp, to: Timestamp) -> Self {
        Self::Backfill(
            schedule,
            Backfill {
                id,
                from,
                to,
                accepted_at: None,
            },
        )
    }

    /// Creates the request to run the failed or missed ticks from `from` until just before `to`.
    #[must_use]
    pub fn repair(schedule: String, id: String, from: Timestamp, to: Timestamp) -> Self {
        let accepted_at = None;
        Self::Repair(
            schedule,
            Backfill {
                id,
                from,
                to,
                accepted_at,
            },
        )
    }

    /// Returns the annotation of the request.
    #[must_use]
    pub fn annotation(&self) -> &'static str {
        match self {
            Self::Trigger(..) => TRIGGER,
            Self::Backfill(..) | Self::Repair(..) => BACKFILL,
            Self::Rerun(..) => RERUN,
            Self::Suspend(_) => SUSPEND,
            Self::Cancel(..) => CANCEL,
            Self::Dismiss(..) => DISMISS,
            Self::Rewind(_) => REWIND,
            Self::FailedJobs(request) => match request.action {
                JobAction::Retry => RETRY,
                JobAction::Remove => REMOVE,
                JobAction::Cancel => CANCEL_JOB,
            },
            Self::TestNotifications(_) => TEST_NOTIFICATIONS,
            Self::AbandonMove(..) => ABANDON_MOVE,
            Self::ConfirmMove(..) => CONFIRM_MOVE,
            Self::SkipRedisTest(_) => SKIP_REDIS_TEST,
        }
    }

    /// Returns name and id of a request that starts runs.
    #[must_use]
    pub fn run(&self) -> Option<(&str, &str)> {
        match self {
            Self::Trigger(name, id)
            | Self::Backfill(name, Backfill { id, .. })
            | Self::Repair(name, Backfill { id, .. })
            | Self::Rerun(name, id) => Some((name, id)),
            Self::Suspend(_)
            | Self::Cancel(..)
            | Self::Dismiss(..)
            | Self::Rewind(_)
            | Self::AbandonMove(..)
            | Self::ConfirmMove(..)
            | Self::SkipRedisTest(_)
            | Self::TestNotifications(_)
            | Self::FailedJobs(_) => None,
        }
    }

    /// Replaces the id of a request that starts runs.
    pub fn set_id(&mut self, new: &str) {
        if let Self::Trigger(_, id)
        | Self::Backfill(_, Backfill { id, .. })
        | Self::Repair(_, Backfill { id, .. })
        | Self::Rerun(_, id) = self
        {
            new.clone_into(id);
        }
    }

    /// Returns the name of the request's [`Receipt`], if it starts runs.
    #[must_use]
    pub fn key(&self) -> Option<String> {
        let (name, id) = self.run()?;
        Some(format!("{}={name}/{id}", self.annotation()))
    }

    /// Returns the time in an id that the command has written. Ids that people choose themselves have none.
    #[must_use]
    pub fn requested_at(&self) -> Option<Timestamp> {
        let (_, id) = self.run()?;
        let (_, time) = id.rsplit_once('.')?;
        let time = DateTime::strptime(ID_TIME, time).ok()?;
        TimeZone::UTC.to_timestamp(time).ok()
    }
}

impl fmt::Display for Request {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Trigger(name, id) | Self::Rerun(name, id) => write!(formatter, "{name}/{id}"),
            Self::Backfill(name, Backfill { id, from, to, .. }) => {
                write!(formatter, "{name}/{id}/{from}/{to}")
            }
            Self::Repair(name, Backfill { id, from, to, .. }) => {
                write!(formatter, "{name}/{id}/{from}/{to}/failed")
            }
            Self::Cancel(name, Cancel { at, by }) => {
                write!(formatter, "{name}/{at}/{}", by.as_deref().unwrap_or(""))
            }
            Self::Dismiss(name, until) => write!(formatter, "{name}/{until}"),
            Self::FailedJobs(request) => request.fmt(formatter),
            Self::TestNotifications(at) => at.fmt(formatter),
            Self::Suspend(text) | Self::Rewind(text) | Self::SkipRedisTest(text) => {
                formatter.write_str(text)
            }
            Self::AbandonMove(role, id) | Self::ConfirmMove(role, id) => {
                write!(formatter, "{role}/{id}")
            }
        }
    }
}

/// Describes the syntax of a request in this annotation, for an error message.
fn expected_form(annotation: &str) -> &'static str {
    match annotation {
        TRIGGER => "<schedule>/<id>, such as nightly-report/2026-11-23",
        RERUN => "<task>/<id>, such as migrate/2026-11-23",
        BACKFILL => {
            "<schedule>/<id>/<from>/<to>, such as \
             nightly-report/again/2026-11-01T00:00:00Z/2026-11-08T00:00:00Z"
        }
        CANCEL | DISMISS => {
            "<schedule>/<the present time>, such as nightly-report/2026-11-23T03:20:00Z"
        }
        RETRY => "<queue>/<time>[/<tenant>[/<job>]], such as shop.mail/2026-11-23T03:20:00Z",
        REMOVE => {
            "<queue>/<time>[/<tenant>[/<job>[/<person>]]], such as \
             shop.mail/2026-11-23T03:20:00Z//41"
        }
        CANCEL_JOB => {
            "<queue>/<time>/<tenant>/<job>[/<person>], such as shop.mail/2026-11-23T03:20:00Z//41"
        }
        SKIP_REDIS_TEST => "the id of the edit, as the condition Ready and cabloy plan name it",
        _ => "<role>/<id>, as the condition DataMoved names them",
    }
}

/// Returns the requests in an annotation, without duplicates.
pub fn parts<'a>(
    annotations: &'a BTreeMap<String, String>,
    annotation: &str,
) -> impl Iterator<Item = &'a str> + use<'a> {
    let mut seen = BTreeSet::new();
    let text = annotations.get(annotation).map_or("", String::as_str);
    text.split(',')
        .map(str::trim)
        .filter(move |part| !part.is_empty() && seen.insert(*part))
}

/// Returns the id for a request of the command: `<user>.<time>`.
#[must_use]
pub fn new_id(user: &str, now: Timestamp) -> String {
    let name: String = user
        .rsplit(['/', ':'])
        .next()
        .unwrap_or_default()
        .chars()
        .map(|char| match char {
            '-' | '_' => char,
            _ if char.is_ascii_alphanumeric() => char,
            _ => '-',
        })
        .take(MAX_USER)
        .collect();
    format!("{name}.{}", now.strftime(ID_TIME))
}

/// Returns an id that no request for `name` in these annotations has.
///
/// A script can make several requests in one second, and agents run each id only once. So each later request takes
/// the next free second.
#[must_use]
pub fn unused_id(
    annotations: &BTreeMap<String, String>,
    name: &str,
    user: &str,
    now: Timestamp,
) -> String {
    let time_if_same_user_and_task = |request: Request| {
        let (other, id) = request.run()?;
        let requested_at = request.requested_at()?;
        let is_same_task = TaskId::parse(other).name() == TaskId::parse(name).name();
        (is_same_task && id == new_id(user, requested_at)).then_some(requested_at)
    };
    let requests = [TRIGGER, BACKFILL, RERUN]
        .into_iter()
        .flat_map(|annotation| {
            parts(annotations, annotation).flat_map(|part| Request::parse(annotation, part))
        });

    let mut time = now;
    for taken in requests.filter_map(time_if_same_user_and_task) {
        if let Ok(next) = taken.checked_add(SignedDuration::from_secs(1)) {
            time = time.max(next);
        }
    }
    new_id(user, time)
}

/// Returns the person in an id of the command, and any other id itself.
#[must_use]
pub fn person_of(id: &str) -> &str {
    id.rsplit_once('.').map_or(id, |(user, _)| user)
}

fn time(text: &str) -> Result<Timestamp, String> {
    text.parse().map_err(|_| {
        format!(
            "{:?} is not a time: write one in RFC 3339, such as 2026-11-01T00:00:00Z",
            shortened(text)
        )
    })
}

fn checked_id(id: &str) -> Result<String, String> {
    if is_manual_id(id) {
        return Ok(id.to_owned());
    }
    Err(format!(
        "{:?} is not a valid id: write at most 63 letters, digits, '-', '.' and '_', such as \
         2026-11-23",
        shortened(id)
    ))
}

fn shortened(text: &str) -> &str {
    &text[..text.floor_char_boundary(80)]
}

/// Requested manual run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Trigger {
    /// Unique id in the schedule. The same id does not run again.
    pub id: String,
    /// Time at which the operator accepted the request. If the schedule's state was created later, it cannot show
    /// whether the request has run. Then the request does not run.
    #[serde(default, skip_serializing_if = "is_default")]
    pub accepted_at: Option<Timestamp>,
}

/// Period whose ticks run again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Backfill {
    /// Unique id in the schedule. The same id does not run again.
    pub id: String,
    /// Start of the period, inclusive.
    pub from: Timestamp,
    /// End of the period, exclusive.
    pub to: Timestamp,
    /// See [`Trigger::accepted_at`].
    #[serde(default, skip_serializing_if = "is_default")]
    pub accepted_at: Option<Timestamp>,
}

/// Request to cancel the runs of a schedule that were open at a time. Later runs continue, so it may stay in the file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Cancel {
    /// Runs that began up to this time are cancelled.
    pub at: Timestamp,
    /// Person who asks for it, as the request says.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<String>,
}

impl Cancel {
    /// Returns the message of a run that this request has cancelled.
    #[must_use]
    pub fn message(&self) -> String {
        match &self.by {
            Some(person) => format!("cancelled by {person}"),
            None => "cancelled on request".to_owned(),
        }
    }
}

/// Returns whether `id` is a valid id for a manual run.
#[must_use]
pub fn is_manual_id(id: &str) -> bool {
    (1..=63).contains(&id.len())
        && id
            .chars()
            .all(|char| char.is_ascii_alphanumeric() || "-._".contains(char))
}

/// What the operator remembers of a request for runs, outside Redis.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Receipt {
    /// See [`Request::key`].
    pub request: String,
    /// State of the request.
    pub state: RequestState,
    /// Reason why it was abandoned.
    pub message: Option<String>,
    /// UID of the resource. A restored one has another.
    pub resource: String,
    /// See [`Trigger::accepted_at`]. Absent until a leader has a state of the schedule.
    pub accepted_at: Option<Timestamp>,
    /// Number of shards of the schedule when the request was accepted.
    pub shards: Option<u32>,
    /// Shards that have finished an open request.
    pub finished_shards: BTreeSet<u32>,
    /// Revisions of a startup task when its rerun was accepted.
    pub revisions: BTreeSet<String>,
    /// Whether the agents had the request before it got a receipt.
    pub inherited: bool,
    /// Whether its annotation no longer has the request.
    pub withdrawn: bool,
}

/// State of a request. `Open`: agents have it. `Finished`: its runs have ended, with any result. `Abandoned`: it may
/// not have run, and never will.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum RequestState {
    /// Agents have the request.
    #[default]
    Open,
    /// Its runs have ended, with any result.
    Finished,
    /// It may not have run, and never will. An unknown state counts as this.
    #[serde(other)]
    Abandoned,
}

#[cfg(test)]
mod tests;
