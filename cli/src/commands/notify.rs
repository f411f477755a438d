//! `cabloy notify test`: lets the leader send a message, because only its pod has the real addresses and network.

use std::time::Instant;

use anyhow::anyhow;
use cabloy_model::reports::agent_status::ReceiverStatus;
use cabloy_model::request::Request;
use clap::{Args, ValueEnum};
use jiff::Timestamp;

use crate::cluster::ClusterArgs;
use crate::exit_code::Failure;
use crate::leader_wait::{MAX_WAIT, wait_before_poll, warn_if_operator_is_down};
use crate::terminal::Styled;
use crate::user_request::UserRequest;

/// Options of `cabloy notify`.
#[derive(Debug, Args)]
pub struct NotifyArgs {
    /// Send a test message with its mentions, and show the answer of each receiver
    action: Action,
    #[command(flatten)]
    cluster: ClusterArgs,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Action {
    Test,
}

pub async fn run(
    NotifyArgs {
        action: Action::Test,
        cluster: cluster_args,
    }: NotifyArgs,
) -> Result<(), Failure> {
    let cluster = cluster_args.connect().await?;
    let resource = cluster.resource().await?;
    if resource.spec.notifications.is_none() {
        return Err(anyhow!("the app has no receiver: write one in spec.notifications").into());
    }
    let app = cluster.read(&resource, 1).await?;
    if !app.leader_has_answered() {
        let why = app.summary_only.as_deref().unwrap_or("no pod leads");
        return Err(Failure::Cluster(format!("nothing was sent: {why}")));
    }
    let at = Timestamp::now();
    warn_if_operator_is_down(&cluster).await;
    let requested_at = Instant::now();
    cluster
        .request(&UserRequest::Add(Request::TestNotifications(at)))
        .await?;

    while requested_at.elapsed() < MAX_WAIT {
        wait_before_poll(requested_at).await;
        let receivers = cluster
            .read(&resource, 1)
            .await
            .map_or_default(|app| app.receivers);
        if !receivers.is_empty() && receivers.iter().all(|receiver| receiver.tested >= Some(at)) {
            return print_answers(&receivers);
        }
    }

    let doctor = cluster_args.doctor();
    Err(anyhow!(
        "no leader has sent the message. It needs the operator, a leader, and a right clock \
         on this computer; to see problems: {doctor}"
    )
    .into())
}

fn print_answers(receivers: &[ReceiverStatus]) -> Result<(), Failure> {
    for ReceiverStatus {
        name, kind, error, ..
    } in receivers
    {
        let answer = match error {
            Some(error) => Styled::alarm("failed").then(format!(" {error}")),
            None => "delivered".into(),
        };
        Styled::from(format!("{name} ({kind}): "))
            .then(answer)
            .then("\n")
            .print();
    }
    if receivers.iter().any(|receiver| receiver.error.is_some()) {
        return Err(Failure::Shown);
    }
    Ok(())
}
