//! Tests of the images on a node. The project's own images run under the strictest security context. The replacement
//! images accept the same commands as the public images.

use std::path::Path;

use cabloy_testkit::process::child_command;
use cabloy_testkit::{require, wait};
use cabloy_tests::cluster::{Cluster, Namespace};
use cabloy_tests::supervisor::check_node;
use cabloy_tests::testbed::POD;
use cabloy_tests::{images, require_node};
use serde_json::{Value, json};

/// Runs a container to its end and returns its output. The container has a read-only file system, an unknown user ID
/// and no privileges.
async fn run(cluster: &Cluster, namespace: &Namespace, name: &str, container: Value) -> String {
    apply(cluster, namespace, name, container).await;
    let phase = wait::until(name, POD, async || {
        let path = [
            "get",
            "pod",
            name,
            "--output=jsonpath={.status.phase}",
            "--namespace",
            namespace,
        ];
        let phase = cluster.kubectl(&path).await.success();
        if ["Succeeded", "Failed"].contains(&phase.as_str()) {
            Ok(phase)
        } else {
            Err(phase)
        }
    })
    .await;
    let said = cluster
        .kubectl(&["logs", name, "--namespace", namespace])
        .await
        .success();
    assert_eq!(phase, "Succeeded", "{said}");
    said
}

async fn apply(cluster: &Cluster, namespace: &Namespace, name: &str, mut container: Value) {
    container["name"] = "main".into();
    container["securityContext"] = json!({
        "readOnlyRootFilesystem": true,
        "runAsNonRoot": true,
        "runAsUser": 1_000_750_000,
        "allowPrivilegeEscalation": false,
        "capabilities": {"drop": ["ALL"]},
    });
    let pod = json!({
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name},
        "spec": {"restartPolicy": "Never", "terminationGracePeriodSeconds": 2, "containers": [container]},
    });
    let apply = ["apply", "--filename=-", "--namespace", namespace];
    let _ = cluster
        .kubectl_with(&apply, &pod.to_string())
        .await
        .success();
}

/// Returns the settings with which a runtime starts an image, except the `PATH` that builders add.
fn settings(image: &Path) -> Value {
    let read = |file: &str| {
        let mut tar = child_command("tar");
        let output = tar.arg("-xOf").arg(image).arg(file).output().unwrap();
        serde_json::from_slice::<Value>(&output.stdout)
    };
    let blob = |descriptor: &Value| {
        let digest = descriptor["digest"].as_str().unwrap();
        read(&format!("blobs/{}", digest.replace(':', "/"))).unwrap()
    };
    // Buildah writes the format of Docker, and the tests write that of OCI.
    let document = match read("manifest.json") {
        Ok(manifest) => read(manifest[0]["Config"].as_str().unwrap()).unwrap(),
        Err(_) => blob(&blob(&read("index.json").unwrap()["manifests"][0])["config"]),
    };
    let config = &document["config"];
    let mut variables: Vec<String> = serde_json::from_value(config["Env"].clone()).unwrap();
    variables.retain(|variable| !variable.starts_with("PATH="));
    variables.sort();
    json!([
        variables,
        config["User"],
        config["Entrypoint"],
        config["Cmd"]
    ])
}

#[test]
#[ignore = "nightly"]
fn nightly_images_of_the_tests_have_the_settings_of_the_dockerfile() {
    require!(check_node());
    let folder = tempfile::tempdir().unwrap();
    let tested = images::development(folder.path()).unwrap();
    let shipped = images::dockerfile::rehearsal().unwrap();
    assert_eq!(settings(&tested.agent_tar), settings(&shipped.agent_tar));
    assert_eq!(
        settings(&tested.operator_tar),
        settings(&shipped.operator_tar)
    );
}

#[tokio::test]
#[ignore = "e2e"]
async fn images_of_the_dockerfile_need_no_rights() {
    let cluster = require_node!();
    let built = images::dockerfile::rehearsal().unwrap();
    let namespace = cluster.namespace("images").await;
    for (name, program, tar) in [
        ("cabloy-agent", "cabloy-agent", &built.agent_tar),
        ("cabloy-operator", "cabloy-operator", &built.operator_tar),
        ("cabloy-cli", "cabloy", built.cli_tar.as_ref().unwrap()),
    ] {
        cluster.import_image(tar).await;
        let image = format!("localhost/{name}:{}", built.version);
        let said = run(
            cluster,
            &namespace,
            name,
            json!({"image": image, "args": ["--version"]}),
        )
        .await;
        assert_eq!(said.trim(), format!("{program} {}", built.version));
    }
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_redis_stands_in_for_the_public_image() {
    let cluster = require_node!();
    cluster.import_image(&images::redis().unwrap()).await;
    let namespace = cluster.namespace("images").await;
    let image = "redis:7";
    let version = run(
        cluster,
        &namespace,
        "version",
        json!({"image": image, "args": ["redis-server", "--version"]}),
    )
    .await;
    assert!(version.contains("v=7."), "{version}");

    // Options only, the program with options, and a command that bypasses the entrypoint: each server must answer other
    // pods.
    for (name, container) in [
        (
            "options",
            json!({"image": image, "args": ["--save", "", "--port", "6400"]}),
        ),
        (
            "server",
            json!({"image": image, "args": ["redis-server", "--port", "6400"]}),
        ),
        (
            "command",
            json!({"image": image, "command": ["redis-server", "--save", "", "--port", "6400"]}),
        ),
    ] {
        apply(cluster, &namespace, name, container).await;
        let address = wait::until(name, POD, async || {
            let path = [
                "get",
                "pod",
                name,
                "--output=jsonpath={.status.podIP}",
                "--namespace",
                &namespace,
            ];
            Some(cluster.kubectl(&path).await.success()).filter(|ip| !ip.is_empty())
        })
        .await;
        let ask = format!("until redis-cli -h {address} -p 6400 ping; do sleep 0.2; done");
        let client = json!({"image": image, "command": ["sh", "-c", ask]});
        let said = run(cluster, &namespace, &format!("ask-{name}"), client).await;
        assert!(
            said.ends_with("PONG\n") && !said.contains("DENIED"),
            "{said}"
        );
    }
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_node_stands_in_for_the_public_image() {
    let cluster = require_node!();
    cluster.import_image(&images::node().unwrap()).await;
    let namespace = cluster.namespace("images").await;
    let print = "console.log(process.version)";
    for (name, container) in [
        ("options", json!({"args": ["-e", print]})),
        ("program", json!({"args": ["node", "-e", print]})),
        (
            "shell",
            json!({"command": ["sh", "-c", format!("sleep 0.1 && exec node -e '{print}'")]}),
        ),
    ] {
        let mut container = container;
        container["image"] = "node:26-slim".into();
        let said = run(cluster, &namespace, name, container).await;
        assert!(said.starts_with("v20."), "{said}");
    }
}
