//! Ties the agents' file to one resource.
//!
//! A resource that is deleted and created again may find the file of its predecessor, because the file stays while any
//! pod is still terminating. The new resource may have a new database, so no finished task carries over.

use std::borrow::Cow;

use cabloy_model::files::agent_config::Resource;

use crate::{observed::ObservedState, validate::ClusterRef};

/// Returns the identity for the next file.
pub(crate) fn of(identity: &ClusterRef, observed: &ObservedState) -> Resource {
    let stored = observed.agent_file.as_ref().map(|file| &file.resource);
    match stored {
        Some(Some(known)) if known.uid == identity.uid => known.clone(),
        _ => Resource {
            uid: identity.uid.clone(),
            since: observed.at,
            has_predecessor: stored.is_some_and(Option::is_some),
        },
    }
}

/// Returns the state without what the file says about the startup tasks of another resource.
pub(crate) fn without_foreign_tasks<'a>(
    identity: &ClusterRef,
    observed: &'a ObservedState,
) -> Cow<'a, ObservedState> {
    let mut observed = Cow::Borrowed(observed);
    let stored = observed.agent_file.as_ref();
    let is_foreign = stored
        .and_then(|file| file.resource.as_ref())
        .is_some_and(|resource| resource.uid != identity.uid);
    if is_foreign && let Some(file) = &mut observed.to_mut().agent_file {
        file.startups.clear();
        for revision in file.revisions.values_mut() {
            revision.startups.clear();
        }
        let state = &mut file.operator_state;
        state.startups.clear();
        state.startup_digests.clear();
        state.startup_code_images.clear();
        state.startup_builds.clear();
    }
    observed
}
