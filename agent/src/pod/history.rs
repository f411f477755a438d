//! History of runs. The ledger deletes finished runs, but people want to see them. No run waits for the history.
//!
//! Each master has a copy, in capped [`lists`]. A reader combines the copies, so one master is enough. `append` writes
//! rows in batches, and `repair` fills the lists of a master that is new or has lost its data. `retention` decides
//! which rows stay, and `trim` removes the others. `select` reads the newest runs of many histories at once.

mod append;
pub mod lists;
mod repair;
mod retention;
mod select;
mod trim;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use cabloy_model::files::agent_config::AgentFile;
use cabloy_model::files::agent_config::history::RunHistory;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::activity::{Activity, Lane, MAX_ROWS, Query};
use cabloy_model::reports::agent_problem::Problem;
use cabloy_model::reports::history::{History, Row};
use cabloy_model::task_id::TaskId;
use cabloy_redlock::ErrorKind;
use futures::future::join_all;
use jiff::Timestamp;
use parking_lot::Mutex;
use tokio::sync::Notify;

pub(crate) use self::append::keep_history;
use self::lists::{Batch, Lists};
use self::retention::{LAST_ROWS, Memory, Retention};
use self::select::Selection;
use crate::config::files::LoadedConfig;
use crate::log::OrLog as _;
use crate::masters::memory::{MemoryLists, MemoryMaster};
use crate::redis::Server;
use crate::redis::error::{NodeError, classify_io};
use crate::redis::role_connections::RoleConnections;

/// Maximum size of the rows that wait for a master, in bytes. Beyond half of it, only failures are added.
const MAX_PENDING: usize = 4 << 20;

/// Time for which readers skip a master that has not answered.
const SKIP_AFTER_TIMEOUT: Duration = Duration::from_secs(10);

/// Time for which a master still counts as short of memory. Otherwise the history would refill what it has just freed.
const MEMORY_BACKOFF: Duration = Duration::from_mins(10);

const SWITCHED_OFF: &str = "the history is switched off, because history.runs is 0";

/// History of this agent's app.
#[derive(Debug, Default)]
pub struct HistoryLog {
    state: Mutex<State>,
    has_rows: Notify,
    /// Held during a write. A write uses the limits from its start, so a trim after an edit must wait for it.
    writing: tokio::sync::Mutex<()>,
    connections: RoleConnections,
    /// Lists in place of those in Redis.
    memory: Option<MemoryLists>,
}

#[derive(Debug, Default)]
struct State {
    /// Rows that no master has yet.
    pending: Batch,
    /// Size of the rows that were added to `pending`.
    pending_bytes: usize,
    /// Error of the last write to each master, by address.
    errors: BTreeMap<String, NodeError>,
    /// Addresses of masters that lack rows, because a write has failed.
    behind: BTreeSet<String>,
    /// Time of the last timeout of masters that have not answered since.
    timed_out_at: BTreeMap<String, Instant>,
    /// Last time at which a master was short of memory.
    short_of_memory_at: BTreeMap<String, Instant>,
    /// Addresses of masters whose lists do not grow, because their memory is unknown.
    unmeasured: BTreeSet<String>,
    /// Names of the native schedules, as this agent has last seen them.
    native: Vec<String>,
}

impl State {
    fn has_timed_out(&self, master: &Server) -> bool {
        self.timed_out_at
            .get(&master.address())
            .is_some_and(|at| at.elapsed() < SKIP_AFTER_TIMEOUT)
    }

    fn was_short_of_memory(&self, master: &Server) -> bool {
        self.short_of_memory_at
            .get(&master.address())
            .is_some_and(|at| at.elapsed() < MEMORY_BACKOFF)
    }
}

impl HistoryLog {
    /// Creates a history. With `memory`, it does not use Redis.
    #[must_use]
    pub fn new(memory: Option<&MemoryMaster>) -> Self {
        Self {
            memory: memory.map(|master| master.history.clone()),
            ..Self::default()
        }
    }

    /// Records which native schedules exist, so that their lists are trimmed and copied too.
    pub(crate) fn set_native(&self, names: Vec<String>) {
        self.state.lock().native = names;
    }

