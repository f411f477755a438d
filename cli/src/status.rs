//! `cabloy status`: shows which schedule failed, why, and when the next one runs.

use clap::Args;

use crate::{
    cluster::ClusterArgs,
    failure::Failure,
    text::{self, Output},
};

/// Maximum number of agents that are asked.
const MAX_AGENTS: usize = 20;

/// Options of `cabloy status`.
#[derive(Debug, Args)]
pub struct StatusArgs {
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Output format. Later versions only add fields
    #[arg(short, long)]
    output: Option<Output>,
}

/// Runs the command.
pub async fn run(args: StatusArgs) -> Result<(), Failure> {
    let cluster = args.cluster.connect().await?;
    if let Some(Output::Json) = args.output {
        let app = cluster.read(&cluster.resource().await?, MAX_AGENTS).await?;
        return text::print_json(&app);
    }
    let resources = cluster.resources().await?;
    if resources.is_empty() {
        return Err(cluster.no_app());
    }
    let has_several = resources.len() > 1;
    for (index, resource) in resources.iter().enumerate() {
        let app = cluster.read(resource, MAX_AGENTS).await?;
        let mut place = args.cluster.clone();
        if has_several {
            place.app = Some(app.name.clone());
        }
        let gap = if index == 0 { "" } else { "\n\n" };
        let status = text::status(&app, &text::local_zone(), &|name| place.command(name));
        text::print(&format!("{gap}{status}"));
    }
    Ok(())
}
