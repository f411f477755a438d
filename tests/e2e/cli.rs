//! Tests of the command `cabloy` with real clusters.

use std::{
    collections::BTreeSet,
    fs,
    io::{Read as _, Write as _},
    net::TcpStream,
    path::Path,
};

use cabloy_testkit::{
    process::{Process, child_command, program},
    wait::until,
};
use cabloy_tests::{
    cluster::Cluster,
    require_node,
    testbed::{OPERATOR, POD, Testbed, shop_manifest},
};
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::ticks::ticking;

/// Context of a cluster, and the namespace of the app.
pub struct User<'a> {
    pub kubeconfig: &'a Path,
    pub namespace: &'a str,
}

impl User<'_> {
    /// Runs `cabloy`. Returns its exit code, and all that it prints.
    pub async fn cabloy(&self, args: &[&str]) -> (i32, String) {
        let output = tokio::process::Command::new(program("cabloy").unwrap())
            .args(args)
            .args(["--namespace", self.namespace])
            .env("KUBECONFIG", self.kubeconfig)
            .kill_on_drop(true)
            .output()
            .await
            .unwrap();
        let text = [output.stdout, output.stderr].concat();
        (
            output.status.code().unwrap_or(-1),
            String::from_utf8(text).unwrap(),
        )
    }

    /// Runs `cabloy`, which must print `text` and end with `code`.
    pub async fn expect(&self, args: &[&str], code: i32, text: &str) -> String {
        let (ended, said) = self.cabloy(args).await;
        assert!(
            ended == code && said.contains(text),
            "{args:?}: {ended}: {said}"
        );
        said
    }

    /// Runs `cabloy` until it prints all of `parts` and ends with `code`.
    pub async fn await_answer(&self, args: &[&str], code: i32, parts: &[&str]) {
        until(&format!("{args:?}: {parts:?}"), OPERATOR, async || {
            let (ended, said) = self.cabloy(args).await;
            let is_there = ended == code && parts.iter().all(|part| said.contains(part));
            is_there
                .then_some(())
                .ok_or_else(|| format!("{ended}: {said}"))
        })
        .await;
    }
}

#[tokio::test]
async fn commands_say_what_a_cluster_or_its_user_lacks() {
    let cluster = Cluster::control_plane();
    let namespace = cluster.namespace("cli").await;
    let kubectl = async |args: &[&str]| {
        let args = [&["--namespace", &*namespace], args].concat();
        cluster.kubectl(&args).await.success()
    };
    let admin = User {
        kubeconfig: cluster.kubeconfig(),
        namespace: &namespace,
    };
    admin
        .expect(&["doctor"], 1, "not installed. You may install it")
        .await;
    admin
        .expect(&["status"], 3, "the operator is not installed")
        .await;

    let crd = concat!(env!("CARGO_MANIFEST_DIR"), "/../crds/cabloyclusters.yaml");
    kubectl(&["apply", "--server-side", "--filename", crd]).await;
    admin
        .await_answer(&["status"], 2, &["has no CabloyCluster"])
        .await;

    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("shop.yaml");
    let manifest = shop_manifest(&json!({"schedules": ticking()}));
    fs::write(&file, &manifest).unwrap();
    let file = file.to_str().unwrap();
    admin.expect(&["plan", file], 0, "next: ").await;
    kubectl(&["apply", "--filename", file]).await;
    admin.expect(&["status"], 0, "NOT READY").await;
    admin.expect(&["run", "tock"], 2, "did you mean tick").await;
    // A script asks several times in one second.
    let run = async || {
        let said = admin
            .expect(&["run", "tick", "--no-wait"], 0, "asked for, as ")
            .await;
        said.split_once(", as ").unwrap().1.to_owned()
    };
    let (first, second, third) = tokio::join!(run(), run(), run());
    assert_eq!(BTreeSet::from([first, second, third]).len(), 3);
    assert_suspends_without_pods(cluster, &admin).await;
    fs::write(file, manifest.replace("every", "evry")).unwrap();
    admin.expect(&["plan", file], 1, "evry").await;

    kubectl(&["create", "serviceaccount", "reader"]).await;
    let resources = "--resource=cabloyclusters.cabloy.io,pods";
    kubectl(&["create", "role", "reader", "--verb=get,list", resources]).await;
    let account = format!("--serviceaccount={}:reader", &*namespace);
    kubectl(&["create", "rolebinding", "reader", "--role=reader", &account]).await;
    let kubeconfig = folder.path().join("kubeconfig");
    let reader = cluster.kubeconfig_of(&namespace, "reader").await;
    fs::write(&kubeconfig, serde_yaml::to_string(&reader).unwrap()).unwrap();
    let reader = User {
        kubeconfig: &kubeconfig,
        namespace: &namespace,
    };
    reader.await_answer(&["status"], 0, &[]).await;
    reader
        .expect(
            &["suspend", "tick"],
            3,
            "cannot patch resource \"cabloyclusters\"",
        )
        .await;

    assert_completes_names(&admin);
    let name = "deployment/cabloy-operator";
    kubectl(&[
        "create",
        "deployment",
        "cabloy-operator",
        "--image=none",
        "--replicas=0",
    ])
    .await;
    kubectl(&["label", name, "app.kubernetes.io/name=cabloy-operator"]).await;
    admin.expect(&["status"], 0, "OperatorDown").await;
    admin
        .expect(&["run", "tick", "--timeout=1s"], 4, "the operator is down")
        .await;
    admin
        .expect(&["version"], 0, "operator unknown, image none")
        .await;
}

