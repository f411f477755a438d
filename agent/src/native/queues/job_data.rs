//! Reads the data of a job, for the command `cabloy-agent job`.
//!
//! The data often has names and addresses, and the agent's port needs no password. So only a command in the pod reads
//! it. The right to run one there also gives the password of Redis.

use std::path::Path;
use std::sync::Arc;

use cabloy_model::enums::Framework;
use cabloy_model::job_request::JobSelector;
use cabloy_model::reports::queue_report::{JobData, MAX_JOB_DATA};
use futures::StreamExt as _;
use redis::Script;
use serde::de::{DeserializeOwned, IgnoredAny};

use super::CountError;
use super::jobs::selected_queues;
use super::store::QueueStore;
use crate::config::files::{self, AppRedis};
use crate::redis::concurrently;
use crate::redis::role_connections::RoleConnections;

/// Returns the start of a job's data and its whole length, or nothing if there is no such job.
const READ: &str = "local data = redis.pcall('HGET', KEYS[1], 'data')
if type(data) ~= 'string' then return false end
return {string.sub(data, 1, ARGV[1]), #data}";

/// Reason why the data cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum JobDataError {
    /// The agent's files are not valid.
    #[error("the configuration cannot be read: {0}")]
    Config(String),
    /// The queues are not watched, or their server does not work.
    #[error("{0}")]
    Queues(String),
    /// No selected queue has that job.
    #[error("Redis keeps no such job")]
    NoSuchJob,
    /// The id is not unique.
    #[error("several tenants have a job with this id: write --tenant")]
    SeveralTenants,
}

impl From<CountError> for JobDataError {
    fn from(error: CountError) -> Self {
        Self::Queues(error.to_string())
    }
}

/// Reads the data of one job from the server that the agent with these folders uses.
///
/// # Errors
/// The files or Redis cannot be read, or `job` does not select exactly one job.
pub async fn read(
    config_dir: &Path,
    boot_dir: Option<&Path>,
    job: &JobSelector,
) -> Result<JobData, JobDataError> {
    let app_redis = boot_dir.and_then(AppRedis::read).unwrap_or_default();
    let loaded = files::load_for_app(config_dir, Arc::new(app_redis)).map_err(|invalid| {
        let problems = invalid
            .problems
            .into_iter()
            .map(|problem| problem.message.to_string());
        JobDataError::Config(problems.collect::<Vec<_>>().join("; "))
    })?;
    let mut store = QueueStore::open(&RoleConnections::default(), &loaded).await?;
    let id = job.id.as_deref().ok_or(JobDataError::NoSuchJob)?;

    let queues = selected_queues(&mut store, job).await?;
    let script = &Script::new(READ);
    let mut reads = concurrently::each(
        &store.client.connection,
        &queues,
        |mut connection, queue| {
            let mut call = script.key(store.root(queue) + id);
            call.arg(MAX_JOB_DATA);
            async move { call.invoke_async(&mut connection).await }
        },
    );
    let mut found = None;
    while let Some(read) = reads.next().await {
        let stored: Option<(Vec<u8>, usize)> = read.map_err(|error| store.error(&error))?;
        if stored.is_some() && found.is_some() {
            return Err(JobDataError::SeveralTenants);
        }
        found = found.or(stored);
    }
    let (start, length) = found.ok_or(JobDataError::NoSuchJob)?;
    let stored = JobData {
        data: String::from_utf8_lossy(&start).into_owned(),
        data_is_cut: length > start.len(),
    };
    Ok(without_envelope(stored, store.framework))
}

/// Both frameworks store the user's value as the field `data`, beside their own fields.
fn without_envelope(stored: JobData, framework: Framework) -> JobData {
    if framework == Framework::Generic {
        return stored;
    }
    let mut is_envelope = false;
    let mut value = None;
    // The text may be cut anywhere, so it is read one field at a time. That also keeps long numbers exact.
    let mut rest = stored.data.as_str();
    let mut separator = '{';
    while let Some(field) = rest.trim_start().strip_prefix(separator)
        && let Some((name, after_name)) = first_value::<String>(field)
        && let Some(text) = after_name.trim_start().strip_prefix(':')
    {
        let after_value = first_value::<IgnoredAny>(text).map(|(_, after)| after);
        rest = after_value.unwrap_or_default();
        separator = ',';
        is_envelope |= name == "queueName";
        if name == "data" {
            value = Some(JobData {
                data: text[..text.len() - rest.len()].trim().to_owned(),
                data_is_cut: stored.data_is_cut && rest.is_empty(),
            });
        }
    }
    match value {
        // If the text is cut, the field `queueName`, which identifies the envelope, may be in the missing part.
        Some(value) if is_envelope || stored.data_is_cut => value,
        None if is_envelope && !stored.data_is_cut => JobData::default(),
        _ => stored,
    }
}

/// Parses the JSON value at the start of `text`, and also returns what follows it.
fn first_value<T: DeserializeOwned>(text: &str) -> Option<(T, &str)> {
    let mut values = serde_json::Deserializer::from_str(text).into_iter::<T>();
    let value = values.next()?.ok()?;
    Some((value, &text[values.byte_offset()..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_value_that_the_user_added_is_shown() {
        const CUT: bool = true;
        const WHOLE: bool = false;
        for (framework, stored, shown) in [
            (
                Framework::Vona,
                (
                    r#"{"queueName":"a:b","data":{"n":12345678901234567890123},"options":{}}"#,
                    WHOLE,
                ),
                (r#"{"n":12345678901234567890123}"#, WHOLE),
            ),
            (
                Framework::Cabloy4,
                (
                    r#"{"jobOptions":{"data":1}, "data": 7, "queueName":"b"}"#,
                    WHOLE,
                ),
                ("7", WHOLE),
            ),
            (
                Framework::Vona,
                (r#"{"queueName":"a:b","options":{}}"#, WHOLE),
                ("", WHOLE),
            ),
            (
                Framework::Vona,
                (r#"{"queueName":"a:b","data":["lo"#, CUT),
                (r#"["lo"#, CUT),
            ),
            (
                Framework::Vona,
                (r#"{"queueName":"a:b","data":[],"opt"#, CUT),
                ("[]", WHOLE),
            ),
            (
                Framework::Vona,
                (r#"{"queueName":"a:b","opt"#, CUT),
                (r#"{"queueName":"a:b","opt"#, CUT),
            ),
            (
                Framework::Vona,
                (r#"{"data":1,"to":"mei"}"#, WHOLE),
                (r#"{"data":1,"to":"mei"}"#, WHOLE),
            ),
            (
                Framework::Generic,
                (r#"{"queueName":"b","data":1}"#, WHOLE),
                (r#"{"queueName":"b","data":1}"#, WHOLE),
            ),
        ] {
            let job = |(data, data_is_cut): (&str, bool)| JobData {
                data: data.to_owned(),
                data_is_cut,
            };
            assert_eq!(without_envelope(job(stored), framework), job(shown));
        }
    }
}
