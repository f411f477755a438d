//! Images from the `Dockerfile`, built with buildah.

use std::hash::Hash as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use anyhow::{Context as _, Result, ensure};
use cabloy_testkit::{cache, process};

use super::{
    Images, Key, Store, VERSION, copy_program, output, own_image, program, programs, run, script,
};

/// Files and folders of the checkout that the images are built from.
const SOURCES: [&str; 21] = [
    ".dockerignore",
    "Cargo.lock",
    "Cargo.toml",
    "Dockerfile",
    "LICENSE",
    "agent",
    "bench/Cargo.toml",
    "bench/elector/Cargo.toml",
    "cli",
    "crates",
    "crds",
    "tests/fuzz/Cargo.toml",
    "operator",
    "packaging/notices.sh",
    "packaging/nss.c",
    "packaging/rootfs.sh",
    "preload",
    "tests/sim/Cargo.toml",
    "tests/testkit/Cargo.toml",
    "tests/tools/workspace-hack/Cargo.toml",
    "tests/Cargo.toml",
];

/// Targets of the `Dockerfile`. Each is an image with one program.
const TARGETS: [&str; 3] = ["agent", "operator", "cli"];

/// Maximum size of the agent's image. Each pod of an app needs it.
pub const AGENT_SIZE: u64 = 14_000_000;

/// Programs that the `Dockerfile` builds.
const PROGRAMS: [&str; 3] = ["cabloy-agent", "cabloy-operator", "cabloy"];

/// Programs that the `Dockerfile` runs, besides those for all shell scripts.
const COMMANDS: [&str; 8] = [
    "bash", "cmp", "find", "grep", "install", "touch", "uname", "xargs",
];

/// `cargo` of the [rehearsal]. The real Cargo checks the workspace. Then it copies a program, if the build stage has all
/// files that the compiler has read for this program.
const CARGO: &str = r#"#!/bin/sh -e
/usr/local/lib/cargo metadata --no-deps --offline --format-version=1 > /dev/null
[ "$1 $2 $3" = "build --release --locked" ]
ls packaging/nss.c > /dev/null
for word; do
    if [ "$option" = --bin ]; then
        xargs ls < "/built/$word/sources" > /dev/null
        # A real build leaves hard links to its results here. `cp` would write debug programs through them.
        install -D "/built/$word/program" "target/$CARGO_BUILD_TARGET/release/$word"
    fi
    option=$word
done
"#;

/// `packaging/notices.sh` of the [rehearsal], whose base image has no sources of crates and no package database.
/// Its programs are not static, so it adds their libraries to the image.
const NOTICES: &str = r#"#!/bin/sh -e
install -D LICENSE "$2/LICENSE"
ldd "$2/../$1" | grep -o '/[^ ]*\.so[^ ]*' | xargs cp -L --parents -t "$2/.."
"#;

/// Builds all images, as for a release. If the sources are unchanged, it returns the cached images.
///
/// # Errors
/// Fails if buildah is missing or has no root rights, if the build fails, or if the agent's image is too large. Cargo's
/// output goes to stderr.
pub fn release() -> Result<Images> {
    let images = build("cabloy", &[], Store::rust_base)?;
    let size = fs::metadata(&images.agent_tar)?.len();
    ensure!(
        size < AGENT_SIZE,
        "the agent's image has {size} bytes. Maximum: {AGENT_SIZE}"
    );
    Ok(images)
}

/// Builds all images like [`release`], but without compiler and network. Each `cargo build` of the `Dockerfile` yields
/// the program that `make build` has built from the same sources.
///
/// # Errors
/// Fails if `make build` has not run, or if the build fails, for example because a source file is not in the context.
pub fn rehearsal() -> Result<Images> {
    let built = PROGRAMS
        .map(process::program)
        .into_iter()
        .collect::<Result<Vec<_>>>()?;
    build("rehearsal", &built, |store, context| {
        fs::write(context.join("packaging/notices.sh"), NOTICES)?;
        store.built_base(&built)
    })
}

