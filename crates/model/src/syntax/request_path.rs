//! Paths of requests to the app, as people write them.

use std::fmt::Write as _;

/// Characters that stay as they are, beside letters and digits. Browsers send brackets unencoded too.
const KEPT: &[u8] = b"-._~!$&'()*+,;=:@/?[]";

/// Percent-encodes a path with its query. Parts that are already encoded stay, so a second call changes nothing.
#[must_use]
pub fn encode(path: &str) -> String {
    let bytes = path.as_bytes();
    let mut encoded = String::with_capacity(bytes.len());
    for (index, byte) in bytes.iter().enumerate() {
        let is_escape = || {
            let digits = bytes.get(index + 1..index + 3);
            *byte == b'%' && digits.is_some_and(|digits| digits.iter().all(u8::is_ascii_hexdigit))
        };
        if byte.is_ascii_alphanumeric() || KEPT.contains(byte) || is_escape() {
            encoded.push(char::from(*byte));
        } else {
            // Writing to a string does not fail.
            _ = write!(encoded, "%{byte:02X}");
        }
    }
    encoded
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_encoded_once() {
        for (written, sent) in [
            ("/a/b?x=1&y[]=2,3", "/a/b?x=1&y[]=2,3"),
            (r#"/e?f={"paid":true}"#, "/e?f=%7B%22paid%22:true%7D"),
            ("/a?q=<b>`", "/a?q=%3Cb%3E%60"),
            ("/café?city=上海", "/caf%C3%A9?city=%E4%B8%8A%E6%B5%B7"),
            ("/a%0d%0A?rate=100%", "/a%0d%0A?rate=100%25"),
        ] {
            assert_eq!(encode(written), sent);
            assert_eq!(encode(sent), sent);
        }
    }
}
