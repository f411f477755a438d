//! Signs requests to the app, as defined by Standard Webhooks 1.0.0. So the app can distinguish its agent from other
//! clients of its port.

use std::io;
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_problem::Problem;
use hmac::{Hmac, KeyInit as _, Mac as _};
use jiff::Timestamp;
use secrecy::{ExposeSecret, SecretSlice, SecretString};
use sha2::Sha256;

/// Prefix of a symmetric key.
const PREFIX: &str = "whsec_";

/// Valid length of a key in bytes.
const LENGTH: RangeInclusive<usize> = 24..=64;

/// Signing keys, and the problems of their file.
#[derive(Clone, Debug, Default)]
pub struct SigningKeys {
    keys: Arc<[SecretSlice<u8>]>,
    /// Reasons why requests are not signed, or not with every key.
    pub problems: Vec<Problem>,
}

/// Reason why a key is invalid. It never contains the key.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
enum InvalidKey {
    #[error("it does not begin with {PREFIX}")]
    Prefix,
    #[error("what follows {PREFIX} is not base64")]
    Base64,
    #[error("it has {0} bytes, and not {min} to {max}", min = LENGTH.start(), max = LENGTH.end())]
    Length(usize),
}

impl SigningKeys {
    /// Reads the keys in `file`, separated by white space. Invalid keys do not affect the others. During a key
    /// rotation, the old and the new key both sign until the old one is removed.
    #[must_use]
    pub fn read(file: &Path) -> Self {
        let text = match std::fs::read_to_string(file) {
            Ok(text) => SecretString::from(text),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                return Self::unsigned(
                    ProblemKind::MissingSigningKey,
                    "the file is not there",
                    file,
                );
            }
            Err(error) => {
                return Self::unsigned(
                    ProblemKind::InvalidSigningKey,
                    &error.kind().to_string(),
                    file,
                );
            }
        };
        let words: Vec<_> = text.expose_secret().split_whitespace().map(parse).collect();
        let count = words.len();
        let mut keys = Vec::new();
        let mut errors = Vec::new();
        for (index, key) in words.into_iter().enumerate() {
            match key {
                Ok(key) => keys.push(key),
                Err(error) => {
                    errors.push(format!("key {} of {count} is left out: {error}", index + 1));
                }
            }
        }
        if count == 0 {
            return Self::unsigned(ProblemKind::MissingSigningKey, "the file is empty", file);
        }
        if keys.is_empty() {
            return Self::unsigned(ProblemKind::InvalidSigningKey, &errors.join("; "), file);
        }

        let mut problems = Vec::new();
        if !errors.is_empty() {
            problems.push(problem(
                ProblemKind::InvalidSigningKey,
                errors.join("; "),
                file,
            ));
        }
        Self {
            keys: keys.into(),
            problems,
        }
    }

    /// Reads keys that are separated by white space.
    ///
    /// # Errors
    /// Returns why one of them is invalid.
    pub fn parse(text: &SecretString) -> Result<Self, String> {
        let keys: Result<_, _> = text.expose_secret().split_whitespace().map(parse).collect();
        Ok(Self {
            keys: keys.map_err(|error: InvalidKey| error.to_string())?,
            problems: Vec::new(),
        })
    }

    fn unsigned(reason: ProblemKind, message: &str, file: &Path) -> Self {
        let message = format!("calls to the app are not signed: {message}");
        Self {
            keys: Arc::default(),
            problems: vec![problem(reason, message, file)],
        }
    }

    /// Returns the number of valid keys. Each adds a signature to a request.
    #[must_use]
    pub fn keys(&self) -> usize {
        self.keys.len()
    }

    /// Returns the headers that sign a request with every key. Returns no headers if there is no key.
    #[must_use]
    pub fn headers(&self, id: &str, now: Timestamp, body: &[u8]) -> Vec<(&'static str, String)> {
        if self.keys.is_empty() {
            return Vec::new();
        }
        let timestamp = now.as_second().to_string();
        let signatures: Vec<_> = self
            .keys
            .iter()
            .filter_map(|key| sign(key, id, &timestamp, body))
            .collect();
        vec![
            ("webhook-id", id.to_owned()),
            ("webhook-timestamp", timestamp),
            ("webhook-signature", signatures.join(" ")),
        ]
    }
}

/// Compares keys and problems, to detect whether the file has changed.
impl PartialEq for SigningKeys {
    fn eq(&self, other: &Self) -> bool {
        let ours = self.keys.iter();
        let theirs = other.keys.iter();
        self.problems == other.problems
            && ours
                .map(ExposeSecret::expose_secret)
                .eq(theirs.map(ExposeSecret::expose_secret))
    }
}

fn problem(reason: ProblemKind, message: String, file: &Path) -> Problem {
    Problem {
        reason,
        message: message.into(),
        path: Some(file.display().to_string()),
    }
}

