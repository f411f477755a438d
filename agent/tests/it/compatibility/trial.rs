//! Runs one input with the programs of one version.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use cabloy_model::finished_run::Verdict;
use cabloy_model::problem::{ProblemKind, Severity};
use cabloy_model::reports::agent_status::AgentStatus;
use cabloy_testkit::proxy::Proxy;
use cabloy_testkit::wait::try_until;
use serde::Deserialize as _;
use serde_json::{Value, json};
use tokio::net::TcpSocket;

use super::inputs::Input;
use crate::harness::{Answer, SOON, Stage};

pub struct Version {
    pub programs: PathBuf,
    pub source: PathBuf,
}

impl Version {
    /// Returns the main script of the preload.
    pub fn preload(&self) -> PathBuf {
        self.source.join("preload/preload.cjs")
    }
}

/// Returns why the input does not work.
pub async fn works(input: &Input, version: &Version) -> Result<(), String> {
    let stage = Stage::new(1);
    let redis = &stage.redis[0];
    let mut url = "redis://shop:pw@HOST";
    let mut db = 0;
    let mut acl = "~* &* +@all";
    let mut distance = 0;
    let mut agent = "{}";
    let mut retries = 0;
    let mut edit = ("", "");
    let mut app = json!({"framework": "generic", "port": stage.app("a", 0)});
    let closed = TcpSocket::new_v4().unwrap();
    match *input {
        Input::Answers(ref call, ref poll) => {
            stage.answer("/job", call.clone());
            stage.answer("/jobs/7", poll.clone());
        }
        Input::RetryAfter(seconds) => {
            stage.answer("/job", Answer::RetryAfter(seconds));
            retries = 1;
        }
        Input::Url {
            url: text, written, ..
        } => (url, db) = (text, written),
        Input::AgentUrl(text) => url = text,
        Input::Story(story) => return story.works(version).await,
        Input::Acl(rules) => {
            (acl, app["framework"], app["warmUp"]) = (rules, json!("cabloy4"), json!(false));
        }
        Input::Distance(ms, settings) => (distance, agent) = (ms, settings),
        Input::FormerPort(framework) => {
            // Holds the usual port of Vona, so that no app of the developer gets the calls.
            closed.bind(([127, 0, 0, 1], 7102).into()).unwrap();
            let is_free = async || std::net::TcpListener::bind("127.0.0.1:7002").is_ok();
            try_until("port 7002", SOON, is_free).await.unwrap();
            stage.app("a", 7002);
            app = json!({"framework": framework});
        }
        Input::Manifest(text, other) => edit = (text, other),
    }
    let user = format!("ACL SETUSER shop on >pw >100% {acl}");
    let () = redis.run(&user.split_whitespace().collect::<Vec<_>>());
    let link = Proxy::start(redis.addr(), Duration::from_millis(distance)).await;
    save(
        &stage.dir().join("secrets/redis/URL"),
        &url.replace("HOST", &link.addr().to_string()),
    );
    let manifest = format!(
        "apiVersion: cabloy.io/v1alpha1
kind: CabloyCluster
metadata: {{name: shop, namespace: prod}}
spec:
  app: {app}
  agent: {agent}
  nativeSchedules: Ignore
  workloads: [{{name: web}}]
  redis: {{connections: {{default: {{secretRef: {{name: redis, keys: {{url: URL}}}}, db: {db}}}}}}}
  schedules:
    - {{name: job, every: 1s, retry: {{limit: {retries}}}, target: {{http: {{path: /job}}}}}}
"
    );
    let config = plan(version, stage.dir(), &manifest.replace(edit.0, edit.1)).await?;
    let start = stage.agent_again("a", 0).config(&config);
    let agent = start
        .program(&version.programs.join("cabloy-agent"))
        .start();
    let verdict = try_until("a result", SOON, async || {
        let status = agent.status().await;
        evaluate_input(input, &status).ok_or_else(|| format!("{:?}", status.problems))
    });
    verdict.await.map_err(|error| error.to_string())??;
    if let Input::Url { written, used, .. } = *input {
        let keyspace: String = redis.run(&["INFO", "keyspace"]);
        let of_app = database_of_app(version, stage.dir(), written).await?;
        if !keyspace.contains(&format!("db{used}:")) || of_app.trim() != used.to_string() {
            return Err(format!(
                "the app has database {of_app}, and the agent {keyspace}"
            ));
        }
    }
    Ok(())
}

