//! Describes the load of the Redis servers and the edit that helps, for the terminal and the dashboard.

use cabloy_crds::names::{QUEUE_ROLE, REDLOCK_ROLE};
use cabloy_crds::problem::{self, ConditionType};
use cabloy_crds::redis_load::{BEFORE_EDIT, ServerLoad, UNKNOWN};
use serde::Serialize;

use crate::format::number;
use crate::model::app::App;

/// Roles that work with scripts. The others use plain commands.
const SCRIPT_ROLES: [&str; 3] = ["limiter", QUEUE_ROLE, REDLOCK_ROLE];

/// Maximum memory of a nearly empty server. Redis itself needs some megabytes for buffers and scripts.
const NEARLY_EMPTY: u64 = 16 << 20;

/// Problem of a Redis server.
#[derive(Debug, Serialize)]
pub struct Advice<'a> {
    pub reason: &'a str,
    pub message: &'a str,
    /// YAML for the `spec` of the resource.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub edit: Option<&'a str>,
}

/// Returns why there is no report.
pub fn why_unknown(app: &App) -> String {
    match (&app.leader, &app.summary_only) {
        (Some(leader), _) if app.leader_has_answered() => format!(
            "leader {} has not reported it yet; if its agent is of an earlier release, update \
             it with kubectl rollout restart",
            leader.pod
        ),
        (_, Some(why)) => why.clone(),
        _ => format!("no pod leads: {}", app.message),
    }
}

/// Returns the problems of all Redis servers.
pub fn advice(app: &App) -> Vec<Advice<'_>> {
    let advice = app.problems.iter().filter_map(|problem| {
        let kind = problem.kind();
        if kind.condition() != ConditionType::RedisHealthy {
            return None;
        }
        let (message, edit) = match problem.message.split_once(BEFORE_EDIT) {
            Some((message, edit)) if kind.advice() == problem::Advice::Load => {
                (message, Some(edit))
            }
            _ => (problem.message.as_str(), None),
        };
        Some(Advice {
            reason: &problem.reason,
            message,
            edit,
        })
    });
    advice.collect()
}

/// Returns CPU, memory, clients and policy. An unknown one is `?`.
pub fn cells(load: &ServerLoad) -> [String; 4] {
    let of = |used: Option<u64>, limit: Option<u64>, text: fn(u64) -> String| {
        let limit = limit.map_or("?".to_owned(), |limit| {
            if limit == 0 {
                "no limit".to_owned()
            } else {
                text(limit)
            }
        });
        used.map(|used| format!("{} / {limit}", text(used)))
    };
    let evicted = load
        .evicted_keys
        .filter(|keys| *keys > 0)
        .map_or(String::new(), |keys| format!(", {} evicted", number(keys)));
    let cells = [
        load.cpu_percent.map(|percent| format!("{percent}%")),
        of(load.memory_bytes, load.max_memory_bytes, size),
        of(load.clients, load.max_clients, number),
        load.policy
            .as_ref()
            .map(|policy| format!("{policy}{evicted}")),
    ];
    cells.map(|cell| cell.unwrap_or_else(|| "?".to_owned()))
}

/// Returns a size in the units of `maxmemory`.
fn size(bytes: u64) -> String {
    let (unit, name) = if bytes < 1 << 30 {
        (1 << 20, "MB")
    } else {
        (1 << 30, "GB")
    };
    let tenths = bytes.saturating_add(unit / 20) / (unit / 10);
    format!("{}.{} {name}", tenths / 10, tenths % 10)
}

/// Returns the share of each role in the memory, if it is known and the server is not nearly empty.
pub fn memory_by_role(load: &ServerLoad) -> Option<String> {
    let is_small = load.memory_bytes.is_some_and(|bytes| bytes < NEARLY_EMPTY);
    if is_small && load.role_memory_bytes.contains_key(UNKNOWN) {
        return None;
    }
    let shares: Vec<_> = load
        .memory_shares()
        .into_iter()
        .map(|(role, share)| format!("{role} {share}%"))
        .collect();
    (!shares.is_empty()).then(|| shares.join(", "))
}

/// Returns the shares of scripts and of other commands in the CPU time, with these words for them.
pub fn cpu_by_kind(load: &ServerLoad, scripts: &str, others: &str) -> Option<String> {
    // An idle server spends its time on neither.
    let is_meaningful = load.cpu_percent > Some(0) && load.roles.len() > 1;
    if !is_meaningful {
        return None;
    }

    // Rounds to the nearest 5 percent.
    let share = (load.script_percent?.min(100) + 2) / 5 * 5;
    let (script_roles, other_roles): (Vec<_>, Vec<_>) = load
        .roles
        .iter()
        .map(String::as_str)
        .partition(|role| SCRIPT_ROLES.contains(role));
    let group = |name: &str, share: u64, roles: &[&str]| {
        format!("{name} {share}% ({})", roles.join(", ")).replace(" ()", "")
    };
    Some(format!(
        "{}, {}",
        group(scripts, share, &script_roles),
        group(others, 100 - share, &other_roles)
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::state;
    use serde_json::json;

    #[test]
    fn the_memory_that_an_empty_server_needs_is_not_called_unknown() {
        let shares = |megabytes: u64, largest: &str| {
            let roles = [(largest.to_owned(), 95), ("queue".to_owned(), 5)];
            memory_by_role(&ServerLoad {
                memory_bytes: Some(megabytes << 20),
                role_memory_bytes: roles.into(),
                ..ServerLoad::default()
            })
        };
        assert_eq!(shares(3, UNKNOWN), None);
        assert_eq!(shares(3, "cache").unwrap(), "cache 95%, queue 5%");
        assert_eq!(shares(300, UNKNOWN).unwrap(), "unknown 95%, queue 5%");
    }

    #[test]
    fn a_missing_report_has_a_reason() {
        let mut app = state(&json!({}));
        assert!(why_unknown(&app).contains("has not reported it yet"));
        app.leader = None;
        assert!(why_unknown(&app).starts_with("no pod leads"));
    }
}
