//! Adds jobs to the queues of a `CabloyJS` app, exactly as the app does: `BullMQ` 2 for `CabloyJS` 4, `BullMQ` 5 for
//! Vona.
//!
//! All attempts at a run share one job. Its ID comes from the run, and one Lua call adds the job only if it has never
//! existed.

use std::time::Duration;

use cabloy_model::enums::Framework;
use cabloy_model::files::agent_config::target::{JobOptions, QueueTarget};
use cabloy_model::syntax::json_text::JsonText;
use redis::{FromRedisValue, ParsingError, RedisResult, Value as RedisValue};
use serde::Serialize;

use crate::bullmq::schedule::JobTemplate;
use crate::bullmq::version::BullMqVersion;
use crate::redis::dial::Connection;

/// Script that adds a job.
const ADD: &str = concat!(include_str!("paused.lua"), include_str!("add.lua"));

/// Time for which a job is remembered after the deadline of its attempt. A later attempt must not add the job again,
/// even if a worker has already removed it.
const DEDUP_TTL: Duration = Duration::from_hours(1);

/// Database level that `CabloyJS` uses outside of a transaction.
const DB_LEVEL: u32 = 1;

/// Job that is ready to be added.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Job {
    /// ID of the job in its queue.
    pub id: String,
    /// Prefix of all keys of the queue.
    queue: String,
    version: BullMqVersion,
    name: String,
    data: String,
    options: String,
}

/// Result of adding a job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Added {
    /// The job was added.
    New,
    /// The job exists or has existed.
    AlreadyAdded,
    /// A key of the queue has an unexpected type. Nothing was changed.
    WrongType {
        /// Name of the key.
        key: String,
        /// Type of the key.
        found: String,
    },
}

/// Job options that an app passes to `BullMQ`.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Options<'a> {
    job_id: &'a str,
    #[serde(flatten)]
    others: &'a JobOptions,
}

/// Job options that `BullMQ` stores, including defaults.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct StoredOptions<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    delay: Option<u32>,
    attempts: u32,
    #[serde(flatten)]
    options: Options<'a>,
}

/// Data of a job in `CabloyJS` 4.
#[serde_with::skip_serializing_none]
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct DataOfCabloy4<'a> {
    subdomain: &'a str,
    module: &'a str,
    queue_name: &'a str,
    queue_name_sub: Option<&'a str>,
    job_name: Option<&'a str>,
    job_options: Options<'a>,
    data: Option<&'a JsonText>,
    db_level: u32,
}

/// Data of a job in Vona.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct DataOfVona<'a> {
    queue_name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    data: Option<&'a JsonText>,
    options: PushOptions<'a>,
}

#[serde_with::skip_serializing_none]
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct PushOptions<'a> {
    queue_name_sub: Option<&'a str>,
    job_name: Option<&'a str>,
    job_options: Options<'a>,
    db_info: DbInfo,
    instance_name: &'a str,
}

/// Transaction that the job joins in Vona: none.
#[derive(Serialize)]
pub(crate) struct DbInfo {
    level: u32,
}

impl DbInfo {
    pub(crate) const NONE: Self = Self { level: DB_LEVEL };
}

impl Job {
    /// Creates the job of the run `run`.
    ///
    /// # Errors
    /// Returns an error if serialization fails, which cannot happen with these types.
    pub fn new(target: &QueueTarget, framework: Framework, run: &str) -> serde_json::Result<Self> {
        let QueueTarget {
            prefix,
            queue,
            module,
            queue_name,
            subdomain,
            options,
            ..
        } = target;
        let queue_name_sub = target.queue_name_sub.as_deref();
        let job_name = target.job_name.as_deref();
        let id = job_id(run);
        let job_options = Options {
            job_id: &id,
            others: options,
        };
        let data = target.data.as_ref();
        let data = match framework {
            Framework::Cabloy4 | Framework::Generic => {
                let data = DataOfCabloy4 {
                    subdomain,
                    module,
                    queue_name,
                    queue_name_sub,
                    job_name,
                    job_options,
                    data,
                    db_level: DB_LEVEL,
                };
                serde_json::to_string(&data)?
            }
            Framework::Vona => {
                let options = PushOptions {
                    queue_name_sub,
                    job_name,
                    job_options,
                    db_info: DbInfo::NONE,
                    instance_name: subdomain,
                };
                let data = DataOfVona {
                    queue_name: format!("{module}:{queue_name}"),
                    data,
                    options,
                };
                serde_json::to_string(&data)?
            }
        };

        let version = BullMqVersion::of(framework);
        let name = job_name.unwrap_or(&id).to_owned();
        Ok(Self {
            queue: format!("{prefix}:{queue}:"),
            version,
            name,
            data,
            options: stored_options(&id, options, version)?,
            id,
        })
    }

    /// Creates a job like those of a native schedule, which adds no further tick. `queue` is the start of its keys.
    pub(crate) fn of_template(
        queue: String,
        version: BullMqVersion,
        template: &JobTemplate,
        id: String,
    ) -> Self {
        let mut options = template.options();
        options.retain(|option, _| !matches!(option.as_str(), "repeat" | "repeatJobKey"));
        let options = serde_json::Value::Object(options).to_string();
        Self {
            id,
            queue,
            version,
            name: template.name(),
            data: template.data(),
            options,
        }
    }

