//! Resolves the targets of schedules and startup tasks, with the names that `CabloyJS` uses in Redis.

use cabloy_crds::resource::{
    app::App,
    target::{
        Backoff, BeanTarget, BroadcastTarget, HttpTarget, JobOptions, QueueTarget, StartupTarget,
        Target,
    },
};
use cabloy_model::{
    files::agent_config,
    framework_keys::{CABLOY4, DEFAULT_TENANT, FrameworkKeys, broadcast_channel, queue_prefix},
    names::{BROADCAST_ROLE, DEFAULT_BEAN_PATH, DEFAULT_CONNECTION, QUEUE_ROLE},
    syntax::request_path,
};
use serde::Deserialize as _;
use serde_json::Value;

use super::{ResolvedRole, ValidationError, commands, headers, roles::has_one_connection};
use crate::error::shortened;

/// Maximum length of a name.
const MAX_NAME: usize = 128;

/// Maximum number of listed tenants. It keeps the body of the request small.
const MAX_TENANTS: usize = 256;

/// Settings that targets depend on.
pub(super) struct TargetContext<'a> {
    pub(super) app: &'a App,
    pub(super) app_name: &'a str,
    pub(super) roles: &'a [ResolvedRole],
}

/// Returns the full path of a field in a schedule or startup task.
pub(super) trait Field: Fn(&str) -> String {}

impl<F: Fn(&str) -> String> Field for F {}

pub(super) fn of_schedule(
    context: &TargetContext,
    target: &Target,
    tenants: Option<&Value>,
    field: &impl Field,
    errors: &mut Vec<ValidationError>,
) -> Option<agent_config::target::Target> {
    let Target {
        http,
        bean,
        queue,
        broadcast,
        command,
    } = target;
    let tenants = resolve_tenants(tenants, field, errors);
    if tenants != agent_config::target::Tenants::default() && bean.is_none() {
        let instead = if queue.is_some() || broadcast.is_some() {
            "remove it, and write the one tenant as the target's subdomain"
        } else {
            "remove it, or write target.bean"
        };
        errors.push(ValidationError::invalid(
            field("tenants"),
            format!("goes with target.bean alone: {instead}"),
        ));
    }

    if let Some(http) = http {
        return Some(resolve_http(http, field, errors));
    }
    if let Some(argv) = command {
        return Some(commands::resolve(argv, field, errors));
    }
    if let Some(bean) = bean {
        return Some(resolve_bean(context, bean, tenants));
    }
    if let Some(queue) = queue
        && let Some(target) = resolve_queue(context, queue, field, errors)
    {
        return Some(target);
    }
    resolve_broadcast(context, broadcast.as_ref()?, field, errors)
}

pub(super) fn of_startup(
    context: &TargetContext,
    target: &StartupTarget,
    field: &impl Field,
    errors: &mut Vec<ValidationError>,
) -> Option<agent_config::target::Target> {
    let StartupTarget {
        http,
        bean,
        command,
    } = target;
    if let Some(argv) = command {
        return Some(commands::resolve(argv, field, errors));
    }
    if let Some(http) = http {
        return Some(resolve_http(http, field, errors));
    }
    let tenants = agent_config::target::Tenants::default();
    Some(resolve_bean(context, bean.as_ref()?, tenants))
}

fn resolve_http(
    http: &HttpTarget,
    field: &impl Field,
    errors: &mut Vec<ValidationError>,
) -> agent_config::target::Target {
    let HttpTarget {
        path,
        method,
        body,
        idempotent,
        headers,
    } = http;
    agent_config::target::Target::Http(agent_config::target::HttpTarget {
        // Agents encode it too, but the stored hash of a paused schedule covers this text.
        path: request_path::encode(path),
        method: method.unwrap_or_default(),
        body: body.clone(),
        idempotent: idempotent.unwrap_or_default(),
        headers: headers::resolve(headers, &field("target.http.headers"), errors),
    })
}

fn resolve_bean(
    context: &TargetContext,
    bean: &BeanTarget,
    tenants: agent_config::target::Tenants,
) -> agent_config::target::Target {
    let BeanTarget { module, name, data } = bean;
    agent_config::target::Target::Bean(agent_config::target::BeanTarget {
        path: request_path::encode(
            context
                .app
                .bean_path
                .as_deref()
                .unwrap_or(DEFAULT_BEAN_PATH),
        ),
        module: module.clone(),
        name: name.clone(),
        data: data.clone(),
        tenants,
    })
}

/// Parses `tenants`, which is a word or a list. The schema does not check it.
fn resolve_tenants(
    written: Option<&Value>,
    field: &impl Field,
    errors: &mut Vec<ValidationError>,
) -> agent_config::target::Tenants {
    let Some(written) = written else {
        return agent_config::target::Tenants::default();
    };
    let field = field("tenants");
    let Ok(tenants) = agent_config::target::Tenants::deserialize(written) else {
        errors.push(ValidationError::invalid(
            field,
            "must be Default, All, or a list of subdomains such as [north, south]: remove it \
             for Default",
        ));
        return agent_config::target::Tenants::default();
    };
    if let agent_config::target::Tenants::Listed(list) = &tenants {
        if list.is_empty() || list.len() > MAX_TENANTS {
            errors.push(ValidationError::invalid(
                field.clone(),
                format!("must name 1 to {MAX_TENANTS} subdomains: for more of them write All"),
            ));
            return tenants;
        }
        for (index, subdomain) in list.iter().enumerate() {
            check_subdomain(format!("{field}[{index}]"), subdomain, errors);
            if list[..index].contains(subdomain) {
                errors.push(ValidationError::invalid(
                    format!("{field}[{index}]"),
                    format!(
                        "{} is listed twice: remove one of them",
                        shortened(subdomain)
                    ),
                ));
            }
        }
    }
    tenants
}

