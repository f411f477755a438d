//! Sends the user's resource to the API server as a dry run, so that its rules and policies apply.

use cabloy_crds::CabloyCluster;
use cabloy_plan::StoredCluster;
use kube::{Api, Client, Resource as _, ResourceExt as _};
use serde_json::Value;

/// Number of dry runs. Each fails if the operator writes the status between its read and its write.
const ATTEMPTS: usize = 10;

/// Result of a dry run.
#[derive(Debug)]
pub(super) struct Admitted {
    /// The resource in the cluster, unless it is new.
    pub live: Option<StoredCluster>,
    /// The resource as the API server would store it.
    pub planned: StoredCluster,
}

/// Lets the API server check the resource.
pub(super) async fn admit(
    client: &Client,
    namespace: &str,
    object: &Value,
) -> kube::Result<Admitted> {
    for _ in 1..ATTEMPTS {
        match dry_run(client, namespace, object).await {
            // The resource was changed or created after the read.
            Err(kube::Error::Api(status)) if status.code == 409 => {}
            answer => return answer,
        }
    }
    dry_run(client, namespace, object).await
}

async fn dry_run(client: &Client, namespace: &str, object: &Value) -> kube::Result<Admitted> {
    let name = object["metadata"]["name"].as_str().unwrap_or_default();
    let apps = Api::<StoredCluster>::namespaced(client.clone(), namespace);
    let live = apps.get_opt(name).await?;

    let path = CabloyCluster::url_path(&(), Some(namespace));
    let query = "dryRun=All&fieldValidation=Strict";
    let (request, object) = match &live {
        None => (
            http::Request::post(format!("{path}?{query}")),
            object.clone(),
        ),
        Some(live) => (
            http::Request::put(format!("{path}/{name}?{query}")),
            as_update(object, live),
        ),
    };
    let request = request
        .header("content-type", "application/json")
        .body(object.to_string().into_bytes())
        .map_err(kube::Error::HttpError)?;
    let planned = client.request(request).await?;
    Ok(Admitted { live, planned })
}

fn as_update(object: &Value, live: &StoredCluster) -> Value {
    let mut object = object.clone();
    object["metadata"]["resourceVersion"] = live.resource_version().into();
    // `kubectl apply` keeps annotations that the file does not name.
    let annotations = &object["metadata"]["annotations"];
    if annotations.is_object() || annotations.is_null() {
        for (name, value) in live.annotations() {
            let annotation = &mut object["metadata"]["annotations"][name];
            if annotation.is_null() {
                *annotation = value.as_str().into();
            }
        }
    }
    object
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use serde_json::json;

    use super::*;
    use crate::fixtures::{client, shop};

    /// Returns the result and the number of requests, if the first dry runs meet a conflict.
    async fn with_conflicts(conflicts: usize) -> (kube::Result<Admitted>, usize) {
        let object = json!(shop(&json!({})));
        let stored = object.clone();
        let requests = Arc::new(AtomicUsize::new(0));
        let counter = Arc::clone(&requests);
        let client = client(move |_| {
            // Reads and dry runs alternate.
            let number = counter.fetch_add(1, Ordering::Relaxed);
            if number % 2 == 1 && number / 2 < conflicts {
                let status = json!({ "status": "Failure", "code": 409, "reason": "Conflict" });
                (409, status)
            } else {
                (200, stored.clone())
            }
        });
        let result = admit(&client, "shop", &object).await;
        (result, requests.load(Ordering::Relaxed))
    }

    #[tokio::test]
    async fn a_dry_run_that_races_with_the_operator_is_repeated_after_a_new_read() {
        let (result, requests) = with_conflicts(2).await;
        assert_eq!(result.unwrap().planned.name_any(), "shop");
        assert_eq!(requests, 6);
    }

    #[tokio::test]
    async fn a_conflict_that_lasts_ends_the_attempts() {
        let (result, requests) = with_conflicts(usize::MAX).await;
        assert!(matches!(result, Err(kube::Error::Api(status)) if status.code == 409));
        assert_eq!(requests, 2 * ATTEMPTS);
    }
}
