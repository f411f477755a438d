//! Chooses the pod for an attempt with `runOn: AnyPod`. The leader knows the other pods only from their answers to its
//! discoveries. It counts their open attempts, so that the work spreads evenly and no pod exceeds its limit.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use cabloy_model::files::agent_config::Revision;
use jiff::Timestamp;

use crate::any_pod::{ANSWER_LIFETIME, Answer, DISCOVERY_INTERVAL, Member};
use crate::command_slots::has_free;
use crate::runs::missing_route::Callee;
use crate::runs::saturating_add;

/// Time for which the first discovery delays claims. Otherwise a new leader would take all due runs itself.
const FIRST_ANSWERS: Duration = Duration::from_millis(100);

/// Stands for the leader among the processes. It has no offer, but takes its turn like a delegate.
const LEADER: &str = "";

/// A delegate's last answer.
#[derive(Clone, Debug)]
pub(super) struct Offer {
    pub(super) answer: Answer,
    /// Time at which it arrived. Its ticket was issued before.
    pub(super) received: Timestamp,
    is_withdrawn: bool,
}

/// Where an attempt can run.
#[derive(Debug)]
pub(super) enum Placement<'a> {
    Leader,
    Delegate(&'a Offer),
    /// No pod has capacity now, or answers may still arrive.
    Later,
    /// No pod may run the schedule.
    Nowhere,
}

/// What the choice of a place depends on.
#[derive(Clone, Copy, Debug)]
pub(super) struct Requirements<'a> {
    pub(super) workloads: &'a [String],
    /// Revisions that have answered the schedule with 404.
    pub(super) lacking_route: Option<&'a BTreeSet<Callee>>,
    /// Pod of the previous attempt.
    pub(super) avoid: Option<&'a str>,
    /// Revisions of the app, if this is a retry. A rollout deletes the pods of outdated ones next.
    pub(super) revisions: Option<&'a BTreeMap<String, Revision>>,
    /// Whether the run is a request to the app.
    pub(super) needs_port: bool,
    /// Number of open commands by process, if the run is one too.
    pub(super) commands: Option<&'a HashMap<&'a str, usize>>,
    /// Maximum number of calls in each pod.
    pub(super) limit: usize,
    pub(super) leader: &'a Member,
    /// Number of the leader's own calls, if it has capacity for another.
    pub(super) leader_calls: Option<usize>,
}

impl Requirements<'_> {
    fn allow(&self, member: &Member) -> bool {
        let mut lacking = self.lacking_route.into_iter().flatten();
        member.serves(self.workloads) && !lacking.any(|callee| callee.is(member))
    }

    fn have_slot_in(&self, answer: &Answer) -> bool {
        self.commands.is_none_or(|commands| {
            let open = commands.get(&*answer.member.process);
            has_free(answer.command_slots, open.copied().unwrap_or_default())
        })
    }
}

#[derive(Debug, Default)]
pub(super) struct DelegatePool {
    /// Offers by the UID of their pod.
    offers: BTreeMap<String, Offer>,
    /// Times of the first and the last of the discoveries that followed each other without a gap.
    discoveries: Option<(Timestamp, Timestamp)>,
    /// Processes of the open attempts on delegates, by schedule.
    open: HashMap<Arc<str>, Vec<String>>,
    /// Number of these attempts, by process.
    calls: HashMap<String, usize>,
    /// Number of the last choice of each process.
    chosen: HashMap<String, u64>,
    choices: u64,
    pub(super) is_leader_failing: bool,
    /// Address of a master that is out of memory, while no other one works.
    pub(super) full_master: Option<String>,
}

/// Returns the time between two times, even if a clock was set back.
fn between(one: Timestamp, other: Timestamp) -> Duration {
    one.duration_since(other).unsigned_abs()
}

impl DelegatePool {
    /// Returns whether a discovery is due, and counts it as made.
    pub(super) fn start_discovery_if_due(&mut self, now: Timestamp) -> bool {
        let first = match self.discoveries {
            Some((_, last)) if between(last, now) < DISCOVERY_INTERVAL => return false,
            Some((first, last)) if last < now && between(last, now) < ANSWER_LIFETIME => first,
            _ => now,
        };
        self.discoveries = Some((first, now));
        self.offers
            .retain(|_, offer| between(offer.answer.discovery_at, now) < ANSWER_LIFETIME);
        let mut chosen = std::mem::take(&mut self.chosen);
        let answering = self.processes();
        chosen.retain(|process, _| process == LEADER || answering.contains(process.as_str()));
        self.chosen = chosen;
        true
    }

