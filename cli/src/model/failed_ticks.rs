//! Finds what `cabloy run --failed` repeats, and what `cabloy dismiss` dismisses. This module does no I/O.

use cabloy_diagnosis::texts::Texts;
use cabloy_model::failed_ticks::{FailedTickRange, FailedTicks};
use cabloy_model::finished_run::FinishedRun;
use cabloy_model::request::person_of;
use cabloy_model::task_id::TaskId;
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};

use crate::exit_code::{Failure, needs_takeover};
use crate::format;
use crate::model::app::App;
use crate::model::schedule::Schedule;

/// Failed or missed ticks of a schedule.
pub struct Repair<'a> {
    /// Listed ticks, each with its shard.
    ranges: Vec<(&'a Schedule, FailedTickRange)>,
    /// Number of older ticks, which a repair cannot reach.
    pub unlisted: u64,
    /// Time that is not before the last of their failures.
    unlisted_until: Option<Timestamp>,
}

impl<'a> Repair<'a> {
    /// Collects the failed or missed ticks of these shards.
    pub fn of(shards: impl IntoIterator<Item = &'a Schedule>) -> Self {
        let mut repair = Self {
            ranges: Vec::new(),
            unlisted: 0,
            unlisted_until: None,
        };
        for shard in shards {
            let FailedTicks {
                ranges,
                unlisted,
                updated,
            } = &shard.failed_ticks;
            let of_shard = ranges.iter().map(|range| (shard, range.clone()));
            repair.ranges.extend(of_shard);
            if *unlisted > 0 {
                repair.unlisted += unlisted;
                repair.unlisted_until = repair.unlisted_until.max(*updated);
            }
        }
        repair
    }

    /// Returns the repair of one tick. A range does not know its inner ticks, so any time in it counts as one.
    pub fn only(mut self, tick: Timestamp) -> Self {
        self.ranges
            .retain(|(_, range)| (range.first..=range.last).contains(&tick));
        for (_, range) in &mut self.ranges {
            range.first = tick;
            range.last = tick;
            range.ticks = 1;
        }
        self.unlisted = 0;
        self.unlisted_until = None;
        self
    }

    /// Returns whether this time lies inside a range, and is neither its first tick nor its last.
    pub fn surrounds(&self, time: Timestamp) -> bool {
        self.ranges
            .iter()
            .any(|(_, range)| range.first < time && time < range.last)
    }

    /// Returns the failed or missed ticks of a schedule or shard.
    ///
    /// # Errors
    /// There is no such schedule, or no leader lists its ticks.
    pub fn find(app: &'a App, name: &str) -> Result<Self, Failure> {
        match TaskId::parse(name) {
            TaskId::Startup(_) => {
                return Err(Failure::Usage(
                    "a startup task has no ticks: remove --failed".to_owned(),
                ));
            }
            TaskId::Native(_) => {
                return Err(needs_takeover("repeat its failed ticks"));
            }
            TaskId::Schedule(_) | TaskId::Shard(..) => {}
        }
        let shards = app.shards(name)?;
        if Self::awaits_leader(app, name) {
            let why = app
                .summary_only
                .as_deref()
                .unwrap_or("no leader reports on it");
            return Err(Failure::Cluster(format!(
                "the failed or missed ticks of {name} cannot be read: {why}"
            )));
        }
        Ok(Self::of(shards))
    }

    /// Returns whether the schedule exists, and no leader has reported on it.
    pub fn awaits_leader(app: &App, name: &str) -> bool {
        app.shards(name).is_ok_and(|shards| {
            !app.leader_has_answered() || shards.iter().any(|shard| !shard.is_reported)
        })
    }

    /// Returns the period of these ticks. So a tick that fails after the user has seen the list is not part of it.
    pub fn period(&self) -> Option<(Timestamp, Timestamp)> {
        let ranges = || self.ranges.iter().map(|(_, range)| range);
        let last = ranges().map(|range| range.last).max()?;
        Some((
            ranges().map(|range| range.first).min()?,
            last.checked_add(SignedDuration::from_millis(1)).ok()?,
        ))
    }

    /// Returns the time of the last of these failures. A dismissal up to that time leaves out all later ones.
    pub fn last_failure(&self) -> Option<Timestamp> {
        let listed = self.ranges.iter().map(|(_, range)| range.at).max();
        listed.max(self.unlisted_until)
    }

    /// Returns whether the leader has carried out a dismissal up to this time.
    pub fn is_dismissed(&self, until: Timestamp) -> bool {
        self.ranges.iter().all(|(_, range)| range.at > until)
            && self.unlisted_until.is_none_or(|at| at > until)
    }

    /// Returns whether a later run has succeeded, and so may have done the work of some of these ticks.
    pub fn may_be_covered(&self) -> bool {
        self.ranges.iter().any(|(_, range)| range.superseded)
    }

    /// Returns the number of runs.
    pub fn runs(&self) -> usize {
        self.ranges
            .iter()
            .map(|(_, range)| range.ticks)
            .sum::<u64>()
            .try_into()
            .unwrap_or(usize::MAX)
    }

    /// Returns one line for each range, with its last error if the leader still has that.
    pub fn lines(&self, texts: &Texts, zone: &TimeZone) -> Vec<String> {
        self.lines_without(None, texts, zone)
    }

    /// Does the same, but leaves out the error of a run that the reader has seen.
    pub fn lines_without(
        &self,
        seen: Option<&FinishedRun>,
        texts: &Texts,
        zone: &TimeZone,
    ) -> Vec<String> {
        let is_new = |run: &&FinishedRun| {
            seen.is_none_or(|seen| (&seen.reason, &seen.message) != (&run.reason, &run.message))
        };
        let lines = self.ranges.iter().map(|(shard, range)| {
            let own = shard.zone(zone);
            let ticks = range.text(|tick| format::tick(tick, &own, zone));
            let mut parts = vec![
                shard.name.clone(),
                format!("{ticks} {}", format::zone_name(&own)),
            ];
            parts.extend(
                range
                    .trigger
                    .as_deref()
                    .map(|id| format!("({})", person_of(id))),
            );
            let result = shard
                .results
                .iter()
                .find(|run| run.tick == range.last)
                .filter(is_new);
            parts.extend(result.map(|run| run.failure().to_string()));
            if range.superseded {
                parts.push(texts.may_be_covered.to_owned());
            }
            parts.join("  ")
        });
        lines.collect()
    }
}
