//! Announces the version of this agent's configuration on the masters, and reads those of the other agents.
//!
//! An agent cannot know from its own files that kubelet has stopped delivering them.
//! [`cabloy_engine::config_version`] decides what to announce, and when the agent must leave the lease to others.

use std::sync::Arc;
use std::time::Duration;

use cabloy_engine::config_version::{Announcements, LIFETIME, OwnState, VersionMonitor};
use cabloy_model::names::KEY_PREFIX;
use futures::future::join_all;
use serde::de::DeserializeOwned;
use serde_json::json;
use tokio::time::timeout;

use crate::clock::{Clock as _, SystemClock};
use crate::config::files::LoadedConfig;
use crate::election::{Owner, Role};
use crate::log::OrLog as _;
use crate::redis::Server;
use crate::redis::error::classify;
use crate::redis::role_connections::RoleConnections;
use crate::runs::Runs;

/// Timeout of one master. A dead one must not delay the renewal on the others for long.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Never returns.
pub(crate) async fn compare_versions(runs: Arc<Runs>) {
    let connections = RoleConnections::default();
    let mut monitor = VersionMonitor::default();
    let mut config = runs.pod.config.clone();
    loop {
        let loaded = config.borrow_and_update().loaded.clone();
        let own = own_state(&runs, loaded.as_deref());
        match monitor.start_round(own, SystemClock.now()).zip(loaded) {
            Some((written, loaded)) => {
                if let Some(read) = on_masters(&connections, &loaded, written).await {
                    monitor.finish_round(read);
                }
            }
            None => connections.retain(|_| false),
        }

        let is_outdated = monitor.is_outdated(own.version);
        if *runs.has_outdated_config.borrow() != is_outdated {
            if is_outdated {
                tracing::warn!(
                    version = own.version,
                    "does not lead: other agents have a newer configuration"
                );
            } else {
                tracing::info!(version = own.version, "may lead again");
            }
            runs.has_outdated_config.send_replace(is_outdated);
        }

        // New files end the pause of an outdated agent. The others keep their rhythm, or each edit would make all of
        // them connect at once.
        tokio::select! {
            () = tokio::time::sleep(own.interval()) => {}
            Ok(()) = config.changed(), if is_outdated => {}
        }
    }
}

fn own_state(runs: &Runs, loaded: Option<&LoadedConfig>) -> OwnState {
    let role = runs
        .pod
        .elector()
        .map(|elector| elector.watch().borrow().clone());
    let leader_token = match &role {
        Some(Role::Leader(term)) => Some(term.token()),
        Some(Role::Follower {
            leader: Some(Owner::Agent { token, .. }),
        }) => Some(*token),
        _ => None,
    };
    OwnState {
        version: loaded.map_or(0, |loaded| loaded.file.operator_state.config_version),
        can_run_schedules: runs.can_run_schedules(),
        is_leading: matches!(role, Some(Role::Leader(_))),
        leader_token,
    }
}

/// Writes the announcements, and returns those that the masters hold then. Returns `None` if no master answers.
async fn on_masters(
    connections: &RoleConnections,
    loaded: &LoadedConfig,
    written: Announcements,
) -> Option<Announcements> {
    let mut commands = redis::pipe();
    let values = [
        ("leader", written.leader.map(|leader| json!(leader))),
        ("follower", written.follower.map(|version| json!(version))),
    ];
    for (name, value) in values {
        // Another installation may use the same masters, and has versions of its own.
        let installation = loaded
            .file
            .installation
            .as_ref()
            .map_or("", |known| &known.id);
        let cluster = &loaded.file.cluster;
        let key = format!("{KEY_PREFIX}{{{cluster}}}:config:{installation}:{name}");
        if let Some(value) = value {
            let arguments = (&key, value.to_string(), "EX", LIFETIME.as_secs());
            commands.cmd("SET").arg(arguments).ignore();
        }
        commands.get(key);
    }

    // During a move of the election, an outdated agent knows only the old masters.
    let masters: Vec<_> = loaded.masters.sets.values().flatten().collect();
    connections.retain(|address| masters.iter().any(|master| master.address() == address));
    let answers = masters
        .iter()
        .map(|master| exchange(connections, master, &commands));
    let answers = join_all(answers.collect::<Vec<_>>()).await;
    answers.into_iter().flatten().reduce(Announcements::merge)
}

async fn exchange(
    connections: &RoleConnections,
    master: &Server,
    commands: &redis::Pipeline,
) -> Option<Announcements> {
    let answer = async {
        let mut connection = connections.connection(&master.address(), master).await?;
        let answer = commands.query_async(&mut connection).await;
        answer.map_err(|error| classify(&error))
    };
    let (leader, follower) = timeout(TIMEOUT, answer)
        .await
        .or_log("compare the versions of the configuration in time")?
        .or_log("compare the versions of the configuration")?;
    Some(Announcements {
        leader: parse(leader),
        follower: parse(follower),
    })
}

fn parse<T: DeserializeOwned>(text: Option<String>) -> Option<T> {
    serde_json::from_str(&text?).or_log("read an announced version")
}
