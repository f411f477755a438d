//! Settings of the agent.

use k8s_openapi::api::core::v1::ResourceRequirements;
use kube::KubeSchema;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::resource::schema::between;
use cabloy_model::syntax::duration::Duration;

/// Settings of the agent.
#[serde_with::skip_serializing_none]
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Agent {
    /// Whether pods get an agent. Default `true`. Without agents, the app only gets its Redis configuration and the
    /// pause at shutdown.
    pub enabled: Option<bool>,
    /// When agents get a new version. Default `WithRollout`.
    pub update: Option<AgentUpdate>,
    /// CPU and memory of the agent's container. Default: the values of the Helm chart.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "quantities_as_text"
    )]
    pub resources: Option<ResourceRequirements>,
    #[doc = "Maximum number of calls to the app that run at the same time. Default 50. Further \
             runs wait. Calls through Redis,\nsuch as `queue`, have the same limit and do not \
             count here."]
    #[schemars(range(min = 1, max = 10000))]
    pub max_concurrent_calls: Option<i32>,
    /// Election of the leader, which runs schedules. Default: a lease of 2500ms.
    pub election: Option<Election>,
    /// Export of traces. Default: no traces.
    pub tracing: Option<Tracing>,
    /// Whether the leader watches the load of the Redis servers of all roles, and warns. Default `true`.
    pub watch_redis: Option<bool>,
}

impl Agent {
    /// Returns whether pods get an agent.
    #[must_use]
    pub fn enabled(&self) -> bool {
        self.enabled.unwrap_or(true)
    }
}

#[doc = "When agents get a new version after an upgrade of the operator. `WithRollout`: when you \
         restart the workload,\nwhen a change of this resource restarts the pods, and when no pod \
         is ready. `Manual`: only when a change of this resource restarts the pods. Default \
         `WithRollout`."]
#[derive(JsonSchema, Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum AgentUpdate {
    /// With the next restart of the workload, or when no pod is ready.
    #[default]
    WithRollout,
    /// When a change of the resource restarts the pods.
    Manual,
}

/// Election of the leader.
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Election {
    /// Duration of the leader's lease. Default 2500ms. If a leader dies, another agent takes over within this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[x_kube(validation = between("1s", "5m"))]
    pub ttl: Option<Duration>,
}

/// Export of traces of schedules and startup tasks.
#[derive(KubeSchema, Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Tracing {
    /// OpenTelemetry collector that accepts OTLP over HTTP, such as `http://otel-collector.observability:4318`.
    #[schemars(length(max = 253))]
    #[x_kube(
        validation = Rule::new(
            "self.matches('^http://([A-Za-z0-9._-]+|\\\\[[0-9A-Fa-f:.]+\\\\])\
             :[0-9]{1,5}(/[A-Za-z0-9._~/%-]*)?$')"
        )
        .message(
            "must be http://<host>:<port> of a collector that takes OTLP over HTTP, such as \
             http://otel-collector.observability:4318; agents speak no TLS: for https, name a \
             collector in the cluster that passes traces on"
        )
    )]
    pub endpoint: String,
    /// Share of runs that are traced, from 0 to 1. Default 1. All attempts of a run are traced, or none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0.0, max = 1.0))]
    pub sample_ratio: Option<f64>,
}

/// Reads quantities that people write as numbers, such as `cpu: 1`. Kubernetes accepts them, but not its Rust type.
fn quantities_as_text<'de, D: serde::Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<ResourceRequirements>, D::Error> {
    let mut resources = Option::<Value>::deserialize(deserializer)?;
    for list in ["limits", "requests"] {
        let quantities = resources
            .as_mut()
            .and_then(|resources| resources.get_mut(list))
            .and_then(Value::as_object_mut);
        for quantity in quantities
            .into_iter()
            .flat_map(serde_json::Map::values_mut)
            .filter(|value| value.is_number())
        {
            *quantity = Value::String(quantity.to_string());
        }
    }
    resources
        .map(serde_json::from_value)
        .transpose()
        .map_err(serde::de::Error::custom)
}

#[cfg(test)]
mod tests {
    #[test]
    fn quantities_may_be_numbers() {
        let agent: super::Agent = serde_json::from_value(
            serde_json::json!({ "resources": { "requests": { "cpu": 1, "memory": "32Mi" } } }),
        )
        .unwrap();
        let requests = agent.resources.unwrap().requests.unwrap();
        assert_eq!(requests["cpu"].0, "1");
        assert_eq!(requests["memory"].0, "32Mi");
    }

    #[test]
    fn pods_get_an_agent_unless_the_resource_refuses() {
        let enabled = |text| {
            serde_json::from_str::<super::Agent>(text)
                .unwrap()
                .enabled()
        };
        assert!(enabled("{}"));
        assert!(!enabled(r#"{"enabled": false}"#));
    }
}
