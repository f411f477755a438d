//! A sentence for people that knows what it is made of.
//!
//! `import at 03:00: 500 Internal Server Error: Duplicate entry 'mei@example.com'` has our words, a time, and text of the
//! app. Each view needs something else: the terminal shows the time in the reader's zone, a chat must not get the
//! app's text, and the command that helps needs the reader's context. So a [`Message`] keeps these parts apart, and a
//! view writes them. It has no `Display`, because `format!` would turn the app's text into our own.

pub(crate) mod json;

use std::ops::Deref;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::remedy::{Place, Remedy};
use crate::syntax::foreign_text::ForeignText;

/// Number of characters that the app's text keeps, however long our words are.
const MIN_QUOTE: usize = 60;

const ELLIPSIS: &str = "…";

/// Joins parts into a [`Message`]. A literal is a format string, and any other part converts with `From`.
#[macro_export]
macro_rules! message {
    (@part $words:literal) => { format!($words) };
    (@part $part:expr) => { $part };
    ($($part:expr),+ $(,)?) => {
        $crate::message::Message::default()$(.then($crate::message!(@part $part)))+
    };
}

/// Sentence with the commands that help. It dereferences to its whole text, with times in UTC.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Message {
    text: String,
    /// Absent if the text has only our words. A leader keeps thousands of messages, most of them empty.
    markup: Option<Box<Markup>>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Markup {
    /// The parts that are not our words, in their order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    spans: Vec<Span>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    suggestions: Vec<Suggestion>,
}

/// Range of bytes in the text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Span {
    kind: Kind,
    start: usize,
    end: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
enum Kind {
    Quote,
    Tenant,
    Time,
    /// The suggestions, written for readers of the plain text. Our own views write them again for their place.
    Commands,
}

