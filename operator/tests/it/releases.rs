//! What any release has stored opens whole, and what follows the manual of the last one keeps working.

mod outdated_agent;
mod prefixes;
mod public_names;
mod refusals;

use std::collections::BTreeSet;

use cabloy_crds::resource::CabloyCluster;
use cabloy_model::{
    files::{
        agent_config::{BootFile, LeaderFile, Resource, Revision},
        format,
    },
    redis_edit::ConnectionCheck,
    reports::agent_status::AgentStatus,
    switchover::{Commit, SwitchoverState},
};
use cabloy_plan::{ClusterRef, validate};
use cabloy_testkit::cache::checkout;
use cabloy_testkit::pod::Agent;
use cabloy_testkit::process::program;
use cabloy_testkit::release::{assert_bad_days_open, lost};
use cabloy_testkit::wait::until;
use cabloy_testkit::{http, release};
use cabloy_tests::cluster::{Cluster, Namespace, Shape};
use cabloy_tests::releases::{NAMESPACE, Sample, SamplePod, StoredLedger, hashes, open_crd};
use serde::Deserialize as _;
use serde_json::{Value, json};

use crate::harness::{Operator, SOON, Stage, crd, install, text};

/// The release that has stored format 1. Only its workloads roll when the operator opens them.
const FORMAT_1: &str = "0.1.0-alpha.1";

/// Conditions in the stored status of format 1 that the operator removes. `Stalled` was there although it was False.
const ONLY_IN_FORMAT_1: [&str; 8] = [
    "AgentsReachable",
    "CallsSigned",
    "CredentialsAvailable",
    "RedisConfigured",
    "RedisReachable",
    "Stalled",
    "StateKept",
    "UpdateAvailable",
];

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn named<'a>(list: &'a Value, name: &str) -> &'a Value {
    let has_name = |item: &&Value| item["name"] == name || item["metadata"]["name"] == name;
    items(list).find(has_name).unwrap_or(&Value::Null)
}

/// Returns the fields of `agent.json` and `leader.json`, with their current names.
fn agent_file(config_maps: &Value) -> Value {
    let data = &named(config_maps, "shop-agent")["data"];
    ["agent.json", "leader.json"]
        .into_iter()
        .filter_map(|name| data[name].as_str())
        .flat_map(|file| format::json(file).unwrap().as_object().unwrap().clone())
        .collect()
}

/// Restores the objects in a file of a sample, makes their pods ready, and only then starts this operator on them.
async fn restored_stage(sample: &Sample, file: &str) -> Stage {
    let cluster = Stage::set("crd").await.cluster;
    let namespace = cluster.namespace("restored").await;
    sample.restore(file, cluster, &namespace).await.unwrap();
    crate::harness::make_ready(cluster, &namespace).await;
    let operator = Operator::start(cluster, &namespace, "1.0.0").await;
    Stage::new(cluster, namespace, operator).await
}

#[tokio::test]
async fn the_hashes_that_roll_pods_and_repeat_migrations_stay_as_released() {
    let cluster = Stage::set("hashes").await.cluster;
    let operator = program("cabloy-operator").unwrap();
    // Earlier samples have such hashes only in their stored objects.
    for version in release::all().skip(2) {
        let sample = Sample::of(version);
        let released = sample.json(hashes::OUTPUT, "home").unwrap();
        let current = hashes::of(cluster, operator.parent().unwrap(), &sample)
            .await
            .unwrap();
        assert_eq!(lost(version, &released, &json!(current)), [""; 0]);
    }
}

