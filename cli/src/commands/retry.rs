//! `cabloy retry`: gives failed jobs of a queue one more attempt.

use std::time::Instant;

use anyhow::anyhow;
use cabloy_crds::native_requests::{JobRetry, JobSelector};
use cabloy_crds::task_id::TaskId;
use cabloy_crds::{agent_status::WATCHES_NATIVE, request::Request};
use clap::Args;

use crate::cluster::{ClusterArgs, queues};
use crate::exit_code::Failure;
use crate::format;
use crate::leader_wait::{MAX_WAIT, POLL_INTERVAL, warn_if_operator_is_down};
use crate::model::history::check_name;
use crate::terminal;
use crate::user_request::UserRequest;

/// Options of `cabloy retry`.
#[derive(Debug, Args)]
pub struct RetryArgs {
    /// Name of a queue
    queue: String,
    /// Id of a failed job
    job: Option<String>,
    /// All failed jobs of the queue that Redis keeps
    #[arg(long, conflicts_with = "job")]
    all: bool,
    /// Only jobs of this tenant. The default tenant is -
    #[arg(long)]
    tenant: Option<String>,
    #[command(flatten)]
    cluster: ClusterArgs,
}

pub async fn run(args: RetryArgs) -> Result<(), Failure> {
    let RetryArgs {
        queue,
        job: id,
        all,
        tenant,
        cluster: cluster_args,
    } = args;

    let repeat = cluster_args.command(&run_arguments(&queue));
    if id.is_none() && !all {
        return Err(Failure::Usage(format!(
            "retry is for the jobs of a queue: write the id of a job, or --all. If {queue} is a \
             schedule or a startup task, run `{repeat}`"
        )));
    }

    let cluster = cluster_args.connect().await?;
    let resource = cluster.resource().await?;
    let app = cluster.read(&resource, 1).await?;
    if let Some(warning) = app.warning_if_unsupported(WATCHES_NATIVE) {
        return Err(anyhow!(warning).into());
    }
    match queues::check_exists(&cluster, &app, &queue).await {
        Err(Failure::Usage(_)) if check_name(&resource, &app, &queue).is_ok() => {
            return Err(Failure::Usage(format!(
                "{queue} is no queue: to repeat its work, run `{repeat}`"
            )));
        }
        checked => checked?,
    }
    let list = format!(
        "{} {} --failed",
        cluster_args.command("queues"),
        terminal::quoted(&queue)
    );
    let jobs = JobSelector { queue, tenant, id };
    let failed = cluster
        .failed_jobs(&app, &jobs)
        .await
        .map_err(Failure::Cluster)?;
    // The request covers failures up to this time. So a job that fails again is not retried once more.
    let until = match &failed.jobs[..] {
        [] => return Err(anyhow!("Redis keeps no such failed job: `{list}` lists them").into()),
        [_, _, ..] if !all => {
            return Err(Failure::Usage(
                "several tenants have a job with this id: write --tenant".into(),
            ));
        }
        [newest, ..] => newest.failure.at,
    };
    cluster
        .request(&UserRequest::Add(Request::Retry(JobRetry {
            jobs: jobs.clone(),
            until,
        })))
        .await?;
    warn_if_operator_is_down(&cluster).await;
    let requested_at = Instant::now();

    while requested_at.elapsed() < MAX_WAIT {
        tokio::time::sleep(POLL_INTERVAL).await;
        let Ok(remaining) = cluster.failed_jobs(&app, &jobs).await else {
            continue;
        };
        if remaining.oldest.is_none_or(|oldest| oldest > until) {
            terminal::print(&format!(
                "Jobs back in the queue: {}. `{list}` lists those that fail again.\n",
                format::number(failed.total)
            ));
            return Ok(());
        }
    }

    let doctor = cluster_args.command("doctor");
    Err(anyhow!(
        "not all jobs are back yet. The request stays: it needs the operator and a leader; \
         `{doctor}` checks both"
    )
    .into())
}

/// Returns the command that repeats the failed work of a schedule or startup task.
fn run_arguments(name: &str) -> String {
    let quoted = terminal::quoted(name);
    match TaskId::parse(name) {
        TaskId::Schedule(_) | TaskId::Shard(..) => format!("run {quoted} --failed"),
        TaskId::Native(_) | TaskId::Startup(_) => format!("run {quoted}"),
    }
}
