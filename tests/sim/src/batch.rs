//! Runs many seeds on all cores.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::thread;

use crate::profile::PROFILES;
use crate::simulation::{Check, Outcome, RuleSets, Stats, run};
use crate::{Invariant, Violation};

/// Totals of many simulations.
#[derive(Clone, Debug, Default)]
pub struct BatchResult {
    /// Number of simulations.
    pub seeds: u64,
    /// Counters of all simulations.
    pub stats: Stats,
    /// Broken invariants: the seeds that break each.
    pub broken: BTreeMap<Invariant, std::collections::BTreeSet<u64>>,
}

impl BatchResult {
    fn add(&mut self, seed: u64, outcome: &Outcome) {
        if let Some(Violation { invariant, .. }) = outcome.violation {
            self.broken.entry(invariant).or_default().insert(seed);
        }
        self.seeds += 1;
        self.stats.add(&outcome.stats);
    }
}

/// Runs the simulations of `seeds` until one breaks a `wanted` invariant. Returns the totals and the lowest such seed.
/// With `profile`, only the seeds of this profile run.
pub fn run_all(
    seeds: Range<u64>,
    profile: Option<u64>,
    rules: impl Into<RuleSets>,
    check: Check,
    wanted: impl Fn(Invariant) -> bool + Sync,
    progress: impl Fn(&BatchResult) + Sync,
) -> (BatchResult, Option<(u64, Violation)>) {
    let rules = rules.into();
    let next = AtomicU64::new(seeds.start);
    let end = AtomicU64::new(seeds.end);
    let sum = Mutex::new(BatchResult::default());
    let found = Mutex::new(None);
    let worker = || {
        loop {
            let seed = next.fetch_add(1, Ordering::Relaxed);
            if seed >= end.load(Ordering::Relaxed) {
                return;
            }
            if profile.is_some_and(|profile| seed % PROFILES != profile) {
                continue;
            }
            let outcome = run(seed, rules, check, false);
            let mut all = sum.lock().unwrap_or_else(PoisonError::into_inner);
            all.add(seed, &outcome);
            if all.seeds.is_multiple_of(10_000) {
                progress(&all);
            }
            drop(all);
            if let Some(violation) = outcome
                .violation
                .filter(|violation| wanted(violation.invariant))
            {
                // Other threads may still find a lower seed.
                end.fetch_min(seed, Ordering::Relaxed);
                let mut found = found.lock().unwrap_or_else(PoisonError::into_inner);
                if found.as_ref().is_none_or(|(lowest, _)| seed < *lowest) {
                    *found = Some((seed, violation));
                }
            }
        }
    };
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(worker);
        }
    });
    let into = PoisonError::into_inner;
    (
        sum.into_inner().unwrap_or_else(into),
        found.into_inner().unwrap_or_else(PoisonError::into_inner),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assert_invariants_hold(worlds: u64, rules: RuleSets) {
        let (_, found) = run_all(0..worlds, None, rules, Check::All, |_| true, |_| {});
        assert!(found.is_none(), "{found:?}");
    }

    // These run without optimization, so they are short. `make e2e` runs the same worlds, and many more.
    #[test]
    fn all_invariants_of_the_election_hold_in_each_profile() {
        assert_invariants_hold(3 * PROFILES, RuleSets::default());
    }

    #[test]
    fn all_invariants_of_the_engine_hold_in_each_profile() {
        assert_invariants_hold(PROFILES, RuleSets::with_engine());
    }

    #[test]
    fn all_invariants_hold_with_overlapping_releases() {
        let mut rules = RuleSets::with_engine();
        rules.scenario = crate::simulation::Scenario::Releases;
        assert_invariants_hold(2, rules);
    }

    #[test]
    fn all_invariants_hold_with_delegates_in_each_profile() {
        let mut rules = RuleSets::with_engine();
        rules.spreads = true;
        assert_invariants_hold(PROFILES, rules);
    }
}
