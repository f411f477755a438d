//! Installs the npm packages that tests need, once, into the cache outside of the checkout.

use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::LazyLock;
use std::{fs, io};

use anyhow::{Context as _, ensure};

use crate::cache;
use crate::process::child_command;
use crate::skip::Unavailable;

/// Returns a folder of `tests` that has a `package.json`, its lock file, and scripts.
#[must_use]
pub fn fixture(name: &str) -> PathBuf {
    match std::env::var_os("CABLOY_V4_PROJECT") {
        // A copy of that app with newer packages, from `tests/apps/cabloy-v4/new-project.sh`.
        Some(project) if name == crate::cabloy::FIXTURE => project.into(),
        _ => cache::checkout().join("tests").join(name),
    }
}

/// Copies a folder with all its contents, such as an app of a fixture.
///
/// # Errors
/// A file cannot be read or written.
pub fn copy(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy(&entry.path(), &target)?;
        } else {
            fs::copy(entry.path(), target)?;
        }
    }
    Ok(())
}

/// Creates a folder with a link to each package of another one, so that a test can add packages.
///
/// # Errors
/// The folder cannot be read, or the new one exists already.
pub fn link(modules: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir(to)?;
    for entry in fs::read_dir(modules)? {
        let entry = entry?;
        symlink(entry.path(), to.join(entry.file_name()))?;
    }
    Ok(())
}

/// Checks whether this machine has Node.js and npm.
///
/// # Errors
/// A program is missing.
pub fn available() -> Result<(), Unavailable> {
    for program in ["node", "npm"] {
        let version = child_command(program)
            .arg("--version")
            .stdin(Stdio::null())
            .output();
        if !version.is_ok_and(|version| version.status.success()) {
            return Err(Unavailable::new(format!(
                "{program} is missing: install Node.js"
            )));
        }
    }
    Ok(())
}

/// Name of the Node.js that this machine has, for [`node`].
pub const INSTALLED_NODE: &str = "installed";

/// Returns the path of [`INSTALLED_NODE`], of `node24` in `tests/preload`, or of a version in
/// `tests/libraries/node-versions`.
///
/// # Panics
/// Node.js is missing, or the versions cannot be installed.
#[must_use]
pub fn node(version: &str) -> PathBuf {
    // The program in `PATH` may be the shim of a version manager, which fails in the empty environment of a test.
    static INSTALLED: LazyLock<PathBuf> = LazyLock::new(|| {
        let mut node = child_command("node");
        match node.args(["--print", "process.execPath"]).output() {
            Ok(output) => String::from_utf8_lossy(&output.stdout).trim_end().into(),
            Err(error) => panic!("node: {error}"),
        }
    });
    let fixture = match version {
        INSTALLED_NODE => return INSTALLED.clone(),
        "node24" => "preload",
        _ => "libraries/node-versions",
    };
    modules(fixture).join(version).join("bin/node")
}

/// Returns the `node_modules` of a fixture. Installs them first if the cache does not have them, which takes up to half
/// a minute.
///
/// # Panics
/// The packages cannot be installed.
#[must_use]
pub fn modules(name: &str) -> PathBuf {
    install(&fixture(name))
        .unwrap_or_else(|error| panic!("npm packages of tests/{name}: {error:#}"))
}

/// Returns the `node_modules` of a folder with `package.json` and its lock file. Installs them first if the cache does
/// not have them.
///
/// # Errors
/// The packages cannot be installed.
pub fn install(package: &Path) -> anyhow::Result<PathBuf> {
    let name = package.file_name().unwrap_or_default().to_string_lossy();
    let lock = fs::read(package.join("package-lock.json"))?;
    let folder = cache::made_once(
        &format!("{name}-{}", &cache::sha256(&lock)[..16]),
        |folder| {
            cache::progress(&format!("installing the npm packages of {name} …"));
            fs::create_dir(folder)?;
            for file in ["package.json", "package-lock.json"] {
                fs::copy(package.join(file), folder.join(file))?;
            }
            let output = child_command("npm")
                .args(["ci", "--ignore-scripts", "--no-audit", "--no-fund"])
                .current_dir(folder)
                .stdin(Stdio::null())
                .output()
                .context("npm (Node.js must be installed)")?;
            ensure!(
                output.status.success(),
                "npm ci: {}",
                String::from_utf8_lossy(&output.stderr)
            );
            Ok(())
        },
    )?;
    Ok(folder.join("node_modules"))
}
