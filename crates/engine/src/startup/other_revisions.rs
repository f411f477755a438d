//! A migration belongs to the database, which all releases and workloads share. So a pod must know how its own revision
//! of a task relates to the others. This module reads that from the agent's file.

use std::collections::{BTreeMap, BTreeSet};

use cabloy_model::enums::StartupRun;
use cabloy_model::files::agent_config::{AgentFile, Revision, Startup};

use crate::record_id::RecordId;

/// The same task in the other revisions of the app. Runs are named by the ids of their records.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct OtherRevisions {
    /// UID of the pod's workload, if the file names it.
    pub(super) owner: Option<String>,
    /// Highest number of the pod's task revision in each workload that has it, by the UID of the workload.
    pub(crate) numbers: BTreeMap<String, u64>,
    /// Runs of the revisions that have replaced the pod's own.
    pub(super) newer: BTreeSet<String>,
    /// Runs of each workload, if the app has several.
    pub(super) workloads: BTreeMap<String, WorkloadRuns>,
    /// Runs that the operator has recorded as done.
    pub(super) done: BTreeSet<String>,
    /// For a task with `OncePerPod`: the workloads in which it has succeeded.
    pub(crate) succeeded_in: BTreeSet<String>,
}

/// Runs of one task in the revisions of a workload.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct WorkloadRuns {
    /// Run of its newest revision.
    pub(super) current: String,
    /// Runs of all its revisions.
    pub(super) all: BTreeSet<String>,
}

impl OtherRevisions {
    /// Reads the file for a pod with this revision hash, in which `task` has `task_revision`.
    pub(super) fn new(file: &AgentFile, hash: &str, task: &Startup, task_revision: &str) -> Self {
        let state = &file.operator_state;
        if task.run == StartupRun::OncePerPod {
            return Self {
                succeeded_in: state
                    .pod_startups
                    .get(&task.name)
                    .cloned()
                    .unwrap_or_default(),
                ..Self::default()
            };
        }

        let id_of = |revision: &str| RecordId::Startup(&task.name, revision).to_string();
        let own_id = id_of(task_revision);
        let runs: Vec<(&Revision, String)> = file
            .revisions
            .values()
            .filter_map(|revision| Some((revision, id_of(revision.startups.get(&task.name)?))))
            .collect();

        // A restart makes a new revision of the workload, but the same one of the task.
        let mut numbers = BTreeMap::new();
        let with_own_run = runs.iter().filter(|(_, id)| *id == own_id);
        for position in with_own_run.filter_map(|(revision, _)| revision.position.as_ref()) {
            let number = numbers.entry(position.owner.clone()).or_default();
            *number = position.number.max(*number);
        }

        let own = file.revisions.get(hash);
        let owner = own.and_then(|own| Some(own.position.as_ref()?.owner.clone()));
        let is_own_run_current = runs
            .iter()
            .any(|(revision, id)| *id == own_id && !revision.outdated);
        let is_newer = |revision: &Revision| match (&revision.position, &owner) {
            (Some(position), Some(owner)) => {
                position.owner == *owner && Some(&position.number) > numbers.get(owner)
            }
            // A file without positions says only which revisions are outdated.
            _ => own.is_some() && !is_own_run_current && !revision.outdated,
        };
        let newer = runs.iter().filter(|(revision, _)| is_newer(revision));

        let workloads = file.workloads.keys().map(|name| {
            let workload_runs = WorkloadRuns::new(name, &runs, &own_id);
            (name.clone(), workload_runs)
        });
        let done = state.startups.get(&task.name).into_iter().flatten();
        Self {
            newer: newer.map(|(_, id)| id.clone()).collect(),
            workloads: workloads.collect(),
            done: done.map(|revision| id_of(revision)).collect(),
            succeeded_in: BTreeSet::new(),
            owner,
            numbers,
        }
    }
}

impl WorkloadRuns {
    /// If the file has no revision of the workload, it is assumed to have the run `own_id`.
    fn new(workload: &str, runs: &[(&Revision, String)], own_id: &str) -> Self {
        let mut workload_runs = Self {
            current: own_id.to_owned(),
            all: BTreeSet::new(),
        };
        for (revision, id) in runs {
            let position = revision.position.as_ref();
            if position.is_some_and(|position| position.workload == workload) {
                workload_runs.all.insert(id.clone());
                if !revision.outdated {
                    workload_runs.current.clone_from(id);
                }
            }
        }
        workload_runs
    }
}
