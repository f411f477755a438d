//! A user who has installed a release from an own registry, and runs the commands of the upgrade guide as they stand.

use std::fs;

use cabloy_testkit::cache::checkout;
use cabloy_testkit::release::Release;
use cabloy_tests::images;
use cabloy_tests::testbed::Testbed;
use tempfile::TempDir;

const GUIDE: &str = "docs/start/install";

pub(super) const REGISTRY: &str = "registry.invalid/team";

/// The node has the images of this checkout already, so `make dist` builds none. A push gives an image to the node,
/// unless the node has that name: kubelet would not pull it again.
const WITHOUT_DOCKER: &str = r#"
export PARTS=chart
docker() {
  case $1 in
    tag) echo "$2 $3" >> tags ;;
    push) ctr images list --quiet | grep -qxF "$2" || ctr images tag $(grep -m 1 " $2$" tags) ;;
    *) return 1 ;;
  esac
}"#;

fn page(ending: &str) -> String {
    fs::read_to_string(checkout().join(format!("{GUIDE}{ending}"))).unwrap()
}

fn code_blocks(text: &str) -> Vec<&str> {
    text.split("```sh\n")
        .skip(1)
        .map(|rest| rest.split_once("```").unwrap().0)
        .collect()
}

/// Returns the commands between a heading and the next one.
fn commands(heading: &str) -> String {
    let page = page(".md");
    let (_, rest) = page.split_once(&format!("# {heading}\n")).expect(heading);
    let commands = code_blocks(rest.split("\n##").next().unwrap()).concat();
    assert!(!commands.is_empty(), "{heading} has no commands");
    commands
}

pub(super) struct User<'a> {
    stage: &'a Testbed,
    /// Copy of the checkout, because `make dist` empties `target/dist`.
    clone: TempDir,
}

impl<'a> User<'a> {
    /// Gives the node the images of a release, under their real tag. The folder `old` gets its chart, with the registry
    /// in the defaults as in a packaged chart.
    pub(super) async fn of(stage: &'a Testbed, release: &Release) -> Self {
        let clone = tempfile::tempdir().unwrap();
        for program in ["cabloy-operator", "cabloy-agent"] {
            let name = format!("{REGISTRY}/{program}:{}", release.version);
            let image = images::of_program(&release.programs().join(program), &name, clone.path());
            stage.cluster.import_image(&image.unwrap()).await;
        }
        let user = Self { stage, clone };
        user.shell(&format!(
            "tar -cC '{}' Cargo.toml LICENSE Makefile charts packaging | tar -x
            cp -R '{}/charts/cabloy-operator' old
            sed -i 's|repository: .*cabloy-|repository: {REGISTRY}/cabloy-|' old/values.yaml
            kubectl config set-context --current --namespace {}",
            checkout().display(),
            release.source.display(),
            stage.namespace()
        ))
        .await;
        user
    }

    pub(super) async fn shell(&self, script: &str) -> String {
        let script = format!(
            "cd '{}'; [ -e config ] || cp \"$KUBECONFIG\" config; export KUBECONFIG=\"$PWD/config\"
            unset MAKEFLAGS REGISTRY {WITHOUT_DOCKER}\n{script}",
            self.clone.path().display()
        );
        self.stage.cluster.shell(&script).await.success()
    }

    /// Runs the first step, which must find this version and the registry. Then runs the steps with these headings.
    pub(super) async fn follow(&self, version: &str, headings: &[&str]) {
        let script: String = ["1. Find your version"]
            .iter()
            .chain(headings)
            .map(|heading| commands(heading))
            .collect();
        let output = self.shell(&script).await;
        let found = format!("version {version}, registry {REGISTRY},");
        assert!(output.starts_with(&found), "{output}");
    }
}

#[test]
fn the_chinese_upgrade_guide_has_the_same_commands() {
    assert_eq!(code_blocks(&page(".zh-CN.md")), code_blocks(&page(".md")));
}
