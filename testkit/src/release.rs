//! Earlier releases. Pods keep their agent until the next deploy, so old programs run beside new ones.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::Context as _;

use crate::cache::{checkout, made_once, progress};
use crate::skip::Unavailable;

/// Commits of all releases, oldest first. Each has a folder beside this file.
const INDEX: &str = include_str!("../../releases/index.txt");

/// Variable with another tag or commit that counts as the last release.
const VARIABLE: &str = "CABLOY_LAST_RELEASE";

/// Returns the commits of all releases, oldest first.
pub fn all() -> impl Iterator<Item = &'static str> {
    INDEX.lines()
}

/// Source code and programs of a release.
#[derive(Clone, Debug)]
pub struct Release {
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
        let last = || all().last().unwrap_or_default().to_owned();
        Self::of(&std::env::var(VARIABLE).unwrap_or_else(|_| last()))
    }

    /// Returns the release of a tag or commit. The first call builds it, which takes a minute.
    ///
    /// # Errors
    /// The checkout lacks the commit, as a shallow clone does.
    ///
    /// # Panics
    /// The release does not build.
    pub fn of(name: &str) -> Result<Self, Unavailable> {
        let commit = git(&[
            "rev-parse",
            "--verify",
            "--short=7",
            &format!("{name}^{{commit}}"),
        ]);
        let commit = commit.map_err(|_| {
            Unavailable::new(format!(
                "this checkout lacks {name}: run `git fetch --unshallow`"
            ))
        })?;
        let source = made_once(&format!("release-{commit}"), |folder| {
            build(&commit, folder)
        });
        let source = source.unwrap_or_else(|error| panic!("{name} does not build: {error:#}"));
        Ok(Self { commit, source })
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
    let mut cargo = Command::new("cargo");
    cargo.current_dir(folder);
    cargo.args([
        "build",
        "--locked",
        "--workspace",
        "--config=profile.dev.debug=false",
        "--target-dir=target",
    ]);
    cargo.args(["--bin=cabloy-agent", "--bin=cabloy-operator"]);
    cargo.args(folder.join("cli").exists().then_some("--bin=cabloy"));
    // The checkout has compiled most dependencies already.
    cargo.env("CARGO_BUILD_BUILD_DIR", checkout().join("target"));
    run(cargo.env("CARGO_INCREMENTAL", "0")).map(drop)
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
