//! Exports spans to a collector in batches, with OTLP 1 over HTTP and protobuf.
//!
//! Spans that the collector does not accept are dropped and counted, not retried. Traces must never delay a tick or
//! fill the memory of the sidecar.

use std::time::Duration;

use cabloy_crds::agent_status::Problem;
use cabloy_crds::names::AGENT_FILE;
use cabloy_crds::problem::ProblemKind;
use http::{HeaderValue, Request, StatusCode, Uri, header};
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Bytes;
use hyper_util::rt::TokioIo;
use opentelemetry_proto::tonic::collector::trace::v1::{
    ExportTraceServiceRequest, ExportTraceServiceResponse,
};
use opentelemetry_proto::tonic::common::v1::InstrumentationScope;
use opentelemetry_proto::tonic::resource::v1::Resource;
use opentelemetry_proto::tonic::trace::v1::{ResourceSpans, ScopeSpans, Span};
use prost::Message;
use tokio::net::TcpStream;
use tokio_util::sync::CancellationToken;

use crate::telemetry::traces::{Traces, text};

/// Maximum time that spans wait for a larger batch.
const BATCH_DELAY: Duration = Duration::from_millis(500);

/// Maximum number of spans in one request.
const MAX_BATCH_SPANS: usize = 512;

/// Timeout of a request to the collector.
const EXPORT_TIMEOUT: Duration = Duration::from_secs(5);

/// Maximum time to export the remaining spans at shutdown.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// Maximum number of bytes that the agent reads from a response.
const BODY_LIMIT: usize = 64 * 1024;

/// Reason why spans were not exported.
#[derive(Debug, thiserror::Error)]
pub enum ExportError {
    /// The endpoint is invalid. The configuration check rejects such an endpoint.
    #[error("no request can be sent to {0}")]
    Endpoint(String),
    /// The collector does not accept a connection.
    #[error("no connection to {0}: {1}")]
    Connect(String, std::io::Error),
    /// The collector did not respond in time.
    #[error("no answer within {} s", EXPORT_TIMEOUT.as_secs())]
    Timeout,
    /// The connection broke.
    #[error("the connection broke: {0}")]
    Broken(#[from] hyper::Error),
    /// The response is invalid.
    #[error("the answer cannot be read: {0}")]
    Unreadable(String),
    /// The status of the response is not 2xx.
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
pub async fn export_spans(traces: &Traces, origin: Origin<'_>, end: CancellationToken) {
    let work = async {
        loop {
            tokio::select! {
                () = traces.wait_for_spans() => {}
                () = end.cancelled() => return,
            }
            tokio::select! {
                () = tokio::time::sleep(BATCH_DELAY) => {}
                () = end.cancelled() => return,
            }
            export_all(traces, origin).await;
        }
    };
    // First finish the current export, and then send the remaining spans.
    let all = async {
        work.await;
        export_all(traces, origin).await;
    };
    let late = async {
        end.cancelled().await;
        tokio::time::sleep(FLUSH_TIMEOUT).await;
    };
    tokio::select! {
        () = all => {}
        () = late => {}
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
            continue;
        };
        let sent =
            tokio::time::timeout(EXPORT_TIMEOUT, send(&settings.endpoint, origin, spans)).await;
        match sent.unwrap_or(Err(ExportError::Timeout)) {
            Ok(rejected) => {
                batch.rejected = rejected.min(batch.spans);
                batch.exported = batch.spans - batch.rejected;
                if traces.set_problem(None) {
                    tracing::info!(endpoint = settings.endpoint, "spans are exported again");
                }
            }
            Err(error) => {
                let message = format!(
                    "spans are dropped, because they cannot be exported to {}: {error}",
                    settings.endpoint
                );
                let path = Some(format!("{AGENT_FILE}: tracing.endpoint"));
                if traces.set_problem(Some(Problem {
                    reason: ProblemKind::SpansNotExported,
                    message,
                    path,
                })) {
                    tracing::warn!(endpoint = settings.endpoint, %error, "spans cannot be exported and are dropped");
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
    let invalid = || ExportError::Endpoint(endpoint.to_owned());
    let uri: Uri = format!("{}/v1/traces", endpoint.trim_end_matches('/'))
        .parse()
        .map_err(|_| invalid())?;
    let (Some(authority), Some(path)) = (uri.authority(), uri.path_and_query()) else {
        return Err(invalid());
    };
    let connection = TcpStream::connect(authority.as_str()).await;
    let stream = connection.map_err(|error| ExportError::Connect(authority.to_string(), error))?;
    let (mut sender, connection) =
        hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
    let mut request = Request::new(Full::<Bytes>::from(
        export_request(origin, spans).encode_to_vec(),
    ));
    *request.method_mut() = http::Method::POST;
    *request.uri_mut() = Uri::from(path.clone());
    let headers = request.headers_mut();
    headers.insert(
        header::HOST,
        HeaderValue::try_from(authority.as_str()).map_err(|_| invalid())?,
    );
    headers.insert(
        header::CONTENT_TYPE,
        HeaderValue::from_static("application/x-protobuf"),
    );
    headers.insert(header::CONNECTION, HeaderValue::from_static("close"));
    headers.insert(
        header::USER_AGENT,
        HeaderValue::from_static(concat!("cabloy-agent/", env!("CARGO_PKG_VERSION"))),
    );
    let exchange = async {
        let response = sender.send_request(request).await?;
        if !response.status().is_success() {
            return Err(ExportError::Refused(response.status()));
        }
        let body = Limited::new(response.into_body(), BODY_LIMIT)
            .collect()
            .await;
        let body = body
            .map_err(|error| ExportError::Unreadable(error.to_string()))?
            .to_bytes();
        let answer = ExportTraceServiceResponse::decode(body);
        let answer = answer.map_err(|error| ExportError::Unreadable(error.to_string()))?;
        let rejected = answer.partial_success.map_or(0, |it| it.rejected_spans);
        Ok(u64::try_from(rejected).unwrap_or_default())
    };
    tokio::pin!(exchange);
    // As in a call to the app, the connection runs beside the exchange.
    tokio::select! {
        answer = &mut exchange => answer,
        _ = connection => exchange.await,
    }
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
