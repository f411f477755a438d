//! A ledger of format 1 records the refusal of a migration as final, and under another name. A snapshot of Redis can
//! bring it back, and it must not block the app for good.

use cabloy_model::reports::agent_status::{AgentStatus, StartupState};
use cabloy_testkit::pod::Agent;
use cabloy_testkit::process::program;
use cabloy_tests::releases::{Sample, SamplePod};
use serde_json::{Value, json};

use super::{FORMAT_1, current_revision};

/// Number of attempts in the sample. The app has refused the last one with status 400.
const STORED_ATTEMPTS: u32 = 2;

/// Starts this agent on the ledger with the refusal. Its migration has this limit of retries.
fn start_agent(pod: &SamplePod, retry_limit: u32) -> Agent {
    let sample = Sample::of(FORMAT_1);
    pod.store_ledger(sample.json("refusals.json", "home").unwrap())
        .unwrap();
    let mut maps = sample.json("objects.json", "home").unwrap()["configMaps"].take();
    let file = maps
        .as_array_mut()
        .unwrap()
        .iter_mut()
        .find_map(|map| map.pointer_mut("/data/agent.json"))
        .unwrap();
    let mut fields: Value = serde_json::from_str(file.as_str().unwrap()).unwrap();
    // In these files, the migration has succeeded.
    fields["floor"] = json!({});
    fields["startups"][0]["retry"]["limit"] = json!(retry_limit);
    *file = json!(fields.to_string());
    pod.mount(&maps).unwrap();
    let program = program("cabloy-agent").unwrap();
    pod.agent(&program, "new", &current_revision(&maps)).start()
}

#[tokio::test]
async fn a_new_pod_repeats_a_migration_whose_refusal_is_stored_as_final() {
    let pod = SamplePod::new().unwrap();
    start_agent(&pod, 5).until_ready().await;
    let calls = pod.app.calls_of("/migrate");
    let attempts: Vec<_> = calls.iter().map(|call| call.attempt).collect();
    assert_eq!(attempts, [STORED_ATTEMPTS + 1]);
}

#[tokio::test]
async fn without_retries_a_stored_refusal_stays_and_shows_the_answer_of_the_app() {
    let pod = SamplePod::new().unwrap();
    let is_refused = |status: &AgentStatus| {
        status.startups.iter().any(|task| {
            task.state == StartupState::Failed && task.message.contains("no such table")
        })
    };
    let status = start_agent(&pod, 0).until("the refusal", is_refused).await;
    assert!(!status.ready);
    assert_eq!(pod.calls("/migrate"), 0);
}
