//! Images of the `NestJS` app in `tests/apps/nest-app`, and of Debian's `PostgreSQL`.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result};
use cabloy_testkit::npm;

use super::{Key, Store, copy_program, program, programs, run};

const FIXTURE: &str = "apps/nest-app";

/// Parts of the fixture that the image is built from.
const PARTS: [&str; 4] = ["src", "tsconfig.json", "package.json", "package-lock.json"];

/// Starts an empty database in which the user `shop` needs no password.
const START_DATABASE: &str = "initdb --username=shop --auth=trust --no-locale --no-sync && \
    echo 'host all all all trust' >> $PGDATA/pg_hba.conf && \
    exec postgres -h '*' -k /tmp -c fsync=off";

/// Returns the tar file of `docker.io/library/nest-app:1`. It starts through pnpm under tini, without root.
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

/// Returns the tar file of `docker.io/library/nest-db:1`.
///
/// # Errors
/// Fails if this machine has no `PostgreSQL`, or if the image cannot be built.
pub fn database() -> Result<PathBuf> {
    let version = fs::read_dir("/usr/lib/postgresql")?
        .flatten()
        .map(|entry| entry.path())
        .find(|version| version.join("bin/postgres").exists())
        .context("PostgreSQL is not installed (tests/setup-debian.sh installs it)")?;
    let mut key = Key::of("nest-db 1");
    key.file_identity(&version.join("bin/postgres"))?;
    let dir = Store::open()?.kept("nest.db", &key, |store, dir| {
        let name = "docker.io/library/nest-db:1";
        let path = format!("PATH={}/bin:/usr/bin:/bin", version.display());
        let start = serde_json::to_string(&["sh", "-c", START_DATABASE])?;
        let config = [
            ["--env", &path],
            ["--env", "PGDATA=/tmp/data"],
            ["--user", "1000"],
            ["--entrypoint", &start],
        ];
        store.make(name, &key, &config, |root| {
            programs(root, &[])?;
            for file in [
                "bin/postgres",
                "bin/initdb",
                "lib/plpgsql.so",
                "lib/dict_snowball.so",
            ] {
                let file = version.join(file);
                copy_program(root, &file, &file.strip_prefix("/")?.to_string_lossy())?;
            }
            let share = root.join("usr/share");
            fs::create_dir_all(&share)?;
            run(Command::new("cp")
                .args(["-a", "/usr/share/postgresql", "/usr/share/zoneinfo"])
                .arg(share))
        })?;
        store.save(name, &dir.join("db.tar"))
    })?;
    Ok(dir.join("db.tar"))
}
