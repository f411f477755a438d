//! Draws faults of agents, servers, links and clocks from a seed.

use std::fmt::{self, Display};
use std::time::Duration;

use clap::ValueEnum;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use crate::network::Lost;

/// A kind of fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub enum Kind {
    /// An agent is paused. Its app continues.
    AgentPause,
    /// Agent and app are paused together, as on a paused machine.
    PodPause,
    /// The same during a call, after the app has read and before it writes.
    CallPause,
    /// An app is paused. Its agent continues.
    AppPause,
    /// An agent is killed and restarts. Its app continues.
    AgentKill,
    /// Agent and app are killed and restart.
    PodKill,
    /// An agent shuts down gracefully and restarts.
    AgentStop,
    /// A server is paused.
    ServerPause,
    /// All servers except one are paused.
    MajorityPause,
    /// A server accepts scripts and writes, but does not execute them.
    ClientPause,
    /// A server is killed and restarts with all its data, under a new run id.
    ServerKill,
    /// A server is killed and restarts empty.
    ServerEmpty,
    /// A server is killed and restarts with older data.
    ServerOld,
    /// A server is flushed while it runs.
    ServerFlush,
    /// Links between agents and servers lose messages in one or both directions, or are taken down.
    Partition,
    /// The clocks of one or several servers jump by up to five seconds, and later back.
    ClockShift,
    /// The clocks jump by an hour.
    ClockHour,
    /// All servers are flushed at once.
    AllFlush,
    /// All servers are killed and restart empty.
    AllEmpty,
    /// All servers are killed and restart with all their data.
    AllKill,
    /// Sentinels replace the first server by its replica, while it still takes writes.
    PlannedFailover,
}

/// Faults of one lane happen one after another. The lanes run in parallel.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Lane {
    /// Faults of agents and apps, one pod at a time.
    Pods,
    /// Faults of servers.
    Servers,
    /// Faults of links.
    Links,
    /// Faults of the servers' clocks.
    Clocks,
}

impl Lane {
    /// All lanes.
    pub const ALL: [Self; 4] = [Self::Pods, Self::Servers, Self::Links, Self::Clocks];
}

impl Kind {
    /// Returns the lane of this kind.
    #[must_use]
    pub fn lane(self) -> Lane {
        match self {
            Self::AgentPause
            | Self::PodPause
            | Self::CallPause
            | Self::AppPause
            | Self::AgentKill
            | Self::PodKill
            | Self::AgentStop => Lane::Pods,
            Self::Partition => Lane::Links,
            Self::ClockShift | Self::ClockHour => Lane::Clocks,
            _ => Lane::Servers,
        }
    }

    /// Returns whether a server is amnesiac afterwards, and cannot vote until it is seeded.
    #[must_use]
    pub fn loses_memory(self) -> bool {
        matches!(
            self,
            Self::ServerKill
                | Self::ServerEmpty
                | Self::ServerOld
                | Self::ServerFlush
                | Self::PlannedFailover
        )
    }

    /// Returns whether the fault affects the data of all servers at once. Then only agents have the records.
    #[must_use]
    pub fn is_total(self) -> bool {
        matches!(self, Self::AllFlush | Self::AllEmpty | Self::AllKill)
    }

    /// Returns all kinds that leave the data of a majority intact, if they happen one after another.
    ///
    /// `ClockHour` is excluded. It makes an hour of ticks run early, so after the correction no tick is due for an
    /// hour. So is `PlannedFailover`: sentinels would react to the other faults of servers, links and clocks too.
    #[must_use]
    pub fn usual() -> Vec<Self> {
        let usual = |kind: &Self| {
            !kind.is_total() && ![Self::ClockHour, Self::PlannedFailover].contains(kind)
        };
        Self::value_variants()
            .iter()
            .copied()
            .filter(usual)
            .collect()
    }
}

impl Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.to_possible_value();
        f.write_str(name.as_ref().map_or("", |name| name.get_name()))
    }
}

/// How links fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cut {
    /// The pod loses messages to or from the servers in the mask.
    Pod(Lost),
    /// Each pod loses messages to or from different servers.
    Each(Lost),
    /// The pod's only link is taken down.
    Unplug,
}