/// Builds all images. `base` provides the base image of the build stage, and returns its name. `inputs` are files that
/// it contains.
fn build(
    kind: &str,
    inputs: &[PathBuf],
    base: impl FnOnce(&Store, &Path) -> Result<String>,
) -> Result<Images> {
    let store = Store::open()?;
    // Build from a copy, because somebody may edit the sources during the build.
    let context = tempfile::Builder::new()
        .prefix("context-")
        .tempdir_in(store.dir.join("tmp"))?;
    let context = context.path();
    run(Command::new("cp")
        .args(["-a", "--parents", "-t"])
        .arg(context)
        .args(SOURCES)
        .current_dir(cache::checkout()))?;
    let mut key = Key::of("cabloy 4");
    for source in SOURCES {
        key.tree(context, Path::new(source))?;
    }
    for input in inputs {
        key.file_identity(input)?;
    }
    let names = TARGETS.map(|target| format!("cabloy-{target}-{VERSION}.tar"));
    let dir = store.kept(kind, &key, |store, dir| {
        let base = base(store, context)?;
        for (target, file) in TARGETS.into_iter().zip(&names) {
            let name = own_image(target);
            run(store
                .buildah("bud")
                .args(["--isolation", "chroot", "--pull-never", "--layers"])
                .args(["--from", &base, "--target", target, "--tag", &name])
                .args(["--build-arg", &format!("VERSION={VERSION}")])
                .arg(context))?;
            store.save(&name, &dir.join(file))?;
        }
        // Only the builds of the other targets needed the layers. The next build is fast because of Cargo's caches.
        run(store.buildah("rmi").args(["--prune", "--force"]))
    })?;
    let [agent_tar, operator_tar, cli_tar] = names.map(|name| dir.join(name));
    Ok(Images {
        agent_tar,
        operator_tar,
        cli_tar: Some(cli_tar),
        version: VERSION,
    })
}

impl Store {
    /// Provides the base image of the `Dockerfile`: the public image, or a replacement with Debian's gcc and this
    /// machine's Rust.
    fn rust_base(&self, context: &Path) -> Result<String> {
        let dockerfile = fs::read_to_string(context.join("Dockerfile"))?;
        let base = dockerfile
            .lines()
            .find_map(|line| {
                line.strip_prefix("FROM docker.io/library/rust:")?
                    .strip_suffix(" AS build")
            })
            .context(
                "the Dockerfile's build stage is no longer FROM \
                 docker.io/library/rust:<version>-<suite>",
            )?;
        let (release, suite) = base
            .split_once('-')
            .context("the Rust image's tag names no Debian suite")?;
        let name = format!("docker.io/library/rust:{base}");
        let version = output(Command::new("rustc").arg("--version"))?;

        let mut key = Key::of("rust 2");
        (suite, &version).hash(&mut key.0);
        if self
            .recipe_of(&name)
            .is_some_and(|recipe| recipe == key.hex())
            || self.pull(&name)
        {
            return Ok(name);
        }
        ensure!(
            version.starts_with(&format!("rustc {release}.")),
            "{name} cannot be pulled, and this machine's Rust is not {release} but {version}"
        );
        let bin = "/usr/local/cargo/bin";
        let env = [
            "CARGO_HOME=/usr/local/cargo".to_owned(),
            format!("PATH={bin}:/usr/sbin:/usr/bin:/sbin:/bin"),
        ];
        self.make(
            &name,
            &key,
            &[["--env", &env[0]], ["--env", &env[1]]],
            |root| {
                run(Command::new("debootstrap")
                    .args([
                        "--variant=minbase",
                        "--include=ca-certificates,gcc,libc6-dev",
                        suite,
                    ])
                    .arg(root)
                    .arg(debian_mirror(suite)?))?;
                for left in ["var/cache/apt/archives", "var/lib/apt/lists"] {
                    fs::remove_dir_all(root.join(left))?;
                }
                // Cargo needs this machine's certificates and configuration to reach its registry.
                fs::copy(
                    "/etc/ssl/certs/ca-certificates.crt",
                    root.join("etc/ssl/certs/ca-certificates.crt"),
                )?;
                fs::create_dir_all(root.join(&bin[1..]))?;
                let home = env::var_os("CARGO_HOME").map_or_else(
                    || PathBuf::from(env::var_os("HOME").unwrap_or_default()).join(".cargo"),
                    PathBuf::from,
                );
                if home.join("config.toml").exists() {
                    fs::copy(
                        home.join("config.toml"),
                        root.join("usr/local/cargo/config.toml"),
                    )?;
                }
                let toolchain = root.join("usr/local/rustup/toolchains/local");
                fs::create_dir_all(&toolchain)?;
                run(Command::new("cp")
                    .args(["-a", "--parents", "bin", "lib", "share/doc/rust/licenses"])
                    .arg("share/doc/rust/COPYRIGHT-library.html")
                    .arg(&toolchain)
                    .current_dir(sysroot()?))?;
                for tool in ["cargo", "rustc"] {
                    std::os::unix::fs::symlink(
                        format!("/usr/local/rustup/toolchains/local/bin/{tool}"),
                        root.join(&bin[1..]).join(tool),
                    )?;
                }
                Ok(())
            },
        )?;
        Ok(name)
    }

