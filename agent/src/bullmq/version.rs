//! Major versions of `BullMQ`, and the differences in how they store schedules.
//!
//! `CabloyJS` 4 uses `BullMQ` 2, and Vona uses `BullMQ` 5. The agent gives a schedule a key of the same form in both,
//! with its name and its timetable, so that the watch needs only one set of rules.

use cabloy_model::enums::Framework;
use cabloy_model::framework_keys::{CABLOY4, DEFAULT_TENANT, NO_TENANT, VONA, split_tenant};
use serde_json::{Map, Value};

/// Major version of `BullMQ`. Each `CabloyJS` framework uses one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BullMqVersion {
    /// Used by `CabloyJS` 4. Schedules are repeatable jobs. The key in the set `repeat` contains the timetable. So
    /// several versions of a schedule can exist at the same time.
    V2,
    /// Used by Vona. Schedules are job schedulers. The set `repeat` contains only the name of a schedule, and a
    /// separate hash contains the rest. So a new version replaces the old one. In the agent, keys have the same format
    /// as for `V2`.
    V5,
}

impl BullMqVersion {
    /// Returns the version that a framework uses. Only those of `CabloyJS` have native schedules.
    #[must_use]
    pub fn of(framework: Framework) -> Self {
        match framework {
            Framework::Cabloy4 | Framework::Generic => Self::V2,
            Framework::Vona => Self::V5,
        }
    }

    /// Returns the major version as the Lua scripts expect it.
    #[must_use]
    pub fn number(self) -> u8 {
        match self {
            Self::V2 => 2,
            Self::V5 => 5,
        }
    }

    /// Returns whether this can be the name of a module's schedule. A Vona module may store its schedules in its own
    /// queue, together with unrelated job schedulers.
    #[must_use]
    pub fn is_schedule(self, name: &str) -> bool {
        match self {
            Self::V2 => true,
            Self::V5 => name.contains(VONA.schedule_infix),
        }
    }

    /// Returns the text that the keys of native schedules in this queue contain. `None` if the queue can have none.
    #[must_use]
    pub fn native_key_infix(self, queue: &str) -> Option<&'static str> {
        match self {
            Self::V2 => queue
                .ends_with(CABLOY4.schedule_queue)
                .then_some(CABLOY4.schedule_infix),
            Self::V5 => Some(VONA.schedule_infix),
        }
    }

    /// Returns whether this member of a queue's set `repeat` is a native schedule.
    #[must_use]
    pub fn is_native(self, queue: &str, member: &str) -> bool {
        let infix = self.native_key_infix(queue);
        infix.is_some_and(|infix| member.contains(infix))
    }

    /// Returns the key of a job's schedule. `key_in_job` is the key in the job, and `repeat` contains the timetable.
    #[must_use]
    pub(super) fn key(self, key_in_job: String, repeat: &Map<String, Value>) -> String {
        match self {
            Self::V2 => key_in_job,
            Self::V5 => {
                let text = |field: &str| repeat.get(field).map_or_default(text_of);
                let times = if repeat.contains_key("pattern") {
                    text("pattern")
                } else {
                    text("every")
                };
                format!("{key_in_job}:{}:{}:{times}", text("endDate"), text("tz"))
            }
        }
    }

    /// Returns `<module>.<schedule>` from the name of a job without its tenant. Returns `None` for a job that belongs
    /// to no module's schedule.
    #[must_use]
    pub fn schedule_name(self, job_name: &str) -> Option<String> {
        self.is_schedule(job_name)
            .then(|| job_name.replacen(VONA.schedule_infix, ".", 1))
    }

    /// Returns the member of the set `repeat` for a schedule.
    #[must_use]
    pub fn repeat_member(self, key: &str) -> &str {
        match self {
            Self::V2 => key,
            Self::V5 => name_of(key),
        }
    }

    /// Removes the options that belong to a single job, or that a worker has added.
    pub(super) fn strip_job_options(self, options: &mut Map<String, Value>) {
        for option in ["jobId", "delay", "timestamp", "prevMillis"] {
            options.remove(option);
        }
        if self == Self::V5 && options.get("attempts") == Some(&0.into()) {
            options.remove("attempts");
        }
    }

    /// Returns the command that lists the first schedules of a queue, with their keys and next ticks.
    #[must_use]
    pub fn list(self, repeat: &str, limit: usize) -> redis::Cmd {
        let last = isize::try_from(limit).unwrap_or(isize::MAX) - 1;
        match self {
            Self::V2 => redis::Cmd::zrange_withscores(repeat, 0, last),
            Self::V5 => {
                let mut eval = redis::cmd("EVAL");
                eval.arg(include_str!("schedulers.lua"))
                    .arg(1)
                    .arg(repeat)
                    .arg(last);
                eval
            }
        }
    }
}

