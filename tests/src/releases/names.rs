//! Lists the public names of a version of the product, each as a line that begins with its kind.

mod command;
mod compiled;
mod declared;
mod json;
mod metrics_page;
mod routes;
mod running;

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::Result;
use cabloy_testkit::cache::checkout;

use crate::cluster::Cluster;

pub use self::metrics_page::metrics_page;

/// Names, such as `flag cabloy-agent run --listen`.
pub type Names = BTreeSet<String>;

/// Runs the programs of a version, and returns its names. The cluster must have the CRD of that version.
///
/// # Errors
/// A file is missing, or a program does not reach the expected state.
pub async fn of(cluster: &Cluster, source: &Path, programs: &Path) -> Result<Names> {
    let mut names = declared::names(source, programs)?;
    let answers = command::answers()?;
    names.extend(compiled::names(programs, &answers)?);
    names.extend(command::names(programs, answers).await?);
    names.extend(running::names(cluster, programs).await?);
    Ok(names)
}

/// Reads an input of the programs from the folder of this module.
fn input(file: &str) -> std::io::Result<String> {
    std::fs::read_to_string(checkout().join("tests/src/releases/names").join(file))
}

/// Returns the lines of a release's `names.txt` that are not present.
#[must_use]
pub fn missing<'a>(release: &'a str, present: &Names) -> BTreeSet<&'a str> {
    // A required field may become optional.
    let is_present = |name: &str| {
        present.contains(name) || present.contains(name.trim_end_matches(" (required)"))
    };
    release
        .lines()
        .filter(|name| !name.starts_with(metrics_page::HELP) && !is_present(name))
        .collect()
}
