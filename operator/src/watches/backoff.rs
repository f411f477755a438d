//! Decides how long a watch pauses after an error.

use std::time::Duration;

use kube::runtime::utils::{Backoff, ResetTimerBackoff};
use rand::RngExt as _;

/// Pauses that double after each error, up to a maximum. They never end.
pub struct WatchBackoff {
    first: Duration,
    max: Duration,
    next: Duration,
}

impl WatchBackoff {
    /// For one watch. With kube's maximum of a minute, edits would wait that long after the API server is back.
    pub fn of_watch() -> impl Backoff {
        let pauses = Self::between(Duration::from_millis(250), Duration::from_secs(4));
        // Each attempt to list begins with an event that is no error, so only time without errors resets the pause.
        ResetTimerBackoff::new(pauses, Duration::from_secs(30))
    }

    /// For the controller, which gets the errors of all watches after their own pause.
    ///
    /// By default, it would stop reading all watches after each such error, for up to a minute. A restart of the API
    /// server causes dozens.
    pub fn none() -> Self {
        Self::between(Duration::ZERO, Duration::ZERO)
    }

    fn between(first: Duration, max: Duration) -> Self {
        Self {
            first,
            max,
            next: first,
        }
    }
}

impl Iterator for WatchBackoff {
    type Item = Duration;

    fn next(&mut self) -> Option<Duration> {
        let pause = self.next;
        self.next = (pause * 2).min(self.max);
        Some(pause.mul_f64(rand::rng().random_range(0.75..1.25)))
    }
}

impl Backoff for WatchBackoff {
    fn reset(&mut self) {
        self.next = self.first;
    }
}
