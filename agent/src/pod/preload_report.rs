//! Learns whether the app has loaded the preload.
//!
//! A start script that replaces `NODE_OPTIONS` drops the preload. The app then answers as usual,
//! but on the Redis of its image, which the data may have left. So the gate of a new pod stays
//! closed until the preload has reported.
//!
//! The report is a connection to a socket of its own, because each connection to that of
//! [`Processes`] counts as a worker process, and needs private names of the framework.
//!
//! [`Processes`]: crate::app::processes::Processes

use std::future::pending;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use cabloy_model::names::PRELOAD_SOCKET;

use super::Pod;
use crate::app::processes::listen_at;
use crate::log::OrLog as _;

/// Delay after an error of the socket.
const ACCEPT_DELAY: Duration = Duration::from_secs(1);

impl Pod {
    /// Returns whether the app should have the preload, which has not reported to this agent.
    pub(crate) fn lacks_preload(&self) -> bool {
        let processes = self.processes.borrow();
        self.needs_preload && !processes.have_preload && !processes.have_connected()
    }

    /// Returns whether that keeps the gate closed. It closes no gate that was open before the agent
    /// restarted.
    pub(crate) fn awaits_preload(&self) -> bool {
        self.lacks_preload() && !*self.gate.borrow()
    }
}

/// Records the first report. It never returns, because the agent stops if one of its tasks ends.
pub(crate) async fn receive_report(pod: Arc<Pod>, state_dir: PathBuf) {
    let socket = state_dir.join(PRELOAD_SOCKET);
    let Some(listener) = listen_at(&socket).or_log("listen for the preload") else {
        return pending().await;
    };
    // A process connects again when its connection ends. So this one stays open, and the others
    // wait in the backlog, until the next agent needs them.
    let _connection = loop {
        if let Some(connection) = listener.accept().await.or_log("accept the preload") {
            break connection;
        }
        tokio::time::sleep(ACCEPT_DELAY).await;
    };
    tracing::debug!("the app has loaded the preload");
    pod.processes
        .send_modify(|processes| processes.have_preload = true);
    pending::<()>().await;
}
