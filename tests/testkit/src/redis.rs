//! Runs real Redis servers. Tests can kill, pause and restart them.

pub mod clock;
mod legacy;
mod sentinel;
mod version;

use std::fmt::Write as _;
use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::{Context as _, anyhow};
use rustix::process::Signal;
use tempfile::TempDir;

pub use sentinel::Sentinels;
pub use version::{Version, any_server};

use crate::certs::{Authority, Identity};
use crate::network::Namespace;
use crate::port::free_port;
use crate::process::{Process, child_command};
use crate::wait;

/// Maximum number of starts, because another program may take the port first.
const ATTEMPTS: u32 = 5;

/// Timeout of a command that must succeed. A busy machine can delay a long script by many seconds.
const COMMAND_TIMEOUT: Duration = Duration::from_mins(1);

/// Timeout of a command to a server that may be down or paused.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// Port of a server that has its own address.
const PORT: u16 = 6379;

/// Unix socket of a server, in its folder.
const SOCKET: &str = "socket";

/// File to which a server writes its snapshots.
const SNAPSHOT: &str = "dump.rdb";

/// File of a saved snapshot.
const KEPT: &str = "kept.rdb";

/// Builder of a server.
#[derive(Debug, Default)]
pub struct Builder {
    binary: Option<PathBuf>,
    dir: Option<PathBuf>,
    place: Option<(Namespace, Ipv4Addr)>,
    clock: Option<PathBuf>,
    password: Option<String>,
    settings: Vec<(String, String)>,
    tls: Option<Certificates>,
    hidden: Vec<String>,
}

/// Certificates of a server with TLS, PEM.
#[derive(Clone, Debug)]
struct Certificates {
    ca: String,
    cert: String,
    key: String,
    /// Whether clients need a certificate of the same authority.
    clients: bool,
}

impl Certificates {
    /// Writes the files into the folder of a server. Returns its settings.
    fn write(&self, dir: &Path, port: u16) -> anyhow::Result<Vec<(&'static str, String)>> {
        let Self {
            ca,
            cert,
            key,
            clients,
        } = self;
        let mut settings = vec![
            ("port", "0".to_owned()),
            ("tls-port", port.to_string()),
            ("tls-replication", "yes".to_owned()),
            (
                "tls-auth-clients",
                if *clients { "yes" } else { "no" }.to_owned(),
            ),
        ];
        for (name, pem) in [("ca-cert", ca), ("cert", cert), ("key", key)] {
            let file = dir.join(name);
            fs::write(&file, pem)?;
            settings.push(match name {
                "ca-cert" => ("tls-ca-cert-file", file.display().to_string()),
                "cert" => ("tls-cert-file", file.display().to_string()),
                _ => ("tls-key-file", file.display().to_string()),
            });
        }
        Ok(settings)
    }
}

impl Builder {
    /// Sets the path of `redis-server`. The default is [`any_server`].
    #[must_use]
    pub fn binary(mut self, path: impl Into<PathBuf>) -> Self {
        self.binary = Some(path.into());
        self
    }

    /// Sets the folder for its files, which then remains. The default folder is deleted with the server.
    #[must_use]
    pub fn dir(mut self, path: impl Into<PathBuf>) -> Self {
        self.dir = Some(path.into());
        self
    }

    /// Runs the server in a network namespace, at its own address and the usual port. The test uses a Unix socket.
    #[must_use]
    pub fn inside(mut self, namespace: &Namespace, address: Ipv4Addr) -> Self {
        self.place = Some((namespace.clone(), address));
        self
    }

    /// Gives the server a wall clock that [`Redis::shift_clock`] can shift. `library` comes from [`clock::library`].
    #[must_use]
    pub fn movable_clock(mut self, library: impl Into<PathBuf>) -> Self {
        self.clock = Some(library.into());
        self
    }

    /// Sets the password of the default user.
    #[must_use]
    pub fn password(mut self, password: &str) -> Self {
        self.password = Some(password.to_owned());
        self.setting("requirepass", password)
    }

