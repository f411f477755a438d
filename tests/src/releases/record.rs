//! Records what the real programs of a release store.

use std::fs;
use std::path::Path;

use anyhow::{Result, ensure};
use cabloy_testkit::release::{self, Entry, Release};
use serde::Deserialize as _;
use serde_json::{Value, json};

use super::{NAMESPACE, Sample, hashes, names, scenario};
use crate::cluster::{Cluster, Shape};

/// Files that only the last release has. They describe its programs, and nothing that it has stored.
const ONLY_IN_LAST: [&str; 3] = ["names.txt", "retired.txt", "status.json"];

/// Records the samples and names of a release, and makes it the last one. It starts with the inputs of the release
/// before, unless it has its own.
///
/// # Errors
/// Its version is recorded already, or its programs do not reach the expected state.
///
/// # Panics
/// The API server refuses an object.
pub async fn record(name: &str) -> Result<()> {
    let entry = release::describe(name)?;
    check_version(&entry.version)?;
    let sample = Sample::of(&entry.commit);
    let release = Release::of(name)?;
    let last = Sample::of(release::last());
    fs::create_dir_all(&sample.folder)?;
    for input in [
        scenario::INPUT,
        scenario::EDIT,
        hashes::INPUT,
        "bad-day.json",
    ] {
        if !sample.path(input).exists() {
            fs::copy(last.path(input), sample.path(input))?;
        }
    }
    let cluster = Cluster::start(Shape::ControlPlane)?;
    let setup = format!(
        "kubectl apply --server-side --filename='{}'
        kubectl create namespace {NAMESPACE}",
        release.source.join("crds/cabloyclusters.yaml").display()
    );
    let _ = cluster.shell(&setup).await.success();
    cluster.await_crd().await;
    let write = |file: &str, json: &Value| fs::write(sample.path(file), format!("{json}\n"));
    for (file, json) in scenario::run(&release, &sample, &cluster).await? {
        write(file, &json)?;
    }
    write(
        "examples.json",
        &examples(&release.source.join("examples"))?,
    )?;
    let values = fs::read(release.source.join("charts/cabloy-operator/values.yaml"))?;
    write("values.json", &serde_yaml::from_slice(&values)?)?;
    let hashes = hashes::of(&cluster, &release.programs(), &sample).await?;
    fs::write(
        sample.path(hashes::OUTPUT),
        format!("{:#}\n", json!(hashes)),
    )?;
    let names = names::of(&cluster, &release.source, &release.programs()).await?;
    fs::write(
        sample.path("names.txt"),
        names
            .iter()
            .flat_map(|name| [name, "\n"])
            .collect::<String>(),
    )?;
    for file in ONLY_IN_LAST.map(|file| last.path(file)) {
        if file.exists() {
            fs::remove_file(file)?;
        }
    }
    let Entry { version, commit } = entry;
    add_line(&sample.path("../index.txt"), &commit)?;
    add_line(
        &sample.path("../README.md"),
        &format!("| {version} | `{commit}` |"),
    )
}

/// Refuses a number that a release has. Its samples never change, and nodes would keep its images.
fn check_version(version: &str) -> Result<()> {
    ensure!(
        release::all().all(|used| used != version),
        "release {version} is recorded already: raise the version in Cargo.toml, and commit it"
    );
    Ok(())
}

/// Appends a line to a file that lacks it.
fn add_line(file: &Path, line: &str) -> Result<()> {
    let text = fs::read_to_string(file)?;
    if !text.contains(line) {
        fs::write(file, format!("{text}{line}\n"))?;
    }
    Ok(())
}

/// Returns the resources in the YAML files of a folder.
fn examples(folder: &Path) -> Result<Value> {
    let mut files: Vec<_> = fs::read_dir(folder)?
        .flatten()
        .map(|entry| entry.path())
        .collect();
    files.retain(|file| {
        file.extension()
            .is_some_and(|extension| extension == "yaml")
    });
    files.sort();
    let mut resources = Vec::new();
    for file in files {
        for document in serde_yaml::Deserializer::from_str(&fs::read_to_string(file)?) {
            resources.extend(
                Some(Value::deserialize(document)?)
                    .filter(|object| object["kind"] == "CabloyCluster"),
            );
        }
    }
    Ok(resources.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_used_number_is_refused() {
        for used in release::all() {
            let refusal = check_version(used).unwrap_err().to_string();
            assert!(refusal.contains("raise the version"), "{refusal}");
        }
        check_version("999.0.0").unwrap();
    }
}
