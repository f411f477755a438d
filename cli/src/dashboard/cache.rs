//! Keeps the last state of each app, so that pages share a read and outlive a silent cluster. Only
//! the age of a state decides whether a page may show it as the present one.

use super::access::Access;
use super::source::Source;
use crate::exit_code::Failure;
use crate::model::app::App;
use jiff::{SignedDuration, Timestamp};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::time::{Instant, timeout};

pub(super) struct Shared {
    pub access: Access,
    pub source: Source,
    pub apps: Mutex<BTreeMap<String, Arc<Entry>>>,
    /// Time of the last request that was accepted for each app.
    pub accepted_at: Mutex<BTreeMap<String, Instant>>,
    /// Time of the recent requests that start runs, by their app, kind and schedule.
    pub sent_at: Mutex<BTreeMap<[String; 3], Timestamp>>,
}

/// Time for which a confirmation warns that the user has made such a request. The browser's Back leads to it again.
const SENT_SHOWN_FOR: SignedDuration = SignedDuration::from_hours(1);

/// Time for which pages confirm a request. Its effect normally shows sooner.
const RECEIPT_SHOWN_FOR: Duration = Duration::from_secs(8);

/// Maximum age of a state that counts as the present one. Pages share a read for five seconds, and
/// a silent agent delays the next one by five more.
const FRESH_FOR: Duration = Duration::from_secs(15);

/// Time for which a page waits for a new state, if it has a fresh one to show.
const SHORT_WAIT: Duration = Duration::from_secs(1);

/// Time for which it waits if the last state is old. It then shows that state with its age.
pub(super) const LONG_WAIT: Duration = Duration::from_secs(8);

/// Timeout of a read. A connection that hangs would otherwise block all later reads.
const READ_TIMEOUT: Duration = Duration::from_mins(1);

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
    /// Start of the read that has returned `app`. No part of the state is older.
    since: Instant,
    at: Instant,
    /// Whether a request was made since.
    is_outdated: bool,
    pub error: Option<String>,
}

impl Snapshot {
    /// Returns whether the state will still be fresh after `delay`.
    fn is_fresh_in(&self, delay: Duration) -> bool {
        self.since.elapsed() + delay <= FRESH_FOR
    }
}

impl Entry {
    /// Returns the state for a page. One that is not fresh has an error, at least `too_slow`.
    ///
    /// `source` reads the app. It is not awaited if the last read is younger than `max_age`.
    pub(super) async fn state(
        self: Arc<Self>,
        source: impl Future<Output = Result<App, Failure>> + Send + 'static,
        max_age: Duration,
        too_slow: &str,
    ) -> Result<Snapshot, Failure> {
        let wait = match self.snapshot() {
            Some(last) if last.error.is_some() || last.is_fresh_in(SHORT_WAIT) => SHORT_WAIT,
            Some(_) => LONG_WAIT,
            None => READ_TIMEOUT,
        };
        // The read continues after this page, so that the next one gets its result.
        let read = tokio::spawn(Arc::clone(&self).read(source, max_age));
        let mut snapshot = match timeout(wait, read).await {
            Ok(read) => read.map_err(anyhow::Error::from)??,
            Err(_) => self
                .snapshot()
                .ok_or_else(|| Failure::Cluster(too_slow.to_owned()))?,
        };
        if !snapshot.is_fresh_in(Duration::ZERO) {
            snapshot.error.get_or_insert_with(|| too_slow.to_owned());
        }
        Ok(snapshot)
    }

    /// Reads an app, unless it was read a moment ago. If the cluster does not answer, returns the
    /// last state.
    async fn read(
        self: Arc<Self>,
        source: impl Future<Output = Result<App, Failure>>,
        max_age: Duration,
    ) -> Result<Snapshot, Failure> {
        let _reading = self.reading.lock().await;
        let snapshot = self.snapshot();
        if let Some(snapshot) = snapshot
            .clone()
            .filter(|snapshot| !snapshot.is_outdated && snapshot.at.elapsed() < max_age)
        {
            return Ok(snapshot);
        }
        let since = Instant::now();
        let read = timeout(READ_TIMEOUT, source).await.unwrap_or_else(|_| {
            let seconds = READ_TIMEOUT.as_secs();
            Err(Failure::Cluster(format!(
                "the cluster has not answered within {seconds} s"
            )))
        });
        let at = Instant::now();
        let new = match (read, snapshot) {
            (Ok(app), _) => Ok(Snapshot {
                app: Arc::new(app),
                since,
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
        self.set(new.as_ref().ok().cloned());
        new
    }

    fn snapshot(&self) -> Option<Snapshot> {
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

    /// Returns the last state of an app, without a read.
    pub(super) fn last_state(&self, app: &str) -> Option<Snapshot> {
        self.apps().get(app)?.snapshot()
    }

    /// Returns the recent requests that start runs.
    pub(super) fn sent(&self) -> MutexGuard<'_, BTreeMap<[String; 3], Timestamp>> {
        let mut sent = self.sent_at.lock().unwrap_or_else(PoisonError::into_inner);
        let now = Timestamp::now();
        sent.retain(|_, at| now.duration_since(*at) < SENT_SHOWN_FOR);
        sent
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
}

#[cfg(test)]
mod tests {
    use tokio::time::{advance, sleep};

    use super::*;

    const MAX_AGE: Duration = Duration::from_secs(5);

    /// Returns what a page shows if the cluster answers with `message` after `delay` seconds.
    async fn shown(entry: &Arc<Entry>, message: &'static str, delay: u64) -> String {
        let source = async move {
            sleep(Duration::from_secs(delay)).await;
            Ok(App {
                message: message.to_owned(),
                ..crate::fixtures::state(&serde_json::json!({}))
            })
        };
        match Arc::clone(entry).state(source, MAX_AGE, "slow").await {
            Ok(Snapshot {
                app, error: None, ..
            }) => app.message.clone(),
            Ok(Snapshot { app, .. }) => format!("old {}", app.message),
            Err(_) => "error".to_owned(),
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_page_shows_a_state_of_the_last_seconds_or_marks_it_as_old() {
        for (age, delay, expected) in [
            (6, 0, "down"),
            (6, 5, "ok"),
            (720, 5, "down"),
            (720, 3_600, "old ok"),
            (15, 3_600, "old ok"),
        ] {
            let entry = Arc::default();
            assert_eq!(shown(&entry, "ok", 0).await, "ok");
            advance(Duration::from_secs(age)).await;
            assert_eq!(
                shown(&entry, "down", delay).await,
                expected,
                "{age} {delay}"
            );
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_read_that_hangs_does_not_block_later_ones() {
        let entry = Arc::default();
        assert_eq!(shown(&entry, "ok", 3_600).await, "error");
        assert_eq!(shown(&entry, "ok", 0).await, "ok");
        advance(FRESH_FOR).await;
        assert_eq!(shown(&entry, "down", 3_600).await, "old ok");
        advance(READ_TIMEOUT).await;
        assert_eq!(shown(&entry, "down", 3_600).await, "old ok");
        advance(MAX_AGE).await;
        assert_eq!(shown(&entry, "down", 0).await, "down");
    }

    #[tokio::test(start_paused = true)]
    async fn the_result_of_a_long_read_is_old_when_it_arrives() {
        assert_eq!(shown(&Arc::default(), "ok", 30).await, "old ok");
    }
}
