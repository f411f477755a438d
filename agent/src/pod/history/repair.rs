//! Copies the history to masters that are new, have lost their data, or have missed rows. The leader does this.
//!
//! To compare all lists at each check would be expensive. So a master gets a marker key after a complete copy, and is
//! compared again only if that key is gone, names another epoch, or a write has failed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{join_all, try_join_all};
use tokio::time::{Instant, sleep};

use super::HistoryLog;
use super::lists::{Batch, Lists, WriteMode};
use super::masters;
use super::trim::Trims;
use crate::circuit_breaker::OptionalTask;
use crate::config::files::LoadedConfig;
use crate::log::OrLog as _;
use crate::pod::leadership_view::LeadershipView;
use crate::redis::Server;
use crate::redis::error::NodeError;

/// Maximum number of runs in one read of a copy. It limits the memory of the agent.
const MAX_ROWS_PER_READ: u32 = 1_000;

/// Interval between two checks of the masters.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// The same interval for a single master, which has no other to copy from. Only its memory is checked.
const SINGLE_CHECK_INTERVAL: Duration = Duration::from_secs(15);

/// Time for which masters remain a source after they have left the file. The operator removes them as soon as the
/// ledger has moved, and any agent may lead then.
const FORMER_MASTERS_KEPT: Duration = Duration::from_mins(10);

/// Trims and repairs the lists of all masters while this agent leads. Never returns.
pub(super) async fn keep_complete(log: &HistoryLog, leadership: &LeadershipView) {
    let mut config = leadership.config.clone();
    // Current and former masters by address, each with the time at which the file last had it.
    let mut sources: BTreeMap<String, (Server, Instant)> = BTreeMap::new();
    let mut trims = Trims::default();
    loop {
        leadership
            .breakers
            .until_resumed(OptionalTask::History)
            .await;
        let loaded = config.borrow_and_update().loaded.clone();
        if let Some(loaded) = loaded {
            let masters = masters(&loaded);
            sources.retain(|_, (_, seen)| seen.elapsed() < FORMER_MASTERS_KEPT);
            sources.extend(
                masters
                    .iter()
                    .map(|master| (master.address(), (master.clone(), Instant::now()))),
            );

            let leads = leadership.token().is_some();
            if leads || is_leaderless(leadership) {
                let trim = trims.trim(log, leadership, &loaded, &masters);
                leadership.breakers.run(OptionalTask::History, trim).await;
            } else {
                trims = Trims::default();
            }

            let repairs = leads && loaded.file.history.runs > 0;
            if repairs && sources.len() > 1 {
                let sources: Vec<_> = sources.values().map(|(master, _)| master).collect();
                let repair = repair(log, leadership, &loaded, &masters, &sources);
                leadership.breakers.run(OptionalTask::History, repair).await;
            }

            // Forget the connections and problems of masters that this agent no longer writes to.
            let is_used =
                |address: &str| repairs && masters.iter().any(|master| master.address() == address);
            log.connections.retain(is_used);
            let mut state = log.state.lock();
            state.unmeasured.retain(|address| is_used(address));
            let has_rows = !state.pending.is_empty();
            state
                .errors
                .retain(|address, _| is_used(address) || (has_rows && !repairs));
        }
        // Without a leader, the check stays frequent, because a full master may be the cause.
        let pause = if sources.len() == 1 && leadership.token().is_some() {
            SINGLE_CHECK_INTERVAL
        } else {
            CHECK_INTERVAL
        };
        tokio::select! {
            Ok(()) = config.changed() => {}
            () = sleep(pause) => {}
        }
    }
}

/// Marks the masters as complete if none has a history yet. They get the same rows, so nothing needs to be compared.
pub(super) async fn mark_complete_if_all_new(
    log: &HistoryLog,
    leadership: &LeadershipView,
) -> Result<(), NodeError> {
    let Some(loaded) = leadership.config.borrow().loaded.clone() else {
        return Ok(());
    };
    let masters = masters(&loaded);
    let mut all = try_join_all(masters.iter().map(|master| log.lists(&loaded, master))).await?;
    let are_new = try_join_all(all.iter_mut().map(Lists::is_new)).await?;
    if are_new.into_iter().all(|is_new| is_new) {
        // Only the first epoch is marked. A later set of masters must still copy from the former one.
        try_join_all(all.iter_mut().map(|lists| lists.mark_complete(0))).await?;
    }
    Ok(())
}

