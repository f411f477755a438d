//! Where the model checker starts, and how much may happen.
//!
//! All faults together have too many states. So each scenario allows those that can meet one part of the protocol.

use super::data::Command::{self, Delete, Set};
use super::data::Server::{self, A, B, C};
use super::rule::Rule;

/// Bounds of one exploration. The data is on server A at first.
#[derive(Clone, Copy, Debug)]
pub struct Scenario {
    /// Controls and reports use it.
    pub name: &'static str,
    pub(super) start: Start,
    /// Servers that a person writes into the resource, one after another. The first edit has happened.
    pub(super) edits: &'static [Server],
    /// Commands of the app. Any process may send the next one.
    pub(super) commands: &'static [Command],
    /// Number of commits with which the scenario must be able to end.
    pub(super) commits: u8,
    /// Maximum number of pods at a time, each with one process.
    pub(super) pods: usize,
    pub(super) movers: usize,
    /// Whether other steps can come between a report and its answer. That multiplies the states by about ten.
    pub(super) has_late_reports: bool,
    pub(super) budget: Budget,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Start {
    /// One pod from before the edit runs.
    OldPod,
    /// The rollout of the first edit has ended.
    NewPods,
}

/// How often each event may happen. Movers may crash and start again without a limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Budget {
    pub permits: u8,
    pub holds: u8,
    pub new_pods: u8,
    pub deleted_pods: u8,
    pub crashes: u8,
    pub silences: u8,
    pub lost_reports: u8,
    pub data_losses: u8,
}

const NO_FAULTS: Budget = Budget {
    permits: 1,
    holds: 1,
    new_pods: 0,
    deleted_pods: 0,
    crashes: 0,
    silences: 0,
    lost_reports: 0,
    data_losses: 0,
};

const PLAIN: Scenario = Scenario {
    name: "",
    start: Start::NewPods,
    edits: &[B],
    commands: &[Set],
    commits: 1,
    pods: 1,
    movers: 1,
    has_late_reports: true,
    budget: NO_FAULTS,
};

/// For scenarios that would have too many states otherwise.
const PROMPT_REPORTS: Scenario = Scenario {
    has_late_reports: false,
    ..PLAIN
};

/// The invariants must hold in each of these.
pub const SCENARIOS: &[Scenario] = &[
    Scenario {
        name: "two holds",
        commands: &[Set, Delete],
        budget: Budget {
            holds: 2,
            lost_reports: 1,
            ..NO_FAULTS
        },
        ..PLAIN
    },
    Scenario {
        name: "two processes",
        pods: 2,
        commands: &[Set, Delete],
        ..PLAIN
    },
    Scenario {
        name: "two movers",
        movers: 2,
        commands: &[Delete, Set],
        budget: Budget {
            holds: 2,
            ..NO_FAULTS
        },
        ..PLAIN
    },
    Scenario {
        name: "crash",
        budget: Budget {
            crashes: 1,
            silences: 2,
            holds: 2,
            ..NO_FAULTS
        },
        ..PLAIN
    },
    Scenario {
        name: "two processes and two movers",
        pods: 2,
        movers: 2,
        ..PROMPT_REPORTS
    },
    Scenario {
        name: "two processes and a crash",
        pods: 2,
        budget: Budget {
            crashes: 1,
            silences: 1,
            ..NO_FAULTS
        },
        ..PROMPT_REPORTS
    },
    Scenario {
        name: "emptied server",
        budget: Budget {
            data_losses: 1,
            permits: 2,
            crashes: 1,
            silences: 1,
            ..NO_FAULTS
        },
        ..PLAIN
    },
    Scenario {
        name: "rollout and undo",
        start: Start::OldPod,
        pods: 2,
        budget: Budget {
            new_pods: 2,
            deleted_pods: 1,
            permits: 2,
            ..NO_FAULTS
        },
        ..PROMPT_REPORTS
    },
    Scenario {
        name: "revert before the commit",
        edits: &[B, A],
        commits: 0,
        pods: 2,
        budget: Budget {
            new_pods: 1,
            deleted_pods: 1,
            data_losses: 1,
            ..NO_FAULTS
        },
        ..PROMPT_REPORTS
    },
    Scenario {
        name: "revert after the commit",
        edits: &[B, A],
        commands: &[Delete],
        commits: 2,
        movers: 2,
        budget: Budget {
            new_pods: 1,
            deleted_pods: 1,
            permits: 2,
            holds: 2,
            ..NO_FAULTS
        },
        ..PROMPT_REPORTS
    },
    Scenario {
        name: "second edit",
        edits: &[B, C],
        movers: 2,
        budget: Budget {
            new_pods: 1,
            deleted_pods: 1,
            permits: 2,
            holds: 2,
            ..NO_FAULTS
        },
        ..PROMPT_REPORTS
    },
    Scenario {
        name: "second edit beside a pod of the first",
        edits: &[B, C],
        pods: 2,
        budget: Budget {
            new_pods: 1,
            deleted_pods: 2,
            permits: 2,
            ..NO_FAULTS
        },
        ..PROMPT_REPORTS
    },
    Scenario {
        name: "there, back and there again",
        edits: &[B, A, B],
        commits: 3,
        budget: Budget {
            new_pods: 2,
            deleted_pods: 2,
            permits: 3,
            holds: 3,
            ..NO_FAULTS
        },
        ..PROMPT_REPORTS
    },
];

/// Each rule, and the scenario that breaks without it.
pub const CONTROLS: &[(Rule, &str)] = &[
    (Rule::Borrow, "rollout and undo"),
    (Rule::YieldToAnnouncedSwitch, "rollout and undo"),
    (Rule::Lease, "crash"),
    (Rule::PauseInHold, "two holds"),
    (Rule::DrainBeforeConfirming, "two holds"),
    (Rule::ReportKeys, "two holds"),
    (Rule::RepeatKeys, "two holds"),
    (Rule::NumberRegisters, "there, back and there again"),
    (Rule::CheckPermit, "revert before the commit"),
    (Rule::WithdrawalFences, "revert before the commit"),
    (Rule::FenceMovers, "two movers"),
    (Rule::CommitIsFinal, "two movers"),
    (Rule::RestartAfterSilence, "crash"),
    (Rule::CommitInHold, "two holds"),
    (Rule::CommitConfirmed, "two holds"),
    (Rule::NumberHolds, "two holds"),
    (Rule::CommitWithoutChangedKeys, "two holds"),
    (Rule::WaitBeforeCopy, "emptied server"),
    (Rule::WaitBeforeCopy, "rollout and undo"),
    (Rule::EmptyFirst, "revert after the commit"),
    (Rule::RecordCopies, "two holds"),
    (Rule::MarkLeftServer, "revert after the commit"),
    (Rule::NoOtherPods, "rollout and undo"),
    (Rule::AwaitWithdrawal, "revert before the commit"),
];
