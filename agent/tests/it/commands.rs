//! Real agents and the real runner, with commands as targets.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use cabloy_model::files::agent_config::target::CommandTarget;
use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::agent_status::{AgentStatus, StartupState};
use cabloy_testkit::cache::checkout;
use cabloy_testkit::pod::Pod;
use cabloy_testkit::process::{Process, child_command};
use cabloy_testkit::wait::until;
use cabloy_testkit::{release::Release, require, skip};
use serde_json::{Value, json};
use tokio::net::TcpSocket;

use crate::harness::{SOON, Stage, schedule, startup};
use crate::startup_releases::task_is;

/// Notes its start in the file `starts`, and ends when the file `go` exists.
const WAITS: &str = "echo $CABLOY_NAME >> starts; until [ -e go ]; do sleep 0.1; done";

pub fn with_command(mut task: Value, before_boot: bool) -> Value {
    task["target"] = json!({"command": {"argv": ["shown"], "beforeBoot": before_boot}});
    task["timeoutMs"] = json!(600_000);
    task
}

/// Gives a pod the commands `startup/migrate` and `report`.
pub fn with_commands(stage: &Stage, pod: Pod) -> Pod {
    let boot = stage.dir().join("boot");
    fs::create_dir_all(&boot).unwrap();
    let commands = json!({"startup/migrate": ["sh", "-c", WAITS], "report": ["sh", "-c", "echo no ink; exit 3"]});
    let file =
        json!({"commands": commands, "beforeBoot": [], "pauseSeconds": 0, "graceSeconds": 30});
    fs::write(boot.join("commands.json"), file.to_string()).unwrap();
    pod.boot_dir(&boot)
}

fn state_dir(stage: &Stage, pod: &str) -> PathBuf {
    stage.dir().join(format!("state-{pod}"))
}

pub fn start_runner(stage: &Stage, pod: &str) -> Process {
    start_runner_of(&checkout(), stage, pod)
}

