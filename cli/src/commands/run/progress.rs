//! Follows a request for runs through the states of its app. This module does no I/O.

use std::collections::BTreeMap;

use cabloy_crds::resource::CabloyCluster;
use cabloy_engine::schedule::Timetable;
use cabloy_model::finished_run::{FinishedRun, Verdict};
use cabloy_model::reports::agent_status::StartupState;
use cabloy_model::reports::termination::may_cause;
use cabloy_model::request::{Request, RequestState};
use cabloy_model::task_id::TaskRevision;
use jiff::Timestamp;
use jiff::tz::TimeZone;

use crate::exit_code::Failure;
use crate::format::zoned;
use crate::model::app::App;
use crate::terminal;
use crate::user_request;

/// Progress of a requested run.
#[derive(Debug, PartialEq, Eq)]
pub enum Progress {
    /// Some ticks of a range have run. This is the progress bar.
    Range(String),
    Waiting,
    Runs {
        attempt: u32,
        deadline: Option<Timestamp>,
    },
    Done,
    Failed(String),
    /// The request has finished without a run, for this reason.
    Needless(String),
}

/// What the command has seen of a request. The leader reports only the last results.
pub struct ProgressTracker<'a> {
    request: &'a Request,
    /// Number of runs of each shard.
    ticks: usize,
    /// Number of all runs of a repair, whose shards differ.
    runs: Option<usize>,
    shards: BTreeMap<String, Seen>,
    /// Zone in which a person reads the ticks. Scripts get them in RFC 3339.
    pub zone: Option<TimeZone>,
}

#[derive(Default)]
struct Seen {
    runs: BTreeMap<Timestamp, FinishedRun>,
    finished: usize,
    done: usize,
}

impl<'a> ProgressTracker<'a> {
    pub fn new(request: &'a Request, cluster: &CabloyCluster) -> Result<Self, Failure> {
        let mut ticks = 1;
        if let Request::Backfill(name, range) = request {
            let plan = user_request::plan(cluster, name, range.to)?;
            let timetable = Timetable::new(&plan).map_err(anyhow::Error::from)?;
            ticks = timetable.ticks(range.from, range.to).count();
        }
        Ok(Self {
            request,
            ticks,
            runs: None,
            shards: BTreeMap::new(),
            zone: None,
        })
    }

    /// Sets the number of runs of a repair. `None` changes nothing for other requests.
    pub fn expecting(self, runs: Option<usize>) -> Self {
        Self {
            runs,
            ticks: runs.unwrap_or(self.ticks),
            ..self
        }
    }

    /// Returns the progress of all shards. The request has ended only when each of them has.
    pub fn progress(&mut self, app: &App) -> Progress {
        let (name, id) = self.request.run().unwrap_or_default();
        let key = self.request.key();
        let stored = app
            .requests
            .iter()
            .find(|known| Some(&known.request) == key.as_ref());
        if let Some(hint) = stored.and_then(cabloy_crds::resource::status::RequestStatus::hint) {
            return Progress::Failed(hint);
        }
        if let Request::Rerun(..) = self.request {
            return match stored.and_then(|stored| stored.message.clone()) {
                Some(why) => Progress::Needless(why),
                None => startup_progress(app, name, id),
            };
        }
        let Ok(shards) = app.shards(name) else {
            return Progress::Failed("the schedule was removed".into());
        };
        let is_ours =
            |ids: [&Option<String>; 2]| ids.into_iter().flatten().any(|run_id| run_id == id);
        for shard in &shards {
            let seen = self.shards.entry(shard.name.clone()).or_default();
            let ours = shard
                .results
                .iter()
                .filter(|run| is_ours([&run.trigger, &run.backfill]));
            seen.runs.extend(ours.map(|run| (run.tick, run.clone())));
            let counts = shard
                .backfills
                .iter()
                .find(|counts| counts.id == id)
                .cloned()
                .unwrap_or_default();
            let done = seen
                .runs
                .values()
                .filter(|run| run.verdict == Verdict::Done);
            seen.done = seen.done.max(counts.done).max(done.count());
            seen.finished = seen.finished.max(counts.finished).max(seen.runs.len());
        }
        let [all, finished, done] = self.counts();
        let has_ended = stored.is_some_and(|known| known.state == RequestState::Finished);
        let open = shards
            .iter()
            .flat_map(|shard| &shard.runs)
            .rfind(|run| is_ours([&run.trigger, &run.backfill]));
        // Another request may have repaired some of the ticks, so that this one has fewer runs than expected.
        let is_repaired = self.runs.is_some()
            && has_ended
            && shards
                .iter()
                .all(|shard| shard.is_reported && shard.failed_ticks.ranges.is_empty());
        if done >= all || is_repaired {
            return Progress::Done;
        }
        if finished >= all || (has_ended && app.leader_has_answered()) {
            return Progress::Failed(self.failures(name));
        }

        match (open, self.bar()) {
            (_, Some(bar)) if open.is_some() || finished > 0 => Progress::Range(bar),
            (Some(run), _) => Progress::Runs {
                attempt: run.attempt,
                deadline: run.deadline,
            },
            (None, _) => Progress::Waiting,
        }
    }

