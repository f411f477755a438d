//! Finds the line of a field, and the typos that parsers do not name.

use super::yaml::{Content, Node};

const NO_BREAK_SPACE: char = '\u{a0}';

/// Characters of web pages and of Chinese input methods that look like those of YAML.
const FULL_WIDTH: [(char, &str); 6] = [
    (NO_BREAK_SPACE, "a plain space"),
    ('：', "':' and a space"),
    ('\u{3000}', "a plain space"),
    ('，', "','"),
    ('“', "'\"'"),
    ('”', "'\"'"),
];

/// Returns the line of the field with which a message begins, such as `schedules[a].cron: ...`. A missing field has
/// the line of its object.
pub(super) fn line_of(object: &Node, message: &str) -> usize {
    let path = format!(".{message}");
    let annotation = format!(".metadata.annotations{path}");
    let candidates = [format!(".spec{path}"), path, annotation];
    candidates
        .iter()
        .map(|path| deepest(object, object.line, path))
        .min_by_key(|(rest, _)| *rest)
        .map_or(object.line, |(_, line)| line)
}

/// Follows a path as far as possible. Returns the length of its rest, and the line.
fn deepest(node: &Node, line: usize, path: &str) -> (usize, usize) {
    let ends = |rest: &&str| rest.is_empty() || rest.starts_with(['.', '[', ':', ' ']);
    let step = match &node.content {
        // Keys can contain dots, so the longest one counts.
        Content::Map(entries) => entries.iter().rev().find_map(|(key, (line, value))| {
            let rest = path
                .strip_prefix('.')?
                .strip_prefix(key.as_str())
                .filter(ends)?;
            Some((value, *line, rest))
        }),
        Content::List(items) => path
            .strip_prefix('[')
            .and_then(|rest| rest.split_once(']'))
            .and_then(|(name, rest)| {
                let named = items.iter().find(|item| item.text("name") == Some(name));
                let item = named.or_else(|| items.get(name.parse::<usize>().ok()?))?;
                Some((item, item.line, rest))
            }),
        Content::Scalar(_) | Content::Merge => None,
    };
    step.map_or((path.len(), line), |(node, line, rest)| {
        deepest(node, line, rest)
    })
}

/// Returns the line and a description of a full-width character outside of quotes and comments, near `line`.
pub(super) fn full_width(text: &str, line: usize) -> Option<(usize, String)> {
    (1..)
        .zip(text.lines())
        .take(line + 1)
        .skip(line.saturating_sub(3))
        .find_map(|(number, text)| {
            let code = text.split(['#', '"', '\'']).next()?;
            let (found, instead) = FULL_WIDTH
                .iter()
                .find(|(character, _)| code.contains(*character))?;
            let name = match *found {
                NO_BREAK_SPACE => "no-break space".to_owned(),
                _ => format!("full-width character '{found}'"),
            };
            let code = u32::from(*found);
            let message =
                format!("the {name} (U+{code:04X}) has no meaning in YAML: write {instead}");
            Some((number, message))
        })
}

/// Explains a value that begins with a character that YAML uses itself.
pub(super) fn unquoted(text: &str, line: usize) -> Option<String> {
    let line = text.lines().nth(line.checked_sub(1)?)?;
    let is_cron = |value: &&str| {
        value.starts_with('@')
            || value
                .strip_prefix('*')
                .is_some_and(|rest| !rest.starts_with(char::is_alphanumeric))
    };
    let value = line.split(": ").skip(1).map(str::trim).find(is_cron)?;
    Some(format!(
        "a value that begins with {} needs quotes, as in cron: \"*/5 * * * *\"",
        &value[..1]
    ))
}
