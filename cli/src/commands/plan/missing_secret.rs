//! A Secret that the pods would lack, and what to do about it.

use std::fmt;

/// Secret that does not exist, or lacks keys.
#[derive(Debug)]
pub(super) struct MissingSecret {
    pub name: String,
    pub exists: bool,
    /// Keys that the resource names, and that the Secret lacks.
    pub keys: Vec<String>,
}

impl fmt::Display for MissingSecret {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let keys = self.keys.join(", ");
        if self.exists {
            write!(
                formatter,
                "it lacks key {keys}: add that, or correct the key in the file"
            )
        } else if self.keys.is_empty() {
            write!(
                formatter,
                "it does not exist: create it, or correct its name"
            )
        } else {
            write!(
                formatter,
                "it does not exist: create it with key {keys}, or correct its name"
            )
        }
    }
}
