//! Command line of the soak test: `make soak MINUTES=…`.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use cabloy_testkit::soak::{Config, run};
use clap::Parser;

/// Runs a thousand schedules on real agents and Redis servers. Leaders are killed every few seconds, and masters
/// restart empty. Exits with 1 if a tick was lost or an attempt started twice.
#[derive(Debug, Parser)]
#[command(name = "cabloy-soak")]
struct Args {
    /// Path of the agent's program.
    #[arg(long, default_value = "target/optimized/cabloy-agent")]
    agent: PathBuf,
    /// Time with faults, in minutes.
    #[arg(long, default_value_t = 2.0)]
    minutes: f64,
    /// Number of pods.
    #[arg(long, default_value_t = 3)]
    pods: usize,
}

fn main() -> anyhow::Result<ExitCode> {
    let Args {
        agent,
        minutes,
        pods,
    } = Args::parse();
    let faults_for = Duration::from_secs_f64(minutes * 60.0);
    let report = run(&Config {
        agent,
        pods,
        faults_for,
        settle: Duration::from_mins(2),
    })?;
    print!("{report}");
    Ok(if report.is_clean() {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}
