//! Takes over a native schedule of the real `CabloyJS` 4 backend while the app runs, for two tenants.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::harness::{Agent, RARELY_MS, SOON, Stage, schedule};
use cabloy_testkit::cabloy::{self, APP, Pod, Project};
use cabloy_testkit::events::{Tick, ticks};
use cabloy_testkit::mariadb::MariaDb;
use cabloy_testkit::redis::Redis;
use cabloy_testkit::{require, wait};
use serde_json::json;

/// Interval between two ticks, in milliseconds.
const EVERY: i64 = 2_000;

const NATIVE: &str = "fx-probe.night";

const TENANTS: [&str; 2] = ["", "south"];

const KEY: &str = "whsec_C2FVsBQIhrscChlQIMV+b5sSYspob7oD";

/// Timeout for several ticks. On a busy machine, agents lose leases and the app responds slowly.
const TICKS: Duration = Duration::from_mins(5);

/// Pods of the app, each with an agent.
struct World {
    stage: Stage,
    project: Project,
    database: MariaDb,
    key_file: PathBuf,
}

struct Member {
    agent: Agent,
    pod: Pod,
}

impl World {
    async fn new() -> Self {
        let stage = Stage::new(1);
        stage.files.role(
            "queue",
            &json!({"host": "127.0.0.1", "port": stage.redis[0].addr().port(), "db": 0}),
        );
        stage.files.edit(|file| {
            file["app"]["name"] = json!(APP);
            file["app"]["framework"] = json!("cabloy4");
            file["app"]["health"] = json!({"http": {"method": "POST", "path": cabloy::HEALTH}});
            file["revisions"] = json!({"old": {"outdated": true}, "new": {}});
        });
        let key_file = stage.dir().join("key");
        std::fs::write(&key_file, KEY).unwrap();
        let project = Project::new();
        project.add_agent_module();
        let database = cabloy::database().await;
        let values = "('south', '', '{}', 0)";
        let _ = database.query(&format!(
            "insert into {APP}.aInstance (name, title, config, disabled) values {values}"
        ));
        Self {
            stage,
            project,
            database,
            key_file,
        }
    }

    fn redis(&self) -> &Redis {
        &self.stage.redis[0]
    }

    /// Adds a schedule with `takesOver` to the agents' files.
    fn take_over(&self) {
        self.stage.files.edit(|file| {
            let mut schedule = schedule("night", EVERY);
            schedule["takesOver"] = json!(NATIVE);
            schedule["overlap"] = json!("BufferAll");
            schedule["target"] = json!({"bean": {
                "path": "/api/cabloy/agent/run", "module": "fx-probe", "name": "schedule.report", "tenants": "All",
            }});
            file["schedules"] = json!([schedule]);
            file["takeover"] = json!({
                "role": "queue", "prefix": format!("bull_{APP}:queue"), "queue": "||a-base||schedule",
            });
        });
    }

    /// Starts a pod with an agent, and waits until it is ready. `every` is the interval of its native schedule.
    async fn start(&self, hash: &str, every: i64, takes_over: &[&str]) -> Member {
        let boot = self.stage.dir().join(format!("boot-{hash}"));
        std::fs::create_dir(&boot).unwrap();
        let file =
            json!({"app": APP, "framework": "cabloy4", "roles": [], "takesOver": takes_over});
        std::fs::write(boot.join("boot.json"), file.to_string()).unwrap();
        let preload = Path::new(env!("CARGO_MANIFEST_DIR")).join("../preload/preload.cjs");
        let config = json!({
            "modules": {
                "fx-probe": {"schedules": {"night": {"bean": "report", "repeat": {"every": every}}}},
                "cabloy-agent": {"keyFile": self.key_file},
            },
            // With the default debounce, the second pod would skip adding its schedules.
            "queue": {"startup": {"debounce": 1}},
        });
        let builder = self
            .project
            .pod(hash, &self.database, self.redis().addr())
            .config(&config);
        let builder = builder.env("CABLOY_BOOT_DIR", boot.to_str().unwrap());
        let mut pod = builder
            .env("NODE_OPTIONS", format!("--require {}", preload.display()))
            .spawn()
            .unwrap();
        let start = self
            .stage
            .agent_beside(&format!("shop-web-{hash}-x2x4z"), pod.port());
        let agent = start.revision(hash).signing_key(&self.key_file).start();
        pod.until_ready().await;
        Member { agent, pod }
    }