/// Writes the status as an operator does that has handed these requests to the agents.
async fn accept(cluster: &Cluster, user: &User<'_>, requests: &[&str]) {
    let status = json!({"status": {"acceptedRequests": requests}}).to_string();
    let patch = [
        "--namespace",
        user.namespace,
        "patch",
        "cabloycluster/shop",
        "--subresource=status",
        "--type=merge",
        "--patch",
        &status,
    ];
    _ = cluster.kubectl(&patch).await.success();
}

async fn assert_suspends_without_pods(cluster: &Cluster, admin: &User<'_>) {
    let suspend = ["suspend", "tick", "--reason=new disk"];
    let stored = "the request is stored. When one starts: tick is suspended";
    let mut command = Box::pin(admin.expect(&suspend, 0, stored));
    let parts = ["SUSPENDED", "suspended by ", ": new disk"];
    tokio::select! {
        said = &mut command => panic!("it has not waited for the operator: {said}"),
        () = admin.await_answer(&["status"], 0, &parts) => {}
    }
    accept(cluster, admin, &["cabloy.io/suspend=tick"]).await;
    command.await;

    accept(cluster, admin, &[]).await;
    admin
        .expect(&["resume", "--all"], 0, "no longer suspended")
        .await;
}

fn assert_completes_names(user: &User<'_>) {
    for (words, expected) in [(["logs", "ti"], "tick"), (["--app", "s"], "shop")] {
        let output = child_command(program("cabloy").unwrap())
            .args(["--", "cabloy", "--namespace", user.namespace])
            .args(words)
            .env("CABLOY_COMPLETE", "fish")
            .env("KUBECONFIG", user.kubeconfig)
            .output()
            .unwrap();
        assert_eq!(String::from_utf8_lossy(&output.stdout).trim(), expected);
    }
}

