//! Fills the cache with everything that tests need, so that no test compiles or downloads.

use std::path::PathBuf;
use std::thread;

use anyhow::{Result, bail};
use cabloy_testkit::redis::Version;
use cabloy_testkit::{cabloy, cache, go, mariadb, npm};

use crate::images::{self, cabloy_v4};
use crate::supervisor::check_node;
use crate::tools::Tools;

/// Folders in `tests` that have npm packages.
const PACKAGES: [&str; 9] = [
    "cabloyjs",
    "cabloy-v4",
    "cron-parser",
    "dashboard",
    "egg",
    "preload",
    "redlock",
    "vona",
    "webhooks",
];

/// Name and function of a task.
type Task = (&'static str, fn() -> Result<()>);

/// The tasks run in parallel. If two need the same folder of the cache, one waits for the other.
const TASKS: &[Task] = &[
    ("Go programs", || {
        go::collector()?;
        Tools::build().map(drop)
    }),
    ("npm packages", || {
        if npm::available().is_ok() {
            for name in PACKAGES {
                drop(npm::modules(name));
            }
        }
        Ok(())
    }),
    ("Redis versions", || {
        for version in Version::ALL {
            if let Err(reason) = version.program() {
                cache::progress(&reason.reason);
            }
        }
        Ok(())
    }),
    ("apps and images", || {
        if cabloy::available().is_err() {
            return Ok(());
        }
        drop(mariadb::MariaDb::start());
        cabloy::initialized()?;
        if check_node().is_ok() {
            let made: [fn() -> Result<PathBuf>; 4] = [
                images::redis,
                images::node,
                cabloy_v4::app,
                cabloy_v4::database,
            ];
            for make in made {
                make()?;
            }
        }
        Ok(())
    }),
];

/// Builds and downloads everything that is missing from the cache.
///
/// # Errors
/// Fails if a task fails. Tasks that this machine does not support are skipped, and the tests that need them report
/// that.
pub fn prepare() -> Result<()> {
    let failed: Vec<String> = thread::scope(|scope| {
        let running: Vec<_> = TASKS
            .iter()
            .map(|(name, make)| (name, scope.spawn(make)))
            .collect();
        running
            .into_iter()
            .filter_map(|(name, thread)| match thread.join() {
                Ok(Ok(())) => None,
                Ok(Err(error)) => Some(format!("{name}: {error:#}")),
                Err(_) => Some(format!("{name}: see above")),
            })
            .collect()
    });
    if !failed.is_empty() {
        bail!("{}", failed.join("; "));
    }
    Ok(())
}
