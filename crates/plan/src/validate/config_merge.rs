//! Decides whether a Vona app gets `configMerge` although its resource does not set it.
//!
//! Some settings, such as `configFrom`, reach a Vona app only through `configMerge`. The user does not have to know
//! which ones. A value that the user has written always applies.

use cabloy_crds::resource::CabloyClusterSpec;
use cabloy_model::enums::Framework;

use super::{ClusterRef, ValidatedCluster, resolve_as_written};
use crate::error::ValidationError;

/// Resolves a spec.
///
/// A Vona app without `configMerge` gets its connection through the variables `REDIS_DEFAULT_*`. If the spec needs more
/// than they can express, it is resolved again with `configMerge`.
pub(super) fn resolve(
    identity: &ClusterRef,
    spec: &CabloyClusterSpec,
) -> Result<ValidatedCluster, Vec<ValidationError>> {
    let may_merge = spec.app.framework == Framework::Vona && spec.app.config_merge.is_none();
    let written = resolve_as_written(identity, spec);
    let needs_merge = written.is_err() || !spec.app.config_from.is_empty();
    if !may_merge || !needs_merge {
        return written;
    }

    let mut merged = spec.clone();
    merged.app.config_merge = Some(true);
    Ok(ValidatedCluster {
        implies_merge: true,
        ..resolve_as_written(identity, &merged)?
    })
}
