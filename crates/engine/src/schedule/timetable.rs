//! Calculates the ticks of a schedule from its cron expression or interval, its working days and its jitter. The
//! results depend only on the settings, so all leaders agree on the ticks and on when each is due.

mod holidays;

use std::collections::{BTreeMap, btree_map::Entry};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use cabloy_model::files::agent_config::Schedule;
use cabloy_model::syntax::cron::{self, Cron, InvalidCron};
use cabloy_model::syntax::digest;
use cabloy_model::syntax::workdays::Workdays;
use jiff::{Timestamp, ToSpan as _, tz::TimeZone};

use self::holidays::next_on_workday;
use crate::runs::saturating_add;

/// Maximum time span that is searched for ticks.
const SEARCH_HORIZON: Duration = Duration::from_hours(4 * 8_760);

/// Timetable of a schedule.
#[derive(Clone, Debug)]
pub struct Timetable {
    name: String,
    rule: Recurrence,
    jitter_ms: u64,
}

#[derive(Clone, Debug)]
enum Recurrence {
    Cron(Arc<Calendar>),
    /// Interval in milliseconds. Ticks are counted from the Unix epoch.
    Every(i64),
}

/// A cron expression in a time zone, on some days or on all. It takes 6 KB, so equal schedules share it.
#[derive(Debug)]
struct Calendar {
    cron: Cron,
    zone: TimeZone,
    workdays: Option<Workdays>,
    /// The last search and its result. Schedules that are due together all need the same one.
    last: Mutex<Option<(Timestamp, Option<Timestamp>)>>,
}

impl Calendar {
    fn next_after(&self, time: Timestamp) -> Option<Timestamp> {
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((from, tick)) = *last
            && from == time
        {
            return tick;
        }

        let tick = match &self.workdays {
            Some(workdays) => next_on_workday(&self.cron, &self.zone, workdays, time),
            None => self.cron.next_after(time, &self.zone),
        };
        *last = Some((time, tick));
        tick
    }
}

/// Creates timetables that share what is equal.
#[derive(Debug, Default)]
pub(crate) struct Timetables(BTreeMap<String, Arc<Calendar>>);

impl Timetables {
    pub(crate) fn of(&mut self, schedule: &Schedule) -> Result<Timetable, InvalidTimetable> {
        let rule = match (&schedule.cron, schedule.every_ms.map(i64::try_from)) {
            (Some(expression), None) => {
                let calendar = match self.0.entry(super::timetable_text(schedule)) {
                    Entry::Occupied(known) => known.into_mut(),
                    Entry::Vacant(new) => new.insert(Arc::new(Calendar {
                        cron: cron::parse(expression)?,
                        zone: cron::time_zone(&schedule.time_zone)?,
                        workdays: schedule.workdays.clone(),
                        last: Mutex::default(),
                    })),
                };
                Recurrence::Cron(Arc::clone(calendar))
            }
            (None, Some(Ok(every))) if every > 0 => Recurrence::Every(every),
            _ => return Err(InvalidTimetable::Rule),
        };
        Ok(Timetable {
            name: schedule.name.clone(),
            rule,
            jitter_ms: schedule.jitter_ms,
        })
    }
}

/// Reason why a timetable is invalid.
#[derive(Debug, thiserror::Error)]
pub enum InvalidTimetable {
    /// The cron expression or the time zone is invalid.
    #[error(transparent)]
    Cron(#[from] InvalidCron),
    /// `cron` and `everyMs` are both set or both missing, or the interval is zero.
    #[error("write exactly one of cron and everyMs, and a period of at least 1 ms")]
    Rule,
}

impl Timetable {
    /// Creates the timetable of a schedule.
    ///
    /// # Errors
    /// Fails if the schedule does not have exactly one valid rule.
    pub fn new(schedule: &Schedule) -> Result<Self, InvalidTimetable> {
        Timetables::default().of(schedule)
    }

