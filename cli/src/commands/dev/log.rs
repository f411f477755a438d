//! Log of `cabloy dev`: decides what has happened between two polls of the agents.

use std::collections::{BTreeMap, BTreeSet};

use cabloy_diagnosis::schedule_state::Health;
use cabloy_diagnosis::schedule_view::ScheduleView;
use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::finished_run::{FinishedRun, Verdict};
use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::problem::{ProblemKind, Source};
use cabloy_model::remedy::{Place, Remedy};
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::agent_status::{
    AgentStatus, AppFailure, ScheduleStatus, StartupState, StartupStatus,
};
use cabloy_model::reports::history::Row;
use cabloy_model::syntax::one_line::one_line;
use jiff::{Timestamp, Unit};

use super::agent_files::{REVISION, describe};
use crate::format::{in_zone, local_zone};
use crate::model::pod::message;
use crate::model::schedule::Schedule;

/// Line of the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// Agent, schedule or startup task that the line is about.
    pub subject: String,
    /// What has happened.
    pub text: String,
    /// Whether the user should act.
    pub is_bad: bool,
}

impl Line {
    /// Creates a line about something good or normal.
    pub fn good(subject: impl Into<String>, text: impl Into<String>) -> Self {
        Self {
            subject: subject.into(),
            text: text.into(),
            is_bad: false,
        }
    }

    /// Creates a line about a problem that the user should solve.
    pub fn bad(subject: impl Into<String>, text: impl Into<String>) -> Self {
        Self {
            is_bad: true,
            ..Self::good(subject, text)
        }
    }
}

/// What the log has reported so far.
#[derive(Debug)]
pub struct Log {
    /// Start of the log. Earlier results are not reported.
    since: Timestamp,
    /// Last line about the app.
    app: Option<Line>,
    leader: Option<String>,
    /// Revision and last line of each startup task.
    startups: BTreeMap<String, (String, Line)>,
    /// Runs with a result, by schedule, tick, and the id of their trigger or backfill.
    results: BTreeSet<(String, Timestamp, Option<String>)>,
    /// End of the last run whose answer was reported, by schedule or startup task.
    answers: BTreeMap<String, Timestamp>,
    problems: BTreeSet<Problem>,
    /// Numbers of skipped and of missed ticks, by schedule.
    counts: BTreeMap<String, (u64, u64)>,
    /// Problems of schedules that no line about a run or a tick reports.
    states: BTreeMap<String, ProblemKind>,
}

impl Log {
    /// Creates an empty log.
    pub fn since(since: Timestamp) -> Self {
        Self {
            since,
            app: None,
            leader: None,
            startups: BTreeMap::new(),
            results: BTreeSet::new(),
            answers: BTreeMap::new(),
            problems: BTreeSet::new(),
            counts: BTreeMap::new(),
            states: BTreeMap::new(),
        }
    }

    /// Returns what the agents report for the first time, in the order in which a person expects it.
    pub fn new_lines(
        &mut self,
        agents: &BTreeMap<String, AgentStatus>,
        file: &AgentFile,
    ) -> Vec<Line> {
        let mut lines = Vec::new();
        let host = file.app.host.as_deref().unwrap_or("127.0.0.1");
        let address = format!("{host}:{}", file.app.port);
        let mut targets = file
            .schedules
            .iter()
            .map(|schedule| &schedule.target)
            .chain(file.startups.iter().map(|task| &task.target));
        let needs_app = !file.lacks_port("")
            || targets.any(cabloy_model::files::agent_config::target::Target::needs_port);
        let app = agents
            .values()
            .find_map(|agent| app(agent, &address))
            .filter(|_| needs_app);
        if app.is_some() && app != self.app {
            lines.extend(app.clone());
            self.app = app;
        }
        let leader = agents.iter().find(|(_, agent)| leads(agent));
        if let Some((name, _)) = leader.filter(|(name, _)| self.leader.as_ref() != Some(name)) {
            lines.push(Line::good(name, "leads"));
            self.leader = Some(name.clone());
        }
        let mut tasks = startups(agents);
        if leader.is_none() {
            // The line about a success waits for the leader, which has the app's answer.
            tasks.retain(|task| task.state != StartupState::Done);
        }
        lines.extend(self.new_startup_lines(&tasks, file));
        // Only the leader is sure to know the newest state.
        if let Some((_, leader)) = leader {
            lines.extend(self.new_schedule_lines(leader, file));
        }
        lines.extend(self.new_problem_lines(agents));
        lines
    }

