//! Metrics of the agent for `/metrics`.

use std::sync::atomic::Ordering;
use std::time::Duration;

use cabloy_crds::agent_status::ReceiverStatus;
use cabloy_crds::judge::Judgement;
use cabloy_crds::queue_report::QueueCounts;
use cabloy_crds::redis_load::ServerLoad;
use jiff::Timestamp;
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::Registry;

use super::queue_metrics::QueueMetrics;
use super::redis_metrics::RedisMetrics;

/// Labels of metrics for each schedule.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct ScheduleLabels {
    /// Name of the schedule.
    pub schedule: String,
    /// Name of a verdict, or `Skipped`.
    pub result: &'static str,
}

/// Labels of the state of a schedule.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct StateLabels {
    schedule: String,
    state: &'static str,
}

/// Messages by receiver and result.
pub type SentMessages = Family<NamedLabels<2>, Counter>;

/// Labels with names from the configuration.
type NamedLabels<const N: usize> = [(&'static str, String); N];

/// Label of metrics for each result.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct ResultLabel {
    /// Result, such as `taken` or `refused`.
    pub result: &'static str,
}

/// Label of the duration of ledger operations.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct OperationLabel {
    operation: &'static str,
}

/// Labels of the number of ledger operations.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct OperationLabels {
    operation: &'static str,
    result: &'static str,
}

/// Duration and results of ledger operations. Cloning it is cheap.
#[derive(Clone, Debug)]
pub struct LedgerMetrics {
    durations: Family<OperationLabel, Histogram, fn() -> Histogram>,
    operations: Family<OperationLabels, Counter>,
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
            .get_or_create(&OperationLabel { operation })
            .observe(took.as_secs_f64());
        for result in results {
            self.operations
                .get_or_create(&OperationLabels { operation, result })
                .inc();
        }
    }
}

/// All metrics of the agent.
#[derive(Debug)]
pub struct Metrics {
    /// Finished ticks by schedule and result.
    pub ticks: Family<ScheduleLabels, Counter>,
    /// Delay between a tick and its first call, in seconds.
    pub lateness: Histogram,
    /// Calls to the app, including attempts at startup tasks.
    pub calls: Counter,
    /// Number of times that this agent became leader.
    pub transitions: Counter,
    /// Restored native schedules.
    pub native_put_back: Counter,
    /// Native schedules that were taken over, and removed because a pod had added them again.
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
    pub spans: Family<ResultLabel, Counter>,
    /// Messages by receiver and result.
    pub notifications: SentMessages,
    failing_receivers: Family<NamedLabels<1>, Gauge>,
    failing: Family<NamedLabels<1>, Gauge>,
    last_success: Family<NamedLabels<1>, Gauge>,
    queues: QueueMetrics,
    redis: RedisMetrics,
    runners: Family<NamedLabels<1>, Gauge>,
    states: Family<StateLabels, Gauge>,
    leader: Gauge,
    token: Gauge,
    lease: Gauge<f64, std::sync::atomic::AtomicU64>,
    healthy: Gauge,
    ready: Gauge,
    masters: Family<MasterLabel, Gauge>,
    reloads: Family<ResultLabel, Counter>,
    registry: Registry,
}

/// Label of metrics for each master.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct MasterLabel {
    /// `host:port`.
    pub master: String,
}

/// Values that are read for each request to `/metrics`.
#[derive(Clone, Debug, Default)]
pub struct Snapshot {
    /// Schedules that this agent runs, with their state and their last success.
    pub schedules: Vec<(String, Judgement, Option<Timestamp>)>,
    /// Queues of the app, if this agent leads.
    pub queues: Vec<QueueCounts>,
    /// Redis servers of all roles, if this agent leads.
    pub redis_servers: Vec<ServerLoad>,
    /// Number of pods that take runs, by workload, if this agent leads.
    pub runners: std::collections::BTreeMap<String, usize>,
    /// Receivers of this agent's messages.
    pub receivers: Vec<ReceiverStatus>,
    /// Whether this agent leads.
    pub leading: bool,
    /// Highest known token.
    pub token: u64,
    /// Time for which this agent may still make claims, in seconds.
    pub lease: f64,
    /// Whether the app is healthy.
    pub healthy: bool,
    /// Whether `/readyz` reports ready.
    pub ready: bool,
    /// Masters, and whether each is reachable.
    pub masters: Vec<(String, bool)>,
    /// Number of applied configurations.
    pub applied: u64,
    /// Number of rejected configurations.
    pub rejected: u64,
}

