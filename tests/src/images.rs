//! Container images for the node tests and the demo, as tar files for `ctr images import`.
//!
//! Tests run the programs that Cargo has already built ([`development`]). [`dockerfile`] builds the `Dockerfile`. If a
//! public base image cannot be pulled, this module builds a replacement with the same name from files of this machine. So
//! the `Dockerfile` and the examples are the same as for users.
//!
//! All other files are in the folder `images` of the cache. The name of each folder contains a hash of its inputs. A
//! folder appears only when it is complete.

pub mod cabloy_v4;
pub mod dockerfile;
pub mod nest;
pub mod postgres;
pub mod vona;
pub mod vona_project;

use std::{
    env, fs,
    hash::{DefaultHasher, Hash, Hasher},
    io::{self, Write},
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    time::SystemTime,
};

use anyhow::{Context, Result, bail, ensure};

use cabloy_testkit::{cache, process, programs::in_path};

use crate::oci::Image;

/// Tag of the project's own images.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Maximum number of cached folders for each kind of image. With several, a change between two states of a checkout
/// needs no build.
const KEPT: usize = 3;

/// `/etc/passwd` of the replacement images, with the users of the public images.
const PASSWD: &str = "root:x:0:0:root:/root:/bin/sh\nredis:x:999:999::/data:/bin/sh\n\
                      node:x:1000:1000::/home/node:/bin/sh\n";

/// `redis-server` of the replacement for the Redis image. The public image disables protected mode, but Debian's Redis
/// enables it.
const REDIS_SERVER: &str = r#"#!/bin/sh
case "$1" in
  -h|--help|-v|--version|--test-memory|--check-system) exec /usr/bin/redis-server "$@" ;;
  -|*.conf) config=$1; shift ;;
esac
exec /usr/bin/redis-server ${config:+"$config"} --protected-mode no "$@"
"#;

/// Entrypoint of the replacement for the Redis image. As in the public image, options and a configuration file become
/// arguments of the server.
const REDIS_ENTRYPOINT: &str = r#"#!/bin/sh
case "$1" in
  -*|*.conf) set -- redis-server "$@" ;;
esac
exec "$@"
"#;

/// Entrypoint of the replacement for the Node.js image. As in the public image, `node` runs every argument that is not
/// a program.
const NODE_ENTRYPOINT: &str = r#"#!/bin/sh
if [ "${1#-}" != "$1" ] || [ -z "$(command -v "$1")" ] || { [ -f "$1" ] && ! [ -x "$1" ]; }; then
  set -- node "$@"
fi
exec "$@"
"#;

/// Programs for shell scripts in the replacement images.
const SHELL: [&str; 14] = [
    "sh", "cat", "cp", "date", "echo", "env", "hostname", "id", "ls", "mkdir", "rm", "sleep",
    "test", "true",
];

/// Settings of the allocator that the `Dockerfile` gives agent and operator.
pub const MALLOC: [(&str, &str); 2] = [
    ("MALLOC_ARENA_MAX", "1"),
    ("MALLOC_TRIM_THRESHOLD_", "131072"),
];

/// The project's own images.
#[derive(Debug, Clone)]
pub struct Images {
    /// Tar file of `localhost/cabloy-agent:<version>`.
    pub agent_tar: PathBuf,
    /// Tar file of `localhost/cabloy-operator:<version>`.
    pub operator_tar: PathBuf,
    /// Tar file of `localhost/cabloy-cli:<version>`. No node needs it, so only a release has it.
    pub cli_tar: Option<PathBuf>,
    /// Tag of the images.
    pub version: &'static str,
}

/// Writes images of the agent and the operator into `dir`, with the programs that Cargo has built for the tests.
///
/// # Errors
/// Fails if `make build` has not run, or if a file cannot be written.
pub fn development(dir: &Path) -> Result<Images> {
    let write = |target: &str| {
        let program = process::program(&format!("cabloy-{target}"))?;
        of_program(&program, &own_image(target), dir)
    };
    Ok(Images {
        agent_tar: write("agent")?,
        operator_tar: write("operator")?,
        cli_tar: None,
        version: VERSION,
    })
}

