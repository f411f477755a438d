//! Counts failed jobs by their cause.
//!
//! The newest failures often hide older ones with another cause, and a person who sees one cause removes all jobs. So
//! the count reads a sample of the whole set. Each cause has a pattern, which selects its jobs and no others.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::syntax::cause_id::{CauseId, KeptValues, Words};
use crate::syntax::foreign_text::ForeignText;
use crate::syntax::job_pattern::JobPattern;

/// Maximum number of jobs in a sample. It has each cause of 1 % of the jobs that failed in a row.
pub const SAMPLE_SIZE: u64 = 200;

/// Number of different errors up to which each keeps its own row.
const FEW_ERRORS: usize = 5;

/// Maximum number of causes in a report.
const MAX_CAUSES: usize = 10;

/// Jobs by their cause.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Causes {
    /// Number of jobs whose error was read. If the set is larger, the numbers are estimates.
    pub sampled: u64,
    /// The most frequent causes, in that order.
    pub rows: Vec<Cause>,
}

/// Jobs with similar errors.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cause {
    /// Their error, with `*` where they differ.
    pub error: ForeignText,
    /// Their number.
    pub jobs: u64,
    /// Pattern that selects exactly them. Absent if it would be too long.
    #[serde(rename = "match", default, skip_serializing_if = "Option::is_none")]
    pub pattern: Option<JobPattern>,
}

impl Causes {
    /// Counts the errors in a sample of `total` jobs.
    #[must_use]
    pub fn of(sample: &[ForeignText], total: u64) -> Self {
        Self::among(None, sample, total)
    }

    /// Does the same for the jobs that `filter` has selected. The pattern of each row keeps its text.
    #[must_use]
    pub fn among(filter: Option<&JobPattern>, sample: &[ForeignText], total: u64) -> Self {
        let mut counts = BTreeMap::<_, u64>::new();
        for (id, error) in causes_of(sample) {
            *counts.entry((error, id)).or_default() += 1;
        }
        let sampled = sample.len() as u64;
        let mut rows: Vec<_> = counts
            .into_iter()
            .map(|((error, id), jobs)| Cause {
                error: ForeignText::new(&error),
                jobs: (jobs * total + sampled / 2) / sampled,
                pattern: JobPattern::of_cause(id, filter.and_then(JobPattern::text)),
            })
            .collect();
        rows.sort_by_key(|cause| Reverse(cause.jobs));
        rows.truncate(MAX_CAUSES);
        Self { sampled, rows }
    }
}

/// Returns the ranks of a sample of `total` jobs, in rising order.
pub fn sample_ranks(total: u64) -> impl Iterator<Item = u64> {
    let size = total.min(SAMPLE_SIZE);
    (0..size).map(move |index| {
        let [start, end] = [index, index + 1].map(|part| part * total / size);
        // With equal steps, the sample would have all or none of a cause that each tenth job has.
        let scattered = index.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 32;
        start + ((scattered * (end - start)) >> 32)
    })
}

/// Returns the cause of each error, in any order.
///
/// A group of errors is either one cause, or it is divided as a whole. So no cause contains another one.
fn causes_of(sample: &[ForeignText]) -> Vec<(CauseId, String)> {
    let errors = sample.iter().map(|error| Words::of(error));
    if BTreeSet::from_iter(sample).len() <= FEW_ERRORS {
        return errors.map(|error| error.cause(KeptValues::MAX)).collect();
    }

    let mut outlines = BTreeMap::<_, BTreeMap<_, Vec<_>>>::new();
    for error in errors {
        let templates = outlines.entry(error.outline()).or_default();
        templates.entry(error.template()).or_default().push(error);
    }
    let mut causes = Vec::new();
    for (outline, templates) in outlines {
        // An SQL statement has names too, so each may have its own template.
        if templates.len() > FEW_ERRORS {
            causes.extend(templates.values().flatten().map(|_| outline.clone()));
            continue;
        }
        for errors in templates.values() {
            let kept = recurring_values(errors);
            causes.extend(errors.iter().map(|error| error.cause(kept)));
        }
    }
    causes
}

