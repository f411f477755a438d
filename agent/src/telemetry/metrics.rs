//! Counters and histograms of the agent for `/metrics`.
//!
//! They must keep their values between requests, so they are registered once, and each feature adds to them. The
//! gauges of the current state are in `report::metrics`.

use std::time::Duration;

use prometheus_client::encoding::text::{encode, encode_registry};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::{Metric, Registry};

use super::scrape::{PREFIX, Scrape};

/// Names and values of labels.
type Labels<const N: usize, Value = &'static str> = [(&'static str, Value); N];

/// Messages by receiver and result.
pub type SentMessages = Family<Labels<2, String>, Counter>;

/// Counters with the label `result`.
pub type ByResult = Family<Labels<1>, Counter>;

/// Duration and results of ledger operations. Cloning it is cheap.
#[derive(Clone, Debug)]
pub struct LedgerMetrics {
    durations: Family<Labels<1>, Histogram, fn() -> Histogram>,
    operations: Family<Labels<2>, Counter>,
}

impl Default for LedgerMetrics {
    fn default() -> Self {
        // The range covers a round trip on the same machine, the timeout of a master, and the end of a lease.
        let histogram: fn() -> Histogram = || {
            Histogram::new([
                0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0,
            ])
        };
        Self {
            durations: Family::new_with_constructor(histogram),
            operations: Family::default(),
        }
    }
}

impl LedgerMetrics {
    /// Records an operation and its duration. An operation has several results if it had several parts in one round
    /// trip.
    pub fn observe(
        &self,
        operation: &'static str,
        took: Duration,
        results: impl IntoIterator<Item = &'static str>,
    ) {
        self.durations
            .get_or_create(&[("operation", operation)])
            .observe(took.as_secs_f64());
        for result in results {
            self.operations
                .get_or_create(&[("operation", operation), ("result", result)])
                .inc();
        }
    }
}

/// Metrics that add up over the life of the agent.
#[derive(Debug)]
pub struct Metrics {
    /// Finished ticks by schedule and result.
    ticks: Family<Labels<2, String>, Counter>,
    /// Delay between a tick and its first call, in seconds.
    pub lateness: Histogram,
    /// Calls to the app, including attempts at startup tasks.
    pub calls: Counter,
    /// Number of times that this agent became leader.
    pub transitions: Counter,
    /// Restored native schedules.
    pub native_restored: Counter,
    /// Native schedules that the app removed, because they are taken over.
    pub native_removed: Counter,
    /// Removed old jobs of native schedules.
    pub native_trimmed: Counter,
    /// Removed startup flags of another revision or a failed start.
    pub startup_flags_removed: Counter,
    /// Jobs, keys and messages that this agent moved to another Redis server.
    pub moved: Counter,
    /// Duration and results of ledger operations.
    pub ledger: LedgerMetrics,
    /// Spans of traces by result.
    pub spans: ByResult,
    /// Messages by receiver and result.
    pub notifications: SentMessages,
    registry: Registry,
}

/// Registers metrics as it creates them.
struct Registrar(Registry);

impl Registrar {
    fn add<M: Metric + Clone + Default>(&mut self, name: &str, help: &str) -> M {
        let metric = M::default();
        self.0.register(name, help, metric.clone());
        metric
    }
}

impl Default for Metrics {
    fn default() -> Self {
        let mut registry = Registry::with_prefix(PREFIX);
        let ledger = LedgerMetrics::default();
        // The range covers 1 ms, which is good, up to the time after which a tick is missed.
        let lateness = Histogram::new([
            0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0, 60.0,
        ]);
        let help = "Delay between the due time of a tick and its first call";
        registry.register("tick_lateness_seconds", help, lateness.clone());
        let help = "Time until a majority of the masters answered an operation of the ledger";
        registry.register("ledger_duration_seconds", help, ledger.durations.clone());
        let help = "Operations of the ledger, by result";
        registry.register("ledger_operations", help, ledger.operations.clone());
        let mut all = Registrar(registry);
        Self {
            ticks: all.add("ticks", "Finished ticks, by result"),
            calls: all.add("calls", "Calls to the app"),
            transitions: all.add(
                "leader_transitions",
                "Number of times that this agent became leader",
            ),
            native_restored: all.add(
                "native_schedules_put_back",
                "Native schedules that Redis had lost, and that the app in this pod added again",
            ),
            native_removed: all.add(
                "native_schedules_removed",
                "Native schedules that were removed, because another schedule has taken them over",
            ),
            native_trimmed: all.add(
                "native_jobs_trimmed",
                "Old jobs of native schedules that were removed",
            ),
            startup_flags_removed: all.add(
                "startup_flags_removed",
                "Startup flags of another revision or a failed start that were removed",
            ),
            moved: all.add(
                "moved",
                "Jobs, keys and messages that were moved to another Redis server of their role",
            ),
            spans: all.add(
                "spans",
                "Spans of traces: exported, rejected by the collector, or dropped",
            ),
            notifications: all.add("notifications", "Messages to receivers, by result"),
            lateness,
            ledger,
            registry: all.0,
        }
    }
}

impl Metrics {
    /// Returns these metrics and those of `scrape` in the text format of `OpenMetrics`.
    pub(crate) fn encode(&self, scrape: &Scrape) -> Result<String, std::fmt::Error> {
        let mut text = String::new();
        encode_registry(&mut text, &self.registry)?;
        encode(&mut text, &scrape.registry)?;
        Ok(text)
    }

    /// Counts finished ticks of `schedule`. `result` is the name of a verdict, or `Skipped`.
    pub fn count_ticks(&self, schedule: &str, result: &'static str, ticks: u64) {
        let labels = [("schedule", schedule.into()), ("result", result.into())];
        self.ticks.get_or_create(&labels).inc_by(ticks);
    }
}
