//! HTTP client for servers outside the pod: receivers of messages, and collectors of traces. It follows no redirect.

use std::error::Error;
use std::time::Duration;

use http::{HeaderValue, Request, StatusCode, header};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Bytes;
use hyper_rustls::HttpsConnector;
use hyper_util::client::legacy::{Client, connect::HttpConnector};
use hyper_util::rt::TokioExecutor;

use crate::redis::tls::Tls;

/// Maximum number of bytes that are read from an answer.
const MAX_ANSWER: usize = 64 << 10;

const USER_AGENT: &str = concat!("cabloy-agent/", env!("CARGO_PKG_VERSION"));

/// Reason why a request got no answer. An address may be a secret, so it shows only host and port.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SendError {
    #[error("no connection to {0}: {1}")]
    Connect(String, String),
    #[error("TLS to {0} fails: {1}")]
    Tls(String, String),
    #[error("{0} does not answer within {1} s")]
    Timeout(String, u64),
    #[error("the connection to {0} broke: {1}")]
    Broken(String, String),
}

/// Sends a request on a new connection. Returns the status and the start of the answer.
pub(crate) async fn send(
    mut request: Request<Full<Bytes>>,
    tls: &Tls,
    timeout: Duration,
) -> Result<(StatusCode, Vec<u8>), SendError> {
    let (uri, is_plain) = (request.uri(), request.uri().scheme_str() == Some("http"));
    let port = uri.port_u16().unwrap_or(if is_plain { 80 } else { 443 });
    let place = format!("{}:{port}", uri.host().unwrap_or_default());
    let headers = request.headers_mut();
    headers.insert(header::CONNECTION, HeaderValue::from_static("close"));
    headers.insert(header::USER_AGENT, HeaderValue::from_static(USER_AGENT));
    let mut tcp = HttpConnector::new();
    tcp.enforce_http(false);
    let connector = HttpsConnector::from((tcp, tls.config()));
    let client = Client::builder(TokioExecutor::new()).build(connector);
    let answer = async {
        let (head, mut body) = client.request(request).await?.into_parts();
        let mut start = Vec::new();
        // Some servers close TLS without notice. The caller decides whether enough has arrived.
        while start.len() < MAX_ANSWER
            && let Some(Ok(frame)) = body.frame().await
        {
            start.extend(frame.into_data().unwrap_or_default());
        }
        Ok((head.status, start))
    };
    let answer = tokio::time::timeout(timeout, answer).await;
    let answer = answer.map_err(|_| SendError::Timeout(place.clone(), timeout.as_secs()))?;
    answer.map_err(|error: hyper_util::client::legacy::Error| {
        let causes = std::iter::successors(error.source(), |cause| (*cause).source());
        let cause = causes.last().unwrap_or(&error).to_string();
        // The connector for TCP has an error type of its own.
        match error.source().filter(|_| error.is_connect()) {
            Some(source) if source.is::<std::io::Error>() => SendError::Tls(place, cause),
            Some(_) => SendError::Connect(place, cause),
            None => SendError::Broken(place, cause),
        }
    })
}
