//! Names of shards. Agents run each shard as a schedule of its own, such as `settle.3of8`.
//!
//! A resource allows no dot in the name of a schedule, so these names are free.

/// Returns the name of a shard. `index` counts from 0.
#[must_use]
pub fn name(schedule: &str, index: i32, total: i32) -> String {
    format!("{schedule}.{index}of{total}")
}

/// Returns the schedule of the resource that `name` belongs to. Without shards, this is `name` itself.
#[must_use]
pub fn schedule_of(name: &str) -> &str {
    name.split_once('.').map_or(name, |(schedule, _)| schedule)
}

/// Returns whether a person means `name` by `written`: `settle` means all its shards, and `settle.3of8` one.
#[must_use]
pub fn selects(written: &str, name: &str) -> bool {
    written == name || written == schedule_of(name)
}
