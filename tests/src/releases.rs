//! The frozen samples of each release, and the public names of the last one, in `tests/releases/<commit>`.
//! `tests/releases/README.md` describes the files.

pub mod hashes;
mod kubelet;
mod ledger;
pub mod names;
mod operator;
mod pod;
mod record;
mod scenario;

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, Result};
use cabloy_testkit::cache::checkout;
use cabloy_testkit::release::commit_of;
use serde_json::{Value, json};

pub use self::ledger::StoredLedger;
pub use self::pod::SamplePod;
pub use self::record::record;
use crate::cluster::Cluster;

/// Namespace in which the samples were recorded.
pub const NAMESPACE: &str = "release-sample";

/// Timeout for programs to reach a state.
const TIMEOUT: Duration = Duration::from_mins(1);

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Samples of a release.
#[derive(Clone, Debug)]
pub struct Sample {
    folder: PathBuf,
}

impl Sample {
    /// Returns the samples of a release, by its version or commit.
    #[must_use]
    pub fn of(name: &str) -> Self {
        Self {
            folder: checkout().join("tests/releases").join(commit_of(name)),
        }
    }

    /// Returns the path of a file.
    #[must_use]
    pub fn path(&self, file: &str) -> PathBuf {
        self.folder.join(file)
    }

    /// Returns a JSON file as if it had been recorded in `namespace`.
    ///
    /// # Errors
    /// The file is missing or no JSON.
    pub fn json(&self, file: &str, namespace: &str) -> Result<Value> {
        let text = fs::read_to_string(self.path(file)).context(file.to_owned())?;
        Ok(serde_json::from_str(&text.replace(NAMESPACE, namespace))?)
    }

    /// Stores the objects in a file again, with their status and the owners of their fields. If today's schema refuses
    /// them, the cluster needs an [`open_crd`].
    ///
    /// # Errors
    /// A file is invalid.
    ///
    /// # Panics
    /// The API server refuses an object.
    pub async fn restore(&self, file: &str, cluster: &Cluster, namespace: &str) -> Result<()> {
        let kubectl = async |args: &[&str], object: &Value| {
            let args = [
                args,
                &["--namespace", namespace, "--filename=-", "--output=json"],
            ]
            .concat();
            let stored = cluster.kubectl_with(&args, &object.to_string()).await;
            serde_json::from_str::<Value>(&stored.success())
        };
        let objects = self.json(file, namespace)?;
        let resource = &objects["resource"];
        let mut created = kubectl(&["create"], resource).await?;
        created["status"] = resource["status"].clone();
        let apply = ["apply", "--server-side", "--field-manager=cabloy-operator"];
        kubectl(&[&apply[..], &["--subresource=status"]].concat(), &created).await?;
        let [old, new] = [resource, &created]
            .map(|object| object["metadata"]["uid"].as_str().unwrap_or_default());
        let objects: Value = serde_json::from_str(&objects.to_string().replace(old, new))?;
        kubectl(
            &apply,
            &json!({"apiVersion": "v1", "kind": "List", "items": objects["configMaps"]}),
        )
        .await?;
        // `kubectl create` would fill this annotation with the injected fields.
        let mut workload = objects["workload"].clone();
        workload["metadata"]["annotations"]
            .as_object_mut()
            .map(|annotations| {
                annotations.remove("kubectl.kubernetes.io/last-applied-configuration")
            });
        let workload = &workload;
        kubectl(&["create"], workload).await?;
        let owners = json!({"metadata": {"managedFields": workload["metadata"]["managedFields"]}});
        kubectl(
            &["patch", "--type=merge", "--patch", &owners.to_string()],
            workload,
        )
        .await?;
        Ok(())
    }
}

/// Returns a CRD whose schema accepts anything. The API server does not check stored objects against a new schema.
///
/// # Errors
/// The CRD is no YAML.
pub fn open_crd(crd: &str) -> Result<String> {
    let mut crd: Value = serde_yaml::from_str(crd)?;
    let schema = json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true});
    crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"] = schema;
    Ok(crd.to_string())
}
