//! Hides the values of the parameters of URLs. Services take their secrets under any name, such as `access_token` or
//! `Signature`, so no value stays. `foreign_text` applies this filter, and has its tests.

use super::password_redaction::{HIDDEN, JSON_STRING_END, SEPARATORS};

/// Replaces the value of each parameter of each URL, and keeps its name.
pub(super) fn hide_values(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    let words = text
        .split_inclusive(char::is_whitespace)
        .flat_map(|word| word.split_inclusive(JSON_STRING_END));
    for word in words {
        let content = word
            .strip_suffix(JSON_STRING_END)
            .unwrap_or(word.trim_end());
        let start = parameters_start(content).unwrap_or(content.len());
        shown.push_str(&content[..start]);
        push_without_values(&mut shown, &content[start..]);
        shown.push_str(&word[content.len()..]);
    }
    shown
}

/// Returns the position from which a word may have parameters, if it has a URL.
///
/// A connection string needs no `?`, as in `sqlserver://db;password=x`. A redirect needs no scheme, as in
/// `/login?ticket=x`. Clients quote a URL before they encode its spaces, so a word may also be the rest of a query.
fn parameters_start(word: &str) -> Option<usize> {
    let query = word.find(['?', '&']);
    SEPARATORS
        .into_iter()
        .filter_map(|separator| word.find(separator))
        .chain(query)
        .min()
}

/// Each receiver of a text filters it again, which must not replace the ellipsis.
fn is_hidden_and_cut(value: &str) -> bool {
    value
        .strip_suffix('…')
        .is_some_and(|start| HIDDEN.starts_with(start))
}

fn push_without_values(shown: &mut String, url: &str) {
    let mut is_in_query = false;
    let mut rest = url;
    while let Some((name, value)) = rest.split_once('=') {
        if is_hidden_and_cut(value) {
            break;
        }
        shown.extend([name, "=", HIDDEN]);
        is_in_query |= name.contains(['?', '&']);
        // A value in a query may be a whole URL.
        let end = if is_in_query {
            value.find('&')
        } else {
            value.find(['&', ';', '?'])
        };
        rest = &value[end.unwrap_or(value.len())..];
    }
    shown.push_str(rest);
}
