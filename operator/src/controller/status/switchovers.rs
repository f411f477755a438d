//! Reports switchovers: what an open one waits for, and the pause of a finished one.

use cabloy_crds::resource::status::{CabloyClusterStatus, RoleMoveStatus, SwitchoverStatus};
use cabloy_model::{
    message,
    message::Message,
    names::BROADCAST_ROLE,
    object_names::{ABANDON_MOVE, CONFIRM_MOVE},
    problem::ProblemKind,
    switchover::{
        DEAD_AFTER, Delay, FinishedSwitchover, Outage, OutageCause, Stage, Switchover,
        SwitchoverState,
    },
};
use cabloy_plan::{AgentPod, ObservedState, SwitchoverReports, ValidatedCluster, pods_in_the_way};

use super::role_moves::{count, request, waiting_for};
use super::stuck_rollout::stuck_pod;
use cabloy_diagnosis::finding::Finding;

/// Time for which a server may restart or fail over before that is a problem.
const SHORT_OUTAGE_SECS: u64 = 10;

/// Adds the switchovers to `status`, and returns a finding for each open one.
pub(super) fn update(
    status: &mut CabloyClusterStatus,
    validated: &ValidatedCluster,
    state: &SwitchoverState,
    observed: &ObservedState,
) -> Vec<Finding> {
    status.switchovers = state.finished.iter().map(finished).collect();

    let mut findings = Vec::new();
    for open in &state.open {
        let reports = SwitchoverReports::of(observed, open);
        let pods = pods_in_the_way(&validated.app.name, state, observed, open);
        let problem = problem(open, &reports).or_else(|| stuck_pod(&pods, open.id, observed));
        let (kind, message) = match problem {
            Some(problem) => (ProblemKind::DataNotMoved, problem),
            None => (
                ProblemKind::MovingData,
                step(open, pods, &reports, observed),
            ),
        };
        let roles = open.shown_roles();
        let from = &open.from.server;
        let to = &open.to.server;
        let summary = format!(
            "role {}: the app switches from {from} to {to}",
            roles.join(", ")
        );
        findings.push(Finding::new(kind, message!["{summary}: ", &message]));
        let message = message.written_for(&validated.identity.place()).to_string();

        status.moves.extend(roles.into_iter().map(|role| {
            let data = if role == BROADCAST_ROLE {
                "messages"
            } else {
                "keys"
            };
            RoleMoveStatus {
                role,
                data: data.to_owned(),
                from: from.clone(),
                to: to.clone(),
                moved: reports.copied().map(count),
                left: None,
                seconds_left: None,
                message: message.clone(),
            }
        }));
    }
    findings
}

fn finished(finished: &FinishedSwitchover) -> SwitchoverStatus {
    SwitchoverStatus {
        roles: finished.shown_roles().to_vec(),
        from: finished.from.clone(),
        to: finished.to.clone(),
        time: format!("{:.0}", finished.at),
        copied: count(finished.commit.copied),
        pause_milliseconds: finished.commit.pause_ms.map(count),
    }
}

/// Returns what a person has to repair, and how to continue without that.
fn problem(open: &Switchover, reports: &SwitchoverReports<'_>) -> Option<Message> {
    let from = &open.from.server;
    let role = open.roles().into_iter().next()?;
    let abandon = request(ABANDON_MOVE, &role, open.id);

    let dead_after = DEAD_AFTER.as_secs();
    let is_long = |outage: &Outage| outage.seconds >= SHORT_OUTAGE_SECS;
    // Old pods lack a new Secret until the rollout has replaced them.
    if let Some(Outage { cause, error, .. }) = reports.new_server_outage().filter(is_long)
        && cause != OutageCause::MissingSecret
    {
        return Some(if matches!(open.stage, Stage::Withdrawing(_)) {
            message![
                "{error}; it is unknown whether the app has switched, so the next edit waits for \
                 up to {dead_after} s"
            ]
            .suggesting(format!("to go on with the keys on {from} now"), abandon)
        } else {
            message!["{error}; new pods wait for it: bring it back, or revert the edit"]
        });
    }

    if let Some(Outage { error, .. }) = reports.old_server_outage().filter(is_long) {
        let message =
            message!["{error}; if that lasts {dead_after} s, new pods go on without its keys"];
        return Some(message.suggesting("to let them do so now", abandon));
    }
    if let Some(outage) = reports.longest_old_server_outage()
        && is_long(outage)
    {
        let message = message!["some pods cannot use {from}: ", &outage.error];
        return Some(message.suggesting("repair that, or switch without its keys", abandon));
    }

    // The cause may name keys of the app.
    let waits =
        |cause: &str| message![Message::quote(cause), "; the app works on {from} meanwhile"];
    let without_keys = "to switch without its keys";
    match reports.delay()? {
        Delay::Retrying(_) => None,
        // The user has confirmed that keys may be skipped, so the next attempt removes this delay.
        Delay::Stuck(_) if reports.can_skip_keys() && open.skips_keys => None,
        Delay::Stuck(cause) if reports.can_skip_keys() => Some(waits(cause).suggesting(
            "remove the cause, or switch with all that can be copied",
            request(CONFIRM_MOVE, &role, open.skip_id.unwrap_or(open.id)),
        )),
        Delay::Stuck(cause) | Delay::Unknown { message: cause } => {
            Some(waits(cause).suggesting(without_keys, abandon))
        }
        Delay::OwnershipUnclear(cause) => Some(
            waits(cause)
                .suggesting(
                    "if the keys on both servers are this app's, confirm the move",
                    request(CONFIRM_MOVE, &role, open.id),
                )
                .suggesting(without_keys, abandon),
        ),
    }
}

/// Returns what a switchover without a problem is doing. It waits for the end of `pods`.
fn step(
    open: &Switchover,
    pods: Vec<&AgentPod>,
    reports: &SwitchoverReports<'_>,
    observed: &ObservedState,
) -> Message {
    match &open.stage {
        Stage::Borrowing => {
            if pods.is_empty() {
                "waits for a pod that has connected to the new server".into()
            } else {
                waiting_for(pods, observed)
            }
        }
        Stage::Announced => "waits for an agent".into(),
        Stage::Permitted(_) => {
            let copied = reports.copied().unwrap_or_default();
            match reports.delay() {
                Some(Delay::Retrying(cause)) => {
                    message!["{copied} keys are copied so far"].quoting(cause)
                }
                _ => message!["{copied} keys are copied so far"],
            }
        }
        Stage::Forced(_) => "an agent switches without a copy".into(),
        Stage::Withdrawing(_) => "agents stop this switchover, unless it has happened".into(),
    }
}
