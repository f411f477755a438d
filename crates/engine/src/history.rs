//! Builds the rows of the history. The state of a schedule keeps only its last few results, but people want to see
//! older runs, with their pod, duration and output. The agent stores these rows beside the ledger, and no decision
//! depends on them.

use cabloy_model::finished_run::FinishedRun;
use cabloy_model::reports::history::Row;
use jiff::Timestamp;

use crate::runs::{DEADLINE_EXCEEDED, Run, elapsed, truncate_to_ms};

/// Maximum number of missed ticks in a row that each get a row. More ticks share one row, so that they do not
/// push failures out of the history.
pub(crate) const MAX_MISSED_ROWS: usize = 10;

/// Adds what a finished run knows about its last attempt to its row.
pub(crate) fn with_attempt(row: Row, run: &Run) -> Row {
    let end = match run.outcome() {
        Some(outcome) => Some(outcome.at),
        None if row.reason == DEADLINE_EXCEEDED => run.attempt().map(|attempt| attempt.deadline),
        None => None,
    };
    let start = run.origin().map(|(at, _)| truncate_to_ms(at));
    let duration_ms = match (start, end) {
        // An unreadable result has the time 1970, which lies before the start.
        (Some(start), Some(end)) if start <= end => elapsed(start, end).as_millis().try_into().ok(),
        _ => None,
    };

    Row {
        start,
        duration_ms,
        pod: run.origin().map(|(_, pod)| pod.to_owned()),
        output: run
            .outcome()
            .and_then(|outcome| outcome.output.as_ref().map(ToString::to_string)),
        log: run
            .outcome()
            .and_then(|outcome| outcome.log.as_ref().map(ToString::to_string)),
        ..row
    }
}

/// Returns the row of a startup task that has finished.
#[must_use]
pub fn of_startup(run: &Run, revision: &str, finished: &FinishedRun) -> Row {
    let row = Row {
        revision: (!revision.is_empty()).then(|| revision.to_owned()),
        tick: None,
        end: truncate_to_ms(finished.at),
        ..finished.into()
    };
    with_attempt(row, run)
}

/// Returns the rows of `count` missed ticks from `first` on. `latest` has the last of them, the oldest first.
pub(crate) fn of_missed(
    first: Timestamp,
    latest: impl IntoIterator<Item = Timestamp>,
    count: u64,
) -> Vec<Row> {
    let latest = latest.into_iter();
    if count <= MAX_MISSED_ROWS as u64 {
        return latest.map(|tick| Row::missed(tick, 1)).collect();
    }
    Vec::from_iter(latest.last().map(|last| Row {
        period_ms: elapsed(first, last).as_millis().try_into().ok(),
        ..Row::missed(last, count)
    }))
}
