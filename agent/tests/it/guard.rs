//! Tests of native schedules during rolling updates and quick replacements, with the real `CabloyJS` 4 backend. Without
//! the guard they are lost, and with it they stay.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::harness::{Agent, Stage};
use crate::native_schedules::{assert_none_twice, jobs, restored};
use cabloy_testkit::cabloy::{self, APP, BOOT, Event, Pod, Project};
use cabloy_testkit::mariadb::MariaDb;
use cabloy_testkit::redis::Redis;
use cabloy_testkit::{require, wait};
use serde_json::{Value, json};
use tokio::time::sleep;

/// Number of schedules. Whether an old pod deletes a schedule is a separate race for each of them.
const SCHEDULES: usize = 6;

/// Time during which pods of both revisions run. It is enough for two ticks.
const OVERLAP: Duration = Duration::from_secs(6);

/// Timeout for the guard to see the end of a rollout. It treats a pod as running for ten seconds after its end, and
/// another pod may need as long to start.
const SETTLED: Duration = Duration::from_mins(2);

/// Pods of the app, each with an agent.
struct Rig {
    stage: Stage,
    project: Project,
    database: MariaDb,
    debounce: u64,
    guarded: bool,
    /// Number of worker processes in each pod.
    workers: u32,
    /// Subdomains of the tenants. Each tenant has all schedules.
    instances: Vec<&'static str>,
    /// Events of pods that have ended.
    past: Vec<Event>,
}

struct PodProcess {
    agent: Agent,
    pod: Pod,
}

impl Rig {
    async fn new(guarded: bool, debounce: u64) -> Self {
        let stage = Stage::new(1);
        let client = json!({"host": "127.0.0.1", "port": stage.redis[0].addr().port(), "db": 0});
        let mut cache = client.clone();
        cache["keyPrefix"] = json!(format!("cache_{APP}:"));
        stage.files.role("queue", &client);
        stage.files.role("cache", &cache);
        stage.files.edit(|file| {
            file["app"]["name"] = json!(APP);
            file["app"]["framework"] = json!("cabloy4");
            file["app"]["health"] = json!({"http": {"method": "POST", "path": cabloy::HEALTH}});
            file["revisions"] = json!({});
        });
        let database = cabloy::database().await;
        let workers = 1;
        let instances = vec![""];
        Self {
            stage,
            project: Project::new(),
            database,
            debounce,
            guarded,
            workers,
            instances,
            past: Vec::new(),
        }
    }

    /// Sets the number of worker processes, and adds a tenant.
    fn with(mut self, workers: u32, tenant: &'static str) -> Self {
        self.workers = workers;
        self.instances.push(tenant);
        // `CabloyJS` loads schedules only for tenants that have received a request before.
        let row = format!(
            "insert into {APP}.aInstance (name, title, config) values ('{tenant}', \
             '{tenant}', '{{}}')"
        );
        let _ = self.database.query(&row);
        self
    }

    fn redis(&self) -> &Redis {
        &self.stage.redis[0]
    }

    /// Starts the first pod of a new revision, whose schedules have the interval `every`.
    async fn roll(&self, number: u64, every: u64) -> PodProcess {
        let hash = format!("r{number}");
        self.stage.files.edit(|file| {
            if let Some(before) = file["revisions"].as_object_mut() {
                before.values_mut().for_each(|revision| revision["outdated"] = json!(true));
            }
            file["revisions"][&hash] = json!({});
            if self.guarded {
                file["guard"] = json!({
                    "role": "queue", "prefix": format!("bull_{APP}:queue"), "queue": "||a-base||schedule",
                    "startups": {"role": "cache", "keys": format!("cache_{APP}:*:a-base:startupDebounce:*")},
                    "history": {"completed": 50, "failed": 50},
                });
            }
        });
        let schedules = (0..SCHEDULES).map(|index| {
            (
                format!("s{index}"),
                json!({"bean": "tick", "repeat": {"every": every}}),
            )
        });
        let mut schedules: serde_json::Map<String, Value> = schedules.collect();
        schedules.insert("tick".into(), json!({"disable": true}));
        let instances: Vec<_> = self
            .instances
            .iter()
            .map(|name| json!({"subdomain": name}))
            .collect();
        let config = json!({
            "instances": instances,
            "modules": {"fx-probe": {"schedules": schedules}},
            "queue": {"startup": {"debounce": self.debounce}},
        });
        let mut pod = self
            .project
            .pod(&hash, &self.database, self.redis().addr())
            .workers(self.workers)
            .config(&config);
        if self.guarded {
            // Without the preload, SIGTERM interrupts a running job. BullMQ then runs it again in another pod.
            pod = pod.preload(&json!({}));
        }
        let mut pod = pod.spawn().unwrap();
        // Kubelet also starts the agent first.
        let agent = self
            .stage
            .agent_beside(&format!("shop-web-{hash}-x2x4z"), pod.port())
            .revision(&hash)
            .start();
        pod.until_ready().await;
        PodProcess { agent, pod }
    }

