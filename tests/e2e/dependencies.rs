//! Checks that programs contain no crates that they must not contain, and that all packages share one build.

use std::collections::BTreeSet;
use std::{env, process::Command};

/// Returns the crates that a package needs, one in each line.
fn tree(package: &str) -> String {
    cargo_tree(&["--package", package, "--edges=normal"])
}

fn cargo_tree(options: &[&str]) -> String {
    let cargo = env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let tree = Command::new(cargo)
        .args(["tree", "--locked", "--prefix=none"])
        .args(options)
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .output()
        .unwrap();
    assert!(
        tree.status.success(),
        "{}",
        String::from_utf8_lossy(&tree.stderr)
    );
    String::from_utf8_lossy(&tree.stdout).into_owned()
}

#[test]
fn the_planner_has_no_client_and_no_runtime() {
    let tree = tree("cabloy-plan");
    assert!(tree.contains("kube-core v"), "{tree}");
    let is_io = |line: &&str| {
        ["tokio", "hyper", "kube-client", "kube-runtime"]
            .iter()
            .any(|name| line.starts_with(name))
    };
    assert_eq!(tree.lines().find(is_io), None);
}

#[test]
fn the_agent_does_without_kubernetes() {
    let tree = tree("cabloy-agent");
    assert!(tree.contains("redis v"), "{tree}");
    let unwanted: Vec<_> = tree
        .lines()
        .filter(|line| line.starts_with("kube") || line.starts_with("k8s-"))
        .collect();
    assert!(unwanted.is_empty(), "{unwanted:?}");
}

/// Returns each crate that a selection of packages compiles, with its features.
fn crates_with_features(selection: &[&str]) -> BTreeSet<String> {
    let tree = cargo_tree(&[selection, &["--format={p} {f}"]].concat());
    tree.lines()
        .filter(|line| !line.is_empty())
        .map(|line| line.replace(" (*)", ""))
        .collect()
}

#[test]
fn each_package_shares_the_build_of_the_workspace() {
    let of_tests = crates_with_features(&["--workspace"]);
    let mut selections = vec![["--workspace", "--edges=no-dev"]];
    for package in [
        "cabloy-crds",
        "cabloy-model",
        "cabloy-diagnosis",
        "cabloy-plan",
        "cabloy-operator",
        "cabloy-redlock",
        "cabloy-engine",
        "cabloy-agent",
        "cabloy-cli",
        "cabloy-testkit",
        "cabloy-tests",
    ] {
        selections.push(["--package", package]);
    }
    for selection in selections {
        let selected = crates_with_features(&selection);
        let compiled_again: Vec<_> = selected.difference(&of_tests).collect();
        assert!(
            compiled_again.is_empty(),
            "{selection:?} has fewer features of these crates than the workspace; \
             add the others to tests/tools/workspace-hack/Cargo.toml: {compiled_again:#?}"
        );
    }
}