    fn key(&self, name: &str) -> String {
        format!("{}{name}", self.queue)
    }

    /// Adds the job unless it exists or has existed. `now` is the time in milliseconds since the Unix epoch. `left` is
    /// the time until the deadline of the attempt.
    ///
    /// # Errors
    /// Returns an error if the Redis server does not answer, answers with an error, or is being replaced.
    pub async fn add(
        &self,
        connection: &mut Connection,
        now: i64,
        left: Duration,
    ) -> RedisResult<Added> {
        let script = redis::Script::new(ADD);
        let mut call = script.prepare_invoke();
        for key in [
            "wait", "paused", "active", "meta", "id", "events", "marker", &self.id,
        ] {
            call.key(self.key(key));
        }
        // This key outlives the job, and shows that it has existed.
        call.key(self.key(&format!("cabloy-agent:{}", self.id)));
        let dedup_ttl_ms =
            u64::try_from(left.saturating_add(DEDUP_TTL).as_millis()).unwrap_or(u64::MAX);
        call.arg(&self.id)
            .arg(&self.name)
            .arg(&self.data)
            .arg(&self.options)
            .arg(now)
            .arg(dedup_ttl_ms)
            .arg(self.version.number());
        let added = call.invoke_async(connection).await?;
        connection.ensure_no_failover().await?;
        Ok(added)
    }
}

/// Returns the options as `BullMQ` stores them, with the defaults that its version fills in.
fn stored_options(
    job_id: &str,
    options: &JobOptions,
    version: BullMqVersion,
) -> serde_json::Result<String> {
    let others = &JobOptions {
        attempts: None,
        ..options.clone()
    };
    serde_json::to_string(&StoredOptions {
        delay: match version {
            BullMqVersion::V2 => Some(0),
            BullMqVersion::V5 => None,
        },
        attempts: options.attempts.unwrap_or_default(),
        options: Options { job_id, others },
    })
}

impl FromRedisValue for Added {
    fn from_redis_value(value: RedisValue) -> Result<Self, ParsingError> {
        match value {
            RedisValue::Int(0) => Ok(Self::AlreadyAdded),
            RedisValue::Int(_) => Ok(Self::New),
            other => {
                let (key, found) = redis::from_redis_value(other)?;
                Ok(Self::WrongType { key, found })
            }
        }
    }
}

/// Returns the job ID for a run. `BullMQ` rejects colons, which timestamps contain. It also rejects integers, but no
/// run ID is one.
fn job_id(run: &str) -> String {
    run.replace('%', "%25").replace(':', "%3A")
}

#[cfg(test)]
mod tests {
    use cabloy_model::enums::BackoffKind;
    use cabloy_model::files::agent_config::target::Backoff;
    use serde_json::json;

    use super::*;

    fn target() -> QueueTarget {
        QueueTarget {
            role: "queue".into(),
            prefix: "bull_shop:queue".into(),
            queue: "t1||shop-report||render".into(),
            module: "shop-report".into(),
            queue_name: "render".into(),
            queue_name_sub: Some("pdf".into()),
            job_name: None,
            subdomain: "t1".into(),
            data: Some(json!({"pages": 2}).into()),
            options: JobOptions {
                attempts: Some(3),
                backoff: Some(Backoff {
                    kind: BackoffKind::Exponential,
                    delay: 5_000,
                }),
                ..JobOptions::default()
            },
        }
    }

    #[test]
    fn jobs_match_those_of_each_framework() {
        let backoff = r#""backoff":{"type":"exponential","delay":5000}"#;
        let job = Job::new(&target(), Framework::Cabloy4, "prod/shop/a@1:2%").unwrap();
        let id = "prod/shop/a@1%3A2%25";
        assert_eq!(
            (&*job.id, &*job.name, job.version),
            (id, id, BullMqVersion::V2)
        );
        assert_eq!(
            job.key("wait"),
            "bull_shop:queue:t1||shop-report||render:wait"
        );
        assert_eq!(
            job.data,
            format!(
                r#"{{"subdomain":"t1","module":"shop-report","queueName":"render","queueNameSub":"pdf","jobOptions":{{"jobId":"{id}","attempts":3,{backoff}}},"data":{{"pages":2}},"dbLevel":1}}"#
            )
        );
        assert_eq!(
            job.options,
            format!(r#"{{"delay":0,"attempts":3,"jobId":"{id}",{backoff}}}"#)
        );

        let plain = QueueTarget {
            queue_name_sub: None,
            job_name: Some("hourly".into()),
            subdomain: String::new(),
            data: None,
            options: JobOptions::default(),
            ..target()
        };
        let job = Job::new(&plain, Framework::Vona, "r").unwrap();
        assert_eq!((&*job.name, job.version), ("hourly", BullMqVersion::V5));
        assert_eq!(
            job.data,
            r#"{"queueName":"shop-report:render","options":{"jobName":"hourly","jobOptions":{"jobId":"r"},"dbInfo":{"level":1},"instanceName":""}}"#
        );
        assert_eq!(job.options, r#"{"attempts":0,"jobId":"r"}"#);
    }

    #[test]
    fn no_two_runs_have_the_same_job() {
        let ids = ["a:b", "a%3Ab", "a%b", "a%25b", "a-b"].map(job_id);
        for (index, id) in ids.iter().enumerate() {
            assert!(!id.contains(':') && !ids[..index].contains(id), "{id}");
        }
    }
}