    /// Stops a pod as kubelet does.
    async fn end(&mut self, mut member: PodProcess) {
        member.agent.drain();
        member.pod.terminate();
        member.pod.exit().await;
        member.agent.terminate();
        member.agent.exit().await;
        self.past.extend(member.pod.events());
    }

    /// Returns the existing schedules.
    fn schedules(&self) -> BTreeSet<String> {
        let of = |instance: &&str| -> BTreeSet<String> {
            let name = if instance.is_empty() { "-" } else { instance };
            self.redis().run(&[
                "ZRANGE",
                &format!("bull_{APP}:queue:{name}||a-base||schedule:repeat"),
                "0",
                "-1",
            ])
        };
        self.instances.iter().flat_map(of).collect()
    }

    /// Returns the expected schedules.
    fn keys(&self, every: u64) -> BTreeSet<String> {
        let of = |instance| {
            (0..SCHEDULES).map(move |index| format!("{instance}.fx-probe.s{index}::::{every}"))
        };
        self.instances.iter().flat_map(of).collect()
    }

    /// Waits until exactly the schedules with this interval exist. A worker that runs an old schedule adds its next tick, so
    /// `CabloyJS` removes some of them only at that tick.
    async fn old_schedules_gone(&self, every: u64) {
        wait::until("the old schedules to go", BOOT, async || {
            let there = self.schedules();
            if there == self.keys(every) {
                Ok(())
            } else {
                Err(format!("{there:?}"))
            }
        })
        .await;
    }

    /// Waits until the guard sees pods of only one revision.
    async fn settled(&self, member: &PodProcess) {
        wait::until("one revision to be all there is", SETTLED, async || {
            let guard = member.agent.status().await.guard;
            guard.is_some_and(|guard| !guard.rolling && guard.schedules > 0)
        })
        .await;
    }

    /// Deletes a schedule of the new revision, as old pods do, until the guard has restored it.
    async fn delete_one(&self, pods: [&PodProcess; 2], every: u64) {
        let key = format!("bull_{APP}:queue:-||a-base||schedule:repeat");
        let schedule = format!(".fx-probe.s0::::{every}");
        let agents = pods.map(|pod| &pod.agent);
        let before = restored(agents).await;
        wait::until("a deleted schedule to be put back", SETTLED, async || {
            if restored(agents).await > before {
                return true;
            }
            let _: i64 = self.redis().run(&["ZREM", &key, &schedule]);
            false
        })
        .await;
    }

    /// Waits until the pod has run all its schedules twice more.
    async fn all_run(&self, member: &PodProcess) {
        let before = member.pod.events().len();
        wait::until("all schedules to be run", BOOT, async || {
            let events = member.pod.events();
            let runs = count(runs(&events[before..]));
            if runs.len() == SCHEDULES * self.instances.len()
                && runs.values().all(|times| *times >= 2)
            {
                Ok(())
            } else {
                Err(format!("{runs:?}"))
            }
        })
        .await;
    }

    /// Asserts that no tick ran twice.
    fn nothing_twice(&self, members: &[&PodProcess]) {
        let running = members.iter().flat_map(|member| member.pod.events());
        assert_none_twice(self.past.iter().cloned().chain(running));
    }
}

