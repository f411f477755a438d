//! Reports moves of data to other Redis servers.

use cabloy_crds::{
    object_names::ABANDON_MOVE,
    problem::ProblemKind,
    resource::{RedlockMoveStatus, RoleMoveStatus},
    role_move::{MovedData, RoleMove, RoleMoveProgress},
};
use cabloy_plan::{ObservedState, ValidatedCluster, progress};

use super::{Finding, finding};

/// Error of a move that only an agent of release 0.1.0-alpha.2 calls done.
const UNVERIFIED: &str = "the move is not verified, because the agents are of an earlier release, which leaves failed \
    and repeatable jobs behind: update the agents";

/// Returns the open moves and their findings.
pub(super) fn role_moves(
    validated: &ValidatedCluster,
    moves: &[RoleMove],
    found: &ObservedState,
) -> (Vec<RoleMoveStatus>, Vec<Finding>) {
    let report = |role_move| report(validated, role_move, progress(found, role_move));
    // Only a typing error was corrected, unless an agent has found jobs there.
    let has_jobs = |it| progress(found, it).is_some_and(|it| it.left > 0);
    let moves = moves.iter().filter(|it| !it.unused || has_jobs(*it));
    moves.map(report).unzip()
}

/// Returns the finding about the election. It keeps people from switching off the former masters.
pub(super) fn of_redlock(redlock_move: &RedlockMoveStatus) -> Finding {
    let RedlockMoveStatus { from, to, message } = redlock_move;
    let from = from.join(", ");
    let message = format!(
        "role redlock: the election moves from {from} to {}: {message}",
        to.join(", ")
    );
    finding(ProblemKind::MovingData, message)
}

fn report(
    validated: &ValidatedCluster,
    role_move: &RoleMove,
    progress: Option<&RoleMoveProgress>,
) -> (RoleMoveStatus, Finding) {
    let RoleMove {
        id,
        role,
        data,
        from,
        to,
        rolling,
        unused: _,
    } = role_move;
    let details = progress
        .and_then(|it| it.details.clone())
        .unwrap_or_default();
    let error = progress.and_then(|it| {
        let is_unverified = !rolling && it.done && !it.is_verified(data);
        is_unverified.then_some(UNVERIFIED).or(it.error.as_deref())
    });
    let data = match data {
        MovedData::Jobs { .. } => "jobs",
        MovedData::Keys { .. } => "keys",
        MovedData::Messages { .. } => "messages",
    };
    let (from, to) = (from.server(), to.server());
    let (kind, message) = if validated.agent.is_none() {
        let message = "pods have no agent that could move them; copy them yourself, or set agent.enabled to true before you \
                       edit the server";
        (ProblemKind::DataNotMoved, message.to_owned())
    } else if let Some(error) = error {
        let cluster = &validated.identity.name;
        let message = format!(
            "{error}; or, to leave them on {from}, abandon the move: kubectl annotate cabloycluster {cluster} --overwrite \
             {ABANDON_MOVE}={role}/{id}"
        );
        (ProblemKind::DataNotMoved, message)
    } else {
        let mut message = match (rolling, progress, &details.awaited) {
            (true, ..) => "pods still use the old server".to_owned(),
            (false, _, Some(work)) => format!("waits for {work}"),
            (false, Some(_), None) => "in progress".to_owned(),
            (false, None, None) => "waits for a leader".to_owned(),
        };
        if let Some(warning) = &details.warning {
            message = format!("{message}; {warning}");
        }
        (ProblemKind::MovingData, message)
    };
    let count = |number: u64| i64::try_from(number).unwrap_or(i64::MAX);
    let counts = progress.map_or_else(String::new, |it| {
        format!(" ({} moved, {} left)", it.moved, it.left)
    });
    let summary = match kind {
        ProblemKind::DataNotMoved => format!("role {role}: {data} on {from} do not move to {to}"),
        _ => format!("role {role}: {data} move from {from} to {to}"),
    };
    let finding = finding(kind, format!("{summary}{counts}: {message}"));
    let status = RoleMoveStatus {
        role: role.clone(),
        data: data.to_owned(),
        from,
        to,
        moved: progress.map(|it| count(it.moved)),
        left: progress.map(|it| count(it.left)),
        seconds_left: details.seconds_left.map(count),
        message,
    };
    (status, finding)
}
