//! Reads the headers that the user has configured, and redacts their secrets from responses.
//!
//! Values from Secrets are read for each request, so a change needs no restart. The app may repeat such a value in its
//! response, which then becomes a message in the status and the history.

use std::path::Path;

use cabloy_model::files::agent_config::target::Header;
use cabloy_model::message::Message;
use cabloy_model::names::HEADER_SECRETS_DIR;
use cabloy_model::redis_client::OrFile;
use cabloy_model::syntax::request_path;
use http::header::{self, HeaderMap, HeaderName, HeaderValue};

use super::response_outcome::Response;
use crate::http_secrets;
use secrecy::ExposeSecret as _;

/// Reason why a header cannot be sent. It never contains the value.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
#[error("header {name}: {source_name} {fault}")]
pub struct HeaderError {
    name: String,
    source_name: String,
    fault: String,
}

/// Returns the current name and value of a header.
pub(crate) fn read(header: &Header) -> Result<(HeaderName, HeaderValue), HeaderError> {
    let error = |fault: &str| HeaderError {
        name: header.name.clone(),
        source_name: source_name(header),
        fault: fault.to_owned(),
    };
    let value = match &header.value {
        OrFile::Value(text) => HeaderValue::from_bytes(text.trim().as_bytes()),
        OrFile::File(secret) => {
            let text = http_secrets::read(Path::new(&secret.file))
                .map_err(|kind| error(&format!("cannot be read: {kind}")))?
                .ok_or_else(|| error("is missing or empty: create it"))?;
            HeaderValue::from_bytes(text.expose_secret().as_bytes())
        }
    };
    let mut value =
        value.map_err(|_| error("has a line break or a control character: write one line"))?;
    value.set_sensitive(header.file().is_some());
    let name = HeaderName::try_from(&header.name).map_err(|_| error("has an invalid name"))?;
    Ok((name, value))
}

fn source_name(header: &Header) -> String {
    let file = header.file().unwrap_or_default();
    let in_secret = file.strip_prefix(HEADER_SECRETS_DIR);
    match in_secret.and_then(|path| path.trim_start_matches('/').split_once('/')) {
        Some((secret, key)) => format!("key {key} of Secret {secret}"),
        None if file.is_empty() => "its value".to_owned(),
        None => format!("file {file}"),
    }
}

/// Returns the headers of a call. Those of its target replace those of the app.
pub(super) fn for_call(app: &[Header], target: &[Header]) -> Result<HeaderMap, HeaderError> {
    let is_replaced = |header: &Header| {
        target
            .iter()
            .any(|replacement| replacement.name.eq_ignore_ascii_case(&header.name))
    };
    app.iter()
        .filter(|header| !is_replaced(header))
        .chain(target)
        .map(read)
        .collect()
}

/// Returns the headers that can be read. A pod that does not mount a new Secret yet must stay healthy.
pub(super) fn available(headers: &[Header]) -> HeaderMap {
    // `/status` reports each Secret that cannot be read.
    headers
        .iter()
        .filter_map(|header| read(header).ok())
        .collect()
}

/// Removes the secret values of `sent` from the parts of a response that become messages.
pub(super) fn hide_secrets(response: &mut Response, sent: &HeaderMap) {
    let secrets = secrets(sent);
    if secrets.is_empty() {
        return;
    }
    response.body.start = http_secrets::redact(&response.body.start, &secrets);
    // The `Location` of a redirect becomes a message. That of a 202 must stay intact, because the agent polls it.
    if response.status.is_redirection()
        && let Some(location) = response.headers.get_mut(header::LOCATION)
        && let Ok(hidden) =
            HeaderValue::from_bytes(&http_secrets::redact(location.as_bytes(), &secrets))
    {
        *location = hidden;
    }
}

/// Returns a message without the secret values of `sent`.
pub(super) fn without_secrets(message: &Message, sent: &HeaderMap) -> Message {
    let secrets = secrets(sent);
    message.map_text(|text| {
        let hidden = http_secrets::redact(text.as_bytes(), &secrets);
        String::from_utf8_lossy(&hidden).into_owned()
    })
}

/// Returns the secret words of `sent`: as they are, and encoded for the path and the query of a URL.
fn secrets(sent: &HeaderMap) -> Vec<String> {
    let values = sent
        .values()
        .filter(|value| value.is_sensitive())
        .filter_map(|value| std::str::from_utf8(value.as_bytes()).ok());
    let forms = |word: &str| {
        let in_query = url::form_urlencoded::byte_serialize(word.as_bytes()).collect();
        [word.to_owned(), request_path::encode(word), in_query]
    };
    values.flat_map(secret_words).flat_map(forms).collect()
}

/// Returns the parts of a value that an app may repeat by themselves. A scheme such as `Bearer` is no secret, and
/// neither is the name of a cookie. For `Bearer abc`, this is `abc`. For `id=1234`, it is `id=1234` and `1234`.
fn secret_words(value: &str) -> impl Iterator<Item = &str> {
    let credentials = match value.split_once(' ') {
        Some((scheme, rest)) if scheme.chars().all(|char| char.is_ascii_alphabetic()) => rest,
        _ => value,
    };
    let words = credentials.split([' ', ';', ',']);
    let values = words
        .clone()
        .filter_map(|word| Some(word.split_once('=')?.1.trim_matches('"')));
    words.chain(values.filter(|value| value.len() > 3))
}