/// Returns the tenant of a queue of `CabloyJS`: `acme` for `acme||shop||mail`. The default tenant, `-`, has an empty
/// name. A queue that begins with `~` has no tenant.
#[must_use]
pub fn tenant_of(queue: &str) -> Option<&str> {
    match split_tenant(queue)?.0 {
        NO_TENANT => None,
        DEFAULT_TENANT => Some(""),
        tenant => Some(tenant),
    }
}

/// Returns the name of the schedule with this key. All versions of a schedule share it.
#[must_use]
pub fn name_of(key: &str) -> &str {
    key.split_once(':').map_or(key, |(name, _)| name)
}

/// Returns the text of a value in a Redis hash.
fn text_of(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::bullmq::schedule::ScheduleJob;

    fn found(options: &Value) -> ScheduleJob {
        let some = |text: &str| Some(text.to_owned());
        let id = "repeat:.shop.schedule.tick:1795818462919";
        let options = options.to_string();
        ScheduleJob::new(
            BullMqVersion::V5,
            id,
            some(".shop.schedule.tick"),
            some("{}"),
            Some(&options),
            some(".shop.schedule.tick"),
        )
        .unwrap()
    }

    /// Uses the second job of a schedule that bullmq 5.74.1 stored.
    #[test]
    fn the_template_of_a_scheduler_has_nothing_of_a_single_job() {
        let found = found(&json!({
            "repeat": {"every": 2000, "count": 2}, "repeatJobKey": ".shop.schedule.tick", "timestamp": 1_795_818_460_959_i64,
            "jobId": "repeat:.shop.schedule.tick:1795818462919", "delay": 1960, "attempts": 0, "removeOnFail": 100,
        }));
        assert_eq!(found.key, ".shop.schedule.tick:::2000");
        assert_eq!(
            BullMqVersion::V5.repeat_member(&found.key),
            ".shop.schedule.tick"
        );
        assert_eq!(
            Value::Object(found.template.options()),
            json!({
                "repeat": {"every": 2000, "count": 2}, "repeatJobKey": ".shop.schedule.tick", "removeOnFail": 100,
            })
        );
    }

    #[test]
    fn versions_of_a_scheduler_differ_in_their_keys() {
        for (repeat, times) in [
            (json!({"every": 2000}), "::2000"),
            (json!({"pattern": "0 3 * * *"}), "::0 3 * * *"),
            (
                json!({"pattern": "0 3 * * *", "tz": "UTC", "endDate": 4_102_444_800_000_i64}),
                "4102444800000:UTC:0 3 * * *",
            ),
        ] {
            let mut counted = repeat.clone();
            counted["count"] = 1.into();
            let found = found(&json!({ "repeat": counted }));
            assert_eq!(
                found.key,
                format!(".shop.schedule.tick:{times}"),
                "{repeat}"
            );
        }
        assert_eq!(
            BullMqVersion::V2.repeat_member(".shop.tick::::2000"),
            ".shop.tick::::2000"
        );
    }

    #[test]
    fn other_job_schedulers_are_ignored() {
        assert!(BullMqVersion::V5.is_schedule("south.shop.schedule.tick"));
        assert!(!BullMqVersion::V5.is_schedule("refresh"));
        assert!(
            BullMqVersion::V2.is_schedule(".shop.tick"),
            "in CabloyJS 4 schedules have a queue to themselves"
        );
    }
}
