//! JSON that the product only passes on, such as the body of a request.

use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;
use serde_json::value::{RawValue, to_raw_value};

/// Any JSON value, as compact text with sorted keys. A parsed value would need up to 100 times the memory.
#[derive(Clone, Debug)]
pub struct JsonText(Arc<RawValue>);

impl JsonText {
    /// Returns the text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        self.0.get()
    }
}

impl PartialEq for JsonText {
    fn eq(&self, other: &Self) -> bool {
        self.as_str() == other.as_str()
    }
}

impl From<Value> for JsonText {
    fn from(value: Value) -> Self {
        // Each value can be written.
        Self(to_raw_value(&value).unwrap_or_default().into())
    }
}

impl Serialize for JsonText {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for JsonText {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Value::deserialize(deserializer).map(Self::from)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn white_space_and_the_order_of_keys_do_not_count() {
        let read = |text| serde_json::from_str::<JsonText>(text).unwrap();
        let body = read(r#"{ "b": [1, 2], "a": null }"#);
        assert_eq!(body.as_str(), r#"{"a":null,"b":[1,2]}"#);
        assert_eq!(body, read(r#"{"a":null,"b":[1,2]}"#));
        assert_ne!(body, read(r#"{"a":null,"b":[2,1]}"#));
    }
}
