//! Removed rules, and the invariant that breaks without them.

use cabloy_redlock::rule::{Rule, Rules};

use super::model_state::ModelInvariant;

/// Rules about clocks. They are always off here, because safety must not depend on clocks.
const CLOCKS: [Rule; 2] = [Rule::Quarantine, Rule::ClockCheck];

/// A set of removed rules.
#[derive(Clone, Copy, Debug)]
pub struct Control {
    /// The rules. There are several where one rule covers for another one within the bounds of the scenario.
    pub rules: &'static [Rule],
    /// The invariant that breaks.
    pub invariant: ModelInvariant,
    /// Name of the scenario.
    pub scenario: &'static str,
}

impl Control {
    /// Returns all rules except these and those about clocks.
    #[must_use]
    pub fn rules(&self) -> Rules {
        without(self.rules)
    }
}

/// Returns all rules except `rules` and those about clocks.
#[must_use]
pub fn without(rules: &[Rule]) -> Rules {
    Rules::without(&[&CLOCKS, rules].concat())
}

/// All controls.
pub const CONTROLS: &[Control] = &[
    control(
        &[Rule::AmnesiacsAreSilent],
        ModelInvariant::AmnesiacsSilent,
        "loss",
    ),
    control(
        &[Rule::AmnesiacsAreSilent],
        ModelInvariant::KnowsAttempts,
        "claim and loss",
    ),
    control(&[Rule::StrictPromise], ModelInvariant::TokenOnce, "contest"),
    control(
        &[Rule::FencedPut],
        ModelInvariant::KnowsAttempts,
        "claim and election",
    ),
    control(
        &[Rule::ClaimMajority],
        ModelInvariant::KnowsAttempts,
        "claim and election",
    ),
    control(
        &[Rule::ReadRound],
        ModelInvariant::KnowsAttempts,
        "claim and election",
    ),
    control(
        &[Rule::LateGrant],
        ModelInvariant::KnowsAttempts,
        "claim and election",
    ),
    control(
        &[Rule::WriteBack],
        ModelInvariant::KnowsReadings,
        "half a claim, read",
    ),
    control(
        &[Rule::FencedRead],
        ModelInvariant::KnowsAttempts,
        "claim and loss",
    ),
    control(
        &[Rule::SeedFence],
        ModelInvariant::KnowsAttempts,
        "claim and loss",
    ),
    control(
        &[Rule::PutOrder],
        ModelInvariant::KnowsAttempts,
        "second attempt",
    ),
    control(
        &[Rule::ClaimRefusal],
        ModelInvariant::DoneIsDone,
        "result and claim",
    ),
    control(
        &[Rule::StickyResults],
        ModelInvariant::KnowsResults,
        "result between elections",
    ),
    control(
        &[Rule::UnionOfResults],
        ModelInvariant::KnowsResults,
        "result between elections",
    ),
    control(
        &[Rule::FinishTwice],
        ModelInvariant::KnowsResults,
        "result and loss",
    ),
    control(
        &[Rule::SeedInFlight, Rule::IgnoreOldIncarnations],
        ModelInvariant::KnowsAttempts,
        "half a claim",
    ),
    control(
        &[Rule::SeedOneIncarnation],
        ModelInvariant::KnowsAttempts,
        "seed twice",
    ),
    control(
        &[Rule::SeedAmnesiacOnly, Rule::SeedOneIncarnation],
        ModelInvariant::KnowsAttempts,
        "seed twice",
    ),
    control(
        &[Rule::BootstrapConfirm],
        ModelInvariant::KnowsAttempts,
        "paused bootstrap",
    ),
];

const fn control(
    rules: &'static [Rule],
    invariant: ModelInvariant,
    scenario: &'static str,
) -> Control {
    Control {
        rules,
        invariant,
        scenario,
    }
}
