//! A request to an agent. It is the same through the API server, through a forwarded port, and inside the cluster.

use std::time::Duration;

use cabloy_crds::agent_token::{AgentToken, TOKEN_HEADER};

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
}
