//! Negative controls: the simulator must notice if any rule is removed. Otherwise a run without violations proves
//! nothing.

use cabloy_redlock::rule::{Rule, Rules};
use cabloy_sim::Invariant::{self, ClaimsKnown, DoneIsDone, HandOver, LeaseWithinLocks, Liveness};
use cabloy_sim::Invariant::{Moved, OneLeader, ReadingsKnown, ResultsKnown, TokenOnce, TokenOrder};
use cabloy_sim::batch::run_all;
use cabloy_sim::{Check, PROFILES};

/// Profiles in which a missing rule is noticed. `None` means all seeds.
const ALL: Option<u64> = None;
const AGENTS: Option<u64> = Some(0);
const MEMORY: Option<u64> = Some(1);
const TWICE: Option<u64> = Some(3);
const LOSS: Option<u64> = Some(4);
const SCRIPT: Option<u64> = Some(5);
const LOCKS: Option<u64> = Some(6);
const PAUSES: Option<u64> = Some(7);
const CLOCKS: Option<u64> = Some(8);
const REST: Option<u64> = Some(9);
const MOVES: Option<u64> = Some(cabloy_sim::MOVES);

/// Invariants that hold even with bad clocks.
const BALLOTS: &[Invariant] = &[TokenOnce, TokenOrder, ClaimsKnown, ResultsKnown];

/// Invariants that two ledgers break: the old one and the new one.
const SPLIT: &[Invariant] = &[OneLeader, TokenOnce, TokenOrder, ClaimsKnown, ResultsKnown];

/// Each rule, with the number and profile of the simulations that suffice to notice its absence, and the invariants
/// that break. These invariants show real damage, unless another rule prevents it.
const CONTROLS: &[(Rule, u64, Option<u64>, &[Invariant])] = &[
    // Rules of the nodes.
    (Rule::AmnesiacsAreSilent, 500, MEMORY, BALLOTS),
    (Rule::StrictPromise, 5000, ALL, &[TokenOnce, OneLeader]),
    (Rule::OnlySeenPredecessor, 10_000, AGENTS, &[OneLeader]),
    (Rule::FencedRead, 5000, LOCKS, &[TokenOrder]),
    (Rule::FencedPut, 10_000, ALL, BALLOTS),
    (Rule::PutOrder, 1000, ALL, BALLOTS),
    // A leader's write-back loses against the older records, so no agent can lead.
    (Rule::BallotOrder, 1000, ALL, &[HandOver, Liveness]),
    (Rule::StickyResults, 1000, ALL, BALLOTS),
    (Rule::ClaimRefusal, 1000, ALL, &[DoneIsDone]),
    (Rule::SeedAmnesiacOnly, 5000, TWICE, BALLOTS),
    (Rule::SeedOneIncarnation, 20_000, TWICE, BALLOTS),
    // Rules of the agents: tokens and records.
    (Rule::ReadRound, 100, ALL, BALLOTS),
    (Rule::LateGrant, 1000, ALL, BALLOTS),
    // Damage needs an engine that acts on what it has read. See `engine.rs`.
    (Rule::WriteBack, 100, SCRIPT, &[ReadingsKnown]),
    (Rule::UnionOfResults, 1000, ALL, BALLOTS),
    (Rule::ClaimMajority, 1000, ALL, BALLOTS),
    (Rule::FinishTwice, 100, SCRIPT, BALLOTS),
    (Rule::SeedFence, 100, SCRIPT, BALLOTS),
    (Rule::SeedInFlight, 100, SCRIPT, BALLOTS),
    (Rule::BootstrapConfirm, 1000, ALL, BALLOTS),
    (Rule::BootstrapAll, 2000, LOSS, BALLOTS),
    (Rule::IgnoreOldIncarnations, 10_000, MEMORY, BALLOTS),
    (Rule::FreshToken, 5000, ALL, &[OneLeader, TokenOnce]),
    (Rule::OneWrite, 2000, ALL, BALLOTS),
    // Rules of the agents: clocks.
    (Rule::LeaseFromSending, 5000, PAUSES, &[OneLeader]),
    (Rule::LeaseMajority, 5000, CLOCKS, &[OneLeader]),
    // The leader's margin is larger than the drift, so no damage happens.
    (Rule::Drift, 100, ALL, &[LeaseWithinLocks]),
    (Rule::Quarantine, 2000, REST, &[OneLeader]),
    (Rule::ClockCheck, 5000, CLOCKS, &[OneLeader]),
    // Rules of the agents: liveness.
    (Rule::WaitForMajority, 100, ALL, &[HandOver]),
    (Rule::ReleasePartial, 100, ALL, &[HandOver, Liveness]),
    (Rule::LockEndsAtTtl, 1000, ALL, &[HandOver, Liveness]),
    // Rules for moving the ledger.
    (Rule::OwnKeys, 500, MOVES, &[ClaimsKnown, Moved]),
    (Rule::FollowData, 500, MOVES, &[Moved]),
    (Rule::NewNodesFirst, 500, MOVES, &[Moved]),
    (Rule::StopClaims, 2000, MOVES, &[ClaimsKnown]),
    (Rule::StopWhenClosed, 500, MOVES, SPLIT),
    (Rule::RefuseResults, 1000, MOVES, &[ResultsKnown]),
    (Rule::IgnoreClosedReads, 500, MOVES, &[ClaimsKnown]),
    (Rule::NextMajority, 2000, MOVES, SPLIT),
    (Rule::ReadAfterNext, 500, MOVES, &[ResultsKnown]),
    (Rule::CarryToken, 500, MOVES, &[TokenOrder]),
    (Rule::BringLedger, 500, MOVES, SPLIT),
    (Rule::AskToMove, 500, MOVES, &[Moved]),
    (Rule::DropWhenLed, 500, MOVES, SPLIT),
    (Rule::GiveUpTogether, 500, MOVES, SPLIT),
    (Rule::ReplaceOnlyRead, 5000, MOVES, &[ClaimsKnown, Moved]),
];

/// Rules whose controls are elsewhere.
const OTHERS: &[Rule] = &[
    // Only schedules depend on the time of day: `engine.rs`.
    Rule::MedianTime,
];

#[test]
#[ignore = "e2e"]
fn removing_any_rule_is_detected() {
    let mut unnoticed = Vec::new();
    for (rule, worlds, profile, invariants) in CONTROLS {
        let step = if profile.is_some() { PROFILES } else { 1 };
        let check = if invariants.contains(&LeaseWithinLocks) {
            Check::All
        } else {
            Check::DamageOnly
        };
        let wanted = |invariant| invariants.contains(&invariant);
        let (_, found) = run_all(
            0..worlds * step,
            *profile,
            Rules::without(&[*rule]),
            check,
            wanted,
            |_| {},
        );
        match found {
            Some((seed, violation)) => {
                println!(
                    "{rule:?}: after {} of {worlds} worlds, by seed {seed}: {violation}",
                    seed / step + 1
                );
            }
            None => unnoticed.push(rule),
        }
    }
    assert!(
        unnoticed.is_empty(),
        "the simulator does not notice that these are missing: {unnoticed:?}"
    );
}

#[test]
fn every_rule_has_its_control() {
    for rule in Rule::ALL {
        let known = CONTROLS.iter().any(|(of, ..)| of == rule) || OTHERS.contains(rule);
        assert!(known, "{rule:?} has no control");
    }
}
