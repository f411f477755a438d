//! Tests of `cabloy dev`: the file of a cluster and an app in Node.js, without Kubernetes and without Redis.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    reason = "tests and their helpers fail by panicking"
)]

use std::fs;
use std::io::{PipeWriter, Read as _, Write as _, pipe};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use cabloy_testkit::npm;
use cabloy_testkit::port::free_port;
use cabloy_testkit::process::{Process, child_command};
use cabloy_testkit::redis::Redis;
use cabloy_testkit::require;
use cabloy_testkit::skip::Unavailable;
use cabloy_testkit::stalls::StallMonitor;
use cabloy_testkit::wait::try_until_blocking;
use rustix::process::Signal;
use tempfile::TempDir;

/// Timeout for steps that take at most some seconds on an idle machine.
const SOON: Duration = Duration::from_mins(1);

const SHOP: &str = include_str!("shop.yaml");

/// An app that answers every request. Calls of `/fail` fail.
const APP: &str = "require('http').createServer((request, response) =>
    response.writeHead(request.url === '/fail' ? 500 : 200).end('ok')
).listen(process.argv[1], '127.0.0.1')";

/// `cabloy dev` with its file and its input.
struct Dev {
    process: Process,
    input: PipeWriter,
    folder: TempDir,
    port: u16,
}

impl Dev {
    fn start(options: &[&str]) -> Self {
        Self::with(SHOP, &[&["dev", "shop.yaml"][..], options].concat())
    }

    /// Runs the program with `args`. `file` is the text of `shop.yaml`.
    fn with(file: &str, args: &[&str]) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let port = free_port().unwrap();
        fs::write(folder.path().join("shop.yaml"), file).unwrap();
        let (reader, input) = pipe().unwrap();
        let mut command = child_command(env!("CARGO_BIN_EXE_cabloy"));
        command
            .args(args)
            .args(["--port", &port.to_string()])
            .current_dir(&folder)
            // The key that signs calls is in a folder of the user.
            .env("XDG_CONFIG_HOME", folder.path())
            .env("CABLOY_SECRET_SHOP_JOBS_FROM_ENV", "from the environment")
            .stdin(reader);
        let process = Process::spawn("cabloy", command, &folder.path().join("log")).unwrap();
        Self {
            process,
            input,
            folder,
            port,
        }
    }

    fn start_app(&self) -> Process {
        let mut command = child_command("node");
        command.args(["-e", APP, &self.port.to_string()]);
        Process::spawn("app", command, &self.path("app.log")).unwrap()
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn log(&self) -> String {
        fs::read_to_string(self.path("log")).unwrap()
    }

    /// Waits for a line that contains all of `parts`, after the first `seen` bytes. Returns the length of the log.
    fn wait_for(&self, parts: &[&str], seen: usize) -> usize {
        let found = try_until_blocking(&parts.join(" ... "), SOON, || {
            let log = self.log();
            let is_there = log[seen..]
                .lines()
                .any(|line| parts.iter().all(|part| line.contains(part)));
            is_there.then_some(log.len()).ok_or(log)
        });
        found.unwrap_or_else(|missing| panic!("{missing}"))
    }
}

