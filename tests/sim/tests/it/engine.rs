//! Runs the engine on top of the election. All invariants must hold, and the simulator must notice any missing rule.

use std::time::Instant;

use cabloy_engine::safeguards::{Rule, Rules};
use cabloy_redlock::rule as election;
use cabloy_sim::Invariant::{
    self, AttemptOnce, EditKeeps, Edited, GateFirst, GateStays, GateWaits, InWindow, NoOverlap,
    NoneLost, NotAhead,
};
use cabloy_sim::Invariant::{
    FinishedStaysFinished, OneAttempt, OneCaller, OwnRevision, OwnTasks, SchedulesRun, StartupOnce,
    TaskOrder, TokenOnce, TrueVerdict,
};
use cabloy_sim::batch::run_all;
use cabloy_sim::{Check, EVENTS, PROFILES, RuleSets, Scenario, Stats};

/// Seeds in which a missing rule is noticed: all of them, or those with a script.
const ALL: Option<u64> = None;
const SCRIPT: Option<u64> = Some(5);

/// Invariants of attempts: each starts once, none overlaps another one, and none starts after the run has finished.
const ATTEMPTS: &[Invariant] = &[AttemptOnce, OneAttempt, FinishedStaysFinished, NoOverlap];

/// One or several rules, with the number and profile of the simulations that suffice to notice their absence, and the
/// invariants that break.
type Control<R> = (R, u64, Option<u64>, &'static [Invariant]);

/// Rules of the engine.
const CONTROLS: &[Control<Rule>] = &[
    (Rule::ClaimFirst, 200, ALL, ATTEMPTS),
    (Rule::CallBeforeDeadline, 20, SCRIPT, &[OneAttempt]),
    (Rule::RecordUncalled, 200, ALL, &[NoneLost]),
    (Rule::RecordOnlyUncalled, 100, ALL, ATTEMPTS),
    (Rule::Deadline, 100, ALL, ATTEMPTS),
    (Rule::ReadBeforeGivingUp, 200, ALL, &[TrueVerdict]),
    (Rule::MatchNonce, 10_000, ALL, ATTEMPTS),
    (Rule::RecordAlways, 100, ALL, &[TrueVerdict]),
    (Rule::RecordUnsaved, 500, ALL, &[TrueVerdict]),
    (Rule::ConfirmReads, 20, SCRIPT, &[FinishedStaysFinished]),
    (Rule::IgnoreStaleReads, 20, SCRIPT, ATTEMPTS),
    (Rule::MatchClaimTime, 200, ALL, ATTEMPTS),
    (Rule::RecoverCalls, 200, ALL, &[TrueVerdict]),
    (Rule::RecoverOnlyIdempotent, 200, ALL, ATTEMPTS),
    (Rule::RecoverByQuery, 2000, ALL, ATTEMPTS),
    (Rule::NotBeforeDue, 100, ALL, &[NotAhead]),
    (Rule::LowWater, 200, ALL, &[NoneLost]),
    (Rule::SaveStateFirst, 500, ALL, ATTEMPTS),
    (Rule::FinishedStaysFinished, 100, ALL, ATTEMPTS),
    (Rule::NoOverlap, 100, ALL, &[NoOverlap]),
    (Rule::CatchUpWindow, 5000, ALL, &[InWindow]),
    (Rule::OwnRevision, 500, ALL, &[OwnRevision]),
    (Rule::TaskOrder, 100, ALL, &[TaskOrder]),
    (Rule::TrustMirroredStartups, 2000, ALL, &[StartupOnce]),
    (Rule::GateStaysOpen, 500, ALL, &[GateStays]),
    (Rule::GateWaits, 100, ALL, &[GateWaits]),
    (Rule::LeadToWork, 200, ALL, &[SchedulesRun]),
    (Rule::GateFirst, 100, ALL, &[GateFirst]),
    // The same rules, for tasks with `OncePerPod`.
    (Rule::TaskOrder, 200, ALL, &[OwnTasks]),
    (Rule::GateWaits, 200, ALL, &[OwnTasks]),
    (Rule::EditAtOnce, 200, ALL, &[Edited]),
    (Rule::EditInPlace, 500, ALL, &[EditKeeps]),
    (Rule::NotBeforeEffective, 200, ALL, &[Edited]),
];

/// Rules of delegates. Their simulations have schedules with `runOn: AnyPod`.
const RUNNERS: &[Control<Rule>] = &[
    (Rule::StartNeedsTicket, 500, ALL, ATTEMPTS),
    (Rule::StartOnce, 100, ALL, ATTEMPTS),
    (Rule::StartInTime, 2000, ALL, ATTEMPTS),
    (Rule::TicketsEndWithApp, 5000, ALL, ATTEMPTS),
    (Rule::ClaimerStarts, 500, ALL, &[OneCaller, OneAttempt]),
    (Rule::DelegateRefuses, 100, ALL, ATTEMPTS),
    (Rule::CheckAttempts, 100, ALL, &[NoneLost]),
    (Rule::CheckNeedsTicket, 500, ALL, ATTEMPTS),
    (Rule::RefusalIsFinal, 2000, ALL, ATTEMPTS),
    (Rule::CancelByDelegate, 2000, ALL, &[FinishedStaysFinished]),
];

/// Rules that keep each tick of a rare and long job.
const NIGHTS: &[Control<Rule>] = &[
    (Rule::StaysAccepted, 200, ALL, &[Invariant::StaysAccepted]),
    (Rule::LatestNeedsIntactMasters, 200, ALL, &[InWindow]),
    (Rule::LateTicksInOrder, 200, ALL, &[Invariant::LateInOrder]),
    (Rule::ListTicksSinceEdit, 200, ALL, &[Invariant::Accounted]),
    (Rule::ListFailedTicks, 200, ALL, &[Invariant::Accounted]),
    (
        Rule::RepairOnlyFailed,
        200,
        ALL,
        &[Invariant::RepairRepeatsNothing],
    ),
    (Rule::SilenceAlarms, 200, ALL, &[Invariant::SilenceAlarms]),
    (
        Rule::RetryInterrupted,
        200,
        ALL,
        &[Invariant::InterruptRetried],
    ),
    (Rule::OfferRecords, 200, ALL, &[Invariant::Accounted]),
    (Rule::OfferClaims, 1000, ALL, ATTEMPTS),
    (Rule::ReportGap, 200, ALL, &[Invariant::Accounted]),
    (Rule::ReserveCapacity, 200, ALL, &[Invariant::RoomForOthers]),
];

/// Rules for releases that overlap or fail, and for a workload without routes.
const RELEASES: &[Control<Rule>] = &[
    (
        Rule::OneRevisionAtATime,
        200,
        ALL,
        &[Invariant::OneMigration],
    ),
    (
        Rule::NewerRevisionInFile,
        2000,
        ALL,
        &[Invariant::ReleaseOrder],
    ),
    (
        Rule::NewerRevisionInLedger,
        2000,
        ALL,
        &[Invariant::ReleaseOrder],
    ),
    (Rule::RoundForNewPod, 200, ALL, &[Invariant::GateOpens]),
    (
        Rule::RoundOnlyForNewPod,
        200,
        ALL,
        &[Invariant::RoundPerPod],
    ),
    (Rule::TryOtherWorkloads, 200, ALL, &[Invariant::RouteFound]),
    (
        Rule::RememberMissingRoute,
        200,
        ALL,
        &[Invariant::AskedOnce, Invariant::GateOpens],
    ),
];

/// Rules for agents whose configuration does not arrive.
const CUT_NODES: &[Control<Rule>] = &[
    (Rule::ResignIfOutdated, 20, ALL, &[Invariant::CurrentLeader]),
    (Rule::WaitForKubelet, 20, ALL, &[Invariant::LeaderStays]),
    (Rule::StayOutdated, 50, ALL, &[Invariant::CurrentLeader]),
    (Rule::LeadIfAlone, 20, ALL, &[SchedulesRun]),
];

/// Rules of the election, and the damage to runs without them.
const ELECTION: &[Control<&[election::Rule]>] = &[
    (&[election::Rule::ReadRound], 500, ALL, ATTEMPTS),
    (&[election::Rule::ClaimMajority], 1000, ALL, ATTEMPTS),
    // Without the rule, claims are ordered as text.
    (
        &[election::Rule::BallotOrder],
        5000,
        ALL,
        &[
            AttemptOnce,
            OneAttempt,
            FinishedStaysFinished,
            NoOverlap,
            NoneLost,
        ],
    ),
    // Without the rules, a process that takes over its pod's lease continues with the token of the former process.
    (
        &[election::Rule::FreshToken, election::Rule::StrictPromise],
        5000,
        ALL,
        &[OneCaller, TokenOnce],
    ),
    // Without the rule, a leader reports a result that the next leader does not know.
    (
        &[election::Rule::WriteBack],
        20,
        SCRIPT,
        &[FinishedStaysFinished],
    ),
    (&[election::Rule::MedianTime], 200, ALL, &[NotAhead]),
];

#[test]
#[ignore = "e2e"]
fn all_invariants_hold_in_many_worlds() {
    run_worlds(2_000);
}

#[test]
#[ignore = "e2e"]
fn all_invariants_hold_in_many_worlds_with_delegates() {
    run_worlds_with_delegates(1_500);
}

#[test]
fn a_report_from_before_the_clock_jumped_back_ends_no_new_attempt() {
    holds_with_seed(1_798_407_532_004_429);
}

#[test]
fn ticks_that_a_clock_jump_makes_due_before_an_edit_arrives_follow_the_former_timetable() {
    holds_with_seed(1_799_055_052_109_940);
}

#[test]
fn a_leader_that_was_paused_starts_no_run_that_its_successor_has_cancelled() {
    holds_with_seed(1_799_063_577_049_605);
}

#[test]
fn a_late_success_lets_no_other_release_migrate_beside_the_retry() {
    holds_with_seed(1_798_824_816_001_519);
}

#[test]
fn a_resume_that_was_not_saved_runs_no_tick_of_the_suspension() {
    holds_with_seed(1_798_824_816_016_310);
}

#[test]
fn a_deleted_record_that_returns_repeats_no_manual_run_of_a_schedule_that_was_removed() {
    holds_with_seed(1_798_419_500_001_538);
}

#[test]
fn a_wait_for_another_revision_ends_although_the_clock_is_corrected_at_its_deadline() {
    holds_with_seed(907);
}

#[test]
fn the_first_run_of_a_schedule_has_no_overlap_although_its_first_state_is_lost() {
    let mut rules = RuleSets::with_engine();
    rules.spreads = true;
    holds_in(1_798_947_933_002_398, rules);
}

#[test]
fn a_manual_run_starts_once_although_the_first_state_is_lost_and_the_next_leader_has_old_files() {
    let mut rules = RuleSets::with_engine();
    rules.spreads = true;
    holds_in(1_798_948_365_016_130, rules);
}

fn holds_with_seed(seed: u64) {
    holds_in(seed, RuleSets::with_engine());
}

fn holds_in(seed: u64, rules: RuleSets) {
    let (_, found) = run_all(seed..seed + 1, None, rules, Check::All, |_| true, |_| {});
    assert!(found.is_none(), "{found:?}");
}

fn with_nights(rules: Rules) -> RuleSets {
    RuleSets {
        engine: Some(rules),
        scenario: Scenario::Nights,
        ..RuleSets::default()
    }
}

#[test]
#[ignore = "e2e"]
fn each_tick_of_a_rare_and_long_job_is_accounted_for() {
    let (sum, found) = run_all(
        0..200,
        None,
        with_nights(Rules::default()),
        Check::All,
        |_| true,
        |_| {},
    );
    assert!(
        found.is_none(),
        "{found:?}; its trace: cargo run -p cabloy-sim -- --engine --nights --seed N"
    );
    assert!(
        sum.stats.calls > 2_000 && sum.stats.losses > 100,
        "not much happened: {sum:?}"
    );
}

#[test]
#[ignore = "e2e"]
fn every_rule_for_such_jobs_is_missed() {
    for (rule, worlds, profile, invariants) in NIGHTS {
        let name = format!("{rule:?}");
        let rules = with_nights(Rules::without(&[*rule]));
        assert!(
            missed(&name, rules, *worlds, *profile, invariants),
            "{name}"
        );
    }
}

fn with_releases(rules: Rules) -> RuleSets {
    RuleSets {
        engine: Some(rules),
        scenario: Scenario::Releases,
        ..RuleSets::default()
    }
}

#[test]
#[ignore = "e2e"]
fn migrations_are_safe_while_releases_overlap_fail_and_are_rolled_back() {
    let rules = with_releases(Rules::default());
    let (_, found) = run_all(0..300, None, rules, Check::All, |_| true, |_| {});
    assert!(
        found.is_none(),
        "{found:?}; its trace: cargo run -p cabloy-sim -- --engine --releases --seed N"
    );
}

#[test]
fn the_catch_up_after_a_failed_release_costs_no_new_tick() {
    let seed = 1_798_824_816_008_359;
    let rules = with_releases(Rules::default());
    let (_, found) = run_all(seed..seed + 1, None, rules, Check::All, |_| true, |_| {});
    assert!(found.is_none(), "{found:?}");
}

#[test]
fn the_old_time_of_a_silent_node_and_a_clock_that_jumps_ahead_may_end_an_attempt() {
    let seed = 1_798_977_453_068_633;
    let rules = with_releases(Rules::default());
    let (_, found) = run_all(seed..seed + 1, None, rules, Check::All, |_| true, |_| {});
    assert!(found.is_none(), "{found:?}");
}

#[test]
#[ignore = "e2e"]
fn every_rule_for_releases_is_missed() {
    for (rule, worlds, profile, invariants) in RELEASES {
        let name = format!("{rule:?}");
        let rules = with_releases(Rules::without(&[*rule]));
        assert!(
            missed(&name, rules, *worlds, *profile, invariants),
            "{name}"
        );
    }
}

fn with_cut_nodes(rules: Rules) -> RuleSets {
    RuleSets {
        engine: Some(rules),
        scenario: Scenario::CutNodes,
        ..RuleSets::default()
    }
}

#[test]
#[ignore = "e2e"]
fn a_leader_with_old_files_hands_over_only_to_a_candidate_with_newer_ones() {
    let rules = with_cut_nodes(Rules::default());
    let (_, found) = run_all(0..100, None, rules, Check::All, |_| true, |_| {});
    assert!(
        found.is_none(),
        "{found:?}; its trace: cargo run -p cabloy-sim -- --engine --cut-nodes --seed N"
    );
}

#[test]
#[ignore = "e2e"]
fn every_rule_for_old_files_is_missed() {
    for (rule, worlds, profile, invariants) in CUT_NODES {
        let name = format!("{rule:?}");
        let rules = with_cut_nodes(Rules::without(&[*rule]));
        assert!(
            missed(&name, rules, *worlds, *profile, invariants),
            "{name}"
        );
    }
}

fn with_delegates(rules: Rules) -> RuleSets {
    RuleSets {
        engine: Some(rules),
        spreads: true,
        ..RuleSets::default()
    }
}

#[test]
fn a_delegate_that_knows_of_a_jump_of_the_clock_refuses_a_late_start() {
    let seed = 1_798_487_053_002_268;
    let rules = with_delegates(Rules::default());
    let (_, found) = run_all(seed..seed + 1, None, rules, Check::All, |_| true, |_| {});
    assert!(found.is_none(), "{found:?}");
}

#[test]
fn a_delegate_that_cannot_know_of_a_jump_of_the_clock_breaks_no_invariant() {
    let seed = 1_798_512_078_001_981;
    let rules = with_delegates(Rules::default());
    let (_, found) = run_all(seed..seed + 1, None, rules, Check::All, |_| true, |_| {});
    assert!(found.is_none(), "{found:?}");
}

#[test]
fn a_former_leader_that_wakes_up_does_not_migrate_after_a_newer_release() {
    let seed = 1_798_824_816_006_160;
    let rules = with_releases(Rules::default());
    let (_, found) = run_all(seed..seed + 1, None, rules, Check::All, |_| true, |_| {});
    assert!(found.is_none(), "{found:?}");
}

fn run_worlds_with_delegates(worlds: u64) {
    let (sum, found) = run_all(
        0..worlds,
        None,
        with_delegates(Rules::default()),
        Check::All,
        |_| true,
        |_| {},
    );
    if let Some((seed, violation)) = found {
        panic!(
            "seed {seed}: {violation}; its trace: cargo run -p cabloy-sim -- --engine \
             --spread --seed {seed}"
        );
    }
    let Stats {
        calls_of_delegates,
        lost_starts,
        ..
    } = sum.stats;
    assert!(
        calls_of_delegates > 10 * worlds && lost_starts > worlds / 2,
        "not much happened: {sum:?}"
    );
}

fn run_worlds(worlds: u64) {
    let start = Instant::now();
    let (sum, found) = run_all(
        0..worlds,
        None,
        RuleSets::with_engine(),
        Check::All,
        |_| true,
        |_| {},
    );
    if let Some((seed, violation)) = found {
        panic!(
            "seed {seed}: {violation}; its trace: cargo run -p cabloy-sim -- --engine --seed {seed}"
        );
    }
    let Stats {
        calls,
        results,
        questions,
        events,
        engine_steps,
        ..
    } = &sum.stats;
    println!(
        "{} worlds, {engine_steps} steps of engines, {calls} calls, {questions} queries in {:?}",
        sum.seeds,
        start.elapsed()
    );
    assert!(
        *calls > 10 * worlds && *results > 10 * worlds,
        "not much happened: {sum:?}"
    );
    assert!(*questions > worlds, "few queries: {sum:?}");
    let rare = EVENTS
        .iter()
        .zip(events)
        .find(|(_, count)| **count < worlds / 10);
    assert!(rare.is_none(), "{rare:?} is rare");
}

#[test]
fn a_seed_repeats_itself() {
    let trace = |seed| cabloy_sim::run(seed, RuleSets::with_engine(), Check::All, true).trace;
    for seed in 0..5 {
        assert_eq!(trace(seed), trace(seed), "seed {seed}");
    }
}

fn missed(
    name: &str,
    rules: RuleSets,
    worlds: u64,
    profile: Option<u64>,
    invariants: &[Invariant],
) -> bool {
    let step = if profile.is_some() { PROFILES } else { 1 };
    let wanted = |invariant| invariants.contains(&invariant);
    let (_, found) = run_all(
        0..worlds * step,
        profile,
        rules,
        Check::DamageOnly,
        wanted,
        |_| {},
    );
    if let Some((seed, violation)) = &found {
        println!(
            "{name}: after {} of {worlds} worlds, by seed {seed}: {violation}",
            seed / step + 1
        );
    }
    found.is_some()
}

#[test]
#[ignore = "e2e"]
fn every_rule_is_missed() {
    let mut unnoticed = Vec::new();
    for (rule, worlds, profile, invariants) in CONTROLS {
        let rules = RuleSets {
            engine: Some(Rules::without(&[*rule])),
            ..RuleSets::default()
        };
        if !missed(&format!("{rule:?}"), rules, *worlds, *profile, invariants) {
            unnoticed.push(format!("{rule:?}"));
        }
    }
    for (rule, worlds, profile, invariants) in RUNNERS {
        let rules = with_delegates(Rules::without(&[*rule]));
        if !missed(&format!("{rule:?}"), rules, *worlds, *profile, invariants) {
            unnoticed.push(format!("{rule:?}"));
        }
    }
    for (rules, worlds, profile, invariants) in ELECTION {
        let rules = RuleSets {
            election: election::Rules::without(rules),
            ..RuleSets::with_engine()
        };
        if !missed(&format!("{rules:?}"), rules, *worlds, *profile, invariants) {
            unnoticed.push(format!("{rules:?}"));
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
        let known = CONTROLS
            .iter()
            .chain(RUNNERS)
            .chain(NIGHTS)
            .chain(RELEASES)
            .chain(CUT_NODES)
            .any(|(of, ..)| of == rule);
        assert!(known, "{rule:?} has no control");
    }
}

#[test]
#[ignore = "e2e"]
fn throttled_runs_take_no_reserve_hide_no_tick_and_repeat_nothing() {
    for seed in [
        258,
        2_517,
        3_748,
        1_798_470_730_017_643,
        1_798_473_495_001_842,
        1_798_473_495_004_016,
    ] {
        let rules = with_nights(Rules::default());
        let (_, found) = run_all(seed..seed + 1, None, rules, Check::All, |_| true, |_| {});
        assert!(found.is_none(), "{found:?}");
    }
}