    /// Returns whether the end of an app may have failed a run whose message does not say so yet.
    pub fn awaits_cause(&self) -> bool {
        self.shards
            .values()
            .flat_map(|seen| seen.runs.values())
            .any(|run| may_cause(&run.reason) && !run.terminated)
    }

    /// Returns the numbers of all runs, of the finished ones, and of those that have succeeded.
    fn counts(&self) -> [usize; 3] {
        let sum = |count: fn(&Seen) -> usize| self.shards.values().map(count).sum();
        let all = self.runs.unwrap_or(self.ticks * self.shards.len());
        [all, sum(|seen| seen.finished), sum(|seen| seen.done)]
    }

    /// Returns the progress bar of a range.
    pub fn bar(&self) -> Option<String> {
        let [all, finished, done] = self.counts();
        let bar = terminal::bar(finished as u64, all as u64);
        (self.ticks > 1).then(|| format!("{bar}   {finished}/{all} runs, {done} ok"))
    }

    fn failures(&self, name: &str) -> String {
        let [all, finished, _] = self.counts();
        let mut parts = Vec::from_iter(self.bar());
        for (shard, seen) in &self.shards {
            for run in seen
                .runs
                .values()
                .filter(|run| run.verdict != Verdict::Done)
            {
                let shard = (shard != name).then(|| format!("{shard} "));
                let tick = (self.ticks > 1).then(|| match &self.zone {
                    Some(zone) => format!("{} ", zoned(run.tick, zone)),
                    None => format!("{} ", run.tick),
                });
                let which: String = shard.into_iter().chain(tick).collect();
                parts.push(format!("{which}{}", run.failure().as_str()));
            }
        }
        if self.ticks > 1 || finished < all {
            parts.push("the history has all results".to_owned());
        }
        parts.join("; ")
    }
}

