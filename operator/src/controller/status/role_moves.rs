//! Reports moves of data to other Redis servers.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use cabloy_crds::resource::{
    redis::DataMove,
    status::{RedlockMoveStatus, RoleMoveStatus},
};
use cabloy_model::{
    condition::{ConditionStatus, ConditionType},
    enums::Framework,
    message,
    message::Message,
    names::QUEUE_ROLE,
    object_names::{ABANDON_MOVE, CONFIRM_MOVE, role_config_map},
    problem::ProblemKind,
    remedy::Remedy,
    role_move::{
        Doubt, FormerServer, MoveDetails, MoveEnd, MovedData, Ownership, RoleMove,
        describe_overtaken,
    },
    switchover::FinishedSwitchover,
};
use cabloy_plan::{
    AgentPod, ObservedState, PollResult, RoleMoves, ValidatedCluster, pods_on_old_server, progress,
};

use super::conditions::{Draft, draft};
use super::{agents::lost_pod_advice, stuck_rollout::stuck_pod};
use cabloy_diagnosis::finding::Finding;

/// Returns the open moves and their findings.
pub(super) fn role_moves(
    validated: &ValidatedCluster,
    moves: &[RoleMove],
    observed: &ObservedState,
) -> (Vec<RoleMoveStatus>, Vec<Finding>) {
    let report = |role_move| report(validated, role_move, moves, observed);
    // A move from an unused server only corrects a typing error. It stays hidden, unless an agent finds jobs there.
    let has_jobs =
        |role_move| progress(observed, role_move).is_some_and(|progress| progress.left > 0);
    moves
        .iter()
        .filter(|role_move| !role_move.unused || has_jobs(*role_move))
        .map(report)
        .unzip()
}

/// Returns the finding about the election. It keeps people from switching off the former masters.
pub(super) fn redlock_finding(redlock_move: &RedlockMoveStatus) -> Finding {
    let RedlockMoveStatus { from, to, message } = redlock_move;
    let from = from.join(", ");
    let message = message![
        "role redlock: the election moves from {from} to ",
        to.join(", "),
        ": ",
        message
    ];
    Finding::new(ProblemKind::MovingData, message)
}

fn report(
    validated: &ValidatedCluster,
    role_move: &RoleMove,
    all: &[RoleMove],
    observed: &ObservedState,
) -> (RoleMoveStatus, Finding) {
    let progress = progress(observed, role_move);
    let RoleMove {
        id,
        role,
        data,
        from,
        to,
        rolling,
        unused: _,
        is_optional,
        emptied: _,
        other_prefixes: _,
        ownership: _,
        is_followed: _,
    } = role_move;
    let details = progress
        .and_then(|progress| progress.details.clone())
        .unwrap_or_default();
    // An optional move ends by itself if its old server is lost, so nobody has to act.
    let ends_by_itself = *is_optional && details.old_server_lost_at.is_some();
    let error = progress
        .filter(|_| !ends_by_itself)
        .and_then(|progress| progress.error.as_deref());
    let data = match data {
        MovedData::Jobs { .. } => "jobs",
        MovedData::Keys { .. } => "keys",
        MovedData::Messages { .. } => "messages",
    };
    let from = from.server();
    let to = to.server();
    let pods = pods_on_old_server(validated, observed, role_move);
    let (kind, message) = if validated.agent.is_none() {
        let message = "pods have no agent that could move them; copy them yourself, or set \
                       agent.enabled to true before you edit the server";
        (ProblemKind::DataNotMoved, message.into())
    } else if let Some(error) = error {
        let mut message = explain(error, &details, validated, role_move, observed);
        // In a chain of edits from A to B to C, the copy from A may fail because B is too small, which may be why the
        // user has left B. So offer to skip B.
        if let Some(next) = all
            .iter()
            .find(|next| next.role == *role && next.from.server() == to)
        {
            let purpose = format!(
                "or, to copy them straight to {}, abandon the move from {to}",
                next.to.server()
            );
            message = message.suggesting(purpose, request(ABANDON_MOVE, role, next.id));
        }
        (ProblemKind::DataNotMoved, message)
    } else if let Some(message) = stuck_pod(&pods, *id, observed) {
        (ProblemKind::DataNotMoved, message)
    } else {
        let earlier = all
            .iter()
            .find(|other| other.role == *role && other.to.server() == from);
        let mut message = match (rolling, progress, &details.awaited) {
            _ if details.is_first_pass && progress.is_some_and(|progress| !progress.done) => {
                "new pods become ready when all keys have a copy".into()
            }
            (true, ..) if let Some(earlier) = earlier.filter(|_| pods.is_empty()) => {
                message!["waits for the copy from ", earlier.from.server()]
            }
            (true, ..) => waiting_for(pods, observed),
            (false, _, Some(work)) => message!["waits for ", Message::quote(work)],
            (false, Some(progress), None) if !progress.done => "in progress".into(),
            (false, Some(_), None) => "waits for a leader in a ready pod".into(),
            (false, None, None) => "waits for a leader".into(),
        };
        if let Some(warning) = &details.warning {
            message = message![message, "; {warning}"];
        }
        (ProblemKind::MovingData, message)
    };
    // If only keys that belong to no job are left, the agent's `left` counts those keys. The status must not show them
    // as jobs.
    let has_only_other_keys = error.is_some() && details.doubt == Some(Doubt::OtherKeys);
    let left = progress.map(|progress| {
        if has_only_other_keys {
            0
        } else {
            progress.left
        }
    });
    let counts = progress
        .zip(left)
        .map_or_default(|(progress, left)| describe_counts(&role_move.data, progress.moved, left));
    let role = role_move.canonical_role();
    let summary = match kind {
        _ if has_only_other_keys => format!("role {role}: all jobs have moved from {from} to {to}"),
        ProblemKind::DataNotMoved => format!("role {role}: {data} on {from} do not move to {to}"),
        _ => format!("role {role}: {data} move from {from} to {to}"),
    };
    let finding = Finding::new(kind, message!["{summary}{counts}: ", &message]);
    let status = RoleMoveStatus {
        role: role.to_owned(),
        data: data.to_owned(),
        from,
        to,
        moved: progress.map(|progress| count(progress.moved)),
        left: left.map(count),
        seconds_left: details.seconds_left.map(count),
        message: message.written_for(&validated.identity.place()).to_string(),
    };
    (status, finding)
}

