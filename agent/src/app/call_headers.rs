//! Writes the headers that identify a call.
//!
//! The app can receive the same run twice, for example after a retry or a change of the leader. With these headers it
//! can skip a run that is done, and reject a leader with an old token. `docs/reference/calls.md` lists them.

use std::fmt::{Arguments, Write as _};

use super::call::Call;
use cabloy_model::files::agent_config::target::HttpTarget;
use http::header::{HeaderMap, HeaderName, HeaderValue};
use hyper::body::Bytes;

/// Header of a query: the app returns the result of the run if it knows it, and starts nothing.
const ONLY_IF_KNOWN: &str = "only-if-known";

/// Time in seconds for which the app should remember a rare run. A failure of Friday night is repaired on Monday.
const REMEMBER_FOR: u32 = 4 * 86_400;
/// Number of headers that most calls do not exceed.
const USUAL_HEADERS: usize = 20;

/// Adds the headers of a call: `CloudEvents` 1.0 in binary mode, and those that make a repeated call safe. `id` is
/// [`Call::id`].
pub(super) fn add_call_headers(
    map: &mut HeaderMap,
    call: &Call,
    id: &str,
    target: &HttpTarget,
) -> Result<(), http::Error> {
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
    map.reserve(USUAL_HEADERS - map.len().min(USUAL_HEADERS));
    // All values share one buffer, to save allocations.
    let mut text = String::with_capacity(512);
    let mut ranges = Vec::with_capacity(USUAL_HEADERS);
    let mut add = |name, value: Arguments<'_>| {
        let start = text.len();
        // Writing to a string does not fail.
        _ = text.write_fmt(value);
        ranges.push((name, start..text.len()));
    };
    add("ce-specversion", format_args!("1.0"));
    add("ce-id", format_args!("{id}#{attempt}"));
    add("ce-source", format_args!("/cabloy/{cluster}"));
    add("ce-type", format_args!("io.cabloy.{kind}"));
    add("ce-subject", format_args!("{name}"));
    add("ce-time", format_args!("{time}"));
    add("idempotency-key", format_args!("\"{id}\""));
    add("fencing-scope", format_args!("{id}"));
    add("attempt", format_args!("{attempt}"));
    add("deadline", format_args!("{deadline}"));
    add("traceparent", format_args!("{}", context.traceparent()));
    if let Some(token) = token {
        add("fencing-token", format_args!("{token}"));
    }
    if target.body.is_some() {
        add("content-type", format_args!("application/json"));
    }
    if call.is_rare {
        add("remember-for", format_args!("{REMEMBER_FOR}"));
    }
    if *is_query {
        // Boolean of RFC 8941.
        add(ONLY_IF_KNOWN, format_args!("?1"));
    }

    let text = Bytes::from(text);
    for (name, range) in ranges {
        let value = HeaderValue::from_maybe_shared(text.slice(range))?;
        map.insert(HeaderName::from_static(name), value);
    }
    Ok(())
}

pub(super) fn add_headers(
    map: &mut HeaderMap,
    texts: Vec<(&'static str, String)>,
) -> Result<(), http::Error> {
    for (name, text) in texts {
        map.insert(HeaderName::from_static(name), HeaderValue::try_from(text)?);
    }
    Ok(())
}
