//! Resolves the guard of native schedules.

mod startup_flags;

use cabloy_crds::resource::{NativeScheduleHistory, NativeSchedules, app::App};
use cabloy_model::{
    files::agent_config::{self, StartupFlags},
    framework_keys::{FrameworkKeys, client_prefix, queue_prefix},
    names::REDLOCK_ROLE,
};

use self::startup_flags::guard_roles;
use super::{ResolvedRole, ValidationError};

/// Returns the guard of native schedules, if they are guarded.
///
/// By default, native schedules are guarded if all required roles exist.
pub(super) fn resolve(
    app: &App,
    app_name: &str,
    native_schedules: Option<NativeSchedules>,
    history: Option<&NativeScheduleHistory>,
    has_agent: bool,
    roles: &[ResolvedRole],
    errors: &mut Vec<ValidationError>,
) -> Option<agent_config::Guard> {
    let wanted = match native_schedules {
        Some(native_schedules) => native_schedules == NativeSchedules::Guard,
        None => has_agent && can_guard(app, roles),
    };
    let history = history.map(|history| resolve_history(history, wanted, errors));
    if !wanted {
        return None;
    }

    let guard_roles = guard_roles(app)?;
    let keys = FrameworkKeys::of(app.framework)?;
    let mut role = |name: &str, what: &str| {
        let role = roles.iter().find(|role| role.name == name);
        if role.is_none() {
            errors.push(ValidationError::invalid(
                format!("redis.roles.{name}"),
                format!(
                    "nativeSchedules: Guard {what} on role {name}: add it, or a connection \
                     named default"
                ),
            ));
        }
        role
    };
    // Both roles are checked before the function returns, so the user gets both errors at once.
    let queue = role(guard_roles.queue, "watches the queues");
    let flags = role(guard_roles.flags, "looks after the flags of startups");
    queue?;
    let flags = flags?;

    let default_prefix = || client_prefix(app_name, keys.startup_flags_client);
    let prefix = flags
        .clients()
        .first()
        .and_then(|client| client.key_prefix.clone())
        .unwrap_or_else(default_prefix);
    Some(agent_config::Guard {
        requests: cabloy_model::native_requests::NativeRequests::default(),
        role: guard_roles.queue.to_owned(),
        prefix: queue_prefix(app_name),
        queue: keys.schedule_queue.to_owned(),
        startups: StartupFlags {
            role: guard_roles.flags.to_owned(),
            keys: format!("{}{}", escape(&prefix), keys.startup_flags),
        },
        history,
    })
}

/// Returns whether all roles that the guard needs exist.
fn can_guard(app: &App, roles: &[ResolvedRole]) -> bool {
    guard_roles(app).is_some_and(|needed| {
        [needed.queue, needed.flags, REDLOCK_ROLE]
            .iter()
            .all(|name| roles.iter().any(|role| role.name == *name))
    })
}

fn resolve_history(
    history: &NativeScheduleHistory,
    wanted: bool,
    errors: &mut Vec<ValidationError>,
) -> agent_config::History {
    if !wanted {
        errors.push(ValidationError::invalid(
            "nativeScheduleHistory",
            "old jobs are removed by the guard: set nativeSchedules to Guard, or remove it",
        ));
    }
    agent_config::History {
        completed: history.completed.map(i32::unsigned_abs),
        failed: history.failed.map(i32::unsigned_abs),
    }
}