/// Part of a sentence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Part<'a> {
    Words(&'a str),
    /// Text that the app has written. It may have the data of a customer.
    Quote(&'a str),
    /// Names of tenants. A chat needs them, but together they are the list of a team's customers.
    Tenant(&'a str),
    Time(Timestamp),
}

/// Remedy, with the words that say when it helps.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Suggestion {
    /// Words before the command, such as `if it hangs`.
    pub purpose: String,
    /// What helps.
    pub remedy: Remedy,
}

impl Suggestion {
    /// Creates a suggestion.
    pub fn new(purpose: impl Into<String>, remedy: Remedy) -> Self {
        let purpose = purpose.into();
        Self { purpose, remedy }
    }

    /// Returns the purpose and then the command. `None` if the remedy has no command in that place.
    #[must_use]
    pub fn line(&self, place: &Place) -> Option<String> {
        Some(format!("{}: {}", self.purpose, self.remedy.command(place)?))
    }
}

impl Message {
    /// Creates a message that is wholly text of the app.
    pub fn quote(text: impl Into<String>) -> Self {
        Self::of_kind(Kind::Quote, text.into())
    }

    /// Creates a message that is the name of a tenant, or a list of such names.
    pub fn tenant(name: impl Into<String>) -> Self {
        Self::of_kind(Kind::Tenant, name.into())
    }

    /// Creates a message that is a time without its fraction of a second.
    #[must_use]
    pub fn second(time: Timestamp) -> Self {
        Self::of_kind(Kind::Time, format!("{time:.0}"))
    }

    /// Joins messages with a separator.
    pub fn join(messages: impl IntoIterator<Item = impl Into<Self>>, separator: &str) -> Self {
        messages
            .into_iter()
            .map(Into::into)
            .reduce(|joined, next| joined.then(separator).then(next))
            .unwrap_or_default()
    }

    /// Appends another message, with its suggestions.
    #[must_use]
    pub fn then(mut self, next: impl Into<Self>) -> Self {
        let mut next: Self = next.into();
        self.remove_commands();
        next.remove_commands();

        let offset = self.text.len();
        self.text.push_str(&next.text);
        let Some(markup) = next.markup else {
            return self;
        };
        for Span { kind, start, end } in markup.spans {
            self.push_span(kind, start + offset, end + offset);
        }
        self.with_suggestions(markup.suggestions)
    }

    /// Appends a colon and text of the app, unless that is empty.
    #[must_use]
    pub fn quoting(self, text: &str) -> Self {
        if text.is_empty() {
            return self;
        }
        self.then(": ").then(Self::quote(text))
    }

    /// Adds a remedy.
    #[must_use]
    pub fn suggesting(self, purpose: impl Into<String>, remedy: Remedy) -> Self {
        self.with_suggestions([Suggestion::new(purpose, remedy)])
    }

    /// Returns the remedies, the most useful one first.
    #[must_use]
    pub fn suggestions(&self) -> &[Suggestion] {
        self.markup
            .as_ref()
            .map_or(&[], |markup| &markup.suggestions)
    }

    /// Returns the whole text, with times in UTC.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// Returns the text without commands.
    #[must_use]
    pub fn sentence(&self) -> &str {
        match self.spans().last() {
            Some(span) if span.kind == Kind::Commands => &self.text[..span.start],
            _ => &self.text,
        }
    }

    /// Returns the text without commands. `time` writes our own times, and none that the app has written.
    pub fn sentence_with(&self, time: impl Fn(Timestamp) -> String) -> String {
        let mut sentence = String::new();
        for part in self.parts() {
            match part {
                Part::Words(text) | Part::Quote(text) | Part::Tenant(text) => {
                    sentence.push_str(text);
                }
                Part::Time(at) => sentence.push_str(&time(at)),
            }
        }
        sentence
    }

    /// Returns a line for each remedy that has a command in this place.
    #[must_use]
    pub fn commands(&self, place: &Place) -> Vec<String> {
        self.suggestions()
            .iter()
            .filter_map(|suggestion| suggestion.line(place))
            .collect()
    }

    /// Returns the message with its commands in the text, for `kubectl` and scripts. Each command ends its line.
    #[must_use]
    pub fn written_for(mut self, place: &Place) -> Self {
        self.remove_commands();
        let commands = self.commands(place);
        if !commands.is_empty() {
            let start = self.text.len();
            self.text.push_str("; ");
            self.text.push_str(&commands.join("\n"));
            self.push_span(Kind::Commands, start, self.text.len());
        }
        self
    }

    /// Like [`Self::written_for`], in `max` bytes. The last remedies give way if they would take more than half.
    #[must_use]
    pub fn written_within(&self, max: usize, place: &Place) -> Self {
        let mut used = 0;
        let mut fitting = Vec::new();
        for suggestion in self.suggestions() {
            let length = suggestion.line(place).map_or(0, |line| line.len() + 2);
            if used + length > max / 2 {
                break;
            }
            used += length;
            fitting.push(suggestion.clone());
        }
        let sentence = Self::join(self.parts().map(Self::from), "");
        sentence
            .shortened(max - used)
            .with_suggestions(fitting)
            .written_for(place)
    }

    /// Returns the message with `placeholder` for each text of the app, and with remedies that name none.
    #[must_use]
    pub fn redacted(&self, placeholder: &str) -> Self {
        let mut redacted = Self::default();
        for part in self.parts() {
            redacted = match part {
                Part::Words(_) | Part::Tenant(_) | Part::Time(_) => redacted.then(part),
                Part::Quote(_) if placeholder.is_empty() => redacted.without_colon(),
                Part::Quote(_) => redacted.then(Self::quote(placeholder)),
            };
        }
        redacted.with_suggestions(self.suggestions().iter().map(Suggestion::redacted))
    }

    /// Returns the message for an Event, which many accounts and exporters read. It has no text of the app, and names no
    /// tenant.
    #[must_use]
    pub fn for_event(&self) -> Self {
        const PLACEHOLDER: &str = "(see the status)";
        self.redacted(PLACEHOLDER).without_tenants(PLACEHOLDER)
    }

    /// Returns the message with `placeholder` for the names of tenants.
    #[must_use]
    pub fn without_tenants(&self, placeholder: &str) -> Self {
        let parts = self.parts().map(|part| match part {
            Part::Tenant(_) => Part::Tenant(placeholder),
            Part::Words(_) | Part::Quote(_) | Part::Time(_) => part,
        });
        Self::join(parts, "").with_suggestions(self.suggestions().to_vec())
    }

    /// Returns the message after `change` has rewritten our words and the app's text.
    #[must_use]
    pub fn map_text(&self, change: impl Fn(&str) -> String) -> Self {
        self.rewrite(&change, &change)
    }

    /// Returns the message after the filter for secrets. The app's text gives way to our words, so that both have
    /// about `limit` characters.
    #[must_use]
    pub fn filtered(&self, limit: usize) -> Self {
        let filter = |text: &str, limit| ForeignText::<{ usize::MAX }>::with_limit(text, limit);
        let mut room = limit;
        let mut quotes = Vec::new();
        for part in self.parts() {
            match part {
                Part::Words(words) | Part::Tenant(words) => {
                    room = room.saturating_sub(words.chars().count());
                }
                Part::Quote(quote) => quotes.push(quote.chars().count()),
                Part::Time(_) => {}
            }
        }
        let room = fair_share(room, quotes).max(MIN_QUOTE);
        self.rewrite(
            |words| filter(words, limit).into(),
            |quote| filter(quote, room).into(),
        )
    }

    /// Cuts the sentence to `max` bytes. Its remedies stay whole, because half of a command may do something else.
    #[must_use]
    pub fn shortened(&self, max: usize) -> Self {
        if self.sentence().len() <= max {
            return self.clone();
        }
        let mut short = Self::default();
        for part in self.parts() {
            let room = max.saturating_sub(short.len() + ELLIPSIS.len());
            let (next, is_whole) = match part {
                Part::Time(at) if at.to_string().len() > room => break,
                Part::Time(at) => (Self::from(at), true),
                Part::Words(text) => (
                    text[..text.floor_char_boundary(room)].into(),
                    text.len() <= room,
                ),
                Part::Tenant(text) => (
                    Self::tenant(&text[..text.floor_char_boundary(room)]),
                    text.len() <= room,
                ),
                Part::Quote(text) => (
                    Self::quote(&text[..text.floor_char_boundary(room)]),
                    text.len() <= room,
                ),
            };
            short = short.then(next);
            if !is_whole {
                break;
            }
        }
        short
            .then(ELLIPSIS)
            .with_suggestions(self.suggestions().to_vec())
    }

    fn rewrite(&self, words: impl Fn(&str) -> String, quote: impl Fn(&str) -> String) -> Self {
        let parts = self.parts().map(|part| match part {
            Part::Words(text) => Self::from(words(text)),
            Part::Quote(text) => Self::quote(quote(text)),
            Part::Tenant(text) => Self::tenant(words(text)),
            Part::Time(at) => Self::from(at),
        });
        Self::join(parts, "").with_suggestions(self.suggestions().to_vec())
    }

    fn parts(&self) -> impl Iterator<Item = Part<'_>> {
        let sentence = self.sentence();
        let mut parts = Vec::new();
        let mut position = 0;
        for span in self.spans() {
            let text = &self.text[span.start..span.end];
            let part = match (span.kind, text.parse()) {
                (Kind::Time, Ok(time)) => Part::Time(time),
                (Kind::Time | Kind::Quote, _) => Part::Quote(text),
                (Kind::Tenant, _) => Part::Tenant(text),
                (Kind::Commands, _) => break,
            };
            parts.extend([Part::Words(&sentence[position..span.start]), part]);
            position = span.end;
        }
        parts.push(Part::Words(&sentence[position..]));
        parts.into_iter()
    }

    fn of_kind(kind: Kind, text: String) -> Self {
        let mut message = Self::from(text);
        message.push_span(kind, 0, message.text.len());
        message
    }

    fn spans(&self) -> &[Span] {
        self.markup.as_ref().map_or(&[], |markup| &markup.spans)
    }

    fn push_span(&mut self, kind: Kind, start: usize, end: usize) {
        if start < end {
            let spans = &mut self.markup.get_or_insert_default().spans;
            spans.push(Span { kind, start, end });
        }
    }

    fn with_suggestions(mut self, suggestions: impl IntoIterator<Item = Suggestion>) -> Self {
        for suggestion in suggestions {
            let known = &mut self.markup.get_or_insert_default().suggestions;
            if known.iter().all(|other| other.remedy != suggestion.remedy) {
                known.push(suggestion);
            }
        }
        self
    }

    fn remove_commands(&mut self) {
        if let Some(markup) = &mut self.markup
            && let Some(span) = markup.spans.pop_if(|span| span.kind == Kind::Commands)
        {
            self.text.truncate(span.start);
        }
    }

    /// Removes the colon or the space of ours that has introduced a quotation.
    fn without_colon(mut self) -> Self {
        let length = self.text.trim_end_matches([':', ' ']).len();
        let marked = self.spans().last().map_or(0, |span| span.end);
        self.text.truncate(length.max(marked));
        self
    }
}