    /// Returns the tenants whose queues contain the native schedule.
    fn present(&self) -> Vec<&'static str> {
        let is_in = |tenant: &&str| {
            let queue = if tenant.is_empty() { "-" } else { tenant };
            let key = format!("bull_{APP}:queue:{queue}||a-base||schedule:repeat");
            let keys: Vec<String> = self.redis().run(&["ZRANGE", &key, "0", "-1"]);
            keys.iter().any(|key| key.contains(NATIVE))
        };
        TENANTS.into_iter().filter(is_in).collect()
    }
}

/// Waits until there are `count` more ticks of each tenant.
async fn more(what: &str, count: usize, ticks: impl Fn() -> Vec<Tick>) {
    let of = |tenant: &str| ticks().iter().filter(|(_, of)| of == tenant).count();
    let begin = TENANTS.map(of);
    wait::until(what, TICKS, async || {
        let counts = TENANTS.map(of);
        let enough = counts
            .iter()
            .zip(begin)
            .all(|(now, begin)| *now >= begin + count);
        if enough {
            Ok(())
        } else {
            Err(format!("{counts:?} after {begin:?}"))
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "e2e"]
async fn a_takeover_puts_one_tick_at_risk() {
    require!(cabloy::available());
    let world = World::new().await;
    let mut old = world.start("old", EVERY, &[]).await;
    more("the app to run its schedule", 2, || {
        ticks(&old.pod.events()).0
    })
    .await;

    world.take_over();
    more("the agent to run the ticks", 3, || {
        ticks(&old.pod.events()).1
    })
    .await;
    assert_eq!(world.present(), [""; 0]);
    let (own, called) = ticks(&old.pod.events());
    for tenant in TENANTS {
        let of = |ticks: &[Tick]| -> Vec<i64> {
            let ticks = ticks.iter().filter(|(_, of)| of == tenant);
            ticks.map(|(tick, _)| *tick).collect()
        };
        // The app may have missed earlier ticks. All ticks since its last one must exist.
        let own_last = *of(&own).iter().max().unwrap();
        let ran = [vec![own_last], of(&called)].concat();
        let once: BTreeSet<_> = ran.iter().copied().collect();
        let first = once.first().unwrap();
        let last = once.last().unwrap();
        let due = usize::try_from((last - first) / EVERY).unwrap() + 1;
        let missing = due - once.len();
        let repeated = ran.len() - once.len();
        assert!(missing + repeated <= 1, "{tenant:?}: {own:?} {called:?}");
    }

    // New pods do not add the native schedule. An old pod adds it again, and the agent removes it.
    let new = world
        .start("new", EVERY, &[NATIVE, "fx-probe.nowhere", "nowhere.night"])
        .await;
    assert_eq!(world.present(), [""; 0]);
    old.agent.drain();
    old.pod.terminate();
    old.pod.exit().await;
    let removed = async |agent: &Agent| {
        let removed = agent
            .metric("cabloy_agent_native_schedules_removed_total")
            .await;
        removed.parse::<f64>().unwrap()
    };
    new.agent
        .until("it leads", |status| {
            status
                .election
                .as_ref()
                .is_some_and(|election| election.leading)
        })
        .await;
    // At a tick, the new pod would remove the native schedule itself, perhaps before the agent does.
    let reverted = world.start("undone", RARELY_MS, &[]).await;
    wait::until("what it has added to be removed", SOON, async || {
        // On a busy machine, the lease can pass to the other agent.
        let removed = removed(&new.agent).await + removed(&reverted.agent).await;
        let present = world.present();
        if removed >= 1.0 && present.is_empty() {
            Ok(())
        } else {
            Err(format!("{removed}, {present:?}"))
        }
    })
    .await;
    more("the agents to go on", 2, || {
        ticks(&[new.pod.events(), reverted.pod.events()].concat()).1
    })
    .await;
    assert_eq!(world.present(), [""; 0]);
}
