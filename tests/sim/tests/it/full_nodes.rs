//! Checks that the election is safe on nodes without free memory, and that its records stay few there.

use cabloy_sim::batch::run_all;
use cabloy_sim::{Check, FullNodes, Invariant, RuleSets, Stats};

/// Upper bound for the records of a world's schedules and tasks, however many runs it has.
const MAX_RECORDS: usize = 100;

fn stats_of(worlds: u64, rules: RuleSets) -> Stats {
    let (sum, found) = run_all(0..worlds, None, rules, Check::All, |_| true, |_| {});
    assert!(found.is_none(), "{found:?}");
    sum.stats
}

fn with_full_nodes(rules: RuleSets) -> RuleSets {
    RuleSets {
        full_nodes: Some(FullNodes::RefuseNobody),
        ..rules
    }
}

fn run_worlds(worlds: u64) {
    stats_of(4 * worlds, with_full_nodes(RuleSets::default()));

    let full = stats_of(worlds, with_full_nodes(RuleSets::with_engine()));
    println!("{full:?}");
    assert!(full.writes_while_full > 100 * worlds, "{full:?}");
    assert!(full.most_records <= MAX_RECORDS, "{full:?}");
}

#[test]
fn all_invariants_hold_on_full_nodes() {
    run_worlds(10);
}

#[test]
#[ignore = "e2e"]
fn all_invariants_hold_on_full_nodes_in_many_worlds() {
    run_worlds(500);
}

#[test]
fn nobody_leads_if_full_nodes_refuse_the_election() {
    let rules = RuleSets {
        full_nodes: Some(FullNodes::RefuseAll),
        ..RuleSets::default()
    };
    let is_liveness = |invariant| invariant == Invariant::Liveness;
    let (_, found) = run_all(0..100, None, rules, Check::All, is_liveness, |_| {});
    assert!(found.is_some(), "no harm is seen");
}
