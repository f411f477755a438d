//! Each promise about the app's own schedules, startups and queues, on `CabloyJS` 4 and on Vona.

use std::cell::Cell;
use std::fs;
use std::time::Duration;

use cabloy_crds::agent_status::{AgentStatus, ScheduleStatus};
use cabloy_crds::schedule_state::{Health, evaluate_report};
use cabloy_crds::{problem::ProblemKind, queue_report::FailedJobs};
use cabloy_testkit::cabloy::{self, BOOT, Pod};
use cabloy_testkit::{redis::Redis, vona::full_app, wait::until};
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::harness::{Agent, RARELY_MS, Stage, startup};

mod repairs;

const REPORT: &str = "app/fx-probe.report";

/// App with the tenants "" and north, whose schedule `report` ticks each second.
struct World {
    stage: Stage,
    redis: Redis,
    pod: Pod,
    agent: Agent,
}

/// Returns the variables of a pod that reports to the agent, and compares its schedules with Redis each second.
fn watched(stage: &Stage) -> Vec<(&'static str, String)> {
    let folder = stage.dir().join("state").display().to_string();
    vec![
        ("CABLOY_STATE_DIR", folder),
        ("CABLOY_RECONCILE_MS", "1000".into()),
    ]
}

/// Returns the variables of such a pod whose tenant startup fails.
fn broken(stage: &Stage) -> Vec<(&'static str, String)> {
    let file = stage.dir().join("broken");
    fs::write(&file, "inst").unwrap();
    [
        watched(stage),
        vec![("FX_STARTUP_FAIL", file.display().to_string())],
    ]
    .concat()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "nightly"]