/// The revision of a repeated task ends with the id.
fn startup_progress(app: &App, task: &str, id: &str) -> Progress {
    let is_requested_rerun = |revision: &str| TaskRevision::parse(revision).rerun == Some(id);
    let task = app.startups.iter().find(|startup| {
        startup.name == task && startup.revision.as_deref().is_some_and(is_requested_rerun)
    });
    let Some(task) = task else {
        return Progress::Waiting;
    };
    match task.state {
        StartupState::Pending => Progress::Waiting,
        StartupState::Running => Progress::Runs {
            attempt: task
                .attempt
                .and_then(|attempt| attempt.try_into().ok())
                .unwrap_or(1),
            deadline: None,
        },
        StartupState::Done => Progress::Done,
        StartupState::Failed => Progress::Failed(task.message.sentence().to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::{shop, state};
    use serde_json::json;

    fn progress(app: &App, request: &Request) -> Progress {
        ProgressTracker::new(request, &shop(&json!({})))
            .unwrap()
            .progress(app)
    }

    #[test]
    fn a_run_is_followed_by_its_id() {
        let mut app = state(&json!({}));
        let request = |id: &str| Request::Trigger("restock".into(), id.into());
        let ours = request("zhen.20261217T021500Z");
        assert_eq!(progress(&app, &request("other")), Progress::Waiting);
        assert!(matches!(
            progress(&app, &ours),
            Progress::Runs { attempt: 1, .. }
        ));

        let result = &mut app.schedules[1].results[0];
        result.trigger = Some("zhen.20261217T021500Z".into());
        assert_eq!(progress(&app, &ours), Progress::Done);
        let result = &mut app.schedules[1].results[0];
        (result.verdict, result.reason) = (Verdict::Failed, "ServerError".into());
        assert_eq!(
            progress(&app, &ours),
            Progress::Failed("ServerError: ".into())
        );
    }

    #[test]
    fn a_startup_task_is_followed_by_its_revision() {
        let mut app = state(&json!({}));
        app.startups = serde_json::from_value(json!([
            { "name": "migrate", "revision": "v42~a", "state": "Done" },
        ]))
        .unwrap();
        let request = |id: &str| Request::Rerun("migrate".into(), id.into());
        assert_eq!(progress(&app, &request("a")), Progress::Done);
        assert_eq!(progress(&app, &request("b")), Progress::Waiting);
    }

    #[test]
    fn a_run_of_all_shards_ends_with_the_last_one_and_fails_with_any() {
        let of = |third, name: &str| {
            progress(
                &crate::fixtures::sharded(third).1,
                &Request::Trigger(name.into(), "m".into()),
            )
        };
        assert!(matches!(of(None, "cleanup"), Progress::Runs { .. }));
        assert_eq!(
            of(Some("Done"), "cleanup"),
            Progress::Failed("cleanup.1of3 ServerError: ".into())
        );
        assert_eq!(of(None, "cleanup.0of3"), Progress::Done);
    }

    #[test]
    fn a_range_counts_runs_that_have_left_the_last_results() {
        let [from, to] =
            ["2026-11-01T00:00:00Z", "2026-11-21T00:00:00Z"].map(|time| time.parse().unwrap());
        let range = Request::backfill("nightly-report".into(), "a".into(), from, to);
        let after = |finished: u32, done: u32| {
            let mut app = state(&json!({}));
            app.schedules[0].backfills =
                serde_json::from_value(json!([{"id": "a", "finished": finished, "done": done}]))
                    .unwrap();
            progress(&app, &range)
        };
        assert_eq!(
            after(5, 4),
            Progress::Range("[#####---------------] 25%   5/20 runs, 4 ok".into())
        );
        assert!(
            matches!(after(20, 19), Progress::Failed(why) if why.contains("20/20 runs, 19 ok"))
        );
        assert_eq!(after(20, 20), Progress::Done);
    }

    #[test]
    fn only_a_failure_that_the_end_of_an_app_may_explain_awaits_its_cause() {
        let request = Request::Trigger("nightly-report".into(), "a".into());
        let mut tracker = ProgressTracker::new(&request, &shop(&json!({}))).unwrap();
        for (reason, message, terminated, awaits) in [
            ("ServerError", "500", false, false),
            ("ConnectionBroke", "closed", false, true),
            (
                "ConnectionBroke",
                "the app was OOMKilled (closed)",
                true,
                false,
            ),
        ] {
            let mut app = state(&json!({}));
            let run = &mut app.schedules[0].results[0];
            run.trigger = Some("a".into());
            run.reason = reason.into();
            run.message = message.into();
            run.terminated = terminated;
            assert_eq!(
                tracker.progress(&app),
                Progress::Failed(format!("{reason}: {message}"))
            );
            assert_eq!(tracker.awaits_cause(), awaits, "{message}");
        }
    }
}
