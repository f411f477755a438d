//! Checks what the releases of a real app change. `tests/apps/fixtures/native/work.cjs` derives that from the version:
//! the column that its jobs need, the timetable of schedule `stock`, and whether it has schedule `extra`.

use k8s_openapi::jiff::Timestamp;

use super::Step;
use super::checks::{NATIVE_TICKS, none, time};
use crate::testbed::Call;

/// Interval of both schedules, in seconds.
const EVERY: i64 = 5;

/// Number of ticks in a row that show a steady schedule. Each of three pods should have taken one.
const STEADY_TICKS: usize = 6;

/// Checks that no request, job or tick has met a database that lacks a column of its release.
pub fn no_old_schema(calls: &[Call]) -> Result<(), String> {
    let wrong: Vec<_> = calls
        .iter()
        .filter(|call| call.event == "fail")
        .map(|call| format!("the database lacked a column: {call:?}"))
        .collect();
    none(&wrong)
}

/// Checks that each due tick ran once, and that the schedules of `version` have run since second `until`.
pub fn ticks(calls: &[Call], version: &str, until: i64, steps: &[Step]) -> Result<(), String> {
    let version: i64 = version
        .parse()
        .map_err(|_| format!("version {version:?}"))?;
    let stock = seconds(calls, "/stock");
    let extra = seconds(calls, "/extra");
    let mut wrong = Vec::new();

    for (path, ticks) in [("/stock", &stock), ("/extra", &extra)] {
        for pair in ticks.windows(2).filter(|pair| pair[0] == pair[1]) {
            if !NATIVE_TICKS.is_excused(NATIVE_TICKS.may_be_repeated, pair[0], steps) {
                wrong.push(format!("{path} at {} is repeated", time(pair[0])));
            }
        }
    }
    // A new timetable shifts the next tick by less than the interval.
    for pair in stock
        .windows(2)
        .filter(|pair| pair[1] - pair[0] >= 2 * EVERY)
    {
        if let Some(second) = (pair[0] + EVERY..=pair[1] - EVERY)
            .filter(|second| (second - pair[0]) % EVERY == 0)
            .find(|second| !NATIVE_TICKS.is_excused(NATIVE_TICKS.may_be_lost, *second, steps))
        {
            wrong.push(format!(
                "/stock at {} is lost. These ticks ran around it:\n{}",
                time(second),
                runs_around(calls, second)
            ));
        }
    }

    let last = stock.last().copied().unwrap_or_default();
    if last < until || last % EVERY != stock_offset(version) {
        wrong.push(format!(
            "the last /stock of version {version} was at {}",
            time(last)
        ));
    }
    if version % 3 == 0 && extra.last().is_none_or(|last| *last < until) {
        wrong.push(format!("/extra of version {version} does not run"));
    }
    none(&wrong)
}

/// Checks that the latest ticks since second `since` keep the timetable of `version`, and that its schedule `extra` has
/// lost none since its start.
pub fn steady_ticks(calls: &[Call], version: i64, since: i64) -> Result<(), String> {
    let [stock, extra] = ["/stock", "/extra"].map(|path| {
        let mut ticks = seconds(calls, path);
        ticks.retain(|tick| *tick >= since);
        ticks
    });
    let on_time = stock
        .iter()
        .rev()
        .take_while(|tick| **tick % EVERY == stock_offset(version));
    let has_gap = extra.windows(2).any(|pair| pair[1] - pair[0] != EVERY);
    let (path, ticks) = if on_time.count() < STEADY_TICKS {
        ("/stock", stock)
    } else if version % 3 == 0 && (has_gap || extra.len() < STEADY_TICKS) {
        ("/extra", extra)
    } else {
        return Ok(());
    };
    let times: Vec<_> = ticks.into_iter().map(time).collect();
    Err(format!("{path} ran at {times:?}"))
}

/// Returns the second of each interval at which a version runs `stock`.
fn stock_offset(version: i64) -> i64 {
    if version % 2 == 1 { 2 } else { 0 }
}

/// Lists the runs of all schedules near a second. They show whether workers were late, or the timetable has changed.
fn runs_around(calls: &[Call], second: i64) -> String {
    let lines: Vec<_> = calls
        .iter()
        .filter(|call| call.event == "end" && (call.at / 1_000 - second).abs() <= 3 * EVERY)
        .filter_map(|call| {
            let (tick, end) = (call.tick.as_ref()?, time(call.at / 1_000));
            Some(format!("{} of {tick} at {end} in {}", call.path, call.pod))
        })
        .collect();
    lines.join("\n")
}

/// Returns the ticks that have run, in seconds since the Unix epoch, sorted.
fn seconds(calls: &[Call], path: &str) -> Vec<i64> {
    let mut seconds: Vec<_> = calls
        .iter()
        .filter(|call| call.path == path)
        .filter_map(|call| call.tick.as_ref()?.parse().ok())
        .map(Timestamp::as_second)
        .collect();
    seconds.sort_unstable();
    seconds
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn runs(path: &str, seconds: &[i64]) -> Vec<Call> {
        let call = |second: &i64| {
            let call = json!({
                "event": "end", "at": 0, "pod": "web", "version": "1", "path": path, "tick": time(*second),
                "signed": false,
            });
            serde_json::from_value(call).unwrap()
        };
        seconds.iter().map(call).collect()
    }

    fn check(version: &str, stock: &[i64]) -> Result<(), String> {
        ticks(&runs("/stock", stock), version, 10, &[])
    }

    #[test]
    fn a_timetable_of_another_workload_and_a_deleted_schedule_are_found() {
        let is_steady = |version, stock: &[i64], extra: &[i64]| {
            let calls = [runs("/stock", stock), runs("/extra", extra)].concat();
            steady_ticks(&calls, version, 0).is_ok()
        };
        let even = [5, 10, 15, 20, 25, 30];
        assert!(is_steady(6, &even, &even));
        assert!(is_steady(2, &even, &[]));
        assert!(!is_steady(1, &even, &[]), "that of a canary stays");
        assert!(!is_steady(2, &[0, 5, 12, 15, 20, 25, 30], &[]), "it flips");
        assert!(!is_steady(6, &even, &[]), "the added one waits for ever");
        assert!(!is_steady(6, &even, &[0, 60, 65, 70, 75, 80, 85]));
    }

    #[test]
    fn a_new_timetable_excuses_neither_a_lost_tick_nor_a_second_one() {
        assert_eq!(check("2", &[2, 10, 15]), Ok(()));
        assert!(check("2", &[2, 15]).is_err());
        assert!(check("2", &[2, 10, 10]).is_err());
    }

    #[test]
    fn the_schedules_of_the_present_release_must_run() {
        assert!(check("2", &[7, 12]).is_err());
        assert_eq!(check("1", &[7, 12]), Ok(()));
        assert!(check("3", &[7, 12]).is_err());
    }
}
