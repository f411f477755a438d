//! Keeps the prefixes under which a Vona app has stored its keys.
//!
//! The preload decides the prefix of a role with sentinels, and its releases have done that in two ways. Only a boot
//! `ConfigMap` shows which one an app has used. So each new one inherits the answer from the one that the app works
//! with.

use std::collections::BTreeSet;

use cabloy_model::enums::Framework;
use k8s_openapi::api::core::v1::ConfigMap;

use crate::{boot_connections, former, observed::ObservedState, validate::ValidatedCluster};

/// Roles whose prefix does not follow the app's configuration.
#[derive(Debug, Default)]
pub(super) struct FixedPrefixes {
    pub roles: BTreeSet<String>,
    /// Boot `ConfigMap` that shows them. It must stay, also while no workload names it.
    pub source: Option<String>,
}

/// Returns `None` if the framework has only one rule for prefixes.
pub(super) fn inherit(
    validated: &ValidatedCluster,
    observed: &ObservedState,
) -> Option<FixedPrefixes> {
    if validated.app.framework != Framework::Vona {
        return None;
    }

    // Pods that have been ready count first, then any pods and templates. Among equals, the newest counts.
    let used = observed.used_boots();
    let latest = observed
        .config_maps
        .iter()
        .filter_map(|(name, boot)| Some((name, boot, roles_of(boot)?)))
        .max_by_key(|(name, boot, _)| (used.get(name.as_str()), &boot.metadata.creation_timestamp));
    match latest {
        Some((name, _, roles)) if !roles.is_empty() => Some(FixedPrefixes {
            roles,
            source: Some(name.clone()),
        }),
        _ => Some(FixedPrefixes::default()),
    }
}

/// Returns `None` for another kind of `ConfigMap`.
fn roles_of(boot: &ConfigMap) -> Option<BTreeSet<String>> {
    let file = boot_connections::boot_file(boot)?;
    match file.fixed_prefixes {
        Some(roles) => Some(roles),
        None if file.framework == Framework::Vona => {
            let connections = boot_connections::connections(boot);
            Some(former::fixed_prefixes(boot, connections))
        }
        None => Some(BTreeSet::new()),
    }
}
