//! Parses YAML. kubectl has the grammar of libyaml, which differs from YAML 1.2 in both directions.

use libyaml_safer::{EventData, MappingStyle, SequenceStyle};
use serde_saphyr::granit_parser as granit;

/// Maximum number of levels. It is above the limit of a resource, whose message names the field.
pub(super) const MAX_DEPTH: usize = 200;

/// Mistake in a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Mistake {
    pub line: usize,
    pub message: String,
}

/// Selects which files are accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Grammar {
    /// Those that kubectl reads.
    Kubectl,
    /// Also those that only YAML 1.2 allows. Released versions of `cabloy dev` accept them.
    Any,
}

pub(super) enum Event {
    Scalar {
        text: String,
        is_plain: bool,
        anchor: Option<String>,
        tag: Option<String>,
    },
    Alias(String),
    /// Start of a list or map, with its anchor.
    Start(Option<String>),
    SequenceEnd,
    MappingEnd,
}

/// Events with their lines. Nothing may be read after a mistake.
pub(super) type Events<'a> = Box<dyn Iterator<Item = Result<(Event, usize), Mistake>> + 'a>;

/// Returns the events of a parser that accepts the text. If none does, that of YAML 1.2 has the better messages.
pub(super) fn events(text: &str, grammar: Grammar) -> Result<Events<'_>, Mistake> {
    if may_have_bare_tag(text) {
        return Ok(yaml_1_2_events(text));
    }
    let is_yaml_1_2 = yaml_1_2_events(text).all(|event| event.is_ok());
    let refusal = || libyaml_events(text, grammar).find_map(Result::err);
    if !is_yaml_1_2 && refusal().is_none() {
        return Ok(libyaml_events(text, grammar));
    }
    if is_yaml_1_2
        && grammar == Grammar::Kubectl
        && let Some(refusal) = refusal()
    {
        return Err(refusal);
    }
    Ok(yaml_1_2_events(text))
}

/// Returns whether a comma may follow a tag, as in `[!a, b]`. The port of libyaml panics there.
fn may_have_bare_tag(text: &str) -> bool {
    text.split([' ', '\n', '"']).any(|word| {
        word.rsplit_once(',')
            .is_some_and(|(before, _)| before.contains('!'))
    })
}

pub(super) fn yaml_1_2_events(text: &str) -> Events<'_> {
    let name = |anchor: usize| (anchor != 0).then(|| anchor.to_string());
    Box::new(
        granit::Parser::new_from_str(text).filter_map(move |parsed| {
            let (event, span) = match parsed {
                Ok(parsed) => parsed,
                Err(error) => {
                    // The parser reads ahead in brackets, and has a limit of its own.
                    let message = if error.info().contains("recursion limit") {
                        too_deep()
                    } else {
                        format!("this is no valid YAML: {}", error.info())
                    };
                    return Some(Err(Mistake {
                        line: error.marker().line(),
                        message,
                    }));
                }
            };
            let event = match event {
                granit::Event::Scalar {
                    value,
                    style,
                    anchor_id,
                    tag,
                    ..
                } => Event::Scalar {
                    text: value.into_owned(),
                    is_plain: matches!(style, granit::ScalarStyle::Plain { .. }),
                    anchor: name(anchor_id),
                    tag: tag.map(|tag| format!("{}{}", tag.handle(), tag.suffix())),
                },
                granit::Event::Alias { anchor_id, .. } => Event::Alias(anchor_id.to_string()),
                granit::Event::SequenceStart { anchor_id, .. }
                | granit::Event::MappingStart { anchor_id, .. } => Event::Start(name(anchor_id)),
                granit::Event::SequenceEnd { .. } => Event::SequenceEnd,
                granit::Event::MappingEnd { .. } => Event::MappingEnd,
                _ => return None,
            };
            Some(Ok((event, span.start.line())))
        }),
    )
}

