//! A rare tick that no leader has seen in time. It must run after an outage, but never again after the masters have
//! returned to a backup from before it. A younger tick of the same outage must wait for it, and that of
//! a schedule which is added during the outage must be listed as missed.

use cabloy_engine::schedule::RunKey;
use cabloy_model::enums::{CatchUpPolicy, Overlap};
use cabloy_model::files::agent_config::{AgentFile, CatchUp, Resource, Schedule};
use jiff::{SignedDuration, Timestamp};

use super::oracle::time;
use super::workload::{self, Event};
use crate::clock::MS;
use crate::invariants::{Invariant, Violation, broken};
use crate::profile::Fault;
use crate::simulation::Simulation;

const NAME: &str = "nightly";
const PERIOD_SECONDS: u64 = 100;

/// Time after a tick at which the outage ends or the backup is restored. It exceeds the window by more than two leases.
const LATE_SECONDS: u64 = 40;

/// Time from the tick to that of another schedule. No lease lasts until then, and its window ends within the outage.
const YOUNGER_BY: SignedDuration = SignedDuration::from_secs(15);

impl Simulation {
    pub(super) fn late_ticks_pass(&mut self) -> Result<(), Violation> {
        self.books.are_kept = false;
        let mut file = AgentFile::clone(&self.file);
        file.resource = Some(Resource {
            uid: "u".to_owned(),
            since: time(self.now_by_median()),
            has_predecessor: false,
        });
        file.schedules = vec![Schedule {
            name: NAME.to_owned(),
            every_ms: Some(PERIOD_SECONDS * 1_000),
            jitter_ms: 0,
            timeout_ms: 5_000,
            overlap: Overlap::Skip,
            catch_up: CatchUp {
                window_ms: 15_000,
                policy: CatchUpPolicy::All,
            },
            runs_latest: true,
            ..workload::schedule(0, 10_000, &mut self.rng)
        }];
        self.publish(file);

        for _ in 0..2 {
            let tick = self.live_until_before_tick()?;
            if self.rng.chance(500) {
                self.pass_outage(tick)?;
            } else {
                self.pass_restore()?;
            }
        }
        Ok(())
    }

    /// Returns a tick that is a few seconds away, and that the leader knows.
    fn live_until_before_tick(&mut self) -> Result<Timestamp, Violation> {
        self.live(15)?;
        self.await_work()?;
        let now = time(self.now_by_median()).as_second().unsigned_abs();
        let tick = (now + 15).next_multiple_of(PERIOD_SECONDS);
        self.live(tick - now - 5)?;
        Ok(Timestamp::UNIX_EPOCH + SignedDuration::from_secs(tick.cast_signed()))
    }

    /// Returns a copy of the rare schedule whose first tick is `tick`. The next one is too far away to matter.
    fn schedule_for(&self, name: &str, tick: Timestamp) -> Schedule {
        Schedule {
            name: format!("{name}-{}", tick.as_second()),
            every_ms: Some(tick.as_millisecond().unsigned_abs()),
            ..self.file.schedules[0].clone()
        }
    }

    fn add_schedule(&mut self, schedule: Schedule) {
        let mut file = AgentFile::clone(&self.file);
        file.schedules.push(schedule);
        self.publish(file);
    }

    fn pass_outage(&mut self, tick: Timestamp) -> Result<(), Violation> {
        let younger = self.schedule_for("younger", tick + YOUNGER_BY);
        self.run_oracle.older_late_runs.insert(
            RunKey::Tick(tick + YOUNGER_BY).record_id(&younger.name),
            RunKey::Tick(tick).record_id(NAME),
        );
        self.add_schedule(younger);
        // The leader saves its state, and the outage still begins before the tick.
        self.until(200 * MS, |_| false)?;

        self.log_event(|| "Redis stalls beyond the window of a tick".into());
        for node in &mut self.nodes {
            node.stalled = self.now + (LATE_SECONDS + 5) * 1_000 * MS;
        }
        self.live(LATE_SECONDS - 15)?;
        let edited_at = time(self.now_by_median());
        let first_tick =
            Timestamp::UNIX_EPOCH + SignedDuration::from_secs(edited_at.as_second() + 2);
        let added = Schedule {
            edited_at: Some(edited_at),
            ..self.schedule_for("added", first_tick)
        };
        let added_name = added.name.clone();
        self.add_schedule(added);
        self.live(60)?;

        let mut reports = self.reports().into_iter().flatten();
        if reports.any(|report| report.name == added_name && report.missed == 0) {
            let id = RunKey::Tick(first_tick).record_id(&added_name);
            return broken(Invariant::Accounted, format!("{id} is not listed"));
        }

        // The app may be unreachable, but the leader must have tried.
        let is_missed = self.reports().into_iter().flatten().any(|report| {
            let mut missed = report.missed_ticks.iter();
            report.name == NAME && missed.any(|missed| missed.last == tick)
        });
        if is_missed {
            let id = RunKey::Tick(tick).record_id(NAME);
            return broken(Invariant::NoneLost, format!("{id} is missed"));
        }
        Ok(())
    }

    /// Lets a tick run, and returns some masters to the time before it. No agent keeps a copy of the ledger.
    fn pass_restore(&mut self) -> Result<(), Violation> {
        for node in &mut self.nodes {
            node.snapshots = vec![node.model.state().clone()];
        }
        self.live(LATE_SECONDS + 5)?;
        let restored = self.rng.between(1, self.nodes.len() as u64);
        for node in (0..self.nodes.len()).take(usize::try_from(restored).unwrap_or(1)) {
            self.restart(node, Fault::RestartOld);
        }
        for pod in 0..self.pods.len() {
            self.inject_event(Event::PodCrash, pod)?;
        }
        self.live(40)
    }
}
