//! The number of the format in agent files, boot `ConfigMaps` and the ledger.
//!
//! The number rises only if an older reader would misunderstand the contents. A new optional field needs no new number.

use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use crate::former;

/// The field `format` of a file. A file with a higher number than [`Format::NUMBER`] cannot be read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Format;

impl Format {
    /// Format that this version writes. `prelude.lua` of the agent and `preload.cjs` repeat it.
    pub const NUMBER: u64 = 2;

    /// Checks that this version understands the format of a file.
    ///
    /// # Errors
    /// The file has a higher number.
    pub fn check(file: &Value) -> serde_json::Result<()> {
        Option::<Self>::deserialize(&file["format"]).map(drop)
    }
}

impl Serialize for Format {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_u64(Self::NUMBER)
    }
}

impl<'de> Deserialize<'de> for Format {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match u64::deserialize(deserializer)? {
            ..=Self::NUMBER => Ok(Self),
            number => Err(D::Error::custom(format!(
                "a newer version wrote it in format {number}, and this version reads up to \
                 format {}",
                Self::NUMBER
            ))),
        }
    }
}

/// Returns a file of any release in the current format.
///
/// # Errors
/// The text is no JSON, or has a newer format.
pub fn json(text: &str) -> serde_json::Result<Value> {
    let mut json = serde_json::from_str(text)?;
    Format::check(&json)?;
    former::upgrade_file(&mut json)?;
    Ok(json)
}

/// Reads a file of any release.
///
/// # Errors
/// The file is invalid, or has a newer format.
pub fn read<T: DeserializeOwned>(text: &str) -> serde_json::Result<T> {
    // Most files need no copy as a `Value`.
    if !former::has_database_copies(text)
        && let Ok(file) = serde_json::from_str(text)
    {
        return Ok(file);
    }
    serde_json::from_value(json(text)?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::agent_config::{AgentFile, BootFile, LeaderFile};

    #[test]
    fn a_newer_format_is_named_before_anything_else_that_has_changed() {
        let newer = r#"{"app": [], "format": 3}"#;
        for error in [
            read::<AgentFile>(newer).err(),
            read::<LeaderFile>(newer).err(),
            read::<BootFile>(newer).err(),
        ] {
            let error = error.unwrap().to_string();
            assert!(error.contains("in format 3"), "{error}");
        }
    }

    #[test]
    fn a_file_without_a_number_is_read_and_gets_one() {
        let file: LeaderFile = read("{}").unwrap();
        assert_eq!(serde_json::to_string(&file).unwrap(), r#"{"format":2}"#);
    }

    #[test]
    fn the_database_copies_of_0_7_0_join_the_moves() {
        for (stored, expected) in [
            (r#"{"databaseCopies":[2]}"#, Some(r#"{"moves":[2]}"#)),
            (
                r#"{"moves":[1],"databaseCopies":[2]}"#,
                Some(r#"{"moves":[1,2]}"#),
            ),
            (r#"{"moves":[1],"databaseCopies":2}"#, None),
        ] {
            let file = read::<Value>(stored).ok().map(|file| file.to_string());
            assert_eq!(file.as_deref(), expected, "{stored}");
        }
    }

    #[test]
    fn a_file_of_the_present_format_is_read_as_it_is() {
        let text = r#"{"app":{"port":1},"format":2}"#;
        assert_eq!(json(text).unwrap().to_string(), text);
    }
}
