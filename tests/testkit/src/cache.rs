//! Paths of the checkout and of the cache folder, which holds everything that is slow to build.

use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use ring::digest::{SHA256, digest};

/// Returns the root folder of the checkout.
#[must_use]
pub fn checkout() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// Returns the SHA-256 digest in hexadecimal digits.
#[must_use]
pub fn sha256(content: &[u8]) -> String {
    let mut digits = String::new();
    for byte in digest(&SHA256, content).as_ref() {
        // Writing to a string does not fail.
        let _ = write!(digits, "{byte:02x}");
    }
    digits
}

/// Returns a folder of the cache. If it does not exist, `make` fills it first. It appears complete or not at all.
///
/// # Errors
/// `make` fails, or the cache is not writable.
pub fn made_once(
    name: &str,
    make: impl FnOnce(&Path) -> anyhow::Result<()>,
) -> anyhow::Result<PathBuf> {
    let cache = cache_dir()?;
    let folder = cache.join(name);
    if folder.exists() {
        return Ok(folder);
    }
    fs::create_dir_all(&cache).with_context(|| cache.display().to_string())?;
    let turn = File::create(cache.join(format!("{name}.lock")))?;
    turn.lock()?;
    if !folder.exists() {
        let aside = tempfile::Builder::new()
            .prefix(".filling-")
            .tempdir_in(&cache)?;
        let filled = aside.path().join("filled");
        make(&filled)?;
        fs::rename(&filled, &folder)?;
    }
    Ok(folder)
}

/// Returns the cache folder. It lies outside the checkout, so that a clean checkout starts fast.
///
/// # Errors
/// No environment variable says where it is.
pub fn cache_dir() -> anyhow::Result<PathBuf> {
    let set = |name| std::env::var_os(name).filter(|value| !value.is_empty());
    let base = set("CABLOY_CACHE")
        .or_else(|| set("XDG_CACHE_HOME"))
        .map(PathBuf::from)
        .or_else(|| set("HOME").map(|home| PathBuf::from(home).join(".cache")))
        .context("none of CABLOY_CACHE, XDG_CACHE_HOME and HOME is set")?;
    Ok(base.join("cabloy"))
}

/// Prints a line of progress. `eprintln!` does not work here, because the test harness hides its output.
pub fn progress(line: &str) {
    let _ = writeln!(std::io::stderr(), "cabloy-tests: {line}");
}