#[test]
fn a_file_runs_without_kubernetes_and_without_redis() {
    let mut dev = Dev::start(&["--agents", "2"]);
    dev.wait_for(&["ConfigMap shop-redis-redlock", "redis:6379"], 0);
    dev.wait_for(&["another agent take over", "type k"], 0);
    dev.wait_for(&["nothing listens on 127.0.0.1"], 0);
    let app = dev.start_app();
    let pids = [dev.process.pid(), app.pid()];
    let stalls = StallMonitor::watch(pids);
    let started = SystemTime::now();
    dev.wait_for(&["migrate", "ok", "POST /migrate"], 0);
    dev.wait_for(&["restock", "ok", "POST /restock"], 0);
    let first = SystemTime::now();
    let limit = Duration::from_secs(5) + stalls.between(started, first);
    assert!(first.duration_since(started).unwrap() < limit);

    let edit = |every: &str| {
        let file = SHOP.replace("every: 2s", &format!("every: {every}"));
        fs::write(dev.path("shop.yaml"), file).unwrap();
    };
    edit("2");
    dev.wait_for(&["shop.yaml", "refused"], 0);
    // The machine may be busy: the fastest of several edits counts, without the time for which the machine stalled.
    let edits = (3..8).map(|seconds| {
        let stalls = StallMonitor::watch([dev.process.pid()]);
        let edited = SystemTime::now();
        let seen = dev.log().len();
        edit(&format!("{seconds}s"));
        dev.wait_for(&[&format!("-> {seconds}s")], seen);
        let applied = SystemTime::now();
        let stalled = stalls.between(edited, applied);
        applied
            .duration_since(edited)
            .unwrap()
            .saturating_sub(stalled)
    });
    assert!(edits.min().unwrap() < Duration::from_secs(1));
    edit("1s");
    let seen = dev.wait_for(&["schedules.restock.every 7s -> 1s"], 0);
    dev.wait_for(&["restock", "ok"], seen);

    writeln!(dev.input, "r migrate").unwrap();
    dev.wait_for(&["migrate", "ok"], seen);

    let seen = dev.log().len();
    let killed = try_until_blocking("a leader to kill", SOON, || {
        // On a busy machine, the leader can lose its lease for a moment.
        let asked = dev.log().len();
        writeln!(&dev.input, "k").unwrap();
        dev.wait_for(&["agent"], asked);
        dev.log()[seen..].contains("killed")
    });
    killed.unwrap();
    let seen = dev.wait_for(&["agent-", "leads"], seen);
    dev.wait_for(&["restock", "ok"], seen);

    dev.process.signal(Signal::INT).unwrap();
    let ended = try_until_blocking("the end", SOON, || dev.process.exited()).unwrap();
    assert!(ended.success(), "{ended}");
}

#[test]
#[ignore = "e2e"]
fn the_example_for_egg_runs_a_schedule_of_the_app_for_the_agent_only() {
    require!(npm::available());
    let example = Path::new(env!("CARGO_MANIFEST_DIR")).join("../examples/egg");
    let file = fs::read_to_string(example.join("shop.yaml")).unwrap();
    let mut dev = Dev::with(&file, &["dev", "shop.yaml"]);
    dev.wait_for(&["nothing listens"], 0);
    let app = dev.path("app");
    npm::copy(&example, &app).unwrap();
    npm::link(&npm::modules("apps/egg"), &app.join("node_modules")).unwrap();
    npm::copy(
        &example.join("../../client"),
        &app.join("node_modules/cabloy-agent-client"),
    )
    .unwrap();
    let start = "require('egg').start({ env: 'prod' }).then(app => \
                 app.listen(process.argv[1], '127.0.0.1'))";
    let mut command = child_command("node");
    command
        .args(["-e", start, &dev.port.to_string()])
        .current_dir(&app);
    command.env("EGG_HOME", &app).env("EGG_KEYS", "test");
    command.env("CABLOY_SIGNING_KEY_FILE", dev.path("cabloy/dev-key"));
    let app = Process::spawn("egg", command, &dev.path("app.log")).unwrap();
    let seen = dev.wait_for(&["leads"], 0);
    let unsigned = request(
        &format!("127.0.0.1:{}", dev.port),
        "POST /schedules/report",
        &[],
        "",
    );
    assert!(unsigned.contains(" 401 "), "{unsigned}");
    writeln!(dev.input, "r report").unwrap();
    dev.wait_for(&["report", "ok", "POST /schedules/report"], seen);
    assert_eq!(app.log_tail(20).matches("the report is sent").count(), 1);
}

/// Dashboard of `cabloy dev`, as a browser sees it.
struct Browser {
    host: String,
    cookie: String,
}

impl Browser {
    /// Opens the address that the command prints.
    fn open(dev: &Dev) -> Self {
        dev.wait_for(&["http://127.0.0.1"], 0);
        let log = dev.log();
        let (_, address) = log.split_once("http://").unwrap();
        let (host, path) = address.lines().next().unwrap().split_once('/').unwrap();
        let host = host.to_owned();
        let answer = request(&host, &format!("GET /{path}"), &[], "");
        let (_, cookie) = answer.split_once("set-cookie: ").unwrap();
        let cookie = cookie.split(';').next().unwrap().to_owned();
        Self { host, cookie }
    }

    fn get(&self, path: &str) -> String {
        request(
            &self.host,
            &format!("GET {path}"),
            &[("cookie", &self.cookie)],
            "",
        )
    }

