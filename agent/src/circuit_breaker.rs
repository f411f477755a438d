//! Keeps an optional task from crashing the agent again and again.
//!
//! A pod is unready while its agent is down. If the guard runs out of memory on what it finds in Redis, it does so in
//! each pod and after each restart, and the app has no endpoint. So a file in the state folder marks each optional task
//! while it works. An agent that finds such a file at its start pauses that task. Readiness, election, runs and drain
//! are not optional, and never pause.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use cabloy_model::message;
use cabloy_model::message::Message;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_problem::Problem;
use clap::ValueEnum;
use jiff::{SignedDuration, Timestamp};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep_until};

use crate::log::{OrLog as _, log_ignored};

/// Pauses after the first, the second and each further crash.
///
/// The first is short, because the task may only have been running while something else killed the agent. The others
/// exceed the ten minutes after which kubelet restarts a container at once again.
const PAUSES: [Duration; 3] = [
    Duration::from_secs(30),
    Duration::from_mins(15),
    Duration::from_hours(1),
];

/// Time without a crash after which the next one counts as the first.
const RESET_AFTER: SignedDuration = SignedDuration::from_hours(24);

/// Work without which the app still serves and its schedules still run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub enum OptionalTask {
    /// Watches native schedules.
    #[value(name = "guard")]
    Watch,
    /// Finds other installations with the same keys.
    Keyspaces,
    /// Counts, retries and removes jobs.
    Queues,
    /// Measures the Redis servers.
    RedisLoad,
    /// Sends messages.
    Notifications,
    /// Writes and reads the history of runs.
    History,
    /// Tests an edit of Redis.
    ConnectionTests,
    /// Tells the leader that this pod runs, and the state of its app.
    Heartbeat,
    /// Reads the tenants that the leader has found, for the app's processes.
    #[value(name = "pod-notes")]
    PodReports,
    /// Moves data to another Redis server.
    Moves,
    /// Exports traces.
    Traces,
}

impl OptionalTask {
    /// Returns its name in logs, problems and flags.
    #[must_use]
    pub fn name(self) -> &'static str {
        self.name_and_work().0
    }

    fn name_and_work(self) -> (&'static str, &'static str) {
        match self {
            Self::Watch => ("guard", "watch native schedules"),
            Self::Keyspaces => ("keyspaces", "search for other installations"),
            Self::Queues => ("queues", "count, retry or remove jobs"),
            Self::RedisLoad => ("redis-load", "measure the load of Redis"),
            Self::Notifications => ("notifications", "send messages"),
            Self::History => ("history", "write or read the history"),
            Self::ConnectionTests => ("connection-tests", "test edits of Redis"),
            Self::Heartbeat => ("heartbeat", "announce its pod or report its startups"),
            Self::PodReports => ("pod-notes", "start further tenants"),
            Self::Moves => ("moves", "move data"),
            Self::Traces => ("traces", "export traces"),
        }
    }
}

/// Crashes of a task. Its file lives as long as the pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Crashes {
    count: usize,
    last: Timestamp,
}

impl Crashes {
    fn after_another(before: Option<Self>, now: Timestamp) -> Self {
        let recent = before.filter(|before| now.duration_since(before.last) < RESET_AFTER);
        Self {
            count: recent.map_or(0, |recent| recent.count) + 1,
            last: now,
        }
    }

    /// Returns what is left of the pause.
    fn pause(self, now: Timestamp) -> Duration {
        let pause = PAUSES[self.count.clamp(1, PAUSES.len()) - 1];
        let passed = Duration::try_from(now.duration_since(self.last)).unwrap_or_default();
        pause.saturating_sub(passed)
    }
}

/// One circuit breaker for each optional task.
#[derive(Debug, Default)]
pub struct CircuitBreakers {
    /// State folder. Without it, no task ever pauses.
    dir: Option<PathBuf>,
    /// End of each pause, also as a time of day.
    pauses: BTreeMap<OptionalTask, (Instant, Timestamp)>,
    /// Number of [`Running`] values of each task. Its marker file exists while there is one.
    running: Mutex<BTreeMap<OptionalTask, usize>>,
    /// Task that exhausts the memory as soon as it starts. Only tests set it.
    faulty: Option<OptionalTask>,
}

impl CircuitBreakers {
    /// Reads what the previous agent of this pod has left in the state folder.
    #[must_use]
    pub fn load(dir: Option<&Path>, faulty: Option<OptionalTask>) -> Self {
        let mut breakers = Self {
            dir: dir.map(Path::to_owned),
            faulty,
            ..Self::default()
        };
        let now = Timestamp::now();
        for task in OptionalTask::value_variants() {
            let Some(crashes) = dir.and_then(|dir| count_crashes(dir, *task, now)) else {
                continue;
            };
            let pause = crashes.pause(now);
            if !pause.is_zero() {
                tracing::warn!(
                    task = task.name(),
                    seconds = pause.as_secs(),
                    "a task pauses, because it was running when the agent crashed"
                );
                breakers
                    .pauses
                    .insert(*task, (Instant::now() + pause, now + pause));
            }
        }
        breakers
    }

    /// Returns a problem for each paused task.
    pub(crate) fn problems(&self) -> Vec<Problem> {
        self.pauses
            .keys()
            .filter_map(|task| self.problem(*task))
            .collect()
    }