fn libyaml_events(text: &str, grammar: Grammar) -> Events<'_> {
    let mut parser = libyaml_safer::Parser::new();
    // kubectl ends the last line too.
    let end = if text.ends_with('\n') { "" } else { "\n" };
    parser.set_input(std::io::Read::chain(text.as_bytes(), end.as_bytes()));
    let line = |mark: libyaml_safer::Mark| usize::try_from(mark.line + 1).unwrap_or(usize::MAX);
    let refuse = |line, message| Some(Err(Mistake { line, message }));
    // For each open list or map: whether it is written in brackets.
    let mut in_brackets = Vec::new();

    Box::new(parser.filter_map(move |parsed| {
        let event = match parsed {
            Ok(event) => event,
            Err(error) => {
                let message = format!(
                    "kubectl cannot read this: {}: write values in quotes, and spaces instead of \
                     tabs",
                    error.problem()
                );
                return refuse(error.problem_mark().map_or(1, line), message);
            }
        };
        let line = line(event.start_mark);
        if grammar == Grammar::Kubectl && escapes_slash(text, &event) {
            let message = r"kubectl cannot read \/ in YAML: write / alone";
            return refuse(line, message.to_owned());
        }
        if in_brackets.len() > MAX_DEPTH {
            return refuse(line, too_deep());
        }

        let event = match event.data {
            EventData::Scalar {
                value: text,
                style,
                anchor,
                tag,
                ..
            } => {
                let is_plain = style == libyaml_safer::ScalarStyle::Plain;
                let is_in_brackets = in_brackets.last() == Some(&true);
                // kubectl has an older libyaml.
                if grammar == Grammar::Kubectl && is_plain && is_in_brackets && text.contains('?') {
                    let message =
                        "kubectl cannot read a ? inside brackets: write the value in quotes";
                    return refuse(line, message.to_owned());
                }
                Event::Scalar {
                    text,
                    is_plain,
                    anchor,
                    tag,
                }
            }
            EventData::Alias { anchor } => Event::Alias(anchor),
            EventData::SequenceStart { anchor, style, .. } => {
                in_brackets.push(style == SequenceStyle::Flow);
                Event::Start(anchor)
            }
            EventData::MappingStart { anchor, style, .. } => {
                in_brackets.push(style == MappingStyle::Flow);
                Event::Start(anchor)
            }
            EventData::SequenceEnd => {
                in_brackets.pop();
                Event::SequenceEnd
            }
            EventData::MappingEnd => {
                in_brackets.pop();
                Event::MappingEnd
            }
            _ => return None,
        };
        Some(Ok((event, line)))
    }))
}

/// Returns whether a scalar in double quotes has the escape `\/`, which the older libyaml of kubectl lacks.
fn escapes_slash(text: &str, event: &libyaml_safer::Event) -> bool {
    let EventData::Scalar {
        style: libyaml_safer::ScalarStyle::DoubleQuoted,
        ..
    } = event.data
    else {
        return false;
    };
    let offset = |mark: libyaml_safer::Mark| usize::try_from(mark.index).unwrap_or(usize::MAX);
    let source = text.get(offset(event.start_mark)..offset(event.end_mark));
    source.is_some_and(|source| source.replace(r"\\", "").contains(r"\/"))
}

pub(super) fn too_deep() -> String {
    format!("the file has more than {MAX_DEPTH} levels: write flatter data")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn accepts(text: &str, grammar: Grammar) -> bool {
        events(text, grammar).is_ok_and(|mut events| events.all(|event| event.is_ok()))
    }

    #[test]
    fn plan_accepts_what_kubectl_accepts_and_dev_what_any_release_accepted() {
        for (text, kubectl_accepts) in [
            ("a: {path: /x?y=1}", false),
            ("a: /x?y=1", true),
            (r#"a: "a\/b""#, false),
            ("# 说明\r\n名称: [x, \"\\/\"]", false),
            (r#"a: ["a\\/b", 'a\/b', a\/b] # "\/""#, true),
            ("a: 1\n\t\nb: 2", false),
            ("a: \"1m\"# often", true),
            ("a:\n  b: {\n\t\"c\": 1\n}", true),
            ("a: |\n  end", true),
        ] {
            assert_eq!(accepts(text, Grammar::Kubectl), kubectl_accepts, "{text}");
            assert!(accepts(text, Grammar::Any), "{text}");
        }
    }

    proptest::proptest! {
    #![proptest_config(proptest::prelude::ProptestConfig::with_cases(20_000))]
    #[test]
    fn dev_takes_all_that_plan_takes(text in r#"[-a1é:,?!&*%#|>'"\\\[\]{} \t\r\n]{0,12}"#) {
    assert!(!accepts(&text, Grammar::Kubectl) || accepts(&text, Grammar::Any));
    }
    }
}
