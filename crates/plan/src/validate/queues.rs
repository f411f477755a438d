//! Resolves where the agents count the queues of the app.

use cabloy_crds::resource::{CabloyClusterSpec, queues::Queues};
use cabloy_model::{
    enums::Framework,
    files::agent_config,
    framework_keys::queue_prefix,
    names::{DEFAULT_CONNECTION, QUEUE_ROLE, REDLOCK_ROLE},
};

use super::{ResolvedRole, ValidationError, roles::has_one_connection};

/// Returns the queues to watch. If agents cannot watch them, that is an error only if the resource has `queues`.
pub(super) fn resolve(
    spec: &CabloyClusterSpec,
    app_name: &str,
    roles: &[ResolvedRole],
    errors: &mut Vec<ValidationError>,
) -> Option<agent_config::Queues> {
    match locate(spec, app_name, roles) {
        Ok(queues) => queues,
        Err((field, message)) => {
            if spec.queues.is_some() {
                errors.push(ValidationError::invalid(field, message));
            }
            None
        }
    }
}

/// Returns the place of the queues, or the field that prevents watching them, with the fix.
fn locate(
    spec: &CabloyClusterSpec,
    app_name: &str,
    roles: &[ResolvedRole],
) -> Result<Option<agent_config::Queues>, (&'static str, &'static str)> {
    let Queues {
        watch,
        history,
        prefix,
    } = spec.queues.clone().unwrap_or_default();
    match (watch, &history) {
        (Some(false), None) => return Ok(None),
        (Some(false), Some(_)) => {
            return Err((
                "queues.history",
                "needs the names of the queues: remove it, or watch: false",
            ));
        }
        _ => {}
    }

    let is_generic = spec.app.framework == Framework::Generic;
    let prefix = match prefix {
        Some(prefix) if is_generic => prefix.trim_end_matches(':').to_owned(),
        Some(_) => {
            return Err((
                "queues.prefix",
                "CabloyJS names the keys of its queues itself: remove it",
            ));
        }
        None if is_generic => {
            return Err((
                "queues.prefix",
                "write the prefix of the app's queues, which is bull by default",
            ));
        }
        None => queue_prefix(app_name),
    };
    if spec.agent.as_ref().is_some_and(|agent| !agent.enabled()) {
        return Err((
            "queues",
            "agents count them: set agent.enabled to true, or remove it",
        ));
    }

    let named = |name: &str| roles.iter().find(|role| role.name == name);
    let role = match named(QUEUE_ROLE) {
        Some(role) if !has_one_connection(&spec.app) => Some(role),
        None if spec.app.framework == Framework::Cabloy4 => None,
        _ => named(DEFAULT_CONNECTION),
    };
    let role = match role {
        Some(role) if named(REDLOCK_ROLE).is_some() => role,
        _ => {
            return Err((
                "queues",
                "needs the roles queue and redlock: add them to redis.roles",
            ));
        }
    };
    if role.clients().iter().any(|client| {
        client
            .key_prefix
            .as_ref()
            .is_some_and(|prefix| !prefix.is_empty())
    }) {
        return Err((
            "queues",
            "BullMQ cannot use a role with keyPrefix: remove that, and write the whole prefix here",
        ));
    }

    let history = history.map(|history| agent_config::History {
        completed: history.completed.map(i32::unsigned_abs),
        failed: history.failed.map(i32::unsigned_abs),
    });
    Ok(Some(agent_config::Queues {
        job_requests: Vec::new(),
        optional: spec.queues.is_none(),
        role: role.name.clone(),
        prefix,
        history,
    }))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::validate::tests::{refused, sound};

    fn app(framework: &str, queues: &Value) -> Value {
        let redis = json!({ "host": "redis" });
        json!({ "app": { "name": "shop", "framework": framework }, "queues": queues, "redis": redis })
    }

    #[test]
    fn queues_of_cabloyjs_are_watched_by_default_and_others_with_a_prefix() {
        for (framework, queues, expected) in [
            ("cabloy4", Value::Null, Some("queue bull_shop:queue")),
            ("vona", Value::Null, Some("default bull_shop:queue")),
            ("cabloy4", json!({ "watch": false }), None),
            ("generic", Value::Null, None),
            (
                "generic",
                json!({ "prefix": "bull:" }),
                Some("default bull"),
            ),
        ] {
            let queues = sound(&app(framework, &queues)).queues;
            assert_eq!(
                queues
                    .map(|queues| format!("{} {}", queues.role, queues.prefix))
                    .as_deref(),
                expected,
                "{framework}"
            );
        }
    }

    #[test]
    fn settings_that_cannot_work_are_refused() {
        let history = json!({ "completed": 10 });
        for (framework, queues, message) in [
            (
                "cabloy4",
                json!({ "prefix": "bull" }),
                "queues.prefix: CabloyJS names",
            ),
            (
                "generic",
                json!({ "history": history }),
                "queues.prefix: write the prefix",
            ),
            (
                "vona",
                json!({ "watch": false, "history": history }),
                "queues.history: needs the names",
            ),
        ] {
            assert!(
                refused(&app(framework, &queues))[0]
                    .to_string()
                    .contains(message),
                "{message}"
            );
        }
    }
}
