//! `cabloy suspend` and `cabloy resume`: stop schedules and start them again, without an edit of the manifest.

use anyhow::anyhow;
use cabloy_crds::CabloyCluster;
use cabloy_crds::task_id::TaskId;
use clap::Args;

use crate::{
    cluster::ClusterArgs,
    failure::Failure,
    text,
    user_request::{Names, UserRequest},
};

/// Options of both commands.
#[derive(Debug, Args)]
pub struct SuspendArgs {
    /// Names of schedules
    #[arg(value_name = "NAME", required_unless_present = "all")]
    names: Vec<String>,
    /// All schedules of the app
    #[arg(long, conflicts_with = "names")]
    all: bool,
    #[command(flatten)]
    cluster: ClusterArgs,
}

impl SuspendArgs {
    fn names(&self) -> Names {
        if self.all {
            Names::All
        } else {
            Names::These(self.names.clone())
        }
    }

    /// Returns the schedules as the subject of a sentence.
    fn subject(&self) -> String {
        match &self.names[..] {
            [] => "All schedules are".to_owned(),
            [name] => format!("{name} is"),
            names => format!("{} are", names.join(", ")),
        }
    }
}

/// Runs `cabloy suspend`.
pub async fn suspend(args: SuspendArgs) -> Result<(), Failure> {
    let cluster = args.cluster.connect().await?;
    cluster.request(&UserRequest::Suspend(args.names())).await?;
    let names = if args.all {
        "--all".to_owned()
    } else {
        args.names.join(" ")
    };
    text::print(&format!(
        "{} suspended. Open runs continue. Ticks until `{} {names}` never run.\n",
        args.subject(),
        args.cluster.command("resume"),
    ));
    Ok(())
}

/// Runs `cabloy resume`.
pub async fn resume(args: SuspendArgs) -> Result<(), Failure> {
    let cluster = args.cluster.connect().await?;
    let resource = cluster.resource().await?;
    let held = held_by_manifest(&resource, &args.names());
    if !held.is_empty() && !args.all {
        return Err(Failure::No(anyhow!(
            "the manifest has `suspend: true` for {}: change it there",
            held.join(", ")
        )));
    }
    cluster.request(&UserRequest::Resume(args.names())).await?;
    text::print(&format!("{} no longer suspended.\n", args.subject()));
    for name in held {
        text::print(&format!(
            "{name} stays suspended: its manifest has `suspend: true`.\n"
        ));
    }
    for name in paused(&resource, &args.names()) {
        text::print(&format!(
            "{name} is paused after a failure. A manual run ends the pause: {} {name}\n",
            args.cluster.command("run")
        ));
    }
    Ok(())
}

fn includes(names: &Names, name: &str) -> bool {
    match names {
        Names::All => true,
        Names::These(names) => names.iter().any(|it| TaskId::parse(it).includes(name)),
    }
}

/// Returns the schedules that the manifest itself suspends.
fn held_by_manifest<'a>(resource: &'a CabloyCluster, names: &Names) -> Vec<&'a str> {
    let schedules = resource.spec.schedules.iter();
    schedules
        .filter(|it| {
            it.suspend == Some(true) && it.names().iter().any(|name| includes(names, name))
        })
        .map(|it| it.name.as_str())
        .collect()
}

/// Returns the schedules that are paused after a failure.
fn paused<'a>(resource: &'a CabloyCluster, names: &Names) -> Vec<&'a str> {
    let schedules = resource.status.iter().flat_map(|it| &it.schedules);
    schedules
        .filter(|it| it.paused == Some(true) && includes(names, &it.name))
        .map(|it| it.name.as_str())
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::fixtures::shop;

    #[test]
    fn resume_names_what_it_cannot_start() {
        let mut shop = shop(&json!({}));
        shop.spec.schedules[0].suspend = Some(true);
        shop.status.as_mut().unwrap().schedules[1].paused = Some(true);
        let these = |name: &str| Names::These(vec![name.to_owned()]);
        assert_eq!(held_by_manifest(&shop, &Names::All), ["nightly-report"]);
        assert!(held_by_manifest(&shop, &these("restock")).is_empty());
        assert_eq!(paused(&shop, &Names::All), ["restock"]);
        assert!(paused(&shop, &these("cleanup")).is_empty());
    }
}
