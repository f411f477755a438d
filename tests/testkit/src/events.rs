//! Reads the events that modules of real apps record, as one JSON object per line.

use std::fs;
use std::path::Path;

use jiff::Timestamp;
use serde::Deserialize;
use serde_json::{Map, Value};

/// An event of an app's module.
#[derive(Clone, Debug, Deserialize)]
pub struct Event {
    /// Time in milliseconds since the Unix epoch.
    pub t: i64,
    /// The bean, such as `schedule` or `startup.once`.
    pub kind: String,
    /// The process id.
    pub pid: u32,
    /// Other fields of the event.
    #[serde(flatten)]
    pub more: Map<String, Value>,
}

/// Returns the events of a file, in order.
///
/// # Panics
/// A line is not an event.
#[must_use]
pub fn read(path: &Path) -> Vec<Event> {
    let text = fs::read_to_string(path).unwrap_or_default();
    // The last line may be incomplete.
    text.split_inclusive('\n')
        .filter(|line| line.ends_with('\n'))
        .map(|line| serde_json::from_str(line).unwrap_or_else(|error| panic!("{line}: {error}")))
        .collect()
}

/// A tick: its time in milliseconds since the Unix epoch, and its tenant.
pub type Tick = (i64, String);

/// Returns the ticks that an app has run by itself, and those that agents have called, from the events of the bean
/// `report`.
///
/// # Panics
/// An event has an unknown format.
#[must_use]
pub fn ticks(events: &[Event]) -> (Vec<Tick>, Vec<Tick>) {
    let mut own = Vec::new();
    let mut called = Vec::new();
    for event in events.iter().filter(|event| event.kind == "report") {
        let instance = event.more["subdomain"]
            .as_str()
            .unwrap_or_default()
            .to_owned();
        match event.more.get("run").and_then(|run| run["key"].as_str()) {
            Some(key) => {
                let tick = key
                    .rsplit_once('@')
                    .and_then(|(_, tick)| tick.parse::<Timestamp>().ok());
                called.push((
                    tick.unwrap_or_else(|| panic!("{key}")).as_millisecond(),
                    instance,
                ));
            }
            None => own.push((
                tick_of(event.more["job"]["id"].as_str().unwrap_or_default()),
                instance,
            )),
        }
    }
    (own, called)
}

/// Returns the tick in the id of a schedule's job.
///
/// # Panics
/// The job belongs to no schedule.
#[must_use]
pub fn tick_of(job: &str) -> i64 {
    job.rsplit_once(':')
        .and_then(|(_, tick)| tick.parse().ok())
        .unwrap_or_else(|| panic!("{job:?} is no job of a schedule"))
}
