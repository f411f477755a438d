//! Decides when a leader resigns because its configuration is outdated.
//!
//! Edits reach an agent only through kubelet. If its node loses the API server but not Redis, a leader would go on for
//! ever with old schedules and an old release. So agents compare the versions of their configurations in Redis:
//!
//! 1. The leader announces its version, with the token of its term.
//! 2. A follower whose version the leader has not reached for [`MAX_LAG`] announces its own.
//! 3. An agent that reads a higher version than its own from such a follower is outdated, and does not lead.
//! 4. It stays outdated until it has that version, or until no agent announces a higher one than its own.
//!
//! Only agents that can run schedules announce, so a leader resigns only if it has a successor. A follower that has
//! seen the leader reach its version sends nothing, so the load on Redis does not grow with the pods.

use std::time::Duration;

use cabloy_redlock::clock::Instant;
use serde::{Deserialize, Serialize};

use crate::safeguards::{Rule, Rules};

/// Time for which a leader may lack the version of another candidate. Kubelet normally needs some seconds. With one
/// round of each agent and the election, the handover is over within a minute.
pub const MAX_LAG: Duration = Duration::from_secs(40);

/// Time after which an announcement expires. It outlasts the loss of one renewal.
pub const LIFETIME: Duration = Duration::from_secs(25);

/// Interval between two rounds of the leader.
const LEADER_INTERVAL: Duration = Duration::from_secs(10);

/// Interval between two rounds of another agent. Most of them send nothing.
const FOLLOWER_INTERVAL: Duration = Duration::from_secs(5);

/// What an agent knows of itself at the start of a round.
#[derive(Clone, Copy, Debug)]
pub struct OwnState {
    /// Version of its configuration. With 0, it takes no part.
    pub version: u64,
    /// Whether it would run the schedules as leader.
    pub can_run_schedules: bool,
    /// Whether it leads.
    pub is_leading: bool,
    /// Token of the current leader, as far as it knows.
    pub leader_token: Option<u64>,
}

impl OwnState {
    /// Returns the time until the next round.
    #[must_use]
    pub fn interval(&self) -> Duration {
        if self.is_leading {
            LEADER_INTERVAL
        } else {
            FOLLOWER_INTERVAL
        }
    }
}

/// Announcement of a leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LeaderVersion {
    /// Token of its term.
    pub token: u64,
    /// Version of its configuration.
    pub version: u64,
}

/// The two announcements that Redis holds, or those that an agent writes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Announcements {
    /// That of the leader.
    pub leader: Option<LeaderVersion>,
    /// Version for which a follower has waited too long.
    pub follower: Option<u64>,
}

impl Announcements {
    /// Combines what two masters hold.
    #[must_use]
    pub fn merge(self, other: Self) -> Self {
        Self {
            leader: self.leader.max(other.leader),
            follower: self.follower.max(other.follower),
        }
    }
}

/// Compares the version of one agent with those of the others.
#[derive(Debug, Default)]
pub struct VersionMonitor {
    rules: Rules,
    /// Last announcement of a leader.
    leader: Option<LeaderVersion>,
    /// Oldest version of this agent that the leader has not reached, and the time since which that is so.
    awaited: Option<(u64, Instant)>,
    /// Highest version for which a follower has waited too long.
    overdue: u64,
    /// Highest version in the last announcements.
    announced: u64,
}

impl VersionMonitor {
    /// Creates a monitor that follows `rules`.
    #[must_use]
    pub fn with_rules(rules: Rules) -> Self {
        Self {
            rules,
            ..Self::default()
        }
    }

    /// Returns whether an agent with this version must leave the lease to others.
    #[must_use]
    pub fn is_outdated(&self, version: u64) -> bool {
        let has_newer_candidate =
            version < self.announced || !self.rules.enforce(Rule::LeadIfAlone);
        version > 0
            && version < self.overdue
            && has_newer_candidate
            && self.rules.enforce(Rule::ResignIfOutdated)
    }

    /// Starts a round. Returns what to write before the announcements are read, or `None` if the round needs no Redis.
    pub fn start_round(&mut self, own: OwnState, now: Instant) -> Option<Announcements> {
        if own.version == 0 {
            self.awaited = None;
            return None;
        }
        let only_reads = Announcements::default();
        // An agent that lacks an overdue version keeps reading, to know whether it may lead.
        let when_idle = (own.version < self.overdue).then_some(only_reads);
        let may_announce = own.can_run_schedules && !self.is_outdated(own.version);
        if own.is_leading || !may_announce {
            self.awaited = None;
        }
        if !may_announce {
            return when_idle;
        }
        if own.is_leading {
            let version = own.version;
            return Some(Announcements {
                leader: own
                    .leader_token
                    .map(|token| LeaderVersion { token, version }),
                follower: None,
            });
        }

        // The announcement of a former leader says nothing about the current one.
        let reached = match self.leader {
            Some(leader) if Some(leader.token) == own.leader_token => leader.version,
            _ => 0,
        };
        // Each version has its own time, so a leader that follows a stream of edits closely is not outdated.
        self.awaited.take_if(|(version, _)| *version <= reached);
        if own.version <= reached {
            return when_idle;
        }

        let (version, since) = *self.awaited.get_or_insert((own.version, now));
        if now.since(since) < MAX_LAG && self.rules.enforce(Rule::WaitForKubelet) {
            return Some(only_reads);
        }
        Some(Announcements {
            leader: None,
            follower: Some(version),
        })
    }

