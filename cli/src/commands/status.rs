//! `cabloy status`: shows which schedule failed, why, and when the next one runs.

pub mod render;
mod short;
mod wait;

use std::io::{IsTerminal as _, Write as _};
use std::time::Duration;

use cabloy_model::task_id::TaskId;
use clap::Args;
use serde_json::{Value, json};

use crate::cluster::{Cluster, ClusterArgs};
use crate::exit_code::Failure;
use crate::format;
use crate::lookup::find;
use crate::model::app::App;
use crate::terminal::{self, Output, Styled};

/// Interval at which `--watch` reads the state.
const WATCH_INTERVAL: Duration = Duration::from_secs(2);

/// Moves the cursor to the top left, and clears the screen.
const CLEAR_SCREEN: &str = "\x1b[H\x1b[2J";

/// Options of `cabloy status`.
#[derive(Debug, Args)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag of its own")]
pub struct StatusArgs {
    /// Show only this schedule, with its open runs
    name: Option<String>,
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Show the apps of all namespaces
    #[arg(short = 'A', long, conflicts_with = "name")]
    all_namespaces: bool,
    /// Show one row for each app, with its first problem
    #[arg(long, conflicts_with_all = ["name", "output"])]
    short: bool,
    /// Show the state again every two seconds, until Ctrl-C
    #[arg(short, long)]
    watch: bool,
    /// First wait until the present edit and deploy are rolled out and ready, and their data has moved. Fail as soon
    /// as a migration has failed for good, or the edit is refused or needs your decision
    #[arg(long, conflicts_with_all = ["name", "all_namespaces", "watch"])]
    wait: bool,
    /// Stop waiting after this time, such as 10m, with exit code 4. Default: no limit, as with 0
    #[arg(long, value_name = "DURATION", value_parser = format::parse_timeout, requires = "wait")]
    timeout: Option<Duration>,
    /// Output format. Later versions only add fields
    #[arg(short, long)]
    output: Option<Output>,
}

/// State for people and for scripts.
struct Report {
    text: Styled,
    value: Value,
}

pub async fn run(args: StatusArgs) -> Result<(), Failure> {
    let cluster = args.cluster.connect().await?;
    if args.wait {
        Box::pin(wait::until_deployed(&cluster, args.timeout)).await?;
    }
    let mut report = read(&cluster, &args).await?;
    loop {
        if let Some(output) = args.output {
            output.print(&report.value)?;
        } else {
            if args.watch && std::io::stdout().is_terminal() {
                terminal::print_plain(CLEAR_SCREEN);
            }
            report.text.print();
        }
        if !args.watch {
            return Ok(());
        }
        report = next_report(&cluster, &args).await?;
        // This also ends the command if its reader has gone, as with `| head`.
        let separator = if matches!(args.output, Some(Output::Yaml)) {
            "---"
        } else {
            ""
        };
        if writeln!(std::io::stdout(), "{separator}").is_err() {
            return Ok(());
        }
    }
}

/// Waits, and reads the state again. A cluster that does not answer for a while does not end the watch.
async fn next_report(cluster: &Cluster, args: &StatusArgs) -> Result<Report, Failure> {
    loop {
        tokio::time::sleep(WATCH_INTERVAL).await;
        match read(cluster, args).await {
            Err(Failure::Cluster(why)) => eprintln!("warning: {}", terminal::sanitize(&why)),
            other => return other,
        }
    }
}

async fn read(cluster: &Cluster, args: &StatusArgs) -> Result<Report, Failure> {
    if let Some(name) = &args.name {
        let mut app = cluster.inspect(&cluster.resource().await?).await?;
        app.write_commands(&args.cluster.place(&app));
        return report_of_one(&app, name, &args.cluster);
    }
    let resources = if args.all_namespaces {
        cluster.resources_everywhere().await?
    } else if args.output.is_some() {
        vec![cluster.resource().await?]
    } else {
        cluster.resources().await?
    };
    if resources.is_empty() && args.output.is_none() {
        return Err(if args.all_namespaces {
            Failure::Usage("no namespace has such a CabloyCluster".to_owned())
        } else {
            cluster.no_app()
        });
    }

    let mut apps = Vec::new();
    let mut text = Styled::default();
    let zone = format::local_zone();
    for mut app in cluster.inspect_all(&resources).await? {
        app.write_commands(&args.cluster.place(&app));
        if !apps.is_empty() {
            text.push("\n\n");
        }
        text.push(render::status(&app, &zone, &args.cluster));
        apps.push(app);
    }
    Ok(Report {
        text: if args.short {
            short::table(&apps, &zone)
        } else {
            text
        },
        value: match &apps[..] {
            [app] if !args.all_namespaces => json!(app),
            apps => json!({ "apps": apps }),
        },
    })
}

/// Describes one schedule, or the startup task `startup/<name>`.
fn report_of_one(app: &App, name: &str, cluster: &ClusterArgs) -> Result<Report, Failure> {
    if let TaskId::Startup(name) = TaskId::parse(name) {
        let tasks = app.startups.iter().map(|task| (task.name.as_str(), task));
        let task = find("startup task", tasks, name)?;
        return Ok(Report {
            text: render::task(task, &format::local_zone(), &cluster.place(app)),
            value: json!(task),
        });
    }
    let mut shards: Vec<_> = app.shards(name)?.into_iter().cloned().collect();
    for run in shards.iter_mut().flat_map(|shard| &mut shard.runs) {
        run.pod = Some(app.pod_of(run).to_owned());
    }
    let zone = format::local_zone();
    Ok(match &shards[..] {
        [one] => Report {
            text: render::schedule(app, one, &zone, cluster),
            value: json!(one),
        },
        _ => Report {
            text: render::shards(app, &shards, &zone, cluster),
            value: json!({ "name": name, "shards": shards }),
        },
    })
}