impl Default for Metrics {
    #[expect(clippy::too_many_lines, reason = "one entry for each metric")]
    fn default() -> Self {
        let mut metrics = Self {
            ticks: Family::default(),
            // The range covers 1 ms, which is good, up to the time after which a tick is missed.
            lateness: Histogram::new([
                0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0,
                60.0,
            ]),
            calls: Counter::default(),
            transitions: Counter::default(),
            native_put_back: Counter::default(),
            native_removed: Counter::default(),
            native_trimmed: Counter::default(),
            startup_flags_removed: Counter::default(),
            moved: Counter::default(),
            ledger: LedgerMetrics::default(),
            spans: Family::default(),
            notifications: Family::default(),
            failing_receivers: Family::default(),
            failing: Family::default(),
            last_success: Family::default(),
            queues: QueueMetrics::default(),
            redis: RedisMetrics::default(),
            runners: Family::default(),
            states: Family::default(),
            leader: Gauge::default(),
            token: Gauge::default(),
            lease: Gauge::default(),
            healthy: Gauge::default(),
            ready: Gauge::default(),
            masters: Family::default(),
            reloads: Family::default(),
            registry: Registry::with_prefix("cabloy_agent"),
        };
        let Self {
            ticks,
            lateness,
            calls,
            transitions,
            native_put_back,
            native_removed,
            native_trimmed,
            startup_flags_removed,
            moved,
            ledger,
            spans,
            notifications,
            failing_receivers,
            failing,
            last_success,
            queues,
            redis,
            runners,
            states,
            leader,
            token,
            lease,
            healthy,
            ready,
            masters,
            reloads,
            registry,
        } = &mut metrics;
        registry.register("ticks", "Finished ticks, by result", ticks.clone());
        registry.register(
            "tick_lateness_seconds",
            "Delay between the due time of a tick and its first call",
            lateness.clone(),
        );
        registry.register("calls", "Calls to the app", calls.clone());
        registry.register(
            "leader_transitions",
            "Number of times that this agent became leader",
            transitions.clone(),
        );
        registry.register(
            "native_schedules_put_back",
            "Native schedules that the guard restored",
            native_put_back.clone(),
        );
        registry.register(
            "native_schedules_removed",
            "Native schedules that were removed, because another schedule has taken them over",
            native_removed.clone(),
        );
        registry.register(
            "native_jobs_trimmed",
            "Old jobs of native schedules that were removed",
            native_trimmed.clone(),
        );
        registry.register(
            "startup_flags_removed",
            "Startup flags of another revision or a failed start that were removed",
            startup_flags_removed.clone(),
        );
        registry.register(
            "moved",
            "Jobs, keys and messages that were moved to another Redis server of their role",
            moved.clone(),
        );
        registry.register(
            "ledger_duration_seconds",
            "Time until a majority of the masters answered an operation of the ledger",
            ledger.durations.clone(),
        );
        registry.register(
            "ledger_operations",
            "Operations of the ledger, by result",
            ledger.operations.clone(),
        );
        registry.register(
            "spans",
            "Spans of traces: exported, rejected by the collector, or dropped",
            spans.clone(),
        );
        registry.register(
            "schedule_state",
            "1 for the present state of each schedule",
            states.clone(),
        );
        registry.register(
            "schedule_failing",
            "Whether a schedule needs attention",
            failing.clone(),
        );
        registry.register(
            "schedule_last_success_timestamp_seconds",
            "Time at which the last successful run of a schedule finished",
            last_success.clone(),
        );
        registry.register(
            "notifications",
            "Messages to receivers, by result",
            notifications.clone(),
        );
        registry.register(
            "receiver_failing",
            "Whether the last message to a receiver was not delivered",
            failing_receivers.clone(),
        );
        queues.register(registry);
        redis.register(registry);
        registry.register(
            "runners",
            "Ready pods that the leader can give runs to",
            runners.clone(),
        );
        registry.register("leader", "Whether this agent leads", leader.clone());
        registry.register(
            "fencing_token",
            "Highest known fencing token",
            token.clone(),
        );
        registry.register(
            "lease_remaining_seconds",
            "Time for which the leader may still start runs",
            lease.clone(),
        );
        registry.register(
            "app_healthy",
            "Whether the app passes its health check",
            healthy.clone(),
        );
        registry.register("ready", "Whether /readyz answers 200", ready.clone());
        registry.register(
            "master_reachable",
            "Whether a Redis master can be used",
            masters.clone(),
        );
        registry.register(
            "reloads",
            "Changed configuration files, by result",
            reloads.clone(),
        );
        metrics
    }
}

