//! Resolves which keys belong to which role, so that the leader can report which role fills a server.

use cabloy_crds::resource::CabloyClusterSpec;
use cabloy_model::{
    enums::Framework,
    files::agent_config::Queues,
    framework_keys::{LIMITER_PREFIXES, bull_prefix, client_prefix},
    names::{QUEUE_ROLE, REDLOCK_ROLE},
    reports::redis_load::RedisLoad,
    role_contents::VONA_ROLES,
};

use super::{ResolvedRole, ValidationError, roles::has_one_connection};

/// Returns the prefixes of all roles, if a leader is to watch their servers.
pub(super) fn resolve(
    spec: &CabloyClusterSpec,
    app_name: &str,
    roles: &[ResolvedRole],
    queues: Option<&Queues>,
    errors: &mut Vec<ValidationError>,
) -> Option<RedisLoad> {
    let agent = spec.agent.clone().unwrap_or_default();
    let has_leader = agent.enabled() && roles.iter().any(|role| role.name == REDLOCK_ROLE);
    if agent.watch_redis == Some(true) && !has_leader {
        errors.push(ValidationError::invalid(
            "agent.watchRedis",
            "needs a leader: enable the agents and add role redlock, or remove it",
        ));
    }
    if agent.watch_redis == Some(false) || !has_leader {
        return None;
    }

    let is_cabloy = spec.app.framework != Framework::Generic;
    let prefixes = |name: &str| {
        let role = roles.iter().find(|role| role.name == name);
        let written = role.and_then(|role| role.clients().first()?.key_prefix.clone());
        let usual = is_cabloy.then(|| client_prefix(app_name, name));
        let mut prefixes = Vec::from_iter(written.or(usual).filter(|prefix| !prefix.is_empty()));
        match name {
            REDLOCK_ROLE => prefixes.push("cabloy:".to_owned()),
            QUEUE_ROLE if is_cabloy => prefixes = vec![bull_prefix(app_name)],
            "limiter" if is_cabloy => prefixes.extend(LIMITER_PREFIXES.map(str::to_owned)),
            _ => {}
        }
        if !is_cabloy
            && let Some(queues) = queues
            && queues.role == name
        {
            prefixes.push(format!("{}:", queues.prefix));
        }
        (name.to_owned(), prefixes)
    };

    // With one connection, all of Vona's clients store their keys on that server.
    let shared = if has_one_connection(&spec.app) {
        VONA_ROLES
    } else {
        &[]
    };
    let names = roles.iter().map(|role| role.name.as_str());
    Some(RedisLoad {
        prefixes: names.chain(shared.iter().copied()).map(prefixes).collect(),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::validate::tests::{refused, sound};

    fn app(framework: &str, more: &Value) -> Value {
        let mut spec = json!({ "app": { "name": "shop", "framework": framework }, "redis": { "host": "redis" } });
        let fields = spec.as_object_mut().unwrap();
        fields.extend(more.as_object().cloned().unwrap());
        spec
    }

    #[test]
    fn each_role_has_the_prefixes_that_its_framework_uses() {
        let written =
            json!({ "redis": { "host": "redis", "roles": { "io": { "keyPrefix": "ws:" } } } });
        let bull = json!({ "queues": { "prefix": "bull" } });
        for (framework, more, role, prefixes) in [
            ("cabloy4", &written, "io", "ws:"),
            ("cabloy4", &written, "auth", "auth_shop:"),
            ("cabloy4", &written, "queue", "bull_shop:"),
            ("cabloy4", &written, "redlock", "redlock_shop: cabloy:"),
            ("vona", &json!({}), "model", "model_shop:"),
            ("vona", &json!({}), "queue", "bull_shop:"),
            ("generic", &json!({}), "default", ""),
            ("generic", &bull, "default", "bull:"),
        ] {
            let load = sound(&app(framework, more)).redis_load.unwrap();
            assert_eq!(
                load.prefixes[role].join(" "),
                prefixes,
                "{framework} {role}"
            );
        }
    }

    #[test]
    fn watching_can_be_switched_off_and_needs_a_leader() {
        for agent in [json!({ "watchRedis": false }), json!({ "enabled": false })] {
            let spec = app("generic", &json!({ "agent": agent }));
            assert_eq!(sound(&spec).redis_load, None);
        }
        let agent = json!({ "agent": { "watchRedis": true, "enabled": false } });
        let refusal = format!("{:?}", refused(&app("generic", &agent)));
        assert!(refusal.contains("agent.watchRedis"), "{refusal}");
    }
}
