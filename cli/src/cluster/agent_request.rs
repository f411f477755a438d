//! A request to an agent. It is the same through the API server, through a forwarded port, and inside the cluster.

use std::net::SocketAddr;
use std::time::Duration;

use axum::body::{Body, to_bytes};
use cabloy_model::agent_token::{AgentToken, TOKEN_HEADER};
use http::StatusCode;
use hyper_util::client::legacy::Client;
use hyper_util::rt::TokioExecutor;

#[derive(Clone, Copy)]
pub(super) struct AgentRequest<'a> {
    /// Path and query, without the first slash.
    pub endpoint: &'a str,
    /// Without it, the agent leaves out the app's texts.
    pub token: Option<&'a AgentToken>,
    pub timeout: Duration,
}

impl AgentRequest<'_> {
    /// Returns the HTTP request to the agent whose endpoints are below `base`.
    pub(super) fn below(&self, base: &str) -> Result<http::Request<Vec<u8>>, http::Error> {
        let mut request = http::Request::get(format!("{base}/{}", self.endpoint));
        if let Some(token) = self.token {
            request = request.header(TOKEN_HEADER, token.expose());
        }
        request.body(Vec::new())
    }

    /// Sends it to an address, without the API server. Returns the status and the text of the answer.
    pub(super) async fn send(&self, address: SocketAddr) -> anyhow::Result<(StatusCode, String)> {
        let request = self.below(&format!("http://{address}"))?.map(Body::from);
        let client = Client::builder(TokioExecutor::new()).build_http();
        let (head, body) = client.request(request).await?.into_parts();
        let bytes = to_bytes(Body::new(body), usize::MAX).await?;
        Ok((head.status, String::from_utf8(bytes.into())?))
    }
}
