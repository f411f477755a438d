//! Images of the new Vona project in `tests/apps/vona-project`, from `examples/vona/Dockerfile`.

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;
use cabloy_testkit::cache;

use super::vona::DOCKERFILE;
use super::{Key, Store, output, program, run};

/// The first release has the name that the example deploys.
const FIRST: &str = "docker.io/library/shop:dev";

/// Tag of the second release, whose module `shop-order` has `fileVersion` 2.
pub const SECOND_TAG: &str = "file-version-2";

/// Base image of the example's Dockerfile.
const BASE: &str = "docker.io/library/node:26";

const SCRIPT: &str = "tests/apps/vona-project/build.sh";

/// All files of the checkout that go into the build.
const INPUTS: [&str; 5] = [
    SCRIPT,
    "tests/apps/vona-project/pnpm-lock.yaml",
    "tests/apps/vona-project/shop-order",
    "examples/vona-module",
    "client",
];

/// Returns the tar files of both releases. `CABLOY_VONA_VERSION` selects another version of the package `cabloy` than
/// the pinned one.
///
/// # Errors
/// Fails if the project or its images cannot be built.
pub fn releases() -> Result<[PathBuf; 2]> {
    let checkout = cache::checkout();
    let version = env::var("CABLOY_VONA_VERSION").ok();
    let mut key = Key::of("vona project 1");
    key.text(version.as_deref().unwrap_or_default());
    for input in INPUTS {
        key.tree(&checkout, input.as_ref())?;
    }
    // The build has a folder of its own, because the GitHub workflow cannot keep images.
    let project = cache::made_once(&format!("vona-project-{}", key.hex()), |folder| {
        cache::progress("building a new Vona project …");
        run(Command::new(checkout.join(SCRIPT))
            .arg(folder)
            .args(&version))
    })?;

    let node = program("node")?;
    key.file_identity(&node)?;
    key.tree(&checkout, DOCKERFILE.as_ref())?;
    let files = ["first.tar", "second.tar"];
    let dir = Store::open()?.kept("project.vona", &key, |store, dir| {
        store.build_vona(&project, BASE, &node, FIRST)?;
        store.save_second_release(&dir.join(files[1]))?;
        store.save(FIRST, &dir.join(files[0]))
    })?;
    Ok(files.map(|file| dir.join(file)))
}

impl Store {
    /// Sets the variable that stands for a higher `fileVersion`. A second build would double the time.
    fn save_second_release(&self, tar: &Path) -> Result<()> {
        let name = format!("docker.io/library/shop:{SECOND_TAG}");
        let container = output(self.buildah("from").args(["--pull-never", FIRST]))?;
        let container = container.trim();
        run(self
            .buildah("config")
            .args(["--env", "FILE_VERSION=2", container]))?;
        run(self
            .buildah("commit")
            .args(["--quiet", "--rm", "--format", "docker", container, &name]))?;
        self.save(&name, tar)
    }
}
