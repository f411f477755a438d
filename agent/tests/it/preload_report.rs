//! A pod is ready only if its app has loaded the preload. The app is a script with the name of
//! Vona's, and without any of its private names. The test app answers the health check for it.

use std::fs;
use std::path::PathBuf;

use cabloy_model::problem::ProblemKind;
use cabloy_testkit::cache::checkout;
use cabloy_testkit::npm;
use cabloy_testkit::pod::Pod;
use cabloy_testkit::process::{Process, child_command};
use serde_json::json;

use crate::harness::{Agent, Stage, startup};

const REPLACES: &str = "NODE_OPTIONS=--max-old-space-size=512";
const KEEPS: &str = r#"NODE_OPTIONS="$NODE_OPTIONS --max-old-space-size=512""#;

fn boot_dir(stage: &Stage) -> PathBuf {
    stage.dir().join("boot")
}

/// Prepares a pod of Vona. Its file has no guard, as with `nativeSchedules: Ignore`.
fn vona_pod(stage: &Stage) -> Pod {
    let boot = boot_dir(stage);
    npm::copy(&checkout().join("preload"), &boot).unwrap();
    let settings = json!({"app": "shop", "framework": "vona", "roles": []});
    fs::write(boot.join("boot.json"), settings.to_string()).unwrap();
    for script in ["bootstrap.js", "probe.js"] {
        fs::write(stage.dir().join(script), "setInterval(() => {}, 1000);").unwrap();
    }
    stage
        .files
        .edit(|file| file["app"]["framework"] = json!("vona"));
    stage.agent("web").boot_dir(&boot)
}

/// Starts a script in the app's container, after an assignment of the start script.
fn start(stage: &Stage, assignment: &str, script: &str) -> Process {
    let preload = boot_dir(stage).join("preload.cjs");
    let mut shell = child_command("sh");
    shell
        .args(["-c", &format!("export {assignment}; exec node {script}")])
        .env("NODE_OPTIONS", format!("--require {}", preload.display()))
        .env("CABLOY_STATE_DIR", stage.dir().join("state-web"))
        .current_dir(stage.dir());
    Process::spawn(script, shell, &stage.dir().join(format!("{script}.log"))).unwrap()
}

async fn until_preload_is_missing(agent: &Agent, expected: bool) {
    agent
        .until("the state of the preload", |status| {
            let is_missing = status
                .problems
                .iter()
                .any(|problem| problem.reason == ProblemKind::PreloadMissing);
            is_missing == expected
        })
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_start_script_that_drops_the_preload_keeps_its_pod_out_of_service() {
    let stage = Stage::new(1);
    stage.files.edit(|file| {
        file["startups"] = json!([startup("migrate")]);
        file["revisions"] = json!({"h": {"startups": {"migrate": "r"}}});
    });
    let agent = vona_pod(&stage).revision("h").start();
    let mut app = start(&stage, REPLACES, "bootstrap.js");
    // An exec probe has the variables of the container, and so the preload.
    let _probe = start(&stage, KEEPS, "probe.js");

    until_preload_is_missing(&agent, true).await;
    let (code, reason) = agent.get("/readyz").await;
    assert!(code == 503 && reason.contains(KEEPS), "{code} {reason}");
    assert!(!agent.status().await.election.unwrap().is_candidate);
    assert_eq!(stage.calls_of("/migrate").len(), 0);

    app.kill();
    let _app = start(&stage, KEEPS, "bootstrap.js");
    agent.until_ready().await;
    until_preload_is_missing(&agent, false).await;
    assert_eq!(stage.calls_of("/migrate").len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pod_that_has_served_stays_ready_without_a_report_and_gets_an_error() {
    let stage = Stage::new(1);
    let pod = vona_pod(&stage);
    // The app can be faster than its agent.
    let mut app = start(&stage, KEEPS, "bootstrap.js");
    let agent = pod.start();
    agent.until_ready().await;

    app.kill();
    agent.kill();
    let agent = pod.start();
    agent.until_ready().await;
    until_preload_is_missing(&agent, true).await;
    assert!(agent.is_ready().await);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_preload_reports_again_to_an_agent_that_restarts_before_its_gate_is_open() {
    let stage = Stage::new(1);
    let pod = vona_pod(&stage);
    let agent = pod.start();
    let _app = start(&stage, KEEPS, "bootstrap.js");
    agent.until_ready().await;

    agent.kill();
    fs::remove_file(stage.dir().join("state-web/ready")).unwrap();
    pod.start().until_ready().await;
}
