//! Lets a request through to the routes, or answers it in their place.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::{HeaderValue, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};

use super::access::Access;
use super::access::team::{Admission, TeamAccess};
use super::access::user::UserAccess;
use super::cache::Shared;
use super::frame::{LANGUAGE, PageContext, fields};
use super::language::Words;
use super::widgets::query;

/// Headers of all answers. With `no-referrer`, browsers would send `Origin: null`, and each request would be refused.
const HEADERS: [(&str, &str); 4] = [
    (
        "content-security-policy",
        "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; \
         form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
    ),
    ("cache-control", "no-store"),
    ("referrer-policy", "same-origin"),
    ("x-content-type-options", "nosniff"),
];

/// Admits requests that have the key, and stores key and language in cookies. A redirect removes both from the address.
pub(super) async fn check(
    State(shared): State<Arc<Shared>>,
    request: Request,
    next: Next,
) -> Response {
    let mut response = match &shared.access {
        Access::User(access) => check_user(&shared, access, request, next).await,
        Access::Team(access) => check_team(&shared, access, request, next).await,
    };
    for (name, value) in HEADERS {
        response
            .headers_mut()
            .insert(name, HeaderValue::from_static(value));
    }
    response
}

async fn check_user(
    shared: &Arc<Shared>,
    access: &UserAccess,
    request: Request,
    next: Next,
) -> Response {
    let headers = request.headers();
    let mut fields = fields(request.uri().query().unwrap_or_default());
    if let Some(key) = fields.remove("key")
        && access.check_host(headers).is_ok()
        && let Some(cookie) = access.accept(&key)
    {
        return (
            [(header::SET_COOKIE, cookie)],
            again_with(shared, &request, &fields),
        )
            .into_response();
    }
    if access.check(request.method(), headers).is_err() {
        let context = PageContext::new(Arc::clone(shared), headers, request.uri());
        return context.forbidden();
    }
    serve(shared, request, fields, next).await
}

async fn check_team(
    shared: &Shared,
    access: &TeamAccess,
    mut request: Request,
    next: Next,
) -> Response {
    // Some proxies remove the prefix, and others do not.
    let target = request
        .uri()
        .path_and_query()
        .map_or("", |target| target.as_str());
    if let Some(rest) = target.strip_prefix(&access.url.prefix)
        && (rest.is_empty() || rest.starts_with(['/', '?']))
        && let Ok(uri) = format!("/{}", rest.trim_start_matches('/')).parse()
    {
        *request.uri_mut() = uri;
    }
    if request.uri().path() == "/healthz" {
        return "ok\n".into_response();
    }

    let mut fields = fields(request.uri().query().unwrap_or_default());
    let key = fields.remove("key");
    let cookie = match access.admit(request.headers(), key.as_deref()) {
        Admission::Refused => {
            let challenge = [(
                header::WWW_AUTHENTICATE,
                r#"Basic realm="cabloy", charset="UTF-8""#,
            )];
            return (StatusCode::UNAUTHORIZED, challenge).into_response();
        }
        Admission::ByCookie => None,
        Admission::ByKey(cookie) => Some([(header::SET_COOKIE, cookie)]),
    };
    let response = if ![Method::GET, Method::HEAD].contains(request.method()) {
        let allowed = [(header::ALLOW, "GET, HEAD")];
        (
            StatusCode::METHOD_NOT_ALLOWED,
            allowed,
            "this dashboard changes nothing\n",
        )
            .into_response()
    } else if key.is_some() {
        again_with(shared, &request, &fields)
    } else {
        serve(shared, request, fields, next).await
    };
    (cookie, response).into_response()
}

/// Answers an admitted request.
async fn serve(
    shared: &Shared,
    request: Request,
    mut fields: BTreeMap<String, String>,
    next: Next,
) -> Response {
    let Some(words) = fields.remove("lang").and_then(|key| Words::by_key(&key)) else {
        return next.run(request).await;
    };
    let cookie = format!(
        "{LANGUAGE}={}; Path=/; SameSite=Lax; Max-Age=31536000",
        words.key
    );
    (
        [(header::SET_COOKIE, cookie)],
        again_with(shared, &request, &fields),
    )
        .into_response()
}

/// Leads to the page of the request, with these fields.
fn again_with(shared: &Shared, request: &Request, fields: &BTreeMap<String, String>) -> Response {
    shared.redirect(&format!("{}{}", request.uri().path(), query(fields)))
}
