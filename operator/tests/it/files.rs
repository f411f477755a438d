//! Gives generated files to `cabloy plan --offline`, and to kubectl with a real API server and operator. If kubectl
//! can parse a file, both must accept or both must refuse it, and the objects must be equal.

use std::collections::BTreeMap;
use std::path::Path;

use cabloy_testkit::{process::program, wait::until};
use futures::{StreamExt as _, stream};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};
use serde::Deserialize as _;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::harness::{SOON, Stage, text};

const FULL: &str = include_str!("../../../examples/full.yaml");

/// Values as people type them, between bars.
const WORDS: &str = "yes|no|On|OFF|y|N|yEs|True|'true'|~|null|''|0|1|-1|2|7|100|101|7070|65536|0644|089|0x1F|0o17|0b11|1_000|+5|1.0|0.5|.5|1e3|1E-2|-0.0|1.2.3|9007199254740993|18446744073709551615|1e21|1e400|-inf|12:30|2026-10-01|2026-02-30|2026-10-01T00:00:00Z|!!str \
                     5|!!float 2|!!binary aGk=|5s|0s|500ms|1d|2d|48h|1h30m|365d|366d|5 \
                     s|1w|a|A|a.b|a-b.|a_b|a b|db:6379|'::1'|redis.prod.|上海|/a|/a?b=上海|/a \
                     b|Etc/GMT+8|asia/shanghai|default|cache|redlock|china|migrate|warm-up|All|None|Skip|vona|generic|[]|{}|[a]|[a, \
                     a]|[~]|{a: b}|{a: ~}|{on: 1, 2: x}|\"a\\tb\"|\"\\e\"|\"a\\/b\"";

const CRONS: &str = "'@midnight'|'@Daily'|'@every 5m'|'@reboot'|0 9 * * monday|0 22-6 * * \
                     FRI-MON|'*/90 * * * *'|0 0 9 ? * 2-6|0 0 30 2 *|0 0 3 * * ? *|\"0\\t3 * * \
                     *\"|0\u{3000}3 * * *|CRON_TZ=UTC 0 3 * * *|*/5 * * * *|@daily";

/// Fields that people add, each at a random place.
const KEYS: [&str; 12] = [
    "port",
    "db",
    "tls",
    "host",
    "name",
    "cron",
    "every",
    "labels",
    "schedules",
    "calendar",
    "tenants",
    "colour",
];

/// Returns the JSON pointers of all values.
fn places(value: &Value, pointer: &str) -> Vec<String> {
    let children: Vec<(String, _)> = match value {
        Value::Object(fields) => fields
            .iter()
            .map(|(name, child)| (name.clone(), child))
            .collect(),
        Value::Array(items) => items
            .iter()
            .enumerate()
            .map(|(index, child)| (index.to_string(), child))
            .collect(),
        _ => Vec::new(),
    };
    children
        .into_iter()
        .flat_map(|(name, child)| places(child, &format!("{pointer}/{}", name.replace('/', "~1"))))
        .chain([pointer.to_owned()])
        .collect()
}

