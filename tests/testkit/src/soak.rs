//! Soak test: runs a thousand schedules on real agents and Redis servers. Leaders are killed every few seconds, and
//! masters restart empty, one at a time.
//!
//! * `app` answers the calls. `count` counts the ticks, and checks the calls with the rules of the chaos test.
//! * Each tick that is due during the test must be done, and no attempt may start twice.

mod app;
mod count;

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use cabloy_model::reports::agent_status::ScheduleStatus;
use jiff::Timestamp;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::runtime::Builder;

use crate::chaos::nemesis::{StopSignal, is_intact};
use crate::chaos::report::percentile;
use crate::pod::{Agent, Files, Pod};
use crate::port::free_port;
use crate::redis::Redis;
use crate::wait;
use app::{App, FLAKY};
use count::Count;

/// Name of the election.
const CLUSTER: &str = "prod/soak";

/// Timeout of an attempt, in milliseconds. If a pod is killed, the next attempt starts after this time.
const TIMEOUT_MS: u64 = 3_000;

/// Timeout for seeding a master that has restarted empty.
const RESEED_TIMEOUT: Duration = Duration::from_secs(30);

/// Timeout for the first leader that has all schedules.
const START: Duration = Duration::from_mins(3);

/// Time until a leader is killed, in milliseconds.
const LEADER_LIFETIME: std::ops::Range<u64> = 3_000..5_000;

/// Time until a killed process restarts, in milliseconds.
const DOWNTIME: std::ops::Range<u64> = 100..1_500;

/// Pause after a master was seeded, in milliseconds.
const RESTART_PAUSE: std::ops::Range<u64> = 1_000..4_000;

/// Periods in seconds, and the number of schedules with each. Together they have 138 ticks per second.
const PERIOD_MIX: [(i64, usize); 6] = [(1, 40), (2, 60), (5, 150), (10, 250), (30, 250), (60, 250)];

/// Configuration of a run.
#[derive(Clone, Debug)]
pub struct Config {
    /// Path of the agent's program.
    pub agent: PathBuf,
    /// Number of pods.
    pub pods: usize,
    /// Time with faults.
    pub faults_for: Duration,
    /// Timeout for all due ticks to be done after the last fault.
    pub settle: Duration,
}

/// A schedule of the test.
#[derive(Clone, Debug)]
struct Schedule {
    name: String,
    period_ms: i64,
    /// True if each tick must run, because the overlap policy skips none.
    all: bool,
    file: Value,
}

/// Returns a thousand schedules, with intervals and with cron expressions, and with all overlap policies.
fn schedules() -> Vec<Schedule> {
    PERIOD_MIX
        .iter()
        .flat_map(|(seconds, count)| std::iter::repeat_n(*seconds, *count))
        .enumerate()
        .map(|(index, seconds)| schedule(index, seconds))
        .collect()
}

fn schedule(index: usize, seconds: i64) -> Schedule {
    let overlap = match index % 10 {
        0 => "Skip",
        1 => "BufferOne",
        2 => "CancelOther",
        3..=6 => "BufferAll",
        _ => "AllowAll",
    };
    let name = if index % 20 == 19 {
        format!("{FLAKY}-{index}")
    } else {
        format!("s-{index}")
    };
    let mut file = json!({
        "name": name, "timeZone": "UTC", "overlap": overlap, "jitterMs": if index % 4 == 3 { 300 } else { 0 },
        "timeoutMs": TIMEOUT_MS, "onTimeout": "Retry",
        "retry": {"limit": 50, "initialDelayMs": 50, "factor": 2.0, "maxDelayMs": 500},
        "catchUp": {"windowMs": 3_600_000, "policy": "All"},
        "suspend": false, "target": {"http": {"path": "/run", "method": "POST"}}
    });
    match (index % 2, seconds) {
        (0, _) => file["everyMs"] = json!(seconds * 1_000),
        (_, 60) => file["cron"] = json!("* * * * *"),
        (_, _) => file["cron"] = json!(format!("*/{seconds} * * * * *")),
    }
    Schedule {
        name,
        period_ms: seconds * 1_000,
        all: matches!(overlap, "BufferAll" | "AllowAll"),
        file,
    }
}

/// Report of a soak test.
#[derive(Debug, Default)]
pub struct Report {
    /// Number of schedules.
    pub schedules: usize,
    /// Time with faults.
    pub faults_for: Duration,
    /// Number of ticks that had to be done.
    pub due: usize,
    /// Number of runs that an app has started, including those that another run could have replaced.
    pub runs: usize,
    /// Number of attempts that an app has started.
    pub attempts: u64,
    /// Number of repeated calls that an app answered from memory.
    pub repeated: u64,
    /// Number of terms.
    pub leaders: usize,
    /// Number of kills, by target.
    pub kills: BTreeMap<&'static str, u32>,
    /// Number of times that a master restarted empty.
    pub emptied: u32,
    /// Delays from the time of a tick to its first attempt, in milliseconds, in ascending order.
    pub lateness: Vec<i64>,
    /// Time from the last fault until all due ticks were done.
    pub settled: Option<Duration>,
    /// Ticks that were not done, with their attempts.
    pub lost: Vec<String>,
    /// Violated rules.
    pub violations: Vec<String>,
    /// Folder of the agents' logs, if there was a failure.
    pub kept: Option<PathBuf>,
}

