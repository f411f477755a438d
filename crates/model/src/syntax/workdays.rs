//! Working days of a country, for schedules that skip public holidays.

use std::{fmt, str::FromStr};

use jiff::civil::{Date, Weekday};
use serde::{Deserialize, Serialize};
use serde_with::{DeserializeFromStr, SerializeDisplay};

/// Days that differ from the usual week, in which people work from Monday to Friday.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Workdays {
    /// Days off.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub holidays: Vec<Days>,
    /// Weekend days on which people work.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub workdays: Vec<Days>,
}

impl Workdays {
    /// Returns whether people work on this day.
    #[must_use]
    pub fn contains(&self, day: Date) -> bool {
        let is_in = |list: &[Days]| list.iter().any(|days| days.contains(day));
        let is_weekend = matches!(day.weekday(), Weekday::Saturday | Weekday::Sunday);
        is_in(&self.workdays) || !(is_weekend || is_in(&self.holidays))
    }

    /// Returns the last day that is listed.
    #[must_use]
    pub fn last_listed(&self) -> Option<Date> {
        self.holidays
            .iter()
            .chain(&self.workdays)
            .map(|days| days.last)
            .max()
    }
}

/// One day, or all days from the first to the last, written as `2026-10-01` or `2026-10-01/2026-10-07`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, SerializeDisplay, DeserializeFromStr)]
pub struct Days {
    first: Date,
    last: Date,
}

/// Error for text that names no days.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
#[error("{0:?} is no day and no period; write 2026-10-01 or 2026-10-01/2026-10-07")]
pub struct InvalidDays(String);

impl Days {
    /// Returns each of the days.
    pub fn each(self) -> impl Iterator<Item = Date> {
        let days = self.first.series(jiff::Span::new().days(1));
        days.take_while(move |day| *day <= self.last)
    }

    fn contains(self, day: Date) -> bool {
        (self.first..=self.last).contains(&day)
    }
}

impl FromStr for Days {
    type Err = InvalidDays;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (first, last) = text.split_once('/').unwrap_or((text, text));
        // `Date` also reads other formats, such as 20261001.
        let day = |text: &str| {
            let day: Option<Date> = text.parse().ok();
            day.filter(|day| day.to_string() == text)
        };
        match (day(first), day(last)) {
            (Some(first), Some(last)) if first <= last => Ok(Self { first, last }),
            _ => Err(InvalidDays(text.to_owned())),
        }
    }
}

impl fmt::Display for Days {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { first, last } = self;
        if first == last {
            write!(f, "{first}")
        } else {
            write!(f, "{first}/{last}")
        }
    }
}

#[cfg(test)]
mod tests {
    use jiff::civil::date;

    use super::*;

    #[test]
    fn people_work_on_weekdays_but_for_what_is_listed() {
        let china: Workdays = serde_json::from_value(serde_json::json!({
            "holidays": ["2026-10-01/2026-10-07"], "workdays": ["2026-09-20", "2026-10-10"],
        }))
        .unwrap();
        for (month, day, works) in [
            (9, 19, false),
            (9, 20, true),
            (9, 30, true),
            (10, 1, false),
            (10, 7, false),
            (10, 8, true),
            (10, 10, true),
            (10, 11, false),
        ] {
            assert_eq!(
                china.contains(date(2026, month, day)),
                works,
                "{month}-{day}"
            );
        }
        assert_eq!(china.last_listed(), Some(date(2026, 10, 10)));
    }

    #[test]
    fn days_are_read_as_they_are_written() {
        for text in ["2026-10-01", "2026-12-31/2027-01-03"] {
            assert_eq!(text.parse::<Days>().unwrap().to_string(), text);
        }
        for text in [
            "",
            "2026-02-30",
            "20261001",
            "10-01",
            "2026-10-07/2026-10-01",
            "2026-10-01/",
        ] {
            assert_eq!(
                text.parse::<Days>(),
                Err(InvalidDays(text.into())),
                "{text}"
            );
        }
    }

    #[test]
    fn a_period_includes_its_first_and_its_last_day() {
        let days: Days = "2026-12-31/2027-01-01".parse().unwrap();
        assert_eq!(
            days.each().collect::<Vec<_>>(),
            [date(2026, 12, 31), date(2027, 1, 1)]
        );
    }
}
