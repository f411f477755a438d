//! Events of a resource, which `kubectl describe` shows.
//!
//! A changed condition is reported with its message. `status.rs` writes the messages, and `status/agents.rs` that of a
//! missing leader. No Event has text of the app: many accounts may list Events, and exporters send them to chats.

mod failures;
mod publisher;

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use cabloy_crds::resource::status::{CabloyClusterStatus, NativeSchedulesStatus};
use cabloy_model::files::agent_config::Queues;
use cabloy_model::job_request::{JobAction, JobReceipt, JobRequest};
use cabloy_model::message;
use cabloy_model::problem::{Source, Trait};
use cabloy_model::remedy::{Place, Remedy};
use cabloy_model::syntax::one_line::one_line;
use kube::runtime::events::{Event, EventType};

pub use self::failures::{FailureEvent, ReportedFailures, without_app_text};
pub use self::publisher::Publisher;
use crate::controller::apply::removal::Removed;
use cabloy_plan::{ObservedState, WorkloadNotice, WorkloadRef};

use crate::controller::status::ConditionChange;

/// Maximum length of a note in bytes. The API server rejects longer ones.
const MAX_NOTE: usize = 1_024;

/// Creates an Event whose note people see.
///
/// kube combines Events with the same reason and action into a series, which keeps the first note. So the action
/// contains a hash of the note.
#[must_use]
pub fn change_event(type_: EventType, reason: String, action: &str, note: String) -> Event {
    let mut hasher = DefaultHasher::new();
    note.hash(&mut hasher);
    Event {
        type_,
        reason,
        action: format!("{action}/{:x}", hasher.finish()),
        note: Some(note),
        secondary: None,
    }
}

/// Creates the Event about a changed condition.
#[must_use]
pub fn condition_event(change: ConditionChange) -> Event {
    let type_ = if change.is_warning {
        EventType::Warning
    } else {
        EventType::Normal
    };
    change_event(type_, change.reason, change.type_, change.message)
}

/// Creates the Event about a change of a workload that no condition shows.
#[must_use]
pub fn workload_event(
    reference: &WorkloadRef,
    notice: &WorkloadNotice,
    place: &Place,
) -> Option<Event> {
    let (reason, note) = match notice {
        WorkloadNotice::EarlierRelease(number) => {
            let undo = Remedy::Undo {
                workload: reference.in_kubectl(),
                revision: *number,
            };
            let note = message![
                "{reference}: the operator has added a revision, so a plain undo \
                 stays on this release"
            ]
            .suggesting(
                "to go back, if the earlier release can use the present database",
                undo,
            )
            .written_for(place)
            .to_string();
            return Some(change_event(
                EventType::Warning,
                "RevisionAdded".into(),
                "RollOut",
                note,
            ));
        }
        WorkloadNotice::SecretsChanged => (
            "PasswordsChanged",
            format!(
                "{reference} restarts its pods, because passwords or certificates have \
                 changed since they started"
            ),
        ),
        WorkloadNotice::SecretAddressChanged => {
            let note = format!(
                "{reference} restarts its pods, because a Secret names another Redis server. No \
                 data moves: jobs and sign-ins stay on the old server. To move them, name another \
                 Secret in the resource instead"
            );
            let reason = "PasswordsChanged".into();
            return Some(change_event(EventType::Warning, reason, "RollOut", note));
        }
        WorkloadNotice::ImageNodeOptions => (
            "NodeOptionsReplaced",
            format!(
                "{reference}: if its image sets NODE_OPTIONS, it is replaced: write its flags \
                 in workloads[].nodeOptions"
            ),
        ),
        _ => return None,
    };
    Some(Event {
        type_: EventType::Normal,
        reason: reason.to_owned(),
        note: Some(note),
        action: "RollOut".to_owned(),
        secondary: None,
    })
}

/// Creates the Event about a workload that has lost the injected fields.
#[must_use]
pub fn release_event(reference: &WorkloadRef, removed: &Removed, cause: &str) -> Option<Event> {
    match removed {
        Removed::Nothing | Removed::NotYet => None,
        Removed::Agent(advice) => Some(change_event(
            EventType::Warning,
            "SettingsKept".into(),
            "Cleanup",
            advice.clone(),
        )),
        Removed::EverythingDespiteData(servers) => {
            let note = format!(
                "{reference}: the operator has removed the Redis configuration, because {cause}. \
                 The app's own settings have led elsewhere, so unless you have corrected them, it \
                 now runs without its data on {servers}"
            );
            Some(change_event(
                EventType::Warning,
                "FieldsRemoved".into(),
                "Cleanup",
                note,
            ))
        }
        Removed::Everything => {
            let note = format!(
                "{reference}: the operator has removed the agent and the Redis configuration, \
                 because {cause}"
            );
            Some(change_event(
                EventType::Normal,
                "FieldsRemoved".into(),
                "Cleanup",
                note,
            ))
        }
    }
}

/// Returns the note of an Event if the app has restored schedules since the last status.
#[must_use]
pub fn restored_schedules_note(
    before: Option<&CabloyClusterStatus>,
    after: &CabloyClusterStatus,
) -> Option<String> {
    let after = after.native_schedules.as_ref()?;
    // Without an earlier status, report nothing: the count may include restores that an Event has already reported.
    let before = before?.native_schedules.as_ref()?;
    let last_time = |status: &NativeSchedulesStatus| {
        let last = status.last_restored.as_ref()?;
        last.at.parse::<jiff::Timestamp>().ok()
    };
    let count = if after.restored > before.restored {
        after.restored - before.restored
    } else if last_time(after) > last_time(before) {
        // The count has not grown, but the last restore is newer. So Redis has lost the count together with the
        // schedules, and has counted from zero since.
        after.restored
    } else {
        return None;
    };

    // The queue and the key of a schedule begin with the name of its tenant.
    let next = &after.last_restored.as_ref()?.next;
    Some(format!(
        "the app has added lost native schedules again, {count} times. The status names the last \
         one, whose next tick is {next}"
    ))
}

