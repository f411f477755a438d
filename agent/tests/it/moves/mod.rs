//! Tests of moves to another Redis server: jobs of the real `BullMQ` of `CabloyJS` 4 and Vona, keys, and messages.

mod copies;
mod evidence;
mod failover;
mod first_pass;
mod foreign_keys;
mod generic;
mod native_results;
mod plain_rollouts;
mod property;
mod tenants;
mod ticks;
mod wrong_edits;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::harness::{Agent, RARELY_MS, SOON, Stage};
use crate::targets::App;
use cabloy_model::role_move::RoleMoveProgress;
use cabloy_testkit::port::free_port;
use cabloy_testkit::redis::Redis;
use cabloy_testkit::wait;
use serde_json::{Value, json};

/// Frameworks with their test queues.
const FRAMEWORKS: [(&str, &str); 2] = [
    ("cabloy4", "bull_shop:queue:-||shop-report||render"),
    ("vona", "bull_shop:queue:-||shop-report.queue.render"),
];

/// Timeout for thousands of jobs on a busy machine.
const MANY: Duration = Duration::from_mins(3);

/// Two servers of a role, and agents that know of a move.
struct World {
    stage: Stage,
    old: Redis,
    new: Redis,
    data: Value,
}

fn client(port: u16) -> Value {
    json!({"host": "127.0.0.1", "port": port, "db": 0})
}

fn jobs() -> Value {
    json!({"jobs": {"prefix": "bull_shop:queue"}})
}

impl World {
    fn new(framework: &str, data: Value) -> Self {
        Self::with(framework, data, Redis::start(), Redis::start())
    }

    fn with(framework: &str, data: Value, old: Redis, new: Redis) -> Self {
        let stage = Stage::new(1);
        stage
            .files
            .edit(|file| file["app"]["framework"] = json!(framework));
        Self {
            stage,
            old,
            new,
            data,
        }
    }

    /// Writes the move into the agents' files.
    fn edit(&self, rolling: bool) {
        let from = self.old.addr().port();
        let to = self.new.addr().port();
        self.edit_between(&client(from), &client(to), rolling);
    }

    fn edit_between(&self, from: &Value, to: &Value, rolling: bool) {
        let role_move = json!({"id": 7, "role": "own", "data": self.data, "from": from, "to": to, "rolling": rolling});
        self.stage
            .files
            .edit(|file| file["moves"] = json!([role_move]));
    }

    /// Returns a client with a user that has only the permissions that the guide lists, and then `more`.
    fn user(&self, server: &Redis, port: u16, more: &[&str]) -> Value {
        let guide = include_str!("../../../../docs/guides/redis.md");
        let (_, command) = guide.split_once("redis-cli ACL SETUSER shop").unwrap();
        let (rules, _) = command.split_once("```").unwrap();
        let rules = rules
            .split([' ', '\n', '\\', '\''])
            .filter(|rule| !rule.is_empty());
        let mut set = vec!["ACL", "SETUSER", "shop", "on", ">secret"];
        set.extend(rules.chain(more.iter().copied()));
        let () = server.run(&set);
        let password = self.stage.dir().join("shop-password");
        std::fs::write(&password, "secret").unwrap();
        json!({"host": "127.0.0.1", "port": port, "db": 0, "username": "shop", "password": {"$file": password}})
    }

    /// Waits until an agent reports that all data has moved.
    async fn done(&self, agent: &Agent) -> RoleMoveProgress {
        reported(agent, |progress| progress.done).await
    }
}

async fn reported(agent: &Agent, wanted: impl Fn(&RoleMoveProgress) -> bool) -> RoleMoveProgress {
    let status = agent
        .until("a move", |status| status.moves.iter().any(&wanted))
        .await;
    status.moves.into_iter().find(wanted).unwrap()
}

/// Waits until an agent reports an error that contains `text`.
async fn refused(agent: &Agent, text: &str) -> RoleMoveProgress {
    let has_text = |progress: &RoleMoveProgress| {
        progress
            .error
            .as_ref()
            .is_some_and(|error| error.contains(text))
    };
    let progress = reported(agent, has_text).await;
    assert!(!progress.done, "{progress:?}");
    progress
}

/// Returns how many times each job ran, by its name and ID.
fn runs(app: &App) -> BTreeMap<String, usize> {
    let mut runs = BTreeMap::new();
    for line in app.said().iter().filter(|line| line["did"].is_string()) {
        *runs
            .entry(line["name"].as_str().unwrap().to_owned())
            .or_default() += 1;
    }
    runs
}