    fn new_startup_lines(&mut self, tasks: &[&StartupStatus], file: &AgentFile) -> Vec<Line> {
        let mut lines = Vec::new();
        for task in tasks {
            // An agent that has not read an edit yet still reports the former target's result.
            let revision = file
                .revisions
                .get(REVISION)
                .and_then(|pods| pods.startups.get(&task.name));
            if revision.is_some_and(|revision| *revision != task.revision) {
                continue;
            }
            let spec = file.startups.iter().find(|spec| spec.name == task.name);
            let target = spec.map_or_else(String::new, |spec| describe(&spec.target));
            let Some(line) = startup(task, &target) else {
                continue;
            };

            let current = (task.revision.clone(), line.clone());
            let previous = self.startups.insert(task.name.clone(), current.clone());
            if previous != Some(current) {
                lines.push(line);
            }
        }
        lines
    }

    /// Returns the lines about ticks without a run, and then the new results of all schedules, oldest first.
    fn new_schedule_lines(&mut self, leader: &AgentStatus, file: &AgentFile) -> Vec<Line> {
        let mut lines = Vec::new();
        let mut results = Vec::new();
        for schedule in &leader.schedules {
            lines.extend(self.ticks_without_run(schedule));
            results.extend(self.results(&schedule.name, &schedule.results));
        }
        for run in &leader.removed_runs {
            results.extend(self.results(&run.schedule, std::slice::from_ref(&run.result)));
        }

        results.sort_by_key(|(_, result)| result.at);
        for (name, result) in results {
            let target = match file.schedules.iter().find(|schedule| schedule.name == name) {
                Some(schedule) => describe(&schedule.target),
                None => "(renamed or removed)".into(),
            };
            lines.push(tick(&name, &result, &target));
        }
        lines
    }

    fn new_problem_lines(&mut self, agents: &BTreeMap<String, AgentStatus>) -> Vec<Line> {
        let problems: BTreeSet<_> = agents
            .values()
            .flat_map(|agent| agent.problems.iter())
            .filter(|problem| !has_other_line(problem.reason))
            .cloned()
            .collect();
        let lines = problems
            .difference(&self.problems)
            .map(|problem| Line::bad(problem.reason.as_str(), shown(&message(problem))))
            .collect();
        self.problems = problems;
        lines
    }

    /// Returns the answers of the successful runs in a history that are new. The line about a failure has its answer.
    pub fn new_answers(&mut self, subject: &str, rows: &[Row]) -> Vec<Line> {
        let reported_until = self.answers.entry(subject.to_owned()).or_insert(self.since);
        let since = *reported_until;
        if let Some(newest) = rows.first() {
            *reported_until = newest.end.max(since);
        }

        let new = rows
            .iter()
            .rev()
            .filter(|row| row.end > since && row.result == Verdict::Done);
        let line = |output| Line::good(subject, format!("answer   {}", one_line(output)));
        new.filter_map(|row| row.output.as_deref())
            .map(line)
            .collect()
    }

    /// Forgets the leader, because it was killed. The same agent may lead again.
    pub fn forget_leader(&mut self) {
        self.leader = None;
    }

    /// Returns a line for each schedule that has become overdue or has stopped.
    pub fn new_states(&mut self, schedules: &[Schedule]) -> Vec<Line> {
        let before = std::mem::take(&mut self.states);
        let mut lines = Vec::new();
        let states = [Health::Overdue, Health::Paused, Health::Disabled];
        let mut stopped = schedules.to_vec();
        stopped.retain(|schedule| states.contains(&schedule.evaluation.health));
        for ScheduleView { name, worst, .. } in ScheduleView::all(&stopped) {
            let evaluation = &worst.evaluation;
            let Some(kind) = evaluation.problem else {
                continue;
            };
            self.states.insert(name.to_owned(), kind);
            if before.get(name) != Some(&kind) {
                let state = evaluation.health.words().to_uppercase();
                lines.push(Line::bad(
                    name,
                    format!("{state:<8} {}", shown(&evaluation.message)),
                ));
            }
        }
        lines
    }

