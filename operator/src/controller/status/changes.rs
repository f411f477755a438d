//! Records when workloads were deployed and when Redis was edited, so that people see what came before a failure.
//!
//! Kubernetes has no such list: a rollback reuses an old `ReplicaSet`, and Events expire after an hour.

use cabloy_crds::resource::status::{CabloyClusterStatus, ChangeStatus, RoleStatus};
use cabloy_model::names::DEFAULT_CONNECTION;
use cabloy_plan::{ObservedRevision, ObservedState};
use jiff::Timestamp;

/// Maximum number of changes in the status, beside the newest deploy of each workload.
const MAX_CHANGES: usize = 50;

/// Returns the changes in `before`, and those that have happened since.
pub(super) fn update(
    before: Option<&CabloyClusterStatus>,
    roles: &[RoleStatus],
    observed: &ObservedState,
    now: Timestamp,
) -> Vec<ChangeStatus> {
    let mut changes = before.map_or_else(Vec::new, |before| before.changes.clone());
    if let Some(to) = before.and_then(|before| edited_roles(&before.roles, roles)) {
        changes.push(ChangeStatus {
            time: format!("{now:.0}"),
            to,
            ..ChangeStatus::default()
        });
    }

    for (reference, live) in &observed.workloads {
        let Some(live) = live else { continue };
        // A workload without replicas does not run its new revision yet. Record the deploy when it has pods, because
        // the status is then written for the rollout anyway.
        if live.replicas(reference.kind) == 0 {
            continue;
        }
        let Some(newest) = observed
            .revisions
            .iter()
            .rfind(|revision| revision.owner == live.uid())
        else {
            continue;
        };
        let workload = Some(reference.to_string());
        let time = match changes.iter().rfind(|change| change.workload == workload) {
            Some(last) if last.revision.as_ref() == Some(&newest.hash) => continue,
            Some(_) => now,
            // Nothing is recorded yet, so this revision may be old.
            None => first_pod(newest, observed).unwrap_or(now),
        };
        changes.push(ChangeStatus {
            time: format!("{time:.0}"),
            workload,
            revision: Some(newest.hash.clone()),
            to: images(newest),
        });
    }

    drop_oldest(&mut changes, observed);
    changes
}

/// Returns the roles that have other servers than before, with the new ones.
fn edited_roles(before: &[RoleStatus], after: &[RoleStatus]) -> Option<String> {
    // The first status has no earlier roles. Later, a `generic` app gets a role when an edit gives it its own server.
    if before.is_empty() {
        return None;
    }
    // A role that was not listed has had the server of `default`.
    let was_there = |role: &RoleStatus| {
        let named = |name: &str| before.iter().find(|other| other.name == name);
        let earlier = named(&role.name).or(named(DEFAULT_CONNECTION));
        earlier.is_some_and(|earlier| earlier.endpoints == role.endpoints)
    };
    let mut edited = Vec::new();
    for role in after.iter().filter(|role| !was_there(role)) {
        edited.push(format!("{} on {}", role.name, role.endpoints.join(" ")));
    }
    for old in before
        .iter()
        .filter(|old| after.iter().all(|role| role.name != old.name))
    {
        edited.push(format!("{} removed", old.name));
    }
    (!edited.is_empty()).then(|| edited.join(", "))
}

fn first_pod(revision: &ObservedRevision, observed: &ObservedState) -> Option<Timestamp> {
    observed
        .pods
        .iter()
        .filter(|pod| pod.boot_config_map == revision.boot && !pod.terminating)
        .map(|pod| pod.created)
        .min()
}

fn images(revision: &ObservedRevision) -> String {
    revision
        .containers
        .iter()
        .map(|(_, image)| image.as_str())
        .collect::<Vec<_>>()
        .join(", ")
}

/// Limits the list. The newest deploy of a workload stays, or it would be recorded again.
fn drop_oldest(changes: &mut Vec<ChangeStatus>, observed: &ObservedState) {
    let workloads: Vec<_> = observed.workloads.keys().map(ToString::to_string).collect();
    for index in (0..changes.len().saturating_sub(MAX_CHANGES)).rev() {
        let workload = &changes[index].workload;
        let is_listed = workload
            .as_ref()
            .is_some_and(|name| workloads.contains(name));
        let mut later = changes[index + 1..].iter();
        if !is_listed || later.any(|change| change.workload == *workload) {
            changes.remove(index);
        }
    }
}

#[cfg(test)]
mod tests {
    use cabloy_crds::resource::workload::WorkloadKind;
    use cabloy_plan::{LiveWorkload, WorkloadRef};
    use serde_json::json;

    use super::*;

    /// Returns the status after the workloads `web` and `worker` were seen with these revisions.
    fn seen(before: &CabloyClusterStatus, hashes: [&str; 2], queue: &str) -> CabloyClusterStatus {
        let mut observed = ObservedState::default();
        for (name, hash) in ["web", "worker"].into_iter().zip(hashes) {
            let reference = WorkloadRef {
                kind: WorkloadKind::Deployment,
                name: name.to_owned(),
            };
            let live = LiveWorkload(json!({ "metadata": { "uid": name } }));
            observed.workloads.insert(reference, Some(live));
            observed.revisions.push(ObservedRevision {
                owner: name.to_owned(),
                hash: hash.to_owned(),
                containers: vec![("app".to_owned(), format!("{name}:{hash}"))],
                ..ObservedRevision::default()
            });
        }
        let roles = vec![RoleStatus {
            name: "queue".to_owned(),
            endpoints: vec![queue.to_owned()],
            ..RoleStatus::default()
        }];
        CabloyClusterStatus {
            changes: update(Some(before), &roles, &observed, Timestamp::UNIX_EPOCH),
            roles,
            ..CabloyClusterStatus::default()
        }
    }

    #[test]
    fn each_deploy_rollback_and_edit_is_recorded_once() {
        let mut status = CabloyClusterStatus::default();
        for (web, queue) in [("1", "a"), ("1", "a"), ("2", "a"), ("1", "a"), ("1", "b")] {
            status = seen(&status, [web, "1"], queue);
        }
        let changes: Vec<_> = status.changes.iter().map(|change| &*change.to).collect();
        assert_eq!(
            changes,
            ["web:1", "worker:1", "web:2", "web:1", "queue on b"]
        );
    }

    #[test]
    fn a_role_that_is_added_or_removed_is_an_edit() {
        let role = |name: &str| RoleStatus {
            name: name.to_owned(),
            endpoints: vec!["b".to_owned()],
            ..RoleStatus::default()
        };
        let edited = edited_roles(&[role("io")], &[role("cache")]);
        assert_eq!(edited.as_deref(), Some("cache on b, io removed"));
    }

    #[test]
    fn many_deploys_of_one_workload_do_not_push_out_the_last_one_of_another() {
        let mut status = CabloyClusterStatus::default();
        for web in 0..100 {
            status = seen(&status, [&web.to_string(), "1"], "a");
        }
        assert_eq!(status.changes.len(), MAX_CHANGES + 1);
        assert_eq!(status.changes[0].to, "worker:1");
    }
}
