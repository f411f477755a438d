//! Checks the resource, and fills in all defaults.
//!
//! It checks only what the schema cannot express. After this step, [`ValidatedCluster`] replaces the resource.

mod annotations;
mod calendars;
mod commands;
mod config_merge;
mod connection_secrets;
mod default_timeouts;
mod guard;
mod headers;
mod history;
mod named_secrets;
mod notifications;
mod queues;
mod redis_load;
mod request_size;
mod role_data;
mod roles;
mod schedules;
mod shard_expansion;
pub(crate) mod size;
mod takeover;
mod targets;
mod variables;
mod warm_up;
mod warnings;

use std::collections::BTreeMap;

use cabloy_crds::resource::{
    CabloyClusterSpec, DeletionPolicy, OnRedisChange, Rollout,
    agent::{Agent, AgentUpdate},
    app::App,
};
use cabloy_model::{
    enums::{Framework, StartupRun},
    files::agent_config,
    names::AGENT_PORT,
    redis_edit::{Blocks, ConnectionCheck, EditTest, RedisState, RoleConnection},
    remedy::Place,
    syntax::{duration::Duration, request_path},
};
use cabloy_redlock::Timing;
use jiff::Timestamp;
use k8s_openapi::{
    api::core::v1::ResourceRequirements, apimachinery::pkg::apis::meta::v1::ObjectMeta,
};

pub(crate) use annotations::Watched;
pub use annotations::{CheckedRequests, Requests};
pub use connection_secrets::Secret;
pub use role_data::RoleData;
pub use roles::ResolvedRole;

use self::config_merge::resolve;
use crate::error::ValidationError;
use crate::workload::WorkloadRef;

/// Identity of a resource.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterRef {
    /// Namespace of the resource.
    pub namespace: String,
    /// Name of the resource.
    pub name: String,
    /// UID of the resource.
    pub uid: String,
    /// Generation of the spec.
    pub generation: i64,
    /// Time at which the resource was created, or restored.
    pub created: Option<Timestamp>,
}

impl ClusterRef {
    /// Returns where a reader of the resource runs the commands in its messages.
    #[must_use]
    pub fn place(&self) -> Place {
        Place::of_app(&self.namespace, &self.name)
    }

    /// Returns the identity of the resource with this metadata.
    #[must_use]
    pub fn of(metadata: &ObjectMeta) -> Self {
        Self {
            namespace: metadata.namespace.clone().unwrap_or_default(),
            name: metadata.name.clone().unwrap_or_default(),
            uid: metadata.uid.clone().unwrap_or_default(),
            created: metadata.creation_timestamp.as_ref().map(|time| time.0),
            generation: metadata.generation.unwrap_or_default(),
        }
    }
}

/// Workload that the resource lists.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Workload {
    /// Kind and name of the workload.
    pub reference: WorkloadRef,
    /// Container that runs the app. `None` means the first one.
    pub container: Option<String>,
    /// Whether agents in its pods may lead.
    pub elect: bool,
    /// Flags that the app needs in `NODE_OPTIONS`.
    pub node_options: String,
}

/// Settings of the agent.
#[derive(Clone, Debug, PartialEq)]
pub struct AgentSettings {
    /// When running agents are updated.
    pub update: AgentUpdate,
    /// CPU and memory from the resource, without defaults.
    pub resources: ResourceRequirements,
    /// Settings of the election.
    pub election: agent_config::Election,
    /// Destination of traces.
    pub tracing: Option<agent_config::tracing::Tracing>,
}

/// State of the test of Redis settings.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RedisEdit {
    /// What the operator stores in the agents' files for the next reconcile.
    pub state: RedisState,
    /// Connections that no pod has used yet.
    pub unverified: Vec<ConnectionCheck>,
    /// Whether an annotation skips the test of these settings.
    pub is_skipped: bool,
    /// Masters of role `redlock` that an edit names while it is held.
    pub held_masters: Vec<String>,
    /// Reasons why new pods cannot borrow a server, by the ID of its location. They are known only when the edit applies.
    pub refusals: BTreeMap<String, String>,
}