    /// Returns lines about the ticks that were skipped or missed since the last poll.
    fn ticks_without_run(&mut self, schedule: &ScheduleStatus) -> Vec<Line> {
        let ScheduleStatus {
            name,
            skipped,
            missed,
            ..
        } = schedule;
        // With Redis, the counts include earlier sessions. So the first poll reports only the missed ticks after which
        // no run has succeeded.
        let last_missed = schedule.missed_ticks.first();
        let unresolved = last_missed
            .filter(|range| range.done == schedule.done)
            .map_or(0, |range| range.ticks);
        let (skipped_before, missed_before) = self
            .counts
            .insert(name.clone(), (*skipped, *missed))
            .unwrap_or((*skipped, missed.saturating_sub(unresolved)));
        let ticks = |count: u64| format!("{count} tick{}", if count == 1 { "" } else { "s" });
        let mut lines = Vec::new();
        if *missed > missed_before {
            let last = last_missed.map_or_default(|range| message![", the last of ", range.last]);
            let ticks = ticks(missed - missed_before);
            let text = shown(
                &message![
                    "MISSED   {ticks}",
                    last,
                    ": no agent could start it in time"
                ]
                .suggesting("run it now", Remedy::Run { task: name.clone() }),
            );
            lines.push(Line::bad(name, text));
        }
        if *skipped > skipped_before {
            let text = format!(
                "skipped  {}: an earlier run is open",
                ticks(skipped - skipped_before)
            );
            lines.push(Line::good(name, text));
        }
        lines
    }

    /// Returns the results that the log has not reported yet, and records them as reported.
    fn results(&mut self, name: &str, results: &[FinishedRun]) -> Vec<(String, FinishedRun)> {
        let mut new = Vec::new();
        for result in results {
            let id = result.trigger.clone().or_else(|| result.backfill.clone());
            let key = (name.to_owned(), result.tick, id);
            if result.at >= self.since && self.results.insert(key) {
                new.push((name.to_owned(), result.clone()));
            }
        }
        new
    }
}

/// Returns a message with local times, and with the lines that the user can type.
fn shown(message: &Message) -> String {
    let sentence = in_zone(message, &local_zone());
    [vec![sentence], message.commands(&Place::Dev)]
        .concat()
        .join("; ")
}

pub fn leads(agent: &AgentStatus) -> bool {
    agent
        .election
        .as_ref()
        .is_some_and(|election| election.leading)
}

/// Returns the states of the startup tasks. While a task fails, no agent keeps leading. The states then come from the
/// agent that knows the results of the most attempts.
pub fn startups(agents: &BTreeMap<String, AgentStatus>) -> Vec<&StartupStatus> {
    let ended_attempts = |task: &StartupStatus| match task.state {
        StartupState::Running => task.attempt.saturating_sub(1),
        StartupState::Pending | StartupState::Done | StartupState::Failed => task.attempt,
    };
    let progress = |agent: &AgentStatus| agent.startups.iter().map(ended_attempts).sum::<u32>();
    let best_informed = agents
        .values()
        .max_by_key(|agent| (leads(agent), progress(agent)));
    best_informed
        .iter()
        .flat_map(|agent| &agent.startups)
        .collect()
}

/// Returns whether lines about the app, about runs and about startup tasks already report this problem.
fn has_other_line(kind: ProblemKind) -> bool {
    matches!(kind, ProblemKind::AppUnhealthy | ProblemKind::StartupFailed)
        || kind.source() == Source::Schedule
}

fn app(agent: &AgentStatus, address: &str) -> Option<Line> {
    match (&agent.app.failure, agent.app.healthy) {
        (None, true) => Some(Line::good("app", format!("answers on {address}"))),
        (Some(AppFailure::Down), _) => Some(Line::bad(
            "app",
            format!("nothing listens on {address}: start your app, or write its port with --port"),
        )),
        (Some(_), false) => Some(Line::bad("app", agent.app.message.as_deref()?)),
        // One failed check is not reported, and before the first check nothing is known.
        (Some(_), true) | (None, false) => None,
    }
}

