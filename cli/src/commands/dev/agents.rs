//! Runs real agents, each with threads of its own, so that one can be killed.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use cabloy_agent::agent::{Agent, Options};
use cabloy_agent::masters::memory::MemoryMaster;
use cabloy_agent::pod::Identity;
use cabloy_engine::startup::RuntimeEnvironment;
use cabloy_model::reports::agent_status::AgentStatus;
use cabloy_operator::read_status;
use futures::future::join_all;
use tokio::runtime::{Builder, Runtime};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::agent_files::REVISION;
use super::log::leads;
use super::runner::Runner;

/// Delay until a killed agent starts again.
const RESTART_DELAY: Duration = Duration::from_secs(5);

/// Maximum time for which agents may finish their calls at the end.
const STOP_TIMEOUT: Duration = Duration::from_secs(3);

/// What all agents have in common.
#[derive(Debug)]
pub struct Shared {
    /// Folder of the configuration files.
    pub config_dir: PathBuf,
    /// File with the key that signs calls to the app.
    pub signing_key_file: Option<PathBuf>,
    /// Folder with the addresses of receivers. `None`: no message is sent.
    pub notify_dir: Option<PathBuf>,
    /// Whether each agent gets a runner of commands.
    pub runs_commands: bool,
    /// Master in memory. `None`: a Redis server elects the leader.
    pub memory_master: Option<MemoryMaster>,
}

/// Agents of one session, by name.
#[derive(Debug)]
pub struct Agents {
    shared: Shared,
    running: BTreeMap<String, Running>,
    /// Killed agents, with the time of their next start.
    killed: BTreeMap<String, Instant>,
    runners: BTreeMap<String, Runner>,
}

/// Threads of one agent. They end at once when this is dropped.
#[derive(Debug)]
struct Threads(Option<Runtime>);

impl Drop for Threads {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}

#[derive(Debug)]
struct Running {
    _threads: Threads,
    address: SocketAddr,
    stop: CancellationToken,
    ended: JoinHandle<()>,
    status: Option<AgentStatus>,
}

impl Agents {
    /// Starts `count` agents.
    ///
    /// # Errors
    /// An agent cannot start.
    pub async fn start(shared: Shared, count: usize) -> anyhow::Result<Self> {
        let mut agents = Self {
            shared,
            running: BTreeMap::new(),
            killed: BTreeMap::new(),
            runners: BTreeMap::new(),
        };
        for number in 1..=count {
            agents.add(format!("agent-{number}")).await?;
        }
        Ok(agents)
    }

    async fn add(&mut self, name: String) -> anyhow::Result<()> {
        if self.shared.runs_commands && !self.runners.contains_key(&name) {
            self.runners
                .insert(name.clone(), Runner::start(&self.shared.config_dir)?);
        }
        let runner = self.runners.get(&name);
        let options = Options {
            identity: Identity {
                pod: name.clone(),
                uid: uuid::Uuid::new_v4().to_string(),
                environment: RuntimeEnvironment::OutsideKubernetes(REVISION.to_owned()),
                node: String::new(),
                elect: true,
                workload: String::new(),
            },
            config_dir: self.shared.config_dir.clone(),
            signing_key_file: self.shared.signing_key_file.clone(),
            boot_dir: runner.map(|_| self.shared.config_dir.clone()),
            secrets_dir: self.shared.config_dir.join("secrets"),
            notify_dir: self.shared.notify_dir.clone(),
            state_dir: runner.map(|runner| runner.state_dir().to_owned()),
            duty_intervals: BTreeMap::new(),
            faulty_task: None,
            listen: (Ipv4Addr::LOCALHOST, 0).into(),
            memory_master: self.shared.memory_master.clone(),
        };
        let runtime = Builder::new_multi_thread()
            .worker_threads(1)
            .thread_name(&name)
            .enable_all()
            .build()?;
        let handle = runtime.handle().clone();
        let threads = Threads(Some(runtime));
        let bound = handle.spawn(Agent::bind(options)).await?;
        let agent = bound.with_context(|| format!("{name} cannot start"))?;
        let address = agent.status_address()?;
        let stop = CancellationToken::new();
        let run = agent.run(stop.clone());
        let ended = handle.spawn(async {
            if let Err(error) = run.await {
                tracing::error!(%error, "the agent has ended");
            }
        });
        let running = Running {
            _threads: threads,
            address,
            stop,
            ended,
            status: None,
        };
        self.running.insert(name, running);
        Ok(())
    }

    /// Starts killed agents again whose delay is over.
    ///
    /// # Errors
    /// An agent cannot start.
    pub async fn restart(&mut self) -> anyhow::Result<()> {
        let now = Instant::now();
        let due: Vec<_> = self.killed.extract_if(.., |_, at| *at <= now).collect();
        for (name, _) in due {
            self.add(name).await?;
        }
        Ok(())
    }

    /// Reads the status of all agents. An agent that does not answer keeps its last one.
    pub async fn poll(&mut self) -> BTreeMap<String, AgentStatus> {
        let poll = |agent: &Running| read_status(agent.address, None);
        let answers = join_all(self.running.values().map(poll)).await;
        for (agent, answer) in self.running.values_mut().zip(answers) {
            match answer {
                Ok(status) => agent.status = Some(status),
                Err(error) => tracing::debug!(error, "an agent does not answer"),
            }
        }
        self.running
            .iter()
            .filter_map(|(name, agent)| Some((name.clone(), agent.status.clone()?)))
            .collect()
    }

    /// Returns the address of the leader's endpoints.
    pub fn leader(&self) -> Option<SocketAddr> {
        let mut running = self.running.values();
        Some(
            running
                .find(|agent| agent.status.as_ref().is_some_and(leads))?
                .address,
        )
    }

    /// Kills the leader, as `kill -9` does: it releases nothing. Returns its name.
    pub fn kill_leader(&mut self) -> Option<String> {
        let is_leader = |agent: &Running| agent.status.as_ref().is_some_and(leads);
        let (name, _) = self.running.iter().find(|(_, agent)| is_leader(agent))?;
        let name = name.clone();
        drop(self.running.remove(&name));
        self.killed
            .insert(name.clone(), Instant::now() + RESTART_DELAY);
        Some(name)
    }

    /// Lets all agents finish their calls and release the lease.
    pub async fn stop(mut self) {
        for agent in self.running.values() {
            agent.stop.cancel();
        }
        let ended = self.running.values_mut().map(|agent| &mut agent.ended);
        _ = tokio::time::timeout(STOP_TIMEOUT, join_all(ended)).await;
        join_all(self.runners.into_values().map(Runner::stop)).await;
    }
}
