//! Tests of how the leader reads native schedules. The real `BullMQ` versions of `CabloyJS` 4 and Vona add and run them.

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use crate::election_harness::masters;
use cabloy_agent::bullmq::schedule::ScheduleJob;
use cabloy_agent::native::schedules::state::{Snapshot, WatchState};
use cabloy_agent::native::schedules::store::{Keys, Store};
use cabloy_agent::redis::dial::Connection;
use cabloy_agent::redis::role_connections::RoleConnections;
use cabloy_model::enums::Framework;
use cabloy_model::files::agent_config::Guard;
use cabloy_testkit::npm;
use cabloy_testkit::process::{child_command, spawn};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::{require, wait};
use serde_json::{Value, json};

/// Way in which each framework stores its schedules.
const CABLOY4: Kind = Kind {
    framework: Framework::Cabloy4,
    name: "cabloy4",
    queue: "-||a-base||schedule",
};
const VONA: Kind = Kind {
    framework: Framework::Vona,
    name: "vona",
    queue: "-||a-schedule.queue.schedule",
};

#[derive(Clone, Copy)]
struct Kind {
    framework: Framework,
    name: &'static str,
    queue: &'static str,
}

impl Kind {
    fn store(self, token: u64) -> Store {
        let guard: Guard = serde_json::from_value(json!({
            "role": "queue", "prefix": "bull_shop:queue", "queue": &self.queue[1..],
            "startups": {"role": "cache", "keys": "cache_shop:*:a-base:startupDebounce:*"},
        }))
        .unwrap();
        Store::new(Keys::new(&guard, self.framework), token)
    }
}

/// `BullMQ` and the leader on the same queue.
struct Bench {
    kind: Kind,
    server: Redis,
    connection: Connection,
    store: Store,
}

impl Bench {
    async fn new(kind: Kind) -> Self {
        let server = Redis::start();
        let roles = RoleConnections::default();
        let master = &masters([&server])[0];
        let connection = wait::until("a connection", Duration::from_mins(1), async || {
            roles.connection("queue", master).await
        })
        .await;
        Self {
            kind,
            server,
            connection,
            store: kind.store(7),
        }
    }

    fn command(&self, args: &[&str]) -> Command {
        let mut node = child_command("node");
        node.arg(npm::fixture("libraries/cabloyjs").join("repeat.mjs"))
            .arg(self.kind.name)
            .arg(self.server.addr().port().to_string())
            .args(args);
        node.env("NODE_PATH", npm::modules("libraries/cabloyjs"));
        node
    }

    /// Runs a command of `BullMQ`.
    fn bullmq(&self, args: &[&str]) -> Value {
        let output = self.command(args).output().unwrap();
        assert!(
            output.status.success(),
            "{args:?}: {}",
            String::from_utf8_lossy(&output.stderr)
        );
        serde_json::from_slice(&output.stdout).unwrap()
    }

    /// Returns what a new leader observes.
    async fn observe(&mut self) -> Snapshot {
        let state = WatchState::default();
        self.store
            .observe(&mut self.connection, &state)
            .await
            .unwrap()
    }

    /// Returns the job that it finds of each schedule.
    async fn find(&mut self) -> Vec<ScheduleJob> {
        self.observe().await.queues[self.kind.queue].found.clone()
    }

    fn key(&self, name: &str) -> String {
        format!("bull_shop:queue:{}:{name}", self.kind.queue)
    }

    /// Returns the hash of a job or another key.
    fn job(&self, id: &str) -> BTreeMap<String, String> {
        self.server.run(&["HGETALL", &self.key(id)])
    }
}

/// A `BullMQ` worker process.
struct Worker(Child);

