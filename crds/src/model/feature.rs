//! What agents of earlier releases cannot do. They ignore the fields of `agent.json` for it, so each agent lists its own
//! features in `/status`.

use std::collections::BTreeSet;

use strum::VariantArray;

/// Ability that a release has added. Agents report it by its name, which messages also show.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr, strum::VariantArray)]
#[strum(serialize_all = "camelCase")]
pub enum Feature {
    /// Cancels open runs.
    Cancel,
    /// Sends the user's headers.
    Headers,
    /// Keeps the history of runs.
    History,
    /// Sends messages.
    Notifications,
    /// Counts queues.
    Queues,
    /// Runs schedules on other pods than the leader's.
    RunOn,
    /// Repeats interrupted runs.
    OnInterrupt,
    /// Mentions people, names the environment and sends test messages.
    #[strum(serialize = "mentions, environment and test messages")]
    Mentions,
    /// Dismisses failed or missed ticks.
    Dismiss,
    /// Removes failed jobs, and reads their data.
    #[strum(serialize = "the removal of jobs")]
    JobRemoval,
    /// Lists and repeats failed or missed ticks.
    Repairs,
    /// Tests connections.
    #[strum(serialize = "unproved")]
    ConnectionTests,
    /// Watches native schedules, and retries jobs.
    #[strum(serialize = "native schedules and failed jobs")]
    NativeWork,
    /// Shows jobs in any state, cancels a job, and selects failed ones by a pattern.
    #[strum(serialize = "jobs that have not failed, and the search of failed ones")]
    JobStates,
}

impl Feature {
    /// All features of this release.
    pub const ALL: &[Self] = Self::VARIANTS;

    /// Returns the name.
    #[must_use]
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Returns the names of all features of this release.
    #[must_use]
    pub fn names() -> BTreeSet<String> {
        Self::ALL
            .iter()
            .map(|feature| feature.name().to_owned())
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_names_are_those_that_released_agents_report() {
        let names: Vec<_> = Feature::ALL.iter().map(|feature| feature.name()).collect();
        let released = "cancel|headers|history|notifications|queues|runOn|onInterrupt|\
            mentions, environment and test messages|dismiss|the removal of jobs|repairs|unproved|\
            native schedules and failed jobs";
        assert!(names.join("|").starts_with(released), "{names:?}");
    }
}