/// Writes an image called `name` with the agent or the operator into `dir`. Returns its tar file.
///
/// # Errors
/// Fails if a file cannot be read or written.
pub fn of_program(program: &Path, name: &str, dir: &Path) -> Result<PathBuf> {
    let file = program.file_name().unwrap_or_default();
    let inside = format!("/{}", file.display());
    let tar = dir.join(file).with_extension("tar");
    Image::new(name)
        .program_at(&inside, program)?
        .text("/etc/nsswitch.conf", "hosts: files dns\n")?
        .user("65532:65532")
        .env(&MALLOC)
        .entrypoint(&[&inside])
        .command(&["run"])
        .write(&tar)?;
    Ok(tar)
}

/// Returns the full name of one of the project's own images.
fn own_image(target: &str) -> String {
    format!("localhost/cabloy-{target}:{VERSION}")
}

/// Returns the tar file of `docker.io/library/redis:7`: the public image, or a replacement with Debian's Redis.
///
/// # Errors
/// Fails if the image can neither be pulled nor built, for example because this machine has no `redis-server`.
pub fn redis() -> Result<PathBuf> {
    let server = program("redis-server")?;
    let mut key = Key::of("redis 3");
    key.file_identity(&server)?;
    let store = Store::open()?;
    let dir = store.kept("redis", &key, |store, dir| {
        let name = "docker.io/library/redis:7";
        if !store.pull(name) {
            let version = output(Command::new(&server).arg("--version"))?;
            ensure!(
                version.contains(" v=7."),
                "redis:7 is wanted, this machine has {version}"
            );
            store.make(
                name,
                &key,
                &[
                    ["--env", "PATH=/usr/local/bin:/usr/bin:/bin"],
                    ["--workingdir", "/data"],
                    ["--volume", "/data"],
                    ["--port", "6379/tcp"],
                    ["--entrypoint", r#"["docker-entrypoint.sh"]"#],
                    ["--cmd", "redis-server"],
                ],
                |root| {
                    programs(root, &["redis-server", "redis-cli"])?;
                    script(root, "redis-server", REDIS_SERVER)?;
                    script(root, "docker-entrypoint.sh", REDIS_ENTRYPOINT)?;
                    open_folder(&root.join("data"))
                },
            )?;
        }
        store.save(name, &dir.join("redis-7.tar"))
    })?;
    Ok(dir.join("redis-7.tar"))
}

/// Returns the tar file of `docker.io/library/node:26-slim`: the public image, or a replacement with this machine's
/// Node.js and without npm.
///
/// # Errors
/// Fails if the image can neither be pulled nor built, for example because this machine has no Node.js 26.
pub fn node() -> Result<PathBuf> {
    let node = program("node")?;
    let mut key = Key::of("node 2");
    key.file_identity(&node)?;
    let store = Store::open()?;
    let dir = store.kept("node", &key, |store, dir| {
        let name = "docker.io/library/node:26-slim";
        if !store.pull(name) {
            let version = output(Command::new(&node).arg("--version"))?;
            ensure!(
                version.starts_with("v26."),
                "node:26-slim is wanted, this machine has {version}"
            );
            store.make(
                name,
                &key,
                &[
                    ["--env", "PATH=/usr/local/bin:/usr/bin:/bin"],
                    [
                        "--env",
                        &format!("NODE_VERSION={}", version.trim().trim_start_matches('v')),
                    ],
                    ["--entrypoint", r#"["docker-entrypoint.sh"]"#],
                    ["--cmd", "node"],
                ],
                |root| {
                    programs(root, &["node"])?;
                    script(root, "docker-entrypoint.sh", NODE_ENTRYPOINT)?;
                    fs::create_dir_all(root.join("home/node"))?;
                    Ok(())
                },
            )?;
        }
        store.save(name, &dir.join("node-26.tar"))
    })?;
    Ok(dir.join("node-26.tar"))
}

/// Hash of the inputs of a cached folder.
struct Key(DefaultHasher);

impl Key {
    /// Starts a hash. Increase the number in `recipe` when the code that creates the files changes.
    fn of(recipe: &str) -> Self {
        let mut hasher = DefaultHasher::new();
        recipe.hash(&mut hasher);
        Self(hasher)
    }

    /// Adds a file's name and content, or those of all files in a folder.
    fn tree(&mut self, root: &Path, path: &Path) -> Result<()> {
        path.hash(&mut self.0);
        let full = root.join(path);
        if full.is_dir() {
            let mut names = fs::read_dir(full)?
                .map(|entry| Ok(entry?.file_name()))
                .collect::<io::Result<Vec<_>>>()?;
            names.sort();
            return names
                .iter()
                .try_for_each(|name| self.tree(root, &path.join(name)));
        }
        fs::read(&full)
            .with_context(|| format!("cannot read {}", full.display()))?
            .hash(&mut self.0);
        Ok(())
    }

    fn text(&mut self, text: &str) {
        text.hash(&mut self.0);
    }

    /// Adds the size and modification time of a large file instead of its content.
    fn file_identity(&mut self, path: &Path) -> Result<()> {
        let meta = fs::metadata(path)?;
        (path, meta.len(), meta.modified()?).hash(&mut self.0);
        Ok(())
    }

    fn hex(&self) -> String {
        format!("{:016x}", self.0.finish())
    }
}

/// Cache folder of the images.
struct Store {
    dir: PathBuf,
}

impl Store {
    fn open() -> Result<Self> {
        let dir = std::path::absolute(cache::cache_dir()?.join("images"))?;
        fs::create_dir_all(dir.join("tmp"))
            .with_context(|| format!("cannot make {}", dir.display()))?;
        Ok(Self { dir })
    }

    /// Returns the folder `<kind>-<key>`. If it does not exist, `make` fills it. A lock allows one build at a time on
    /// this machine.
    fn kept(
        &self,
        kind: &str,
        key: &Key,
        make: impl FnOnce(&Self, &Path) -> Result<()>,
    ) -> Result<PathBuf> {
        let dir = self.dir.join(format!("{kind}-{}", key.hex()));
        if dir.is_dir() {
            return Ok(dir);
        }
        let lock = fs::File::create(self.dir.join("lock"))?;
        lock.lock()?;
        if dir.is_dir() {
            return Ok(dir);
        }
        cache::progress(&format!(
            "making the image files of {kind} in {} …",
            dir.display()
        ));
        let part = self.dir.join("tmp/part");
        if part.exists() {
            fs::remove_dir_all(&part)?;
        }
        fs::create_dir(&part)?;
        // Remove containers of a build that was killed. The lock ensures that no other build is running.
        output(self.buildah("rm").arg("--all"))?;
        make(self, &part).with_context(|| format!("cannot make the image files of {kind}"))?;
        fs::rename(&part, &dir)?;
        self.forget_old(kind)?;
        Ok(dir)
    }

    fn forget_old(&self, kind: &str) -> Result<()> {
        let mut found: Vec<(SystemTime, PathBuf)> = Vec::new();
        for entry in fs::read_dir(&self.dir)? {
            let entry = entry?;
            if entry
                .file_name()
                .to_string_lossy()
                .starts_with(&format!("{kind}-"))
            {
                found.push((entry.metadata()?.modified()?, entry.path()));
            }
        }
        found.sort();
        for (_, old) in found.iter().rev().skip(KEPT) {
            fs::remove_dir_all(old)?;
        }
        Ok(())
    }

    /// Returns a buildah command with separate storage, so that the system's storage stays unchanged.
    fn buildah(&self, command: &str) -> Command {
        let mut buildah = Command::new("buildah");
        buildah
            // Cargo's caches are cache mounts. buildah stores them in the folder for temporary files.
            .env("TMPDIR", self.dir.join("tmp"))
            .arg("--root")
            .arg(self.dir.join("storage"))
            .arg("--runroot")
            .arg(self.dir.join("run"))
            .arg(command);
        buildah
    }

    /// Pulls the public image unless it is already here. Returns whether it is available. A replacement image does not
    /// count, because it may be from an older recipe.
    fn pull(&self, name: &str) -> bool {
        self.recipe_of(name).is_some_and(|recipe| recipe.is_empty())
            || self.recipe_of(name).is_none()
                && self
                    .buildah("pull")
                    .args(["--quiet", name])
                    .stdin(Stdio::null())
                    .output()
                    .is_ok_and(|o| o.status.success())
    }

    /// Returns the key of a replacement image, an empty string for a pulled image, or `None` if the image does not
    /// exist.
    fn recipe_of(&self, name: &str) -> Option<String> {
        let format = r#"{{index .OCIv1.Config.Labels "cabloy.recipe"}}"#;
        let output = self
            .buildah("inspect")
            .args(["--type", "image", "--format", format, name])
            .output()
            .ok()?;
        output
            .status
            .success()
            .then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
    }

    /// Builds an image with one layer, which `fill` writes.
    fn make(
        &self,
        name: &str,
        key: &Key,
        config: &[[&str; 2]],
        fill: impl FnOnce(&Path) -> Result<()>,
    ) -> Result<()> {
        let container = output(self.buildah("from").arg("scratch"))?;
        let container = container.trim();
        let made = (|| {
            let root = output(self.buildah("mount").arg(container))?;
            fill(Path::new(root.trim()))?;
            run(self.buildah("umount").arg(container))?;
            run(self.buildah("config").args(config.as_flattened()).args([
                "--label",
                &format!("cabloy.recipe={}", key.hex()),
                container,
            ]))?;
            run(self.buildah("commit").args(["--quiet", container, name]))
        })();
        output(self.buildah("rm").arg(container))?;
        made.with_context(|| format!("cannot make a stand-in for {name}"))
    }

    /// Moves an image into a tar file.
    fn save(&self, name: &str, tar: &Path) -> Result<()> {
        run(self
            .buildah("push")
            .args(["--quiet", name])
            .arg(format!("docker-archive:{}:{name}", tar.display())))?;
        run(self.buildah("rmi").arg(name))
    }
}

/// Copies programs of this machine into a root folder, with a small shell and all shared libraries.
fn programs(root: &Path, names: &[&str]) -> Result<()> {
    for (link, target) in [
        ("bin", "usr/bin"),
        ("lib", "usr/lib"),
        ("lib64", "usr/lib64"),
    ] {
        fs::create_dir_all(root.join(target))?;
        std::os::unix::fs::symlink(target, root.join(link))?;
    }
    for name in names.iter().chain(&SHELL) {
        copy_program(root, &program(name)?, &format!("usr/bin/{name}"))?;
    }
    fs::create_dir_all(root.join("etc"))?;
    fs::write(root.join("etc/nsswitch.conf"), "hosts: files dns\n")?;
    fs::write(root.join("etc/passwd"), PASSWD)?;
    open_folder(&root.join("tmp"))
}

/// Copies a program of this machine and its shared libraries into a root folder.
fn copy_program(root: &Path, from: &Path, to: &str) -> Result<()> {
    let to = root.join(to);
    fs::create_dir_all(to.with_file_name(""))?;
    fs::copy(from, to).with_context(|| format!("cannot copy {}", from.display()))?;
    for (place, file) in crate::oci::shared_libraries(from)? {
        let target = root.join(place.trim_start_matches('/'));
        fs::create_dir_all(target.with_file_name(""))?;
        fs::copy(&file, target).with_context(|| format!("cannot copy {}", file.display()))?;
    }
    Ok(())
}

/// Creates a folder that any user may write to.
fn open_folder(dir: &Path) -> Result<()> {
    fs::create_dir_all(dir)?;
    Ok(fs::set_permissions(
        dir,
        fs::Permissions::from_mode(0o1777),
    )?)
}

/// Writes an executable file into `/usr/local/bin`, where the public images have their own programs.
fn script(root: &Path, name: &str, text: &str) -> Result<()> {
    let file = root.join("usr/local/bin").join(name);
    fs::create_dir_all(file.with_file_name(""))?;
    fs::write(&file, text)?;
    Ok(fs::set_permissions(
        &file,
        fs::Permissions::from_mode(0o755),
    )?)
}

/// Returns the path of a program of this machine.
fn program(name: &str) -> Result<PathBuf> {
    in_path(name).with_context(|| {
        format!("{name} is not installed (tests/setup-debian.sh installs what the tests need)")
    })
}

/// Runs a command and waits for it. Its output goes to stderr.
fn run(command: &mut Command) -> Result<()> {
    let status = command
        .stdin(Stdio::null())
        .stdout(io::stderr())
        .status()
        .with_context(|| format!("cannot run {}", command.get_program().display()))?;
    ensure!(status.success(), "{command:?}: {status}");
    Ok(())
}

/// Runs a command and returns its output.
fn output(command: &mut Command) -> Result<String> {
    let output = command
        .stdin(Stdio::null())
        .output()
        .with_context(|| format!("cannot run {}", command.get_program().display()))?;
    if !output.status.success() {
        io::stderr().write_all(&output.stderr)?;
        bail!("{command:?}: {}", output.status);
    }
    Ok(String::from_utf8(output.stdout)?)
}
