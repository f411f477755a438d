//! Parses cron expressions, and finds their ticks.
//!
//! Operator and agent share this module, so the agent can run every expression that the operator accepts. `croner`
//! parses the fields and searches for times without time zones. This module adds validation and time zones. Schedules
//! tick as they did with cron-parser, the library that `CabloyJS` used.

pub mod fields;
mod syntax;
mod warnings;

use jiff::civil::{Date, DateTime};
use jiff::{SignedDuration, Timestamp, ToSpan as _, tz::Offset, tz::TimeZone};

/// More than any time zone has ever moved its clocks.
const CHANGE_MARGIN: SignedDuration = SignedDuration::from_hours(72);

/// Error for an invalid cron expression or time zone.
#[derive(Debug, thiserror::Error)]
pub enum InvalidCron {
    /// The expression cannot be parsed.
    #[error("{expression:?} is no cron expression: {reason}")]
    Expression {
        /// Original expression.
        expression: String,
        /// Reason from the parser.
        reason: String,
    },
    /// The expression is valid, but no date matches it.
    #[error("{0:?} never comes to pass, such as 30 February; write a date that exists")]
    Never(String),
    /// The time zone is unknown.
    #[error(
        "{0:?} is no time zone; write a name of the IANA database, such as Asia/Shanghai or UTC"
    )]
    TimeZone(String),
}

/// Valid cron expression.
#[derive(Clone, Debug)]
pub struct Cron {
    /// Finds matching local times, without regard to a time zone.
    wall: croner::Cron,
    /// Expression in the syntax that agents of all releases read.
    portable: String,
    /// Whether the expression is limited to some hours. If clocks go back, such an expression ticks only in the first
    /// of two equal hours.
    restricts_hours: bool,
}

/// Parses a cron expression.
///
/// It has 5 fields, or 6 with seconds first. Names, `L`, `W`, `#`, macros and ranges such as `22-6` are supported.
///
/// # Errors
/// The expression cannot be parsed, or no date matches it.
pub fn parse(expression: &str) -> Result<Cron, InvalidCron> {
    let invalid = |reason: String| InvalidCron::Expression {
        expression: expression.to_owned(),
        reason,
    };
    let (wall, portable) = syntax::parse(expression).map_err(invalid)?;
    let restricts_hours = wall.pattern.hours.values().len() < 24;
    let cron = Cron {
        wall,
        portable,
        restricts_hours,
    };

    // Each weekday occurs. Any other day occurs in a leap year, or never. A search for it would try thousands of years.
    let mut leap_year = jiff::civil::date(2024, 1, 1).series(1.day()).take(366);
    if cron.wall.pattern.is_dow_wildcard() && !leap_year.any(|day| cron.has_day(day)) {
        return Err(InvalidCron::Never(expression.to_owned()));
    }
    // Starts from a fixed date, so that the result does not depend on the current day.
    cron.first_match_from(jiff::civil::date(2024, 1, 1).at(0, 0, 0, 0))
        .ok_or_else(|| InvalidCron::Never(expression.to_owned()))?;
    Ok(cron)
}

/// Returns a time zone of the IANA database.
///
/// The database is built in, so all agents use the same version.
///
/// # Errors
/// The time zone is unknown.
pub fn time_zone(name: &str) -> Result<TimeZone, InvalidCron> {
    jiff::tz::TimeZoneDatabase::bundled()
        .get(name)
        .map_err(|_| InvalidCron::TimeZone(name.to_owned()))
}

impl Cron {
    /// Returns the expression in the syntax that agents of all releases read. Most expressions stay as they are.
    #[must_use]
    pub fn portable(&self) -> &str {
        &self.portable
    }

    /// Returns whether the expression has ticks on this day.
    #[must_use]
    pub fn has_day(&self, day: Date) -> bool {
        let pattern = &self.wall.pattern;
        let month = day.month().unsigned_abs().into();
        let number = day.day().unsigned_abs().into();
        let weekday = croner::Weekday::from_days_from_sunday(
            day.weekday().to_sunday_zero_offset().unsigned_abs().into(),
        );
        pattern.month_match(month).unwrap_or(false)
            && pattern
                .day_match(day.year().into(), month, number, weekday)
                .unwrap_or(false)
    }

