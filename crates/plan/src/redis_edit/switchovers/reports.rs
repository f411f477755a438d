//! Combines what the agents report about one switchover.
//!
//! Reports are some seconds old, and come from a sample of the pods. A commit and a void permit are final, so one report
//! of them is enough. A server counts as dead only if all agents agree.

use cabloy_model::switchover::{
    Commit, DEAD_AFTER, Delay, Outage, OutageCause, Stage, Switchover, SwitchoverProgress,
};
use jiff::{SignedDuration, Timestamp};

use crate::observed::{ObservedState, PollResult};

/// Reports of all agents about one switchover.
#[derive(Clone, Debug)]
pub struct SwitchoverReports<'a>(Vec<&'a SwitchoverProgress>);

impl<'a> SwitchoverReports<'a> {
    /// Collects the reports from the last answers of the agents.
    #[must_use]
    pub fn of(observed: &'a ObservedState, switchover: &Switchover) -> Self {
        let reports = observed
            .reports
            .values()
            .filter_map(PollResult::status)
            .flat_map(|status| &status.switchovers);
        Self(
            reports
                .filter(|report| report.id == switchover.id)
                .collect(),
        )
    }

    pub(crate) fn commit(&self) -> Option<&'a Commit> {
        self.0.iter().find_map(|report| report.commit.as_ref())
    }

    pub(super) fn obstacle(&self) -> Option<&'a str> {
        self.0.iter().find_map(|report| report.obstacle.as_deref())
    }

    /// Returns whether the permit of this stage can no longer lead to a commit.
    pub(crate) fn has_voided(&self, stage: &Stage) -> bool {
        stage.permit().is_some_and(|permit| self.is_void(permit))
    }

    fn is_void(&self, permit: &str) -> bool {
        self.0
            .iter()
            .any(|report| report.void_permit.as_deref() == Some(permit))
    }

    /// Returns the incarnation of the register. If it is outdated, agents report the permit as void.
    pub(super) fn incarnation(&self) -> Option<&'a str> {
        self.0
            .iter()
            .filter_map(|report| report.incarnation.as_deref())
            .find(|incarnation| !self.is_void(incarnation))
    }

    /// Records in `open` since when no agent has had contact with each server. Agents end with their pods, so none of
    /// them may have seen the whole outage.
    pub(super) fn record_contact(&self, open: &mut Switchover, now: Timestamp) {
        let reports = self.0.iter();
        let old = reports.clone().map(|report| &report.old_server_outage);
        let new = reports.map(|report| &report.new_server_outage);
        open.has_reached_old |= old.clone().any(Option::is_none);
        let old = Contact::of(old, open.has_reached_old);
        open.old_silent_since = old.silent_since(open.old_silent_since, now);
        // With a permit, the new server has answered at least once, because the permit is an incarnation that an agent
        // has read there.
        let new = Contact::of(new, open.stage.permit().is_some());
        open.new_silent_since = new.silent_since(open.new_silent_since, now);
    }

    pub(super) fn is_old_server_dead(&self, open: &Switchover, now: Timestamp) -> bool {
        is_dead(self.old_server_outage(), open.old_silent_since, now)
    }

    /// Returns whether no agent will read the register any more.
    pub(super) fn is_new_server_lost(&self, open: &Switchover, now: Timestamp) -> bool {
        let outage = self.new_server_outage();
        outage.as_ref().is_some_and(is_lasting_refusal)
            || is_dead(outage, open.new_silent_since, now)
    }

    /// Returns why new pods cannot use the old server, although it is not dead.
    pub(super) fn old_server_refusal(&self) -> Option<String> {
        let reported = self
            .0
            .iter()
            .find_map(|report| report.old_server_refusal.clone());
        // Only pods that borrow the server report a refusal. The others report only the outage.
        reported.or_else(|| Some(self.old_server_outage().filter(is_lasting_refusal)?.error))
    }

    /// Returns the outage of the old server, if no agent reaches it.
    #[must_use]
    pub fn old_server_outage(&self) -> Option<Outage> {
        self.common_outage(|report| report.old_server_outage.as_ref())
    }

    /// Returns the longest outage of the old server that any agent reports.
    #[must_use]
    pub fn longest_old_server_outage(&self) -> Option<&'a Outage> {
        self.0
            .iter()
            .filter_map(|report| report.old_server_outage.as_ref())
            .max_by_key(|outage| outage.seconds)
    }

    /// Returns the outage of the new server, if no agent reaches it.
    #[must_use]
    pub fn new_server_outage(&self) -> Option<Outage> {
        self.common_outage(|report| report.new_server_outage.as_ref())
    }

    /// Returns the outage of a server if all agents report one.
    ///
    /// The cause that says most about the server counts first. For example, an agent that lacks the Secret has never
    /// tried the server, so its outage counts only if no agent has the Secret. Among equal causes the longest outage
    /// counts, because an agent that has just started knows only of a short one.
    fn common_outage(
        &self,
        outage_of: impl Fn(&'a SwitchoverProgress) -> Option<&'a Outage>,
    ) -> Option<Outage> {
        let outages: Option<Vec<_>> = self.0.iter().copied().map(outage_of).collect();
        outages?
            .into_iter()
            .max_by_key(|outage| (outage.cause, outage.seconds))
            .cloned()
    }

    /// Returns the number of copied keys, if any agent reports.
    #[must_use]
    pub fn copied(&self) -> Option<u64> {
        self.0.iter().map(|report| report.copied).max()
    }

    /// Returns why the agent that copies has not committed yet.
    #[must_use]
    pub fn delay(&self) -> Option<&'a Delay> {
        self.0.iter().find_map(|report| report.delay.as_ref())
    }

    /// Returns whether the agent that copies is waiting because of keys that cannot be copied.
    #[must_use]
    pub fn can_skip_keys(&self) -> bool {
        self.0.iter().any(|report| report.can_skip_keys)
    }
}

