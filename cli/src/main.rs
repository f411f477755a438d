//! `cabloy`: one command for laptops and clusters.

mod cluster;
mod command_groups;
mod commands;
mod dashboard;
mod examples;
mod exit_code;
#[cfg(test)]
mod fixtures;
mod format;
mod invocation;
mod leader_wait;
mod lookup;
mod manifest;
mod model;
mod next_command;
mod signals;
mod spec_diff;
mod status_entries;
mod suspension;
mod terminal;
mod user_request;

use std::process::ExitCode;

use clap::error::{ContextKind, ContextValue};
use clap::{Args as _, CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
use commands::job_request::Verb;
use tokio::signal::unix::SignalKind;

use crate::cluster::ClusterArgs;
use crate::exit_code::Failure;
use crate::invocation::command_name;
use crate::signals::exit_code_of_signal;

/// Shows and controls the schedules, startup tasks and Redis servers of apps in a cluster
#[derive(Debug, Parser)]
#[command(name = "cabloy", version)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Runs the schedules and startup tasks of a file on this computer, without Kubernetes
    Dev(commands::dev::DevArgs),
    /// Shows the schedules of a cluster in a browser of this computer
    Dashboard(commands::dashboard::DashboardArgs),
    /// Shows which schedule failed, why, and when the next one runs
    Status(commands::status::StatusArgs),
    /// Lists the past runs of one schedule or startup task, or of all
    History(commands::history::HistoryArgs),
    /// Prints the app's log for the time of a run
    Logs(commands::logs::LogsArgs),
    /// Ends the open runs of a schedule, or a job that keeps stalling
    Cancel(commands::cancel::CancelArgs),
    /// Runs a schedule or a startup task now, and waits for the result
    Run(commands::run::RunArgs),
    /// Removes the failed and missed ticks of a schedule from its list, without running them
    Dismiss(commands::dismiss::DismissArgs),
    /// Stops schedules, for example during maintenance. Open runs continue
    Suspend(commands::suspend::SuspendWithReasonArgs),
    /// Starts suspended schedules again
    Resume(suspension::SuspendArgs),
    /// Lets schedules run again after the clock of Redis was ahead
    Rewind(commands::rewind::RewindArgs),
    /// Shows the queues of the app, and their jobs in each state
    Queues(commands::queues::QueuesArgs),
    /// Gives failed jobs of a queue one more attempt
    Retry(commands::job_request::JobRequestArgs),
    /// Deletes failed jobs of a queue, with their data
    Remove(commands::job_request::JobRequestArgs),
    /// Checks the notifications of an app
    Notify(commands::notify::NotifyArgs),
    /// Shows the load of each Redis server, and which role to move
    Redis(commands::redis::RedisArgs),
    /// Checks the cluster, the operator and the apps of a namespace
    Doctor(commands::doctor::DoctorArgs),
    /// Shows what an edit of a file changes, and which pods restart
    Plan(Box<commands::plan::PlanArgs>),
    /// Prints the versions of this command, the operator and the agents
    Version(commands::version::VersionArgs),
    /// Prints the script with which a shell completes commands, options and names
    Completion {
        /// Shell for the script. Load it with: source <(cabloy completion bash)
        shell: clap_complete::Shell,
    },
}

/// Returns all commands with their options. As with kubectl, those that select the app may also come first.
fn command_line() -> clap::Command {
    let options = ClusterArgs::augment_args(clap::Command::new("cabloy"));
    let options = options.get_arguments().cloned();
    let command = Cli::command().args(options.map(|option| option.global(true).hide(true)));
    command_groups::add(examples::add(command))
}

/// Suggests `suspend` for the words with which other tools stop a schedule.
fn with_suggestion(mut error: clap::Error) -> clap::Error {
    if let Some(ContextValue::String(word)) = error.get(ContextKind::InvalidSubcommand)
        && ["pause", "stop", "disable"].contains(&word.as_str())
    {
        let suspend = ContextValue::String("suspend".to_owned());
        error.insert(ContextKind::SuggestedSubcommand, suspend);
    }
    error
}

