//! Describes the load of the Redis servers and the edit that helps, for the terminal and the dashboard.

use cabloy_diagnosis::finding::Finding;
use cabloy_model::condition::ConditionType;
use cabloy_model::names::{QUEUE_ROLE, REDLOCK_ROLE};
use cabloy_model::reports::redis_load::{ServerLoad, UNKNOWN};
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
    pub message: String,
    /// YAML for the `spec` of the resource.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub edit: Option<&'a str>,
}

/// Returns why there is no report.
pub fn why_unknown(app: &App) -> String {
    match (&app.leader, &app.summary_only) {
        (Some(leader), _) if app.leader_has_answered() => {
            format!("leader {} has not reported it yet", leader.pod)
        }
        (_, Some(why)) => why.clone(),
        _ if app.pods.is_empty() => "no pod leads, because none runs the agent".to_owned(),
        _ => match app.cause_of_outage() {
            Some(cause) => format!("no pod leads: {}", cause.message.sentence()),
            None => "no pod leads".to_owned(),
        },
    }
}

/// Returns the problems of all Redis servers.
pub fn advice(app: &App) -> Vec<Advice<'_>> {
    app.problems
        .iter()
        .filter(|problem| problem.kind().condition() == ConditionType::RedisHealthy)
        .map(|problem| Advice::of(app, problem))
        .collect()
}

impl<'a> Advice<'a> {
    /// Separates the message of a problem from the edit that it advises.
    pub fn of(app: &'a App, problem: &'a Finding) -> Self {
        let reported = app
            .redis_servers
            .iter()
            .filter(|load| problem.path.as_ref() == Some(&load.server))
            .flat_map(|load| load.edits.iter().map(move |edit| (&load.server, edit)))
            .find(|(_, edit)| edit.reason == problem.reason);
        let (message, edit) = if let Some((server, edit)) = reported {
            (format!("{server}: {}", edit.advice), Some(&*edit.edit))
        } else {
            (problem.message.sentence().to_owned(), None)
        };
        Self {
            reason: &problem.reason,
            message,
            edit,
        }
    }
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
        if roles.is_empty() {
            format!("{name} {share}%")
        } else {
            format!("{name} {share}% ({})", roles.join(", "))
        }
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
        // The condition `Ready` may quote an old warning.
        app.message = "a pod was ready before its migration".to_owned();
        assert_eq!(why_unknown(&app), "no pod leads");
        app.pods.clear();
        assert!(why_unknown(&app).ends_with("none runs the agent"));
    }

    #[test]
    fn the_edit_comes_from_its_field_whatever_the_message_says() {
        let mut app = crate::fixtures::loaded();
        for problem in &mut app.problems {
            problem.message = "in other words".into();
        }
        let edits = json!([{ "reason": "RedisFull", "advice": "it is full", "edit": "a: b" }]);
        app.redis_servers[0].edits = serde_json::from_value(edits).unwrap();
        let all = advice(&app);
        let full = all.iter().find(|advice| advice.edit.is_some()).unwrap();
        assert_eq!(
            (full.reason, &*full.message, full.edit),
            ("RedisFull", "redis-main:6379: it is full", Some("a: b"))
        );
    }
}
