//! Sends a message to the URL of a receiver, and explains a failure without showing a secret.
//!
//! The URL contains a token, and errors appear in the status and the log. So they show only its host, and the answer of
//! a service is sanitized first.

use std::path::Path;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use cabloy_model::files::agent_config::notifications::Receiver;
use cabloy_model::syntax::digest;
use cabloy_model::syntax::foreign_text::ForeignText;
use http::{HeaderMap, HeaderName, HeaderValue, Request, Response, header};
use hyper_util::client::proxy::matcher::{Intercept, Matcher};
use secrecy::{ExposeSecret as _, SecretString};
use tokio_rustls::rustls::{self, CertificateError};
use url::{Position, Url};

use super::formats::{self, Cause, Message};
use crate::http::client::{SendError, send};
use crate::http_secrets;
use crate::redis::tls::{Certificates, Tls};

/// Timeout of a request, with its connection.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Maximum length of an answer in an error, in characters.
const MAX_SHOWN: usize = 160;

/// Reason why a message was not delivered.
#[derive(Debug, thiserror::Error)]
pub(super) enum PostError {
    #[error("{0}")]
    Files(String),
    #[error("{0}")]
    Send(String),
    #[error("{0}")]
    Refused(String, Cause),
}

/// Files of a receiver. They are read for each message, so a changed Secret needs no restart.
#[derive(Debug)]
pub(super) struct Destination {
    url: SecretString,
    pub key: Option<SecretString>,
    ca: Option<SecretString>,
    headers: Option<SecretString>,
    proxy: Option<SecretString>,
}

impl Destination {
    /// Reads the files of the receiver `name`. `secret` is the name of their Secret, in Kubernetes.
    pub(super) fn read(dir: &Path, secret: Option<&str>, name: &str) -> Result<Self, PostError> {
        let read = |part: &str| {
            let file = dir.join(format!("{name}.{part}"));
            http_secrets::read(&file)
                .map_err(|kind| PostError::Files(format!("{name}.{part} cannot be read: {kind}")))
        };
        let url = read("url")?.ok_or_else(|| {
            let is_mounted_secret = dir == Path::new(cabloy_model::names::NOTIFY_DIR);
            let place = match secret {
                Some(secret) if is_mounted_secret => format!("Secret {secret} has no key"),
                _ => format!("folder {} has no file", dir.display()),
            };
            PostError::Files(format!("{place} {name}.url: add the URL of the receiver"))
        })?;
        Ok(Self {
            url,
            key: read("secret")?,
            ca: read("ca")?,
            headers: read("headers")?,
            proxy: read("proxy")?,
        })
    }

    /// Returns a hash of the URL, which the ledger may store.
    pub(super) fn url_digest(&self) -> String {
        digest::hex(&[self.url.expose_secret().as_bytes()], 16)
    }

    /// Returns a hash of all files.
    pub(super) fn digest(&self) -> u128 {
        let parts = [
            Some(&self.url),
            self.key.as_ref(),
            self.ca.as_ref(),
            self.headers.as_ref(),
            self.proxy.as_ref(),
        ];
        digest::number(
            &parts.map(|part| part.map_or(&[][..], |secret| secret.expose_secret().as_bytes())),
        )
    }

    /// Sends a message, and checks the answer. It follows no redirect.
    pub(super) async fn post(
        &self,
        receiver: &Receiver,
        message: Message,
    ) -> Result<(), PostError> {
        let Receiver { name, kind, .. } = receiver;
        let invalid = || {
            PostError::Files(format!(
                "{name}.url is invalid: write one URL that begins with https:// or http://"
            ))
        };
        let text = self.url.expose_secret();
        let mut url = Url::parse(text)
            .ok()
            .filter(|url| {
                matches!(url.scheme(), "http" | "https") && !text.contains(char::is_whitespace)
            })
            .ok_or_else(invalid)?;
        if !message.query.is_empty() {
            url.query_pairs_mut().extend_pairs(&message.query);
        }

        let headers = self.headers(name, &url)?;
        let mut request = request(&url, message).map_err(|_| invalid())?;
        request.headers_mut().extend(headers.clone());
        let ca = if url.scheme() == "https" {
            self.ca.clone()
        } else {
            None
        };
        let tls = Tls::new(&Certificates {
            ca,
            ..Certificates::default()
        })
        .map_err(|error| PostError::Files(format!("{name}.ca is invalid: {error}")))?;

        let response = self.send(name, request, &tls).await?;
        formats::check(*kind, response.status(), response.body()).map_err(|refusal| {
            let fix = match refusal.cause {
                Cause::Signature => format!(": write the robot's secret in key {name}.secret"),
                Cause::Keyword => ": make [cabloy] a keyword of the robot".to_owned(),
                Cause::Content | Cause::Other => {
                    redirect_advice(name, &url, &response).unwrap_or_default()
                }
            };
            let answer = self.sanitize(&url, &headers, &refusal.answer);
            PostError::Refused(format!("{kind:?} answers {answer}{fix}"), refusal.cause)
        })
    }

