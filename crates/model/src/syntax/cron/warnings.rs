//! A valid cron expression can mean something else than its author expects. For example, `*/90` does not run every
//! 90 minutes, and Quartz numbers the weekdays differently. Such an expression is accepted with a warning.

use super::Cron;
use super::syntax::{self, DAY, FIELDS, WEEKDAY};
use crate::syntax::cron::fields::Fields;

impl Cron {
    /// Returns a warning for each part whose author probably means something else.
    #[must_use]
    pub fn warnings(&self, expression: &str) -> Vec<String> {
        let Ok(written) = syntax::split(expression) else {
            return Vec::new();
        };
        let mut warnings = Vec::new();
        let day = written[DAY];
        let weekday = written[WEEKDAY];
        let Fields { days, weekdays, .. } = self.fields();

        let is_number = |item: &str| item.starts_with(|first: char| first.is_ascii_digit());
        let is_every_weekday = weekdays.as_ref().is_none_or(|weekdays| weekdays.len() == 7);
        if day == "?" && !is_every_weekday && weekday.split([',', '-']).any(is_number) {
            warnings.push(format!(
                "weekday {weekday} counts from 1 for Monday here, but from 1 for Sunday in \
                 Quartz: write names, such as MON-FRI or FRIL"
            ));
        }

        if days.is_some() && weekdays.is_some() {
            warnings.push(format!(
                "it runs on day {day} of the month and also on each weekday {weekday}, not \
                 only where both match: write * in one of the two fields, SUN#1 for the first \
                 Sunday, or two schedules"
            ));
        }

        for (kind, (text, field)) in written.into_iter().zip(&FIELDS).enumerate() {
            let steps = text
                .split(',')
                .filter_map(|item| item.split_once('/')?.1.parse::<u16>().ok());
            let Some(step) = steps.max().filter(|step| *step > field.count) else {
                continue;
            };
            let instead = match ["s", "m", "h", "d"].get(kind) {
                Some(unit) => format!("every: {step}{unit} instead of cron"),
                None => "an interval in every instead of cron".to_owned(),
            };
            warnings.push(format!(
                "the step {step} is beyond the field {}, so it runs more often than written: \
                 write {instead}",
                field.name
            ));
        }
        warnings
    }
}
