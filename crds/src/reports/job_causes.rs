//! Counts failed jobs by their cause.
//!
//! The newest failures often hide older ones with another cause, and a person who sees one cause removes all jobs. So
//! the count reads a sample of the whole set. Each cause is a pattern, which selects its jobs.

use std::cmp::Reverse;

use serde::{Deserialize, Serialize};

use crate::foreign_text::ForeignText;

/// Maximum number of jobs in a sample. It has each cause of 1 % of the jobs that failed in a row.
pub const SAMPLE_SIZE: u64 = 200;

/// Number of different errors up to which each keeps its own row.
const FEW_ERRORS: usize = 5;

/// An error is frequent if at least one of this many jobs has it.
const FREQUENT: u64 = 20;

/// Maximum number of causes in a report.
const MAX_CAUSES: usize = 10;

/// Number of characters that an outline keeps of each end.
const OUTLINE: usize = 30;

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
}

impl Causes {
    /// Counts the errors in a sample of `total` jobs.
    #[must_use]
    pub fn of(sample: &[ForeignText], total: u64) -> Self {
        let mut rows = count_by(sample, str::to_owned);
        // Errors often name an order or an address, although they have one cause. But an error that many jobs have to
        // the letter keeps its row: its number may be a status, such as 404 beside 503.
        if rows.len() > FEW_ERRORS {
            let frequent = (sample.len() as u64).div_ceil(FREQUENT).max(2);
            // Errors with a gap may only look equal.
            rows.retain(|cause| cause.jobs >= frequent && !cause.error.contains('…'));
            let rare: Vec<_> = sample
                .iter()
                .filter(|error| rows.iter().all(|cause| cause.error != **error))
                .cloned()
                .collect();
            let mut similar = count_by(&rare, without_values);
            // An SQL statement has names too.
            if similar.len() > MAX_CAUSES {
                similar = count_by(&rare, outline);
            }
            rows.extend(similar);
            rows.sort_by_key(|cause| Reverse(cause.jobs));
        }
        rows.truncate(MAX_CAUSES);
        let sampled = sample.len() as u64;
        for cause in &mut rows {
            cause.jobs = (cause.jobs * total + sampled / 2) / sampled;
        }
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

/// Counts the errors that have the same pattern. A row has the error itself, unless its errors differ.
fn count_by(errors: &[ForeignText], pattern_of: impl Fn(&str) -> String) -> Vec<Cause> {
    let mut sorted: Vec<_> = errors
        .iter()
        .map(|error| (pattern_of(error), error))
        .collect();
    sorted.sort();
    let mut rows: Vec<_> = sorted
        .chunk_by(|one, other| one.0 == other.0)
        .map(|group| {
            let (pattern, error) = &group[0];
            let are_equal = group.iter().all(|(_, other)| other == error);
            Cause {
                error: if are_equal {
                    (*error).clone()
                } else {
                    ForeignText::new(pattern)
                },
                jobs: group.len() as u64,
            }
        })
        .collect();
    rows.sort_by_key(|cause| Reverse(cause.jobs));
    rows
}

/// Replaces each word that has a digit or an `@` by `*`.
fn without_values(error: &str) -> String {
    let is_value = |word: &str| word.contains(|char: char| char.is_ascii_digit() || char == '@');
    // Chinese has no spaces, so only ASCII forms a word.
    let chars: Vec<_> = error.chars().collect();
    // A code such as `ORDER_7_REJECTED` has several words.
    let is_in_word =
        |char: &char| char.is_ascii_graphic() && (*char != '_' || error.contains([' ', '@']));
    chars
        .chunk_by(|one, other| is_in_word(one) == is_in_word(other))
        .map(String::from_iter)
        .map(|word| {
            if is_value(&word) {
                "*".to_owned()
            } else {
                word
            }
        })
        .collect()
}

/// Keeps only the two ends of a long error, without values.
fn outline(error: &str) -> String {
    let chars: Vec<_> = without_values(error).chars().collect();
    if chars.len() <= 2 * OUTLINE {
        return String::from_iter(chars);
    }
    let [start, end] = [&chars[..OUTLINE], &chars[chars.len() - OUTLINE..]].map(String::from_iter);
    format!("{} * {}", start.trim_end(), end.trim_start())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::job_pattern::{JobPattern, SearchedError};

    /// Counts 10,000 jobs, and checks that each cause selects as many of them as it says.
    fn counted(error_of: impl Fn(u64) -> String) -> Vec<String> {
        let sample: Vec<_> = sample_ranks(10_000)
            .map(|job| ForeignText::line(&error_of(job)))
            .collect();
        let errors: Vec<_> = (0..10_000)
            .step_by(7)
            .map(|job| SearchedError::line(&error_of(job)))
            .collect();
        let causes = Causes::of(&sample, 10_000);
        for cause in &causes.rows {
            let pattern: JobPattern = cause.error.parse().unwrap();
            let selected = errors
                .iter()
                .filter(|error| pattern.matches(&ForeignText::default(), error))
                .count();
            assert!(cause.jobs.abs_diff(7 * selected as u64) < 500, "{cause:?}");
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
