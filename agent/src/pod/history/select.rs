//! Reads the newest runs of many histories from one master.
//!
//! An answer shows few of the stored rows, but its timelines and its count cover the whole period. So a script first
//! summarizes each history inside Redis. That shows when the oldest row of the answer has ended, and a second pass
//! fetches the rows from that time on.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use cabloy_model::reports::activity::{Lane, MAX_ROWS, Query, SLOTS};
use cabloy_redlock::ErrorKind;
use jiff::Timestamp;
use redis::Script;

use super::lists::Lists;
use crate::log::OrLog as _;
use crate::redis::error::NodeError;

static SELECT: LazyLock<Script> = LazyLock::new(|| Script::new(include_str!("select.lua")));

/// Maximum number of histories in one call. The script may read fewer.
const MAX_NAMES_PER_CALL: usize = 500;

/// What one master has for a query.
#[derive(Debug, Default)]
pub(super) struct Selection {
    /// Newest encoded rows, by the name of their history.
    pub rows: BTreeMap<Arc<str>, Vec<String>>,
    pub lanes: BTreeMap<Arc<str>, Lane>,
    /// Number of wanted rows, including those that were not fetched.
    pub total: usize,
}

#[derive(Clone, Copy, Debug)]
enum Pass {
    Summary,
    Rows { since_ms: i64 },
}

/// Texts for each history, and the ends of the newest wanted rows in milliseconds.
type Reply = (Vec<Vec<String>>, Vec<i64>);

pub(super) async fn select(
    mut lists: Lists,
    names: &[Arc<str>],
    query: &Query,
    now: Timestamp,
) -> Result<Selection, NodeError> {
    let (summaries, ends) = run(&mut lists, names, query, Pass::Summary, now).await?;
    let since_ms = oldest_shown_ms(&ends, query);

    let mut selection = Selection::default();
    let mut shown = Vec::new();
    for (name, texts) in names.iter().zip(summaries) {
        let Some(text) = texts.first() else {
            continue;
        };
        let summary = serde_json::from_str::<(usize, i64, Lane)>(text);
        let Some((count, newest_ms, lane)) = summary.or_log("read the summary of a history") else {
            // One damaged row must not hide the others.
            shown.push(Arc::clone(name));
            continue;
        };
        selection.total += count;
        selection.lanes.insert(Arc::clone(name), lane);
        if count > 0 && newest_ms >= since_ms {
            shown.push(Arc::clone(name));
        }
    }

    let (rows, _) = run(&mut lists, &shown, query, Pass::Rows { since_ms }, now).await?;
    selection.rows = shown.into_iter().zip(rows).collect();
    Ok(selection)
}

/// Returns the time before which no row gets into the answer. `ends` has the newest first.
fn oldest_shown_ms(ends: &[i64], query: &Query) -> i64 {
    match ends.get(MAX_ROWS - 1) {
        Some(end) => *end,
        None => query.since.as_millisecond(),
    }
}

/// Calls the script until it has read all histories. The ends are sorted, the newest first.
async fn run(
    lists: &mut Lists,
    names: &[Arc<str>],
    query: &Query,
    pass: Pass,
    now: Timestamp,
) -> Result<Reply, NodeError> {
    let (mode, since_ms) = match pass {
        Pass::Summary => ("summary", query.since.as_millisecond()),
        Pass::Rows { since_ms } => ("rows", since_ms),
    };
    let retention = lists.retention();
    let mut histories: Vec<Vec<String>> = Vec::new();
    let mut ends: Vec<i64> = Vec::new();
    while histories.len() < names.len() {
        let mut call = SELECT.prepare_invoke();
        for name in names.iter().skip(histories.len()).take(MAX_NAMES_PER_CALL) {
            for of_failures in [false, true] {
                call.key(lists.key(name, of_failures));
            }
        }
        call.arg(mode)
            .arg(since_ms)
            .arg(query.until.as_millisecond());
        call.arg(SLOTS).arg(query.only_failed).arg(MAX_ROWS);
        call.arg(retention.max_rows).arg(retention.oldest_ms(now));
        call.arg(retention.min_rows)
            .arg(oldest_shown_ms(&ends, query));

        let (read, newest): Reply = call.invoke_async(&mut lists.connection).await?;
        if read.is_empty() {
            return Err(NodeError::new(
                ErrorKind::Protocol,
                "the script has read no history",
            ));
        }
        histories.extend(read);
        ends.extend(newest);
        ends.sort_unstable_by_key(|end| Reverse(*end));
        ends.truncate(MAX_ROWS);
    }
    Ok((histories, ends))
}