    /// Returns the names of the histories of all schedules and startup tasks.
    fn names(&self, file: &AgentFile) -> Vec<Arc<str>> {
        let schedules = file
            .schedules
            .iter()
            .map(|schedule| &schedule.name)
            .chain(&file.unusable_schedules);
        let startups = file
            .startups
            .iter()
            .map(|task| TaskId::Startup(&task.name).to_string());
        let native = self.state.lock().native.clone();
        schedules
            .cloned()
            .chain(startups)
            .chain(native)
            .map(Arc::from)
            .collect()
    }

    /// Adds a row to the history `name`. It returns at once.
    pub fn add(&self, limits: RunHistory, name: Arc<str>, row: &Row) {
        if limits.runs == 0 {
            return;
        }
        let Some(text) = lists::encode(row) else {
            return;
        };
        let is_failure = row.result.is_failure();
        if let Some(memory) = &self.memory {
            return lists::push(
                memory.lock().entry((name, is_failure)).or_default(),
                [text],
                limits.runs,
            );
        }

        let max_pending = if is_failure {
            MAX_PENDING
        } else {
            MAX_PENDING / 2
        };
        let mut state = self.state.lock();
        if state.pending_bytes < max_pending {
            state.pending_bytes += text.len();
            lists::push(
                state.pending.entry((name, is_failure)).or_default(),
                [text],
                limits.runs,
            );
            self.has_rows.notify_one();
        } else {
            tracing::debug!(%name, "the history drops a row, because too many wait for a master");
        }
    }

    /// Returns the rows of the history `name` from all masters. A schedule also has those of its former shards.
    ///
    /// # Errors
    /// Returns a message if no master answers.
    pub async fn read(
        &self,
        loaded: &LoadedConfig,
        name: Arc<str>,
        now: Timestamp,
    ) -> Result<History, String> {
        let mut history = self.read_one(loaded, &name, now).await?;

        let current = self.names(&loaded.file);
        let mut former = BTreeSet::new();
        if let Some(memory) = &self.memory {
            former.extend(memory.lock().keys().map(|(name, _)| name.clone()));
        }
        for master in masters(loaded) {
            let is_usable = self.memory.is_none() && !self.state.lock().has_timed_out(&master);
            // A failed connection needs no report here: `read_one` has put it into the history's problem.
            if is_usable && let Ok(mut lists) = self.lists(loaded, &master).await {
                let names = lists
                    .former_names(&current)
                    .await
                    .or_log("read the names of former shards");
                former.extend(names.unwrap_or_default());
            }
        }

        for shard in former {
            if shard != name && TaskId::parse(&name).includes(&shard) && !current.contains(&shard) {
                let read = self.read_one(loaded, &shard, now);
                history.add_shard(&shard, read.await?);
                cap(&mut history.rows, loaded.file.history);
            }
        }
        Ok(history)
    }

    /// Returns the runs of all schedules and startup tasks that a query asks for.
    ///
    /// # Errors
    /// Returns a message if no master answers.
    pub async fn read_all(
        &self,
        loaded: &LoadedConfig,
        query: &Query,
        now: Timestamp,
    ) -> Result<Activity, String> {
        let mut names = self.names(&loaded.file);
        names.retain(|name| query.matches(name));
        let limits = loaded.file.history;
        let mut activity = Activity::default();
        if names.is_empty() {
            return Ok(activity);
        }
        if limits.runs == 0 {
            activity.problem = Some(SWITCHED_OFF.to_owned());
            return Ok(activity);
        }

        // A row that is written during the read must be in one of the two.
        let pending = self.state.lock().pending.clone();
        let mut selections: Vec<Selection> = Vec::new();
        if self.memory.is_none() {
            let masters = masters(loaded);
            let reads = masters.iter().map(async |master| {
                let lists = self.lists_to_read(loaded, master).await?;
                select::select(lists, &names, query, now).await
            });
            let reads = join_all(reads).await;
            (selections, activity.problem) = self.answers(&masters, reads)?;
        }

        for name in &names {
            let mut texts = self.local_rows(&pending, name);
            texts.retain(|text| !lists::ends_before(text, query.since));
            for selection in &mut selections {
                texts.extend(selection.rows.remove(name).unwrap_or_default());
                if let Some(lane) = selection.lanes.remove(name) {
                    activity.add_lane(name, lane);
                }
            }
            let rows = combine(texts, limits, now);
            if let Some(since) = complete_since(&rows, limits, now).filter(|at| *at > query.since) {
                let cut = Lane {
                    complete_since: Some(since),
                    ..Lane::default()
                };
                activity.add_lane(name, cut);
            }
            activity.add(query, name, rows);
            // Nothing else in this loop waits, and the agent's other tasks must not.
            tokio::task::yield_now().await;
        }
        for selection in selections {
            let omitted = selection.total.saturating_sub(MAX_ROWS);
            activity.omitted = activity.omitted.max(omitted);
        }
        Ok(activity)
    }

