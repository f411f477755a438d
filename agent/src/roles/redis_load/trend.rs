//! Turns the counters of a server into rates. This module does no I/O.
//!
//! `INFO` has only the CPU time since the server's start. The present load is the difference between two samples.

use std::collections::VecDeque;
use std::time::Duration;

use cabloy_model::reports::redis_load::percent;

/// Longest time over which a rate is known.
pub(super) const WINDOW: Duration = Duration::from_mins(10);

/// Minimum time between the two samples of a rate. Redis counts CPU time in steps of some milliseconds.
const MIN_SPAN: Duration = Duration::from_secs(2);

/// Times that a server has counted since its start.
#[derive(Clone, Debug)]
pub(super) struct Counters {
    pub run_id: Option<String>,
    pub cpu: Duration,
    /// Time in `EVAL` and `EVALSHA`, which queues, locks and limiters use. Caches and sessions use other commands.
    pub scripts: Option<Duration>,
}

/// Use of the CPU between two samples.
#[derive(Clone, Copy, Debug)]
pub(super) struct Rate {
    pub span: Duration,
    pub cpu_percent: u64,
    pub script_percent: Option<u64>,
}

/// Samples of one start of a server, oldest first.
#[derive(Debug, Default)]
pub(super) struct Trend(VecDeque<(Duration, Counters)>);

impl Trend {
    pub(super) fn add(&mut self, now: Duration, counters: Counters) {
        // After a restart, the counters begin at zero again.
        let last = self.0.back().map(|(_, sample)| sample);
        if last.is_some_and(|last| last.run_id != counters.run_id || last.cpu > counters.cpu) {
            self.0.clear();
        }
        self.0.push_back((now, counters));
        while self.0.get(1).is_some_and(|(at, _)| *at + WINDOW <= now) {
            self.0.pop_front();
        }
    }

    /// Returns the rate over the last `span`, or over all samples if they cover less.
    pub(super) fn rate(&self, span: Duration) -> Option<Rate> {
        let (now, last) = self.0.back()?;
        let before = self.0.iter().rfind(|(at, _)| *at + span <= *now);
        let (start, first) = before.or(self.0.front())?;
        let span = now.checked_sub(*start).filter(|span| *span >= MIN_SPAN)?;
        let share = |part: Duration, all: Duration| {
            let micros = |duration: Duration| u64::try_from(duration.as_micros()).ok();
            percent(micros(part)?, micros(all)?)
        };
        let cpu = last.cpu.checked_sub(first.cpu)?;
        // Commands count wall time, so a throttled server overstates them. `CONFIG RESETSTAT` resets them.
        let scripts = || Some(share(last.scripts?.checked_sub(first.scripts?)?, cpu)?.min(100));
        Some(Rate {
            span,
            cpu_percent: share(cpu, span)?,
            script_percent: scripts(),
        })
    }
}
