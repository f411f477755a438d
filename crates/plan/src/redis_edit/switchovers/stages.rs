//! Advances one switchover that the resource still wants.

use cabloy_model::{
    redis_edit::Blocks,
    switchover::{Stage, Switchover, SwitchoverState},
};

use super::{Planner, SwitchoverReports, registers};
use crate::{observed::ObservedState, pod::AgentPod};

impl Planner<'_> {
    pub(super) fn next_stage(&self, open: &Switchover, reports: &SwitchoverReports<'_>) -> Stage {
        let app = &self.validated.app.name;
        let in_the_way = pods_in_the_way(app, &self.next.state, self.observed, open).len();
        let pods = self.observed.pods.iter().filter(|pod| !pod.is_lost).count();

        // Without a pod that has the new server, as with `onRedisChange: Manual`, the app would stay on the old one.
        let has_new_pod = pods > in_the_way;
        let is_dead = reports.is_old_server_dead(open, self.observed.at);
        let is_forced = has_new_pod && (self.is_abandoned(open) || is_dead);
        let is_unverified = self
            .validated
            .redis_edit
            .unverified
            .iter()
            .any(|entry| entry.blocks == Blocks::Pods && !entry.withdrawn);
        let awaits_report = open
            .clients
            .iter()
            .any(|client| self.placements.awaits_report(&client.name));
        let may_copy = has_new_pod && in_the_way == 0 && !is_unverified && !awaits_report;

        match (&open.stage, reports.incarnation()) {
            (Stage::Forced(_) | Stage::Withdrawing(_), _) => open.stage.clone(),
            (Stage::Permitted(permit), Some(_)) if is_forced => Stage::Forced(permit.clone()),
            (Stage::Permitted(_), _) if may_copy => open.stage.clone(),
            (Stage::Permitted(permit), _) => Stage::Withdrawing(permit.clone()),
            (_, Some(incarnation)) if is_forced => Stage::Forced(incarnation.to_owned()),
            _ if !may_copy => Stage::Borrowing,
            // The last reconcile wrote the announcement to `leader.json`, before this one listed the pods. So the list
            // has each pod that started without the announcement.
            (Stage::Announced, Some(incarnation)) => Stage::Permitted(incarnation.to_owned()),
            (Stage::Borrowing | Stage::Announced, _) => Stage::Announced,
        }
    }
}

/// Returns the pods whose processes do not join the register of a switchover. The switchover waits until these pods
/// have ended.
#[must_use]
pub fn pods_in_the_way<'a>(
    app: &str,
    state: &SwitchoverState,
    observed: &'a ObservedState,
    open: &Switchover,
) -> Vec<&'a AgentPod> {
    let mut joining = observed.used_boots();
    joining.retain(|name, _| {
        observed.config_maps.boot(name).is_some_and(|boot| {
            boot.can_borrow()
                && registers(app, &boot.clients, &state.active)
                    .iter()
                    .any(|register| register.is_of(open))
        })
    });
    let joins = |pod: &AgentPod| {
        let boot = pod.boot_config_map.as_deref();
        boot.is_some_and(|boot| joining.contains_key(boot))
    };
    observed
        .pods
        .iter()
        .filter(|pod| !pod.is_lost && !joins(pod))
        .collect()
}