/// Starts the runner in this source folder.
fn start_runner_of(source: &Path, stage: &Stage, pod: &str) -> Process {
    let mut node = child_command("node");
    node.arg(source.join("preload/runner/runner.cjs"))
        .env("CABLOY_STATE_DIR", state_dir(stage, pod))
        .env("CABLOY_BOOT_DIR", stage.dir().join("boot"))
        .current_dir(stage.dir());
    Process::spawn(
        "runner",
        node,
        &stage.dir().join(format!("runner-{pod}.log")),
    )
    .unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_migration_runs_once_before_any_app_listens_also_across_a_crash_of_its_agent() {
    require!(skip::linux());
    let stage = Stage::new(1);
    stage.files.edit(|file| {
        file["schedules"] = json!([]);
        file["startups"] = json!([with_command(startup("migrate"), true)]);
        file["revisions"] = json!({"new": {"startups": {"migrate": "r1"}}});
    });
    let closed_port = TcpSocket::new_v4().unwrap();
    closed_port.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let port = closed_port.local_addr().unwrap().port();
    let pod = |name| {
        with_commands(
            &stage,
            stage.agent_beside(name, port).revision("new").uid(name),
        )
    };
    let starts = || fs::read_to_string(stage.dir().join("starts")).unwrap_or_default();
    let may_boot = |name| state_dir(&stage, name).join("boot").exists();

    let first = pod("a").start();
    let _runner = start_runner(&stage, "a");
    until("the migration", SOON, async || !starts().is_empty()).await;
    assert_eq!(first.get("/started").await.0, 503);
    first.kill();

    let agents = [pod("a").start(), pod("b").start()];
    let _other_runner = start_runner(&stage, "b");
    for agent in &agents {
        let waits = |status: &AgentStatus| {
            let is_held = status
                .app
                .message
                .as_ref()
                .is_some_and(|text| text.contains("after the commands"));
            is_held
                && status
                    .startups
                    .iter()
                    .any(|task| task.state == StartupState::Running)
        };
        agent.until("the wait", waits).await;
    }
    assert!(!may_boot("a") && !may_boot("b"));

    fs::write(stage.dir().join("go"), "").unwrap();
    until("the release", SOON, async || may_boot("a") && may_boot("b")).await;
    assert_eq!(starts(), "startup/migrate\n");
    assert_eq!(agents[1].get("/started?delay=0").await.0, 200);
    assert_eq!(agents[1].get("/started?delay=600").await.0, 503);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pod_says_that_it_has_no_runner_and_then_reports_the_last_line() {
    require!(skip::linux());
    let stage = Stage::new(1);
    stage.files.edit(|file| {
        file["schedules"] = json!([with_command(schedule("report", 1_000), false)]);
        file["startups"] = json!([with_command(startup("migrate"), true)]);
        file["revisions"] = json!({"new": {"startups": {"migrate": "r1"}}});
    });
    fs::write(stage.dir().join("go"), "").unwrap();
    let agent = with_commands(&stage, stage.agent("a").revision("new")).start();
    let status = until("the cause", Duration::from_mins(1), async || {
        let status = agent.status().await;
        let has_not_waited = status.problems.iter().any(|problem| {
            problem.reason == ProblemKind::NoRunner && problem.message.contains("NODE_OPTIONS")
        });
        has_not_waited
            .then(|| status.clone())
            .ok_or(format!("{status:?}"))
    })
    .await;
    assert_eq!((status.ready, status.startups[0].attempt), (false, 0));

    let _runner = start_runner(&stage, "a");
    let has_failed = |status: &AgentStatus| {
        status
            .schedules
            .iter()
            .flat_map(|schedule| &schedule.results)
            .any(|run| run.reason == "CommandFailed" && run.message == "exit code 3: no ink")
    };
    let problems = agent.until("a run", has_failed).await.problems;
    let reasons: Vec<_> = problems.iter().map(|problem| problem.reason).collect();
    assert_eq!(reasons, [ProblemKind::TickFailed]);

    until("the last lines in the history", SOON, async || {
        let (_, history) = agent.get("/history/report").await;
        let has_lines = history.contains(r#""log":"no ink""#);
        has_lines.then_some(()).ok_or(history)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_migration_that_times_out_starts_again_only_at_a_request() {
    require!(skip::linux());
    let stage = Stage::new(1);
    stage.files.edit(|file| {
        let mut task = with_command(startup("migrate"), true);
        task["timeoutMs"] = json!(CommandTarget::GRACE_MS + 2_000);
        task["hasDefaultRetry"] = json!(true);
        task["retry"]["limit"] = json!(5);
        file["hasNoReadyPod"] = json!(true);
        file["schedules"] = json!([]);
        file["startups"] = json!([task]);
        file["revisions"] = json!({"new": {"startups": {"migrate": "r1"}}});
    });
    let starts = || fs::read_to_string(stage.dir().join("starts")).unwrap();
    let awaits_request = |status: &AgentStatus| {
        status.problems.iter().any(|problem| {
            problem.reason == ProblemKind::StartupFailed
                && problem.message.contains("cabloy run startup/migrate")
        })
    };
    let mut pods = Vec::new();
    for name in ["first", "new"] {
        let agent = with_commands(&stage, stage.agent(name).revision("new").uid(name)).start();
        let runner = start_runner(&stage, name);
        agent.until("the failure", awaits_request).await;
        pods.push((agent, runner));
    }
    assert_eq!(starts().lines().count(), 1);

    fs::write(stage.dir().join("go"), "").unwrap();
    stage
        .files
        .edit(|file| file["revisions"]["new"]["startups"]["migrate"] = json!("r1~again"));
    for (agent, _) in &pods {
        agent.until("readiness", |status| status.ready).await;
    }
    assert_eq!(starts().lines().count(), 2);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_new_agent_waits_for_a_command_that_a_pod_of_the_last_release_runs() {
    let release = require!(Release::last());
    let stage = Stage::new(1);
    stage.files.edit(|file| {
        file["schedules"] = json!([]);
        file["startups"] = json!([with_command(startup("migrate"), true)]);
        file["revisions"] = json!({
            "old": {"startups": {"migrate": "r1"}},
            "new": {"startups": {"migrate": "r1"}},
        });
    });
    let pod = |name| with_commands(&stage, stage.agent(name).revision(name).uid(name));
    let starts = || fs::read_to_string(stage.dir().join("starts")).unwrap_or_default();
    let may_boot = |name| state_dir(&stage, name).join("boot").exists();

    let _old = pod("old").program(&release.agent()).start();
    let _old_runner = start_runner_of(&release.source, &stage, "old");
    until("the migration", SOON, async || !starts().is_empty()).await;
    let new = pod("new").start();
    let _new_runner = start_runner(&stage, "new");
    task_is(&new, StartupState::Running, "").await;
    assert!(!may_boot("old") && !may_boot("new"));

    fs::write(stage.dir().join("go"), "").unwrap();
    until("both apps to boot", SOON, async || {
        may_boot("old") && may_boot("new")
    })
    .await;
    assert_eq!(starts(), "startup/migrate\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_command_that_a_shutdown_ends_says_so_without_its_output() {
    require!(skip::linux());
    let stage = Stage::new(1);
    stage.files.edit(|file| {
        file["schedules"] = json!([with_command(schedule("report", 1_000), false)]);
    });
    let [first, next] = ["a", "b"].map(|name| with_commands(&stage, stage.agent(name)));
    let commands = json!({"report": ["sh", "-c", format!("echo noise; {WAITS}")]});
    let file =
        json!({"commands": commands, "beforeBoot": [], "pauseSeconds": 0, "graceSeconds": 12});
    fs::write(stage.dir().join("boot/commands.json"), file.to_string()).unwrap();
    let first = first.start();
    let _runner = start_runner(&stage, "a");
    until("the command", SOON, async || {
        stage.dir().join("starts").exists()
    })
    .await;

    let next = next.start();
    let _next_runner = start_runner(&stage, "b");
    first.drain();

    let has_result = |status: &AgentStatus| {
        let report = status.schedules.first();
        report.is_some_and(|report| !report.results.is_empty())
    };
    let status = next.until("the result", has_result).await;
    let run = status.schedules[0].results.last().unwrap();
    assert_eq!(run.reason, "Interrupted");
    assert!(
        run.message.starts_with("a deploy") && !run.message.contains("noise"),
        "{run:?}"
    );
}
