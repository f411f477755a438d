//! Flags with which `CabloyJS` remembers that a startup has just run (`debounce`).
//!
//! `CabloyJS` sets a flag before the startup runs. The flag stays if the startup fails or its process dies, and the
//! next app to start then skips the startup. This module decides when flags are removed.
//! `crates/plan/src/validate/guard/startup_flags.rs` says which keys they are.
//!
//! So the agent removes flags while an app is down: those of another revision and, in Vona, those of a failed start.
//! The preload handles failed starts for each startup separately (`preload/debounce.cjs`), but in Vona only if it has
//! found the app and the agent.

use std::time::{Duration, Instant};

use cabloy_model::enums::Framework;
use cabloy_model::names::{CACHE_ROLE, WORKER_ROLE};
use cabloy_model::reports::agent_status::{AppFailure, AppStatus};
use redis::RedisResult;

use crate::bullmq::scan::Scan;
use crate::redis::dial::Connection;

/// Time after which a step of the search ends, so that the pod's next heartbeat is not late.
const MAX_STEP: Duration = Duration::from_millis(250);

/// A pause lasts as long as the search before it, but at most this time per `SCAN`.
const PAUSE_PER_SCAN: Duration = Duration::from_secs(1);

/// Phase of the app's start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AppPhase {
    /// No health check has finished yet.
    Unknown,
    /// Nothing listens on the app's port. Either its startups have not begun, or it has died. In Vona, its startups may
    /// also be running.
    Down,
    /// The app is running its startups, or hangs.
    Starting,
    /// The app responds with an error. Startups of its default tenant have failed, and the next request repeats them.
    Failing,
    /// The app is healthy.
    Healthy,
}

impl AppPhase {
    /// Returns the phase according to the last health check.
    #[must_use]
    pub fn of(app: &AppStatus) -> Self {
        match &app.failure {
            // A single failed check does not mean that a healthy app has stopped.
            _ if app.healthy => Self::Healthy,
            None => Self::Unknown,
            Some(AppFailure::Down) => Self::Down,
            Some(AppFailure::NoAnswer) => Self::Starting,
            Some(AppFailure::BadAnswer) => Self::Failing,
        }
    }

    /// Returns whether the app may be running its startups.
    #[must_use]
    pub fn may_be_starting(self) -> bool {
        matches!(self, Self::Down | Self::Starting | Self::Failing)
    }
}

/// Returns the Redis client with which the app sets the flags.
#[must_use]
pub fn client_name(framework: Framework) -> &'static str {
    match framework {
        Framework::Vona => WORKER_ROLE,
        Framework::Cabloy4 | Framework::Generic => CACHE_ROLE,
    }
}

/// Returns whether the existing flags would keep the app from running its startups.
///
/// The first pod of a revision finds the flags of the previous code. `other_starting_pods` is the number of other pods
/// whose apps are in their startups. These have set their own flags, which must stay.
#[must_use]
pub fn are_stale(
    framework: Framework,
    phase: AppPhase,
    is_first_pod: bool,
    other_starting_pods: u64,
) -> bool {
    match phase {
        AppPhase::Down if is_first_pod => true,
        AppPhase::Down | AppPhase::Failing => {
            framework == Framework::Vona && other_starting_pods == 0
        }
        AppPhase::Unknown | AppPhase::Starting | AppPhase::Healthy => false,
    }
}

/// Search for flags while the app stays in one phase.
///
/// A Vona app that crashes in its startups is always down, so one search for each phase would miss its later starts.
/// But Kubernetes doubles the delay of each restart, and so the searches get rarer too.
#[derive(Debug)]
pub(super) struct Search {
    pub phase: AppPhase,
    began: Instant,
    scan: Scan,
    /// Number of `SCAN` commands since the first key.
    scans: u32,
    due: Instant,
}

impl Search {
    pub(super) fn new(phase: AppPhase, now: Instant) -> Self {
        Self {
            phase,
            began: now,
            scan: Scan::default(),
            scans: 0,
            due: now,
        }
    }

    pub(super) fn is_due(&self, now: Instant) -> bool {
        now >= self.due
    }

    /// Removes flags for a short time. Returns their number, and whether the search has reached the last key.
    pub(super) async fn step(
        &mut self,
        connection: &mut Connection,
        pattern: &str,
    ) -> RedisResult<(u64, bool)> {
        let end = Instant::now() + MAX_STEP;
        let mut count = 0;
        while Instant::now() < end {
            let (flags, is_last) = self.scan.next(connection, pattern).await?;
            self.scans += 1;
            if !flags.is_empty() {
                let removed: u64 = redis::cmd("DEL").arg(flags).query_async(connection).await?;
                count += removed;
            }
            if is_last {
                self.finish(Instant::now());
                return Ok((count, true));
            }
        }
        Ok((count, false))
    }

    fn finish(&mut self, now: Instant) {
        let longest = PAUSE_PER_SCAN * std::mem::take(&mut self.scans);
        self.due = now + longest.min(now - self.began);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_searches_of_an_app_that_stays_down_get_rarer() {
        for (scans, expected) in [(1, 3_600), (100, 43), (1_000, 14)] {
            let start = Instant::now();
            let mut search = Search::new(AppPhase::Down, start);
            let mut searches = 0;
            for second in 0..3_600 {
                let now = start + Duration::from_secs(second);
                if search.is_due(now) {
                    search.scans = scans;
                    search.finish(now);
                    searches += 1;
                }
            }
            assert_eq!(searches, expected, "in an hour, with {scans} SCAN each");
        }
    }

    #[test]
    fn flags_are_removed_only_while_no_app_is_at_its_startups() {
        for (phase, is_first_pod, other_starting_pods, in_v4, in_vona) in [
            (AppPhase::Down, true, 3, true, true),
            (AppPhase::Down, false, 0, false, true),
            (AppPhase::Down, false, 1, false, false),
            (AppPhase::Failing, true, 0, false, true),
            (AppPhase::Failing, false, 1, false, false),
            (AppPhase::Starting, false, 0, false, false),
            (AppPhase::Unknown, true, 0, false, false),
            (AppPhase::Healthy, true, 0, false, false),
        ] {
            let stale = |framework| are_stale(framework, phase, is_first_pod, other_starting_pods);
            assert_eq!(
                stale(Framework::Cabloy4),
                in_v4,
                "{phase:?} {is_first_pod} {other_starting_pods}"
            );
            assert_eq!(
                stale(Framework::Vona),
                in_vona,
                "{phase:?} {is_first_pod} {other_starting_pods}"
            );
        }
    }
}
