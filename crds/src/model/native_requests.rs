//! Requests of people for the schedules and queues that the app itself declares.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Write as _};

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::names::MAX_PERSON;
use crate::syntax::is_default;

/// Name by which a suspension means all native schedules.
pub const ALL_NATIVE: &str = "app/*";

/// Requests for native schedules.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct NativeRequests {
    /// Names of suspended schedules, or [`ALL_NATIVE`].
    pub suspended: BTreeSet<String>,
    /// Open manual runs by schedule and id, each with the time at which the operator accepted it.
    pub triggers: BTreeMap<String, BTreeMap<String, Timestamp>>,
}

/// Returns whether these suspensions stop a native schedule.
#[must_use]
pub fn suspends(suspended: &BTreeSet<String>, name: &str) -> bool {
    suspended.contains(name) || suspended.contains(ALL_NATIVE)
}

/// Some of the failed jobs of a queue.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobSelector {
    /// Name of the queue, as people know it.
    pub queue: String,
    /// Only jobs of this tenant. `-` is the default tenant.
    pub tenant: Option<String>,
    /// Only the job with this id.
    pub id: Option<String>,
}

/// What a request does with failed jobs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum JobAction {
    /// Each job gets one more attempt.
    #[default]
    Retry,
    /// Each job is deleted, with its data.
    Remove,
}

impl JobAction {
    /// Returns the name of the command that makes such a request.
    #[must_use]
    pub fn verb(self) -> &'static str {
        match self {
            Self::Retry => "retry",
            Self::Remove => "remove",
        }
    }
}

/// Request for the jobs that failed up to a time. A job that fails again does so later, so the request may stay.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobRequest {
    /// What happens to the jobs.
    #[serde(default, skip_serializing_if = "is_default")]
    pub action: JobAction,
    /// Selected jobs.
    pub jobs: JobSelector,
    /// Time of the last failure that counts.
    pub until: Timestamp,
    /// Person who asks for a removal, as the request says. Operators up to 0.4.0 refuse a retry that names one.
    #[serde(default, skip_serializing_if = "is_default")]
    pub by: Option<String>,
}

/// Request for failed jobs that a leader has carried out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobReceipt {
    /// The request.
    #[serde(flatten)]
    pub request: JobRequest,
    /// Number of jobs that this leader has retried or removed. Agents up to 0.4.0 do not count them.
    #[serde(default, skip_serializing_if = "is_default")]
    pub count: u64,
    /// Number of jobs that a removal has skipped, because a flow or a schedule needs them.
    #[serde(default, skip_serializing_if = "is_default")]
    pub skipped: u64,
}

impl JobRequest {
    /// Creates the request of a person.
    #[must_use]
    pub fn new(action: JobAction, jobs: JobSelector, until: Timestamp, person: &str) -> Self {
        let by = match action {
            JobAction::Retry => None,
            JobAction::Remove => Some(person[..person.floor_char_boundary(MAX_PERSON)].to_owned()),
        };
        Self {
            action,
            jobs,
            until,
            by: by.filter(|person| !person.is_empty()),
        }
    }

    /// Reads the fields `<queue>/<time>[/<tenant>[/<id>]]`. In a removal, `/<person>` may follow.
    pub(crate) fn parse(action: JobAction, fields: &[&str]) -> Option<Self> {
        let max_fields = match action {
            JobAction::Retry => 4,
            JobAction::Remove => 5,
        };
        if fields.len() > max_fields || fields.iter().any(|text| text.len() > 256) {
            return None;
        }

        let field = |index: usize| {
            let text = fields.get(index).filter(|text| !text.is_empty())?;
            Some(unescape(text))
        };
        let jobs = JobSelector {
            queue: field(0)?,
            tenant: field(2),
            id: field(3),
        };
        Some(Self {
            action,
            jobs,
            until: field(1)?.parse().ok()?,
            by: field(4),
        })
    }
}

impl fmt::Display for JobRequest {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let JobSelector { queue, tenant, id } = self.jobs.clone();
        let fields = [
            queue,
            self.until.to_string(),
            tenant.unwrap_or_default(),
            id.unwrap_or_default(),
            self.by.clone().unwrap_or_default(),
        ]
        .map(|text| escape(&text));
        formatter.write_str(fields.join("/").trim_end_matches('/'))
    }
}

/// Returns whether a character separates requests or their fields, or would be trimmed from the end of a request.
fn is_reserved(char: char) -> bool {
    "%/,".contains(char) || char.is_whitespace() || char.is_control()
}

fn escape(text: &str) -> String {
    let mut escaped = String::new();
    for char in text.chars() {
        if is_reserved(char) {
            for byte in char.to_string().bytes() {
                // Writing to a string does not fail.
                _ = write!(escaped, "%{byte:02X}");
            }
        } else {
            escaped.push(char);
        }
    }
    escaped
}

/// Reverses [`escape`]. The codes of other characters are text, because a person may have written an id with them.
fn unescape(text: &str) -> String {
    let mut plain = String::new();
    let mut rest = text;
    while let Some(first) = rest.chars().next() {
        let (char, length) = escaped_at_start(rest).unwrap_or((first, first.len_utf8()));
        plain.push(char);
        rest = &rest[length..];
    }
    plain
}

/// Decodes a reserved character at the start of `text`, and returns the length of its codes: `%2Fa` gives `('/', 3)`.
fn escaped_at_start(text: &str) -> Option<(char, usize)> {
    let codes = (0..char::MAX_LEN_UTF8).map_while(|index| {
        let digits = text.get(3 * index..3 * index + 3)?.strip_prefix('%')?;
        u8::from_str_radix(digits, 16).ok()
    });
    let bytes: Vec<u8> = codes.collect();
    let char = bytes.utf8_chunks().next()?.valid().chars().next()?;
    let codes = escape(&char.to_string());
    (is_reserved(char) && text.starts_with(&codes)).then_some((char, codes.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_keeps_white_space_at_its_end_and_codes_of_other_characters() {
        for id in ["7\t", "7\n", "订单\u{3000}", "%09", "%41", "a/b, 100%"] {
            let escaped = escape(id);
            assert_eq!(unescape(escaped.trim()), id, "{escaped}");
        }
        assert_eq!(unescape("%41%2f%"), "%41%2f%");
    }

    #[test]
    fn any_id_of_a_job_survives_the_annotation() {
        let jobs = JobSelector {
            queue: "mail/out".into(),
            tenant: None,
            id: Some("a,b/%2F ".into()),
        };
        for (action, end) in [(JobAction::Retry, ""), (JobAction::Remove, "/user%2Fmei")] {
            let request = JobRequest::new(action, jobs.clone(), Timestamp::UNIX_EPOCH, "user/mei");
            let text = request.to_string();
            assert_eq!(
                text,
                format!("mail%2Fout/1970-01-01T00:00:00Z//a%2Cb%2F%252F%20{end}")
            );
            let fields: Vec<_> = text.split('/').collect();
            assert_eq!(JobRequest::parse(action, &fields), Some(request));
        }
    }

    #[test]
    fn a_native_schedule_is_suspended_by_its_name_or_with_all_native_ones() {
        for (part, expected) in [
            ("app/shop.pay", true),
            ("app/*", true),
            ("app/shop.mail", false),
            ("*", false),
        ] {
            let suspended = BTreeSet::from([part.to_owned()]);
            assert_eq!(suspends(&suspended, "app/shop.pay"), expected, "{part}");
        }
    }
}
