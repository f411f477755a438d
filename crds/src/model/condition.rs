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
    /// The masters of role `redlock` are available, have a safe configuration, and keep their data.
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