/// A fault with all its parameters. Each kind draws all of them, even if it needs only some. So the next fault does not
/// depend on the kind.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Fault {
    /// Kind of the fault.
    pub kind: Kind,
    /// True if it affects the leader, if there is one, instead of `target`.
    pub leader: bool,
    /// Index of the pod or server, modulo their number.
    pub target: usize,
    /// Set of servers. See [`Fault::strikes`].
    pub mask: u32,
    /// How the links fail.
    pub cut: Cut,
    /// Jump of the clocks, in milliseconds.
    pub shift: i64,
    /// Duration, in leases.
    pub lasts: f64,
    /// Pause before it in its lane, in leases.
    pub rest: f64,
}

impl Fault {
    /// Returns whether the fault affects this server. It affects at least one.
    #[must_use]
    pub fn strikes(&self, server: usize, servers: usize) -> bool {
        let sets = (1 << servers) - 1;
        (self.mask % sets + 1) >> server & 1 == 1
    }

    /// Converts a number of leases to a duration.
    #[must_use]
    pub fn span(leases: f64, ttl: Duration) -> Duration {
        ttl.mul_f64(leases)
    }
}

impl Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            kind,
            leader,
            target,
            mask,
            cut,
            shift,
            lasts,
            ..
        } = self;
        write!(f, "{kind} for {lasts:.2} leases")?;
        match kind.lane() {
            Lane::Pods if *leader => write!(f, " of the leader, else of pod {target}"),
            Lane::Pods => write!(f, " of pod {target}"),
            Lane::Servers if kind.is_total() || *kind == Kind::PlannedFailover => Ok(()),
            Lane::Servers => write!(f, " of server {target}"),
            Lane::Links => write!(f, " {cut:?} of pod {target}, servers {mask}"),
            Lane::Clocks => write!(f, " of servers {mask} by {shift} ms"),
        }
    }
}

/// Endless sequence of the faults of a lane. The same seed and kinds give the same sequence.
#[derive(Debug)]
pub struct Faults {
    rng: StdRng,
    kinds: Vec<Kind>,
}

impl Faults {
    /// Creates the sequence. Ignores kinds of other lanes.
    #[must_use]
    pub fn new(seed: u64, lane: Lane, kinds: &[Kind]) -> Self {
        let kinds = kinds
            .iter()
            .copied()
            .filter(|kind| kind.lane() == lane)
            .collect();
        // Each lane needs its own seed.
        let seed = seed.wrapping_add((lane as u64) << 56);
        Self {
            rng: StdRng::seed_from_u64(seed),
            kinds,
        }
    }
}

impl Iterator for Faults {
    type Item = Fault;

    fn next(&mut self) -> Option<Fault> {
        if self.kinds.is_empty() {
            return None;
        }
        let rng = &mut self.rng;
        let lost = [Lost::Requests, Lost::Replies, Lost::Both, Lost::Both][rng.random_range(0..4)];
        // Shorter than a lease, about as long, and much longer.
        let far = [100, 300, 700, 2_000, 5_000][rng.random_range(0..5)];
        let kind = self.kinds[rng.random_range(0..self.kinds.len())];
        let far = if kind == Kind::ClockHour {
            3_600_000
        } else {
            far
        };
        Some(Fault {
            kind,
            leader: rng.random_bool(0.7),
            target: rng.random_range(0..60),
            mask: rng.random_range(0..1000),
            cut: [Cut::Pod(lost), Cut::Each(lost), Cut::Unplug][rng.random_range(0..3)],
            shift: if rng.random_bool(0.5) { far } else { -far },
            lasts: rng.random_range(0.1..2.5),
            rest: rng.random_range(0.1..1.5),
        })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn a_seed_repeats_and_another_does_not() {
        let kinds = Kind::usual();
        let drawn = |seed, lane| Faults::new(seed, lane, &kinds).take(50).collect::<Vec<_>>();
        for lane in Lane::ALL {
            assert_eq!(drawn(1, lane), drawn(1, lane));
            assert_ne!(drawn(1, lane), drawn(2, lane));
            assert!(
                drawn(1, lane)
                    .iter()
                    .all(|fault| fault.kind.lane() == lane && !fault.kind.is_total())
            );
        }
        assert_eq!(Faults::new(1, Lane::Links, &[Kind::PodKill]).next(), None);
    }

    #[test]
    fn at_least_one_server_is_struck_and_all_sets_are_drawn() {
        let sets: BTreeSet<Vec<bool>> = Faults::new(1, Lane::Clocks, &[Kind::ClockShift])
            .take(200)
            .map(|fault| (0..3).map(|server| fault.strikes(server, 3)).collect())
            .collect();
        assert_eq!(sets.len(), 7);
        assert!(!sets.contains(&vec![false; 3]));
    }
}
