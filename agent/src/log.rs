//! Decides what the log shows, and keeps an error that the agent can live with from vanishing unseen.
//!
//! Many loops try again after a failure, so their errors need no handling. But a person who asks why nothing happens
//! needs to see them. A Redis that is down fails every second, so the repeats are only counted.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::time::Duration;

use cabloy_model::syntax::foreign_text::ForeignText;
use parking_lot::Mutex;
use tokio::time::Instant;
use tracing_subscriber::EnvFilter;

/// Minimum time between two lines about the same operation.
const REPEAT_INTERVAL: Duration = Duration::from_mins(5);

static IGNORED: Mutex<Repeats> = Mutex::new(Repeats(BTreeMap::new()));

/// Returns the filter in `CABLOY_LOG`, or else in `RUST_LOG`. The file watcher is silent unless the variable names it,
/// because it warns of each folder that kubelet replaces.
#[must_use]
pub fn filter() -> EnvFilter {
    let directives = std::env::var("CABLOY_LOG")
        // `RUST_LOG` may be meant for another program, and must not silence this one by naming only that.
        .or_else(|_| std::env::var("RUST_LOG").map(|directives| format!("info,{directives}")))
        .unwrap_or_else(|_| "info".to_owned());
    EnvFilter::try_new(format!("notify=off,{directives}")).unwrap_or_else(|error| {
        // There is no log yet.
        eprintln!("the log filter {directives:?} is not understood, so \"info\" applies: {error}");
        EnvFilter::new("notify=off,info")
    })
}

/// Replaces `Result::ok` where the error is worth a line.
pub(crate) trait OrLog<T> {
    /// Returns the value, or logs "cannot {operation}" with the error.
    ///
    /// Pass an error of the `redis` crate through `classify` first, because its text can quote a command.
    fn or_log(self, operation: &'static str) -> Option<T>;
}

impl<T, E: Display> OrLog<T> for Result<T, E> {
    fn or_log(self, operation: &'static str) -> Option<T> {
        self.inspect_err(|error| log_ignored(operation, error)).ok()
    }
}

/// Works like [`OrLog::or_log`], for an error that the caller has already taken out of its `Result`.
pub(crate) fn log_ignored(operation: &'static str, error: &dyn Display) {
    let omitted = IGNORED.lock().admit(operation, Instant::now());
    if let Some(omitted) = omitted {
        let error: ForeignText = error.to_string().into();
        tracing::info!(%error, omitted, "cannot {operation}");
    }
}

/// Time of the last line about each operation, and the number of errors since.
struct Repeats(BTreeMap<&'static str, (Instant, u64)>);

impl Repeats {
    /// Counts an error. If it gets a line, returns the number of errors before it that got none.
    fn admit(&mut self, operation: &'static str, now: Instant) -> Option<u64> {
        if let Some((logged_at, omitted)) = self.0.get_mut(operation)
            && now.duration_since(*logged_at) < REPEAT_INTERVAL
        {
            *omitted += 1;
            return None;
        }
        let before = self.0.insert(operation, (now, 0));
        Some(before.map_or(0, |(_, omitted)| omitted))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeats_of_an_error_are_counted_and_hide_no_other_operation() {
        let mut repeats = Repeats(BTreeMap::new());
        let start = Instant::now();
        let second = Duration::from_secs(1);

        assert_eq!(repeats.admit("read", start), Some(0));
        assert_eq!(repeats.admit("read", start + second), None);
        assert_eq!(repeats.admit("write", start + second), Some(0));
        assert_eq!(
            repeats.admit("read", start + REPEAT_INTERVAL - second),
            None
        );
        assert_eq!(repeats.admit("read", start + REPEAT_INTERVAL), Some(2));
        assert_eq!(
            repeats.admit("read", start + REPEAT_INTERVAL + second),
            None
        );
        assert_eq!(repeats.admit("read", start + 2 * REPEAT_INTERVAL), Some(1));
    }
}
