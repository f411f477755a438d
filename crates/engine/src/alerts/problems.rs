//! Turns the problems that concern no schedule or startup task into subjects of alerts. Many problems pass by
//! themselves, so most raise an alert only after they have lasted five minutes. That time must not start again when the
//! leader changes.

use std::collections::BTreeMap;

use cabloy_model::enums::StartupRun;
use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::problem::{ProblemKind, Severity, Source, Trait};
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::agent_status::AgentStatus;
use cabloy_model::task_id::TaskId;
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

use super::subjects::{AlertEntry, Kind, PROBLEM_PREFIX, SETTLE_TIME, State, Subject, named};

/// Maximum time in which a new leader finds the problems of the former one again.
const REDISCOVERY: SignedDuration = SignedDuration::from_secs(90);

/// Maximum time for which a pod may work between two crashes of one crash loop.
const MAX_UPTIME: SignedDuration = SignedDuration::from_mins(2);

/// Start of each recent problem, and its end. The ledger stores them, so that a new leader restarts no waiting time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SeenProblems(BTreeMap<String, (Timestamp, Option<Timestamp>)>);

/// The leader's problems that concern no schedule or startup task, with the times at which they were seen.
#[derive(Debug)]
pub struct Problems {
    since: Timestamp,
    /// Recent problems.
    pub seen: SeenProblems,
}

impl Problems {
    /// Starts to watch the problems.
    #[must_use]
    pub fn since(since: Timestamp) -> Self {
        Self {
            since,
            seen: SeenProblems::default(),
        }
    }

    /// Returns the time since which a problem without a subject has been absent, at least.
    #[must_use]
    pub fn watched_since(&self) -> Timestamp {
        self.since
    }

    /// Returns the problems that ended a short time ago, and the current ones in the order of their layers.
    pub fn subjects(
        &mut self,
        file: &AgentFile,
        status: &AgentStatus,
        now: Timestamp,
    ) -> Vec<Subject> {
        let current = current_problems(file, status);
        self.update_seen(&current, now);

        let mut subjects = Vec::new();
        for (key, (start, end)) in &self.seen.0 {
            let mut subject = Subject {
                is_healthy: end.is_some(),
                last_problem_at: *end,
                ..problem_subject(key)
            };
            if let Some(problem) = current.get(key)
                && (problem.reason.has(Trait::Urgent) || now.duration_since(*start) >= SETTLE_TIME)
            {
                let item = AlertEntry {
                    state: State::Warning,
                    message: problem.message.clone(),
                    ..subject.base_item.clone()
                };
                subject.firing = Some((item, cause_of(problem, status)));
            }
            subjects.push(subject);
        }
        subjects.sort_by_key(|subject| {
            current
                .get(&subject.key)
                .map(|problem| problem.reason.layer())
        });
        subjects
    }

    /// Records which problems have started or ended, and forgets those that ended long ago.
    fn update_seen(&mut self, current: &BTreeMap<String, &Problem>, now: Timestamp) {
        let SeenProblems(seen) = &mut self.seen;
        seen.retain(|key, (_, end)| {
            if current.contains_key(key) {
                return true;
            }
            let ended_at = *end.get_or_insert(now);
            now.duration_since(ended_at).abs() < 2 * SETTLE_TIME
        });

        for (key, problem) in current {
            let (start, end) = seen.entry(key.clone()).or_insert((now, None));
            // A new leader needs a moment to find the problems again. Such a gap does not restart the waiting time.
            let is_rediscovered =
                |ended_at| ended_at == self.since && now.duration_since(ended_at) < REDISCOVERY;
            let is_crash_loop = |ended_at| {
                problem.reason == ProblemKind::RolloutFailed
                    && now.duration_since(ended_at) < MAX_UPTIME
            };
            let has_returned =
                end.is_some_and(|ended_at| !is_rediscovered(ended_at) && !is_crash_loop(ended_at));
            *end = None;
            if has_returned || *start > now {
                *start = now;
            }
        }
    }
}

/// Returns the problems that need an alert of their own, by key. Hints need none, and the problems of schedules and of
/// tasks that run once per revision have their own subjects.
fn current_problems<'a>(
    file: &'a AgentFile,
    status: &'a AgentStatus,
) -> BTreeMap<String, &'a Problem> {
    let has_subject = |path: &str| {
        file.startups
            .iter()
            .filter(|startup| startup.run == StartupRun::OncePerRevision)
            .any(|startup| TaskId::from_path(path) == Some(TaskId::Startup(&startup.name)))
    };

    let mut current = BTreeMap::new();
    let own = status.problems.iter();
    for problem in own.chain(&file.operator_state.workload_problems) {
        let path = problem.path.as_deref().unwrap_or_default();
        if problem.reason.severity() > Severity::Hint
            && problem.reason.source() != Source::Schedule
            && !has_subject(path)
        {
            let key = format!("{PROBLEM_PREFIX}{} {path}", problem.reason);
            current.insert(key.trim_end().to_owned(), problem);
        }
    }
    current
}

impl AlertEntry {
    /// Returns kind and location of the problem that a line is about. Its name is a stored key,
    /// which is all that remains of a problem that has ended.
    #[must_use]
    pub fn problem(&self) -> Option<(ProblemKind, Option<&str>)> {
        let (reason, path) = self.name.split_once(' ').unzip();
        let kind = ProblemKind::named(reason.unwrap_or(&self.name))?;
        (self.kind == Kind::Problem).then_some((kind, path))
    }
}

/// Returns what tells two incidents of one problem apart. Each job that keeps stalling needs its own command.
fn cause_of(problem: &Problem, status: &AgentStatus) -> String {
    let job = problem
        .path
        .as_ref()
        .filter(|_| problem.reason == ProblemKind::JobStalling)
        .and_then(|path| status.stalling_jobs.get(path));
    match job {
        Some(job) if job.others == 0 => format!("job {}", job.id),
        // Jobs that stall together take turns in having the most stalls.
        Some(_) => "several jobs".to_owned(),
        None => String::new(),
    }
}

/// Returns the problem with this key, without a state.
pub(super) fn problem_subject(key: &str) -> Subject {
    let name = key.trim_start_matches(PROBLEM_PREFIX);
    Subject {
        key: key.to_owned(),
        ..named(Kind::Problem, name)
    }
}