    /// Returns the rows that are stored under exactly this name.
    async fn read_one(
        &self,
        loaded: &LoadedConfig,
        name: &Arc<str>,
        now: Timestamp,
    ) -> Result<History, String> {
        let limits = loaded.file.history;
        let mut history = History::default();
        if limits.runs == 0 {
            history.problem = Some(SWITCHED_OFF.to_owned());
            return Ok(history);
        }

        let mut texts = self.local_rows(&self.state.lock().pending, name);
        if self.memory.is_none() {
            let masters = masters(loaded);
            let reads = masters.iter().map(async |master| {
                let mut lists = self.lists_to_read(loaded, master).await?;
                lists.read(std::slice::from_ref(name)).await
            });
            let reads = join_all(reads).await;
            let (batches, problem) = self.answers(&masters, reads)?;
            texts.extend(batches.into_iter().flat_map(Batch::into_values).flatten());
            history.problem = problem;
        }
        history.rows = combine(texts, limits, now);
        Ok(history)
    }

    /// Returns the rows of a history that are not in Redis.
    fn local_rows(&self, pending: &Batch, name: &Arc<str>) -> BTreeSet<String> {
        let memory = self.memory.as_ref().map(|memory| memory.lock());
        let batch: &Batch = memory.as_deref().unwrap_or(pending);
        let mut texts = BTreeSet::new();
        for id in lists::both_lists(name) {
            texts.extend(batch.get(&id).into_iter().flatten().cloned());
        }
        texts
    }

    /// Returns the answers of the masters, and why rows may be missing. Fails if no master has answered.
    fn answers<T>(
        &self,
        masters: &[Server],
        reads: Vec<Result<T, NodeError>>,
    ) -> Result<(Vec<T>, Option<String>), String> {
        let mut answers = Vec::new();
        let mut errors = Vec::new();
        for (master, read) in masters.iter().zip(reads) {
            match read {
                Ok(answer) => answers.push(answer),
                Err(error) => errors.push(format!("{}: {}", master.address(), explain(&error))),
            }
        }

        if answers.is_empty() {
            return Err(format!(
                "no master gives the history: {}",
                errors.join("; ")
            ));
        }
        if errors.is_empty() {
            errors.extend(self.problems().into_iter().map(|problem| {
                format!(
                    "{}: {}",
                    problem.path.unwrap_or_default(),
                    problem.message.as_str()
                )
            }));
        }
        Ok((answers, (!errors.is_empty()).then(|| errors.join("; "))))
    }

    /// Returns a hint for each master that refuses rows. The election reports masters that do not answer.
    #[must_use]
    pub fn problems(&self) -> Vec<Problem> {
        let state = self.state.lock();
        let refusals = state.errors.iter().filter(|(_, error)| {
            ![ErrorKind::Unreachable, ErrorKind::Timeout].contains(&error.kind)
        });
        let problem = |(address, error): (&String, _)| Problem {
            reason: ProblemKind::HistoryNotSaved,
            message: format!("the history of runs is not saved: {}", explain(error)).into(),
            path: Some(address.clone()),
        };
        let shortened = state
            .unmeasured
            .iter()
            .filter(|address| !state.errors.contains_key(*address))
            .map(|address| Problem {
                reason: ProblemKind::HistoryNotSaved,
                message: format!(
                    "no history grows beyond {LAST_ROWS} runs, because the free memory is \
                 unknown: allow +info for the Redis user, or set history.runs to {LAST_ROWS}"
                )
                .into(),
                path: Some(address.clone()),
            });
        refusals.map(problem).chain(shortened).collect()
    }

