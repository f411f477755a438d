//! Fills the cache with everything that tests need, so that no test compiles or downloads.

use std::path::PathBuf;
use std::thread;

use anyhow::{Result, bail};
use cabloy_testkit::redis::{self, Version};
use cabloy_testkit::{cabloy, cache, go, mariadb, npm};

use crate::images::{self, cabloy_v4, nest, postgres, vona_project};
use crate::supervisor::check_node;
use crate::tools::{NodeTools, Tools};

/// Tests to prepare for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Suite {
    /// Those of `make test`. They need neither root nor Go, and each of them must be able to run.
    Test,
    /// Those of `make test` and `make e2e`.
    E2e,
    /// The story of a new Vona project. The gate does not run it, so the other suites leave its build out.
    VonaProject,
}

/// Name and function of a task.
type Task = (&'static str, fn() -> Result<()>);

/// Tasks for `make test`. All tasks run in parallel. If two need the same folder of the cache, one waits for the other.
const TEST_TASKS: &[Task] = &[
    ("Kubernetes", || Tools::build().map(drop)),
    ("Redis", || Ok(redis::any_server().map(drop)?)),
    ("npm packages", || {
        install(&[
            "libraries/cabloyjs",
            "libraries/cron-parser",
            "preload",
            "libraries/redlock",
            "apps/vona",
            "apps/webhooks",
        ])
    }),
];

/// Further tasks for `make e2e`.
const E2E_TASKS: &[Task] = &[
    ("Go programs", || {
        go::collector()?;
        NodeTools::build().map(drop)
    }),
    ("npm packages of real apps", || {
        install(&[
            "apps/cabloy-v4",
            "dashboard",
            "apps/egg",
            "apps/knex-app",
            "libraries/node-versions",
        ])
    }),
    ("Redis versions", || {
        for version in Version::ALL.into_iter().chain([Version::V5_0]) {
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
            let made: [fn() -> Result<PathBuf>; 6] = [
                images::redis,
                images::node,
                cabloy_v4::app,
                cabloy_v4::database,
                nest::app,
                postgres::image,
            ];
            for make in made {
                make()?;
            }
        }
        Ok(())
    }),
];

const VONA_PROJECT_TASK: Task = ("a new Vona project", || {
    if check_node().is_ok() {
        vona_project::releases()?;
    }
    Ok(())
});

/// Installs the npm packages of these folders of `tests`.
fn install(fixtures: &[&str]) -> Result<()> {
    npm::available()?;
    for fixture in fixtures {
        npm::install(&npm::fixture(fixture))?;
    }
    Ok(())
}

/// Builds and downloads everything that is missing from the cache.
///
/// # Errors
/// Fails if a task fails. Tasks for `make e2e` that this machine does not support are skipped, and the tests that need
/// them report that.
pub fn prepare(suite: Suite) -> Result<()> {
    let tasks = match suite {
        Suite::Test => TEST_TASKS.to_vec(),
        Suite::E2e => [TEST_TASKS, E2E_TASKS].concat(),
        Suite::VonaProject => vec![VONA_PROJECT_TASK],
    };
    let failed: Vec<String> = thread::scope(|scope| {
        let running: Vec<_> = tasks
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
