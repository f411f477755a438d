//! `cabloy`: one command for laptops and clusters.

mod app;
mod cancel;
mod cluster;
mod dev;
mod doctor;
mod failure;
#[cfg(test)]
mod fixtures;
mod history;
mod in_words;
mod lookup;
mod manifest;
mod notify;
mod plan;
mod queues;
mod redis;
mod repair;
mod retry;
mod rewind;
mod run;
mod schedule;
mod spec_diff;
mod status;
mod suspend;
mod text;
mod user_request;
mod versions;
mod web;

use std::process::ExitCode;

use clap::{CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
use futures::{StreamExt as _, stream::FuturesUnordered};
use tokio::signal::unix::{SignalKind, signal};

use crate::failure::Failure;

/// Runs CabloyJS apps on a laptop, and shows and controls their schedules in a cluster
#[derive(Debug, Parser)]
#[command(name = "cabloy", version)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Runs the schedules and startup tasks of a file on this computer, without Kubernetes
    Dev(dev::DevArgs),
    /// Shows the schedules of a cluster in a browser of this computer
    Dashboard(web::DashboardArgs),
    /// Shows which schedule failed, why, and when the next one runs
    Status(status::StatusArgs),
    /// Lists the past runs of a schedule or a startup task
    History(history::HistoryArgs),
    /// Ends the open runs of a schedule
    Cancel(cancel::CancelArgs),
    /// Runs a schedule or a startup task now, and waits for the result
    Run(run::RunArgs),
    /// Stops schedules, for example during maintenance. Open runs continue
    Suspend(suspend::SuspendArgs),
    /// Starts suspended schedules again
    Resume(suspend::SuspendArgs),
    /// Lets schedules run again after the clock of Redis was ahead
    Rewind(rewind::RewindArgs),
    /// Shows the jobs that wait in the queues of the app
    Queues(queues::QueuesArgs),
    /// Gives failed jobs of a queue one more attempt
    Retry(retry::RetryArgs),
    /// Checks the notifications of an app
    Notify(notify::NotifyArgs),
    /// Shows the load of each Redis server, and which role to move
    Redis(redis::RedisArgs),
    /// Checks the cluster, the operator and the apps of a namespace
    Doctor(doctor::DoctorArgs),
    /// Shows what an edit of a file changes, and which pods restart
    Plan(Box<plan::PlanArgs>),
    /// Prints the script with which a shell completes commands and options
    Completion {
        /// Shell for the script. Load it with: source <(cabloy completion bash)
        shell: clap_complete::Shell,
    },
}

/// Returns the command as the user calls it. `kubectl-cabloy` is a link to this program.
fn command_name() -> &'static str {
    let path = std::env::args_os().next().unwrap_or_default();
    if std::path::Path::new(&path).ends_with("kubectl-cabloy") {
        "kubectl cabloy"
    } else {
        "cabloy"
    }
}

#[tokio::main]
async fn main() -> ExitCode {
    let arguments = Cli::command().bin_name(command_name()).get_matches();
    let cli = Cli::from_arg_matches(&arguments).unwrap_or_else(|error| error.exit());
    // `cabloy dev` ends its agents in order, and Ctrl-C is the usual end of the dashboard.
    let signals = match cli.command {
        Command::Dev(_) => &[][..],
        Command::Dashboard(_) => &[SignalKind::terminate()],
        _ => &[SignalKind::terminate(), SignalKind::interrupt()],
    };
    let result = tokio::select! {
        biased;
        code = exit_code_of_signal(signals) => return code,
        result = Box::pin(dispatch(cli)) => result,
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            if !matches!(failure, Failure::Shown) {
                eprintln!("Error: {}", text::harmless(&failure.to_string()));
            }
            failure.code()
        }
    }
}

/// Waits for one of the signals, and returns the exit code that a shell gives to it. The default action of a signal
/// runs no destructor, so it would leave `kubectl proxy` running with the user's login.
async fn exit_code_of_signal(kinds: &[SignalKind]) -> ExitCode {
    let mut waits = FuturesUnordered::new();
    for kind in kinds {
        if let Ok(mut listener) = signal(*kind) {
            waits.push(async move { listener.recv().await.map(|()| kind.as_raw_value()) });
        }
    }
    match waits.next().await.flatten() {
        Some(number) => u8::try_from(128 + number).map_or(ExitCode::FAILURE, ExitCode::from),
        None => std::future::pending().await,
    }
}

async fn dispatch(cli: Cli) -> Result<(), Failure> {
    rustls::crypto::ring::default_provider()
        .install_default()
        .map_err(|_| anyhow::anyhow!("another provider of cryptography was installed before"))?;
    match cli.command {
        Command::Dev(args) => dev::run(args).await,
        Command::Dashboard(args) => web::run(args).await,
        Command::Status(args) => status::run(args).await,
        Command::History(args) => history::run(args).await,
        Command::Cancel(args) => cancel::run(args).await,
        Command::Run(args) => run::run(args).await,
        Command::Suspend(args) => suspend::suspend(args).await,
        Command::Resume(args) => suspend::resume(args).await,
        Command::Rewind(args) => rewind::run(args).await,
        Command::Queues(args) => queues::run(args).await,
        Command::Retry(args) => retry::run(args).await,
        Command::Notify(args) => notify::run(args).await,
        Command::Redis(args) => redis::run(args).await,
        Command::Doctor(args) => doctor::run(args).await,
        Command::Plan(args) => plan::run(*args).await,
        Command::Completion { shell } => {
            let mut script = Vec::new();
            clap_complete::generate(shell, &mut Cli::command(), "cabloy", &mut script);
            let written = std::io::Write::write_all(&mut std::io::stdout(), &script);
            Ok(written.map_err(anyhow::Error::from)?)
        }
    }
}
