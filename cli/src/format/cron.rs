//! Says a cron expression in words.

use cabloy_diagnosis::texts::Texts;
use cabloy_model::syntax::cron;
use cabloy_model::syntax::cron::fields::{Fields, SpecialDay};

/// Maximum number of times of day that are listed.
const MAX_TIMES: usize = 6;

/// Returns a valid expression in words, such as `at 09:00, on Monday to Friday`.
pub fn in_words(expression: &str, has_calendar: bool, texts: &Texts) -> Option<String> {
    let phrases = Phrases(texts);
    let fields = cron::parse(expression).ok()?.fields();
    let times = phrases.times(&fields);
    let days = phrases
        .days(&fields)
        .or_else(|| (times.is_some() && !has_calendar).then(|| texts.each_day.to_owned()));
    let mut parts = times.map_or_else(|| phrases.repeats(&fields), |times| vec![times]);
    parts.extend(days);
    if fields.months.len() < 12 {
        let months = phrases.list(&fields.months, |month| {
            texts.months[usize::from(month - 1)].to_owned()
        });
        parts.push(texts.in_months.replace("{}", &months));
    }
    if texts.is_descending {
        parts.reverse();
    }
    parts.extend(has_calendar.then(|| texts.workdays.to_owned()));
    Some(parts.join(texts.between_parts))
}

struct Phrases<'a>(&'a Texts);

impl Phrases<'_> {
    /// Lists values, with ranges for three or more in a row.
    fn list(&self, values: &[u16], name: impl Fn(u16) -> String) -> String {
        values
            .chunk_by(|one, next| one + 1 == *next)
            .flat_map(|run| match run {
                [first, _, .., last] => {
                    vec![format!("{}{}{}", name(*first), self.0.to, name(*last))]
                }
                few => few.iter().copied().map(&name).collect(),
            })
            .collect::<Vec<_>>()
            .join(self.0.between_items)
    }

    fn numbers(&self, phrase: &str, values: &[u16]) -> String {
        phrase.replace("{}", &self.list(values, |value| value.to_string()))
    }

    /// Lists the times of a day, if they are few.
    fn times(&self, fields: &Fields) -> Option<String> {
        let [second] = fields.seconds[..] else {
            return None;
        };
        let second = if second == 0 {
            String::new()
        } else {
            format!(":{second:02}")
        };
        let times: Vec<_> = fields
            .hours
            .iter()
            .flat_map(|hour| fields.minutes.iter().map(move |minute| (hour, minute)))
            .take(MAX_TIMES + 1)
            .map(|(hour, minute)| format!("{hour:02}:{minute:02}{second}"))
            .collect();
        (times.len() <= MAX_TIMES)
            .then(|| self.0.at.replace("{}", &times.join(self.0.between_items)))
    }

    /// Describes seconds, minutes and hours one after the other.
    fn repeats(&self, fields: &Fields) -> Vec<String> {
        let mut parts = Vec::new();
        // Whether the previous unit was described with "every". After "every 5 seconds", "every minute" adds nothing.
        let mut repeats = false;
        for (index, values) in [&fields.seconds, &fields.minutes].into_iter().enumerate() {
            let [each, every, listed] = self.0.units[index];
            // The step of values such as 0, 15, 30, 45, which divide the minute or the hour evenly.
            let step = values.get(1).copied().filter(|step| {
                60 % step == 0 && values.iter().copied().eq((0..60).step_by((*step).into()))
            });
            match step {
                None if index == 0 && values == &[0] => {}
                None => parts.push(self.numbers(listed, values)),
                Some(1) if repeats => {}
                Some(1) => parts.push(each.to_owned()),
                Some(_) if repeats => parts.push(self.numbers(listed, values)),
                Some(step) => parts.push(self.numbers(every, &[step])),
            }
            repeats = match step {
                None => false,
                Some(1) => true,
                Some(_) => !repeats,
            };
        }
        match fields.hours.len() {
            24 if repeats => {}
            24 => parts.push(self.0.each_hour.to_owned()),
            _ => parts.push(self.numbers(self.0.hours, &fields.hours)),
        }
        parts
    }

    fn days(&self, fields: &Fields) -> Option<String> {
        let weekday = |day: u16| self.0.weekdays[usize::from(day % 7)].to_owned();
        let days = fields.days.iter().filter(|days| !days.is_empty());
        let weekdays = fields.weekdays.iter().filter(|days| !days.is_empty());
        let special = fields.special_days.iter().map(|day| match *day {
            SpecialDay::Last => self.0.last.to_owned(),
            SpecialDay::LastWeekday => self.0.last_weekday.to_owned(),
            SpecialDay::Nearest(day) => self.numbers(self.0.nearest, &[day]),
            SpecialDay::LastOf(day) => self.0.positions[5].replace("{}", &weekday(day)),
            SpecialDay::Nth(position, day) => {
                self.0.positions[usize::from(position.clamp(1, 5) - 1)].replace("{}", &weekday(day))
            }
        });
        let days = days.map(|days| self.numbers(self.0.days, days));
        let weekdays = weekdays.map(|days| self.0.on.replace("{}", &self.list(days, weekday)));
        let all: Vec<_> = days.chain(weekdays).chain(special).collect();
        (!all.is_empty()).then(|| all.join(self.0.between_days))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use cabloy_diagnosis::texts::{EN, ZH};

    #[test]
    fn expressions_are_said_in_both_languages() {
        for (expression, english, chinese) in [
            ("@daily", "at 00:00, every day", "每天，00:00"),
            (
                "30 9,17 * * 1-5",
                "at 09:30 and 17:30, on Monday to Friday",
                "每周一至周五，09:30、17:30",
            ),
            ("*/5 * * * * *", "every 5 seconds", "每 5 秒"),
            (
                "*/5 */20 * * * *",
                "every 5 seconds, at minute 0 and 20 and 40, every hour",
                "每小时，第 0、20、40 分，每 5 秒",
            ),
            (
                "*/30 22-6 * * *",
                "every 30 minutes, in hour 0 to 6 and 22 and 23",
                "0至6、22、23 时，每 30 分钟",
            ),
            (
                "*/45 * * * *",
                "at minute 0 and 45, every hour",
                "每小时，第 0、45 分",
            ),
            (
                "0 0 4 1-7 * SUN",
                "at 04:00, on day 1 to 7 of the month and also on Sunday",
                "每月 1至7 日以及每周日，04:00",
            ),
            (
                "0 30 18 ? * 6L",
                "at 18:30, on the last Saturday",
                "每月最后一个周六，18:30",
            ),
            (
                "0 9 * JAN MON#2",
                "at 09:00, on the second Monday, in January",
                "仅一月，每月第二个周一，09:00",
            ),
            (
                "0 9 L,15W * *",
                "at 09:00, on the last day of the month and also on the weekday nearest to day 15",
                "每月最后一天以及每月离 15 日最近的非周末日，09:00",
            ),
        ] {
            assert_eq!(
                [&EN, &ZH].map(|texts| in_words(expression, false, texts).unwrap()),
                [english, chinese]
            );
        }
        assert_eq!(
            in_words("0 9 * * *", true, &EN).unwrap(),
            "at 09:00, only on working days"
        );
    }
}
