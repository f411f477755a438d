//! Requests of people for the schedules that the app itself declares.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

/// Name by which a suspension means all native schedules.
pub const ALL_NATIVE: &str = "app/*";

/// Requests for native schedules.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct NativeRequests {
    /// Names of suspended schedules, or [`ALL_NATIVE`].
    pub suspended: BTreeSet<String>,
    /// Open manual runs by schedule and id, each with the time at which the operator accepted it.
    pub triggers: BTreeMap<String, BTreeMap<String, Timestamp>>,
}

/// Returns whether these suspensions stop a native schedule.
#[must_use]
pub fn suspends(suspended: &BTreeSet<String>, name: &str) -> bool {
    suspended.contains(name) || suspended.contains(ALL_NATIVE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_native_schedule_is_suspended_by_its_name_or_with_all_native_ones() {
        for (part, expected) in [
            ("app/shop.pay", true),
            ("app/*", true),
            ("app/shop.mail", false),
            ("*", false),
        ] {
            let suspended = BTreeSet::from([part.to_owned()]);
            assert_eq!(suspends(&suspended, "app/shop.pay"), expected, "{part}");
        }
    }
}