/// Returns the schedules that have run, as prefixes of their job IDs.
fn runs(events: &[Event]) -> Vec<String> {
    jobs(events)
        .iter()
        .map(|job| job.rsplit_once(':').unwrap().0.to_owned())
        .collect()
}

fn count(runs: Vec<String>) -> BTreeMap<String, usize> {
    let mut counts = BTreeMap::new();
    for run in runs {
        *counts.entry(run).or_default() += 1;
    }
    counts
}

/// Runs rolling updates one after another. Each one changes the interval of all schedules, for two tenants.
async fn rolling_updates(rounds: u64) {
    let mut world = Rig::new(true, 10_000).await.with(2, "acme");
    let mut old = world.roll(1, 2_000).await;
    let mut restored = 0;
    let mut kept = 0;
    for round in 0..rounds {
        world.settled(&old).await;
        let every = if round % 2 == 0 { 3_000 } else { 2_000 };
        let new = world.roll(round + 2, every).await;
        world.delete_one([&old, &new], every).await;
        world.end(old).await;
        world.all_run(&new).await;
        world.settled(&new).await;
        world.old_schedules_gone(every).await;
        world.nothing_twice(&[&new]);
        let guard = new.agent.status().await.guard.unwrap();
        println!("round {round}: {} were put back", guard.restored - restored);
        restored = guard.restored;
        kept += world.keys(every).len();
        old = new;
    }
    println!("{kept} schedules through {rounds} rolling updates, {restored} times put back");
    let (_, metrics) = old.agent.get("/metrics").await;
    assert!(
        metrics.contains("cabloy_agent_native_schedules_put_back_total"),
        "{metrics}"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "nightly"]
async fn nightly_no_schedule_is_lost_in_rolling_updates() {
    require!(cabloy::available());
    rolling_updates(rounds()).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "nightly"]
async fn nightly_without_the_guard_a_rolling_update_loses_schedules() {
    require!(cabloy::available());
    let mut world = Rig::new(false, 1).await;
    let old = world.roll(1, 2_000).await;
    world.all_run(&old).await;
    let new = world.roll(2, 3_000).await;
    sleep(OVERLAP).await;
    world.end(old).await;
    let left = world.schedules();
    let lost = world.keys(3_000).difference(&left).count();
    println!("lost {lost} of {SCHEDULES}");
    assert!(lost > 0, "{left:?}");
    drop(new);
}

/// Replaces pods one after another as soon as they are ready, while the startup flags of the previous pod still exist.
async fn replacements(rounds: u64) {
    let mut world = Rig::new(true, 120_000).await;
    let mut old = world.roll(1, 2_000).await;
    for round in 0..rounds {
        world.end(old).await;
        let every = if round % 2 == 0 { 3_000 } else { 2_000 };
        let new = world.roll(round + 2, every).await;
        for startup in ["startup.once", "startup.inst"] {
            let runs = new
                .pod
                .events()
                .iter()
                .filter(|event| event.kind == startup)
                .count();
            assert_eq!(runs, 1, "round {round}: {startup}");
        }
        world.old_schedules_gone(every).await;
        world.all_run(&new).await;
        assert_eq!(world.schedules(), world.keys(every), "round {round}");
        world.nothing_twice(&[&new]);
        old = new;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "nightly"]
async fn nightly_no_schedule_is_lost_in_quick_replacements() {
    require!(cabloy::available());
    replacements(rounds()).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "nightly"]
async fn nightly_without_the_guard_a_quick_replacement_loses_all_schedules() {
    require!(cabloy::available());
    let mut world = Rig::new(false, 120_000).await;
    let old = world.roll(1, 2_000).await;
    world.end(old).await;
    let new = world.roll(2, 3_000).await;
    wait::until("all schedules to be lost", BOOT, async || {
        let there = world.schedules();
        if there.is_empty() {
            Ok(())
        } else {
            Err(format!("{there:?}"))
        }
    })
    .await;
    assert!(
        new.pod
            .events()
            .iter()
            .all(|event| event.kind != "startup.once"),
        "nor are its startups run"
    );
}

/// Returns the number of rounds: 2, or `ROUNDS`. Set it after a change of the guard.
fn rounds() -> u64 {
    std::env::var("ROUNDS").map_or(2, |rounds| rounds.parse().unwrap())
}