impl Metrics {
    /// Returns all metrics in the text format of `OpenMetrics`.
    ///
    /// # Errors
    /// Returns an error if formatting fails. Writing to a string does not fail.
    pub fn encode(&self, snapshot: &Snapshot) -> Result<String, std::fmt::Error> {
        let Snapshot {
            schedules,
            queues,
            redis_servers,
            runners,
            receivers,
            leading,
            token,
            lease,
            healthy,
            ready,
            masters,
            applied,
            rejected,
        } = snapshot;
        let number = |value: u64| i64::try_from(value).unwrap_or(i64::MAX);
        self.leader.set((*leading).into());
        self.token.set(number(*token));
        self.lease.set(*lease);
        self.healthy.set((*healthy).into());
        self.ready.set((*ready).into());
        self.queues.set(queues);
        self.redis.set(redis_servers);
        self.runners.clear();
        for (workload, pods) in runners {
            // The encoder does not escape labels.
            let labels = [("workload", workload.escape_default().to_string())];
            self.runners
                .get_or_create(&labels)
                .set(number(*pods as u64));
        }
        self.states.clear();
        for gauges in [&self.failing, &self.last_success, &self.failing_receivers] {
            gauges.clear();
        }
        for (schedule, judgement, last_success) in schedules {
            let label = [("schedule", schedule.clone())];
            self.failing
                .get_or_create(&label)
                .set(judgement.needs_attention().into());
            if let Some(at) = last_success {
                self.last_success.get_or_create(&label).set(at.as_second());
            }
            let (schedule, state) = (schedule.clone(), judgement.health.as_str());
            let labels = StateLabels { schedule, state };
            self.states.get_or_create(&labels).set(1);
        }
        for ReceiverStatus { name, error, .. } in receivers {
            let gauge = self
                .failing_receivers
                .get_or_create(&[("receiver", name.clone())]);
            gauge.set(error.is_some().into());
        }
        self.masters.clear();
        for (master, reachable) in masters {
            self.masters
                .get_or_create(&MasterLabel {
                    master: master.clone(),
                })
                .set((*reachable).into());
        }
        self.set_reloads("taken", *applied);
        self.set_reloads("refused", *rejected);
        let mut text = String::new();
        prometheus_client::encoding::text::encode(&mut text, &self.registry)?;
        Ok(text)
    }

    /// Sets a counter whose value is maintained elsewhere.
    fn set_reloads(&self, result: &'static str, count: u64) {
        self.reloads
            .get_or_create(&ResultLabel { result })
            .inner()
            .store(count, Ordering::Relaxed);
    }

    /// Counts finished ticks of `schedule`.
    pub fn count(&self, schedule: &str, result: &'static str, ticks: u64) {
        self.ticks
            .get_or_create(&ScheduleLabels {
                schedule: schedule.to_owned(),
                result,
            })
            .inc_by(ticks);
    }
}
