//! Runs everyday operations for a given time: `make operations MINUTES=…`.

use std::process::ExitCode;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use cabloy_testkit::skip::not_run;
use cabloy_tests::cluster::Cluster;
use cabloy_tests::operations::{self, Config, Kind};
use clap::{Parser, ValueEnum as _};

/// Random everyday operations on a real Kubernetes node. The exit code is 1 if a check still fails after the timeout.
#[derive(Debug, Parser)]
#[command(name = "cabloy-operations")]
struct Args {
    /// Time during which operations are started, in minutes.
    #[arg(long, default_value_t = 2.0)]
    minutes: f64,
    /// Runs each kind once, in a fixed order, instead of drawing operations for some minutes.
    #[arg(long, conflicts_with = "minutes")]
    each: bool,
    /// Seed of the sequence. The same seed repeats it. Default: random, or 0 with `--each`.
    #[arg(long)]
    seed: Option<u64>,
    /// Kinds of operations. Default: all.
    #[arg(long, value_delimiter = ',')]
    only: Vec<Kind>,
    /// Timeout for all checks to pass after an operation, in seconds.
    #[arg(long, default_value_t = 60)]
    settle: u64,
}

#[tokio::main]
async fn main() -> anyhow::Result<ExitCode> {
    let args = Args::parse();
    let since_1970 = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default();
    let cluster = match Cluster::node() {
        Ok(cluster) => cluster,
        Err(unavailable) => {
            not_run("operations", &unavailable);
            return Ok(ExitCode::SUCCESS);
        }
    };
    let config = Config {
        duration: (!args.each).then(|| Duration::from_secs_f64(args.minutes * 60.0)),
        seed: args
            .seed
            .unwrap_or(if args.each { 0 } else { since_1970.as_secs() }),
        kinds: if args.only.is_empty() {
            Kind::value_variants().to_vec()
        } else {
            args.only
        },
        settle: Duration::from_secs(args.settle),
    };
    println!("operations: SEED={}", config.seed);
    Ok(if operations::run(cluster, &config).await? {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}
