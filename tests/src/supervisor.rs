//! The process that owns one cluster, from the start of etcd until everything is removed.
//!
//! Tests end it through its stdin. When the test process ends for any reason, stdin closes and the supervisor
//! stops the cluster. If the supervisor is killed, the kernel kills the processes that it started (see [`Process`]).
//! The next supervisor removes the files and control groups that remain.

mod cgroup;
mod control_plane;
mod exec;
mod kubeconfig;
mod network;
mod node;
mod state;

use std::fs;
use std::net::IpAddr;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread;
use std::time::Duration;

use anyhow::Context as _;
use http::Request;
use k8s_openapi::api::core::v1::ServiceAccount;
use kube::{Api, Client};
use rustix::process::Signal;
use serde::{Deserialize, Serialize};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::oneshot;

pub use node::check as check_node;
pub use state::{down, sweep_all};

use crate::client::client;
use crate::forward::Forward;
use crate::tools::{NodeTools, Tools};
use cabloy_testkit::cache::progress;
use cabloy_testkit::process::{self, Process};
use cabloy_testkit::wait::try_until;
use control_plane::{API_SERVER, Addresses, ControlPlane};
use exec::ExecContext;
use node::{Namespaces, Node};
use state::State;

/// Environment variable that marks the processes of a cluster, so that a sweep finds them.
pub const MARKER: &str = "CABLOY_TEST_CLUSTER";

/// Script for [`Cluster::shell`](crate::cluster::Cluster::shell) that kills the API server, and ends when a new one is
/// ready. It disturbs all other users of the cluster.
pub const RESTART_API_SERVER: &str = r#"rm -f "$HOME/restarted"; kill -USR1 $SUPERVISOR_PID
timeout 150 sh -c 'until [ -e "$HOME/restarted" ]; do sleep 0.1; done'"#;

/// Maximum number of attempts to start a cluster. Another program may take a port first.
const ATTEMPTS: u32 = 3;

/// Timeout for each step of a start. A loaded machine needs several times as long as an idle one.
const START_TIMEOUT: Duration = Duration::from_mins(2);

/// Parts of a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Shape {
    /// API server and controllers on the loopback interface: objects, admission and RBAC, but pods never run. Needs no
    /// root.
    ControlPlane,
    /// A control plane and one Kubernetes node that runs pods, in separate namespaces. Needs root.
    Node,
}

/// Description of a running cluster. The supervisor prints it when the cluster is ready.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Info {
    /// Unique name on this machine. It is in the environment of the cluster's processes and in the name of its control
    /// group.
    pub id: String,
    /// Parts of the cluster.
    pub shape: Shape,
    /// Administrator's kubeconfig, for programs on this machine.
    pub kubeconfig: PathBuf,
    /// Folder of the cluster. Logs are in its subfolder `logs`.
    pub dir: PathBuf,
    /// Network namespace of the node, for `nsenter --net=`.
    pub netns: Option<PathBuf>,
    /// IP address of the node in that namespace.
    pub node_address: Option<IpAddr>,
    /// Socket of the node's containerd, for `ctr --address`.
    pub containerd: Option<PathBuf>,
    /// Folder of kubectl and the other Kubernetes programs.
    pub bin: PathBuf,
    /// Process ID of the supervisor.
    pub pid: u32,
}

/// Starts a cluster, prints its [`Info`] on stdout, and owns it. The cluster runs until stdin closes (unless
/// `detached`), a signal arrives, or one of its programs ends.
///
/// # Errors
/// Fails if the cluster does not start, if one of its programs ends, or if something cannot be removed.
pub async fn up(shape: Shape, dir: &Path, detached: bool) -> anyhow::Result<()> {
    let stop = stop_requested(detached)?;
    let state = State::register(dir)?;
    let lived = tokio::select! {
        error = live(shape, &state) => error,
        () = stop => Ok(()),
    };
    // The cluster is already dropped, and its processes have ended. Only files and control groups remain.
    lived.and(state.remove())
}

