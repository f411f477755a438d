//! Shows the current state in `/metrics`, so that Prometheus can alert on it.
//!
//! Each request computes these gauges again from the state of the features. The counters, which add up over the life
//! of the agent, are in `telemetry::metrics`.

use std::sync::atomic::AtomicU64;

use cabloy_model::problem::{ProblemKind, Source};
use cabloy_model::reports::queue_report::QueueCounts;
use cabloy_model::reports::redis_load::ServerLoad;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;

use super::overview::Overview;
use crate::telemetry::metrics::ByResult;
use crate::telemetry::scrape::{Scrape, label_value, signed};

impl Overview {
    /// Returns the text of `/metrics`.
    ///
    /// # Errors
    /// Returns an error if formatting fails. Writing to a string does not fail.
    pub(super) fn encode_metrics(&self) -> Result<String, std::fmt::Error> {
        let mut scrape = Scrape::new();
        self.add_election(&mut scrape);
        self.add_schedules(&mut scrape);
        add_queues(&mut scrape, &self.native.queue_counts().unwrap_or_default());
        add_servers(&mut scrape, &self.roles.redis_load.get().output);

        let help = "Problems that the agent finds beside its schedules, by reason";
        let problem_count = scrape.add_family("problems", help, ["reason"]);
        let status = self.status();
        let mut reasons: Vec<_> = status
            .problems
            .iter()
            .map(|problem| problem.reason)
            .filter(|reason| reason.source() != Source::Schedule)
            .collect();
        // An alert on this metric must not fire at each deploy of a slow app.
        if self.app_is_starting(&status.app) {
            reasons.retain(|reason| *reason != ProblemKind::AppUnhealthy);
        }
        for reason in &reasons {
            let count = reasons.iter().filter(|other| *other == reason).count();
            problem_count([reason.as_str()], count as u64);
        }

        let help = "Whether the last message to a receiver was not delivered";
        let failing = scrape.add_family("receiver_failing", help, ["receiver"]);
        for receiver in &self.notifications.get().output {
            failing([&receiver.name], receiver.error.is_some().into());
        }

        self.add_switchovers(&mut scrape);

        let help = "Whether the app passes its health check";
        scrape.add_gauge(
            "app_healthy",
            help,
            i64::from(self.pod.app.borrow().healthy),
        );
        let help = "Whether /readyz answers 200";
        scrape.add_gauge("ready", help, i64::from(self.pod.is_ready()));

        let reloads = ByResult::default();
        let config = self.pod.config.borrow();
        for (result, count) in [("taken", config.applied), ("refused", config.rejected)] {
            reloads.get_or_create(&[("result", result)]).inc_by(count);
        }
        let help = "Changed configuration files, by result";
        scrape.registry.register("reloads", help, reloads);
        self.pod.metrics.encode(&scrape)
    }

    fn add_switchovers(&self, scrape: &mut Scrape) {
        let loaded = self.pod.loaded();
        let finished = loaded
            .iter()
            .flat_map(|loaded| &loaded.file.switchovers.finished);
        let mut pauses = finished.filter_map(|finished| finished.commit.pause_ms);
        let pause = std::time::Duration::from_millis(pauses.next_back().unwrap_or_default());
        let help = "Time for which the app's commands waited in its last switchover, or 0";
        scrape.add_gauge("switchover_pause_seconds", help, pause.as_secs_f64());
    }

    fn add_election(&self, scrape: &mut Scrape) {
        let status = self
            .pod
            .elector()
            .map_or_default(|elector| elector.status());
        let lease = status.lease_remaining.unwrap_or_default();
        let help = "Whether this agent leads";
        scrape.add_gauge("leader", help, i64::from(status.leading));
        let help = "Highest known fencing token";
        scrape.add_gauge("fencing_token", help, signed(status.promised));
        let help = "Time for which the leader may still start runs";
        scrape.add_gauge("lease_remaining_seconds", help, lease.as_secs_f64());
        let help = "Whether a Redis master can be used";
        let reachable = scrape.add_family("master_reachable", help, ["master"]);
        for node in &status.nodes {
            reachable([&node.name], node.reachable.into());
        }
    }