    /// Returns the processes that have answered one of the last discoveries.
    pub(super) fn processes(&self) -> HashSet<&str> {
        self.offers
            .values()
            .map(|offer| &*offer.answer.member.process)
            .collect()
    }

    pub(super) fn last_discovery(&self) -> Option<Timestamp> {
        self.discoveries.map(|(_, last)| last)
    }

    /// Returns the time of the next discovery, or the end of the wait for the first answers.
    pub(super) fn wake(&self, now: Timestamp) -> Option<Timestamp> {
        let (first, last) = self.discoveries?;
        let first_answers_until = saturating_add(first, FIRST_ANSWERS);
        if now < first_answers_until {
            Some(first_answers_until)
        } else {
            Some(saturating_add(last, DISCOVERY_INTERVAL))
        }
    }

    pub(super) fn add(&mut self, answer: Answer, received: Timestamp) {
        let uid = answer.member.uid.clone();
        if self
            .offers
            .get(&uid)
            .is_none_or(|known| known.answer.discovery_at < answer.discovery_at)
        {
            let offer = Offer {
                answer,
                received,
                is_withdrawn: false,
            };
            self.offers.insert(uid, offer);
        }
    }

    pub(super) fn withdraw(&mut self, uid: &str) {
        if let Some(offer) = self.offers.get_mut(uid) {
            offer.is_withdrawn = true;
        }
    }

    /// Returns the offers that count at `now`.
    pub(super) fn offers(&self, now: Timestamp) -> impl Iterator<Item = &Offer> {
        self.offers.values().filter(move |offer| {
            !offer.is_withdrawn && between(offer.answer.discovery_at, now) < ANSWER_LIFETIME
        })
    }

    /// Chooses among the pods with free capacity. It prefers those whose runs succeed, then the newest revision for a
    /// retry, then another than that of the previous attempt, then the one with the fewest calls, and then the one that
    /// has waited longest.
    pub(super) fn place(&self, requirements: Requirements<'_>, now: Timestamp) -> Placement<'_> {
        let discovering_for = match self.discoveries {
            Some((first, last)) if between(last, now) < ANSWER_LIFETIME => between(first, now),
            _ => Duration::ZERO,
        };
        if discovering_for < FIRST_ANSWERS {
            return Placement::Later;
        }

        // The lowest rank wins, and an earlier element weighs more.
        let rank = |is_failing: bool, member: &Member, calls: usize, process: &str| {
            let is_outdated = requirements.revisions.is_some_and(|revisions| {
                revisions
                    .get(&member.revision)
                    .is_none_or(|revision| revision.outdated)
            });
            let made_previous_attempt = requirements.avoid == Some(&member.pod);
            let last_choice = self.chosen.get(process);
            (
                is_failing,
                is_outdated,
                made_previous_attempt,
                calls,
                last_choice,
            )
        };

        let offers = || {
            self.offers(now)
                .filter(|offer| requirements.allow(&offer.answer.member))
                .filter(|offer| !(requirements.needs_port && offer.answer.has_no_port))
        };
        let delegates = offers().filter_map(|offer| {
            let member = &offer.answer.member;
            let calls = self.calls.get(&member.process).copied().unwrap_or_default();
            let rank = rank(offer.answer.is_failing, member, calls, &member.process);
            let has_capacity =
                calls < requirements.limit && requirements.have_slot_in(&offer.answer);
            has_capacity.then_some((rank, Placement::Delegate(offer)))
        });
        let leader_serves = requirements.allow(requirements.leader);
        let leader = match requirements.leader_calls {
            Some(calls) if leader_serves => {
                let rank = rank(self.is_leader_failing, requirements.leader, calls, LEADER);
                Some((rank, Placement::Leader))
            }
            _ => None,
        };
        if let Some((_, best)) = delegates.chain(leader).min_by_key(|(rank, _)| *rank) {
            return best;
        }

        let are_pods_full = leader_serves || offers().next().is_some();
        let may_get_answers = discovering_for < ANSWER_LIFETIME;
        if are_pods_full || may_get_answers {
            Placement::Later
        } else {
            Placement::Nowhere
        }
    }

    /// Records that a delegate, or else the leader, gets an attempt of a schedule.
    pub(super) fn choose(&mut self, schedule: &Arc<str>, process: Option<&str>) {
        self.choices += 1;
        self.chosen
            .insert(process.unwrap_or(LEADER).to_owned(), self.choices);
        if let Some(process) = process {
            self.occupy(schedule, process);
        }
    }

    /// Replaces the open attempts of a schedule on delegates. They include those that former leaders have claimed.
    pub(super) fn set_open<'a>(
        &mut self,
        schedule: &Arc<str>,
        processes: impl Iterator<Item = &'a str>,
    ) {
        for process in self.open.remove(schedule).unwrap_or_default() {
            match self.calls.get_mut(&process) {
                Some(calls) if *calls > 1 => *calls -= 1,
                _ => _ = self.calls.remove(&process),
            }
        }
        for process in processes {
            self.occupy(schedule, process);
        }
    }