/// Returns whether the input works, as soon as the status shows it.
fn evaluate_input(input: &Input, status: &AgentStatus) -> Option<Result<(), String>> {
    let mut refusals = status
        .problems
        .iter()
        .filter(|problem| problem.reason == ProblemKind::InvalidFile);
    if let Some(refusal) = refusals.next() {
        return Some(Err(refusal.message.to_string()));
    }
    let report = status.schedules.first()?;
    let is_good = match input {
        Input::RetryAfter(seconds) => {
            let at: jiff::Timestamp = report.retry.as_ref()?.rsplit(' ').next()?.parse().ok()?;
            let delay = at.duration_since(jiff::Timestamp::now());
            delay.unsigned_abs().as_secs().abs_diff(*seconds) < 60
        }
        Input::Acl(_) => {
            let problems = || status.problems.iter();
            let has_tried = status.counted_queues.is_some()
                || problems().any(|problem| problem.path.as_deref() == Some("queues"));
            (report.done > 0 && has_tried).then_some(())?;
            // Without INFO, the election cannot notice a failover, and must say so.
            problems()
                .filter(|problem| {
                    problem.reason != ProblemKind::RedisConfiguration
                        || !problem.message.ends_with("add +info")
                })
                .all(|problem| problem.reason.severity() == Severity::Hint)
        }
        // The leader must also renew its lease.
        Input::Distance(..) => (report.done >= 5).then_some(true)?,
        _ => report.results.first()?.verdict == Verdict::Done,
    };
    Some(
        is_good
            .then_some(())
            .ok_or_else(|| format!("{report:?} {:?}", status.problems)),
    )
}

/// Writes the files that the operator would mount, and returns their folder.
pub async fn plan(version: &Version, dir: &Path, manifest: &str) -> Result<PathBuf, String> {
    let file = dir.join("shop.yaml");
    let config = dir.join("planned");
    save(&file, manifest);
    let mut command = Command::new(version.programs.join("cabloy"));
    let objects = output(
        command
            .args(["plan", "--offline", "--output=yaml"])
            .arg(file),
    )
    .await?;
    for document in serde_yaml::Deserializer::from_str(&objects) {
        let object = Value::deserialize(document).unwrap();
        let name = object["metadata"]["name"].as_str().unwrap_or_default();
        let folder = name
            .split_once("-redis-")
            .map_or(config.clone(), |(_, role)| config.join("redis").join(role));
        for (key, text) in object["data"].as_object().into_iter().flatten() {
            save(
                &folder.join(key),
                &text
                    .as_str()
                    .unwrap()
                    .replace("/etc/cabloy", dir.to_str().unwrap()),
            );
        }
    }
    Ok(config)
}

/// Returns the database that the preload gives to an app of Vona.
async fn database_of_app(version: &Version, dir: &Path, written: u32) -> Result<String, String> {
    let boot = json!({"app": "shop", "framework": "vona", "roles": ["default"]});
    let client = json!({"host": {"$file": dir.join("secrets/redis/URL")}, "db": written});
    save(&dir.join("boot/boot.json"), &boot.to_string());
    save(&dir.join("boot/default.json"), &client.to_string());
    save(
        &dir.join("bootstrap.js"),
        "console.log(process.env.REDIS_DEFAULT_DB)",
    );
    let mut node = Command::new("node");
    node.arg("--require").arg(version.preload());
    output(
        node.arg(dir.join("bootstrap.js"))
            .env("CABLOY_BOOT_DIR", dir.join("boot")),
    )
    .await
}

/// Runs a command. A process of tokio would handle `SIGCHLD`, which interrupts the blocking reads from Redis.
pub async fn output(command: &mut Command) -> Result<String, String> {
    let dir = tempfile::tempdir().unwrap();
    let [stdout, stderr] = ["stdout", "stderr"].map(|name| dir.path().join(name));
    command.stdout(File::create(&stdout).unwrap());
    command.stderr(File::create(&stderr).unwrap());
    let mut child = command.spawn().unwrap();
    let ended = try_until("its end", SOON, async || child.try_wait().unwrap()).await;
    // This does nothing if the command has ended.
    child.kill().unwrap();
    child.wait().unwrap();
    let [stdout, stderr] = [stdout, stderr].map(|file| fs::read_to_string(file).unwrap());
    match ended {
        Ok(status) if status.success() => Ok(stdout),
        Ok(_) => Err(stdout + &stderr),
        Err(timeout) => Err(timeout.to_string()),
    }
}

pub fn save(path: &Path, text: &str) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, text).unwrap();
}