/// What all agents together know about one server.
#[derive(Clone, Copy)]
enum Contact {
    /// The server answers an agent, perhaps with an error.
    Answers,
    /// It has not answered for this time.
    Silent(SignedDuration),
    /// No agent has tried it.
    Unknown,
}

impl Contact {
    /// Combines the outages that the agents report.
    ///
    /// If the server has answered during the switchover, the shortest outage counts, because it shows the last answer.
    /// Otherwise the longest one counts, because agents with shorter outages have only started later.
    fn of<'a>(outages: impl Iterator<Item = &'a Option<Outage>>, has_answered: bool) -> Self {
        let mut silences = Vec::new();
        for outage in outages {
            match outage.as_ref().map(|outage| (outage.cause, outage)) {
                Some((OutageCause::Unavailable, outage)) => silences.push(duration(outage)),
                Some((OutageCause::MissingSecret, _)) => {}
                Some((OutageCause::Refused | OutageCause::Unknown, _)) | None => {
                    return Self::Answers;
                }
            }
        }
        let silence = if has_answered {
            silences.into_iter().min()
        } else {
            silences.into_iter().max()
        };
        silence.map_or(Self::Unknown, Self::Silent)
    }

    fn silent_since(self, known: Option<Timestamp>, now: Timestamp) -> Option<Timestamp> {
        match self {
            Self::Answers => None,
            Self::Silent(silence) => known.or(now.checked_sub(silence).ok()),
            Self::Unknown => known,
        }
    }
}

fn duration(outage: &Outage) -> SignedDuration {
    SignedDuration::from_secs(i64::try_from(outage.seconds).unwrap_or(i64::MAX))
}

fn is_dead(outage: Option<Outage>, silent_since: Option<Timestamp>, now: Timestamp) -> bool {
    outage.is_some_and(|outage| outage.cause == OutageCause::Unavailable)
        && silent_since.is_some_and(|since| now.duration_since(since) >= DEAD_AFTER)
}

fn is_lasting_refusal(outage: &Outage) -> bool {
    outage.cause != OutageCause::Unavailable && duration(outage) >= DEAD_AFTER
}
