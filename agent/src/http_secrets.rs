//! Reads the secrets of HTTP requests from their files, and redacts them from responses.
//!
//! A header for the app or the URL of a receiver can come from a Secret. A server may repeat it in its response, which
//! then becomes a message. Redis has its own rules: see `config/files/connection_string.rs`.

use std::io::ErrorKind;
use std::path::Path;

use secrecy::SecretString;

/// Number of bytes by which a secret is recognized. A message may have only the start of it.
const MIN_MATCH: usize = 8;

/// Number of bytes by which a secret is recognized at the end of a text.
const MIN_MATCH_AT_END: usize = 3;

/// Reads a file without the white space around its text. Returns `None` if it is missing or empty.
pub(crate) fn read(file: &Path) -> Result<Option<SecretString>, ErrorKind> {
    match std::fs::read_to_string(file) {
        Ok(text) => {
            // Editors on Windows start a file with a byte order mark.
            let text = text.trim_start_matches('\u{feff}').trim();
            Ok((!text.is_empty()).then(|| text.into()))
        }
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error.kind()),
    }
}

/// Replaces `secrets` in `text`, also if only their start is there. Servers often repeat a token that they refuse.
pub(crate) fn redact(text: &[u8], secrets: &[impl AsRef<str>]) -> Vec<u8> {
    let mut shown = Vec::with_capacity(text.len());
    let mut rest = text;
    while let Some(first) = rest.first() {
        let matches = secrets
            .iter()
            .filter_map(|secret| match_length(rest, secret.as_ref()));
        if let Some(length) = matches.max() {
            shown.extend_from_slice(b"[secret]");
            rest = &rest[length..];
        } else {
            shown.push(*first);
            rest = &rest[1..];
        }
    }
    shown
}

/// Returns how many bytes at the start of `text` equal the start of `secret`, if they are enough to recognize it.
fn match_length(text: &[u8], secret: &str) -> Option<usize> {
    let matching = secret
        .bytes()
        .zip(text)
        .take_while(|(expected, actual)| expected == *actual)
        .count();
    // The end of the text may have cut the secret, so fewer bytes are enough there. A cut message ends in an ellipsis.
    let rest = &text[matching..];
    let needed = if rest.is_empty() || rest == "…".as_bytes() {
        MIN_MATCH_AT_END
    } else {
        MIN_MATCH
    };
    (matching > 0 && matching >= needed.min(secret.len())).then_some(matching)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_hidden_also_if_it_is_cut() {
        for (text, shown) in [
            (
                "bad token s3cr3t-t0k3n, pin 4711",
                "bad token [secret], pin [secret]",
            ),
            ("s3cr3t-t0... is unknown", "[secret]... is unknown"),
            ("it ends with s3cr", "it ends with [secret]"),
            ("it is cut at s3cr…", "it is cut at [secret]…"),
            ("s3 has 47 keys", "s3 has 47 keys"),
        ] {
            assert_eq!(
                redact(text.as_bytes(), &["s3cr3t-t0k3n", "4711", ""]),
                shown.as_bytes()
            );
        }
    }

    #[test]
    fn a_file_is_read_as_people_save_it() {
        use secrecy::ExposeSecret as _;
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("token");
        assert!(read(&file).unwrap().is_none());
        for (text, value) in [("\u{feff}a b\r\n", Some("a b")), (" \n", None)] {
            std::fs::write(&file, text).unwrap();
            assert_eq!(
                read(&file)
                    .unwrap()
                    .as_ref()
                    .map(SecretString::expose_secret),
                value
            );
        }
    }
}