    /// Ends a round with what the masters hold.
    pub fn finish_round(&mut self, read: Announcements) {
        let of_follower = read.follower.unwrap_or_default();
        let of_leader = read.leader.map_or(0, |leader| leader.version);
        self.leader = read.leader;
        self.overdue = self.overdue.max(of_follower);
        // The follower for which a leader has resigned leads now, and announces as leader.
        self.announced = if self.rules.enforce(Rule::StayOutdated) {
            of_leader.max(of_follower)
        } else {
            of_follower
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: u64) -> Instant {
        Instant::default() + Duration::from_secs(second)
    }

    fn follower(version: u64, leader_token: u64) -> OwnState {
        OwnState {
            version,
            can_run_schedules: true,
            is_leading: false,
            leader_token: Some(leader_token),
        }
    }

    fn of_leader(token: u64, version: u64) -> Announcements {
        Announcements {
            leader: Some(LeaderVersion { token, version }),
            follower: None,
        }
    }

    /// Returns the version that a follower announces in a round, and then lets it read.
    fn round(
        monitor: &mut VersionMonitor,
        own: OwnState,
        second: u64,
        read: Announcements,
    ) -> Option<u64> {
        let written = monitor.start_round(own, at(second))?;
        monitor.finish_round(read);
        written.follower
    }

    #[test]
    fn the_wait_and_both_rounds_leave_time_for_a_handover_within_a_minute() {
        assert!(FOLLOWER_INTERVAL + MAX_LAG + LEADER_INTERVAL < Duration::from_mins(1));
    }

    #[test]
    fn a_follower_sends_nothing_once_the_leader_has_its_version() {
        let mut monitor = VersionMonitor::default();
        round(&mut monitor, follower(5, 1), 0, of_leader(1, 5));
        assert_eq!(monitor.start_round(follower(5, 1), at(600)), None);
        assert!(monitor.start_round(follower(5, 2), at(600)).is_some());
    }

    #[test]
    fn a_follower_announces_after_its_wait_also_if_another_outdated_agent_leads_meanwhile() {
        let mut monitor = VersionMonitor::default();
        let announced = [(0, 1), (30, 1), (39, 2), (40, 2)].map(|(second, token)| {
            round(
                &mut monitor,
                follower(6, token),
                second,
                of_leader(token, 5),
            )
        });
        assert_eq!(announced, [None, None, None, Some(6)]);
    }

    #[test]
    fn a_leader_that_is_always_one_edit_behind_is_not_outdated() {
        let mut monitor = VersionMonitor::default();
        for edit in 1..50 {
            let read = of_leader(1, edit);
            assert_eq!(
                round(&mut monitor, follower(edit + 1, 1), edit * 5, read),
                None
            );
        }
    }

    #[test]
    fn a_follower_that_cannot_run_schedules_or_has_no_version_announces_nothing() {
        let unready = OwnState {
            can_run_schedules: false,
            ..follower(6, 1)
        };
        for own in [unready, follower(0, 1)] {
            let mut monitor = VersionMonitor::default();
            for second in [0, 600] {
                assert_eq!(monitor.start_round(own, at(second)), None);
            }
        }
    }

    #[test]
    fn an_agent_is_outdated_until_it_has_the_version_or_nobody_else_has() {
        let mut monitor = VersionMonitor::default();
        monitor.finish_round(of_leader(1, 6));
        assert!(!monitor.is_outdated(5), "nobody has waited for it");

        monitor.finish_round(Announcements {
            leader: None,
            follower: Some(6),
        });
        assert_eq!(
            [0, 5, 6].map(|own| monitor.is_outdated(own)),
            [false, true, false]
        );
        monitor.finish_round(of_leader(2, 7));
        assert_eq!([5, 6].map(|own| monitor.is_outdated(own)), [true, false]);
        monitor.finish_round(Announcements::default());
        assert!(!monitor.is_outdated(5));
        monitor.finish_round(of_leader(3, 7));
        assert!(monitor.is_outdated(5), "it has still not caught up");
    }

    fn leader(version: u64, token: u64) -> OwnState {
        OwnState {
            is_leading: true,
            ..follower(version, token)
        }
    }

    #[test]
    fn a_leader_announces_its_version_every_ten_seconds_and_only_reads_once_it_is_outdated() {
        let intervals = [leader(5, 1), follower(5, 1)].map(|own| own.interval().as_secs());
        assert_eq!(intervals, [10, 5]);

        let mut monitor = VersionMonitor::default();
        assert_eq!(
            monitor.start_round(leader(5, 1), at(0)),
            Some(of_leader(1, 5))
        );
        monitor.finish_round(Announcements {
            leader: None,
            follower: Some(6),
        });
        assert_eq!(
            monitor.start_round(leader(5, 1), at(10)),
            Some(Announcements::default())
        );
    }

    #[test]
    fn the_wait_of_a_follower_starts_again_after_it_has_led() {
        let mut monitor = VersionMonitor::default();
        let rounds = [
            (0, follower(6, 1)),
            (10, leader(6, 2)),
            (40, follower(6, 3)),
            (80, follower(6, 3)),
        ];
        let announced =
            rounds.map(|(second, own)| round(&mut monitor, own, second, of_leader(1, 5)));
        assert_eq!(announced, [None, None, None, Some(6)]);
    }

    #[test]
    fn of_two_masters_the_later_term_and_the_higher_version_of_a_follower_count() {
        let one = Announcements {
            follower: Some(9),
            ..of_leader(1, 7)
        };
        let other = Announcements {
            follower: Some(8),
            ..of_leader(2, 6)
        };
        assert_eq!(
            one.merge(other),
            Announcements {
                follower: Some(9),
                ..other
            }
        );
    }
}
