//! Warm-up of apps of `CabloyJS` 4.
//!
//! A worker process of such an app takes no jobs of a tenant ("instance") before it has received a request for that
//! tenant. So the agent sends each worker process one request for each tenant. New connections go to the worker
//! processes in turn, and each response names its process.
//!
//! The gate runs the first warm-up as a startup task. `runs::keep_warm` repeats it.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use cabloy_model::files::agent_config::target::WarmUpTarget;
use cabloy_model::message;
use cabloy_model::message::Message;
use http::StatusCode;

use crate::app::{AppClient, Worker, outcome_now};
use cabloy_engine::runs::{Outcome, OutcomeKind};

/// Number of connections for each tenant if the worker processes do not identify themselves.
const ANONYMOUS_CONNECTIONS: u32 = 16;

/// Maximum number of connections for each tenant and worker process. The agent allows this number of extra connections,
/// because other clients connect at the same time.
const CONNECTIONS_PER_WORKER: u32 = 4;

/// Result of a warm-up.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WarmWorkers {
    /// Worker processes that have answered for all tenants. Empty if they do not identify themselves.
    pub(crate) workers: BTreeSet<String>,
    /// Tenants of the warm-up.
    pub(crate) tenants: Vec<String>,
    /// Tenants that the app reports as locked: unknown or disabled.
    pub(crate) locked: Vec<String>,
}

impl WarmWorkers {
    /// Returns whether no cold process or tenant is known.
    pub(crate) fn covers(&self, tenants: &[String], seen: Option<&Worker>) -> bool {
        self.tenants == tenants && seen.is_none_or(|worker| self.workers.contains(&worker.id))
    }
}

/// Makes each worker process answer for each tenant.
///
/// # Errors
/// Returns an error if a tenant answers with an error, or if too few worker processes answer.
pub async fn warm_up(app: &AppClient, target: &WarmUpTarget) -> Result<WarmWorkers, Outcome> {
    let mut warm = WarmWorkers {
        tenants: target.tenants.clone(),
        ..WarmWorkers::default()
    };
    // Worker processes that have answered for every tenant so far.
    let mut common: Option<BTreeSet<String>> = None;
    for tenant in &target.tenants {
        let Some(workers) = warm_up_tenant(app, tenant).await? else {
            tracing::debug!(tenant, "warm-up skips a tenant that the app has locked");
            warm.locked.push(tenant.clone());
            continue;
        };
        tracing::debug!(tenant, ?workers, "a tenant is warm");
        match &mut common {
            Some(common) => common.retain(|worker| workers.contains(worker)),
            None => common = Some(workers),
        }
    }
    warm.workers = common.unwrap_or_default();
    Ok(warm)
}

/// Returns the worker processes that have answered for a tenant. Returns `None` if the tenant is locked. A disabled
/// tenant must not keep the pod from becoming ready.
async fn warm_up_tenant(
    app: &AppClient,
    tenant: &str,
) -> Result<Option<BTreeSet<String>>, Outcome> {
    let host = host(tenant);
    let mut workers = BTreeSet::new();
    let mut expected_workers = 0;
    let mut limit = ANONYMOUS_CONNECTIONS;
    let mut connections = 0;
    while connections < limit {
        let echo = app
            .echo(&host, source_address(connections))
            .await
            .map_err(|outcome| with_tenant_name(tenant, &outcome))?;
        connections += 1;
        if echo.status == StatusCode::LOCKED {
            return Ok(None);
        }
        if echo.outcome.kind != OutcomeKind::Done {
            return Err(with_tenant_name(tenant, &echo.outcome));
        }
        if let Some(worker) = echo.worker {
            workers.insert(worker.id);
            expected_workers = worker.total;
            limit = CONNECTIONS_PER_WORKER
                .saturating_mul(expected_workers)
                .saturating_add(CONNECTIONS_PER_WORKER);
            if workers.len() >= expected_workers as usize {
                return Ok(Some(workers));
            }
        }
    }
    // If the worker processes do not identify themselves, the agent cannot tell that one is missing.
    if workers.is_empty() {
        return Ok(Some(workers));
    }
    let message = format!(
        "{} of {expected_workers} worker processes have answered over {connections} connections",
        workers.len()
    );
    Err(with_tenant_name(
        tenant,
        &outcome_now(OutcomeKind::Failed, "WorkerMissing", &message),
    ))
}

fn with_tenant_name(tenant: &str, outcome: &Outcome) -> Outcome {
    let name = if tenant.is_empty() {
        Message::from("the default tenant")
    } else {
        Message::tenant(tenant)
    };
    outcome_now(
        outcome.kind,
        &outcome.reason,
        message!["warm-up of ", name, ": ", &outcome.message],
    )
}

/// Returns the `Host` header that selects a tenant.
///
/// `CabloyJS` writes any host without 127.0.0.1 into its database as the app's public address. So the address stands
/// after the colon, where `CabloyJS` does not look for the tenant. The labels before the last two are the tenant's
/// name, in reverse order.
fn host(tenant: &str) -> String {
    if tenant.is_empty() {
        return "127.0.0.1".to_owned();
    }
    let labels: Vec<_> = tenant.rsplit('.').collect();
    format!("{}.cabloy.local:127.0.0.1", labels.join("."))
}

/// Returns the local address of the `index`th connection. An app with a sticky master selects the worker process by the
/// client's address, so the addresses differ. All are loopback addresses.
fn source_address(index: u32) -> Ipv4Addr {
    Ipv4Addr::from_bits(Ipv4Addr::LOCALHOST.to_bits() + index % 128)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_host_header_selects_the_tenant_and_is_not_stored_by_the_app() {
        assert_eq!(host(""), "127.0.0.1");
        for (tenant, labels) in [("acme", "acme"), ("b.c", "c.b")] {
            let host = host(tenant);
            assert!(host.contains("127.0.0.1"), "{host}");
            // This is the algorithm of koa: drop the port, reverse the labels, skip two.
            let mut read: Vec<_> = host
                .split(':')
                .next()
                .unwrap()
                .rsplit('.')
                .skip(2)
                .collect();
            assert_eq!(read.join("."), tenant);
            read.reverse();
            assert_eq!(read.join("."), labels);
        }
    }

    #[test]
    fn connections_come_from_addresses_of_this_machine_that_fall_to_all_processes() {
        for total in 2..=8 {
            // This is the algorithm of egg's master process.
            let fall_to: BTreeSet<u64> = (0..total)
                .map(|index| {
                    source_address(index)
                        .to_string()
                        .replace('.', "")
                        .parse::<u64>()
                        .unwrap()
                        % u64::from(total)
                })
                .collect();
            assert_eq!(fall_to.len(), total as usize);
        }
        assert!((0..1000).all(|index| source_address(index).is_loopback()));
    }

    #[test]
    fn a_new_process_or_tenant_needs_a_warm_up() {
        let warm = WarmWorkers {
            workers: ["1.5".to_owned()].into(),
            tenants: vec![String::new()],
            locked: Vec::new(),
        };
        let worker = |id: &str| Worker {
            id: id.to_owned(),
            total: 1,
        };
        let one = [String::new()];
        assert!(warm.covers(&one, None) && warm.covers(&one, Some(&worker("1.5"))));
        assert!(!warm.covers(&one, Some(&worker("1.6"))));
        assert!(!warm.covers(&[String::new(), "acme".to_owned()], None));
    }
}
