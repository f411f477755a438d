//! Starts a test cluster, supervises it and stops it.

use std::net::SocketAddr;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};
use std::{fs, io};

use anyhow::{Context as _, bail};
use cabloy_tests::prepare::{Suite, prepare};
use cabloy_tests::supervisor::{self, Shape};
use cabloy_tests::{cluster::Cluster, forward, testbed, tools::Tools};
use clap::{Parser, Subcommand};

/// Real Kubernetes clusters for tests and the demo.
#[derive(Parser)]
struct Args {
    #[command(subcommand)]
    command: Task,
}

#[derive(Subcommand)]
enum Task {
    /// Start a cluster and print one line of JSON when it is ready. It stops when stdin closes or a signal arrives.
    Up {
        #[arg(long, value_enum, default_value = "control-plane")]
        shape: Shape,
        /// New or empty folder. It is deleted with the cluster.
        #[arg(long)]
        dir: PathBuf,
        /// Return when the cluster is ready, and keep it running until `down`.
        #[arg(long)]
        detach: bool,
        /// Set by `--detach` for the process that it starts.
        #[arg(long, hide = true)]
        detached: bool,
    },
    /// Stop the cluster in a folder, if there is one.
    Down {
        #[arg(long)]
        dir: PathBuf,
    },
    /// Import the images of the agent, the operator, Redis and Node.js into the node of a cluster.
    Images {
        #[arg(long)]
        dir: PathBuf,
    },
    /// Remove everything that killed supervisors left. Each new supervisor does this too.
    Sweep,
    /// Build the programs of a cluster if necessary, and print the folder of kubectl and the other Kubernetes programs.
    Build,
    /// Fill the cache with everything that tests need, so that no test compiles or downloads.
    Prepare {
        #[arg(long, value_enum, default_value = "e2e")]
        suite: Suite,
    },
    /// Build the programs of the last release for the long tests.
    PrepareRelease,
    /// Record the samples and the public names of a release in tests/releases/<commit>. Its version must be new.
    RecordRelease { commit: String },
    /// Print what this machine lacks to run a Kubernetes node.
    Doctor,
    /// Connect each client of the listener on stdin with an address. Internal.
    #[command(hide = true)]
    Relay { to: SocketAddr },
}

fn main() -> ExitCode {
    let outcome = match Args::parse().command {
        Task::Up {
            shape,
            dir,
            detach: true,
            ..
        } => detach(shape, &dir),
        Task::Up {
            shape,
            dir,
            detached,
            ..
        } => run(supervisor::up(shape, &dir, detached)),
        Task::Down { dir } => supervisor::down(&dir),
        Task::Images { dir } => run(async {
            testbed::import_images(&Cluster::attach(&dir)?).await;
            Ok(())
        }),
        Task::Sweep => supervisor::sweep_all(),
        Task::Build => Tools::build().map(|tools| println!("{}", tools.bin.display())),
        Task::Prepare { suite } => prepare(suite),
        Task::PrepareRelease => {
            // The tests report a missing commit.
            _ = cabloy_testkit::release::Release::last();
            Ok(())
        }
        Task::RecordRelease { commit } => run(cabloy_tests::releases::record(&commit)),
        Task::Doctor => supervisor::check_node()
            .map(|()| println!("a node can run here"))
            .map_err(Into::into),
        Task::Relay { to } => run(forward::relay(to)),
    };
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("cabloy-test-cluster: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn run(work: impl Future<Output = anyhow::Result<()>>) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()?;
    let outcome = runtime.block_on(work);
    // Do not wait for threads that are blocked, for example by a build.
    runtime.shutdown_background();
    outcome
}

/// Starts a supervisor that outlives this process and its terminal. Returns when the cluster is ready.
fn detach(shape: Shape, dir: &Path) -> anyhow::Result<()> {
    // Build here, so that the progress appears in the terminal and not in the supervisor's log.
    supervisor::programs(shape)?;
    let log = tempfile::NamedTempFile::with_prefix("cabloy-test-cluster-")?;
    let mut supervisor = Command::new("setsid")
        .arg(std::env::current_exe()?)
        .args(["up", "--detached", "--shape"])
        .arg(serde_json::to_value(shape)?.as_str().unwrap_or_default())
        .arg("--dir")
        .arg(dir)
        .current_dir("/")
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(log.reopen()?)
        .process_group(0)
        .spawn()?;
    let mut line = String::new();
    let output = supervisor.stdout.take().context("a pipe was asked for")?;
    io::BufRead::read_line(&mut io::BufReader::new(output), &mut line)?;
    if line.is_empty() {
        let said = fs::read_to_string(log.path())?;
        bail!(
            "{}",
            said.trim().trim_start_matches("cabloy-test-cluster: ")
        );
    }
    print!("{line}");
    Ok(())
}
