//! Remembers how far a pod's log was read, so that repeated reads yield each line once. This module does no I/O.
//!
//! The time of the last line is not enough. Lines can share a time, those of stdout and stderr can be slightly out of
//! order, and a query rounds its time to seconds. So reads overlap, and the cursor counts the lines in the overlap.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};

const OVERLAP: SignedDuration = SignedDuration::from_secs(2);

/// Position in the log of one pod.
#[derive(Debug, Default)]
pub struct LogCursor {
    /// Number of known lines with each time.
    known: BTreeMap<Timestamp, usize>,
    /// The same for the present read alone.
    present: BTreeMap<Timestamp, usize>,
    since: Option<Timestamp>,
}

impl LogCursor {
    /// Returns the time of the newest known line.
    pub fn newest(&self) -> Option<Timestamp> {
        self.known.last_key_value().map(|(at, _)| *at)
    }

    /// Starts a read, and returns the time from which to query. `None` stands for the whole log.
    pub fn start_read(&mut self) -> Option<Timestamp> {
        self.present.clear();
        let since = self.newest()?.checked_sub(OVERLAP).ok()?;
        self.known.retain(|at, _| *at >= since);
        self.since = Some(since);
        self.since
    }

    /// Records a line, and returns whether it is new.
    pub fn insert(&mut self, at: Timestamp) -> bool {
        if self.since.is_some_and(|since| at < since) {
            return false;
        }
        let present = self.present.entry(at).or_default();
        *present += 1;
        let known = self.known.entry(at).or_default();
        if *present <= *known {
            return false;
        }
        *known = *present;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_that_overlap_yield_each_line_once() {
        let log = [1_000, 7_600, 7_600, 7_599, 7_900, 20_000]
            .map(|millis| Timestamp::from_millisecond(millis).unwrap());
        let mut cursor = LogCursor::default();
        let mut lines = Vec::new();
        for written in [0, 2, 2, 3, 5, 6, 6] {
            cursor.start_read();
            lines.extend(
                log[..written]
                    .iter()
                    .copied()
                    .filter(|at| cursor.insert(*at)),
            );
        }
        assert_eq!(lines, log);
        assert_eq!(cursor.start_read().map(Timestamp::as_second), Some(18));
    }
}
