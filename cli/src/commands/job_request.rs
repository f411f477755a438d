//! `cabloy retry` and `cabloy remove`: give failed jobs of a queue one more attempt, or delete them.

use std::time::Instant;

use anyhow::anyhow;
use cabloy_crds::native_requests::{JobAction, JobReceipt, JobRequest, JobSelector};
use cabloy_crds::queue_report::FailedJobs;
use cabloy_crds::task_id::TaskId;
use cabloy_crds::texts::EN;
use cabloy_crds::{agent_status::Feature, request::Request};
use clap::Args;

use crate::cluster::{Cluster, ClusterArgs, queues};
use crate::exit_code::Failure;
use crate::format::number;
use crate::leader_wait::{MAX_WAIT, POLL_INTERVAL, warn_if_operator_is_down};
use crate::model::app::App;
use crate::model::failed_jobs::{has_stalled_job, only_job, request_time};
use crate::model::history::check_name;
use crate::terminal;
use crate::user_request::UserRequest;

/// Options of `cabloy retry` and `cabloy remove`.
#[derive(Debug, Args)]
pub struct JobRequestArgs {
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

pub async fn run(action: JobAction, args: JobRequestArgs) -> Result<(), Failure> {
    let JobRequestArgs {
        queue,
        job: id,
        all,
        tenant,
        cluster: cluster_args,
    } = args;
    let for_task = cluster_args.command(&arguments_for_task(action, &queue));
    if id.is_none() && !all {
        return Err(Failure::Usage(format!(
            "{} is for the jobs of a queue: write the id of a job, or --all. If {queue} is a \
             schedule or a startup task, run `{for_task}`",
            action.verb()
        )));
    }

    let cluster = cluster_args.connect().await?;
    let resource = cluster.resource().await?;
    let app = cluster.read(&resource, 1).await?;
    let obstacle = match action {
        JobAction::Retry => app.warning_if_unsupported(Feature::NativeWork),
        JobAction::Remove => app.obstacle_to_removal(),
    };
    if let Some(obstacle) = obstacle {
        return Err(anyhow!(obstacle).into());
    }
    match queues::check_exists(&cluster, &app, &queue).await {
        Err(Failure::Usage(_)) if check_name(&resource, &app, &queue).is_ok() => {
            let purpose = match action {
                JobAction::Retry => "repeat its work",
                JobAction::Remove => "clear its failed ticks",
            };
            return Err(Failure::Usage(format!(
                "{queue} is no queue: to {purpose}, run `{for_task}`"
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
    let newest = match failed.jobs.first() {
        None if failed.problem.is_none() => {
            return Err(anyhow!("Redis keeps no such failed job: `{list}` lists them").into());
        }
        Some(newest) if all => newest,
        _ => only_job(&failed, &EN)?,
    };
    // The request covers failures up to this time. So it leaves a job alone that fails later, or again.
    let until = request_time(action, newest.failure.at, jiff::Timestamp::now());
    let request = JobRequest::new(action, jobs, until, &cluster.user().await);
    announce(&request, &failed).await?;
    cluster
        .request(&UserRequest::Add(Request::FailedJobs(request.clone())))
        .await?;
    warn_if_operator_is_down(&cluster).await;

    let requested_at = Instant::now();
    while requested_at.elapsed() < MAX_WAIT {
        tokio::time::sleep(POLL_INTERVAL).await;
        if let Some(receipt) = receipt(&cluster, &app, &request, failed.total).await {
            terminal::print(&result(&receipt, &list)?);
            return Ok(());
        }
    }
    let state = match action {
        JobAction::Retry => "back",
        JobAction::Remove => "removed",
    };
    Err(anyhow!(
        "not all jobs are {state} yet. The request stays: it needs the operator and a leader; \
         `{}` checks both",
        cluster_args.command("doctor")
    )
    .into())
}

/// Says what is at stake. On a terminal, the removal of all jobs needs a yes.
async fn announce(request: &JobRequest, failed: &FailedJobs) -> Result<(), Failure> {
    match request.action {
        JobAction::Retry if has_stalled_job(failed) => eprintln!("warning: {}", EN.explain_stalled),
        JobAction::Remove if request.jobs.id.is_none() => {
            let queue = terminal::escaped(&request.jobs.queue);
            eprintln!(
                "Failed jobs of {queue} to remove, with their data: {}",
                number(failed.total)
            );
            if terminal::is_interactive() && !terminal::confirm("Remove them?").await? {
                return Err(anyhow!("no job was removed").into());
            }
        }
        JobAction::Retry | JobAction::Remove => {}
    }
    Ok(())
}

/// Returns the result of a request that has ended. After an error, the next poll tries again.
async fn receipt(
    cluster: &Cluster,
    app: &App,
    request: &JobRequest,
    selected: u64,
) -> Option<JobReceipt> {
    match request.action {
        // Agents up to 0.4.0 keep no receipt for long, but a retry leaves no job behind.
        JobAction::Retry => {
            let remaining = cluster.failed_jobs(app, &request.jobs).await.ok()?;
            remaining
                .oldest
                .is_none_or(|oldest| oldest > request.until)
                .then(|| JobReceipt {
                    request: request.clone(),
                    count: selected,
                    skipped: 0,
                })
        }
        JobAction::Remove => {
            let app = cluster
                .read(&cluster.resource().await.ok()?, 1)
                .await
                .ok()?;
            app.job_receipts
                .into_iter()
                .find(|receipt| receipt.request == *request)
        }
    }
}

/// Describes a result. `list` is the command that lists the failed jobs.
fn result(receipt: &JobReceipt, list: &str) -> Result<String, Failure> {
    let count = number(receipt.count);
    match (receipt.request.action, receipt.count, receipt.skipped) {
        (JobAction::Retry, ..) => Ok(format!(
            "Jobs back in the queue: {count}. `{list}` lists those that fail again.\n"
        )),
        (JobAction::Remove, 0, 0) => Err(anyhow!(
            "no job was removed, because somebody has retried or removed it meanwhile: `{list}` \
             lists the failed ones"
        )
        .into()),
        (JobAction::Remove, _, 0) => Ok(format!("Jobs removed: {count}.\n")),
        (JobAction::Remove, _, skipped) => Err(anyhow!(
            "jobs removed: {count}; jobs that stay: {}. {}",
            number(skipped),
            EN.jobs_stay
        )
        .into()),
    }
}

/// Returns the command that does the same for the failed work of a schedule or startup task.
fn arguments_for_task(action: JobAction, name: &str) -> String {
    let quoted = terminal::quoted(name);
    match (action, TaskId::parse(name)) {
        (JobAction::Remove, _) => format!("dismiss {quoted}"),
        (JobAction::Retry, TaskId::Schedule(_) | TaskId::Shard(..)) => {
            format!("run {quoted} --failed")
        }
        (JobAction::Retry, TaskId::Native(_) | TaskId::Startup(_)) => format!("run {quoted}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_removal_succeeds_only_if_it_has_removed_all_its_jobs() {
        for (count, skipped, is_success, text) in [
            (1200, 0, true, "Jobs removed: 1,200."),
            (0, 0, false, "retried or removed it meanwhile"),
            (2, 1, false, "jobs removed: 2; jobs that stay: 1."),
        ] {
            let request = JobRequest::new(
                JobAction::Remove,
                JobSelector::default(),
                crate::fixtures::now(),
                "mei",
            );
            let shown = result(
                &JobReceipt {
                    request,
                    count,
                    skipped,
                },
                "list",
            );
            assert_eq!(shown.is_ok(), is_success);
            let shown = shown.unwrap_or_else(|failure| failure.to_string());
            assert!(shown.contains(text), "{shown}");
        }
    }
}