fn once(names: &[&str]) -> BTreeMap<String, usize> {
    names.iter().map(|name| ((*name).to_owned(), 1)).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn waiting_jobs_of_each_state_run_once_on_the_new_server() {
    for (framework, queue) in FRAMEWORKS {
        let world = World::new(framework, jobs());
        let mut before = App::start(framework, &world.old).await;
        before
            .tell(json!({"add": ["stalled", {}, {"hangs": world.old.addr().port()}]}))
            .await;
        before
            .until("a job hangs", |line| line["hangs"].is_string())
            .await;
        before.tell(json!({"stop": null})).await;
        for job in [
            json!(["first", {}, {"pages": 1}]),
            json!(["second", {}, {"pages": 2}]),
            json!(["urgent", {"priority": 1}]),
            json!(["own", {"jobId": "own", "attempts": 3}]),
            json!(["soon", {"delay": 100}]),
            json!(["later", {"delay": 3_600_000, "jobId": "later"}]),
            json!(["tick", {"repeat": {"every": RARELY_MS}}]),
        ] {
            before.tell(json!({ "add": job })).await;
        }
        before.tell(json!({"flow": ["parent", "child"]})).await;
        drop(before);
        let locks: Vec<String> = world.old.run(&["KEYS", "*:lock"]);
        assert_eq!(locks.len(), 1);
        let _: i64 = world.old.run(&["DEL", &locks[0]]);
        world.old.snapshot();
        let due: String = world
            .old
            .run(&["ZSCORE", &format!("{queue}:delayed"), "later"]);

        // The counter of the new server begins at 1 too. So these jobs have IDs of jobs on the old one.
        let mut after = App::start(framework, &world.new).await;
        after.tell(json!({"add": ["new", {}]})).await;
        after.tell(json!({"add": ["newer", {}]})).await;
        world.edit(false);
        let agent = world.stage.agent("a").start();
        let progress = world.done(&agent).await;
        assert_eq!((progress.moved, progress.left), (10, 0), "{framework}");
        let names = [
            "stalled", "first", "second", "urgent", "own", "soon", "parent", "child", "new",
            "newer",
        ];
        wait::until("all jobs to run", SOON, async || {
            let runs = runs(&after);
            if runs.len() == names.len() {
                Ok(())
            } else {
                Err(format!("{runs:?}"))
            }
        })
        .await;
        let second = after
            .said()
            .into_iter()
            .find(|line| line["name"] == "second");
        assert_eq!(second.unwrap()["data"], json!({"pages": 2}));
        let job = after.tell(json!({"job": "own"})).await;
        assert_eq!(job["opts"]["attempts"], 3);
        let due_now: String = world
            .new
            .run(&["ZSCORE", &format!("{queue}:delayed"), "later"]);
        assert_eq!(due_now, due);

        // The old server comes back with all its jobs, and another agent repeats the move.
        let state: Vec<String> = world.new.run(&["KEYS", "*:cabloy-agent:move:7:state"]);
        let _: i64 = world.new.run(&["HDEL", &state[0], "done"]);
        agent.kill();
        world.old.restart_from_snapshot();
        let agent = world.stage.agent("b").start();
        assert_eq!(world.done(&agent).await.moved, 10);
        after.tell(json!({"add": ["last", {}]})).await;
        after
            .until("the last job", |line| line["name"] == "last")
            .await;
        let mut expected = once(&names);
        expected.extend(once(&["last"]));
        assert_eq!(runs(&after), expected, "{framework}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_paused_queue_stays_paused() {
    for (framework, _) in FRAMEWORKS {
        let world = World::new(framework, jobs());
        let mut before = App::start(framework, &world.old).await;
        before.tell(json!({"pause": null})).await;
        before.tell(json!({"add": ["old", {}]})).await;
        drop(before);
        let mut after = App::start(framework, &world.new).await;
        world.edit(false);
        let agent = world.stage.agent("a").start();
        world.done(&agent).await;
        after.tell(json!({"add": ["new", {}]})).await;
        let counts = after.tell(json!({"counts": null})).await;
        assert_eq!(counts["paused"], 2, "{framework}: {counts}");
        assert_eq!(runs(&after), once(&[]));
        after.tell(json!({"resume": null})).await;
        for name in ["old", "new"] {
            after.until(name, |line| line["name"] == name).await;
        }
        assert_eq!(runs(&after), once(&["old", "new"]), "{framework}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "nightly"]
async fn nightly_no_job_is_lost_or_doubled_if_agents_are_killed() {
    const JOBS: u64 = 3_000;
    for (framework, _) in FRAMEWORKS {
        let world = World::new(framework, jobs());
        let mut before = App::start(framework, &world.old).await;
        before.tell(json!({"stop": null})).await;
        before.tell(json!({ "fill": JOBS })).await;
        drop(before);
        let mut after = App::start(framework, &world.new).await;
        after.tell(json!({"add": ["own", {}]})).await;
        world.edit(false);
        let moved = || {
            let keys: Vec<String> = world.new.run(&["KEYS", "*:cabloy-agent:move:7:state"]);
            let moved = keys
                .first()
                .map(|key| world.new.run(&["HGET", key, "moved"]));
            moved.unwrap_or(0_u64)
        };
        let mut killed_at = BTreeSet::new();
        for name in ["a", "b", "c"] {
            let before = moved();
            let agent = world.stage.agent(name).uid("same").start();
            wait::until("some jobs to move", MANY, async || {
                moved() > before || moved() == JOBS
            })
            .await;
            agent.kill();
            killed_at.insert(moved());
        }
        println!("{framework}: killed after {killed_at:?} jobs");
        let agent = world.stage.agent("d").uid("same").start();
        assert_eq!(world.done(&agent).await.moved, JOBS);
        let numbers = || {
            let lines = after.said();
            lines
                .iter()
                .filter(|line| line["did"].is_string())
                .filter_map(|line| line["data"]["n"].as_u64())
                .collect::<Vec<_>>()
        };
        wait::until("all jobs to run", MANY, async || {
            numbers().len() as u64 >= JOBS
        })
        .await;
        let mut numbers = numbers();
        numbers.sort_unstable();
        assert!(numbers.into_iter().eq(0..JOBS), "{framework}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sessions_are_copied_and_follow_the_app() {
    let data = json!({"keys": {"patterns": ["auth_shop:*"]}});
    let world = World::new("cabloy4", data);
    let old = &world.old;
    let new = &world.new;
    for user in ["ann", "bob", "eve", "joe"] {
        let key = format!("auth_shop:1:{user}");
        let _: String = old.run(&["SET", &key, "token", "PX", "600000"]);
    }
    let _: i64 = old.run(&["HSET", "auth_shop:hash", "field", "value"]);
    let _: String = old.run(&["SET", "cache_shop:other", "x"]);
    let _: String = new.run(&["SET", "auth_shop:1:eve", "newer"]);
    let get = |server: &Redis, user: &str| -> Option<String> {
        server.run(&["GET", &format!("auth_shop:1:{user}")])
    };
    world.edit(true);
    let agent = world.stage.agent("a").start();
    let progress = reported(&agent, |progress| progress.moved == 4).await;
    assert!(!progress.done);
    assert_eq!(get(new, "ann").as_deref(), Some("token"));
    let left: i64 = new.run(&["PTTL", "auth_shop:1:ann"]);
    assert!((1..=600_000).contains(&left), "{left}");
    assert_eq!(get(new, "eve").as_deref(), Some("newer"));
    let other: bool = new.run(&["EXISTS", "cache_shop:other"]);
    assert!(!other);

    // One user logs out through an old pod and another through a new one, and a third one logs in again.
    let _: i64 = old.run(&["DEL", "auth_shop:1:ann"]);
    let _: i64 = new.run(&["DEL", "auth_shop:1:bob"]);
    let _: String = old.run(&["SET", "auth_shop:1:joe", "again", "PX", "600000"]);
    wait::until("the copies to follow", SOON, async || {
        get(new, "ann").is_none() && get(new, "joe").as_deref() == Some("again")
    })
    .await;
    let _: String = old.run(&["SET", "auth_shop:1:kim", "late", "PX", "600000"]);
    world.edit(false);
    assert_eq!(world.done(&agent).await.moved, 5);
    let sessions = ["ann", "bob", "eve", "joe", "kim"].map(|user| get(new, user));
    let sessions = sessions.each_ref().map(Option::as_deref);
    assert_eq!(
        sessions,
        [None, None, Some("newer"), Some("again"), Some("late")]
    );

    // Nobody needs the old server any more.
    let _: i64 = new.run(&["DEL", "auth_shop:1:joe"]);
    old.kill();
    let next = world.stage.agent("b").start();
    agent.kill();
    let progress = world.done(&next).await;
    assert_eq!((progress.moved, progress.error), (5, None));
    assert_eq!(get(new, "joe"), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn broadcasts_arrive_once_on_both_servers() {
    let data = json!({"messages": {"channel": "broadcast_shop:"}});
    let world = World::new("cabloy4", data);
    let mut before = App::start("cabloy4", &world.old).await;
    let mut after = App::start("cabloy4", &world.new).await;
    world.edit(true);
    let agents = ["a", "b"].map(|name| world.stage.agent(name).uid(name).start());
    let subscribers = |server: &Redis| -> u64 {
        let count: (String, u64) = server.run(&["PUBSUB", "NUMSUB", "broadcast_shop:"]);
        count.1
    };
    // The test app has two subscriptions.
    let relayed = async || subscribers(&world.old) == 3 && subscribers(&world.new) == 3;
    wait::until("an agent to relay", SOON, relayed).await;
    let lease = "broadcast_shop:cabloy-agent:move:7:lease";
    let relay: String = world.new.run(&["GET", lease]);
    let relay = usize::from(relay == "b");
    let received = |app: &App| {
        let lines = app.said();
        lines
            .iter()
            .filter(|line| line.get("heard").is_some())
            .map(|line| line["heard"]["data"].to_string())
            .collect::<Vec<_>>()
    };
    // The second message has the same text as the first one.
    let mut expected = Vec::new();
    for number in [1, 1, 2, 3, 4, 5] {
        before.tell(json!({"emit": {"old": number}})).await;
        after.tell(json!({"emit": {"new": number}})).await;
        expected.extend([
            json!({"old": number}).to_string(),
            json!({"new": number}).to_string(),
        ]);
    }
    expected.sort();
    for app in [&before, &after] {
        wait::until("all broadcasts", SOON, async || {
            received(app).len() >= expected.len()
        })
        .await;
    }
    // The relay has no more messages if it relays one that was sent later.
    before.tell(json!({"emit": "last"})).await;
    after
        .until("the last one", |line| line["heard"]["data"] == "last")
        .await;
    expected.push("\"last\"".to_owned());
    expected.sort();
    for app in [&before, &after] {
        wait::until("the last one", SOON, async || {
            received(app).len() >= expected.len()
        })
        .await;
        let mut received = received(app);
        received.sort();
        assert_eq!(received, expected);
    }
    let progress = reported(&agents[relay], |progress| progress.moved == 13).await;
    assert!(!progress.done);

    agents[relay].drain();
    let next = |line: &Value| line["heard"]["data"] == "next";
    wait::until("the other agent to relay", SOON, async || {
        after.tell(json!({"emit": "next"})).await;
        before.said().iter().any(next)
    })
    .await;
    world.edit(false);
    world.done(&agents[1 - relay]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_server_is_reported_and_blocks_no_other_move() {
    let world = World::new("cabloy4", jobs());
    let to = client(world.new.addr().port());
    let lost = free_port().unwrap();
    let of = |id: u64, from: u16, data: Value| json!({"id": id, "role": "queue", "data": data, "from": client(from), "to": to});
    let keys = json!({"keys": {"patterns": ["auth_shop:*"]}});
    let moves = json!([
        of(1, lost, jobs()),
        of(2, world.old.addr().port(), keys),
        // The old server is the new one.
        of(3, world.new.addr().port(), jobs()),
    ]);
    let _: i64 = world.new.run(&["LPUSH", "bull_shop:queue:q:wait", "1"]);
    world.stage.files.edit(|file| file["moves"] = moves);
    let agent = world.stage.agent("a").start();
    for id in [2, 3] {
        let progress = reported(&agent, |progress| progress.id == id && progress.done).await;
        assert_eq!(progress.moved, 0);
    }
    let progress = reported(&agent, |progress| progress.error.is_some()).await;
    assert_eq!((progress.id, progress.done), (1, false));
    let error = progress.error.unwrap();
    let said = format!("no connection to 127.0.0.1:{lost}/0");
    assert!(error.starts_with(&said), "{error}");
    let waiting: i64 = world.new.run(&["LLEN", "bull_shop:queue:q:wait"]);
    assert_eq!(waiting, 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn the_relay_keeps_its_connections_from_being_idle() {
    let data = json!({"messages": {"channel": "broadcast_shop:"}});
    let world = World::new("cabloy4", data);
    world.edit(true);
    let _agent = world.stage.agent("a").start();
    wait::until("pings to the old server", SOON, async || {
        let stats: String = world.old.run(&["INFO", "commandstats"]);
        let pings = stats
            .split("cmdstat_ping:calls=")
            .nth(1)
            .and_then(|rest| rest.split(',').next()?.parse().ok());
        pings >= Some(6)
    })
    .await;
}