/// Returns whether no agent leads. A full master may be the cause, until the history frees its memory.
fn is_leaderless(leadership: &LeadershipView) -> bool {
    let elector = leadership.elector.borrow().clone();
    elector.is_some_and(|elector| elector.status().leader.is_none())
}

/// Copies the rows of all other `sources` to each master that may lack some.
async fn repair(
    log: &HistoryLog,
    leadership: &LeadershipView,
    loaded: &LoadedConfig,
    masters: &[Server],
    sources: &[&Server],
) {
    let names = log.names(&loaded.file);
    if names.is_empty() {
        return;
    }
    let epoch = loaded
        .masters
        .sets
        .keys()
        .copied()
        .max()
        .unwrap_or_default();

    for master in masters {
        let lists = log.measured_lists(loaded, master).await;
        let Some(mut lists) = lists.or_log("check a master's copy of the history") else {
            continue;
        };
        // A copy would take back the memory that the history has just freed.
        if log.state.lock().was_short_of_memory(master) {
            continue;
        }
        let is_behind = log.state.lock().behind.contains(&master.address());
        if !is_behind {
            let is_complete = lists
                .is_complete(epoch)
                .await
                .or_log("read the marker key of the history");
            if is_complete.unwrap_or(true) {
                continue;
            }
        }
        tracing::debug!(
            master = master.address(),
            is_behind,
            "the master may lack rows, so it gets a copy of the history"
        );

        let others: Vec<_> = sources
            .iter()
            .filter(|source| !source.same_address(master))
            .collect();
        let mut copies: Vec<_> = join_all(others.iter().map(|source| log.lists(loaded, source)))
            .await
            .into_iter()
            .filter_map(|copy| copy.or_log("connect to a source of the history"))
            .collect();
        // Clear the flag before the copy, so that a write that fails meanwhile sets it again.
        log.state.lock().behind.remove(&master.address());
        match copy(leadership, &names, &mut copies, &mut lists).await {
            // No other master has answered, so the next check tries again.
            Ok(_) if copies.is_empty() && !others.is_empty() => {
                log.state.lock().behind.insert(master.address());
            }
            Ok(has_written) => {
                // Without the marker key, the next check only repeats the copy.
                lists
                    .mark_complete(epoch)
                    .await
                    .or_log("write the marker key of the history");
                if has_written {
                    log.record(master, Ok(()));
                }
            }
            Err(error) => log.record(master, Err(error)),
        }
    }
}

/// Adds the rows of `copies` that `lists` lacks, and returns whether there were any. Drops copies that cannot be read.
async fn copy(
    leadership: &LeadershipView,
    names: &[Arc<str>],
    copies: &mut Vec<Lists>,
    lists: &mut Lists,
) -> Result<bool, NodeError> {
    let mut has_written = false;
    for names in names.chunks((MAX_ROWS_PER_READ / lists.limits.runs.max(1)).max(1) as usize) {
        let reads = join_all(copies.iter_mut().map(|copy| copy.read(names))).await;
        let mut answers = reads.iter();
        copies.retain(|_| answers.next().is_some_and(Result::is_ok));
        let mut batches: Vec<Batch> = reads
            .into_iter()
            .filter_map(|read| read.or_log("read a source of the history"))
            .collect();
        batches.dedup();
        for mut batch in batches {
            // Masters that are all new have got the same rows, and a merge costs them much more than a read.
            let existing = lists.read(names).await?;
            batch.retain(|id, rows| existing.get(id) != Some(rows));
            lists
                .write(&batch, WriteMode::Merge, leadership.time())
                .await?;
            has_written |= batch.values().any(|rows| !rows.is_empty());
        }
    }
    Ok(has_written)
}
