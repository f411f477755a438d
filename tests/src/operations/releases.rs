//! Checks what the releases of a real app change. `tests/fixtures/native/work.cjs` derives that from the version: the
//! column that its jobs need, the timetable of schedule `stock`, and whether it has schedule `extra`.

use k8s_openapi::jiff::Timestamp;

use super::Step;
use super::checks::{NATIVE_TICKS, none, time};
use crate::testbed::Call;

/// Interval of both schedules, in seconds.
const EVERY: i64 = 5;

/// Checks that no job has run on a database that lacks its column.
pub fn no_job_fails(calls: &[Call]) -> Result<(), String> {
    let failed = calls.iter().filter(|call| call.event == "fail");
    let wrong: Vec<_> = failed
        .map(|call| format!("a job failed: {call:?}"))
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
        let mut lost =
            (pair[0] + EVERY..=pair[1] - EVERY).filter(|second| (second - pair[0]) % EVERY == 0);
        if let Some(second) =
            lost.find(|second| !NATIVE_TICKS.is_excused(NATIVE_TICKS.may_be_lost, *second, steps))
        {
            wrong.push(format!(
                "/stock at {} is lost. These ticks ran around it:\n{}",
                time(second),
                runs_around(calls, second)
            ));
        }
    }

    let offset = if version % 2 == 1 { 2 } else { 0 };
    let last = stock.last().copied().unwrap_or_default();
    if last < until || last % EVERY != offset {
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
    let runs = calls.iter().filter(|call| call.path == path);
    let ticks = runs.filter_map(|call| call.tick.as_ref()?.parse().ok());
    let mut seconds: Vec<_> = ticks.map(Timestamp::as_second).collect();
    seconds.sort_unstable();
    seconds
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn check(version: &str, stock: &[i64]) -> Result<(), String> {
        let call = |second: &i64| {
            let call = json!({
                "event": "end", "at": 0, "pod": "web", "version": version, "path": "/stock", "tick": time(*second),
                "signed": false,
            });
            serde_json::from_value(call).unwrap()
        };
        ticks(
            &stock.iter().map(call).collect::<Vec<_>>(),
            version,
            10,
            &[],
        )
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
