//! Fake API server for unit tests.

use std::convert::Infallible;

use http_body_util::{BodyExt as _, Full};
use hyper::{Method, Request, Response, body::Bytes};
use kube::{Client, client::Body};
use serde_json::{Value, json};

/// Returns a client whose requests `respond` answers. It gets method, path and body, and returns a status code and a
/// body.
pub(crate) fn client(
    respond: impl Fn(&Method, &str, Value) -> (u16, Value) + Clone + Send + 'static,
) -> Client {
    let service = tower::service_fn(move |request: Request<Body>| {
        let respond = respond.clone();
        async move {
            let (parts, body) = request.into_parts();
            let body = body
                .collect()
                .await
                .map_or_default(http_body_util::Collected::to_bytes);
            let body = serde_json::from_slice(&body).unwrap_or_default();
            let (code, body) = respond(&parts.method, parts.uri.path(), body);
            let response = Response::builder()
                .status(code)
                .body(Full::new(Bytes::from(body.to_string())));
            Ok::<_, Infallible>(response.unwrap_or_default())
        }
    });
    Client::new(service, "default")
}

/// Returns a failure in the format of the API server.
pub(crate) fn failure(code: u16, message: &str) -> (u16, Value) {
    let reason = match code {
        403 => "Forbidden",
        404 => "NotFound",
        409 => "Conflict",
        422 => "Invalid",
        _ => "",
    };
    let body = json!({
        "kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure", "message": message, "reason": reason, "code": code,
    });
    (code, body)
}
