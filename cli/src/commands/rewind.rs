//! `cabloy rewind`: lets schedules run again after the clock of Redis was ahead.

use std::time::Instant;

use anyhow::anyhow;
use cabloy_model::problem::ProblemKind;
use cabloy_model::request::{Request, new_id};
use clap::Args;
use jiff::Timestamp;

use crate::cluster::{Cluster, ClusterArgs};
use crate::exit_code::Failure;
use crate::leader_wait::{MAX_WAIT, POLL_INTERVAL, warn_if_operator_is_down};
use crate::terminal;
use crate::user_request::UserRequest;

/// Number of reads after which the request is repeated. The leader learns of a corrected clock only with its next
/// command to Redis. A request that reaches it earlier has no effect.
const POLLS_PER_REQUEST: u128 = 10;

/// Options of `cabloy rewind`.
#[derive(Debug, Args)]
pub struct RewindArgs {
    #[command(flatten)]
    cluster: ClusterArgs,
}

pub async fn run(args: RewindArgs) -> Result<(), Failure> {
    let cluster = args.cluster.connect().await?;
    let names = await_report(&cluster).await?;
    if names.is_empty() {
        terminal::print("No schedule is known to be ahead of the clock. Nothing was changed.\n");
        return Ok(());
    }
    warn_if_operator_is_down(&cluster).await;
    let user = cluster.user().await;
    for poll in 0..MAX_WAIT.as_millis() / POLL_INTERVAL.as_millis() {
        if poll % POLLS_PER_REQUEST == 0 {
            let id = new_id(&user, Timestamp::now());
            cluster
                .request(&UserRequest::Add(Request::Rewind(id)))
                .await?;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        if ahead(&cluster).await?.is_some_and(|left| left.is_empty()) {
            terminal::print(&format!(
                "Set back: {}. Ticks that ran too early run again when they are due.\n",
                names.join(", ")
            ));
            return Ok(());
        }
    }
    Err(Failure::No(anyhow!(
        "the schedules are still ahead: correct the clock of Redis, and try again"
    )))
}

/// Waits until it is known which schedules are ahead. A step of the clock can cost the leader its lease.
async fn await_report(cluster: &Cluster) -> Result<Vec<String>, Failure> {
    let started = Instant::now();
    while started.elapsed() < MAX_WAIT {
        if let Some(names) = ahead(cluster).await? {
            return Ok(names);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Err(
        anyhow!("no pod leads, so it is unknown which schedules are ahead. Nothing was changed")
            .into(),
    )
}

/// Returns the schedules that are ahead of the clock. `None` if that is unknown, because no pod leads.
async fn ahead(cluster: &Cluster) -> Result<Option<Vec<String>>, Failure> {
    let app = cluster.read(&cluster.resource().await?, 1).await?;
    let names: Vec<_> = app
        .schedules
        .iter()
        .filter(|schedule| schedule.evaluation.problem == Some(ProblemKind::ClockAhead))
        .map(|schedule| schedule.name.clone())
        .collect();
    let lacks_report = app.leader.is_none() && !app.schedules.is_empty();
    if names.is_empty() && lacks_report {
        return Ok(None);
    }
    Ok(Some(names))
}
