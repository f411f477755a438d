//! Image of the real Vona app in `tests/apps/vona`, from `examples/vona/Dockerfile`.

use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use anyhow::{Context as _, Result};
use cabloy_testkit::{cache, npm, vona};

use super::{Key, Store, copy_program, output, program, programs, run};

/// Name of the image.
pub const NAME: &str = "docker.io/library/shop:vona";

const BASE: &str = "docker.io/library/node:24";

/// Does the rest of the work of Vona's builder, which is not in the npm registry. `start.mjs` does the other part.
const BOOTSTRAP: &str = "await import('./server.mjs');\n";

/// Configuration of the app: one of its own schedules runs each second.
const CONFIG: &str = "export default async () => ({ onions: { schedule: { 'fx-probe:tally': { \
                      enable: true, repeat: { pattern: '* * * * * *' } } } } });\n";

/// Returns the tar file of the image. The build installs the app's packages from the npm registry.
///
/// # Errors
/// Fails if the image cannot be built.
pub fn app() -> Result<PathBuf> {
    if let Some(project) = env::var_os("CABLOY_VONA_BUILD") {
        return built_by_vona(project.as_ref());
    }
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
    let others = [
        "examples/vona/Dockerfile",
        "tests/apps/vona/package-lock.json",
    ];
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
        store.build_vona(project.path(), dir)
    })?;
    Ok(dir.join("app.tar"))
}

/// Returns the image of a project that Vona's own builder has built, as `tests/apps/vona/new-project.sh` leaves it.
fn built_by_vona(project: &Path) -> Result<PathBuf> {
    let mut key = Key::of("vona build 1");
    key.tree(project, "dist/docker".as_ref())?;
    key.tree(&cache::checkout(), "examples/vona/Dockerfile".as_ref())?;
    let dir = Store::open()?.kept("vona-build", &key, |store, dir| {
        store.build_vona(project, dir)
    })?;
    Ok(dir.join("app.tar"))
}

impl Store {
    /// Builds the example's Dockerfile with `project` as its context, and saves the image in `dir`.
    fn build_vona(&self, project: &Path, dir: &Path) -> Result<()> {
        if !self.pull(BASE) {
            self.node_base()?;
        }
        run(self
            .buildah("bud")
            .args([
                "--isolation",
                "chroot",
                "--pull-never",
                "--tag",
                NAME,
                "--format",
                "docker",
                "--file",
            ])
            .arg(cache::checkout().join("examples/vona/Dockerfile"))
            .arg(project))?;
        self.save(NAME, &dir.join("app.tar"))
    }

    /// Builds a replacement for the base image: Node.js 24, and this machine's npm with its registry and certificates.
    fn node_base(&self) -> Result<()> {
        let registry = output(Command::new("npm").args(["config", "get", "registry"]))?;
        let registry = format!("npm_config_registry={}", registry.trim());
        let config = [
            ["--env", "PATH=/usr/local/bin:/usr/bin:/bin"],
            ["--env", &registry],
            // The driver of SQLite would download or compile its library. The app does not use it.
            ["--env", "npm_config_ignore_scripts=true"],
            ["--env", "npm_config_cafile=/etc/ca.crt"],
        ];
        self.make(BASE, &Key::of("node24 1"), &config, |root| {
            programs(root, &[])?;
            copy_program(root, &vona::node(), "usr/bin/node")?;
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
