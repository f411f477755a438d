//! Jobs of schedules as `BullMQ` stores them. No I/O.
//!
//! The schedule of a tenant is a member of the set `repeat` in the tenant's queue. Its score is the next tick, and a
//! delayed job exists for that tick. The worker that takes the job adds the next one.
//!
//! [`BullMqVersion`] contains the differences between versions. In this module, the key of a schedule always contains
//! its name and timetable. So versions of a schedule have different keys.

use cabloy_model::syntax::cron;
use jiff::Timestamp;
use serde_json::{Map, Value};

pub use super::job_template::JobTemplate;
use crate::bullmq::version::BullMqVersion;

/// Existing job of a schedule.
#[derive(Clone, Debug, PartialEq)]
pub struct ScheduleJob {
    /// Key of the schedule.
    pub key: String,
    /// Common part of the schedule's jobs.
    pub template: JobTemplate,
}

/// Splits the ID of a job into the prefix of its schedule and the tick: `repeat:x:17` into `repeat:x:` and 17.
#[must_use]
pub fn split_id(id: &str) -> Option<(&str, i64)> {
    if !id.starts_with("repeat:") {
        return None;
    }
    let last_colon = id.rfind(':')?;
    let (id_prefix, tick) = id.split_at(last_colon + 1);
    Some((id_prefix, tick.parse().ok()?))
}

impl ScheduleJob {
    /// Creates a job from its stored fields. Returns `None` if it is incomplete or does not belong to a schedule.
    #[must_use]
    pub fn new(
        version: BullMqVersion,
        id: &str,
        name: Option<String>,
        data: Option<String>,
        options: Option<&str>,
        key: Option<String>,
    ) -> Option<Self> {
        let (id_prefix, _) = split_id(id)?;
        let name = name.filter(|name| version.is_schedule(name))?;
        let mut options: Map<String, Value> = serde_json::from_str(options?).ok()?;
        version.strip_job_options(&mut options);
        let repeat = options.get("repeat")?.as_object()?;
        let key = version.key(key?, repeat);
        Some(Self {
            key,
            template: JobTemplate::new(id_prefix, &name, &data?, options),
        })
    }
}

impl JobTemplate {
    /// Returns the first tick after `time`. `known` is any known tick. All times are in milliseconds since the Unix
    /// epoch. Returns `None` if there is no further tick, or if the timetable is invalid.
    #[must_use]
    pub fn next_after(&self, time: i64, known: Option<i64>) -> Option<i64> {
        let options = self.options();
        let repeat = options.get("repeat")?.as_object()?;
        let text = |name: &str| repeat.get(name).and_then(Value::as_str);
        let from = Timestamp::from_millisecond(time).ok()?;
        let every = repeat.get("every").and_then(Value::as_i64);
        let expression = text("pattern").or_else(|| text("cron"));

        let next = match (every, expression) {
            (Some(every), None) => next_interval_tick(every, time, known)?,
            (None, Some(expression)) => {
                // Without a time zone, the app uses its own. This is UTC in a container without other settings.
                let zone = cron::time_zone(text("tz").unwrap_or("UTC")).ok()?;
                let start = repeat.get("startDate").and_then(parse_date);
                let after = start.map_or(from, |start| start.max(from));
                cron::parse(expression).ok()?.next_after(after, &zone)?
            }
            _ => return None,
        };
        Some(next.as_millisecond())
    }

    /// Returns whether the schedule ends after a number of runs.
    pub(crate) fn has_limit(&self) -> bool {
        let options = self.options();
        options
            .get("repeat")
            .is_some_and(|repeat| repeat.get("limit").is_some())
    }
}

/// Returns the first tick of an interval after `time`. `BullMQ` 2 counts intervals from the epoch, and `BullMQ` 5 from
/// the first tick. So a `known` tick gives the offset from the multiples of `every`.
fn next_interval_tick(every: i64, time: i64, known: Option<i64>) -> Option<Timestamp> {
    let offset = known
        .and_then(|known| known.checked_rem_euclid(every))
        .unwrap_or_default();
    let shifted = Timestamp::from_millisecond(time.checked_sub(offset)?).ok()?;
    let multiple = cron::next_multiple(every, shifted)?;
    Timestamp::from_millisecond(multiple.as_millisecond().checked_add(offset)?).ok()
}