    async fn lists(&self, loaded: &LoadedConfig, master: &Server) -> Result<Lists, NodeError> {
        let connection = self.connections.connection(&master.address(), master).await;
        let address = master.address();
        if matches!(&connection, Err(error) if error.kind == ErrorKind::Timeout) {
            self.state
                .lock()
                .timed_out_at
                .insert(address, Instant::now());
        } else {
            self.state.lock().timed_out_at.remove(&address);
        }

        let mut connection = connection?;
        Ok(Lists {
            root: lists::root(&mut connection, &loaded.file).await?,
            connection,
            limits: loaded.file.history,
            memory: Memory::Unknown,
        })
    }

    /// Returns the lists of a master, unless it has just timed out.
    async fn lists_to_read(
        &self,
        loaded: &LoadedConfig,
        master: &Server,
    ) -> Result<Lists, NodeError> {
        if self.state.lock().has_timed_out(master) {
            return Err(classify_io(&std::io::ErrorKind::TimedOut.into()));
        }
        self.lists(loaded, master).await
    }

    /// Returns the lists of a master for writing.
    async fn measured_lists(
        &self,
        loaded: &LoadedConfig,
        master: &Server,
    ) -> Result<Lists, NodeError> {
        let mut lists = self.lists(loaded, master).await?;
        lists.memory = lists.measure().await?;
        let mut state = self.state.lock();
        state.unmeasured.remove(&master.address());
        match lists.memory {
            Memory::NearlyFull | Memory::Full => {
                _ = state
                    .short_of_memory_at
                    .insert(master.address(), Instant::now());
            }
            // The master may take writes only because the history has just freed its memory.
            Memory::Unknown if state.was_short_of_memory(master) => lists.memory = Memory::Full,
            Memory::Unknown if lists.limits.runs > LAST_ROWS => {
                _ = state.unmeasured.insert(master.address());
            }
            Memory::Unknown | Memory::Ample => {}
        }
        Ok(lists)
    }

    /// Records the result of a write to a master.
    fn record(&self, master: &Server, written: Result<(), NodeError>) {
        let mut state = self.state.lock();
        match written {
            Ok(()) => _ = state.errors.remove(&master.address()),
            Err(error) => {
                state.behind.insert(master.address());
                state.errors.insert(master.address(), error);
            }
        }
    }
}

/// Returns the masters of all sets, each once. During a move, both sets get new rows.
fn masters(loaded: &LoadedConfig) -> Vec<Server> {
    let by_address: BTreeMap<_, _> = loaded
        .masters
        .sets
        .values()
        .flatten()
        .map(|master| (master.address(), master.clone()))
        .collect();
    by_address.into_values().collect()
}

fn explain(error: &NodeError) -> String {
    match error.kind {
        ErrorKind::NoPermission => {
            "allow +lpush +lrange +ltrim for the Redis user, or set history.runs to 0".to_owned()
        }
        ErrorKind::OutOfMemory => format!("{error}: raise maxmemory, or lower history.runs"),
        _ => error.to_string(),
    }
}

/// Returns the rows within the limits, the newest first, and each run once. `select.lua` has the same rules.
fn combine(texts: BTreeSet<String>, limits: RunHistory, now: Timestamp) -> Vec<Row> {
    let mut rows: Vec<_> = texts
        .into_iter()
        .filter_map(|text| lists::decode(&text))
        .collect();
    // If a leader dies before it has saved a result, the next one writes another row. The first one has the output.
    rows.sort_by_key(|row| row.end);
    let mut seen = BTreeSet::new();
    rows.retain(|row| {
        let (tick, id) = row.run();
        seen.insert((tick, id.map(str::to_owned), row.start, row.pod.clone()))
    });
    rows.sort_by_key(|row| Reverse(row.end));
    let retention = Retention::new(limits, Memory::Ample);
    let recent = rows.partition_point(|row| row.end.as_millisecond() >= retention.oldest_ms(now));
    rows.truncate(recent.max(retention.min_rows as usize));
    cap(&mut rows, limits);
    rows
}

