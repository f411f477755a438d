//! A message in JSON: the field `message` has its text, and the field `markup` beside it says what the parts are.
//!
//! So scripts and other releases read a plain sentence. A text without usable markup counts wholly as the app's,
//! because release 0.6.0 has stored the app's errors in such sentences.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use super::{Kind, Markup, Message};

static ONLY_OUR_WORDS: Markup = Markup {
    spans: Vec::new(),
    suggestions: Vec::new(),
};

impl Message {
    fn stored_markup(&self) -> Option<&Markup> {
        let markup = self.markup.as_deref().unwrap_or(&ONLY_OUR_WORDS);
        let is_only_quote = markup.suggestions.is_empty()
            && matches!(
                markup.spans[..],
                [span] if span.kind == Kind::Quote && span.end - span.start == self.text.len()
            );
        (!self.text.is_empty() && !is_only_quote).then_some(markup)
    }

    fn from_stored(text: String, markup: Option<Value>) -> Self {
        let markup = markup.and_then(|markup| Markup::deserialize(markup).ok());
        match markup {
            Some(markup) if markup == ONLY_OUR_WORDS => text.into(),
            Some(markup) if markup.fits(&text) => Self {
                text,
                markup: Some(Box::new(markup)),
            },
            Some(_) | None => Self::quote(text),
        }
    }
}

impl Markup {
    /// Returns whether the spans follow each other inside the text, and only the last one has commands.
    fn fits(&self, text: &str) -> bool {
        let mut position = 0;
        for span in &self.spans {
            let is_inside = position <= span.start
                && span.start < span.end
                && text.get(span.start..span.end).is_some();
            if !is_inside || (span.kind == Kind::Commands && span.end != text.len()) {
                return false;
            }
            position = span.end;
        }
        true
    }
}

/// Defines a module for `#[serde(flatten, with = …)]`, which stores a message under the name of that module.
macro_rules! fields {
    ($text:ident, $markup:literal, $type:ty, $from_option:expr) => {
        pub(crate) mod $text {
            use super::{Deserialize, Deserializer, Markup, Message, Serialize, Serializer, Value};

            pub(crate) fn serialize<S: Serializer>(
                message: &$type,
                serializer: S,
            ) -> Result<S::Ok, S::Error> {
                #[derive(Serialize)]
                struct Fields<'a> {
                    $text: &'a str,
                    #[serde(rename = $markup, skip_serializing_if = "Option::is_none")]
                    markup: Option<&'a Markup>,
                }

                let fields = Option::<&Message>::from(message).map(|message| Fields {
                    $text: &message.text,
                    markup: message.stored_markup(),
                });
                fields.serialize(serializer)
            }

            pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
                deserializer: D,
            ) -> Result<$type, D::Error> {
                #[derive(Deserialize)]
                struct Fields {
                    $text: Option<String>,
                    #[serde(rename = $markup)]
                    markup: Option<Value>,
                }

                let fields = Fields::deserialize(deserializer)?;
                let message = fields
                    .$text
                    .map(|text| Message::from_stored(text, fields.markup));
                Ok($from_option(message))
            }
        }
    };
}

fields!(message, "markup", Option<Message>, std::convert::identity);
fields!(
    retry,
    "retryMarkup",
    Option<Message>,
    std::convert::identity
);
fields!(cause, "causeMarkup", Message, Option::unwrap_or_default);

impl Serialize for Message {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        #[derive(Serialize)]
        struct Fields<'a> {
            message: &'a str,
            #[serde(skip_serializing_if = "Option::is_none")]
            markup: Option<&'a Markup>,
        }

        let fields = Fields {
            message: &self.text,
            markup: self.stored_markup(),
        };
        fields.serialize(serializer)
    }
}

/// An absent text is an empty message.
impl<'de> Deserialize<'de> for Message {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        message::deserialize(deserializer).map(Option::unwrap_or_default)
    }
}

#[cfg(feature = "schema")]
impl schemars::JsonSchema for Message {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Message".into()
    }

    fn inline_schema() -> bool {
        true
    }

    fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
        schemars::json_schema!({
            "type": "object",
            "properties": {
                "message": {
                    "description": "What has happened, and what helps. Each command ends its line.",
                    "type": "string",
                },
                "markup": {
                    "description": "Parts of the message, for `cabloy`.",
                    "type": "object",
                    "x-kubernetes-preserve-unknown-fields": true,
                },
            },
        })
    }
}