/// Parses a date like JavaScript's `Date`.
fn parse_date(value: &Value) -> Option<Timestamp> {
    match value {
        Value::Number(number) => Timestamp::from_millisecond(number.as_i64()?).ok(),
        Value::String(text) => text.parse().ok(),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::bullmq::version::name_of;

    /// Job that bullmq 2.4.0 stored.
    const ID: &str = "repeat:ffabe797361174802ae80b8d82ec58c5:1764086400000";
    const DATA: &str =
        r#"{"subdomain":"","module":"a-base","queueName":"schedule","jobName":".fx-probe.tick"}"#;

    fn found(repeat: &Value) -> ScheduleJob {
        let options = json!({
            "attempts": 0, "delay": 1500, "jobId": ID, "prevMillis": 1_764_086_400_000_i64,
            "repeat": repeat, "timestamp": 1_764_086_398_500_i64,
        });
        let name = Some(".fx-probe.tick".to_owned());
        let key = Some(".fx-probe.tick::::3000".to_owned());
        ScheduleJob::new(
            BullMqVersion::V2,
            ID,
            name,
            Some(DATA.to_owned()),
            Some(&options.to_string()),
            key,
        )
        .unwrap()
    }

    #[test]
    fn the_next_tick_is_as_bullmq_computes_it() {
        let found = found(&json!({"every": 3000, "count": 1}));
        assert_eq!(name_of(&found.key), ".fx-probe.tick");
        let now = 1_764_086_401_234;
        let tick = 1_764_086_403_000;
        assert_eq!(found.template.next_after(now, None), Some(tick));
        assert_eq!(
            found.template.next_after(tick, None),
            Some(tick + 3_000),
            "what is due now is taken by somebody else"
        );
    }

    #[test]
    fn intervals_continue_from_a_known_tick() {
        let template = found(&json!({"every": 3000, "count": 1})).template;
        let now = 1_764_086_401_234;
        for (known, next) in [
            (now - 1, now + 2_999),
            (now, now + 3_000),
            (now - 9_000, now + 3_000),
            (now + 1, now + 1),
        ] {
            assert_eq!(template.next_after(now, Some(known)), Some(next), "{known}");
        }
    }

    #[test]
    fn cron_expressions_are_read_in_their_zone() {
        let at = |text: &str| text.parse::<Timestamp>().unwrap().as_millisecond();
        let of = |repeat: Value| {
            found(&repeat)
                .template
                .next_after(at("2026-11-25T15:00:00Z"), None)
        };
        assert_eq!(
            of(json!({"cron": "0 3 * * *", "count": 1})),
            Some(at("2026-11-26T03:00:00Z"))
        );
        assert_eq!(
            of(json!({"pattern": "0 3 * * *", "tz": "Asia/Shanghai", "count": 1})),
            Some(at("2026-11-25T19:00:00Z"))
        );
        let later = json!({"cron": "0 3 * * *", "count": 1, "startDate": "2026-12-01T00:00:00Z"});
        assert_eq!(of(later), Some(at("2026-12-01T03:00:00Z")));
        for unknown in [
            json!({"cron": "what", "count": 1}),
            json!({"count": 1}),
            json!({"every": 1, "cron": "* * * * *", "count": 1}),
        ] {
            assert_eq!(of(unknown), None);
        }
    }

    #[test]
    fn other_jobs_are_ignored() {
        let some = |text: &str| Some(text.to_owned());
        let options = Some(r#"{"repeat":{"every":1,"count":1}}"#);
        assert!(
            ScheduleJob::new(
                BullMqVersion::V2,
                "repeat:x:1",
                some("n"),
                some("d"),
                options,
                some("k")
            )
            .is_some()
        );
        assert!(
            ScheduleJob::new(
                BullMqVersion::V2,
                "17",
                some("n"),
                some("d"),
                options,
                some("k")
            )
            .is_none()
        );
        assert!(
            ScheduleJob::new(
                BullMqVersion::V2,
                "repeat:x:1",
                some("n"),
                some("d"),
                Some("{}"),
                some("k")
            )
            .is_none()
        );
        assert!(
            ScheduleJob::new(
                BullMqVersion::V2,
                "repeat:x:1",
                some("n"),
                some("d"),
                Some("["),
                some("k")
            )
            .is_none()
        );
        assert!(
            ScheduleJob::new(
                BullMqVersion::V2,
                "repeat:x:1",
                None,
                some("d"),
                options,
                some("k")
            )
            .is_none()
        );
        assert_eq!(split_id("repeat:x:17"), Some(("repeat:x:", 17)));
        assert_eq!(split_id("repeat:x:y"), None);
    }
}