/// Returns the time before which the limits may have dropped rows. `rows` has the newest first.
fn complete_since(rows: &[Row], limits: RunHistory, now: Timestamp) -> Option<Timestamp> {
    let last_of_full_list = |of_failures: bool| {
        let last = rows
            .iter()
            .filter(|row| row.result.is_failure() == of_failures)
            .nth((limits.runs as usize).saturating_sub(1))?;
        Some(last.end)
    };
    let oldest_ms = Retention::new(limits, Memory::Ample).oldest_ms(now);
    // The default age exceeds each period of the dashboard, and keeps the last rows.
    let expired = match limits.max_age_ms {
        Some(_) => Timestamp::from_millisecond(oldest_ms).ok(),
        None => None,
    };
    [last_of_full_list(true), last_of_full_list(false), expired]
        .into_iter()
        .flatten()
        .max()
}

/// Keeps the newest failures and the newest other rows.
fn cap(rows: &mut Vec<Row>, limits: RunHistory) {
    let mut failures = 0;
    let mut others = 0;
    rows.retain_mut(|row| {
        if !limits.output {
            row.output = None;
        }
        let count = if row.result.is_failure() {
            &mut failures
        } else {
            &mut others
        };
        *count += 1;
        *count <= limits.runs
    });
}

#[cfg(test)]
mod tests {
    use cabloy_model::finished_run::Verdict;

    use super::*;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    fn row(tick: i64, end: i64, result: Verdict) -> Row {
        Row {
            tick: Some(at(tick)),
            start: Some(at(tick)),
            ..Row::new(result, at(end))
        }
    }

    fn combined(rows: &[Row], limits: RunHistory) -> Vec<Row> {
        let texts = rows.iter().filter_map(lists::encode);
        combine(texts.chain(["1 {".to_owned()]).collect(), limits, at(100))
    }

    #[test]
    fn successes_push_out_no_failure_and_old_rows_go() {
        let limits = RunHistory {
            runs: 2,
            max_age_ms: Some(90_000),
            output: false,
        };
        let mut rows = vec![row(5, 5, Verdict::Failed), row(20, 20, Verdict::Missed)];
        rows.extend((30..40).map(|second| row(second, second, Verdict::Done)));
        let ticks: Vec<_> = combined(&rows, limits)
            .iter()
            .map(|row| row.end.as_second())
            .collect();
        assert_eq!(ticks, [39, 38, 20]);
    }

    #[test]
    fn a_run_that_two_leaders_wrote_appears_once_and_its_output_only_if_wanted() {
        let first = Row {
            output: Some("42".to_owned()),
            ..row(10, 11, Verdict::Done)
        };
        let rows = [row(10, 15, Verdict::Done), first.clone()];
        let limits = RunHistory::default();
        assert_eq!(
            combined(
                &rows,
                RunHistory {
                    output: true,
                    ..limits
                }
            ),
            [first]
        );
        assert_eq!(combined(&rows, limits), [row(10, 11, Verdict::Done)]);
    }

    #[test]
    fn waiting_rows_are_bounded_and_failures_still_fit() {
        let log = HistoryLog::default();
        let large = |result| Row {
            output: Some("x".repeat(1024)),
            ..row(1, 1, result)
        };
        for name in 0..10_000 {
            log.add(
                RunHistory::default(),
                name.to_string().into(),
                &large(Verdict::Done),
            );
        }
        log.add(
            RunHistory::default(),
            "report".into(),
            &large(Verdict::Failed),
        );
        let state = log.state.lock();
        assert!(
            state
                .pending
                .values()
                .flatten()
                .map(String::len)
                .sum::<usize>()
                < MAX_PENDING
        );
        assert!(state.pending.contains_key(&("report".into(), true)));
    }
}
