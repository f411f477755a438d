//! Describes the start and the end of a switchover, for Events.

use std::collections::BTreeSet;

use cabloy_model::switchover::{FinishedSwitchover, SwitchedClient, Switchover};

use super::{MoveNotice, Obstacle, Register};

/// Returns the roles whose keys are copied, or `None` if there is none.
fn copied_roles(switchover: &Switchover) -> Option<String> {
    let mut roles = switchover.shown_roles();
    roles.retain(|role| {
        switchover
            .clients
            .iter()
            .any(|client| client.shown_role() == role && client.copies_changes)
    });
    (!roles.is_empty()).then(|| roles.join(", "))
}

pub(super) fn start(switchover: &Switchover) -> Option<MoveNotice> {
    let roles = copied_roles(switchover)?;
    let from = &switchover.from.server;
    let to = &switchover.to.server;
    Some(MoveNotice {
        reason: "CopyingKeys",
        note: format!(
            "role {roles}: the app uses {from} until its keys are copied to {to}: keep {from} \
             until DataMoved is True"
        ),
        is_warning: false,
    })
}

pub(super) fn end(switchover: &Switchover, finished: &FinishedSwitchover) -> Vec<MoveNotice> {
    let FinishedSwitchover {
        from, to, commit, ..
    } = finished;
    let summary = finished.summary().for_event().to_string();
    if commit.pause_ms.is_none() {
        return vec![MoveNotice {
            reason: "MoveAbandoned",
            note: summary,
            is_warning: true,
        }];
    }

    let copied = copied_roles(switchover).map(|roles| MoveNotice {
        reason: "KeysCopied",
        note: format!(
            "role {roles}: {} keys were copied from {from} to {to}",
            commit.copied
        ),
        is_warning: false,
    });
    let switched = MoveNotice {
        reason: "SwitchedOver",
        note: summary,
        is_warning: !commit.incomplete.is_empty(),
    };
    copied.into_iter().chain([switched]).collect()
}

pub(super) fn given_up(switchover: &Switchover, obstacle: &Obstacle) -> MoveNotice {
    MoveNotice {
        reason: "SwitchoverGivenUp",
        note: format!(
            "role {}: each pod uses its own server from now on, and keys on {} are copied \
             meanwhile, because {obstacle}",
            switchover.shown_roles().join(", "),
            switchover.from.server
        ),
        is_warning: true,
    }
}

pub(super) fn plain_rollout(
    register: &Register,
    clients: &[SwitchedClient],
    reason: &str,
) -> MoveNotice {
    let roles: BTreeSet<_> = clients.iter().map(SwitchedClient::shown_role).collect();
    MoveNotice {
        reason: "SwitchoverGivenUp",
        note: format!(
            "role {}: pods change to {} by a plain rollout, because {reason}; keys are copied \
             if an agent can read them",
            Vec::from_iter(roles).join(", "),
            register.to.server
        ),
        is_warning: true,
    }
}
