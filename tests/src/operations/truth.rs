//! Compares what people see of schedule `report` with the app's own log.

use k8s_openapi::jiff::Timestamp;

use super::setup::{REPORT_EVERY, REPORT_WINDOW};
use crate::testbed::Call;

/// Time in seconds that an observer has to follow a change.
const MINUTE: i64 = 60;

/// What an observer says about the schedules.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Says {
    /// The last run succeeded.
    Ok,
    /// The first run is not over, or a run is being retried.
    Wait,
    /// The state is unknown, because no pod leads. The log cannot refute that, because late ticks fill the gap.
    NoLeader,
    /// Anything else.
    Alarm,
}

/// What one observer shows.
#[derive(Clone, Debug)]
pub struct View {
    /// Name of the observer, and its output.
    pub text: String,
    /// Its verdict on the schedules.
    pub says: Says,
    /// Whether it finds the rest of the app well.
    pub is_well: bool,
}

impl View {
    /// Returns whether the observer shows that all is well.
    pub fn is_green(&self) -> bool {
        self.is_well && self.says == Says::Ok
    }
}

/// Ticks of `report` that the app has finished well, in seconds since the Unix epoch.
#[derive(Debug)]
pub struct Log(Vec<i64>);

impl Log {
    /// Reads the calls. A run that comes long before its tick is no good run.
    pub fn new(calls: &[Call]) -> Self {
        let ticks = calls
            .iter()
            .filter(|call| call.path == "/report" && call.event == "end")
            .filter_map(|call| {
                let tick = call.tick.as_ref()?.parse::<Timestamp>().ok()?.as_second();
                (tick <= call.at / 1_000 + MINUTE).then_some(tick)
            });
        Self(ticks.collect())
    }

    /// Returns whether a tick at or after `second` ran well.
    pub fn ran_since(&self, second: i64) -> bool {
        self.0.iter().any(|tick| *tick >= second)
    }

    /// Returns whether the last two ticks did not run well.
    pub fn is_harmed(&self, now: i64) -> bool {
        !self.ran_since(now - 2 * REPORT_EVERY)
    }

    /// Checks that a view is no false OK and no false alarm. `may_alarm` says that the log does not show everything,
    /// as when a pod was killed between the end of a run and its record.
    pub fn agrees(&self, view: &View, now: i64, may_alarm: bool) -> Result<(), String> {
        let is_flawless = || {
            let recent = now - MINUTE - REPORT_EVERY..=now - REPORT_EVERY;
            recent
                .filter(|second| second % REPORT_EVERY == 0)
                .all(|tick| self.0.contains(&tick))
        };
        let wrong = match view.says {
            Says::Ok if !self.ran_since(now - REPORT_EVERY - REPORT_WINDOW - MINUTE) => "OK",
            Says::Alarm if !may_alarm && is_flawless() => "alarm",
            _ => return Ok(()),
        };
        let last = self.0.iter().max().map(|tick| now - tick);
        Err(format!(
            "a false {wrong}; the last good tick was {last:?} s ago\n{}",
            view.text
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: i64 = 1_800_000_000;

    fn view(says: Says) -> View {
        View {
            text: String::new(),
            says,
            is_well: true,
        }
    }

    fn log(until: i64) -> Log {
        Log((0..40).map(|n| until - n * REPORT_EVERY).collect())
    }

    #[test]
    fn ok_is_false_a_minute_after_the_window() {
        assert_eq!(log(NOW - 95).agrees(&view(Says::Ok), NOW, true), Ok(()));
        assert!(log(NOW - 100).agrees(&view(Says::Ok), NOW, true).is_err());
    }

    #[test]
    fn an_alarm_is_false_after_a_minute_of_good_runs() {
        let mut log = log(NOW);
        assert!(log.agrees(&view(Says::Alarm), NOW, false).is_err());
        log.0.retain(|tick| *tick != NOW - 60);
        assert_eq!(log.agrees(&view(Says::Alarm), NOW, false), Ok(()));
    }
}
