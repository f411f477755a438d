//! Passes each new configuration to the two parts that cannot read it themselves: the app's client and the elector.
//!
//! The elector starts when the configuration first names masters, and then lives until the agent ends.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::{Identity, Pod};
use crate::app::AppClient;
use crate::config::files::LoadedConfig;
use crate::election::{self, Elector, MasterSets, Timing};
use crate::masters::memory::MemoryMaster;

/// Follows the configuration forever. The tasks of the elector run in `electors` until `end_election`.
pub(crate) async fn apply_config(
    pod: Arc<Pod>,
    memory: Option<MemoryMaster>,
    app_client: watch::Sender<Option<AppClient>>,
    electors: TaskTracker,
    end_election: CancellationToken,
) {
    let mut config = pod.config.clone();
    let mut borrowed = Vec::new();
    loop {
        let loaded = config.borrow_and_update().loaded.clone();
        if let Some(loaded) = loaded {
            let listener = super::expected_calls::listener(&loaded, &pod.identity);
            let client = Some(AppClient::of_file(&loaded.file, listener));
            if *app_client.borrow() != client {
                app_client.send_replace(client);
            }
            // A connection that is rarely used would otherwise stay on the server that the app has left.
            if borrowed
                .iter()
                .any(|name| !loaded.borrowed.contains_key(name))
            {
                tracing::debug!("closes the connections of roles, because a switchover has ended");
                pod.connections.retain(|_| false);
            }
            borrowed = loaded.borrowed.keys().cloned().collect();

            let masters = match &memory {
                Some(memory) => memory.clone().into(),
                None => loaded.masters.clone(),
            };
            configure_elector(&pod, &loaded, masters, &electors, &end_election);
        }
        if config.changed().await.is_err() {
            return;
        }
    }
}

fn configure_elector(
    pod: &Pod,
    loaded: &LoadedConfig,
    masters: MasterSets,
    electors: &TaskTracker,
    end_election: &CancellationToken,
) {
    let timing = Timing {
        ttl: Duration::from_millis(loaded.file.election.ttl_ms),
    };
    match pod.elector() {
        Some(elector) => elector.reconfigure(masters, timing),
        None if masters.is_empty() => {
            tracing::debug!("no election starts, because role redlock has no usable server");
        }
        None => {
            let Identity { pod: name, uid, .. } = pod.identity.clone();

            let elector = Elector::spawn(
                electors,
                end_election.clone(),
                election::Pod { name, uid },
                masters,
                timing,
                &loaded.file.cluster,
            );
            pod.elector.send_replace(Some(elector));
        }
    }
    if let Some(elector) = pod.elector() {
        elector.set_min_token(loaded.file.operator_state.token);
    }
}
