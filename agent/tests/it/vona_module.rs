//! Checks `examples/vona-module` against Vona's published types. `beans.rs` tests its behavior.

use std::fs;
use std::path::Path;

use cabloy_testkit::npm;
use cabloy_testkit::process::child_command;

#[test]
#[ignore = "e2e"]
fn the_module_for_vona_fits_the_types_of_vona() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let modules = npm::modules("apps/vona");
    let dir = tempfile::TempDir::with_prefix("cabloy-vona-module-").unwrap();
    let packages = dir.path().join("node_modules");
    npm::link(&modules, &packages).unwrap();
    npm::copy(&root.join("client"), &packages.join("cabloy-agent-client")).unwrap();
    npm::copy(
        &root.join("examples/vona-module"),
        &dir.path().join("module"),
    )
    .unwrap();
    for file in ["tsconfig.json", "wrong.ts"] {
        fs::copy(
            npm::fixture("apps/vona/types").join(file),
            dir.path().join(file),
        )
        .unwrap();
    }

    let mut command = child_command("node");
    command
        .arg(modules.join("typescript/bin/tsc"))
        .args(["-p", "."])
        .current_dir(dir.path());
    let output = command.output().unwrap();
    let said = String::from_utf8(output.stdout).unwrap();
    let of = |file: &str| {
        said.lines()
            .filter(|line| line.starts_with(file))
            .collect::<Vec<_>>()
    };
    assert!(of("module/").is_empty(), "{said}");
    assert_eq!(of("wrong.ts").len(), 3, "what is wrong is seen: {said}");
}

#[test]
#[ignore = "e2e"]
fn the_module_is_found_by_its_name_before_it_is_built() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../examples");
    let dir = tempfile::tempdir().unwrap();
    npm::copy(
        &root.join("vona-module"),
        &dir.path().join("node_modules/vona-module-cabloy-agent"),
    )
    .unwrap();
    // `npm run dev` imports each module by its name, before any is built.
    let find =
        "import fs from 'node:fs'; const entry = import.meta.resolve('vona-module-cabloy-agent');
        for (const file of [entry, '../tsconfig.json']) fs.accessSync(new URL(file, entry));";
    let output = child_command("node")
        .args(["--input-type=module", "--eval", find])
        .current_dir(&dir)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
}
