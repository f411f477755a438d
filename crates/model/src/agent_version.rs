//! Decides whether an agent is too old for this operator and this `cabloy`.
//!
//! Only the agents of the last release run beside new ones. An older one can still return, because `kubectl rollout
//! undo` brings back the agent of an old `ReplicaSet`. Nothing restarts such a pod, since that would disturb an
//! emergency rollback. A person gets the command instead.

use semver::Version;

/// Oldest agent that understands all that this version writes.
pub const OLDEST_AGENT: Version = Version::new(0, 7, 0);

/// Returns whether a reported version is below [`OLDEST_AGENT`]. A text that is no version proves nothing.
#[must_use]
pub fn is_unsupported(version: &str) -> bool {
    Version::parse(version).is_ok_and(|version| version < OLDEST_AGENT)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_version_below_the_last_release_is_unsupported() {
        for (version, expected) in [
            ("0.1.0", true),
            ("0.6.12", true),
            ("0.7.0", false),
            (env!("CARGO_PKG_VERSION"), false),
            ("0.10.0", false),
            ("1.0.0-rc.1", false),
            ("", false),
        ] {
            assert_eq!(is_unsupported(version), expected, "{version}");
        }
    }
}
