//! What schedules and startup tasks call.

use serde::{Deserialize, Serialize};

use crate::enums::{BackoffKind, Method, TenantSet};
use crate::redis_client::OrFile;
use crate::syntax::json_text::JsonText;

/// Target of a schedule or a startup task.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Target {
    /// HTTP request to the app on 127.0.0.1.
    Http(HttpTarget),
    /// Bean of the app, called through the integration module.
    Bean(BeanTarget),
    /// Job for a queue of the app.
    Queue(QueueTarget),
    /// Broadcast to all processes of the app.
    Broadcast(BroadcastTarget),
    /// First request to each worker process of the app, which makes it start its work.
    WarmUp(WarmUpTarget),
    /// Program in the app's container.
    Command(CommandTarget),
}

/// Program in the app's container.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CommandTarget {
    /// Program and arguments. Agents only show them: a pod runs those in its own `commands.json`.
    pub argv: Vec<String>,
    /// Whether the app waits for this startup task before its first line.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub before_boot: bool,
}

impl CommandTarget {
    /// Time after its timeout in which a command is ended, first gently. The deadline of an attempt includes it, so
    /// that no other attempt starts before. `preload/runner/command.cjs` uses it up.
    pub const GRACE_MS: u64 = 10_000;
}

impl Target {
    /// Returns whether the agent can safely repeat a call after an unknown result.
    ///
    /// The integration module and the runner of commands remember runs by their key, and an HTTP target can declare that it does. A queue accepts
    /// each job id only once, and a second warm-up has no effect. But the app would receive a repeated broadcast twice.
    #[must_use]
    pub fn is_idempotent(&self) -> bool {
        match self {
            Self::Http(http) => http.idempotent,
            Self::Bean(_) | Self::Queue(_) | Self::WarmUp(_) | Self::Command(_) => true,
            Self::Broadcast(_) => false,
        }
    }

    /// Returns whether the agent sends a request to the app beside it.
    #[must_use]
    pub fn needs_port(&self) -> bool {
        match self {
            Self::Http(_) | Self::Bean(_) | Self::WarmUp(_) => true,
            Self::Queue(_) | Self::Broadcast(_) | Self::Command(_) => false,
        }
    }

    /// Returns whether this is a program in the app's container.
    #[must_use]
    pub fn is_command(&self) -> bool {
        matches!(self, Self::Command(_))
    }

    /// Returns whether this is a command for which the app waits before its first line.
    #[must_use]
    pub fn runs_before_boot(&self) -> bool {
        matches!(self, Self::Command(command) if command.before_boot)
    }

    /// Returns the part of an attempt's time that comes after the user's timeout, in milliseconds.
    #[must_use]
    pub fn grace_ms(&self) -> u64 {
        match self {
            Self::Command(_) => CommandTarget::GRACE_MS,
            _ => 0,
        }
    }

    /// Returns the headers that the target adds to those of the app.
    #[must_use]
    pub fn headers(&self) -> &[Header] {
        match self {
            Self::Http(http) => &http.headers,
            Self::Bean(_)
            | Self::Queue(_)
            | Self::Broadcast(_)
            | Self::WarmUp(_)
            | Self::Command(_) => &[],
        }
    }

    /// Returns the role whose Redis server transmits the call, or `None` if the agent calls the app directly.
    #[must_use]
    pub fn role(&self) -> Option<&str> {
        match self {
            Self::Http(_) | Self::Bean(_) | Self::WarmUp(_) | Self::Command(_) => None,
            Self::Queue(queue) => Some(&queue.role),
            Self::Broadcast(broadcast) => Some(&broadcast.role),
        }
    }
}

/// HTTP request to the app on 127.0.0.1.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct HttpTarget {
    /// Path of the request, with its query.
    pub path: String,
    /// Method of the request.
    pub method: Method,
    /// JSON body of the request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub body: Option<JsonText>,
    /// Whether the app remembers runs by their key, and can report the result of a run without starting it again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub idempotent: bool,
    /// Headers of the request. They replace headers of the app with the same name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub headers: Vec<Header>,
}

