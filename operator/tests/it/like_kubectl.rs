//! Compares `cabloy` with kubectl, which users already have.

use cabloy_testkit::process::program;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};

use crate::harness::{Stage, deployment, shop};

/// Commands that change a copy of the kubeconfig or the environment, and flags.
const SETTINGS: &[(&str, &str)] = &[
    ("export https_proxy=http://me:sesame@127.0.0.1:1", ""),
    (
        "kubectl config set-cluster $cluster --proxy-url=$proxy --server=https://127.0.0.1:1",
        "",
    ),
    ("KUBECONFIG=deleted:config", ""),
    (
        r#"echo 'current-context: ""' >first; KUBECONFIG=first:config"#,
        "",
    ),
    ("KUBECONFIG=deleted", "--kubeconfig config"),
    (
        "kubectl config set-cluster $cluster --server=https://127.0.0.1:1",
        "-s $server",
    ),
    (
        "true",
        "--as mei --as-group staff --as-group system:masters --request-timeout=20s",
    ),
    (
        "kubectl config set-cluster $cluster --tls-server-name=other",
        "--insecure-skip-tls-verify",
    ),
];

/// Connects each tunnel to `server`.
async fn proxy(listener: TcpListener, server: String) {
    let mut tunnels = tokio::task::JoinSet::new();
    while let Ok((client, _)) = listener.accept().await {
        let (mut client, mut server) = (
            BufReader::new(client),
            TcpStream::connect(&server).await.unwrap(),
        );
        tunnels.spawn(async move {
            while client.read_line(&mut String::new()).await? > 2 {}
            client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await?;
            copy_bidirectional(&mut client, &mut server).await
        });
    }
}

async fn with_app(name: &'static str) -> Stage {
    let stage = Stage::set(name).await;
    stage.apply(&deployment("web")).await;
    stage.apply(&shop(&json!({"schedules": [{"name": "often", "every": "30s", "target": {"http": {"path": "/x"}}}]}))).await;
    stage.await_agent("deployment", "web").await;
    stage
}

#[tokio::test(flavor = "multi_thread")]
async fn the_command_connects_wherever_kubectl_does() {
    let (stage, dir) = (with_app("like-kubectl").await, tempfile::tempdir().unwrap());
    let server = stage
        .cluster
        .shell("kubectl config view --minify -o jsonpath={..server}")
        .await
        .success();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let start = format!(
        "cd {}; kubectl config view --flatten >config; export KUBECONFIG=config
        kubectl config set-context --current --namespace={}
        cabloy={} server={} proxy=http://me:sesame@{} cluster=$(kubectl config view --minify -o jsonpath={{.clusters..name}})",
        dir.path().display(), &*stage.namespace, program("cabloy").unwrap().display(), server.trim(), listener.local_addr().unwrap()
    );
    let proxy = tokio::spawn(proxy(listener, server.trim().replace("https://", "")));
    let run = async |script: &str| {
        stage
            .cluster
            .shell(&format!("{start}\n{script}"))
            .await
            .success()
    };
    for (setting, flags) in SETTINGS {
        let said = run(&format!(
            "{setting}; kubectl get cabloycluster shop {flags}; $cabloy status {flags} 2>&1 || true"
        ))
        .await;
        assert!(said.contains("every 30s"), "{setting}; {flags}: {said}");
    }
    let closed = "kubectl config set-cluster $cluster --proxy-url=http://me:sesame@127.0.0.1:1";
    for (path, cause) in [("$PATH", "refused"), ("none", "install kubectl")] {
        let said = run(&format!("{closed}; ! PATH={path} $cabloy status 2>&1")).await;
        assert!(said.contains(cause) && !said.contains("sesame"), "{said}");
    }
    proxy.abort();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cancel_needs_no_agent() {
    let stage = with_app("cancel-alone").await;
    let answer = stage.cabloy(&["cancel", "often"]).await;
    let resource = stage.get("cabloycluster", "shop").await;
    assert!(
        resource["metadata"]["annotations"]["cabloy.io/cancel"].is_string(),
        "{answer:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn status_and_doctor_find_an_app_in_another_namespace() {
    let stage = Stage::set("everywhere").await;
    let mut resource = shop(&json!({}));
    resource["metadata"]["name"] = json!("faraway");
    stage.apply(&resource).await;
    let cabloy = program("cabloy").unwrap();
    let run = async |command: &str| {
        stage
            .cluster
            .shell(&format!(
                "{} {command} -A --app faraway || true",
                cabloy.display()
            ))
            .await
            .success()
    };
    let status: Value = serde_json::from_str(&run("status -o json").await).unwrap();
    assert_eq!(status["apps"][0]["namespace"], &*stage.namespace);
    assert!(
        run("doctor")
            .await
            .contains(&format!("App {}/faraway", &*stage.namespace))
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn kustomize_renames_secrets_and_workloads_in_the_resource() {
    let dir = tempfile::tempdir().unwrap();
    let kustomization = json!({"namePrefix": "eu-", "resources": ["web", "shop"], "configurations": ["references"], "secretGenerator": [{"name": "redis", "literals": ["password=x"]}]});
    let resource = shop(
        &json!({"redis": {"host": "redis", "passwordSecretRef": {"name": "redis", "key": "password"}}}),
    );
    for (file, text) in [
        ("kustomization.yaml", kustomization.to_string()),
        ("web", deployment("web").to_string()),
        ("shop", resource.to_string()),
        (
            "references",
            include_str!("../../../examples/kustomize/name-references.yaml").to_owned(),
        ),
    ] {
        std::fs::write(dir.path().join(file), text).unwrap();
    }
    let stage = Stage::set("kustomize").await;
    let all = stage
        .cluster
        .kubectl(&["kustomize", dir.path().to_str().unwrap()])
        .await
        .success();
    let resource = all
        .split("---")
        .find(|object| object.contains("kind: CabloyCluster"))
        .unwrap();
    assert!(
        resource.contains("name: eu-redis-") && resource.contains("name: eu-web"),
        "{resource}"
    );
}
