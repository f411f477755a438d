//! `cabloy-agent`: the sidecar of a `CabloyJS` app.
//!
//! This file turns flags and environment variables into the options of the library, and sets up the log and signals.

use std::net::{Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Context;
use cabloy_agent::agent::{Agent, Options};
use cabloy_agent::circuit_breaker::OptionalTask;
use cabloy_agent::native::queues::job_data;
use cabloy_agent::pod::Identity;
use cabloy_agent::pod::drain_socket;
use cabloy_agent::roles::probe_command::{self, Probe};
use cabloy_engine::startup::RuntimeEnvironment;
use cabloy_model::job_request::JobSelector;
use cabloy_model::names::{AGENT_PORT, CONFIG_DIR, NOTIFY_DIR, SECRETS_DIR, STATE_DIR};
use cabloy_model::redis_client::HostPort;
use clap::{Args, Parser, Subcommand};
use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

/// Elects one leader among the agents of a cluster. The leader runs schedules and startup tasks by calling its app
#[derive(Debug, Parser)]
#[command(version)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Runs the agent, until SIGTERM or SIGINT
    Run(Box<Run>),
    /// Releases the lease of this pod's agent and ends its candidacy. For a preStop hook
    Drain {
        /// State folder of the agent (its --state-dir)
        #[arg(long, env = "CABLOY_STATE_DIR", default_value = STATE_DIR)]
        state_dir: PathBuf,
    },
    /// Connects from this pod to the Redis servers of all roles, and prints which of them work
    Probe {
        /// Test only this server, as HOST:PORT. No role needs to use it
        server: Option<HostPort>,
        /// That server uses TLS
        #[arg(long, requires = "server")]
        tls: bool,
        /// Folder with redis/<role>/client.json
        #[arg(long, env = "CABLOY_CONFIG_DIR", default_value = CONFIG_DIR)]
        config_dir: PathBuf,
        /// Folder with the Redis settings with which the app has started
        #[arg(long, env = "CABLOY_BOOT_DIR", default_value = cabloy_model::names::BOOT_DIR)]
        boot_dir: PathBuf,
    },
    /// Prints the data of a job as JSON. `cabloy queues QUEUE ID` runs it
    Job {
        /// Name of the queue
        queue: String,
        /// Id of the job
        id: String,
        /// Tenant of the job. The default tenant is -
        #[arg(long)]
        tenant: Option<String>,
        /// Folder with agent.json
        #[arg(long, env = "CABLOY_CONFIG_DIR", default_value = CONFIG_DIR)]
        config_dir: PathBuf,
        /// Folder with the Redis settings with which the app has started
        #[arg(long, env = "CABLOY_BOOT_DIR", default_value = cabloy_model::names::BOOT_DIR)]
        boot_dir: PathBuf,
    },
}

#[derive(Debug, Args)]
struct Run {
    /// Folder of agent.json and redis/redlock/client.json
    #[arg(long, env = "CABLOY_CONFIG_DIR", default_value = CONFIG_DIR)]
    config_dir: PathBuf,
    /// File with the keys that sign calls to the app (Standard Webhooks). Without it, calls are not signed
    #[arg(long, env = "CABLOY_SIGNING_KEY_FILE")]
    signing_key_file: Option<PathBuf>,
    /// Folder of the passwords that the app and the agent share. The agent watches it for changes
    #[arg(long, env = "CABLOY_SECRETS_DIR", default_value = SECRETS_DIR)]
    secrets_dir: PathBuf,
    /// Folder with the Redis settings of the app. If it exists, jobs and broadcasts go to the servers in it
    #[arg(long, env = "CABLOY_BOOT_DIR", default_value = cabloy_model::names::BOOT_DIR)]
    boot_dir: PathBuf,
    /// Folder with the files RECEIVER.url and RECEIVER.secret of notifications
    #[arg(long, env = "CABLOY_NOTIFY_DIR", default_value = NOTIFY_DIR)]
    notify_dir: PathBuf,
    /// Folder for the file "draining", which tells the app that its pod drains, and for the socket of `cabloy-agent
    /// drain`. Without it, both are unavailable
    #[arg(long, env = "CABLOY_STATE_DIR")]
    state_dir: Option<PathBuf>,
    /// Address of /healthz, /readyz, /status and /metrics. `[::]` includes IPv4
    #[arg(
        long,
        env = "CABLOY_LISTEN",
        default_value_t = SocketAddr::from((Ipv6Addr::UNSPECIFIED, AGENT_PORT))
    )]
    listen: SocketAddr,
    /// Name of the pod. Omit it outside Kubernetes
    #[arg(long, env = "CABLOY_POD_NAME")]
    pod_name: Option<String>,
    /// UID of the pod
    #[arg(long, env = "CABLOY_POD_UID")]
    pod_uid: Option<String>,
    /// Name of the pod's Kubernetes node. Messages about a lost pod name it
    #[arg(long, env = "CABLOY_NODE_NAME", default_value = "")]
    node_name: String,
    /// Hash of the pod's revision: its label pod-template-hash or controller-revision-hash. A pod without one, such as
    /// the pod of a Job, never leads
    #[arg(long, env = "CABLOY_POD_HASH", default_value = "")]
    pod_hash: String,
    /// The same in a pod of Argo Rollouts: its label rollouts-pod-template-hash
    #[arg(long, env = "CABLOY_ROLLOUT_HASH", default_value = "")]
    rollout_hash: String,
    /// Whether this agent may lead
    #[arg(long, env = "CABLOY_ELECT", default_value_t = true, action = clap::ArgAction::Set)]
    elect: bool,
    /// Name of the pod's workload. Schedules with `workloads` choose pods by it
    #[arg(long, env = "CABLOY_WORKLOAD", default_value = "")]
    workload: String,
    /// Name of the agent outside Kubernetes. Default: host name and process ID
    #[arg(long, env = "CABLOY_AGENT_NAME", conflicts_with = "pod_name")]
    name: Option<String>,
    /// Interval of a duty of the leader as NAME=MILLISECONDS, for tests
    #[arg(long, hide = true, value_parser = duty_interval)]
    duty_interval: Vec<(String, Duration)>,
    /// Optional task that exhausts the memory, for tests
    #[arg(long, hide = true)]
    faulty_task: Option<OptionalTask>,
}