/// Returns a future that resolves when the cluster must stop.
fn stop_requested(detached: bool) -> anyhow::Result<impl Future<Output = ()>> {
    let mut signals = [
        signal(SignalKind::interrupt())?,
        signal(SignalKind::terminate())?,
        signal(SignalKind::hangup())?,
    ];
    let (close, closed) = oneshot::channel();
    thread::spawn(move || {
        if detached {
            thread::park();
        }
        // The input has no meaning. A read error means the same as a closed stdin.
        let _ = std::io::copy(&mut std::io::stdin(), &mut std::io::sink());
        let _ = close.send(());
    });
    Ok(async move {
        let [interrupt, terminate, hangup] = &mut signals;
        tokio::select! {
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
            _ = hangup.recv() => {}
            _ = closed => {}
        }
    })
}

/// Starts the cluster and watches its programs. Returns only errors. Dropping the future stops the cluster.
async fn live(shape: Shape, state: &State) -> anyhow::Result<()> {
    // A build takes minutes. A separate thread does it, so that a stop request does not have to wait.
    let (tools, node_tools) = tokio::task::spawn_blocking(move || programs(shape)).await??;
    let mut cluster = start(state, &tools, node_tools.as_ref()).await?;
    let mut restarts = signal(SignalKind::user_defined1())?;
    let announcement = serde_json::to_string(&cluster.info)?;
    fs::write(state.dir().join("cluster.json"), &announcement)?;
    println!("{announcement}");
    loop {
        tokio::select! {
            error = ended(&mut cluster.processes) => return Err(error),
            _ = restarts.recv() => {}
        }
        cluster.restart_api_server().await?;
    }
}

/// Returns the programs of a cluster. Downloads or compiles them first if the cache does not have them.
///
/// # Errors
/// Fails if the download or the build fails.
pub fn programs(shape: Shape) -> anyhow::Result<(Tools, Option<NodeTools>)> {
    let mut tools = Tools::build()?;
    if shape == Shape::ControlPlane {
        return Ok((tools, None));
    }
    let node_tools = NodeTools::build()?;
    tools.etcd.clone_from(&node_tools.etcd);
    Ok((tools, Some(node_tools)))
}

/// A running cluster.
struct Cluster {
    /// First field, because fields are dropped in order: the end of the namespaces ends all processes in them.
    _namespaces: Option<Namespaces>,
    processes: Vec<Process>,
    _forward: Option<Forward>,
    api_server: Command,
    info: Info,
}

impl Cluster {
    /// Does the supervisor's part of [`RESTART_API_SERVER`].
    async fn restart_api_server(&mut self) -> anyhow::Result<()> {
        let is_server = |process: &mut Process| process.name() == API_SERVER;
        for mut former in self.processes.extract_if(.., is_server).collect::<Vec<_>>() {
            // On a node, the server is a child of nsenter, which ends after it.
            let pid = former.pid();
            let children = fs::read_to_string(format!("/proc/{pid}/task/{pid}/children"));
            let server = children.ok().and_then(|pids| pids.trim().parse().ok());
            process::signal(server.unwrap_or(pid), Signal::KILL);
            try_until("the end of the API server", START_TIMEOUT, async || {
                former.exited()
            })
            .await?;
        }
        // A command can be started only once.
        let mut command = Command::new(self.api_server.get_program());
        let variables = self.api_server.get_envs();
        command
            .args(self.api_server.get_args())
            .envs(variables.filter_map(|(name, value)| Some((name, value?))))
            .stdin(Stdio::null())
            .process_group(0);
        let dir = &self.info.dir;
        self.processes.push(spawn(dir, API_SERVER, command)?);
        let client = client(&self.info.kubeconfig).await?;
        unless_ended(&mut self.processes, server_ready(&client)).await?;
        Ok(fs::write(dir.join("restarted"), "")?)
    }
}

async fn start(
    state: &State,
    tools: &Tools,
    node_tools: Option<&NodeTools>,
) -> anyhow::Result<Cluster> {
    let mut attempt = 1;
    loop {
        match start_once(state, tools, node_tools).await {
            Err(error)
                if attempt < ATTEMPTS
                    && format!("{error:#}").contains("address already in use") =>
            {
                progress("a port was taken meanwhile; trying others");
                fs::remove_dir_all(state.dir().join("etcd"))?;
                attempt += 1;
            }
            outcome => return outcome,
        }
    }
}

