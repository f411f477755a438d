//! Measures what agents and preloads cost the Redis of a real Vona app that has nothing to do.

use std::time::Duration;

use cabloy_crds::agent_status::AgentStatus;
use cabloy_testkit::mariadb::MariaDb;
use cabloy_testkit::pod::{Agent, Pod};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::vona::full_app::{self, Project};
use cabloy_testkit::{cabloy, wait::try_until};
use cabloy_tests::switchover::Shop;
use futures::future::try_join_all;
use serde_json::json;
use tempfile::TempDir;

use crate::Settings;
use crate::monitor::{self, Rates, Traffic};
use crate::report::{OURS, Section, number};

const METHOD: &str = "A real Vona app with a rare schedule is idle. Its agents have the files that the operator \
    writes for default settings, with all roles on one server. Four such apps run side by side, each with its own \
    Redis, and one has neither agents nor preload. `MONITOR` counts the commands for 100 s in each round, from 70 s \
    after the start. A script counts as one command, except where a row says otherwise. The CPU time is that of the \
    server, less that of the server without agents. The first scan of all keys is not included.";

/// Duration of a round. Three rounds cover the longest interval of any task.
const SPAN: Duration = Duration::from_secs(100);

/// Time in which the heartbeats slow down to their longest interval.
const SETTLING: Duration = Duration::from_secs(70);

const TIMEOUT: Duration = Duration::from_mins(5);

/// Writes 10,000 cached values.
const FILL: &str =
    "for n = 1, 10000 do redis.call('SET', 'cache_shop:' .. ARGV[1] .. ':' .. n, n) end";

const APP: &str = "the app itself";
const FEW_PODS: &str = "2 pods: commands a second";
const MANY_PODS: &str = "30 pods: commands a second";
const FEW_WITH_SCRIPTS: &str = "2 pods: the same with the commands inside scripts";
const MANY_WITH_SCRIPTS: &str = "30 pods: the same with the commands inside scripts";
const FEW_KEYS: &str = "CPU time in Redis with 300,000 other keys, % of a core";
const MANY_KEYS: &str = "the same with 3,000,000 keys";

/// An app with its servers. The processes come first, so that they end before their servers and folders.
struct App {
    agents: Vec<Agent>,
    pods: Vec<cabloy::Pod>,
    redis: Redis,
    _database: MariaDb,
    _project: Project,
    dir: TempDir,
}

/// Runs all rounds.
pub async fn run(settings: &Settings) -> anyhow::Result<Section> {
    let mut section = Section::new("The cost of an ordinary app in Redis").with_method(METHOD);
    let alone = App::start(2, 300_000, false).await?;
    let mut small = App::start(2, 300_000, true).await?;
    let mut large = App::start(2, 3_000_000, true).await?;
    let mut wide = App::start(30, 300_000, true).await?;
    for app in [&mut small, &mut large, &mut wide] {
        app.start_agents(settings).await?;
    }
    let watched = [&small, &large, &wide];
    try_join_all(watched.map(App::until_watched)).await?;
    tokio::time::sleep(SETTLING).await;

    for _ in 0..settings.rounds {
        let [alone, small, large, wide] = [&alone, &small, &large, &wide].map(App::traffic);
        let (alone, small, large, wide) = tokio::try_join!(alone, small, large, wide)?;
        for (traffic, sent, all) in [
            (&small, FEW_PODS, FEW_WITH_SCRIPTS),
            (&wide, MANY_PODS, MANY_WITH_SCRIPTS),
        ] {
            for (name, rates) in [(OURS, &traffic.ours), (APP, &traffic.app)] {
                section.record(sent, name, rates.total());
                section.record(all, name, rates.total() + rates.in_scripts);
            }
            eprintln!("{}", by_command(&traffic.ours));
        }
        section.record(FEW_KEYS, OURS, (small.cpu - alone.cpu) * 100.0);
        section.record(MANY_KEYS, OURS, (large.cpu - alone.cpu) * 100.0);
    }
    // An agent that has stopped watching would be cheap too.
    try_join_all(watched.map(App::until_watched)).await?;

    for (goal, what, bound) in [
        ("at most 5 commands a second with 2 pods", FEW_PODS, 5.0),
        ("the same with 30 pods", MANY_PODS, 5.0),
        ("0.3 % of a core with 300,000 keys", FEW_KEYS, 0.3),
        ("the same with 3,000,000 keys", MANY_KEYS, 0.3),
    ] {
        let reason = "see the commands above".to_owned();
        section.below(goal, section.median(what, OURS), bound, reason);
    }
    Ok(section)
}

