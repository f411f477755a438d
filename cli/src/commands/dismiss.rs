//! `cabloy dismiss`: removes the failed and missed ticks of a schedule from its list, without running them.

use std::time::Instant;

use anyhow::anyhow;
use cabloy_diagnosis::texts::EN;
use cabloy_model::request::Request;
use cabloy_model::task_id::TaskId;
use clap::Args;

use crate::cluster::ClusterArgs;
use crate::exit_code::{Failure, needs_takeover};
use crate::leader_wait::{MAX_WAIT, read_with_leader, wait_before_poll, warn_if_operator_is_down};
use crate::model::failed_ticks::Repair;
use crate::user_request::UserRequest;
use crate::{format, terminal};

/// Options of `cabloy dismiss`.
#[derive(Debug, Args)]
pub struct DismissArgs {
    /// Name of a schedule
    name: String,
    #[command(flatten)]
    cluster: ClusterArgs,
}

pub async fn run(args: DismissArgs) -> Result<(), Failure> {
    let name = &args.name;
    match TaskId::parse(name) {
        TaskId::Startup(_) => {
            return Err(Failure::Usage(
                "a startup task has no ticks: name a schedule".to_owned(),
            ));
        }
        TaskId::Native(_) => return Err(needs_takeover("dismiss its failed ticks")),
        TaskId::Schedule(_) | TaskId::Shard(..) => {}
    }

    let cluster = args.cluster.connect().await?;
    let read = async || cluster.read(&cluster.resource().await?, 1).await;
    let app = read_with_leader(&cluster, name).await?;
    let failed = Repair::find(&app, name)?;
    let Some(until) = failed.last_failure() else {
        terminal::print(&format!(
            "No tick of {name} has failed or was missed. Nothing was changed.\n"
        ));
        return Ok(());
    };
    let request = Request::Dismiss(name.clone(), until);
    cluster.request(&UserRequest::Add(request)).await?;

    warn_if_operator_is_down(&cluster).await;
    let requested_at = Instant::now();
    while requested_at.elapsed() < MAX_WAIT {
        wait_before_poll(requested_at).await;
        // Another pod may be taking over.
        let Ok(latest) = read().await else { continue };
        let Ok(left) = Repair::find(&latest, name) else {
            continue;
        };
        if !left.is_dismissed(until) {
            continue;
        }

        let zone = format::local_zone();
        if left.last_failure().is_some() {
            let lines = left.lines(&EN, &zone).join("\n");
            return Err(
                anyhow!("{name} has failed again meanwhile, so these stay:\n{lines}").into(),
            );
        }
        for line in failed.lines(&EN, &zone) {
            terminal::print(&format!("dismissed: {line}\n"));
        }
        if failed.unlisted > 0 {
            let ticks = EN.ticks(failed.unlisted);
            terminal::print(&format!("dismissed: {ticks} that the list had dropped\n"));
        }
        return Ok(());
    }

    let doctor = args.cluster.doctor();
    Err(anyhow!(
        "the ticks are still listed, and the request stays: it needs the operator and a leader; \
         to check both: {doctor}"
    )
    .into())
}
