//! Tests of apps whose workloads have different routes.

use cabloy_model::finished_run::Verdict;
use cabloy_model::reports::agent_status::{AgentStatus, StartupState};
use serde_json::json;

use crate::harness::{Answer, Call, Pod, RARELY_MS, Stage, schedule, startup};
use crate::startup_releases::task_is;

/// Returns a stage with the workloads web and worker. Their migrations have these revisions.
fn two_workloads(of_web: &str, of_worker: &str) -> Stage {
    let revision = |workload: &str, task: &str| {
        let position = json!({"workload": workload, "owner": workload, "number": 1});
        json!({"startups": {"migrate": task}, "position": position})
    };
    let stage = Stage::new(1);
    stage.files.edit(|file| {
        file["workloads"] = json!({"web": {"elect": true}, "worker": {"elect": true}});
        file["revisions"] =
            json!({"web": revision("web", of_web), "worker": revision("worker", of_worker)});
    });
    stage
}

fn pod(stage: &Stage, workload: &str) -> Pod {
    stage.agent(workload).revision(workload).workload(workload)
}

fn count(calls: &[Call], agent: &str, path: &str) -> usize {
    let is_wanted = |call: &&Call| call.agent == agent && call.path == path;
    calls.iter().filter(is_wanted).count()
}

fn leads(status: &AgentStatus) -> bool {
    status
        .election
        .as_ref()
        .is_some_and(|election| election.leading)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_worker_that_starts_first_leaves_the_migration_to_web() {
    for (of_worker, delegated) in [("r1", false), ("own image", true)] {
        let stage = two_workloads("r1", &of_worker.replace(' ', "-"));
        stage
            .files
            .edit(|file| file["startups"] = json!([startup("migrate")]));
        stage.answer_of("worker", "/migrate", Answer::Status(404));
        let worker = pod(&stage, "worker").start();
        task_is(&worker, StartupState::Pending, "until workload web has run").await;
        assert!(!worker.is_ready().await);

        let web = pod(&stage, "web").start();
        web.until_ready().await;
        worker.until_ready().await;
        assert_eq!(
            task_is(&worker, StartupState::Done, "").await.delegated,
            delegated
        );
        let callers: Vec<_> = stage.calls().into_iter().map(|call| call.agent).collect();
        assert_eq!(callers, ["worker", "web"], "{of_worker}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_migration_that_no_workload_has_fails_with_their_names() {
    let stage = two_workloads("r1", "r1");
    stage
        .files
        .edit(|file| file["startups"] = json!([startup("migrate")]));
    stage.answer("/migrate", Answer::Status(404));
    let agents = ["web", "worker"].map(|workload| pod(&stage, workload).start());
    for agent in &agents {
        task_is(agent, StartupState::Failed, "(asked: web, worker): 404").await;
    }
    assert_eq!(stage.calls().len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_worker_skips_a_task_of_each_pod_that_only_web_has_ever_done() {
    let stage = two_workloads("r1", "r1");
    stage.files.edit(|file| {
        file["startups"] = json!([startup("warm")]);
        file["startups"][0]["run"] = json!("OncePerPod");
    });
    stage.answer("/warm", Answer::Status(404));
    let [web, worker] = ["web", "worker"].map(|workload| pod(&stage, workload).start());
    task_is(&worker, StartupState::Failed, "404").await;
    stage
        .files
        .edit(|file| file["floor"] = json!({"podStartups": {"warm": ["web"]}}));
    worker.until_ready().await;
    task_is(&web, StartupState::Failed, "404").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn each_schedule_runs_in_the_workload_that_has_its_route() {
    let stage = two_workloads("r1", "r1");
    stage.answer_of("worker", "/pages", Answer::Status(404));
    stage.answer_of("web", "/jobs", Answer::Status(404));
    let worker = pod(&stage, "worker").start();
    worker.until("it leads", leads).await;
    let web = pod(&stage, "web").start();
    web.until_ready().await;
    stage.files.edit(|file| {
        file["schedules"] = json!([schedule("pages", 300), schedule("jobs", 300)]);
    });

    let are_both_running =
        |calls: &[Call]| count(calls, "web", "/pages") >= 5 && count(calls, "worker", "/jobs") >= 5;
    let calls = stage.calls_until("ticks of both", are_both_running).await;
    assert_eq!(
        count(&calls, "worker", "/pages"),
        1,
        "the answer is remembered"
    );
    let status = worker.until("it still leads", leads).await;
    assert!(status.schedules.iter().all(|schedule| schedule.failed == 0));
    assert_eq!(status.schedules[1].results[0].pod.as_deref(), Some("web"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_run_that_no_workload_has_fails_with_their_names() {
    let stage = two_workloads("r1", "r1");
    stage.answer("/typo", Answer::Status(404));
    stage
        .files
        .edit(|file| file["schedules"] = json!([schedule("typo", RARELY_MS)]));
    let worker = pod(&stage, "worker").start();
    worker.until("it leads", leads).await;
    let web = pod(&stage, "web").start();
    web.until_ready().await;
    stage
        .files
        .edit(|file| file["schedules"][0]["triggers"] = json!([{"id": "x"}]));

    let has_result = |status: &AgentStatus| status.schedules.iter().any(|one| one.failed > 0);
    let status = worker.until("the result", has_result).await;
    let result = &status.schedules[0].results[0];
    assert_eq!(
        (result.verdict, &*result.reason),
        (Verdict::Failed, "NotInThisVersion")
    );
    assert!(
        result.message.contains("(asked: web, worker): 404"),
        "{result:?}"
    );
    assert_eq!(stage.calls().len(), 2);
}
