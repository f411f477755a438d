//! Lets commands wait for a slot in the memory of a container, as calls wait for capacity. A waiting tick has no claim,
//! so it uses up neither its timeout nor an attempt, and the next leader runs it.

use std::collections::BTreeSet;
use std::sync::Arc;

use jiff::Timestamp;

use super::Core;
use super::concurrency_limit::CallKind;
use crate::command_slots::has_free;

impl Core {
    pub(super) fn is_command(&self, name: &str) -> bool {
        self.schedules
            .get(name)
            .is_some_and(|active| active.schedule().target.is_command())
    }

    /// Returns whether the leader's own container has room for another command.
    pub(super) fn has_command_slot(&self) -> bool {
        let slots = self.config.capabilities.command_slots;
        has_free(slots, self.concurrency.commands.occupied())
    }

    /// Takes the capacity for an attempt that the leader makes itself.
    pub(super) fn occupy(&mut self, name: &str, kind: CallKind, nonce: String, now: Timestamp) {
        if self.is_command(name) {
            self.concurrency.commands.occupy(nonce.clone(), now);
        }
        self.concurrency.lane(kind).occupy(nonce, now);
    }

    /// Gives free slots to the commands that have waited longest.
    pub(super) fn step_waiting_commands(&mut self, now: Timestamp) {
        while self.has_command_slot() {
            let Some(name) = self.concurrency.commands.waiting().next().map(Arc::clone) else {
                return;
            };
            self.concurrency.commands.remove(&name);
            self.step_schedule(&name, now);
        }
    }

    /// Returns the schedules whose commands run, each with its pod, in the order of their names.
    pub(super) fn running_commands(&self) -> BTreeSet<(&str, &str)> {
        self.schedules
            .iter()
            .filter(|(_, active)| active.schedule().target.is_command())
            .flat_map(|(name, active)| active.runs().map(move |(_, run)| (&**name, run)))
            .filter(|(_, run)| run.live_attempt().is_some())
            .filter_map(|(name, run)| Some((name, run.origin()?.1)))
            .collect()
    }

    /// Returns those of the `running` commands whose end would make room for the command `name`.
    pub(super) fn awaited_commands<'a>(
        &self,
        name: &str,
        running: &BTreeSet<(&'a str, &'a str)>,
    ) -> Vec<&'a str> {
        let needs_leader = self.concurrency.commands.is_waiting(name);
        let mut names: Vec<_> = running
            .iter()
            .filter(|(_, pod)| !needs_leader || *pod == self.config.member.pod)
            .map(|(name, _)| *name)
            .collect();
        names.dedup();
        names
    }

    /// Returns whether a command is due, and a container that could run it has no room.
    pub(super) fn waits_for_memory(&self, name: &str) -> bool {
        if self.concurrency.commands.is_waiting(name) {
            return true;
        }
        let Some(active) = self.schedules.get(name) else {
            return false;
        };
        let workloads = &active.schedule().workloads;
        let is_leader_full = self.config.member.serves(workloads) && !self.has_command_slot();
        self.is_command(name)
            && self.waiting_for_pods.is_waiting(name)
            && (is_leader_full || self.delegate_pool.has_full_container(workloads))
    }
}
