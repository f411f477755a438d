//! Sends one request on a connection, and finds out whether the app has read it.
//!
//! A request that the app never read can be sent again. One that it has read may have started a run. Both look like a
//! broken connection, so this module tells them apart by the kernel's reset.

use super::body::Body;
use super::connection_pool::AppConnection;
use super::response_outcome::Response;
use super::user_headers::HeaderError;
use futures::FutureExt as _;
use http::Request;
use http::header::{self, HeaderValue};
use http_body_util::{BodyExt, Full};
use hyper::body::{Body as _, Bytes};
use std::error::Error as _;
use std::io::ErrorKind;
use tokio::net::TcpStream;
use tokio::task::coop::consume_budget;

/// Maximum size of a body that the app reads together with the head. The app may already process a larger request after
/// reading only its head. Node.js reads 64 KiB at a time.
const SINGLE_READ_BYTES: u64 = 16 * 1024;

/// Reason why there is no response. It never contains the request.
#[derive(Debug, thiserror::Error)]
pub enum CallError {
    /// The app does not accept a connection.
    #[error("no connection to {address}: {source}")]
    Connect {
        /// Host and port of the app.
        address: String,
        /// Error of the operating system.
        source: std::io::Error,
    },
    /// The app closed the connection before it read the request.
    #[error("the app closed the connection before it had read the request: {0}")]
    Unread(hyper::Error),
    /// The connection broke, or the response was not HTTP.
    #[error("the connection broke: {0}")]
    Broken(#[from] hyper::Error),
    /// The value of a header cannot be read from its Secret.
    #[error(transparent)]
    Header(#[from] HeaderError),
    /// The configuration contains a value that cannot be part of a request.
    #[error("no request can be made of this: {0}")]
    Request(#[from] http::Error),
}

impl CallError {
    /// Returns whether nothing listens on the port of the app.
    pub(super) fn is_refused(&self) -> bool {
        match self {
            Self::Connect { source, .. } => source.kind() == ErrorKind::ConnectionRefused,
            _ => false,
        }
    }
}

/// Returns whether the app reads the whole request at once.
pub(super) fn is_read_at_once(request: &Request<Full<Bytes>>) -> bool {
    let size = request.body().size_hint().exact();
    size.is_some_and(|size| size <= SINGLE_READ_BYTES)
}

/// Sends a request and reads the response. Also returns the connection, if another request can follow.
pub(super) async fn exchange(
    AppConnection {
        mut sender,
        mut driver,
        port,
    }: AppConnection,
    mut request: Request<Full<Bytes>>,
) -> Result<(Response, Option<AppConnection>), CallError> {
    // The host selects the tenant. With any other address than 127.0.0.1, the app would store a new base URL.
    if let header::Entry::Vacant(host) = request.headers_mut().entry(header::HOST) {
        host.insert(HeaderValue::try_from(format!("127.0.0.1:{port}")).map_err(http::Error::from)?);
    }
    // Some servers answer 411 if such a request does not say that its body is empty.
    if request.body().is_end_stream() && request.method() != http::Method::GET {
        let zero = HeaderValue::from_static("0");
        request.headers_mut().insert(header::CONTENT_LENGTH, zero);
    }
    // hyper skips responses such as `102 Processing` until Tokio's budget ends its turn, and only reads count against
    // that. One read holds thousands of them, so a flood would stall the agent's only thread for seconds.
    hyper::ext::on_informational(&mut request, |_| _ = consume_budget().now_or_never());
    let path = request.uri().to_string();
    let read_at_once = is_read_at_once(&request);
    let mut is_open = true;
    let response = {
        let exchange = async {
            let (parts, mut body) = sender
                .send_request(request)
                .await
                .map_err(CallError::Unread)?
                .into_parts();
            // The app may work until its last byte, and may stop if the agent hangs up.
            let mut read = Body::default();
            while let Some(frame) = body.frame().await {
                if let Ok(data) = frame?.into_data() {
                    read.push(&data);
                }
                if body.is_end_stream() {
                    break;
                }
            }
            Ok(Response {
                path,
                status: parts.status,
                headers: parts.headers,
                body: read,
            })
        };
        tokio::pin!(exchange);
        // The connection runs beside the exchange. If it ends first, it has already delivered all data.
        tokio::select! {
            response = &mut exchange => response,
            _ = &mut driver => {
                is_open = false;
                exchange.await
            }
        }
    };
    match response {
        Ok(response) => {
            let app_closes = response
                .headers
                .get(header::CONNECTION)
                .is_some_and(|value| value.as_bytes().eq_ignore_ascii_case(b"close"));
            if !is_open || app_closes {
                return Ok((response, None));
            }
            let connection = AppConnection {
                sender,
                driver,
                port,
            };
            Ok((response, Some(connection)))
        }
        // So far, `Unread` only means that no response has arrived.
        Err(CallError::Unread(error)) => {
            if read_at_once && was_never_read(&error, driver.into_parts().io.inner()) {
                Err(CallError::Unread(error))
            } else {
                Err(CallError::Broken(error))
            }
        }
        Err(error) => Err(error),
    }
}

/// Returns whether the app never read a request that got no response.
///
/// An app that exits closes connections with unread data. The kernel then sends a reset. It sends none if the app had
/// read everything. (RFC 9293, 3.10.4 and 3.10.7; RFC 1122, 4.2.2.13)
fn was_never_read(error: &hyper::Error, stream: &TcpStream) -> bool {
    let is_reset = |error: &std::io::Error| {
        matches!(
            error.kind(),
            ErrorKind::ConnectionReset | ErrorKind::BrokenPipe
        )
    };
    let cause = error.source().and_then(|source| source.downcast_ref());
    error.is_canceled()
        || cause.is_some_and(is_reset)
        || stream
            .take_error()
            .ok()
            .flatten()
            .is_some_and(|error| is_reset(&error))
}
