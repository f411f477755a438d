//! What a person can do about a problem, and the command for it.
//!
//! Whoever finds a problem does not know who will read it. The same remedy is `cabloy cancel nightly --namespace shop
//! --app shop` in a chat, has the reader's `--context` in a terminal, and is `c nightly` under `cabloy dev`. So a remedy
//! is a value, and only [`Remedy::command`] writes it.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::failed_ticks::FailedTicks;
use super::names::AGENT_CONTAINER;
use super::object_names::ANNOTATE_OPTIONS;
use super::task_id::{TaskId, is_native};
use crate::syntax::invocation::Invocation;
use crate::syntax::shell::line;

/// Action that solves a problem, or shows more about it. A `task` is a schedule, a shard or `startup/NAME`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(tag = "action", rename_all_fields = "camelCase")]
#[expect(
    missing_docs,
    reason = "the comment of each variant explains its fields"
)]
pub enum Remedy {
    /// Starts a manual run.
    Run { task: String },
    /// Runs a past tick.
    RunTick { task: String, tick: Timestamp },
    /// Repeats all failed or missed ticks.
    RunFailed { task: String },
    /// Ends the open runs.
    Cancel { task: String },
    /// Gives up the run of a silent agent outside Kubernetes, where no pod can be deleted.
    Abandon { task: String },
    /// Stops a schedule.
    Suspend { task: String },
    /// Sets states back that are ahead of the clock.
    Rewind,
    /// Shows the state of a schedule and its shards.
    Status { task: String },
    /// Lists the past runs.
    History { task: String },
    /// Prints the app's log of the last failed run.
    RunLog { task: String },
    /// Lists all queues.
    Queues,
    /// Lists the queues of each tenant.
    Tenants,
    /// Lists the open jobs of a queue.
    Jobs { queue: String },
    /// Lists its failed jobs.
    FailedJobs { queue: String },
    /// Shows one job.
    Job { job: JobName },
    /// Lets one job fail.
    CancelJob { job: JobName },
    /// Shows the load of the Redis servers.
    RedisLoad,
    /// Tests the Redis servers from inside a pod.
    Probe { pod: String },
    /// Shows the state and the Events of a pod.
    DescribePod { pod: String },
    /// Prints the log of a container.
    PodLog {
        pod: String,
        container: String,
        lines: LogLines,
    },
    /// Deletes a pod.
    DeletePod { pod: String },
    /// Declares a pod ended whose node does not answer.
    ForceDeletePod { pod: String },
    /// Ends all pods of a revision.
    ScaleToZero { replica_set: String },
    /// Replaces the pods of workloads, such as `deployment/web`.
    Restart { workloads: Vec<String> },
    /// Continues a paused rollout.
    ResumeRollout { workload: String },
    /// Returns to a revision.
    Undo { workload: String, revision: u64 },
    /// Makes a request in an annotation of the resource.
    Annotate { key: String, value: String },
    /// Lists the pods in the operator's namespace.
    OperatorPods { namespace: String },
    /// Starts an operator that is scaled to 0.
    StartOperator { namespace: String, name: String },
}

/// Identity of one job.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct JobName {
    /// Name of the queue.
    pub queue: String,
    /// Tenant of the queue.
    pub tenant: Option<String>,
    /// Id in that queue.
    pub id: String,
}

/// Part of a container's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum LogLines {
    /// All lines of its last start.
    All,
    /// All lines of the start before.
    Previous,
    /// The last lines.
    Tail,
}

/// Where a person reads a command, and then runs it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Place {
    /// A shell with access to a cluster.
    Shell(Shell),
    /// The terminal of `cabloy dev`, which reads lines of its own.
    Dev,
}

/// How commands in a shell reach an app.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shell {
    /// `cabloy`, or `kubectl cabloy`.
    pub program: &'static str,
    /// Namespace of the app.
    pub namespace: String,
    /// Name of its resource.
    pub app: String,
    /// Arguments that select the cluster and the user, such as `--context` and `staging`.
    pub connection: Vec<String>,
}

impl Place {
    /// Returns the place of a reader whose current context is the app's cluster.
    #[must_use]
    pub fn of_app(namespace: &str, app: &str) -> Self {
        Self::Shell(Shell {
            program: "cabloy",
            namespace: namespace.to_owned(),
            app: app.to_owned(),
            connection: Vec::new(),
        })
    }
}

impl Remedy {
    /// Returns what makes up for a run that has failed, or for a missed `tick`.
    #[must_use]
    pub fn repeat(task: &str, failed: &FailedTicks, tick: Option<Timestamp>) -> Self {
        let has_ticks = !is_native(task) && !matches!(TaskId::parse(task), TaskId::Startup(_));
        let task = task.to_owned();
        match tick {
            _ if !failed.ranges.is_empty() => Self::RunFailed { task },
            Some(tick) if has_ticks => Self::RunTick { task, tick },
            Some(_) | None => Self::Run { task },
        }
    }

    /// Returns the command, which must end its line. `None` if the place has none, or if a name has a control
    /// character, which no line can hold.
    #[must_use]
    pub fn command(&self, place: &Place) -> Option<String> {
        let Place::Shell(shell) = place else {
            return self.dev_line();
        };
        let words = self.words(shell)?;
        if words.iter().any(|word| word.contains(char::is_control)) {
            return None;
        }
        Some(line(&words))
    }

