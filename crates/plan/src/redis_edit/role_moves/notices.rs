//! Describes the start and the end of a move, for Events.

use cabloy_model::role_move::{
    MoveDetails, MovedData, Ownership, RoleMove, RoleMoveProgress, describe_overtaken,
};

use crate::redis_edit::move_notice::MoveNotice;

/// Returns the notice about a new move. A move of messages needs none, because the rollout has its own Events.
pub(super) fn start_notice(role_move: &RoleMove) -> Option<MoveNotice> {
    let RoleMove { from, to, .. } = role_move;
    let role = role_move.canonical_role();
    let from = from.server();
    let to = to.server();
    let (reason, note) = match role_move.data {
        _ if role_move.unused || only_empties_caches(role_move) => return None,
        MovedData::Jobs { .. } => (
            "MovingJobs",
            format!(
                "role {role}: jobs that wait on {from} will move to {to} when no pod uses \
                 {from} any more: keep it until the Event JobsMoved"
            ),
        ),
        MovedData::Keys { .. } => (
            "CopyingKeys",
            format!(
                "role {role}: keys are copied from {from} to {to}: keep {from} until the \
                 Event KeysCopied"
            ),
        ),
        MovedData::Messages { .. } => return None,
    };
    Some(MoveNotice {
        reason,
        note,
        is_warning: false,
    })
}

pub(in crate::redis_edit) fn end_notice(
    role_move: &RoleMove,
    progress: Option<&RoleMoveProgress>,
    is_needed: bool,
) -> Option<MoveNotice> {
    let RoleMove { from, to, .. } = role_move;
    let role = role_move.canonical_role();
    let (reason, data, verb) = match role_move.data {
        _ if role_move.unused || only_empties_caches(role_move) => return None,
        MovedData::Jobs { .. } => ("JobsMoved", "jobs", "moved"),
        MovedData::Keys { .. } => ("KeysCopied", "keys", "were copied"),
        MovedData::Messages { .. } => return None,
    };
    let from = from.server();
    let to = to.server();
    let Some(progress) = progress.filter(|progress| progress.is_verified(&role_move.data)) else {
        // The number is unknown if the server is unreachable.
        let left = match progress {
            Some(progress) if progress.left > 0 => format!("{} ", progress.left),
            _ => String::new(),
        };
        return Some(MoveNotice {
            reason: "MoveAbandoned",
            note: format!("role {role}: {left}{data} stay on {from}"),
            is_warning: true,
        });
    };
    let mut note = format!(
        "role {role}: {} {data} {verb} from {from} to {to}",
        progress.moved
    );
    let details = progress.details.clone().unwrap_or_default();
    if role_move.ownership == Ownership::Guessed {
        note += "; without queues.prefix, jobs of other libraries than BullMQ stay";
    } else if matches!(role_move.data, MovedData::Jobs { .. }) {
        note += &other_jobs(&details);
    }
    let overtaken = (details.overtaken > 0).then(|| describe_overtaken(details.overtaken, &from));
    let warning = overtaken.or(details.warning).or_else(|| {
        let queues = Vec::from_iter(details.other_queues).join(", ");
        (!queues.is_empty()).then(|| format!("open jobs of other queues stay, such as {queues}"))
    });
    if let Some(warning) = &warning {
        note = format!("{note}; {warning}");
    } else if !is_needed {
        note += "; the app does not need the old server any more";
    }
    Some(MoveNotice {
        reason,
        note,
        is_warning: warning.is_some(),
    })
}

/// Returns the part of an Event that counts the jobs that stayed, were dropped, or got a new ID.
fn other_jobs(details: &MoveDetails) -> String {
    let stay = details.completed + details.native_schedules;
    let parts = [
        (details.completed, "jobs stay, because they are completed"),
        (
            details.native_schedules,
            "native schedules stay, because the app adds them itself",
        ),
        (
            details.duplicates,
            "jobs were dropped, because the new server had them",
        ),
        (
            details.renamed,
            "jobs got a new ID, because theirs was taken",
        ),
    ]
    .into_iter()
    .filter(|(count, _)| *count > 0)
    .map(|(count, text)| format!("; {count} {text}"));
    let none = (stay == 0).then(|| "; none stays".to_owned());
    none.into_iter().chain(parts).collect()
}

fn only_empties_caches(role_move: &RoleMove) -> bool {
    matches!(&role_move.data, MovedData::Keys { patterns } if patterns.is_empty())
}