fn startup(task: &StartupStatus, target: &str) -> Option<Line> {
    match task.state {
        StartupState::Done => Some(Line::good(&task.name, format!("ok       {target}"))),
        StartupState::Failed => {
            let StartupStatus { name, message, .. } = task;
            let mut text = format!("FAILED   {target}   {}", in_zone(message, &local_zone()));
            // A task with `run: OncePerPod` has no revision, and takes no request.
            if !task.revision.is_empty() {
                text.extend(["\nTo try it again, type r ", name, " and Enter."]);
            }
            Some(Line::bad(name, text))
        }
        StartupState::Pending if task.attempt > 0 => Some(Line::bad(
            &task.name,
            format!("failed   {target}   {}", shown(&task.message)),
        )),
        StartupState::Pending | StartupState::Running => None,
    }
}

fn tick(name: &str, result: &FinishedRun, target: &str) -> Line {
    let attempts = match result.attempts {
        0 | 1 => String::new(),
        attempts => format!(", {attempts} attempts"),
    };
    let (reason, message) = (&result.reason, result.message.as_str());
    let agent = result.pod.as_ref().map(|agent| format!("   by {agent}"));
    let target = format!("{target}{}", agent.unwrap_or_default());
    match result.verdict {
        Verdict::Done => {
            let late = result.at.duration_since(result.tick).as_millis();
            let when = match (&result.trigger, &result.backfill) {
                (None, None) => format!("done {late} ms after it was due"),
                _ => "on request".to_owned(),
            };
            Line::good(name, format!("ok       {target}   {when}{attempts}"))
        }
        Verdict::Cancelled => Line::good(name, format!("ended    {target}   {reason}: {message}")),
        Verdict::Failed => Line::bad(
            name,
            format!("FAILED   {target}   {reason}: {message}{attempts}"),
        ),
        Verdict::Unknown | Verdict::Missed => Line::bad(
            name,
            format!("UNKNOWN  {target}   {reason}: {message}{attempts}"),
        ),
    }
}