/// Returns the places in which errors of one template have a few values again and again. These are codes or servers,
/// which tell causes apart. An order or an address does not.
fn recurring_values(errors: &[Words]) -> KeptValues {
    let mut kept = 0;
    for place in 0..KeptValues::BITS as usize {
        let values: BTreeSet<_> = errors
            .iter()
            .filter_map(|error| error.values().nth(place))
            .collect();
        if (1..=MAX_CAUSES.min(errors.len() / 2)).contains(&values.len()) {
            kept |= 1 << place;
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Counts 10,000 jobs, and checks that each cause selects as many of them as it says, and none of another cause.
    fn counted(error_of: impl Fn(u64) -> String) -> Vec<String> {
        let sample: Vec<_> = sample_ranks(10_000)
            .map(|job| ForeignText::line(&error_of(job)))
            .collect();
        let causes = Causes::of(&sample, 10_000);
        let mut taken = BTreeSet::new();
        for cause in &causes.rows {
            let pattern = cause.pattern.as_ref().unwrap();
            let selected: Vec<_> = (0..10_000)
                .step_by(7)
                .filter(|job| pattern.matches("", &error_of(*job)))
                .collect();
            let estimate = 7 * selected.len() as u64;
            assert!(cause.jobs.abs_diff(estimate) < 500, "{cause:?}");
            assert!(selected.iter().all(|job| taken.insert(*job)), "{cause:?}");
        }
        causes
            .rows
            .into_iter()
            .map(|cause| cause.error.into())
            .collect()
    }

    #[test]
    fn a_small_cause_shows_beside_older_large_ones() {
        let causes = counted(|job| match job {
            ..6_000 => "connect ETIMEDOUT".to_owned(),
            6_000..9_800 => "locale is null".to_owned(),
            _ => format!("no mailbox for user{job}@example.com"),
        });
        assert_eq!(
            causes,
            ["connect ETIMEDOUT", "locale is null", "no mailbox for *"]
        );
    }

    #[test]
    fn errors_that_differ_only_in_values_count_as_one_cause() {
        let causes = counted(|job| match job % 10 {
            0 => "HTTP 503".to_owned(),
            1..4 => format!("订单{job}不存在"),
            _ => format!("no mailbox for user{job}@example.com in order A-{job}"),
        });
        assert_eq!(
            causes,
            ["no mailbox for * in order *", "订单*不存在", "HTTP 503"]
        );
    }

    #[test]
    fn two_statuses_stay_apart_beside_errors_with_values() {
        let causes = counted(|job| match job {
            ..5_000 => "status code 503".to_owned(),
            5_000..8_000 => "status code 404".to_owned(),
            _ => format!("ORDER_{job}_REJECTED"),
        });
        assert_eq!(
            causes,
            ["status code 503", "status code 404", "ORDER_*_REJECTED"]
        );
    }

    #[test]
    fn a_cause_does_not_select_a_longer_error_that_contains_it() {
        let causes = counted(|job| match job {
            ..6_000 => "Request failed with status code 503".to_owned(),
            6_000..9_000 => "Request failed".to_owned(),
            _ => String::new(),
        });
        assert_eq!(causes[1..], ["Request failed", ""]);
    }

    #[test]
    fn codes_tell_causes_apart_although_each_error_names_its_order() {
        for (words, codes) in [("status code", [503, 404]), ("errno", [1213, 1062])] {
            let causes = counted(|job| {
                let code = codes[usize::from(job % 3 == 0)];
                format!("order {job}: failed with {words} {code}")
            });
            let expected = codes.map(|code| format!("order * failed with {words} {code}"));
            assert_eq!(causes, expected);
        }
    }

    #[test]
    fn a_status_in_the_middle_of_long_errors_with_names_tells_them_apart() {
        let causes = counted(|job| {
            let name = "i".repeat(usize::try_from(job % 37).unwrap());
            let status = if job < 7_000 { 503 } else { 404 };
            format!(
                "the invoice could not be sent to Me{name}: HTTP {status} from the gateway of the \
                 mail provider"
            )
        });
        assert_eq!(causes.len(), 2);
        assert!(causes[1].contains(" * 404 * "), "{causes:?}");
    }

    #[test]
    fn a_cause_in_a_filtered_list_keeps_the_filter_and_quotes_no_error() {
        let filter = "send".parse().ok();
        let causes = Causes::among(filter.as_ref(), &["no ink".into()], 1);
        let pattern = causes.rows[0].pattern.as_ref().unwrap();
        assert!(pattern.matches("send", "no ink"));
        assert!(!pattern.matches("print", "no ink") && !pattern.matches("send", "no ink left"));
        assert!(!pattern.as_str().contains("ink"), "{pattern}");
    }

    #[test]
    fn statements_with_any_values_count_by_the_cause_at_their_end() {
        let causes = counted(|job| {
            let name = "Mei".repeat(usize::try_from(job % 97).unwrap());
            let column = if job < 7_000 { "amount" } else { "iid" };
            format!(
                "insert into `shopInvoice` (`name`, `amount`) values ('{name}', NULL) - Column \
                 '{column}' cannot be null"
            )
        });
        assert_eq!(
            causes,
            [
                "insert into `shopInvoice` (`na * Column 'amount' cannot be null",
                "insert into `shopInvoice` (`na * - Column 'iid' cannot be null"
            ]
        );
    }

    #[test]
    fn a_small_set_is_counted_exactly_and_a_few_errors_keep_their_numbers() {
        assert!(sample_ranks(SAMPLE_SIZE).eq(0..SAMPLE_SIZE));
        assert_eq!(sample_ranks(0).count(), 0);
        let sample = ["HTTP 404", "HTTP 503", "HTTP 503"].map(ForeignText::from);
        let rows: Vec<_> = Causes::of(&sample, 3)
            .rows
            .iter()
            .map(|cause| format!("{} {}", cause.jobs, cause.error))
            .collect();
        assert_eq!(rows, ["2 HTTP 503", "1 HTTP 404"]);
    }
}
