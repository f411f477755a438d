//! Turns a valid resource into the files of an agent on a laptop.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use cabloy_model::{
    enums::{Framework, StartupRun},
    files::agent_config::{
        AgentFile, Election, OperatorState, Queues, Revision, UnprobedPort, Workload,
        commands::CommandsFile, history::RunHistory, target::Target, to_text,
    },
    framework_keys::in_development,
    names::{AGENT_FILE, COMMANDS_FILE, role_file},
    redis_client::{HostPort, RedisClient},
    syntax::digest::hex,
};
use cabloy_plan::ValidatedCluster;
use serde_json::json;

/// Revision of all agents of `cabloy dev`.
pub const REVISION: &str = "dev";

/// Lease of the leader in milliseconds. A killed leader is replaced after this time.
const TTL_MS: u64 = 3_000;

/// Minimum number of runs in the history, from which the log takes the answers of the app.
const MIN_RUNS: u32 = 10;

/// Redis server of a laptop.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Redis {
    server: HostPort,
    db: u32,
}

impl Default for Redis {
    fn default() -> Self {
        let server = HostPort {
            host: "127.0.0.1".into(),
            port: 6379,
        };
        Self { server, db: 0 }
    }
}

impl FromStr for Redis {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (server, db) = text.split_once('/').unwrap_or((text, "0"));
        let db = db.parse().map_err(|_| {
            format!("{db:?} is no number of a database: write HOST:PORT or HOST:PORT/DB")
        })?;
        let server = server.parse()?;
        Ok(Self { server, db })
    }
}

/// Properties of the laptop that the files depend on.
#[derive(Clone, Debug)]
pub struct Laptop {
    /// Host of the app, if it is not this computer.
    pub host: Option<String>,
    /// Port of the app, if it differs from the one in the resource.
    pub port: Option<u16>,
    /// Redis server of all roles, if the user has named one.
    pub redis: Option<Redis>,
    /// Folder with values of headers, as `<secret>/<key>`.
    pub secrets_dir: Option<PathBuf>,
    /// Folder with the addresses of receivers. `None`: no message is sent.
    pub notify_dir: Option<PathBuf>,
    /// Whether the commands of the file may run on this computer.
    pub runs_commands: bool,
    /// Start of this session. Each startup task runs once in a session.
    pub started: String,
}

/// Returns `agent.json` for a laptop.
pub fn agent_file(validated: &ValidatedCluster, laptop: &Laptop) -> AgentFile {
    let mut app = validated.app.clone();
    app.host.clone_from(&laptop.host);
    app.port = laptop.port.unwrap_or(app.port);
    if laptop.port.is_some() {
        app.fallback_port = None;
    }
    let is_vona = app.framework == Framework::Vona;
    let mut schedules = validated.schedules.clone();
    for schedule in &mut schedules {
        // The native schedule of a laptop's app stays what it is.
        schedule.takes_over = None;
        // All agents call the same app.
        schedule.workloads.clear();
        if is_vona {
            use_local_names(&mut schedule.target, &app.name);
        }
    }
    // Only worker processes of a cluster need to be warmed up.
    let is_wanted = |target: &Target| !matches!(target, Target::WarmUp(_));
    let startups: Vec<_> = validated
        .startups
        .iter()
        .filter(|task| is_wanted(&task.target))
        .cloned()
        .collect();

    let once = startups
        .iter()
        .filter(|task| task.run == StartupRun::OncePerRevision);
    let revision = Revision {
        awaits_image: false,
        outdated: false,
        port: None,
        position: None,
        host_header: None,
        first_seen: None,
        startups: once
            .map(|task| {
                (
                    task.name.clone(),
                    task_revision(validated, laptop, &task.name),
                )
            })
            .collect(),
    };
    // The agents belong to no workload. Without commands, only the port shows that an app runs.
    let mut unprobed_ports = BTreeMap::new();
    if laptop.runs_commands {
        unprobed_ports.insert(String::new(), UnprobedPort { is_declared: false });
    }
    AgentFile {
        agent_token: None,
        resource: None,
        format: cabloy_model::files::format::Format,
        cluster: format!(
            "{}/{}",
            validated.identity.namespace, validated.identity.name
        ),
        installation: None,
        unverified: Vec::new(),
        app,
        election: Election {
            ttl_ms: TTL_MS,
            sets: Vec::new(),
            awaits_agents: false,
        },
        tracing: None,
        // The endpoints of these agents are only on this computer.
        history: RunHistory {
            runs: validated.history.runs.max(MIN_RUNS),
            output: true,
            ..validated.history
        },
        notifications: validated.notifications.clone(),
        operator_state: OperatorState::default(),
        schedules,
        startups,
        has_no_ready_pod: false,
        ended: BTreeMap::new(),
        moves: Vec::new(),
        switchovers: cabloy_model::switchover::SwitchoverState::default(),
        guard: None,
        queues: laptop.redis.as_ref().and_then(|_| queues(validated)),
        redis_load: None,
        takeover: None,
        revisions: BTreeMap::from([(REVISION.to_owned(), revision)]),
        workloads: workloads(validated),
        unprobed_ports,
        unusable_schedules: BTreeSet::new(),
    }
}

