//! Requests of people for the schedules and queues that the app itself declares.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

/// Name by which a suspension means all native schedules.
pub const ALL_NATIVE: &str = "app/*";

/// Characters that separate requests or their parts, with their codes. `%` is first, so that nothing is encoded twice.
const ESCAPES: [(&str, &str); 4] = [("%", "%25"), ("/", "%2F"), (",", "%2C"), (" ", "%20")];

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

/// Request to retry the jobs that failed up to a time. A job that fails again does so later, so the request may stay.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobRetry {
    /// Jobs to retry.
    pub jobs: JobSelector,
    /// Time of the last failure that counts.
    pub until: Timestamp,
}

impl JobRetry {
    /// Reads the fields `<queue>/<time>[/<tenant>[/<id>]]`.
    pub(crate) fn parse(fields: &[&str]) -> Option<Self> {
        let field = |index: usize| {
            let text = (*fields.get(index).filter(|text| !text.is_empty())?).to_owned();
            Some(
                ESCAPES
                    .iter()
                    .rfold(text, |text, (char, code)| text.replace(code, char)),
            )
        };
        let jobs = JobSelector {
            queue: field(0)?,
            tenant: field(2),
            id: field(3),
        };
        let is_short = fields.len() <= 4 && fields.iter().all(|text| text.len() <= 256);
        Some(Self {
            jobs,
            until: field(1).filter(|_| is_short)?.parse().ok()?,
        })
    }
}

impl fmt::Display for JobRetry {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let JobSelector { queue, tenant, id } = self.jobs.clone();
        let fields = [
            queue,
            self.until.to_string(),
            tenant.unwrap_or_default(),
            id.unwrap_or_default(),
        ];
        let fields = fields.map(|text| {
            ESCAPES
                .iter()
                .fold(text, |text, (char, code)| text.replace(char, code))
        });
        formatter.write_str(fields.join("/").trim_end_matches('/'))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_id_of_a_job_survives_the_annotation() {
        let jobs = JobSelector {
            queue: "mail/out".into(),
            tenant: None,
            id: Some("a,b/%2F ".into()),
        };
        let retry = JobRetry {
            jobs,
            until: Timestamp::UNIX_EPOCH,
        };
        let text = retry.to_string();
        assert_eq!(text, "mail%2Fout/1970-01-01T00:00:00Z//a%2Cb%2F%252F%20");
        assert_eq!(
            JobRetry::parse(&text.split('/').collect::<Vec<_>>()),
            Some(retry)
        );
    }
}
