//! Decides who may see the dashboard that a team shares. Without the key, a request gets no data.
//!
//! People enter the key into the form of `dashboard::sign_in`. Scripts send it as a password, or as
//! `?key=`. A cookie remembers it, so a link in a chat then opens its page at once.

use std::path::PathBuf;
use std::str::FromStr;

use anyhow::{Context as _, ensure};
use axum::http::{HeaderMap, Uri, header};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use secrecy::{ExposeSecret as _, SecretString};
use sha2::{Digest as _, Sha256};

use super::user::{cookies, is_same, text};

const COOKIE: &str = "cabloy-key";

/// Time for which a browser stays signed in, in seconds.
const COOKIE_AGE: u32 = 30 * 24 * 3600;

/// Address under which people open the dashboard.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PublicUrl {
    /// Start of all paths, such as `/cabloy`. It may be empty.
    pub prefix: String,
    is_https: bool,
}

impl FromStr for PublicUrl {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        const FORM: &str = "write an address such as https://ops.example.com/cabloy";
        let uri: Uri = text.parse().map_err(|_| FORM)?;
        let prefix = uri.path().trim_end_matches('/');
        let is_plain = |char: char| char.is_ascii_alphanumeric() || "/-._".contains(char);
        if uri.query().is_some() || !prefix.chars().all(is_plain) || prefix.starts_with("//") {
            return Err(FORM);
        }
        let is_https = match uri.scheme_str() {
            Some("https") => true,
            Some("http") => false,
            _ => return Err(FORM),
        };
        Ok(Self {
            prefix: prefix.to_owned(),
            is_https,
        })
    }
}

/// Key of a team.
pub struct TeamAccess {
    /// It is read for each request, so that a changed Secret counts at once.
    key_file: PathBuf,
    pub url: PublicUrl,
}

/// How a request has shown the key.
#[derive(Debug, PartialEq, Eq)]
pub enum Admission {
    Refused,
    ByCookie,
    /// The browser should store this cookie.
    ByKey(String),
}

impl TeamAccess {
    /// # Errors
    /// The file has no key.
    pub fn new(key_file: PathBuf, url: PublicUrl) -> anyhow::Result<Self> {
        let access = Self { key_file, url };
        access.key()?;
        Ok(access)
    }

    fn key(&self) -> anyhow::Result<SecretString> {
        let name = self.key_file.display();
        let text = std::fs::read_to_string(&self.key_file);
        let text =
            SecretString::from(text.with_context(|| format!("the key in {name} cannot be read"))?);
        let key = text.expose_secret().trim();
        ensure!(
            !key.is_empty(),
            "{name} is empty: write a key, such as the output of openssl rand -hex 16"
        );
        Ok(key.into())
    }

    /// Checks a request. `in_query` is its field `key`.
    pub fn admit(&self, headers: &HeaderMap, in_query: Option<&str>) -> Admission {
        let expected = match self.key() {
            Ok(key) => digest(key.expose_secret()),
            Err(error) => {
                eprintln!("warning: nobody can sign in: {error:#}");
                return Admission::Refused;
            }
        };
        let is_key = |given: &str| is_same(&digest(given.trim()), &expected);
        // A query turns the `+` of a key in Base64 into a space.
        let has_key_in_query =
            in_query.is_some_and(|key| is_key(key) || is_key(&key.replace(' ', "+")));
        let has_cookie =
            cookies(headers).any(|(name, value)| name == COOKIE && is_same(value, &expected));
        if has_cookie {
            Admission::ByCookie
        } else if has_key_in_query
            || password(headers).is_some_and(|key| is_key(key.expose_secret()))
        {
            let PublicUrl { prefix, is_https } = &self.url;
            let path = if prefix.is_empty() { "/" } else { prefix };
            let secure = if *is_https { "; Secure" } else { "" };
            Admission::ByKey(format!(
                "{COOKIE}={expected}; Path={path}; Max-Age={COOKIE_AGE}; HttpOnly; \
                 SameSite=Lax{secure}"
            ))
        } else {
            Admission::Refused
        }
    }
}

/// A key may have characters that a cookie must not have.
fn digest(key: &str) -> String {
    BASE64_STANDARD.encode(Sha256::digest(key))
}

/// Returns the password of HTTP's basic authentication. Any user name counts.
fn password(headers: &HeaderMap) -> Option<SecretString> {
    let encoded = text(headers, &header::AUTHORIZATION)?.strip_prefix("Basic ")?;
    let login = String::from_utf8(BASE64_STANDARD.decode(encoded).ok()?).ok()?;
    Some(login.split_once(':')?.1.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(name: header::HeaderName, value: &str) -> HeaderMap {
        HeaderMap::from_iter([(name, value.parse().unwrap())])
    }

    #[test]
    fn only_the_present_key_admits_and_an_empty_one_never() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let set_key = |key: &str| std::fs::write(file.path(), key).unwrap();
        let new = || {
            TeamAccess::new(
                file.path().to_owned(),
                "https://ops/cabloy/".parse().unwrap(),
            )
        };
        set_key(" \n");
        assert!(new().is_err());
        set_key("a+b;c=\n");
        let access = new().unwrap();
        let nothing = HeaderMap::new();
        for wrong in [None, Some(""), Some("a+b")] {
            assert_eq!(access.admit(&nothing, wrong), Admission::Refused);
        }

        let Admission::ByKey(cookie) = access.admit(&nothing, Some("a b;c=")) else {
            panic!()
        };
        assert!(
            cookie.contains("; Path=/cabloy;") && cookie.ends_with("; Secure"),
            "{cookie}"
        );
        let login = with(
            header::AUTHORIZATION,
            &format!("Basic {}", BASE64_STANDARD.encode("mei:a+b;c=")),
        );
        assert_eq!(access.admit(&login, None), Admission::ByKey(cookie.clone()));
        let signed_in = with(header::COOKIE, cookie.split(';').next().unwrap());
        assert_eq!(access.admit(&signed_in, None), Admission::ByCookie);

        for changed in ["another", ""] {
            set_key(changed);
            assert_eq!(access.admit(&signed_in, Some("")), Admission::Refused);
            assert_eq!(access.admit(&login, None), Admission::Refused);
        }
    }

    #[test]
    fn an_address_needs_a_scheme_and_a_plain_path() {
        assert_eq!("http://ops".parse::<PublicUrl>().unwrap().prefix, "");
        for wrong in [
            "ops.example.com",
            "/cabloy",
            "https://ops/a?key=1",
            "https://ops//evil",
            "ftp://ops",
        ] {
            assert!(wrong.parse::<PublicUrl>().is_err(), "{wrong}");
        }
    }
}
