//! Reads YAML and JSON as kubectl does, and remembers the line of each value.
//!
//! The deserializers of YAML libraries cannot do that. They do not tell the line of a value in a body, and give words
//! such as `yEs` or `0644` another meaning than kubectl.

use std::collections::{BTreeMap, HashMap};
use std::rc::Rc;

use libyaml_safer::{EventData, ScalarStyle};
use serde::{Serialize, Serializer};
use serde_json::{Value, value::RawValue};

use super::scalar;
use super::syntax::{self, Mistake};

/// Maximum number of levels. It is above the limit of a resource, whose message names the field.
const MAX_DEPTH: usize = 200;

/// Maximum size of a file, and of all its values with aliases replaced.
pub(super) const MAX_SIZE: usize = 16 << 20;

/// Size that a value counts beside its text.
const VALUE_SIZE: usize = 8;

/// Value in a file. Aliases share their node.
#[derive(Debug)]
pub(super) struct Node {
    pub line: usize,
    pub content: Content,
    /// First key in it that is written twice.
    pub repeated: Option<Mistake>,
    size: usize,
    depth: usize,
}

#[derive(Debug)]
pub(super) enum Content {
    Scalar(Value),
    List(Vec<Rc<Node>>),
    /// Values by key, each with the line of its key.
    Map(BTreeMap<String, (usize, Rc<Node>)>),
    /// The key `<<`.
    Merge,
}

impl Node {
    /// Returns the value of a key.
    pub fn get(&self, key: &str) -> Option<&Rc<Self>> {
        match &self.content {
            Content::Map(entries) => entries.get(key).map(|(_, value)| value),
            _ => None,
        }
    }

    pub fn text(&self, key: &str) -> Option<&str> {
        match &self.get(key)?.content {
            Content::Scalar(value) => value.as_str(),
            _ => None,
        }
    }
}

impl Serialize for Node {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match &self.content {
            Content::Scalar(value) => value.serialize(serializer),
            Content::List(items) => serializer.collect_seq(items.iter().map(|item| &**item)),
            Content::Map(entries) => {
                serializer.collect_map(entries.iter().map(|(key, (_, value))| (key, &**value)))
            }
            Content::Merge => serializer.serialize_str("<<"),
        }
    }
}

pub(super) fn documents(text: &str) -> Result<Vec<Rc<Node>>, Mistake> {
    let mut reader = Reader::default();
    // JSON objects need no `---` between them.
    let objects = serde_json::Deserializer::from_str(text).into_iter::<&RawValue>();
    match objects.collect::<Result<Vec<_>, _>>() {
        Ok(objects) if text.trim_start().starts_with('{') => {
            let mut rest = text;
            for object in objects {
                let (before, after) =
                    rest.split_at(rest.len() - rest.trim_start().len() + object.get().len());
                reader.read(&syntax::from_json(before))?;
                reader.lines_before += before.matches('\n').count();
                rest = after;
            }
        }
        _ => reader.read(text)?,
    }
    Ok(reader.documents)
}

#[derive(Default)]
struct Reader {
    documents: Vec<Rc<Node>>,
    /// Lists and maps that have not ended: line, anchor, and the nodes so far. Keys and values take turns.
    open: Vec<(usize, Option<String>, Vec<Rc<Node>>)>,
    anchors: HashMap<String, Rc<Node>>,
    /// Size of all values so far.
    size: usize,
    lines_before: usize,
}

impl Reader {
    fn read(&mut self, text: &str) -> Result<(), Mistake> {
        let lines_before = self.lines_before;
        let in_file = |Mistake { line, message }| Mistake {
            line: lines_before + line,
            message,
        };
        for event in syntax::events(text).map_err(in_file)? {
            let event = event.map_err(in_file)?;
            self.take(event.data, lines_before + syntax::line(event.start_mark))?;
        }
        Ok(())
    }

