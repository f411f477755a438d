//! Measures agent and operator beside what people would use instead: `make bench`.
//!
//! This program only starts others, and reads what they have counted. So a debug build of it is enough.

mod annotation;
mod chart;
mod commands;
mod election;
mod everyday;
mod failed_jobs;
mod fleet;
mod history;
mod idle_app;
mod load;
mod machine;
mod monitor;
mod moves;
mod native;
mod operator;
mod pods;
mod preload;
mod program;
mod report;
mod results;
mod scale;
mod spread;
mod switchover;
mod tenants;
mod ticks;
mod watching;

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use cabloy_testkit::cache::checkout;
use cabloy_tests::shop::{App, Shop};
use clap::{Parser, ValueEnum};

/// Measures agent and operator beside what people would use instead. All programs run in turn, in several rounds
#[derive(Debug, Parser)]
#[command(name = "cabloy-bench")]
struct Args {
    /// Parts to run. Default: all
    #[arg(value_enum)]
    parts: Vec<Part>,
    /// Number of rounds
    #[arg(long, default_value_t = 3)]
    rounds: u32,
    /// Duration of each measurement of ticks, in seconds
    #[arg(long, default_value_t = 3)]
    seconds: u64,
    /// Duration of the stress on the node, in seconds
    #[arg(long, default_value_t = 600)]
    stress: u64,
    /// Time in which the part `scale` counts false alarms, in seconds
    #[arg(long, default_value_t = 300)]
    watch: u64,
    /// Number of resources for the operator
    #[arg(long, default_value_t = 1_000)]
    resources: u32,
    /// Folder of the optimised programs
    #[arg(long, default_value = "target/release")]
    programs: PathBuf,
}

/// A part of the benchmark. Those that users care about most come first, also in the results.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Part {
    /// An edit of Redis under load, beside a rolling restart and the same edit without a switchover
    Switchover,
    /// CPU time of a command and of a start, with and without the preload
    Preload,
    /// Deploys, crashes and memory, on a real node
    Node,
    /// Commands and CPU time in the Redis of an idle Vona app
    Idle,
    /// Delay and cost of runs beside `CronJobs`, and the cost of an ordinary app
    Everyday,
    /// Delay of a command beside a `CronJob` with the same script, and the memory of the runner
    Commands,
    /// Runs of schedules, beside job schedulers of BullMQ
    Ticks,
    /// Times without a leader, beside Redlock libraries and Leases of Kubernetes
    Election,
    /// Writes, CPU time and memory of the operator with many resources
    Operator,
    /// The cost of a changed annotation for the API server, with 50 and with 500 schedules
    Annotation,
    /// False alarms, edits and restarts beside 1,000 resources with ten pods each
    Scale,
    /// One resource with 10,000 pods
    Fleet,
    /// A move of 200,000 jobs to another server, beside a script with BullMQ
    Move,
    /// Runs on eight pods, and the cost of watching queues and load
    Spread,
    /// The cost of the native schedules of 200 tenants
    Native,
    /// Pages, the guard and memory with up to 2,000 tenants and a distant Redis, beside bull-board
    Tenants,
    /// Bytes and round trips for the list of all runs
    History,
    /// The list of 100,000 failed jobs, their search and their removal, and the page of a queue
    FailedJobs,
}

/// Settings that all parts share.
#[derive(Debug)]
struct Settings {
    rounds: u32,
    span: Duration,
    stress: Duration,
    watch: Duration,
    resources: u32,
    programs: PathBuf,
}

impl Settings {
    fn agent(&self) -> PathBuf {
        self.programs.join("cabloy-agent")
    }

    /// Creates a resource whose pods get the optimised agent.
    fn shop<A: App>(&self, app: A, spec: &serde_json::Value) -> anyhow::Result<Shop<A>> {
        let mut shop = Shop::apply(app, spec)?;
        shop.agent_program = self.agent();
        Ok(shop)
    }
}

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let Args {
        mut parts,
        rounds,
        seconds,
        stress,
        watch,
        resources,
        programs,
    } = Args::parse();
    if parts.is_empty() {
        parts = Part::value_variants().to_vec();
    }
    let settings = Settings {
        rounds,
        span: Duration::from_secs(seconds),
        stress: Duration::from_secs(stress),
        watch: Duration::from_secs(watch),
        resources,
        programs,
    };
    let load = machine::load()?;
    let mut sections = Vec::new();
    for part in &parts {
        let new = match part {
            Part::Node => vec![pods::run(&settings).await?],
            Part::Idle => vec![Box::pin(idle_app::run(&settings)).await?],
            Part::Ticks => vec![ticks::run(&settings).await?],
            Part::Election => vec![election::run(&settings)?],
            Part::Operator => vec![operator::run(&settings).await?],
            Part::Annotation => vec![annotation::run(&settings).await?],
            Part::Scale => vec![Box::pin(scale::run(&settings)).await?],
            Part::Fleet => vec![fleet::run(&settings).await?],
            Part::Everyday => vec![everyday::run(&settings).await?],
            Part::Commands => vec![commands::run(&settings).await?],
            Part::FailedJobs => vec![failed_jobs::run(&settings).await?],
            Part::Native => vec![native::run(&settings).await?],
            Part::Tenants => vec![tenants::run(&settings).await?],
            Part::History => vec![history::run(&settings).await?],
            Part::Move => vec![moves::run(&settings).await?],
            Part::Switchover => vec![switchover::run(&settings).await?],
            Part::Preload => vec![preload::run(&settings).await?],
            Part::Spread => vec![
                spread::run(&settings).await?,
                watching::run(&settings).await?,
            ],
        };
        for section in new {
            println!("\n{section}{}", report::Goals(&section));
            sections.push(section);
        }
    }
    // Figures of one part would stand beside older ones of another machine.
    if parts == Part::value_variants() {
        let bars = |what: &str| {
            sections
                .iter()
                .flat_map(|section| section.bars(what))
                .collect()
        };
        let groups = [
            chart::Group {
                title: "Ticks per second with 5,000 schedules, three masters and history: \
                        more is better",
                bars: bars(ticks::WITH_HISTORY),
            },
            chart::Group {
                title: "Milliseconds without a leader when one resigns, p99: less is better",
                bars: bars(election::HAND_OVER),
            },
        ];
        let folder = checkout().join("bench");
        fs::write(folder.join("chart.svg"), chart::svg(&groups))?;
        let text = results::page(rounds, &machine::describe(&load)?, &sections);
        fs::write(folder.join("RESULTS.md"), text)?;
    }
    Ok(())
}
