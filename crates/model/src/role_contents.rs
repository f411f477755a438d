//! What each Redis role of an app holds, and what an edit of its server does with that.
//!
//! The name of a role does not say whether its keys may be lost: Vona keeps its sign-ins in role `cache`. So the
//! switchover, `cabloy plan`, the tests of a server, the advice and the manual all look it up here.

use crate::enums::Framework;
use crate::names::{
    BROADCAST_ROLE, CACHE_ROLE, DEFAULT_CONNECTION, QUEUE_ROLE, REDLOCK_ROLE, WORKER_ROLE,
};

/// Role of the app's caches of the database. Vona has `model` too.
pub const SUMMER_ROLE: &str = "summer";

/// Roles of `CabloyJS` 4, which are configured even if the resource does not list them.
pub const CABLOY4_ROLES: &[&str] = &[
    "auth",
    BROADCAST_ROLE,
    CACHE_ROLE,
    "io",
    "limiter",
    QUEUE_ROLE,
    REDLOCK_ROLE,
];

/// Roles of Vona. With one connection, role `default` does the work of all of them.
pub const VONA_ROLES: &[&str] = &[
    BROADCAST_ROLE,
    CACHE_ROLE,
    DEFAULT_CONNECTION,
    "io",
    "limiter",
    "model",
    QUEUE_ROLE,
    REDLOCK_ROLE,
    SUMMER_ROLE,
    WORKER_ROLE,
];

/// The most valuable data of a role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RoleContents {
    /// Locks of the app, and the agents' election.
    Locks,
    /// Jobs of BullMQ.
    Jobs,
    /// Sessions of users.
    SignIns,
    /// Which user has which socket.
    Sockets,
    /// Values that the app can compute again. `CabloyJS` 4 also keeps its live workers and startup flags there.
    Cache,
    /// Copies of rows. An outdated one is wrong, and a missing one is only slow.
    DatabaseCache,
    /// Live workers, their election and startup flags.
    Workers,
    /// Counters of rate limits.
    Counters,
    /// Pub/Sub, which stores nothing.
    Messages,
    /// Keys of the app's own code.
    Unknown,
}

/// What a switchover does with the data of a role, unless the resource writes `move`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Transfer {
    /// All keys with the role's prefix are copied.
    Copy,
    /// The keys have no prefix, so only those that the app writes from 10 s before the copy on are copied.
    CopyInUse,
    /// The role's prefix is emptied on the new server.
    Empty,
    /// There are no keys.
    Nothing,
    /// The role takes no part in the switchover. Its jobs move afterwards.
    MoveJobs,
}

impl Transfer {
    /// Returns the effect on a role, as the end of a sentence about its data.
    #[must_use]
    pub fn effect(self) -> &'static str {
        match self {
            Self::Copy => "are copied",
            Self::CopyInUse => "are copied as far as they are in use",
            Self::Empty => "start empty",
            Self::Nothing => "reach every pod",
            Self::MoveJobs => "move after the rollout",
        }
    }
}

impl RoleContents {
    /// Looks up a role. A `generic` app is assumed to use the names as CabloyJS 4 does.
    #[must_use]
    pub fn of(framework: Framework, role: &str) -> Self {
        let is_vona = framework == Framework::Vona;
        match role {
            REDLOCK_ROLE => Self::Locks,
            QUEUE_ROLE => Self::Jobs,
            CACHE_ROLE if is_vona => Self::SignIns,
            "auth" => Self::SignIns,
            "io" => Self::Sockets,
            SUMMER_ROLE => Self::DatabaseCache,
            "model" if is_vona => Self::DatabaseCache,
            CACHE_ROLE | "model" => Self::Cache,
            WORKER_ROLE if is_vona => Self::Workers,
            "limiter" => Self::Counters,
            BROADCAST_ROLE => Self::Messages,
            _ => Self::Unknown,
        }
    }

