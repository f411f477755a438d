//! Runs everyday operations for a given time: `make operations MINUTES=…`.

use std::num::NonZero;
use std::process::ExitCode;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use cabloy_testkit::skip::not_run;
use cabloy_tests::cluster::{Cluster, Shape};
use cabloy_tests::operations::{self, Config, Kind, RealApp};
use cabloy_tests::supervisor::check_node;
use clap::Parser;

/// Random everyday operations on a real Kubernetes node. The exit code is 1 if a check still fails after the timeout.
#[derive(Debug, Parser)]
#[command(name = "cabloy-operations")]
struct Args {
    /// Time during which operations are started, in minutes. With 0, a real app is only adopted and removed.
    #[arg(long, default_value_t = 2.0)]
    minutes: f64,
    /// Runs each kind once, in a fixed order, instead of drawing operations for some minutes.
    #[arg(long, conflicts_with = "minutes")]
    each: bool,
    /// Number of clusters that share the kinds of `--each`, and run side by side.
    #[arg(long, default_value = "1", requires = "each")]
    lanes: NonZero<usize>,
    /// Seed of the sequence. The same seed repeats it. Default: random, or 0 with `--each`.
    #[arg(long)]
    seed: Option<u64>,
    /// Kinds of operations. Default: all.
    #[arg(long, value_delimiter = ',')]
    only: Vec<Kind>,
    /// Timeout for all checks to pass after an operation, in seconds. Default: 180, or 60 for `--each` on the stand-in,
    /// which then has no long job.
    #[arg(long)]
    settle: Option<u64>,
    /// Runs a real app with only native work, in place of the stand-in, and checks its data. It has one
    /// master if the seed is even, and otherwise three. The run starts with its adoption, and ends with the removal of
    /// the resource.
    #[arg(long)]
    app: Option<RealApp>,
    /// Runs the stand-in as a generic app, which reads the operator's files itself.
    #[arg(long, conflicts_with = "app")]
    generic: bool,
}

#[tokio::main]
async fn main() -> anyhow::Result<ExitCode> {
    let args = Args::parse();
    if let Some(kind) = args.only.iter().find(|kind| kind.needs_framework()) {
        anyhow::ensure!(args.app.is_some(), "{kind} needs a real app: add --app");
    }
    anyhow::ensure!(
        args.only.len() == 1 || !args.only.contains(&Kind::TroubledFileVersion),
        "troubled-file-version has its own Deployment: name it alone in --only"
    );
    let since_1970 = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default();
    if let Err(unavailable) = check_node() {
        not_run("operations", &unavailable);
        let is_ci = std::env::var("CI").is_ok_and(|value| value == "true");
        return Ok(ExitCode::from(u8::from(is_ci)));
    }
    let config = Config {
        duration: (!args.each).then(|| Duration::from_secs_f64(args.minutes * 60.0)),
        seed: args
            .seed
            .unwrap_or(if args.each { 0 } else { since_1970.as_secs() }),
        kinds: if args.only.is_empty() {
            let mut kinds = match args.app {
                Some(_) => RealApp::KINDS.to_vec(),
                None if args.generic => Kind::OF_GENERIC_APP.to_vec(),
                None => Kind::of_stand_in(),
            };
            // These take minutes, so only drawn runs have them.
            kinds.retain(|kind| {
                let is_long = kind.disturbs_migration()
                    || kind.needs_second_node()
                    || *kind == Kind::DeployWithCommand;
                !(args.each && is_long)
            });
            kinds
        } else {
            args.only
        },
        settle: Duration::from_secs(args.settle.unwrap_or(if args.each && args.app.is_none() {
            60
        } else {
            180
        })),
        app: args.app,
        is_generic: args.generic,
    };
    println!("operations: SEED={}", config.seed);
    // Each lane has its own cluster, because the checks also read the operator's totals.
    let lanes = (0..args.lanes.get()).map(async |lane| {
        let cluster = tokio::task::spawn_blocking(move || match lane {
            0 => Ok(Cluster::node()?),
            _ => Cluster::start(Shape::Node).map(|cluster| &*Box::leak(Box::new(cluster))),
        });
        // Neighbours stay together: a rollback needs the deploy before it.
        let kinds = config
            .kinds
            .chunks(config.kinds.len().div_ceil(args.lanes.get()))
            .nth(lane);
        let config = Config {
            kinds: kinds.unwrap_or_default().to_vec(),
            ..config.clone()
        };
        operations::run(cluster.await??, &config).await
    });
    let passed = futures::future::try_join_all(lanes).await?;
    Ok(if passed.iter().all(|passed| *passed) {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}
