//! Sends a message to the address of a receiver. The address is a secret, so errors show only its host.

use std::path::Path;
use std::time::Duration;

use cabloy_crds::agent_config::Receiver;
use cabloy_crds::digest;
use cabloy_crds::one_line::one_line;
use http::{Request, header};
use http_body_util::Full;
use hyper::body::Bytes;
use secrecy::{ExposeSecret as _, SecretString};
use url::{Position, Url};

use super::formats::{self, Cause, Message};
use crate::http_client::{SendError, send};
use crate::redis::tls::{Certificates, Tls};
use crate::secret_text;

/// Timeout of a request, with its connection.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Maximum length of an answer in an error, in characters.
const MAX_SHOWN: usize = 160;

/// Reason why a message was not delivered.
#[derive(Debug, thiserror::Error)]
pub(super) enum PostError {
    #[error("{0}")]
    Files(String),
    #[error("{0}{1}")]
    Send(SendError, String),
    #[error("{0}")]
    Refused(String, Cause),
}

/// Files of a receiver. They are read for each message, so a changed Secret needs no restart.
#[derive(Debug)]
pub(super) struct Address {
    url: SecretString,
    pub key: Option<SecretString>,
    ca: Option<SecretString>,
}

impl Address {
    /// Reads the files of the receiver `name`. `secret` is the name of their Secret, in Kubernetes.
    pub(super) fn read(dir: &Path, secret: Option<&str>, name: &str) -> Result<Self, PostError> {
        let read = |part: &str| {
            let file = dir.join(format!("{name}.{part}"));
            secret_text::read(&file)
                .map_err(|kind| PostError::Files(format!("{name}.{part} cannot be read: {kind}")))
        };
        let url = read("url")?.ok_or_else(|| {
            let place = match secret.filter(|_| dir == Path::new(cabloy_crds::names::NOTIFY_DIR)) {
                Some(secret) => format!("Secret {secret} has no key"),
                None => format!("folder {} has no file", dir.display()),
            };
            PostError::Files(format!("{place} {name}.url: add the URL of the receiver"))
        })?;
        Ok(Self {
            url,
            key: read("secret")?,
            ca: read("ca")?,
        })
    }

    /// Returns a hash of the URL, which the ledger may store.
    pub(super) fn url_digest(&self) -> String {
        digest::hex(&[self.url.expose_secret().as_bytes()], 16)
    }

    /// Returns a hash of all files.
    pub(super) fn digest(&self) -> u128 {
        let parts = [Some(&self.url), self.key.as_ref(), self.ca.as_ref()];
        digest::number(&parts.map(|it| it.map_or(&[][..], |it| it.expose_secret().as_bytes())))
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
                "{name}.url is invalid: write one URL that begins with https:// or http://, without a user"
            ))
        };
        let text = self.url.expose_secret();
        let url = Url::parse(text).ok().filter(|url| {
            let has_user = !url.username().is_empty() || url.password().is_some();
            matches!(url.scheme(), "http" | "https")
                && !has_user
                && !text.contains(char::is_whitespace)
        });
        let mut url = url.ok_or_else(invalid)?;
        if !message.query.is_empty() {
            url.query_pairs_mut().extend_pairs(&message.query);
        }
        let request = request(&url, message).map_err(|_| invalid())?;
        let tls = Tls::new(&Certificates {
            ca: self.ca.clone().filter(|_| url.scheme() == "https"),
            ..Certificates::default()
        });
        let tls =
            tls.map_err(|error| PostError::Files(format!("{name}.ca is invalid: {error}")))?;
        let (status, body) = send(request, &tls, TIMEOUT).await.map_err(|error| {
            let fix = match error {
                SendError::Tls(..) => {
                    format!(": for a private authority, write its certificate in key {name}.ca")
                }
                SendError::Connect(..) | SendError::Timeout(..) => {
                    ": allow it in the network policy of the pods".to_owned()
                }
                SendError::Broken(..) => String::new(),
            };
            PostError::Send(error, fix)
        })?;
        formats::check(*kind, status, &body).map_err(|refusal| {
            let fix = match refusal.cause {
                Cause::Signature => format!(": write the robot's secret in key {name}.secret"),
                Cause::Keyword => ": make [cabloy] a keyword of the robot".to_owned(),
                Cause::Content | Cause::Other => String::new(),
            };
            let answer = self.shown(&url, &refusal.answer);
            PostError::Refused(format!("{kind:?} answers {answer}{fix}"), refusal.cause)
        })
    }

    /// Returns an answer without the tokens of the address.
    fn shown(&self, url: &Url, answer: &str) -> String {
        let parts = url[Position::BeforePath..].split(['/', '?', '&', '=']);
        let mut secrets: Vec<_> = parts
            .filter(|it| it.contains(|it: char| it.is_ascii_digit() || it.is_uppercase()))
            .collect();
        secrets.retain(|it| it.len() > 3);
        secrets.extend(self.key.as_ref().map(SecretString::expose_secret));
        let hidden = secret_text::hide(answer.as_bytes(), &secrets);
        one_line(&String::from_utf8_lossy(&hidden))
            .chars()
            .take(MAX_SHOWN)
            .collect()
    }
}

fn request(url: &Url, message: Message) -> Result<Request<Full<Bytes>>, http::Error> {
    let mut request = Request::builder().uri(&url[..Position::AfterQuery]);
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
