//! Names the cause of a failed job without quoting its error.
//!
//! Errors of one cause differ in their values, as `order 7: no stock` and `order 8: no stock` do. Their *template* is
//! `order *: no stock`. An id has a digest of the template, and says which values count too. So an agent can tell from
//! one error whether a job has that cause, and an error that only contains another one is never taken for it.

use std::fmt;

use super::digest;
use super::foreign_text::ForeignText;

/// Number of characters that an outline keeps of each end.
const OUTLINE: usize = 30;

/// Ends of the words that announce a status code.
const BEFORE_STATUS: [&str; 5] = ["status", "code", "http", "状态码", "错误码"];

/// One bit for each value of an error that is a part of its cause. Bit 0 stands for the first value.
pub(crate) type KeptValues = u16;

/// Identity of a cause. Agents of different releases must compute the same one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct CauseId {
    /// It has 48 bits.
    digest: u64,
    kept: KeptValues,
}

impl CauseId {
    /// Number of characters in its text.
    pub(crate) const LENGTH: usize = 16;

    fn new(parts: &[&[u8]], kept: KeptValues) -> Self {
        let digest = u64::try_from(digest::number(parts) >> 80).unwrap_or_default();
        Self { digest, kept }
    }

    pub(crate) fn parse(text: &str) -> Option<Self> {
        if text.len() != Self::LENGTH || !text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return None;
        }
        let (digest, kept) = text.split_at(Self::LENGTH - 4);
        Some(Self {
            digest: u64::from_str_radix(digest, 16).ok()?,
            kept: KeptValues::from_str_radix(kept, 16).ok()?,
        })
    }

    /// Returns whether an error has this cause.
    pub(crate) fn covers(self, error: &ForeignText) -> bool {
        let words = Words::of(error);
        words.cause(self.kept).0 == self || words.outline().0 == self
    }
}

impl fmt::Display for CauseId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{:012x}{:04x}", self.digest, self.kept)
    }
}

/// Error, divided into its values and the text between them.
pub(crate) struct Words(Vec<Word>);

enum Word {
    Text(String),
    /// Word with a digit or an `@`, unless it is a status code.
    Value(String),
}

impl Words {
    pub(crate) fn of(error: &str) -> Self {
        // A code such as `ORDER_7_REJECTED` has several words.
        let is_sentence = error.contains([' ', '@']);
        // Chinese has no spaces, so only ASCII forms a word. JSON has none either, but it has quotes.
        let is_in_word =
            |char: &char| char.is_ascii_graphic() && *char != '"' && (*char != '_' || is_sentence);
        let chars: Vec<_> = error.chars().collect();
        let mut before = String::new();
        let mut words = Vec::new();
        for chunk in chars.chunk_by(|one, other| is_in_word(one) == is_in_word(other)) {
            let word = String::from_iter(chunk);
            let has_value = word.contains(|char: char| char.is_ascii_digit() || char == '@');
            let is_value = has_value && !is_status(&before, &word);
            before += &word;
            words.push(if is_value {
                Word::Value(word)
            } else {
                Word::Text(word)
            });
        }
        Self(words)
    }

    pub(crate) fn values(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter_map(|word| match word {
            Word::Value(value) => Some(value.as_str()),
            Word::Text(_) => None,
        })
    }

    /// Returns the error with `*` for each value.
    pub(crate) fn template(&self) -> String {
        self.with_values(0)
    }

    /// Returns the id and the text of the cause that has this template and these of its values.
    pub(crate) fn cause(&self, kept: KeptValues) -> (CauseId, String) {
        let text = self.with_values(kept);
        let id = CauseId::new(&[self.template().as_bytes(), text.as_bytes()], kept);
        (id, text)
    }

    /// Returns the id and the text of the cause that has only the ends of this template, and its status codes.
    pub(crate) fn outline(&self) -> (CauseId, String) {
        let mut text = self.template();
        let chars: Vec<_> = text.chars().collect();
        if chars.len() > 2 * OUTLINE {
            let [start, end] =
                [&chars[..OUTLINE], &chars[chars.len() - OUTLINE..]].map(String::from_iter);
            // A template has no other digits.
            let statuses = text
                .split(|char: char| !char.is_ascii_digit())
                .filter(|status| !start.contains(status) && !end.contains(status));
            let mut parts = vec![start.trim_end()];
            parts.extend(statuses);
            parts.push(end.trim_start());
            text = parts.join(" * ");
        }
        (CauseId::new(&[text.as_bytes()], 0), text)
    }

    fn with_values(&self, mut kept: KeptValues) -> String {
        let mut text = String::new();
        for word in &self.0 {
            match word {
                Word::Text(word) => text += word,
                Word::Value(value) => {
                    text += if kept & 1 == 1 { value } else { "*" };
                    kept >>= 1;
                }
            }
        }
        text
    }
}

/// Returns whether a word is a status, as the last one of `status code 503` or of `statusCode=503`.
fn is_status(before: &str, word: &str) -> bool {
    let Some(start) = word.find(|char: char| char.is_ascii_digit()) else {
        return false;
    };
    let (label, number) = word.split_at(start);
    let is_mark = |char: char| !char.is_alphanumeric();
    let number = number.trim_end_matches(is_mark);
    if number.len() != 3 || !number.bytes().all(|byte| byte.is_ascii_digit()) {
        return false;
    }
    let label = format!("{before}{label}").to_lowercase();
    let label = label.trim_end_matches(is_mark);
    BEFORE_STATUS.iter().any(|end| label.ends_with(end))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_template_keeps_a_status_code_and_no_other_value() {
        for (error, template) in [
            ("order 404: status code 503", "order * status code 503"),
            ("HTTP 404, for a@b", "HTTP 404, for *"),
            ("7 (statusCode=502)", "* (statusCode=502)"),
            (r#"{"status":429,"id":429}"#, r#"{"status":429,"id"*"#),
            ("订单404失败，状态码：500", "订单*失败，状态码：500"),
            ("no zip code 210000", "no zip code *"),
        ] {
            assert_eq!(Words::of(error).template(), template);
        }
    }

    #[test]
    fn an_id_survives_its_text() {
        let (id, text) = Words::of("order 7 got 1062").cause(0b10);
        assert_eq!(text, "order * got 1062");
        assert_eq!(CauseId::parse(&id.to_string()), Some(id));
        assert_eq!(CauseId::parse(&id.to_string()[1..]), None);
    }
}