fn resolve_queue(
    context: &TargetContext,
    queue: &QueueTarget,
    field: &impl Field,
    errors: &mut Vec<ValidationError>,
) -> Option<agent_config::target::Target> {
    let QueueTarget {
        module,
        queue_name,
        queue_name_sub,
        job_name,
        subdomain,
        data,
        job_options,
    } = queue;
    let field = |part: &str| field(&format!("target.queue{part}"));
    let subdomain = subdomain.clone().unwrap_or_default();
    check_text(field(".queueNameSub"), queue_name_sub.as_deref(), errors);
    check_text(field(".jobName"), job_name.as_deref(), errors);
    let options = job_options.as_ref().map_or_default(resolve_job_options);
    let role = role(context, QUEUE_ROLE, field(""), errors)?;
    let tenant = if subdomain.is_empty() {
        DEFAULT_TENANT
    } else {
        &subdomain
    };
    let keys = FrameworkKeys::of(context.app.framework).unwrap_or(&CABLOY4);
    let queue = keys.queue_name(tenant, module, queue_name);
    Some(agent_config::target::Target::Queue(
        agent_config::target::QueueTarget {
            role,
            prefix: queue_prefix(context.app_name),
            queue,
            module: module.clone(),
            queue_name: queue_name.clone(),
            queue_name_sub: queue_name_sub.clone(),
            job_name: job_name.clone(),
            subdomain,
            data: data.clone(),
            options,
        },
    ))
}

fn resolve_job_options(options: &JobOptions) -> agent_config::target::JobOptions {
    let JobOptions {
        attempts,
        backoff,
        remove_on_complete,
        remove_on_fail,
    } = options;
    agent_config::target::JobOptions {
        attempts: attempts.and_then(|attempts| u32::try_from(attempts).ok()),
        backoff: backoff
            .as_ref()
            .map(|Backoff { kind, delay }| agent_config::target::Backoff {
                kind: kind.unwrap_or_default(),
                delay: delay.as_millis(),
            }),
        remove_on_complete: *remove_on_complete,
        remove_on_fail: *remove_on_fail,
    }
}

fn resolve_broadcast(
    context: &TargetContext,
    broadcast: &BroadcastTarget,
    field: &impl Field,
    errors: &mut Vec<ValidationError>,
) -> Option<agent_config::target::Target> {
    let BroadcastTarget {
        module,
        broadcast_name,
        subdomain,
        data,
    } = broadcast;
    let field = |part: &str| field(&format!("target.broadcast{part}"));
    let subdomain = subdomain.clone().unwrap_or_default();
    let role = role(context, BROADCAST_ROLE, field(""), errors)?;
    Some(agent_config::target::Target::Broadcast(
        agent_config::target::BroadcastTarget {
            role,
            channel: broadcast_channel(context.app_name),
            module: module.clone(),
            broadcast_name: broadcast_name.clone(),
            subdomain,
            data: data.clone(),
        },
    ))
}

/// Returns the role that the app uses for `name`.
fn role(
    context: &TargetContext,
    name: &str,
    field: String,
    errors: &mut Vec<ValidationError>,
) -> Option<String> {
    let role = if has_one_connection(context.app) {
        DEFAULT_CONNECTION
    } else {
        name
    };
    if !context.roles.iter().any(|known| known.name == role) {
        let message = if role == DEFAULT_CONNECTION {
            "needs the app's Redis, and the resource does not say which one that is: add \
             redis.connections.default"
                .to_owned()
        } else {
            format!(
                "needs role {role}, and there is no Redis for it: add redis.roles.{role}, or \
                 a connection named default"
            )
        };
        errors.push(ValidationError::invalid(field, message));
        return None;
    }
    Some(role.to_owned())
}

/// Returns whether `text` can be a part of a Redis key.
///
/// `BullMQ` rejects colons, and `CabloyJS` separates the parts by bars.
fn is_name(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphanumeric())
        && text
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-'))
        && text.len() <= MAX_NAME
}

fn check_subdomain(field: String, text: &str, errors: &mut Vec<ValidationError>) {
    if !text.is_empty() && !is_name(text) {
        errors.push(ValidationError::invalid(
            field,
            "must be the name of a tenant: letters, digits, '.', '_' and '-'; empty for the \
             default one",
        ));
    }
}

fn check_text(field: String, text: Option<&str>, errors: &mut Vec<ValidationError>) {
    if text.is_some_and(|text| text.chars().any(char::is_control)) {
        errors.push(ValidationError::invalid(
            field,
            "must be one line of text: remove it if there is none",
        ));
    }
}
