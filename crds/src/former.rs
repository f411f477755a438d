//! Reads the resources that release 0.1.0-alpha.1 has stored (format 1). No other file of this crate knows that format.

use serde::de::IntoDeserializer as _;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Value, json};

use cabloy_model::finished_run::ReportedVerdict;
use cabloy_model::former::{
    GENERATION, NO_CALL_LIMIT, RENAMES, Rename, SCOPE, is_format_1, select,
};
use cabloy_model::names::{AGENT_PORT, DEFAULT_CONNECTION};

/// Start of the description of each former field.
const DEPRECATED: &str = "Deprecated:";

const OFF_HINT: &str = "write Ignore instead of Off";

const VERSION_HINT: &str = "agent.version has no effect: remove it, and see agent.update";

/// What a resource still has of format 1 after its fields were translated.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Former {
    /// What to write instead of each former name that the resource uses.
    pub hints: Vec<String>,
    /// Whether `app.generation` has selected the defaults of format 1.
    has_defaults: bool,
}

impl Former {
    /// Returns whether a schema describes a former field.
    #[must_use]
    pub fn is_deprecated(description: &str) -> bool {
        description.starts_with(DEPRECATED)
    }

    /// Returns whether status 409 means that a run is in progress, whatever the route is.
    #[must_use]
    pub fn conflict_means_running(&self) -> bool {
        self.has_defaults
    }

    /// Returns whether a role of the framework uses connection `default` if the resource leaves it out. Format 1
    /// left the sessions where the image had them.
    #[must_use]
    pub fn implies_role(&self, role: &str) -> bool {
        !self.has_defaults || role != "auth"
    }

    /// Returns whether a role may have a name that is close to a known one.
    #[must_use]
    pub fn allows_similar_roles(&self) -> bool {
        self.has_defaults
    }
}

/// Translates the former names in a spec.
pub(crate) fn upgrade(spec: &mut Value) -> serde_json::Result<Former> {
    let has_defaults = is_format_1(spec);
    let mut hints = Vec::new();
    for rename in RENAMES {
        if rename.apply(spec)? {
            let parent = rename.parent.replace(".[]", "[]");
            let hint = format!("{parent}.{} is deprecated: {}", rename.old, hint(rename));
            hints.push(hint);
        }
    }

    if spec["nativeSchedules"] == "Off" {
        spec["nativeSchedules"] = json!("Ignore");
        hints.push(format!("nativeSchedules: {OFF_HINT}"));
    }
    if spec["agent"]["version"].is_string() {
        hints.push(VERSION_HINT.to_owned());
    }

    if has_defaults {
        add_defaults(spec);
    }
    Ok(Former {
        hints,
        has_defaults,
    })
}

fn hint(rename: &Rename) -> String {
    let values = rename
        .values
        .iter()
        .map(|(old, new)| format!(", and {new} instead of {old}"));
    let defaults = if rename.old == GENERATION.old {
        ". That also changes some defaults: see CHANGELOG-OLDER.md#former-names"
    } else {
        ""
    };
    let values: String = values.collect();
    format!("write {}{values}{defaults}", rename.new)
}

/// Writes the defaults of format 1 into a spec, where they differ from the current ones.
fn add_defaults(spec: &mut Value) {
    let default = |object: &mut Value, field: &str, value: Value| {
        if object.is_object() && object[field].is_null() {
            object[field] = value;
        }
    };
    default(spec, "nativeSchedules", json!("Ignore"));
    default(spec, "agent", json!({}));
    default(&mut spec["agent"], "update", json!("Manual"));
    default(
        &mut spec["agent"],
        "maxConcurrentCalls",
        json!(NO_CALL_LIMIT),
    );
    // Only the agent uses the port, so an app without an agent could have that of the agent.
    if spec["agent"]["enabled"] == false && spec["app"]["port"] == AGENT_PORT {
        spec["app"]["port"] = Value::Null;
    }
    // A role with a host still had the port and the database of its connection.
    let connections = spec["redis"]["connections"].clone();
    let roles = select(spec, "redis.roles").filter_map(Value::as_object_mut);
    for role in roles.flat_map(|roles| roles.values_mut()) {
        if role["host"].is_string() {
            let name = role["connection"].take();
            let connection = &connections[name.as_str().unwrap_or(DEFAULT_CONNECTION)];
            for field in ["port", "db"] {
                default(role, field, connection[field].clone());
            }
        }
    }
}

