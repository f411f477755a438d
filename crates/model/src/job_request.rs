//! Requests of people to retry, remove or cancel the jobs of a queue, and their receipts.

use std::fmt::{self, Write as _};

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::names::MAX_PERSON;
use crate::syntax::invocation::Invocation;
use crate::syntax::is_default;
use crate::syntax::job_pattern::JobPattern;

/// Maximum length of a field of a request for jobs, in bytes. The app chooses the ids, and some are whole URLs.
const MAX_FIELD: usize = 4_096;

/// Start of the field with a pattern.
const MATCH: &str = "match=";

/// Some of the jobs of a queue.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobSelector {
    /// Name of the queue, as people know it.
    pub queue: String,
    /// Only jobs of this tenant. `-` is the default tenant.
    pub tenant: Option<String>,
    /// Only the job with this id.
    pub id: Option<String>,
    /// Only failed jobs with this cause.
    #[serde(rename = "match")]
    pub pattern: Option<JobPattern>,
}

impl JobSelector {
    /// Returns whether it selects jobs by their id, their error or their tenant, which are texts of the app.
    #[must_use]
    pub fn is_search(&self) -> bool {
        self.id.is_some() || self.pattern.is_some() || self.tenant.is_some()
    }

    /// Returns a subcommand of `cabloy` for these jobs.
    pub fn invocation(&self, subcommand: &str) -> Invocation {
        let mut names = vec![self.queue.as_str()];
        names.extend(self.id.as_deref());
        let tenant = self.tenant.as_ref().map(|name| format!("--tenant={name}"));
        let pattern = self.pattern.as_ref().map(JobPattern::as_str);
        Invocation::new(subcommand, &names)
            .with(tenant)
            .with(pattern.map(|pattern| format!("--match={pattern}")))
    }
}

/// What a request does with jobs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "StoredAction", into = "StoredAction")]
pub enum JobAction {
    /// Each failed job gets one more attempt.
    #[default]
    Retry,
    /// Each failed job is deleted, with its data.
    Remove,
    /// `BullMQ` fails a job that has stalled, and does not start it again.
    Cancel,
}

impl JobAction {
    /// Returns the name of the command that makes such a request.
    #[must_use]
    pub fn verb(self) -> &'static str {
        match self {
            Self::Retry => "retry",
            Self::Remove => "remove",
            Self::Cancel => "cancel",
        }
    }
}

/// Form of an action in files and reports. A cancellation is stored as a field of its own.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct StoredAction {
    #[serde(skip_serializing_if = "is_default")]
    action: ReleasedAction,
    #[serde(skip_serializing_if = "is_default")]
    cancel: bool,
}

#[derive(Default, PartialEq, Serialize, Deserialize)]
enum ReleasedAction {
    #[default]
    Retry,
    Remove,
}

impl From<StoredAction> for JobAction {
    fn from(stored: StoredAction) -> Self {
        match stored.action {
            _ if stored.cancel => Self::Cancel,
            ReleasedAction::Retry => Self::Retry,
            ReleasedAction::Remove => Self::Remove,
        }
    }
}

impl From<JobAction> for StoredAction {
    fn from(action: JobAction) -> Self {
        Self {
            action: match action {
                JobAction::Retry | JobAction::Cancel => ReleasedAction::Retry,
                JobAction::Remove => ReleasedAction::Remove,
            },
            cancel: action == JobAction::Cancel,
        }
    }
}

/// Request for the jobs that failed up to a time. A job that fails again does so later, so the request may stay.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobRequest {
    /// What happens to the jobs.
    #[serde(flatten)]
    pub action: JobAction,
    /// Selected jobs.
    pub jobs: JobSelector,
    /// Time of the last failure that counts.
    pub until: Timestamp,
    /// Person who asks for a removal or a cancellation, as the request says.
    #[serde(default, skip_serializing_if = "is_default")]
    pub by: Option<String>,
}

