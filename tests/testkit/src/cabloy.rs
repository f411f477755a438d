//! Runs a real `CabloyJS` 4 backend (`tests/apps/cabloy-v4`) as processes of this machine.
//!
//! A [`Project`] is a copy of the app with its npm packages. A [`Pod`] runs the same start script as a container would.
//! It has its own folder for output.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use crate::mariadb::{self, MariaDb};
use crate::port::free_port;
use crate::process::{Group, child_command};
use crate::redis::Redis;
use crate::skip::Unavailable;
use crate::{cache, events, npm, wait};

pub use crate::events::Event;

/// Folder of the app's sources in `tests`.
pub const FIXTURE: &str = "apps/cabloy-v4";

/// Name of the app. Its Redis keys and its database contain it.
pub const APP: &str = "cabloyfx";

/// Route that answers when the app serves its default tenant.
pub const HEALTH: &str = "/api/a/base/auth/echo";

/// Timeout for a start. An idle machine needs 5 to 10 seconds.
pub const BOOT: Duration = Duration::from_mins(2);

/// Timeout for a stop. An idle machine needs 2 seconds.
const STOP: Duration = Duration::from_secs(30);

/// Checks whether this machine can run the app.
///
/// # Errors
/// A program is missing.
pub fn available() -> Result<(), Unavailable> {
    npm::available()?;
    mariadb::available()
}

/// A folder with the app's sources and its npm packages.
#[derive(Debug)]
pub struct Project {
    dir: TempDir,
}

impl Project {
    /// Copies the app from `tests/apps/cabloy-v4`.
    ///
    /// # Panics
    /// The packages cannot be installed, or the folder cannot be created.
    #[must_use]
    pub fn new() -> Self {
        Self::try_new().unwrap_or_else(|error| panic!("tests/{FIXTURE}: {error:#}"))
    }

    fn try_new() -> anyhow::Result<Self> {
        let dir = TempDir::with_prefix("cabloy-v4-")?;
        let fixture = npm::fixture(FIXTURE);
        for name in ["build", "src", "package.json", "package-lock.json"] {
            copy(&fixture.join(name), dir.path(), &["-r"])?;
        }
        let modules = npm::modules(FIXTURE);
        // The packages are read-only, so hard links suffice. They need a common file system; otherwise copy.
        copy(&modules, dir.path(), &["-al"]).or_else(|_| copy(&modules, dir.path(), &["-af"]))?;
        Ok(Self { dir })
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
        install_agent_module(self.dir()).unwrap_or_else(|error| panic!("{error:#}"));
    }

    /// Returns a builder for a pod of this app.
    #[must_use]
    pub fn pod(&self, name: &str, database: &MariaDb, redis: SocketAddr) -> Builder<'_> {
        Builder {
            project: self,
            name: name.to_owned(),
            workers: 1,
            config: json!({}),
            boot: None,
            env: BTreeMap::new(),
            database: database.port(),
            redis,
        }
    }

    /// Returns the command of the app's container. `config` is merged into the app's configuration.
    #[must_use]
    pub fn command(&self, launch: &Launch<'_>, config: &Value) -> Command {
        // Otherwise all pods would write into the run folder of the shared project.
        let mut all = json!({"rundir": launch.home.join("run")});
        merge(&mut all, config);
        let mut command = child_command("node");
        command
            .args([
                "node_modules/.bin/egg-scripts",
                "start",
                "src/backend",
                "--framework=egg-born-backend",
            ])
            .arg(format!("--title=cabloy-server-{APP}"))
            .current_dir(self.dir())
            .envs([("EGG_SERVER_ENV", "prod"), ("NODE_ENV", "production")])
            .envs([("HOME", launch.home), ("EGG_HOME", launch.home)])
            .env("EGG_WORKERS", launch.workers.to_string())
            .env("EGG_APP_CONFIG", all.to_string())
            .env("PORT", launch.port.to_string())
            .env("FX_DB_PORT", launch.database.to_string())
            .env("FX_REDIS_A", launch.redis.port().to_string())
            .env("FX_EVENTS", launch.home.join("events"));
        command
    }
}

/// What a real app of either framework needs to start.
#[derive(Clone, Copy, Debug)]
pub struct Launch<'a> {
    /// Folder in which it may write.
    pub home: &'a Path,
    /// Port on which it listens.
    pub port: u16,
    /// Number of its worker processes.
    pub workers: u32,
    /// Port of its database.
    pub database: u16,
    /// Redis server in its own configuration.
    pub redis: SocketAddr,
}

impl Default for Project {
    fn default() -> Self {
        Self::new()
    }
}

/// Folders of the integration module, and their places in a project that has a copy of it.
pub const AGENT_MODULE: [(&str, &str); 2] = [
    ("examples/cabloy-v4-module", "src/module/cabloy-agent"),
    ("client", "src/module/cabloy-agent/backend/client"),
];

/// Installs the integration module into a project.
///
/// # Errors
/// A folder cannot be copied.
pub fn install_agent_module(project: &Path) -> anyhow::Result<()> {
    AGENT_MODULE
        .iter()
        .try_for_each(|(from, to)| copy(&cache::checkout().join(from), &project.join(to), &["-rT"]))
}