/// Header of requests to the app.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Header {
    /// Name of the header.
    pub name: String,
    /// Value, or the file that has it. The agent reads the file for each request.
    pub value: OrFile<String>,
}

impl Header {
    /// Headers that frame a request or identify its run, in addition to all `ce-` headers.
    const RESERVED: [&'static str; 17] = [
        "attempt",
        "connection",
        "content-length",
        "deadline",
        "expect",
        "fencing-scope",
        "fencing-token",
        "idempotency-key",
        "keep-alive",
        "only-if-known",
        "te",
        "traceparent",
        "transfer-encoding",
        "upgrade",
        "webhook-id",
        "webhook-signature",
        "webhook-timestamp",
    ];

    /// Returns the file with the value, if it is a secret.
    #[must_use]
    pub fn file(&self) -> Option<&str> {
        match &self.value {
            OrFile::Value(_) => None,
            OrFile::File(secret) => Some(&secret.file),
        }
    }

    /// Returns the invalid headers of a list: the position of each, and what to write instead.
    pub fn invalid(list: &[Self]) -> impl Iterator<Item = (usize, &'static str)> {
        list.iter().enumerate().filter_map(|(index, header)| {
            let fix = header.validation_error(&list[..index])?;
            Some((index, fix))
        })
    }

    /// Returns what to write instead, if the header is invalid. `earlier` are the headers before it in its list.
    fn validation_error(&self, earlier: &[Self]) -> Option<&'static str> {
        let name = self.name.to_ascii_lowercase();
        let is_token =
            |char: char| char.is_ascii_alphanumeric() || "!#$%&'*+-.^_`|~".contains(char);
        let has_same_name = |other: &Self| other.name.eq_ignore_ascii_case(&name);

        if name.is_empty() || !name.chars().all(is_token) {
            Some("write the name of a header without a colon, such as Authorization")
        } else if name.starts_with("ce-") || Self::RESERVED.contains(&name.as_str()) {
            Some("the agent sets this header itself: remove it")
        } else if earlier.iter().any(has_same_name) {
            Some("this header is listed twice: remove one of them")
        } else if let OrFile::Value(value) = &self.value
            && value.trim().chars().any(char::is_control)
        {
            Some("write a value of one line")
        } else {
            None
        }
    }
}

/// Bean of the app, which the integration module runs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BeanTarget {
    /// Route of the integration module.
    pub path: String,
    /// `CabloyJS` module with the bean.
    pub module: String,
    /// Name of the bean with its scene, such as `schedule.nightly`.
    pub name: String,
    /// Data for the bean.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data: Option<JsonText>,
    /// Tenants for which the bean runs.
    #[serde(default)]
    pub tenants: Tenants,
}

/// Tenants of the app.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Tenants {
    /// Predefined set of tenants.
    Set(TenantSet),
    /// Subdomains of the tenants. The default tenant has an empty one.
    Listed(Vec<String>),
}

impl Default for Tenants {
    fn default() -> Self {
        Self::Set(TenantSet::default())
    }
}

/// First request to each worker process of the app, for each tenant.
///
/// A process of `CabloyJS` 4 takes no jobs of a tenant before this request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct WarmUpTarget {
    /// Subdomains of the tenants. The default tenant has an empty one.
    pub tenants: Vec<String>,
}

/// Job for a queue of the app. A `BullMQ` worker of the app runs it.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct QueueTarget {
    /// Role of the Redis server with the queue.
    pub role: String,
    /// Prefix of the queues' keys.
    pub prefix: String,
    /// Name of the queue in Redis, without the prefix.
    pub queue: String,
    /// `CabloyJS` module with the queue.
    pub module: String,
    /// Name of the queue in the module.
    pub queue_name: String,
    /// Name of the sub-queue. Its jobs run one after the other.
    pub queue_name_sub: Option<String>,
    /// Name of the job. Default: its id.
    pub job_name: Option<String>,
    /// Subdomain of the tenant. Empty for the default tenant.
    pub subdomain: String,
    /// Data for the job.
    pub data: Option<JsonText>,
    /// Options for `BullMQ`.
    #[serde(default)]
    pub options: JobOptions,
}