#[tokio::test]
async fn an_agent_shows_the_history_of_each_release() {
    // Earlier releases stored no history.
    for version in release::all().skip(2) {
        let sample = Sample::of(version);
        let pod = SamplePod::new().unwrap();
        let lists = sample.json("history.json", "home").unwrap();
        for (key, rows) in lists.as_object().unwrap() {
            for row in items(rows) {
                let () = pod.redis.run(&["RPUSH", key, &text(row)]);
            }
        }
        pod.store_ledger(sample.json("ledger.json", "home").unwrap())
            .unwrap();
        // `maxAge` becomes 100 years instead of one, so that the sample does not expire.
        let maps = sample.json("objects.json", "home").unwrap()["configMaps"]
            .to_string()
            .replace("31536000000", "3153600000000");
        pod.mount(&serde_json::from_str(&maps).unwrap()).unwrap();
        let agent = pod
            .agent(&program("cabloy-agent").unwrap(), "new", "new")
            .start();
        for (schedule, result) in [("report", "Done"), ("fails", "Failed")] {
            until("the stored row", SOON, async || {
                let answer = http::get(agent.address(), &format!("/history/{schedule}"))
                    .await
                    .unwrap_or_default();
                let history: Value = serde_json::from_str(&answer).unwrap_or_default();
                let row = &history["rows"][0];
                let is_stored =
                    row["result"] == result && text(&row["pod"]).starts_with("shop-web-");
                is_stored.then_some(()).ok_or(answer)
            })
            .await;
        }
    }
}

/// Returns the examples of a release, without what its own operator refused: Redis Cluster, in one example of format 1.
fn examples(sample: &Sample) -> Value {
    let mut examples = sample.json("examples.json", "home").unwrap();
    for example in examples.as_array_mut().unwrap() {
        let redis = &mut example["spec"]["redis"];
        if redis.pointer("/connections/wide/cluster").is_some() {
            redis["connections"]["wide"] = json!({"host": "wide"});
        }
    }
    examples
}

#[test]
fn the_examples_of_each_release_are_understood() {
    for version in release::all() {
        let sample = Sample::of(version);
        let examples = examples(&sample);
        assert!(items(&examples).count() >= 3);
        for example in items(&examples) {
            let resource = CabloyCluster::deserialize(example).unwrap();
            let requests = cabloy_plan::Requests {
                annotations: &[].into(),
                accepted: &[],
            };
            let identity = ClusterRef::of(&resource.metadata);
            let validated = validate(
                &identity,
                &resource.spec,
                requests,
                jiff::Timestamp::UNIX_EPOCH,
            )
            .unwrap();
            let has_hint = validated
                .warnings
                .iter()
                .any(|warning| warning.contains("is deprecated: write"));
            assert_eq!(
                has_hint,
                version == FORMAT_1,
                "{version}: {:?}",
                validated.warnings
            );
        }
    }
}

#[test]
fn the_report_of_an_agent_of_the_last_release_is_understood() {
    let sample = Sample::of(release::last());
    // Another namespace would change the length of the commands in a message, and its markup would no longer fit.
    let report = sample.json("status.json", NAMESPACE).unwrap();
    let read = json!(AgentStatus::deserialize(&report).unwrap());
    for part in ["election", "schedules", "startups", "problems"] {
        assert_eq!(lost(part, &report[part], &read[part]), [""; 0]);
    }
}

#[test]
fn what_the_operator_of_a_release_has_stored_on_a_bad_day_opens_whole() {
    assert_bad_days_open::<LeaderFile>("leader.json");
    assert_bad_days_open::<Vec<ConnectionCheck>>("unproved");
    assert_bad_days_open::<BootFile>("boot.json");
    assert_bad_days_open::<Resource>("resource");
    assert_bad_days_open::<Revision>("revision");
}

#[test]
fn an_open_copy_of_a_database_that_0_7_0_has_stored_becomes_one_of_the_moves() {
    let sample = Sample::of("0.7.0").json("bad-day.json", "home").unwrap();
    let stored = &sample["leader.json with a database copy"];
    let file: LeaderFile = format::read(&stored.to_string()).unwrap();
    let moves = [&stored["moves"][0], &stored["databaseCopies"][0]];
    assert_eq!(json!(file), json!({"format": 2, "moves": moves}));
}

