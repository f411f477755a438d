//! Tests of the preload in real Node.js processes, with the real egg, egg-core, egg-redis and
//! ioredis.
//!
//! After an intended change, run the tests with `CABLOY_BLESS=1`. It rewrites the files in `tests/preload/golden`.

mod adoption;
mod config;
mod failover;
mod interfaces;
mod locks;
mod real_app;
mod refusals;
mod vona;
mod vona_app;

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::LazyLock;

use cabloy_testkit::certs::Authority;
use cabloy_testkit::npm;
use cabloy_testkit::npm::INSTALLED_NODE;
use cabloy_testkit::process::child_command;
use serde_json::{Value, json};
use tempfile::TempDir;

/// Versions of Node.js for the most important tests: the oldest supported one, that of the `CabloyJS` images, and the
/// newest. Other tests use the version of this machine.
const NODES: [&str; 3] = ["node12", "node16", "node24"];

/// Returns the folder of the test scripts and their expected results.
fn fixture() -> PathBuf {
    npm::fixture("preload")
}

/// Returns the folder of the npm packages.
fn modules() -> &'static Path {
    static MODULES: LazyLock<PathBuf> = LazyLock::new(|| npm::modules("preload"));
    &MODULES
}

/// Files and environment of a container: the app, the operator's mounts and a home folder.
struct Pod {
    dir: TempDir,
    env: Vec<(String, String)>,
}

/// Exit code and output of a process.
#[derive(Debug)]
struct Ended {
    code: Option<i32>,
    stdout: String,
    stderr: String,
}

impl Pod {
    /// Creates a pod with the app `shop`, and a boot `ConfigMap` without roles.
    fn new(framework: &str) -> Self {
        let dir = TempDir::with_prefix("cabloy-preload-").unwrap();
        npm::copy(&fixture().join("app"), &dir.path().join("app")).unwrap();
        for file in ["load.js", "clients.js", "bootstrap.mjs"] {
            fs::copy(fixture().join(file), dir.path().join(file)).unwrap();
        }
        for folder in ["boot", "secrets", "home"] {
            fs::create_dir(dir.path().join(folder)).unwrap();
        }
        symlink(modules(), dir.path().join("node_modules")).unwrap();
        symlink(modules(), dir.path().join("app/node_modules")).unwrap();
        let preload = Path::new(env!("CARGO_MANIFEST_DIR")).join("../preload");
        let entries = fs::read_dir(preload).unwrap().flatten();
        for script in entries.filter(|entry| entry.path().is_file()) {
            fs::copy(
                script.path(),
                dir.path().join("boot").join(script.file_name()),
            )
            .unwrap();
        }
        let pod = Self {
            env: Vec::new(),
            dir,
        };
        pod.write(
            "boot/boot.json",
            &json!({"app": "shop", "framework": framework, "roles": []}),
        );
        pod
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn text(&self, name: &str, text: &str) {
        let path = self.path(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn write(&self, name: &str, value: &Value) {
        self.text(name, &value.to_string());
    }

    /// Adds a role as the operator does.
    fn role(&self, role: &str, client: &Value) {
        self.boot(|boot| boot["roles"].as_array_mut().unwrap().push(role.into()));
        self.write(&format!("boot/{role}.json"), client);
    }

    /// Adds a folder to `configFrom`. The caller writes its files.
    fn config_from(&self, folder: &str) {
        let folder = self.path(folder).to_str().unwrap().to_owned();
        self.boot(|boot| match boot.get_mut("configFrom") {
            Some(folders) => folders.as_array_mut().unwrap().push(folder.into()),
            None => boot["configFrom"] = json!([folder]),
        });
    }

    fn boot(&self, change: impl FnOnce(&mut Value)) {
        let mut boot =
            serde_json::from_slice(&fs::read(self.path("boot/boot.json")).unwrap()).unwrap();
        change(&mut boot);
        self.write("boot/boot.json", &boot);
    }

    /// Writes a secret file. Returns the reference that a role's file contains in place of the value.
    fn secret(&self, name: &str, text: &str) -> Value {
        let name = format!("secrets/{name}");
        self.text(&name, &format!("{text}\n"));
        json!({"$file": self.path(&name)})
    }

    /// Writes a client certificate. Returns the TLS settings of a role.
    fn tls(&self, authority: &Authority) -> Value {
        let client = authority.client("shop", None).unwrap();
        json!({
            "ca": self.secret("tls/ca.crt", &authority.pem), "cert": self.secret("tls/tls.crt", &client.cert),
            "key": self.secret("tls/tls.key", &client.key),
        })
    }

    fn env(&mut self, name: &str, value: &str) {
        self.env.push((name.to_owned(), value.to_owned()));
    }

    /// Runs a program in the app's folder, as the container does.
    fn run(&self, program: impl AsRef<Path>, args: &[&str]) -> Ended {
        let mut command = child_command(program.as_ref());
        self.prepare(&mut command, INSTALLED_NODE);
        let output = command.args(args).output().unwrap();
        Ended {
            code: output.status.code(),
            stdout: String::from_utf8(output.stdout).unwrap(),
            stderr: String::from_utf8(output.stderr).unwrap(),
        }
    }

    fn node(&self, node: &str, args: &[&str]) -> Ended {
        self.run(npm::node(node), args)
    }

    fn prepare(&self, command: &mut Command, node: &str) {
        let bin = npm::node(node).with_file_name("");
        command
            .current_dir(self.path("app"))
            .stdin(Stdio::null())
            .env_clear()
            .env(
                "PATH",
                format!("{}:/usr/local/bin:/usr/bin:/bin", bin.display()),
            )
            .env("HOME", self.path("home"))
            .env("EGG_HOME", self.path("home"))
            .env("EGG_SERVER_ENV", "prod")
            .env("NODE_ENV", "production")
            .env(
                "NODE_OPTIONS",
                format!("--require {}", self.path("boot/preload.cjs").display()),
            )
            .envs(self.env.iter().map(|(name, value)| (name, value)));
    }

    /// Replaces paths that differ between runs.
    fn stable(&self, text: &str) -> String {
        text.replace(self.dir.path().to_str().unwrap(), "<pod>")
            .replace(modules().to_str().unwrap(), "<modules>")
    }
}

/// Returns the facts that the app's processes printed about their configuration.
fn facts(stdout: &str) -> Vec<Value> {
    stdout
        .lines()
        .filter_map(|line| line.strip_prefix("FACTS "))
        .map(|line| serde_json::from_str(line).unwrap())
        .collect()
}

fn golden(name: &str, value: &Value) {
    let path = fixture().join("golden").join(name);
    let text = format!("{value:#}\n");
    if std::env::var_os("CABLOY_BLESS").is_some() {
        fs::write(&path, &text).unwrap();
    }
    let expected = fs::read_to_string(&path).unwrap_or_default();
    assert!(
        text == expected,
        "{} differs; it is now:\n{text}",
        path.display()
    );
}

fn assert_no_secret(what: &str, text: &str) {
    assert!(!text.contains("secret"), "a secret is in {what}: {text}");
}
