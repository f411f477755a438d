//! Warns of schedules whose author probably means something else. A warning does not change how a schedule runs.

use cabloy_model::enums::OnTimeout;
use cabloy_model::syntax::{
    cron::{self, Cron},
    workdays::Workdays,
};
use jiff::{Timestamp, ToSpan as _, civil::Date, tz::TimeZone};

use super::ValidatedCluster;

/// Number of days to search for a dropped run. Each day of the month falls on a weekend within 15 months.
const HORIZON_DAYS: usize = 460;

/// Returns the warnings for all schedules.
pub(super) fn of_schedules(validated: &ValidatedCluster, now: Timestamp) -> Vec<String> {
    let today = now.to_zoned(TimeZone::UTC).date();
    let mut warnings = Vec::new();
    let mut seen = std::collections::BTreeSet::new();
    for (written, schedule) in validated.written_schedules() {
        // All shards have the same timetable.
        if !seen.insert(&written.name) {
            continue;
        }
        let mut warn = |field: &str, warning: String| {
            warnings.push(format!("schedules[{}].{field}: {warning}", written.name));
        };
        if schedule.on_timeout == OnTimeout::Retry && schedule.retry.limit == 0 {
            let text = "Retry repeats no run, because retry.limit is 0: write retry: {limit: 3}, \
                        or remove onTimeout";
            warn("onTimeout", text.to_owned());
        }

        let text = written.cron.as_deref();
        let Some((text, cron)) = text.and_then(|text| Some((text, cron::parse(text).ok()?))) else {
            continue;
        };
        for warning in cron.warnings(text) {
            warn("cron", warning);
        }
        if let Some(warning) = zone_warning(&schedule.time_zone) {
            warn("timeZone", warning);
        }
        if let Some(workdays) = &schedule.workdays
            && let Some(warning) = calendar_warning(&cron, workdays, today)
        {
            warn("calendar", warning);
        }
    }
    warnings
}

/// Warns of a zone such as `Etc/GMT+8`, which is UTC-8.
fn zone_warning(zone: &str) -> Option<String> {
    let hours: i8 = zone.to_lowercase().strip_prefix("etc/gmt")?.parse().ok()?;
    let offset = hours.checked_neg().filter(|offset| *offset != 0)?;
    Some(format!(
        "{zone} is UTC{offset:+}, because its sign is reversed: write a place, such as \
         Asia/Shanghai for UTC+8"
    ))
}

/// Warns of a working day on which the schedule does not run, or of a run that a day off drops.
fn calendar_warning(cron: &Cron, workdays: &Workdays, today: Date) -> Option<String> {
    let fields = cron.fields();
    let is_daily = |weekdays: &[u16]| (1..=5).all(|day| weekdays.contains(&day));
    let runs_on_each_weekday = match (&fields.days, &fields.weekdays) {
        (_, Some(weekdays)) if is_daily(weekdays) => true,
        (Some(days), _) => days.len() == 31,
        (None, weekdays) => weekdays.is_none(),
    };
    if runs_on_each_weekday {
        // Here the author wants the calendar to skip days off. But it cannot add a day that cron leaves out.
        let listed = workdays
            .workdays
            .iter()
            .flat_map(|days| days.each().take(7));
        let is_in_season = |day: &Date| fields.months.contains(&day.month().unsigned_abs().into());
        let left_out = listed
            .filter(is_in_season)
            .filter(|day| !cron.has_day(*day))
            .max()?;
        return Some(format!(
            "it does not run on make-up days such as {left_out}, because cron leaves out that \
             weekday: write * as the weekday, and the calendar skips weekends"
        ));
    }

    let ticks = || {
        today
            .series(1.day())
            .take(HORIZON_DAYS)
            .filter(|day| cron.has_day(*day))
    };
    let dropped = ticks().find(|day| !workdays.contains(*day))?;
    let runs = if ticks().any(|day| workdays.contains(day)) {
        ""
    } else {
        "it never runs in the next year: "
    };
    Some(format!(
        "{runs}the run of {dropped} is dropped and not moved, because that is a day off: \
         remove calendar, or run each working day and let the app decide"
    ))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::validate::tests::sound;

    fn warnings(cron: &str, zone: &str, calendar: Option<&str>) -> String {
        let validated = sound(&json!({
            "calendars": [{ "name": "cn", "holidays": ["2026-10-01/2026-10-07"], "workdays": ["2026-10-10"] }],
            "schedules": [{ "name": "a", "cron": cron, "timeZone": zone, "calendar": calendar, "target": { "http": { "path": "/" } } }],
        }));
        of_schedules(&validated, "2026-09-18T00:00:00Z".parse().unwrap()).join("\n")
    }

    #[test]
    fn a_calendar_that_drops_runs_is_a_warning() {
        for (cron, said) in [
            ("0 9 * * 1-5", "make-up days such as 2026-10-10"),
            ("0 9 1 * *", "calendar: the run of 2026-10-01 is dropped"),
            ("0 9 1W * *", "calendar: the run of 2026-10-01 is dropped"),
            ("0 9 * * MON", "calendar: the run of 2026-10-05 is dropped"),
            ("0 9 * * SUN", "it never runs"),
        ] {
            let warnings = warnings(cron, "UTC", Some("cn"));
            assert!(warnings.contains(said), "{cron}: {warnings}");
        }
        for clear in ["0 9 * * *", "0 9 * 1-6 *", "0 9 * * 1-6", "0 9 LW * *"] {
            assert_eq!(warnings(clear, "UTC", Some("cn")), "", "{clear}");
        }
    }

    #[test]
    fn a_retry_after_a_timeout_needs_a_limit() {
        let mut schedule = json!({ "name": "a", "every": "1h", "onTimeout": "Retry", "target": { "http": { "path": "/" } } });
        let warnings = |schedule: &serde_json::Value| {
            of_schedules(
                &sound(&json!({ "schedules": [schedule] })),
                Timestamp::UNIX_EPOCH,
            )
        };
        assert!(warnings(&schedule)[0].contains("write retry: {limit: 3}"));
        schedule["retry"] = json!({ "limit": 3 });
        assert_eq!(warnings(&schedule), [""; 0]);
    }

    #[test]
    fn a_zone_with_a_reversed_sign_is_a_warning() {
        assert!(
            warnings("@daily", "Etc/GMT+8", None)
                .starts_with("schedules[a].timeZone: Etc/GMT+8 is UTC-8")
        );
        assert!(warnings("@daily", "etc/gmt-3", None).contains("is UTC+3"));
        assert_eq!(warnings("@daily", "Etc/GMT+0", None), "");
    }

    #[test]
    fn an_expression_is_evaluated_as_it_is_written() {
        assert!(warnings("0 0 22-2 ? * 2-6", "UTC", None).contains("Quartz"));
        assert_eq!(warnings("0 0 9 ? * FRI-MON", "UTC", None), "");
    }
}
