//! Measures what agents and preloads cost the Redis of a real Vona app that has nothing to do.

use std::time::Duration;

use cabloy_model::reports::agent_status::AgentStatus;
use cabloy_testkit::pod::Agent;
use cabloy_tests::shop::{Framework, Project, RealApp, Release, Shop};
use serde_json::json;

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

/// Writes 10,000 cached values.
const FILL: &str =
    "for n = 1, 10000 do redis.call('SET', 'cache_shop:' .. ARGV[1] .. ':' .. n, n) end";

pub const APP: &str = "the app itself";
pub const FEW_PODS: &str = "2 pods: commands a second";
const MANY_PODS: &str = "30 pods: commands a second";
const FEW_WITH_SCRIPTS: &str = "2 pods: the same with the commands inside scripts";
const MANY_WITH_SCRIPTS: &str = "30 pods: the same with the commands inside scripts";
const FEW_KEYS: &str = "CPU time in Redis with 300,000 other keys, % of a core";
const MANY_KEYS: &str = "the same with 3,000,000 keys";

/// Runs all rounds.
pub async fn run(settings: &Settings) -> anyhow::Result<Section> {
    let mut section = Section::new("The cost of an ordinary app in Redis").with_method(METHOD);
    let alone = start_without_us(settings).await?;
    let mut watched = [
        start(settings, 2, 300_000).await?,
        start(settings, 2, 3_000_000).await?,
        start(settings, 30, 300_000).await?,
    ];
    for shop in &mut watched {
        shop.roll_out().await?;
        until_watched(shop).await?;
    }
    tokio::time::sleep(SETTLING).await;

    for _ in 0..settings.rounds {
        let [small, large, wide] = watched.each_ref().map(traffic);
        let (alone, small, large, wide) = tokio::try_join!(traffic(&alone), small, large, wide)?;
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
    for shop in &mut watched {
        until_watched(shop).await?;
    }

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
    rates
        .sent
        .iter()
        .map(|(command, rate)| format!("{command} {}", number(*rate)))
        .collect::<Vec<_>>()
        .join(", ")
}

fn release() -> Release {
    Release::new("1").schedules(&json!({"tally": {"pattern": "0 0 1 1 *"}}))
}

/// Creates an app whose Redis has this number of other keys. It has no pod yet.
async fn start(settings: &Settings, pods: usize, keys: u32) -> anyhow::Result<Shop<RealApp>> {
    let app = RealApp::new(Framework::Vona, Project::default()).await?;
    for batch in 0..keys / 10_000 {
        let () = app.redis.run(&["EVAL", FILL, "0", &batch.to_string()]);
    }
    let mut shop = settings.shop(app, &json!({}))?;
    shop.deploy(&release());
    shop.scale("web", pods)?;
    Ok(shop)
}

/// Starts the same app with neither agents nor preload.
async fn start_without_us(settings: &Settings) -> anyhow::Result<Shop<RealApp>> {
    let mut shop = start(settings, 2, 300_000).await?;
    let port = shop.app.redis.addr().port().to_string();
    shop.deploy(
        &release()
            .without_link_to_agent()
            .env("NODE_OPTIONS", "")
            .env("REDIS_DEFAULT_PORT", port),
    );
    shop.roll_out().await?;
    for pod in &mut shop.pods {
        pod.agent = None;
    }
    Ok(shop)
}

async fn traffic(shop: &Shop<RealApp>) -> anyhow::Result<Traffic> {
    let agents: Vec<_> = shop
        .pods
        .iter()
        .filter_map(|pod| pod.agent.as_ref())
        .map(Agent::pid)
        .collect();
    monitor::watch(&shop.app.redis, &agents, SPAN).await
}

/// Waits until all pods are ready, and a leader knows the schedules, the queues and the memory of the roles.
async fn until_watched(shop: &mut Shop<RealApp>) -> anyhow::Result<()> {
    let watches = |status: &AgentStatus| {
        let guard = status.guard.as_ref();
        let mut servers = status.redis_servers.iter();
        guard.is_some_and(|guard| !guard.rolling && guard.schedules > 0)
            && status.counted_queues.is_some_and(|queues| queues > 0)
            && servers.any(|server| !server.role_memory_bytes.is_empty())
    };
    shop.until("a leader that watches", |shop| {
        let ready = shop.agents().filter(|status| status.ready).count();
        ready == shop.pods.len() && shop.agents().any(watches)
    })
    .await
}