    /// Returns the name of the data for people, as a plural.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Locks => "locks",
            Self::Jobs => "jobs",
            Self::SignIns => "sign-ins",
            Self::Sockets => "sockets of users",
            Self::Cache => "cached values",
            Self::DatabaseCache => "caches of the database",
            Self::Workers => "heartbeats of workers",
            Self::Counters => "counters of limiters",
            Self::Messages => "broadcasts",
            Self::Unknown => "keys of the app",
        }
    }

    /// Returns what a switchover does with the data.
    #[must_use]
    pub fn transfer(self) -> Transfer {
        match self {
            Self::Locks
            | Self::SignIns
            | Self::Sockets
            | Self::Cache
            | Self::Workers
            | Self::Unknown => Transfer::Copy,
            Self::Counters => Transfer::CopyInUse,
            Self::DatabaseCache => Transfer::Empty,
            Self::Messages => Transfer::Nothing,
            Self::Jobs => Transfer::MoveJobs,
        }
    }

    /// Returns what can go wrong while some pods use the old server and others the new one.
    #[must_use]
    pub fn risk_of_split(self) -> &'static str {
        match self {
            Self::Locks => "two pods can hold the same lock",
            Self::Jobs => "jobs can wait until the rollout has ended",
            Self::SignIns => "users can be signed out",
            Self::Sockets => "users can miss pushes",
            Self::Cache | Self::DatabaseCache => "the app can serve outdated values",
            Self::Workers => "the app can elect two leaders",
            Self::Counters => "a limiter can let too much through",
            Self::Messages => "pods can miss broadcasts",
            Self::Unknown => "old and new pods do not see each other's keys",
        }
    }

    /// Returns whether the app computes the values again if they are missing.
    #[must_use]
    pub fn is_cache(self) -> bool {
        matches!(self, Self::Cache | Self::DatabaseCache)
    }

    /// Returns whether a loss is known to do no lasting harm. Otherwise the server must not evict the keys.
    #[must_use]
    pub fn may_be_lost(self) -> bool {
        self.is_cache() || matches!(self, Self::Counters | Self::Messages)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::framework_keys::usual_prefix;

    #[test]
    fn the_manual_says_of_each_role_what_the_table_says() {
        let manual = include_str!("../../../docs/guides/redis-moves.md");
        let cabloy4 = [CABLOY4_ROLES, &[SUMMER_ROLE]].concat();
        for (column, framework, roles) in [
            (1, Framework::Cabloy4, &cabloy4[..]),
            (2, Framework::Vona, VONA_ROLES),
        ] {
            for role in roles {
                let contents = RoleContents::of(framework, role);
                let sentence = format!("{} {}", contents.name(), contents.transfer().effect());
                let says_it = manual.lines().any(|row| {
                    let cells: Vec<_> = row.split('|').collect();
                    cells.len() > 3
                        && cells[column].contains(&format!("`{role}`"))
                        && cells[3].contains(&sentence)
                });
                assert!(says_it, "{framework:?} {role}: {sentence}");
            }
        }
    }

    #[test]
    fn the_framework_decides_whether_the_keys_of_a_role_may_be_lost() {
        for (framework, role, may_be_lost) in [
            (Framework::Vona, "cache", false),
            (Framework::Cabloy4, "cache", true),
            (Framework::Cabloy4, "queue", false),
            (Framework::Cabloy4, "limiter", true),
            (Framework::Cabloy4, "own", false),
        ] {
            let contents = RoleContents::of(framework, role);
            assert_eq!(contents.may_be_lost(), may_be_lost, "{contents:?}");
        }
    }

    #[test]
    fn the_roles_model_and_worker_have_their_special_meaning_only_in_vona() {
        let contents = |role| RoleContents::of(Framework::Cabloy4, role);
        assert_eq!(contents("model"), RoleContents::Cache);
        assert_eq!(contents("worker"), RoleContents::Unknown);
    }

    #[test]
    fn only_some_clients_of_a_framework_have_a_prefix() {
        for (framework, client, prefix) in [
            (Framework::Cabloy4, "auth", Some("auth_shop:")),
            (Framework::Cabloy4, "limiter", None),
            (Framework::Vona, "model", Some("model_shop:")),
            (Framework::Generic, "cache", None),
        ] {
            assert_eq!(usual_prefix(framework, "shop", client).as_deref(), prefix);
        }
    }
}
