//! Metrics of the operator, which Prometheus reads at `/metrics`.

use std::{
    collections::{BTreeMap, HashSet},
    sync::atomic::AtomicU64,
    time::Duration,
};

use cabloy_model::problem::ProblemKind;
use cabloy_plan::StoredCluster;
use kube::ResourceExt as _;
use parking_lot::Mutex;
use prometheus_client::{
    encoding::{EncodeLabelSet, text::encode},
    metrics::{counter::Counter, family::Family, gauge::Gauge, histogram::Histogram},
    registry::{Registry, Unit},
};

/// Upper bounds of the histogram buckets for reconciliations, in seconds.
const BUCKETS: [f64; 10] = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 10.0];

/// Counters by the name and value of one label.
type Counters = Family<[(&'static str, &'static str); 1], Counter>;

/// Labels of the state of a schedule.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct StateLabels {
    /// `<namespace>/<name>`. Prometheus uses the label `namespace` for the operator's own.
    resource: String,
    schedule: String,
    state: String,
}

/// Labels of an open problem.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ProblemLabels {
    resource: String,
    reason: &'static str,
    severity: String,
}

/// Gauges that are 1 while they exist.
struct InfoGauges<L> {
    family: Family<L, Gauge>,
    /// Series by watched namespace.
    shown: Mutex<BTreeMap<Option<String>, HashSet<L>>>,
}

impl<L: Clone + Eq + std::hash::Hash> InfoGauges<L> {
    fn new() -> Self {
        Self {
            family: Family::default(),
            shown: Mutex::default(),
        }
    }

    fn replace(&self, namespace: Option<&str>, series: HashSet<L>) {
        let mut shown = self.shown.lock();
        let shown = shown.entry(namespace.map(str::to_owned)).or_default();
        for new in series.difference(shown) {
            self.family.get_or_create(new).set(1);
        }
        for old in shown.difference(&series) {
            self.family.remove(old);
        }
        *shown = series;
    }
}

/// Metrics of the operator.
pub struct Metrics {
    registry: Registry,
    reconciles: Counter,
    failures: Counters,
    duration: Histogram,
    writes: Counters,
    resources: Gauge<i64>,
    ready: Gauge<f64, AtomicU64>,
    /// Numbers of all and of ready resources, by watched namespace.
    counts: Mutex<BTreeMap<Option<String>, (usize, usize)>>,
    longest: Gauge<f64, AtomicU64>,
    /// Age of the oldest open reconciliation, by watched namespace.
    ages: Mutex<BTreeMap<Option<String>, Duration>>,
    states: InfoGauges<StateLabels>,
    problems: InfoGauges<ProblemLabels>,
}

impl Default for Metrics {
    fn default() -> Self {
        let metrics = Self {
            registry: Registry::with_prefix("cabloy_operator"),
            reconciles: Counter::default(),
            failures: Family::default(),
            duration: Histogram::new(BUCKETS),
            writes: Family::default(),
            resources: Gauge::default(),
            ready: Gauge::default(),
            counts: Mutex::default(),
            longest: Gauge::default(),
            ages: Mutex::default(),
            states: InfoGauges::new(),
            problems: InfoGauges::new(),
        };
        // A standby replica must not look as if its resources were not ready.
        metrics.ready.set(1.0);
        metrics.registered()
    }
}

impl Metrics {
    fn registered(mut self) -> Self {
        let registry = &mut self.registry;
        registry.register("reconciles", "Reconciliations", self.reconciles.clone());
        registry.register(
            "failures",
            "Reconciliations and watches that failed, by error",
            self.failures.clone(),
        );
        registry.register_with_unit(
            "reconcile_duration",
            "Duration of reconciliations",
            Unit::Seconds,
            self.duration.clone(),
        );
        registry.register_with_unit(
            "longest_open_reconcile",
            "Age of the oldest reconciliation that waits or runs",
            Unit::Seconds,
            self.longest.clone(),
        );
        registry.register(
            "writes",
            "Objects that were written, by kind",
            self.writes.clone(),
        );
        registry.register(
            "resources",
            "CabloyCluster resources that are watched",
            self.resources.clone(),
        );
        registry.register(
            "resources_ready",
            "Share of them that are ready, from 0 to 1",
            self.ready.clone(),
        );
        registry.register(
            "schedule_state",
            "1 for the present state of each schedule",
            self.states.family.clone(),
        );
        registry.register(
            "problems",
            "1 for each open problem of a resource",
            self.problems.family.clone(),
        );
        self
    }

    /// Records a reconciliation. `failure` is the reason of the error.
    pub fn record_reconcile(&self, duration: Duration, failure: Option<&'static str>) {
        self.reconciles.inc();
        self.duration.observe(duration.as_secs_f64());
        if let Some(error) = failure {
            self.record_failure(error);
        }
    }