#[tokio::main]
async fn main() -> ExitCode {
    commands::completion::answer_shell(command_line);
    let arguments = command_line()
        .bin_name(command_name())
        .try_get_matches()
        .unwrap_or_else(|error| with_suggestion(error).exit());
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
                eprintln!("Error: {}", terminal::sanitize(&failure.to_string()));
            }
            failure.code()
        }
    }
}

async fn dispatch(cli: Cli) -> Result<(), Failure> {
    match cli.command {
        Command::Dev(args) => commands::dev::run(args).await,
        Command::Dashboard(args) => commands::dashboard::run(args).await,
        Command::Status(args) => commands::status::run(args).await,
        Command::History(args) => commands::history::run(args).await,
        Command::Logs(args) => commands::logs::run(args).await,
        Command::Version(args) => commands::version::run(args).await,
        Command::Cancel(args) => commands::cancel::run(args).await,
        Command::Run(args) => commands::run::run(args).await,
        Command::Dismiss(args) => commands::dismiss::run(args).await,
        Command::Suspend(args) => commands::suspend::run(args).await,
        Command::Resume(args) => commands::resume::run(args).await,
        Command::Rewind(args) => commands::rewind::run(args).await,
        Command::Queues(args) => commands::queues::run(args).await,
        Command::Retry(args) => commands::job_request::run(Verb::Retry, args).await,
        Command::Remove(args) => commands::job_request::run(Verb::Remove, args).await,
        Command::Notify(args) => commands::notify::run(args).await,
        Command::Redis(args) => commands::redis::run(args).await,
        Command::Doctor(args) => commands::doctor::run(args).await,
        Command::Plan(args) => commands::plan::run(*args).await,
        Command::Completion { shell } => commands::completion::run(shell),
    }
}

#[cfg(test)]
mod tests {
    mod pasted_commands;

    use super::*;

    #[test]
    fn each_command_has_examples_that_it_accepts() {
        for command in command_line().get_subcommands() {
            let help = command.get_after_help().unwrap().to_string();
            let start = format!("  cabloy {}", command.get_name());
            let examples: Vec<_> = help
                .lines()
                .filter(|line| line.starts_with(&start))
                .collect();
            assert!(!examples.is_empty(), "{start}");
            for example in examples {
                let words = example.split_whitespace();
                let parsed = command_line().try_get_matches_from(words);
                assert!(parsed.is_ok(), "{example}: {parsed:?}");
            }
        }
    }

    #[test]
    fn the_options_that_select_the_app_mean_the_same_before_and_after_the_command() {
        let parsed = |line: &str| {
            let matches = command_line()
                .try_get_matches_from(line.split(' '))
                .unwrap();
            format!("{:?}", Cli::from_arg_matches(&matches).unwrap())
        };
        let options = "-n mall --context prod --app shop --as mei";
        for command in ["status", "run report", "notify test", "plan shop.yaml"] {
            let after = parsed(&format!("cabloy {command} {options}"));
            assert_eq!(parsed(&format!("cabloy {options} {command}")), after);
            assert!(after.contains("mall"), "{after}");
        }
    }

    #[test]
    fn pause_suggests_suspend() {
        let error = command_line()
            .try_get_matches_from(["cabloy", "pause"])
            .unwrap_err();
        assert!(with_suggestion(error).to_string().contains("'suspend'"));
    }

    #[test]
    fn the_habits_of_kubectl_are_accepted() {
        for (line, is_valid) in [
            ("cabloy plan -f shop.yaml", true),
            ("cabloy plan --filename -", true),
            ("cabloy plan", false),
            ("cabloy plan a.yaml -f b.yaml", false),
            ("cabloy run report --timeout 1m30s", true),
            ("cabloy run report --timeout 0", true),
            ("cabloy run report --timeout soon", false),
            ("cabloy status --wait --timeout 10m", true),
            ("cabloy status --timeout 10m", false),
            ("cabloy status --wait --watch", false),
            ("cabloy logs report -f --tail 20", true),
            ("cabloy logs report --tail -1", true),
            ("cabloy logs report --tail -2", false),
        ] {
            let parsed = command_line().try_get_matches_from(line.split(' '));
            assert_eq!(parsed.is_ok(), is_valid, "{line}");
        }
    }
}
