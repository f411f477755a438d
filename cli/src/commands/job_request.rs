//! `cabloy retry` and `cabloy remove`: give failed jobs of a queue one more attempt, or delete them.

use std::time::Instant;

use anyhow::anyhow;
use cabloy_diagnosis::texts::{EN, fill};
use cabloy_model::job_request::{JobAction, JobReceipt, JobRequest, JobSelector};
use cabloy_model::reports::queue_report::FailedJobs;
use cabloy_model::request::Request;
use cabloy_model::syntax::invocation::Invocation;
use cabloy_model::syntax::job_pattern::JobPattern;
use cabloy_model::task_id::TaskId;
use clap::Args;

use super::job_args::JobArgs;
use crate::cluster::{Cluster, ClusterArgs, queues};
use crate::exit_code::Failure;
use crate::format::number;
use crate::leader_wait::{MAX_WAIT, POLL_INTERVAL, warn_if_operator_is_down};
use crate::model::app::App;
use crate::model::failed_jobs::{has_stalled_job, request_until};
use crate::model::history::check_name;
use crate::model::jobs::{only_job, why_not_failed};
use crate::terminal;
use crate::user_request::UserRequest;

/// Options of `cabloy retry` and `cabloy remove`.
#[derive(Debug, Args)]
pub struct JobRequestArgs {
    /// Name of a queue
    #[arg(value_name = "QUEUE")]
    name: String,
    #[command(flatten)]
    job: JobArgs,
    /// All failed jobs of the queue that Redis keeps
    #[arg(long, conflicts_with = "one_job")]
    all: bool,
    /// Of all, only those whose error has this text, or with this name, or of a listed cause:ID. * stands for any text
    #[arg(
        long = "match",
        value_name = "TEXT",
        requires = "all",
        conflicts_with = "one_job"
    )]
    pattern: Option<JobPattern>,
    #[command(flatten)]
    cluster: ClusterArgs,
}

/// What these two commands do with failed jobs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verb {
    Retry,
    Remove,
}

impl Verb {
    fn action(self) -> JobAction {
        match self {
            Self::Retry => JobAction::Retry,
            Self::Remove => JobAction::Remove,
        }
    }
}

pub async fn run(verb: Verb, args: JobRequestArgs) -> Result<(), Failure> {
    let JobRequestArgs {
        name: queue,
        job,
        all,
        pattern,
        cluster: cluster_args,
    } = args;
    let jobs = job.selector(queue.clone(), pattern);
    let action = verb.action();
    let for_task = cluster_args.command(&invocation_for_task(verb, &queue));
    if jobs.id.is_none() && !all {
        return Err(Failure::Usage(format!(
            "{} is for the jobs of a queue: write the id of a job, or --all. If {queue} is a \
             schedule or a startup task, run: {for_task}",
            action.verb()
        )));
    }

    let cluster = cluster_args.connect().await?;
    let resource = cluster.resource().await?;
    let app = cluster.read(&resource, 1).await?;
    if let Some(obstacle) = app.obstacle_to_request(action) {
        return Err(anyhow!(obstacle).into());
    }
    match queues::check_exists(&cluster, &app, &queue).await {
        Err(Failure::Usage(_)) if check_name(&resource, &app, &queue).is_ok() => {
            let purpose = match verb {
                Verb::Retry => "repeat its work",
                Verb::Remove => "clear its failed ticks",
            };
            return Err(Failure::Usage(format!(
                "{queue} is no queue: to {purpose}, run: {for_task}"
            )));
        }
        checked => checked?,
    }

    let list = cluster_args.command(&Invocation::new("queues", &[&queue]).with(["--failed"]));
    let failed = read_selected(&cluster, &app, &jobs, &list).await?;
    let until = request_until(&failed, jiff::Timestamp::now()).map_err(|why| anyhow!(why))?;
    let request = JobRequest::new(action, jobs, until, &cluster.user().await);
    announce(verb, &request.jobs, &failed).await?;
    cluster
        .request(&UserRequest::Add(Request::FailedJobs(request.clone())))
        .await?;
    warn_if_operator_is_down(&cluster).await;

    let requested_at = Instant::now();
    while requested_at.elapsed() < MAX_WAIT {
        tokio::time::sleep(POLL_INTERVAL).await;
        if let Some(receipt) = receipt(&cluster, &request).await {
            terminal::print(&result(verb, &receipt, &list)?);
            return Ok(());
        }
    }
    let state = match verb {
        Verb::Retry => "back",
        Verb::Remove => "removed",
    };
    Err(anyhow!(
        "not all jobs are {state} yet. The request stays: it needs the operator and a leader; \
         to check both: {}",
        cluster_args.doctor()
    )
    .into())
}

