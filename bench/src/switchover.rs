//! Measures what an app notices of an edit of its Redis server.

use std::time::Instant;

use anyhow::{Context as _, ensure};
use cabloy_testkit::redis::Redis;
use cabloy_tests::shop::{AppMode, CheckingApp, Shop, connection};

use crate::Settings;
use crate::moves::MEMORY_LIMIT;
use crate::program::peak_memory;
use crate::report::{OURS, Section};

const METHOD: &str = "The *slowest command* is what users feel: the longest time that the app waited for an answer of \
    Redis, except while it tried to get its lock. The *pause* is what the status reports: the time from the agent's \
    request to hold all commands until the switch. It can be much longer, because each pod keeps working until it \
    sees that request, up to 100 ms later. The *duration* lasts until both pods are replaced and have switched, and \
    includes the agent's wait of 10 s before the copy. The two pods run as processes on loopback, with real agents, \
    preload, ioredis and Redis, and with the operator's decisions. They take turns under a lock, and check a sign-in, \
    a cached row, counters, a limiter and broadcasts against a server that never moves. The keys are cached values of \
    100 bytes with a time to live. In an edit without a switchover, as with `app.sharedWith`, an agent copies the \
    keys while old and new pods use different servers.";

/// Number of keys that one script writes.
const BATCH: u32 = 1_000;

pub const RESTART: &str = "rolling restart without an edit";

/// A number of keys, with the names of its figures.
pub struct Size {
    keys: u32,
    wrong: &'static str,
    pub slowest: &'static str,
    duration: &'static str,
    pause: &'static str,
    memory: &'static str,
}

const SMALL: Size = Size {
    keys: 1_000,
    wrong: "1,000 keys: wrong results",
    slowest: "1,000 keys: slowest command of the app, ms",
    duration: "1,000 keys: duration, s",
    pause: "1,000 keys: pause in the status, ms",
    memory: "1,000 keys: peak memory of an agent, MB",
};

pub const LARGE: Size = Size {
    keys: 1_000_000,
    wrong: "1,000,000 keys: wrong results",
    slowest: "1,000,000 keys: slowest command of the app, ms",
    duration: "1,000,000 keys: duration, s",
    pause: "1,000,000 keys: pause in the status, ms",
    memory: "1,000,000 keys: peak memory of an agent, MB",
};

/// Reason for which the pods are replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Rollout {
    Switchover,
    Restart,
    EditWithoutSwitchover,
}

impl Rollout {
    const ALL: [Self; 3] = [Self::Switchover, Self::Restart, Self::EditWithoutSwitchover];

    fn name(self) -> &'static str {
        match self {
            Self::Switchover => OURS,
            Self::Restart => RESTART,
            Self::EditWithoutSwitchover => "the same edit without a switchover",
        }
    }
}

/// Runs all rounds.
pub async fn run(settings: &Settings) -> anyhow::Result<Section> {
    let mut section = Section::new("Switchover to another server").with_method(METHOD);
    for _ in 0..settings.rounds {
        for size in [&SMALL, &LARGE] {
            for rollout in Rollout::ALL {
                measure_rollout(settings, size, rollout, &mut section).await?;
            }
        }
    }
    add_goals(&mut section);
    Ok(section)
}

fn add_goals(section: &mut Section) {
    let worst = |figures: [&str; 2]| {
        let [small, large] = figures.map(|what| section.maximum(what, OURS));
        small.max(large)
    };
    let wrong = worst([SMALL.wrong, LARGE.wrong]);
    let slowest = worst([SMALL.slowest, LARGE.slowest]);
    let pause = worst([SMALL.pause, LARGE.pause]);
    let memory = worst([SMALL.memory, LARGE.memory]);
    let growth = section.median(LARGE.pause, OURS) - section.median(SMALL.pause, OURS);
    let goals = [
        ("no wrong result", wrong, 1.0),
        ("no command waits for 1,000 ms", slowest, 1_000.0),
        ("the pause is below 200 ms", pause, 200.0),
        // Members learn of a hold with their next report, so a pause varies by the interval of reports.
        ("more keys add less than 100 ms", growth.max(0.0), 100.0),
        ("within the default limit of 64 MiB", memory, MEMORY_LIMIT),
    ];
    for (goal, measured, bound) in goals {
        section.below(goal, measured, bound, String::new());
    }
}

pub fn new_shop(settings: &Settings, server: &Redis) -> anyhow::Result<Shop<CheckingApp>> {
    let mut shop = Shop::new(&connection(server))?;
    shop.agent_program = settings.agent();
    Ok(shop)
}

/// Writes cached values that expire in an hour.
fn fill(server: &Redis, keys: u32) {
    let script = "local value = string.rep('x', 100) \
                  for i = ARGV[1], ARGV[1] + ARGV[2] - 1 do \
                  redis.call('SET', 'cache_shop:bench:' .. i, value, 'EX', 3600) end";
    let batch = BATCH.to_string();
    for index in 0..keys / BATCH {
        let first = (index * BATCH).to_string();
        let () = server.run(&["EVAL", script, "0", &first, &batch]);
    }
}

/// Replaces both pods of an app, and records the figures.
async fn measure_rollout(
    settings: &Settings,
    size: &Size,
    rollout: Rollout,
    section: &mut Section,
) -> anyhow::Result<()> {
    let (old, new) = (Redis::start(), Redis::start());
    fill(&old, size.keys);
    let mut shop = new_shop(settings, &old)?;
    if rollout == Rollout::EditWithoutSwitchover {
        shop.spec["app"]["sharedWith"] = serde_json::json!(["other"]);
    }
    shop.add_pod(AppMode::Checking).await?;
    shop.add_pod(AppMode::Checking).await?;
    shop.await_rounds().await?;

    let started = Instant::now();
    if rollout != Rollout::Restart {
        shop.spec["redis"] = connection(&new);
    }
    shop.roll().await?;
    shop.until("the commit", |shop| shop.state().open.is_empty())
        .await?;
    let duration = started.elapsed();
    shop.await_rounds().await?;

    let name = rollout.name();
    let wrong = u32::try_from(shop.wrong().len())?;
    section.record(size.wrong, name, f64::from(wrong));
    section.record(size.slowest, name, shop.slowest().as_secs_f64() * 1e3);
    section.record(size.duration, name, duration.as_secs_f64());
    if rollout == Rollout::Switchover {
        let commit = shop.await_commit().await?;
        let arrived: u32 = new.run(&["DBSIZE"]);
        ensure!(arrived >= size.keys, "only {arrived} keys: {commit:?}");
        let pause = commit.pause_ms.context("the commit was forced")?;
        section.record(size.pause, name, f64::from(u32::try_from(pause)?));
    }

    let mut memory = 0.0;
    for agent in shop.pods.iter().filter_map(|pod| pod.agent.as_ref()) {
        memory = peak_memory(agent.pid())?.max(memory);
    }
    section.record(size.memory, name, memory);
    Ok(())
}
