//! Input: the status of an answer, its headers and its body, with tabs between them.

use cabloy_agent::app::{Body, RequestKind, Response, ResponseAction, interpret_response};
use cabloy_engine::runs::OutcomeKind;
use cabloy_model::enums::Framework;
use http::uri::PathAndQuery;
use serde_json::Value;

use crate::NOW;

pub(crate) fn check(text: &str) -> bool {
    let Some((head, body)) = text.rsplit_once('\t') else {
        return false;
    };
    let (Some(whole), Some(in_bytes)) = (response(head, body, usize::MAX), response(head, body, 1))
    else {
        return false;
    };
    _ = whole.worker();
    for request in [
        RequestKind::Plain,
        RequestKind::Idempotent,
        RequestKind::Poll,
    ] {
        let meaning = |response| interpret_response(Framework::Cabloy4, response, request, NOW);
        assert_eq!(meaning(&whole), meaning(&in_bytes));
        match meaning(&whole) {
            ResponseAction::Finished(outcome) | ResponseAction::StaleToken { outcome, .. } => {
                assert!(outcome.message.chars().count() <= 201, "{outcome:?}");
                let is_done = outcome.kind == OutcomeKind::Done;
                assert!(!is_done || whole.status.is_success() || whole.status == 303);
                if let Some(is_fine) = has_no_failure(body).filter(|_| head == "200") {
                    assert_eq!(is_done, is_fine, "{outcome:?}");
                }
            }
            ResponseAction::Accepted { location, after } => {
                assert!(location.starts_with('/'), "{location}");
                assert!(location.parse::<PathAndQuery>().is_ok(), "{location}");
                assert!(!after.is_zero());
            }
            ResponseAction::InProgress(after) => assert!(!after.is_zero()),
        }
    }
    true
}

fn response(head: &str, text: &str, chunk: usize) -> Option<Response> {
    let mut lines = head.split('\t');
    let status = lines.next()?.parse().ok()?;
    let mut headers = http::HeaderMap::new();
    for line in lines.take(100) {
        let (name, value) = line.split_once(": ")?;
        headers.append(name.parse::<http::HeaderName>().ok()?, value.parse().ok()?);
    }
    let mut body = Body::default();
    text.as_bytes()
        .chunks(chunk)
        .for_each(|bytes| body.push(bytes));
    Some(Response {
        path: "/api/job?a=1".into(),
        status,
        headers,
        body,
    })
}

/// Reads the code of a body with a library. `None` if the body is no JSON object.
fn has_no_failure(body: &str) -> Option<bool> {
    let body: Value = serde_json::from_str(body).ok()?;
    let code = body.as_object()?.get("code");
    Some(code.is_none_or(|code| code.is_null() || code.as_i64() == Some(0)))
}
