//! Tests of schedules that the guard restores or that are taken over. The real `BullMQ` versions of `CabloyJS` 4 and
//! Vona add, list and run them.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use crate::election_harness::masters;
use cabloy_agent::bullmq::schedule::{Job, ScheduleJob};
use cabloy_agent::bullmq::version::BullMqVersion;
use cabloy_agent::native::schedules::state::{GuardState, QueueSnapshot};
use cabloy_agent::native::schedules::store::{Keys, Restore, RestoreLog, Store};
use cabloy_agent::native::takeover::NativeSchedules;
use cabloy_agent::redis::dial::Connection;
use cabloy_agent::redis::role_connections::RoleConnections;
use cabloy_model::enums::Framework;
use cabloy_model::files::agent_config::Guard;
use cabloy_testkit::npm;
use cabloy_testkit::process::{child_command, spawn};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::{require, wait};
use jiff::Timestamp;
use serde_json::{Value, json};

/// Way in which each framework stores its schedules.
const CABLOY4: Kind = Kind {
    framework: Framework::Cabloy4,
    name: "cabloy4",
    queue: "-||a-base||schedule",
    waits: "cmd=brpoplpush",
};
const VONA: Kind = Kind {
    framework: Framework::Vona,
    name: "vona",
    queue: "-||a-schedule.queue.schedule",
    waits: "cmd=bzpopmin",
};

#[derive(Clone, Copy)]
struct Kind {
    framework: Framework,
    name: &'static str,
    queue: &'static str,
    /// Last command of an idle worker, as CLIENT LIST shows it.
    waits: &'static str,
}

impl Kind {
    fn version(self) -> BullMqVersion {
        BullMqVersion::of(self.framework)
    }

    fn store(self, token: u64) -> Store {
        let guard: Guard = serde_json::from_value(json!({
            "role": "queue", "prefix": "bull_shop:queue", "queue": &self.queue[1..],
            "startups": {"role": "cache", "keys": "cache_shop:*:a-base:startupDebounce:*"},
        }))
        .unwrap();
        Store::new(Keys::new(&guard, self.framework), token)
    }

    fn next_job(self, found: &ScheduleJob) -> Job {
        let now = Timestamp::now().as_millisecond();
        found
            .template
            .job(
                self.version(),
                found.template.next_after(now, None).unwrap(),
                now,
            )
            .unwrap()
    }
}

