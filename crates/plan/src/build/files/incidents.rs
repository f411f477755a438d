//! Records the harm of a deploy that deletes and creates objects.
//!
//! The evidence is gone in a moment, often before any pod leads and could send a message. So the agents' file keeps each
//! incident for a while. That file survives a restart of the operator, and the replacement of the resource.

use std::collections::{BTreeMap, BTreeSet};

use cabloy_model::enums::StartupRun;
use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::files::agent_config::incidents::{Incident, Incidents};
use cabloy_model::message;
use cabloy_model::native_requests::suspends;
use cabloy_model::problem::ProblemKind;
use cabloy_model::remedy::Remedy;
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::task_id::is_native;
use jiff::{SignedDuration, Timestamp};

use crate::{
    build::startups::revisions::{TaskInputs, task_revisions},
    error::some_of,
    observed::{ObservedRevision, ObservedState, UngatedRevision},
    ungated::gating_tasks,
    validate::ValidatedCluster,
};

const RETENTION: SignedDuration = SignedDuration::from_hours(1);

/// Time by which one deploy may create a workload before the resource, as Helm does.
const SAME_DEPLOY: SignedDuration = SignedDuration::from_mins(1);

const MAX_INCIDENTS: usize = 10;

const MAX_REMEDIES: usize = 3;

/// Updates the incidents in `file`, and passes them on to the leader if it has receivers.
pub(crate) fn record(
    file: &mut AgentFile,
    validated: &ValidatedCluster,
    observed: &ObservedState,
) -> serde_json::Result<()> {
    let gated_since = gated_since(validated, observed);
    let mut found = Vec::from_iter(lost_suspensions(file, validated, observed));
    for (reference, revisions) in &observed.ungated {
        let workload = reference.to_string();
        let Some(since) = gated_since.get(&workload) else {
            continue;
        };
        for revision in revisions {
            found.extend(bypass(&workload, revision, *since, validated, observed)?);
        }
    }

    let mut recent: Vec<_> = observed.incidents().cloned().collect();
    found.retain(|new| recent.iter().all(|known| known.uid != new.uid));
    recent.extend(found);
    recent.truncate(MAX_INCIDENTS);

    if file.notifications.is_some() {
        let problems = recent.iter().map(|incident| incident.problem.clone());
        file.operator_state.workload_problems.extend(problems);
    }
    let has_suspensions = !requested_suspensions(file).is_empty();
    file.operator_state.incidents = Incidents {
        recent,
        gated_since,
        suspending_resource: has_suspensions.then(|| validated.identity.uid.clone()),
    };
    Ok(())
}

fn migrations(validated: &ValidatedCluster) -> impl Iterator<Item = &str> {
    gating_tasks(validated)
        .filter(|task| task.run == StartupRun::OncePerRevision)
        .map(|task| task.name.as_str())
}

fn gated_since(
    validated: &ValidatedCluster,
    observed: &ObservedState,
) -> BTreeMap<String, Timestamp> {
    let mut times = BTreeMap::new();
    let (Some(created), Some(_)) = (validated.identity.created, migrations(validated).next())
    else {
        return times;
    };
    let before = observed.agent_file.as_ref();
    for workload in &validated.workloads {
        let name = workload.reference.to_string();
        let known = before.and_then(|file| file.operator_state.incidents.gated_since.get(&name));
        let since = match known {
            // The stored time may come from an earlier resource that was deleted long ago, so count from the creation
            // of this one at the earliest.
            Some(known) => created.max(*known),
            None if validated.identity.generation == 1 => created,
            // An edit may have added the workload or the task just now.
            None => observed.at,
        };
        times.insert(name, since);
    }
    times
}

