//! `cabloy resume`: starts suspended schedules again.

use cabloy_crds::resource::CabloyCluster;
use cabloy_model::syntax::invocation::Invocation;

use crate::exit_code::Failure;
use crate::suspension::{Action, SuspendArgs, await_leader};
use crate::terminal;
use crate::user_request::{Names, UserRequest, includes, suspended_by_manifest};

pub async fn run(args: SuspendArgs) -> Result<(), Failure> {
    let cluster = args.cluster.connect().await?;
    let resource = cluster.resource().await?;
    let still_suspended = suspended_by_manifest(&resource, &args.names());
    cluster.request(&UserRequest::Resume(args.names())).await?;
    await_leader(&cluster, &args, Action::Resume).await?;
    terminal::print(&format!("{} no longer suspended.\n", args.subject()));
    for name in still_suspended {
        terminal::print(&format!(
            "{name} stays suspended: its manifest has `suspend: true`.\n"
        ));
    }
    for name in paused(&resource, &args.names()) {
        terminal::print(&format!(
            "{name} is paused after a failure. A manual run ends the pause: {}\n",
            args.cluster.command(&Invocation::new("run", &[name]))
        ));
    }
    Ok(())
}

/// Returns the schedules that are paused after a failure.
fn paused<'a>(resource: &'a CabloyCluster, names: &Names) -> Vec<&'a str> {
    resource
        .status
        .iter()
        .flat_map(|status| &status.schedules)
        .filter(|schedule| schedule.paused == Some(true) && includes(names, &schedule.name))
        .map(|schedule| schedule.name.as_str())
        .collect()
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use serde_json::json;

    use super::*;
    use crate::fixtures::shop;

    #[test]
    fn resume_names_what_it_cannot_start() {
        let mut shop = shop(&json!({}));
        shop.spec.schedules[0].suspend = Some(true);
        shop.status.as_mut().unwrap().schedules[1].paused = Some(true);
        let these = |name: &str| Names::These(vec![name.to_owned()]);
        assert_eq!(
            suspended_by_manifest(&shop, &Names::All),
            ["nightly-report"]
        );
        assert_matches!(suspended_by_manifest(&shop, &these("restock"))[..], []);
        assert_eq!(paused(&shop, &Names::All), ["restock"]);
        assert_matches!(paused(&shop, &these("cleanup"))[..], []);
    }
}