/// Returns the full example with one slip or oddity, and a body full of odd values.
fn resource(rng: &mut StdRng, name: &str, namespace: &str) -> String {
    let pick = |rng: &mut StdRng, all: &'static str| {
        *all.split('|').collect::<Vec<_>>().choose(rng).unwrap()
    };
    let mut object: Value = serde_yaml::from_str(FULL).unwrap();
    object["metadata"] =
        json!({ "labels": { "team": "shop" }, "annotations": { "cabloy.io/suspend": "sync" } });
    object["spec"]["schedules"][1]["target"]["http"]["body"] = "BODY".into();
    // A file without a kind is no resource for either.
    let mut places = places(&object, "");
    places.retain(|place| !matches!(&**place, "/kind" | "/metadata"));
    let place = object.pointer_mut(places.choose(rng).unwrap()).unwrap();
    let mut word = pick(rng, WORDS);
    let is_root = place.get("kind") == Some(&json!("CabloyCluster"));
    match (rng.random_range(0..10), place) {
        (0 | 1, _) => {}
        (2, _) => {
            object["spec"]["schedules"][0]["cron"] = "WORD".into();
            word = pick(rng, CRONS);
        }
        (3..6, Value::Object(fields)) => {
            _ = fields.insert((*KEYS.choose(rng).unwrap()).into(), "WORD".into());
        }
        _ if is_root => {}
        (3..6, place) => (*place, word) = ("WORD".into(), ""),
        (_, place) => *place = "WORD".into(),
    }
    object["metadata"]["name"] = name.into();
    object["metadata"]["namespace"] = namespace.into();
    let values: Vec<_> = (0..12)
        .map(|index| format!("\n          k{index}: {}", pick(rng, WORDS)))
        .collect();
    let merges =
        "\n          m: [&a {x: 1, z: 1}, &b {x: 2}, {z: 3, <<: [*b, *a], w: 3}, {<<: *a, x: 4}]";
    let yaml = serde_yaml::to_string(&object).unwrap();
    yaml.replace("WORD", word)
        .replace(" BODY", &(values.concat() + merges))
}

/// Saves a text as one of many editors and tools would.
fn saved(rng: &mut StdRng, text: &str) -> Vec<u8> {
    let indented = text.replace('\n', "\n  ");
    let text = match rng.random_range(0..8) {
        0 => format!("apiVersion: v1\nkind: List\nitems:\n- {indented}"),
        1 => format!("# shop\n---\n---\n{text}--- # end\n"),
        2 => text.replace('\n', "\r\n"),
        3 => text.replace('\n', "  # note\n"),
        4 => serde_yaml::from_str::<Value>(text)
            .map_or_else(|_| text.to_owned(), |json| format!("{json:#}")),
        _ => text.to_owned(),
    };
    let with_bom = format!("\u{feff}{text}");
    match rng.random_range(0..8) {
        0 => with_bom.into_bytes(),
        1 => with_bom.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        2 => with_bom.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        3 if !text.starts_with('{') => [b"# \xc9\xcf\xba\xa3\n", text.as_bytes()].concat(),
        _ => text.into_bytes(),
    }
}

/// Data of the `ConfigMaps` by name, or the reason of a refusal.
type Outcome = Result<BTreeMap<String, Value>, String>;

/// Returns name and data of a `ConfigMap`, without what only a cluster has: the epoch, the agents' token, the
/// resource's UID with the id from it, and the times from the operator's clock.
fn comparable(map: &Value) -> (String, Value) {
    let mut data = map["data"].clone();
    if let Some(file) = data.get_mut("agent.json") {
        let json: Value = serde_json::from_str(file.as_str().unwrap()).unwrap();
        let mut anonymous = text(file);
        for pointer in ["/installation/id", "/resource/uid", "/resource/since"] {
            let value = json.pointer(pointer).unwrap().as_str().unwrap();
            anonymous = anonymous.replace(value, "");
        }
        let lines = anonymous.lines();
        *file = lines
            .filter(|line| !line.contains("\"epoch\"") && !line.contains("\"agentToken\""))
            .collect();
    }
    if let Some(file) = data.get_mut("leader.json") {
        let mut json: Value = serde_json::from_str(file.as_str().unwrap()).unwrap();
        let state = &mut json["floor"];
        state["configVersion"] = Value::Null;
        state["incidents"]["gatedSince"] = Value::Null;
        state["incidents"]["suspendingResource"] = Value::Null;
        *file = json;
    }
    (text(&map["metadata"]["name"]), data)
}

