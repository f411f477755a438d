//! Exports spans to a collector in batches, with OTLP 1 over HTTP and protobuf.
//!
//! Spans that the collector does not accept are dropped and counted, not retried. Traces must never delay a tick or
//! fill the memory of the sidecar.

use std::time::Duration;

use cabloy_model::names::AGENT_FILE;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_problem::Problem;
use http::{Request, StatusCode, header};
use opentelemetry_proto::tonic::collector::trace::v1::{
    ExportTraceServiceRequest, ExportTraceServiceResponse,
};
use opentelemetry_proto::tonic::common::v1::InstrumentationScope;
use opentelemetry_proto::tonic::resource::v1::Resource;
use opentelemetry_proto::tonic::trace::v1::{ResourceSpans, ScopeSpans, Span};
use prost::Message;
use tokio_util::sync::CancellationToken;

use crate::circuit_breaker::{CircuitBreakers, OptionalTask};
use crate::http::client::{self, SendError};
use crate::redis::tls::{Certificates, InvalidPart, Tls};
use crate::telemetry::traces::{Traces, text};

/// Maximum time that spans wait for a larger batch.
const BATCH_DELAY: Duration = Duration::from_millis(500);

/// Maximum number of spans in one request.
const MAX_BATCH_SPANS: usize = 512;

/// Timeout of a request to the collector.
const EXPORT_TIMEOUT: Duration = Duration::from_secs(5);

/// Maximum time to export the remaining spans at shutdown.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// Reason why spans were not exported.
#[derive(Debug, thiserror::Error)]
enum ExportError {
    #[error("no request can be sent: {0}")]
    Endpoint(#[from] http::Error),
    #[error(transparent)]
    Tls(#[from] InvalidPart),
    #[error(transparent)]
    Send(#[from] SendError),
    #[error("the answer cannot be read: {0}")]
    Unreadable(#[from] prost::DecodeError),
    #[error("the collector answers {0}")]
    Refused(StatusCode),
}

/// Pod whose agent has recorded the spans.
#[derive(Clone, Copy, Debug)]
pub struct Origin<'a> {
    /// Name of the pod.
    pub pod: &'a str,
    /// UID of the pod.
    pub uid: &'a str,
}

/// Exports the spans of `traces` until `end`. Then exports the remaining ones within `FLUSH_TIMEOUT`.
pub async fn export_spans(
    traces: &Traces,
    origin: Origin<'_>,
    breakers: &CircuitBreakers,
    end: CancellationToken,
) {
    let next_batch = || async {
        traces.wait_for_spans().await;
        tokio::time::sleep(BATCH_DELAY).await;
    };
    // First finish the current export, and then send the remaining spans.
    let all = async {
        while end.run_until_cancelled(next_batch()).await.is_some() {
            breakers
                .run(OptionalTask::Traces, export_all(traces, origin))
                .await;
        }
        export_all(traces, origin).await;
    };
    let late = async {
        end.cancelled().await;
        tokio::time::sleep(FLUSH_TIMEOUT).await;
    };
    tokio::select! {
        () = all => {}
        () = late => tracing::debug!("dropping the last spans, because their export is too slow"),
    }
    traces.count("dropped", count(&traces.drain(usize::MAX)));
}

async fn export_all(traces: &Traces, origin: Origin<'_>) {
    loop {
        let spans = traces.drain(MAX_BATCH_SPANS);
        if spans.is_empty() {
            return;
        }
        // The batch is counted when it is dropped, even if the export is interrupted.
        let mut batch = Batch {
            traces,
            spans: count(&spans),
            exported: 0,
            rejected: 0,
        };
        let Some(settings) = traces.settings() else {
            tracing::debug!(
                spans = batch.spans,
                "dropping spans, because tracing is now off"
            );
            continue;
        };
        match send(&settings.endpoint, origin, spans).await {
            Ok(rejected) => {
                batch.rejected = rejected.min(batch.spans);
                batch.exported = batch.spans - batch.rejected;
                if batch.rejected > 0 {
                    tracing::debug!(spans = batch.rejected, "the collector has rejected spans");
                }
                let has_recovered = traces.set_problem(None);
                if has_recovered {
                    tracing::info!(endpoint = settings.endpoint, "spans are exported again");
                }
            }
            Err(error) => {
                let message = format!(
                    "spans are dropped, because they cannot be exported to {}: {error}",
                    settings.endpoint
                );
                let path = Some(format!("{AGENT_FILE}: tracing.endpoint"));
                let problem = Problem {
                    reason: ProblemKind::SpansNotExported,
                    message: message.into(),
                    path,
                };
                let has_started_failing = traces.set_problem(Some(problem));
                if has_started_failing {
                    tracing::warn!(
                        endpoint = settings.endpoint,
                        %error,
                        "spans cannot be exported and are dropped"
                    );
                }
            }
        }
    }
}

fn count(spans: &[Span]) -> u64 {
    u64::try_from(spans.len()).unwrap_or(u64::MAX)
}

/// Spans that are being exported.
struct Batch<'a> {
    traces: &'a Traces,
    spans: u64,
    exported: u64,
    rejected: u64,
}

impl Drop for Batch<'_> {
    fn drop(&mut self) {
        let Self {
            traces,
            spans,
            exported,
            rejected,
        } = self;
        for (result, spans) in [
            ("exported", *exported),
            ("rejected", *rejected),
            ("dropped", *spans - *exported - *rejected),
        ] {
            if spans > 0 {
                traces.count(result, spans);
            }
        }
    }
}

/// Sends spans. Returns the number that the collector rejected.
async fn send(endpoint: &str, origin: Origin<'_>, spans: Vec<Span>) -> Result<u64, ExportError> {
    let request = Request::post(format!("{}/v1/traces", endpoint.trim_end_matches('/')))
        .header(header::CONTENT_TYPE, "application/x-protobuf")
        .body(export_request(origin, spans).encode_to_vec())?;
    let tls = Tls::new(&Certificates::default())?;
    let answer = client::send(request, &tls, None, EXPORT_TIMEOUT).await?;
    let status = answer.status();
    let body = answer.into_body();
    if !status.is_success() {
        return Err(ExportError::Refused(status));
    }
    let partial = ExportTraceServiceResponse::decode(&body[..])?.partial_success;
    Ok(partial.map_or(0, |partial| partial.rejected_spans.max(0).unsigned_abs()))
}

fn export_request(origin: Origin<'_>, spans: Vec<Span>) -> ExportTraceServiceRequest {
    let Origin { pod, uid } = origin;
    let version = env!("CARGO_PKG_VERSION");
    let attributes = vec![
        text("service.name", "cabloy-agent"),
        text("service.version", version),
        text("service.instance.id", uid),
        text("k8s.pod.name", pod),
        text("k8s.pod.uid", uid),
    ];
    let scope = InstrumentationScope {
        name: "cabloy-agent".to_owned(),
        version: version.to_owned(),
        ..InstrumentationScope::default()
    };
    ExportTraceServiceRequest {
        resource_spans: vec![ResourceSpans {
            resource: Some(Resource {
                attributes,
                ..Resource::default()
            }),
            scope_spans: vec![ScopeSpans {
                scope: Some(scope),
                spans,
                schema_url: String::new(),
            }],
            schema_url: String::new(),
        }],
    }
}
