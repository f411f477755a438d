//! Decides when a waiting tick of a native schedule is overdue. No I/O.
//!
//! All schedules of a tenant share a worker, so one slow run delays the others. The status of a delayed schedule
//! therefore names the run that it waits for.

use std::time::Duration;

use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::remedy::Remedy;
use cabloy_model::reports::agent_status::DelayedTick;
use jiff::Timestamp;

use super::next_ticks::{NextJob, TenantQueue, time};
use super::schedule_state::{NativeJob, Observed};

/// A tick may wait for one period of its schedule, but always for this long, in milliseconds.
pub(super) const MIN_ALLOWED_DELAY_MS: i64 = 60_000;

/// Longest time that a tick may wait, whatever its period, in milliseconds.
const MAX_ALLOWED_DELAY_MS: i64 = 300_000;

impl Observed {
    /// Does not report a tick from before a move as delayed during the first minute of the leader's watch.
    ///
    /// If the app returns to a server that it has used before, that server can still have the job of a tick that has
    /// run elsewhere since. Workers get this time to take the job. If it still waits afterwards, it is overdue.
    pub(super) fn excuse_tick_before(&mut self, move_start: Timestamp, watched_for: Duration) {
        if watched_for < Duration::from_millis(MIN_ALLOWED_DELAY_MS.unsigned_abs()) {
            self.delayed.take_if(|delayed| delayed.due < move_start);
        }
    }
}

