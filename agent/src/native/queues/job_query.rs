//! Reads from the query of `/queues/jobs` and `/queues/failed` which jobs it means.

use std::str::FromStr;

use cabloy_model::job_request::JobSelector;
use cabloy_model::reports::queue_report::Cursor;
use cabloy_model::syntax::job_pattern::PatternError;

/// Jobs that a client asks for.
#[derive(Debug, Default)]
pub(crate) struct JobQuery {
    pub jobs: JobSelector,
    pub after: Option<Cursor>,
}

/// Reason why a query is refused. With a mistyped filter, a person would see other jobs than those that they mean.
#[derive(Debug, thiserror::Error)]
pub(crate) enum QueryError {
    #[error("write name=QUEUE, and perhaps tenant, id, match and after")]
    UnknownField,
    #[error("match: {0}")]
    Pattern(#[from] PatternError),
    #[error("after: write the field next of the page before")]
    Cursor,
}

impl FromStr for JobQuery {
    type Err = QueryError;

    fn from_str(text: &str) -> Result<Self, QueryError> {
        let mut query = Self::default();
        for (field, value) in url::form_urlencoded::parse(text.as_bytes()).into_owned() {
            match &*field {
                "name" => query.jobs.queue = value,
                "tenant" => query.jobs.tenant = Some(value),
                "id" => query.jobs.id = Some(value),
                "match" => query.jobs.pattern = Some(value.parse()?),
                "after" => query.after = Some(value.parse().map_err(|_| QueryError::Cursor)?),
                _ => return Err(QueryError::UnknownField),
            }
        }
        Ok(query)
    }
}
