//! Finds takeovers that leave tenants without their runs. No I/O.
//!
//! A native schedule runs for each tenant, and a takeover stops it for all of them. But a schedule of the resource runs
//! for the default tenant, unless it says otherwise. Only Redis knows whether the app has further tenants.

use std::collections::BTreeSet;

use cabloy_model::enums::TenantSet;
use cabloy_model::files::agent_config::Schedule;
use cabloy_model::files::agent_config::target::{Header, Target, Tenants};
use cabloy_model::message;
use cabloy_model::problem::ProblemKind;
use cabloy_model::redis_client::OrFile;
use cabloy_model::reports::agent_problem::Problem;

use crate::bullmq::version::tenant_of;
use crate::native::pod_reports::list_tenants;

/// Returns a problem for each schedule that takes over a native one, and does not run for a tenant of these `queues`.
pub(super) fn problems<'a>(
    schedules: &[Schedule],
    queues: impl Iterator<Item = &'a String>,
) -> Vec<Problem> {
    if schedules
        .iter()
        .all(|schedule| schedule.takes_over.is_none())
    {
        return Vec::new();
    }
    let tenants: BTreeSet<_> = queues.filter_map(|queue| tenant_of(queue)).collect();
    schedules
        .iter()
        .filter_map(|schedule| problem(schedule, &tenants))
        .collect()
}

fn problem(schedule: &Schedule, tenants: &BTreeSet<&str>) -> Option<Problem> {
    let native = schedule.takes_over.as_ref()?;
    let served = served_tenants(&schedule.target, tenants);
    let left_out: BTreeSet<_> = tenants
        .difference(&served)
        .map(ToString::to_string)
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

/// Returns the tenants for which a target runs. The app has the `known` ones.
fn served_tenants<'a>(target: &'a Target, known: &BTreeSet<&'a str>) -> BTreeSet<&'a str> {
    match target {
        Target::Bean(bean) => match &bean.tenants {
            Tenants::Set(TenantSet::All) => known.clone(),
            Tenants::Set(TenantSet::Default) => [""].into(),
            Tenants::Listed(listed) => listed.iter().map(String::as_str).collect(),
        },
        Target::Queue(queue) => [queue.subdomain.as_str()].into(),
        Target::Broadcast(broadcast) => [broadcast.subdomain.as_str()].into(),
        Target::Http(http) => [tenant_in_host(&http.headers, known).unwrap_or_default()].into(),
        Target::Command(_) | Target::WarmUp(_) => [""].into(),
    }
}

/// Returns the tenant that the header `Host` selects, such as `north` for `north.example.com`.
fn tenant_in_host<'a>(headers: &[Header], known: &BTreeSet<&'a str>) -> Option<&'a str> {
    let header = headers
        .iter()
        .find(|header| header.name.eq_ignore_ascii_case("host"))?;
    let OrFile::Value(host) = &header.value else {
        return None;
    };
    known
        .iter()
        .rfind(|tenant| host.starts_with(&format!("{tenant}.")))
        .copied()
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
        let route = |host: &str| json!({"http": {"path": "/", "method": "POST", "headers": [{"name": "Host", "value": host}]}});
        for (target, expected) in [
            (route("north.shop.example.com"), vec!["north"]),
            (route("shop.example.com"), vec![""]),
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
            let served = served_tenants(&parsed, &["", "north", "south"].into());
            assert_eq!(Vec::from_iter(served), expected, "{target}");
        }
    }
}