impl RedisEdit {
    /// Returns whether the workloads keep the settings before the edit.
    #[must_use]
    pub fn is_held(&self) -> bool {
        self.unverified
            .iter()
            .any(|entry| entry.blocks == Blocks::Edit)
    }

    /// Returns whether the edit waits for the first results, which take a moment.
    #[must_use]
    pub fn is_pending(&self) -> bool {
        let is_open = |test: &EditTest| test.failure.is_none() && test.undecided.is_empty();
        self.is_held() && self.state.test.as_ref().is_some_and(is_open)
    }
}

/// Valid resource with all defaults.
#[derive(Clone, Debug, PartialEq)]
pub struct ValidatedCluster {
    /// Identity of the resource.
    pub identity: ClusterRef,
    /// Original spec, without defaults.
    pub spec: CabloyClusterSpec,
    /// App as the agent calls it.
    pub app: agent_config::App,
    /// Names of the Secrets with additional configuration for the app.
    pub config_from: Vec<String>,
    /// Whether a Vona app merges the provided configuration into its own.
    pub config_merge: bool,
    /// Whether `spec` has `configMerge` only because other fields need it.
    pub implies_merge: bool,
    /// Pause in seconds before the app gets SIGTERM. `None` if the resource does not set it.
    pub pause: Option<i64>,
    /// Workloads that run the app.
    pub workloads: Vec<Workload>,
    /// Redis roles, sorted by name.
    pub roles: Vec<ResolvedRole>,
    /// Further roles that have a `ConfigMap`, while role `default` does their work.
    pub implied_roles: Vec<ResolvedRole>,
    /// Jobs and messages that move when somebody edits the server of a role.
    pub role_data: Vec<RoleData>,
    /// Settings of the agent. `None` if the agent is disabled.
    pub agent: Option<AgentSettings>,
    /// Schedules that the leader runs. Each shard is one of them.
    pub schedules: Vec<agent_config::Schedule>,
    /// Tasks that run when a revision or a pod starts.
    pub startups: Vec<agent_config::Startup>,
    /// Queues that the agents count.
    pub queues: Option<agent_config::Queues>,
    /// Keys of each role, if the leader watches the Redis servers.
    pub redis_load: Option<cabloy_model::reports::redis_load::RedisLoad>,
    /// Limits of the history.
    pub history: agent_config::history::RunHistory,
    /// Receivers of alerts, and the settings of their messages.
    pub notifications: Option<agent_config::notifications::Notifications>,
    /// Original startup tasks, by name. A task's default revision contains a hash of its original.
    pub tasks: BTreeMap<String, cabloy_crds::resource::schedule::StartupTask>,
    /// What happens to the injected fields when the resource is deleted, if it says so.
    pub deletion_policy: Option<DeletionPolicy>,
    /// Whether the operator restarts pods after a change of the app's Redis configuration.
    pub on_redis_change: OnRedisChange,
    /// Guard of the native schedules. `None` if they are not guarded.
    pub guard: Option<agent_config::Guard>,
    /// Location of the native schedules that schedules of the resource take over. `None` if there are none.
    pub takeover: Option<agent_config::Takeover>,
    /// Whether any work requires a leader.
    pub needs_leader: bool,
    /// Warnings about valid but unusual settings.
    pub warnings: Vec<String>,
    /// Requests in the annotations. `schedules` has all of them, also those that have ended.
    pub requests: CheckedRequests,
    /// State of an edit of the Redis settings. [`crate::test_edit`] sets it.
    pub redis_edit: RedisEdit,
}

impl ValidatedCluster {
    /// Returns each of `schedules` with the schedule of the resource that it comes from.
    pub fn written_schedules(
        &self,
    ) -> impl Iterator<
        Item = (
            &cabloy_crds::resource::schedule::Schedule,
            &agent_config::Schedule,
        ),
    > {
        let written = self.spec.schedules.iter();
        let each =
            written.flat_map(|schedule| std::iter::repeat_n(schedule, schedule.names().len()));
        each.zip(&self.schedules)
    }