    /// Writes every change to disk before the reply, so that a restart loses nothing.
    #[must_use]
    pub fn durable(self) -> Self {
        self.setting("appendonly", "yes")
            .setting("appendfsync", "always")
    }

    /// Accepts only TLS, with a certificate for 127.0.0.1. Clients may need a certificate of the same authority. The test
    /// uses a Unix socket.
    ///
    /// # Panics
    /// The certificate cannot be signed.
    #[must_use]
    pub fn tls(mut self, authority: &Authority, clients: bool) -> Self {
        let identity = match authority.server(&["127.0.0.1"]) {
            Ok(identity) => identity,
            Err(error) => panic!("certificate of redis-server: {error:#}"),
        };
        self.tls = Some(Certificates {
            ca: authority.pem.clone(),
            cert: identity.cert,
            key: identity.key,
            clients,
        });
        self
    }

    /// Replaces the certificate of a server with [`tls`](Self::tls).
    #[must_use]
    pub fn certificate(mut self, Identity { cert, key }: Identity) -> Self {
        if let Some(tls) = &mut self.tls {
            (tls.cert, tls.key) = (cert, key);
        }
        self
    }

    /// Removes commands, as managed services do. The test uses a Unix socket.
    #[must_use]
    pub fn without(mut self, commands: &[&str]) -> Self {
        self.hidden.extend(commands.iter().map(ToString::to_string));
        self
    }

    /// Sets any other option of redis.conf.
    #[must_use]
    pub fn setting(mut self, name: &str, value: &str) -> Self {
        self.settings.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Starts the server, and waits until it answers.
    ///
    /// # Panics
    /// It does not start.
    #[must_use]
    pub fn start(self) -> Redis {
        match self.try_start() {
            Ok(redis) => redis,
            Err(error) => panic!("redis-server: {error:#}"),
        }
    }

    fn has_socket(&self) -> bool {
        self.place.is_some() || self.tls.is_some() || !self.hidden.is_empty()
    }

    fn url(&self, addr: SocketAddr, dir: &Path) -> String {
        let password = self.password.as_deref().map(escaped);
        if self.has_socket() {
            let query = password.map_or_default(|password| format!("?pass={password}"));
            return format!("redis+unix://{}{query}", dir.join(SOCKET).display());
        }
        let password = password.map_or_default(|password| format!(":{password}@"));
        format!("redis://{password}{addr}")
    }

    fn is_durable(&self) -> bool {
        self.settings
            .iter()
            .any(|(name, value)| name == "appendonly" && value == "yes")
    }

    fn try_start(self) -> anyhow::Result<Redis> {
        let own = TempDir::with_prefix("cabloy-redis-")?;
        let dir = self.dir.clone().unwrap_or_else(|| own.path().to_owned());
        fs::create_dir_all(&dir)?;
        let mut attempt = 1;
        loop {
            let addr = match &self.place {
                Some((_, address)) => SocketAddr::from((*address, PORT)),
                None => SocketAddr::from((Ipv4Addr::LOCALHOST, free_port()?)),
            };
            match launch(&self, addr, &dir, &[]) {
                Ok(process) => {
                    return Ok(Redis {
                        process: Mutex::new(process),
                        builder: self,
                        addr,
                        dir,
                        _own: own,
                    });
                }
                Err(error) if attempt == ATTEMPTS => return Err(error),
                Err(_) => attempt += 1,
            }
        }
    }
}

/// A running server. It ends when it is dropped, or with the test process.
#[derive(Debug)]
pub struct Redis {
    // Dropped first, so that the server ends before its folder is deleted.
    process: Mutex<Process>,
    builder: Builder,
    addr: SocketAddr,
    dir: PathBuf,
    _own: TempDir,
}

impl Redis {
    /// Starts a server without a password. It saves nothing to disk.
    ///
    /// # Panics
    /// It does not start.
    #[must_use]
    pub fn start() -> Self {
        Self::builder().start()
    }