fn describe_counts(data: &MovedData, moved: u64, left: u64) -> String {
    // Nothing counts the keys that a copy has yet to reach, so "0 left" would be a guess.
    if left > 0 || matches!(data, MovedData::Jobs { .. }) {
        format!(" ({moved} moved, {left} left)")
    } else {
        format!(" ({moved} moved)")
    }
}

/// Returns the cause of a waiting move, with the ways out that are safe for this cause.
fn explain(
    error: &str,
    details: &MoveDetails,
    validated: &ValidatedCluster,
    role_move: &RoleMove,
    observed: &ObservedState,
) -> Message {
    let from = role_move.from.server();
    let confirm = |message: Message, condition: &str| {
        let remedy = request(CONFIRM_MOVE, &role_move.role, role_move.id);
        message.suggesting(format!("{condition}, confirm the move"), remedy)
    };
    let follow_or_revert = if validated.app.framework == Framework::Generic {
        let role = match role_move.data {
            MovedData::Keys { .. } => &role_move.role,
            MovedData::Jobs { .. } | MovedData::Messages { .. } => QUEUE_ROLE,
        };
        let config_map = role_config_map(&validated.identity.name, role);
        format!("let each workload read its server from ConfigMap {config_map}, or revert the edit")
    } else {
        "list each of its Deployments in workloads, or revert the edit".to_owned()
    };
    // Do not advise a confirmation during the rollout of a generic app. Its workers may stay on the old server, and
    // agents search for workers only after the rollout.
    let may_keep_workers = role_move.rolling
        && validated.app.framework == Framework::Generic
        && matches!(role_move.data, MovedData::Jobs { .. });

    // The agent's error may name keys and jobs of the app.
    let error = Message::quote(error);
    let message = match &details.doubt {
        None => error,
        Some(Doubt::ActiveWorkers { addresses }) => {
            let pods = pods_at(addresses, observed);
            if !pods.is_empty() {
                let pods = some_names(&pods);
                return message![
                    "the app still takes jobs on {from} in pod {pods}, and would not see moved \
                     ones: {follow_or_revert}"
                ];
            }
            // Behind a proxy or NAT, the server sees other addresses than those of the pods.
            message![
                error,
                "; if the workers are this app's, {follow_or_revert}; otherwise stop them"
            ]
        }
        Some(Doubt::UndeclaredPrefix) => error.then("; if they are this app's, write that field"),
        Some(Doubt::OtherKeys) if role_move.ownership == Ownership::Confirmed => message![
            error,
            "; the new server has them with other contents, so merge them yourself if you need \
             them, and delete them on {from}"
        ],
        Some(Doubt::OtherKeys) => confirm(error, "to move those that the new server lacks"),
        _ if may_keep_workers => error.then("; wait for the end of the rollout"),
        Some(Doubt::NotFollowed) => confirm(
            message![error, "; {follow_or_revert}"],
            "if the app has the new server in another way",
        ),
        Some(Doubt::UnusedServer) => confirm(error, "if they are this app's"),
        Some(Doubt::SharedOldServer) => confirm(
            error.then("; a move would take its data too"),
            "only if all of it is this app's",
        ),
        Some(Doubt::SharedNewServer) => confirm(
            error.then("; name another server or database"),
            "only if this app shall use the data there",
        ),
        Some(Doubt::Unknown) => confirm(
            error,
            &format!("if they are this app's, and none of its workers still uses {from}"),
        ),
    };
    message.suggesting(
        format!("or, to leave them on {from}, abandon the move"),
        request(ABANDON_MOVE, &role_move.role, role_move.id),
    )
}

