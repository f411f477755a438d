//! Checks that programs do not depend on crates that they must not contain.

use std::{env, process::Command};

/// Returns the crates that a package needs, one in each line.
fn tree(package: &str) -> String {
    let cargo = env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let tree = Command::new(cargo)
        .args([
            "tree",
            "--locked",
            "--package",
            package,
            "--edges",
            "normal",
            "--prefix",
            "none",
        ])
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
            .any(|it| line.starts_with(it))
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
