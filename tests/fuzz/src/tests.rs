//! Quick runs of all targets, with the same inputs each time.

use std::panic;

use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};

use super::TARGETS;

/// Extreme numbers, signs of the syntax, and odd characters.
const EDGES: &[&str] = &[
    "",
    "0",
    "-1",
    "60",
    "255",
    "65536",
    "4294967295",
    "9223372036854775807",
    "18446744073709551615",
    "1e999",
    "*",
    "/",
    ",",
    "-",
    "#",
    "L",
    " ",
    "\t",
    "\"",
    "\\",
    "{",
    "[",
    "null",
    "é",
    "日",
    "\u{1b}",
    "\0",
];

/// Replaces up to three words or signs of a seed with an edge, or with a part of a seed.
fn edited(seeds: &[&str], random: &mut StdRng) -> String {
    let parts_of = |seed: &str| {
        let is_one = |a: &char, b: &char| a.is_alphanumeric() && b.is_alphanumeric();
        let letters: Vec<_> = seed.chars().collect();
        letters
            .chunk_by(is_one)
            .map(String::from_iter)
            .collect::<Vec<_>>()
    };
    let mut parts = parts_of(seeds.choose(random).unwrap());
    for _ in 0..random.random_range(1..=3) {
        let place = random.random_range(0..parts.len());
        parts[place] = if random.random() {
            (*EDGES.choose(random).unwrap()).to_owned()
        } else {
            let other = parts_of(seeds.choose(random).unwrap());
            other.choose(random).unwrap().clone()
        };
    }
    parts.concat()
}

fn holds(name: &str, all_edits: usize) {
    // `make e2e-unit` sets this variable.
    let edits = match std::env::var_os("FUZZ_ALL_EDITS") {
        Some(_) => all_edits,
        None => all_edits / 4,
    };
    let target = TARGETS.iter().find(|target| target.name == name).unwrap();
    let seeds: Vec<_> = target.seeds.lines().collect();
    let mut random = StdRng::seed_from_u64(1);
    let edits: Vec<_> = (0..edits).map(|_| edited(&seeds, &mut random)).collect();
    let accepts = |text: &&str| {
        panic::catch_unwind(|| (target.check)(text)).unwrap_or_else(|_| panic!("{text:?}"))
    };
    assert!(seeds.iter().copied().filter(accepts).count() > 0);
    let accepted = edits.iter().map(String::as_str).filter(accepts).count();
    // Otherwise the edits would test only the first check of the parser.
    assert!(
        accepted > edits.len() / 100 && accepted < edits.len(),
        "{accepted} are accepted"
    );
}

#[test]
fn no_annotation_changes_more_than_its_requests() {
    holds("annotations", 1_000);
}

#[test]
fn an_answer_means_the_same_however_it_arrives() {
    holds("answers", 10_000);
}

#[test]
fn a_cron_expression_ticks_as_its_portable_form() {
    holds("cron", 3_000);
}

#[test]
fn a_duration_reads_back_as_itself() {
    holds("durations", 10_000);
}

#[test]
fn a_leader_starts_on_any_record() {
    holds("ledger", 3_000);
}

#[test]
fn a_resource_is_refused_with_reasons_or_gives_files_that_agents_read() {
    holds("resources", 2_000);
}