impl Report {
    /// Returns whether nothing was lost or violated.
    #[must_use]
    pub fn is_clean(&self) -> bool {
        self.lost.is_empty() && self.violations.is_empty()
    }
}

impl Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            schedules,
            faults_for,
            due,
            runs,
            attempts,
            repeated,
            leaders,
            emptied,
            ..
        } = self;
        writeln!(
            f,
            "soak: {schedules} schedules, faults for {faults_for:.0?}"
        )?;
        let kills: Vec<_> = self
            .kills
            .iter()
            .map(|(what, count)| format!("{what} {count}"))
            .collect();
        writeln!(
            f,
            "  killed: {}; masters emptied: {emptied}; leaders: {leaders}",
            kills.join(", ")
        )?;
        writeln!(
            f,
            "  ticks that had to be done: {due}; runs: {runs}, in {attempts} attempts, \
             {repeated} repeated calls"
        )?;
        let [p50, p99, max] = [50, 99, 100].map(|percent| percentile(&self.lateness, percent));
        writeln!(
            f,
            "  first attempt after a tick was due: p50 {p50} ms, p99 {p99} ms, max {max} ms"
        )?;
        match self.settled {
            Some(settled) => writeln!(f, "  all done {settled:.1?} after the last fault")?,
            None => writeln!(f, "  not all done")?,
        }
        writeln!(
            f,
            "  ticks lost: {}; violations: {}",
            self.lost.len(),
            self.violations.len()
        )?;
        for line in self
            .lost
            .iter()
            .take(10)
            .chain(self.violations.iter().take(10))
        {
            writeln!(f, "    {line}")?;
        }
        if let Some(kept) = &self.kept {
            writeln!(f, "  logs: {}", kept.display())?;
        }
        Ok(())
    }
}

/// An agent, and its app unless that was killed.
struct RunningPod {
    agent: Agent,
    app: Option<App>,
}

fn start_pods(
    config: &Config,
    schedules: &[Schedule],
    masters: &[Redis],
    count: &Arc<Mutex<Count>>,
    dir: &Path,
) -> anyhow::Result<Vec<RunningPod>> {
    let masters = masters.iter().map(Redis::client).collect();
    let schedules: Vec<_> = schedules.iter().map(|schedule| &schedule.file).collect();
    let start = |index| {
        let name = format!("p{index}");
        let port = free_port()?;
        // With a line for each run, the agent would mostly write logs.
        let pod = Pod::new(&name, &config.agent, dir).env("CABLOY_LOG", "warn");
        let file = json!({
            "cluster": CLUSTER,
            "app": {"name": "soak", "framework": "generic", "port": port, "health": {"tcp": {}}},
            "election": {"ttlMs": 3_000},
            "schedules": schedules,
        });
        Files::new(&file, &masters).mount(pod.config_dir())?;
        let app = Some(App::start(&name, port, count).context("the app")?);
        let agent = pod.beside(port).try_start().context("the agent")?;
        Ok(RunningPod { agent, app })
    };
    (0..config.pods).map(start).collect()
}

/// Waits for a leader with all schedules, and returns their status.
fn until_led(pods: &[RunningPod], schedules: usize) -> anyhow::Result<Vec<ScheduleStatus>> {
    let runtime = Builder::new_current_thread().enable_all().build()?;
    let status = wait::try_until_blocking("a leader with all schedules", START, || {
        pods.iter()
            .filter_map(|pod| runtime.block_on(pod.agent.try_status()))
            .find(|status| status.schedules.len() == schedules)
    })?;
    Ok(status.schedules)
}

/// Kills leaders until the test stops: the agent, the whole pod, or the app, in turn. All of them run again when this
/// returns.
fn kill_leaders(
    pods: &mut [RunningPod],
    count: &Arc<Mutex<Count>>,
    stop: &StopSignal,
) -> anyhow::Result<BTreeMap<&'static str, u32>> {
    let mut kills = BTreeMap::new();
    let mut ways = ["agent", "pod", "app"].into_iter().cycle();
    while stop.rest(random(&LEADER_LIFETIME)) {
        let leader = count.lock().attempts.leader().map(str::to_owned);
        let leads = |pod: &&mut RunningPod| leader.as_deref() == Some(pod.agent.name());
        let Some(RunningPod { agent, app }) = pods.iter_mut().find(leads) else {
            continue;
        };
        let Some(way) = ways.next() else { break };
        if way != "app" {
            agent.process.kill();
        }
        if way != "agent"
            && let Some(app) = app.take()
        {
            app.kill();
        }
        *kills.entry(way).or_default() += 1;

        stop.rest(random(&DOWNTIME));
        if way != "agent" {
            *app = Some(App::start(agent.name(), agent.app_port(), count).context("the app")?);
        }
        if way != "app" {
            agent.restart().context("the agent")?;
        }
    }
    Ok(kills)
}

