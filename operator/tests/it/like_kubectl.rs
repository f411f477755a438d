//! Compares our programs with the tools that users already have.

use cabloy_testkit::wait::until;
use cabloy_testkit::{network::Network, npm, process::program, require};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, BufReader, copy_bidirectional};
use tokio::net::{TcpStream, UnixListener};

use crate::harness::{Stage, deployment, shop};

/// Leads from the namespace of the office to the API server.
async fn forward(listener: UnixListener, server: String) {
    let mut tunnels = tokio::task::JoinSet::new();
    while let Ok((mut client, _)) = listener.accept().await {
        let mut server = TcpStream::connect(&server).await.unwrap();
        tunnels.spawn(async move { copy_bidirectional(&mut client, &mut server).await });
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
#[ignore = "e2e"]
async fn in_an_office_our_programs_connect_wherever_kubectl_ioredis_and_curl_do() {
    require!(Network::check());
    let stage = with_app("office").await;
    let dir = tempfile::tempdir().unwrap();
    let server = stage
        .cluster
        .shell("kubectl config view --minify -o jsonpath={..server}")
        .await
        .success();
    let listener = UnixListener::bind(dir.path().join("api.sock")).unwrap();
    let forward = tokio::spawn(forward(listener, server.trim().replace("https://", "")));
    let script = format!(
        "cd {}; ns={}; printf $ns >namespace
        kubectl config view --flatten --minify --output=json >admin
        kubectl -n $ns create serviceaccount ci
        kubectl -n $ns create rolebinding ci --clusterrole=cluster-admin --serviceaccount=$ns:ci
        kubectl -n $ns create token ci >token
        unshare --net --mount-proc --pid --kill-child node {}/../tests/tools/office/compare.mjs {} {} {}",
        dir.path().display(),
        &*stage.namespace,
        env!("CARGO_MANIFEST_DIR"),
        program("cabloy").unwrap().display(),
        program("cabloy-agent").unwrap().display(),
        npm::modules("libraries/redlock").display()
    );
    let _ = stage.cluster.shell(&script).await.success();
    forward.abort();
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
async fn status_doctor_and_dashboard_find_an_app_in_another_namespace() {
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
    let mut dashboard = tokio::process::Command::new(&cabloy)
        .args(["dashboard", "-A", "--app=faraway", "--port=0"])
        .env("KUBECONFIG", stage.cluster.kubeconfig())
        .stdout(std::process::Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    let address = BufReader::new(dashboard.stdout.take().unwrap())
        .lines()
        .next_line()
        .await
        .unwrap()
        .unwrap();
    let page = stage
        .cluster
        .shell(&format!(
            "curl --noproxy '*' --location --cookie '' '{address}'"
        ))
        .await
        .success();
    assert!(
        page.contains(&format!("/{}_faraway/pods", &*stage.namespace)),
        "{page}"
    );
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

/// Stand-in for a kubectl whose login plugin waits until a person has seen its code. Its proxy never answers.
const KUBECTL_WITH_LOGIN: &str = r"#!/usr/bin/env node
const fs = require('fs');
const has = word => process.argv.includes(word);
if (has('view')) {
  console.log(JSON.stringify({
    'current-context': 'a', contexts: [{ name: 'a', context: { user: 'me' } }], users: [{ name: 'me', user: { exec: {} } }],
  }));
} else if (has('get') && !fs.existsSync('seen')) {
  console.error('Enter the code ABC123');
  setInterval(() => fs.existsSync('seen') && process.exit(), 20);
} else if (has('proxy')) {
  const socket = process.argv.find(word => word.startsWith('--unix-socket=')).split('=')[1];
  require('net').createServer(() => fs.writeFileSync('proxy', socket)).listen(socket, () => console.log('Starting'));
}
setTimeout(process.exit, 60000).unref();
";

#[tokio::test]
async fn a_login_plugin_shows_its_code_and_a_signal_ends_the_proxy() {
    let dir = tempfile::tempdir().unwrap();
    let kubectl = dir.path().join("kubectl");
    std::fs::write(&kubectl, KUBECTL_WITH_LOGIN).unwrap();
    std::fs::set_permissions(
        &kubectl,
        std::os::unix::fs::PermissionsExt::from_mode(0o755),
    )
    .unwrap();
    let mut cabloy = tokio::process::Command::new(program("cabloy").unwrap())
        .args(["status", "--as=me"])
        .current_dir(dir.path())
        .env(
            "PATH",
            format!(
                "{}:{}",
                dir.path().display(),
                std::env::var("PATH").unwrap()
            ),
        )
        .stderr(std::process::Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    assert_eq!(
        BufReader::new(cabloy.stderr.take().unwrap())
            .lines()
            .next_line()
            .await
            .unwrap()
            .unwrap(),
        "Enter the code ABC123"
    );
    std::fs::write(dir.path().join("seen"), "").unwrap();

    let soon = crate::harness::SOON;
    let socket = until("a request", soon, async || {
        std::fs::read_to_string(dir.path().join("proxy"))
            .ok()
            .filter(|path| !path.is_empty())
    })
    .await;
    let mut connection = tokio::net::UnixStream::connect(socket).await.unwrap();
    let kill = format!("kill {}", cabloy.id().unwrap());
    assert!(
        std::process::Command::new("sh")
            .args(["-c", &kill])
            .status()
            .unwrap()
            .success()
    );
    assert_eq!(cabloy.wait().await.unwrap().code(), Some(143));
    let closed = tokio::time::timeout(
        soon,
        tokio::io::AsyncReadExt::read(&mut connection, &mut [0]),
    )
    .await;
    assert!(closed.is_ok(), "the proxy still runs");
}
