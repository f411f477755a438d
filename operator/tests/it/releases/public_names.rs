//! What follows the manual of the last release keeps working. So each of its names stays, or is retired with a reason.

use std::fs;

use cabloy_testkit::cache::checkout;
use cabloy_testkit::process::program;
use cabloy_testkit::release;
use cabloy_tests::releases::{Sample, names};

use crate::harness::Stage;

/// Pages that a user reads before an upgrade from the last release.
const UPGRADE_PAGES: [&str; 2] = ["CHANGELOG.md", "docs/start/install.md"];

/// End of the reason of a name that needs no upgrade step of its own, such as one that no page for users has shown.
const NO_STEP: &str = "(no step)";

#[tokio::test(flavor = "multi_thread")]
async fn no_public_name_of_the_last_release_is_gone() {
    let cluster = Stage::set("names").await.cluster;
    let agent = program("cabloy-agent").unwrap();
    let current = names::of(cluster, &checkout(), agent.parent().unwrap())
        .await
        .unwrap();
    let sample = Sample::of(release::last());
    let released = fs::read_to_string(sample.path("names.txt")).unwrap();
    let mut missing = names::missing(&released, &current);
    let mut needless = Vec::new();
    for (name, _) in retired_names() {
        if !missing.contains(&*name) {
            needless.push(name.clone());
        }
        let (fields, values) = (format!("{name}."), format!("{name} = "));
        missing.retain(|other| {
            *other != name && !other.starts_with(&fields) && !other.starts_with(&values)
        });
    }
    assert!(
        missing.is_empty() && needless.is_empty(),
        "gone: {missing:#?}, retired without need: {needless:#?}"
    );
    assert_metrics_page(&current);
}

#[test]
fn each_retired_name_of_the_manual_has_its_upgrade_step() {
    let pages = UPGRADE_PAGES
        .map(|page| fs::read_to_string(checkout().join(page)).unwrap())
        .concat();
    let is_named = |name: &str| {
        let word = name.rsplit([' ', '.']).next().unwrap();
        pages.contains(&format!("{word}`"))
    };
    let lacking: Vec<_> = retired_names()
        .into_iter()
        .filter(|(name, reason)| !reason.ends_with(NO_STEP) && !is_named(name))
        .map(|(name, _)| name)
        .collect();
    assert!(lacking.is_empty(), "{UPGRADE_PAGES:?} lack {lacking:#?}");
}

/// Returns the names of the last release that are gone on purpose, each with its reason.
fn retired_names() -> Vec<(String, String)> {
    fs::read_to_string(Sample::of(release::last()).path("retired.txt"))
        .unwrap_or_default()
        .lines()
        .map(|line| line.split_once(": ").expect("a reason"))
        .map(|(name, reason)| (name.to_owned(), reason.to_owned()))
        .collect()
}

fn assert_metrics_page(current: &names::Names) {
    let file = checkout().join("docs/reference/metrics.md");
    let written = fs::read_to_string(&file).unwrap();
    let page = written.split_once("## Agent").unwrap().0.to_owned() + &names::metrics_page(current);
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        return fs::write(file, page).unwrap();
    }
    assert_eq!(
        written, page,
        "run UPDATE_GOLDEN=1 tests/run.sh no_public_name"
    );
}