impl Worker {
    fn start(bench: &Bench) -> (Self, impl Iterator<Item = Value> + use<>) {
        let mut command = bench.command(&["work"]);
        command.stdout(Stdio::piped());
        let mut process = spawn(command).unwrap();
        let output = BufReader::new(process.stdout.take().unwrap());
        (
            Self(process),
            output
                .lines()
                .map_while(Result::ok)
                .map(|line| serde_json::from_str(&line).unwrap()),
        )
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        // Both calls fail only if the process has already ended.
        _ = self.0.kill();
        _ = self.0.wait();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_of_each_schedule_gives_the_next_tick_that_bullmq_has() {
    require!(npm::available());
    for (kind, name, repeat) in [
        (CABLOY4, ".shop.nightly", r#"{"every":1728000000}"#),
        (
            CABLOY4,
            ".shop.nightly",
            r#"{"cron":"0 3 1 1 *","tz":"Asia/Shanghai"}"#,
        ),
        (
            VONA,
            ".shop.schedule.nightly",
            r#"{"pattern":"0 3 1 1 *","tz":"Asia/Shanghai"}"#,
        ),
        (
            VONA,
            ".shop.schedule.nightly",
            r#"{"pattern":"0 3 1 1 *","limit":5,"endDate":"2100-01-01T00:00:00.000Z"}"#,
        ),
    ] {
        let mut bench = Bench::new(kind).await;
        let id = bench.bullmq(&["add", name, repeat]);
        let snapshot = bench.observe().await;
        let queue = &snapshot.queues[kind.queue];
        let [ScheduleJob { key, template }] = &queue.found[..] else {
            panic!("{repeat}: {queue:?}");
        };
        let tick = template.next_after(snapshot.now, None).unwrap();
        assert_eq!(queue.schedules, [(key.clone(), tick)].into(), "{repeat}");
        assert_eq!(json!(format!("{}{tick}", template.id_prefix)), id);
        assert_eq!(template.data(), json!({"about": name}).to_string());
    }
}

/// Without a job, the leader would not know the limit, and would call the schedule overdue for ever.
#[tokio::test(flavor = "multi_thread")]
async fn a_schedule_that_has_ended_before_the_first_poll_is_known_by_its_last_job() {
    require!(npm::available());
    let mut bench = Bench::new(CABLOY4).await;
    bench.bullmq(&["add", ".shop.twice", r#"{"every":200,"limit":2}"#]);
    let (_worker, _done) = Worker::start(&bench);
    wait::until("both runs", Duration::from_mins(1), async || {
        bench.server.run::<u32>(&["ZCARD", &bench.key("completed")]) == 2
    })
    .await;
    let keys: Vec<_> = bench.find().await.into_iter().map(|job| job.key).collect();
    assert_eq!(keys, [".shop.twice::::200"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn old_jobs_are_removed_but_for_so_many() {
    require!(npm::available());
    let mut bench = Bench::new(CABLOY4).await;
    bench.bullmq(&["add", ".shop.often", r#"{"every":200}"#]);
    bench.find().await;
    let (worker, done) = Worker::start(&bench);
    let ids: Vec<_> = done
        .take(6)
        .map(|event| event["job"].as_str().unwrap().to_owned())
        .collect();
    drop(worker);
    let key = bench.key("completed");
    let completed = || -> Vec<String> { bench.server.run(&["ZRANGE", &key, "0", "-1"]) };
    let before = completed();
    assert!(before.len() >= 5, "{before:?}");
    let removed = bench
        .store
        .trim(&mut bench.connection, "completed", 2)
        .await
        .unwrap();
    assert_eq!(usize::try_from(removed), Ok(before.len() - 2));
    assert_eq!(completed(), before[before.len() - 2..]);
    assert!(bench.job(&ids[0]).is_empty() && !bench.job(before.last().unwrap()).is_empty());
    assert_eq!(
        bench
            .store
            .trim(&mut bench.connection, "completed", 2)
            .await
            .unwrap(),
        0
    );
    assert_eq!(
        bench
            .store
            .trim(&mut bench.connection, "failed", 0)
            .await
            .unwrap(),
        0
    );
}

#[tokio::test]
async fn the_state_of_many_tenants_is_saved_in_parts_and_loaded_whole() {
    let Bench {
        server,
        mut connection,
        mut store,
        ..
    } = Bench::new(VONA).await;
    let template = json!({"ids": "repeat:a:", "name": "a", "data": "x".repeat(50_000), "options": {"repeat": {"every": 5}}});
    let queue = json!({"templates": {"a": template}, "declared": {}});
    let queues = (0..40)
        .map(|tenant| {
            (
                tenant.to_string(),
                serde_json::from_value(queue.clone()).unwrap(),
            )
        })
        .collect();
    let mut state = WatchState { queues };
    let writes = || {
        let report: String = server.run(&["INFO", "commandstats"]);
        let calls = report.split_once("cmdstat_hget:calls=").unwrap().1;
        calls.split_once(',').unwrap().0.parse::<u32>().unwrap()
    };
    assert_eq!(store.save(&mut connection, &state).await, Ok(None));
    assert_eq!(writes(), 7);

    let mut next = VONA.store(8);
    assert_eq!(next.load(&mut connection).await.unwrap(), state);
    assert_eq!(next.save(&mut connection, &state).await, Ok(None));
    assert_eq!(writes(), 7);

    let before = state.clone();
    state.queues.remove("3");
    assert_eq!(next.save(&mut connection, &state).await, Ok(None));
    assert_eq!(
        VONA.store(7).save(&mut connection, &before).await,
        Ok(Some(8))
    );
    assert_eq!(next.load(&mut connection).await.unwrap(), state);
    let text: String = server.run(&["HGET", "bull_shop:queue:cabloy-agent:guard", "queue 0"]);
    assert_eq!(serde_json::from_str::<Value>(&text).unwrap(), queue);
}

/// Releases up to 0.7.0 also stored the phases of rollouts, and what each revision declares.
#[tokio::test]
async fn an_earlier_state_keeps_its_templates_and_its_count() {
    let mut bench = Bench::new(VONA).await;
    let hash = "bull_shop:queue:cabloy-agent:guard";
    let template =
        json!({"ids": "repeat:a:", "name": "a", "data": "{}", "options": {"repeat": {"every": 5}}});
    let last = json!({"queue": "q", "key": "a:::5", "at": "2026-12-31T03:00:00Z", "next": "2026-12-31T03:00:05Z"});
    for (field, value) in [
        ("token", json!(3)),
        ("revisions", json!({"new": {"Rolling": 5}, "old": "Old"})),
        ("journal", json!({"put_back": 4, "last": [last]})),
        (
            "queue q",
            json!({"templates": {"a:::5": template}, "declared": {"new": {"a": "a:::5"}}}),
        ),
    ] {
        let () = bench.server.run(&["HSET", hash, field, &value.to_string()]);
    }

    let state = bench.store.load(&mut bench.connection).await.unwrap();
    assert_eq!(
        json!(state.queues["q"].templates),
        json!({"a:::5": template})
    );
    assert_eq!(
        bench.store.save(&mut bench.connection, &state).await,
        Ok(None)
    );
    let log = bench.observe().await.restore_log;
    assert_eq!((log.restored, json!(log.last)), (4, json!([last])));
}
