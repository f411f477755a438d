//! Measures how many ticks the agent can serve, beside job schedulers of BullMQ.

use std::time::Duration;

use crate::Settings;
use crate::load::{Caller, Runs, SCHEDULES};
use crate::program::versioned;
use crate::report::{OURS, Section};

/// Intervals of the steps of the load, in milliseconds.
const STEPS: [u32; 12] = [1_000, 750, 600, 500, 400, 333, 285, 250, 200, 160, 125, 100];

/// The load rises until a program serves less than this part of it.
const KEEPS_UP: f64 = 0.8;

/// Duration of the measurement at the first step. Then each schedule has all its latest results.
const LONG_SPAN: Duration = Duration::from_secs(10);

/// The figure that the chart shows.
pub const WITH_HISTORY: &str = "ticks per second, three masters, with history";

const ONE_REDIS: &str = "ticks per second, one Redis";

const OVERLOAD: &str = "served at twice the capacity, % of it";
const COST: &str = "CPU time of a tick, all processes, µs";
const MEMORY: &str = "memory, MB";
const BARE: &str = "bare client";

const METHOD: &str = "A resource can ask for at most 500 ticks a second, so these figures show the headroom. Here \
    5,000 schedules tick more and more often, until less than 80 % of their calls arrive at an app in Node.js. The \
    best step counts. The agent sends HTTP, and keeps its history. BullMQ calls a function, keeps no history, and \
    always has one Redis, so its first two rows are the same measurement. CPU time and memory are measured at 5,000 \
    ticks a second. The bare client sends prepared requests with the same headers to the same app. The limit is the \
    CPU time of agent, masters and app together: each tick writes its claim, the state of its schedule, the deletion \
    of its record and its history on each master.";

/// Runs all rounds.
pub async fn run(settings: &Settings) -> anyhow::Result<Section> {
    let bullmq = versioned("BullMQ", "bullmq")?;
    let mut section = Section::new("Capacity").with_method(METHOD);
    let agent = |masters| Caller::Agent { masters };
    let mut used = String::new();
    for _ in 0..settings.rounds {
        let theirs = capacity(settings, Caller::BullMq).await?;
        let ours = capacity(settings, agent(3)).await?;
        // It follows at once, because the speed of a shared machine drifts.
        let interval = format!("{:.0}", (f64::from(SCHEDULES) * 500.0 / ours).floor()).parse()?;
        let overloaded = agent(3).measure(settings, interval, settings.span).await?;
        for (what, ours) in [
            (ONE_REDIS, capacity(settings, agent(1)).await?),
            (WITH_HISTORY, ours),
        ] {
            section.record(what, OURS, ours);
            section.record(what, &bullmq, theirs);
        }
        section.record(OVERLOAD, OURS, overloaded.per_second / ours * 100.0);

        for (name, caller) in [
            (OURS, agent(3)),
            (BARE, Caller::Bare),
            (&bullmq, Caller::BullMq),
        ] {
            let Runs { memory, costs, .. } = caller.measure(settings, STEPS[0], LONG_SPAN).await?;
            section.record(COST, name, costs.iter().sum());
            if name != BARE {
                section.record(MEMORY, name, memory);
            }
            if name == OURS {
                let [agent, masters, app] = costs;
                used = format!(
                    "CPU time of a tick: agent {agent:.0} µs, three masters {masters:.0} µs, \
                     app {app:.0} µs"
                );
            }
        }
    }
    let [one, three] = [ONE_REDIS, WITH_HISTORY].map(|what| section.ratio(what, &bullmq));
    section.at_least(
        "3 × the ticks of BullMQ, one Redis each",
        one,
        3.0,
        used.clone(),
    );
    section.at_least("2 × with three masters", three, 2.0, used.clone());
    let cost = section.ratio(COST, BARE);
    section.below(
        "at most 2.5 × the CPU time of the bare client",
        cost,
        2.5,
        used,
    );
    let [served, memory] = [OVERLOAD, MEMORY].map(|what| section.median(what, OURS));
    section.at_least(
        "90 % of the capacity at twice the load",
        served,
        90.0,
        String::new(),
    );
    section.below(
        "below 40 MB with 5,000 schedules",
        memory,
        40.0,
        String::new(),
    );
    Ok(section)
}

/// Returns the most ticks per second that a program serves.
async fn capacity(settings: &Settings, caller: Caller) -> anyhow::Result<f64> {
    let mut best = 0.0_f64;
    for interval in STEPS {
        let served = caller
            .measure(settings, interval, settings.span)
            .await?
            .per_second;
        best = best.max(served);
        if served < f64::from(SCHEDULES) * 1e3 / f64::from(interval) * KEEPS_UP {
            break;
        }
    }
    Ok(best)
}
