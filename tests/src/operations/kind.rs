//! The kinds of operations: what each may disturb, and which can run together.

use std::fmt::{self, Display};

use clap::ValueEnum;

/// A kind of operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Kind {
    /// Deploys the next version of the app.
    Deploy,
    /// Deploys a version whose migration takes longer than a lease.
    SlowMigration,
    /// Deploys a version whose migration fails, rolls back, and deploys the same version after a repair.
    FailingMigration,
    /// Deploys the next version while the migration of another one runs.
    DeployDuringMigration,
    /// Adds a startup task that is a command, deploys the next version, and removes the task.
    DeployWithCommand,
    /// Deploys the next version together with other changes, as one commit does. The operator may be late.
    OneCommit,
    /// Deploys a real app whose framework migrates it, because a module has a higher `fileVersion`.
    FileVersion,
    /// Does the same with three pods and two tenants. The migration fails, its fix takes two minutes, and loses a pod.
    TroubledFileVersion,
    /// Runs a release of a real app with other schedules in a canary, and scales that to zero.
    WithdrawnCanary,
    /// Deploys such a release while the Deployment of a worker is paused.
    PausedWorker,
    /// Deletes the Deployment of a real app, and creates it with a version whose migration is slow.
    RecreateDeployment,
    /// Rolls back to the previous revision that has an agent and the same `fileVersion`.
    RollBack,
    /// Restarts the pods of the app.
    Restart,
    /// Changes the number of pods.
    Scale,
    /// Edits a field of the resource.
    Edit,
    /// Moves role `redlock` to other masters.
    MoveRedlock,
    /// Moves role `queue` with its jobs to another Redis server or database.
    MoveQueue,
    /// Moves the whole Redis of a real app to another server or database, by an edit of connection `default`.
    MoveRedis,
    /// Does the same after the old server has become full.
    MoveFromFull,
    /// Does the same after the old server has become a replica.
    MoveFromReadOnly,
    /// Does the same after the old server has lost its data.
    MoveFromEmptied,
    /// Does the same while the old server restarts with its data.
    MoveFromRestarting,
    /// Gives a role a connection that does not work, and then corrects or reverts the edit.
    WrongEdit,
    /// Restarts a Redis server, which loses its data.
    RestartRedis,
    /// Moves Service `redis-main` to a replica, which becomes the master.
    FailOver,
    /// Changes the password of each Redis server.
    ChangePassword,
    /// Upgrades the chart, or takes the last upgrade back.
    UpgradeChart,
    /// Kills the operator.
    KillOperator,
    /// Restarts the API server, and edits the resource as soon as it is back.
    RestartApiServer,
    /// Kills the leader's agent. The app beside it lives on.
    KillAgent,
    /// Kills the leader's pod without a grace period.
    KillLeader,
    /// Deletes the leader's pod.
    DeleteLeader,
    /// Evicts the app's pods from the Kubernetes node, then makes it schedulable again.
    Drain,
    /// Drains a second node, on which the leader runs.
    DrainNode,
    /// Switches that node off during a long job, and follows the advice of the status.
    PowerLoss,
    /// Cuts that node off from the API server, and deploys the next version meanwhile.
    NoApiServer,
    /// Deletes the resource and creates it again.
    Recreate,
    /// Harm: the app answers schedule `report` with an error.
    AppFails,
    /// Harm: the app does not answer schedule `report`.
    AppHangs,
    /// Harm: the app closes each connection.
    AppDown,
    /// Harm: the workload has no pod.
    NoPods,
    /// Harm: role `redlock` names a host that does not exist.
    WrongHost,
    /// Harm: the masters refuse the app's password.
    WrongPassword,
    /// Harm: a connection names a Secret that does not exist.
    MissingSecret,
    /// Harm: all schedules are suspended.
    Suspend,
    /// Harm: the clocks of the masters are a day ahead.
    WrongClock,
    /// Gives a running real app its resource. Only the first step does that.
    #[value(skip)]
    Adopt,
    /// Deletes the resource of a real app for good. Only the last step does that.
    #[value(skip)]
    Remove,
}

impl Kind {
    /// Operations of the stand-in as a generic app. The others edit fields that only a framework has.
    pub const OF_GENERIC_APP: [Self; 13] = [
        Self::Deploy,
        Self::SlowMigration,
        Self::FailingMigration,
        Self::DeployDuringMigration,
        Self::DeployWithCommand,
        Self::OneCommit,
        Self::RollBack,
        Self::Restart,
        Self::Scale,
        Self::MoveRedlock,
        Self::KillOperator,
        Self::RestartApiServer,
        Self::DeleteLeader,
    ];

    /// Returns the kinds of the stand-in. It has no data whose move could be checked.
    #[must_use]
    pub fn of_stand_in() -> Vec<Self> {
        Self::value_variants()
            .iter()
            .copied()
            .filter(|kind| kind.old_server().is_none() && !kind.needs_framework())
            .collect()
    }

