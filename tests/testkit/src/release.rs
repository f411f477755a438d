//! Lists the releases, and builds the last one. Pods keep their agent until they are restarted, so its programs run
//! beside new ones.

mod samples;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::LazyLock;

use anyhow::Context as _;

pub use self::samples::{assert_bad_days_open, lost};
use crate::cache::{checkout, made_once, progress};
use crate::skip::Unavailable;

/// Variable with the folder in which Cargo keeps compiled crates.
const BUILD_DIR: &str = "CARGO_BUILD_BUILD_DIR";

/// Row of the table in `tests/releases/README.md`.
#[derive(Clone, Debug)]
pub struct Entry {
    /// Version that the programs print, and tag of the images.
    pub version: String,
    /// Abbreviated commit, which names the folder of the samples.
    pub commit: String,
}

/// Returns all releases, oldest first.
///
/// # Panics
/// `tests/releases/README.md` lists no release.
#[must_use]
pub fn entries() -> &'static [Entry] {
    static ENTRIES: LazyLock<Vec<Entry>> = LazyLock::new(|| {
        let page = fs::read_to_string(checkout().join("tests/releases/README.md"));
        page.unwrap_or_default().lines().filter_map(entry).collect()
    });
    assert!(
        !ENTRIES.is_empty(),
        "tests/releases/README.md lists no release"
    );
    &ENTRIES
}

fn entry(row: &str) -> Option<Entry> {
    let cells: Vec<_> = row
        .trim_end()
        .strip_prefix('|')?
        .split_terminator('|')
        .map(|cell| cell.trim_matches([' ', '`']).to_owned())
        .collect();
    let [version, commit] = cells.try_into().ok()?;
    let is_version = version.starts_with(|first: char| first.is_ascii_digit());
    is_version.then_some(Entry { version, commit })
}

/// Returns the versions of all releases, oldest first.
pub fn all() -> impl Iterator<Item = &'static str> {
    entries().iter().map(|entry| entry.version.as_str())
}

/// Returns the version of the last release.
#[must_use]
pub fn last() -> &'static str {
    all().last().unwrap_or_default()
}

/// Returns the commit of a version. Any other name stays as it is.
#[must_use]
pub fn commit_of(name: &str) -> &str {
    let entry = entries().iter().find(|entry| entry.version == name);
    entry.map_or(name, |entry| &entry.commit)
}

/// Describes a version, tag or commit without building it. An unreleased commit has the version of its `Cargo.toml`.
///
/// # Errors
/// The checkout lacks the commit, as a shallow clone does.
pub fn describe(name: &str) -> Result<Entry, Unavailable> {
    let lacks = || {
        Unavailable::new(format!(
            "this checkout lacks {name}: run `git fetch --unshallow`"
        ))
    };
    let revision = format!("{}^{{commit}}", commit_of(name));
    let commit = git(&["rev-parse", "--verify", "--short=7", &revision]).map_err(|_| lacks())?;
    if let Some(entry) = entries()
        .iter()
        .find(|entry| commit.starts_with(&entry.commit))
    {
        return Ok(entry.clone());
    }
    let manifest = git(&["show", &format!("{commit}:Cargo.toml")]).map_err(|_| lacks())?;
    let version = manifest
        .lines()
        .find_map(|line| line.strip_prefix("version = "))
        .ok_or_else(lacks)?
        .trim_matches('"')
        .to_owned();
    Ok(Entry { version, commit })
}

/// Source code and programs of a release.
#[derive(Clone, Debug)]
pub struct Release {
    /// Version that the programs print, and tag of the images.
    pub version: String,
    /// Abbreviated commit.
    pub commit: String,
    /// Folder of the source code.
    pub source: PathBuf,
}

impl Release {
    /// Returns the last release.
    ///
    /// # Errors
    /// See [`Self::of`].
    pub fn last() -> Result<Self, Unavailable> {
        Self::of(last())
    }

    /// Returns the release of a version, tag or commit. The first call builds it, which takes a minute.
    ///
    /// # Errors
    /// The checkout lacks the commit, as a shallow clone does.
    ///
    /// # Panics
    /// The release does not build.
    pub fn of(name: &str) -> Result<Self, Unavailable> {
        let Entry { version, commit } = describe(name)?;
        let source = made_once(&format!("release-{commit}"), |folder| {
            build(&commit, folder)
        })
        .unwrap_or_else(|error| panic!("{name} does not build: {error:#}"));
        Ok(Self {
            version,
            commit,
            source,
        })
    }

    /// Returns the folder of the programs.
    #[must_use]
    pub fn programs(&self) -> PathBuf {
        self.source.join("target/debug")
    }

    /// Returns the agent.
    #[must_use]
    pub fn agent(&self) -> PathBuf {
        self.programs().join("cabloy-agent")
    }
}

fn build(commit: &str, folder: &Path) -> anyhow::Result<()> {
    progress(&format!("builds release {commit}"));
    fs::create_dir_all(folder)?;
    let archive = tempfile::NamedTempFile::new()?;
    git(&[
        "archive",
        "--output",
        &archive.path().to_string_lossy(),
        commit,
    ])?;
    run(Command::new("tar")
        .current_dir(folder)
        .arg("-xmf")
        .arg(archive.path()))?;
    use_profiles_of_checkout(&folder.join("Cargo.toml"))?;
    let mut cargo = Command::new("cargo");
    cargo.current_dir(folder);
    cargo.args(["build", "--locked", "--workspace", "--target-dir=target"]);
    cargo.args([
        "--bin=cabloy-agent",
        "--bin=cabloy-operator",
        "--bin=cabloy",
    ]);
    // The checkout has compiled most dependencies already.
    if std::env::var_os(BUILD_DIR).is_none() {
        cargo.env(BUILD_DIR, checkout().join("target"));
    }
    run(cargo.env("CARGO_INCREMENTAL", "0")).map(drop)
}

/// Replaces the profiles of a manifest. With other profiles, Cargo would compile all dependencies again.
fn use_profiles_of_checkout(manifest: &Path) -> anyhow::Result<()> {
    const START: &str = "\n[profile.";
    let released = fs::read_to_string(manifest)?;
    let present = fs::read_to_string(checkout().join("Cargo.toml"))?;
    let (workspace, _) = released.split_once(START).unwrap_or((&released, ""));
    let (_, profiles) = present.split_once(START).context("no profile")?;
    Ok(fs::write(manifest, [workspace, START, profiles].concat())?)
}

fn git(args: &[&str]) -> anyhow::Result<String> {
    run(Command::new("git").arg("-C").arg(checkout()).args(args))
}

/// Runs a command, and returns its output without the final newline.
fn run(command: &mut Command) -> anyhow::Result<String> {
    let name = Path::new(command.get_program()).display().to_string();
    let output = command
        .stdin(Stdio::null())
        .output()
        .context(name.clone())?;
    anyhow::ensure!(
        output.status.success(),
        "{name}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(String::from_utf8_lossy(&output.stdout)
        .trim_end()
        .to_owned())
}
