//! `cabloy cancel`: ends the open runs of a schedule, or a job that keeps stalling.

mod job;

use anyhow::anyhow;
use cabloy_model::finished_run::FinishedRun;
use cabloy_model::syntax::invocation::Invocation;
use clap::Args;
use jiff::Timestamp;

use super::job_args::JobArgs;
use crate::cluster::ClusterArgs;
use crate::exit_code::Failure;
use crate::format;
use crate::leader_wait::{MAX_WAIT, wait_before_poll, warn_if_operator_is_down};
use crate::model::app::App;
use crate::model::open_runs::open_until;
use crate::model::schedule::Schedule;
use crate::terminal;
use crate::user_request;

/// Options of `cabloy cancel`.
#[derive(Debug, Args)]
pub struct CancelArgs {
    /// Name of a schedule. With the id of a job, the name of its queue
    name: String,
    #[command(flatten)]
    job: JobArgs,
    #[command(flatten)]
    cluster: ClusterArgs,
}

pub async fn run(args: CancelArgs) -> Result<(), Failure> {
    let CancelArgs {
        name,
        job,
        cluster: cluster_args,
    } = args;
    let jobs = job.selector(name.clone(), None);
    if jobs.id.is_some() {
        return job::cancel(jobs, &cluster_args).await;
    }
    if jobs.tenant.is_some() {
        return Err(Failure::Usage(
            "--tenant is for a job: write its id too".into(),
        ));
    }

    let cluster = cluster_args.connect().await?;
    let read = async || cluster.read(&cluster.resource().await?, 1).await;
    let app = read().await?;
    let open = open_until(&app, &name);
    if let Err(Failure::Cluster(why)) = &open {
        // No leader lists the open runs, so the request has the time of this computer.
        cluster
            .request(&user_request::cancel(
                &name,
                app.read_at,
                &cluster.user().await,
            ))
            .await?;
        return Err(Failure::Cluster(format!(
            "the request is stored, but {why}"
        )));
    }
    let Some(at) = open? else {
        terminal::print(&format!("No run of {name} is open. Nothing was changed.\n"));
        return Ok(());
    };
    let mut before = app.shards(&name)?;
    before.retain(|shard| shard.is_open());
    let request = user_request::cancel(&name, at, &cluster.user().await);
    cluster.request(&request).await?;
    warn_if_operator_is_down(&cluster).await;
    let requested_at = std::time::Instant::now();

    while requested_at.elapsed() < MAX_WAIT {
        wait_before_poll(requested_at).await;
        // Another pod may be taking over.
        let Some(app) = read().await.ok().filter(App::leader_has_answered) else {
            continue;
        };
        let new_results = |before: &&Schedule| Ok(ended(before, app.schedule(&before.name)?, at));
        let ended: Result<Option<Vec<_>>, Failure> = before.iter().map(new_results).collect();
        let Some(ended) = ended? else {
            continue;
        };
        let mut has_cancelled = false;
        for (shard, runs) in before.iter().zip(ended) {
            for run in runs.iter().filter(|run| run.is_cancelled()) {
                terminal::print(&format!(
                    "{} of {}: {}\n",
                    shard.name,
                    format::zoned(run.tick, &shard.zone(&format::local_zone())),
                    run.message.as_str()
                ));
                has_cancelled = true;
            }
        }
        if has_cancelled {
            return Ok(());
        }

        let history = cluster_args.command(&Invocation::new("history", &[&name]));
        return Err(anyhow!(
            "the run finished before the request reached it; its result: {history}"
        )
        .into());
    }

    let doctor = cluster_args.doctor();
    Err(anyhow!(
        "the run is still open, and the request stays: it needs the operator and a leader; \
         to check both: {doctor}"
    )
    .into())
}

/// Returns the new results, once all runs that started up to `at` have ended.
fn ended<'a>(before: &Schedule, now: &'a Schedule, at: Timestamp) -> Option<Vec<&'a FinishedRun>> {
    let was_open = |tick| before.runs.iter().any(|run| run.tick == tick);
    let is_open = now
        .runs
        .iter()
        .any(|run| run.start <= Some(at) || was_open(run.tick));
    let new: Vec<_> = now
        .results
        .iter()
        .filter(|run| !before.results.contains(run))
        .collect();
    (!is_open && !new.is_empty()).then_some(new)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::fixtures::{now, state};

    fn app() -> App {
        state(&json!({}))
    }

    #[test]
    fn a_run_has_ended_only_with_a_result() {
        let before = app().schedules.swap_remove(1);
        let mut after = before.clone();
        after.runs.clear();
        assert_eq!(ended(&before, &after, now()), None);
        after.results[0].tick = now();
        assert_eq!(ended(&before, &after, now()), Some(vec![&after.results[0]]));
        after.runs.clone_from(&before.runs);
        assert_eq!(ended(&before, &after, now()), None);
    }
}
