//! Image of the `NestJS` app in `tests/apps/nest-app`.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;
use cabloy_testkit::npm;

use super::{Key, Store, program, programs, run};

const FIXTURE: &str = "apps/nest-app";

/// Parts of the fixture that the image is built from.
const PARTS: [&str; 4] = ["src", "tsconfig.json", "package.json", "package-lock.json"];

/// Returns the tar file of `docker.io/library/nest-app:1`. It starts through pnpm under tini, without root.
///
/// It has pnpm 10, because the tests need a package manager that is the container's first Node.js process. pnpm 12 is a
/// native program, and pnpm 11 would first install the packages again that npm has installed.
///
/// # Errors
/// Fails if the packages cannot be installed, or if the image cannot be built.
pub fn app() -> Result<PathBuf> {
    let fixture = npm::fixture(FIXTURE);
    let mut key = Key::of("nest 1");
    key.file_identity(&program("node")?)?;
    for part in PARTS {
        key.tree(&fixture, Path::new(part))?;
    }
    let dir = Store::open()?.kept("nest-app", &key, |store, dir| {
        let modules = npm::install(&fixture)?;
        let name = "docker.io/library/nest-app:1";
        let config = [
            ["--env", "PATH=/usr/local/bin:/usr/bin:/bin"],
            ["--env", "HOME=/home/node"],
            ["--env", "NODE_ENV=production"],
            ["--user", "1000"],
            ["--workingdir", "/app"],
            ["--entrypoint", r#"["tini","--"]"#],
        ];
        store.make(name, &key, &config, |root| {
            programs(root, &["node", "tini"])?;
            // It needs no libraries.
            fs::copy(program("gosu")?, root.join("usr/bin/gosu"))?;
            let app = root.join("app");
            fs::create_dir_all(&app)?;
            let parts = PARTS.iter().map(|part| fixture.join(part));
            run(Command::new("cp")
                .arg("-a")
                .args(parts)
                .arg(modules)
                .arg(&app))?;
            run(Command::new(app.join("node_modules/.bin/tsc")).current_dir(&app))?;
            for tool in ["pnpm", "wait-on"] {
                let target = Path::new("/app/node_modules/.bin").join(tool);
                symlink(target, root.join("usr/bin").join(tool))?;
            }
            Ok(fs::create_dir_all(root.join("home/node"))?)
        })?;
        store.save(name, &dir.join("app.tar"))
    })?;
    Ok(dir.join("app.tar"))
}
