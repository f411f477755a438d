//! Tests of agents of the last release beside this operator. Pods keep their agent until they are restarted.

use std::fs;
use std::path::Path;

use cabloy_testkit::port::free_port;
use cabloy_testkit::process::{Process, child_command};
use cabloy_testkit::wait::until;
use cabloy_testkit::{http, release, require};
use serde::Deserialize as _;
use serde_json::Value;
use tempfile::TempDir;

use crate::harness::{SOON, text};

/// Files of an operator that uses all fields.
const FILES: [&str; 2] = [
    include_str!("../../../plan/src/build/golden/cabloy4.yaml"),
    include_str!("../../../plan/src/build/golden/vona-roles.yaml"),
];

/// Writes the agent's files from the `ConfigMaps`, as kubelet does.
fn write_files(folder: &Path, manifests: &str) {
    for document in serde_yaml::Deserializer::from_str(manifests) {
        let object = Value::deserialize(document).unwrap();
        let name = text(&object["metadata"]["name"]);
        let place = match name.split_once("-redis-") {
            Some((_, role)) => folder.join("redis").join(role),
            None => folder.to_owned(),
        };
        fs::create_dir_all(&place).unwrap();
        for file in ["agent.json", "leader.json", "client.json"] {
            if let Some(content) = object["data"][file].as_str() {
                fs::write(place.join(file), content).unwrap();
            }
        }
    }
}

#[tokio::test]
#[ignore = "e2e"]
async fn agents_of_the_last_release_read_the_files_of_this_operator() {
    let program = require!(release::Release::last()).agent();
    for manifests in FILES {
        let folder = TempDir::with_prefix("cabloy-agent-").unwrap();
        write_files(folder.path(), manifests);
        let listen = format!("127.0.0.1:{}", free_port().unwrap());
        let mut command = child_command(&program);
        command.args(["run", "--listen", &listen, "--config-dir"]);
        command.arg(folder.path());
        let _agent = Process::spawn("agent", command, &folder.path().join("log")).unwrap();
        until("the agent to understand its files", SOON, async || {
            let status = http::get(listen.parse().unwrap(), "/status").await;
            let status: Value =
                serde_json::from_str(&status.unwrap_or_default()).unwrap_or_default();
            let problems = status["problems"].as_array().into_iter().flatten();
            let reasons: Vec<_> = problems.map(|it| text(&it["reason"])).collect();
            // The Secrets do not exist here. An agent reports that only about files that it understands.
            let is_understood = status["config"]["hash"].is_string()
                || !reasons.is_empty() && reasons.iter().all(|it| it == "MissingSecret");
            is_understood.then_some(()).ok_or(status)
        })
        .await;
    }
}
