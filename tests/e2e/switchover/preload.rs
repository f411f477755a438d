//! Runs the preload's own tests in `fixtures`, with real libraries and Redis servers.

use std::time::{SystemTime, UNIX_EPOCH};

use cabloy_testkit::npm;
use cabloy_testkit::port::free_port;
use cabloy_testkit::process::child_command;

use super::*;

const IOREDIS: [&str; 3] = ["ioredis", "ioredis-4", "ioredis-6"];

/// Runs a script with two new servers. `library` is a variable, and the package that it names.
fn assert_passes(script: &str, args: &[u64], library: (&str, &str)) -> Result<()> {
    let (old, new) = (Redis::start(), Redis::start());
    let ports = [
        ("OLD", old.addr().port()),
        ("NEW", new.addr().port()),
        ("DEAD", free_port()?),
    ];
    let output = child_command(npm::node(npm::INSTALLED_NODE))
        .arg(npm::fixture("apps/fixtures").join(script))
        .args(args.iter().map(u64::to_string))
        .env("NODE_PATH", npm::modules("libraries/cabloyjs"))
        .env(library.0, library.1)
        .env("LEADER_FILE", old.dir().join("leader.json"))
        .envs(ports.map(|(name, port)| (name, port.to_string())))
        .output()?;
    let report = String::from_utf8_lossy(&output.stdout);
    let errors = String::from_utf8_lossy(&output.stderr);
    let errors: Vec<_> = errors
        .lines()
        .filter(|line| !line.starts_with("cabloy: "))
        .collect();
    assert!(output.status.success(), "{library:?}: {report}{errors:#?}");
    Ok(())
}

#[test]
fn the_preload_keeps_its_rules_with_each_version_of_ioredis() -> Result<()> {
    for ioredis in IOREDIS {
        assert_passes("switchover/preload.js", &[], ("IOREDIS", ioredis))?;
    }
    Ok(())
}

#[test]
fn the_function_of_the_guide_connects_also_with_a_url_in_a_secret() -> Result<()> {
    for ioredis in ["ioredis", "ioredis-6"] {
        assert_passes("connect.js", &[], ("IOREDIS", ioredis))?;
    }
    Ok(())
}

#[test]
fn the_drain_keeps_its_rules_with_each_version_of_bullmq() -> Result<()> {
    for bullmq in ["egg-born-backend/node_modules/bullmq", "bullmq", "bullmq-6"] {
        let folder = npm::modules("libraries/cabloyjs").join(bullmq);
        assert_passes("drain.js", &[], ("BULLMQ", &folder.to_string_lossy()))?;
    }
    Ok(())
}

#[test]
fn an_interval_of_vona_keeps_its_time_in_a_move() -> Result<()> {
    for bullmq in ["bullmq", "bullmq-6"] {
        assert_passes("intervals.js", &[], ("BULLMQ", bullmq))?;
    }
    Ok(())
}

fn assert_no_difference(first_seed: u64, seeds: u64) -> Result<()> {
    let count = seeds.div_ceil(IOREDIS.len() as u64);
    for (index, ioredis) in (0..).zip(IOREDIS) {
        assert_passes(
            "differential/main.js",
            &[first_seed + index * count, count],
            ("IOREDIS", ioredis),
        )?;
    }
    Ok(())
}

#[test]
fn an_app_sees_the_same_without_the_preload_with_it_and_across_a_switchover() -> Result<()> {
    assert_no_difference(0, 225)
}

#[test]
#[ignore = "nightly"]
fn nightly_an_app_sees_the_same_in_new_programs() -> Result<()> {
    let seed = match std::env::var("SEED") {
        Ok(seed) => seed.parse()?,
        Err(_) => SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs(),
    };
    assert_no_difference(seed, 10_000)
}
