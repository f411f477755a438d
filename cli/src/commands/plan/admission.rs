//! Sends the user's resource to the API server as a dry run, so that its rules and policies apply.

use cabloy_crds::resource::CabloyCluster;
use cabloy_plan::StoredCluster;
use kube::{Api, Client, Resource as _, ResourceExt as _};
use serde_json::{Value, json};

/// Annotation in which `kubectl apply` records the file.
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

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

/// Returns the resource as it is after `kubectl apply` of `file`.
fn as_update(file: &Value, live: &StoredCluster) -> Value {
    let mut object = file.clone();
    object["metadata"]["resourceVersion"] = live.resource_version().into();
    let last_applied = live
        .annotations()
        .get(LAST_APPLIED)
        .and_then(|text| serde_json::from_str::<Value>(text).ok());
    // Without the annotation, a tool such as Helm owns the spec, and removes what the file lacks.
    if let Some(last_applied) = &last_applied {
        object["spec"] = merge(&last_applied["spec"], &file["spec"], &live.spec_json());
    }

    // kubectl adds its own annotation to each file, so it never removes the others as a whole.
    let annotations = match &file["metadata"]["annotations"] {
        Value::Null => json!({}),
        annotations => annotations.clone(),
    };
    let last_applied = last_applied.unwrap_or_default();
    object["metadata"]["annotations"] = merge(
        &last_applied["metadata"]["annotations"],
        &annotations,
        &json!(live.annotations()),
    );
    object
}

/// Does kubectl's three-way JSON merge. A live field that the file lacks stays, unless the last
/// applied file had it. A list is replaced as a whole.
fn merge(last_applied: &Value, file: &Value, live: &Value) -> Value {
    let Some(fields) = file.as_object() else {
        return file.clone();
    };
    let mut merged = live.as_object().cloned().unwrap_or_default();
    merged.retain(|name, _| fields.contains_key(name) || last_applied.get(name).is_none());
    for (name, value) in fields {
        if !value.is_null() {
            merged.insert(name.clone(), merge(&last_applied[name], value, &live[name]));
        } else if last_applied.get(name) != Some(&Value::Null) {
            // kubectl sends a null only in the apply that introduces it.
            merged.remove(name);
        }
    }
    Value::Object(merged)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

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

    #[test]
    fn a_merge_removes_only_what_the_last_applied_file_had() {
        for [last_applied, file, live, expected] in [
            ["{}", r#"{"a":1}"#, r#"{"a":2,"b":3}"#, r#"{"a":1,"b":3}"#],
            [r#"{"a":1}"#, "{}", r#"{"a":2,"b":3}"#, r#"{"b":3}"#],
            [r#"{"a":{"b":1}}"#, "{}", r#"{"a":{"b":1,"c":2}}"#, "{}"],
            ["{}", r#"{"a":[1]}"#, r#"{"a":[1,2]}"#, r#"{"a":[1]}"#],
            ["{}", r#"{"a":null}"#, r#"{"a":1}"#, "{}"],
            [r#"{"a":null}"#, r#"{"a":null}"#, r#"{"a":1}"#, r#"{"a":1}"#],
        ] {
            let parse = |text: &str| serde_json::from_str::<Value>(text).unwrap();
            let merged = merge(&parse(last_applied), &parse(file), &parse(live));
            assert_eq!(merged, parse(expected), "{last_applied} {file} {live}");
        }
    }

    #[test]
    fn an_update_keeps_a_patched_role_and_ends_an_applied_suspension_as_kubectl_does() {
        let file = json!({ "metadata": { "name": "shop" }, "spec": { "redis": { "host": "a" } } });
        let mut applied = file.clone();
        applied["metadata"]["annotations"] = json!({ "cabloy.io/suspend": "restock" });
        let mut live = applied.clone();
        live["spec"]["redis"]["roles"] = json!({ "queue": { "host": "b" } });
        live["metadata"]["annotations"]["team"] = json!("sales");
        let update =
            |live: &Value| as_update(&file, &serde_json::from_str(&live.to_string()).unwrap());

        let without_record = update(&live);
        assert_eq!(without_record["spec"], file["spec"]);
        assert_eq!(
            without_record["metadata"]["annotations"],
            live["metadata"]["annotations"]
        );

        live["metadata"]["annotations"][LAST_APPLIED] = json!(applied.to_string());
        let with_record = update(&live);
        assert_eq!(with_record["spec"], live["spec"]);
        assert_eq!(
            with_record["metadata"]["annotations"],
            json!({ "team": "sales", LAST_APPLIED: applied.to_string() })
        );
    }
}
