//! Stores the watched objects that belong to resources.
//!
//! kube's store suits no large cluster. Each reconciliation would read the labels of all pods, and after a restart of
//! the API server, the new list would be in memory beside the former one.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use cabloy_model::object_names::CLUSTER_LABEL;
use kube::runtime::watcher::Event;
use kube::{Resource, ResourceExt as _};
use parking_lot::RwLock;
use serde::{Serialize, de::DeserializeOwned};

use crate::serialized::Serialized;

/// Namespace and name of an object.
type Key = (String, String);

struct Entry<K, S> {
    /// Name of the resource to which the object belongs.
    cluster: String,
    object: Serialized<K>,
    summary: Option<S>,
    /// Number of the list during or after which the watch has last shown the object.
    list: u64,
}

/// Objects that belong to resources, by namespace and name. Clones share the objects.
///
/// It has them as JSON, which needs a fraction of the memory of parsed objects. Parsing all of them takes long, so an
/// object may also have a summary of the type `S`.
pub struct PackedStore<K, S = ()> {
    objects: Arc<RwLock<BTreeMap<Key, Entry<K, S>>>>,
}

impl<K, S> Default for PackedStore<K, S> {
    fn default() -> Self {
        Self {
            objects: Arc::default(),
        }
    }
}

impl<K, S> Clone for PackedStore<K, S> {
    fn clone(&self) -> Self {
        Self {
            objects: Arc::clone(&self.objects),
        }
    }
}

impl<K: Resource + Serialize + DeserializeOwned, S: Clone> PackedStore<K, S> {
    /// Returns the objects of a resource.
    #[must_use]
    pub fn of_cluster(&self, namespace: &str, cluster: &str) -> Vec<K> {
        let objects = self.objects.read();
        objects
            .range((namespace.to_owned(), String::new())..)
            .take_while(|((other, _), _)| other == namespace)
            .filter(|(_, entry)| entry.cluster == cluster)
            .filter_map(|(_, entry)| entry.object.get())
            .collect()
    }

    /// Returns the summaries of the objects of all resources.
    #[must_use]
    pub fn summaries(&self) -> Vec<S> {
        let objects = self.objects.read();
        objects
            .values()
            .filter_map(|entry| entry.summary.clone())
            .collect()
    }

    /// Returns the number of objects.
    #[must_use]
    pub fn count(&self) -> usize {
        self.objects.read().len()
    }

    /// Returns namespace and name of each resource that has objects.
    #[must_use]
    pub fn clusters(&self) -> HashSet<(String, String)> {
        let objects = self.objects.read();
        objects
            .iter()
            .map(|((namespace, _), entry)| (namespace.clone(), entry.cluster.clone()))
            .collect()
    }

    /// Returns a function that applies an event of a watch, and returns the objects that the event has changed.
    ///
    /// Each object of a new list replaces its former state at once. Those that the list lacks go at its end.
    pub(super) fn writer(
        &self,
        summarize: fn(&K) -> Option<S>,
    ) -> impl FnMut(Event<K>) -> Vec<K> + use<K, S> {
        let objects = Arc::clone(&self.objects);
        let mut list = 0;
        move |event| match event {
            Event::Init => {
                list += 1;
                Vec::new()
            }
            Event::Apply(object) | Event::InitApply(object) => {
                let cluster = object.labels().get(CLUSTER_LABEL);
                let entry = Entry {
                    cluster: cluster.cloned().unwrap_or_default(),
                    object: Serialized::new(&object),
                    summary: summarize(&object),
                    list,
                };
                let mut objects = objects.write();
                let before = objects.get(&key(&object));
                let has_changed = before.is_none_or(|before| before.object != entry.object);
                objects.insert(key(&object), entry);
                Vec::from_iter(has_changed.then_some(object))
            }
            Event::Delete(object) => {
                objects.write().remove(&key(&object));
                vec![object]
            }
            Event::InitDone => objects
                .write()
                .extract_if(.., |_, entry| entry.list != list)
                .filter_map(|(_, entry)| entry.object.get())
                .collect(),
        }
    }
}

fn key(object: &impl Resource) -> Key {
    (object.namespace().unwrap_or_default(), object.name_any())
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::core::v1::ConfigMap;
    use serde_json::json;

    use super::*;

    fn map(namespace: &str, cluster: &str, name: &str) -> ConfigMap {
        let labels = json!({ CLUSTER_LABEL: cluster });
        let metadata = json!({ "namespace": namespace, "name": name, "labels": labels });
        serde_json::from_value(json!({ "metadata": metadata, "data": { "db": "1" } })).unwrap()
    }

    #[test]
    fn a_resource_gets_only_its_own_objects() {
        let store = PackedStore::<ConfigMap>::default();
        let mut write = store.writer(|_| None);
        for namespace in ["dev", "prod", "test"] {
            write(Event::Apply(map(namespace, "shop", "a")));
        }
        write(Event::Apply(map("prod", "shop", "relabelled")));
        write(Event::Apply(map("prod", "blog", "relabelled")));
        assert_eq!(store.of_cluster("prod", "shop"), [map("prod", "shop", "a")]);
        write(Event::Delete(map("prod", "shop", "a")));
        assert_eq!(store.of_cluster("prod", "shop"), []);
        assert_eq!(store.clusters().len(), 3);
    }

    #[test]
    fn a_list_adds_its_objects_at_once_and_removes_the_others_when_it_is_complete() {
        let store = PackedStore::<ConfigMap>::default();
        let mut write = store.writer(|_| None);
        let shop = |name| map("prod", "shop", name);
        write(Event::Apply(shop("old")));
        for name in ["of-an-interrupted-list", "new"] {
            write(Event::Init);
            write(Event::InitApply(shop(name)));
        }
        assert_eq!(store.count(), 3);
        write(Event::InitDone);
        assert_eq!(store.of_cluster("prod", "shop"), [shop("new")]);
    }

    #[test]
    fn a_new_list_announces_only_the_objects_that_have_changed_come_or_gone() {
        let store = PackedStore::<ConfigMap, String>::default();
        let mut write = store.writer(|map| Some(map.name_any()));
        let shop = |name| map("prod", "shop", name);
        for name in ["same", "edited", "gone"] {
            assert_eq!(write(Event::Apply(shop(name))), [shop(name)]);
        }
        let mut edited = shop("edited");
        edited.metadata.resource_version = Some("2".to_owned());

        let listed = [shop("same"), edited.clone(), shop("new")].map(Event::InitApply);
        let events = [Event::Init].into_iter().chain(listed);
        let announced: Vec<_> = events.chain([Event::InitDone]).flat_map(write).collect();
        assert_eq!(announced, [edited, shop("new"), shop("gone")]);
        assert_eq!(store.summaries(), ["edited", "new", "same"]);
    }
}