/// Returns a time without parts of a second, for ids and revisions.
pub fn whole_seconds(time: Timestamp) -> Timestamp {
    time.round(Unit::Second).unwrap_or(time)
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use serde_json::json;

    use super::*;

    fn file() -> AgentFile {
        let retry = json!({"limit": 0, "initialDelayMs": 1, "factor": 1.0, "maxDelayMs": 1});
        let target = |path: &str| json!({"http": {"path": path, "method": "POST"}});
        serde_json::from_value(json!({
            "cluster": "dev/shop",
            "app": {"name": "shop", "framework": "generic", "port": 7002, "health": {"tcp": {}}},
            "election": {"ttlMs": 3000},
            "schedules": [{
                "name": "restock", "everyMs": 2000, "timeZone": "UTC", "overlap": "Skip", "jitterMs": 0,
                "timeoutMs": 1000, "onTimeout": "Fail", "retry": retry, "suspend": false,
                "target": target("/restock"),
            }],
            "startups": [{
                "name": "migrate", "run": "OncePerRevision", "gate": "Ready", "timeoutMs": 1000, "retry": retry,
                "target": target("/migrate"),
            }],
        }))
        .unwrap()
    }

    fn agent(status: &serde_json::Value) -> BTreeMap<String, AgentStatus> {
        let mut all = json!({
            "version": "0", "pod": "agent-1", "ready": true, "draining": false, "revision": {"hash": "dev"},
            "config": {}, "app": {"healthy": true},
            "election": {"standing": true, "leading": true, "masters": []},
        });
        for (name, value) in status.as_object().unwrap() {
            all[name] = value.clone();
        }
        BTreeMap::from([("agent-1".to_owned(), serde_json::from_value(all).unwrap())])
    }

    fn reported(log: &mut Log, status: &serde_json::Value) -> Vec<String> {
        let lines = log.new_lines(&agent(status), &file());
        lines
            .into_iter()
            .map(|line| format!("{}: {}", line.subject, line.text))
            .collect()
    }

    fn schedule(results: &serde_json::Value) -> serde_json::Value {
        json!({"schedules": [{
            "name": "restock", "created": "2026-12-17T10:00:00Z", "results": results,
            "done": 1, "failed": 0, "skipped": 0, "missed": 0,
        }]})
    }

    #[test]
    fn the_start_of_an_app_and_its_leader_are_reported_once() {
        let mut log = Log::since(Timestamp::UNIX_EPOCH);
        let down = json!({"app": {"healthy": false, "failure": "Down"}, "election": null});
        assert_eq!(
            reported(&mut log, &down),
            [
                "app: nothing listens on 127.0.0.1:7002: start your app, or write its port \
                 with --port"
            ]
        );
        assert_matches!(reported(&mut log, &down)[..], []);
        assert_eq!(
            reported(&mut log, &json!({})),
            ["app: answers on 127.0.0.1:7002", "agent-1: leads"]
        );
        assert_matches!(reported(&mut log, &json!({}))[..], []);
        log.forget_leader();
        assert_eq!(reported(&mut log, &json!({})), ["agent-1: leads"]);
    }

    #[test]
    fn each_result_is_reported_once_and_old_ones_never() {
        let result = |tick: &str, at: &str, verdict: &str| json!({"tick": tick, "at": at, "verdict": verdict, "attempts": 1, "reason": "ServerError", "message": "500"});
        let old = result("2026-12-17T09:00:00Z", "2026-12-17T09:00:01Z", "Done");
        let done = result("2026-12-17T10:00:02Z", "2026-12-17T10:00:02.012Z", "Done");
        let failed = result("2026-12-17T10:00:04Z", "2026-12-17T10:00:05Z", "Failed");
        let mut log = Log::since("2026-12-17T10:00:00Z".parse().unwrap());
        reported(&mut log, &json!({}));
        assert_eq!(
            reported(&mut log, &schedule(&json!([done, old]))),
            ["restock: ok       POST /restock   done 12 ms after it was due"]
        );
        assert_eq!(
            reported(&mut log, &schedule(&json!([failed, done, old]))),
            ["restock: FAILED   POST /restock   ServerError: 500"]
        );
    }

    #[test]
    fn a_startup_task_is_reported_when_it_has_finished() {
        let mut log = Log::since(Timestamp::UNIX_EPOCH);
        reported(&mut log, &json!({}));
        let task = |state: &str, message: &str| json!({"startups": [{"name": "migrate", "state": state, "attempt": 1, "message": message}]});
        assert_matches!(reported(&mut log, &task("Running", ""))[..], []);
        assert_eq!(
            reported(&mut log, &task("Pending", "500")),
            ["migrate: failed   POST /migrate   500"]
        );
        assert_eq!(
            reported(&mut log, &task("Done", "")),
            ["migrate: ok       POST /migrate"]
        );
    }

    #[test]
    fn a_problem_is_reported_again_only_after_it_was_solved() {
        let mut log = Log::since(Timestamp::UNIX_EPOCH);
        reported(&mut log, &json!({}));
        let problem = json!({"problems": [
            {"reason": "Unreachable", "message": "connection refused", "path": "redis:6379"},
            {"reason": "TickFailed", "message": "y"},
        ]});
        let reported_once = ["Unreachable: redis:6379: connection refused"];
        assert_eq!(reported(&mut log, &problem), reported_once);
        assert_matches!(reported(&mut log, &problem)[..], []);
        reported(&mut log, &json!({}));
        assert_eq!(reported(&mut log, &problem), reported_once);
    }

    #[test]
    fn skipped_and_missed_ticks_are_reported_once() {
        let mut log = Log::since(Timestamp::UNIX_EPOCH);
        let mut status = schedule(&json!([]));
        reported(&mut log, &status);
        let restock = &mut status["schedules"][0];
        (restock["skipped"], restock["missed"]) = (json!(1), json!(2));
        let lines = reported(&mut log, &status);
        assert!(
            lines[0].starts_with("restock: MISSED   2 ticks"),
            "{lines:?}"
        );
        assert_eq!(
            lines[1..],
            ["restock: skipped  1 tick: an earlier run is open"]
        );
        assert_matches!(reported(&mut log, &status)[..], []);
    }
}