    /// Returns the problem of a task if it is paused.
    pub(crate) fn problem(&self, task: OptionalTask) -> Option<Problem> {
        let (resumes_at, end) = self.pauses.get(&task)?;
        if Instant::now() >= *resumes_at {
            return None;
        }

        let (name, work) = task.name_and_work();
        Some(Problem {
            reason: ProblemKind::AgentTaskPaused,
            message: message![
                "the agent crashed during its task {name}, so it does not {work} until ",
                Message::second(*end),
                "; if it was OOMKilled, raise agent.resources.limits.memory"
            ],
            path: Some(name.to_owned()),
        })
    }

    /// Waits until the pause of a task has ended.
    pub(crate) async fn until_resumed(&self, task: OptionalTask) {
        if let Some((end, _)) = self.pauses.get(&task) {
            if Instant::now() < *end {
                tracing::debug!(
                    task = task.name(),
                    "waiting for the end of the task's pause"
                );
            }
            sleep_until(*end).await;
        }
    }

    /// Waits until the task's pause has ended. Then keeps its marker file until the result is dropped.
    pub(crate) async fn start(&self, task: OptionalTask) -> Running<'_> {
        self.until_resumed(task).await;
        let mut running = self.running.lock();
        let holders = running.entry(task).or_default();
        *holders += 1;
        if *holders == 1 {
            self.change_marker(task, |marker_file| fs::write(marker_file, ""));
        }
        if self.faulty == Some(task) {
            // No machine has this much, so the allocator ends the process.
            std::hint::black_box(Vec::<u8>::with_capacity(usize::MAX / 4));
        }
        Running {
            breakers: self,
            task,
        }
    }

    /// Does one piece of a task's work between [`Self::start`] and its end.
    pub(crate) async fn run<T>(&self, task: OptionalTask, work: impl Future<Output = T>) -> T {
        let _running = self.start(task).await;
        work.await
    }

    fn change_marker(&self, task: OptionalTask, change: impl FnOnce(&Path) -> io::Result<()>) {
        if let Some(dir) = &self.dir
            && let Err(error) = change(&marker_file(dir, task))
        {
            tracing::debug!(task = task.name(), %error, "cannot mark a task");
        }
    }
}

/// Keeps the marker file of a task while the task works.
#[derive(Debug)]
pub(crate) struct Running<'a> {
    breakers: &'a CircuitBreakers,
    task: OptionalTask,
}

impl Drop for Running<'_> {
    fn drop(&mut self) {
        let mut running = self.breakers.running.lock();
        let holders = running.entry(self.task).or_default();
        *holders -= 1;
        // A panic ends the agent too, so the marker stays and counts as a crash.
        if *holders == 0 && !std::thread::panicking() {
            self.breakers
                .change_marker(self.task, |marker_file| fs::remove_file(marker_file));
        }
    }
}

fn marker_file(dir: &Path, task: OptionalTask) -> PathBuf {
    dir.join(format!("{}.running", task.name()))
}

/// Reads the recorded crashes. A task that has never crashed has no file.
fn read_crashes(file: &Path) -> Option<Crashes> {
    let json = match fs::read(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return None,
        json => json.or_log("read the crashes of a task")?,
    };
    serde_json::from_slice(&json).or_log("parse the crashes of a task")
}

/// Returns the crashes of a task. A marker file that the previous agent has left counts as one more.
fn count_crashes(dir: &Path, task: OptionalTask, now: Timestamp) -> Option<Crashes> {
    let file = dir.join(format!("{}.crashes", task.name()));
    let before = read_crashes(&file);
    if let Err(error) = fs::remove_file(marker_file(dir, task)) {
        if error.kind() != io::ErrorKind::NotFound {
            log_ignored("remove the marker file of a task", &error);
        }
        return before;
    }
    let crashes = Crashes::after_another(before, now);
    if let Err(error) = fs::write(&file, serde_json::json!(crashes).to_string()) {
        tracing::warn!(task = task.name(), %error, "cannot record a crash");
    }
    Some(crashes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_grow_with_each_crash_until_a_day_has_passed_without_one() {
        let mut crashes = None;
        let mut crash_at = |hour: i64| {
            let now = Timestamp::UNIX_EPOCH + SignedDuration::from_hours(hour);
            let next = Crashes::after_another(crashes, now);
            crashes = Some(next);
            next.pause(now).as_secs()
        };
        assert_eq!(
            [0, 1, 2, 4, 30].map(&mut crash_at),
            [30, 900, 3_600, 3_600, 30]
        );
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_task_that_was_running_pauses_and_then_it_runs_again() {
        let dir = tempfile::tempdir().unwrap();
        let crashed = CircuitBreakers::load(Some(dir.path()), None);
        crashed.run(OptionalTask::History, async {}).await;
        let first = crashed.start(OptionalTask::Watch).await;
        let _second = crashed.start(OptionalTask::Watch).await;
        drop(first);

        let next = CircuitBreakers::load(Some(dir.path()), None);
        let paused: Vec<_> = next
            .problems()
            .into_iter()
            .filter_map(|problem| problem.path)
            .collect();
        assert_eq!(paused, ["guard"]);
        let started = Instant::now();
        next.run(OptionalTask::Watch, async {}).await;
        assert_eq!(started.elapsed(), PAUSES[0]);
        assert_eq!(next.problems(), []);
    }
}
