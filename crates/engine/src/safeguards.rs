//! Names the rules that the engine's guarantees depend on. A simulator removes one rule at a time and must detect the
//! failure.
//!
//! Rules can be removed only with the feature `controls`. Without it, [`Rules`] is empty and its checks cost nothing.

cabloy_redlock::rules! {
    /// A rule of the engine.
    pub enum Rule {
        // Claims and results.
        /// An attempt is called only when a majority has stored its claim.
        ClaimFirst,
        /// An attempt is not called after its deadline, nor shortly before it. By another agent's clock the deadline
        /// may already have passed, and the next attempt may have started.
        CallBeforeDeadline,
        /// If a claimed attempt is not called, this is recorded.
        RecordUncalled,
        /// An attempt that was called is never recorded as not started.
        RecordOnlyUncalled,
        /// The next attempt starts only after a result or the deadline. The end of a lease is no reason to start it.
        Deadline,
        /// After a deadline, the ledger is read once more before the attempt counts as ended without a result.
        ReadBeforeGivingUp,
        /// A result counts only for the attempt with the same nonce.
        MatchNonce,
        /// The agent that made a call records its result, even if another agent leads by then. The driver follows this
        /// rule.
        RecordAlways,
        /// If no saved state will record a success, it is recorded by nonce.
        RecordUnsaved,
        /// A result that was read counts only when a majority has it. The driver follows this rule for gates.
        ConfirmReads,
        /// An old read does not replace newer information.
        IgnoreStaleReads,
        /// If the operator reports that a pod has ended, this concerns only claims that the pod made before.
        MatchClaimTime,

        // Calls that a former process of the agent has made.
        /// After a restart, the agent queries the app for the results of calls that its former process made.
        RecoverCalls,
        /// Only apps that remember runs are queried.
        RecoverOnlyIdempotent,
        /// The request is marked as a query. So an app that has forgotten the run does not start it again.
        RecoverByQuery,

        // Attempts on delegates.
        /// A delegate starts only an attempt with a ticket that its process has issued and still remembers (R1).
        StartNeedsTicket,
        /// A delegate starts an attempt only if it has neither started nor refused it (R1).
        StartOnce,
        /// A delegate starts an attempt only soon after its claim, and before its deadline (R1).
        StartInTime,
        /// A delegate starts nothing with a ticket from before its app was unhealthy. The operator may report that the
        /// attempts of that time have ended (R1).
        TicketsEndWithApp,
        /// Only the leader that has claimed an attempt asks for its start (R2).
        ClaimerStarts,
        /// After that, only the delegate records that the attempt was not started (R2).
        DelegateRefuses,
        /// A leader asks delegates about open attempts, because their start may be lost (R3).
        CheckAttempts,
        /// A delegate answers this only for a ticket that it remembers (R3).
        CheckNeedsTicket,
        /// A delegate never starts an attempt that it has refused (R3).
        RefusalIsFinal,
        /// While a delegate may still start an attempt, only the delegate records that it is cancelled (R4).
        CancelByDelegate,

        // Schedules.
        /// No tick runs before it is due by the masters' time.
        NotBeforeDue,
        /// A new leader continues where the saved state of the schedule ends.
        LowWater,
        /// The record of a finished run is deleted only after the schedule's state, which contains the result, is
        /// saved.
        SaveStateFirst,
        /// A run that is finished in the schedule's state never runs again, even if an old record reappears.
        FinishedStaysFinished,
        /// Ticks that must not overlap run one after another.
        NoOverlap,
        /// A tick does not run later than its catch-up window allows.
        CatchUpWindow,
        /// The latest tick runs after its window only if most masters have kept their data since before it.
        LatestNeedsIntactMasters,
        /// Ticks that run after their window start one after another, the oldest first.
        LateTicksInOrder,
        /// An edit of a schedule takes effect as soon as the files arrive, also during a term.
        EditAtOnce,
        /// When a schedule is edited, its current runs and claims continue.
        EditInPlace,
        /// After an edit or a suspension, only later ticks run.
        NotBeforeEffective,

        // A tick that was due is done, or skipped by the user's rule, or reported to a person.
        /// A throttled tick stays accepted when the leader changes.
        StaysAccepted,
        /// The state lists each tick that failed or was missed.
        ListFailedTicks,
        /// It also lists the ticks since an edit that no leader has seen.
        ListTicksSinceEdit,
        /// A repair runs only those ticks.
        RepairOnlyFailed,
        /// An attempt without a heartbeat needs attention.
        SilenceAlarms,
        /// With `onInterrupt: Retry`, the end of a pod uses up no retry.
        RetryInterrupted,
        /// The last leader offers its records to masters that have lost theirs.
        OfferRecords,
        /// Each agent offers the claims of its open calls.
        OfferClaims,
        /// If no agent has the state of a schedule, the ticks around its loss count as unknown.
        ReportGap,
        /// Shards leave capacity for other schedules.
        ReserveCapacity,

        // Startup tasks and gates.
        /// An agent runs only the tasks of its own revision.
        OwnRevision,
        /// A task waits for the tasks in its `after` list.
        TaskOrder,
        /// No attempt of a task starts while another revision of the task has an open attempt.
        OneRevisionAtATime,
        /// A revision does not start a task that a newer revision in the agent's file has done.
        NewerRevisionInFile,
        /// The same holds for a newer revision that only the ledger shows, because the file is out of date.
        NewerRevisionInLedger,
        /// A pod that was created after the last failure of a task starts a new round of attempts.
        RoundForNewPod,
        /// No other pod does.
        RoundOnlyForNewPod,
        /// If the app lacks a route, another workload gets the run.
        TryOtherWorkloads,
        /// A revision that lacks a route is not called again.
        RememberMissingRoute,
        /// A task is done if the operator has reported it as done.
        TrustMirroredStartups,
        /// An open gate stays open.
        GateStaysOpen,
        /// A gate waits for its tasks.
        GateWaits,
        /// An agent with a closed gate leads only to claim startup tasks.
        LeadToWork,
        /// A pod with a closed gate runs no schedules.
        GateFirst,

        // An agent whose configuration does not arrive.
        /// An agent that has lacked the version of another candidate for too long does not lead.
        ResignIfOutdated,
        /// Before that minute, it stays a candidate.
        WaitForKubelet,
        /// It does not campaign again while an agent with a newer version leads.
        StayOutdated,
        /// It leads if no candidate has a newer version.
        LeadIfAlone,
    }
}
