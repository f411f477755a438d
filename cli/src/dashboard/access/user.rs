//! Decides who may see a page. The dashboard acts with the rights of its user, so no other site and no other user of
//! this computer may reach it.

use axum::http::{HeaderMap, Method, header};

/// Reason why a request is refused. Each gets the same answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Refused;

/// Key of one start of the dashboard.
pub struct UserAccess {
    key: String,
    port: u16,
}

impl UserAccess {
    /// Creates a random key.
    pub fn new(port: u16) -> Self {
        let key = format!("{:032x}", rand::random::<u128>());
        Self { key, port }
    }

    /// Returns the address with the key, for the user.
    pub fn address(&self) -> String {
        format!("http://127.0.0.1:{}/?key={}", self.port, self.key)
    }

    /// Returns the cookie for a browser that has sent `key`.
    pub fn accept(&self, key: &str) -> Option<String> {
        let cookie = self.cookie_name();
        is_same(key, &self.key).then(|| format!("{cookie}={key}; Path=/; HttpOnly; SameSite=Lax"))
    }

    /// Checks a request.
    pub fn check(&self, method: &Method, headers: &HeaderMap) -> Result<(), Refused> {
        self.check_host(headers)?;
        let name = self.cookie_name();
        let key = cookies(headers).find_map(|(cookie, key)| (cookie == name).then_some(key));
        if !key.is_some_and(|key| is_same(key, &self.key)) {
            return Err(Refused);
        }
        let host = text(headers, &header::HOST).unwrap_or_default();
        let is_same_origin = text(headers, &header::ORIGIN) == Some(&format!("http://{host}"));
        let is_read = *method == Method::GET || *method == Method::HEAD;
        if is_read || is_same_origin {
            Ok(())
        } else {
            Err(Refused)
        }
    }

    /// Checks the name under which the browser knows this server. Another site can direct its own name to 127.0.0.1.
    pub fn check_host(&self, headers: &HeaderMap) -> Result<(), Refused> {
        let port = self.port;
        let local_hosts = [format!("127.0.0.1:{port}"), format!("localhost:{port}")];
        let host = text(headers, &header::HOST);
        if local_hosts
            .iter()
            .any(|local_host| Some(local_host.as_str()) == host)
        {
            Ok(())
        } else {
            Err(Refused)
        }
    }

    /// Returns the name of the cookie. Browsers share cookies among all ports.
    fn cookie_name(&self) -> String {
        format!("cabloy-{}", self.port)
    }
}

/// Returns the cookies of a request. Other apps on the host add theirs, with any bytes.
pub fn cookies(headers: &HeaderMap) -> impl Iterator<Item = (&str, &str)> {
    headers
        .get_all(header::COOKIE)
        .into_iter()
        .flat_map(|header| header.as_bytes().split(|byte| *byte == b';'))
        .filter_map(|cookie| str::from_utf8(cookie).ok())
        .filter_map(|cookie| cookie.trim().split_once('='))
}

pub fn text<'a>(headers: &'a HeaderMap, name: &header::HeaderName) -> Option<&'a str> {
    headers.get(name)?.to_str().ok()
}

/// Compares two keys. The time does not depend on the first difference.
pub fn is_same(one: &str, other: &str) -> bool {
    let difference = one
        .bytes()
        .zip(other.bytes())
        .fold(0, |all, (a, b)| all | (a ^ b));
    one.len() == other.len() && difference == 0
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(pairs: &[(&'static str, &str)]) -> HeaderMap {
        pairs
            .iter()
            .map(|(name, value)| {
                (
                    header::HeaderName::from_static(name),
                    value.parse().unwrap(),
                )
            })
            .collect()
    }

    #[test]
    fn only_the_holder_of_the_key_gets_in_and_only_by_this_name() {
        let access = UserAccess::new(7099);
        assert_eq!(access.accept("guessed"), None);
        let cookie = access.accept(&access.key).unwrap();
        let cookie = cookie.split(';').next().unwrap();
        let get = |host: &str, cookie: &str| {
            access.check(
                &Method::GET,
                &headers(&[("host", host), ("cookie", cookie)]),
            )
        };
        assert_eq!(get("127.0.0.1:7099", cookie), Ok(()));
        assert_eq!(get("localhost:7099", &format!("a=b; {cookie}")), Ok(()));
        for (host, cookie) in [
            ("evil.example:7099", cookie),
            ("127.0.0.1:7098", cookie),
            ("127.0.0.1", cookie),
            ("127.0.0.1:7099", "cabloy-7099="),
            ("127.0.0.1:7099", "a=b"),
        ] {
            assert_eq!(get(host, cookie), Err(Refused), "{host} {cookie}");
        }
    }

    #[test]
    fn a_cookie_that_is_not_text_hides_no_other() {
        // The second value is in GBK.
        let bytes = ["a=小梅; ".as_bytes(), b"b=\xc0\xee; c=1"].concat();
        let value = header::HeaderValue::from_bytes(&bytes).unwrap();
        let headers = HeaderMap::from_iter([(header::COOKIE, value)]);
        let found: Vec<_> = cookies(&headers).collect();
        assert_eq!(found, [("a", "小梅"), ("c", "1")]);
    }

    #[test]
    fn a_change_must_come_from_the_same_origin() {
        let access = UserAccess::new(7099);
        let cookie = access.accept(&access.key).unwrap();
        let post = |origin: Option<&str>| {
            let mut all = headers(&[("host", "127.0.0.1:7099"), ("cookie", &cookie)]);
            if let Some(origin) = origin {
                all.insert("origin", origin.parse().unwrap());
            }
            access.check(&Method::POST, &all)
        };
        assert_eq!(post(Some("http://127.0.0.1:7099")), Ok(()));
        for origin in [
            None,
            Some("null"),
            Some("http://localhost:7099"),
            Some("https://evil.example"),
        ] {
            assert_eq!(post(origin), Err(Refused), "{origin:?}");
        }
    }
}
