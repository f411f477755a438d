//! Reads and writes the syntax of YAML with a port of libyaml, whose grammar kubectl has.
//!
//! A parser of YAML 1.2 refuses files that kubectl reads, such as `tenants: [-]`, or a body in braces whose lines begin
//! with tabs.

use std::io::Read as _;

use libyaml_safer::{
    Emitter, Encoding, Event, MappingStyle, Mark, Parser, ScalarStyle, Scanner, SequenceStyle,
    TokenData,
};
use serde_json::Value;

use super::scalar;

/// Mistake in a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Mistake {
    pub line: usize,
    pub message: String,
}

/// Returns the events of a text. Nothing may be read after a mistake.
pub(super) fn events(text: &str) -> Result<impl Iterator<Item = Result<Event, Mistake>>, Mistake> {
    refuse_comma_after_tag(text)?;
    let mut parser = Parser::new();
    // kubectl ends the last line too.
    let end = if text.ends_with('\n') { "" } else { "\n" };
    parser.set_input(text.as_bytes().chain(end.as_bytes()));
    Ok(parser.map(|event| event.map_err(|error| mistake(text, &error))))
}

pub(super) fn line(mark: Mark) -> usize {
    usize::try_from(mark.line + 1).unwrap_or(usize::MAX)
}

fn mistake(text: &str, error: &libyaml_safer::Error) -> Mistake {
    // libyaml gives no line for a character that YAML forbids.
    let is_forbidden = |character: char| character.is_control() && !character.is_whitespace();
    let forbidden = || {
        let index = text.lines().position(|line| line.contains(is_forbidden));
        index.unwrap_or_default() + 1
    };
    let context = match (error.context(), error.context_mark()) {
        (Some(context), Some(mark)) => format!(" {context} from line {}", line(mark)),
        _ => String::new(),
    };
    Mistake {
        line: error.problem_mark().map_or_else(forbidden, line),
        message: format!("this is no valid YAML: {}{context}", error.problem()),
    }
}

/// The port panics at a tag that a comma follows, as in `[!a, b]`. With a space before that comma, it finds the tag.
fn refuse_comma_after_tag(text: &str) -> Result<(), Mistake> {
    let mut spaced = with_space_after_tags(text);
    if spaced == text {
        return Ok(());
    }
    if !spaced.ends_with('\n') {
        spaced.push('\n');
    }
    let mut scanner = Scanner::new();
    scanner.set_input(spaced.as_bytes());
    for token in scanner {
        // The scanner reads ahead, and drops the waiting tokens at a mistake. Such a tag may be among them.
        let token = token.map_err(|error| mistake(text, &error))?;
        let end = usize::try_from(token.end_mark.index).unwrap_or(usize::MAX);
        let has_comma = spaced.get(end..).is_some_and(|rest| rest.starts_with(" ,"));
        if has_comma && matches!(token.data, TokenData::Tag { .. }) {
            return Err(Mistake {
                line: line(token.start_mark),
                message: "a value that begins with ! needs quotes".to_owned(),
            });
        }
    }
    Ok(())
}

/// Returns the text with a space before each comma that may follow a tag. Further spaces could make valid YAML invalid.
fn with_space_after_tags(text: &str) -> String {
    let mut spaced = String::with_capacity(text.len());
    for part in text.split_inclusive(',') {
        if let Some(before) = part.strip_suffix(',')
            && may_end_in_tag(before)
        {
            // A colon before a space would end a key.
            let comma = if before.ends_with(':') { "_ ," } else { " ," };
            spaced.extend([before, comma]);
        } else {
            spaced.push_str(part);
        }
    }
    spaced
}

/// Returns whether a text without commas may end in a tag. One in the form `!<…>` can contain commas.
fn may_end_in_tag(text: &str) -> bool {
    let is_name = |name: &str| !name.contains([' ', '\t', '\r', '\n', '<']);
    text.ends_with('>') || text.rsplit_once('!').is_some_and(|(_, name)| is_name(name))
}

/// Returns valid JSON as YAML with the same values and lines. YAML lacks escapes in pairs, such as `\ud83c\udf89`, and
/// takes some characters for the end of a line.
pub(super) fn from_json(json: &str) -> String {
    let mut yaml = String::with_capacity(json.len());
    let mut rest = json;
    while let Some(first) = rest.chars().next() {
        let pair = rest.get(..12).filter(|pair| pair.starts_with(r"\u"));
        let pair = pair.and_then(|pair| serde_json::from_str::<char>(&format!("\"{pair}\"")).ok());
        let (length, escaped) = match first {
            '\\' if pair.is_some() => (12, pair),
            '\\' => (2, None),
            '\x7f'.. => (first.len_utf8(), Some(first)),
            _ => (1, None),
        };
        let (part, after) = rest.split_at(length);
        match escaped {
            Some(character) => yaml.extend([r"\U", &format!("{:08x}", u32::from(character))]),
            // YAML allows no tab before the first brace.
            None if first == '\t' => yaml.push(' '),
            None => yaml.push_str(part),
        }
        rest = after;
    }
    yaml
}

/// Returns a document that kubectl reads as this value.
///
/// # Errors
/// The emitter refuses an event.
pub fn to_yaml(value: &Value) -> anyhow::Result<String> {
    let mut events = vec![
        Event::stream_start(Encoding::Utf8),
        Event::document_start(None, &[], true),
    ];
    add_value(&mut events, value);
    events.push(Event::document_end(true));

    let mut bytes = Vec::new();
    let mut emitter = Emitter::new();
    emitter.set_output_string(&mut bytes);
    emitter.set_unicode(true);
    emitter.set_width(-1);
    for event in events {
        emitter.emit(event)?;
    }
    emitter.flush()?;
    Ok(String::from_utf8(bytes)?)
}

fn add_value(events: &mut Vec<Event>, value: &Value) {
    match value {
        Value::Array(items) => {
            events.push(Event::sequence_start(None, None, true, SequenceStyle::Any));
            for item in items {
                add_value(events, item);
            }
            events.push(Event::sequence_end());
        }
        Value::Object(fields) => {
            events.push(Event::mapping_start(None, None, true, MappingStyle::Any));
            for (key, field) in fields {
                events.push(string(key));
                add_value(events, field);
            }
            events.push(Event::mapping_end());
        }
        Value::String(text) => events.push(string(text)),
        word => events.push(styled(&word.to_string(), ScalarStyle::Plain)),
    }
}

fn string(text: &str) -> Event {
    let stays_text = text != "<<" && scalar::plain(text).is_ok_and(|value| value.is_string());
    let style = if text.contains('\n') {
        ScalarStyle::Literal
    } else if stays_text {
        ScalarStyle::Any
    } else {
        ScalarStyle::SingleQuoted
    };
    styled(text, style)
}

fn styled(text: &str, style: ScalarStyle) -> Event {
    Event::scalar(None, None, text, true, true, style)
}
