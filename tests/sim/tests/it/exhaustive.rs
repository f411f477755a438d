//! Runs the model checker over all scenarios, with all rules and with removed rules.

use std::time::Duration;

use cabloy_sim::check::control::{self, CONTROLS};
use cabloy_sim::check::scenario::SCENARIOS;
use cabloy_sim::check::{SearchOrder, explore};
use cabloy_sim::switchover;
use strum::VariantArray as _;

/// Timeout of a scenario. Each needs seconds of CPU time, but gets only what other tests leave.
const LIMIT: Duration = Duration::from_mins(20);

/// Environment variables extend the search: `CHECK_LARGER=1` (or higher) raises the bounds, and `CHECK_SECONDS=3600`
/// sets the time limit of each scenario.
#[test]
#[ignore = "nightly"]
fn nightly_invariants_hold_in_every_state() {
    let parameter = |name| {
        std::env::var(name)
            .ok()
            .map(|value| value.parse::<u64>().unwrap())
    };
    let larger = u8::try_from(parameter("CHECK_LARGER").unwrap_or(0)).unwrap();
    let limit = parameter("CHECK_SECONDS").map_or(LIMIT, Duration::from_secs);
    // Larger scenarios may exceed the time limit. A breadth-first search would also exceed the memory.
    let first = if larger > 0 {
        SearchOrder::DepthFirst
    } else {
        SearchOrder::BreadthFirst
    };
    let mut states = 0;
    let mut failed = Vec::new();
    for scenario in SCENARIOS {
        let report = explore(
            &scenario.larger(larger),
            control::without(&[]),
            None,
            first,
            limit,
        );
        println!("{report}");
        states += report.states;
        if report.broken.is_some() || !report.missed.is_empty() || !(report.ended || larger > 0) {
            failed.push(scenario.name);
        }
    }
    println!("{states} states in {} scenarios", SCENARIOS.len());
    assert!(failed.is_empty(), "{failed:?}");
}

#[test]
#[ignore = "nightly"]
fn nightly_a_rule_that_is_taken_away_is_missed() {
    let mut unseen = Vec::new();
    for control in CONTROLS {
        let scenario = SCENARIOS
            .iter()
            .find(|scenario| scenario.name == control.scenario)
            .unwrap();
        let report = explore(
            scenario,
            control.rules(),
            Some(control.invariant),
            SearchOrder::BreadthFirst,
            LIMIT,
        );
        let Some((_, path)) = &report.broken else {
            unseen.push(control.rules);
            continue;
        };
        println!(
            "without {:?}: seen after {} states, {} steps from the start",
            control.rules,
            report.states,
            path.len()
        );
    }
    assert!(unseen.is_empty(), "{unseen:?}");
}

#[test]
#[ignore = "e2e"]
fn invariants_hold_in_every_state_of_a_switchover() {
    for scenario in switchover::SCENARIOS {
        let report = switchover::explore(scenario, None);
        println!("{}: {} states", scenario.name, report.states);
        assert_eq!(report.broken, None, "{}", scenario.name);
        assert!(report.can_finish, "{} never ends", scenario.name);
    }
}

#[test]
#[ignore = "e2e"]
fn a_switchover_needs_each_of_its_rules() {
    for (rule, name) in switchover::CONTROLS {
        let scenario = switchover::SCENARIOS
            .iter()
            .find(|scenario| scenario.name == *name)
            .unwrap();
        let report = switchover::explore(scenario, Some(*rule));
        let (invariant, steps) = report
            .broken
            .unwrap_or_else(|| panic!("{rule:?} is not missed in {name}"));
        println!(
            "without {rule:?}, it is false that {invariant}: {}",
            steps.join(", ")
        );
    }
    for rule in switchover::Rule::VARIANTS {
        let has_control = switchover::CONTROLS
            .iter()
            .any(|(removed, _)| removed == rule);
        assert!(has_control, "{rule:?} has no control");
    }
}
