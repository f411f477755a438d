//! Measures what it costs to guard and watch the native schedules of many tenants.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::time::Duration;

use cabloy_model::reports::agent_status::AgentStatus;
use cabloy_testkit::process::Process;
use cabloy_testkit::{http::get, port::free_port, redis::Redis, wait::try_until};
use cabloy_tests::shop::{StandInApp, connection};
use serde_json::json;
use tempfile::TempDir;

use crate::Settings;
use crate::program::{node, peak_memory};
use crate::report::{OURS, Section};
use crate::watching::{share, until_leader};

const TENANTS: u16 = 200;
const SCHEDULES: u16 = 50;

/// Interval between two ticks of a schedule.
const PERIOD: Duration = Duration::from_mins(1);

const APP: &str = "Redis with the app alone: % of a core";
const MORE: &str = "Redis with a leader, beyond that: % of a core";
const MEMORY: &str = "peak memory of the leader: MB";

/// Runs all rounds.
pub async fn run(settings: &Settings) -> anyhow::Result<Section> {
    let mut section = Section::new("50 native schedules for each of 200 tenants").with_method(
        "BullMQ runs each once a minute, with the names and data of Vona. Two such apps run \
         during the same minute, each with its own Redis, and one has an agent.",
    );
    let dir = TempDir::with_prefix("cabloy-bench-")?;
    let server = Redis::start();
    let twin = Redis::start();
    let _app = start_app(&server, &dir.path().join("app.log")).await?;
    let _twin_app = start_app(&twin, &dir.path().join("twin.log")).await?;
    let spec = json!({"app": {"framework": "vona"}, "redis": connection(&server), "agent": {"watchRedis": false}});
    let shop = &mut settings.shop(StandInApp::default(), &spec)?;
    for _ in 0..settings.rounds {
        let pod = shop.start_pod("web").await?;
        until_leader(shop, |status| {
            status.guard.as_ref().is_some_and(|guard| !guard.rolling)
        })
        .await?;
        let (watched, alone) = tokio::try_join!(share(&server, PERIOD), share(&twin, PERIOD))?;
        let has_one_row_each = |status: &AgentStatus| {
            status
                .all_schedules()
                .filter(|schedule| schedule.done > 0 && schedule.failed == 0)
                .count()
                == usize::from(SCHEDULES)
        };
        until_leader(shop, has_one_row_each).await?;
        section.record(APP, OURS, alone * 100.0);
        section.record(MORE, OURS, (watched - alone) * 100.0);
        section.record(MEMORY, OURS, peak_memory(shop.pod(&pod)?.agent()?.pid())?);
        shop.kill(&pod)?;
    }
    section.below(
        "native schedules cost Redis less than 2 % of a core",
        section.median(MORE, OURS),
        2.0,
        "the guard reads each timetable".to_owned(),
    );
    section.below(
        "the leader needs less than 24 MB",
        section.maximum(MEMORY, OURS),
        24.0,
        "the guard keeps a job of each schedule".to_owned(),
    );
    Ok(section)
}

/// Returns the app once it has added all schedules.
async fn start_app(server: &Redis, log: &Path) -> anyhow::Result<Process> {
    let port = free_port()?;
    let mut command = node("tenants.js")?;
    command.args([port, server.addr().port(), TENANTS, SCHEDULES].map(|number| number.to_string()));
    let app = Process::spawn("app", command, log)?;
    try_until("the app", 2 * PERIOD, async || {
        get(SocketAddr::from((Ipv4Addr::LOCALHOST, port)), "/").await
    })
    .await?;
    Ok(app)
}
