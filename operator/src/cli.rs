//! Command line of the operator.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use anyhow::Context as _;
use cabloy_model::names::{DEFAULT_AGENT_IMAGE, DEFAULT_AGENT_RESOURCES};
use cabloy_plan::Settings;
use clap::{Args, Parser, Subcommand, ValueEnum};
use k8s_openapi::api::core::v1::ResourceRequirements;
use kube::Api;
use tokio::{
    signal::unix::{SignalKind, signal},
    task::JoinSet,
};
use tokio_util::sync::CancellationToken;
use tracing::Instrument as _;
use tracing_subscriber::EnvFilter;

use crate::{
    api_client::connect,
    controller::{self, OperatorContext},
    health_endpoints::{self, ServerState},
    helm_test::check,
    lease::LeaseLock,
    metrics::Metrics,
    permits::Permits,
};

/// Time for the open reconciliations at a shutdown. No other replica works until this one has released the Lease.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(10);

/// Runs `CabloyJS` apps on Kubernetes.
#[derive(Debug, Parser)]
#[command(version)]
pub struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Runs the operator.
    Run(Box<Run>),
    /// Checks that an installed operator works.
    Check(Check),
}

/// Options of `check`.
#[derive(Debug, Args)]
struct Check {
    /// Namespace that the operator watches. Can be repeated. Default: all namespaces.
    #[arg(long = "watch-namespace")]
    watch_namespaces: Vec<String>,
    /// Lease of the operator, as NAMESPACE/NAME.
    #[arg(long, value_parser = lease_name)]
    lease: LeaseName,
}

/// Options of `run`.
#[derive(Debug, Args)]
struct Run {
    #[command(flatten)]
    agent: AgentOptions,
    /// Address that serves /metrics, /healthz and /readyz.
    #[arg(long, env = "CABLOY_LISTEN", default_value = "[::]:8080")]
    listen: SocketAddr,
    /// Namespace to watch. Can be repeated. Default: all namespaces.
    #[arg(
        long = "watch-namespace",
        env = "CABLOY_WATCH_NAMESPACES",
        value_delimiter = ','
    )]
    watch_namespaces: Vec<String>,
    /// Lease that all replicas of the operator share, as NAMESPACE/NAME. Only its holder reconciles. Omit it for a
    /// single replica.
    #[arg(long, env = "CABLOY_LEASE", value_parser = lease_name)]
    lease: Option<LeaseName>,
    /// Maximum number of concurrent reconciliations, without those that wait for a slow request.
    #[arg(
        long,
        env = "CABLOY_CONCURRENCY",
        default_value_t = 8,
        value_parser = clap::value_parser!(u16).range(1..)
    )]
    concurrency: u16,
    /// Log level: error, warn, info, debug, trace, or directives such as "info,kube=debug".
    #[arg(long, env = "CABLOY_LOG", default_value = "info")]
    log: String,
    /// Log format.
    #[arg(long, env = "CABLOY_LOG_FORMAT", value_enum, default_value_t = LogFormat::Json)]
    log_format: LogFormat,
}

/// Options that decide what the agents' containers and files look like.
#[derive(Debug, Parser)]
pub(crate) struct AgentOptions {
    /// Repository of the agent's image.
    #[arg(
        long,
        env = "CABLOY_AGENT_IMAGE",
        default_value = DEFAULT_AGENT_IMAGE
    )]
    agent_image: String,
    /// Version of the agent that new workloads get.
    #[arg(long, env = "CABLOY_AGENT_VERSION", default_value = env!("CARGO_PKG_VERSION"))]
    agent_version: String,
    /// Pull policy of the agent's image: `Always`, `IfNotPresent` or `Never`.
    #[arg(
        long,
        env = "CABLOY_AGENT_PULL_POLICY",
        default_value = "IfNotPresent",
        value_parser = ["Always", "IfNotPresent", "Never"]
    )]
    agent_pull_policy: String,
    /// Default CPU and memory of the agent, as JSON. A resource can override them.
    #[arg(
        long,
        env = "CABLOY_AGENT_RESOURCES",
        default_value = DEFAULT_AGENT_RESOURCES,
        value_parser = |text: &str| serde_json::from_str::<ResourceRequirements>(text)
    )]
    agent_resources: ResourceRequirements,
    /// Address of the shared dashboard. Messages then link to their runs.
    #[arg(long, env = "CABLOY_DASHBOARD_URL", value_parser = dashboard_url)]
    dashboard_url: Option<String>,
}