/// Returns the revision of a startup task. As in a cluster, it changes with the task's `revision`, or else with its
/// target. The session takes the place of the image.
fn task_revision(validated: &ValidatedCluster, laptop: &Laptop, task: &str) -> String {
    let inputs = validated
        .tasks
        .get(task)
        .map(|written| match &written.revision {
            Some(named) => json!(named),
            None => json!(written.target),
        });
    let hash = hex(&[json!(inputs).to_string().as_bytes()], 8);
    format!("{}.{hash}", laptop.started)
}

/// Returns the place of the app's queues on a laptop, where agents remove no old jobs.
fn queues(validated: &ValidatedCluster) -> Option<Queues> {
    let mut queues = validated.queues.clone()?;
    queues.history = None;
    if validated.app.framework == Framework::Vona {
        use_local_name(&mut queues.prefix, &validated.app.name);
    }
    Some(queues)
}

/// Returns the workloads if there are several, as in a cluster.
fn workloads(validated: &ValidatedCluster) -> BTreeMap<String, Workload> {
    let workloads = validated.workloads.iter().map(|workload| {
        let elect = workload.elect;
        (workload.reference.name.clone(), Workload { elect })
    });
    workloads
        .filter(|_| validated.workloads.len() > 1)
        .collect()
}

/// Changes the names of queues and channels to those that a Vona app uses in development.
fn use_local_names(target: &mut Target, app: &str) {
    let name = match target {
        Target::Queue(queue) => &mut queue.prefix,
        Target::Broadcast(broadcast) => &mut broadcast.channel,
        Target::Http(_) | Target::Bean(_) | Target::WarmUp(_) | Target::Command(_) => return,
    };
    use_local_name(name, app);
}

fn use_local_name(name: &mut String, app: &str) {
    *name = in_development(name, app);
}

/// Writes the files as a new version of a projected volume, so that agents read all of them or none.
///
/// # Errors
/// A file cannot be written.
pub fn write(
    folder: &Path,
    version: u64,
    file: &AgentFile,
    roles: &[String],
    redis: &Redis,
) -> io::Result<()> {
    let client = RedisClient {
        endpoint: redis.server.clone().into(),
        db: redis.db,
        username: None,
        password: None,
        key_prefix: None,
        tls: None,
    };
    let name = version.to_string();
    let root = folder.join(&name);
    for role in roles {
        let path = root.join(role_file(role));
        fs::create_dir_all(path.parent().unwrap_or(&root))?;
        fs::write(path, to_text(&client)?)?;
    }
    fs::create_dir_all(&root)?;
    fs::write(root.join(AGENT_FILE), to_text(file)?)?;
    let commands = folder.join("..commands");
    fs::write(
        &commands,
        to_text(&CommandsFile::new(&file.schedules, &file.startups))?,
    )?;
    fs::rename(commands, folder.join(COMMANDS_FILE))?;
    let link = folder.join("..data");
    let next = folder.join("..next");
    std::os::unix::fs::symlink(&name, &next)?;
    fs::rename(next, link)
}

