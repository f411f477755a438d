//! Checks that all invariants hold for many seeds.

use std::time::Instant;

use cabloy_redlock::rule::Rules;
use cabloy_sim::batch::run_all;
use cabloy_sim::{Check, FAULTS, Fault, MOVES, PROFILES, RuleSets, Stats};

#[test]
#[ignore = "e2e"]
fn all_invariants_hold_in_many_worlds() {
    run_worlds(100_000);
}

#[test]
#[ignore = "e2e"]
fn the_ledger_moves_in_many_worlds() {
    move_ledgers(10_000, RuleSets::default());
    move_ledgers(1000, RuleSets::with_engine());
}

/// In this world, the old and the new master both restart before the operator has seen the move end.
#[test]
fn a_move_ends_if_no_set_has_state_any_more() {
    holds_in(1_798_261_726_006_730, Rules::default().into());
}

/// In this world, the leader has old files, and the migration of the only other pod has failed.
#[test]
fn a_move_that_no_other_pod_can_make_ends_when_the_leader_gets_its_files() {
    holds_in(2410, RuleSets::with_engine());
}

/// In this world, an agent receives the release before the request, and holds the lock for a moment.
#[test]
fn an_agent_that_asks_for_the_lease_does_not_lose_it_to_a_passing_lock() {
    holds_in(49_909, Rules::default().into());
}

/// In this world, a machine stands still with its clock between a claim and its call.
#[test]
fn only_a_paused_machine_calls_after_a_final_result() {
    holds_in(1_798_261_726_000_672, RuleSets::with_engine());
}

/// In this world, a leader gives up a run and starts the next tick, but its state is lost.
#[test]
fn a_run_that_was_given_up_does_not_return_beside_the_next() {
    holds_in(1_798_261_726_008_899, RuleSets::with_engine());
}

fn holds_in(seed: u64, rules: RuleSets) {
    let (_, found) = run_all(seed..seed + 1, None, rules, Check::All, |_| true, |_| {});
    assert_eq!(found.map(|(_, violation)| violation.to_string()), None);
}

fn move_ledgers(worlds: u64, rules: RuleSets) {
    let seeds = 0..worlds * PROFILES;
    let (sum, found) = run_all(seeds, Some(MOVES), rules, Check::All, |_| true, |_| {});
    if let Some((seed, violation)) = found {
        let engine = rules.engine.map_or("", |_| " --engine");
        panic!(
            "seed {seed}: {violation}; its trace: cargo run -p cabloy-sim -- --seed {seed}{engine}"
        );
    }
    assert!(sum.stats.moves >= worlds, "few moves: {sum:?}");
}

fn run_worlds(seeds: u64) {
    let start = Instant::now();
    let (sum, found) = run_all(
        0..seeds,
        None,
        Rules::default(),
        Check::All,
        |_| true,
        |_| {},
    );
    if let Some((seed, violation)) = found {
        panic!("seed {seed}: {violation}; its trace: cargo run -p cabloy-sim -- --seed {seed}");
    }
    let Stats {
        steps,
        elections,
        claims,
        results,
        faults,
        ..
    } = &sum.stats;
    println!(
        "{} seeds, {steps} steps, {elections} elections in {:?}",
        sum.seeds,
        start.elapsed()
    );
    assert!(
        *elections > seeds && *claims > seeds && *results > seeds,
        "not much happened: {sum:?}"
    );
    // Only the worlds of `full_nodes.rs` fill a node, and that file counts their writes.
    let drawn = faults
        .iter()
        .zip(FAULTS)
        .filter(|(_, fault)| *fault != Fault::Fill);
    for (count, fault) in drawn {
        assert!(*count > seeds / 100, "{fault:?} is rare: {sum:?}");
    }
}

#[test]
fn a_seed_repeats_itself() {
    let trace = |seed| cabloy_sim::run(seed, Rules::default(), Check::All, true).trace;
    for seed in 0..20 {
        assert_eq!(trace(seed), trace(seed), "seed {seed}");
    }
}
