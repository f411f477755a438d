//! Text that selects failed jobs by their cause, as in `cabloy retry mails --all --match ETIMEDOUT`.
//!
//! A text also selects each longer error that contains it. So a row of causes has an id, and `cause:<id>` selects
//! exactly its jobs. A text may follow the id, and then a job needs both.
//!
//! The agent's port needs no password, and a search answers yes or no. So a pattern sees only what a list may show:
//! the name of a job, and its error after the filter for secrets. It never sees the data.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::cause_id::CauseId;
use super::foreign_text::ForeignText;

/// Maximum length of a pattern, in bytes.
const MAX_LENGTH: usize = 1_024;

/// Characters that stand for any text. So a pattern may be an error as a view prints it, with its gaps.
const WILDCARDS: [char; 2] = ['*', '…'];

/// Start of a pattern with the id of a cause.
const CAUSE: &str = "cause:";

/// As much of an error as a search reads.
type SearchedError = ForeignText<4_096>;

/// A part of an error, the whole name of a job, or a cause.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct JobPattern {
    written: String,
    cause: Option<CauseId>,
}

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
    /// Returns the pattern for the jobs that have a cause and also `text`. `None` if it is too long.
    pub(crate) fn of_cause(cause: CauseId, text: Option<&str>) -> Option<Self> {
        let written = match text {
            Some(text) => format!("{CAUSE}{cause} {text}"),
            None => format!("{CAUSE}{cause}"),
        };
        written.parse().ok()
    }

    /// Returns whether this selects a job, by its unfiltered name and error. A name must be equal, because Vona's
    /// random names contain any number.
    #[must_use]
    pub fn matches(&self, name: &str, error: &str) -> bool {
        if let Some(cause) = self.cause
            && !cause.covers(&ForeignText::line(error))
        {
            return false;
        }
        let Some(text) = self.text() else {
            return true;
        };
        let name: ForeignText = ForeignText::line(name);
        let error = SearchedError::line(error);
        let rest = parts(text).try_fold(&*error, |rest, part| Some(rest.split_once(part)?.1));
        name == text || rest.is_some()
    }

    /// Returns the text to search for, without the id of a cause.
    #[must_use]
    pub fn text(&self) -> Option<&str> {
        match self.cause {
            Some(_) => Some(self.written.split_once(' ')?.1),
            None => Some(&self.written),
        }
    }

    /// Returns the whole pattern.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.written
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
            let first_word = text.split(' ').next().unwrap_or_default();
            Ok(Self {
                written: text.to_owned(),
                cause: first_word.strip_prefix(CAUSE).and_then(CauseId::parse),
            })
        }
    }
}

impl TryFrom<String> for JobPattern {
    type Error = PatternError;

    fn try_from(text: String) -> Result<Self, PatternError> {
        text.parse()
    }
}

impl From<JobPattern> for String {
    fn from(pattern: JobPattern) -> Self {
        pattern.written
    }
}

impl fmt::Display for JobPattern {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.written)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_is_a_part_of_the_filtered_error_or_the_whole_name() {
        let name = "6fbf4010-send";
        let error = "GET https://api?key=s3cret:\n connect ETIMEDOUT 10.0.0.9";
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
            ("cause:0123456789abcdef", false),
            ("cause:0123456789abcdef ETIMEDOUT", false),
            ("cause:0123", false),
        ] {
            let parsed: JobPattern = pattern.parse().unwrap();
            assert_eq!(parsed.matches(name, error), matches, "{pattern}");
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
