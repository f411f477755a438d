//! Builds Go programs for tests, and keeps them in the cache.
//!
//! The name of a cache folder contains a hash of all sources and flags. A file lock lets only one process build at a
//! time.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use anyhow::{Context as _, ensure};

use crate::cache::{cache_dir, checkout, progress, sha256};
use crate::process::child_command;

/// Number of built Go packages between two lines of progress.
const PACKAGES_PER_LINE: u32 = 100;

/// Returns the OTLP collector that tests send traces to. The first build takes a minute.
///
/// # Errors
/// The collector does not build.
pub fn collector() -> anyhow::Result<PathBuf> {
    let dir = checkout().join("tests/tools/otlp");
    let module = GoModule {
        name: "otlp",
        dir: &dir,
        ldflags: String::new(),
        inlines: false,
        packages: &["."],
        links: &[],
    };
    Ok(module.built()?.join("otlp"))
}

/// A Go module with the programs to build.
#[derive(Debug)]
pub struct GoModule<'a> {
    /// Name of its folder in the cache.
    pub name: &'a str,
    /// Folder of its `go.mod`.
    pub dir: &'a Path,
    /// Flags for the linker.
    pub ldflags: String,
    /// Whether the compiler inlines outside the standard library. It slows the build, but benchmarks need it.
    pub inlines: bool,
    /// Packages to build.
    pub packages: &'a [&'a str],
    /// Further names of the first program.
    pub links: &'a [&'a str],
}

impl GoModule<'_> {
    /// Returns the folder with its programs. Builds them first if the cache does not have them for these sources.
    ///
    /// # Errors
    /// The programs do not build.
    pub fn built(&self) -> anyhow::Result<PathBuf> {
        let cache = cache_dir()?;
        let folder = cache.join(format!("{}-{}", self.name, self.fingerprint()?));
        if folder.exists() {
            return Ok(folder);
        }
        fs::create_dir_all(&cache).with_context(|| cache.display().to_string())?;
        let lock = File::create(cache.join(format!("{}.lock", self.name)))?;
        lock.lock()?;
        if !folder.exists() {
            self.build_into(&cache, &folder)?;
        }
        Ok(folder)
    }

    fn build_into(&self, cache: &Path, folder: &Path) -> anyhow::Result<()> {
        progress(&format!(
            "building {} into {} (minutes, once) …",
            self.name,
            folder.display()
        ));
        let prefix = format!(".building-{}-", self.name);
        for entry in fs::read_dir(cache)? {
            let entry = entry?;
            // This process holds the lock, so the folder belongs to a build that was killed.
            if entry.file_name().to_string_lossy().starts_with(&prefix) {
                fs::remove_dir_all(entry.path())?;
            }
        }
        let aside = tempfile::Builder::new().prefix(&prefix).tempdir_in(cache)?;
        let mut build = child_command("go");
        build
            .args(["build", "-v", "-trimpath", "-buildvcs=false", "-ldflags"])
            .arg(format!("-s -w {}", self.ldflags))
            // The linker would drop the debug information anyway.
            .arg(if self.inlines {
                "-gcflags=all=-dwarf=false"
            } else {
                "-gcflags=all=-dwarf=false -l"
            })
            .arg("-gcflags=std=-dwarf=false")
            .arg("-o")
            .arg(aside.path())
            .args(self.packages)
            .current_dir(self.dir)
            .envs([("CGO_ENABLED", "0"), ("GOFLAGS", "-mod=readonly")])
            // Most runs of the compiler end before they need to collect garbage.
            .envs([("GOGC", "off"), ("GOMEMLIMIT", "1500MiB")])
            .stderr(Stdio::piped());
        let mut build = build.spawn().context("go")?;
        if let Some(said) = build.stderr.take() {
            self.report(BufReader::new(said));
        }
        let status = build.wait()?;
        ensure!(status.success(), "go build ended with {status}");
        for link in self.links {
            symlink(self.name, aside.path().join(link))?;
        }
        fs::rename(aside.keep(), folder)?;
        progress(&format!("built {}", self.name));
        Ok(())
    }

    /// Reports the progress of a build. Go prints one line for each package. Other lines are shown unchanged.
    fn report(&self, said: impl BufRead) {
        let mut packages = 0;
        for line in said.lines().map_while(Result::ok) {
            if line.contains(' ') {
                progress(&line);
                continue;
            }
            packages += 1;
            if packages % PACKAGES_PER_LINE == 0 {
                progress(&format!(
                    "building {}: {packages} packages so far",
                    self.name
                ));
            }
        }
    }

    fn fingerprint(&self) -> anyhow::Result<String> {
        let mut all = format!("{} {:?} {:?}", self.ldflags, self.packages, self.links).into_bytes();
        for file in [
            "go.mod",
            "go.sum",
            "main.go",
            "coredns/main.go",
            "etcd/main.go",
            "pod/main.go",
        ] {
            match fs::read(self.dir.join(file)) {
                Ok(content) => all.extend(content),
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
                Err(error) => return Err(error).context(file),
            }
        }
        let mut digest = sha256(&all);
        digest.truncate(16);
        Ok(digest)
    }
}
