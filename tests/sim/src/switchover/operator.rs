//! The operator's part: which server is active, and when a mover may commit.
//!
//! The operator cannot reach Redis, and agents get its file late. So it cannot take a permit back by deleting it. It
//! asks for a withdrawal, and waits until an agent reports whether that or the commit came first.

use super::data::Server;
use super::register::{Incarnation, Register, RegisterName};
use super::rule::{Rule, Rules};

/// The server that has the role's data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Active {
    pub server: Server,
    /// Number of commits so far.
    pub number: u8,
}

impl Active {
    /// Returns the register of a switch from this server to `target`.
    pub(super) fn register_on(self, target: Server, rules: Rules) -> RegisterName {
        let number = if rules.enforce(Rule::NumberRegisters) {
            self.number
        } else {
            0
        };
        RegisterName {
            server: target,
            number,
        }
    }
}

/// What a starting process reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct PodFile {
    pub active: Active,
    /// Server of a switch that may commit soon.
    pub announced: Option<Server>,
}

impl PodFile {
    pub(super) const INITIAL: Self = Self {
        active: Active {
            server: Server::A,
            number: 0,
        },
        announced: None,
    };
}

/// Permission to commit one incarnation of a register.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Permit {
    pub from: Server,
    pub register: RegisterName,
    pub incarnation: Incarnation,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Switch {
    None,
    Announced(Server),
    Permitted(Permit),
    Withdrawing(Permit),
}

/// All of it is stored in the cluster, so a crash of the operator is only a pause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Operator {
    /// Server in the resource.
    pub desired: Server,
    pub active: Active,
    pub switch: Switch,
}

impl Operator {
    pub(super) fn file(self) -> PodFile {
        let announced = match self.switch {
            Switch::None => None,
            Switch::Announced(target) => Some(target),
            Switch::Permitted(permit) | Switch::Withdrawing(permit) => Some(permit.register.server),
        };
        PodFile {
            active: self.active,
            announced,
        }
    }

    /// In the product, the operator announces when its cache shows no old pod. That cache may be outdated, so here it
    /// may announce at any time.
    pub(super) fn announce(&mut self) {
        if self.switch == Switch::None && self.desired != self.active.server {
            self.switch = Switch::Announced(self.desired);
        }
    }

    /// `pods` has the server of each pod, from a list after the announcement. An agent has reported `incarnation`.
    pub(super) fn permit(
        &mut self,
        mut pods: impl Iterator<Item = Server>,
        incarnation: Incarnation,
        rules: Rules,
    ) -> Option<()> {
        if self.switch != Switch::Announced(self.desired) {
            return None;
        }
        if pods.any(|own| own != self.desired) && rules.enforce(Rule::NoOtherPods) {
            return None;
        }
        self.switch = Switch::Permitted(Permit {
            from: self.active.server,
            register: self.active.register_on(self.desired, rules),
            incarnation,
        });
        Some(())
    }

    /// Gives up the switch, after another edit or because a pod with another server waits to start.
    pub(super) fn withdraw(&mut self, rules: Rules) {
        self.switch = match self.switch {
            Switch::Permitted(permit) | Switch::Withdrawing(permit)
                if rules.enforce(Rule::AwaitWithdrawal) =>
            {
                Switch::Withdrawing(permit)
            }
            _ => Switch::None,
        };
    }

    pub(super) fn open_permit(self) -> Option<Permit> {
        match self.switch {
            Switch::Permitted(permit) | Switch::Withdrawing(permit) => Some(permit),
            Switch::None | Switch::Announced(_) => None,
        }
    }

    /// Applies an agent's report on the register of `permit`. A late report is as good, because both outcomes are
    /// final.
    pub(super) fn on_register_status(&mut self, permit: Permit, register: &Register) {
        if register.is_committed() {
            self.active = Active {
                server: permit.register.server,
                number: self.active.number + 1,
            };
            self.switch = Switch::None;
        } else if register.incarnation() != permit.incarnation {
            self.switch = Switch::None;
        }
    }
}