/// Returns an Event for each run that has finished since the last status, after its schedule was renamed or removed.
#[must_use]
pub fn removed_run_events(
    before: Option<&CabloyClusterStatus>,
    after: &CabloyClusterStatus,
) -> Vec<Event> {
    after
        .removed_runs
        .iter()
        .filter(|run| before.is_none_or(|before| !before.removed_runs.contains(run)))
        .filter_map(|run| {
            let tick = run.last_tick.as_ref()?;
            let name = &run.name;
            let (type_, result) = match &run.message {
                Some(_) => (EventType::Warning, "it has failed or has no result"),
                None => (EventType::Normal, "done"),
            };
            let note = format!("{name} was renamed or removed during its run of {tick}: {result}");
            let reason = "RemovedRunFinished".to_owned();
            Some(change_event(type_, reason, "RunSchedule", note))
        })
        .collect()
}

/// Returns an Event for each removal or cancellation of jobs that has finished since the last file of the agents.
#[must_use]
pub fn job_events(observed: &ObservedState) -> Vec<Event> {
    let open: Vec<_> = observed
        .agent_file
        .iter()
        .flat_map(|file| &file.queues)
        .flat_map(Queues::requests)
        .collect();
    observed
        .leader
        .iter()
        .flat_map(|leader| &leader.job_receipts)
        .filter(|receipt| open.contains(&&receipt.request))
        .filter_map(job_event)
        .collect()
}

fn job_event(receipt: &JobReceipt) -> Option<Event> {
    let JobRequest {
        action,
        jobs,
        until,
        by,
    } = &receipt.request;
    let person = by.as_deref().unwrap_or("an unnamed person");
    // The id, the tenant and the error that select jobs are text of the app.
    let selector = format!("queue {}", jobs.queue);
    let (reason, action, note) = match action {
        JobAction::Remove => {
            let skipped = match receipt.skipped {
                0 => String::new(),
                count => format!("; kept for their flows or schedules: {count}"),
            };
            let note = format!(
                "{person} has removed failed jobs: {} ({selector}, failed until {until}){skipped}",
                receipt.count,
            );
            ("JobsRemoved", "RemoveJobs", note)
        }
        JobAction::Cancel if receipt.count > 0 => {
            let note = format!("{person} has cancelled a job that stalls ({selector})");
            ("JobCancelled", "CancelJob", note)
        }
        JobAction::Cancel | JobAction::Retry => return None,
    };
    Some(change_event(
        EventType::Normal,
        reason.into(),
        action,
        one_line(&note),
    ))
}

/// Returns an Event for each new incident. These are the urgent problems of the operator, which no condition shows.
#[must_use]
pub fn incident_events(
    before: Option<&CabloyClusterStatus>,
    after: &CabloyClusterStatus,
) -> Vec<Event> {
    let mut events = Vec::new();
    for finding in &after.problems {
        let kind = finding.kind();
        let is_incident = kind.source() == Source::Operator && kind.has(Trait::Urgent);
        let mut reported = before.iter().flat_map(|before| &before.problems);
        if is_incident && !reported.any(|known| known.message == finding.message) {
            let note = finding.message.for_event().to_string();
            events.push(change_event(
                EventType::Warning,
                kind.to_string(),
                "RollOut",
                note,
            ));
        }
    }
    events
}

/// Returns reason and note of an Event if a move has started, changed its target or finished.
#[must_use]
pub fn redlock_move_change(
    before: Option<&CabloyClusterStatus>,
    after: &CabloyClusterStatus,
) -> Option<(&'static str, String)> {
    // A move that waits for the test of its edit has not started: the role does not have its masters yet.
    let started_move = |status: &CabloyClusterStatus| {
        let role = status
            .roles
            .iter()
            .find(|role| role.name == cabloy_model::names::REDLOCK_ROLE);
        let is_applied = |master| role.is_some_and(|role| role.endpoints.contains(master));
        let is_being_tested = status.redis_edit == Some(cabloy_model::redis_edit::EditStep::Test);
        status
            .redlock_move
            .as_ref()
            .filter(|open| !is_being_tested || open.to.iter().all(is_applied))
            .cloned()
    };
    match (before.and_then(started_move).as_ref(), started_move(after)) {
        (was, Some(now)) if was.is_none_or(|was| was.to != now.to) => {
            let from = now.from.join(", ");
            let to = now.to.join(", ");
            Some((
                "MovingRedlock",
                format!("the election moves from {from} to {to}"),
            ))
        }
        (Some(was), None) => Some((
            "RedlockMoved",
            format!("the election has moved to {}", was.to.join(", ")),
        )),
        (None, None) | (_, Some(_)) => None,
    }
}

/// Shortens a note to the maximum length.
fn truncate_note(mut note: String) -> String {
    if note.len() > MAX_NOTE {
        let end = note.floor_char_boundary(MAX_NOTE - '…'.len_utf8());
        note.truncate(end);
        note.push('…');
    }
    note
}