    fn post(&self, path: &str, form: &str, origin: &str) -> String {
        let headers = [("cookie", self.cookie.as_str()), ("origin", origin)];
        request(&self.host, &format!("POST {path}"), &headers, form)
    }
}

/// Sends a request to this computer, under the name `host`. Returns the head and the body of the answer.
fn request(host: &str, line: &str, headers: &[(&str, &str)], body: &str) -> String {
    let mut text = format!(
        "{line} HTTP/1.0\r\nhost: {host}\r\ncontent-length: {}\r\n",
        body.len()
    );
    for (name, value) in headers {
        text.extend([name, ": ", value, "\r\n"]);
    }
    let (_, port) = host.rsplit_once(':').unwrap();
    let mut socket = TcpStream::connect(("127.0.0.1", port.parse().unwrap())).unwrap();
    socket
        .write_all(format!("{text}\r\n{body}").as_bytes())
        .unwrap();
    let mut answer = String::new();
    socket.read_to_string(&mut answer).unwrap();
    answer
}

#[test]
fn a_form_that_is_sent_twice_runs_a_schedule_once() {
    let dev = Dev::start(&[]);
    let _app = dev.start_app();
    let browser = Browser::open(&dev);
    let cookie = [("cookie", browser.cookie.as_str())];
    let foreign_name = browser.host.replace("127.0.0.1", "evil.example");
    for (host, headers) in [(&browser.host, &[][..]), (&foreign_name, &cookie)] {
        assert!(request(host, "GET /shop/", headers, "").contains(" 403 "));
    }
    dev.wait_for(&["restock", "ok"], 0);
    assert!(browser.get("/shop/").contains("restock"));

    let page = browser.get("/shop/ask?do=run&name=restock");
    let (_, id) = page.split_once("name=\"id\" value=\"").unwrap();
    let form = format!("do=run&name=restock&id={}", id.split('"').next().unwrap());
    let foreign = browser.post("/shop/ask", &form, "http://evil.example");
    assert!(foreign.contains(" 403 "), "{foreign}");
    let own = format!("http://{}", browser.host);
    for _ in 0..2 {
        let answer = browser.post("/shop/ask", &form, &own);
        assert!(
            answer.contains("location: /shop/schedules/restock"),
            "{answer}"
        );
    }
    let seen = dev.wait_for(&["restock", "on request"], 0);
    dev.wait_for(&["restock", "after it was due"], seen);
    assert_eq!(dev.log().matches("on request").count(), 1, "{}", dev.log());
}

#[test]
fn the_service_for_docker_compose_remembers_runs_in_redis() {
    let compose = include_str!("../../examples/compose/docker-compose.override.yml");
    let compose: serde_json::Value = serde_yaml::from_str(compose).unwrap();
    let service = &compose["services"]["cabloy"];
    let image = format!("localhost/cabloy-cli:{}", env!("CARGO_PKG_VERSION"));
    assert_eq!(service["image"], *image);

    // Plain processes take the place of the containers, and other ports those of the containers' own networks.
    let redis = Redis::builder().durable().start();
    let page = free_port().unwrap();
    let command = service["command"]
        .as_str()
        .unwrap()
        .replace("/schedules/", "")
        .replace("redis:6379", &redis.addr().to_string())
        .replace("0.0.0.0:7099", &format!("0.0.0.0:{page}"))
        .replace("--host app", "--host localhost");
    let args: Vec<_> = command.split_whitespace().collect();
    let file = include_str!("../../examples/compose/schedules/shop.yaml");
    {
        let mut dev = Dev::with(file, &args);
        let _app = dev.start_app();
        dev.wait_for(&["leads"], 0);
        writeln!(dev.input, "r nightly-report").unwrap();
        dev.wait_for(&["nightly-report", "ok", "on request"], 0);
        dev.process.signal(Signal::TERM).unwrap();
        try_until_blocking("the end", SOON, || dev.process.exited()).unwrap();
    }
    let dev = Dev::with(file, &args);
    let _app = dev.start_app();
    let browser = Browser::open(&dev);
    assert!(browser.host.ends_with(&page.to_string()));
    let remembered = try_until_blocking("the run before the restart", SOON, || {
        let page = browser.get("/shop/schedules/nightly-report");
        let is_there =
            page.contains("POST /api/shop/report/nightly") && page.contains(">started by dev<");
        is_there.then_some(()).ok_or(page)
    });
    remembered.unwrap_or_else(|missing| panic!("{missing}"));
}

