//! Holds the `ConfigMaps` of a resource, so that one reconcile parses each boot `ConfigMap` only once.

use std::{
    collections::BTreeMap,
    ops::{Deref, DerefMut},
    sync::OnceLock,
};

use k8s_openapi::api::core::v1::ConfigMap;

use crate::boot::Boot;

/// `ConfigMaps` by name.
#[derive(Clone, Debug, Default)]
pub struct ConfigMaps {
    maps: BTreeMap<String, ConfigMap>,
    /// The boot `ConfigMaps` among them. The first reader parses them, and any change of `maps` discards them.
    boots: OnceLock<BTreeMap<String, Boot>>,
}

impl ConfigMaps {
    /// Returns `None` if the `ConfigMap` is missing, or has no readable `boot.json`.
    pub(crate) fn boot(&self, name: &str) -> Option<&Boot> {
        let parse = |(name, map): (&String, &ConfigMap)| Some((name.clone(), Boot::read(map)?));
        self.boots
            .get_or_init(|| self.maps.iter().filter_map(parse).collect())
            .get(name)
    }

    /// Returns all boot `ConfigMaps`, sorted by name.
    pub(crate) fn boots(&self) -> impl Iterator<Item = (&str, &ConfigMap, &Boot)> {
        self.maps
            .iter()
            .filter_map(|(name, map)| Some((name.as_str(), map, self.boot(name)?)))
    }
}

impl Deref for ConfigMaps {
    type Target = BTreeMap<String, ConfigMap>;

    fn deref(&self) -> &Self::Target {
        &self.maps
    }
}

impl DerefMut for ConfigMaps {
    fn deref_mut(&mut self) -> &mut Self::Target {
        self.boots.take();
        &mut self.maps
    }
}

impl FromIterator<(String, ConfigMap)> for ConfigMaps {
    fn from_iter<I: IntoIterator<Item = (String, ConfigMap)>>(maps: I) -> Self {
        Self {
            maps: maps.into_iter().collect(),
            boots: OnceLock::new(),
        }
    }
}
