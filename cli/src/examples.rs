//! Examples at the end of each help page.

use std::fmt::Write as _;

use clap::Command;

/// Arguments of each example, and what it does.
const EXAMPLES: &[(&str, &str)] = &[
    (
        "dev shop.yaml --port 7001",
        "Run the schedules of a file against the app on port 7001",
    ),
    (
        "dashboard --namespace shop",
        "Print the address of the page for the apps in namespace shop",
    ),
    (
        "status --namespace shop",
        "Show what is wrong with the app, the cause first",
    ),
    (
        "status --all-namespaces --short",
        "List all apps, one in each row",
    ),
    (
        "status --wait --timeout 15m",
        "Wait in a pipeline until the deploy has succeeded or failed",
    ),
    ("status nightly-report --watch", "Watch one schedule"),
    (
        "history --since 12h --failed",
        "List what failed last night, in any schedule",
    ),
    ("history nightly-report", "List all runs of one schedule"),
    (
        "logs nightly-report --failed",
        "Print the log of the last failed run",
    ),
    (
        "logs startup/migrate --follow",
        "Follow a migration until it ends",
    ),
    ("cancel nightly-report", "End the run that hangs"),
    (
        "cancel shop-report.render 41",
        "Let a job fail that keeps ending its process",
    ),
    ("run nightly-report", "Run a schedule now"),
    (
        "run nightly-report --failed",
        "Repeat the ticks that failed or were missed",
    ),
    (
        "dismiss nightly-report",
        "Forget the failed ticks after you have done their work by hand",
    ),
    (
        "suspend nightly-report --reason TICKET-42",
        "Stop one schedule, and say why",
    ),
    ("suspend --all", "Stop all schedules"),
    ("resume --all", "Start all suspended schedules again"),
    (
        "rewind --namespace shop",
        "Set the schedules back, after the clock was corrected",
    ),
    ("queues --namespace shop", "Count the jobs in each queue"),
    (
        "queues shop-report.render 41",
        "Show the state, stack and data of a job",
    ),
    (
        "retry shop-report.render --all",
        "Retry all failed jobs of a queue",
    ),
    (
        "retry shop-report.render --all --match ETIMEDOUT",
        "Retry only those with this error",
    ),
    ("remove shop-report.render 41", "Delete a failed job"),
    ("notify test", "Send a test message to each receiver"),
    ("redis --namespace shop", "Show the load of each server"),
    (
        "doctor --all-namespaces",
        "Check the installation and all apps",
    ),
    ("plan shop.yaml", "Compare a file with the cluster"),
    ("plan shop.yaml --offline", "Check it without a cluster"),
    (
        "version --client",
        "Print the version without asking the cluster",
    ),
    ("completion bash", "Print the script for bash"),
];

/// Adds the examples to the help of each command.
pub fn add(command: Command) -> Command {
    let start = "Examples:\n  # Start here\n  cabloy --namespace shop status";
    command.after_help(start).mut_subcommands(|command| {
        let mut help = "Examples:".to_owned();
        for (arguments, purpose) in EXAMPLES {
            if arguments.split(' ').next() == Some(command.get_name()) {
                _ = write!(help, "\n  # {purpose}\n  cabloy {arguments}");
            }
        }
        command.after_help(help)
    })
}
