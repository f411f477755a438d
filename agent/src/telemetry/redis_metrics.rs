//! Metrics of the Redis servers of all roles. An unknown number has no series.

use std::sync::atomic::AtomicU64;

use cabloy_crds::redis_load::ServerLoad;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

type Labels<const N: usize> = [(&'static str, String); N];

/// Names and descriptions of [`RedisMetrics::counts`].
const COUNTS: [(&str, &str); 4] = [
    ("redis_up", "Whether a server answers"),
    ("redis_memory_bytes", "Used memory of a server"),
    ("redis_max_memory_bytes", "Memory limit of a server, or 0"),
    ("redis_clients", "Connections of a server"),
];

#[derive(Debug, Default)]
pub(super) struct RedisMetrics {
    counts: [Family<Labels<1>, Gauge>; 4],
    cpu: Family<Labels<1>, Gauge<f64, AtomicU64>>,
    roles: Family<Labels<2>, Gauge>,
}

impl RedisMetrics {
    pub(super) fn register(&self, registry: &mut Registry) {
        for ((name, help), gauges) in COUNTS.into_iter().zip(&self.counts) {
            registry.register(name, help, gauges.clone());
        }
        let help = "Share of one core that the main thread of a server uses";
        registry.register("redis_cpu_ratio", help, self.cpu.clone());
        let help = "Estimated memory of a role on a server with several roles";
        registry.register("redis_role_memory_bytes", help, self.roles.clone());
    }

    pub(super) fn set(&self, servers: &[ServerLoad]) {
        let number = |value: u64| i64::try_from(value).unwrap_or(i64::MAX);
        self.counts.iter().for_each(Family::clear);
        self.cpu.clear();
        self.roles.clear();
        for it in servers {
            // The encoder does not escape labels, and a host may come from a Secret.
            let is_special = |it: char| it.is_control() || "\"\\".contains(it);
            let server = [("server", it.server.replace(is_special, "_"))];
            let up = Some(it.up.into());
            let counts = [up, it.memory_bytes, it.max_memory_bytes, it.clients];
            for (gauges, value) in self.counts.iter().zip(counts) {
                if let Some(value) = value {
                    gauges.get_or_create(&server).set(number(value));
                }
            }
            if let Some(percent) = it.cpu_percent.and_then(|it| u32::try_from(it).ok()) {
                let ratio = f64::from(percent) / 100.0;
                self.cpu.get_or_create(&server).set(ratio);
            }
            for (role, bytes) in &it.role_memory_bytes {
                let labels = [server[0].clone(), ("role", role.clone())];
                self.roles.get_or_create(&labels).set(number(*bytes));
            }
        }
    }
}
