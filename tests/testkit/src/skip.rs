//! Reports tests that did not run, so that they do not count as passed.

use std::fmt::Display;
use std::fs::File;
use std::io::Write;

/// Something that this machine does not support, with the reason.
#[derive(Debug, Clone)]
pub struct Unavailable {
    /// Reason, for the person who runs the tests.
    pub reason: String,
}

impl Unavailable {
    /// Creates the error.
    pub fn new(reason: impl Into<String>) -> Self {
        Self {
            reason: reason.into(),
        }
    }
}

impl Display for Unavailable {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.reason)
    }
}

impl std::error::Error for Unavailable {}

/// Checks whether this machine runs Linux, as pods do.
///
/// # Errors
/// It has another system. `tests/run.sh` knows the reason, and lets the run pass also with `CI=true`.
pub fn linux() -> Result<(), Unavailable> {
    if cfg!(target_os = "linux") {
        Ok(())
    } else {
        Err(Unavailable::new("it needs Linux"))
    }
}

/// Reports that a test did not run. It writes to stderr, and to the file in `CABLOY_NOT_RUN`, where `make test` counts
/// the lines.
///
/// # Panics
/// The file cannot be written.
pub fn not_run(test: &str, reason: &dyn Display) {
    let line = format!("NOT RUN: {test}: {reason}\n");
    // The test harness hides the output of `eprint!` if a test passes.
    let _ = std::io::stderr().write_all(line.as_bytes());
    let Some(path) = std::env::var_os("CABLOY_NOT_RUN") else {
        return;
    };
    let report = File::options().create(true).append(true).open(&path);
    if let Err(error) = report.and_then(|mut file| file.write_all(line.as_bytes())) {
        panic!("cannot report to {}: {error}", path.display());
    }
}

/// Returns the path of the function that contains a local item.
#[must_use]
pub fn enclosing<T>(_: &T) -> String {
    let path = std::any::type_name::<T>();
    let path = path
        .rsplit_once("::")
        .map_or(path, |(function, _)| function);
    path.replace("::{{closure}}", "")
}

/// Returns the value of a `Result`. If it is [`Unavailable`](crate::skip::Unavailable), the test reports that and ends.
#[macro_export]
macro_rules! require {
    ($found:expr) => {{
        fn here() {}
        match $found {
            Ok(value) => value,
            Err(unavailable) => {
                $crate::skip::not_run(&$crate::skip::enclosing(&here), &unavailable);
                return;
            }
        }
    }};
}
