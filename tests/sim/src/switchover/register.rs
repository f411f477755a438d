//! The state of one switch, on the new server. Each method stands for one call of a script, and so is atomic.
//!
//! Processes and movers never talk to each other. They agree on the instant of the switch because the commit is a
//! single write here.

use super::data::Server;
use super::rule::{Rule, Rules};

/// Index of a running process.
pub(super) type MemberId = usize;
pub(super) type MoverId = usize;

/// Stands for all processes that have ended. A restarted process has a new ID, so their entries are never renewed.
pub(super) const ENDED_MEMBER: MemberId = 2;

/// Random in the product. A counter here.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Incarnation(u8);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct HoldId(pub u8);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct RegisterName {
    /// The new server.
    pub server: Server,
    /// Number of the active server that the switch leaves.
    pub number: u8,
}

/// What a borrowing process sends every 100 ms.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct MemberReport {
    pub has_changed_key: bool,
    pub confirmed: Option<HoldId>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Answer {
    Open,
    Hold(HoldId),
    Committed,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Member {
    confirmed: Option<HoldId>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Register {
    incarnation: Incarnation,
    is_committed: bool,
    mover: Option<MoverId>,
    hold: Option<HoldId>,
    members: [Option<Member>; ENDED_MEMBER + 1],
    has_changed_key: bool,
}

impl Register {
    pub(super) fn incarnation(&self) -> Incarnation {
        self.incarnation
    }

    pub(super) fn is_committed(&self) -> bool {
        self.is_committed
    }

    pub(super) fn has_member(&self, member: MemberId) -> bool {
        self.members[member].is_some()
    }

    pub(super) fn report(&mut self, member: MemberId, report: MemberReport) -> Answer {
        if self.is_committed {
            return Answer::Committed;
        }
        self.members[member] = Some(Member {
            confirmed: report.confirmed,
        });
        // Without a mover, the set of keys would only grow. The next mover copies all keys anyway.
        if self.mover.is_some() && report.has_changed_key {
            self.has_changed_key = true;
        }
        self.hold.map_or(Answer::Open, Answer::Hold)
    }

    /// Makes `mover` the only one that may write. Returns whether its permit is still valid.
    pub(super) fn start(&mut self, mover: MoverId, permitted: Incarnation, rules: Rules) -> bool {
        if self.is_committed && rules.enforce(Rule::CommitIsFinal) {
            return false;
        }
        if permitted != self.incarnation && rules.enforce(Rule::CheckPermit) {
            return false;
        }
        self.dismiss_mover();
        self.mover = Some(mover);
        true
    }

    /// Each call of a mover checks this in the same script.
    pub(super) fn accepts(&self, mover: MoverId, rules: Rules) -> bool {
        self.mover == Some(mover) || !rules.enforce(Rule::FenceMovers)
    }

    pub(super) fn take_changed_key(&mut self) -> bool {
        std::mem::take(&mut self.has_changed_key)
    }

    /// Returns false if there is a hold already.
    pub(super) fn set_hold(&mut self, hold: HoldId) -> bool {
        if self.hold.is_some() {
            return false;
        }
        self.hold = Some(hold);
        true
    }

    /// Ends the hold after 0.7 s. Returns false if there is none.
    pub(super) fn expire_hold(&mut self) -> bool {
        self.hold.take().is_some()
    }

    /// Returns whether the switch is committed now.
    pub(super) fn commit(&mut self, rules: Rules) -> bool {
        if self.hold.is_none() && rules.enforce(Rule::CommitInHold) {
            return false;
        }
        let has_confirmed = |member: &Member| {
            if rules.enforce(Rule::NumberHolds) {
                member.confirmed == self.hold
            } else {
                member.confirmed.is_some()
            }
        };
        if !self.members.iter().flatten().all(has_confirmed) && rules.enforce(Rule::CommitConfirmed)
        {
            return false;
        }
        if self.has_changed_key && rules.enforce(Rule::CommitWithoutChangedKeys) {
            return false;
        }
        *self = Self {
            incarnation: self.incarnation,
            is_committed: true,
            ..Self::default()
        };
        true
    }

    /// Voids a permit, unless the commit came first. The members stay, because a later edit may name this server again.
    pub(super) fn withdraw(&mut self, permitted: Incarnation, rules: Rules) {
        if self.is_committed || permitted != self.incarnation {
            return;
        }
        self.incarnation.0 += 1;
        if rules.enforce(Rule::WithdrawalFences) {
            self.dismiss_mover();
        }
    }

    pub(super) fn remove_silent(&mut self, member: MemberId, rules: Rules) {
        self.members[member] = None;
        if rules.enforce(Rule::RestartAfterSilence) {
            self.dismiss_mover();
        }
    }

    /// Frees the index of a process that has ended. Its entry stays, and confirms no hold that it had not confirmed.
    pub(super) fn retire(&mut self, member: MemberId) {
        let Some(entry) = self.members[member].take() else {
            return;
        };
        let ended = self.members[ENDED_MEMBER].get_or_insert(entry);
        if ended.confirmed != entry.confirmed {
            ended.confirmed = None;
        }
    }

    /// The new server has lost its data.
    pub(super) fn empty(&mut self) {
        *self = Self {
            incarnation: Incarnation(self.incarnation.0 + 1),
            ..Self::default()
        };
    }

    fn dismiss_mover(&mut self) {
        self.mover = None;
        self.hold = None;
        self.has_changed_key = false;
    }
}