async fn start_once(
    state: &State,
    tools: &Tools,
    node_tools: Option<&NodeTools>,
) -> anyhow::Result<Cluster> {
    let dir = state.dir();
    fs::create_dir_all(dir.join("logs"))?;
    let (shape, namespaces) = match node_tools {
        None => (Shape::ControlPlane, None),
        Some(node_tools) => (Shape::Node, Some(Namespaces::create(state, node_tools)?)),
    };
    let (place, addresses) = match &namespaces {
        None => (ExecContext::host(state.id()), Addresses::free()?),
        Some(namespaces) => (
            namespaces.place(),
            Addresses::usual(network::network().node),
        ),
    };
    let control = ControlPlane::new(dir, &place, tools, addresses)?;
    let node = node_tools
        .map(|node_tools| Node::new(state, &place, node_tools, &control))
        .transpose()?;

    let mut processes = Vec::from(control.start_server()?);
    if let Some(node) = &node {
        processes.push(node.start_containerd()?);
    }
    let forward = place
        .netns()
        .map(|netns| Forward::open(&std::env::current_exe()?, &netns, addresses.apiserver, dir))
        .transpose()?;
    let kubeconfig = dir.join("kubeconfig");
    let outside = forward.as_ref().map_or(addresses.apiserver, Forward::addr);
    control.write_admin(&kubeconfig, outside)?;
    let client = client(&kubeconfig).await?;
    unless_ended(&mut processes, server_ready(&client)).await?;

    processes.extend(control.start_controllers()?);
    if let Some(node) = &node {
        processes.extend(node.start_agents()?);
    }
    unless_ended(&mut processes, async {
        controllers_ready(&client).await?;
        match &node {
            Some(node) => node.ready(&client).await,
            None => Ok(()),
        }
    })
    .await?;

    let bin = match node_tools {
        Some(node_tools) => node_tools.link_with(tools, dir.join("bin"))?,
        None => tools.bin.clone(),
    };
    Ok(Cluster {
        info: Info {
            id: state.id().to_owned(),
            shape,
            kubeconfig,
            dir: dir.to_owned(),
            netns: place.netns(),
            node_address: node.as_ref().map(|_| network::network().node),
            containerd: node.as_ref().map(|_| node::containerd_socket(dir)),
            bin,
            pid: std::process::id(),
        },
        api_server: control.api_server(),
        _namespaces: namespaces,
        processes,
        _forward: forward,
    })
}

async fn server_ready(client: &Client) -> anyhow::Result<()> {
    try_until("the API server to be ready", START_TIMEOUT, async || {
        client
            .request_text(Request::get("/readyz").body(Vec::new())?)
            .await?;
        anyhow::Ok(())
    })
    .await
    .map_err(Into::into)
}

/// Waits for the default service account. It is the last object that a new pod needs from the controllers.
async fn controllers_ready(client: &Client) -> anyhow::Result<()> {
    let accounts = Api::<ServiceAccount>::namespaced(client.clone(), "default");
    try_until("the default service account", START_TIMEOUT, async || {
        accounts.get("default").await
    })
    .await?;
    Ok(())
}

/// Starts a program. Its output goes to the log `<name>.log`.
fn spawn(dir: &Path, name: &str, command: Command) -> anyhow::Result<Process> {
    let log = dir.join("logs").join(format!("{name}.log"));
    Process::spawn(name, command, &log).with_context(|| name.to_owned())
}

/// Waits for `work`, but fails as soon as one of the programs ends.
async fn unless_ended(
    processes: &mut [Process],
    work: impl Future<Output = anyhow::Result<()>>,
) -> anyhow::Result<()> {
    let done = tokio::select! {
        done = work => done,
        error = ended(processes) => return Err(error),
    };
    done.with_context(|| {
        processes
            .iter()
            .map(|process| format!("{}:\n{}", process.name(), process.log_tail(15)))
            .collect::<Vec<_>>()
            .join("\n")
    })
}

/// Waits until one of the programs ends. Returns an error with its log.
async fn ended(processes: &mut [Process]) -> anyhow::Error {
    loop {
        for process in &mut *processes {
            if let Some(status) = process.exited() {
                return anyhow::anyhow!(
                    "{} ended with {status}:\n{}",
                    process.name(),
                    process.log_tail(30)
                );
            }
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}
