//! Headers of a call to the app.

use super::call::Call;
use cabloy_crds::agent_config::HttpTarget;
use http::header::{HeaderMap, HeaderName, HeaderValue};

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