/// Options of a job for `BullMQ`, which has its own defaults.
#[serde_with::skip_serializing_none]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct JobOptions {
    /// Maximum number of attempts.
    pub attempts: Option<u32>,
    /// Delay between attempts.
    pub backoff: Option<Backoff>,
    /// Whether `BullMQ` removes the completed job.
    pub remove_on_complete: Option<bool>,
    /// Whether `BullMQ` removes the job after its last attempt has failed.
    pub remove_on_fail: Option<bool>,
}

/// Delay between two attempts of a job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Backoff {
    /// Whether the delay is fixed, or doubles after each attempt.
    #[serde(rename = "type")]
    pub kind: BackoffKind,
    /// Delay before the first retry in milliseconds.
    pub delay: u64,
}

/// Broadcast to all processes of the app, through Redis Pub/Sub.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BroadcastTarget {
    /// Role of the Redis server that transmits the broadcast.
    pub role: String,
    /// Channel of the app.
    pub channel: String,
    /// `CabloyJS` module with the broadcast.
    pub module: String,
    /// Name of the broadcast in the module.
    pub broadcast_name: String,
    /// Subdomain of the tenant. Empty for the default tenant.
    pub subdomain: String,
    /// Data of the broadcast.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data: Option<JsonText>,
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn header(name: &str, value: &Value) -> Header {
        serde_json::from_value(json!({"name": name, "value": value})).unwrap()
    }

    #[test]
    fn the_kind_of_a_target_decides_whether_a_call_can_be_repeated_and_who_transmits_it() {
        // Each kind reads its own fields.
        let fields = |idempotent| {
            json!({
                "path": "/", "method": "POST", "idempotent": idempotent, "module": "", "name": "",
                "tenants": [], "role": "io", "prefix": "", "queue": "", "queueName": "",
                "subdomain": "", "channel": "", "broadcastName": "",
            })
        };
        for (kind, declared, is_idempotent, role) in [
            ("http", false, false, None),
            ("http", true, true, None),
            ("bean", false, true, None),
            ("warmUp", false, true, None),
            ("queue", false, true, Some("io")),
            ("broadcast", true, false, Some("io")),
        ] {
            let target: Target = serde_json::from_value(json!({kind: fields(declared)})).unwrap();
            assert_eq!(target.is_idempotent(), is_idempotent, "{kind}");
            assert_eq!(target.role(), role, "{kind}");
        }
    }

    #[test]
    fn an_invalid_header_says_what_to_write() {
        for (name, value, expected) in [
            ("", "a", "without a colon"),
            ("X-Key:", "a", "without a colon"),
            ("CE-Id", "a", "the agent sets this header itself"),
            ("Idempotency-Key", "a", "the agent sets this header itself"),
            ("X-SHOP", "a", "listed twice"),
            ("X-Key", "a\nb", "one line"),
        ] {
            let list = [header("X-Shop", &json!("a")), header(name, &json!(value))];
            let invalid: Vec<_> = Header::invalid(&list).collect();
            assert!(
                matches!(invalid[..], [(1, fix)] if fix.contains(expected)),
                "{name}: {invalid:?}"
            );
        }
    }

    #[test]
    fn a_value_may_end_with_a_newline_or_be_in_a_file() {
        let list = [
            header("X-Shop", &json!("a b\n")),
            header("X_Key.2", &json!({"$file": "/key"})),
        ];
        assert_eq!(Header::invalid(&list).next(), None);
        assert_eq!(list.each_ref().map(Header::file), [None, Some("/key")]);
    }
}