impl TenantQueue<'_> {
    /// Records the tick of this tenant in `observed` if it has waited too long.
    pub(super) fn record_delay(
        &self,
        observed: &mut Observed,
        (name, key): (&str, &str),
        next_job: NextJob,
        active: &[NativeJob],
        now: i64,
    ) {
        let next = self.due(key);
        // If the app returns to a server that it has used before, that server still lists the ticks from the time when
        // the app left. Their jobs have moved away, so these ticks are not delayed.
        if next_job == NextJob::Missing && self.move_start.is_some_and(|start| time(next) < start) {
            return;
        }
        let jobs_of_schedule = || active.iter().filter(|job| job.schedule == name);

        // If two jobs of a schedule are active, the second one only waits for the lock of the first. So its tick is the
        // earliest one that has not really started.
        let due = jobs_of_schedule()
            .skip(1)
            .find_map(|job| job.tick)
            .map_or(next, Timestamp::as_millisecond);
        if !self.is_delayed(key, due, now) {
            return;
        }

        // The status shows the tenant that has waited longest.
        let is_oldest = observed
            .delayed
            .as_ref()
            .is_none_or(|other| time(due) < other.due);
        if is_oldest {
            let blocking = jobs_of_schedule().next().or(active.first());
            observed.delayed = Some(DelayedTick {
                due: time(due),
                cause: self.cause_of_delay(next_job, blocking),
            });
        }
    }

    fn is_delayed(&self, key: &str, due: i64, now: i64) -> bool {
        let delay = now - due;
        if delay <= MIN_ALLOWED_DELAY_MS {
            return false;
        }
        let period = self
            .template(key)
            .and_then(|template| template.next_after(due, Some(due)))
            .map_or(0, |following| following - due);
        delay > period.min(MAX_ALLOWED_DELAY_MS)
    }

    fn cause_of_delay(&self, next_job: NextJob, blocking: Option<&NativeJob>) -> Message {
        let subject = match self.tenant {
            "" => Message::from("it"),
            tenant => message!["for tenant ", Message::tenant(tenant), ", it"],
        };
        if next_job == NextJob::Missing {
            return message!(
                subject,
                " has no job in Redis, and no pod has added one again"
            );
        }
        let Some(NativeJob {
            schedule, start, ..
        }) = blocking
        else {
            return message![subject, " waits for a worker"]
                .suggesting("its queue", Remedy::Tenants);
        };
        match start {
            Some(start) => {
                message![
                    subject,
                    " waits behind {schedule}, which runs since ",
                    Message::second(*start)
                ]
            }
            None => message![subject, " waits behind {schedule}"],
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bullmq::{schedule::JobTemplate, version::BullMqVersion};
    use crate::native::schedules::state::QueueState;

    #[test]
    fn a_tick_that_waits_for_a_minute_names_its_tenant_and_the_run_that_blocks() {
        let key = "eu.acme.shop.restock::::3000";
        let ticks = &[(key.to_owned(), 3_000)].into();
        let state = &QueueState::default();
        let queue = TenantQueue {
            name: "",
            tenant: "eu.acme",
            version: BullMqVersion::V2,
            ticks,
            state,
            move_start: None,
        };
        assert_eq!(queue.schedule_of(key).unwrap(), "app/shop.restock");
        let open = [NativeJob {
            schedule: "app/shop.bill".into(),
            start: Some(time(1_500)),
            ..NativeJob::default()
        }];
        let cause = |now| {
            let mut observed = Observed::default();
            queue.add_to(
                &mut observed,
                ("app/shop.restock", key),
                NextJob::Exists,
                &open,
                now,
            );
            observed.delayed.map(|delayed| delayed.cause)
        };
        assert_eq!(cause(60_000), None);
        assert_eq!(
            cause(64_000).unwrap(),
            "for tenant eu.acme, it waits behind app/shop.bill, which runs since \
             1970-01-01T00:00:01Z"
        );
    }

    #[test]
    fn a_timetable_that_bullmq_2_has_shifted_is_due_with_its_job() {
        const HOUR: i64 = 3_600_000;
        let key = "shop.rates::::86400000";
        for (offset, now) in [(-10 * HOUR, 2 * HOUR), (10 * HOUR, 25 * HOUR)] {
            let repeat = serde_json::json!({"every": 24 * HOUR, "offset": offset});
            let options = [("repeat".to_owned(), repeat)].into_iter().collect();
            let mut state = QueueState::default();
            let template = JobTemplate::new("repeat:x:", "shop.rates", "{}", options);
            state.templates.insert(key.to_owned(), template);
            let queue = TenantQueue {
                name: "",
                tenant: "",
                version: BullMqVersion::V2,
                ticks: &[(key.to_owned(), 24 * HOUR)].into(),
                state: &state,
                move_start: None,
            };
            let mut observed = Observed::default();
            queue.add_to(
                &mut observed,
                ("app/shop.rates", key),
                NextJob::Exists,
                &[],
                now,
            );
            assert_eq!(observed.next, Some(time(24 * HOUR + offset)));
            assert_eq!(observed.delayed, None);
        }
    }

    #[test]
    fn a_tick_without_a_job_is_overdue_unless_it_is_older_than_an_open_move() {
        let key = "shop.restock::::3000";
        for (move_start, next_job, is_overdue) in [
            (None, NextJob::Missing, true),
            (Some(2_000), NextJob::Missing, true),
            (Some(70_000), NextJob::Exists, true),
            (Some(70_000), NextJob::Missing, false),
        ] {
            let queue = TenantQueue {
                name: "",
                tenant: "",
                version: BullMqVersion::V2,
                ticks: &[(key.to_owned(), 3_000)].into(),
                state: &QueueState::default(),
                move_start: move_start.map(time),
            };
            let mut observed = Observed::default();
            queue.add_to(
                &mut observed,
                ("app/shop.restock", key),
                next_job,
                &[],
                80_000,
            );
            assert_eq!(observed.delayed.is_some(), is_overdue, "{move_start:?}");
        }
    }

    #[test]
    fn a_new_leader_gives_the_workers_a_minute_for_a_tick_from_before_a_move() {
        for (due, watched_for, is_overdue) in [(999, 59, false), (999, 60, true), (1_000, 0, true)]
        {
            let cause = String::new();
            let due = time(due);
            let mut observed = Observed {
                delayed: Some(DelayedTick {
                    due,
                    cause: cause.into(),
                }),
                ..Observed::default()
            };
            observed.excuse_tick_before(time(1_000), Duration::from_secs(watched_for));
            assert_eq!(
                observed.delayed.is_some(),
                is_overdue,
                "{due} {watched_for}"
            );
        }
    }
}
