//! Asks a person for the key of the team's dashboard, with a form.
//!
//! A browser keeps one password for an address, and a proxy with basic authentication needs that
//! one. A key in the address would reach the proxy's log. So the key comes in the body of a form.

use std::collections::BTreeMap;
use std::sync::Arc;

use askama::Template;
use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::http::{HeaderMap, Method, StatusCode, Uri, header};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};

use super::access::user::text;
use super::cache::Shared;
use super::frame::{PageContext, fields, render};
use super::language::Words;
use super::widgets::query;

/// Maximum size of a form. Anybody can send one.
const MAX_FORM: usize = 4 << 10;

/// Field of the address with which the form says that the last key was wrong.
const WRONG_KEY: &str = "wrong-key";

/// The page has no style sheet, because that needs the key too.
#[derive(Template)]
#[template(path = "sign_in.html")]
struct SignInPage {
    w: &'static Words,
    is_wrong: bool,
}

/// Passes the key of a form on, and shows the form to a browser that is refused.
pub(super) async fn offer_form(
    State(shared): State<Arc<Shared>>,
    request: Request,
    next: Next,
) -> Response {
    let (mut head, body) = request.into_parts();
    let is_for_person = wants_page(&head.headers);
    let context = PageContext::new(shared, &head.headers, &head.uri);
    let mut fields = context.fields;
    let page = SignInPage {
        w: context.w,
        is_wrong: fields.remove(WRONG_KEY).is_some(),
    };
    let mut has_form = false;
    if head.method == Method::POST
        && let Some(key) = key_in_form(body).await
        && let Some(uri) = with_key(&head.uri, fields.clone(), key)
    {
        head.method = Method::GET;
        head.uri = uri;
        has_form = true;
    }

    // This dashboard changes nothing, so no route needs a body.
    let response = next.run(Request::from_parts(head, Body::empty())).await;
    if response.status() != StatusCode::UNAUTHORIZED || !is_for_person {
        return response;
    }
    // After a 401, a browser would forget the password of the proxy.
    let (mut refusal, _) = response.into_parts();
    refusal.headers.remove(header::WWW_AUTHENTICATE);
    refusal.headers.remove(header::CONTENT_LENGTH);
    if !has_form {
        return (StatusCode::FORBIDDEN, refusal.headers, render(&page)).into_response();
    }
    // The browser's history must not keep the answer to a form, or Back would send that form again.
    fields.remove("key");
    fields.insert(WRONG_KEY.to_owned(), "true".to_owned());
    let location = [(header::LOCATION, query(&fields))];
    (StatusCode::SEE_OTHER, refusal.headers, location).into_response()
}

fn wants_page(headers: &HeaderMap) -> bool {
    text(headers, &header::ACCEPT).is_some_and(|types| types.starts_with("text/html"))
}

async fn key_in_form(body: Body) -> Option<String> {
    let form = to_bytes(body, MAX_FORM).await.ok()?;
    fields(str::from_utf8(&form).ok()?).remove("key")
}

/// Returns the address with the field `key`. It stays inside this process.
fn with_key(uri: &Uri, mut fields: BTreeMap<String, String>, key: String) -> Option<Uri> {
    fields.insert("key".to_owned(), key);
    format!("{}{}", uri.path(), query(&fields)).parse().ok()
}
