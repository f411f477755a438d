//! Reads lists item by item, so that one item of a later release does not make a whole report or file unreadable.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use super::agent_problem::Problem;
use crate::problem::ProblemKind;

/// Reads requests or their receipts, and skips the unreadable ones. Whoever has made such a request sees no receipt.
pub(crate) fn each_request<'de, D: Deserializer<'de>, T: DeserializeOwned>(
    deserializer: D,
) -> Result<Vec<T>, D::Error> {
    let items = Vec::<Value>::deserialize(deserializer)?;
    Ok(items
        .into_iter()
        .filter_map(|item| T::deserialize(item).ok())
        .collect())
}

/// Reads problems. An unreadable one stays a problem, because its absence would say that all is well.
///
/// # Errors
/// The value is no list.
pub fn each_problem<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Problem>, D::Error> {
    let unreadable = |_| Problem {
        reason: ProblemKind::Other,
        message: "a newer version reports a problem that this one cannot read: update the \
                  operator, the agents and cabloy to the same version"
            .into(),
        path: None,
    };
    let items = Vec::<Value>::deserialize(deserializer)?;
    Ok(items
        .into_iter()
        .map(|item| Problem::deserialize(item).unwrap_or_else(unreadable))
        .collect())
}