    /// Builds the base image of the [rehearsal]: a shell, Cargo without a compiler, and the programs that are built.
    fn built_base(&self, built: &[PathBuf]) -> Result<String> {
        let name = "localhost/cabloy-built:1";
        let checkout = cache::checkout().canonicalize()?;
        self.make(
            name,
            &Key::of("built 2"),
            &[["--env", "PATH=/usr/local/bin:/usr/bin:/bin"]],
            |root| {
                programs(root, &COMMANDS)?;
                // This one is a script.
                fs::copy(program("ldd")?, root.join("usr/bin/ldd"))?;
                script(root, "cargo", CARGO)?;
                copy_program(root, &sysroot()?.join("bin/cargo"), "usr/local/lib/cargo")?;
                for (name, file) in PROGRAMS.iter().zip(built) {
                    let folder = root.join("built").join(name);
                    fs::create_dir_all(&folder)?;
                    let program = folder.join("program");
                    run(Command::new("strip").arg("-o").arg(program).arg(file))?;
                    let sources = sources(file, &checkout)?;
                    fs::write(folder.join("sources"), sources.join("\n"))?;
                }
                Ok(())
            },
        )?;
        Ok(name.to_owned())
    }
}

/// Returns the files of the checkout that the compiler has read for a program, as Cargo lists them beside it.
fn sources(program: &Path, checkout: &Path) -> Result<Vec<String>> {
    let list = program.with_extension("d");
    let text = fs::read_to_string(&list).with_context(|| list.display().to_string())?;
    let (_, files) = text.split_once(": ").unwrap_or_default();
    let sources: Vec<_> = files
        .split_whitespace()
        .map(Path::new)
        .filter_map(|file| file.strip_prefix(checkout).ok())
        .filter(|file| !file.starts_with("target"))
        .map(|file| file.display().to_string())
        .collect();
    ensure!(
        !sources.is_empty(),
        "{} names no file of {}",
        list.display(),
        checkout.display()
    );
    Ok(sources)
}

/// Returns the folder of this machine's Rust.
fn sysroot() -> Result<PathBuf> {
    let path = output(Command::new("rustc").args(["--print", "sysroot"]))?;
    Ok(PathBuf::from(path.trim()))
}

/// Returns the mirror that apt uses on this machine for a Debian suite.
fn debian_mirror(suite: &str) -> Result<String> {
    let filters = [
        "Created-By: Packages".to_owned(),
        format!("Codename: {suite}"),
    ];
    let listed = output(
        Command::new("apt-get")
            .args(["indextargets", "--format", "$(REPO_URI)"])
            .args(filters),
    )?;
    listed
        .lines()
        .next()
        .map(str::to_owned)
        .with_context(|| format!("apt knows no mirror of Debian {suite}: run apt-get update"))
}
