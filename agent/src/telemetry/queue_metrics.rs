//! Metrics of the app's queues. Tenants are no label, so the number of series stays small.

use cabloy_crds::queue_report::QueueCounts;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

type Gauges<const N: usize> = Family<[(&'static str, String); N], Gauge>;

#[derive(Debug, Default)]
pub(super) struct QueueMetrics {
    jobs: Gauges<2>,
    oldest: Gauges<1>,
    backlog: Gauges<1>,
    failed: Gauges<1>,
}

impl QueueMetrics {
    pub(super) fn register(&self, registry: &mut Registry) {
        registry.register("queue_jobs", "Jobs of a queue, by state", self.jobs.clone());
        for (name, help, gauges) in [
            (
                "queue_oldest_seconds",
                "Time for which the next job has waited",
                &self.oldest,
            ),
            (
                "queue_backlog",
                "Jobs that more workers could start or are working on",
                &self.backlog,
            ),
            (
                "queue_failed_last_hour",
                "Kept jobs that failed in the last hour",
                &self.failed,
            ),
        ] {
            registry.register(name, help, gauges.clone());
        }
    }

    pub(super) fn set(&self, queues: &[QueueCounts]) {
        let number = |value: u64| i64::try_from(value).unwrap_or(i64::MAX);
        self.jobs.clear();
        for gauges in [&self.oldest, &self.backlog, &self.failed] {
            gauges.clear();
        }
        for it in queues {
            // The encoder does not escape labels, and apps choose the names.
            let name = (
                "queue",
                it.name
                    .replace(|it: char| it.is_control() || "\"\\".contains(it), "_"),
            );
            for (state, jobs) in [
                ("waiting", it.waiting),
                ("waiting-children", it.waiting_children),
                ("active", it.active),
                ("delayed", it.delayed),
                ("completed", it.completed),
                ("failed", it.failed),
            ] {
                self.jobs
                    .get_or_create(&[name.clone(), ("state", state.to_owned())])
                    .set(number(jobs));
            }
            for (gauges, value) in [
                (&self.oldest, it.oldest_seconds.unwrap_or(0)),
                (&self.backlog, it.backlog),
                (&self.failed, it.failed_last_hour),
            ] {
                let labels = [name.clone()];
                gauges.get_or_create(&labels).set(number(value));
            }
        }
    }
}
