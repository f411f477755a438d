//! Hides the logins and passwords in URLs. Errors of clients often quote the URL of their server, and such errors reach
//! conditions, Events, logs and chat. `foreign_text` applies this filter, and has its tests.

/// Replacement of a secret.
pub(super) const HIDDEN: &str = "***";

/// Ends of a URL's scheme. Some encoders of JSON escape each slash.
pub(super) const SEPARATORS: [&str; 2] = ["://", r":\/\/"];

/// Schemes whose paths often have an `@`, as in `file:///app/node_modules/@cabloy/cli`.
const WITH_PATHS: [&str; 3] = ["http", "https", "file"];

/// End of a string in JSON. A quote alone may be a part of a password.
pub(super) const JSON_STRING_END: &str = "\",";

/// Maximum distance in bytes at which an `@` still ends a password that has a space.
const MAX_PASSWORD: usize = 128;

/// Replaces the login of each URL. Apps do not always escape their passwords, so it may hide more than the login.
pub(super) fn hide_logins(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    let mut rest = text;
    while let Some((before, separator, after)) = split_at_scheme(rest) {
        shown.push_str(before);
        shown.push_str(separator);
        let mut words = before.rsplit(|char: char| !char.is_ascii_alphanumeric());
        let login = login_length(words.next().unwrap_or_default(), after);
        if login > 0 {
            shown.push_str(HIDDEN);
        }
        let address = url_at_start(&after[login..]);
        shown.push_str(address);
        rest = &after[login + address.len()..];
    }
    shown + rest
}

/// Returns the text before the first separator, the separator, and the text after it.
fn split_at_scheme(text: &str) -> Option<(&str, &str, &str)> {
    let found = SEPARATORS.into_iter().filter_map(|separator| {
        let (before, after) = text.split_once(separator)?;
        Some((before, separator, after))
    });
    found.min_by_key(|(before, ..)| before.len())
}

/// Returns the start of `text` up to a space, the end of a string in JSON, or the separator of the next URL.
fn url_at_start(text: &str) -> &str {
    let text = split_at_scheme(text).map_or(text, |(before, ..)| before);
    let word = text.split(char::is_whitespace).next().unwrap_or_default();
    word.split(JSON_STRING_END).next().unwrap_or_default()
}

/// Returns the number of bytes that the login has at the start of `text`, without its `@`.
fn login_length(scheme: &str, text: &str) -> usize {
    let url = url_at_start(text);
    let authority = url.split(['/', '\\', '?', '#']).next().unwrap_or_default();
    let has_paths = WITH_PATHS.contains(&&*scheme.to_ascii_lowercase());
    let has_password = has_password(authority);
    match url.rfind('@') {
        Some(end) if has_password || authority.contains('@') || !has_paths => end,
        // The password has a space, or the text was cut inside it.
        None if has_password => match text.find('@') {
            Some(end) if end <= MAX_PASSWORD => end,
            _ => url.len(),
        },
        _ => 0,
    }
}

/// Returns whether a colon is followed by something else than a port.
fn has_password(authority: &str) -> bool {
    let is_ipv6 = authority.starts_with('[');
    let mut ports = authority.split(',').filter_map(|host| host.split_once(':'));
    !is_ipv6 && ports.any(|(_, port)| port.contains(char::is_alphabetic))
}
