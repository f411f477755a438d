//! Gives Redis a wall clock that a test can shift, through libfaketime. It changes the result of `TIME`, and when keys
//! expire.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::skip::Unavailable;

/// Debian's folder for libraries. It has a subfolder for each architecture.
const LIBRARIES: &str = "/usr/lib";
const LIBRARY: &str = "faketime/libfaketimeMT.so.1";

/// Returns the path of the library.
///
/// # Errors
/// It is not installed.
pub fn library() -> Result<PathBuf, Unavailable> {
    fs::read_dir(LIBRARIES)
        .into_iter()
        .flatten()
        .filter_map(Result::ok)
        .map(|folder| folder.path().join(LIBRARY))
        .find(|path| path.exists())
        .ok_or_else(|| {
            Unavailable::new("libfaketime is missing (tests/setup-debian.sh installs it)")
        })
}

/// Makes a program read the time from a file in `dir`. Creates the file, because it must exist before the program
/// starts.
///
/// # Errors
/// The file cannot be written.
pub fn lend(command: &mut Command, library: &Path, dir: &Path) -> io::Result<()> {
    if !file(dir).exists() {
        shift(dir, 0)?;
    }
    // The C library is preloaded too, so that its memory allocator replaces the one of Debian's Redis. That one reads
    // the time when it starts. But libfaketime starts first, and needs memory.
    let preload = format!("{} libc.so.6", library.display());
    command
        .env("LD_PRELOAD", preload)
        .env("FAKETIME_TIMESTAMP_FILE", file(dir));
    // Timers use the monotonic clock, which is not shifted. A shift takes effect at the server's next reading of the
    // clock.
    command
        .env("FAKETIME_DONT_FAKE_MONOTONIC", "1")
        .env("FAKETIME_NO_CACHE", "1");
    Ok(())
}

/// Sets the clock to `ms` milliseconds after the true time. It replaces the file by a rename, because the server reads
/// it all the time.
///
/// # Errors
/// The file cannot be written.
pub fn shift(dir: &Path, ms: i64) -> io::Result<()> {
    let aside = dir.join("clock.new");
    let sign = if ms < 0 { '-' } else { '+' };
    fs::write(
        &aside,
        format!(
            "{sign}{}.{:03}\n",
            ms.unsigned_abs() / 1000,
            ms.unsigned_abs() % 1000
        ),
    )?;
    fs::rename(aside, file(dir))
}

fn file(dir: &Path) -> PathBuf {
    dir.join("clock")
}