fn copy(from: &Path, to: &Path, options: &[&str]) -> anyhow::Result<()> {
    let output = child_command("cp")
        .args(options)
        .arg("--")
        .arg(from)
        .arg(to)
        .output()
        .context("cp")?;
    ensure!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(())
}

/// Starts a database server with the tables and rows that the app creates at its first start.
///
/// This halves the time of a start. Tests of schedules need it too: at its very first start, the app has no tenant and
/// loads no schedules.
///
/// # Panics
/// The app does not start. It runs here only once for each machine and set of packages.
pub async fn database() -> MariaDb {
    let made = tokio::task::spawn_blocking(|| {
        initialized().unwrap_or_else(|error| panic!("{APP}: {error:#}"))
    });
    let data = made.await.unwrap_or_else(|error| panic!("{error}"));
    MariaDb::start_from(&data)
}

/// Returns the data folder for [`database`]. Creates it once for each set of packages.
///
/// # Errors
/// The app does not start.
pub fn initialized() -> anyhow::Result<PathBuf> {
    let lock = fs::read(npm::fixture(FIXTURE).join("package-lock.json"))?;
    let config = fs::read(npm::fixture(FIXTURE).join("src/backend/config/config.prod.js"))?;
    let key = [mariadb::version()?, lock, config].concat();
    cache::made_once(
        &format!("cabloy-v4-data-{}", &cache::sha256(&key)[..16]),
        |folder| {
            let database = MariaDb::start();
            database.create(APP);
            let project = Project::try_new()?;
            let redis = Redis::start();
            let mut pod = project.pod("first", &database, redis.addr()).spawn()?;
            let runtime = tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build()?;
            runtime.block_on(pod.until_ready());
            pod.terminate();
            runtime.block_on(pod.exit());
            database.keep(folder)
        },
    )
}

/// Builder of a [`Pod`].
#[derive(Debug)]
pub struct Builder<'a> {
    project: &'a Project,
    name: String,
    workers: u32,
    config: Value,
    boot: Option<Value>,
    env: BTreeMap<String, String>,
    database: u16,
    redis: SocketAddr,
}

impl Builder<'_> {
    /// Sets the number of worker processes. Default 1.
    #[must_use]
    pub fn workers(mut self, workers: u32) -> Self {
        self.workers = workers;
        self
    }

    /// Merges values into the app's configuration, through `EGG_APP_CONFIG`.
    #[must_use]
    pub fn config(mut self, config: &Value) -> Self {
        merge(&mut self.config, config);
        self
    }

    /// Loads the operator's preload script. `boot` is merged into a `boot.json` without roles.
    #[must_use]
    pub fn preload(mut self, boot: &Value) -> Self {
        let mut all = json!({"app": APP, "framework": "cabloy4", "roles": []});
        merge(&mut all, boot);
        self.boot = Some(all);
        self
    }

    /// Sets an environment variable.
    #[must_use]
    pub fn env(mut self, name: &str, value: impl Into<String>) -> Self {
        self.env.insert(name.to_owned(), value.into());
        self
    }

    /// Starts the pod, and waits until it serves.
    ///
    /// # Panics
    /// It does not serve in time.
    pub async fn start(self) -> Pod {
        let mut pod = self.spawn().unwrap_or_else(|error| panic!("{error:#}"));
        pod.until_ready().await;
        pod
    }

    /// Starts the pod without waiting.
    ///
    /// # Errors
    /// The start script cannot be started.
    pub fn spawn(mut self) -> anyhow::Result<Pod> {
        let dir = TempDir::with_prefix("cabloy-v4-pod-")?;
        let port = free_port()?;
        if let Some(boot) = &self.boot {
            self.env
                .insert("NODE_OPTIONS".to_owned(), preload(dir.path(), boot)?);
        }
        let launch = Launch {
            home: dir.path(),
            port,
            workers: self.workers,
            database: self.database,
            redis: self.redis,
        };
        let mut command = self.project.command(&launch, &self.config);
        command.env("FX_POD", &self.name).envs(&self.env);
        let log = dir.path().join("log");
        let group = Group::spawn(&self.name, command, &log)?;
        Ok(Pod {
            group,
            port,
            dir,
            health: HEALTH,
            end: Signal::TERM,
        })
    }
}

/// Copies the operator's preload script into a pod's folder, with this `boot.json`. Returns the options for Node.js
/// that load it.
pub(crate) fn preload(pod: &Path, boot: &Value) -> io::Result<String> {
    let folder = pod.join("boot");
    npm::copy(&cache::checkout().join("preload"), &folder)?;
    let preload = folder.join("preload.cjs");
    fs::write(folder.join("boot.json"), boot.to_string())?;
    Ok(format!("--require {}", preload.display()))
}

