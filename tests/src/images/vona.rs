//! Image of the light Vona app in `tests/apps/vona`, from `examples/vona/Dockerfile`.

use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use anyhow::{Context as _, Result};
use cabloy_testkit::{cache, npm, vona};

use super::{Key, Store, copy_program, output, program, programs, run};

/// Name of the image.
pub const NAME: &str = "docker.io/library/shop:vona";

pub(super) const DOCKERFILE: &str = "examples/vona/Dockerfile";

/// The app runs on the same Node.js as in the tests without a node.
const BASE: &str = "docker.io/library/node:24";

/// Does the rest of the work of Vona's builder, which this app does without. `start.mjs` does the other part.
const BOOTSTRAP: &str = "await import('./server.mjs');\n";

/// Configuration of the app: one of its own schedules runs each second.
const CONFIG: &str = "export default async () => ({ onions: { schedule: { 'fx-probe:tally': { \
                      enable: true, repeat: { pattern: '* * * * * *' } } } } });\n";

/// Returns the tar file of the image. The build installs the app's packages from the npm registry.
///
/// # Errors
/// Fails if the image cannot be built.
pub fn app() -> Result<PathBuf> {
    let checkout = cache::checkout();
    let parts = [
        ("tests/apps/vona/app", ""),
        ("examples/vona-module", "src/module/cabloy-agent"),
        (
            "client",
            "src/module/cabloy-agent/node_modules/cabloy-agent-client",
        ),
    ];
    let packages = ["package.json", "package-lock.json"];
    let mut key = Key::of("vona 1");
    key.text(CONFIG);
    let others = [DOCKERFILE, "tests/apps/vona/package-lock.json"];
    for path in parts.iter().map(|part| part.0).chain(others) {
        key.tree(&checkout, path.as_ref())?;
    }
    let dir = Store::open()?.kept("vona", &key, |store, dir| {
        let project = tempfile::tempdir()?;
        let built = project.path().join("dist/docker");
        for (from, to) in parts {
            npm::copy(&checkout.join(from), &built.join(to))?;
        }
        for file in packages {
            fs::copy(npm::fixture("apps/vona").join(file), built.join(file))?;
        }
        fs::write(built.join("bootstrap.js"), BOOTSTRAP)?;
        fs::write(built.join("config/config.prod.ts"), CONFIG)?;
        store.build_vona(project.path(), BASE, &vona::node(), NAME)?;
        store.save(NAME, &dir.join("app.tar"))
    })?;
    Ok(dir.join("app.tar"))
}

impl Store {
    /// Builds the example's Dockerfile as the image `name`, with `project` as its context. If the image `base` cannot
    /// be pulled, a replacement gets the program `node`.
    pub(super) fn build_vona(
        &self,
        project: &Path,
        base: &str,
        node: &Path,
        name: &str,
    ) -> Result<()> {
        if !self.pull(base) {
            self.node_base(base, node)?;
        }
        run(self
            .buildah("bud")
            .args([
                "--isolation",
                "chroot",
                "--pull-never",
                "--format",
                "docker",
            ])
            .args(["--from", base, "--tag", name, "--file"])
            .arg(cache::checkout().join(DOCKERFILE))
            .arg(project))
    }

    /// Builds a replacement for the base image: `node`, and this machine's npm with its registry and certificates.
    fn node_base(&self, base: &str, node: &Path) -> Result<()> {
        let registry = output(Command::new("npm").args(["config", "get", "registry"]))?;
        let registry = format!("npm_config_registry={}", registry.trim());
        let config = [
            ["--env", "PATH=/usr/local/bin:/usr/bin:/bin"],
            ["--env", &registry],
            // The driver of SQLite would download or compile its library. The app does not use it.
            ["--env", "npm_config_ignore_scripts=true"],
            ["--env", "npm_config_cafile=/etc/ca.crt"],
        ];
        self.make(base, &Key::of("node with npm 1"), &config, |root| {
            programs(root, &[])?;
            copy_program(root, node, "usr/bin/node")?;
            copy_resolver(root, node)?;
            let script = program("npm")?.canonicalize()?;
            let package = script.ancestors().nth(2).context("the folder of npm")?;
            run(Command::new("cp")
                .arg("-rL")
                .arg(package)
                .arg(root.join("usr/lib/npm")))?;
            symlink("/usr/lib/npm/bin/npm-cli.js", root.join("usr/bin/npm"))?;
            let certificates = env::var_os("NODE_EXTRA_CA_CERTS");
            fs::copy(
                certificates.unwrap_or("/etc/ssl/certs/ca-certificates.crt".into()),
                root.join("etc/ca.crt"),
            )?;
            fs::create_dir_all(root.join("home/node"))?;
            Ok(std::os::unix::fs::chown(
                root.join("home/node"),
                Some(1000),
                Some(1000),
            )?)
        })
    }
}

/// Copies the part of the C library that the package `sharp` needs, and Node.js itself does not.
fn copy_resolver(root: &Path, node: &Path) -> Result<()> {
    const RESOLVER: &str = "libresolv.so.2";
    let (place, libc) = crate::oci::shared_libraries(node)?
        .into_iter()
        .find(|(place, _)| place.ends_with("/libc.so.6"))
        .context("Node.js does not use glibc")?;
    let target = root.join(place.trim_start_matches('/'));
    fs::copy(
        libc.with_file_name(RESOLVER),
        target.with_file_name(RESOLVER),
    )?;
    Ok(())
}
