//! Startup tasks: which ones belong to a pod, in which order they run, and when the pod's gate opens.
//!
//! A task runs only on the code that it belongs to. So a pod knows only the tasks of its own revision.
//!
//! * `blocks`: stopped attempts, after which only a person starts the next one
//! * `capabilities`: the targets that the pod can run now
//! * `order`: the tasks that a task waits for
//! * `other_revisions`: what the agent's file says about the same task in other releases and workloads
//! * `next_step`: whether this pod runs a task now, waits, or leaves it to others
//! * `status`: the same in words

mod blocks;
mod capabilities;
mod next_step;
mod order;
mod other_revisions;
mod status;

use cabloy_model::enums::{OnTimeout, StartupRun};
use cabloy_model::files::agent_config::{AgentFile, Revision, Startup};

pub use self::blocks::Blocks;
pub use self::capabilities::Capabilities;
pub use self::next_step::StartupRuns;
pub(crate) use self::next_step::{OtherWorkloads, TaskPod, TaskStep};
use self::other_revisions::OtherRevisions;
use crate::record_id::RecordId;
use crate::runs::Policy;
use crate::safeguards::{Rule, Rules};

/// Revision of the tasks of an app outside Kubernetes, if the file contains none.
const NO_REVISION: &str = "none";

/// Where an agent runs. This decides which tasks belong to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RuntimeEnvironment {
    /// In a pod of a workload. The value is the revision hash in the pod's labels.
    Pod(String),
    /// In a pod without a revision label, such as one of a Job. It runs no schedules and no tasks.
    PodWithoutRevision,
    /// Outside Kubernetes. The revision hash may be empty.
    OutsideKubernetes(String),
}

impl RuntimeEnvironment {
    /// Returns the revision hash, or an empty string if there is none.
    #[must_use]
    pub fn hash(&self) -> &str {
        match self {
            Self::Pod(hash) | Self::OutsideKubernetes(hash) => hash,
            Self::PodWithoutRevision => "",
        }
    }
}

/// A startup task of the pod's own revision.
#[derive(Clone, Debug, PartialEq)]
pub struct Task {
    /// Settings in the agent's file.
    pub startup: Startup,
    /// Revision for which the task counts as done. Empty for `OncePerPod`.
    pub revision: String,
    pub(crate) others: OtherRevisions,
    /// Whether no pod of the app serves, so that a failure of the task is an outage.
    pub(crate) has_no_ready_pod: bool,
}

impl Task {
    /// Returns the id of the task's record. A task with `OncePerPod` has no record, but a similar id.
    #[must_use]
    pub fn id(&self) -> String {
        match self.startup.run {
            StartupRun::OncePerRevision => {
                RecordId::Startup(&self.startup.name, &self.revision).to_string()
            }
            StartupRun::OncePerPod => RecordId::PodStartup(&self.startup.name).to_string(),
        }
    }

    /// Returns the settings for attempts.
    #[must_use]
    pub fn policy(&self) -> Policy {
        policy(&self.startup)
    }

    pub(crate) fn blocks(&self) -> Blocks<'_> {
        Blocks {
            startup: &self.startup,
            has_no_ready_pod: self.has_no_ready_pod,
        }
    }
}

/// Returns the settings for the attempts of a task. An attempt without a result is retried, because the task must be
/// done. [`Blocks`] has the exceptions.
fn policy(startup: &Startup) -> Policy {
    Policy {
        timeout: startup.timeout(),
        retry: startup.retry.clone(),
        on_timeout: OnTimeout::Retry,
        on_interrupt: cabloy_model::enums::OnInterrupt::Fail,
    }
}

/// Adds a revision to the file if there is no operator. All tasks that run once per revision belong to it.
pub fn assume_revision(file: &mut AgentFile, hash: &str) {
    let tasks = file
        .startups
        .iter()
        .filter(|startup| startup.run == StartupRun::OncePerRevision);
    let revision = Revision {
        startups: tasks
            .map(|startup| (startup.name.clone(), hash.to_owned()))
            .collect(),
        ..Revision::default()
    };
    file.revisions.insert(hash.to_owned(), revision);
}

/// Returns whether the pod's workload has a newer revision than the pod.
#[must_use]
pub fn is_outdated(file: &AgentFile, environment: &RuntimeEnvironment) -> bool {
    let revision = file.revisions.get(environment.hash());
    revision.is_some_and(|revision| revision.outdated)
}

/// Startup tasks of one pod.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct StartupPlan {
    /// Tasks in the order of the agent's file.
    pub tasks: Vec<Task>,
    pub(crate) rules: Rules,
}

/// The agent's file does not contain the pod's revision yet.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the operator has not described revision {0:?} of this pod; the agent continues without \
     it after 30 s at the latest"
)]
pub struct UnknownRevision(pub String);

impl StartupPlan {
    /// Creates the plan of a pod.
    ///
    /// # Errors
    /// Fails if the file does not contain the pod's revision.
    pub fn new(
        file: &AgentFile,
        environment: &RuntimeEnvironment,
    ) -> Result<Self, UnknownRevision> {
        Self::with_rules(Rules::default(), file, environment)
    }

