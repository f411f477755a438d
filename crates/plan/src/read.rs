//! Reads a resource: from a file as the API server would, or as the API server has stored it.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use cabloy_crds::resource::{
    CabloyCluster, CabloyClusterSpec, DeletionPolicy, status::CabloyClusterStatus,
    workload::Workload,
};
use kube_core::{NamespaceResourceScope, ObjectMeta, Resource};
use serde::de::IgnoredAny;
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::error::{ValidationError, shortened};
use crate::limits;
use crate::schema::{self, UnknownFields};
use crate::workload::WorkloadRef;

/// Maximum size of all annotations of an object in Kubernetes.
const MAX_ANNOTATIONS: usize = 256 << 10;

/// Reads the JSON of an unchecked resource. It ignores the status, as the API server does.
///
/// # Errors
/// The API server would refuse the resource, or it is past a limit.
pub fn read_file(json: &str) -> Result<CabloyCluster, Vec<ValidationError>> {
    let invalid = |field: &str, message: String| vec![ValidationError::invalid(field, message)];
    let unreadable = |error: serde_json::Error| invalid("spec", error.to_string());
    let parts: BTreeMap<String, &RawValue> = serde_json::from_str(json).map_err(unreadable)?;
    let mut object = json!({ "metadata": {} });
    for (name, part) in parts {
        let text = part.get();
        object[&name] = match &*name {
            "kind" | "status" => continue,
            // Without a value it stays empty, so that the error names the missing name.
            "metadata" if text == "null" => continue,
            "spec" => {
                limits::check(text).map_err(|error| vec![error])?;
                serde_json::from_str(text).map_err(unreadable)?
            }
            _ if limits::is_parsable(text) => serde_json::from_str(text).map_err(unreadable)?,
            _ => {
                return Err(invalid(
                    &shortened(&name),
                    "is too large or too deep: remove what it does not need".into(),
                ));
            }
        };
    }

    let version = CabloyCluster::api_version(&());
    let written_version = object
        .as_object_mut()
        .and_then(|fields| fields.remove("apiVersion"));
    if written_version != Some(json!(version)) {
        return Err(invalid("apiVersion", format!("write {version}")));
    }
    let errors = schema::check(&mut object, UnknownFields::Refuse);
    if !errors.is_empty() {
        return Err(errors);
    }

    let metadata = ObjectMeta::deserialize(&object["metadata"]).map_err(|_| {
        invalid(
            "metadata",
            "has a field that Kubernetes cannot read: write only name, namespace, labels and \
         annotations"
                .into(),
        )
    })?;
    let size: usize = metadata
        .annotations
        .iter()
        .flatten()
        .map(|(key, value)| key.len() + value.len())
        .sum();
    if size > MAX_ANNOTATIONS {
        let message =
            format!("have {size} bytes, and Kubernetes allows {MAX_ANNOTATIONS}: remove some");
        return Err(invalid("metadata.annotations", message));
    }

    let spec = serde_json::from_value(object["spec"].take()).map_err(|error| {
        let text = error.to_string();
        let (field, message) = text.split_once(": ").unwrap_or(("spec", &text));
        invalid(field.trim_start_matches("spec."), message.to_owned())
    })?;
    Ok(CabloyCluster {
        metadata,
        spec,
        status: None,
    })
}

/// Resource as the API server has stored it.
///
/// Its spec stays text until [`Self::spec`] parses it. So no resource can make a list or a watch fail for the others.
#[derive(Clone, Debug, Default)]
pub struct StoredCluster {
    /// Metadata, without the managed fields.
    pub metadata: ObjectMeta,
    /// Workloads that the spec lists.
    pub workloads: Vec<WorkloadRef>,
    /// Deletion policy of the spec.
    pub deletion_policy: Option<DeletionPolicy>,
    /// Status, if this version can read it.
    pub status: Option<CabloyClusterStatus>,
    text: Arc<str>,
    /// Limit that the spec exceeds. Then `text` is empty.
    past_limit: Option<ValidationError>,
}

/// Reason why a stored spec cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// It is too large or too deep.
    #[error(transparent)]
    PastLimit(ValidationError),
    /// It does not match the types of this version.
    #[error("it is not a valid CabloyCluster: {0}; correct the field")]
    Malformed(serde_json::Error),
}

impl StoredCluster {
    /// Parses the spec.
    ///
    /// # Errors
    /// The spec is past a limit, or does not match the types of this version.
    pub fn spec(&self) -> Result<CabloyClusterSpec, ReadError> {
        match &self.past_limit {
            Some(error) => Err(ReadError::PastLimit(error.clone())),
            None => serde_json::from_str(&self.text).map_err(ReadError::Malformed),
        }
    }

    /// Returns the spec with all its fields, also unknown ones. It is null if it is past a limit.
    #[must_use]
    pub fn spec_json(&self) -> Value {
        serde_json::from_str(&self.text).unwrap_or_default()
    }

    /// Returns the rules of the schema that the spec breaks. It may be older than a rule.
    #[must_use]
    pub fn schema_errors(&self) -> Vec<ValidationError> {
        let mut object = json!({ "metadata": { "name": self.metadata.name } });
        object["spec"] = self.spec_json();
        schema::check(&mut object, UnknownFields::Ignore)
    }
}

impl<'de> Deserialize<'de> for StoredCluster {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        struct Parts {
            metadata: Metadata,
            spec: Option<Box<RawValue>>,
            status: Option<Box<RawValue>>,
        }
        #[derive(Deserialize)]
        struct Metadata {
            /// Skipped without parsing, because managed fields are nested as deeply as the deepest body.
            #[serde(rename = "managedFields")]
            _managed_fields: Option<IgnoredAny>,
            #[serde(flatten)]
            rest: ObjectMeta,
        }
        #[derive(Default, Deserialize)]
        #[serde(rename_all = "camelCase")]
        struct Outline {
            workloads: Vec<Workload>,
            deletion_policy: Option<DeletionPolicy>,
        }

        let Parts {
            metadata,
            spec,
            status,
        } = Parts::deserialize(deserializer)?;
        let text = spec.as_deref().map_or("null", RawValue::get);
        let outline: Outline = serde_json::from_str(text).unwrap_or_default();
        let past_limit = limits::check(text).err();
        let status = status.filter(|status| limits::is_parsable(status.get()));
        Ok(Self {
            metadata: metadata.rest,
            workloads: outline.workloads.iter().map(WorkloadRef::from).collect(),
            deletion_policy: outline.deletion_policy,
            status: status.and_then(|status| serde_json::from_str(status.get()).ok()),
            text: if past_limit.is_some() { "" } else { text }.into(),
            past_limit,
        })
    }
}

impl Resource for StoredCluster {
    type DynamicType = ();
    type Scope = NamespaceResourceScope;

    fn kind(dynamic: &()) -> Cow<'_, str> {
        CabloyCluster::kind(dynamic)
    }

    fn group(dynamic: &()) -> Cow<'_, str> {
        CabloyCluster::group(dynamic)
    }

    fn version(dynamic: &()) -> Cow<'_, str> {
        CabloyCluster::version(dynamic)
    }

    fn plural(dynamic: &()) -> Cow<'_, str> {
        CabloyCluster::plural(dynamic)
    }

    fn meta(&self) -> &ObjectMeta {
        &self.metadata
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        &mut self.metadata
    }
}

#[cfg(test)]
mod tests;