fn duty_interval(text: &str) -> anyhow::Result<(String, Duration)> {
    let (name, ms) = text.split_once('=').context("write NAME=MILLISECONDS")?;
    Ok((name.to_owned(), Duration::from_millis(ms.parse()?)))
}

impl Run {
    async fn run(self) -> anyhow::Result<()> {
        tracing_subscriber::fmt()
            .json()
            .flatten_event(true)
            .with_env_filter(cabloy_agent::log::filter())
            .with_writer(std::io::stderr)
            .init();
        let mut term = signal(SignalKind::terminate())?;
        let mut int = signal(SignalKind::interrupt())?;
        let agent = Agent::bind(self.options())
            .await
            .context("the agent cannot start")?;
        // A signal only starts the shutdown. The program ends when `agent.run` has finished it.
        let stop = CancellationToken::new();
        let signal = async {
            tokio::select! {
                _ = term.recv() => {}
                _ = int.recv() => {}
            }
            stop.cancel();
            std::future::pending::<()>().await;
        };
        tokio::select! {
            result = agent.run(stop.clone()) => Ok(result?),
            () = signal => Ok(()),
        }
    }

    fn options(self) -> Options {
        let Self {
            config_dir,
            signing_key_file,
            secrets_dir,
            boot_dir,
            notify_dir,
            state_dir,
            listen,
            pod_name,
            pod_uid,
            node_name,
            pod_hash,
            rollout_hash,
            elect,
            workload,
            name,
            duty_interval,
            faulty_task,
        } = self;
        let uid = pod_uid
            .filter(|uid| !uid.is_empty())
            .unwrap_or_else(|| uuid::Uuid::new_v4().to_string());
        let pod_hash = if rollout_hash.is_empty() {
            pod_hash
        } else {
            rollout_hash
        };
        let (pod, environment) = match pod_name.filter(|name| !name.is_empty()) {
            Some(pod) if pod_hash.is_empty() => (pod, RuntimeEnvironment::PodWithoutRevision),
            Some(pod) => (pod, RuntimeEnvironment::Pod(pod_hash)),
            None => {
                let host = rustix::system::uname()
                    .nodename()
                    .to_string_lossy()
                    .into_owned();
                (
                    name.unwrap_or_else(|| format!("{host}-{}", std::process::id())),
                    RuntimeEnvironment::OutsideKubernetes(pod_hash),
                )
            }
        };
        // The agent watches the folder of this file, so the path must include a folder.
        let signing_key_file =
            signing_key_file.map(|file| std::path::absolute(&file).unwrap_or(file));
        let identity = Identity {
            pod,
            uid,
            node: node_name,
            environment,
            elect,
            workload,
        };
        Options {
            identity,
            config_dir,
            signing_key_file,
            secrets_dir,
            boot_dir: Some(boot_dir),
            notify_dir: Some(notify_dir),
            state_dir,
            listen,
            memory_master: None,
            duty_intervals: duty_interval.into_iter().collect(),
            faulty_task,
        }
    }
}

/// Prints each server with its result. Fails if one of them does not work.
async fn probe(
    server: Option<HostPort>,
    tls: bool,
    config_dir: &Path,
    boot_dir: &Path,
) -> anyhow::Result<()> {
    let probes = match server {
        Some(server) => vec![probe_command::probe_server(server, tls).await],
        None => probe_command::probe_roles(config_dir, boot_dir)
            .await
            .map_err(|invalid| {
                let problems: Vec<_> = invalid
                    .problems
                    .into_iter()
                    .map(|problem| problem.message.to_string())
                    .collect();
                anyhow::anyhow!("{}: {}", config_dir.display(), problems.join("; "))
            })?,
    };
    for Probe {
        role,
        server,
        result,
    } in &probes
    {
        let role = role.as_deref().unwrap_or("-");
        let result = result.as_ref().map_or_else(String::as_str, |text| *text);
        println!("{role:<10} {server:<30} {result}");
    }
    let failed = probes.iter().filter(|probe| probe.result.is_err()).count();
    anyhow::ensure!(
        failed == 0,
        "{failed} of {} servers do not work",
        probes.len()
    );
    Ok(())
}

async fn print_job_data(
    job: &JobSelector,
    config_dir: &Path,
    boot_dir: &Path,
) -> anyhow::Result<()> {
    let data = job_data::read(config_dir, Some(boot_dir), job).await?;
    println!("{}", serde_json::to_string(&data)?);
    Ok(())
}

// One thread is enough for the agent, and uses less memory.
#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    let done = match Cli::parse().command {
        Command::Run(run) => run.run().await,
        Command::Drain { state_dir } => drain_socket::drain(&state_dir)
            .await
            .context("the agent was not drained"),
        Command::Probe {
            server,
            tls,
            config_dir,
            boot_dir,
        } => probe(server, tls, &config_dir, &boot_dir).await,
        Command::Job {
            queue,
            id,
            tenant,
            config_dir,
            boot_dir,
        } => {
            let job = JobSelector {
                queue,
                tenant,
                id: Some(id),
                pattern: None,
            };
            print_job_data(&job, &config_dir, &boot_dir).await
        }
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("Error: {error:#}");
            ExitCode::FAILURE
        }
    }
}