    /// Returns the login of the URL, and the lines of the key `headers`.
    fn headers(&self, name: &str, url: &Url) -> Result<HeaderMap, PostError> {
        let has_login = !url.username().is_empty() || url.password().is_some();
        let login = format!("{}:{}", url.username(), url.password().unwrap_or_default());
        let login: Vec<_> = percent_encoding::percent_decode_str(&login).collect();
        let login = if has_login {
            format!("authorization: Basic {}", BASE64_STANDARD.encode(login))
        } else {
            String::new()
        };
        let written = self
            .headers
            .iter()
            .flat_map(|text| text.expose_secret().lines());

        // The login is line 0, so the lines of the file count from 1, and can replace it.
        let mut headers = HeaderMap::new();
        for (number, line) in std::iter::once(&*login)
            .chain(written)
            .enumerate()
            .filter(|(_, line)| !line.trim().is_empty())
        {
            let (header, value) = parse_header(line).ok_or_else(|| {
                PostError::Files(format!(
                    "line {number} of {name}.headers is invalid: write one header, such as \
                 Authorization: Bearer TOKEN"
                ))
            })?;
            headers.insert(header, value);
        }
        Ok(headers)
    }

    /// Sends a request through the proxy of the Secret, or else that of the environment.
    async fn send(
        &self,
        name: &str,
        request: Request<Vec<u8>>,
        tls: &Tls,
    ) -> Result<Response<Vec<u8>>, PostError> {
        let is_usable = |proxy: &Intercept| proxy.uri().scheme_str() == Some("http");
        let explain = |error| PostError::Send(explain(name, &error));
        if let Some(proxy) = &self.proxy {
            let proxy = Matcher::builder()
                .all(proxy.expose_secret())
                .build_strict()
                .ok()
                .and_then(|matcher| matcher.intercept(request.uri()))
                .filter(is_usable);
            let invalid = format!(
                "{name}.proxy is invalid: write http://HOST:PORT, with USER:PASSWORD@ if it \
                 needs a login"
            );
            let proxy = proxy.ok_or(PostError::Files(invalid))?;
            return send(request, tls, Some(&proxy), TIMEOUT)
                .await
                .map_err(explain);
        }

        // The proxy of the environment may not reach a receiver that the pod can reach. So a request that fails there
        // is repeated without the proxy.
        let is_tls = request.uri().scheme_str() == Some("https");
        let proxy = Matcher::from_env()
            .intercept(request.uri())
            .filter(|proxy| is_tls && is_usable(proxy));
        match send(request.clone(), tls, proxy.as_ref(), TIMEOUT).await {
            Err(error) if proxy.is_some() => {
                tracing::debug!("trying a direct connection, because the proxy has failed");
                let sent = send(request, tls, None, TIMEOUT).await;
                // If both fail, the error of the proxy is reported.
                sent.map_err(|_| explain(error))
            }
            sent => sent.map_err(explain),
        }
    }

    /// Returns the password of the proxy, and its login as the header has it. An error page may repeat the request.
    fn proxy_login(&self) -> Vec<String> {
        let proxy = self.proxy.as_ref().map(SecretString::expose_secret);
        let Some((login, _)) = proxy.and_then(|proxy| proxy.rsplit_once('@')) else {
            return Vec::new();
        };
        let login = login.split_once("://").map_or(login, |(_, login)| login);
        let login = percent_encoding::percent_decode_str(login).decode_utf8_lossy();
        let (user, password) = login.split_once(':').unwrap_or((&login, ""));
        let encoded = BASE64_STANDARD.encode(format!("{user}:{password}"));
        vec![encoded, password.to_owned()]
    }