fn dashboard_url(text: &str) -> Result<String, &'static str> {
    let has_scheme = text.starts_with("https://") || text.starts_with("http://");
    // Each notification contains this address, so it would publish a key in the query or a password before the `@`.
    if !has_scheme || text.contains(['?', '#', '@', ' ']) {
        return Err("write an address without a key, such as https://ops.example.com/cabloy");
    }
    Ok(text.trim_end_matches('/').to_owned())
}

impl From<AgentOptions> for Settings {
    fn from(options: AgentOptions) -> Self {
        Self {
            agent_image: options.agent_image,
            agent_version: options.agent_version,
            agent_pull_policy: options.agent_pull_policy,
            agent_resources: options.agent_resources,
            dashboard_url: options.dashboard_url,
        }
    }
}

#[derive(Clone, Debug)]
struct LeaseName {
    namespace: String,
    name: String,
}

fn lease_name(text: &str) -> Result<LeaseName, &'static str> {
    let (namespace, name) = text.split_once('/').ok_or("it must be NAMESPACE/NAME")?;
    Ok(LeaseName {
        namespace: namespace.to_owned(),
        name: name.to_owned(),
    })
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum LogFormat {
    /// One JSON object per line.
    Json,
    /// Text for people.
    Text,
}

impl Cli {
    /// Runs the command.
    ///
    /// # Errors
    /// The operator cannot start, or must stop.
    pub async fn run(self) -> anyhow::Result<()> {
        match self.command {
            Command::Run(options) => options.run().await,
            Command::Check(Check {
                watch_namespaces,
                lease,
            }) => {
                let client = connect().await?;
                let leases = Api::namespaced(client.clone(), &lease.namespace);
                let holder =
                    check(&client, &scopes(watch_namespaces), &leases, &lease.name).await?;
                println!("operator {holder} works");
                Ok(())
            }
        }
    }
}

impl Run {
    async fn run(self) -> anyhow::Result<()> {
        init_logging(&self.log, self.log_format)?;
        let client = connect().await?;
        let shutdown = CancellationToken::new();
        let mut tasks = JoinSet::new();
        let metrics = Arc::new(Metrics::default());
        let scopes = scopes(self.watch_namespaces);
        let health = ServerState::new(metrics.clone());
        let listener = health_endpoints::bind(self.listen)
            .await
            .with_context(|| format!("{} cannot be listened on", self.listen))?;
        tracing::info!(
            version = env!("CARGO_PKG_VERSION"),
            agent = format!("{}:{}", self.agent.agent_image, self.agent.agent_version),
            listen = %listener.local_addr()?,
            namespaces = ?scopes.iter().flatten().collect::<Vec<_>>(),
            "the operator starts"
        );
        let mut lease = self
            .lease
            .map(|LeaseName { namespace, name }| LeaseLock::new(client.clone(), &namespace, &name));
        if lease.is_none() {
            health.wait_for_scopes(scopes.len());
        }
        let server = health_endpoints::serve(listener, health.clone(), shutdown.clone());
        tasks.spawn(
            async { server.await.context("the server failed") }
                .instrument(tracing::info_span!("server")),
        );
        let mut terminate = signal(SignalKind::terminate())?;
        let stopped = async {
            tokio::select! {
                _ = terminate.recv() => Ok(()),
                interrupted = tokio::signal::ctrl_c() => interrupted.map_err(anyhow::Error::from),
            }
        };
        tokio::pin!(stopped);

        if let Some(lease) = &mut lease {
            tokio::select! {
                () = lease.acquire() => health.wait_for_scopes(scopes.len()),
                end = &mut stopped => return end,
                error = first_task_exit(&mut tasks) => return Err(error),
            }
        }
        let concurrency = usize::from(self.concurrency);
        let shared = Arc::new(OperatorContext {
            client,
            settings: self.agent.into(),
            metrics,
            health,
            // One namespace may use at most three quarters of the permits, so that the others still get some if its
            // requests hang.
            permits: Permits::new(concurrency, (concurrency * 3 / 4).max(1)),
        });
        for namespace in scopes {
            let span =
                tracing::info_span!("controller", scope = namespace.as_deref().unwrap_or("all"));
            let controller = controller::run(shared.clone(), namespace, shutdown.clone());
            tasks.spawn(
                async {
                    controller.await;
                    Ok(())
                }
                .instrument(span),
            );
        }
        let work = async {
            let ended = tokio::select! {
                end = &mut stopped => end,
                error = first_task_exit(&mut tasks) => Err(error),
            };
            tracing::info!("the operator ends: running reconciliations are finished");
            shutdown.cancel();
            finish(&mut tasks).await;
            ended
        };
        let Some(mut lease) = lease else {
            return work.await;
        };
        let ended = tokio::select! {
            ended = work => ended,
            // The Lease is lost, and another replica may start now. So the running reconciliations must not finish.
            () = lease.keep() => {
                anyhow::ensure!(!shutdown.is_cancelled(), "the Lease could not be renewed");
                return Err(lease.stand_by()).context("the operator cannot stand by");
            }
        };
        lease.release().await;
        ended
    }
}