/// Returns the hash of the revision that new pods get.
fn current_revision(config_maps: &Value) -> String {
    let revisions = agent_file(config_maps)["revisions"].take();
    let mut revisions = revisions.as_object().unwrap().iter();
    let current = revisions.find(|(_, revision)| revision["outdated"] != true);
    current.unwrap().0.clone()
}

/// Runs this agent on the files and on the ledger of a release. Its history continues, and nothing repeats.
async fn ledger_opens(sample: &Sample, namespace: &str, config_maps: &Value) {
    let before = StoredLedger(sample.json("ledger.json", namespace).unwrap());
    let pod = SamplePod::new().unwrap();
    pod.store_ledger(before.0.clone()).unwrap();
    pod.mount(config_maps).unwrap();
    let program = program("cabloy-agent").unwrap();
    let state_dir = tempfile::tempdir().unwrap();
    let agent = pod
        .agent(&program, "new", &current_revision(config_maps))
        .state_dir(state_dir.path())
        .start();
    let done_before = before.schedule("tick").unwrap()["done"].as_u64().unwrap();
    // The stored results have texts of the app.
    let token = agent_file(config_maps)["agentToken"].take();
    let header = token
        .as_str()
        .map_or_default(|token| format!("Cabloy-Token: {token}\r\n"));
    let now = until("further ticks", SOON, async || {
        let answer = http::get_with_headers(agent.address(), "/status", &header).await;
        let (_, body) = answer.map_err(|error| error.to_string())?;
        let now: Value = serde_json::from_str(&body).unwrap();
        let done = named(&now["schedules"], "tick")["done"].as_u64();
        let has_ticked = pod.calls("/tick") >= 3 && done >= Some(done_before + 3);
        has_ticked
            .then_some(now.clone())
            .ok_or_else(|| format!("{now:#}{}", agent.process.log_tail(10)))
    })
    .await;
    for path in ["/migrate", "/report", "/fails", "/gone"] {
        assert_eq!(pod.calls(path), 0, "{path} ran again");
    }
    assert_eq!(pod.calls("/warm"), 1);
    assert!(now["election"]["token"].as_u64() > Some(before.token().unwrap()));
    assert!(
        !now["problems"].to_string().contains("StateLost"),
        "{now:#}"
    );
    for (name, fields) in [
        ("tick", &["created"][..]),
        ("report", &["done", "results"]),
        ("fails", &["failed", "results"]),
    ] {
        let before = before.schedule(name).unwrap();
        let now = named(&now["schedules"], name);
        for field in fields {
            assert!(!before[field].is_null(), "{name}.{field}");
            assert_eq!(lost(field, &before[field], &now[field]), [""; 0], "{name}");
        }
    }
    agent.drain();
    assert_eq!(agent.status_json().await["election"]["leading"], false);
}

#[tokio::test]
async fn an_agent_opens_the_files_and_the_ledger_of_each_release() {
    for version in release::all() {
        let sample = Sample::of(version);
        let mut maps = sample.json("objects.json", "home").unwrap()["configMaps"].take();
        // Without the operator's memory, only the ledger knows what has run.
        for map in maps.as_array_mut().unwrap() {
            for file in ["/data/agent.json", "/data/leader.json"] {
                if let Some(text) = map.pointer_mut(file) {
                    *text = json!(text.as_str().unwrap().replace("\"floor\"", "\"forgotten\""));
                }
            }
        }
        ledger_opens(&sample, "home", &maps).await;
    }
}

/// Returns the samples of a release, and those of the later ones.
fn samples_since(first: &'static str) -> impl Iterator<Item = Sample> {
    let versions = release::all().skip_while(move |version| *version != first);
    versions.map(Sample::of)
}

/// Starts this agent on the files and the ledger of a release.
fn start_agent(pod: &SamplePod, sample: &Sample, config_maps: &Value) -> Agent {
    pod.store_ledger(sample.json("ledger.json", "home").unwrap())
        .unwrap();
    pod.mount(config_maps).unwrap();
    let program = program("cabloy-agent").unwrap();
    pod.agent(&program, "new", &current_revision(config_maps))
        .start()
}

