//! Each field that an advice names is accepted in each kind of app that can have the problem.

use std::collections::BTreeSet;

use cabloy_model::problem::ProblemKind as Kind;

use super::*;

#[derive(Clone, Copy, Debug)]
enum AppKind {
    Cabloy4,
    Vona,
    VonaWithMerge,
    Generic,
    GenericWithCommands,
}

use AppKind::{Cabloy4, Generic, GenericWithCommands, Vona, VonaWithMerge};

const ALL: &[AppKind] = &[Cabloy4, Vona, VonaWithMerge, Generic, GenericWithCommands];
const FRAMEWORKS: &[AppKind] = &[Cabloy4, Vona, VonaWithMerge];
const WITH_COMMANDS: &[AppKind] = &[Cabloy4, Vona, VonaWithMerge, GenericWithCommands];
const VONA: &[AppKind] = &[Vona, VonaWithMerge];
const GENERIC: &[AppKind] = &[Generic, GenericWithCommands];

impl AppKind {
    /// Returns an app with a schedule, a startup task and queues.
    fn spec(self) -> Value {
        let app = match self {
            Cabloy4 => json!({ "framework": "cabloy4" }),
            Vona => json!({ "framework": "vona" }),
            VonaWithMerge => json!({ "framework": "vona", "configMerge": true }),
            Generic | GenericWithCommands => json!({ "framework": "generic" }),
        };
        let target = match self {
            Generic => json!({ "http": { "path": "/work" } }),
            _ => json!({ "command": ["npm", "run", "work"] }),
        };
        let mut spec = json!({
            "app": app,
            "workloads": [{ "name": "web" }],
            "redis": { "host": "redis" },
            "schedules": [{ "name": "report", "cron": "0 3 * * *", "target": target }],
            "startups": [{ "name": "migrate", "target": target }],
        });
        if matches!(self, Generic | GenericWithCommands) {
            spec["queues"] = json!({ "prefix": "bull" });
        }
        spec
    }
}

const REDIS_LOAD: &[Kind] = &[Kind::RedisFull, Kind::RedisBusy, Kind::RedisCrowded];

/// Problems, the apps that can have them, and the field and value that their advice or message
/// names. `[]` is the first item of a list.
#[rustfmt::skip]
const ADVICE: &[(&[Kind], &[AppKind], &str, &str)] = &[
    (&[Kind::MoveUndecided], GENERIC, "redis.roles.session.move", "Copy"),
    (&[Kind::MoveUndecided], GENERIC, "redis.roles.session.move", "None"),
    (&[Kind::MoveUndecided], GENERIC, "redis.roles.queue", "{move: None}"),
    (&[Kind::MoveUndecided], GENERIC, "queues.prefix", "rq"),
    (&[Kind::WorkloadNotFound], ALL, "workloads[].name", "shop-web"),
    (&[Kind::AlreadyClaimed], ALL, "workloads", "[{name: other}]"),
    (&[Kind::ContainerNotGated], ALL, "workloads", "[{name: web}, {name: worker}]"),
    (&[Kind::ContainerNotFound, Kind::ContainerUnclear], ALL, "workloads[].container", "app"),
    (&[Kind::NodeOptionsConflict, Kind::AppliedOverEnvFrom, Kind::NodeOptionsOverridden],
        ALL, "workloads[].nodeOptions", "--max-old-space-size=512"),
    (&[Kind::StartupProbeTooShort], WITH_COMMANDS, "startups[].timeout", "1m"),
    (&[Kind::StartupProbeTooShort], WITH_COMMANDS, "startups[].afterBoot", "true"),
    (&[Kind::WorkloadRefused, Kind::NotGuaranteed], ALL, "agent.resources",
        "{requests: {cpu: 100m, memory: 64Mi}, limits: {cpu: 100m, memory: 64Mi}}"),
    (&[Kind::WorkloadRefused, Kind::GracePeriodTooShort], ALL, "app.drain.pause", "0s"),
    (&[Kind::PortUnclear, Kind::AppUnhealthy], ALL, "app.port", "3000"),
    (&[Kind::AppUnhealthy], ALL, "app.healthPath", "/health"),
    (&[Kind::AppUnhealthy, Kind::PreloadMissing], FRAMEWORKS, "app", "{framework: generic}"),
    (&[Kind::PreloadMissing], FRAMEWORKS, "workloads[].nodeOptions", "--max-old-space-size=512"),
    (&[Kind::NoRunner], WITH_COMMANDS, "startups[].target", "{http: {path: /migrate}}"),
    (&[Kind::OtherDatabase], FRAMEWORKS, "redis.roles.cache.move", "None"),
    (&[Kind::DatabaseIgnored], ALL, "redis",
        "{connections: {default: {secretRef: {name: a, keys: {url: url}}, db: 3}}}"),
    (&[Kind::UpdateAvailable], ALL, "agent.update", "Manual"),
    (&[Kind::RolloutPending], ALL, "rollout.onRedisChange", "Restart"),
    (&[Kind::NativeStartupFailed], FRAMEWORKS, "app.optionalStartups", "['shop-report:warm']"),
    (&[Kind::Timeout], ALL, "agent.election.ttl", "10s"),
    (REDIS_LOAD, ALL, "redis.roles.queue", "{host: new}"),
    (REDIS_LOAD, ALL, "redis.roles.cache", "{host: new}"),
    (REDIS_LOAD, GENERIC, "redis.roles.default", "{host: new}"),
    (REDIS_LOAD, &[Cabloy4], "redis.roles.auth", "{host: new}"),
    (REDIS_LOAD, VONA, "redis.roles.cache", "{host: new}"),
    (&[Kind::RedisEvicts, Kind::RedisBusy], VONA, "redis.roles.model", "{host: new}"),
    (&[Kind::RedisFull], ALL, "queues.history", "{completed: 1000, failed: 1000}"),
    (&[Kind::KeyspaceShared], ALL, "app.sharedWith", "[staging/shop]"),
    (&[Kind::AgentTaskPaused, Kind::NotGuarded, Kind::QueuesUnknown], ALL, "agent.resources.limits.memory", "256Mi"),
    (&[Kind::TickUnknown], ALL, "schedules[].timeout", "2h"),
    (&[Kind::TicksMissed], ALL, "schedules[].catchUp", "{policy: Latest, window: 6h}"),
    (&[Kind::AllSuspended, Kind::Suspended], ALL, "schedules[].suspend", "false"),
    (&[Kind::TakeoverPartial], FRAMEWORKS, "schedules[]",
        "{name: a, every: 1h, tenants: All, target: {bean: {module: shop, name: schedule.a}}}"),
    // This field is immutable, so the advice is to create the resource again.
    (&[Kind::NotGuarded], FRAMEWORKS, "app.name", "shop"),
];