    /// Returns a builder for a server with other settings.
    #[must_use]
    pub fn builder() -> Builder {
        Builder::default()
    }

    /// Returns its address, which never changes.
    #[must_use]
    pub fn addr(&self) -> SocketAddr {
        self.addr
    }

    /// Returns its entry in a `client.json`, without a password.
    #[must_use]
    pub fn client(&self) -> serde_json::Value {
        serde_json::json!({"host": self.addr().ip(), "port": self.addr().port(), "db": 0})
    }

    /// Returns the URL for the test, with the password if there is one.
    #[must_use]
    pub fn url(&self) -> String {
        self.builder.url(self.addr, &self.dir)
    }

    /// Returns the folder of its files.
    #[must_use]
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Returns its process id.
    #[must_use]
    pub fn pid(&self) -> u32 {
        self.process().pid()
    }

    /// Kills the server, like a crash.
    pub fn kill(&self) {
        self.process().kill();
    }

    /// Pauses the server. Connections stay open, but get no replies.
    ///
    /// # Panics
    /// The server is not running.
    pub fn pause(&self) {
        self.signal(Signal::STOP);
    }

    /// Resumes a paused server.
    ///
    /// # Panics
    /// The server is not running.
    pub fn resume(&self) {
        self.signal(Signal::CONT);
    }

    /// Kills the server, and restarts it at the same address with the data on its disk.
    ///
    /// A durable server keeps everything. Another one keeps the snapshot of [`save`](Self::save), or nothing.
    ///
    /// # Panics
    /// It does not start.
    pub fn restart(&self) {
        self.relaunch(&[]);
    }

    fn relaunch(&self, settings: &[(&str, &str)]) {
        let mut process = self.process();
        process.kill();
        match launch(&self.builder, self.addr, &self.dir, settings) {
            Ok(started) => *process = started,
            Err(error) => panic!("redis-server: {error:#}"),
        }
    }

    /// Restarts the server empty.
    ///
    /// # Panics
    /// It does not start.
    pub fn restart_empty(&self) {
        self.kill();
        self.forget(&[SNAPSHOT]);
        self.restart();
    }

    /// Restarts the server with the data of the last [`snapshot`](Self::snapshot), even if it is durable.
    ///
    /// # Panics
    /// It does not start, or there is no snapshot.
    pub fn restart_from_snapshot(&self) {
        self.kill();
        self.forget(&[]);
        if let Err(error) = fs::copy(self.dir.join(KEPT), self.dir.join(SNAPSHOT)) {
            panic!("no snapshot was kept in {}: {error}", self.dir.display());
        }
        // A server with an append-only file would ignore the snapshot.
        self.relaunch(&[("appendonly", "no")]);
        if self.builder.is_durable() {
            let () = self.run(&["CONFIG", "SET", "appendonly", "yes"]);
            let written =
                wait::try_until_blocking("the log to be written", Duration::from_secs(10), || {
                    let info: redis::InfoDict = self
                        .try_run(&["INFO", "persistence"])
                        .map_err(|error| error.to_string())?;
                    let busy = ["aof_rewrite_in_progress", "aof_rewrite_scheduled"];
                    let done = busy.iter().all(|field| info.get(field) == Some(0));
                    if done {
                        Ok(())
                    } else {
                        Err("it is being written".to_owned())
                    }
                });
            if let Err(error) = written {
                panic!("redis {}: {error}", self.addr);
            }
        }
    }

    /// Deletes the append-only file, and the named files.
    fn forget(&self, files: &[&str]) {
        // Version 6.2 has a file, and newer versions have a folder.
        let _ = fs::remove_file(self.dir.join("appendonly.aof"));
        let _ = fs::remove_dir_all(self.dir.join("appendonlydir"));
        for file in files {
            let _ = fs::remove_file(self.dir.join(file));
        }
    }

    /// Writes a snapshot, which later restarts load.
    ///
    /// # Panics
    /// The server does not answer.
    pub fn save(&self) {
        let () = self.run(&["SAVE"]);
    }

