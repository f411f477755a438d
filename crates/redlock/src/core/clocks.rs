//! Compares the nodes' clocks with the agent's clock, and derives the time of day.
//!
//! A lock expires by the node's wall clock, and a lease by the agent's clock. So a lease is safe only while both clocks
//! keep pace. Each reply carries the node's time. It reveals a clock that jumped or runs too fast, and a machine that
//! was paused without its clock noticing.

use std::time::Duration;

use super::{Core, Node};
use crate::Timing;
use crate::clock::Instant;
use crate::rule::{Rule, Rules};

/// A new reading replaces a recent one only if it is more precise by this factor.
const MIN_PRECISION_GAIN: i128 = 10;

/// Difference between a node's clock and the agent's clock, in nanoseconds. The exact value is between `low` and
/// `high`, because the node read its clock at some time between the command and the reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Reading {
    at: Instant,
    low: i128,
    high: i128,
}

/// What the agent knows about a node's clock.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Clock {
    /// Reading to compare with, up to `ttl/4` old. `None` before the first reply.
    reading: Option<Reading>,
    /// Last time at which the clocks did not keep pace.
    last_anomaly: Option<Instant>,
}

impl Reading {
    /// `time` is in microseconds since 1970.
    pub(super) fn new(sent: Instant, received: Instant, time: u64) -> Self {
        let time = i128::from(time) * 1000;
        // Redis truncates to whole microseconds.
        Self {
            at: received,
            low: time - i128::from(received.as_nanos()),
            high: time + 999 - i128::from(sent.as_nanos()),
        }
    }

    /// Returns the uncertainty of the reading: the time until the reply arrived.
    fn width(&self) -> i128 {
        self.high - self.low
    }

    /// Returns whether the clocks kept pace between the two readings.
    fn agrees(&self, later: &Self) -> bool {
        let drift = nanos(Timing::drift_over(later.at.since(self.at)));
        later.low <= self.high + drift && later.high >= self.low - drift
    }
}

impl Clock {
    /// Returns whether a request sent at `sent` can grant a lease. It cannot if it was sent before the last clock
    /// anomaly: the node may have handled it before the anomaly, too.
    pub(super) fn trusted(&self, sent: Instant) -> bool {
        self.last_anomaly
            .is_none_or(|last_anomaly| sent > last_anomaly)
    }
}

impl Node {
    /// Stores the time of a reply. Returns `false` if the clocks did not keep pace since the stored reading.
    ///
    /// The stored reading is kept for `ttl/4`. If it were always the last reply, many small steps could hide a large
    /// one. After a slow reply the reading is imprecise, so a much more precise one replaces it at once.
    pub(super) fn read_clock(&mut self, timing: &Timing, rules: Rules, reading: Reading) -> bool {
        let Clock {
            reading: known,
            last_anomaly,
        } = &mut self.clock;
        let kept_pace = known.is_none_or(|earlier| earlier.agrees(&reading))
            || !rules.enforce(Rule::ClockCheck);
        if !kept_pace {
            (self.lease, *last_anomaly) = (None, Some(reading.at));
        }

        let is_old = |known: Reading| reading.at.since(known.at) >= timing.ttl / 4;
        let is_imprecise = |known: Reading| reading.width() * MIN_PRECISION_GAIN < known.width();
        if !kept_pace || known.is_none_or(|known| is_old(known) || is_imprecise(known)) {
            *known = Some(reading);
        }
        kept_pace
    }
}

impl Core {
    /// Returns the minimum difference between the time of day and the agent's clock, in nanoseconds: the median of all
    /// nodes. Returns `None` before the first reply.
    ///
    /// No tick is due before this time. So a minority of clocks that are ahead cannot run ticks too early. Nodes
    /// without a recent reading count as behind all others, because their clocks may have drifted since.
    #[must_use]
    pub fn time_offset(&self) -> Option<i128> {
        let readings = || self.nodes.iter().filter_map(|node| node.clock.reading);
        let newest = readings().map(|reading| reading.at).max()?;
        let mut known: Vec<_> = readings()
            .filter(|reading| newest.since(reading.at) <= self.timing.ttl)
            .map(|reading| reading.low)
            .collect();
        known.sort_unstable();
        let rank = if self.rules.enforce(Rule::MedianTime) {
            self.majority()
        } else {
            1
        };

        // Take the highest offset that a majority has reached. With fewer readings than that, take the lowest one.
        known.get(known.len().saturating_sub(rank)).copied()
    }

