//! The agents' part of a switchover: they copy the keys, pause the app's processes, and commit.
//!
//! Every agent watches both servers and the [`register`] for the operator, which cannot reach Redis. Once the operator
//! permits it, one of them becomes the [`mover`]. It may end at any point, and the next one starts from the beginning.
//! `tests/sim/src/switchover.rs` is the model of the protocol.
//!
//! * [`prefixes`] finds the keys of the app, [`copy`] copies them, and [`lineage`] decides which may be deleted.
//! * [`watcher`] reports to the operator, and [`contact`] tells it a dead server from one that refuses.

mod contact;
mod copy;
mod lineage;
mod mover;
mod prefixes;
mod register;
mod watcher;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cabloy_model::switchover::{Location, Switchover, SwitchoverProgress};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::sleep;
use tokio_util::task::AbortOnDropHandle;
use tracing::Instrument as _;

use super::foreign_keys::Arrival;
use super::transfer::server::{Error, OpenServer};
use super::transfer::wait_reason::WaitReason;
use crate::config::files::LoadedConfig;
use crate::log::OrLog as _;
use crate::pod::Pod;
use crate::redis::Server;
use crate::redis::role_connections::RoleConnections;

/// Interval between polls, and between renewals of the mover's token.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Latest view of each open switchover, by its ID.
#[derive(Clone, Debug, Default)]
pub(crate) struct SwitchoverBoard(Arc<Mutex<BTreeMap<u64, SwitchoverProgress>>>);

impl SwitchoverBoard {
    pub(crate) fn all(&self) -> Vec<SwitchoverProgress> {
        self.0.lock().values().cloned().collect()
    }
}

/// Takes part in the switchovers of the configuration forever.
pub(crate) async fn carry_out_switchovers(pod: Arc<Pod>, board: SwitchoverBoard) {
    let mut config = pod.config.clone();
    let mut running = BTreeMap::<u64, (watch::Sender<Switchover>, AbortOnDropHandle<()>)>::new();
    loop {
        config.mark_unchanged();
        let loaded = pod.loaded();
        let open: BTreeMap<_, _> = loaded
            .iter()
            .flat_map(|loaded| &loaded.file.switchovers.open)
            .map(|spec| (spec.id, spec))
            .collect();
        running.retain(|id, _| open.contains_key(id));
        board.0.lock().retain(|id, _| open.contains_key(id));

        for (id, spec) in open {
            let (sender, _) = running.entry(id).or_insert_with(|| {
                let (sender, spec) = watch::channel(spec.clone());
                let work = take_part(Arc::clone(&pod), spec, board.clone());
                let span = tracing::info_span!("switchover", id);
                let task = AbortOnDropHandle::new(tokio::spawn(work.instrument(span)));
                (sender, task)
            });
            if *sender.borrow() != *spec {
                tracing::debug!(id, stage = ?spec.stage, "a switchover has changed");
                sender.send_replace(spec.clone());
            }
        }
        if config.changed().await.is_err() {
            return;
        }
    }
}

async fn take_part(pod: Arc<Pod>, spec: watch::Receiver<Switchover>, board: SwitchoverBoard) {
    tokio::join!(
        Box::pin(watcher::watch(&pod, spec.clone(), &board)),
        Box::pin(record_arrival(&pod, spec.clone())),
        Box::pin(mover::move_when_permitted(&pod, spec))
    );
}

/// Records which keys the new server has, without waiting for the permit. If the operator gives the switchover up, the
/// app writes there at once, and its keys can no longer be distinguished from foreign ones.
async fn record_arrival(pod: &Pod, specs: watch::Receiver<Switchover>) {
    let connections = RoleConnections::default();
    loop {
        let spec = specs.borrow().clone();
        let recorded = async {
            let to = connect(pod, &connections, &spec.to).await?;
            let loaded = loaded(pod)?;
            let arrival = Arrival::of_switchover(&spec, &[], &loaded.file);
            arrival.record(&to).await
        };
        if recorded.await.or_log("examine the new server").is_some() {
            return;
        }
        sleep(POLL_INTERVAL).await;
    }
}

fn loaded(pod: &Pod) -> Result<Arc<LoadedConfig>, Error> {
    pod.loaded()
        .ok_or(Error::Unable(WaitReason::NoConfiguration))
}

fn server_at(pod: &Pod, location: &Location) -> Result<Server, Error> {
    let server = loaded(pod)?.app_redis.server_at(location);
    server.map_err(|problem| Error::Unable(WaitReason::MissingSecret(problem.message.to_string())))
}

async fn connect(
    pod: &Pod,
    connections: &RoleConnections,
    location: &Location,
) -> Result<OpenServer, Error> {
    OpenServer::connect(server_at(pod, location)?, connections).await
}