/// Request for failed jobs that a leader has carried out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobReceipt {
    /// The request.
    #[serde(flatten)]
    pub request: JobRequest,
    /// Number of jobs that this leader has retried, removed or cancelled.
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
            JobAction::Remove | JobAction::Cancel => {
                Some(person[..person.floor_char_boundary(MAX_PERSON)].to_owned())
            }
        };
        Self {
            action,
            jobs,
            until,
            by: by.filter(|person| !person.is_empty()),
        }
    }

    /// Reads `<queue>[/match=<text>]/<time>[/<tenant>[/<id>[/<person>]]]`. A retry names no person.
    pub(crate) fn parse(action: JobAction, part: &str) -> Option<Self> {
        let (queue, rest) = part.split_once('/')?;
        let (pattern, rest) = match rest.strip_prefix(MATCH) {
            Some(with_pattern) => {
                let (pattern, rest) = with_pattern.split_once('/')?;
                (Some(unescape(pattern).parse().ok()?), rest)
            }
            None => (None, rest),
        };
        // A person's name may contain slashes.
        let fields: Vec<_> = [queue].into_iter().chain(rest.splitn(4, '/')).collect();
        if fields.iter().any(|text| text.len() > MAX_FIELD) {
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
            pattern,
        };
        let is_complete = match action {
            JobAction::Retry => fields.len() <= 4,
            JobAction::Remove => true,
            JobAction::Cancel => jobs.id.is_some(),
        };
        if !is_complete || (jobs.id.is_some() && jobs.pattern.is_some()) {
            return None;
        }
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
        let JobSelector {
            queue,
            tenant,
            id,
            pattern,
        } = self.jobs.clone();
        let mut fields = vec![queue];
        fields.extend(pattern.map(|pattern| format!("{MATCH}{pattern}")));
        fields.push(self.until.to_string());
        fields.extend([tenant, id, self.by.clone()].map(Option::unwrap_or_default));
        let escaped: Vec<_> = fields.iter().map(|text| escape(text)).collect();
        formatter.write_str(escaped.join("/").trim_end_matches('/'))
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
            id: Some("a,b/%2F ".into()),
            ..JobSelector::default()
        };
        for (action, end) in [
            (JobAction::Retry, ""),
            (JobAction::Remove, "/user%2Fmei"),
            (JobAction::Cancel, "/user%2Fmei"),
        ] {
            let request = JobRequest::new(action, jobs.clone(), Timestamp::UNIX_EPOCH, "user/mei");
            let text = request.to_string();
            assert_eq!(
                text,
                format!("mail%2Fout/1970-01-01T00:00:00Z//a%2Cb%2F%252F%20{end}")
            );
            assert_eq!(JobRequest::parse(action, &text), Some(request));
        }
    }

    #[test]
    fn a_pattern_stands_before_the_time() {
        let text = "mails/match=GET%20%2Fa%2C%20*/1970-01-01T00:00:00Z/acme//mei";
        let request = JobRequest::parse(JobAction::Remove, text).unwrap();
        assert_eq!(request.jobs.pattern, "GET /a, *".parse().ok());
        assert_eq!(request.jobs.tenant.as_deref(), Some("acme"));
        assert_eq!(request.to_string(), text);
    }

    #[test]
    fn a_request_that_would_cover_more_jobs_than_it_names_is_refused() {
        for (action, text, is_valid) in [
            (JobAction::Remove, "mails/match=/TIME", false),
            (JobAction::Remove, "mails/match=*/TIME", false),
            (JobAction::Remove, "mails/match=a/TIME//7", false),
            (JobAction::Cancel, "mails/TIME", false),
            (JobAction::Cancel, "mails/TIME//7", true),
        ] {
            let part = text.replace("TIME", "1970-01-01T00:00:00Z");
            assert_eq!(
                JobRequest::parse(action, &part).is_some(),
                is_valid,
                "{text}"
            );
        }
    }

    #[test]
    fn a_cancellation_is_stored_in_a_field_of_its_own() {
        for (action, stored) in [
            (JobAction::Retry, ""),
            (JobAction::Remove, r#""action":"Remove","#),
            (JobAction::Cancel, r#""cancel":true,"#),
        ] {
            let receipt = JobReceipt {
                request: JobRequest::new(action, JobSelector::default(), Timestamp::UNIX_EPOCH, ""),
                count: 1,
                skipped: 0,
            };
            let json = format!(
                r#"{{{stored}"jobs":{{"queue":""}},"until":"1970-01-01T00:00:00Z","count":1}}"#
            );
            assert_eq!(serde_json::to_string(&receipt).unwrap(), json);
            assert_eq!(serde_json::from_str::<JobReceipt>(&json).unwrap(), receipt);
        }
    }

    #[test]
    fn the_arguments_for_an_id_with_a_leading_dash_are_no_option() {
        let arguments = |id: &str| {
            let jobs = JobSelector {
                queue: "sync".into(),
                id: Some(id.into()),
                ..JobSelector::default()
            };
            jobs.invocation("retry").line("cabloy", &[])
        };
        assert_eq!(arguments("V1-a"), "cabloy retry sync V1-a");
        assert_eq!(arguments("-V1"), "cabloy retry -- sync -V1");
    }
}