    /// Returns the number of open attempts of some schedules, by process.
    pub(super) fn count_open(&self, is_counted: impl Fn(&str) -> bool) -> HashMap<&str, usize> {
        let mut counts = HashMap::new();
        for (_, processes) in self.open.iter().filter(|(name, _)| is_counted(name)) {
            for process in processes {
                *counts.entry(process.as_str()).or_default() += 1;
            }
        }
        counts
    }

    /// Returns whether a delegate that may run a schedule with these `workloads` has no room for another command.
    pub(super) fn has_full_container(&self, workloads: &[String]) -> bool {
        self.offers.values().any(|Offer { answer, .. }| {
            answer.member.serves(workloads) && !has_free(answer.command_slots, 0)
        })
    }

    /// Returns whether the pods of a workload have answered, and none of them has a port.
    pub(super) fn has_no_port(&self, workload: &str) -> bool {
        let mut answers = self
            .offers
            .values()
            .map(|offer| &offer.answer)
            .filter(|answer| answer.member.workload == workload)
            .peekable();
        answers.peek().is_some() && answers.all(|answer| answer.has_no_port)
    }

    /// Returns whether an attempt is open on a delegate.
    pub(super) fn has_open(&self) -> bool {
        !self.open.is_empty()
    }

    fn occupy(&mut self, schedule: &Arc<str>, process: &str) {
        self.open
            .entry(Arc::clone(schedule))
            .or_default()
            .push(process.to_owned());
        *self.calls.entry(process.to_owned()).or_default() += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failing_leader_gets_runs_last() {
        let leader = Member {
            elect: true,
            ..Member::default()
        };
        let now = Timestamp::UNIX_EPOCH + FIRST_ANSWERS;
        let mut delegate_pool = DelegatePool::default();
        delegate_pool.start_discovery_if_due(Timestamp::UNIX_EPOCH);
        let member = Member {
            process: "other".into(),
            ..leader.clone()
        };
        delegate_pool.add(
            Answer {
                member,
                discovery_at: now,
                ticket: 1,
                is_failing: false,
                has_no_port: false,
                command_slots: None,
            },
            now,
        );
        delegate_pool.choose(&"a".into(), Some("other"));
        let requirements = Requirements {
            revisions: None,
            needs_port: true,
            commands: None,
            workloads: &[],
            lacking_route: None,
            avoid: None,
            limit: 9,
            leader: &leader,
            leader_calls: Some(0),
        };
        assert!(matches!(
            delegate_pool.place(requirements, now),
            Placement::Leader
        ));
        delegate_pool.is_leader_failing = true;
        assert!(matches!(
            delegate_pool.place(requirements, now),
            Placement::Delegate(_)
        ));
    }

    #[test]
    fn the_wait_for_first_answers_starts_again_after_a_gap_or_if_the_clock_is_set_back() {
        let at = |ms| Timestamp::from_millisecond(ms).unwrap();
        for (now, wake) in [
            (5_999, 6_000),
            (6_000, 7_000),
            (6_999, 7_999),
            (7_000, 7_100),
            (4_000, 4_100),
        ] {
            let mut delegate_pool = DelegatePool::default();
            delegate_pool.start_discovery_if_due(at(5_000));
            delegate_pool.start_discovery_if_due(at(now));
            assert_eq!(delegate_pool.wake(at(now)), Some(at(wake)), "{now}");
        }
    }
}
