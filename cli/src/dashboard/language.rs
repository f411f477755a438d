//! Writes times, numbers and reasons in the language of a page.

use std::fmt::Display;

use cabloy_diagnosis::texts::{self, Texts, fill};
use cabloy_model::enums::Overlap;
use cabloy_model::reports::agent_status::MAX_RESULTS;
use jiff::Timestamp;

use crate::format::cron::in_words;
use crate::model::app::MoveBar;
use crate::model::schedule::Schedule;

/// Texts in one language.
#[derive(Debug)]
pub struct Words(&'static Texts);

pub static EN: Words = Words(&texts::EN);
pub static ZH_CN: Words = Words(&texts::ZH);

impl std::ops::Deref for Words {
    type Target = Texts;

    fn deref(&self) -> &Texts {
        self.0
    }
}

impl Words {
    /// Returns the title of the marks of the last runs.
    pub fn last_results(&self) -> String {
        self.last_results.replace("{}", &MAX_RESULTS.to_string())
    }

    /// Returns the texts that a query parameter or cookie asks for.
    pub fn by_key(key: &str) -> Option<&'static Self> {
        [&EN, &ZH_CN].into_iter().find(|words| words.key == key)
    }

    /// Returns the texts for the header `Accept-Language`. The first known language counts.
    pub fn accepted(header: &str) -> &'static Self {
        header
            .split(',')
            .find_map(|part| match part.trim().get(..2)? {
                "zh" => Some(&ZH_CN),
                "en" => Some(&EN),
                _ => None,
            })
            .unwrap_or(&EN)
    }

    /// Returns how long ago or ahead `time` is, such as `7 h ago`.
    pub fn relative(&self, time: Timestamp, now: Timestamp) -> String {
        let seconds = time.duration_since(now).as_secs();
        let (count, unit) = match seconds.unsigned_abs() {
            count @ 0..100 => (count, 0),
            count @ 100..6_000 => (count / 60, 1),
            count @ 6_000..172_800 => (count / 3_600, 2),
            count => (count / 86_400, 3),
        };
        let text = if time > now { self.ahead } else { self.ago };
        fill(text, &[&count, &self.time_units[unit]])
    }

    /// Says when a schedule runs.
    pub fn when(&self, schedule: &Schedule) -> String {
        match &schedule.every {
            Some(interval) => format!("{}{}", self.every, self.duration(interval)),
            None => self.cron(schedule),
        }
    }

    /// Says the cron expression of a schedule in words. An invalid one stays as it is.
    pub fn cron(&self, schedule: &Schedule) -> String {
        in_words(&schedule.when, schedule.calendar.is_some(), self)
            .unwrap_or_else(|| schedule.when.clone())
    }

    /// Translates a duration such as `30s`.
    pub fn duration(&self, duration: &str) -> String {
        let translated =
            EN.duration_units
                .iter()
                .zip(self.duration_units)
                .find_map(|(unit, name)| {
                    let count: u64 = duration.strip_suffix(unit)?.parse().ok()?;
                    Some(format!("{count}{name}"))
                });

        translated.unwrap_or_else(|| duration.to_owned())
    }

    /// Returns how far a move of jobs is, and when it ends.
    pub fn jobs_moved(&self, bar: &MoveBar, now: Timestamp) -> String {
        let end = bar
            .end
            .filter(|end| *end > now)
            .map(|end| fill(self.move_ends, &[&self.relative(end, now)]));
        fill(self.jobs_moved, &[&bar.role, &bar.moved, &bar.all]) + &end.unwrap_or_default()
    }

    /// Returns what the guard of the app's own schedules has done.
    pub fn guarded(&self, schedules: impl Display, restored: impl Display) -> String {
        fill(self.guarded, &[&schedules, &restored])
    }

    /// Describes the marks of the last runs, oldest first. `runs` has the length of each series, and its result.
    pub fn series(&self, runs: &[(usize, &str)]) -> String {
        runs.iter()
            .enumerate()
            .map(|(index, (count, result))| {
                let then = if index == 0 { "" } else { self.then };
                format!("{then}{count} {}", result.to_lowercase())
            })
            .collect::<Vec<_>>()
            .join(self.comma)
    }

    /// Returns the name of an overlap policy. English texts use the value of the manifest.
    pub fn overlap_policy(&self, policy: Overlap) -> &'static str {
        match policy {
            Overlap::Skip => self.skip,
            Overlap::BufferOne => self.buffer_one,
            Overlap::BufferAll => self.buffer_all,
            Overlap::CancelOther => self.cancel_other,
            Overlap::AllowAll => self.allow_all,
        }
    }

    /// Returns the reason of a run with its message.
    pub fn explain(&self, reason: &str, message: &str) -> String {
        match (self.reason(reason), message) {
            (reason, "") => reason.to_owned(),
            ("", message) => message.to_owned(),
            (reason, message) => format!("{reason}{}{message}", self.colon),
        }
    }

    /// Returns the English message of a problem, after a line of advice in another language.
    pub fn advised(&self, reason: &str, message: &str) -> String {
        let advice = cabloy_model::problem::ProblemKind::named(reason).map_or("", self.advice);
        format!("{advice}\n{message}").trim().to_owned()
    }

    /// Returns the name of a reason. The messages stay English.
    pub fn reason<'a>(&self, reason: &'a str) -> &'a str {
        (self.reason)(reason)
    }
}

