//! Text that selects failed jobs by their cause, as in `cabloy retry mails --all --match ETIMEDOUT`.
//!
//! The agent's port needs no password, and a search answers yes or no. So a pattern sees only what a list may show:
//! the name of a job, and its error after the filter for secrets. It never sees the data.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::foreign_text::ForeignText;

/// Maximum length of a pattern, in bytes.
const MAX_LENGTH: usize = 1_024;

/// Characters that stand for any text. So a pattern may be an error as a view prints it, with its gaps.
const WILDCARDS: [char; 2] = ['*', '…'];

/// As much of an error as a search reads.
pub type SearchedError = ForeignText<4_096>;

/// A part of an error, or the whole name of a job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct JobPattern(String);

/// Reason why a text is no pattern.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum PatternError {
    /// An unset variable of a script must not select all jobs.
    #[error("it would match every job: write a part of the error, or the name of a job")]
    Empty,
    /// The text does not fit into a request.
    #[error("it has more than {MAX_LENGTH} bytes: write a shorter part of the error")]
    TooLong,
}

impl JobPattern {
    /// Returns whether this selects a job. A name must be equal, because Vona's random names contain any number.
    #[must_use]
    pub fn matches(&self, name: &ForeignText, error: &SearchedError) -> bool {
        let rest = parts(&self.0).try_fold(&**error, |rest, part| Some(rest.split_once(part)?.1));
        *name == self.0 || rest.is_some()
    }

    /// Returns the text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// Returns the texts between the wildcards. The space beside a gap may be one that the view has added.
fn parts(pattern: &str) -> impl Iterator<Item = &str> {
    pattern
        .split(WILDCARDS)
        .map(str::trim)
        .filter(|part| !part.is_empty())
}

impl FromStr for JobPattern {
    type Err = PatternError;

    fn from_str(text: &str) -> Result<Self, PatternError> {
        if parts(text).next().is_none() {
            Err(PatternError::Empty)
        } else if text.len() > MAX_LENGTH {
            Err(PatternError::TooLong)
        } else {
            Ok(Self(text.to_owned()))
        }
    }
}

impl TryFrom<String> for JobPattern {
    type Error = PatternError;

    fn try_from(text: String) -> Result<Self, PatternError> {
        text.parse()
    }
}

impl fmt::Display for JobPattern {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_is_a_part_of_the_filtered_error_or_the_whole_name() {
        let name = "6fbf4010-send".into();
        let error = SearchedError::line("GET https://api?key=s3cret:\n connect ETIMEDOUT 10.0.0.9");
        for (pattern, matches) in [
            ("ETIMEDOUT", true),
            ("etimedout", false),
            ("GET * connect ETIMEDOUT *", true),
            ("GET ht … MEDOUT 10.0.0.9", true),
            ("ETIMEDOUT * GET", false),
            ("key=***", true),
            ("key=s", false),
            ("6fbf4010-send", true),
            ("401", false),
        ] {
            let parsed: JobPattern = pattern.parse().unwrap();
            assert_eq!(parsed.matches(&name, &error), matches, "{pattern}");
        }
    }

    #[test]
    fn a_pattern_that_would_select_every_job_is_refused() {
        for text in ["", " ", "*", "* … *"] {
            assert_eq!(text.parse::<JobPattern>(), Err(PatternError::Empty));
            assert!(serde_json::from_value::<JobPattern>(text.into()).is_err());
        }
        assert!("x".repeat(MAX_LENGTH).parse::<JobPattern>().is_ok());
        let long = "x".repeat(MAX_LENGTH + 1);
        assert_eq!(long.parse::<JobPattern>(), Err(PatternError::TooLong));
    }
}
