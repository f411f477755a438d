//! Conditions in the status of a `CabloyCluster`. `problem.rs` says which problems each one shows.

/// Condition of a `CabloyCluster`.
///
/// `Ready`, `Reconciling` and `Stalled` are not included, because they summarize these conditions.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    strum::IntoStaticStr,
    strum::VariantArray,
)]
pub enum ConditionType {
    /// The resource is valid.
    Accepted,
    /// All workloads have their configuration and their agent.
    WorkloadsApplied,
    /// All pods run the newest revision and are ready.
    RolledOut,
    /// Data of roles whose server was edited is on the new servers.
    DataMoved,
    /// All startup tasks are done.
    StartupsDone,
    /// The lock servers are available, have a safe configuration, and keep their data.
    RedisHealthy,
    /// An agent leads.
    LeaderElected,
    /// The agents answer, have their files, and reach the app.
    AgentsHealthy,
    /// No schedule has a problem.
    SchedulesHealthy,
}

impl ConditionType {
    /// All conditions, in the order of the status.
    pub const ALL: &[Self] = strum::VariantArray::VARIANTS;

    /// Returns the name.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// Returns whether the condition depends on reports of agents.
    #[must_use]
    pub fn is_reported_by_agents(self) -> bool {
        match self {
            Self::Accepted | Self::WorkloadsApplied | Self::RolledOut | Self::DataMoved => false,
            Self::StartupsDone
            | Self::RedisHealthy
            | Self::LeaderElected
            | Self::AgentsHealthy
            | Self::SchedulesHealthy => true,
        }
    }
}

/// Status of a condition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
pub enum ConditionStatus {
    /// There is evidence that the condition holds.
    True,
    /// It does not hold.
    False,
    /// Nothing shows whether it holds.
    Unknown,
}

impl ConditionStatus {
    /// Returns the text that Kubernetes stores.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// The types of Kubernetes have the status as a text.
impl PartialEq<ConditionStatus> for String {
    fn eq(&self, status: &ConditionStatus) -> bool {
        self == status.as_str()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_status_equals_only_its_text_in_kubernetes() {
        let all = [
            ConditionStatus::True,
            ConditionStatus::False,
            ConditionStatus::Unknown,
        ];
        for (text, status) in ["True", "False", "Unknown"].into_iter().zip(all) {
            let stored = text.to_owned();
            let equal: Vec<_> = all.into_iter().filter(|other| stored == *other).collect();
            assert_eq!(equal, [status]);
        }
    }
}