/// Checks whether this machine has the browser.
fn chromium() -> Result<(), Unavailable> {
    let is_there = Path::new("/usr/bin/chromium").exists();
    let missing = || Unavailable::new("chromium is missing: `make setup` installs it on Debian");
    is_there.then_some(()).ok_or_else(missing)
}

#[test]
#[ignore = "e2e"]
fn the_dashboard_works_in_a_browser() {
    require!(npm::available());
    require!(chromium());
    let modules = npm::modules("dashboard");
    // Only a long list has a filter.
    let more = [1, 2, 3, 4, 5]
        .map(|number| {
            format!(
                "    - {{name: spare-{number}, cron: '0 3 1 1 *', target: {{http: {{path: /}}}}}}\n"
            )
        })
        .concat()
        + "    - {name: fails, every: 1s, target: {http: {path: /fail}}}\n";
    let more = more
        + "    - {name: settle, every: 2s, shards: 2, runOn: AnyPod, target: {http: {path: /}}}\n";
    let file = SHOP.replace("  startups:\n", &format!("{more}  startups:\n"));
    let dev = Dev::with(&file, &["dev", "shop.yaml", "--agents", "2"]);
    let _app = dev.start_app();
    dev.wait_for(&["restock", "ok"], 0);
    dev.wait_for(&["fails", "FAILED"], 0);
    let log = dev.log();
    let address = log
        .split_whitespace()
        .find(|word| word.starts_with("http://"));
    let output = child_command("node")
        .arg(npm::fixture("dashboard").join("check.js"))
        .args([address.unwrap(), &dev.process.pid().to_string()])
        .env("NODE_PATH", modules)
        .output()
        .unwrap();
    let message = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{message}");
}

#[test]
#[ignore = "nightly"]
fn nightly_pages_and_buttons_stay_true_through_failures_and_an_outage() {
    require!(npm::available());
    require!(chromium());
    let schedules = [
        ("flaky", "every: 1s"),
        ("six", "every: 1s, catchUp: {policy: None}"),
        ("fails", "every: 1s"),
        ("held", "every: 1s, suspend: true"),
        ("slow", "cron: '0 3 1 1 *', timeout: 1h"),
    ]
    .map(|(name, more)| {
        let target = format!("{{http: {{path: /{name}}}}}");
        format!("{{name: {name}, {more}, retry: {{limit: 0}}, target: {target}}}")
    });
    let file = generic_app(&format!(
        "queues: {{prefix: bull}}\n  history: {{runs: 90}}\n  schedules: [{}]",
        schedules.join(", ")
    ));
    let redis = Redis::builder().durable().start();
    let server = redis.addr().to_string();
    let dev = Dev::with(&file, &["dev", "shop.yaml", "--redis", &server]);
    let scripts = npm::fixture("dashboard");
    let mut app = child_command("node");
    app.arg(scripts.join("flaky-app.js"))
        .arg(dev.port.to_string());
    let _app = Process::spawn("app", app, &dev.path("app.log")).unwrap();
    dev.wait_for(&["six", "ok"], 0);

    let log = dev.log();
    let address = log
        .split_whitespace()
        .find(|word| word.starts_with("http://"));
    let story = |name: &str| {
        let mut node = child_command("node");
        node.arg(scripts.join("requests.js"))
            .args([name, address.unwrap()])
            .args([dev.port, redis.addr().port()].map(|port| port.to_string()))
            .env("NODE_PATH", npm::modules("dashboard"));
        Process::spawn(name, node, &dev.path(&format!("{name}.log"))).unwrap()
    };
    let finish = |mut story: Process| {
        let ended = try_until_blocking("the end of a story", 5 * SOON, || story.exited());
        assert!(ended.unwrap().success(), "{}", story.log_tail(60));
    };
    for name in ["schedules", "jobs", "seldom", "overflow"] {
        finish(story(name));
    }

    redis.kill();
    let mut outage = story("outage");
    let has_seen_it = || outage.log_tail(5).contains("waiting") || outage.exited().is_some();
    try_until_blocking("the pages of the outage", 5 * SOON, has_seen_it).unwrap();
    redis.restart();
    finish(outage);
}

