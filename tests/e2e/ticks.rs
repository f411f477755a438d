//! Counts the ticks of a schedule that runs each second.

use std::{collections::BTreeMap, time::Duration};

use cabloy_testkit::wait::until;
use cabloy_tests::testbed::{Call, Testbed};
use k8s_openapi::jiff::Timestamp;
use serde_json::{Value, json};

/// Returns a schedule that ticks each second, even if the previous run has not finished on a slow machine.
pub(crate) fn ticking() -> Value {
    json!([{"name": "tick", "every": "1s", "overlap": "AllowAll", "target": {"http": {"path": "/tick"}}}])
}

/// Returns the ticks of a path, and how many times each one started.
pub(crate) fn ticks(calls: &[Call], path: &str) -> BTreeMap<String, usize> {
    let mut ticks = BTreeMap::new();
    for call in calls
        .iter()
        .filter(|call| call.path == path && call.event == "start")
    {
        *ticks
            .entry(call.tick.clone().unwrap_or_default())
            .or_default() += 1;
    }
    ticks
}

/// Returns the seconds between the first and the last tick that started more than once, and those that never started.
fn doubled_and_missed(calls: &[Call], path: &str) -> (Vec<i64>, Vec<i64>) {
    let ticks = ticks(calls, path);
    let seconds: Vec<(i64, usize)> = ticks
        .iter()
        .map(|(tick, count)| {
            (
                tick.parse::<Timestamp>()
                    .unwrap_or_else(|e| panic!("{tick}: {e}"))
                    .as_second(),
                *count,
            )
        })
        .collect();
    let doubled = seconds
        .iter()
        .filter(|(_, count)| *count != 1)
        .map(|(second, _)| *second);
    let missed = seconds
        .windows(2)
        .filter(|pair| pair[1].0 - pair[0].0 != 1)
        .map(|pair| pair[0].0 + 1);
    (doubled.collect(), missed.collect())
}

/// Waits until no second between the first and the last tick is missing, and returns the calls. Runs start
/// concurrently, so on a busy machine a tick can start after the next one.
pub(crate) async fn assert_none_missed(stage: &Testbed, path: &str) -> Vec<Call> {
    let started = until("a run of each tick", Duration::from_secs(15), async || {
        let calls = stage.calls().await;
        let (_, missed) = doubled_and_missed(&calls, path);
        if missed.is_empty() {
            return Ok(calls);
        }
        let schedules = stage.schedules().await;
        Err(format!("{missed:?} missing; {schedules:?}"))
    });
    started.await
}

/// Asserts that each second between the first and the last tick started exactly one run, and returns the calls.
pub(crate) async fn assert_each_second_once(stage: &Testbed, path: &str) -> Vec<Call> {
    let calls = assert_none_missed(stage, path).await;
    let (doubled, _) = doubled_and_missed(&calls, path);
    let near = |call: &&Call| {
        let distance = |second: &i64| (call.at - second * 1_000).abs();
        doubled.iter().any(|second| distance(second) < 3_000)
    };
    assert!(
        doubled.is_empty(),
        "started again: {doubled:?}; {:?}; {:?}",
        stage.schedules().await,
        calls.iter().filter(near).collect::<Vec<_>>(),
    );
    calls
}

/// Waits until `count` more ticks of a path have started.
pub(crate) async fn more_ticks(stage: &Testbed, path: &str, count: usize) {
    let seen = ticks(&stage.calls().await, path).len();
    until(
        &format!("{count} more ticks"),
        Duration::from_mins(1),
        async || {
            let now = ticks(&stage.calls().await, path).len();
            (now >= seen + count)
                .then_some(())
                .ok_or_else(|| format!("{} of them", now - seen))
        },
    )
    .await;
}
