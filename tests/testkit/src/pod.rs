//! A pod without Kubernetes: a real agent as a process of this machine.
//!
//! All tests that imitate a pod build it from these parts:
//!
//! * [`Files`] writes the agent's configuration as kubelet does.
//! * [`Pod`] holds the settings of the agent's container, and starts it as an [`Agent`].
//! * [`Apps`] stands in for the app. It records each call, and answers as the test says.

mod agent;
mod app;
mod files;

use std::ffi::OsString;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

pub use self::agent::Agent;
pub use self::app::{Answer, Apps, Call};
pub use self::files::Files;
use crate::network::Namespace;
use crate::port::free_port;
use crate::process::{Process, child_command};
use crate::redis::clock;

/// Timeout for steps that take milliseconds, or one lease, on an idle machine.
pub const SOON: Duration = Duration::from_secs(30);

/// Settings of an agent. A pod can start it several times, as kubelet restarts a container.
#[derive(Clone, Debug)]
#[must_use]
pub struct Pod {
    name: String,
    /// Hash of the pod's revision. Without it, the agent runs as it does outside Kubernetes.
    revision: Option<String>,
    program: PathBuf,
    dir: PathBuf,
    config_dir: PathBuf,
    state_dir: Option<PathBuf>,
    address: SocketAddr,
    app_port: u16,
    network: Option<Namespace>,
    clock: Option<PathBuf>,
    args: Vec<OsString>,
    env: Vec<(String, OsString)>,
}

impl Pod {
    /// Describes a pod whose agent is `program`. Its files and its log lie in `dir`, which other pods may share.
    ///
    /// # Panics
    /// No port is free.
    pub fn new(name: &str, program: impl Into<PathBuf>, dir: &Path) -> Self {
        let port = free_port().unwrap_or_else(|error| panic!("pod {name}: {error}"));
        Self {
            name: name.to_owned(),
            revision: None,
            program: program.into(),
            dir: dir.to_owned(),
            config_dir: dir.join("config").join(name),
            state_dir: None,
            address: (Ipv4Addr::LOCALHOST, port).into(),
            app_port: 0,
            network: None,
            clock: None,
            args: Vec::new(),
            env: Vec::new(),
        }
    }

    /// Returns the folder from which the agent reads its [`Files`].
    #[must_use]
    pub fn config_dir(&self) -> &Path {
        &self.config_dir
    }

    /// Gives the agent another name. Its files stay where they are.
    pub fn named(mut self, name: &str) -> Self {
        name.clone_into(&mut self.name);
        self
    }

    /// Starts another version of the agent.
    pub fn program(mut self, program: &Path) -> Self {
        program.clone_into(&mut self.program);
        self
    }

    /// Reads the files from another folder.
    pub fn config(mut self, dir: &Path) -> Self {
        dir.clone_into(&mut self.config_dir);
        self
    }

    /// Makes it a pod of the revision with this hash.
    pub fn revision(mut self, hash: &str) -> Self {
        self.revision = Some(hash.to_owned());
        self
    }

    /// Sets the address of the agent's endpoints. The default is a free port on loopback.
    pub fn listen(mut self, address: SocketAddr) -> Self {
        self.address = address;
        self
    }

    /// Records the port of the pod's app, for [`Agent::app_port`].
    pub fn beside(mut self, app_port: u16) -> Self {
        self.app_port = app_port;
        self
    }

    /// Runs the agent in a network namespace.
    pub fn inside(mut self, network: Option<&Namespace>) -> Self {
        self.network = network.cloned();
        self
    }

    /// Sets the folder in which the agent tells the app that the pod drains.
    pub fn state_dir(mut self, dir: &Path) -> Self {
        self.state_dir = Some(dir.to_owned());
        self
    }

    /// Gives the agent a wall clock that [`Agent::shift_clock`] can change. It needs a state folder.
    pub fn movable_clock(mut self, library: &Path) -> Self {
        self.clock = Some(library.to_owned());
        self
    }

    /// Sets an environment variable of the agent.
    pub fn env(mut self, name: &str, value: impl Into<OsString>) -> Self {
        self.env.push((name.to_owned(), value.into()));
        self
    }

    fn flag(mut self, name: &str, value: impl Into<OsString>) -> Self {
        self.args.extend([name.into(), value.into()]);
        self
    }

    /// Sets the UID of the pod.
    pub fn uid(self, uid: &str) -> Self {
        self.flag("--pod-uid", uid)
    }

    /// Lets a duty of the leader run five rounds a second.
    pub fn hasten(self, duty: &str) -> Self {
        self.flag("--duty-interval", format!("{duty}=200"))
    }

    /// Lets an optional task exhaust the memory.
    pub fn faulty_task(self, task: &str) -> Self {
        self.flag("--faulty-task", task)
    }

    /// Sets the name of the pod's workload.
    pub fn workload(self, name: &str) -> Self {
        self.flag("--workload", name)
    }

    /// Sets whether the agent may lead.
    pub fn elect(self, elect: bool) -> Self {
        self.flag("--elect", elect.to_string())
    }

    /// Sets the file with the key that signs calls.
    pub fn signing_key(self, file: &Path) -> Self {
        self.flag("--signing-key-file", file)
    }

    /// Sets the folder of the passwords that the app also uses.
    pub fn secrets(self, dir: &Path) -> Self {
        self.flag("--secrets-dir", dir)
    }

    /// Sets the folder with the Redis settings of the app.
    pub fn boot_dir(self, dir: &Path) -> Self {
        self.flag("--boot-dir", dir)
    }

    /// Sets the folder with the addresses of receivers.
    pub fn notify_dir(self, dir: &Path) -> Self {
        self.flag("--notify-dir", dir)
    }

    /// Starts the agent.
    ///
    /// # Panics
    /// The program cannot be started.
    #[must_use]
    pub fn start(&self) -> Agent {
        self.try_start()
            .unwrap_or_else(|error| panic!("agent {}: {error}", self.name))
    }

    /// Starts the agent.
    ///
    /// # Errors
    /// The program cannot be started.
    pub fn try_start(&self) -> io::Result<Agent> {
        let mut command = match &self.network {
            Some(network) => network.command(&self.program),
            None => child_command(&self.program),
        };
        command
            .args(["run", "--listen", &self.address.to_string()])
            .arg("--config-dir")
            .arg(&self.config_dir)
            .args(&self.args)
            .envs(self.env.clone());
        match &self.revision {
            Some(hash) => command.args(["--pod-name", &self.name, "--pod-hash", hash]),
            None => command.args(["--name", &self.name]),
        };
        if let Some(state_dir) = &self.state_dir {
            fs::create_dir_all(state_dir)?;
            command.arg("--state-dir").arg(state_dir);
            if let Some(library) = &self.clock {
                clock::lend(&mut command, library, state_dir)?;
            }
        }
        let log = self.dir.join(format!("{}.log", self.name));
        Ok(Agent {
            process: Process::spawn(&self.name, command, &log)?,
            pod: self.clone(),
        })
    }
}