#[test]
fn three_agents_share_the_shards_and_the_log_says_which_ran_what() {
    let more = "    - {name: settle, every: 1s, shards: 3, runOn: AnyPod, target: {http: \
                {path: /settle}}}\n";
    let file = SHOP.replace("  startups:\n", &format!("{more}  startups:\n"));
    let dev = Dev::with(&file, &["dev", "shop.yaml", "--agents", "3"]);
    let _app = dev.start_app();
    dev.wait_for(&["settle.2of3", "ok", "POST /settle?shard=2&shards=3"], 0);
    for agent in ["by agent-1", "by agent-2", "by agent-3"] {
        dev.wait_for(&["settle.", "ok", agent], 0);
    }
}

#[test]
fn a_refused_file_is_explained_with_exit_code_1() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(
        folder.path().join("shop.yaml"),
        SHOP.replace("cron:", "").replace("every: 2s", "evry: 2s"),
    )
    .unwrap();
    let output = child_command(env!("CARGO_BIN_EXE_cabloy"))
        .args(["dev", "shop.yaml"])
        .current_dir(&folder)
        .output()
        .unwrap();
    let message = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(1), "{message}");
    assert!(
        message.contains("shop.yaml:13: schedules[restock].evry: there is no such field"),
        "{message}"
    );
}

#[test]
fn bash_completes_a_command_with_the_printed_script() {
    let script = "source <(\"$0\" completion bash); COMP_WORDS=(cabloy sta); COMP_CWORD=1; \
                  $(complete -p cabloy | grep -o '_[a-z_]*') cabloy sta cabloy; echo $COMPREPLY";
    let mut bash = std::process::Command::new("bash");
    let output = bash
        .args(["-c", script, env!("CARGO_BIN_EXE_cabloy")])
        .output()
        .unwrap();
    assert_eq!(
        String::from_utf8_lossy(&output.stdout),
        "status\n",
        "{output:?}"
    );
}

#[test]
fn headers_history_cancel_and_messages_work_on_a_laptop() {
    // The app answers with its headers, never answers `/slow`, and prints what `/robot` gets.
    const APP: &str = "require('http').createServer((request, response) => {
        const { a, b } = request.headers;
        if (request.url === '/robot') return request.on('end', () => response.end()).pipe(process.stdout);
        if (request.url === '/slow') return response.on('close', () => console.log('closed'));
        response.writeHead(request.url === '/fail' ? 500 : 200).end(`lengths ${a.length} ${b.length}`);
    }).listen(process.argv[1], '127.0.0.1')";
    const FILE: &str = "{apiVersion: cabloy.io/v1alpha1, kind: CabloyCluster, metadata: {name: shop}, spec: {
        app: {framework: generic, headers: [{name: A, valueFrom: {secretKeyRef: {name: shop-jobs, key: a}}},
            {name: B, valueFrom: {secretKeyRef: {name: shop-jobs, key: from.env}}}]},
        notifications: {secretRef: {name: notify}, receivers: [{name: ops, type: Webhook}]},
        schedules: [{name: restock, every: 1s, target: {http: {path: /restock}}},
            {name: slow, every: 1s, timeout: 1h, target: {http: {path: /slow}}},
            {name: fails, every: 1s, description: Sales, target: {http: {path: /fail}}}]}}";
    let folder = tempfile::tempdir().unwrap();
    fs::create_dir(folder.path().join("shop-jobs")).unwrap();
    fs::write(folder.path().join("shop-jobs/a"), "from a file\n").unwrap();
    let dir = folder.path().to_str().unwrap();
    let args = [
        "dev",
        "shop.yaml",
        "--secrets-dir",
        dir,
        "--notify-dir",
        dir,
    ];
    let mut dev = Dev::with(FILE, &args);
    fs::write(
        folder.path().join("ops.url"),
        format!("http://127.0.0.1:{}/robot", dev.port),
    )
    .unwrap();
    let mut command = child_command("node");
    command.args(["-e", APP, &dev.port.to_string()]);
    let app = Process::spawn("app", command, &dev.path("app.log")).unwrap();
    let printed = |text: &str| {
        let found = try_until_blocking(text, SOON, || app.log_tail(99).contains(text));
        found.unwrap_or_else(|missing| panic!("{missing}"));
    };
    dev.wait_for(&["restock", "answer", "lengths 11 20"], 0);
    dev.wait_for(&["slow", "skipped"], 0);
    writeln!(dev.input, "c slow").unwrap();
    dev.wait_for(&["slow", "cancelled by dev"], 0);
    printed("closed");
    printed("FAILED fails (Sales)");

    let silent = Dev::with(FILE, &["dev", "shop.yaml"]);
    silent.wait_for(&["no message is sent without --notify-dir"], 0);
    silent.wait_for(&["header A has no value: set CABLOY_SECRET_SHOP_JOBS_A"], 0);
}

