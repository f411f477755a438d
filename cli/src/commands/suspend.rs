//! `cabloy suspend`: stops schedules without an edit of the manifest.

use cabloy_model::suspension::MAX_REASON;
use clap::Args;

use crate::exit_code::Failure;
use crate::suspension::{Action, SuspendArgs, await_leader};
use crate::terminal;
use crate::user_request;

/// Options of `cabloy suspend`.
#[derive(Debug, Args)]
pub struct SuspendWithReasonArgs {
    #[command(flatten)]
    schedules: SuspendArgs,
    /// Why they are suspended. The status shows it, with your name and the time
    #[arg(long, value_name = "TEXT", value_parser = parse_reason)]
    reason: Option<String>,
}

fn parse_reason(text: &str) -> Result<String, String> {
    if text.chars().count() > MAX_REASON {
        return Err(format!("write at most {MAX_REASON} characters"));
    }
    Ok(text.to_owned())
}

pub async fn run(args: SuspendWithReasonArgs) -> Result<(), Failure> {
    let SuspendWithReasonArgs {
        schedules: args,
        reason,
    } = args;
    let cluster = args.cluster.connect().await?;
    let person = cluster.user().await;
    let request = user_request::suspend(args.names(), &person, reason.as_deref());
    cluster.request(&request).await?;
    await_leader(&cluster, &args, Action::Suspend).await?;
    let resume = args.names().invocation("resume");
    terminal::print(&format!(
        "{} suspended. Open runs continue. Ticks that are due meanwhile never run.\n\
         To resume: {}\n",
        args.subject(),
        args.cluster.command(&resume),
    ));
    if args.all && crate::model::app::build::may_have_unlisted_native(&cluster.resource().await?) {
        terminal::print(&format!("{}\n", cabloy_diagnosis::texts::EN.not_watched));
    }
    Ok(())
}