    /// Returns the first tick after `time` in the time zone `zone`, if there is one.
    ///
    /// When clocks go forward, a tick in the skipped time moves to the first later hour that has its minute: 02:30
    /// becomes 03:30. When clocks go back, a tick in the repeated time occurs only the first time, unless the
    /// expression matches every hour. A day that the time zone skips has no ticks.
    #[must_use]
    pub fn next_after(&self, time: Timestamp, zone: &TimeZone) -> Option<Timestamp> {
        let second = time.as_nanosecond().div_euclid(1_000_000_000) + 1;
        let mut from = Timestamp::from_second(i64::try_from(second).ok()?).ok()?;
        loop {
            let span = Span::of(zone, from)?;
            let tick = self
                .first_in(&span, span.offset.to_datetime(from))
                .and_then(|wall| span.instant(wall));
            match (tick, span.end) {
                (Some(tick), end) if end.is_none_or(|end| tick < end) => return Some(tick),
                // Jumps close to a distant tick, because each span before it would repeat the search. No change of
                // clocks reaches across the margin.
                (Some(tick), Some(end)) if end.duration_since(from) > CHANGE_MARGIN => {
                    from = end.max(tick.checked_sub(CHANGE_MARGIN).ok()?);
                }
                (_, end) => from = end?,
            }
        }
    }

    /// Returns the first match at or after the local time `from`.
    fn first_match_from(&self, from: DateTime) -> Option<DateTime> {
        self.wall.find_next_occurrence(&from, true).ok()
    }

    /// Returns the first tick in `span` at or after the local time `from`. It may be later than the end of the span.
    fn first_in(&self, span: &Span, from: DateTime) -> Option<DateTime> {
        match span.change {
            // Clocks went back. The repeated time has had its ticks already.
            Some((before, after)) if before > after && self.restricts_hours => {
                self.first_match_from(from.max(before))
            }
            // Clocks went forward. A tick of the skipped time may move to a time before the next regular one.
            Some((before, after)) if before < after && from < after.saturating_add(1.hour()) => {
                let regular = self.first_match_from(from)?;
                let moved = (1..24).filter_map(|hours: i64| {
                    // Part of the skipped time whose ticks move by this number of hours.
                    let start = before.max(from.max(after).checked_sub(hours.hours()).ok()?);
                    let end = after.min(after.checked_add((1 - hours).hours()).ok()?);
                    if start >= end {
                        return None;
                    }
                    let tick = self.first_match_from(start)?;
                    if tick >= end {
                        return None;
                    }
                    tick.checked_add(hours.hours()).ok()
                });
                moved.chain([regular]).min()
            }
            _ => self.first_match_from(from),
        }
    }
}

/// Period in which the UTC offset of a time zone does not change.
struct Span {
    offset: Offset,
    /// Local time at the start of the span, with the former and with the new offset.
    change: Option<(DateTime, DateTime)>,
    /// Start of the next span.
    end: Option<Timestamp>,
}

impl Span {
    fn of(zone: &TimeZone, time: Timestamp) -> Option<Self> {
        let next = time.checked_add(1.nanosecond()).ok()?;
        let offset = zone.to_offset(time);
        let change = zone.preceding(next).next().and_then(|start| {
            let start = start.timestamp();
            let before = zone.to_offset(start.checked_sub(1.nanosecond()).ok()?);
            Some((before.to_datetime(start), offset.to_datetime(start)))
        });
        // Ignores the change if the time zone skips a whole day, for example when the date line moves. That day has no
        // ticks.
        let change = change
            .filter(|(before, after)| before.checked_add(23.hours()).is_ok_and(|day| *after < day));
        let end = zone.following(time).next().map(|end| end.timestamp());
        Some(Self {
            offset,
            change,
            end,
        })
    }

    fn instant(&self, wall: DateTime) -> Option<Timestamp> {
        self.offset.to_timestamp(wall).ok()
    }
}

