//! A test environment of Redis servers and agent processes. Each agent has its own test app.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use cabloy_testkit::pod::{self, Apps};
pub use cabloy_testkit::pod::{Agent, Answer, Call, Pod, SOON};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::{http, wait};
use serde_json::{Value, json};
use tempfile::TempDir;

/// Duration of a lease, in tests that wait until it expires.
pub const TTL_MS: u64 = 1_500;

/// Interval of a schedule that must not tick during a test. An hourly one would tick at the full hour.
pub const RARELY_MS: i64 = 20 * 86_400_000;

/// Returns a schedule that calls `/<name>` at an interval.
pub fn schedule(name: &str, every_ms: i64) -> Value {
    json!({
        "name": name, "everyMs": every_ms, "timeZone": "UTC", "overlap": "Skip", "jitterMs": 0, "timeoutMs": 20_000,
        "onTimeout": "Fail", "retry": {"limit": 0, "initialDelayMs": 50, "factor": 2.0, "maxDelayMs": 1_000},
        "suspend": false, "target": {"http": {"path": format!("/{name}"), "method": "POST", "body": {"name": name}}}
    })
}

/// Returns a startup task that calls `/<name>` once per revision, and keeps pods unready until then.
pub fn startup(name: &str) -> Value {
    json!({
        "name": name, "run": "OncePerRevision", "after": [], "gate": "Ready", "timeoutMs": 60_000,
        "retry": {"limit": 0, "initialDelayMs": 50, "factor": 2.0, "maxDelayMs": 1_000},
        "target": {"http": {"path": format!("/{name}"), "method": "POST"}}
    })
}

/// Returns the ticks of these calls, in milliseconds.
pub fn ticks(calls: &[Call]) -> BTreeSet<i64> {
    calls
        .iter()
        .map(|call| call.tick().as_millisecond())
        .collect()
}

/// Configuration files of all agents. Each agent has a folder with the layout of a projected volume.
#[derive(Debug)]
pub struct Files(Mutex<Contents>);

#[derive(Debug)]
struct Contents {
    file: Value,
    masters: Value,
    /// `client.json` of the other roles.
    roles: BTreeMap<String, Value>,
    /// Configuration folder and app port of each agent.
    agents: Vec<(PathBuf, u16)>,
}

impl Files {
    /// Changes `agent.json` for all agents, including those that start later.
    pub fn edit(&self, edit: impl FnOnce(&mut Value)) {
        let mut state = self.0.lock().unwrap();
        edit(&mut state.file);
        state.write();
    }

    /// Sets the file that contains the password of all masters.
    pub fn password(&self, file: &Path) {
        let mut state = self.0.lock().unwrap();
        for master in state.masters.as_array_mut().unwrap() {
            master["password"] = json!({"$file": file});
        }
        state.write();
    }

    /// Sets the Redis client of a role.
    pub fn role(&self, role: &str, client: &Value) {
        let mut state = self.0.lock().unwrap();
        state.roles.insert(role.to_owned(), client.clone());
        state.write();
    }

    /// Sets the port on which all agents call their app.
    pub fn app_port(&self, port: u16) {
        let mut state = self.0.lock().unwrap();
        for (_, app_port) in &mut state.agents {
            *app_port = port;
        }
        state.write();
    }

    fn add(&self, config_dir: &Path, app_port: u16) {
        let mut state = self.0.lock().unwrap();
        state.agents.push((config_dir.to_owned(), app_port));
        state.write();
    }
}

impl Contents {
    fn write(&self) {
        for (config_dir, app_port) in &self.agents {
            let mut file = self.file.clone();
            file["app"]["port"] = json!(app_port);
            let mut files = pod::Files::new(&file, &self.masters);
            for (role, client) in &self.roles {
                files = files.with_role(role, client);
            }
            files.mount(config_dir).unwrap();
        }
    }
}

/// Redis servers, agents and apps of a test.
#[derive(Debug)]
pub struct Stage {
    pub redis: Vec<Redis>,
    pub files: Files,
    apps: Apps,
    dir: TempDir,
}

impl Deref for Stage {
    type Target = Apps;

    fn deref(&self) -> &Apps {
        &self.apps
    }
}

impl Stage {
    pub fn new(masters: usize) -> Self {
        Self::with((0..masters).map(|_| Redis::start()).collect())
    }

    pub fn with(redis: Vec<Redis>) -> Self {
        let dir = TempDir::with_prefix("cabloy-agent-").unwrap();
        let masters = redis.iter().map(Redis::client).collect();
        let file = json!({
            "cluster": "prod/shop",
            "app": {"name": "shop", "framework": "generic", "port": 1, "health": {"tcp": {}}},
            // Such a lease outlasts a stall of the machine.
            "election": {"ttlMs": 10_000},
        });
        let files = Contents {
            file,
            masters,
            roles: BTreeMap::new(),
            agents: vec![],
        };
        let files = Files(Mutex::new(files));
        Self {
            redis,
            files,
            apps: Apps::default(),
            dir,
        }
    }

    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// Prepares an agent with a new test app.
    pub fn agent(&self, name: &str) -> Pod {
        self.agent_beside(name, self.app(name, 0))
    }

    /// Starts the test app of agent `name`, and returns its port. Port 0 selects a free one.
    pub fn app(&self, name: &str, port: u16) -> u16 {
        self.apps.start(name, port)
    }

    /// Prepares an agent that replaces an ended one, with the same files and the same app.
    pub fn agent_again(&self, name: &str, app_port: u16) -> Pod {
        Pod::new(name, env!("CARGO_BIN_EXE_cabloy-agent"), self.dir())
            .state_dir(&self.dir().join(format!("state-{name}")))
            .beside(app_port)
    }

    /// Prepares an agent for an app that already listens on `app_port`.
    pub fn agent_beside(&self, name: &str, app_port: u16) -> Pod {
        let pod = self.agent_again(name, app_port);
        self.files.add(pod.config_dir(), app_port);
        pod
    }
}

/// Sends a GET request to a local port. Returns the status and the body.
pub async fn get(port: u16, path: &str) -> std::io::Result<(u16, String)> {
    http::get_with_status(([127, 0, 0, 1], port).into(), path).await
}

/// Waits until one of the agents leads, and returns it.
pub async fn leader(agents: &[Agent]) -> &Agent {
    wait::until("a leader", SOON, async || {
        for agent in agents {
            if agent
                .status()
                .await
                .election
                .is_some_and(|election| election.leading)
            {
                return Some(agent);
            }
        }
        None
    })
    .await
}

/// Waits until the leader has loaded the first schedule, and returns the number of its skipped ticks.
pub async fn skipped(agents: &[Agent]) -> u64 {
    wait::until("a leader with a schedule", SOON, async || {
        let status = leader(agents).await.status().await;
        status.schedules.first().map(|schedule| schedule.skipped)
    })
    .await
}
