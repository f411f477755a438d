//! What a cron expression selects, for people who read or check it.

use super::Cron;
use super::syntax::{DAY, WEEKDAY};

/// Values of the fields, in ascending order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fields {
    /// Seconds of a minute.
    pub seconds: Vec<u16>,
    /// Minutes of an hour.
    pub minutes: Vec<u16>,
    /// Hours of a day.
    pub hours: Vec<u16>,
    /// Days of the month. `None` if the field is `*`. A day must match this field or `weekdays`, not both.
    pub days: Option<Vec<u16>>,
    /// Weekdays, beginning with 0 for Sunday. `None` if the field is `*`.
    pub weekdays: Option<Vec<u16>>,
    /// Further days of both fields.
    pub special_days: Vec<SpecialDay>,
    /// Months, beginning with 1.
    pub months: Vec<u16>,
}

/// Day that is written with `L`, `W` or `#`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SpecialDay {
    /// Last day of the month.
    Last,
    /// Last day of the month from Monday to Friday.
    LastWeekday,
    /// Day from Monday to Friday that is nearest to this day of the month.
    Nearest(u16),
    /// Last day of the month with this weekday.
    LastOf(u16),
    /// First to fifth day of the month with a weekday: the position, and the weekday.
    Nth(u16, u16),
}

/// Returns the numbers of an item such as `5` or `1-5`.
fn range(text: &str) -> impl Iterator<Item = u16> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    first
        .parse()
        .ok()
        .zip(last.parse().ok())
        .into_iter()
        .flat_map(|(first, last): (u16, u16)| first..=last)
}

fn special_days(item: &str) -> Vec<SpecialDay> {
    match item.strip_suffix('W') {
        Some("L") => vec![SpecialDay::LastWeekday],
        Some(days) => range(days).map(SpecialDay::Nearest).collect(),
        None if item == "L" => vec![SpecialDay::Last],
        None => Vec::new(),
    }
}

fn special_weekdays(item: &str) -> Vec<SpecialDay> {
    let last = item.strip_suffix('L').map(|days| (days, ""));
    let Some((days, position)) = item.split_once('#').or(last) else {
        return Vec::new();
    };
    let day = |day: u16| {
        position.parse().map_or(SpecialDay::LastOf(day % 7), |nth| {
            SpecialDay::Nth(nth, day % 7)
        })
    };
    range(days).map(day).collect()
}

impl Cron {
    /// Returns the values of the fields.
    #[must_use]
    pub fn fields(&self) -> Fields {
        let pattern = &self.wall.pattern;
        let days = &pattern.days;
        let weekdays = &pattern.days_of_week;
        // The text has six fields, and numbers in place of names.
        let items = |kind| {
            let field = pattern.as_str().split(' ').nth(kind);
            field.unwrap_or_default().split(',')
        };
        let special_days = items(DAY)
            .flat_map(special_days)
            .chain(items(WEEKDAY).flat_map(special_weekdays));
        Fields {
            seconds: pattern.seconds.values(),
            minutes: pattern.minutes.values(),
            hours: pattern.hours.values(),
            days: (!pattern.is_dom_wildcard()).then(|| days.values()),
            weekdays: (!pattern.is_dow_wildcard()).then(|| weekdays.values()),
            special_days: special_days.collect(),
            months: pattern.months.values(),
        }
    }
}
