//! Decides how many steps of its scan a finder takes in a poll. No I/O.
//!
//! A step reads 1,000 keys, and takes Redis about a millisecond. Only a finder that knows of a gap hurries. Otherwise
//! the scan has a fixed rate, so its cost does not depend on the number of keys.

use std::time::{Duration, Instant};

/// Maximum number of steps in one poll until all queues are known.
const FIRST_STEPS: u32 = 200;

/// Maximum number of steps in any later poll.
const MAX_STEPS: u32 = 20;

/// Interval between two steps if only the scan finds new queues.
const INTERVAL: Duration = Duration::from_secs(1);

/// Interval between two steps if pods register their queues. The scan then finds only those of other programs.
const INTERVAL_WITH_REGISTRY: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub(super) struct Pace {
    /// Whether this finder or an earlier one has seen all keys.
    pub is_complete: bool,
    /// Whether pods registered their queues at the last poll.
    pub has_registry: bool,
    /// Number of times that the scan must still reach the last key before it slows down.
    hurried_passes: u8,
    last_step: Option<Instant>,
}

impl Pace {
    /// Hurries until each key has been read once more.
    pub(super) fn hurry(&mut self) {
        // The current pass has some keys behind it.
        self.hurried_passes = 2;
    }

    /// Returns whether the first pass and all hurried ones are complete.
    pub(super) fn is_up_to_date(&self) -> bool {
        self.is_complete && self.hurried_passes == 0
    }

    pub(super) fn due_steps(&self, now: Instant) -> u32 {
        if !self.is_complete {
            return FIRST_STEPS;
        }
        if self.hurried_passes > 0 {
            return MAX_STEPS;
        }
        let Some(last_step) = self.last_step else {
            return 1;
        };
        let elapsed = now.duration_since(last_step);
        if self.has_registry {
            return u32::from(elapsed >= INTERVAL_WITH_REGISTRY);
        }
        let steps = elapsed.as_millis() / INTERVAL.as_millis();
        u32::try_from(steps).map_or(MAX_STEPS, |steps| steps.clamp(1, MAX_STEPS))
    }

    /// `is_last` says that the step has reached the last key.
    pub(super) fn record_step(&mut self, is_last: bool, now: Instant) {
        self.last_step = Some(now);
        if is_last {
            self.is_complete = true;
            self.hurried_passes = self.hurried_passes.saturating_sub(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn completed(has_registry: bool, now: Instant) -> Pace {
        let mut pace = Pace {
            has_registry,
            ..Pace::default()
        };
        pace.record_step(false, now);
        assert_eq!(pace.due_steps(now), 200);
        pace.record_step(true, now);
        pace
    }

    #[test]
    fn after_the_first_pass_the_scan_has_a_fixed_rate() {
        let now = Instant::now();
        for (seconds, alone, with_registry) in [(0, 1, 0), (10, 10, 0), (30, 20, 1), (900, 20, 1)] {
            let later = now + Duration::from_secs(seconds);
            let steps = [false, true].map(|has| completed(has, now).due_steps(later));
            assert_eq!(steps, [alone, with_registry], "after {seconds} s");
        }
    }

    #[test]
    fn a_hurry_lasts_for_the_current_pass_and_a_whole_one() {
        let now = Instant::now();
        let mut pace = completed(true, now);
        pace.hurry();
        for is_last in [false, true, false, true] {
            assert_eq!((pace.due_steps(now), pace.is_up_to_date()), (20, false));
            pace.record_step(is_last, now);
        }
        assert_eq!((pace.due_steps(now), pace.is_up_to_date()), (0, true));
    }
}