    /// Returns the keyspaces of the app, as far as the resource names them.
    pub(crate) fn keyspaces(&self) -> Vec<agent_config::installation::Keyspace> {
        let cluster = format!("{}/{}", self.identity.namespace, self.identity.name);
        role_data::keyspaces(&self.spec, &self.app.name, &self.roles, &cluster)
    }

    /// Returns the prefix of the app's queues, also if they do not move.
    pub(crate) fn queue_prefix(&self) -> Option<String> {
        let of_role = |role: &ResolvedRole| {
            role_data::queue_prefix(&self.spec, &self.app.name, &self.roles, &role.name)
        };
        let (prefix, _) = self.roles.iter().find_map(of_role)?;
        Some(prefix)
    }

    pub(crate) fn connections(&self) -> Vec<RoleConnection> {
        self.roles
            .iter()
            .flat_map(ResolvedRole::connections)
            .collect()
    }

    /// Returns what to do about a missing file of a Redis Secret.
    #[must_use]
    pub fn secret_advice(&self, path: &str) -> Option<String> {
        let mut secrets = self.roles.iter().flat_map(|role| &role.secrets);
        let key = &secrets.find(|secret| secret.path() == path)?.key;
        Some(format!(
            "create Secret {} with a value for key {} (kubelet may need a minute or two to mount \
             it), or correct its name",
            key.name, key.key
        ))
    }

    /// Returns the roles that have a `ConfigMap`, sorted by name.
    pub fn all_roles(&self) -> impl Iterator<Item = &ResolvedRole> {
        let mut roles: Vec<_> = self.roles.iter().chain(&self.implied_roles).collect();
        roles.sort_by_key(|role| &role.name);
        roles.into_iter()
    }

    /// Returns the role called `name`.
    #[must_use]
    pub fn role(&self, name: &str) -> Option<&ResolvedRole> {
        self.roles.iter().find(|role| role.name == name)
    }
}

/// Validates a spec that keeps the rules of the schema, fills in defaults, and applies the requests.
///
/// # Errors
/// Returns all problems, in the order of the fields.
pub fn validate(
    identity: &ClusterRef,
    spec: &CabloyClusterSpec,
    requests: Requests<'_>,
    now: Timestamp,
) -> Result<ValidatedCluster, Vec<ValidationError>> {
    let mut validated = resolve(identity, spec)?;
    headers::check_secrets(&validated).map_err(|error| vec![error])?;
    let watched = Watched {
        schedules: validated.guard.is_some(),
        queues: validated.queues.is_some(),
    };
    validated.requests =
        requests.apply(&mut validated.schedules, &validated.startups, watched, now);
    calendars::warn_of_missing_years(&mut validated, now);
    validated
        .warnings
        .extend(warnings::of_schedules(&validated, now));
    validated.warnings.extend(size::warnings(&validated));
    validated.warnings.extend(variables::warnings(&validated));
    Ok(validated)
}

