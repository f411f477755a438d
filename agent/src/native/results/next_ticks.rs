//! Reads from the queue of one tenant which tick of a schedule is next. No I/O.
//!
//! Each tenant has its own queue, and BullMQ knows a schedule there only by a key. The status shows each schedule once,
//! by its name, with the earliest tick of all tenants.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use cabloy_model::reports::agent_status::NativeTimetable;
use cabloy_model::task_id::native_name;
use jiff::Timestamp;

use super::schedule_state::{NativeJob, Observed};
use super::tenant_ticks::TenantTicks;
use crate::bullmq::schedule::JobTemplate;
use crate::bullmq::version::{BullMqVersion, name_of};
use crate::native::schedules::state::QueueState;

/// State of the job for the next tick of a schedule.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum NextJob {
    #[default]
    Exists,
    Missing,
    /// The schedule wants no further job.
    Ended,
}

/// Queue of one tenant with native schedules.
pub(super) struct TenantQueue<'a> {
    pub name: &'a str,
    pub tenant: &'a str,
    pub version: BullMqVersion,
    /// Next tick of each schedule, by key.
    pub ticks: &'a BTreeMap<String, i64>,
    pub state: &'a QueueState,
    /// Start of a move of the queues that is open, or has just ended.
    pub move_start: Option<Timestamp>,
}

pub(super) fn time(millisecond: i64) -> Timestamp {
    Timestamp::from_millisecond(millisecond).unwrap_or_default()
}

impl<'a> TenantQueue<'a> {
    /// Returns the name for people, from the key of a schedule or the name of its jobs.
    pub(super) fn schedule_of(&self, key: &str) -> Option<String> {
        let name = name_of(key).strip_prefix(self.tenant)?.strip_prefix('.')?;
        self.version
            .schedule_name(name)
            .map(|name| native_name(&name))
    }

    /// Returns the key of each schedule, by its name.
    ///
    /// If CabloyJS 4 itself writes a changed schedule, the key of the old timetable stays until its next tick, so one
    /// name has two keys. The key that has appeared last wins. A new leader sees both for the first time in the same
    /// poll, and takes the key with the earlier tick: that tick either runs, or removes the old timetable.
    pub(super) fn keys(&self) -> BTreeMap<String, &'a String> {
        let mut ticks: Vec<_> = self.ticks.iter().collect();
        ticks.sort_by_cached_key(|(key, tick)| {
            let seen_at = self.state.seen.get(*key).map(|seen| seen.at);
            (seen_at, Reverse(**tick))
        });
        // The map keeps the last key for each name.
        ticks
            .into_iter()
            .filter_map(|(key, _)| Some((self.schedule_of(key)?, key)))
            .collect()
    }

    pub(super) fn template(&self, key: &str) -> Option<&'a JobTemplate> {
        self.state.templates.get(key)
    }

    /// Returns the time at which the job of a schedule's next tick is due.
    pub(super) fn due(&self, key: &str) -> i64 {
        let offset = self
            .template(key)
            .map_or(0, |template| template.offset(self.version));
        self.ticks[key].saturating_add(offset)
    }

    /// Adds this tenant to the observation of a schedule. `active` has the jobs that workers have taken, oldest first.
    pub(super) fn add_to(
        &self,
        observed: &mut Observed,
        (name, key): (&str, &str),
        next_job: NextJob,
        active: &[NativeJob],
        now: i64,
    ) {
        observed.is_moving = self.move_start.is_some();
        let timetable = timetable(key);
        if *observed.timetable.get_or_insert_with(|| timetable.clone()) != timetable {
            observed.has_mixed_timetables = true;
        }
        let jobs_of_schedule = active.iter().filter(|job| job.schedule == name);
        observed.active.extend(jobs_of_schedule.cloned());
        if next_job == NextJob::Ended {
            observed.tenants.insert(self.tenant.to_owned(), None);
            return;
        }

        let next = time(self.ticks[key]);
        let first = self
            .state
            .seen
            .get(key)
            .map_or(next, |seen| time(seen.tick));
        let ticks = TenantTicks { first, next };
        observed.tenants.insert(self.tenant.to_owned(), Some(ticks));

        // The schedule's next tick is the earliest of all tenants.
        let due = time(self.due(key));
        if observed.next.is_none_or(|earliest| due < earliest) {
            observed.next = Some(due);
        }
        self.record_delay(observed, (name, key), next_job, active, now);
    }
}

/// Reads the end of a key: `<time zone>:<interval or cron expression>`.
fn timetable(key: &str) -> NativeTimetable {
    let mut parts = key.rsplit(':').map(str::to_owned);
    let pattern = parts.next().unwrap_or_default();
    let time_zone = parts.next().filter(|zone| !zone.is_empty());
    match pattern.parse() {
        Ok(interval) => NativeTimetable::Every(interval),
        Err(_) => NativeTimetable::Cron { pattern, time_zone },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::native::schedules::state::{QueueSnapshot, Snapshot, WatchState};

    const DAILY: &str = ".shop.bill::::0 3 * * *";
    const HOURLY: &str = ".shop.bill::::0 * * * *";

    /// Returns the key that stands for the schedule after these polls.
    fn key_after(polls: &[&[(&str, i64)]]) -> String {
        let mut state = WatchState::default();
        let mut snapshot = Snapshot::default();
        for ticks in polls {
            let queue = QueueSnapshot {
                schedules: ticks
                    .iter()
                    .map(|(key, tick)| ((*key).into(), *tick))
                    .collect(),
                found: Vec::new(),
            };
            snapshot.now += 1;
            snapshot.queues.insert("queue".into(), queue);
            state.observe(&mut snapshot);
        }
        let queue = TenantQueue {
            name: "queue",
            tenant: "",
            version: BullMqVersion::V2,
            ticks: &snapshot.queues["queue"].schedules,
            state: &state.queues["queue"],
            move_start: None,
        };
        queue.keys()["app/shop.bill"].clone()
    }

    #[test]
    fn of_two_timetables_the_newer_one_counts_or_else_the_next_one() {
        let both = &[(DAILY, 900), (HOURLY, 100)];
        assert_eq!(key_after(&[&[(HOURLY, 100)], both]), DAILY);
        assert_eq!(key_after(&[&[(DAILY, 900)], both]), HOURLY);
        assert_eq!(key_after(&[both]), HOURLY);
        assert_eq!(key_after(&[&[(DAILY, 100), (HOURLY, 900)]]), DAILY);
        // An undo brings the first timetable back.
        assert_eq!(key_after(&[&[(DAILY, 900)], &[(HOURLY, 100)], both]), DAILY);
    }
}
