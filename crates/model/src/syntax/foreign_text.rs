//! Text that the app or a server has written, such as the error of a job.
//!
//! Such text reaches conditions, Events, logs and chat. It can have any length, and errors of clients often quote a URL
//! with its password. So each field that receives it has the type [`ForeignText`], which exists only in filtered form.

use std::borrow::Cow;
use std::fmt;
use std::ops::Deref;

use serde::{Deserialize, Deserializer, Serialize};

use super::one_line::one_line;
use super::password_redaction::hide_logins;
use super::query_redaction::hide_values;

/// Maximum number of bytes that the filter reads at each end of a text.
const MAX_INPUT: usize = 8 << 10;

/// Stands for the middle of a long text. Its spaces keep the filter from reading both ends as one URL.
const GAP: &str = " … ";

/// Text without the login and the parameter values of any URL, and with at most `MAX` characters. A longer one keeps
/// its start and its end, because knex and others write the cause of an error last.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(transparent)]
pub struct ForeignText<const MAX: usize = 200>(String);

impl<const MAX: usize> ForeignText<MAX> {
    /// Filters a text, and keeps its lines.
    #[must_use]
    pub fn new(text: &str) -> Self {
        Self::with_limit(text, MAX)
    }

    /// Filters a text, and keeps at most `limit` of its characters.
    #[must_use]
    pub fn with_limit(text: &str, limit: usize) -> Self {
        let text = hide_values(&hide_logins(&ends(text.as_bytes(), MAX_INPUT)));
        Self(without_middle(text, limit.min(MAX)))
    }

    /// Filters a text, and turns it into [one line](one_line).
    #[must_use]
    pub fn line(text: &str) -> Self {
        Self::new(&one_line(&ends(text.as_bytes(), MAX_INPUT)))
    }
}

/// Returns at most `length` bytes of each end of a text that is not filtered yet. `ends.lua` does the same in Redis.
#[must_use]
pub fn ends(text: &[u8], length: usize) -> Cow<'_, str> {
    if text.len() <= 2 * length {
        return String::from_utf8_lossy(text);
    }
    let start = String::from_utf8_lossy(&text[..length]);
    let end = String::from_utf8_lossy(&text[text.len() - length..]);
    // The first word may be the rest of a URL, in which the filter would not recognize a secret.
    let end = end
        .trim_start_matches(char::REPLACEMENT_CHARACTER)
        .trim_start_matches(|char: char| char.is_ascii_graphic());
    format!("{start}{GAP}{end}").into()
}

fn without_middle(text: String, limit: usize) -> String {
    // Releases up to 0.5.0 stored `limit` characters and an ellipsis.
    let length = text.strip_suffix('…').unwrap_or(&text).chars().count();
    if length <= limit {
        return text;
    }
    let kept = limit.saturating_sub(GAP.chars().count());
    let start: String = text.chars().take(kept / 2).collect();
    let end: String = text.chars().skip(length - kept.div_ceil(2)).collect();
    // Each receiver filters the text again, and would complete a part of `=***`.
    let start = start.trim_end_matches(['=', '*']).trim_end();
    format!("{start}{GAP}{}", end.trim_start())
}

impl<const MAX: usize> From<&str> for ForeignText<MAX> {
    fn from(text: &str) -> Self {
        Self::new(text)
    }
}

impl<const MAX: usize> From<String> for ForeignText<MAX> {
    fn from(text: String) -> Self {
        Self::new(&text)
    }
}

impl<const MAX: usize> From<ForeignText<MAX>> for String {
    fn from(text: ForeignText<MAX>) -> Self {
        text.0
    }
}

