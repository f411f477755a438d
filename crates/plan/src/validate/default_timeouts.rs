//! Chooses the timeout of a job whose user has written none. Work grows with the data, so a fixed limit would end healthy
//! work one day. A schedule may run until shortly before its next tick, so that a run which hangs costs no further tick.

use std::time::Duration;

use cabloy_model::enums::{OnTimeout, StartupRun};
use cabloy_model::files::agent_config::{Schedule, Startup};
use cabloy_model::syntax::cron;
use jiff::{Timestamp, tz::TimeZone};

const LONGEST: Duration = Duration::from_hours(24);

/// Number of days with ticks that cover the patterns of weeks and months.
const DAYS_SEARCHED: usize = 32;

/// Time between the deadline of a run and the next tick.
const MARGIN: Duration = Duration::from_mins(1);

/// Returns the timeout in milliseconds, if it is longer than the shortest one in `schedule`.
pub(super) fn of_schedule(schedule: &Schedule) -> Option<u64> {
    // With `onTimeout: Retry`, the timeout says how soon a lost run is repeated. A job in a queue is only sent.
    if schedule.on_timeout == OnTimeout::Retry || schedule.target.role().is_some() {
        return None;
    }
    let shortest = Duration::from_millis(schedule.timeout_ms);
    let period = match &schedule.cron {
        Some(expression) => shortest_period(expression, shortest)?,
        None => Duration::from_millis(schedule.every_ms?),
    };
    let timeout = period
        .saturating_sub(MARGIN + Duration::from_millis(schedule.jitter_ms))
        .min(LONGEST);
    let timeout_ms = u64::try_from(timeout.as_millis()).ok()? + schedule.target.grace_ms();
    (timeout_ms > schedule.timeout_ms).then_some(timeout_ms)
}

/// Returns the timeout of a migration in milliseconds.
pub(super) fn of_startup(task: &Startup) -> Option<u64> {
    if task.run != StartupRun::OncePerRevision || task.target.role().is_some() {
        return None;
    }
    Some(u64::try_from(LONGEST.as_millis()).ok()? + task.target.grace_ms())
}

/// Returns the shortest time between two ticks, or `None` if it does not exceed `min`.
fn shortest_period(expression: &str, min: Duration) -> Option<Duration> {
    let cron = cron::parse(expression).ok()?;
    let next_after = |time| cron.next_after(time, &TimeZone::UTC);
    let first = next_after(Timestamp::UNIX_EPOCH - Duration::from_secs(1))?;
    let day = |time: Timestamp| TimeZone::UTC.to_datetime(time).date();

    // All days with ticks have them at the same times.
    let mut shortest = Duration::MAX;
    let mut tick = first;
    while let Some(next) = next_after(tick).filter(|next| day(*next) == day(first)) {
        shortest = shortest.min(next.duration_since(tick).unsigned_abs());
        if shortest <= min {
            return None;
        }
        tick = next;
    }

    // The night can be shorter still, if two such days follow each other.
    let first_to_last = tick.duration_since(first);
    for _ in 0..DAYS_SEARCHED {
        let Some(next) = next_after(tick) else { break };
        let night = next.duration_since(tick).unsigned_abs();
        shortest = shortest.min(night);
        if night <= LONGEST {
            break;
        }
        tick = next + first_to_last;
    }
    (shortest > min).then_some(shortest)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::validate::tests::sound;

    #[test]
    fn a_schedule_may_run_until_shortly_before_its_next_tick() {
        for (mut schedule, minutes) in [
            (json!({"cron": "* * * * * *"}), 5),
            (json!({"every": "5m"}), 5),
            (json!({"every": "1h", "jitter": "10m"}), 49),
            (
                json!({"cron": "0 3 * * *", "timeZone": "Europe/Berlin"}),
                1_439,
            ),
            (json!({"cron": "0 1,9,23 * * *"}), 119),
            (json!({"cron": "0 9,17 * * 1"}), 479),
            (json!({"cron": "0 6,22 * * 1-4"}), 479),
            (json!({"cron": "0 6,22 1,15,16 * *"}), 479),
            (json!({"cron": "0 6,22 * * 1"}), 959),
            (json!({"cron": "0 0,1 * * *"}), 59),
            (json!({"cron": "0 0 29 2 *"}), 1_440),
            (json!({"cron": "0 3 * * *", "timeout": "5m"}), 5),
            (
                json!({"cron": "0 3 * * *", "onTimeout": "Retry", "retry": {"limit": 1}}),
                5,
            ),
        ] {
            schedule["name"] = json!("a");
            schedule["target"] = json!({"http": {"path": "/"}});
            let resolved = &sound(&json!({"schedules": [schedule]})).schedules[0];
            assert_eq!(resolved.timeout().as_secs(), minutes * 60, "{schedule}");
            assert_eq!(resolved.timeout_ms, 300_000, "a pause stores its hash");
        }
    }

    #[test]
    fn only_a_migration_without_a_timeout_gets_a_day() {
        for (mut task, minutes) in [
            (json!({}), 1_440),
            (json!({"timeout": "10m"}), 10),
            (json!({"run": "OncePerPod"}), 10),
        ] {
            task["name"] = json!("a");
            task["target"] = json!({"http": {"path": "/"}});
            let resolved = &sound(&json!({"startups": [task]})).startups[0];
            assert_eq!(resolved.timeout().as_secs(), minutes * 60, "{task}");
        }
    }
}