    /// Returns an answer without the tokens of the address and the headers.
    fn sanitize(&self, url: &Url, headers: &HeaderMap, answer: &str) -> ForeignText<MAX_SHOWN> {
        // A token is a part of the URL with a digit or a capital letter, unlike words such as `robot` and `send`.
        let mut secrets: Vec<_> = url[Position::BeforePath..]
            .split(['/', '?', '&', '='])
            .filter(|part| {
                part.contains(|letter: char| letter.is_ascii_digit() || letter.is_uppercase())
            })
            .collect();
        secrets.retain(|secret| secret.len() > 3);
        secrets.extend(self.key.as_ref().map(SecretString::expose_secret));
        // The last word of a header is its credential, as in `Bearer TOKEN`.
        let values = headers
            .values()
            .filter_map(|value| value.to_str().ok()?.rsplit(' ').next());
        let password = url
            .password()
            .map(|text| percent_encoding::percent_decode_str(text).decode_utf8_lossy());
        secrets.extend(values.chain(password.as_deref()));
        // Servers repeat a path that they do not know, and any word of it may be the token.
        secrets.extend(
            [Some(url.path()), url.query()]
                .into_iter()
                .flatten()
                .filter(|part| part.len() > 3),
        );
        let proxy_login = self.proxy_login();
        secrets.extend(proxy_login.iter().map(String::as_str));

        let hidden = http_secrets::redact(answer.as_bytes(), &secrets);
        ForeignText::line(&String::from_utf8_lossy(&hidden))
    }
}

fn request(url: &Url, message: Message) -> Result<Request<Vec<u8>>, http::Error> {
    let mut request = Request::builder().uri(format!(
        "{}://{}",
        url.scheme(),
        &url[Position::BeforeHost..Position::AfterQuery]
    ));
    if message.body.is_some() {
        request = request
            .method("POST")
            .header(header::CONTENT_TYPE, "application/json");
    }
    for (name, value) in message.headers {
        request = request.header(name, value);
    }
    request.body(message.body.unwrap_or_default().into())
}

/// Parses `Name: value`. Refuses the headers that frame the request, because the HTTP client sets them.
fn parse_header(line: &str) -> Option<(HeaderName, HeaderValue)> {
    let (name, value) = line.split_once(':')?;
    let name: HeaderName = name.trim().parse().ok()?;
    // As text, only ASCII would be accepted.
    let mut value = HeaderValue::from_bytes(value.trim().as_bytes()).ok()?;
    if name == header::CONTENT_LENGTH || name == header::TRANSFER_ENCODING {
        return None;
    }
    value.set_sensitive(true);
    Some((name, value))
}

/// Names the server to which an answer redirects.
fn redirect_advice(name: &str, url: &Url, response: &Response<Vec<u8>>) -> Option<String> {
    if !response.status().is_redirection() {
        return None;
    }
    let location = response.headers().get(header::LOCATION)?;
    let origin = url
        .join(location.to_str().ok()?)
        .ok()?
        .origin()
        .ascii_serialization();
    Some(format!(
        ", to {origin}: write the new address in key {name}.url"
    ))
}

/// Describes an error, with advice if its cause is known.
fn explain(name: &str, error: &SendError) -> String {
    match error {
        SendError::Tls(
            _,
            rustls::Error::InvalidCertificate(
                CertificateError::UnknownIssuer | CertificateError::BadSignature,
            ),
        ) => {
            format!("{error}: for a private authority, write its certificate in key {name}.ca")
        }
        SendError::Tls(place, rustls::Error::InvalidCertificate(CertificateError::Other(_))) => {
            format!(
                "the certificate of {place} is not one of a server: issue one with CA:FALSE \
                 and a subjectAltName"
            )
        }
        SendError::Tls(place, rustls::Error::InvalidMessage(_)) => {
            format!("{place} speaks no TLS: correct {name}.url")
        }
        _ => error.to_string(),
    }
}

#[cfg(test)]
mod tests;
