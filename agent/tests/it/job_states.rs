//! Real agents find the jobs that crash, hang or wait for their next attempt, with real workers of each library.

use std::process::Child;

use cabloy_model::problem::ProblemKind;
use cabloy_model::reports::job_report::{Job, JobState, Jobs};
use cabloy_model::reports::queue_report::{QueueCounts, QueueReport};
use cabloy_testkit::process::{child_command, spawn};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::{npm, require, wait};
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::harness::{Agent, SOON, Stage};
use crate::queues::watching;

const BULLMQ_2: &str = "egg-born-backend/node_modules/bullmq";
const BULL: &str = "bull";
const LIBRARIES: [&str; 4] = [BULLMQ_2, "bullmq", "bullmq-6", BULL];

const ROOT: &str = "bull_shop:queue:images:";
const CONDITIONS: &str = "bull_shop:queue:cabloy-agent:queues";

/// An agent, and a worker that starts again after each crash, as in a pod.
struct World {
    library: &'static str,
    worker: Child,
    is_fixed: bool,
    agent: Agent,
    stage: Stage,
    server: Redis,
}

impl World {
    fn start(library: &'static str, jobs: &Value) -> Self {
        let server = Redis::start();
        let stage = watching("generic", &server);
        Self {
            library,
            worker: start_worker(library, &server, jobs, false),
            is_fixed: false,
            agent: stage.agent("a").hasten("queues").start(),
            stage,
            server,
        }
    }

    fn restart(&mut self, jobs: &Value) {
        self.stop_worker();
        self.worker = start_worker(self.library, &self.server, jobs, self.is_fixed);
    }

    fn stop_worker(&mut self) {
        // Both calls fail only if the process has already ended.
        _ = self.worker.kill();
        _ = self.worker.wait();
    }

    async fn jobs(&self, query: &str) -> Result<Vec<Job>, String> {
        let (_, text) = self
            .agent
            .get(&format!("/queues/jobs?name=images{query}"))
            .await;
        Ok(serde_json::from_str::<Jobs>(&text).map_err(|_| text)?.jobs)
    }

    async fn until_job(&mut self, id: &str, enough: impl Fn(&Job) -> bool) -> Job {
        let library = self.library;
        wait::until(library, SOON, async || {
            if self.worker.try_wait().unwrap().is_some() {
                self.restart(&json!([]));
            }
            let jobs = self.jobs(&format!("&id={id}")).await?;
            jobs.iter()
                .find(|job| enough(job))
                .cloned()
                .ok_or(format!("{jobs:?}"))
        })
        .await
    }

    async fn until_counts(&self, enough: impl Fn(&QueueCounts) -> bool) -> QueueCounts {
        wait::until(self.library, SOON, async || {
            let (_, text) = self.agent.get("/queues?name=images").await;
            let report: QueueReport = serde_json::from_str(&text).map_err(|_| text.clone())?;
            report.queues.into_iter().find(&enough).ok_or(text)
        })
        .await
    }

    /// Waits until the leader reports a problem of this kind, and returns its message.
    async fn until_problem(&self, kind: ProblemKind) -> String {
        let status = self.agent.until(self.library, |status| {
            status.problems.iter().any(|problem| problem.reason == kind)
        });
        let problems = status.await.problems;
        problems
            .into_iter()
            .find(|problem| problem.reason == kind)
            .unwrap()
            .message
            .written_for(&cabloy_model::remedy::Place::of_app("prod", "shop"))
            .to_string()
    }

    /// Waits until the leader has stored this condition of the queue.
    async fn until_condition(&self, name: &str) {
        wait::until(name, SOON, async || {
            let stored: Option<String> = self.server.run(&["HGET", CONDITIONS, "images"]);
            stored.is_some_and(|conditions| conditions.contains(name))
        })
        .await;
    }

    async fn until_no_problem(&self) {
        self.agent
            .until(self.library, |status| {
                status
                    .problems
                    .iter()
                    .all(|problem| problem.path.as_deref() != Some("queues.images"))
            })
            .await;
    }

    /// Waits for the result of a request, and returns its number of jobs.
    async fn request(&self, mut request: Value) -> u64 {
        let until = Timestamp::now();
        request["until"] = json!(until);
        self.stage
            .files
            .edit(|file| file["queues"]["moreRequests"] = json!([request]));
        let status = self.agent.until("the receipt", |status| {
            status
                .job_receipts
                .iter()
                .any(|receipt| receipt.request.until == until)
        });
        let receipts = status.await.job_receipts;
        receipts
            .iter()
            .find(|receipt| receipt.request.until == until)
            .unwrap()
            .count
    }

    async fn cancel(&self, id: &str) -> u64 {
        let request = json!({"cancel": true, "jobs": {"queue": "images", "id": id}});
        self.request(request).await
    }
}

impl Drop for World {
    fn drop(&mut self) {
        self.stop_worker();
    }
}

