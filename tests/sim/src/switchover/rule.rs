//! The rules of the switchover. The model checker removes each of them, and must then find a wrong result.

/// A rule that safety depends on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::VariantArray)]
pub enum Rule {
    // Rules of a process
    /// A process whose own server is not the active one sends its commands to the active one, until it sees the commit.
    Borrow,
    /// A process does not start while its file announces a switch to another server than its own. Otherwise
    /// `kubectl rollout undo` could start a process that writes to the old server unseen.
    YieldToAnnouncedSwitch,
    /// A borrowing process sends only for 5 s after it has sent a report that was answered.
    Lease,
    /// It sends nothing while the last answer names a hold.
    PauseInHold,
    /// It confirms a hold only when all of its commands are answered.
    DrainBeforeConfirming,
    /// Each report names the keys that the process has changed since the last one.
    ReportKeys,
    /// If a report fails, the next one names its keys again.
    RepeatKeys,

    // Rules of the register
    /// The name of a register has the number of the active server. So no later switch finds an earlier commit.
    NumberRegisters,
    /// A mover starts only if its permit names the register's incarnation. An emptied register has a new one.
    CheckPermit,
    /// A withdrawal takes the register from its mover, and gives it a new incarnation, unless it is committed.
    WithdrawalFences,
    /// Only the mover that has started last may write.
    FenceMovers,
    /// No mover starts after the commit.
    CommitIsFinal,
    /// A member that is silent for 10 s is removed. Its last keys may be unreported, so the mover must start again.
    RestartAfterSilence,
    /// The commit needs a hold that has not expired.
    CommitInHold,
    /// The commit needs each member's confirmation.
    CommitConfirmed,
    /// The confirmation of an earlier hold does not count.
    NumberHolds,
    /// The commit needs all reported keys to be copied.
    CommitWithoutChangedKeys,

    // Rules of the mover
    /// The mover starts its copy 10 s after it got its permit. Until then, an old pod's last command may arrive, and a
    /// process that an emptied register has forgotten may have a lease. Nobody may report their keys, so a wait between
    /// copy and hold is too late.
    WaitBeforeCopy,
    /// The mover first deletes what is left of the role's keys on the new server, because a scan finds no deleted key.
    EmptyFirst,
    /// It records each key that it copies, because it deletes no key of unknown origin.
    RecordCopies,
    /// For the same reason, it marks the old server as left. The model does that with the commit. A real mover can die
    /// in between, and a revert then warns of the keys that it keeps.
    MarkLeftServer,

    // Rules of the operator
    /// After its announcement, the operator lists the pods again. It permits the commit only if all have the new
    /// server.
    NoOtherPods,
    /// A permit stays in the file until the operator has seen the commit or the withdrawal.
    AwaitWithdrawal,
}

/// The rules that hold: all of them, unless a control removes one.
#[derive(Clone, Copy, Debug)]
pub(super) struct Rules {
    pub without: Option<Rule>,
}

impl Rules {
    pub(super) fn enforce(self, rule: Rule) -> bool {
        self.without != Some(rule)
    }
}
