//! A job that outlasts the grace period. Each of its ticks must be in the app's log, or in a message.

use cabloy_model::failed_ticks::FailedTicks;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::testbed::Call;

/// Interval of the job, in seconds.
const EVERY: i64 = 40;

/// Adds the job and a receiver to the spec of the resource.
pub fn add_to(spec: &mut Value) {
    spec["notifications"] = notifications();
    if let Some(schedules) = spec["schedules"].as_array_mut() {
        schedules.push(json!({
            "name": "night", "every": format!("{EVERY}s"), "overlap": "AllowAll", "timeout": "2m", "onInterrupt": "Retry",
            "target": {"http": {"path": "/night", "idempotent": true}}
        }));
    }
}

/// Returns the field `notifications` of a resource that uses the [`receiver`].
pub fn notifications() -> Value {
    json!({"secretRef": {"name": "notify"}, "receivers": [{"name": "ops", "type": "Webhook"}]})
}

/// Returns the manifests of the receiver. It writes its messages to the app's log.
pub fn receiver() -> String {
    let container = json!({
        "name": "chat", "image": "shop:1", "command": ["node", "/code/night.js"],
        "volumeMounts": [{"name": "code", "mountPath": "/code"}]
    });
    let metadata = json!({"name": "notify", "labels": {"app": "notify"}});
    let list = json!({"apiVersion": "v1", "kind": "List", "items": [
        {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": {"ops.url": "http://notify:7002/message"}},
        {"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": {"selector": {"app": "notify"}, "ports": [{"port": 7002}]}},
        {"apiVersion": "v1", "kind": "Pod", "metadata": metadata,
            "spec": {"containers": [container], "volumes": [{"name": "code", "configMap": {"name": "shop-code"}}]}},
    ]});
    list.to_string()
}

/// Checks that each of these seconds with a tick is done once, or named. Returns a summary.
pub fn audit(calls: &[Call], seconds: impl Iterator<Item = i64>) -> Result<String, String> {
    let messages: Vec<Value> = calls
        .iter()
        .filter(|call| call.path == "/message")
        .filter_map(|call| serde_json::from_str(call.key.as_ref()?).ok())
        .collect();
    let failed_ticks = messages
        .iter()
        .filter_map(|message| message["items"].as_array())
        .flatten()
        .filter(|line| line["name"] == "night")
        .filter_map(|line| serde_json::from_value::<FailedTicks>(line["undone"].clone()).ok());
    let ranges: Vec<_> = failed_ticks
        .flat_map(|failed_ticks| failed_ticks.ranges)
        .collect();
    let mut done = 0;
    let mut repeated = 0;
    let mut named = 0;
    for tick in seconds
        .filter(|second| second % EVERY == 0)
        .filter_map(|second| Timestamp::from_second(second).ok())
    {
        let own = calls.iter().filter(|call| {
            call.path == "/night"
                && call
                    .tick
                    .as_ref()
                    .is_some_and(|text| text.parse().ok() == Some(tick))
        });
        let (ends, starts): (Vec<_>, Vec<_>) = own.partition(|call| call.event == "end");
        match ends.len() {
            1 => (done, repeated) = (done + 1, repeated + usize::from(starts.len() > 1)),
            0 if ranges
                .iter()
                .any(|range| (range.first..=range.last).contains(&tick)) =>
            {
                named += 1;
            }
            ends => {
                return Err(format!(
                    "night at {tick} has ended {ends} times after {starts:?}; messages name \
                     {ranges:?}"
                ));
            }
        }
    }
    if messages.is_empty() {
        return Err("the receiver has no message".to_owned());
    }
    Ok(format!(
        "{done} long runs were done, {repeated} of them after an interruption; messages name \
         {named} more"
    ))
}
