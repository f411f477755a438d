//! The agent of the last release. Pods keep their agent until the next deploy, so it runs beside new agents and a new
//! operator.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::Context as _;

use crate::cache::{checkout, made_once, progress};
use crate::skip::Unavailable;

/// Commit of the last release.
const LAST_RELEASE: &str = "f8ae3f4bee89084eea9327ae4fc76ea4d598d860";

/// Variable with another tag or commit that counts as the last release.
const VARIABLE: &str = "CABLOY_LAST_RELEASE";

/// Returns the program. The first call for a release builds it, which takes some minutes.
///
/// # Errors
/// The checkout lacks the commit, as a shallow clone does.
///
/// # Panics
/// The release does not build.
pub fn last_agent() -> Result<PathBuf, Unavailable> {
    let release = std::env::var(VARIABLE).unwrap_or_else(|_| LAST_RELEASE.to_owned());
    let commit = git(&["rev-parse", "--verify", &format!("{release}^{{commit}}")]);
    let commit = commit.map_err(|_| {
        Unavailable::new(format!(
            "this checkout lacks {release}: run `git fetch --unshallow`"
        ))
    })?;
    Ok(built(&commit).unwrap_or_else(|error| panic!("{release} does not build: {error:#}")))
}

fn built(commit: &str) -> anyhow::Result<PathBuf> {
    let folder = made_once(&format!("agent-{commit}"), |folder| {
        progress(&format!("builds the agent of {commit}"));
        let source = tempfile::tempdir()?;
        let archive = source.path().join("source.tar");
        git(&["archive", "--output", &archive.to_string_lossy(), commit])?;
        run(Command::new("tar")
            .current_dir(&source)
            .arg("-xf")
            .arg(&archive))?;
        let install = ["install", "--locked", "--debug", "--path=agent", "--root"];
        let mut cargo = Command::new("cargo");
        cargo.current_dir(&source).args(install).arg(folder);
        run(&mut cargo).map(drop)
    })?;
    Ok(folder.join("bin/cabloy-agent"))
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