    /// Returns the first tick after `time`, or `None` if there is none.
    #[must_use]
    pub fn next_after(&self, time: Timestamp) -> Option<Timestamp> {
        match &self.rule {
            Recurrence::Every(every) => cron::next_multiple(*every, time),
            Recurrence::Cron(calendar) => calendar.next_after(time),
        }
    }

    /// Returns the ticks from `from` until just before `to`.
    pub fn ticks(&self, from: Timestamp, to: Timestamp) -> impl Iterator<Item = Timestamp> {
        let first = self.next_after(from.checked_sub(1.nanosecond()).unwrap_or(from));
        std::iter::successors(first, |tick| self.next_after(*tick))
            .take_while(move |tick| *tick < to)
    }

    /// Returns a time after which about `count` ticks are due until `now`. There are fewer only if the schedule has no
    /// more.
    #[must_use]
    pub fn before_last(&self, count: usize, now: Timestamp) -> Timestamp {
        // A cron expression is searched only forwards, so double the span until it has enough ticks.
        let mut span = Duration::from_secs(1);
        loop {
            let from = now.checked_sub(span).unwrap_or(Timestamp::MIN);
            let ticks = std::iter::successors(self.next_after(from), |tick| self.next_after(*tick));
            let enough = ticks
                .take_while(|tick| self.due(*tick) <= now)
                .take(count)
                .count()
                == count;
            if enough || span > SEARCH_HORIZON {
                return from;
            }
            span *= 2;
        }
    }

