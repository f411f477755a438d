//! Reads the body of a response to its end, in bounded memory.
//!
//! A `CabloyJS` 4 app reports a failure in the field `code` of a body of any length. That field may follow a long one.
//! So the reader follows the structure of the JSON text, and keeps only the member that it is reading.

use cabloy_engine::runs::Output;
use cabloy_model::reports::history::MAX_OUTPUT;
use serde_json::Value;

/// Maximum number of bytes that are kept from the start of a body, for messages.
const MAX_START: usize = 4 * 1024;

/// Maximum number of bytes that are kept from a member of the outermost object.
const MAX_MEMBER: usize = 256;

const CODE: &[u8] = br#""code":"#;

const BYTE_ORDER_MARK: [u8; 3] = [0xEF, 0xBB, 0xBF];

/// The parts of a body that the agent uses.
#[derive(Debug, Default)]
pub struct Body {
    /// First bytes of the body.
    pub(super) start: Vec<u8>,
    /// The body is not made of JSON objects, so it has no code.
    is_text: bool,
    depth: u64,
    in_string: bool,
    is_escaped: bool,
    /// Member of the outermost object that is being read, without white space between its parts.
    member: Vec<u8>,
    /// Value of `code` in the last object. An app may send several objects to report its progress.
    code: Option<Vec<u8>>,
}

/// Value of the field `code`.
#[derive(Debug, PartialEq)]
pub(super) enum Code {
    /// The body has no code, or code 0.
    Fine,
    /// The app reports a failure with this code.
    Failure(Value),
    /// The body ends in the middle of an object, or its code is not JSON.
    Unreadable,
}

impl Body {
    /// Reads the next part of the body.
    pub fn push(&mut self, data: &[u8]) {
        let capacity = MAX_START - self.start.len();
        self.start
            .extend_from_slice(&data[..data.len().min(capacity)]);
        for byte in data {
            if self.is_text {
                return;
            }
            self.read(*byte);
        }
    }

    fn read(&mut self, byte: u8) {
        if self.in_string {
            // An unescaped quote ends the string. A backslash escapes the next byte, unless it is escaped itself.
            self.in_string = self.is_escaped || byte != b'"';
            self.is_escaped = !self.is_escaped && byte == b'\\';
            return self.keep(byte);
        }
        match (self.depth, byte) {
            _ if byte.is_ascii_whitespace() => {}
            // A new object starts, and only the code of the last one counts.
            (0, b'{') => {
                self.depth = 1;
                self.code = None;
            }
            (0, _) => self.is_text = !BYTE_ORDER_MARK.contains(&byte),
            // A member of the outermost object ends.
            (1, b',' | b'}') => {
                if let Some(code) = self.member.strip_prefix(CODE) {
                    self.code = Some(code.to_vec());
                }
                self.member.clear();
                if byte == b'}' {
                    self.depth = 0;
                }
            }
            _ => {
                match byte {
                    b'"' => self.in_string = true,
                    b'{' | b'[' => self.depth += 1,
                    b'}' | b']' if self.depth > 1 => self.depth -= 1,
                    _ => {}
                }
                self.keep(byte);
            }
        }
    }

    fn keep(&mut self, byte: u8) {
        if self.member.len() < MAX_MEMBER {
            self.member.push(byte);
        }
    }

    /// Returns the start of the body as text, for the history. `None` if it is empty.
    pub(super) fn output(&self) -> Option<Output> {
        let text = String::from_utf8_lossy(&self.start);
        let text = &text[..text.floor_char_boundary(MAX_OUTPUT)];
        (!text.is_empty()).then(|| text.into())
    }

    /// Returns the code of a body that was read to its end.
    pub(super) fn code(&self) -> Code {
        match self.code.as_deref().map(serde_json::from_slice::<Value>) {
            Some(Ok(code)) if !code.is_null() && code.as_i64() != Some(0) => Code::Failure(code),
            Some(Err(_)) => Code::Unreadable,
            None | Some(Ok(_)) if self.depth > 0 => Code::Unreadable,
            None | Some(Ok(_)) => Code::Fine,
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    fn code(text: &str, part: usize) -> Code {
        let mut body = Body::default();
        text.as_bytes()
            .chunks(part)
            .for_each(|chunk| body.push(chunk));
        assert!(body.start.len() <= MAX_START && body.member.len() <= MAX_MEMBER);
        body.code()
    }

    #[test]
    fn the_code_is_found_wherever_it_stands() {
        let long = "x".repeat(70_000);
        for text in [
            format!(r#"{{"code":1001,"data":"{long}"}}"#),
            format!(r#"{{"data":{{"code":0,"a":["{long}\"}}"]}}, "code" : 1001}}"#),
            "\u{feff} {\"code\":1001}\n".to_owned(),
            "{\"code\":0,\"step\":1}\n{\"code\":1001}\n".to_owned(),
        ] {
            assert_eq!(code(&text, 1_000), Code::Failure(json!(1001)), "{text:.60}");
        }
    }

    #[test]
    fn only_a_complete_body_is_fine_without_a_code() {
        for text in ["", "ok", "<p>{</p>", r#"[{"code":1}]"#, "{}", "{step 1}"] {
            assert_eq!(code(text, 1), Code::Fine, "{text}");
        }
        for text in [r#"{"data":"abc"#, r#"{"code":0,"data":["#, r#"{"code":x}"#] {
            assert_eq!(code(text, 1), Code::Unreadable, "{text}");
        }
    }

    fn values() -> impl Strategy<Value = Value> {
        let text = r#"[a{}\[\],:"\\ é]{0,8}"#;
        let plain = prop_oneof![text.prop_map(Value::from), (0..3).prop_map(Value::from)];
        plain.prop_recursive(2, 6, 2, |inner| {
            let members = prop::collection::btree_map("code|a|z", inner.clone(), 0..3);
            prop_oneof![
                prop::collection::vec(inner, 0..3).prop_map(Value::from),
                members.prop_map(|members| json!(members)),
            ]
        })
    }

    proptest! {
        #[test]
        fn the_code_is_the_one_that_a_parser_finds(
            members in prop::collection::btree_map("code|codes|a|z", values(), 0..4),
            part in 1_usize..20,
        ) {
            let expected = match members.get("code") {
                Some(code) if *code != 0 => Code::Failure(code.clone()),
                _ => Code::Fine,
            };
            prop_assert_eq!(code(&format!("{:#}", json!(members)), part), expected);
        }
    }
}
