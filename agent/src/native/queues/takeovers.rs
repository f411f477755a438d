//! Finds takeovers that leave tenants without their runs. No I/O.
//!
//! A native schedule runs for each tenant, and a takeover stops it for all of them. But a schedule of the resource runs
//! for the default tenant, unless it says otherwise. Only Redis knows whether the app has further tenants.

use std::collections::BTreeSet;

use cabloy_model::enums::TenantSet;
use cabloy_model::files::agent_config::Schedule;
use cabloy_model::files::agent_config::target::{Target, Tenants};
use cabloy_model::message;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_problem::Problem;

use crate::bullmq::version::tenant_of;
use crate::native::pod_reports::list_tenants;

/// Returns a problem for each schedule that takes over a native one, and does not run for a tenant of these `queues`.
pub(super) fn problems(schedules: &[Schedule], queues: &BTreeSet<String>) -> Vec<Problem> {
    schedules
        .iter()
        .filter_map(|schedule| problem(schedule, queues))
        .collect()
}

fn problem(schedule: &Schedule, queues: &BTreeSet<String>) -> Option<Problem> {
    let native = schedule.takes_over.as_ref()?;
    let left_out: BTreeSet<_> = queues
        .iter()
        .filter_map(|queue| tenant_of(queue))
        .filter(|tenant| !runs_for(&schedule.target, tenant))
        .map(str::to_owned)
        .collect();
    if left_out.is_empty() {
        return None;
    }

    let name = &schedule.name;
    Some(Problem {
        reason: ProblemKind::TakeoverPartial,
        message: message![
            "{name} stops the native schedule {native} for all tenants, but does not run for ",
            list_tenants(&left_out),
            ": write tenants: All, with a bean target"
        ],
        path: None,
    })
}

fn runs_for(target: &Target, tenant: &str) -> bool {
    match target {
        Target::Bean(bean) => match &bean.tenants {
            Tenants::Set(TenantSet::All) => true,
            Tenants::Set(TenantSet::Default) => tenant.is_empty(),
            Tenants::Listed(listed) => listed.iter().any(|name| name == tenant),
        },
        Target::Queue(queue) => queue.subdomain == tenant,
        Target::Broadcast(broadcast) => broadcast.subdomain == tenant,
        Target::Http(_) | Target::Command(_) | Target::WarmUp(_) => tenant.is_empty(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn only_a_bean_runs_for_several_tenants() {
        let bean = |tenants: Value| json!({"bean": {"path": "/", "module": "shop", "name": "bill", "tenants": tenants}});
        let broadcast = json!({"broadcast": {
            "role": "io", "channel": "c", "module": "shop", "broadcastName": "bill", "subdomain": "north",
        }});
        for (target, expected) in [
            (bean(json!("All")), vec!["", "north", "south"]),
            (bean(json!("Default")), vec![""]),
            (bean(json!(["", "south"])), vec!["", "south"]),
            (broadcast, vec!["north"]),
            (
                json!({"http": {"path": "/bill", "method": "POST"}}),
                vec![""],
            ),
        ] {
            let parsed = serde_json::from_value(target.clone()).unwrap();
            let mut tenants = vec!["", "north", "south"];
            tenants.retain(|tenant| runs_for(&parsed, tenant));
            assert_eq!(tenants, expected, "{target}");
        }
    }
}
