//! Reads the `CabloyCluster` in a file of Kubernetes objects, as `kubectl apply` does.

mod location;
mod scalar;
mod syntax;
mod yaml;

pub use self::syntax::to_yaml;

use std::io::{self, Read};
use std::path::Path;
use std::rc::Rc;

use anyhow::anyhow;
use cabloy_crds::resource::CabloyCluster;
use cabloy_plan::{instead, read_file};
use kube::Resource as _;
use serde_json::json;

use self::syntax::Mistake;
use self::yaml::{Content, MAX_SIZE, Node};
use crate::exit_code::Failure;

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
        match self {
            Self::Content(error) => refused(file, &[error]),
            Self::Selection(error) => Failure::Usage(format!("{}: {error}", file.display())),
        }
    }
}

/// Returns the failure of a file with these mistakes.
pub fn refused(file: &Path, mistakes: &[String]) -> Failure {
    anyhow!(
        "{} is refused:\n  {}",
        file.display(),
        mistakes.join("\n  ")
    )
    .into()
}

/// Returns the text of a file. `-` is the standard input. A file above the limit is cut, and [`Manifest::find`]
/// refuses it.
///
/// # Errors
/// The file cannot be read.
pub fn text(file: &Path) -> io::Result<String> {
    let source: Box<dyn Read> = if file == Path::new("-") {
        Box::new(io::stdin())
    } else {
        Box::new(std::fs::File::open(file)?)
    };
    let mut bytes = Vec::new();
    // UTF-16 needs up to two bytes for each byte of the text.
    source
        .take(2 * MAX_SIZE as u64 + 8)
        .read_to_end(&mut bytes)?;
    // A byte order mark selects another encoding, and bytes that are no text are replaced.
    Ok(encoding_rs::UTF_8.decode(&bytes).0.into_owned())
}

/// Resource in a file.
#[derive(Debug)]
pub struct Manifest {
    file: String,
    text: String,
    object: Rc<Node>,
    /// All objects in the file.
    objects: Vec<Rc<Node>>,
}

/// The objects that a file writes into one namespace.
#[derive(Debug, Default)]
pub struct FileObjects(Vec<Rc<Node>>);

impl FileObjects {
    pub fn has(&self, kind: &str, name: &str) -> bool {
        self.find(kind, name).is_some()
    }

    /// Returns an object as JSON.
    pub fn json(&self, kind: &str, name: &str) -> Option<serde_json::Value> {
        // Keys are texts, and numbers are finite.
        serde_json::to_value(&**self.find(kind, name)?).ok()
    }

    pub fn has_secret_key(&self, name: &str, key: &str) -> bool {
        self.find("Secret", name).is_some_and(|secret| {
            ["data", "stringData"]
                .into_iter()
                .filter_map(|field| secret.get(field))
                .any(|data| data.get(key).is_some())
        })
    }

    fn find(&self, kind: &str, wanted: &str) -> Option<&Rc<Node>> {
        self.0
            .iter()
            .find(|object| object.text("kind") == Some(kind) && name(object) == wanted)
    }
}

impl Manifest {
    /// Returns the only `CabloyCluster` in the text of a file, or the one called `app`.
    ///
    /// # Errors
    /// The text is no YAML, or has no such resource.
    pub fn find(file: &Path, text: &str, app: Option<&str>) -> Result<Self, FindError> {
        let file = file.display().to_string();
        let at =
            |Mistake { line, message }| FindError::Content(format!("{file}:{line}: {message}"));
        if text.len() > MAX_SIZE {
            return Err(FindError::Content(format!(
                "it has more than {} MiB: write the resource into a file of its own",
                MAX_SIZE >> 20
            )));
        }
        let documents = yaml::documents(text).map_err(|Mistake { line, message }| {
            let unquoted = location::unquoted(text, line).map(|message| (line, message));
            let (line, message) = unquoted
                .or_else(|| location::full_width(text, line))
                .unwrap_or((line, message));
            at(Mistake { line, message })
        })?;
        let kind = CabloyCluster::kind(&());
        let objects: Vec<_> = documents.iter().flat_map(objects).collect();
        let mut found: Vec<_> = objects
            .iter()
            .filter(|object| object.text("kind") == Some(&kind))
            .collect();
        if found.is_empty() {
            let nothing = || FindError::Content(format!("there is no object of kind {kind} in it"));
            // Without `---` between two objects, the second kind hides the first.
            let cause = |object: &Rc<Node>| {
                let other = other_kind(object, text, &kind)?;
                Some(object.repeated.clone().unwrap_or(other))
            };
            return Err(objects.iter().find_map(cause).map_or_else(nothing, at));
        }
        let names: Vec<_> = found.iter().map(|object| name(object)).collect();
        found.retain(|object| app.is_none_or(|app| name(object) == app));
        let object = match (&found[..], app) {
            ([object], _) => Rc::clone(object),
            ([], Some(app)) => {
                let instead = instead(app, names);
                return Err(FindError::Selection(format!(
                    "there is no {kind} {app} in it: {instead}"
                )));
            }
            _ => {
                let names = names.join(", ");
                return Err(FindError::Selection(format!(
                    "it has these CabloyClusters: {names}; select one with --app NAME"
                )));
            }
        };
        match object.repeated.clone() {
            Some(repeated) => Err(at(repeated)),
            None => Ok(Self {
                file,
                text: text.to_owned(),
                object,
                objects,
            }),
        }
    }

