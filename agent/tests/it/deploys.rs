//! A pod that is not ready changes nothing for the pods that are, on `CabloyJS` 4 and on Vona.

mod app;

use std::collections::BTreeSet;
use std::fs;

use cabloy_crds::agent_status::AgentStatus;
use cabloy_crds::problem::{ProblemKind, Severity};
use cabloy_testkit::cabloy::{BOOT, Pod};
use cabloy_testkit::events::{self, Event, tick_of};
use cabloy_testkit::wait::until;
use jiff::Timestamp;
use serde_json::{Value, json};

use self::app::App;
use crate::harness::{Agent, Stage};

const TENANTS: [&str; 2] = ["", "north"];

/// Timetables that have no tick in common.
const EVEN: &str = "*/2 * * * * *";
const ODD: &str = "1-59/2 * * * * *";

/// Number of jobs that the old pod adds while the new one is not ready.
const MAILS: usize = 20;

struct World {
    stage: Stage,
    app: App,
}

struct Member {
    pod: Pod,
    agent: Agent,
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_deploy_of_a_cabloy4_app_harms_neither_jobs_nor_schedules() {
    let mut world = World::new(App::cabloy4().await);
    let _last = world.deploys_and_restarts().await;
    // The framework itself runs the schedules of a disabled tenant.
    assert!(
        world
            .events("stock")
            .iter()
            .any(|tick| tick.more["tenant"] == "gone")
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "nightly"]
async fn nightly_a_deploy_of_a_vona_app_harms_neither_jobs_nor_schedules() {
    let mut world = World::new(App::vona());
    let _last = world.deploys_and_restarts().await;
    assert_eq!(
        world.events("rare").len(),
        TENANTS.len(),
        "only the first start runs it"
    );

    let invalid = world.deploy("r4", &json!({"stock": "61 * * * *"}));
    let status = invalid.until("the error", |status| {
        let message = status.app.message.as_deref().unwrap_or_default();
        message.contains("schedule shop-release:stock is invalid")
    });
    assert!(!status.await.ready);
    world.runs_on("stock", "r3", EVEN).await;
}

impl World {
    fn new(app: App) -> Self {
        let stage = Stage::new(1);
        let server = json!({"host": "127.0.0.1", "port": stage.redis[0].addr().port(), "db": 0});
        stage.files.role("queue", &server);
        stage.files.edit(|file| app.describe(file));
        Self { stage, app }
    }

    /// Returns the pod of the last release.
    async fn deploys_and_restarts(&mut self) -> Member {
        // No other pod can run the jobs for which the startups of the first one wait.
        let old = self.deploy("r1", &json!({"stock": EVEN, "prices": "*/3 * * * * *"}));
        self.runs_on("stock", "r1", EVEN).await;

        let broken = self.stage.dir().join("broken");
        fs::write(&broken, "").unwrap();
        let new = self.deploy("r2", &json!({"stock": ODD, "extra": EVEN}));
        self.an_unready_release_changes_nothing(&old).await;
        fs::remove_file(broken).unwrap();
        self.runs_on("stock", "r1", ODD).await;
        until_waiting("extra", [&old, &new]).await;
        until("the removed schedule to go", BOOT, async || {
            !self.is_stored("prices")
        })
        .await;

        self.make_newest("r1");
        self.runs_on("stock", "r2", EVEN).await;
        until_waiting("prices", [&old, &new]).await;
        self.make_newest("r2");
        self.runs_on("stock", "r1", ODD).await;
        assert!(self.events("extra").is_empty());
        old.assert_nothing_has_failed().await;

        old.end().await;
        self.runs_on("extra", "r2", EVEN).await;
        new.until("the schedules of the release", |status| {
            let names: BTreeSet<_> = status
                .all_schedules()
                .map(|schedule| &*schedule.name)
                .collect();
            names.contains("app/shop-release.extra")
                && !names.contains("app/shop-release.prices")
                && !is_waiting("extra", status)
        })
        .await;
        new.assert_nothing_has_failed().await;

        new.end().await;
        let last = self.a_start_keeps_the_due_ticks().await;
        self.an_aborted_release_changes_nothing().await;
        self.assert_no_tick_twice();
        last
    }

    async fn an_unready_release_changes_nothing(&self, old: &Member) {
        until("a failed migration", BOOT, async || {
            !self.of_release("migrate", "r2").is_empty()
        })
        .await;
        for _ in 0..MAILS {
            let json = [("content-type", "application/json")];
            let answer = old
                .pod
                .post("/api/shop/release/work/push", &json, "{}")
                .await;
            assert_eq!(answer.unwrap().status, 200);
        }
        until("the jobs", BOOT, async || {
            self.events("mail").len() == MAILS
        })
        .await;
        assert_eq!(self.of_release("mail", "r1").len(), MAILS);

        self.runs_on("stock", "r1", EVEN).await;
        let before = self.events("prices").len();
        until("the schedule that the release removes", BOOT, async || {
            self.events("prices").len() > before
        })
        .await;
        assert!(self.of_release("stock", "r2").is_empty());
    }

    /// Starts a release after a time without pods. It changes one schedule, and leaves another as it is.
    async fn a_start_keeps_the_due_ticks(&mut self) -> Member {
        let redis = &self.stage.redis[0];
        let mut due = until("ticks to be due", BOOT, async || {
            let mut due = Vec::new();
            for (tenant, queue) in [("", "-"), ("north", "north")] {
                let keys: Vec<String> =
                    redis.run(&["KEYS", &format!("*:queue:{queue}||*schedule:repeat")]);
                let now = Timestamp::now().as_millisecond().to_string();
                let ticks: Vec<(String, i64)> =
                    redis.run(&["ZRANGEBYSCORE", &keys[0], "0", &now, "WITHSCORES"]);
                for name in ["stock", "extra"] {
                    let (_, tick) = ticks.iter().find(|(key, _)| key.contains(name))?;
                    due.push((name, tenant, *tick));
                }
            }
            Some(due)
        })
        .await;

        // A server that role `queue` has left lists schedules without a job.
        let delayed: Vec<String> = redis.run(&["KEYS", "*:queue:north||*schedule:delayed"]);
        let ids: Vec<String> = redis.run(&["ZRANGE", &delayed[0], "0", "-1"]);
        let jobs = ids.iter().map(|id| (id, delayed[0].replace("delayed", id)));
        for (id, key) in jobs.filter(|(_, key)| {
            redis
                .run::<String>(&["HGET", key, "name"])
                .contains("extra")
        }) {
            let _: u32 = redis.run(&["ZREM", &delayed[0], id]);
            let _: u32 = redis.run(&["DEL", &key]);
        }
        due.retain(|(name, tenant, _)| (*name, *tenant) != ("extra", "north"));

        let member = self.deploy("r3", &json!({"stock": EVEN, "extra": EVEN}));
        self.runs_on("stock", "r3", EVEN).await;
        self.runs_on("extra", "r3", EVEN).await;
        for (name, tenant, tick) in due {
            assert!(
                self.ticks(name, tenant).contains(&tick),
                "{name} of {tenant:?} at {tick}"
            );
        }
        member
    }

    /// Kubelet updates no file of a terminating pod, so this one still takes its release for the newest.
    async fn an_aborted_release_changes_nothing(&mut self) {
        let slow = self.stage.dir().join("slow");
        fs::write(&slow, "").unwrap();
        let aborted = self.deploy("aborted", &json!({"stock": ODD, "extra": EVEN}));
        until("the migration", BOOT, async || {
            !self.of_release("migrate", "aborted").is_empty()
        })
        .await;

        aborted.agent.drain();
        fs::remove_file(slow).unwrap();
        aborted
            .until("the end of the migration", |status| status.ready)
            .await;
        self.runs_on("stock", "r3", EVEN).await;
        aborted.end().await;
        self.runs_on("stock", "r3", EVEN).await;
    }

    fn assert_no_tick_twice(&self) {
        for (name, tenant) in ["stock", "prices", "extra"]
            .iter()
            .flat_map(|name| TENANTS.map(|tenant| (name, tenant)))
        {
            let ticks = self.ticks(name, tenant);
            let distinct: BTreeSet<_> = ticks.iter().collect();
            assert_eq!(
                ticks.len(),
                distinct.len(),
                "{name} of {tenant:?}: {ticks:?}"
            );
        }
    }

    fn make_newest(&self, release: &str) {
        self.stage.files.edit(|file| {
            file["revisions"][release] = json!({"startups": {"migrate": release}});
            for (hash, revision) in file["revisions"].as_object_mut().unwrap() {
                revision["outdated"] = json!(hash != release);
            }
        });
    }

    /// Starts the pod of a new release, which has these cron patterns by name.
    fn deploy(&mut self, release: &str, schedules: &Value) -> Member {
        self.make_newest(release);
        let dir = self.stage.dir();
        let state = dir.join(format!("state-{release}"));
        let env = vec![
            ("CABLOY_STATE_DIR", state.display().to_string()),
            // The comparison with Redis must not repair what a start has overlooked.
            ("CABLOY_RECONCILE_MS", "3600000".to_owned()),
            ("FX_SHARED", dir.display().to_string()),
            ("FX_RELEASE", release.to_owned()),
            ("FX_SCHEDULES", schedules.to_string()),
        ];
        let pod = self.app.spawn(release, self.stage.redis[0].addr(), env);
        let agent = self.stage.agent_beside(release, pod.port());
        let agent = agent.revision(release).hasten("queues").start();
        Member { pod, agent }
    }

    /// Returns whether Redis has the schedule for any tenant.
    fn is_stored(&self, name: &str) -> bool {
        let redis = &self.stage.redis[0];
        let sets: Vec<String> = redis.run(&["KEYS", "*schedule:repeat"]);
        let members = |set: &String| redis.run::<Vec<String>>(&["ZRANGE", set, "0", "-1"]);
        sets.iter().flat_map(members).any(|key| key.contains(name))
    }

    fn events(&self, kind: &str) -> Vec<Event> {
        let mut events = events::read(&self.stage.dir().join("work"));
        events.retain(|event| event.kind == kind);
        events
    }

    fn of_release(&self, kind: &str, release: &str) -> Vec<Event> {
        let mut events = self.events(kind);
        events.retain(|event| event.more["release"] == release);
        events
    }

    fn ticks(&self, name: &str, tenant: &str) -> Vec<i64> {
        let runs = self.events(name).into_iter();
        let runs = runs.filter(|run| run.more["tenant"] == tenant);
        runs.map(|run| tick_of(run.more["job"].as_str().unwrap()))
            .collect()
    }

    /// Waits until the last two ticks of each tenant are new and follow `timetable`, and `release` has run such a tick.
    async fn runs_on(&self, name: &str, release: &str, timetable: &str) {
        let since = Timestamp::now().as_millisecond();
        let fits = |tick: i64| tick > since && (tick % 2_000 == 0) == (timetable == EVEN);
        until(
            &format!("{name} to run in {release} at {timetable}"),
            BOOT,
            async || {
                let ticks = TENANTS.map(|tenant| self.ticks(name, tenant));
                let follow = ticks.iter().all(|ticks| {
                    ticks
                        .last_chunk::<2>()
                        .is_some_and(|last| last.iter().all(|tick| fits(*tick)))
                });
                let runs = self.of_release(name, release);
                let has_run = runs
                    .iter()
                    .any(|run| fits(tick_of(run.more["job"].as_str().unwrap())));
                (follow && has_run)
                    .then_some(())
                    .ok_or(format!("{ticks:?}"))
            },
        )
        .await;
    }
}

fn is_waiting(name: &str, status: &AgentStatus) -> bool {
    status.more_problems.iter().any(|problem| {
        problem.reason == ProblemKind::ScheduleWaiting && problem.message.contains(name)
    })
}

/// Either agent may lead.
async fn until_waiting(name: &str, [one, other]: [&Member; 2]) {
    until(&format!("{name} to wait"), BOOT, async || {
        is_waiting(name, &one.agent.status().await) || is_waiting(name, &other.agent.status().await)
    })
    .await;
}

impl Member {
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

    async fn assert_nothing_has_failed(&self) {
        let status = self.agent.status().await;
        assert!(
            status.all_schedules().all(|schedule| schedule.failed == 0),
            "{}",
            json!(status)
        );
        let mut problems = status.problems.iter().chain(&status.more_problems);
        assert!(
            problems.all(|problem| problem.reason.severity() == Severity::Hint),
            "{}",
            json!(status)
        );
        assert_eq!(status.guard.map_or(0, |guard| guard.restored), 0);
    }

    /// Stops the pod as kubelet does.
    async fn end(mut self) {
        self.agent.drain();
        self.pod.terminate();
        self.pod.exit().await;
        self.agent.terminate();
        self.agent.exit().await;
    }
}