/// Waits for the tasks during a shutdown, and aborts those that take too long.
async fn finish(tasks: &mut JoinSet<anyhow::Result<()>>) {
    let all = async {
        while let Some(exit) = tasks.join_next().await {
            if let Err(error) = exit.unwrap_or_else(|panic| Err(panic.into())) {
                tracing::warn!(error = format!("{error:#}"), "a task fails during shutdown");
            }
        }
    };
    if tokio::time::timeout(SHUTDOWN_TIMEOUT, all).await.is_err() {
        tracing::warn!("ends before all reconciliations are finished");
        tasks.shutdown().await;
    }
}

/// Returns the namespaces to watch. `None` stands for all.
fn scopes(namespaces: Vec<String>) -> Vec<Option<String>> {
    let mut scopes: Vec<_> = namespaces
        .into_iter()
        .filter(|name| !name.is_empty())
        .map(Some)
        .collect();
    scopes.sort();
    scopes.dedup();
    if scopes.is_empty() {
        scopes.push(None);
    }
    scopes
}

/// Waits until one of the tasks ends, and returns the reason.
///
/// No task may end before the operator does. Otherwise the operator would look healthy but do nothing.
async fn first_task_exit(tasks: &mut JoinSet<anyhow::Result<()>>) -> anyhow::Error {
    match tasks.join_next().await {
        Some(Ok(Err(error))) => error,
        Some(Err(error)) => anyhow::Error::from(error).context("a task panicked"),
        Some(Ok(Ok(()))) | None => anyhow::anyhow!("a task has ended"),
    }
}

fn init_logging(directives: &str, format: LogFormat) -> anyhow::Result<()> {
    let filter = EnvFilter::try_new(directives)
        .with_context(|| format!("CABLOY_LOG: {directives:?} is not understood"))?;
    let builder = tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(std::io::stderr);
    match format {
        LogFormat::Json => builder.json().flatten_event(true).init(),
        LogFormat::Text => builder.init(),
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_task_that_dies_ends_the_operator() {
        let mut tasks = JoinSet::new();
        tasks.spawn(std::future::pending());
        tasks.spawn(async { panic!("an index is out of bounds") });
        let error = first_task_exit(&mut tasks).await;
        assert!(
            format!("{error:#}").contains("an index is out of bounds"),
            "{error:#}"
        );
        tasks.spawn(async { Ok(()) });
        assert_eq!(
            first_task_exit(&mut tasks).await.to_string(),
            "a task has ended"
        );
    }
}
