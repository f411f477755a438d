//! Properties of the parsers that we wrote. Each target takes any text, and panics if a property does not hold.
//!
//! `make fuzz` searches for such texts with libFuzzer. The tests of this crate try the lines of `seeds/` and seeded
//! edits of them. Add each finding to `seeds/`.

mod annotations;
mod answers;
mod cron;
mod durations;
mod ledger;
mod resources;

use jiff::Timestamp;

/// Time of all targets: 2026-12-26T07:30:30Z, shortly after the records in the seeds were written.
const NOW: Timestamp = Timestamp::constant(1_798_270_230, 0);

/// A parser and its properties.
#[derive(Debug)]
pub struct Target {
    /// Name of the target, and of its file in `seeds/`.
    pub name: &'static str,
    /// Checks the properties, and returns whether the parser has accepted the text.
    pub check: fn(&str) -> bool,
    /// Sample inputs, one in each line.
    pub seeds: &'static str,
}

macro_rules! targets {
    ($($name:ident),*) => {
        &[$(Target {
            name: stringify!($name),
            check: $name::check,
            seeds: include_str!(concat!("../seeds/", stringify!($name), ".txt")),
        }),*]
    };
}

/// All targets.
pub const TARGETS: &[Target] = targets!(annotations, answers, cron, durations, ledger, resources);

#[cfg(test)]
mod tests;