    /// Returns the time of day since which a majority has been intact, in nanoseconds since 1970. It has each record
    /// that was stored since then. Only nodes that have promised `token` count: the others may have restarted unnoticed.
    #[must_use]
    pub fn intact_since(&self, token: u64) -> Option<i128> {
        let voters = self.nodes.iter().filter(|node| node.promised == token);
        let mut times: Vec<_> = voters.filter_map(|node| node.intact_since).collect();
        times.sort_unstable();
        Some(times.get(self.majority() - 1)? + self.time_offset()?)
    }
}

pub(super) fn nanos(span: Duration) -> i128 {
    i128::try_from(span.as_nanos()).unwrap_or(i128::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000_000_000;

    /// Returns a reading from a reply after 1 ms. The node's clock is `ahead` ms ahead.
    fn at(seconds: u64, ahead: i64) -> Reading {
        let sent = Instant::from_nanos(seconds * SECOND);
        let time = (seconds * 1_000_000 + 500).saturating_add_signed(ahead * 1000);
        Reading::new(sent, sent + Duration::from_millis(1), time)
    }

    #[test]
    fn clocks_that_keep_pace_agree() {
        assert!(at(100, 0).agrees(&at(103, 0)));
        assert!(
            at(100, 5000).agrees(&at(103, 5031)),
            "one percent, and 2 ms for what is rounded"
        );
        assert!(at(100, 5000).agrees(&at(103, 4969)));
    }

    #[test]
    fn a_jump_shows_either_way() {
        for jump in [-5000, -40, 40, 5000] {
            assert!(!at(100, 0).agrees(&at(103, jump)), "{jump}");
        }
    }

    fn core(nodes: usize) -> Core {
        let agent = crate::AgentId {
            pod: "a".into(),
            uid: "u".into(),
            process: "1".into(),
        };
        let timing = crate::Timing {
            ttl: Duration::from_secs(10),
        };
        Core::new(crate::core::Config {
            agent,
            nodes,
            timing,
            min_token: 0,
            rules: Rules::default(),
        })
    }

    #[test]
    fn the_time_of_day_is_never_ahead_of_the_median() {
        let mut core = core(5);
        let mut offset_after = |node: usize, ahead: i64| {
            core.nodes[node].clock.reading = Some(at(100, ahead));
            core.time_offset().map(|offset| offset / 1_000_000)
        };
        assert_eq!(
            offset_after(0, 9_000),
            Some(8_999),
            "it is all that is known"
        );
        assert_eq!(offset_after(1, 8_000), Some(7_999));
        assert_eq!(
            offset_after(2, 0),
            Some(0),
            "two that were not heard may be behind, and that is the median then"
        );
        assert_eq!(offset_after(3, 10), Some(9));
        assert_eq!(
            offset_after(4, 20),
            Some(19),
            "all are heard: it is the one in the middle"
        );
    }

    #[test]
    fn stale_clock_readings_do_not_count() {
        let mut core = core(3);
        let mut offset_after = |node: usize, reading| {
            core.nodes[node].clock.reading = Some(reading);
            core.time_offset().map(|offset| offset / 1_000_000)
        };
        offset_after(0, at(100, 500));
        offset_after(1, at(110, 300));
        assert_eq!(offset_after(2, at(110, 100)), Some(299));
        assert_eq!(
            offset_after(1, at(111, 300)),
            Some(99),
            "the first may have fallen behind both"
        );
    }

    #[test]
    fn the_time_is_right_again_with_the_first_quick_answer_after_a_slow_one() {
        let mut core = core(1);
        let sent = Instant::from_nanos(103 * SECOND);
        let mut offset_after = |reading| {
            let timing = core.timing;
            let rules = core.rules;
            assert!(core.nodes[0].read_clock(&timing, rules, reading));
            core.time_offset().map(|offset| offset / 1_000_000_000)
        };
        assert_eq!(offset_after(at(100, 0)), Some(0));
        assert_eq!(
            offset_after(Reading::new(
                sent,
                sent + Duration::from_secs(20),
                103_000_100
            )),
            Some(-19),
            "it stood still"
        );
        assert_eq!(offset_after(at(124, 0)), Some(0));
    }

    #[test]
    fn a_slow_reply_gives_a_less_precise_reading() {
        let sent = Instant::from_nanos(103 * SECOND);
        let late = Reading::new(sent, sent + Duration::from_secs(2), 104_900_000);
        assert!(
            at(100, 0).agrees(&late),
            "anything between the sending and the answer may be the node's time"
        );
    }
}