/// Counts the worker processes that take jobs of each queue, from the `CLIENT LIST` of the role `queue`.
///
/// `BullMQ` names its connections `bull_<app>:queue:` and the queue in base64. Connections that only listen to events
/// end in `:qe`, and do not count.
#[must_use]
pub fn consumers(clients: &str) -> BTreeMap<String, usize> {
    let mut consumers = BTreeMap::new();
    for client in clients.lines() {
        let name = client
            .split(' ')
            .find_map(|field| field.strip_prefix("name=bull_"))
            .unwrap_or_default();
        let queue = name
            .split_once(":queue:")
            .and_then(|(_, queue)| BASE64_STANDARD.decode(queue).ok());
        if let Some(queue) = queue {
            *consumers
                .entry(String::from_utf8_lossy(&queue).into_owned())
                .or_default() += 1;
        }
    }
    consumers
}

/// Merges as `EGG_APP_CONFIG` does: objects are merged, and other values are replaced.
pub fn merge(base: &mut Value, over: &Value) {
    match (base, over) {
        (Value::Object(base), Value::Object(over)) => {
            for (name, value) in over {
                merge(base.entry(name).or_insert(Value::Null), value);
            }
        }
        (base, over) => *base = over.clone(),
    }
}

/// A running app. All its processes end when it is dropped, or with the test process.
#[derive(Debug)]
pub struct Pod {
    // Dropped first, so that the processes end before their folder is deleted.
    pub(crate) group: Group,
    pub(crate) port: u16,
    pub(crate) dir: TempDir,
    /// Route that answers when the app serves its default tenant.
    pub(crate) health: &'static str,
    /// Signal for a graceful shutdown.
    pub(crate) end: Signal,
}

/// A response of the app.
#[derive(Clone, Debug, PartialEq)]
pub struct Answer {
    /// The HTTP status.
    pub status: u16,
    /// The body, or null if it is not JSON.
    pub body: Value,
}

impl Pod {
    /// Returns its port on loopback.
    #[must_use]
    pub fn port(&self) -> u16 {
        self.port
    }

    /// Returns the last lines of its output. Log files that the app writes itself are not included.
    #[must_use]
    pub fn log_tail(&self, lines: usize) -> String {
        self.group.leader().log_tail(lines)
    }

    /// Returns the home folder of its processes.
    #[must_use]
    pub fn home(&self) -> &Path {
        self.dir.path()
    }

    /// Returns the events that `fx-probe` has recorded so far, in order.
    ///
    /// # Panics
    /// An event is invalid.
    #[must_use]
    pub fn events(&self) -> Vec<Event> {
        events::read(&self.dir.path().join("events"))
    }

    /// Waits until the app answers its health check.
    ///
    /// # Panics
    /// It does not answer in time, or exits.
    pub async fn until_ready(&mut self) {
        let port = self.port;
        let health = self.health;
        let group = &mut self.group;
        let said = wait::try_until("an app of CabloyJS to serve", BOOT, async || {
            if let Some(status) = group.exited() {
                return Ok(Err(format!("it ended with {status}")));
            }
            match post(port, health, &[], "").await {
                Ok(Answer { status: 200, .. }) => Ok(Ok(())),
                Ok(Answer { status, .. }) => Err(format!("{status}")),
                Err(error) => Err(error.to_string()),
            }
        })
        .await
        .map_err(|error| error.to_string())
        .flatten();
        said.unwrap_or_else(|error| panic!("{error}: {}", self.log_tail(40)));
    }

    /// Sends a POST request to the app.
    ///
    /// # Errors
    /// There is no response.
    pub async fn post(
        &self,
        path: &str,
        headers: &[(&str, &str)],
        body: &str,
    ) -> io::Result<Answer> {
        post(self.port, path, headers, body).await
    }

    /// Sends the signal for a graceful shutdown, as kubelet does.
    pub fn terminate(&self) {
        // This fails only if the process has ended.
        let _ = self.group.leader().signal(self.end);
    }

    /// Waits until the app has exited.
    ///
    /// # Panics
    /// It does not exit in time.
    pub async fn exit(&mut self) {
        let group = &mut self.group;
        wait::until("an app of CabloyJS to end", STOP, async || group.exited()).await;
    }
}

/// Sends a POST request to a port on loopback.
///
/// The host is always 127.0.0.1. Another name could belong to another tenant, and the app would remember it.
///
/// # Errors
/// There is no response.
pub async fn post(
    port: u16,
    path: &str,
    headers: &[(&str, &str)],
    body: &str,
) -> io::Result<Answer> {
    let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await?;
    let headers: String = headers
        .iter()
        .flat_map(|(name, value)| [name, ": ", value, "\r\n"])
        .collect();
    let length = body.len();
    let request = format!(
        "POST {path} HTTP/1.0\r\nhost: 127.0.0.1\r\ncontent-length: {length}\r\n{headers}\r\n{body}"
    );
    stream.write_all(request.as_bytes()).await?;
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).await?;
    let answer = String::from_utf8_lossy(&answer);
    let strange = || io::Error::other(answer.to_string());
    let (head, body) = answer.split_once("\r\n\r\n").ok_or_else(strange)?;
    let status = head
        .split(' ')
        .nth(1)
        .and_then(|status| status.parse().ok())
        .ok_or_else(strange)?;
    Ok(Answer {
        status,
        body: serde_json::from_str(body).unwrap_or_default(),
    })
}
