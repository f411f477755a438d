//! Image of Debian's `PostgreSQL`.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context as _, Result};

use super::{Key, Store, copy_program, programs, run, script};

/// Name of the image.
pub const NAME: &str = "docker.io/library/postgres:debian";

/// Starts an empty server, with the variables of the public image. Without them, the user `shop` needs no password.
const START: &str = r#"#!/bin/sh -e
echo "${POSTGRES_PASSWORD:-unused}" > /tmp/password
initdb --username="${POSTGRES_USER:-shop}" --pwfile=/tmp/password --auth=trust --encoding=UTF8 --no-locale --no-sync
if [ -n "$POSTGRES_DB" ]; then
  echo "create database $POSTGRES_DB" | postgres --single -F postgres
fi
if [ -n "$POSTGRES_PASSWORD" ]; then method=scram-sha-256; else method=trust; fi
echo "host all all all $method" >> "$PGDATA/pg_hba.conf"
exec postgres -h '*' -k /tmp -c fsync=off
"#;

/// Returns the tar file of the image.
///
/// # Errors
/// Fails if this machine has no `PostgreSQL`, or if the image cannot be built.
pub fn image() -> Result<PathBuf> {
    let version = fs::read_dir("/usr/lib/postgresql")?
        .flatten()
        .map(|entry| entry.path())
        .find(|version| version.join("bin/postgres").exists())
        .context("PostgreSQL is not installed (tests/setup-debian.sh installs it)")?;
    let mut key = Key::of("postgres 1");
    key.text(START);
    key.file_identity(&version.join("bin/postgres"))?;
    let dir = Store::open()?.kept("postgres", &key, |store, dir| {
        let path = format!("PATH={}/bin:/usr/bin:/bin", version.display());
        let config = [
            ["--env", &path],
            ["--env", "PGDATA=/tmp/data"],
            ["--user", "1000"],
            ["--entrypoint", r#"["/usr/local/bin/start"]"#],
        ];
        store.make(NAME, &key, &config, |root| {
            programs(root, &[])?;
            script(root, "start", START)?;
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
        store.save(NAME, &dir.join("postgres.tar"))
    })?;
    Ok(dir.join("postgres.tar"))
}
