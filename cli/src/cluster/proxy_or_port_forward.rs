//! Reaches an agent from outside the cluster.
//!
//! The proxy of the API server is quickest, but in some clusters the API server cannot reach the pods. Then
//! `kubectl port-forward` may still work, and later queries try it first.

use std::net::IpAddr;
use std::sync::atomic::Ordering;

use cabloy_model::names::AGENT_PORT;
use serde::de::DeserializeOwned;

use super::{AgentRequest, Cluster, Forwarding, NO_STATUS, STATUS_ENDPOINT, describe};

impl Cluster {
    /// Reads an endpoint of an agent by port forwarding. Returns `None` if that does not reach it.
    async fn query_forwarded<T: DeserializeOwned>(
        &self,
        pod: &str,
        request: AgentRequest<'_>,
    ) -> Option<Result<T, String>> {
        let Forwarding { kubectl, is_needed } = self.forwarding.as_deref()?;
        let answer = tokio::time::timeout(
            request.timeout,
            kubectl.query(&self.namespace, pod, request),
        )
        .await
        .ok()?
        .ok()?;
        is_needed.store(true, Ordering::Relaxed);
        Some(answer.and_then(|text| serde_json::from_str(&text).map_err(|error| error.to_string())))
    }

    /// Reads an endpoint of an agent through the API server, unless this process runs in the cluster.
    pub(super) async fn query<T: DeserializeOwned>(
        &self,
        pod: &str,
        ip: Option<IpAddr>,
        request: AgentRequest<'_>,
    ) -> Result<T, String> {
        if let Some(answers) = &self.direct {
            let ip = ip.ok_or_else(|| format!("pod {pod} has no address yet"))?;
            let answer = answers.read((ip, AGENT_PORT).into(), request).await;
            return answer.map_err(|error| format!("pod {pod}: {error}"));
        }
        let path = format!(
            "/api/v1/namespaces/{}/pods/{pod}:{AGENT_PORT}/proxy",
            self.namespace
        );
        let proxied = request.below(&path).map_err(|error| error.to_string())?;
        let is_blocked = self
            .forwarding
            .as_ref()
            .is_some_and(|forwarding| forwarding.is_needed.load(Ordering::Relaxed));
        if is_blocked && let Some(answer) = self.query_forwarded(pod, request).await {
            return answer;
        }
        let error = match tokio::time::timeout(request.timeout, self.client.request(proxied)).await
        {
            Ok(Ok(status)) => return Ok(status),
            Ok(Err(kube::Error::Api(status))) if status.is_forbidden() => {
                return Err(format!(
                    "you lack the right to get pods/proxy in namespace {}, which the role edit has",
                    self.namespace
                ));
            }
            // Plain text is the agent's own error, except for its status: then a gateway or `kubectl proxy` sent it.
            Ok(Err(kube::Error::Api(status)))
                if status.reason == NO_STATUS
                    && status.code >= 500
                    && request.endpoint != STATUS_ENDPOINT =>
            {
                return Err(status.message);
            }
            Ok(Err(error)) => format!(
                "the API server does not reach the agent in pod {pod}: {}",
                describe(error)
            ),
            Err(_) => format!("the agent in pod {pod} does not answer the API server"),
        };
        if is_blocked {
            return Err(error);
        }
        self.query_forwarded(pod, request)
            .await
            .unwrap_or(Err(error))
    }
}
