//! Decides the answer of `/readyz`.
//!
//! A pod must get no requests before its startup tasks and the app's own startups have succeeded. The answer never
//! depends on the leader, so an outage of the election takes no pod out of service.
//!
//! `preload/startups.cjs` decides in each process whether the app's own startups have succeeded.

use std::time::Duration;

use cabloy_model::enums::Framework;

use super::Pod;
use crate::config::files::LoadedConfig;

/// Timeout after which a pod becomes ready although its app neither reports nor passes the health check.
const FIRST_REPORT_TIMEOUT: Duration = Duration::from_mins(2);

/// Reason why a pod is not ready.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum NotReady {
    #[error("its gate is closed")]
    GateClosed,
    #[error("a process of the app has not finished its own startups")]
    AppStartups,
    #[error("no process of the app has reported its startups yet")]
    NoReport,
}

impl Pod {
    pub(crate) fn is_ready(&self) -> bool {
        self.readiness().is_ok()
    }

    /// The pod is ready when its gate is open and no process of the app reports an unfinished startup.
    pub(crate) fn readiness(&self) -> Result<(), NotReady> {
        if !*self.gate.borrow() {
            return Err(NotReady::GateClosed);
        }
        let Some(loaded) = self.loaded().filter(|loaded| loaded.file.preload_reports()) else {
            return Ok(());
        };
        let are_ready = self.processes.borrow().are_ready();
        // `None`: no process has reported its startups. The preload may not find them in this
        // version of the framework, and the pod must still become ready.
        match are_ready {
            Some(false) => Err(NotReady::AppStartups),
            None if self.expects_report(&loaded) => Err(NotReady::NoReport),
            Some(true) | None => Ok(()),
        }
    }

    /// Vona opens its port before its tenants have started, and kubelet would notice a change too late. So its pod
    /// waits for a first report or a passed health check.
    fn expects_report(&self, loaded: &LoadedConfig) -> bool {
        loaded.file.app.framework == Framework::Vona
            && loaded.app_redis.is_injected()
            && !self.app.borrow().healthy
            && self.app_age().is_none_or(|age| age < FIRST_REPORT_TIMEOUT)
    }
}