fn pods_at<'a>(addresses: &BTreeSet<IpAddr>, observed: &'a ObservedState) -> Vec<&'a AgentPod> {
    observed
        .pods
        .iter()
        .filter(|pod| pod.ip.is_some_and(|ip| addresses.contains(&ip)))
        .collect()
}

/// Returns the names of the first three pods.
fn some_names(pods: &[&AgentPod]) -> String {
    let names: Vec<_> = pods.iter().take(3).map(|pod| pod.name.as_str()).collect();
    let others = if pods.len() > names.len() {
        " and others"
    } else {
        ""
    };
    names.join(", ") + others
}

/// Returns the annotation with which a person abandons or confirms a move.
pub(super) fn request(key: &str, role: &str, id: u64) -> Remedy {
    Remedy::Annotate {
        key: key.to_owned(),
        value: format!("{role}/{id}"),
    }
}

/// Converts a number for the status, whose integers are signed.
pub(super) fn count(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

/// Names the pods for whose end a move waits, and what to do if one seems lost.
pub(super) fn waiting_for(mut pods: Vec<&AgentPod>, observed: &ObservedState) -> Message {
    let seems_lost = |pod: &AgentPod| {
        let is_unreachable = matches!(observed.reports.get(&pod.uid), Some(PollResult::Failed(_)));
        pod.is_overdue || (pod.terminating && is_unreachable)
    };
    pods.sort_by_key(|pod| !seems_lost(pod));
    let mut parts = vec![Message::from("pods still use the old server")];
    if let Some(first) = pods.first() {
        parts.push(some_names(&pods).into());
        if seems_lost(first) {
            parts.push(lost_pod_advice(first));
        }
    }
    Message::join(parts, ": ")
}

/// Adds to a True `DataMoved` how each move and switchover has ended, and whether data has stayed behind.
///
/// While an edit is being tested, the condition becomes Unknown instead, because the app still needs the old servers.
pub(super) fn add_evidence(drafts: &mut [Draft], validated: &ValidatedCluster, moves: &RoleMoves) {
    let type_ = ConditionType::DataMoved.as_str();
    let Some(condition) = drafts
        .iter_mut()
        .find(|draft| draft.type_ == type_ && draft.status == ConditionStatus::True)
    else {
        return;
    };
    let mut roles = BTreeMap::<_, Vec<_>>::new();
    let (with_findings, others): (Vec<_>, Vec<_>) = moves
        .former
        .iter()
        .partition(|server| server.has_findings());
    let others = others.into_iter().chain(
        with_findings
            .iter()
            .copied()
            .filter(|server| server.end != MoveEnd::Verified),
    );
    for server in others {
        let is_asked_for = asks_for_no_move(validated, &server.role);
        let is_asked_for = server.end == MoveEnd::NotWanted && is_asked_for;
        // Role `queue` of a generic app allows no `move: Copy`, and so has a reason of its own.
        let is_queue = server.end == MoveEnd::NotWanted
            && server.role == QUEUE_ROLE
            && validated.app.framework == Framework::Generic
            && !is_asked_for;
        // If a switchover has taken the keys of a role, such as `default` in a Vona app, this is about its jobs.
        let has_switched = moves
            .switchovers
            .state
            .finished
            .iter()
            .any(|finished| finished.to == server.to && finished.roles.contains(&server.role));
        roles
            .entry((server.end, is_asked_for, is_queue, &server.from))
            .or_default()
            .push(if has_switched {
                QUEUE_ROLE
            } else {
                &server.role
            });
    }
    let parts = roles.iter().map(|((end, is_asked_for, is_queue, from), roles)| {
        let reason = match end {
            MoveEnd::Verified => {
                format!("an agent searched {from}, and found nothing left to move")
            }
            MoveEnd::Abandoned => format!("data stays on {from}, because the move was abandoned"),
            MoveEnd::NotWanted if *is_asked_for => {
                format!("data stays on {from}, because the resource asks for no move")
            }
            MoveEnd::NotWanted if validated.agent.is_none() => {
                format!("data stays on {from}, because pods have no agent")
            }
            MoveEnd::NotWanted if *is_queue => format!(
                "its keys, if any, stay on {from}, because the resource has no queues.prefix"
            ),
            MoveEnd::NotWanted if validated.app.framework == Framework::Generic => format!(
                "its keys, if any, stay on {from}, because it has neither keyPrefix nor move: Copy"
            ),
            MoveEnd::NotWanted => format!(
                "data stays on {from}, because agents copy only keys with a known prefix, and no \
                 counters of limiters"
            ),
            MoveEnd::NeverUsed => {
                format!("nothing was taken from {from}, because no pod has worked with it")
            }
        };
        format!("role {}: {reason}", roles.join(", "))
    });
    let finished = moves.switchovers.state.finished.iter();
    let given_up = moves.switchovers.state.given_up.iter();
    let parts: Vec<_> = finished
        .map(|finished| finished.summary().to_string())
        .chain(given_up.map(|given_up| given_up.summary.clone()))
        .chain(with_findings.iter().copied().map(describe_findings))
        .chain(parts)
        .collect();
    if validated.redis_edit.is_held() {
        *condition = draft(
            type_,
            ConditionStatus::Unknown,
            "EditWaits",
            "an edit of Redis has not passed its test: keep the old servers",
        );
    } else if !parts.is_empty() {
        // The condition stays True, because nothing will move any more, and scripts wait for that.
        let reason = if has_left_data(validated, moves) {
            "DataLeftBehind"
        } else {
            &condition.reason
        };
        *condition = draft(type_, ConditionStatus::True, reason, parts.join("; "));
    }
}

fn describe_findings(server: &FormerServer) -> String {
    let FormerServer { role, from, .. } = server;
    let mut parts = Vec::new();
    if !server.other_queues.is_empty() {
        let queues: Vec<_> = server.other_queues.iter().map(String::as_str).collect();
        parts.push(format!(
            "open jobs stay on {from}, because queues.prefix does not name their queues, such as \
             {}: if they are this app's, let a worker finish them there",
            queues.join(", ")
        ));
    }
    if server.overtaken > 0 {
        parts.push(describe_overtaken(server.overtaken, from));
    }
    format!("role {role}: {}", parts.join("; "))
}

/// Returns whether an old server may have data that the new one never got.
fn has_left_data(validated: &ValidatedCluster, moves: &RoleMoves) -> bool {
    let is_partial = |finished: &FinishedSwitchover| {
        let is_forced = finished.commit.pause_ms.is_none();
        is_forced
            || !finished.commit.incomplete.is_empty()
            || finished
                .roles
                .iter()
                .any(|role| asks_for_no_move(validated, role))
    };
    let keeps_data = |server: &FormerServer| match server.end {
        MoveEnd::Abandoned | MoveEnd::NotWanted => true,
        MoveEnd::Verified | MoveEnd::NeverUsed => server.has_findings(),
    };
    let switchovers = &moves.switchovers.state;
    switchovers.finished.iter().any(is_partial)
        || !switchovers.given_up.is_empty()
        || moves.former.iter().any(keeps_data)
}

fn asks_for_no_move(validated: &ValidatedCluster, role: &str) -> bool {
    let written = validated.spec.redis.roles.get(role);
    written.is_some_and(|role| role.data_move == Some(DataMove::None))
}
