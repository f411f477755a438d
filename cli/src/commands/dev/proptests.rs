//! Property test over generated resources: what the operator's validation accepts, an agent accepts whole.

use std::fs;

use cabloy_crds::resource::CabloyCluster;
use cabloy_model::object_names::{agent_config_map, role_config_map};
use cabloy_plan::{ObservedState, Settings, build, plan_edit};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ResourceRequirements;
use kube::ResourceExt as _;
use proptest::{collection::vec, prelude::*, sample::select};
use serde_json::{Map, Value, json};
use tempfile::TempDir;

use super::{agent_files::Laptop, session::Session};

/// Returns an object with each of the `required` fields, and some of the `optional` ones.
fn object(
    required: Vec<(&'static str, BoxedStrategy<Value>)>,
    optional: Vec<(&'static str, BoxedStrategy<Value>)>,
) -> BoxedStrategy<Value> {
    let field = |weight: Option<f64>| {
        move |(name, value): (&'static str, BoxedStrategy<Value>)| {
            let field = value.prop_map(move |value| (name.to_owned(), value));
            match weight {
                Some(weight) => proptest::option::weighted(weight, field).boxed(),
                None => field.prop_map(Some).boxed(),
            }
        }
    };
    let fields: Vec<_> = required
        .into_iter()
        .map(field(None))
        .chain(optional.into_iter().map(field(Some(0.25))))
        .collect();
    let object =
        fields.prop_map(|all| Value::Object(all.into_iter().flatten().collect::<Map<_, _>>()));
    object.boxed()
}

fn one_of(values: &Value) -> BoxedStrategy<Value> {
    select(values.as_array().unwrap().clone()).boxed()
}

fn text(pattern: &'static str) -> BoxedStrategy<Value> {
    pattern.prop_map(Value::from).boxed()
}

fn duration() -> BoxedStrategy<Value> {
    text("[0-9]{1,3}(ms|s|s|m|m|h)")
}

fn path() -> BoxedStrategy<Value> {
    text("/([a-z/?=&]{0,8}[!-~é日\u{7f}]?){0,3}")
}

fn retry() -> BoxedStrategy<Value> {
    let optional = vec![
        ("limit", one_of(&json!([0, 1, 100]))),
        ("initialDelay", duration()),
        ("maxDelay", duration()),
        ("factor", one_of(&json!([1, 1.5, 10]))),
    ];
    object(vec![], optional)
}

fn http_target() -> BoxedStrategy<Value> {
    let optional = vec![
        ("method", one_of(&json!(["GET", "POST", "PUT", "DELETE"]))),
        ("idempotent", one_of(&json!([true, false]))),
        ("body", one_of(&json!([{}, {"a": ["\"", null]}]))),
    ];
    object(
        vec![("http", object(vec![("path", path())], optional))],
        vec![],
    )
}

fn target() -> BoxedStrategy<Value> {
    let names = vec![
        ("module", text("[a-z]-[a-z]")),
        ("queueName", text("[a-z:é]{1,4}")),
    ];
    prop_oneof![
        4 => http_target(),
        1 => object(vec![("queue", object(names, vec![]))], vec![]),
    ]
    .boxed()
}

fn schedule() -> BoxedStrategy<Value> {
    let with = |timetable| {
        let policy = one_of(&json!(["None", "Latest", "All"]));
        let optional = vec![
            ("timeout", duration()),
            ("jitter", text("[0-9]{1,2}ms")),
            ("retry", retry()),
            (
                "overlap",
                one_of(&json!(["Skip", "BufferOne", "CancelOther", "AllowAll"])),
            ),
            (
                "catchUp",
                object(vec![("policy", policy)], vec![("window", duration())]),
            ),
        ];
        object(
            vec![("name", text("[a-z]{4}")), timetable, ("target", target())],
            optional,
        )
    };
    let cron = text(
        r"(\*|[0-5]?[0-9]|\*/[1-9]) (\*|1?[0-9]) (\*|L|[1-3][01]) (\*|[1-9]) (\*|[0-7]|MON-FRI)",
    );
    prop_oneof![with(("every", duration())), with(("cron", cron))].boxed()
}

fn spec() -> BoxedStrategy<Value> {
    let list = |item, most| vec(item, 0..=most).prop_map(Value::from).boxed();
    let task = vec![("name", text("[a-z]{5}")), ("target", http_target())];
    let task = object(task, vec![("timeout", duration()), ("retry", retry())]);
    let app = |app: Value| {
        let with = move |more: Value| {
            let fields = [&app, &more].map(|part| part.as_object().unwrap().clone());
            Value::Object(fields.into_iter().flatten().collect())
        };
        object(vec![], vec![("healthPath", path())]).prop_map(with)
    };
    let app = prop_oneof![
        app(json!({"framework": "generic"})),
        app(json!({"framework": "cabloy4"})),
        app(json!({"framework": "vona", "configMerge": true})),
    ];
    let redis = json!({"host": "redis", "roles": {"redlock": {}, "queue": {}}});
    let required = vec![
        ("app", app.boxed()),
        ("workloads", Just(json!([{"name": "web"}])).boxed()),
        ("redis", Just(redis).boxed()),
        ("schedules", list(schedule(), 2)),
        ("startups", list(task, 1)),
    ];
    object(required, vec![])
}

/// Returns a folder with the operator's `ConfigMaps`, as an agent in a pod sees them.
fn mounted(cluster: &CabloyCluster) -> TempDir {
    let settings = Settings {
        dashboard_url: None,
        agent_image: "agent".into(),
        agent_version: "1".into(),
        agent_pull_policy: "Never".into(),
        agent_resources: ResourceRequirements::default(),
    };
    let validated = crate::model::app::build::validated(cluster, Timestamp::now()).unwrap();
    let observed = ObservedState::default();
    let edit = plan_edit(&validated, &observed);
    let prepared = build(&validated, edit, &observed, &settings).unwrap();
    let folder = TempDir::new().unwrap();
    let mount = |name: String, path: &str| {
        let map = prepared
            .config_maps
            .iter()
            .find(|map| map.name_any() == name)
            .unwrap();
        let path = folder.path().join(path);
        fs::create_dir_all(&path).unwrap();
        for (file, text) in map.data.iter().flatten() {
            fs::write(path.join(file), text).unwrap();
        }
    };
    mount(agent_config_map("shop"), "");
    for role in validated.roles.iter().map(|role| &role.name) {
        mount(role_config_map("shop", role), &format!("redis/{role}"));
    }
    folder
}

proptest! {
    // These cases are slow without optimization. `make e2e-unit` runs four times as many.
    #![proptest_config(ProptestConfig { max_global_rejects: 20_000, ..ProptestConfig::with_cases(64) })]

    #[test]
    fn what_the_operator_accepts_the_agent_accepts(spec in spec()) {
        let resource = json!({
            "apiVersion": "cabloy.io/v1alpha1", "kind": "CabloyCluster", "metadata": {"name": "shop"}, "spec": spec
        });
        let laptop = Laptop { secrets_dir: None, notify_dir: None, host: None, port: None, redis: None, runs_commands: true, started: "now".into() };
        let session = match Session::start("shop.yaml".as_ref(), &crate::manifest::to_yaml(&resource).unwrap(), None, laptop) {
            Ok(session) => session,
            Err(refusal) => return Err(TestCaseError::reject(refusal.join("; "))),
        };
        let (loaded, _) = cabloy_agent::config::files::load(session.config_dir()).unwrap();
        prop_assert!(loaded.problems.is_empty(), "{:?}", loaded.problems);
        prop_assert_eq!(&*loaded.file, session.file());
        let (loaded, _) = cabloy_agent::config::files::load(mounted(session.cluster()).path()).unwrap();
        prop_assert!(loaded.problems.is_empty(), "{:?}", loaded.problems);
        prop_assert_eq!(loaded.file.schedules.len(), session.file().schedules.len());
    }
}