    /// Saves a copy of its data for [`restart_from_snapshot`](Self::restart_from_snapshot).
    ///
    /// # Panics
    /// The server does not answer, or the copy cannot be saved.
    pub fn snapshot(&self) {
        self.save();
        let kept = fs::rename(self.dir.join(SNAPSHOT), self.dir.join(KEPT));
        if let Err(error) = kept {
            panic!("{}: {error}", self.dir.display());
        }
    }

    /// Makes it a replica, and waits until it has the data.
    ///
    /// # Panics
    /// One of the servers does not answer.
    pub fn replicate(&self, master: &Self) {
        let () = master.run(&["CONFIG", "SET", "repl-diskless-sync-delay", "0"]);
        let address = master.addr();
        let () = self.run(&[
            "REPLICAOF",
            &address.ip().to_string(),
            &address.port().to_string(),
        ]);
        self.until_replica();
    }

    /// Waits until it is a replica with the data of its master.
    ///
    /// # Panics
    /// It does not become one.
    pub fn until_replica(&self) {
        let synced = wait::try_until_blocking("a replica in sync", COMMAND_TIMEOUT, || {
            let info = self.try_run::<String>(&["INFO", "replication"]);
            info.is_ok_and(|info| info.contains("master_link_status:up"))
        });
        if let Err(error) = synced {
            panic!("redis {}: {error}", self.addr);
        }
    }

    /// Returns whether it calls itself a master.
    #[must_use]
    pub fn is_master(&self) -> bool {
        let info = self.try_run::<String>(&["INFO", "replication"]);
        info.is_ok_and(|info| info.contains("role:master"))
    }

    /// Deletes all data while the server runs.
    ///
    /// # Panics
    /// The server does not answer.
    pub fn flush(&self) {
        let () = self.run(&["FLUSHALL"]);
    }

    /// Blocks scripts and writes until [`resume_clients`](Self::resume_clients). The server still accepts them.
    ///
    /// # Panics
    /// The server does not answer.
    pub fn pause_clients(&self) {
        // The timeout is long, because it depends on the wall clock, which tests may shift. `WRITE` is needed because a
        // pause of all commands would block `UNPAUSE` too.
        let () = self.run(&["CLIENT", "PAUSE", "3600000", "WRITE"]);
    }

    /// Ends [`pause_clients`](Self::pause_clients).
    ///
    /// # Panics
    /// The server does not answer.
    pub fn resume_clients(&self) {
        let () = self.run(&["CLIENT", "UNPAUSE"]);
    }

    /// Sets the server's clock to `ms` milliseconds after the true time.
    ///
    /// # Panics
    /// Its clock cannot be shifted.
    pub fn shift_clock(&self, ms: i64) {
        assert!(
            self.builder.clock.is_some(),
            "redis {}: it was not built with a movable clock",
            self.addr
        );
        if let Err(error) = clock::shift(&self.dir, ms) {
            panic!("redis {}: {error}", self.addr);
        }
    }

    /// Runs a command on a new connection.
    ///
    /// # Panics
    /// The server does not answer, or returns an error.
    #[must_use]
    pub fn run<T: redis::FromRedisValue>(&self, command: &[&str]) -> T {
        match run(&self.url(), command, COMMAND_TIMEOUT) {
            Ok(value) => value,
            Err(error) => panic!("redis {}: {command:?}: {error}", self.addr),
        }
    }

    /// Runs a command on a new connection. The server may be down.
    ///
    /// # Errors
    /// The server does not answer, or returns an error.
    pub fn try_run<T: redis::FromRedisValue>(&self, command: &[&str]) -> redis::RedisResult<T> {
        run(&self.url(), command, PROBE_TIMEOUT)
    }

    /// Returns the number of commands since the server started, including this one.
    ///
    /// # Panics
    /// The server does not answer.
    #[must_use]
    pub fn commands_processed(&self) -> u64 {
        let stats: redis::InfoDict = self.run(&["INFO", "stats"]);
        stats.get("total_commands_processed").unwrap_or_default()
    }

