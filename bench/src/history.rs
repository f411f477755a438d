//! Measures what the list of all runs reads from Redis, with few schedules and with many.

use anyhow::{Context as _, ensure};
use cabloy_model::finished_run::Verdict;
use cabloy_model::reports::activity::{Activity, MAX_ROWS};
use cabloy_model::reports::history::Row;
use cabloy_testkit::http::get;
use cabloy_testkit::redis::Redis;
use cabloy_tests::shop::{StandInApp, connection};
use jiff::{SignedDuration, Timestamp};
use serde_json::json;

use crate::Settings;
use crate::report::Section;
use crate::watching::{cpu, until_leader};

const FEW: &str = "50 schedules";
const MANY: &str = "500 schedules";

const LAST_HOUR: [&str; 3] = [
    "one row of the last hour: kB from Redis",
    "one row of the last hour: round trips with a script",
    "one row of the last hour: ms of CPU in Redis",
];
const NO_PERIOD: [&str; 3] = [
    "newest 1,000 rows, no period: kB from Redis",
    "newest 1,000 rows, no period: round trips with a script",
    "newest 1,000 rows, no period: ms of CPU in Redis",
];

/// Runs all rounds.
pub async fn run(settings: &Settings) -> anyhow::Result<Section> {
    let mut section = Section::new("The list of all runs").with_method(
        "Each schedule has 200 rows. The figures are those of the server during one request, \
         so they may include a call of the election.",
    );
    measure(settings, &mut section, FEW, 50).await?;
    measure(settings, &mut section, MANY, 500).await?;

    let growth = section.median(NO_PERIOD[0], MANY) / section.median(NO_PERIOD[0], FEW);
    let goal = "ten times the schedules cost less than twice the bytes for the same rows";
    section.below(goal, growth, 2.0, "each schedule has a timeline".to_owned());
    let calls = section.median(LAST_HOUR[1], MANY);
    let goal = "the last hour of 500 schedules takes fewer than 10 round trips with a script";
    section.below(
        goal,
        calls,
        10.0,
        "a call reads a limited number of rows".to_owned(),
    );
    Ok(section)
}

async fn measure(
    settings: &Settings,
    section: &mut Section,
    label: &str,
    count: i64,
) -> anyhow::Result<()> {
    let server = Redis::start();
    let now = Timestamp::now();
    for index in 0..count {
        let ages = (2..202).rev().map(|hours| hours * 3_600 + index);
        push(
            &server,
            index,
            ages.map(|age| now - SignedDuration::from_secs(age)),
        );
    }
    push(&server, 0, std::iter::once(now));

    let schedule = |index| json!({"name": format!("job-{index}"), "every": "1h", "suspend": true, "target": {"http": {"path": "/job"}}});
    let schedules: Vec<_> = (0..count).map(schedule).collect();
    let spec = json!({"redis": connection(&server), "agent": {"watchRedis": false}, "schedules": schedules});
    let shop = &mut settings.shop(StandInApp::default(), &spec)?;
    let pod = shop.start_pod("web").await?;
    until_leader(shop, |status| !status.schedules.is_empty()).await?;

    let address = shop.pod(&pod)?.agent()?.address();
    // The first request connects, and loads the script.
    get(address, "/history").await?;
    let last_hour = format!("/history?since={}", now - SignedDuration::from_hours(1));
    for _ in 0..settings.rounds {
        for (path, rows, titles) in [
            (last_hour.as_str(), 1, LAST_HOUR),
            ("/history", MAX_ROWS, NO_PERIOD),
        ] {
            let cpu_before = cpu(&server)?;
            let () = server.run(&["CONFIG", "RESETSTAT"]);
            let activity: Activity = serde_json::from_str(&get(address, path).await?)?;
            let shown = activity.rows.len();
            ensure!(shown == rows, "{path} has {shown} rows instead of {rows}");
            let (bytes, calls) = traffic(&server).context("INFO has no statistics")?;
            section.record(titles[0], label, bytes / 1e3);
            section.record(titles[1], label, calls);
            section.record(titles[2], label, (cpu(&server)? - cpu_before) * 1e3);
        }
    }
    Ok(())
}

/// Adds successful runs to the history of a schedule, the oldest first.
fn push(server: &Redis, index: i64, ends: impl Iterator<Item = Timestamp>) {
    let key = format!("cabloy:{{prod/shop}}:history:job-{index}:runs");
    let mut texts = Vec::new();
    for end in ends {
        let row = Row {
            tick: Some(end),
            start: Some(end),
            duration_ms: Some(0),
            attempts: 1,
            pod: Some("shop-web-5d9c7b6f4-x2k8q".to_owned()),
            ..Row::new(Verdict::Done, end)
        };
        texts.push(format!("{} {}", end.as_millisecond(), json!(row)));
    }
    let mut command = vec!["LPUSH", key.as_str()];
    command.extend(texts.iter().map(String::as_str));
    let () = server.run(&command);
}

/// Returns the bytes that a server has sent, and the number of its calls of scripts.
fn traffic(server: &Redis) -> Option<(f64, f64)> {
    let info: redis::InfoDict = server.run(&["INFO", "all"]);
    let scripts: String = info.get("cmdstat_evalsha")?;
    let (calls, _) = scripts.strip_prefix("calls=")?.split_once(',')?;
    Some((info.get("total_net_output_bytes")?, calls.parse().ok()?))
}
