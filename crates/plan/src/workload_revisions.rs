//! Answers questions about one revision of a workload, such as a `ReplicaSet` of a Deployment.
//!
//! During a rollout, pods of several revisions run side by side. Their ports and startup tasks may differ, so the
//! operator needs to know whose revision each is, which image it runs, and whether a newer one replaces it.

use cabloy_model::files::agent_config::{FirstSeen, RevisionPosition};

use crate::{
    containers,
    observed::{ObservedRevision, ObservedState},
    validate::{ValidatedCluster, Workload},
    workload::LiveWorkload,
};

/// Returns whether the workload has no newer revision.
pub(crate) fn is_newest(observed: &ObservedState, revision: &ObservedRevision) -> bool {
    !observed.revisions.iter().any(|other| {
        (&other.owner, &other.rollout) == (&revision.owner, &revision.rollout)
            && other.number > revision.number
    })
}

impl ObservedState {
    /// Returns whether the workload of the pods with this hash has a newer revision.
    #[must_use]
    pub fn is_replaced(&self, hash: &str) -> bool {
        self.revisions
            .iter()
            .any(|revision| revision.hash == hash && !is_newest(self, revision))
    }
}

/// Returns the workload of a revision.
pub(crate) fn owner<'a>(
    validated: &'a ValidatedCluster,
    observed: &'a ObservedState,
    revision: &ObservedRevision,
) -> Option<(&'a Workload, &'a LiveWorkload)> {
    validated.workloads.iter().find_map(|workload| {
        let live = observed.live(&workload.reference)?;
        (live.uid() == revision.owner).then_some((workload, live))
    })
}

/// Returns the place of a revision in the history of its workload.
pub(crate) fn position(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    revision: &ObservedRevision,
) -> Option<RevisionPosition> {
    let (workload, _) = owner(validated, observed, revision)?;
    Some(RevisionPosition {
        workload: workload.reference.name.clone(),
        // An Argo Rollout has numbers of its own.
        owner: revision.rollout.as_ref().unwrap_or(&revision.owner).clone(),
        number: revision.number,
    })
}

/// Returns the age of a revision's code. A restart, or a further workload with a known image, makes that no newer.
pub(crate) fn first_seen(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    revision: &ObservedRevision,
) -> Option<FirstSeen> {
    validated.guard.as_ref()?;
    let image_of = |revision| app_container(validated, observed, revision).map(|(_, image)| image);
    let image = image_of(revision);
    let same_image = observed
        .revisions
        .iter()
        .filter(|other| image_of(other) == image);
    let times = same_image.filter_map(|other| {
        // Kubernetes deletes old revisions, so the file remembers the time of the first one.
        let file = observed.agent_file.as_ref();
        match file.and_then(|file| file.revisions.get(&other.hash)?.first_seen) {
            Some(known) => Some(known.image),
            None => Some(other.created?.as_second()),
        }
    });
    Some(FirstSeen {
        image: times.min()?,
        revision: revision.created?.as_second(),
    })
}

/// Returns name and image of the app's container in a revision.
pub(crate) fn app_container<'a>(
    validated: &ValidatedCluster,
    observed: &ObservedState,
    revision: &'a ObservedRevision,
) -> Option<&'a (String, String)> {
    let owner = owner(validated, observed, revision)
        .map(|(workload, live)| (workload.container.as_deref(), live));
    let called = |wanted: &str| revision.containers.iter().find(|(name, _)| name == wanted);
    match owner {
        Some((Some(named), _)) => called(named),
        _ => owner
            .and_then(|(_, live)| called(containers::of_app(live, None, &validated.spec.app)?.name))
            .or(revision.containers.first()),
    }
}
