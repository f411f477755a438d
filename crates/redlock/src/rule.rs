//! Names the rules that safety depends on. A simulator removes one rule at a time and must detect the failure.
//!
//! Rules can be removed only with the feature `controls`. Without it, [`Rules`] is empty and its checks cost nothing.

/// Declares the enum `Rule`, and the type `Rules` that says which rules hold. Other crates can use this macro if they
/// have the feature `controls` too.
#[macro_export]
macro_rules! rules {
    ($(#[$about:meta])* pub enum Rule { $($(#[$what:meta])* $rule:ident,)* }) => {
        $(#[$about])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Rule {
            $($(#[$what])* $rule,)*
        }

        #[cfg(feature = "controls")]
        impl Rule {
            /// All rules.
            pub const ALL: &[Self] = &[$(Self::$rule,)*];
        }

        /// The rules that hold: all of them, unless a simulator removes some.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
        pub struct Rules {
            /// One bit for each removed rule.
            #[cfg(feature = "controls")]
            without: u64,
        }

        impl Rules {
            /// Returns all rules except these.
            #[cfg(feature = "controls")]
            #[must_use]
            pub fn without(rules: &[Rule]) -> Self {
                rules.iter().fold(Self::default(), |all, rule| all.less(*rule))
            }

            /// Removes one more rule.
            #[cfg(feature = "controls")]
            #[must_use]
            pub fn less(self, rule: Rule) -> Self {
                Self { without: self.without | 1 << (rule as u64) }
            }

            /// Returns whether this rule holds.
            #[must_use]
            pub fn enforce(self, rule: Rule) -> bool {
                #[cfg(feature = "controls")]
                {
                    self.without & 1 << (rule as u64) == 0
                }
                #[cfg(not(feature = "controls"))]
                {
                    _ = rule;
                    true
                }
            }
        }
    };
}

rules! {
    /// A rule of the protocol.
    pub enum Rule {
        // Rules that nodes follow.
        /// A node does not vote if its data is from an earlier incarnation.
        AmnesiacsAreSilent,
        /// PROTOCOL 1: a node grants a token only if it is higher than the promise.
        StrictPromise,
        /// PROTOCOL 1: an agent takes over the lock of a former process in its pod only if it has seen this lock.
        OnlySeenPredecessor,
        /// PROTOCOL 2: a read succeeds only if the promise equals the reader's token.
        FencedRead,
        /// PROTOCOL 3: a put succeeds only if the promise equals the writer's token.
        FencedPut,
        /// PROTOCOL 3: an older write does not replace a newer one.
        PutOrder,
        /// PROTOCOL 3 and 4: writes are ordered by token, then by sequence number, both compared as numbers. Agents
        /// follow this rule too.
        BallotOrder,
        /// PROTOCOL 4: a put does not remove results.
        StickyResults,
        /// PROTOCOL 5: a node refuses a claim if another attempt of the run is done.
        ClaimRefusal,
        /// PROTOCOL 7d: an intact node refuses a seed.
        SeedAmnesiacOnly,
        /// PROTOCOL 7d: a seed is valid for one run id and one mark only.
        SeedOneIncarnation,

        // Rules that agents follow for safe terms and records.
        /// PROTOCOL 2: a leader has read the records of a majority that granted its token.
        ReadRound,
        /// PROTOCOL 2: a grant that arrives after a round was sent has no part in that round.
        LateGrant,
        /// PROTOCOL 2: a new leader first writes the merged records to a majority. Before that, perhaps only a minority
        /// has them.
        WriteBack,
        /// PROTOCOL 4: a merge keeps the results of both records.
        UnionOfResults,
        /// PROTOCOL 5: an attempt starts only when a majority has acknowledged its claim.
        ClaimMajority,
        /// PROTOCOL 6: a result counts after a second round.
        FinishTwice,
        /// PROTOCOL 7b: the records for a seed are read from nodes that have promised the leader's token.
        SeedFence,
        /// PROTOCOL 7c: a seed includes the leader's writes in flight.
        SeedInFlight,
        /// PROTOCOL 8: all nodes are confirmed before the first one is seeded.
        BootstrapConfirm,
        /// PROTOCOL 8: a bootstrap needs all nodes.
        BootstrapAll,
        /// PROTOCOL 9: acknowledgements of old incarnations do not count.
        IgnoreOldIncarnations,
        /// No agent proposes a token twice.
        FreshToken,
        /// A leader has at most one write in flight for each record.
        OneWrite,

        // Rules that agents follow because clocks can be wrong.
        /// A lease counts from before its request was sent.
        LeaseFromSending,
        /// A lease is valid while a majority of all nodes holds the lock. A majority of the nodes that once granted it
        /// is not enough.
        LeaseMajority,
        /// A lease is slightly shorter than the lock's time to live.
        Drift,
        /// PROTOCOL 8: amnesiac nodes rest for one `ttl` before a candidate seeds them.
        Quarantine,
        /// A lock does not count if the node's clock and the agent's clock do not keep pace.
        ClockCheck,
        /// The agent's time of day is never ahead of the median of all nodes.
        MedianTime,

        // Rules that make sure that an agent is elected soon.
        /// A candidate waits for a lock only if one owner holds a majority.
        WaitForMajority,
        /// A candidate releases the locks that it got in a failed campaign.
        ReleasePartial,
        /// A lock, or the announcement of a candidate, lasts for its `ttl` at most, even if the node's clock was set
        /// back.
        LockEndsAtTtl,

        // Rules for moving the ledger to other nodes.
        /// M1: each set of nodes has its own keys. Only a simulator can break this rule.
        OwnKeys,
        /// M2: an agent takes part in the election of the newest set that has data.
        FollowData,
        /// M3: the ledger is closed only if each new node is ready for data.
        NewNodesFirst,
        /// M3: the leader stops its claims before it closes the ledger.
        StopClaims,
        /// M4: a leader of a closed ledger claims nothing.
        StopWhenClosed,
        /// M4: a node with a closed ledger accepts no results.
        RefuseResults,
        /// M4: a node with a closed ledger does not count for a read.
        IgnoreClosedReads,
        /// M5: the ledger moves only when a majority knows its successor.
        NextMajority,
        /// M5: the leader reads the records again after it has closed the ledger.
        ReadAfterNext,
        /// M5: tokens continue above those of the old set.
        CarryToken,
        /// M6: a new set starts with the ledger of the old one.
        BringLedger,
        /// M7: an agent that could move the ledger asks for the lease.
        AskToMove,
        /// M8: the operator drops old sets only after an agent has led in a newer one. Only a simulator can break this
        /// rule, and the following ones.
        DropWhenLed,
        /// M9: after the operator has given up old nodes, the new set waits until all agents know it.
        GiveUpTogether,
        /// M10: the operator replaces only the list that it has read.
        ReplaceOnlyRead,
    }
}
