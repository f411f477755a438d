//! The agent that copies the keys and commits.
//!
//! Its lease only saves work, and safety does not depend on it. So the model has two movers at once. A call that timed
//! out and arrives later looks like a call of the other mover, because a mover takes a new token after each error.

use super::data::{Data, Value};
use super::operator::Permit;
use super::register::{HoldId, MoverId, Register};
use super::rule::{Rule, Rules};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Mover {
    /// It may be outdated, because kubelet updates the agent's file late.
    pub permit: Permit,
    pub phase: Phase,
}

/// What the mover does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Phase {
    /// Waits 10 s.
    Wait,
    Start,
    Empty,
    /// Reads all keys of the old server.
    Scan,
    /// Reads a reported key there.
    Read,
    Write(Value),
    /// All keys are copied. It takes reported keys, sets a hold or tries the commit, in any order.
    Follow,
    /// The switch is committed, or the permit is void.
    Done,
}

impl Mover {
    pub(super) fn new(permit: Permit, rules: Rules) -> Self {
        let phase = if rules.enforce(Rule::WaitBeforeCopy) {
            Phase::Wait
        } else {
            Phase::Start
        };
        Self { permit, phase }
    }

    /// Makes the next call. A mover that has lost the register starts again.
    pub(super) fn advance(
        &mut self,
        id: MoverId,
        register: &mut Register,
        data: &mut Data,
        rules: Rules,
    ) {
        let new_server = self.permit.register.server;
        self.phase = match self.phase {
            Phase::Done => Phase::Done,
            Phase::Wait => Phase::Start,
            Phase::Start => {
                if register.start(id, self.permit.incarnation, rules) {
                    Phase::Empty
                } else {
                    Phase::Done
                }
            }
            Phase::Scan | Phase::Read => match data.get(self.permit.from) {
                Value::Absent if self.phase == Phase::Scan => Phase::Follow,
                value => Phase::Write(value),
            },
            Phase::Empty | Phase::Write(_) | Phase::Follow if !register.accepts(id, rules) => {
                Phase::Start
            }
            Phase::Empty => {
                if rules.enforce(Rule::EmptyFirst) {
                    data.copy(new_server, Value::Absent, rules);
                }
                Phase::Scan
            }
            Phase::Write(value) => {
                data.copy(new_server, value, rules);
                Phase::Follow
            }
            Phase::Follow if register.take_changed_key() => Phase::Read,
            Phase::Follow => Phase::Follow,
        };
    }

    /// Returns whether the hold is set.
    pub(super) fn set_hold(
        self,
        id: MoverId,
        register: &mut Register,
        hold: HoldId,
        rules: Rules,
    ) -> bool {
        self.phase == Phase::Follow && register.accepts(id, rules) && register.set_hold(hold)
    }

    /// Returns whether the switch is committed now.
    pub(super) fn try_commit(
        &mut self,
        id: MoverId,
        register: &mut Register,
        rules: Rules,
    ) -> bool {
        let is_committed =
            self.phase == Phase::Follow && register.accepts(id, rules) && register.commit(rules);
        if is_committed {
            self.phase = Phase::Done;
        }
        is_committed
    }
}