#[test]
#[ignore = "e2e"]
fn an_edit_of_shards_keeps_pause_and_history_and_repeats_no_manual_run() {
    let file = |shards: &str| {
        let more = format!(
            "    - {{name: payout, cron: '0 3 1 1 *', {shards} target: {{http: {{path: /payout}}}}}}
    - {{name: settle, every: 1s, pauseOnFailure: true, {shards} target: {{http: {{path: /fail}}}}}}
    - {{name: clock, every: 1s, {shards} target: {{http: {{path: /clock}}}}}}\n"
        );
        SHOP.replace("  startups:\n", &format!("{more}  startups:\n"))
    };
    let mut dev = Dev::with(&file(""), &["dev", "shop.yaml"]);
    let _app = dev.start_app();
    dev.wait_for(&["settle", "PAUSED"], 0);
    writeln!(dev.input, "r payout").unwrap();
    let mut seen = dev.wait_for(&["payout", "on request"], 0);

    fs::write(dev.path("shop.yaml"), file("shards: 2,")).unwrap();
    for _ in 0..4 {
        seen = dev.wait_for(&["clock.1of2", "ok"], seen);
    }
    let log = dev.log();
    for call in ["/payout?shard", "/fail?shard"] {
        assert!(!log.contains(call), "{log}");
    }
    let page = Browser::open(&dev).get("/shop/schedules/payout");
    for part in ["started by dev", "The page of each shard has all"] {
        assert!(page.contains(part), "{page}");
    }
}

/// Returns a resource of a generic app with these lines in its spec.
fn generic_app(more: &str) -> String {
    let (head, _) = SHOP.split_once("  schedules:").unwrap();
    format!("{head}  {more}\n")
}

#[test]
fn a_failed_startup_task_is_shown_and_runs_again_on_request_and_after_an_edit() {
    let with_path = |path: &str| {
        let target = format!("{{http: {{path: {path}}}}}\n      retry: {{limit: 0}}");
        SHOP.replace("{http: {path: /migrate}}", &target)
    };
    let mut dev = Dev::with(&with_path("/fail"), &["dev", "shop.yaml", "--agents", "3"]);
    let _app = dev.start_app();
    let failure = ["migrate", "FAILED", "POST /fail", "500"];
    dev.wait_for(&failure, 0);
    let seen = dev.wait_for(&["type r migrate"], 0);
    let page = Browser::open(&dev).get("/shop/");
    assert!(page.contains("startup task migrate"), "{page}");

    // A line that is not UTF-8 must not end the input.
    dev.input.write_all(b"\xff\nr migrate\n").unwrap();
    let seen = dev.wait_for(&failure, seen);

    fs::write(dev.path("shop.yaml"), with_path("/migrate")).unwrap();
    dev.wait_for(&["migrate", "ok", "POST /migrate"], seen);
    dev.wait_for(&["restock", "ok"], seen);
    assert_eq!(dev.log().matches("FAILED").count(), 2, "{}", dev.log());
}

#[test]
fn a_command_runs_on_a_laptop_only_with_the_flag() {
    let task =
        "startups: [{name: migrate, target: {command: [node, -p, process.env.CABLOY_NAME + 41]}}]";
    let file = generic_app(task);
    let mut refused = Dev::with(&file, &["dev", "shop.yaml"]);
    let ended = try_until_blocking("the end", SOON, || refused.process.exited()).unwrap();
    assert_eq!(ended.code(), Some(1));
    assert!(
        refused.log().contains("add --commands"),
        "{}",
        refused.log()
    );

    let dev = Dev::with(&file, &["dev", "shop.yaml", "--commands"]);
    let _app = dev.start_app();
    dev.wait_for(&["migrate41"], 0);
    dev.wait_for(&["migrate", "ok"], 0);
}