/// Returns what a schedule or startup task calls, such as `POST /restock`.
pub fn describe(target: &Target) -> String {
    match target {
        Target::Http(http) => format!("{} {}", http.method.as_str(), http.path),
        Target::Bean(bean) => format!("bean {} of {}", bean.name, bean.module),
        Target::Queue(queue) => format!("queue {} of {}", queue.queue_name, queue.module),
        Target::Broadcast(broadcast) => format!(
            "broadcast {} of {}",
            broadcast.broadcast_name, broadcast.module
        ),
        Target::Command(command) => crate::format::command_line(&command.argv),
        Target::WarmUp(_) => "warm-up".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;
    use crate::manifest;

    fn file(text: &str) -> AgentFile {
        let mut cluster = manifest::Manifest::find("f".as_ref(), text, None)
            .unwrap()
            .cluster()
            .unwrap();
        cluster.metadata.namespace = Some("dev".into());
        let mut validated =
            crate::model::app::build::validated(&cluster, jiff::Timestamp::UNIX_EPOCH).unwrap();
        let rerun = cabloy_model::request::Request::Rerun("migrate".into(), "2".into());
        validated.requests.runs.push((rerun, false));
        let laptop = Laptop {
            secrets_dir: None,
            notify_dir: None,
            host: None,
            port: Some(7102),
            redis: None,
            runs_commands: false,
            started: "now".into(),
        };
        let mut file = agent_file(&validated, &laptop);
        cabloy_plan::settle_requests(
            &mut file,
            &validated.requests,
            &validated.identity,
            &cabloy_plan::ObservedState::default(),
        );
        file
    }

    fn vona(target: &serde_json::Value) -> String {
        json!({
            "apiVersion": "cabloy.io/v1alpha1", "kind": "CabloyCluster", "metadata": {"name": "shop"},
            "spec": {
                "app": {"framework": "vona"}, "workloads": [{"name": "web"}], "redis": {"host": "redis"},
                "schedules": [{"name": "a", "every": "2s", "target": target}],
            },
        })
        .to_string()
    }

    #[test]
    fn a_laptop_has_its_own_port_and_repeats_startup_tasks() {
        let file = file(include_str!("../../../../examples/shop.yaml"));
        assert_eq!((file.app.port, file.election.ttl_ms), (7102, TTL_MS));
        let revision = &file.revisions[REVISION].startups["migrate"];
        assert!(
            revision.starts_with("now.") && revision.ends_with("~2"),
            "{revision}"
        );
    }

    #[test]
    fn the_files_of_the_samples_are_valid() {
        let samples = [
            include_str!("../../../../examples/try/shop.yaml"),
            include_str!("../../../../examples/compose/schedules/shop.yaml"),
        ];
        for sample in samples {
            assert_matches!(file(sample).schedules[..], [_, ..]);
        }
    }

    #[test]
    fn fields_that_only_a_cluster_needs_are_ignored() {
        let file = file(include_str!("../../../../examples/minimal.yaml"));
        assert!(file.guard.is_none() && file.startups.is_empty());
    }

    #[test]
    fn a_vona_app_in_development_has_other_names() {
        let queue = file(&vona(
            &json!({"queue": {"module": "a-b", "queueName": "c"}}),
        ));
        let Target::Queue(queue) = &queue.schedules[0].target else {
            panic!("{queue:?}");
        };
        assert_eq!(queue.prefix, "bull_shop_local:queue");
        let broadcast = file(&vona(
            &json!({"broadcast": {"module": "a-b", "broadcastName": "c"}}),
        ));
        let Target::Broadcast(broadcast) = &broadcast.schedules[0].target else {
            panic!("{broadcast:?}");
        };
        assert_eq!(broadcast.channel, "broadcast_shop_local:");
    }

    #[test]
    fn a_server_has_a_host_a_port_and_perhaps_a_database() {
        let server = "redis:6380".parse().unwrap();
        assert_eq!("redis:6380/2".parse(), Ok(Redis { server, db: 2 }));
        assert_eq!("127.0.0.1:6379".parse(), Ok(Redis::default()));
        for wrong in ["redis", ":6379", "redis:x", "redis:1/x"] {
            assert!(wrong.parse::<Redis>().is_err(), "{wrong}");
        }
    }
}