    /// Returns the objects for `namespace`. Those that name none go to `default_namespace`.
    pub fn objects_in(&self, namespace: &str, default_namespace: &str) -> FileObjects {
        let objects = self.objects.iter().filter(|object| {
            let named = object
                .get("metadata")
                .and_then(|metadata| metadata.text("namespace"))
                .filter(|named| !named.is_empty());
            named.unwrap_or(default_namespace) == namespace
        });
        FileObjects(objects.cloned().collect())
    }

    /// Returns the resource as JSON.
    pub fn json(&self) -> String {
        // Keys are texts, and numbers are finite.
        serde_json::to_string(&*self.object).unwrap_or_default()
    }

    /// Checks the resource as the API server does.
    ///
    /// # Errors
    /// Returns all mistakes, with their lines.
    pub fn cluster(&self) -> Result<CabloyCluster, Vec<String>> {
        read_file(&self.json()).map_err(|errors| self.mistakes(&errors))
    }

    /// Checks the resource for a laptop, which has neither workloads nor the Redis of a cluster.
    ///
    /// # Errors
    /// Returns all mistakes, with their lines.
    pub fn laptop_cluster(&self) -> Result<CabloyCluster, Vec<String>> {
        let Ok(mut object) = serde_json::from_str::<serde_json::Value>(&self.checked_json()?)
        else {
            return self.cluster();
        };
        if let Some(spec) = object.get_mut("spec").filter(|spec| spec.is_object()) {
            for (field, placeholder) in self.placeholders() {
                spec[field] = placeholder;
            }
        }
        read_file(&object.to_string()).map_err(|errors| self.mistakes(&errors))
    }

    /// Returns a value for each field of the specification that the file lacks, and that only a cluster needs.
    pub fn placeholders(&self) -> Vec<(&'static str, serde_json::Value)> {
        let lacks = |field: &str| {
            let value = self.object.get("spec").and_then(|spec| spec.get(field));
            value.is_none_or(|value| {
                matches!(value.content, Content::Scalar(serde_json::Value::Null))
            })
        };
        let mut placeholders = vec![
            ("workloads", json!([{ "name": "dev" }])),
            ("redis", json!({ "host": "localhost" })),
        ];
        placeholders.retain(|(field, _)| lacks(field));
        placeholders
    }

    /// Returns the resource as JSON that can be parsed.
    ///
    /// # Errors
    /// The resource is too large or too deep.
    pub fn checked_json(&self) -> Result<String, Vec<String>> {
        let json = self.json();
        if !cabloy_plan::is_parsable(&json) {
            self.cluster()?;
        }
        Ok(json)
    }

    /// Returns errors with file and line.
    pub fn mistakes(&self, errors: &[impl ToString]) -> Vec<String> {
        let mistake = |error: String| {
            let typo = location::full_width(&self.text, location::line_of(&self.object, &error))
                .map(|(line, message)| format!("; line {line}: {message}"));
            self.with_location(&error) + &typo.unwrap_or_default()
        };
        errors
            .iter()
            .map(|error| mistake(error.to_string()))
            .collect()
    }

    /// Puts file and line before a message that begins with a field.
    pub fn with_location(&self, message: &str) -> String {
        format!(
            "{}:{}: {message}",
            self.file,
            location::line_of(&self.object, message)
        )
    }
}

fn name(object: &Node) -> &str {
    object
        .get("metadata")
        .and_then(|metadata| metadata.text("name"))
        .unwrap_or_default()
}

/// Returns the object of a document, or the items of a `List`.
fn objects(document: &Rc<Node>) -> Vec<Rc<Node>> {
    match document.get("items").map(|items| &items.content) {
        Some(Content::List(items)) => items.iter().flat_map(objects).collect(),
        _ => vec![Rc::clone(document)],
    }
}

/// Explains an object that was probably meant to be of this kind.
fn other_kind(object: &Node, text: &str, kind: &str) -> Option<Mistake> {
    let written = object.text("kind");
    let is_ours = object
        .text("apiVersion")
        .is_some_and(|version| version.starts_with(cabloy_model::names::GROUP));
    let is_similar = written.is_some_and(|written| instead(written, [kind]).ends_with('?'));
    let line = object.get("kind").map_or(object.line, |node| node.line);
    let (line, message) = match written {
        Some(written) if is_ours || is_similar => (
            line,
            format!("there is no kind {written}: did you mean {kind}?"),
        ),
        // Without `---`, the next object hides the resource.
        Some(_) => return object.repeated.clone(),
        None => location::full_width(text, line)
            .or_else(|| is_ours.then(|| (line, format!("kind is missing: write kind: {kind}"))))?,
    };
    Some(Mistake { line, message })
}

#[cfg(test)]
mod tests;