    fn add_schedules(&self, scrape: &mut Scrape) {
        let help = "1 for the present state of each schedule";
        let state = scrape.add_family("schedule_state", help, ["schedule", "state"]);
        let help = "Whether a schedule needs attention";
        let failing = scrape.add_family("schedule_failing", help, ["schedule"]);
        let help = "Time at which the last successful run of a schedule finished";
        let success = scrape.add_family(
            "schedule_last_success_timestamp_seconds",
            help,
            ["schedule"],
        );
        for (schedule, evaluation) in self.evaluated_schedules() {
            state([&schedule.name, evaluation.health.as_str()], 1);
            failing([&schedule.name], evaluation.needs_attention().into());
            if let Some(at) = schedule.last_success {
                success([&schedule.name], at.as_second().unsigned_abs());
            }
        }

        let help = "Ready pods that the leader can give runs to";
        let delegates = scrape.add_family("runners", help, ["workload"]);
        let term = self.runs.term();
        let now = self.pod.time();
        for (workload, pods) in term
            .iter()
            .flat_map(|term| term.engine.lock().delegates(now))
        {
            delegates([&workload], pods as u64);
        }
    }
}

/// Adds the gauges of each queue. They have no label for the tenant, so the number of series stays small.
fn add_queues(scrape: &mut Scrape, queues: &[QueueCounts]) {
    let help = "Jobs of a queue, by state";
    let jobs = scrape.add_family("queue_jobs", help, ["queue", "state"]);
    let help = "Time for which the next job has waited";
    let oldest = scrape.add_family("queue_oldest_seconds", help, ["queue"]);
    let help = "Jobs that more workers could start or are working on";
    let backlog = scrape.add_family("queue_backlog", help, ["queue"]);
    let help =
        "Jobs that failed in the last hour. Of guarded native schedules, only kept jobs count";
    let failed = scrape.add_family("queue_failed_last_hour", help, ["queue"]);
    for queue in queues {
        jobs([&queue.name, "waiting"], queue.waiting);
        jobs([&queue.name, "waiting-children"], queue.waiting_children);
        jobs([&queue.name, "active"], queue.active);
        jobs([&queue.name, "delayed"], queue.delayed);
        jobs([&queue.name, "completed"], queue.completed);
        jobs([&queue.name, "failed"], queue.failed);
        oldest([&queue.name], queue.oldest_seconds.unwrap_or(0));
        backlog([&queue.name], queue.backlog);
        failed([&queue.name], queue.failed_last_hour);
    }
}

/// Adds the gauges of each Redis server. A number that is unknown gets no series.
fn add_servers(scrape: &mut Scrape, servers: &[ServerLoad]) {
    let help = "Whether a server answers";
    let up = scrape.add_family("redis_up", help, ["server"]);
    let help = "Used memory of a server";
    let used = scrape.add_family("redis_memory_bytes", help, ["server"]);
    let help = "Memory limit of a server, or 0";
    let limit = scrape.add_family("redis_max_memory_bytes", help, ["server"]);
    let help = "Connections of a server";
    let clients = scrape.add_family("redis_clients", help, ["server"]);
    let help = "Estimated memory of a role on a server with several roles";
    let role_memory = scrape.add_family("redis_role_memory_bytes", help, ["server", "role"]);
    let cpu = Family::<_, Gauge<f64, AtomicU64>>::default();
    for load in servers {
        let server = [load.server.as_str()];
        up(server, load.up.into());
        if let Some(bytes) = load.memory_bytes {
            used(server, bytes);
        }
        if let Some(bytes) = load.max_memory_bytes {
            limit(server, bytes);
        }
        if let Some(count) = load.clients {
            clients(server, count);
        }
        if let Some(Ok(percent)) = load.cpu_percent.map(u32::try_from) {
            let labels = [("server", label_value(&load.server))];
            cpu.get_or_create(&labels).set(f64::from(percent) / 100.0);
        }
        for (role, bytes) in &load.role_memory_bytes {
            role_memory([&load.server, role], *bytes);
        }
    }
    let help = "Share of one core that the main thread of a server uses";
    scrape.registry.register("redis_cpu_ratio", help, cpu);
}