    pub fn record_failure(&self, error: &'static str) {
        self.failures.get_or_create(&[("error", error)]).inc();
    }

    /// Records the age of the oldest open reconciliation in a watched namespace.
    pub fn set_longest_reconcile(&self, namespace: Option<&str>, age: Duration) {
        let mut ages = self.ages.lock();
        ages.insert(namespace.map(str::to_owned), age);
        let longest = ages.values().max().copied().unwrap_or_default();
        self.longest.set(longest.as_secs_f64());
    }

    /// Records the number of written objects of a kind.
    pub fn record_writes(&self, kind: &'static str, count: usize) {
        self.writes
            .get_or_create(&[("kind", kind)])
            .inc_by(u64::try_from(count).unwrap_or(u64::MAX));
    }

    /// Records the numbers of all and of ready resources. `namespace` is `None` if the operator watches all namespaces.
    pub fn set_resource_counts(&self, namespace: Option<&str>, resources: usize, ready: usize) {
        let mut counts = self.counts.lock();
        counts.insert(namespace.map(str::to_owned), (resources, ready));
        let resources: usize = counts.values().map(|(resources, _)| resources).sum();
        let ready: usize = counts.values().map(|(_, ready)| ready).sum();
        self.resources
            .set(i64::try_from(resources).unwrap_or(i64::MAX));
        let as_float = |count: usize| f64::from(u32::try_from(count).unwrap_or(u32::MAX));
        self.ready.set(if resources == 0 {
            1.0
        } else {
            as_float(ready) / as_float(resources)
        });
    }

    /// Records the states of the schedules in a watched namespace. Agents report them too, but only while a pod leads.
    pub fn set_schedule_states<'a>(
        &self,
        namespace: Option<&str>,
        resources: impl Iterator<Item = &'a StoredCluster>,
    ) {
        let states = resources.flat_map(|cluster| {
            let namespace = cluster.namespace().unwrap_or_default();
            let resource = format!("{namespace}/{}", cluster.name_any());
            cluster
                .status
                .iter()
                .flat_map(|status| &status.schedules)
                .map(move |schedule| StateLabels {
                    resource: resource.clone(),
                    schedule: schedule.name.clone(),
                    state: schedule
                        .state
                        .clone()
                        .unwrap_or_else(|| "Unknown".to_owned()),
                })
        });
        self.states.replace(namespace, states.collect());
    }

    /// Records the open problems in a watched namespace, each with the `<namespace>/<name>` of its resource.
    pub fn set_problems(
        &self,
        namespace: Option<&str>,
        problems: impl Iterator<Item = (String, ProblemKind)>,
    ) {
        let series = problems.map(|(resource, kind)| ProblemLabels {
            resource,
            reason: kind.as_str(),
            severity: format!("{:?}", kind.severity()),
        });
        self.problems.replace(namespace, series.collect());
    }

    /// Returns all metrics in the text format.
    #[must_use]
    pub fn text(&self) -> String {
        let mut text = String::new();
        // Writing to a string cannot fail.
        let _ = encode(&mut text, &self.registry);
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_as_documented() {
        let metrics = Metrics::default();
        metrics.record_reconcile(Duration::from_millis(3), Some("ApplyWorkload"));
        metrics.record_writes("objects", 2);
        metrics.set_resource_counts(None, 2, 1);
        let text = metrics.text();
        let docs = include_str!("../../docs/reference/metrics.md");
        for line in [
            "cabloy_operator_reconciles_total 1",
            "cabloy_operator_failures_total{error=\"ApplyWorkload\"} 1",
            "cabloy_operator_reconcile_duration_seconds_count 1",
            "cabloy_operator_writes_total{kind=\"objects\"} 2",
            "cabloy_operator_resources 2",
            "cabloy_operator_resources_ready 0.5",
        ] {
            assert!(
                text.lines().any(|found| found == line),
                "{line} is not in:\n{text}"
            );
            let name = line
                .split(['{', ' '])
                .next()
                .unwrap_or_default()
                .trim_end_matches("_count");
            assert!(docs.contains(&format!("| `{name}")), "{name}");
        }
    }

    #[test]
    fn resources_of_all_namespaces_count_and_none_are_ready_ones() {
        let metrics = Metrics::default();
        let has = |line: &str| metrics.text().lines().any(|found| found == line);
        assert!(has("cabloy_operator_resources_ready 1.0"), "it stands by");
        metrics.set_resource_counts(Some("prod"), 1, 0);
        metrics.set_resource_counts(Some("test"), 3, 3);
        assert!(has("cabloy_operator_resources 4"));
        assert!(has("cabloy_operator_resources_ready 0.75"));
        metrics.set_resource_counts(Some("prod"), 0, 0);
        assert!(has("cabloy_operator_resources_ready 1.0"));
    }
}