fn write(spec: &mut Value, field: &str, yaml: &str) {
    let mut place = spec;
    for part in field.split('.') {
        place = match part.strip_suffix("[]") {
            Some(list) => &mut place[list][0],
            None => &mut place[part],
        };
    }
    *place = serde_yaml::from_str(yaml).unwrap();
}

#[test]
fn each_advised_field_is_accepted_in_each_kind_of_app_that_can_have_the_problem() {
    let mut refusals = Vec::new();
    for (kinds, apps, field, value) in ADVICE {
        for app in *apps {
            let mut spec = app.spec();
            write(&mut spec, field, value);
            let version = "cabloy.io/v1alpha1";
            let file = json!({ "apiVersion": version, "metadata": { "name": "a" }, "spec": spec });
            let result = crate::read_file(&file.to_string())
                .and_then(|resource| resolve(&identity(), &resource.spec));
            if let Err(errors) = result {
                refusals.push(format!("{kinds:?} in {app:?}: {field}: {}", errors[0]));
            }
        }
    }
    assert_eq!(refusals, [""; 0]);
}

/// Adds the names of all fields below a schema.
fn add_fields(schema: &Value, names: &mut BTreeSet<String>) {
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        names.insert(name.clone());
        for inner in [field, &field["items"], &field["additionalProperties"]] {
            add_fields(inner, names);
        }
    }
}

/// Returns each problem with the second paragraph of its entry in the manual.
fn documented_advice() -> Vec<(Kind, String)> {
    let mut all = Vec::new();
    let mut comment = String::new();
    for line in include_str!("../../../../model/src/problem.rs").lines() {
        if let Some(text) = line.trim().strip_prefix("///") {
            comment.push_str(if text.is_empty() { "\n" } else { text });
            continue;
        }
        let name = line.trim().split([':', ' ']).next().unwrap();
        if let Some(kind) = Kind::named(name)
            && let Some((_, advice)) = comment.split_once('\n')
        {
            all.push((kind, advice.to_owned()));
        }
        comment.clear();
    }
    all
}

#[test]
fn the_table_has_each_field_that_the_manual_advises_for_a_problem() {
    let crd = cabloy_crds::resource::crd();
    let schema = &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"];
    let mut fields = BTreeSet::new();
    add_fields(&schema["properties"]["spec"], &mut fields);
    let documented = documented_advice();
    assert!(documented.len() >= Kind::ALL.len(), "{documented:#?}");

    let mut untested = Vec::new();
    for (kind, advice) in documented {
        for code in advice.split('`').skip(1).step_by(2) {
            let path = code.split(':').next().unwrap();
            let is_field = fields.contains(path.split(['.', '[']).next().unwrap());
            let is_tested = ADVICE.iter().any(|(kinds, _, field, value)| {
                let is_named = field.ends_with(path) || value.contains(&format!("{path}:"));
                kinds.contains(&kind) && is_named
            });
            if is_field && !is_tested {
                untested.push(format!("{kind}: {code}"));
            }
        }
    }
    assert_eq!(untested, [""; 0]);
}