    fn take(&mut self, event: EventData, line: usize) -> Result<(), Mistake> {
        let mistake = |message: String| Mistake { line, message };
        let (node, anchor, size) = match event {
            EventData::Scalar {
                value: text,
                style,
                anchor,
                tag,
                ..
            } => {
                let content = content(&text, style, tag.as_deref()).map_err(mistake)?;
                let size = text.len() + VALUE_SIZE;
                (
                    Rc::new(Node {
                        line,
                        content,
                        repeated: None,
                        size,
                        depth: 0,
                    }),
                    anchor,
                    size,
                )
            }
            EventData::Alias { anchor } => {
                let node = self.anchors.get(&anchor).cloned().ok_or_else(|| {
                    mistake("an alias must come after the end of its anchor".into())
                })?;
                let size = node.size;
                (node, None, size)
            }
            EventData::SequenceStart { anchor, .. } | EventData::MappingStart { anchor, .. } => {
                self.open.push((line, anchor, Vec::new()));
                return self.check_depth(0).map_err(mistake);
            }
            EventData::SequenceEnd | EventData::MappingEnd => {
                let (line, anchor, nodes) = self.open.pop().unwrap_or_default();
                let is_map = matches!(event, EventData::MappingEnd);
                (
                    Rc::new(collection(line, nodes, is_map)?),
                    anchor,
                    VALUE_SIZE,
                )
            }
            _ => return Ok(()),
        };
        self.check_depth(node.depth).map_err(mistake)?;
        self.size += size;
        if self.size > MAX_SIZE {
            return Err(mistake(format!(
                "the file has more than {} MiB with its aliases replaced: keep large data in \
                 the app",
                MAX_SIZE >> 20
            )));
        }
        if let Some(anchor) = anchor {
            self.anchors.insert(anchor, Rc::clone(&node));
        }
        match self.open.last_mut() {
            Some((_, _, siblings)) => siblings.push(node),
            None => self.documents.push(node),
        }
        Ok(())
    }

    fn check_depth(&self, below: usize) -> Result<(), String> {
        if self.open.len() + below > MAX_DEPTH {
            return Err(format!(
                "the file has more than {MAX_DEPTH} levels: write flatter data"
            ));
        }
        Ok(())
    }
}

fn content(text: &str, style: ScalarStyle, tag: Option<&str>) -> Result<Content, String> {
    let is_plain = style == ScalarStyle::Plain;
    let value = match tag.map(|tag| tag.strip_prefix("tag:yaml.org,2002:")) {
        None if is_plain && text == "<<" => return Ok(Content::Merge),
        None if is_plain => scalar::plain(text)?,
        Some(Some(core)) => scalar::tagged(text, core)?,
        _ => text.into(),
    };
    Ok(Content::Scalar(value))
}

fn collection(line: usize, nodes: Vec<Rc<Node>>, is_map: bool) -> Result<Node, Mistake> {
    let size = VALUE_SIZE + nodes.iter().map(|node| node.size).sum::<usize>();
    let depth = 1 + nodes
        .iter()
        .map(|node| node.depth)
        .max()
        .unwrap_or_default();
    let mut repeated = nodes.iter().find_map(|node| node.repeated.clone());
    let content = if is_map {
        map(&nodes, &mut repeated)?
    } else {
        Content::List(nodes)
    };
    Ok(Node {
        line,
        content,
        repeated,
        size,
        depth,
    })
}

/// Pairs keys and values. As in kubectl, a merge replaces the keys before it.
fn map(nodes: &[Rc<Node>], repeated: &mut Option<Mistake>) -> Result<Content, Mistake> {
    let mut entries = BTreeMap::new();
    let mut written = HashMap::new();
    for [key, value] in nodes.as_chunks().0 {
        let line = key.line;
        let mistake = |message: &str| Mistake {
            line,
            message: message.to_owned(),
        };
        let name = match &key.content {
            Content::Scalar(Value::String(text)) => text.clone(),
            Content::Scalar(word) if !word.is_null() => word.to_string(),
            Content::Merge => {
                let sources = match &value.content {
                    Content::List(sources) => sources,
                    _ => std::slice::from_ref(value),
                };
                for source in sources.iter().rev() {
                    let Content::Map(merged) = &source.content else {
                        return Err(mistake(
                            "<< merges only maps: write <<: *name, or a list of such aliases",
                        ));
                    };
                    entries.extend(merged.clone());
                }
                continue;
            }
            _ => {
                return Err(mistake(
                    "a key must be text: write it in quotes, or render the template first",
                ));
            }
        };
        if let Some(first) = written.insert(name.clone(), line) {
            let message = format!(
                "key {name} is written twice, first in line {first}: remove one, or write the \
                 - of a new item or the --- of a new object"
            );
            repeated.get_or_insert(mistake(&message));
        }
        entries.insert(name, (line, Rc::clone(value)));
    }
    Ok(Content::Map(entries))
}