/// `BullMQ` and the guard on the same queue.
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

    /// Returns the guard's view of the queue, including jobs that were added since its last poll.
    async fn poll(&mut self) -> QueueSnapshot {
        let mut seen = self
            .store
            .observe(&mut self.connection, &GuardState::default(), Some(0))
            .await
            .unwrap();
        seen.queues.remove(self.kind.queue).unwrap()
    }

    /// Returns the job that was added last.
    async fn added(&mut self) -> ScheduleJob {
        self.poll().await.added.pop().unwrap().found.unwrap()
    }

    /// Returns the existing schedules, as the guard finds them.
    async fn find(&mut self) -> Vec<ScheduleJob> {
        let seen = self
            .store
            .observe(&mut self.connection, &GuardState::default(), None)
            .await
            .unwrap();
        seen.queues[self.kind.queue].found.clone()
    }

    async fn restore(&mut self, found: &ScheduleJob, job: &Job) -> Restore {
        let now = Timestamp::now().as_millisecond();
        self.store
            .restore(
                &mut self.connection,
                self.kind.queue,
                &found.key,
                &found.template,
                job,
                now,
            )
            .await
            .unwrap()
    }

    fn key(&self, name: &str) -> String {
        format!("bull_shop:queue:{}:{name}", self.kind.queue)
    }

    /// Returns the hash of a job or another key.
    fn job(&self, id: &str) -> BTreeMap<String, String> {
        self.server.run(&["HGETALL", &self.key(id)])
    }

    fn delayed(&self) -> Vec<String> {
        self.server
            .run(&["ZRANGE", &self.key("delayed"), "0", "-1"])
    }

    /// Waits until a worker is idle. Only an idle worker blocks with this command.
    async fn until_idle(&self) {
        wait::until("the worker to wait", Duration::from_mins(1), async || {
            let clients: String = self.server.run(&["CLIENT", "LIST"]);
            clients.contains(self.kind.waits)
        })
        .await;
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
#[ignore = "e2e"]
async fn restored_jobs_match_bullmq() {
    require!(npm::available());
    let mut bench = Bench::new(CABLOY4).await;
    for repeat in [
        r#"{"every":1728000000}"#,
        r#"{"cron":"0 3 1 1 *","tz":"Asia/Shanghai"}"#,
    ] {
        let id = bench.bullmq(&["add", ".shop.nightly", repeat]);
        let id = id.as_str().unwrap();
        let listed = bench.bullmq(&["list"]);
        let theirs = bench.job(id);
        let found = bench.find().await.pop().unwrap();
        bench.bullmq(&["remove", &found.key]);
        assert_eq!(
            (bench.bullmq(&["list"]), bench.delayed()),
            (json!([]), vec![])
        );

        let job = bench.kind.next_job(&found);
        assert_eq!(job.id, id, "the tick that BullMQ would have taken");
        assert_eq!(bench.restore(&found, &job).await, Restore::Done);
        assert_eq!(
            (bench.bullmq(&["list"]), bench.delayed()),
            (listed, vec![id.to_owned()])
        );
        let ours = bench.job(id);
        assert_eq!(essence(&ours), essence(&theirs), "{repeat}");
        // `BullMQ` must recognize the restored job as its own.
        assert_eq!(bench.bullmq(&["add", ".shop.nightly", repeat]), json!(id));
        assert_eq!(bench.delayed(), [id]);
        bench.bullmq(&["remove", &found.key]);
        assert_eq!(bench.delayed(), [""; 0], "BullMQ removes it as its own");
    }
}

/// Returns a job or schedule without the fields that depend on the time of its creation.
fn essence(hash: &BTreeMap<String, String>) -> (BTreeMap<String, String>, Value) {
    let mut hash = hash.clone();
    let mut options: Value = hash
        .remove("opts")
        .map_or(Value::Null, |text| serde_json::from_str(&text).unwrap());
    for own in ["delay", "timestamp", "ic"] {
        hash.remove(own);
        options.as_object_mut().unwrap().remove(own);
    }
    options["repeat"]
        .as_object_mut()
        .map(|repeat| repeat.remove("count"));
    (hash, options)
}

#[tokio::test(flavor = "multi_thread")]
async fn restored_jobs_match_the_bullmq_of_vona() {
    require!(npm::available());
    let mut bench = Bench::new(VONA).await;
    let name = ".shop.schedule.nightly";
    for repeat in [
        r#"{"every":1728000000}"#,
        r#"{"pattern":"0 3 1 1 *","tz":"Asia/Shanghai"}"#,
        r#"{"pattern":"0 3 1 1 *","limit":5,"endDate":"2100-01-01T00:00:00.000Z"}"#,
    ] {
        let id = bench.bullmq(&["add", name, repeat]);
        let id = id.as_str().unwrap();
        let listed = bench.bullmq(&["list"]);
        let theirs = bench.job(id);
        let schedule = bench.job(&format!("repeat:{name}"));
        let seen = bench.poll().await;
        let found = seen.added.last().unwrap().found.clone().unwrap();
        let tick = id.rsplit_once(':').unwrap().1.parse().unwrap();
        assert_eq!(
            seen.schedules.get(&found.key),
            Some(&tick),
            "{repeat}: {:?}",
            seen.schedules
        );
        bench.bullmq(&["remove", name]);
        assert_eq!(bench.bullmq(&["list"]), json!([]));

        // A schedule with `every` ran its first job immediately, and that job still exists.
        let now = Timestamp::now().as_millisecond();
        let next = if tick > now {
            tick
        } else {
            found.template.next_after(now, Some(tick)).unwrap()
        };
        let job = found.template.job(bench.kind.version(), next, now).unwrap();
        assert_eq!(bench.restore(&found, &job).await, Restore::Done);
        assert_eq!(bench.delayed(), std::slice::from_ref(&job.id));
        assert_eq!(
            essence(&bench.job(&format!("repeat:{name}"))),
            essence(&schedule),
            "{repeat}"
        );
        let mut wanted = essence(&theirs);
        wanted.1["jobId"] = json!(job.id);
        if tick > now {
            assert_eq!(job.id, id, "the tick that BullMQ would have taken");
        }
        assert_eq!(essence(&bench.job(&job.id)), wanted, "{repeat}");
        let mut listed = listed;
        listed[0]["next"] = json!(next);
        listed[0]["iterationCount"] = json!(2);
        assert_eq!(bench.bullmq(&["list"]), listed);
        let marker: Vec<String> =
            bench
                .server
                .run(&["ZRANGE", &bench.key("marker"), "0", "-1", "WITHSCORES"]);
        assert!(
            marker.ends_with(&["1".into(), next.to_string()]),
            "{marker:?}"
        );

        bench.bullmq(&["remove", name]);
        assert_eq!(bench.delayed(), [""; 0], "BullMQ removes it as its own");
        let _: i64 = bench.server.run(&["DEL", &bench.key("wait")]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn another_version_is_replaced() {
    require!(npm::available());
    let mut bench = Bench::new(VONA).await;
    let name = ".shop.schedule.nightly";
    // Both have the same next tick, so their jobs have the same ID.
    let [wanted, other] = [
        r#"{"pattern":"0 3 1 1 *"}"#,
        r#"{"pattern":"0 3 1 1 *","tz":"UTC"}"#,
    ];
    bench.bullmq(&["add", name, wanted]);
    let found = bench.find().await.pop().unwrap();
    let job = bench.kind.next_job(&found);
    assert_eq!(bench.restore(&found, &job).await, Restore::Exists);
    bench.bullmq(&["add", name, other]);
    assert_ne!(bench.find().await.pop().unwrap().key, found.key);
    assert_eq!(bench.restore(&found, &job).await, Restore::Done);
    assert_eq!(bench.find().await.pop().unwrap().key, found.key);
    assert_eq!(bench.delayed(), [job.id]);
    assert!(!bench.job(&format!("repeat:{name}")).contains_key("tz"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn an_idle_worker_runs_a_restored_schedule_at_its_ticks() {
    require!(npm::available());
    for (kind, name) in [(CABLOY4, ".shop.often"), (VONA, ".shop.schedule.often")] {
        let mut bench = Bench::new(kind).await;
        bench.bullmq(&["add", name, r#"{"every":1000}"#]);
        let found = bench.added().await;
        bench.bullmq(&["remove", kind.version().repeat_member(&found.key)]);
        // With Vona, the first job has already started. With `CabloyJS` 4, the list contains only a marker.
        let waiting: Vec<String> = bench.server.run(&["LRANGE", &bench.key("wait"), "0", "-1"]);
        let begun = waiting
            .iter()
            .filter(|id| id.starts_with("repeat:"))
            .count();
        let (_worker, done) = Worker::start(&bench);
        let mut done = done.skip(begun);
        bench.until_idle().await;
        let now = Timestamp::now().as_millisecond();
        let tick = found.template.next_after(now + 1_000, None).unwrap();
        let job = found.template.job(kind.version(), tick, now).unwrap();
        assert_eq!(bench.restore(&found, &job).await, Restore::Done);
        let first = done.next().unwrap();
        assert_eq!(
            (&first["job"], &first["data"]),
            (&json!(job.id), &json!({"about": name})),
            "{name}"
        );
        assert!(first["at"].as_i64().unwrap() >= job.tick, "{first}");
        let tick = |line: Value| {
            let id = line["job"].as_str().unwrap();
            let tick = id.strip_prefix(&*found.template.id_prefix).unwrap();
            tick.parse::<i64>().unwrap()
        };
        let ticks: Vec<_> = std::iter::once(job.tick)
            .chain(done.take(2).map(tick))
            .collect();
        // After a stall, `BullMQ` leaves out ticks.
        let is_next = |pair: &[i64]| pair[1] > pair[0] && (pair[1] - pair[0]) % 1_000 == 0;
        assert!(ticks.windows(2).all(is_next), "{ticks:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn it_is_restored_once_and_only_by_the_newest_leader() {
    require!(npm::available());
    for (kind, name, repeat) in [
        (CABLOY4, ".shop.nightly", r#"{"every":1728000000}"#),
        (VONA, ".shop.schedule.nightly", r#"{"pattern":"0 3 1 1 *"}"#),
    ] {
        let mut bench = Bench::new(kind).await;
        bench.bullmq(&["add", name, repeat]);
        let found = bench.find().await.pop().unwrap();
        let member = kind.version().repeat_member(&found.key);
        let job = kind.next_job(&found);
        assert_eq!(bench.restore(&found, &job).await, Restore::Exists);
        bench.bullmq(&["remove", member]);
        assert_eq!(bench.restore(&found, &job).await, Restore::Done);
        assert_eq!(bench.restore(&found, &job).await, Restore::Exists);

        // The job exists, but the schedule does not. So the job has run or is running.
        let _: i64 = bench.server.run(&["ZREM", &bench.key("repeat"), member]);
        assert_eq!(bench.restore(&found, &job).await, Restore::TickTaken);
        let later = found.template.next_after(job.tick, Some(job.tick)).unwrap();
        let later = found.template.job(kind.version(), later, job.tick).unwrap();
        bench.store = kind.store(6);
        assert_eq!(bench.restore(&found, &later).await, Restore::Fenced(7));
        bench.store = kind.store(8);
        assert_eq!(bench.restore(&found, &later).await, Restore::Done);

        bench.bullmq(&["remove", member]);
        let meta = bench.key("meta");
        let version: Option<String> = bench.server.run(&["HGET", &meta, "version"]);
        let _: i64 = bench
            .server
            .run(&["HSET", &meta, "version", "bullmq:6.0.0"]);
        let unknown = Restore::NoQueue {
            key: meta.clone(),
            found: "queue of bullmq:6.0.0".into(),
        };
        assert_eq!(bench.restore(&found, &later).await, unknown);
        let version = version.unwrap_or_default();
        let _: i64 = bench.server.run(&["HSET", &meta, "version", &version]);

        let _: i64 = bench.server.run(&["DEL", &bench.key("delayed")]);
        let _: String = bench.server.run(&["SET", &bench.key("delayed"), "x"]);
        let no_queue = Restore::NoQueue {
            key: bench.key("delayed"),
            found: "string".into(),
        };
        let events: i64 = bench.server.run(&["XLEN", &bench.key("events")]);
        assert_eq!(bench.restore(&found, &later).await, no_queue);
        assert_eq!(
            bench.server.run::<i64>(&["XLEN", &bench.key("events")]),
            events,
            "nothing was changed"
        );
    }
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

#[tokio::test(flavor = "multi_thread")]
async fn a_native_schedule_that_is_taken_over_is_removed_and_no_other() {
    require!(npm::available());
    for (kind, repeat) in [
        (CABLOY4, r#"{"every":1728000000}"#),
        (VONA, r#"{"pattern":"0 3 1 1 *"}"#),
    ] {
        let mut bench = Bench::new(kind).await;
        let jobs = |name: &str| format!(".{}", kind.version().job_name(name));
        bench.bullmq(&["add", &jobs("shop.nightly"), repeat]);
        let other = bench.bullmq(&["add", &jobs("shop.nightly2"), repeat]);
        let place =
            json!({"role": "queue", "prefix": "bull_shop:queue", "queue": &kind.queue[1..]});
        let place = serde_json::from_value(place).unwrap();
        let mut schedules = NativeSchedules::new(&place, kind.version());
        let natives = BTreeSet::from(["shop.nightly", "shop.nowhere"]);
        for removed in [1, 0] {
            let result = schedules.remove(&mut bench.connection, &natives).await;
            assert_eq!(result.unwrap(), removed);
        }
        let left = bench.bullmq(&["list"]);
        assert_eq!(left.as_array().unwrap().len(), 1, "{left}");
        assert_eq!(left[0]["name"], json!(jobs("shop.nightly2")));
        assert_eq!(bench.delayed(), [other.as_str().unwrap()]);
    }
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
    let mut state = GuardState::default();
    let log = RestoreLog::default();
    state.queues = (0..40)
        .map(|tenant| {
            (
                tenant.to_string(),
                serde_json::from_value(queue.clone()).unwrap(),
            )
        })
        .collect();
    let writes = || {
        let report: String = server.run(&["INFO", "commandstats"]);
        let calls = report.split_once("cmdstat_hget:calls=").unwrap().1;
        calls.split_once(',').unwrap().0.parse::<u32>().unwrap()
    };
    assert_eq!(store.save(&mut connection, &state, &log).await, Ok(None));
    assert_eq!(writes(), 7);

    let mut next = VONA.store(8);
    assert_eq!(next.load(&mut connection).await.unwrap().0, state);
    assert_eq!(next.save(&mut connection, &state, &log).await, Ok(None));
    assert_eq!(writes(), 7);

    let before = state.clone();
    state.queues.remove("3");
    assert_eq!(next.save(&mut connection, &state, &log).await, Ok(None));
    assert_eq!(
        VONA.store(7).save(&mut connection, &before, &log).await,
        Ok(Some(8))
    );
    assert_eq!(next.load(&mut connection).await.unwrap().0, state);
    let text: String = server.run(&["HGET", "bull_shop:queue:cabloy-agent:guard", "queue 0"]);
    assert_eq!(serde_json::from_str::<Value>(&text).unwrap(), queue);
}

#[tokio::test]
async fn a_long_rollout_yields_only_the_first_and_the_last_job_of_each_schedule() {
    let mut bench = Bench::new(CABLOY4).await;
    let events = bench.key("events");
    let repeat = bench.key("repeat");
    let () = bench
        .server
        .run(&["HSET", &bench.key("meta"), "opts.maxLenEvents", "10000"]);
    for count in 1..=5 {
        for name in [".shop.a", ".shop.b"] {
            let id = format!("repeat:{name}:{count}");
            let key = format!("{name}::::1");
            let options = json!({"repeat": {"every": 1, "count": count}}).to_string();
            let job = bench.key(&id);
            let () = bench.server.run(&[
                "HSET", &job, "name", name, "data", "{}", "opts", &options, "rjk", &key,
            ]);
            let () = bench.server.run(&["ZADD", &repeat, "5", &key]);
            let () = bench
                .server
                .run(&["XADD", &events, "*", "event", "added", "jobId", &id]);
        }
    }
    let ids: Vec<_> = bench
        .poll()
        .await
        .added
        .into_iter()
        .map(|added| added.id)
        .collect();
    assert_eq!(
        ids,
        ["a:1", "b:1", "a:5", "b:5"].map(|job| format!("repeat:.shop.{job}"))
    );
}