#[tokio::test]
#[ignore = "waits 90 s for a leader"]
async fn nightly_a_suspension_fails_only_if_a_leader_does_not_confirm_it() {
    let cluster = Cluster::control_plane();
    let namespace = cluster.namespace("cli-alone").await;
    let crd = concat!(env!("CARGO_MANIFEST_DIR"), "/../crds/cabloyclusters.yaml");
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("shop.yaml");
    let kubeconfig = folder.path().join("kubeconfig");
    fs::write(&file, shop_manifest(&json!({"schedules": ticking()}))).unwrap();
    let account = format!("--serviceaccount={}:mei", &*namespace);
    for args in [
        &["apply", "--server-side", "--filename", crd][..],
        &["wait", "--for=condition=Established", "--filename", crd],
        &["apply", "--filename", file.to_str().unwrap()],
        &["create", "serviceaccount", "mei"],
        &[
            "create",
            "role",
            "mei",
            "--verb=get,list,patch",
            "--resource=cabloyclusters",
        ],
        &["create", "rolebinding", "mei", "--role=mei", &account],
    ] {
        _ = cluster
            .kubectl(&[&["--namespace", &*namespace], args].concat())
            .await
            .success();
    }
    let config = cluster.kubeconfig_of(&namespace, "mei").await;
    fs::write(&kubeconfig, serde_yaml::to_string(&config).unwrap()).unwrap();
    let mei = User {
        kubeconfig: &kubeconfig,
        namespace: &namespace,
    };
    accept(cluster, &mei, &["cabloy.io/suspend=tick"]).await;
    mei.expect(&["suspend", "tick"], 0, "No agent leads").await;

    let leader = json!({"status": {"leader": {"pod": "shop-web-1", "token": 1, "since": "2026-01-01T00:00:00Z"}}});
    let patch = [
        "patch",
        "cabloycluster/shop",
        "--subresource=status",
        "--type=merge",
        "--patch",
        &leader.to_string(),
    ];
    _ = cluster
        .kubectl(&[&["--namespace", &*namespace], &patch[..]].concat())
        .await
        .success();
    mei.expect(&["suspend", "tick"], 1, "no leader has acted")
        .await;
}

#[tokio::test]
#[ignore = "nightly"]
async fn nightly_commands_show_and_control_the_schedules_of_a_cluster() {
    let cluster = require_node!();
    let stage = Testbed::new(cluster, "cli", &["redis-main"]).await;
    stage.app(1, "1").await;
    let http = |path: &str| json!({"http": {"path": path}});
    let spec = json!({
        "redis": {"host": "redis-main"},
        "schedules": [
            {"name": "restock", "every": "1s", "target": http("/restock")},
            {"name": "report", "cron": "0 3 1 1 *", "target": http("/report?status=400")},
        ],
        "startups": [{"name": "migrate", "target": http("/migrate")}],
    });
    stage.apply(&shop_manifest(&spec)).await;
    stage.condition("Ready", "True", "", POD).await;

    let admin = User {
        kubeconfig: cluster.kubeconfig(),
        namespace: stage.namespace(),
    };
    admin.expect(&["run", "restock"], 0, "ok").await;
    admin.expect(&["run", "startup/migrate"], 0, "ok").await;
    admin.expect(&["run", "report"], 1, "FAILED Refused").await;
    let tick = "2026-01-01T03:00:00Z";
    let past = ["run", "report", "--tick", tick];
    admin.expect(&past, 1, "FAILED Refused").await;
    let calls = stage.calls().await;
    let gets_tick = calls.iter().any(|call| {
        call.path == "/report"
            && call
                .tick
                .as_deref()
                .is_some_and(|called_tick| called_tick.starts_with(&tick[..19]))
    });
    assert!(gets_tick, "{calls:#?}");
    let again = format!(
        "run it again: cabloy run report --failed --namespace {} --app shop",
        stage.namespace()
    );
    admin
        .await_answer(&["status"], 0, &["ATTENTION", &again])
        .await;
    let result = async |schedule: usize| {
        until("an answer of the leader", OPERATOR, async || {
            let json = admin.expect(&["status", "--output", "json"], 0, "").await;
            let json: Value = serde_json::from_str(&json).unwrap();
            let result = json["schedules"][schedule]["results"][0].clone();
            // The operator's summary can be old. It contains no masters.
            let is_new = json["masters"][0].is_object() && result.is_object();
            is_new.then_some(result).ok_or(json)
        })
        .await
    };
    assert_eq!(result(1).await["verdict"], "Failed");

    let since_last_run = async || {
        let at: Timestamp = result(0).await["at"].as_str().unwrap().parse().unwrap();
        Timestamp::now().duration_since(at).as_secs()
    };
    admin
        .expect(&["suspend", "restock"], 0, "restock is suspended")
        .await;
    until("runs to stop", POD, async || since_last_run().await > 5).await;
    admin
        .expect(&["resume", "restock"], 0, "restock is no longer suspended")
        .await;
    until("runs to start again", POD, async || {
        since_last_run().await <= 5
    })
    .await;

    // The operator polls the agents.
    admin
        .await_answer(&["doctor"], 1, &["FAIL   SchedulesHealthy"])
        .await;

    let agent = ["deployment/shop-web", "--container=cabloy-agent", "--"];
    let probe = [&["exec"], &agent[..], &["/cabloy-agent", "probe"]].concat();
    let probe = stage.kubectl(&probe).await;
    assert!(probe.contains("redis-main:6379/0"), "{probe}");

    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("shop.yaml");
    fs::write(
        &file,
        shop_manifest(&json!({"redis": {"host": "redis-other"}})),
    )
    .unwrap();
    let plan = ["plan", file.to_str().unwrap()];
    assert_plan_of_redis_edit(&admin, &plan).await;
    assert_history(&admin).await;
    assert_range(&admin, &stage).await;
    assert_dashboard(&stage, folder.path()).await;
    assert_covered_tick(&admin, &stage, spec).await;

    let kubeconfig = folder.path().join("kubeconfig");
    write_viewer(&stage, &kubeconfig).await;
    let viewer = User {
        kubeconfig: &kubeconfig,
        namespace: stage.namespace(),
    };
    assert_lacks_rights(&viewer, &plan).await;
}

