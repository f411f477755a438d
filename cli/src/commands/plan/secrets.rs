//! Checks that the Secrets which a resource names exist.
//!
//! The operator may not read Secrets, so it finds a missing one only through the pods that lack it.
//! The user usually may, and can learn of it before any pod restarts.

use std::collections::BTreeSet;

use cabloy_plan::ValidatedCluster;
use k8s_openapi::api::core::v1::Secret;
use kube::Api;

use super::missing_secret::MissingSecret;
use super::report::{Obstacle, Report, Section};
use crate::cluster::failure;
use crate::manifest::FileObjects;

/// Adds an error for each missing Secret, and a warning for each one that the user may not read.
pub(super) async fn check(
    secrets: &Api<Secret>,
    planned: &ValidatedCluster,
    in_file: &FileObjects,
    report: &mut Report,
) {
    for (name, mut keys) in planned.named_secrets() {
        let is_in_file = in_file.has("Secret", name);
        keys.retain(|key| !in_file.has_secret_key(name, key));
        if is_in_file && keys.is_empty() {
            continue;
        }
        match secrets.get_opt(name).await {
            Ok(mut secret) => {
                if is_in_file {
                    // The apply creates it, but without the remaining keys.
                    secret.get_or_insert_default();
                }
                let missing = missing(name, &keys, secret);
                report.obstacles.extend(missing.map(Obstacle::Secret));
            }
            Err(error) => {
                let text = format!("cannot be checked: {}", failure(error));
                let warning = Section::Warnings.row(format!("Secret {name}"), text);
                report.rows.push(warning);
            }
        }
    }
}

fn missing(name: &str, wanted: &BTreeSet<&str>, secret: Option<Secret>) -> Option<MissingSecret> {
    let exists = secret.is_some();
    let data = secret.and_then(|secret| secret.data).unwrap_or_default();
    let keys: Vec<_> = wanted
        .iter()
        .filter(|key| !data.contains_key(**key))
        .map(|key| (*key).to_owned())
        .collect();
    if exists && keys.is_empty() {
        return None;
    }
    Some(MissingSecret {
        name: name.to_owned(),
        exists,
        keys,
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::fixtures::{client, file_with, now, shop};
    use crate::model::app::build::validated;

    /// Returns the output for a resource with a password, if the API server gives this answer.
    async fn output(code: u16, answer: Value, in_file: &FileObjects) -> String {
        let mut resource = shop(&json!({}));
        let password = json!({ "name": "redis", "key": "password" });
        let redis = json!({ "host": "redis", "passwordSecretRef": password });
        resource.spec.redis = serde_json::from_value(redis).unwrap();
        let secrets = Api::default_namespaced(client(move |_| (code, answer.clone())));
        let mut report = Report::default();
        check(
            &secrets,
            &validated(&resource, now()).unwrap(),
            in_file,
            &mut report,
        )
        .await;
        report.render(Some("kubectl apply"))
    }

    #[tokio::test]
    async fn a_missing_secret_or_key_is_an_error_and_an_unreadable_secret_is_a_warning() {
        let status = |code, reason| json!({ "code": code, "reason": reason, "message": "no" });
        let with_key = |key: &str| json!({ "metadata": {}, "data": { key: "eA==" } });
        for (code, answer, start) in [
            (200, with_key("password"), "Nothing was changed. To apply"),
            (
                200,
                with_key("pass"),
                "Errors   Secret redis   it lacks key password: ",
            ),
            (
                404,
                status(404, "NotFound"),
                "Errors   Secret redis   it does not exist: create it with key password, ",
            ),
            (
                403,
                status(403, "Forbidden"),
                "Warnings   Secret redis   cannot be checked: you lack a right: no\n",
            ),
        ] {
            let output = output(code, answer, &FileObjects::default()).await;
            assert!(output.starts_with(start), "{output}");
        }
    }

    #[tokio::test]
    async fn a_secret_that_the_file_creates_is_an_error_only_without_its_key() {
        let fine = "Nothing was changed. To apply";
        let lacks_key = "Errors   Secret redis   it lacks key password: ";
        let is_missing = "Errors   Secret redis   it does not exist: ";
        for (metadata, data, start) in [
            ("name: redis", "stringData: {password: x}", fine),
            (
                "name: redis, namespace: shop",
                "data: {password: eA==}",
                fine,
            ),
            ("name: redis", "stringData: {pass: x}", lacks_key),
            ("name: other", "stringData: {password: x}", is_missing),
            (
                "name: redis, namespace: other",
                "stringData: {password: x}",
                is_missing,
            ),
        ] {
            let in_file = file_with(&format!("kind: Secret\nmetadata: {{{metadata}}}\n{data}"));
            let not_found = json!({ "code": 404, "reason": "NotFound", "message": "no" });
            let output = output(404, not_found, &in_file).await;
            assert!(output.starts_with(start), "{metadata} {data}: {output}");
        }
    }
}
