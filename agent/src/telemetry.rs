//! Metrics, and a trace of each run.
//!
//! * [`metrics`] has the counters for `/metrics`, and `scrape` its gauges.
//! * [`traces`] records the spans of a run. [`otlp`] exports them.

pub mod metrics;
pub mod otlp;
pub(crate) mod scrape;
pub mod traces;

use tracing_subscriber::EnvFilter;

/// Returns the filter in `CABLOY_LOG`. The file watcher is silent unless the variable names it, because it warns of
/// each folder that kubelet replaces.
#[must_use]
pub fn log_filter() -> EnvFilter {
    let asked = std::env::var("CABLOY_LOG").unwrap_or_else(|_| "info".to_owned());
    EnvFilter::try_new(format!("notify=off,{asked}"))
        .unwrap_or_else(|_| EnvFilter::new("notify=off,info"))
}
