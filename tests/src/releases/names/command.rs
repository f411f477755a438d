//! Names that `cabloy` prints and serves. Its API server is a mock with the answers in `answers.yaml`, so that all
//! states occur at once.

use std::collections::BTreeMap;
use std::fs;
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result};
use axum::http::{StatusCode, Uri};
use cabloy_testkit::port::free_port;
use cabloy_testkit::process::{Process, child_command};
use cabloy_testkit::wait::try_until;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use super::{Names, json, routes};
use crate::releases::TIMEOUT;

/// Commands that print JSON.
const COMMANDS: &[&str] = &[
    "status",
    "status --namespace=healthy",
    "status --namespace=silent",
    "doctor",
    "history done",
    "queues",
    "redis",
    "run done --no-wait",
    "plan --offline shop.json",
];

const ROUTES: &[&str] = &[
    "/",
    "/assets/app.css",
    "/assets/app.js",
    "/{app}/",
    "/{app}/ask",
    "/{app}/pods",
    "/{app}/queues",
    "/{app}/schedules/{name}",
];

const SHOP: &str = "/apis/cabloy.io/v1alpha1/namespaces/shop/cabloyclusters/shop";

/// Answers of the API server, by their paths.
pub(super) type Answers = BTreeMap<String, Value>;

pub(super) fn answers() -> Result<Answers> {
    let mut answers: serde_yaml::Value = serde_yaml::from_str(&super::input("answers.yaml")?)?;
    answers.apply_merge()?;
    Ok(serde_yaml::from_value(answers)?)
}

pub(super) async fn names(programs: &Path, answers: Answers) -> Result<Names> {
    let folder = tempfile::tempdir()?;
    let mut shop = answers.get(SHOP).context(SHOP)?.clone();
    shop.as_object_mut().map(|fields| fields.remove("status"));
    fs::write(folder.path().join("shop.json"), shop.to_string())?;

    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let kubeconfig = json!({
        "clusters": [{"name": "mock", "cluster": {"server": format!("http://{}", listener.local_addr()?)}}],
        "contexts": [{"name": "mock", "context": {"cluster": "mock", "namespace": "shop"}}],
        "current-context": "mock",
    });
    fs::write(folder.path().join("kubeconfig"), kubeconfig.to_string())?;
    let router = axum::Router::new().fallback(async move |uri: Uri| {
        answers
            .get(uri.path())
            .cloned()
            .map(axum::Json)
            .ok_or(StatusCode::NOT_FOUND)
    });
    let mut server = JoinSet::new();
    server.spawn(async { axum::serve(listener, router).await });

    let cabloy = || {
        let mut command = child_command(programs.join("cabloy"));
        command
            .current_dir(&folder)
            .env_clear()
            .env("KUBECONFIG", "kubeconfig");
        command
    };
    let mut names = dashboard(cabloy(), &folder.path().join("log")).await?;
    for line in COMMANDS {
        let words: Vec<_> = line.split(' ').chain(["--output=json"]).collect();
        let output = tokio::process::Command::from(cabloy())
            .args(&words)
            .output()
            .await?;
        let printed = serde_json::from_slice(&output.stdout).with_context(|| {
            format!("cabloy {line}: {}", String::from_utf8_lossy(&output.stderr))
        })?;
        names.extend(json::names(&format!("cli-{}", words[0]), &printed));
    }
    Ok(names)
}

async fn dashboard(mut cabloy: Command, log: &Path) -> Result<Names> {
    let port = free_port()?;
    cabloy.args(["dashboard", "--port", &port.to_string()]);
    let process = Process::spawn("dashboard", cabloy, log)?;
    let cookie = try_until("the address of the dashboard", TIMEOUT, async || {
        let log = process.log_tail(10);
        let key = log
            .split_once("?key=")
            .and_then(|(_, rest)| rest.split_once('\n'));
        key.map(|(key, _)| format!("Cookie: cabloy-{port}={key}\r\n"))
            .ok_or(log)
    })
    .await?;
    routes::names(
        "cabloy",
        SocketAddr::from(([127, 0, 0, 1], port)),
        &cookie,
        ROUTES,
    )
    .await
}