/// Reads `lastResult` of a schedule's status. Format 1 appended the reason, as in `Failed: ServerError`.
pub(crate) fn deserialize_last_result<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<ReportedVerdict>, D::Error> {
    let text = Option::<String>::deserialize(deserializer)?;
    let word = text.as_deref().and_then(|text| text.split(':').next());
    word.map(|word| ReportedVerdict::deserialize(word.into_deserializer()))
        .transpose()
}

/// Returns the text from which format 1 computed the default revision of a startup task.
///
/// # Errors
/// The task cannot be written as JSON.
pub fn task_text(task: &impl Serialize) -> serde_json::Result<String> {
    let mut text = serde_json::to_string(task)?;
    // A body may contain the same words. But `run` comes before it, and `idempotent` after it.
    let task = serde_json::to_value(task)?;
    if let Some(new) = task.get("run") {
        let old = SCOPE.old_value(new.clone());
        text = text.replacen(&format!(r#""run":{new}"#), &format!(r#""scope":{old}"#), 1);
    }
    if task.pointer("/target/http/idempotent").is_some()
        && let Some((start, end)) = text.rsplit_once(r#""idempotent":"#)
    {
        text = format!(r#"{start}"remembersRuns":{end}"#);
    }
    Ok(text)
}

/// Adds the former fields to the schema of the spec. The API server drops fields that its schema lacks.
pub(crate) fn add_to_schema(spec: &mut Value) {
    // Format 1 allowed both. These rules must see `generation`, so they move up.
    let port = take_rule(schema_at(spec, "app.port"), "7070");
    let host = schema_at(spec, "redis.roles");
    let host = take_rule(
        &mut host["additionalProperties"],
        "!has(self.host) || !has(self.connection)",
    );
    for rename in RENAMES {
        add_field(spec, rename);
    }
    let rule = "has(self.generation) || !has(self.port) || self.port != 7070";
    add_rule(
        schema_at(spec, "app"),
        json!({ "rule": rule, "message": port, "fieldPath": ".port" }),
    );
    let rule = "has(self.app.generation) || !has(self.redis.roles) || self.redis.roles.all(r, \
            !has(self.redis.roles[r].host) || !has(self.redis.roles[r].connection))";
    add_rule(
        spec,
        json!({ "rule": rule, "message": host, "fieldPath": ".redis.roles" }),
    );

    let native = schema_at(spec, "nativeSchedules");
    let description = native["description"].as_str().unwrap_or_default();
    native["description"] = json!(format!("{description} `Off` is deprecated: {OFF_HINT}."));
    if let Some(values) = native["enum"].as_array_mut() {
        values.push(json!("Off"));
    }
    *schema_at(spec, "agent.version") = json!({
        "type": "string",
        "maxLength": 128,
        "nullable": true,
        "description": format!("{DEPRECATED} {VERSION_HINT}."),
    });
}

/// Adds the former name of a field to the schema, as a deprecated copy of the current field.
fn add_field(spec: &mut Value, rename: &Rename) {
    let Rename { old, new, .. } = *rename;

    // Rules of the whole spec read the fields of `app` too, as in `self.app.framework`.
    let (holder, prefix) = match rename.parent {
        "app" => (&mut *spec, "self.app"),
        parent => (schema_at(spec, parent), "self"),
    };
    read_both_names(holder, prefix, rename);
    let parent = schema_at(spec, rename.parent);
    if prefix != "self" {
        read_both_names(parent, "self", rename);
    }

    let mut field = parent["properties"][new].clone();
    field["description"] = json!(format!("{DEPRECATED} {}.", hint(rename)));
    for value in select(&mut field, "enum.[]") {
        *value = rename.old_value(value.take());
    }
    // Rules cannot see a field without a type. The operator refuses both names too.
    if field.get("type").is_some() {
        let rule = format!("!has(self.{old}) || !has(self.{new})");
        add_rule(parent, json!({ "rule": rule, "message": rename.clash() }));
    }
    parent["properties"][old] = field;

    // A required field may have either name.
    if parent["required"] == json!([new]) {
        if let Some(object) = parent.as_object_mut() {
            object.remove("required");
        }
        parent["anyOf"] = json!([{ "required": [new] }, { "required": [old] }]);
    }
}

/// Lets the rules of a schema accept the former field for the new one. `object` is the CEL path of their parent.
///
/// For example, `has(self.run)` becomes `(has(self.run) || has(self.scope))`.
fn read_both_names(schema: &mut Value, object: &str, rename: &Rename) {
    let [old, new] = [rename.old, rename.new].map(|field| format!("{object}.{field}"));

    // CEL expression that reads the former field, and translates its renamed values.
    let mut value = old.clone();
    for (from, to) in rename.values {
        value = format!("{old} == '{from}' ? '{to}' : {value}");
    }

    for rule in select(schema, "x-kubernetes-validations.[].rule") {
        let text = rule.as_str().unwrap_or_default();
        let parts: Vec<_> = text
            .split(&format!("has({new})"))
            .map(|part| part.replace(&new, &format!("(has({old}) ? ({value}) : {new})")))
            .collect();
        *rule = json!(parts.join(&format!("(has({new}) || has({old}))")));
    }
}

fn schema_at<'a>(schema: &'a mut Value, path: &str) -> &'a mut Value {
    path.split('.').fold(schema, |schema, part| match part {
        "[]" => &mut schema["items"],
        field => &mut schema["properties"][field],
    })
}

fn add_rule(schema: &mut Value, rule: Value) {
    match &mut schema["x-kubernetes-validations"] {
        Value::Array(rules) => rules.push(rule),
        none => *none = json!([rule]),
    }
}

/// Removes the rule that ends with `end`, and returns its message.
fn take_rule(schema: &mut Value, end: &str) -> Option<Value> {
    let rules = schema["x-kubernetes-validations"].as_array_mut()?;
    let is_wanted = |entry: &Value| {
        entry["rule"]
            .as_str()
            .is_some_and(|rule| rule.ends_with(end))
    };
    let index = rules.iter().position(is_wanted)?;
    let message = rules.remove(index)["message"].take();
    // The API server drops an empty list, and Argo CD then sees a difference for ever.
    if rules.is_empty() {
        schema.as_object_mut()?.remove("x-kubernetes-validations");
    }
    Some(message)
}

#[cfg(test)]
mod tests {
    mod fields;

    use cabloy_model::former::{schedule_json, upgrade_file};

    use super::*;
    use crate::resource::CabloyClusterSpec;
    use cabloy_model::files::agent_config::AgentFile;

    fn spec(app: &Value, more: &Value) -> serde_json::Result<CabloyClusterSpec> {
        let mut spec = json!({"app": app, "workloads": [], "redis": {"host": "redis"}});
        let fields = more.as_object().unwrap().clone();
        spec.as_object_mut().unwrap().extend(fields);
        serde_json::from_value(spec)
    }

    #[test]
    fn a_role_with_a_host_keeps_port_and_database_of_its_connection_only_in_format_1() {
        let redis = json!({"redis": {
            "connections": {"default": {"host": "a", "db": 3}, "b": {"host": "b", "port": 7000}},
            "roles": {"cache": {"host": "c"}, "io": {"host": "d", "connection": "b", "db": 1}},
        }});
        let roles = |app| json!(spec(&app, &redis).unwrap().redis.roles);
        assert_eq!(
            roles(json!({"generation": "v4"})),
            json!({"cache": {"host": "c", "db": 3}, "io": {"host": "d", "port": 7000, "db": 1}})
        );
        assert_eq!(
            roles(json!({"framework": "cabloy4"})),
            redis["redis"]["roles"]
        );
    }

    #[test]
    fn generation_selects_the_former_defaults_and_other_former_names_do_not() {
        let old = spec(&json!({"generation": "v4"}), &json!({})).unwrap();
        assert!(old.former.conflict_means_running() && !old.former.implies_role("auth"));
        assert_eq!(json!(old)["nativeSchedules"], "Ignore");
        assert_eq!(
            json!(old.agent),
            json!({"update": "Manual", "maxConcurrentCalls": 10_000})
        );

        let app = json!({"framework": "cabloy4", "instances": ["acme"]});
        let mixed = spec(&app, &json!({})).unwrap();
        assert_eq!((mixed.native_schedules, mixed.agent), (None, None));
        assert!(!mixed.former.conflict_means_running());
        assert_eq!(
            mixed.former.hints,
            ["app.instances is deprecated: write tenants"]
        );
    }

    #[test]
    fn both_names_of_a_field_are_refused() {
        let schedule = json!({"name": "a", "instances": "All", "tenants": "Default", "target": {}});
        let more = json!({"schedules": [schedule]});
        let error = spec(&json!({"framework": "vona"}), &more).unwrap_err();
        assert_eq!(
            error.to_string(),
            "spec.schedules[]: instances is the former name of tenants: remove instances"
        );
    }

    #[test]
    fn values_of_the_wrong_type_are_errors_in_format_1_too() {
        let app = json!({"generation": "v4"});
        for more in [
            json!({"agent": 1}),
            json!({"redis": 1}),
            json!({"redis": {"connections": 1, "roles": {"a": 1, "b": {"host": "b"}}}}),
            json!({"schedules": [1, {"target": []}]}),
        ] {
            assert!(spec(&app, &more).is_err(), "{more}");
        }
    }

    #[test]
    fn the_former_text_of_a_task_leaves_its_body_alone() {
        let body = r#""body":{"idempotent":true,"run":"OncePerRevision"}"#;
        let text = |run, idempotent| {
            format!(
                r#"{{"name":"a",{run},"target":{{"http":{{"path":"/",{body},"{idempotent}":true}}}}}}"#
            )
        };
        let task = serde_json::from_str::<crate::resource::schedule::StartupTask>(&text(
            r#""run":"OncePerRevision""#,
            "idempotent",
        ));
        assert_eq!(
            task_text(&task.unwrap()).unwrap(),
            text(r#""scope":"Cluster""#, "remembersRuns")
        );
    }

    #[test]
    fn revisions_of_format_1_are_outdated_unless_they_are_the_newest() {
        let outdated = |guard: Value| {
            let file = json!({
                "cluster": "a/b", "election": {"ttlMs": 1000}, "guard": guard,
                "app": {"name": "b", "generation": "v4", "port": 1, "health": {"tcp": {}}},
                "revisions": {"a": {"number": 1}, "b": {"number": 2}, "c": {"number": 3}},
            });
            let file: AgentFile = cabloy_model::files::format::read(&file.to_string()).unwrap();
            file.revisions
                .into_values()
                .map(|revision| revision.outdated)
                .collect::<Vec<_>>()
        };
        assert_eq!(outdated(Value::Null), [true, true, false]);
        let flags = json!({"role": "cache", "keys": "*"});
        let guard =
            json!({"role": "", "prefix": "", "queue": "", "startups": flags, "newest": ["a", "c"]});
        assert_eq!(outdated(guard), [false, true, false]);
    }
}
