//! Headers of a call to the app.

use super::call::Call;
use crate::trace_context::Context;
use cabloy_crds::agent_config::{self, Health, HttpTarget, Target};
use cabloy_crds::agent_status::AppFailure;
use cabloy_crds::enums::{Framework, Method};
use cabloy_crds::names::ECHO_PATH;
use cabloy_crds::request_path;
use cabloy_engine::runs::{Outcome, OutcomeKind};
use http::header::{self, HeaderMap, HeaderName, HeaderValue};
use http::{Request, StatusCode};
use http_body_util::{BodyExt, Full};
use hyper::body::{Body as _, Bytes};
use hyper_util::rt::TokioIo;
use jiff::Timestamp;
use serde_json::Value;
use std::error::Error as _;
use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use tokio::net::{TcpSocket, TcpStream};
use tokio::sync::watch;

/// Header of a query: the app returns the result of the run if it knows it, and starts nothing.
const ONLY_IF_KNOWN: &str = "only-if-known";

/// Returns the headers of a call: `CloudEvents` 1.0 in binary mode, and those that make a repeated call harmless.
pub(super) fn headers(call: &Call, target: &HttpTarget) -> Vec<(&'static str, String)> {
    let Call {
        cluster,
        kind,
        name,
        time,
        token,
        attempt,
        deadline,
        is_query,
        context,
        ..
    } = call;
    let id = call.id();
    let mut texts = vec![
        ("ce-specversion", "1.0".to_owned()),
        ("ce-id", format!("{id}#{attempt}")),
        ("ce-source", format!("/cabloy/{cluster}")),
        ("ce-type", format!("io.cabloy.{kind}")),
        ("ce-subject", name.clone()),
        ("ce-time", time.to_string()),
        ("idempotency-key", format!("\"{id}\"")),
        ("fencing-scope", id.clone()),
        ("attempt", attempt.to_string()),
        ("deadline", deadline.to_string()),
        ("traceparent", context.traceparent()),
    ];
    texts.extend(token.map(|token| ("fencing-token", token.to_string())));
    if target.body.is_some() {
        texts.push(("content-type", "application/json".to_owned()));
    }
    if *is_query {
        // Boolean of RFC 8941.
        texts.push((ONLY_IF_KNOWN, "?1".to_owned()));
    }
    texts
}

pub(super) fn add_headers(
    map: &mut HeaderMap,
    texts: Vec<(&'static str, String)>,
) -> Result<(), http::Error> {
    map.reserve(texts.len());
    for (name, text) in texts {
        map.insert(HeaderName::from_static(name), HeaderValue::try_from(text)?);
    }
    Ok(())
}