fn parse(word: &str) -> Result<SecretSlice<u8>, InvalidKey> {
    let text = word.strip_prefix(PREFIX).ok_or(InvalidKey::Prefix)?;
    // The decoder's own error would contain a character of the key.
    let key = SecretSlice::from(
        BASE64_STANDARD
            .decode(text)
            .map_err(|_| InvalidKey::Base64)?,
    );
    let length = key.expose_secret().len();
    if LENGTH.contains(&length) {
        Ok(key)
    } else {
        Err(InvalidKey::Length(length))
    }
}

/// Returns the signature. HMAC accepts keys of any length, so this always succeeds.
fn sign(key: &SecretSlice<u8>, id: &str, timestamp: &str, body: &[u8]) -> Option<String> {
    let mut mac = Hmac::<Sha256>::new_from_slice(key.expose_secret()).ok()?;
    for part in [id.as_bytes(), b".", timestamp.as_bytes(), b".", body] {
        mac.update(part);
    }
    Some(format!(
        "v1,{}",
        BASE64_STANDARD.encode(mac.finalize().into_bytes())
    ))
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;

    /// Key, message and signature from the tests of the Standard Webhooks libraries.
    const KEY: &str = "whsec_C2FVsBQIhrscChlQIMV+b5sSYspob7oD";
    const ID: &str = "msg_27UH4WbU6Z5A5EzD8u03UvzRbpk";
    const BODY: &[u8] = br#"{"email":"test@example.com","username":"test_user"}"#;
    const SIGNATURE: &str = "v1,tZ1I4/hDygAJgO5TYxiSd6Sd0kDW6hPenDe+bTa3Kkw=";
    const OTHER_KEY: &str = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";

    fn now() -> Timestamp {
        Timestamp::from_second(1_649_367_553).unwrap()
    }

    fn read(text: &str) -> SigningKeys {
        let dir = TempDir::new().unwrap();
        std::fs::write(dir.path().join("key"), text).unwrap();
        SigningKeys::read(&dir.path().join("key"))
    }

    fn header(signing: &SigningKeys, name: &str) -> String {
        let headers = signing.headers(ID, now(), BODY);
        headers
            .into_iter()
            .find(|(header, _)| *header == name)
            .unwrap()
            .1
    }

    #[test]
    fn a_request_is_signed_as_standard_webhooks_has_it() {
        let signing = read(&format!("{KEY}\n"));
        assert_eq!((signing.keys(), &*signing.problems), (1, &[][..]));
        assert_eq!(header(&signing, "webhook-id"), ID);
        assert_eq!(header(&signing, "webhook-timestamp"), "1649367553");
        assert_eq!(header(&signing, "webhook-signature"), SIGNATURE);
    }

    #[test]
    fn every_key_signs() {
        let both = read(&format!("{OTHER_KEY}\n {KEY}\n"));
        let other = header(&read(OTHER_KEY), "webhook-signature");
        assert_eq!(
            header(&both, "webhook-signature"),
            format!("{other} {SIGNATURE}")
        );
        assert!(
            both != read(KEY) && both == read(&format!("{OTHER_KEY} {KEY}")),
            "other keys are a change, other space is not"
        );
    }

    #[test]
    fn an_invalid_key_is_reported_and_the_others_still_sign() {
        let signing = read(&format!("{KEY} plain-text whsec_%%% whsec_c2hvcnQ="));
        assert_eq!(header(&signing, "webhook-signature"), SIGNATURE);
        let problem = &signing.problems[0];
        assert_eq!(problem.reason, ProblemKind::InvalidSigningKey);
        assert_eq!(
            problem.message,
            "key 2 of 4 is left out: it does not begin with whsec_; key 3 of 4 is left out: \
             what follows whsec_ is not base64; key 4 of 4 is left out: it has 5 bytes, and \
             not 24 to 64"
        );
        let none = read("plain-text");
        assert_eq!(none.headers(ID, now(), BODY), []);
        assert!(
            none.problems[0]
                .message
                .starts_with("calls to the app are not signed: key 1 of 1")
        );
    }

    #[test]
    fn a_missing_key_is_reported_and_calls_are_unsigned() {
        let dir = TempDir::new().unwrap();
        for signing in [SigningKeys::read(&dir.path().join("none")), read(" \n")] {
            assert_eq!(signing.problems[0].reason, ProblemKind::MissingSigningKey);
            assert_eq!(signing.headers(ID, now(), BODY), []);
        }
        assert_eq!(
            SigningKeys::default().problems,
            [],
            "nobody asked for signatures"
        );
    }

    #[test]
    fn no_key_is_ever_shown() {
        let signing = read(KEY);
        let shown = format!("{signing:?}");
        assert!(
            !shown.contains("C2FVsBQI") && !shown.contains("[11, 97"),
            "{shown}"
        );
    }
}
