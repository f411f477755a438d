//! Inspects many apps, as `status --all-namespaces` does. Each takes several requests, so they run side by side.

use cabloy_crds::resource::CabloyCluster;
use futures::{StreamExt as _, TryStreamExt as _, stream};

use super::Cluster;
use crate::exit_code::Failure;
use crate::model::app::App;

/// Maximum number of apps that are read at the same time.
const MAX_APPS: usize = 8;

impl Cluster {
    /// Does [`Self::inspect`] for each resource in its own namespace, but checks the operator only once.
    pub async fn inspect_all(&self, resources: &[CabloyCluster]) -> Result<Vec<App>, Failure> {
        let operator = &self.operator_state().await;
        let reads: Vec<_> = resources
            .iter()
            .map(|resource| async move {
                let cluster = self.in_namespace_of(resource);
                cluster.inspect_with(resource, operator).await
            })
            .collect();
        stream::iter(reads).buffered(MAX_APPS).try_collect().await
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use serde_json::json;

    use crate::cluster::ClusterArgs;
    use crate::fixtures::{client, shop};

    #[tokio::test]
    async fn each_app_is_read_in_its_namespace_and_the_operator_once() {
        let paths = Arc::new(Mutex::new(Vec::new()));
        let seen = Arc::clone(&paths);
        let client = client(move |path| {
            seen.lock().unwrap().push(path.to_owned());
            (200, json!({"metadata": {}, "items": []}))
        });
        let cluster = ClusterArgs::default().cluster(client, None, "default".into());
        let resources = ["a", "b", "c"].map(|namespace| {
            let mut resource = shop(&json!({}));
            resource.metadata.namespace = Some(namespace.into());
            resource
        });

        let apps = cluster.inspect_all(&resources).await.unwrap();
        let namespaces: Vec<_> = apps.iter().map(|app| app.namespace.as_str()).collect();
        assert_eq!(namespaces, ["a", "b", "c"]);
        let paths = paths.lock().unwrap();
        let count = |end: &str| paths.iter().filter(|path| path.ends_with(end)).count();
        assert_eq!((count("/v1/deployments"), count("/b/pods")), (1, 1));
    }
}
