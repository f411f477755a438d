//! Quick tests of the workflows and of the scripts of a release. They cover machines that differ from this one.

use std::fs;

use cabloy_testkit::cache::checkout;
use cabloy_testkit::process::child_command;
use serde_json::Value;

/// Copies the scripts, and defines `mac`. That runs a command as on Apple silicon, with few programs: some that macOS
/// has, and the stand-ins that `fake NAME SCRIPT` writes.
const MAC: &str = r#"
    (cd "$checkout"; cp -R --parents Cargo.toml packaging examples/demo examples/shop.yaml "$OLDPWD")
    mkdir bin
    for tool in cat date dirname mkdir mktemp rm sed sleep tr; do ln -s "$(command -v $tool)" bin; done
    fake() { printf '#!/bin/sh\n%s\n' "$2" > bin/$1; chmod +x bin/$1; }
    fake uname 'if [ $1 = -s ]; then echo Darwin; else echo arm64; fi'
    fake helm; fake node; fake npm
    mac() { timeout 60 env -i PATH="$PWD/bin" REGISTRY=localhost "$@" 2>&1; }
"#;

/// Runs a script in an empty folder, and returns its output. `$checkout` is the root of the checkout.
fn shell(script: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let output = child_command("sh")
        .args(["-ec", script])
        .current_dir(&folder)
        .env("checkout", checkout())
        .output()
        .unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn read(path: &str) -> String {
    fs::read_to_string(checkout().join(path)).unwrap()
}

fn jobs(workflow: &str) -> Value {
    let text = read(&format!(".github/workflows/{workflow}.yml"));
    serde_yaml::from_str::<Value>(&text).unwrap()["jobs"].take()
}

#[test]
fn the_workflow_installs_clippy_and_rustfmt_before_it_runs_make() {
    let toolchain = read("rust-toolchain.toml");
    let components = toolchain
        .lines()
        .find(|line| line.starts_with("components = "))
        .unwrap_or_default();
    for component in ["clippy", "rustfmt"] {
        assert!(
            components.contains(component),
            "rust-toolchain.toml lacks {component}, and so does the image of Rust"
        );
    }
    let jobs = jobs("make");
    let steps = jobs["make"]["steps"].as_array().unwrap();
    let installs = steps
        .iter()
        .filter_map(|step| step["run"].as_str())
        .take_while(|command| !command.starts_with("make "))
        .any(|command| command == "rustup toolchain install");
    assert!(installs, "no step installs the toolchain");
}

#[test]
fn each_job_of_the_workflows_is_a_target_of_make() {
    let checks = jobs("checks")["checks"]["strategy"]["matrix"]["target"].take();
    let mut targets: Vec<String> = serde_json::from_value(checks).unwrap();
    let make = r#"MAKEFLAGS= make --silent --no-print-directory --directory "$checkout""#;
    let parts = shell(&format!("{make} nightly-parts"));
    targets.extend(
        parts
            .split_whitespace()
            .map(|part| format!("nightly-{part}")),
    );
    // A dry run still starts each line that calls make.
    shell(&format!(
        "{make} --dry-run SHELL=true {}",
        targets.join(" ")
    ));
}

#[test]
#[ignore = "e2e"]
fn a_clone_on_windows_has_no_crlf() {
    let converted = shell(
        r#"git init --quiet
        for path in .gitattributes Dockerfile Makefile agent operator packaging; do cp -R "$checkout/$path" .; done
        git add .
        git -c core.autocrlf=true checkout-index --all --prefix clone/
        test -s clone/agent/release.sh
        grep -rIl "$(printf '\r')" clone || true"#,
    );
    assert_eq!(converted, "");
}

#[test]
#[ignore = "e2e"]
fn the_demo_shows_the_log_of_the_app_on_macos() {
    let output = shell(&format!(
        r#"{MAC}
        fake kind; fake docker
        fake kubectl 'case "$*" in logs*) echo a line of the app; exec sleep 70 ;; "get custom"*) exit 1 ;;
            "get pods"*) echo pod ;; *DataMoved*) sleep 1 ;; exec*) echo 0 ;; esac'
        mac examples/demo/run.sh"#
    ));
    assert_eq!(output.matches("a line of the app").count(), 5, "{output}");
}

#[test]
#[ignore = "e2e"]
fn the_demo_uses_an_exported_kubeconfig_only_on_request() {
    for (request, uses_it) in [("", false), ("USE_KUBECONFIG=1", true)] {
        // The demo ends where it finds the CRD.
        let output = shell(&format!(
            r#"{MAC}
            fake kind; fake docker; fake kubectl 'echo "kubectl with $KUBECONFIG" >&2'
            ! mac KUBECONFIG=production {request} examples/demo/run.sh"#
        ));
        assert!(output.contains("has the operator already"), "{output}");
        assert_eq!(output.contains("with production"), uses_it, "{output}");
        assert_eq!(output.contains("kind create cluster"), !uses_it, "{output}");
    }
}

#[test]
#[ignore = "e2e"]
fn the_demo_and_dist_name_buildx_before_they_build() {
    for script in ["examples/demo/run.sh", "packaging/dist.sh images"] {
        let output = shell(&format!(
            "{MAC} fake kind; fake docker '[ $1 != buildx ]'; ! mac {script}"
        ));
        assert!(output.contains("Buildx"), "{output}");
    }
}

#[test]
#[ignore = "e2e"]
fn the_demo_names_kubectl_before_it_builds() {
    let output = shell(&format!(
        "{MAC} fake kind; fake docker; ! mac examples/demo/run.sh"
    ));
    assert!(output.contains("kubectl is missing"), "{output}");
    assert!(!output.contains("docker build --target"), "{output}");
}

