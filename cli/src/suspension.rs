//! What `cabloy suspend` and `cabloy resume` share: their options, and the wait for the leader.

use std::time::Duration;

use anyhow::anyhow;
use cabloy_diagnosis::schedule_state::{Health, ScheduleHealth};
use cabloy_model::problem::ProblemKind;
use cabloy_model::suspension::covers;
use cabloy_model::task_id::TaskId;
use clap::Args;
use jiff::Timestamp;
use tokio::time::Instant;

use crate::cluster::{Cluster, ClusterArgs};
use crate::exit_code::Failure;
use crate::leader_wait::{MAX_WAIT, wait_before_poll, warn_if_operator_is_down};
use crate::terminal;
use crate::user_request::{self, Names, includes, suspended_by_manifest};

/// Time for which the command waits for a new leader, before it assumes that none will take over.
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(3);

/// Options of both commands.
#[derive(Debug, Args)]
pub struct SuspendArgs {
    /// Names of schedules
    #[arg(value_name = "NAME", required_unless_present = "all")]
    pub names: Vec<String>,
    /// All schedules of the app
    #[arg(long, conflicts_with = "names")]
    pub all: bool,
    #[command(flatten)]
    pub cluster: ClusterArgs,
}

impl SuspendArgs {
    pub fn names(&self) -> Names {
        if self.all {
            Names::All
        } else {
            Names::These(self.names.clone())
        }
    }

    /// Returns the schedules as the subject of a sentence.
    pub fn subject(&self) -> String {
        match &self.names[..] {
            [] => "All schedules are".to_owned(),
            [name] => format!("{name} is"),
            names => format!("{} are", names.join(", ")),
        }
    }
}

/// What the leader is expected to do with the schedules.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Suspend,
    Resume,
}

impl Action {
    /// Returns whether the `suspended` names and wildcards have this effect on all of `names`.
    fn is_applied(self, names: &[String], suspended: &[String]) -> bool {
        names.iter().all(|name| {
            let is_suspended = suspended.iter().any(|part| covers(part, name));
            is_suspended == (self == Self::Suspend)
        })
    }
}

/// Waits until the leader has suspended or resumed the schedules. Without a leader, it is enough that the operator
/// has written the request into the agents' file. Each pod stops its native schedules by itself.
pub async fn await_leader(
    cluster: &Cluster,
    args: &SuspendArgs,
    action: Action,
) -> Result<(), Failure> {
    let started = Instant::now();
    let mut last_leader_at = started;
    let mut has_checked_operator = false;
    while started.elapsed() < MAX_WAIT {
        let resource = cluster.resource().await?;
        // If the user may not read pods or agents, the command relies on the status that the operator writes.
        let app = cluster
            .read(&resource, 1)
            .await
            .ok()
            .filter(|app| app.summary_only.is_none());
        let status = resource.status.clone().unwrap_or_default();
        let has_no_pod = match &app {
            Some(app) => app.pods.iter().all(|pod| pod.agent_version.is_none()),
            None => {
                status.is_written()
                    && status
                        .workloads
                        .iter()
                        .all(|workload| workload.replicas == Some(0))
            }
        };
        let has_leader = match &app {
            Some(app) => app.pods.iter().any(|pod| pod.leading),
            None => status.leader.is_some(),
        };
        if has_leader {
            last_leader_at = Instant::now();
        }
        let evaluation_of = |name: &String| {
            if let Some(schedule) = app.as_ref().and_then(|app| app.schedule(name).ok()) {
                return schedule.is_reported.then(|| schedule.evaluation.clone());
            }
            let stored = status.schedules.iter().find(|stored| stored.name == *name);
            match status.leader {
                Some(_) => Some(stored?.stored()?.evaluation),
                None => None,
            }
        };
        let excluded = suspended_by_manifest(&resource, &args.names());
        let mut names = user_request::names(&resource, Timestamp::now());
        names.retain(|name| {
            includes(&args.names(), name) && !excluded.contains(&TaskId::parse(name).name())
        });
        let has_acted = |evaluation: ScheduleHealth| {
            let is_suspended = evaluation.health == Health::Suspended;
            is_suspended == (action == Action::Suspend)
                && evaluation.problem != Some(ProblemKind::NotReported)
        };
        let is_leaderless = !has_leader && last_leader_at.elapsed() >= HANDOVER_TIMEOUT;
        // A script suspends the schedules before it deploys the repair of an app that is down.
        if has_no_pod || is_leaderless {
            let suspended = cluster.applied_suspensions(&resource).await;
            if suspended.is_some_and(|suspended| action.is_applied(&names, &suspended)) {
                terminal::print(if has_no_pod {
                    "No pod runs, so the request is stored. When one starts: "
                } else {
                    "No agent leads, so the request is stored. When one does: "
                });
                return Ok(());
            }
        } else if names
            .iter()
            .all(|name| evaluation_of(name).is_some_and(has_acted))
        {
            return Ok(());
        }
        if !has_checked_operator {
            has_checked_operator = true;
            warn_if_operator_is_down(cluster).await;
        }
        wait_before_poll(started.into_std()).await;
    }
    let state = match action {
        Action::Suspend => "still run",
        Action::Resume => "still be suspended",
    };
    let doctor = args.cluster.doctor();
    Err(anyhow!(
        "no leader has acted, so schedules may {state}. The request stays: it needs the \
         operator, a leader, and nodes that reach the API server; to check them: {doctor}"
    )
    .into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_is_applied_only_if_it_has_reached_each_schedule() {
        let names = ["bill.0of2", "app/shop.mail"].map(String::from);
        let suspended = ["bill", "app/*"].map(String::from);
        assert!(Action::Suspend.is_applied(&names, &suspended));
        assert!(!Action::Suspend.is_applied(&names, &suspended[..1]));
        assert!(!Action::Resume.is_applied(&names, &suspended[..1]));
        assert!(Action::Resume.is_applied(&names, &[]));
    }
}