#[cfg(test)]
mod tests {
    use cabloy_model::problem::ProblemKind;

    use super::*;

    #[test]
    fn the_first_known_language_counts() {
        let code = |header: &str| Words::accepted(header).code;
        assert_eq!(code("zh-CN,zh;q=0.9,en;q=0.8"), "zh-CN");
        assert_eq!(code("de,en;q=0.8,zh;q=0.2"), "en");
        assert_eq!(code(""), "en");
    }

    #[test]
    fn every_problem_has_a_chinese_name_and_chinese_advice() {
        for kind in ProblemKind::ALL {
            assert_ne!(ZH_CN.reason(kind.as_str()), kind.as_str());
            assert!(ZH_CN.advised(kind.as_str(), "why").ends_with("。\nwhy"));
            assert_eq!(EN.advised(kind.as_str(), "why"), "why");
        }
    }

    #[test]
    fn times_are_relative_to_now() {
        let now = Timestamp::from_second(1_000_000).unwrap();
        let at = |seconds: i64| Timestamp::from_second(1_000_000 + seconds).unwrap();
        assert_eq!(EN.relative(at(-25_200), now), "7 h ago");
        assert_eq!(EN.relative(at(18), now), "in 18 s");
        assert_eq!(ZH_CN.relative(at(18), now), "18 秒后");
    }

    #[test]
    fn intervals_are_translated() {
        let mut schedule = crate::fixtures::state(&serde_json::json!({}))
            .schedules
            .remove(1);
        assert_eq!(ZH_CN.when(&schedule), "每 30 秒");
        for (every, when, translated) in [
            (Some("10s"), "every 10s", "每 10 秒"),
            (Some("500ms"), "every 500ms", "每 500 毫秒"),
            (Some("1h30m"), "every 1h30m", "每 1h30m"),
            (None, "every day", "every day"),
        ] {
            schedule.every = every.map(str::to_owned);
            schedule.when = when.to_owned();
            assert_eq!(ZH_CN.when(&schedule), translated);
            assert_eq!(EN.when(&schedule), when);
        }
    }

    #[test]
    fn a_series_of_results_is_described_in_words() {
        assert_eq!(
            EN.series(&[(9, "Done"), (1, "Failed")]),
            "9 done, then 1 failed"
        );
        assert_eq!(
            ZH_CN.series(&[(9, "成功"), (1, "失败")]),
            "9 成功，然后 1 失败"
        );
    }
}