/// Escapes the special characters of Redis patterns.
pub(super) fn escape(text: &str) -> String {
    let mut escaped = String::new();
    for character in text.chars() {
        if "*?[]\\^".contains(character) {
            escaped.push('\\');
        }
        escaped.push(character);
    }
    escaped
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::validate::tests::{refused, sound};

    fn on(over: &Value) -> agent_config::Guard {
        sound(over).guard.unwrap()
    }

    #[test]
    fn the_guard_knows_where_the_app_keeps_its_schedules() {
        let guard = on(&json!({ "nativeSchedules": "Guard" }));
        assert_eq!(
            (&*guard.role, &*guard.prefix, &*guard.queue),
            ("queue", "bull_shop:queue", "||a-base||schedule")
        );
        assert_eq!(guard.startups.keys, "cache_shop:*:a-base:startupDebounce:*");
        assert_eq!(guard.history, None);
        let redis = json!({
            "connections": { "default": { "host": "redis" } }, "roles": { "cache": { "keyPrefix": "c[1]*:" } },
        });
        let history = json!({ "completed": 100 });
        let guard = on(
            &json!({ "nativeSchedules": "Guard", "redis": redis, "nativeScheduleHistory": history }),
        );
        assert_eq!(guard.startups.keys, r"c\[1\]\*:*:a-base:startupDebounce:*");
        assert_eq!(
            guard.history,
            Some(agent_config::History {
                completed: Some(100),
                failed: None
            })
        );
        assert!(sound(&json!({ "nativeSchedules": "Guard" })).needs_leader);
        let default = |over: Value| sound(&over).guard.is_some();
        assert!(default(json!({ "nativeSchedules": null })));
        assert!(!default(json!({ "nativeSchedules": "Ignore" })));
        let without_cache = json!({ "connections": { "main": { "host": "redis" } }, "roles": { "redlock": { "connection": "main" }, "queue": { "connection": "main" } } });
        for impossible in [
            json!({ "nativeSchedules": null, "agent": { "enabled": false } }),
            json!({ "nativeSchedules": null, "redis": without_cache }),
            json!({ "nativeSchedules": null, "app": { "framework": "generic" } }),
        ] {
            assert!(!default(impossible.clone()), "{impossible}");
        }
    }

    #[test]
    fn vona_keeps_them_where_its_configuration_has_them() {
        let app = |merges| json!({ "name": "shop", "framework": "vona", "configMerge": merges });
        let one = on(&json!({ "nativeSchedules": "Guard", "app": app(false) }));
        assert_eq!((&*one.role, &*one.startups.role), ("default", "default"));
        assert_eq!(
            (&*one.prefix, &*one.queue),
            ("bull_shop:queue", "||a-schedule.queue.schedule")
        );
        let keys = "worker_shop:0!a-startup.cacheRedis.startupDebounce!startupDebounce:*";
        assert_eq!(one.startups.keys, keys);
        let merged = on(&json!({ "nativeSchedules": "Guard", "app": app(true) }));
        assert_eq!(
            (
                &*merged.role,
                &*merged.startups.role,
                &*merged.startups.keys
            ),
            ("queue", "worker", keys)
        );
        let redis = json!({
            "connections": { "default": { "host": "redis" } }, "roles": { "worker": { "keyPrefix": "w:" } },
        });
        let prefixed = on(&json!({ "nativeSchedules": "Guard", "app": app(true), "redis": redis }));
        assert_eq!(
            prefixed.startups.keys,
            "w:0!a-startup.cacheRedis.startupDebounce!startupDebounce:*"
        );

        let redis = json!({ "connections": { "main": { "host": "redis" } }, "roles": { "redlock": { "connections": ["main"] } } });
        let errors: Vec<_> =
            refused(&json!({ "nativeSchedules": "Guard", "app": app(true), "redis": redis }))
                .iter()
                .map(ToString::to_string)
                .collect();
        assert!(
            errors
                .iter()
                .any(|text| text.starts_with("redis.roles.worker:")),
            "{errors:?}"
        );
    }

    #[test]
    fn missing_guard_settings_are_reported() {
        let app = |framework: &str| json!({ "name": "shop", "framework": framework });
        let redis = json!({ "connections": { "main": { "host": "redis" } }, "roles": { "redlock": { "connections": ["main"] } } });
        for (over, field, words) in [
            (
                json!({ "app": app("generic") }),
                "nativeSchedules",
                "write Ignore",
            ),
            (
                json!({ "redis": redis }),
                "nativeSchedules",
                "needs the roles cache, queue and redlock: add them",
            ),
            (
                json!({ "agent": { "enabled": false } }),
                "nativeSchedules",
                "set agent.enabled to true",
            ),
            (
                json!({ "nativeScheduleHistory": { "failed": -1 } }),
                "nativeScheduleHistory.failed",
                "between 0",
            ),
            (
                json!({ "nativeSchedules": "Ignore", "nativeScheduleHistory": {} }),
                "nativeScheduleHistory",
                "to Guard",
            ),
        ] {
            let mut wanted = json!({ "nativeSchedules": "Guard" });
            wanted
                .as_object_mut()
                .unwrap()
                .extend(over.as_object().unwrap().clone());
            let errors: Vec<_> = refused(&wanted).iter().map(ToString::to_string).collect();
            let named = errors
                .iter()
                .find(|text| text.starts_with(&format!("{field}:")));
            assert!(
                named.is_some_and(|text| text.contains(words)),
                "{over}: {errors:?}"
            );
        }
    }
}
