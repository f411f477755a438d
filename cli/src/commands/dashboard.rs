//! `cabloy dashboard`: shows the schedules of a cluster in a browser. [`crate::dashboard`] has the pages.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;

use clap::Args;

use crate::cluster::ClusterArgs;
use crate::dashboard::Dashboard;
use crate::dashboard::access::team::{PublicUrl, TeamAccess};
use crate::dashboard::source::{Namespaces, Source};
use crate::exit_code::Failure;

/// Options of `cabloy dashboard`.
#[derive(Debug, Args)]
pub struct DashboardArgs {
    /// Port of the page on 127.0.0.1. Default: the first free one, beginning with 7099
    #[arg(long)]
    port: Option<u16>,
    /// Show the apps of all namespaces
    #[arg(short = 'A', long)]
    all_namespaces: bool,
    #[command(flatten)]
    cluster: ClusterArgs,
    /// File with the key of a team. The dashboard then changes nothing, and must run in the cluster. The chart does that
    #[arg(long, value_name = "FILE", help_heading = TEAM)]
    key_file: Option<PathBuf>,
    /// Address on which it listens
    #[arg(long, value_name = "IP:PORT", help_heading = TEAM)]
    #[arg(requires = "key_file", conflicts_with = "port")]
    listen: Option<SocketAddr>,
    /// Address under which people open it, such as `https://ops.example.com/cabloy`
    #[arg(long, requires = "key_file", help_heading = TEAM)]
    url: Option<PublicUrl>,
    /// Namespace whose apps it shows. Repeat it for several. Default: all
    #[arg(long, requires = "key_file", conflicts_with = "all_namespaces", help_heading = TEAM)]
    watch_namespace: Vec<String>,
    /// Show the app's log on the page of a run
    #[arg(long, requires = "key_file", help_heading = TEAM)]
    logs: bool,
}

const TEAM: &str = "For a team";

/// Runs `cabloy dashboard` until it is interrupted.
pub async fn run(args: DashboardArgs) -> Result<(), Failure> {
    let team = args
        .key_file
        .map(|file| TeamAccess::new(file, args.url.unwrap_or_default()))
        .transpose()?;
    let source = if team.is_some() {
        let mut names = args.watch_namespace;
        names.extend(args.cluster.namespace.clone());
        let namespaces = if names.is_empty() {
            Namespaces::All
        } else {
            Namespaces::These(names)
        };
        Source::for_team(args.cluster, namespaces, args.logs).await?
    } else if args.all_namespaces {
        Source::for_user(args.cluster, Namespaces::All).await?
    } else {
        Source::for_user(args.cluster, Namespaces::Own).await?
    };
    let address = args
        .listen
        .or(args.port.map(|port| (Ipv4Addr::LOCALHOST, port).into()));
    let dashboard = Dashboard::bind(source, address, team).await?;
    anstream::println!(
        "{}\nCtrl-C ends it.",
        dashboard.address().map_err(anyhow::Error::from)?
    );
    let ended = tokio::select! {
        () = dashboard.serve() => Ok(()),
        interrupted = tokio::signal::ctrl_c() => interrupted,
    };
    ended.map_err(|error| anyhow::Error::from(error).into())
}
