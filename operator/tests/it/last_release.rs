//! Tests of agents of the last release beside this operator. Pods keep their agent until they are restarted.

use cabloy_testkit::pod::{Files, Pod};
use cabloy_testkit::wait::until;
use cabloy_testkit::{release, require};
use serde::Deserialize as _;
use serde_json::Value;
use tempfile::TempDir;

use crate::harness::{SOON, text};

/// Files of an operator that uses all fields.
const FILES: [&str; 2] = [
    include_str!("../../../crates/plan/src/build/golden/cabloy4.yaml"),
    include_str!("../../../crates/plan/src/build/golden/vona-roles.yaml"),
];

#[tokio::test]
#[ignore = "e2e"]
async fn agents_of_the_last_release_read_the_files_of_this_operator() {
    let program = require!(release::Release::last()).agent();
    for manifests in FILES {
        let folder = TempDir::with_prefix("cabloy-agent-").unwrap();
        let objects: Vec<_> = serde_yaml::Deserializer::from_str(manifests)
            .map(|document| Value::deserialize(document).unwrap())
            .collect();
        let pod = Pod::new("old", &program, folder.path());
        Files::of_config_maps(&objects)
            .mount(pod.config_dir())
            .unwrap();
        let agent = pod.start();
        until("the agent to understand its files", SOON, async || {
            let status = agent.status_json().await;
            let reasons: Vec<_> = status["problems"]
                .as_array()
                .into_iter()
                .flatten()
                .map(|problem| text(&problem["reason"]))
                .collect();
            // The Secrets do not exist here. An agent reports that only about files that it understands.
            let is_understood = status["config"]["hash"].is_string()
                || !reasons.is_empty() && reasons.iter().all(|reason| reason == "MissingSecret");
            is_understood.then_some(()).ok_or(status)
        })
        .await;
    }
}
