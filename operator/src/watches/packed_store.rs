//! Stores watched objects as JSON, which needs a fraction of the memory of parsed objects.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use cabloy_model::object_names::CLUSTER_LABEL;
use kube::runtime::watcher::Event;
use kube::{Resource, ResourceExt as _};
use parking_lot::RwLock;
use serde::{Serialize, de::DeserializeOwned};

use crate::serialized::Serialized;

/// Objects by namespace and name.
type Objects<K> = BTreeMap<(String, String), Packed<K>>;

struct Packed<K> {
    /// Name of the resource to which the object belongs.
    cluster: String,
    object: Serialized<K>,
}

/// Objects that belong to resources. Clones share the objects.
#[derive(Clone, Default)]
pub struct PackedStore<K> {
    objects: Arc<RwLock<Objects<K>>>,
}

impl<K: Resource + Serialize + DeserializeOwned> PackedStore<K> {
    /// Returns the objects of a resource.
    #[must_use]
    pub fn of_cluster(&self, namespace: &str, cluster: &str) -> Vec<K> {
        let objects = self.objects.read();
        objects
            .range((namespace.to_owned(), String::new())..)
            .take_while(|((other, _), _)| other == namespace)
            .filter(|(_, packed)| packed.cluster == cluster)
            .filter_map(|(_, packed)| packed.object.get())
            .collect()
    }

    /// Returns namespace and name of each resource that has objects.
    #[must_use]
    pub fn clusters(&self) -> HashSet<(String, String)> {
        let objects = self.objects.read();
        objects
            .iter()
            .map(|((namespace, _), packed)| (namespace.clone(), packed.cluster.clone()))
            .collect()
    }

    /// Returns a function that applies the events of a watch.
    pub(super) fn writer(&self) -> impl FnMut(&Event<K>) + Send + use<K> {
        let objects = Arc::clone(&self.objects);
        // Readers see the former objects until a new list is complete.
        let mut listed = Objects::new();
        move |event| {
            let mut objects = objects.write();
            match event {
                Event::Apply(object) => _ = objects.insert(key(object), pack(object)),
                Event::Delete(object) => _ = objects.remove(&key(object)),
                Event::Init => listed.clear(),
                Event::InitApply(object) => _ = listed.insert(key(object), pack(object)),
                Event::InitDone => *objects = std::mem::take(&mut listed),
            }
        }
    }
}

fn key(object: &impl Resource) -> (String, String) {
    (object.namespace().unwrap_or_default(), object.name_any())
}

fn pack<K: Resource + Serialize + DeserializeOwned>(object: &K) -> Packed<K> {
    let cluster = object.labels().get(CLUSTER_LABEL);
    Packed {
        cluster: cluster.cloned().unwrap_or_default(),
        object: Serialized::new(object),
    }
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
        let store = PackedStore::default();
        let mut write = store.writer();
        for namespace in ["dev", "prod", "test"] {
            write(&Event::Apply(map(namespace, "shop", "a")));
        }
        write(&Event::Apply(map("prod", "shop", "relabelled")));
        write(&Event::Apply(map("prod", "blog", "relabelled")));
        assert_eq!(store.of_cluster("prod", "shop"), [map("prod", "shop", "a")]);
        write(&Event::Delete(map("prod", "shop", "a")));
        assert_eq!(store.of_cluster("prod", "shop"), []);
        assert_eq!(store.clusters().len(), 3);
    }

    #[test]
    fn a_list_replaces_the_objects_when_it_is_complete() {
        let store = PackedStore::default();
        let mut write = store.writer();
        let shop = |name| map("prod", "shop", name);
        write(&Event::Apply(shop("old")));
        for name in ["of-an-interrupted-list", "new"] {
            write(&Event::Init);
            write(&Event::InitApply(shop(name)));
        }
        assert_eq!(store.of_cluster("prod", "shop"), [shop("old")]);
        write(&Event::InitDone);
        assert_eq!(store.of_cluster("prod", "shop"), [shop("new")]);
    }
}