/// Reads the jobs of a request. It fails if there is none, or if an id is not unique.
async fn read_selected(
    cluster: &Cluster,
    app: &App,
    jobs: &JobSelector,
    list: &str,
) -> Result<FailedJobs, Failure> {
    let failed = cluster
        .failed_jobs(app, jobs, None)
        .await
        .map_err(Failure::Cluster)?;
    if failed.jobs.is_empty() && failed.problem.is_none() {
        let found = match jobs.id {
            Some(_) => cluster.jobs(app, jobs).await.ok(),
            None => None,
        };
        let why = why_not_failed(found.as_ref(), &EN);
        return Err(anyhow!("{why} To list the failed jobs: {list}").into());
    }
    if jobs.id.is_some() || failed.jobs.is_empty() {
        only_job(&failed.clone().into(), &EN)?;
    }
    Ok(failed)
}

/// Says what is at stake. On a terminal, the removal of all jobs needs a yes.
async fn announce(verb: Verb, jobs: &JobSelector, failed: &FailedJobs) -> Result<(), Failure> {
    if let Some(problem) = &failed.problem {
        eprintln!(
            "warning: there may be more jobs: {}",
            terminal::sanitize(problem)
        );
    }
    match verb {
        Verb::Retry if has_stalled_job(failed) => eprintln!("warning: {}", EN.explain_stalled),
        Verb::Remove if jobs.id.is_none() => {
            let queue = terminal::escaped(&jobs.queue);
            eprintln!(
                "Failed jobs of {queue} to remove, with their data: {}",
                number(failed.total)
            );
            // A person who knows one cause may not expect the others.
            for cause in failed.causes.iter().flat_map(|causes| &causes.rows) {
                eprintln!(
                    "{:>9}   {}",
                    number(cause.jobs),
                    terminal::sanitize(&cause.error)
                );
            }
            if terminal::is_interactive() && !terminal::confirm("Remove them?").await? {
                return Err(anyhow!("no job was removed").into());
            }
        }
        Verb::Retry | Verb::Remove => {}
    }
    Ok(())
}

/// Returns the result of a request that has ended. After an error, the next poll tries again.
async fn receipt(cluster: &Cluster, request: &JobRequest) -> Option<JobReceipt> {
    let resource = cluster.resource().await.ok()?;
    let app = cluster.read(&resource, 1).await.ok()?;
    app.job_receipts
        .into_iter()
        .find(|receipt| receipt.request == *request)
}

/// Describes a result. `list` is the command that lists the failed jobs.
fn result(verb: Verb, receipt: &JobReceipt, list: &str) -> Result<String, Failure> {
    let next = format!("To list those that fail again: {list}");
    let count = number(receipt.count);
    match (verb, receipt.count, receipt.skipped) {
        (_, 0, 0) => Err(anyhow!(
            "no job was {}, because somebody has retried or removed it meanwhile. To list the \
             failed ones: {list}",
            if verb == Verb::Retry {
                "retried"
            } else {
                "removed"
            }
        )
        .into()),
        (Verb::Retry, ..) => Ok(format!("{} {next}\n", fill(EN.jobs_retried, &[&count]))),
        (Verb::Remove, _, 0) => Ok(fill(EN.jobs_removed, &[&count]) + "\n"),
        (Verb::Remove, _, skipped) => Err(anyhow!(
            "jobs removed: {count}; jobs that stay: {}. {}",
            number(skipped),
            EN.jobs_stay
        )
        .into()),
    }
}

/// Returns the command that does the same for the failed work of a schedule or startup task.
fn invocation_for_task(verb: Verb, name: &str) -> Invocation {
    let run = Invocation::new("run", &[name]);
    match (verb, TaskId::parse(name)) {
        (Verb::Remove, _) => Invocation::new("dismiss", &[name]),
        (Verb::Retry, TaskId::Schedule(_) | TaskId::Shard(..)) => run.with(["--failed"]),
        (Verb::Retry, TaskId::Native(_) | TaskId::Startup(_)) => run,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_reports_the_number_in_its_receipt_and_fails_if_it_has_left_jobs() {
        for (verb, count, skipped, is_success, text) in [
            (Verb::Remove, 1200, 0, true, "Jobs removed: 1,200."),
            (Verb::Remove, 0, 0, false, "no job was removed"),
            (
                Verb::Remove,
                2,
                1,
                false,
                "jobs removed: 2; jobs that stay: 1.",
            ),
            (Verb::Retry, 7, 0, true, "Jobs back in the queue: 7."),
            (Verb::Retry, 0, 0, false, "no job was retried"),
        ] {
            let request = JobRequest::new(
                verb.action(),
                JobSelector::default(),
                crate::fixtures::now(),
                "mei",
            );
            let receipt = JobReceipt {
                request,
                count,
                skipped,
            };
            let shown = result(verb, &receipt, "list");
            assert_eq!(shown.is_ok(), is_success);
            let shown = shown.unwrap_or_else(|failure| failure.to_string());
            assert!(shown.contains(text), "{shown}");
        }
    }
}