    /// Works like [`StartupPlan::new`], but follows `rules`.
    ///
    /// # Errors
    /// Fails if the file does not contain the pod's revision.
    pub fn with_rules(
        rules: Rules,
        file: &AgentFile,
        environment: &RuntimeEnvironment,
    ) -> Result<Self, UnknownRevision> {
        let revision = match environment {
            RuntimeEnvironment::PodWithoutRevision => return Ok(Self::default()),
            RuntimeEnvironment::Pod(_) if !rules.enforce(Rule::OwnRevision) => {
                file.revisions.values().find(|revision| !revision.outdated)
            }
            RuntimeEnvironment::Pod(hash) => Some(
                file.revisions
                    .get(hash)
                    .ok_or_else(|| UnknownRevision(hash.clone()))?,
            ),
            RuntimeEnvironment::OutsideKubernetes(hash) => file.revisions.get(hash),
        };
        let tasks = file.startups.iter().filter_map(|startup| {
            let revision = match startup.run {
                StartupRun::OncePerPod if belongs(file, revision, &startup.name) => String::new(),
                StartupRun::OncePerPod => return None,
                StartupRun::OncePerRevision => match revision {
                    Some(revision) => revision.startups.get(&startup.name)?.clone(),
                    None => NO_REVISION.to_owned(),
                },
            };
            Some(Task {
                startup: startup.clone(),
                others: OtherRevisions::new(file, environment.hash(), startup, &revision),
                revision,
                has_no_ready_pod: file.has_no_ready_pod,
            })
        });
        Ok(Self {
            tasks: tasks.collect(),
            rules,
        })
    }

    /// Returns the tasks that run once per pod, or those that run once per revision.
    pub(crate) fn tasks_with(&self, run: StartupRun) -> impl Iterator<Item = &Task> {
        self.tasks
            .iter()
            .filter(move |task| task.startup.run == run)
    }

    /// Returns the ids of the tasks that the operator has recorded as done in the agent's file.
    pub fn done_in_operator_state<'a>(
        &'a self,
        file: &'a AgentFile,
    ) -> impl Iterator<Item = String> + 'a {
        let is_done = |task: &&Task| {
            let revisions = file.operator_state.startups.get(&task.startup.name);
            self.rules.enforce(Rule::TrustMirroredStartups)
                && revisions.is_some_and(|revisions| revisions.contains(&task.revision))
        };
        self.tasks_with(StartupRun::OncePerRevision)
            .filter(is_done)
            .map(Task::id)
    }
}

/// Returns whether a task that runs once per pod belongs to this revision. It belongs to all pods, unless the file
/// assigns it to some revisions.
fn belongs(file: &AgentFile, revision: Option<&Revision>, task: &str) -> bool {
    let has_task = |revision: &Revision| revision.startups.contains_key(task);
    revision.is_some_and(has_task) || !file.revisions.values().any(has_task)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::json;

    use super::*;

    pub(super) fn file() -> AgentFile {
        let task = |name: &str, run: &str, gate: &str, after: &[&str]| {
            json!({"name": name, "run": run, "gate": gate, "after": after, "timeoutMs": 1000,
                "retry": {"limit": 1, "initialDelayMs": 1, "factor": 1.0, "maxDelayMs": 1},
                "target": {"http": {"path": "/", "method": "POST"}}})
        };
        serde_json::from_value(json!({
            "cluster": "prod/shop",
            "app": {"name": "shop", "framework": "cabloy4", "port": 7002, "health": {"tcp": {}}},
            "election": {"ttlMs": 10_000},
            "floor": {"startups": {"migrate": ["r1"]}},
            "startups": [
                task("migrate", "OncePerRevision", "Ready", &[]), task("seed", "OncePerRevision", "Ready", &["migrate"]),
                task("warm", "OncePerPod", "Ready", &["seed"]), task("mail", "OncePerRevision", "None", &[]),
            ],
            "revisions": {
                "old": {"outdated": true, "startups": {"migrate": "r1"}},
                "new": {"startups": {"migrate": "r2", "seed": "r2", "mail": "r2"}},
            },
        }))
        .unwrap()
    }

    pub(super) fn plan(hash: &str) -> StartupPlan {
        StartupPlan::new(&file(), &RuntimeEnvironment::Pod(hash.into())).unwrap()
    }

    fn ids(plan: &StartupPlan) -> Vec<String> {
        plan.tasks.iter().map(Task::id).collect()
    }

    #[test]
    fn an_assumed_revision_has_all_tasks_under_its_hash() {
        let mut file = file();
        assume_revision(&mut file, "x");
        let plan = StartupPlan::new(&file, &RuntimeEnvironment::Pod("x".into())).unwrap();
        let of_cluster = plan
            .tasks
            .iter()
            .filter(|task| task.startup.run == StartupRun::OncePerRevision);
        let ids: Vec<_> = of_cluster.map(Task::id).collect();
        assert!(ids.contains(&"u/migrate/x".to_owned()), "{ids:?}");
        assert!(!plan.is_open(&BTreeSet::new()));
    }

    #[test]
    fn a_pod_knows_the_tasks_of_its_own_revision() {
        assert_eq!(ids(&plan("old")), ["u/migrate/r1", "i/warm"]);
        assert_eq!(
            ids(&plan("new")),
            ["u/migrate/r2", "u/seed/r2", "i/warm", "u/mail/r2"]
        );
        assert_eq!(
            StartupPlan::new(&file(), &RuntimeEnvironment::Pod("x".into())),
            Err(UnknownRevision("x".into()))
        );
        assert_eq!(
            StartupPlan::new(&file(), &RuntimeEnvironment::PodWithoutRevision),
            Ok(StartupPlan::default())
        );
        assert!(
            ids(&StartupPlan::new(
                &file(),
                &RuntimeEnvironment::OutsideKubernetes(String::new())
            )
            .unwrap())
            .contains(&"u/seed/none".to_owned())
        );
    }
}