impl Suggestion {
    /// The app chooses the id of a job, often from the data of a customer. So only the queue may be named.
    fn redacted(&self) -> Self {
        match &self.remedy {
            Remedy::Job { job } | Remedy::CancelJob { job } => Self {
                purpose: "its jobs".to_owned(),
                remedy: Remedy::Jobs {
                    queue: job.queue.clone(),
                },
            },
            _ => self.clone(),
        }
    }
}

/// Returns the length to which texts must be cut so that all fit into `room`. Short ones leave their rest to long ones.
fn fair_share(mut room: usize, mut lengths: Vec<usize>) -> usize {
    lengths.sort_unstable();
    let mut share = room;
    for (index, length) in lengths.iter().enumerate() {
        share = room / (lengths.len() - index);
        if *length > share {
            break;
        }
        room -= length;
    }
    share
}

/// The text is ours.
impl From<String> for Message {
    fn from(text: String) -> Self {
        Self { text, markup: None }
    }
}

impl From<&str> for Message {
    fn from(text: &str) -> Self {
        text.to_owned().into()
    }
}

impl From<&String> for Message {
    fn from(text: &String) -> Self {
        text.clone().into()
    }
}

impl From<&Self> for Message {
    fn from(message: &Self) -> Self {
        message.clone()
    }
}

impl From<Part<'_>> for Message {
    fn from(part: Part<'_>) -> Self {
        match part {
            Part::Words(text) => text.into(),
            Part::Quote(text) => Self::quote(text),
            Part::Tenant(name) => Self::tenant(name),
            Part::Time(at) => at.into(),
        }
    }
}

impl From<Timestamp> for Message {
    fn from(time: Timestamp) -> Self {
        Self::of_kind(Kind::Time, time.to_string())
    }
}

impl Deref for Message {
    type Target = str;

    fn deref(&self) -> &str {
        &self.text
    }
}

impl PartialEq<str> for Message {
    fn eq(&self, other: &str) -> bool {
        self.text == other
    }
}

impl PartialEq<&str> for Message {
    fn eq(&self, other: &&str) -> bool {
        self.text == *other
    }
}

impl PartialEq<String> for Message {
    fn eq(&self, other: &String) -> bool {
        self.text == *other
    }
}

#[cfg(test)]
mod tests;
