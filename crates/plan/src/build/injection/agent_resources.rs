//! CPU and memory of the agent's container.

use std::collections::BTreeMap;

use k8s_openapi::{
    api::core::v1::ResourceRequirements, apimachinery::pkg::api::resource::Quantity,
};
use serde_json::Value;

/// Adds the installation's defaults. A default gives way if it would put a request above its limit.
pub(super) fn with_defaults(
    written: &ResourceRequirements,
    defaults: &ResourceRequirements,
) -> ResourceRequirements {
    let all = |quantities: &Option<BTreeMap<_, _>>| quantities.clone().unwrap_or_default();
    let mut requests = all(&defaults.requests);
    let mut limits = all(&defaults.limits);
    for (name, request) in all(&written.requests) {
        if limits
            .get(&name)
            .is_some_and(|limit| is_above(&request, limit))
        {
            limits.insert(name.clone(), request.clone());
        }
        requests.insert(name, request);
    }
    for (name, limit) in all(&written.limits) {
        let is_default = !all(&written.requests).contains_key(&name);
        if is_default
            && requests
                .get(&name)
                .is_some_and(|request| is_above(request, &limit))
        {
            requests.insert(name.clone(), limit.clone());
        }
        limits.insert(name, limit);
    }
    ResourceRequirements {
        requests: Some(requests).filter(|requests| !requests.is_empty()),
        limits: Some(limits).filter(|limits| !limits.is_empty()),
        claims: written.claims.clone(),
    }
}

/// Returns whether the agent is the only container that keeps a pod out of the class Guaranteed.
pub(super) fn breaks_guaranteed_qos(agent: &Value, pod: &Value) -> bool {
    let mut app_containers = ["initContainers", "containers"]
        .map(|list| pod[list].as_array())
        .into_iter()
        .flatten()
        .flatten()
        .filter(|container| container["name"] != agent["name"]);
    pod["resources"].is_null() && app_containers.all(is_guaranteed) && !is_guaranteed(agent)
}

/// Returns whether the API server has refused a pod only because other pods use its share of a quota.
///
/// Such a message ends like this: `requested: limits.cpu=600m, used: limits.cpu=500m, limited: limits.cpu=1`.
#[must_use]
pub fn is_quota_used_up(message: &str) -> bool {
    let amounts = |label: &str| -> BTreeMap<_, _> {
        let list = message
            .split(", ")
            .find_map(|part| part.strip_prefix(label));
        list.unwrap_or_default()
            .split(',')
            .filter_map(|entry| entry.split_once('='))
            .map(|(name, amount)| (name, Quantity(amount.to_owned())))
            .collect()
    };
    // A pod that requests more than the whole quota would be refused without other pods too.
    let limited = amounts("limited: ");
    let fits = |(name, amount)| {
        limited
            .get(name)
            .is_none_or(|limit| !is_above(amount, limit))
    };
    message.contains("exceeded quota") && amounts("requested: ").iter().all(fits)
}

fn is_guaranteed(container: &Value) -> bool {
    ["cpu", "memory"].iter().all(|name| {
        let [limit, request] =
            ["limits", "requests"].map(|side| container["resources"][side][name].as_str());
        let [limit, request] =
            [limit, request].map(|amount| amount.map(|text| Quantity(text.to_owned())));
        limit.is_some_and(|limit| request.is_none_or(|request| !is_above(&limit, &request)))
    })
}

fn is_above(one: &Quantity, other: &Quantity) -> bool {
    value(one).zip(value(other)).is_some_and(|(a, b)| a > b)
}

fn value(Quantity(text): &Quantity) -> Option<f64> {
    let number = text.trim_end_matches(char::is_alphabetic);
    let factor = match &text[number.len()..] {
        "" => 1.0,
        "m" => 1e-3,
        "k" => 1e3,
        "M" => 1e6,
        "G" => 1e9,
        "Ki" => 1024.0,
        "Mi" => 1024.0 * 1024.0,
        "Gi" => 1024.0 * 1024.0 * 1024.0,
        _ => return None,
    };
    Some(number.parse::<f64>().ok()? * factor)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_unit_of_a_quantity_has_its_size() {
        for (text, number) in [
            ("2000m", 2_u64),
            ("2k", 2_000),
            ("2M", 2_000_000),
            ("2G", 2_000_000_000),
            ("2Ki", 2 << 10),
            ("2Mi", 2 << 20),
            ("2Gi", 2 << 30),
        ] {
            let exceeds =
                |number: u64| is_above(&Quantity(text.into()), &Quantity(number.to_string()));
            assert!(exceeds(number - 1) && !exceeds(number), "{text}");
        }
    }

    #[test]
    fn a_quota_is_used_up_only_if_the_pod_would_fit_without_the_others() {
        for (refusal, requested, is_used_up) in [
            ("exceeded quota", "limits.cpu=600m", true),
            ("exceeded quota", "limits.cpu=1,pods=1", true),
            ("exceeded quota", "pods=1,limits.cpu=1100m", false),
            ("failed quota", "limits.cpu=600m", false),
        ] {
            let message = format!(
                "{refusal}: team, requested: {requested}, used: limits.cpu=500m, limited: limits.cpu=1"
            );
            assert_eq!(is_quota_used_up(&message), is_used_up, "{message}");
        }
    }

    #[test]
    fn the_agent_does_not_decide_the_class_of_a_pod_with_resources_of_its_own() {
        let resources = json!({ "limits": { "cpu": "1", "memory": "1Gi" } });
        let agent = json!({ "name": "cabloy-agent" });
        let mut pod = json!({ "containers": [{ "name": "app", "resources": resources }] });
        assert!(breaks_guaranteed_qos(&agent, &pod));
        pod["resources"] = resources;
        assert!(!breaks_guaranteed_qos(&agent, &pod));
    }
}
