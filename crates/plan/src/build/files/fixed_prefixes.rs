//! Keeps the prefixes under which a Vona app has stored its keys.
//!
//! For a role with sentinels, the preload of releases up to 0.4.0 sets a fixed prefix, and later ones follow the app's
//! configuration. An app must keep its prefix, or it would no longer find its keys. Only a boot `ConfigMap` shows which
//! rule an app has used. So each new boot `ConfigMap` inherits the rule from the one that the app works with.

use std::collections::BTreeSet;

use cabloy_model::enums::Framework;
use k8s_openapi::api::core::v1::ConfigMap;

use crate::{boot::Boot, former, observed::ObservedState, validate::ValidatedCluster};

/// Roles whose prefix does not follow the app's configuration.
#[derive(Debug, Default)]
pub(crate) struct FixedPrefixes {
    pub roles: BTreeSet<String>,
    /// Boot `ConfigMap` from which the roles were inherited. It must not be deleted, even while no workload names it.
    pub source: Option<String>,
}

/// Returns `None` if the framework has only one rule for prefixes.
pub(crate) fn inherit(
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
        .boots()
        .max_by_key(|(name, map, _)| (used.get(name), &map.metadata.creation_timestamp))
        .map(|(name, map, boot)| (name, roles_of(map, boot)));
    match latest {
        Some((name, roles)) if !roles.is_empty() => Some(FixedPrefixes {
            roles,
            source: Some(name.to_owned()),
        }),
        _ => Some(FixedPrefixes::default()),
    }
}

fn roles_of(map: &ConfigMap, boot: &Boot) -> BTreeSet<String> {
    match &boot.file.fixed_prefixes {
        Some(roles) => roles.clone(),
        None if boot.file.framework == Framework::Vona => {
            former::fixed_prefixes(map, &boot.connections)
        }
        None => BTreeSet::new(),
    }
}
