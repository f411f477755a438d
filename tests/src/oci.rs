//! Container images that consist of a few files from this machine, written as tar files for `ctr images import`.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tar::{EntryType, Header};

use cabloy_testkit::cache::sha256;

/// Returns the shared libraries of a program, each after its path in an image.
///
/// An image has no `ld.so.cache`, so its loader searches only the standard folders, wherever this machine has them.
pub(crate) fn shared_libraries(program: &Path) -> anyhow::Result<Vec<(String, PathBuf)>> {
    let mut ldd = std::process::Command::new("ldd");
    let output = ldd.arg(program).output().context("ldd")?;
    ensure!(
        output.status.success(),
        "ldd {}: no dynamic program",
        program.display()
    );
    // ldd prints "libc.so.6 => /lib/x86_64-linux-gnu/libc.so.6 (0x…)" and "/lib64/ld-linux-x86-64.so.2 (0x…)".
    let library = |line: &str| match line.split_whitespace().collect::<Vec<_>>()[..] {
        [loader, ..] if loader.starts_with('/') => Some((loader.to_owned(), loader.into())),
        [name, "=>", file, _] => Some((format!("/usr/lib/{name}"), file.into())),
        _ => None,
    };
    let listing = String::from_utf8_lossy(&output.stdout);
    Ok(listing.lines().filter_map(library).collect())
}

/// Builder of an image with one layer.
pub struct Image {
    name: String,
    layer: tar::Builder<Vec<u8>>,
    entrypoint: Vec<String>,
    command: Vec<String>,
    user: String,
    env: Vec<String>,
}

impl Image {
    /// Creates an empty image. `name` is the full name, such as `registry.example/shop:1`.
    #[must_use]
    pub fn new(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            layer: tar::Builder::new(Vec::new()),
            entrypoint: Vec::new(),
            command: Vec::new(),
            user: String::new(),
            env: Vec::new(),
        }
    }

    /// Adds an executable file of this machine.
    ///
    /// # Errors
    /// Fails if the file cannot be read.
    pub fn file(mut self, path: &str, from: &Path) -> anyhow::Result<Self> {
        let content = fs::read(from).with_context(|| from.display().to_string())?;
        append(
            &mut self.layer,
            path.trim_start_matches('/'),
            0o755,
            &content,
        )?;
        Ok(self)
    }

    /// Adds a program of this machine at the same path, and its shared libraries.
    ///
    /// # Errors
    /// Fails if a file cannot be read.
    pub fn program(self, path: &Path) -> anyhow::Result<Self> {
        let own = path.to_str().context("a path in UTF-8")?;
        self.program_at(own, path)
    }

    /// Adds a program of this machine at path `target`, and its shared libraries.
    ///
    /// # Errors
    /// Fails if a file cannot be read.
    pub fn program_at(mut self, target: &str, path: &Path) -> anyhow::Result<Self> {
        for (place, file) in shared_libraries(path)? {
            self = self.file(&place, &file)?;
        }
        self.file(target, path)
    }

    /// Adds a text file.
    ///
    /// # Errors
    /// Fails if the path is invalid.
    pub fn text(mut self, path: &str, content: &str) -> anyhow::Result<Self> {
        append(
            &mut self.layer,
            path.trim_start_matches('/'),
            0o644,
            content.as_bytes(),
        )?;
        Ok(self)
    }

    /// Sets the default arguments of the entrypoint.
    #[must_use]
    pub fn command(mut self, arguments: &[&str]) -> Self {
        self.command = arguments.iter().map(ToString::to_string).collect();
        self
    }

    /// Sets the user of the image's process.
    #[must_use]
    pub fn user(mut self, user: &str) -> Self {
        user.clone_into(&mut self.user);
        self
    }

    /// Sets the environment variables of the image's process.
    #[must_use]
    pub fn env(mut self, variables: &[(&str, &str)]) -> Self {
        let texts = variables.iter().map(|(name, is)| format!("{name}={is}"));
        self.env = texts.collect();
        self
    }

    /// Sets the entrypoint.
    #[must_use]
    pub fn entrypoint(mut self, command: &[&str]) -> Self {
        self.entrypoint = command.iter().map(ToString::to_string).collect();
        self
    }

    /// Writes the image as a tar file in the OCI layout.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn write(self, to: &Path) -> anyhow::Result<()> {
        let layer = self.layer.into_inner()?;
        let mut archive =
            tar::Builder::new(File::create(to).with_context(|| to.display().to_string())?);
        let config = serde_json::to_vec(&json!({
            "architecture": architecture(),
            "os": "linux",
            "config": {"Entrypoint": self.entrypoint, "Cmd": self.command, "User": self.user, "Env": self.env},
            "rootfs": {"type": "layers", "diff_ids": [digest(&layer)]},
        }))?;
        let kind = |name: &str| format!("application/vnd.oci.image.{name}");
        let manifest = serde_json::to_vec(&json!({
            "schemaVersion": 2,
            "mediaType": kind("manifest.v1+json"),
            "config": blob(&mut archive, &kind("config.v1+json"), &config)?,
            "layers": [blob(&mut archive, &kind("layer.v1.tar"), &layer)?],
        }))?;
        let mut manifest = blob(&mut archive, &kind("manifest.v1+json"), &manifest)?;
        manifest["annotations"] = json!({"io.containerd.image.name": self.name});
        let index = json!({"schemaVersion": 2, "manifests": [manifest]});
        append(
            &mut archive,
            "index.json",
            0o644,
            &serde_json::to_vec(&index)?,
        )?;
        append(
            &mut archive,
            "oci-layout",
            0o644,
            br#"{"imageLayoutVersion": "1.0.0"}"#,
        )?;
        archive.into_inner()?;
        Ok(())
    }
}

/// Returns this machine's architecture as container images name it.
fn architecture() -> &'static str {
    match std::env::consts::ARCH {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    }
}

fn digest(content: &[u8]) -> String {
    format!("sha256:{}", sha256(content))
}

/// Adds a blob to the archive. Returns its descriptor.
fn blob(
    archive: &mut tar::Builder<File>,
    media_type: &str,
    content: &[u8],
) -> anyhow::Result<Value> {
    let digest = digest(content);
    append(
        archive,
        &format!("blobs/{}", digest.replace(':', "/")),
        0o644,
        content,
    )?;
    Ok(json!({"mediaType": media_type, "digest": digest, "size": content.len()}))
}

fn append<W: std::io::Write>(
    archive: &mut tar::Builder<W>,
    path: &str,
    mode: u32,
    content: &[u8],
) -> anyhow::Result<()> {
    let mut header = Header::new_gnu();
    header.set_entry_type(EntryType::Regular);
    header.set_mode(mode);
    header.set_size(content.len() as u64);
    archive.append_data(&mut header, path, content)?;
    Ok(())
}