    fn signal(&self, signal: Signal) {
        if let Err(error) = self.process().signal(signal) {
            panic!("redis {}: {error}", self.addr);
        }
    }

    fn process(&self) -> MutexGuard<'_, Process> {
        // If another test panicked with the lock, it reports that itself.
        self.process.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Escapes text for a URL.
fn escaped(text: &str) -> String {
    let mut escaped = String::new();
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() {
            escaped.push(byte.into());
        } else {
            // Writing to a string does not fail.
            let _ = write!(escaped, "%{byte:02X}");
        }
    }
    escaped
}

fn run<T: redis::FromRedisValue>(
    url: &str,
    command: &[&str],
    timeout: Duration,
) -> redis::RedisResult<T> {
    let mut connection = redis::Client::open(url)?.get_connection_with_timeout(timeout)?;
    connection.set_read_timeout(Some(timeout))?;
    let mut request = redis::Cmd::new();
    for part in command {
        request.arg(*part);
    }
    request.query(&mut connection)
}

/// Starts a server, and waits until it answers. Checks the process id, because another server may have taken the port.
fn launch(
    builder: &Builder,
    addr: SocketAddr,
    dir: &Path,
    settings: &[(&str, &str)],
) -> anyhow::Result<Process> {
    let program = match &builder.binary {
        Some(binary) => binary.clone(),
        None => any_server()?,
    };
    let mut command = match &builder.place {
        Some((namespace, _)) => namespace.command(program),
        None => child_command(program),
    };
    let ip = addr.ip().to_string();
    let port = addr.port().to_string();
    command.current_dir(dir).args([
        "--bind",
        &ip,
        "--port",
        &port,
        "--save",
        "",
        "--daemonize",
        "no",
    ]);
    if builder.place.is_some() {
        // Clients in the namespace connect from other addresses than loopback, without a password.
        command.args(["--protected-mode", "no"]);
    }
    if builder.has_socket() {
        command.arg("--unixsocket").arg(dir.join(SOCKET));
    }
    if let Some(certificates) = &builder.tls {
        for (name, value) in certificates.write(dir, addr.port())? {
            command.arg(format!("--{name}")).arg(value);
        }
    }
    for hidden in &builder.hidden {
        command.args(["--rename-command", hidden, ""]);
    }
    if let Some(library) = &builder.clock {
        clock::lend(&mut command, library, dir)?;
    }
    let own = builder
        .settings
        .iter()
        .map(|(name, value)| (name.as_str(), value.as_str()));
    for (name, value) in own.chain(settings.iter().copied()) {
        command.arg(format!("--{name}")).arg(value);
    }
    let log = dir.join("redis.log");
    let mut process = Process::spawn("redis-server", command, &log).context("cannot be started")?;
    let url = builder.url(addr, dir);
    let pid = process.pid().to_string();
    // The outer error may be temporary. The inner one is final.
    wait::try_until_blocking("an answer", Duration::from_secs(10), || {
        if let Some(status) = process.exited() {
            return Ok(Err(anyhow!(
                "ended with {status}: {}",
                process.log_tail(10)
            )));
        }
        if !builder.hidden.is_empty() {
            // Nobody else answers at the socket.
            let pong: redis::RedisResult<String> = run(&url, &["PING"], PROBE_TIMEOUT);
            return pong.map(|_| Ok(())).map_err(|error| error.to_string());
        }
        let info: redis::InfoDict =
            run(&url, &["INFO"], PROBE_TIMEOUT).map_err(|error| error.to_string())?;
        let answered: String = info.get("process_id").unwrap_or_default();
        // A server answers `INFO` while it still loads its files, but rejects other commands.
        let loading: String = info.get("loading").unwrap_or_default();
        if answered == pid && loading == "0" {
            Ok(Ok(()))
        } else {
            Err(format!("process {answered}, loading {loading}"))
        }
    })??;
    Ok(process)
}