#[test]
#[ignore = "e2e"]
fn make_test_names_all_missing_tools_and_passes_when_they_are_installed() {
    let output = shell(&format!(
        r#"{MAC} fake cargo; fake cc; fake git; fake perl
        if mac "$checkout/tests/check-tools.sh"; then exit 1; fi
        fake go; fake micromamba; mac "$checkout/tests/check-tools.sh""#
    ));
    let missing: Vec<_> = output
        .lines()
        .filter_map(|line| line.split(' ').next())
        .collect();
    assert_eq!(missing, ["micromamba", "go"], "{output}");
}

#[test]
#[ignore = "e2e"]
fn dist_names_a_missing_tool_before_it_builds() {
    let output = shell(&format!(
        "{MAC} fake docker 'echo docker $*'; ! mac packaging/dist.sh images cli chart packages"
    ));
    assert!(output.starts_with("the part cli needs Rust"), "{output}");
}

#[test]
#[ignore = "e2e"]
fn dist_builds_images_for_amd64_on_apple_silicon() {
    let output = shell(&format!(
        "{MAC} fake docker 'echo docker $*'; fake shasum; fake ls; mac ARCH=amd64 \
         packaging/dist.sh images"
    ));
    for text in ["build --platform linux/amd64 ", "-amd64.image.tar "] {
        assert_eq!(output.matches(text).count(), 3, "{output}");
    }
}

#[test]
#[ignore = "e2e"]
fn dist_builds_the_images_for_a_cluster_without_the_command() {
    let output = shell(&format!(
        "{MAC} fake docker 'echo docker $*'; fake shasum; fake ls; mac packaging/dist.sh cluster-images"
    ));
    let is_built = |target| output.contains(&format!("--target {target} "));
    assert_eq!(
        ["agent", "operator", "cli"].map(is_built),
        [true, true, false]
    );
}

#[test]
#[ignore = "e2e"]
fn the_notices_of_the_command_cover_only_what_it_links() {
    // The command contains the agent and most crates of the operator.
    let notices =
        shell(r#"(cd "$checkout"; packaging/notices.sh cabloy "$OLDPWD"); cat THIRD-PARTY.txt"#);
    for text in [
        "== rust-std ",
        "== redis ",
        "== kube ",
        "Tokio Contributors",
    ] {
        assert!(notices.contains(text), "the notices lack {text}");
    }
    for name in ["proptest", "serde_derive", "cc"] {
        assert!(!notices.contains(&format!("== {name} ")), "{name}");
    }
    for notice in notices.split("\n======== ").skip(1) {
        assert!(notice.contains("\n-------- "), "no text: {notice}");
    }
}

#[test]
#[ignore = "e2e"]
fn the_notices_of_the_standard_library_lose_only_repetitions() {
    let lost = shell(
        r#"(cd "$checkout"; packaging/notices.sh cabloy-agent "$OLDPWD"
            cp "$(rustc --print sysroot)/share/doc/rust/COPYRIGHT-library.html" "$OLDPWD/original.html")
        [ "$(wc -c < rust-std.html)" -lt "$(wc -c < original.html)" ]
        grep -Fvxf rust-std.html original.html | tr -d ' ' | LC_ALL=C sort -u"#,
    );
    assert_eq!(lost, "</pre>\n<pre>\n");
}

#[test]
#[ignore = "e2e"]
fn a_new_version_reaches_its_copies_but_not_the_history() {
    let output = shell(
        r#"git init --quiet
        (cd "$checkout"; cp --parents charts/*/Chart.yaml client/package.json "$OLDPWD")
        echo 'version = "9.8.7"' > Cargo.toml
        echo 'cabloy-agent:0.1.0 cabloy-1.0.0-linux redis:7.2.1' | tee CHANGELOG.md install.md > upgrade.md
        copy() { node "$checkout/packaging/copy-version.mjs" "$@" > /dev/null; }
        copy --check || echo outdated
        copy; copy --check
        grep -h 9.8.7 charts/*/Chart.yaml client/package.json CHANGELOG.md install.md upgrade.md"#,
    );
    let expected = [
        "outdated",
        "version: 9.8.7",
        r#"appVersion: "9.8.7""#,
        r#"  "version": "9.8.7","#,
        "cabloy-agent:9.8.7 cabloy-9.8.7-linux redis:7.2.1",
        "cabloy-agent:9.8.7 cabloy-9.8.7-linux redis:7.2.1",
    ];
    assert_eq!(output.lines().collect::<Vec<_>>(), expected);
}

#[test]
#[ignore = "e2e"]
fn a_static_program_ignores_the_name_services_of_the_machine() {
    let exit_codes = shell(
        r#"mkdir etc
        printf 'hosts: myhostname\npasswd: sss\n' > etc/nsswitch.conf
        echo '127.0.0.1 api' > etc/hosts
        echo 'root:x:0:0::/:' > etc/passwd
        echo 'int main() { struct addrinfo *found; return !!getaddrinfo("api", 0, 0, &found) + !getpwuid(0); }' > main.c
        count_failed_lookups() {
            gcc -static -include netdb.h -include pwd.h main.c "$@"
            unshare --net chroot . /a.out && echo 0 || echo $?
        }
        count_failed_lookups
        count_failed_lookups "$checkout/packaging/nss.c""#,
    );
    assert_eq!(exit_codes, "2\n0\n");
}
