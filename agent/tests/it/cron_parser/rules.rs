//! Rules that explain the intended differences from cron-parser.

use std::collections::BTreeSet;

use jiff::{SignedDuration, Timestamp, ToSpan as _};

use super::cases::Case;
use super::meaning::{Field, Meaning};
use super::{Ticks, UNTIL};

/// Intended differences.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rule {
    /// Version 4 treats a day field as `*` if it lists enough values, such as `1-7` for weekdays.
    CountsValues,
    /// Version 4 requires both day fields to match if the weekday contains `#`.
    NthBindsDays,
    /// Version 4 adds Sunday to steps that end with 7 but do not reach it.
    StepsToSunday,
    /// Version 5 refuses a value that occurs twice.
    ValueTwice,
    /// Version 4 refuses a day that does not exist in the only month, even if a weekday is given.
    DayOfNoMonth,
    /// Both versions confuse the two equal hours when clocks go back, if the search starts in the second one or a day
    /// begins with it.
    HourTwice,
    /// Both versions lose ticks of the hour that clocks skip.
    HourLost,
    /// Both versions lose, repeat or reorder ticks, or fail, if a clock change does not go from full hour to full hour.
    Uneven,
}

impl Rule {
    pub const ALL: [Self; 8] = [
        Self::CountsValues,
        Self::NthBindsDays,
        Self::StepsToSunday,
        Self::ValueTwice,
        Self::DayOfNoMonth,
        Self::HourTwice,
        Self::HourLost,
        Self::Uneven,
    ];
}

/// A clock change in a time zone.
struct Change {
    at: Timestamp,
    /// Difference between the new and the old time. Negative if clocks go back.
    by: SignedDuration,
    /// Whether the change goes from full hour to full hour.
    even: bool,
}

fn changes(case: &Case) -> Vec<Change> {
    let tz = case.tz();
    let before = case.start.checked_sub(48.hours()).unwrap();
    let all = tz
        .following(before)
        .take_while(|change| change.timestamp() < UNTIL.parse().unwrap());
    all.map(|change| {
        let at = change.timestamp();
        let offset = tz.to_offset(at.checked_sub(1.nanosecond()).unwrap());
        let by = SignedDuration::from_secs((change.offset().seconds() - offset.seconds()).into());
        let full = |time: jiff::civil::DateTime| (time.minute(), time.second()) == (0, 0);
        Change {
            at,
            by,
            even: full(offset.to_datetime(at)) && full(change.offset().to_datetime(at)),
        }
    })
    .filter(|change| !change.by.is_zero())
    .collect()
}

/// Returns the rule that applies to an expression because of its text.
pub fn of_expression(meaning: &Meaning, version: u32) -> Option<Rule> {
    let Meaning {
        days,
        months,
        weekdays,
        ..
    } = meaning;
    let both = !days.is_star() && !weekdays.is_star();
    let last = |month: i8| {
        [31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31][usize::try_from(month - 1).unwrap()]
    };
    let distinct = |values: &[i8]| values.iter().collect::<BTreeSet<_>>().len();
    let twice = |values: &[i8]| distinct(values) < values.len();
    let of_no_month = || {
        let only = months.values.iter().collect::<BTreeSet<_>>();
        only.len() == 1
            && days.values.iter().min() > Some(&last(**only.first().unwrap()))
            && !days.text.contains('L')
    };
    let to_sunday = |item: &str| {
        let item = item.to_lowercase();
        let Some((range, step)) = item.split_once('/') else {
            return false;
        };
        let (start, end) = range.split_once('-').unwrap_or((range, "7"));
        let start: i8 = if start == "*" || start == "?" {
            0
        } else {
            start.parse().unwrap()
        };
        end == "7" && start > 0 && (7 - start) % step.parse::<i8>().unwrap() > 0
    };
    match version {
        5 if meaning.fields().iter().any(|field| twice(&field.values))
            || twice(&as_weekdays(&weekdays.text)) =>
        {
            Some(Rule::ValueTwice)
        }
        4 if both && of_no_month() => Some(Rule::DayOfNoMonth),
        4 if both && weekdays.text.contains('#') => Some(Rule::NthBindsDays),
        4 if both && (days.values.len() + 3 > 31 || distinct(&weekdays.values) >= 7) => {
            Some(Rule::CountsValues)
        }
        4 if weekdays.text.split(',').any(to_sunday) => Some(Rule::StepsToSunday),
        _ => None,
    }
}

/// Returns the days of the week as version 5 counts them. A range that contains 7 also contains 0, and a single 7
/// becomes 0.
fn as_weekdays(text: &str) -> Vec<i8> {
    text.split(',')
        .map(|item| (item, Field::weekdays(item).values))
        .flat_map(|(item, mut values)| {
            if !item.contains(['-', '/', '*', '?']) {
                for value in &mut values {
                    *value %= 7;
                }
            } else if values.contains(&7) && !values.contains(&0) {
                values.push(0);
            }
            values
        })
        .collect()
}

/// Returns the rules that explain all ticks that only one side has. The error describes a tick that no rule explains.
pub fn of_ticks(
    case: &Case,
    meaning: &Meaning,
    ours: &Ticks,
    theirs: &Ticks,
) -> Result<BTreeSet<Rule>, String> {
    let changes = changes(case);
    let mut rules = BTreeSet::new();
    // Compare only the period that both lists cover.
    let end = |ticks: &Ticks| ticks.ticks.iter().max().copied().unwrap_or(case.start);
    let common = if theirs.end.is_some() {
        end(theirs)
    } else {
        end(ours).min(end(theirs))
    };
    let next = ours
        .ticks
        .iter()
        .find(|tick| **tick > common)
        .copied()
        .unwrap_or(common);
    let set = |ticks: &Ticks| {
        ticks
            .ticks
            .iter()
            .copied()
            .filter(|tick| *tick <= common)
            .collect::<BTreeSet<_>>()
    };
    let ours = set(ours);
    let theirs_too = set(theirs);
    for tick in ours.symmetric_difference(&theirs_too) {
        let within = |from: Timestamp, length: SignedDuration| {
            from <= *tick && tick.duration_since(from) < length
        };
        let is_ours = ours.contains(tick);
        let rule = changes.iter().find_map(|change| {
            let at = change.at;
            let length = change.by.abs();
            if !change.even
                && within(
                    at.checked_sub(4.hours()).unwrap(),
                    SignedDuration::from_hours(28),
                )
            {
                Some(Rule::Uneven)
            } else if !change.by.is_negative()
                && is_ours
                && within(at, SignedDuration::from_hours(1))
            {
                Some(Rule::HourLost)
            } else if change.by.is_negative()
                && if is_ours {
                    within(at.checked_sub(length).unwrap(), length)
                } else {
                    within(at, length) && meaning.names_hours()
                }
            {
                Some(Rule::HourTwice)
            } else {
                None
            }
        });
        rules.insert(rule.ok_or_else(|| {
            format!(
                "no rule explains {tick}, which only {} have",
                if is_ours { "we" } else { "they" }
            )
        })?);
    }
    // The ticks may be the same, but in a different order or number.
    let sorted = theirs.ticks.is_sorted_by(|a, b| a < b);
    if theirs.end.is_some() || !sorted {
        let near =
            |change: &Change| !change.even && (case.start..=next + 4.hours()).contains(&change.at);
        if !changes.iter().any(near) {
            return Err("they give up, or go back in time".to_owned());
        }
        rules.insert(Rule::Uneven);
    }
    Ok(rules)
}