fn resolve_as_written(
    identity: &ClusterRef,
    spec: &CabloyClusterSpec,
) -> Result<ValidatedCluster, Vec<ValidationError>> {
    let mut errors = Vec::new();
    let CabloyClusterSpec {
        app,
        workloads,
        redis,
        native_schedules,
        native_schedule_history,
        agent,
        schedules,
        calendars,
        startups,
        // `queues::resolve` reads it.
        queues: _,
        history,
        notifications,
        rollout,
        deletion_policy,
        former,
    } = spec;
    let mut warnings = Vec::new();
    check_name(identity, &mut errors);
    check_port(app, &mut errors);
    schedules::check_workloads(spec, &mut errors);
    let app_name = app.name(&identity.name);
    let workloads = workloads.iter().map(resolve_workload).collect();

    let default_agent = Agent::default();
    let agent = agent.as_ref().unwrap_or(&default_agent);
    let roles = roles::resolve(app, redis, former, &mut errors, &mut warnings);
    warnings.extend(former.hints.iter().cloned());

    let role_data = role_data::resolve(spec, app_name, &roles, &mut errors);
    let guard = guard::resolve(
        app,
        app_name,
        *native_schedules,
        native_schedule_history.as_ref(),
        agent.enabled(),
        &roles,
        &mut errors,
    );
    let has_guard = guard.is_some();
    let takeover = takeover::resolve(app, app_name, schedules, &roles, &mut errors);
    let tasks = startups
        .iter()
        .map(|task| (task.name.clone(), task.clone()));
    let context = targets::TargetContext {
        app,
        app_name,
        roles: &roles,
    };
    let notifications = notifications.as_ref();
    let notifications =
        notifications.map(|written| notifications::resolve(written, schedules, &mut errors));
    let calendars = calendars::resolve(calendars, &mut errors);
    let (schedules, mut startups) =
        schedules::resolve(&context, &calendars, schedules, startups, &mut errors);
    let has_revision_tasks = has_revision_tasks(&startups);
    let needs_leader =
        !schedules.is_empty() || has_revision_tasks || has_guard || notifications.is_some();
    check_leader(spec, has_guard, &roles, &mut errors);
    let queues = queues::resolve(spec, app_name, &roles, &mut errors);
    let redis_load = redis_load::resolve(spec, app_name, &roles, queues.as_ref(), &mut errors);
    let resolved_app = resolve_app(spec, app_name, agent, &mut errors);

    let settings = agent.enabled().then(|| agent_settings(agent));
    check_agent(settings.as_ref(), &mut errors);

    if !errors.is_empty() {
        return Err(errors);
    }
    commands::order_before_boot(&mut startups, &spec.startups);
    startups.extend(warm_up::task(app, &schedules, &startups));
    Ok(ValidatedCluster {
        identity: identity.clone(),
        spec: spec.clone(),
        app: resolved_app,
        config_from: config_secrets(app),
        config_merge: app.config_merge(),
        implies_merge: false,
        pause: pause(app),
        workloads,
        implied_roles: roles::implied(spec, &roles),
        roles,
        role_data,
        agent: settings,
        schedules,
        startups,
        queues,
        redis_load,
        history: history::resolve(history.as_ref()),
        notifications,
        tasks: tasks.collect(),
        on_redis_change: on_redis_change(rollout.as_ref()),
        deletion_policy: *deletion_policy,
        guard,
        takeover,
        needs_leader,
        warnings,
        requests: CheckedRequests::default(),
        redis_edit: RedisEdit::default(),
    })
}

/// Checks that the guard and notifications can have a leader. The schema checks this for schedules and startup tasks.
fn check_leader(
    spec: &CabloyClusterSpec,
    has_guard: bool,
    roles: &[ResolvedRole],
    errors: &mut Vec<ValidationError>,
) {
    let has_notifications = spec.notifications.is_some();
    if has_notifications && spec.agent.as_ref().is_some_and(|agent| !agent.enabled()) {
        let message = "agents send them: set agent.enabled to true, or remove it";
        errors.push(ValidationError::invalid("notifications", message));
        return;
    }

    let work = if has_guard {
        "the guard of nativeSchedules"
    } else if has_notifications {
        "notifications"
    } else {
        return;
    };
    if roles
        .iter()
        .all(|role| role.name != cabloy_model::names::REDLOCK_ROLE)
    {
        errors.push(ValidationError::invalid(
            "redis.roles.redlock",
            format!(
                "{work} needs a leader, and the leader is elected on role redlock: add it, or \
                 a connection named default"
            ),
        ));
    }
}

fn check_agent(settings: Option<&AgentSettings>, errors: &mut Vec<ValidationError>) {
    let invalid = settings
        .iter()
        .filter_map(|settings| settings.tracing.as_ref())
        .flat_map(agent_config::tracing::Tracing::validation_errors);
    errors.extend(invalid.map(|(field, message)| {
        ValidationError::invalid(format!("agent.tracing.{field}"), message)
    }));
}