    /// Returns the time at which `tick` is due: the tick plus its jitter. The jitter is derived from the tick, so all
    /// leaders calculate the same time.
    #[must_use]
    pub fn due(&self, tick: Timestamp) -> Timestamp {
        if self.jitter_ms == 0 {
            return tick;
        }
        let number = digest::number(&[self.name.as_bytes(), tick.to_string().as_bytes()]);
        let delay = number % (u128::from(self.jitter_ms) + 1);
        saturating_add(
            tick,
            Duration::from_millis(u64::try_from(delay).unwrap_or_default()),
        )
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::super::tests::every;
    use super::*;
    use crate::runs::elapsed;

    fn at(ms: i64) -> Timestamp {
        Timestamp::from_millisecond(ms).unwrap()
    }

    fn cron_table(expression: &str, zone: &str) -> Timetable {
        Timetable::new(&Schedule {
            cron: Some(expression.into()),
            every_ms: None,
            time_zone: zone.into(),
            ..every(1)
        })
        .unwrap()
    }

    #[test]
    fn ticks_are_counted_from_the_epoch() {
        let table = Timetable::new(&every(250)).unwrap();
        assert_eq!(table.next_after(at(0)), Some(at(250)));
        assert_eq!(table.next_after(at(249)), Some(at(250)));
        assert_eq!(table.next_after(at(-1)), Some(at(0)));
        assert!(
            Timetable::new(&Schedule {
                every_ms: None,
                ..every(1)
            })
            .is_err()
        );
        assert!(
            Timetable::new(&Schedule {
                cron: Some("@daily".into()),
                ..every(1)
            })
            .is_err()
        );
    }

    #[test]
    fn a_cron_expression_is_read_in_its_time_zone() {
        let table = cron_table("0 3 * * *", "Asia/Shanghai");
        let next = table
            .next_after("2026-11-23T10:00:00Z".parse().unwrap())
            .unwrap();
        assert_eq!(next.to_string(), "2026-11-23T19:00:00Z");
        let seconds = cron_table("*/10 * * * * *", "UTC");
        assert_eq!(
            seconds.next_after(at(10_000)),
            Some(at(20_000)),
            "the first after, not the same again"
        );
    }

    #[test]
    fn a_schedule_with_a_calendar_ticks_on_working_days() {
        let workdays = serde_json::json!({
            "holidays": ["2026-10-01/2026-10-07"], "workdays": ["2026-10-10"],
        });
        let on_workdays = |expression: &str| {
            let schedule = Schedule {
                cron: Some(expression.into()),
                every_ms: None,
                time_zone: "Asia/Shanghai".into(),
                workdays: serde_json::from_value(workdays.clone()).unwrap(),
                ..every(1)
            };
            Timetable::new(&schedule).unwrap()
        };
        let ticks = |expression: &str, from: &str| {
            let table = on_workdays(expression);
            let first = table.next_after(from.parse().unwrap());
            let ticks: Vec<_> = std::iter::successors(first, |tick| table.next_after(*tick))
                .take(4)
                .map(|tick| tick.to_string())
                .collect();
            ticks
        };
        // 07:00 in Shanghai is the evening before in UTC.
        assert_eq!(
            ticks("0 7 * * *", "2026-09-29T00:00:00Z"),
            [
                "2026-09-29T23:00:00Z",
                "2026-10-07T23:00:00Z",
                "2026-10-08T23:00:00Z",
                "2026-10-09T23:00:00Z",
            ]
        );
        assert_eq!(
            ticks("* * * * * *", "2026-09-30T15:59:58Z")[..2],
            ["2026-09-30T15:59:59Z", "2026-10-07T16:00:00Z"],
            "the search does not look at each second of a holiday"
        );
        assert_eq!(
            ticks("0 7 * * SAT", "2026-09-29T00:00:00Z"),
            ["2026-10-09T23:00:00Z"],
            "no other Saturday is a working day"
        );
    }

    #[test]
    fn an_hour_that_comes_twice_runs_a_daily_tick_once() {
        let table = cron_table("30 1 * * *", "America/New_York");
        let first = table
            .next_after("2026-11-01T04:00:00Z".parse().unwrap())
            .unwrap();
        assert_eq!(first.to_string(), "2026-11-01T05:30:00Z");
        assert_eq!(
            table.next_after(first).unwrap().to_string(),
            "2026-11-02T06:30:00Z"
        );
    }

    #[test]
    fn jitter_is_the_same_wherever_it_is_computed() {
        let schedule = Schedule {
            jitter_ms: 5_000,
            ..every(60_000)
        };
        let a = Timetable::new(&schedule).unwrap();
        let b = Timetable::new(&schedule).unwrap();
        let delays: BTreeSet<_> = (1..50)
            .map(|n| at(n * 60_000))
            .map(|tick| {
                assert_eq!(a.due(tick), b.due(tick));
                elapsed(tick, a.due(tick))
            })
            .collect();
        assert!(delays.len() > 40 && *delays.last().unwrap() <= Duration::from_secs(5));
    }

    #[test]
    fn the_last_ticks_are_found_without_counting_all() {
        let now = at(365 * 24 * 3_600_000);
        for (table, count) in [
            (Timetable::new(&every(1_000)).unwrap(), 1_001),
            (cron_table("*/5 * * * *", "UTC"), 1_001),
            (cron_table("0 3 * * *", "UTC"), 5),
        ] {
            let from = table.before_last(count, now);
            let ticks =
                std::iter::successors(table.next_after(from), |tick| table.next_after(*tick));
            let found = ticks.take_while(|tick| *tick <= now).count();
            assert!((count..=2 * count + 1).contains(&found), "{found}");
        }
        assert!(
            cron_table("0 0 29 2 *", "UTC").before_last(3, now) < at(0),
            "no more are there"
        );
    }

    #[test]
    fn schedules_with_the_same_expression_keep_their_own_time_zones() {
        let mut timetables = Timetables::default();
        let first_ticks = ["UTC", "Asia/Shanghai", "UTC"].map(|zone| {
            let schedule = Schedule {
                cron: Some("0 9 * * *".to_owned()),
                every_ms: None,
                time_zone: zone.to_owned(),
                ..every(1)
            };
            let timetable = timetables.of(&schedule).unwrap();
            timetable
                .next_after(Timestamp::UNIX_EPOCH)
                .unwrap()
                .as_second()
                / 3_600
        });
        assert_eq!(first_ticks, [9, 1, 9]);
    }
}