async fn assert_range(admin: &User<'_>, stage: &Testbed) {
    let from = "--from=2026-01-01T00:00:00Z";
    let to = "--to=2026-01-01T00:00:12Z";
    admin
        .expect(&["run", "restock", from, to], 0, "12/12 runs, 12 ok")
        .await;
    let ticks = stage
        .calls()
        .await
        .into_iter()
        .filter_map(|call| call.tick.filter(|_| call.event == "start"));
    assert_eq!(
        ticks
            .filter(|tick| tick.starts_with("2026-01-01T00:00"))
            .count(),
        12
    );
    until("the end of all requests", OPERATOR, async || {
        let path = "--output=jsonpath={.status.requests[*].state}";
        let states = stage.kubectl(&["get", "cabloycluster/shop", path]).await;
        let have_ended = states.split(' ').all(|state| state == "Finished");
        have_ended.then_some(()).ok_or(states)
    })
    .await;
}

/// Repairs `report` by hand. Its failed tick must not run again by accident, and can be dismissed.
async fn assert_covered_tick(admin: &User<'_>, stage: &Testbed, mut spec: Value) {
    spec["schedules"][1]["target"]["http"]["path"] = json!("/report");
    stage.edit(&spec).await;
    admin.await_answer(&["run", "report"], 0, &["ok"]).await;
    let list = ["run", "report", "--failed", "--dry-run"];
    admin
        .expect(&list, 0, "a later success may have covered this")
        .await;

    // `script` gives the command a terminal.
    let on_terminal = format!(
        "echo n | script --quiet --return /dev/null --command \
         '{} run report --failed --namespace {}'",
        program("cabloy").unwrap().display(),
        stage.namespace()
    );
    let refused = stage.cluster.shell(&on_terminal).await;
    assert_eq!(refused.status.code(), Some(1), "{}", refused.stdout);
    for text in ["[y/N]", "nothing was run"] {
        assert!(refused.stdout.contains(text), "{}", refused.stdout);
    }

    admin
        .expect(&["dismiss", "report"], 0, "dismissed: report")
        .await;
    admin
        .expect(&list, 0, "no tick of report has failed or was missed")
        .await;
    admin
        .expect(&["dismiss", "report"], 0, "Nothing was changed")
        .await;
    admin
        .expect(&["dismiss", "reprot"], 2, "did you mean report")
        .await;
}

async fn assert_plan_of_redis_edit(admin: &User<'_>, plan: &[&str]) {
    admin
        .expect(plan, 0, "Deployment shop-web   1 pod restarts")
        .await;
    let route = "move from redis-main:6379/0 to redis-other:6379/0";
    admin.expect(plan, 0, route).await;
    let risk = "no switchover, because a generic app connects to Redis by itself";
    admin.expect(plan, 0, risk).await;
    let assumption = "must read its Redis settings from the files in /etc/cabloy/boot";
    admin.expect(plan, 0, assumption).await;
}