/// Restarts masters empty until the test stops. Each one must be seeded before the next restart. Returns the number of
/// restarts.
fn empty_masters(masters: &[Redis], stop: &StopSignal) -> anyhow::Result<u32> {
    let mut emptied = 0;
    for master in masters.iter().cycle() {
        if !stop.rest(random(&RESTART_PAUSE)) {
            break;
        }
        master.kill();
        stop.rest(random(&DOWNTIME));
        master.restart_empty();
        emptied += 1;
        let seeded = || is_intact(master, CLUSTER);
        wait::try_until_blocking("a master to be given its memory", RESEED_TIMEOUT, seeded)?;
    }
    Ok(emptied)
}

fn random(range: &std::ops::Range<u64>) -> Duration {
    Duration::from_millis(rand::random_range(range.clone()))
}

/// Returns the ticks that must run, from the creation of their schedule until now. Times are in milliseconds.
fn due_ticks<'a>(
    schedules: &'a [Schedule],
    created: &BTreeMap<String, i64>,
) -> Vec<(&'a str, i64)> {
    let now = Timestamp::now().as_millisecond();
    let mut due = Vec::new();
    for schedule in schedules.iter().filter(|schedule| schedule.all) {
        let period = schedule.period_ms;
        let first = created[&schedule.name].div_euclid(period) + 1;
        let numbers = first..=now.div_euclid(period);
        due.extend(numbers.map(|number| (schedule.name.as_str(), number * period)));
    }
    due
}

/// Runs the test, and returns its report.
///
/// # Errors
/// The test environment failed, or no agent led at the start.
pub fn run(config: &Config) -> anyhow::Result<Report> {
    let schedules = schedules();
    let mut dir = TempDir::with_prefix("cabloy-soak-")?;
    let masters: Vec<_> = (0..3).map(|_| Redis::start()).collect();
    let count = Arc::default();
    let mut pods = start_pods(config, &schedules, &masters, &count, dir.path())?;
    let led = until_led(&pods, schedules.len())?;
    let created: BTreeMap<_, _> = led
        .into_iter()
        .map(|schedule| (schedule.name, schedule.created.as_millisecond()))
        .collect();

    let stop = StopSignal::default();
    let begun = Instant::now();
    let (kills, emptied) = thread::scope(|scope| {
        let kills = scope.spawn(|| kill_leaders(&mut pods, &count, &stop));
        let emptied = scope.spawn(|| empty_masters(&masters, &stop));
        stop.rest(config.faults_for);
        stop.stop();
        (kills.join(), emptied.join())
    });
    let failed = |_| anyhow::anyhow!("a lane of faults failed");
    let kills = kills.map_err(failed)??;
    let (emptied, unseeded) = match emptied.map_err(failed)? {
        Ok(emptied) => (emptied, None),
        Err(error) => (0, Some(error.to_string())),
    };
    let faults_for = begun.elapsed();

    let must = due_ticks(&schedules, &created);
    let rest = Instant::now();
    let left = |count: &Count| {
        let mut open = must.clone();
        open.retain(|(name, tick)| !count.is_done(name, *tick));
        open
    };
    let done = wait::try_until_blocking("all that was due to be done", config.settle, || {
        let open = left(&count.lock()).len();
        if open == 0 {
            Ok(())
        } else {
            Err(format!("{open} are not"))
        }
    });
    let settled = done.is_ok().then(|| rest.elapsed());
    let missed: Vec<_> = until_led(&pods, schedules.len())
        .context("at the end")?
        .iter()
        .filter(|schedule| schedule.missed > 0)
        .map(|schedule| format!("{} of {} were missed", schedule.missed, schedule.name))
        .collect();

    let mut count = count.lock();
    let lost = left(&count)
        .iter()
        .map(|(name, tick)| count.describe(name, *tick))
        .collect();
    let mut lateness = std::mem::take(&mut count.lateness);
    lateness.sort_unstable();
    let violations = count
        .attempts
        .violations
        .iter()
        .cloned()
        .chain(missed)
        .chain(unseeded)
        .collect();
    let mut report = Report {
        schedules: schedules.len(),
        faults_for,
        due: must.len(),
        runs: count.attempts.runs.len(),
        attempts: count.started,
        repeated: count.repeated,
        leaders: count.attempts.owners.len(),
        kills,
        emptied,
        lateness,
        settled,
        lost,
        violations,
        kept: None,
    };
    drop(count);
    if !report.is_clean() {
        dir.disable_cleanup(true);
        report.kept = Some(dir.path().to_owned());
    }
    Ok(report)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn there_are_a_thousand_of_all_kinds() {
        let all = schedules();
        assert_eq!(all.len(), 1_000);
        assert_eq!(all.iter().filter(|schedule| schedule.all).count(), 700);
        assert_eq!(
            all.iter()
                .filter(|schedule| schedule.file.get("cron").is_some())
                .count(),
            500
        );
        let names: std::collections::BTreeSet<_> =
            all.iter().map(|schedule| &schedule.name).collect();
        assert_eq!(names.len(), all.len());
    }
}