#[test]
fn a_failed_job_is_shown_and_removed_on_a_laptop() {
    let redis = Redis::start();
    let () = redis.run(&["SET", "bull:mails:id", "41"]);
    let () = redis.run(&["ZADD", "bull:mails:failed", "1000", "41"]);
    let data = r#"{"to":"<b>mei"}"#;
    let () = redis.run(&[
        "HSET",
        "bull:mails:41",
        "data",
        data,
        "failedReason",
        "no ink",
    ]);
    let address = redis.addr().to_string();
    let file = generic_app("queues: {prefix: bull}");
    let dev = Dev::with(&file, &["dev", "shop.yaml", "--redis", &address]);
    let _app = dev.start_app();
    let browser = Browser::open(&dev);

    let shown = try_until_blocking("the job's page", SOON, || {
        let page = browser.get("/shop/failed?name=mails&job=41");
        page.contains("no ink").then(|| page.clone()).ok_or(page)
    });
    let page = shown.unwrap_or_else(|missing| panic!("{missing}"));
    assert!(page.contains("mei") && !page.contains("<b>mei"), "{page}");

    let form = "do=remove&name=mails&job=41&at=1970-01-01T00:00:01Z";
    let answer = browser.post("/shop/ask", form, &format!("http://{}", browser.host));
    assert!(answer.contains("location: "), "{answer}");
    let is_gone = || !redis.run::<bool>(&["EXISTS", "bull:mails:41"]);
    try_until_blocking("the removal", SOON, is_gone).unwrap();
}

#[test]
fn the_pages_of_one_queue_count_no_other_queue() {
    let redis = Redis::start();
    let add_queues = "for n = 1, 300 do redis.call('SET', 'bull:q' .. n .. ':id', 1) end";
    let () = redis.run(&["EVAL", add_queues, "0"]);
    let address = redis.addr().to_string();
    let file = generic_app("queues: {prefix: bull}");
    let dev = Dev::with(&file, &["dev", "shop.yaml", "--redis", &address]);
    let _app = dev.start_app();
    let browser = Browser::open(&dev);

    for path in ["/shop/jobs?name=q1", "/shop/failed?name=q2"] {
        // The leader's own count may fall into one request, but not into each.
        let counted = try_until_blocking(path, SOON, || {
            let () = redis.run(&["CONFIG", "RESETSTAT"]);
            let page = browser.get(path);
            let stats: String = redis.run(&["INFO", "commandstats"]);
            let has_few_counts =
                (1..10).any(|calls| stats.contains(&format!("cmdstat_llen:calls={calls},")));
            (page.starts_with("HTTP/1.0 200") && has_few_counts)
                .then_some(())
                .ok_or(stats)
        });
        counted.unwrap_or_else(|missing| panic!("{missing}"));
    }
    let unknown = browser.get("/shop/jobs?name=mails");
    assert!(unknown.starts_with("HTTP/1.0 404"), "{unknown}");
}

#[test]
fn plan_warns_of_jobs_before_a_migration_unless_that_is_a_command() {
    for (queues, target, warns) in [
        ("queues: {prefix: bull}", "{http: {path: /migrate}}", true),
        ("queues: {prefix: bull}", "{command: [npx, knex]}", false),
        ("", "{http: {path: /migrate}}", false),
    ] {
        let file = tempfile::NamedTempFile::new().unwrap();
        let spec = format!("{queues}\n  startups: [{{name: migrate, target: {target}}}]");
        fs::write(&file, generic_app(&spec)).unwrap();
        let mut plan = child_command(env!("CARGO_BIN_EXE_cabloy"));
        let output = plan
            .args(["plan", "--offline"])
            .arg(file.path())
            .output()
            .unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        assert!(output.status.success(), "{text}");
        assert_eq!(text.contains("new pods take jobs before"), warns, "{text}");
    }
}

#[test]
fn a_command_in_one_string_is_refused_with_its_line() {
    let file = generic_app("startups: [{name: migrate, target: {command: npx knex}}]");
    let dev = Dev::with(&file, &["dev", "shop.yaml", "--commands"]);
    dev.wait_for(&["shop.yaml:11:", "target.command: must be a list"], 0);
}
