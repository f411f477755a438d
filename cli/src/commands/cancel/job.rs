//! `cabloy cancel QUEUE JOB`: lets `BullMQ` fail a job that keeps ending its process.

use std::time::{Duration, Instant};

use anyhow::anyhow;
use cabloy_diagnosis::texts::EN;
use cabloy_model::job_request::{JobAction, JobRequest, JobSelector};
use cabloy_model::reports::job_report::{Job, JobState};
use cabloy_model::request::Request;
use jiff::Timestamp;

use crate::cluster::{Cluster, ClusterArgs, queues};
use crate::exit_code::Failure;
use crate::leader_wait::{POLL_INTERVAL, warn_if_operator_is_down};
use crate::model::jobs::{
    obstacle_to_cancel, only_job, request_invocation, request_time, selector_of, time_of_state,
};
use crate::terminal;
use crate::user_request::UserRequest;

/// The request needs a leader, and the failure a worker. Kubelet may keep a crashed app down for five minutes.
const MAX_WAIT: Duration = Duration::from_mins(8);

pub(super) async fn cancel(selector: JobSelector, args: &ClusterArgs) -> Result<(), Failure> {
    let cluster = args.connect().await?;
    let app = cluster.read(&cluster.resource().await?, 1).await?;
    queues::check_exists(&cluster, &app, &selector.queue).await?;
    let found = cluster
        .jobs(&app, &selector)
        .await
        .map_err(Failure::Cluster)?;
    let job = only_job(&found, &EN)?;
    if job.state == JobState::Failed {
        return report(job, &selector, args);
    }
    if let Some(obstacle) = obstacle_to_cancel(job, &EN) {
        return Err(anyhow!(obstacle).into());
    }

    let now = Timestamp::now();
    let seen = job.details.started_at.or(time_of_state(job)).unwrap_or(now);
    let exact = selector_of(&selector.queue, job);
    let person = cluster.user().await;
    let request = JobRequest::new(
        JobAction::Cancel,
        exact.clone(),
        request_time(seen, now),
        &person,
    );
    cluster
        .request(&UserRequest::Add(Request::FailedJobs(request)))
        .await?;
    warn_if_operator_is_down(&cluster).await;
    eprintln!(
        "{} The request stays if you stop this command.",
        EN.explain_cancel_job
    );

    let requested_at = Instant::now();
    let mut is_marked = false;
    while requested_at.elapsed() < MAX_WAIT {
        tokio::time::sleep(POLL_INTERVAL).await;
        // Pods come and go meanwhile, so the next poll tries again.
        let Ok(found) = read(&cluster, &exact).await else {
            continue;
        };
        match found {
            Some(job) if job.has_ended() => return report(&job, &selector, args),
            Some(job) => is_marked = job.fails_at_next_stall,
            None => return Err(anyhow!("the job has ended, and Redis does not keep it").into()),
        }
    }
    let why = if is_marked {
        "BullMQ fails it only when it loses its worker again. If it hangs, restart its pod"
            .to_owned()
    } else {
        format!(
            "the request needs the operator and a leader; to check both: {}",
            args.doctor()
        )
    };
    Err(anyhow!("the job has not failed yet, and the request stays: {why}").into())
}

async fn read(cluster: &Cluster, selector: &JobSelector) -> Result<Option<Job>, Failure> {
    let app = cluster.read(&cluster.resource().await?, 1).await?;
    let found = cluster
        .jobs(&app, selector)
        .await
        .map_err(Failure::Cluster)?;
    match (found.jobs.into_iter().next(), found.problem) {
        (None, Some(problem)) => Err(Failure::Cluster(problem)),
        (job, _) => Ok(job),
    }
}

fn report(job: &Job, selector: &JobSelector, args: &ClusterArgs) -> Result<(), Failure> {
    if job.state != JobState::Failed {
        return Err(anyhow!("the job has completed before it stalled again").into());
    }
    let command = |action| args.command(&request_invocation(action, selector));
    terminal::print(&format!(
        "The job has failed, and starts no more.\nAfter a fix, retry it with: {}\n\
         Or remove it with: {}\n",
        command(JobAction::Retry),
        command(JobAction::Remove)
    ));
    Ok(())
}
