//! Runs a complete Vona app (`tests/apps/vona/app/server.mjs`): all modules of a production app, with a database,
//! tenants and a web server.
//!
//! A [`Project`] is a copy of the app with its npm packages. It is built at each start. A [`Pod`] runs what a container
//! would run.

use std::fs;
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;

use rustix::process::Signal;
use serde_json::Value;
use tempfile::TempDir;

use super::{APP, FIXTURE, node};
use crate::cabloy::{Launch, Pod, preload};
use crate::mariadb::{self, MariaDb};
use crate::port::free_port;
use crate::process::{Group, child_command};
use crate::skip::Unavailable;
use crate::{cache, npm};

/// Route that answers when a process serves its default tenant.
pub const HEALTH: &str = "/api/fx/probe/ping";

/// This version of Vona shuts down gracefully only on SIGINT.
pub const STOP_SIGNAL: Signal = Signal::INT;

/// Checks whether this machine can run the app.
///
/// # Errors
/// A program is missing.
pub fn available() -> Result<(), Unavailable> {
    npm::available()?;
    mariadb::available()
}

/// Starts a server with an empty database for the app. The app creates its tables at its first start.
///
/// # Panics
/// The server does not start.
#[must_use]
pub fn database() -> MariaDb {
    let database = MariaDb::start();
    database.create(APP);
    database
}

/// A folder with the app's sources and its npm packages.
#[derive(Debug)]
pub struct Project {
    dir: TempDir,
    /// Further environment variables of its pods.
    pub env: Vec<(&'static str, String)>,
}

impl Project {
    /// Copies the app from `tests/apps/vona`. `config` is merged over its own configuration, and the values of the preload
    /// script over that.
    ///
    /// # Panics
    /// The packages cannot be installed, or the folder cannot be created.
    #[must_use]
    pub fn new(config: &Value) -> Self {
        Self::try_new(config).unwrap_or_else(|error| panic!("tests/{FIXTURE}: {error:#}"))
    }

    fn try_new(config: &Value) -> anyhow::Result<Self> {
        let dir = TempDir::with_prefix("cabloy-vona-")?;
        npm::copy(&npm::fixture(FIXTURE).join("app"), dir.path())?;
        npm::link(&npm::modules(FIXTURE), &dir.path().join("node_modules"))?;
        let declared = dir.path().join("env/.env");
        fs::write(
            &declared,
            fs::read_to_string(&declared)? + "CABLOY_APP_CONFIG =\n",
        )?;
        let merged = format!(
            "import {{ deepExtend }} from 'vona';\nexport default async app => \
             deepExtend({config}, JSON.parse(app.meta.env.CABLOY_APP_CONFIG || '{{}}'));\n"
        );
        fs::write(dir.path().join("config/config.prod.ts"), merged)?;
        Ok(Self {
            dir,
            env: Vec::new(),
        })
    }

    /// Returns the root folder of the project.
    #[must_use]
    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// Installs the integration module, which runs beans for the agent.
    ///
    /// # Panics
    /// A folder cannot be copied.
    pub fn add_agent_module(&self) {
        let folders = [
            ("examples/vona-module", "src/module/cabloy-agent"),
            ("client", "node_modules/cabloy-agent-client"),
        ];
        for (from, to) in folders {
            let copied = npm::copy(&cache::checkout().join(from), &self.dir.path().join(to));
            copied.unwrap_or_else(|error| panic!("{from}: {error}"));
        }
    }

    /// Starts a pod with this number of worker processes, and waits until it serves.
    ///
    /// # Panics
    /// It does not serve in time.
    pub async fn start(
        &self,
        name: &str,
        workers: u32,
        database: &MariaDb,
        redis: SocketAddr,
    ) -> Pod {
        let mut pod = self
            .spawn(name, workers, database, redis, None)
            .unwrap_or_else(|error| panic!("{name}: {error:#}"));
        pod.until_ready().await;
        pod
    }

    /// Starts a pod without waiting. With `boot`, it has the preload script.
    ///
    /// # Errors
    /// The process cannot be started.
    pub fn spawn(
        &self,
        name: &str,
        workers: u32,
        database: &MariaDb,
        redis: SocketAddr,
        boot: Option<&Value>,
    ) -> anyhow::Result<Pod> {
        let dir = TempDir::with_prefix("cabloy-vona-pod-")?;
        let port = free_port()?;
        let mut command = self.command(&Launch {
            home: dir.path(),
            port,
            workers,
            database: database.port(),
            redis,
        });
        if let Some(boot) = boot {
            command.env("NODE_OPTIONS", preload(dir.path(), boot)?);
        }
        let log = dir.path().join("log");
        let group = Group::spawn(name, command, &log)?;
        Ok(Pod {
            group,
            port,
            dir,
            health: HEALTH,
            end: STOP_SIGNAL,
        })
    }

    /// Returns the command of the app's container.
    #[must_use]
    pub fn command(&self, launch: &Launch<'_>) -> Command {
        let mut command = child_command(node());
        command
            .arg("server.mjs")
            .current_dir(self.dir.path())
            .env("HOME", launch.home)
            .envs(self.env.clone())
            .env("SERVER_WORKERS", launch.workers.to_string())
            .env("SERVER_LISTEN_PORT", launch.port.to_string())
            .env("REDIS_DEFAULT_HOST", launch.redis.ip().to_string())
            .env("REDIS_DEFAULT_PORT", launch.redis.port().to_string())
            .envs([("REDIS_DEFAULT_PASSWORD", ""), ("REDIS_DEFAULT_DB", "0")])
            .env("DATABASE_CLIENT_MYSQL_PORT", launch.database.to_string())
            .envs(
                ["USER", "PASSWORD"]
                    .map(|field| (format!("DATABASE_CLIENT_MYSQL_{field}"), mariadb::USER)),
            )
            .env("FX_EVENTS", launch.home.join("events"));
        command
    }
}
