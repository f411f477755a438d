//! Resolves calendars, and warns before their holidays are outdated.

use std::collections::BTreeMap;

use cabloy_crds::resource::calendar::Calendar;
use cabloy_model::syntax::workdays::{Days, Workdays};
use jiff::{SignedDuration, Timestamp, tz::TimeZone};

use super::{ValidatedCluster, ValidationError};

/// Time before the start of a year at which a calendar must list its holidays.
const WARNING_LEAD_TIME: SignedDuration = SignedDuration::from_hours(30 * 24);

/// Returns the working days of each calendar, by name.
pub(super) fn resolve<'a>(
    calendars: &'a [Calendar],
    errors: &mut Vec<ValidationError>,
) -> BTreeMap<&'a str, Workdays> {
    let mut resolved = BTreeMap::new();
    for calendar in calendars {
        let Calendar {
            name,
            holidays,
            workdays,
        } = calendar;
        let mut read = |field: &str, days: &[String]| -> Vec<Days> {
            let mut parsed = Vec::new();
            for text in days {
                match text.parse::<Days>() {
                    Ok(days) => parsed.push(days),
                    Err(error) => {
                        let field = format!("calendars[{name}].{field}");
                        errors.push(ValidationError::invalid(field, error.to_string()));
                    }
                }
            }
            parsed
        };
        let days = Workdays {
            holidays: read("holidays", holidays),
            workdays: read("workdays", workdays),
        };
        resolved.insert(name.as_str(), days);
    }
    resolved
}

/// Warns of used calendars that list no day of the current year, and in December of those without the next one.
///
/// Governments publish public holidays for one year at a time. Without them, schedules run on holidays, and nobody
/// notices.
pub(super) fn warn_of_missing_years(validated: &mut ValidatedCluster, now: Timestamp) {
    let soon = now.saturating_add(WARNING_LEAD_TIME).unwrap_or(now);
    let year = soon.to_zoned(TimeZone::UTC).year();
    let schedules = validated.written_schedules();
    let used: BTreeMap<_, _> = schedules
        .filter_map(|(spec, schedule)| Some((spec.calendar.as_ref()?, schedule.workdays.as_ref()?)))
        .collect();
    let outdated = used.into_iter().filter(|(_, workdays)| {
        let last = workdays.last_listed();
        last.is_none_or(|last| last.year() < year)
    });
    let warnings: Vec<_> = outdated.map(|(name, _)| {
        format!(
            "calendars[{name}] lists no day of {year}: add its holidays, or schedules run on them"
        )
    }).collect();
    validated.warnings.extend(warnings);
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use serde_json::json;

    use super::super::tests::{refused, sound};
    use super::*;

    fn with_calendar(holidays: &[&str]) -> serde_json::Value {
        json!({
            "calendars": [{ "name": "china", "holidays": holidays, "workdays": ["2026-10-10"] }],
            "schedules": [{
                "name": "payroll", "cron": "0 9 * * *", "calendar": "china", "target": { "http": { "path": "/x" } },
            }],
        })
    }

    #[test]
    fn schedules_get_the_working_days_of_their_calendar() {
        let validated = sound(&with_calendar(&["2026-10-01/2026-10-07"]));
        assert_eq!(
            json!(validated.schedules[0].workdays),
            json!({ "holidays": ["2026-10-01/2026-10-07"], "workdays": ["2026-10-10"] })
        );
    }

    #[test]
    fn days_that_do_not_exist_are_refused() {
        let refused = refused(&with_calendar(&["2026-02-30"]));
        let texts: Vec<_> = refused.iter().map(ToString::to_string).collect();
        assert_eq!(texts.len(), 1, "{texts:?}");
        assert!(
            texts[0].starts_with("calendars[china].holidays: \"2026-02-30\""),
            "{texts:?}"
        );
    }

    #[test]
    fn a_calendar_without_the_next_year_is_a_warning_in_december() {
        let warnings = |now: &str| {
            let mut validated = sound(&with_calendar(&["2026-10-01/2026-10-07"]));
            warn_of_missing_years(&mut validated, now.parse().unwrap());
            validated.warnings
        };
        assert_matches!(warnings("2026-11-30T00:00:00Z")[..], []);
        let december = warnings("2026-12-03T00:00:00Z");
        assert!(
            december[0].starts_with("calendars[china] lists no day of 2027"),
            "{december:?}"
        );
        assert_eq!(warnings("2027-06-01T00:00:00Z"), december);
    }
}
