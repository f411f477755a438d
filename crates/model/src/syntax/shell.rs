//! Words of the commands that messages suggest. People paste them into a shell, and the app chooses some of the names.

/// Returns a word for a shell, which reads it as text whatever it contains.
#[must_use]
pub fn quoted(word: &str) -> String {
    let is_plain = |char: char| char.is_ascii_alphanumeric() || "-_./:@".contains(char);
    if !word.is_empty() && word.chars().all(is_plain) {
        return word.to_owned();
    }
    let mut escaped = String::new();
    for char in word.chars() {
        match char {
            // In fish, a backslash escapes a quote.
            '\'' | '\\' => escaped.extend(['\'', '\\', char, '\'']),
            // A terminal acts on pasted control characters before the shell sees quotes.
            _ if char.is_control() && char != '\n' => {}
            _ => escaped.push(char),
        }
    }
    format!("'{escaped}'")
}

/// Returns the line from which a shell reads these words.
#[must_use]
pub fn line(words: &[String]) -> String {
    let words: Vec<_> = words.iter().map(|word| argument(word)).collect();
    words.join(" ")
}

/// Quotes a word. In `--tenant=a b`, only the value gets quotes, so that people recognize the option.
fn argument(word: &str) -> String {
    match word.split_once('=') {
        Some((name, value)) if quoted(name) == name => format!("{name}={}", quoted(value)),
        _ => quoted(word),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_word_is_quoted_unless_each_shell_reads_it_as_text() {
        for (word, expected) in [
            ("app/shop.pay_2-a:b@c", "app/shop.pay_2-a:b@c"),
            ("", "''"),
            ("a $b;*", "'a $b;*'"),
            ("订单", "'订单'"),
            ("it's", r"'it'\''s'"),
            (r"a\b", r"'a'\\'b'"),
            ("a\u{3}\r\nb", "'a\nb'"),
        ] {
            assert_eq!(quoted(word), expected);
        }
    }
}