async fn on_a_laptop(file: &Path) -> Outcome {
    let mut command = tokio::process::Command::new(program("cabloy").unwrap());
    let output = command
        .args(["plan", "--offline", "--output=yaml"])
        .arg(file)
        .output()
        .await
        .unwrap();
    let error = String::from_utf8_lossy(&output.stderr).into_owned();
    if !output.status.success() {
        assert_eq!(output.status.code(), Some(1), "{error}");
        let has_line = error.contains(&format!("{}:", file.display()));
        let has_rust = ["struct ", "invalid type", "expected a", "i32", "enum "]
            .iter()
            .any(|word| error.contains(word));
        assert!(has_line && !has_rust, "{error}");
        return Err(error);
    }
    let documents = serde_yaml::Deserializer::from_slice(&output.stdout);
    Ok(documents
        .map(|document| comparable(&Value::deserialize(document).unwrap()))
        .collect())
}

async fn in_a_cluster(stage: &Stage, name: &str, file: &Path) -> Outcome {
    let created = stage
        .cluster
        .kubectl(&["create", "--filename", &file.to_string_lossy()])
        .await;
    if !created.status.success() {
        return Err(created.stderr);
    }
    let accepted = until("the operator to evaluate the resource", SOON, async || {
        Some(stage.condition(name, "Accepted").await).filter(Value::is_object)
    })
    .await;
    if accepted["status"] != "True" {
        return Err(text(&accepted["message"]));
    }
    let client = stage.cluster.client().await;
    let api =
        kube::Api::<k8s_openapi::api::core::v1::ConfigMap>::namespaced(client, &stage.namespace);
    let own = kube::api::ListParams::default().labels(&format!("cabloy.io/cluster={name}"));
    let maps = api.list(&own).await.unwrap();
    Ok(maps.iter().map(|map| comparable(&json!(map))).collect())
}

async fn compare(seeds: std::ops::Range<u64>) {
    let stage = &Stage::set("files").await;
    let folder = &TempDir::new().unwrap();
    let outcomes: Vec<_> = stream::iter(seeds)
        .map(async |seed| {
            let rng = &mut StdRng::seed_from_u64(seed);
            let name = format!("shop{seed}");
            let file = folder.path().join(format!("{seed}.yaml"));
            let written = resource(rng, &name, &stage.namespace);
            std::fs::write(&file, saved(rng, &written)).unwrap();
            let laptop = on_a_laptop(&file).await;
            let cluster = in_a_cluster(stage, &name, &file).await;
            let difference = match (&laptop, &cluster) {
                (Err(_), Err(_)) => None,
                // kubectl has an older libyaml, which lacks the escape `\/`.
                (Ok(_), Err(refusal)) if refusal.contains("found unknown escape character") => None,
                (Ok(ours), Ok(theirs)) => (ours != theirs).then(|| {
                    let lines = |maps| format!("{:#}", json!(maps));
                    let ours = lines(ours);
                    let theirs = lines(theirs);
                    format!(
                        "{:?}",
                        ours.lines()
                            .zip(theirs.lines())
                            .find(|(one, other)| one != other)
                    )
                }),
                _ => Some(format!(
                    "laptop: {:?}, cluster: {:?}",
                    laptop.as_ref().err(),
                    cluster.as_ref().err()
                )),
            };
            (
                laptop.is_ok(),
                difference.map(|difference| format!("seed {seed}: {difference}")),
            )
        })
        .buffer_unordered(3)
        .collect()
        .await;
    let differences: Vec<_> = outcomes
        .iter()
        .filter_map(|(_, difference)| difference.as_deref())
        .collect();
    assert!(differences.is_empty(), "{}", differences.join("\n"));
    let accepted = outcomes.iter().filter(|(is_ok, _)| *is_ok).count();
    let all = outcomes.len();
    assert!(
        (all / 4..=all * 3 / 4).contains(&accepted),
        "{accepted} of {all} files are accepted"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "nightly"]
async fn nightly_laptop_and_cluster_agree_on_generated_files() {
    compare(0..80).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "nightly"]
async fn nightly_laptop_and_cluster_agree_on_new_files() {
    let first = u64::from(rand::random::<u32>());
    compare(first..first + 600).await;
}
