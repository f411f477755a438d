//! Checks what holds if a node hides that it was restarted.

use cabloy_redlock::rule::Rules;
use cabloy_sim::batch::run_all;
use cabloy_sim::{Check, Invariant, RuleSets};

fn first_broken(
    nodes: usize,
    check: Check,
    wanted: impl Fn(Invariant) -> bool + Sync,
) -> Option<String> {
    let rules = RuleSets {
        hides_one_of: Some(nodes),
        ..Rules::default().into()
    };
    let (sum, found) = run_all(0..5000, None, rules, check, wanted, |_| {});
    println!("{:?}", sum.broken);
    found.map(|(seed, violation)| format!("seed {seed}: {violation}"))
}

#[test]
#[ignore = "e2e"]
fn an_agent_leads_in_time_though_the_only_node_hides_it() {
    // Runs around a restart with older data may repeat, and two agents may believe that they lead until the next renewal.
    // But an agent leads again in time, and no token leads twice.
    let broken = first_broken(1, Check::All, |invariant| {
        matches!(invariant, Invariant::Liveness | Invariant::TokenOnce)
    });
    assert_eq!(broken, None);
}

#[test]
#[ignore = "e2e"]
fn one_of_three_nodes_must_not_hide_it() {
    let broken = first_broken(3, Check::DamageOnly, |invariant| {
        matches!(
            invariant,
            Invariant::ClaimsKnown | Invariant::ResultsKnown | Invariant::TokenOnce
        )
    });
    assert!(broken.is_some(), "no harm is seen");
}
