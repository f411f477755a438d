//! Reads the `CabloyCluster` in a file of Kubernetes objects, as `kubectl apply` does.

use std::io::{self, Read as _};
use std::path::Path;
use std::sync::LazyLock;

use anyhow::anyhow;
use cabloy_crds::former::Former;
use cabloy_crds::{CabloyCluster, resource};
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::{
    JSONSchemaProps, JSONSchemaPropsOrArray, JSONSchemaPropsOrBool,
};
use kube::Resource as _;
use serde::Deserialize as _;
use serde_json::Value;

use crate::failure::Failure;
use crate::text::instead;

/// Reason why a file has no resource to use.
#[derive(Debug, thiserror::Error)]
pub enum FindError {
    /// The file is no YAML, or has no resource at all.
    #[error("{0}")]
    Content(String),
    /// The user must name another resource.
    #[error("{0}")]
    Selection(String),
}

impl FindError {
    /// Returns the reason for the user, with its exit code.
    pub fn in_file(self, file: &Path) -> Failure {
        let file = file.display();
        match self {
            Self::Content(error) => anyhow!("{file} is refused:\n  {error}").into(),
            Self::Selection(error) => Failure::Usage(format!("{file}: {error}")),
        }
    }
}

/// Returns the text of a file. `-` is the standard input.
///
/// # Errors
/// The file cannot be read.
pub fn text(file: &Path) -> io::Result<String> {
    if file != Path::new("-") {
        return std::fs::read_to_string(file);
    }
    let mut text = String::new();
    io::stdin().read_to_string(&mut text)?;
    Ok(text)
}

/// Returns the only `CabloyCluster` in `text`, or the one called `app`.
///
/// # Errors
/// The text is no YAML, or has no such resource.
pub fn find(text: &str, app: Option<&str>) -> Result<Value, FindError> {
    let mut found = Vec::new();
    for document in serde_yaml::Deserializer::from_str(text) {
        let object = Value::deserialize(document);
        let object = object.map_err(|error| FindError::Content(error.to_string()))?;
        if object["kind"] == *CabloyCluster::kind(&()) {
            found.push(object);
        }
    }
    let name = |object: &Value| object["metadata"]["name"].as_str().unwrap_or("").to_owned();
    let names: Vec<_> = found.iter().map(name).collect();
    if names.is_empty() {
        let nothing = "there is no object of kind CabloyCluster in it";
        return Err(FindError::Content(nothing.to_owned()));
    }
    if let Some(app) = app {
        found.retain(|object| name(object) == app);
    }
    let found = <[Value; 1]>::try_from(found);
    found.map(|[object]| object).map_err(|found| {
        FindError::Selection(match app {
            Some(app) if found.is_empty() => {
                let instead = instead(app, names.iter().map(String::as_str));
                format!("there is no CabloyCluster {app} in it: {instead}")
            }
            _ => format!(
                "it has these CabloyClusters: {}; select one with --app NAME",
                names.join(", ")
            ),
        })
    })
}

/// Checks the form of a `CabloyCluster`.
///
/// # Errors
/// Returns all problems, with their fields.
pub fn parse(object: Value) -> Result<CabloyCluster, Vec<String>> {
    let version = CabloyCluster::api_version(&());
    if object["apiVersion"] != *version {
        return Err(vec![format!("apiVersion: write {version}")]);
    }
    let unknown = unknown_fields(&object["spec"]);
    if !unknown.is_empty() {
        return Err(unknown);
    }
    serde_path_to_error::deserialize(object).map_err(|error| {
        vec![match &*error.path().to_string() {
            // Errors of the spec name their field themselves.
            "spec" => error.inner().to_string(),
            path => format!("{path}: {}", error.inner()),
        }]
    })
}

/// Returns a message for each field that the schema of the resource lacks. The API server refuses them too.
fn unknown_fields(spec: &Value) -> Vec<String> {
    static SPEC: LazyLock<Option<JSONSchemaProps>> = LazyLock::new(|| {
        let spec = "/spec/versions/0/schema/openAPIV3Schema/properties/spec";
        JSONSchemaProps::deserialize(resource::crd().pointer(spec)?).ok()
    });
    let mut unknown = Vec::new();
    if let Some(schema) = &*SPEC {
        compare(schema, spec, "spec", &mut unknown);
    }
    unknown
}

