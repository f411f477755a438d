//! Keeps the last state of each app, so that pages share a read and outlive a silent cluster.

use super::access::Access;
use super::source::Source;
use crate::exit_code::Failure;
use crate::model::app::App;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

pub(super) struct Shared {
    pub access: Access,
    pub source: Source,
    pub apps: Mutex<BTreeMap<String, Arc<Entry>>>,
    /// Time of the last request that was accepted for each app.
    pub accepted_at: Mutex<BTreeMap<String, Instant>>,
}

/// Time for which pages confirm a request. Its effect normally shows sooner.
const RECEIPT_SHOWN_FOR: Duration = Duration::from_secs(8);

/// Last state of an app. All tabs of a browser share it.
#[derive(Default)]
pub(super) struct Entry {
    snapshot: Mutex<Option<Snapshot>>,
    /// Held during a read, so that requests share its result.
    reading: tokio::sync::Mutex<()>,
}

/// State of an app, and the time and the error of the last attempt to read it.
#[derive(Clone)]
pub(super) struct Snapshot {
    pub app: Arc<App>,
    at: Instant,
    /// Whether a request was made since.
    is_outdated: bool,
    pub error: Option<String>,
}

impl Entry {
    pub(super) fn snapshot(&self) -> Option<Snapshot> {
        let snapshot = self.snapshot.lock().unwrap_or_else(PoisonError::into_inner);
        snapshot.clone()
    }

    fn set(&self, snapshot: Option<Snapshot>) {
        *self.snapshot.lock().unwrap_or_else(PoisonError::into_inner) = snapshot;
    }
}

impl Shared {
    pub(super) fn apps(&self) -> MutexGuard<'_, BTreeMap<String, Arc<Entry>>> {
        self.apps.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records that a request was accepted. The next page confirms it, and has a new state.
    pub(super) fn accept(&self, app: &str) {
        let mut accepted = self
            .accepted_at
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        accepted.insert(app.to_owned(), Instant::now());
        if let Some(entry) = self.apps().get(app) {
            let mut snapshot = entry
                .snapshot
                .lock()
                .unwrap_or_else(PoisonError::into_inner);
            // The state stays, so that a slow cluster does not delay the confirmation.
            if let Some(snapshot) = snapshot.as_mut() {
                snapshot.is_outdated = true;
            }
        }
    }

    pub(super) fn has_receipt(&self, app: &str) -> bool {
        let accepted = self
            .accepted_at
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        accepted
            .get(app)
            .is_some_and(|at| at.elapsed() < RECEIPT_SHOWN_FOR)
    }

    /// Reads an app, unless it was read a moment ago. If the cluster does not answer, returns the last state.
    pub(super) async fn read(
        self: Arc<Self>,
        name: String,
        entry: Arc<Entry>,
    ) -> Result<Snapshot, Failure> {
        let _reading = entry.reading.lock().await;
        let snapshot = entry.snapshot();
        let max_age = self.source.max_age();
        if let Some(snapshot) = snapshot
            .clone()
            .filter(|snapshot| !snapshot.is_outdated && snapshot.at.elapsed() < max_age)
        {
            return Ok(snapshot);
        }
        let read = self.source.app(&name).await;
        let at = Instant::now();
        let new = match (read, snapshot) {
            (Ok(app), _) => Ok(Snapshot {
                app: Arc::new(app),
                at,
                is_outdated: false,
                error: None,
            }),
            (Err(Failure::Cluster(message)), Some(snapshot)) => Ok(Snapshot {
                at,
                is_outdated: false,
                error: Some(message),
                ..snapshot
            }),
            (Err(failure), _) => Err(failure),
        };
        entry.set(new.as_ref().ok().cloned());
        new
    }
}