/// Returns the first multiple of `every_ms` after `time`, counted from the Unix epoch, if there is one.
#[must_use]
pub fn next_multiple(every_ms: i64, time: Timestamp) -> Option<Timestamp> {
    let every = i128::from(every_ms).checked_mul(1_000_000)?;
    let ticks = time
        .as_nanosecond()
        .checked_div_euclid(every)?
        .checked_add(1)?;
    Timestamp::from_nanosecond(ticks.checked_mul(every)?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn admits_the_documented_forms() {
        for expression in [
            "0 3 * * *",
            "*/10 * * * * *",
            "0/15 * * * *",
            "0 0 L * *",
            "0 0 15W * *",
            "0 0 LW * *",
            "0 9 * * MON#1",
            "0 9 * * mon-fri#1",
            "0 9 * * friL",
            "0 9 * jan,Feb FRI-SUN",
            "0 9 * * SUN-SAT",
            "0 0 29 2 *",
            "@daily",
            "@weekdays",
        ] {
            assert!(parse(expression).is_ok(), "{expression}");
        }
    }

    #[test]
    fn refuses_with_the_reason() {
        for expression in [
            "",
            "x",
            "* * *",
            "61 * * * *",
            "0 0 30 2 *",
            "0 0 1 1 * 2030 1",
            "@never",
            "mon 0 * * *",
            "0 0 * * JAN",
            "0 0 * MON *",
            "0, * * * *",
            "/5 * * * *",
            "0 0 15W3 * *",
            "0 0 * * L",
            "0 0 * * 5#L",
            "0 0 * * +1",
            "0 0 * * 1-5/2#1",
        ] {
            let error = parse(expression).expect_err(expression).to_string();
            assert!(error.contains("write"), "{error}");
        }
    }

    #[test]
    fn knows_time_zones() {
        assert!(time_zone("Asia/Shanghai").is_ok());
        assert!(
            time_zone("Mars/Olympus")
                .expect_err("no such zone")
                .to_string()
                .contains("IANA")
        );
    }

    /// Returns `count` ticks from `start` on, in local time.
    fn ticks(expression: &str, zone: &str, start: &str, count: usize) -> Vec<String> {
        let cron = parse(expression).unwrap();
        let zone = time_zone(zone).unwrap();
        let start = start.parse::<Timestamp>().unwrap() - 1.nanosecond();
        std::iter::successors(cron.next_after(start, &zone), |tick| {
            cron.next_after(*tick, &zone)
        })
        .take(count)
        .map(|tick| {
            tick.to_zoned(zone.clone())
                .strftime("%m-%d %H:%M:%S %:z")
                .to_string()
        })
        .collect()
    }

    #[test]
    fn a_time_that_does_not_exist_comes_in_the_first_hour_that_has_its_minute() {
        assert_eq!(
            ticks("30 2 * * *", "America/New_York", "2026-03-07T12:00:00Z", 2),
            ["03-08 03:30:00 -04:00", "03-09 02:30:00 -04:00"]
        );
        assert_eq!(
            ticks("*/20 2,3 * * *", "Europe/Berlin", "2026-03-29T00:00:00Z", 4),
            [
                "03-29 03:00:00 +02:00",
                "03-29 03:20:00 +02:00",
                "03-29 03:40:00 +02:00",
                "03-30 02:00:00 +02:00"
            ],
            "at the same time as others they are one"
        );
        assert_eq!(
            ticks("0 0 * * *", "America/Sao_Paulo", "2018-11-03T12:00:00Z", 2),
            ["11-04 01:00:00 -02:00", "11-05 00:00:00 -02:00"]
        );
        assert_eq!(
            ticks(
                "15 2 * * *",
                "Australia/Lord_Howe",
                "2026-10-03T00:00:00Z",
                2
            ),
            ["10-04 03:15:00 +11:00", "10-05 02:15:00 +11:00"],
            "half an hour"
        );
        assert_eq!(
            ticks(
                "30 1,2 * * *",
                "Antarctica/Troll",
                "2026-03-29T00:00:00Z",
                2
            ),
            ["03-29 03:30:00 +02:00", "03-30 01:30:00 +02:00"],
            "two hours"
        );
        assert_eq!(
            ticks(
                "30 23 * * 6",
                "America/Scoresbysund",
                "2025-03-29T12:00:00Z",
                2
            ),
            ["03-30 00:30:00 -01:00", "04-05 23:30:00 -01:00"],
            "over midnight"
        );
        assert_eq!(
            ticks("0 9 * * *", "Pacific/Apia", "2011-12-29T12:00:00Z", 2),
            ["12-29 09:00:00 -10:00", "12-31 09:00:00 +14:00"],
            "a day that was left out has no ticks"
        );
    }

    #[test]
    fn a_time_that_comes_twice_comes_the_first_time() {
        let once = ["11-01 01:30:00 -04:00", "11-02 01:30:00 -05:00"];
        assert_eq!(
            ticks("30 1 * * *", "America/New_York", "2026-11-01T04:00:00Z", 2),
            once
        );
        assert_eq!(
            ticks("30 1 * * *", "America/New_York", "2026-11-01T06:00:00Z", 1),
            once[1..],
            "nor again for who comes later"
        );
        assert_eq!(
            ticks(
                "*/30 1 * * *",
                "America/New_York",
                "2026-11-01T04:00:00Z",
                3
            ),
            [
                "11-01 01:00:00 -04:00",
                "11-01 01:30:00 -04:00",
                "11-02 01:00:00 -05:00"
            ]
        );
        assert_eq!(
            ticks("0 0 * * *", "America/Havana", "2025-11-02T00:00:00Z", 2),
            ["11-02 00:00:00 -04:00", "11-03 00:00:00 -05:00"]
        );
        assert_eq!(
            ticks(
                "45 1 * * *",
                "Australia/Lord_Howe",
                "2026-04-04T00:00:00Z",
                2
            ),
            ["04-05 01:45:00 +11:00", "04-06 01:45:00 +10:30"]
        );
    }

    #[test]
    fn hourly_schedules_run_in_both_repeated_hours() {
        assert_eq!(
            ticks("30 * * * *", "America/New_York", "2026-11-01T05:00:00Z", 3),
            [
                "11-01 01:30:00 -04:00",
                "11-01 01:30:00 -05:00",
                "11-01 02:30:00 -05:00"
            ]
        );
        assert_eq!(
            ticks("30 * * * *", "America/New_York", "2026-03-08T06:00:00Z", 3),
            [
                "03-08 01:30:00 -05:00",
                "03-08 03:30:00 -04:00",
                "03-08 04:30:00 -04:00"
            ]
        );
    }

    #[test]
    fn a_distant_tick_has_the_offset_of_its_own_day() {
        let next = |expression, start| ticks(expression, "Europe/Berlin", start, 1);
        assert_eq!(
            next("0 3 ? 2 MON#5", "2026-07-01T00:00:00Z"),
            ["02-29 03:00:00 +01:00"]
        );
        // Clocks skip this time.
        assert_eq!(
            next("30 2 28 3 *", "2026-07-01T00:00:00Z"),
            ["03-28 03:30:00 +02:00"]
        );
    }

    #[test]
    fn a_month_without_the_day_is_passed_over() {
        assert_eq!(
            ticks("0 0 29 2 *", "UTC", "2024-03-01T00:00:00Z", 1),
            ["02-29 00:00:00 +00:00"],
            "four years on"
        );
        assert_eq!(
            ticks("0 0 31 * *", "UTC", "2026-01-31T00:00:01Z", 2),
            ["03-31 00:00:00 +00:00", "05-31 00:00:00 +00:00"]
        );
    }

    #[test]
    fn forms_with_one_meaning_are_rewritten_for_earlier_agents() {
        for (written, portable) in [
            ("@midnight", "@daily"),
            ("@Daily", "@daily"),
            ("0 9 * * monday", "0 0 9 * * MON"),
            (
                "0 9 1 January,Sept Tues-Thursday",
                "0 0 9 1 JAN,SEP TUE-THU",
            ),
            ("0 9 * * FridayL", "0 0 9 * * FRIL"),
            ("*/30 22-2 * * *", "0 */30 22,23,0,1,2 * * *"),
            ("0 21-4/3 * * *", "0 0 21,0,3 * * *"),
            (
                "0 9 30-2 nov-feb fri-mon",
                "0 0 9 30,31,1,2 11,12,1,2 5,6,0,1",
            ),
            ("0 9 * * 7-1", "0 0 9 * * 0,1"),
            // Released expressions stay, so that an upgrade edits no schedule.
            (" 0 9 * * mon-Sun", " 0 9 * * mon-Sun"),
            ("@daily", "@daily"),
        ] {
            assert_eq!(parse(written).unwrap().portable(), portable);
        }
    }

    #[test]
    fn an_error_quotes_the_field_as_it_is_written() {
        for (written, expected) in [
            ("0 9 * * mondy", r#""mondy" is no weekday: write 0 to 7"#),
            ("0 24 * * *", r#""24" is no hour: write 0 to 23"#),
            ("0 25-3 * * *", r#""25-3" is no hour"#),
            ("0 9 28-3/2 * *", r#""28-3/2" is no day of the month"#),
            ("@reboot", "no such macro: write one of @yearly"),
        ] {
            let error = parse(written).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }

    #[test]
    fn expressions_that_probably_mean_something_else_get_a_warning() {
        let warnings = |text: &str| parse(text).unwrap().warnings(text).join("\n");
        for (written, expected) in [
            ("0 0 9 ? * 2-6", "Quartz"),
            ("0 30 18 ? * 6L", "Quartz"),
            ("0 0 8 1/1 * MON", "not only where both match"),
            ("0 0 4 1-7 * SUN", "SUN#1"),
            ("*/90 * * * *", "every: 90m"),
            ("0 0 */36 * * *", "every: 36h"),
            ("0 0 */45 * *", "every: 45d"),
        ] {
            assert!(
                warnings(written).contains(expected),
                "{written}: {}",
                warnings(written)
            );
        }
        for clear in [
            "0 9 * * 1-5",
            "0 0 9 ? * MON-FRI",
            "0 0 9 ? * FRI#2",
            "0 0 9 ? * 1-7",
            "0 0 9 1 * ?",
            "*/60 * * * *",
            "@weekdays",
        ] {
            assert_eq!(warnings(clear), "", "{clear}");
        }
    }

    #[test]
    fn a_step_beyond_the_months_gets_a_warning_without_a_unit() {
        let text = "0 0 1 */18 *";
        assert_eq!(
            parse(text).unwrap().warnings(text),
            [
                "the step 18 is beyond the field month, so it runs more often than written: write an \
              interval in every instead of cron"
            ]
        );
    }

    #[test]
    fn a_range_passes_the_end_of_its_field_only_with_valid_ends_and_a_step() {
        for (written, portable) in [
            ("0 23-0 * * *", Some("0 0 23,0 * * *")),
            ("0 24-0 * * *", None),
            ("0 9 31-1 * *", Some("0 0 9 31,1 * *")),
            ("0 9 31-0 * *", None),
            ("0 9 * * 8-1", None),
            ("0 22-2/0 * * *", None),
            ("0 22-+2 * * *", None),
        ] {
            let cron = parse(written).ok();
            assert_eq!(cron.as_ref().map(Cron::portable), portable, "{written}");
        }
    }

    #[test]
    fn days_with_letters_are_listed_apart_from_the_numbers() {
        use super::fields::SpecialDay::{Last, LastOf, LastWeekday, Nearest, Nth};
        for (written, expected) in [
            ("0 9 1,15 * MON", &[][..]),
            ("0 9 L * *", &[Last]),
            ("0 9 LW * *", &[LastWeekday]),
            ("0 9 15W * *", &[Nearest(15)]),
            ("0 9 * * FRIL", &[LastOf(5)]),
            ("0 9 * * 7L", &[LastOf(0)]),
            ("0 9 * * 7#2", &[Nth(2, 0)]),
            ("0 9 * * MON-TUE#3", &[Nth(3, 1), Nth(3, 2)]),
        ] {
            let fields = parse(written).unwrap().fields();
            assert_eq!(fields.special_days, expected, "{written}");
        }
    }

    #[test]
    fn a_letter_in_another_place_of_a_day_is_refused() {
        for written in [
            "0 9 L5 * *",
            "0 9 5LW * *",
            "0 9 * * L5",
            "0 9 * * LL",
            "0 9 * * 1-5L",
        ] {
            assert!(parse(written).is_err(), "{written}");
        }
    }

    #[test]
    fn an_interval_ticks_at_its_next_multiple_since_the_epoch() {
        let at = |millisecond| Timestamp::from_millisecond(millisecond).unwrap();
        for (now, next) in [(-1, 0), (0, 1_500), (2_999, 3_000), (3_000, 4_500)] {
            assert_eq!(next_multiple(1_500, at(now)), Some(at(next)));
        }
        assert_eq!(next_multiple(0, at(0)), None);
        assert_eq!(next_multiple(i64::MAX, at(0)), None);
    }
}