impl<const MAX: usize> Deref for ForeignText<MAX> {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl<const MAX: usize> PartialEq<&str> for ForeignText<MAX> {
    fn eq(&self, other: &&str) -> bool {
        self.0 == *other
    }
}

impl<const MAX: usize> PartialEq<String> for ForeignText<MAX> {
    fn eq(&self, other: &String) -> bool {
        self.0 == *other
    }
}

impl<const MAX: usize> fmt::Display for ForeignText<MAX> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

/// The sender may be the app itself.
impl<'de, const MAX: usize> Deserialize<'de> for ForeignText<MAX> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer).map(Self::from)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filtered(text: &str) -> ForeignText {
        ForeignText::new(text)
    }

    #[test]
    fn the_login_of_any_url_is_hidden() {
        for (text, shown) in [
            ("at redis://:s3cret@redis:6379", "at redis://***@redis:6379"),
            ("mysql://root:s3cret@db/shop", "mysql://***@db/shop"),
            ("https://s3cret@git/repo.git", "https://***@git/repo.git"),
            ("postgres://a:s3@c/r#e?t@db/x", "postgres://***@db/x"),
            ("redis://a:123/456@db", "redis://***@db"),
            ("HTTPS://a:s3/cret@api/x", "HTTPS://***@api/x"),
            ("redis://:s3c ret@db is down", "redis://***@db is down"),
            ("redis://:密码@[::1]:6379", "redis://***@[::1]:6379"),
            ("cut at mongodb+srv://a:s3c", "cut at mongodb+srv://***"),
            (r"redis:\/\/a:s3cret@db\/0", r"redis:\/\/***@db\/0"),
            (
                "amqp://a:b@one,amqp://c:d@two",
                "amqp://***@one,amqp://***@two",
            ),
            (
                r#"{"url":"redis://a:s3cret@db","to":"ann@shop"}"#,
                r#"{"url":"redis://***@db","to":"ann@shop"}"#,
            ),
            (
                "jdbc:mysql://db/x?user=a&Password=s3cret&ssl=1 fails",
                "jdbc:mysql://db/x?user=***&Password=***&ssl=*** fails",
            ),
        ] {
            assert_eq!(filtered(text), shown);
            assert_eq!(filtered(shown), shown);
        }
    }

    #[test]
    fn each_value_of_a_parameter_of_a_url_is_hidden() {
        for (text, shown) in [
            (
                "GET https://api/token?appid=wx1&secret=s3cret -1",
                "GET https://api/token?appid=***&secret=*** -1",
            ),
            (
                "http://api:8080/users?mail=ann@shop",
                "http://api:8080/users?mail=***",
            ),
            (
                "https://s3/a?Signature=s3;c?r==&b",
                "https://s3/a?Signature=***&b",
            ),
            (
                "https://a?to=https://b/s3cret&c=密码\u{3000}错",
                "https://a?to=***&c=***\u{3000}错",
            ),
            (
                "https://a/#access_token=s3cret",
                "https://a/#access_token=***",
            ),
            (
                "https://a?q=red shoes&key=s3cret",
                "https://a?q=*** shoes&key=***",
            ),
            (
                r#"/a?ids=["1","2"]&key=s3cret"#,
                r#"/a?ids=***","2"]&key=***"#,
            ),
            ("api.example?key=s3cret", "api.example?key=***"),
            ("302: to /login?ticket=s3cret", "302: to /login?ticket=***"),
            (
                "url=sqlserver://db;user=a;pwd=s3\"c#ret",
                "url=sqlserver://db;user=***;pwd=***",
            ),
            ("redis://db,password=s3cret", "redis://db,password=***"),
            (
                r#"{"url":"https:\/\/a?b=1\u0026c=s3cret","sql":"id=7"}"#,
                r#"{"url":"https:\/\/a?b=***","sql":"id=7"}"#,
            ),
        ] {
            assert_eq!(filtered(text), shown);
            assert_eq!(filtered(shown), shown);
        }
    }

    #[test]
    fn text_without_a_login_stays() {
        for text in [
            "no stock at redis://redis:6379, ask ann@shop",
            "at file:///app/node_modules/@cabloy/cli/index.js:7:1",
            "GET http://api:8080/users/ann@shop gives code=7",
            "where id=? and price=total/2",
            "http://api: timeout",
            "redis://[fd00::a]:6379",
            "mongodb://one:27017,two:27017/shop",
            "first line\nsecond line ://",
        ] {
            assert_eq!(filtered(text), text);
        }
    }

    #[test]
    fn a_long_text_is_cut_once_and_after_its_login_is_hidden() {
        let cut = filtered(&"错".repeat(1 << 20));
        assert_eq!(cut, format!("{} … {}", "错".repeat(98), "错".repeat(99)));
        assert_eq!(filtered(&cut), cut);
        let long_login = format!("https://{}@git", "t".repeat(500));
        assert_eq!(filtered(&long_login), "https://***@git");
    }

    #[test]
    fn a_long_error_keeps_its_cause_at_the_end() {
        for values in [30, 30_000] {
            let error = format!(
                "insert into `invoice` values ({}) - Column 'amount' cannot be null",
                "'Nanjing Road', ".repeat(values)
            );
            let line = ForeignText::<200>::line(&error);
            assert!(line.starts_with("insert into `invoice` values"), "{line}");
            assert!(line.ends_with("- Column 'amount' cannot be null"), "{line}");
            assert!(line.chars().count() <= 200, "{line}");
        }
    }

    #[test]
    fn the_end_of_a_text_never_shows_the_rest_of_a_long_secret() {
        let error = format!(
            "GET https://api?token={} is refused",
            "s3cret".repeat(9_000)
        );
        assert_eq!(filtered(&error), "GET https://api?token=*** …  is refused");
    }

    #[test]
    fn a_text_that_an_earlier_release_has_cut_stays_whole() {
        let stored = "x".repeat(200) + "…";
        assert_eq!(filtered(&stored), stored);
    }

    #[test]
    fn a_text_that_was_cut_in_a_query_passes_the_filter_unchanged() {
        let text = "to /login?user=ann&ticket=s3cret… fails";
        assert_eq!(filtered(text), "to /login?user=***&ticket=*** fails");
        for limit in 0..text.len() {
            let cut = ForeignText::with_limit(text, limit);
            assert_eq!(filtered(&cut), cut);
        }
    }

    #[test]
    fn a_line_and_a_received_text_are_filtered_too() {
        let page = "<html><h1>Error</h1>\n<p>redis://:s3cret@db</p>";
        assert_eq!(ForeignText::<200>::line(page), "Error redis://***@db");
        let received: ForeignText = serde_json::from_str(r#""redis://:s3cret@db""#).unwrap();
        assert_eq!(serde_json::json!(received), "redis://***@db");
    }

    #[test]
    fn a_distant_at_sign_does_not_end_a_password() {
        // The `@` follows 128 or 129 bytes after the scheme.
        let words = |length| format!(" {}@db", "x".repeat(length));
        let shown = |length| String::from(filtered(&format!("redis://:s3c{}", words(length))));
        assert_eq!(shown(123), "redis://***@db");
        assert_eq!(shown(124), format!("redis://***{}", words(124)));
    }
}