/// Returns the app as the agent calls it.
fn resolve_app(
    spec: &CabloyClusterSpec,
    app_name: &str,
    agent: &Agent,
    errors: &mut Vec<ValidationError>,
) -> agent_config::App {
    let app = &spec.app;
    agent_config::App {
        name: app_name.to_owned(),
        framework: app.framework,
        host: None,
        port: app.port(),
        // If the port from the manifest is closed, the agent also tries this one, unless another container declares it.
        fallback_port: app
            .port
            .is_none()
            .then_some(cabloy_model::names::DEFAULT_APP_PORT),
        health: health(app.framework, app.health_path.as_deref()),
        max_concurrent_calls: agent
            .max_concurrent_calls
            .and_then(|limit| u32::try_from(limit).ok())
            .unwrap_or(agent_config::MAX_CONCURRENT_CALLS),
        optional_startups: spec.app.optional_startups.clone(),
        conflict_means_running: spec.former.conflict_means_running(),
        headers: headers::resolve(&app.headers, "app.headers", errors),
    }
}

pub(crate) fn has_revision_tasks(startups: &[agent_config::Startup]) -> bool {
    startups
        .iter()
        .any(|task| task.run == StartupRun::OncePerRevision)
}

fn config_secrets(app: &App) -> Vec<String> {
    app.config_from
        .iter()
        .map(|source| source.secret_ref.name.clone())
        .collect()
}

fn agent_settings(agent: &Agent) -> AgentSettings {
    let ttl = agent.election.as_ref().and_then(|election| election.ttl);
    AgentSettings {
        update: agent.update.unwrap_or_default(),
        resources: agent.resources.clone().unwrap_or_default(),
        election: agent_config::Election {
            ttl_ms: ttl.map_or(Timing::DEFAULT_TTL_MS, Duration::as_millis),
            sets: Vec::new(),
            awaits_agents: false,
        },
        tracing: agent
            .tracing
            .as_ref()
            .map(|tracing| agent_config::tracing::Tracing {
                endpoint: tracing.endpoint.clone(),
                sample_ratio: tracing.sample_ratio.unwrap_or(1.0),
            }),
    }
}

fn check_name(identity: &ClusterRef, errors: &mut Vec<ValidationError>) {
    if identity.name.contains('.') {
        errors.push(ValidationError::invalid(
            "metadata.name",
            "must be lower-case letters, digits and '-': the names of ConfigMaps are made from it",
        ));
    }
}

/// Checks the port of a resource with former names. The schema allows the agent's port there, for apps without agents.
fn check_port(app: &App, errors: &mut Vec<ValidationError>) {
    if app.port() == AGENT_PORT {
        errors.push(ValidationError::invalid(
            "app.port",
            "is the port of the agent in the same pod: let the app listen on another port",
        ));
    }
}

fn on_redis_change(rollout: Option<&Rollout>) -> OnRedisChange {
    rollout
        .and_then(|rollout| rollout.on_redis_change)
        .unwrap_or_default()
}

fn pause(app: &App) -> Option<i64> {
    let seconds = app.drain.as_ref()?.pause?.as_millis() / 1_000;
    Some(i64::try_from(seconds).unwrap_or(i64::MAX))
}

/// Returns the health check of the app.
///
/// The default for framework `cabloy4` is its echo route, which exists on every installation.
fn health(framework: Framework, path: Option<&str>) -> agent_config::Health {
    use cabloy_model::enums::Method;
    match (path, framework) {
        (Some(path), _) => agent_config::Health::Http {
            method: Method::Get,
            path: request_path::encode(path),
        },
        (None, Framework::Cabloy4) => agent_config::Health::Http {
            method: Method::Post,
            path: cabloy_model::names::ECHO_PATH.to_owned(),
        },
        (None, Framework::Vona | Framework::Generic) => agent_config::Health::Tcp {},
    }
}

fn resolve_workload(workload: &cabloy_crds::resource::workload::Workload) -> Workload {
    let node_options = workload.node_options.as_deref().unwrap_or_default();
    Workload {
        reference: workload.into(),
        container: workload.container.clone(),
        elect: workload.elect(),
        node_options: node_options.trim().to_owned(),
    }
}

#[cfg(test)]
pub(crate) mod tests;
