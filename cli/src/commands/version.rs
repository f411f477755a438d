//! `cabloy version`: prints the versions of the command, the operator and the agents.

use clap::Args;
use serde_json::json;

use crate::cluster::ClusterArgs;
use crate::exit_code::Failure;
use crate::model::versions;
use crate::terminal::{self, Output};

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Options of `cabloy version`.
#[derive(Debug, Args)]
pub struct VersionArgs {
    /// Print only the version of this command, without asking the cluster
    #[arg(long)]
    client: bool,
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Output format. Later versions only add fields
    #[arg(short, long)]
    output: Option<Output>,
}

/// As with kubectl, the command's own version is printed also if the cluster does not answer.
pub async fn run(args: VersionArgs) -> Result<(), Failure> {
    let mut found = Found::default();
    let read = if args.client {
        Ok(())
    } else {
        found.read(&args.cluster).await
    };
    match args.output {
        Some(output) => output.print(&json!({
            "command": VERSION, "operators": found.operators, "agents": found.agents,
        }))?,
        None => terminal::print(&format!("command {VERSION}\n{}", found.lines.concat())),
    }
    read
}

/// Versions in the cluster.
#[derive(Default)]
struct Found {
    lines: Vec<String>,
    operators: Vec<Option<String>>,
    /// Version of the agent in each pod.
    agents: std::collections::BTreeMap<String, Option<String>>,
}

impl Found {
    async fn read(&mut self, args: &ClusterArgs) -> Result<(), Failure> {
        let cluster = args.connect().await?;
        match cluster.operators().await {
            Ok(operators) if operators.is_empty() => self.lines.push("no operator\n".to_owned()),
            Ok(operators) => {
                for operator in &operators {
                    self.lines
                        .push(versions::describe_operator(operator) + "\n");
                    self.operators
                        .push(versions::chart_version(operator).map(str::to_owned));
                }
            }
            // Many users may read only their own namespace.
            Err(failure) => self.lines.push(format!("operator unknown: {failure}\n")),
        }
        for app in cluster.inspect_all(&cluster.resources().await?).await? {
            if !app.pods.is_empty() {
                self.lines.push(versions::describe_agents(&app) + "\n");
            }
            self.agents.extend(
                app.pods
                    .into_iter()
                    .map(|pod| (pod.name, pod.agent_version)),
            );
        }
        Ok(())
    }
}
