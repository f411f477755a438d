//! A process of the app with its preload: decides to which server a command goes, or that it waits.
//!
//! It needs only the operator's file and Redis. So it keeps working while its agent or the operator is down.

use super::data::Server;
use super::operator::PodFile;
use super::register::{Answer, HoldId, MemberReport, RegisterName};
use super::rule::{Rule, Rules};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Process {
    /// It uses the server of its pod.
    Direct(Server),
    Borrowing(Borrower),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Borrower {
    active: Server,
    pub register: RegisterName,
    pub has_lease: bool,
    hold: Option<HoldId>,
    confirmed: Option<HoldId>,
    /// Whether a command was answered that no report has named yet.
    has_changed_key: bool,
}

impl Process {
    /// Reads the file once. Returns `None` if the process must wait for a newer one.
    pub(super) fn start(own: Server, file: PodFile, rules: Rules) -> Option<Self> {
        let is_in_the_way = file.announced.is_some_and(|target| target != own);
        if is_in_the_way && rules.enforce(Rule::YieldToAnnouncedSwitch) {
            return None;
        }
        if own == file.active.server || !rules.enforce(Rule::Borrow) {
            return Some(Self::Direct(own));
        }
        Some(Self::Borrowing(Borrower {
            active: file.active.server,
            register: file.active.register_on(own, rules),
            has_lease: false,
            hold: None,
            confirmed: None,
            has_changed_key: false,
        }))
    }

    /// Returns the server of the next command, or `None` while commands wait.
    pub(super) fn destination(&self, rules: Rules) -> Option<Server> {
        match self {
            Self::Direct(server) => Some(*server),
            Self::Borrowing(borrower) if !borrower.has_lease && rules.enforce(Rule::Lease) => None,
            Self::Borrowing(borrower)
                if borrower.hold.is_some() && rules.enforce(Rule::PauseInHold) =>
            {
                None
            }
            Self::Borrowing(borrower) => Some(borrower.active),
        }
    }

    pub(super) fn on_answer(&mut self, answer: Answer) {
        let Self::Borrowing(borrower) = self else {
            return;
        };
        match answer {
            Answer::Committed => *self = Self::Direct(borrower.register.server),
            Answer::Open => {
                borrower.has_lease = true;
                borrower.hold = None;
            }
            Answer::Hold(hold) => {
                borrower.has_lease = true;
                borrower.hold = Some(hold);
            }
        }
    }
}

impl Borrower {
    pub(super) fn on_command_answered(&mut self, rules: Rules) {
        self.has_changed_key = rules.enforce(Rule::ReportKeys);
    }

    /// Notes that no command is open in the current hold. The next report says so, together with the last keys.
    pub(super) fn confirm_hold(&mut self) -> Option<()> {
        self.confirmed = Some(self.hold?);
        Some(())
    }

    pub(super) fn next_report(&mut self) -> MemberReport {
        MemberReport {
            has_changed_key: std::mem::take(&mut self.has_changed_key),
            confirmed: self.confirmed,
        }
    }

    pub(super) fn on_report_failed(&mut self, report: MemberReport, rules: Rules) {
        if report.has_changed_key && rules.enforce(Rule::RepeatKeys) {
            self.has_changed_key = true;
        }
    }
}