fn compare(schema: &JSONSchemaProps, value: &Value, path: &str, unknown: &mut Vec<String>) {
    if schema.x_kubernetes_preserve_unknown_fields == Some(true) {
        return;
    }
    match value {
        Value::Array(values) => {
            if let Some(JSONSchemaPropsOrArray::Schema(schema)) = &schema.items {
                for (index, value) in values.iter().enumerate() {
                    compare(schema, value, &format!("{path}[{index}]"), unknown);
                }
            }
        }
        Value::Object(fields) => {
            for (name, value) in fields {
                let path = format!("{path}.{name}");
                let known = schema.properties.as_ref().and_then(|it| it.get(name));
                match (known, &schema.additional_properties) {
                    (Some(schema), _) => compare(schema, value, &path, unknown),
                    (None, Some(JSONSchemaPropsOrBool::Schema(schema))) => {
                        compare(schema, value, &path, unknown);
                    }
                    (None, Some(JSONSchemaPropsOrBool::Bool(true))) => {}
                    (None, _) => {
                        let fields = schema.properties.iter().flatten();
                        let fields = fields.filter(|(_, it)| {
                            !it.description.as_deref().is_some_and(Former::is_deprecated)
                        });
                        let instead = instead(name, fields.map(|(name, _)| name.as_str()));
                        unknown.push(format!("{path}: there is no such field; {instead}"));
                    }
                }
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHOP: &str = include_str!("../../examples/shop.yaml");

    fn read(text: &str, app: Option<&str>) -> Result<CabloyCluster, Vec<String>> {
        parse(find(text, app).map_err(|error| vec![error.to_string()])?)
    }

    #[test]
    fn the_resource_is_found_among_other_objects() {
        let text =
            format!("apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: shop}}\n---\n{SHOP}");
        let cluster = read(&text, None).unwrap();
        assert_eq!(cluster.metadata.name.as_deref(), Some("shop"));
    }

    #[test]
    fn one_of_several_resources_must_be_selected() {
        let two = format!(
            "{SHOP}\n---\n{}",
            SHOP.replace("name: shop\n", "name: mall\n")
        );
        let refusal = read(&two, None).unwrap_err().join("\n");
        assert!(
            refusal.contains("shop, mall; select one with --app"),
            "{refusal}"
        );
        let cluster = read(&two, Some("mall")).unwrap();
        assert_eq!(cluster.metadata.name.as_deref(), Some("mall"));
        let refusal = read(&two, Some("malls")).unwrap_err().join("\n");
        assert_eq!(
            refusal,
            "there is no CabloyCluster malls in it: did you mean mall?"
        );
    }

    #[test]
    fn a_mistake_is_reported_with_its_field() {
        let refused = |from: &str, to: &str| {
            assert!(SHOP.contains(from));
            read(&SHOP.replacen(from, to, 1), None)
                .unwrap_err()
                .join("\n")
        };
        let typo = refused("every: 2s", "evry: 2s");
        assert_eq!(
            typo,
            "spec.schedules[0].evry: there is no such field; did you mean every?"
        );
        let version = refused("v1alpha1", "v1");
        assert_eq!(version, "apiVersion: write cabloy.io/v1alpha1");
        let unit = refused("every: 2s", "every: 2 s");
        assert!(unit.starts_with("spec.schedules[0].every: "), "{unit}");
        assert!(unit.contains("is no duration"), "{unit}");
        let role = refused("  schedules:", "  schedules: {}\n  startups:");
        assert!(!role.is_empty());
    }

    #[test]
    fn every_example_has_only_known_fields() {
        for text in [
            include_str!("../../examples/minimal.yaml"),
            include_str!("../../examples/full.yaml"),
        ] {
            read(text, None).unwrap();
        }
    }
}
