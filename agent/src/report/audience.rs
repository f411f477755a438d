//! Decides whether a client gets the app's texts.
//!
//! Only the token counts. The address does not, because a service mesh sends the requests of all pods from loopback.

use std::convert::Infallible;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use cabloy_model::agent_token::TOKEN_HEADER;
use cabloy_model::reports::redaction::Redact;
use http::request::Parts;

use super::overview::Overview;

/// Who has sent a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Audience {
    /// Somebody who may read the resource.
    Reader,
    /// Any pod of the cluster.
    Anybody,
}

impl Audience {
    /// Returns what this audience may see of an answer.
    pub(super) fn view<T: Redact>(self, mut answer: T) -> T {
        if self == Self::Anybody {
            answer.redact();
        }
        answer
    }
}

impl FromRequestParts<Arc<Overview>> for Audience {
    type Rejection = Infallible;

    fn from_request_parts(
        request: &mut Parts,
        overview: &Arc<Overview>,
    ) -> impl Future<Output = Result<Self, Infallible>> {
        let sent = request.headers.get(TOKEN_HEADER);
        let is_reader = overview.pod.loaded().is_some_and(|loaded| {
            match (&loaded.file.agent_token, sent) {
                (Some(token), Some(sent)) => token.matches(sent.as_bytes()),
                (Some(_), None) => false,
                // `cabloy dev` listens only on its own computer.
                (None, _) => true,
            }
        });
        std::future::ready(Ok(if is_reader {
            Self::Reader
        } else {
            Self::Anybody
        }))
    }
}
