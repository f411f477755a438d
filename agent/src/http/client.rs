//! HTTP client for servers outside the pod: receivers of notifications, and collectors of traces.
//!
//! Such a server may need TLS or a proxy, and its URL may contain a token. So errors show only host and port, and the
//! client follows no redirect.

use std::error::Error;
use std::io;
use std::time::Duration;

use http::{Method, Request, Response, StatusCode, Uri};
use hyper_util::client::proxy::matcher::Intercept;
use reqwest::{Client, Proxy, redirect};
use tokio_rustls::rustls;

use crate::redis::tls::Tls;

/// Maximum number of bytes that are read from a response.
const MAX_RESPONSE: usize = 64 << 10;

const USER_AGENT: &str = concat!("cabloy-agent/", env!("CARGO_PKG_VERSION"));

/// Reason why a request got no answer. An address may be a secret, so it shows only host and port.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SendError {
    #[error("no connection to {0}: {1}")]
    Connect(String, String),
    #[error("TLS to {0} fails: {1}")]
    Tls(String, rustls::Error),
    #[error("{0} does not answer within {1} s")]
    Timeout(String, u64),
    #[error("the connection to {0} broke: {1}")]
    Broken(String, String),
}

impl SendError {
    fn new(place: &str, error: reqwest::Error) -> Self {
        let (place, error) = (place.to_owned(), error.without_url());
        let cause = root_cause(&error);
        match cause.downcast_ref::<rustls::Error>() {
            Some(cause) => Self::Tls(place, cause.clone()),
            None if error.is_connect() || error.is_builder() => {
                Self::Connect(place, cause.to_string())
            }
            None => Self::Broken(place, cause.to_string()),
        }
    }
}

/// Returns `host:port`, with the default port of the scheme if the address names none.
fn host_port(uri: &Uri) -> String {
    let default = if is_plain(uri) { 80 } else { 443 };
    format!(
        "{}:{}",
        uri.host().unwrap_or_default(),
        uri.port_u16().unwrap_or(default)
    )
}

fn is_plain(uri: &Uri) -> bool {
    uri.scheme_str() == Some("http")
}

/// Returns the innermost cause of an error.
fn root_cause<'a>(error: &'a (dyn Error + 'static)) -> &'a (dyn Error + 'static) {
    // The source of an I/O error skips the error that it wraps.
    match error
        .downcast_ref::<io::Error>()
        .and_then(io::Error::get_ref)
    {
        Some(wrapped) => root_cause(wrapped),
        None if error.is::<rustls::Error>() => error,
        None => error.source().map_or(error, root_cause),
    }
}

/// Sends a request on a new connection. Returns the start of the response.
pub(crate) async fn send(
    request: Request<Vec<u8>>,
    tls: &Tls,
    proxy: Option<&Intercept>,
    timeout: Duration,
) -> Result<Response<Vec<u8>>, SendError> {
    let server = host_port(request.uri());
    let place = match proxy {
        Some(proxy) => format!("{server} through the proxy {}", host_port(proxy.uri())),
        None => server.clone(),
    };
    let needs_tunnel = proxy.is_some() && !is_plain(request.uri());
    let failure = |error| SendError::new(&place, error);
    let client = client(tls, proxy).map_err(failure)?;

    let sent = async {
        let sent = exchange(&client, request).await.map_err(failure);
        if !needs_tunnel || !matches!(sent, Err(SendError::Connect(..))) {
            return sent;
        }
        match tunnel_refusal(&client, &server).await {
            Some(status) => {
                let refusal = format!("the proxy answers {status}");
                Err(SendError::Connect(place.clone(), refusal))
            }
            None => sent,
        }
    };
    let sent = tokio::time::timeout(timeout, Box::pin(sent)).await;
    sent.map_err(|_| SendError::Timeout(place.clone(), timeout.as_secs()))?
}

/// Asks the proxy again for a tunnel, and returns the status if it refuses. reqwest hides that status, such as 403 for
/// a host that the proxy forbids.
async fn tunnel_refusal(client: &Client, server: &str) -> Option<StatusCode> {
    let request = client.request(Method::CONNECT, format!("http://{server}"));
    let status = request.send().await.ok()?.status();
    (!status.is_success()).then_some(status)
}

fn client(tls: &Tls, proxy: Option<&Intercept>) -> reqwest::Result<Client> {
    let mut client = Client::builder()
        .tls_backend_preconfigured(tls.config())
        .user_agent(USER_AGENT)
        .redirect(redirect::Policy::none())
        .no_proxy();
    if let Some(proxy) = proxy {
        let route = Proxy::all(proxy.uri().to_string())?;
        client = client.proxy(match proxy.basic_auth() {
            Some(login) => route.custom_http_auth(login.clone()),
            None => route,
        });
    }
    client.build()
}

async fn exchange(
    client: &Client,
    request: Request<Vec<u8>>,
) -> reqwest::Result<Response<Vec<u8>>> {
    let mut answer = client.execute(request.try_into()?).await?;
    let mut start = Vec::new();
    while start.len() < MAX_RESPONSE {
        match answer.chunk().await {
            Ok(Some(chunk)) => start.extend(chunk),
            Ok(None) => break,
            // Some servers close TLS without notice. The caller decides whether enough has arrived.
            Err(error) => {
                let error = error.without_url();
                tracing::debug!(%error, bytes = start.len(), "the response ends early");
                break;
            }
        }
    }
    Ok(Response::from(answer).map(|_| start))
}
