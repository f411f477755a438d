//! Decides when a startup task runs again: after a new revision, a new build under an old tag, or for a new resource.

pub(super) mod images;
pub(super) mod resource_identity;
pub(super) mod revisions;