async fn nightly_the_work_of_a_cabloy4_app_is_seen_healed_and_controlled() {
    let stage = Stage::new(1);
    let redis = Redis::start();
    let project = cabloy::Project::new();
    let database = cabloy::database().await;
    let schedules = json!({"tick": {"repeat": {"every": RARELY_MS}}, "report": {"disable": false, "repeat": {"cron": "* * * * * *"}}});
    // The database lacks the second tenant, as at a first deploy.
    let instances =
        ["", "north"].map(|name| json!({"subdomain": name, "password": "", "title": ""}));
    let pod = project
        .pod("web", &database, redis.addr())
        .preload(&json!({"guardsStartups": true}));
    let pod = pod.config(
        &json!({"instances": instances, "modules": {"fx-probe": {"schedules": schedules}}}),
    );
    let pod = broken(&stage)
        .into_iter()
        .fold(pod, |pod, (name, value)| pod.env(name, value));
    let mut warm_up = startup("warm-up");
    (warm_up["run"], warm_up["target"]) = (
        json!("OncePerPod"),
        json!({"warmUp": {"tenants": ["", "north"]}}),
    );
    warm_up["retry"]["limit"] = json!(100);
    stage.files.edit(|file| file["startups"] = json!([warm_up]));
    let world = World::new(
        stage,
        redis,
        pod.spawn().unwrap(),
        ["cabloy4", cabloy::APP, "||a-base||schedule"],
    );
    world
        .keeps_each_promise("fx-probe:inst", "a-base.schedule", "tick")
        .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn the_work_of_a_vona_app_is_seen_healed_and_controlled() {
    let stage = Stage::new(1);
    let redis = Redis::start();
    let database = full_app::database();
    let report = json!({"enable": true, "repeat": {"pattern": "* * * * * *"}, "templateOptions": {"removeOnComplete": true}});
    let mut project = full_app::Project::new(
        &json!({"instance": {"instances": {"north": {}}}, "onions": {"schedule": {"fx-probe:report": report, "fx-probe:tally": {"enable": true}}}}),
    );
    project.env = broken(&stage);
    let boot = json!({"app": "shop", "framework": "vona", "roles": []});
    let pod = project
        .spawn("web", 2, &database, redis.addr(), Some(&boot))
        .unwrap();
    let world = World::new(
        stage,
        redis,
        pod,
        ["vona", "shop", "||a-schedule.queue.schedule"],
    );
    world
        .keeps_each_promise("fx-probe:tenant", "a-schedule.schedule", "tally")
        .await;
}

/// `BullMQ` 2 starts its whole wait again on each new connection, so here it would never see that a tick is due.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "nightly"]
async fn nightly_a_worker_of_cabloy4_that_keeps_losing_its_connection_is_woken() {
    let redis = Redis::start();
    let project = cabloy::Project::new();
    let database = cabloy::database().await;
    let schedules = json!({"tick": {"disable": true}, "report": {"disable": false, "repeat": {"cron": "*/5 * * * * *"}}});
    let pod = project.pod("web", &database, redis.addr());
    let pod = pod.config(&json!({"modules": {"fx-probe": {"schedules": schedules}}}));
    let pod = pod
        .preload(&json!({"guardsStartups": true}))
        .spawn()
        .unwrap();
    let app = ["cabloy4", cabloy::APP, "||a-base||schedule"];
    let world = World::new(Stage::new(1), redis, pod, app);
    world.report(Health::Ok, |_| true).await;

    let before = world.runs("job").len();
    let drops = Cell::new(0);
    world
        .until("two more runs", |_| {
            let clients: String = world.redis.run(&["CLIENT", "LIST"]);
            for waiter in clients
                .lines()
                .filter(|client| client.contains("cmd=brpoplpush") && client.contains(" flags=b "))
            {
                let id = waiter.split([' ', '=']).nth(1).unwrap();
                drops.set(drops.get() + world.redis.run::<u32>(&["CLIENT", "KILL", "ID", id]));
            }
            world.runs("job").len() >= before + 2
        })
        .await;
    assert!(drops.get() >= 2);
}

impl World {
    fn new(stage: Stage, redis: Redis, pod: Pod, [framework, name, queue]: [&str; 3]) -> Self {
        stage.files.role(
            "queue",
            &json!({"host": "127.0.0.1", "port": redis.addr().port(), "db": 0}),
        );
        stage.files.edit(|file| {
            let prefix = format!("bull_{name}:queue");
            file["app"] = json!({"name": name, "framework": framework, "port": pod.port(), "health": {"tcp": {}}});
            file["guard"] = json!({"role": "queue", "prefix": prefix, "queue": queue, "startups": {"role": "queue", "keys": "none:*:startupDebounce:*"}});
            file["queues"] = json!({"role": "queue", "prefix": prefix});
        });
        let agent = stage
            .agent_beside("web", pod.port())
            .state_dir(&stage.dir().join("state"))
            .hasten("queues")
            .start();
        Self {
            stage,
            redis,
            pod,
            agent,
        }
    }

    async fn keeps_each_promise(mut self, startup: &str, queue: &str, rare_schedule: &str) {
        self.a_failed_startup_keeps_the_pod_unready(startup).await;
        self.the_queues_of_both_tenants_are_registered().await;
        self.a_failure_names_its_tenant().await;
        self.only_requests_run_a_suspended_schedule(queue).await;
        self.schedules_return_to_an_empty_redis().await;
        self.a_removed_schedule_or_job_returns(rare_schedule).await;
        self.another_name_in_the_build_is_reported().await;
        self.a_long_job_outlasts_the_signal().await;
    }

    async fn until(&self, what: &str, enough: impl Fn(&AgentStatus) -> bool) -> AgentStatus {
        until(what, BOOT, async || {
            let status = self.agent.status().await;
            if enough(&status) {
                Ok(status)
            } else {
                Err(format!("{}\n{}", json!(status), self.pod.log_tail(20)))
            }
        })
        .await
    }

    async fn report(
        &self,
        health: Health,
        enough: impl Fn(&ScheduleStatus) -> bool,
    ) -> ScheduleStatus {
        let is_it = |report: &&ScheduleStatus| {
            report.name == REPORT
                && evaluate_report(report, Timestamp::now()).health == health
                && enough(report)
        };
        let status = self
            .until(&health.words(), |status| {
                status.all_schedules().any(|report| is_it(&report))
            })
            .await;
        status.all_schedules().find(is_it).unwrap().clone()
    }

    /// Returns a field of each run of the bean.
    fn runs(&self, field: &str) -> Vec<Value> {
        let events = self
            .pod
            .events()
            .into_iter()
            .filter(|event| event.kind == "report");
        events.map(|event| event.more[field].clone()).collect()
    }

    fn tell(&self, what: &str, tenants: &str) {
        fs::write(self.pod.home().join(format!("events.{what}")), tenants).unwrap();
    }

    async fn both_tenants_run(&self) {
        let before = self.runs("subdomain").len();
        self.until("runs of both tenants", |_| {
            ["", "north"]
                .iter()
                .all(|tenant| self.runs("subdomain")[before..].contains(&json!(tenant)))
        })
        .await;
    }

    async fn a_failed_startup_keeps_the_pod_unready(&self, startup: &str) {
        let words = format!("startup {startup} failed: ");
        let status = self
            .until("the error", |status| {
                status
                    .problems
                    .iter()
                    .any(|problem| problem.message.contains(&words))
            })
            .await;
        assert!(!status.ready && self.runs("job").is_empty());
        let way_out = format!(
            "is told to fail; if the app works without it, add {startup} to app.optionalStartups"
        );
        assert!(status.app.message.unwrap().ends_with(&way_out));
        assert!(self.pod.log_tail(500).contains(&words));
        fs::remove_file(self.stage.dir().join("broken")).unwrap();
        self.both_tenants_run().await;
        assert_eq!(self.report(Health::Ok, |_| true).await.failed, 0);
        let status = self.agent.status().await;
        assert!(
            status.ready
                && status
                    .more_problems
                    .iter()
                    .all(|problem| problem.reason != ProblemKind::NotWatched),
            "{status:?}"
        );
    }

    /// A scan adds names too, but only to a registry that the preload's report has created.
    async fn the_queues_of_both_tenants_are_registered(&self) {
        until("the registry", BOOT, async || {
            let keys: Vec<String> = self.redis.run(&["KEYS", "*:cabloy-agent:registry"]);
            let names: Vec<String> = self.redis.run(&["HKEYS", keys.first()?]);
            let has_queue = |tenant: &&str| names.iter().any(|name| name.starts_with(tenant));
            ["-||", "north||"].iter().all(has_queue).then_some(())
        })
        .await;
    }

    async fn a_failure_names_its_tenant(&self) {
        let words = "1 of 2 tenants failed (north): the report has no paper";
        self.tell("fail", "north\n");
        self.report(Health::Failed, |report| {
            report.failed >= 3 && report.results[0].message == words
        })
        .await;
        assert_eq!(
            self.agent
                .metric(&format!(
                    "cabloy_agent_schedule_failing{{schedule=\"{REPORT}\"}}"
                ))
                .await,
            "1"
        );
        until("the history", BOOT, async || {
            let (_, rows) = self.agent.get(&format!("/history/{REPORT}")).await;
            let is_complete = rows.contains(words) && rows.contains("\"pod\":");
            is_complete.then_some(()).ok_or(rows)
        })
        .await;
        self.tell("fail", "");
        self.report(Health::Ok, |_| true).await;
    }

    async fn only_requests_run_a_suspended_schedule(&self, queue: &str) {
        let files = &self.stage.files;
        files.edit(|file| file["guard"]["requests"] = json!({"suspended": ["app/*"]}));
        self.report(Health::Suspended, |report| report.runs.is_empty())
            .await;
        let before = self.runs("job").len();
        files.edit(|file| file["guard"]["requests"]["triggers"] = json!({REPORT: {"once": Timestamp::now(), "before-the-state": Timestamp::UNIX_EPOCH}}));
        let report = self
            .report(Health::Suspended, |report| {
                report.requests.as_ref().unwrap().finished_triggers == ["once"]
            })
            .await;
        assert!(!report.results[0].has_failed());
        assert_eq!(self.runs("job").len(), before + 2);

        let path = format!("/queues/failed?name={queue}");
        let failed =
            async || serde_json::from_str::<FailedJobs>(&self.agent.get(&path).await.1).unwrap();
        let FailedJobs { total, jobs, .. } = failed().await;
        let job = &jobs[0];
        assert_eq!(
            (job.tenant.as_deref(), &*job.failure.message),
            (Some("north"), "the report has no paper")
        );
        files.edit(|file| file["guard"]["requests"] = json!({}));
        self.both_tenants_run().await;
        for (id, left) in [(Some(&job.id), total - 1), (None, 0)] {
            files.edit(|file| {
                file["queues"]["retries"] =
                    json!([{"jobs": {"queue": queue, "id": id}, "until": job.failure.at}]);
            });
            until("the retry", BOOT, async || {
                (failed().await.total == left).then_some(())
            })
            .await;
        }
        let ran_twice = |id: &str| {
            self.runs("job")
                .iter()
                .filter(|run| run["id"] == id)
                .count()
                == 2
        };
        self.until("second attempts", |_| {
            jobs.iter().all(|job| ran_twice(&job.id))
        })
        .await;
    }

    /// Waits until the first rollout is over. Before that, the guard restores a schedule sooner than the app.
    async fn rolled_out(&self) {
        self.until("the end of the rollout", |status| {
            status.guard.as_ref().is_some_and(|guard| !guard.rolling)
        })
        .await;
    }

    async fn schedules_return_to_an_empty_redis(&self) {
        self.rolled_out().await;
        let () = self.redis.run(&["FLUSHALL"]);
        self.until("a warning", |status| {
            status
                .more_problems
                .iter()
                .any(|problem| problem.reason == ProblemKind::SchedulesRestored)
        })
        .await;
        self.both_tenants_run().await;
    }

    async fn another_name_in_the_build_is_reported(&self) {
        self.stage
            .files
            .edit(|file| file["app"]["name"] = json!("typo"));
        self.until("a warning", |status| {
            status
                .more_problems
                .iter()
                .any(|problem| problem.message.contains("write it in app.name"))
        })
        .await;
    }

    async fn a_long_job_outlasts_the_signal(&mut self) {
        self.tell("hold", "\nnorth\n");
        let is_held = |report: &ScheduleStatus, since: Timestamp| {
            !report.runs.is_empty() && report.next > Some(since)
        };
        let settled = Timestamp::now() + Duration::from_secs(3);
        self.report(Health::Ok, |report| is_held(report, settled))
            .await;
        self.pod.terminate();
        // Both frameworks end their process five seconds after the signal.
        let limit = Timestamp::now() + Duration::from_secs(6);
        until("the limit of the framework", BOOT, async || {
            (Timestamp::now() > limit).then_some(())
        })
        .await;
        self.tell("hold", "");
        self.pod.exit().await;
        assert_eq!(
            self.redis
                .run::<Vec<String>>(&["KEYS", "*schedule:repeat:*:lock"]),
            [""; 0]
        );
    }
}