fn start_worker(library: &str, server: &Redis, jobs: &Value, is_fixed: bool) -> Child {
    let mut node = child_command("node");
    node.arg(npm::fixture("libraries/cabloyjs").join("worker.mjs"))
        .args([
            library,
            &server.addr().port().to_string(),
            &jobs.to_string(),
        ])
        .env("NODE_PATH", npm::modules("libraries/cabloyjs"));
    if is_fixed {
        node.env("FIXED", "1");
    }
    spawn(node).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_that_ends_its_process_is_named_cancelled_and_retried_after_the_fix() {
    require!(npm::available());
    for library in LIBRARIES {
        let jobs = json!([[{"exits": true}, {"jobId": "poison", "removeOnFail": true}], [{}, {"jobId": "good"}]]);
        let mut world = World::start(library, &jobs);
        world.until_job("poison", |job| job.stalls >= 2).await;
        assert_eq!(
            world
                .until_problem(ProblemKind::JobStalling)
                .await
                .rsplit("let it fail: ")
                .next(),
            Some("cabloy cancel images poison --namespace prod --app shop")
        );

        assert_eq!(world.cancel("poison").await, 1, "{library}");
        let failed = world.until_job("poison", Job::has_ended).await;
        assert!(
            failed.failure.as_ref().unwrap().is_stalled() && failed.stalls >= 2,
            "{failed:?}"
        );
        world
            .until_job("good", |job| job.state == JobState::Completed)
            .await;
        world.until_no_problem().await;

        world.is_fixed = true;
        world.stop_worker();
        // BullMQ 5.49.2 to 5.53.1 leave this mark of the cancellation in the failed job.
        let key = format!("{ROOT}poison");
        let () = world.server.run(&["HSET", &key, "defa", "stalled"]);
        let retry = json!({"jobs": {"queue": "images", "id": "poison"}});
        assert_eq!(world.request(retry).await, 1, "{library}");
        assert_eq!(
            world.jobs("&id=poison").await.unwrap()[0].stalls,
            0,
            "{library}"
        );
        world
            .until_job("poison", |job| job.state == JobState::Completed)
            .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_retried_job_keeps_its_priority() {
    require!(npm::available());
    for library in LIBRARIES {
        let job = |id, priority| json!([{"error": "no"}, {"jobId": id, "priority": priority}]);
        let mut world = World::start(library, &json!([job("retried", 5)]));
        world.until_job("retried", Job::has_ended).await;
        // The worker is busy, so the further jobs wait.
        let hung = json!([{"hangs": true}, {"jobId": "hung", "priority": 1}]);
        let ids = ["urgent", "same", "retried", "low"];
        world.restart(&json!([
            hung,
            job("low", 9),
            job("same", 5),
            job("urgent", 2)
        ]));
        world
            .until_job("hung", |job| job.state == JobState::Active)
            .await;

        let retry = json!({"jobs": {"queue": "images", "id": "retried"}});
        assert_eq!(world.request(retry).await, 1, "{library}");
        let jobs = world.jobs("").await.unwrap();
        let waiting: Vec<_> = jobs
            .iter()
            .filter(|job| job.state == JobState::Waiting)
            .map(|job| job.id.as_str())
            .collect();
        assert_eq!(waiting, ids, "{library}");

        world.is_fixed = true;
        world.restart(&json!([]));
        world
            .until_job("retried", |job| job.state == JobState::Completed)
            .await;
    }
}

/// `BullMQ` 5 lets a repeated job stall without any limit.
#[tokio::test(flavor = "multi_thread")]
async fn a_repeated_job_that_ends_its_process_can_be_cancelled_too() {
    require!(npm::available());
    let jobs =
        json!([[{"exits": true}, {"repeat": {"pattern": "0 0 1 1 *", "immediately": true}}]]);
    let mut world = World::start("bullmq", &jobs);
    let id = wait::until("the job", SOON, async || {
        let jobs = world.jobs("").await?;
        let active = jobs.iter().find(|job| job.state == JobState::Active);
        active.map(|job| job.id.clone()).ok_or(format!("{jobs:?}"))
    })
    .await;
    world.until_job(&id, |job| job.stalls >= 2).await;
    assert_eq!(world.cancel(&id).await, 1);
    world
        .until_job(&id, |job| job.state == JobState::Failed)
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_that_hangs_is_listed_and_named_until_a_restart_lets_the_others_run() {
    require!(npm::available());
    for library in LIBRARIES {
        let long_ago = Timestamp::now().as_millisecond() - 720_000;
        let jobs = json!([
            [{"hangs": true}, {"jobId": "hung"}],
            [{}, {"jobId": "next", "timestamp": long_ago}],
            [{}, {"jobId": "last"}],
            [{}, {"jobId": "later", "delay": 3_600_000}],
        ]);
        let mut world = World::start(library, &jobs);
        world
            .until_job("hung", |job| job.details.started_at.is_some())
            .await;
        let open = world.jobs("").await.unwrap();
        let states: Vec<_> = open
            .iter()
            .map(|job| format!("{} {:?}", job.id, job.state))
            .collect();
        assert_eq!(
            states,
            [
                "hung Active",
                "next Waiting",
                "last Waiting",
                "later Delayed"
            ],
            "{library}"
        );
        let due_in = open[3].due_at.unwrap().duration_since(Timestamp::now());
        assert!((58..=60).contains(&due_in.as_mins()), "{library}: {due_in}");
        for other_key in ["wait", "meta", "missing"] {
            assert_eq!(
                world.jobs(&format!("&id={other_key}")).await,
                Ok(Vec::new())
            );
        }
        assert_eq!(world.cancel("hung").await, 0, "{library}");

        let () = world.server.run(&[
            "HSET",
            &format!("{ROOT}hung"),
            "processedOn",
            &long_ago.to_string(),
        ]);
        let hint = world.until_problem(ProblemKind::LongJob).await;
        assert!(
            hint.starts_with("job hung has run for 12 minutes"),
            "{hint}"
        );

        world.is_fixed = true;
        world.restart(&json!([]));
        world
            .until_job("last", |job| job.state == JobState::Completed)
            .await;
        world.until_no_problem().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn attempts_that_keep_failing_are_a_warning_with_their_error_until_a_job_succeeds() {
    require!(npm::available());
    for library in LIBRARIES {
        let job = json!([{"error": "partner answers 401"}, {"attempts": 10, "backoff": 3_600_000}]);
        let mut world = World::start(library, &json!([job]));
        let attempt = world
            .until_job("1", |job| job.state == JobState::Delayed)
            .await;
        assert_eq!(attempt.failure.unwrap().message, "partner answers 401");
        let counts = world
            .until_counts(|queue| queue.last_failure.is_some())
            .await;
        assert_eq!(
            (counts.failing, counts.failed_last_hour, counts.lacks_events),
            (false, 0, library == BULL)
        );

        world.restart(&json!([job]));
        world.until_counts(|queue| queue.failing).await;
        world.until_condition("failingSince").await;
        let five_minutes_ago =
            json!({"failingSince": Timestamp::now() - jiff::SignedDuration::from_mins(5)});
        let () = world
            .server
            .run(&["HSET", CONDITIONS, "images", &five_minutes_ago.to_string()]);
        assert_eq!(
            world.until_problem(ProblemKind::JobsFailing).await,
            "no job has succeeded for 5 minutes: partner answers 401; list them: cabloy queues images \
             --namespace prod --app shop"
        );

        world.restart(&json!([[{}, {}]]));
        world.until_no_problem().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_queue_of_bull_is_failing_only_if_a_success_would_show() {
    require!(npm::available());
    for hides_successes in [false, true] {
        let jobs = json!([[{"error": "no ink"}, {"removeOnComplete": hides_successes}]]);
        let world = World::start(BULL, &jobs);
        let counts = world.until_counts(|queue| queue.failed == 1).await;
        assert_eq!(
            (counts.failing, counts.lacks_events),
            (!hides_successes, true)
        );
        assert_eq!(counts.last_failure.unwrap().message, "no ink");

        // An event would make it look like a queue of `BullMQ`.
        assert_eq!(world.request(json!({"jobs": {"queue": "images"}})).await, 1);
        assert!(
            !world
                .server
                .run::<bool>(&["EXISTS", &format!("{ROOT}events")])
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stuck_queue_is_no_problem_once_a_worker_has_started() {
    require!(npm::available());
    let jobs = json!([[{}, {"jobId": "late", "delay": 3_600_000}]]);
    let mut world = World::start("bullmq", &jobs);
    world
        .until_job("late", |job| job.state == JobState::Delayed)
        .await;
    world.stop_worker();
    let () = world
        .server
        .run(&["ZADD", &format!("{ROOT}delayed"), "0", "late"]);
    let unattended = r#"{"unattended":["late","2026-01-01T00:00:00Z"]}"#;
    // A round that has counted before the job was due would overwrite the time.
    world.until_condition("unattended").await;
    let () = world
        .server
        .run(&["HSET", CONDITIONS, "images", unattended]);
    let message = world.until_problem(ProblemKind::QueueStuck).await;
    assert!(message.ends_with("start a worker"), "{message}");

    world.restart(&json!([[{}, {}]]));
    world.until_job("late", Job::has_ended).await;
    world.until_no_problem().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn attempts_count_also_without_a_backoff() {
    require!(npm::available());
    for library in [BULLMQ_2, "bullmq", "bullmq-6"] {
        // The third job keeps the worker, so the others wait for their second attempt.
        let failing = json!([{"error": "no ink"}, {"attempts": 10}]);
        let world = World::start(library, &json!([failing, failing, [{"hangs": true}, {}]]));
        let counts = world.until_counts(|queue| queue.failing).await;
        assert_eq!(
            (counts.failed, &*counts.last_failure.unwrap().message),
            (0, "no ink")
        );
    }
}