#[tokio::test]
async fn a_dismissal_and_the_second_round_of_a_migration_stay_as_released() {
    for sample in samples_since("0.3.0") {
        let released = StoredLedger(sample.json("ledger.json", "home").unwrap());
        let maps = sample.json("objects.json", "home").unwrap()["configMaps"].to_string();
        // Without the operator's memory and its request, only the ledger knows them.
        let maps = maps
            .replace(r#"\"floor\""#, r#"\"forgotten\""#)
            .replace(r#"\"dismiss\""#, r#"\"withdrawn\""#);
        let pod = SamplePod::new().unwrap();
        let agent = start_agent(&pod, &sample, &serde_json::from_str(&maps).unwrap());
        let is_working =
            |status: &AgentStatus| !status.schedules.is_empty() && pod.calls("/tick") > 0;
        let now = json!(agent.until("it runs schedules", is_working).await);

        let before = released.schedule("fails").unwrap();
        let now = named(&now["schedules"], "fails");
        assert!(before["dismissed"].is_string());
        assert_eq!(now["dismissed"], before["dismissed"]);
        assert_eq!(now["undone"], Value::Null, "the failed tick is back");
        assert_eq!(pod.calls("/migrate"), 0);
        let round = |ledger: &Value| {
            let ledger = ledger.to_string().replace('\\', "");
            let (_, rest) = ledger.split_once(r#""round":{"#).expect("a second round");
            rest.split_once('}').unwrap().0.to_owned()
        };
        assert_eq!(round(&pod.ledger()), round(&released.0));
    }
}

/// Waits until the agent reports the commit of a switchover.
async fn commit_of(agent: &Agent) -> Commit {
    let commit = |status: &AgentStatus| status.switchovers.first()?.commit.clone();
    let status = agent.until("the commit", |status| commit(status).is_some());
    commit(&status.await).unwrap()
}

/// Returns the number of the database that role `cache` moves to.
fn new_database(config_maps: &Value) -> String {
    agent_file(config_maps)["switchovers"]["open"][0]["to"]["client"]["db"].to_string()
}

#[tokio::test]
async fn an_agent_completes_the_switchover_that_a_release_has_started() {
    for sample in samples_since("0.3.0") {
        let recorded = sample.json("switchover.json", "home").unwrap();
        let maps = &recorded["configMaps"];
        // The operator reads its own memory from this file.
        let state = agent_file(maps)["switchovers"].take();
        let read = json!(SwitchoverState::deserialize(&state).unwrap());
        assert_eq!(lost("switchovers", &state, &read), [""; 0]);

        let pod = SamplePod::new().unwrap();
        pod.store_cache_keys(&recorded["permitted"]);
        let signed_in = || pod.cache_keys()[new_database(maps)]["cache_shop:signed-in"].take();
        assert_eq!(signed_in(), Value::Null);
        let commit = commit_of(&start_agent(&pod, &sample, maps)).await;
        assert!(commit.pause_ms.is_some(), "{commit:?}");
        assert_eq!(signed_in(), "ann");
    }
}

/// Removes time and pod of the last renewal from the owner of these keys, and returns the pod.
fn take_renewal(keys: &mut Value) -> String {
    let owners = keys["cache_shop:cabloy-agent:users"].as_object_mut();
    let owner = owners.unwrap().values_mut().next().unwrap();
    *owner = serde_json::from_str(&text(owner)).unwrap();
    owner["at"].take();
    text(&owner["pod"].take())
}

#[tokio::test]
async fn an_agent_reports_the_commit_of_a_release_and_copies_nothing_again() {
    for sample in samples_since("0.3.0") {
        let recorded = sample.json("switchover.json", "home").unwrap();
        let maps = &recorded["configMaps"];
        let mut keys = recorded["committed"].clone();
        keys[new_database(maps)]["cache_shop:signed-in"] = json!("bob");
        let pod = SamplePod::new().unwrap();
        pod.store_cache_keys(&keys);

        let agent = start_agent(&pod, &sample, maps);
        let commit = commit_of(&agent).await;
        let objects = sample.json("objects.json", "home").unwrap();
        let finished = &agent_file(&objects["configMaps"])["switchovers"]["finished"][0];
        assert_eq!(json!(commit), finished["commit"]);

        // Each leader renews the entry of its installation, independently of a switchover. Nothing else may change.
        let database = new_database(maps);
        let now = until("the renewed owner", SOON, async || {
            let mut now = pod.cache_keys();
            let renewed_by = take_renewal(&mut now[&database]);
            (renewed_by == "new").then_some(now).ok_or(renewed_by)
        })
        .await;
        take_renewal(&mut keys[&database]);
        assert_eq!(lost("keys", &keys, &now), [""; 0]);
    }
}

/// Edits the files of an open switchover, so that it leads in the other direction. Returns its new register.
fn reverse_switchover(config_maps: &mut Value) -> String {
    let file = config_maps
        .as_array_mut()
        .unwrap()
        .iter_mut()
        .find_map(|map| map.pointer_mut("/data/leader.json"))
        .unwrap();
    let mut leader: LeaderFile = serde_json::from_str(&text(file)).unwrap();
    let SwitchoverState { active, open, .. } = &mut leader.switchovers;
    let (cache, switchover) = (active.get_mut("cache").unwrap(), &mut open[0]);
    std::mem::swap(&mut switchover.from, &mut switchover.to);
    cache.location = switchover.from.clone();
    cache.number += 1;
    switchover.id += 1;
    switchover.register = format!("cache_shop:cabloy-agent:switchover:cache@{}", cache.number);
    let register = switchover.register.clone();
    *file = json!(json!(leader).to_string());
    register
}

#[tokio::test]
async fn a_return_to_a_server_that_a_release_has_left_deletes_its_outdated_keys() {
    for sample in samples_since("0.4.0") {
        let recorded = sample.json("switchover.json", "home").unwrap();
        let mut maps = recorded["configMaps"].clone();
        let first = agent_file(&maps)["switchovers"]["open"][0].take();
        let [left, present] = ["from", "to"].map(|side| first[side]["client"]["db"].to_string());
        let pod = SamplePod::new().unwrap();
        // The marker of the server that the app has left names its address.
        let [recorded_address, address] = [
            &first["to"]["client"]["port"],
            &json!(pod.redis.addr().port()),
        ]
        .map(|port| format!("127.0.0.1:{port}"));
        let keys = recorded["committed"].to_string();
        let mut keys: Value =
            serde_json::from_str(&keys.replace(&recorded_address, &address)).unwrap();

        // The user signs out, and the operator permits the return.
        let present_keys = keys[&present].as_object_mut().unwrap();
        present_keys.remove("cache_shop:signed-in").unwrap();
        let register = reverse_switchover(&mut maps);
        keys[&left][register] = recorded["permitted"][&present][text(&first["register"])].clone();
        pod.store_cache_keys(&keys);
        let signed_in = || pod.cache_keys()[&left]["cache_shop:signed-in"].take();
        assert_eq!(signed_in(), "ann");

        let commit = commit_of(&start_agent(&pod, &sample, &maps)).await;
        assert_eq!((commit.deleted, commit.existing), (1, 0), "{commit:?}");
        assert_eq!(signed_in(), Value::Null);
    }
}

#[tokio::test]
async fn an_agent_reports_a_ledger_of_a_newer_format_and_changes_nothing() {
    let sample = Sample::of(release::last());
    let pod = SamplePod::new().unwrap();
    let mut ledger = sample.json("ledger.json", "home").unwrap();
    ledger
        .as_object_mut()
        .unwrap()
        .iter_mut()
        .find(|(key, _)| key.ends_with(":node"))
        .unwrap()
        .1["format"] = json!("3");
    pod.store_ledger(ledger).unwrap();
    let before = pod.ledger();
    pod.mount(&sample.json("objects.json", "home").unwrap()["configMaps"])
        .unwrap();
    let agent = pod
        .agent(&program("cabloy-agent").unwrap(), "new", "new")
        .start();
    until("the problem", SOON, async || {
        let problems = agent.status_json().await["problems"].to_string();
        problems
            .contains("wrote its ledger in format 3,")
            .then_some(())
            .ok_or(problems)
    })
    .await;
    assert_eq!(pod.ledger(), before);
    assert_eq!((pod.calls("/tick"), pod.calls("/migrate")), (0, 0));
}

/// Waits until the resource is gone, and the workload is as its owner wrote it.
async fn is_deleted(stage: &Stage) {
    let released = until("the agent to go", SOON, async || {
        let workload = stage.get("deployment", "shop-web").await;
        crate::harness::agent(&workload)
            .is_none()
            .then_some(workload)
    })
    .await;
    if released["metadata"]["annotations"]["cabloy.io/kept-settings"].is_string() {
        stage.remove_kept_settings("deployment", "shop-web").await;
    }
    until("resource and injected fields to go", SOON, async || {
        let resource = stage.get("cabloycluster", "shop").await;
        let workload = stage.get("deployment", "shop-web").await.to_string();
        let is_clean = !workload.contains("cabloy") && !workload.contains("preStop");
        (resource.is_null() && is_clean && workload.contains("TZ"))
            .then_some(())
            .ok_or(workload)
    })
    .await;
}

/// Returns the objects of a sample with the UID that its resource got when it was restored. The agent's files name it.
async fn restored_objects(cluster: &Cluster, sample: &Sample, namespace: &str) -> Value {
    let objects = sample.json("objects.json", namespace).unwrap();
    let recorded_uid = text(&objects["resource"]["metadata"]["uid"]);
    let get =
        format!("kubectl -n {namespace} get cabloycluster shop -o jsonpath={{.metadata.uid}}");
    let uid = cluster.shell(&get).await.success();
    serde_json::from_str(&objects.to_string().replace(&recorded_uid, &uid)).unwrap()
}

/// Returns the agent's file of a sample with the creation time of its restored resource, since which that gates pods.
fn restored_file(mut file: Value, resource: &Value) -> Value {
    if let Some(Value::Object(times)) = file.pointer_mut("/floor/incidents/gatedSince") {
        for time in times.values_mut() {
            time.clone_from(&resource["metadata"]["creationTimestamp"]);
        }
    }
    file
}

/// Asserts that the agent's file has all that a release wrote, and that no revision needs another migration.
fn assert_file_is_kept(version: &str, mut before: Value, now: &Value) {
    let [migration] = &before["floor"]["startups"]["migrate"]
        .as_array()
        .unwrap()
        .clone()[..]
    else {
        panic!("{version} has not finished one migration");
    };
    // The hashes of revisions depend on the version of Kubernetes.
    before["revisions"] = json!({});
    // Other revisions give the file a new version. Agents take a lower one for outdated.
    if let Some(released) = before.pointer_mut("/floor/configVersion") {
        let current = &now["floor"]["configVersion"];
        assert!(current.as_u64() >= released.as_u64(), "{version}");
        *released = current.clone();
    }
    // The same digests now have another name. See `OperatorState::startup_inputs`.
    if let Some(digests) = before["floor"]
        .as_object_mut()
        .unwrap()
        .remove("startupInputs")
    {
        before["floor"]["startupDigests"] = digests;
    }
    assert_eq!(lost("agent.json", &before, now), [""; 0], "{version}");
    assert_eq!(now["format"], 2);
    for revision in now["revisions"].as_object().unwrap().values() {
        assert_eq!(&revision["startups"]["migrate"], migration, "{version}");
    }
}

/// Starts this operator on the stored objects of a release. They keep their meaning.
async fn objects_open(cluster: &'static Cluster, version: &str, namespace: Namespace) {
    let sample = Sample::of(version);
    let old = restored_objects(cluster, &sample, &namespace).await;
    // The open CRD has no keys for conditions, so nobody owns them. In a real upgrade the operator does.
    let own = format!(
        "kubectl --namespace {namespace} get cabloycluster shop --output json |
         kubectl apply --server-side --field-manager cabloy-operator --subresource status --filename -"
    );
    let _ = cluster.shell(&own).await.success();
    crate::harness::make_ready(cluster, &namespace).await;
    let operator = Operator::start(cluster, &namespace, "1.0.0").await;
    let stage = Stage::new(cluster, namespace, operator).await;
    let reason = if version == FORMAT_1 {
        "Applied"
    } else {
        "UpdateAvailable"
    };
    stage
        .await_condition("shop", "AgentsHealthy", "Unknown", "NoAgents")
        .await;
    stage
        .await_condition("shop", "WorkloadsApplied", "True", reason)
        .await;
    stage.settle("shop").await;

    let revisions = stage.list("replicaset").await;
    assert_eq!(
        revisions.len(),
        1 + usize::from(version == FORMAT_1),
        "{version}"
    );
    for revision in &revisions {
        let app = &revision["spec"]["template"]["spec"]["containers"][0];
        assert_eq!(
            app["lifecycle"],
            old["workload"]["spec"]["template"]["spec"]["containers"][0]["lifecycle"]
        );
        assert!(app["lifecycle"]["preStop"].is_object());
    }
    let maps = json!(stage.list("configmap").await);
    for map in
        items(&old["configMaps"]).filter(|map| text(&map["metadata"]["name"]).contains("-redis-"))
    {
        let now = named(&maps, &text(&map["metadata"]["name"]));
        assert_eq!(
            lost("role", &map["data"], &now["data"]),
            [""; 0],
            "{version}"
        );
    }
    let resource = stage.get("cabloycluster", "shop").await;
    let released_file = restored_file(agent_file(&old["configMaps"]), &resource);
    assert_file_is_kept(version, released_file, &agent_file(&maps));
    assert_eq!(resource["spec"], old["resource"]["spec"], "{version}");
    assert!(resource["metadata"]["finalizers"].is_null());
    let types = |resource: &Value| {
        items(&resource["status"]["conditions"])
            .map(|condition| text(&condition["type"]))
            .collect::<BTreeSet<_>>()
    };
    let mut expected = types(&old["resource"]);
    if version == FORMAT_1 {
        expected.retain(|type_| !ONLY_IN_FORMAT_1.contains(&type_.as_str()));
        expected.extend(["DataMoved", "RedisHealthy"].map(str::to_owned));
    } else {
        // Some samples were recorded during a rollout. The condition exists only then.
        expected.remove("Reconciling");
    }
    assert_eq!(types(&resource), expected, "{version}");
    let conditions = items(&resource["status"]["conditions"]);
    let without_agents: Vec<_> = conditions
        .filter(|entry| entry["status"] == "True")
        .map(|entry| text(&entry["type"]))
        .collect();
    let expected: &[_] = if version == FORMAT_1 {
        &["Reconciling", "Accepted", "WorkloadsApplied", "DataMoved"]
    } else {
        &[
            "Ready",
            "Accepted",
            "WorkloadsApplied",
            "RolledOut",
            "DataMoved",
        ]
    };
    assert_eq!(without_agents, expected);

    // The agents find the ledger under the same keys.
    ledger_opens(&sample, &stage.namespace, &maps).await;
    stage
        .kubectl(&["delete", "cabloycluster", "shop", "--timeout=30s"])
        .await;
    is_deleted(&stage).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn the_operator_opens_the_stored_objects_of_each_release() {
    // The CRD changes, so this test has its own API server. It ends with the process.
    let cluster = &*Box::leak(Box::new(Cluster::start(Shape::ControlPlane).unwrap()));
    install(cluster, &open_crd(&crd()).unwrap()).await;
    let mut stored = Vec::new();
    for version in release::all().chain([FORMAT_1]) {
        let namespace = cluster.namespace("release").await;
        Sample::of(version)
            .restore("objects.json", cluster, &namespace)
            .await
            .unwrap();
        stored.push((version, namespace));
    }
    let (_, deleted) = stored.pop().unwrap();
    let delete = [
        "delete",
        "cabloycluster",
        "shop",
        "--wait=false",
        "--namespace",
        &deleted,
    ];
    let _ = cluster.kubectl(&delete).await.success();
    install(cluster, &crd()).await;

    for (version, namespace) in stored {
        let sample = Sample::of(version);
        values_work(cluster, &sample).await;
        for example in items(&examples(&sample)) {
            let mut example = example.clone();
            example["metadata"]["namespace"] = json!("default");
            let create = ["create", "--dry-run=server", "--filename=-"];
            let _ = cluster
                .kubectl_with(&create, &example.to_string())
                .await
                .success();
        }
        objects_open(cluster, version, namespace).await;
    }
    // This resource was deleted before the upgrade, and still waits for its finalizer.
    let operator = Operator::start(cluster, &deleted, "1.0.0").await;
    is_deleted(&Stage::new(cluster, deleted, operator).await).await;
    cluster.stop().unwrap();
}

/// Renders the chart as `helm upgrade --reuse-values` does: with the values of the release instead of its own. The
/// operator must accept its arguments.
async fn values_work(cluster: &Cluster, sample: &Sample) {
    let folder = tempfile::tempdir().unwrap();
    let chart = checkout().join("charts/cabloy-operator");
    let values = sample.path("values.json");
    let [folder, chart, values] = [folder.path(), &chart, &values].map(|path| path.display());
    let render = format!(
        "cd '{folder}'; cp -R '{chart}' chart; cp '{values}' chart/values.yaml
        helm template cabloy chart --kube-version=1.33.0 --show-only=templates/deployment.yaml"
    );
    let deployment: Value = serde_yaml::from_str(&cluster.shell(&render).await.success()).unwrap();
    assert!(deployment["spec"]["replicas"].as_u64() >= Some(1));
    let args = items(&deployment["spec"]["template"]["spec"]["containers"][0]["args"]).map(text);
    let args = ["cabloy-operator".to_owned()].into_iter().chain(args);
    <cabloy_operator::Cli as clap::Parser>::try_parse_from(args).unwrap();
}

#[tokio::test]
async fn the_operator_reports_files_of_a_newer_format_and_changes_nothing() {
    let stage = Stage::set("newer").await;
    stage.apply(&crate::harness::deployment("web")).await;
    stage.apply(&crate::harness::shop(&json!({}))).await;
    stage.await_agent("deployment", "web").await;
    stage.settle("shop").await;
    let maps = stage.config_maps().await;
    let boot = maps
        .values()
        .find_map(|data| data["boot.json"].as_str())
        .unwrap();
    for file in [
        boot,
        &text(&maps["shop-agent"]["agent.json"]),
        &text(&maps["shop-agent"]["leader.json"]),
    ] {
        assert_eq!(serde_json::from_str::<Value>(file).unwrap()["format"], 2);
    }
    let newer = json!({"data": {"agent.json": r#"{"format": 3}"#}}).to_string();
    stage
        .kubectl(&["patch", "configmap", "shop-agent", "--patch", &newer])
        .await;
    let before = stage.config_maps().await;
    stage
        .edit(&json!({"redis": {"roles": {"cache": {"db": 2}}}}))
        .await;
    let message = stage
        .await_condition("shop", "Ready", "False", "UnreadableFile")
        .await;
    assert!(message.contains("in format 3"), "{message}");
    assert_eq!(stage.config_maps().await, before);
}