async fn assert_history(admin: &User<'_>) {
    admin
        .expect(&["history", "report", "--failed"], 0, "Refused: 400")
        .await;
    admin
        .expect(&["history", "startup/migrate"], 0, "REVISION")
        .await;
    admin
        .expect(&["history", "migrate"], 2, "write startup/migrate")
        .await;
    admin
        .expect(&["history", "../status"], 2, "there is no schedule")
        .await;
}

/// Checks that a user with the role `view` learns which right is missing.
async fn assert_lacks_rights(viewer: &User<'_>, plan: &[&str]) {
    viewer
        .await_answer(&["status"], 0, &["you lack the right to get pods/proxy"])
        .await;
    for command in [
        &["run", "restock"][..],
        &["suspend", "restock"],
        &["cancel", "report"],
        plan,
    ] {
        viewer.expect(command, 3, "you lack a right").await;
    }
    viewer
        .expect(
            &["history", "report"],
            3,
            "you lack the right to get pods/proxy",
        )
        .await;
}

/// Writes the kubeconfig of a user with the role `view`.
async fn write_viewer(stage: &Testbed, kubeconfig: &Path) {
    let cluster_role = ["--clusterrole=view", "--serviceaccount"];
    let account = format!("{}:default", stage.namespace());
    let bind = [
        &["create", "rolebinding", "view"],
        &cluster_role[..],
        &[&account],
    ]
    .concat();
    stage.kubectl(&bind).await;
    let viewer = stage
        .cluster
        .kubeconfig_of(stage.namespace(), "default")
        .await;
    fs::write(kubeconfig, serde_yaml::to_string(&viewer).unwrap()).unwrap();
}

/// Checks that the dashboard shows the failed run.
async fn assert_dashboard(stage: &Testbed, folder: &Path) {
    let parts = [
        "Refused",
        "Run now",
        "shop-web-",
        "do=dismiss&amp;name=report",
    ];
    let dashboard = Dashboard::start(stage, folder).await;
    dashboard.await_page("/shop/schedules/report", &parts).await;
}

/// `cabloy dashboard` for the only app of a namespace.
pub struct Dashboard {
    _process: Process,
    /// Host and key.
    address: (String, String),
}

impl Dashboard {
    pub async fn start(stage: &Testbed, folder: &Path) -> Self {
        let log = folder.join("log");
        let port = cabloy_testkit::port::free_port().unwrap().to_string();
        let mut command = child_command(program("cabloy").unwrap());
        command
            .args([
                "dashboard",
                "--namespace",
                stage.namespace(),
                "--port",
                &port,
            ])
            .env("KUBECONFIG", stage.cluster.kubeconfig());
        let process = Process::spawn("dashboard", command, &log).unwrap();
        let address = until("an address", OPERATOR, async || {
            let log = fs::read_to_string(&log).unwrap();
            let address = log.lines().next()?.strip_prefix("http://")?;
            let (host, key) = address.split_once("/?key=")?;
            Some((host.to_owned(), key.to_owned()))
        })
        .await;
        assert_eq!(address.0, format!("127.0.0.1:{port}"));
        Self {
            _process: process,
            address,
        }
    }

    /// Returns the address with the key, for a browser.
    pub fn url(&self) -> String {
        let (host, key) = &self.address;
        format!("http://{host}/?key={key}")
    }

    /// Waits until a page has all of `parts`.
    pub async fn await_page(&self, path: &str, parts: &[&str]) {
        until(&format!("{path}: {parts:?}"), OPERATOR, async || {
            let page = page(&self.address, path);
            let is_there = parts.iter().all(|text| page.contains(text));
            is_there.then_some(()).ok_or(page)
        })
        .await;
    }
}

/// Returns a page of the dashboard, as a browser that has opened its address.
fn page((host, key): &(String, String), path: &str) -> String {
    let (_, port) = host.split_once(':').unwrap();
    let mut socket = TcpStream::connect(host).unwrap();
    let request =
        format!("GET {path} HTTP/1.0\r\nhost: {host}\r\ncookie: cabloy-{port}={key}\r\n\r\n");
    socket.write_all(request.as_bytes()).unwrap();
    let mut answer = String::new();
    socket.read_to_string(&mut answer).unwrap();
    answer
}
