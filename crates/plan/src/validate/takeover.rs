//! Resolves the native schedules that schedules of the resource take over.

use cabloy_crds::resource::{app::App, schedule::Schedule};
use cabloy_model::{
    enums::Framework,
    files::agent_config,
    framework_keys::{FrameworkKeys, queue_prefix},
    names::QUEUE_ROLE,
};

use super::{ResolvedRole, ValidationError};

/// Returns where agents find the native schedules. `None` if no schedule takes one over.
pub(super) fn resolve(
    app: &App,
    app_name: &str,
    schedules: &[Schedule],
    roles: &[ResolvedRole],
    errors: &mut Vec<ValidationError>,
) -> Option<agent_config::Takeover> {
    let before = errors.len();
    let mut seen: Vec<(&str, &str)> = Vec::new();
    for Schedule {
        name, takes_over, ..
    } in schedules
    {
        let Some(native) = takes_over else { continue };
        let field = format!("schedules[{name}].takesOver");
        if let Some((other, _)) = seen.iter().find(|(_, taken_over)| taken_over == native) {
            let message =
                format!("{native} is taken over by {other} already: remove it from one of the two");
            errors.push(ValidationError::invalid(field.clone(), message));
        }
        match app.framework {
            Framework::Generic => errors.push(ValidationError::invalid(
                field,
                "is for the schedules of CabloyJS, and framework generic has none: remove it",
            )),
            Framework::Vona if !app.config_merge() => errors.push(ValidationError::invalid(
                field,
                "works with Vona only if the app merges its configuration: set \
                 app.configMerge to true",
            )),
            Framework::Cabloy4 | Framework::Vona
                if !roles.iter().any(|role| role.name == QUEUE_ROLE) =>
            {
                errors.push(ValidationError::invalid(
                    field,
                    "the app's own schedules are in the Redis of role queue, and there is \
                     none: add redis.roles.queue, or a connection named default",
                ));
            }
            Framework::Cabloy4 | Framework::Vona => {}
        }
        seen.push((name, native));
    }
    if seen.is_empty() || errors.len() > before {
        return None;
    }

    let queue = FrameworkKeys::of(app.framework)?.schedule_queue;
    Some(agent_config::Takeover {
        role: QUEUE_ROLE.to_owned(),
        prefix: queue_prefix(app_name),
        queue: queue.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::validate::tests::{refused, sound};

    fn schedules(natives: &[&str]) -> Value {
        let of = |(index, native): (usize, &&str)| json!({ "name": format!("s{index}"), "every": "5s", "takesOver": native, "target": { "http": { "path": "/" } } });
        natives.iter().enumerate().map(of).collect()
    }

    #[test]
    fn the_file_of_the_agents_names_the_queues_of_schedules() {
        let validated = sound(&json!({ "schedules": schedules(&["shop-report.nightly"]) }));
        let takeover = validated.takeover.unwrap();
        assert_eq!(
            (&*takeover.role, &*takeover.prefix),
            ("queue", "bull_shop:queue")
        );
        assert_eq!(takeover.queue, "||a-base||schedule");
        assert_eq!(
            validated.schedules[0].takes_over.as_deref(),
            Some("shop-report.nightly")
        );
        assert_eq!(sound(&json!({})).takeover, None);

        let app = json!({ "name": "shop", "framework": "vona", "configMerge": true });
        let vona = sound(&json!({ "schedules": schedules(&["shop-report.nightly"]), "app": app }))
            .takeover
            .unwrap();
        assert_eq!((&*vona.role, &*vona.prefix), ("queue", "bull_shop:queue"));
        assert_eq!(vona.queue, "||a-schedule.queue.schedule");
    }

    #[test]
    fn impossible_takeovers_are_reported() {
        let app = |framework: &str| json!({ "name": "shop", "framework": framework });
        let redis = json!({ "connections": { "main": { "host": "redis" } }, "roles": { "redlock": { "connections": ["main"] } } });
        let one = || schedules(&["shop-report.nightly"]);
        for (over, field, words) in [
            (
                json!({ "schedules": schedules(&["nightly"]) }),
                "schedules[s0].takesOver",
                "<module>.<schedule>",
            ),
            (
                json!({ "schedules": schedules(&["a.b.c"]) }),
                "schedules[s0].takesOver",
                "<module>.<schedule>",
            ),
            (
                json!({ "schedules": schedules(&["a.b", "a.c", "a.b"]) }),
                "schedules[s2].takesOver",
                "by s0 already",
            ),
            (
                json!({ "schedules": one(), "app": app("generic") }),
                "schedules[s0].takesOver",
                "remove it",
            ),
            (
                json!({ "schedules": one(), "app": { "name": "shop", "framework": "vona", "configMerge": false } }),
                "schedules[s0].takesOver",
                "set app.configMerge to true",
            ),
            (
                json!({ "schedules": one(), "redis": redis }),
                "schedules[s0].takesOver",
                "add redis.roles.queue",
            ),
            (
                json!({ "schedules": one(), "redis": redis, "app": { "name": "shop", "framework": "vona", "configMerge": true } }),
                "schedules[s0].takesOver",
                "add redis.roles.queue",
            ),
        ] {
            let errors: Vec<_> = refused(&over).iter().map(ToString::to_string).collect();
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
