//! Measures what the preload costs a command and the start of a process, each beside the same work without it.

use std::path::Path;

use anyhow::ensure;
use cabloy_testkit::cache::checkout;
use cabloy_testkit::npm;
use cabloy_testkit::process::child_command;
use cabloy_testkit::redis::Redis;
use cabloy_tests::shop::{AppMode, connection};

use crate::Settings;
use crate::program::{node, node_with, output};
use crate::report::{OURS, Section};
use crate::switchover::new_shop;

const METHOD: &str = "Processes with and without the preload take turns, with ioredis and Redis on loopback. The CPU \
    time is that of 100,000 commands, 50 at a time or in pipelines of 100. Half of them are a GET, and half a SET of \
    one of 10,000 keys. A process *borrows* while it runs in a new pod and still uses the old server, before a \
    switchover. An exec probe is an example of a process that is not the app.";

/// Number of times that each process runs in a round.
const PAIRS: u32 = 5;

/// The same number for the process that only starts.
const STARTS: u32 = 30;

const COMMAND: &str = "GET through ioredis, p50, µs";
const CPU: &str = "CPU of a command, µs";
const BORROWED_CPU: &str = "CPU of a command while borrowing, µs";
const BORROWED_PIPELINE_CPU: &str = "the same in a pipeline, µs";
const START_CPU: &str = "CPU of the start of a process that is not the app, ms";
const WITHOUT_PRELOAD: &str = "without the preload";

/// Runs all rounds.
pub async fn run(settings: &Settings) -> anyhow::Result<Section> {
    let mut section = Section::new("The preload").with_method(METHOD);
    for _ in 0..settings.rounds {
        measure(settings, &mut section).await?;
    }
    let goals = [
        ("the preload adds less than 5 %", COMMAND, 1.05),
        ("it adds less than 5 % of CPU", CPU, 1.05),
        ("borrowing adds less than 30 %", BORROWED_CPU, 1.3),
        ("the same in a pipeline", BORROWED_PIPELINE_CPU, 1.3),
        ("it adds less than 20 % to a start", START_CPU, 1.2),
    ];
    for (goal, what, bound) in goals {
        let ratio = section.ratio(what, WITHOUT_PRELOAD);
        section.below(goal, ratio, bound, String::new());
    }
    Ok(section)
}

/// Records one round.
async fn measure(settings: &Settings, section: &mut Section) -> anyhow::Result<()> {
    const COMMANDS: &str = "commands/bootstrap.js";
    let (old, new) = (Redis::start(), Redis::start());
    let mut shop = new_shop(settings, &old)?;
    shop.add_pod(AppMode::Idle).await?;
    // The first pod stays, so the second one borrows until the end.
    shop.spec["redis"] = connection(&new);
    shop.add_pod(AppMode::Idle).await?;
    ensure!(!shop.state().open.is_empty(), "there is no switchover");
    let [steady, borrowing] = [0, 1].map(|index| shop.pods[index].preload());
    let with = |preload: &Path| node_with(&["--require".as_ref(), preload.as_os_str()], COMMANDS);

    for _ in 0..PAIRS {
        let [latency, command, _]: [f64; 3] = output(with(&steady)?)?;
        section.record(COMMAND, OURS, latency);
        section.record(CPU, OURS, command);
        let [_, command, pipeline]: [f64; 3] = output(with(&borrowing)?)?;
        section.record(BORROWED_CPU, OURS, command);
        section.record(BORROWED_PIPELINE_CPU, OURS, pipeline);

        let mut without = node(COMMANDS)?;
        without.arg(old.addr().port().to_string());
        let [latency, command, pipeline]: [f64; 3] = output(without)?;
        for (what, value) in [
            (COMMAND, latency),
            (CPU, command),
            (BORROWED_CPU, command),
            (BORROWED_PIPELINE_CPU, pipeline),
        ] {
            section.record(what, WITHOUT_PRELOAD, value);
        }
    }
    for _ in 0..STARTS {
        section.record(START_CPU, OURS, start_cpu(Some(&steady))?);
        section.record(START_CPU, WITHOUT_PRELOAD, start_cpu(None)?);
    }
    Ok(())
}

/// Returns the CPU time of a start. The `node` in `PATH` may be the shim of a version manager, whose time would count.
fn start_cpu(preload: Option<&Path>) -> anyhow::Result<f64> {
    let mut command = child_command(npm::node(npm::INSTALLED_NODE));
    // So would the certificates that `NODE_EXTRA_CA_CERTS` makes it load.
    command.env_clear();
    if let Some(preload) = preload {
        command.arg("--require").arg(preload);
    }
    command.arg(checkout().join("bench/node/commands/probe.js"));
    output(command)
}