fn by_command(rates: &Rates) -> String {
    let rates = rates.sent.iter();
    let texts = rates.map(|(command, rate)| format!("{command} {}", number(*rate)));
    texts.collect::<Vec<_>>().join(", ")
}

impl App {
    async fn start(pod_count: u32, keys: u32, has_preload: bool) -> anyhow::Result<Self> {
        let dir = TempDir::with_prefix("cabloy-bench-")?;
        let redis = Redis::start();
        for batch in 0..keys / 10_000 {
            let () = redis.run(&["EVAL", FILL, "0", &batch.to_string()]);
        }
        let database = full_app::database();
        let schedules = json!({"fx-probe:tally": {"enable": true}});
        let mut project = Project::new(&json!({"onions": {"schedule": schedules}}));
        let boot = json!({"app": "shop", "framework": "vona", "roles": []});
        let boot = has_preload.then_some(&boot);

        let mut pods = Vec::new();
        for index in 0..pod_count {
            let state = dir.path().join(format!("state-{index}"));
            project.env = vec![("CABLOY_STATE_DIR", state.display().to_string())];
            let mut pod = project.spawn("web", 1, &database, redis.addr(), boot)?;
            pod.until_ready().await;
            pods.push(pod);
        }
        Ok(Self {
            agents: Vec::new(),
            pods,
            redis,
            _database: database,
            _project: project,
            dir,
        })
    }

    async fn start_agents(&mut self, settings: &Settings) -> anyhow::Result<()> {
        let connection = json!({"host": "127.0.0.1", "port": self.redis.addr().port(), "db": 0});
        let mut shop = Shop::new(&connection)?;
        shop.reconcile().await?;

        let dir = self.dir.path();
        for (index, app) in self.pods.iter().enumerate() {
            let name = format!("web-{index}");
            let pod = Pod::new(&name, settings.programs.join("cabloy-agent"), dir);
            let files = shop.agent_files().edit(|file| {
                if let Some(settings) = file.get_mut("app") {
                    settings["port"] = json!(app.port());
                }
            });
            files?.mount(pod.config_dir())?;
            let pod = pod
                .uid(&name)
                .state_dir(&dir.join(format!("state-{index}")));
            self.agents.push(pod.try_start()?);
        }
        Ok(())
    }

    async fn traffic(&self) -> anyhow::Result<Traffic> {
        let agents: Vec<_> = self.agents.iter().map(Agent::pid).collect();
        monitor::watch(&self.redis, &agents, SPAN).await
    }

    /// Waits until all pods are ready, and a leader knows the schedules, the queues and the memory of the roles.
    async fn until_watched(&self) -> anyhow::Result<()> {
        let watches = |status: &AgentStatus| {
            let guard = status.guard.as_ref();
            let mut servers = status.redis_servers.iter();
            guard.is_some_and(|guard| !guard.rolling && guard.schedules > 0)
                && status.counted_queues.is_some_and(|queues| queues > 0)
                && servers.any(|server| !server.role_memory_bytes.is_empty())
        };
        let all = async || {
            let mut statuses = Vec::new();
            for agent in &self.agents {
                statuses.push(agent.status().await);
            }
            let are_ready = statuses.iter().all(|status| status.ready);
            anyhow::ensure!(
                are_ready && statuses.iter().any(watches),
                "{}",
                json!(statuses)
            );
            Ok(())
        };
        Ok(try_until("a leader that watches", TIMEOUT, all).await?)
    }
}
