//! Installs each file of `make dist` outside the checkout, and lets it do its main job.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use cabloy_testkit::cache::checkout;
use cabloy_testkit::port::free_port;
use cabloy_testkit::process::{Process, child_command};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::vona::full_app;
use cabloy_testkit::wait::until;
use cabloy_testkit::{cabloy, require};
use cabloy_tests::cluster::{Cluster, Shape};
use cabloy_tests::images::{self, dockerfile::AGENT_SIZE};
use cabloy_tests::require_node;
use cabloy_tests::supervisor::check_node;
use cabloy_tests::testbed::{POD, processes_of};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{getting_started, team_dashboard};

/// Key with which `cabloy dev` signs calls.
const KEY: &str = "whsec_MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE=";

/// Runs a script in a folder. `$files` is the folder of the release's files.
fn shell(folder: &Path, files: &Path, script: &str) -> String {
    let mut command = child_command("sh");
    command
        .args(["-ec", script])
        .current_dir(folder)
        .env("files", files);
    let output = command.output().unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Returns a copy of the release's files, with `cabloy` unpacked beside them.
fn download() -> TempDir {
    let folder = TempDir::with_prefix("cabloy-dist-").unwrap();
    let script = r#"cp "$files"/* .; sha256sum --check --quiet SHA256SUMS; tar -xzf cabloy-[0-9]*-linux-*.tar.gz"#;
    shell(folder.path(), &checkout().join("target/dist"), script);
    folder
}

fn resource(framework: &str, target: &str) -> String {
    format!(
        "apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata: {{name: shop}}
spec: {{app: {{framework: {framework}}}, schedules: [{{name: report, every: 1s, target: {target}}}]}}
"
    )
}

/// Writes the key into a folder as `cabloy dev` expects it, and returns its path.
fn write_key(config: &Path) -> PathBuf {
    fs::create_dir_all(config.join("cabloy")).unwrap();
    fs::write(config.join("cabloy/dev-key"), KEY).unwrap();
    config.join("cabloy/dev-key")
}

/// Runs a schedule with the `cabloy` in `bin` until it succeeds.
async fn run_schedule(bin: &Path, port: u16, resource: &str) {
    let folder = tempfile::tempdir().unwrap();
    write_key(folder.path());
    fs::write(folder.path().join("shop.yaml"), resource).unwrap();
    let mut command = child_command(bin.join("cabloy"));
    command.args(["dev", "shop.yaml", "--port", &port.to_string()]);
    command
        .current_dir(&folder)
        .env("XDG_CONFIG_HOME", folder.path());
    let dev = Process::spawn("cabloy", command, &folder.path().join("log")).unwrap();
    until("a successful run", Duration::from_mins(1), async || {
        has_run(dev.log_tail(20))
    })
    .await;
}

fn has_run(log: String) -> Result<(), String> {
    let is_ok = |line: &str| line.split_whitespace().skip(1).take(2).eq(["report", "ok"]);
    log.lines().any(is_ok).then_some(()).ok_or(log)
}

/// Inspects the process of the agent, because the images of other tests have the same name and a debug build.
async fn assert_agent_is_static_and_optimized(cluster: &Cluster) {
    let script = "kubectl get pods --selector app=shop-web --output \
        'jsonpath={.items[*].status.initContainerStatuses[?(@.started==true)].containerID}'";
    let containers = cluster.shell(script).await.success();
    let (_, container) = containers.trim().rsplit_once("://").unwrap();
    let read = |process: &Path, file| fs::read_to_string(process.join(file)).unwrap_or_default();
    let process = processes_of(container)
        .into_iter()
        .map(|pid| PathBuf::from(format!("/proc/{}", pid.as_raw_nonzero())))
        .find(|process| read(process, "cmdline").starts_with("/cabloy-agent\0run"))
        .expect("a process in the agent's container");
    let maps = read(&process, "maps");
    assert!(
        maps.contains("/cabloy-agent") && !maps.contains(".so"),
        "{maps}"
    );
    // A debug build is several times larger, even without symbols.
    let size = fs::metadata(process.join("exe")).unwrap().len();
    assert!(size < AGENT_SIZE, "the running agent has {size} bytes");
}

#[test]
#[ignore = "nightly"]
fn nightly_each_file_of_a_release_has_its_licences_and_the_sbom_lists_them() {
    let files = download();
    let run = |script: &str| shell(files.path(), files.path(), script);
    run(
        r#"for file in *.tgz; do tar -tzf "$file" | grep '^[^/]*/LICENSE$'; done
        grep 'Permission is hereby granted' install.yaml
        for name in agent operator cli; do
            mkdir $name; tar -xf cabloy-$name-*.image.tar -C $name
            for layer in $(node -p "require('./$name/manifest.json')[0].Layers.join(' ')"); do
                tar -xf $name/$layer -C $name
            done
        done"#,
    );
    for root in [".", "agent", "operator", "cli"] {
        let notices = run(&format!(
            "cd {root}/licenses; cat LICENSE rust-std.html THIRD-PARTY.txt"
        ));
        for text in [
            "apt-get source glibc=2.",
            "GNU LESSER GENERAL",
            "Tokio Contributors",
        ] {
            assert!(notices.contains(text), "{root} lacks {text}");
        }
        assert_eq!(notices.contains("== redis "), root != "operator");
        assert_eq!(notices.contains("== askama "), matches!(root, "." | "cli"));
    }
    let sbom: Value = serde_json::from_str(&run("cat sbom.spdx.json")).unwrap();
    let packages = sbom["packages"].as_array().unwrap();
    let lists = |name: &str| packages.iter().any(|package| package["name"] == name);
    assert!(lists("glibc") && lists("rust-std") && lists("kube") && lists("redis"));
    assert!(!lists("proptest") && !lists("stateright"));
}

#[test]
#[ignore = "nightly"]
fn nightly_the_command_of_a_release_starts_without_a_c_library() {
    let files = download();
    let version = shell(files.path(), files.path(), "chroot . /cabloy --version");
    assert_eq!(version.trim(), format!("cabloy {}", images::VERSION));
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_the_image_of_a_release_serves_a_team_behind_an_ingress() {
    let files = download();
    shell(
        files.path(),
        files.path(),
        "mv cabloy-cli-*.image.tar cli.tar",
    );
    team_dashboard::behind_an_ingress(require_node!(), &files.path().join("cli.tar")).await;
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_images_manifest_chart_and_command_of_a_release_run_an_app() {
    require!(check_node());
    let files = download();
    let cluster = Cluster::start(Shape::Node).unwrap();
    let run = async |script: &str| {
        cluster
            .shell(&format!("cd {}\n{script}", files.path().display()))
            .await
            .success()
    };
    let size: u64 = run("cat cabloy-agent-*.image.tar | wc -c")
        .await
        .trim()
        .parse()
        .unwrap();
    assert!(size < AGENT_SIZE, "the agent's image has {size} bytes");
    run("for image in *.image.tar; do ctr images import $image; done").await;
    for tar in [images::redis(), images::node()] {
        cluster.import_image(&tar.unwrap()).await;
    }
    run("kubectl apply --filename install.yaml
        kubectl --namespace cabloy-system rollout status deployment/cabloy-operator --timeout 2m")
    .await;
    getting_started::follow(&cluster, "default", files.path()).await;
    assert_agent_is_static_and_optimized(&cluster).await;

    // The image of `cabloy` calls the same app, as it does in docker-compose.
    fs::write(
        files.path().join("dev.yaml"),
        resource("generic", "{http: {path: /}}"),
    )
    .unwrap();
    run(&format!(
        "kubectl expose deployment shop-web
        kubectl run dev --image localhost/cabloy-cli:{} --overrides '{}' --override-type strategic -- dev /dev.yaml --host shop-web --port 3000",
        images::VERSION,
        json!({"spec": {
            "containers": [{"name": "dev", "volumeMounts": [{"name": "file", "mountPath": "/dev.yaml"}]}],
            "volumes": [{"name": "file", "hostPath": {"path": files.path().join("dev.yaml")}}],
        }})
    ))
    .await;
    until("a run by the image", POD, async || {
        has_run(cluster.kubectl(&["logs", "dev"]).await.stdout)
    })
    .await;

    run("kubectl delete --filename install.yaml
        helm install cabloy-operator cabloy-operator-*.tgz --namespace other --create-namespace --wait
        helm test cabloy-operator --namespace other")
    .await;
    getting_started::follow(&cluster, &cluster.namespace("chart").await, files.path()).await;
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_the_client_and_a_command_from_cargo_install_run_a_schedule() {
    let files = download();
    let project = tempfile::tempdir().unwrap();
    // Without optimization, because the other tests run the optimized program.
    let source = checkout();
    let target = checkout().join("target/installed");
    let script = format!(
        r#"echo {{}} > package.json; npm install --offline "$files"/cabloy-agent-client-*.tgz
        cargo install --locked --debug --target-dir {} --root . --git file://{} cabloy-cli"#,
        target.display(),
        source.canonicalize().unwrap().display()
    );
    shell(project.path(), files.path(), &script);
    let port = free_port().unwrap();
    let code = format!(
        "const handler = require('cabloy-agent-client').createGuard().handler(async () => 'done');
        require('http').createServer(handler).listen({port}, '127.0.0.1')"
    );
    let mut command = child_command("node");
    command.args(["-e", &code]).current_dir(&project);
    command.env("CABLOY_SIGNING_KEY_FILE", write_key(project.path()));
    let _app = Process::spawn("app", command, &project.path().join("log")).unwrap();
    run_schedule(
        &project.path().join("bin"),
        port,
        &resource("generic", "{http: {path: /}}"),
    )
    .await;
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_both_modules_of_a_release_run_a_bean() {
    require!(cabloy::available());
    let files = download();
    let redis = Redis::start();
    let key =
        json!({"modules": {"cabloy-agent": {"keyFile": write_key(&files.path().join("config"))}}});
    let bean = "{bean: {module: fx-probe, name: schedule.report}}";

    // The packages of these projects are shared, so npm installs into an empty folder.
    let project = cabloy::Project::new();
    let install = r#"mkdir new; npm install --offline --prefix new "$files"/egg-born-module-cabloy-agent-*.tgz
        mv new/node_modules/egg-born-module-cabloy-agent node_modules"#;
    shell(project.dir(), files.path(), install);
    let database = cabloy::database().await;
    let pod = project
        .pod("v4", &database, redis.addr())
        .config(&key)
        .start()
        .await;
    run_schedule(files.path(), pod.port(), &resource("cabloy4", bean)).await;
    assert!(
        pod.events()
            .iter()
            .any(|event| event.kind.contains("report"))
    );

    let project = full_app::Project::new(&key);
    let install = r#"mkdir src/module/cabloy-agent
        tar -xzf "$files"/vona-module-cabloy-agent-*.tgz --strip-components=1 -C src/module/cabloy-agent
        npm install --offline --prefix src/module/cabloy-agent"#;
    shell(project.dir(), files.path(), install);
    let database = full_app::database();
    let pod = project.start("vona", 1, &database, redis.addr()).await;
    run_schedule(files.path(), pod.port(), &resource("vona", bean)).await;
    assert!(pod.events().iter().any(|event| event.kind == "report"));
}