/// Returns an incident if pods of a revision without the agent have been ready before its migration.
fn bypass(
    workload: &str,
    ungated: &UngatedRevision,
    gated_since: Timestamp,
    validated: &ValidatedCluster,
    observed: &ObservedState,
) -> serde_json::Result<Option<Incident>> {
    let ready = ungated
        .pods
        .iter()
        .filter_map(|pod| Some((pod.ready_at?, &pod.name)));
    let Some((ready_at, first_pod)) = ready.clone().min() else {
        return Ok(None);
    };
    // Ignore a release from before the resource asked for a migration, because the user has migrated it in another way.
    if ready_at <= gated_since || gated_since.duration_since(ungated.created) > SAME_DEPLOY {
        return Ok(None);
    }
    let Some(task) = pending_migration(&ungated.revision, validated, observed)? else {
        return Ok(None);
    };

    let pods: Vec<_> = ready.map(|(_, name)| name.as_str()).collect();
    let pods = some_of(&pods);
    let message = message![
        "{workload}: pod {pods} started without the agent, and served before startup task {task} \
         was done: check for requests and jobs that failed around ",
        ready_at
    ];
    Ok(Some(Incident {
        uid: ungated.uid.clone(),
        until: observed.at + RETENTION,
        problem: Problem {
            reason: ProblemKind::StartupBypassed,
            message,
            path: Some(format!("pod {first_pod}")),
        },
    }))
}

/// Returns a task for which the pods of a revision would wait if they had the agent.
fn pending_migration<'a>(
    ungated: &ObservedRevision,
    validated: &'a ValidatedCluster,
    observed: &ObservedState,
) -> serde_json::Result<Option<&'a str>> {
    // Prefer the injected revision with the same images, because the revision of a task can depend on the hash of the
    // pods that run it.
    let injected = observed
        .revisions
        .iter()
        .rfind(|revision| revision.owner == ungated.owner && revision.has_same_images(ungated));
    // Treat the release as the newest revision, because a `startups[].revision` in the resource applies only to the
    // newest pods.
    let mut release = injected.unwrap_or(ungated).clone();
    let numbers = observed.revisions.iter().map(|revision| revision.number);
    release.number = numbers.max().unwrap_or_default();
    let inputs = TaskInputs::read(validated, observed);
    let (wanted, _) = task_revisions(validated, observed, &inputs, &release, None)?;

    let before = observed.agent_file.as_ref();
    Ok(migrations(validated).find(|task| {
        !before
            .and_then(|file| file.operator_state.startups.get(*task))
            .into_iter()
            .flatten()
            .any(|revision| Some(revision) == wanted.get(*task))
    }))
}

/// Returns the names that the annotation of the resource suspends.
fn requested_suspensions(file: &AgentFile) -> BTreeSet<&str> {
    let own = file
        .schedules
        .iter()
        .filter(|schedule| schedule.suspended_by_request);
    let native = file
        .guard
        .iter()
        .flat_map(|guard| &guard.requests.suspended);
    own.map(|schedule| schedule.name.as_str())
        .chain(native.map(String::as_str))
        .collect()
}

/// Returns an incident if schedules run again because a new resource lacks the annotation of the former one.
fn lost_suspensions(
    file: &AgentFile,
    validated: &ValidatedCluster,
    observed: &ObservedState,
) -> Option<Incident> {
    let before = observed.agent_file.as_ref()?;
    let former = before
        .operator_state
        .incidents
        .suspending_resource
        .as_ref()?;
    if *former == validated.identity.uid {
        return None;
    }
    let runs = |name: &&str| {
        if is_native(name) {
            return !suspends(&validated.requests.native_suspensions, name);
        }
        file.schedules
            .iter()
            .any(|schedule| schedule.name == *name && !schedule.suspend)
    };
    let resumed: Vec<_> = requested_suspensions(before)
        .into_iter()
        .filter(runs)
        .collect();
    if resumed.is_empty() {
        return None;
    }

    let names = some_of(&resumed);
    let mut message = message![
        "the resource was deleted and created again, which ended the suspension of {names}"
    ];
    for name in resumed.into_iter().take(MAX_REMEDIES) {
        let task = name.to_owned();
        message = message.suggesting("if you still need it", Remedy::Suspend { task });
    }
    Some(Incident {
        uid: former.clone(),
        until: observed.at + RETENTION,
        problem: Problem {
            reason: ProblemKind::SuspensionLost,
            message,
            // Receivers get only one message for each path. The time makes the path unique, so that the next deploy
            // that ends a suspension sends a message too.
            path: Some(format!("at {:.0}", observed.at)),
        },
    })
}

#[cfg(test)]
mod tests;