    fn dev_line(&self) -> Option<String> {
        let (key, task) = match self {
            Self::Rewind => return Some("type rewind".to_owned()),
            Self::Run { task } | Self::RunTick { task, .. } | Self::RunFailed { task } => {
                ('r', task)
            }
            Self::Abandon { task } if matches!(TaskId::parse(task), TaskId::Startup(_)) => {
                ('r', task)
            }
            Self::Cancel { task } | Self::Abandon { task } => ('c', task),
            _ => return None,
        };
        Some(format!("type {key} {task}"))
    }

    fn words(&self, shell: &Shell) -> Option<Vec<String>> {
        Some(match self {
            Self::Abandon { .. } => return None,
            Self::Run { task } => shell.cabloy("run", &[task], &[]),
            Self::RunTick { task, tick } => {
                shell.cabloy("run", &[task], &["--tick", &tick.to_string()])
            }
            Self::RunFailed { task } => shell.cabloy("run", &[task], &["--failed"]),
            Self::Cancel { task } => shell.cabloy("cancel", &[task], &[]),
            Self::Suspend { task } => shell.cabloy("suspend", &[task], &[]),
            Self::Rewind => shell.cabloy("rewind", &[], &[]),
            Self::Status { task } => shell.cabloy("status", &[task], &[]),
            Self::History { task } => shell.cabloy("history", &[task], &[]),
            Self::RunLog { task } => shell.cabloy("logs", &[task], &["--failed"]),
            Self::Queues => shell.cabloy("queues", &[], &[]),
            Self::Tenants => shell.cabloy("queues", &[], &["--tenants"]),
            Self::Jobs { queue } => shell.cabloy("queues", &[queue], &[]),
            Self::FailedJobs { queue } => shell.cabloy("queues", &[queue], &["--failed"]),
            Self::Job { job } => shell.on_job("queues", job),
            Self::CancelJob { job } => shell.on_job("cancel", job),
            Self::RedisLoad => shell.cabloy("redis", &[], &[]),
            Self::Probe { pod } => {
                let mut words = shell.kubectl(&["exec", pod, "--container", AGENT_CONTAINER]);
                words.extend(["--", "/cabloy-agent", "probe"].map(str::to_owned));
                words
            }
            Self::DescribePod { pod } => shell.kubectl(&["describe", "pod", pod]),
            Self::PodLog {
                pod,
                container,
                lines,
            } => {
                let lines: &[&str] = match lines {
                    LogLines::All => &[],
                    LogLines::Previous => &["--previous"],
                    LogLines::Tail => &["--tail", "50"],
                };
                shell.kubectl(&[&["logs", pod, "--container", container], lines].concat())
            }
            Self::DeletePod { pod } => shell.kubectl(&["delete", "pod", pod]),
            Self::ForceDeletePod { pod } => shell.kubectl(&["delete", "pod", pod, "--force"]),
            Self::ScaleToZero { replica_set } => {
                shell.kubectl(&["scale", "replicaset", replica_set, "--replicas=0"])
            }
            Self::Restart { workloads } => {
                let mut arguments = vec!["rollout", "restart"];
                arguments.extend(workloads.iter().map(String::as_str));
                shell.kubectl(&arguments)
            }
            Self::ResumeRollout { workload } => shell.kubectl(&["rollout", "resume", workload]),
            Self::Undo { workload, revision } => shell.kubectl(&[
                "rollout",
                "undo",
                workload,
                &format!("--to-revision={revision}"),
            ]),
            Self::Annotate { key, value } => {
                let annotation = format!("{key}={value}");
                let mut arguments = vec!["annotate", "cabloycluster", &shell.app];
                arguments.extend(ANNOTATE_OPTIONS.split(' '));
                arguments.push(&annotation);
                shell.kubectl(&arguments)
            }
            Self::OperatorPods { namespace } => shell.kubectl_in(namespace, &["get", "pods"]),
            Self::StartOperator { namespace, name } => shell.kubectl_in(
                namespace,
                &["scale", &format!("deployment/{name}"), "--replicas", "1"],
            ),
        })
    }
}

impl Shell {
    fn cabloy(&self, subcommand: &str, names: &[&str], options: &[&str]) -> Vec<String> {
        let mut app = vec!["--namespace".to_owned(), self.namespace.clone()];
        app.extend(self.connection.iter().cloned());
        app.extend(["--app".to_owned(), self.app.clone()]);
        Invocation::new(subcommand, names)
            .with(options.iter().copied())
            .words(self.program, &app)
    }

    fn on_job(&self, subcommand: &str, job: &JobName) -> Vec<String> {
        let tenant = job.tenant.as_ref().map(|name| format!("--tenant={name}"));
        self.cabloy(
            subcommand,
            &[&job.queue, &job.id],
            tenant.as_deref().as_slice(),
        )
    }

    fn kubectl(&self, arguments: &[&str]) -> Vec<String> {
        self.kubectl_in(&self.namespace, arguments)
    }

    fn kubectl_in(&self, namespace: &str, arguments: &[&str]) -> Vec<String> {
        [&["kubectl"], arguments, &["--namespace", namespace]]
            .concat()
            .into_iter()
            .map(str::to_owned)
            .chain(self.connection.iter().cloned())
            .collect()
    }
}
