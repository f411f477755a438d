//! The secret for which an agent shows the app's texts.
//!
//! Any pod of the cluster reaches an agent's port, and an error of the app may quote a customer. So the operator draws a
//! token, and writes it to the agents' file and to the status of the resource. Whoever may read that has it, also while
//! the operator is down.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::syntax::digest::hex;

/// Header that has the token. The proxy of the API server would keep `Authorization` to itself.
pub const TOKEN_HEADER: &str = "cabloy-token";

/// Stands for a text of the app in an answer to a request without the token.
pub const LEFT_OUT: &str = "(left out without the header Cabloy-Token)";

/// Number of hexadecimal digits of a token.
const LENGTH: usize = 32;

/// Token of one resource. `Debug` does not show it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(transparent)]
pub struct AgentToken(String);

impl AgentToken {
    /// Creates a token from random bytes.
    #[must_use]
    pub fn from_random(bytes: [u8; 16]) -> Self {
        Self(hex(&[&bytes], LENGTH))
    }

    /// Returns the value of the header.
    #[must_use]
    pub fn expose(&self) -> &str {
        &self.0
    }

    /// Returns whether a request has this token. It compares hashes, so its duration reveals no digit.
    #[must_use]
    pub fn matches(&self, header: &[u8]) -> bool {
        hex(&[header], LENGTH) == hex(&[self.0.as_bytes()], LENGTH)
    }
}

impl fmt::Debug for AgentToken {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("AgentToken(***)")
    }
}
