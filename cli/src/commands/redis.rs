//! `cabloy redis`: shows the load of each Redis server, and the edit that helps.

use std::fmt::Write as _;

use clap::Args;
use serde_json::json;

use crate::cluster::ClusterArgs;
use crate::exit_code::Failure;
use crate::format::number;
use crate::model::app::App;
use crate::model::redis_load::{advice, cells, cpu_by_kind, memory_by_role, why_unknown};
use crate::terminal::{self, Output, Styled};

/// Options of `cabloy redis`.
#[derive(Debug, Args)]
pub struct RedisArgs {
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Output format. Later versions only add fields
    #[arg(short, long)]
    output: Option<Output>,
}

pub async fn run(args: RedisArgs) -> Result<(), Failure> {
    let cluster = args.cluster.connect().await?;
    let app = cluster.read(&cluster.resource().await?, 1).await?;
    if !app.watches_redis {
        return Err(Failure::Usage(format!(
            "the Redis servers of {} are not watched: that needs agents, role redlock, and no \
             agent.watchRedis: false",
            app.name
        )));
    }
    if app.redis_servers.is_empty() {
        let why = why_unknown(&app);
        return Err(Failure::Cluster(format!("the load is unknown: {why}")));
    }
    if let Some(output) = args.output {
        return output.print(&json!({"servers": app.redis_servers, "advice": advice(&app)}));
    }
    table(&app).print();
    Ok(())
}

fn table(app: &App) -> Styled {
    let titles = ["SERVER", "ROLES", "CPU", "MEMORY", "CLIENTS", "POLICY"];
    let mut rows = vec![titles.map(str::to_owned).to_vec()];
    let mut details = vec![Styled::default()];
    for load in &app.redis_servers {
        rows.push(
            [
                &[load.server.clone(), load.roles.join(" ")],
                &cells(load)[..],
            ]
            .concat(),
        );
        let lines = [
            ("memory, about:", memory_by_role(load)),
            (
                "CPU, about:",
                cpu_by_kind(load, "scripts", "other commands"),
            ),
            ("finished jobs:", load.finished_jobs.map(number)),
        ];
        let mut below = Styled::default();
        for (title, text) in lines {
            if let Some(text) = text {
                let _ = writeln!(below, "  {title:<16}{text}");
            }
        }
        for error in &load.errors {
            below.push("  ");
            below.push(Styled::alarm("unknown"));
            let _ = writeln!(below, ":        {error}");
        }
        details.push(below);
    }
    let mut text = Styled::default();
    for (row, details) in terminal::table(&rows).lines().zip(details) {
        let _ = writeln!(text, "{row}");
        text.push(details);
    }
    for advice in advice(app) {
        let _ = match advice.edit {
            Some(edit) => writeln!(
                text,
                "\n{}   {}. Write:\n    {edit}",
                advice.reason, advice.message
            ),
            None => writeln!(text, "\n{}   {}", advice.reason, advice.message),
        };
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{golden, loaded};

    #[test]
    fn the_table_shows_each_server_with_its_roles_and_the_edit_that_helps() {
        golden("redis.txt", &table(&loaded()));
    }
}
