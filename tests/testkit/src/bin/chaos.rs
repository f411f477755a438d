//! Command line of the chaos test: `make chaos MINUTES=…`.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use cabloy_testkit::chaos::fault::{Faults, Kind, Lane};
use cabloy_testkit::chaos::{self, Config};
use cabloy_testkit::redis::Version;
use clap::Parser;

/// Runs real agents on real Redis servers, while pods, servers, links and clocks fail. Exits with 1 if data was lost or
/// a rule was violated.
#[derive(Debug, Parser)]
#[command(name = "cabloy-chaos")]
struct Args {
    /// Path of the agent's program.
    #[arg(long, default_value = "target/debug/cabloy-agent")]
    agent: PathBuf,
    /// Versions of Redis. They share the time. Default: all that are available.
    #[arg(long, value_delimiter = ',')]
    redis: Vec<Version>,
    /// Total time with faults, in minutes.
    #[arg(long, default_value_t = 2.0)]
    minutes: f64,
    /// Seed that repeats the same faults. Random by default.
    #[arg(long)]
    seed: Option<u64>,
    /// Kinds of faults. Default: all that leave the data of a majority intact.
    #[arg(long, value_delimiter = ',')]
    faults: Vec<Kind>,
    /// Duration of a lease in milliseconds. The shortest one finds the most errors.
    #[arg(long, default_value_t = 500)]
    ttl: u64,
    /// Number of Redis servers.
    #[arg(long, default_value_t = 3)]
    servers: usize,
    /// Number of pods.
    #[arg(long, default_value_t = 3)]
    pods: usize,
    /// Disable the check of fencing tokens. Then elements get lost.
    #[arg(long)]
    unguarded: bool,
    /// Print the first faults of each lane, up to this number, and exit.
    #[arg(long)]
    list: Option<usize>,
}

fn main() -> anyhow::Result<ExitCode> {
    let args = Args::parse();
    let since_1970 = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default();
    let seed = args.seed.unwrap_or(since_1970.as_secs());
    let kinds = if args.faults.is_empty() {
        Kind::usual()
    } else {
        args.faults
    };
    if let Some(count) = args.list {
        for lane in Lane::ALL {
            Faults::new(seed, lane, &kinds)
                .take(count)
                .for_each(|fault| println!("{lane:?}: {fault}"));
        }
        return Ok(ExitCode::SUCCESS);
    }

    let wanted = if args.redis.is_empty() {
        Version::ALL.to_vec()
    } else {
        args.redis
    };
    let mut configs = Vec::new();
    for version in wanted {
        match Config::new(&args.agent, version) {
            Ok(config) => configs.push(config),
            Err(unavailable) => eprintln!("NOT RUN: {unavailable}"),
        }
    }
    let count = u32::try_from(configs.len())?;
    anyhow::ensure!(count > 0, "there is no Redis to run on");
    let share = Duration::from_secs_f64(args.minutes * 60.0) / count;
    let mut clean = true;
    for config in configs {
        let config = Config {
            servers: args.servers,
            pods: args.pods,
            ttl: Duration::from_millis(args.ttl),
            seed,
            faults_for: share,
            kinds: kinds.clone(),
            guarded: !args.unguarded,
            ..config
        };
        let report = chaos::run(&config)?;
        println!("{report}");
        clean &= report.is_clean();
    }
    Ok(if clean {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}
