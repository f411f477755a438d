//! Lets any task check whether this agent still leads, without a request to the elector's task.
//!
//! A leader must stop making claims before its lease ends. So the elector writes the deadline, the time of day and the
//! records into a shared [`Term`], and the tasks of the leader read them there.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};

use cabloy_redlock::record::{Record, Records};
use jiff::Timestamp;
use parking_lot::RwLock;
use tokio_util::sync::CancellationToken;

use crate::clock::{Clock as _, Instant, SystemClock};

/// Time for which one agent leads, with one token. Cloning it is cheap.
#[derive(Clone, Debug)]
pub struct Term(pub(super) Arc<TermState>);

#[derive(Debug)]
pub(super) struct TermState {
    pub(super) token: u64,
    pub(super) since: Instant,
    pub(super) lost: CancellationToken,
    /// Time until which claims are allowed, in nanoseconds after boot.
    pub(super) claim_until: AtomicU64,
    /// Time of day minus time since boot, in nanoseconds. It comes from the median of the masters' clocks.
    pub(super) time_offset: AtomicI64,
    pub(super) intact_since: Option<Timestamp>,
    pub(super) records: RwLock<Records>,
}

impl Term {
    /// Returns the fencing token. It is higher than the tokens of all earlier terms.
    #[must_use]
    pub fn token(&self) -> u64 {
        self.0.token
    }

    /// Returns the start of the term.
    #[must_use]
    pub fn since(&self) -> Instant {
        self.0.since
    }

    /// Returns the cancellation token of the term. It is cancelled when claims are no longer allowed. This happens a
    /// safety margin before the lease ends, even if a renewal is pending. It happens immediately if the agent resigns.
    #[must_use]
    pub fn lost(&self) -> &CancellationToken {
        &self.0.lost
    }

    /// Returns whether a claim is allowed now. It reads the clock, and does not rely only on the timer of
    /// [`Term::lost`].
    #[must_use]
    pub fn may_claim(&self) -> bool {
        !self.0.lost.is_cancelled() && SystemClock.now() < self.claim_until()
    }

    /// Returns the time until which claims are allowed, according to the last renewal.
    #[must_use]
    pub fn claim_until(&self) -> Instant {
        Instant::from_nanos(self.0.claim_until.load(Ordering::Acquire))
    }

    /// Returns the time of day by the median of the masters' clocks. All agents agree on it, even if their own clocks
    /// differ.
    #[must_use]
    pub fn time(&self) -> Timestamp {
        time_of_day(self.0.time_offset.load(Ordering::Acquire))
    }

    /// Returns the time since which most masters have kept their data, if they tell.
    #[must_use]
    pub fn intact_since(&self) -> Option<Timestamp> {
        self.0.intact_since
    }

    /// Returns all records: those that the fenced read returned, and those written since.
    #[must_use]
    pub fn records(&self) -> Vec<Record> {
        self.with_records(|records, _, _| {
            records
                .values()
                .map(|record| Record::clone(record))
                .collect()
        })
    }

    /// Calls `read` with the current records, [`Term::time`] and [`Term::may_claim`].
    pub fn with_records<T>(&self, read: impl FnOnce(&Records, Timestamp, bool) -> T) -> T {
        let records = self.0.records.read();
        read(&records, self.time(), self.may_claim())
    }

    pub(super) fn update_records(&self, update: impl FnOnce(&mut Records)) {
        update(&mut self.0.records.write());
    }
}

/// Returns the time of day, which is `offset` nanoseconds ahead of the time since boot.
pub(super) fn time_of_day(offset: i64) -> Timestamp {
    let nanos = i128::from(SystemClock.now().as_nanos()) + i128::from(offset);
    Timestamp::from_nanosecond(nanos).unwrap_or_else(|_| SystemClock.utc())
}