    /// Returns whether the operation deploys releases that only a real app has.
    #[must_use]
    pub fn needs_framework(self) -> bool {
        matches!(
            self,
            Self::FileVersion
                | Self::TroubledFileVersion
                | Self::WithdrawnCanary
                | Self::PausedWorker
                | Self::RecreateDeployment
        )
    }

    /// Returns whether the operation deploys versions with a slow or failing migration.
    #[must_use]
    pub fn disturbs_migration(self) -> bool {
        matches!(
            self,
            Self::SlowMigration
                | Self::FailingMigration
                | Self::DeployDuringMigration
                | Self::OneCommit
        )
    }

    /// Returns whether jobs may move to another server.
    #[must_use]
    pub fn moves_jobs(self) -> bool {
        matches!(self, Self::MoveQueue | Self::OneCommit) || self.old_server().is_some()
    }

    /// Returns whether the app or its agent may be killed during a call. Then its run is retried.
    #[must_use]
    pub fn cuts_calls(self) -> bool {
        // A pod without the preload does not finish its jobs.
        matches!(
            self,
            Self::KillLeader | Self::KillAgent | Self::PowerLoss | Self::Adopt
        )
    }

    /// Returns whether the leader or a worker may lose its lock during a run. Then the run is retried.
    #[must_use]
    pub fn cuts_locks(self) -> bool {
        use Kind::{AppDown, WrongClock, WrongHost, WrongPassword};
        matches!(self, AppDown | WrongHost | WrongPassword | WrongClock)
    }

    /// Returns whether the app may be unavailable for a moment.
    #[must_use]
    pub fn cuts_requests(self) -> bool {
        // Without the resource, pods do not pause before they stop.
        matches!(
            self,
            Self::KillLeader
                | Self::Drain
                | Self::PowerLoss
                | Self::Adopt
                | Self::Recreate
                | Self::RecreateDeployment
                | Self::AppDown
                | Self::NoPods
                | Self::WrongPassword
        ) || self.harms_old_server()
    }

    /// Returns whether there may be no schedules for a moment.
    #[must_use]
    pub fn stops_schedules(self) -> bool {
        self.cuts_locks() || matches!(self, Self::Recreate | Self::NoPods | Self::Suspend)
    }

    /// Returns whether the operation changes the part of the Deployment that its owner wrote.
    #[must_use]
    pub fn edits_workload(self) -> bool {
        matches!(
            self,
            Self::Deploy
                | Self::DeployWithCommand
                | Self::RollBack
                | Self::Restart
                | Self::Scale
                | Self::NoPods
                | Self::WrongEdit
                | Self::NoApiServer
                | Self::Adopt
        ) || self.disturbs_migration()
            || self.needs_framework()
    }

    /// Returns whether the operation needs the name of the leader's pod.
    fn needs_leader(self) -> bool {
        matches!(
            self,
            Self::KillAgent | Self::KillLeader | Self::DeleteLeader
        )
    }

    /// Returns whether two operations can run at the same time.
    pub(super) fn goes_with(self, other: Self) -> bool {
        let conflicts = |one, another| match one {
            // For a moment, the resource does not exist. It cannot be patched, and names no leader.
            Self::Recreate => {
                matches!(another, Self::Edit | Self::MoveRedlock)
                    || another.moves_jobs()
                    || another.needs_leader()
            }
            // The old or the new set of masters may consist of this one server. And it is unknown which of two
            // servers has the app's data at the restart.
            Self::MoveRedlock | Self::MoveRedis => another == Self::RestartRedis,
            // Other operations need a healthy server, or would end its failure.
            one if one.harms_old_server() => another != Self::KillOperator,
            // It brings its own deploy, and checks that nothing else replaces a pod.
            Self::WrongEdit => !matches!(
                another,
                Self::KillOperator | Self::KillAgent | Self::UpgradeChart
            ),
            // The first stops the operator itself. During the second, the commands of others would fail.
            Self::OneCommit | Self::RestartApiServer => true,
            // It waits for its own deploys. A killed agent would leave the attempt open for ten minutes.
            one if one.disturbs_migration() => another != Self::KillOperator,
            // It counts the runs in its own release, and a killed pod would add one.
            Self::DeployWithCommand => another != Self::KillOperator,
            // These run commands on the server.
            Self::FailOver | Self::ChangePassword => {
                matches!(another, Self::RestartRedis | Self::FailOver)
            }
            // A pod that another operation starts would hide a wrong timetable, or have too low a `fileVersion`.
            one if one.needs_framework() => true,
            one if one.needs_second_node() => true,
            one => one.is_harm() || one.needs_leader() && another.needs_leader(),
        };
        self != other && !conflicts(self, other) && !conflicts(other, self)
    }
}

impl Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.to_possible_value() {
            Some(value) => f.write_str(value.get_name()),
            None => f.write_str(&format!("{self:?}").to_lowercase()),
        }
    }
}
